//! Classifies an input by its first bytes. Anything that is not recognized is treated as a log.

use galera_rca_log::format::aggregator::{ExportReader, GroupingFields};
use galera_rca_log::parse::line_prefix::parse_line_prefix;

use super::activity::{contains_host_metrics, contains_sessions};
use super::status::parse_snapshots;
use crate::certificate::description::is_description;
use crate::configuration::option_file::{OptionFileLine, parse_lines};
use crate::container::resource::is_recovery_status;

/// Number of bytes at the start of an input that are used to classify it.
pub const SNIFF_BYTES: usize = 64 << 10;

/// Maximum size of an option file, certificate or state file. Real ones have a few kilobytes, so a larger file is
/// something else.
pub const MAX_SMALL_FILE_BYTES: usize = 4 << 20;

/// What Windows programs put at the start of a text file.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";

/// The kind of an input, as detected from its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputKind {
    /// An option file of a server.
    Configuration,
    /// Client output from a running server, such as `SHOW STATUS` or the process list, or metrics of its host.
    Status,
    /// `grastate.dat` or `gvwstate.dat`, in which the provider saves the node's position and last primary view.
    SavedState,
    /// The resource of an operator with the positions of its pods, or only its status.
    RecoveryStatus,
    /// Certificates or a key in PEM format, or the description of such a file.
    Pem,
    /// Anything else. The log reader reports it if the input is not a log either.
    Log,
}

/// Detects the kind of an input from its first [`SNIFF_BYTES`] bytes.
pub fn detect_kind(head: &[u8]) -> InputKind {
    let head = head[..head.len().min(SNIFF_BYTES)].trim_prefix(BYTE_ORDER_MARK.as_bytes());
    let text = String::from_utf8_lossy(head);
    if text.starts_with(crate::host_facts::HEADER) {
        // These lines can resemble variables, and mean something only in a node directory.
        InputKind::Log
    } else if is_state_file(head) {
        InputKind::SavedState
    } else if is_recovery_status(head) {
        InputKind::RecoveryStatus
    } else if is_description(head) || (text.lines().any(|line| line.starts_with("-----BEGIN ")) && !is_log(head)) {
        InputKind::Pem
    } else if is_snapshot(head) {
        InputKind::Status
    } else if is_option_file(head) && !is_log(head) {
        InputKind::Configuration
    } else if !parse_snapshots(&text).is_empty() && !is_log(head) {
        InputKind::Status
    } else {
        InputKind::Log
    }
}

/// Returns whether `head` is the start of a `grastate.dat` or a `gvwstate.dat`.
pub fn is_state_file(head: &[u8]) -> bool {
    let text = head.trim_prefix(BYTE_ORDER_MARK.as_bytes()).trim_ascii_start();
    [&b"# GALERA saved state"[..], b"my_uuid:"].iter().any(|start| text.starts_with(start))
}

/// Returns whether `head` contains a line with a log prefix, or is the start of a log aggregator's export.
fn is_log(head: &[u8]) -> bool {
    let mut lines = head.split(|byte| *byte == b'\n');
    lines.any(|line| parse_line_prefix(line).is_some())
        || ExportReader::detect(head, &GroupingFields::default(), 1).is_some()
}

/// Returns whether the first line of `head` that is not a comment belongs in an option file.
fn is_option_file(head: &[u8]) -> bool {
    let Some(first) = parse_lines(head).into_iter().next() else { return false };
    let is_group_or_include = match &first.line {
        OptionFileLine::Group(name) => {
            name.starts_with(char::is_alphabetic) && name.chars().all(|c| c.is_ascii_graphic())
        }
        OptionFileLine::Include(_) | OptionFileLine::IncludeDir(_) => true,
        OptionFileLine::Setting { .. } | OptionFileLine::Invalid(_) => false,
    };
    // An option without a group is invalid, but no log starts that way.
    is_group_or_include || is_bare_option(&first.text)
}

/// Returns whether the input is certainly client output from a running server, or host metrics. Logs are rejected
/// quickly, at their first log line.
pub fn is_snapshot(head: &[u8]) -> bool {
    const LOG_MARKERS: [&str; 7] = ["[Note]", "[Warning]", "[ERROR]", "[System]", "[INFO]", "[00] ", " kernel: "];
    let text = String::from_utf8_lossy(head);
    for line in text.split('\n') {
        if (contains_any(line, &LOG_MARKERS) || has_syslog_tag(line)) && !line.contains("Using a password") {
            return false;
        }
    }
    // This tool's own reports quote snapshots, and an archive may start with one.
    if contains_any(&text, &["\"galera-rca/", "[mysqld]", "\0\0\0\0"]) {
        return false;
    }
    // In a wide table, the first wsrep variable comes long after the sniffed bytes, so look for the header too.
    let has_variables = contains_any(&text, &["Variable_name", "VARIABLE_NAME", "wsrep_ready\t"]);
    has_variables || contains_host_metrics(&text) || contains_sessions(&text)
}

/// Returns whether the line has a tag such as `sudo[812]:` where syslog and the journal put it, after the time and host.
pub(crate) fn has_syslog_tag(line: &str) -> bool {
    const MAX_PREFIX_WORDS: usize = 6;
    line.split_ascii_whitespace().take(MAX_PREFIX_WORDS).skip(2).any(|word| {
        let tag = word.strip_suffix("]:").and_then(|tag| tag.rsplit_once('['));
        tag.is_some_and(|(program, pid)| !program.is_empty() && pid.parse::<u32>().is_ok())
    })
}

fn contains_any(text: &str, markers: &[&str]) -> bool {
    markers.iter().any(|marker| text.contains(marker))
}

/// Returns whether the line looks like an option outside of any group, such as `wsrep_provider_options = "…"`.
fn is_bare_option(line: &str) -> bool {
    let name = line.split_once('=').map_or("", |(name, _)| name.trim());
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn journal_that_quotes_a_status_query_is_a_log() {
        let line =
            "Dec 28 08:06:08 db1 sudo[812]: root : COMMAND=/usr/bin/mariadb -e SHOW STATUS WHERE Variable_name = 1\n";
        assert_eq!(detect_kind(line.as_bytes()), InputKind::Log);
    }

    #[test]
    fn kind_is_detected_from_content() {
        for text in
            ["# c\n[mysqld]\nport=1\n", "!includedir /etc/mysql/conf.d/\n", "\n[client-server]\n", "wsrep_on=ON"]
        {
            assert_eq!(detect_kind(text.as_bytes()), InputKind::Configuration, "{text}");
        }
        for text in ["| wsrep_ready | ON |\n", "{\"wsrep_ready\": \"ON\"}", "Uptime\t9\nwsrep_on\tON\n"] {
            assert_eq!(detect_kind(text.as_bytes()), InputKind::Status, "{text}");
        }
        assert_eq!(detect_kind(b"# GALERA saved state\nseqno: 2\n"), InputKind::SavedState);
        let log = "2026-11-24  7:57:46 0 [ERROR] WSREP: Unrecognized parameter 'evs.x'\n";
        for text in [log, "", "{\"MESSAGE\": \"x\"}", "uuid: 1\nseqno: 2", "[ 12.3] kernel: x = 1"] {
            assert_eq!(detect_kind(text.as_bytes()), InputKind::Log, "{text}");
        }
    }
}

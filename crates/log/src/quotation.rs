//! Recognizes text that quotes a server message without being one.
//!
//! Clients choose their statements, keys and user names, and administrators choose command lines. Any of these can
//! contain the words of an error message, and must not produce a diagnosis.

use std::ops::Range;
use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, MatchKind};

use crate::parse::{find_short, rfind_short};

/// Programs that log the commands of users, or that forward or analyze the logs of others.
const QUOTING_PROGRAMS: [&str; 32] = [
    "galera-rca",
    "-bash",
    "alertmanager",
    "alloy",
    "anacron",
    "ansible",
    "atd",
    "CROND",
    "CRON",
    "cron",
    "crond",
    "crontab",
    "doas",
    "filebeat",
    "fluent-bit",
    "fluentd",
    "grafana",
    "logstash",
    "loki",
    "pkexec",
    "promtail",
    "salt-minion",
    "snoopy",
    "sshd",
    "su",
    "sudo",
    "td-agent",
    "telegraf",
    "vector",
    "zabbix_agent2",
    "zabbix_agentd",
    "zabbix_server",
];

/// Where a quotation ends. If the given text is missing, it ends with the line.
#[derive(Clone, Copy)]
enum End {
    Line,
    /// At the first occurrence. For short values, behind which the line may contain further quotations.
    First(&'static str),
    /// At the last occurrence, because the quotation itself can contain the text.
    Last(&'static str),
    /// Before the quote that precedes the final error code of a replication message.
    ErrorCode,
    /// Before a final `: 32 (Broken pipe)`.
    ExitStatus,
    /// The whole line is a quotation, including what precedes the marker.
    WholeLine,
}

/// The text that precedes each kind of quotation, and where that quotation ends.
const MARKERS: [(&str, End); 19] = [
    // Our own JSON output, which reaches the journal when `follow` runs as a service.
    ("\"schema\":\"galera-rca/", End::WholeLine),
    // The server passes its own arguments to the SST script (`sql/wsrep_sst.cc`).
    (" --mysqld-args ", End::ExitStatus),
    // Statements: replication errors, lock conflicts, failed schema changes, unsafe statements and crash reports.
    (" Query: '", End::ErrorCode),
    (" syntax to use near '", End::First("' at line ")),
    (" query: ", End::Line),
    (" QUERY: ", End::Line),
    (" sql: ", End::Line),
    (" Statement: ", End::Line),
    ("Query (0x", End::Line),
    // `wsrep_log_conflicts` prints the statement behind an indent or behind the seqno.
    ("  SQL: ", End::Line),
    ("\tSQL: ", End::Line),
    (", SQL: ", End::Line),
    // An event can end with an error of its own wording.
    ("Event Scheduler: [", End::Line),
    // Values that a client has sent.
    ("Duplicate entry '", End::Last("' for key ")),
    (" for user '", End::First("'@'")),
    (" to db: '", End::Last("' host: '")),
    // Pacemaker's coordinator repeats the old failures of all nodes at every transition, and each node logs them again as
    // changes of the cluster's state. The agent's own line is in the log of the node that failed.
    (") was recorded for ", End::WholeLine),
    (" @exit-reason=", End::WholeLine),
    // The audit system logs the arguments of each program that it watches.
    ("EXECVE argc=", End::WholeLine),
];

/// Returns whether the syslog lines of this program can only quote the server. `ansible` also covers `ansible-command`.
pub(crate) fn is_quoting_program(program: &[u8]) -> bool {
    let name = program.rsplit(|byte| *byte == b'/').next().unwrap_or(program);
    QUOTING_PROGRAMS.iter().any(|known| matches!(name.strip_prefix(known.as_bytes()), Some([] | [b'-', ..])))
}

/// Returns whether the line starts with the syslog tag of such a program, as in `sudo[812]: `.
fn has_quoting_tag(line: &[u8]) -> bool {
    if line.first().is_some_and(u8::is_ascii_digit) {
        return false;
    }
    let end = line.iter().position(|byte| matches!(byte, b':' | b'[' | b' '));
    end.is_some_and(|end| line[end] != b' ' && is_quoting_program(&line[..end]))
}

/// The quoted parts of one log line.
#[derive(Debug)]
pub struct Quotations<'a> {
    line: &'a [u8],
    /// Byte ranges in ascending order, which do not overlap.
    ranges: Vec<Range<usize>>,
}

impl<'a> Quotations<'a> {
    /// Finds the quotations in a decoded line.
    pub fn find(line: &'a [u8]) -> Self {
        static SEARCHER: LazyLock<Option<AhoCorasick>> = LazyLock::new(|| {
            AhoCorasick::builder().match_kind(MatchKind::LeftmostFirst).build(MARKERS.map(|(marker, _)| marker)).ok()
        });
        let whole_line = || Self { line, ranges: std::iter::once(0..line.len()).collect() };
        if has_quoting_tag(line) {
            return whole_line();
        }
        let mut ranges = Vec::new();
        let mut position = 0;
        while let Some(marker) = SEARCHER.as_ref().and_then(|searcher| searcher.find(&line[position..])) {
            let start = position + marker.end();
            let rest = &line[start..];
            let length = match MARKERS[marker.pattern().as_usize()].1 {
                End::WholeLine => return whole_line(),
                End::Line => None,
                End::First(text) => find_short(rest, text.as_bytes()),
                End::Last(text) => rfind_short(rest, text.as_bytes()),
                End::ErrorCode => error_code_start(rest).and_then(|code| memchr::memrchr(b'\'', &rest[..code])),
                End::ExitStatus => exit_status_start(rest),
            };
            position = start + length.unwrap_or(rest.len());
            ranges.push(start..position);
        }
        Self { line, ranges }
    }

    /// Returns whether the line has no quotation.
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// Returns whether the line has no text of its own.
    pub fn is_whole_line(&self) -> bool {
        self.ranges.first() == Some(&(0..self.line.len()))
    }

    /// Returns whether the byte at this offset of the line is quoted.
    pub fn contains(&self, offset: usize) -> bool {
        self.ranges.iter().any(|range| range.contains(&offset))
    }

    /// Returns the line without its quotations.
    pub fn unquoted_text(&self) -> Vec<u8> {
        let mut text = Vec::with_capacity(self.line.len());
        let mut position = 0;
        for range in &self.ranges {
            text.extend_from_slice(&self.line[position..range.start]);
            position = range.end;
        }
        text.extend_from_slice(&self.line[position..]);
        text
    }

    /// Returns whether a pattern matches inside a quotation and nowhere else.
    ///
    /// A pattern that starts in the server's own words may still read the statement or the value behind them.
    pub fn is_only_match(&self, matches: impl Fn(&[u8]) -> bool) -> bool {
        self.ranges.iter().any(|range| matches(&self.line[range.clone()])) && !matches(&self.unquoted_text())
    }
}

/// Returns the offset of the `, Internal MariaDB error code: 1050` or `, Error_code: MY-001050` with which a replication
/// message ends.
pub(crate) fn error_code_start(line: &[u8]) -> Option<usize> {
    const LABELS: [&str; 3] = [", Internal MariaDB error code: ", ", Error_code: ", ", Error_code: MY-"];
    let line = line.trim_ascii_end();
    let label_end = line.iter().rposition(|byte| !byte.is_ascii_digit())? + 1;
    let before = LABELS.iter().find_map(|label| line[..label_end].strip_suffix(label.as_bytes()))?;
    (label_end < line.len()).then_some(before.len())
}

/// Returns the offset of `: 32 (Broken pipe)` behind a command line.
fn exit_status_start(text: &[u8]) -> Option<usize> {
    rfind_short(text, b": ").filter(|colon| text.get(colon + 2).is_some_and(u8::is_ascii_digit))
}

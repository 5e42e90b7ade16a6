//! Recognizes failed system calls by the errno in a message, whatever the wording of the message is.
//!
//! Takes one log line and produces an `Event::CallFailed`, or `None` if the line reports no such failure.

use compact_str::CompactString;

use super::errno;
use super::event::Event;
use super::fields::lossy_text;
use super::line_prefix::{Level, LinePrefix};
use super::vocabulary::SyscallReporter;

/// Labels that the server and its storage engines print before an errno. Some omit their first letters so that they
/// match regardless of capitalization.
pub const ERRNO_LABELS: [&str; 9] = [
    "Errcode:",
    "errno: ",
    "errno ",
    "errno=",
    "rror number ",
    "OS error",
    "ating system error",
    "System error: ",
    "(os error ",
];

/// Message prefixes of the file utilities that startup scripts run. The prefix is the same in every locale.
pub const TOOL_PREFIXES: [&str; 14] = [
    "mkdir: ",
    "chown: ",
    "chmod: ",
    "touch: ",
    "install: ",
    "find: ",
    "stat: ",
    "cat: ",
    "sed: ",
    "tee: ",
    "cp: ",
    "mv: ",
    "rm: ",
    "ls: ",
];

/// Parses a complete log line as a failed system call. `prefix` is the line's parsed prefix, if it has one.
///
/// `is_already_matched` says that a rule or another event parser matched the line. If none did, an error or warning
/// with an errno is reported even when its format is unknown. Returns `None` if the line has no unambiguous errno or
/// does not look like a failed call.
pub fn parse_failure(line: &[u8], prefix: Option<&LinePrefix<'_>>, is_already_matched: bool) -> Option<Event> {
    let message = prefix.map_or(line, |prefix| prefix.message);
    let errno_match = errno::find_unambiguous(message)?;
    let before = String::from_utf8_lossy(message.get(..errno_match.offset)?);
    let is_error_or_warning = matches!(prefix.and_then(|prefix| prefix.level), Some(Level::Error | Level::Warning));
    let by = identify_caller(&before).or_else(|| {
        (is_error_or_warning && !is_already_matched && !mentions_transfer_or_query(&before))
            .then_some(SyscallReporter::Unknown)
    })?;
    let reason = CompactString::const_new(errno_match.errno.text());
    Some(Event::CallFailed {
        by,
        errno: errno_match.errno,
        reason,
        path: last_path(&before).map(|path| lossy_text(path.as_bytes())),
    })
}

/// Identifies the component that reports the failure from the message text before the errno. Returns `None` if the
/// format is unknown.
fn identify_caller(before: &str) -> Option<SyscallReporter> {
    // With `lc_messages` the label is translated but the format stays the same: `(Fehler: 28 "…")`.
    let parenthesized_label = before.rsplit_once('(').and_then(|(_, label)| label.strip_suffix(" \""));
    let is_translated =
        parenthesized_label.is_some_and(|label| !label.contains(')') && label.ends_with(char::is_numeric));
    if TOOL_PREFIXES.iter().any(|tool| before.starts_with(tool)) {
        Some(SyscallReporter::Tool)
    } else if before.contains("System error: ") {
        Some(SyscallReporter::Provider)
    } else if is_translated || ERRNO_LABELS.iter().any(|label| before.contains(label)) {
        Some(SyscallReporter::Server)
    } else {
        (before.ends_with('(') && !mentions_transfer_or_query(before)).then_some(SyscallReporter::Provider)
    }
}

/// Returns whether the text before an errno mentions a state transfer or an SQL statement.
///
/// Such an errno is unreliable: the exit code of an SST script is printed as if it were an errno, and a statement can
/// contain any text.
fn mentions_transfer_or_query(before: &str) -> bool {
    let script_message = before.strip_prefix("WSREP_SST").or_else(|| Some(before.split_once("wsrep-sst-")?.1));
    let before = script_message.unwrap_or(before).to_ascii_lowercase();
    before.split(|c: char| !c.is_ascii_alphabetic()).any(|word| ["sst", "transfer", "sql", "query"].contains(&word))
}

/// Returns the last file path in the text before an errno. A single-quoted path takes precedence over an unquoted one.
fn last_path(before: &str) -> Option<&str> {
    if let Some((preceding, rest)) = before.rsplit_once(" '")
        && let Some((quoted, _)) = rest.split_once('\'')
    {
        // Matches both `File` and `file`.
        let is_labeled_as_file = preceding.trim_end_matches(':').ends_with("ile");
        if (quoted.contains('/') || is_labeled_as_file) && !quoted.contains("://") {
            return Some(quoted);
        }
    }
    // Skip the first word, which may be the path of the program itself.
    let words = before.split(|c: char| c.is_whitespace() || "'\"`(),;‘’„“”«»".contains(c)).skip(1);
    let path = words.filter(|word| word.starts_with('/') || word.starts_with("./")).last()?;
    Some(path.trim_end_matches(':'))
}

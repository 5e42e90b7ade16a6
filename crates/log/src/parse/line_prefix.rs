//! Parses the prefix of a log line: which program printed it, when, at which level, and where the message starts.
//!
//! A line without a prefix continues the previous record (view members, the quorum block, a stack trace). This module
//! handles one line at a time; it neither joins lines into records nor interprets messages. The submodule `server`
//! parses the server's own formats, `tools` those of related programs, and `source_location` the source location that
//! Galera prints before errors.

mod parts;
mod server;
mod source_location;
mod tools;

#[cfg(test)]
mod tests;

pub use parts::{Level, LinePrefix, Producer};
pub use server::has_usual_prefix;
pub use source_location::GaleraSourceLocation;

/// Parses the prefix of one line, given without its newline. Returns `None` if the line does not start a record, such
/// as a brace or a tab-indented member of a view.
///
/// For example, `2026-11-24 7:43:17 0 [ERROR] WSREP: ./gcs/src/gcs.cpp:gcs_open():1701: Failed to open channel
/// …` yields the timestamp, thread 0, level `Error`, subsystem `WSREP`, the source location, and the message starting at `Failed`.
#[must_use]
#[inline]
pub fn parse_line_prefix(line: &[u8]) -> Option<LinePrefix<'_>> {
    // Dispatch on the first byte so that most continuation lines are rejected almost for free.
    match line.first()? {
        b'0'..=b'9' => server::parse_dated(line).or_else(|| tools::parse_dated(line)),
        b'}' | b'{' | b'=' => None,
        b'\t' if !matches!(line.get(1..5), Some([b'0'..=b'9', b'0'..=b'9', b'0'..=b'9', b'0'..=b'9'])) => None,
        b' ' | b'\t' => tools::parse_indented_sst(line),
        _ => tools::parse_named(line),
    }
}

//! Splits log text into records. A record is a line with a prefix plus the continuation lines that follow it.

use super::line_prefix::{LinePrefix, parse_line_prefix};

/// One log record: a line with a prefix and its continuation lines.
#[derive(Clone, Copy, Debug)]
pub struct Record<'a> {
    /// The bytes of all its lines, newlines included.
    pub raw: &'a [u8],
    /// The prefix of the first line, or `None` for text before the first prefixed line.
    pub prefix: Option<LinePrefix<'a>>,
}

/// Splits a text into records; their raw bytes, concatenated, are the text.
///
/// ```
/// let text = b"2026-11-24  7:49:13 0 [ERROR] WSREP: failed: 110\n\t at ./gcomm/src/pc.cpp:connect():160\n2026-11-24  7:49:14 0 [ERROR] Aborting\n";
/// let records: Vec<_> = galera_rca_log::parse::record::records(text).collect();
/// assert_eq!(records.len(), 2);
/// assert_eq!(records.iter().map(|record| record.raw).collect::<Vec<_>>().concat(), text);
/// ```
pub fn records(text: &[u8]) -> Records<'_> {
    Records { rest: text }
}

/// An iterator over the records of a text, created by [`records`].
#[derive(Clone, Debug)]
pub struct Records<'a> {
    rest: &'a [u8],
}

impl<'a> Iterator for Records<'a> {
    type Item = Record<'a>;

    fn next(&mut self) -> Option<Record<'a>> {
        if self.rest.is_empty() {
            return None;
        }
        let mut end = line_length(self.rest);
        let prefix = parse_line_prefix(without_newline(&self.rest[..end]));
        while end < self.rest.len() {
            let next_length = line_length(&self.rest[end..]);
            if parse_line_prefix(without_newline(&self.rest[end..end + next_length])).is_some() {
                break;
            }
            end += next_length;
        }
        let (raw, rest) = self.rest.split_at(end);
        self.rest = rest;
        Some(Record { raw, prefix })
    }
}

/// Returns the length in bytes of the first line, including its newline.
fn line_length(text: &[u8]) -> usize {
    memchr::memchr(b'\n', text).map_or(text.len(), |newline| newline + 1)
}

fn without_newline(line: &[u8]) -> &[u8] {
    let line = line.trim_suffix(b"\n");
    line.trim_suffix(b"\r")
}

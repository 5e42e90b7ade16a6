//! Extracts a log that is embedded in a single line with literal `\n` escapes:
//! `fatal: [db1]: FAILED! => {"stdout": "2026-11-24 …\n2026-…"}`.
//!
//! Ansible prints command output this way, as do programs that log the output of another program.

use std::borrow::Cow;

use memchr::memmem;

use super::envelope::Envelope;
use super::heading;
use super::python::unescape;
use crate::damage::has_shape_of_record;
use crate::parse::line_prefix::parse_line_prefix;

/// How many `\n` escapes must be followed by a log line prefix for the line to count as an embedded log.
const MIN_LOG_LINES: usize = 2;

/// Returns the embedded log as an envelope with real newlines, or `None` if `line` does not embed a log.
pub(super) fn parse(line: &[u8]) -> Option<Envelope<'_>> {
    let ends: Vec<usize> = memmem::find_iter(line, br"\n").collect();
    let precedes_log_line = |end: &&usize| line.get(**end + 2..).is_some_and(|rest| parse_line_prefix(rest).is_some());
    if ends.len() < MIN_LOG_LINES || ends.iter().filter(precedes_log_line).take(MIN_LOG_LINES).count() < MIN_LOG_LINES {
        return None;
    }
    let (start, quote) = find_opening_quote(line.get(..*ends.first()?)?);
    let end = quote
        .and_then(|quote| find_closing_quote(line.get(start..)?, quote))
        .map_or(line.len(), |length| start + length);
    // A quote within the first line of the log encloses nothing. In JSON, another field can have further lines.
    let may_be_json = quote == Some(b'"') && !has_shape_of_record(line);
    let is_within_log = !may_be_json && ends.iter().filter(precedes_log_line).any(|next| *next > end);
    let text = if is_within_log { line } else { line.get(start..end)? };
    let lines: Vec<Vec<u8>> = split_at_escaped_newlines(text).map(unescape).collect();
    let host = heading::parse_host(line).map(Cow::Borrowed);
    Some(Envelope { host, text: Cow::Owned(lines.join(&b'\n')), ..Envelope::default() })
}

/// Returns the offset at which the embedded text starts and its quote character, or `(0, None)` if it is unquoted.
/// `before` is the part of the line up to the first `\n` escape. The quote is searched for because the first embedded
/// line need not have a timestamp.
fn find_opening_quote(before: &[u8]) -> (usize, Option<u8>) {
    let quote = memchr::memrchr2_iter(b'"', b'\'', before).find(|at| {
        let is_escaped = at.checked_sub(1).and_then(|at| before.get(at)) == Some(&b'\\');
        // An apostrophe within a word is not an opening quote.
        !is_escaped && before.get(at.wrapping_sub(1)).is_none_or(|byte| !byte.is_ascii_alphanumeric())
    });
    quote.map_or((0, None), |at| (at + 1, before.get(at).copied()))
}

/// Returns the offset of the first unescaped `quote`.
fn find_closing_quote(text: &[u8], quote: u8) -> Option<usize> {
    let mut escaped = false;
    text.iter().position(|&byte| {
        let ends = byte == quote && !escaped;
        escaped = byte == b'\\' && !escaped;
        ends
    })
}

/// Splits `text` at each literal `\n`.
fn split_at_escaped_newlines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest?;
        let end = memmem::find(text, br"\n");
        rest = end.and_then(|end| text.get(end + 2..));
        Some(end.map_or(text, |end| &text[..end]))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = "2026-11-24  7:43:17 0 [Note] WSREP: \"view\" (\n\t0: db-2\n2026-11-24  7:43:18 0 [Note] x\n\
        2026-11-24  7:43:19 0 [ERROR] c:\\temp";

    #[test]
    fn embedded_log_is_split_into_lines() {
        let text = serde_json::to_string(LOG).expect("a text");
        let task =
            format!("fatal: [db3]: FAILED! => {{\"rc\": 1, \"stderr\": \"\", \"stdout\": {text}, \"x\": [\"2026\"]}}");
        for (line, host) in
            [(task, Some("db3")), (format!("error: {text}"), None), (text[1..text.len() - 1].into(), None)]
        {
            let envelope = parse(line.as_bytes()).expect(&line);
            assert_eq!(String::from_utf8_lossy(&envelope.text), LOG);
            assert_eq!(envelope.host.as_deref(), host.map(str::as_bytes));
        }
    }

    #[test]
    fn query_with_escaped_newlines_is_not_split() {
        assert!(parse(br"2026-11-24  7:43:17 3 [Note] query: SELECT 1\n FROM t\n WHERE x").is_none());
    }
}

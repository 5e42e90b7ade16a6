//! Locates the envelope in a single raw line, and the host, pod and container names within it, for redaction.
//!
//! This uses the same parsers as decoding, so that redaction needs no list of formats of its own.

use std::ops::Range;

use super::envelope::locate_name;
pub use super::envelope::{EnvelopeSpans, NameSpan};
use super::table::LogFormat;
use super::{heading, prefix};
use crate::parse::line_prefix::{Producer, has_usual_prefix, parse_line_prefix};
use crate::parse::timestamp;

/// Limits how many nested envelopes are examined. Nesting looks like `[pod/db-0/pxc] 2026-11-24T07:43:17Z stderr F …`.
/// Redaction replaces the rest of a line that has more.
const MAX_NESTED_ENVELOPES: usize = 8;

/// Returns whether `line` starts with an envelope.
pub fn starts_with_envelope(line: &[u8]) -> bool {
    outermost_envelope(line).is_some_and(|envelope| envelope.prefix_len > 0)
}

/// Returns the combined extent of all envelopes at the start of `line`, and the names in them. `line` must not include
/// its line ending. The result is empty if there is no envelope.
pub fn envelope_spans(line: &[u8]) -> EnvelopeSpans {
    let mut spans = EnvelopeSpans::default();
    for _ in 0..MAX_NESTED_ENVELOPES {
        let Some(layer) = line.get(spans.prefix_len..).and_then(outermost_envelope) else { break };
        let shifted = layer.names.into_iter().map(|name| NameSpan {
            range: name.range.start + spans.prefix_len..name.range.end + spans.prefix_len,
            ..name
        });
        spans.names.extend(shifted);
        spans.prefix_len += layer.prefix_len;
        if layer.prefix_len == 0 {
            break;
        }
    }
    spans
}

fn outermost_envelope(line: &[u8]) -> Option<EnvelopeSpans> {
    match line.first()? {
        b' ' | b'\t' | b'{' => return None,
        _ => {}
    }
    if has_usual_prefix(line)
        || parse_line_prefix(line).is_some_and(|prefix| prefix.thread.is_some() && prefix.producer != Producer::Host)
    {
        return None;
    }
    let known = || LogFormat::ALL.into_iter().find_map(|format| format.envelope_spans(line));
    host_heading_spans(line).or_else(|| file_heading_spans(line)).or_else(known).or_else(|| custom_prefix_spans(line))
}

/// Locates the host in a heading such as `db1 | CHANGED | rc=0 >>` or `[root@db1 ~]# tail …`.
fn host_heading_spans(line: &[u8]) -> Option<EnvelopeSpans> {
    let name = locate_name(line, heading::parse_host(line)?)?;
    Some(EnvelopeSpans { prefix_len: name.range.end, names: vec![name] })
}

/// Locates possible names in a file heading printed by `tail`, such as `==> db1/error.log <==`.
fn file_heading_spans(line: &[u8]) -> Option<EnvelopeSpans> {
    let path = line.strip_prefix(b"==> ")?.trim_ascii_end().strip_suffix(b" <==")?;
    // `collect` saves these files of the kernel, which every host has.
    if path.starts_with(b"/proc/") || path.starts_with(b"/sys/") {
        return None;
    }
    let stem = |word: Range<usize>| {
        let length = line[word.clone()].iter().take_while(|byte| **byte != b'.').count();
        line[word.start].is_ascii_alphabetic().then_some(word.start..word.start + length)
    };
    let names = word_ranges(line).filter_map(stem).map(|range| NameSpan { range, is_certain: false }).collect();
    Some(EnvelopeSpans { prefix_len: line.len(), names })
}

/// Locates possible names in a prefix of no known format, such as `gen 31 10:33:36 db1 mysqld[812]: `, `db-0 mariadb `
/// or `node1.log:`. Words of the date and the program name are excluded.
fn custom_prefix_spans(line: &[u8]) -> Option<EnvelopeSpans> {
    let length = prefix::find_server_line_start(line)?;
    let prefix = line.get(..length)?;
    let clock = word_ranges(prefix)
        .find(|word| timestamp::parse_time_of_day(&prefix[word.clone()]).is_ok())
        .map(|word| word.start);
    let is_name = |word: &Range<usize>| {
        let text = &prefix[word.clone()];
        let is_date = clock.is_some_and(|clock| word.start < clock)
            && text.iter().all(|byte| !matches!(byte, b'0'..=b'9' | b'-'));
        // A word before a colon is a program, unless it starts the line: pdsh and clush print the host that way.
        let is_program = match prefix.get(word.end..) {
            Some([b':', b' ', ..]) => word.start > 0,
            rest => matches!(rest, Some([b'[', b'0'..=b'9', ..])),
        };
        text.iter().any(u8::is_ascii_alphabetic) && !is_date && !is_program && timestamp::parse_iso(text).is_err()
    };
    let names = word_ranges(prefix).filter(is_name).map(|range| NameSpan { range, is_certain: false }).collect();
    Some(EnvelopeSpans { prefix_len: length, names })
}

fn word_ranges(text: &[u8]) -> impl Iterator<Item = Range<usize>> + '_ {
    let is_word_byte = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(*byte, b'-' | b'_' | b'.' | b':' | 0x80..);
    let mut at = 0;
    std::iter::from_fn(move || {
        let start = at + text.get(at..)?.iter().position(is_word_byte)?;
        let length = text[start..].iter().position(|byte| !is_word_byte(byte)).unwrap_or(text.len() - start);
        at = start + length;
        let colons = text[start..at].iter().rev().take_while(|byte| **byte == b':').count();
        Some(start..at - colons)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_located_in_each_format() {
        const SERVER_LINE: &str = "2026-11-24  7:43:17 0 [Note] WSREP: x";
        for (before, expected) in [
            ("", &[][..]),
            ("Nov 24 07:43:17 db1 mariadbd[812]: ", &["db1"]),
            ("2026-11-24T07:43:17.123456+00:00 db1 mariadbd[812]: ", &["db1"]),
            ("<30>1 2026-11-24T07:43:17Z db1 mariadbd 812 - - ", &["db1"]),
            ("gen 31 10:33:36 db1 mysqld[812]: ", &["db1"]),
            ("2026-11-24T07:43:17.1Z stderr F ", &[]),
            ("[pod/db-0/pxc] 2026-11-24T07:43:17.123456789Z ", &["db-0", "pxc"]),
            ("db-1  | ", &["db-1"]),
            ("db-0 mariadb ", &["db-0", "mariadb"]),
            ("shop/db-0[mariadb]: ", &["shop", "db-0", "mariadb"]),
            ("MESSAGE=", &[]),
        ] {
            let line = format!("{before}{SERVER_LINE}");
            let spans = envelope_spans(line.as_bytes());
            let names: Vec<&str> = spans.names.iter().map(|name| &line[name.range.clone()]).collect();
            assert_eq!((names.as_slice(), &line[spans.prefix_len..]), (expected, SERVER_LINE), "{before}");
        }
        let field = envelope_spans(b"_HOSTNAME=db1");
        assert_eq!(field.names, [NameSpan { range: 10..13, is_certain: true }]);
    }
}

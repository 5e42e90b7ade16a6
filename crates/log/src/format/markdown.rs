//! Removes Markdown that people add to a pasted log: emphasis such as `_**'/data/galera.cache'**_`, links such as
//! `[file](http://…)`, and backticks around a line.

use std::borrow::Cow;

use memchr::memmem::find;

use super::origin::split_lines;
use crate::parse::line_prefix::parse_line_prefix;

/// The opening and closing markers of a quoted string in bold, or in bold italics.
const EMPHASIS_MARKERS: [(&str, &str); 3] = [("_**'", "'**_"), ("**_'", "'_**"), ("**'", "'**")];

/// Returns whether any line contains Markdown. Text within quotes is ignored, because it can be arbitrary user data.
pub(super) fn is_present(text: &[u8]) -> bool {
    split_lines(text).any(has_markup)
}

/// Returns whether a line has bold text or a link outside quotes, or is enclosed in backticks.
fn has_markup(line: &[u8]) -> bool {
    for (opening, _) in EMPHASIS_MARKERS {
        if find(line, opening.as_bytes()).is_some_and(|offset| is_outside_quotes(line, offset)) {
            return true;
        }
    }
    next_link(line).is_some_and(|link| is_outside_quotes(line, link.start)) || strip_backticks(line).is_some()
}

fn is_outside_quotes(line: &[u8], offset: usize) -> bool {
    line.get(..offset).is_some_and(|before| count_quotes(before).is_multiple_of(2))
}

/// Returns `text` without Markdown, as the server printed it.
pub(super) fn strip(text: &[u8]) -> Vec<u8> {
    let lines = split_lines(text).map(|line| {
        let line = strip_backticks(line).unwrap_or(line);
        EMPHASIS_MARKERS
            .iter()
            .fold(strip_links(line), |line, (start, end)| strip_emphasis(line, start.as_bytes(), end.as_bytes()))
    });
    lines.collect::<Vec<_>>().join(&b'\n')
}

fn count_quotes(text: &[u8]) -> usize {
    memchr::memchr2_iter(b'\'', b'"', text).count()
}

/// Returns the log line within a pair of backticks, or `None` if `line` is not of that form. The server never starts a
/// line with a backtick and a timestamp.
fn strip_backticks(line: &[u8]) -> Option<&[u8]> {
    let inner = line.trim_ascii_end().strip_circumfix(b"`", b"`")?;
    parse_line_prefix(inner).is_some().then_some(inner)
}

/// Removes each pair of the emphasis markers `start` and `end`, keeping the quotes.
fn strip_emphasis<'a>(line: Cow<'a, [u8]>, start: &[u8], end: &[u8]) -> Cow<'a, [u8]> {
    let mut plain = Vec::new();
    let mut rest = &line[..];
    while let Some((before, marked)) = find(rest, start).and_then(|at| rest.split_at_checked(at)) {
        let Some(inner) = marked.get(start.len()..) else { break };
        let Some((inner, after)) = find(inner, end).and_then(|at| inner.split_at_checked(at)) else { break };
        plain.extend([before, b"'", inner, b"'"].concat());
        rest = after.get(end.len()..).unwrap_or_default();
    }
    if plain.is_empty() {
        return line;
    }
    plain.extend_from_slice(rest);
    Cow::Owned(plain)
}

/// A link of the form `[label](http://…)`, with its offset and the text that follows it.
struct MarkdownLink<'a> {
    start: usize,
    label: &'a [u8],
    after: &'a [u8],
}

fn next_link(text: &[u8]) -> Option<MarkdownLink<'_>> {
    let middle = find(text, b"](http")?;
    let start = memchr::memrchr(b'[', text.get(..middle)?)?;
    let address = text.get(middle..)?;
    let after = address.get(memchr::memchr(b')', address)? + 1..)?;
    Some(MarkdownLink { start, label: text.get(start + 1..middle)?, after })
}

fn strip_links(line: &[u8]) -> Cow<'_, [u8]> {
    let mut plain = Vec::new();
    let mut rest = line;
    while let Some(link) = next_link(rest) {
        plain.extend_from_slice(rest.get(..link.start).unwrap_or_default());
        plain.extend_from_slice(link.label);
        rest = link.after;
    }
    if rest.len() == line.len() {
        return Cow::Borrowed(line);
    }
    plain.extend_from_slice(rest);
    Cow::Owned(plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_is_stripped_and_text_is_preserved() {
        for (text, expected) in [
            (
                "[ERROR] WSREP: Failed to open file _**'/srv/data//galera.cache'**_: 1 (Operation not permitted)",
                "[ERROR] WSREP: Failed to open file '/srv/data//galera.cache': 1 (Operation not permitted)",
            ),
            ("from **'a'** to **_'b'_**", "from 'a' to 'b'"),
            (
                "InnoDB: space [header](http://www.example.net/header) page in [file](http://www.example.net/file) ./ibdata1",
                "InnoDB: space header page in file ./ibdata1",
            ),
            ("`2026-11-24 10:05:03 0 [ERROR] Aborting`", "2026-11-24 10:05:03 0 [ERROR] Aborting"),
        ] {
            assert!(is_present(text.as_bytes()), "{text}");
            assert_eq!(String::from_utf8_lossy(&strip(text.as_bytes())), expected);
        }
    }

    #[test]
    fn server_text_is_not_taken_for_markdown() {
        for text in [
            "Duplicate entry '**'a'**' for key 'x'",
            "near '[a](http://b)' at line 1",
            "`db`.`t`",
            "*** (1) TRANSACTION:",
            "[Note] see [1] (http://example.net)",
            "",
        ] {
            assert!(!is_present(text.as_bytes()), "{text}");
        }
    }

    #[test]
    fn unbalanced_markup_is_preserved() {
        for text in ["a **'b", "](http", "[a](http://b", "`", "``"] {
            assert_eq!(String::from_utf8_lossy(&strip(text.as_bytes())), text);
        }
    }
}

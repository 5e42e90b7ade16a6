//! Removes the markup of Jira and Slack: the marks around a block of code, which often share a line with the log, and the
//! angle brackets with which Slack encloses everything that looks like a link.

use std::borrow::Cow;

use memchr::{memchr, memmem};

use super::origin::split_lines;

/// The marks that open and close a block. Those of Jira can have options, as in `{code:java}`.
const BLOCK_MARKS: [&[u8]; 5] = [b"```", b"{noformat}", b"{code}", b"{quote}", b"{panel}"];

/// The markup that one input has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ChatMarkup {
    has_block_marks: bool,
    has_links: bool,
}

impl ChatMarkup {
    /// Detects the markup from the first lines of the input.
    pub(super) fn detect(sample: &[u8]) -> Self {
        let has_block_marks = split_lines(sample).any(|line| strip_opening_mark(line).is_some());
        // The first address may come after the sample, and no server encloses one in angle brackets.
        let may_be_slack = split_lines(sample).any(|line| line.starts_with(BLOCK_MARKS[0]));
        let has_links = may_be_slack || (memmem::find(sample, b"://").is_some() && next_link(sample).is_some());
        Self { has_block_marks, has_links }
    }

    /// Returns whether the text may be from Slack, which also writes `<`, `>` and `&` as entities.
    pub(super) fn may_be_from_slack(self) -> bool {
        self.has_links
    }

    /// Returns one or more lines without the markup.
    pub(super) fn strip(self, text: &[u8]) -> Cow<'_, [u8]> {
        if self == Self::default() {
            return Cow::Borrowed(text);
        }
        let mut lines = Vec::new();
        for line in text.split(|byte| *byte == b'\n') {
            let line = if self.has_block_marks { strip_block_marks(line) } else { line };
            lines.push(if self.has_links { strip_links(line) } else { line.to_vec() });
        }
        Cow::Owned(lines.join(&b'\n'))
    }
}

fn strip_opening_mark(line: &[u8]) -> Option<&[u8]> {
    for mark in BLOCK_MARKS {
        if let Some(rest) = line.strip_prefix(mark) {
            return Some(rest);
        }
        let options = mark.strip_suffix(b"}").and_then(|name| line.strip_prefix(name)?.strip_prefix(b":"));
        if let Some(options) = options {
            return options.get(memchr(b'}', options)? + 1..);
        }
    }
    None
}

fn strip_block_marks(line: &[u8]) -> &[u8] {
    let line = strip_opening_mark(line).unwrap_or(line);
    BLOCK_MARKS.iter().find_map(|mark| line.trim_ascii_end().strip_suffix(*mark)).unwrap_or(line)
}

/// Splits `text` at the next `<tcp://db1:4567>` or `<mailto:a@b.c|a@b.c>`. Returns the text before it, the text that
/// Slack shows for it, and the rest.
fn next_link(text: &[u8]) -> Option<(&[u8], &[u8], &[u8])> {
    for start in memchr::memchr_iter(b'<', text) {
        let rest = &text[start + 1..];
        let after_scheme = &rest[rest.iter().take_while(|byte| byte.is_ascii_lowercase()).count()..];
        if !(after_scheme.starts_with(b"://") || rest.starts_with(b"mailto:")) {
            continue;
        }
        let end = rest.iter().position(|byte| b"<> \n".contains(byte))?;
        if rest[end] == b'>' {
            let shown = rest[..end].rsplit(|byte| *byte == b'|').next()?;
            return Some((&text[..start], shown, &rest[end + 1..]));
        }
    }
    None
}

fn strip_links(mut line: &[u8]) -> Vec<u8> {
    let mut plain = Vec::with_capacity(line.len());
    while let Some((before, shown, after)) = next_link(line) {
        plain.extend([before, shown].concat());
        line = after;
    }
    plain.extend_from_slice(line);
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    fn strip_markup(text: &str) -> String {
        String::from_utf8_lossy(&ChatMarkup::detect(text.as_bytes()).strip(text.as_bytes())).into_owned()
    }

    #[test]
    fn markup_is_stripped() {
        for (text, expected) in [
            (
                "see\n```[Note] at <tcp://db1:4567>\n[ERROR] Aborting```\n",
                "see\n[Note] at tcp://db1:4567\n[ERROR] Aborting\n",
            ),
            ("{code:java}[Note] a\r\n[ERROR] b{code}\r\n", "[Note] a\r\n[ERROR] b\n"),
            ("{noformat}\n[Note] a\n{noformat}", "\n[Note] a\n"),
            ("```by <mailto:a@b.c|a@b.c>, <http://db1.lan|db1.lan>", "by a@b.c, db1.lan"),
        ] {
            assert_eq!(strip_markup(text), expected);
        }
    }

    #[test]
    fn server_text_is_preserved() {
        for text in
            ["by Codership Oy <info@codership.com> loaded", "} joined {", "a <tcp://b c> d", "<", "<x://", "{code:"]
        {
            assert_eq!(strip_markup(text), text);
        }
    }
}

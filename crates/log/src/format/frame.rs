//! Removes the border that terminal UIs such as k9s and lazydocker draw around a log, and rejoins the lines that they
//! wrapped at the border.
//!
//! A framed line looks like `│ mariadb 2026-11-24  7:43:17 0 [ERROR] Aborting │`.

use super::hard_wrap::{self, display_width};
use super::margin::starts_record_after_margin;
use super::origin::split_lines;
use super::{color, origin::trim_trailing_cr};
use crate::parse::line_prefix::parse_line_prefix;

const BORDER_CHARS: [&str; 4] = ["│", "┃", "║", "|"];

/// The style of the border around text that was copied from a terminal UI.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TerminalFrame {
    /// Whether a space separates the text from each border.
    is_padded: bool,
    /// Whether long lines wrap onto the next row. Otherwise, they were truncated.
    wraps: bool,
}

/// A log line without its border, assembled from one or more raw lines.
#[derive(Debug)]
pub(super) struct UnframedLine {
    pub(super) text: Vec<u8>,
    pub(super) raw_bytes: u64,
    pub(super) raw_lines: u64,
    /// Whether the first raw line had a left border.
    is_framed: bool,
    /// Whether the text of the last raw line reaches the right border.
    is_full_width: bool,
}

impl TerminalFrame {
    /// Detects a frame around at least half of the lines. At least one of them must start a log record, because tables
    /// have borders, too.
    pub(super) fn detect(text: &[u8]) -> Option<Self> {
        let lines: Vec<&[u8]> = split_lines(text).filter(|line| !line.trim_ascii().is_empty()).collect();
        let mut contents: Vec<&[u8]> = lines.iter().copied().filter_map(strip_borders).collect();
        let width = display_width(contents.first()?);
        contents.retain(|content| display_width(content) == width);
        let has_record = contents.iter().any(|&content| starts_record(content.trim_prefix(b" ")));
        if contents.len() * 2 < lines.len() || !has_record {
            return None;
        }
        let is_padded = contents.iter().all(|content| content.starts_with(b" ") && content.ends_with(b" "));
        let rows: Vec<UnframedLine> = Self { is_padded, wraps: false }.lines(text).collect();
        let mut full_rows = 0;
        let mut continued_rows = 0;
        for pair in rows.windows(2) {
            if pair[0].is_full_width {
                full_rows += 1;
                continued_rows += usize::from(pair[1].can_be_continuation());
            }
        }
        Some(Self { is_padded, wraps: continued_rows * 2 > full_rows })
    }

    /// Returns the original log lines, with borders removed and wrapped rows rejoined.
    pub(super) fn lines(self, raw: &[u8]) -> impl Iterator<Item = UnframedLine> {
        let mut rows = raw.split_inclusive(|byte| *byte == b'\n').map(move |line| self.unframe_line(line)).peekable();
        std::iter::from_fn(move || {
            let mut line = rows.next()?;
            while self.wraps && line.is_full_width {
                let Some(next) = rows.next_if(UnframedLine::can_be_continuation) else { break };
                line.text.extend_from_slice(&next.text);
                line.raw_bytes += next.raw_bytes;
                line.raw_lines += next.raw_lines;
                line.is_full_width = next.is_full_width;
            }
            Some(line)
        })
    }

    /// Returns the result of [`Self::lines`] as one newline-terminated text.
    pub(super) fn strip(self, text: &[u8]) -> Vec<u8> {
        self.lines(text).flat_map(|row| [row.text, b"\n".to_vec()].concat()).collect()
    }

    /// Strips the borders from one raw line. Either border may be missing, as often happens on the first and last line
    /// of a selection.
    fn unframe_line(self, raw: &[u8]) -> UnframedLine {
        let line = color::strip(raw);
        let line = trim_trailing_cr(line.trim_suffix(b"\n"));
        let left = strip_left_border(line);
        let right = strip_right_border(left.unwrap_or(line));
        let mut text = right.or(left).unwrap_or(line);
        if self.is_padded && left.is_some() {
            text = text.trim_prefix(b" ");
        }
        if self.is_padded && right.is_some() {
            text = text.trim_suffix(b" ");
        }
        // One trailing space still counts as full width, because the line may have been wrapped after a space.
        let is_full = right.is_some() && !text.ends_with(b"  ");
        let text = if is_full { text } else { text.trim_ascii_end() };
        UnframedLine {
            text: text.to_vec(),
            raw_bytes: raw.len() as u64,
            raw_lines: 1,
            is_framed: left.is_some(),
            is_full_width: is_full,
        }
    }
}

impl UnframedLine {
    /// Returns whether this line can be the remainder of a wrapped line.
    fn can_be_continuation(&self) -> bool {
        self.is_framed && hard_wrap::can_be_continuation(&self.text) && !starts_record(&self.text)
    }
}

fn starts_record(text: &[u8]) -> bool {
    parse_line_prefix(text).is_some() || starts_record_after_margin(text)
}

fn strip_borders(line: &[u8]) -> Option<&[u8]> {
    strip_right_border(strip_left_border(line)?)
}

fn strip_left_border(line: &[u8]) -> Option<&[u8]> {
    let line = line.trim_ascii_start();
    BORDER_CHARS.iter().find_map(|bar| line.strip_prefix(bar.as_bytes()))
}

fn strip_right_border(line: &[u8]) -> Option<&[u8]> {
    let line = line.trim_ascii_end();
    BORDER_CHARS.iter().find_map(|bar| line.strip_suffix(bar.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINES: [&str; 5] = [
        "mariadb 2026-11-24  7:43:17 0 [ERROR] Can't write to '/var/lib/mysql/aria_log' (Permission denied)",
        "mariadb 2026-11-24  7:43:18 0 [Note] WSREP: view(",
        "mariadb         member",
        "",
        "mariadb 2026-11-24  7:43:19 0 [ERROR] Aborting",
    ];

    /// Renders `LINES` as a terminal UI would, wrapping or truncating them at `width`.
    fn framed(bar: &str, padding: &str, width: usize, wraps: bool) -> String {
        let mut screen = String::new();
        for line in LINES {
            let pieces = line.as_bytes().chunks(width).map(String::from_utf8_lossy).take(if wraps { 9 } else { 1 });
            for piece in pieces.chain(line.is_empty().then_some("".into())) {
                screen += &format!("{bar}{padding}{piece:width$}{padding}{bar}\n");
            }
        }
        screen
    }

    fn strip_frame(text: &str) -> Option<String> {
        TerminalFrame::detect(text.as_bytes())
            .map(|frame| String::from_utf8_lossy(&frame.strip(text.as_bytes())).into_owned())
    }

    #[test]
    fn wrapped_lines_are_rejoined() {
        let expected = LINES.join("\n") + "\n";
        for (bar, padding) in [("│", " "), ("│", ""), ("|", " "), ("┃", " ")] {
            // At widths 78 and 79, the line wraps just before and just after a space.
            for width in [60, 78, 79, 80, 120] {
                let text = framed(bar, padding, width, true);
                assert_eq!(strip_frame(&text).as_deref(), Some(&*expected), "{text}");
            }
        }
        let text = framed("│", " ", 70, true);
        let bordered = format!("┌────┐\n{text}└────┘\n");
        assert_eq!(strip_frame(&bordered), Some(format!("┌────┐\n{expected}└────┘\n")));
        assert_eq!(strip_frame(text.trim_end_matches([' ', '│', '\n'])), Some(expected), "the last bar was not copied");
    }

    #[test]
    fn truncated_lines_are_not_joined() {
        let expected = LINES.map(|line| line.get(..40).unwrap_or(line).trim_end()).join("\n") + "\n";
        assert_eq!(strip_frame(&framed("│", " ", 40, false)), Some(expected));
    }

    #[test]
    fn tables_and_plain_logs_have_no_frame() {
        let table = "| Variable_name      | Value  |\n| wsrep_cluster_size | 3      |\n";
        let compose = "db-1  | 2026-11-24  7:43:17 0 [Note] x\n".repeat(3);
        let quoting = "2026-11-24  7:43:17 0 [Note] x\n".repeat(3) + "| 2026-11-24  7:43:17 0 [Note] x |\n";
        for text in [table, &compose, &quoting, "", "|", "||\n| |\n"] {
            assert_eq!(strip_frame(text), None, "{text}");
        }
    }
}

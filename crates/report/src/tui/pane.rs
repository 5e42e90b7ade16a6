//! Renders the part of one log that surrounds a given line.

use std::collections::VecDeque;
use std::ops::Range;

use chrono::NaiveDateTime;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Evidence, EvidenceRole};
use galera_rca_log::block::file_line_number;
use galera_rca_log::parse::line_prefix::{Level, LinePrefix, parse_line_prefix};
use ratatui_core::style::Style;
use regex::bytes::Regex;

use super::paint::{ACCENT, BOLD, DIM, ERROR, PLAIN, StyledRow, WARNING};
use super::topic::ListTopic;
use crate::highlight::decisive_range;
use crate::line_reader::{DisplayLine, IndexedLineReader};

/// Line numbers are omitted in a narrower pane.
const MIN_WIDTH_FOR_LINE_NUMBERS: usize = 64;

/// The user's display settings for log lines.
#[derive(Clone, Copy, Default)]
pub(crate) struct LineFormat {
    /// Whether all long lines are wrapped, and not only the current one.
    pub wraps: bool,
    /// Whether lines are shown with their original prefix instead of the corrected time.
    pub is_raw: bool,
    /// The number of characters that are scrolled off to the left.
    pub horizontal_offset: usize,
}

/// The inputs for rendering one log pane.
pub(crate) struct LogPane<'a> {
    pub lines: &'a IndexedLineReader,
    /// The row of the pane's current line.
    pub row: usize,
    /// Whether this pane has the cursor. The other panes show what their nodes logged at the same time.
    pub is_main: bool,
    /// The time of the line under the cursor, in whole seconds.
    pub second: Option<NaiveDateTime>,
    pub topic: &'a ListTopic,
    pub pattern: Option<&'a Regex>,
    pub line_format: LineFormat,
    pub width: usize,
    pub height: usize,
}

/// The screen rows of a pane, with the number of rows above its current line and the number of log lines shown.
pub(crate) struct RenderedPane {
    pub rows: Vec<StyledRow>,
    pub rows_above: usize,
    pub line_count: usize,
}

impl LogPane<'_> {
    /// Renders the pane with `rows_above` rows above the current line, or with that line centered if it is `None`. The
    /// position is adjusted at the start and end of the log.
    pub(crate) fn render(&self, rows_above: Option<usize>) -> RenderedPane {
        let mut rows =
            VecDeque::from(self.render_line(self.row).unwrap_or_else(|| vec![StyledRow::new(" no lines", DIM)]));
        let remaining = self.height.saturating_sub(rows.len());
        let margin = usize::from(remaining > 2);
        let wanted = rows_above.unwrap_or(remaining / 2).clamp(margin, remaining - margin);
        let numbered = |row: usize| Some(self.render_line(row)?.into_iter().map(move |shown| (row, shown)));
        let mut up = (0..self.row).rev().map_while(numbered).flat_map(Iterator::rev);
        let mut before: Vec<_> = up.by_ref().take(wanted).collect();
        let after: Vec<_> = (self.row + 1..).map_while(numbered).flatten().take(remaining - before.len()).collect();
        before.extend(up.take(remaining - before.len() - after.len()));
        let [first, last] = [&before, &after].map(|side| side.last().map_or(self.row, |(row, _)| *row));
        let above = before.len();
        before.into_iter().for_each(|(_, shown)| rows.push_front(shown));
        rows.extend(after.into_iter().map(|(_, shown)| shown));
        RenderedPane { rows: rows.into(), rows_above: above, line_count: last - first + 1 }
    }

    /// Renders one log line with its gutter as one or more screen rows. Returns `None` past the end of the log.
    fn render_line(&self, row: usize) -> Option<Vec<StyledRow>> {
        let line = self.lines.get(row)?;
        let (prefix, evidence) = (parse_line_prefix(line.text.as_bytes()), self.evidence_for(&line));
        let (marker, style) = match prefix.as_ref().and_then(|prefix| prefix.level) {
            Some(Level::Error) => ("E ", ERROR),
            Some(Level::Warning) => ("W ", WARNING),
            _ => ("  ", PLAIN),
        };
        let is_cursor = self.is_main && row == self.row;
        let style = if self.is_main || line.whole_second() == self.second { style } else { style.dim() };
        let mut gutter = StyledRow::new(if is_cursor { ">" } else { " " }, ACCENT.bold());
        let gutter_style = if is_cursor { ACCENT.reversed() } else { DIM };
        if self.width >= MIN_WIDTH_FOR_LINE_NUMBERS {
            let digits = self.lines.log.index.entries.last().map_or(0, |entry| *entry.line_numbers.end());
            let digits = digits.max(self.lines.last_row() as u64).to_string().len().max(4);
            gutter = gutter.with_text(&format!("{:digits$} ", line.number), gutter_style);
        }
        if !self.line_format.is_raw {
            let time = line.at.filter(|_| prefix.is_some()).map(|at| ReportTimestamp::from(at).format_time());
            gutter = gutter.with_text(&format!("{:8}", time.unwrap_or_default()), gutter_style);
        }
        gutter = gutter
            .with_text(if evidence.is_some() { "*" } else { " " }, WARNING.bold())
            .with_text(marker, style.bold());
        let begin = prefix.filter(|_| !self.line_format.is_raw).map_or(0, |prefix| message_start(&line.text, &prefix));
        let mut text = highlight_message(&line.text, begin, style, evidence, self.pattern);
        text.0.drain(..self.line_format.horizontal_offset.min(text.0.len()));
        let should_wrap = self.line_format.wraps || is_cursor || (row == self.row && evidence.is_some());
        Some(text.wrap_with_prefix(gutter, self.width, if should_wrap { self.height } else { 1 }))
    }

    /// Returns the evidence of the selected topic that cites `line`, if any.
    fn evidence_for(&self, line: &DisplayLine) -> Option<&Evidence> {
        self.topic.citations().filter(|evidence| file_line_number(evidence.line) == line.number).find(|evidence| {
            let (text, quoted) = (line.text.trim(), evidence.text.trim_end_matches('…').trim());
            let is_same =
                text.contains(quoted) || (quoted.contains(text) && evidence.node.is_only(&self.lines.log.node_id()));
            is_same && evidence.input == self.lines.file_name(line.file)
        })
    }
}

/// Returns the byte offset after the timestamp, thread id, level, source location and `WSREP:`. Other subsystem names
/// are kept, because they are informative.
fn message_start(text: &str, prefix: &LinePrefix<'_>) -> usize {
    let start =
        memchr::memmem::rfind(text.as_bytes(), prefix.message).filter(|_| !prefix.message.is_empty()).unwrap_or(0);
    let subsystem = prefix.subsystem.filter(|name| *name != b"WSREP").map(|name| [name, b": "].concat());
    start
        - subsystem
            .filter(|subsystem| text.as_bytes()[..start].ends_with(subsystem))
            .map_or(0, |subsystem| subsystem.len())
}

/// Renders `text` from the byte offset `begin`, highlighting the decisive words of `evidence` and the matches of
/// `pattern`.
pub(crate) fn highlight_message(
    text: &str,
    begin: usize,
    style: Style,
    evidence: Option<&Evidence>,
    pattern: Option<&Regex>,
) -> StyledRow {
    let decisive = evidence.filter(|evidence| evidence.role == EvidenceRole::Decisive);
    let words = decisive.map_or(0..0, |evidence| decisive_range(text, &evidence.deciding));
    let words = words.start.max(begin)..words.end;
    let mut matches =
        pattern.into_iter().flat_map(|regex| regex.find_iter(text.as_bytes())).map(|hit| hit.range()).peekable();
    let style = if evidence.is_some() { style.patch(BOLD) } else { style };
    let mut row = StyledRow::default();
    for (at, character) in text.char_indices().skip_while(|(at, _)| *at < begin) {
        while matches.next_if(|range: &Range<usize>| range.end <= at).is_some() {}
        let (is_decisive, end) = (words.contains(&at), at + character.len_utf8());
        let style = match matches.peek() {
            Some(range) if range.contains(&at) => ACCENT.reversed().underlined(),
            _ if is_decisive => WARNING.reversed(),
            _ => style,
        };
        row = row.with_text(&text[at..end], style);
    }
    row
}

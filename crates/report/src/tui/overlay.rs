//! Shows scrollable text in place of the log panes: the key help, or the output of `explain`, `runbook` or the full
//! report.

use std::io;

use galera_rca_document::Document;
use ratatui_core::layout::Rect;
use ratatui_core::style::{Color, Style};

use super::paint::{ACCENT, BOLD, PLAIN, StyledRow, title_bar};
use crate::text::{self, TextOptions};
use crate::{explain, runbook};

/// The section heading, keys and action of each help line. The help fits on an 80 by 24 terminal.
const KEY_HELP: [(&str, &str, &str); 21] = [
    ("Incident", "Enter  Esc", "open the log, return to the list"),
    ("", "J  K", "next, previous diagnosis"),
    ("", "p  P  or  ]  [", "next, previous evidence; * marks cited lines"),
    ("", "<  >", "go to the cause, go to the next symptom"),
    ("", "x", "explain the line under the cursor"),
    ("", "i  r", "show details, show the runbook (runs nothing)"),
    ("", "c  y", "copy the command, the line (OSC 52)"),
    ("Nodes", "Tab  Shift-Tab", "next, previous node at the same time"),
    ("", "1 to 9  0", "show or hide one node, all other nodes"),
    ("Move", "j  k  ↓  ↑", "one line down, up"),
    ("", "Space  b  d  u", "page down, up; half page down, up"),
    ("", "g  G", "first, last line"),
    ("", "h  l  ←  →", "scroll left, right"),
    ("", ":", "go to a line or time, such as 412 or 07:48:40"),
    ("", "F", "follow the logs as they grow"),
    ("Search", "/  n  N", "search for a regex; next, previous match"),
    ("", "e  E", "next, previous error"),
    ("Lines", "w", "toggle line wrapping"),
    ("", "t", "toggle raw lines or short, clock-corrected lines"),
    ("Program", "Ctrl-L  Ctrl-Z", "redraw, suspend"),
    ("", "q", "quit"),
];

/// What an overlay shows.
pub(crate) enum OverlayContent {
    Keys,
    Explanation(explain::Explanation),
    Runbook,
    Details,
}

/// An open overlay and its scroll position.
pub(crate) struct TextOverlay {
    content: OverlayContent,
    /// The index of the first visible row.
    pub top: usize,
    /// The number of visible rows when the overlay was last drawn.
    pub height: usize,
}

impl TextOverlay {
    pub(crate) fn new(content: OverlayContent) -> Self {
        Self { content, top: 0, height: 1 }
    }

    /// Returns the title bar followed by the rows from the scroll position on. `rank` is the rank of the selected
    /// diagnosis, if any.
    pub(crate) fn visible_rows(&mut self, document: &Document, rank: Option<usize>, area: Rect) -> Vec<StyledRow> {
        let width = usize::from(area.width);
        let (title, rows) = self
            .render_content(document, rank, TextOptions { width: width.min(110) - 2, color: true })
            .unwrap_or_default();
        let rows: Vec<StyledRow> = rows.into_iter().flat_map(|row| wrap_keeping_indent(row, width)).collect();
        self.height = usize::from(area.height) - 1;
        self.top = self.top.min(rows.len().saturating_sub(self.height));
        let position = format!("{}-{} of {}", self.top + 1, rows.len().min(self.top + self.height), rows.len());
        let title = title_bar(
            StyledRow::new(title, ACCENT.bold()),
            if rows.len() > self.height { &position } else { "" },
            area.width,
        );
        std::iter::once(title).chain(rows.into_iter().skip(self.top)).collect()
    }

    /// Returns the title and all rows of the overlay.
    fn render_content(
        &self,
        document: &Document,
        rank: Option<usize>,
        options: TextOptions,
    ) -> io::Result<(&'static str, Vec<StyledRow>)> {
        let mut out = Vec::new();
        let title = match (&self.content, document.diagnoses.iter().find(|diagnosis| Some(diagnosis.rank) == rank)) {
            (OverlayContent::Keys, _) => return Ok(("Keys", KEY_HELP.into_iter().map(key_help_row).collect())),
            (OverlayContent::Explanation(explanation), _) => {
                explain::print::write(&mut out, explanation, options).map(|()| "What this line means")
            }
            (OverlayContent::Runbook, Some(_)) => {
                runbook::write_text(&mut out, document.plan.as_ref(), options).map(|()| "Runbook (no commands are run)")
            }
            (OverlayContent::Details, Some(diagnosis)) => {
                text::write_diagnosis(&mut out, document, diagnosis, options).map(|()| "Diagnosis")
            }
            (_, None) => text::write(&mut out, document, options).map(|()| "Report"),
        }?;
        Ok((title, String::from_utf8_lossy(&out).lines().map(parse_ansi).collect()))
    }
}

fn key_help_row((heading, keys, action): (&str, &str, &str)) -> StyledRow {
    StyledRow::new(&format!("{heading:10}"), BOLD).with_text(&format!("{keys:17}"), ACCENT).with_text(action, PLAIN)
}

/// Wraps a row and keeps its indentation. The text renderers do not wrap commands, because they expect the terminal to
/// do that.
fn wrap_keeping_indent(mut row: StyledRow, width: usize) -> Vec<StyledRow> {
    let indent = row.0.iter().take_while(|(character, _)| *character == ' ').count().min(width / 2);
    StyledRow(row.0.split_off(indent)).wrap_with_prefix(row.with_text(" ", PLAIN), width, usize::MAX)
}

/// Converts a line with ANSI styles into a row. It only handles the output of our own renderers, which write one
/// attribute per escape code and never pass on codes from a log.
fn parse_ansi(line: &str) -> StyledRow {
    let mut parts = line.split("\x1b[");
    let (mut row, mut style) = (StyledRow::new(parts.next().unwrap_or_default(), PLAIN), PLAIN);
    for (code, text) in parts.filter_map(|part| part.split_once('m')) {
        style = match code {
            "1" => style.bold(),
            "2" => style.dim(),
            "31" | "91" => style.fg(Color::Red),
            "32" => style.fg(Color::Green),
            "33" => style.fg(Color::Yellow),
            "34" | "36" => style.fg(Color::Cyan),
            _ => Style::new(),
        };
        row = row.with_text(text, style);
    }
    row
}

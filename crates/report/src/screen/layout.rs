//! Fits the sections of the summary screen into a fixed number of rows.
//!
//! Each section offers variants of different lengths. Variants are applied in order of priority, and one is skipped if
//! the screen would become too long.

use anstyle::{AnsiColor, Style};
use galera_rca_document::printable::printable;
use textwrap::core::display_width;

use super::command;
use crate::text::{LABEL_WIDTH, TextOptions, wrap};

/// Maximum number of terminal rows for the summary screen. A terminal of 24 rows also shows the command above it and
/// the prompt below it.
pub(crate) const MAX_ROWS: usize = 22;

/// Maximum line width in columns. Longer lines are hard to read on any terminal.
const MAX_WIDTH: usize = 120;

/// The priority of a section variant, from the highest to the lowest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LayoutPriority {
    /// Shown regardless of the row limit. All variants with this priority must fit together.
    Always,
    Highest,
    /// The decisive words of the evidence, and the shortest form of the check.
    VeryHigh,
    /// The cause, and a statement about lost data.
    Higher,
    /// Whether clients can write, and the shortest story.
    Important,
    High,
    Medium,
    Low,
    Lowest,
}

/// The summary screen under construction.
pub(crate) struct ScreenLayout {
    pub options: TextOptions,
    /// The rows that the screen may have beyond [`MAX_ROWS`].
    pub extra_rows: usize,
    /// The label of each section, or `None` for the headline.
    labels: Vec<Option<&'static str>>,
    /// The priority, section index and lines of each variant.
    variants: Vec<(LayoutPriority, usize, Vec<String>)>,
}

impl ScreenLayout {
    pub(crate) fn new(options: TextOptions) -> Self {
        Self { options, extra_rows: 0, labels: Vec::new(), variants: Vec::new() }
    }

    /// Returns the number of columns to the right of the label.
    pub(crate) fn text_width(&self) -> usize {
        self.options.width.min(MAX_WIDTH).saturating_sub(LABEL_WIDTH)
    }

    /// Appends a section with its variants. Consecutive sections with the same label show it only once.
    pub(crate) fn add_section(
        &mut self,
        label: impl Into<Option<&'static str>>,
        variants: impl IntoIterator<Item = (LayoutPriority, Vec<String>)>,
    ) {
        let section = self.labels.len();
        self.labels.push(label.into());
        self.variants.extend(variants.into_iter().map(|(priority, lines)| (priority, section, lines)));
    }

    /// Adds another variant to the section that was appended last.
    pub(crate) fn extend_last_section(&mut self, priority: LayoutPriority, lines: Vec<String>) {
        if let Some(section) = self.labels.len().checked_sub(1) {
            self.variants.push((priority, section, lines));
        }
    }

    /// Appends a text section with one variant for each pair of priority and maximum line count in `lengths`.
    pub(crate) fn add_text(&mut self, label: &'static str, text: &str, lengths: &[(LayoutPriority, usize)]) {
        let width = self.text_width();
        self.add_section(
            label,
            lengths.iter().map(|(priority, max_lines)| (*priority, wrap_truncated(text, width, *max_lines))),
        );
    }

    /// Works like [`Self::add_text`], but leaves out whole sentences instead of truncating one. The first sentence is
    /// always complete.
    pub(crate) fn add_sentences(&mut self, label: &'static str, text: &str, lengths: &[(LayoutPriority, usize)]) {
        let ends = text.match_indices(". ").map(|(at, _)| at + 1).chain([text.len()]);
        let candidates = Vec::from_iter(ends.map(|end| self.wrap(&text[..end])));
        let longest =
            |max_lines: usize| candidates.iter().rfind(|lines| lines.len() <= max_lines).or(candidates.first());
        let variants =
            lengths.iter().filter_map(|(priority, max_lines)| Some((*priority, longest(*max_lines)?.clone())));
        self.add_section(label, variants);
    }

    /// Formats a command with its lead-in, as in `On node3: command`. Uses several lines if one is not enough.
    pub(crate) fn format_command(&self, lead: &str, run: &str) -> Vec<String> {
        let (lead, run) = (printable(lead.as_bytes()), printable(run.as_bytes()));
        if display_width(&lead) + 1 + display_width(&run) <= self.text_width() {
            return vec![format!("{lead} {}", self.paint_command(&run))];
        }
        let lines = command::wrap_command(&run, self.text_width());
        self.wrap(&lead).into_iter().chain(lines.iter().map(|line| self.paint_command(line))).collect()
    }

    /// Escapes `text` and wraps it to the columns to the right of the label.
    pub(crate) fn wrap(&self, text: &str) -> Vec<String> {
        wrap_truncated(text, self.text_width(), usize::MAX)
    }

    /// Colors `text` as something for the user to type.
    pub(crate) fn paint_command(&self, text: &str) -> String {
        self.options.paint(AnsiColor::Cyan.on_default(), text)
    }

    /// Chooses the variant of each section and returns the lines to print.
    pub(crate) fn into_lines(mut self) -> Vec<String> {
        let mut shown: Vec<Vec<String>> = vec![Vec::new(); self.labels.len()];
        self.variants.sort_by_key(|(priority, ..)| *priority);
        for (priority, section, lines) in std::mem::take(&mut self.variants) {
            let previous = std::mem::replace(&mut shown[section], lines);
            if priority != LayoutPriority::Always && self.row_count(&shown) > MAX_ROWS + self.extra_rows {
                shown[section] = previous;
            }
        }
        self.with_labels(&shown)
    }

    /// Returns the number of terminal rows that `shown` takes, including those from lines that the terminal wraps.
    fn row_count(&self, shown: &[Vec<String>]) -> usize {
        self.with_labels(shown).iter().map(|line| display_width(line).div_ceil(self.options.width.max(1))).sum()
    }

    fn with_labels(&self, shown: &[Vec<String>]) -> Vec<String> {
        let mut previous_label = None;
        let lines =
            self.labels.iter().zip(shown).flat_map(|(label, lines)| lines.iter().map(move |line| (*label, line)));
        let add_label = |(label, line): (Option<&'static str>, &String)| {
            let Some(label) = label else { return line.clone() };
            let label = if previous_label.replace(label) == Some(label) { "" } else { label };
            format!("{}{line}", self.options.paint(Style::new().bold(), &format!("{label:LABEL_WIDTH$}")))
        };
        lines.map(add_label).collect()
    }
}

/// Escapes `text` and wraps it to at most `max_lines` lines. A truncated text ends in `…`.
pub(crate) fn wrap_truncated(text: &str, width: usize, max_lines: usize) -> Vec<String> {
    let mut lines = wrap(&printable(text.as_bytes()), width);
    lines.retain(|line| !line.is_empty());
    if lines.len() > max_lines {
        lines.truncate(max_lines);
        if let Some(last) = lines.last_mut() {
            while display_width(last) >= width && last.pop().is_some() {}
            last.push('…');
        }
    }
    lines
}

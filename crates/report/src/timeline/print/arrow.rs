//! Draws a state transfer as a text arrow from the donor's column to the joiner's.

use crate::timeline::{TimelineRow, TransferPhase};

/// The node columns of one timeline line, without the time column.
pub(crate) struct ColumnGrid<'a> {
    pub names: &'a [&'a str],
    /// The character for the state of each column's node.
    pub state_symbols: &'a [char],
    /// The width of each column. Adjacent columns are separated by one space.
    pub width: usize,
}

impl ColumnGrid<'_> {
    fn column_start(&self, column: usize) -> usize {
        column * (self.width + 1)
    }

    fn column_index(&self, name: Option<&String>) -> Option<usize> {
        self.names.iter().position(|known| Some(*known) == name.map(String::as_str))
    }

    /// Returns whether the node in `column` also logged the event of `row`.
    pub(crate) fn is_confirmed_in(&self, row: &TimelineRow, column: usize) -> bool {
        self.names.get(column).is_some_and(|name| row.confirmed_by.iter().any(|node| node == name))
    }
}

/// An arrow that spans the node columns of one line.
pub(crate) struct RenderedArrow {
    pub line: String,
    /// The full label, if it did not fit on the arrow and must be printed below.
    pub overflow: Option<String>,
}

/// Draws the arrow for a row, or returns `None` unless its donor and joiner are two different columns. The state
/// symbols of the columns in between stay visible.
pub(crate) fn draw_arrow(row: &TimelineRow, text: &str, grid: &ColumnGrid) -> Option<RenderedArrow> {
    let (from, to) = (grid.column_index(row.from.as_ref())?, grid.column_index(row.to.as_ref())?);
    if from == to {
        return None;
    }
    let label = arrow_label(row, text);
    let mut line: Vec<char> = vec![' '; grid.column_start(grid.names.len())];
    for (column, symbol) in grid.state_symbols.iter().enumerate() {
        line[grid.column_start(column)] = *symbol;
        let is_endpoint = column == from || column == to;
        if !is_endpoint && (grid.is_confirmed_in(row, column) || grid.names[column] == row.node) {
            line[grid.column_start(column) + 1] = '*';
        }
    }
    let shaft = if row.phase == TransferPhase::Requested { '-' } else { '=' };
    let between = grid.column_start(from.min(to)) + 1..grid.column_start(from.max(to));
    line[between].iter_mut().filter(|cell| **cell == ' ').for_each(|cell| *cell = shaft);
    for end in [from, to].map(|column| grid.column_start(column)) {
        if line[end] == ' ' {
            line[end] = '+';
        }
    }
    let failed = row.phase == TransferPhase::Failed;
    let (tip, head) = if from < to { (grid.column_start(to) - 1, '>') } else { (grid.column_start(to) + 1, '<') };
    line[tip] = if failed { 'x' } else { head };
    let overflow = write_label(&mut line, &label, grid, from, to);
    Some(RenderedArrow { line: line.into_iter().collect(), overflow })
}

/// Returns a row's text without the node names, which the ends of the arrow already show.
fn arrow_label(row: &TimelineRow, text: &str) -> String {
    let names = format!("{} <= {} ", row.to.as_deref().unwrap_or_default(), row.from.as_deref().unwrap_or_default());
    text.trim_prefix(&names).replace(" as donor", "")
}

/// Writes the label, or only its first clause, onto the arrow next to the donor. Returns the full label if it did not
/// fit completely.
fn write_label(line: &mut [char], label: &str, grid: &ColumnGrid, from: usize, to: usize) -> Option<String> {
    let available = grid.width - 3;
    let first = label.split([':', ',', '(']).next().unwrap_or_default().trim_end();
    let shown = [label, first].into_iter().find(|words| words.chars().count() + 2 <= available);
    let Some(shown) = shown.filter(|shown| !shown.is_empty()) else { return Some(label.to_owned()) };
    let text: Vec<char> = format!(" {shown} ").chars().collect();
    let left = if from < to { grid.column_start(from) + 1 } else { grid.column_start(from - 1) + 2 };
    let offset = left + (grid.width - 1 - text.len()) / 2;
    line[offset..offset + text.len()].copy_from_slice(&text);
    (shown.len() < label.len()).then(|| label.to_owned())
}

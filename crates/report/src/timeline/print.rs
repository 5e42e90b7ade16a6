//! Renders the timeline as terminal text, with one column per node.

mod arrow;

use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use arrow::{ColumnGrid, draw_arrow};
use chrono::NaiveDate;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::state::OperationalState;

use crate::text::TextOptions;
use crate::timeline::{RowKind, Timeline, TimelineRow};

/// Width of the time column, including the space after it.
const TIME_WIDTH: usize = 9;

/// Narrower node columns are unreadable, so a list with the node's name in each row is used instead.
const MIN_COLUMN_WIDTH: usize = 17;

/// Writes the timeline with one column per node, or as a list if the columns would be too narrow.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_text(out: &mut dyn Write, timeline: &Timeline, options: TextOptions) -> io::Result<()> {
    for node in timeline.nodes.iter().filter(|node| node.clock_correction.abs() >= 2.0) {
        writeln!(
            out,
            "The clock of {} differs from the others and was corrected by {:+.0} s.",
            node.name, node.clock_correction
        )?;
    }
    if timeline.forgotten > 0 {
        writeln!(
            out,
            "{} repeated or older events are not shown; to see those before a given time, use --until.",
            timeline.forgotten
        )?;
    }

    let width = (options.width.saturating_sub(TIME_WIDTH) / timeline.nodes.len().max(1)).saturating_sub(1);
    if width < MIN_COLUMN_WIDTH {
        write_list(out, timeline, options)
    } else {
        write_columns(out, timeline, options, width)
    }
}

fn write_columns(out: &mut dyn Write, timeline: &Timeline, options: TextOptions, width: usize) -> io::Result<()> {
    let names: Vec<&str> = timeline.nodes.iter().map(|node| node.name.as_str()).collect();
    let headings: Vec<String> = names.iter().map(|name| pad_or_truncate(&truncate_start(name, width), width)).collect();
    writeln!(out, "{}", format!("{:TIME_WIDTH$}{}", "", headings.join(" ")).trim_end())?;

    let mut states: Vec<char> = vec![' '; names.len()];
    let mut day = None;
    for row in &timeline.rows {
        write_date_if_changed(out, row, &mut day)?;
        let Some(column) = names.iter().position(|name| *name == row.node) else { continue };
        if let Some(state) = row.state {
            states[column] = state_symbol(state);
        }
        write_row(out, row, column, &ColumnGrid { names: &names, state_symbols: &states, width }, options)?;
    }

    writeln!(out, "\n| Synced  D Donor/Desynced  J starting or joining  ? unreachable or unknown")?;
    writeln!(out, ": non-Primary or not a member  . down  * also in this node's log")
}

/// Writes a state transfer between two columns as an arrow, and any other row as text in its node's column.
fn write_row(
    out: &mut dyn Write,
    row: &TimelineRow,
    column: usize,
    grid: &ColumnGrid,
    options: TextOptions,
) -> io::Result<()> {
    let description = row_text(row);
    let mut clock = time_of_day(row);

    let remaining_text = match draw_arrow(row, &description, grid) {
        Some(arrow) => {
            let line = arrow.line.trim_end();
            let line = if options.color { paint(row, line) } else { line.to_owned() };
            writeln!(out, "{clock:TIME_WIDTH$}{line}")?;
            clock.clear();
            arrow.overflow
        }
        None => Some(description),
    };
    let Some(text) = remaining_text else { return Ok(()) };

    for line in textwrap::wrap(&text, grid.width.saturating_sub(2)) {
        let mut cells = Vec::new();
        for (at, symbol) in grid.state_symbols.iter().enumerate() {
            let mark = if !clock.is_empty() && grid.is_confirmed_in(row, at) { "*" } else { " " };
            let content = if at == column { line.as_ref() } else { "" };
            let plain = pad_or_truncate(&format!("{symbol}{mark}{content}"), grid.width);
            cells.push(if at == column && options.color { paint(row, &plain) } else { plain });
        }

        writeln!(out, "{}", format!("{clock:TIME_WIDTH$}{}", cells.join(" ")).trim_end())?;
        clock.clear();
    }
    Ok(())
}

fn write_list(out: &mut dyn Write, timeline: &Timeline, options: TextOptions) -> io::Result<()> {
    let longest = timeline.nodes.iter().map(|node| node.name.chars().count()).max().unwrap_or(0).min(16);
    let mut day = None;
    for row in &timeline.rows {
        write_date_if_changed(out, row, &mut day)?;
        let lead = format!(
            "{:TIME_WIDTH$}{} {} ",
            time_of_day(row),
            pad_or_truncate(&truncate_start(&row.node, longest), longest),
            row.state.map_or(' ', state_symbol)
        );
        let indent = " ".repeat(lead.chars().count());
        for (index, line) in
            textwrap::wrap(&row_text_with_confirmations(row), options.width.saturating_sub(indent.len()).max(20))
                .iter()
                .enumerate()
        {
            let text = if options.color { paint(row, line) } else { line.to_string() };
            writeln!(out, "{}{text}", if index == 0 { &lead } else { &indent })?;
        }
    }
    Ok(())
}

fn write_date_if_changed(out: &mut dyn Write, row: &TimelineRow, day: &mut Option<NaiveDate>) -> io::Result<()> {
    if let Some(today) = row.at.map(ReportTimestamp::date).filter(|today| *day != Some(*today)) {
        *day = Some(today);
        writeln!(out, "{today}")?;
    }
    Ok(())
}

fn time_of_day(row: &TimelineRow) -> String {
    row.at.map_or_else(|| "?".to_owned(), ReportTimestamp::format_time)
}

/// Returns the text of a row, with its repeat count and the time of the last repetition.
fn row_text(row: &TimelineRow) -> String {
    if row.count < 2 || row.kind == RowKind::Diagnosis {
        return row.text.clone();
    }
    match row.last.map(ReportTimestamp::format_time).filter(|last| *last != time_of_day(row)) {
        Some(last) => format!("{} (x{} to {last})", row.text, row.count),
        None => format!("{} (x{})", row.text, row.count),
    }
}

/// Returns the text of a row followed by the other nodes that logged the same event. The list layout has no columns in
/// which to mark them.
fn row_text_with_confirmations(row: &TimelineRow) -> String {
    let text = row_text(row);
    if row.confirmed_by.is_empty() { text } else { format!("{text} (also {})", row.confirmed_by.join(" ")) }
}

/// Returns the character that is drawn down a node's column while it is in `state`.
fn state_symbol(state: OperationalState) -> char {
    match state {
        OperationalState::Donor => 'D',
        OperationalState::Joining => 'J',
        OperationalState::Unreachable | OperationalState::Unknown => '?',
        state if state.is_available() => '|',
        state if state.has_ended() => '.',
        _ => ':',
    }
}

/// Shortens a name by removing its start, because long names tend to differ at the end (the pod number or host name).
fn truncate_start(name: &str, width: usize) -> String {
    let length = name.chars().count();
    if length <= width {
        return name.to_owned();
    }
    let end: String = name.chars().skip(length + 1 - width.max(1)).collect();
    format!("~{end}")
}

fn pad_or_truncate(text: &str, width: usize) -> String {
    let truncated: String = text.chars().take(width).collect();
    format!("{truncated:width$}")
}

fn paint(row: &TimelineRow, text: &str) -> String {
    let style = match row.kind {
        RowKind::Diagnosis => AnsiColor::Red.on_default().bold(),
        RowKind::Transfer => AnsiColor::Cyan.on_default(),
        RowKind::Vote => AnsiColor::Yellow.on_default(),
        _ => Style::new(),
    };
    // Trailing spaces stay outside the style, because an escape code after them would keep them from being trimmed.
    let (content, trailing_spaces) = text.split_at(text.trim_end().len());
    format!("{style}{content}{style:#}{trailing_spaces}")
}

//! Extracts the reports that a server writes when it crashes: the assertion, the stack trace and the query.

use std::path::Path;

use galera_rca_diagnosis::write::crash::describe_place;
use galera_rca_document::printable::{printable, truncate_chars};
use galera_rca_input::is_stream;
use galera_rca_log::decode::decode_to_text;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_model::crash::Crash;
use galera_rca_model::log::Log;
use galera_rca_report::ticket::crash::CrashReport;

use super::{needs_normalizing, read_shared_lines};

const MAX_CRASHES: usize = 4;

/// The number of lines before an assertion or signal that are searched for [`CAUSE_MARKERS`].
const LINES_BEFORE: u64 = 5;

/// The number of lines that are read after the signal. A query can have many.
const LINES_AFTER: u64 = 2_000;

/// A line is read up to this length, because a truncated JSON envelope cannot be removed.
const MAX_RAW_LINE_BYTES: usize = 64 << 10;

const MAX_LINE_CHARS: usize = 1_000;

/// The text of a report is cut after the line that reaches this size.
const MAX_TEXT_BYTES: usize = 24_000;

/// Parts of the lines that explain an abort and precede it.
const CAUSE_MARKERS: [&str; 4] = ["terminate called", "what():", "[FATAL]", "Assertion"];

/// The start of the last line of MariaDB's report (`sql/signal_handler.cc`).
const LAST_LINE: &str = "Kernel version:";

/// Parts of the first lines of the next start.
const START_MARKERS: [&str; 6] = [
    "Starting MariaDB",
    "starting as process",
    "[Entrypoint]",
    "mysqld_safe",
    "Loading provider",
    "Running position recovery",
];

/// Reads the last crash of each log, and then the first, which often explains those that follow.
pub(crate) fn gather(logs: &[Log]) -> Vec<CrashReport> {
    let (mut last, mut first) = (Vec::new(), Vec::new());
    for log in logs {
        let mut crashes = log.processes.iter().filter_map(|process| process.crash.as_deref());
        last.extend(crashes.next_back().map(|crash| (log, crash)));
        first.extend(crashes.next().map(|crash| (log, crash)));
    }
    let read = last.into_iter().chain(first).filter_map(|(log, crash)| read_report(log, crash));
    let mut reports = Vec::from_iter(read.take(MAX_CRASHES));
    reports.sort_by(|left, right| (&left.input, left.line).cmp(&(&right.input, right.line)));
    reports
}

/// Returns `None` if the file cannot be read again, or if its lines are not in the order in which the server wrote them.
fn read_report(log: &Log, crash: &Crash) -> Option<CrashReport> {
    let first_line = crash.error.as_ref().map_or(crash.position, |error| error.position).line;
    let input = &log.files.get(crash.position.file)?.path;
    let path = Path::new(input);
    if is_stream(path) || needs_normalizing(path) {
        return None;
    }

    let range = first_line.saturating_sub(LINES_BEFORE)..=crash.position.line.saturating_add(LINES_AFTER);
    let lines = read_shared_lines(path, &[range], MAX_RAW_LINE_BYTES)?;
    let start = lines.iter().position(|line| {
        line.number >= first_line || contains_any(&String::from_utf8_lossy(&line.text), &CAUSE_MARKERS)
    })?;

    let raw = Vec::from_iter(lines[start..].iter().flat_map(|line| line.text.iter().chain(b"\n")).copied());
    let text = cut_report(&decode_to_text(&raw));
    if text.is_empty() {
        return None;
    }

    Some(CrashReport {
        description: describe_place(crash),
        node: printable(log.name().as_bytes()),
        input: printable(input.as_bytes()),
        line: lines[start].number,
        text,
    })
}

/// Returns the report with which `text` starts. It ends with [`LAST_LINE`], before the next start, or at
/// [`MAX_TEXT_BYTES`], which an ellipsis shows.
///
/// Other threads keep logging during a crash, so a log record does not end the report. The log records and empty lines
/// within the report are kept, and those that trail it are dropped.
fn cut_report(text: &[u8]) -> String {
    let mut lines = Vec::new();
    let mut trailing_lines = 0;
    let mut total_bytes = 0;
    for raw in text.split(|byte| *byte == b'\n') {
        let line = truncate_chars(&printable(raw.trim_ascii_end()), MAX_LINE_CHARS);
        let is_first = lines.is_empty();
        let is_record = parse_line_prefix(raw).is_some_and(|prefix| prefix.timestamp.is_some());
        if is_record && !is_first && contains_any(&line, &START_MARKERS) {
            break;
        }

        // The first line and the signal belong to the report even if they are log records.
        let is_of_report = is_first || line.contains("got signal") || (!is_record && !line.is_empty());
        trailing_lines = if is_of_report { 0 } else { trailing_lines + 1 };
        total_bytes += line.len();

        let ends_report = line.starts_with(LAST_LINE);
        lines.push(line);
        if ends_report || total_bytes >= MAX_TEXT_BYTES {
            break;
        }
    }

    lines.truncate(lines.len() - trailing_lines);
    let mut report = lines.join("\n");
    // If the limit was reached among trailing lines, the report is taken to be complete.
    if total_bytes >= MAX_TEXT_BYTES && trailing_lines == 0 {
        report.push_str("\n…");
    }
    report
}

fn contains_any(line: &str, markers: &[&str]) -> bool {
    markers.iter().any(|marker| line.contains(marker))
}

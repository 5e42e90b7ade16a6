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
    let (node, input) = (printable(log.name().as_bytes()), printable(input.as_bytes()));
    (!text.is_empty()).then(|| CrashReport {
        description: describe_place(crash),
        node,
        input,
        line: lines[start].number,
        text,
    })
}

/// Returns the report with which `text` starts.
fn cut_report(text: &[u8]) -> String {
    let (mut lines, mut bytes, mut report_len) = (Vec::new(), 0, 1);
    for raw in text.split(|byte| *byte == b'\n') {
        let line = truncate_chars(&printable(raw.trim_ascii_end()), MAX_LINE_CHARS);
        // Other threads keep logging during a crash, so a log record does not end the report.
        let is_record = parse_line_prefix(raw).is_some_and(|prefix| prefix.timestamp.is_some());
        if is_record && !lines.is_empty() && contains_any(&line, &START_MARKERS) {
            break;
        }
        if (!is_record && !line.is_empty()) || line.contains("got signal") {
            report_len = lines.len() + 1;
        }
        bytes += line.len();
        let is_last = line.starts_with(LAST_LINE) || bytes >= MAX_TEXT_BYTES;
        lines.push(line);
        if is_last {
            break;
        }
    }
    let is_cut = bytes >= MAX_TEXT_BYTES && report_len == lines.len();
    lines.truncate(report_len);
    lines.join("\n") + if is_cut { "\n…" } else { "" }
}

fn contains_any(line: &str, markers: &[&str]) -> bool {
    markers.iter().any(|marker| line.contains(marker))
}

//! Helpers shared by all parts of the cluster history: they convert names, positions and lines for the document.

use galera_rca_document::history::{LogPosition, NodeLogPosition, QuotedLine};
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::block::file_line_number;
use galera_rca_model::cluster::LoggedEvent;
use galera_rca_model::event_log::TimedEvent;
use galera_rca_model::log::Log;
use galera_rca_model::process::{EvidenceLine, LinePosition};
use galera_rca_text::printable::sanitize;

/// Makes each of these names safe to display.
pub(super) fn sanitize_all(names: &[&str]) -> Vec<String> {
    names.iter().copied().map(sanitize).collect()
}

/// Returns the name of a log's node, made safe to display.
pub fn node_name(log: &Log) -> String {
    sanitize(log.name())
}

/// Converts a position in a log to its document form, with the file path, line number, and logged and corrected times.
pub fn log_position(log: &Log, position: LinePosition) -> LogPosition {
    LogPosition {
        input: log.files.get(position.file).map_or_else(String::new, |file| sanitize(&file.path)),
        line: file_line_number(position.line),
        time: position.time.map(|time| log.report_time(time).into()),
        at: log.cluster_time(position.time).map(ReportTimestamp::from),
    }
}

/// Converts a retained log line to its document form, with node and position.
pub(super) fn quote_line(log: &Log, quote: &EvidenceLine) -> QuotedLine {
    QuotedLine { node: log.node_id(), place: log_position(log, quote.position), text: printable(&quote.text) }
}

pub(super) fn event_position(timed: &TimedEvent) -> LinePosition {
    LinePosition { file: timed.file, line: timed.line, time: timed.time }
}

/// Returns the first line at which each node logged an event, sorted by node.
pub(super) fn confirmations(logs: &[Log], events: &[LoggedEvent<'_>]) -> Vec<NodeLogPosition> {
    let mut confirmations: Vec<NodeLogPosition> = Vec::new();
    for &(log, timed) in events {
        let node = node_name(&logs[log]);
        if let Err(index) = confirmations.binary_search_by(|known| known.node.cmp(&node)) {
            confirmations
                .insert(index, NodeLogPosition { node, place: log_position(&logs[log], event_position(timed)) });
        }
    }
    confirmations
}

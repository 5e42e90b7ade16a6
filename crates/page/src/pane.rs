//! Renders a few hundred lines of one log as HTML for a log pane. All times are Unix milliseconds, corrected for clock
//! differences between the nodes.

use std::ops::Range;

use chrono::DateTime;
use galera_rca_document::Evidence;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_model::cluster::correlate::resolve::NodeResolver;
use galera_rca_report::html::labels::{evidence_label, highlight_range};
use galera_rca_report::line_reader::{DisplayLine, IndexedLineReader};
use maud::{Html, html};
use serde::Deserialize;
use serde_json::{Value, json};

use super::Result;
use super::cluster::AnalyzedCluster;
use super::names::find_node_references;

/// Number of lines that are returned on each side of the requested one.
const CONTEXT_LINES: usize = 150;

/// A request for the lines around a row or a time.
#[derive(Deserialize)]
pub(crate) struct PaneRequest {
    pub cluster: usize,
    log: usize,
    around: PaneAnchor,
    /// The first second to show. `until` is the last one, inclusive.
    since: Option<i64>,
    until: Option<i64>,
    /// Whether to show node names instead of UUIDs and addresses.
    names: bool,
}

/// The line on which a pane is centered.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum PaneAnchor {
    Row(usize),
    #[serde(rename = "moment")]
    Time(i64),
}

/// Returns a JSON object with the rendered `lines`, the row at their `centre`, and whether more lines exist `above` and
/// `below`. Fails if the cluster has no such log.
pub(crate) fn render_lines(cluster: &AnalyzedCluster, request: &PaneRequest) -> Result<Value> {
    let (log, logs) = (cluster.log(request.log)?, &cluster.inputs.logs);
    let first = request.since.map_or(0, |since| first_row_at_or_after(log, since));
    let end = request.until.map_or(log.last_row() + 1, |until| first_row_at_or_after(log, until.saturating_add(1000)));
    let center = match request.around {
        PaneAnchor::Row(row) => row,
        PaneAnchor::Time(at) => row_at(log, at),
    };
    let center = center.min(end.saturating_sub(1)).max(first);
    let rows = center.saturating_sub(CONTEXT_LINES).max(first)..(center + CONTEXT_LINES).min(end);
    let resolver = request.names.then(|| NodeResolver::new(logs));
    let render_row = |row| {
        let line = log.get(row)?;
        let citation = cluster
            .ranked_evidence()
            .find(|(_, evidence)| evidence.line == line.number && log.row_of_evidence(evidence) == Some(row));
        let references =
            resolver.as_ref().map(|names| find_node_references(names, logs, request.log, &line)).unwrap_or_default();
        let (input, html) = (log.file_name(line.file), line_html(&line, citation, &references).into_string());
        Some(json!({ "row": row, "input": input, "line": line.number, "at": millis(&line), "html": html }))
    };
    let lines = Vec::from_iter(rows.clone().filter_map(render_row));
    Ok(json!({ "lines": lines, "centre": center, "above": rows.start > first, "below": rows.end < end }))
}

fn millis(line: &DisplayLine) -> Option<i64> {
    Some(line.at?.and_utc().timestamp_millis())
}

fn row_at(log: &IndexedLineReader, at: i64) -> usize {
    log.row_at_time(DateTime::from_timestamp_millis(at).unwrap_or_default().naive_utc())
}

fn first_row_at_or_after(log: &IndexedLineReader, time_millis: i64) -> usize {
    let row = row_at(log, time_millis);
    row + usize::from(log.get(row).and_then(|line| millis(&line)) < Some(time_millis))
}

/// Renders one line, highlighting it if it is cited. The corrected time replaces the line's prefix, which moves to a
/// tooltip.
fn line_html(line: &DisplayLine, citation: Option<(usize, &Evidence)>, references: &[(Range<usize>, String)]) -> Html {
    let (text, prefix) = (line.text.as_str(), parse_line_prefix(line.text.as_bytes()));
    let level = prefix.as_ref().and_then(|head| head.level);
    let timestamped = prefix.as_ref().filter(|head| head.timestamp.is_some() && level.is_some());
    let split_at_level = timestamped
        .and_then(|_| text.split_once("] "))
        .filter(|(before, _)| level.is_some_and(|level| before.ends_with(level.as_str())));
    let message_start = split_at_level.map_or(0, |(_, rest)| text.len() - rest.len());
    let highlight = citation.map_or(0..0, |(_, evidence)| highlight_range(text, evidence));
    let (from, to) = (highlight.start.max(message_start), highlight.end.max(message_start));
    let (is_error, is_warning) = (level == Some(Level::Error), level == Some(Level::Warning));
    html! {
        div.error[is_error].warning[is_warning].proof[citation.is_some()] role="option" {
            span.at title={ "line " (line.number) " " (text[..message_start]) } {
                @if let Some(at) = line.at.filter(|_| prefix.is_some()) { (ReportTimestamp::from(at).format_time()) " " }
            }
            code {
                @if let Some(level) = level.filter(|_| message_start > 0 && (is_error || is_warning)) { b { (level) } " " }
                (substitute_names(text, message_start..from, references))
                @if from < to { mark { (substitute_names(text, from..to, references)) } }
                (substitute_names(text, to..text.len(), references))
            }
            @if let Some((rank, evidence)) = citation { span.role { "Diagnosis " (rank) ": " (evidence_label(evidence)) } }
        }
    }
}

/// Renders `range` of `text`, replacing each node reference with the node's name. The original text becomes a tooltip.
fn substitute_names(text: &str, range: Range<usize>, references: &[(Range<usize>, String)]) -> Html {
    let mut offset = range.start;
    html! {
        @for (place, name) in references.iter().filter(|(place, _)| range.start <= place.start && place.end <= range.end) {
            (text[std::mem::replace(&mut offset, place.end)..place.start])
            abbr title=(text[place.clone()]) { (name) }
        }
        (text[offset..range.end])
    }
}

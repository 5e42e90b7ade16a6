//! Builds the cluster timeline: which event happened when and on which node, with all logs aligned to a common clock.
//!
//! Takes the analyzed logs and the `Document`, and returns a [`Timeline`]. It performs no IO.

mod label;
mod merge;
pub mod print;
mod row;
mod transfer;

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::Document;
use galera_rca_document::change::ChangeKind;
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::block::file_line_number;
use galera_rca_log::parse::event::{Event, ViewMember};
use galera_rca_log::parse::vocabulary::{TransferOutcome, ViewStatus};
use galera_rca_model::cluster::{Basis, ClusterModel, StateInterval};
use galera_rca_model::event_log::TimedEvent;
use galera_rca_model::ids::{LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use label::{EventLabeler, MemberNameResolver};
use merge::{TimelineEntry, merge_logs};
pub use row::{RowKind, TimelineRow, TransferPhase};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use transfer::{ColumnNames, TransferEndpoints, TransferTracker, shared_description};

/// The identifier and version of the JSON format of [`Timeline`].
pub const SCHEMA: &str = "galera-rca/timeline/1";

/// The events of all nodes, ordered by corrected time.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Timeline {
    pub schema: &'static str,
    /// One column for each node, ordered by name.
    pub nodes: Vec<TimelineColumn>,
    pub rows: Vec<TimelineRow>,
    /// The number of older events that were discarded to limit memory use, summed over all logs.
    pub forgotten: u64,
}

impl Timeline {
    /// Keeps only the diagnoses, and the rows with which a node leaves service, returns to it, or changes its state in
    /// between.
    pub fn retain_availability_changes(&mut self) {
        let mut states: BTreeMap<String, OperationalState> = BTreeMap::new();
        self.retain_rows(|row| {
            let Some(state) = row.state.filter(|_| row.kind != RowKind::Diagnosis) else {
                return row.kind == RowKind::Diagnosis;
            };
            let previous = states.insert(row.node.clone(), state);
            previous.is_none_or(|previous| previous != state && !(previous.is_available() && state.is_available()))
        });
    }

    /// Keeps only the rows for which `predicate` is true, and the columns that those rows involve.
    pub fn retain_rows(&mut self, predicate: impl FnMut(&TimelineRow) -> bool) {
        self.rows.retain(predicate);
        let involves = |row: &TimelineRow, name: &str| {
            row.node == name || row.from.as_deref() == Some(name) || row.to.as_deref() == Some(name)
        };
        self.nodes.retain(|node| self.rows.iter().any(|row| involves(row, &node.name)));
    }
}

/// The column of one node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TimelineColumn {
    pub name: String,
    /// The seconds added to the timestamps at the end of the node's log to match the clock of most nodes.
    pub clock_correction: f64,
}

/// Builds the timeline of the `selected_nodes`, or of all nodes if that is empty. Each diagnosis gets a row at the time
/// of its first evidence line.
pub fn build_timeline(model: &ClusterModel<'_>, document: &Document, selected_nodes: &[String]) -> Timeline {
    let logs = model.logs();
    let is_selected = |log: &Log| selected_nodes.is_empty() || selected_nodes.iter().any(|name| name == log.name());
    let mut selected: Vec<(LogId, &Log)> = logs_with_ids(logs).filter(|(_, log)| is_selected(log)).collect();
    selected.sort_by_key(|&(_, log)| (log.name(), &log.stem));
    let selected_logs: Vec<&Log> = selected.iter().map(|(_, log)| *log).collect();

    let columns = ColumnNames::new(&logs.iter().collect::<Vec<_>>());
    let mut entries: Vec<Vec<TimelineEntry>> =
        selected.iter().map(|(id, _)| log_entries(model, *id, &columns)).collect();
    insert_diagnoses(&selected_logs, document, &mut entries);
    for (log, entries) in selected_logs.iter().zip(&mut entries) {
        insert_changes(log, document, entries);
    }
    for (log, entries) in selected_logs.iter().zip(&mut entries) {
        entries.retain(|entry| entry.row.at.zip(log.window.since).is_none_or(|(at, since)| at.instant() >= since));
    }

    let mut nodes: Vec<TimelineColumn> = selected_logs.iter().map(|log| column(log)).collect();
    nodes.dedup_by(|left, right| left.name == right.name);
    let forgotten = selected_logs.iter().map(|log| log.event_log.dropped).sum();

    let mut rows = merge_logs(entries);
    if let Some(incident) = document.selected_incident() {
        rows.retain(|row| incident.from <= row.at && (incident.is_open || row.at <= incident.to));
    }
    Timeline { schema: SCHEMA, nodes, rows, forgotten }
}

fn column(log: &Log) -> TimelineColumn {
    let offset_secs = log.clock.segments.last().map_or(0.0, |segment| segment.offset_seconds);
    TimelineColumn { name: printable(log.name().as_bytes()), clock_correction: offset_secs }
}

/// Converts the events of one log into entries whose times never decrease.
fn log_entries(model: &ClusterModel<'_>, id: LogId, columns: &ColumnNames) -> Vec<TimelineEntry> {
    let log = &model.logs()[id];
    let names = &MemberNameResolver { by_id: model.names(), log };

    let mut entries: Vec<TimelineEntry> = Vec::new();
    let mut transfers = TransferTracker::new(log, columns);
    let mut members: Vec<ViewMember> = Vec::new();
    let mut intervals = model.node_of_log(id).map_or(&[][..], |node| &node.intervals).iter().peekable();
    let mut state: Option<OperationalState> = None;
    let mut latest: Option<NaiveDateTime> = None;

    for timed in log.event_log.all_in_order() {
        while let Some(interval) = intervals.next_if(|interval| has_begun(interval, id, log, timed)) {
            state = Some(interval.state);
            let has_own_row = interval.basis == Basis::OwnLog && matches!(timed.event, Event::ProcessEnded { .. });
            if !has_own_row {
                entries.extend(silent_failure_entry(model, id, interval, &mut latest));
            }
        }

        let endpoints = transfers.track(&timed.event);
        let labeler = EventLabeler {
            names,
            endpoints: &endpoints,
            previous_members: &members,
            is_bypassed: transfers.is_bypassed,
        };
        let description = labeler.label(&timed.event);
        update_members(&timed.event, &mut members);

        let Some((kind, text)) = description else { continue };
        latest = latest.max(log.cluster_time(timed.time));
        let text = printable(text.as_bytes());
        let row = build_row(log, timed, latest, (kind, text), endpoints, state);
        entries.push(TimelineEntry::new(row, shared_description(&timed.event)));
    }

    entries.extend(intervals.filter_map(|interval| silent_failure_entry(model, id, interval, &mut latest)));
    entries
}

/// Returns whether an interval starts at or before an event of `log`, whose id is `id`.
fn has_begun(interval: &StateInterval, id: LogId, log: &Log, timed: &TimedEvent) -> bool {
    let start = interval.start;
    if start.log == id {
        (start.position.file, start.position.line) <= (timed.file, timed.line)
    } else {
        start.at <= log.cluster_time(timed.time)
    }
}

/// Returns an entry for an interval in which the node of the log `id` was killed or unreachable, since its own log has no
/// event for that. `latest` is the time of the previous entry, and is advanced to that of the new one.
fn silent_failure_entry(
    model: &ClusterModel<'_>,
    id: LogId,
    interval: &StateInterval,
    latest: &mut Option<NaiveDateTime>,
) -> Option<TimelineEntry> {
    let start = interval.start;
    let logs = model.logs();
    let source = &logs[start.log];
    let text = match interval.state {
        OperationalState::Killed => "DIED, no shutdown logged".to_owned(),
        OperationalState::Unreachable => format!("UNREACHABLE from {}", printable(source.name().as_bytes())),
        _ => return None,
    };

    // A node can have several logs, but the row must appear only once.
    let shown_in = if interval.basis == Basis::OwnLog { start.log } else { model.node_of_log(id)?.log? };
    if shown_in != id {
        return None;
    }

    *latest = start.at.max(*latest);
    let row = TimelineRow {
        at: latest.map(ReportTimestamp::from),
        printed: start.position.time.map(ReportTimestamp::from),
        node: printable(logs[id].name().as_bytes()),
        kind: RowKind::Process,
        text,
        from: None,
        to: None,
        phase: TransferPhase::default(),
        confirmed_by: Vec::new(),
        state: Some(interval.state),
        count: 1,
        last: None,
        input: source.files.get(start.position.file).map_or_else(String::new, |file| printable(file.path.as_bytes())),
        line: file_line_number(start.position.line),
    };
    Some(TimelineEntry::new(row, None))
}

/// Updates the members of the latest view, which are needed to find the new members of the next one.
fn update_members(event: &Event, members: &mut Vec<ViewMember>) {
    match event {
        Event::ServerStart { .. } => members.clear(),
        Event::GcommView { status: ViewStatus::Primary | ViewStatus::NonPrimary, members: now, .. } => {
            members.clone_from(now);
        }
        _ => {}
    }
}

fn build_row(
    log: &Log,
    timed: &TimedEvent,
    at: Option<NaiveDateTime>,
    (kind, text): (RowKind, String),
    endpoints: TransferEndpoints,
    state: Option<OperationalState>,
) -> TimelineRow {
    let repeated = timed.count > 1;
    TimelineRow {
        at: at.map(ReportTimestamp::from),
        printed: timed.time.map(ReportTimestamp::from),
        node: printable(log.name().as_bytes()),
        kind,
        text,
        from: endpoints.donor,
        to: endpoints.joiner,
        phase: match timed.event {
            Event::TransferRequested { .. } => TransferPhase::Requested,
            Event::TransferResult { outcome: TransferOutcome::Failed, .. } => TransferPhase::Failed,
            _ => TransferPhase::Sending,
        },
        confirmed_by: Vec::new(),
        state,
        count: timed.count,
        last: log.cluster_time(timed.last_seen).filter(|_| repeated).map(ReportTimestamp::from),
        input: log.files.get(timed.file).map_or_else(String::new, |file| printable(file.path.as_bytes())),
        line: file_line_number(timed.line),
    }
}

/// Inserts a row for each diagnosis into the entries of the node that logged its first evidence line, in time order.
fn insert_diagnoses(logs: &[&Log], document: &Document, entries: &mut [Vec<TimelineEntry>]) {
    for diagnosis in &document.diagnoses {
        let Some(evidence) = diagnosis.evidence.first() else { continue };
        let Some((log, entries)) =
            logs.iter().zip(&mut *entries).find(|(log, _)| evidence.node.is_only(&log.node_id()))
        else {
            continue;
        };
        let printed = evidence.time;
        // A document with several time zones has converted its times already.
        let correct = |logged| if document.cluster.time_zone.is_some() { logged } else { log.clock.correct(logged) };
        let cluster_time = printed.map(ReportTimestamp::instant).map(correct);
        let row = TimelineRow {
            at: cluster_time.map(ReportTimestamp::from),
            printed,
            node: evidence.node.to_string(),
            kind: RowKind::Diagnosis,
            text: format!("#{} {}", diagnosis.rank, diagnosis.title),
            from: None,
            to: None,
            phase: TransferPhase::default(),
            confirmed_by: Vec::new(),
            state: None,
            count: diagnosis.count,
            last: None,
            input: evidence.input.clone(),
            line: evidence.line,
        };
        let index = entries.partition_point(|entry| entry.row.at <= row.at);
        entries.insert(index, TimelineEntry::new(row, None));
    }
}

/// Inserts a row for each change on the host of `log` into its entries, before the events of the same second.
fn insert_changes(log: &Log, document: &Document, entries: &mut Vec<TimelineEntry>) {
    // The row of the start shows a new version.
    for change in document.changes.iter().filter(|change| change.kind != ChangeKind::Version) {
        let Some(host) = change.hosts.iter().find(|host| host.node == log.node_id()) else { continue };
        let row = TimelineRow {
            at: Some(host.at),
            printed: None,
            node: host.node.to_string(),
            kind: RowKind::Change,
            text: change.description.clone(),
            from: None,
            to: None,
            phase: TransferPhase::default(),
            confirmed_by: Vec::new(),
            state: None,
            count: 1,
            last: None,
            input: host.input.clone(),
            line: host.line,
        };
        let index = entries.partition_point(|entry| entry.row.at < row.at);
        entries.insert(index, TimelineEntry::new(row, None));
    }
}

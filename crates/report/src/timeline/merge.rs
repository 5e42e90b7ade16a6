//! Merges the rows of all logs into one sequence. An event that every cluster member logs becomes a single row.
//!
//! A shared event has at most one entry from each log, so the repetitions within one log are never taken for copies.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::thresholds::SHARED_EVENT_WINDOW;

use super::row::{RowKind, TimelineRow};
use super::transfer::TransferEndpoints;

/// A row of one log before merging.
pub(crate) struct TimelineEntry {
    pub row: TimelineRow,
    /// The description of the event that is the same on every member, or `None` if only this node logs it.
    pub shared_text: Option<String>,
    /// The index of the [`SharedEvent`] that this entry belongs to.
    group: Option<usize>,
}

impl TimelineEntry {
    pub(crate) fn new(row: TimelineRow, shared_text: Option<String>) -> Self {
        Self { row, shared_text, group: None }
    }

    fn endpoints(&self) -> TransferEndpoints {
        TransferEndpoints { donor: self.row.from.clone(), joiner: self.row.to.clone() }
    }
}

/// One event and its entries in the logs that contain it.
struct SharedEvent {
    first_time: ReportTimestamp,
    shared_text: String,
    endpoints: TransferEndpoints,
    /// The index of the entry in each log, by log index.
    entry_indices: BTreeMap<usize, usize>,
    is_emitted: bool,
}

impl SharedEvent {
    /// Creates the event that `entry` describes, as yet without entries.
    fn new(first_time: ReportTimestamp, entry: &TimelineEntry) -> Self {
        Self {
            first_time,
            shared_text: entry.shared_text.clone().unwrap_or_default(),
            endpoints: entry.endpoints(),
            entry_indices: BTreeMap::new(),
            is_emitted: false,
        }
    }

    /// Returns whether `time` is too late for another copy of this event.
    fn is_closed_at(&self, time: ReportTimestamp) -> bool {
        time.instant() - self.first_time.instant() > SHARED_EVENT_WINDOW
    }

    /// Returns whether an entry of `log` with this text and these endpoints can be that log's copy of the event.
    fn accepts(&self, log: usize, shared_text: &str, endpoints: &TransferEndpoints) -> bool {
        self.shared_text == shared_text
            && self.endpoints.is_compatible_with(endpoints)
            && !self.entry_indices.contains_key(&log)
    }

    /// Returns the row that represents the event, with its earliest time. It prefers the log that names both endpoints,
    /// then the joiner's, then the donor's.
    fn representative_row(&self, logs: &[Vec<TimelineEntry>]) -> Option<TimelineRow> {
        let rows = self.entry_indices.iter().filter_map(|(&log, &index)| Some(&logs.get(log)?.get(index)?.row));
        let mut names: BTreeSet<String> = rows.clone().map(|row| row.node.clone()).collect();
        let is_endpoint = |row: &TimelineRow, end: &Option<String>| end.as_ref() == Some(&row.node);
        let mut row = rows
            .min_by_key(|row| {
                let known = TransferEndpoints { donor: row.from.clone(), joiner: row.to.clone() }.known_count();
                let (joiner, donor) =
                    (is_endpoint(row, &self.endpoints.joiner), is_endpoint(row, &self.endpoints.donor));
                (Reverse(known), Reverse(joiner), Reverse(donor), row.node.clone())
            })?
            .clone();
        names.remove(&row.node);
        row.confirmed_by = names.into_iter().collect();
        row.at = Some(self.first_time);
        Some(row)
    }
}

/// Merges the entries of all logs and collapses repetitions. The order within each log is preserved, a shared event
/// precedes everything that follows it in any log, and timestamps decide the rest.
pub(crate) fn merge_logs(mut logs: Vec<Vec<TimelineEntry>>) -> Vec<TimelineRow> {
    let mut groups = group_shared_events(&mut logs);
    let mut heads = vec![0; logs.len()];
    let mut rows = Vec::new();
    let mut latest: Option<ReportTimestamp> = None;
    let mut keys = Vec::from_iter((0..logs.len()).map(|log| sort_key(log, &logs, &groups, &heads)));
    let mut queue = BTreeSet::from_iter(keys.iter().flatten().copied());
    while let Some((.., log)) = queue.first().copied() {
        let entry = &logs[log][heads[log]];
        let next_row = match entry.group {
            None => Some(entry.row.clone()),
            Some(group) if groups[group].is_emitted => None,
            Some(group) => {
                groups[group].is_emitted = true;
                groups[group].representative_row(&logs)
            }
        };
        heads[log] += 1;

        // Only the logs that share the event which this log has passed, or the one which it has reached, get another key.
        let touched = [entry.group, logs[log].get(heads[log]).and_then(|next| next.group)].into_iter().flatten();
        for other in touched.flat_map(|group| groups[group].entry_indices.keys().copied()).chain([log]) {
            if let Some(old) = std::mem::replace(&mut keys[other], sort_key(other, &logs, &groups, &heads)) {
                queue.remove(&old);
            }
            queue.extend(keys[other]);
        }

        let Some(mut row) = next_row else { continue };
        latest = latest.max(row.at);
        row.at = row.at.and(latest);

        rows.push(row);
    }
    collapse_repetitions(rows)
}

/// Finds the entries of different logs that describe the same event, and sets their `group`.
fn group_shared_events(logs: &mut [Vec<TimelineEntry>]) -> Vec<SharedEvent> {
    let mut groups: Vec<SharedEvent> = Vec::new();
    let mut open: VecDeque<usize> = VecDeque::new();

    for (time, log, index) in shared_entries_by_time(logs) {
        while open.front().is_some_and(|&group| groups[group].is_closed_at(time)) {
            open.pop_front();
        }

        let entry = &mut logs[log][index];
        let endpoints = entry.endpoints();
        let shared_text = entry.shared_text.as_deref().unwrap_or_default();
        let existing = open.iter().copied().find(|&group| groups[group].accepts(log, shared_text, &endpoints));
        let group = existing.unwrap_or(groups.len());
        if existing.is_none() {
            open.push_back(group);
            groups.push(SharedEvent::new(time, entry));
        }

        groups[group].entry_indices.insert(log, index);
        groups[group].endpoints.fill_from(&endpoints);
        entry.group = Some(group);
    }
    groups
}

/// Returns the time, the log and the index of each timed entry that other members log too, in chronological order.
fn shared_entries_by_time(logs: &[Vec<TimelineEntry>]) -> Vec<(ReportTimestamp, usize, usize)> {
    let mut shared = Vec::new();
    for (log, entries) in logs.iter().enumerate() {
        let candidates = entries.iter().enumerate().filter(|(_, entry)| entry.shared_text.is_some());
        shared.extend(candidates.filter_map(|(index, entry)| Some((entry.row.at?, log, index))));
    }

    shared.sort();
    shared
}

/// Whether the next entry of a log waits for another log, its time, its node, and the index of the log.
type SortKey<'a> = (bool, Option<ReportTimestamp>, &'a str, usize);

/// Returns the key by which the next entry of `log` is ordered among those of all logs, or `None` if the log is exhausted.
///
/// An entry for a shared event waits until all other logs have reached that event. If all entries wait, which only
/// happens when events were grouped wrongly, the earliest one proceeds.
fn sort_key<'a>(
    log: usize,
    logs: &'a [Vec<TimelineEntry>],
    groups: &[SharedEvent],
    heads: &[usize],
) -> Option<SortKey<'a>> {
    let entry = logs[log].get(heads[log])?;
    let Some(group) = entry.group.map(|group| &groups[group]).filter(|group| !group.is_emitted) else {
        return Some((false, entry.row.at, &entry.row.node, log));
    };
    let waits_for_other_log = group.entry_indices.iter().any(|(&other, &index)| heads[other] < index);
    Some((waits_for_other_log, Some(group.first_time), &entry.row.node, log))
}

/// Collapses a node's consecutive identical rows into one with a count. Connection events and diagnoses in between do
/// not interrupt a run.
fn collapse_repetitions(rows: Vec<TimelineRow>) -> Vec<TimelineRow> {
    let mut out: Vec<TimelineRow> = Vec::with_capacity(rows.len());
    let mut latest: BTreeMap<(String, bool), usize> = BTreeMap::new();
    for row in rows {
        if row.kind == RowKind::Diagnosis {
            out.push(row);
            continue;
        }
        let key = (row.node.clone(), row.kind == RowKind::Link);
        match latest.get(&key).and_then(|&index| out.get_mut(index)) {
            Some(last) if last.is_same_event(&row) => last.add_repetition(row),
            _ => {
                latest.insert(key, out.len());
                out.push(row);
            }
        }
    }
    out
}

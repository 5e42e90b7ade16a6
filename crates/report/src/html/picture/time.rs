//! Converts between timestamps and milliseconds of cluster time, and tracks the clock offset of each node's log.
//!
//! Cluster time is the common clock to which the timestamps of all logs are aligned.

use std::collections::BTreeMap;

use chrono::DateTime;
use galera_rca_document::history::{ClusterHistory, LogPosition};
use galera_rca_document::node_id::NodeId;
use galera_rca_document::timestamp::ReportTimestamp;

/// Converts a timestamp to milliseconds since the Unix epoch.
pub(crate) fn to_millis(time: Option<ReportTimestamp>) -> Option<i64> {
    Some(time?.instant().and_utc().timestamp_millis())
}

/// Converts milliseconds since the Unix epoch to a timestamp.
pub(crate) fn from_millis(millis: i64) -> ReportTimestamp {
    DateTime::from_timestamp_millis(millis).unwrap_or_default().naive_utc().into()
}

/// Formats milliseconds since the Unix epoch as a date and time of day.
pub(crate) fn format_millis(millis: i64) -> String {
    from_millis(millis).format_date_time()
}

/// Formats a duration in its two largest units, such as `2h 1min`.
pub(crate) fn format_duration(milliseconds: i64) -> String {
    let seconds = milliseconds / 1000;
    let parts = [(seconds / 86_400, "d"), (seconds / 3_600 % 24, "h"), (seconds / 60 % 60, "min"), (seconds % 60, "s")];
    let first_unit = parts.iter().position(|(count, _)| *count > 0).unwrap_or(3);
    let shown = parts[first_unit..].iter().take(2).filter(|(count, _)| *count > 0);
    // Without a space, a line break cannot separate a number from its unit.
    let words: Vec<String> = shown.map(|(count, unit)| format!("{count}{unit}")).collect();
    if words.is_empty() { "under 1s".to_owned() } else { words.join(" ") }
}

/// The offsets that convert the timestamps in each node's log to cluster time.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ClockOffsets {
    /// For each node, sorted pairs of a logged time and the offset from then on, both in milliseconds.
    nodes: BTreeMap<NodeId, Vec<(i64, i64)>>,
}

impl ClockOffsets {
    /// Derives the offsets from the log positions in the history, which carry both the logged time and the cluster
    /// time.
    pub(crate) fn from_history(history: &ClusterHistory) -> Self {
        let mut nodes: BTreeMap<NodeId, Vec<(i64, i64)>> = BTreeMap::new();
        for node in &history.nodes {
            let offsets = nodes.entry(node.node.clone()).or_default();
            for run in &node.lifetimes {
                let milestones = [&run.started, &run.provider_loaded, &run.connected, &run.synced, &run.ended];
                offsets.extend(milestones.into_iter().flatten().filter_map(offset_sample));
                offsets.extend(run.states.iter().filter_map(|state| offset_sample(&state.from)));
            }
            offsets.sort();
        }
        Self { nodes }
    }

    /// Returns the last known offset of a node's log in milliseconds.
    pub(crate) fn last_offset(&self, node: &NodeId) -> Option<i64> {
        self.nodes.get(node)?.last().map(|(_, offset)| *offset)
    }
}

/// Returns the logged time of a line and its offset from cluster time, both in milliseconds.
fn offset_sample(position: &LogPosition) -> Option<(i64, i64)> {
    let logged_ms = to_millis(position.time)?;
    Some((logged_ms, to_millis(position.at)? - logged_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_shows_its_two_largest_units() {
        assert_eq!(format_duration(400), "under 1s");
        assert_eq!(format_duration(61_000), "1min 1s");
        assert_eq!(format_duration(86_400_000 * 3), "3d");
        assert_eq!(format_duration(7_200_000 + 60_000), "2h 1min");
    }
}

//! Checks status snapshots, the output of `SHOW GLOBAL STATUS` and `SHOW VARIABLES`, without needing a log.
//!
//! This module covers cluster membership and node state. Blocked commits are diagnosed by [`crate::check::stall`].

pub(crate) mod attribution;
pub(crate) mod cluster;
pub(crate) mod interval;
pub(crate) mod names;
pub(crate) mod node;

use std::collections::BTreeMap;

pub(crate) use cluster::NodePosition;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_node::status::StatusSnapshot;
use galera_rca_text::node_id::NodeId;

use super::CheckFinding;

pub(crate) use galera_rca_document::STATUS_FORMAT;

/// Returns the findings for the latest snapshot of each node, alone and compared with the others. `stopped` gives the
/// positions of nodes that are not running.
pub(crate) fn findings(all_snapshots: &[StatusSnapshot], stopped: &[NodePosition]) -> Vec<CheckFinding> {
    let mut by_node: BTreeMap<&str, Vec<&StatusSnapshot>> = BTreeMap::new();
    for snapshot in all_snapshots {
        by_node.entry(&snapshot.node).or_default().push(snapshot);
    }
    let (mut findings, mut latest) = (Vec::new(), Vec::new());
    for snapshots in by_node.values() {
        let status = interval::comparison_pair(snapshots).1;
        let settings = snapshots.iter().copied().rfind(|snapshot| snapshot.has_settings());
        let wsrep_off = settings.filter(|snapshot| snapshot.is_on("wsrep_on") == Some(false));
        findings.extend(wsrep_off.or(status).into_iter().flat_map(node::findings));
        latest.extend(status);
    }
    findings.extend(cluster::findings(&latest, stopped));
    findings
}

/// Returns the bytes per second that the whole cluster replicates, as the highest rate that any snapshot shows.
///
/// A rate is measured between consecutive snapshots of a node, or else since server start. `interval` gives the seconds
/// between snapshots that do not show it themselves. Returns `None` if no positive rate can be computed.
pub(crate) fn write_rate(snapshots: &[StatusSnapshot], interval: Option<f64>) -> Option<f64> {
    let bytes = |snapshot: &StatusSnapshot| {
        Some(snapshot.number("wsrep_replicated_bytes")? + snapshot.number("wsrep_received_bytes")?)
    };
    let since_start = |snapshot: &StatusSnapshot| {
        Some(bytes(snapshot)? / snapshot.number("uptime").filter(|seconds| *seconds >= 1.0)?)
    };
    let between = |first: &StatusSnapshot, last: &StatusSnapshot| {
        let seconds = interval::seconds_between(first, last).or(interval)?;
        Some((bytes(last)? - bytes(first)?) / seconds)
    };
    let mut rates = Vec::new();
    for (index, snapshot) in snapshots.iter().enumerate() {
        let previous = snapshots[..index].iter().rfind(|earlier| earlier.node == snapshot.node);
        let recent_rate = previous.and_then(|previous| between(previous, snapshot));
        rates.extend(recent_rate.or(since_start(snapshot)));
    }
    rates.into_iter().filter(|rate| *rate > 0.0).max_by(f64::total_cmp)
}

/// Lets collected option files say why a server runs without Galera. Returns false if their own check reports that.
pub(crate) fn qualify_standalone(
    finding: &mut CheckFinding,
    nodes: &[super::NodeConfig],
    model: &ClusterModel<'_>,
) -> bool {
    let node = nodes.iter().find(|node| node.is_collected() && finding.node.contains(&NodeId::new(&node.name)));
    let Some(node) = node.filter(|_| finding.check_id == "status-replication-off") else { return true };
    finding.check_id = "status-options-not-loaded";
    let live = model.nodes().find(|known| known.name == node.name).map(|known| &known.live);
    if let Some((unit, _)) = live.and_then(|live| live.unit).filter(|(unit, _)| !unit.is_active) {
        let start = format!("It was started by hand or by another supervisor, because {} is not active", unit.name);
        *finding = finding.clone().with_text("start", start);
    }
    node.is_galera_enabled()
}

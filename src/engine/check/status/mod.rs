//! Status snapshots: what `SHOW GLOBAL STATUS` and `SHOW VARIABLES` of each node say, judged without a log.
//!
//! Flow control, growing queues and refused write-sets print no line in any log; these counters are all there is.

pub mod change;
pub mod cluster;
pub mod names;
pub mod node;

use std::collections::BTreeMap;

use super::Finding;
use crate::node::status::Snapshot;
pub use cluster::{Circumstances, Position};

/// The format of an input that is a status snapshot.
pub const STATUS: &str = "status snapshot";

/// All findings of all snapshots. Of several ones of a node the last is judged, and the change since the first.
pub fn findings(all: &[Snapshot], circumstances: &Circumstances) -> Vec<Finding> {
    let mut of_nodes: BTreeMap<&str, Vec<&Snapshot>> = BTreeMap::new();
    for snapshot in all {
        of_nodes.entry(&snapshot.node).or_default().push(snapshot);
    }
    let mut found = Vec::new();
    for snapshots in of_nodes.values() {
        let [first, .., last] = snapshots.as_slice() else { continue };
        found.extend(change::findings(first, last, circumstances.interval));
    }
    let last: Vec<&Snapshot> = of_nodes.values().filter_map(|all| all.last().copied()).collect();
    let told = |practice: &str, node: &str| found.iter().any(|one| one.practice == practice && one.node == node);
    // What changed lately says more than the sum since the start.
    let single: Vec<Finding> =
        last.iter().flat_map(|one| node::findings(one)).filter(|one| !told(one.practice, &one.node)).collect();
    found.extend(single);
    let together = cluster::findings(&last, circumstances);
    fold(&mut found, &together);
    found.extend(together);
    found
}

/// The slow node is the cause of all pauses, and its queue is how it shows.
fn fold(found: &mut Vec<Finding>, together: &[Finding]) {
    let Some(slow) = together.iter().find(|one| one.practice == "status-slow-node") else { return };
    let follows = |one: &Finding| match one.practice {
        "status-flow-control" => true,
        "status-receive-queue" | "status-queue-grows" => one.node == slow.node,
        _ => false,
    };
    found.retain(|one| !follows(one));
}

/// Bytes that the whole cluster replicates per second, as its busiest witness counts them: between two snapshots of a
/// node, or since its server started.
pub fn write_rate(all: &[Snapshot], interval: Option<f64>) -> Option<f64> {
    let bytes = |one: &Snapshot| Some(one.number("wsrep_replicated_bytes")? + one.number("wsrep_received_bytes")?);
    let since_start = |one: &Snapshot| Some(bytes(one)? / one.number("uptime").filter(|seconds| *seconds >= 1.0)?);
    let between = |first: &Snapshot, last: &Snapshot| {
        let seconds = change::seconds_between(first, last).or(interval)?;
        Some((bytes(last)? - bytes(first)?) / seconds)
    };
    let rates = all.iter().enumerate().filter_map(|(index, last)| {
        let before = all[..index].iter().rev().find(|first| first.node == last.node);
        before.and_then(|first| between(first, last)).or_else(|| since_start(last))
    });
    rates.filter(|rate| *rate > 0.0).max_by(f64::total_cmp)
}

//! Two snapshots of one node: what happened between them, at which rate.

use super::node::{FEW, PAUSED, REFUSED, percent, proven};
use crate::engine::check::Finding;
use crate::node::status::Snapshot;

/// Write-sets by which a queue must have grown to be called growing.
const GROWN: f64 = 10.0;

/// What changed for the worse. `interval` is in seconds, where the caller knows it.
pub fn findings(first: &Snapshot, last: &Snapshot, interval: Option<f64>) -> Vec<Finding> {
    let interval = seconds_between(first, last).or(interval);
    let found = [flow_control(first, last, interval), conflicts(first, last), queue(first, last)];
    found.into_iter().flatten().collect()
}

/// By how much a counter grew; a server that restarted in between begins anew.
pub(super) fn growth(first: &Snapshot, last: &Snapshot, name: &str) -> Option<f64> {
    let (from, to) = (first.number(name)?, last.number(name)?);
    (to >= from).then_some(to - from)
}

/// From the server's uptime, else from flow control: its share is its pause divided by the time that was counted.
pub fn seconds_between(first: &Snapshot, last: &Snapshot) -> Option<f64> {
    let counted = |one: &Snapshot| {
        let share = one.number("wsrep_flow_control_paused").filter(|share| *share > 0.001)?;
        Some(one.number("wsrep_flow_control_paused_ns")? / 1e9 / share)
    };
    let from_pauses = || Some(counted(last)? - counted(first)?);
    growth(first, last, "uptime").or_else(from_pauses).filter(|seconds| *seconds >= 1.0)
}

fn flow_control(first: &Snapshot, last: &Snapshot, interval: Option<f64>) -> Option<Finding> {
    let paused = growth(first, last, "wsrep_flow_control_paused_ns")? / 1e9 / interval?;
    let names = ["wsrep_flow_control_paused_ns", "wsrep_flow_control_sent", "wsrep_flow_control_recv"];
    (paused >= PAUSED).then(|| {
        let share = percent(paused.min(1.0));
        proven("status-flow-control", last, &names).text("share", share)
    })
}

fn conflicts(first: &Snapshot, last: &Snapshot) -> Option<Finding> {
    let grown = |name| growth(first, last, name);
    let sent = grown("wsrep_replicated").filter(|sent| *sent >= FEW)?;
    let lost = (grown("wsrep_local_cert_failures")? + grown("wsrep_local_bf_aborts").unwrap_or(0.0)) / sent;
    let names = ["wsrep_local_cert_failures", "wsrep_local_bf_aborts", "wsrep_replicated"];
    (lost >= REFUSED).then(|| proven("status-conflicts", last, &names).text("share", percent(lost)))
}

fn queue(first: &Snapshot, last: &Snapshot) -> Option<Finding> {
    let name = "wsrep_local_recv_queue";
    let grown = growth(first, last, name).filter(|grown| *grown >= GROWN)?;
    Some(proven("status-queue-grows", last, &[name]).text("grown", format!("{grown:.0}")))
}

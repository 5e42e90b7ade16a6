//! One node: is it in the cluster, does it take writes, does it keep up?

use crate::engine::check::Finding;
use crate::node::status::Snapshot;

/// Share of the time that flow control may stand still before anybody notices.
pub(super) const PAUSED: f64 = 0.1;

/// Mean length of the receive queue from which a node is behind: write-sets wait there only while others are applied.
const QUEUE: f64 = 10.0;

/// Share of a node's own write-sets that others may overtake.
pub(super) const REFUSED: f64 = 0.05;

/// With fewer write-sets than this a share says nothing.
pub(super) const FEW: f64 = 100.0;

/// What stands against one node.
pub fn findings(snapshot: &Snapshot) -> Vec<Finding> {
    let out = membership(snapshot);
    let member = out.is_none();
    let mut found: Vec<Finding> = out.into_iter().collect();
    if member {
        found.extend(state(snapshot));
        found.extend(flow_control(snapshot));
    }
    found.extend([queue(snapshot), refused(snapshot), delayed(snapshot), desync(snapshot)].into_iter().flatten());
    found
}

/// Out of the cluster or without quorum: then nothing else counts.
fn membership(snapshot: &Snapshot) -> Option<Finding> {
    let status = snapshot.text("wsrep_cluster_status");
    if snapshot.is_on("wsrep_on") == Some(false) {
        return Some(proven("status-replication-off", snapshot, &["wsrep_on"]));
    }
    if snapshot.text("wsrep_local_state_comment").is_some_and(|state| state.starts_with("Inconsistent")) {
        return Some(proven("status-inconsistent", snapshot, &["wsrep_local_state_comment", "wsrep_cluster_status"]));
    }
    if snapshot.is_on("wsrep_connected") == Some(false) || status == Some("Disconnected") {
        return Some(proven("status-disconnected", snapshot, &["wsrep_connected", "wsrep_cluster_status"]));
    }
    let primary = status.is_none_or(|status| status.eq_ignore_ascii_case("Primary"));
    (!primary).then(|| proven("status-non-primary", snapshot, &["wsrep_cluster_status", "wsrep_cluster_size"]))
}

/// A member of the primary component that does not take writes, or not as one would think.
fn state(snapshot: &Snapshot) -> Option<Finding> {
    let names = ["wsrep_local_state_comment", "wsrep_ready"];
    match snapshot.text("wsrep_local_state_comment") {
        Some("Synced") | None => {
            (snapshot.is_on("wsrep_ready") == Some(false)).then(|| proven("status-not-ready", snapshot, &names))
        }
        Some(donor) if donor.starts_with("Donor") => Some(proven("status-donor", snapshot, &names)),
        Some(_) => Some(proven("status-not-synced", snapshot, &names)),
    }
}

fn flow_control(snapshot: &Snapshot) -> Option<Finding> {
    let paused = snapshot.number("wsrep_flow_control_paused").filter(|paused| *paused >= PAUSED)?;
    let names = ["wsrep_flow_control_paused", "wsrep_flow_control_sent", "wsrep_flow_control_recv"];
    Some(proven("status-flow-control", snapshot, &names).text("share", percent(paused)))
}

fn queue(snapshot: &Snapshot) -> Option<Finding> {
    let names = ["wsrep_local_recv_queue", "wsrep_local_recv_queue_avg"];
    let long = names.iter().any(|name| snapshot.number(name).is_some_and(|length| length >= QUEUE));
    let length = snapshot.text(names[0]).or(snapshot.text(names[1]))?.to_owned();
    long.then(|| proven("status-receive-queue", snapshot, &names).text("length", length))
}

fn refused(snapshot: &Snapshot) -> Option<Finding> {
    let number = |name| snapshot.number(name).unwrap_or(0.0);
    let sent = number("wsrep_replicated");
    let lost = number("wsrep_local_cert_failures") + number("wsrep_local_bf_aborts");
    let names = ["wsrep_local_cert_failures", "wsrep_local_bf_aborts", "wsrep_replicated"];
    (sent >= FEW && lost / sent >= REFUSED)
        .then(|| proven("status-conflicts", snapshot, &names).text("share", percent(lost / sent)))
}

fn delayed(snapshot: &Snapshot) -> Option<Finding> {
    snapshot.text("wsrep_evs_delayed").map(|_| proven("status-delayed-peers", snapshot, &["wsrep_evs_delayed"]))
}

/// Somebody has set wsrep_desync, which stays until it is taken back.
fn desync(snapshot: &Snapshot) -> Option<Finding> {
    (snapshot.is_on("wsrep_desync") == Some(true)).then(|| proven("status-desync", snapshot, &["wsrep_desync"]))
}

/// A finding about a snapshot, proven by the variables that are there; `{variable}` stands for their values.
pub(super) fn proven(practice: &'static str, snapshot: &Snapshot, names: &[&'static str]) -> Finding {
    names.iter().fold(Finding::new(practice, &snapshot.node), |finding, name| match snapshot.get(name) {
        Some(variable) => finding.proof(&snapshot.input, variable.line, &variable.text).text(name, &variable.value),
        None => finding,
    })
}

/// Per cent, without a false zero.
pub(super) fn percent(share: f64) -> String {
    let percent = share * 100.0;
    if percent > 0.0 && percent < 1.0 { "less than 1".to_owned() } else { format!("{percent:.0}") }
}

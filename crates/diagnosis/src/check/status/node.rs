//! Checks the status snapshot of a single node: whether it is in the primary component and accepts writes.

use galera_rca_model::state::OperationalState;
use galera_rca_node::status::StatusSnapshot;

use crate::check::CheckFinding;

/// Returns the findings for one snapshot.
pub(crate) fn findings(snapshot: &StatusSnapshot) -> Vec<CheckFinding> {
    check_state(snapshot).into_iter().chain(check_delayed_peers(snapshot)).collect()
}

/// Reports a node that is not Synced, or is not ready for queries.
fn check_state(snapshot: &StatusSnapshot) -> Option<CheckFinding> {
    const LOCAL_STATE: &[&str] = &["wsrep_local_state_comment", "wsrep_ready"];
    let is_inconsistent =
        snapshot.text("wsrep_local_state_comment").is_some_and(|state| state.starts_with("Inconsistent"));
    let (check_id, names): (_, &[&str]) = match OperationalState::from_status(|name| snapshot.text(name)) {
        OperationalState::Standalone => ("status-replication-off", &["wsrep_on"]),
        _ if is_inconsistent => ("status-inconsistent", &["wsrep_local_state_comment", "wsrep_cluster_status"]),
        OperationalState::Disconnected => ("status-disconnected", &["wsrep_connected", "wsrep_cluster_status"]),
        OperationalState::NonPrimary => ("status-non-primary", &["wsrep_cluster_status", "wsrep_cluster_size"]),
        OperationalState::Donor => ("status-donor", LOCAL_STATE),
        OperationalState::Joining => ("status-not-synced", LOCAL_STATE),
        _ if snapshot.is_on("wsrep_ready") == Some(false) => ("status-not-ready", LOCAL_STATE),
        _ => return None,
    };
    Some(finding_with_variables(check_id, snapshot, names))
}

fn check_delayed_peers(snapshot: &StatusSnapshot) -> Option<CheckFinding> {
    snapshot
        .text("wsrep_evs_delayed")
        .map(|_| finding_with_variables("status-delayed-peers", snapshot, &["wsrep_evs_delayed"]))
}

/// Builds a finding with the variables `names` as evidence, as far as the snapshot has them. Each value also fills the
/// placeholder named after its variable.
fn finding_with_variables(check_id: &'static str, snapshot: &StatusSnapshot, names: &[&'static str]) -> CheckFinding {
    names.iter().fold(CheckFinding::new(check_id, &snapshot.node), |finding, name| match snapshot.get(name) {
        Some(variable) => {
            finding.with_evidence(&snapshot.input, variable.line, &variable.text).with_text(name, &variable.value)
        }
        None => finding,
    })
}

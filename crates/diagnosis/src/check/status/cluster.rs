//! Compares the status snapshots of several nodes: whether they form one cluster with one history, and whether nodes
//! outside it can rejoin by IST.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_model::state::is_receiving_state;
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_node::status::StatusSnapshot;
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use crate::check::CheckFinding;

/// The position of a node in a cluster history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodePosition {
    pub node: String,
    /// The state UUID of the cluster history.
    pub uuid: String,
    pub seqno: i64,
}

/// Returns the findings from comparing the latest snapshot of each node. `stopped` gives the positions of nodes that
/// are not running.
pub(crate) fn findings(snapshots: &[&StatusSnapshot], stopped: &[NodePosition]) -> Vec<CheckFinding> {
    // A joiner reports an old view, and already has its donor.
    let mut snapshots = snapshots.to_vec();
    snapshots.retain(|snapshot| !snapshot.text("wsrep_local_state_comment").is_some_and(is_receiving_state));

    let members: Vec<&StatusSnapshot> = snapshots.iter().copied().filter(|snapshot| is_primary(snapshot)).collect();
    let mut findings: Vec<CheckFinding> =
        [check_same_history(&members), check_same_view(&members), check_cluster_size(&members)]
            .into_iter()
            .flatten()
            .collect();
    let behind = snapshots.iter().filter(|snapshot| !is_primary(snapshot)).filter_map(|snapshot| position(snapshot));
    let behind: Vec<NodePosition> = behind.chain(stopped.iter().cloned()).collect();
    findings.extend(behind.iter().filter_map(|stopped| check_ist_possible(stopped, &members)));
    findings
}

fn is_primary(snapshot: &StatusSnapshot) -> bool {
    snapshot.text("wsrep_cluster_status").is_some_and(|status| status.eq_ignore_ascii_case("Primary"))
}

fn position(snapshot: &StatusSnapshot) -> Option<NodePosition> {
    let uuid = snapshot.text("wsrep_local_state_uuid")?.to_owned();
    Some(NodePosition { node: snapshot.node.clone(), uuid, seqno: snapshot.seqno("wsrep_last_committed")? })
}

/// Builds one finding about all `nodes`, with each node's line for the variable `name` as evidence.
fn joint_finding(check_id: &'static str, nodes: &[&StatusSnapshot], name: &'static str) -> CheckFinding {
    let names: Vec<&str> = nodes.iter().map(|snapshot| snapshot.node.as_str()).collect();
    let mut finding = CheckFinding::for_nodes(check_id, &names);
    for (snapshot, variable) in nodes.iter().filter_map(|snapshot| Some((snapshot, snapshot.get(name)?))) {
        finding = finding.with_evidence(&snapshot.input, variable.line, &variable.text);
    }
    finding
}

fn values_differ<'a>(nodes: &[&'a StatusSnapshot], name: &str) -> bool {
    nodes.iter().filter_map(|snapshot| snapshot.text(name)).collect::<BTreeSet<&'a str>>().len() > 1
}

/// Reports primary components with different state UUIDs. Both accept writes, and their data cannot be merged by
/// rejoining.
fn check_same_history(members: &[&StatusSnapshot]) -> Option<CheckFinding> {
    let name = "wsrep_cluster_state_uuid";
    let mut by_uuid: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (snapshot, uuid) in members.iter().filter_map(|snapshot| Some((snapshot, snapshot.text(name)?))) {
        by_uuid.entry(uuid).or_default().push(&snapshot.node);
    }
    let clusters = Vec::from_iter(by_uuid.values().map(|nodes| format_name_list(nodes)));
    let finding = joint_finding("status-two-clusters", members, name);
    (clusters.len() > 1).then(|| finding.with_text("clusters", clusters.join(", and another has ")))
}

/// Reports members of a primary component with the all-zero state UUID, which they formed without comparing positions.
pub(crate) fn check_nil_state_uuid(snapshots: &[StatusSnapshot]) -> Option<CheckFinding> {
    let name = "wsrep_cluster_state_uuid";
    let with_uuid = snapshots.iter().filter(|snapshot| snapshot.text(name).is_some());
    let latest: BTreeMap<&str, &StatusSnapshot> =
        with_uuid.map(|snapshot| (snapshot.node.as_str(), snapshot)).collect();
    let is_affected = |snapshot: &&StatusSnapshot| {
        let is_alone = snapshot.number("wsrep_cluster_size").is_some_and(|size| size < 2.0);
        is_primary(snapshot) && !is_alone && snapshot.text(name) == Some(NIL_STATE_UUID)
    };
    let members: Vec<&StatusSnapshot> = latest.into_values().filter(is_affected).collect();
    (!members.is_empty()).then(|| CheckFinding {
        endangers_data: true,
        ..joint_finding("status-cluster-without-history", &members, name)
    })
}

/// Reports members of one history with different view numbers (`wsrep_cluster_conf_id`). Numbers of different histories
/// are not comparable. A brief difference is possible while a node joins or leaves.
fn check_same_view(members: &[&StatusSnapshot]) -> Option<CheckFinding> {
    if values_differ(members, "wsrep_cluster_state_uuid") || !values_differ(members, "wsrep_cluster_conf_id") {
        return None;
    }
    Some(joint_finding("status-views-differ", members, "wsrep_cluster_conf_id"))
}

/// Reports that more nodes claim to be in the primary component than any node's `wsrep_cluster_size` allows.
fn check_cluster_size(members: &[&StatusSnapshot]) -> Option<CheckFinding> {
    let reported_size = members.iter().filter_map(|snapshot| snapshot.number("wsrep_cluster_size")).fold(0.0, f64::max);
    let same_history = !values_differ(members, "wsrep_cluster_state_uuid");
    let is_too_small = reported_size > 0.0 && reported_size < members.len() as f64;
    (same_history && is_too_small && !have_overlapping_views(members)).then(|| {
        // Without addresses, larger views may still be those of one component at different moments.
        CheckFinding {
            endangers_data: reported_size < 2.0,
            ..joint_finding("status-too-small", members, "wsrep_cluster_size")
        }
        .with_text("size", reported_size)
        .with_text("nodes", members.len())
    })
}

/// Returns whether every two views share a member, as those of one component do during a rolling restart.
fn have_overlapping_views(members: &[&StatusSnapshot]) -> bool {
    let views = Vec::from_iter(members.iter().map(|snapshot| BTreeSet::from_iter(snapshot.incoming_addresses())));
    // A single address may be a wildcard or a proxy that all nodes report.
    views.iter().all(|view| view.len() > 1 && views.iter().all(|other| !view.is_disjoint(other)))
}

/// Reports a node that needs an SST because no donor's gcache still holds the write-set after its last seqno, where IST
/// would begin.
fn check_ist_possible(stopped: &NodePosition, members: &[&StatusSnapshot]) -> Option<CheckFinding> {
    let has_same_history =
        |snapshot: &&&StatusSnapshot| snapshot.text("wsrep_cluster_state_uuid") == Some(stopped.uuid.as_str());
    let oldest_cached =
        |snapshot: &&StatusSnapshot| snapshot.seqno("wsrep_local_cached_downto").filter(|seqno| *seqno > 0);
    let donors: Vec<&StatusSnapshot> =
        members.iter().filter(has_same_history).filter(|snapshot| oldest_cached(snapshot).is_some()).copied().collect();
    let oldest = donors.iter().filter_map(oldest_cached).min()?;
    (stopped.seqno + 1 < oldest).then(|| {
        let finding = joint_finding("status-ist-impossible", &donors, "wsrep_local_cached_downto");
        CheckFinding { node: NodeId::new(&stopped.node).into(), ..finding }
            .with_value("seqno", stopped.seqno, CaptureType::Seqno)
            .with_value("oldest", oldest, CaptureType::Seqno)
    })
}

//! Determines the state of the primary component, on which the rest of the plan depends.

use galera_rca_model::cluster::runs::LastRun;
use galera_rca_rules::schema::RemedyKind;
use galera_rca_text::node_id::NodeId;

use super::{evidence, quorum};
use super::{is_absent, is_trusted, needs_bootstrap};
use crate::fault::OpenFault;
use crate::state::{ClusterState, Condition, Node};
use crate::steps::Steps;

/// The state of the primary component, which determines how it is restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Situation {
    /// There is a primary component to join.
    Running,
    /// There probably is one, on nodes whose state is not proven.
    PresumedRunning,
    /// Some members run, and none has quorum.
    QuorumLost,
    /// All nodes crashed, and pc.recovery restores the primary component once all are back.
    Recovering,
    /// No node serves, and a host that may have the newest data cannot be reached.
    HostsMissing,
    /// There may be a primary component that the evidence does not show, and it would lack the writes of some node.
    EvidenceMissing,
    /// The cluster must be bootstrapped.
    Stopped,
    /// There are several sets of data, and a person must choose one.
    Undecided,
}

impl Situation {
    pub(super) fn has_primary_component(self) -> bool {
        matches!(self, Self::Running | Self::PresumedRunning)
    }

    pub(super) fn of(state: &ClusterState, faults: &[OpenFault], nodes: &[Node]) -> Self {
        match Self::suggested(state, faults, nodes) {
            // A bootstrap stops all servers.
            Self::Stopped if !nodes.iter().all(|node| state.may_stop(node)) => Self::EvidenceMissing,
            situation => situation,
        }
    }

    /// Returns the situation that the evidence suggests.
    fn suggested(state: &ClusterState, faults: &[OpenFault], nodes: &[Node]) -> Self {
        let has = |condition| nodes.iter().any(|node| node.condition == condition);
        let has_trusted = |condition| nodes.iter().any(|node| node.condition == condition && node.unique.is_none());
        let is_in_last_view = |node: &Node| node.condition == Condition::PresumedMember && !node.has_left_earlier();

        // The log of a single node does not show whether there are others.
        let may_have_other_nodes =
            nodes.len() <= 1 && state.choices.without.is_empty() && state.choices.size != Some(1);
        // Such a manager does not let a server wait for quorum.
        let is_restarted = Steps::new(state).platform().restarts_servers();

        let is_cluster_denied = evidence::denies_running_cluster(state, faults);
        let may_join_unseen = state.describe_unseen_cluster_risk().is_none() && !is_cluster_denied;
        let unseen_cluster = if may_join_unseen { Self::PresumedRunning } else { Self::EvidenceMissing };

        if state.kept_node().is_some_and(needs_bootstrap) {
            Self::Stopped
        } else if state.choices.keep.is_none() && nodes.iter().any(Node::is_contested) {
            Self::Undecided
        } else if has_trusted(Condition::Member) {
            Self::Running
        } else if has_trusted(Condition::PresumedMember) {
            if nodes.iter().any(is_in_last_view) && !is_cluster_denied { Self::PresumedRunning } else { unseen_cluster }
        } else if has(Condition::Member) || has(Condition::PresumedMember) {
            Self::Undecided
        } else if has(Condition::NonPrimary) && !is_restarted {
            if quorum::needs_full_stop(state, nodes) { Self::Stopped } else { Self::QuorumLost }
        } else if has_stopped_after_unseen_nodes(state, nodes) || state.has_bootstrap_loop() {
            Self::Stopped
        } else if nodes.iter().any(|node| node.is_host_unreachable) {
            Self::HostsMissing
        } else if can_recover(state, nodes) && !is_restarted {
            Self::Recovering
        } else if nodes.iter().any(|node| node.has_met_all) {
            Self::Stopped
        } else if has(Condition::Unknown) || may_have_other_nodes || may_be_running(state, faults, nodes) {
            unseen_cluster
        } else {
            Self::Stopped
        }
    }
}

/// Returns whether a node that is unreachable or starting suggests a primary component that the evidence does not show.
fn may_be_running(state: &ClusterState, faults: &[OpenFault], nodes: &[Node]) -> bool {
    // A node whose own log shows that it has failed is not the primary component.
    let is_out_of_sight =
        |node: &Node| node.condition == Condition::Unreachable && !(node.needs.restart && node.host.is_some());

    let is_seen = |node: &Node| node.host.is_some() || (node.supervisor.is_some() && node.condition == Condition::Down);
    let is_known_to_be_down =
        nodes.iter().all(is_seen) && faults.iter().any(|fault| fault.has_remedy(RemedyKind::Bootstrap));
    // A start that shows no problem may have reached a member whose log is missing.
    let is_starting = |node: &Node| !is_known_to_be_down && has_healthy_start(node, state, nodes);

    state.bootstrap.is_none() && nodes.iter().any(|node| is_out_of_sight(node) || is_starting(node))
}

/// Returns whether a node is starting, and nothing suggests that its start fails or finds no primary component.
fn has_healthy_start(node: &Node, state: &ClusterState, nodes: &[Node]) -> bool {
    let mut others = nodes.iter().filter(|other| other.id != node.id);
    let waits_in_vain = node.awaits_primary && !state.has_unseen_members && others.all(is_proven_down);

    node.condition == Condition::Joining && !node.needs.is_failing_to_start && !node.is_waiting() && !waits_in_vain
}

/// Returns whether an observation or the node's own log shows that its server is down.
fn is_proven_down(node: &Node) -> bool {
    let has_logged_end = node.runs.last == LastRun::Stopped || node.runs.failed_starts > 0;
    node.condition == Condition::Down && (node.is_observed || has_logged_end)
}

/// Returns whether a minority of the nodes has no evidence, but had left before all others went down. The cluster is then
/// down unless somebody has bootstrapped one of them, which the plan checks. No node is chosen without their positions.
fn has_stopped_after_unseen_nodes(state: &ClusterState, nodes: &[Node]) -> bool {
    let (unseen, seen): (Vec<&Node>, Vec<&Node>) =
        nodes.iter().partition(|node| node.host.is_none() && node.has_left_earlier());
    let is_out = |node: &&Node| {
        !node.is_host_unreachable && (node.condition == Condition::Down || (node.awaits_primary && !node.is_waiting()))
    };

    // After an orderly shutdown, only a start that has found no cluster suggests that nobody has done so.
    let may_be_bootstrapped = nodes.iter().any(|node| node.reason_not_to_join_unseen_cluster().is_some())
        && !unseen.iter().any(|node| node.is_host_unreachable)
        && !seen.iter().all(|node| node.runs.failed_starts > 0 || node.awaits_primary);
    // Under Pacemaker, such a plan bans every node, which would stop one that is Primary.
    let would_ban_unchecked =
        Steps::new(state).platform().restarts_servers() && unseen.iter().any(|node| node.is_host_unreachable);

    (1..seen.len()).contains(&unseen.len())
        && !may_be_bootstrapped
        && !would_ban_unchecked
        && seen.iter().all(is_out)
        && state.bootstrap.is_none()
        && !state.has_unseen_members
        && !Steps::new(state).has_stateful_set()
}

/// Returns whether pc.recovery is under way and can safely complete: every node still has its saved view, and comes up
/// with its position.
fn can_recover(state: &ClusterState, nodes: &[Node]) -> bool {
    let takes_part = |node: &Node| {
        let can_return = (is_absent(node) || node.condition == Condition::Unknown) && node.has_saved_view;
        let is_ready =
            if node.is_waiting() { !node.needs.restart } else { can_return && !node.needs.is_failing_to_start };
        is_ready && is_trusted(node) && !node.has_bootstrap_container && node.starts_with_position(node.condition)
    };
    // A StatefulSet cannot keep a single pod stopped.
    let can_unblock = |blockers: &Vec<NodeId>| !blockers.is_empty() && !Steps::new(state).has_stateful_set();

    state.choices.without.is_empty()
        && state.recovery_blockers.as_ref().is_none_or(can_unblock)
        && nodes.len() + state.arbitrators.len() > 1
        && nodes.iter().any(Node::is_waiting)
        && nodes.iter().all(takes_part)
}

//! Determines which members are out of service at the end of the evidence in a way that counts as a failure.

use super::positions::seqno_before_view;
use super::service::Answer;
use super::{Basis, ClusterModel, NodeHistory};
use crate::ids::ClusterId;
use crate::log::Log;
use crate::state::OperationalState;
use crate::thresholds::{MAX_CONNECT_TIME, MAX_RETRY_TIME};

impl<'a> ClusterModel<'a> {
    /// Returns whether a member is out of service at the end of the evidence, and should not be.
    ///
    /// In logs alone, a clean shutdown is no failure, and neither is a start that makes progress. A member that live
    /// evidence shows to be down is a failure however it stopped.
    pub fn is_failing(&self, node: &NodeHistory<'_>) -> bool {
        let Some(state) = node.present_state() else { return false };
        let is_member = self.log_of(node).is_none_or(|log| log.is_member());
        let is_unlogged = node.current().is_some_and(|current| current.basis == Basis::Live);
        match state {
            _ if self.log_of(node).is_some_and(|log| log.is_reversed()) && node.live.present.is_none() => false,
            _ if self.was_removed(node) => false,
            _ if node.live.is_not_running() => is_member,
            _ if state.has_failed() => true,
            _ if state.is_available() => self.service_of(node).serves == Answer::No,
            OperationalState::Disconnected if node.live.status().is_some() => true,
            OperationalState::Disconnected => {
                !node.is_arbitrator && node.log.is_none() && self.is_missing_from_snapshot(node)
            }
            OperationalState::Stopped => is_member && self.is_missing_from_snapshot(node),
            // Nothing shows that a start which is missing from the log makes progress.
            OperationalState::Joining if is_unlogged && node.live.status().is_none() => true,
            OperationalState::Joining if self.awaits_primary(node) && self.are_peers_stopped(node) => true,
            OperationalState::Joining if self.has_met_all_without_primary(node) => true,
            OperationalState::Joining => {
                self.current_donor_wait(node)
                    .is_some_and(|wait| wait >= MAX_RETRY_TIME || self.is_donor_wait_endless(node))
                    || self.log_of(node).and_then(Log::primary_component_wait) >= Some(MAX_CONNECT_TIME)
            }
            _ => false,
        }
    }

    /// Returns whether a node has peers, and the servers of all of them were shut down or seen not to be running.
    fn are_peers_stopped(&self, node: &NodeHistory<'_>) -> bool {
        let mut peers = self.data_nodes_of(node.cluster).filter(|peer| peer.name != node.name).peekable();
        peers.peek().is_some()
            && peers.all(|peer| peer.live.is_not_running() || peer.present_state() == Some(OperationalState::Stopped))
    }

    /// Returns the node that left service last, if no node of the cluster is in service at the end of the evidence.
    pub fn last_node_of_down_cluster(&self, cluster: ClusterId) -> Option<&NodeHistory<'a>> {
        let outage = self.last_cluster_outage(cluster).filter(|outage| outage.end.is_none())?;
        self.nodes_of(cluster).find(|node| node.open_outage().is_some_and(|open| open.start == outage.start))
    }

    /// Returns the data node that left service last, if it was then the only one in its primary component and still has
    /// that data. Anybody can set `safe_to_bootstrap`, so that flag counts only for a log without views.
    pub fn last_member(&self, cluster: ClusterId) -> Option<&NodeHistory<'a>> {
        if let Some(node) = self.data_nodes_of(cluster).find(|node| self.is_in_bootstrap_loop(node)) {
            return Some(node);
        }
        let was_alone = |node: &NodeHistory<'_>| match self.log_of(node) {
            _ if self.data_nodes_after_departure(node) == Some(0) => true,
            Some(log) if log.membership.views().all(|(_, view)| !view.is_primary) => self.was_last_member(node),
            _ => self.was_last_data_node(node.log.as_slice()),
        };
        let mut departures = Vec::new();
        for node in self.data_nodes_of(cluster) {
            departures.push((node.open_outage()?.start.at, was_alone(node), node));
        }
        let (_, was_alone, node) = departures.into_iter().max_by_key(|(at, was_alone, _)| (*at, *was_alone))?;
        (was_alone && self.older_data(node).is_none() && self.view_after_saved_one(node).is_none()).then_some(node)
    }

    /// Returns whether a node has no log, and was last seen when a primary component continued without it. It can only
    /// have become Primary again by a bootstrap, or by joining a node that was still Primary.
    pub fn was_dropped_without_log(&self, node: &NodeHistory<'_>) -> bool {
        // If only an arbitrator has continued, the node has the newest data.
        node.log.is_none() && node.live.present.is_none() && self.data_nodes_after_departure(node) > Some(0)
    }

    /// Returns the seqno at which a node that is out of service left its last primary component. Its data cannot end later,
    /// unless it has been in another one since. For a node without a log, other data nodes must have continued.
    pub fn departure_seqno(&self, node: &NodeHistory<'_>) -> Option<i64> {
        if let Some(log) = node.log {
            return self.final_position(&[log]).at_most;
        }
        let last = node.intervals.iter().rfind(|interval| interval.basis != Basis::Live)?;
        seqno_before_view(&self.logs[last.start.log], last.start.position)
            .filter(|_| self.was_dropped_without_log(node))
    }

    /// Returns how many data nodes continued in a primary component when a peer logged the node's last departure. Returns
    /// `None` if that is not the last that the logs show of the node.
    fn data_nodes_after_departure(&self, node: &NodeHistory<'_>) -> Option<usize> {
        let has_departed = |state| matches!(state, OperationalState::Disconnected | OperationalState::Unreachable);
        let last = node.intervals.iter().rfind(|interval| interval.basis != Basis::Live)?;
        let log = (last.basis == Basis::PeerLog && has_departed(last.state)).then_some(&self.logs[last.start.log])?;
        let view = log.membership.view_at(last.start.position).filter(|view| view.is_primary)?;
        Some(view.members.iter().filter(|id| !self.is_arbitrator(log.cluster, self.member_name(log, id))).count())
    }

    /// Returns whether a snapshot shows a primary component that has no room for a node, because the nodes that are
    /// known to be in it account for its size.
    fn is_missing_from_snapshot(&self, node: &NodeHistory<'_>) -> bool {
        let is_in_group = |peer: &&NodeHistory<'_>| {
            peer.present_state().is_some_and(|state| state.is_available() || state == OperationalState::Joining)
        };
        let known_members = self.nodes_of(node.cluster).filter(is_in_group).count();
        let mut statuses = self.nodes_of(node.cluster).filter_map(|peer| peer.live.status());
        statuses
            .any(|status| status.state.is_available() && status.cluster_size.is_some_and(|size| size <= known_members))
    }
}

impl NodeHistory<'_> {
    /// Returns the state with which the node's open outage began, or `None` if it has no such outage.
    pub fn departure(&self) -> Option<OperationalState> {
        Some(self.intervals_of(self.open_outage()?).first()?.state)
    }
}

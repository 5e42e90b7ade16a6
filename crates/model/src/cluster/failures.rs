//! Determines which members are out of service at the end of the evidence in a way that counts as a failure.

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
            OperationalState::Disconnected if node.live.status().is_some() => true,
            OperationalState::Stopped => is_member && self.is_missing_from_snapshot(node),
            // Nothing shows that a start which is missing from the log makes progress.
            OperationalState::Joining if is_unlogged && node.live.status().is_none() => true,
            OperationalState::Joining => {
                self.current_donor_wait(node)
                    .is_some_and(|wait| wait >= MAX_RETRY_TIME || self.are_donors_still_desynced(node))
                    || self.log_of(node).and_then(Log::primary_component_wait) >= Some(MAX_CONNECT_TIME)
            }
            _ => false,
        }
    }

    /// Returns the node that left service last, if no node of the cluster is in service at the end of the evidence.
    pub fn last_node_of_down_cluster(&self, cluster: ClusterId) -> Option<&NodeHistory<'a>> {
        let outage = self.last_cluster_outage(cluster).filter(|outage| outage.end.is_none())?;
        self.nodes_of(cluster).find(|node| node.open_outage().is_some_and(|open| open.start == outage.start))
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

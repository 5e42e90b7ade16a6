//! Determines which members are out of service at the end of the evidence in a way that counts as a failure.

use galera_rca_log::parse::event::Event;

use super::thresholds::{MAX_CONNECT_TIME, MAX_RETRY_TIME, QUIET_PERIOD};
use super::{ClusterModel, NodeHistory};
use crate::ids::ClusterId;
use crate::quorum_log::MemberActivity;
use crate::state::OperationalState;

impl<'a> ClusterModel<'a> {
    /// Returns whether a member is out of service at the end of the evidence, and should not be.
    ///
    /// In logs alone, a clean shutdown is no failure, and neither is a start that makes progress. A member that live
    /// evidence shows to be down is a failure however it stopped.
    pub fn is_failing(&self, node: &NodeHistory<'_>) -> bool {
        let Some(state) = node.present_state() else { return false };
        let is_member = self.log_of(node).is_none_or(|log| log.is_member());
        match state {
            _ if self.log_of(node).is_some_and(|log| log.is_reversed()) && node.live.present.is_none() => false,
            _ if node.live.is_not_running() => is_member,
            // A member without a log that stays away for so long has probably been removed.
            OperationalState::Unreachable if node.log.is_none() => {
                let absence = self.end_time().zip(node.current().and_then(|current| current.start.at));
                absence.is_none_or(|(end, since)| end - since < QUIET_PERIOD)
            }
            _ if state.has_failed() => true,
            OperationalState::Disconnected if node.live.status().is_some() => true,
            OperationalState::Stopped => is_member && self.is_missing_from_snapshot(node),
            OperationalState::Joining => self.is_refused_a_donor(node) || self.waits_for_primary_component(node),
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

    /// Returns whether a joiner's last request was refused, and the refusals have lasted for [`MAX_RETRY_TIME`] or are
    /// known to continue.
    fn is_refused_a_donor(&self, node: &NodeHistory<'_>) -> bool {
        let since = node.current().and_then(|current| current.start.at);
        let is_node = |name: &str| name == node.name || self.log_of(node).is_some_and(|log| log.belongs_to(name));
        let are_donors_desynced = self.are_donors_still_desynced(node);
        for log in self.logs.iter().filter(|log| log.cluster == node.cluster) {
            let mut last_refusal = None;
            for timed in log.event_log.events.iter().rev().take_while(|timed| timed.at >= since) {
                match (&timed.event, timed.at) {
                    (Event::TransferRequested { joiner, .. }, _) if is_node(joiner) => break,
                    (Event::NoDonor { joiner, .. }, Some(at)) if is_node(joiner) => {
                        let refused_for = *last_refusal.get_or_insert(at) - at;
                        if refused_for >= MAX_RETRY_TIME || are_donors_desynced {
                            return true;
                        }
                    }
                    _ => {}
                }
            }
        }
        false
    }

    /// Returns whether all candidates for the joiner's donor were desynced at its last refusal, and still are in the
    /// snapshots that were taken after the logs. Unlike a transfer to another joiner, that does not end by itself.
    fn are_donors_still_desynced(&self, node: &NodeHistory<'_>) -> bool {
        let waits = self.donor_waits();
        let Some(wait) = waits.iter().rfind(|wait| wait.cluster == node.cluster && wait.joiner == node.name) else {
            return false;
        };
        let is_still_desynced = |(name, activity): &(&str, Option<MemberActivity>)| {
            let status = self.node(node.cluster, name).and_then(|candidate| candidate.live.status());
            *activity == Some(MemberActivity::Desynced)
                && status.is_some_and(|status| status.follows_logs && status.state == OperationalState::Donor)
        };
        !wait.candidates.is_empty() && wait.candidates.iter().all(is_still_desynced)
    }

    /// Returns whether a starting server has been outside a primary component for [`MAX_CONNECT_TIME`] after it began
    /// to connect. Its own log must cover that time, because a log that was copied earlier than the others ends early.
    fn waits_for_primary_component(&self, node: &NodeHistory<'_>) -> bool {
        let Some(log) = self.log_of(node) else { return false };
        if !log.last_process().is_some_and(|process| process.availability.awaits_first_primary) {
            return false;
        }
        let connecting = log.last_process_events().find(|timed| matches!(timed.event, Event::Connecting { .. }));
        let Some((since, end)) = connecting.and_then(|timed| timed.at).zip(log.end_time()) else { return false };
        end - since >= MAX_CONNECT_TIME
    }
}

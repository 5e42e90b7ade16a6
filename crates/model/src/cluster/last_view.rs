//! Decides which nodes can still restore the last primary view of a cluster that has no primary component.
//!
//! The provider restores a primary component only if all members of that view meet again under their old UUIDs
//! (`is_prim` in `gcomm/src/pc_proto.cpp`). A server keeps its UUID in `gvwstate.dat`, which it deletes when it closes
//! group communication (`gcomm/src/pc.cpp`).

use super::runs::LastRun;
use super::{ClusterModel, NodeHistory};
use crate::identity::id::first_group;
use crate::ids::ClusterId;
use crate::log::Log;
use crate::quorum_log::PrimaryView;
use crate::thresholds::CLOCK_SKEW;

/// The relation of a node to the last primary view of its cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LastView {
    /// It was a member and still has the same UUID, as far as is known.
    #[default]
    Member,
    /// It was a member, but has a new UUID or gets one at its next start.
    LostUuid,
    /// The primary component had continued without it.
    LeftEarlier,
}

impl<'a> ClusterModel<'a> {
    /// Returns the relation of a node to the last primary view in any log of its cluster.
    pub fn last_view_of(&self, node: &NodeHistory<'_>) -> LastView {
        let Some((source, view)) = self.last_primary_view(node.cluster) else { return LastView::Member };
        let Some(member) = view.members.iter().find(|member| self.member_name(source, &member.id) == node.name) else {
            let is_named = |id| self.node(node.cluster, self.member_name(source, id)).is_some();
            let are_all_named = view.members.iter().all(|member| is_named(&member.id));
            return if are_all_named { LastView::LeftEarlier } else { LastView::Member };
        };
        let Some((id, log)) = node.log.zip(self.log_of(node)) else { return LastView::Member };
        // An old copy of a log ends with an earlier UUID.
        let is_log_current = log.end_time() >= view.position.and_then(|line| source.cluster_time(line.time));
        let has_other_uuid =
            log.identity.own_ids().last().is_some_and(|own| first_group(&own.value) != first_group(&member.id));
        let lacks_file = log.is_collected
            && node.live.is_not_running()
            && self.saved_positions.iter().any(|saved| saved.node == node.name && saved.view.is_none());
        let has_closed = has_other_uuid || self.server_runs(id).last == LastRun::Stopped;
        if lacks_file || (is_log_current && has_closed) { LastView::LostUuid } else { LastView::Member }
    }

    /// Returns the last primary view with a data node, and the log that has it.
    fn last_primary_view(&self, cluster: ClusterId) -> Option<(&'a Log, &'a PrimaryView)> {
        let mut views = Vec::new();
        for log in self.data_nodes_of(cluster).filter_map(|node| self.log_of(node)) {
            let logged = log.quorum.last_primary.as_ref().and_then(|view| Some((view, view.position?)));
            let lost = log.quorum.losses.iter().next_back().map(|loss| (&loss.primary, loss.view.line.position));
            let Some((view, line)) = logged.or(lost).filter(|_| !log.has_last_quorum_failed()) else { continue };
            views.push((log.cluster_time(line.time)?, log, view));
        }
        // A bootstrap restarts the sequence numbers, so they decide only where the clocks cannot.
        let latest = views.iter().map(|(at, ..)| *at).max()?;
        views.retain(|(at, ..)| latest - *at <= CLOCK_SKEW);
        views.into_iter().max_by_key(|(.., view)| view.sequence).map(|(_, log, view)| (log, view))
    }
}

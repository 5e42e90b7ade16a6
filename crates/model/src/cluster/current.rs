//! Answers questions about a node's latest server process that go beyond its state: its view, its seqno, and whether its
//! peers can reach it.

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Event;
use galera_rca_text::node_id::NodeId;

use super::Moment;
use super::data_history::{BootstrapPoint, Formation};
use super::{ClusterModel, NodeHistory};
use crate::identity::id::is_same_id;
use crate::ids::ClusterId;
use crate::membership::View;

impl<'a> ClusterModel<'a> {
    /// Returns the last view of the node's latest server process, or `None` if its log shows none.
    pub fn current_view(&self, node: &NodeHistory<'_>) -> Option<&'a View> {
        let log = self.log_of(node)?;
        let (record, view) = log.membership.views().next_back()?;
        (record.process + 1 == log.process_count()).then_some(view)
    }

    /// Returns the node of the latest bootstrap in a period, if it is one of `nodes` and may have passed over the data of a
    /// member without a log. A period without an end lasts until now.
    pub fn unproven_bootstrap(
        &self,
        cluster: ClusterId,
        nodes: &[NodeId],
        (from, to): (Option<NaiveDateTime>, Option<NaiveDateTime>),
    ) -> Option<NodeId> {
        // That spares the analysis of complete logs the search.
        self.data_nodes_of(cluster).find(|node| node.log.is_none())?;
        let (_, history) = self.data_histories().iter().find(|(own, _)| *own == cluster)?;
        let point = history.formations.iter().rfind(|point| to.is_none() || point.line.at <= to)?;
        let is_chosen = matches!(point.formation, Formation::Bootstrap | Formation::Forced);
        (is_chosen && point.line.at >= from && self.may_have_passed_over_unseen_data(point))
            .then(|| self.node(cluster, &point.node).map(NodeHistory::id).filter(|node| nodes.contains(node)))?
    }

    /// Returns whether the last primary view before a bootstrap had a data node without a log. That node may have gone on.
    pub fn may_have_passed_over_unseen_data(&self, point: &BootstrapPoint) -> bool {
        let log = &self.logs[point.line.log];
        let mut earlier = log.membership.views().filter(|(record, view)| {
            view.is_primary && Moment::new(self.logs, point.line.log, record.position).is_above(point.line)
        });
        let is_unseen =
            |name| self.node(log.cluster, name).is_some_and(|node| node.log.is_none() && !node.is_arbitrator);
        earlier
            .next_back()
            .is_some_and(|(_, view)| view.members.iter().any(|id| self.name_of_id(log, id).is_none_or(is_unseen)))
    }

    /// Returns the seqno that the node's latest server process logged with its last state change.
    pub fn current_seqno(&self, node: &NodeHistory<'_>) -> Option<i64> {
        self.log_of(node)?.last_process_events().find_map(|timed| match timed.event {
            Event::Shift { seqno, .. } | Event::Restored { seqno, .. } => Some(seqno),
            _ => None,
        })
    }

    /// Returns whether the node is in a view with a member that it reaches only through another one.
    pub fn needs_relay(&self, node: &NodeHistory<'_>) -> bool {
        let lacks_link = self.log_of(node).is_some_and(|log| log.membership.lacks_direct_link);
        lacks_link && self.current_view(node).is_some_and(|view| view.departures.is_empty() && view.members.len() > 2)
    }

    /// Returns whether a peer in service is failing to reach the node, but has not yet removed it from its view.
    pub fn is_suspected(&self, node: &NodeHistory<'_>) -> bool {
        let last_change = node.current().and_then(|current| current.start.at);
        self.nodes_of(node.cluster).any(|peer| {
            let is_in_service = peer.current().is_some_and(|current| current.state.is_available());
            let Some(log) = self.log_of(peer).filter(|log| is_in_service && log.end_time() >= last_change) else {
                return false;
            };
            let view = self.current_view(peer);
            log.membership.failing_peers().any(|id| {
                // A peer also keeps reconnecting to the IDs that a node had before a restart.
                let is_member = view.is_none_or(|view| view.members.iter().any(|member| is_same_id(member, id)));
                let name = self.name_of_id(log, id).map(|name| self.display_name(node.cluster, name));
                is_member && name == Some(node.name)
            })
        })
    }
}

//! Decides whether clients can write on each node at the end of the evidence. No other code decides that.
//!
//! Only a node's own evidence gives a definite answer. Its peers see that it leaves, but not what it does afterward, and
//! its log may be a copy from an earlier time.

use galera_rca_log::keyword_enum;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::timestamp::Timestamp;

use super::live::ProcessProbe;
use super::present::{Liveness, PresentState};
use super::{Basis, ClusterModel, NodeHistory};
use crate::ids::ClusterId;
use crate::log::Log;
use crate::platform::detect_platform;
use crate::state::OperationalState;
use crate::thresholds::CLOCK_SKEW;

keyword_enum! {
    /// Whether clients can write on a node as a member of a primary component. The answer for a cluster is the highest
    /// one of its data nodes.
    pub enum Answer {
        No,
        ProbablyNot,
        Unknown,
        Probably,
        Yes,
    }
}

keyword_enum! {
    /// The evidence on which an [`Answer`] rests.
    pub enum Sign {
        /// The server has answered a status query, or its host shows that it is not running.
        Observation,
        /// The last state in the node's own log.
        OwnLog,
        /// The last state that a peer has logged for the node.
        SeenByPeer,
        /// The peers have lost the node, and no evidence of its own covers the time since.
        LostByPeers,
        /// The log lacks an event that a running server would have logged, such as the loss of a member.
        MissedEvent,
        /// The node refuses the connections of its peers.
        RefusesConnections,
        /// At least half of the members of its last view have failed.
        NoMajority,
        /// The records of Pacemaker on another host.
        Supervisor,
        /// Pacemaker keeps starting and stopping the server.
        RestartLoop,
        /// The node is a donor or is desynced, and a state transfer or a backup can block its writes.
        Donor,
        /// The server is a member, but has not answered a query in time.
        NotResponding,
        /// The server does not listen for the clients that the other nodes admit, or its firewall blocks them.
        ClosedClientPort,
        /// An open fault blocks the commits of a member, or makes them fail.
        OpenFault,
        NoEvidence,
    }
}

/// Whether one node serves clients, why that is known, and as of when.
#[derive(Clone, Copy, Debug)]
pub struct NodeService {
    pub serves: Answer,
    pub because: Sign,
    /// The end of the evidence behind the answer, as a report shows it. `None` if that evidence has no time.
    pub as_of: Option<Timestamp>,
}

impl<'a> ClusterModel<'a> {
    /// Returns whether clients can write on a node. For an arbitrator, it is whether that is in a primary component.
    pub fn service_of(&self, node: &NodeHistory<'_>) -> NodeService {
        let present = self.present_states().find(|(known, _)| (known.cluster, known.name) == (node.cluster, node.name));
        let Some((_, present)) = present else {
            return NodeService { serves: Answer::Unknown, because: Sign::NoEvidence, as_of: None };
        };
        let (serves, because) = match self.log_of(node) {
            _ if self.is_in_restart_loop(node) => (Answer::ProbablyNot, Sign::RestartLoop),
            _ if node.live.is_not_responding => (Answer::No, Sign::NotResponding),
            _ if node.live.is_client_port_closed && node.is_serving() => (Answer::No, Sign::ClosedClientPort),
            _ if node.live.present.is_some() && present.state.is_available() => (Answer::Yes, Sign::Observation),
            _ if node.live.present.is_some() => (Answer::No, Sign::Observation),
            Some(log) => self.service_in_log(node, log, present),
            None => self.service_without_log(node, present),
        };
        let is_donor = present.last_state.unwrap_or(present.state) == OperationalState::Donor;
        let (serves, because) =
            if is_donor && serves >= Answer::Probably { (Answer::Probably, Sign::Donor) } else { (serves, because) };
        let peer_line = node.current().filter(|current| current.basis == Basis::PeerLog && node.live.present.is_none());
        let own_end = || node.log.and_then(|id| Some(self.logs[id].report_time(self.coverage()[id.index()].until?)));
        let as_of = peer_line.and_then(|current| current.start.report_time(self.logs)).or_else(own_end);
        NodeService { serves, because, as_of }
    }

    /// Returns whether clients can write on any node of a cluster, including those that the evidence does not name.
    pub fn service_of_cluster(&self, cluster: ClusterId) -> Answer {
        let known = self.data_nodes_of(cluster).filter(|node| !self.was_removed(node));
        known.map(|node| self.service_of(node).serves).fold(self.service_of_unseen_hosts(cluster), Answer::max)
    }

    /// Returns whether clients can write on a member or a listed host of which nothing else is known.
    pub fn service_of_unseen_hosts(&self, cluster: ClusterId) -> Answer {
        let (count, is_only_data_node) = (self.nodes_of(cluster).count(), self.data_nodes_of(cluster).count() == 1);
        match self.unnamed_members(cluster) {
            Some(1..) => Answer::Unknown,
            _ if self.has_met_unseen_component(cluster) => Answer::Unknown,
            None if count < self.count_listed_hosts(cluster).max(2) => Answer::Unknown,
            None if self.count_listed_hosts(cluster) == 0 => Answer::ProbablyNot,
            // The views of a node that has run alone do not show which other nodes there are.
            _ if is_only_data_node && self.count_listed_hosts(cluster) != 1 => Answer::ProbablyNot,
            _ if count < self.count_listed_hosts(cluster) => Answer::ProbablyNot,
            _ => Answer::No,
        }
    }

    /// Returns whether the only log of a cluster ends with a server that has met another primary component. The members of
    /// that component were in none of its views.
    fn has_met_unseen_component(&self, cluster: ClusterId) -> bool {
        let [log] = Vec::from_iter(self.nodes_of(cluster).filter_map(|node| self.log_of(node)))[..] else {
            return false;
        };
        log.last_process_events().any(|timed| matches!(timed.event, Event::PrimariesMet))
    }

    /// Returns whether a node is in service as the only member of a primary component that its own start has formed,
    /// and that no other member has joined since.
    pub fn is_alone_after_bootstrap(&self, node: &NodeHistory<'_>) -> bool {
        let Some(log) = node.log else { return false };
        if self.logs[log].primary_component_size() != Some(1) {
            return false;
        }

        // A peer without evidence of its own counts as serving only because it was when this node last saw it.
        let is_seen_serving =
            |other: &NodeHistory<'_>| other.is_serving() && (other.log.is_some() || other.live.status().is_some());
        let is_only_one_serving = self.nodes().all(|other| is_seen_serving(other) == (other.name == node.name));
        if !is_only_one_serving {
            return false;
        }

        let has_had_peer = self.logs[log].last_process_events().any(|timed| match &timed.event {
            Event::GcommView { members, .. } | Event::ServerView { members, .. } => members.len() > 1,
            _ => false,
        });
        !has_had_peer && self.server_runs(log).has_tried_bootstrap
    }

    /// Returns the length of the longest `wsrep_cluster_address` in the option files and logs, or 0 if there is none.
    pub fn count_listed_hosts(&self, cluster: ClusterId) -> usize {
        let count = |node: &NodeHistory<'_>| {
            node.live.cluster_address.map(<[String]>::len).or_else(|| self.log_of(node)?.configured_member_count())
        };
        self.nodes_of(cluster).filter_map(count).max().unwrap_or_default()
    }

    fn service_in_log(&self, node: &NodeHistory<'_>, log: &Log, present: PresentState) -> (Answer, Sign) {
        let is_from_peer = node.current().is_some_and(|current| current.basis == Basis::PeerLog);
        let is_log_current = log.is_growing || node.live.probe.is_some() || node.live.collection.is_some();
        let source = if is_from_peer { Sign::SeenByPeer } else { Sign::OwnLog };
        match present.last_state.unwrap_or(present.state) {
            OperationalState::Unknown => (Answer::Unknown, Sign::NoEvidence),
            state if !state.is_available() && !is_log_current && is_from_peer => {
                (Answer::ProbablyNot, if state.has_ended() { Sign::LostByPeers } else { source })
            }
            _ if self.awaits_primary(node) && !is_log_current && self.has_missed_end_of_wait(node) => {
                (Answer::ProbablyNot, Sign::MissedEvent)
            }
            state if !state.is_available() => (Answer::No, source),
            // Servers that confirm only each other may have died together after their last lines.
            OperationalState::Synced | OperationalState::Donor
                if present.last_state.is_none() && self.has_observed_member(node.cluster) =>
            {
                (Answer::Yes, source)
            }
            _ if present.alive.is_some() => (Answer::Probably, source),
            _ if self.missed_loss(log).is_some() => (Answer::ProbablyNot, Sign::MissedEvent),
            _ if self.awaited_members_that_refuse_connections().contains(&node.name) => {
                (Answer::ProbablyNot, Sign::RefusesConnections)
            }
            _ => (Answer::Probably, source),
        }
    }

    fn service_without_log(&self, node: &NodeHistory<'_>, present: PresentState) -> (Answer, Sign) {
        let is_watched = present.state.is_available();
        let may_be_watching = |peer: &NodeHistory<'_>| {
            peer.is_serving() && self.log_of(peer).is_some_and(|log| !self.has_missed_death(log))
        };
        match (present.last_state.unwrap_or(present.state), self.pacemaker_record(node)) {
            // A peer sees the membership, but not whether the server responds to clients.
            _ if is_watched => (Answer::Probably, Sign::SeenByPeer),
            (_, Some((_, record))) if record.is_promoted() => (Answer::Probably, Sign::Supervisor),
            (OperationalState::Down, _) => (Answer::No, Sign::Supervisor),
            // The agent bootstraps a node only while it finds no primary component.
            (_, record) if record.is_some() || self.nodes().any(|other| self.is_in_bootstrap_loop(other)) => {
                (Answer::ProbablyNot, Sign::Supervisor)
            }
            _ if self.awaited_members_that_refuse_connections().contains(&node.name) => {
                (Answer::ProbablyNot, Sign::RefusesConnections)
            }
            (OperationalState::Unknown, _) => (Answer::Unknown, Sign::NoEvidence),
            (OperationalState::Unreachable, _) if self.may_have_kept_quorum(node) => {
                (Answer::Unknown, Sign::LostByPeers)
            }
            (OperationalState::Unreachable | OperationalState::Disconnected, _) => {
                (Answer::ProbablyNot, Sign::LostByPeers)
            }
            (state, _) if !state.is_available() => (Answer::ProbablyNot, Sign::SeenByPeer),
            _ if self.nodes_of(node.cluster).any(may_be_watching) => (Answer::Probably, Sign::SeenByPeer),
            _ if self.has_lost_majority(node.cluster) => (Answer::ProbablyNot, Sign::NoMajority),
            _ => (Answer::Unknown, Sign::SeenByPeer),
        }
    }

    /// Returns whether a query, a process or a growing log shows a running member, which would have logged any loss.
    fn has_observed_member(&self, cluster: ClusterId) -> bool {
        let is_observed = |node: &NodeHistory<'_>, sign| match sign {
            Liveness::Process | Liveness::Status => true,
            // A line proves life only at its own time, so the server may have died before a later line of another log.
            Liveness::GrowingLog => {
                let ends = self.log_of(node).and_then(Log::end_time).zip(self.end_time());
                node.live.probe == Some(ProcessProbe::WritesLog)
                    || ends.is_some_and(|(own, latest)| latest - own < CLOCK_SKEW)
            }
            Liveness::Peer => false,
        };
        self.present_states().any(|(node, present)| {
            node.cluster == cluster && node.is_serving() && present.alive.is_some_and(|sign| is_observed(node, sign))
        })
    }

    /// Returns whether a node without a log is among a majority that only nodes without quorum have lost.
    fn may_have_kept_quorum(&self, node: &NodeHistory<'_>) -> bool {
        let is_cut_off = |other: &NodeHistory<'_>| {
            other.log.is_none()
                && other.present_state() == Some(OperationalState::Unreachable)
                && !self.was_dropped_without_log(other)
        };
        let members = || self.nodes_of(node.cluster);
        is_cut_off(node) && 2 * members().filter(|other| is_cut_off(other)).count() > members().count()
    }

    /// Returns whether the members that failed without leaving in order are at least as many as those that were last seen
    /// in service. Pacemaker would bootstrap the rest again. The log of one failed node does not show whether its peers
    /// saw it leave in order, or have other weights.
    fn has_lost_majority(&self, cluster: ClusterId) -> bool {
        let has_died = |node: &&NodeHistory<'_>| {
            use OperationalState::{Crashed, Down, Joining, Killed};
            node.log.is_some() && matches!(node.departure(), Some(Killed | Crashed | Down | Joining))
        };
        let remaining = self.nodes_of(cluster).filter(|node| node.is_serving()).count();
        self.nodes_of(cluster).filter(has_died).count() >= remaining.max(2)
            && !self.logs.iter().any(|log| detect_platform(log).restarts_servers())
    }
}

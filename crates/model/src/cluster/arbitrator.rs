//! The arbitrator (`garbd`), a member without data.
//!
//! It counts for quorum and relays messages like any member. It serves no clients, cannot be a donor and does not vote on
//! inconsistencies, so it is neither a cluster nor one side of a split brain by itself. It does stay Primary when all
//! data nodes have left, and then does not join a cluster that is bootstrapped beside it (Galera 26.4.23).

use galera_rca_text::node_id::NodeId;

use super::{ClusterModel, Moment, NodeHistory};
use crate::ids::{ClusterId, LogId};
use crate::log::Log;
use crate::process::LinePosition;

/// The name under which `garbd` joins unless it is given `--name` (`garb/garb_config.cpp`).
pub const DEFAULT_NAME: &str = "garb";

/// Returns whether the member called `name` is an arbitrator. Only its own `log` proves that, so a member without a log
/// is recognized by the default name.
pub fn is_arbitrator(name: &str, log: Option<&Log>) -> bool {
    log.map_or(name == DEFAULT_NAME, Log::is_arbitrator)
}

/// An arbitrator whose log ends in a primary component without any data node.
#[derive(Clone, Copy, Debug)]
pub struct LoneArbitrator {
    pub log: LogId,
    pub data_nodes: DataNodes,
}

/// What became of the data nodes that an arbitrator was left behind by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum DataNodes {
    /// All of them were shut down cleanly.
    Stopped,
    /// None is in service, and at least one has failed.
    Failed,
    /// They have formed another primary component.
    Serving,
}

impl<'a> ClusterModel<'a> {
    /// Iterates over the nodes of one cluster that store data, ordered by name.
    pub fn data_nodes_of(&self, cluster: ClusterId) -> impl Iterator<Item = &NodeHistory<'a>> {
        self.nodes_of(cluster).filter(|node| !node.is_arbitrator)
    }

    /// Returns whether the member with this display name or `wsrep_node_name` is an arbitrator.
    pub fn is_arbitrator(&self, cluster: ClusterId, name: &str) -> bool {
        self.node(cluster, name).map_or_else(|| is_arbitrator(name, None), |node| node.is_arbitrator)
    }

    /// Returns whether the member with this id is an arbitrator.
    pub fn is_arbitrator_by_id(&self, cluster: ClusterId, id: &NodeId) -> bool {
        self.node_by_id(cluster, id).map_or(*id == DEFAULT_NAME, |node| node.is_arbitrator)
    }

    /// Returns whether a log shows a server, and no log shows an arbitrator in its cluster.
    pub fn is_server_of_cluster_without_arbitrator(&self, id: LogId) -> bool {
        let log = &self.logs[id];
        let has_server = log.processes.iter().any(|process| process.start_seen) || log.identity.own_name().is_some();

        has_server && self.nodes_of(log.cluster).all(|node| !node.is_arbitrator)
    }

    /// Returns the names of the peers in the last view up to `line`, if that server process has one and they are all
    /// arbitrators. Otherwise the result is empty.
    pub fn only_arbitrators_reached(&self, line: Moment) -> Vec<&'a str> {
        let log = &self.logs[line.log];
        let precedes = |position: LinePosition| Moment::new(self.logs, line.log, position).is_above(line);
        let start = log.processes.iter().filter_map(|process| process.started).rfind(|start| precedes(*start));
        let Some((record, view)) = log.membership.views().rfind(|(record, _)| precedes(record.position)) else {
            return Vec::new();
        };
        let is_same_process =
            start.is_none_or(|start| (start.file, start.line) < (record.position.file, record.position.line));
        let mut peers: Vec<&'a str> = view.members.iter().map(|id| self.member_name(log, id)).collect();
        peers.retain(|name| *name != log.name());
        if is_same_process && peers.iter().all(|name| self.is_arbitrator(log.cluster, name)) {
            peers
        } else {
            Vec::new()
        }
    }

    /// Returns the arbitrators that are the only member of their primary component when their logs end.
    pub fn lone_arbitrators(&self) -> Vec<LoneArbitrator> {
        let mut lone = Vec::new();
        for node in self.nodes().filter(|node| node.is_arbitrator) {
            let Some(log) = node.log else { continue };
            let is_alone = self.logs[log].quorum.current_primary().is_some_and(|view| view.members.len() == 1);
            if !is_alone || !node.current().is_some_and(|current| current.state.is_available()) {
                continue;
            }
            let states = || self.data_nodes_of(node.cluster).filter_map(|node| Some(node.current()?.state));
            let data_nodes = if states().any(|state| state.is_available()) {
                DataNodes::Serving
            } else if states().any(|state| state.has_failed()) {
                DataNodes::Failed
            } else {
                DataNodes::Stopped
            };
            lone.push(LoneArbitrator { log, data_nodes });
        }
        lone
    }
}

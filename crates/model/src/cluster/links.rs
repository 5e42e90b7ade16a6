//! Determines when the connections of a node have worked again after a fault of the network.

use super::{Basis, ClusterModel, Moment, NodeHistory};
use crate::state::OperationalState;

impl ClusterModel<'_> {
    /// Returns the first line after `fault` in the same log at which the server had established a connection, and needed no
    /// relay for any member of its view.
    pub fn reconnection_after(&self, fault: Moment) -> Option<Moment> {
        let positions = self.logs[fault.log].membership.reconnections.iter();
        positions.map(|position| Moment::new(self.logs, fault.log, *position)).find(|line| fault.is_above(*line))
    }

    /// Returns the first view after `fault` in the same log in which the node has reached every peer that may be running.
    /// That view need not be primary. A smaller view may be one side of a partition.
    pub fn reunion_after(&self, fault: Moment) -> Option<Moment> {
        let connected = self.reconnection_after(fault)?;
        let log = &self.logs[fault.log];
        let expected = self.nodes_of(log.cluster).count().max(self.count_listed_hosts(log.cluster));

        for (record, view) in log.membership.views() {
            let line = Moment::new(self.logs, fault.log, record.position);
            if !fault.is_above(line) || view.members.len() < 2 {
                continue;
            }
            let stopped = self.nodes_of(log.cluster).filter(|node| is_known_to_be_down(node, line)).count();
            if view.members.len() + stopped >= expected {
                return Some(if connected.is_above(line) { line } else { connected });
            }
        }
        None
    }
}

/// Returns whether the node's own log or host shows that it had no server at the time of `line`.
fn is_known_to_be_down(node: &NodeHistory<'_>, line: Moment) -> bool {
    let Some(interval) = line.at.and_then(|at| node.interval_at(at)) else { return false };
    interval.state.has_ended() && interval.state != OperationalState::Unreachable && interval.basis != Basis::PeerLog
}

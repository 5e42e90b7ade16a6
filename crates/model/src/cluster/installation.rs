//! Recognizes a first installation. Debian starts each server once without Galera when it installs the package.

use galera_rca_log::parse::event::Event;

use super::{ClusterModel, NodeHistory};
use crate::ids::LogId;
use crate::process::ServerProcess;

impl ClusterModel<'_> {
    /// Returns whether a run without Galera may have left data of a user. The listing of the data directory decides,
    /// unless an SST has begun since. Otherwise, only the log sequence number of a fresh installation rules it out.
    pub(super) fn may_have_left_data(&self, log: LogId, process: &ServerProcess) -> bool {
        let mut later = self.logs[log].event_log.events.iter().rev().take_while(|timed| timed.process > process.number);
        let is_replaced = later.any(|timed| matches!(timed.event, Event::SstRun { .. } | Event::Synchronized));
        let listing = self.node_of_log(log).and_then(|node| node.live.collection?.has_user_databases);
        listing.filter(|_| !is_replaced).unwrap_or(!process.is_unused)
    }

    /// Returns whether no log shows the node with the state of a cluster, and its listing shows no database of a user.
    pub fn is_new(&self, node: &NodeHistory<'_>) -> bool {
        let is_empty = node.live.collection.is_some_and(|collection| collection.has_user_databases == Some(false));
        is_empty && !node.intervals.iter().any(|interval| interval.state.is_available())
    }

    /// Returns whether all nodes were collected, and none has ever loaded the provider.
    pub fn is_before_first_bootstrap(&self) -> bool {
        let lacks_state =
            |node: &NodeHistory<'_>| node.live.collection.is_some_and(|collection| collection.lacks_state_file);
        let mut processes = self.logs.iter().flat_map(|log| log.processes.iter());
        self.nodes().next().is_some()
            && self.nodes().all(|node| lacks_state(node) && !node.is_serving())
            && processes.all(|process| process.provider_loaded.is_none() && !process.availability.in_group)
    }
}

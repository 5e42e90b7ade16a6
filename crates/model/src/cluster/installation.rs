//! Recognizes a first installation. Debian starts each server once without Galera when it installs the package.

use galera_rca_log::parse::event::Event;
use galera_rca_node::state_file::NIL_STATE_UUID;

use super::{ClusterModel, NodeHistory, StateInterval};
use crate::event_log::TimedEvent;
use crate::facts::LogFact;
use crate::ids::LogId;
use crate::log::Log;
use crate::process::ServerProcess;
use crate::state::OperationalState;

impl ClusterModel<'_> {
    /// Returns whether a run without Galera may have left data of a user. The listing of the data directory decides,
    /// unless an SST has begun since. Otherwise, only the log sequence number of a fresh installation rules it out.
    pub(super) fn may_have_left_data(&self, log: LogId, process: &ServerProcess) -> bool {
        if self.is_part_of_installation(log, process) {
            return false;
        }
        let mut later = self.logs[log].event_log.events.iter().rev().take_while(|timed| timed.process > process.number);
        let is_replaced = later.any(|timed| matches!(timed.event, Event::SstRun { .. } | Event::Synchronized));
        let listing = self.node_of_log(log).and_then(NodeHistory::has_user_databases);
        listing.filter(|_| !is_replaced).unwrap_or(!process.is_unused)
    }

    /// Returns whether a server had no networking, and its node has then created the cluster, which therefore has its data.
    pub fn is_part_of_installation(&self, log: LogId, process: &ServerProcess) -> bool {
        if process.provider_loaded.is_some() || !process.synced {
            return false;
        }
        let events = self.logs[log].event_log.events.iter();
        let is_local = |timed: &TimedEvent| {
            timed.process == process.number && matches!(timed.event, Event::ServerReady { port: Some(0), .. })
        };
        let mut views = events.clone().filter(|timed| matches!(timed.event, Event::Quorum { .. }));
        let creates_cluster = |timed: &TimedEvent| {
            timed.process > process.number && matches!(timed.event, Event::Quorum { total: 1, act_id: Some(..=0), .. })
        };
        views.next().is_some_and(creates_cluster) && events.into_iter().any(is_local)
    }

    /// Returns whether no log shows the node with the state of a cluster, and its listing shows no database of a user.
    pub fn is_new(&self, node: &NodeHistory<'_>) -> bool {
        node.has_user_databases() == Some(false) && self.has_never_had_state(node)
    }

    /// Returns whether the log of a node begins with its installation, and no log or state file shows it in a cluster since.
    pub fn has_never_joined(&self, node: &NodeHistory<'_>) -> bool {
        let is_installed = |log: &Log| {
            !log.identity.was_in_primary
                && log.processes.iter().any(|process| process.is_unused)
                && log.last_process().is_some_and(|last| last.availability.has_dialed_peers)
        };
        let mut saved = self.saved_positions.iter().filter(|saved| saved.node == node.name);
        self.log_of(node).is_some_and(is_installed)
            && node.primary_entries.is_empty()
            && saved.all(|saved| &*saved.gtid.uuid == NIL_STATE_UUID)
    }

    /// Returns whether a node has databases that no cluster is known to have given it. An SST would delete them.
    pub(super) fn has_data_of_its_own(&self, node: &NodeHistory<'_>) -> bool {
        // A server that runs without Galera takes writes, and only a listing can show that it has had none.
        let is_standalone = node.live.status().is_some_and(|status| status.state == OperationalState::Standalone);
        if is_standalone && node.live.collection.is_some() && node.has_user_databases() != Some(false) {
            return true;
        }
        let Some(own) = node.user_databases().filter(|own| !own.is_empty() && self.has_never_had_state(node)) else {
            return false;
        };
        // An SST that has failed may not have touched them yet.
        let is_from_donor = |donor: &NodeHistory<'_>| {
            donor.is_serving() && donor.user_databases().is_none_or(|names| own.iter().all(|name| names.contains(name)))
        };
        !((self.is_receiving_sst(node) || !node.ssts.is_empty()) && self.nodes().any(is_from_donor))
    }

    fn is_receiving_sst(&self, node: &NodeHistory<'_>) -> bool {
        let mut events = self.log_of(node).into_iter().flat_map(|log| log.event_log.events.iter());
        self.nodes().any(|other| other.present_state() == Some(OperationalState::Donor))
            && node.present_state() == Some(OperationalState::Joining)
            && events.any(|timed| matches!(timed.event, Event::SstRun { .. }))
    }

    /// Returns whether the last SST of a node used rsync and was completed, and the node has not been in service since.
    pub fn has_unused_rsync_sst(&self, node: &NodeHistory<'_>) -> bool {
        let Some((log, received)) = self.log_of(node).zip(node.ssts.last()) else { return false };
        let has_served = |interval: &StateInterval| interval.state.is_available() && interval.start.at >= received.at;
        log.facts.get(LogFact::SstMethod) == Some("rsync") && !node.intervals.iter().any(has_served)
    }

    fn has_never_had_state(&self, node: &NodeHistory<'_>) -> bool {
        let mut saved = self.saved_positions.iter().filter(|saved| saved.node == node.name).peekable();
        let is_known =
            saved.peek().is_some() || node.live.collection.is_some_and(|collection| collection.lacks_state_file);
        is_known
            && saved.all(|saved| &*saved.gtid.uuid == NIL_STATE_UUID)
            && !node.is_serving()
            && !node.intervals.iter().any(|interval| interval.state.is_available())
    }

    /// Returns whether all nodes were collected, and neither their logs nor their files show a primary component.
    pub fn is_before_first_bootstrap(&self) -> bool {
        self.nodes().next().is_some()
            && self.nodes().all(|node| self.has_never_had_state(node))
            && self.logs.iter().all(|log| !log.identity.was_in_primary)
    }

    /// Returns the node with which a new cluster begins: the only one with a database, or the first if none has one.
    ///
    /// Every listed member must have been collected. Each log must show a run without Galera, because the empty data
    /// directory of an old member may be a volume that is not mounted.
    pub fn first_node_of_installation(&self) -> Option<&str> {
        let is_installed = |node: &NodeHistory<'_>| {
            let has_run_alone =
                |log: &Log| log.processes.iter().any(|process| process.synced && log.is_standalone(process));
            node.has_user_databases().is_some()
                && self.log_of(node).is_some_and(has_run_alone)
                && node.live.cluster_address.is_none_or(|hosts| hosts.len() <= self.nodes.len())
        };
        if !self.is_before_first_bootstrap()
            || !self.nodes().all(is_installed)
            || self.nodes().all(|node| node.live.cluster_address.is_none())
        {
            return None;
        }
        match Vec::from_iter(self.nodes().filter(|node| node.has_user_databases() == Some(true)))[..] {
            [] => self.nodes().map(|node| node.name).min(),
            [only] => Some(only.name),
            _ => None,
        }
    }
}

impl NodeHistory<'_> {
    /// Returns whether its data directory has a database of a user, or `None` if `collect` has not listed it.
    pub fn has_user_databases(&self) -> Option<bool> {
        self.user_databases().map(|names| !names.is_empty())
    }

    fn user_databases(&self) -> Option<&[String]> {
        self.live.collection?.user_databases.as_deref()
    }
}

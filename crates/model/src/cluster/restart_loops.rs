//! Finds the servers that keep starting and stopping or crashing. Their last state is only that of one moment.

use galera_rca_rules::tables::platform::Manager;

use super::{ClusterModel, NodeHistory};
use crate::platform::detect_platform;
use crate::thresholds::{CRASH_LOOP_WINDOW, SAME_EVENT_WINDOW};

/// A node that has left service this often just before the end of the evidence is in a restart loop.
const MIN_STOPS_IN_LOOP: usize = 3;

impl ClusterModel<'_> {
    /// Returns whether the node's server keeps reaching service, and Pacemaker keeps stopping it again.
    pub fn is_in_restart_loop(&self, node: &NodeHistory<'_>) -> bool {
        if self.has_unlogged_restart_loop(node) {
            return true;
        }
        let Some((log, end)) = self.log_of(node).zip(self.end_time()) else { return false };
        let stops = node.outages.iter().rev().filter_map(|outage| outage.start.at);
        if stops.take_while(|at| end - *at <= SAME_EVENT_WINDOW).count() < MIN_STOPS_IN_LOOP {
            return false;
        }
        match node.live.supervision {
            Some(_) => node.live.is_refused_by_supervisor(),
            None => detect_platform(log).manager == Some(Manager::Pacemaker),
        }
    }

    /// Returns the only member that stays in service, and its peers that keep crashing. It loses its quorum when they crash
    /// together, unless its weight suffices, and gets it back only when they run again. One of them can be Synced at the
    /// moment of the evidence.
    pub fn member_among_crash_loops(&self) -> Option<(&str, Vec<&str>)> {
        let since = self.end_time()? - CRASH_LOOP_WINDOW;
        let keeps_crashing = |node: &&NodeHistory<'_>| {
            let recent = node.intervals.iter().rev().take_while(|interval| interval.start.at >= Some(since));
            let ended =
                recent.filter(|interval| interval.state.has_ended()).filter_map(|interval| self.process_of(interval));
            let crashed = ended.filter(|process| process.crash.is_some());
            crashed.map(|process| 1 + process.omitted_failed_starts).sum::<usize>() >= MIN_STOPS_IN_LOOP
        };
        let (looping, mut others): (Vec<_>, Vec<_>) = self.nodes().partition(keeps_crashing);
        others.retain(|node| node.log.is_none() || node.is_serving());
        let [member] = others[..] else { return None };
        let is_in_force =
            member.log.is_some() && !member.is_arbitrator && looping.iter().any(|node| !node.is_serving());
        is_in_force.then(|| (member.name, looping.iter().map(|node| node.name).collect()))
    }

    /// Returns whether only the records of Pacemaker show a restart loop, because no log of the node has a whole start.
    pub fn has_unlogged_restart_loop(&self, node: &NodeHistory<'_>) -> bool {
        let mut processes = self.log_of(node).into_iter().flat_map(|log| log.processes.iter());
        !processes.any(|process| process.start_seen && process.synced)
            && self.pacemaker_record(node).is_some_and(|(_, record)| record.keeps_failing_first_check())
    }

    /// Returns whether each start in the node's restart loop is a bootstrap. The agent does that only while it finds no
    /// node in a primary component, and the node accepts writes each time.
    pub fn is_in_bootstrap_loop(&self, node: &NodeHistory<'_>) -> bool {
        self.is_in_restart_loop(node)
            && match node.log.filter(|_| !self.has_unlogged_restart_loop(node)) {
                Some(log) => self.was_last_data_node(&[log]),
                None => self.pacemaker_record(node).is_some_and(|(_, record)| record.is_bootstrap_node()),
            }
    }
}

//! Finds the servers that keep starting and stopping or crashing. Their last state is only that of one moment.

use galera_rca_rules::tables::platform::Manager;

use super::{ClusterModel, NodeHistory, StateInterval};
use crate::platform::detect_platform;
use crate::state::OperationalState;
use crate::thresholds::{CRASH_LOOP_WINDOW, SAME_EVENT_WINDOW};

/// A node that has left service this often just before the end of the evidence is in a restart loop.
const MIN_STOPS_IN_LOOP: usize = 3;

/// Servers that keep joining and failing, and the members whose quorum may depend on them.
#[derive(Debug)]
pub struct CrashLoop<'a> {
    /// The data nodes that keep running. There is at least one.
    pub members: Vec<&'a str>,
    /// The nodes that keep failing. One of them can be Synced at the moment of the evidence.
    pub looping: Vec<&'a str>,
}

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

    /// Returns the servers that keep failing as members, and the stable members whose quorum may depend on those servers.
    /// Stable members without enough weight lose quorum with each failure, until the failed servers run again.
    pub fn crash_loop(&self) -> Option<CrashLoop<'_>> {
        let since = self.end_time()? - CRASH_LOOP_WINDOW;
        let count_recent = |node: &NodeHistory<'_>, count: &dyn Fn(&StateInterval) -> usize| -> usize {
            node.intervals.iter().rev().take_while(|interval| interval.start.at >= Some(since)).map(count).sum()
        };
        let quorum_losses = |interval: &StateInterval| usize::from(interval.state == OperationalState::NonPrimary);
        let keeps_losing_quorum = self.nodes().any(|node| node.is_serving() && count_recent(node, &quorum_losses) > 1);
        let failures = |interval: &StateInterval| match self.process_of(interval) {
            Some(process) if interval.state.has_ended() => {
                // Most aborts leave the group in order, so only their effect shows those that do not.
                let is_unannounced =
                    process.crash.is_some() || (keeps_losing_quorum && interval.state == OperationalState::Aborted);
                if is_unannounced { 1 + process.omitted_failed_starts } else { 0 }
            }
            _ => 0,
        };
        let (looping, mut stable): (Vec<_>, Vec<_>) =
            self.nodes().partition(|node| count_recent(node, &failures) >= MIN_STOPS_IN_LOOP);
        stable.retain(|node| node.log.is_none() || node.is_serving());
        let members = Vec::from_iter(stable.iter().filter(|node| !node.is_arbitrator).map(|node| node.name));
        let has_failed_again = |node: &&NodeHistory<'_>| {
            node.open_outage().is_some_and(|outage| node.intervals_of(outage).iter().any(|own| failures(own) > 0))
        };
        let is_in_force = (stable.len() == 1 || keeps_losing_quorum)
            && !members.is_empty()
            && stable.iter().all(|node| node.log.is_some())
            && looping.iter().any(has_failed_again);
        is_in_force.then(|| CrashLoop { members, looping: looping.iter().map(|node| node.name).collect() })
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

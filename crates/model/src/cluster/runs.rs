//! Determines how the latest starts of a node's server went.

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::ProcessEnding;

use super::{Basis, ClusterModel, NodeHistory, StateInterval};
use crate::facts::LogFact;
use crate::ids::LogId;
use crate::process::ServerProcess;
use crate::state::OperationalState;

/// How far the last server process in a log got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LastRun {
    /// No log shows a server process.
    #[default]
    Unknown,
    /// It has been Synced or began before the log, and nothing shows its end.
    Serving,
    /// It is running, and has never been Synced.
    Starting,
    /// It was started after a crash, and has not been in a primary component yet. `pc.recovery` restores one when all
    /// members of the saved view are back.
    AwaitsSavedView {
        /// The process was given the position of its data.
        has_position: bool,
    },
    /// It was shut down cleanly, which deletes the saved view.
    Stopped,
    /// It aborted, crashed or was killed.
    Died,
}

/// The latest server processes in one log.
#[derive(Clone, Copy, Debug, Default)]
pub struct ServerRuns {
    pub last: LastRun,
    /// The cluster time at which the last process started, if the log shows that.
    pub started_at: Option<NaiveDateTime>,
    /// The number of consecutive starts that did not reach Synced. After a failure, it includes a start in progress.
    pub failed_starts: usize,
    /// The last start was a bootstrap, or was refused as one.
    pub has_tried_bootstrap: bool,
    /// The server has not been Synced since it last started an SST script.
    pub has_interrupted_sst_script: bool,
    /// The position of the data was recovered after the last run.
    pub ends_with_recovery: bool,
    /// The last server has died, and a supervisor has read the position of its data since, as it does before a start.
    pub is_position_read_after_death: bool,
}

impl LastRun {
    /// Returns whether the process is running and has never been Synced.
    pub fn is_starting(self) -> bool {
        matches!(self, Self::Starting | Self::AwaitsSavedView { .. })
    }
}

impl<'a> ClusterModel<'a> {
    /// Returns the processes of a log that show server activity, each with its index in the log's list. The lines before
    /// the first start often come only from a wrapper script.
    pub fn server_processes(&self, log: LogId) -> Vec<(usize, &'a ServerProcess)> {
        let mut processes = Vec::from_iter(self.logs[log].processes.iter().enumerate());
        processes.retain(|&(index, process)| {
            let has_ended = self.process_end(log, index).0 != ProcessEnding::Running;
            process.start_seen || process.synced || process.connected.is_some() || has_ended
        });
        processes
    }

    /// Returns the number of consecutive failed starts at the end of a log, as in [`ServerRuns::failed_starts`].
    pub fn failed_starts(&self, log: LogId) -> usize {
        let processes = self.server_processes(log).into_iter().rev().filter(|(_, process)| !process.is_auxiliary());
        let mut starts = processes
            .take_while(|(_, process)| process.has_only_started())
            .map(|(index, process)| (self.process_end(log, index).0, process.omitted_failed_starts))
            .peekable();
        // A restart loop is often in the middle of an attempt when its log is read.
        let is_starting = starts.next_if(|(ending, _)| *ending == ProcessEnding::Running).is_some();
        let has_failed = |(ending, _): &(ProcessEnding, usize)| {
            !matches!(ending, ProcessEnding::Running | ProcessEnding::Shutdown | ProcessEnding::Unknown)
        };
        let failures: usize = starts.take_while(has_failed).map(|(_, omitted)| 1 + omitted).sum();
        failures + usize::from(failures > 0 && is_starting)
    }

    /// Returns the server process that has logged a state, or `None` if the state is known from another source.
    pub fn process_of(&self, interval: &StateInterval) -> Option<&'a ServerProcess> {
        self.logs[interval.start.log].process(interval.process?)
    }

    /// Returns the state with which a node went down for the last time. Failed starts do not interrupt the downtime, but
    /// a server that became ready for connections does. Returns `None` if the node is in service.
    pub fn down_since<'n>(&self, node: &'n NodeHistory<'_>) -> Option<&'n StateInterval> {
        let is_down = |interval: &&StateInterval| {
            let became_ready = self.process_of(interval).is_some_and(|process| process.synced);
            interval.state.has_ended()
                || (interval.state == OperationalState::Joining && !became_ready)
                || self.is_of_failed_start(interval)
        };

        let intervals = node.intervals_of(node.open_outage()?);
        // A rotated log may have lost both the shutdown and the beginning of the failed start.
        if let [left, later @ ..] = intervals
            && (left.state, left.basis) == (OperationalState::Disconnected, Basis::PeerLog)
            && later.iter().all(|interval| self.process_of(interval).is_some_and(|process| !process.synced))
        {
            return Some(left);
        }

        let since_running = intervals.iter().rev().take_while(is_down);
        let mut ends = Vec::from_iter(since_running);
        while ends.pop_if(|first| !first.state.has_ended()).is_some() {}

        // A death that nothing has reported is dated by the last line before it, so only the next start bounds it.
        let is_undated = |first: &StateInterval| {
            let process = self.process_of(first);
            first.state == OperationalState::Killed && process.is_some_and(|process| !process.has_reported_exit())
        };
        match ends[..] {
            [.., next, first] if is_undated(first) => Some(next),
            _ => ends.pop(),
        }
    }

    /// Returns whether an interval belongs to a server that never served clients.
    pub fn is_of_failed_start(&self, interval: &StateInterval) -> bool {
        self.process_of(interval).is_some_and(ServerProcess::has_only_started)
    }

    /// Describes the latest server processes in a log.
    pub fn server_runs(&self, id: LogId) -> ServerRuns {
        let log = &self.logs[id];
        let last_start = self.server_processes(id).last().and_then(|(_, process)| process.started);
        ServerRuns {
            last: self.last_run(id),
            started_at: log.cluster_time(last_start.and_then(|start| start.time)),
            failed_starts: self.failed_starts(id),
            has_tried_bootstrap: log.has_tried_bootstrap()
                || (last_start.is_none() && log.facts.get(LogFact::BootstrapCommand).is_some()),
            has_interrupted_sst_script: log.has_interrupted_sst_script(),
            is_position_read_after_death: log
                .processes
                .last()
                .is_some_and(|last| last.synced && !last.stopping && last.absence.is_some())
                && log
                    .last_process_events()
                    .next()
                    .is_some_and(|last| matches!(last.event, Event::RecoveredPosition { .. })),
            ends_with_recovery: log.processes.last().is_some_and(|process| process.ending == ProcessEnding::Recovery),
        }
    }

    fn last_run(&self, id: LogId) -> LastRun {
        let log = &self.logs[id];
        let mut runs = log.processes.iter().rev().filter(|process| !process.is_auxiliary());
        let Some(last) = runs.next() else { return LastRun::Unknown };
        if last.ending == ProcessEnding::Shutdown {
            return LastRun::Stopped;
        }
        if last.ending != ProcessEnding::Running {
            return LastRun::Died;
        }

        match self.silent_end(id) {
            Some(end) if end.is_lost_by_peers => return LastRun::Died,
            // A server that waits for a primary component has nothing to log.
            Some(_) if !last.availability.awaits_first_primary => return LastRun::Unknown,
            _ => {}
        }
        if last.synced || !last.start_seen {
            return LastRun::Serving;
        }

        // Lines before the first start line, such as those of an entrypoint, do not show that a member ran.
        let has_restored_view =
            log.quorum.recovery.as_ref().is_some_and(|record| record.start.phase.process == last.number);
        let follows_crash = runs.next().is_some_and(|previous| {
            let was_member = previous.synced || (!previous.start_seen && has_restored_view);
            was_member && !matches!(previous.ending, ProcessEnding::Shutdown | ProcessEnding::Abort)
        });
        if last.availability.awaits_first_primary && follows_crash {
            return LastRun::AwaitsSavedView { has_position: self.final_position(&[id]).stored.is_some() };
        }
        LastRun::Starting
    }
}

//! Finds the periods in which a server ran although its log shows nothing, and bounds the time of a silent death.
//!
//! Neither the error log nor the journal is synced, so a power loss takes their last lines, which can hold a whole run.
//! The state files are synced, and are then newer than the log. Only the logs of the peers show what is missing.

use chrono::NaiveDateTime;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ProcessEnding;

use super::{Basis, ClusterModel, Moment, NodeHistory, Outage};
use crate::ids::LogId;
use crate::log::Log;
use crate::process::{LinePosition, ServerProcess};
use crate::state::OperationalState;

/// The lines that a log lacks before an unclean end of its server.
#[derive(Clone, Copy, Debug)]
pub struct LostTail {
    pub log: LogId,
    /// The number of the last server process that the log shows before the gap.
    pub process: usize,
    /// The cluster time of the last line before the gap.
    pub from: NaiveDateTime,
    /// The cluster time at which a peer last saw the node as a member.
    pub last_seen: NaiveDateTime,
    /// The line with which the log continues, or `None` if it does not.
    pub resumed: Option<Moment>,
}

impl LostTail {
    /// Returns the places at which a log may have lost lines, oldest first. `last_seen` equals `from` in each.
    pub(super) fn candidates(logs: &[Log], id: LogId) -> Vec<Self> {
        let log = &logs[id];
        let mut candidates = Vec::new();
        for process in log.processes.iter() {
            let number = process.number;
            let is_last = number + 1 == log.process_count();
            let (from, resumed) = if is_last {
                (log.end_time(), None)
            } else if log.process(number + 1).is_some_and(|next| may_have_ended_uncleanly(process, next)) {
                let Some(absence) = &process.absence else { continue };
                let end = process.ended.and_then(|end| log.cluster_time(end.time));
                (end, Some(Moment::new(logs, id, absence.line.position)))
            } else {
                continue;
            };
            candidates.extend(from.map(|from| Self { log: id, process: number, from, last_seen: from, resumed }));
        }
        candidates
    }

    /// Returns whether a cluster time lies in the gap.
    pub(super) fn contains(&self, at: NaiveDateTime) -> bool {
        self.from < at && self.resumed.is_none_or(|resumed| Some(at) < resumed.at)
    }

    /// Returns whether the gap lies between two lines of its node with these cluster times.
    pub(super) fn lies_between(&self, before: Option<NaiveDateTime>, after: Option<NaiveDateTime>) -> bool {
        before < Some(self.last_seen) && Some(self.last_seen) <= after
    }

    /// Returns the line with which the log continues, dated at the earliest time at which the server can have died.
    pub(super) fn death(&self, logs: &[Log]) -> Option<Moment> {
        let Moment { position, at, .. } = self.resumed?;
        let printed = position.time?;
        let time = Timestamp { time: printed.time.checked_sub_signed(at? - self.last_seen)?, ..printed };
        Some(Moment::new(logs, self.log, LinePosition { time: Some(time), ..position }))
    }
}

/// Returns whether the last run before `next` may have ended without a shutdown. `process` is the last one in the log.
fn may_have_ended_uncleanly(process: &ServerProcess, next: &ServerProcess) -> bool {
    match process.ending {
        ProcessEnding::Killed => true,
        ProcessEnding::Shutdown => {
            process.is_followed_by_boot() || next.follows_unclean_end || next.ending == ProcessEnding::Recovery
        }
        _ => false,
    }
}

impl NodeHistory<'_> {
    /// Iterates over the lost tails of the node's log, oldest first. A log that does not continue may only be an old
    /// copy, unless it was collected from a host without a running server.
    pub fn lost_tails(&self) -> impl DoubleEndedIterator<Item = &LostTail> {
        self.lost_tails.iter().filter(|tail| tail.resumed.is_some() || self.live.is_not_running())
    }

    /// Returns the lost tail in which the node was last a member, if it has not served clients since.
    pub fn final_lost_tail(&self) -> Option<&LostTail> {
        let last_return = self.outages.iter().rev().find_map(|outage| outage.end?.at);
        self.lost_tails().next_back().filter(|tail| last_return <= Some(tail.last_seen))
    }
}

impl ClusterModel<'_> {
    /// Returns the earliest cluster time at which an outage can have begun. If only an observation or the next start shows
    /// that the server had ended, that is its last sign of life.
    pub fn earliest_start(&self, node: &NodeHistory<'_>, outage: &Outage) -> Option<NaiveDateTime> {
        if outage.start.is_after_log() {
            let last_line = self.log_of(node).and_then(Log::end_time);
            return last_line.max(node.final_lost_tail().map(|tail| tail.last_seen)).or(outage.start.at);
        }
        let is_noticed_by_peer = node.log != Some(outage.start.log);
        outage.not_before.filter(|_| !is_noticed_by_peer).or(outage.start.at)
    }

    /// Returns the latest cluster time at which an outage can have begun. It is later than its start if the server died
    /// and neither a peer nor its supervisor noticed.
    pub fn latest_start(&self, node: &NodeHistory<'_>, outage: &Outage) -> Option<NaiveDateTime> {
        let intervals = node.intervals_of(outage);
        let (first, log) = (intervals.first()?, &self.logs[outage.start.log]);
        let absent_at = |process: &ServerProcess| log.cluster_time(process.absence.as_ref()?.line.position.time);
        let latest = match (first.state, first.basis) {
            (OperationalState::Killed, Basis::OwnLog) => {
                self.process_of(first).and_then(absent_at).or_else(|| intervals.get(1)?.start.at)
            }
            (OperationalState::Down, Basis::Live) => {
                let collected_at = log.cluster_time(self.coverage()[outage.start.log.index()].until);
                log.processes.last().and_then(absent_at).or(collected_at)
            }
            _ => None,
        };
        latest.max(outage.start.at)
    }
}

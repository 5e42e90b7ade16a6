//! Finds the servers that ended without logging it: their logs stop, while those of their peers continue.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_log::parse::vocabulary::ProcessEnding;

use super::{ClusterModel, Moment, NodeHistory};
use crate::ids::{ClusterId, LogId};
use crate::log::Log;
use crate::process::LinePosition;
use crate::state::OperationalState;
use crate::thresholds::{CLOCK_SKEW, EvsTimeouts};

/// The end of a log whose last server process neither shut down nor logged a failure.
#[derive(Clone, Copy, Debug)]
pub struct SilentEnd {
    /// The last matching line, with the last time of the log.
    pub last_line: LinePosition,
    /// The peers lost the node after that line. Otherwise the log may only be an older copy.
    pub is_lost_by_peers: bool,
}

/// A server that ended without logging it, long after its last line.
pub(super) struct IdleDeath {
    pub log: LogId,
    /// The cluster time of its last line.
    pub last_line: NaiveDateTime,
    /// The cluster time at which a peer lost it, or last saw it.
    pub noticed: NaiveDateTime,
}

impl ClusterModel<'_> {
    /// Returns the end of a log if its last process has no recorded end while the logs of its peers continue.
    pub fn silent_end(&self, log: LogId) -> Option<SilentEnd> {
        self.silent_ends.get(&log).copied()
    }

    /// Returns the line of a peer which shows that an unreachable node accepts connections without answering them, as a
    /// frozen server does.
    pub fn sign_of_freeze(&self, node: &NodeHistory<'_>) -> Option<Moment> {
        let lost = node.current().filter(|current| current.state == OperationalState::Unreachable)?;
        let host = self.address_seen_by_peers(node)?;
        let mut peers = self.nodes_of(node.cluster).filter(|peer| peer.name != node.name);
        // Servers on one host differ only in their ports.
        if peers.any(|peer| self.address_seen_by_peers(peer) == Some(host)) {
            return None;
        }
        // A peer that installs the next view first does not wait for its own attempt to time out.
        let mut witnesses = [lost.start.log].into_iter().chain(self.nodes_of(node.cluster).filter_map(|peer| peer.log));
        witnesses.find_map(|witness| {
            let position = self.logs[witness].membership.unanswered_links.accepted_without_reply(host)?;
            Some(Moment::new(self.logs, witness, position))
                .filter(|line| line.at >= lost.not_before.map(|at| at - CLOCK_SKEW))
        })
    }

    /// Returns how a server process ended, and the line that shows it. `index` is its position in [`Log::processes`].
    /// Unlike the fields of the process, the result includes a [`SilentEnd`].
    pub fn process_end(&self, log: LogId, index: usize) -> (ProcessEnding, Option<LinePosition>) {
        let processes = &self.logs[log].processes;
        match self.silent_end(log) {
            Some(end) if index + 1 == processes.len() => (ProcessEnding::Silent, Some(end.last_line)),
            _ => processes.get(index).map_or((ProcessEnding::Running, None), |process| (process.ending, process.ended)),
        }
    }

    /// Finds the result of [`Self::silent_end`] for all logs. A log that ends with an error is not silent: that server
    /// aborted, even if it did not log so.
    pub(super) fn find_silent_ends(&self) -> BTreeMap<LogId, SilentEnd> {
        let mut cluster_ends: BTreeMap<ClusterId, Option<NaiveDateTime>> = BTreeMap::new();
        // The log of a host or of Pacemaker continues while a server is idle, so only server logs are compared.
        let is_server_log =
            |log: &&Log| log.last_process().is_some() || log.files.iter().any(|file| file.prefixed_lines > 0);
        for log in self.nodes().filter_map(|node| self.log_of(node)).filter(is_server_log) {
            let end = cluster_ends.entry(log.cluster).or_default();
            *end = log.end_time().max(*end);
        }

        let mut silent = BTreeMap::new();
        for node in self.nodes() {
            let Some(id) = node.log else { continue };
            let cluster_end = cluster_ends.get(&self.logs[id].cluster).copied().flatten();
            if let Some(end) = self.find_silent_end(node, id, cluster_end) {
                silent.insert(id, end);
            }
        }
        silent
    }

    /// Returns the silent end of the log `id` of `node`. `cluster_end` is the latest time in its cluster's server logs.
    fn find_silent_end(
        &self,
        node: &NodeHistory<'_>,
        id: LogId,
        cluster_end: Option<NaiveDateTime>,
    ) -> Option<SilentEnd> {
        let log = &self.logs[id];
        let (process, log_end) = log.processes.last().zip(log.end_time())?;
        let (file, line, text) = log.last_line.as_ref()?;
        let is_running = process.is_running() && process.availability.last().is_some();
        let last_level = parse_line_prefix(text).and_then(|prefix| prefix.level);
        if !is_running || log.is_growing || last_level == Some(Level::Error) {
            return None;
        }

        let mut later =
            node.intervals.iter().rev().take_while(|interval| interval.start.at > Some(log_end + CLOCK_SKEW));
        let is_lost =
            later.any(|interval| interval.state.has_ended() || interval.state == OperationalState::Disconnected);
        let peers_continue = cluster_end >= Some(log_end + EvsTimeouts::of(log).suspect * 2);
        if !is_lost && !peers_continue {
            return None;
        }

        // A forced bootstrap lists the other component as lost, which does not show that its servers died.
        let is_older_side = self.ongoing_splits.iter().any(|split| split.older == id.index());
        // A member that has announced its departure has only lost the end of its log.
        let has_left = node.departure() == Some(OperationalState::Disconnected);
        let last_line = LinePosition { file: *file, line: *line, time: log.last_time };
        Some(SilentEnd { last_line, is_lost_by_peers: is_lost && !is_older_side && !has_left })
    }

    /// Finds the servers that had been idle for some time when their peers lost them, or whose logs lost their tail.
    pub(super) fn idle_deaths(&self) -> Vec<IdleDeath> {
        let mut deaths = Vec::new();
        for node in self.nodes() {
            let Some((id, log)) = node.log.zip(self.log_of(node)) else { continue };
            for tail in node.lost_tails() {
                deaths.push(IdleDeath { log: id, last_line: tail.from, noticed: tail.last_seen });
            }
            for interval in node.intervals.iter().filter(|interval| interval.state.has_ended()) {
                if let Some((last_line, noticed)) = interval.not_before.zip(interval.start.at)
                    && noticed - last_line > EvsTimeouts::of(log).impact_window()
                {
                    deaths.push(IdleDeath { log: id, last_line, noticed });
                }
            }
        }
        deaths
    }
}

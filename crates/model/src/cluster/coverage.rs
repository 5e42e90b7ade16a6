//! Determines what the evidence covers: the period of each log, the lines that it lacks, and the members that no input
//! shows.
//!
//! Less evidence may make an answer less certain, but never certain of something else. Every statement that something
//! did not happen therefore depends on a query in this module. A healthy server logs nothing, so a quiet log is not a gap.

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::GaleraId;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::table::RuleTable;

use super::{ClusterModel, Moment, NodeHistory};
use crate::identity::id::first_group;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::log::Log;
use crate::process::ServerProcess;
use crate::state::OperationalState;
use crate::thresholds::{EvsTimeouts, LATE_LOG_START};

/// Limits the missing rotation numbers per log, because a file name can contain any number.
const MAX_MISSING_ROTATIONS: usize = 8;

/// The period that one log covers, and what is missing from it.
#[derive(Debug)]
pub struct Coverage {
    pub log: LogId,
    /// The time up to which the log is known to have every line: that of its collection, or else of its last line. It
    /// has the form of the log's own timestamps.
    pub until: Option<Timestamp>,
    /// The log is an older copy, because a peer saw its node as a member after its last line.
    pub is_outdated: bool,
    /// The cluster time at which the log begins, if its server may already have been running.
    pub late_start: Option<NaiveDateTime>,
    /// The cluster time at which the log stops without a shutdown, if the logs of its peers continue.
    pub early_end: Option<NaiveDateTime>,
    /// The first rotation numbers that are missing between the lowest and the highest file given.
    pub missing_rotations: Vec<u32>,
    /// Number of lines that journald's rate limit dropped.
    pub suppressed_lines: u64,
    /// The time of journald's last notice of dropped lines, as printed.
    pub last_suppression: Option<Timestamp>,
    /// The last event that was discarded to limit memory use although it may concern the data.
    pub discarded_until: Option<Moment>,
}

impl<'a> ClusterModel<'a> {
    /// Returns the coverage of each log, in the order of the logs.
    pub fn coverage(&self) -> &[Coverage] {
        self.coverage.get_or_init(|| {
            let outdated = self.nodes_with_stale_logs();
            logs_with_ids(self.logs).map(|(id, log)| self.coverage_of(id, outdated.contains(&log.name()))).collect()
        })
    }

    /// Returns the latest time that any input covers, as a report shows it.
    pub fn evidence_end(&self) -> Option<Timestamp> {
        let latest =
            self.coverage().iter().max_by_key(|coverage| self.logs[coverage.log].cluster_time(coverage.until))?;
        Some(self.logs[latest.log].report_time(latest.until?))
    }

    /// Returns the cluster time up to which the log of `line` would show a repetition of that line.
    pub fn observed_until(&self, line: Moment) -> Option<NaiveDateTime> {
        let Coverage { until, is_outdated, last_suppression, .. } = self.coverage()[line.log.index()];
        let log = &self.logs[line.log];
        if log.cluster_time(last_suppression) > line.at {
            return line.at;
        }
        let own_end = log.cluster_time(until);
        if is_outdated { own_end } else { own_end.max(self.end_time()) }
    }

    /// Returns whether something shows that the node served clients after the cluster time `at`, and still does.
    pub fn is_seen_serving_after(&self, node: &NodeHistory<'_>, at: NaiveDateTime) -> bool {
        let last_sign = self.log_of(node).and_then(Log::end_time).max(node.current().and_then(|last| last.start.at));
        node.is_serving() && (node.live.status().is_some() || last_sign > Some(at))
    }

    /// Returns whether the node is out of service, and its log begins in the middle of a run long after it left. Its
    /// server may have served in another primary component since.
    pub fn begins_after_departure(&self, node: &NodeHistory<'_>) -> bool {
        let Some((log, outage)) = self.log_of(node).zip(node.open_outage()) else { return false };
        let begins = log.cluster_time(log.files.iter().find_map(|file| file.first_time));
        let has_start = log.dropped_starts > 0 || log.processes.iter().any(|process| process.start_seen);
        !has_start && outage.start.at.zip(begins).is_some_and(|(left, begins)| begins > left + LATE_LOG_START)
    }

    /// Returns whether the node's log shows it leaving a primary component that a peer continued, and no later one. A
    /// rotated log of that kind has all that matters about the node's data, although it has no position.
    pub(super) fn begins_with_departure(&self, node: &NodeHistory<'_>) -> bool {
        let (Some(own_log), [outage]) = (self.log_of(node), &node.outages[..]) else { return false };
        let Some(left) = outage.start.at.filter(|_| outage.end.is_none()) else { return false };
        let is_own_line = Some(outage.start.log) == node.log;
        let peers = self.nodes_of(node.cluster).filter(|peer| peer.name != node.name);
        is_own_line
            && peers.filter_map(|peer| self.log_of(peer)).any(|log| {
                log.membership.views().any(|(record, view)| {
                    let at = log.cluster_time(record.position.time);
                    let is_near = at.is_some_and(|at| (at - left).abs() <= EvsTimeouts::of(log).inactive);
                    view.is_primary
                        && is_near
                        && view.departures.iter().any(|lost| own_log.identity.is_own_id(&lost.id))
                })
            })
    }

    /// Returns how many members of the last primary component are known only by their UUID, or `None` if no log lists
    /// the members of that component.
    pub fn unnamed_members(&self, cluster: ClusterId) -> Option<usize> {
        let logs = Vec::from_iter(self.nodes_of(cluster).filter_map(|node| self.log_of(node)));
        let (mut unnamed, mut is_listed) = (BTreeSet::new(), false);
        for log in &logs {
            // A view without quorum lists the other members as departed, even if the log begins after the primary view.
            for (_, view) in log.membership.views().rev() {
                let departed = view.departures.iter().map(|departure| &departure.id).filter(|_| !view.is_primary);
                let ids = Vec::from_iter(view.members.iter().chain(departed));
                is_listed |= if view.is_primary { !ids.is_empty() } else { !view.departures.is_empty() };

                // A node has a new UUID after a restart, so one that has joined no primary component may be known already.
                let may_be_new =
                    |id| !view.is_primary && (view.members.contains(id) || has_met_without_quorum(log, id));
                for id in ids.into_iter().filter(|id| !may_be_new(id)) {
                    if self.name_of_id(log, id).is_none() && !logs.iter().any(|own| own.identity.is_own_id(id)) {
                        unnamed.insert(first_group(id));
                    }
                }

                if view.is_primary {
                    break;
                }
            }
        }
        is_listed.then_some(unnamed.len())
    }

    /// Returns the nodes that may be primary in a component that no log shows. A peer has lost them and has stayed
    /// primary without quorum, so they may have done the same, and their own evidence ends before that.
    pub fn unseen_split_sides(&self, cluster: ClusterId) -> Vec<&NodeHistory<'a>> {
        if !self.nodes_of(cluster).filter_map(|node| self.log_of(node)).any(Log::has_allowed_split_brain) {
            return Vec::new();
        }
        let is_unseen = |node: &&NodeHistory<'_>| match node.log {
            None => !node.is_serving(),
            Some(_) => node.present_state() == Some(OperationalState::Unreachable) && node.live.collection.is_none(),
        };
        self.nodes_of(cluster).filter(|node| !node.is_arbitrator).filter(is_unseen).collect()
    }

    /// Returns the cluster time before which server processes or the lines of errors were discarded to limit memory use,
    /// or `None` if all are retained.
    pub fn forgotten_until(&self, table: &RuleTable) -> Option<NaiveDateTime> {
        let mut until = None;
        for (log_id, log) in logs_with_ids(self.logs) {
            let omitted = log.omissions.periods_without_states().last();
            until = until.max(omitted.map(|period| log.clock.correct(period.end)));

            for id in self.match_ids(log_id) {
                let Some(bursts) = self.bursts(log_id, id).filter(|bursts| bursts.has_dropped) else { continue };
                let rule = table.rule(id).map(|compiled| &compiled.rule);
                if rule.is_some_and(|rule| rule.role == Role::Cause && rule.severity >= Severity::Error) {
                    let after_gap = bursts.list.iter().rfind(|burst| burst.dropped_before > 0 && !burst.is_repetition);
                    until = until.max(after_gap.and_then(|burst| burst.first.instant()));
                }
            }
        }
        until
    }

    /// Returns the value of [`Coverage::discarded_until`].
    pub(super) fn discarded_until(&self, log: LogId) -> Option<Moment> {
        self.logs[log].event_log.gap_end.map(|position| Moment::new(self.logs, log, position))
    }

    fn coverage_of(&self, id: LogId, is_outdated: bool) -> Coverage {
        let log = &self.logs[id];
        let is_silent = self.silent_end(id).is_some();
        let first_time = log.cluster_time(log.files.iter().find_map(|file| file.first_time));
        let (suppressed_lines, last_suppression) = log.event_log.suppressed;

        Coverage {
            log: id,
            until: log.last_time.into_iter().chain(self.collection_time_of_log(id)).max_by_key(Timestamp::utc_or_local),
            is_outdated,
            late_start: first_time.filter(|_| self.log_starts_mid_run(id)),
            early_end: log.end_time().filter(|_| is_silent),
            missing_rotations: missing_rotations(log),
            suppressed_lines,
            last_suppression,
            discarded_until: self.discarded_until(id),
        }
    }

    /// Returns the time at which `collect` read a log, in the form of the log's own timestamps.
    fn collection_time_of_log(&self, id: LogId) -> Option<Timestamp> {
        let collected_at = self.node_of_log(id)?.live.collection?.at?;
        // A server that logs no time zone uses that of its host.
        Some(match self.logs[id].last_time?.offset {
            Some(_) => collected_at,
            None => Timestamp::local(collected_at.time),
        })
    }

    /// Returns whether the first server in a log may already have been running when the log begins.
    fn log_starts_mid_run(&self, id: LogId) -> bool {
        let log = &self.logs[id];
        let is_first_silent = self.silent_end(id).is_some() && log.processes.len() == 1;
        let was_running = |process: &ServerProcess| process.synced || process.ending != ProcessEnding::Running;
        // A position recovery precedes a start, and is no sign of a running server.
        let first = log.processes.first().filter(|process| !process.is_auxiliary());

        // The start of garbd begins no new process, and shows only in its first state.
        let first_state = first.and_then(|process| process.availability.changes.first());
        let has_arbitrator_start = log.is_arbitrator()
            && first_state.is_some_and(|first| first.state == OperationalState::Joining && !first.in_primary);

        (is_first_silent || first.is_some_and(was_running)) && !has_arbitrator_start
    }
}

/// Returns the value of [`Coverage::missing_rotations`].
fn missing_rotations(log: &Log) -> Vec<u32> {
    let rotations: Vec<u32> = log.files.iter().map(|file| file.rotation).collect();
    let lowest = rotations.iter().copied().min().unwrap_or(0);
    let highest = rotations.iter().copied().max().unwrap_or(0);
    (lowest..highest).filter(|number| !rotations.contains(number)).take(MAX_MISSING_ROTATIONS).collect()
}

/// Returns whether a log has a primary view, and a later view without quorum has the member `id`.
fn has_met_without_quorum(log: &Log, id: &GaleraId) -> bool {
    let views = || log.membership.views().rev().map(|(_, view)| view);
    views().any(|view| view.is_primary)
        && views().take_while(|view| !view.is_primary).any(|view| view.members.contains(id))
}

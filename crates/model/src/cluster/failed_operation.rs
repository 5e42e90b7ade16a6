//! Finds the errors with which the last start of a node has failed, or with which the node has left the cluster.
//!
//! A server stops at the first error that it cannot tolerate, and logs the consequences within seconds. An earlier error is
//! one that it has survived, so only the last group of errors counts.

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_log::parse::syscall::FailedCall;
use galera_rca_rules::table::RuleTable;

use super::{ClusterModel, NodeHistory, StateInterval};
use crate::log::Log;
use crate::state::OperationalState;
use crate::thresholds::SAME_EVENT_WINDOW;
use crate::unusual::{LineClass, UnusualLine, UnusualLines};

/// The longest time between an error and the next line about the same failure.
const MAX_GAP: TimeDelta = TimeDelta::seconds(5);

/// The number of lines after the first error in which its path or its errno may follow.
const MAX_LINES_OF_CALL: usize = 5;

/// The errors after which a start continues, without a log file or a plugin (`sql/log.cc`, `sql/sql_plugin.cc`).
const TOLERATED_ERRORS: [&str; 3] = ["Turning logging off", "Can't open shared library", "Couldn't load plugin"];

/// The errors of one node during a failed start or state transfer.
#[derive(Clone, Debug)]
pub struct FailedOperation<'a> {
    /// The node that has logged the errors.
    pub node: &'a str,
    /// The node that is out of service because of them, if that is another one. `node` is then its possible donor.
    pub joiner: Option<&'a str>,
    pub log: &'a Log,
    /// The cluster time of the earliest line that has one.
    pub began: Option<NaiveDateTime>,
    /// Oldest first. Never empty.
    lines: Vec<UnusualLine>,
}

impl<'a> FailedOperation<'a> {
    /// Returns the failed operation of each node that is failing, and those of the members that it has asked for a transfer.
    pub fn find_all(table: &RuleTable, model: &'a ClusterModel<'_>) -> Vec<Self> {
        let failing = Vec::from_iter(model.nodes().filter(|node| model.is_failing(node) && !node.is_arbitrator));
        if failing.is_empty() {
            return Vec::new();
        }

        let (unusual, mut operations) = (UnusualLines::new(table, model.logs()), Vec::new());
        for node in failing {
            let Some(own) = Self::of_failing_node(node, model, &unusual) else { continue };
            if model.has_requested_transfer(node) {
                operations.extend(own.of_donors(model, &unusual));
            }
            tracing::info!(
                "the first error of {} is in line {}: {:?}",
                own.node,
                own.first_error().line.position.line,
                own.failed_call()
            );
            operations.push(own);
        }
        operations
    }

    /// Returns the errors that the donors of this joiner have logged during its failed transfer.
    fn of_donors(&self, model: &'a ClusterModel<'_>, unusual: &UnusualLines<'_>) -> Vec<Self> {
        let Some(began) = self.began else { return Vec::new() };
        let (since, until) = (Some(began - SAME_EVENT_WINDOW), Some(began + MAX_GAP));

        let mut operations = Vec::new();
        for member in model.nodes().filter(|member| member.is_serving()) {
            let requested = self.log.processes.last().and_then(|last| self.log.cluster_time(last.started?.time));
            let is_transfer = |interval: &&StateInterval| {
                interval.state == OperationalState::Donor
                    && interval.start.at <= until
                    && interval.start.at >= requested
            };
            let (Some(transfer), Some(log)) = (member.intervals.iter().rfind(is_transfer), model.log_of(member)) else {
                continue;
            };
            let mut lines = unusual.of(log, since.max(transfer.start.at));
            lines.retain(|found| log.cluster_time(found.line.position.time) <= until);
            operations.extend(Self::new(member.name, log, lines).map(|own| Self { joiner: Some(self.node), ..own }));
        }
        operations
    }

    fn of_failing_node(
        node: &NodeHistory<'a>,
        model: &'a ClusterModel<'_>,
        unusual: &UnusualLines<'_>,
    ) -> Option<Self> {
        let log = model.log_of(node)?;
        let out_since = node.open_outage()?.start.at;
        let mut lines = unusual.of_last_start(log, out_since.map(|at| at - SAME_EVENT_WINDOW));
        let time = |found: &UnusualLine| log.cluster_time(found.line.position.time).filter(|_| found.is_dated);

        let last_error = lines.iter().rposition(|found| found.class != LineClass::FollowsError).unwrap_or(0);
        let (mut first, mut next_time) = (last_error, lines.get(last_error..)?.iter().find_map(time));
        for (index, found) in lines[..last_error].iter().enumerate().rev() {
            if time(found).zip(next_time).is_some_and(|(own, next)| next - own > MAX_GAP) {
                break;
            }
            (first, next_time) = (index, time(found).or(next_time));
        }

        // An error that neither the end of the server nor a change of its state follows is not why the node is out.
        let logged = lines.get(last_error).and_then(time);
        let is_near = |at: Option<NaiveDateTime>| logged.zip(at).is_some_and(|(own, at)| (at - own).abs() <= MAX_GAP);
        let failed_state = node.current().filter(|current| current.state != OperationalState::Stopped);
        let has_effect = lines
            .iter()
            .any(|found| found.class == LineClass::FollowsError && (logged.is_none() || is_near(time(found))))
            || is_near(failed_state.and_then(|current| current.start.at))
            || (logged > out_since && node.live.is_not_running() && is_near(log.end_time()));
        Self::new(node.name, log, lines.split_off(first)).filter(|_| has_effect)
    }

    fn new(node: &'a str, log: &'a Log, mut lines: Vec<UnusualLine>) -> Option<Self> {
        let is_tolerated = |found: &UnusualLine| {
            TOLERATED_ERRORS.iter().any(|text| String::from_utf8_lossy(found.message()).contains(text))
        };
        let has_later_error =
            |index: &usize| lines[index + 1..].iter().any(|later| later.class != LineClass::FollowsError);
        let last_tolerated = lines.iter().rposition(is_tolerated).filter(has_later_error);
        lines.drain(..last_tolerated.map_or(0, |index| index + 1));

        let dated = lines.iter().filter(|found| found.is_dated);
        let began = dated.filter_map(|found| log.cluster_time(found.line.position.time)).min();
        (!lines.is_empty()).then_some(Self { node, joiner: None, log, began, lines })
    }

    /// Returns its unusual lines, oldest first.
    pub fn lines(&self) -> &[UnusualLine] {
        &self.lines
    }

    /// Returns the line that says best what has failed: the first error, else the first unknown line of a script, else
    /// the first warning, else the first line.
    pub fn first_error(&self) -> &UnusualLine {
        &self.lines[self.index_of_first_error()]
    }

    /// Returns what the first error says about a system call. The next lines supply a missing path or errno.
    pub fn failed_call(&self) -> FailedCall {
        let mut call = FailedCall::read(self.first_error().message());
        // Only the server and its engines divide one error among several lines.
        let later_lines = self.lines[self.index_of_first_error() + 1..].iter().take(MAX_LINES_OF_CALL);
        for found in later_lines.filter(|found| found.level.is_some()) {
            let later = FailedCall::read(found.message());
            match (&call.path, call.errno) {
                (None, Some(errno)) if later.path.is_some() && later.errno.is_none_or(|own| own == errno) => {
                    (call.operation, call.path) = (later.operation, later.path);
                }
                (Some(_), None) if later.path.is_none() => call.errno = later.errno,
                _ => {}
            }
        }
        call
    }

    fn index_of_first_error(&self) -> usize {
        let rank = |found: &UnusualLine| match (found.class, found.level) {
            (LineClass::FollowsError, Some(Level::Error)) if FailedCall::read(found.message()).errno.is_some() => 0,
            (LineClass::FollowsError, _) => 3,
            (_, Some(Level::Error)) | (LineClass::Known, None) => 0,
            (_, None) => 1,
            _ => 2,
        };
        (0..self.lines.len()).min_by_key(|index| rank(&self.lines[*index])).unwrap_or_default()
    }
}

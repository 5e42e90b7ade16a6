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
            own.log_first_error();
            operations.push(own);
        }
        operations
    }

    /// Logs where the first error is. The path and the address of its call are left out, because a tracing event must
    /// not contain a value from a log line.
    fn log_first_error(&self) {
        let FailedCall { operation, errno, .. } = self.failed_call();
        let line = self.first_error().line.position.line;
        tracing::info!("the first error of {} is in line {line}: operation {operation:?}, errno {errno:?}", self.node);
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

    /// Returns the last group of errors of a node that is out of service, or `None` if it has none or they had no
    /// effect.
    fn of_failing_node(
        node: &NodeHistory<'a>,
        model: &'a ClusterModel<'_>,
        unusual: &UnusualLines<'_>,
    ) -> Option<Self> {
        let log = model.log_of(node)?;
        let out_since = node.open_outage()?.start.at;
        let mut lines = unusual.of_last_start(log, out_since.map(|at| at - SAME_EVENT_WINDOW));

        let last_error = lines.iter().rposition(|found| found.class != LineClass::FollowsError).unwrap_or(0);
        let error_time = own_time(log, lines.get(last_error)?);
        if !has_effect(node, log, &lines, error_time, out_since) {
            return None;
        }

        let first = start_of_group(log, &lines, last_error);
        Self::new(node.name, log, lines.split_off(first))
    }

    /// Creates an operation from `lines`, or returns `None` if there are none.
    ///
    /// If another error follows the last of the [`TOLERATED_ERRORS`], the server has survived everything up to and
    /// including the tolerated one, so those lines are dropped.
    fn new(node: &'a str, log: &'a Log, mut lines: Vec<UnusualLine>) -> Option<Self> {
        let is_tolerated = |found: &UnusualLine| {
            TOLERATED_ERRORS.iter().any(|text| String::from_utf8_lossy(found.message()).contains(text))
        };
        let has_later_error =
            |index: &usize| lines[index + 1..].iter().any(|later| later.class != LineClass::FollowsError);
        let last_tolerated = lines.iter().rposition(is_tolerated).filter(has_later_error);
        lines.drain(..last_tolerated.map_or(0, |index| index + 1));

        let began = lines.iter().filter_map(|found| own_time(log, found)).min();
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
        (0..self.lines.len()).min_by_key(|index| LineRank::of(&self.lines[*index])).unwrap_or_default()
    }
}

/// How well a line says what has failed, best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum LineRank {
    /// An error of the server, or a line of a script that a rule knows.
    Error,
    UnknownScriptLine,
    /// A warning or a note.
    Warning,
    /// A line that reports only that an earlier step has failed.
    Consequence,
}

impl LineRank {
    fn of(line: &UnusualLine) -> Self {
        let has_errno = || FailedCall::read(line.message()).errno.is_some();
        match (line.class, line.level) {
            (LineClass::FollowsError, Some(Level::Error)) if has_errno() => Self::Error,
            (LineClass::FollowsError, _) => Self::Consequence,
            (_, Some(Level::Error)) | (LineClass::Known, None) => Self::Error,
            (_, None) => Self::UnknownScriptLine,
            _ => Self::Warning,
        }
    }
}

/// Returns the cluster time of a line, or `None` if it has no timestamp of its own.
fn own_time(log: &Log, line: &UnusualLine) -> Option<NaiveDateTime> {
    log.cluster_time(line.line.position.time).filter(|_| line.is_dated)
}

/// Returns the index of the earliest line from which no pause up to the one at `last_error` exceeds [`MAX_GAP`].
fn start_of_group(log: &Log, lines: &[UnusualLine], last_error: usize) -> usize {
    let mut next_time = lines.iter().skip(last_error).find_map(|line| own_time(log, line));
    for (index, line) in lines.iter().enumerate().take(last_error).rev() {
        let Some(time) = own_time(log, line) else { continue };
        if next_time.is_some_and(|next| next - time > MAX_GAP) {
            return index + 1;
        }
        next_time = Some(time);
    }
    0
}

/// Returns whether an abort, a change of state or the end of the server accompanies the last error, which was logged at
/// `error_time`. Otherwise that error is not why the node is out.
fn has_effect(
    node: &NodeHistory<'_>,
    log: &Log,
    lines: &[UnusualLine],
    error_time: Option<NaiveDateTime>,
    out_since: Option<NaiveDateTime>,
) -> bool {
    let mut consequences = lines.iter().filter(|line| line.class == LineClass::FollowsError);
    let Some(error_time) = error_time else { return consequences.next().is_some() };
    let is_near = |time: Option<NaiveDateTime>| time.is_some_and(|time| (time - error_time).abs() <= MAX_GAP);

    let has_consequence = consequences.any(|line| is_near(own_time(log, line)));
    let has_changed_state =
        node.current().is_some_and(|current| current.state != OperationalState::Stopped && is_near(current.start.at));
    let is_during_outage = out_since.is_none_or(|since| error_time > since);
    let has_ended_server = is_during_outage && node.live.is_not_running() && is_near(log.end_time());
    has_consequence || has_changed_state || has_ended_server
}

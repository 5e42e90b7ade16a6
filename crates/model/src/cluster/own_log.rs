//! Converts the server processes of a node's own logs to state intervals.

use std::borrow::Cow;

use chrono::NaiveDateTime;
use galera_rca_log::parse::vocabulary::ProcessEnding;

use super::moment::Moment;
use super::node::{Basis, NodeHistory, StateInterval};
use crate::availability::StateChange;
use crate::ids::LogId;
use crate::log::Log;
use crate::process::{LinePosition, ServerProcess};
use crate::state::OperationalState;

/// A state with its line and a description of that line.
type LoggedState = (OperationalState, LinePosition, Cow<'static, str>);

/// Returns the intervals that the logs of one node prove, in chronological order, and records the node's entries into
/// primary components and its SSTs. Logs in newest-first order are ignored.
pub(super) fn own_intervals(logs: &[Log], own_logs: &[LogId], node: &mut NodeHistory<'_>) -> Vec<StateInterval> {
    let mut ordered: Vec<(Option<NaiveDateTime>, StateInterval)> = Vec::new();
    for &id in own_logs.iter().filter(|&&id| !logs[id].is_reversed()) {
        let log = &logs[id];
        // The lines of one log stay in their order even if its clock was set back.
        let mut latest = None;
        for process in log.processes.iter() {
            // A rotation has removed the end of the last server, but a recovery needs a stopped one.
            let is_only_evidence =
                ordered.is_empty() && process.number + 1 == log.process_count() && own_logs.len() == 1;
            if is_only_evidence && let Some(down) = recovery_interval(logs, id, process) {
                ordered.push((down.start.at, down));
            }

            // The start that a package makes is no outage of the node.
            if process.is_auxiliary() || (process.is_unused && process.number + 1 < log.process_count()) {
                continue;
            }

            let moment = |position| Moment::new(logs, id, position);
            let entries = process.availability.changes.iter().filter(|change| change.in_primary);
            node.primary_entries.extend(entries.map(|change| moment(change.position)));
            node.ssts.extend(process.availability.sst_received.map(moment));

            for (state, position, reason) in process_states(log, process) {
                let start = moment(position);
                // The return to service that followed is not kept.
                if !state.is_available() && start.at.is_some_and(|at| log.omits_states_at(at)) {
                    continue;
                }
                let interval = StateInterval {
                    state,
                    start,
                    reason,
                    basis: Basis::OwnLog,
                    process: Some(process.number),
                    not_before: start.at,
                };
                latest = latest.max(start.at);
                ordered.push((latest, interval));
            }
        }
    }

    ordered.sort_by_key(|(time, _)| *time);
    ordered.into_iter().map(|(_, interval)| interval).collect()
}

/// Returns the interval in which the server is down, if `process` is a recovery of its position that has ended.
fn recovery_interval(logs: &[Log], id: LogId, process: &ServerProcess) -> Option<StateInterval> {
    let end = process.ended.filter(|_| process.ending == ProcessEnding::Recovery)?;
    let start = Moment::new(logs, id, end);
    Some(StateInterval {
        state: OperationalState::Down,
        start,
        reason: "Recovered position".into(),
        basis: Basis::OwnLog,
        process: None,
        not_before: start.at,
    })
}

/// Returns the states of one process in log order.
fn process_states(log: &Log, process: &ServerProcess) -> Vec<LoggedState> {
    let mut states: Vec<LoggedState> = Vec::new();
    for change in &process.availability.changes {
        let state = if is_stop_of_arbitrator(log, process, change) {
            // Leaving the group passes through a non-primary view.
            states.pop_if(|(state, position, _)| {
                *state == OperationalState::NonPrimary && are_within_a_second(*position, change.position)
            });
            OperationalState::Stopped
        } else {
            state_after_change(log, process, change)
        };
        states.push((state, change.position, change.reason.into()));
    }

    if let Some((notice, lines)) = log.hidden_state(process).filter(|_| !process.has_ended() && !process.stopping) {
        states.push((OperationalState::Unknown, notice, format!("Suppressed {lines} messages").into()));
    }

    if let Some(request) = process.shutdown_requested {
        let is_complete = process.ending == ProcessEnding::Shutdown;
        let state = if is_complete { OperationalState::Stopped } else { OperationalState::Stopping };
        states.push((state, request, "Normal shutdown".into()));
    }

    if let Some(exit) = &process.absence
        && process.is_running()
        && process.has_reported_exit()
        && process.synced
    {
        states.push((OperationalState::Killed, exit.line.position, "exit without a shutdown".into()));
    }

    states.extend(final_state(process));
    states
}

/// Returns the state that a change of the provider's state shows.
fn state_after_change(log: &Log, process: &ServerProcess, change: &StateChange) -> OperationalState {
    if change.state == OperationalState::Synced && log.is_standalone(process) {
        return OperationalState::Standalone;
    }

    // A server cannot join before it has loaded its provider. `sort` has then reordered the lines of one second, and
    // those of an earlier process may have ended up here.
    let is_reordered = |loaded: LinePosition| has_joined_before(process, loaded) && loaded.time == change.position.time;
    let is_misplaced = process.start_seen && process.provider_loaded.is_some_and(is_reordered);
    if is_misplaced && change.state.is_available() { OperationalState::Unknown } else { change.state }
}

/// Returns the state in which a process has ended, unless its shutdown request shows that already.
fn final_state(process: &ServerProcess) -> Option<LoggedState> {
    let end = process.ended?;
    Some(match process.ending {
        ProcessEnding::Shutdown if !process.stopping => (OperationalState::Stopped, end, "Shutdown complete".into()),
        ProcessEnding::Abort => (OperationalState::Aborted, end, "Aborting".into()),
        ProcessEnding::Crash => {
            let reason = format!("got signal {}", process.signal().unwrap_or_default());
            (OperationalState::Crashed, end, reason.into())
        }
        ProcessEnding::Killed => (OperationalState::Killed, end, "started again without a shutdown".into()),
        _ => return None,
    })
}

/// Returns whether garbd has left the group without an error. It logs no shutdown, and leaves only if it gets a signal.
fn is_stop_of_arbitrator(log: &Log, process: &ServerProcess, change: &StateChange) -> bool {
    let has_error = || log.errors.iter().any(|error| are_within_a_second(error.position, change.position));
    process.availability.is_arbitrator && change.state == OperationalState::Disconnected && !has_error()
}

/// Returns whether two lines of one log are at most a second apart, or have no times.
fn are_within_a_second(left: LinePosition, right: LinePosition) -> bool {
    let times = left.time.zip(right.time);
    times.is_none_or(|(left, right)| (left.utc_or_local() - right.utc_or_local()).num_seconds().abs() <= 1)
}

/// Returns whether the process was in a primary component above `line`.
fn has_joined_before(process: &ServerProcess, line: LinePosition) -> bool {
    let mut entries = process.availability.changes.iter().filter(|change| change.in_primary);
    entries.any(|entry| (entry.position.file, entry.position.line) < (line.file, line.line))
}

//! Summarizes the server processes of each node: when each started, how far it got, which states it passed through and
//! how it ended. It also counts consecutive failed starts.

use galera_rca_document::history::{ComponentEntry, NodeHistory, QuotedLine, ServerRun, StatePeriod, StateSpan};
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::ids::{LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::process::ServerProcess;

use super::common::{log_position, quote_line};
use galera_rca_text::printable::sanitize;

/// Number of most recent server processes reported per node.
const MAX_PROCESSES_PER_NODE: usize = 50;

/// Number of most recent state changes reported per process.
const MAX_STATES_PER_PROCESS: usize = 50;

/// Number of most recent state intervals reported per node. It is enough for the chart of a thousand incidents.
const MAX_INTERVALS_PER_NODE: usize = 5_000;

/// Returns the process history of each server log, sorted by node name and first start.
pub(crate) fn node_histories(model: &ClusterModel<'_>) -> Vec<NodeHistory> {
    let server_logs = logs_with_ids(model.logs()).filter(|(_, log)| is_server_log(log));
    let mut nodes: Vec<NodeHistory> = server_logs.map(|(id, _)| node_history(model, id)).collect();
    nodes.sort_by_cached_key(|history| {
        let first = history.lifetimes.first().and_then(|run| run.started.clone());
        (history.node.clone(), first.map(|place| (place.at, place.input, place.line)))
    });
    nodes
}

/// Returns whether a log shows server activity, unlike the log of a backup or state transfer tool.
fn is_server_log(log: &Log) -> bool {
    log.processes.iter().any(|process| process.start_seen || process.synced || process.ending != ProcessEnding::Running)
        || log.has_events()
}

fn node_history(model: &ClusterModel<'_>, id: LogId) -> NodeHistory {
    let log = &model.logs()[id];
    let runs = model.server_processes(id);
    let reported = &runs[runs.len().saturating_sub(MAX_PROCESSES_PER_NODE)..];
    NodeHistory {
        node: log.node_id(),
        lifetimes: reported.iter().map(|&(index, process)| summarize_process(model, id, index, process)).collect(),
        earlier: log.dropped_processes() + runs.len() - reported.len(),
        failed_starts: model.failed_starts(id),
        intervals: state_periods(model, id),
        components: component_entries(model, log),
    }
}

/// Returns the primary components of the node that wrote a log.
fn component_entries(model: &ClusterModel<'_>, log: &Log) -> Vec<ComponentEntry> {
    let Some((_, history)) = model.data_histories().iter().find(|(id, _)| *id == log.cluster) else {
        return Vec::new();
    };
    let mut entries = Vec::new();
    for &(line, component) in history.node(log.name()).iter().flat_map(|node| &node.components) {
        let point = history.formations.iter().find(|point| point.component == component);
        let is_second = point.is_some_and(|point| !model.nodes_serving_beside(history, point).is_empty());
        entries.push(ComponentEntry { at: line.at.map(Into::into), component, is_second });
    }
    entries
}

/// Returns the most recent state intervals of the node that wrote a log.
fn state_periods(model: &ClusterModel<'_>, id: LogId) -> Vec<StatePeriod> {
    let intervals = model.node_of_log(id).map_or(&[][..], |node| &node.intervals);
    let mut periods = Vec::new();
    for interval in &intervals[intervals.len().saturating_sub(MAX_INTERVALS_PER_NODE)..] {
        let source = &model.logs()[interval.start.log];
        let place = log_position(source, interval.start.position);
        let proof = QuotedLine { node: source.node_id(), place, text: interval.reason.to_string() };
        periods.push(StatePeriod { state: interval.state, basis: interval.basis, proof });
    }
    periods
}

fn summarize_process(model: &ClusterModel<'_>, id: LogId, index: usize, process: &ServerProcess) -> ServerRun {
    let log = &model.logs()[id];
    let (ending, ended) = model.process_end(id, index);
    let is_lost = ending == ProcessEnding::Silent && model.silent_end(id).is_some_and(|end| end.is_lost_by_peers);
    let locate = |position| log_position(log, position);
    ServerRun {
        version: process.version.as_deref().map(sanitize),
        provider: process.provider.as_deref().map(sanitize),
        process_id: process.pid,
        started: process.started.map(locate),
        provider_loaded: process.provider_loaded.map(locate),
        connected: process.connected.map(locate),
        synced: process.synced_at.map(locate),
        ending,
        ended: ended.map(locate),
        detail: if is_lost { Some("its peers lost contact with it".to_owned()) } else { ending_detail(process) },
        first_error: process.first_error.as_ref().map(|quote| quote_line(log, quote)),
        last_error: process.last_error.as_ref().map(|quote| quote_line(log, quote)),
        states: state_changes(log, process.number),
    }
}

/// Describes how a process ended: the signal, assertion and query of a crash, or who requested the shutdown.
fn ending_detail(process: &ServerProcess) -> Option<String> {
    match process.ending {
        ProcessEnding::Crash => {
            let crash = process.crash.as_deref();
            let signal = process.signal().map(|signal| format!("signal {signal}"));
            let assertion = crash.and_then(|crash| crash.assertion.as_ref()).map(|place| format!("assertion {place}"));
            let query = crash.and_then(|crash| crash.query.as_ref()).map(|query| format!("while running: {query}"));
            let parts: Vec<String> = [signal, assertion, query].into_iter().flatten().collect();
            (!parts.is_empty()).then(|| sanitize(&parts.join(", ")))
        }
        ProcessEnding::Shutdown => process.stopped_by.as_ref().map(|by| format!("requested by {}", sanitize(by))),
        _ => None,
    }
}

fn state_changes(log: &Log, process: usize) -> Vec<StateSpan> {
    let mut states = Vec::new();
    for (state, seqno, position) in log.provider_states(process) {
        states.push(StateSpan {
            state: sanitize(state.as_str()).as_str().into(),
            seqno,
            from: log_position(log, position),
        });
    }
    states.drain(..states.len().saturating_sub(MAX_STATES_PER_PROCESS));
    states
}

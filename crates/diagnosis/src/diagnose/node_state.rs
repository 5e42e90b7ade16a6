//! Reports the last state of each node in the cluster model, with a command that checks what the logs cannot show.
//!
//! A log can prove that its server ended, but never that it is still running. A node that was available at the end of
//! its log is therefore reported as `Unknown` unless something else shows that it is alive.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::MissingEvidence;
use galera_rca_document::history::{LogPosition, QuotedLine};
use galera_rca_document::node_status::{Liveness, NodeStatus, STATE_QUERY, ShutdownInitiator};
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::burst::Hit;
use galera_rca_model::cluster::live::{ProcessProbe, UnitState};
use galera_rca_model::cluster::{Basis, ClusterModel, Moment, NodeHistory, NodeKey, StateInterval};
use galera_rca_model::ids::{LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::process::ServerProcess;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::STOP_SIGNAL_WINDOW;
use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::{Blame, ExitCause, ResolvedBy, Role, Rule, Severity};
use galera_rca_rules::table::RuleTable;

use super::fill;
use super::history::{log_position, node_name, sanitize};
use super::platform_detection::detect_platform;
use super::progress::is_fatal;
use super::rule_match::RuleMatch;

/// A line that shows who or what ended a server.
pub(crate) struct ExitEvidence {
    cause: ExitCause,
    log: LogId,
    hit: Hit,
}

/// The exit evidence of each node.
pub(crate) type ExitsByNode<'a> = BTreeMap<NodeKey<'a>, Vec<ExitEvidence>>;

/// Collects the lines of rules that declare how a server ended. Lines of a process that is no longer retained, or that
/// a later start has already marked as killed, are skipped.
pub(crate) fn collect_exit_evidence<'a>(
    table: &RuleTable,
    model: &ClusterModel<'a>,
    rule_matches: &[RuleMatch],
) -> ExitsByNode<'a> {
    let logs = model.logs();
    let mut bursts: Vec<_> =
        rule_matches.iter().map(|rule_match| (rule_match.rule, rule_match.log, rule_match.burst(model))).collect();
    for (id, _) in logs_with_ids(logs) {
        let is_context = |subject: &_| table.rule(*subject).is_some_and(|compiled| compiled.rule.role == Role::Context);
        for subject in model.match_ids(id).into_iter().filter(is_context) {
            bursts.push((subject, id, model.bursts(id, subject).and_then(|bursts| bursts.list.last())));
        }
    }
    let mut exits = ExitsByNode::new();
    for (subject, id, burst) in bursts {
        let Some((compiled, burst)) = table.rule(subject).zip(burst) else { continue };
        // A server that logs an error about a setting which fails every start does not continue.
        let Rule { ends, resolved_by, severity, blame, .. } = compiled.rule;
        let fails_start =
            resolved_by == Some(ResolvedBy::Setting) && severity == Severity::Critical && blame == Blame::Own;
        let is_starting = logs[id].process(burst.process).is_some_and(|process| !process.synced);
        let is_abort = fails_start && is_starting && !compiled.rule.transfer && is_fatal(burst.last());
        let Some(cause) = ends.or(is_abort.then_some(ExitCause::Abort)) else { continue };
        let log = &logs[id];
        if log.process(burst.process).is_some_and(|process| process.ending != ProcessEnding::Killed) {
            exits.entry((log.cluster, log.name())).or_default().push(ExitEvidence {
                cause,
                log: id,
                hit: burst.last().clone(),
            });
        }
    }
    exits
}

/// Adds to the model each exit, such as an OOM kill, that follows everything that a server logged about itself.
pub(crate) fn record_exits<'a>(model: &mut ClusterModel<'a>, exits: &ExitsByNode<'a>) {
    let logs = model.logs();
    for (&(cluster, name), evidence) in exits {
        let Some(log_id) = model.node(cluster, name).and_then(|node| node.log) else { continue };
        let log = &logs[log_id];
        let process = log.last_process();
        if log.is_reversed() || process.is_some_and(|last| last.has_ended() && last.ending != ProcessEnding::Unknown) {
            continue;
        }
        let is_crash_detail = |event: &Event| matches!(event, Event::Assertion { .. } | Event::CrashQuery { .. });
        let last_event = log.event_log.events.iter().rfind(|timed| !is_crash_detail(&timed.event));
        let last_change = process.and_then(|process| process.availability.last()).map(|change| change.position);
        let last_line = last_event.map(|timed| (timed.file, timed.line)).max(last_change.map(|at| (at.file, at.line)));
        for ExitEvidence { cause, log: source, hit } in evidence {
            let is_last =
                if *source == log_id { Some(hit.position()) >= last_line } else { hit.instant() >= log.end_time() };
            let state = match cause {
                ExitCause::Kill => OperationalState::Killed,
                ExitCause::Crash => OperationalState::Crashed,
                ExitCause::Abort => OperationalState::Aborted,
                ExitCause::Stop if log.has_arbitrator_failed() => OperationalState::Aborted,
                ExitCause::Stop => OperationalState::Stopped,
                ExitCause::Systemd | ExitCause::Probe => continue,
            };
            if is_last {
                model.record_exit((cluster, name), state, Moment::of_hit(*source, hit), printable(&hit.text));
                break;
            }
        }
    }
}

/// Returns the last known state of every node, sorted by name. This includes nodes that appear only in the logs of
/// their peers.
pub(crate) fn node_states(model: &ClusterModel<'_>, exits: &ExitsByNode<'_>) -> Vec<NodeStatus> {
    let confirmed = model.confirmed_by_peers();
    let mut states = Vec::new();
    for node in model.nodes() {
        let Some(log) = model.log_of(node) else {
            let reported = node.live.status().map(|status| status_from_observation(node, status.state));
            states.extend(reported.map(|status| NodeStatus { alive: Some(Liveness::Status), ..status }));
            if node.live.is_not_running() {
                states.push(NodeStatus { own_log: false, ..status_from_observation(node, OperationalState::Down) });
            }
            continue;
        };
        let key = (node.cluster, node.name);
        let status = status_with_log(model, node, log, exits.get(&key).map_or(&[], Vec::as_slice));
        let status = apply_liveness(status, node, log, confirmed.contains(&key));
        states.push(NodeStatus {
            unit: node.live.unit.map(|(unit, _)| UnitState { name: sanitize(&unit.name), ..*unit }),
            ..status
        });
    }
    let without_log: Vec<NodeStatus> = model
        .nodes()
        .filter(|node| node.log.is_none() && node.live.present.is_none())
        .filter_map(|node| Some(status_without_log(model, node, node.current()?, &states)))
        .collect();
    states.extend(without_log);
    states.sort_by(|left, right| left.node.cmp(&right.node));
    states
}

/// Returns the state that each node had at a past cluster time, sorted by name.
pub(crate) fn node_states_at(model: &ClusterModel<'_>, time: NaiveDateTime) -> Vec<NodeStatus> {
    let mut states = Vec::new();
    for node in model.nodes() {
        let Some(interval) = node.interval_at(time) else { continue };
        // The other members would have logged the loss of a node.
        let alive = (!interval.state.has_ended()).then_some(Liveness::Peer);
        states.push(NodeStatus { own_log: node.log.is_some(), alive, ..status_from_interval(model, node, interval) });
    }
    states.sort_by(|left, right| left.node.cmp(&right.node));
    states
}

fn status_from_interval(model: &ClusterModel<'_>, node: &NodeHistory<'_>, interval: &StateInterval) -> NodeStatus {
    if interval.basis == Basis::Live {
        return status_from_observation(node, interval.state);
    }
    let log = &model.logs()[interval.start.log];
    let place = log_position(log, interval.start.position);
    let proof = QuotedLine { node: node_name(log), place, text: interval.reason.to_string() };
    NodeStatus::new(sanitize(node.name), interval.state, Some(proof))
}

/// Returns a status that cites the observation from which the model has the node's present state.
fn status_from_observation(node: &NodeHistory<'_>, state: OperationalState) -> NodeStatus {
    let name = sanitize(node.name);
    let proof = node.live.present.and_then(|observation| observation.citation.as_ref()).map(|line| QuotedLine {
        node: name.clone(),
        place: LogPosition { input: sanitize(&line.input), line: line.line, time: None, at: None },
        text: sanitize(&line.text),
    });
    NodeStatus::new(name, state, proof)
}

/// Returns the last state of a node whose server log is `log`.
fn status_with_log(model: &ClusterModel<'_>, node: &NodeHistory<'_>, log: &Log, exits: &[ExitEvidence]) -> NodeStatus {
    let Some(current) = node.current().filter(|current| !log.is_reversed() || current.basis == Basis::Live) else {
        return NodeStatus::new(sanitize(node.name), OperationalState::Unknown, None);
    };
    let status = status_from_interval(model, node, current);
    let source = &model.logs()[current.start.log];
    match (current.state, current.process.and_then(|index| source.process(index))) {
        (OperationalState::Stopped | OperationalState::Stopping, Some(process)) => {
            with_shutdown_initiator(status, process, current.start, exits)
        }
        (OperationalState::Synced, _) if !log.is_member() => {
            NodeStatus { state: OperationalState::Standalone, ..status }
        }
        (OperationalState::Aborted, _) => {
            let startup_failed = log.last_process().is_some_and(|process| process.start_seen && !process.synced);
            NodeStatus { startup_failed, ..status }
        }
        (OperationalState::Unknown, Some(process)) => {
            NodeStatus { suppressed_lines: source.hidden_state(process).map(|(_, lines)| lines), ..status }
        }
        (OperationalState::Joining | OperationalState::Disconnected, _) if current.basis == Basis::PeerLog => {
            NodeStatus { alive: Some(Liveness::Peer), ..status }
        }
        // This line shows how far the node got, whereas the first line of the state shows only that it began to join.
        (OperationalState::Joining, Some(process)) if let Some(position) = process.availability.post_processing => {
            let text = "Starting the MySQL server used for post-processing".to_owned();
            let proof = QuotedLine { node: node_name(source), place: log_position(source, position), text };
            NodeStatus { proof: Some(proof), ..status }
        }
        _ => status,
    }
}

/// Returns the state of a node whose log is not among the inputs. Its last observed state holds only if one of `others`
/// would have logged a change; otherwise the state is `Unknown`.
fn status_without_log(
    model: &ClusterModel<'_>,
    node: &NodeHistory<'_>,
    current: &StateInterval,
    others: &[NodeStatus],
) -> NodeStatus {
    let status = NodeStatus { own_log: false, ..status_from_interval(model, node, current) };
    let has_departed = matches!(current.state, OperationalState::Unreachable | OperationalState::Disconnected);
    if has_departed || others.iter().any(|other| other.state.is_available()) {
        status
    } else {
        NodeStatus { state: OperationalState::Unknown, last_state: Some(current.state), ..status }
    }
}

/// Records who initiated the shutdown that was logged at `request`: an SQL account, a liveness probe, systemd, or a
/// signal of unknown origin.
fn with_shutdown_initiator(
    node: NodeStatus,
    process: &ServerProcess,
    request: Moment,
    exits: &[ExitEvidence],
) -> NodeStatus {
    let is_near =
        |hit: &Hit| hit.instant().zip(request.at).is_some_and(|(sent, at)| (at - sent).abs() <= STOP_SIGNAL_WINDOW);
    let was_sent_by = |by| exits.iter().any(|exit| exit.cause == by && is_near(&exit.hit));
    let account = process.stopped_by.as_deref().filter(|by| !matches!(*by, "unknown" | "signal" | "<via user signal>"));
    let stopped_by = match account {
        Some(_) => Some(ShutdownInitiator::Operator),
        None if was_sent_by(ExitCause::Probe) => Some(ShutdownInitiator::Probe),
        None if was_sent_by(ExitCause::Systemd) => Some(ShutdownInitiator::Systemd),
        None => process.stopped_by.as_ref().map(|_| ShutdownInitiator::Signal),
    };
    NodeStatus { stopped_by, detail: account.map(sanitize), ..node }
}

/// Changes an available state to `Unknown` unless there is a sign that the server is alive, and adds a command that
/// checks the node. `is_watched` means that a running peer would have logged the loss of the node.
fn apply_liveness(status: NodeStatus, node: &NodeHistory<'_>, log: &Log, is_watched: bool) -> NodeStatus {
    if node.live.status().is_some() {
        return NodeStatus { alive: Some(Liveness::Status), ..status };
    }
    if status.state == OperationalState::Stopped && status.stopped_by != Some(ShutdownInitiator::Operator) {
        return NodeStatus { run: shutdown_initiator_command(log), ..status };
    }
    if !status.may_be_dead() {
        return status;
    }
    let has_logged_state = status.state != OperationalState::Unknown;
    let is_member = status.state.is_available() || !has_logged_state;
    let is_log_complete = status.suppressed_lines.is_none();
    // Each sign of life, and whether it also shows that the last logged state still holds.
    let (alive, is_state_current) = match node.live.probe {
        _ if log.is_growing && is_log_complete => (Some(Liveness::GrowingLog), true),
        _ if is_member && is_watched && is_log_complete => (Some(Liveness::Peer), true),
        Some(ProcessProbe::WritesLog) => (Some(Liveness::Process), has_logged_state),
        Some(ProcessProbe::GrowingLog) => (Some(Liveness::GrowingLog), is_log_complete),
        Some(ProcessProbe::Running) => (Some(Liveness::Process), false),
        None => (None, false),
    };
    if is_state_current || (alive.is_some() && !is_member) {
        return NodeStatus {
            alive,
            state: if has_logged_state { status.state } else { OperationalState::Running },
            ..status
        };
    }
    let run =
        if alive.is_some() || !is_log_complete { platform_command(log, STATE_QUERY) } else { liveness_command(log) };
    if !is_member || !is_log_complete {
        return NodeStatus { alive, run, ..status };
    }
    let (last_state, since) = (
        has_logged_state.then_some(status.state),
        log.last_time.map(|time| ReportTimestamp::from(log.report_time(time))),
    );
    NodeStatus { state: OperationalState::Unknown, last_state, since, alive, run, ..status }
}

/// Returns a command that shows whether the server is running.
fn liveness_command(log: &Log) -> String {
    // Not every server on a host is a systemd service, and `pgrep` cannot run in a container that has exited.
    let on_host = detect_platform(log).supervisor == Supervisor::Systemd;
    platform_command(log, if on_host { "pgrep -a 'mariadbd|mysqld'" } else { "systemctl status mariadb" })
}

/// Returns a command that helps to find out who stopped the server.
fn shutdown_initiator_command(log: &Log) -> String {
    let in_pod = detect_platform(log).supervisor == Supervisor::Kubernetes;
    platform_command(log, if in_pod { "systemctl show mariadb" } else { "systemctl status mariadb --no-pager" })
}

/// Adapts a command written for a systemd host to the platform of this log, and to `garbd` for an arbitrator.
fn platform_command(log: &Log, template: &str) -> String {
    let template = if log.is_arbitrator() {
        &template.replace("'mariadbd|mysqld'", "garbd").replace("mariadb", "garb")
    } else {
        template
    };
    fill::fill_command(&detect_platform(log).adapt(template).run, &|_| None).text
}

/// Requests the rest of each log that ends while its node is starting or joining. This is used when the logs give no
/// verdict.
pub(crate) fn unfinished_joins(model: &ClusterModel<'_>) -> Vec<MissingEvidence> {
    let is_joining =
        |node: &&NodeHistory<'_>| node.current().is_some_and(|current| current.state == OperationalState::Joining);
    model.nodes().filter(is_joining).filter_map(|node| model.log_of(node)).map(request_rest_of_log).collect()
}

fn request_rest_of_log(log: &Log) -> MissingEvidence {
    let end = log.end_time().map(ReportTimestamp::from);
    let after = end.map_or_else(String::new, |at| format!(" after {}", at.format_date_time()));
    let is_post_processing = log.last_process().is_some_and(|process| process.availability.post_processing.is_some());
    let transfer = log.last_process_events().find_map(|timed| match &timed.event {
        Event::TransferResult { donor, joiner, error: None, .. } if log.belongs_to(joiner) => {
            Some(format!("is applying the complete copy that it received from {}", sanitize(donor)))
        }
        Event::TransferRequested { donor, joiner, .. } if log.belongs_to(joiner) && !is_post_processing => {
            Some(format!("is joining with {} as its donor", sanitize(donor)))
        }
        _ => None,
    });
    let stage = if is_post_processing { "is applying the SST data that it received" } else { "is starting or joining" };
    let activity = transfer.as_deref().unwrap_or(stage);
    MissingEvidence {
        what: format!("the log of {}{after}", node_name(log)),
        why: format!("it ends while the node {activity}, so the outcome is in later lines"),
    }
}

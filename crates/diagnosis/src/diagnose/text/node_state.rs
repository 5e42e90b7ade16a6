//! Reports the last state of each node in the cluster model, with a command that checks what the logs cannot show.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::MissingEvidence;
use galera_rca_document::history::{LogPosition, QuotedLine};
use galera_rca_document::node_status::{Liveness, NodeStatus, STATE_QUERY, ShutdownInitiator, StateRemark};
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::parse::line_prefix::{Producer, parse_line_prefix};
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::burst::{Burst, Hit};
use galera_rca_model::cluster::live::UnitState;
use galera_rca_model::cluster::present::PresentState;
use galera_rca_model::cluster::service::{NodeService, Sign};
use galera_rca_model::cluster::{Basis, ClusterModel, Moment, NodeHistory, NodeKey, StateInterval};
use galera_rca_model::ids::{LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::process::ServerProcess;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::STOP_SIGNAL_WINDOW;
use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::{Blame, ExitCause, ResolvedBy, Role, Rule, Severity};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tables::platform::Manager;

use super::history::{log_position, node_name};
use crate::diagnose::matching::progress::is_fatal;
use crate::diagnose::matching::rule_match::RuleMatch;
use galera_rca_model::platform::detect_platform;
use galera_rca_text::fill;
use galera_rca_text::printable::sanitize;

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
        let log = &logs[id];
        let Some(cause) = exit_cause(&compiled.rule, log, burst) else { continue };
        if log.process(burst.process).is_none_or(|process| process.ending == ProcessEnding::Killed) {
            continue;
        }

        let evidence = exits.entry((log.cluster, log.name())).or_default();
        // A supervisor repeats its line while the server is down, and the first one is closest to the death.
        let is_refused_start = is_of_entrypoint(&burst.first);
        if (cause == ExitCause::Kill || is_refused_start) && burst.count > 1 {
            evidence.push(ExitEvidence { cause, log: id, hit: burst.first.clone() });
        }
        evidence.push(ExitEvidence { cause, log: id, hit: burst.last().clone() });
    }
    exits
}

/// Returns how a server ended according to a burst of `rule` in `log`, or `None` if the burst shows no end.
fn exit_cause(rule: &Rule, log: &Log, burst: &Burst) -> Option<ExitCause> {
    // A server that logs an error about a setting which fails every start does not continue.
    let fails_start = rule.resolved_by == Some(ResolvedBy::Setting)
        && rule.severity == Severity::Critical
        && rule.blame == Blame::Own;
    let is_starting = log.process(burst.process).is_some_and(|process| !process.synced);
    let is_abort = fails_start && is_starting && !rule.transfer && is_fatal(burst.last());

    rule.ends.or(is_abort.then_some(ExitCause::Abort))
}

/// Returns whether the entrypoint of a container has logged a line.
fn is_of_entrypoint(hit: &Hit) -> bool {
    parse_line_prefix(&hit.text).is_some_and(|prefix| prefix.producer == Producer::Entrypoint)
}

/// Adds to the model each exit, such as an OOM kill, that follows everything that a server logged about itself.
pub(crate) fn record_exits<'a>(model: &mut ClusterModel<'a>, exits: &ExitsByNode<'a>) {
    let logs = model.logs();
    for (&(cluster, name), evidence) in exits {
        let Some(log_id) = model.node(cluster, name).and_then(|node| node.log) else { continue };
        let log = &logs[log_id];
        if log.is_reversed() {
            continue;
        }

        if let Some(hit) = abort_after_shutdown(log_id, log, evidence) {
            let line = Moment::of_hit(log_id, hit);
            model.record_exit((cluster, name), OperationalState::Aborted, line, printable(&hit.text));
        }

        let has_known_end =
            log.last_process().is_some_and(|last| last.has_ended() && last.ending != ProcessEnding::Unknown);
        if !has_known_end {
            record_final_exit(model, (cluster, name), log_id, evidence);
        }
    }
}

/// Returns the last line of an abort that follows the shutdown of the last server process in `log`.
///
/// A start that fails while it recovers the position has no start line, and so is no process of its own.
fn abort_after_shutdown<'e>(log_id: LogId, log: &Log, evidence: &'e [ExitEvidence]) -> Option<&'e Hit> {
    let shutdown = log.last_process().filter(|last| last.ending == ProcessEnding::Shutdown)?.ended?;
    let is_failed_start = |exit: &&ExitEvidence| {
        exit.cause == ExitCause::Abort && exit.log == log_id && exit.hit.position() > (shutdown.file, shutdown.line)
    };
    evidence.iter().rfind(is_failed_start).map(|exit| &exit.hit)
}

/// Records the first exit among `evidence` that follows everything in the server log of a node.
fn record_final_exit<'a>(model: &mut ClusterModel<'a>, node: NodeKey<'a>, log_id: LogId, evidence: &[ExitEvidence]) {
    let (cluster, name) = node;
    let log = &model.logs()[log_id];
    let last_line = log.last_activity();
    let has_served =
        log.last_process().is_some_and(|last| last.synced && last.is_running() && last.availability.in_group);

    for ExitEvidence { cause, log: source, hit } in evidence {
        let is_last =
            if *source == log_id { Some(hit.position()) >= last_line } else { hit.instant() >= log.end_time() };
        if !is_last {
            continue;
        }

        let state = match cause {
            ExitCause::Kill => OperationalState::Killed,
            ExitCause::Crash => OperationalState::Crashed,
            ExitCause::Abort => OperationalState::Aborted,
            ExitCause::Stop if log.has_arbitrator_failed() => OperationalState::Aborted,
            ExitCause::Stop => OperationalState::Stopped,
            ExitCause::Hang if model.node(cluster, name).is_some_and(NodeHistory::is_serving) => {
                OperationalState::Unreachable
            }
            ExitCause::Systemd | ExitCause::Probe | ExitCause::Hang => continue,
        };

        let line = Moment::of_hit(*source, hit);
        // The entrypoint of a container runs only when no server does.
        if *cause == ExitCause::Abort && is_of_entrypoint(hit) && has_served {
            model.record_refused_start(node, line, printable(&hit.text));
        } else {
            model.record_exit(node, state, line, printable(&hit.text));
        }
        return;
    }
}

/// Returns the last known state of every node, sorted by name. This includes nodes that appear only in the logs of
/// their peers.
pub(crate) fn node_states(model: &ClusterModel<'_>, exits: &ExitsByNode<'_>) -> Vec<NodeStatus> {
    let mut states = Vec::new();
    for (node, present) in model.present_states() {
        let exits = exits.get(&(node.cluster, node.name)).map_or(&[][..], Vec::as_slice);
        let NodeService { serves, because, as_of } = model.service_of(node);
        let present = PresentState { needs_check: present.needs_check || because == Sign::LostByPeers, ..present };
        let status = match (model.log_of(node), node.current()) {
            (Some(log), _) => with_check(status_with_log(model, node, log, exits), node, log, present),
            (None, Some(current)) if node.live.present.is_none() => status_from_interval(model, node, current),
            (None, _) => status_from_observation(node, present.state),
        };

        let PresentState { state, last_state, alive, has_own_evidence: own_log, suppressed_lines, .. } = present;
        // The last line about a node does not date a loss that only its absence from a later view shows.
        let since = status.since.filter(|_| state != OperationalState::Unreachable || status.state == state);

        let is_unproven = state == OperationalState::Unknown && alive.is_none();
        let missed = model.log_of(node).filter(|_| is_unproven).and_then(|log| model.missed_loss(log));
        let missed_loss = missed.map(|member| StateRemark::MissedLoss { peer: sanitize(member.name) });
        let alone = model.is_alone_after_bootstrap(node).then_some(StateRemark::AloneAfterBootstrap);
        let remark = status.remark.clone().or(missed_loss).or(alone);

        let state = if because == Sign::NotResponding { OperationalState::Stalled } else { state };
        let (is_arbitrator, as_of) = (node.is_arbitrator, as_of.map(ReportTimestamp::from));
        let status = NodeStatus { serves, because, as_of, is_arbitrator, ..status };
        states.push(NodeStatus { state, since, last_state, alive, own_log, suppressed_lines, remark, ..status });
    }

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
        let (own_log, is_arbitrator) = (node.log.is_some(), node.is_arbitrator);
        states.push(NodeStatus { own_log, alive, is_arbitrator, ..status_from_interval(model, node, interval) });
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

    // Pacemaker's agent finds a server gone only at its next operation.
    let is_noticed_later = interval.basis == Basis::PeerLog
        || (interval.basis == Basis::Host && detect_platform(log).manager == Some(Manager::Pacemaker));
    let may_have_begun_earlier = match interval.state {
        OperationalState::Killed => is_noticed_later,
        OperationalState::Unreachable => interval.basis == Basis::Host,
        OperationalState::Down => true,
        _ => false,
    };
    NodeStatus { may_have_begun_earlier, ..NodeStatus::new(sanitize(node.name), interval.state, Some(proof)) }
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

/// Returns the line that shows the last state of a node whose server log is `log`, and how its server ended.
fn status_with_log(model: &ClusterModel<'_>, node: &NodeHistory<'_>, log: &Log, exits: &[ExitEvidence]) -> NodeStatus {
    let Some(current) = node.reliable_state(log) else {
        return NodeStatus::new(sanitize(node.name), OperationalState::Unknown, None);
    };
    let status = status_from_interval(model, node, current);
    let source = &model.logs()[current.start.log];

    match (current.state, model.process_of(current)) {
        (OperationalState::Stopped | OperationalState::Stopping, Some(process)) => {
            with_shutdown_initiator(status, process, current.start, exits)
        }
        (OperationalState::Aborted, _) => with_start_of_abort(status, model, node, log, current),
        // This line shows how far the node got, whereas the first line of the state shows only that it began to join.
        (OperationalState::Joining, Some(process)) if let Some(position) = process.availability.post_processing => {
            let text = "Starting the MySQL server used for post-processing".to_owned();
            let proof = QuotedLine { node: node_name(source), place: log_position(source, position), text };
            NodeStatus { proof: Some(proof), ..status }
        }
        (OperationalState::Joining, _) if model.awaits_primary(node) => {
            let has_missed_end = node.live.probe.is_none() && model.has_missed_end_of_wait(node);
            let remark = if has_missed_end { StateRemark::MissedEndOfWait } else { StateRemark::AwaitsQuorum };
            NodeStatus { remark: Some(remark), ..status }
        }
        _ => status,
    }
}

/// Adds since when a node whose `current` state is Aborted has been down, and whether it was a start that failed.
fn with_start_of_abort(
    status: NodeStatus,
    model: &ClusterModel<'_>,
    node: &NodeHistory<'_>,
    log: &Log,
    current: &StateInterval,
) -> NodeStatus {
    let first = model.down_since(node).unwrap_or(current);

    // A start that fails before the server runs has no process of its own, and follows a shutdown.
    let is_start = |process: &ServerProcess| process.has_only_started() || process.ending == ProcessEnding::Shutdown;
    let startup_failed = log.last_process().is_some_and(is_start) || first.state == OperationalState::Killed;

    let NodeStatus { since, may_have_begun_earlier, .. } = status_from_interval(model, node, first);
    let may_have_begun_earlier = may_have_begun_earlier
        || model.is_of_failed_start(first)
        || first.basis == Basis::Host
        || model.begins_after_departure(node);

    NodeStatus { startup_failed, since, may_have_begun_earlier, ..status }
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

/// Adds the node's systemd unit, and a command that shows what its log does not.
fn with_check(mut status: NodeStatus, node: &NodeHistory<'_>, log: &Log, present: PresentState) -> NodeStatus {
    status.unit = node.live.unit.map(|(unit, _)| UnitState { name: sanitize(&unit.name), ..*unit });

    let can_be_queried = (present.alive.is_some() || present.suppressed_lines.is_some()) && !log.is_arbitrator();
    let is_stopped = present.state == OperationalState::Stopped && present.alive.is_none();
    if is_stopped && status.stopped_by != Some(ShutdownInitiator::Operator) {
        status.run = shutdown_initiator_command(log);
    } else if present.needs_check && can_be_queried {
        status.run = platform_command(log, STATE_QUERY);
    } else if present.needs_check {
        status.run = liveness_command(log);
    }

    if present.state == OperationalState::Unreachable && status.state != present.state {
        status.since = None;
    }
    if present.needs_check && present.state == OperationalState::Unknown && present.suppressed_lines.is_none() {
        status.since = log.last_time.map(|time| ReportTimestamp::from(log.report_time(time)));
    }
    status
}

/// Returns a command that shows whether the server is running.
fn liveness_command(log: &Log) -> String {
    // Not every server on a host is a systemd service, and `pgrep` cannot run in a container that has exited.
    let template = match (detect_platform(log).supervisor, log.is_arbitrator()) {
        (Supervisor::Systemd, true) => "pgrep -a garbd".to_owned(),
        (Supervisor::Systemd, false) => "pgrep -a 'mariadbd|mysqld'".to_owned(),
        _ => format!("systemctl status {}", service(log)),
    };
    platform_command(log, &template)
}

/// Returns a command that helps to find out who stopped the server.
fn shutdown_initiator_command(log: &Log) -> String {
    let platform = detect_platform(log);
    let template = match platform.supervisor {
        _ if platform.manager == Some(Manager::Pacemaker) => "crm_mon -1".to_owned(),
        Supervisor::Kubernetes => format!("systemctl show {}", service(log)),
        _ => format!("systemctl status {} --no-pager", service(log)),
    };
    platform_command(log, &template)
}

/// Returns the name of the systemd service that writes this log on a host.
fn service(log: &Log) -> &'static str {
    if log.is_arbitrator() { "garb" } else { "mariadb" }
}

/// Adapts a command written for a systemd host to the platform of this log.
fn platform_command(log: &Log, template: &str) -> String {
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
    let activity = match log.current_donor() {
        Some((donor, true)) => format!("is applying the complete copy that it received from {}", sanitize(donor)),
        _ if is_post_processing => "is applying the SST data that it received".to_owned(),
        Some((donor, false)) => format!("is joining with {} as its donor", sanitize(donor)),
        None => "is starting or joining".to_owned(),
    };
    MissingEvidence {
        what: format!("the log of {}{after}", node_name(log)),
        why: format!("it ends while the node {activity}, so the outcome is in later lines"),
    }
}

//! Reports the last state of each node in the cluster model, with a command that checks what the logs cannot show.

use chrono::NaiveDateTime;
use galera_rca_document::MissingEvidence;
use galera_rca_document::history::{LogPosition, QuotedLine};
use galera_rca_document::node_id::NodeId;
use galera_rca_document::node_status::{Liveness, NodeStatus, STATE_QUERY, ShutdownInitiator, StateRemark};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::burst::Hit;
use galera_rca_model::cluster::live::UnitState;
use galera_rca_model::cluster::present::PresentState;
use galera_rca_model::cluster::service::{NodeService, Sign};
use galera_rca_model::cluster::{Basis, ClusterModel, Moment, NodeHistory, StateInterval};
use galera_rca_model::log::Log;
use galera_rca_model::process::ServerProcess;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::STOP_SIGNAL_WINDOW;
use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::ExitCause;
use galera_rca_rules::tables::platform::Manager;

use super::history::{log_position, node_name};
use crate::matching::exits::{ExitEvidence, ExitsByNode};
use galera_rca_model::platform::detect_platform;
use galera_rca_text::fill;
use galera_rca_text::printable::sanitize;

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
        let missed_loss = missed.map(|member| StateRemark::MissedLoss { peer: NodeId::new(member.name) });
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
    let proof = QuotedLine { node: log.node_id(), place, text: interval.reason.to_string() };

    // Pacemaker's agent finds a server gone only at its next operation.
    let is_noticed_later = interval.basis == Basis::PeerLog
        || (interval.basis == Basis::Host && detect_platform(log).manager == Some(Manager::Pacemaker));
    let may_have_begun_earlier = match interval.state {
        OperationalState::Killed => is_noticed_later,
        OperationalState::Unreachable => interval.basis == Basis::Host,
        OperationalState::Down => true,
        _ => false,
    };
    NodeStatus { may_have_begun_earlier, ..NodeStatus::new(node.id(), interval.state, Some(proof)) }
}

/// Returns a status that cites the observation from which the model has the node's present state.
fn status_from_observation(node: &NodeHistory<'_>, state: OperationalState) -> NodeStatus {
    let id = node.id();
    let proof = node.live.present.and_then(|observation| observation.citation.as_ref()).map(|line| QuotedLine {
        node: id.clone(),
        place: LogPosition { input: sanitize(&line.input), line: line.line, time: None, at: None },
        text: sanitize(&line.text),
    });
    NodeStatus::new(id, state, proof)
}

/// Returns the line that shows the last state of a node whose server log is `log`, and how its server ended.
fn status_with_log(model: &ClusterModel<'_>, node: &NodeHistory<'_>, log: &Log, exits: &[ExitEvidence]) -> NodeStatus {
    let Some(current) = node.reliable_state(log) else {
        return NodeStatus::new(node.id(), OperationalState::Unknown, None);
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
            let proof = QuotedLine { node: source.node_id(), place: log_position(source, position), text };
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

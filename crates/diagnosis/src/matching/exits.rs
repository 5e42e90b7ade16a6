//! Adds the exits to the model that only rules recognize, such as a kill by the kernel.

use std::collections::BTreeMap;

use galera_rca_document::printable::printable;
use galera_rca_log::parse::line_prefix::{Producer, parse_line_prefix};
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::burst::{Burst, Hit};
use galera_rca_model::cluster::{ClusterModel, Moment, NodeHistory, NodeKey};
use galera_rca_model::ids::{LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{Blame, ExitCause, ResolvedBy, Role, Rule, Severity};
use galera_rca_rules::table::RuleTable;

use super::progress::is_fatal;
use super::rule_match::RuleMatch;

/// A line that shows who or what ended a server.
pub(crate) struct ExitEvidence {
    pub cause: ExitCause,
    pub log: LogId,
    pub hit: Hit,
    /// Whether the line follows any end, so that only the lack of other lines makes it a sign of a kill.
    pub follows_any_end: bool,
}

/// The exit evidence of each node.
pub(crate) type ExitsByNode<'a> = BTreeMap<NodeKey<'a>, Vec<ExitEvidence>>;

/// Collects the lines of rules that declare how a server ended. Lines of a process that is no longer retained, or that
/// a later start has already marked as killed, are skipped.
pub(super) fn collect_exit_evidence<'a>(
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

        let follows_any_end = compiled.rule.role == Role::Context;
        let evidence = exits.entry((log.cluster, log.name())).or_default();
        // A supervisor repeats its line while the server is down, and the first one is closest to the death.
        let is_refused_start = is_of_entrypoint(&burst.first);
        if (cause == ExitCause::Kill || is_refused_start) && burst.count > 1 {
            evidence.push(ExitEvidence { cause, log: id, hit: burst.first.clone(), follows_any_end });
        }
        evidence.push(ExitEvidence { cause, log: id, hit: burst.last().clone(), follows_any_end });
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
pub(super) fn record_exits<'a>(model: &mut ClusterModel<'a>, exits: &ExitsByNode<'a>) {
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

    for ExitEvidence { cause, log: source, hit, follows_any_end } in evidence {
        let is_last =
            if *source == log_id { Some(hit.position()) >= last_line } else { hit.instant() >= log.end_time() };
        if !is_last {
            continue;
        }

        let state = match cause {
            // The server logs elsewhere, so it may have logged its shutdown.
            ExitCause::Kill if *follows_any_end && log.last_process().is_none() => OperationalState::Down,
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

//! Selects the first unusual lines of a failed operation, on its node and on its partners.

use chrono::NaiveDateTime;
use galera_rca_document::lead::{Lead, LeadKind};
use galera_rca_document::{ConfidenceLevel, Diagnosis, Document, Effect, Source, UnexplainedSummary};
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_log::parse::sensitive::first_password;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::log::Log;
use galera_rca_model::process::ServerProcess;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::SAME_EVENT_WINDOW;
use galera_rca_model::unusual::{LineClass, UnusualLine, UnusualLines};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use super::{Failure, MAX_LEADS, new_lead};
use crate::write::history::log_position;

/// The number of starts whose lines count. The last one of a loop may not have failed yet.
const LAST_ATTEMPTS: usize = 2;

/// Lines that only follow an error are shown until there are this many lines.
const MIN_LINES: usize = 2;

/// The highest confidence in a diagnosis beside an error that no rule knows.
const DOUBTED_CONFIDENCE: f64 = 0.6;

/// Returns the unusual lines of all logs during the failure. Those that only follow an error come last.
/// The nodes take turns, so that the first line of each side is among the first.
pub(super) fn find(failure: &Failure<'_>, document: &Document, unusual: &UnusualLines<'_>) -> Vec<Lead> {
    let mut templates = Vec::new();
    let mut leads = Vec::new();
    for (log, line) in lines_in_turns(failure, document, unusual) {
        let lead = to_lead(log, &line);
        let adds_nothing = line.class == LineClass::FollowsError && leads.len() >= MIN_LINES;
        if !templates.contains(&line.template) && !is_quoted(document, &lead) && !adds_nothing {
            leads.push(lead);
        }
        templates.push(line.template);
    }
    leads
}

/// Returns the unusual lines during the failure with their logs. In each turn, the failed nodes come first, then their
/// partners, and then the other nodes.
fn lines_in_turns<'a>(
    failure: &Failure<'a>,
    document: &Document,
    unusual: &UnusualLines<'_>,
) -> Vec<(&'a Log, UnusualLine)> {
    let model = failure.model;
    let since = failure.nodes.iter().map(|node| start_of_failure(model, node, document)).min().flatten();
    let follows_error = |line: &UnusualLine| line.class == LineClass::FollowsError;

    let mut candidates = Vec::new();
    for log in model.logs() {
        let has_failed_start = failure.nodes.iter().any(|node| node.name == log.name() && has_ended(node));
        let mut lines = if has_failed_start { unusual.of_last_start(log, since) } else { unusual.of(log, since) };
        lines.sort_by_key(follows_error);

        let is_bystander = !failure.participants().any(|node| node.name == log.name());
        let is_of_partner = failure.nodes.iter().all(|node| node.name != log.name());
        for (turn, line) in lines.into_iter().enumerate() {
            let order = (follows_error(&line), turn, is_bystander, is_of_partner);
            candidates.push((order, log, line));
        }
    }

    candidates.sort_by_key(|(order, ..)| *order);
    candidates.into_iter().map(|(_, log, line)| (log, line)).collect()
}

/// Returns whether the line of a lead is the first evidence of the headline's diagnosis.
fn is_quoted(document: &Document, lead: &Lead) -> bool {
    let Some(quoted) = document.headline_diagnosis().and_then(|first| first.evidence.first()) else { return false };
    lead.source.as_ref().is_some_and(|source| source.input == quoted.input && source.line == quoted.line)
}

/// Returns whether the last start of a node is over. While one is in progress, the previous one has the error.
fn has_ended(node: &NodeHistory<'_>) -> bool {
    node.current().is_some_and(|current| current.state == OperationalState::Aborted)
}

/// Returns the latest errors that no rule knows.
pub(super) fn of_unknown_errors(document: &Document) -> Vec<Lead> {
    let mut errors = Vec::from_iter(document.unexplained.iter().filter(|message| message.level == Level::Error));
    errors.sort_by_key(|error| std::cmp::Reverse(error.time));
    let to_lead = |error: &UnexplainedSummary| {
        let source = (error.input.as_str(), error.line, &*without_password(&error.text));
        new_lead(LeadKind::UnusualLine, error.node.clone(), "", Some(source))
    };
    errors.into_iter().take(MAX_LEADS).map(to_lead).collect()
}

/// Lowers the confidence in each failure that only the logs show, if the failed operation of one of its nodes has an error
/// that no rule knows. That error may be the cause. A rule that is sure of its own line is not affected.
pub(super) fn doubt_failures_beside_unknown_errors(
    document: &mut Document,
    model: &ClusterModel<'_>,
    unusual: &UnusualLines<'_>,
) {
    let mut nodes_with_unknown_error = Vec::new();
    for node in model.nodes().filter(|node| !node.is_serving()) {
        if has_unexplained_error(document, model, node, unusual) {
            nodes_with_unknown_error.push(node.id());
        }
    }

    let is_outage = |found: &Diagnosis| found.effect.is_some_and(|effect| effect != Effect::DataAtRisk);
    for diagnosis in document.diagnoses.iter_mut().filter(|found| is_outage(found) && found.source == Source::Log) {
        let is_affected = |node: &NodeId| diagnosis.node.contains(node) || diagnosis.peers.contains(node);
        let is_sure =
            diagnosis.confidence_level == ConfidenceLevel::High && !diagnosis.tags.contains(&Tag::ServerDeath);

        if nodes_with_unknown_error.iter().any(is_affected) && !diagnosis.is_obstacle() && !is_sure {
            diagnosis.is_beside_unknown_error = true;
            diagnosis.confidence = diagnosis.confidence.min(DOUBTED_CONFIDENCE);
            diagnosis.confidence_level = ConfidenceLevel::from_confidence(diagnosis.confidence);
        }
    }
}

/// Returns whether the first error during the failure of a node is unknown to the rules, or whether the node has an
/// error or a crash although no diagnosis says more than that it has died.
fn has_unexplained_error(
    document: &Document,
    model: &ClusterModel<'_>,
    node: &NodeHistory<'_>,
    unusual: &UnusualLines<'_>,
) -> bool {
    let Some(log) = model.log_of(node) else { return false };
    let lines = unusual.of(log, start_of_failure(model, node, document));
    let first_error =
        lines.iter().find(|line| line.level == Some(Level::Error) && line.class != LineClass::FollowsError);
    let has_crashed = log.last_process().is_some_and(|last| last.crash.is_some());

    // That a server has died does not explain the errors in its own log.
    let id = node.id();
    let mut failures =
        document.diagnoses.iter().filter(|diagnosis| diagnosis.effect.is_some() && diagnosis.node.contains(&id));
    let is_only_dead = failures.all(|diagnosis| diagnosis.tags.contains(&Tag::ServerDeath));

    first_error.is_some_and(|line| line.class == LineClass::Unknown || is_only_dead) || (is_only_dead && has_crashed)
}

/// Returns the cluster time from which lines can belong to the failure of a node, or `None` if all lines can.
fn start_of_failure(model: &ClusterModel<'_>, node: &NodeHistory<'_>, document: &Document) -> Option<NaiveDateTime> {
    let id = node.id();
    let own = document.diagnoses.iter().filter(|found| found.effect.is_some() && found.node.contains(&id));
    let first_line = own.filter_map(|found| Some(found.latest?.0)).min();
    let began = node.open_outage().map_or(first_line, |outage| outage.start.at).map(|at| at - SAME_EVENT_WINDOW);

    let Some(log) = model.log_of(node) else { return began };
    let starts = log.processes.iter().rev().filter(|process| !process.is_auxiliary());
    // The run before these attempts ends where their scripts begin to log.
    let is_earlier = |(index, process): &(usize, &ServerProcess)| {
        *index >= LAST_ATTEMPTS || (*index > 0 && process.synced && process.ending == ProcessEnding::Shutdown)
    };
    let earlier_run = starts.enumerate().filter(is_earlier).find_map(|(_, process)| process.ended);
    began.max(earlier_run.and_then(|end| log.cluster_time(end.time)))
}

fn to_lead(log: &Log, found: &UnusualLine) -> Lead {
    let place = log_position(log, found.line.position);
    let text = without_password(&String::from_utf8_lossy(&found.line.text));
    let mut lead = new_lead(LeadKind::UnusualLine, log.node_id(), "", Some((&place.input, place.line, &text)));
    lead.source.iter_mut().for_each(|source| source.time = place.time);
    lead
}

/// Cuts a line at its first password.
fn without_password(line: &str) -> String {
    first_password(line).map_or_else(|| line.to_owned(), |start| format!("{}…", &line[..start]))
}

//! Selects the first unusual lines of a failed operation, on its node and on its partners.

use galera_rca_document::lead::{Lead, LeadKind};
use galera_rca_document::{Diagnosis, UnexplainedSummary};
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_log::parse::sensitive::first_password;
use galera_rca_model::cluster::NodeHistory;
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use galera_rca_model::unusual::{LineClass, UnusualLine, UnusualLines};

use super::{Failure, MAX_LEADS, new_lead};
use crate::diagnose::doubt::start_of_failure;
use crate::group::faults::Fault;
use crate::write::history::log_position;

/// Lines that only follow an error are shown until there are this many lines.
const MIN_LINES: usize = 2;

/// Returns the unusual lines of all logs during the failure. Those that only follow an error come last.
/// The nodes take turns, so that the first line of each side is among the first.
pub(super) fn find(
    failure: &Failure<'_>,
    faults: &[Fault<'_>],
    first: Option<&Diagnosis>,
    unusual: &UnusualLines<'_>,
) -> Vec<Lead> {
    let mut templates = Vec::new();
    let mut leads = Vec::new();
    for (log, line) in lines_in_turns(failure, faults, unusual) {
        let lead = to_lead(log, &line);
        let adds_nothing = line.class == LineClass::FollowsError && leads.len() >= MIN_LINES;
        if !templates.contains(&line.template) && !is_quoted(first, &lead) && !adds_nothing {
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
    faults: &[Fault<'_>],
    unusual: &UnusualLines<'_>,
) -> Vec<(&'a Log, UnusualLine)> {
    let model = failure.model;
    let since = failure.nodes.iter().map(|node| start_of_failure(model, node, faults)).min().flatten();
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

/// Returns whether the line of a lead is the first evidence of the headline's diagnosis, `first`.
fn is_quoted(first: Option<&Diagnosis>, lead: &Lead) -> bool {
    let Some(quoted) = first.and_then(|first| first.evidence.first()) else { return false };
    lead.source.as_ref().is_some_and(|source| source.input == quoted.input && source.line == quoted.line)
}

/// Returns whether the last start of a node is over. While one is in progress, the previous one has the error.
fn has_ended(node: &NodeHistory<'_>) -> bool {
    node.current().is_some_and(|current| current.state == OperationalState::Aborted)
}

/// Returns the latest errors that no rule knows.
pub(super) fn of_unknown_errors(messages: &[UnexplainedSummary]) -> Vec<Lead> {
    let mut errors = Vec::from_iter(messages.iter().filter(|message| message.level == Level::Error));
    errors.sort_by_key(|error| std::cmp::Reverse(error.time));
    let to_lead = |error: &UnexplainedSummary| {
        let source = (error.input.as_str(), error.line, &*without_password(&error.text));
        new_lead(LeadKind::UnusualLine, error.node.clone(), "", Some(source))
    };
    errors.into_iter().take(MAX_LEADS).map(to_lead).collect()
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

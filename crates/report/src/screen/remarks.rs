//! Adds ALSO, MISSING and NOTE: the findings that are no causes, and what the input cannot prove.

use super::layout::Paragraph;
use super::layout::Priority::{Explanation, Fact, Stock};
use super::{FirstScreen, MAX_LISTED, MAX_SENTENCE_CHARS, QUOTATION_ROWS, quotation::quote};
use crate::highlight::HighlightedMessage;
use crate::summary;
use galera_rca_document::node_status::Liveness;
use galera_rca_document::printable::truncate_chars;
use galera_rca_document::{Diagnosis, Document, Verdict};
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::tag::Tag;
use std::collections::BTreeSet;

impl FirstScreen<'_> {
    /// Lists the diagnoses that are no causes. During a failure, those are only the obstacles to the next restart.
    pub(super) fn add_other_diagnoses(&mut self) {
        let document = self.document;
        let mut others = Vec::from_iter(&document.diagnoses);
        others.retain(|other| is_worth_listing(document, other) && !is_already_shown(document, other));
        let first_priority = if others.iter().all(|other| other.is_resolved()) { Explanation } else { Fact };

        let mut summaries = Vec::from_iter(others.into_iter().map(|other| self.summarize_diagnosis(other)));
        // Advice about a setting has the same title for each node.
        summaries.dedup();

        let count = summaries.len();
        for (index, summary) in summaries.into_iter().take(MAX_LISTED).enumerate() {
            let total = if index == 0 && count > 1 { format!(" ({} more)", count - 1) } else { String::new() };
            let text = format!("{}{total}", truncate_chars(&summary, MAX_SENTENCE_CHARS));
            self.layout.add_text("ALSO", if index == 0 { first_priority } else { Stock }, text);
        }

        if document.leads.is_empty() {
            self.add_unrecognized_error();
        }
        self.add_suggestions();
    }

    /// Adds one line for all advice on the configuration, unless the reader has a cluster to repair.
    fn add_suggestions(&mut self) {
        let document = self.document;
        let suggestions = Vec::from_iter(document.diagnoses.iter().filter(|diagnosis| diagnosis.is_suggestion));
        let Some(first) = suggestions.first().filter(|_| !self.needs_repair()) else { return };

        let rules = BTreeSet::from_iter(suggestions.iter().map(|suggestion| &suggestion.rule));
        let title = truncate_chars(&first.title, MAX_SENTENCE_CHARS);
        let text = match rules.len() - 1 {
            0 => format!("{title}; see galera-rca check."),
            more => format!("{title} (and {more} more); see galera-rca check."),
        };
        self.layout.add_text("ALSO", if document.verdict == Verdict::Warning { Explanation } else { Fact }, text);
    }

    /// Quotes the latest error that no rule recognizes.
    fn add_unrecognized_error(&mut self) {
        let document = self.document;
        let errors = document.unexplained.iter().filter(|message| message.level == Level::Error);
        let Some(error) = errors.max_by_key(|error| error.time) else { return };

        let place = format!("{}:{}", summary::short_file_name(document, &error.input), error.line);
        let message = HighlightedMessage::new(&error.text, "");
        let quotation = quote("", (&error.input, error.line), &place, "Unrecognized error: ", &message, QUOTATION_ROWS);
        self.layout.add("ALSO", Explanation, vec![quotation]);
    }

    /// Formats the time, status and title of a diagnosis, as in `07:49:14 [resolved] TITLE`.
    fn summarize_diagnosis(&self, diagnosis: &Diagnosis) -> String {
        let bound = if diagnosis.nodes().count() > 1 { "by " } else { "" };
        let when = diagnosis.last_seen.map(|at| format!("{bound}{} ", self.format_time(at)));
        let status = match diagnosis.severity {
            _ if diagnosis.is_refuted() => "ruled out",
            Severity::Info => "info",
            _ if diagnosis.is_resolved() => "resolved",
            Severity::Warning => "warning",
            Severity::Error | Severity::Critical => "error",
        };
        format!("{}[{status}] {}", when.unwrap_or_default(), diagnosis.title)
    }

    /// Adds the missing evidence, and notes on what the logs cannot prove, available corrections and unreadable inputs.
    pub(super) fn add_notes(&mut self, has_headline: bool) {
        let document = self.document;
        if let Some(missing) = document.missing_evidence.first() {
            let has_cause = has_headline && !document.diagnoses.first().is_some_and(Diagnosis::is_symptom);
            self.layout.add_text("MISSING", if has_cause { Stock } else { Fact }, missing.summary());
        }

        // Next to a failure, the caveat would only distract from the fix.
        if let Some(note) = summary::liveness_note(document).filter(|_| document.verdict != Verdict::Failure) {
            // Without a diagnosis, it is the reason for the verdict.
            self.layout.add_text("NOTE", if has_headline { Explanation } else { Fact }, note);
            let nodes = document.nodes_with_unproven_liveness();
            if let Some(node) = nodes.first().filter(|node| !has_headline && !node.run.is_empty()) {
                let lead_in = format!("To check, run this on {}:", node.node);
                self.layout.add("NOTE", Stock, Paragraph::command(&lead_in, &node.run));
            }
        }

        if !has_headline && is_state_unconfirmed(document) {
            let note = "The present state is not confirmed: a later kill or power failure of all nodes leaves no line. If \
                        clients fail, check that the servers are running, and run galera-rca collect before any bootstrap.";
            self.layout.add_text("NOTE", Explanation, note);
        }

        self.layout.add_text("NOTE", Fact, summary::short_log_note(document).unwrap_or_default());
        self.layout.add_text("NOTE", Explanation, document.assumption.as_deref().unwrap_or_default());
        if let Some(comparison) = document.comparison.as_ref().filter(|_| !has_headline) {
            self.layout.add_text("SCOPE", Fact, comparison.summary());
        }
        if !document.corrections.is_empty() {
            self.layout.add_text("NOTE", Stock, "With --diff, the check command prints all changes as a patch.");
        }

        self.add_input_problem();
        self.layout.add_text("NOTE", Fact, summary::left_out_note(document).unwrap_or_default());
    }

    pub(super) fn add_input_problem(&mut self) {
        if let Some(problem) = self.document.inputs.iter().flat_map(|input| &input.problems).next() {
            self.layout.add_text("NOTE", Fact, truncate_chars(problem, MAX_SENTENCE_CHARS));
        }
    }
}

/// Returns whether a diagnosis that is no cause matters enough for ALSO.
fn is_worth_listing(document: &Document, diagnosis: &Diagnosis) -> bool {
    if document.is_open_failure() {
        let affects_restart = diagnosis.is_obstacle() || diagnosis.tags.contains(&Tag::UnfinishedChange);
        return diagnosis.effect.is_none() && !diagnosis.is_resolved() && affects_restart;
    }

    // An error that a successful operation has retried would only alarm the reader.
    !diagnosis.is_suggestion && (diagnosis.severity > Severity::Info || !diagnosis.is_resolved())
}

/// Returns whether a cause, an event or a startup forecast reports a diagnosis.
fn is_already_shown(document: &Document, diagnosis: &Diagnosis) -> bool {
    let rank = diagnosis.rank;
    let is_cause =
        document.causes.iter().any(|cause| cause.diagnosis == Some(rank) || cause.further_diagnoses.contains(&rank));

    let mut events = document.causes.iter().flat_map(|cause| &cause.events).chain(&document.other_events);
    let is_event = events.any(|event| event.diagnosis == Some(rank));

    let forecasts = document.startup_headlines();
    is_cause || is_event || forecasts.iter().any(|forecast| forecast.rule.as_ref() == Some(&diagnosis.rule))
}

/// Returns whether several nodes have logs, and nothing but those logs shows that any of them is still running.
fn is_state_unconfirmed(document: &Document) -> bool {
    let signs = Vec::from_iter(document.now.iter().filter(|node| node.own_log).map(|node| node.alive));
    let are_all_in_service = document.now.iter().all(|node| node.displayed_state().is_available());
    let is_unconfirmed = |sign: &Option<Liveness>| sign.map_or(are_all_in_service, |sign| sign == Liveness::Peer);
    signs.len() > 1 && signs.iter().all(is_unconfirmed)
}

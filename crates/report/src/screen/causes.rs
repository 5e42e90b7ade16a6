//! Adds CAUSE and EVENTS: the faults with the lines that prove them, the leads, and the other events.

use super::layout::Priority::{Explanation, Fact, Stock};
use super::layout::{Paragraph, TextKind};
use super::repetition::without_repetition;
use super::{FirstScreen, MAX_LISTED, QUOTATION_ROWS, fix::fix_items, quotation::quote};
use crate::highlight::HighlightedMessage;
use crate::summary;
use galera_rca_document::cause::Cause;
use galera_rca_document::data::DataAnswer;
use galera_rca_document::incident::{EventKind, KeyEvent};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Document, Evidence};
use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_plan::FixOutline;

/// Maximum number of numbered faults. A cluster of hundreds of nodes can have one for each.
const MAX_FAULTS: usize = 12;

/// With more faults than this, quotations would push FIX off the screen.
const MAX_QUOTED_FAULTS: usize = 2;

impl FirstScreen<'_> {
    /// Adds the causes, with numbers if there are several, and then the other events.
    pub(super) fn add_causes(&mut self) {
        let document = self.document;
        for (number, cause) in (1..).zip(document.causes.iter().take(MAX_FAULTS)) {
            let marker = if document.causes.len() > 1 { format!("{number}. ") } else { String::new() };
            self.add_cause(cause, &marker);
        }
        if let Some(count @ 1..) = document.causes.len().checked_sub(MAX_FAULTS) {
            self.layout.add_text("CAUSE", Fact, format!("The full report has the other faults ({count})."));
        }

        self.add_leads();
        self.add_other_events();
    }

    /// Adds the events and the fault of one cause after `marker`, with a hanging indent.
    fn add_cause(&mut self, cause: &Cause, marker: &str) {
        let mut paragraphs = self.describe_events(cause);
        match cause.diagnosis.and_then(|rank| self.document.diagnosis_with_rank(rank)) {
            Some(fault) => paragraphs.extend(self.describe_fault(fault, cause)),
            None => paragraphs.push(Paragraph::prose(&*cause.statement)),
        }

        let margin = " ".repeat(marker.len());
        for (index, paragraph) in paragraphs.iter_mut().enumerate() {
            paragraph.marker.insert_str(0, if index == 0 { marker } else { &margin });
        }
        self.layout.add("CAUSE", Fact, paragraphs);
    }

    /// Adds the events that are no causes, except for the losses that DATA reports.
    fn add_other_events(&mut self) {
        let document = self.document;
        let statements = document.data.iter().flat_map(|data| data.about(document.headline_incident()));
        let losses = statements.filter(|loss| matches!(loss.answer, DataAnswer::Lost | DataAnswer::MayBeLost));
        let nodes_with_loss = Vec::from_iter(losses.flat_map(|loss| &loss.nodes));

        let is_in_data = |event: &KeyEvent| {
            event.kind == EventKind::DataLoss && event.nodes.iter().all(|node| nodes_with_loss.contains(&node))
        };
        let events = document.other_events.iter().filter(|event| !is_in_data(event));

        // FIX does not depend on the other events, unless they have put data at risk.
        let has_fact = events.clone().any(|event| event.endangers_data || event.count > 1);
        let rows = events.map(|event| self.list_event(event)).collect();
        self.layout.add("EVENTS", if has_fact { Fact } else { Explanation }, rows);
    }

    fn add_leads(&mut self) {
        let document = self.document;
        let mut paragraphs = Vec::from_iter(document.leads.first().map(|_| Paragraph::prose(summary::LEADS_HEADING)));
        for lead in &document.leads {
            let place = lead.source.as_ref().map(|line| summary::cite(document, line));
            paragraphs.push(match (&lead.source, place) {
                (Some(line), Some(place)) if lead.statement.is_empty() => quote(
                    "| ",
                    (&line.input, line.line),
                    &place,
                    "",
                    &HighlightedMessage::new(&line.text, ""),
                    QUOTATION_ROWS,
                ),
                (_, Some(place)) => Paragraph::new(TextKind::Prose, "- ", format!("{} See {place}.", lead.statement)),
                (_, None) => Paragraph::new(TextKind::Prose, "- ", &*lead.statement),
            });
        }
        self.layout.add("CAUSE", Fact, paragraphs);
    }

    /// Returns one sentence for each event of a cause. Each has its time, and the first the place of its line.
    fn describe_events(&self, cause: &Cause) -> Vec<Paragraph> {
        let mut rows = Vec::new();
        for event in &cause.events {
            let file = summary::short_file_name(self.document, &event.input);
            let place = rows.is_empty().then(|| format!("{file}:{}", event.line));
            let source = Vec::from_iter(place.into_iter().chain(self.describe_time(event))).join(" ");

            let sentence = describe_change(event);
            rows.push(Paragraph::prose(match source.is_empty() {
                true => format!("{sentence}."),
                false => format!("{sentence} ({source})."),
            }));
        }
        rows
    }

    /// Returns an event as a row of a list, which begins with its time.
    fn list_event(&self, event: &KeyEvent) -> Paragraph {
        let time = self.describe_time(event).map(|time| time + " ").unwrap_or_default();
        Paragraph::prose(time + &describe_change(event))
    }

    /// Returns the time of an event, after the preposition that it needs if it is only a bound.
    fn describe_time(&self, event: &KeyEvent) -> Option<String> {
        let second = |at: Option<ReportTimestamp>| at.map(ReportTimestamp::truncated_to_second);
        let is_spread = event.nodes.len() > 1 && second(event.at) < second(event.until);
        let last = event.until.or(event.at);
        let (bound, at) = match event.kind {
            EventKind::Kill if event.is_noticed_death => ("by ", last),
            EventKind::Kill => ("after ", event.at),
            _ if event.count > 1 => ("from ", event.at),
            // The view that shows the loss follows some seconds later.
            EventKind::Unreachable => ("by ", last),
            _ if is_spread => ("by ", last),
            EventKind::FailedStart | EventKind::FailedTransfer => ("", last),
            _ => ("", event.at),
        };
        Some(format!("{bound}{}", self.format_time(at?)))
    }

    /// Returns the cause of a fault with its node, and the line that proves it with its time. In a long list of faults,
    /// only the most important one has a quotation. The others have their place, and the step that repairs them.
    fn describe_fault(&self, fault: &Diagnosis, cause: &Cause) -> Vec<Paragraph> {
        let document = self.document;
        // After the sentence about a missing bootstrap, the time would seem to be that of the start.
        let time_of_death = summary::describe_time_of_death(document, fault).filter(|_| !cause.lacks_bootstrap);
        let statement = state_fault(fault, &cause.statement, time_of_death.as_deref());
        let line = summary::quoted_line(fault);

        let first_rank = document.causes.iter().filter_map(|cause| cause.diagnosis).min();
        let is_brief = document.causes.len() > MAX_QUOTED_FAULTS && first_rank != Some(fault.rank);
        if is_brief && let Some(step) = cause.fix_step {
            let place = line.map(|line| format!("{}; ", summary::cite(document, line))).unwrap_or_default();
            let is_shown = document.fix.iter().flat_map(FixOutline::first_items).any(|item| item.number == step);
            let list = if is_shown { "FIX" } else { "runbook step" };
            return vec![Paragraph::prose(format!("{statement} ({place}{list} {step})"))];
        }

        let Some(line) = line else { return vec![Paragraph::prose(statement)] };
        let is_headline =
            document.causes.len() == 1 && cause.events.is_empty() && document.headline.diagnosis == Some(fault.rank);
        let statement = if is_headline { without_repetition(&statement, &fault.title) } else { &statement };
        let place = summary::cite(document, line);
        let source = match line.time {
            Some(at) if time_of_death.is_none() => format!("{place} {}", self.format_time(at)),
            _ => place,
        };
        // FIX shows the line of an option file that it changes, with its place.
        if is_brief || is_in_fix_diff(document, line) || !document.is_quotation(fault, line) {
            let text = if statement.is_empty() { format!("See {source}.") } else { format!("{statement} ({source})") };
            return vec![Paragraph::prose(text)];
        }

        let label = if line.note.is_empty() { String::new() } else { format!("{}: ", line.note) };
        let rows = if line.deciding.is_empty() { QUOTATION_ROWS } else { self.proof_rows };
        let message = HighlightedMessage::new(&line.text, &line.deciding);
        vec![Paragraph::prose(statement), quote("| ", (&line.input, line.line), &source, &label, &message, rows)]
    }

    /// Adds what only some faults have: further evidence, a crash, advice on the release, or an inconsistency vote.
    pub(super) fn add_fault_details(&mut self, diagnosis: &Diagnosis) {
        if diagnosis.stall.is_some() || self.document.comparison.is_some() {
            self.add_more_evidence(diagnosis);
        }
        if let Some(crash) = &diagnosis.crash {
            self.layout.add_text("CRASH", if crash.is_unexplained { Fact } else { Stock }, &crash.description);
        }
        self.layout.add_text("RELEASE", Fact, diagnosis.release_advice.as_deref().unwrap_or_default());

        let vote = summary::describe_vote(self.document, diagnosis).unwrap_or_default();
        self.layout.add_text("VOTE", if diagnosis.is_resolved() { Explanation } else { Fact }, vote);
    }

    /// Adds up to three more evidence lines, because no single status row proves a stall.
    fn add_more_evidence(&mut self, diagnosis: &Diagnosis) {
        for line in diagnosis.evidence.iter().skip(1).take(MAX_LISTED - 1) {
            let label = if line.note.is_empty() { String::new() } else { format!("{}: ", line.note) };
            let (place, message) = (summary::cite(self.document, line), HighlightedMessage::new(&line.text, ""));
            self.layout.add(
                "CAUSE",
                Explanation,
                vec![quote("| ", (&line.input, line.line), &place, &label, &message, QUOTATION_ROWS)],
            );
        }
    }
}

/// Completes the `statement` of a fault with its node, the time of a server's death and its cause in the option files.
fn state_fault(fault: &Diagnosis, statement: &str, time_of_death: Option<&str>) -> String {
    let is_named =
        !fault.node_known || fault.nodes().any(|node| *node == UNNAMED_NODE || statement.contains(node.name()));
    let node = if is_named { String::new() } else { format!("On {}: ", fault.node) };
    let time = time_of_death.map(|time| format!(" {time}")).unwrap_or_default();
    let setting = fault.cause_in_files.as_ref().map(|setting| format!(" {setting}")).unwrap_or_default();
    format!("{node}{statement}{time}{setting}")
}

/// Returns whether a diff in FIX has the text of `line`, apart from white space.
fn is_in_fix_diff(document: &Document, line: &Evidence) -> bool {
    let mut diff_lines = fix_items(document).flat_map(|item| &item.diff);
    diff_lines.any(|diff_line| diff_line.split_whitespace().skip(1).eq(line.text.split_whitespace()))
}

/// Says what has happened in an event, without its time.
fn describe_change(event: &KeyEvent) -> String {
    // The logs of one side of a partition do not show whether the other side was cut off or died.
    let is_one_side = event.kind == EventKind::Partition && event.nodes.len() > 1;
    if is_one_side { event.description.clone() } else { event.with_reason() }
}

//! Renders the first screen: the state of the cluster, the causes of its incident, and the changes that repair it.
//!
//! A single fault on three nodes fits a terminal of 80 by 24, apart from its check. No fact is left out to make room; see
//! [`layout`]. This module orders the sections, and each of the others adds some of them. None decides an answer.

mod causes;
mod checks;
mod fix;
mod incident_list;
mod layout;
mod quotation;
mod remarks;
mod repetition;
mod status;

use std::collections::BTreeSet;
use std::io::{self, Write};

pub(crate) use fix::describe_fix_step;
use galera_rca_document::ScreenSelection;
use galera_rca_document::invocation::Inputs;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::printable::truncate_chars;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Document};
use galera_rca_model::state::OperationalState;
pub(crate) use incident_list::latest_incidents;
use layout::Priority::{Check, Explanation, Fact};
pub(crate) use layout::REFERENCE_WIDTH;
use layout::{Paragraph, ScreenLayout};

use super::incidents::wording;
use super::sections::Block;
use super::summary;
use super::text::{TextOptions, verdict_style};
use super::ticket::Ticket;

/// Maximum number of further diagnoses or harmless messages that are listed.
const MAX_LISTED: usize = 4;

/// Limits a headline or a note, which can contain a value of any length from the input.
const MAX_SENTENCE_CHARS: usize = 210;

/// The usual height of a quoted line.
const QUOTATION_ROWS: usize = 2;

/// Whether the details follow the first screen.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Placement {
    Alone,
    InFullReport,
    /// At the top of a page that has the recovery steps. Its reader may have neither the logs nor this program.
    AbovePlan {
        /// Whether the page also has the plan that follows the recommendation for a decision.
        has_next_plan: bool,
    },
}

/// Writes the first screen.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, document: &Document, options: TextOptions) -> io::Result<()> {
    lay_out(document, Placement::Alone).write(out, options)
}

/// Writes the first screen as the beginning of the full report.
pub(crate) fn write_before_details(out: &mut dyn Write, document: &Document, options: TextOptions) -> io::Result<()> {
    lay_out(document, Placement::InFullReport).write(out, options)
}

/// Returns the content of the first screen, with which every other format begins.
pub(crate) fn blocks(document: &Document) -> Vec<Block<'_>> {
    let mut blocks = vec![Block::Headline(document.headline.label, &document.headline.text)];
    blocks.extend(lay_out(document, Placement::InFullReport).into_fields());
    blocks
}

/// Returns the fields of the first screen for the top of the page of `ticket`.
pub(crate) fn page_fields(ticket: &Ticket) -> Vec<Block<'static>> {
    let has_next_plan = ticket.runbooks.iter().any(|plan| !plan.continuation.is_empty());
    let placement =
        if ticket.runbooks.is_empty() { Placement::InFullReport } else { Placement::AbovePlan { has_next_plan } };
    lay_out(&ticket.document, placement).into_fields()
}

/// Returns the choices that make the first screen of `document` fit a terminal.
pub fn selection(document: &Document) -> ScreenSelection {
    let has_room = gather_content(document, QUOTATION_ROWS, Placement::Alone).has_room();
    let proof_rows = if has_room { QUOTATION_ROWS } else { 1 };
    ScreenSelection {
        proof_rows,
        shown_remarks: gather_content(document, proof_rows, Placement::Alone).select_remarks(),
    }
}

fn lay_out(document: &Document, placement: Placement) -> ScreenLayout {
    let selection = document.original_screen.clone().unwrap_or_else(|| selection(document));
    let mut layout = gather_content(document, selection.proof_rows, placement);
    layout.retain_remarks(&selection.shown_remarks);
    layout
}

fn gather_content(document: &Document, proof_rows: usize, placement: Placement) -> ScreenLayout {
    let (label, text) = (document.headline.label, truncate_chars(&document.headline.text, MAX_SENTENCE_CHARS));
    let layout = ScreenLayout::new(label.as_str(), verdict_style(label), text);
    let mut screen = FirstScreen { document, layout, placement, proof_rows, refers_to_runbook: false };
    if document.leads_with_incidents() {
        screen.add_incident_list();
    } else {
        screen.add_incident();
    }
    screen.layout
}

/// Collects the sections of the first screen for one document.
struct FirstScreen<'a> {
    document: &'a Document,
    layout: ScreenLayout,
    placement: Placement,
    /// The rows that the proof of a fault may fill with the context of its decisive words.
    proof_rows: usize,
    /// Whether FIX ends with the command for the runbook.
    refers_to_runbook: bool,
}

impl FirstScreen<'_> {
    fn add_incident(&mut self) {
        let document = self.document;
        let headline = document.headline_diagnosis();
        if let Some(diagnosis) = headline {
            self.add_rule_and_recovery(diagnosis);
        }
        self.add_forecasts();
        self.add_status();
        self.add_causes();

        match headline {
            Some(diagnosis) => self.add_diagnosis(diagnosis),
            None => self.add_state_without_fault(),
        }
        self.add_bootstrap_advice();
        self.add_other_diagnoses();
        self.add_notes(headline.is_some());

        self.add_next_command();
        if document.assumes_host && self.has_logs() {
            self.layout.add_text("MORE", Explanation, "In containers, add --platform docker or --platform kubernetes.");
        }
        let is_stall = headline.is_some_and(|first| first.stall.is_some());
        self.layout.add_text("MORE", Fact, if is_stall { "Add --watch to keep monitoring." } else { "" });
        if self.placement == Placement::Alone {
            let priority = if self.has_logs() || is_stall { Explanation } else { Fact };
            self.layout.add_text("MORE", priority, "The full report (--full) has all details.");
        }
    }

    /// Returns whether the evidence includes a log with its context, from which other commands can say more.
    fn has_logs(&self) -> bool {
        let document = self.document;
        !document.cluster.nodes.is_empty() && document.comparison.is_none() && !document.is_message_without_context()
    }

    /// Adds the command for the reader's next task: the repair, the post-mortem, or the order of the events.
    fn add_next_command(&mut self) {
        let (document, invocation) = (self.document, &self.document.invocation);
        let has_steps = document.recovery.has_plan || document.is_open_failure();
        match document.selected_incident {
            _ if !self.has_logs() || self.refers_to_runbook => {}
            Some(number) if document.describes_past() => {
                self.suggest("Post-mortem", invocation.command(&format!("report --incident {number} -o -")));
            }
            _ if has_steps => self.suggest("Runbook", invocation.runbook("")),
            _ if document.recovered => self.suggest("Incidents", invocation.command("incidents")),
            _ => self.suggest("Events", invocation.command("timeline")),
        }
    }

    /// Adds a command of this program under MORE. `purpose` names its output.
    fn suggest(&mut self, purpose: &str, command: String) {
        let paragraphs = match self.document.invocation.inputs {
            Inputs::Piped(_) => Paragraph::command("Save the input to a FILE first:", &command),
            // The command names its purpose too, so that is not worth a row of its own.
            Inputs::Files(_) | Inputs::Unnamed => {
                Vec::from_iter(Paragraph::command(&format!("{purpose}:"), &command).pop())
            }
        };
        self.layout.add("MORE", Fact, paragraphs);
    }

    /// Adds whether the nodes of a `check` will start, and what that forecast covers.
    fn add_forecasts(&mut self) {
        let forecasts = self.document.startup_headlines();
        for other in forecasts.iter().filter(|forecast| forecast.summary != self.document.headline.text) {
            self.layout.add_text(other.label(self.document.verdict).as_str(), Fact, &other.summary);
        }
        for scope in BTreeSet::from_iter(forecasts.iter().map(|forecast| &forecast.scope)) {
            self.layout.add_text("", Fact, scope);
        }
    }

    /// Adds the rule of the headline, and its recovery. There, it cannot be mistaken for the end of a cluster outage.
    fn add_rule_and_recovery(&mut self, diagnosis: &Diagnosis) {
        self.layout.add_text("", Fact, summary::describe_rule(diagnosis));
        // While other nodes are probably down, the end of one fault is not that of the incident.
        let Some(mut recovery) = diagnosis.recovery_note().filter(|_| !self.document.has_unlogged_deaths()) else {
            return;
        };
        if let Some(incident) = self.document.incident_of(diagnosis)
            && !incident.is_open
            && !incident.outages.is_empty()
            && incident.seconds.is_some()
        {
            let resolved = diagnosis.in_service_since.map(ReportTimestamp::truncated_to_second);
            let later_end = incident.to.filter(|end| Some(end.truncated_to_second()) > resolved);
            let until = later_end.map(|end| format!(", until {}", self.format_time(end))).unwrap_or_default();
            recovery = format!("{recovery} The incident lasted {}{until}.", wording::duration(incident));
        }
        self.layout.add_text("", Fact, recovery);
    }

    /// Returns whether the reader is about to change the cluster, and so must know about its service and its data.
    fn needs_repair(&self) -> bool {
        self.document.assessment().needs_repair(self.document.headline_diagnosis())
    }

    fn format_time(&self, at: ReportTimestamp) -> String {
        at.format_relative_to(self.document.end_time().unwrap_or(at))
    }

    /// Adds what follows the causes: the details of the headline's fault, the data, the check and the fix.
    fn add_diagnosis(&mut self, diagnosis: &Diagnosis) {
        self.add_fault_details(diagnosis);
        self.add_data();
        self.add_check_result(diagnosis);
        if diagnosis.is_refuted() {
            return;
        }
        self.add_refuted_causes();

        // A message that names no cause has no single check or fix.
        let has_repair_per_cause = diagnosis.alternatives.iter().any(|alternative| !alternative.repair.is_empty());
        if has_repair_per_cause && !diagnosis.is_resolved() && diagnosis.verified.is_none() {
            return self.add_likely_causes(diagnosis);
        }

        self.add_next_check(diagnosis);
        self.add_fix(self.introduce_advice());
        if let Some(stall) = &diagnosis.stall {
            self.layout.add_text("AVOID", Fact, &stall.avoid);
        }
    }

    /// Adds what explains a headline that is no diagnosis: the meaning of harmless lines, or the state of one node.
    fn add_state_without_fault(&mut self) {
        self.add_data();
        if self.document.is_harmless_excerpt() {
            // What the messages of a short excerpt mean is what its reader asks.
            for message in self.document.benign.iter().take(MAX_LISTED) {
                let text = format!("{}{}. {}", message.title, describe_repeats(message.count), message.meaning);
                self.layout.add_text("MEANING", Fact, text);
            }
        } else if let Some(node) = self.document.headline_node() {
            self.add_node_state(node);
        } else if let Some(node) = self.document.node_to_check() {
            self.add_state_evidence(node);
            if let Some(departed) = self.document.departed_members().first() {
                self.add_fix(&format!("Unless {} was removed on purpose, do the following.", departed.node));
            }
        }
    }

    /// Adds whether data was lost or is at risk. It precedes every fix, because a start can destroy data.
    fn add_data(&mut self) {
        for remark in self.document.data_summary.iter().flat_map(|summary| &summary.remarks) {
            self.layout.add_text("DATA", if remark.is_essential { Fact } else { Explanation }, &remark.text);
        }
    }

    /// Adds the place of the log line that shows a node's state, with a summary of that line.
    fn add_state_evidence(&mut self, node: &NodeStatus) {
        let Some(line) = &node.proof else { return };
        let file = summary::short_file_name(self.document, &line.place.input);
        let text = truncate_chars(&line.text, MAX_SENTENCE_CHARS);
        self.layout.add_text("EVIDENCE", Fact, format!("{file}:{} ({text})", line.place.line));
    }

    /// Adds the evidence for a state that no fault explains, how to check it, and what to do about it.
    fn add_node_state(&mut self, node: &NodeStatus) {
        self.add_state_evidence(node);
        let name = &node.node;
        if !node.run.is_empty() && self.document.has_only_logs() {
            let meaning = if node.state == OperationalState::Stopped {
                "It shows if the server runs again. `collect` can show what stopped it."
            } else if node.suppressed_lines.is_some() || node.alive.is_some() {
                "If it prints Synced, the node is healthy. Otherwise, check the logs of the other nodes."
            } else {
                "If no server is running, it stopped after the end of this log or was killed. Check the kernel log for \
                 the OOM killer."
            };
            self.layout.add("CHECK", Check, Paragraph::command(&format!("On {name}:"), &node.run));
            self.layout.add_text("CHECK", Check, meaning);
        }
        if node.state.has_ended() || node.state == OperationalState::Disconnected {
            let is_down = self.document.is_cluster_down();
            self.add_fix(&if self.document.is_cluster_stopped() || (is_down && self.document.now.len() > 1) {
                "To start the cluster again, do the following.".to_owned()
            } else {
                format!("Unless {name} was removed on purpose, do the following.")
            });
        }
    }
}

/// Formats the number of occurrences as a suffix for a log message, or returns an empty string for one or two.
///
/// The input may have more, because those of other incidents are not counted.
fn describe_repeats(count: u64) -> String {
    if count > 2 { format!(" ({count}+ times)") } else { String::new() }
}

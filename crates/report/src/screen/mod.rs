//! Renders the first screen: the state of the cluster, the causes of its incident, and the changes that repair it.
//!
//! A single fault on three nodes fits a terminal of 80 by 24, apart from its check. No fact is left out to make room; see
//! [`layout`]. The CHECK section only ever shows a read-only command. Anything that changes the system is under FIX.

mod layout;
mod repetition;

use std::collections::BTreeSet;
use std::io::{self, Write};

use galera_rca_document::ScreenSelection;
use galera_rca_document::cause::Cause;
use galera_rca_document::data::{DataAnswer, DataPosition, DataReport, DataScope, DataStatement};
use galera_rca_document::incident::{EventKind, Incident, IncidentKind, KeyEvent};
use galera_rca_document::invocation::Inputs;
use galera_rca_document::node_status::{Answer, Liveness, NodeStatus};
use galera_rca_document::printable::truncate_chars;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{
    CheckResult, CommandKind, Diagnosis, DiagnosisCheck, Document, Effect, Evidence, Verdict, run_on_label,
};
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::{Action, FixOutline, OutlineItem, WayOut};
use galera_rca_rules::schema::{RemedyKind, Risk, RunOn, Severity};
use galera_rca_rules::tag::Tag;
use galera_rca_text::prose::format_name_list;
use layout::Priority::{Check, Explanation, Fact, Stock};
pub(crate) use layout::REFERENCE_WIDTH;
use layout::{Paragraph, ScreenLayout, TextKind, fits_one_row};

use self::repetition::without_repetition;
use super::highlight::HighlightedMessage;
use super::incidents::wording;
use super::labels::describe_location;
use super::sections::Block;
use super::summary;
use super::text::{LABEL_WIDTH, TextOptions, verdict_style, wrap};

/// Maximum number of further diagnoses or harmless messages that are listed.
const MAX_LISTED: usize = 4;

/// Maximum number of numbered faults. A cluster of hundreds of nodes can have one for each.
const MAX_FAULTS: usize = 12;

/// With more faults than this, quotations would push FIX off the screen.
const MAX_QUOTED_FAULTS: usize = 2;

/// Maximum number of incidents that are listed.
const MAX_INCIDENTS: usize = 8;

/// Maximum number of statements about lost data that are shown.
const MAX_DATA_STATEMENTS: usize = 2;

/// Limits a headline or a note, which can contain a value of any length from the input.
const MAX_SENTENCE_CHARS: usize = 210;

/// Limits the file name and the line number of a quotation.
const MAX_PLACE_CHARS: usize = 48;

/// The usual height of a quoted line.
const QUOTATION_ROWS: usize = 2;

const POSSIBLE_LOSS_IN_CRASH: &str = "Unknown: a crash can lose the last commits.";

/// Writes the first screen.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, document: &Document, options: TextOptions) -> io::Result<()> {
    lay_out(document).into_lines(options).iter().try_for_each(|line| writeln!(out, "{line}"))
}

/// Returns the content of the first screen, with which every other format begins.
pub(crate) fn blocks(document: &Document) -> Vec<Block<'_>> {
    let mut blocks = vec![Block::Headline(document.headline.label, &document.headline.text)];
    blocks.extend(lay_out(document).into_fields());
    blocks
}

/// Returns the choices that make the first screen of `document` fit a terminal.
pub fn selection(document: &Document) -> ScreenSelection {
    select_content(document).1
}

fn lay_out(document: &Document) -> ScreenLayout {
    let (mut layout, selection) = match &document.original_screen {
        Some(original) => (gather_content(document, original.proof_rows), original.clone()),
        None => select_content(document),
    };
    layout.retain_remarks(&selection.shown_remarks);
    layout
}

fn select_content(document: &Document) -> (ScreenLayout, ScreenSelection) {
    let (mut layout, mut proof_rows) = (gather_content(document, QUOTATION_ROWS), QUOTATION_ROWS);
    if !layout.has_room() {
        (layout, proof_rows) = (gather_content(document, 1), 1);
    }
    let shown_remarks = layout.select_remarks();
    (layout, ScreenSelection { proof_rows, shown_remarks })
}

fn gather_content(document: &Document, proof_rows: usize) -> ScreenLayout {
    let (label, text) = (document.headline.label, truncate_chars(&document.headline.text, MAX_SENTENCE_CHARS));
    let layout = ScreenLayout::new(label.as_str(), verdict_style(label), text);
    let mut screen = FirstScreen { document, layout, proof_rows, has_several_causes: false, refers_to_runbook: false };
    if document.leads_with_incidents() {
        screen.add_incident_list();
    } else {
        screen.add_incident();
    }
    screen.layout
}

/// Splits one numbered step of FIX after each item that has lines. Returns the text and the risk of each part, with its last
/// item. A low risk is omitted, so that the others stand out.
pub(crate) fn describe_fix_step(items: &[OutlineItem]) -> Vec<(String, Risk, &OutlineItem)> {
    let has_lines = |item: &OutlineItem| !item.lines.is_empty() || !item.diff.is_empty() || item.recommended.is_some();

    let mut parts = Vec::new();
    for part in items.split_inclusive(has_lines) {
        let risk = part.iter().map(|item| item.risk).max().filter(|risk| *risk != Risk::Low);
        let text = Vec::from_iter(part.iter().map(|item| item.text.as_str())).join(" ");
        parts.extend(part.last().map(|last| (text, risk.unwrap_or(Risk::None), last)));
    }
    parts
}

/// Collects the sections of the first screen for one document.
struct FirstScreen<'a> {
    document: &'a Document,
    layout: ScreenLayout,
    /// The rows that the proof of a fault may fill with the context of its decisive words.
    proof_rows: usize,
    /// Whether CAUSE has several entries, so that the screen need not fit a small terminal.
    has_several_causes: bool,
    /// Whether FIX ends with the command for the runbook.
    refers_to_runbook: bool,
}

impl<'a> FirstScreen<'a> {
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
        let is_stall = headline.is_some_and(|first| first.stall.is_some());
        self.layout.add_text("MORE", Fact, if is_stall { "Add --watch to keep monitoring." } else { "" });
        let priority = if self.has_logs() || is_stall { Explanation } else { Fact };
        self.layout.add_text("MORE", priority, "The full report (--full) has all details.");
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

    /// Adds the state of the nodes, the totals and the latest incidents.
    fn add_incident_list(&mut self) {
        let document = self.document;
        self.add_status();

        for (label, sentences) in wording::totals(document).into_iter().filter(|(label, _)| *label != "NODES") {
            self.layout.add_text(label, Fact, sentences.join(" "));
        }
        let (losses, answer) = (wording::describe_losses(document), document.data.as_ref().map(|data| data.answer));
        self.layout.add_text(
            "DATA",
            Fact,
            if losses.is_empty() { describe_no_loss(document, answer) } else { &losses },
        );

        let number_width = document.incidents.len().to_string().len();
        let unplanned = document.incidents.iter().rev().filter(|incident| incident.kind != IncidentKind::Planned);
        for (index, incident) in unplanned.take(MAX_INCIDENTS).enumerate() {
            let priority = if index == 0 { Fact } else { Explanation };
            self.layout.add("LATEST", priority, list_incident(incident, number_width));
        }

        if let Some(latest) = document.diagnoses.first()
            && let Some(remedy) = latest.remedy.iter().find(|remedy| remedy.kind == RemedyKind::Investigate)
        {
            let state = if document.recovered { "The cluster needs no repair. " } else { "" };
            let text = format!("{state}About the latest failure ({}): {}", latest.node, remedy.step);
            self.layout.add_text("FIX", Fact, text);
        } else if let Some(latest) = document.diagnoses.first()
            && document.totals.iter().flat_map(|totals| &totals.recurring).any(|cause| cause.rule == latest.rule)
            && let Some(remedy) = latest.remedy.iter().find(|remedy| {
                matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Prevention) && remedy.risk != Risk::DataLoss
            })
        {
            let text = format!(
                "The latest failure ({}) has occurred before. If its cause is still present: {}",
                latest.node, remedy.step
            );
            self.layout.add_text("FIX", Fact, text);
        }

        self.add_input_problem();
        self.suggest("Complete list", document.invocation.command("incidents"));
        self.layout.add_text("MORE", Fact, "Add --incident NUMBER to this run for the details of one.");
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

    /// Adds whether clients can write, a row for each group of equal nodes, and the time that both refer to.
    fn add_status(&mut self) {
        let document = self.document;
        if document.is_message_without_context() {
            return;
        }

        // After a clean shutdown of all nodes, the sentence would only repeat the rows below.
        let outage = summary::describe_outage(document).filter(|_| !summary::is_cluster_shut_down(document));
        let is_dated = self.add_service(outage.as_deref());
        self.add_node_groups();
        self.add_hosts_of_faulty_nodes();

        // During a failure, an outage that is over changes nothing about the repair.
        let priority = if document.is_open_failure() { Explanation } else { Fact };
        let past_outage = outage.filter(|_| !document.is_cluster_down());
        self.layout.add_text("STATUS", priority, past_outage.unwrap_or_default());

        self.add_time_of_status(is_dated);
    }

    /// Adds whether clients can write. While the cluster is down, the sentence about the `outage` says that.
    /// Returns whether that sentence has the date of the states.
    fn add_service(&mut self, outage: Option<&str>) -> bool {
        let document = self.document;
        let is_down = document.is_cluster_down();
        let service = if is_down {
            outage.unwrap_or("Clients cannot write.")
        } else {
            document.service.as_deref().unwrap_or_default()
        };

        let mut ends_of_logs = document.now.iter().filter_map(|status| status.as_of);
        let has_own_date = ends_of_logs.any(|end| service.contains(&end.format_date_minute()));
        let priority = if is_down || has_own_date || self.needs_repair() { Fact } else { Explanation };
        let is_shown = priority == Fact && !service.is_empty();
        let date = self.describe_date().filter(|_| is_shown && !has_own_date);
        self.layout.add_text(
            "STATUS",
            priority,
            Vec::from_iter([service].into_iter().chain(date.as_deref())).join(" "),
        );
        if document.has_no_reserve {
            self.layout.add_text("STATUS", Explanation, "If one more node fails, writes can stop.");
        }
        is_shown
    }

    /// Adds the states of the nodes at the end of the logs, of the time range or of the selected incident.
    fn add_node_groups(&mut self) {
        let document = self.document;
        if let Some(earlier) = summary::describe_range_end(document) {
            self.layout.add_text("STATUS", Fact, earlier);
            let later = summary::summarize_nodes(&document.now, document.end_time());
            self.layout.add_text("STATUS", Fact, format!("At the end of the logs: {later}"));
        } else {
            // During a failure, the sentence about the service has already named the nodes that serve.
            let is_service_shown = self.needs_repair() && document.service.is_some() && !document.is_cluster_down();
            for group in summary::present_groups(document) {
                let priority = if is_service_shown && group.is_plainly_serving { Stock } else { Fact };
                self.layout.add_text("STATUS", priority, group.text);
            }
        }

        self.add_restart_loop();
        if let Some(incident) = document.selected_incident().filter(|incident| !incident.is_open) {
            let note = format!("These are the states at the end of incident {}.", incident.number);
            self.layout.add_text("STATUS", Fact, note);
        }
    }

    /// Adds the host of each node with an open fault, if its name differs. CHECK and FIX give only the name of the node.
    fn add_hosts_of_faulty_nodes(&mut self) {
        let document = self.document;
        let faults = Vec::from_iter(document.diagnoses.iter().filter(|diagnosis| diagnosis.effect.is_some()));

        let mut sentences = Vec::new();
        for node in &document.cluster.nodes {
            let Some(host) = node.host.as_ref().filter(|_| node.differs_from_host) else { continue };
            if faults.iter().any(|fault| fault.node.contains(&node.name)) {
                sentences.push(format!("The log of {} is from the host {host}.", node.name));
            }
        }
        self.layout.add_text("STATUS", Fact, sentences.join(" "));
    }

    /// Adds the time zone, and the time to which the states refer unless the section `is_dated` already.
    fn add_time_of_status(&mut self, is_dated: bool) {
        if let Some(zone) = &self.document.cluster.time_zone {
            self.layout.add_text("STATUS", Fact, format!("All times are in {zone}."));
        }
        let date = self.describe_date().filter(|_| !is_dated);
        self.layout.add_text("STATUS", Fact, date.unwrap_or_default());
    }

    /// Says to which time the states refer, if the evidence has any.
    fn describe_date(&self) -> Option<String> {
        let mut stalls = self.document.diagnoses.iter().filter(|diagnosis| diagnosis.stall.is_some());
        match stalls.find_map(|diagnosis| diagnosis.last_seen) {
            Some(sampled_at) => Some(format!("The nodes were sampled at {}.", sampled_at.format_date_time())),
            None => {
                // The status of a server is newer than the last line of its log.
                let ends = self.document.now.iter().filter_map(|status| status.as_of).chain(self.document.end_time());
                let end = match self.document.selected_incident() {
                    Some(incident) if !incident.is_open => incident.to,
                    _ if self.document.describes_present() => ends.max_by_key(|end| end.instant()),
                    _ => self.document.end_time(),
                };
                Some(format!("As of {}.", end?.format_date_time()))
            }
        }
    }

    /// Adds that systemd restarts a node. The diagnosis ranks below the failures that cause the restarts, but without
    /// it the reader would expect the node to stay down.
    fn add_restart_loop(&mut self) {
        let document = self.document;
        let mut open = document.diagnoses.iter().filter(|other| !other.is_resolved() && !other.is_refuted());
        let Some(restarts) = open.find(|other| other.tags.contains(&Tag::RestartLoop)) else { return };
        let nodes = document.now.iter().filter(|status| restarts.node.contains(&status.node));
        // After some kinds of failure, systemd does not try again.
        let units = Vec::from_iter(nodes.filter_map(|status| status.unit.as_ref()));
        if units.iter().all(|unit| unit.is_active) {
            let verb = if units.is_empty() { "has restarted" } else { "restarts" };
            self.layout.add_text("STATUS", Fact, format!("systemd {verb} {} automatically.", restarts.node));
        }
    }

    /// Returns whether the reader is about to change the cluster, and so must know about its service and its data.
    fn needs_repair(&self) -> bool {
        let document = self.document;
        let is_unfinished =
            document.headline_diagnosis().is_some_and(|first| first.tags.contains(&Tag::UnfinishedChange));
        document.is_open_failure() || document.has_unlogged_deaths() || is_unfinished
    }

    fn format_time(&self, at: ReportTimestamp) -> String {
        at.format_relative_to(self.document.end_time().unwrap_or(at))
    }

    /// Adds the causes, with numbers if there are several, and then the other events.
    fn add_causes(&mut self) {
        let document = self.document;
        self.has_several_causes = document.causes.len() > 1;

        for (number, cause) in (1..).zip(document.causes.iter().take(MAX_FAULTS)) {
            let marker = if self.has_several_causes { format!("{number}. ") } else { String::new() };
            self.add_cause(cause, &marker);
        }
        if let Some(count @ 1..) = document.causes.len().checked_sub(MAX_FAULTS) {
            self.layout.add_text("CAUSE", Fact, format!("Add --full for the other faults ({count})."));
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
        let statements = document.data.iter().flat_map(DataReport::current).take(MAX_DATA_STATEMENTS);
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
                (Some(line), Some(place)) if lead.statement.is_empty() => {
                    quote("| ", &place, "", &HighlightedMessage::new(&line.text, ""), QUOTATION_ROWS)
                }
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
            return vec![Paragraph::prose(format!("{statement} ({place}FIX {step})"))];
        }

        let Some(line) = line else { return vec![Paragraph::prose(statement)] };
        let is_headline =
            !self.has_several_causes && cause.events.is_empty() && document.headline.diagnosis == Some(fault.rank);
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
        vec![Paragraph::prose(statement), quote("| ", &source, &label, &message, rows)]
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

    /// Adds what only some faults have: further evidence, a crash, advice on the release, or an inconsistency vote.
    fn add_fault_details(&mut self, diagnosis: &Diagnosis) {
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

    /// Adds what the checks of a diagnosis have shown, if any have been answered.
    fn add_check_result(&mut self, diagnosis: &Diagnosis) {
        if let Some(answer) = &diagnosis.verified {
            let repeats_cause = answer.result == CheckResult::Confirmed && diagnosis.cause.starts_with(&answer.why);
            let result =
                if repeats_cause { "Confirmed: the present facts show this cause".into() } else { answer.summary() };
            self.layout.add_text("RESULT", Fact, result);
        } else if let Some(observation) = find_observation(diagnosis) {
            self.layout.add_text("RESULT", Fact, format!("Ruled out now: {observation}"));
        }
    }

    /// Adds the check that confirms the cause, or else the one that shows that the fix has worked.
    fn add_next_check(&mut self, diagnosis: &Diagnosis) {
        let document = self.document;
        // The check of a fault that is over cannot change FIX.
        if let Some(check) = document.next_check()
            && (!diagnosis.is_resolved() || document.has_only_logs())
        {
            self.add_check(check);
        } else if let Some(check) = &document.success_check {
            let command = Paragraph::command(&summary::introduce_success_check(check), &check.run);
            self.layout.add("CHECK", Explanation, command);
        }
    }

    /// Returns the words that precede a FIX which is only advice, and otherwise an empty string.
    fn introduce_advice(&self) -> &'static str {
        let introduction = "All nodes are in service. Change one node at a time, and wait for Synced.";
        if self.document.has_only_advice() { introduction } else { "" }
    }

    /// Adds the causes of the open failure that `verify` has ruled out.
    fn add_refuted_causes(&mut self) {
        let refuted = self.document.diagnoses.iter().filter(|other| other.is_refuted() && other.effect.is_some());
        for other in refuted.take(MAX_LISTED) {
            let Some(answer) = &other.verified else { continue };
            self.layout.add_text("RESULT", Fact, format!("{}. {}", other.title, answer.summary()));
        }
    }

    /// Adds up to three more evidence lines, because no single status row proves a stall.
    fn add_more_evidence(&mut self, diagnosis: &Diagnosis) {
        for line in diagnosis.evidence.iter().skip(1).take(MAX_LISTED - 1) {
            let label = if line.note.is_empty() { String::new() } else { format!("{}: ", line.note) };
            let (place, message) = (summary::cite(self.document, line), HighlightedMessage::new(&line.text, ""));
            self.layout.add("CAUSE", Explanation, vec![quote("| ", &place, &label, &message, QUOTATION_ROWS)]);
        }
    }

    /// Adds the likely causes in order with their checks, and then their repairs under the same numbers.
    fn add_likely_causes(&mut self, diagnosis: &Diagnosis) {
        let mut repairs = Vec::new();
        for (likely, number) in diagnosis.alternatives.iter().zip(1..) {
            let lead_in = format!("{number}. {} On {}:", likely.cause, describe_location(&likely.on));
            self.layout.add("CHECK", Check, Paragraph::command(&lead_in, &likely.check));
            if !likely.confirms.is_empty() {
                self.layout.add_text("CHECK", Check, format!("Confirmed if {}.", likely.confirms));
            }
            repairs.push(Paragraph::new(TextKind::Prose, format!("{number}. "), &likely.repair));
        }
        if let Some(likely) = diagnosis.alternatives.iter().find(|likely| !likely.lookup_command.is_empty()) {
            let lookup = Paragraph::command("To find the missing values, run:", &likely.lookup_command);
            self.layout.add("CHECK", Check, lookup);
        }

        if let Some(request) = self.document.fix.as_ref().and_then(FixOutline::request_for_evidence) {
            self.layout.add("FIX", Fact, Paragraph::command(&request.text, &request.lines.concat()));
            self.layout.add_text("FIX", Fact, "If you cannot, repair the cause that CHECK confirms:");
        }
        self.layout.add("FIX", Fact, repairs);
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
        let document = self.document;
        if let Some(node) = &document.recovery.in_bootstrap_loop {
            self.layout.add_text("DATA", Fact, format!("Any writes during the loop exist only on {node}."));
        }
        for node in &document.recovery.emptied_by_sst {
            self.layout.add_text("DATA", Fact, format!("An unfinished SST has left {node} without data."));
        }

        let statements = select_data_statements(document);
        for statement in &statements {
            self.add_data_statement(statement, &statements);
        }

        let is_answered = statements.iter().any(|statement| statement.answer != DataAnswer::Unknown);
        let starts_node = fix_items(document).any(|item| item.action == Action::Start);
        let needs_answer = self.is_data_urgent() || document.service.is_some() || starts_node;
        if is_answered || !needs_answer {
            return;
        }

        if let Some(merge) = fix_items(document).find(|item| item.action == Action::Merge) {
            let names = format_name_list(&merge.nodes);
            let text = format!("An SST would delete any rows that are only on {names}.");
            let priority = if statements.is_empty() || self.has_several_causes { Fact } else { Explanation };
            self.layout.add_text("DATA", priority, text);
        } else if statements.is_empty() {
            self.add_data_without_statement();
        }
    }

    /// Returns whether the reader must know about the data even if nothing shows a loss.
    fn is_data_urgent(&self) -> bool {
        let document = self.document;
        let has_obstacle =
            document.headline_diagnosis().is_some_and(Diagnosis::is_obstacle) && !document.now.is_empty();
        self.needs_repair() || has_obstacle || self.has_several_causes
    }

    /// Adds one of the `selected` statements. While the cluster has failed or is stopped, a mere doubt is shortened, or
    /// omitted if another statement says more.
    fn add_data_statement(&mut self, statement: &DataStatement, selected: &[&DataStatement]) {
        let document = self.document;
        let is_brief = document.is_open_failure() || document.is_cluster_stopped() || has_one_log(document);
        if is_only_doubt(statement) && is_brief {
            let is_superseded =
                selected.iter().any(|other| other.answer <= DataAnswer::Unknown && !is_only_doubt(other));
            if !is_superseded {
                // FIX says how to remove the doubt.
                self.layout.add_text("DATA", Fact, describe_doubt(document, statement));
                self.add_last_positions();
            }
            return;
        }

        self.layout.add_text("DATA", Fact, &statement.text);
        if statement.answer == DataAnswer::MayBeLost && selected.len() == 1 && self.has_several_causes {
            self.add_last_positions();
        }
    }

    /// Adds what is known about the data if there is no current statement: an earlier loss, that the nodes may differ,
    /// or that nothing shows a loss.
    fn add_data_without_statement(&mut self) {
        let document = self.document;
        if let Some((at, loss)) = document.data.as_ref().and_then(|data| data.recent_loss(document.end_time()?)) {
            let text =
                format!("{} That was in an earlier incident, and was noticed at {}.", loss.text, self.format_time(at));
            return self.layout.add_text("DATA", Fact, text);
        }

        let losses = wording::describe_losses(document);
        if !document.is_open_failure() && !losses.is_empty() {
            return self.layout.add_text("DATA", Fact, losses);
        }

        let is_urgent = self.is_data_urgent();
        if is_urgent && fix_items(document).any(|item| matches!(item.action, Action::Decide | Action::StopWrites)) {
            let text = "The data of the nodes may differ, and an SST would discard one side.";
            return self.layout.add_text("DATA", Fact, text);
        }

        let is_at_risk = document.diagnoses.iter().any(|diagnosis| diagnosis.effect == Some(Effect::DataAtRisk));
        let incident_answer = headline_data_statement(document).map(|statement| statement.answer);
        let answer = incident_answer.or(document.data.as_ref().map(|data| data.answer));
        let is_start_at_stake = answer.is_none() && fix_items(document).any(|item| item.action == Action::Start);
        if !is_at_risk && (is_start_at_stake || answer >= Some(DataAnswer::Unknown)) {
            let text = if document.has_unlogged_deaths() {
                POSSIBLE_LOSS_IN_CRASH
            } else {
                describe_no_loss(document, answer)
            };
            let is_needed = is_urgent || answer != Some(DataAnswer::NoneLost);
            self.layout.add_text("DATA", if is_needed { Fact } else { Explanation }, text);
        }
    }

    fn add_last_positions(&mut self) {
        let positions = self.describe_last_positions().unwrap_or_default();
        self.layout.add_text("DATA", Fact, positions);
    }

    /// Lists the seqno of each node, if the whole cluster is down.
    fn describe_last_positions(&self) -> Option<String> {
        let positions = &self.document.data.as_ref()?.positions;
        let is_down = self.document.serves < Answer::Unknown || self.document.recovery.last_member.is_some();
        let highest = positions.iter().max_by_key(|position| position.seqno)?;
        let mut seqnos = Vec::new();
        for DataPosition { node, seqno, is_exact, uuid, .. } in positions.iter().take(MAX_FAULTS) {
            let bound = if *is_exact { "" } else { " or later" };
            let history = if *uuid == highest.uuid { "" } else { " (another state UUID)" };
            seqnos.extend(seqno.map(|seqno| format!("{node} {seqno}{bound}{history}")));
        }
        (is_down && !seqnos.is_empty()).then(|| format!("Last known seqnos: {}.", seqnos.join(", ")))
    }

    /// Adds a read-only command with the output that confirms the cause, and how to fill in its missing values.
    fn add_check(&mut self, check: &DiagnosisCheck) {
        if let Some((place, command)) = summary::verify_in_place_of(self.document, check) {
            self.layout.add("CHECK", Check, Paragraph::command(&place, &command));
            return self.layout.add_text("CHECK", Check, "Confirmed if its RESULT says so.");
        }

        let markers = Vec::from_iter(check.missing.iter().map(|name| format!("<{name}>")));
        let hint = match markers[..] {
            [] if check.node_variants.is_empty() => String::new(),
            [] => " (adapt the names)".to_owned(),
            _ => format!(" (replace {})", markers.join(", ")),
        };

        // With socket activation, a client would start a stopped server.
        let has_stopped_node = self.document.now.iter().any(|node| node.state.has_ended());
        let avoids_stopped =
            check.kind == CommandKind::Sql && check.on == run_on_label(RunOn::Every) && has_stopped_node;
        let place = if avoids_stopped { "every running node".into() } else { describe_location(&check.on) };
        let lead_in = format!("On {place}{hint}:");

        self.layout.add("CHECK", Check, Paragraph::command(&lead_in, &check.run));
        self.layout.add_text("CHECK", Check, check.confirmation());
        self.layout.add_text("CHECK", Stock, check.refutation());
        if !check.lookup_command.is_empty() {
            let lead_in = if markers.len() == 1 { "To find the value, run:" } else { "To find the values, run:" };
            self.layout.add("CHECK", Check, Paragraph::command(lead_in, &check.lookup_command));
        }
    }

    /// Adds the outline of the recovery plan. `lead_in` precedes it.
    fn add_fix(&mut self, lead_in: &str) {
        let Some(fix) = &self.document.fix else { return };
        self.layout.add_text("FIX", Fact, lead_in);

        for (number, items) in fix.numbered() {
            // The runbook lists the repairs of the next plan.
            if let Some(first) = items.first()
                && first.number == 0
                && fix.items.len() > 1
            {
                self.layout.add("FIX", Explanation, vec![Paragraph::new(TextKind::Prose, number, first.summary())]);
                continue;
            }

            let margin = " ".repeat(number.len());
            let mut marker = number;
            for (text, risk, item) in describe_fix_step(items) {
                let marker = std::mem::replace(&mut marker, margin.clone());
                match &item.lines[..] {
                    [command] if text.ends_with(':') && fits_one_row(&format!("{marker}{text}"), command) => {
                        self.layout.add("FIX", Fact, Paragraph::command(&format!("{marker}{text}"), command));
                    }
                    _ => {
                        self.layout.add("FIX", Fact, vec![Paragraph::new(TextKind::Step(risk), marker, text)]);
                        self.add_fix_lines(item, &margin);
                    }
                }
                self.layout.add(
                    "FIX",
                    Explanation,
                    vec![Paragraph::new(TextKind::Prose, &*margin, &*item.explanation)],
                );
            }
        }
        self.add_way_out(fix);
    }

    /// Adds the one command for a reader who cannot go on with the steps of FIX.
    fn add_way_out(&mut self, fix: &FixOutline) {
        let Some(way_out) = &fix.way_out else { return };
        let command = match way_out {
            WayOut::Collect { run, .. } => run.clone(),
            WayOut::Runbook if self.document.comparison.is_some() => "galera-rca compare --runbook".to_owned(),
            WayOut::Runbook => self.document.invocation.runbook(""),
        };

        let is_piped = *way_out == WayOut::Runbook && matches!(self.document.invocation.inputs, Inputs::Piped(_));
        let preparation = if is_piped { "Save the input to a FILE. " } else { "" };
        self.layout.add("FIX", Fact, Paragraph::command(&format!("{preparation}{}", way_out.lead_in()), &command));
        self.refers_to_runbook = *way_out == WayOut::Runbook;
    }

    /// Adds the diff, the commands and the option lines of one item of FIX, each after `margin`.
    fn add_fix_lines(&mut self, item: &OutlineItem, margin: &str) {
        let has_runbook = self.has_logs();
        let (commands, options) = item.lines.split_at(item.command_count.min(item.lines.len()));

        self.layout.add("FIX", Fact, indent_lines(TextKind::Diff, margin, &item.diff));
        self.layout.add("FIX", Fact, indent_lines(TextKind::Command, margin, commands));
        self.layout.add("FIX", Fact, indent_lines(TextKind::Verbatim, margin, options));

        if has_runbook && let Some(node) = &item.recommended {
            let command = self
                .document
                .invocation
                .runbook(&format!("--keep {}", crate::summary::node_in_command(self.document, node.name())));
            self.layout.add("FIX", Fact, indent_lines(TextKind::Command, margin, &[command]));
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

    /// Adds which node to bootstrap, or why none can be chosen, if the whole cluster is down.
    fn add_bootstrap_advice(&mut self) {
        let Some(advice) = &self.document.bootstrap else { return };
        // A node is only advised if the state files show that the servers stopped, even though a log may end earlier.
        let state = |node: &NodeStatus| if advice.node.is_some() { node.state } else { node.displayed_state() };
        let mut items = fix_items(self.document);
        // State files alone give no node a state, and the screen then has no FIX.
        let is_in_fix = !self.document.now.is_empty()
            && items.any(|item| {
                matches!(item.action, Action::Bootstrap | Action::Start | Action::Wait) || item.recommended.is_some()
            });
        if is_in_fix || self.document.now.iter().any(|node| state(node).is_available()) {
            return;
        }

        let summary = advice.summary();
        let (answer, details) = summary.split_at(summary.find(". ").map_or(summary.len(), |end| end + 1));
        self.layout.add_text("BOOTSTRAP", Fact, answer);
        self.layout.add_text("BOOTSTRAP", Stock, details.trim_start());
    }

    /// Lists the diagnoses that are no causes. During a failure, those are only the obstacles to the next restart.
    fn add_other_diagnoses(&mut self) {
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
        let quotation = quote("", &place, "Unrecognized error: ", &message, QUOTATION_ROWS);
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
    fn add_notes(&mut self, has_headline: bool) {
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

    fn add_input_problem(&mut self) {
        if let Some(problem) = self.document.inputs.iter().flat_map(|input| &input.problems).next() {
            self.layout.add_text("NOTE", Fact, truncate_chars(problem, MAX_SENTENCE_CHARS));
        }
    }
}

/// Returns the two rows of an incident in a list whose numbers have up to `number_width` digits.
fn list_incident(incident: &Incident, number_width: usize) -> Vec<Paragraph> {
    let start = incident.from.map(ReportTimestamp::format_date_time).unwrap_or_default();
    let summary = format!("{start}  {}  {}", wording::duration(incident), wording::impact(incident));
    let title = truncate_chars(&wording::title(incident), REFERENCE_WIDTH - LABEL_WIDTH - number_width - 3);

    vec![
        Paragraph::new(TextKind::Prose, format!("{:<number_width$}  ", incident.number), summary),
        Paragraph::new(TextKind::Prose, " ".repeat(number_width + 2), title),
    ]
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

/// Iterates over the items of FIX.
fn fix_items(document: &Document) -> impl Iterator<Item = &OutlineItem> {
    document.fix.iter().flat_map(|fix| &fix.items)
}

/// Returns whether a diff in FIX has the text of `line`, apart from white space.
fn is_in_fix_diff(document: &Document, line: &Evidence) -> bool {
    let mut diff_lines = fix_items(document).flat_map(|item| &item.diff);
    diff_lines.any(|diff_line| diff_line.split_whitespace().skip(1).eq(line.text.split_whitespace()))
}

/// Returns a paragraph for each line, after `margin`.
fn indent_lines(kind: TextKind, margin: &str, lines: &[String]) -> Vec<Paragraph> {
    lines.iter().map(|line| Paragraph::new(kind, margin, line)).collect()
}

/// Returns the statement about the data in the incident of the headline.
fn headline_data_statement(document: &Document) -> Option<&DataStatement> {
    document.headline_incident()?.data.as_ref()
}

/// Returns the statements that DATA is based on.
fn select_data_statements(document: &Document) -> Vec<&DataStatement> {
    let current = Vec::from_iter(document.data.iter().flat_map(DataReport::current).take(MAX_DATA_STATEMENTS));

    // A loss stays part of an open incident, although further nodes have failed since.
    if let Some(loss) = headline_data_statement(document)
        && loss.answer < DataAnswer::Unknown
        && document.is_open_failure()
        && current.iter().all(|statement| statement.answer >= DataAnswer::Unknown)
    {
        return vec![loss];
    }
    current
}

/// Returns whether a statement says no more than that the answer is unknown.
fn is_only_doubt(statement: &DataStatement) -> bool {
    statement.answer == DataAnswer::Unknown && statement.scope != DataScope::CachedWriteSets
}

/// Says that nothing shows a loss. That is a denial only if the evidence covers the history of the data.
fn describe_no_loss(document: &Document, answer: Option<DataAnswer>) -> &'static str {
    match answer {
        Some(DataAnswer::NoneLost) => "No sign of a loss.",
        _ if has_one_log(document) => "Not known from this log.",
        _ => "Not known from these logs.",
    }
}

/// Returns whether all logs are from one node.
fn has_one_log(document: &Document) -> bool {
    document.inputs.windows(2).all(|pair| pair[0].node == pair[1].node)
}

/// Says briefly why it is unknown whether data was lost.
fn describe_doubt(document: &Document, statement: &DataStatement) -> String {
    if have_all_nodes_died(document) || statement.scope == DataScope::LastCommits {
        return POSSIBLE_LOSS_IN_CRASH.to_owned();
    }

    match document.data.as_ref().and_then(|data| data.missing_fact.as_ref()) {
        _ if has_one_log(document) => describe_no_loss(document, Some(statement.answer)).to_owned(),
        Some(fact) => format!("Unknown: the evidence lacks {fact}."),
        None => statement.text.clone(),
    }
}

/// Returns whether no node has survived the incident of the headline, and the last one did not shut down cleanly.
fn have_all_nodes_died(document: &Document) -> bool {
    let is_end =
        |event: &&KeyEvent| event.kind == EventKind::Kill || (event.kind == EventKind::Stop && event.seqno.is_some());
    let last_end = document.headline_incident().and_then(|incident| incident.events.iter().rfind(is_end));

    let is_survivor = |node: &NodeStatus| {
        (node.alive.is_some() && !node.awaits_primary()) || node.state == OperationalState::NonPrimary
    };
    last_end.is_some_and(|event| event.kind == EventKind::Kill) && !document.now.iter().any(is_survivor)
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

/// Says what has happened in an event, without its time.
fn describe_change(event: &KeyEvent) -> String {
    // The logs of one side of a partition do not show whether the other side was cut off or died.
    let is_one_side = event.kind == EventKind::Partition && event.nodes.len() > 1;
    if is_one_side { event.description.clone() } else { event.with_reason() }
}

/// Returns what a collection shows about a fault whose conditions are all met now.
fn find_observation(diagnosis: &Diagnosis) -> Option<&str> {
    let mut answers = diagnosis.verify.iter().filter_map(|check| check.answer.as_ref());
    let observation = answers.find(|answer| answer.result == CheckResult::Refuted)?;
    let is_complete = diagnosis.verify.iter().all(|check| check.answer.is_some() || check.condition.is_none());
    is_complete.then_some(&observation.why)
}

/// Quotes a message after its citation, `place`. `label` precedes the message. The message is
/// shortened to `min_rows`, or to the rows that its decisive words need.
fn quote(marker: &str, place: &str, label: &str, message: &HighlightedMessage, min_rows: usize) -> Paragraph {
    const MAX_ROWS: usize = 5;
    const MARGIN: usize = LABEL_WIDTH + "1. | ".len();
    let start = place.char_indices().nth_back(MAX_PLACE_CHARS);
    let place = start.map_or(place.to_owned(), |(at, _)| format!("…{}", &place[at..]));
    let full_text = |text: &str| format!("{place}  {label}{text}");
    let height = |text: &str| wrap(&full_text(text), REFERENCE_WIDTH - MARGIN).len();
    let rows = height(&message.decisive_only()).clamp(min_rows, MAX_ROWS);
    let text = full_text(&message.shorten_to_fit(|text| height(text) <= rows));
    Paragraph::new(TextKind::Quotation, marker, truncate_chars(&text, MAX_ROWS * REFERENCE_WIDTH))
}

/// Formats the number of occurrences as a suffix for a log message, or returns an empty string for one or two.
///
/// The input may have more, because those of other incidents are not counted.
fn describe_repeats(count: u64) -> String {
    if count > 2 { format!(" ({count}+ times)") } else { String::new() }
}

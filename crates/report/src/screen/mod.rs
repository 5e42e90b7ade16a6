//! Renders the first screen: what failed, the state of the nodes, how to confirm the cause and how to fix it. On
//! terminals of 60 or more columns, it takes at most `MAX_ROWS` rows.
//!
//! The CHECK section only ever shows a read-only command. Anything that changes the system is under FIX.

mod command;
mod layout;
mod story;

use std::io::{self, Write};

use galera_rca_document::data::{DataAnswer, DataReport};
use galera_rca_document::incident::IncidentKind;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, DiagnosisCheck, Document, EvidenceRole, UnexplainedSummary, Verdict};
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::{FixOutline, SuccessCheck};
use galera_rca_rules::schema::{Risk, Severity};
use galera_rca_rules::tag::Tag;
use layout::LayoutPriority::{Always, High, Higher, Highest, Important, Low, Lowest, Medium, VeryHigh};
use layout::{MAX_ROWS, ScreenLayout, wrap_truncated};
use story::Story;
use textwrap::core::display_width;

use super::highlight::{HighlightedMessage, bold_marked_text};
use super::incidents::wording;
use super::labels::describe_location;
use super::summary;
use super::text::{TextOptions, risk_suffix, verdict_style, wrap};

/// Maximum number of further diagnoses that are listed.
const MAX_OTHER_DIAGNOSES: usize = 4;

/// Maximum number of statements about lost data that are shown.
const MAX_DATA_STATEMENTS: usize = 2;

/// The room for a colon and a line number after a file name that takes half of a row.
const MAX_LINE_NUMBER_CHARS: usize = 4;

/// FIX never omits a repair, so the screen grows by [`ROWS_PER_REPAIR`] for each one beyond this number.
const REPAIRS_PER_SCREEN: usize = 3;
const ROWS_PER_REPAIR: usize = 3;

/// Replaces a command or a fix that does not fit. They are never truncated, because a part may do something different.
const TOO_LONG: &str = "Too long for this screen; add --full to see it.";

/// Writes the first screen.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, document: &Document, options: TextOptions) -> io::Result<()> {
    let mut screen = SummaryScreen { document, layout: ScreenLayout::new(options), story: Story::of(document) };
    let first = document.headline_diagnosis();
    screen.add_headline();
    if document.leads_with_incidents() {
        screen.add_incident_list();
        return screen.layout.into_lines().iter().try_for_each(|line| writeln!(out, "{line}"));
    }
    match first {
        Some(first) => screen.add_diagnosis(first),
        None => screen.add_state_without_fault(),
    }
    screen.add_bootstrap_advice();
    screen.add_other_diagnoses(first.is_some());
    screen.add_notes(first.is_some());
    let more = match first {
        Some(first) if first.stall.is_some() => "Add --full for details, or --watch to keep monitoring.",
        _ if document.cluster.nodes.is_empty() => "Add --full for details.",
        Some(_) => "Add --full for details, or run galera-rca runbook for recovery steps.",
        None => "Add --full for details, or run galera-rca timeline to list the events.",
    };
    screen.layout.add_text("MORE", "Add --full for details.", &[(Always, 1)]);
    screen.layout.extend_last_section(Medium, screen.layout.wrap(more));
    screen.layout.into_lines().iter().try_for_each(|line| writeln!(out, "{line}"))
}

/// Returns the items of a fix as paragraphs, each with the lines to copy after it. With `is_compact`, only such lines end
/// a paragraph. A low risk is omitted, so that the risks that call for caution stand out.
pub(crate) fn fix_paragraphs(fix: &FixOutline, is_compact: bool) -> Vec<(String, &[String])> {
    let mut paragraphs: Vec<(String, &[String])> = Vec::new();
    for (number, item) in fix.numbered() {
        let earlier = paragraphs.pop_if(|(_, lines)| is_compact && lines.is_empty());
        let earlier = earlier.map_or_else(String::new, |(text, _)| format!("{text} "));
        let risk = risk_suffix(if item.risk == Risk::Low { Risk::None } else { item.risk });
        paragraphs.push((format!("{earlier}{number}{}{risk}", item.text), &item.lines));
    }
    paragraphs
}

/// Collects the sections of the first screen for one document.
struct SummaryScreen<'a> {
    document: &'a Document,
    layout: ScreenLayout,
    /// The events of the headline's incident, if their order matters.
    story: Option<Story>,
}

impl<'a> SummaryScreen<'a> {
    /// Adds the top-ranked diagnosis with its cause, evidence, check and fix.
    fn add_diagnosis(&mut self, diagnosis: &Diagnosis) {
        self.layout.add_text("", &summary::describe_rule(diagnosis), &[(Always, 2)]);
        // Directly below the headline, the note cannot be mistaken for the end of a cluster outage.
        let recovery = diagnosis.recovery_note().unwrap_or_default();
        self.layout.add_text("", &recovery, &[(High, usize::MAX)]);
        let incident = self.document.incident_of(diagnosis).filter(|_| diagnosis.is_resolved());
        if let Some(incident) = incident.filter(|incident| !incident.is_open && !incident.outages.is_empty())
            && incident.seconds.is_some()
        {
            let with_duration = format!("{recovery} The incident lasted {}.", wording::duration(incident));
            self.layout.extend_last_section(Medium, self.layout.wrap(&with_duration));
        }
        self.add_status();
        self.add_cause(diagnosis);
        self.add_crash(diagnosis);
        self.add_story();
        self.layout.add_text(
            "VOTE",
            &summary::describe_vote(self.document, diagnosis).unwrap_or_default(),
            &[(High, 3)],
        );
        self.add_data();
        // A message that names no cause has no single check or fix.
        let lists_causes = diagnosis.alternatives.iter().any(|alternative| !alternative.repair.is_empty())
            && !diagnosis.is_resolved()
            && diagnosis.verified.is_none();
        if diagnosis.is_symptom() && !lists_causes {
            self.add_possible_causes(diagnosis);
        }
        if let Some(line) = diagnosis.evidence.iter().find(|line| line.role == EvidenceRole::Decisive) {
            // The note of a status row introduces it. Before a log message, a note would look like part of the message.
            let (label, remark) = match line.note.as_str() {
                "" => ("", describe_repeats(diagnosis.count)),
                note if diagnosis.stall.is_some() => (note, String::new()),
                note => ("", format!(" ({note})")),
            };
            let message = HighlightedMessage::new(&line.text, &line.deciding);
            self.add_evidence(&summary::cite(self.document, line), label, &message, &remark);
        }
        if diagnosis.stall.is_some() || diagnosis.is_comparison() {
            self.add_more_evidence(diagnosis);
        }
        if let Some(answer) = &diagnosis.verified {
            self.layout.add_text("RESULT", &answer.summary(), &[(Always, 1), (High, 3)]);
        }
        if diagnosis.is_refuted() {
            return;
        }
        if lists_causes {
            return self.add_likely_causes(diagnosis);
        }
        if let Some(check) = self.document.next_check() {
            self.add_check(check);
        } else if let Some(check) = &self.document.success_check {
            self.add_success_check(check);
        }
        self.add_fix("");
        if let Some(stall) = &diagnosis.stall {
            self.layout.add_text("AVOID", &stall.avoid, &[(Highest, usize::MAX)]);
        }
    }

    /// Adds the state of the nodes, the totals and as many of the latest incidents as fit.
    fn add_incident_list(&mut self) {
        let document = self.document;
        self.add_status();
        for (label, sentences) in wording::totals(document).into_iter().filter(|(label, _)| *label != "NODES") {
            self.layout.add_text(label, &sentences.join(" "), &[(Higher, 1), (High, 2)]);
        }
        self.layout.add_text("DATA", &wording::describe_losses(document), &[(Always, 1), (Higher, 3)]);
        let (mut rows, mut variants) = (Vec::new(), Vec::new());
        let number_width = document.incidents.len().to_string().len();
        let unplanned = document.incidents.iter().rev().filter(|incident| incident.kind != IncidentKind::Planned);
        for incident in unplanned.take(MAX_ROWS) {
            let start = incident.from.map(ReportTimestamp::format_date_time).unwrap_or_default();
            let (duration, impact) = (wording::duration(incident), wording::impact(incident));
            let (width, indent) = (self.layout.text_width(), " ".repeat(number_width + 2));
            let summary = format!("{:<number_width$}  {start}  {duration}  {impact}", incident.number);
            rows.extend(wrap_truncated(&summary, width, 1));
            let title = wrap_truncated(&wording::title(incident), width.saturating_sub(indent.len()), 1);
            rows.extend(title.iter().map(|line| format!("{indent}{line}")));
            variants.push((if variants.is_empty() { Always } else { Medium }, rows.clone()));
        }
        self.layout.add_section("LATEST", variants);
        self.add_input_problem();
        let more = "Run galera-rca incidents for the complete list, or add --incident NUMBER for the details of one.";
        self.layout.add_text("MORE", more, &[(Always, usize::MAX)]);
    }

    /// Adds the first sentence of each cause of a symptom that the logs do not rule out, as far as they fit.
    fn add_possible_causes(&mut self, diagnosis: &Diagnosis) {
        let proven = diagnosis.settled.iter().filter(|settled| settled.holds).map(|settled| &settled.cause);
        let causes = proven.chain(diagnosis.alternatives.iter().map(|alternative| &alternative.cause));
        let (mut rows, mut variants) = (Vec::new(), Vec::new());
        for (cause, priority) in causes.zip([Medium, Medium, Low, Lowest]) {
            let sentence = cause.split_inclusive(". ").next().unwrap_or_default().trim_end();
            let lines = wrap_truncated(sentence, self.layout.text_width().saturating_sub(2), usize::MAX);
            for (index, line) in lines.iter().enumerate() {
                rows.push(if index == 0 { format!("- {line}") } else { format!("  {line}") });
            }
            variants.push((priority, rows.clone()));
        }
        self.layout.add_section("POSSIBLE", variants);
    }

    /// Adds the likely causes in order with their checks, and then their repairs under the same numbers.
    fn add_likely_causes(&mut self, diagnosis: &Diagnosis) {
        let (mut checks, mut repairs) = (Vec::new(), Vec::new());
        for (likely, number) in diagnosis.alternatives.iter().zip(1..) {
            let lead_in = format!("{number}. {} On {}:", likely.cause, describe_location(&likely.on));
            checks.extend(self.layout.format_command(&lead_in, &likely.check));
            repairs.extend(self.layout.wrap(&format!("{number}. {}", likely.repair)));
        }
        let mut variants = vec![(Always, self.layout.wrap(TOO_LONG)), (Highest, checks.clone())];
        if let Some(likely) = diagnosis.alternatives.iter().find(|likely| !likely.lookup_command.is_empty()) {
            checks.extend(self.layout.format_command("To find the missing values, run:", &likely.lookup_command));
            variants.push((High, checks));
        }
        self.layout.add_section("CHECK", variants);
        let sentences =
            diagnosis.alternatives.iter().zip(1..).map(|(likely, number)| format!("{number}. {}", likely.repair));
        let paragraph = self.layout.wrap(&Vec::from_iter(sentences).join(" "));
        self.layout
            .add_section("FIX", [(Always, self.layout.wrap(TOO_LONG)), (Highest, paragraph), (Highest, repairs)]);
    }

    /// Adds up to three more evidence lines, because no single status row proves a stall.
    fn add_more_evidence(&mut self, diagnosis: &Diagnosis) {
        for (line, priority) in diagnosis.evidence.iter().skip(1).zip([High, Medium, Low]) {
            let note = if line.note.is_empty() { String::new() } else { format!("{}: ", line.note) };
            let text =
                format!("{}:{}  {note}{}", summary::short_file_name(self.document, &line.input), line.line, line.text);
            self.layout.add_text("EVIDENCE", &text, &[(priority, 1), (Lowest, 2)]);
        }
    }

    /// Adds the node states and what explains the headline: the state of one node, or the latest unknown error.
    fn add_state_without_fault(&mut self) {
        self.add_status();
        let cause = self.document.selected_incident().and_then(|incident| incident.cause.as_deref());
        self.layout.add_text("CAUSE", cause.unwrap_or_default(), &[(Higher, usize::MAX)]);
        self.add_story();
        self.add_data();
        if self.document.is_harmless_excerpt() {
            return self.add_harmless_lines();
        }
        if let Some(node) = self.document.headline_node() {
            self.add_node_state(node);
        } else if let Some(error) =
            self.unknown_errors().max_by_key(|error| (error.time, std::cmp::Reverse(error.line)))
        {
            self.add_unknown_error(error);
        } else if let Some(node) = self.document.node_to_check() {
            self.add_state_evidence(node);
        }
    }

    /// Adds what the harmless messages of a short excerpt mean, because that is what its reader asks.
    fn add_harmless_lines(&mut self) {
        for message in self.document.benign.iter().take(MAX_OTHER_DIAGNOSES) {
            let text = format!("{}{}. {}", message.title, describe_repeats(message.count), message.meaning);
            self.layout.add_text("MEANING", &text, &[(Always, 1), (High, 4)]);
        }
    }

    fn add_headline(&mut self) {
        let headline = &self.document.headline;
        let lines = wrap_truncated(&headline.text, self.layout.text_width(), 3);
        let rows = self.layout.options.format_verdict(verdict_style(headline.label), headline.label.as_str(), &lines);
        self.layout.add_section(None, [(Always, rows)]);
    }

    /// Adds whether data was lost or is at risk. It precedes every fix, because a start can destroy data.
    fn add_data(&mut self) {
        let statements = self.document.data.iter().flat_map(DataReport::current);
        for (index, statement) in statements.take(MAX_DATA_STATEMENTS).enumerate() {
            let lengths: &[_] = match (index, statement.answer) {
                (0, DataAnswer::AboutToBeLost) => &[(Always, 2), (Higher, 3), (High, 5)],
                (_, DataAnswer::NoneLost) => &[(Medium, 3)],
                (_, DataAnswer::Unknown) => &[(Medium, 3)],
                (0, _) => &[(VeryHigh, 2), (High, 5)],
                _ => &[(High, 2), (Medium, 4)],
            };
            self.layout.add_sentences("DATA", &statement.text, lengths);
        }
    }

    /// Adds the state of the nodes, any outage of the whole cluster, and the time that both refer to.
    fn add_status(&mut self) {
        const MAX_GROUP_ROWS: usize = 5;
        let (width, logs_end) = (self.layout.text_width(), self.document.end_time());
        let groups = summary::describe_node_groups(&self.document.now, logs_end);
        let one_line = groups.join("   ");
        if let Some(earlier) = summary::describe_range_end(self.document) {
            self.layout.add_text("STATUS", &earlier, &[(Always, 2), (High, MAX_GROUP_ROWS)]);
            let later = format!("At the end of the logs: {}", groups.join("; "));
            self.layout.add_text("STATUS", &later, &[(Always, 1), (High, MAX_GROUP_ROWS)]);
        } else if display_width(&one_line) <= width {
            self.layout.add_text("STATUS", &one_line, &[(Always, 1)]);
        } else {
            self.layout.add_text("STATUS", &groups.join("; "), &[(Always, 2), (High, MAX_GROUP_ROWS)]);
            let rows: Vec<String> = groups.iter().flat_map(|group| self.layout.wrap(group)).collect();
            if rows.len() <= MAX_GROUP_ROWS {
                self.layout.extend_last_section(High, rows);
            }
        }
        self.add_restart_loop();
        if let Some(incident) = self.document.selected_incident().filter(|incident| !incident.is_open) {
            let note = format!("These are the states at the end of incident {}.", incident.number);
            self.layout.add_text("STATUS", &note, &[(Always, usize::MAX)]);
        }
        // After a clean shutdown of all nodes, the sentence would only repeat the rows above.
        let outage = summary::describe_outage(self.document).filter(|_| !summary::is_cluster_shut_down(self.document));
        self.layout.add_text("STATUS", &outage.unwrap_or_default(), &[(Higher, usize::MAX)]);
        let service = self.document.service.as_deref().unwrap_or_default();
        self.layout.add_text("STATUS", service, &[(Important, usize::MAX)]);
        if let Some(zone) = &self.document.cluster.time_zone {
            self.layout.add_text("STATUS", &format!("All times are in {zone}."), &[(High, usize::MAX)]);
        }
        let stalls = self.document.diagnoses.iter().filter(|diagnosis| diagnosis.stall.is_some());
        let as_of = match (stalls.filter_map(|diagnosis| diagnosis.last_seen).next(), logs_end) {
            (Some(sampled_at), _) => format!("The nodes were sampled at {}.", sampled_at.format_date_time()),
            (None, Some(end)) => format!("The last log entry is from {}.", end.format_date_time()),
            (None, None) => String::new(),
        };
        self.layout.add_text("STATUS", &as_of, &[(Low, usize::MAX)]);
    }

    /// Adds that systemd restarts a node. The diagnosis ranks below the failures that cause the restarts, but without
    /// it the reader would expect the node to stay down.
    fn add_restart_loop(&mut self) {
        let document = self.document;
        let mut open = document.diagnoses.iter().filter(|other| !other.is_resolved() && !other.is_refuted());
        let Some(restarts) = open.find(|other| other.tags.contains(&Tag::RestartLoop)) else { return };
        let nodes = restarts.nodes().collect::<Vec<_>>().join(", ");
        let last = match restarts.last_seen.zip(document.end_time()) {
            Some((at, end)) => format!(" (last restart at {})", at.format_relative_to(end)),
            None => String::new(),
        };
        self.layout.add_text("STATUS", &format!("systemd restarts {nodes} automatically{last}."), &[(High, 2)]);
    }

    /// Adds the cause with its time, in full or not at all, because a truncated cause is misleading. Only the arithmetic
    /// of a lost quorum can be left out.
    fn add_cause(&mut self, diagnosis: &Diagnosis) {
        let time = summary::describe_start(self.document, diagnosis).unwrap_or_default();
        let mut losses = self.document.history.quorum_losses.iter().rev();
        let essential = losses.find_map(|loss| diagnosis.cause.strip_suffix(&loss.reason)).map(str::trim_end);
        let complete = self.layout.wrap(&format!("{} {time}", diagnosis.cause));
        let variants = match essential.filter(|essential| !essential.is_empty()) {
            // The arithmetic is the cause itself if the diagnosis is about the quorum.
            Some(_) if diagnosis.tags.contains(&Tag::QuorumArithmetic) => vec![(Higher, complete)],
            Some(essential) => vec![(Higher, self.layout.wrap(&format!("{essential} {time}"))), (Medium, complete)],
            None => vec![(Higher, self.layout.wrap(&diagnosis.cause)), (Higher, complete)],
        };
        self.layout.add_section("CAUSE", variants);
    }

    /// Adds the place of a crash, and what is known about the release.
    fn add_crash(&mut self, diagnosis: &Diagnosis) {
        if let Some(crash) = &diagnosis.crash {
            let lengths: &[_] = if crash.is_unexplained { &[(Higher, 4), (Medium, 6)] } else { &[(Low, 3)] };
            self.layout.add_sentences("CRASH", &crash.description, lengths);
        }
        if let Some(advice) = &diagnosis.release_advice {
            self.layout.add_sentences("RELEASE", advice, &[(Higher, 3), (Medium, 6)]);
        }
    }

    /// Adds the key events of the incident, as many as fit.
    fn add_story(&mut self) {
        let Some(story) = &self.story else { return };
        let width = self.layout.text_width();
        let variants = [(Important, 2), (Important, 3), (High, 4), (High, story::MAX_EVENTS)];
        self.layout.add_section("STORY", variants.map(|(priority, count)| (priority, story.rows(count, width))));
    }

    /// Adds an evidence line after its citation, `place`. `label` precedes the message and `remark` follows it.
    fn add_evidence(&mut self, place: &str, label: &str, message: &HighlightedMessage, remark: &str) {
        let (width, color) = (self.layout.text_width(), self.layout.options.color);
        let start = place.char_indices().nth_back(width / 2 + MAX_LINE_NUMBER_CHARS);
        let place = start.map_or(place.to_owned(), |(at, _)| format!("…{}", &place[at..]));
        let label = if label.is_empty() { String::new() } else { format!("{label}: ") };
        let full_text = |text: &str| format!("{place}  {label}{text}{remark}");
        let height = |text: &str| wrap(&full_text(text), width).len();
        let variant = |max_lines| {
            bold_marked_text(
                wrap_truncated(&full_text(&message.shorten_to_fit(|text| height(text) <= max_lines)), width, max_lines),
                color,
            )
        };
        let needed = height(&message.decisive_only()).clamp(2, 5);
        self.layout.add_section(
            "EVIDENCE",
            [(Always, variant(needed.min(3))), (VeryHigh, variant(needed)), (Lowest, variant(needed.max(3)))],
        );
    }

    /// Adds a read-only command, how to fill in its missing values, and how to interpret its output.
    fn add_check(&mut self, check: &DiagnosisCheck) {
        let location = describe_location(&check.on);
        // The shortest variant has no room for the note on missing values, so its lead-in names them.
        let markers: Vec<String> = check.missing.iter().map(|name| format!("<{name}>")).collect();
        let hint = if markers.is_empty() { String::new() } else { format!(" (replace {})", markers.join(", ")) };
        let shortest = self.layout.format_command(&format!("On {location}{hint}:"), &check.run);
        self.layout.add_section("CHECK", [(Always, self.layout.wrap(TOO_LONG)), (VeryHigh, shortest)]);
        let mut command = self.layout.format_command(&format!("On {location}:"), &check.run);
        if check.lookup_command.is_empty() {
            command.extend(self.layout.wrap(&check.missing_values_note()));
        } else {
            command.extend(self.layout.format_command(&check.missing_values_note(), &check.lookup_command));
        }
        let with_text = |text: &str| [command.clone(), self.layout.wrap(text)].concat();
        let confirmed = with_text(&check.confirmation());
        let both = with_text(&format!("{} {}", check.confirmation(), check.refutation()));
        for (priority, lines) in [(Medium, command), (Medium, confirmed), (Low, both)] {
            self.layout.extend_last_section(priority, lines);
        }
    }

    /// Adds the command that will show that the fix has worked.
    fn add_success_check(&mut self, check: &SuccessCheck) {
        let command = self.layout.format_command(&summary::introduce_success_check(check), &check.run);
        self.layout.add_section("CHECK", [(Medium, command)]);
    }

    /// Adds the outline of the recovery plan, as a list if there is room. `lead_in` precedes it.
    fn add_fix(&mut self, lead_in: &str) {
        let Some(fix) = &self.document.fix else { return };
        let repairs = fix.items.iter().filter(|item| item.action == galera_rca_plan::Action::Fix).count();
        self.layout.extra_rows = repairs.saturating_sub(REPAIRS_PER_SCREEN) * ROWS_PER_REPAIR;
        let layout = &self.layout;
        let rows = |is_compact| {
            let mut rows = layout.wrap(lead_in.trim_end());
            rows.retain(|row| !row.is_empty());
            let margin = if is_compact || fix.items.len() == 1 { "" } else { "   " };
            for (text, lines) in fix_paragraphs(fix, is_compact) {
                let mut wrapped =
                    wrap_truncated(&text, layout.text_width().saturating_sub(margin.len()), usize::MAX).into_iter();
                rows.extend(wrapped.next());
                let rest = wrapped.chain(lines.iter().map(|line| layout.paint_command(line)));
                rows.extend(rest.map(|row| format!("{margin}{row}")));
            }
            rows
        };
        let mut variants = vec![(Always, layout.wrap(TOO_LONG))];
        if !fix.lines.is_empty() {
            variants.push((Highest, [layout.wrap(&format!("{lead_in}{}", fix.text)), layout.wrap(TOO_LONG)].concat()));
        }
        variants.extend([(Highest, rows(true)), (High, rows(false))]);
        self.layout.add_section("FIX", variants);
    }

    /// Adds the log line that shows a node's state.
    fn add_state_evidence(&mut self, node: &NodeStatus) {
        let Some(line) = &node.proof else { return };
        let file = summary::short_file_name(self.document, &line.place.input);
        self.layout.add_text("EVIDENCE", &format!("{file}:{}  {}", line.place.line, line.text), &[(Always, 3)]);
    }

    /// Adds the evidence for a state that no fault explains, how to check it, and what to do about it.
    fn add_node_state(&mut self, node: &NodeStatus) {
        self.add_state_evidence(node);
        let name = &node.node;
        if !node.run.is_empty() {
            let meaning = if node.state == OperationalState::Stopped {
                "The output shows when the server was stopped and whether it is running again."
            } else if node.suppressed_lines.is_some() || node.alive.is_some() {
                "If it prints Synced, the node is healthy. Otherwise, check the logs of the other nodes."
            } else {
                "If no server is running, it stopped after the end of this log or was killed. Check the kernel log for \
                 the OOM killer."
            };
            let command = self.layout.format_command(&format!("On {name}:"), &node.run);
            let explained = [command.clone(), self.layout.wrap(meaning)].concat();
            self.layout
                .add_section("CHECK", [(Always, self.layout.wrap(TOO_LONG)), (High, command), (High, explained)]);
        }
        if node.state.has_ended() || node.state == OperationalState::Disconnected {
            let lead_in = if self.document.is_cluster_stopped() {
                "To start the cluster again, do the following. ".to_owned()
            } else {
                format!("If {name} was removed on purpose, it needs no repair. ")
            };
            self.add_fix(&lead_in);
        }
    }

    /// Adds which node to bootstrap, if the whole cluster is down.
    fn add_bootstrap_advice(&mut self) {
        let Some(advice) = &self.document.bootstrap else { return };
        // A node is only advised if the state files show that the servers stopped, even though a log may end earlier.
        let state = |node: &NodeStatus| if advice.node.is_some() { node.state } else { node.displayed_state() };
        if !self.document.now.iter().any(|node| state(node).is_available()) {
            // FIX already says what to do about the bootstrap.
            let priority = if self.document.fix.is_some() { High } else { Highest };
            self.layout.add_sentences("BOOTSTRAP", &advice.summary(), &[(priority, 1), (Low, 3)]);
        }
    }

    fn unknown_errors(&self) -> impl Iterator<Item = &'a UnexplainedSummary> + use<'a> {
        self.document.unexplained.iter().filter(|message| message.level == Level::Error)
    }

    fn add_unknown_error(&mut self, error: &UnexplainedSummary) {
        let message = HighlightedMessage::new(&error.text, "");
        let place = format!("{}:{}", summary::short_file_name(self.document, &error.input), error.line);
        self.add_evidence(&place, "", &message, &describe_repeats(error.count));
        let text = format!("Read the lines before line {} of {}.", error.line, error.input);
        self.layout.add_text("CHECK", &text, &[(Always, 3)]);
    }

    /// Lists the further diagnoses. `has_headline` means that the first diagnosis is already shown.
    fn add_other_diagnoses(&mut self, has_headline: bool) {
        // An error that a successful operation has retried would only alarm the reader.
        let is_listed = |diagnosis: &&Diagnosis| diagnosis.severity > Severity::Info || !diagnosis.is_resolved();
        let mut others =
            Vec::from_iter(self.document.diagnoses.iter().skip(usize::from(has_headline)).filter(is_listed));
        others.retain(|other| !self.story.as_ref().is_some_and(|story| story.tells(other)));
        if let Some(failure) = self.document.headline_diagnosis().filter(|first| first.effect.is_some()) {
            let incident = |diagnosis| self.document.incident_of(diagnosis).map(|incident| incident.number);
            // An earlier incident has nothing to do with this one.
            others.retain(|other| !other.is_resolved() || incident(other) == incident(failure));
        }
        // Advice on the configuration must not displace anything about a failure.
        let is_urgent =
            others.first().is_some_and(|other| other.effect.is_some()) || self.document.verdict != Verdict::Failure;
        let priority = if is_urgent { High } else { Low };
        let mut summaries: Vec<String> =
            others.iter().take(MAX_OTHER_DIAGNOSES).map(|diagnosis| self.summarize_diagnosis(diagnosis)).collect();
        // Advice about a setting has the same title for each node.
        summaries.dedup();
        let width = self.layout.text_width();
        let variant = |shown: usize, rows_each: usize| {
            let hidden = others.len() - shown;
            let more = if hidden > 0 { format!(" (+{hidden} more)") } else { String::new() };
            let mut rows = Vec::new();
            for (index, text) in summaries.iter().take(shown).enumerate() {
                let reserved = if index + 1 == shown { more.len() } else { 0 };
                rows.extend(wrap_truncated(text, width.saturating_sub(reserved), rows_each));
            }
            rows.last_mut().into_iter().for_each(|last| last.push_str(&more));
            rows
        };
        // A truncated title may lose its key word, so the screen shows fewer diagnoses rather than shorter titles.
        let mut variants = Vec::new();
        if !summaries.is_empty() {
            variants.extend([(priority, variant(1, 1)), (priority, variant(1, usize::MAX))]);
        }
        variants.extend((2..=summaries.len()).map(|shown| (Low, variant(shown, usize::MAX))));
        self.layout.add_section("ALSO", variants);
        if let Some(error) = self.unknown_errors().max_by_key(|error| error.time).filter(|_| has_headline) {
            let file = summary::short_file_name(self.document, &error.input);
            self.layout.add_text("ALSO", &format!("Unrecognized error at {file}:{}", error.line), &[(High, 1)]);
        }
    }

    /// Formats the time, status and title of a diagnosis, as in `07:49:14 [resolved] TITLE`.
    fn summarize_diagnosis(&self, diagnosis: &Diagnosis) -> String {
        let when = diagnosis
            .last_seen
            .map(|at| self.document.end_time().map_or_else(|| at.format_date_time(), |end| at.format_relative_to(end)));
        let status = match diagnosis.severity {
            _ if diagnosis.is_refuted() => "ruled out",
            Severity::Info => "info",
            _ if diagnosis.is_resolved() => "resolved",
            Severity::Warning => "warning",
            Severity::Error | Severity::Critical => "error",
        };
        format!("{} [{status}] {}", when.unwrap_or_default(), diagnosis.title).trim_start().to_owned()
    }

    /// Adds the missing evidence, and notes on what the logs cannot prove, available corrections and unreadable inputs.
    fn add_notes(&mut self, has_headline: bool) {
        let document = self.document;
        if let Some(missing) = document.missing_evidence.first() {
            let has_cause = has_headline && !document.diagnoses.first().is_some_and(Diagnosis::is_symptom);
            self.layout.add_text("MISSING", &missing.summary(), &[(if has_cause { Low } else { High }, 5)]);
        }
        // Next to a failure, the caveat would only distract from the fix.
        if let Some(note) = summary::liveness_note(document).filter(|_| document.verdict != Verdict::Failure) {
            let nodes = document.nodes_with_unproven_liveness();
            self.layout.add_text("NOTE", &note, &[(Medium, usize::MAX)]);
            if let Some(node) = nodes.first().filter(|node| !has_headline && !node.run.is_empty()) {
                let command = self.layout.format_command(&format!("To check, run this on {}:", node.node), &node.run);
                self.layout.add_section("NOTE", [(Low, command)]);
            }
        }
        self.layout.add_text("NOTE", summary::short_log_note(document).unwrap_or_default(), &[(High, usize::MAX)]);
        // Most logs are from hosts, so only the recovery plan mentions that assumption.
        let platform = document.diagnoses.first().filter(|_| has_headline).map(|diagnosis| &diagnosis.platform);
        if let Some(note) = platform.filter(|platform| !platform.is_host()).and_then(|platform| platform.assumption()) {
            self.layout.add_text("NOTE", &note, &[(High, 2)]);
        }
        if let Some(comparison) = document.comparison.as_ref().filter(|_| !has_headline) {
            self.layout.add_text("SCOPE", &comparison.summary(), &[(Highest, usize::MAX)]);
        }
        if !document.corrections.is_empty() {
            self.layout.add_text("NOTE", "Run galera-rca check --diff to get all changes as a patch.", &[(High, 2)]);
        }
        self.add_input_problem();
    }

    fn add_input_problem(&mut self) {
        if let Some(problem) = self.document.inputs.iter().flat_map(|input| &input.problems).next() {
            self.layout.add_text("NOTE", problem, &[(Always, 1), (Medium, 3)]);
        }
    }
}

/// Formats the number of occurrences as a suffix for a log message. Returns an empty string for a single occurrence.
fn describe_repeats(count: u64) -> String {
    if count > 1 { format!(" ({count} times)") } else { String::new() }
}

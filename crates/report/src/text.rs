//! Renders the full report as terminal text, and provides the writer that all other text output uses.
//!
//! The report starts with the top diagnosis (node states, cause, checks, fix, explanation and alternatives). Other
//! diagnoses, the history and the inputs follow.

use std::collections::BTreeSet;
use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use comfy_table::{ContentArrangement, Table, presets};
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{
    CheckOutcome, CheckResult, Diagnosis, DiagnosisCheck, Document, Evidence, EvidenceRole, FoldedSymptom, Verdict,
};
use galera_rca_model::template::template;
use galera_rca_rules::schema::{Risk, Severity};
use galera_rca_rules::tables::StartupOutcome;

use super::highlight::{HighlightedMessage, bold_marked_text};
use super::runbook::print::describe_location;
use super::summary;
use super::terms::TermExplainer;

/// Settings for terminal output.
#[derive(Clone, Copy, Debug)]
pub struct TextOptions {
    /// The terminal width in columns.
    pub width: usize,
    /// Whether to use ANSI colors and styles.
    pub color: bool,
}

impl TextOptions {
    /// Escapes the hidden characters in untrusted `text`, and applies `style` if color is enabled.
    pub(super) fn paint(self, style: Style, text: &str) -> String {
        let text = printable(text.as_bytes());
        if self.color && !text.trim().is_empty() { format!("{style}{text}{style:#}") } else { text }
    }

    /// Formats a headline: `label` in `style` in the label column, and the wrapped `lines` in bold next to it.
    pub(super) fn format_verdict(self, style: Style, label: &str, lines: &[String]) -> Vec<String> {
        let mut rows = Vec::new();
        for (index, line) in lines.iter().enumerate() {
            let label = format!("{:LABEL_WIDTH$}", if index == 0 { label } else { "" });
            rows.push(format!("{}{}", self.paint(style, &label), self.paint(Style::new().bold(), line)));
        }
        rows
    }
}

/// Width of the label column.
pub(crate) const LABEL_WIDTH: usize = 10;

/// Maximum number of evidence lines for a diagnosis that is shown in full.
const MAX_EVIDENCE_LINES: usize = 4;
/// Maximum number of kinds of unexplained messages that are listed.
const MAX_UNEXPLAINED: usize = 8;

/// Maximum number of incidents that are listed. The latest ones are kept.
const MAX_INCIDENTS: usize = 8;
/// Maximum number of history events that are listed. The latest ones are kept.
const MAX_HISTORY_EVENTS: usize = 12;

/// Maximum number of lines shown from the output of a check.
const MAX_OUTPUT_LINES: usize = 5;

/// Number of terminal rows for one evidence line. Up to twice as many are used if its decisive words need them.
const EVIDENCE_ROWS: usize = 4;

/// Writes the full text report.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, document: &Document, options: TextOptions) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    let terms = &mut TermExplainer::default();
    match document.diagnoses.split_first() {
        _ if !document.startup_headlines().is_empty() => page.write_startup_report(document, terms)?,
        Some((first, others)) if summary::node_needing_attention(document).is_none() => {
            page.write_top_diagnosis(document, first, terms)?;
            let (resolved, current): (Vec<_>, Vec<_>) =
                others.iter().partition(|diagnosis| diagnosis.is_historical(first));
            page.write_other_diagnoses(document, &current, terms)?;
            page.write_resolved_diagnoses(&resolved)?;
        }
        _ => {
            page.write_empty_result(document, terms)?;
            page.write_other_diagnoses(document, &Vec::from_iter(&document.diagnoses), terms)?;
        }
    }
    if let Some(bootstrap) = &document.bootstrap {
        page.write_field("BOOTSTRAP", &bootstrap.summary())?;
    }
    if let Some(comparison) = &document.comparison {
        page.write_field("SCOPE", &comparison.summary())?;
    }
    page.write_corrections(document)?;
    page.write_incidents(document)?;
    page.write_history(document)?;
    page.write_unexplained(document)?;
    page.write_missing_evidence(document)?;
    page.write_inputs(document)
}

/// Writes one diagnosis of any rank in full, followed by the missing evidence and the inputs.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub(crate) fn write_diagnosis(
    out: &mut dyn Write,
    document: &Document,
    diagnosis: &Diagnosis,
    options: TextOptions,
) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    page.write_verdict(severity_style(diagnosis.severity), severity_label(diagnosis.severity), &diagnosis.title)?;
    page.write_diagnosis_details(document, diagnosis, &mut TermExplainer::default())?;
    page.write_missing_evidence(document)?;
    page.write_inputs(document)
}

/// Writes wrapped terminal text with a column of labels on the left.
pub(super) struct TextWriter<'a> {
    pub(super) out: &'a mut dyn Write,
    pub(super) options: TextOptions,
}

impl TextWriter<'_> {
    /// Writes whether each node will start and join, followed by the reason or by the advice.
    fn write_startup_report(&mut self, document: &Document, terms: &mut TermExplainer) -> io::Result<()> {
        let forecasts = document.startup_headlines();
        for forecast in forecasts {
            let (style, label) = match forecast.outcome {
                StartupOutcome::Joins => (AnsiColor::Green.on_default().bold(), "OK"),
                StartupOutcome::NotGalera => (Style::new().bold(), "NO GALERA"),
                StartupOutcome::MayNotJoin | StartupOutcome::MayNotStart if document.verdict != Verdict::Failure => {
                    (severity_style(Severity::Warning), "WARNING")
                }
                _ => (AnsiColor::BrightRed.on_default().bold(), "FAILURE"),
            };
            self.write_verdict(style, label, &forecast.summary)?;
        }
        let scopes: BTreeSet<&str> = forecasts.iter().map(|forecast| forecast.scope.as_str()).collect();
        scopes.into_iter().try_for_each(|scope| self.write_field("", scope))?;
        let Some((first, others)) = document.diagnoses.split_first() else { return Ok(()) };
        let is_advice = forecasts.iter().all(|forecast| forecast.rule.is_none()) && first.severity < Severity::Error;
        self.write_blank_line()?;
        let label = if is_advice { "ADVICE" } else { severity_label(first.severity) };
        self.write_verdict(severity_style(first.severity), label, &first.title)?;
        self.write_diagnosis_details(document, first, terms)?;
        self.write_other_diagnoses(document, &Vec::from_iter(others), terms)
    }

    fn write_empty_result(&mut self, document: &Document, terms: &mut TermExplainer) -> io::Result<()> {
        self.write_verdict(
            verdict_style(document),
            summary::verdict_label(document),
            &summary::empty_report_headline(document),
        )?;
        self.write_current_state(document, terms)?;
        self.write_field("NOTE", &summary::liveness_note(document).unwrap_or_default())?;
        self.write_field("NOTE", summary::short_log_note(document).unwrap_or_default())?;
        let Some(node) = summary::node_to_check(document) else { return Ok(()) };
        self.write_field("CHECK", &format!("On {}:", node.node))?;
        self.write_verbatim(&node.run)
    }

    /// Writes the first line of a report, with the text in the same column as that of the fields.
    fn write_verdict(&mut self, style: Style, label: &str, text: &str) -> io::Result<()> {
        let lines = wrap(text, self.options.width.saturating_sub(LABEL_WIDTH));
        self.options.format_verdict(style, label, &lines).iter().try_for_each(|line| writeln!(self.out, "{line}"))
    }

    fn write_current_state(&mut self, document: &Document, terms: &mut TermExplainer) -> io::Result<()> {
        for (index, line) in summary::describe_each_node(document).chain(summary::describe_outage(document)).enumerate()
        {
            self.write_field_with_terms(if index == 0 { "STATUS" } else { "" }, &line, terms)?;
        }
        Ok(())
    }

    /// Writes a field, followed by explanations of the Galera terms that it uses for the first time.
    fn write_field_with_terms(&mut self, label: &str, text: &str, terms: &mut TermExplainer) -> io::Result<()> {
        self.write_field(label, text)?;
        self.write_new_terms(text, terms)
    }

    fn write_new_terms(&mut self, text: &str, terms: &mut TermExplainer) -> io::Result<()> {
        let lines = wrap(&terms.explain_new_terms(text), self.options.width.saturating_sub(LABEL_WIDTH));
        lines.iter().filter(|line| !line.is_empty()).try_for_each(|line| self.write_labeled_line("", &self.dim(line)))
    }

    fn write_top_diagnosis(
        &mut self,
        document: &Document,
        diagnosis: &Diagnosis,
        terms: &mut TermExplainer,
    ) -> io::Result<()> {
        let (style, label) = (verdict_style(document), summary::verdict_label(document));
        if document.verdict == Verdict::Healthy && !diagnosis.is_refuted() {
            // As on the first screen, an informational diagnosis does not become the headline.
            self.write_verdict(style, label, &summary::empty_report_headline(document))?;
            self.write_blank_line()?;
            self.write_field("INFO", &diagnosis.title)?;
        } else {
            self.write_verdict(style, label, &diagnosis.title)?;
        }
        self.write_diagnosis_details(document, diagnosis, terms)
    }

    fn write_diagnosis_details(
        &mut self,
        document: &Document,
        diagnosis: &Diagnosis,
        terms: &mut TermExplainer,
    ) -> io::Result<()> {
        self.write_facts(diagnosis)?;
        self.write_new_terms(&diagnosis.title, terms)?;
        self.write_blank_line()?;
        self.write_current_state(document, terms)?;
        self.write_field_with_terms("CAUSE", &diagnosis.cause, terms)?;
        self.write_verification(diagnosis)?;
        self.write_field("NODE", &describe_faulty_node(diagnosis))?;
        self.write_evidence(diagnosis, MAX_EVIDENCE_LINES)?;
        for verify in &diagnosis.verify {
            self.write_check(verify)?;
            self.write_new_terms(&format!("{} {} {}", verify.on, verify.confirms, verify.refutes), terms)?;
        }
        for (index, remedy) in diagnosis.remedy.iter().enumerate() {
            let text = format!("{}. {}{}", index + 1, remedy.step, risk_suffix(remedy.risk));
            self.write_field_with_terms(if index == 0 { "FIX" } else { "" }, &text, terms)?;
            self.write_verbatim(&remedy.paste)?;
        }
        self.write_field_with_terms("WHY", &diagnosis.why, terms)?;
        self.write_field_with_terms("IMPACT", &diagnosis.impact, terms)?;
        self.write_symptoms(diagnosis, terms)?;
        self.write_alternatives(diagnosis, terms)?;
        let show = self.paint(AnsiColor::Cyan.on_default(), &format!("galera-rca rules show {}", diagnosis.rule));
        self.write_labeled_line("RULE", &show)
    }

    /// Writes the rule id and confidence of a diagnosis, when it occurred, and whether it is resolved.
    fn write_facts(&mut self, diagnosis: &Diagnosis) -> io::Result<()> {
        self.write_field("", &summary::describe_rule(diagnosis))?;
        self.write_field("", &describe_occurrences(diagnosis))?;
        self.write_field("", &diagnosis.recovery_note().unwrap_or_default())
    }

    fn write_resolved_diagnoses(&mut self, resolved: &[&Diagnosis]) -> io::Result<()> {
        if resolved.is_empty() {
            return Ok(());
        }
        self.write_blank_line()?;
        self.write_section_title("Resolved problems")?;
        resolved.iter().try_for_each(|diagnosis| {
            self.write_field(&format!("{}.", diagnosis.rank), &summary::summarize_resolved(diagnosis))
        })
    }

    fn write_other_diagnoses(
        &mut self,
        document: &Document,
        others: &[&Diagnosis],
        terms: &mut TermExplainer,
    ) -> io::Result<()> {
        if others.is_empty() {
            return Ok(());
        }
        self.write_blank_line()?;
        self.write_section_title("Other findings")?;
        for diagnosis in others {
            let title = format!("{}. {}", diagnosis.rank, diagnosis.title);
            let (style, mark) = match verification_result(diagnosis) {
                Some(CheckResult::Refuted) => (Style::new().dimmed(), "REFUTED"),
                _ => (severity_style(diagnosis.severity), severity_label(diagnosis.severity)),
            };
            self.write_verdict(style, mark, &title)?;
            self.write_facts(diagnosis)?;
            self.write_field("CAUSE", &diagnosis.cause)?;
            self.write_new_terms(&format!("{title} {}", diagnosis.cause), terms)?;
            self.write_verification(diagnosis)?;
            self.write_evidence(diagnosis, 1)?;
            if let Some(verify) = diagnosis.verify.first() {
                self.write_check(verify)?;
            }
            if let Some(remedy) = diagnosis.remedy.iter().find(|remedy| !remedy.paste.is_empty()) {
                if document.corrections.iter().any(|corrections| corrections.adds_line(&remedy.paste)) {
                    self.write_field("FIX", &format!("Apply the diff below.{}", risk_suffix(remedy.risk)))?;
                } else {
                    self.write_field("FIX", &format!("{}{}", remedy.step, risk_suffix(remedy.risk)))?;
                    self.write_verbatim(&remedy.paste)?;
                }
            } else if let Some(remedy) = diagnosis.remedy.first().filter(|_| !document.startup.is_empty()) {
                self.write_field("FIX", &format!("{}{}", remedy.step, risk_suffix(remedy.risk)))?;
            }
        }
        Ok(())
    }

    fn write_corrections(&mut self, document: &Document) -> io::Result<()> {
        for corrections in &document.corrections {
            self.write_blank_line()?;
            self.write_section_title(&format!("Configuration changes for {}", corrections.node))?;
            for line in &corrections.diff {
                let style = match line.chars().next() {
                    Some('+') => AnsiColor::Green.on_default(),
                    Some('-') => AnsiColor::Red.on_default(),
                    _ => Style::new().dimmed(),
                };
                writeln!(self.out, "{}", self.paint(style, line))?;
            }
            self.write_labeled_line("APPLY", &self.paint(AnsiColor::Cyan.on_default(), &corrections.patch_command()))?;
            corrections.decisions_note().into_iter().try_for_each(|caution| self.write_field("", &caution))?;
        }
        Ok(())
    }

    /// Writes lines without wrapping them, so that they can be copied unchanged.
    fn write_verbatim(&mut self, lines: &str) -> io::Result<()> {
        lines.lines().try_for_each(|line| {
            let line = self.paint(AnsiColor::Cyan.on_default(), line);
            self.write_labeled_line("", &format!("  {line}"))
        })
    }

    fn write_evidence(&mut self, diagnosis: &Diagnosis, max_lines: usize) -> io::Result<()> {
        for (index, line) in distinct_evidence(diagnosis).take(max_lines).enumerate() {
            let time = line.time.map_or_else(String::new, |time| format!("  {}", time.format_time()));
            let position = format!("{}:{}{time}", line.input, line.line);
            self.write_labeled_line(if index == 0 { "EVIDENCE" } else { "" }, &self.dim(&position))?;
            self.write_evidence_message(line)?;
        }
        Ok(())
    }

    /// Writes the message of an evidence line with its decisive words highlighted.
    pub(super) fn write_evidence_message(&mut self, line: &Evidence) -> io::Result<()> {
        let width = self.options.width.saturating_sub(LABEL_WIDTH + 2);
        let message = HighlightedMessage::new(&line.text, &line.deciding);
        let rows = wrap(&message.decisive_only(), width).len().clamp(EVIDENCE_ROWS, 2 * EVIDENCE_ROWS);
        let text = message.shorten_to_fit(|text| wrap(text, width).len() <= rows);
        let text = if line.note.is_empty() { text } else { format!("{}: {text}", line.note) };
        bold_marked_text(wrap(&text, width), self.options.color)
            .iter()
            .try_for_each(|row| self.write_labeled_line("", &format!("  {row}")))
    }

    /// Writes whether the `verify` command confirmed the diagnosis, if it was run.
    fn write_verification(&mut self, diagnosis: &Diagnosis) -> io::Result<()> {
        let Some(answer) = &diagnosis.verified else { return Ok(()) };
        self.write_field("RESULT", &answer.summary())
    }

    fn write_check_result(&mut self, answer: &CheckOutcome) -> io::Result<()> {
        self.write_field("", &format!("  {}", answer.summary()))?;
        let width = self.options.width.saturating_sub(LABEL_WIDTH + 4).max(20);
        for line in answer.output.iter().take(MAX_OUTPUT_LINES) {
            match answer.result {
                // The message of a log line follows a long prefix, so it may take three rows.
                CheckResult::Found => self.write_field("", &format!("    {}", truncate_chars(line, 3 * width)))?,
                _ => self.write_labeled_line("", &format!("    {}", self.dim(&truncate_chars(line, width))))?,
            }
        }
        Ok(())
    }

    /// Writes a check command with its result if it was run, and how to interpret its output unless the result is
    /// conclusive.
    fn write_check(&mut self, verify: &DiagnosisCheck) -> io::Result<()> {
        // The reason why a check was not run is already shown with the diagnosis and in the verification plan.
        let answer = verify.answer.as_ref().filter(|answer| answer.result != CheckResult::NotRun);
        let command = self.paint(AnsiColor::Cyan.on_default(), &verify.run);
        // Only a read-only command is labeled CHECK. A custom rule can have commands that change something.
        let (label, warning) = if verify.safe { ("CHECK", "") } else { ("TEST", " (not read-only)") };
        let lead = if answer.is_some() { "Already checked on" } else { "On" };
        self.write_field(label, &format!("{lead} {}{warning}:", describe_location(&verify.on)))?;
        self.write_labeled_line("", &format!("  {command}"))?;
        for other in verify.node_variants.iter().filter(|_| answer.is_none()) {
            self.write_command_with_location(&other.run, &other.on)?;
        }
        if let Some(answer) = answer {
            self.write_check_result(answer)?;
            if matches!(answer.result, CheckResult::Confirmed | CheckResult::Refuted) {
                return Ok(());
            }
        }
        self.write_field("", &verify.missing_values_note())?;
        self.write_verbatim(&verify.lookup_command)?;
        self.write_field("", &format!("{} {}", verify.confirmation(), verify.refutation()))
    }

    /// Writes the symptoms that are folded under a diagnosis, with one entry per rule.
    fn write_symptoms(&mut self, diagnosis: &Diagnosis, terms: &mut TermExplainer) -> io::Result<()> {
        let mut rules: Vec<&str> = diagnosis.explains.iter().map(|symptom| symptom.rule.as_str()).collect();
        rules.dedup();
        for (index, rule) in rules.into_iter().enumerate() {
            let symptoms: Vec<&FoldedSymptom> =
                diagnosis.explains.iter().filter(|symptom| symptom.rule == rule).collect();
            let count: u64 = symptoms.iter().map(|symptom| symptom.count).sum();
            let nodes: Vec<&str> = symptoms.iter().map(|symptom| symptom.node.as_str()).collect();
            let title = symptoms.first().map_or("", |symptom| symptom.title.as_str());
            let times = if count > 1 { format!(", {count} times") } else { String::new() };
            let text = format!("{title} ({}{times})", nodes.join(", "));
            self.write_field_with_terms(if index == 0 { "SYMPTOMS" } else { "" }, &text, terms)?;
        }
        Ok(())
    }

    fn write_command_with_location(&mut self, run: &str, on: &str) -> io::Result<()> {
        self.write_field("", &format!("On {}:", describe_location(on)))?;
        self.write_verbatim(run)
    }

    fn write_alternatives(&mut self, diagnosis: &Diagnosis, terms: &mut TermExplainer) -> io::Result<()> {
        if diagnosis.settled.is_empty() && diagnosis.alternatives.is_empty() {
            return Ok(());
        }
        // This label is wider than the label column, so it has a line of its own.
        self.write_labeled_line("OTHER CAUSES", "")?;
        for settled in &diagnosis.settled {
            self.write_field("", &settled.summary())?;
        }
        for alternative in &diagnosis.alternatives {
            self.write_field_with_terms("", &alternative.cause, terms)?;
            if !alternative.check.is_empty() {
                self.write_command_with_location(&alternative.check, &alternative.on)?;
            }
            if !alternative.lookup_command.is_empty()
                && diagnosis.verify.first().is_none_or(|first| first.lookup_command != alternative.lookup_command)
            {
                self.write_field("", "To find the missing values, run:")?;
                self.write_verbatim(&alternative.lookup_command)?;
            }
            alternative.answer.iter().try_for_each(|answer| self.write_check_result(answer))?;
        }
        Ok(())
    }

    fn write_incidents(&mut self, document: &Document) -> io::Result<()> {
        if document.incidents.len() < 2 {
            return Ok(());
        }
        self.write_blank_line()?;
        self.write_section_title(&format!("{} incidents{}", document.incidents.len(), document.time_zone_suffix()))?;
        let earlier = document.incidents.len().saturating_sub(MAX_INCIDENTS);
        if earlier > 0 {
            writeln!(self.out, "({earlier} earlier incidents are not shown; --format json lists all.)")?;
        }
        for incident in document.incidents[earlier..].iter().rev() {
            let when = incident.from.map_or_else(|| "time unknown".to_owned(), |from| from.format_range(incident.to));
            let more = incident.diagnoses.len() - 1;
            let more = if more == 0 { String::new() } else { format!(" and {more} more") };
            self.write_field(&format!("{}.", incident.number), &format!("{when}, {}", incident.nodes.join(", ")))?;
            self.write_field("", &format!("{} (diagnosis {}{more})", incident.title, incident.root))?;
        }
        Ok(())
    }

    fn write_history(&mut self, document: &Document) -> io::Result<()> {
        let highlights = document.history.highlights();
        if highlights.is_empty() {
            return Ok(());
        }
        self.write_blank_line()?;
        self.write_section_title(&format!("Timeline{}", document.time_zone_suffix()))?;
        let earlier = highlights.len().saturating_sub(MAX_HISTORY_EVENTS);
        if earlier > 0 {
            writeln!(self.out, "({earlier} earlier events are not shown; galera-rca timeline lists all.)")?;
        }
        let mut day = None;
        for highlight in &highlights[earlier..] {
            if let Some(today) = highlight.at.map(ReportTimestamp::date).filter(|today| day != Some(*today)) {
                day = Some(today);
                writeln!(self.out, "{today}")?;
            }
            self.write_history_line(
                &highlight.at.map_or_else(|| "?".to_owned(), ReportTimestamp::format_time),
                &highlight.text,
            )?;
        }
        Ok(())
    }

    fn write_history_line(&mut self, time: &str, text: &str) -> io::Result<()> {
        const TIME_WIDTH: usize = 10;
        for (index, line) in wrap(text, self.options.width.saturating_sub(TIME_WIDTH)).iter().enumerate() {
            writeln!(self.out, "{:TIME_WIDTH$}{line}", if index == 0 { time } else { "" })?;
        }
        Ok(())
    }

    fn write_unexplained(&mut self, document: &Document) -> io::Result<()> {
        if document.unexplained.is_empty() {
            return Ok(());
        }
        self.write_blank_line()?;
        self.write_section_title("Unrecognized errors and warnings")?;
        let mut table = self.new_table(&["count", "level", "first at", "message"]);
        for unexplained in document.unexplained.iter().take(MAX_UNEXPLAINED) {
            let position = format!("{}:{}", unexplained.input, unexplained.line);
            let message: Vec<String> =
                [truncate_chars(&unexplained.template, 160)].into_iter().chain(unexplained.best_guess_note()).collect();
            table.add_row([unexplained.count.to_string(), unexplained.level.to_string(), position, message.join("\n")]);
        }
        self.write_table(&table)?;
        let more = document.unexplained.len().saturating_sub(MAX_UNEXPLAINED);
        if more > 0 {
            writeln!(self.out, "({more} more messages are not shown; --format json lists all.)")?;
        }
        Ok(())
    }

    fn write_missing_evidence(&mut self, document: &Document) -> io::Result<()> {
        if document.missing_evidence.is_empty() {
            return Ok(());
        }
        self.write_blank_line()?;
        for evidence in &document.missing_evidence {
            self.write_field("MISSING", &evidence.summary())?;
        }
        Ok(())
    }

    fn write_inputs(&mut self, document: &Document) -> io::Result<()> {
        self.write_blank_line()?;
        let mut table = self.new_table(&["node", "log", "lines", "from", "to"]);
        for input in &document.inputs {
            let time =
                |time: Option<ReportTimestamp>| time.map_or_else(|| "-".to_owned(), ReportTimestamp::format_date_time);
            let cells = [
                input.node.clone(),
                input.name.clone(),
                input.lines.to_string(),
                time(input.first_time),
                time(input.last_time),
            ];
            table.add_row(cells);
        }
        self.write_table(&table)?;
        self.write_field("NOTE", &document.cluster.mixed_versions_note().unwrap_or_default())?;
        for input in document.inputs.iter().filter(|input| !input.problems.is_empty()) {
            for problem in &input.problems {
                self.write_field("NOTE", problem)?;
            }
        }
        Ok(())
    }

    fn write_table(&mut self, table: &Table) -> io::Result<()> {
        table.to_string().lines().try_for_each(|line| writeln!(self.out, "{}", line.trim_end()))
    }

    fn new_table(&self, header: &[&str]) -> Table {
        let mut table = Table::new();
        table.load_style(presets::NOTHING);
        table.set_content_arrangement(ContentArrangement::Dynamic);
        table.set_width(u16::try_from(self.options.width).unwrap_or(u16::MAX));
        table.set_header(header.iter().copied());
        table
    }

    /// Writes a styled label followed by bold text, which is wrapped and aligned after the label.
    pub(super) fn write_headline(&mut self, style: Style, label: &str, text: &str) -> io::Result<()> {
        let indent = " ".repeat((label.len() + 2).max(LABEL_WIDTH));
        let wrapped = wrap(text, self.options.width.saturating_sub(indent.len()));
        for (index, line) in wrapped.iter().enumerate() {
            let before = if index == 0 {
                format!("{}{}", self.paint(style, label), &indent[label.len()..])
            } else {
                indent.clone()
            };
            writeln!(self.out, "{before}{}", self.paint(Style::new().bold(), line))?;
        }
        Ok(())
    }

    pub(super) fn write_section_title(&mut self, title: &str) -> io::Result<()> {
        let title = self.paint(Style::new().bold().underline(), title);
        writeln!(self.out, "{title}")
    }

    /// Escapes and wraps `text` next to `label`, repeating its leading spaces on every line. Writes nothing if `text`
    /// is blank.
    pub(super) fn write_field(&mut self, label: &str, text: &str) -> io::Result<()> {
        if text.trim().is_empty() {
            return Ok(());
        }
        let indent = text.len() - text.trim_start_matches(' ').len();
        let lines = wrap(text.trim_start(), self.options.width.saturating_sub(LABEL_WIDTH + indent));
        for (index, line) in lines.iter().enumerate() {
            let line = format!("{}{line}", " ".repeat(indent));
            self.write_labeled_line(if index == 0 { label } else { "" }, &line)?;
        }
        Ok(())
    }

    /// Writes one line next to `label`. `text` is neither wrapped nor escaped, so it may contain styles.
    pub(super) fn write_labeled_line(&mut self, label: &str, text: &str) -> io::Result<()> {
        let label = self.paint(Style::new().bold(), &format!("{label:LABEL_WIDTH$}"));
        writeln!(self.out, "{label}{text}")
    }

    pub(super) fn write_blank_line(&mut self) -> io::Result<()> {
        writeln!(self.out)
    }

    pub(super) fn dim(&self, text: &str) -> String {
        self.paint(Style::new().dimmed(), text)
    }

    /// Escapes `text`, and applies `style` if color is enabled.
    pub(super) fn paint(&self, style: Style, text: &str) -> String {
        self.options.paint(style, text)
    }
}

fn verification_result(diagnosis: &Diagnosis) -> Option<CheckResult> {
    diagnosis.verified.as_ref().map(|answer| answer.result)
}

/// Returns the decisive evidence followed by the supporting evidence. Of lines that differ only in numbers, only the
/// first from each node is kept.
fn distinct_evidence(diagnosis: &Diagnosis) -> impl Iterator<Item = &Evidence> {
    let of_role = |role| diagnosis.evidence.iter().filter(move |line| line.role == role);
    let mut seen_templates = BTreeSet::new();
    let lines = of_role(EvidenceRole::Decisive).chain(of_role(EvidenceRole::Supports));
    lines.filter(move |line| seen_templates.insert((&line.node, template(line.text.as_bytes()))))
}

/// Wraps `text` to `width` columns (at least 20) and escapes hidden characters, so it is safe for untrusted text.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    // Dates, option names and file names must not be split at their hyphens.
    let options = textwrap::Options::new(width.max(20)).word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::wrap(text, options).iter().map(|line| printable(line.as_bytes())).collect()
}

fn truncate_chars(text: &str, max_chars: usize) -> String {
    if text.chars().count() <= max_chars {
        return text.to_owned();
    }
    text.chars().take(max_chars.saturating_sub(1)).chain(['…']).collect()
}

/// Formats the time span and number of occurrences of a diagnosis. Returns an empty string if it has no time, like a
/// finding in an option file.
fn describe_occurrences(diagnosis: &Diagnosis) -> String {
    let time = diagnosis.first_seen.map(|first| first.format_range(diagnosis.last_seen));
    let times = (diagnosis.count > 1).then(|| format!("{} times", diagnosis.count));
    time.into_iter().chain(times).collect::<Vec<_>>().join(", ")
}

/// Describes a faulty node whose name is unknown by the nodes that observed it.
pub(super) fn describe_unnamed_peer(observers: &str) -> String {
    format!("an unidentified peer of {observers}")
}

/// Returns the name of the node at fault and who observed it, or a description if the name is unknown.
pub(super) fn describe_faulty_node(diagnosis: &Diagnosis) -> String {
    let observers = diagnosis.observed_by.join(", ");
    if !diagnosis.node_known && diagnosis.stall.is_some() {
        // The node on which a stall shows may itself be the cause, so do not blame "a peer".
        format!("unknown (the stall affects {observers})")
    } else if !diagnosis.node_known && diagnosis.is_comparison() {
        format!("unknown (no majority among {observers})")
    } else if !diagnosis.node_known {
        describe_unnamed_peer(&observers)
    } else if diagnosis.node == observers.as_str() {
        observers
    } else {
        format!("{} (reported by {observers})", diagnosis.node)
    }
}

pub(super) fn severity_label(severity: Severity) -> &'static str {
    match severity {
        Severity::Critical => "CRITICAL",
        Severity::Error => "ERROR",
        Severity::Warning => "WARNING",
        Severity::Info => "INFO",
    }
}

pub(super) fn verdict_style(document: &Document) -> Style {
    match document.verdict {
        Verdict::Failure => AnsiColor::BrightRed.on_default().bold(),
        Verdict::Warning => severity_style(Severity::Warning),
        Verdict::Healthy if summary::node_needing_attention(document).is_none() => AnsiColor::Green.on_default().bold(),
        Verdict::Healthy | Verdict::Unknown => Style::new().bold(),
    }
}

pub(super) fn severity_style(severity: Severity) -> Style {
    match severity {
        Severity::Critical | Severity::Error => AnsiColor::Red.on_default().bold(),
        Severity::Warning => AnsiColor::Yellow.on_default().bold(),
        Severity::Info => AnsiColor::Blue.on_default().bold(),
    }
}

/// Returns the warning to append to a risky step, or an empty string for a safe one.
pub(super) fn risk_suffix(risk: Risk) -> &'static str {
    match risk {
        Risk::None => "",
        Risk::Low => " [low risk]",
        Risk::Restart => " [requires a restart]",
        Risk::DataLoss => " [CAN LOSE DATA]",
    }
}

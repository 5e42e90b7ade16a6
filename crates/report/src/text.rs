//! Renders the full report as terminal text, and provides the writer that all other text output uses.
//!
//! The content comes from `sections`. This module adds the label column, colors and explanations of Galera terms, and
//! shortens long tables.

use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use comfy_table::{ContentArrangement, presets};
use galera_rca_document::headline::VerdictLabel;
use galera_rca_document::printable::{printable, truncate_chars};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{CheckOutcome, CheckResult, Diagnosis, Document, Evidence};
use galera_rca_rules::schema::{Risk, Severity};

use super::highlight::{HighlightedMessage, bold_marked_text};
use super::labels::{diagnosis_label, risk_class_and_label};
use super::sections::runbook::{ListedStep, StepList};
use super::sections::{
    self, Block, Cell, CellKind, Detail, DiagnosisLabel, Item, QuotedLine, Section, SectionKind, Table,
};
use super::terms::TermExplainer;
use textwrap::core::Word;

use crate::command::wrap_command;
use crate::screen;
use crate::ticket::Ticket;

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

/// Maximum number of kinds of unexplained messages that are listed.
const MAX_TABLE_ROWS: usize = 8;

/// Maximum number of history events that are listed.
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
    write_sections(out, &sections::build(document, Detail::Condensed), options)
}

/// Writes the report like [`write()`], with the settings of the nodes after the first diagnosis, and the crash reports.
pub(crate) fn write_ticket(out: &mut dyn Write, ticket: &Ticket, options: TextOptions) -> io::Result<()> {
    let mut sections = sections::build(&ticket.document, Detail::Condensed);
    let is_summary =
        |section: &&Section<'_>| matches!(section.kind, SectionKind::Summary(_) | SectionKind::HeadlineDetails);
    let position = sections.iter().take_while(is_summary).count();
    let added = [sections::support::settings(ticket), sections::support::crashes(ticket)];
    sections.splice(position..position, added.into_iter().filter(|section| !section.blocks.is_empty()));
    write_sections(out, &sections, options)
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
    write_sections(out, &sections::build_for_diagnosis(document, diagnosis), options)
}

pub(crate) fn write_sections(out: &mut dyn Write, sections: &[Section<'_>], options: TextOptions) -> io::Result<()> {
    let page = TextWriter { out, options };
    // A runbook follows a report, which has explained the terms.
    let terms = (!sections.iter().any(|section| section.kind.is_runbook())).then(TermExplainer::default);
    let mut writer = SectionWriter { page, terms, unexplained_text: String::new() };
    let mut previous = None;
    for section in sections {
        writer.write_title(section, previous.replace(section.kind))?;
        match section.kind {
            // Its blocks have the same content, but not the alignment and the styles of the screen.
            SectionKind::Summary(document) => screen::write_before_details(writer.page.out, document, options)?,
            kind => section.blocks.iter().try_for_each(|block| writer.write_block(block, kind))?,
        }
    }
    Ok(())
}

/// Lays out the sections of a report, and explains each Galera term after the text that first uses it.
struct SectionWriter<'a> {
    page: TextWriter<'a>,
    terms: Option<TermExplainer>,
    /// The text that was written since terms were last explained.
    unexplained_text: String,
}

impl SectionWriter<'_> {
    fn write_title(&mut self, section: &Section<'_>, previous: Option<SectionKind<'_>>) -> io::Result<()> {
        let follows_other_diagnosis = matches!(previous, Some(SectionKind::OtherDiagnosis(..)));
        match section.kind {
            SectionKind::Summary(_) | SectionKind::Advice => return Ok(()),
            SectionKind::Runbook | SectionKind::Procedure => return self.page.write_runbook_title(&section.title),
            SectionKind::OtherDiagnosis(..) if follows_other_diagnosis => {}
            _ => previous.iter().try_for_each(|_| self.page.write_blank_line())?,
        }

        match section.kind {
            SectionKind::Diagnosis(diagnosis, label) | SectionKind::OtherDiagnosis(diagnosis, label) => {
                if matches!(section.kind, SectionKind::OtherDiagnosis(..)) && !follows_other_diagnosis {
                    self.page.write_section_title("Other findings")?;
                }
                let style = if label == DiagnosisLabel::Refuted {
                    Style::new().dimmed()
                } else {
                    severity_style(diagnosis.severity)
                };
                self.unexplained_text.clone_from(&section.title);
                self.page.write_verdict(style, &diagnosis_label(diagnosis, label), &section.title)
            }
            // The labels and column headers of these sections make a title unnecessary.
            SectionKind::Missing | SectionKind::Inputs => Ok(()),
            _ => self.page.write_section_title(&section.title),
        }
    }

    fn write_block(&mut self, block: &Block<'_>, kind: SectionKind<'_>) -> io::Result<()> {
        match block {
            Block::Headline(label, text) => {
                self.unexplained_text = (*text).to_owned();
                self.page.write_verdict(verdict_style(*label), label.as_str(), text)
            }
            Block::Field(label, items) => {
                if kind.is_runbook() && ["VALUES", "PREVENT"].contains(&label.as_str()) {
                    self.page.write_blank_line()?;
                }
                // A label that is wider than the label column has a line of its own.
                let mut label = label.as_str();
                if label.len() > LABEL_WIDTH {
                    self.page.write_labeled_line(std::mem::take(&mut label), "")?;
                }
                items.iter().try_for_each(|item| self.write_item(std::mem::take(&mut label), item))?;
                self.explain_terms()
            }
            Block::Table(table) if matches!(kind, SectionKind::Incidents) => self.write_incident_table(table),
            Block::Table(table) => self.write_table(table, kind),
            Block::Diff(lines) => {
                lines.iter().try_for_each(|line| writeln!(self.page.out, "{}", self.page.paint(diff_style(line), line)))
            }
            Block::Outline(lines) => self.page.write_outline(lines),
            Block::Steps(list) if matches!(kind, SectionKind::Procedure) => {
                self.page.write_steps("STEPS", list, RiskWarnings::All)
            }
            Block::Steps(list) => self.page.write_steps("STEPS", list, RiskWarnings::DataLoss),
        }
    }

    fn write_item(&mut self, label: &str, item: &Item<'_>) -> io::Result<()> {
        let text = match item {
            Item::Text(text) | Item::Entry(text) | Item::Lead(text) => text.clone(),
            Item::Step(Some(number), step, risk) => format!("{number}. {step}{}", risk_suffix(*risk)),
            Item::Step(None, step, risk) => format!("{step}{}", risk_suffix(*risk)),
            Item::Quotation(lines) => format!("| {}", QuotedLine::join(lines)),
            Item::PlanLink(text) => text.clone(),
            Item::Sources(sources) => sources.join("; "),
            Item::Command(lines) => return self.page.write_verbatim(label, lines),
            Item::Evidence(_, lines) => return self.page.write_evidence(label, lines),
            Item::Outcome(answer) => return self.page.write_check_result(answer),
        };
        self.page.write_field(label, &text)?;
        self.unexplained_text.extend([" ", &text]);
        // An explanation must not separate a command from the words that introduce it.
        if matches!(item, Item::Lead(_)) { Ok(()) } else { self.explain_terms() }
    }

    fn explain_terms(&mut self) -> io::Result<()> {
        let Some(terms) = &mut self.terms else { return Ok(()) };
        let explanation = terms.explain_new_terms(&std::mem::take(&mut self.unexplained_text));
        for line in wrap(&explanation, self.page.options.width.saturating_sub(LABEL_WIDTH)) {
            if !line.is_empty() {
                self.page.write_labeled_line("", &self.page.dim(&line))?;
            }
        }
        Ok(())
    }

    /// Writes all rows of the table of incidents. The root cause is a sentence, so it has lines of its own.
    fn write_incident_table(&mut self, table: &Table<'_>) -> io::Result<()> {
        let columns = table.header.len() - 1;
        let mut grid = comfy_table::Table::new();
        grid.load_style(presets::NOTHING);
        grid.add_row(&table.header[..columns]);
        grid.add_rows(table.rows.iter().map(|row| row[..columns].iter().map(|cell| printable(cell.0.as_bytes()))));
        grid.column_iter_mut().for_each(|column| _ = column.set_padding((0, 2)));

        let indent = grid.column_max_content_widths().first().map_or(0, |width| usize::from(*width)) + 2;
        let mut lines = grid.lines();
        self.page.write_blank_line()?;
        let header = self.page.paint(Style::new().bold(), lines.next().unwrap_or_default().trim_end());
        writeln!(self.page.out, "{header}")?;

        for (line, row) in lines.zip(&table.rows) {
            writeln!(self.page.out, "{}", line.trim_end())?;
            for cause in wrap(&row[columns].0, self.page.options.width.saturating_sub(indent)) {
                writeln!(self.page.out, "{:indent$}{cause}", "")?;
            }
        }
        Ok(())
    }

    /// Writes a table. Events are long sentences, so they are written next to the label column instead.
    fn write_table(&mut self, table: &Table<'_>, kind: SectionKind<'_>) -> io::Result<()> {
        let max_rows = match kind {
            SectionKind::Timeline => MAX_HISTORY_EVENTS,
            SectionKind::Inputs | SectionKind::WriteUp | SectionKind::Settings { .. } => usize::MAX,
            _ => MAX_TABLE_ROWS,
        };
        let (rows, omitted) = table.limited_rows(max_rows);

        let mut grid = comfy_table::Table::new();
        let mut day = None;
        for row in rows {
            match (kind, row.as_slice()) {
                (SectionKind::WriteUp, [Cell(_, CellKind::Time(at)), event, source]) => {
                    self.write_event(*at, &format!("{} ({})", event.0, source.0))?;
                }
                (SectionKind::Timeline, [Cell(_, CellKind::Time(at)), event]) => {
                    if let Some(date) = at.map(ReportTimestamp::date)
                        && day != Some(date)
                    {
                        day = Some(date);
                        writeln!(self.page.out, "{date}")?;
                    }
                    self.write_event(*at, &event.0)?;
                }
                _ => {
                    grid.add_row(row.iter().map(|cell| cell.0.as_str()));
                }
            }
        }

        if !grid.is_empty() {
            self.write_grid(grid, &table.header)?;
        }
        self.page.write_field("", &omitted.unwrap_or_default())
    }

    /// Writes an event with its time in the label column.
    fn write_event(&mut self, at: Option<ReportTimestamp>, text: &str) -> io::Result<()> {
        let time = at.map_or_else(|| "?".to_owned(), ReportTimestamp::format_time);
        self.page.write_field(&time, text)
    }

    /// Writes rows under `header`, without borders and within the width of the terminal.
    fn write_grid(&mut self, mut grid: comfy_table::Table, header: &[&str]) -> io::Result<()> {
        grid.load_style(presets::NOTHING);
        grid.set_content_arrangement(ContentArrangement::Dynamic);
        grid.set_width(u16::try_from(self.page.options.width).unwrap_or(u16::MAX));
        grid.set_header(header.iter().copied());

        grid.to_string().lines().try_for_each(|line| writeln!(self.page.out, "{}", line.trim_end()))
    }
}

/// Which risks of steps are shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RiskWarnings {
    All,
    /// In a recovery plan, routine risks would hide the one that matters.
    DataLoss,
}

/// Writes wrapped terminal text with a column of labels on the left.
pub(super) struct TextWriter<'a> {
    pub(super) out: &'a mut dyn Write,
    pub(super) options: TextOptions,
}

impl TextWriter<'_> {
    /// Writes the first line of a report, with the text in the same column as that of the fields.
    fn write_verdict(&mut self, style: Style, label: &str, text: &str) -> io::Result<()> {
        let lines = wrap(text, self.options.width.saturating_sub(LABEL_WIDTH));
        self.options.format_verdict(style, label, &lines).iter().try_for_each(|line| writeln!(self.out, "{line}"))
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

    /// Writes lines without wrapping them, so that they can be copied unchanged. They are indented unless they directly
    /// follow a label.
    pub(super) fn write_verbatim(&mut self, mut label: &str, lines: &str) -> io::Result<()> {
        let indent = if label.is_empty() { "  " } else { "" };
        lines.lines().try_for_each(|line| {
            let line = self.paint(AnsiColor::Cyan.on_default(), line);
            self.write_labeled_line(std::mem::take(&mut label), &format!("{indent}{line}"))
        })
    }

    fn write_evidence(&mut self, mut label: &str, lines: &[&Evidence]) -> io::Result<()> {
        for line in lines {
            let time = line.time.map_or_else(String::new, |time| format!("  {}", time.format_time()));
            let position = format!("{}:{}{time}", line.input, line.line);
            self.write_labeled_line(std::mem::take(&mut label), &self.dim(&position))?;
            self.write_evidence_message(line)?;
        }
        Ok(())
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

    pub(super) fn write_runbook_title(&mut self, title: &str) -> io::Result<()> {
        self.write_headline(AnsiColor::Green.on_default().bold(), "RUNBOOK", &printable(title.as_bytes()))
    }

    /// Writes the numbered titles of the steps.
    fn write_outline(&mut self, titles: &[String]) -> io::Result<()> {
        self.write_blank_line()?;
        let mut label = "OUTLINE";
        for (number, title) in (1..).zip(titles) {
            self.write_list_entry(std::mem::take(&mut label), &format!("{number}. "), title)?;
        }
        Ok(())
    }

    /// Escapes and wraps `text` after `marker`, with a hanging indent.
    pub(super) fn write_list_entry(&mut self, mut label: &str, mut marker: &str, text: &str) -> io::Result<()> {
        let indent = marker.len();
        for row in wrap(text, self.options.width.saturating_sub(LABEL_WIDTH + indent)) {
            let row = format!("{:indent$}{row}", std::mem::take(&mut marker));
            self.write_labeled_line(std::mem::take(&mut label), &row)?;
        }
        Ok(())
    }

    /// Writes numbered steps under `label`, and then what to do if one of them fails.
    pub(super) fn write_steps(&mut self, label: &str, list: &StepList<'_>, risks: RiskWarnings) -> io::Result<()> {
        for (index, step) in list.steps.iter().enumerate() {
            self.write_blank_line()?;
            let mut label = if index == 0 { label } else { "" };
            if !step.is_heading {
                self.write_step(std::mem::take(&mut label), &format!("{}. ", index + 1), step, risks)?;
            }
            for (letter, action) in &step.actions {
                let marker = format!("{}{}. ", index + 1, letter.trim_end_matches(") "));
                self.write_step(std::mem::take(&mut label), &marker, action, risks)?;
            }
        }
        let Some(branch) = &list.on_failure else { return Ok(()) };
        self.write_blank_line()?;
        self.write_field("FAILED", &branch.text)?;
        branch.steps.iter().try_for_each(|step| self.write_step("", "- ", step, risks))
    }

    /// Writes a step after `marker`, and its commands, check and branches indented by the width of the marker.
    fn write_step(&mut self, label: &str, marker: &str, step: &ListedStep<'_>, risks: RiskWarnings) -> io::Result<()> {
        let margin = " ".repeat(marker.len());
        let on = if step.on.is_empty() { String::new() } else { format!("On {}: ", step.on) };
        let shows_risk = risks == RiskWarnings::All || step.risk == Risk::DataLoss;
        let risk = if shows_risk { risk_suffix(step.risk) } else { String::new() };
        self.write_list_entry(label, marker, &format!("{on}{}{risk}", step.text))?;

        for line in &step.diff {
            self.write_labeled_line("", &format!("{margin}{}", self.paint(diff_style(line), line)))?;
        }
        for command in &step.run {
            self.write_step_command(&margin, command)?;
        }
        for line in step.paste.lines() {
            self.write_verbatim("", &format!("{margin}{line}"))?;
        }

        for check in &step.checks {
            let end = if check.run.is_some() { ':' } else { '.' };
            self.write_field("", &format!("{margin}{}{end}", check.text))?;
            check.run.iter().try_for_each(|command| self.write_step_command(&margin, command))?;
        }

        for branch in &step.branches {
            self.write_field("", &format!("{margin}{}", branch.text))?;
            for step in &branch.steps {
                self.write_step("", &format!("{margin}- "), step, risks)?;
            }
        }
        Ok(())
    }

    /// Writes a command so that it can be copied and run unchanged.
    fn write_step_command(&mut self, margin: &str, command: &str) -> io::Result<()> {
        let width = self.options.width.max(screen::REFERENCE_WIDTH).saturating_sub(LABEL_WIDTH + margin.len() + 2);
        for line in wrap_command(command, width) {
            let line = self.paint(AnsiColor::Cyan.on_default(), &line);
            self.write_labeled_line("", &format!("{margin}  {line}"))?;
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

/// Wraps `text` to `width` columns (at least 20) and escapes hidden characters, so it is safe for untrusted text. A command
/// in backticks stays on one line, so that it can be copied.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    // Dates, option names and file names must not be split at their hyphens.
    let options = textwrap::Options::new(width.max(20))
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::Custom(words_and_commands))
        .break_words(!has_command(text));
    textwrap::wrap(text, options).iter().map(|line| printable(line.as_bytes())).collect()
}

/// The beginnings of the commands in backticks that sentences have.
const QUOTED_COMMANDS: [&str; 4] = ["`galera-rca ", "`sudo ", "`systemctl ", "`kolla-ansible "];

/// Returns whether a sentence has a command or a statement, in which a break inside a word would go unnoticed.
fn has_command(text: &str) -> bool {
    text.contains(" SET GLOBAL ") || QUOTED_COMMANDS.iter().any(|start| text.contains(start))
}

/// Splits `line` after its spaces, apart from those in one of the [`QUOTED_COMMANDS`].
fn words_and_commands(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let mut words = Vec::new();
    let (mut start, mut command_end) = (0, 0);
    for (at, character) in line.char_indices() {
        if character != ' ' && at > command_end && line[..at].ends_with(' ') {
            words.push(Word::from(&line[start..at]));
            start = at;
        }
        if character == '`' && QUOTED_COMMANDS.iter().any(|command| line[at..].starts_with(command)) {
            command_end = line[at + 1..].find('`').map_or(command_end, |length| at + 1 + length);
        }
    }

    words.extend((start < line.len()).then(|| Word::from(&line[start..])));
    Box::new(words.into_iter())
}

/// Returns the color of a line in a diff.
pub(crate) fn diff_style(line: &str) -> Style {
    match line.chars().next() {
        Some('+') => AnsiColor::Green.on_default(),
        Some('-') => AnsiColor::Red.on_default(),
        _ => Style::new().dimmed(),
    }
}

/// Returns the color of a headline's label.
pub(super) fn verdict_style(label: VerdictLabel) -> Style {
    match label {
        VerdictLabel::Failure => AnsiColor::BrightRed.on_default().bold(),
        VerdictLabel::Warning | VerdictLabel::Recovered => severity_style(Severity::Warning),
        VerdictLabel::Healthy | VerdictLabel::Ok => AnsiColor::Green.on_default().bold(),
        _ => Style::new().bold(),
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
pub(super) fn risk_suffix(risk: Risk) -> String {
    match risk_class_and_label(risk) {
        None => String::new(),
        Some((_, warning)) if risk == Risk::DataLoss => format!(" [{}]", warning.to_ascii_uppercase()),
        Some((_, warning)) => format!(" [{warning}]"),
    }
}

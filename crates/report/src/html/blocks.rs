//! Lays out the sections of a report as HTML.

use galera_rca_document::Diagnosis;
use galera_rca_rules::schema::Risk;
use maud::{Html, html};

use super::anchors::Anchors;
use super::evidence::render_evidence;
use super::incidents::with_write_up;
use super::limits::{MAX_TABLE_ROWS, effective_limit, limit_list, limit_text};
use super::picture::time::to_millis;
use crate::command::{DOCUMENT_WIDTH, wrap_command};
use crate::labels::{diagnosis_label, risk_class_and_label, sentence_case, severity_name};
use crate::sections::runbook::{ListedBranch, ListedStep, StepList};
use crate::sections::{Block, Cell, CellKind, DiagnosisLabel, Item, Section, SectionKind, Table};
use crate::ticket::Ticket;

/// Maximum number of diagnoses that are shown with all fields. Nobody reads more, and the page size is limited.
const MAX_FULL_DIAGNOSES: usize = 60;

/// The fields of the other diagnoses, after their unlabeled facts.
const ESSENTIAL_FIELDS: [&str; 3] = ["CAUSE", "NODE", "EVIDENCE"];

/// Renders the parts of one page, whose limits are divided by `shrink`.
pub(super) struct HtmlWriter<'a> {
    pub ticket: &'a Ticket,
    pub anchors: Anchors<'a>,
    pub shrink: usize,
    /// The base limit for the number of incidents with a write-up.
    pub max_write_ups: usize,
}

impl HtmlWriter<'_> {
    /// Renders a section with its heading.
    pub(super) fn section(&self, section: &Section<'_>) -> Html {
        let id = match section.kind {
            SectionKind::Diagnosis(diagnosis, label) => return self.diagnosis(diagnosis, label, &section.blocks),
            SectionKind::Appendix => {
                return html! { details { summary { (section.title) } (self.blocks(&section.blocks)) } };
            }
            SectionKind::Settings { differing_rows } => return self.settings(section, differing_rows),
            SectionKind::Recovery => Some("recovery"),
            SectionKind::Crashes => Some("crashes"),
            SectionKind::Nodes => Some("nodes"),
            SectionKind::Inputs => Some("logs"),
            _ => None,
        };
        html! { h2 id=[id] { (section.title) } (self.blocks(&section.blocks)) }
    }

    /// Renders the settings that differ, which are the first `differing_rows` of their table, and folds the others.
    fn settings(&self, section: &Section<'_>, differing_rows: usize) -> Html {
        let [Block::Table(table), notes @ ..] = &section.blocks[..] else { return self.blocks(&section.blocks) };
        let (differing, equal) = table.rows.split_at(differing_rows);
        let with_rows = |rows: &[Vec<Cell<'_>>]| {
            let part = Table { header: table.header.clone(), rows: rows.to_vec(), ..*table };
            self.table(&part, MAX_TABLE_ROWS)
        };

        html! {
            h2 { (section.title) }
            @if !differing.is_empty() { (with_rows(differing)) }
            @if !equal.is_empty() { details { summary { "Values that do not differ" } (with_rows(equal)) } }
            (self.blocks(notes))
        }
    }

    /// Renders a diagnosis as a collapsible section. Only the top-ranked one starts expanded.
    fn diagnosis(&self, diagnosis: &Diagnosis, label: DiagnosisLabel, blocks: &[Block<'_>]) -> Html {
        let is_full = diagnosis.rank <= MAX_FULL_DIAGNOSES / self.shrink;
        let is_shown = |block: &&Block<'_>| {
            is_full || matches!(block, Block::Field(label, _) if ESSENTIAL_FIELDS.contains(&label.as_str()))
        };
        let (facts, fields) = blocks.split_at(1);
        html! {
            details.diagnosis #(format!("diagnosis-{}", diagnosis.rank)) open[diagnosis.rank == 1] {
                summary {
                    h3 {
                        span.rank.(severity_name(diagnosis.severity)) { (diagnosis.rank) }
                        (limit_text(&diagnosis.title, self.shrink))
                    }
                    div.line { b { (sentence_case(&diagnosis_label(diagnosis, label))) } (self.blocks(facts)) }
                }
                @if let Some(incident) = self.ticket.document.incident_of(diagnosis) {
                    @if let Some(link) = self.incident_link(incident.number) {
                        a.incident href=(link) { "Incident " (incident.number) }
                    }
                }
                @for block in fields.iter().filter(is_shown) { (self.block(block)) }
                @if !is_full { p.hint { "See the JSON report for the symptoms, checks and fixes." } }
            }
        }
    }

    /// Returns the link to the write-up of an incident, or `None` if that is not on the page.
    pub(super) fn incident_link(&self, number: usize) -> Option<String> {
        let shown = with_write_up(self);
        shown.iter().any(|incident| incident.number == number).then(|| format!("#incident-{number}"))
    }

    /// Renders the blocks of a section, as many as fit.
    pub(super) fn blocks(&self, blocks: &[Block<'_>]) -> Html {
        let (blocks, omitted_note) = limit_list(blocks, MAX_TABLE_ROWS, self.shrink, "items");
        html! { @for block in blocks { (self.block(block)) } (omitted_note) }
    }

    /// Renders one block. A field has the class `field-cause` for the label `CAUSE`, and so on.
    pub(super) fn block(&self, block: &Block<'_>) -> Html {
        html! {
            @match block {
                Block::Headline(label, text) => p { b { (label.as_str()) ": " } (limit_text(text, self.shrink)) },
                Block::Field(label, items) if label.is_empty() => div.facts { (self.items(items)) },
                Block::Field(label, items) => {
                    div.field.(format!("field-{}", label.to_ascii_lowercase().replace(' ', "-"))) {
                        b { (sentence_case(label)) " " }
                        div { (self.items(items)) }
                    }
                }
                Block::Table(table) => (self.table(table, MAX_TABLE_ROWS)),
                Block::Diff(lines) => (command_block(&lines.join("\n"))),
                Block::Outline(lines) => { h3 { "Outline" } ol { @for line in lines { li { (line) } } } },
                Block::Steps(list) => (render_steps(list)),
            }
        }
    }

    fn items(&self, items: &[Item<'_>]) -> Html {
        let (items, omitted_note) = limit_list(items, MAX_TABLE_ROWS, self.shrink, "items");
        html! {
            @for item in items {
                @match item {
                    Item::Text(text) | Item::Entry(text) => p { (limit_text(text, self.shrink)) },
                    Item::Lead(text) => p.hint { (limit_text(text, self.shrink)) },
                    Item::Quotation(lines) => @for line in lines {
                        @let (input, number) = line.source.as_ref().map(|(input, number)| (input, number)).unzip();
                        p { code data-input=[input] data-line=[number] { (line.text) } }
                    },
                    Item::PlanLink(text) => p { a href="#recovery" { (text) } },
                    Item::Command(lines) => (command_block(lines)),
                    Item::Step(number, step, risk) => p { @if let Some(number) = number { (number) ". " } (step) (risk_badge(*risk)) },
                    Item::Evidence(diagnosis, _) => (render_evidence(diagnosis, &self.anchors, self.shrink)),
                    Item::Outcome(answer) => p.hint { (answer.summary()) @for line in &answer.output { br; code { (line) } } },
                    Item::Sources(sources) => p.source { "Sources: " (sources.join("; ")) },
                }
            }
            (omitted_note)
        }
    }

    /// Renders a table. `max_rows` is the base limit for its rows.
    pub(super) fn table(&self, table: &Table<'_>, max_rows: usize) -> Html {
        let (rows, omitted) = table.limited_rows(effective_limit(max_rows, self.shrink));
        let is_count = |column: usize| rows.first().is_some_and(|row| matches!(row[column].1, CellKind::Count));
        html! {
            table data-filter=(table.noun) {
                thead {
                    tr { @for (column, name) in table.header.iter().enumerate() { th.count[is_count(column)] scope="col" { (name) } } }
                }
                tbody { @for row in rows { tr { @for cell in row { (self.cell(cell)) } } } }
            }
            @if let Some(omitted) = omitted { p.hint { (omitted) } }
        }
    }

    fn cell(&self, Cell(text, kind): &Cell<'_>) -> Html {
        let text = limit_text(text, self.shrink);
        html! {
            @match *kind {
                CellKind::Text => td { (text) },
                CellKind::Count => td.count { (text) },
                CellKind::Code => td { code { (text) } },
                CellKind::Time(at) => td.time { span data-at=[to_millis(at)] { (text) } },
                CellKind::Incident(number) => td {
                    @if let Some(link) = self.incident_link(number) { a href=(link) { (text) } } @else { (text) }
                },
                CellKind::Line(input, line) => td.place { span data-input=(input) data-line=(line) { (text) } },
            }
        }
    }
}

/// Renders numbered steps, grouped by stage.
fn render_steps(list: &StepList<'_>) -> Html {
    let numbered: Vec<(usize, &ListedStep<'_>)> = (1..).zip(&list.steps).collect();
    html! {
        @for steps in numbered.chunk_by(|(_, left), (_, right)| left.stage == right.stage) {
            @if let Some((number, first)) = steps.first() {
                section.stage {
                    h3 { (first.stage) }
                    ol.steps start=(number) { @for (_, step) in steps { li { (render_step(step)) } } }
                }
            }
        }
        @if let Some(branch) = &list.on_failure { (render_branch(branch)) }
    }
}

fn render_step(step: &ListedStep<'_>) -> Html {
    let wrapped = |command: &str| command_block(&wrap_command(command, DOCUMENT_WIDTH).join("\n"));
    html! {
        @if !step.on.is_empty() { "On " b { (step.on) } ": " }
        (step.text) (risk_badge(step.risk))
        @if !step.diff.is_empty() { pre { (step.diff.join("\n")) } }
        @for run in &step.run { (wrapped(run)) }
        @if !step.paste.is_empty() { (command_block(&step.paste)) }
        @for check in &step.checks {
            p.check { (check.text) "." }
            @if let Some(run) = &check.run { (wrapped(run)) }
        }
        @for branch in &step.branches { (render_branch(branch)) }
        @if !step.actions.is_empty() { ol type="a" { @for (_, action) in &step.actions { li { (render_step(action)) } } } }
    }
}

fn render_branch(branch: &ListedBranch<'_>) -> Html {
    html! {
        p { (branch.text) }
        @if !branch.steps.is_empty() { ul { @for step in &branch.steps { li { (render_step(step)) } } } }
    }
}

/// Renders a command. The page's script adds a copy button next to it.
pub(crate) fn command_block(run: &str) -> Html {
    html! { pre.command { code { (run) } } }
}

/// Renders the warning badge for a risky step, or nothing for a safe one.
pub(crate) fn risk_badge(level: Risk) -> Html {
    html! { @if let Some((class, words)) = risk_class_and_label(level) { " " span.risk.(class) { (words) } } }
}

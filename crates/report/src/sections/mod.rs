//! Lists the content of the full report once, independent of its format.
//!
//! The text, Markdown, ticket and HTML writers all render the result of [`build`]. They choose the layout and may shorten
//! long lists, but they add and omit no statement. All strings are plain, unescaped text.

mod diagnosis;
pub(crate) mod incidents;
pub(crate) mod runbook;
mod shown;
pub(crate) mod support;
mod tables;
mod trust;

use std::collections::BTreeSet;

use galera_rca_document::data::DataAnswer;
use galera_rca_document::headline::VerdictLabel;
use galera_rca_document::incident::IncidentKind;
use galera_rca_document::node_id::NodeId;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{CheckOutcome, Diagnosis, Document, Evidence, OptionFilePatch, Source};
use galera_rca_rules::schema::{Risk, Severity};

use galera_rca_text::prose::format_name_list;

use self::runbook::StepList;
use self::shown::Shown;
use crate::ticket::Ticket;
use crate::{screen, summary};

/// How much the report says.
#[derive(Clone, Copy)]
pub(crate) enum Detail<'a> {
    /// For a terminal: the first diagnosis in full, and the others in brief.
    Condensed,
    /// All open diagnoses in full.
    Complete,
    /// For a reader without the logs: a summary that can be read alone, all diagnoses, the plan and the nodes.
    Standalone(&'a Ticket),
}

/// One part of the report.
pub(crate) struct Section<'a> {
    pub kind: SectionKind<'a>,
    pub title: String,
    pub blocks: Vec<Block<'a>>,
}

/// The subject of a section. A writer uses it only to choose a layout.
#[derive(Clone, Copy)]
pub(crate) enum SectionKind<'a> {
    /// The first screen of this document.
    Summary(&'a Document),
    /// The evidence for the states and the data answer, and the details of the diagnosis whose title is the headline.
    HeadlineDetails,
    /// A diagnosis in full, with the label to show before its title.
    Diagnosis(&'a Diagnosis, DiagnosisLabel),
    /// A diagnosis in brief.
    OtherDiagnosis(&'a Diagnosis, DiagnosisLabel),
    Resolved,
    /// The versions and the main settings of the nodes. Its table begins with this number of rows whose values differ.
    Settings {
        differing_rows: usize,
    },
    Crashes,
    /// Who accepts whose certificate.
    Trust,
    Recovery,
    /// A plan on a page of its own.
    Runbook,
    /// A procedure for planned work, on a page of its own.
    Procedure,
    /// The node to bootstrap, or the scope and the complete result of a comparison.
    Advice,
    Corrections,
    /// The totals and the table of all incidents.
    Incidents,
    /// The draft of a post-mortem for one incident.
    WriteUp,
    Timeline,
    Unexplained,
    Missing,
    Nodes,
    Inputs,
    /// Details that few readers need.
    Appendix,
}

impl SectionKind<'_> {
    /// Returns whether the section is a plan or procedure on a page of its own.
    pub(crate) fn is_runbook(self) -> bool {
        matches!(self, Self::Runbook | Self::Procedure)
    }
}

/// What precedes the title of a diagnosis.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DiagnosisLabel {
    Severity,
    /// A recommendation for option files with which the node works.
    Advice,
    Refuted,
}

/// A piece of a section.
pub(crate) enum Block<'a> {
    /// The headline. A check of several option files has one for each node.
    Headline(VerdictLabel, &'a str),
    /// An upper-case label such as `CAUSE`, which may be empty, and its content.
    Field(String, Vec<Item<'a>>),
    Table(Table<'a>),
    /// The lines of a unified diff.
    Diff(&'a [String]),
    /// One line for each of the steps that follow.
    Outline(Vec<String>),
    Steps(StepList<'a>),
}

/// A piece of a field.
pub(crate) enum Item<'a> {
    Text(String),
    /// One of several similar statements.
    Entry(String),
    /// The words that introduce a command.
    Lead(String),
    /// Commands or option lines that the user copies unchanged.
    Command(String),
    /// Lines of an input after their places, or the lines of a diff.
    Quotation(Vec<QuotedLine>),
    /// Words that link to the recovery steps. Only a page has them.
    PlanLink(String),
    /// A step of a fix, with its number if there are several.
    Step(Option<usize>, String, Risk),
    /// The lines to show from the evidence of a diagnosis.
    Evidence(&'a Diagnosis, Vec<&'a Evidence>),
    Outcome(&'a CheckOutcome),
    /// Sources of a rule, whose URLs may be links.
    Sources(&'a [String]),
}

/// One line of a quotation.
pub(crate) struct QuotedLine {
    pub text: String,
    /// The input that has the line, and its number there.
    pub source: Option<(String, u64)>,
}

impl QuotedLine {
    /// Returns the texts of `lines`, each on a line of its own.
    pub(crate) fn join(lines: &[Self]) -> String {
        Vec::from_iter(lines.iter().map(|line| line.text.as_str())).join("\n")
    }
}

/// Rows with a header.
pub(crate) struct Table<'a> {
    /// What the rows are, in the plural.
    pub noun: &'static str,
    pub header: Vec<&'a str>,
    pub rows: Vec<Vec<Cell<'a>>>,
    /// Whether the last rows matter most, if not all can be shown.
    pub keeps_last_rows: bool,
}

/// The text of a table cell, and what it refers to.
#[derive(Clone)]
pub(crate) struct Cell<'a>(pub String, pub CellKind<'a>);

/// What the text of a cell is.
#[derive(Clone, Copy)]
pub(crate) enum CellKind<'a> {
    Text,
    Count,
    /// Log text, an address or a checksum.
    Code,
    /// A time or period that starts at this cluster time.
    Time(Option<ReportTimestamp>),
    /// The title of the incident with this number.
    Incident(usize),
    /// The position of a log line: the input and the line number.
    Line(&'a str, u64),
}

impl<'a> Table<'a> {
    /// Returns the `max_rows` most important rows, and a sentence that counts the others if there are any.
    pub(crate) fn limited_rows(&self, max_rows: usize) -> (&[Vec<Cell<'a>>], Option<String>) {
        let (total, omitted) = (self.rows.len(), self.rows.len().saturating_sub(max_rows));
        let rows = if self.keeps_last_rows { &self.rows[omitted..] } else { &self.rows[..total - omitted] };
        (rows, (omitted > 0).then(|| format!("Omitted {omitted} of {total} {}; the JSON report lists all.", self.noun)))
    }
}

impl Block<'_> {
    fn has_content(&self) -> bool {
        match self {
            Self::Field(_, items) => !items.is_empty(),
            Self::Table(table) => !table.rows.is_empty(),
            Self::Outline(lines) => !lines.is_empty(),
            _ => true,
        }
    }
}

impl<'a> Section<'a> {
    /// Creates a section without its empty fields and tables.
    fn new(kind: SectionKind<'a>, title: impl Into<String>, blocks: impl IntoIterator<Item = Block<'a>>) -> Self {
        Self { kind, title: title.into(), blocks: blocks.into_iter().filter(Block::has_content).collect() }
    }
}

/// Creates a field without its blank items.
fn field<'a>(label: &str, items: impl IntoIterator<Item = Item<'a>>) -> Block<'a> {
    let has_content = |item: &Item<'_>| match item {
        Item::Text(text) | Item::Entry(text) | Item::Lead(text) | Item::Command(text) => !text.trim().is_empty(),
        Item::Evidence(_, lines) => !lines.is_empty(),
        Item::Sources(sources) => !sources.is_empty(),
        Item::Step(..) | Item::Outcome(_) | Item::Quotation(_) | Item::PlanLink(_) => true,
    };
    Block::Field(label.to_owned(), items.into_iter().filter(has_content).collect())
}

/// Creates a field with at most one paragraph.
fn text_field<'a>(label: &str, text: Option<impl Into<String>>) -> Block<'a> {
    field(label, text.map(|text| Item::Text(text.into())))
}

/// Returns the sections of the full report in reading order. The first is always the summary, and none is empty.
pub(crate) fn build<'a>(document: &'a Document, detail: Detail<'a>) -> Vec<Section<'a>> {
    let ticket = if let Detail::Standalone(ticket) = detail { Some(ticket) } else { None };
    let unplanned = document.incidents.len() - document.count_incidents(IncidentKind::Planned);
    let min_listed = if ticket.is_some() { 1 } else { 2 };
    let mut incident_list = (unplanned >= min_listed).then(|| incidents::list(document));

    let screen = screen::blocks(document);
    let shown = &Shown::new(&screen);
    let mut sections = vec![Section::new(SectionKind::Summary(document), "", screen)];
    sections.extend(ticket.map(support::settings));
    sections.push(details_section(document, detail, shown));
    if document.leads_with_incidents() {
        sections.extend(incident_list.take());
    }

    sections.extend(diagnosis_sections(document, detail, shown));
    sections.extend(document.tls.as_ref().map(trust::section));
    if let Some(ticket) = ticket {
        sections.push(support::crashes(ticket));
        sections.extend(recovery_sections(ticket));
    }

    sections.push(advice_section(document, shown));
    sections.push(differences_section(document));
    sections.extend(document.corrections.iter().map(correction_section));

    if let Some(incident) = document.selected_incident() {
        sections.push(incidents::write_up(document, incident));
    } else {
        sections.extend(incident_list);
        sections.push(incidents::timeline(document));
    }

    sections.push(tables::unexplained(document));
    sections.push(missing_section(document, shown));
    if ticket.is_some() {
        sections.push(tables::nodes(document));
    }
    sections.push(tables::inputs(document, ticket));
    if ticket.is_some() {
        sections.extend(tables::appendix(document));
    }

    sections.retain(|section| !section.blocks.is_empty());
    sections
}

/// Returns the steps of each plan in a ticket, and those of the plan that follows its recommendation.
fn recovery_sections(ticket: &Ticket) -> Vec<Section<'_>> {
    let mut sections = Vec::new();
    for plan in &ticket.runbooks {
        sections.push(Section::new(SectionKind::Recovery, "Recovery steps", runbook::plan_blocks(plan)));

        // The reader of a ticket may be unable to run the program again with `--keep`.
        if plan.continuation.iter().any(|step| step.number == 0) {
            let steps = Block::Steps(StepList::new(&plan.continuation, &[]));
            sections.push(Section::new(SectionKind::Appendix, "Next plan, if you follow the recommendation", [steps]));
        }
    }
    sections
}

/// Returns the node to bootstrap and the scope of a comparison.
fn advice_section<'a>(document: &Document, shown: &Shown) -> Section<'a> {
    let advice = document.bootstrap.as_ref().map(|advice| advice.sentences()).filter(|(answer, _)| !shown.has(answer));
    let bootstrap = text_field("BOOTSTRAP", advice.map(|(answer, details)| format!("{answer} {details}")));
    let scope = text_field("SCOPE", document.comparison.as_ref().and_then(|scope| shown.unless_shown(scope.summary())));
    Section::new(SectionKind::Advice, "Advice", [bootstrap, scope])
}

/// Returns the changes to the option files of one node, and the command that applies them.
fn correction_section(patch: &OptionFilePatch) -> Section<'_> {
    let apply = [Item::Command(patch.patch_command()), Item::Text(patch.decisions_note().unwrap_or_default())];
    let title = format!("Configuration changes for {}", patch.node);
    Section::new(SectionKind::Corrections, title, [Block::Diff(&patch.diff), field("APPLY", apply)])
}

/// Returns the sections that show one diagnosis of any rank in full, with the node states and the inputs.
pub(crate) fn build_for_diagnosis<'a>(document: &'a Document, diagnosis: &'a Diagnosis) -> Vec<Section<'a>> {
    let is_fix = |block: &Block<'_>| matches!(block, Block::Field(label, _) if label == "FIX");
    let has_fix = document.headline.diagnosis == Some(diagnosis.rank);
    let fix = Vec::from_iter(screen::blocks(document).into_iter().filter(|block| has_fix && is_fix(block)));
    let shown = &Shown::new(&fix);

    let mut blocks = vec![diagnosis::facts(diagnosis), status_field(document, shown)];
    blocks.extend(diagnosis::cause_and_result(diagnosis, shown));
    blocks.extend(fix);
    blocks.extend(diagnosis::details(document, diagnosis, Detail::Condensed, shown));
    let details = Section::new(SectionKind::Diagnosis(diagnosis, DiagnosisLabel::Severity), &diagnosis.title, blocks);
    let sections = [details, missing_section(document, shown), tables::inputs(document, None)];
    sections.into_iter().filter(|section| !section.blocks.is_empty()).collect()
}

/// Returns what the first screen leaves out about its own subjects. A ticket has each diagnosis in a section of its own.
fn details_section<'a>(document: &'a Document, detail: Detail<'a>, shown: &Shown) -> Section<'a> {
    let stands_alone = matches!(detail, Detail::Standalone(_));
    let mut blocks = vec![status_field(document, shown), positions_field(document, shown)];

    match document.headline_diagnosis() {
        Some(_) if stands_alone && document.leads_with_incidents() => blocks.push(incidents::worst(document)),
        Some(_) if stands_alone || document.leads_with_incidents() => {}
        Some(first) => {
            blocks.push(text_field("TIME", Some(diagnosis::describe_occurrences(first))));
            let is_told = document.causes.iter().any(|cause| cause.statement.contains(&first.cause));
            blocks.push(text_field("CAUSE", shown.rest_of(&first.cause).filter(|_| !is_told)));
            blocks.extend(diagnosis::details(document, first, detail, shown));
        }
        None => {
            let node = document.node_to_check().filter(|node| !shown.has(&node.run));
            let check = node.map(|node| diagnosis::command_on(node.node.name(), &node.run));
            blocks.push(field("CHECK", check.into_iter().flatten()));
        }
    }
    Section::new(SectionKind::HeadlineDetails, "Details", blocks)
}

/// Returns the reasons and the evidence for DATA, the losses of other incidents, and the position of each node.
fn positions_field<'a>(document: &Document, shown: &Shown) -> Block<'a> {
    let Some(data) = &document.data else { return field("POSITIONS", []) };
    let has_data_section = document.data_summary.as_ref().is_some_and(|summary| !summary.remarks.is_empty());

    let mut items = Vec::new();
    for statement in &data.statements {
        let sentences = match statement.answer {
            _ if shown.has(&statement.text) => None,
            DataAnswer::Unknown | DataAnswer::NoneLost if has_data_section => Some(statement.reason()),
            _ => Some(statement.text.clone()),
        };
        items.push(Item::Text(Vec::from_iter(sentences.into_iter().chain(statement.citation())).join(" ")));
    }
    if data.current().next().is_some() {
        items.extend(data.positions.iter().map(|position| Item::Entry(position.summary())));
    }
    field("POSITIONS", items)
}

/// Lists every object and row that a comparison has found. A single difference is already described by its diagnosis.
fn differences_section(document: &Document) -> Section<'_> {
    let mut objects = Vec::from_iter(document.comparison.iter().flat_map(|scope| &scope.differences));
    objects.retain(|object| document.diagnoses.iter().any(|diagnosis| diagnosis.rule == object.rule));
    let mut blocks = Vec::new();
    if objects.iter().map(|object| object.count).sum::<u64>() > 1 {
        for object in objects {
            let name = if object.object.is_empty() { &object.rule } else { &object.object };
            let heading = Item::Text(format!("{name}: {} found", object.count));
            let details = object.items.iter().map(|item| Item::Entry(item.detail.clone()));
            blocks.push(field("OBJECT", [heading].into_iter().chain(details)));
        }
    }
    Section::new(SectionKind::Advice, "All differences", blocks)
}

/// Returns the state of each node with its evidence, and the outage of the whole cluster.
fn status_field<'a>(document: &Document, shown: &Shown) -> Block<'a> {
    let nodes = summary::describe_each_node(document).map(Item::Entry);
    let outage = summary::describe_outage(document).and_then(|outage| shown.unless_shown(outage));
    field("NODES", nodes.chain(outage.map(Item::Text)))
}

/// Returns whether two diagnoses are the same advice on the configuration, each for its own node.
fn is_same_advice(first: &Diagnosis, other: &Diagnosis) -> bool {
    let is_advice = |found: &Diagnosis| found.source == Source::Check && found.severity < Severity::Error;
    let for_first_node = |text: &str| text.replace(&other.node.to_string(), &first.node.to_string());
    first.rule == other.rule && is_advice(first) && is_advice(other) && for_first_node(&other.cause) == first.cause
}

/// Returns a section for each diagnosis, followed by one that lists the resolved problems.
fn diagnosis_sections<'a>(document: &'a Document, detail: Detail<'a>, shown: &Shown) -> Vec<Section<'a>> {
    let Some(first) = document.diagnoses.first() else { return Vec::new() };
    let stands_alone = matches!(detail, Detail::Standalone(_));
    let mut sections = Vec::new();
    let mut resolved = Vec::new();

    for (diagnosis, further_nodes) in merge_same_advice(&document.diagnoses) {
        let also = text_field("ALSO ON", Some(format_name_list(&further_nodes)));
        let is_headline = document.headline.diagnosis == Some(diagnosis.rank) && !document.leads_with_incidents();

        if !stands_alone && is_headline {
            // The details of this diagnosis directly precede it.
            sections.push(Section::new(SectionKind::Advice, "", [also]));
        } else if !stands_alone && diagnosis.rank != first.rank && diagnosis.is_historical(first) {
            resolved.push(text_field(&format!("{}.", diagnosis.rank), Some(summary::summarize_resolved(diagnosis))));
        } else {
            sections.push(diagnosis_section(document, diagnosis, detail, also, shown));
        }
    }

    sections.push(Section::new(SectionKind::Resolved, "Resolved problems", resolved));
    sections
}

/// Returns the diagnoses without those that repeat earlier advice, each with the nodes of its repetitions.
fn merge_same_advice(diagnoses: &[Diagnosis]) -> Vec<(&Diagnosis, Vec<&NodeId>)> {
    let mut distinct = Vec::new();
    let mut merged_ranks = BTreeSet::new();

    for (index, diagnosis) in diagnoses.iter().enumerate() {
        if merged_ranks.contains(&diagnosis.rank) {
            continue;
        }

        let mut further_nodes = Vec::new();
        if diagnosis.source == Source::Check {
            for other in diagnoses.iter().skip(index + 1).filter(|other| is_same_advice(diagnosis, other)) {
                merged_ranks.insert(other.rank);
                further_nodes.extend(other.nodes());
            }
        }
        distinct.push((diagnosis, further_nodes));
    }
    distinct
}

/// Returns one diagnosis in full or in brief. `also` is the field with the further nodes to which it applies.
fn diagnosis_section<'a>(
    document: &'a Document,
    diagnosis: &'a Diagnosis,
    detail: Detail<'a>,
    also: Block<'a>,
    shown: &Shown,
) -> Section<'a> {
    let is_first = document.diagnoses.first().is_some_and(|first| first.rank == diagnosis.rank);
    let is_condensed = matches!(detail, Detail::Condensed);
    let label = label_of(document, diagnosis, is_first);
    let numbered_title = format!("{}. {}", diagnosis.rank, diagnosis.title);

    // Next to the state of a node, an informational diagnosis is not worth a page.
    let is_main = is_first && (document.headline.node.is_none() || diagnosis.severity > Severity::Info);
    if is_condensed && !is_main {
        let blocks = diagnosis::brief(document, diagnosis, shown).into_iter().chain([also]);
        return Section::new(SectionKind::OtherDiagnosis(diagnosis, label), numbered_title, blocks);
    }

    let mut blocks = vec![diagnosis::facts(diagnosis)];
    blocks.extend(diagnosis::cause_and_result(diagnosis, shown));
    blocks.push(also);
    blocks.extend(diagnosis::details(document, diagnosis, detail, shown));

    let title = if is_condensed { &diagnosis.title } else { &numbered_title };
    Section::new(SectionKind::Diagnosis(diagnosis, label), title, blocks)
}

fn label_of(document: &Document, diagnosis: &Diagnosis, is_first: bool) -> DiagnosisLabel {
    let forecasts = document.startup_headlines();
    let all_nodes_work = !forecasts.is_empty() && forecasts.iter().all(|forecast| forecast.rule.is_none());
    if diagnosis.is_refuted() {
        DiagnosisLabel::Refuted
    } else if is_first
        && all_nodes_work
        && document.headline.diagnosis.is_none()
        && diagnosis.severity < Severity::Error
    {
        DiagnosisLabel::Advice
    } else {
        DiagnosisLabel::Severity
    }
}

fn missing_section<'a>(document: &Document, shown: &Shown) -> Section<'a> {
    let missing = document.missing_evidence.iter();
    let fields = missing.map(|evidence| text_field("MISSING", shown.unless_shown(evidence.summary())));
    Section::new(SectionKind::Missing, "Missing input", fields)
}

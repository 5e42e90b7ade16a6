//! Renders a `Document` as the compact JSON format for AI assistants, `galera-rca/brief/1`.
//!
//! The output holds the summary, one diagnosis in full, the caveats and the missing inputs. For compatibility, fields
//! may be added but never changed or removed.

pub mod budget;
pub mod untrusted;

use std::collections::BTreeSet;
use std::io::{self, Write};

use galera_rca_document::data::DataPosition;
use galera_rca_document::incident::select_events;
use galera_rca_document::{CheckResult, Diagnosis, Document, Source, Verdict};
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_plan::FixOutline;
use galera_rca_rules::schema::{Risk, Role};
use serde_json::{Value, json};

use super::incidents::wording;
use super::sections::{Block, Item};
use super::{screen, summary};

/// The identifier and version of this JSON format.
pub const SCHEMA: &str = "galera-rca/brief/1";

/// Limits the events of the story, which must leave room for the diagnosis.
const MAX_STORY_EVENTS: usize = 8;

/// Limits the statements about the data.
const MAX_DATA_STATEMENTS: usize = 2;

/// Writes the brief for the top-ranked diagnosis as one line of at most `budget::MAX_ANSWER_BYTES` bytes.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    writeln!(out, "{}", budget::truncate_to_budget(&untrusted::mark_untrusted(brief(document, 0))))
}

/// Builds the brief around the diagnosis at the zero-based `index`. The caller must still mark its untrusted text and
/// truncate it.
pub fn brief(document: &Document, index: usize) -> Value {
    let selected = document.diagnoses.get(index);
    let screen = if index == 0 { screen::blocks(document) } else { Vec::new() };

    json!({
        "schema": SCHEMA,
        "cluster": document.cluster.label.as_ref().or(document.cluster.name.as_ref()),
        "verdict": document.verdict,
        "headline": format!("{}: {}", document.headline.label.as_str(), document.headline.text),
        "now": summary::describe_present_groups(document).join("; "),
        "cluster_outage": summary::describe_outage(document),
        "service": document.service,
        "causes": causes(&screen),
        "leads": document.leads,
        "story": story(document, selected),
        "positions": Vec::from_iter(document.data.iter().flat_map(|data| &data.positions).map(DataPosition::brief)),
        "fix": fix(document, &screen),
        "data": data_statements(document, &screen),
        "logs_end": document.end_time(),
        "next": document.node_to_check().map(|node| json!({ "on": node.node, "run": node.run })),
        "bootstrap": document.bootstrap,
        "diagnosis": selected.map(|selected| diagnosis_json(document, selected)),
        "others": other_diagnoses(document, selected),
        "configuration_hints": configuration_hints(document),
        "unknown_errors": unknown_errors(document),
        "harmless": most_frequent_benign(document),
        "unproven": unproven_statements(document, selected),
        "missing": missing_inputs(document),
    })
}

/// Lists the diagnoses other than `selected` and the configuration hints. The list is empty if none is selected.
fn other_diagnoses(document: &Document, selected: Option<&Diagnosis>) -> Vec<Value> {
    let Some(selected) = selected else { return Vec::new() };

    let mut others = Vec::new();
    for other in document.diagnoses.iter().filter(|other| other.rank != selected.rank && !is_hint(document, other)) {
        others.push(json!({
            "rank": other.rank,
            "severity": other.severity,
            "over": other.is_resolved(),
            "title": other.title,
        }));
    }
    others
}

/// Lists the errors that no rule recognizes.
fn unknown_errors(document: &Document) -> Vec<Value> {
    let mut errors = Vec::new();
    for error in document.unexplained.iter().filter(|message| message.level == Level::Error) {
        errors.push(json!({
            "input": summary::short_file_name(document, &error.input),
            "line": error.line,
            "count": error.count,
            "text": error.text,
        }));
    }
    errors
}

/// Iterates over the content of the first screen under `label`.
fn items_under<'b, 'd>(screen: &'b [Block<'d>], label: &'b str) -> impl Iterator<Item = &'b Item<'d>> {
    screen.iter().flat_map(move |block| match block {
        Block::Field(own, items) if own == label => items.as_slice(),
        _ => &[],
    })
}

/// Returns the entries of CAUSE on the first screen. The quoted lines and the leads have fields of their own.
fn causes(screen: &[Block<'_>]) -> Vec<String> {
    let mut causes: Vec<String> = Vec::new();

    for item in items_under(screen, "CAUSE") {
        match (item, causes.last_mut()) {
            (Item::Text(text), _) if text == summary::LEADS_HEADING => break,
            (Item::Text(text), Some(cause)) => {
                let separator = if cause.ends_with('.') { " " } else { ". " };
                cause.extend([separator, text]);
            }
            (Item::Text(text) | Item::Step(_, text, _), _) => causes.push(text.clone()),
            _ => {}
        }
    }
    causes
}

/// Returns FIX of the first screen. That is the outline of the plan, unless the screen has advice in its place or no FIX.
fn fix(document: &Document, screen: &[Block<'_>]) -> Option<FixOutline> {
    let mut sentences = Vec::new();
    for item in items_under(screen, "FIX") {
        if let Item::Text(text) | Item::Step(_, text, _) = item {
            sentences.push(text.as_str());
        }
    }
    let shown = Some(sentences.join(" ")).filter(|text| !text.is_empty())?;

    match &document.fix {
        Some(outline) if outline.first_items().first().is_none_or(|first| shown.contains(&first.text)) => {
            Some(outline.clone())
        }
        _ => Some(FixOutline::advice(shown, Risk::None, Vec::new())),
    }
}

/// Returns DATA of the first screen, followed by the current statements that the screen has shortened or left out.
fn data_statements(document: &Document, screen: &[Block<'_>]) -> Vec<String> {
    let mut statements = Vec::new();
    for item in items_under(screen, "DATA") {
        if let Item::Text(text) = item {
            statements.push(text.clone());
        }
    }

    for statement in document.data.iter().flat_map(|data| data.current()).take(MAX_DATA_STATEMENTS) {
        if !statements.contains(&statement.text) {
            statements.push(statement.text.clone());
        }
    }
    statements
}

/// Returns whether a diagnosis is advice on the configuration beside a fault in the logs. Such advice gets no page of its
/// own.
pub fn is_hint(document: &Document, diagnosis: &Diagnosis) -> bool {
    let has_logged_fault =
        document.diagnoses.first().is_some_and(|first| first.source == Source::Log || first.effect.is_some());
    has_logged_fault && diagnosis.source == Source::Check && diagnosis.effect.is_none()
}

/// Lists the ids of all configuration hints in one line, or returns `None` if there is none.
fn configuration_hints(document: &Document) -> Option<String> {
    let hints = document.diagnoses.iter().filter(|diagnosis| is_hint(document, diagnosis));
    let ids = Vec::from_iter(BTreeSet::from_iter(hints.map(|hint| hint.rule.as_str())));
    (!ids.is_empty()).then(|| format!("Not a cause of this incident; `check` has the details: {}.", ids.join(", ")))
}

/// Returns the key events of the incident of `selected`, or of the latest incident, each as a sentence with its line.
fn story(document: &Document, selected: Option<&Diagnosis>) -> Vec<String> {
    let incident = selected.and_then(|selected| document.incident_of(selected)).or(document.incidents.last());
    let Some(incident) = incident else { return Vec::new() };
    let events = select_events(&incident.events, MAX_STORY_EVENTS).into_iter().map(|index| &incident.events[index]);
    events
        .map(|event| format!("{} ({})", event.sentence(document.end_time()), wording::cite(document, event)))
        .collect()
}

/// Serializes a diagnosis as in the full JSON report, but with short file names and without references, evidence
/// timestamps and empty fields.
fn diagnosis_json(document: &Document, diagnosis: &Diagnosis) -> Value {
    let mut diagnosis = diagnosis.clone();
    diagnosis.references.clear();
    diagnosis.evidence.sort_by_key(|line| line.role);
    for line in &mut diagnosis.evidence {
        (line.input, line.time) = (summary::short_file_name(document, &line.input).to_owned(), None);
    }
    remove_empty_fields(json!(diagnosis))
}

/// Recursively removes all fields that are null, an empty string or an empty list.
pub fn remove_empty_fields(value: Value) -> Value {
    let is_empty = |value: &Value| value.is_null() || value == "" || value.as_array().is_some_and(Vec::is_empty);
    match value {
        Value::Array(list) => list.into_iter().map(remove_empty_fields).collect(),
        Value::Object(mut fields) => {
            fields.retain(|_, value| !is_empty(value));
            fields.values_mut().for_each(|value| *value = remove_empty_fields(value.take()));
            fields.into()
        }
        scalar => scalar,
    }
}

/// Lists the most frequent harmless messages, because readers tend to mistake those for the cause.
fn most_frequent_benign(document: &Document) -> Value {
    const MAX_ENTRIES: usize = 3;
    let mut benign = Vec::from_iter(&document.benign);
    benign.sort_by_key(|message| std::cmp::Reverse(message.count));
    benign.iter().take(MAX_ENTRIES).map(|message| format!("{} (count: {})", message.title, message.count)).collect()
}

/// Lists the caveats about the report and the `selected` diagnosis, so that the reader does not take an inference for a
/// fact.
fn unproven_statements(document: &Document, selected: Option<&Diagnosis>) -> Vec<String> {
    let mut caveats = selected.map(diagnosis_caveats).unwrap_or_default();
    if document.verdict == Verdict::Unknown {
        caveats.push("No problems were found, but the input does not prove that the cluster is healthy.".to_owned());
    }
    let silent = Vec::from_iter(document.now.iter().filter(|node| node.may_be_dead()).map(|node| node.node.name()));
    if !silent.is_empty() {
        caveats.push(format!("The logs cannot prove that the server is still running on {}.", silent.join(", ")));
    }
    if document.has_unknown_errors() {
        caveats.push("No rule recognizes the `unknown_errors`.".to_owned());
    }
    caveats
}

/// Lists the reasons why a diagnosis is not certain.
fn diagnosis_caveats(diagnosis: &Diagnosis) -> Vec<String> {
    let mut caveats = Vec::new();
    match &diagnosis.verified {
        Some(answer) if answer.result == CheckResult::Confirmed => {}
        Some(answer) => caveats.push(format!("The check did not confirm the cause. {}", answer.summary())),
        None => caveats.push(format!(
            "The cause is inferred from the input with {}. No check has confirmed it on the nodes.",
            summary::describe_confidence(diagnosis)
        )),
    }
    if diagnosis.role == Some(Role::Symptom) || diagnosis.follows_error {
        caveats.push("This is a symptom. The input does not show its root cause.".to_owned());
    }
    if !diagnosis.node_known {
        caveats.push(format!("The node at fault is unknown. {} only reported the problem.", diagnosis.node));
    }
    if diagnosis.connection.as_ref().is_some_and(|connection| !connection.proven) {
        caveats.push("The connection is suspected, but not proven, to be the cause.".to_owned());
    }
    if !diagnosis.alternatives.is_empty() {
        caveats.push(format!("Other causes are not ruled out; `alternatives` lists {}.", diagnosis.alternatives.len()));
    }
    caveats
}

/// Lists the inputs that could not be read and the additional evidence to ask the user for.
pub fn missing_inputs(document: &Document) -> Vec<String> {
    let unread = document.inputs.iter().flat_map(|input| &input.problems).cloned();
    let requested = document.missing_evidence.iter().map(|evidence| format!("{}: {}", evidence.what, evidence.why));
    unread.chain(requested).chain(missing_donor(document)).collect()
}

/// Requests the donor's log if the last state transfer failed, and the input lacks that log.
///
/// A joiner that receives no state never logs a view with member names, so its donor is not among the members whose
/// logs the report asks for.
fn missing_donor(document: &Document) -> Option<String> {
    let donor = document.history.transfers.last().filter(|last| last.first_failure.is_some())?.donor.as_ref()?;
    let has_log = document.now.iter().any(|status| status.node == *donor && status.own_log);
    (!has_log).then(|| format!("the error log of {donor}: this node was the donor of the failed state transfer"))
}

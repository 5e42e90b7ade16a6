//! Builds the topics in the viewer's list: the diagnoses, the unexplained messages and the current state of the nodes.

use galera_rca_document::incident::Incident;
use galera_rca_document::node_id::NodeId;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Document, Evidence, EvidenceRole, UnexplainedSummary};
use galera_rca_rules::schema::Severity;

use super::CitationIndex;
use crate::summary;
use crate::text::risk_suffix;

/// A topic, which is one row of the viewer's list.
#[derive(Default)]
pub(crate) struct ListTopic {
    /// Identifies the topic across updates while the logs grow.
    pub key: String,
    /// The group heading, which is shown once for consecutive topics that share it.
    pub heading: String,
    pub title: String,
    /// The rank of the diagnosis, or `None` if the topic is not a diagnosis.
    pub rank: Option<usize>,
    /// The rank of the root cause of the diagnosis's incident.
    pub root_rank: Option<usize>,
    /// The severity, or `None` if the diagnosis is resolved or the topic is not a diagnosis.
    pub severity: Option<Severity>,
    /// A short line with the status and confidence (or the level of an unexplained message) and the occurrence count.
    pub facts: String,
    pub description: String,
    /// The label of `step`: `CHECK` for a read-only command, or `FIX` for a remedy.
    pub step_label: &'static str,
    /// What to do next. May be empty.
    pub step: String,
    /// The command or configuration text for `step`. May be empty.
    pub command: String,
    /// A command that prints the values that must be filled into `command`.
    pub lookup_command: String,
    /// The evidence lines, with the decisive ones first.
    pub evidence: Vec<Evidence>,
    /// The title and first log line of each symptom, in chronological order.
    pub consequences: Vec<(String, Evidence)>,
}

impl ListTopic {
    /// Returns the cited line at `target`, or `None` if the index is out of range.
    pub(crate) fn citation(&self, target: CitationIndex) -> Option<&Evidence> {
        match target {
            CitationIndex::Evidence(index) => self.evidence.get(index),
            CitationIndex::Consequence(index) => self.consequences.get(index).map(|(_, line)| line),
        }
    }

    /// Returns the evidence lines, followed by the first line of each symptom.
    pub(crate) fn citations(&self) -> impl Iterator<Item = &Evidence> {
        self.evidence.iter().chain(self.consequences.iter().map(|(_, line)| line))
    }
}

/// Builds the list, which is never empty. Diagnoses are grouped by incident, and incidents are ordered by their best
/// rank, so the newest open incident comes first.
pub(crate) fn build_topics(document: &Document) -> Vec<ListTopic> {
    let mut diagnoses: Vec<_> =
        document.diagnoses.iter().map(|diagnosis| (diagnosis, document.incident_of(diagnosis))).collect();
    diagnoses.sort_by_key(|(diagnosis, incident)| {
        *incident.and_then(|incident| incident.diagnoses.iter().min()).unwrap_or(&diagnosis.rank)
    });

    let mut topics: Vec<ListTopic> =
        diagnoses.into_iter().map(|(diagnosis, incident)| diagnosis_topic(document, diagnosis, incident)).collect();
    topics.extend(document.unexplained.iter().map(unexplained_topic));

    // The current state comes first unless the headline is a diagnosis.
    if document.headline.diagnosis.is_none() {
        topics.insert(0, current_state_topic(document, document.headline.text.clone()));
    } else if !document.now.is_empty() {
        topics.push(current_state_topic(document, "Status of each node".to_owned()));
    }
    topics
}

fn diagnosis_topic(document: &Document, diagnosis: &Diagnosis, incident: Option<&Incident>) -> ListTopic {
    let (step_label, step, command) = match (diagnosis.next_check(), diagnosis.remedy.first()) {
        (Some(check), _) => ("CHECK", format!("On {}:", check.on), check.run.clone()),
        (None, Some(remedy)) => {
            ("FIX", format!("{}{}", remedy.with_warning(), risk_suffix(remedy.risk)), remedy.paste.clone())
        }
        (None, None) => Default::default(),
    };

    let state = if diagnosis.is_resolved() { "resolved" } else { crate::labels::severity_name(diagnosis.severity) };
    let times = if diagnosis.count > 1 { format!(" · ×{}", diagnosis.count) } else { String::new() };
    let heading = match incident {
        Some(incident) => incident_heading(document, incident),
        None if document.incidents.iter().all(|incident| incident.diagnoses.is_empty()) => "Findings".to_owned(),
        None => "Other findings".to_owned(),
    };

    ListTopic {
        key: format!("{} {} {:?}", diagnosis.rule, diagnosis.node, diagnosis.first_seen),
        heading,
        title: diagnosis.title.clone(),
        rank: Some(diagnosis.rank),
        root_rank: incident.and_then(|incident| incident.diagnoses.first().copied()),
        severity: (!diagnosis.is_resolved()).then_some(diagnosis.severity),
        facts: format!("{state} · {}{times}", summary::describe_confidence(diagnosis)),
        description: diagnosis.cause.clone(),
        step_label,
        step,
        command,
        lookup_command: diagnosis.next_check().map(|check| check.lookup_command.clone()).unwrap_or_default(),
        evidence: evidence_lines(diagnosis),
        consequences: consequences(diagnosis),
    }
}

/// Returns the evidence of a diagnosis, with the decisive lines first.
fn evidence_lines(diagnosis: &Diagnosis) -> Vec<Evidence> {
    let mut evidence = diagnosis.evidence.clone();
    evidence.sort_by_key(|line| line.role);

    // `deciding` is the part of a line that the rule matched. It is not stored for the last of many repeated lines, so
    // take it from another evidence line.
    for line in evidence.iter_mut().filter(|line| line.deciding.is_empty()) {
        let matched_parts = diagnosis.evidence.iter().map(|other| &other.deciding);
        let longest = matched_parts.filter(|words| line.text.contains(*words)).max_by_key(|words| words.len());
        line.deciding = longest.cloned().unwrap_or_default();
    }
    evidence
}

/// Returns the title and the first log line of each symptom of a diagnosis, in chronological order.
fn consequences(diagnosis: &Diagnosis) -> Vec<(String, Evidence)> {
    let mut symptoms: Vec<_> =
        diagnosis.explains.iter().filter_map(|symptom| Some((symptom.first.as_deref()?, symptom))).collect();
    symptoms.sort_by_key(|((time, evidence), _)| (*time, &evidence.node, evidence.line));

    symptoms
        .into_iter()
        .map(|((_, line), symptom)| (format!("{}: {}", symptom.node, symptom.title), line.clone()))
        .collect()
}

fn incident_heading(document: &Document, incident: &Incident) -> String {
    let is_open = document
        .diagnoses
        .iter()
        .any(|diagnosis| incident.diagnoses.contains(&diagnosis.rank) && !diagnosis.is_resolved());
    let last_log_date = document.end_time().map(ReportTimestamp::date);
    let when = incident
        .from
        .map(|from| if Some(from.date()) == last_log_date { from.format_time() } else { from.date().to_string() });
    format!("Incident {} {} {}", incident.number, if is_open { "open" } else { "resolved" }, when.unwrap_or_default())
}

fn unexplained_topic(message: &UnexplainedSummary) -> ListTopic {
    ListTopic {
        key: format!("{} {}", message.node, message.template),
        heading: "Unrecognized".to_owned(),
        title: format!("{}: {}", message.node, message.template),
        facts: format!("{} · ×{}", message.level, message.count),
        description: "No rule matches this message. Check the lines before it.".to_owned(),
        evidence: vec![supporting_evidence(
            message.node.clone(),
            (&message.input, message.line),
            message.time,
            &message.text,
        )],
        ..ListTopic::default()
    }
}

fn current_state_topic(document: &Document, title: String) -> ListTopic {
    let mut nodes = Vec::from_iter(&document.now);
    nodes.sort_by_key(|node| (node.state, node.since));
    let state_lines = nodes.iter().filter_map(|node| node.proof.as_ref());
    let node_to_check = document.node_to_check();
    ListTopic {
        heading: "Status".to_owned(),
        title,
        description: summary::describe_each_node(document)
            .chain(summary::describe_outage(document))
            .collect::<Vec<_>>()
            .join("; "),
        step_label: "CHECK",
        step: node_to_check.map(|node| format!("On {}:", node.node)).unwrap_or_default(),
        command: node_to_check.map(|node| node.run.clone()).unwrap_or_default(),
        evidence: state_lines
            .map(|line| {
                let place = &line.place;
                supporting_evidence(line.node.clone(), (&place.input, place.line), place.time, &line.text)
            })
            .collect(),
        ..ListTopic::default()
    }
}

fn supporting_evidence(
    node: NodeId,
    (input, line): (&str, u64),
    time: Option<ReportTimestamp>,
    text: &str,
) -> Evidence {
    Evidence {
        input: input.to_owned(),
        line,
        node: node.into(),
        time,
        text: text.to_owned(),
        role: EvidenceRole::Supports,
        note: String::new(),
        deciding: String::new(),
    }
}

//! Defines the events that `follow` emits: the `galera-rca/follow/1` format, with one JSON object per event.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::id::short_hash;
use galera_rca_document::incident::Incident;
use galera_rca_document::node_names::NodeNames;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{DiagnosisCheck, Document, Evidence, RemedyStep};
use galera_rca_model::state::OperationalState;
use galera_rca_plan::FirstFix;
use galera_rca_rules::schema::Severity;
use schemars::JsonSchema;
use serde::Serialize;

use super::alerts::{Alert, AlertChange, AlertTransition, Resolution};
use super::state::FollowedNode;

/// The identifier and version of the event format.
pub const SCHEMA: &str = "galera-rca/follow/1";

/// Limits the evidence lines in an event, to keep notifications short.
const MAX_EVENT_EVIDENCE_LINES: usize = 6;

/// An event emitted by `follow`. Later versions may add fields but never remove them.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum FollowEvent {
    /// A new diagnosis opened an alert.
    Opened(Box<AlertEvent>),
    /// The cause, severity or confidence of an open alert changed.
    Updated(Box<AlertEvent>),
    /// The fault is over, or the diagnosis was withdrawn.
    Resolved(Box<AlertEvent>),
    /// Lines may be missing because they could not be read or were written while the log was not being followed.
    Gap(InputNotice),
    /// A log was rotated, truncated, removed or created, without any loss of lines.
    Note(InputNotice),
    /// The state of a node changed.
    State(NodeStateChange),
    /// The state of all nodes and alerts at the end of the run.
    Summary(FollowSummary),
}

/// The content of an event about an alert.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct AlertEvent {
    pub schema: &'static str,
    /// The time of the event by the cluster's clock.
    pub at: ReportTimestamp,
    /// The alert's number, which stays the same from `opened` to `resolved`.
    pub number: u64,
    /// The id of the diagnosis that opened the alert, which stays the same from `opened` to `resolved`.
    pub id: String,
    /// The `id` that `analyze` would give the diagnosis for the lines read so far. It differs from the alert's id once
    /// earlier lines or the cause of a symptom have been read.
    pub diagnosis_id: String,
    /// Identifies this event. A retried delivery has the same value.
    pub event_id: String,
    /// Why the alert was resolved. Present only in `resolved` events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolution: Option<Resolution>,
    /// The alert's previous rule. Present only in an `updated` event that changes the diagnosis.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revises: Option<String>,
    /// The cluster's name. If a log export labels the cluster, the name is preceded by that label and `/`.
    pub cluster: Option<String>,
    pub rule: String,
    #[schemars(with = "String")]
    pub node: NodeNames,
    /// False if `node` only observed the fault of a peer that the logs do not identify.
    pub node_known: bool,
    pub title: String,
    pub category: String,
    pub severity: Severity,
    /// Confidence from 0 to 1.
    pub confidence: f64,
    pub cause: String,
    /// What changed or how the alert ended. Empty for a newly opened alert.
    pub news: String,
    pub first_seen: Option<ReportTimestamp>,
    pub last_seen: Option<ReportTimestamp>,
    pub count: u64,
    pub evidence: Vec<Evidence>,
    pub verify: Vec<DiagnosisCheck>,
    pub remedy: Vec<RemedyStep>,
    /// What the first screen shows as FIX. Only text output has it; see [`AlertEvent::add_details`].
    #[serde(skip)]
    pub fix: Option<FirstFix>,
    /// The incident that has ended with this alert. Only text output has it.
    #[serde(skip)]
    pub closed_incident: Option<Incident>,
}

impl AlertEvent {
    /// Adds what only a complete `document` knows: the first step of the plan or, once the root cause of an incident is
    /// resolved, that incident.
    pub fn add_details(&mut self, document: &Document) {
        let Some(diagnosis) = document.diagnoses.iter().find(|found| found.id == self.diagnosis_id) else { return };
        if self.resolution.is_none() {
            self.fix.clone_from(&diagnosis.fix);
        } else {
            let is_closed = |incident: &&Incident| !incident.is_open && incident.root == Some(diagnosis.rank);
            self.closed_incident = document.incident_of(diagnosis).filter(is_closed).cloned();
        }
    }
}

/// A message about an input log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct InputNotice {
    pub schema: &'static str,
    pub at: ReportTimestamp,
    pub input: String,
    pub text: String,
}

/// A change of a node's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct NodeStateChange {
    pub schema: &'static str,
    pub at: ReportTimestamp,
    pub node: String,
    pub from: OperationalState,
    pub to: OperationalState,
    pub seqno: Option<i64>,
    /// Number of members in the node's latest view.
    pub members: usize,
}

/// The state at the end of a run.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct FollowSummary {
    pub schema: &'static str,
    pub at: ReportTimestamp,
    pub nodes: BTreeMap<String, FollowedNode>,
    /// The last known state of each node, as `analyze` reports it.
    pub now: Vec<NodeStatus>,
    pub open: Vec<Alert>,
    /// Number of lines read.
    pub lines: u64,
    /// Number of `gap` events.
    pub gaps: u64,
}

/// Converts a time to the whole seconds that events use.
pub fn event_time(at: NaiveDateTime) -> ReportTimestamp {
    ReportTimestamp::from(at).truncated_to_second().into()
}

impl FollowEvent {
    /// Builds the event that reports an alert transition at the time `at`.
    pub fn from_transition(transition: &AlertTransition, at: NaiveDateTime) -> Self {
        let alert = &transition.alert;
        let diagnosis = transition.diagnosis.as_deref();
        let payload = Box::new(AlertEvent {
            schema: SCHEMA,
            at: event_time(at),
            number: alert.number,
            id: alert.id.clone(),
            diagnosis_id: alert.diagnosis_id.clone(),
            event_id: short_hash(&[&alert.id, &format!("{} {} {:?}", alert.number, alert.updates, transition.change)]),
            resolution: transition.resolution,
            revises: transition.previous_rule.clone(),
            cluster: alert.cluster.clone(),
            rule: alert.rule.clone(),
            node: alert.node.clone(),
            node_known: diagnosis.is_none_or(|diagnosis| diagnosis.node_known),
            title: alert.title.clone(),
            category: alert.category.clone(),
            severity: alert.severity,
            confidence: alert.confidence,
            cause: alert.cause.clone(),
            news: transition.reason.clone(),
            first_seen: alert.first_seen,
            last_seen: alert.last_seen,
            count: alert.count,
            evidence: diagnosis
                .map(|diagnosis| diagnosis.evidence.iter().take(MAX_EVENT_EVIDENCE_LINES).cloned().collect())
                .unwrap_or_default(),
            verify: diagnosis.map(|diagnosis| diagnosis.verify.clone()).unwrap_or_default(),
            remedy: diagnosis.map(|diagnosis| diagnosis.remedy.clone()).unwrap_or_default(),
            fix: None,
            closed_incident: None,
        });
        match transition.change {
            AlertChange::Opened => Self::Opened(payload),
            AlertChange::Updated => Self::Updated(payload),
            AlertChange::Resolved => Self::Resolved(payload),
        }
    }

    /// Returns the alert data, or `None` if the event is not about an alert.
    pub fn as_alert(&self) -> Option<&AlertEvent> {
        match self {
            Self::Opened(event) | Self::Updated(event) | Self::Resolved(event) => Some(event),
            Self::Gap(_) | Self::Note(_) | Self::State(_) | Self::Summary(_) => None,
        }
    }
}

//! Defines the events that `follow` emits: the `galera-rca/follow/1` format, with one JSON object per event.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::data::DataAnswer;
use galera_rca_document::incident::EventKind;
use galera_rca_document::lead::Lead;
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{DiagnosisCheck, Evidence, RemedyStep};
use galera_rca_log::keyword_enum;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::{FixOutline, SuccessCheck};
use galera_rca_rules::schema::Severity;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::state::FollowedNode;

/// The identifier and version of the event format.
pub const SCHEMA: &str = "galera-rca/follow/1";

/// An event emitted by `follow`. Later versions may add fields and types but never remove them.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum FollowEvent {
    /// An incident has begun.
    Opened(Box<IncidentEvent>),
    /// The effect, the cause or the next step of an open incident has changed.
    Updated(Box<IncidentEvent>),
    /// The incident is over, or was withdrawn.
    Resolved(Box<IncidentEvent>),
    /// The chain of an open incident has a new event.
    Event(IncidentNotice),
    /// A node was shut down or paused on purpose.
    Planned(IncidentNotice),
    /// A start or a state transfer has lasted for a minute.
    Waiting(IncidentNotice),
    /// New lines show a failure that is already over.
    Recovered(Box<PastIncident>),
    /// Lines may be missing because they could not be read or were written while the log was not being followed.
    Gap(InputNotice),
    /// A log was rotated, truncated, removed or created, without any loss of lines.
    Note(InputNotice),
    /// The state of a node changed.
    State(NodeStateChange),
    /// The state of all nodes and incidents at the end of the run.
    Summary(FollowSummary),
}

keyword_enum! {
    /// What an incident does to the cluster at present, from the mildest effect to the worst.
    pub enum Impact {
        /// Every node that the logs show is in service.
        None,
        /// Clients or peers are getting errors, although no node is known to be out of service.
        ClientsFailing,
        /// A node does not serve clients.
        NodeOut,
        /// Nodes are in service, but their commits wait.
        CommitsBlocked,
        /// The data of the nodes differs, or is about to be lost.
        DataAtRisk,
        /// Two primary components accept writes.
        SplitBrain,
        /// No node serves clients.
        ClusterDown,
    }
}

keyword_enum! {
    /// What an `updated` event reports.
    pub enum Change {
        /// The effect is worse than before, or a warning has become a failure.
        Worse,
        /// The effect has changed without getting worse, as when service is restored.
        Effect,
        /// The root cause has changed, or another fault was found.
        Cause,
        /// FIX has changed.
        NextStep,
    }
}

keyword_enum! {
    /// Why an incident was resolved.
    pub enum Resolution {
        /// The incident was real and has ended.
        Over,
        /// Later lines refuted the incident or showed it to be a part of another one.
        Withdrawn,
        /// Its lines have stopped, and no line would show whether it has ended.
        Unobserved,
    }
}

/// The state of an incident. The fields from `diagnosis_id` to `count` describe its root cause so far.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IncidentStatus {
    /// The incident's number, which starts at 1 and stays the same from `opened` to `resolved`.
    pub number: u64,
    /// The id of the diagnosis that opened the incident, which stays the same from `opened` to `resolved`.
    pub id: String,
    /// True if the incident is or was a failure. Only then do the sinks and `--on-diagnosis` receive it.
    pub pages: bool,
    /// The highest severity so far. It is `warning` unless the incident pages.
    pub severity: Severity,
    pub effect: Impact,
    /// The nodes that are out of service.
    pub nodes_out: Vec<NodeId>,
    /// The other data nodes that are not in the cluster. The followed logs may not show what they do.
    #[serde(default)]
    pub nodes_missing: Vec<NodeId>,
    /// The cluster's name. If a log export labels the cluster, the name is preceded by that label and `/`.
    pub cluster: Option<String>,
    /// The title that `galera-rca incidents` gives the incident.
    pub title: String,
    /// The start of the incident.
    pub from: Option<ReportTimestamp>,
    /// The `id` that `analyze` would give the root cause. Empty if there is no diagnosis, as after a clean shutdown.
    pub diagnosis_id: String,
    /// Empty if there is no diagnosis.
    pub rule: String,
    #[schemars(with = "String")]
    pub node: NodeList,
    /// False if `node` only observed the fault of a peer that the logs do not identify.
    pub node_known: bool,
    pub category: String,
    /// Confidence from 0 to 1.
    pub confidence: f64,
    pub cause: String,
    pub first_seen: Option<ReportTimestamp>,
    pub last_seen: Option<ReportTimestamp>,
    pub count: u64,
    /// The diagnoses of the incident that are not resolved, by rank.
    pub diagnoses: Vec<OpenDiagnosis>,
}

/// A diagnosis that is not resolved, with the severity that `analyze` gives it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OpenDiagnosis {
    pub rule: String,
    #[schemars(with = "String")]
    pub node: NodeList,
    pub severity: Severity,
}

/// What only the lines of an incident can tell. It is empty if they are gone.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct IncidentDetails {
    /// Sentences that describe the effect. Empty if there is none.
    pub impact: String,
    /// The first evidence lines, the checks and the remedies of the root cause.
    pub evidence: Vec<Evidence>,
    pub verify: Vec<DiagnosisCheck>,
    pub remedy: Vec<RemedyStep>,
    /// The observations that may point to the cause, if none is proven.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leads: Vec<Lead>,
    /// The command to run first, which text output shows as CHECK.
    pub check: Option<DiagnosisCheck>,
    /// The command that will show that the fix has worked. Present only if no check of the cause is left to run.
    pub success_check: Option<SuccessCheck>,
    /// The next step, which text output shows as FIX.
    pub fix: Option<FixOutline>,
    /// True if the server logs nothing when the failure ends.
    pub is_end_unlogged: bool,
    /// The duration so far, as far as the logs show it.
    pub seconds: Option<i64>,
    /// By how many seconds `seconds` may be too high, because nothing noticed the death of a server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncertain_seconds: Option<i64>,
    /// The same for `down_seconds`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncertain_down_seconds: Option<i64>,
    /// For how long no node served clients. Null if that did not happen.
    pub down_seconds: Option<i64>,
    /// True if two primary components ran at the same time.
    pub split_brain: bool,
    /// Whether transactions were lost.
    pub data: Option<DataAnswer>,
}

/// What an event says that the reader of the earlier ones already knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repetition {
    None,
    /// The root cause, and so its check.
    Cause,
    /// Everything, because other events of the chain tell it: that absent nodes are returning, or that a node has started.
    All,
}

/// The content of an event that opens, updates or resolves an incident.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct IncidentEvent {
    pub schema: &'static str,
    /// The time of the event by the cluster's clock.
    pub at: ReportTimestamp,
    /// Identifies this event. A retried delivery has the same value.
    pub event_id: String,
    #[serde(flatten)]
    pub status: IncidentStatus,
    /// Present only in `updated` events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<Change>,
    /// Present only in `resolved` events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolution: Option<Resolution>,
    /// The rule of the previous root cause. Present only in an `updated` event that changes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revises: Option<String>,
    /// What changed, or a remark on how the incident ended. Empty for a newly opened incident.
    pub news: String,
    /// Not serialized.
    #[serde(skip)]
    pub repetition: Repetition,
    #[serde(flatten)]
    pub details: IncidentDetails,
}

/// One line about something that happened to nodes.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct IncidentNotice {
    pub schema: &'static str,
    /// When it happened, by the cluster's clock.
    pub at: ReportTimestamp,
    /// The number of the open incident that it belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub incident: Option<u64>,
    /// The kind of an event of the chain. Absent for any other line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<EventKind>,
    pub nodes: Vec<NodeId>,
    pub text: String,
    #[serde(skip)]
    pub repetition: Repetition,
}

impl IncidentNotice {
    /// Returns a line that is no event of a chain.
    pub(super) fn new(at: ReportTimestamp, incident: Option<u64>, nodes: Vec<NodeId>, text: String) -> Self {
        Self { schema: SCHEMA, at, incident, kind: None, nodes, text, repetition: Repetition::None }
    }
}

/// A failure that was over before it could be opened. It does not page.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PastIncident {
    pub schema: &'static str,
    pub at: ReportTimestamp,
    /// The start of the incident.
    pub from: Option<ReportTimestamp>,
    pub title: String,
    pub rule: String,
    #[schemars(with = "String")]
    pub node: NodeList,
    #[serde(flatten)]
    pub details: IncidentDetails,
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
    pub nodes: BTreeMap<NodeId, FollowedNode>,
    /// The last known state of each node, as `analyze` reports it.
    pub now: Vec<NodeStatus>,
    /// The open incidents, ordered by number.
    pub open: Vec<IncidentStatus>,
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
    /// Returns the content of an event that opens, updates or resolves an incident.
    pub fn as_incident(&self) -> Option<&IncidentEvent> {
        match self {
            Self::Opened(event) | Self::Updated(event) | Self::Resolved(event) => Some(event),
            _ => None,
        }
    }

    /// Returns whether the event is about an incident that pages, so that the sinks and `--on-diagnosis` receive it.
    pub fn pages(&self) -> bool {
        self.as_incident().is_some_and(|event| event.status.pages)
    }
}

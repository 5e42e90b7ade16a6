//! The incidents of a cluster and their totals, as a post-mortem needs them. All times are in cluster time.

use galera_rca_log::keyword_enum;
use galera_rca_model::ids::ClusterId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::data::{DataAnswer, DataStatement};
use crate::timestamp::ReportTimestamp;
use crate::{ClusterOutage, Diagnosis, Document};

/// With this many failures, all of which are over, the list of incidents says more than the latest diagnosis.
const MIN_FAILURES_FOR_LIST: usize = 3;

/// A period from an outage until the cluster was whole again, or a run of faults that caused no outage. No diagnosis
/// belongs to more than one incident.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Incident {
    /// The position in chronological order, starting at 1.
    pub number: usize,
    pub kind: IncidentKind,
    /// True if a node is still out of service, or a fault still has an effect.
    pub is_open: bool,
    /// The start. Null if the lines have no timestamps.
    pub from: Option<ReportTimestamp>,
    /// The recovery or, for an open incident, the latest known change.
    pub to: Option<ReportTimestamp>,
    /// The time until the recovery or the end of the logs. Null without timestamps, or if the clocks disagree.
    pub seconds: Option<i64>,
    /// True if the incident may have lasted longer than `seconds`.
    pub is_lower_bound: bool,
    /// The rank of the root cause diagnosis. Null for a planned restart, and if the cause is unknown.
    pub root: Option<usize>,
    /// The title of the root cause, or else what happened.
    pub title: String,
    /// The ranks of all diagnoses in the incident, root cause first.
    pub diagnoses: Vec<usize>,
    /// The nodes that were out of service.
    pub nodes: Vec<String>,
    /// The periods in which they were, in chronological order.
    pub outages: Vec<NodeOutage>,
    /// The periods in which no node served clients, in chronological order.
    pub cluster_outages: Vec<ClusterOutage>,
    /// True if two primary components ran at the same time.
    pub split_brain: bool,
    /// Whether transactions were lost in this incident. Null if the evidence shows no position.
    pub data: Option<DataStatement>,
    /// At most ten events that outline the incident, in chronological order.
    pub events: Vec<KeyEvent>,
    /// Sentences that say how the nodes returned to service.
    pub recovery: Vec<String>,
    /// What keeps the incident from recurring, according to the rules of its diagnoses.
    pub prevention: Vec<String>,
    /// The number of symptoms folded under the incident's causes.
    pub symptoms: u64,
    /// Not serialized.
    #[serde(skip)]
    pub cluster: ClusterId,
}

keyword_enum! {
    /// Whether an incident counts as a failure.
    pub enum IncidentKind {
        /// A node failed, an error was diagnosed, or transactions were lost.
        Failure,
        /// Only warnings were diagnosed, and no node failed.
        Warning,
        /// Nodes were shut down cleanly, and nothing failed.
        Planned,
    }
}

/// A period in which one node did not serve clients.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct NodeOutage {
    pub node: String,
    pub from: Option<ReportTimestamp>,
    /// When the node was in service again. Null if the outage lasts to the end of the logs.
    pub to: Option<ReportTimestamp>,
}

/// One step in the outline of an incident, with the line that shows it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeyEvent {
    pub at: Option<ReportTimestamp>,
    /// One sentence without a final period.
    pub description: String,
    pub input: String,
    pub line: u64,
}

/// The totals over the period that the logs cover.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct IncidentTotals {
    pub from: ReportTimestamp,
    pub to: ReportTimestamp,
    /// The availability of the cluster, which serves clients while any node does. Null if the logs cannot show it.
    pub cluster: Option<Availability>,
    /// The availability of each node that the logs show in service at some time, sorted by name.
    pub nodes: Vec<NodeAvailability>,
    /// Sentences that name the periods for which the evidence is incomplete.
    pub gaps: Vec<String>,
    /// The number of SSTs that nodes have received.
    pub ssts: usize,
    /// The root causes of more than one incident, most frequent first.
    pub recurring: Vec<RecurringCause>,
}

/// How long something was out of service, including planned shutdowns.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Availability {
    /// The length of the period, from the first time in service to the end of the logs.
    pub covered_seconds: i64,
    pub down_seconds: i64,
    pub outages: usize,
}

/// The availability of one node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct NodeAvailability {
    pub node: String,
    #[serde(flatten)]
    pub availability: Availability,
}

/// A rule that gives the root cause of several incidents.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RecurringCause {
    pub rule: String,
    /// The numbers of those incidents.
    pub incidents: Vec<usize>,
}

impl Incident {
    /// Returns the answer to the question whether transactions were lost in this incident.
    pub fn data_answer(&self) -> DataAnswer {
        self.data.as_ref().map_or(DataAnswer::Unknown, |statement| statement.answer)
    }
}

impl Document {
    /// Returns the number of incidents of one kind.
    pub fn count_incidents(&self, kind: IncidentKind) -> usize {
        self.incidents.iter().filter(|incident| incident.kind == kind).count()
    }

    /// Returns the incident that a diagnosis belongs to.
    pub fn incident_of(&self, diagnosis: &Diagnosis) -> Option<&Incident> {
        self.incidents.iter().find(|incident| incident.diagnoses.contains(&diagnosis.rank))
    }

    /// Returns the diagnosis of the root cause of an incident.
    pub fn root_cause_of(&self, incident: &Incident) -> Option<&Diagnosis> {
        self.diagnoses.iter().find(|diagnosis| Some(diagnosis.rank) == incident.root)
    }

    /// Returns the incident that `--incident` has restricted the document to.
    pub fn selected_incident(&self) -> Option<&Incident> {
        self.incidents.iter().find(|incident| Some(incident.number) == self.selected_incident)
    }

    /// Returns whether the document describes an incident that is over, so that its node states are not the present
    /// ones. No plan may be based on such a document.
    pub fn describes_past(&self) -> bool {
        self.selected_incident().is_some_and(|incident| !incident.is_open)
    }

    /// Returns whether reports lead with the list of incidents, because there are several failures and none is open.
    pub fn leads_with_incidents(&self) -> bool {
        let is_open_failure = |incident: &Incident| incident.is_open && incident.kind == IncidentKind::Failure;
        self.count_incidents(IncidentKind::Failure) >= MIN_FAILURES_FOR_LIST
            && !self.incidents.iter().any(is_open_failure)
            && self.diagnoses.first().is_some_and(Diagnosis::is_resolved)
    }
}

//! The incidents of a cluster and their totals, as a post-mortem needs them. All times are in cluster time.

use galera_rca_text::node_id::{NodeId, NodeList};
use std::cmp::Reverse;

use galera_rca_log::keyword_enum;
use galera_rca_model::ids::ClusterId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::data::{DataAnswer, DataStatement};
use crate::prose::as_clause;
use crate::timestamp::ReportTimestamp;
use crate::{ClusterOutage, Diagnosis, Document};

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
    /// By how many seconds the incident may have begun after `from`, because nothing noticed the death of its servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncertain_seconds: Option<i64>,
    /// The rank of the diagnosis that explains the worst effect. Null for a planned restart, if only an event explains
    /// that effect, and if the cause is unknown.
    pub root: Option<usize>,
    /// The title of the root cause, or else what happened.
    pub title: String,
    /// Sentences that explain the worst effect. Absent if nothing does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The index in `events` of the event with which the incident began, if that is not its root cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<usize>,
    /// The ranks of all diagnoses in the incident, root cause first.
    pub diagnoses: Vec<usize>,
    /// The nodes that were out of service.
    pub nodes: Vec<NodeId>,
    /// The periods in which they were, in chronological order.
    pub outages: Vec<NodeOutage>,
    /// The periods in which no node served clients, in chronological order.
    pub cluster_outages: Vec<ClusterOutage>,
    /// The periods in which a fault blocked the commits of all nodes, although they were in service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blocked_commits: Vec<ClusterOutage>,
    /// True if two primary components ran at the same time.
    pub split_brain: bool,
    /// True if the only sign of that split brain is that the logs of one side end without a shutdown.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_split_unproven: bool,
    /// Whether transactions were lost in this incident. Null if the evidence shows no position.
    pub data: Option<DataStatement>,
    /// The chain of events from the trigger to the worst effect and the recovery, in chronological order.
    pub events: Vec<KeyEvent>,
    /// Sentences that say how the nodes returned to service.
    pub recovery: Vec<String>,
    /// Lasting measures against the root cause, the trigger and the worst effect.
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
    pub node: NodeId,
    pub from: Option<ReportTimestamp>,
    /// When the node was in service again. Null if the outage lasts to the end of the logs.
    pub to: Option<ReportTimestamp>,
    /// Its index among the node's outages in the model. Not serialized.
    #[serde(skip)]
    pub index: usize,
}

/// One event in the chain of an incident, with the line that shows it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeyEvent {
    pub kind: EventKind,
    /// When it happened, or first happened. Null if the line has no timestamp.
    pub at: Option<ReportTimestamp>,
    /// The time of the last repetition or of the last node, the end of a failed start or state transfer, or the latest
    /// time at which a server can have died.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<ReportTimestamp>,
    /// The nodes to which it happened.
    pub nodes: Vec<NodeId>,
    /// The position of the nodes' own data at that time, or the write-set of a vote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seqno: Option<i64>,
    /// The first and the last seqno of the transactions that were discarded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_seqnos: Option<(i64, i64)>,
    /// How often it happened.
    pub count: usize,
    /// One sentence without a final period.
    pub description: String,
    /// The index in `events` of the event that brought this one about. Present only if the mechanism is known, so the
    /// other events are merely in order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caused_by: Option<usize>,
    /// The rank of the diagnosis that explains the event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<usize>,
    /// For a shutdown, the index in `changes` of the change that has caused it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<usize>,
    /// The title of `diagnosis`, if it says more than `description`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// True if the event split the cluster, passed over newer data or discarded data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub endangers_data: bool,
    /// True if `at` is when a death was noticed, rather than the last sign of life.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_noticed_death: bool,
    /// True if the server died because its whole host went down.
    #[serde(skip)]
    pub is_host_failure: bool,
    pub input: String,
    pub line: u64,
    /// The message of that line, or a part of it, if the line is decisive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quote: Option<String>,
}

keyword_enum! {
    /// What happened in an event.
    pub enum EventKind {
        /// A diagnosed fault began that explains no other event.
        Fault,
        /// A setting of the nodes differs from that of the others. It has no time.
        Setting,
        /// The nodes skipped a statement or imported a tablespace, and the other members did not.
        LocalChange,
        /// An SST passed the result of a local change on to another node.
        Copy,
        /// A clean shutdown began.
        Stop,
        /// The server ended without logging anything.
        Kill,
        Crash,
        /// The server aborted after it had served clients.
        Abort,
        /// The peers lost contact with the node.
        Unreachable,
        /// The node became non-Primary.
        Partition,
        /// The server left the group.
        Leave,
        Start,
        /// The server was started, and ended with an error before it served clients.
        FailedStart,
        /// The server was started without Galera.
        Standalone,
        /// A server was started as a new primary component.
        Bootstrap,
        /// `pc.bootstrap` made a component primary.
        ForcedPrimary,
        /// The members of the last primary component restored it, by `pc.recovery` or by reconnecting.
        Restoration,
        /// Both sides of a partition stayed primary.
        Split,
        /// The nodes lost an inconsistency vote.
        Vote,
        FailedTransfer,
        /// An SST or something else discarded data that the cluster lacks.
        DataLoss,
        /// The nodes served clients again.
        Return,
        /// A peer that had been out of service itself saw the nodes in service, which they may never have left.
        SeenAgain,
    }
}

impl KeyEvent {
    /// Returns the description, followed by the reason if there is one.
    pub fn with_reason(&self) -> String {
        let Some(reason) = &self.reason else { return self.description.clone() };
        // A title that does not mention its node begins with it, and the description has already named it.
        let reason = reason.strip_prefix(&format!("{}: ", NodeList::from_iter(&self.nodes))).unwrap_or(reason);
        format!("{}: {reason}", self.description)
    }

    /// Returns the event as a sentence such as `At 03:03:48, node3 was bootstrapped.` The date is included unless it is
    /// that of `start`.
    pub fn sentence(&self, start: Option<ReportTimestamp>) -> String {
        let Some(at) = self.at else { return format!("{}.", self.with_reason()) };
        let time = at.format_relative_to(start.unwrap_or(at));
        // The title of a diagnosis is a headline, and does not fit into another sentence.
        if self.kind == EventKind::Fault {
            return format!("At {time}: {}.", self.description);
        }
        format!("At {time}, {}.", as_clause(&self.with_reason()))
    }

    /// Returns whether the nodes began to serve clients with this event.
    pub fn is_recovery(&self) -> bool {
        use EventKind::{Bootstrap, ForcedPrimary, Restoration, Return};
        matches!(self.kind, Return | Bootstrap | ForcedPrimary | Restoration)
    }

    /// Returns how much a reader would miss without the event, from 0 for a routine step to 3 for a threat to the data.
    pub fn importance(&self) -> u8 {
        match self.kind {
            _ if self.endangers_data => 3,
            EventKind::Start | EventKind::Return | EventKind::SeenAgain => 0,
            EventKind::FailedTransfer | EventKind::Restoration => 1,
            EventKind::Partition if self.caused_by.is_some() => 1,
            _ => 2,
        }
    }
}

/// Returns the indexes of the `limit` events that tell the most, in their order. Events that endangered data come first,
/// then the first event, then the last failure of each node that has not returned, and then the others by importance.
pub fn select_events(events: &[KeyEvent], limit: usize) -> Vec<usize> {
    let is_outcome = |index: usize| {
        let is_superseded = |node: &NodeId| {
            let mut later = events[index + 1..].iter().filter(|later| later.nodes.contains(node));
            later.any(|later| later.is_recovery() || later.importance() > 1)
        };
        events[index].importance() > 1 && !events[index].nodes.iter().all(is_superseded)
    };
    let mut indexes = Vec::from_iter(0..events.len());
    indexes.sort_by_cached_key(|&index| {
        let event = &events[index];
        Reverse((
            event.endangers_data,
            index == 0,
            is_outcome(index),
            event.importance(),
            event.diagnosis.is_some(),
            index,
        ))
    });
    indexes.truncate(limit);
    indexes.sort_unstable();
    indexes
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
    /// The start of an outage that lasts to the end of the logs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub down_since: Option<ReportTimestamp>,
}

/// The availability of one node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct NodeAvailability {
    pub node: NodeId,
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
    /// Returns whether the time `at` is in its period. One that only the files of the nodes show has none.
    pub fn includes(&self, at: ReportTimestamp) -> bool {
        self.from.is_some_and(|from| from.instant() <= at.instant()) && self.lasts_until(at)
    }

    /// Returns whether it has not ended before `at`.
    pub fn lasts_until(&self, at: ReportTimestamp) -> bool {
        // The end is known to a second, and the next incident may follow immediately.
        self.is_open || self.to.is_some_and(|end| at.instant() < end.instant() + chrono::TimeDelta::seconds(1))
    }

    /// Returns the answer to the question whether transactions were lost in this incident.
    pub fn data_answer(&self) -> DataAnswer {
        self.data.as_ref().map_or(DataAnswer::Unknown, |statement| statement.answer)
    }

    /// Returns a key that orders incidents from the mildest to the worst: by lost data, split brain, the time without any
    /// node in service, and duration.
    pub fn gravity(&self) -> impl Ord + use<> {
        let down_seconds: i64 =
            self.cluster_outages.iter().chain(&self.blocked_commits).map(|outage| outage.seconds).sum();
        let data = Reverse(self.data_answer().min(DataAnswer::Unknown));
        (self.kind == IncidentKind::Failure, data, self.split_brain, down_seconds, self.seconds)
    }
}

impl Document {
    /// Returns the incident that the headline is about.
    pub fn headline_incident(&self) -> Option<&Incident> {
        self.assessment().leading_incident(self.headline_diagnosis())
    }

    /// Returns the diagnosis of the root cause of an incident.
    pub fn root_cause_of(&self, incident: &Incident) -> Option<&Diagnosis> {
        self.diagnosis_with_rank(incident.root?)
    }
}

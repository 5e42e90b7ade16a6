//! The cluster history as it appears in the JSON output: server runs, views, quorum losses, state transfers and
//! inconsistency votes.
//!
//! "Cluster time" is a log's time adjusted for the clock skew between nodes, so that it is comparable across logs.

use galera_rca_log::keyword_enum;
use galera_rca_log::parse::vocabulary::{
    MemberState, ProcessEnding, SstMethod, TransferKind, TransferOutcome, TransferRole,
};
use galera_rca_model::cluster::Basis;
use galera_rca_model::state::OperationalState;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::timestamp::ReportTimestamp;

/// The history of the cluster, merged from all logs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ClusterHistory {
    /// One entry per node, sorted by name.
    pub nodes: Vec<NodeHistory>,
    /// The cluster's views in chronological order.
    pub views: Vec<View>,
    pub quorum_losses: Vec<QuorumLoss>,
    pub transfers: Vec<Transfer>,
    pub votes: Vec<Vote>,
    /// The number of older events that were discarded to limit memory use, and are missing from this history.
    pub forgotten_events: u64,
}

impl ClusterHistory {
    /// Removes what happened before `from` or after `to`, which are in cluster time. A node keeps the state and the
    /// server process that it had at `from`.
    pub fn restrict(&mut self, from: Option<ReportTimestamp>, to: Option<ReportTimestamp>) {
        let is_not_later = |at: Option<ReportTimestamp>| to.is_none() || at <= to;
        let is_within = |at: Option<ReportTimestamp>| from <= at && is_not_later(at);
        self.views.retain(|view| is_within(view.at));
        self.quorum_losses.retain(|loss| is_within(loss.at));
        self.transfers.retain(|transfer| is_within(transfer.requested));
        self.votes.retain(|vote| is_within(vote.at));
        for node in &mut self.nodes {
            let time_of = |line: &Option<LogPosition>| line.as_ref().and_then(|line| line.at);
            node.lifetimes.retain(|run| {
                is_not_later(time_of(&run.started)) && (run.ended.is_none() || time_of(&run.ended) >= from)
            });
            node.intervals.retain(|period| is_not_later(period.proof.place.at));
            let earlier = node.intervals.partition_point(|period| period.proof.place.at < from);
            node.intervals.drain(..earlier.saturating_sub(1));
        }
    }
}

/// The position of a line in a log, with its time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LogPosition {
    pub input: String,
    pub line: u64,
    /// The time as printed in the log, converted to the zone of the report if the logs use several zones.
    pub time: Option<ReportTimestamp>,
    /// The time in cluster time (adjusted for clock skew).
    pub at: Option<ReportTimestamp>,
}

/// A log line with its node and position.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct QuotedLine {
    pub node: NodeId,
    #[serde(flatten)]
    pub place: LogPosition,
    pub text: String,
}

/// The server processes that ran on one node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct NodeHistory {
    pub node: NodeId,
    /// The most recent server processes, oldest first.
    pub lifetimes: Vec<ServerRun>,
    /// The number of earlier processes that are not listed.
    pub earlier: usize,
    /// The number of consecutive processes at the end of the log that never reached SYNCED. Two or more are a restart
    /// loop.
    pub failed_starts: usize,
    /// The node's most recent states according to all logs, oldest first.
    #[serde(default)]
    pub intervals: Vec<StatePeriod>,
    /// The primary components that the node was in, oldest first.
    #[serde(default)]
    pub components: Vec<ComponentEntry>,
}

/// The entry of a node into another primary component than it was in before.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ComponentEntry {
    pub at: Option<ReportTimestamp>,
    /// Identifies one uninterrupted run of a component. Later runs have higher numbers.
    pub component: usize,
    /// True if the component began while another one was serving clients (split brain).
    pub is_second: bool,
}

/// A period in which a node was in one state. It lasts until the next period starts or the logs end.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StatePeriod {
    pub state: OperationalState,
    pub basis: Basis,
    /// The line at which the state begins, with a short summary as its text.
    pub proof: QuotedLine,
}

/// One run of a server process, from start to exit.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServerRun {
    pub version: Option<String>,
    pub provider: Option<String>,
    pub process_id: Option<u64>,
    /// The startup line. Absent if the log begins after the process started.
    pub started: Option<LogPosition>,
    pub provider_loaded: Option<LogPosition>,
    pub connected: Option<LogPosition>,
    pub synced: Option<LogPosition>,
    /// How the process ended: `running`, `shutdown`, `abort`, `crash`, `killed`, `silent`, `recovery` or `unknown`.
    pub ending: ProcessEnding,
    /// The line that shows the end of the process. For `silent`, the last line of the log.
    pub ended: Option<LogPosition>,
    /// Details of the ending: who requested a shutdown; the signal, assertion and statement of a crash; or whether
    /// peers lost a silent node.
    pub detail: Option<String>,
    pub first_error: Option<QuotedLine>,
    pub last_error: Option<QuotedLine>,
    pub states: Vec<StateSpan>,
}

/// A node state and its start. It lasts until the next state or the end of the process.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StateSpan {
    /// The state as printed in the log, such as `SYNCED`, `DONOR/DESYNCED` or `JOINER`.
    pub state: MemberState,
    /// The node's seqno at the state change, or -1 if it has none.
    pub seqno: i64,
    pub from: LogPosition,
}

/// A membership view of the group, with all nodes that logged it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct View {
    /// The representative and the view number, as printed: `b63c1f5a-9f1a,4`.
    pub id: String,
    pub primary: bool,
    /// The members by name, or by short UUID if the name is unknown.
    pub members: Vec<String>,
    pub joined: Vec<String>,
    /// Members that left gracefully.
    pub left: Vec<String>,
    /// Members that became unreachable.
    pub partitioned: Vec<String>,
    /// When the first node installed the view, in cluster time.
    pub at: Option<ReportTimestamp>,
    /// The nodes that logged the view, with the positions of their lines.
    pub confirmed_by: Vec<NodeLogPosition>,
}

/// The position at which one node logged an event that several nodes log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeLogPosition {
    pub node: String,
    #[serde(flatten)]
    pub place: LogPosition,
}

/// The end of a primary view in which at least one component was left without quorum.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct QuorumLoss {
    /// When the first of its nodes logged the loss, in cluster time.
    pub at: Option<ReportTimestamp>,
    /// The nodes that are no longer in a primary component, with the positions of the lines that show it.
    pub nodes: Vec<NodeLogPosition>,
    /// The number of members in the last primary view.
    pub of: usize,
    /// The number of those members in the non-primary component with the most weight.
    pub remained: usize,
    /// The other members, except those that left gracefully.
    pub lost: Vec<NodeId>,
    /// `minority`, `even-split`, `decisive-weight`, `successive-losses` or `disagreement`.
    #[serde(default)]
    pub kind: String,
    /// The weight of the members that remained.
    #[serde(default)]
    pub weight: u32,
    /// The weight of which quorum requires more than half.
    #[serde(default)]
    pub total_weight: u32,
    /// The members of the last primary view, sorted by name.
    #[serde(default)]
    pub members: Vec<QuorumMember>,
    /// The arithmetic as a sentence.
    pub reason: String,
}

/// A member of the last primary view before a loss of quorum.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct QuorumMember {
    pub node: String,
    /// Its `pc.weight`. Null if no log shows it, in which case it counts as 1.
    pub weight: Option<u32>,
    /// Its `gmcast.segment`.
    pub segment: Option<u32>,
    /// True for `garbd`.
    pub arbitrator: bool,
    /// `non-primary`, `stayed-primary`, `left-gracefully`, `left-uncounted`, `killed`, `crashed`, `aborted`, `silent` or
    /// `unreachable`.
    pub fate: String,
    /// For `non-primary`, the number of its component. Component 0 has the most weight.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub component: Option<usize>,
}

/// A state transfer (SST or IST) from a donor to a joiner.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Transfer {
    pub joiner: NodeId,
    /// Absent if no donor could be selected.
    pub donor: Option<NodeId>,
    /// `SST`, `IST`, or `unknown` if neither side's log shows the kind.
    pub kind: TransferKind,
    /// The SST method, such as `rsync`, `mariabackup` or `xtrabackup-v2`.
    pub method: Option<SstMethod>,
    /// Why the joiner needs the transfer.
    pub why: Option<String>,
    /// The seqno of the first write-set sent by IST.
    pub first_seqno: Option<i64>,
    /// The seqno of the last write-set sent by IST.
    pub last_seqno: Option<i64>,
    pub requested: Option<ReportTimestamp>,
    pub ended: Option<ReportTimestamp>,
    /// The time from the request to the last log line about the transfer.
    pub seconds: Option<i64>,
    /// `complete`, `failed`, `no donor`, `joiner left` (the joiner left before the donor finished), or `unknown` (the
    /// logs do not show the end).
    pub outcome: TransferOutcome,
    /// The side that failed first, with its first error.
    pub first_failure: Option<TransferFailure>,
    /// The meaning of the SST script's exit code. Servers print the code as if it were an errno, which is misleading.
    pub exit_code: Option<String>,
    /// Log files other than the error log that contain the details.
    pub ask_for: Vec<String>,
    pub steps: Vec<TransferStep>,
    /// The nodes that logged the transfer, with the positions of their lines.
    pub confirmed_by: Vec<NodeLogPosition>,
}

/// The side of a state transfer that failed first, with its first error line.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TransferFailure {
    /// `donor` or `joiner`.
    pub side: TransferRole,
    #[serde(flatten)]
    pub line: QuotedLine,
}

/// One logged step of a state transfer.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TransferStep {
    pub node: String,
    pub what: String,
    #[serde(flatten)]
    pub place: LogPosition,
}

/// An inconsistency vote, which the group holds when a node fails to apply a write-set.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Vote {
    /// The seqno of the write-set.
    pub seqno: i64,
    /// The cluster state UUID that the seqno belongs to.
    pub history: String,
    pub at: Option<ReportTimestamp>,
    /// The table of the row event that failed, if an applier logged it.
    pub table: Option<String>,
    /// The error that the nodes voted with.
    pub error: Option<String>,
    /// Nodes that could not apply the write-set.
    pub failed: Vec<String>,
    /// Nodes that applied it.
    pub succeeded: Vec<String>,
    /// `success` or `error`. Absent if no log contains the result.
    pub winner: Option<VoteWinner>,
    /// Nodes that are inconsistent with the group and leave it.
    pub expelled: Vec<String>,
    /// True if the nodes that could not apply the write-set outvoted the node that could, or if success won without a
    /// majority. The nodes that stayed may then be the side with the wrong data.
    pub majority_may_be_wrong: bool,
    /// The file in which each failed node saved the write-set for inspection.
    pub write_set_file: String,
}

keyword_enum! {
    /// The side that won a vote.
    pub enum VoteWinner {
        /// The nodes that applied the write-set.
        Success,
        /// The nodes that failed to apply the write-set.
        Error,
    }
}

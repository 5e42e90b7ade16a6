//! The parts of a document that the recovery planner reads or writes. None of them is in its JSON form.

use std::collections::BTreeMap;

use galera_rca_model::state::OperationalState;
use galera_rca_node::container::Container;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::{FollowUp, RemedyKind, Risk, StepTarget};
use serde::{Deserialize, Serialize};

use crate::command::CommandValues;

/// The first step of the recovery plan that repairs something, or the prevention for a resolved fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstFix {
    /// The instruction, with the nodes on which it is carried out.
    pub text: String,
    pub risk: Risk,
    /// The commands or option file lines to copy. Empty if they are not safe without the steps before them.
    pub lines: Vec<String>,
}

/// Facts about the hosts and their data that no report shows. All node names are escaped.
#[derive(Clone, Debug, Default)]
pub struct RecoveryFacts {
    /// One entry for each node whose log was read.
    pub hosts: Vec<HostFacts>,
    /// The container or pod of each node that has a description, including nodes without a log. The values are not
    /// escaped.
    pub containers: BTreeMap<String, Container>,
    /// The nodes that may have writes that the main primary component lacks.
    pub unique_data: BTreeMap<String, UniqueData>,
    pub arbitrators: Vec<String>,
    /// The asynchronous sources and replicas next to the cluster.
    pub non_members: Vec<String>,
    /// The nodes that `collect` could not reach.
    pub unreachable_hosts: Vec<String>,
    pub gaps: Vec<EvidenceGap>,
    /// The node that is safe to bootstrap once all servers are stopped, if the evidence proves one.
    pub bootstrap: Option<String>,
    /// The reasons why no node can be bootstrapped. Empty while a node is serving.
    pub bootstrap_doubts: Vec<String>,
    /// Whether one of those reasons is that the inputs may not cover all nodes.
    pub may_lack_nodes: bool,
    pub choices: OperatorChoices,
}

/// The decisions that only a person can make.
#[derive(Clone, Debug, Default)]
pub struct OperatorChoices {
    /// The node whose data is right, if the nodes disagree.
    pub keep: Option<String>,
    /// The nodes that are permanently lost.
    pub without: Vec<String>,
    /// The number of nodes in the cluster, if the logs do not show it.
    pub size: Option<usize>,
}

/// A reason why the evidence does not show the present state of one cluster, so that a plan must not change anything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EvidenceGap {
    /// The logs are from clusters that have never shared a view or a history. Each has a list of its nodes.
    SeveralClusters { clusters: Vec<Vec<String>>, have_same_name: bool },
    /// Peers saw the node as a member after its log ends.
    StaleLog { node: String },
    /// A node stayed primary without quorum, and this node of the other side has no log.
    OtherSideMissing { node: String },
    /// `--since` or `--until` has excluded lines.
    TimeWindow,
}

/// Data on one node that may exist nowhere else. It must be saved before the node starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UniqueData {
    pub reason: Divergence,
    /// Whether only a person can tell if this data or that of the other nodes is right.
    pub is_contested: bool,
    /// Nodes with the same history have the same number.
    pub side: usize,
    /// The table of a lost vote as `schema.table`, if known.
    pub table: Option<String>,
}

/// Why a node may have writes that the cluster lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Divergence {
    /// It ran without Galera.
    Standalone,
    /// It runs or ran in another primary component.
    OtherComponent,
    /// It has another state UUID.
    OtherHistory,
    /// It is ahead of the position from which the cluster was bootstrapped.
    Ahead,
    /// Nothing rules out that it is ahead of that position.
    MayBeAhead,
    /// It joined under the all-zero UUID, so its data was never compared with that of the others.
    UnknownHistory,
    /// Its position cannot result from its log.
    Unexplained,
    /// It lost a vote against a majority that had no error.
    Outvoted,
    /// It lost a tied vote, or one against a majority that failed to apply the write-set.
    DisputedVote,
    /// `compare` found that its data differs.
    Differs,
    /// Only a diagnosis says so.
    Diagnosed,
    /// The operator chose the data of a node with another history.
    NotKept,
}

/// How one node is run, and what is known about its data.
#[derive(Clone, Debug, Default)]
pub struct HostFacts {
    pub node: String,
    pub platform: Platform,
    /// The absolute path of the data directory, from the option files or the log.
    pub datadir: Option<String>,
    /// The absolute path of the directory with `grastate.dat`, which `wsrep_data_home_dir` can move elsewhere.
    pub state_dir: Option<String>,
    /// The directories outside the data directory that contain InnoDB or Aria files.
    pub other_directories: Vec<String>,
    /// Whether the server is new enough to have the wsrep provider plugin, or its version is unknown.
    pub may_have_provider_plugin: bool,
    /// The state according to a status query or the process list, which are newer than the log.
    pub live_state: Option<OperationalState>,
    /// The value of `wsrep_desync`, if a status query shows it.
    pub is_desync_on: Option<bool>,
    /// The last seqno that the node is known to have reached.
    pub seqno: Option<i64>,
    /// Whether `seqno` is the node's present position. One from the log of a running server is only a lower bound.
    pub is_seqno_current: bool,
    /// Whether the evidence proves that a running primary component has all of its data.
    pub is_data_in_cluster: bool,
    /// Whether it was the only data node of its last primary component.
    pub was_last_member: bool,
    /// Whether its server is running without Galera.
    pub runs_standalone: bool,
    /// Whether its systemd unit is stopped, with no restart pending.
    pub is_unit_inactive: bool,
    /// The proven position of the stopped server, as `UUID:SEQNO`.
    pub position: Option<String>,
    /// The path of the provider library.
    pub provider: Option<String>,
    /// Whether its last start was a bootstrap, or was refused as one.
    pub has_tried_bootstrap: bool,
    /// Whether it has not been Synced since it last started an SST script.
    pub has_interrupted_sst_script: bool,
    /// Whether the evidence proves that the server has stopped, and at which position.
    pub has_final_position: bool,
    /// Whether its data is at a lower position than its log shows it had reached.
    pub has_older_data_than_log: bool,
    /// Whether `position` is the result of a recovery, in any of its logs, and so is not in `grastate.dat`.
    pub is_position_recovered: bool,
    /// Whether its position was recovered after its last run.
    pub ends_with_recovery: bool,
    /// Whether `grastate.dat` has `safe_to_bootstrap: 1`.
    pub is_marked_safe: bool,
    /// Whether its last run ended with a clean shutdown, which deletes the saved view.
    pub has_left_cleanly: bool,
    /// Whether its last server process is running and has never been Synced.
    pub is_starting: bool,
    /// Whether that process followed a crash, and has not been in a primary component yet.
    pub waits_for_saved_view: bool,
    /// Whether such a waiting process was given the position of its data.
    pub started_with_position: bool,
}

/// How a recovery plan uses a remedy step.
#[derive(Clone, Debug, Default)]
pub struct RemedyDetail {
    pub kind: RemedyKind,
    /// The start or restart that follows the step.
    pub then: Option<FollowUpDetail>,
    /// Whether the step needs a primary component.
    pub is_online: bool,
    /// The templates of the commands for a root shell on a systemd host.
    pub run: Vec<String>,
    /// The captured values that `run` refers to.
    pub values: CommandValues,
    /// Where the step is done. Empty if its text says where.
    pub targets: Vec<RemedyTarget>,
}

/// The start or restart that follows a remedy step.
#[derive(Clone, Debug)]
pub struct FollowUpDetail {
    pub action: FollowUp,
    /// The text of the step alone, without the sentence for `action`.
    pub fix_text: String,
    /// The joiner of the state transfer, if the logs name it.
    pub joiners: Vec<String>,
}

/// A role in which nodes take part in a remedy step.
#[derive(Clone, Debug)]
pub struct RemedyTarget {
    pub role: StepTarget,
    /// The nodes in that role, if the logs name them. Empty for every node, and for the node at fault, because
    /// diagnoses of several nodes are merged later.
    pub nodes: Vec<String>,
}

//! The parts of a document that only the recovery planner reads. None of them is serialized.

use galera_rca_model::state::OperationalState;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::{FollowUp, RemedyKind, StepTarget};

use crate::command::CommandValues;

/// Facts about the hosts and their data that no report shows.
#[derive(Clone, Debug, Default)]
pub struct RecoveryFacts {
    /// One entry for each node whose log was read.
    pub hosts: Vec<HostFacts>,
    /// The node that is safe to bootstrap, if the evidence proves one.
    pub bootstrap: Option<String>,
    /// The reasons why no node can be bootstrapped. Empty while a node is serving.
    pub bootstrap_doubts: Vec<String>,
    /// Whether one of those reasons is that the inputs may not cover all nodes.
    pub may_lack_nodes: bool,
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
    /// Whether the server is new enough to have the wsrep provider plugin, or its version is unknown.
    pub may_have_provider_plugin: bool,
    pub is_arbitrator: bool,
    /// The state according to a status query or the process list, which are newer than the log.
    pub live_state: Option<OperationalState>,
    /// The last seqno that the node is known to have reached.
    pub seqno: Option<i64>,
    /// Whether the evidence proves that the server has stopped, and at which position.
    pub has_final_position: bool,
    /// Whether `grastate.dat` has `safe_to_bootstrap: 1`.
    pub is_marked_safe: bool,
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

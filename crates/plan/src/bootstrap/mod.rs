//! Determines which node may be bootstrapped after the whole cluster has gone down.
//!
//! Takes parsed state files and logs, performs no I/O, and names the node with the complete history. Bootstrapping the
//! wrong node loses data, so any uncertainty produces a [`Refusal`] that says what would resolve it, and no node is
//! named.

pub mod answer;
mod candidate;
pub mod decision;
pub mod evidence;
pub mod excluded;
mod split_brain;

use std::collections::BTreeSet;

use galera_rca_log::parse::event::Gtid;
use galera_rca_model::cluster::data_history::splits::Side;
use galera_rca_node::state_file::SavedState;
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::timestamp::ReportTimestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::host::{Host, usable_directory};
use crate::layout::DataLayout;
use crate::state::Position;

/// The sentence that precedes the refusals where a plan lists them as an obstacle.
pub const NO_NODE_TO_BOOTSTRAP: &str = "No node can be bootstrapped yet.";

/// Ends a refusal that asks for a decision on data, with the option that the plan asks for too.
const NAME_KEPT_NODE: &str = "Then run galera-rca runbook --keep NODE, whose plan saves the data of the other nodes";

/// A summary of the result of `galera-rca bootstrap`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct BootstrapAdvice {
    /// The node that has all committed write-sets. Absent if there is any doubt.
    pub node: Option<NodeId>,
    /// The evidence for choosing that node, or the reasons why none can be chosen.
    pub reasons: Vec<String>,
}

impl BootstrapAdvice {
    /// Returns the advice with its first reason, and the sentence that says where to find more.
    pub fn sentences(&self) -> (String, &'static str) {
        let reason = self.reasons.first().map_or("", String::as_str);
        match &self.node {
            Some(node) => (format!("Bootstrap {node}: {reason}."), "The runbook has the steps."),
            None => (format!("Do not bootstrap yet: {reason}."), "The `bootstrap` command lists what is missing."),
        }
    }
}

/// Everything that the inputs show about the nodes of the cluster.
#[derive(Clone, Debug, Default)]
pub struct BootstrapEvidence {
    pub nodes: Vec<BootstrapCandidate>,
    /// Names of all nodes that the logs show as members at any time, without those that the user excluded.
    pub members: BTreeSet<String>,
    /// Number of nodes, as given by the user, listed in a `gvwstate.dat` or seen in the largest primary view.
    pub cluster_size: Option<usize>,
    /// Members that need no evidence: arbitrators, which hold no data, and nodes that the user excluded.
    pub exempt_members: BTreeSet<String>,
    /// Inputs that were ignored because they may be copies of another node's inputs.
    pub duplicates: Vec<DuplicateInput>,
    /// The sides of a split brain. Empty if all nodes share one history.
    pub sides: Vec<SplitSide>,
    /// Signs of diverged data: a split brain that the logs can neither prove nor rule out, or a lost inconsistency
    /// vote.
    pub divergence_refusals: Vec<Refusal>,
    /// Names of the nodes that were the only member of their last primary component.
    pub last_members: BTreeSet<String>,
}

impl BootstrapEvidence {
    /// Counts a node as stopped if it is outside any primary component and its position has a limit. A plan stops such a
    /// node before the bootstrap. One that was dropped cannot have more than the seqno at which the others continued, and
    /// one that waits for quorum still has the position with which it started, which the plan checks.
    pub fn assume_outsiders_stopped(&mut self) {
        for node in &mut self.nodes {
            // The stop of a pod deletes the log that shows its position.
            let keeps_position = node.awaits_primary && node.platform.supervisor != Supervisor::Kubernetes;
            let has_limit = if node.position.is_some() { keeps_position } else { node.at_most.is_some() };
            if node.stopped.is_none() && has_limit && node.contradiction.is_none() {
                node.stopped = Some("the plan stops it".to_owned());
            }
        }
    }
}

/// An input that is indistinguishable from the input of another node.
#[derive(Clone, Debug)]
pub struct DuplicateInput {
    /// The node to which the input is attributed.
    pub original_node: String,
    /// The refusal to report if nodes are missing, or if `original_node` would be the node to bootstrap.
    pub refusal: Refusal,
}

/// What the inputs show about one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct BootstrapCandidate {
    pub name: String,
    /// The last position that is proven for the time after the node left the cluster.
    pub position: Option<ProvenPosition>,
    /// The highest seqno in the logs. The node has at least this seqno, except for writes lost in a crash.
    pub at_least: Option<i64>,
    /// The seqno at which the node left the cluster according to its own log or a peer's. It cannot have a higher one.
    pub at_most: Option<i64>,
    /// UUID of the last cluster history that the node belonged to, according to its log.
    pub history: Option<String>,
    /// The `safe_to_bootstrap` flag, if a state file or log shows it.
    pub marked_safe: Option<bool>,
    /// Whether its state file has the all-zero UUID, so that a bootstrap would begin a new history.
    #[serde(skip)]
    pub has_nil_state_uuid: bool,
    /// The evidence that the server has stopped. Absent if it may still be running.
    pub stopped: Option<String>,
    /// Whether its server is starting, and has found no primary component.
    #[serde(skip)]
    pub awaits_primary: bool,
    /// Describes inputs of this node that cannot be from the same point in time.
    pub contradiction: Option<String>,
    /// The data directory, if the log names it.
    pub datadir: Option<String>,
    /// The directory with `grastate.dat`, if the log names it.
    #[serde(skip)]
    pub state_dir: Option<String>,
    /// How the server is run (systemd, Docker or Kubernetes), as inferred from its log.
    #[serde(skip)]
    pub platform: Platform,
    /// Whether the node's own error log is among the inputs.
    pub has_log: bool,
    /// Whether its log shows a position, but `collect` has found no `grastate.dat`.
    pub has_lost_state_file: bool,
}

/// A position in the cluster's history (UUID and seqno), with its source.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ProvenPosition {
    /// The state UUID of the cluster history.
    pub uuid: String,
    pub seqno: i64,
    /// Whether the position was saved by a clean shutdown, as opposed to recovered after a crash.
    pub clean: bool,
    /// The file that shows the position, with the line number if it is a log.
    pub proof: String,
}

impl ProvenPosition {
    fn gtid(&self) -> Gtid {
        Gtid { uuid: self.uuid.as_str().into(), seqno: self.seqno }
    }
}

impl BootstrapCandidate {
    /// Returns what the commands for this node depend on.
    pub(crate) fn host(&self) -> Host {
        let layout = DataLayout {
            datadir: self.datadir.as_deref().and_then(usable_directory),
            state_dir: self.state_dir.as_deref().and_then(usable_directory),
            ..DataLayout::default()
        };
        Host { platform: self.platform.clone(), layout, ..Host::default() }
    }

    /// Returns the id by which plans and documents refer to the node.
    pub(crate) fn id(&self) -> NodeId {
        NodeId::new(&self.name)
    }

    /// Returns the position of the data, if one is known and the server has stopped.
    pub(crate) fn stopped_position(&self) -> Option<Position> {
        let (Some(position), Some(_)) = (&self.position, &self.stopped) else { return None };
        Some(match self.contradiction {
            None if position.clean => Position::Saved(position.gtid()),
            None => Position::Recovered(position.gtid()),
            Some(_) if Some(position.seqno) < self.at_least => Position::OlderThanLog(position.seqno),
            Some(_) => Position::Current(position.seqno),
        })
    }

    /// Returns whether the server is proven to have stopped at a known position.
    pub(crate) fn has_final_position(&self) -> bool {
        self.stopped_position().is_some_and(|position| position.at_stop().is_some())
    }

    /// Builds a candidate from the `grastate.dat` at `path`.
    ///
    /// The server writes the seqno at a clean shutdown and resets it at startup, so only a file with a seqno proves
    /// that the server had stopped. An all-zero UUID does not prove that the data is gone: the provider writes it
    /// during every schema change, and when it finds no state file.
    pub(crate) fn from_state_file(state: &SavedState, name: String, path: &str) -> BootstrapCandidate {
        let stopped =
            (state.seqno >= 0).then(|| format!("{path} has a seqno, which is written only by a clean shutdown"));
        let position = (state.seqno >= 0).then(|| ProvenPosition {
            uuid: state.uuid.clone(),
            seqno: state.seqno,
            clean: true,
            proof: path.to_owned(),
        });
        BootstrapCandidate {
            name,
            position,
            marked_safe: state.safe_to_bootstrap,
            stopped,
            ..BootstrapCandidate::default()
        }
    }
}

/// The nodes that have shared one history since a split brain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct SplitSide {
    pub nodes: Vec<String>,
    /// The last seqno that all sides have in common, if the logs show it.
    pub after: Option<i64>,
    /// The last seqno that this side has.
    pub until: Option<i64>,
    /// When this side began to run separately, corrected for clock differences between the nodes.
    pub from: Option<ReportTimestamp>,
    /// The last time at which this side is known to have run separately.
    pub to: Option<ReportTimestamp>,
}

impl From<Side> for SplitSide {
    fn from(Side { nodes, after, until, from, to }: Side) -> Self {
        Self { nodes, after, until, from: from.map(ReportTimestamp::from), to: to.map(ReportTimestamp::from) }
    }
}

/// A reason why no node can be recommended for bootstrapping.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Refusal {
    /// What is uncertain.
    pub doubt: String,
    /// What the user must find out or provide to resolve it.
    pub ask: String,
    /// A command that obtains the missing information, ready to be copied.
    pub run: Option<String>,
}

impl Refusal {
    /// Creates a refusal without a command.
    pub fn new(doubt: String, ask: impl Into<String>) -> Self {
        Self { doubt, ask: ask.into(), run: None }
    }

    fn with_command(doubt: String, ask: impl Into<String>, run: impl Into<String>) -> Self {
        Self { run: Some(run.into()), ..Self::new(doubt, ask) }
    }
}

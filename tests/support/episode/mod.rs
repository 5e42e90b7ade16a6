//! The record of one random incident: what was done to a real cluster, and what its servers and the writer said.
//!
//! `live::recovery::random` produces an [`Episode`], and [`oracle`] compares the program's answers with it. Nothing in
//! the record comes from our own analysis.

mod chain;
pub(crate) mod oracle;
pub(crate) mod results;
mod tls;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::truth;

/// The file of a saved episode that contains everything except the evidence and the transcript.
const INDEX_FILE: &str = "episode.json";

/// Everything that happens between two moments at which the cluster is meant to be whole.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Episode {
    pub seed: u64,
    /// The site and the settings of the cluster.
    pub cluster: BTreeMap<String, String>,
    /// The faults, reactions and damage to the evidence, in order, such as `kill db2`.
    pub actions: Vec<String>,
    /// The faults and reactions with their times. Empty for an episode that was recorded without them.
    #[serde(default)]
    pub trace: Vec<TracedAction>,
    /// The nodes whose logs are missing from the first evidence or were shortened.
    #[serde(default)]
    pub damaged_logs: Vec<String>,
    /// The faults that were in force when the first evidence was collected.
    pub faults: Vec<Fault>,
    /// The nodes of which the first evidence has nothing.
    pub unseen_nodes: Vec<String>,
    /// The incident, and then the result of each plan.
    pub rounds: Vec<Round>,
    /// Why the plans did not repair the cluster.
    pub obstacle: Option<String>,
    /// The number of acknowledged writes that existed before the first plan or were made later, and that are on no node
    /// and in no copy after the last plan.
    pub writes_lost_by_plans: usize,
    /// Whether a fault came back when its workload ran again after the plans. `None` if no fault has such a check.
    #[serde(default)]
    pub has_fault_returned: Option<bool>,
    /// Whether a serving cluster went down during the plans. `None` unless a change of TLS was interrupted.
    #[serde(default)]
    pub has_service_stopped: Option<bool>,
    /// Whether `verify` on each host kept the failure in its log. `None` unless a change of TLS was interrupted.
    #[serde(default)]
    pub has_verify_kept_fault: Option<bool>,
    /// Present if the episode began with a first installation, whose mistakes are the `actions`.
    #[serde(default)]
    pub installation: Option<Installation>,
    /// Why the episode does not count, such as an overloaded machine.
    pub spoiled_by: Option<String>,
    /// Whether a server logged a fatal signal. Such an episode must not be added to the repository.
    pub has_server_crashed: bool,
}

/// How the first plan dealt with the mistakes of a first installation.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Installation {
    /// The mistakes that were still in force after it, each with the hosts on which it was.
    pub unrepaired: Vec<String>,
    /// Its fixes that match no mistake.
    pub invented: Vec<String>,
}

/// When an action was performed, and the events with which a chain must show it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct TracedAction {
    pub name: String,
    /// The start and the end of its script, in seconds since the Unix epoch.
    pub seconds: (i64, i64),
    /// The nodes on which it acted.
    pub nodes: Vec<String>,
    /// Those of them that were in service just before.
    pub serving: Vec<String>,
    /// The kinds of event, one of which must show that a node in service has left.
    pub departure: Vec<String>,
    /// The kinds of event, one of which must show that a server or a component was started.
    pub start: Vec<String>,
}

/// A fault that is in force, and the diagnoses that describe it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Fault {
    pub name: String,
    /// Its kind in `tests/incidents/faults.toml`, if an event can stand for it in CAUSE or several actions share it.
    #[serde(default)]
    pub kind: Option<String>,
    /// The nodes that a diagnosis may blame.
    pub nodes: Vec<String>,
    /// A regular expression for the whole id of each rule that describes the fault.
    pub rules: String,
    /// A word that the title of the diagnosis must contain, such as the name of a setting. May be empty.
    #[serde(default)]
    pub subject: String,
    /// False if the evidence has no trace of the fault.
    pub is_shown: bool,
    /// What a change of TLS has left undone: a member, and the name of a file, `reload` or `options`.
    #[serde(default)]
    pub undone: Vec<(String, String)>,
}

/// One archive of evidence, and the truth while it was collected.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Round {
    /// The name of the archive in the episode's directory.
    pub evidence: String,
    /// The options of `runbook` with which the operator had answered the decisions of earlier plans.
    pub options: String,
    pub truth: Truth,
}

/// What the process tables, the servers and the writer say.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Truth {
    /// The state of each database node.
    pub states: BTreeMap<String, ServerState>,
    /// Whether every node is in a primary component that has all members, including an arbitrator.
    pub is_one_component: bool,
    /// Whether a member has the all-zero state UUID, under which equal seqnos prove nothing.
    pub lacks_history: bool,
    /// Whether the synced members of one component have different rows.
    pub rows_differ: bool,
    /// Whether they have different definitions or rows from the workload of a changed setting.
    #[serde(default)]
    pub objects_differ: bool,
    /// The number of acknowledged writes that are on no node.
    pub gone_writes: usize,
}

/// The state of a server according to the process table and its status variables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ServerState {
    Synced,
    Donor,
    /// The process runs, and accepts no connections yet or is receiving a state transfer.
    Starting,
    NonPrimary,
    /// The server runs but has left the group.
    Disconnected,
    Standalone,
    Frozen,
    Down,
    /// The state changed while the evidence was collected, as in a restart loop.
    Changing,
}

impl Fault {
    /// Returns the fault as the truth of a labeled incident has it.
    pub(crate) fn to_label(&self) -> truth::Fault {
        truth::Fault {
            kind: self.kind.clone(),
            rule: Some(self.rules.split_whitespace().collect()),
            subject: self.subject.clone(),
            nodes: self.nodes.clone(),
            first: false,
            over: false,
            hidden: !self.is_shown,
        }
    }
}

impl Truth {
    /// Returns whether all nodes are synced in one primary component.
    pub(crate) fn is_whole(&self) -> bool {
        self.is_one_component && self.states.values().all(|state| *state == ServerState::Synced)
    }
}

impl Episode {
    /// Writes `episode.json` to `directory`, which already has the evidence and the transcript.
    pub(crate) fn save(&self, directory: &Path) {
        let index = serde_json::to_string_pretty(self).expect("JSON") + "\n";
        fs::write(directory.join(INDEX_FILE), index).expect("the directory is writable");
    }

    /// Reads what [`Self::save`] wrote. Returns `None` if the directory has no finished episode.
    pub(crate) fn load(directory: &Path) -> Option<Self> {
        let index = fs::read(directory.join(INDEX_FILE)).ok()?;
        Some(serde_json::from_slice(&index).expect("a valid episode"))
    }
}

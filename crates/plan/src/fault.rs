//! The faults that a plan repairs, as typed values. The planner knows nothing about the rules that found them.

use chrono::NaiveDateTime;
use galera_rca_readiness::repair::{Change, Repair};
use galera_rca_rules::schema::{FollowUp, RemedyKind, Risk, StepTarget};
use galera_rca_rules::tables::TakesEffect;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::NodeRole;
use crate::state::{ClusterState, Condition, Node};

/// An open fault, with the steps that the planner does not generate itself. All text is escaped.
#[derive(Clone, Debug, Default)]
pub struct OpenFault {
    /// The rank of its diagnosis, starting at 1.
    pub rank: usize,
    pub title: String,
    pub basis: Basis,
    /// Whether it is an error, and not only a warning.
    pub is_failure: bool,
    /// Whether current files show that its cause has been removed. Its fixes are then only the fallback of a start.
    pub is_corrected: bool,
    /// Whether the evidence leaves no doubt about its cause, and about the node that has it.
    pub is_proven: bool,
    /// Whether it says that nobody has bootstrapped a stopped cluster.
    pub is_missing_bootstrap: bool,
    /// Whether it is a write-set or a statement that some nodes could not apply.
    pub is_inconsistency: bool,
    /// Whether its nodes lack space, inodes, file descriptors or memory.
    pub is_shortage: bool,
    /// Whether it is the sudden end of a server's process.
    pub is_death: bool,
    /// Its lines only report that an earlier step has failed.
    pub follows_error: bool,
    /// It is why its own nodes have lost contact with their peers, as after a stall.
    pub explains_lost_contact: bool,
    /// What it says about a later start of its nodes.
    pub recurrence: Recurrence,
    /// The nodes at fault or, unless `are_nodes_known`, those that observed the fault.
    pub nodes: Vec<NodeId>,
    pub are_nodes_known: bool,
    /// The nodes whose logs show the fault.
    pub observed_by: Vec<NodeId>,
    /// The cluster time of its last line, or of the last line of a consequence.
    pub last_seen: Option<NaiveDateTime>,
    /// The cluster time of the last line that the fault's own rule has matched, or `None` if it is not from a log. It
    /// shows which start or transfer has failed. `last_seen` does not, because a donor can log the consequence of a
    /// joiner's failure after the next start of that joiner.
    pub last_own_line: Option<NaiveDateTime>,
    /// The commands that confirm it, best first.
    pub checks: Vec<Check>,
    pub remedies: Vec<RemedyStep>,
    /// Whether its fixes may replace a certificate, key or CA file, which a running server must then load.
    pub changes_tls_files: bool,
    /// Advice for after the recovery.
    pub prevention: Vec<String>,
    /// How the data of the nodes differs, if the fault is an inconsistency whose origin is known.
    pub difference: Option<DataDifference>,
}

/// What an inconsistency has left behind on the nodes.
#[derive(Clone, Debug, Default)]
pub struct DataDifference {
    /// The nodes that have every change, and are therefore the copy to keep.
    pub complete: Vec<NodeId>,
    /// The nodes whose rows may be wrong, which only an SST repairs.
    pub outdated: Vec<NodeId>,
    /// The nodes that an SST has left without some tables, or with old files of them. They are among `outdated`.
    pub incomplete: Vec<NodeId>,
    /// The nodes that may have committed rows in many tables that no other node has.
    pub with_local_rows: Vec<NodeId>,
    /// The database or table whose rows a person should compare in the end. `None` if only definitions may differ.
    pub rows_to_compare: Option<String>,
}

/// Whether a fault that has ended one start will end the next one too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Recurrence {
    /// It may have been an accident, such as the loss of a donor.
    #[default]
    Possible,
    /// Every start fails until a setting, a file or a host is corrected.
    Certain,
    /// A supervisor has ended the start because of its duration. A stop cannot achieve more than that limit would.
    Timeout,
}

/// What is known about a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Basis {
    /// A log line or a file shows its cause or a symptom.
    #[default]
    Finding,
    /// The members differ. Any of them may have the only good copy, so a person must choose before one is rebuilt.
    Comparison,
    /// Snapshots of running servers show that commits are blocked.
    Stall,
    /// Only the model shows that a member is out of service.
    Effect,
}

/// A read-only command that confirms a fault, and that works as printed.
#[derive(Clone, Debug, Default)]
pub struct Check {
    /// The nodes on which it is run. Empty if the logs do not name them.
    pub nodes: Vec<NodeId>,
    /// Where it is run if `nodes` is empty, for display.
    pub on: String,
    pub run: String,
    /// The node and the command for each node that needs another form than `run`.
    pub variants: Vec<(NodeId, String)>,
    pub requires: Requirement,
    /// Whether it runs a second server on the data, which it must not do beside a live one.
    pub needs_stopped_server: bool,
    /// Its program, if minimal hosts usually lack it.
    pub optional_program: Option<&'static str>,
    /// The output that confirms the fault, as a clause.
    pub confirms: String,
    /// The sentence that says which output rules out the cause. Empty if a negative result does not.
    pub refutation: String,
    /// Whether `collect` saves what the command prints.
    pub is_collected: bool,
}

/// What a command needs on its node. Each variant includes the earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Requirement {
    #[default]
    Host,
    /// The node's container, running or not.
    Container,
    /// A server process.
    Process,
    /// A server that accepts connections.
    Connection,
    /// A server in a primary component.
    Quorum,
}

/// The sentence, without its period, that follows an instruction to install something.
pub(crate) const PACKAGE_WARNING: &str = "A package command can restart the server";

/// One step of the fix.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RemedyStep {
    /// The instruction, followed by the sentence that says which start it needs.
    pub step: String,
    pub risk: Risk,
    /// Text to paste unchanged: lines for an option file, or a command if the step says so. May be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub paste: String,
    /// The change as a value, if the files show it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repair: Option<Repair>,
    #[serde(default)]
    pub kind: RemedyKind,
    /// The option and the value that the step sets, if it does nothing else.
    #[serde(skip)]
    pub sets: Option<(String, String)>,
    /// The option that the step changes, if it names one.
    #[serde(skip)]
    pub option: Option<String>,
    /// Whether it edits an option file, although it names no option.
    #[serde(skip)]
    pub edits_options: bool,
    /// The roles in which nodes take part. Empty if the text says where the step is done.
    #[serde(skip)]
    pub targets: Vec<StepTarget>,
    /// The nodes that the evidence names. [`Self::placed`] adds the nodes at fault, or all nodes, and sets `role`.
    #[serde(skip)]
    pub nodes: Vec<NodeId>,
    #[serde(skip)]
    pub role: NodeRole,
    #[serde(skip)]
    pub then: Option<Start>,
    /// Whether it needs a primary component.
    #[serde(skip)]
    pub is_online: bool,
    /// Whether it opens the path between two nodes, which can connect any servers that run.
    #[serde(skip)]
    pub restores_link: bool,
    /// Whether the server must be stopped for it.
    #[serde(skip)]
    pub is_offline: bool,
    /// The program or package that it installs with the package manager, which can upgrade and restart the server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub installs: Option<String>,
    /// The templates of the commands for a root shell on a systemd host.
    #[serde(skip)]
    pub run: Vec<String>,
    /// The templates of commands that a person reviews and adapts.
    #[serde(skip)]
    pub example: Vec<String>,
    /// The values that `run` and `example` refer to.
    #[serde(skip)]
    pub values: CommandValues,
}

/// The start or restart that follows a remedy step.
#[derive(Clone, Debug)]
pub struct Start {
    pub action: FollowUp,
    /// The text of the remedy without this start.
    pub fix_text: String,
    /// The joiner of the state transfer, if the logs name it.
    pub joiners: Vec<NodeId>,
}

impl RemedyStep {
    /// Creates a step that has only its escaped text.
    pub fn new(kind: RemedyKind, risk: Risk, step: String) -> Self {
        let (paste, repair, targets, nodes, role, then, is_online, is_offline, run, example, values) =
            Default::default();
        Self {
            option: None,
            edits_options: false,
            step,
            risk,
            paste,
            repair,
            kind,
            sets: None,
            targets,
            nodes,
            role,
            then,
            is_online,
            restores_link: false,
            is_offline,
            installs: None,
            run,
            example,
            values,
        }
    }

    /// Returns the instruction for a reader who has no plan, which would protect the server from a package command.
    pub fn with_warning(&self) -> String {
        match self.installs {
            Some(_) => format!("{} {PACKAGE_WARNING}.", self.step),
            None => self.step.clone(),
        }
    }

    /// Replaces the instruction by a typed repair. The start that follows it remains.
    pub fn set_repair(&mut self, repair: Repair) {
        (self.step, self.paste) = (repair.change.describe(), repair.change.paste().to_owned());
        if let Some(then) = &mut self.then {
            then.fix_text.clone_from(&self.step);
            self.step = format!("{} {}", self.step, then.action.describe());
        }
        self.repair = Some(repair);
    }

    /// Returns the step with all nodes of `cluster` on which it is done. `at_fault` is `None` if those nodes are unknown.
    #[must_use]
    pub fn placed(&self, at_fault: Option<&[NodeId]>, cluster: &ClusterState) -> Self {
        let mut nodes = self.nodes.clone();
        if let Some(repair) = &self.repair {
            nodes.clone_from(&repair.nodes);
        } else if self.targets.contains(&StepTarget::Every) {
            nodes.extend(cluster.nodes.iter().map(|node| node.id.clone()));
        } else if self.targets.contains(&StepTarget::Node) {
            nodes.extend_from_slice(at_fault.unwrap_or_default());
        }
        nodes.sort();
        nodes.dedup();

        let role = match self.targets.first() {
            None => NodeRole::Operator,
            Some(StepTarget::Node) if at_fault.is_none() => NodeRole::Peer,
            Some(StepTarget::Node | StepTarget::Observer) => NodeRole::Faulty,
            Some(StepTarget::Peer) => NodeRole::Peer,
            Some(StepTarget::Donor) => NodeRole::Donor,
            Some(StepTarget::Joiner) => NodeRole::Joiner,
            Some(StepTarget::Every) => NodeRole::Every,
        };
        Self { nodes, role, ..self.clone() }
    }

    /// Returns the remedy as a value. That of a log rule is a manual change.
    pub(crate) fn as_repair(&self) -> Repair {
        self.repair.clone().unwrap_or_else(|| Repair {
            nodes: self.nodes.clone(),
            change: Change::Manual { text: self.step.clone(), paste: self.paste.clone() },
            takes_effect: if self.then.is_some() || self.risk >= Risk::Restart {
                TakesEffect::AtNextStart
            } else {
                TakesEffect::AtOnce
            },
        })
    }

    /// Returns the option that the step changes, or whose line it has a person paste.
    pub(crate) fn edited_option(&self) -> Option<String> {
        let is_name = |name: &&str| name.chars().all(|letter| letter.is_ascii_lowercase() || "_-".contains(letter));
        let pasted = self.paste.lines().filter_map(|line| Some(line.split_once('=')?.0.trim())).find(is_name);
        Some(self.option.as_deref().or(pasted)?.replace('-', "_"))
    }
}

impl OpenFault {
    /// Returns the repair that the result of `check` on `node` can rule out, or `None` if that result changes nothing.
    pub fn repair_decided_by(&self, check: &Check, node: Option<&Node>) -> Option<&RemedyStep> {
        let is_known = self.remedies.iter().any(|remedy| remedy.repair.is_some())
            || (check.is_collected && node.is_some_and(|node| node.is_collected));
        let repair = self.remedies.iter().find(|remedy| remedy.kind == RemedyKind::Fix);
        repair.filter(|_| !is_known && !check.refutation.is_empty())
    }
}

impl Check {
    /// Returns whether the command can work on a node in its present condition.
    pub fn works_on(&self, node: &Node) -> bool {
        let available = match node.condition {
            Condition::Down | Condition::Unreachable => Requirement::Container,
            Condition::Joining => Requirement::Process,
            Condition::NonPrimary | Condition::Detached => Requirement::Connection,
            Condition::Member | Condition::PresumedMember | Condition::Unknown => Requirement::Quorum,
        };
        let is_in_use = self.needs_stopped_server && node.condition != Condition::Down;
        !is_in_use && !node.is_host_unreachable && self.requires <= available
    }
}

impl OpenFault {
    /// Returns the fault with each of its remedies on the nodes of `cluster`; see [`RemedyStep::placed`].
    #[must_use]
    pub fn placed(self, cluster: &ClusterState) -> Self {
        let at_fault = self.are_nodes_known.then_some(&self.nodes[..]);
        let remedies = self.remedies.iter().map(|remedy| remedy.placed(at_fault, cluster)).collect();
        Self { remedies, ..self }
    }

    /// Returns whether one of its remedies is of this kind.
    pub(crate) fn has_remedy(&self, kind: RemedyKind) -> bool {
        self.remedies.iter().any(|remedy| remedy.kind == kind)
    }

    /// Returns whether its repair opens ports on `node`, so that a transfer to it has not begun.
    pub(crate) fn opens_ports_of(&self, node: &NodeId) -> bool {
        let mut repairs = self.remedies.iter().filter_map(|remedy| remedy.repair.as_ref());
        repairs.any(|repair| matches!(repair.change, Change::OpenPorts { .. }) && repair.nodes.contains(node))
    }

    /// Returns whether its repair is an exact edit on `node`, which a start in progress has not read.
    pub(crate) fn edits_options_of(&self, node: &NodeId) -> bool {
        let mut repairs = self.remedies.iter().filter_map(|remedy| remedy.repair.as_ref());
        repairs.any(|repair| matches!(repair.change, Change::SetOption(_)) && repair.nodes.contains(node))
    }

    /// Returns whether its fix changes options or TLS files on `node`, which a start in progress has already read.
    pub(crate) fn needs_new_start_of(&self, node: &NodeId) -> bool {
        let is_read_at_start = |fix: &RemedyStep| match &fix.repair {
            Some(repair) => repair.takes_effect != TakesEffect::AtOnce,
            None => self.changes_tls_files || (fix.then.is_some() && (fix.option.is_some() || fix.edits_options)),
        };
        let mut fixes = self.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Fix);
        fixes.any(|fix| fix.nodes.contains(node) && is_read_at_start(fix))
    }

    /// Returns whether a repair of the fault changes a TLS file that the server on `node` must then load.
    pub(crate) fn replaces_tls_files_of(&self, node: &NodeId) -> bool {
        let mut repairs = self.remedies.iter().filter_map(|remedy| remedy.repair.as_ref());
        repairs.any(|repair| repair.takes_effect == TakesEffect::AfterTlsReload && repair.nodes.contains(node))
    }
}

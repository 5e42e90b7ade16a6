//! Plans the recovery of a cluster from the cluster model and a list of faults. It does no IO and runs nothing.
//!
//! [`ClusterState::from_model`] reads the state of each node, and [`Repairs::new`] adds what the faults demand. The
//! planner then orders the steps: stop further damage, confirm the cause, fix it, restore the primary component, rejoin
//! the nodes one at a time, and verify. It tracks the effect of each step, so a step whose precondition would be false is
//! never generated. Finally [`safety`] checks the steps against the state that came from the model alone. If the evidence
//! does not allow a safe plan, the plan ends with the steps that obtain the missing evidence or decision.
//!
//! This is the only generator of steps: `runbook`, `bootstrap`, `compare` and the FIX line all print its output.
//! [`bootstrap`] decides from which node a stopped cluster can be started.
//!
//! ```
//! use galera_rca_plan::state::{Condition, Node};
//! use galera_rca_plan::{Action, ClusterState, Repairs, plan};
//! use galera_rca_text::node_id::NodeId;
//!
//! let node = |name: &str, condition| Node { id: NodeId::new(name), condition, ..Node::default() };
//! let nodes = vec![node("db1", Condition::Member), node("db2", Condition::Down)];
//! let observed = ClusterState { nodes, ..ClusterState::default() };
//! let plan = plan(&observed, &Repairs::none(&observed)).expect("a plan");
//! assert!(plan.steps.iter().any(|step| step.action == Action::Start && step.on == "db2"));
//! ```

pub mod bootstrap;
mod command;
pub mod fault;
mod fix;
pub mod from_model;
mod generated;
mod guard;
pub mod host;
pub mod layout;
mod numbering;
mod placeholders;
mod planner;
pub mod procedure;
mod question;
mod repairs;
pub mod safety;
mod script;
mod shell;
mod short_plan;
mod sizes;
mod start_guard;
pub mod state;
mod steps;

pub use command::{Command, Line};
pub use fix::{FixOutline, OutlineItem, Pause, SuccessCheck, WayOut, collect_command, success_check};
use galera_rca_readiness::repair::{Change, Repair};
use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::{Placeholder, RunbookStage};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::timestamp::ReportTimestamp;
pub use generated::GeneratedOptions;
pub use guard::Guard;
pub use planner::{plan, unchecked_plan};
pub use question::Question;
pub use repairs::Repairs;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use sizes::describe_progress;
pub use start_guard::{ExpectedState, StartGuard, StoppedPeers};
pub use state::{ClusterState, OperatorChoices};

/// The steps that lead from the current state to a cluster in which all nodes are synced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Plan {
    /// The rank of the first diagnosis that the plan addresses. Absent if it only starts nodes.
    pub diagnosis: Option<usize>,
    pub title: String,
    /// The state of the nodes on which the plan is based.
    pub situation: String,
    /// The position of each node's data, and what is given up with each excluded node. Empty while a node is serving.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub positions: Vec<String>,
    /// The steps in brief, as the first screen shows it under FIX.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fix: Option<String>,
    /// The latest time that the evidence covers. The plan does not know what has happened since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evidence_end: Option<ReportTimestamp>,
    /// Says which platform the commands assume, if only the logs suggest it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assumption: Option<String>,
    /// Says where the commands are run, if that is not on the nodes that the steps name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workplace: Option<String>,
    /// The missing evidence that keeps the plan from reaching a repaired cluster. Empty if the plan is complete.
    pub obstacles: Vec<String>,
    /// The values that a person must insert into the commands.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub placeholders: Vec<Placeholder>,
    /// The steps, in the order in which they must be done.
    pub steps: Vec<Step>,
    /// The steps with which a person can go on where a step with `offers_continuation` asks for a new plan. They either keep
    /// the data of the recommended node, or are a bootstrap for which the person compares the positions. In that, the steps
    /// on the chosen node have the role `most-advanced`, and no nodes. Text formats print only that bootstrap, and
    /// otherwise end with the decision.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub continuation: Vec<Step>,
    /// The known repairs that must wait for the next plan, because this one ends with a decision or asks for evidence.
    /// They have no commands.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub postponed: Vec<Step>,
    /// Advice for after the recovery.
    pub prevention: Vec<String>,
    /// The nodes whose hosts `collect` could not reach. Not serialized.
    #[serde(skip)]
    pub unreached_hosts: Vec<NodeId>,
    /// Whether this is the result of [`Self::shortened`]. Not serialized.
    #[serde(skip)]
    pub is_short: bool,
}

impl Plan {
    /// Returns the node that the steps bootstrap, unless a decision or a request for evidence comes first.
    pub fn bootstrapped_node(&self) -> Option<&NodeId> {
        let is_decisive = |step: &&Step| matches!(step.action, Action::Bootstrap | Action::Decide | Action::Collect);
        let step = self.steps.iter().find(is_decisive)?;

        match &step.nodes[..] {
            [node] if step.action == Action::Bootstrap => Some(node),
            _ => None,
        }
    }

    /// Returns whether `continuation` is a manual bootstrap. Reports print only that kind, and end at a decision on data.
    fn has_manual_bootstrap(&self) -> bool {
        self.steps.iter().any(|step| step.offers_continuation && step.recommended.is_none())
    }
}

/// Returns what to do if one of `steps` fails and has no advice of its own. Reports print it once, after the steps.
pub fn default_branch(steps: &[Step]) -> Option<&Branch> {
    steps.iter().flat_map(|step| &step.branches).find(|branch| branch.is_default)
}

/// One step of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Step {
    /// The number under which FIX and the runbook list this action, starting at 1. Consecutive actions can share one.
    /// Absent in a branch, and for an action that belongs to the next plan.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub number: usize,
    /// Whether the other actions with the same number only prepare, check or complete this one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_purpose: bool,
    pub stage: RunbookStage,
    pub action: Action,
    /// The role of the nodes on which the step is done.
    pub role: NodeRole,
    /// The nodes on which the step is done. Empty if they are unknown, or if it is done on a workstation.
    pub nodes: Vec<NodeId>,
    /// Where to do the step, for display: the node names or a role. Empty if it is not done on a node.
    pub on: String,
    /// The state that the preceding steps have established, and that this step requires.
    pub precondition: Precondition,
    pub text: String,
    /// Sentences after `text` that only give reasons or details, which the short runbook leaves out.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub explanation: String,
    /// The commands to run on each of `nodes`, in order. Each works in a new shell. Empty if a person must carry out
    /// `text`.
    #[schemars(with = "Vec<String>")]
    pub run: Vec<Command>,
    /// Suggested text for an option file, or a suggested command, to review before use.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub paste: String,
    /// Commands that show how `text` is carried out, and that a person reviews and adapts. One on each line.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    #[schemars(with = "String")]
    pub example: Command,
    pub risk: Risk,
    /// What must be true before the next step, in words. May be empty.
    pub check: String,
    /// A test of `check` that a program can run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postcondition: Option<Postcondition>,
    /// The alternatives to this step. Their steps have no branches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub branches: Vec<Branch>,
    /// The change that the step makes, if it repairs a fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repair: Option<Repair>,
    /// Whether a person may go on with the plan's `continuation` where this step asks for a new plan.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offers_continuation: bool,
    /// For a decision, the node whose data is the usual choice. Not serialized.
    #[serde(skip)]
    pub recommended: Option<NodeId>,
    /// How FIX shows the step. Not serialized.
    #[serde(skip)]
    pub outline: Outline,
    /// The plain command with which FIX asks its `question`, if it is a safeguard. Not serialized.
    #[serde(skip)]
    pub guard: Option<Guard>,
    /// What keeps the step from erasing data, if it starts a data node as a joiner. Not serialized.
    #[serde(skip)]
    pub start_guard: Option<StartGuard>,
    /// The guard in its command, if it is a bootstrap. Not serialized.
    #[serde(skip)]
    pub stopped_peers: Option<StoppedPeers>,
    /// The sentences that FIX adds to a safeguard. Not serialized.
    #[serde(skip)]
    pub warning: String,
    /// Whether its commands need a temporary pod on the volume of its node. Not serialized.
    #[serde(skip)]
    pub needs_open_volume: bool,
    /// Whether it stops a server that is a member of a primary component. Not serialized.
    #[serde(skip)]
    pub stops_member: bool,
    /// Whether it opens the path between two nodes, which can connect any servers that run. Not serialized.
    #[serde(skip)]
    pub restores_link: bool,
    /// Whether it runs the server in order to recover its position. Not serialized.
    #[serde(skip)]
    pub runs_recovery: bool,
    /// Whether it removes a setting that makes every start of its nodes a bootstrap. Not serialized.
    #[serde(skip)]
    pub removes_bootstrap_setting: bool,
    /// The sentence that says where its edit must be repeated, if a tool generates the file. Not serialized.
    #[serde(skip)]
    pub lasting_change: Option<String>,
    /// Whether it runs a deployment tool, which generates the option files again. Not serialized.
    #[serde(skip)]
    pub runs_play: bool,
    /// The program or package that it installs with the package manager. Not serialized.
    #[serde(skip)]
    pub installs: Option<String>,
    /// The nodes that it bans before it makes its change, so that the change cannot let them rejoin. Not serialized.
    #[serde(skip)]
    pub banned_nodes: Vec<NodeId>,
    /// What the step finds out about the server on each of its nodes. It fails unless the answer is yes. Not serialized.
    #[serde(skip)]
    pub question: Option<Question>,
    /// What the step is about, if its action and its nodes do not identify it. Not serialized.
    #[serde(skip)]
    pub subject: Option<Subject>,
}

/// What a repair or an inspection is about. The planner uses it to recognize work that is already planned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The instruction of a rule or of a check of the node's files.
    Remedy(Change),
    /// The unknown reason why a node is out of the cluster.
    Absence,
    /// A setting in the options that makes every start a bootstrap.
    BootstrapSetting(host::BootstrapSetting),
    /// `--wsrep-new-cluster` in the command of a container.
    BootstrapFlag,
    /// Whatever made the last start a bootstrap, if the evidence does not show it.
    UnknownBootstrapSetting,
    /// Where a node keeps its data, if the evidence does not show that.
    Layout,
    /// The files in the directories of a server that are not its own, and that an SST would delete.
    ForeignFiles,
    /// The tables that a node has after an SST.
    Tables,
    /// What the only log cannot show, and a collection from all nodes can.
    Evidence,
    /// The start of a pod that its operator or chart will make.
    RestartByOwner,
    /// The bootstrap of a pod that its operator would make.
    BootstrapByOwner,
    /// The procedure with which the owner of the pods bootstraps one.
    RecoveryByOwner,
}

/// How FIX shows a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Outline {
    /// The step only prepares, checks or cleans up after another one.
    #[default]
    Omitted,
    /// The whole text of the step.
    Text,
    /// A sentence in which `{nodes}` stands for the nodes of consecutive steps.
    Phrase(&'static str),
    /// A shorter form of the text.
    Sentence(String),
    /// A clause that must be true before the next action, such as `{nodes} {is} not Primary`. `{is}` and `{has}` stand for
    /// those verbs in the number of the nodes. Where FIX has commands, the [`Guard`] of the step replaces it.
    Safeguard(&'static str),
}

impl Step {
    /// Iterates over its commands, its postcondition and its example, without those of its branches.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.run.iter().chain(self.postcondition.iter().map(|check| &check.run)).chain([&self.example])
    }

    /// Returns the words that precede `check`. The check of a cause describes the fault, which nobody should wait for.
    pub fn check_lead_in(&self) -> &'static str {
        if self.confirms_cause() { "The cause is confirmed if" } else { "Continue when" }
    }

    /// Returns whether `check` describes the output of a fault.
    fn confirms_cause(&self) -> bool {
        let has_test = !self.check.is_empty() && self.postcondition.is_none();
        self.action == Action::Inspect && has_test && self.role != NodeRole::Member
    }

    /// Returns `text`, followed by the explanation if there is one.
    pub fn explained_text(&self) -> String {
        if self.explanation.is_empty() { self.text.clone() } else { format!("{} {}", self.text, self.explanation) }
    }

    /// Iterates over the branches that are specific to this step.
    pub fn own_branches(&self) -> impl Iterator<Item = &Branch> {
        self.branches.iter().filter(|branch| !branch.is_default)
    }
}

/// A read-only command, and the output that shows that a step has succeeded on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Postcondition {
    #[schemars(with = "String")]
    pub run: Command,
    /// Words that must all appear in the output, delimited by white space.
    pub expected_words: Vec<String>,
    /// Words that must not appear in the output.
    pub forbidden_words: Vec<String>,
}

/// An alternative to a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Branch {
    /// When to take the branch, and any instruction that needs no steps.
    pub text: String,
    /// True if the branch is taken when the step's command or postcondition fails. Otherwise a person decides.
    pub on_failure: bool,
    /// True for the branch that all steps take on failure unless they have their own.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_default: bool,
    /// The steps of the branch. Unless the last one is `collect`, the plan then continues after the branching step. If
    /// one of them fails, the default branch is taken.
    pub steps: Vec<Step>,
    /// How many steps after the branching step are left out if the branch is taken.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub skips: usize,
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

/// What a step does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Avoids something that would make the outage worse.
    Protect,
    /// Makes a server read-only.
    StopWrites,
    /// Writes the rows of a running server, or of a copy of its data, to a file.
    Dump,
    /// Copies the files of a stopped server.
    CopyData,
    /// Compares such a copy with the original.
    VerifyCopy,
    /// Shows how two sets of data differ.
    Compare,
    /// Starts a temporary pod on the volume of a stopped server.
    OpenVolume,
    /// Deletes that pod.
    CloseVolume,
    /// Examines a node without changing it.
    Inspect,
    /// Leaves a decision about data to a person.
    Decide,
    /// Removes a cause.
    Fix,
    ReloadTls,
    Stop,
    /// Empties the data directory, which forces an SST. The files are renamed or, with the precondition
    /// `data-expendable`, deleted.
    MoveDataAside,
    /// Logs the position of a stopped server's data.
    RecoverPosition,
    /// Sets `safe_to_bootstrap: 1`.
    MarkSafe,
    /// Starts a stopped server as a new primary component.
    Bootstrap,
    /// Makes a running non-primary component primary with `pc.bootstrap`.
    ForcePrimary,
    Start,
    Restart,
    /// Waits until nodes are synced.
    Wait,
    /// Applies saved rows to the cluster.
    Merge,
    Verify,
    /// Collects new evidence for the next plan.
    Collect,
}

impl Action {
    /// Returns how FIX shows a step with this action, unless the step says otherwise.
    fn outline(self) -> Outline {
        Outline::Phrase(match self {
            Self::StopWrites => "Keep clients away from {nodes}.",
            Self::ReloadTls => "Reload the TLS files on {nodes}.",
            Self::Stop => "Stop {nodes}.",
            Self::MoveDataAside => "Save and clear the data of {nodes} for an SST.",
            Self::RecoverPosition => "Recover the last committed position of {nodes}.",
            Self::Bootstrap => "Bootstrap {nodes}.",
            Self::ForcePrimary => "Make {nodes} primary with pc.bootstrap.",
            Self::Start => "Start {nodes}.",
            Self::Restart => "Restart {nodes}.",
            Self::Wait => "Wait for {nodes} to join.",
            Self::Merge => "Recover any rows that only {nodes} had.",
            Self::Fix | Self::Decide | Self::Collect => return Outline::Text,
            Self::Protect | Self::Inspect | Self::Compare | Self::Verify | Self::MarkSafe => return Outline::Omitted,
            Self::Dump => "Dump the data of {nodes}.",
            Self::CopyData | Self::VerifyCopy | Self::OpenVolume | Self::CloseVolume => {
                return Outline::Omitted;
            }
        })
    }

    /// Returns whether the action changes a server, its files or its configuration.
    pub fn is_change(self) -> bool {
        use Action::{Collect, Compare, Decide, Inspect, Protect, Verify, VerifyCopy, Wait};
        !matches!(self, Protect | Compare | Inspect | Decide | Wait | Verify | VerifyCopy | Collect)
    }
}

/// The role of a node in a step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NodeRole {
    /// The node at fault.
    Faulty,
    /// The node on the other side of a connection.
    Peer,
    Joiner,
    Donor,
    /// A node that lost an inconsistency vote.
    Outvoted,
    /// A node whose history differs from that of the cluster.
    Diverged,
    /// The node from which the primary component is restored.
    MostAdvanced,
    /// A running member.
    Member,
    Every,
    /// No node: the step is done on a workstation, or its text says where.
    #[default]
    Operator,
}

/// The state that a step requires.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Precondition {
    #[default]
    None,
    /// The server runs on the step's nodes.
    NodeRunning,
    /// The server does not run on the step's nodes.
    NodeStopped,
    /// The server does not run on the step's nodes, and a verified copy or the cluster has all of their data.
    DataExpendable,
    /// No server runs on any node.
    AllStopped,
    PrimaryComponent,
    NoPrimaryComponent,
    /// The node is the only member, and all other servers are stopped.
    OnlyMember,
}

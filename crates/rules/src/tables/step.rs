//! The types for the steps of procedures for planned work.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::schema::Risk;

/// One step of a runbook or procedure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunbookStep {
    pub stage: RunbookStage,
    pub text: String,
    /// Where to perform the step: a node name, or `peer`, `donor`, `joiner`, `every` or `client`. Empty if it is not
    /// specific to a node.
    pub on: String,
    /// The commands to run, in order.
    pub run: Vec<String>,
    /// What must be true before continuing with the next step. Empty if there is nothing to check.
    pub check: String,
    pub risk: Risk,
    /// What the step does with the data of a node. The planner then supplies its commands, from the node's layout.
    #[serde(default, skip_serializing)]
    #[schemars(skip)]
    pub task: Option<DataTask>,
}

/// Work that can change or erase the data of a node, whose commands the planner writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DataTask {
    /// Checks the space, saves the data and clears it. The planner's steps replace this one, whose text precedes theirs.
    Save,
    /// Gives the restored files to the server's user.
    SetOwner,
    /// Opens a client on a copy of the save.
    Read,
    /// Starts a server behind `check --before-restart`.
    Start,
    /// Starts a server whose position an earlier step has compared or written, if `grastate.dat` has a state UUID.
    StartWithState,
    /// Starts a server if an earlier step has cleared its data.
    StartCleared,
    /// Runs the step's first command, which is a bootstrap, only if no other node accepts a connection to its group port.
    Bootstrap,
}

/// The stages of a runbook, in execution order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RunbookStage {
    /// Prevent further damage.
    Isolate,
    /// Confirm the diagnosed cause.
    Confirm,
    Fix,
    /// Bring the nodes back, one at a time.
    Rejoin,
    /// Check that the cluster is complete and healthy.
    Verify,
}

/// A step-by-step procedure for planned work, such as a rolling upgrade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Procedure {
    /// The name used on the command line.
    pub id: String,
    pub title: String,
    /// When to use the procedure.
    pub when: String,
    /// The rules and configuration checks whose diagnoses the procedure fixes.
    pub rules: Vec<String>,
    /// The placeholders in the commands.
    #[serde(default, rename = "placeholder", skip_serializing_if = "Vec::is_empty")]
    pub placeholders: Vec<Placeholder>,
    /// Whether the procedure changes the data of only one node, so that it accepts the evidence of only that node.
    #[serde(default, skip_serializing)]
    #[schemars(skip)]
    pub is_for_one_node: bool,
    #[serde(rename = "step")]
    pub steps: Vec<RunbookStep>,
}

/// A value that a person must insert into commands, where it is written as `<name>`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Placeholder {
    pub name: String,
    /// What the value is, as a noun phrase.
    pub meaning: String,
    /// The read-only command that shows the value.
    pub run: String,
}

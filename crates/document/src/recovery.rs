//! What a recovery plan needs to know about a remedy step or an inconsistency. None of it is in the JSON form of a document.

use galera_rca_plan::fault::DataDifference;
use galera_rca_readiness::repair::Repair;
use galera_rca_rules::schema::{FollowUp, RemedyKind, StepTarget};
use galera_rca_text::fill::CommandValues;

use crate::data::DataStatement;
use crate::incident::KeyEvent;

/// What made the nodes differ, for the chain, the answer about the data and the plan.
#[derive(Clone, Debug, Default)]
pub struct InconsistencyOrigin {
    /// The events with which the chain begins. Each is the cause of the next, and the last one that of a vote.
    pub events: Vec<KeyEvent>,
    /// What is at risk, if the positions of the nodes cannot show that.
    pub data: Option<DataStatement>,
    pub difference: DataDifference,
}

/// How a recovery plan uses a remedy step.
#[derive(Clone, Debug, Default)]
pub struct RemedyDetail {
    pub kind: RemedyKind,
    /// The repair of the obstacle that the step removes, if the files show one.
    pub repair: Option<Repair>,
    /// The start or restart that follows the step.
    pub then: Option<FollowUpDetail>,
    /// Whether the step needs a primary component.
    pub is_online: bool,
    /// Whether the server must be stopped for it.
    pub is_offline: bool,
    /// The templates of the commands for a root shell on a systemd host.
    pub run: Vec<String>,
    /// The templates of commands that a person reviews and adapts.
    pub example: Vec<String>,
    /// The captured values that `run` and `example` refer to.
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

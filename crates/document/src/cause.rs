//! The entries of CAUSE: one for each independent fault.

use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::incident::KeyEvent;

/// An independent fault that is in force, or the trigger of an incident that is over.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Cause {
    /// The nodes that have the fault, sorted by name.
    pub nodes: Vec<NodeId>,
    /// The rank of the diagnosis that has the evidence and the repair. Absent if events or states are all that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<usize>,
    /// The ranks of the other diagnoses of the same fault, such as those of further nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_diagnoses: Vec<usize>,
    /// The events in which the fault consists, oldest first, such as the deaths in one power failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<KeyEvent>,
    /// True if servers were started without a bootstrap while there was no primary component to join.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_bootstrap: bool,
    /// The fault in complete sentences. It follows `events`, and is empty if those tell all of it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub statement: String,
    /// The number of the step of FIX that repairs the fault, if the files show that repair.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fix_step: Option<usize>,
}

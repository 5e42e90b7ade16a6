//! The observations that may point to the cause of a failure that no rule explains.

use galera_rca_text::node_id::{NodeId, NodeList};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Evidence;

/// An observation with its source. It is not a cause, and it never has the value of a secret.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Lead {
    pub kind: LeadKind,
    /// The nodes on which it was observed.
    pub nodes: Vec<NodeId>,
    /// The observation in one or two sentences. Empty for an unusual line, which `source` quotes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub statement: String,
    /// The line that shows it. Absent if it follows from the absence of a line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<Evidence>,
}

/// The method that has found a [`Lead`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LeadKind {
    /// Two facts cannot both be true of a healthy node.
    Contradiction,
    /// The line is among the first of the failed operation that healthy servers do not log.
    UnusualLine,
    /// Something has changed since the last good start of the node.
    Change,
    /// The node differs from its peers, or all nodes differ from the defaults.
    Difference,
}

impl Lead {
    /// Returns the lead as one line of text, which ends with its source.
    pub fn summary(&self) -> String {
        let place = self.source.as_ref().map(|line| format!(" ({}:{})", line.input, line.line)).unwrap_or_default();
        match self.source.as_ref().filter(|_| self.statement.is_empty()) {
            Some(line) => format!("{} logged: {}{place}", NodeList::from_iter(&self.nodes), line.text),
            None => format!("{}{place}", self.statement),
        }
    }
}

//! The log lines around the evidence of a ticket.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Consecutive lines from one input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Excerpt {
    pub input: String,
    pub node: String,
    pub lines: Vec<ExcerptLine>,
}

/// One line of an excerpt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExcerptLine {
    pub line: u64,
    /// The text of the line, with control characters escaped. Long lines are truncated.
    pub text: String,
    /// The ranks of the diagnoses that cite this line as evidence.
    pub proves: Vec<usize>,
}

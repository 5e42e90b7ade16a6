//! A long log divided by time.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::document::moment::Moment;

/// One incident: a root cause and what came with it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Incident {
    /// 1 is the first one in time.
    pub number: usize,
    /// In the time of the cluster; missing where the lines carry no time.
    pub from: Option<Moment>,
    pub to: Option<Moment>,
    /// Rank of the diagnosis that is its root.
    pub root: usize,
    pub title: String,
    /// Ranks of all diagnoses in it, the root first.
    pub diagnoses: Vec<usize>,
    /// Nodes that printed any of it.
    pub nodes: Vec<String>,
    /// Symptoms that are folded under its causes.
    pub symptoms: u64,
}

//! The conclusions of the planner that reports show.

use std::collections::BTreeMap;

use galera_rca_plan::FixOutline;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What the planner has concluded about the cluster besides its steps.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RecoverySummary {
    /// True if `galera-rca runbook` prints steps for this evidence.
    pub has_plan: bool,
    /// True if the files of some node would keep it from starting or joining.
    pub has_obstacles: bool,
    /// The data node that left service last, if it was then the only one in its primary component.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_member: Option<NodeId>,
    /// The node that Pacemaker keeps bootstrapping and stopping. No other node has the writes of those runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_bootstrap_loop: Option<NodeId>,
    /// The nodes that an unfinished SST has left without data. Empty while the log of a member shows it in service.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub emptied_by_sst: Vec<NodeId>,
    /// What FIX would show if the diagnosis with this rank were the headline. Only `follow` asks for these.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub fix_by_rank: BTreeMap<usize, FixOutline>,
    /// The remedies whose repairs the first screen has, each as the rank of its diagnosis and its zero-based index there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remedies_in_fix: Vec<(usize, usize)>,
}

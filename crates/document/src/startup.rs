//! The answer of `check` to the question whether a node will start and join its cluster.

use galera_rca_rules::tables::StartupOutcome;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What will happen when a node starts with the checked option files.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StartupForecast {
    pub node: NodeId,
    pub outcome: StartupOutcome,
    /// The id of the diagnosis that decides the outcome. Absent if the outcome is not caused by a problem.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The outcome and its reason, as a headline.
    pub summary: String,
    /// A sentence about the server versions and inputs on which the forecast is based.
    pub scope: String,
}

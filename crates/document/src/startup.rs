//! The answer of `check` to the question whether a node will start and join its cluster.

use galera_rca_rules::tables::StartupOutcome;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Document, Verdict};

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

impl Document {
    /// Returns the forecasts that a report starts with, worst first. Returns none if they are all good although the
    /// verdict is not, because they would hide the real problem.
    pub fn startup_headlines(&self) -> &[StartupForecast] {
        let is_all_good = self.startup.iter().all(|forecast| forecast.outcome == StartupOutcome::Joins);
        if is_all_good && matches!(self.verdict, Verdict::Failure | Verdict::Unknown) { &[] } else { &self.startup }
    }
}

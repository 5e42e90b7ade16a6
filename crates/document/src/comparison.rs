//! The scope of a comparison of nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What `galera-rca compare` has compared. Only what is listed in `compared`, and has no diagnosis, is known to be equal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ComparisonScope {
    /// The nodes that answered.
    pub nodes: Vec<String>,
    /// The topics that were compared completely on all of these nodes, such as `accounts`.
    pub compared: Vec<String>,
    /// The number of tables whose rows were compared completely.
    pub tables: u64,
    /// The number of rows that were read from each node.
    pub rows: u64,
    /// The nodes, topics, tables and ranges that were not compared. `missing_evidence` gives the reasons.
    pub not_compared: Vec<String>,
    /// Every object that differs or is unsafe. A diagnosis names only the first few.
    #[serde(default)]
    pub differences: Vec<DifferingObject>,
}

/// A table, account or setting, with everything that one rule has found about it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DifferingObject {
    /// The id of the rule, as in the diagnoses.
    pub rule: String,
    /// The name of the object, such as `shop.orders`.
    pub object: String,
    /// The number of `items`. For `--rows`, this is the number of rows that differ.
    pub count: u64,
    pub items: Vec<Difference>,
}

/// One row or definition that differs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Difference {
    /// The key of the row, such as `id=7`. Absent for a definition, and in a redacted report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Which node has which version, as in `row id=7: present on db1, db2; missing on db3`.
    pub detail: String,
}

impl ComparisonScope {
    /// Returns the headline for a comparison that has found no difference.
    pub fn headline(&self) -> String {
        let nodes = self.nodes.join(", ");
        match (self.nodes.len(), self.not_compared.len()) {
            (0 | 1, _) => "Nothing was compared, because fewer than two nodes responded".to_owned(),
            (_, 0) => format!("No differences found between {nodes}"),
            _ => format!("No differences found between {nodes}, but not everything was compared"),
        }
    }

    /// Returns a sentence that lists what was compared.
    pub fn summary(&self) -> String {
        let topics = if self.compared.is_empty() { "nothing".to_owned() } else { self.compared.join(", ") };
        match (self.tables, self.rows) {
            (0, 0) => format!("Compared: {topics}. No rows were compared (see --rows)."),
            (tables, rows) => format!("Compared: {topics}. Tables compared row by row: {tables} ({rows} rows)."),
        }
    }
}

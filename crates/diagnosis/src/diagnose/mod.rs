//! Turns collected logs into ranked diagnoses. It does no IO, reads no clock and cannot fail.
//!
//! A burst of matching lines that meets its rule's conditions becomes a [`finding`]. Findings that are consequences of
//! others are folded under their cause ([`folding`]). The remaining findings become diagnoses, with the rule text
//! filled in ([`assemble`]). Each of these steps asks the [`ClusterModel`] which outage a line belongs to.

pub mod answers;
pub(crate) mod assemble;
pub(crate) mod blame;
mod causality;
pub mod commands;
pub(crate) mod coverage;
pub(crate) mod diagnosis;
pub mod fill;
pub mod finding;
pub(crate) mod folding;
pub mod guess;
pub mod highlight;
pub mod history;
pub(crate) mod incident;
mod interval_index;
mod merge;
pub(crate) mod missing;
mod node_state;
pub(crate) mod operations;
pub(crate) mod platform_detection;
mod provider_plugin;
pub mod quote;
mod recovery;
mod releases;
pub mod runnable;
#[cfg(test)]
mod tests;
pub(crate) mod title;
mod trace;
mod transfer_peers;
mod values;

use causality::Causality;
use finding::LogTopology;
use galera_rca_document::{Document, ToolInfo};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::log::Log;
use galera_rca_rules::table::RuleTable;

/// Analyzes the logs and returns the complete document, including the cluster history.
pub fn diagnose(table: &RuleTable, logs: &[Log], tool: ToolInfo) -> Document {
    let mut model = ClusterModel::new(logs);
    let document = diagnose_without_history(table, &mut model, tool);
    Document { history: history::build_history(&model), ..document }
}

/// Analyzes the logs of `model` like [`diagnose`] but omits the cluster history, which takes most of the time and does
/// not affect any diagnosis. The exits of server processes that only rules recognize are added to the model.
pub fn diagnose_without_history(table: &RuleTable, model: &mut ClusterModel<'_>, tool: ToolInfo) -> Document {
    let nodes = LogTopology::new(model.logs());
    let findings = finding::evaluate_rules(table, model, &nodes);
    let exits = node_state::collect_exit_evidence(table, model.logs(), &findings);
    node_state::record_exits(model, &exits);
    let causality = Causality::new(table, model, &findings);
    let parents = folding::fold(&causality, &nodes);
    assemble::build_document(&causality, &parents, node_state::node_states(model, &exits), tool)
}

//! Answers the question whether a node will start and join its cluster, from the findings about its configuration.

use galera_rca_document::printable::printable;
use galera_rca_document::startup::StartupForecast;
use galera_rca_node::configuration::table::{OptionTable, tables_for};
use galera_rca_readiness::Stage;
use galera_rca_readiness::joining::unchecked_facts;
use galera_rca_rules::tables::{StartupOutcome, config_check};

use super::{CheckFinding, NodeConfig};
use crate::diagnose::commands::checks::Placeholders;
use galera_rca_readiness::configuration::options::join_series;

/// Returns the forecast for one of `nodes`. `findings` may include those of other nodes.
///
/// Returns `None` if the server is not MariaDB, or if the Galera settings may be in a file that was not provided.
pub(crate) fn forecast(node: &NodeConfig, nodes: &[NodeConfig], findings: &[CheckFinding]) -> Option<StartupForecast> {
    let tables = tables_for(node.series());
    let mut outcome = if node.is_galera_enabled() { StartupOutcome::Joins } else { StartupOutcome::NotGalera };
    let mut reason = None;
    let only_fails_transfer =
        |finding: &CheckFinding| finding.obstacle.as_ref().is_some_and(|obstacle| obstacle.blocks == Stage::Transfer);
    for finding in findings {
        let own = finding.startup_outcome().filter(|_| finding.node.contains(&node.name));
        let Some(other) = own.or(finding.keeps_out.contains(&node.name).then_some(StartupOutcome::DoesNotJoin)) else {
            continue;
        };
        if other > outcome
            || (other == outcome && reason.is_some_and(only_fails_transfer) && !only_fails_transfer(finding))
        {
            (outcome, reason) = (other, Some(finding));
        }
    }
    let is_complete = node.configuration.not_provided.is_empty();
    if tables.is_empty() || (outcome == StartupOutcome::NotGalera && !is_complete) {
        return None;
    }
    let name = printable(node.name.as_bytes());
    let name = if name == "this node" { "This node" } else { &name };
    let mut summary = match outcome {
        StartupOutcome::Joins if node.is_collected() => {
            format!("{name}: found no obstacle to its start, connection or state transfer")
        }
        StartupOutcome::DoesNotJoin if reason.is_some_and(only_fails_transfer) => {
            format!("{name} will start and connect, but will not get state")
        }
        StartupOutcome::Joins => format!("{name} will start and can join the cluster"),
        StartupOutcome::MayNotJoin => format!("{name} will start, but may not join the cluster"),
        StartupOutcome::MayNotStart => format!("{name} may not start"),
        StartupOutcome::NotGalera => format!("{name} will not join a cluster: this is not a Galera configuration"),
        StartupOutcome::DoesNotJoin => format!("{name} will start, but will not join the cluster"),
        StartupOutcome::Standalone => format!("{name} will start standalone and will not join the cluster"),
        StartupOutcome::DoesNotStart => format!("{name} will not start"),
    };
    if let Some(finding) = reason {
        summary = format!("{summary}: {}", finding.render_text(&config_check(finding.check_id)?.title));
    }
    let series = join_series(tables.iter().map(OptionTable::series), "and");
    let versions = match node.series() {
        Some(own) if own.to_string() != series => format!("MariaDB {series} (the closest match for {own})"),
        _ => format!("MariaDB {series}"),
    };
    let unchecked = if is_complete { "The data directory" } else { "Some included files, the data directory" };
    let scope = if node.is_collected() || node.is_local {
        format!(
            "Checked against the options of {versions}. Not checked: {}.",
            printable(unchecked_facts(nodes).join(", ").as_bytes())
        )
    } else {
        format!("Checked against the options of {versions}. {unchecked} and the network were not checked.")
    };
    Some(StartupForecast {
        node: printable(node.name.as_bytes()),
        outcome,
        rule: reason.map(|finding| finding.check_id.to_owned()),
        summary,
        scope,
    })
}

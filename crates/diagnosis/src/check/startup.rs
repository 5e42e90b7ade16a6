//! Answers the question whether a node will start and join its cluster, from the findings about its configuration.
//!
//! [`decide`] makes every decision and returns a [`Decision`]. The sentences are written from that value alone.

use galera_rca_document::printable::printable;
use galera_rca_document::startup::StartupForecast;
use galera_rca_log::parse::version::Series;
use galera_rca_node::configuration::table::{OptionTable, tables_for};
use galera_rca_readiness::Stage;
use galera_rca_readiness::joining::unchecked_facts;
use galera_rca_rules::tables::maintenance::Product;
use galera_rca_rules::tables::{ConfigCheck, StartupOutcome, config_check};

use super::{CheckFinding, NodeConfig};
use crate::write::commands::checks::Placeholders;
use galera_rca_readiness::configuration::options::join_series;
use galera_rca_text::node_id::NodeId;

/// The forecast for one node, before it is put into words. Only the node is escaped.
struct Decision<'a> {
    node: NodeId,
    verdict: Verdict,
    /// The finding that determines the verdict, and its check.
    reason: Option<(&'a CheckFinding, &'static ConfigCheck)>,
    /// The release series of the node, if it is known.
    series: Option<Series>,
    /// The product, if it is not the one that the tables describe.
    other_product: Option<Product>,
    /// The option tables against which the node was checked.
    tables: &'static [OptionTable],
    unchecked: Unchecked,
}

/// The outcome of a start, and the two cases in which more is known than the outcome says.
#[derive(Clone, Copy)]
enum Verdict {
    /// The node joins, and the checks have also covered what was collected from its host.
    NoObstacleFound,
    /// The node joins as far as the checks know its product.
    NoObstacleInClusterSettings,
    /// The node does not join, but only its state transfer fails.
    GetsNoState,
    Plain(StartupOutcome),
}

/// What the checks could not cover.
enum Unchecked {
    /// The host was examined, except for these facts.
    Facts(Vec<String>),
    /// Only the option files were examined.
    Host,
    /// Only the option files were examined, and some that they include were not provided.
    HostAndIncludedFiles,
}

/// Returns the forecast for one of `nodes`. `findings` may include those of other nodes.
///
/// Returns `None` if the Galera settings may be in a file that was not provided.
pub(crate) fn forecast(node: &NodeConfig, nodes: &[NodeConfig], findings: &[CheckFinding]) -> Option<StartupForecast> {
    let decision = decide(node, nodes, findings)?;
    Some(StartupForecast {
        node: decision.node.clone(),
        outcome: decision.verdict.outcome(),
        rule: decision.reason.map(|(finding, _)| finding.check_id.to_owned()),
        summary: write_summary(&decision),
        scope: write_scope(&decision),
    })
}

/// Decides what the start of `node` will lead to. Returns `None` if the inputs do not allow a forecast.
fn decide<'a>(node: &'a NodeConfig, nodes: &[NodeConfig], findings: &'a [CheckFinding]) -> Option<Decision<'a>> {
    let series = node.series();
    let tables = tables_for(series);
    let (outcome, finding) = worst_outcome(node, findings);
    let has_all_files = node.configuration.not_provided.is_empty();
    let lacks_tables = tables.is_empty() && node.other_product().is_none();
    if lacks_tables || (outcome == StartupOutcome::NotGalera && !has_all_files) {
        return None;
    }

    let verdict = match outcome {
        StartupOutcome::Joins if node.other_product().is_some() => Verdict::NoObstacleInClusterSettings,
        StartupOutcome::Joins if node.is_collected() => Verdict::NoObstacleFound,
        StartupOutcome::DoesNotJoin if finding.is_some_and(only_fails_transfer) => Verdict::GetsNoState,
        _ => Verdict::Plain(outcome),
    };
    let reason = match finding {
        Some(finding) => Some((finding, config_check(finding.check_id)?)),
        None => None,
    };

    let unchecked = if node.is_collected() || node.is_local {
        Unchecked::Facts(unchecked_facts(nodes))
    } else if has_all_files {
        Unchecked::Host
    } else {
        Unchecked::HostAndIncludedFiles
    };
    Some(Decision {
        node: NodeId::new(&node.name),
        verdict,
        reason,
        series,
        other_product: node.other_product(),
        tables,
        unchecked,
    })
}

/// Returns the worst outcome for `node`, and the first finding that leads to it. Among findings with the same outcome,
/// one that only fails the state transfer gives way to any other.
fn worst_outcome<'a>(node: &NodeConfig, findings: &'a [CheckFinding]) -> (StartupOutcome, Option<&'a CheckFinding>) {
    let mut worst = if node.is_galera_enabled() { StartupOutcome::Joins } else { StartupOutcome::NotGalera };
    let mut reason: Option<&CheckFinding> = None;
    for finding in findings {
        let Some(outcome) = outcome_for(node, finding) else { continue };
        let fails_earlier = reason.is_some_and(only_fails_transfer) && !only_fails_transfer(finding);
        if outcome > worst || (outcome == worst && fails_earlier) {
            worst = outcome;
            reason = Some(finding);
        }
    }
    (worst, reason)
}

/// Returns the outcome that `finding` has for `node`, or `None` if it does not affect the start of that node.
fn outcome_for(node: &NodeConfig, finding: &CheckFinding) -> Option<StartupOutcome> {
    let id = NodeId::new(&node.name);
    match finding.startup_outcome() {
        Some(outcome) if finding.node.contains(&id) => Some(outcome),
        _ => finding.keeps_out.contains(&id).then_some(StartupOutcome::DoesNotJoin),
    }
}

fn only_fails_transfer(finding: &CheckFinding) -> bool {
    finding.obstacle.as_ref().is_some_and(|obstacle| obstacle.blocks == Stage::Transfer)
}

impl Verdict {
    fn outcome(self) -> StartupOutcome {
        match self {
            Self::NoObstacleFound | Self::NoObstacleInClusterSettings => StartupOutcome::Joins,
            Self::GetsNoState => StartupOutcome::DoesNotJoin,
            Self::Plain(outcome) => outcome,
        }
    }
}

/// Writes the verdict, followed by its reason.
fn write_summary(decision: &Decision<'_>) -> String {
    let name = if decision.node == "this node" { "This node" } else { decision.node.name() };

    let verdict = match decision.verdict {
        Verdict::NoObstacleFound => format!("{name}: found no obstacle to its start, connection or state transfer"),
        Verdict::NoObstacleInClusterSettings => format!("{name}: found no obstacle in its cluster settings"),
        Verdict::GetsNoState => format!("{name} will start and connect, but will not get state"),
        Verdict::Plain(outcome) => format!("{name} {}", describe_outcome(outcome)),
    };
    match decision.reason {
        Some((finding, check)) => format!("{verdict}: {}", finding.render_text(&check.title)),
        None => verdict,
    }
}

/// Returns the predicate of a sentence whose subject is the node.
fn describe_outcome(outcome: StartupOutcome) -> &'static str {
    match outcome {
        StartupOutcome::Joins => "will start and can join the cluster",
        StartupOutcome::MayNotJoin => "will start, but may not join the cluster",
        StartupOutcome::MayNotStart => "may not start",
        StartupOutcome::NotGalera => "will not join a cluster: this is not a Galera configuration",
        StartupOutcome::DoesNotJoin => "will start, but will not join the cluster",
        StartupOutcome::Standalone => "will start standalone and will not join the cluster",
        StartupOutcome::DoesNotStart => "will not start",
    }
}

/// Writes what was checked and what was not.
fn write_scope(decision: &Decision<'_>) -> String {
    let checked = join_series(decision.tables.iter().map(OptionTable::series), "and");
    let versions = match decision.series {
        Some(actual) if actual.to_string() != checked => format!("MariaDB {checked} (the closest match for {actual})"),
        _ => format!("MariaDB {checked}"),
    };

    let unchecked = match &decision.unchecked {
        Unchecked::Facts(facts) => format!("Not checked: {}.", printable(facts.join(", ").as_bytes())),
        Unchecked::Host => "The data directory and the network were not checked.".to_owned(),
        Unchecked::HostAndIncludedFiles => {
            "Some included files, the data directory and the network were not checked.".to_owned()
        }
    };
    match decision.other_product {
        Some(product) => {
            format!("This is {product}, so its server options and SST settings were not checked. {unchecked}")
        }
        None => format!("Checked against the options of {versions}. {unchecked}"),
    }
}

//! Stage 6: evaluates the rules against the logs.
//!
//! A burst of matching lines that meets its rule's conditions is a [`rule_match`]. This is the last stage that changes
//! the model, so all later queries see all evidence.

pub(crate) mod blame;
pub(crate) mod causality;
pub(crate) mod exits;
pub(crate) mod interval_index;
pub(crate) mod progress;
pub(crate) mod resolution;
pub mod rule_match;
pub(crate) mod series;
pub(crate) mod trace;

use std::collections::BTreeSet;

use exits::ExitsByNode;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::live::LiveObservation;
use galera_rca_rules::schema::Role;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;
use rule_match::{LogTopology, RuleMatch, evaluate_rules};

/// The result of evaluating the rules.
pub(crate) struct MatchedRules<'a> {
    pub matches: Vec<RuleMatch>,
    pub topology: LogTopology,
    pub exits: ExitsByNode<'a>,
}

/// Evaluates the rules, and completes `model` with the exits that only they recognize and with the live `observations`.
/// `is_caused_by_collection` selects the matches whose lines `collect` has provoked itself, which are left out.
pub(crate) fn match_rules<'a>(
    table: &RuleTable,
    model: &mut ClusterModel<'a>,
    observations: &'a [LiveObservation],
    is_caused_by_collection: impl Fn(&ClusterModel<'_>, &RuleMatch) -> bool,
) -> MatchedRules<'a> {
    let topology = LogTopology::new(model.logs());
    let evaluate = |model: &ClusterModel<'_>| {
        let mut matches = evaluate_rules(table, model, &topology);
        matches.retain(|found| !is_part_of_installation(found, model) && !is_caused_by_collection(model, found));
        remove_unused_arbitrators(&mut matches, table, model);
        matches
    };
    let mut matches = evaluate(model);

    let losses_by_death = (!observations.is_empty()).then(|| model.count_quorum_losses_by_death());
    let exits = exits::collect_exit_evidence(table, model, &matches);
    exits::record_exits(model, &exits);
    model.observe(observations);
    let has_new_recoveries = model.observe_recoveries();

    // To its peers, a killed container looks like a network partition. Only its own state shows the difference.
    let has_new_deaths = losses_by_death.is_some_and(|count| count < model.count_quorum_losses_by_death());
    let has_new_weights = model.nodes().any(|node| node.live.configured_weight.is_some_and(|weight| weight != 1));
    if has_new_deaths || has_new_recoveries || (has_new_weights && !model.quorum_losses().is_empty()) {
        model.derive_events_again(table);
        matches = evaluate(model);
    }

    MatchedRules { matches, topology, exits }
}

/// Returns whether the lines of a match are from a server that a package has run during its installation.
fn is_part_of_installation(found: &RuleMatch, model: &ClusterModel<'_>) -> bool {
    let process = found.burst(model).and_then(|burst| model.logs()[found.log].process(burst.process));
    process.is_some_and(|process| model.is_part_of_installation(found.log, process))
}

/// Removes the failed starts of a garbd that has no configuration and is in no view, on the host of a server. Debian's
/// package enables that service when it is installed. It is no member, and its failure is not one of the server.
fn remove_unused_arbitrators(matches: &mut Vec<RuleMatch>, table: &RuleTable, model: &ClusterModel<'_>) {
    let role_in_setup = |found: &RuleMatch| {
        let rule = &table.rule(found.rule)?.rule;
        rule.has_tag(Tag::ArbitratorSetup).then_some(rule.role)
    };
    let unconfigured = matches.iter().filter(|found| role_in_setup(found) == Some(Role::Cause));
    let mut unused = BTreeSet::from_iter(unconfigured.map(|found| found.log));
    unused.retain(|log| model.is_server_of_cluster_without_arbitrator(*log));

    matches.retain(|found| !unused.contains(&found.log) || role_in_setup(found).is_none());
}

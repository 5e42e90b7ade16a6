//! Decides the conditions about single options.

use std::collections::BTreeSet;

use galera_rca_model::facts::LogFact;
use galera_rca_node::configuration::provider::ProviderOption;
use galera_rca_text::timestamp::ReportTimestamp;

use super::node::is_since;
use super::{BoundCondition, Decision, ExaminedNode, OTHER_NODES, Outcome};

const DEFAULT_CLUSTER_NAME: &str = "my_wsrep_cluster";

const UNCHANGED_FILES: &str = "no option file is known to have changed since the error";

/// Decides whether the option is gone or, if the condition has a second argument, has another value now. Only a value that
/// the log has shown is repeated, because another one could be a password.
pub(super) fn is_unset(condition: &BoundCondition, node: &ExaminedNode, last_seen: Option<ReportTimestamp>) -> Outcome {
    node.require_option_files()?;
    // The server logs an unknown option as it is written on a command line.
    let name = condition.required_value(0)?.trim_start_matches('-');
    let refused = if condition.arguments.len() > 1 { Some(condition.required_value(1)?.trim()) } else { None };
    let decide = |place: String, present: &str| match refused {
        None => Decision::Unmet(format!("{place} sets {name}")),
        Some(value) if value.eq_ignore_ascii_case(present) => {
            Decision::Unmet(format!("{place} sets {name} to '{value}'"))
        }
        Some(_) => Decision::Met(format!("{place} sets {name} to another value")),
    };

    let normalized = name.replace('-', "_");
    if let Some(passed) = node.config.host.unit_options().rfind(|passed| passed.option().0 == normalized) {
        return Ok(decide(passed.describe_place(), passed.option().1.unwrap_or_default()));
    }

    let setting =
        if name.contains('.') { node.config.provider_options_setting() } else { node.config.server.get(&normalized) };
    let decision = match setting.zip(node.setting(name)) {
        Some((setting, present)) => {
            let file = &setting.position.file;
            decide(crate::collected_path(file).unwrap_or(file).to_owned(), present)
        }
        None => Decision::Met(format!("the option files of {} do not set {name}", node.name())),
    };
    Ok(decision.unless(doubt_removal(node, last_seen)))
}

/// Decides whether no provider option has the refused value. A message may show that value without its option.
pub(super) fn lacks_provider_value(
    condition: &BoundCondition,
    node: &ExaminedNode,
    last_seen: Option<ReportTimestamp>,
) -> Outcome {
    node.require_option_files()?;
    let (name, value) = (condition.value(0), condition.required_value(1)?.trim());
    let is_refused = |option: &&ProviderOption| name.is_none_or(|name| name == option.key) && option.value == value;
    let decision = match node.config.provider.options.iter().find(is_refused) {
        Some(option) => Decision::Unmet(format!("the option files of {} set {} to '{value}'", node.name(), option.key)),
        None => Decision::Met(format!("the option files of {} no longer have the value '{value}'", node.name())),
    };

    // The provider may log a value in other units than those of the file.
    let may_be_set = name.is_none_or(|name| node.config.provider.get(name).is_some());
    let doubt = (may_be_set && !have_files_changed(node, last_seen)).then(|| UNCHANGED_FILES.to_owned());
    Ok(decision.unless(doubt.or_else(|| doubt_removal(node, last_seen))))
}

fn have_files_changed(node: &ExaminedNode, last_seen: Option<ReportTimestamp>) -> bool {
    last_seen.is_none_or(|logged| node.options_changed.is_some_and(|time| is_since(time, logged)))
}

/// Returns why the absence of an option from the files does not show that it was removed after `last_seen`, as a clause.
fn doubt_removal(node: &ExaminedNode, last_seen: Option<ReportTimestamp>) -> Option<String> {
    let may_be_passed = !have_files_changed(node, last_seen) && node.config.host.unit_arguments.is_none();
    may_be_passed.then(|| format!("{UNCHANGED_FILES}; check the command line of the server"))
}

/// Decides whether the nodes have the same `wsrep_cluster_name`. The arguments are the name of a member and that of the
/// node which it has rejected.
pub(super) fn have_same_cluster_name(
    condition: &BoundCondition,
    nodes: &[&ExaminedNode],
    has_all_nodes: bool,
) -> Decision {
    let configured = Vec::from_iter(nodes.iter().filter(|node| node.has_option_files()));
    let name_of = |node: &ExaminedNode| node.setting("wsrep_cluster_name").unwrap_or(DEFAULT_CLUSTER_NAME).to_owned();
    let names = BTreeSet::from_iter(configured.iter().map(|node| name_of(node)));
    let clauses = configured.iter().map(|node| format!("{} is in cluster '{}'", node.name(), name_of(node)));
    let summary = Vec::from_iter(clauses).join(", ");
    let is_rejected = |rejected| configured.iter().any(|node| node.logged.get(LogFact::ClusterName) == Some(rejected));

    let decision = match (names.len(), condition.value(0).zip(condition.value(1))) {
        (0, _) => Decision::Unknown("no node configuration was found; pass --config NAME=FILE".to_owned()),
        (2.., _) => Decision::Unmet(summary),
        _ if has_all_nodes && configured.len() == nodes.len() && nodes.len() > 1 => Decision::Met(summary),
        (_, Some((member, rejected))) if is_rejected(rejected) => {
            Decision::new(names.contains(member), format!("{summary}, and the other nodes are in '{member}'"))
        }
        _ => Decision::Unknown(format!("{summary}, but {OTHER_NODES}")),
    };
    decision.unless(nodes.iter().find_map(|node| node.find_other_options()))
}

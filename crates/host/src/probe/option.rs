//! Checks claims about individual options against a node's current configuration.

use std::collections::BTreeSet;
use std::time::Duration;

use chrono::{DateTime, Utc};
use galera_rca_model::facts::LogFact;
use galera_rca_node::configuration::provider::ProviderOption;
use galera_rca_text::quote::node_argument;

use super::ProbeResult;
use super::local_node::{LocalNode, LocalSettings};
use super::program::{self, CommandSpec};

/// Checks the claim that the option is still set and, if `value` is given, still has that value.
pub(crate) fn check_set(node: &LocalNode, name: &str, value: Option<&str>) -> ProbeResult {
    with_settings(node, |settings| {
        let is_logged = |current: &str| value.is_none_or(|value| value.trim() == current);

        // The server logs an unknown option as it is written on a command line.
        let wanted = name.trim_start_matches('-').replace('-', "_");
        if let Some(passed) = settings.host().unit_options().rfind(|passed| passed.option().0 == wanted) {
            let reason = format!("{} passes {}", passed.describe_place(), passed.argument);
            return ProbeResult::decided(is_logged(passed.option().1.unwrap_or_default()), reason);
        }

        let file = settings.file.display();
        match settings.get(&wanted).or_else(|| settings.get(name)) {
            None => ProbeResult::refuted(format!("{file} does not set {name}")),
            Some(current) => ProbeResult::decided(is_logged(current), format!("{file} sets {name} to '{current}'")),
        }
    })
}

/// Returns why the option files of a node may not show the options with which its server starts, as a clause.
pub(crate) fn find_other_source(node: &LocalNode) -> Option<String> {
    let host = node.settings.as_ref()?.host();
    if let Some(file) = host.environment_file() {
        return Some(format!("the unit can pass further options from {file}"));
    }

    let is_read_by_probes = |name: &str| name.starts_with("wsrep") || name == "datadir";
    let passed = host.unit_options().find(|passed| is_read_by_probes(&passed.option().0))?;
    Some(format!("{} overrides {}", passed.describe_place(), passed.option().0))
}

/// Returns why the absence of an option from the files does not show that it was removed after the server refused it at
/// `last_seen`, as a clause.
pub(crate) fn doubt_removal(node: &LocalNode, last_seen: Option<DateTime<Utc>>) -> Option<String> {
    let settings = node.settings.as_ref()?;
    let is_unchanged = last_seen.is_some_and(|time| !settings.has_changed_since(time));
    (is_unchanged && settings.host().unit_arguments.is_none())
        .then(|| "no option file has changed since the error; check the command line of the server".to_owned())
}

/// Checks the claim that the provider still refuses the option whose `name` and `value` it has logged. A message
/// may give only one of them.
pub(crate) fn check_provider_options(node: &LocalNode, name: Option<&str>, value: Option<&str>) -> ProbeResult {
    let is_logged = |option: &&ProviderOption| {
        name.or(value).is_some()
            && name.is_none_or(|name| name == option.key)
            && value.is_none_or(|value| value.trim() == option.value)
    };
    with_settings(node, |settings| {
        let file = settings.file.display();
        match settings.provider().iter().find(is_logged) {
            Some(option) => ProbeResult::confirmed(format!("{file} still has {} = '{}'", option.key, option.value)),
            None => ProbeResult::refuted(format!("{file} no longer has what the provider refused")),
        }
    })
}

/// Checks the claim that the nodes have different values of `wsrep_cluster_name`. `logged` holds the name used by a
/// member and the name used by the node that it rejected.
pub(crate) fn check_cluster_names_differ(nodes: &[&LocalNode], covers_all_nodes: bool, logged: &[&str]) -> ProbeResult {
    const DEFAULT_CLUSTER_NAME: &str = "my_wsrep_cluster";
    let name = |node: &&LocalNode| {
        node.settings
            .as_ref()
            .map(|settings| settings.get("wsrep_cluster_name").unwrap_or(DEFAULT_CLUSTER_NAME).to_owned())
    };
    let configured: Vec<(&LocalNode, String)> = nodes.iter().filter_map(|node| Some((*node, name(node)?))).collect();
    let descriptions: Vec<String> =
        configured.iter().map(|(node, name)| format!("{} is in cluster '{name}'", node.name)).collect();
    let summary = descriptions.join(", ");
    let names: BTreeSet<&String> = configured.iter().map(|(_, name)| name).collect();
    match (names.len(), logged) {
        (0, _) => ProbeResult::unknown("no node configuration was found; pass --config NAME=FILE"),
        (2.., _) => ProbeResult::confirmed(summary),
        _ if covers_all_nodes && configured.len() == nodes.len() && configured.len() > 1 => {
            ProbeResult::refuted(summary)
        }
        // The rejected node is local. The fault is fixed only if it now uses the members' cluster name.
        (_, [member, rejected])
            if configured.iter().any(|(node, _)| node.facts.get(LogFact::ClusterName) == Some(rejected)) =>
        {
            ProbeResult::decided(
                !names.iter().any(|name| name == member),
                format!("{summary}, and the other nodes are in '{member}'"),
            )
        }
        _ => ProbeResult::unknown(format!("{summary}; also check the other nodes")),
    }
}

/// Checks the claim that there is no script for the configured SST method. Uses the logged method if the configuration
/// is unknown.
pub(crate) fn check_sst_method_missing(node: &LocalNode, logged: Option<&str>) -> ProbeResult {
    const DEFAULT: &str = "rsync";
    let configured = node.settings.as_ref().map(|settings| settings.get("wsrep_sst_method").unwrap_or(DEFAULT));
    let Some(method) = configured.or(logged) else { return ProbeResult::unknown("the SST method is unknown") };
    let script = format!("wsrep_sst_{method}");
    match program::find(&script) {
        Some(path) => ProbeResult::refuted(format!("the SST method is {method}, and {} exists", path.display())),
        None => ProbeResult::confirmed(format!("the SST method is {method}, but {script} is missing")),
    }
}

/// Checks the claim that a program is neither in `PATH` nor in the standard directories.
pub(crate) fn check_program_missing(name: &str) -> ProbeResult {
    match program::find(name) {
        Some(path) => ProbeResult::refuted(format!("{} exists", path.display())),
        None => ProbeResult::confirmed(format!("{name} was not found in PATH or the system directories")),
    }
}

/// Returns the configured cipher list, or else the logged one, with the `openssl` command that expands it.
///
/// # Errors
/// Returns the final result of the probe if there is no list that can be passed to `openssl`.
pub(crate) fn cipher_list_command<'a>(
    node: &'a LocalNode,
    logged: Option<&'a str>,
) -> Result<(&'a str, CommandSpec), ProbeResult> {
    const OPTION: &str = "socket.ssl_cipher";
    let configured = node.settings.as_ref().map(|settings| settings.get(OPTION));
    let list = match (configured, logged) {
        (Some(Some(current)), _) => current,
        (Some(None), _) => return Err(ProbeResult::refuted(format!("{OPTION} is no longer set"))),
        (None, Some(logged)) => logged,
        (None, None) => return Err(ProbeResult::unknown("the cipher list is unknown")),
    };
    if list.starts_with('-') {
        return Err(ProbeResult::unknown(format!("the list '{list}' looks like an option")));
    }
    // Restrict the output to TLS 1.2, because TLS 1.3 ciphers are always listed and this option does not control them.
    Ok((list, CommandSpec::from_argv(&["openssl", "ciphers", "-s", "-tls1_2", list])))
}

/// Checks the claim that OpenSSL recognizes no cipher in the configured list.
pub(crate) fn check_cipher_unknown(node: &LocalNode, logged: Option<&str>, timeout: Duration) -> ProbeResult {
    let (list, command) = match cipher_list_command(node, logged) {
        Ok(list_and_command) => list_and_command,
        Err(result) => return result,
    };
    match program::run(&command, timeout) {
        Ok(response) if response.status == Some(0) && !response.output.trim().is_empty() => ProbeResult::refuted(
            format!("OpenSSL supports {} ciphers from '{list}'", response.output.trim().split(':').count()),
        ),
        Ok(response) if response.abort_reason.is_none() => {
            ProbeResult::confirmed(format!("OpenSSL supports none of the ciphers in '{list}'"))
        }
        Ok(response) => ProbeResult::unknown(response.abort_reason.unwrap_or_default()),
        Err(error) => ProbeResult::unknown(error.to_string()),
    }
}

fn with_settings(node: &LocalNode, evaluate: impl Fn(&LocalSettings) -> ProbeResult) -> ProbeResult {
    let unknown = || {
        ProbeResult::unknown(format!(
            "the configuration of {} was not found; pass --config {}=FILE",
            node.name,
            node_argument(&node.name)
        ))
    };
    node.settings.as_ref().map_or_else(unknown, evaluate)
}

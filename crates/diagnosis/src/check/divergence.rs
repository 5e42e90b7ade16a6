//! Reports the settings that let nodes, replicas and scheduled events go wrong while every node stays Synced.
//!
//! These are mostly defaults that all nodes share, so each check yields one finding for all nodes that it concerns.

use galera_rca_node::configuration::ServerSetting;
use galera_rca_node::configuration::server::parse_bool;

use super::CheckFinding;
use galera_rca_readiness::NodeConfig;

/// The bit of `wsrep_ignore_apply_errors` that makes a node ignore all DDL errors (`sql/wsrep_mysqld.h`).
const IGNORE_DDL_ERRORS: u32 = 4;

/// A `max_connect_errors` that one check per second does not reach in three months.
const HIGH_CONNECT_ERROR_LIMIT: u64 = 10_000_000;

/// Returns the findings for the nodes that have Galera enabled.
pub(crate) fn findings(nodes: &[NodeConfig]) -> Vec<CheckFinding> {
    let nodes: Vec<&NodeConfig> = nodes.iter().filter(|node| node.is_galera_enabled()).collect();
    let findings = [
        check_nodes(&nodes, "binlog-without-gtid-mode", binlog_without_gtid_mode),
        check_nodes(&nodes, "events-with-shared-server-id", |node| events_with_shared_server_id(node, &nodes)),
        check_nodes(&nodes, "ddl-errors-ignored", ignores_ddl_errors),
        check_nodes(&nodes, "health-checks-can-block-proxy", resolves_names),
    ];
    findings.into_iter().flatten().collect()
}

/// Returns one finding for all nodes for which `evidence` returns a setting.
fn check_nodes<'a>(
    nodes: &[&'a NodeConfig],
    check_id: &'static str,
    evidence: impl Fn(&'a NodeConfig) -> Option<&'a ServerSetting>,
) -> Option<CheckFinding> {
    let (names, settings): (Vec<&str>, Vec<&ServerSetting>) =
        nodes.iter().filter_map(|&node| Some((node.name.as_str(), evidence(node)?))).unzip();
    (!names.is_empty()).then(|| CheckFinding::for_nodes(check_id, &names).with_settings(settings))
}

/// Returns the setting if it is present and not turned off.
fn enabled<'a>(node: &'a NodeConfig, name: &str) -> Option<&'a ServerSetting> {
    node.server.get(name).filter(|setting| parse_bool(&setting.value) != Some(false))
}

fn binlog_without_gtid_mode(node: &NodeConfig) -> Option<&ServerSetting> {
    enabled(node, "log_bin").filter(|_| enabled(node, "wsrep_gtid_mode").is_none())
}

fn events_with_shared_server_id<'a>(node: &'a NodeConfig, nodes: &[&NodeConfig]) -> Option<&'a ServerSetting> {
    let server_id = |node: &NodeConfig| node.server.value("server_id").unwrap_or("1").to_owned();
    let is_shared = node.server.get("server_id").is_none()
        || nodes.iter().filter(|other| server_id(other) == server_id(node)).count() > 1;
    enabled(node, "event_scheduler").filter(|setting| is_shared && !setting.value.eq_ignore_ascii_case("disabled"))
}

fn ignores_ddl_errors(node: &NodeConfig) -> Option<&ServerSetting> {
    match node.server.get("wsrep_ignore_apply_errors") {
        Some(setting) => (setting.value.parse::<u32>().ok()? & IGNORE_DDL_ERRORS != 0).then_some(setting),
        None => node.server.get("wsrep_on"),
    }
}

/// Only a server that resolves names keeps the host cache in which connection errors are counted.
fn resolves_names(node: &NodeConfig) -> Option<&ServerSetting> {
    let is_protected = enabled(node, "skip_name_resolve").is_some()
        || node.server.value("host_cache_size") == Some("0")
        || node.server.value("max_connect_errors").and_then(|limit| limit.parse().ok())
            >= Some(HIGH_CONNECT_ERROR_LIMIT);
    node.server.get("wsrep_on").filter(|_| !is_protected)
}

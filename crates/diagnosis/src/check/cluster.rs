//! Compares the configurations of several nodes, and reports settings that must be equal but differ, or must be unique
//! but are duplicated.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_model::identity::id::looks_like_ip_address;
use galera_rca_node::configuration::ServerSetting;
use galera_rca_node::configuration::server::parse_bool;
use galera_rca_rules::tables::value::{self, parse_size};
use galera_rca_rules::tables::{Uniformity, provider_option_specs};

use super::configuration::sst::SstEncryption;
use super::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// Server variables that SST or replication requires to be equal on all nodes, with their default values.
const UNIFORM_VARIABLES: [(&str, &str); 5] = [
    ("innodb_page_size", "16384"),
    ("innodb_data_file_path", "ibdata1:12M:autoextend"),
    ("lower_case_table_names", "0"),
    ("wsrep_gtid_mode", "OFF"),
    ("wsrep_gtid_domain_id", "0"),
];

/// Returns the findings from comparing all nodes that have Galera enabled. Empty if there are fewer than two.
pub fn findings(nodes: &[NodeConfig]) -> Vec<CheckFinding> {
    let nodes: Vec<&NodeConfig> = nodes.iter().filter(|node| node.is_galera_enabled()).collect();
    if nodes.len() < 2 {
        return Vec::new();
    }
    let mut findings: Vec<CheckFinding> = check_cluster_name(&nodes).into_iter().collect();
    findings.extend(check_tls_uniform(&nodes));
    findings.extend(check_sst_uniform(&nodes));
    findings.extend(check_provider_options(&nodes));
    findings.extend(UNIFORM_VARIABLES.iter().filter_map(|(name, default)| check_variable(&nodes, name, default)));
    findings.extend(check_unique(&nodes, "duplicate-node-name", "wsrep_node_name"));
    findings.extend(check_unique(&nodes, "duplicate-node-address", "wsrep_node_address"));
    findings
}

/// Reports a cluster address that lists only two members, unless a node has its own weight or ignores the quorum.
pub(crate) fn check_two_nodes(nodes: &[NodeConfig]) -> Option<CheckFinding> {
    let changes_quorum = |node: &NodeConfig| {
        node.provider.get("pc.weight").is_some_and(|weight| weight != "1")
            || ["pc.ignore_sb", "pc.ignore_quorum"]
                .iter()
                .any(|key| node.provider.get(key).and_then(value::parse_bool) == Some(true))
    };
    let node = nodes.first().filter(|_| nodes.len() <= 2 && !nodes.iter().any(changes_quorum))?;
    let finding = CheckFinding::new("cluster-of-two-nodes", &node.name);
    nodes.iter().all(lists_two_members).then(|| finding.with_settings(node.server.get("wsrep_cluster_address")))
}

fn lists_two_members(node: &NodeConfig) -> bool {
    let members: BTreeSet<_> = node.cluster.members.iter().map(|member| (&member.host, member.port)).collect();
    // A list may leave out the node itself. A host name cannot be compared with an IP address.
    let is_third = node.address().is_some_and(|own| {
        members
            .iter()
            .all(|(host, _)| **host != own.host && looks_like_ip_address(host) == looks_like_ip_address(&own.host))
    });
    node.is_galera_enabled() && members.len() == 2 && node.cluster.invalid.is_empty() && !is_third
}

/// A node's effective value, and the setting that it comes from, if any.
type SettingValue<'a> = (String, Option<&'a ServerSetting>);

/// Returns a finding if `value_of` differs between the nodes. It blames the nodes outside the largest group of equal
/// values, or all nodes if there is no single largest group.
fn mismatch<'a>(
    nodes: &[&'a NodeConfig],
    check_id: &'static str,
    value_of: impl Fn(&'a NodeConfig) -> SettingValue<'a>,
) -> Option<CheckFinding> {
    let mut groups: BTreeMap<String, Vec<(&NodeConfig, Option<&ServerSetting>)>> = BTreeMap::new();
    for node in nodes {
        let (value, line) = value_of(node);
        groups.entry(value).or_default().push((node, line));
    }
    let largest_size = groups.values().map(Vec::len).max().filter(|_| groups.len() > 1)?;
    let is_largest = |group: &Vec<_>| group.len() == largest_size;
    let has_majority = groups.values().filter(|group| is_largest(group)).count() == 1;
    let at_fault = groups.values().filter(|group| !(has_majority && is_largest(group))).flatten();
    let names: Vec<&str> = at_fault.map(|(node, _)| node.name.as_str()).collect();
    let descriptions = groups.iter().map(|(value, group)| {
        let names: Vec<&str> = group.iter().map(|(node, _)| node.name.as_str()).collect();
        format!("{value} on {}", names.join(", "))
    });
    let lines = groups.values().flatten().filter_map(|(node, line)| line.or(node.server.get("wsrep_on")));
    let recommended = groups.iter().find(|(_, group)| has_majority && is_largest(group)).or(groups.iter().next())?;
    let finding = CheckFinding::for_nodes(check_id, &names).with_settings(lines);
    Some(finding.with_text("values", descriptions.collect::<Vec<_>>().join("; ")).with_text("right", recommended.0))
}

fn check_cluster_name(nodes: &[&NodeConfig]) -> Option<CheckFinding> {
    mismatch(nodes, "cluster-name-mismatch", |node| {
        let setting = node.server.get("wsrep_cluster_name");
        (setting.map_or("my_wsrep_cluster", |setting| &setting.value).to_owned(), setting)
    })
}

fn check_tls_uniform(nodes: &[&NodeConfig]) -> Option<CheckFinding> {
    let is_dynamic =
        |node: &&NodeConfig| node.provider.get("socket.dynamic").and_then(value::parse_bool).unwrap_or(false);
    // With `socket.dynamic`, nodes that use TLS also accept plaintext connections.
    let check_id =
        if nodes.iter().filter(|node| node.has_tls()).all(is_dynamic) { "tls-half-way" } else { "tls-on-some-nodes" };
    mismatch(nodes, check_id, |node| {
        (if node.has_tls() { "TLS" } else { "plaintext" }.to_owned(), node.provider_options_setting())
    })
}

fn check_sst_uniform(nodes: &[&NodeConfig]) -> Option<CheckFinding> {
    let method = |node: &NodeConfig| node.server.value("wsrep_sst_method").unwrap_or("rsync").to_owned();
    let methods = mismatch(nodes, "sst-method-differs", |node| (method(node), node.server.get("wsrep_sst_method")));
    methods.or_else(|| {
        mismatch(nodes, "sst-encrypted-on-some-nodes", |node| {
            let is_on = SstEncryption::for_node(node).is_some_and(|encryption| encryption.is_on);
            (if is_on { "encrypted" } else { "plaintext" }.to_owned(), node.server.get("wsrep_sst_method"))
        })
    })
}

fn check_provider_options(nodes: &[&NodeConfig]) -> Vec<CheckFinding> {
    let compared = provider_option_specs().iter().filter_map(|(key, spec)| Some((key, spec, spec.same?)));
    let findings = compared.filter_map(|(key, spec, same)| {
        let check_id =
            if same == Uniformity::Must { "provider-option-must-be-same" } else { "provider-option-differs" };
        let default = spec.default.as_deref().unwrap_or("its default");
        let parse = |value: &str| spec.kind.parse(value).ok().flatten();
        // Different spellings of the default, such as `PT5S` and `5`, must compare as equal.
        let normalized = |node: &NodeConfig| {
            let value = node.provider.get(key).unwrap_or(default);
            if parse(value).is_some() && parse(value) == parse(default) { default.to_owned() } else { value.to_owned() }
        };
        Some(
            mismatch(nodes, check_id, |node| (normalized(node), node.provider_options_setting()))?
                .with_text("option", key),
        )
    });
    findings.collect()
}

fn check_variable(nodes: &[&NodeConfig], name: &str, default: &str) -> Option<CheckFinding> {
    let finding = mismatch(nodes, "server-setting-differs", |node| {
        let setting = node.server.get(name);
        let value = setting.map_or(default, |setting| setting.value.as_str());
        (normalize_value(value), setting)
    })?;
    let fix = format!("{name} = {}", finding.values.get("right").map_or("", |(right, _)| right));
    Some(finding.with_text("variable", name).with_fix(fix))
}

/// Normalizes sizes and booleans, so that `16k` equals `16384` and `ON` equals `1`.
fn normalize_value(value: &str) -> String {
    let as_boolean = || parse_bool(value).map(i64::from);
    // Unlike the provider, the server does not treat a leading zero as octal.
    let digits = value.trim_start_matches('0');
    let decimal = if digits.starts_with(|first: char| first.is_ascii_digit()) { digits } else { value };
    parse_size(decimal).or_else(as_boolean).map_or_else(|| value.to_owned(), |number| number.to_string())
}

/// Returns a finding for each value of the variable `name` that more than one node uses.
fn check_unique(nodes: &[&NodeConfig], check_id: &'static str, name: &str) -> Vec<CheckFinding> {
    let mut groups: BTreeMap<&str, Vec<(&NodeConfig, &ServerSetting)>> = BTreeMap::new();
    for node in nodes {
        if let Some(setting) = node.server.get(name).filter(|setting| !setting.value.is_empty()) {
            groups.entry(&setting.value).or_default().push((node, setting));
        }
    }
    let duplicates = groups.into_iter().filter(|(_, group)| group.len() > 1);
    duplicates
        .map(|(value, group)| {
            let names: Vec<&str> = group.iter().map(|(node, _)| node.name.as_str()).collect();
            CheckFinding::for_nodes(check_id, &names)
                .with_settings(group.into_iter().map(|(_, setting)| setting))
                .with_text("value", value)
        })
        .collect()
}

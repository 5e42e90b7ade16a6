//! Compares the configurations of several nodes, and reports settings that must be equal but differ, or must be unique
//! but are duplicated.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_model::identity::id::looks_like_ip_address;
use galera_rca_node::configuration::{ServerSetting, server};
use galera_rca_node::status::StatusSnapshot;
use galera_rca_rules::tables::value;
use galera_rca_rules::tables::{SettingEffect, Uniformity, provider_option_specs, settings};

use super::finding::CheckFinding;
use crate::node_config::NodeConfig;
use crate::repair::Change;

/// Returns the findings from comparing all nodes that have Galera enabled. Empty if there are fewer than two.
///
/// `snapshots` show which nodes are in service, and with which values. Those outrank the majority of the files.
/// `last_name` is the cluster name of the latest primary component in the logs, which decides if there is no majority.
pub fn findings(nodes: &[NodeConfig], snapshots: &[StatusSnapshot], last_name: Option<&str>) -> Vec<CheckFinding> {
    let nodes: Vec<&NodeConfig> = nodes.iter().filter(|node| node.is_galera_enabled()).collect();
    if nodes.len() < 2 {
        return Vec::new();
    }
    let running = RunningValues(snapshots);
    let mut findings = Vec::new();
    for entry in &settings().equal {
        let (check_id, normalize): (_, fn(&str) -> String) = match entry.effect {
            SettingEffect::Rejected => ("cluster-name-mismatch", str::to_owned),
            SettingEffect::Startup => ("server-setting-differs", normalize),
            // These do not keep a node from joining; the comparison of settings reports them.
            _ => continue,
        };
        for name in &entry.names {
            let variable = (name.as_str(), entry.default.as_deref().unwrap_or_default());
            let logged = last_name.filter(|_| entry.effect == SettingEffect::Rejected);
            findings.extend(check_variable(&nodes, (running, logged), (check_id, entry.effect), variable, normalize));
        }
    }
    findings.extend(check_sst_uniform(&nodes));
    findings.extend(check_provider_options(&nodes));
    findings.extend(check_unique_names(&nodes));
    findings.extend(check_unique_addresses(&nodes, running));
    findings
}

/// Reports a cluster address that lists only two members, unless a node has its own weight or ignores the quorum.
pub fn check_two_nodes(nodes: &[NodeConfig]) -> Option<CheckFinding> {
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
    let finding = CheckFinding { needs_decision: !has_majority, ..CheckFinding::for_nodes(check_id, &names) }
        .with_settings(lines);
    Some(finding.with_text("values", descriptions.collect::<Vec<_>>().join("; ")).with_text("right", recommended.0))
}

fn check_sst_uniform(nodes: &[&NodeConfig]) -> Option<CheckFinding> {
    let method = |node: &NodeConfig| node.server.value("wsrep_sst_method").unwrap_or("rsync").to_owned();
    mismatch(nodes, "sst-method-differs", |node| (method(node), node.server.get("wsrep_sst_method")))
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

/// The variables of the nodes that status snapshots show in a primary component.
#[derive(Clone, Copy)]
struct RunningValues<'a>(&'a [StatusSnapshot]);

impl<'a> RunningValues<'a> {
    /// Returns the latest value of a variable on `node`, or `None` if it is unknown or the node is not in service.
    fn of_node(self, node: &str, name: &str) -> Option<&'a str> {
        let latest =
            |name: &str| self.0.iter().rev().filter(|snapshot| snapshot.node == node).find_map(|last| last.text(name));
        let is_in_service = latest("wsrep_cluster_status") == Some("Primary") && latest("wsrep_ready") != Some("OFF");
        latest(name).filter(|_| is_in_service)
    }

    /// Returns the value of a variable if it is the same on all nodes in service.
    fn common(self, name: &str) -> Option<&'a str> {
        let values: BTreeSet<&str> = self.0.iter().filter_map(|snapshot| self.of_node(&snapshot.node, name)).collect();
        values.first().copied().filter(|_| values.len() == 1)
    }
}

/// Compares a variable, given with its default value, between the option files and with the running cluster.
/// `logged` is its value in the last primary component.
fn check_variable(
    nodes: &[&NodeConfig],
    (running, logged): (RunningValues<'_>, Option<&str>),
    (check_id, effect): (&'static str, SettingEffect),
    (name, default): (&str, &str),
    normalize: fn(&str) -> String,
) -> Vec<CheckFinding> {
    let configured = |node: &NodeConfig| normalize(node.server.get(name).map_or(default, |setting| &setting.value));
    let complete = |finding: CheckFinding| {
        let fix = format!("{name} = {}", finding.values.get("right").map_or("", |(right, _)| right));
        let node = nodes.iter().find(|node| finding.node.single() == Some(&node.id()));
        // The other variables describe the format of the data, so an edit alone does not change them.
        let is_exact = effect == SettingEffect::Rejected && !fix.contains(['#', '"', '\'']);
        let change = node.filter(|_| is_exact).and_then(|node| Change::set_option(node, name, &fix));
        let change = change.or_else(|| {
            let text = "Decide which value of {variable} is intended ({values}), and set it on all nodes.";
            let text = finding.clone().with_text("variable", name).render(text);
            finding.needs_decision.then_some(Change::Manual { text, paste: String::new() })
        });
        let finding = CheckFinding { change, ..finding }.with_text("variable", name);
        // The value of a peer may not fit the files of this node.
        if effect == SettingEffect::Startup && !name.starts_with("wsrep") { finding } else { finding.with_fix(fix) }
    };
    // If no file has the variable, its running value may come from the command line.
    let is_in_files = nodes.iter().any(|node| node.server.get(name).is_some());
    let (right, holder) = match running.common(name).filter(|_| is_in_files) {
        Some(right) => (normalize(right), "on the running nodes"),
        None => {
            let difference = mismatch(nodes, check_id, |node| (configured(node), node.server.get(name)));
            match logged.filter(|logged| difference.is_some() && nodes.iter().any(|node| configured(node) == *logged)) {
                Some(logged) => (logged.to_owned(), "in the last primary component"),
                None => return Vec::from_iter(difference.map(complete)),
            }
        }
    };
    let mut findings = Vec::new();
    for node in nodes.iter().filter(|node| configured(node) != right) {
        // A node in service has no problem until its next start.
        let is_in_service = running.of_node(&node.name, name).is_some();
        let finding =
            CheckFinding::new(if is_in_service { "setting-differs-from-running" } else { check_id }, &node.name)
                .with_settings(node.server.get(name).or(node.server.get("wsrep_on")))
                .with_text("value", configured(node))
                .with_text("values", format!("{} on {}; {right} {holder}", configured(node), node.name))
                .with_text("right", &right);
        findings.push(complete(finding));
    }
    findings
}

/// Nodes whose option files have the same value for a variable that must be unique.
struct Duplicate<'a> {
    value: &'a str,
    nodes: Vec<&'a NodeConfig>,
}

impl<'a> Duplicate<'a> {
    fn find_all(nodes: &[&'a NodeConfig], name: &str) -> Vec<Self> {
        let mut groups: BTreeMap<&str, Vec<&NodeConfig>> = BTreeMap::new();
        for node in nodes {
            if let Some(setting) = node.server.get(name).filter(|setting| !setting.value.is_empty()) {
                groups.entry(&setting.value).or_default().push(node);
            }
        }
        groups.into_iter().filter(|(_, nodes)| nodes.len() > 1).map(|(value, nodes)| Self { value, nodes }).collect()
    }

    /// Returns the name of the only node that `is_owner` accepts.
    fn owner(&self, is_owner: impl Fn(&NodeConfig) -> bool) -> Option<&'a str> {
        let mut owners = self.nodes.iter().copied().filter(|node| is_owner(node));
        owners.next().filter(|_| owners.next().is_none()).map(|node| node.name.as_str())
    }

    /// Returns a finding that blames all nodes except the rightful `owner` of the value, and cites the variable `name`.
    fn finding(&self, check_id: &'static str, name: &str, owner: Option<&str>) -> CheckFinding {
        let (owners, copies): (Vec<&NodeConfig>, Vec<&NodeConfig>) =
            self.nodes.iter().partition(|node| Some(node.name.as_str()) == owner);
        let names: Vec<&str> = copies.iter().map(|node| node.name.as_str()).collect();
        CheckFinding::for_nodes(check_id, &names)
            .with_settings(copies.iter().chain(&owners).filter_map(|node| node.server.get(name)))
            .with_text("value", self.value)
    }
}

/// Returns whether the node is known, from its host or directory, by the name that its option files give it.
fn has_own_name(node: &NodeConfig) -> bool {
    node.server.value("wsrep_node_name") == Some(node.name.as_str())
}

fn check_unique_names(nodes: &[&NodeConfig]) -> Vec<CheckFinding> {
    const NAME: &str = "wsrep_node_name";
    let duplicates = Duplicate::find_all(nodes, NAME);
    duplicates
        .iter()
        .map(|duplicate| duplicate.finding("duplicate-node-name", NAME, duplicate.owner(has_own_name)))
        .collect()
}

fn check_unique_addresses(nodes: &[&NodeConfig], running: RunningValues<'_>) -> Vec<CheckFinding> {
    const NAME: &str = "wsrep_node_address";
    let mut findings = Vec::new();
    for duplicate in Duplicate::find_all(nodes, NAME) {
        // If a whole file was copied, the node name in it shows where it came from.
        let node_names: BTreeSet<_> = duplicate.nodes.iter().map(|node| node.server.value("wsrep_node_name")).collect();
        let by_name = duplicate.owner(has_own_name).filter(|_| node_names.len() == 1);
        let by_status = || duplicate.owner(|node| running.of_node(&node.name, NAME) == Some(duplicate.value));
        findings.push(match by_name.or_else(by_status) {
            Some(owner) => {
                duplicate.finding("node-address-of-another-node", NAME, Some(owner)).with_text("owner", owner)
            }
            None => duplicate.finding("duplicate-node-address", NAME, None),
        });
    }
    findings
}

/// Returns one spelling for equal values, so that `16k` equals `16384`, `ON` equals `1` and lists have no order.
pub fn normalize(value: &str) -> String {
    // Unlike the provider, the server does not treat a leading zero as octal.
    let digits = value.trim_start_matches('0');
    let decimal = if digits.starts_with(|first: char| first.is_ascii_digit()) { digits } else { value };
    if let Some(number) = value::parse_size(decimal).or_else(|| server::parse_bool(value).map(i64::from)) {
        return number.to_string();
    }
    if let Ok(number) = value.parse::<f64>() {
        return number.to_string();
    }
    // MariaDB 10.6 renamed the character set utf8.
    let lowercase = value.to_lowercase().replace("utf8mb3", "utf8");
    Vec::from_iter(BTreeSet::from_iter(lowercase.split(',').map(str::trim))).join(",")
}

//! Finds what a restart of the service does not notice, and the next boot does.

use std::collections::BTreeSet;

use galera_rca_model::cluster::live::UnitState;
use galera_rca_node::host_facts::{Cited, Firewall, FirewallTool, HostFacts, SOCKET_UNITS, UnitProperty};
use galera_rca_rules::schema::CaptureType;

use crate::{CheckFinding, NodeConfig};

/// The units that load the saved rules of each tool.
const FIREWALL_UNITS: [(&str, FirewallTool); 4] = [
    ("nftables.service", FirewallTool::Nftables),
    ("netfilter-persistent.service", FirewallTool::Iptables),
    ("iptables.service", FirewallTool::Iptables),
    ("firewalld.service", FirewallTool::Firewalld),
];

/// Returns what would keep `node` out of its cluster after a boot. `unit` is that of its server, unless another program
/// starts it.
pub fn obstacles_at_boot(node: &NodeConfig, unit: Option<&UnitState>) -> Vec<CheckFinding> {
    let mut findings = Vec::from_iter(check_socket_unit(node));
    let disabled = unit.filter(|unit| !unit.is_enabled);
    findings
        .extend(disabled.map(|unit| CheckFinding::new("unit-not-enabled", &node.name).with_text("unit", &unit.name)));
    findings.extend(FIREWALL_UNITS.iter().filter_map(|(unit, tool)| check_saved_firewall(node, unit, *tool)));
    findings.extend(check_mount(node));
    findings
}

/// Reports a socket unit that takes the port of the server at boot.
pub(super) fn check_socket_unit(node: &NodeConfig) -> Option<CheckFinding> {
    let unit = SOCKET_UNITS.iter().find_map(|name| enabled_unit(&node.host, name))?;
    let finding = CheckFinding::new("socket-unit-enabled", &node.name).with_line(&unit.line);
    Some(finding.with_value("unit", &unit.value.name, CaptureType::Node))
}

fn enabled_unit<'a>(host: &'a HostFacts, name: &str) -> Option<&'a Cited<UnitProperty>> {
    host.boot_units.as_ref()?.items.iter().find(|unit| unit.value.name == name && unit.value.value == "enabled")
}

/// Reports saved rules that would block more than the loaded ones, or lack a loaded exception.
fn check_saved_firewall(node: &NodeConfig, unit: &str, tool: FirewallTool) -> Option<CheckFinding> {
    enabled_unit(&node.host, unit)?;
    let (saved, loaded) = (rules_of(&node.host.saved_firewalls, tool), rules_of(&node.host.firewalls, tool));
    let has_word = |rule: &str, words: &[&str]| words.iter().any(|word| rule.contains(word));
    let may_block = |rule: &&String| has_word(rule, &["drop", "reject", "include", "target: default"]);
    let is_exception = |rule: &&String| match tool {
        FirewallTool::Firewalld => has_word(rule, &["ports:", "services:", "sources:", "rule "]),
        _ => rule.contains("accept") && has_word(rule, &["dport", "saddr", "-s "]),
    };

    let lost = loaded.difference(&saved).find(is_exception).filter(|_| saved.iter().any(|rule| may_block(&rule)));
    let (place, rule) = match saved.difference(&loaded).find(may_block) {
        Some(rule) => ("saved", rule),
        None => ("loaded", lost?),
    };
    let finding = CheckFinding::new("saved-firewall-differs", &node.name).with_text("unit", unit);
    Some(finding.with_text("place", place).with_text("rule", rule))
}

/// Returns the rules and policies of a tool, without the spellings in which its saved and its printed rules differ.
fn rules_of(firewalls: &[Firewall], tool: FirewallTool) -> BTreeSet<String> {
    let mut rules = BTreeSet::new();
    for line in firewalls.iter().filter(|firewall| firewall.tool == tool).flat_map(|firewall| &firewall.lines.items) {
        let line = line.value.to_lowercase();
        let rule = line.find("policy ").map_or(&*line, |start| &line[start..]);
        let mut words = rule.split([' ', ',', ';', '{', '}', '"']).filter(|word| !word.is_empty());

        let mut kept = Vec::new();
        while let Some(word) = words.next() {
            match word {
                "packets" | "bytes" => _ = words.next(),
                _ if word.starts_with('[') => {}
                _ => kept.push(word),
            }
        }
        rules.insert(kept.join(" "));
    }
    rules
}

/// Reports a volume of the data that was mounted by hand. A host without an entry for `/` does not use `/etc/fstab`.
fn check_mount(node: &NodeConfig) -> Option<CheckFinding> {
    let entries = &node.host.fstab_entries.as_ref()?.items;
    let is_listed = |target: &str| entries.iter().any(|entry| entry.value.target == target);
    let mount = node.host.mounts.as_ref()?.items.last().filter(|mount| mount.value.kind != "zfs")?;

    let finding = CheckFinding::new("data-volume-not-in-fstab", &node.name).with_line(&mount.line);
    let finding = finding.with_value("path", &mount.value.target, CaptureType::Path);
    (is_listed("/") && !is_listed(&mount.value.target)).then_some(finding)
}

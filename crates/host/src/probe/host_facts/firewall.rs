//! Reduces the output of the firewall tools to the lines that can concern the server's ports. No rule is evaluated here.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use galera_rca_node::host_facts::FirewallTool;
use regex::Regex;

use super::{Answer, Rows, row};

/// The tools with their arguments. Unlike `iptables -S`, `iptables-save` takes no lock and creates no table.
pub(super) const TOOLS: [(FirewallTool, &[&str]); 7] = [
    (FirewallTool::Nftables, &["list", "ruleset"]),
    (FirewallTool::Iptables, &[]),
    (FirewallTool::Ip6tables, &[]),
    (FirewallTool::IptablesLegacy, &[]),
    (FirewallTool::Ip6tablesLegacy, &[]),
    (FirewallTool::Ufw, &["status", "verbose"]),
    (FirewallTool::Firewalld, &["--list-all"]),
];

/// The exit status of `firewall-cmd` if firewalld is not running.
const EXIT_NOT_RUNNING: i32 = 252;

/// Matches comments and the prefixes of log lines, which are free text.
static FREE_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    let pattern =
        r#"(?:^|\s)(?:(?:-m comment --comment|--(?:nf)?log-prefix|comment|prefix)[ =](?:"(?:[^"\\]|\\.)*"|\S+)|#.*)"#;
    Regex::new(pattern).expect("a valid regex")
});

/// Captures the numeric destination ports of a rule of nftables, iptables or ufw.
static PORTS: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?:tcp|udp) dport (\{[0-9, -]+\}|[0-9-]+) |[^!] --dports? ([0-9,:]+) |^([0-9,:]+)/(?:tcp|udp) ")
        .expect("a valid regex")
});

/// Returns the lines of a tool, or `None` if it could not read the rules.
pub(super) fn rules(tool: FirewallTool, answer: &Answer, ports: &BTreeSet<u16>) -> Option<Rows> {
    if tool == FirewallTool::Firewalld && answer.status == Some(EXIT_NOT_RUNNING) {
        return Some(Rows::new());
    }
    let mut rows = Rows::new();
    for line in answer.if_successful()?.lines() {
        let line = Vec::from_iter(FREE_TEXT.replace_all(line, "").split_whitespace()).join(" ");
        if !line.is_empty() && !names_only_other_ports(&line, ports) {
            rows.push(row([&line]));
        }
    }
    Some(rows)
}

fn names_only_other_ports(rule: &str, ports: &BTreeSet<u16>) -> bool {
    let Some(captures) = PORTS.captures(rule) else { return false };
    let (_, [list]) = captures.extract();
    // A rule can also forward another port to one of ours.
    let is_mentioned = ports.iter().any(|port| rule.contains(&port.to_string()));
    let may_include_ours = |range: &str| {
        let (first, last) = range.split_once([':', '-']).unwrap_or((range, range));
        let range = first.parse().unwrap_or(0)..=last.parse().unwrap_or(u16::MAX);
        ports.iter().any(|port| range.contains(port))
    };
    !is_mentioned && !list.split(['{', '}', ',', ' ']).filter(|range| !range.is_empty()).any(may_include_ours)
}

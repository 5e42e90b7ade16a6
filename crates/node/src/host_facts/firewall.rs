//! The facts about the firewall. Only the lines that can concern the server's ports are kept, and no rule is evaluated here.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use galera_rca_log::parse::sensitive::NameKind;
use regex::Regex;
use strum::{EnumString, IntoStaticStr};

use super::declaration::{Answer, Content, Fact, FactCommand, Privilege, Rows, row, unless_empty};
use super::{FactList, parse_text};

/// The tools with their commands. Unlike `iptables -S`, `iptables-save` takes no lock and creates no table.
pub const FIREWALL_TOOLS: [(FirewallTool, &[&str]); 7] = [
    (FirewallTool::Nftables, &["nft", "list", "ruleset"]),
    (FirewallTool::Iptables, &["iptables-save"]),
    (FirewallTool::Ip6tables, &["ip6tables-save"]),
    (FirewallTool::IptablesLegacy, &["iptables-legacy-save"]),
    (FirewallTool::Ip6tablesLegacy, &["ip6tables-legacy-save"]),
    (FirewallTool::Ufw, &["ufw", "status", "verbose"]),
    (FirewallTool::Firewalld, &["firewall-cmd", "--list-all"]),
];

/// The names of the facts with the saved rules of a tool, and the commands that print them on Debian and Red Hat.
const SAVED_RULES: [(&str, FirewallTool, &[&str]); 3] = [
    ("saved-nft", FirewallTool::Nftables, &["cat", "/etc/nftables.conf", "/etc/sysconfig/nftables.conf"]),
    ("saved-iptables", FirewallTool::Iptables, &["cat", "/etc/iptables/rules.v4", "/etc/sysconfig/iptables"]),
    ("saved-firewalld", FirewallTool::Firewalld, &["firewall-cmd", "--permanent", "--list-all"]),
];

pub(super) const FACTS: &[Fact] = &[
    fact::<0>(),
    fact::<1>(),
    fact::<2>(),
    fact::<3>(),
    fact::<4>(),
    fact::<5>(),
    fact::<6>(),
    saved_fact::<0>(),
    saved_fact::<1>(),
    saved_fact::<2>(),
];

/// Declares the fact of one of the [`SAVED_RULES`].
const fn saved_fact<const TOOL: usize>() -> Fact {
    Fact {
        name: SAVED_RULES[TOOL].0,
        commands: |scope| {
            FactCommand::new(SAVED_RULES[TOOL].2).privileged(Privilege::IfDenied).only_if(scope.needs_boot)
        },
        // `cat` fails if one of the files does not exist, but prints the other.
        rows: |scope, answers| {
            let lines = answers[0].output.lines().filter(|line| !line.starts_with("cat: "));
            answers[0].status.and_then(|_| unless_empty(relevant_lines(lines, &scope.ports)))
        },
        store: |facts, lines| {
            let firewall = lines.parse(parse_text).map(|lines| Firewall { tool: SAVED_RULES[TOOL].1, lines });
            facts.saved_firewalls.extend(firewall);
        },
        contents: |_| &[Content::Text(NameKind::Host)],
    }
}

/// Declares the fact of one of the [`FIREWALL_TOOLS`], which has the name of its program.
const fn fact<const TOOL: usize>() -> Fact {
    Fact {
        name: FIREWALL_TOOLS[TOOL].1[0],
        commands: |scope| {
            FactCommand::new(FIREWALL_TOOLS[TOOL].1).privileged(Privilege::IfDenied).only_if(scope.needs_firewall)
        },
        rows: |scope, answers| rules(FIREWALL_TOOLS[TOOL].0, answers[0], &scope.ports),
        store: |facts, lines| {
            facts
                .firewalls
                .extend(lines.parse(parse_text).map(|lines| Firewall { tool: FIREWALL_TOOLS[TOOL].0, lines }));
        },
        contents: |_| &[Content::Text(NameKind::Host)],
    }
}

/// The output of one firewall tool, without comments, indentation and the rules that name only other ports.
#[derive(Clone, Debug)]
pub struct Firewall {
    pub tool: FirewallTool,
    pub lines: FactList<String>,
}

/// A program that prints firewall rules. It converts to and from the name of that program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
pub enum FirewallTool {
    /// `nft list ruleset`
    #[strum(serialize = "nft")]
    Nftables,
    #[strum(serialize = "iptables-save")]
    Iptables,
    #[strum(serialize = "ip6tables-save")]
    Ip6tables,
    /// The rules that neither `nft` nor an `iptables` on top of nftables shows.
    #[strum(serialize = "iptables-legacy-save")]
    IptablesLegacy,
    #[strum(serialize = "ip6tables-legacy-save")]
    Ip6tablesLegacy,
    /// `ufw status verbose`
    #[strum(serialize = "ufw")]
    Ufw,
    /// `firewall-cmd --list-all`, which shows the default zone. There are no lines if firewalld is not running.
    #[strum(serialize = "firewall-cmd")]
    Firewalld,
}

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
fn rules(tool: FirewallTool, answer: &Answer, ports: &BTreeSet<u16>) -> Option<Rows> {
    if tool == FirewallTool::Firewalld && answer.status == Some(EXIT_NOT_RUNNING) {
        return Some(Rows::new());
    }
    Some(relevant_lines(answer.if_successful()?.lines(), ports))
}

fn relevant_lines<'a>(lines: impl Iterator<Item = &'a str>, ports: &BTreeSet<u16>) -> Rows {
    let mut rows = Rows::new();
    for line in lines {
        let line = Vec::from_iter(FREE_TEXT.replace_all(line, "").split_whitespace()).join(" ");
        if !line.is_empty() && !names_only_other_ports(&line, ports) {
            rows.push(row([&line]));
        }
    }
    rows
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

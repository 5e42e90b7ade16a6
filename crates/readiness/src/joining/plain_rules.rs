//! Finds a plain firewall rule or policy that blocks a new TCP connection.
//!
//! This is no interpreter. A plain rule tests only the protocol, a port, the peer's address, the state of
//! the connection and the loopback interface. Any other rule, a jump or a named set makes its chain unknown.

use galera_rca_node::configuration::load::FileLine;
use galera_rca_node::host_facts::{Cited, FirewallTool, HostFacts};
use galera_rca_node::ip::{Address, Network};
use galera_rca_node::layout::is_safe_host_name;

use crate::repair::{Direction, PacketFilter};

/// The first packet of a connection or the reply to it, as the firewall of one host sees it.
#[derive(Clone, Copy)]
pub(super) struct Attempt {
    pub direction: Direction,
    pub peer: Address,
    /// The port of the listener.
    pub port: u16,
    /// Whether it is the reply, which comes from that port.
    pub is_reply: bool,
}

/// What one plain rule does with an [`Attempt`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Accept,
    Block,
    NoMatch,
}

/// Returns whether the installed tools could all be read, and show no rule or policy that could drop a packet.
pub(super) fn has_no_rules(host: &HostFacts) -> bool {
    use FirewallTool::{Firewalld, Iptables, Nftables, Ufw};
    let is_known = |tool: FirewallTool| {
        lines_of(host, tool).is_some() || host.program(tool.into()).is_some_and(|item| !item.value.is_installed)
    };
    let mut lines = host.firewalls.iter().flat_map(|firewall| &firewall.lines.items);
    let may_drop = |line: &Cited<String>| {
        ["drop", "reject", "deny", "queue", "nat ", "redirect"]
            .iter()
            .any(|word| line.value.to_lowercase().contains(word))
    };
    !host.firewalls.is_empty() && [Nftables, Iptables, Ufw, Firewalld].into_iter().all(is_known) && !lines.any(may_drop)
}

/// Whether the policy of a chain is judged, or only its rules.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Policy {
    Judged,
    Ignored,
}

/// Returns each chain that would block the reply to `request`, as one does that drops by default and tracks no connections.
pub(super) fn filters_of_reply(host: &HostFacts, request: Attempt) -> Vec<PacketFilter> {
    let reply = Attempt { direction: request.direction.opposite(), is_reply: true, ..request };
    blocking_chains(host, reply, Policy::Judged).into_iter().map(|(filter, _)| filter).collect()
}

fn blocking_chains(host: &HostFacts, attempt: Attempt, policy: Policy) -> Vec<(PacketFilter, &FileLine)> {
    let mut found = blocking_nftables_chains(host, attempt, policy);
    let (current, legacy) = match attempt.peer.is_ipv6() {
        false => (FirewallTool::Iptables, FirewallTool::IptablesLegacy),
        true => (FirewallTool::Ip6tables, FirewallTool::Ip6tablesLegacy),
    };
    found.extend([current, legacy].into_iter().find_map(|tool| blocking_iptables_rule(host, tool, attempt, policy)));
    found
}

/// Returns each chain or tool that certainly blocks `attempt`, with the rule or policy that does. For a reply, only a rule
/// counts.
pub(super) fn blocking_rules(host: &HostFacts, attempt: Attempt) -> Vec<(PacketFilter, &FileLine)> {
    if !host.knows_networks_of(attempt.peer) {
        return Vec::new();
    }
    let mut found = blocking_chains(host, attempt, if attempt.is_reply { Policy::Ignored } else { Policy::Judged });
    // These tools always accept replies.
    if attempt.is_reply {
        return found;
    }
    found.extend(blocking_ufw_rule(host, attempt).map(|line| (PacketFilter::Ufw, line)));
    found.extend(blocking_firewalld_zone(host, attempt).map(|line| (PacketFilter::Firewalld, line)));
    found
}

fn lines_of(host: &HostFacts, tool: FirewallTool) -> Option<&[Cited<String>]> {
    host.firewalls.iter().find(|firewall| firewall.tool == tool).map(|firewall| &firewall.lines.items[..])
}

/// Returns the first of `rules` that matches if it blocks, or else the blocking `policy`. All rules must be plain, because
/// another one could block the replies, and a repair would then be incomplete.
fn first_blocking<'a>(
    rules: impl Iterator<Item = &'a Cited<String>>,
    judge: impl Fn(&str) -> Option<Verdict>,
    policy: Option<&'a Cited<String>>,
) -> Option<&'a FileLine> {
    let verdicts = rules.map(|rule| Some((judge(&rule.value)?, rule))).collect::<Option<Vec<_>>>()?;
    match verdicts.into_iter().find(|(verdict, _)| *verdict != Verdict::NoMatch) {
        Some((verdict, rule)) => (verdict == Verdict::Block).then_some(&rule.line),
        None => policy.map(|policy| &policy.line),
    }
}

fn blocking_nftables_chains(host: &HostFacts, attempt: Attempt, policy: Policy) -> Vec<(PacketFilter, &FileLine)> {
    let lines = lines_of(host, FirewallTool::Nftables).unwrap_or_default();
    let own_hook = if attempt.direction == Direction::Incoming { "input" } else { "output" };
    let own_family = if attempt.peer.is_ipv6() { "ip6" } else { "ip" };
    let (mut family, mut table, mut chain, mut found) = ("", "", "", Vec::new());
    for (index, line) in lines.iter().enumerate() {
        match Vec::from_iter(line.value.split(' '))[..] {
            ["table", next_family, name, ..] => (family, table) = (next_family, name),
            ["flags", "dormant"] => family = "",
            ["chain", name, ..] => chain = name,
            // nft would parse other characters of a name in the repair as further statements.
            _ if !is_safe_host_name(table) || !is_safe_host_name(chain) => {}
            // iptables manages these chains.
            _ if matches!(chain, "INPUT" | "OUTPUT")
                && family != "inet"
                && lines_of(host, FirewallTool::Iptables).is_some() => {}
            ["type", "filter", "hook", hook, ..] if hook == own_hook && [own_family, "inet"].contains(&family) => {
                let rules = lines[index + 1..].iter().take_while(|rule| rule.value != "}");
                let policy = Some(line).filter(|line| line.value.contains("policy drop") && policy == Policy::Judged);
                let filter = PacketFilter::Nftables { family: family.into(), table: table.into(), chain: chain.into() };
                found.extend(
                    first_blocking(rules, |rule| judge_rule(host, rule, attempt), policy).map(|line| (filter, line)),
                );
            }
            _ => {}
        }
    }
    found
}

fn blocking_iptables_rule(
    host: &HostFacts,
    tool: FirewallTool,
    attempt: Attempt,
    policy: Policy,
) -> Option<(PacketFilter, &FileLine)> {
    let chain = if attempt.direction == Direction::Incoming { "INPUT" } else { "OUTPUT" };
    let table = lines_of(host, tool)?
        .iter()
        .skip_while(|line| line.value != "*filter")
        .take_while(|line| line.value != "COMMIT");
    let policy =
        table.clone().find(|line| line.value.starts_with(&format!(":{chain} DROP")) && policy == Policy::Judged);
    let rules = table.filter(|line| line.value.starts_with(&format!("-A {chain} ")));
    let program = <&str>::from(tool).trim_end_matches("-save").to_owned();
    Some((PacketFilter::Iptables { program }, first_blocking(rules, |rule| judge_rule(host, rule, attempt), policy)?))
}

/// Judges a rule of nftables or iptables. Returns `None` unless it is plain.
fn judge_rule(host: &HostFacts, rule: &str, attempt: Attempt) -> Option<Verdict> {
    let rule = without_set_syntax(rule);
    let mut words = rule.split(' ').peekable();
    let is_incoming = attempt.direction == Direction::Incoming;
    let state = if attempt.is_reply { "established" } else { "new" };
    while let Some(word) = words.next() {
        let is_match = match word {
            "accept" | "ACCEPT" => return Some(Verdict::Accept),
            "drop" | "reject" | "DROP" | "REJECT" => return Some(Verdict::Block),
            "tcp" | "ip" | "ip6" | "ct" | "meta" | "l4proto" | "protocol" | "nexthdr" | "counter" | "log" | "-p"
            | "-j" => true,
            "-A" | "-m" | "packets" | "bytes" => words.next().is_some(),
            // Without /etc/protocols, nft prints the numbers of TCP, ICMP, UDP and ICMPv6.
            "6" => true,
            "1" | "17" | "58" => false,
            "udp" | "icmp" | "icmpv6" | "ipv6-icmp" | "LOG" => false,
            "iif" | "iifname" | "oif" | "oifname" | "-i" | "-o" if words.next()?.trim_matches('"') == "lo" => false,
            "state" | "--state" | "--ctstate" => {
                words.next().filter(|states| *states != "vmap")?.to_lowercase().contains(state)
            }
            "dport" | "--dport" | "--dports" | "sport" | "--sport" | "--sports" => {
                includes_port(words.next()?, attempt.port)? && word.contains("sport") == attempt.is_reply
            }
            "saddr" | "-s" | "daddr" | "-d" if matches!(word, "saddr" | "-s") == is_incoming => {
                let is_negated = words.next_if_eq(&"!=").is_some();
                includes_address(host, words.next()?, attempt.peer)? != is_negated
            }
            _ => return None,
        };
        if !is_match {
            break;
        }
    }
    Some(Verdict::NoMatch)
}

/// Turns `{ 4444, 4567 }` into `4444,4567`.
fn without_set_syntax(rule: &str) -> String {
    rule.replace("{ ", "").replace(" }", "").replace(", ", ",")
}

/// Tests a list such as `4444,4567-4568`. Returns `None` if it has a name.
fn includes_port(list: &str, port: u16) -> Option<bool> {
    let mut is_included = false;
    for range in list.split(',') {
        let (first, last) = range.split_once([':', '-']).unwrap_or((range, range));
        is_included |= (first.parse().ok()?..=last.parse().ok()?).contains(&port);
    }
    Some(is_included)
}

/// Tests a list of addresses and networks. Returns `None` if it has anything else.
fn includes_address(host: &HostFacts, list: &str, address: Address) -> Option<bool> {
    let mut is_included = false;
    for item in list.split(',') {
        is_included |= host.is_in_network(address, Network::parse(item)?)?;
    }
    Some(is_included)
}

/// Returns whether a rule in the kernel names the port, other than one that `ufw status` lists.
fn has_unlisted_rule(host: &HostFacts, port: u16) -> bool {
    let tool = if lines_of(host, FirewallTool::Firewalld).is_some_and(|lines| !lines.is_empty()) {
        FirewallTool::Nftables
    } else {
        FirewallTool::Iptables
    };
    let Some(lines) = lines_of(host, tool) else { return true };
    lines.iter().filter(|line| !line.value.starts_with("-A ufw-user-") && !line.value.contains("udp")).any(|line| {
        let rule = without_set_syntax(&line.value);
        let list = rule.split(' ').skip_while(|word| !word.contains("dport")).nth(1);
        let trusts_peer = rule.contains("-s ") && rule.ends_with("ACCEPT");
        list.map_or(trusts_peer, |list| includes_port(list, port) != Some(false))
    })
}

/// Reads `Default: deny (incoming), …` and rules such as `4567/tcp ALLOW IN 10.0.0.0/24`.
fn blocking_ufw_rule(host: &HostFacts, attempt: Attempt) -> Option<&FileLine> {
    let lines = lines_of(host, FirewallTool::Ufw).filter(|_| attempt.direction == Direction::Incoming)?;
    let is_closed =
        |line: &&Cited<String>| line.value.starts_with("Default: deny") || line.value.starts_with("Default: reject");
    let judge = |rule: &str| {
        let words = Vec::from_iter(rule.split(' ').filter(|word| !word.starts_with('(') && !word.ends_with(')')));
        let [ports, action, "IN", source] = words[..] else { return None };
        let has_source = match source {
            "Anywhere" => rule.contains("(v6)") == attempt.peer.is_ipv6(),
            _ => includes_address(host, source, attempt.peer)?,
        };
        let has_port = ports == "Anywhere"
            || (!ports.ends_with("/udp") && includes_port(ports.trim_end_matches("/tcp"), attempt.port)?);
        Some(match action {
            _ if !has_source || !has_port => Verdict::NoMatch,
            "DENY" | "REJECT" => Verdict::Block,
            _ => Verdict::Accept,
        })
    };
    let rules = lines.iter().filter(|line| line.value.contains(" IN "));
    first_blocking(rules, judge, lines.iter().find(is_closed)).filter(|_| !has_unlisted_rule(host, attempt.port))
}

/// Returns the ports of the default zone, if it is the only zone in use and nothing in it opens the port. The rules in the
/// kernel show the ports of its services.
fn blocking_firewalld_zone(host: &HostFacts, attempt: Attempt) -> Option<&FileLine> {
    let lines = lines_of(host, FirewallTool::Firewalld).filter(|_| attempt.direction == Direction::Incoming)?;
    let own_chain = format!("goto filter_IN_{}", lines.first()?.value.split(' ').next()?);
    let dispatch = lines_of(host, FirewallTool::Nftables)?.iter().map(|line| line.value.replace("jump ", "goto "));
    // The chain that selects the zone has the first name up to firewalld 1.3, and the second one later.
    let selects_zone =
        |line: &String| ["chain filter_INPUT_ZONES {", "chain filter_INPUT_POLICIES {"].contains(&&**line);
    let mut dispatch = dispatch.skip_while(|line| !selects_zone(line)).take_while(|line| line != "}");
    let zones =
        Vec::from_iter(dispatch.by_ref().filter(|line| line.contains("filter_IN_") && !line.contains("_policy_")));
    let may_accept = |line: &Cited<String>| {
        let is_for_all_ports =
            line.value.starts_with("rule ") && !line.value.contains(" port=") && !line.value.contains(" service ");
        line.value == "target: ACCEPT" || line.value.starts_with("protocols: ") || is_for_all_ports
    };
    let is_closed = !zones.is_empty()
        && zones.iter().all(|line| line.ends_with(&own_chain))
        && !lines.iter().any(may_accept)
        && !has_unlisted_rule(host, attempt.port);
    lines.iter().find(|line| is_closed && line.value.starts_with("ports:")).map(|line| &line.line)
}

#[cfg(test)]
mod tests {
    use galera_rca_node::host_facts::{HEADER, format_fact};

    use super::*;

    #[test]
    fn only_a_chain_of_plain_rules_is_judged() {
        let cases = [
            ("drop", "ct state established,related accept;iif \"lo\" accept", true),
            ("drop", "tcp dport { 4444, 4567-4568 } accept", false),
            ("drop", "ip protocol 1 accept", true),
            ("drop", "udp dport 4567 accept", true),
            ("drop", "ip saddr 192.0.2.0/24 accept", false),
            ("drop", "ip saddr { 192.0.2.2, 192.0.2.3 } tcp dport 4567 accept", true),
            ("drop", "ip saddr @cluster accept", false),
            ("drop", "iifname \"eth1\" accept", false),
            ("drop", "jump services", false),
            ("accept", "tcp dport 4567 counter packets 9 bytes 540 reject with tcp reset", true),
            ("accept", "ip saddr != 192.0.2.0/24 tcp dport 4567 drop", false),
            ("accept", "tcp dport 4567 accept;tcp dport 4567 drop", false),
            ("accept", "tcp dport 4567 drop;tcp sport 4567 drop", true),
            ("accept", "tcp sport 4567 drop", false),
            ("accept", "ip saddr { 192.0.2.1, 192.0.2.2 } ip protocol tcp drop", true),
            ("accept", "tcp dport 22 accept;meta l4proto 6 reject with tcp reset", true),
            ("accept", "tcp dport 4567 drop;meta mark 1 drop", false),
        ];
        let attempt = Attempt {
            direction: Direction::Incoming,
            peer: Address::Literal([192, 0, 2, 1].into()),
            port: 4567,
            is_reply: false,
        };
        for (policy, rules, is_blocked) in cases {
            let hook = format!("type filter hook input priority filter; policy {policy};");
            let lines =
                ["table inet filter {", "chain input {", &hook].into_iter().chain(rules.split(';')).chain(["}"; 2]);
            let rows = Vec::from_iter(lines.map(|line| vec![line.to_owned()]));
            let host = HostFacts::parse("facts", &(HEADER.to_owned() + &format_fact("nft", &rows)));
            assert_eq!(!blocking_rules(&host, attempt).is_empty(), is_blocked, "{policy}: {rules}");
        }
    }
}

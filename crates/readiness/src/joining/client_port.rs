//! Compares the firewalls of the nodes for the port of their clients.
//!
//! No input says where the clients are, so the sources that all other nodes admit stand for them.

use core::net::{IpAddr, Ipv4Addr};
use std::collections::BTreeSet;

use galera_rca_node::configuration::load::FileLine;
use galera_rca_node::host_facts::HostFacts;
use galera_rca_node::ip::{Address, Network};
use galera_rca_text::prose::format_name_list;

use super::plain_rules::{Attempt, blocking_rules, has_no_rules};
use crate::configuration::listening_ports;
use crate::repair::{Change, Direction, PacketFilter};
use crate::{CheckFinding, NodeConfig};

/// An address of the benchmarking range (RFC 2544), which only a rule for all sources is likely to include.
const ANY_SOURCE: Address = Address::Literal(IpAddr::V4(Ipv4Addr::new(198, 19, 255, 1)));

/// A port that nobody opens (tcpmux). A firewall that is known to block it consists of plain rules.
const UNUSED_PORT: u16 = 1;

/// The rule that keeps the clients of the other nodes from one node.
struct ClosedPort<'a> {
    filter: PacketFilter,
    line: &'a FileLine,
    sources: Vec<Network>,
}

/// Returns whether the firewall of `node` blocks its client port for all sources that the other `nodes` admit.
pub fn is_client_port_closed(node: &NodeConfig, nodes: &[NodeConfig]) -> bool {
    find_closed_port(node, nodes).is_some()
}

/// Returns whether the host facts show a server that listens on the node's client port.
pub fn is_server_listening(node: &NodeConfig) -> bool {
    node.host.listeners.iter().flat_map(|list| &list.items).any(|listener| {
        listener.value.local.port == client_port(node)
            && matches!(listener.value.program.as_deref(), Some("mariadbd" | "mysqld"))
    })
}

/// Returns whether the server of `node` listens for its peers but not for clients, although all other `nodes` do that.
pub fn lacks_client_listener(node: &NodeConfig, nodes: &[NodeConfig]) -> bool {
    let has_no_client_port = node.host.listeners.as_ref().is_some_and(|list| {
        !list.items.is_empty() && list.items.iter().all(|listener| listener.value.local.port != client_port(node))
    });
    let mut peers = nodes.iter().filter(|peer| peer.name != node.name && peer.host.listeners.is_some()).peekable();
    has_no_client_port && peers.peek().is_some() && peers.all(is_server_listening)
}

pub(super) fn finding(node: &NodeConfig, nodes: &[NodeConfig]) -> Option<CheckFinding> {
    let ClosedPort { filter, line, sources } = find_closed_port(node, nodes)?;
    let (port, sources) = (client_port(node), Vec::from_iter(sources.iter().map(Network::to_string)));
    let finding = CheckFinding::new("firewall-blocks-clients", &node.name).with_line(line).with_text("port", port);
    let names = format_name_list(&Vec::from_iter(sources.iter().map(String::as_str)));
    let finding = finding.with_text("place", &filter).with_text("peers", names);
    Some(finding.with_repair(Change::OpenClientPort { port, sources, filter }))
}

fn find_closed_port<'a>(node: &'a NodeConfig, nodes: &[NodeConfig]) -> Option<ClosedPort<'a>> {
    // A peer with a closed port too admits nobody, so that is then the rule of this cluster.
    let peers = Vec::from_iter(nodes.iter().filter(|peer| peer.name != node.name && !peer.host.firewalls.is_empty()));
    let named = BTreeSet::from_iter(peers.iter().flat_map(|peer| named_sources(peer)));
    let mut sources = if named.is_empty() { vec![Network::ALL_IPV4] } else { Vec::from_iter(named) };
    sources.retain(|source| !peers.is_empty() && peers.iter().all(|peer| admits(peer, *source)));
    let mut rules =
        sources.iter().map(|source| rules_against(&node.host, *source, client_port(node)).into_iter().next());
    let (filter, line) = rules.next()??;
    rules.all(|rule| rule.is_some()).then_some(ClosedPort { filter, line, sources })
}

fn client_port(node: &NodeConfig) -> u16 {
    listening_ports(node).first().copied().unwrap_or_default()
}

/// Iterates over the addresses and networks in the rules that name the client port of a node.
fn named_sources(node: &NodeConfig) -> impl Iterator<Item = Network> {
    let port = client_port(node).to_string();
    let words = |line: &str| Vec::from_iter(line.split([' ', ',', '=', '"']).map(str::to_owned));
    let lines =
        node.host.firewalls.iter().flat_map(|firewall| &firewall.lines.items).map(move |line| words(&line.value));
    let for_port = lines.filter(move |words| words.iter().any(|word| word.trim_end_matches("/tcp") == port));
    for_port.flatten().filter_map(|word| Network::parse(&word))
}

/// Returns whether the firewall of a node is known to let `source` connect to its client port.
fn admits(node: &NodeConfig, source: Network) -> bool {
    let is_plain = has_no_rules(&node.host) || !rules_against(&node.host, Network::ALL_IPV4, UNUSED_PORT).is_empty();
    let is_testable = has_no_rules(&node.host) || node.host.knows_networks_of(source.address);
    is_plain && is_testable && rules_against(&node.host, source, client_port(node)).is_empty()
}

fn rules_against(host: &HostFacts, source: Network, port: u16) -> Vec<(PacketFilter, &FileLine)> {
    let peer = if source.prefix_len == 0 { ANY_SOURCE } else { source.address };
    blocking_rules(host, Attempt { direction: Direction::Incoming, peer, port, is_reply: false })
}

//! Reports the plain firewall rules that block a connection between two members, and whom each keeps out.
//!
//! A joiner dials the group port of a member, and that one direction is enough. The donor then dials the IST and SST
//! ports of the joiner.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_model::state::OperationalState;
use galera_rca_node::configuration::load::FileLine;
use galera_rca_node::ip::Address;
use galera_rca_rules::tables::StartupOutcome;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
use galera_rca_text::quote::node_argument;

use super::member::{Member, has_address, possible_donors, resolve};
use super::plain_rules::{Attempt, blocking_rules, filters_of_reply};
use crate::CheckFinding;
use crate::repair::{Change, Direction, PacketFilter};

/// What one chain or tool on one host blocks in one direction.
#[derive(Default)]
struct Blocked<'a> {
    lines: BTreeSet<&'a FileLine>,
    ports: BTreeSet<u16>,
    peers: BTreeSet<Address>,
    /// The chains that would then block the replies.
    reply_filters: BTreeSet<PacketFilter>,
    /// The nodes that cannot join because of it.
    joiners: BTreeSet<&'a str>,
    /// The nodes out of service that it keeps from a member, although they can reach another one.
    hindered_joiners: BTreeSet<&'a str>,
    prevents_connection: bool,
}

pub(super) fn findings<'a>(member: &Member<'a>, members: &[Member<'a>]) -> Vec<CheckFinding> {
    let mut all: BTreeMap<(Direction, PacketFilter), Blocked<'_>> = BTreeMap::new();
    for peer in member.peers(members).filter(|peer| peer.own_address != member.own_address) {
        let Some(address) = ip_address(peer) else { continue };
        for (direction, caller, listener) in [(Direction::Incoming, peer, member), (Direction::Outgoing, member, peer)]
        {
            for port in listener.ports() {
                let is_group_port = port == listener.ports()[0];
                let (joiner, donor) = if is_group_port { (caller, listener) } else { (listener, caller) };
                let request = Attempt { direction, peer: address, port, is_reply: false };
                for (filter, line) in blocking_rules(&member.config.host, request) {
                    let blocked = all.entry((direction, filter)).or_default();
                    blocked.reply_filters.extend(filters_of_reply(&member.config.host, request));
                    blocked.lines.insert(line);
                    blocked.ports.insert(port);
                    blocked.peers.insert(address);
                    let donors = possible_donors(joiner, members);
                    let has_other_way = is_group_port && donors.iter().any(|other| may_connect(joiner, other));
                    if has_other_way && donor.is_serving && !joiner.is_serving {
                        blocked.hindered_joiners.insert(joiner.name());
                    }
                    if donors.iter().any(|other| other.name() == donor.name()) && !has_other_way {
                        blocked.joiners.insert(joiner.name());
                        blocked.prevents_connection |= is_group_port;
                    }
                }
            }
        }
    }
    let uncollected = Vec::from_iter(uncollected_peers(member, members).into_iter().map(|(_, peer)| peer));
    if !member.is_serving && member.peers(members).next().is_none() {
        add_blocked_transfers(member, &uncollected, &mut all);
    }
    for peer in uncollected {
        for port in member.ports() {
            let attempt = Attempt { direction: Direction::Incoming, peer, port, is_reply: false };
            for (filter, _) in blocking_rules(&member.config.host, attempt) {
                // It may be the donor, so a repair must let it in too.
                all.entry((Direction::Incoming, filter)).and_modify(|blocked| _ = blocked.peers.insert(peer));
            }
        }
    }
    let partition = check_partition(member, members);
    // The repair of a partition leaves the chains that block only state transfers.
    all.retain(|_, blocked| partition.is_none() || !blocked.ports.contains(&member.ports()[0]));
    let others = all.into_iter().map(|((direction, filter), blocked)| describe(member, direction, filter, &blocked));
    partition.into_iter().chain(others).collect()
}

/// Adds the rules that close a transfer port of a joiner to all of its `peers`, of which none was collected.
fn add_blocked_transfers<'a>(
    joiner: &Member<'a>,
    peers: &[Address],
    all: &mut BTreeMap<(Direction, PacketFilter), Blocked<'a>>,
) {
    for &port in &joiner.ports()[1..] {
        let rules_for = |&peer| {
            blocking_rules(&joiner.config.host, Attempt { direction: Direction::Incoming, peer, port, is_reply: false })
        };
        let rules = Vec::from_iter(peers.iter().map(rules_for));
        if rules.iter().any(Vec::is_empty) {
            continue;
        }

        for (filter, line) in rules.into_iter().flatten() {
            let blocked = all.entry((Direction::Incoming, filter)).or_default();
            blocked.lines.insert(line);
            blocked.ports.insert(port);
            blocked.joiners.insert(joiner.name());
        }
    }
}

/// Returns the entries of the member's `wsrep_cluster_address` whose hosts were not collected, with their addresses.
fn uncollected_peers<'a>(member: &Member<'a>, members: &[Member<'a>]) -> Vec<(&'a str, Address)> {
    let mut peers = Vec::new();
    let listed = &member.config.cluster.members;
    for entry in listed.iter().filter(|_| listed.len() > members.len()) {
        let resolved = resolve(member.config, &entry.host).unwrap_or_default();
        let Some(text) = resolved.first() else { continue };
        let is_collected = |other: &Member<'_>| {
            other.address_for_peers() == Some(text) || has_address(other.config, text) == Some(true)
        };
        let address = Address::parse(text).filter(|address| !address.is_loopback());
        peers.extend(
            address.filter(|_| !members.iter().any(is_collected)).map(|address| (entry.host.as_str(), address)),
        );
    }
    peers
}

/// Reports the rules that drop both the connections of a peer to the group port and its replies from that port. Opening the
/// port would not repair that.
fn check_partition(member: &Member<'_>, members: &[Member<'_>]) -> Option<CheckFinding> {
    let (mut rules, mut names, port) = (BTreeSet::new(), Vec::new(), member.ports()[0]);
    let collected =
        member.peers(members).filter_map(|other| Some((other.name(), ip_address(other)?, other.ports()[0])));
    let others = uncollected_peers(member, members).into_iter().map(|(name, address)| (name, address, port));
    for (name, peer, peer_port) in collected.chain(others) {
        let [requests, replies] = [(port, false), (peer_port, true)].map(|(port, is_reply)| {
            blocking_rules(&member.config.host, Attempt { direction: Direction::Incoming, peer, port, is_reply })
        });
        if !requests.is_empty() && !replies.is_empty() {
            rules.extend(requests.into_iter().chain(replies));
            names.push(name);
        }
    }
    names.sort_unstable();
    let places = BTreeSet::from_iter(rules.iter().map(|(filter, _)| filter.to_string()));
    let finding = member.finding("firewall-cuts-off-node").with_text("place", Vec::from_iter(places).join(" and "));
    let mut finding = rules.iter().fold(finding, |finding, (_, line)| finding.with_line(line));
    if let Some((PacketFilter::Nftables { family, table, chain }, _)) = rules.first() {
        let chain = [family, table, chain].map(|word| node_argument(word)).join(" ");
        finding = finding
            .with_fix(format!("sudo nft -a list chain {chain}"))
            .with_fix(format!("sudo nft delete rule {chain} handle HANDLE"));
    }
    // Unless it can reach another member in service, a peer needs this node as its donor or for its quorum.
    for peer in member.peers(members).filter(|peer| names.contains(&peer.name()) && !peer.is_serving) {
        if member.peers(members).any(|other| other.is_serving && (!member.is_serving || may_connect(peer, other))) {
            continue;
        }
        let state = peer.history.and_then(|history| history.present_state());
        let awaits_saved_view =
            state == Some(OperationalState::Joining) && peer.log.is_some_and(|log| log.quorum.awaits_saved_view());
        if member.is_serving || awaits_saved_view || state == Some(OperationalState::NonPrimary) {
            finding.keeps_out.push(peer.config.id());
        }
    }
    (!names.is_empty()).then(|| finding.with_text("port", port).with_text("peers", format_name_list(&names)))
}

fn ip_address(member: &Member<'_>) -> Option<Address> {
    Address::parse(member.address_for_peers()?)
}

/// Returns whether no plain rule keeps `joiner` from dialing the group port of `member`.
fn may_connect(joiner: &Member<'_>, member: &Member<'_>) -> bool {
    let port = member.ports()[0];
    let may_pass = |host: &Member<'_>, direction, peer| {
        ip_address(peer).is_none_or(|peer| {
            blocking_rules(&host.config.host, Attempt { direction, peer, port, is_reply: false }).is_empty()
        })
    };
    may_pass(joiner, Direction::Outgoing, member) && may_pass(member, Direction::Incoming, joiner)
}

fn describe(member: &Member<'_>, direction: Direction, filter: PacketFilter, blocked: &Blocked<'_>) -> CheckFinding {
    let mut finding = member.finding(match blocked.prevents_connection {
        true => "firewall-blocks-group",
        false if blocked.joiners.is_empty() => "firewall-blocks-later-join",
        false => "firewall-blocks-transfer",
    });
    finding = blocked.lines.iter().fold(finding, |finding, line| finding.with_line(line));
    finding.keeps_out = blocked
        .joiners
        .union(&blocked.hindered_joiners)
        .filter(|name| **name != member.name())
        .map(|name| NodeId::new(name))
        .collect();
    finding.startup = (!blocked.joiners.contains(member.name())).then_some(StartupOutcome::Joins);
    let ports = Vec::from_iter(blocked.ports.iter().copied());
    let reply_filters = Vec::from_iter(blocked.reply_filters.iter().cloned());
    let peers = Vec::from_iter(blocked.peers.iter().map(Address::to_string));
    finding
        .with_text("ports", crate::repair::describe_ports(&ports))
        .with_text("peers", format!("{} {}", direction.preposition(), format_name_list(&peers)))
        .with_repair(Change::OpenPorts { ports, peers, direction, filter, reply_filters })
}

//! Decides the conditions about names, addresses and ports. Hosts are compared by what their names resolve to.

use galera_rca_model::facts::LogFact;
use galera_rca_node::configuration::address::{
    DEFAULT_GROUP_PORT, is_loopback, is_wildcard, parse_cluster_address, split_host_port,
};
use galera_rca_node::host_facts::{Listener, PortState};
use galera_rca_node::ip::Address;
use galera_rca_rules::tables::Decider;

use super::{BoundCondition, Circumstances, Decision, ExaminedNode, Outcome, ServerState, Subjects};
use crate::configuration::listening_ports;

/// The programs with which a server or its SST script listens.
const OWN_LISTENERS: [&str; 6] = ["mariadbd", "mysqld", "socat", "rsync", "stunnel", "nc"];

/// The options with an address on which a server listens.
const ADDRESS_OPTIONS: [&str; 7] = [
    "wsrep_node_address",
    "wsrep_sst_receive_address",
    "bind_address",
    "base_host",
    "gmcast.listen_addr",
    "ist.recv_addr",
    "ist.recv_bind",
];

pub(super) fn add_subjects(decider: Decider, condition: &BoundCondition, node: &ExaminedNode, subjects: &mut Subjects) {
    if decider == Decider::PortFree {
        return subjects.facts.ports.extend(bound_address(condition, node).map(|(_, port)| port));
    }

    subjects.facts.needs_addresses = true;
    let lists = [node.setting("wsrep_cluster_address"), node.logged.get(LogFact::ClusterAddress)];
    let mut addresses = Vec::from_iter(lists.into_iter().flatten().flat_map(parse_cluster_address));
    addresses.extend(condition.value(0).into_iter().chain(own_address(node)).map(str::to_owned));
    let hosts = addresses.iter().map(|address| split_host_port(address).0);
    subjects.facts.hosts.extend(hosts.filter(|host| Address::parse(host).is_none()).map(str::to_owned));

    if matches!(decider, Decider::GroupPortOpen | Decider::GroupPortAnswers) {
        subjects.peers.extend(named_or_listed(condition, node));
    }
}

fn own_address(node: &ExaminedNode) -> Option<&str> {
    node.setting_or_logged("wsrep_node_address", LogFact::NodeAddress)
}

/// Returns the host and port that the log names, or else all of those in `wsrep_cluster_address`.
fn named_or_listed(condition: &BoundCondition, node: &ExaminedNode) -> Vec<(String, u16)> {
    let addresses = match condition.value(0) {
        Some(address) => vec![address.to_owned()],
        None => parse_cluster_address(
            node.setting_or_logged("wsrep_cluster_address", LogFact::ClusterAddress).unwrap_or_default(),
        ),
    };
    addresses.iter().map(|address| split_host_port(address)).map(|(host, port)| (host.to_owned(), port)).collect()
}

/// Returns the peers that a condition is about. The error is the decision if there is none.
fn peers_of(condition: &BoundCondition, node: &ExaminedNode) -> Result<Vec<(String, u16)>, Decision> {
    let mut peers = named_or_listed(condition, node);
    match (condition.value(0), &peers[..]) {
        (Some(_), [(host, _)]) if was_removed_from_list(node, host) => {
            return Err(Decision::Met(format!("wsrep_cluster_address no longer lists {host}")));
        }
        (Some(_), _) => {}
        (None, _) => peers.retain(|(host, port)| !is_own_group_port(node, host, *port)),
    }
    if peers.is_empty() { Err("the addresses of the peers are unknown".to_owned().into()) } else { Ok(peers) }
}

/// Returns the addresses of a host, or `None` if its name was not looked up.
fn addresses_of(node: &ExaminedNode, host: &str) -> Option<Vec<Address>> {
    if let Some(address) = Address::parse(host) {
        return Some(vec![address]);
    }
    let resolution = &node.config.host.resolution(host)?.value;
    Some(resolution.addresses.iter().filter_map(|address| Address::parse(address)).collect())
}

/// Returns whether two names or addresses are those of one host, or `None` if one of them has no known address.
fn is_same_host(node: &ExaminedNode, first: &str, second: &str) -> Option<bool> {
    if first.eq_ignore_ascii_case(second) {
        return Some(true);
    }
    let [first, second] =
        [first, second].map(|host| addresses_of(node, host).filter(|addresses| !addresses.is_empty()));
    let second = second?;
    Some(first?.iter().any(|address| second.contains(address)))
}

/// Returns whether the last start had `host` in its `wsrep_cluster_address`, and the option files certainly no longer do.
/// A member also connects to peers that the list has never had.
fn was_removed_from_list(node: &ExaminedNode, host: &str) -> bool {
    let compare = |list: &str| {
        let entries = parse_cluster_address(list);
        Vec::from_iter(entries.iter().map(|entry| is_same_host(node, split_host_port(entry).0, host)))
    };
    let Some((old, new)) = node.logged.get(LogFact::ClusterAddress).zip(node.setting("wsrep_cluster_address")) else {
        return false;
    };
    compare(old).contains(&Some(true)) && compare(new).iter().all(|is_same| *is_same == Some(false))
}

/// Returns whether an interface of the host has this address, or `None` if the interfaces are unknown.
fn has_address(node: &ExaminedNode, address: Address) -> Option<bool> {
    let interfaces = &node.config.host.addresses.as_ref()?.items;
    Some(interfaces.iter().any(|item| Address::parse(&item.value.address) == Some(address)))
}

/// Returns whether an entry of `wsrep_cluster_address` leads to the group port of `node` itself.
fn is_own_group_port(node: &ExaminedNode, host: &str, port: u16) -> bool {
    let own = own_address(node).map(split_host_port);
    // Debian resolves the name of the host to 127.0.1.1. Other loopback addresses may be further nodes on this host.
    let is_of_interface = |address: Address| !address.is_loopback() && has_address(node, address) == Some(true);
    let is_this_host = own.is_some_and(|(own_host, _)| is_same_host(node, own_host, host) == Some(true))
        || node.host_name.as_deref() == Some(host)
        || addresses_of(node, host).into_iter().flatten().any(is_of_interface);
    is_this_host && port == own.map_or(DEFAULT_GROUP_PORT, |(_, own_port)| own_port)
}

pub(super) fn is_local_address(condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    let host = split_host_port(condition.required_value(0)?).0;
    let mut configured = ADDRESS_OPTIONS.into_iter().filter_map(|option| node.setting(option));
    let is_other = |address: &str| is_same_host(node, split_host_port(address).0, host) == Some(false);
    // Without wsrep_node_address, the server chooses an address by itself.
    let is_from_options = node.setting("wsrep_node_address").is_some() && !condition.arguments[0].name.is_empty();
    if is_from_options && configured.all(is_other) {
        return Ok(Decision::Met(format!("the option files of {} no longer have the address {host}", node.name())));
    }

    let addresses = addresses_of(node, host).filter(|addresses| !addresses.is_empty());
    let mut is_local = is_wildcard(host) || is_loopback(host);
    for address in addresses.ok_or_else(|| format!("the address of {host} is unknown"))? {
        is_local |= has_address(node, address).ok_or_else(|| "the addresses of the host are unknown".to_owned())?;
    }
    let verb = if is_local { "is" } else { "is not" };
    Ok(Decision::new(is_local, format!("{host} {verb} an address of {}", node.name())))
}

/// Decides whether the named host, or any of the listed peers, has an address.
pub(super) fn resolves(condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    // The peers are no substitute for a name that the rule is about.
    if !condition.arguments.is_empty() {
        condition.required_value(0)?;
    }

    let mut unresolved = Vec::new();
    for (host, _) in peers_of(condition, node)? {
        if !addresses_of(node, &host).ok_or_else(|| format!("the lookup of {host} did not finish"))?.is_empty() {
            return Ok(Decision::Met(format!("{host} resolves on {}", node.name())));
        }
        unresolved.push(format!("{host} does not resolve on {}", node.name()));
    }
    Ok(Decision::Unmet(unresolved.join(", ")))
}

/// Decides whether the peers can be reached. All of them must agree, because a partition leaves those on the same side
/// reachable.
pub(super) fn reaches_peers(
    decider: Decider,
    condition: &BoundCondition,
    node: &ExaminedNode,
    circumstances: Circumstances<'_>,
) -> Outcome {
    let running_peers = circumstances.running.iter().filter(|name| **name != node.name()).count();
    let are_peers_running = running_peers > 0 && running_peers + 1 >= circumstances.member_count;

    let (mut observations, mut results) = (Vec::new(), Vec::new());
    for peer in peers_of(condition, node)? {
        let (is_met, description) = match node.peers.get(&peer) {
            Some(PortState::Open) => (Some(true), "is open".to_owned()),
            Some(PortState::Refused) if decider == Decider::GroupPortAnswers || are_peers_running => {
                (Some(decider == Decider::GroupPortAnswers), "refuses the connection".to_owned())
            }
            Some(PortState::Refused) => {
                (None, "refuses the connection, as it does if its server is stopped".to_owned())
            }
            Some(PortState::Unreachable(reason)) => (Some(false), format!("is unreachable: {reason}")),
            Some(PortState::Unknown(reason)) => (None, format!("is undecided: {reason}")),
            None => (None, "was not tested".to_owned()),
        };
        observations.push(format!("port {} on {} {description}", peer.1, peer.0));
        results.push(is_met);
    }

    results.dedup();
    Ok(match results[..] {
        [Some(is_met)] => Decision::new(is_met, observations.join(", ")),
        _ => Decision::Unknown(observations.join(", ")),
    })
}

/// Returns the host, if it is known, and the port on which the server could not listen.
fn bound_address<'a>(
    condition: &'a BoundCondition,
    node: &'a ExaminedNode,
) -> Result<(Option<&'a str>, u16), Decision> {
    // The provider does not always log the address of its group port.
    let configured = || node.setting_or_logged("gmcast.listen_addr", LogFact::ListenAddress).or(own_address(node));
    let is_group_port = condition.arguments.first().is_some_and(|argument| argument.name == "address");
    let logged = match condition.value(0) {
        None if is_group_port => configured().unwrap_or("0.0.0.0"),
        _ => condition.required_value(0)?,
    };
    Ok(match logged.parse() {
        Ok(port) if listening_ports(&node.config).first() == Some(&port) => (node.setting("bind_address"), port),
        Ok(port) => (own_address(node).map(|address| split_host_port(address).0), port),
        Err(_) => (Some(split_host_port(logged).0), split_host_port(logged).1),
    })
}

pub(super) fn is_port_free(condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    let (host, port) = bound_address(condition, node)?;
    let listeners = node.config.host.listeners.as_ref().filter(|_| node.listed_ports.contains(&port));
    let listeners = listeners.ok_or_else(|| format!("the listeners on port {port} could not be listed"))?;
    let conflicts = |listener: &&Listener| {
        let (own, other) = (host.filter(|host| !is_wildcard(host) && Address::parse(host).is_some()), &listener.local);
        other.port == port
            && (is_wildcard(&other.address)
                || own.is_none_or(|own| Address::parse(own) == Address::parse(&other.address)))
    };
    let Some(listener) = listeners.items.iter().map(|item| &item.value).find(conflicts) else {
        return Ok(Decision::Met(format!("nothing is listening on port {port}")));
    };

    let program = listener.program.as_deref();
    let observation = format!("{} is listening on port {port}", program.unwrap_or("a program"));
    let may_be_own = node.server != ServerState::Stopped && program.is_none_or(|name| OWN_LISTENERS.contains(&name));
    Ok(match may_be_own {
        true => Decision::Unknown(format!("{observation}, and may belong to the server of {}", node.name())),
        false => Decision::Unmet(observation),
    })
}

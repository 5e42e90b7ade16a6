//! Fills the matrix of observations from the facts of the hosts, and keeps the lines that show each of them.

use chrono::TimeDelta;
use galera_rca_model::cluster::Outage;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::state::OperationalState;
use galera_rca_node::host_facts::{
    Cited, Connection, FactList, HostFacts, Interface, InterfaceNetwork, Neighbor, Ping,
};
use galera_rca_node::ip::Address;

use super::super::member::{Member, has_address, is_same_address, resolve};
use super::UnreachedHost;
use super::locate::{Host, Matrix, NeighborEntry, Path, Ssh};

/// A link that goes down and up this many times more than those of the peers is not merely one that was set up.
const MIN_EXTRA_CARRIER_CHANGES: u64 = 3;

/// The outages of a node count as a series if the last two began within this time before the end of the evidence.
const FLAPPING_PERIOD: TimeDelta = TimeDelta::minutes(10);

/// The matrix, with the members and addresses behind its indexes.
pub(super) struct Observations<'m, 'a> {
    pub matrix: Matrix<'a>,
    /// The first hosts of the matrix. The others were not collected.
    pub members: &'m [Member<'a>],
    /// The address that is dialed on each path.
    pub addresses: Vec<&'a str>,
}

impl<'m, 'a> Observations<'m, 'a> {
    pub(super) fn new(members: &'m [Member<'a>], unreached: &'a [UnreachedHost], model: &'a ClusterModel<'_>) -> Self {
        let mut all = Self { matrix: Matrix::default(), members, addresses: Vec::new() };
        all.matrix.hosts = members.iter().map(|member| all.observe_host(member, model)).collect();
        // Only a member in service would have logged the return of a lost node.
        let has_witness = members.iter().any(|member| member.is_serving);
        for host in unreached {
            let history = model.nodes().find(|node| node.name == host.name);
            let is_failing = history.is_some_and(|node| model.is_failing(node));
            let is_lost = has_witness
                && is_failing
                && history.and_then(NodeHistory::present_state) == Some(OperationalState::Unreachable);
            let ssh = if host.is_refused { Ssh::Refused } else { Ssh::Silent };
            all.matrix.hosts.push(Host { name: &host.name, ssh, is_failing, is_lost, ..Host::default() });
        }

        for (from, member) in members.iter().enumerate() {
            for entry in &member.config.cluster.members {
                let resolved = resolve(member.config, &entry.host).unwrap_or_default();
                let Some(to) = all.host_at(&entry.host, &resolved).filter(|to| *to != from) else { continue };
                let Some(&address) = resolved.first() else { continue };
                all.matrix.paths.push(all.observe_path(from, to, &resolved));
                all.addresses.push(address);
            }
        }
        all
    }

    /// Returns the index of the host that an entry of `wsrep_cluster_address` stands for.
    fn host_at(&self, name: &str, addresses: &[&str]) -> Option<usize> {
        let has_it =
            |member: &Member<'_>| addresses.iter().any(|address| has_address(member.config, address) == Some(true));
        match Vec::from_iter((0..self.members.len()).filter(|index| has_it(&self.members[*index])))[..] {
            [only] => Some(only),
            [] => self.matrix.hosts.iter().position(|host| host.name == name),
            // Servers on one host share its addresses, and no network is between them.
            _ => None,
        }
    }

    fn observe_host(&self, member: &Member<'a>, model: &ClusterModel<'_>) -> Host<'a> {
        let facts = &member.config.host;
        let link = link_of(member).map(|link| &link.value);
        let changes_elsewhere =
            member.peers(self.members).filter_map(link_of).map(|link| link.value.carrier_changes).min();
        let has_changed_often = link
            .zip(changes_elsewhere)
            .is_some_and(|(own, others)| own.carrier_changes >= others.saturating_add(MIN_EXTRA_CARRIER_CHANGES));

        // A stop, a kill or a reboot explains its own outage, and a reboot also changes the carrier.
        let is_loss_of_contact = |outage: &&Outage| {
            let states = member.history.map_or(&[][..], |node| node.intervals_of(outage));
            let is_cut_off = |state| matches!(state, OperationalState::NonPrimary | OperationalState::Unreachable);
            states.first().is_some_and(|first| is_cut_off(first.state))
                && states.iter().all(|interval| interval.state != OperationalState::Killed)
        };
        let failures = member.history.into_iter().flat_map(|node| &node.outages).filter(is_loss_of_contact);
        let is_recent = |at| model.end_time().is_some_and(|end| end - at <= FLAPPING_PERIOD);
        let recent_failures = failures.filter(|outage| outage.start.at.is_some_and(is_recent)).count();

        let count = |fact: &Option<FactList<u64>>| items(fact).next().map(|count| count.value);
        let heard_pings = count(&facts.echo_requests_after).zip(count(&facts.echo_requests_before));
        Host {
            name: member.name(),
            ssh: Ssh::Answered,
            is_failing: member.history.is_some_and(|node| model.is_failing(node)),
            is_lost: false,
            lacks_carrier: link.is_some_and(|link| !link.is_up),
            is_flapping: has_changed_often && recent_failures > 1,
            has_changed_address: changed_address(member).is_some(),
            is_conntrack_full: items(&facts.conntrack)
                .any(|table| (1..=table.value.entries).contains(&table.value.limit)),
            is_listening: items(&facts.listeners).any(|listener| listener.value.local.port == member.ports()[0]),
            heard_pings: heard_pings.and_then(|(after, before)| after.checked_sub(before)),
        }
    }

    /// Observes the path to the first of the `resolved` addresses of a peer.
    fn observe_path(&self, from: usize, to: usize, resolved: &[&str]) -> Path<'a> {
        let (member, peer, address) = (&self.members[from], self.members.get(to), resolved[0]);
        let facts: &'a HostFacts = &member.config.host;
        let own_network = network_of(member);
        let is_in_own_network = own_network.and_then(|own| contains(facts, own, address));
        let is_in_network_of_peer =
            peer.zip(member.own_address).and_then(|(peer, own)| contains(&peer.config.host, network_of(peer)?, own));
        let route = items(&facts.routes).find(|route| route.value.peer == address);

        let small_pings = pings(facts, address, false).map(|pings| &pings.value);
        let ipv4 = resolved.iter().find(|other| !is_ipv6(other)).filter(|_| is_ipv6(address));
        let is_stalled = |connection: &Connection| {
            connection.backoff > 0 && connection.unacked > 0 && connection.send_queue > connection.mss
        };
        let connections = || group_connections(member, address).map(|connection| &connection.value);
        let fastest =
            connections().filter(|connection| connection.sent_segments > 1).min_by_key(|connection| connection.min_rtt);
        Path {
            from,
            to,
            is_misnamed: peer.is_some_and(|peer| {
                let is_direct = peer.own_address.is_some() && !peer.is_behind_nat();
                is_direct && resolved.iter().all(|address| has_address(peer.config, address) == Some(false))
            }),
            is_outside_prefix: is_in_own_network == Some(false) && is_in_network_of_peer == Some(true),
            is_misrouted: is_in_own_network == Some(true)
                && route
                    .zip(own_network)
                    .is_some_and(|(route, own)| route.value.interface.as_ref() != Some(&own.value.interface)),
            neighbor: peer.map(|peer| compare_neighbor(facts, address, &peer.config.host)).unwrap_or_default(),
            small_pings,
            full_pings: pings(facts, address, true).map(|pings| &pings.value),
            has_working_ipv4: ipv4
                .and_then(|ipv4| pings(facts, ipv4, false))
                .is_some_and(|pings| pings.value.received > 0),
            is_queued: small_pings
                .zip(fastest)
                .is_some_and(|(pings, connection)| connection.is_queued(pings.milliseconds)),
            port: items(&facts.peer_ports)
                .find(|port| port.value.peer.address == address)
                .map(|port| &port.value.state),
            stalled_connections: connections().filter(|connection| is_stalled(connection)).count(),
        }
    }
}

pub(super) fn items<T>(fact: &Option<FactList<T>>) -> impl Iterator<Item = &Cited<T>> {
    fact.iter().flat_map(|list| &list.items)
}

fn is_ipv6(address: &str) -> bool {
    Address::parse(address).is_some_and(Address::is_ipv6)
}

fn contains(facts: &HostFacts, own: &Cited<InterfaceNetwork>, address: &str) -> Option<bool> {
    let address = Address::parse(address).filter(|address| address.is_ipv6() == own.value.network.address.is_ipv6())?;
    facts.is_in_network(address, own.value.network)
}

/// Returns the interface and the prefix of the address at which the peers reach a member.
pub(super) fn network_of<'a>(member: &Member<'a>) -> Option<&'a Cited<InterfaceNetwork>> {
    let address = Address::parse(member.own_address?)?;
    items(&member.config.host.interface_networks).find(|own| own.value.network.address == address)
}

/// Returns the interface with that address.
pub(super) fn link_of<'a>(member: &Member<'a>) -> Option<&'a Cited<Interface>> {
    let interface = &network_of(member)?.value.interface;
    items(&member.config.host.links).find(|link| link.value.name == *interface)
}

/// Returns the address that a member advertises and has used, if its host now has another one in the same network instead.
pub(super) fn changed_address<'a>(member: &Member<'a>) -> Option<(&'a str, &'a Cited<InterfaceNetwork>)> {
    let advertised =
        member.last_transfer_address().filter(|address| has_address(member.config, address) == Some(false))?;
    let is_configured = member
        .config
        .address()
        .is_some_and(|own| resolve(member.config, &own.host).is_some_and(|all| all.contains(&advertised)));
    let facts = &member.config.host;
    let successor = items(&facts.interface_networks).find(|own| contains(facts, own, advertised) == Some(true))?;
    (is_configured && member.has_joined() && member.config.provider.get("ist.recv_bind").is_none())
        .then_some((advertised, successor))
}

pub(super) fn pings<'a>(facts: &'a HostFacts, address: &str, is_full_size: bool) -> Option<&'a Cited<Ping>> {
    items(&facts.pings).find(|pings| pings.value.peer == address && pings.value.full_size.is_some() == is_full_size)
}

pub(super) fn neighbor<'a>(facts: &'a HostFacts, address: &str) -> Option<&'a Cited<Neighbor>> {
    items(&facts.neighbors).find(|entry| entry.value.peer == address && entry.value.mac_address.is_some())
}

/// Iterates over the connections between the group port of a member or of its peer at `address`, and the other one.
pub(super) fn group_connections<'a>(member: &Member<'a>, address: &str) -> impl Iterator<Item = &'a Cited<Connection>> {
    let port = member.ports()[0];
    items(&member.config.host.connections).filter(move |Cited { value, .. }| {
        is_same_address(&value.peer.address, address) && (value.local.port == port || value.peer.port == port)
    })
}

fn compare_neighbor(facts: &HostFacts, address: &str, peer: &HostFacts) -> NeighborEntry {
    let (Some(Cited { value: entry, .. }), Some(links)) = (neighbor(facts, address), &peer.links) else {
        return NeighborEntry::Unknown;
    };
    if links.items.iter().any(|link| Some(&link.value.mac_address) == entry.mac_address.as_ref()) {
        NeighborEntry::Right
    } else if entry.is_permanent {
        NeighborEntry::ForeignAndPermanent
    } else {
        NeighborEntry::Foreign
    }
}

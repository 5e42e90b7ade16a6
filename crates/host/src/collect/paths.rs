//! Examines the network paths between the hosts, if a collection has a sign of a network fault.
//!
//! All hosts read their routes and send their pings at the same time. Only afterward do they read their neighbor tables and
//! count the pings that have arrived.

use core::net::IpAddr;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use galera_rca_node::configuration::address::DEFAULT_GROUP_PORT;
use galera_rca_node::host_facts::{HOST_FACTS_FILE, HostFacts, Scope};

use super::node::{NodeCollector, ShellLocation};
use super::shell::read_text;
use crate::probe::host_facts::{FactSelection, MAX_SUBJECTS, may_dial};

/// Parts of the lines that a server logs if it gets no answer from a peer, or the answer of another machine.
const NETWORK_MARKERS: [&str; 5] = [
    "no messages seen in",
    "suspecting node",
    "No route to host",
    "Network is unreachable",
    "failed to reach primary view",
];

/// The length of the end of a log that is searched for them.
const SEARCHED_BYTES: u64 = 256 << 10;

/// Whether pings are sent and group ports are tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Probes {
    Allowed,
    Forbidden,
}

impl NodeCollector<'_> {
    /// Returns whether a group connection of this host is impaired, or its cluster lacks a member and its log ends with
    /// failed connections.
    pub(super) fn shows_network_symptom(&self) -> bool {
        let facts = self.host_facts();
        let ports = BTreeSet::from_iter(self.peer_addresses(&facts).into_values());
        let connections = facts.connections.iter().flat_map(|list| &list.items).map(|item| &item.value);
        let mut of_group = connections.filter(|own| ports.contains(&own.local.port) || ports.contains(&own.peer.port));

        let is_incomplete = self.server.cluster_size < self.files.node.cluster.members.len();
        of_group.any(|connection| connection.is_impaired())
            || (is_incomplete && self.bundle.files.values().any(ends_with_network_error))
    }

    /// Saves the routes to the peers, and the results of the pings and of the tests of their group ports.
    pub(super) fn probe_paths(&mut self, probes: Probes) -> io::Result<()> {
        let peers = self.peer_addresses(&self.host_facts());
        let routed = peers.keys().cloned().collect();
        self.run_with_facts(Vec::new(), &FactSelection { scope: Scope { routed, ..Scope::default() } })?;
        if probes == Probes::Forbidden {
            return Ok(());
        }

        let (facts, mut scope) = (self.host_facts(), Scope::default());
        for (peer, port) in peers {
            scope.pings.insert((peer.clone(), None));
            scope.pings.extend(mtu_toward(&facts, &peer).map(|bytes| (peer.clone(), Some(bytes))));
            scope.peers.insert((peer, port));
        }
        self.run_facts_concurrently(&FactSelection { scope })
    }

    /// Saves the results of the tests of the peers' group ports alone.
    pub(super) fn test_group_ports(&mut self) -> io::Result<()> {
        let peers = self.peer_addresses(&self.host_facts()).into_iter().collect();
        self.run_facts_concurrently(&FactSelection { scope: Scope { peers, ..Scope::default() } })
    }

    /// Saves what the probes of all hosts have left on this one.
    pub(super) fn collect_neighbors(&mut self) -> io::Result<()> {
        let neighbors = self.peer_addresses(&self.host_facts()).into_keys().collect();
        self.run_with_facts(Vec::new(), &FactSelection { scope: Scope { neighbors, ..Scope::default() } }).map(drop)
    }

    fn host_facts(&self) -> HostFacts {
        let text = self.bundle.files.get(Path::new(HOST_FACTS_FILE)).map(read_text);
        HostFacts::parse(HOST_FACTS_FILE, &text.unwrap_or_default())
    }

    /// Returns the addresses of the other hosts in `wsrep_cluster_address`, each with its group port. Of a name, these are the
    /// first address, which the server dials, and the first one of IPv4. An address that only a log has is never among them.
    fn peer_addresses(&self, facts: &HostFacts) -> BTreeMap<String, u16> {
        let (Some(own), ShellLocation::Host) = (&facts.addresses, self.location) else { return BTreeMap::new() };
        let is_other_host = |address: &&String| {
            let is_unicast =
                |address: IpAddr| !(address.is_loopback() || address.is_unspecified() || address.is_multicast());
            address.parse().is_ok_and(is_unicast) && own.items.iter().all(|item| item.value.address != **address)
        };

        let mut peers = BTreeMap::new();
        for member in self.files.node.cluster.members.iter().take(MAX_SUBJECTS / 2) {
            let resolved = facts.resolution(&member.host).map(|resolution| &resolution.value.addresses[..]);
            let addresses = resolved.unwrap_or(std::slice::from_ref(&member.host));
            let port = member.port.unwrap_or(DEFAULT_GROUP_PORT);
            let dialed = addresses.first().into_iter().chain(addresses.iter().find(|address| !address.contains(':')));
            let allowed = dialed.filter(is_other_host).filter(|address| may_dial(&self.files.node, address, port));
            peers.extend(allowed.map(|address| (address.clone(), port)));
        }
        peers
    }
}

/// Returns the MTU of the interface that the route to `peer` uses.
fn mtu_toward(facts: &HostFacts, peer: &str) -> Option<u64> {
    let route = facts.routes.as_ref()?.items.iter().find(|route| route.value.peer == peer)?;
    let link =
        facts.links.as_ref()?.items.iter().find(|link| Some(&link.value.name) == route.value.interface.as_ref())?;
    Some(link.value.mtu)
}

/// Returns whether the end of a collected file has one of the [`NETWORK_MARKERS`].
fn ends_with_network_error(mut file: &File) -> bool {
    let mut end = Vec::new();
    let start = file.metadata().map_or(0, |metadata| metadata.len().saturating_sub(SEARCHED_BYTES));
    let is_read = file.seek(SeekFrom::Start(start)).and_then(|_| file.read_to_end(&mut end)).is_ok();
    is_read && NETWORK_MARKERS.iter().any(|marker| memchr::memmem::find(&end, marker.as_bytes()).is_some())
}

//! Turns a matrix of observations from node to node into one fault of the network and its place.
//!
//! Many faults give the same log, so only these observations tell them apart. An observation that is missing or ambiguous
//! decides nothing: a ping without an answer counts only if the group port is silent too, and other pings are answered.

use std::collections::BTreeSet;

use galera_rca_node::host_facts::{Ping, PortState};

/// The number of stalled connections to one peer from which new connections are known to succeed.
const MIN_STALLED_CONNECTIONS: usize = 3;

/// What is known about the host of one node. Only `name` and `ssh` are known of a host that was not collected.
#[derive(Clone, Debug, Default)]
pub(super) struct Host<'a> {
    pub name: &'a str,
    pub ssh: Ssh,
    /// The node has failed or is cut off, as opposed to being in service or shut down.
    pub is_failing: bool,
    /// Its peers have lost contact with it, and have not seen it since.
    pub is_lost: bool,
    /// The interface with its address has no carrier.
    pub lacks_carrier: bool,
    /// The carrier of that interface has changed repeatedly, and the node has recently dropped out more than once.
    pub is_flapping: bool,
    /// The host no longer has the address at which its peers know it, but has another one in that network.
    pub has_changed_address: bool,
    pub is_conntrack_full: bool,
    /// Its server listens on the group port.
    pub is_listening: bool,
    /// The number of echo requests that arrived while all hosts sent their pings.
    pub heard_pings: Option<u64>,
}

/// How the host answered the SSH connection of `collect`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Ssh {
    /// It answered, or was not asked.
    #[default]
    Answered,
    Refused,
    Silent,
}

/// What the host `from` has observed about its path to `to`. Both are indexes of hosts.
#[derive(Clone, Debug, Default)]
pub(super) struct Path<'a> {
    pub from: usize,
    pub to: usize,
    /// The name of `to` gives an address that its host does not have, and no gateway translates its address.
    pub is_misnamed: bool,
    /// The network of `from` excludes `to`, although that of `to` includes `from`.
    pub is_outside_prefix: bool,
    /// `to` is in the network of an interface of `from`, but the route uses another interface, or there is none.
    pub is_misrouted: bool,
    pub neighbor: NeighborEntry,
    pub small_pings: Option<&'a Ping>,
    pub full_pings: Option<&'a Ping>,
    /// The name of `to` gives an IPv6 address first, and its IPv4 address answers pings.
    pub has_working_ipv4: bool,
    /// The pings take far longer than the fastest round trip of a group connection.
    pub is_queued: bool,
    pub port: Option<&'a PortState>,
    /// The number of group connections whose full-size segments are not acknowledged.
    pub stalled_connections: usize,
}

/// Whether the MAC address for a peer is one that the host of that peer has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum NeighborEntry {
    #[default]
    Unknown,
    Right,
    Foreign,
    /// It is wrong, and somebody has configured it.
    ForeignAndPermanent,
}

/// A kind of fault. The first that applies in this order is reported, because it would also cause the later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FaultKind {
    NoCarrier,
    AddressChanged,
    ConntrackFull,
    WrongName,
    WrongPrefix,
    WrongRoute,
    StaticNeighbor,
    DuplicateAddress,
    DeadIpv6,
    /// The counter that shows it has no times, so it yields to the settings above and to a firewall rule.
    Flapping,
    /// Its pings reach the peers, but theirs do not reach it.
    ReceivesNothing,
    /// The pings of the peers reach it, but its own do not reach them.
    SendsNothing,
    /// The host runs, but nothing passes.
    Cut,
    LargePacketsLost,
    Congested,
    PacketsLost,
    PortFiltered,
    /// Neither SSH nor the peers get an answer from the host.
    HostSilent,
    /// The address refuses SSH too, which the end of a server process does not explain.
    HostRefusesSsh,
}

/// Where a fault is. The numbers are indexes of hosts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// On these hosts, or between each of them and the switch.
    Hosts(BTreeSet<usize>),
    /// Between these two hosts only.
    Link(usize, usize),
    /// Between all of these hosts.
    Network(BTreeSet<usize>),
}

/// A fault of the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NetworkFault {
    pub kind: FaultKind,
    pub place: Place,
    /// The indexes of the paths that show it. Empty if a host shows it by itself.
    pub paths: Vec<usize>,
}

/// The observations of all hosts.
#[derive(Debug, Default)]
pub(super) struct Matrix<'a> {
    pub hosts: Vec<Host<'a>>,
    pub paths: Vec<Path<'a>>,
}

impl Matrix<'_> {
    /// Returns the first fault that the observations show, or `None` if they show none.
    pub(super) fn locate(&self) -> Option<NetworkFault> {
        let of_hosts = Vec::from_iter((0..self.hosts.len()).map(|host| self.fault_of_host(host)));
        let of_paths = Vec::from_iter(self.paths.iter().map(|path| self.fault_of_path(path)));
        let kind = of_hosts.iter().chain(&of_paths).flatten().copied().min()?;

        let with_kind =
            |kinds: &[Option<FaultKind>]| Vec::from_iter((0..kinds.len()).filter(|index| kinds[*index] == Some(kind)));
        let (hosts, paths) = (with_kind(&of_hosts), with_kind(&of_paths));
        let ends =
            |end: fn(&Path<'_>) -> usize| Place::Hosts(paths.iter().map(|path| end(&self.paths[*path])).collect());
        let place = match kind {
            _ if !hosts.is_empty() => Place::Hosts(hosts.into_iter().collect()),
            FaultKind::WrongName | FaultKind::WrongPrefix | FaultKind::WrongRoute | FaultKind::StaticNeighbor => {
                ends(|path| path.from)
            }
            FaultKind::DuplicateAddress => ends(|path| path.to),
            _ => self.place_of(&paths),
        };

        let kind = match &place {
            Place::Hosts(hosts) if kind == FaultKind::Cut => self.kind_of_cut(*hosts.first()?),
            Place::Hosts(hosts) if kind == FaultKind::NoCarrier && self.hosts[*hosts.first()?].is_flapping => {
                FaultKind::Flapping
            }
            _ => kind,
        };
        Some(NetworkFault { kind, place, paths })
    }

    fn fault_of_host(&self, index: usize) -> Option<FaultKind> {
        let host = &self.hosts[index];
        let mut own_paths = self.paths.iter().filter(|path| path.from == index || path.to == index);
        let is_answering = own_paths.any(|path| answers(path.small_pings) == Some(true));
        Some(match host.ssh {
            Ssh::Answered if host.lacks_carrier && host.is_failing && !is_answering => FaultKind::NoCarrier,
            Ssh::Answered if host.has_changed_address => FaultKind::AddressChanged,
            Ssh::Answered if host.is_conntrack_full => FaultKind::ConntrackFull,
            Ssh::Answered if host.is_flapping => FaultKind::Flapping,
            Ssh::Silent if host.is_lost && !is_answering => FaultKind::HostSilent,
            Ssh::Refused if host.is_lost => FaultKind::HostRefusesSsh,
            Ssh::Answered | Ssh::Silent | Ssh::Refused => return None,
        })
    }

    fn fault_of_path(&self, path: &Path<'_>) -> Option<FaultKind> {
        let (from, to) = (&self.hosts[path.from], &self.hosts[path.to]);
        let (small, full) = (answers(path.small_pings), answers(path.full_pings));
        let is_port_silent = matches!(path.port, Some(PortState::Unreachable(_)));
        let is_port_closed = is_port_silent || (path.port == Some(&PortState::Refused) && to.is_listening);
        let is_silent =
            small == Some(false) && path.port.is_none_or(|port| !matches!(port, PortState::Open | PortState::Refused));
        // Without probes, only the state of the nodes shows that a path has failed.
        let has_failed = is_silent
            || is_port_closed
            || (small.is_none() && path.port.is_none() && (from.is_failing || to.is_failing));

        // A cloud can answer for every address with a MAC address of its own, and a firewall can drop all pings.
        let has_true_neighbors = self.paths.iter().any(|other| other.neighbor == NeighborEntry::Right);
        let is_icmp_allowed = self.paths.iter().any(|other| answers(other.small_pings) == Some(true));
        let lost_pings = path.small_pings.map(|pings| (pings.sent.saturating_sub(pings.received), pings.sent));
        let are_large_packets_lost = match full {
            Some(is_answered) => !is_answered && lost_pings.is_some_and(|(lost, _)| lost <= 1),
            None => path.stalled_connections >= MIN_STALLED_CONNECTIONS && lost_pings.is_none_or(|(lost, _)| lost <= 1),
        };

        Some(match path.neighbor {
            _ if has_failed && path.is_misnamed => FaultKind::WrongName,
            _ if has_failed && path.is_outside_prefix => FaultKind::WrongPrefix,
            _ if has_failed && path.is_misrouted => FaultKind::WrongRoute,
            NeighborEntry::ForeignAndPermanent if has_failed => FaultKind::StaticNeighbor,
            NeighborEntry::Foreign if has_failed && has_true_neighbors => FaultKind::DuplicateAddress,
            _ if is_silent && path.has_working_ipv4 => FaultKind::DeadIpv6,
            _ if is_silent && is_port_silent && is_icmp_allowed && to.ssh == Ssh::Answered => FaultKind::Cut,
            _ if small == Some(false) => return None,
            _ if are_large_packets_lost => FaultKind::LargePacketsLost,
            _ if path.is_queued => FaultKind::Congested,
            _ if lost_pings.is_some_and(|(lost, sent)| lost > 0 && lost >= sent / 5) => FaultKind::PacketsLost,
            _ if small == Some(true) && is_port_silent => FaultKind::PortFiltered,
            _ => return None,
        })
    }

    /// Returns what the failing `paths` have in common. A row and a column of the matrix are one host, and a pair of cells is
    /// one link.
    fn place_of(&self, paths: &[usize]) -> Place {
        let pairs = BTreeSet::from_iter(paths.iter().map(|path| {
            let Path { from, to, .. } = self.paths[*path];
            (from.min(to), from.max(to))
        }));
        let involved = BTreeSet::from_iter(pairs.iter().flat_map(|(first, second)| [*first, *second]));
        let is_in_all = |host: &usize| pairs.iter().all(|(first, second)| first == host || second == host);
        match Vec::from_iter(involved.iter().copied().filter(is_in_all))[..] {
            [host] => Place::Hosts([host].into()),
            [first, second] => Place::Link(first, second),
            _ => Place::Network(involved),
        }
    }

    /// Finds the direction in which the pings of a host that is cut off still arrive, if there is one.
    fn kind_of_cut(&self, host: usize) -> FaultKind {
        let hears_unanswered_pings = |listener: usize| {
            let (mut of_working_paths, mut of_broken_paths) = (0, 0);
            for path in self.paths.iter().filter(|path| path.to == listener) {
                let sent: u64 = [path.small_pings, path.full_pings].iter().flatten().map(|pings| pings.sent).sum();
                *(if answers(path.small_pings) == Some(true) {
                    &mut of_working_paths
                } else {
                    &mut of_broken_paths
                }) += sent;
            }
            // Monitoring sends pings too, but not that many.
            let heard = self.hosts[listener].heard_pings?;
            Some(of_broken_paths > 0 && heard >= of_working_paths + of_broken_paths * 3 / 4)
        };
        let peers = Vec::from_iter(self.paths.iter().filter(|path| path.from == host).map(|path| path.to));
        let is_heard = !peers.is_empty() && peers.into_iter().all(|peer| hears_unanswered_pings(peer) == Some(true));

        match (hears_unanswered_pings(host), is_heard) {
            (Some(false), true) => FaultKind::ReceivesNothing,
            (Some(true), false) => FaultKind::SendsNothing,
            _ => FaultKind::Cut,
        }
    }
}

fn answers(pings: Option<&Ping>) -> Option<bool> {
    pings.map(|pings| pings.received > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    static TIMED_OUT: PortState = PortState::Unreachable(String::new());

    fn pings(received: u64) -> &'static Ping {
        Box::leak(Box::new(Ping { peer: String::new(), full_size: None, sent: 15, received, milliseconds: 0 }))
    }

    /// Returns the fault of three healthy hosts after `change` was applied to each path for which `is_affected` holds.
    fn fault_with(is_affected: fn(usize, usize) -> bool, change: fn(&mut Path<'static>)) -> Option<(FaultKind, Place)> {
        let mut matrix = Matrix { hosts: vec![Host::default(); 3], paths: Vec::new() };
        for (from, to) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
            let (small_pings, full_pings, port) = (Some(pings(15)), Some(pings(15)), Some(&PortState::Open));
            let mut path = Path { from, to, small_pings, full_pings, port, ..Path::default() };
            if is_affected(from, to) {
                change(&mut path);
            }
            matrix.paths.push(path);
        }
        matrix.locate().map(|fault| (fault.kind, fault.place))
    }

    fn cut(path: &mut Path<'static>) {
        (path.small_pings, path.full_pings, path.port) = (Some(pings(0)), Some(pings(0)), Some(&TIMED_OUT));
    }

    #[test]
    fn failing_cells_give_the_place() {
        assert_eq!(fault_with(|from, to| from == 2 || to == 2, cut), Some((FaultKind::Cut, Place::Hosts([2].into()))));
        assert_eq!(fault_with(|from, to| from + to == 1, cut), Some((FaultKind::Cut, Place::Link(0, 1))));
        let everywhere = fault_with(|_, _| true, |path| path.port = Some(&TIMED_OUT));
        assert_eq!(everywhere, Some((FaultKind::PortFiltered, Place::Network([0, 1, 2].into()))));
    }

    #[test]
    fn ambiguous_observations_name_no_fault() {
        let without_pings =
            |path: &mut Path<'static>| (path.small_pings, path.full_pings) = (Some(pings(0)), Some(pings(0)));
        assert_eq!(fault_with(|_, to| to == 2, without_pings), None, "ICMP is filtered");
        assert_eq!(fault_with(|_, _| true, cut), None, "ICMP may be filtered");
        assert_eq!(fault_with(|_, _| true, |path| path.neighbor = NeighborEntry::Foreign), None, "proxy ARP");
        assert_eq!(fault_with(|_, to| to == 2, |path| path.port = Some(&PortState::Refused)), None, "a stopped server");
        assert_eq!(fault_with(|from, _| from == 2, |path| path.is_outside_prefix = true), None, "a router helps");
    }
}

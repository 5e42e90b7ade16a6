//! The facts about the addresses, names and sockets of a host.

use std::collections::BTreeSet;

use galera_rca_log::parse::sensitive::NameKind;

use super::declaration::{Answer, Content, Fact, FactCommand, Privilege, Rows, Scope, Wait, row, unless_empty};
use super::nonempty;
use crate::ip::{Address, Network};

/// The name of the fact that redaction adds. Its cells are a pseudonym, the number of networks, and those networks
/// separated by spaces.
pub const ADDRESS_NETWORKS: &str = "address-networks";

/// The exit status of `getent` for a name that does not resolve.
const EXIT_NOT_RESOLVED: i32 = 2;

/// Fewer retransmissions also occur on a healthy connection.
const MIN_LOST_SEGMENTS: u64 = 10;

/// A delay that a queue must cause. A delayed acknowledgment adds up to 40 milliseconds by itself.
const MIN_QUEUE_MILLISECONDS: u64 = 90;

pub(super) const HOSTS: Content = Content::Names(NameKind::Host);
pub(super) const TEXT_WITH_HOSTS: Content = Content::Text(NameKind::Host);

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "address",
        commands: list_addresses,
        rows: |_, answers| unless_empty(addresses(answers[0].if_successful()?)),
        store: |facts, lines| facts.addresses = lines.parse(parse_address),
        contents: |_| &[TEXT_WITH_HOSTS, Content::Keyword, HOSTS],
    },
    Fact {
        name: "interface-network",
        commands: list_addresses,
        rows: |_, answers| unless_empty(interface_networks(answers[0].if_successful()?)),
        store: |facts, lines| facts.interface_networks = lines.parse(parse_interface_network),
        contents: |_| &[TEXT_WITH_HOSTS; 2],
    },
    Fact {
        name: ADDRESS_NETWORKS,
        commands: |_| Vec::new(),
        rows: |_, _| None,
        store: |facts, lines| facts.address_networks = lines.parse(parse_address_networks),
        contents: |_| &[TEXT_WITH_HOSTS; 3],
    },
    Fact {
        name: "resolution",
        commands: |scope| scope.hosts.iter().map(|name| look_up(name)).collect(),
        rows: |scope, answers| {
            unless_empty(
                scope.hosts.iter().zip(answers).filter_map(|(name, answer)| resolution(name, answer)).collect(),
            )
        },
        store: |facts, lines| facts.resolutions = lines.parse(parse_resolution),
        contents: |_| &[HOSTS; 2],
    },
    Fact {
        name: "listener",
        commands: |scope| {
            FactCommand::new(&["ss", "-ltnp"]).privileged(Privilege::Preferred).only_if(!scope.ports.is_empty())
        },
        rows: |scope, answers| listeners(answers[0].if_successful()?, &scope.ports),
        store: |facts, lines| facts.listeners = lines.parse(parse_listener),
        contents: |_| &[HOSTS, Content::Keyword, Content::Text(NameKind::File)],
    },
    Fact {
        name: "connection",
        commands: list_connections,
        rows: |_, answers| connections(answers[0].if_successful()?),
        store: |facts, lines| facts.connections = lines.parse(parse_connection),
        contents: |_| &[Content::Fixed, HOSTS, Content::Keyword, HOSTS, Content::Keyword, Content::Fixed],
    },
    Fact {
        name: "peer-port",
        commands: |scope| scope.peers.iter().map(|(host, port)| dial(host, *port)).collect(),
        rows: |scope, answers| {
            Some(scope.peers.iter().zip(answers).map(|(peer, answer)| peer_port(peer, answer)).collect())
        },
        store: |facts, lines| facts.peer_ports = lines.parse(parse_peer_port),
        contents: |_| &[HOSTS, Content::Keyword, Content::Fixed, Content::Private],
    },
];

/// One address of a network interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterfaceAddress {
    pub interface: String,
    pub address: String,
    pub is_ipv6: bool,
    /// Whether the address is neither a loopback nor a link-local one.
    pub is_global: bool,
}

/// An address of an interface, with the length of its prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterfaceNetwork {
    pub interface: String,
    pub network: Network,
}

/// The pseudonym of an address with the networks that contain it, other than those of a single address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddressNetworks {
    pub address: Address,
    pub networks: Vec<Network>,
}

/// The result of `getent ahosts` for one name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolution {
    pub name: String,
    /// In the resolver's order. Empty if the name does not resolve.
    pub addresses: Vec<String>,
}

/// One end of a TCP socket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// An address without brackets. A listener has `0.0.0.0` for all of IPv4, `::` for all of IPv6, and `*` for both.
    pub address: String,
    pub port: u16,
}

/// A listening TCP socket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listener {
    pub local: Endpoint,
    /// The name of the program, which only root can see.
    pub program: Option<String>,
}

/// A TCP connection, as `ss -tin` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Connection {
    /// For example, `ESTAB` or `SYN-SENT`.
    pub state: String,
    pub local: Endpoint,
    pub peer: Endpoint,
    /// The bytes that the peer has not acknowledged.
    pub send_queue: u64,
    /// The number of consecutive timeouts. It also grows while the peer does not read.
    pub backoff: u64,
    /// The segments that were sent and not acknowledged. It is zero while the peer merely does not read.
    pub unacked: u64,
    /// The maximum segment size in bytes, or zero if it is not shown.
    pub mss: u64,
    /// The smoothed and the lowest round-trip time in whole milliseconds, or zero if they are not shown.
    pub rtt: u64,
    pub min_rtt: u64,
    /// The segments that were sent, and those among them that were sent again.
    pub sent_segments: u64,
    pub retransmissions: u64,
}

impl Connection {
    /// Returns whether the connection is timing out, is delayed by a queue, or has lost one segment in a hundred.
    pub fn is_impaired(&self) -> bool {
        let is_timing_out = self.backoff > 0 && self.unacked > 0;
        let is_lossy = self.retransmissions >= MIN_LOST_SEGMENTS && self.retransmissions >= self.sent_segments / 100;
        is_timing_out || is_lossy || self.is_queued(self.rtt)
    }

    /// Returns whether a round trip of `milliseconds` is far longer than the distance to the peer explains.
    pub fn is_queued(&self, milliseconds: u64) -> bool {
        milliseconds >= self.min_rtt.saturating_mul(2).saturating_add(MIN_QUEUE_MILLISECONDS)
    }
}

/// An attempt to connect from the host to the group port of a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerPort {
    pub peer: Endpoint,
    pub state: PortState,
}

/// The result of an attempt to connect to a group port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PortState {
    Open,
    Refused,
    /// The attempt timed out or failed for this other reason, such as no route to the host.
    Unreachable(String),
    /// There was no attempt, or it proves nothing, for this reason.
    Unknown(String),
}

fn list_addresses(scope: &Scope) -> Vec<FactCommand> {
    FactCommand::new(&["ip", "-o", "address"]).only_if(scope.needs_addresses)
}

fn look_up(name: &str) -> FactCommand {
    FactCommand::new(&["getent", "ahosts", name]).waiting_for(Wait::Lookup)
}

fn list_connections(scope: &Scope) -> Vec<FactCommand> {
    let filter = Vec::from_iter(scope.cluster_ports.iter().map(|port| format!("sport = :{port} or dport = :{port}")));
    FactCommand::new(&["ss", "-tin", &format!("( {} )", filter.join(" or "))]).only_if(!filter.is_empty())
}

/// Returns a half-open test of a port: with these options, `socat` resets the connection before it is complete.
fn dial(host: &str, port: u16) -> FactCommand {
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    let address = format!("TCP:{host}:{port},connect-timeout=3,defer-accept,linger=0,close");
    FactCommand::new(&["socat", "-u", "/dev/null", &address]).waiting_for(Wait::Connection)
}

/// Reads lines such as `2: eth0    inet 10.0.0.1/24 brd 10.0.0.255 scope global eth0`.
fn addresses(output: &str) -> Rows {
    let mut rows = Rows::new();
    for line in output.lines() {
        let words = Vec::from_iter(line.split_whitespace());
        let [_, interface, family @ ("inet" | "inet6"), network, ..] = words[..] else { continue };
        let scope = words.windows(2).find(|pair| pair[0] == "scope").map_or("global", |pair| pair[1]);
        rows.push(row([interface, family, network.split('/').next().unwrap_or(network), scope]));
    }
    rows
}

/// Reads the same lines as [`addresses`], and keeps the lengths of the prefixes.
fn interface_networks(output: &str) -> Rows {
    let mut rows = Rows::new();
    for line in output.lines() {
        if let [_, interface, "inet" | "inet6", network, ..] = Vec::from_iter(line.split_whitespace())[..] {
            rows.push(row([interface, network]));
        }
    }
    rows
}

/// Reads lines such as `10.0.0.1 STREAM db1`. Returns `None` if the lookup did not finish.
fn resolution(name: &str, answer: &Answer) -> Option<Vec<String>> {
    let output = if answer.status == Some(EXIT_NOT_RESOLVED) { "" } else { answer.if_successful()? };
    let mut addresses = Vec::from_iter(output.lines().filter_map(|line| line.split_whitespace().next()));
    addresses.dedup();
    Some(row([name, &addresses.join(" ")]))
}

/// Reads lines such as `LISTEN 0 80 0.0.0.0:3306 0.0.0.0:* users:(("mariadbd",pid=9,fd=3))`, and keeps those for `ports`.
fn listeners(output: &str, ports: &BTreeSet<u16>) -> Option<Rows> {
    let mut rows = Rows::new();
    for line in output.strip_prefix("State")?.lines().skip(1) {
        let (address, port) = endpoint(line.split_whitespace().nth(3)?)?;
        if ports.contains(&port.parse().ok()?) {
            rows.push(row([address, port, line.split('"').nth(1).unwrap_or_default()]));
        }
    }
    Some(rows)
}

/// Reads lines such as `ESTAB 0 0 10.0.0.1:4567 10.0.0.2:51234`, each followed by an indented line with its counters.
fn connections(output: &str) -> Option<Rows> {
    let mut rows = Rows::new();
    for line in output.strip_prefix("State")?.replace("\n\t", " ").lines().skip(1) {
        let words = Vec::from_iter(line.split_whitespace());
        let [state, _, send_queue, local, peer, ..] = words[..] else { return None };
        let ((address, port), (peer, peer_port)) = (endpoint(local)?, endpoint(peer)?);
        let mut counters = format!("Send-Q:{send_queue}");
        let labels = ["backoff:", "mss:", "unacked:", "rtt:", "minrtt:", "segs_out:", "retrans:"];
        for word in words.iter().filter(|word| labels.iter().any(|label| word.starts_with(label))) {
            counters.extend([" ", word]);
        }
        rows.push(row([state, address, port, peer, peer_port, &counters]));
    }
    Some(rows)
}

/// Reads the result of [`dial`].
fn peer_port((host, port): &(String, u16), answer: &Answer) -> Vec<String> {
    let message = answer.error.to_lowercase();
    let is_unreachable = ["timed out", "no route", "is unreachable"].iter().any(|words| message.contains(words));
    let (state, reason) = match answer.status {
        Some(0) => ("open", ""),
        Some(1) if message.contains("refused") => ("refused", ""),
        Some(1) if is_unreachable => ("unreachable", answer.error.rsplit(": ").next().unwrap_or_default().trim()),
        _ => ("undecided", answer.error.trim()),
    };
    row([host, &port.to_string(), state, reason])
}

/// Splits `[::ffff:10.0.0.1]:4567` or `127.0.0.53%lo:53` into a plain address and the port.
fn endpoint(word: &str) -> Option<(&str, &str)> {
    let (address, port) = word.rsplit_once(':')?;
    Some((address.split('%').next()?.trim_matches(['[', ']']).trim_start_matches("::ffff:"), port))
}

fn parse_address(cells: &[&str]) -> Option<InterfaceAddress> {
    let [interface, family, address, scope] = *cells else { return None };
    let (is_ipv6, is_global) = (family == "inet6", !matches!(scope, "host" | "link"));
    Some(InterfaceAddress { interface: interface.into(), address: address.into(), is_ipv6, is_global })
}

fn parse_interface_network(cells: &[&str]) -> Option<InterfaceNetwork> {
    let [interface, network] = *cells else { return None };
    Some(InterfaceNetwork { interface: interface.into(), network: Network::parse(network)? })
}

fn parse_address_networks(cells: &[&str]) -> Option<AddressNetworks> {
    let [address, count, networks] = *cells else { return None };
    let networks = networks.split_whitespace().map(Network::parse).collect::<Option<Vec<_>>>()?;
    let is_intact = count.parse() == Ok(networks.len()) && !networks.iter().any(|network| network.is_single_address());
    is_intact.then_some(AddressNetworks { address: Address::parse(address)?, networks })
}

fn parse_resolution(cells: &[&str]) -> Option<Resolution> {
    let [name, addresses] = *cells else { return None };
    Some(Resolution { name: name.into(), addresses: addresses.split_whitespace().map(str::to_owned).collect() })
}

fn parse_endpoint(address: &str, port: &str) -> Option<Endpoint> {
    Some(Endpoint { address: address.into(), port: port.parse().ok()? })
}

fn parse_listener(cells: &[&str]) -> Option<Listener> {
    let [address, port, program] = *cells else { return None };
    Some(Listener { local: parse_endpoint(address, port)?, program: nonempty(program) })
}

fn parse_connection(cells: &[&str]) -> Option<Connection> {
    let [state, address, port, peer, peer_port, counters] = *cells else { return None };
    let value = |label| counters.split(' ').find_map(|word| word.strip_prefix(label));
    // The values have the forms `7`, `0.25`, `MEAN/DEVIATION` and, for retransmissions, `OUTSTANDING/TOTAL`.
    let counter = |label| value(label).and_then(|value| value.split(['.', '/']).next()?.parse().ok()).unwrap_or(0);
    let retransmissions = value("retrans:").and_then(|value| value.rsplit('/').next()?.parse().ok()).unwrap_or(0);
    Some(Connection {
        state: state.into(),
        local: parse_endpoint(address, port)?,
        peer: parse_endpoint(peer, peer_port)?,
        send_queue: counter("Send-Q:"),
        backoff: counter("backoff:"),
        unacked: counter("unacked:"),
        mss: counter("mss:"),
        rtt: counter("rtt:"),
        min_rtt: counter("minrtt:"),
        sent_segments: counter("segs_out:"),
        retransmissions,
    })
}

fn parse_peer_port(cells: &[&str]) -> Option<PeerPort> {
    let [host, port, state, reason] = *cells else { return None };
    let state = match state {
        "open" => PortState::Open,
        "refused" => PortState::Refused,
        "unreachable" => PortState::Unreachable(reason.into()),
        _ => PortState::Unknown(reason.into()),
    };
    Some(PeerPort { peer: parse_endpoint(host, port)?, state })
}

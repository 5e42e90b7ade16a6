//! The facts about the network paths from a host to the other members: its links, its routes, its neighbors and pings.

use serde_json::Value;

use super::declaration::{Answer, Content, Fact, FactCommand, Rows, Scope, Wait, row, unless_empty};
use super::network::{HOSTS, TEXT_WITH_HOSTS};
use super::{nonempty, parse_number};

/// The numbers of small and of full-size pings to one address. At five a second, they take three seconds.
const SMALL_PINGS: &str = "15";
const FULL_PINGS: &str = "10";

/// The bytes of the IP and ICMP headers, which `ping -s` does not count.
const IPV4_HEADER_BYTES: u64 = 28;
const IPV6_HEADER_BYTES: u64 = 48;

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "link",
        commands: |scope| FactCommand::new(&["ip", "-j", "-s", "-s", "link"]).only_if(scope.needs_links),
        rows: |_, answers| Some(entries(answers[0])?.iter().filter_map(link).collect()),
        store: |facts, lines| facts.links = lines.parse(parse_link),
        contents: |_| &[TEXT_WITH_HOSTS, TEXT_WITH_HOSTS, Content::Fixed, Content::Fixed, Content::Fixed],
    },
    Fact {
        name: "conntrack",
        commands: |scope| {
            let files = ["/proc/sys/net/netfilter/nf_conntrack_count", "/proc/sys/net/netfilter/nf_conntrack_max"];
            FactCommand::new(&["cat", files[0], files[1]]).only_if(scope.needs_links)
        },
        rows: |_, answers| Some(vec![answers[0].if_successful()?.lines().map(str::to_owned).collect()]),
        store: |facts, lines| facts.conntrack = lines.parse(parse_conntrack),
        contents: |_| &[Content::Keyword; 2],
    },
    Fact {
        name: "route",
        commands: |scope| {
            scope.routed.iter().map(|peer| FactCommand::new(&["ip", "-j", "route", "get", peer])).collect()
        },
        rows: |scope, answers| {
            unless_empty(scope.routed.iter().zip(answers).filter_map(|(peer, answer)| route(peer, answer)).collect())
        },
        store: |facts, lines| facts.routes = lines.parse(parse_route),
        contents: |_| &[HOSTS, TEXT_WITH_HOSTS, HOSTS],
    },
    Fact {
        name: "neighbor",
        commands: |scope| FactCommand::new(&["ip", "-j", "neigh"]).only_if(!scope.neighbors.is_empty()),
        rows: |scope, answers| Some(entries(answers[0])?.iter().filter_map(|entry| neighbor(entry, scope)).collect()),
        store: |facts, lines| facts.neighbors = lines.parse(parse_neighbor),
        contents: |_| &[HOSTS, TEXT_WITH_HOSTS, TEXT_WITH_HOSTS, Content::Fixed],
    },
    Fact {
        name: "ping",
        commands: |scope| scope.pings.iter().map(|(peer, bytes)| ping(peer, *bytes)).collect(),
        rows: |scope, answers| {
            unless_empty(
                scope.pings.iter().zip(answers).filter_map(|(request, answer)| echoes(request, answer)).collect(),
            )
        },
        store: |facts, lines| facts.pings = lines.parse(parse_ping),
        contents: |_| &[HOSTS, Content::Fixed, Content::Fixed, Content::Fixed, Content::Fixed],
    },
    Fact {
        name: "echo-requests-before",
        commands: |scope| count_echo_requests(!scope.routed.is_empty()),
        rows: |_, answers| echo_requests(answers[0].if_successful()?),
        store: |facts, lines| facts.echo_requests_before = lines.parse(parse_number),
        contents: |_| &[],
    },
    Fact {
        name: "echo-requests-after",
        commands: |scope| count_echo_requests(!scope.neighbors.is_empty()),
        rows: |_, answers| echo_requests(answers[0].if_successful()?),
        store: |facts, lines| facts.echo_requests_after = lines.parse(parse_number),
        contents: |_| &[],
    },
];

/// A network interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Interface {
    pub name: String,
    pub mac_address: String,
    /// Whether it is up and has a carrier.
    pub is_up: bool,
    /// In bytes.
    pub mtu: u64,
    /// How often its carrier has appeared or disappeared since the interface was created.
    pub carrier_changes: u64,
}

/// The fill of the kernel's table of tracked connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conntrack {
    pub entries: u64,
    pub limit: u64,
}

/// The route to the address of a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    pub peer: String,
    /// `None` if there is no route.
    pub interface: Option<String>,
    /// `None` if the peer is reached directly.
    pub gateway: Option<String>,
}

/// The entry of a peer in the ARP or NDP table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Neighbor {
    pub peer: String,
    pub interface: String,
    /// `None` if nothing has answered for the address.
    pub mac_address: Option<String>,
    /// Whether somebody has configured it, so that it never expires.
    pub is_permanent: bool,
}

/// The result of a series of pings to the address of a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ping {
    pub peer: String,
    /// The size of the IP packets if they had the full size of the interface, and `None` if they were small.
    pub full_size: Option<u64>,
    pub sent: u64,
    pub received: u64,
    /// The mean round-trip time in whole milliseconds, or zero if no ping returned.
    pub milliseconds: u64,
}

fn entries(answer: &Answer) -> Option<Vec<Value>> {
    serde_json::from_str(answer.if_successful()?).ok()
}

fn has(list: &Value, word: &str) -> bool {
    list.as_array().is_some_and(|words| words.iter().any(|own| own == word))
}

/// Reads an entry of `ip -j -s -s link`.
fn link(entry: &Value) -> Option<Vec<String>> {
    let state = if has(&entry["flags"], "LOWER_UP") { "up" } else { "down" };
    let [mtu, changes] = [&entry["mtu"], &entry["stats64"]["tx"]["carrier_changes"]]
        .map(|number| number.as_u64().unwrap_or(0).to_string());
    Some(row([entry["ifname"].as_str()?, entry["address"].as_str().unwrap_or_default(), state, &mtu, &changes]))
}

/// Reads the answer of `ip -j route get`. Returns `None` if it shows neither a route nor that there is none.
fn route(peer: &str, answer: &Answer) -> Option<Vec<String>> {
    if answer.error.contains("Network is unreachable") || answer.error.contains("No route to host") {
        return Some(row([peer, "", ""]));
    }
    let entry = entries(answer)?.into_iter().next()?;
    Some(row([peer, entry["dev"].as_str()?, entry["gateway"].as_str().unwrap_or_default()]))
}

/// Reads an entry of `ip -j neigh`, if it is about a peer.
fn neighbor(entry: &Value, scope: &Scope) -> Option<Vec<String>> {
    let peer = entry["dst"].as_str().filter(|peer| scope.neighbors.contains(*peer))?;
    let kind = if has(&entry["state"], "PERMANENT") { "permanent" } else { "learned" };
    Some(row([peer, entry["dev"].as_str()?, entry["lladdr"].as_str().unwrap_or_default(), kind]))
}

/// Returns a bounded series of pings. Those with a `full_size` in bytes must not be fragmented.
fn ping(peer: &str, full_size: Option<u64>) -> FactCommand {
    let header = if peer.contains(':') { IPV6_HEADER_BYTES } else { IPV4_HEADER_BYTES };
    let payload = full_size.map(|bytes| bytes.saturating_sub(header).to_string());
    let mut words = vec!["ping", "-n", "-q", "-i", "0.2", "-W", "1", "-c"];
    match &payload {
        Some(payload) => words.extend([FULL_PINGS, "-M", "do", "-s", payload]),
        None => words.push(SMALL_PINGS),
    }
    words.push(peer);
    FactCommand::new(&words).waiting_for(Wait::Connection)
}

/// Reads the summary of `ping`. Returns `None` if there is none, or if full-size pings were refused with an error: the path
/// then reports its MTU, and TCP adapts to it.
fn echoes((peer, full_size): &(String, Option<u64>), answer: &Answer) -> Option<Vec<String>> {
    let summary = answer.output.lines().find(|line| line.contains(" packets transmitted, "))?;
    let mut counts = summary.split(", ").map(|part| part.split(' ').next()?.parse::<u64>().ok());
    let (sent, received) = (counts.next()??, counts.next()??);
    if full_size.is_some() && (summary.contains(" errors") || answer.error.contains("too long")) {
        return None;
    }

    let times = answer.output.lines().find_map(|line| line.split_once(" = ")).map(|(_, times)| times);
    let mean = times.and_then(|times| times.split('/').nth(1)?.split('.').next()?.parse::<u64>().ok());
    let size = full_size.map_or_else(|| "small".to_owned(), |bytes| bytes.to_string());
    Some(row([
        peer,
        &size,
        &format!("sent:{sent}"),
        &format!("received:{received}"),
        &format!("ms:{}", mean.unwrap_or(0)),
    ]))
}

fn count_echo_requests(is_needed: bool) -> Vec<FactCommand> {
    FactCommand::new(&["cat", "/proc/net/snmp"]).only_if(is_needed)
}

/// Reads the number of echo requests that the host has received over IPv4.
fn echo_requests(snmp: &str) -> Option<Rows> {
    let mut lines = snmp.lines().filter(|line| line.starts_with("Icmp: ")).map(str::split_whitespace);
    let (_, count) = lines.next()?.zip(lines.next()?).find(|(name, _)| *name == "InEchos")?;
    Some(vec![row([count])])
}

fn parse_link(cells: &[&str]) -> Option<Interface> {
    let [name, mac_address, state, mtu, changes] = *cells else { return None };
    let (mtu, carrier_changes) = (mtu.parse().ok()?, changes.parse().ok()?);
    Some(Interface { name: name.into(), mac_address: mac_address.into(), is_up: state == "up", mtu, carrier_changes })
}

fn parse_conntrack(cells: &[&str]) -> Option<Conntrack> {
    let [entries, limit] = *cells else { return None };
    Some(Conntrack { entries: entries.parse().ok()?, limit: limit.parse().ok()? })
}

fn parse_route(cells: &[&str]) -> Option<Route> {
    let [peer, interface, gateway] = *cells else { return None };
    Some(Route { peer: peer.into(), interface: nonempty(interface), gateway: nonempty(gateway) })
}

fn parse_neighbor(cells: &[&str]) -> Option<Neighbor> {
    let [peer, interface, mac_address, kind] = *cells else { return None };
    let (mac_address, is_permanent) = (nonempty(mac_address), kind == "permanent");
    Some(Neighbor { peer: peer.into(), interface: interface.into(), mac_address, is_permanent })
}

fn parse_ping(cells: &[&str]) -> Option<Ping> {
    let [peer, size, sent, received, milliseconds] = *cells else { return None };
    // The limit keeps the sums of damaged counts from overflowing.
    let number = |cell: &str| cell.split_once(':')?.1.parse::<u32>().ok().map(u64::from);
    let (sent, received, milliseconds) = (number(sent)?, number(received)?, number(milliseconds)?);
    Some(Ping { peer: peer.into(), full_size: size.parse().ok(), sent, received, milliseconds })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary_of(full_size: Option<u64>, output: &str) -> Option<String> {
        let answer = Answer { status: Some(1), output: output.to_owned(), error: output.to_owned() };
        Some(echoes(&("192.0.2.1".to_owned(), full_size), &answer)?.join(" "))
    }

    #[test]
    fn impossible_count_is_unknown() {
        assert_eq!(parse_ping(&["192.0.2.1", "small", &format!("sent:{}", u64::MAX), "received:0", "ms:0"]), None);
    }

    #[test]
    fn pings_that_prove_nothing_are_unknown() {
        let answered = "15 packets transmitted, 9 received, 40% packet loss, time 2850ms\nrtt min/avg/max/mdev = 0.1/201.5/260.0/9.1 ms";
        assert_eq!(summary_of(None, answered).as_deref(), Some("192.0.2.1 small sent:15 received:9 ms:201"));

        let refused = "10 packets transmitted, 0 received, +10 errors, 100% packet loss, time 1800ms";
        assert_eq!(summary_of(None, refused).as_deref(), Some("192.0.2.1 small sent:10 received:0 ms:0"));
        assert_eq!(summary_of(Some(1500), refused), None);
        assert_eq!(summary_of(None, "sh: 1: ping: not found"), None);
    }
}

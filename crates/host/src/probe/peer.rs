//! Checks claims about the connection to other nodes: name resolution, port reachability and TLS.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use galera_rca_model::facts::LogFact;
use galera_rca_node::certificate::{read_certificates, read_key};
use galera_rca_rules::claim::NetworkClaim;

use super::context::ClaimProbe;
use super::handshake::{self, ClientIdentity, HandshakeOutcome, HandshakeReport};
use super::local_node::{self, LocalNode};
use super::port::{self, PortState};
use super::{ProbeResult, file};

impl ClaimProbe<'_> {
    /// Tests a connectivity claim from `node`, or from a host that is not a cluster node if that is `None`.
    pub(crate) fn check_connectivity(&self, claim: NetworkClaim, node: Option<&LocalNode>) -> ProbeResult {
        match claim {
            NetworkClaim::AddressNotLocal => match self.logged_argument(0).map(port::split_host_port) {
                Some((host, _)) if local_node::is_local_host(host) => {
                    ProbeResult::refuted(format!("{host} is a local address"))
                }
                Some((host, _)) => ProbeResult::confirmed(format!("{host} is not a local address")),
                None => ProbeResult::unknown("the address is unknown"),
            },
            NetworkClaim::NameUnresolvable => self.check_names_unresolvable(node),
            NetworkClaim::PortBlocked => self.check_ports(node, |state| matches!(state, PortState::Unreachable(_))),
            NetworkClaim::PortRefused => self.check_ports(node, |state| *state == PortState::Refused),
            NetworkClaim::PortUnreachable => self.check_ports(node, |state| *state != PortState::Open),
            NetworkClaim::TlsFails => self.check_tls_fails(node),
        }
    }

    /// Returns the address named in the log, or else those of the other nodes in `wsrep_cluster_address`. The error is the
    /// probe's final result if there is nothing to test.
    fn peer_addresses(&self, node: Option<&LocalNode>) -> Result<Vec<String>, ProbeResult> {
        if let Some(address) = self.logged_argument(0) {
            let host = port::split_host_port(address).0;
            return match node.is_some_and(|node| self.was_removed_from_list(node, host)) {
                true => Err(ProbeResult::refuted(format!("wsrep_cluster_address no longer lists {host}"))),
                false => Ok(vec![address.to_owned()]),
            };
        }

        let listed = node.and_then(|node| node.setting_or_fact("wsrep_cluster_address", LogFact::ClusterAddress));
        let mut peers = listed.map(parse_cluster_address).unwrap_or_default();
        peers.retain(|peer| !node.is_some_and(|node| self.is_own_address(node, peer)));
        if peers.is_empty() { Err(ProbeResult::unknown("the peer addresses are unknown")) } else { Ok(peers) }
    }

    /// Returns whether the node's last start had `host` in its `wsrep_cluster_address`, and its option files no longer do.
    /// A member also connects to peers that the list has never had.
    fn was_removed_from_list(&self, node: &LocalNode, host: &str) -> bool {
        let lists_host = |list: &str| {
            let entries = parse_cluster_address(list);
            entries.iter().any(|entry| self.is_same_host(port::split_host_port(entry).0, host))
        };
        let Some((old, new)) = node.facts.get(LogFact::ClusterAddress).zip(node.setting("wsrep_cluster_address"))
        else {
            return false;
        };
        lists_host(old) && !lists_host(new)
    }

    /// Returns whether an entry of `wsrep_cluster_address` leads to the group port of `node` itself.
    fn is_own_address(&self, node: &LocalNode, entry: &str) -> bool {
        let (host, port) = port::split_host_port(entry);
        let own = node.setting_or_fact("wsrep_node_address", LogFact::NodeAddress).map(port::split_host_port);
        if own.is_some_and(|(own_host, own_port)| own_port == port && self.is_same_host(own_host, host)) {
            return true;
        }

        // Debian resolves the name of the host to 127.0.1.1. Other loopback addresses may be further nodes on this host.
        let is_this_host = |ip: &IpAddr| !ip.is_loopback() && local_node::is_local_host(&ip.to_string());
        let has_own_port = port == own.map_or(port::DEFAULT_GROUP_PORT, |(_, own_port)| own_port);
        has_own_port && (host == local_node::host_name() || self.resolve(host).iter().any(is_this_host))
    }

    /// Returns whether two names or addresses are equal, or resolve to a common address.
    fn is_same_host(&self, first: &str, second: &str) -> bool {
        if first.eq_ignore_ascii_case(second) {
            return true;
        }
        let addresses = self.resolve(second);
        self.resolve(first).iter().any(|address| addresses.contains(address))
    }

    /// Returns the addresses of a host, or none if its name does not resolve.
    fn resolve(&self, host: &str) -> Vec<IpAddr> {
        port::resolve_host(host, self.context.timeout).unwrap_or_default()
    }

    /// Checks the claim that none of the peers' host names resolves.
    fn check_names_unresolvable(&self, node: Option<&LocalNode>) -> ProbeResult {
        let addresses = match self.peer_addresses(node) {
            Ok(addresses) => addresses,
            Err(result) => return result,
        };
        let mut details = Vec::new();
        for address in &addresses {
            let host = port::split_host_port(address).0;
            match port::resolve_host(host, self.context.timeout) {
                Ok(resolved) => {
                    return ProbeResult::refuted(format!(
                        "{host} resolves to {}",
                        resolved.first().map_or_else(String::new, ToString::to_string)
                    ));
                }
                Err(why) => details.push(format!("{host} does not resolve: {why}")),
            }
        }
        ProbeResult::confirmed(details.join("; "))
    }

    /// Checks the claim that every peer rejects this node's certificate or does not use TLS.
    fn check_tls_fails(&self, node: Option<&LocalNode>) -> ProbeResult {
        let addresses = match self.peer_addresses(node) {
            Ok(addresses) => addresses,
            Err(result) => return result,
        };
        let file = |setting, fact| file::read(&node?.resolve_path(node?.setting_or_fact(setting, fact)?)).ok();
        let chain = file("socket.ssl_cert", LogFact::SslCert).and_then(|text| read_certificates(&text).ok());
        let key = file("socket.ssl_key", LogFact::SslKey).and_then(|text| read_key(&text).ok());
        let identity = chain.as_ref().zip(key.as_ref()).map(|(chain, key)| ClientIdentity { chain, key });
        let mut details = Vec::new();
        for address in &addresses {
            let (host, port) = port::split_host_port(address);
            let timeout = self.context.timeout.min(handshake::HANDSHAKE_TIMEOUT);
            let Some(report) = handshake_with_any(&self.resolve(host), port, identity, timeout) else {
                return ProbeResult::unknown(format!("{host} does not resolve"));
            };
            match (report.outcome, report.tls) {
                (HandshakeOutcome::Greeting { member }, Some(tls)) => {
                    return ProbeResult::refuted(format!(
                        "{host} ({member}) accepts this node's certificate over {}",
                        tls.protocol
                    ));
                }
                (HandshakeOutcome::Greeting { .. }, None) => details.push(format!("{host} does not use TLS")),
                (HandshakeOutcome::Refused(alert), _) => details.push(format!("{host} rejects the handshake: {alert}")),
                (HandshakeOutcome::NothingInCommon(_), _) => {
                    return ProbeResult::unknown(format!(
                        "{host} has no TLS version or cipher in common with galera-rca"
                    ));
                }
                (other, _) => return ProbeResult::unknown(format!("{host}: {other:?}")),
            }
        }
        ProbeResult::confirmed(details.join(", "))
    }

    /// Checks the claim that `is_fault` is true of every peer's port. It is refuted only if that is true of none, because
    /// a partition leaves the peers on the same side reachable.
    fn check_ports(&self, node: Option<&LocalNode>, is_fault: fn(&PortState) -> bool) -> ProbeResult {
        let addresses = match self.peer_addresses(node) {
            Ok(addresses) => addresses,
            Err(result) => return result,
        };
        let (mut details, mut results) = (Vec::new(), Vec::new());
        for address in &addresses {
            let (host, port) = port::split_host_port(address);
            let state = port::probe_port(address, self.context.timeout);
            let description = match &state {
                PortState::Open => "is open".to_owned(),
                PortState::Refused => "refuses the connection".to_owned(),
                PortState::OpenOnOtherAddress { failed, open } => {
                    format!("accepts connections at {open}, but not at {failed}")
                }
                PortState::Unreachable(why) | PortState::NotAttempted(why) => format!("is unreachable: {why}"),
            };
            details.push(format!("port {port} on {host} {description}"));
            let is_decided = !matches!(state, PortState::NotAttempted(_) | PortState::OpenOnOtherAddress { .. });
            results.push(is_decided.then(|| is_fault(&state)));
        }

        results.dedup();
        let holds = if let [unanimous] = results[..] { unanimous } else { None };
        ProbeResult { holds, reason: details.join(", ") }
    }
}

/// Performs the handshake with the first of `ips` that accepts a connection. If none does, returns the report for the
/// first one, or `None` if `ips` is empty.
pub(super) fn handshake_with_any(
    ips: &[IpAddr],
    port: u16,
    identity: Option<ClientIdentity<'_>>,
    timeout: Duration,
) -> Option<HandshakeReport> {
    let mut first_failure = None;
    for &ip in ips {
        let report = handshake::probe_handshake(SocketAddr::new(ip, port), identity, timeout);
        if !matches!(report.outcome, HandshakeOutcome::Unreachable(_)) {
            return Some(report);
        }
        first_failure.get_or_insert(report);
    }
    first_failure
}

/// Returns the addresses in a value such as `gcomm://a,b:4567?option=x`.
pub fn parse_cluster_address(list: &str) -> Vec<String> {
    let list = list.split_once("://").map_or(list, |(_, list)| list).split('?').next().unwrap_or_default();
    list.split(',')
        .map(|address| address.trim().trim_end_matches(':').to_owned())
        .filter(|address| !address.is_empty())
        .collect()
}

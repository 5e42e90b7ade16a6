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

    /// Returns the address named in the log, or else all addresses in the node's `wsrep_cluster_address`. The error is
    /// the probe's final result if there is nothing to test.
    fn peer_addresses(&self, node: Option<&LocalNode>) -> Result<Vec<String>, ProbeResult> {
        let listed = node.and_then(|node| node.setting_or_fact("wsrep_cluster_address", LogFact::ClusterAddress));
        let listed: Vec<String> = listed.map(parse_cluster_address).unwrap_or_default();
        let is_configured = node.is_some_and(|node| node.settings.is_some());
        match self.logged_argument(0) {
            Some(address)
                if is_configured
                    && !listed.iter().any(|peer| port::split_host_port(peer).0 == port::split_host_port(address).0) =>
            {
                Err(ProbeResult::refuted(format!(
                    "wsrep_cluster_address no longer lists {}",
                    port::split_host_port(address).0
                )))
            }
            Some(address) => Ok(vec![address.to_owned()]),
            None if listed.is_empty() => Err(ProbeResult::unknown("the peer addresses are unknown")),
            None => Ok(listed),
        }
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
            let ips = port::resolve_host(host, self.context.timeout).unwrap_or_default();
            let Some(report) = handshake_with_any(&ips, port, identity, timeout) else {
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

    /// Checks the claim that `is_fault` is true of every peer's port. The node's own address is skipped unless it is
    /// the only one.
    fn check_ports(&self, node: Option<&LocalNode>, is_fault: fn(&PortState) -> bool) -> ProbeResult {
        let addresses = match self.peer_addresses(node) {
            Ok(addresses) => addresses,
            Err(result) => return result,
        };
        let own_address = node.and_then(|node| node.setting_or_fact("wsrep_node_address", LogFact::NodeAddress));
        let mut details = Vec::new();
        let mut holds = Some(true);
        for address in
            addresses.iter().filter(|peer| addresses.len() == 1 || Some(port::split_host_port(peer).0) != own_address)
        {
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
            holds = match state {
                PortState::NotAttempted(_) | PortState::OpenOnOtherAddress { .. } => None,
                state => holds.map(|holds| holds && is_fault(&state)),
            };
        }
        ProbeResult { holds: holds.filter(|_| !details.is_empty()), reason: details.join(", ") }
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

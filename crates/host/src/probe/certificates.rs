//! Gathers the TLS files of a local node, and the certificates on the group ports of its cluster.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use chrono::{DateTime, FixedOffset, Utc};
use galera_rca_model::facts::LogFact;
use galera_rca_node::certificate::{presented_chain, read_certificates, read_key};
use galera_rca_node::configuration::address::{parse_cluster_address, split_host_port};
use galera_rca_readiness::conditions::{Subjects, TlsProbe};
use galera_rca_readiness::tls::live::ProbedPort;
use galera_rca_readiness::tls::{TlsFile, TlsFileSet};

use super::examine::ProbeContext;
use super::handshake::{self, ClientIdentity, HANDSHAKE_TIMEOUT, HandshakeOutcome, HandshakeReport};
use super::local_node::{LocalNode, is_local_host};
use super::{file, port};
use crate::host::read_tls_file;

impl LocalNode {
    /// Returns the certificate file and the CA file, if the option files enable TLS and this user can read both.
    pub fn configured_tls_files(&self) -> Option<TlsFileSet> {
        let is_readable =
            |set: &TlsFileSet| set.ca_file.iter().chain([&set.certificate]).all(|file| file.content.is_ok());
        self.settings.as_ref().filter(|settings| settings.has_tls()).and_then(|_| self.tls_files()).filter(is_readable)
    }

    /// Reads the files with which the node encrypts group communication. Returns `None` if it has no certificate.
    fn tls_files(&self) -> Option<TlsFileSet> {
        let read = |setting, fact| Some(read_tls_file(&self.resolve_path(self.setting_or_fact(setting, fact)?)));
        let certificate = read("socket.ssl_cert", LogFact::SslCert)?;
        let key_path = self.setting_or_fact("socket.ssl_key", LogFact::SslKey).map(|path| self.resolve_path(path));
        let files = TlsFileSet::new(&self.name, certificate, read("socket.ssl_ca", LogFact::SslCa));
        Some(TlsFileSet { key_path: key_path.map(|path| path.display().to_string()), ..files })
    }
}

/// Reads the TLS files of `subjects` and of the node. If a condition needs it, also offers the certificate to the members.
pub(super) fn probe_tls(node: &LocalNode, subjects: &Subjects, context: &ProbeContext) -> TlsProbe {
    let group = node.tls_files().filter(|_| subjects.needs_handshakes);
    let others = context.local_nodes.iter().filter(|other| other.name != node.name && group.is_some());
    TlsProbe {
        at: context.now,
        files: subjects.tls_files.iter().map(|path| (path.clone(), read_tls_file(path))).collect(),
        neighbors: others.filter_map(LocalNode::tls_files).collect(),
        ports: group.as_ref().map(|files| probe_group_ports(node, files, context)).unwrap_or_default(),
        ca_file_changed: group.as_ref().and_then(|files| change_since_start(node, files)),
        group,
    }
}

/// Offers the node's certificate to each member that its option files list.
fn probe_group_ports(node: &LocalNode, files: &TlsFileSet, context: &ProbeContext) -> Vec<ProbedPort> {
    let certificates =
        |file: &TlsFile| read_certificates(file.content.as_deref().unwrap_or_default()).unwrap_or_default();
    let ca_certificates = files.ca_file.as_ref().map(certificates).unwrap_or_default();
    let chain = presented_chain(&certificates(&files.certificate), &ca_certificates, context.now);
    let key = files.key_path.as_ref().and_then(|path| read_key(&read_tls_file(Path::new(path)).content.ok()?).ok());
    let identity = key.as_ref().map(|key| ClientIdentity { chain: &chain, key });
    let mut ports = Vec::new();
    for address in node.setting("wsrep_cluster_address").map(parse_cluster_address).unwrap_or_default() {
        let (host, number) = split_host_port(&address);
        let ips = port::resolve_host(host, context.timeout).unwrap_or_default();
        let report = handshake_with_any(&ips, number, identity, context.timeout.min(HANDSHAKE_TIMEOUT));
        let has_accepted = match report.as_ref().map(|report| &report.outcome) {
            Some(HandshakeOutcome::Greeting { .. }) => Some(true),
            Some(HandshakeOutcome::Refused(_)) if identity.is_some() => Some(false),
            _ => None,
        };
        let is_local = ips.iter().any(|ip| is_local_host(&ip.to_string()));
        ports.push(ProbedPort {
            address,
            is_local,
            chain: report.map(|report| report.chain).unwrap_or_default(),
            has_accepted,
        });
    }
    ports
}

/// Performs the handshake with the first of `ips` that accepts a connection. If none does, returns the report for the
/// first one, or `None` if `ips` is empty.
fn handshake_with_any(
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

/// Returns when the CA file was changed, if the server has run since before that.
fn change_since_start(node: &LocalNode, files: &TlsFileSet) -> Option<DateTime<FixedOffset>> {
    let started = PathBuf::from(format!("/proc/{}", node.server_process()?.pid)).metadata().ok()?.modified().ok()?;
    file::change_time(Path::new(&files.ca_file.as_ref()?.path))
        .filter(|changed| DateTime::<Utc>::from(started) < *changed)
}

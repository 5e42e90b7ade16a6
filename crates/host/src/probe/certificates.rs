//! Gathers the TLS files of a local node and the certificates on the group ports of its cluster, which
//! [`LiveTls`] then judges.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use chrono::{DateTime, Utc};
use galera_rca_model::facts::LogFact;
use galera_rca_node::certificate::{presented_chain, read_certificates, read_key};
use galera_rca_readiness::tls::claims::{Judgment, LiveTls, ProbedPort};
use galera_rca_readiness::tls::{TlsFile, TlsFileSet};
use galera_rca_rules::claim::NodeClaim;

use super::context::ClaimProbe;
use super::handshake::{ClientIdentity, HANDSHAKE_TIMEOUT, HandshakeOutcome};
use super::local_node::{LocalNode, is_local_host};
use super::peer::{handshake_with_any, parse_cluster_address};
use super::{ProbeResult, port};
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

impl ClaimProbe<'_> {
    /// Tests a claim about the TLS file `path`. `related` is its CA file or key, or is empty.
    pub(super) fn check_tls_files(
        &self,
        claim: NodeClaim,
        node: &LocalNode,
        path: &Path,
        related: &Path,
    ) -> ProbeResult {
        use NodeClaim::{
            CertificateExpired, CertificateNotYetValid, CertificateUntrusted, CertificateWeak, CertificateWrongUsage,
        };
        let is_about_chain = matches!(
            claim,
            CertificateExpired
                | CertificateNotYetValid
                | CertificateUntrusted
                | CertificateWeak
                | CertificateWrongUsage
        );
        let is_named = |file: &TlsFile| Path::new(&file.path) == path;
        let group = node.tls_files().filter(|own| is_named(&own.certificate) || own.ca_file.iter().any(is_named));
        let facts = if let Some(files) = group.filter(|_| is_about_chain) {
            let others = self.context.local_nodes.iter().filter(|other| other.name != node.name);
            LiveTls {
                neighbors: others.filter_map(LocalNode::tls_files).collect(),
                ports: self.probe_group_ports(node, &files),
                may_have_older_ca_file: self.may_have_older_ca_file(node, &files).unwrap_or(false),
                files,
            }
        } else {
            let related = (related != Path::new("")).then(|| read_tls_file(related));
            let (ca_file, key) = if is_about_chain { (related, None) } else { (None, related) };
            let has_password = node.setting("socket.ssl_password_file").is_some();
            let files = TlsFileSet { key, has_password, ..TlsFileSet::new(&node.name, read_tls_file(path), ca_file) };
            LiveTls { files, neighbors: Vec::new(), ports: Vec::new(), may_have_older_ca_file: false }
        };
        match facts.judge(claim, self.context.now) {
            Judgment::Present(reason) => ProbeResult::confirmed(reason),
            Judgment::Absent(reason) => ProbeResult::refuted(reason),
            Judgment::Unknown(reason) => ProbeResult::unknown(reason),
        }
    }

    /// Offers the node's certificate to each member that its option files list.
    fn probe_group_ports(&self, node: &LocalNode, files: &TlsFileSet) -> Vec<ProbedPort> {
        let certificates =
            |file: &TlsFile| read_certificates(file.content.as_deref().unwrap_or_default()).unwrap_or_default();
        let ca_certificates = files.ca_file.as_ref().map(certificates).unwrap_or_default();
        let chain = presented_chain(&certificates(&files.certificate), &ca_certificates, self.context.now);
        let key = files.key_path.as_ref().and_then(|path| read_key(&read_tls_file(Path::new(path)).content.ok()?).ok());
        let identity = key.as_ref().map(|key| ClientIdentity { chain: &chain, key });
        let mut ports = Vec::new();
        for address in node.setting("wsrep_cluster_address").map(parse_cluster_address).unwrap_or_default() {
            let (host, number) = port::split_host_port(&address);
            let ips = port::resolve_host(host, self.context.timeout).unwrap_or_default();
            let report = handshake_with_any(&ips, number, identity, self.context.timeout.min(HANDSHAKE_TIMEOUT));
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

    /// Returns whether the CA file was changed between the start of the server and the last line of the fault.
    fn may_have_older_ca_file(&self, node: &LocalNode, files: &TlsFileSet) -> Option<bool> {
        let started =
            PathBuf::from(format!("/proc/{}", node.server_process()?.pid)).metadata().ok()?.modified().ok()?;
        let changed = DateTime::from_timestamp(Path::new(&files.ca_file.as_ref()?.path).metadata().ok()?.ctime(), 0)?;
        Some(DateTime::<Utc>::from(started) < changed && changed < self.last_seen?)
    }
}

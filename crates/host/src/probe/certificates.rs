//! Gathers the TLS files of a local node.

use std::path::{Path, PathBuf};

use chrono::{DateTime, FixedOffset, Utc};
use galera_rca_model::facts::LogFact;
use galera_rca_node::configuration::address::{parse_cluster_address, split_host_port};
use galera_rca_readiness::conditions::{Subjects, TlsProbe};
use galera_rca_readiness::tls::{TlsFile, TlsFileSet};

use super::examine::ProbeContext;
use super::local_node::{LocalNode, is_local_host};
use super::{file, port};
use crate::host::read_tls_file;

impl LocalNode {
    /// Reads the files with which the node encrypts group communication. Returns `None` if it has no certificate.
    fn tls_files(&self) -> Option<TlsFileSet> {
        let read = |setting, fact| Some(read_tls_file(&self.resolve_path(self.setting_or_fact(setting, fact)?)));
        let certificate = read("socket.ssl_cert", LogFact::SslCert)?;
        let key_path = self.setting_or_fact("socket.ssl_key", LogFact::SslKey).map(|path| self.resolve_path(path));
        let files = TlsFileSet::new(&self.name, certificate, read("socket.ssl_ca", LogFact::SslCa));
        Some(TlsFileSet { key_path: key_path.map(|path| path.display().to_string()), ..files })
    }
}

/// Reads the TLS files of `subjects`. If a condition needs them, also reads those of all nodes on this host.
pub(super) fn probe_tls(node: &LocalNode, subjects: &Subjects, context: &ProbeContext) -> TlsProbe {
    let group = node.tls_files().filter(|_| subjects.needs_group_files);
    let others = context.local_nodes.iter().filter(|other| other.name != node.name && group.is_some());
    TlsProbe {
        at: context.now,
        files: subjects.tls_files.iter().map(|path| (path.clone(), read_tls_file(path))).collect(),
        neighbors: others.filter_map(LocalNode::tls_files).collect(),
        remote_member: group.as_ref().and_then(|_| find_remote_member(node, context)),
        certificate_changed: group.as_ref().and_then(|files| change_since_start(node, &files.certificate)),
        ca_file_changed: group.as_ref().and_then(|files| change_since_start(node, files.ca_file.as_ref()?)),
        group,
    }
}

/// Returns the first entry of the node's `wsrep_cluster_address` that is not on this host.
fn find_remote_member(node: &LocalNode, context: &ProbeContext) -> Option<String> {
    parse_cluster_address(node.setting("wsrep_cluster_address")?).into_iter().find(|address| {
        let ips = port::resolve_host(split_host_port(address).0, context.timeout).unwrap_or_default();
        !ips.iter().any(|ip| is_local_host(&ip.to_string()))
    })
}

/// Returns when a file was changed, if the server has run since before that.
fn change_since_start(node: &LocalNode, tls_file: &TlsFile) -> Option<DateTime<FixedOffset>> {
    let started = PathBuf::from(format!("/proc/{}", node.server_process()?.pid)).metadata().ok()?.modified().ok()?;
    file::change_time(Path::new(&tls_file.path)).filter(|changed| DateTime::<Utc>::from(started) < *changed)
}

//! Loads the TLS files that the nodes' configurations name, and runs all TLS checks on them.

use super::settings::{ConfiguredPath, TlsSettings, configured_hosts, tls_settings};
use super::{ParsedTlsFiles, TlsFile, TlsFileSet, TlsPurpose, ValidityWindow, names, single_node, trust};
use crate::{CheckFinding, NodeConfig};

/// Returns the findings for each file set on its own, and for the trust between nodes.
pub fn findings(files: &[TlsFileSet], window: ValidityWindow) -> Vec<CheckFinding> {
    let (repeated, files): (Vec<&TlsFileSet>, Vec<&TlsFileSet>) =
        files.iter().partition(|set| set.duplicates_group_files(files));
    let mut findings: Vec<CheckFinding> = files.iter().flat_map(|set| single_node::findings(set, window)).collect();
    findings.extend(repeated.iter().filter_map(|set| names::check_names(&set.parse(window.now)?)));
    for purpose in [TlsPurpose::Group, TlsPurpose::Sst] {
        let compared = files.iter().filter(|set| set.purpose == purpose && set.verifies_peer());
        let compared: Vec<ParsedTlsFiles> = compared.filter_map(|set| set.parse(window.now)).collect();
        trust::blame_files(&mut findings, &compared, window);
        findings.extend(trust::findings(&compared, window));
    }
    findings
}

/// Loads the TLS files that the configuration of `node` names, with one result per purpose.
///
/// `read` returns `None` for a file on another host. If that is the certificate or the CA file, the result is an `Err`
/// with the path of the certificate.
pub fn load_file_sets(
    node: &NodeConfig,
    hosts: &[String],
    read: impl Fn(&str) -> Option<TlsFile>,
) -> Vec<Result<TlsFileSet, String>> {
    let file = |configured: &ConfiguredPath| {
        Some(TlsFile {
            path: configured.path.clone(),
            setting_line: configured.setting_line.clone(),
            ..read(&configured.path)?
        })
    };
    let files = |settings: &TlsSettings| {
        Some(TlsFileSet {
            node: node.name.clone(),
            purpose: settings.purpose,
            certificate: file(&settings.certificate)?,
            key_path: settings.key.as_ref().map(|key| key.path.clone()),
            key: settings.key.as_ref().and_then(file),
            // Checking without a configured CA file would give wrong results.
            ca_file: match &settings.ca_file {
                Some(configured) => Some(file(configured)?),
                None => None,
            },
            has_password: settings.has_password,
            hosts: hosts.to_vec(),
            donor_name_check: settings.donor_name_check.clone(),
        })
    };
    tls_settings(node).iter().map(|settings| files(settings).ok_or_else(|| settings.certificate.path.clone())).collect()
}

/// Returns the host names and addresses in the node's configuration, followed by `others`, without duplicates.
pub fn all_hosts(node: &NodeConfig, others: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut unique: Vec<String> = Vec::new();
    for host in configured_hosts(node).into_iter().chain(others) {
        if !host.is_empty() && !unique.contains(&host) {
            unique.push(host);
        }
    }
    unique
}

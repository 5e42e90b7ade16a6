//! Loads the TLS files that the nodes' configurations name, and runs all TLS checks on them.

use galera_rca_node::certificate::description::{Origin, origin};
use galera_rca_node::configuration::ProviderOptionSet;
use galera_rca_node::tls_facts::TlsFacts;
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::prose::format_name_list;

use super::member::Member;
use super::settings::{ConfiguredPath, Encryption, TlsSettings, configured_hosts, tls_settings};
use super::table::Handshakes;
use super::trust::Trust;
use super::{
    CollectedTls, TlsEvidence, TlsFile, TlsFileSet, TlsPurpose, TrustTable, ValidityWindow, loaded, migration,
    same_name, single_node,
};
use crate::{CheckFinding, NodeConfig};

/// Returns all findings about TLS, in the order in which they must be repaired, and the table of who accepts whom.
pub fn analyze(evidence: TlsEvidence<'_>, window: ValidityWindow) -> (Vec<CheckFinding>, TrustTable) {
    if evidence.files.is_empty() && evidence.configurations.is_empty() {
        return Default::default();
    }
    let files = [evidence.files, &evidence.arbitrator_files()].concat();
    let members = evidence.members(&files, window.now);
    let mut findings = Vec::from_iter(files.iter().flat_map(|set| single_node::findings(set, window)));
    findings.extend(members.iter().filter_map(|member| check_owner(member, evidence)));
    let [group, sst] = [TlsPurpose::Group, TlsPurpose::Sst].map(|purpose| Trust::new(&members, purpose, window));
    findings.extend(group.findings());
    let logged = match group.reference_files() {
        Some(reference) => loaded::add_findings(&mut findings, &members, reference, window),
        None => Vec::new(),
    };
    if let Some((reference, issuer)) = group.reference_files().zip(group.intended_issuer()) {
        same_name::add_findings(&mut findings, &members, &logged, (reference, issuer), window.now);
    }
    findings.extend(members.iter().filter_map(loaded::check_cipher_list));
    findings.extend(migration::group_findings(&members));
    findings.extend(sst.findings());
    findings.extend(migration::check_sst(&members));

    let handshakes = Handshakes { members: &members, now: window.now, logged: &logged };
    let proof = findings.iter().find(|finding| finding.is_error()).map(|finding| finding.evidence.clone());
    for (index, member) in members.iter().enumerate() {
        if let Some((first, second)) = handshakes.pair_relayed_by(index) {
            let pair = format_name_list(&[members[first].name, members[second].name]);
            let finding = CheckFinding::new("tls-relay-needed", member.name).with_text("pair", pair);
            findings.push(CheckFinding { evidence: proof.clone().unwrap_or_default(), ..finding });
        }
    }
    (combine(findings), handshakes.table())
}

/// Reports a file that only root can read, according to the modes that `collect` has recorded.
fn check_owner(member: &Member<'_>, evidence: TlsEvidence<'_>) -> Option<CheckFinding> {
    let (files, collected) = (member.group.as_ref()?.files, member.collected?);
    // Only the unit is known to run the server as another user.
    let live = &evidence.model.nodes().find(|node| node.name == member.name)?.live;
    let is_outside_unit = live.supervision?.process.as_ref().is_some_and(|process| !process.is_in_server_unit());
    if live.unit.is_none() || is_outside_unit || member.configuration?.server.value("user") == Some("root") {
        return None;
    }
    let paths = files.key_path.iter().chain([&files.certificate.path, &files.effective_ca_file().path]);
    let status = paths.filter_map(|path| collected.facts.file(path)).find(|status| status.is_only_for_root())?;
    let reason = format!("the file belongs to root and has mode {}", status.mode);
    let finding = files.finding("certificate-file-denied").with_value("path", &status.path, CaptureType::Path);
    Some(finding.with_evidence(&collected.input, 1, &format!("{}: {reason}", status.path)).with_text("reason", reason))
}

/// Makes one finding of the same fault in the same file on several nodes, or for both purposes. The reason is that of the
/// first node.
fn combine(findings: Vec<CheckFinding>) -> Vec<CheckFinding> {
    let mut combined: Vec<CheckFinding> = Vec::new();
    for finding in findings {
        let has_same = |known: &CheckFinding, names: &[&str]| {
            known.check_id == finding.check_id
                && names.iter().all(|name| known.values.get(name) == finding.values.get(name))
        };
        let has_nodes = |known: &CheckFinding| finding.node.iter().all(|node| known.node.contains(node));
        if combined.iter().any(|known| has_same(known, &["path"]) && has_nodes(known)) {
            continue;
        }
        let is_same_fault = |known: &&mut CheckFinding| {
            known.change == finding.change && has_same(known, &["purpose", "path", "missing", "remaining", "pair"])
        };
        let Some(known) = combined.iter_mut().find(is_same_fault) else {
            combined.push(finding);
            continue;
        };
        finding.node.iter().for_each(|node| known.node.push(node.clone()));
        for line in finding.evidence {
            if !known.evidence.contains(&line) {
                known.evidence.push(line);
            }
        }
    }
    combined
}

impl CollectedTls {
    /// Parses the TLS facts of a node directory. `read` returns the copy of a file of that host.
    pub fn parse(node: &str, input: &str, content: &[u8], read: impl Fn(&str) -> Option<TlsFile>) -> Option<Self> {
        let facts = TlsFacts::parse(content)?;
        let options = ProviderOptionSet::parse(facts.arbitrator.as_ref().map_or("", |own| &own.options));
        let file = |path: &str| Some(TlsFile { path: path.to_owned(), ..read(path)? });
        let files = || {
            let ca_file = match options.get("socket.ssl_ca") {
                Some(path) => Some(file(path)?),
                None => None,
            };
            let key_path = options.get("socket.ssl_key").map(str::to_owned);
            Some(TlsFileSet { key_path, ..TlsFileSet::new(node, file(options.get("socket.ssl_cert")?)?, ca_file) })
        };
        let arbitrator_files = files().filter(|_| Encryption::of_arbitrator(&options) != Encryption::Off);
        Some(Self { node: node.to_owned(), input: input.to_owned(), facts, arbitrator_files })
    }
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
            is_ca_omitted: false,
            has_password: settings.has_password,
            hosts: hosts.to_vec(),
            donor_name_check: settings.donor_name_check.clone(),
        })
    };
    tls_settings(node).iter().map(|settings| files(settings).ok_or_else(|| settings.certificate.path.clone())).collect()
}

/// Removes the file sets with a description that is damaged, or that cannot be compared with the other files. Returns the
/// node and the reason for each.
pub fn remove_unusable_descriptions(sets: &mut Vec<TlsFileSet>) -> Vec<(String, &'static str)> {
    let origins_of = |set: &TlsFileSet| {
        let files = [Some(&set.certificate), set.key.as_ref(), set.ca_file.as_ref()].into_iter().flatten();
        Vec::from_iter(files.filter_map(|file| file.content.as_deref().ok()).map(origin))
    };
    let reference = sets.iter().flat_map(origins_of).min();
    let mut removed = Vec::new();
    sets.retain(|set| {
        let origins = origins_of(set);
        let reason = if origins.contains(&Origin::DamagedDescription) {
            "the description of one of them is damaged"
        } else if origins.iter().any(|origin| Some(*origin) != reference) {
            "they were not redacted together with the other files"
        } else {
            return true;
        };
        removed.push((set.node.clone(), reason));
        false
    });
    removed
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

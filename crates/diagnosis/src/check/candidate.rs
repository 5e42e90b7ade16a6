//! Finds the faults that a file would add to a node, by running the checks with and without it.

use std::path::Path;

use galera_rca_document::MissingEvidence;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_node::certificate::{read_certificates, read_key};
use galera_rca_node::configuration::load::OptionLine;
use galera_rca_node::configuration::server::server_lines;
use galera_rca_readiness::collected_path;
use galera_rca_readiness::configuration::GcacheTargets;
use galera_rca_readiness::repair::Change;
use galera_rca_readiness::tls::{TlsFile, TlsFileSet};
use galera_rca_rules::schema::Severity;
use galera_rca_rules::tables::config_check;
use galera_rca_text::node_id::NodeId;

use super::node_files::{HostEnv, NodeFiles, NodeOptionFiles};
use super::{CheckFinding, NodeConfig, NodeEvidence};

const IGNORED_FILE: &str = "option-file-ignored";

/// A file that is about to be deployed to a node.
pub struct Candidate<'a> {
    /// The file, whose `path` is its destination.
    pub file: TlsFile,
    /// Returns whether a path on the node leads to the destination.
    pub is_destination: &'a dyn Fn(&Path) -> bool,
    /// The index of the node in [`NodeFiles::configurations`].
    pub node_index: usize,
    /// The option files of the node as they would be with the file.
    pub option_files: NodeOptionFiles,
    /// The key that belongs to a certificate. The key on the node is not used, because a renewal replaces it separately.
    pub key: Option<TlsFile>,
    /// The CA file to use for a certificate instead of that of the node.
    pub ca_file: Option<TlsFile>,
}

/// What the server would do with a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileUse {
    /// It reads the file as an option file, or an option names it.
    Read,
    /// It reads the option file, and would then no longer start with Galera.
    DisablesGalera,
    /// The file has certificates or a key that no option names yet, so it was checked on its own.
    NotYetConfigured,
    /// No option file includes or names the file.
    Unused,
}

/// The result of checking a [`Candidate`].
#[derive(Debug)]
pub struct Assessment {
    pub node: NodeId,
    pub file_use: FileUse,
    /// Whether the server reads the file as an option file.
    pub is_option_file: bool,
    /// The findings that exist only with the file, or that are about its new contents.
    pub added: Vec<CheckFinding>,
    /// The errors of the node that exist with and without the file.
    pub existing: Vec<CheckFinding>,
    /// What the checks have lacked.
    pub unchecked: Vec<MissingEvidence>,
}

/// Returns the severity of a finding that a file adds. A file whose settings would be ignored misses its purpose.
pub fn severity_of_added(finding: &CheckFinding) -> Severity {
    match config_check(finding.check_id) {
        _ if finding.check_id == IGNORED_FILE => Severity::Error,
        check => check.map_or(Severity::Info, |check| check.severity),
    }
}

/// Compares the findings about `files` with those after the deployment of `candidate`. Returns `None` if its node is not
/// among the files.
pub fn assess(
    files: &NodeFiles,
    candidate: &Candidate<'_>,
    model: &ClusterModel<'_>,
    host_env: &dyn HostEnv,
) -> Option<Assessment> {
    let old = files.configured_node(files.configurations.get(candidate.node_index)?, model.logs());
    let mut changed = files.clone();
    // The findings are compared by node, and the file may change `wsrep_node_name`.
    let option_files = NodeOptionFiles { node: Some(old.name.clone()), ..candidate.option_files.clone() };
    let new = files.configured_node(&option_files, model.logs());
    changed.configurations[candidate.node_index] = option_files;

    let before = NodeEvidence::new(files, model, host_env);
    let old_sets = files.tls_files(before.configurations(), host_env, &mut Vec::new());
    let known = run_checks(&before, &old_sets, model, &mut Vec::new());

    let env = WithCandidate { candidate, node: &new.name, fallback: host_env };
    let after = NodeEvidence::new(&changed, model, &env);
    let mut unchecked = Vec::new();
    let mut sets = changed.tls_files(after.configurations(), &env, &mut unchecked);
    let file_use = candidate.find_use(&old, &new, &mut sets);
    unchecked.extend(super::node_files::missing_includes(&new));
    let mut findings = run_checks(&after, &sets, model, &mut unchecked);
    findings.extend(candidate.check_groups(&new));

    // A reload follows the deployment in any case.
    findings.retain(|finding| finding.change != Some(Change::ReloadTls) && !candidate.is_unpaired_key(finding));

    let (mut added, mut existing) = (Vec::new(), Vec::new());
    for finding in findings {
        if candidate.adds(&finding, &known) {
            added.push(finding);
        } else if finding.is_error() && finding.node.contains(&new.id()) {
            existing.push(finding);
        }
    }
    let is_option_file = new.configuration.files.iter().any(|file| candidate.is_at(&file.path));
    Some(Assessment { node: new.id(), file_use, is_option_file, added, existing, unchecked })
}

/// Runs the checks of the option files, and of the TLS files in `sets`.
fn run_checks(
    evidence: &NodeEvidence<'_>,
    sets: &[TlsFileSet],
    model: &ClusterModel<'_>,
    missing: &mut Vec<MissingEvidence>,
) -> Vec<CheckFinding> {
    let (files, nodes, statuses) = (evidence.files, evidence.configurations(), &evidence.statuses);
    let mut findings = files.configuration_findings(nodes, GcacheTargets::default(), &[], statuses, model);
    // A new certificate may have been issued after the collection, so the present time applies.
    findings.extend(files.check_tls(sets, nodes, &statuses.snapshots, files.options.now, model, missing).0);
    findings
}

impl Candidate<'_> {
    fn is_at(&self, path: &str) -> bool {
        (self.is_destination)(Path::new(collected_path(path).unwrap_or(path)))
    }

    /// Decides how the node would use the file. A certificate gets its key and its CA file in `sets`.
    fn find_use(&self, old: &NodeConfig, new: &NodeConfig, sets: &mut Vec<TlsFileSet>) -> FileUse {
        if new.configuration.files.iter().any(|file| self.is_at(&file.path)) {
            let is_disabled = old.is_galera_enabled() && !new.is_galera_enabled();
            return if is_disabled { FileUse::DisablesGalera } else { FileUse::Read };
        }

        let mut is_named = false;
        for set in sets.iter_mut().filter(|set| set.node == new.name) {
            let mut others = set.key.iter().chain(&set.ca_file);
            is_named |= others.any(|file| self.is_at(&file.path));
            if self.is_at(&set.certificate.path) {
                is_named = true;
                set.key = self.key.clone().or(set.key.take().filter(|key| self.is_at(&key.path)));
                set.ca_file = self.ca_file.clone().or(set.ca_file.take());
            }
        }
        if is_named {
            return FileUse::Read;
        }

        let content = self.file.content.as_deref().unwrap_or_default();
        match read_certificates(content) {
            Ok(chain) if self.key.is_some() || chain.first().is_some_and(|first| !first.is_ca) => {
                sets.push(TlsFileSet::unconfigured(
                    &new.name,
                    self.file.clone(),
                    self.key.clone(),
                    self.ca_file.clone(),
                ));
                FileUse::NotYetConfigured
            }
            Ok(_) => FileUse::NotYetConfigured,
            Err(_) if read_key(content).is_ok() => FileUse::NotYetConfigured,
            Err(_) => FileUse::Unused,
        }
    }

    /// Reports a Galera option of the file in a group that neither a server nor an SST script reads.
    fn check_groups(&self, node: &NodeConfig) -> Option<CheckFinding> {
        let is_known = |group: &str| ["mysqld", "mariadb", "sst"].iter().any(|prefix| group.starts_with(prefix));
        let is_unread = |option: &&OptionLine| {
            option.name.starts_with("wsrep")
                && self.is_at(&option.position.file)
                && !is_known(&option.group)
                && server_lines(&node.configuration, node.series()).all(|read| read != *option)
        };
        let option = node.configuration.options.iter().find(is_unread)?;

        let what = format!("the server does not read the group [{}]", option.group);
        Some(CheckFinding::new(IGNORED_FILE, &node.name).with_line(&option.position).with_text("what", what))
    }

    /// Returns whether a finding only says that the file is a key whose certificate has not been installed yet.
    fn is_unpaired_key(&self, finding: &CheckFinding) -> bool {
        let is_file = |name| finding.value(name).is_some_and(|(path, _)| self.is_at(&path));
        finding.check_id == "certificate-key-mismatch" && is_file("key") && !is_file("certificate")
    }

    /// Returns whether the file causes a finding. `known` are the findings without the file.
    fn adds(&self, finding: &CheckFinding, known: &[CheckFinding]) -> bool {
        let subject = |own: &CheckFinding| {
            let subject = config_check(own.check_id).map(|check| own.render(&check.subject));
            (own.check_id, subject, own.value("path"))
        };
        let same = Vec::from_iter(known.iter().filter(|other| subject(other) == subject(finding)));
        if finding.node.iter().any(|node| same.iter().all(|other| !other.node.contains(node))) {
            return true;
        }

        // The file that it replaces may have had a fault of the same kind, which does not excuse a new certificate or line.
        if finding.tls_purpose.is_some() {
            return finding.evidence.iter().any(|line| line.input == self.file.input);
        }
        let Some(line) = finding.evidence.first().filter(|line| self.is_at(&line.input)) else { return false };
        same.iter().flat_map(|other| &other.evidence).all(|old| old.text != line.text)
    }
}

/// A host environment in which the candidate is at its destination.
struct WithCandidate<'a> {
    candidate: &'a Candidate<'a>,
    node: &'a str,
    fallback: &'a dyn HostEnv,
}

impl HostEnv for WithCandidate<'_> {
    fn tls_file(&self, node: &NodeConfig, path: &Path) -> Option<TlsFile> {
        if node.name == self.node && (self.candidate.is_destination)(path) {
            return Some(self.candidate.file.clone());
        }
        self.fallback.tls_file(node, path)
    }

    fn host_name(&self, node: &NodeConfig) -> Option<String> {
        self.fallback.host_name(node)
    }
}

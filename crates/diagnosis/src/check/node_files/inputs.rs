//! Lists the files that were used as inputs, and those that are missing.

use super::{NodeFiles, StatusInput};
use crate::check::status::STATUS_FORMAT;
use crate::check::status::attribution::StatusByNode;
use crate::check::{NodeConfig, container, live};
use galera_rca_document::printable::printable;
use galera_rca_document::{InputSummary, MissingEvidence};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_readiness::tls::TlsFileSet;

impl NodeFiles {
    /// Lists the files, logs and snapshots that were not provided or could not be collected.
    pub(super) fn missing_inputs(&self, nodes: &[NodeConfig], model: &ClusterModel<'_>) -> Vec<MissingEvidence> {
        let mut missing = Vec::from_iter(nodes.iter().flat_map(missing_includes));
        missing.extend(nodes.iter().filter_map(missing_networks));
        missing.extend(live::conflicts(model));
        missing.extend(container::unread_logs(model));

        for gap in self.gaps.iter().filter(|gap| gap.finding().is_none() && !gap.is_server_stopped()) {
            missing.push(MissingEvidence {
                what: printable(format!("what could not be collected from {}", gap.node).as_bytes()),
                why: printable(gap.text.as_bytes()),
            });
        }
        missing
    }
}

/// Returns the entry for the document's list of inputs.
pub(super) fn summarize_status(status: &StatusInput, by_node: &StatusByNode) -> InputSummary {
    let nodes: Vec<&str> =
        by_node.nodes_by_input.get(&status.input).into_iter().flatten().map(String::as_str).collect();
    InputSummary {
        node: printable(nodes.join(", ").as_bytes()),
        name: printable(status.input.as_bytes()),
        format: STATUS_FORMAT.to_owned(),
        lines: status.text.lines().count() as u64,
        bytes: status.text.len() as u64,
        ..InputSummary::default()
    }
}

/// Lists the included option files that were not provided, and whose settings are therefore unknown.
pub(in crate::check) fn missing_includes(node: &NodeConfig) -> impl Iterator<Item = MissingEvidence> {
    node.configuration.not_provided.iter().map(|path| {
        if node.is_local {
            return missing_privilege(path);
        }
        MissingEvidence {
            what: printable(format!("all files in {path} on {}", node.name).as_bytes()),
            why: "an option file loads them, so they may override the settings found so far".to_owned(),
        }
    })
}

fn missing_privilege(path: &str) -> MissingEvidence {
    MissingEvidence {
        what: printable(format!("access to {path}").as_bytes()),
        why: "you may not read it, so it was not checked; run the command with sudo".to_owned(),
    }
}

/// Returns a note if the firewall of a node cannot be checked, as in a bundle of version 0.6.0.
fn missing_networks(node: &NodeConfig) -> Option<MissingEvidence> {
    node.host.lacks_address_networks().then(|| MissingEvidence {
        what: printable(format!("a new bundle with the host facts of {}", node.name).as_bytes()),
        why: "the description of its redacted addresses is missing or damaged, so its firewall was not checked"
            .to_owned(),
    })
}

/// Lists what cannot be checked in a set of TLS files, for lack of a privilege or of the CA file.
pub(super) fn unchecked_files(files: &TlsFileSet) -> Vec<MissingEvidence> {
    let all = [&files.certificate].into_iter().chain(&files.key).chain(&files.ca_file);
    let mut notes = Vec::from_iter(all.filter(|file| file.needs_privilege()).map(|file| missing_privilege(&file.path)));
    if files.is_ca_omitted {
        notes.push(MissingEvidence {
            what: printable(format!("the CA file for {}", files.certificate.path).as_bytes()),
            why: "without --ca, the chain was not checked".to_owned(),
        });
    }
    notes
}

pub(super) fn missing_files_note(node: &NodeConfig, certificate: &str) -> MissingEvidence {
    let what = format!("the TLS files of {}", node.name);
    let why = format!(
        "{certificate} is not on this host; copy it next to the option file, or run galera-rca check on the node"
    );
    MissingEvidence { what: printable(what.as_bytes()), why: printable(why.as_bytes()) }
}

/// Returns the readable TLS files, each once, as entries for the document's list of inputs.
pub(super) fn tls_inputs(files: &[TlsFileSet]) -> Vec<InputSummary> {
    let mut inputs: Vec<InputSummary> = Vec::new();
    for set in files {
        for file in [Some(&set.certificate), set.key.as_ref(), set.ca_file.as_ref()].into_iter().flatten() {
            let name = printable(file.input.as_bytes());
            let Some(text) = file.content.as_ref().ok().filter(|_| !inputs.iter().any(|input| input.name == name))
            else {
                continue;
            };
            inputs.push(InputSummary {
                name,
                node: printable(set.node.as_bytes()),
                format: galera_rca_document::PEM_FORMAT.to_owned(),
                lines: text.iter().filter(|byte| **byte == b'\n').count() as u64,
                bytes: text.len() as u64,
                ..InputSummary::default()
            });
        }
    }
    inputs
}

/// Returns the option files of a node as entries for the document's list of inputs.
pub(super) fn option_file_inputs(node: &NodeConfig) -> impl Iterator<Item = InputSummary> {
    node.configuration.files.iter().map(|file| InputSummary {
        name: printable(file.path.as_bytes()),
        node: printable(node.name.as_bytes()),
        format: "option file".to_owned(),
        lines: file.lines,
        bytes: file.bytes,
        ..InputSummary::default()
    })
}

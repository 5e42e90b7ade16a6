//! Runs the configuration checks that concern a single node. Takes its parsed option files and returns findings, each
//! with its fix.

mod address;
mod cipher;
mod encryption;
mod gcache;
pub mod options;
mod port;
pub(crate) mod provider_options;
mod quotes;
mod server;
pub(crate) mod spelling;
pub(crate) mod sst;
mod timeout;

pub use gcache::GcacheTargets;
pub(crate) use port::taken_ports;
pub use port::{extra_port, listening_ports};

use galera_rca_text::printable::sanitize;

use super::finding::{CheckFinding, ProviderOptionChange};
use crate::node_config::NodeConfig;
use crate::product::retain_applicable;
use crate::repair::Change;

/// Returns all findings about the configuration of one node. Checks that matter only in a cluster run only if Galera is
/// enabled.
pub fn findings(node: &NodeConfig, targets: GcacheTargets) -> Vec<CheckFinding> {
    let mut findings = check_option_files(node);
    findings.extend(provider_options::check_plugin_variables(node));
    let mut refused = options::findings(node);
    retain_applicable(&mut refused, std::slice::from_ref(node));
    let mut others = server::findings(node);
    if node.is_galera_enabled() {
        others.extend(address::findings(node));
        others.extend(encryption::findings(node));
        others.extend(cipher::findings(node));
        others.extend(server::check_missing_files(node));
        others.extend(gcache::findings(node, targets));
        others.extend(port::findings(node));
        others.extend(timeout::findings(node));
        others.extend(sst::findings(node));
        others.extend(provider_options::findings(node));
    }
    // Other errors in a value that the server cannot even parse are only consequences.
    let is_refused = |other: &CheckFinding| {
        refused.iter().any(|refusal| refusal.is_error() && refusal.evidence.first() == other.evidence.first())
    };
    others.retain(|other| !(other.is_error() && is_refused(other)));
    findings.extend(refused);
    findings.extend(others);
    quotes::replace_findings(node, &mut findings);
    retain_applicable(&mut findings, std::slice::from_ref(node));
    set_provider_options_fixes(node, &mut findings);
    findings
}

/// Reports lines at which the server stops reading its option files, and files that it ignores.
fn check_option_files(node: &NodeConfig) -> Vec<CheckFinding> {
    let finding = |problem: &galera_rca_node::configuration::load::OptionFileProblem| {
        let check_id = if problem.fatal { "option-file-malformed" } else { "option-file-ignored" };
        CheckFinding::new(check_id, &node.name).with_line(&problem.position).with_text("what", &problem.message)
    };
    node.configuration.problems.iter().map(finding).collect()
}

/// Sets the fix of each finding that changes provider options to a complete `wsrep_provider_options` line.
///
/// A later `wsrep_provider_options` replaces an earlier one entirely, and the user may paste any of the lines. Each
/// line therefore includes all exact changes and all changes that fix an error. Optional advice stays in its own line,
/// so that fixing a misspelled key does not also enable TLS.
fn set_provider_options_fixes(node: &NodeConfig, findings: &mut [CheckFinding]) {
    let mut shared: Vec<ProviderOptionChange> = Vec::new();
    for finding in findings.iter() {
        for change in &finding.changes {
            if change.is_exact || finding.is_error() {
                shared.push(change.clone());
            }
        }
    }
    for finding in findings.iter_mut().filter(|finding| !finding.changes.is_empty()) {
        let combined = finding.changes.iter().filter(|change| !shared.contains(change)).chain(&shared);
        let changes: Vec<_> = combined.map(|change| (change.key.as_str(), change.value.as_deref())).collect();
        finding.fix = vec![node.provider.render_with_changes(&changes)];
    }
}

/// Gives the errors of a node one line to paste, if one of them enables TLS in `wsrep_provider_options`. Each line replaces
/// the whole setting, so the second would undo the first.
pub fn share_pasted_provider_options(node: &NodeConfig, findings: &mut [CheckFinding]) {
    let is_own = |finding: &&mut CheckFinding| {
        finding.node.single() == Some(&node.id()) && finding.is_error() && !finding.changes.is_empty()
    };
    let own = Vec::from_iter(findings.iter_mut().filter(is_own));
    if !own.iter().any(|finding| matches!(finding.change, Some(Change::Manual { .. }))) {
        return;
    }
    let changes = own.iter().flat_map(|finding| &finding.changes);
    let changes = Vec::from_iter(changes.map(|change| (change.key.as_str(), change.value.as_deref())));
    let line = node.provider.render_with_changes(&changes);
    for finding in own {
        match &mut finding.change {
            Some(Change::Manual { paste, .. }) => *paste = sanitize(&line),
            _ => finding.fix = vec![line.clone()],
        }
    }
}

/// Returns the files that must exist on the node's host: the provider library and the notification command.
pub fn required_files(node: &NodeConfig) -> impl Iterator<Item = &str> {
    let library = node.server.value("wsrep_provider").filter(|_| node.has_provider());
    let notify = node.server.value("wsrep_notify_cmd").and_then(|command| command.split_whitespace().next());
    library.into_iter().chain(notify)
}

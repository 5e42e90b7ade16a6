//! Checks whether nodes trust each other's certificates, and reports the progress of a CA rotation.

use galera_rca_node::certificate::{CertError, Certificate, build_path, validate_chain};
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::node_names::NodeNames;
use galera_rca_text::printable::sanitize;

use super::single_node::check_id_for;
use super::{ParsedTlsFiles, ValidityWindow};
use crate::finding::CheckFinding;
use crate::repair::Change;

/// Compares the file sets of one purpose across nodes. A CA rotation is reported only if all nodes trust each other and
/// none uses a public CA bundle.
pub(super) fn findings(nodes: &[ParsedTlsFiles], window: ValidityWindow) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> =
        nodes.iter().filter_map(|node| check_trusted_by_peers(node, nodes, window)).collect();
    if findings.is_empty() && nodes.len() > 1 && !nodes.iter().any(ParsedTlsFiles::uses_public_ca_bundle) {
        findings.extend(check_ca_rotation(nodes, window));
    }
    findings
}

/// Decides which file is wrong on each node whose CA file does not know the issuer of its certificate. The nodes that
/// accept themselves are the reference. If they do not single out one file, the finding keeps both possibilities.
pub(super) fn blame_files(findings: &mut [CheckFinding], nodes: &[ParsedTlsFiles], window: ValidityWindow) {
    let accepts = |verifier: &ParsedTlsFiles, owner: &ParsedTlsFiles| {
        trust_error(&owner.presented_chain, &verifier.ca_certificates, window).is_none()
    };
    for finding in findings.iter_mut().filter(|finding| finding.check_id == "certificate-untrusted") {
        let is_own = |node: &&ParsedTlsFiles| {
            finding.node.contains(&node.files.node) && finding.tls_purpose == Some(node.files.purpose)
        };
        let peers = Vec::from_iter(nodes.iter().filter(|peer| accepts(peer, peer)));
        let (Some(own), Some(first)) = (nodes.iter().find(is_own), peers.first()) else { continue };
        if peers.iter().all(|peer| accepts(own, peer) && !accepts(peer, own)) {
            finding.change = own.files.new_certificate();
        } else if peers.iter().all(|peer| accepts(peer, own) && !accepts(own, peer))
            && let (Some(ca_file), Some(source)) = (&own.files.ca_file, &first.files.ca_file)
            && ca_file.path != own.files.certificate.path
        {
            let values = [&ca_file.path, &first.files.node, &source.path, &own.files.certificate.path];
            let [ca_file, peer, source, certificate] = values.map(|value| sanitize(value));
            finding.check_id = "ca-file-rejects-cluster";
            finding.change = Some(Change::CopyCaFile { ca_file, peer, source, certificate });
        }
    }
}

/// Returns the first trust error of `chain`: an unknown issuer, an incomplete chain or a bad signature. Errors of
/// validity, usage or strength do not depend on the verifying node and are ignored.
fn trust_error(chain: &[Certificate], trusted_cas: &[Certificate], window: ValidityWindow) -> Option<CertError> {
    let is_about_trust = |error: &CertError| {
        let kinds = ["certificate-untrusted", "certificate-chain-incomplete", "certificate-signature-wrong"];
        check_id_for(error).is_some_and(|check_id| kinds.contains(&check_id))
    };
    validate_chain(chain, trusted_cas, window.now).into_iter().find(is_about_trust)
}

/// Reports a certificate that its own node trusts but some of its peers reject.
fn check_trusted_by_peers(
    owner: &ParsedTlsFiles,
    nodes: &[ParsedTlsFiles],
    window: ValidityWindow,
) -> Option<CheckFinding> {
    if trust_error(&owner.presented_chain, &owner.ca_certificates, window).is_some() {
        return None;
    }
    let others = || nodes.iter().filter(|other| other.files.node != owner.files.node);
    // A CA file that rejects its own node, although this one accepts that node, has a finding of its own.
    let is_reported = |other: &ParsedTlsFiles| {
        trust_error(&other.presented_chain, &other.ca_certificates, window).is_some()
            && trust_error(&other.presented_chain, &owner.ca_certificates, window).is_none()
    };
    let rejecting: Vec<(&ParsedTlsFiles, CertError)> = others()
        .filter(|other| !is_reported(other))
        .filter_map(|other| Some((other, trust_error(&owner.presented_chain, &other.ca_certificates, window)?)))
        .collect();
    let (_, reason) = rejecting.first()?;
    let names = node_names(rejecting.iter().map(|(other, _)| *other));
    let mut finding = owner.files.finding("certificate-distrusted");
    // If all peers reject the certificate, its owner is at fault. Otherwise the rejecting peers are.
    if rejecting.len() < others().count() {
        finding.node.clone_from(&names);
    }
    let finding = finding
        .with_value("owner", &owner.files.node, CaptureType::Node)
        .with_value("peers", &names, CaptureType::Text)
        .with_value("reason", reason, CaptureType::Text);
    let (file, line) = owner.locate(|certificate| certificate == &owner.chain[0]);
    let finding = file.cite(finding, line, &format!("issued by {}", owner.chain[0].issuer));
    Some(rejecting.iter().fold(finding, |finding, (other, reason)| {
        other.files.effective_ca_file().cite(finding, 1, &format!("{}: {reason}", other.files.node))
    }))
}

/// Reports a CA rotation that is in progress: some node trusts a root CA that is newer than the oldest root in use.
fn check_ca_rotation(nodes: &[ParsedTlsFiles], window: ValidityWindow) -> Option<CheckFinding> {
    let root = |node: &ParsedTlsFiles| {
        build_path(&node.presented_chain, &node.ca_certificates, window.now)
            .certificates
            .last()
            .map(|root| (*root).clone())
    };
    let used_roots: Vec<Certificate> = nodes.iter().filter_map(root).collect();
    let trusted_roots = nodes.iter().flat_map(|node| node.ca_certificates.iter().filter(|ca| ca.is_self_signed()));
    // The most recently issued root is taken to be the target of the rotation.
    let newest = trusted_roots.max_by_key(|ca| ca.not_before)?;
    let oldest = used_roots.iter().min_by_key(|ca| ca.not_before)?;
    if newest == oldest {
        return None;
    }
    let names_where = |wanted: bool, predicate: &dyn Fn(&ParsedTlsFiles) -> bool| {
        node_names(nodes.iter().filter(|node| predicate(node) == wanted))
    };
    let has_new = |node: &ParsedTlsFiles| node.ca_certificates.contains(newest);
    let uses_new = |node: &ParsedTlsFiles| root(node).as_ref() == Some(newest);
    let holder = nodes.iter().find(|node| has_new(node))?;
    let finding = holder.files.finding("certificate-authority-change");
    let finding = CheckFinding { node: node_names(nodes.iter()), ..finding }
        .with_value("old", &oldest.subject, CaptureType::Text)
        .with_value("new", &newest.subject, CaptureType::Text)
        .with_value("with", names_where(true, &has_new), CaptureType::Text)
        .with_value("without", names_where(false, &has_new), CaptureType::Text)
        .with_value("changed", names_where(true, &uses_new), CaptureType::Text)
        .with_value("unchanged", names_where(false, &uses_new), CaptureType::Text);
    let (file, line) = holder.locate(|certificate| certificate == newest);
    Some(file.cite(finding, line, &format!("{}, valid from {}", newest.subject, newest.not_before)))
}

fn node_names<'a>(nodes: impl Iterator<Item = &'a ParsedTlsFiles<'a>>) -> NodeNames {
    nodes.map(|node| node.files.node.as_str()).collect()
}

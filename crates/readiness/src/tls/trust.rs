//! Decides which certificate files and CA files on disk are at fault, and reports the progress of a CA rotation.
//!
//! A refusal looks the same whichever end has the wrong file. So the CA file of each member is tried as the reference for
//! all, and the one that leaves the fewest files to replace is taken to be intended.

use std::cmp::Reverse;

use chrono::{DateTime, Utc};
use galera_rca_node::certificate::{CertError, Certificate, build_path, validate_chain};
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::TakesEffect;
use galera_rca_text::node_id::{NodeId, NodeList};
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

use super::member::Member;
use super::same_name::{name_ca, valid_since};
use super::single_node::{chain_findings, check_expires_soon};
use super::table::Acceptance;
use super::{ParsedTlsFiles, TlsPurpose, ValidityWindow};
use crate::finding::CheckFinding;
use crate::repair::{Change, Repair};

/// The files of one purpose on all members that verify their peers. Members are identified by their index.
pub(super) struct Trust<'a> {
    nodes: Vec<&'a ParsedTlsFiles<'a>>,
    is_serving: Vec<bool>,
    /// `trusts[verifier][owner]` says whether the chain of `owner` leads to a valid CA in the CA file of `verifier`.
    trusts: Vec<Vec<bool>>,
    window: ValidityWindow,
}

/// What it takes to make all members agree with one CA file. The smallest value wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Effort {
    replaced_files: usize,
    /// The members in service that would get both another certificate and another CA file.
    moved_members: usize,
    /// A member would trust an older CA again, which would reverse a rotation.
    restores_older_ca: bool,
    /// The members whose CA files already give the same answers.
    agreeing_members: Reverse<usize>,
    replaced_certificates: usize,
}

impl<'a> Trust<'a> {
    pub(super) fn new(members: &'a [Member<'a>], purpose: TlsPurpose, window: ValidityWindow) -> Self {
        let with_files = members.iter().filter_map(|member| Some((member.files(purpose)?, member.is_serving())));
        let (nodes, is_serving): (Vec<_>, _) = with_files.filter(|(node, _)| node.files.verifies_peer()).unzip();
        let row = |verifier| nodes.iter().map(|owner| trust_error(verifier, owner, window.now).is_none()).collect();
        Self { trusts: nodes.iter().copied().map(row).collect(), nodes, is_serving, window }
    }

    /// Returns the files of the member whose CA file is the reference, or `None` if nobody trusts anybody.
    pub(super) fn reference_files(&self) -> Option<&'a ParsedTlsFiles<'a>> {
        Some(self.nodes[self.reference()?])
    }

    /// Returns the CA that should issue new certificates; see [`Self::issuer`].
    pub(super) fn intended_issuer(&self) -> Option<&'a Certificate> {
        self.issuer(self.reference()?)
    }

    /// Returns the findings about CA files, and then those about certificates. That is the order of their repairs.
    pub(super) fn findings(&self) -> Vec<CheckFinding> {
        let (reference, mut findings) = (self.reference(), Vec::new());
        if let Some(reference) = reference {
            findings.extend(self.indexes().filter_map(|verifier| self.check_ca_file(verifier, reference)));
        }
        let issuer = self.intended_issuer();
        for (index, owner) in self.nodes.iter().enumerate() {
            let verifier = self.nodes[reference.unwrap_or(index)];
            findings.extend(chain_findings(owner, verifier, &self.chain_errors(owner, verifier), issuer));
            findings.extend(check_expires_soon(owner, self.window));
        }
        let has_public_cas = self.nodes.iter().any(|node| node.uses_public_ca_bundle());
        if self.nodes.len() > 1 && !has_public_cas && self.trusts.iter().flatten().all(|trusts| *trusts) {
            findings.extend(check_ca_rotation(&self.nodes, self.window));
        }
        findings
    }

    fn indexes(&self) -> std::ops::Range<usize> {
        0..self.nodes.len()
    }

    fn reference(&self) -> Option<usize> {
        self.indexes().filter(|index| self.trusts[*index].contains(&true)).min_by_key(|index| self.effort(*index))
    }

    /// Iterates over the members that `reference` trusts and `verifier` does not.
    fn missed(&self, verifier: usize, reference: usize) -> impl Iterator<Item = usize> {
        self.indexes().filter(move |owner| self.trusts[reference][*owner] && !self.trusts[verifier][*owner])
    }

    fn effort(&self, reference: usize) -> Effort {
        let trusted = &self.trusts[reference];
        let ca_files = Vec::from_iter(self.indexes().filter(|index| self.missed(*index, reference).next().is_some()));
        let oldest = |index: usize| self.nodes[index].ca_certificates.iter().map(|ca| ca.not_before).min();
        let replaced_certificates = trusted.iter().filter(|is_trusted| !**is_trusted).count();
        Effort {
            replaced_files: ca_files.len() + replaced_certificates,
            moved_members: ca_files.iter().filter(|index| self.is_serving[**index] && !trusted[**index]).count(),
            restores_older_ca: ca_files.iter().any(|index| oldest(reference) < oldest(*index)),
            agreeing_members: Reverse(self.trusts.iter().filter(|row| *row == trusted).count()),
            replaced_certificates,
        }
    }

    /// Returns the CA that should issue new certificates: the newest one in use. Returns `None` unless the CA file of
    /// `reference` contains it, because a new certificate alone would not be accepted then.
    fn issuer(&self, reference: usize) -> Option<&'a Certificate> {
        let ca_certificates = &self.nodes[reference].ca_certificates;
        let trusted = self.indexes().filter(|owner| self.trusts[reference][*owner]);
        let paths =
            trusted.map(|owner| build_path(&self.nodes[owner].presented_chain, ca_certificates, self.window.now));
        let issuers = paths.filter_map(|path| path.certificates.get(1).copied());
        issuers.max_by_key(|issuer| issuer.not_before).filter(|issuer| ca_certificates.contains(issuer))
    }

    /// Validates a chain. An unknown issuer whose certificate another member sends is a missing intermediate.
    fn chain_errors(&self, owner: &ParsedTlsFiles, verifier: &ParsedTlsFiles) -> Vec<CertError> {
        let mut errors = validate_chain(&owner.presented_chain, &verifier.ca_certificates, self.window.now);
        if let Some(CertError::UnknownAuthority { certificate, issuer }) = errors.first().cloned() {
            let sent_by_all = self.nodes.iter().flat_map(|node| &node.presented_chain);
            let completed = Vec::from_iter(owner.presented_chain.iter().chain(sent_by_all).cloned());
            if build_path(&completed, &verifier.ca_certificates, self.window.now).is_trusted {
                errors[0] = CertError::MissingIntermediate { certificate, issuer };
            }
        }
        errors
    }

    /// Reports a CA file that refuses a certificate which the reference trusts.
    fn check_ca_file(&self, verifier: usize, reference: usize) -> Option<CheckFinding> {
        let (own, source, now) = (self.nodes[verifier], self.nodes[reference], self.window.now);
        let missed = Vec::from_iter(self.missed(verifier, reference).map(|owner| self.nodes[owner]));
        let error = trust_error(own, missed.first()?, now)?;
        let root = *build_path(&missed.first()?.presented_chain, &source.ca_certificates, now).certificates.last()?;
        let has_foreign_certificate = !self.trusts[reference][verifier];
        let same_name = own.ca_certificates.iter().find(|ca| ca.subject == root.subject && *ca != root);
        let check_id = match error {
            CertError::Expired { .. } => "ca-file-expired",
            _ if same_name.is_some() && !own.ca_certificates.contains(root) => "ca-file-has-same-name",
            _ if self.trusts[verifier].contains(&true) => "certificate-distrusted",
            _ => "ca-file-rejects-cluster",
        };
        let rejected = format_name_list(&Vec::from_iter(missed.iter().map(|node| node.files.node.as_str())));
        let ca_file = own.files.effective_ca_file();
        let both_files = [&own.ca_certificates[..], &source.ca_certificates].concat();
        let name_all = |cas: &mut dyn Iterator<Item = &Certificate>| {
            format_name_list(&Vec::from_iter(cas.map(|ca| name_ca(ca, &both_files))))
        };
        let mut finding = own
            .files
            .finding(check_id)
            .with_value("path", &ca_file.path, CaptureType::Path)
            .with_value("peer", &source.files.node, CaptureType::Node)
            .with_text("rejected", &rejected)
            .with_text("needed", &root.subject)
            .with_text("needed_since", valid_since(root))
            .with_text("own_since", same_name.map(valid_since).unwrap_or_default())
            .with_text("contained", name_all(&mut own.ca_certificates.iter()))
            .with_text("reason", &error);
        if has_foreign_certificate {
            let remark = format!(", and they reject its {}", own.files.certificate.path);
            finding = finding.with_text("remark", remark);
        }
        if let (Some(_), Some(original)) = (own.files.separate_ca_file(), source.files.separate_ca_file())
            && !source.uses_public_ca_bundle()
        {
            let is_verifiable = Acceptance::of(&own.chain, &source.ca_certificates, now) == Acceptance::Accepted;
            finding.change = Some(Change::CopyCaFile {
                ca_file: sanitize(&ca_file.path),
                peer: sanitize(&source.files.node),
                source: sanitize(&original.path),
                added: sanitize(&name_all(
                    &mut source.ca_certificates.iter().filter(|ca| !own.ca_certificates.contains(ca)),
                )),
                rejected: sanitize(&rejected),
                certificate: is_verifiable.then(|| sanitize(&own.files.certificate.path)),
            });
        }
        Some(ca_file.cite(finding, 1, &error.to_string()))
    }
}

/// Returns why the CA file of `verifier` does not trust the chain of `owner`. Errors that no other CA file would remove
/// are ignored.
fn trust_error(verifier: &ParsedTlsFiles, owner: &ParsedTlsFiles, now: DateTime<Utc>) -> Option<CertError> {
    let is_about_ca_file = |error: &CertError| match error {
        CertError::Expired { certificate, since } => {
            verifier.ca_certificates.iter().any(|ca| ca.subject == *certificate && ca.not_after == *since)
        }
        _ => Acceptance::of_error(error) == Acceptance::Untrusted,
    };
    validate_chain(&owner.presented_chain, &verifier.ca_certificates, now).into_iter().find(is_about_ca_file)
}

/// Reports a CA rotation that is in progress: some node trusts a root CA that is newer than the oldest root in use.
fn check_ca_rotation(nodes: &[&ParsedTlsFiles], window: ValidityWindow) -> Option<CheckFinding> {
    let root = |node: &ParsedTlsFiles| {
        build_path(&node.presented_chain, &node.ca_certificates, window.now)
            .certificates
            .last()
            .map(|root| (*root).clone())
    };
    let used_roots: Vec<Certificate> = nodes.iter().copied().filter_map(root).collect();
    let trusted_roots = nodes.iter().flat_map(|node| node.ca_certificates.iter().filter(|ca| ca.is_self_signed()));
    // The most recently issued root is taken to be the target of the rotation.
    let newest = trusted_roots.max_by_key(|ca| ca.not_before)?;
    let oldest = used_roots.iter().min_by_key(|ca| ca.not_before)?;
    if newest == oldest {
        return None;
    }
    let names_where = |wanted: bool, predicate: &dyn Fn(&ParsedTlsFiles) -> bool| {
        node_list(nodes.iter().copied().filter(|node| predicate(node) == wanted))
    };
    let has_new = |node: &ParsedTlsFiles| node.ca_certificates.contains(newest);
    let uses_new = |node: &ParsedTlsFiles| root(node).as_ref() == Some(newest);
    let holder = nodes.iter().find(|node| has_new(node))?;
    let mut preparations = Vec::new();
    let untrusting = Vec::from_iter(nodes.iter().copied().filter(|node| !has_new(node)));
    for node in &untrusting {
        let (path, source) = (&node.files.effective_ca_file().path, &holder.files.effective_ca_file().path);
        let text = format!(
            "Append {} to {path}, and keep the old CA. It is in {source} on {}.",
            name_ca(newest, std::slice::from_ref(oldest)),
            holder.files.node
        );
        preparations.push(manual_repair(&[node], &text));
    }
    preparations.push(manual_repair(
        nodes,
        "Run FLUSH SSL. Continue only when every member has loaded both CAs; any garbd needs a restart.",
    ));
    let unchanged = Vec::from_iter(nodes.iter().copied().filter(|node| !uses_new(node)));
    for node in &unchanged {
        preparations.push(match node.files.new_certificate(newest, None, None) {
            Some(change) => repair_on(&[node], change),
            None => manual_repair(&[node], &format!("Install a certificate from '{}'.", newest.subject)),
        });
    }
    preparations.push(manual_repair(nodes, "Run FLUSH SSL again; any garbd needs a restart."));
    let finding = holder.files.finding("certificate-authority-change");
    let finding = CheckFinding { node: node_list(nodes.iter().copied()), preparations, ..finding }
        .with_text("old", name_ca(oldest, std::slice::from_ref(newest)))
        .with_text("new", name_ca(newest, std::slice::from_ref(oldest)))
        .with_value("with", names_where(true, &has_new), CaptureType::Text)
        .with_value("without", names_where(false, &has_new), CaptureType::Text)
        .with_value("changed", names_where(true, &uses_new), CaptureType::Text)
        .with_value("unchanged", names_where(false, &uses_new), CaptureType::Text);
    let (file, line) = holder.locate(|certificate| certificate == newest);
    Some(file.cite(finding, line, &format!("{}, valid from {}", newest.subject, newest.not_before)))
}

fn repair_on(nodes: &[&ParsedTlsFiles], change: Change) -> Repair {
    let nodes = nodes.iter().map(|node| NodeId::new(&node.files.node)).collect();
    Repair { nodes, change, takes_effect: TakesEffect::AtOnce }
}

fn manual_repair(nodes: &[&ParsedTlsFiles], instruction: &str) -> Repair {
    repair_on(nodes, Change::Manual { text: sanitize(instruction), paste: String::new() })
}

fn node_list<'a>(nodes: impl Iterator<Item = &'a ParsedTlsFiles<'a>>) -> NodeList {
    nodes.map(|node| NodeId::new(&node.files.node)).collect()
}

//! Deals with two CAs that have one name, as after a script has created the CA again.
//!
//! A reload adds CAs and removes none, so a running server keeps the CA with which it was started. It checks a certificate
//! without an authority key identifier against that CA, and fails with `certificate signature failure` (seen with Galera
//! 26.4.23 and OpenSSL 3.0).

use chrono::{DateTime, Utc};
use galera_rca_node::certificate::{CertError, Certificate, validate_chain};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

use super::member::Member;
use super::{ParsedTlsFiles, TlsPurpose};
use crate::CheckFinding;
use crate::repair::{Change, SameNameCa};

/// Returns the start of the validity of a CA, which tells it from another one with its name.
pub(super) fn valid_since(ca: &Certificate) -> String {
    ca.not_before.format("%Y-%m-%d %H:%M:%S UTC").to_string()
}

/// Returns the subject of `ca` in quotes, because it contains commas. Its date follows if one of `others` has that subject.
pub(super) fn name_ca(ca: &Certificate, others: &[Certificate]) -> String {
    if others.iter().any(|other| other.subject == ca.subject && other != ca) {
        format!("the '{}' of {}", ca.subject, valid_since(ca))
    } else {
        format!("'{}'", ca.subject)
    }
}

/// Completes the repairs in `findings` for the servers that would still refuse a certificate after their reload.
///
/// `logged` has the verifier and the owner of each certificate that only the logs show to be refused. `reference` has the
/// intended CA file, and `issuer` is the intended CA.
pub(super) fn add_findings(
    findings: &mut Vec<CheckFinding>,
    members: &[Member<'_>],
    logged: &[(usize, usize)],
    (reference, issuer): (&ParsedTlsFiles<'_>, &Certificate),
    now: DateTime<Utc>,
) {
    let fails_signature = |chain: &[Certificate], files: &ParsedTlsFiles<'_>| {
        let errors = validate_chain(chain, &files.ca_certificates, now);
        errors.iter().any(|error| matches!(error, CertError::BadSignature { .. }))
    };
    let mut ambiguous = Vec::new();
    for member in members {
        let Some(files) = &member.group else { continue };
        let is_right = validate_chain(&files.chain, &reference.ca_certificates, now).is_empty();
        if is_right && files.chain.first().is_some_and(|leaf| !leaf.identifies_issuer && leaf.issuer == issuer.subject)
        {
            ambiguous.push((member.name, files));
        }
    }

    // A plan restarts garbd, which then has no former CA.
    let mut holders = Vec::new();
    for (index, member) in members.iter().enumerate().filter(|(_, own)| own.is_running() && !own.is_arbitrator) {
        let Some(own) = &member.group else { continue };
        let is_in_file =
            !member.has_newer_ca_file() && ambiguous.iter().any(|(_, other)| fails_signature(&other.chain, own));
        // A server that still has a certificate from the former CA has that CA too.
        let is_presented = member.outdated_chain().is_some_and(|chain| fails_signature(chain, reference));
        let is_logged = member.may_have_older_files()
            && logged.iter().any(|(verifier, owner)| {
                [*verifier, *owner].contains(&index) && members[*verifier].has_refused_signature
            });
        if is_in_file || is_presented || is_logged {
            holders.push(member.name);
        }
    }

    ambiguous.retain(|(name, _)| holders.iter().any(|holder| holder != name));
    if ambiguous.is_empty() {
        return;
    }
    let owners = format_name_list(&Vec::from_iter(ambiguous.iter().map(|(name, _)| *name)));
    for finding in findings.iter_mut().filter(|finding| finding.tls_purpose == Some(TlsPurpose::Group)) {
        let is_on_holder = holders.iter().any(|holder| finding.node.contains(&NodeId::new(holder)));
        if is_on_holder && finding.is_error() && finding.change == Some(Change::ReloadTls) {
            finding.check_id = "tls-former-ca-loaded";
            *finding = std::mem::take(finding).with_text("issuer", &issuer.subject).with_text("owners", &owners);
        }
    }

    let holders = sanitize(&format_name_list(&holders));
    for (_, files) in ambiguous {
        let change = files.files.new_certificate(issuer, None, Some(SameNameCa::Loaded { members: holders.clone() }));
        let finding = files.files.finding("certificate-without-key-identifier");
        let finding = finding.with_text("holders", &holders).with_text("issuer", &issuer.subject);
        findings.push(files.files.certificate.cite(
            CheckFinding { change, ..finding },
            1,
            "no authority key identifier",
        ));
    }
}

//! Checks the TLS files of one node on their own: readability, format, chain, expiry, names, and whether the key
//! matches.

use std::collections::BTreeMap;

use galera_rca_node::certificate::{
    CertError, Certificate, PemError, build_path, certificate_lines, key_matches_certificate, read_certificates,
    read_key, validate_chain,
};
use galera_rca_rules::schema::CaptureType;

use super::same_name::valid_since;
use super::table::Acceptance;
use super::{ParsedTlsFiles, TlsFile, TlsFileSet, ValidityWindow, names};
use crate::finding::CheckFinding;
use crate::repair::{Change, SameNameCa};

/// Returns the findings for one file set. The names are checked only if peers verify the certificate.
pub(super) fn findings(files: &TlsFileSet, window: ValidityWindow) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> = [Some(&files.certificate), files.ca_file.as_ref()]
        .into_iter()
        .flatten()
        .filter_map(|file| pem_error_finding(files, file, read_certificates(file.content.as_deref().ok()?).err()?))
        .collect();
    findings.extend(check_permissions(files));
    findings.extend(
        files.key.as_ref().and_then(|key| pem_error_finding(files, key, read_key(key.content.as_deref().ok()?).err()?)),
    );
    let parsed = if files.lacks_ca() { files.parse_with(Vec::new(), window.now) } else { files.parse(window.now) };
    if let Some(parsed) = parsed {
        // With a CA file, the comparison of all members reports these faults.
        if files.lacks_ca() {
            let mut errors = validate_chain(&parsed.chain, &[], window.now);
            errors.retain(|error| Acceptance::of_error(error) != Acceptance::Untrusted);
            findings.extend(chain_findings(&parsed, &parsed, &errors, None));
            findings.extend(check_expires_soon(&parsed, window));
        }
        if files.verifies_peer() {
            findings.extend(names::check_names(&parsed));
            findings.extend(check_ca_count(&parsed));
        }
        findings.extend(check_key_matches(&parsed));
    }
    findings
}

/// Converts a parse error of `file` into a finding. Returns `None` for an encrypted key whose password is configured.
fn pem_error_finding(files: &TlsFileSet, file: &TlsFile, error: PemError) -> Option<CheckFinding> {
    let (check_id, line) = match error {
        PemError::Encrypted { .. } if files.has_password => return None,
        // This says nothing about the file on the node.
        PemError::DamagedDescription => return None,
        PemError::Encrypted { line } => ("certificate-key-encrypted", line),
        PemError::Unterminated { line } | PemError::NotBase64 { line } | PemError::Invalid { line, .. } => {
            ("certificate-file-damaged", line)
        }
        _ => ("certificate-file-damaged", 1),
    };
    Some(file_finding(files, check_id, file, &error.to_string(), line))
}

/// Builds a finding about one file, citing `line` with `reason` and the setting that names the file.
fn file_finding(files: &TlsFileSet, check_id: &'static str, file: &TlsFile, reason: &str, line: usize) -> CheckFinding {
    let finding = files.finding(check_id).with_value("path", &file.path, CaptureType::Path).with_value(
        "reason",
        reason,
        CaptureType::Text,
    );
    let mut finding = file.cite(finding, line, reason);
    finding.evidence.extend(file.setting_evidence());
    finding
}

/// Reports files that are missing or that the server's user cannot read, and a key that all users can read.
fn check_permissions(files: &TlsFileSet) -> Vec<CheckFinding> {
    let all_files = [Some(&files.certificate), files.key.as_ref(), files.ca_file.as_ref()];
    let unreadable = |file: &TlsFile| match (&file.access_denied, &file.content) {
        (Some(reason), _) => Some(file_finding(files, "certificate-file-denied", file, reason, 1)),
        (None, Err(error)) if !file.needs_privilege() => {
            Some(file_finding(files, "certificate-file-missing", file, &error.message, 1))
        }
        _ => None,
    };
    let mut findings: Vec<CheckFinding> = all_files.into_iter().flatten().filter_map(unreadable).collect();
    let exposed_key = files
        .key
        .as_ref()
        .and_then(|key| Some(file_finding(files, "certificate-key-open", key, key.world_readable.as_ref()?, 1)));
    findings.extend(exposed_key);
    findings
}

/// Returns the ID of the check that reports a verification error, or `None` if the error is not reported.
fn check_id_for(error: &CertError) -> Option<&'static str> {
    Some(match error {
        // Being unable to verify something is not evidence of a problem.
        CertError::NoCertificate | CertError::UncheckedSignature { .. } | CertError::UncheckedConstraints { .. } => {
            return None;
        }
        CertError::Expired { .. } => "certificate-expired",
        CertError::NotYetValid { .. } => "certificate-not-yet-valid",
        CertError::SelfSigned { .. } | CertError::UnknownAuthority { .. } => "certificate-untrusted",
        CertError::MissingIntermediate { .. } | CertError::MissingRoot { .. } => "certificate-chain-incomplete",
        CertError::BadSignature { .. } => "certificate-signature-wrong",
        CertError::NotAnAuthority { .. } | CertError::PathTooLong { .. } => "certificate-issuer-unfit",
        CertError::WrongUsage { .. } => "certificate-usage",
        CertError::WeakKey { .. } | CertError::WeakSignature { .. } => "certificate-weak",
    })
}

/// Returns one finding for each check that the chain of `owner` violates. `errors` are those with the CA file of
/// `verifier`, and `issuer` is the CA whose certificates that file accepts.
pub(super) fn chain_findings(
    owner: &ParsedTlsFiles,
    verifier: &ParsedTlsFiles,
    errors: &[CertError],
    issuer: Option<&Certificate>,
) -> Vec<CheckFinding> {
    let mut by_check: BTreeMap<&'static str, Vec<&CertError>> = BTreeMap::new();
    for error in errors {
        if let Some(check_id) = check_id_for(error) {
            by_check.entry(check_id).or_default().push(error);
        }
    }
    let mut findings = Vec::new();
    for (check_id, errors) in by_check {
        let reasons = Vec::from_iter(errors.iter().map(ToString::to_string));
        let mut finding = owner.files.finding(check_id).with_text("reason", reasons.join("; "));
        if !std::ptr::eq(owner, verifier) {
            finding = finding.with_value("peer", &verifier.files.node, CaptureType::Node);
        }
        for (error, reason) in errors.into_iter().zip(&reasons) {
            let (file, line) = owner.locate(|certificate| Some(certificate.subject.as_str()) == error.certificate());
            finding = file.cite(finding.with_value("path", &file.path, CaptureType::Path), line, reason);
            let is_untrusted = Acceptance::of_error(error) == Acceptance::Untrusted;
            let untrusted_issuer = owner.chain.first().filter(|_| is_untrusted).map(|leaf| leaf.issuer.as_str());
            finding.change = match error {
                CertError::Expired { .. }
                | CertError::SelfSigned { .. }
                | CertError::UnknownAuthority { .. }
                | CertError::BadSignature { .. } => issuer.and_then(|ca| {
                    let has_same_name = untrusted_issuer == Some(&ca.subject);
                    let other_ca = has_same_name.then(|| SameNameCa::Issuer { intended_since: valid_since(ca) });
                    owner.files.new_certificate(ca, untrusted_issuer, other_ca)
                }),
                _ => None,
            };
            if matches!(error, CertError::MissingRoot { .. }) {
                let text =
                    "Append the certificate of the root CA to {authorities}. An intermediate CA alone is not enough.";
                finding.change = Some(Change::Manual { text: finding.render(text), paste: String::new() });
            }
        }
        finding.evidence.extend(owner.files.certificate.setting_evidence());
        findings.push(finding);
    }
    findings
}

fn check_ca_count(parsed: &ParsedTlsFiles) -> Option<CheckFinding> {
    let count = parsed.ca_certificates.len();
    parsed.uses_public_ca_bundle().then(|| {
        let finding =
            parsed.files.finding("certificate-authorities-many").with_value("count", count, CaptureType::Number);
        parsed.files.effective_ca_file().cite(finding, 1, &format!("{count} certificates"))
    })
}

/// Reports the first certificate of the chain that is due for renewal.
pub(super) fn check_expires_soon(parsed: &ParsedTlsFiles, window: ValidityWindow) -> Option<CheckFinding> {
    let path = build_path(&parsed.presented_chain, &parsed.ca_certificates, window.now);
    let expiring = path.certificates.into_iter().filter(|certificate| window.is_expiring(certificate));
    let first = expiring.min_by_key(|certificate| certificate.not_after)?;
    let remaining = match first.not_after - window.now {
        left if left.num_days() > 1 => format!("{} days", left.num_days()),
        left if left.num_hours() > 1 => format!("{} hours", left.num_hours()),
        _ => "less than 2 hours".to_owned(),
    };
    let (file, line) = parsed.locate(|certificate| certificate == first);
    let finding = parsed
        .files
        .finding("certificate-ends-soon")
        .with_value("path", &file.path, CaptureType::Path)
        .with_text("subject", &first.subject)
        .with_text("date", first.not_after.format("%Y-%m-%d %H:%M UTC"))
        .with_text("remaining", remaining);
    Some(file.cite(finding, line, &format!("{} expires at {}", first.subject, first.not_after)))
}

/// Reports a key that does not belong to the first certificate of the file. If it matches a later one, the certificates
/// are in the wrong order.
fn check_key_matches(parsed: &ParsedTlsFiles) -> Option<CheckFinding> {
    let file = parsed.files.key.as_ref()?;
    let key = read_key(file.content.as_deref().ok()?).ok()?;
    let matches_key = |certificate: &Certificate| key_matches_certificate(certificate, &key);
    if matches_key(parsed.chain.first()?) != Some(false) {
        return None;
    }
    let matching_index = parsed.chain.iter().position(|certificate| matches_key(certificate) == Some(true));
    let check_id = if matching_index.is_some() { "certificate-order" } else { "certificate-key-mismatch" };
    let leaf = parsed.chain.first()?;
    let reason = format!(
        "a key of type {}; {} contains a different public key, of type {}",
        key.key_type, leaf.subject, leaf.key
    );
    let finding = file_finding(parsed.files, check_id, file, &reason, 1);
    let line = certificate_lines(parsed.files.certificate.content.as_deref().unwrap_or_default());
    let line = line.get(matching_index.unwrap_or_default()).copied().unwrap_or(1);
    let subject = &parsed.chain[matching_index.unwrap_or_default()].subject;
    Some(parsed.files.certificate.cite(finding.with_value("subject", subject, CaptureType::Text), line, subject))
}

impl ParsedTlsFiles<'_> {
    /// Returns the file and line of the first certificate that satisfies `predicate`, searching the certificate file
    /// and then the CA file. Falls back to line 1 of the certificate file.
    pub(super) fn locate(&self, predicate: impl Fn(&Certificate) -> bool) -> (&TlsFile, usize) {
        let within = |file: &'_ TlsFile, certificates: &[Certificate]| {
            let lines = certificate_lines(file.content.as_deref().unwrap_or_default());
            certificates.iter().position(&predicate).and_then(|index| lines.get(index).copied())
        };
        let (certificate_file, ca_file) = (&self.files.certificate, self.files.effective_ca_file());
        match (within(certificate_file, &self.chain), within(ca_file, &self.ca_certificates)) {
            (Some(line), _) => (certificate_file, line),
            (None, Some(line)) => (ca_file, line),
            (None, None) => (certificate_file, 1),
        }
    }
}

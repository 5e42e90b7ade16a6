//! Validates a certificate chain as OpenSSL would, and lists the problems in the order in which they should be fixed.

use chrono::{DateTime, Utc};

use super::Certificate;
use super::chain::{CertPath, build_path};
use super::error::{CertError, TlsRole};

/// Validates the chain that a node sends, with its own certificate first, against the CA bundle of a peer. An empty
/// result means that OpenSSL accepts the chain in both TLS roles.
///
/// If `socket.ssl_ca` is not set, Galera uses the `socket.ssl_cert` file as the bundle.
pub fn validate_chain(chain: &[Certificate], ca_bundle: &[Certificate], now: DateTime<Utc>) -> Vec<CertError> {
    let Some(leaf) = chain.first() else { return vec![CertError::NoCertificate] };
    let path = build_path(chain, ca_bundle, now);
    let mut errors = Vec::new();
    errors.extend(check_trust_anchor(&path, ca_bundle));
    for certificate in &path.certificates {
        errors.extend(check_validity_period(certificate, now));
    }
    errors.extend(check_signatures(&path));
    errors.extend([TlsRole::Client, TlsRole::Server].iter().filter_map(|role| check_usage(leaf, &path, *role)));
    errors.extend(check_ca_constraints(&path));
    // The owner's OpenSSL refuses to load a weak certificate even if the path does not need it.
    let unused = chain.iter().filter(|certificate| !path.certificates.contains(certificate));
    for certificate in path.certificates.iter().copied().chain(unused) {
        errors.extend(check_strength(certificate));
    }
    errors
}

/// Returns why the path does not end at a root in the CA bundle, or `None` if it does.
fn check_trust_anchor(path: &CertPath, ca_bundle: &[Certificate]) -> Option<CertError> {
    let last = path.certificates.last().filter(|_| !path.is_trusted)?;
    let (certificate, issuer) = (last.subject.clone(), last.issuer.clone());
    let ends_self_signed = last.is_self_signed();
    let is_in_bundle = |name: &String| ca_bundle.iter().any(|ca| ca.details.subject == *name);
    Some(match path.certificates.len() {
        1 if ends_self_signed => CertError::SelfSigned { certificate },
        _ if ends_self_signed => {
            CertError::UnknownAuthority { certificate: path.certificates[0].subject.clone(), issuer }
        }
        length if length > path.sent_len => CertError::MissingRoot { certificate, issuer },
        _ if last.details.issuer_info.issuer_of_issuer.as_ref().is_some_and(is_in_bundle) => {
            CertError::MissingIntermediate { certificate, issuer }
        }
        _ => CertError::UnknownAuthority { certificate, issuer },
    })
}

fn check_validity_period(certificate: &Certificate, now: DateTime<Utc>) -> Option<CertError> {
    let subject = || certificate.subject.clone();
    if now > certificate.not_after {
        return Some(CertError::Expired { certificate: subject(), since: certificate.not_after });
    }
    (now < certificate.not_before)
        .then(|| CertError::NotYetValid { certificate: subject(), from: certificate.not_before })
}

/// Verifies each certificate against the next one in the path. The root's self-signature proves nothing and is skipped.
fn check_signatures(path: &CertPath) -> Vec<CertError> {
    let pairs = path.certificates.windows(2);
    pairs.filter_map(|pair| check_signature(pair[0], pair[1])).collect()
}

fn check_signature(certificate: &Certificate, issuer: &Certificate) -> Option<CertError> {
    let subject = certificate.subject.clone();
    match certificate.is_signed_by(issuer) {
        Some(true) => None,
        Some(false) => Some(CertError::BadSignature { certificate: subject, issuer: issuer.subject.clone() }),
        None => Some(CertError::UncheckedSignature { certificate: subject, algorithm: certificate.signature.clone() }),
    }
}

fn check_usage(leaf: &Certificate, path: &CertPath, role: TlsRole) -> Option<CertError> {
    let restricting_ca = path.certificates.iter().skip(1).find(|issuer| !issuer.details.extended_roles.contains(&role));
    let offending = if leaf.roles.contains(&role) { restricting_ca.copied()? } else { leaf };
    Some(CertError::WrongUsage { certificate: offending.subject.clone(), role })
}

fn check_ca_constraints(path: &CertPath) -> Vec<CertError> {
    let mut errors = Vec::new();
    let mut intermediates: u32 = 0;
    for issuer in path.certificates.iter().skip(1) {
        let certificate = issuer.subject.clone();
        let info = &issuer.details.issuer_info;
        // OpenSSL accepts a CA without basic constraints only as the root.
        if !issuer.is_ca || !(info.has_basic_constraints || issuer.is_self_signed()) {
            errors.push(CertError::NotAnAuthority { certificate });
        } else if info.path_length.is_some_and(|max| intermediates > max) {
            errors.push(CertError::PathTooLong { certificate });
        } else if info.has_name_constraints {
            errors.push(CertError::UncheckedConstraints { certificate });
        }
        intermediates += u32::from(issuer.details.issuer != issuer.details.subject);
    }
    errors
}

fn check_strength(certificate: &Certificate) -> Option<CertError> {
    let subject = certificate.subject.clone();
    if certificate.key.is_weak() {
        return Some(CertError::WeakKey { certificate: subject, key: certificate.key });
    }
    (certificate.signature.is_weak() && !certificate.is_self_signed())
        .then(|| CertError::WeakSignature { certificate: subject, algorithm: certificate.signature.clone() })
}

//! Judges the claims of `verify` about TLS files with the checks that also judge a collection.

use chrono::{DateTime, Utc};
use galera_rca_node::certificate::{
    CertError, Certificate, PemError, key_matches_certificate, read_certificates, read_key, validate_chain,
};
use galera_rca_rules::claim::NodeClaim;

use super::table::Acceptance;
use super::{TlsFile, TlsFileSet};

/// The facts that `verify` has gathered for one node.
pub struct LiveTls {
    pub files: TlsFileSet,
    /// The files of the other nodes on the same host.
    pub neighbors: Vec<TlsFileSet>,
    /// The group ports of the cluster, including that of the node itself.
    pub ports: Vec<ProbedPort>,
    /// The server has run since before its CA file was changed, and has logged the fault after that change.
    pub may_have_older_ca_file: bool,
}

/// The result of a handshake in which the node's certificate was offered.
pub struct ProbedPort {
    pub address: String,
    /// Whether the member runs on this host, so that its files on disk are known.
    pub is_local: bool,
    /// The certificates that it presented. Empty if it did not answer with TLS.
    pub chain: Vec<Certificate>,
    /// Whether it accepted the node's certificate, if the handshake got that far.
    pub has_accepted: Option<bool>,
}

/// Whether the fault that a claim names is present, with the reason as a clause. The reason is not escaped.
#[derive(Debug, PartialEq, Eq)]
pub enum Judgment {
    Present(String),
    Absent(String),
    Unknown(String),
}

impl LiveTls {
    /// Judges a claim about a certificate or a key at the time `now`.
    pub fn judge(&self, claim: NodeClaim, now: DateTime<Utc>) -> Judgment {
        let key = self.files.key.as_ref().unwrap_or(&self.files.certificate);
        let judgment = match claim {
            NodeClaim::CertificateMalformed => judge_format(&self.files.certificate, read_certificates),
            NodeClaim::KeyMalformed => judge_format(key, read_key),
            NodeClaim::KeyEncrypted => self.judge_password(key),
            NodeClaim::KeyMismatch => self.judge_key_pair(key),
            _ => self.judge_handshakes(claim, now),
        };
        judgment.unwrap_or_else(|unknown| unknown)
    }

    fn judge_password(&self, key: &TlsFile) -> Result<Judgment, Judgment> {
        let path = &key.path;
        Ok(match (read_key(content(key)?), self.files.has_password) {
            (Err(PemError::Encrypted { .. }), false) => {
                Judgment::Present(format!("{path} is encrypted, and socket.ssl_password_file is not set"))
            }
            (Err(PemError::Encrypted { .. }), true) => Judgment::Absent(format!("{path} has a password file")),
            _ => Judgment::Absent(format!("{path} is not encrypted")),
        })
    }

    fn judge_key_pair(&self, key: &TlsFile) -> Result<Judgment, Judgment> {
        let certificate = &self.files.certificate;
        let (chain, private_key) = (parse(certificate, read_certificates)?, parse(key, read_key)?);
        Ok(match chain.first().and_then(|leaf| key_matches_certificate(leaf, &private_key)) {
            Some(true) => Judgment::Absent(format!("{} matches {}", key.path, certificate.path)),
            Some(false) => Judgment::Present(format!("{} does not match {}", key.path, certificate.path)),
            None => Judgment::Unknown(format!("{} has a key type that cannot be compared", key.path)),
        })
    }

    /// Looks for the fault in the node's row and column of the table of who accepts whom.
    fn judge_handshakes(&self, claim: NodeClaim, now: DateTime<Utc>) -> Result<Judgment, Judgment> {
        let (certificate, ca_file) = (&self.files.certificate.path, &self.files.effective_ca_file().path);
        parse(&self.files.certificate, read_certificates)?;
        let own = self.files.parse(now).ok_or_else(|| Judgment::Unknown(format!("{ca_file} cannot be read")))?;
        let neighbors = Vec::from_iter(self.neighbors.iter().filter_map(|files| files.parse(now)));
        let is_about_trust = claim == NodeClaim::CertificateUntrusted;
        let mut handshakes = vec![(certificate.clone(), &own.presented_chain, &own)];
        for neighbor in neighbors.iter().filter(|_| is_about_trust) {
            handshakes.push((certificate.clone(), &own.presented_chain, neighbor));
            handshakes.push((neighbor.files.certificate.path.clone(), &neighbor.presented_chain, &own));
        }
        for port in &self.ports {
            handshakes.push((format!("the certificate that {} has loaded", port.address), &port.chain, &own));
        }
        for (owner, chain, verifier) in handshakes {
            let errors = validate_chain(chain, &verifier.ca_certificates, now);
            if let Some(error) = errors.iter().find(|error| claim_of(error) == Some(claim)) {
                let ca_file = &verifier.files.effective_ca_file().path;
                return Ok(Judgment::Present(format!("verification of {owner} against {ca_file} failed: {error}")));
            }
        }
        let result = format!("{certificate} and {ca_file} do not have this fault");
        let is_valid = Acceptance::of(&own.presented_chain, &own.ca_certificates, now) == Acceptance::Accepted;
        if let Some(port) = self.ports.iter().find(|port| is_valid && port.has_accepted == Some(false)) {
            let reason = format!("{} refuses {certificate}, although {ca_file} verifies it", port.address);
            return Ok(if is_about_trust { Judgment::Present(reason) } else { Judgment::Unknown(reason) });
        }
        Ok(match self.ports.iter().find(|port| is_valid && !port.is_local && port.has_accepted.is_none()) {
            Some(port) if is_about_trust => {
                Judgment::Unknown(format!("{result}, but {} could not be tested", port.address))
            }
            _ if self.may_have_older_ca_file => {
                Judgment::Unknown(format!("{result}, but the server may not have reloaded them"))
            }
            _ => Judgment::Absent(result),
        })
    }
}

/// Returns the claim that an error confirms.
fn claim_of(error: &CertError) -> Option<NodeClaim> {
    Some(match error {
        CertError::NoCertificate | CertError::UncheckedSignature { .. } | CertError::UncheckedConstraints { .. } => {
            return None;
        }
        CertError::Expired { .. } => NodeClaim::CertificateExpired,
        CertError::NotYetValid { .. } => NodeClaim::CertificateNotYetValid,
        CertError::WrongUsage { .. } => NodeClaim::CertificateWrongUsage,
        CertError::WeakKey { .. } | CertError::WeakSignature { .. } => NodeClaim::CertificateWeak,
        _ => NodeClaim::CertificateUntrusted,
    })
}

fn judge_format<T>(file: &TlsFile, read: fn(&[u8]) -> Result<T, PemError>) -> Result<Judgment, Judgment> {
    Ok(match read(content(file)?) {
        // An encrypted key is intact. It only cannot be decrypted here.
        Ok(_) | Err(PemError::Encrypted { .. }) => Judgment::Absent(format!("{} is valid", file.path)),
        Err(error) => Judgment::Present(format!("{}: {error}", file.path)),
    })
}

fn content(file: &TlsFile) -> Result<&[u8], Judgment> {
    file.content.as_deref().map_err(|error| Judgment::Unknown(format!("{}: {error}", file.path)))
}

fn parse<T>(file: &TlsFile, read: fn(&[u8]) -> Result<T, PemError>) -> Result<T, Judgment> {
    read(content(file)?).map_err(|error| Judgment::Unknown(format!("{}: {error}", file.path)))
}

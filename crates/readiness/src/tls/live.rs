//! Decides conditions about TLS from the files of a host, with the checks that also judge a collection.

use chrono::{DateTime, Utc};
use galera_rca_node::certificate::{
    CertError, PemError, key_matches_certificate, read_certificates, read_key, validate_chain,
};
use galera_rca_rules::tables::TlsAspect;

use super::table::Acceptance;
use super::{TlsFile, TlsFileSet};
use crate::conditions::Decision;

/// The facts that `verify` has gathered for one node.
pub(crate) struct LiveTls {
    pub files: TlsFileSet,
    /// The files of the other nodes on the same host.
    pub neighbors: Vec<TlsFileSet>,
    /// The address of a member whose files are on another host, if there is one.
    pub remote_member: Option<String>,
    /// Whether the running server may have other files in memory than on disk.
    pub may_have_older_files: bool,
}

impl LiveTls {
    /// Decides an aspect of a certificate or a key at the time `now`.
    pub(crate) fn decide(&self, aspect: TlsAspect, now: DateTime<Utc>) -> Decision {
        let key = self.files.key.as_ref().unwrap_or(&self.files.certificate);
        let decision = match aspect {
            TlsAspect::CertificateFormat => judge_format(&self.files.certificate, read_certificates),
            TlsAspect::KeyFormat => judge_format(key, read_key),
            TlsAspect::KeyPassword => self.judge_password(key),
            TlsAspect::KeyPair => self.judge_key_pair(key),
            _ => self.judge_handshakes(aspect, now),
        };
        decision.unwrap_or_else(|unknown| unknown)
    }

    fn judge_password(&self, key: &TlsFile) -> Result<Decision, Decision> {
        let path = &key.path;
        Ok(match (read_key(content(key)?), self.files.has_password) {
            (Err(PemError::Encrypted { .. }), false) => {
                Decision::Unmet(format!("{path} is encrypted, and socket.ssl_password_file is not set"))
            }
            (Err(PemError::Encrypted { .. }), true) => Decision::Met(format!("{path} has a password file")),
            _ => Decision::Met(format!("{path} is not encrypted")),
        })
    }

    fn judge_key_pair(&self, key: &TlsFile) -> Result<Decision, Decision> {
        let certificate = &self.files.certificate;
        let (chain, private_key) = (parse(certificate, read_certificates)?, parse(key, read_key)?);
        Ok(match chain.first().and_then(|leaf| key_matches_certificate(leaf, &private_key)) {
            Some(true) => Decision::Met(format!("{} matches {}", key.path, certificate.path)),
            Some(false) => Decision::Unmet(format!("{} does not match {}", key.path, certificate.path)),
            None => Decision::Unknown(format!("{} has a key type that cannot be compared", key.path)),
        })
    }

    /// Looks for the fault in the node's row and column of the table of who accepts whom.
    fn judge_handshakes(&self, aspect: TlsAspect, now: DateTime<Utc>) -> Result<Decision, Decision> {
        let (certificate, ca_file) = (&self.files.certificate.path, &self.files.effective_ca_file().path);
        parse(&self.files.certificate, read_certificates)?;
        let own = self.files.parse(now).ok_or_else(|| Decision::Unknown(format!("{ca_file} cannot be read")))?;
        let neighbors = Vec::from_iter(self.neighbors.iter().filter_map(|files| files.parse(now)));
        let is_about_trust = aspect == TlsAspect::Trust;
        let mut handshakes = vec![(certificate.clone(), &own.presented_chain, &own)];
        for neighbor in neighbors.iter().filter(|_| is_about_trust) {
            handshakes.push((certificate.clone(), &own.presented_chain, neighbor));
            handshakes.push((neighbor.files.certificate.path.clone(), &neighbor.presented_chain, &own));
        }
        for (owner, chain, verifier) in handshakes {
            let errors = validate_chain(chain, &verifier.ca_certificates, now);
            if let Some(error) = errors.iter().find(|error| aspect_of(error) == Some(aspect)) {
                let ca_file = &verifier.files.effective_ca_file().path;
                return Ok(Decision::Unmet(format!("verification of {owner} against {ca_file} failed: {error}")));
            }
        }
        let result = format!("{certificate} and {ca_file} do not have this fault");
        let is_valid = Acceptance::of(&own.presented_chain, &own.ca_certificates, now) == Acceptance::Accepted;
        Ok(match &self.remote_member {
            Some(address) if is_valid && is_about_trust => {
                Decision::Unknown(format!("{result}, but only 'galera-rca verify --ssh' reads the files of {address}"))
            }
            _ if self.may_have_older_files => {
                Decision::Unknown(format!("{result}, but the server may not have reloaded them"))
            }
            _ => Decision::Met(result),
        })
    }
}

/// Returns the aspect that an error concerns.
fn aspect_of(error: &CertError) -> Option<TlsAspect> {
    Some(match error {
        CertError::NoCertificate | CertError::UncheckedSignature { .. } | CertError::UncheckedConstraints { .. } => {
            return None;
        }
        CertError::Expired { .. } => TlsAspect::Expiry,
        CertError::NotYetValid { .. } => TlsAspect::ValidityStart,
        CertError::WrongUsage { .. } => TlsAspect::Usage,
        CertError::WeakKey { .. } | CertError::WeakSignature { .. } => TlsAspect::Strength,
        _ => TlsAspect::Trust,
    })
}

fn judge_format<T>(file: &TlsFile, read: fn(&[u8]) -> Result<T, PemError>) -> Result<Decision, Decision> {
    Ok(match read(content(file)?) {
        // An encrypted key is intact. It only cannot be decrypted here.
        Ok(_) | Err(PemError::Encrypted { .. }) => Decision::Met(format!("{} is valid", file.path)),
        Err(error) => Decision::Unmet(format!("{}: {error}", file.path)),
    })
}

fn content(file: &TlsFile) -> Result<&[u8], Decision> {
    file.content.as_deref().map_err(|error| Decision::Unknown(format!("{}: {error}", file.path)))
}

fn parse<T>(file: &TlsFile, read: fn(&[u8]) -> Result<T, PemError>) -> Result<T, Decision> {
    read(content(file)?).map_err(|error| Decision::Unknown(format!("{}: {error}", file.path)))
}

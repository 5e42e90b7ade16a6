//! The problems that validating a certificate chain can find.

use std::fmt;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use super::{KeyType, SignatureAlgorithm};

/// The role of a node in a TLS connection. A Galera node needs both, because it opens and accepts connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TlsRole {
    Client,
    Server,
}

impl fmt::Display for TlsRole {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        out.write_str(match self {
            TlsRole::Client => "client",
            TlsRole::Server => "server",
        })
    }
}

/// A reason why a peer may reject a certificate chain. The `certificate` fields hold the subject of the affected
/// certificate.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertError {
    /// The chain is empty.
    #[error("no certificate was found")]
    NoCertificate,
    #[error("{certificate} expired at {since}")]
    Expired { certificate: String, since: DateTime<Utc> },
    #[error("{certificate} is not valid before {from}")]
    NotYetValid { certificate: String, from: DateTime<Utc> },
    /// The node's certificate is self-signed and is not in the CA bundle.
    #[error("{certificate} is self-signed and not in the CA bundle")]
    SelfSigned { certificate: String },
    /// The issuer is in neither the chain nor the CA bundle. It is a different CA or an omitted intermediate.
    #[error("{certificate} was issued by {issuer}, which is not in the CA bundle")]
    UnknownAuthority { certificate: String, issuer: String },
    /// The issuer is missing, and the certificate's authority key identifier shows that a CA in the bundle issued it.
    #[error("{certificate} was issued by {issuer}, whose certificate is missing from the chain")]
    MissingIntermediate { certificate: String, issuer: String },
    /// The bundle contains an intermediate CA but not its root. OpenSSL requires the complete path.
    #[error("{certificate} is in the CA bundle, but its issuer {issuer} is not")]
    MissingRoot { certificate: String, issuer: String },
    /// The issuer's key does not verify the signature, for example because the CA was recreated under the same name.
    #[error("{certificate} was not signed with the key of the available {issuer} certificate")]
    BadSignature { certificate: String, issuer: String },
    /// The signature algorithm is not supported by this tool. The certificate may well be valid.
    #[error("the signature of {certificate} ({algorithm}) cannot be verified by galera-rca")]
    UncheckedSignature { certificate: String, algorithm: SignatureAlgorithm },
    /// The CA restricts the names in its certificates. They may well be within those limits.
    #[error("the name constraints of {certificate} cannot be verified by galera-rca")]
    UncheckedConstraints { certificate: String },
    #[error("{certificate} issued another certificate, but is not a CA")]
    NotAnAuthority { certificate: String },
    #[error("the chain exceeds the path length limit of {certificate}")]
    PathTooLong { certificate: String },
    #[error("{certificate} is not valid for TLS {role} use")]
    WrongUsage { certificate: String, role: TlsRole },
    /// Rejected at OpenSSL security level 2, the default on Debian and Ubuntu and since OpenSSL 3.2.
    #[error("{certificate} has a weak key ({key})")]
    WeakKey { certificate: String, key: KeyType },
    #[error("{certificate} has a weak signature ({algorithm})")]
    WeakSignature { certificate: String, algorithm: SignatureAlgorithm },
}

impl CertError {
    /// Returns the subject of the affected certificate, or `None` if there is no certificate.
    pub fn certificate(&self) -> Option<&str> {
        match self {
            CertError::NoCertificate => None,
            CertError::Expired { certificate, .. }
            | CertError::NotYetValid { certificate, .. }
            | CertError::SelfSigned { certificate }
            | CertError::UnknownAuthority { certificate, .. }
            | CertError::MissingIntermediate { certificate, .. }
            | CertError::MissingRoot { certificate, .. }
            | CertError::BadSignature { certificate, .. }
            | CertError::UncheckedSignature { certificate, .. }
            | CertError::UncheckedConstraints { certificate }
            | CertError::NotAnAuthority { certificate }
            | CertError::PathTooLong { certificate }
            | CertError::WrongUsage { certificate, .. }
            | CertError::WeakKey { certificate, .. }
            | CertError::WeakSignature { certificate, .. } => Some(certificate),
        }
    }

    /// Returns whether a peer with default OpenSSL settings rejects the connection because of this problem.
    pub fn is_fatal(&self) -> bool {
        !matches!(self, CertError::UncheckedSignature { .. } | CertError::UncheckedConstraints { .. })
    }
}

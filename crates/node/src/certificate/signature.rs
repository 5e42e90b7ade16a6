//! Identifies the signature algorithm of a certificate, and whether OpenSSL considers it too weak.

use std::fmt;

use strum::{EnumIter, IntoEnumIterator};

/// The algorithm that a certificate was signed with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignatureAlgorithm {
    pub(super) method: SignatureScheme,
    pub(super) digest: DigestAlgorithm,
}

/// The public key scheme of a signature.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumIter)]
pub(crate) enum SignatureScheme {
    Rsa,
    RsaPss,
    Ecdsa,
    Ed25519,
    Ed448,
    Other,
}

/// The hash function of a signature.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumIter)]
pub(crate) enum DigestAlgorithm {
    Md5,
    Sha1,
    Sha224,
    Sha256,
    Sha384,
    Sha512,
    /// The hash function is built into the scheme, or is unknown.
    None,
}

/// The OIDs of signature algorithms from RFC 3279, 4055, 5758 and 8410.
const ALGORITHMS: [(&str, SignatureScheme, DigestAlgorithm); 13] = [
    ("1.2.840.113549.1.1.4", SignatureScheme::Rsa, DigestAlgorithm::Md5),
    ("1.2.840.113549.1.1.5", SignatureScheme::Rsa, DigestAlgorithm::Sha1),
    ("1.2.840.113549.1.1.14", SignatureScheme::Rsa, DigestAlgorithm::Sha224),
    ("1.2.840.113549.1.1.11", SignatureScheme::Rsa, DigestAlgorithm::Sha256),
    ("1.2.840.113549.1.1.12", SignatureScheme::Rsa, DigestAlgorithm::Sha384),
    ("1.2.840.113549.1.1.13", SignatureScheme::Rsa, DigestAlgorithm::Sha512),
    ("1.2.840.10045.4.1", SignatureScheme::Ecdsa, DigestAlgorithm::Sha1),
    ("1.2.840.10045.4.3.1", SignatureScheme::Ecdsa, DigestAlgorithm::Sha224),
    ("1.2.840.10045.4.3.2", SignatureScheme::Ecdsa, DigestAlgorithm::Sha256),
    ("1.2.840.10045.4.3.3", SignatureScheme::Ecdsa, DigestAlgorithm::Sha384),
    ("1.2.840.10045.4.3.4", SignatureScheme::Ecdsa, DigestAlgorithm::Sha512),
    ("1.3.101.112", SignatureScheme::Ed25519, DigestAlgorithm::None),
    ("1.3.101.113", SignatureScheme::Ed448, DigestAlgorithm::None),
];

const RSA_PSS_OID: &str = "1.2.840.113549.1.1.10";

impl SignatureAlgorithm {
    /// Looks up an algorithm by its OID. `pss_digest` is the OID of the hash function, which only RSA-PSS specifies
    /// separately.
    pub(super) fn from_oid(oid: &str, pss_digest: Option<&str>) -> Self {
        if oid == RSA_PSS_OID {
            let digest = match pss_digest {
                Some("2.16.840.1.101.3.4.2.1") => DigestAlgorithm::Sha256,
                Some("2.16.840.1.101.3.4.2.2") => DigestAlgorithm::Sha384,
                Some("2.16.840.1.101.3.4.2.3") => DigestAlgorithm::Sha512,
                Some("1.3.14.3.2.26") => DigestAlgorithm::Sha1,
                _ => DigestAlgorithm::None,
            };
            return Self { method: SignatureScheme::RsaPss, digest };
        }
        let entry = ALGORITHMS.iter().find(|(known_oid, _, _)| *known_oid == oid);
        entry.map_or(Self { method: SignatureScheme::Other, digest: DigestAlgorithm::None }, |(_, method, digest)| {
            Self { method: *method, digest: *digest }
        })
    }

    /// Parses the text that `Display` writes.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let with_each_digest = |method| DigestAlgorithm::iter().map(move |digest| Self { method, digest });
        SignatureScheme::iter().flat_map(with_each_digest).find(|algorithm| algorithm.to_string() == text)
    }

    /// Returns whether OpenSSL 3 rejects the algorithm at every security level above 0.
    pub(crate) fn is_weak(&self) -> bool {
        matches!(self.digest, DigestAlgorithm::Md5 | DigestAlgorithm::Sha1)
    }
}

impl fmt::Display for SignatureAlgorithm {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        let method = match self.method {
            SignatureScheme::Rsa => "RSA",
            SignatureScheme::RsaPss => "RSA-PSS",
            SignatureScheme::Ecdsa => "ECDSA",
            SignatureScheme::Ed25519 => "Ed25519",
            SignatureScheme::Ed448 => "Ed448",
            SignatureScheme::Other => "an unknown algorithm",
        };
        let digest = match self.digest {
            DigestAlgorithm::Md5 => " with MD5",
            DigestAlgorithm::Sha1 => " with SHA-1",
            DigestAlgorithm::Sha224 => " with SHA-224",
            DigestAlgorithm::Sha256 => " with SHA-256",
            DigestAlgorithm::Sha384 => " with SHA-384",
            DigestAlgorithm::Sha512 => " with SHA-512",
            DigestAlgorithm::None => "",
        };
        write!(out, "{method}{digest}")
    }
}

//! Identifies the algorithm and size of a key, and whether OpenSSL considers it too weak.

use std::fmt;

/// The algorithm of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyKind {
    Rsa,
    /// An elliptic curve key with the common name of its curve, for example `P-256`.
    Ec(&'static str),
    Ed25519,
    Ed448,
    Dsa,
    /// Any other algorithm, including post-quantum ones.
    Other,
}

/// The algorithm and size of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyType {
    pub kind: KeyKind,
    /// Size in bits as OpenSSL counts it, or 0 if it is unknown.
    pub bits: usize,
}

/// The known curves, as `(OID, name, size in bits)`.
const CURVES: [(&str, &str, usize); 10] = [
    ("1.2.840.10045.3.1.7", "P-256", 256),
    ("1.3.132.0.34", "P-384", 384),
    ("1.3.132.0.35", "P-521", 521),
    ("1.3.132.0.33", "P-224", 224),
    ("1.2.840.10045.3.1.1", "P-192", 192),
    ("1.3.132.0.10", "secp256k1", 256),
    ("1.3.36.3.3.2.8.1.1.7", "brainpoolP256r1", 256),
    ("1.3.36.3.3.2.8.1.1.11", "brainpoolP384r1", 384),
    ("1.3.36.3.3.2.8.1.1.13", "brainpoolP512r1", 512),
    ("1.2.156.10197.1.301", "SM2", 256),
];

impl KeyType {
    const ED25519: KeyType = KeyType { kind: KeyKind::Ed25519, bits: 256 };
    const ED448: KeyType = KeyType { kind: KeyKind::Ed448, bits: 456 };
    const DSA: KeyType = KeyType { kind: KeyKind::Dsa, bits: 0 };
    pub(super) const OTHER: KeyType = KeyType { kind: KeyKind::Other, bits: 0 };

    /// Returns the type of an RSA key with this big-endian modulus.
    pub(super) fn rsa(modulus: &[u8]) -> Self {
        let significant = strip_leading_zeros(modulus);
        let unused = significant.first().map_or(0, |byte| byte.leading_zeros() as usize);
        KeyType { kind: KeyKind::Rsa, bits: significant.len() * 8 - unused }
    }

    /// Returns the type of an EC key on the curve with this OID.
    pub(super) fn from_curve_oid(oid: &str) -> Self {
        CURVES
            .iter()
            .find(|(curve_oid, _, _)| *curve_oid == oid)
            .map_or(Self::OTHER, |(_, name, bits)| KeyType { kind: KeyKind::Ec(name), bits: *bits })
    }

    /// Returns the key type for the OID of an algorithm whose parameters are not needed.
    pub(super) fn from_algorithm_oid(algorithm: &str) -> Self {
        match algorithm {
            "1.3.101.112" => Self::ED25519,
            "1.3.101.113" => Self::ED448,
            "1.2.840.10040.4.1" => Self::DSA,
            _ => Self::OTHER,
        }
    }

    /// Parses the text that `Display` writes.
    pub(super) fn parse(text: &str) -> Option<Self> {
        if let Some(bits) = text.strip_prefix("RSA ") {
            return Some(KeyType { kind: KeyKind::Rsa, bits: bits.parse().ok()? });
        }
        let curves = CURVES.map(|(oid, ..)| Self::from_curve_oid(oid));
        curves
            .into_iter()
            .chain([Self::ED25519, Self::ED448, Self::DSA, Self::OTHER])
            .find(|key| key.to_string() == text)
    }

    /// Returns whether the key has less than 112 bits of security, so that OpenSSL rejects it at security level 2. That
    /// level is the default on Debian and Ubuntu and since OpenSSL 3.2.
    pub(crate) fn is_weak(&self) -> bool {
        match self.kind {
            KeyKind::Rsa => self.bits < 2048,
            KeyKind::Ec(_) => self.bits < 224,
            KeyKind::Dsa | KeyKind::Ed25519 | KeyKind::Ed448 | KeyKind::Other => false,
        }
    }
}

impl fmt::Display for KeyType {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        match self.kind {
            KeyKind::Rsa => write!(out, "RSA {}", self.bits),
            KeyKind::Ec(curve) => write!(out, "ECDSA {curve}"),
            KeyKind::Ed25519 => out.write_str("Ed25519"),
            KeyKind::Ed448 => out.write_str("Ed448"),
            KeyKind::Dsa => out.write_str("DSA"),
            KeyKind::Other => out.write_str("an unknown key type"),
        }
    }
}

/// Strips leading zero bytes. DER prepends one to a positive integer whose highest bit is set.
pub(super) fn strip_leading_zeros(number: &[u8]) -> &[u8] {
    let zeros = number.iter().take_while(|byte| **byte == 0).count();
    &number[zeros..]
}

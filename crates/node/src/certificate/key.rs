//! Parses PEM private keys, and checks whether a key belongs to a certificate.

use std::fmt;

use serde::{Deserialize, Serialize};
use x509_parser::asn1_rs::{Any, FromDer, Tag};

use super::computed;
use super::description::{FileDescription, KeyDescription, is_description};
use super::key_type::strip_leading_zeros;
use super::pem::{PemBlock, PemError, parse_blocks, wrong_content_error};
use super::{Certificate, KeyKind, KeyType};

/// The name of the expected content in error messages.
pub(super) const EXPECTED_CONTENT: &str = "private key";

const RSA_OIDS: [&str; 2] = ["1.2.840.113549.1.1.1", "1.2.840.113549.1.1.10"];
const EC_OID: &str = "1.2.840.10045.2.1";

/// The encoding of a private key in a PEM file. The server reads all three.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyFormat {
    /// `BEGIN RSA PRIVATE KEY`
    Pkcs1,
    /// `BEGIN PRIVATE KEY`
    Pkcs8,
    /// `BEGIN EC PRIVATE KEY`
    Sec1,
}

/// A parsed private key. Its `Debug` output omits the secret.
#[derive(Clone)]
pub struct PrivateKey {
    pub format: KeyFormat,
    pub key_type: KeyType,
    material: KeyMaterial,
}

/// The components that are needed to match a key to a certificate.
#[derive(Clone)]
enum KeyMaterial {
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    Ec { secret: Vec<u8>, public: Option<Vec<u8>> },
    Ed25519 { seed: Vec<u8> },
    Described(KeyDescription),
    Other,
}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        write!(out, "Key({}, {:?})", self.key_type, self.format)
    }
}

/// Parses the first private key of a PEM file, which may also contain certificates.
///
/// # Errors
/// Fails if there is no private key, or if it is encrypted, in OpenSSH format or malformed.
pub fn read_key(pem: &[u8]) -> Result<PrivateKey, PemError> {
    if is_description(pem) {
        let key = FileDescription::parse(pem).ok_or(PemError::DamagedDescription)?.read_key()?;
        return Ok(PrivateKey { format: key.format, key_type: key.key_type, material: KeyMaterial::Described(key) });
    }
    let blocks = parse_blocks(pem, EXPECTED_CONTENT)?;
    let key = blocks.iter().find(|block| block.label.ends_with("PRIVATE KEY"));
    read_block(key.ok_or_else(|| wrong_content_error(&blocks, EXPECTED_CONTENT))?)
}

fn read_block(block: &PemBlock) -> Result<PrivateKey, PemError> {
    let line = block.line;
    if block.label == "ENCRYPTED PRIVATE KEY" || block.has_encryption_header() {
        return Err(PemError::Encrypted { line });
    }
    if block.label == "OPENSSH PRIVATE KEY" {
        return Err(PemError::OpenSsh { line });
    }
    let der = block.decode()?;
    let parsed = match block.label {
        "RSA PRIVATE KEY" => parse_pkcs1(&der).map(|(key, parts)| (KeyFormat::Pkcs1, key, parts)),
        "EC PRIVATE KEY" => parse_sec1(&der, None).map(|(key, parts)| (KeyFormat::Sec1, key, parts)),
        "PRIVATE KEY" => parse_pkcs8(&der).map(|(key, parts)| (KeyFormat::Pkcs8, key, parts)),
        _ => None,
    };
    let (form, key, parts) = parsed.ok_or(PemError::Invalid { line, wanted: EXPECTED_CONTENT })?;
    Ok(PrivateKey { format: form, key_type: key, material: parts })
}

/// Returns the elements of a DER sequence, or `None` if `der` is not a complete sequence.
fn parse_sequence(der: &[u8]) -> Option<Vec<Any<'_>>> {
    let (_, outer) = Any::from_der(der).ok()?;
    outer.tag().eq(&Tag::Sequence).then_some(())?;
    parse_elements(outer.data)
}

fn parse_elements(mut rest: &[u8]) -> Option<Vec<Any<'_>>> {
    let mut elements = Vec::new();
    while !rest.is_empty() {
        let (after, element) = Any::from_der(rest).ok()?;
        elements.push(element);
        rest = after;
    }
    Some(elements)
}

/// Parses an RSA key (RFC 8017), whose fields are version, modulus, public exponent and the secret values.
fn parse_pkcs1(der: &[u8]) -> Option<(KeyType, KeyMaterial)> {
    let fields = parse_sequence(der)?;
    let (modulus, exponent) = (fields.get(1)?.data, fields.get(2)?.data);
    Some((KeyType::rsa(modulus), KeyMaterial::Rsa { modulus: modulus.to_vec(), exponent: exponent.to_vec() }))
}

/// Parses an EC key (RFC 5915), whose fields are version, secret, `[0]` curve and `[1]` public key. A given `curve`
/// overrides the embedded one.
fn parse_sec1(der: &[u8], curve: Option<String>) -> Option<(KeyType, KeyMaterial)> {
    let fields = parse_sequence(der)?;
    // The optional curve and public key follow the version and the secret, each wrapped in a numbered tag.
    let optional_field = |number| {
        let field = fields.iter().skip(2).find(|field| field.tag() == Tag(number))?;
        let (_, content) = Any::from_der(field.data).ok()?;
        Some(content)
    };
    let curve = match curve {
        Some(curve) => curve,
        None => optional_field(0)?.as_oid().ok()?.to_id_string(),
    };
    let secret = fields.get(1)?.data.to_vec();
    // Skip the first byte of the bit string, which is the number of unused bits in its last byte.
    let public = optional_field(1).and_then(|bits| bits.data.get(1..)).map(<[u8]>::to_vec);
    Some((KeyType::from_curve_oid(&curve), KeyMaterial::Ec { secret, public }))
}

/// Parses a PKCS #8 key (RFC 5958), whose fields are version, algorithm and the algorithm-specific key.
fn parse_pkcs8(der: &[u8]) -> Option<(KeyType, KeyMaterial)> {
    let fields = parse_sequence(der)?;
    let algorithm = parse_elements(fields.get(1)?.data)?;
    let oid = algorithm.first()?.as_oid().ok()?.to_id_string();
    let inner = fields.get(2)?.data;
    if RSA_OIDS.contains(&oid.as_str()) {
        return parse_pkcs1(inner);
    }
    if oid == EC_OID {
        let curve = algorithm.get(1).and_then(|curve| curve.as_oid().ok()).map(|curve| curve.to_id_string());
        return parse_sec1(inner, curve);
    }
    let key = KeyType::from_algorithm_oid(&oid);
    let parts = match key.kind {
        KeyKind::Ed25519 => KeyMaterial::Ed25519 { seed: Any::from_der(inner).ok()?.1.data.to_vec() },
        _ => KeyMaterial::Other,
    };
    Some((key, parts))
}

/// Returns whether the private key belongs to the certificate, or `None` if that cannot be checked for this key type.
pub fn key_matches_certificate(certificate: &Certificate, key: &PrivateKey) -> Option<bool> {
    if certificate.key != key.key_type {
        return Some(false);
    }
    let public = &certificate.details.public_key;
    match &key.material {
        KeyMaterial::Rsa { modulus, exponent } => {
            let public_fields = parse_sequence(public)?;
            let is_same = |index: usize, expected: &[u8]| {
                public_fields
                    .get(index)
                    .is_some_and(|field| strip_leading_zeros(field.data) == strip_leading_zeros(expected))
            };
            Some(is_same(0, modulus) && is_same(1, exponent))
        }
        KeyMaterial::Ec { public: Some(embedded), .. } if embedded.len() == public.len() => Some(embedded == public),
        KeyMaterial::Ec { secret, .. } => computed::ec_key_matches(key.key_type, secret, public),
        KeyMaterial::Ed25519 { seed } => computed::ed25519_key_matches(seed, public),
        KeyMaterial::Described(description) => description.matches(certificate),
        KeyMaterial::Other => None,
    }
}

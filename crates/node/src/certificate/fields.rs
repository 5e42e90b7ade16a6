//! Parses X.509 certificates from PEM or DER into the fields that are needed for validation and display.

use chrono::{DateTime, Utc};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::{FromDer, GeneralName, ParsedExtension};
use x509_parser::signature_algorithm::RsaSsaPssParams;
use x509_parser::x509::{AlgorithmIdentifier, SubjectPublicKeyInfo, X509Name};

use super::description::{FileDescription, Relations, is_description};
use super::error::TlsRole;
use super::names::{attribute_text, format_name, normalize_name};
use super::pem::{PemError, parse_blocks, wrong_content_error};
use super::{CertNames, KeyType, SignatureAlgorithm, computed};
use crate::ip::Address;

/// The name of the expected content in error messages.
pub(super) const EXPECTED_CONTENT: &str = "certificate";

/// A parsed X.509 certificate. Its strings are untrusted and must be escaped before they are displayed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certificate {
    /// The distinguished name, for example `O=Example Ltd, CN=db1`.
    pub subject: String,
    pub issuer: String,
    /// Start of the validity period, inclusive.
    pub not_before: DateTime<Utc>,
    /// End of the validity period, inclusive.
    pub not_after: DateTime<Utc>,
    pub names: CertNames,
    pub key: KeyType,
    pub signature: SignatureAlgorithm,
    /// Whether the certificate may issue other certificates.
    pub is_ca: bool,
    /// Whether it has an authority key identifier. Without one, OpenSSL takes the first CA with the name of its issuer.
    pub identifies_issuer: bool,
    /// The TLS roles that its key usage and extended key usage allow. Galera needs both.
    pub roles: Vec<TlsRole>,
    pub(super) details: CertDetails,
}

/// Fields of a certificate that only validation needs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct CertDetails {
    /// What a description has in place of all encoded values, which are then empty.
    pub relations: Option<Relations>,
    /// The DER encoding of the whole certificate.
    pub der: Vec<u8>,
    /// The DER encoding of the signed part.
    pub tbs_certificate: Vec<u8>,
    pub signature: Vec<u8>,
    pub public_key: Vec<u8>,
    /// The subject, normalized for comparison, as is `issuer`.
    pub subject: String,
    pub issuer: String,
    pub serial: Vec<u8>,
    /// The roles that the extended key usage alone allows. This restriction also applies to CA certificates.
    pub extended_roles: Vec<TlsRole>,
    pub may_sign_certificates: bool,
    pub issuer_info: IssuerInfo,
}

impl Certificate {
    /// Returns the DER encoding, as it is sent in a TLS handshake.
    pub fn der(&self) -> &[u8] {
        &self.details.der
    }

    /// Returns the serial number in hexadecimal, as `openssl x509 -serial` prints it.
    pub fn serial(&self) -> String {
        self.details.serial.iter().map(|byte| format!("{byte:02X}")).collect()
    }
}

/// Parses all certificates of a PEM file or its description, in file order.
///
/// # Errors
/// Fails if the file contains no certificate. As in OpenSSL, one malformed certificate makes the whole file unusable.
pub fn read_certificates(pem: &[u8]) -> Result<Vec<Certificate>, PemError> {
    if is_description(pem) {
        return FileDescription::parse(pem).ok_or(PemError::DamagedDescription)?.read_certificates();
    }
    let blocks = parse_blocks(pem, EXPECTED_CONTENT)?;
    let mut certificates = Vec::new();
    for block in blocks.iter().filter(|block| block.is_certificate()) {
        let certificate = read_certificate(&block.decode()?);
        certificates.push(certificate.ok_or(PemError::Invalid { line: block.line, wanted: EXPECTED_CONTENT })?);
    }
    if certificates.is_empty() { Err(wrong_content_error(&blocks, EXPECTED_CONTENT)) } else { Ok(certificates) }
}

/// Parses one DER-encoded certificate, as a peer sends it. Returns `None` if it is malformed.
pub fn read_certificate(der: &[u8]) -> Option<Certificate> {
    let (_, parsed) = X509Certificate::from_der(der).ok()?;
    let extensions = CertExtensions::from_certificate(&parsed);
    let (subject, issuer) = (parsed.subject(), parsed.issuer());
    let is_v1 = parsed.version.0 == 0;
    let subject_comparable = normalize_name(subject);
    let issuer_comparable = normalize_name(issuer);
    Some(Certificate {
        subject: format_name(subject),
        issuer: format_name(issuer),
        not_before: DateTime::from_timestamp(parsed.validity().not_before.timestamp(), 0)?,
        not_after: DateTime::from_timestamp(parsed.validity().not_after.timestamp(), 0)?,
        names: CertNames { common_name: common_name(subject), ..extensions.names },
        key: key_type(parsed.public_key()),
        signature: signature_algorithm(&parsed.signature_algorithm),
        is_ca: extensions.may_sign_certificates
            && extensions
                .is_ca
                .unwrap_or(extensions.has_key_usage || (is_v1 && subject_comparable == issuer_comparable)),
        identifies_issuer: extensions.issuer_info.authority_key_id.is_some()
            || extensions.issuer_info.issuer_serial.is_some(),
        roles: extensions.roles,
        details: CertDetails {
            relations: None,
            der: parsed.as_raw().to_vec(),
            tbs_certificate: parsed.tbs_certificate.as_ref().to_vec(),
            signature: parsed.signature_value.data.to_vec(),
            public_key: parsed.public_key().subject_public_key.data.to_vec(),
            subject: subject_comparable,
            issuer: issuer_comparable,
            serial: parsed.raw_serial().to_vec(),
            extended_roles: extensions.extended_roles,
            may_sign_certificates: extensions.may_sign_certificates,
            issuer_info: extensions.issuer_info,
        },
    })
}

fn common_name(subject: &X509Name) -> Option<String> {
    subject.iter_common_name().last().map(attribute_text)
}

fn key_type(key: &SubjectPublicKeyInfo) -> KeyType {
    use x509_parser::public_key::PublicKey;
    let parameter = key.algorithm.parameters.as_ref().and_then(|any| any.as_oid().ok());
    match (key.parsed(), parameter) {
        (Ok(PublicKey::RSA(rsa)), _) => KeyType::rsa(rsa.modulus),
        (Ok(PublicKey::EC(_)), Some(curve)) => KeyType::from_curve_oid(&curve.to_id_string()),
        _ => KeyType::from_algorithm_oid(&key.algorithm.algorithm.to_id_string()),
    }
}

fn signature_algorithm(algorithm: &AlgorithmIdentifier) -> SignatureAlgorithm {
    let pss = algorithm.parameters.as_ref().and_then(|any| RsaSsaPssParams::try_from(any).ok());
    let digest = pss.map(|parameters| parameters.hash_algorithm_oid().to_id_string());
    SignatureAlgorithm::from_oid(&algorithm.algorithm.to_id_string(), digest.as_deref())
}

/// The relevant X.509 extensions. An absent usage extension imposes no restriction.
struct CertExtensions {
    names: CertNames,
    is_ca: Option<bool>,
    has_key_usage: bool,
    may_sign_certificates: bool,
    roles: Vec<TlsRole>,
    extended_roles: Vec<TlsRole>,
    issuer_info: IssuerInfo,
}

impl CertExtensions {
    fn from_certificate(certificate: &X509Certificate) -> Self {
        let mut extensions = CertExtensions {
            names: CertNames::default(),
            is_ca: None,
            has_key_usage: false,
            may_sign_certificates: true,
            roles: Vec::new(),
            extended_roles: vec![TlsRole::Client, TlsRole::Server],
            issuer_info: IssuerInfo::default(),
        };
        let mut key_usage_roles = vec![TlsRole::Client, TlsRole::Server];
        for extension in certificate.extensions() {
            match extension.parsed_extension() {
                ParsedExtension::SubjectAlternativeName(names) => extensions.add_names(&names.general_names),
                ParsedExtension::BasicConstraints(constraints) => {
                    extensions.is_ca = Some(constraints.ca);
                    extensions.issuer_info.has_basic_constraints = true;
                    extensions.issuer_info.path_length = constraints.path_len_constraint;
                }
                ParsedExtension::KeyUsage(usage) => {
                    extensions.has_key_usage = true;
                    extensions.may_sign_certificates = usage.key_cert_sign();
                    let signs = usage.digital_signature() || usage.key_agreement();
                    key_usage_roles.retain(|role| signs || (*role == TlsRole::Server && usage.key_encipherment()));
                }
                // OpenSSL does not accept `anyExtendedKeyUsage` in place of `clientAuth` or `serverAuth`.
                ParsedExtension::ExtendedKeyUsage(usage) => extensions.extended_roles.retain(|role| match role {
                    TlsRole::Client => usage.client_auth,
                    TlsRole::Server => usage.server_auth,
                }),
                ParsedExtension::NSCertType(kind) => key_usage_roles.retain(|role| match role {
                    TlsRole::Client => kind.ssl_client(),
                    TlsRole::Server => kind.ssl_server(),
                }),
                ParsedExtension::NameConstraints(_) => extensions.issuer_info.has_name_constraints = true,
                ParsedExtension::SubjectKeyIdentifier(key) => {
                    extensions.issuer_info.subject_key_id = Some(key.0.to_vec())
                }
                ParsedExtension::AuthorityKeyIdentifier(authority) => {
                    extensions.issuer_info.authority_key_id =
                        authority.key_identifier.as_ref().map(|key| key.0.to_vec());
                    extensions.issuer_info.issuer_serial = authority.authority_cert_serial.map(<[u8]>::to_vec);
                    extensions.issuer_info.issuer_of_issuer =
                        authority.authority_cert_issuer.iter().flatten().find_map(|name| match name {
                            GeneralName::DirectoryName(name) => Some(normalize_name(name)),
                            _ => None,
                        });
                }
                _ => {}
            }
        }
        extensions.roles =
            key_usage_roles.into_iter().filter(|role| extensions.extended_roles.contains(role)).collect();
        extensions
    }

    fn add_names(&mut self, names: &[GeneralName]) {
        for name in names {
            match name {
                GeneralName::DNSName(name) => self.names.dns.push((*name).to_owned()),
                GeneralName::IPAddress(bytes) => {
                    self.names.addresses.extend(parse_ip_address(bytes).map(Address::Literal))
                }
                _ => {}
            }
        }
    }
}

fn parse_ip_address(bytes: &[u8]) -> Option<core::net::IpAddr> {
    let ipv4 = <[u8; 4]>::try_from(bytes).map(Into::into);
    ipv4.or_else(|_| <[u8; 16]>::try_from(bytes).map(Into::into)).ok()
}

/// The extension values that link a certificate to its issuer and constrain the path.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct IssuerInfo {
    /// The identifier of the certificate's own key.
    pub subject_key_id: Option<Vec<u8>>,
    /// The identifier of the key that signed the certificate.
    pub authority_key_id: Option<Vec<u8>>,
    /// The normalized name of the issuer's issuer, from the authority key identifier.
    pub issuer_of_issuer: Option<String>,
    /// The serial number of the issuer's certificate, from the authority key identifier.
    pub issuer_serial: Option<Vec<u8>>,
    /// Maximum number of intermediate CAs between this certificate and a node's certificate.
    pub path_length: Option<u32>,
    pub has_basic_constraints: bool,
    pub has_name_constraints: bool,
}

impl Certificate {
    /// Returns whether `issuer` matches this certificate's issuer name and authority key identifier, and may sign
    /// certificates. The signature is not verified.
    pub(super) fn claims_issuer(&self, issuer: &Certificate) -> bool {
        if let Some(relations) = &self.details.relations {
            return relations.link_to(issuer).is_some();
        }
        let differs = |own: &Option<Vec<u8>>, other: Option<&Vec<u8>>| matches!((own, other), (Some(own), Some(other)) if own != other);
        let info = &self.details.issuer_info;
        self.details.issuer == issuer.details.subject
            && !differs(&info.authority_key_id, issuer.details.issuer_info.subject_key_id.as_ref())
            && !differs(&info.issuer_serial, Some(&issuer.details.serial))
            && issuer.details.may_sign_certificates
    }

    /// Returns whether the key of `issuer` verifies the signature, or `None` if that cannot be checked.
    pub(super) fn is_signed_by(&self, issuer: &Certificate) -> Option<bool> {
        match &self.details.relations {
            Some(relations) => relations.link_to(issuer)?.is_signature_valid,
            None => computed::verify_signature(self, issuer),
        }
    }

    /// Returns whether the certificate names itself as its issuer, as a root CA or a self-signed node certificate does.
    /// The signature is not verified.
    pub fn is_self_signed(&self) -> bool {
        if let Some(relations) = &self.details.relations {
            return relations.is_self_signed;
        }
        self.details.issuer == self.details.subject && {
            let info = &self.details.issuer_info;
            info.authority_key_id.is_none()
                || info.subject_key_id.is_none()
                || info.authority_key_id == info.subject_key_id
        }
    }
}

//! Describes a certificate, CA or key file for a bundle, so that the TLS checks give the same results without the file.
//!
//! A description is [`HEADER`] followed by JSON. It has no key, signature, serial number or key identifier, and nothing
//! that is computed from one. Instead, the certificates of all files are numbered, and each description lists which of
//! them match. Every field is required, so that an incomplete description is never taken for a harmless one.

use std::hash::{DefaultHasher, Hash, Hasher};

use chrono::{DateTime, Utc};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::fields::{self, CertDetails, IssuerInfo};
use super::{
    CertNames, Certificate, KeyFormat, KeyType, PemError, PrivateKey, SignatureAlgorithm, TlsRole, key,
    key_matches_certificate, read_certificates, read_key,
};
use crate::ip::Address;

/// The first line of a description. The number is the version of the format.
pub const HEADER: &str = "# galera-rca TLS file description 1\n";

/// Limits the distinct certificates of a bundle, all pairs of which are compared. A public CA file has about 150.
const MAX_CERTIFICATES: usize = 1000;

/// Limits the issuers of the same name whose signature on one certificate is verified.
const MAX_VERIFIED_ISSUERS: usize = 16;

/// Where the content of a TLS file comes from. Only files of the same origin can be compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    RealFile,
    /// A description whose numbers belong to this numbering.
    Description(u32),
    DamagedDescription,
}

/// Returns whether a file starts like a description of any version.
pub fn is_description(content: &[u8]) -> bool {
    content.starts_with(b"# galera-rca TLS")
}

/// Returns where the content of a TLS file comes from.
pub fn origin(content: &[u8]) -> Origin {
    match FileDescription::parse(content) {
        Some(description) => Origin::Description(description.numbering),
        None if is_description(content) => Origin::DamagedDescription,
        None => Origin::RealFile,
    }
}

/// Returns the 1-based line with the subject of each certificate in a description.
pub(super) fn certificate_lines(content: &[u8]) -> Vec<usize> {
    let lines = (1..).zip(content.split(|byte| *byte == b'\n'));
    lines.filter(|(_, line)| line.trim_ascii().starts_with(b"\"subject\":")).map(|(number, _)| number).collect()
}

/// What the readers of certificates and of keys find in one file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FileDescription {
    /// Identifies the descriptions that were written together. It is computed only from values that they show.
    numbering: u32,
    certificate_count: usize,
    certificates: Outcome<Vec<CertificateDescription>>,
    key: Outcome<KeyDescription>,
}

/// The result of reading a file. The failures are those of [`PemError`], without any text from the file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Outcome<T> {
    Found(T),
    Absent,
    NoBlock,
    DerEncoded,
    Unterminated { line: usize },
    NotBase64 { line: usize },
    Invalid { line: usize },
    Encrypted { line: usize },
    OpenSsh { line: usize },
}

/// The fields of a [`Certificate`] that the checks read. Only the public ones have text from the certificate.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CertificateDescription {
    pub subject: String,
    pub issuer: String,
    pub names: CertNames,
    not_before: DateTime<Utc>,
    not_after: DateTime<Utc>,
    key_type: KeyType,
    signature_algorithm: SignatureAlgorithm,
    roles: Vec<TlsRole>,
    extended_roles: Vec<TlsRole>,
    is_ca: bool,
    /// Descriptions of 0.8.0 lack this field. It then has the value that asks for a repair.
    #[serde(default)]
    identifies_issuer: bool,
    has_basic_constraints: bool,
    has_name_constraints: bool,
    #[serde(deserialize_with = "Option::deserialize")]
    path_length: Option<u32>,
    relations: Relations,
}

/// How a certificate relates to the others, which are identified by their numbers.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Relations {
    number: usize,
    pub is_self_signed: bool,
    /// The certificates that have the name and the key identifier of its issuer.
    issuers: Vec<IssuerLink>,
    /// The first certificate whose subject OpenSSL considers equal to this one's. Pseudonyms do not show that.
    subject_as_in: usize,
    /// The same for the name of its issuer, if any certificate has that subject.
    #[serde(deserialize_with = "Option::deserialize")]
    issuer_as_in: Option<usize>,
    /// The same for the name of its issuer's issuer, if it states that.
    #[serde(deserialize_with = "Option::deserialize")]
    issuer_of_issuer_as_in: Option<usize>,
}

/// A possible issuer of a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct IssuerLink {
    number: usize,
    /// `None` if the signature could not be verified.
    #[serde(deserialize_with = "Option::deserialize")]
    pub is_signature_valid: Option<bool>,
}

/// The type of a private key, and the numbers of the certificates that it belongs to.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct KeyDescription {
    pub format: KeyFormat,
    pub key_type: KeyType,
    belongs_to: Vec<usize>,
    does_not_belong_to: Vec<usize>,
}

/// Serializes each type as the text that it displays, and reads it with its `parse`.
macro_rules! serialize_as_text {
    ($($type:ty),*) => {$(
        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Self::parse(&String::deserialize(deserializer)?).ok_or_else(|| D::Error::custom("unknown value"))
            }
        }
    )*};
}

serialize_as_text!(Address, KeyType, SignatureAlgorithm);

/// Numbers the certificates of all files of a bundle, and describes those files.
#[derive(Debug)]
pub struct Describer {
    /// The origin of the files that can be described.
    origin: Option<Origin>,
    numbering: u32,
    certificates: Vec<Certificate>,
    /// The relations of each of `certificates`.
    relations: Vec<Relations>,
}

impl Describer {
    /// Compares the certificates in the contents of `files`, which may themselves be descriptions.
    pub fn new(files: &[&[u8]]) -> Self {
        let common_origin = files.iter().map(|content| origin(content)).min();
        let mut certificates = Vec::new();
        for content in files.iter().filter(|content| Some(origin(content)) == common_origin) {
            for certificate in read_certificates(content).unwrap_or_default() {
                if certificates.len() < MAX_CERTIFICATES && !certificates.contains(&certificate) {
                    certificates.push(certificate);
                }
            }
        }
        let (mut relations, mut hasher) = (Vec::new(), DefaultHasher::new());
        for (number, certificate) in (1..).zip(&certificates) {
            let own = Relations::new(number, certificate, &certificates);
            (certificate.not_before, certificate.not_after, &own).hash(&mut hasher);
            relations.push(own);
        }
        Self { origin: common_origin, numbering: hasher.finish() as u32, certificates, relations }
    }

    /// Describes one of the files under its real names. Returns `None` if there are too many certificates, or if the file
    /// is a description that is damaged or from another bundle.
    pub fn describe(&self, content: &[u8]) -> Option<FileDescription> {
        if Some(origin(content)) != self.origin {
            return None;
        }
        let (certificate_count, certificates) = match read_certificates(content) {
            Ok(found) => {
                let described = found.iter().map(|certificate| self.describe_certificate(certificate));
                (found.len(), Outcome::Found(described.collect::<Option<_>>()?))
            }
            Err(error) => (0, Outcome::from_error(&error)?),
        };
        let key = match read_key(content) {
            Ok(key) => Outcome::Found(self.describe_key(&key)),
            Err(error) => Outcome::from_error(&error)?,
        };
        Some(FileDescription { numbering: self.numbering, certificate_count, certificates, key })
    }

    fn describe_certificate(&self, certificate: &Certificate) -> Option<CertificateDescription> {
        let index = self.certificates.iter().position(|known| known == certificate)?;
        let info = &certificate.details.issuer_info;
        Some(CertificateDescription {
            subject: certificate.subject.clone(),
            issuer: certificate.issuer.clone(),
            names: certificate.names.clone(),
            not_before: certificate.not_before,
            not_after: certificate.not_after,
            key_type: certificate.key,
            signature_algorithm: certificate.signature.clone(),
            roles: certificate.roles.clone(),
            extended_roles: certificate.details.extended_roles.clone(),
            is_ca: certificate.is_ca,
            identifies_issuer: certificate.identifies_issuer,
            has_basic_constraints: info.has_basic_constraints,
            has_name_constraints: info.has_name_constraints,
            path_length: info.path_length,
            relations: self.relations[index].clone(),
        })
    }

    fn describe_key(&self, key: &PrivateKey) -> KeyDescription {
        let (mut belongs_to, mut does_not_belong_to) = (Vec::new(), Vec::new());
        for (number, certificate) in (1..).zip(&self.certificates) {
            match key_matches_certificate(certificate, key) {
                Some(true) => belongs_to.push(number),
                Some(false) => does_not_belong_to.push(number),
                None => {}
            }
        }
        KeyDescription { format: key.format, key_type: key.key_type, belongs_to, does_not_belong_to }
    }
}

impl FileDescription {
    /// Parses a description. Returns `None` for any other file, and for one that is damaged or incomplete.
    pub fn parse(content: &[u8]) -> Option<Self> {
        let description: Self = serde_json::from_slice(content.strip_prefix(HEADER.trim_end().as_bytes())?).ok()?;
        let is_complete = match &description.certificates {
            Outcome::Found(found) => !found.is_empty() && found.len() == description.certificate_count,
            _ => description.certificate_count == 0,
        };
        is_complete.then_some(description)
    }

    /// Returns the text that takes the place of the file.
    pub fn to_text(&self) -> String {
        format!("{HEADER}{}\n", serde_json::to_string_pretty(self).unwrap_or_default())
    }

    /// Returns the certificates, so that their names can be replaced.
    pub fn certificates_mut(&mut self) -> &mut [CertificateDescription] {
        if let Outcome::Found(found) = &mut self.certificates { found } else { &mut [] }
    }

    pub(super) fn read_certificates(self) -> Result<Vec<Certificate>, PemError> {
        Ok(self.certificates.into_result(fields::EXPECTED_CONTENT)?.into_iter().map(Certificate::from).collect())
    }

    pub(super) fn read_key(self) -> Result<KeyDescription, PemError> {
        self.key.into_result(key::EXPECTED_CONTENT)
    }
}

impl From<CertificateDescription> for Certificate {
    fn from(description: CertificateDescription) -> Self {
        let relations = description.relations;
        let issuer_info = IssuerInfo {
            issuer_of_issuer: relations.issuer_of_issuer_as_in.map(|number| number.to_string()),
            path_length: description.path_length,
            has_basic_constraints: description.has_basic_constraints,
            has_name_constraints: description.has_name_constraints,
            ..IssuerInfo::default()
        };
        Self {
            subject: description.subject,
            issuer: description.issuer,
            not_before: description.not_before,
            not_after: description.not_after,
            names: description.names,
            key: description.key_type,
            signature: description.signature_algorithm,
            is_ca: description.is_ca,
            identifies_issuer: description.identifies_issuer,
            roles: description.roles,
            details: CertDetails {
                // Normalized names are only compared, so numbers serve as well.
                subject: relations.subject_as_in.to_string(),
                issuer: relations.issuer_as_in.map(|number| number.to_string()).unwrap_or_default(),
                extended_roles: description.extended_roles,
                issuer_info,
                relations: Some(relations),
                ..CertDetails::default()
            },
        }
    }
}

impl Relations {
    fn new(number: usize, certificate: &Certificate, all: &[Certificate]) -> Self {
        let mut issuers = Vec::new();
        for (number, issuer) in (1..).zip(all).filter(|(_, issuer)| certificate.claims_issuer(issuer)) {
            let is_signature_valid =
                if issuers.len() < MAX_VERIFIED_ISSUERS { certificate.is_signed_by(issuer) } else { None };
            issuers.push(IssuerLink { number, is_signature_valid });
        }
        let first_with_subject = |name: &String| Some(all.iter().position(|other| other.details.subject == *name)? + 1);
        let details = &certificate.details;
        Self {
            number,
            is_self_signed: certificate.is_self_signed(),
            issuers,
            subject_as_in: first_with_subject(&details.subject).unwrap_or(number),
            issuer_as_in: first_with_subject(&details.issuer),
            issuer_of_issuer_as_in: details.issuer_info.issuer_of_issuer.as_ref().and_then(first_with_subject),
        }
    }

    /// Returns the link to `issuer`, or `None` if the certificate does not name it as its issuer.
    pub(super) fn link_to(&self, issuer: &Certificate) -> Option<&IssuerLink> {
        let number = issuer.details.relations.as_ref()?.number;
        self.issuers.iter().find(|link| link.number == number)
    }
}

impl KeyDescription {
    /// Returns whether the key belongs to `certificate`, or `None` if that was not checked.
    pub(super) fn matches(&self, certificate: &Certificate) -> Option<bool> {
        let number = &certificate.details.relations.as_ref()?.number;
        let belongs = self.belongs_to.contains(number);
        (belongs || self.does_not_belong_to.contains(number)).then_some(belongs)
    }
}

impl<T> Outcome<T> {
    fn from_error(error: &PemError) -> Option<Self> {
        Some(match *error {
            PemError::WrongContent { .. } => Self::Absent,
            PemError::NoBlock { .. } => Self::NoBlock,
            PemError::DerEncoded => Self::DerEncoded,
            PemError::Unterminated { line } => Self::Unterminated { line },
            PemError::NotBase64 { line } => Self::NotBase64 { line },
            PemError::Invalid { line, .. } => Self::Invalid { line },
            PemError::Encrypted { line } => Self::Encrypted { line },
            PemError::OpenSsh { line } => Self::OpenSsh { line },
            PemError::DamagedDescription => return None,
        })
    }

    fn into_result(self, wanted: &'static str) -> Result<T, PemError> {
        Err(match self {
            Self::Found(value) => return Ok(value),
            Self::Absent => PemError::WrongContent { wanted, found: "other PEM blocks".to_owned() },
            Self::NoBlock => PemError::NoBlock { wanted },
            Self::DerEncoded => PemError::DerEncoded,
            Self::Unterminated { line } => PemError::Unterminated { line },
            Self::NotBase64 { line } => PemError::NotBase64 { line },
            Self::Invalid { line } => PemError::Invalid { line, wanted },
            Self::Encrypted { line } => PemError::Encrypted { line },
            Self::OpenSsh { line } => PemError::OpenSsh { line },
        })
    }
}

//! Checks the TLS files of nodes for anything that a peer's OpenSSL would reject, before a connection fails.
//!
//! The files are passed in as bytes, and unreadable files become findings. [`nodes::analyze`] checks each node on its
//! own, decides which files are at fault and which are not loaded, and returns the [`TrustTable`] of who accepts whom.

pub mod csr;
pub mod live;
mod loaded;
mod member;
mod migration;
mod names;
pub mod nodes;
mod same_name;
pub mod settings;
mod single_node;
mod table;
mod trust;

pub use member::{CollectedTls, TlsEvidence};
pub use table::{Acceptance, Channel, ChannelTable, TrustTable};

use chrono::{DateTime, TimeDelta, Utc};
use galera_rca_node::certificate::{Certificate, presented_chain, read_certificates};
use galera_rca_node::configuration::load::FileLine;
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::printable::sanitize;

use super::finding::CheckFinding;
use crate::node_config::CitedFileLine;
use crate::repair::{Change, SameNameCa};

/// What a donor verifies in the joiner's certificate before it sends an SST.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DonorNameCheck {
    /// The joiner's listen address. The mariabackup script verifies it if a CA is set but `ssl-mode` is not.
    Host(String),
    /// The common name that the joiner announces. Verified with `ssl-mode = VERIFY_IDENTITY`.
    CommonName,
}

/// What a set of TLS files is used for. A node may have different files for each purpose.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TlsPurpose {
    /// Group communication and IST, configured by the provider options `socket.ssl_*`.
    #[default]
    Group,
    /// The SST scripts, configured in `[sst]` or by the server's TLS options for SQL clients.
    Sst,
}

impl TlsPurpose {
    fn description(self) -> &'static str {
        match self {
            TlsPurpose::Group => "group communication",
            TlsPurpose::Sst => "state transfers",
        }
    }
}

/// Why a TLS file could not be read. Unlike [`std::io::Error`], it can be cloned and compared.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct TlsFileReadError {
    pub kind: std::io::ErrorKind,
    pub message: String,
}

impl From<std::io::Error> for TlsFileReadError {
    fn from(error: std::io::Error) -> Self {
        Self { kind: error.kind(), message: error.to_string() }
    }
}

/// A certificate, key or CA file, with what is known about its permissions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsFile {
    /// The path on the node, which commands use.
    pub path: String,
    /// The path from which the file was read. It may be that of a copy inside an archive.
    pub input: String,
    /// The content, or the reason why it could not be read.
    pub content: Result<Vec<u8>, TlsFileReadError>,
    /// The option file line that names this file.
    pub setting_line: Option<FileLine>,
    /// Why the server's user cannot read the file, if that is known to be the case.
    pub access_denied: Option<String>,
    /// A description of the permissions, if the file is known to be readable by all users.
    pub world_readable: Option<String>,
}

/// The TLS files that one node uses for one purpose.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsFileSet {
    pub node: String,
    pub purpose: TlsPurpose,
    pub certificate: TlsFile,
    pub key: Option<TlsFile>,
    /// The configured path of the key, which is known even if the key was not copied.
    pub key_path: Option<String>,
    /// The file of trusted CA certificates. If `None`, the certificate file is used in its place.
    pub ca_file: Option<TlsFile>,
    /// Whether the user has passed the certificate without its CA file, so that its issuer cannot be checked.
    pub is_ca_omitted: bool,
    /// Whether a password for an encrypted key is configured.
    pub has_password: bool,
    /// The host names and addresses of the node.
    pub hosts: Vec<String>,
    /// The name that a donor verifies in the certificate, if any.
    pub donor_name_check: Option<DonorNameCheck>,
}

/// The time at which certificates are checked, and how long they should remain valid after it.
#[derive(Clone, Copy, Debug)]
pub struct ValidityWindow {
    pub now: DateTime<Utc>,
    /// `None` means 30 days or a fifth of the lifetime, whichever is shorter.
    pub min_validity: Option<TimeDelta>,
}

impl ValidityWindow {
    /// Returns whether a certificate has not expired, but is due for renewal.
    fn is_expiring(self, certificate: &Certificate) -> bool {
        let default = TimeDelta::days(30).min((certificate.not_after - certificate.not_before) / 5);
        (TimeDelta::zero()..self.min_validity.unwrap_or(default)).contains(&(certificate.not_after - self.now))
    }
}

/// The certificates parsed from a [`TlsFileSet`].
struct ParsedTlsFiles<'a> {
    files: &'a TlsFileSet,
    /// The content of the certificate file, starting with the node's own certificate.
    chain: Vec<Certificate>,
    ca_certificates: Vec<Certificate>,
    /// The chain that the node sends to its peers in a handshake.
    presented_chain: Vec<Certificate>,
}

/// A file with more CA certificates is considered a public bundle. A private CA file has one, or two during a rotation,
/// while a browser's has over a hundred.
const MAX_PRIVATE_CA_CERTIFICATES: usize = 20;

impl ParsedTlsFiles<'_> {
    fn uses_public_ca_bundle(&self) -> bool {
        self.ca_certificates.len() > MAX_PRIVATE_CA_CERTIFICATES
    }
}

impl TlsFileSet {
    /// Creates the set for group communication of a node of which only these files are known.
    pub fn new(node: &str, certificate: TlsFile, ca_file: Option<TlsFile>) -> Self {
        let (purpose, key, key_path, has_password, hosts, donor_name_check) = Default::default();
        Self {
            node: node.to_owned(),
            purpose,
            certificate,
            key,
            key_path,
            ca_file,
            is_ca_omitted: false,
            has_password,
            hosts,
            donor_name_check,
        }
    }

    /// Creates the set for files that the user has passed, and that no option names.
    pub fn unconfigured(node: &str, certificate: TlsFile, key: Option<TlsFile>, ca_file: Option<TlsFile>) -> Self {
        Self { key, is_ca_omitted: ca_file.is_none(), ..Self::new(node, certificate, ca_file) }
    }

    /// Returns whether the CA certificates are unknown, although the server may be able to read them.
    fn lacks_ca(&self) -> bool {
        self.is_ca_omitted || self.ca_file.as_ref().is_some_and(TlsFile::needs_privilege)
    }

    /// Returns whether the peer's certificate is verified. SST scripts without a CA file encrypt but do not
    /// authenticate.
    fn verifies_peer(&self) -> bool {
        self.purpose == TlsPurpose::Group || self.ca_file.is_some()
    }

    fn effective_ca_file(&self) -> &TlsFile {
        self.ca_file.as_ref().unwrap_or(&self.certificate)
    }

    /// Returns the CA file, unless it is also the certificate file or the key file.
    fn separate_ca_file(&self) -> Option<&TlsFile> {
        self.ca_file
            .as_ref()
            .filter(|file| file.path != self.certificate.path && Some(&file.path) != self.key_path.as_ref())
    }

    /// Returns the replacement of the certificate, unless a path is unknown or that file has the key as well.
    fn new_certificate(
        &self,
        issuer: &Certificate,
        untrusted_issuer: Option<&str>,
        other_ca: Option<SameNameCa>,
    ) -> Option<Change> {
        let key = self.key_path.as_ref().filter(|key| **key != self.certificate.path)?;
        let values = [&self.certificate.path, key, &self.separate_ca_file()?.path, &issuer.subject];
        let [certificate, key, ca_file, issuer] = values.map(|value| sanitize(value));
        Some(Change::ReplaceCertificate {
            certificate,
            key,
            ca_file,
            issuer,
            untrusted_issuer: untrusted_issuer.map(sanitize),
            other_ca,
        })
    }

    /// Parses the certificate and CA files. Returns `None` if either is unknown, unreadable or invalid.
    fn parse(&self, now: DateTime<Utc>) -> Option<ParsedTlsFiles<'_>> {
        let ca_file = self.effective_ca_file().content.as_ref().ok().filter(|_| !self.is_ca_omitted)?;
        self.parse_with(read_certificates(ca_file).ok()?, now)
    }

    /// Parses the certificate file, and takes `ca_certificates` for the contents of the CA file.
    fn parse_with(&self, ca_certificates: Vec<Certificate>, now: DateTime<Utc>) -> Option<ParsedTlsFiles<'_>> {
        let chain = read_certificates(self.certificate.content.as_ref().ok()?).ok()?;
        let presented_chain = presented_chain(&chain, &ca_certificates, now);
        Some(ParsedTlsFiles { files: self, chain, ca_certificates, presented_chain })
    }

    /// Creates a finding with the placeholders that all TLS checks share: the purpose and the three file paths.
    fn finding(&self, check_id: &'static str) -> CheckFinding {
        let path = |file: Option<&TlsFile>| (file.map(|file| file.path.clone()).unwrap_or_default(), CaptureType::Path);
        let mut finding = CheckFinding::new(check_id, &self.node).with_value(
            "purpose",
            self.purpose.description(),
            CaptureType::Text,
        );
        finding.tls_purpose = Some(self.purpose);
        finding.values.insert("certificate", path(Some(&self.certificate)));
        finding.values.insert("key", path(self.key.as_ref()));
        finding.values.insert("authorities", path(Some(self.effective_ca_file())));
        finding
    }
}

impl TlsFile {
    /// Creates a file without information about its permissions or the setting that names it.
    pub fn new(path: &std::path::Path, content: Result<Vec<u8>, TlsFileReadError>) -> Self {
        Self {
            path: path.display().to_string(),
            input: path.display().to_string(),
            content,
            setting_line: None,
            access_denied: None,
            world_readable: None,
        }
    }

    /// Returns whether the user of this program may not read the file. That says nothing about the server's user.
    pub fn needs_privilege(&self) -> bool {
        let is_denied = |error: &TlsFileReadError| error.kind == std::io::ErrorKind::PermissionDenied;
        self.access_denied.is_none() && self.content.as_ref().is_err_and(is_denied)
    }

    /// Adds a line of this file to the evidence of `finding`. The line itself is base64, so `text` describes it
    /// instead.
    fn cite(&self, finding: CheckFinding, line: usize, text: &str) -> CheckFinding {
        finding.with_evidence(&self.input, line as u64, text)
    }

    fn setting_evidence(&self) -> Option<CitedFileLine> {
        let location = self.setting_line.as_ref()?;
        Some(CitedFileLine { input: location.file.clone(), line: location.line, text: location.text.clone() })
    }
}

//! Generates keys, CAs and certificates with arbitrary properties for tests, using the `openssl` program.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::PathBuf;
use std::process::Command;

use chrono::{Datelike, TimeDelta, Utc};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use tempfile::TempDir;

use super::prerequisites::require_programs;
use super::wait::TimedCommand as _;

/// Generates a CA and a node certificate without `openssl`, for tests that need only a valid setup.
///
/// Returns the PEM text by file name: `ca.pem`, `ca.key`, `db1.pem` and `db1.key`. The validity periods are those of
/// [`CertificateSpec::ca`] and [`CertificateSpec::node`].
pub(crate) fn valid_tls_files() -> BTreeMap<&'static str, String> {
    let params = |name: &str, days: Range<i64>| {
        let date = |days| {
            let date = Utc::now() + TimeDelta::days(days);
            rcgen::date_time_ymd(date.year(), date.month() as u8, date.day() as u8)
        };
        let mut params = CertificateParams::new([name.to_owned()]).expect("a valid name");
        params.distinguished_name.push(DnType::CommonName, name);
        (params.not_before, params.not_after) = (date(days.start), date(days.end));
        params
    };
    let [ca_key, node_key] = [(); 2].map(|()| KeyPair::generate().expect("a key"));
    let mut ca = params("ca", CertificateSpec::ca().days);
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let node = params("db1", CertificateSpec::node().days).signed_by(&node_key, &Issuer::from_params(&ca, &ca_key));
    BTreeMap::from([
        ("ca.pem", ca.self_signed(&ca_key).expect("signed").pem()),
        ("ca.key", ca_key.serialize_pem()),
        ("db1.pem", node.expect("signed").pem()),
        ("db1.key", node_key.serialize_pem()),
    ])
}

/// `openssl req` arguments for a 2048-bit RSA key.
pub(crate) const RSA: &[&str] = &["-newkey", "rsa:2048"];
/// `openssl req` arguments for a 1024-bit RSA key.
pub(crate) const RSA_1024: &[&str] = &["-newkey", "rsa:1024"];
/// `openssl req` arguments for an ECDSA key on curve P-256.
pub(crate) const ECDSA: &[&str] = &["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"];
/// `openssl req` arguments for an ECDSA key on curve P-384.
pub(crate) const ECDSA_384: &[&str] = &["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-384"];
/// `openssl req` arguments for an ECDSA key on curve P-521.
pub(crate) const ECDSA_521: &[&str] = &["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-521"];
/// `openssl req` arguments for an Ed25519 key.
pub(crate) const ED25519: &[&str] = &["-newkey", "ed25519"];

/// X.509 extensions of a CA certificate.
pub(crate) const CA_EXTENSIONS: &str = "basicConstraints=critical,CA:true\nkeyUsage=keyCertSign,cRLSign";
/// X.509 extensions of a node certificate. A Galera node is both TLS server and client.
pub(crate) const NODE_EXTENSIONS: &str = "subjectAltName=DNS:db1,IP:10.0.0.1\nextendedKeyUsage=serverAuth,clientAuth";

const OPENSSL_CONFIG: &str = "
[ca]
default_ca = authority
[authority]
database = issued.txt
new_certs_dir = .
unique_subject = no
rand_serial = yes
default_md = default
policy = names
[names]
commonName = supplied
[req]
distinguished_name = names
";

/// The properties of a certificate to generate.
#[derive(Clone)]
pub(crate) struct CertificateSpec {
    /// `openssl req` arguments that select the key type, such as [`RSA`].
    pub key: &'static [&'static str],
    /// Validity period in days from now. Negative values are in the past.
    pub days: Range<i64>,
    /// X.509 extensions in OpenSSL's configuration syntax.
    pub extensions: &'static str,
    /// The signature digest, as passed to `openssl ca -md`.
    pub digest: &'static str,
}

impl CertificateSpec {
    /// Returns the properties of a currently valid CA certificate.
    pub(crate) fn ca() -> Self {
        Self { key: ECDSA, days: -90..900, extensions: CA_EXTENSIONS, digest: "default" }
    }

    /// Returns the properties of a currently valid node certificate.
    pub(crate) fn node() -> Self {
        Self { extensions: NODE_EXTENSIONS, days: -90..275, ..Self::ca() }
    }
}

/// A temporary directory that holds `NAME.pem` and `NAME.key` for each generated certificate.
pub(crate) struct TestPki {
    directory: TempDir,
}

impl TestPki {
    /// Creates the directory with an OpenSSL configuration and no certificates.
    pub(crate) fn new() -> Self {
        require_programs(&["openssl"]);
        let directory = TempDir::new().expect("a folder");
        fs::write(directory.path().join("issued.txt"), "").expect("written");
        fs::write(directory.path().join("openssl.cnf"), OPENSSL_CONFIG).expect("written");
        Self { directory }
    }

    /// Returns the absolute path of `file` in the directory.
    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.directory.path().join(file)
    }

    /// Returns the contents of a generated file.
    pub(crate) fn read(&self, file: &str) -> Vec<u8> {
        fs::read(self.path(file)).expect("a file that was made")
    }

    /// Concatenates `files` into the file `into`, to build a chain or a CA bundle.
    pub(crate) fn concatenate(&self, files: &[&str], into: &str) {
        let contents: Vec<u8> = files.iter().flat_map(|file| self.read(file)).collect();
        fs::write(self.path(into), contents).expect("written");
    }

    /// Generates a self-signed certificate with the common name `name`.
    pub(crate) fn create_root(&self, name: &str, spec: &CertificateSpec) {
        self.generate(name, name, &["-selfsign", "-keyfile", &format!("{name}.key")], spec);
    }

    /// Generates a certificate with the common name `name`, signed by the previously generated `issuer`.
    pub(crate) fn issue(&self, issuer: &str, name: &str, spec: &CertificateSpec) {
        let (key, certificate) = (format!("{issuer}.key"), format!("{issuer}.pem"));
        self.generate(name, name, &["-keyfile", &key, "-cert", &certificate], spec);
    }

    /// Generates a self-signed certificate whose common name differs from its file name, so that two roots can share a
    /// subject but not a key.
    pub(crate) fn create_root_with_subject(&self, file: &str, subject: &str, spec: &CertificateSpec) {
        self.generate(file, subject, &["-selfsign", "-keyfile", &format!("{file}.key")], spec);
    }

    /// Lets `issuer` sign the subject and the key of the certificate `name` again, and saves the result as `file`.
    pub(crate) fn reissue(&self, issuer: &str, name: &str, file: &str, spec: &CertificateSpec) {
        let (subject, own_key) = (format!("/O=Example/CN={name}"), format!("{name}.key"));
        self.openssl(&["req", "-new", "-subj", &subject, "-key", &own_key, "-out", "request.pem"]);
        self.sign_request(file, &["-keyfile", &format!("{issuer}.key"), "-cert", &format!("{issuer}.pem")], spec);
    }

    fn generate(&self, file: &str, subject: &str, signer: &[&str], spec: &CertificateSpec) {
        let (key, subject) = (format!("{file}.key"), format!("/O=Example/CN={subject}"));
        self.openssl(
            &[&["req", "-nodes", "-subj", &subject, "-keyout", &key, "-out", "request.pem"], spec.key].concat(),
        );
        self.sign_request(file, signer, spec);
    }

    fn sign_request(&self, file: &str, signer: &[&str], spec: &CertificateSpec) {
        let certificate = format!("{file}.pem");
        fs::write(self.path("extensions.cnf"), spec.extensions).expect("written");
        let date = |days| (Utc::now() + TimeDelta::days(days)).format("%Y%m%d%H%M%SZ").to_string();
        let (from, to) = (date(spec.days.start), date(spec.days.end));
        let options =
            ["ca", "-batch", "-notext", "-preserveDN", "-md", spec.digest, "-startdate", &from, "-enddate", &to];
        let files = ["-extfile", "extensions.cnf", "-in", "request.pem", "-out", &certificate];
        self.openssl(&[&options, signer, &files].concat());
    }

    /// Runs `openssl` in the directory. Returns whether it succeeded, and its stdout followed by its stderr.
    pub(crate) fn try_openssl(&self, arguments: &[&str]) -> (bool, String) {
        let mut openssl = Command::new("openssl");
        openssl.args(arguments).env("OPENSSL_CONF", "openssl.cnf").current_dir(self.directory.path());
        let output = openssl.timed_output().expect("openssl is installed");
        (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }

    /// Runs `openssl` in the directory and returns its output. Panics if it fails.
    pub(crate) fn openssl(&self, arguments: &[&str]) -> String {
        let (succeeded, output) = self.try_openssl(arguments);
        assert!(succeeded, "openssl {arguments:?}: {output}");
        output
    }
}

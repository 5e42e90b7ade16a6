//! Learns and replaces the names in certificates and in the TLS facts of a host.

use galera_rca_document::printable::printable;
use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::certificate::description::FileDescription;
use galera_rca_node::certificate::{CertNames, PemError, read_certificates, read_key};
use galera_rca_node::tls_facts::{ArbitratorTls, FileStatus, TlsFacts};

use super::Redactor;

/// The types of attributes that stay readable in a subject. Any other may be an OID that is registered to the customer.
const STANDARD_ATTRIBUTES: [&str; 8] = ["C=", "ST=", "L=", "O=", "OU=", "CN=", "DC=", "Email="];

impl Redactor {
    /// Learns from a certificate file, a key file, the description of one, or the TLS facts of a host.
    pub fn learn_from_tls_file(&mut self, input: &str, content: &[u8]) {
        self.described_inputs.insert(printable(input.as_bytes()));
        let Some(mut facts) = TlsFacts::parse(content) else {
            self.add_tls_path(input.rsplit('/').next().unwrap_or(input));
            return self.learn_from_certificates(content);
        };
        facts.presented_mut().for_each(|chain| self.learn_from_certificates(chain.as_bytes()));
        for file in &facts.files {
            self.add_tls_path(&file.path);
            self.learn_from_free_text(NameKind::File, &file.mode);
        }
        let Some(arbitrator) = &facts.arbitrator else { return };
        self.add_tls_path(&arbitrator.file);
        for options in arbitrator.running_options.iter().chain([&arbitrator.options]) {
            self.learn_from_single_line(options.as_bytes());
            options.split([';', '=']).filter(|value| value.starts_with('/')).for_each(|path| self.add_tls_path(path));
        }
    }

    /// Learns the directories and the name of a TLS file, which is often called after its subject.
    pub fn add_tls_path(&mut self, path: &str) {
        let stem = [".pem", ".crt", ".key"].iter().find_map(|suffix| path.strip_suffix(suffix)).unwrap_or(path);
        let (directory, name) = stem.rsplit_once('/').unwrap_or(("", stem));
        self.learn_from_free_text(NameKind::Directory, directory);
        self.learn_from_free_text(NameKind::File, name);
    }

    fn learn_from_certificates(&mut self, content: &[u8]) {
        let certificates = read_certificates(content);
        // A diagnosis lists the labels of the blocks that a file has instead of the expected one.
        for error in [certificates.as_ref().err(), read_key(content).as_ref().err()] {
            if let Some(PemError::WrongContent { found, .. }) = error {
                self.learn_from_free_text(NameKind::CertSubject, found);
            }
        }
        for certificate in certificates.unwrap_or_default() {
            for (_, value) in attributes(&certificate.subject).chain(attributes(&certificate.issuer)) {
                self.add_name(NameKind::CertSubject, value);
            }
            let CertNames { common_name, dns, addresses, wildcard_matches } = &certificate.names;
            common_name.iter().for_each(|name| self.add_name(NameKind::CertSubject, name));
            for name in dns.iter().chain(wildcard_matches) {
                self.add_name(kind_of_dns_name(name), name);
            }
            addresses.iter().for_each(|address| self.add_name(NameKind::Address, &address.to_string()));
        }
    }

    /// Redacts the description of a file, or TLS facts whose certificates are descriptions. Returns `None` for any other
    /// text. [`Self::learn_from_tls_file`] must have been called for it.
    pub fn redact_tls_description(&self, text: &str) -> Option<String> {
        let Some(TlsFacts { files, presented, arbitrator }) = TlsFacts::parse(text.as_bytes()) else {
            return self.redact_certificates(text);
        };
        // Each struct is written out in full, so that a new field cannot be copied by accident.
        let files = files.into_iter().map(|FileStatus { path, mode, owner_id, modified, changed }| FileStatus {
            path: self.redact(&path),
            mode: self.redact(&mode),
            owner_id,
            modified,
            changed,
        });
        let arbitrator = arbitrator.map(|own| ArbitratorTls {
            file: self.redact(&own.file),
            options: self.redact(&own.options),
            running_options: own.running_options.map(|options| self.redact(&options)),
            presented: self.redact_certificates(&own.presented).unwrap_or_default(),
        });
        let presented = self.redact_certificates(&presented).unwrap_or_default();
        Some(TlsFacts { files: files.collect(), presented, arbitrator }.to_json())
    }

    fn redact_certificates(&self, text: &str) -> Option<String> {
        let mut description = FileDescription::parse(text.as_bytes())?;
        for certificate in description.certificates_mut() {
            certificate.subject = self.redact_subject(&certificate.subject);
            certificate.issuer = self.redact_subject(&certificate.issuer);
            certificate.names = self.redact_certificate_names(&certificate.names);
        }
        Some(description.to_text())
    }

    fn redact_subject(&self, subject: &str) -> String {
        let redact = |(label, value)| format!("{label}{}", self.redact_name(NameKind::CertSubject, value));
        Vec::from_iter(attributes(subject).map(redact)).join(", ")
    }

    fn redact_certificate_names(&self, names: &CertNames) -> CertNames {
        let redact_host = |name: &String| self.redact_name(kind_of_dns_name(name), name);
        let mut wildcard_matches = Vec::from_iter(names.wildcard_matches.iter().map(redact_host));
        if names.dns.iter().chain(&names.common_name).any(|name| name.starts_with("*.")) {
            for (host, index) in self.map.values() {
                if !host.starts_with('*') && self.map.kind(index) != NameKind::Address && names.matches_host(host) {
                    wildcard_matches.push(self.finder().pseudonym(index).to_owned());
                }
            }
        }
        wildcard_matches.sort();
        wildcard_matches.dedup();
        CertNames {
            common_name: names.common_name.as_ref().map(|name| self.redact_name(NameKind::CertSubject, name)),
            dns: names.dns.iter().map(redact_host).collect(),
            addresses: names.addresses.iter().filter_map(|address| self.redact_address(*address)).collect(),
            wildcard_matches,
        }
    }
}

/// A certificate can have any text as a DNS name, and only the part before a port or path would count as a host.
fn kind_of_dns_name(name: &str) -> NameKind {
    if name.contains([':', '/', '?', '[']) { NameKind::CertSubject } else { NameKind::Host }
}

/// Splits a distinguished name into pairs such as `CN=` and its value. A part with an unknown type, or one that follows a
/// comma within a value, is a value as a whole.
fn attributes(subject: &str) -> impl Iterator<Item = (&str, &str)> {
    subject.split(", ").flat_map(|part| part.split(" + ")).map(|part| {
        let label = STANDARD_ATTRIBUTES.iter().find(|label| part.starts_with(**label));
        part.split_at(label.map_or(0, |label| label.len()))
    })
}

//! Matches host names against a certificate, and formats and normalizes distinguished names.

use serde::{Deserialize, Serialize};
use x509_parser::x509::{AttributeTypeAndValue, X509Name};

use crate::ip::Address;

/// The common name and subject alternative names of a certificate. Galera ignores them, but SST scripts and SQL clients
/// may verify them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertNames {
    /// The last common name (CN) in the subject.
    #[serde(deserialize_with = "Option::deserialize")]
    pub common_name: Option<String>,
    pub dns: Vec<String>,
    pub addresses: Vec<Address>,
    /// In a redacted description, the hosts that a wildcard matches. Its pseudonym does not show that.
    pub wildcard_matches: Vec<String>,
}

impl CertNames {
    /// Returns whether a client that verifies host names accepts the certificate for `host`, a name or an IP address.
    /// As in OpenSSL, the common name is used only if there are no DNS names.
    pub fn matches_host(&self, host: &str) -> bool {
        if let Some(address) = Address::parse(host) {
            return self.addresses.contains(&address);
        }
        let host = host.trim_end_matches('.');
        match &self.common_name {
            _ if self.wildcard_matches.iter().any(|name| name == host) => true,
            Some(name) if self.dns.is_empty() => matches_pattern(name, host),
            _ => self.dns.iter().any(|name| matches_pattern(name, host)),
        }
    }
}

/// Returns whether `host` matches `pattern`, ignoring case. A leading `*` matches exactly one label.
fn matches_pattern(pattern: &str, host: &str) -> bool {
    let Some(domain) = pattern.strip_prefix("*.") else {
        return pattern.eq_ignore_ascii_case(host);
    };
    let rest = host.split_once('.').filter(|(label, _)| !label.is_empty());
    domain.contains('.') && rest.is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain))
}

/// Formats a distinguished name for display, for example `O=Example Ltd, CN=db1`.
pub(super) fn format_name(name: &X509Name) -> String {
    name.to_string_with_registry(x509_parser::objects::oid_registry())
        .unwrap_or_else(|_| name.iter_attributes().map(attribute_text).collect::<Vec<_>>().join(", "))
}

/// Returns a string that is equal for names that OpenSSL considers equal: case and repeated whitespace are ignored.
pub(super) fn normalize_name(name: &X509Name) -> String {
    let part = |attribute: &AttributeTypeAndValue| {
        let words: Vec<String> =
            attribute_text(attribute).split_ascii_whitespace().map(str::to_ascii_lowercase).collect();
        format!("{}={}", attribute.attr_type(), words.join(" "))
    };
    name.iter_attributes().map(part).collect::<Vec<_>>().join("\n")
}

/// Returns the value of a name attribute, decoded lossily if it is not a supported string type.
pub(super) fn attribute_text(attribute: &AttributeTypeAndValue) -> String {
    match attribute.as_str() {
        Ok(text) => text.to_owned(),
        Err(_) => String::from_utf8_lossy(attribute.as_slice()).into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(common_name: &str, dns: &[&str]) -> CertNames {
        CertNames {
            common_name: Some(common_name.to_owned()),
            dns: dns.iter().map(|name| (*name).to_owned()).collect(),
            addresses: vec![Address::parse("10.0.0.1").expect("an address")],
            wildcard_matches: Vec::new(),
        }
    }

    #[test]
    fn common_name_counts_only_without_dns_names() {
        assert!(names("db1", &[]).matches_host("DB1"));
        assert!(!names("db1", &["db2"]).matches_host("db1"));
    }

    #[test]
    fn wildcard_matches_exactly_one_label() {
        let wildcard = names("x", &["*.example.org"]);
        assert!(wildcard.matches_host("db1.example.org."));
        assert!(
            !wildcard.matches_host("example.org")
                && !wildcard.matches_host("a.b.example.org")
                && !wildcard.matches_host(".example.org")
        );
        assert!(!names("x", &["*.org"]).matches_host("example.org"));
    }

    #[test]
    fn ip_address_matches_only_ip_entries() {
        assert!(names("x", &[]).matches_host("10.0.0.1"));
        assert!(!names("10.0.0.2", &["10.0.0.2"]).matches_host("10.0.0.2"));
    }
}

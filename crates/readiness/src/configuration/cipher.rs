//! Checks `socket.ssl_cipher`, the OpenSSL cipher list for TLS 1.2 and older. The option cannot select TLS 1.3 cipher
//! suites.

use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// Reports ineffective and weak entries in the cipher list. Empty if TLS is off or no list is set.
pub(crate) fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let Some(list) = node.provider.get("socket.ssl_cipher").filter(|list| !list.is_empty() && node.has_tls()) else {
        return Vec::new();
    };
    let names: Vec<&str> = list.split([':', ',', ' ']).filter(|name| !name.is_empty()).collect();
    let finding = |check_id, names: &[&str]| {
        CheckFinding::new(check_id, &node.name)
            .with_settings(node.provider_options_setting())
            .with_text("names", names.join(", "))
            .with_text("list", list)
    };
    let (ignored, effective): (Vec<&str>, Vec<&str>) =
        names.iter().partition(|name| is_tls13_name(name) || !is_plausible_name(name));
    if effective.is_empty() && !ignored.is_empty() {
        let has_tls13_name = ignored.iter().any(|name| is_tls13_name(name));
        let check_id = if has_tls13_name { "tls-cipher-tls13-name" } else { "tls-cipher-list-invalid" };
        return vec![finding(check_id, &ignored).with_change("socket.ssl_cipher", None)];
    }
    let weak: Vec<&str> = effective.iter().copied().filter(|name| is_suite(name) && !is_aead(name)).collect();
    let static_key: Vec<&str> =
        effective.iter().copied().filter(|name| is_suite(name) && is_aead(name) && !is_ephemeral(name)).collect();
    let mut findings = Vec::new();
    if !ignored.is_empty() {
        findings.push(finding("tls-cipher-without-effect", &ignored));
    }
    if !weak.is_empty() {
        findings.push(finding("tls-cipher-not-aead", &weak));
    }
    if !static_key.is_empty() {
        findings.push(finding("tls-cipher-without-forward-secrecy", &static_key));
    }
    findings.into_iter().map(|finding| finding.with_change("socket.ssl_cipher", Some(RECOMMENDED_CIPHERS))).collect()
}

/// Cipher list with authenticated encryption and forward secrecy, for both RSA and ECDSA certificates.
const RECOMMENDED_CIPHERS: &str = "ECDHE+AESGCM:ECDHE+CHACHA20";

/// Returns whether `name` exists only in TLS 1.3. OpenSSL ignores such names in this list.
fn is_tls13_name(name: &str) -> bool {
    name.starts_with("TLS_") || name == "CHACHA20-POLY1305"
}

/// The hyphen-separated parts that occur in OpenSSL cipher suite names.
const SUITE_NAME_PARTS: [&str; 40] = [
    "ADH",
    "AECDH",
    "AES128",
    "AES256",
    "ARIA128",
    "ARIA256",
    "CAMELLIA128",
    "CAMELLIA256",
    "CBC",
    "CBC3",
    "CCM",
    "CCM8",
    "CHACHA20",
    "DES",
    "DH",
    "DHE",
    "DSS",
    "ECDH",
    "ECDHE",
    "ECDSA",
    "EDH",
    "GCM",
    "GOST2001",
    "GOST89",
    "GOST94",
    "IDEA",
    "MD5",
    "NULL",
    "POLY1305",
    "PSK",
    "RC4",
    "RSA",
    "SEED",
    "SHA",
    "SHA256",
    "SHA384",
    "SRP",
    "3DES",
    "AES",
    "EXP",
];

/// Returns whether OpenSSL may know `name`. Names of cipher groups vary between OpenSSL versions, so they are always
/// accepted.
fn is_plausible_name(name: &str) -> bool {
    !is_suite(name) || name.split('-').all(|part| SUITE_NAME_PARTS.contains(&part))
}

/// Returns whether `name` is a single cipher suite, not a group (`HIGH`, `ECDHE+AESGCM`) or an exclusion (`!aNULL`).
fn is_suite(name: &str) -> bool {
    name.contains('-') && !name.contains('+') && !name.starts_with(['!', '-', '+', '@'])
}

fn is_aead(name: &str) -> bool {
    ["GCM", "CHACHA20", "CCM", "POLY1305"].iter().any(|word| name.contains(word))
}

fn is_ephemeral(name: &str) -> bool {
    name.starts_with("ECDHE") || name.starts_with("DHE")
}

#[cfg(test)]
mod tests {
    use galera_rca_node::configuration::ProviderOptionSet;

    use super::*;

    fn check_ids(list: &str) -> Vec<&'static str> {
        let provider = ProviderOptionSet::parse(&format!("socket.ssl=yes;socket.ssl_cipher={list}"));
        findings(&NodeConfig { provider, ..NodeConfig::default() })
            .into_iter()
            .map(|finding| finding.check_id)
            .collect()
    }

    #[test]
    fn ineffective_and_weak_ciphers_are_reported() {
        assert_eq!(check_ids("TLS_AES_256_GCM_SHA384"), ["tls-cipher-tls13-name"]);
        assert_eq!(check_ids("AES-256-STRONG"), ["tls-cipher-list-invalid"]);
        let expected = ["tls-cipher-without-effect", "tls-cipher-without-forward-secrecy"];
        assert_eq!(check_ids("AES256-GCM-SHA384:CHACHA20-POLY1305"), expected);
        assert_eq!(check_ids("ECDHE-RSA-AES128-SHA"), ["tls-cipher-not-aead"]);
        assert!(
            check_ids("ECDHE-RSA-AES256-GCM-SHA384").is_empty()
                && check_ids(RECOMMENDED_CIPHERS).is_empty()
                && check_ids("HIGH:!aNULL").is_empty()
        );
    }
}

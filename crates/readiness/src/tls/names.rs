//! Checks the host names in a node's certificate. Galera itself does not verify them, but an SST donor may.

use galera_rca_node::certificate::CertNames;
use galera_rca_rules::schema::CaptureType;

use super::{DonorNameCheck, ParsedTlsFiles};
use crate::finding::CheckFinding;

/// Reports a name that a donor would not find in the certificate, or else a certificate that covers none of the node's
/// names.
pub(super) fn check_names(parsed: &ParsedTlsFiles) -> Option<CheckFinding> {
    let names = &parsed.chain.first()?.names;
    let files = parsed.files;
    let finding = |check_id, missing: String| {
        let covered = describe_names(names);
        let finding = files.finding(check_id).with_value("missing", missing, CaptureType::Text).with_value(
            "names",
            &covered,
            CaptureType::Text,
        );
        let (file, line) = parsed.locate(|certificate| certificate == &parsed.chain[0]);
        file.cite(finding, line, &format!("it was issued for {covered}"))
    };
    if let Some(expected) = files.donor_name_check.as_ref().and_then(|expected| missing_donor_name(names, expected)) {
        return Some(finding("certificate-name-donor", expected));
    }
    // A certificate without any subject alternative name is meant to be shared between nodes.
    let is_shared = names.dns.is_empty() && names.addresses.is_empty();
    let is_foreign = !files.hosts.is_empty() && !files.hosts.iter().any(|host| names.matches_host(host));
    (is_foreign && !is_shared).then(|| finding("certificate-name", files.hosts.join(", ")))
}

/// Returns the name that a donor verifies, if the certificate does not cover it.
fn missing_donor_name(names: &CertNames, expected: &DonorNameCheck) -> Option<String> {
    let common_name = names.common_name.as_ref();
    match expected {
        // socat accepts a matching common name even if there are subject alternative names.
        DonorNameCheck::Host(host) => (!names.matches_host(host) && common_name != Some(host)).then(|| host.clone()),
        DonorNameCheck::CommonName => common_name.filter(|name| !names.matches_host(name)).cloned(),
    }
}

fn describe_names(names: &CertNames) -> String {
    let addresses = names.addresses.iter().map(ToString::to_string);
    let alt_names: Vec<String> = names.dns.iter().cloned().chain(addresses).collect();
    if alt_names.is_empty() {
        names.common_name.clone().unwrap_or_else(|| "nobody".to_owned())
    } else {
        alt_names.join(", ")
    }
}

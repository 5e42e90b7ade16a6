//! The parts of the stable id of a diagnosis or an alert.

use sha2::{Digest, Sha256};

/// Returns the first 16 hexadecimal digits of the SHA-256 of `parts`, each followed by a line feed.
pub fn short_hash(parts: &[&str]) -> String {
    let hash = Sha256::digest(parts.join("\n") + "\n");
    hash.iter().take(8).map(|byte| format!("{byte:02x}")).collect()
}

/// Returns `label/name`, leaving out a part that is unknown. The label is included because many clusters keep the
/// default cluster name.
pub fn cluster_key(label: Option<&str>, name: Option<&str>) -> String {
    Vec::from_iter(label.into_iter().chain(name)).join("/")
}

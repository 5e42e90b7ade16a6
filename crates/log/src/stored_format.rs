//! Recognizes a file that a later release has stored in a format which this release cannot read.
//!
//! A text file states its version in its first line, as in `# galera-rca catalog 1`. A JSON file has it in its field `schema`,
//! as in `galera-rca/container/1`. A file that states none has version 1.

use std::sync::LazyLock;

use regex::bytes::Regex;

/// Each stored format with the latest version that this release reads.
const VERSIONS: [(&str, u32); 10] = [
    ("archive", 1),
    ("bundle", 1),
    ("catalog", 1),
    ("container", 1),
    ("follow-state", 2),
    ("host facts", 1),
    ("pseudonym map", 1),
    ("rule", 1),
    ("settings", 1),
    ("supervisor", 1),
];

/// Matches the name and the version of a format in a first line, or in a field of a JSON object.
static DECLARATION: LazyLock<Regex> = LazyLock::new(|| {
    let pattern =
        r#"(?-u)\A(?:\xEF\xBB\xBF)?(?:# galera-rca |\{(?s:.*?)"schema": ?"galera-rca/)([a-z -]+)[ /](\d{1,9})["\r\n]"#;
    Regex::new(pattern).expect("a valid expression")
});

/// A file has a later version of its format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a later version of galera-rca wrote this file; upgrade galera-rca to read it")]
pub struct LaterVersion;

/// Checks the version that a file states in `head`, which is its content or the beginning of that.
///
/// # Errors
/// The version is later than the one that this release reads.
pub fn check_version(head: &[u8]) -> Result<(), LaterVersion> {
    // Most runs read no stored file, and then need not compile the expression.
    if memchr::memmem::find(head, b"galera-rca").is_none() {
        return Ok(());
    }
    let Some(found) = DECLARATION.captures(head) else { return Ok(()) };
    let stated = String::from_utf8_lossy(&found[2]).parse().unwrap_or(u32::MAX);
    let is_later = VERSIONS.iter().any(|(name, latest)| name.as_bytes() == &found[1] && stated > *latest);
    if is_later { Err(LaterVersion) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_version_of_a_stored_format_is_refused() {
        for later in [
            "# galera-rca host facts 2\n",
            "\u{feff}# galera-rca rule 10\r\n",
            "{\n \"schema\": \"galera-rca/bundle/2\"",
        ] {
            assert_eq!(check_version(later.as_bytes()), Err(LaterVersion), "{later}");
        }
        for other in
            ["", "# galera-rca catalog 1\n", "x\n# galera-rca rule 2\n", r#"{"schema":"galera-rca/diagnosis/2"}"#]
        {
            assert_eq!(check_version(other.as_bytes()), Ok(()), "{other}");
        }
    }
}

//! Finds the few places of a log at which a password can be, several times as fast as the detectors could.

use std::sync::LazyLock;

use regex::bytes::Regex;

/// A line with a password contains one of these in lower case, or an account as in `user:password@host`. A test compares
/// them with the keywords of the detectors.
const HINTS: &[&str] = &[
    // The names of secrets, and the messages that repeat a misspelled one
    "pass",
    "pasw",
    "pswd",
    "pwd",
    "ekey",
    "secret",
    "token",
    "credential",
    "_key",
    "-key",
    "apikey",
    "auth",
    "sst_au",
    "sst-au",
    "unknown variable",
    "unknown option",
    // Statements
    "identified",
    "crypt(",
    "crypt (",
    "code(",
    "code (",
    "kdf",
    "grant ",
    "create user",
    "alter user",
    "create server",
    "alter server",
    "replace user",
    "replace server",
    "change master",
    "change replication",
    "connection=",
    "connection =",
    "connection '",
    // Command lines and URLs
    " -p",
    "\t-p",
    "'-p",
    "\"-p",
    "=-p",
    " -k ",
    "curl",
    "bearer ",
    "@tcp(",
    "hook",
    "/services/",
    "/bot",
    " --status ",
    "notify_cmd",
    "notify-cmd",
];

/// The words of frequent messages that begin like a hint.
const ROUTINE_WORDS: [&str; 5] = ["authenticated", "authentication)", "passing ", "password: no)", "password: yes)"];

/// Returns the ascending offsets of the hints in `text`.
pub(super) fn hinted_offsets(text: &[u8]) -> Vec<usize> {
    // Ignoring case would leave too many literals for a vectorized search, which takes longer than this copy.
    static SEARCHER: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(&Vec::from_iter(HINTS.iter().map(|hint| regex::escape(hint))).join("|")).expect("escaped literals")
    });
    let mut lower = text.to_vec();
    lower.make_ascii_lowercase();
    let mut offsets = Vec::from_iter(SEARCHER.find_iter(&lower).map(|hint| hint.start()));
    offsets.retain(|offset| !ROUTINE_WORDS.iter().any(|words| lower[*offset..].starts_with(words.as_bytes())));

    let mut word_end = 0;
    for at in memchr::memchr_iter(b'@', text) {
        let mut word = text[word_end..at].iter().rev().take_while(|byte| !byte.is_ascii_whitespace());
        if word.any(|byte| *byte == b':') {
            offsets.push(at);
        }
        word_end = at;
    }
    offsets.sort_unstable();
    offsets
}

#[cfg(test)]
mod tests {
    use super::super::secrets::{LAST_WORDS, SECRET_KEYWORDS};
    use super::*;

    #[test]
    fn each_name_of_a_secret_has_a_hint() {
        for keyword in SECRET_KEYWORDS.iter().chain(LAST_WORDS) {
            for spelling in [keyword.to_uppercase(), keyword.replace('_', "-")] {
                let has_hint = !hinted_offsets(spelling.as_bytes()).is_empty();
                assert!(has_hint, "{spelling}");
            }
        }
    }
}

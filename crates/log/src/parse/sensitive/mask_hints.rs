//! Finds the few places of a log at which a password can be, many times as fast as the detectors could.

use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input, MatchKind};
use memchr::memmem;

use super::secrets::{is_key_byte, secret_kind};

/// What must follow a word to make it a hint.
#[derive(Clone, Copy)]
enum Sequel {
    Anything,
    /// Anything but one of these, with which the word is a part of a frequent message.
    Except(&'static [&'static str]),
    /// The rest of the name of a secret, and its value.
    Value,
    /// One of these after any spaces, or the end of the line.
    Token(&'static [&'static str]),
}

/// A line with a password has one of these in lower case, one of [`SHORT_HINTS`], or an account as in
/// `user:password@host`. A test compares them with the detectors.
///
/// The vectorized search compares the first four bytes of all words at once. A shorter word, or one that begins like
/// frequent text, would slow it down.
const HINTS: &[(&str, Sequel)] = &[
    // The names of secrets, and the messages that repeat a misspelled one
    ("passw", Sequel::Except(&["ord: no)", "ord: yes)"])),
    ("pass", Sequel::Value),
    ("pasw", Sequel::Anything),
    ("pswd", Sequel::Anything),
    ("secret", Sequel::Anything),
    ("token", Sequel::Anything),
    ("credential", Sequel::Value),
    ("ekey", Sequel::Value),
    ("_key", Sequel::Value),
    ("-key", Sequel::Value),
    ("ikey", Sequel::Value),
    ("authorization", Sequel::Anything),
    ("auth", Sequel::Value),
    ("_string", Sequel::Anything),
    ("sst_au", Sequel::Anything),
    ("sst-au", Sequel::Anything),
    ("known ", Sequel::Token(&["variable", "option"])),
    // Statements
    ("identified", Sequel::Anything),
    ("crypt", Sequel::Token(&["("])),
    ("code", Sequel::Token(&["("])),
    ("grant", Sequel::Except(&["ed"])),
    ("create", Sequel::Token(&["user", "server"])),
    ("alter", Sequel::Token(&["user", "server"])),
    ("place", Sequel::Token(&["user", "server"])),
    ("change", Sequel::Token(&["master", "replication"])),
    ("connection", Sequel::Token(&["=", "'", "\""])),
    // Command lines and URLs
    ("ssl enc", Sequel::Anything),
    ("ssl' enc", Sequel::Anything),
    ("curl", Sequel::Anything),
    ("bearer ", Sequel::Anything),
    ("@tcp(", Sequel::Anything),
    ("hook", Sequel::Anything),
    ("/services/", Sequel::Anything),
    ("/bot", Sequel::Anything),
    ("--status ", Sequel::Anything),
    ("y_cmd", Sequel::Except(&[" is not defined"])),
    ("y-cmd", Sequel::Anything),
];

/// The hints that are too short for that search, each with the bytes that may precede it, or none for any.
const SHORT_HINTS: [(&str, &[u8]); 3] = [("pwd", b""), ("kdf", b""), ("-p", b" \t'\"=")];

/// Limits the search for the ends of a name, so that a long word takes no quadratic time.
const MAX_NAME_BYTES: usize = 256;

impl Sequel {
    /// Returns whether this follows the word that ends at the offset `end` of `text`.
    fn follows(self, text: &[u8], end: usize) -> bool {
        let (before, rest) = text.split_at(end);
        match self {
            Self::Anything => true,
            Self::Except(endings) => !endings.iter().any(|ending| rest.starts_with(ending.as_bytes())),
            Self::Value => {
                let name_rest = rest.iter().take(MAX_NAME_BYTES).take_while(|byte| is_key_byte(byte)).count();
                let name_start = before.iter().rev().take(MAX_NAME_BYTES).take_while(|byte| is_key_byte(byte)).count();
                let name = &text[end - name_start..end + name_rest];
                let next = rest[name_rest..].iter().find(|byte| !matches!(byte, b' ' | b'\\' | b'\'' | b'"' | b'`'));
                let has_value = matches!(next, Some(b'=' | b':' | b'|' | b'\t')) || name.starts_with(b"-");
                name.len() >= MAX_NAME_BYTES || (has_value && secret_kind(&String::from_utf8_lossy(name)).is_some())
            }
            Self::Token(tokens) => {
                let rest = &rest[rest.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count()..];
                // A log in JSON has a backslash in place of a line break.
                matches!(rest, [] | [b'\r' | b'\n' | b'\\', ..])
                    || tokens.iter().any(|token| rest.starts_with(token.as_bytes()))
            }
        }
    }
}

/// Returns the ascending offsets of the hints in `text`.
pub(super) fn hinted_offsets(text: &[u8]) -> Vec<usize> {
    static SEARCHER: LazyLock<AhoCorasick> = LazyLock::new(|| {
        let mut builder = AhoCorasick::builder();
        builder.match_kind(MatchKind::LeftmostFirst).kind(Some(AhoCorasickKind::ContiguousNFA));
        builder.build(HINTS.iter().map(|(word, _)| word)).expect("hints are a few short texts")
    });
    // A search that ignores case is not vectorized, and takes longer than this copy.
    let lower = text.to_ascii_lowercase();
    let (mut offsets, mut position) = (Vec::new(), 0);
    while let Some(word) = SEARCHER.find(Input::new(&lower).range(position..)) {
        if HINTS[word.pattern()].1.follows(&lower, word.end()) {
            offsets.push(word.start());
        }
        // Words can overlap, as in `createkey=`.
        position = word.start() + 1;
    }
    for (word, predecessors) in SHORT_HINTS {
        let is_hint = |start: &usize| {
            predecessors.is_empty()
                || text[..*start].last().is_none_or(|byte| *byte == b'\n' || predecessors.contains(byte))
        };
        offsets.extend(memmem::find_iter(&lower, word).filter(is_hint));
    }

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
    use super::super::PasswordMask;
    use super::super::secrets::{LAST_WORDS, SECRET_KEYWORDS};
    use super::*;

    fn assert_hinted(line: &str) {
        assert_ne!(PasswordMask::apply_to_text(line), line, "no detector finds a password");
        assert!(!hinted_offsets(line.as_bytes()).is_empty(), "{line}");
    }

    #[test]
    fn each_name_of_a_secret_has_a_hint() {
        for keyword in SECRET_KEYWORDS.iter().chain(LAST_WORDS) {
            for name in [keyword.to_uppercase(), keyword.replace('_', "-")] {
                for form in
                    ["x_§=abc", "x_§ = abc", "run --§ abc", "x_§: abc", r#"x "{\"§\":\"abc\"}""#, "| x_§ | abc |"]
                {
                    let line = form.replace('§', &name);
                    assert!(!hinted_offsets(line.as_bytes()).is_empty(), "{line}");
                }
            }
        }
    }

    #[test]
    fn each_command_and_statement_with_a_password_has_a_hint() {
        for line in [
            "run createkey=abc",
            "-pabcd",
            "mariadb '-pabcd'",
            "mariadb-admin password abc",
            "openssl enc -K abc",
            "openssl rsa -passin pass:abc",
            "ipmitool -P abc",
            "curl -u a:'abc'",
            "Authorization: Basic abc",
            "header Bearer abc",
            "dsn a:b c@tcp(h)/d",
            "mysql://a:abc@h/d",
            "https://h/services/abc",
            "https://h/botabc",
            "https://hooks.invalid/abc",
            "Failed to execute: /bin/notify abc --status synced",
            "wsrep_notify_cmd = /bin/notify abc",
            "unknown variable 'wsrep_sst_atuh=a:abc'",
            "query: DO AES_ENCRYPT   (a, 'abc')",
            "query: DO DECODE\t(a, 'abc')",
            "query: DO KDF('abc', 'salt')",
            "query: GRANT\tALL ON a.* TO 'abc'",
            "query: CREATE OR REPLACE   SERVER s FOREIGN DATA WRAPPER m OPTIONS (HOST 'abc')",
            "query: ALTER   USER 'abc'",
            "query: CHANGE   MASTER TO MASTER_HOST 'abc'",
            "query: CREATE TABLE t (a INT) CONNECTION   \"abc\"",
            "query: UPDATE user SET authentication_string = CONCAT('abc')",
        ] {
            assert_hinted(line);
        }
    }

    #[test]
    fn frequent_messages_have_no_hint() {
        for line in [
            "Aborted connection 7 to db: 'auth' user: 'unauthenticated' host: 'h' (closed without authentication)",
            "Access denied for user 'a'@'h' (using password: YES)",
            "WSREP: wsrep_notify_cmd is not defined, skipping notification.",
            "WSREP: Passing config to GCS: socket.ssl_key = /etc/key.pem",
            "WSREP: Running: 'wsrep_sst_rsync --bypass --role 'donor'",
        ] {
            assert!(hinted_offsets(line.as_bytes()).is_empty(), "{line}");
        }
    }
}

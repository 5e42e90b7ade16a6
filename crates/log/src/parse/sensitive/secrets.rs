//! Finds secrets by the key that precedes them: `password=…`, `--encrypt-key=…`, `"token":"…"`,
//! `wsrep_sst_auth = "user:…"`.

use std::ops::Range;
use std::sync::LazyLock;

use aho_corasick::AhoCorasick;

use super::allowlist::is_placeholder;
use super::secret_end::{Unquoted, secret_end};
use super::span::{NameKind, SensitiveSpan, SpanKind};

/// A name that contains one of these holds a secret. `_` also stands for `-`.
///
/// The lists in this file are the only definition of which names are secret; see [`secret_kind`].
pub(super) const SECRET_KEYWORDS: &[&str] = &[
    "passw",
    "passphrase",
    "pswd",
    "filekey",
    "ekey",
    "secret",
    "token",
    "credential",
    "encrypt_key",
    "encryption_key",
    "access_key",
    "api_key",
    "apikey",
    "authentication_string",
    SST_AUTH,
];

/// Covers `wsrep_sst_auth`, the abbreviations that the server accepts for it, and most misspellings.
const SST_AUTH: &str = "sst_au";

/// These mark a secret only as the last word of a name: `bind_root_pwd`, but not `default_authentication_plugin`.
pub(super) const LAST_WORDS: &[&str] = &["auth", "pass", "pwd"];

/// A name with such an ending holds a location or a policy, not the secret itself.
const HARMLESS_ENDINGS: &[&str] = &[
    "_file",
    "_dir",
    "_path",
    "_plugin",
    "_size",
    "_errors",
    "_lifetime",
    "_validation",
    "_interval",
    "encryption_key_id",
];

/// Single-dash options of `find`, `openssl` and similar programs that are not `-pPASSWORD`.
const OPTIONS_WITH_P: &[&str] = &[
    "-pass", "-passin", "-passout", "-path", "-pbkdf2", "-perm", "-port", "-print", "-print0", "-printf", "-prune",
    "-pubin", "-pubkey", "-pubout",
];

/// SQL keywords and functions that are followed by a password or a key, besides the names in [`SECRET_KEYWORDS`].
const SQL_KEYWORDS: &[&str] = &["identified", "crypt("];

/// Long words that mark a secret even with a typo, because a misspelled option still holds the real password.
const WORDS_WITH_TYPOS: [(&str, usize); 4] = [("password", 2), ("passphrase", 2), ("secret", 1), ("filekey", 1)];

/// A name with such a typo still contains one of these.
const TYPO_HINTS: &[&str] = &["pas", "word", "phrase", "sec", "ret", "_file", "sst_"];

static KEYWORD_MATCHER: LazyLock<AhoCorasick> = LazyLock::new(|| {
    let spellings = SECRET_KEYWORDS
        .iter()
        .chain(LAST_WORDS)
        .chain(TYPO_HINTS)
        .flat_map(|key| [(*key).to_owned(), key.replace('_', "-")]);
    AhoCorasick::builder().ascii_case_insensitive(true).build(spellings).expect("keys are a few short texts")
});

/// What the value of a secret option or variable consists of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretKind {
    /// A password, token or key.
    Password,
    /// `user:password`
    Account,
}

/// Returns the kind of secret that an option, variable or field called `name` holds, or `None` if it holds none.
///
/// Case, leading dashes and the choice of `-` or `_` do not matter. Every command that hides secrets asks this function.
pub fn secret_kind(name: &str) -> Option<SecretKind> {
    let name = name.trim().to_ascii_lowercase().replace('-', "_");
    // The variables of the password validation plugins are numbers that also occur elsewhere in a text.
    if HARMLESS_ENDINGS.iter().any(|ending| name.ends_with(ending)) || name.contains("_password_check_") {
        return None;
    }
    let last_word = name.rsplit(['_', '.']).next().unwrap_or_default();
    let is_sst_auth =
        name.contains(SST_AUTH) || (name.contains("sst_") && strsim::osa_distance(last_word, "auth") == 1);
    if last_word == "auth" || is_sst_auth {
        return Some(SecretKind::Account);
    }
    let has_keyword = LAST_WORDS.contains(&last_word) || SECRET_KEYWORDS.iter().any(|key| name.contains(key));
    (has_keyword || name.split(['_', '.']).any(is_misspelled_keyword)).then_some(SecretKind::Password)
}

fn is_misspelled_keyword(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_alphabetic())
        && WORDS_WITH_TYPOS.iter().any(|(keyword, max_edits)| {
            word.len().abs_diff(keyword.len()) <= *max_edits && strsim::osa_distance(word, keyword) <= *max_edits
        })
}

/// Returns the byte offset of the first secret name or SQL keyword in `text`, after which a password may follow.
pub fn first_secret_keyword(text: &str) -> Option<usize> {
    let lower = text.to_ascii_lowercase();
    let keywords = SQL_KEYWORDS.iter().filter_map(|keyword| lower.find(keyword));
    keywords.chain(next_secret_name(text.as_bytes(), 0).map(|(name, _)| name.start)).min()
}

/// Returns the range of the first secret name at or after the offset `from`.
fn next_secret_name(line: &[u8], mut from: usize) -> Option<(Range<usize>, SecretKind)> {
    loop {
        let hit = from + KEYWORD_MATCHER.find(line.get(from..)?)?.start();
        let start = hit - line[from..hit].iter().rev().take_while(|byte| is_key_byte(byte)).count();
        from = hit + line[hit..].iter().take_while(|byte| is_key_byte(byte)).count();
        if let Some(kind) = secret_kind(&String::from_utf8_lossy(&line[start..from])) {
            return Some((start..from, kind));
        }
    }
}

/// Returns the spans of all values whose key contains one of [`SECRET_KEYWORDS`]. A `user:password` value of an `auth`
/// key yields two spans.
pub(super) fn find_spans(line: &[u8]) -> Vec<SensitiveSpan> {
    let mut spans = attached_passwords(line);
    let mut cursor = 0;
    while let Some((name, kind)) = next_secret_name(line, cursor) {
        cursor = name.end;
        if is_ordinary_word(&line[name.clone()], &line[name.end..])
            || is_file_name(line, &name)
            || is_server_uid(line, &name)
        {
            continue;
        }
        let Some(value) = find_value(line, name.start, cursor).or_else(|| table_cell(line, &name)) else { continue };
        cursor = value.end.max(cursor);
        spans.extend(split_credentials(line, value, kind == SecretKind::Account));
    }
    spans
}

/// Recognizes `second pass: done` and the working directory `PWD=/srv`, as opposed to `pass=…` and OpenSSL's `pass:…`.
fn is_ordinary_word(name: &[u8], rest: &[u8]) -> bool {
    let is_bare = LAST_WORDS.iter().any(|word| name.eq_ignore_ascii_case(word.as_bytes()));
    (is_bare && rest.starts_with(b": ")) || (name == b"PWD" && rest.starts_with(b"=/"))
}

/// Recognizes the path in `/run/secrets/root_password: Permission denied`, which an error follows.
fn is_file_name(line: &[u8], name: &Range<usize>) -> bool {
    let has_colon = line[name.end..].starts_with(b": ") || line[name.end..].starts_with(b"': ");
    let mut word = line[..name.start].iter().rev().take_while(|byte| is_key_byte(byte) || b"./".contains(byte));
    has_colon && word.any(|byte| *byte == b'/')
}

/// Recognizes the random Base64 text in the server's first message, which ends with `=` and may spell any keyword.
fn is_server_uid(line: &[u8], name: &Range<usize>) -> bool {
    const MAX_UID_BYTES: usize = 28;
    let word = line[..name.start].iter().rev().take(MAX_UID_BYTES).take_while(|byte| **byte != b' ');
    line[..name.start - word.count()].ends_with(b"server_uid ")
}

/// Returns the value in a row of `SHOW VARIABLES` whose name is at `name`, unless the server has masked it.
fn table_cell(line: &[u8], name: &Range<usize>) -> Option<Range<usize>> {
    let (row_name, value) = super::variables::table_row(line)?;
    (row_name == *name && line[value.clone()].iter().any(|byte| *byte != b'*')).then_some(value)
}

/// Finds `-pPASSWORD` in the command line of any program, but not the `-p16` of a compressor.
fn attached_passwords(line: &[u8]) -> Vec<SensitiveSpan> {
    const MIN_PASSWORD_BYTES: usize = 3;
    let mut spans: Vec<SensitiveSpan> = Vec::new();
    let mut checked = 0;
    for option in memchr::memchr_iter(b'-', line).filter(|dash| line[*dash..].starts_with(b"-p")) {
        if option < checked || (option > 0 && !b" \t'\"=".contains(&line[option - 1])) {
            continue;
        }
        let start = option + 2 + quote_at(line, option + 2).map_or(0, <[u8]>::len);
        let end = secret_end(line, start, Unquoted::Word);
        checked = end;
        let is_other_option = OPTIONS_WITH_P.iter().any(|other| other.as_bytes() == &line[option..end]);
        if end - start >= MIN_PASSWORD_BYTES && !is_other_option {
            spans.push(SensitiveSpan { start, end, kind: SpanKind::Password });
        }
    }
    spans
}

pub(super) fn is_key_byte(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-')
}

/// Splits a value into a user span and a password span if `is_account` is set and it has the form `user:password`.
/// Otherwise the whole value is the password.
fn split_credentials(line: &[u8], value: std::ops::Range<usize>, is_account: bool) -> Vec<SensitiveSpan> {
    let password = |start| SensitiveSpan { start, end: value.end, kind: SpanKind::Password };
    let colon = line[value.clone()].iter().position(|byte| *byte == b':').filter(|_| is_account);
    match colon.map(|offset| value.start + offset) {
        Some(colon) => {
            vec![
                SensitiveSpan { start: value.start, end: colon, kind: SpanKind::Named(NameKind::User) },
                password(colon + 1),
            ]
        }
        None => vec![password(value.start)],
    }
}

/// Returns the byte range of the value, without quotes, for the key that ends at `cursor`. `keyword_start` is the
/// offset of the keyword within the line. Returns `None` if the key has no value.
fn find_value(line: &[u8], keyword_start: usize, mut cursor: usize) -> Option<std::ops::Range<usize>> {
    let begins_line = line[..keyword_start].trim_ascii_start().iter().all(is_key_byte);
    let from_key_start = line[keyword_start..].starts_with(b"--");
    cursor += quote_at(line, cursor).map_or(0, <[u8]>::len);
    let count_spaces = |offset: usize| line[offset..].iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
    let gap = count_spaces(cursor);
    cursor += gap;
    let separator_len = match line.get(cursor..)? {
        [b'=', b'>', ..] => 2,
        [b'=' | b':', ..] => 1,
        _ if from_key_start && gap > 0 => 0,
        _ => return None,
    };
    cursor += separator_len;
    cursor += count_spaces(cursor);
    let rest = line.get(cursor..)?;
    // In `--password --x`, the next word is another option, not a value.
    if separator_len == 0 && rest.starts_with(b"-") {
        return None;
    }

    let unquoted = if line[..cursor].ends_with(b": ") && starts_with_harmless_word(rest) {
        Unquoted::Word
    } else if begins_line && separator_len == 1 {
        Unquoted::Line
    } else if from_key_start {
        Unquoted::Option
    } else {
        Unquoted::Setting
    };
    let start = cursor + quote_at(line, cursor).map_or(0, <[u8]>::len);
    let end = secret_end(line, start, unquoted);
    (start < end).then_some(start..end)
}

/// Recognizes the text after the colon in `(using password: YES)` and `password: set, port: 3306`.
fn starts_with_harmless_word(text: &[u8]) -> bool {
    let length = text.iter().take_while(|byte| byte.is_ascii_alphabetic()).count();
    let is_whole_word = text.get(length).is_none_or(|byte| b" ,)".contains(byte));
    length > 0 && is_whole_word && is_placeholder(&String::from_utf8_lossy(&text[..length]))
}

/// Returns the quote at `offset`, including any backslashes that escape it inside an enclosing string.
fn quote_at(line: &[u8], offset: usize) -> Option<&[u8]> {
    let rest = line.get(offset..)?;
    let escapes = rest.iter().take_while(|byte| **byte == b'\\').count();
    matches!(rest.get(escapes), Some(b'"' | b'\'' | b'`')).then(|| &rest[..=escapes])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secrets_in(line: &str) -> Vec<&str> {
        find_spans(line.as_bytes()).iter().map(|span| &line[span.start..span.end]).collect()
    }

    #[test]
    fn whole_value_is_found_in_every_quoting_style() {
        for (line, expected) in [
            (r#"config {"password":"one"}"#, &["one"][..]),
            (r#"config "{\"password\": \"one two\", \"x\": 1}""#, &["one two"]),
            ("mariadb-backup --encrypt-key=one --x", &["one"]),
            ("mariadb --password one --x", &["one"]),
            ("mariadb --password --x", &[]),
            (r#"note wsrep_sst_auth = "sst:one two""#, &["sst", "one two"]),
            ("wsrep_sst_auth = sst:one two", &["sst", "one two"]),
            ("run --auth 'sst:one'", &["sst", "one"]),
            ("user=app;password=one;two", &["one;two"]),
            (r"mariadb --password='one'\''two' x", &[r"one'\''two"]),
            (r"PASSWORD('it''s') x", &[]),
            ("MASTER_PASSWORD='it''s', X='y'", &["it''s"]),
            (r"password='it\'s' x", &[r"it\'s"]),
            ("GENERATED ROOT PASSWORD: one", &["one"]),
            ("(using password: YES)", &["YES"]),
            ("the password is wrong", &[]),
            ("parameter :  '--file_key_management_filekey=one 'two' 'three''", &["one 'two' 'three'"]),
            ("run '--password=one two' '--x=1'", &["one two"]),
            ("run --password=one two --x", &["one two"]),
            ("run --password=one two: 32 (Broken pipe)", &["one two"]),
            ("run password=one two user=app", &["one two"]),
            ("run password='one' user='app' isn't valid", &["one"]),
            ("run password='the dogs' food' user='app'", &["the dogs' food"]),
            (r"mariadb -pone\ two shop", &[r"one\ two"]),
            ("with password: set, port: 3306", &["set"]),
            ("cannot open /run/secrets/root_password: Permission denied", &[]),
            ("server_uid XGNlpwHsWXBi/PSf0YXGZCPsWdc= as process 46", &[]),
            ("password", &[]),
            ("password=", &[]),
            ("password='one", &["one"]),
        ] {
            assert_eq!(secrets_in(line), expected, "{line}");
        }
    }
}

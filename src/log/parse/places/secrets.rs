//! Passwords by the key before them: `password=…`, `--encrypt-key=…`, `"token":"…"`, `wsrep_sst_auth = "user:…"`.
//!
//! A value is read as whoever wrote it meant it: in quotes up to the closing one, whatever stands between, also where a
//! shell or SQL joins several quoted pieces, and without quotes up to the next blank. A setting that begins its line has
//! all of the rest.

use std::sync::LazyLock;

use aho_corasick::AhoCorasick;

use super::part::{Found, Kind, Part};

/// What a key has that holds a secret.
pub(super) const KEYS: &[&str] = &[
    "passw",
    "passphrase",
    "pswd",
    "filekey",
    "ekey",
    "mysql_pwd",
    "secret",
    "token",
    "credential",
    "encrypt-key",
    "encrypt_key",
    "encryption-key",
    "encryption_key",
    "access-key",
    "access_key",
    "api-key",
    "api_key",
    "apikey",
    "_auth",
    "-auth",
];

static WORDS: LazyLock<AhoCorasick> = LazyLock::new(|| {
    AhoCorasick::builder().ascii_case_insensitive(true).build(KEYS).expect("keys are a few short texts")
});

/// Values behind such keys; of `user:password` both.
pub(super) fn parts(line: &[u8]) -> Vec<Found> {
    let mut found = Vec::new();
    let mut from = 0;
    while let Some(hit) = WORDS.find(line.get(from..).unwrap_or_default()) {
        let start = from + hit.start();
        from += hit.end();
        let is_account = line[start..from].to_ascii_lowercase().ends_with(b"auth");
        let more = line[from..].iter().take_while(|byte| is_of_key(byte)).count();
        from += more;
        // `default_authentication_plugin` holds no account.
        if is_account && more > 0 {
            continue;
        }
        let Some(value) = value(line, start, from) else { continue };
        from = value.end.max(from);
        found.extend(split(line, value, is_account));
    }
    found
}

fn is_of_key(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-')
}

/// `user:password`, or the password alone.
fn split(line: &[u8], value: std::ops::Range<usize>, is_account: bool) -> Vec<Found> {
    let password = |start| Found { start, end: value.end, part: Part::Password };
    let colon = line[value.clone()].iter().position(|byte| *byte == b':').filter(|_| is_account);
    match colon.map(|at| value.start + at) {
        Some(colon) => {
            vec![Found { start: value.start, end: colon, part: Part::Named(Kind::User) }, password(colon + 1)]
        }
        None => vec![password(value.start)],
    }
}

/// What stands behind a key that begins in `key` and ends before `at`, without its quotes.
fn value(line: &[u8], key: usize, mut at: usize) -> Option<std::ops::Range<usize>> {
    let begins_line = line[..key].trim_ascii_start().iter().all(is_of_key);
    let is_option = line[..key].iter().rposition(|byte| !is_of_key(byte)).map_or(line, |blank| &line[blank + 1..]);
    let is_option = is_option.starts_with(b"--");
    at += quote(line, at).map_or(0, <[u8]>::len);
    let blanks = |at: usize| line[at..].iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
    let gap = blanks(at);
    at += gap;
    let separator = match line.get(at..)? {
        [b'=', b'>', ..] => 2,
        [b'=' | b':', ..] => 1,
        _ if is_option && gap > 0 => 0,
        _ => return None,
    };
    at += separator;
    at += blanks(at);
    if let Some(quote) = quote(line, at) {
        let start = at + quote.len();
        let end = closing(line, start, quote);
        return (start < end).then_some(start..end);
    }
    let rest = line.get(at..)?;
    let length = if begins_line && separator == 1 {
        rest.trim_ascii_end().len()
    } else {
        let word = rest.iter().position(u8::is_ascii_whitespace).unwrap_or(rest.len());
        // `(using password: YES)`
        word - rest[..word].iter().rev().take_while(|byte| matches!(byte, b')' | b',' | b'.')).count()
    };
    // Another option, not a value.
    let is_value = length > 0 && !(separator == 0 && rest.starts_with(b"-"));
    is_value.then_some(at..at + length)
}

/// A quote, with the backslashes that a text inside of a text has before it.
fn quote(line: &[u8], at: usize) -> Option<&[u8]> {
    let rest = line.get(at..)?;
    let escapes = rest.iter().take_while(|byte| **byte == b'\\').count();
    matches!(rest.get(escapes), Some(b'"' | b'\'' | b'`')).then(|| &rest[..=escapes])
}

/// Where the closing quote stands; the end of the line where there is none.
///
/// `'one'\''two'` of a shell and `'one''two'` of SQL go on behind a quote: it ends the value only before what can't.
fn closing(line: &[u8], start: usize, quote: &[u8]) -> usize {
    let mut at = start;
    while let Some(end) = memchr::memmem::find(&line[at..], quote).map(|found| at + found) {
        let behind = end + quote.len();
        let is_escaped =
            quote.len() == 1 && line[start..end].iter().rev().take_while(|b| **b == b'\\').count() % 2 == 1;
        let ends = line.get(behind).is_none_or(|byte| !byte.is_ascii_alphanumeric() && !b"'\"\\`_$".contains(byte));
        if ends && !is_escaped {
            return end;
        }
        at = behind;
    }
    line.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(line: &str) -> Vec<&str> {
        parts(line.as_bytes()).iter().map(|found| &line[found.start..found.end]).collect()
    }

    #[test]
    fn a_value_is_whole_however_it_is_written() {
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
            ("password", &[]),
            ("password=", &[]),
            ("password='one", &["one"]),
        ] {
            assert_eq!(found(line), expected, "{line}");
        }
    }
}

//! Finds the literals of the statements that can carry a credential.
//!
//! The syntax does not say which literal is the credential: it may be an option, an argument, or a part of a comment
//! that a storage engine parses. All of them are therefore masked.

use std::ops::Range;
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::statement::SqlContext;

/// Matches the words of statements about accounts, grants, servers and replication sources, of encryption functions, and
/// of connection strings.
static CREDENTIAL_SYNTAX: LazyLock<Regex> = LazyLock::new(|| {
    let alternatives = [
        r"\bidentified\b",
        r"passw|\bpwd\b|sst_auth|authentication_string",
        r"(?:^|[\s;/])grant\s",
        r"\b(?:create|alter|replace)\s+(?:user|server)\b",
        r"\bchange\s+(?:master|replication)\b",
        r"(?:crypt|\b(?:en|de)code|\bkdf)\s*\(",
        r#"\bconnection\s*(?:=|['"])"#,
        r"://\S*@",
    ];
    Regex::new(&format!("(?i-u){}", alternatives.join("|"))).expect("the alternatives are valid regexes")
});

/// Returns whether a statement, or one of its lines, can carry a credential.
pub(super) fn can_carry_credential(sql: &[u8]) -> bool {
    CREDENTIAL_SYNTAX.is_match(sql)
}

/// Returns the ranges of the strings, numbers and comments in one line of SQL that starts in `context`, without their
/// delimiters.
pub(super) fn literal_ranges(sql: &[u8], mut context: SqlContext) -> Vec<Range<usize>> {
    let (mut ranges, mut position) = (Vec::new(), 0);
    while position < sql.len() {
        let rest = &sql[position..];
        let (is_literal, length, delimiter_length);
        (is_literal, length, delimiter_length, context) = match (context, rest) {
            (SqlContext::Quote(quote), _) => (quote != b'`', quoted_length(rest, quote), 1, SqlContext::Code),
            (SqlContext::Comment, _) => {
                (true, memchr::memmem::find(rest, b"*/").unwrap_or(rest.len()), 2, SqlContext::Code)
            }
            (_, [b'#', ..] | [b'-', b'-', b' ' | b'\t', ..]) => (true, rest.len(), 0, context),
            (_, [b'/', b'*', ..]) => (false, 0, 2, SqlContext::Comment),
            (_, [quote @ (b'\'' | b'"' | b'`'), ..]) => (false, 0, 1, SqlContext::Quote(*quote)),
            _ => (rest[0].is_ascii_digit(), word_length(rest).max(1), 0, context),
        };
        if is_literal && length > 0 {
            ranges.push(position..position + length);
        }
        position += length + delimiter_length;
    }
    ranges
}

/// Returns the length of a quoted text up to its closing quote.
///
/// Whether a backslash escapes a quote depends on `sql_mode`. Either reading can take a later literal for code, so such
/// a text lasts to the end.
fn quoted_length(text: &[u8], quote: u8) -> usize {
    let mut position = 0;
    loop {
        position += match &text[position..] {
            [] => return position,
            [b'\\', next, ..] if *next == quote => return text.len(),
            [b'\\', b'\\', ..] => 2,
            [first, second, ..] if *first == quote && *second == quote => 2,
            [first, ..] if *first == quote => return position,
            _ => 1,
        };
    }
}

fn word_length(text: &[u8]) -> usize {
    text.iter().take_while(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$' | 0x80..)).count()
}

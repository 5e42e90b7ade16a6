//! Finds errno values in a log message, whether printed as text (glibc, its translations, or musl), as a symbol or as a
//! number.
//!
//! This module does not search the whole log for errno texts. It runs on lines that something else has already matched,
//! and looks texts up only at the start of a clause. A message without an errno yields an empty result.

mod texts;

use smallvec::SmallVec;
pub use texts::{Errno, ErrnoTextRow, rows};

/// The way a message writes an errno, ordered from the most reliable to the least reliable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ErrnoNotation {
    /// An error text such as `Permission denied`, or a symbol such as `EACCES`.
    Text,
    /// A number after a label such as `errno`.
    LabeledNumber,
    /// A text or symbol in single quotes, which could also be user data.
    QuotedText,
    /// A number without an errno label. It counts as an errno only if the caller knows the message format.
    BareNumber,
}

/// One occurrence of an errno in a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ErrnoMatch {
    pub errno: Errno,
    pub notation: ErrnoNotation,
    /// Byte offset of the errno in the message.
    pub offset: usize,
}

/// All errnos in one message. Nested exceptions print one each.
pub type ErrnoMatches = SmallVec<ErrnoMatch, 4>;

/// How far into a message errnos are searched for. No known message prints its errno further in.
const MAX_SCAN_BYTES: usize = 4 << 10;

/// The label before a quoted SQL statement, where the search stops.
const QUERY_LABEL: &[u8] = b"Query: ";

/// Lowercase labels that mark the following number as an errno.
const NUMBER_LABELS: [&str; 6] = ["errno", "errcode", "error number", "system error", "os error", "system"];

/// Returns all errnos in a message, in order, up to any SQL statement that the message quotes.
///
/// If an unquoted text or symbol is found, numbers are dropped, because errno numbers differ between operating systems.
pub fn find_all(message: &[u8]) -> ErrnoMatches {
    let mut errnos = ErrnoMatches::new();
    if let Some(errno_match) = parse_simple_message(message) {
        errnos.push(errno_match);
        return errnos;
    }
    let (mut offset, scan_end) = (0, message.len().min(MAX_SCAN_BYTES));
    while let Some(gap) = message[offset..scan_end].iter().position(|byte| is_word_byte(*byte)) {
        offset += gap;
        let (before, rest) = message.split_at(offset);
        if rest.starts_with(QUERY_LABEL) {
            break;
        }
        let parsed = if rest[0].is_ascii_digit() { parse_number(before, rest) } else { parse_text(before, rest) };
        if let Some((errno, notation)) = parsed {
            errnos.push(ErrnoMatch { errno, notation, offset });
        }
        offset += message[offset..scan_end].iter().take_while(|byte| is_word_byte(**byte)).count();
    }
    if errnos.len() > 1 && errnos.iter().any(|candidate| candidate.notation == ErrnoNotation::Text) {
        errnos.retain(|candidate| matches!(candidate.notation, ErrnoNotation::Text | ErrnoNotation::QuotedText));
    }
    errnos
}

/// Returns the first errno that is recognizable without knowing the message format: an unquoted text or symbol, or a
/// labeled number.
pub fn find_unambiguous(message: &[u8]) -> Option<ErrnoMatch> {
    find_all(message).into_iter().find(|candidate| candidate.notation <= ErrnoNotation::LabeledNumber)
}

/// Returns the errno in a string that is known to be a failure reason, such as `Connection refused`. Any notation is
/// accepted.
pub(crate) fn from_reason(reason: &[u8]) -> Option<Errno> {
    let exact_match = Errno::parse_text_prefix(reason).filter(|(_, rest)| rest.is_empty());
    exact_match.map(|(errno, _)| errno).or_else(|| Some(find_all(reason).first()?.errno))
}

/// Parses a message of the form `<text>: <errno text>`, such as `Failed to establish connection: Connection refused`.
///
/// Healthy logs contain many of these, so this fast path avoids scanning them word by word.
fn parse_simple_message(message: &[u8]) -> Option<ErrnoMatch> {
    let (before, reason) = message.split_at_checked(memchr::memchr(b':', message)? + 2)?;
    let (errno, rest) = Errno::parse_text_prefix(reason)?;
    (rest.is_empty() && !before.ends_with(QUERY_LABEL)).then_some(ErrnoMatch {
        errno,
        notation: ErrnoNotation::Text,
        offset: before.len(),
    })
}

/// Returns whether a byte can be part of a word: a letter, a digit, an underscore or any non-ASCII byte.
#[inline(always)]
fn is_word_byte(byte: u8) -> bool {
    static WORD_BYTES: [bool; 256] = {
        let (mut table, mut byte) = ([true; 256], 0_u8);
        while byte.is_ascii() {
            table[byte as usize] = byte.is_ascii_alphanumeric() || byte == b'_';
            byte += 1;
        }
        table
    };
    WORD_BYTES[usize::from(byte)]
}

/// Parses an errno text or symbol at the start of `text`. `before` is the message up to that point; an errno text is
/// accepted only at the start of a clause.
fn parse_text(before: &[u8], text: &[u8]) -> Option<(Errno, ErrnoNotation)> {
    let (errno, rest) = match before {
        []
        | [.., b'(' | b'[' | b'"' | b'`' | b'\'' | b':']
        | [.., b':' | b'-' | b']' | b',' | b' ' | b'0'..=b'9', b' '] => {
            parse_symbol(text).or_else(|| Errno::parse_text_prefix(text))?
        }
        [.., b' ' | b'='] | [.., b' ', b'-'] => parse_symbol(text)?,
        _ => return None,
    };
    is_clause_end(rest)
        .then_some((errno, if before.ends_with(b"'") { ErrnoNotation::QuotedText } else { ErrnoNotation::Text }))
}

/// Parses a symbol such as `ENOSPC` at the start of `text`, and returns the errno with the remaining text.
fn parse_symbol(text: &[u8]) -> Option<(Errno, &[u8])> {
    if !text.starts_with(b"E") || text.starts_with(b"Err") || text.starts_with(b"ERR") {
        return None;
    }
    let (word, rest) = text.split_at(text.iter().take_while(|byte| is_word_byte(**byte)).count());
    Some((Errno::from_symbol(word)?, rest))
}

/// Parses an errno number at the start of `text`. `before` is the message up to that point and decides whether the
/// number can be an errno.
fn parse_number(before: &[u8], text: &[u8]) -> Option<(Errno, ErrnoNotation)> {
    let before = before.trim_suffix(b"-");
    let (digits, rest) = text.split_at(text.iter().take_while(|byte| is_word_byte(**byte)).count());
    if digits.len() > 3 || digits.starts_with(b"0") || matches!(rest, [b'.' | b':' | b'-', b'0'..=b'9', ..]) {
        return None;
    }
    let preceding = before.get(..before.iter().rposition(|byte| !b" :=".contains(byte)).map_or(0, |last| last + 1))?;
    // In this message InnoDB adds 100 or 200 to the errno, so the number cannot be used.
    if ends_with_word(preceding, "returned os error") {
        return None;
    }
    let begins_clause = matches!(before, [] | [.., b'('] | [.., b':' | b']', b' ']);
    // A number followed by a colon is a shell line number: `script: 13: /path: …`.
    let is_bare = begins_clause && is_clause_end(rest) && !rest.starts_with(b":");
    let notation = if NUMBER_LABELS.iter().any(|label| ends_with_word(preceding, label)) {
        ErrnoNotation::LabeledNumber
    } else if is_bare || ["error", "returned", "connection"].iter().any(|word| ends_with_word(preceding, word)) {
        ErrnoNotation::BareNumber
    } else {
        return None;
    };
    Some((Errno::from_number(std::str::from_utf8(digits).ok()?.parse().ok()?)?, notation))
}

/// Returns whether `text` ends with the whole word `word`, ignoring ASCII case.
fn ends_with_word(text: &[u8], word: &str) -> bool {
    let (before, last) = text.split_at(text.len().saturating_sub(word.len()));
    last.eq_ignore_ascii_case(word.as_bytes()) && !before.last().is_some_and(u8::is_ascii_alphabetic)
}

/// Returns whether a clause ends before `rest`, the text that follows a candidate errno.
///
/// A lowercase word continues the clause, so `Cannot allocate memory for the buffer pool` is not an errno. The
/// exception is ` at `, which the provider prints before a source location.
fn is_clause_end(rest: &[u8]) -> bool {
    match rest {
        [b' ', next, ..] => !next.is_ascii_lowercase() || rest.starts_with(b" at "),
        [next, ..] => !is_word_byte(*next),
        [] => true,
    }
}

//! Parsers for the fields that many log messages share: UUIDs, GTIDs, addresses and member names.
//!
//! They take bytes and know nothing about the surrounding message. Most are nom parsers, which return the remaining
//! input with the value, or an error if the input does not match.

use std::borrow::Cow;

use compact_str::CompactString;
use nom::branch::alt;
use nom::bytes::complete::{take_until, take_while1};
use nom::character::complete::{char, i32 as signed, i64 as seqno_digits};
use nom::combinator::{map, map_opt, opt, recognize};
use nom::sequence::{delimited, preceded, separated_pair, terminated};
use nom::{IResult, Parser};

use crate::parse::event::{GaleraId, Gtid};

/// The result of a nom parser over message bytes: the remaining input and the parsed value.
pub(super) type FieldResult<'a, T> = IResult<&'a [u8], T>;

/// Converts bytes to trimmed text. Invalid UTF-8 is replaced, because names and paths may contain any bytes.
pub(super) fn lossy_text(bytes: &[u8]) -> CompactString {
    decode_and_trim(bytes).as_ref().into()
}

/// Converts a word to a keyword enum such as `MemberState`, which preserves unknown words in its `Other` variant.
pub(super) fn keyword<T: for<'a> From<&'a str>>(bytes: &[u8]) -> T {
    decode_and_trim(bytes).as_ref().into()
}

fn decode_and_trim(bytes: &[u8]) -> Cow<'_, str> {
    match (str::from_utf8(bytes), bytes) {
        (Ok(text), [b'!'..=b'~', .., b'!'..=b'~']) => text.into(),
        (Ok(text), _) => text.trim().into(),
        (Err(_), _) => String::from_utf8_lossy(bytes).trim().to_owned().into(),
    }
}

/// Matches a literal like nom's `tag`, but with one slice comparison instead of comparing byte by byte.
pub(super) fn tag<'a>(literal: &'static str) -> impl Fn(&'a [u8]) -> FieldResult<'a, &'a [u8]> + Copy {
    move |input| take_prefix(input, input.starts_with(literal.as_bytes()).then_some(literal.len()))
}

/// Splits off the first `length` bytes, or fails if `length` is `None`.
#[inline(always)]
fn take_prefix(input: &[u8], length: Option<usize>) -> FieldResult<'_, &[u8]> {
    match length {
        Some(length) => Ok((&input[length..], &input[..length])),
        None => Err(nom::Err::Error(FieldError::new(input, nom::error::ErrorKind::Tag))),
    }
}

/// Returns the number of leading bytes that satisfy `predicate`.
#[inline(always)]
fn count_leading(input: &[u8], predicate: impl Fn(u8) -> bool) -> usize {
    let mut length = 0;
    while length < input.len() && predicate(input[length]) {
        length += 1;
    }
    length
}

/// The error type of all message parsers. Callers only check that parsing failed, not why.
pub(super) type FieldError<'a> = nom::error::Error<&'a [u8]>;

/// Runs `parser` at the start of `message` and discards the remaining input. Returns `None` if it does not match.
pub(super) fn run_parser<'a, P: Parser<&'a [u8], Error = FieldError<'a>>>(
    mut parser: P,
    message: &'a [u8],
) -> Option<P::Output> {
    parser.parse(message).ok().map(|(_, value)| value)
}

/// Returns a parser that skips to the end of the first occurrence of `literal`.
pub(super) fn skip_past<'a>(literal: &'static str) -> impl Parser<&'a [u8], Output = (), Error = FieldError<'a>> {
    map((take_until(literal), tag(literal)), |_| ())
}

/// Parses one or more bytes up to the next whitespace.
pub(super) fn word(input: &[u8]) -> FieldResult<'_, &[u8]> {
    take_while1(|byte: u8| !byte.is_ascii_whitespace()).parse(input)
}

/// Takes the input up to the next newline, or all of it if there is none.
pub(super) fn rest_of_line(input: &[u8]) -> FieldResult<'_, &[u8]> {
    take_prefix(input, memchr::memchr(b'\n', input).or(Some(input.len())))
}

/// Takes any amount of whitespace, including newlines. Never fails.
pub(super) fn whitespace(input: &[u8]) -> FieldResult<'_, &[u8]> {
    take_prefix(input, Some(count_leading(input, |byte| byte.is_ascii_whitespace())))
}

/// Parses a full UUID such as `ce7b9535-e7da-11f1-a359-aace47ddf325`.
pub(super) fn uuid(input: &[u8]) -> FieldResult<'_, GaleraId> {
    hex_id(input, |length| *length == 36)
}

/// Parses a node id as gcomm prints it: `b63c1f5a-9f1a` (Galera 26.4), `b63c1f5a` (25.3) or a full UUID (25.2).
pub(super) fn short_id(input: &[u8]) -> FieldResult<'_, GaleraId> {
    hex_id(input, |length| matches!(length, 8 | 13 | 36))
}

/// Parses a run of hexadecimal digits and dashes whose length satisfies `is_valid_length`.
fn hex_id(input: &[u8], is_valid_length: impl Fn(&usize) -> bool) -> FieldResult<'_, GaleraId> {
    /// A lookup table, because the CPU cannot predict a branch on whether a digit or a letter comes next.
    static ID_BYTES: [bool; 256] = {
        let (mut table, mut byte) = ([false; 256], 0_u8);
        while byte.is_ascii() {
            table[byte as usize] = byte.is_ascii_hexdigit() || byte == b'-';
            byte += 1;
        }
        table
    };
    let (rest, digits) =
        take_prefix(input, Some(count_leading(input, |byte| ID_BYTES[usize::from(byte)])).filter(is_valid_length))?;
    Ok((rest, str::from_utf8(digits).unwrap_or_default().into()))
}

/// Parses a seqno. Galera prints -1 for an undefined one.
pub(super) fn seqno(input: &[u8]) -> FieldResult<'_, i64> {
    seqno_digits.parse(input)
}

/// Parses a GTID of the form `<uuid>:<seqno>`.
pub(super) fn gtid(input: &[u8]) -> FieldResult<'_, Gtid> {
    map(separated_pair(uuid, char(':'), seqno), |(uuid, seqno)| Gtid { uuid, seqno }).parse(input)
}

/// Parses a range of seqnos such as `14-16`.
pub(super) fn seqno_range(input: &[u8]) -> FieldResult<'_, (i64, i64)> {
    separated_pair(seqno, char('-'), seqno).parse(input)
}

/// Parses text in single quotes and returns it without them. Nested and escaped quotes are not supported.
pub(super) fn quoted(input: &[u8]) -> FieldResult<'_, &[u8]> {
    delimited(char('\''), take_until("'"), char('\'')).parse(input)
}

/// Parses a network address such as `tcp://10.0.0.2:4567`, `ssl://[fd00::2]:4567` or `10.0.0.2`, without validating it.
pub(super) fn address(input: &[u8]) -> FieldResult<'_, CompactString> {
    let length = count_leading(input, |byte| {
        !byte.is_ascii_whitespace() && !matches!(byte, b'\'' | b'"' | b',' | b';' | b'(' | b')')
    });
    take_prefix(input, (length > 0).then_some(length)).map(|(rest, address)| (rest, lossy_text(address)))
}

/// Parses `(b63c1f5a-9f1a, 'tcp://0.0.0.0:4567') `, which starts every message about a connection, and returns the
/// local node's id.
pub(super) fn gmcast_prefix(input: &[u8]) -> FieldResult<'_, GaleraId> {
    delimited(char('('), short_id, (tag(", "), quoted, tag(") "))).parse(input)
}

/// Parses `0.0` (index and segment) or `0` (versions without segments) and returns the index, which is -1 for a member
/// that has left.
pub(super) fn member_index(input: &[u8]) -> FieldResult<'_, i32> {
    terminated(signed, opt((char('.'), signed))).parse(input)
}

/// Parses `Member 0.0 (` or, in Galera 2.x, `Node 0 (`, and returns the member index.
pub(super) fn member_prefix(input: &[u8]) -> FieldResult<'_, i32> {
    delimited(alt((tag("Member "), tag("Node "))), member_index, tag(" (")).parse(input)
}

/// Parses a state transition such as `joined -> synced`.
pub(super) fn state_transition<T: for<'a> From<&'a str>>(input: &[u8]) -> FieldResult<'_, (T, T)> {
    separated_pair(map(word, keyword), tag(" -> "), map(word, keyword)).parse(input)
}

/// Parses `yes` or `no`.
pub(super) fn yes_or_no(input: &[u8]) -> FieldResult<'_, bool> {
    alt((map(tag("yes"), |_| true), map(tag("no"), |_| false))).parse(input)
}

/// Converts bytes to a member name. Newlines are removed, because they come from a terminal that wrapped the line.
pub(super) fn member_name(bytes: &[u8]) -> CompactString {
    let mut name = lossy_text(bytes);
    if bytes.contains(&b'\n') {
        name.retain(|character| character != '\n');
    }
    name
}

/// Returns a parser for a member name that ends at `literal`, which is consumed too. A name may contain parentheses, so
/// a closing parenthesis alone does not end it.
pub(super) fn name_before<'a>(
    literal: &'static str,
) -> impl Parser<&'a [u8], Output = CompactString, Error = FieldError<'a>> {
    map(terminated(take_until(literal), tag(literal)), member_name)
}

/// Parses an ISO 8601 duration such as `PT3S`, `PT1.5S`, `PT1M2.5S` or `PT2H`, and returns it in seconds.
pub(super) fn duration_seconds(input: &[u8]) -> FieldResult<'_, f64> {
    let part = |unit: char, seconds: f64| {
        move |input| map(opt(terminated(decimal, char(unit))), move |count| count.unwrap_or(0.0) * seconds).parse(input)
    };
    let parts = (part('H', 3600.0), part('M', 60.0), part('S', 1.0));
    map(preceded(tag("PT"), parts), |(hours, minutes, seconds)| hours + minutes + seconds).parse(input)
}

fn decimal(input: &[u8]) -> FieldResult<'_, f64> {
    let digits = take_while1(|byte: u8| byte.is_ascii_digit() || byte == b'.');
    map_opt(recognize(digits), |number: &[u8]| std::str::from_utf8(number).ok()?.parse().ok()).parse(input)
}

/// Splits `bytes` at the last occurrence of `separator` and returns the parts before and after it.
pub(super) fn split_last<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let offset = memchr::memmem::rfind(bytes, separator)?;
    Some((bytes.get(..offset)?, bytes.get(offset.checked_add(separator.len())?..)?))
}

/// Returns the offset of the first occurrence of a short `needle` in a text of about one line. At this size, `memmem`
/// takes longer to set up than this takes to search.
pub fn find_short(text: &[u8], needle: &[u8]) -> Option<usize> {
    let Some(first) = needle.first() else { return Some(0) };
    memchr::memchr_iter(*first, text).find(|offset| text[*offset..].starts_with(needle))
}

/// Works like [`find_short`], but returns the offset of the last occurrence.
pub(crate) fn rfind_short(text: &[u8], needle: &[u8]) -> Option<usize> {
    let Some(first) = needle.first() else { return Some(text.len()) };
    memchr::memrchr_iter(*first, text).find(|offset| text[*offset..].starts_with(needle))
}

/// Splits `bytes` at the first occurrence of `separator` and returns the parts before and after it.
pub(super) fn split_first<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let offset = find_short(bytes, separator)?;
    Some((bytes.get(..offset)?, bytes.get(offset.checked_add(separator.len())?..)?))
}

/// Returns the `key = value` or `key: value` lines of a text as trimmed pairs, without a trailing comma. Lines that
/// lack `separator` are skipped.
pub(super) fn key_value_rows(mut text: &[u8], separator: u8) -> impl Iterator<Item = (&[u8], &[u8])> {
    std::iter::from_fn(move || {
        loop {
            let (key, rest) = text.split_at(memchr::memchr2(separator, b'\n', text)?);
            let (rest, value) = rest_of_line(rest).ok()?;
            text = rest.get(1..).unwrap_or_default();
            if let [_, value @ ..] = value {
                let value = value.trim_ascii();
                return Some((key.trim_ascii(), if let [value @ .., b','] = value { value } else { value }));
            }
        }
    })
}

/// Parses all of `bytes` as one number, ignoring surrounding whitespace.
pub(super) fn parse_number<T: std::str::FromStr>(bytes: &[u8]) -> Option<T> {
    std::str::from_utf8(bytes.trim_ascii()).ok()?.parse().ok()
}

/// Takes the rest of the line as text. This drops the `\n\t at file:func():line` that Galera exceptions append to their
/// message.
pub(super) fn line_text(input: &[u8]) -> FieldResult<'_, CompactString> {
    map(rest_of_line, lossy_text).parse(input)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_of_all_galera_versions_are_parsed() {
        assert_eq!(run_parser(short_id, b"16f980a0,2"), Some("16f980a0".into()));
        assert_eq!(run_parser(short_id, b"b63c1f5a-9f1a (tcp"), Some("b63c1f5a-9f1a".into()));
        assert_eq!(run_parser(short_id, b"10 stable"), None);
        assert_eq!(run_parser(uuid, b"b63c1f5a-9f1a"), None);
    }

    #[test]
    fn undefined_seqno_is_parsed() {
        let undefined_seqno = run_parser(gtid, b"00000000-0000-0000-0000-000000000000:-1").map(|gtid| gtid.seqno);
        assert_eq!(undefined_seqno, Some(-1));
    }

    #[test]
    fn durations_are_converted_to_seconds() {
        assert_eq!(run_parser(duration_seconds, b"PT10.1S)"), Some(10.1));
        assert_eq!(run_parser(duration_seconds, b"PT1M2S"), Some(62.0));
        assert_eq!(run_parser(duration_seconds, b"3S"), None);
    }

    #[test]
    fn ipv4_and_ipv6_addresses_are_parsed() {
        assert_eq!(run_parser(address, b"ssl://[fd00::2]:4567)"), Some("ssl://[fd00::2]:4567".into()));
        assert_eq!(run_parser(address, b"tcp://10.0.0.2:4567, more"), Some("tcp://10.0.0.2:4567".into()));
    }
}

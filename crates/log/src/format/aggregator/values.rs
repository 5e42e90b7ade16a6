//! Classifies and parses single values of an export: server lines, timestamps, JSON strings and logfmt pairs.

use std::borrow::Cow;
use std::fmt;

use chrono::NaiveDateTime;
use serde::de::{Deserialize, Deserializer, Visitor};

use crate::format::envelope::Envelope;
use crate::format::servers::{is_server_line, is_server_program};
use crate::format::{container, syslog};
use crate::parse::line_prefix::parse_line_prefix;
use crate::parse::timestamp::{self, Timestamp};

/// How many lines of a value are searched for a server line. A multi-line entry may start in the middle of a record.
const MAX_SEARCHED_LINES: usize = 40;

/// Returns whether one of the first lines of `value` is a server line.
pub(super) fn contains_server_line(value: &[u8]) -> bool {
    value.split(|byte| *byte == b'\n').take(MAX_SEARCHED_LINES).any(is_server_line)
}

/// Returns whether `value` is plausible as a column name in a header.
pub(super) fn is_column_name(value: &[u8]) -> bool {
    value.len() < 100
        && value.trim_ascii().first().is_none_or(|first| first.is_ascii_alphabetic() || b"_@#".contains(first))
}

/// Parses a value that a log shipper copied together with its syslog or container envelope. Returns `None` if there is
/// no envelope.
pub(super) fn parse_envelope(value: &[u8]) -> Option<Envelope<'_>> {
    container::parse_cri(value).or_else(|| container::parse_prefixed(value)).or_else(|| {
        let (_, mut envelope) = syslog::parse(value)?;
        envelope.text = syslog::unescape(envelope.text);
        if !envelope.program.as_deref().is_some_and(is_server_program) && parse_line_prefix(&envelope.text).is_none() {
            envelope.text = Cow::Owned(envelope.text_with_program().into_owned());
        }
        Some(envelope)
    })
}

/// Parses an ISO 8601 timestamp, a Unix time, or a date as English-language web consoles display it.
pub(super) fn parse_timestamp(value: &[u8]) -> Option<Timestamp> {
    const CONSOLE_FORMATS: [&str; 2] = ["%b %d, %Y @ %H:%M:%S%.f", "%m/%d/%Y, %I:%M:%S%.f %p"];
    if let Ok((rest, timestamp)) = timestamp::parse_iso(value) {
        return (rest.len() <= " +0000 UTC".len()).then_some(timestamp);
    }
    parse_unix_time(value).or_else(|| {
        let text = std::str::from_utf8(value).ok()?;
        CONSOLE_FORMATS.iter().find_map(|format| NaiveDateTime::parse_from_str(text, format).ok()).map(Timestamp::local)
    })
}

/// Parses a Unix time. The seconds have ten digits from 2001 to 2286. Any further digits are a fraction, with or
/// without a decimal point.
fn parse_unix_time(value: &[u8]) -> Option<Timestamp> {
    let (seconds, rest) = value.split_at_checked(10)?;
    let fraction = rest.strip_prefix(b".").or((rest.len() % 3 == 0).then_some(rest))?;
    let scale = 10_i64.pow(9_u32.checked_sub(u32::try_from(fraction.len()).ok()?)?);
    let digit = |sum: i64, byte: &u8| byte.is_ascii_digit().then(|| sum * 10 + i64::from(byte - b'0'));
    let number = |digits: &[u8]| digits.iter().try_fold(0, digit);
    Timestamp::from_unix(number(seconds)?, u32::try_from(number(fraction)? * scale).ok()?)
}

/// Parses the JSON string at the start of `input`, which need not be valid UTF-8. Returns its value and its raw length
/// including the quotes. Fails if the string is unterminated or has an invalid escape.
#[inline]
pub(super) fn parse_json_string(input: &[u8]) -> serde_json::Result<(Cow<'_, [u8]>, usize)> {
    // Fast path: most strings have no escapes.
    let inner = input.get(1..).unwrap_or_default();
    match memchr::memchr2(b'"', b'\\', inner) {
        Some(end) if inner[end] == b'"' => Ok((Cow::Borrowed(&inner[..end]), end + 2)),
        _ => parse_escaped_string(input),
    }
}

fn parse_escaped_string(input: &[u8]) -> serde_json::Result<(Cow<'_, [u8]>, usize)> {
    let mut reader = serde_json::Deserializer::from_slice(input);
    let JsonBytes(text) = JsonBytes::deserialize(&mut reader)?;
    Ok((text, reader.into_iter::<JsonBytes<'_>>().byte_offset()))
}

/// Returns the leading `name=value` pairs of text such as `host=db1 msg="a b"`. Pairs are separated by spaces or
/// commas.
pub(super) fn logfmt_pairs(mut rest: &[u8]) -> impl Iterator<Item = (&[u8], Cow<'_, [u8]>)> {
    let is_separator = |byte: &u8| matches!(byte, b' ' | b',');
    std::iter::from_fn(move || {
        rest = &rest[rest.iter().position(|byte| !is_separator(byte))?..];
        let (name, after) = rest.split_at(rest.iter().position(|byte| *byte == b'=' || is_separator(byte))?);
        let after = after.strip_prefix(b"=")?;
        let (value, length) = if after.starts_with(b"\"") {
            parse_json_string(after).ok()?
        } else {
            let word = after.split(|byte| *byte == b' ').next()?;
            (Cow::Borrowed(word.trim_suffix(b",")), word.len())
        };
        rest = &after[length..];
        Some((name, value))
    })
}

/// A JSON string deserialized as bytes, which avoids UTF-8 validation.
struct JsonBytes<'a>(Cow<'a, [u8]>);

impl<'a> Deserialize<'a> for JsonBytes<'a> {
    #[inline]
    fn deserialize<D: Deserializer<'a>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_bytes(JsonBytesVisitor)
    }
}

struct JsonBytesVisitor;

impl<'a> Visitor<'a> for JsonBytesVisitor {
    type Value = JsonBytes<'a>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_borrowed_bytes<E>(self, bytes: &'a [u8]) -> Result<JsonBytes<'a>, E> {
        Ok(JsonBytes(Cow::Borrowed(bytes)))
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<JsonBytes<'a>, E> {
        Ok(JsonBytes(Cow::Owned(bytes.to_vec())))
    }
}

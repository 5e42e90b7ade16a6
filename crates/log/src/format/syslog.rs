//! Parses the header that syslog daemons and the short output formats of `journalctl` put before a message.

use std::borrow::Cow;

use chrono::Datelike;
use memchr::memchr;
use nom::Parser;
use nom::bytes::complete::{tag, take_until, take_while_m_n, take_while1};
use nom::character::complete::{digit1, i64 as seconds, space0, space1};
use nom::combinator::opt;
use nom::sequence::{delimited, preceded, terminated};

use super::envelope::{BYTE_ORDER_MARK, Envelope, EnvelopeSpans, spans_from_envelope};
use super::month::{self, Months};
use crate::parse::line_prefix::parse_line_prefix;
use crate::parse::timestamp::{self, PrefixResult, Timestamp};

/// The style of a syslog header, which is mostly determined by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyslogStyle {
    /// `Nov 24 07:43:17`, from RFC 3164 and `journalctl -o short`.
    Yearless(Months),
    /// `2026-11-24T07:43:17+0000` without a fraction, from `journalctl -o short-iso`. Also covers `-o short-full`.
    IsoSeconds,
    /// `2026-11-24T07:43:17.123456+00:00`, the current default of rsyslog.
    IsoFraction,
    /// `1790000000.123456`, from `journalctl -o short-unix`.
    Unix,
    /// `<30>1 2026-11-24T07:43:17Z db1 mariadbd 812 - - `, from RFC 5424.
    Structured,
}

/// The values of rsyslog's `%syslogseverity-text%`, which some templates print in place of the program name:
/// `2026-11-24T07:43:17.1+00:00 notice:  text`.
const SEVERITIES: [&[u8]; 8] = [b"emerg", b"alert", b"crit", b"err", b"warning", b"notice", b"info", b"debug"];

/// Parses `Nov 24 07:43:17 db1 mariadbd[812]: text` and the other header styles. A timestamp without a year gets
/// [`LEAP_YEAR`]. Returns `None` if the line has no syslog header.
pub(super) fn parse(line: &[u8]) -> Option<(SyslogStyle, Envelope<'_>)> {
    let (rest, priority) = opt(parse_priority).parse(line).ok()?;
    if priority.is_some()
        && let Ok((_, envelope)) = parse_rfc5424(rest)
    {
        return Some((SyslogStyle::Structured, envelope));
    }
    let (rest, (style, timestamp)) = parse_timestamp(rest).ok()?;
    let yearless_months = if let SyslogStyle::Yearless(months) = style { Some(months) } else { None };
    // Reject the server's own lines: `2019-10-24T10:01:18.498862Z mysqld_safe WSREP: …` would parse as a host and a
    // program.
    if yearless_months.is_none() && parse_line_prefix(line).is_some() {
        return None;
    }
    let (text, (host, program, pid)) = parse_source(rest).ok()?;
    if host.is_none() && SEVERITIES.contains(&program) {
        let text = text.trim_prefix(b" ");
        return Some((style, Envelope { timestamp: Some(timestamp), yearless_months, ..Envelope::from_text(text) }));
    }
    let envelope = Envelope {
        timestamp: Some(timestamp),
        yearless_months,
        host: host.map(Cow::Borrowed),
        program: Some(Cow::Borrowed(program)),
        pid: pid.map(Cow::Borrowed),
        ..Envelope::from_text(text)
    };
    Some((style, envelope))
}

/// The placeholder for a missing year, until the decoder infers it. It is a leap year so that February 29 parses.
pub(crate) const LEAP_YEAR: i32 = 2000;

/// Locates the syslog header and the host name within it, for redaction.
pub(super) fn envelope_spans(line: &[u8]) -> Option<EnvelopeSpans> {
    spans_from_envelope(line, parse(line)?.1)
}

/// Returns the timestamp, its possible months and the message of a line whose header has no year, or `None` for any other
/// line.
pub(super) fn parse_yearless_line(line: &[u8]) -> Option<(Timestamp, Months, &[u8])> {
    let (_, envelope) = parse(line)?;
    match envelope.text {
        Cow::Borrowed(text) => Some((envelope.timestamp?, envelope.yearless_months?, text)),
        Cow::Owned(_) => None,
    }
}

/// Parses a priority such as `<30>`, which combines facility and severity.
fn parse_priority(input: &[u8]) -> PrefixResult<'_, &[u8]> {
    let digits = take_while_m_n(1, 3, |byte: u8| byte.is_ascii_digit());
    delimited(tag(&b"<"[..]), digits, tag(&b">"[..])).parse(input)
}

fn parse_timestamp(input: &[u8]) -> PrefixResult<'_, (SyslogStyle, Timestamp)> {
    match input.first() {
        Some(b'0'..=b'9') if input.get(4) == Some(&b'-') => parse_iso_time(input),
        Some(b'0'..=b'9') => parse_unix_time(input).or_else(|_| parse_localized_time(input)),
        _ => parse_yearless_time(input).or_else(|_| parse_full_time(input)).or_else(|_| parse_localized_time(input)),
    }
}

fn parse_yearless_time(input: &[u8]) -> PrefixResult<'_, (SyslogStyle, Timestamp)> {
    let (rest, timestamp) = timestamp::parse_syslog(input, LEAP_YEAR)?;
    Ok((rest, (SyslogStyle::Yearless(Months::only(timestamp.time.month())), timestamp)))
}

/// Parses `Dez 26 17:11:25`. The timestamp has the first of the possible months that has this day.
fn parse_localized_time(input: &[u8]) -> PrefixResult<'_, (SyslogStyle, Timestamp)> {
    let (months, rest) = month::parse(input).ok_or(nom::Err::Error(()))?;
    // January has every day.
    let (rest, in_january) = timestamp::parse_after_month(rest, LEAP_YEAR, 1)?;
    let date = months.dates(LEAP_YEAR, in_january.time.day()).next().ok_or(nom::Err::Error(()))?;
    Ok((rest, (SyslogStyle::Yearless(months), Timestamp { time: date.and_time(in_january.time.time()), ..in_january })))
}

fn parse_iso_time(input: &[u8]) -> PrefixResult<'_, (SyslogStyle, Timestamp)> {
    let (rest, timestamp) = timestamp::parse_iso(input)?;
    let printed = input.get(..input.len() - rest.len()).unwrap_or_default();
    let style = if memchr(b'.', printed).is_some() { SyslogStyle::IsoFraction } else { SyslogStyle::IsoSeconds };
    Ok((rest, (style, timestamp)))
}

/// Parses `Tue 2026-11-24 07:43:17 UTC`. Only `UTC` yields an offset, because other zone abbreviations are ambiguous.
fn parse_full_time(input: &[u8]) -> PrefixResult<'_, (SyslogStyle, Timestamp)> {
    let weekday = take_while_m_n(3, 3, |byte: u8| byte.is_ascii_alphabetic());
    let (rest, timestamp) = preceded((weekday, space1), timestamp::parse_iso).parse(input)?;
    let zone = take_while1(|byte: u8| byte.is_ascii_uppercase());
    let (rest, zone) = preceded(space1, zone).parse(rest)?;
    let offset = timestamp.offset.or((zone == b"UTC").then_some(0));
    Ok((rest, (SyslogStyle::IsoSeconds, Timestamp { offset, ..timestamp })))
}

fn parse_unix_time(input: &[u8]) -> PrefixResult<'_, (SyslogStyle, Timestamp)> {
    let (rest, unix_seconds) = terminated(seconds, tag(&b"."[..])).parse(input)?;
    let (rest, micros) = digit1(rest)?;
    let nanos = micros.iter().map(|byte| u32::from(byte - b'0')).chain(std::iter::repeat(0)).take(9);
    let nanos = nanos.fold(0, |sum, digit| sum * 10 + digit);
    Timestamp::from_unix(unix_seconds, nanos)
        .map_or(Err(nom::Err::Error(())), |timestamp| Ok((rest, (SyslogStyle::Unix, timestamp))))
}

/// The host, program name and PID from a header.
type SyslogSource<'a> = (Option<&'a [u8]>, &'a [u8], Option<&'a [u8]>);

/// Parses ` db1 mariadbd[812]: `. The host is absent with `journalctl --no-hostname`.
fn parse_source(input: &[u8]) -> PrefixResult<'_, SyslogSource<'_>> {
    let (rest, _) = space1(input)?;
    if let Ok((text, (program, pid))) = parse_program(rest) {
        return Ok((text, (None, program, pid)));
    }
    let (rest, host) = terminated(parse_word, space1).parse(rest)?;
    let (text, (program, pid)) = parse_program(rest)?;
    Ok((text, (Some(host), program, pid)))
}

/// Parses a program name and optional PID that are directly followed by a colon: `mariadbd[812]: `,
/// `-wsrep-sst-joiner: `, `kernel: `, `(mysqld)[7]: `.
pub(super) fn parse_program(input: &[u8]) -> PrefixResult<'_, (&[u8], Option<&[u8]>)> {
    let in_name = |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b':' | b'[' | b']' | b'"' | b'{' | b'|');
    let (rest, name) = take_while1(in_name)(input)?;
    let (rest, pid) = opt(delimited(tag(&b"["[..]), digit1, tag(&b"]"[..]))).parse(rest)?;
    let (rest, _) = tag(&b":"[..])(rest)?;
    // A tab, which may be escaped as `#011`, is part of the message: it marks one of the server's continuation lines.
    match rest {
        [b' ', text @ ..] => Ok((text, (name, pid))),
        [] | [b'\t' | b'#', ..] => Ok((rest, (name, pid))),
        _ => Err(nom::Err::Error(())),
    }
}

fn parse_word(input: &[u8]) -> PrefixResult<'_, &[u8]> {
    take_while1(|byte: u8| byte.is_ascii_graphic())(input)
}

/// Parses an RFC 5424 message after its priority: `1 2026-11-24T07:43:17.003Z db1 mariadbd 812 - [sd@1 a="b"]
/// text`. A `-` stands for a missing field.
fn parse_rfc5424(input: &[u8]) -> PrefixResult<'_, Envelope<'_>> {
    let (rest, _) = tag(&b"1 "[..])(input)?;
    let (rest, timestamp) = match rest {
        [b'-', b' ', rest @ ..] => (rest, None),
        _ => terminated(timestamp::parse_iso, space1).map(Some).parse(rest)?,
    };
    let (rest, host) = terminated(parse_word, space1).parse(rest)?;
    let (rest, program) = terminated(parse_word, space1).parse(rest)?;
    let (rest, pid) = terminated(parse_word, space1).parse(rest)?;
    let (rest, _) = terminated(parse_word, space1).parse(rest)?;
    let (rest, ()) = skip_structured_data(rest)?;
    let text = rest.trim_prefix(b" ");
    let text = text.trim_prefix(BYTE_ORDER_MARK);
    let present = |field: &'_ [u8]| field != b"-";
    let envelope = Envelope {
        timestamp,
        host: Some(host).filter(|field| present(field)).map(Cow::Borrowed),
        program: Some(program).filter(|field| present(field)).map(Cow::Borrowed),
        pid: Some(pid).filter(|field| present(field)).map(Cow::Borrowed),
        ..Envelope::from_text(text)
    };
    Ok((b"", envelope))
}

/// Skips RFC 5424 structured data, which is `-` or a sequence of `[id name="value"]` elements. Brackets within values
/// are escaped, so the first `"]` ends an element.
fn skip_structured_data(mut input: &[u8]) -> PrefixResult<'_, ()> {
    if let [b'-', rest @ ..] = input {
        return Ok((rest, ()));
    }
    let start = input;
    while let Ok((rest, _)) = skip_sd_element(input) {
        input = rest;
    }
    if input.len() == start.len() { Err(nom::Err::Error(())) } else { Ok((input, ())) }
}

fn skip_sd_element(input: &[u8]) -> PrefixResult<'_, &[u8]> {
    let (rest, _) = tag(&b"["[..])(input)?;
    let (after_id, _) = take_while1(|byte: u8| byte.is_ascii_graphic() && byte != b']')(rest)?;
    if let Ok((after, _)) = preceded(space0::<_, ()>, tag(&b"]"[..])).parse(after_id) {
        return Ok((after, b""));
    }
    terminated(take_until(&b"\"]"[..]), tag(&b"\"]"[..])).parse(after_id)
}

/// Restores control characters, which rsyslog and syslogd write as `#` and three octal digits. For example, `#011`
/// becomes a tab.
pub(super) fn unescape(text: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
    if memchr(b'#', &text).is_none() {
        return text;
    }
    let mut plain = Vec::with_capacity(text.len());
    let mut rest = &text[..];
    while let Some((&first, after)) = rest.split_first() {
        let (byte, after) = match rest {
            [b'#', b'0', high @ b'0'..=b'3', low @ b'0'..=b'7', after @ ..] => {
                ((high - b'0') * 8 + (low - b'0'), after)
            }
            _ => (first, after),
        };
        plain.push(byte);
        rest = after;
    }
    Cow::Owned(plain)
}

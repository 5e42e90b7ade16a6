//! Parses the line prefixes of all server versions, garbd, `mysqld_safe`, the crash handler and `InnoDB`.
//!
//! Most of these formats start with a date. The parsers return `None` for a line in any other format.

use memchr::memmem;
use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::{tag, take_while_m_n, take_while1};
use nom::character::complete::{hex_digit1, space0, space1, u64 as number};
use nom::combinator::opt;
use nom::sequence::{delimited, preceded, terminated};

use super::parts::{Level, LinePrefix, Producer, bracketed_level, minimal_prefix, parse_sst_script, trim_whitespace};
use super::source_location;
use crate::parse::timestamp::{self, PrefixResult, Timestamp};

/// Parses a line that starts with one of the server's date or time formats.
#[inline]
pub(super) fn parse_dated(line: &[u8]) -> Option<LinePrefix<'_>> {
    match line.get(4..7)? {
        [b'-', ..] => {
            let (rest, timestamp) = timestamp::parse_iso(line).ok()?;
            parse_after_iso_date(timestamp, rest)
        }
        // `261124 07:43:17`: six digits followed by a space.
        [_, _, b' '] => {
            let (rest, timestamp) = timestamp::parse_compact(line).ok()?;
            Some(parse_after_compact_date(timestamp, rest))
        }
        // `07:43:17 UTC - mysqld got signal 6 ;`
        _ => parse_time_only_crash(line),
    }
}

/// Returns whether a line starts with an ISO date, a thread id and a level, as nearly all lines of the server do. This is
/// much cheaper than parsing the whole prefix.
#[inline]
pub fn has_usual_prefix(line: &[u8]) -> bool {
    let [b'0'..=b'9', _, _, _, b'-', ..] = line else { return false };
    let Ok((rest, _)) = timestamp::parse_iso(line) else { return false };
    matches!(thread_and_level(rest), Ok((_, (Some(_), _))))
}

/// Parses a server line that was quoted without its timestamp: `[ERROR] WSREP: …`, `[ERROR] [MY-000000] [Galera] …` or
/// `WSREP: …`.
pub(super) fn parse_undated(line: &[u8]) -> Option<LinePrefix<'_>> {
    match bracketed_level(line) {
        Ok((text @ [b' ', ..], level)) => Some(parse_after_level(None, None, Some(level), text)),
        _ if line.starts_with(b"WSREP: ") => Some(parse_after_level(None, None, None, line)),
        _ => None,
    }
}

/// Parses the rest of a line after an ISO 8601 timestamp, trying each program that uses this format.
#[inline]
fn parse_after_iso_date(timestamp: Timestamp, rest: &[u8]) -> Option<LinePrefix<'_>> {
    if let Ok((text, (thread, level))) = thread_and_level(rest) {
        return Some(parse_after_level(Some(timestamp), thread, Some(level), text));
    }
    parse_utc_crash(rest)
        .or_else(|| parse_garbd(rest))
        .or_else(|| parse_mysqld_safe(rest))
        .or_else(|| parse_innodb(rest))
        .or_else(|| parse_sst_script(rest.trim_ascii_start()))
        .map(|parsed| LinePrefix { timestamp: parsed.timestamp.or(Some(timestamp)), ..parsed })
}

/// Parses the optional thread id and the level: ` 0 [Note] `, ` 140249688164096 [Warning] ` or ` [Note] ` (Docker
/// entrypoint).
#[inline(always)]
fn thread_and_level(input: &[u8]) -> PrefixResult<'_, (Option<u64>, Level)> {
    // Fast path for the exact format that the server prints, because this runs for every matched line.
    if let [b' ', field @ ..] = input {
        let (mut rest, mut thread) = (field, 0_u64);
        while let [digit @ b'0'..=b'9', more @ ..] = rest {
            (rest, thread) = (more, thread.wrapping_mul(10).wrapping_add(u64::from(digit - b'0')));
        }
        if let (1..=19, [b' ', word @ ..]) = (field.len() - rest.len(), rest)
            && let Ok((rest, level)) = bracketed_level(word)
        {
            return Ok((rest, (Some(thread), level)));
        }
    }
    let (field, _) = space1(input)?;
    let (rest, thread) = opt(terminated(number, space1)).parse(field)?;
    let (rest, level) = bracketed_level(rest).or_else(|_| preceded(masked_thread, bracketed_level).parse(field))?;
    Ok((rest, (thread, level)))
}

/// Parses a masked thread id such as `1401****4240 ` or `1401xxxx4240 `. People mask long numbers before sharing a log.
fn masked_thread(input: &[u8]) -> PrefixResult<'_, &[u8]> {
    let masked = take_while1(|byte: u8| byte.is_ascii_digit() || matches!(byte, b'*' | b'x' | b'X'));
    terminated(masked, space1).parse(input)
}

/// Parses the text after the level into error code, subsystem, source location and message, and builds the prefix.
#[inline(always)]
fn parse_after_level(
    timestamp: Option<Timestamp>,
    thread: Option<u64>,
    level: Option<Level>,
    text: &[u8],
) -> LinePrefix<'_> {
    let (error_code, bracketed, text) = split_bracketed_fields(text.trim_ascii_start());
    let (bracketed, text) = split_wsrep_component(bracketed, trim_whitespace(text));
    let (leading_subsystem, message) = split_subsystem(text);
    let (source_location, message) = source_location::split_off(message);
    let subsystem = leading_subsystem.or(bracketed);
    let producer = match subsystem {
        Some(b"WSREP-SST") => Producer::SstScript,
        Some(b"Xtrabackup") => Producer::Backup,
        Some(b"Entrypoint") => Producer::Entrypoint,
        None if level == Some(Level::Error) && is_crash_message(message) => Producer::Crash,
        _ => Producer::Server,
    };
    LinePrefix { timestamp, thread, level, error_code, subsystem, producer, source_location, message }
}

/// Splits off the bracketed fields after the level and returns the error code, the subsystem and the remaining text.
///
/// Recognizes `[MY-000000] [Galera] ` (MySQL 8) and `[Entrypoint]: ` (docker-library), and skips `InnoDB`'s `[FATAL] `.
#[inline]
fn split_bracketed_fields(text: &[u8]) -> (Option<&[u8]>, Option<&[u8]>, &[u8]) {
    let (mut code, mut subsystem, mut rest) = (None, None, text);
    while rest.first() == Some(&b'[') {
        let Ok((after, word)) = bracketed_word(rest) else {
            break;
        };
        if word.starts_with(b"MY-") && code.is_none() {
            code = Some(word);
        } else if word != b"FATAL" {
            // Only MySQL 8 and the entrypoint put a subsystem in brackets; in MariaDB `[…]` begins the message.
            let is_entrypoint = word == b"Entrypoint";
            if subsystem.is_some() || !(code.is_some() || is_entrypoint) {
                break;
            }
            subsystem = Some(word);
            rest = if is_entrypoint { after.trim_prefix(b":") } else { after };
            rest = rest.trim_ascii_start();
            continue;
        }
        rest = after.trim_ascii_start();
    }
    (code, subsystem, rest)
}

/// Strips the component tag of Codership's MySQL 8 (`sql/wsrep_mysqld.cc`) and returns the subsystem and the message.
///
/// `[WSREP] P: ` marks the provider, which is reported as subsystem `Galera`; `[WSREP] L: ` marks wsrep-lib.
#[inline]
fn split_wsrep_component<'a>(subsystem: Option<&'a [u8]>, text: &'a [u8]) -> (Option<&'a [u8]>, &'a [u8]) {
    match (subsystem, text) {
        (Some(b"WSREP"), [b'P', b':', b' ', message @ ..]) => (Some(b"Galera"), message),
        (Some(b"WSREP"), [b'L', b':', b' ', message @ ..]) => (subsystem, message),
        _ => (subsystem, text),
    }
}

fn bracketed_word(input: &[u8]) -> PrefixResult<'_, &[u8]> {
    let word = take_while1(|byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
    delimited(tag(&b"["[..]), word, tag(&b"]"[..])).parse(input)
}

/// Splits off the subsystem name that MariaDB and MySQL up to 5.7 print before the message.
///
/// `WSREP: ` and `InnoDB: ` are removed from the message. In `Plugin 'wsrep_provider' …` the subsystem is the first
/// word of the sentence, so that message is left intact.
#[inline(always)]
pub(super) fn split_subsystem(text: &[u8]) -> (Option<&[u8]>, &[u8]) {
    match text {
        _ if text.first_chunk() == Some(b"WSREP: ") => (Some(b"WSREP"), text[7..].trim_ascii_start()),
        _ if text.first_chunk() == Some(b"InnoDB: ") => (Some(b"InnoDB"), text[8..].trim_ascii_start()),
        b"WSREP:" => (Some(b"WSREP"), b""),
        _ if text.starts_with(b"Plugin '") => (text.get(..6), text),
        _ => (None, text),
    }
}

/// Parses the rest of a line after `YYMMDD hh:mm:ss`. Nothing unrelated prints this format, so any such line starts a
/// record, even `130510 12:00:00 Percona XtraDB (http://www.percona.com) 5.5 started; …`.
fn parse_after_compact_date(timestamp: Timestamp, rest: &[u8]) -> LinePrefix<'_> {
    if let Ok((text, (thread, level))) = thread_and_level(rest) {
        return parse_after_level(Some(timestamp), thread, Some(level), text);
    }
    let parsed = parse_mysqld_safe(rest).or_else(|| parse_innodb(rest)).or_else(|| parse_xtrabackup(rest));
    let parsed = parsed.unwrap_or_else(|| minimal_prefix(Producer::Server, trim_whitespace(rest)));
    LinePrefix { timestamp: Some(timestamp), ..parsed }
}

/// Parses garbd's ` INFO: text` or ` ERROR: text`, where the level is right-aligned and ends with a colon (`gu_log.c`).
fn parse_garbd(input: &[u8]) -> Option<LinePrefix<'_>> {
    let word = take_while_m_n(4, 5, |byte: u8| byte.is_ascii_uppercase());
    let (text, word) = delimited(space1::<_, ()>, word, tag(&b":"[..])).parse(input).ok()?;
    let level = Level::from_name(word)?;
    let (source_location, message) = source_location::split_off(trim_whitespace(text));
    Some(LinePrefix { level: Some(level), source_location, ..minimal_prefix(Producer::Garbd, message) })
}

/// Parses ` mysqld_safe text`. MariaDB also calls the script `mariadbd-safe`, and syslog adds a process id and a colon.
pub(super) fn parse_mysqld_safe(input: &[u8]) -> Option<LinePrefix<'_>> {
    let name = alt((tag(&b"mysqld_safe"[..]), tag(&b"mariadbd-safe"[..]), tag(&b"mariadbd_safe"[..])));
    let pid = opt(delimited(tag(&b"["[..]), number, tag(&b"]"[..])));
    let (rest, (_, thread, _)) = preceded(space0::<_, ()>, (name, pid, opt(tag(&b":"[..])))).parse(input).ok()?;
    let (rest, _) = space1::<_, ()>(rest).ok()?;
    let (rest, level) = opt(bracketed_level).parse(rest).ok()?;
    let (subsystem, message) = split_subsystem(trim_whitespace(rest));
    Some(LinePrefix { thread, level, subsystem, ..minimal_prefix(Producer::Safe, message) })
}

/// Parses `InnoDB`'s direct output after a timestamp: ` 0x7f12a4000700 InnoDB: Assertion failure …`,
/// ` 7f9d7c7f8700 InnoDB: …` (MySQL 5.6), ` InnoDB: …` (5.5), and the first line of a monitor dump,
/// ` 0x7f12a4000700 INNODB MONITOR OUTPUT`.
fn parse_innodb(input: &[u8]) -> Option<LinePrefix<'_>> {
    let hexadecimal = preceded(opt(tag(&b"0x"[..])), hex_digit1);
    let (rest, thread) = preceded(space1::<_, ()>, opt(terminated(hexadecimal, space1))).parse(input).ok()?;
    let (subsystem, message) = match split_subsystem(trim_whitespace(rest)) {
        split @ (Some(b"InnoDB"), _) => split,
        (_, text) if text.starts_with(b"INNODB MONITOR OUTPUT") => (text.get(..6), text),
        _ => return None,
    };
    let thread = thread.and_then(|digits| u64::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok());
    Some(LinePrefix { thread, subsystem, ..minimal_prefix(Producer::Innodb, message) })
}

/// Parses the output of xtrabackup 2.x after a timestamp: ` [01] Copying ./ibdata1 …`, ` >> log scanned up to (…)` or
/// ` innobackupex: …`.
fn parse_xtrabackup(input: &[u8]) -> Option<LinePrefix<'_>> {
    let text = trim_whitespace(input);
    let numbered = delimited(tag(&b"["[..]), number::<_, ()>, tag(&b"]"[..])).parse(text);
    if let Ok((message, thread)) = numbered {
        return Some(LinePrefix { thread: Some(thread), ..minimal_prefix(Producer::Backup, trim_whitespace(message)) });
    }
    let known_starts = [&b">> log scanned"[..], b"innobackupex", b"xtrabackup", b"completed OK!"];
    known_starts.iter().any(|start| text.starts_with(start)).then(|| minimal_prefix(Producer::Backup, text))
}

/// Parses `07:43:17 UTC - mysqld got signal 6 ;` (`sql/signal_handler.cc`). MySQL 5.6 to 8.0 print no date here, so the
/// prefix has no timestamp.
fn parse_time_only_crash(line: &[u8]) -> Option<LinePrefix<'_>> {
    let (rest, _) = timestamp::parse_time_of_day(line).ok()?;
    parse_utc_crash(rest)
}

/// Parses ` UTC - mysqld got signal 6 ;`, which follows a time of day or a timestamp such as `2026-10-02T13:07:56Z`.
fn parse_utc_crash(input: &[u8]) -> Option<LinePrefix<'_>> {
    let (text, _) = (space1::<_, ()>, tag(&b"UTC - "[..])).parse(input).ok()?;
    let message = trim_whitespace(text);
    is_crash_message(message)
        .then(|| LinePrefix { level: Some(Level::Error), ..minimal_prefix(Producer::Crash, message) })
}

/// Returns whether a message starts a crash report: `/usr/sbin/mariadbd got signal 6 ;` or, on Windows,
/// `mysqld got exception 0xc0000005 ;`.
fn is_crash_message(message: &[u8]) -> bool {
    message.ends_with(b";")
        && [&b" got signal "[..], b" got exception 0x"].iter().any(|phrase| memmem::find(message, phrase).is_some())
}

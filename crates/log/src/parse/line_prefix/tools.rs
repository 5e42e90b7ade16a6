//! Parses the line prefixes of programs that write to the same log as the server: SST scripts, socat, rsync, stunnel,
//! backup tools, container entrypoints, and other programs on the host that appear in syslog.
//!
//! The parsers return `None` or an error for a line in any other format.

use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::{tag, take, take_while, take_while_m_n};
use nom::character::complete::{space0, space1, u64 as number};
use nom::combinator::{opt, value};
use nom::sequence::{delimited, preceded};

use super::parts::{Level, LinePrefix, Producer, minimal_prefix, parse_sst_script, trim_whitespace};
use super::server::{parse_mysqld_safe, parse_undated};
use crate::parse::timestamp::{self, PrefixResult};

/// Parses a line that starts with a tool's date format: `2023/04/16 13:39:37 socat[1749839] E …`,
/// `2026.11.24 08:13:06 LOG4[0]: …` or `2026/11/24 07:43:17 [812] rsync error: …`.
pub(super) fn parse_dated(line: &[u8]) -> Option<LinePrefix<'_>> {
    let separator = *line.get(4)?;
    if !matches!(separator, b'/' | b'.') {
        return None;
    }
    let (rest, timestamp) = timestamp::parse_separated(line, separator).ok()?;
    let prefix = if separator == b'.' {
        parse_stunnel(rest).ok()?.1
    } else {
        parse_socat(rest).or_else(|_| parse_rsyncd(rest)).or_else(|_| parse_peer_finder(rest)).ok()?.1
    };
    Some(LinePrefix { timestamp: Some(timestamp), ..prefix })
}

/// Parses a line that starts with a program name or a bracket instead of a date.
pub(super) fn parse_named(line: &[u8]) -> Option<LinePrefix<'_>> {
    match line.first()? {
        b'[' => parse_mariabackup(line).or_else(|| parse_undated(line)),
        b'W' => parse_sst_script(line).or_else(|| parse_undated(line)),
        b'r' if line.starts_with(b"rsync: ")
            || line.starts_with(b"rsync error: ")
            || line.starts_with(b"rsync warning: ") =>
        {
            Some(parse_rsync(line))
        }
        b'a'..=b'z' | b'A'..=b'Z' | b'-' | b'/' | b'_' => {
            parse_mysqld_safe(line).or_else(|| parse_syslog_tagged(line)).or_else(|| parse_bitnami(line))
        }
        _ => None,
    }
}

/// Parses an indented `2019-08-25T03:53:37.590506Z WSREP_SST: [ERROR] …`. Percona XtraDB Cluster 5.7 indents the output
/// that it relays from the SST script.
pub(super) fn parse_indented_sst(line: &[u8]) -> Option<LinePrefix<'_>> {
    let (rest, timestamp) = timestamp::parse_iso(line.trim_ascii_start()).ok()?;
    let prefix = parse_sst_script(rest.trim_ascii_start())?;
    Some(LinePrefix { timestamp: prefix.timestamp.or(Some(timestamp)), ..prefix })
}

/// Parses socat's output after the timestamp: ` socat[1749839] E SSL_write(): Connection reset by peer`.
fn parse_socat(input: &[u8]) -> PrefixResult<'_, LinePrefix<'_>> {
    let (rest, _) = (space1, tag(&b"socat["[..])).parse(input)?;
    let (rest, (thread, _)) = (number, tag(&b"]"[..])).parse(rest)?;
    let (rest, letter) = delimited(space1, take(1usize), space1).parse(rest)?;
    let level = match letter {
        b"F" | b"E" => Some(Level::Error),
        b"W" => Some(Level::Warning),
        b"N" | b"I" => Some(Level::Note),
        b"D" => Some(Level::Debug),
        _ => None,
    };
    Ok((b"", LinePrefix { thread: Some(thread), level, ..minimal_prefix(Producer::Socat, trim_whitespace(rest)) }))
}

/// Parses a line of the rsync daemon's log after the timestamp: ` [812] rsync error: timeout in data send/receive
/// (code 30) at io.c(204) [sender=3.1.3]`.
fn parse_rsyncd(input: &[u8]) -> PrefixResult<'_, LinePrefix<'_>> {
    let (rest, thread) = delimited((space1, tag(&b"["[..])), number, tag(&b"]"[..])).parse(input)?;
    Ok((b"", LinePrefix { thread: Some(thread), ..parse_rsync(trim_whitespace(rest)) }))
}

/// Parses a line of the helper that entrypoints run on Kubernetes, after the timestamp: ` Peer finder enter`.
fn parse_peer_finder(input: &[u8]) -> PrefixResult<'_, LinePrefix<'_>> {
    (space1, tag(&b"Peer finder "[..])).parse(input)?;
    Ok((b"", minimal_prefix(Producer::Entrypoint, trim_whitespace(input))))
}

/// Builds the prefix of an rsync message. The leading `rsync: ` or `rsync error: ` stays in the message, because the
/// two have different meanings.
fn parse_rsync(text: &[u8]) -> LinePrefix<'_> {
    let level = match text {
        _ if text.starts_with(b"rsync warning") => Some(Level::Warning),
        _ if text.starts_with(b"rsync") => Some(Level::Error),
        _ => None,
    };
    LinePrefix { level, ..minimal_prefix(Producer::Rsync, trim_whitespace(text)) }
}

/// Parses stunnel's output after the timestamp: ` LOG4[0]: …` or ` LOG5[ui]: …`. The digit is the syslog severity (see
/// `debug` in the stunnel manual).
fn parse_stunnel(input: &[u8]) -> PrefixResult<'_, LinePrefix<'_>> {
    let (rest, severity) =
        preceded((space1, tag(&b"LOG"[..])), take_while_m_n(1, 1, |byte: u8| byte.is_ascii_digit())).parse(input)?;
    let thread = alt((
        number.map(Some),
        value(None, tag(&b"ui"[..])),
        value(None, tag(&b"main"[..])),
        value(None, tag(&b"cron"[..])),
    ));
    let (rest, thread) = delimited(tag(&b"["[..]), thread, tag(&b"]:"[..])).parse(rest)?;
    let level = match severity {
        b"0" | b"1" | b"2" | b"3" => Level::Error,
        b"4" => Level::Warning,
        b"7" => Level::Debug,
        _ => Level::Note,
    };
    Ok((b"", LinePrefix { thread, level: Some(level), ..minimal_prefix(Producer::Stunnel, trim_whitespace(rest)) }))
}

/// Parses `[00] 2026-11-24 08:10:56 …` and `[00] FATAL ERROR: 2026-11-24 08:12:30 …` (`extra/mariabackup/common.h`).
fn parse_mariabackup(line: &[u8]) -> Option<LinePrefix<'_>> {
    let (rest, thread) = delimited(tag(&b"["[..]), number::<_, ()>, tag(&b"]"[..])).parse(line).ok()?;
    let (rest, fatal) = preceded(space0::<_, ()>, opt(tag(&b"FATAL ERROR:"[..]))).parse(rest).ok()?;
    let (rest, timestamp) = preceded(space0, timestamp::parse_iso).parse(rest).ok()?;
    let message = trim_whitespace(rest);
    let is_error = fatal.is_some() || message.starts_with(b"Error: ") || message.starts_with(b"mariabackup: Error");
    Some(LinePrefix {
        timestamp: Some(timestamp),
        thread: Some(thread),
        level: is_error.then_some(Level::Error),
        ..minimal_prefix(Producer::Backup, message)
    })
}

/// Parses a line that starts with a syslog tag: `kernel: Out of memory: …`, `systemd[1]: mariadb.service: …` or
/// `-wsrep-sst-joiner: …`.
///
/// The tag must have a process id or a known program name, so that `Warning: Memory not freed: 32` does not match.
fn parse_syslog_tagged(line: &[u8]) -> Option<LinePrefix<'_>> {
    let (rest, name) = program_name(line).ok()?;
    let (rest, thread) = opt(delimited(tag(&b"["[..]), number::<_, ()>, tag(&b"]"[..]))).parse(rest).ok()?;
    let message = rest.strip_prefix(b": ")?;
    if name.ends_with(b"wsrep-sst-joiner") || name.ends_with(b"wsrep-sst-donor") {
        // `sst-syslog=1` sends the script's whole output to logger at one priority, so no level is known.
        return Some(parse_sst_script(message).unwrap_or_else(|| LinePrefix {
            thread,
            ..minimal_prefix(Producer::SstScript, trim_whitespace(message))
        }));
    }
    let is_program = thread.is_some()
        || matches!(name, b"kernel" | b"systemd" | b"dockerd" | b"containerd" | b"kubelet" | b"chronyd" | b"audit");
    (is_program && !name.is_empty())
        .then(|| LinePrefix { thread, ..minimal_prefix(Producer::Host, trim_whitespace(line)) })
}

/// Parses `mariadb 06:15:22.73 INFO ==> ** Starting MariaDB setup **`. Bitnami images print only the time of day
/// (`liblog.sh`), so the prefix has no timestamp.
fn parse_bitnami(line: &[u8]) -> Option<LinePrefix<'_>> {
    let (rest, _) = program_name(line).ok()?;
    let (rest, _) = preceded(space1, timestamp::parse_time_of_day).parse(rest).ok()?;
    let word = take_while_m_n(4, 5, |byte: u8| byte.is_ascii_uppercase());
    let (rest, word) = delimited(space1::<_, ()>, word, (space1, tag(&b"==>"[..]))).parse(rest).ok()?;
    Some(LinePrefix { level: Level::from_name(word), ..minimal_prefix(Producer::Entrypoint, trim_whitespace(rest)) })
}

/// Parses a possibly empty program name, such as `mysqld`, `systemd-coredump` or `-wsrep-sst-joiner`.
fn program_name(input: &[u8]) -> PrefixResult<'_, &[u8]> {
    take_while(|byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b'/' | b'@')).parse(input)
}

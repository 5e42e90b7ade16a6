//! Parses the prefixes that container runtimes and their command-line tools put before each log line. The parsers
//! reject lines in any other format.

use std::borrow::Cow;

use memchr::{memchr, memmem};
use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::{tag, take_while1};
use nom::character::complete::{digit1, space0, u32 as number};
use nom::combinator::{opt, recognize};
use nom::sequence::{delimited, pair, preceded, separated_pair, terminated};

use super::envelope::{Envelope, StdStream};
use crate::parse::line_prefix::parse_line_prefix;
use crate::parse::timestamp::{self, PrefixResult, Timestamp};

/// Parses `2023-05-01T09:12:13.1Z stderr F text`, the Kubernetes CRI log format (`kuberuntime`). The tag `P` instead of
/// `F` marks a partial line.
pub(super) fn parse_cri(line: &[u8]) -> Option<Envelope<'_>> {
    let (rest, timestamp) = terminated(timestamp::parse_iso, tag(&b" "[..])).parse(line).ok()?;
    let (rest, stream) =
        terminated(alt((tag(&b"stdout"[..]), tag(&b"stderr"[..]))), tag::<_, _, ()>(&b" "[..])).parse(rest).ok()?;
    // Tags are separated by colons, and only the first one has a defined meaning.
    let (text, tags) = take_while1::<_, _, ()>(|byte: u8| byte.is_ascii_alphanumeric() || byte == b':')(rest).ok()?;
    let is_partial = match tags.first()? {
        b'F' => false,
        b'P' => true,
        _ => return None,
    };
    let text = match text {
        [] => text,
        [b' ', text @ ..] => text,
        _ => return None,
    };
    Some(Envelope {
        timestamp: Some(timestamp),
        is_partial,
        stream: StdStream::from_name(stream),
        ..Envelope::from_text(text)
    })
}

/// Parses a line with a kubectl prefix (`[pod/db-0/pxc] text`), a Compose prefix (`db-1  | text`), a runtime timestamp
/// (`2023-05-01T09:12:13.123456789Z text`), or one of these prefixes followed by the timestamp.
pub(super) fn parse_prefixed(line: &[u8]) -> Option<Envelope<'_>> {
    let named = parse_kubectl_prefix(line).or_else(|_| parse_compose_prefix(line)).map(|(_, envelope)| envelope).ok();
    let text = named.as_ref().map_or(line, |envelope| match &envelope.text {
        Cow::Borrowed(text) => text,
        Cow::Owned(_) => line,
    });
    match parse_runtime_timestamp(text) {
        Some((text, timestamp)) => {
            Some(Envelope { timestamp: Some(timestamp), text: Cow::Borrowed(text), ..named.unwrap_or_default() })
        }
        None => named,
    }
}

/// Parses `[pod/cluster1-pxc-0/pxc] text`, as printed by `kubectl logs --prefix`.
fn parse_kubectl_prefix(line: &[u8]) -> PrefixResult<'_, Envelope<'_>> {
    let names = separated_pair(parse_name, tag(&b"/"[..]), parse_name);
    let (text, (pod, container)) = delimited(tag(&b"[pod/"[..]), names, tag(&b"] "[..])).parse(line)?;
    let envelope = Envelope {
        pod: Some(Cow::Borrowed(pod)),
        container: Some(Cow::Borrowed(container)),
        ..Envelope::from_text(text)
    };
    Ok((b"", envelope))
}

/// Parses `db-1  | text` or `NODE 1    | text`, as printed by Docker Compose. Docker Swarm adds the host:
/// `bridge_pxc3.0.ere449z487mv@default    | text`.
fn parse_compose_prefix(line: &[u8]) -> PrefixResult<'_, Envelope<'_>> {
    let number = pair(tag(&b" "[..]), digit1);
    let (rest, container) = recognize(pair(parse_name, opt(number))).parse(line)?;
    let (text, _) = (space0, tag(&b"|"[..])).parse(rest)?;
    let text = text.trim_prefix(b" ");
    let host = memchr(b'@', container).and_then(|at| container.get(at + 1..));
    let envelope = Envelope {
        container: Some(Cow::Borrowed(container)),
        host: host.map(Cow::Borrowed),
        ..Envelope::from_text(text)
    };
    Ok((b"", envelope))
}

/// The notice `db-1 exited with code 137`, which Docker Compose prints without the usual `name |` prefix.
#[derive(Clone, Copy, Debug)]
pub(super) struct ContainerExit<'a> {
    pub(super) container: &'a [u8],
    code: u32,
}

impl<'a> ContainerExit<'a> {
    pub(super) fn parse(line: &'a [u8]) -> Option<Self> {
        let code = preceded(tag(&b" exited with code "[..]), number);
        let (_, (container, code)) = (parse_name, code).parse(line).ok()?;
        Some(Self { container, code })
    }

    /// Returns whether the container was killed by SIGKILL (exit code 137) and its name suggests a database server. The
    /// name has to decide, because the server may not have logged anything yet.
    pub(super) fn is_killed_server(self) -> bool {
        const NAMES: [&[u8]; 7] = [b"db", b"mariadb", b"mysql", b"percona", b"galera", b"pxc", b"xtradb"];
        self.code == 137 && NAMES.iter().any(|name| memmem::find(self.container, name).is_some())
    }
}

fn parse_name(input: &[u8]) -> PrefixResult<'_, &[u8]> {
    take_while1(|byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b'@'))(input)
}

/// Parses the timestamp that `docker logs -t` and `kubectl logs --timestamps` put before a line, and returns the
/// remaining text with it.
///
/// MySQL 5.7 starts its own lines in the same notation, but with six fractional digits instead of nine. With fewer than
/// nine digits, the timestamp counts as a prefix only if the rest parses as a log line and the whole line does not.
fn parse_runtime_timestamp(line: &[u8]) -> Option<(&[u8], Timestamp)> {
    if line.get(10) != Some(&b'T') {
        return None;
    }
    let (rest, timestamp) = timestamp::parse_iso(line).ok()?;
    let printed = line.get(19..line.len() - rest.len())?;
    let fraction = printed.strip_prefix(b".").unwrap_or_default();
    let has_nanoseconds = fraction.iter().take_while(|byte| byte.is_ascii_digit()).count() == 9;
    let text = match rest {
        [b' ', text @ ..] => text,
        [] => rest,
        _ => return None,
    };
    let is_certain = has_nanoseconds || (parse_line_prefix(text).is_some() && parse_line_prefix(line).is_none());
    (timestamp.offset.is_some() && is_certain).then_some((text, timestamp))
}

//! Identifies the process that wrote a raw line of the journal, of syslog or of `pacemaker.log`.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::envelope::Envelope;
use super::servers::is_server_program;
use super::syslog::{self, SyslogStyle};
use super::table::DecodeMethod;
use super::{detect, heading, json};
use crate::parse::line_prefix::{Producer, has_usual_prefix, parse_line_prefix};
use crate::quotation::is_quoting_program;

/// The process that wrote a record. A part that the header lacks is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sender {
    pub host: Vec<u8>,
    pub program: Vec<u8>,
    pub pid: Vec<u8>,
}

impl Sender {
    /// Returns whether the program logs the commands of users, or forwards the logs of others.
    pub fn quotes_others(&self) -> bool {
        is_quoting_program(&self.program)
    }
}

/// The first line of a record.
#[derive(Clone, Debug, Default)]
pub struct SystemRecord {
    pub sender: Sender,
    pub message: Vec<u8>,
    /// `false` if the header may also be a container's timestamp and the first words of a message, as in
    /// `2026-11-24T07:43:17Z Server version: 10.11.19`.
    pub is_certain: bool,
}

/// Headers that [`syslog::parse`] does not accept: those of Pacemaker 2 and syslog with a translated month, and that of
/// Pacemaker 1 (`lib/common/logging.c`).
static OTHER_HEADERS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    [
        r"(?<host>[\w.-]+) +(?<program>[^\s:\[]+)(?: *\[(?<pid>[0-9]+)\]:?|:)\s",
        r"\[(?<pid>[0-9]+)\] (?<host>[\w.-]+) +(?<program>[^\s:]+):\s",
    ]
    .map(|source| {
        let time = r"[^\s0-9]{3,12} +[0-9]{1,2} [0-9]{2}:[0-9]{2}:[0-9.]+";
        Regex::new(&format!("(?-u)^{time} +{source}")).expect("the header is a valid regex")
    })
});

impl SystemRecord {
    /// Parses a raw line without its line ending. Returns `None` if it names no program.
    pub fn parse(line: &[u8]) -> Option<Self> {
        if has_usual_prefix(line) {
            return None;
        }
        let Some(envelope) = json::parse_envelope(line) else { return Self::parse_header(line) };
        // A log shipper puts the whole header, or only the program, at the start of its message.
        Self::from_envelope(&envelope, true).or_else(|| Self::parse_header(&envelope.text)).or_else(|| {
            let (text, (program, pid)) = syslog::parse_program(&envelope.text).ok()?;
            let (program, pid) = (Some(program.into()), pid.map(Cow::Borrowed));
            Self::from_envelope(&Envelope { program, pid, ..Envelope::from_text(text) }, false)
        })
    }

    fn parse_header(line: &[u8]) -> Option<Self> {
        if let Some((style, envelope)) = syslog::parse(line) {
            return Self::from_envelope(
                &envelope,
                !matches!(style, SyslogStyle::IsoSeconds | SyslogStyle::IsoFraction),
            );
        }
        let header = OTHER_HEADERS.iter().find_map(|header| header.captures(line))?;
        let part = |name| header.name(name).map_or_else(Vec::new, |part| part.as_bytes().to_vec());
        let sender = Sender { host: part("host"), program: part("program"), pid: part("pid") };
        Some(Self { sender, message: line[header[0].len()..].to_vec(), is_certain: true })
    }

    fn from_envelope(envelope: &Envelope<'_>, is_system_format: bool) -> Option<Self> {
        let program = envelope.program.as_deref()?.to_vec();
        let [host, pid] = [&envelope.host, &envelope.pid].map(|part| part.as_deref().unwrap_or_default().to_vec());
        let is_certain =
            is_system_format || !pid.is_empty() || is_server_program(&program) || is_quoting_program(&program);
        Some(Self { sender: Sender { host, program, pid }, message: envelope.text.to_vec(), is_certain })
    }
}

/// Returns whether the lines of `sample` have the headers of syslog or of `journalctl`.
pub fn has_syslog_headers(sample: &[u8]) -> bool {
    matches!(detect(sample).decode_method(), DecodeMethod::SyslogHeader { .. })
}

/// Returns whether `text` has a prefix that only the server or one of its scripts prints. A time and a level are not
/// enough, because many applications print those.
pub fn is_server_output(text: &[u8]) -> bool {
    parse_line_prefix(text).is_some_and(|prefix| match prefix.producer {
        Producer::Server => prefix.thread.is_some(),
        Producer::Host | Producer::Garbd | Producer::Rsync => false,
        _ => true,
    })
}

/// Returns whether a line without a header continues no record. Such a line is a mark of `journalctl`, such as
/// `-- Boot … --`, or belongs to another log in the same text.
pub fn ends_record(line: &[u8]) -> bool {
    (line.starts_with(b"-- ") && line.ends_with(b" --")) || heading::is_heading(line) || is_server_output(line)
}

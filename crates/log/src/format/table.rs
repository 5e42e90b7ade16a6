//! Defines all supported log formats in one table, which drives detection, decoding and redaction.
//!
//! To add a format, write a function that parses a line into an [`Envelope`], and add a row like the one for `Cri`.

use std::fmt;

use super::envelope::{self, Envelope, EnvelopeSpans};
use super::json::JsonLogKind;
use super::syslog::SyslogStyle;
use super::{ansible, container, fluent_bit, heading, journal_export, json, prefix, syslog};
use crate::parse::line_prefix::{LinePrefix, Producer, parse_line_prefix};
use crate::parse::timestamp;

/// How the decoder removes the envelope of a format.
#[derive(Clone, Copy)]
pub(super) enum DecodeMethod {
    /// A function parses each line independently. The other methods need the decoder's state.
    PerLine(fn(&[u8]) -> Option<Envelope<'_>>),
    /// The lines have no envelope, but may have been wrapped.
    NoEnvelope,
    /// A header with time, host and program, written by `journalctl` or a syslog daemon. The time may lack the year.
    SyslogHeader { is_journal: bool, is_yearless: bool },
    /// A prefix that is learned from the first lines.
    CustomPrefix,
    /// The multi-line entries of `journalctl -o export`.
    JournalExport,
}

/// How a single line is recognized as being in a format.
enum DetectMethod {
    /// The line is in the format if the [`DecodeMethod::PerLine`] parser accepts it.
    ByParsing,
    /// The function returns a vote, or `None` to let the next row try.
    Custom(fn(&[u8]) -> Option<FormatVote>),
    /// The detector of an earlier row also recognizes this related format, so that the line is parsed only once.
    ByEarlierRow,
}

/// A detector's verdict on a line that it recognizes.
enum FormatVote {
    For(LogFormat),
    /// The line looks the same in several formats.
    Abstain,
}

/// How redaction finds the host, pod and container names in a line's envelope.
enum NameLocator {
    /// The names are those that the [`DecodeMethod::PerLine`] parser returns.
    FromEnvelope,
    Custom(fn(&[u8]) -> Option<EnvelopeSpans>),
    /// The format has no names, or they are found by an earlier row or by the generic handling of JSON and custom
    /// prefixes.
    Elsewhere,
}

/// One row of the format table.
struct FormatSpec {
    name: &'static str,
    priority: u8,
    decode: DecodeMethod,
    detect: DetectMethod,
    names: NameLocator,
}

macro_rules! log_formats {
    ($($(#[$doc:meta])* $variant:ident => $name:literal, $priority:literal, $decode:expr, $detect:expr, $names:expr;)*) => {
        /// The format of a log, which determines the envelope around each line of the server.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum LogFormat {
            $($(#[$doc])* $variant,)*
        }

        impl LogFormat {
            /// All formats, in the order in which they are tried on a line.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$variant),*];

            const fn spec(self) -> &'static FormatSpec {
                match self {
                    $(Self::$variant => &const {
                        FormatSpec { name: $name, priority: $priority, decode: $decode, detect: $detect, names: $names }
                    },)*
                }
            }
        }
    };
}

// The columns are name, priority, decode method, detect method and name locator. The first row that recognizes a line
// wins.
log_formats! {
    /// The error log as the server writes it, without an envelope.
    Plain => "plain", 10, DecodeMethod::NoEnvelope, DetectMethod::Custom(vote_plain), NameLocator::Elsewhere;
    /// `{"__REALTIME_TIMESTAMP":"1790000000000000","MESSAGE":"…","_HOSTNAME":"db1"}` (`journalctl -o json`).
    JournaldJson => "journald json", 110, DecodeMethod::PerLine(json::parse_envelope), DetectMethod::Custom(vote_json), NameLocator::Elsewhere;
    /// `{"log":"…\n","stream":"stderr","time":"2023-05-01T09:12:13.1Z"}` (Docker's json-file driver).
    DockerJson => "docker json", 100, DecodeMethod::PerLine(json::parse_envelope), DetectMethod::ByEarlierRow, NameLocator::Elsewhere;
    /// `{"log":"…\n","file":"/var/lib/mysql/mysqld-error.log"}` (the log container of the PXC operator).
    OperatorJson => "operator json", 90, DecodeMethod::PerLine(json::parse_envelope), DetectMethod::ByEarlierRow, NameLocator::Elsewhere;
    /// `[1] db-0.mysqld-error.log: [1610702394.259356066, {"log"=>"…"}]` (fluent-bit's stdout output).
    FluentBit => "fluent-bit", 80, DecodeMethod::PerLine(fluent_bit::parse), DetectMethod::ByParsing, NameLocator::Custom(fluent_bit::envelope_spans);
    /// `2023-05-01T09:12:13.1Z stderr F …` (containerd and CRI-O on Kubernetes nodes).
    Cri => "kubernetes cri", 40, DecodeMethod::PerLine(container::parse_cri), DetectMethod::ByParsing, NameLocator::FromEnvelope;
    // This row must precede syslog: after a runtime timestamp, `Version: '10.11'` would parse as a program name.
    /// `db-1  | …` (compose), `svc.1.x0@host    | …` (swarm), `2023-05-01T09:12:13.123456789Z …` (`docker logs -t`), `[pod/db-0/pxc] …` (`kubectl logs --prefix`).
    ContainerPrefix => "container prefix", 30, DecodeMethod::PerLine(container::parse_prefixed), DetectMethod::ByParsing, NameLocator::FromEnvelope;
    /// `Nov 24 07:43:17 db1 mariadbd[812]: …`, `<30>1 2026-11-24T07:43:17Z db1 mariadbd 812 - - …` (RFC 3164, RFC 5424, rsyslog).
    Syslog => "syslog", 70,
        DecodeMethod::SyslogHeader { is_journal: false, is_yearless: true }, DetectMethod::Custom(vote_syslog), NameLocator::Custom(syslog::envelope_spans);
    /// `Nov 24 07:43:17 db1 mariadbd[812]: …` as `journalctl` prints it (`-o short`, `-o short-precise`, `-o short-unix`).
    JournaldShort => "journald short", 50,
        DecodeMethod::SyslogHeader { is_journal: true, is_yearless: true }, DetectMethod::ByEarlierRow, NameLocator::Elsewhere;
    /// `2026-11-24T07:43:17+0000 db1 mariadbd[812]: …` (`journalctl -o short-iso`, `-o short-full`).
    JournaldIso => "journald iso", 60,
        DecodeMethod::SyslogHeader { is_journal: true, is_yearless: false }, DetectMethod::ByEarlierRow, NameLocator::Elsewhere;
    /// Any other prefix that has the same shape on all lines: `p9div …`, `db-0 mariadb …` (stern),
    /// `gen 31 10:33:36 db1 mysqld[812]: …`.
    Prefixed => "unknown prefix", 0, DecodeMethod::CustomPrefix, DetectMethod::Custom(vote_custom_prefix), NameLocator::Elsewhere;
    /// `__CURSOR=…`, `MESSAGE=…` and an empty line after each entry (`journalctl -o export`).
    JournaldExport => "journald export", 20, DecodeMethod::JournalExport, DetectMethod::Custom(vote_journal_export), NameLocator::Custom(journal_export::envelope_spans);
}

impl LogFormat {
    /// Returns the name of the format as shown in reports, such as `journald json`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.spec().name
    }

    /// Returns the priority that breaks a tie in detection. The higher one wins, so a known envelope beats plain text.
    pub(super) const fn priority(self) -> u8 {
        self.spec().priority
    }

    pub(super) const fn decode_method(self) -> DecodeMethod {
        self.spec().decode
    }

    /// Locates this format's envelope in `line`. Returns `None` if the line has none, or if the format leaves that to
    /// other code.
    pub(super) fn envelope_spans(self, line: &[u8]) -> Option<EnvelopeSpans> {
        match self.spec().names {
            NameLocator::FromEnvelope => envelope::spans_from_envelope(line, self.parse_stateless(line)?),
            NameLocator::Custom(find) => find(line),
            NameLocator::Elsewhere => None,
        }
    }

    fn parse_stateless(self, line: &[u8]) -> Option<Envelope<'_>> {
        let DecodeMethod::PerLine(parse) = self.decode_method() else { return None };
        parse(line)
    }
}

impl fmt::Display for LogFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Returns the format that `line` indicates, or `None` if it is unrecognized or ambiguous.
pub(super) fn detect_line(line: &[u8]) -> Option<LogFormat> {
    let vote = |format: LogFormat| match format.spec().detect {
        DetectMethod::ByParsing => format.parse_stateless(line).map(|_| FormatVote::For(format)),
        DetectMethod::Custom(detect) => detect(line),
        DetectMethod::ByEarlierRow => None,
    };
    match LogFormat::ALL.into_iter().find_map(vote)? {
        FormatVote::For(format) => Some(format),
        FormatVote::Abstain => None,
    }
}

fn vote_plain(line: &[u8]) -> Option<FormatVote> {
    // Such a line resembles the output of Docker Compose. The decoder detects the format of the log within it.
    if ansible::parse(line).is_some() {
        return Some(FormatVote::For(LogFormat::Plain));
    }
    if heading::is_heading(line) {
        return Some(FormatVote::Abstain);
    }
    match parse_line_prefix(line)? {
        // A leading `mysqld[812]: ` may be a custom prefix.
        LinePrefix { producer: Producer::Host, .. } => None,
        // Without a thread ID, the timestamp may be a custom prefix:
        // `2026-11-24 19:29:35 InnoDB: about forcing recovery.`.
        LinePrefix { thread: None, .. } if starts_with_datetime(line) => Some(FormatVote::Abstain),
        _ => Some(FormatVote::For(LogFormat::Plain)),
    }
}

fn vote_json(line: &[u8]) -> Option<FormatVote> {
    Some(FormatVote::For(match json::parse(line)?.0 {
        JsonLogKind::Journal => LogFormat::JournaldJson,
        JsonLogKind::Docker => LogFormat::DockerJson,
        JsonLogKind::Other => LogFormat::OperatorJson,
    }))
}

fn vote_syslog(line: &[u8]) -> Option<FormatVote> {
    let (style, envelope) = syslog::parse(line)?;
    // In `2026-11-24 19:29:35 Thread pointer: 0x0`, only the colon suggests a host and program, which is too little
    // evidence.
    if envelope.pid.is_none() && starts_with_datetime(line) {
        return Some(FormatVote::Abstain);
    }
    Some(FormatVote::For(match style {
        SyslogStyle::Yearless(_) | SyslogStyle::IsoFraction | SyslogStyle::Structured => LogFormat::Syslog,
        SyslogStyle::IsoSeconds => LogFormat::JournaldIso,
        SyslogStyle::Unix => LogFormat::JournaldShort,
    }))
}

fn vote_custom_prefix(line: &[u8]) -> Option<FormatVote> {
    prefix::find_server_line_start(line).map(|_| FormatVote::For(LogFormat::Prefixed))
}

fn vote_journal_export(line: &[u8]) -> Option<FormatVote> {
    let name = line.get(..memchr::memchr(b'=', line)?)?;
    journal_export::is_field_name(name).then_some(FormatVote::For(LogFormat::JournaldExport))
}

/// Returns whether `line` starts like `2026-11-24 19:29:35`, a notation that is too common to identify a format.
fn starts_with_datetime(line: &[u8]) -> bool {
    line.get(10) == Some(&b' ') && timestamp::parse_iso(line).is_ok()
}

//! Types that describe the envelope of a raw line, which is what syslog, the journal or a container runtime puts around
//! the server's text.
//!
//! [`Envelope`] holds the parsed values, for decoding. [`EnvelopeSpans`] holds their positions, for redaction.

use std::borrow::Cow;
use std::ops::Range;

use super::month::Months;
use crate::parse::timestamp::Timestamp;

/// The UTF-8 byte order mark, which Windows editors put before the first line.
pub(super) const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// One raw line, split into the enclosed text and its metadata. Each log format fills in the fields that it has.
#[derive(Clone, Debug, Default)]
pub(super) struct Envelope<'a> {
    /// The enclosed text. It may contain several lines.
    pub(super) text: Cow<'a, [u8]>,
    /// The time that the envelope gives, as opposed to a timestamp within the text.
    pub(super) timestamp: Option<Timestamp>,
    /// If `timestamp` was printed without a year, the months that its name can stand for. The decoder infers the rest.
    pub(super) yearless_months: Option<Months>,
    /// Whether the text continues in the next envelope of the same stream.
    pub(super) is_partial: bool,
    pub(super) stream: StdStream,
    /// The program name given by syslog or the journal.
    pub(super) program: Option<Cow<'a, [u8]>>,
    pub(super) pid: Option<Cow<'a, [u8]>>,
    /// The journal's ID of the boot in which the line was logged.
    pub(super) boot_id: Option<u128>,
    pub(super) host: Option<Cow<'a, [u8]>>,
    pub(super) pod: Option<Cow<'a, [u8]>>,
    pub(super) container: Option<Cow<'a, [u8]>>,
    /// The systemd unit.
    pub(super) unit: Option<Cow<'a, [u8]>>,
}

/// The output stream of a container. Runtimes split long lines per stream and write both streams to one file, so
/// partial lines must be joined per stream.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum StdStream {
    #[default]
    Stdout,
    Stderr,
}

impl StdStream {
    pub(super) fn from_name(name: &[u8]) -> Self {
        if name == b"stderr" { Self::Stderr } else { Self::Stdout }
    }
}

impl<'a> Envelope<'a> {
    pub(super) fn from_text(text: &'a [u8]) -> Self {
        Self { text: Cow::Borrowed(text), ..Self::default() }
    }

    /// Returns the text prefixed with the program name and PID, as far as they are known: `systemd[1]: text`.
    pub(super) fn text_with_program(&self) -> Cow<'_, [u8]> {
        let text = &self.text[..];
        match (self.program.as_deref(), self.pid.as_deref()) {
            (Some(program), Some(pid @ [_, ..])) => Cow::Owned([program, b"[", pid, b"]: ", text].concat()),
            (Some(program), _) => Cow::Owned([program, b": ", text].concat()),
            (None, _) => Cow::Borrowed(text),
        }
    }
}

/// The extent of the envelope before the server's own text in a raw line, and the names within it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EnvelopeSpans {
    /// The byte offset at which the server's text starts.
    pub prefix_len: usize,
    /// The host, pod and container names in the envelope.
    pub names: Vec<NameSpan>,
}

/// The position of a host, pod or container name in a raw line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameSpan {
    /// The byte range within the whole line.
    pub range: Range<usize>,
    /// `true` if the log format defines this as a name, and `false` if it is just a word of an unknown prefix.
    pub is_certain: bool,
}

/// Locates the text and names of `envelope` within `line`, from which it was parsed. Returns `None` if the text was
/// copied rather than borrowed from the line.
pub(super) fn spans_from_envelope(line: &[u8], envelope: Envelope<'_>) -> Option<EnvelopeSpans> {
    let Cow::Borrowed(text) = envelope.text else { return None };
    let names = [envelope.host, envelope.pod, envelope.container].into_iter().flatten();
    let names = names.filter_map(|name| locate_name(line, &name)).collect();
    Some(EnvelopeSpans { prefix_len: line.len().checked_sub(text.len())?, names })
}

/// Returns the position of `name` in `line`, or `None` if it is empty or absent. If `name` is a subslice of `line`,
/// that position is used instead of the first occurrence.
pub(super) fn locate_name(line: &[u8], name: &[u8]) -> Option<NameSpan> {
    let start = line.subslice_range(name).map(|range| range.start).or_else(|| memchr::memmem::find(line, name))?;
    (!name.is_empty()).then(|| NameSpan { range: start..start + name.len(), is_certain: true })
}

//! Parses the output of `journalctl -o export` into envelopes. The format consists of text fields, binary fields, and
//! an empty line after each entry; see "Journal Export Formats" in the systemd documentation.
//!
//! Lines that do not fit the format are passed through.

use memchr::{memchr, memchr_iter};

use super::envelope::{Envelope, EnvelopeSpans, NameSpan};
use super::journald::JournalEntry;
use super::json_strings::is_name_key;
use super::origin::OriginTracker;

/// The largest binary field that is accepted. A larger length is more likely corruption than a log message.
const MAX_BINARY_FIELD_BYTES: u64 = 1 << 20;

/// One parsed item, with the number of its first raw line.
#[expect(clippy::large_enum_variant, reason = "nearly every item is an entry, and none is stored")]
pub(super) enum JournalExportItem<'a> {
    /// A journal entry that has a message.
    Entry(u64, Envelope<'static>),
    /// A line that is not part of the export format.
    Unrecognized(u64, &'a [u8]),
}

/// An incremental parser for the export format. Binary fields can contain newlines and span chunks, so unparsed bytes
/// are carried over to the next chunk.
#[derive(Clone, Debug, Default)]
pub(super) struct JournalExportReader {
    unparsed: Vec<u8>,
    /// The entry being assembled, with the number of its first raw line.
    entry: Option<(u64, JournalEntry)>,
}

impl JournalExportReader {
    /// Returns whether no unparsed bytes and no unfinished entry are pending.
    pub(super) const fn is_idle(&self) -> bool {
        self.unparsed.is_empty() && self.entry.is_none()
    }

    /// Returns the bytes to parse: the remainder of the previous chunk followed by `raw`. The tracker's line number is
    /// set to `first_line` only if there was no remainder.
    pub(super) fn begin_chunk(&mut self, raw: &[u8], first_line: u64, tracker: &mut OriginTracker) -> Vec<u8> {
        let mut input = std::mem::take(&mut self.unparsed);
        if input.is_empty() {
            tracker.line = first_line;
        }
        input.extend_from_slice(raw);
        input
    }

    /// Parses the next item and advances `rest` past it. Returns `None` if more input is needed. With `at_eof`, an
    /// unfinished entry is returned as it is.
    pub(super) fn next_item<'a>(
        &mut self,
        rest: &mut &'a [u8],
        at_eof: bool,
        tracker: &mut OriginTracker,
    ) -> Option<JournalExportItem<'a>> {
        while let Some((token, length)) = next_token(rest, at_eof) {
            // Pasted entries sometimes lack the separating empty line, so the cursor field also starts a new entry.
            if matches!(token, JournalToken::Field(b"__CURSOR", _) | JournalToken::Unrecognized(_))
                && let Some(item) = self.finish_entry()
            {
                return Some(item);
            }
            let (consumed, more) = rest.split_at_checked(length).unwrap_or((rest, b""));
            let line = tracker.line;
            tracker.advance(consumed.len() as u64);
            tracker.line += memchr_iter(b'\n', consumed).count() as u64;
            *rest = more;
            let item = match token {
                JournalToken::Field(name, value) => {
                    self.entry.get_or_insert_with(|| (line, JournalEntry::default())).1.set_field(name, value);
                    None
                }
                JournalToken::EndOfEntry => self.finish_entry(),
                JournalToken::Unrecognized(text) => Some(JournalExportItem::Unrecognized(line, text)),
            };
            if item.is_some() {
                return item;
            }
        }
        if at_eof { self.finish_entry() } else { None }
    }

    /// Saves the unparsed bytes for the next chunk.
    pub(super) fn save_remainder(&mut self, rest: &[u8]) {
        self.unparsed = rest.to_vec();
    }

    fn finish_entry<'a>(&mut self) -> Option<JournalExportItem<'a>> {
        let (line, entry) = self.entry.take()?;
        entry.into_envelope().map(|envelope| JournalExportItem::Entry(line, envelope))
    }
}

/// One syntactic element of the export format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JournalToken<'a> {
    /// A field name and value, written as `MESSAGE=text`, or as `MESSAGE`, a newline, an eight-byte length and the
    /// data.
    Field(&'a [u8], &'a [u8]),
    /// The empty line after an entry.
    EndOfEntry,
    /// A line that is not part of the export format.
    Unrecognized(&'a [u8]),
}

/// Returns the first token of `input` and its length in bytes, including newlines. Returns `None` if `input` is empty,
/// or if the token is incomplete and `at_eof` is not set.
fn next_token(input: &[u8], at_eof: bool) -> Option<(JournalToken<'_>, usize)> {
    let end = memchr(b'\n', input);
    if end.is_none() && !at_eof || input.is_empty() {
        return None;
    }
    let line = input.get(..end.unwrap_or(input.len()))?;
    let length = (line.len() + 1).min(input.len());
    let equals = memchr(b'=', line).unwrap_or(line.len());
    let (name, value) = line.split_at_checked(equals)?;
    if line.is_empty() {
        return Some((JournalToken::EndOfEntry, length));
    }
    if !is_field_name(name) {
        return Some((JournalToken::Unrecognized(line), length));
    }
    if let Some(value) = value.strip_prefix(b"=") {
        return Some((JournalToken::Field(name, value), length));
    }
    match parse_binary_field(input.get(length..)?) {
        BinaryField::Complete(value) => Some((JournalToken::Field(name, value), length + 8 + value.len() + 1)),
        BinaryField::Incomplete if !at_eof => None,
        BinaryField::Incomplete | BinaryField::Invalid => Some((JournalToken::Unrecognized(line), length)),
    }
}

enum BinaryField<'a> {
    Complete(&'a [u8]),
    Incomplete,
    Invalid,
}

/// Parses the value of a binary field: an eight-byte little-endian length, the data, and a newline.
fn parse_binary_field(input: &[u8]) -> BinaryField<'_> {
    let Some((length, rest)) = input.split_first_chunk::<8>() else {
        return BinaryField::Incomplete;
    };
    let length = u64::from_le_bytes(*length);
    let Some(length) = usize::try_from(length).ok().filter(|_| length <= MAX_BINARY_FIELD_BYTES) else {
        return BinaryField::Invalid;
    };
    match rest.split_at_checked(length) {
        Some((value, [b'\n', ..])) => BinaryField::Complete(value),
        Some((_, [])) | None => BinaryField::Incomplete,
        Some(_) => BinaryField::Invalid,
    }
}

/// Returns whether `name` is a valid journal field name, which has only uppercase letters, digits and underscores.
pub(super) fn is_field_name(name: &[u8]) -> bool {
    !name.is_empty() && name.iter().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || *byte == b'_')
}

/// Locates the envelope in a field line, for redaction. In `MESSAGE=…`, the envelope is the field name. In
/// `_HOSTNAME=db1`, it is the whole line, and the value is a name. Returns `None` for other lines.
pub(super) fn envelope_spans(line: &[u8]) -> Option<EnvelopeSpans> {
    let equals = memchr::memchr(b'=', line.get(..64.min(line.len()))?)?;
    let name = line.get(..equals).filter(|name| is_field_name(name))?;
    let value = equals + 1..line.len();
    if std::str::from_utf8(name).is_ok_and(|name| is_name_key(&[name])) && !value.is_empty() {
        return Some(EnvelopeSpans {
            prefix_len: line.len(),
            names: vec![NameSpan { range: value, is_certain: true }],
        });
    }
    Some(EnvelopeSpans { prefix_len: equals + 1, names: Vec::new() })
}

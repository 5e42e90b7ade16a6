//! Tracks where each decoded line came from. Every raw byte is attributed to exactly one decoded line.

use std::ops::Range;

use memchr::memchr2;

use super::color;
use crate::parse::timestamp::Timestamp;

/// Decoded lines and their origins. The decoder appends to this buffer, so it can be reused from chunk to chunk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DecodedLines {
    /// The decoded lines, each terminated by `\n`, without carriage returns and color codes.
    pub text: Vec<u8>,
    /// One origin for each line of `text`, in order.
    pub origins: Vec<LineOrigin>,
}

impl DecodedLines {
    /// Removes all lines but keeps the allocated memory.
    pub fn clear(&mut self) {
        self.text.clear();
        self.origins.clear();
    }
}

/// The position of a decoded line in the raw input, and the metadata from its envelope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineOrigin {
    /// The number of the raw line in which the decoded line starts, in the caller's numbering.
    pub raw_line: u64,
    /// The raw bytes that belong to this line, counted from the first byte given to the decoder.
    ///
    /// Raw bytes that produce no output of their own, such as a metadata field of a journal entry or the first half of
    /// a split line, belong to the next decoded line. If one raw line contains several decoded lines, the first gets
    /// the range and the others get an empty one.
    pub raw_range: Range<u64>,
    /// The envelope's timestamp. The server's own timestamp within the line takes precedence if both exist.
    pub envelope_time: Option<Timestamp>,
    /// The server that wrote the line, as an index into the decoder's list of server names.
    pub server: u16,
}

/// The decoder's position in the raw input. Emits decoded lines together with their origins.
#[derive(Clone, Debug, Default)]
pub(super) struct OriginTracker {
    /// The offset up to which raw bytes already belong to a decoded line.
    attributed: u64,
    /// The offset at which the raw line or token being decoded starts. It ends at `current_end`.
    current_start: u64,
    current_end: u64,
    /// The number of the raw line being decoded.
    pub(super) line: u64,
    /// The index of the server that wrote the raw line being decoded.
    pub(super) server: u16,
}

impl OriginTracker {
    /// Moves on to the next raw line or token, which is `length` bytes long.
    pub(super) const fn advance(&mut self, length: u64) {
        self.current_start = self.current_end;
        self.current_end += length;
    }

    /// Skips `length` bytes that the caller used without decoding them.
    pub(super) const fn skip(&mut self, length: u64) {
        self.current_end += length;
        self.current_start = self.current_end;
        self.attributed = self.current_end;
    }

    /// Returns whether some raw bytes do not belong to a decoded line yet.
    pub(super) const fn has_unattributed_bytes(&self) -> bool {
        self.attributed < self.current_end
    }

    /// Appends `text` to `out` as one or more lines. The first of them gets all unattributed raw bytes.
    pub(super) fn emit(
        &mut self,
        text: &[u8],
        raw_line: u64,
        envelope_time: Option<Timestamp>,
        out: &mut DecodedLines,
    ) {
        self.emit_until(self.current_end, text, raw_line, envelope_time, out);
    }

    /// Like [`Self::emit`], but leaves the bytes of the current raw line for the next decoded line.
    pub(super) fn emit_previous(
        &mut self,
        text: &[u8],
        raw_line: u64,
        envelope_time: Option<Timestamp>,
        out: &mut DecodedLines,
    ) {
        self.emit_until(self.current_start.max(self.attributed), text, raw_line, envelope_time, out);
    }

    fn emit_until(
        &mut self,
        end: u64,
        text: &[u8],
        raw_line: u64,
        envelope_time: Option<Timestamp>,
        out: &mut DecodedLines,
    ) {
        let text = color::strip(text);
        let mut rest = Some(trim_trailing_cr(text.trim_suffix(b"\n")));
        while let Some(text) = rest {
            let (line, more) = split_first_line(text);
            out.text.extend_from_slice(line);
            out.text.push(b'\n');
            out.origins.push(LineOrigin {
                raw_line,
                raw_range: self.attributed..end,
                envelope_time,
                server: self.server,
            });
            self.attributed = end;
            rest = more;
        }
    }
}

/// Splits `text` at the first line ending of any kind. A lone carriage return counts, because progress meters separate
/// their lines with it.
fn split_first_line(text: &[u8]) -> (&[u8], Option<&[u8]>) {
    let end = memchr2(b'\n', b'\r', text);
    let Some((line, rest)) = end.and_then(|end| text.split_at_checked(end)) else {
        return (text, None);
    };
    let returns = rest.iter().take_while(|byte| **byte == b'\r').count();
    let rest = rest.get(returns..).unwrap_or_default();
    (line, Some(rest.trim_prefix(b"\n")))
}

/// Returns `text` without trailing carriage returns.
pub(super) fn trim_trailing_cr(mut text: &[u8]) -> &[u8] {
    while let [line @ .., b'\r'] = text {
        text = line;
    }
    text
}

/// Splits `text` at newlines, like `split` but with `memchr`. Speed matters because format detection scans the start of
/// each file about twenty times.
pub(super) fn split_lines(text: &[u8]) -> impl Iterator<Item = &[u8]> + Clone {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest?;
        let end = memchr::memchr(b'\n', text).unwrap_or(text.len());
        rest = text.get(end + 1..);
        Some(&text[..end])
    })
}

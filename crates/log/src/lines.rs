//! Turns the raw lines of one file into blocks of the server's own lines. Detects the log format, removes the envelope
//! from each line, and keeps multi-line records together.
//!
//! Input is pushed in chunks, so a growing file is decoded exactly like a complete one. Nothing here does I/O or fails.

use crate::block::{Block, last_record_start};
use crate::format::{
    Calendar, DecodedLines, EnvelopeDecoder, HardWrap, LogFormat, SourceNames, SourceServer, detect, needs_decoding,
};
use crate::parse::line_prefix::parse_line_prefix;

/// How many bytes of a file's first chunk are examined to detect the log format.
const FIRST_SAMPLE_BYTES: usize = HardWrap::SAMPLE_BYTES;
/// How many bytes of each later chunk are examined to notice a change of format.
const LATER_SAMPLE_BYTES: usize = 2 << 10;

/// Lines are truncated to this length, which bounds memory use on input without line breaks.
pub const MAX_LINE_BYTES: usize = 1 << 20;

/// How many raw bytes of one record are buffered while waiting for its end. A longer record is analyzed in parts.
const MAX_PENDING_RECORD_BYTES: usize = 256 << 10;

/// Decodes a line-oriented log file, as opposed to an export from a log aggregator.
#[derive(Clone, Debug)]
pub(crate) struct LineStreamDecoder {
    decoder: EnvelopeDecoder,
    /// The format in which the next chunk is decoded.
    format: LogFormat,
    /// The name of the latest format other than plain text, or that of plain text if there was no other.
    format_name: &'static str,
    has_started: bool,
    /// Whether a sample contained an envelope or a server line. Until then, detection is repeated for each chunk.
    is_detected: bool,
    /// Whether the text was altered, for example by pasting, so that even plain lines must go through the decoder.
    always_decode: bool,
    /// For each server, the decoded lines of a record that may still be continued.
    pending: Vec<DecodedLines>,
}

impl LineStreamDecoder {
    /// Creates a decoder. `calendar` completes timestamps that have no year.
    pub(crate) fn new(calendar: Calendar) -> Self {
        Self {
            decoder: EnvelopeDecoder::new(calendar),
            format: LogFormat::Plain,
            format_name: LogFormat::Plain.name(),
            has_started: false,
            is_detected: false,
            always_decode: false,
            pending: vec![DecodedLines::default()],
        }
    }

    /// Decodes a chunk of complete raw lines that ends at a record boundary, and returns the records that are ready for
    /// analysis, at most one block per server. `first_line` is the number of the chunk's first line.
    pub(crate) fn push(&mut self, bytes: Vec<u8>, first_line: u64) -> Vec<Block> {
        let is_first = !std::mem::replace(&mut self.has_started, true);
        let sample_bytes = if is_first { FIRST_SAMPLE_BYTES } else { LATER_SAMPLE_BYTES };
        let sample = &bytes[..bytes.len().min(sample_bytes)];
        let needs_detection = !self.is_detected;
        if needs_detection {
            self.decoder.detect_paste_artifacts(sample);
        }
        // Only paste artifacts require a cleaned copy: `detect` strips color codes itself.
        let cleaned = (needs_detection || self.always_decode).then(|| self.decoder.clean_sample(sample));
        let sample = cleaned.as_deref().unwrap_or(sample);
        let detected = detect(sample);
        // `journalctl` output differs from syslog only in its header lines, so later chunks look like syslog.
        let is_still_journal = self.format == LogFormat::JournaldShort && detected == LogFormat::Syslog;
        if needs_detection {
            self.format = detected;
            self.always_decode = self.decoder.detect_layout(sample, detected);
            self.is_detected = detected != LogFormat::Plain
                || sample.split(|byte| *byte == b'\n').any(|line| parse_line_prefix(line).is_some());
        } else if !matches!(detected, LogFormat::Plain | LogFormat::Prefixed) && !is_still_journal {
            // `Prefixed` is only accepted at the start. Later on, it is more likely a message that quotes other log
            // lines.
            self.format = detected;
        }
        if self.format != LogFormat::Plain {
            self.format_name = self.format.name();
        }
        let has_pending = self.pending.iter().any(|pending| !pending.text.is_empty());
        if !has_pending && !self.always_decode && !needs_decoding(&bytes, self.format) {
            return vec![Block { text: bytes, first_line, ..Block::default() }];
        }
        self.decode_with(|decoder, format, out| decoder.decode(&bytes, first_line, format, out));
        self.take_blocks(false)
    }

    /// Runs `decode` with the first server's buffer as output, then moves the lines of other servers to their own
    /// buffers.
    fn decode_with(&mut self, decode: impl FnOnce(&mut EnvelopeDecoder, LogFormat, &mut DecodedLines)) {
        let Some(first) = self.pending.first_mut() else { return };
        let old_len = first.origins.len();
        decode(&mut self.decoder, self.format, first);
        if first.origins[old_len..].iter().any(|line| line.server > 0) {
            self.distribute_to_servers(old_len);
        }
    }

    /// Redistributes the lines of the first server's buffer, starting at line index `from`, to the servers that wrote
    /// them.
    fn distribute_to_servers(&mut self, from: usize) {
        self.pending.resize_with(self.decoder.server_names().len().max(1), DecodedLines::default);
        let mut lines = self.pending[0].origins.split_off(from).into_iter();
        let start =
            memchr::memchr_iter(b'\n', &self.pending[0].text).nth(from.wrapping_sub(1)).map_or(0, |end| end + 1);
        let text = self.pending[0].text.split_off(start);
        for (text, line) in text.split_inclusive(|byte| *byte == b'\n').zip(&mut lines) {
            let pending = &mut self.pending[usize::from(line.server)];
            pending.text.extend_from_slice(text);
            pending.origins.push(line);
        }
    }

    /// Returns the records that were still held back. Call this at the end of the input.
    pub(crate) fn finish(&mut self) -> Vec<Block> {
        self.decode_with(|decoder, _, out| decoder.finish(out));
        self.take_blocks(true)
    }

    /// Returns the name of the detected log format.
    pub(crate) fn format_name(&self) -> &'static str {
        self.format_name
    }

    /// Returns whether words in the raw lines are escaped or wrapped onto other lines, so that a raw line cannot be
    /// interpreted on its own.
    pub(crate) fn has_obscured_text(&self) -> bool {
        self.decoder.has_obscured_text()
    }

    /// Returns the host, pod, container and unit names found in the envelopes so far.
    pub(crate) fn source_names(&self) -> &SourceNames {
        self.decoder.source_names()
    }

    /// Returns the latest pod name from the envelopes, or else the host name, or else the container name.
    pub(crate) fn host(&self) -> Option<String> {
        let names = self.decoder.source_names();
        let name = names.pod.as_ref().or(names.host.as_ref()).or(names.container.as_ref());
        name.map(|name| name.last.clone())
    }

    /// Takes the decoded lines, one block per server. Unless `at_eof` is set, each server's last record stays behind
    /// because it may be continued.
    fn take_blocks(&mut self, at_eof: bool) -> Vec<Block> {
        let servers = self.decoder.server_names();
        let name = |index: usize| Some(String::from_utf8_lossy(servers.get(index)?).into_owned());
        let server = |index| {
            Some(SourceServer { index, name: name(index).filter(|_| servers.len() > 1)?, ..SourceServer::default() })
        };
        let blocks = self.pending.iter_mut().enumerate().filter_map(|(index, pending)| {
            let block = Block::take_from(pending, at_eof)?;
            Some(Block { server: server(index), ..block })
        });
        blocks.collect()
    }
}

/// Regroups arbitrarily split bytes into the record-aligned chunks that [`LineStreamDecoder::push`] expects.
#[derive(Clone, Debug)]
pub(crate) struct RecordChunker {
    buffer: Vec<u8>,
    /// The length of the part of `buffer` that consists of complete lines.
    complete_bytes: usize,
    /// The number of the first line in `buffer`.
    next_line: u64,
    /// Whether a chunk has been returned yet.
    has_started: bool,
}

impl RecordChunker {
    /// Creates a chunker whose first input byte belongs to line number `first_line`.
    pub(crate) fn new(first_line: u64) -> Self {
        Self { buffer: Vec::new(), complete_bytes: 0, next_line: first_line, has_started: false }
    }

    /// Appends at most [`MAX_LINE_BYTES`] bytes. Returns the records that are now complete and the number of their
    /// first line, or `None` if more input is needed.
    pub(crate) fn push(&mut self, bytes: &[u8]) -> Option<(Vec<u8>, u64)> {
        let (line_rest, more) = bytes.split_at(memchr::memchr(b'\n', bytes).unwrap_or(bytes.len()));
        let capacity = MAX_LINE_BYTES.saturating_sub(self.buffer.len() - self.complete_bytes);
        self.buffer.extend_from_slice(&line_rest[..line_rest.len().min(capacity)]);
        self.complete_bytes = self.buffer.len() + memchr::memrchr(b'\n', more)? + 1;
        self.buffer.extend_from_slice(more);
        let cut = last_record_start(&self.buffer[..self.complete_bytes], MAX_PENDING_RECORD_BYTES);
        // The format is detected from the first chunk. Wait for a full sample, so that the result does not depend on
        // how the input was split.
        if cut == 0 || (!self.has_started && cut < FIRST_SAMPLE_BYTES) {
            return None;
        }
        let rest = self.buffer.split_off(cut);
        let (records, line) = (std::mem::replace(&mut self.buffer, rest), self.next_line);
        self.next_line += memchr::memchr_iter(b'\n', &records).count() as u64;
        (self.complete_bytes, self.has_started) = (self.complete_bytes - cut, true);
        Some((records, line))
    }

    /// Returns the remaining bytes and the number of their first line, if there are any. Call this at the end of the
    /// input.
    pub(crate) fn finish(&mut self) -> Option<(Vec<u8>, u64)> {
        self.complete_bytes = 0;
        (!self.buffer.is_empty()).then(|| (std::mem::take(&mut self.buffer), self.next_line))
    }
}

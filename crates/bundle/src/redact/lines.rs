//! Reads the raw lines of a log for redaction. Line endings are preserved, and lines that a terminal or a
//! container runtime has split into several rows are joined, because a word may span the break.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read};

use galera_rca_document::printable::printable;
use galera_rca_log::format::HardWrap;
use galera_rca_log::parse::sensitive::PasswordMask;

use super::scan::{FoundSecrets, ScanState};
use super::{OpenStatement, Redactor};

/// Longer lines are read in pieces, to bound memory use. A piece may begin or end inside a secret, so none is written.
const MAX_LINE_BYTES: usize = 16 << 20;

/// Consecutive pieces of a line overlap by this length, so that a secret at their border is still learned.
const PIECE_OVERLAP_BYTES: usize = 4 << 10;

/// A block ends with the line that reaches this size.
pub const BLOCK_BYTES: usize = 128 << 10;

/// Consecutive raw lines of a log, including their line endings.
#[derive(Debug, Default)]
pub struct LineBlock {
    text: Vec<u8>,
    /// The end of each line in `text`. A piece of a very long line has no line ending.
    line_ends: Vec<usize>,
    /// Whether the first line is the rest of a very long line in the previous block.
    starts_inside_line: bool,
}

impl LineBlock {
    /// Returns the total length of the lines.
    pub fn byte_count(&self) -> usize {
        self.text.len()
    }

    /// Returns the sensitive values in the lines. Pass the same `state` for consecutive blocks of a log.
    pub fn find_secrets(&self, state: &mut ScanState, include_uuids: bool) -> FoundSecrets {
        let mut found = FoundSecrets::new(include_uuids);
        self.lines().for_each(|line| found.scan_line(strip_line_ending(line), state));
        found
    }

    /// Returns the redacted lines. With `is_terminal`, control characters are escaped. Pass the same `statement` for
    /// consecutive blocks of a log.
    pub fn redact(&self, redactor: &Redactor, statement: &mut OpenStatement, is_terminal: bool) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.text.len());
        for (index, line) in self.lines().enumerate() {
            let text = strip_line_ending(line);
            let mut redacted = redactor.redact_line(text, statement);
            if is_piece(line) || (index == 0 && self.starts_inside_line) {
                redacted = b"<part of an overlong line>".into();
            }
            if is_terminal {
                // Log text is untrusted and must not send control sequences to the terminal.
                out.extend_from_slice(printable(&redacted).as_bytes());
                out.push(b'\n');
            } else {
                out.extend_from_slice(&redacted);
                out.extend_from_slice(&line[text.len()..]);
            }
        }
        out
    }

    /// Returns the lines that `mask` releases. Pass the same `mask` for consecutive blocks of a log, and then flush it.
    pub fn mask_passwords(&self, mask: &mut PasswordMask) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.text.len());
        self.lines().for_each(|line| mask.push(line, &mut out));
        out
    }

    fn lines(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(&0).chain(&self.line_ends);
        starts.zip(&self.line_ends).map(|(start, end)| &self.text[*start..*end])
    }
}

/// Returns whether `line` was cut at [`MAX_LINE_BYTES`]. Such a piece is always the last line of its block.
fn is_piece(line: &[u8]) -> bool {
    line.len() >= MAX_LINE_BYTES
}

/// The length of `stdout ` and `stderr `.
const STREAM_BYTES: usize = 7;

/// Returns the offset of the `P` in `2026-11-24T07:43:17.123456789Z stderr P …`, with which CRI marks a partial line.
fn partial_tag_offset(row: &[u8]) -> Option<usize> {
    let stream = memchr::memchr(b' ', row)? + 1;
    let is_partial = row[stream..].starts_with(b"stdout P ") || row[stream..].starts_with(b"stderr P ");
    is_partial.then_some(stream + STREAM_BYTES)
}

/// Returns `line` without its trailing line feed and carriage return.
fn strip_line_ending(line: &[u8]) -> &[u8] {
    let line = line.trim_suffix(b"\n");
    line.trim_suffix(b"\r")
}

/// Reads lines, including their line endings, in bounded memory.
pub struct RawLineReader<R: Read> {
    pub reader: BufReader<R>,
    /// The end of the last piece of a line that exceeded [`MAX_LINE_BYTES`], with which the next piece starts.
    remainder: Vec<u8>,
    /// Whether the last block ended inside such a line.
    is_inside_line: bool,
    /// Rows that were read ahead but not yet returned.
    lookahead: VecDeque<Vec<u8>>,
    /// The error that ended the input. The rows in `lookahead` precede it.
    error: Option<io::Error>,
    /// How a terminal hard-wrapped this log, if it did.
    hard_wrap: Option<HardWrap>,
    /// Whether the start of the log has partial lines of a container runtime.
    has_partial_lines: bool,
}

impl<R: Read> RawLineReader<R> {
    /// Creates a reader, and samples the start of the input to detect hard-wrapped lines.
    pub fn new(reader: R) -> Self {
        let reader = BufReader::with_capacity(1 << 18, reader);
        let mut line_reader = Self {
            reader,
            remainder: Vec::new(),
            is_inside_line: false,
            lookahead: VecDeque::new(),
            error: None,
            hard_wrap: None,
            has_partial_lines: false,
        };
        let mut sample = Vec::new();
        while sample.len() < HardWrap::SAMPLE_BYTES
            && let Some(row) = line_reader.read_ahead()
        {
            sample.extend(row.iter().take(HardWrap::SAMPLE_BYTES));
        }
        let has_partial_lines = line_reader.lookahead.iter().any(|row| partial_tag_offset(row).is_some());
        Self { hard_wrap: HardWrap::detect(&sample), has_partial_lines, ..line_reader }
    }

    /// Reads the next line into `line`, joining the rows into which a terminal wrapped it. Returns `false` at the end
    /// of the input or after an error.
    fn read_line(&mut self, line: &mut Vec<u8>) -> bool {
        if let Some(row) = self.lookahead.pop_front() {
            *line = row;
        } else if !self.try_read_row(line) {
            return false;
        }
        while self.has_partial_lines && line.len() < MAX_LINE_BYTES && self.join_partial_line(line) {}

        let mut last_row_start = 0;
        while let Some(hard_wrap) = self.hard_wrap.filter(|_| line.len() < MAX_LINE_BYTES) {
            if self.lookahead.is_empty() {
                self.read_ahead();
            }
            let Some(next) = self.lookahead.pop_front_if(|next| {
                hard_wrap.is_continued_by(strip_line_ending(&line[last_row_start..]), strip_line_ending(next))
            }) else {
                break;
            };
            last_row_start = strip_line_ending(line).len();
            line.splice(last_row_start.., next);
        }
        true
    }

    /// Appends the next row to `line` if that is a partial line which the row continues. Returns whether it did.
    fn join_partial_line(&mut self, line: &mut Vec<u8>) -> bool {
        let Some(tag) = partial_tag_offset(line) else { return false };
        if self.lookahead.is_empty() {
            self.read_ahead();
        }
        let stream = &line[tag - STREAM_BYTES..tag];
        let Some(next) = self.lookahead.pop_front_if(|next| {
            next.get(tag - STREAM_BYTES..tag) == Some(stream) && matches!(next.get(tag..tag + 2), Some(b"P " | b"F "))
        }) else {
            return false;
        };
        line[tag] = next[tag];
        line.truncate(strip_line_ending(line).len());
        line.extend(&next[tag + 2..]);
        true
    }

    /// Reads the next lines. Returns `None` at the end of the input or after an error; see [`Self::take_error`].
    pub fn read_block(&mut self) -> Option<LineBlock> {
        let (mut block, mut line) = (LineBlock::default(), Vec::new());
        block.starts_inside_line = self.is_inside_line;
        while block.text.len() < BLOCK_BYTES && self.read_line(&mut line) {
            self.is_inside_line = is_piece(&line) && !line.ends_with(b"\n");
            block.text.extend_from_slice(&line);
            block.line_ends.push(block.text.len());
            let joins_rows = self.hard_wrap.is_some() || self.has_partial_lines;
            if !joins_rows && self.lookahead.is_empty() && self.remainder.is_empty() {
                self.take_buffered_lines(&mut block);
            }
        }
        (!block.text.is_empty()).then_some(block)
    }

    /// Moves the complete lines in the reader's buffer to `block` in one copy, until the block is full.
    fn take_buffered_lines(&mut self, block: &mut LineBlock) {
        let (buffer, start) = (self.reader.buffer(), block.text.len());
        let mut length = 0;
        for newline in memchr::memchr_iter(b'\n', buffer) {
            if start + length >= BLOCK_BYTES {
                break;
            }
            length = newline + 1;
            block.line_ends.push(start + length);
        }
        block.text.extend_from_slice(&buffer[..length]);
        self.reader.consume(length);
    }

    /// Returns the error that ended the input early, if any. All lines before it have been returned.
    pub fn take_error(&mut self) -> Option<io::Error> {
        self.error.take()
    }

    /// Passes all remaining lines to `secrets`, which learns the sensitive values in them.
    ///
    /// # Errors
    /// Returns an error if reading fails or the redactor is full. The lines before the error have been learned.
    pub fn learn_secrets(&mut self, secrets: &mut Redactor) -> io::Result<()> {
        while let Some(block) = self.read_block() {
            let found = block.find_secrets(&mut secrets.scan_state, secrets.redact_uuids);
            secrets.learn(&found);
            secrets.check_capacity()?;
        }
        secrets.end_log();
        self.take_error().map_or(Ok(()), Err)
    }

    /// Appends one row to `lookahead` and returns it. Returns `None` at the end of the input or after an error.
    fn read_ahead(&mut self) -> Option<&Vec<u8>> {
        let mut row = Vec::new();
        let has_row = self.try_read_row(&mut row);
        self.lookahead.extend(has_row.then_some(row));
        self.lookahead.back().filter(|_| has_row)
    }

    /// Like [`Self::read_row`], but stores an error, and reads nothing after it.
    fn try_read_row(&mut self, row: &mut Vec<u8>) -> bool {
        self.error.is_none() && self.read_row(row).map_err(|error| self.error = Some(error)) == Ok(true)
    }

    /// Reads the next physical row, or a piece of a very long one, into `line`. Returns `false` at the end of the
    /// input.
    fn read_row(&mut self, line: &mut Vec<u8>) -> io::Result<bool> {
        line.clear();
        line.append(&mut self.remainder);
        let capacity = MAX_LINE_BYTES.saturating_sub(line.len()) as u64;
        (&mut self.reader).take(capacity).read_until(b'\n', line)?;
        if line.len() >= MAX_LINE_BYTES && !line.ends_with(b"\n") {
            self.remainder = line[line.len() - PIECE_OVERLAP_BYTES..].to_vec();
        }
        Ok(!line.is_empty())
    }
}

//! Defines [`Block`], the output of log decoding: a batch of the server's own lines that ends at a record boundary,
//! with the position of each line in the input.
//!
//! A record is one log message: a line that starts with a timestamp, plus its continuation lines.

use std::ops::Range;

use crate::format::{DecodedLines, LineOrigin, SourceServer};
use crate::parse::sensitive::PasswordMask;

/// The last record is held back in case more continuation lines follow, but only up to this size. A longer record is
/// analyzed in parts.
const MAX_HELD_RECORD_BYTES: usize = 64 << 10;

/// The bit that marks a line number as produced by [`ranked_line_number`].
const RANKED_FLAG: u64 = 1 << 63;

/// A batch of complete, decoded lines from one server in one input.
#[derive(Clone, Debug, Default)]
pub struct Block {
    /// The lines without their envelopes (syslog headers, container JSON and so on), separated by `\n`.
    pub text: Vec<u8>,
    /// The 1-based number of the first line.
    pub first_line: u64,
    /// The raw line number and envelope timestamp of each line. Empty for plain text, whose lines are numbered
    /// consecutively from `first_line`.
    pub origins: Vec<LineOrigin>,
    /// The server that wrote these lines. `None` stands for the first or only server of the input.
    pub server: Option<SourceServer>,
    /// The UTC offset of the host in seconds, if it was removed from the times in `origins`.
    pub host_offset: Option<i32>,
}

impl Block {
    /// Moves the lines of `pending` into a new block, or returns `None` if there is nothing to move. Unless `at_eof` is
    /// set, the last record stays behind because more of its lines may follow.
    pub(super) fn take_from(pending: &mut DecodedLines, at_eof: bool) -> Option<Self> {
        let cut = if at_eof { pending.text.len() } else { last_record_start(&pending.text, MAX_HELD_RECORD_BYTES) };
        if cut == 0 {
            return None;
        }
        let held_lines = memchr::memchr_iter(b'\n', &pending.text[cut..]).count();
        let lines = pending.origins.split_off(pending.origins.len().saturating_sub(held_lines));
        let rest = DecodedLines { text: pending.text.split_off(cut), origins: lines };
        let complete = std::mem::replace(pending, rest);
        let first_line = complete.origins.first().map_or(1, |line| line.raw_line);
        Some(Self { text: complete.text, first_line, origins: complete.origins, ..Self::default() })
    }

    /// Splits the block at byte offset `start`, which must be the start of a line, and returns the second part.
    pub(super) fn split_off(&mut self, start: usize) -> Self {
        let lines_before = memchr::memchr_iter(b'\n', &self.text[..start]).count();
        let inner = self.origins.split_off(lines_before.min(self.origins.len()));
        Self {
            host_offset: None,
            text: self.text.split_off(start),
            first_line: self.first_line + lines_before as u64,
            origins: inner,
            server: self.server.clone(),
        }
    }

    /// Returns this block preceded by the lines of `earlier`, which must be from the same server.
    pub(super) fn appended_to(mut self, earlier: Option<Self>) -> Self {
        let Some(mut joined) = earlier else { return self };
        let next_line = joined.first_line + memchr::memchr_iter(b'\n', &joined.text).count() as u64;
        if !joined.origins.is_empty() || !self.origins.is_empty() || next_line != self.first_line {
            joined.ensure_origins();
            self.ensure_origins();
        }
        joined.text.append(&mut self.text);
        joined.origins.append(&mut self.origins);
        Self { server: self.server, ..joined }
    }

    /// Replaces each line break within the byte `ranges` with a space. The ranges must be in ascending order.
    pub(super) fn join_lines(&mut self, ranges: &[Range<usize>]) {
        if ranges.is_empty() {
            return;
        }
        self.drop_origins(|line_start| line_start > 0 && is_in_ranges(ranges, line_start - 1));
        for range in ranges {
            self.text[range.clone()].iter_mut().filter(|byte| **byte == b'\n').for_each(|byte| *byte = b' ');
        }
    }

    /// Removes the byte `ranges`, which must consist of whole lines and be in ascending order. The other lines keep their
    /// numbers.
    pub(super) fn remove_lines(&mut self, ranges: &[Range<usize>]) {
        let length = self.text.len();
        self.drop_origins(|line_start| is_in_ranges(ranges, line_start));
        for range in ranges.iter().rev() {
            // The last line may just have been given its missing newline.
            let end = if range.end == length { self.text.len() } else { range.end };
            self.text.drain(range.start..end);
        }
    }

    /// Returns the block without its passwords.
    pub(super) fn masked(mut self, mask: &mut PasswordMask) -> Self {
        if let Some(text) = mask.apply_to_lines(&self.text) {
            self.text = text;
            // Only a block without origins is taken to be a verbatim part of its file.
            self.ensure_origins();
        }
        self
    }

    /// Removes the origin of each line whose byte offset `is_dropped` accepts.
    fn drop_origins(&mut self, is_dropped: impl Fn(usize) -> bool) {
        self.ensure_origins();
        let mut line_starts = std::iter::once(0).chain(memchr::memchr_iter(b'\n', &self.text).map(|end| end + 1));
        self.origins.retain(|_| !line_starts.next().is_some_and(&is_dropped));
    }

    /// Fills in `origins` for a plain-text block, so that each line keeps its number when lines are moved.
    pub(super) fn ensure_origins(&mut self) {
        if self.origins.is_empty() {
            if !self.text.ends_with(b"\n") {
                self.text.push(b'\n');
            }
            let origin = |(_, raw_line)| LineOrigin { raw_line, raw_range: 0..1, envelope_time: None, server: 0 };
            self.origins = memchr::memchr_iter(b'\n', &self.text).zip(self.first_line..).map(origin).collect();
        }
    }

    /// Marks the block as the start of a log by setting `first_line` to 1. Its lines keep their real numbers in
    /// `origins`.
    pub(super) fn mark_as_log_start(&mut self) {
        self.ensure_origins();
        self.first_line = 1;
    }

    /// Returns the index of the server that wrote the block, which is 0 if the input has only one server.
    pub fn server_index(&self) -> usize {
        self.server.as_ref().map_or(0, |server| server.index)
    }
}

/// Returns whether one of `ranges`, which are in ascending order, contains `offset`.
fn is_in_ranges(ranges: &[Range<usize>], offset: usize) -> bool {
    ranges.get(ranges.partition_point(|range| range.end <= offset)).is_some_and(|range| range.contains(&offset))
}

/// Packs a line's chronological `rank` and its `line` number in the file into one number.
///
/// This is for inputs whose line numbers do not reflect time order, such as an export that is a single line of JSON or
/// a newest-first log. The results are unique and increasing, like the line numbers of a plain log.
/// [`file_line_number`] recovers `line`.
pub(super) fn ranked_line_number(rank: u64, line: u64) -> u64 {
    RANKED_FLAG | (rank << u32::BITS) | line.min(u32::MAX.into())
}

/// Returns the line number to show to the user: `number` without the chronological rank that reordered inputs pack into
/// it.
pub fn file_line_number(number: u64) -> u64 {
    if number & RANKED_FLAG == 0 { number } else { number & u64::from(u32::MAX) }
}

/// Returns the offset at which the last record of `text` starts, or the length of `text` if that record is longer than
/// `max_bytes`. `text` must consist of complete lines. Any line that begins with a digit counts as the start of a
/// record.
pub(super) fn last_record_start(text: &[u8], max_bytes: usize) -> usize {
    let from = text.len().saturating_sub(max_bytes);
    let mut end = text.len();
    while let Some(newline) = text[from..end.saturating_sub(1)].iter().rposition(|byte| *byte == b'\n') {
        let start = from + newline + 1;
        if text.get(start).is_some_and(u8::is_ascii_digit) {
            return start;
        }
        end = start;
    }
    if from == 0 { 0 } else { text.len() }
}

#[cfg(test)]
mod tests {
    use super::{MAX_HELD_RECORD_BYTES, last_record_start};

    #[test]
    fn last_record_is_held_back() {
        assert_eq!(last_record_start(b"1 a\n\tb\n2 c\n\td\n", MAX_HELD_RECORD_BYTES), 7);
        assert_eq!(last_record_start(b"1 a\n\tb\n", MAX_HELD_RECORD_BYTES), 0);
        assert_eq!(last_record_start(b"1 a\n2 b\n", MAX_HELD_RECORD_BYTES), 4);
        assert_eq!(last_record_start(b"", MAX_HELD_RECORD_BYTES), 0);
    }

    #[test]
    fn oversized_record_is_not_held_back() {
        let text = "\tmore\n".repeat(MAX_HELD_RECORD_BYTES / 3);
        assert_eq!(last_record_start(text.as_bytes(), MAX_HELD_RECORD_BYTES), text.len());
    }
}

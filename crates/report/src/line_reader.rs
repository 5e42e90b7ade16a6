//! Provides random access to the lines of an indexed log: by row, by evidence citation or by cluster time.
//!
//! A *row* is the zero-based position of a line among the server's own lines, across all files of the log. Rows do not
//! change when the log grows.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

use chrono::{NaiveDateTime, SubsecRound};
use galera_rca_document::Evidence;
use galera_rca_document::printable::printable;
use galera_rca_log::block::file_line_number;
use galera_rca_log::index::BlockIndexEntry;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_model::log::Log;
use regex::bytes::Regex;

/// Number of most recently used blocks that are kept decoded.
const MAX_CACHED_BLOCKS: usize = 3;

/// Lines are truncated to this length for display.
const MAX_LINE_BYTES: usize = 16 << 10;

/// Maximum number of lines that are searched in each direction for the boundaries of a multi-line record.
const MAX_RECORD_LINES: usize = 64;

/// Maximum number of blocks that are read to find a cited line.
const MAX_SEARCHED_BLOCKS: usize = 16;

/// One log line, prepared for display.
#[derive(Clone, Debug, Default)]
pub struct DisplayLine {
    /// The index of the line's file within the log.
    pub file: usize,
    /// The line number within that file.
    pub number: u64,
    /// The line's timestamp in cluster time. A line without a timestamp inherits that of the previous line.
    pub at: Option<NaiveDateTime>,
    /// The offset that was added to the logged timestamp to get `at`.
    pub clock_offset_secs: i64,
    /// The text, escaped by `printable`. If the line's block can no longer be read, this is the error message.
    pub text: String,
}

/// Reads the lines of one log through its block index.
#[derive(Debug)]
pub struct IndexedLineReader {
    pub log: Log,
    /// Decoded blocks with the position of their index entry, the most recently used first.
    cache: RefCell<VecDeque<(usize, Rc<[DisplayLine]>)>>,
}

impl IndexedLineReader {
    /// Creates a reader. The log has no rows unless it was read after a call to
    /// `Session::enable_index`.
    pub fn new(log: Log) -> Self {
        Self { log, cache: RefCell::default() }
    }

    /// Returns the row of the last line, or 0 if the log is empty.
    pub fn last_row(&self) -> usize {
        self.log.index.row_count().saturating_sub(1)
    }

    /// Returns the line in `row`, or `None` if the row is past the end.
    pub fn get(&self, row: usize) -> Option<DisplayLine> {
        let entry_index = self.log.index.entry_index(row);
        let first = self.log.index.entries.get(entry_index)?.rows.start;
        self.block_lines(entry_index).get(row - first).cloned()
    }

    /// Returns the name of a file of the log as it appears in a `Document`, or an empty string if the index is out of
    /// range.
    pub fn file_name(&self, file: usize) -> String {
        self.log.files.get(file).map_or_else(String::new, |file| printable(file.path.as_bytes()))
    }

    /// Returns the row of the line that `evidence` cites. In an export or after a rotation, several lines can have the
    /// same number, and then the timestamp and text decide.
    pub fn row_of_evidence(&self, evidence: &Evidence) -> Option<usize> {
        let (entries, number) = (&self.log.index.entries, file_line_number(evidence.line));
        let may_contain = |entry: &BlockIndexEntry| {
            entry.line_numbers.contains(&number) && self.file_name(entry.file) == evidence.input
        };
        let mut candidates: Vec<usize> = (0..entries.len()).filter(|index| may_contain(&entries[*index])).collect();

        let is_earlier = |index: &usize| {
            entries[*index].last_timestamp.map(|until| until.utc_or_local()) < evidence.time.map(|time| time.instant())
        };
        let earlier = candidates.iter().take_while(|index| is_earlier(index)).count();
        candidates.rotate_left(earlier);

        let mut best: Option<(usize, usize)> = None;
        for index in candidates.into_iter().take(MAX_SEARCHED_BLOCKS) {
            let lines = self.block_lines(index);
            for (line, row) in lines.iter().zip(entries[index].rows.clone()).filter(|(line, _)| line.number == number) {
                let common_len =
                    line.text.bytes().zip(evidence.text.bytes()).take_while(|(left, right)| left == right).count();
                best = best.filter(|(best_len, _)| *best_len >= common_len).or(Some((common_len, row)));
            }
        }
        best.map(|(_, row)| row)
    }

    /// Returns the row of a line number in a file. If that line belongs to another program, returns the nearest server
    /// line.
    pub(crate) fn row_of_line_number(&self, file: usize, number: u64) -> Option<usize> {
        let contains_line = |entry: &&BlockIndexEntry| {
            entry.line_numbers.contains(&number) && self.file_name(entry.file) == self.file_name(file)
        };
        let entry =
            self.log.index.entries.iter().filter(contains_line).min_by_key(|entry| entry.file.abs_diff(file))?;
        entry.rows.clone().min_by_key(|row| self.get(*row).map(|line| line.number.abs_diff(number)))
    }

    /// Returns the first row logged in the given second of cluster time. If nothing was logged in that second, returns
    /// the last row before it.
    pub fn row_at_time(&self, time: NaiveDateTime) -> usize {
        let (entries, second) = (&self.log.index.entries, Some(time.trunc_subsecs(0)));
        let Some(entry_index) = entries.iter().position(|entry| self.log.cluster_time(entry.last_timestamp) >= second)
        else {
            return self.last_row();
        };
        let lines = self.block_lines(entry_index);
        let before = lines.iter().take_while(|line| line.at < second).count();
        let is_exact = lines.get(before).and_then(DisplayLine::whole_second) == second;
        (entries[entry_index].rows.start + before).saturating_sub(usize::from(!is_exact))
    }

    /// Returns all lines of the multi-line record that contains `row`, starting with the line that has the log prefix.
    pub fn record_text(&self, row: usize) -> String {
        let starts_record =
            |row: &usize| self.get(*row).is_none_or(|line| parse_line_prefix(line.text.as_bytes()).is_some());
        let rows = match (row.saturating_sub(MAX_RECORD_LINES)..=row).rev().find(starts_record) {
            Some(start) => {
                start..(row + 1..row + MAX_RECORD_LINES).find(starts_record).unwrap_or(row + MAX_RECORD_LINES)
            }
            None => row..row + 1,
        };
        rows.filter_map(|row| self.get(row)).map(|line| line.text + "\n").collect()
    }

    /// Searches the block that contains `row`, and returns the block's range of rows and the matching rows. `pattern`
    /// must be compiled in multi-line mode.
    pub(crate) fn search_block(&self, row: usize, pattern: &Regex) -> Option<(Range<usize>, Vec<usize>)> {
        let entry = self.log.index.entries.get(self.log.index.entry_index(row))?;
        let mut matching_rows = Vec::new();
        if let Ok(block) = entry.block_ref.load()
            && pattern.is_match(&block.text)
        {
            for (line, row) in block.text.split(|byte| *byte == b'\n').zip(entry.rows.clone()) {
                if pattern.is_match(line) {
                    matching_rows.push(row);
                }
            }
        }
        Some((entry.rows.clone(), matching_rows))
    }

    /// Returns the lines of the block for an index entry, from the cache if possible.
    fn block_lines(&self, entry_index: usize) -> Rc<[DisplayLine]> {
        let mut cache = self.cache.borrow_mut();
        let cached =
            cache.iter().position(|(cached_index, _)| *cached_index == entry_index).and_then(|at| cache.remove(at));
        let lines = cached.map_or_else(|| self.read_block(entry_index), |(_, lines)| lines);
        cache.push_front((entry_index, Rc::clone(&lines)));
        cache.truncate(MAX_CACHED_BLOCKS);
        lines
    }

    /// Reads and decodes the block for an index entry. If that fails, each of its lines holds the error message.
    fn read_block(&self, entry_index: usize) -> Rc<[DisplayLine]> {
        let entries = &self.log.index.entries;
        let entry = &entries[entry_index];
        let file = entry.file;
        let line_numbers = (*entry.line_numbers.start()..).take(entry.rows.len());
        let previous_timestamp = entry_index.checked_sub(1).and_then(|before| entries[before].last_timestamp);
        let mut at = self.log.cluster_time(previous_timestamp);

        let block = match entry.block_ref.load() {
            Ok(block) => block,
            Err(error) => {
                return line_numbers
                    .map(|number| DisplayLine { file, number, at, clock_offset_secs: 0, text: format!("({error})") })
                    .collect();
            }
        };

        let mut lines = Vec::new();
        let mut clock_offset_secs = 0;
        for (index, (number, raw)) in line_numbers.zip(block.text.split(|byte| *byte == b'\n')).enumerate() {
            let raw = raw.trim_ascii_end();
            let origin = block.origins.get(index);
            let envelope_time = origin.and_then(|origin| origin.envelope_time);
            let timestamp = parse_line_prefix(raw).and_then(|prefix| prefix.timestamp.or(envelope_time));

            at = self.log.cluster_time(timestamp).or(at).or_else(|| self.log.cluster_time(envelope_time));
            if let Some(timestamp) = timestamp {
                clock_offset_secs = self.log.clock.offset_at(timestamp.utc_or_local()).round() as i64;
            }

            let number = origin.map_or(number, |origin| file_line_number(origin.raw_line));
            lines.push(DisplayLine { file, number, at, clock_offset_secs, text: display_text(raw) });
        }
        lines.into()
    }
}

/// Escapes a line, and truncates it to [`MAX_LINE_BYTES`].
fn display_text(raw: &[u8]) -> String {
    let ellipsis = if raw.len() > MAX_LINE_BYTES { "…" } else { "" };
    printable(&raw[..raw.len().min(MAX_LINE_BYTES)]) + ellipsis
}

impl DisplayLine {
    /// Returns the timestamp without fractional seconds. Most servers log none, so lines of the same second count as
    /// simultaneous.
    pub(crate) fn whole_second(&self) -> Option<NaiveDateTime> {
        self.at.map(|at| at.trunc_subsecs(0))
    }
}

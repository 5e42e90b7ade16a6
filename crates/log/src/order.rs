//! Restores the order in which log lines were written. Log aggregators and web consoles often list the newest line
//! first, or one stream after another.
//!
//! Takes the decoded blocks of one file and returns them oldest first. An export that is too large to sort, or a spill
//! file that cannot be read back, results in a warning.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use chrono::NaiveDateTime;

use crate::block::{Block, ranked_line_number};
use crate::damage::has_shape_of_record;
use crate::format::{DecodedLines, LineOrigin, SourceServer};
use crate::parse::line_prefix::{Producer, parse_line_prefix};
use crate::spill::{Spill, SpillPage};

/// How many bytes of a log are buffered at most before its time order is decided. Also limits the size of a line group
/// that is held back while reversing.
const DIRECTION_WINDOW_BYTES: usize = 256 << 10;

/// How many bytes of an export are buffered and sorted, whatever their order. This covers more than the 10,000 entries
/// that log aggregators return for one query.
const MAX_SORTED_EXPORT_BYTES: usize = 3 << 20;

/// How many bytes of a newest-first log are reversed and spilled at a time.
const REVERSE_PAGE_BYTES: usize = 64 << 10;

/// A raw line with this many records is a whole log, whose line breaks were escaped or are carriage returns.
const MIN_RECORDS_OF_EMBEDDED_LOG: usize = 5;

/// Accepts the blocks of one file in file order and returns them in chronological order.
#[derive(Clone, Debug, Default)]
pub(super) struct BlockReorderer {
    /// Whether the input is an export from a log aggregator, whose entries are sorted by the aggregator's timestamps.
    pub(super) is_export: bool,
    /// A message for the user if lines were lost or could not be sorted.
    pub(super) warning: Option<String>,
    /// `None` until enough timestamps have been seen.
    direction: Option<TimeOrder>,
    stats: TimeStepStats,
    /// The blocks received while `direction` is still unknown.
    undecided: Vec<Block>,
    undecided_bytes: usize,
    ready: VecDeque<Block>,
    /// The lines that cannot be returned before the end of the input, by server index.
    buffers: BTreeMap<usize, ReverseBuffer>,
    spill: Spill,
    pub(super) has_ended: bool,
    /// Whether a raw line has had a whole log, so that the line numbers do not order the records.
    has_embedded_log: bool,
    /// The number of lines that have been given a chronological rank.
    rank: u64,
    /// The indexes of the servers for which a block has been returned.
    started_servers: BTreeSet<usize>,
}

/// The order in which a file lists its lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TimeOrder {
    OldestFirst,
    NewestFirst(ReorderUnit),
}

/// The group of lines that keeps its internal order when a log is reversed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReorderUnit {
    /// One raw line, or one entry of an export.
    Entry,
    /// Consecutive lines with the same envelope timestamp, or one record if there are no envelope timestamps.
    SameTimestamp,
}

impl Extend<Block> for BlockReorderer {
    fn extend<I: IntoIterator<Item = Block>>(&mut self, blocks: I) {
        for block in blocks {
            match self.direction {
                Some(TimeOrder::OldestFirst) => self.ready.push_back(block),
                Some(TimeOrder::NewestFirst(unit)) => {
                    let buffer = self.buffers.entry(block.server_index()).or_default();
                    buffer.add(block);
                    buffer.spill_page(unit, &self.spill);
                }
                None => self.observe(block),
            }
        }
    }
}

/// Returns whether one raw line of a block has [`MIN_RECORDS_OF_EMBEDDED_LOG`] records.
fn has_embedded_log(block: &Block) -> bool {
    let is_same_line = |origins: &[LineOrigin]| origins[0].raw_line == origins[origins.len() - 1].raw_line;
    if !block.origins.windows(MIN_RECORDS_OF_EMBEDDED_LOG).any(is_same_line) {
        return false;
    }
    let lines = block.text.split(|byte| *byte == b'\n').zip(&block.origins);
    let records = Vec::from_iter(lines.filter(|(line, _)| has_shape_of_record(line)).map(|(_, origin)| origin.clone()));
    records.windows(MIN_RECORDS_OF_EMBEDDED_LOG).any(is_same_line)
}

impl BlockReorderer {
    pub(super) fn new(spill: Spill) -> Self {
        Self { spill, ..Self::default() }
    }

    /// Returns whether the input was found to be newest first.
    pub(super) fn is_reversed(&self) -> bool {
        matches!(self.direction, Some(TimeOrder::NewestFirst(_)))
    }

    /// Marks the end of the input, which releases all buffered lines to [`Self::next_block`].
    pub(super) fn finish(&mut self) {
        self.has_ended = true;
        if self.direction.is_none() {
            self.decide_direction();
        }
        if let Some(TimeOrder::NewestFirst(unit)) = self.direction {
            for buffer in self.buffers.values_mut() {
                buffer.lines = concat_groups(&buffer.lines, group_lines(&buffer.lines, unit).iter().rev());
                if self.is_export {
                    buffer.sort();
                }
            }
        }
    }

    /// Returns the next block in chronological order, or `None` if none is ready. Lines of exports and reversed logs
    /// get ranked line numbers, which increase even though their positions in the file do not.
    pub(super) fn next_block(&mut self) -> Option<Block> {
        let mut block = self.ready.pop_front().or_else(|| self.next_buffered_block())?;
        let is_first = self.started_servers.insert(block.server_index());
        self.has_embedded_log = self.has_embedded_log || (!self.is_export && has_embedded_log(&block));
        if self.is_export || self.is_reversed() || self.has_embedded_log {
            block.ensure_origins();
            block.first_line = if is_first { 1 } else { (self.rank + 1).max(2) };
            for line in &mut block.origins {
                self.rank += 1;
                line.raw_line = ranked_line_number(self.rank, line.raw_line);
            }
        }
        Some(block)
    }

    /// Buffers `block`, and decides the time order once it is evident or the buffer is full.
    fn observe(&mut self, block: Block) {
        let is_oldest_first = self.stats.count(&block, !self.is_export);
        self.undecided_bytes += block.text.len() + size_of_val(&block.origins[..]);
        self.undecided.push(block);
        if is_oldest_first
            || self.undecided_bytes > if self.is_export { MAX_SORTED_EXPORT_BYTES } else { DIRECTION_WINDOW_BYTES }
        {
            self.decide_direction();
        }
    }

    /// Fixes the time order and passes on the blocks buffered so far. Those of an oldest-first export are sorted and
    /// released.
    fn decide_direction(&mut self) {
        let direction = self.stats.direction();
        self.direction = Some(direction);
        let blocks = std::mem::take(&mut self.undecided);
        if direction == TimeOrder::OldestFirst && !self.is_export {
            return self.ready.extend(blocks);
        }
        blocks.into_iter().for_each(|block| self.buffers.entry(block.server_index()).or_default().add(block));
        if direction != TimeOrder::OldestFirst {
            return;
        }
        if !self.has_ended && self.stats.is_unordered() {
            let warning = "the entries are unsorted and too many to sort in memory; export them sorted by time";
            self.warning = Some(warning.to_owned());
        }
        for mut buffer in std::mem::take(&mut self.buffers).into_values() {
            buffer.sort();
            self.ready.extend(buffer.take_block());
        }
    }

    /// Returns the next block from the reverse buffers, server by server. Returns `None` before the end of the input.
    fn next_buffered_block(&mut self) -> Option<Block> {
        loop {
            let mut first = self.buffers.first_entry().filter(|_| self.has_ended)?;
            let buffer = first.get_mut();
            match buffer.pages.pop().map(SpillPage::load) {
                Some(Ok(page)) => buffer.append(page),
                Some(Err(error)) => {
                    self.warning = Some(format!(
                        "lines were lost because a temporary file failed: {error}; set TMPDIR to another directory"
                    ));
                }
                None if buffer.lines.text.is_empty() => {
                    first.remove();
                    continue;
                }
                None => {}
            }
            if let Some(block) = buffer.take_block() {
                return Some(block);
            }
        }
    }
}

/// Counts how often time moves forward or backward between consecutive records of the same server.
#[derive(Clone, Debug, Default)]
struct TimeStepStats {
    /// By server index, the server timestamp and envelope timestamp of the latest record.
    last_times: BTreeMap<usize, (NaiveDateTime, Option<NaiveDateTime>)>,
    forward: usize,
    backward: usize,
    /// Among the lines that announce continuation lines by ending in `{`, `:` or `=`, the number with a continuation
    /// line below, minus the number with one above. A negative value means that the lines within records are reversed,
    /// too.
    continuation_balance: isize,
}

impl TimeStepStats {
    /// Adds the time steps of `block`. Returns `true` if it stopped early because `stop_if_oldest_first` is set and the
    /// times clearly increase.
    fn count(&mut self, block: &Block, stop_if_oldest_first: bool) -> bool {
        let is_continuation = |line: &[u8]| !line.is_empty() && parse_line_prefix(line).is_none();
        let text = block.text.strip_suffix(b"\n").unwrap_or(&block.text);
        let mut lines = text.split(|byte| *byte == b'\n').enumerate().peekable();
        let mut previous = None;
        while let Some((index, line)) = lines.next() {
            let above = previous.replace(line);
            let prefix =
                parse_line_prefix(line).filter(|prefix| matches!(prefix.producer, Producer::Server | Producer::Garbd));
            let Some(timestamp) = prefix.and_then(|prefix| prefix.timestamp) else { continue };

            let below = lines.peek().map(|(_, below)| *below);
            let is_entry_end = block.origins.get(index + 1).is_none_or(|next| !next.raw_range.is_empty());
            // InnoDB's deadlock dumps have empty lines within records, so one may hide the continuation line on its side.
            let is_beside_empty_line = above.is_some_and(<[u8]>::is_empty) || below.is_some_and(<[u8]>::is_empty);
            if is_entry_end && !is_beside_empty_line && matches!(line.last(), Some(b'{' | b':' | b'=')) {
                self.continuation_balance += isize::from(below.is_some_and(is_continuation));
                self.continuation_balance -= isize::from(above.is_some_and(is_continuation));
            }

            let now = (
                timestamp.utc_or_local(),
                block.origins.get(index).and_then(|origin| Some(origin.envelope_time?.utc_or_local())),
            );
            let last = self.last_times.insert(block.server_index(), now).unwrap_or(now);
            self.forward += usize::from(now > last);
            // A blank line or a caption starts another pasted excerpt, which may be older without the log being
            // reversed.
            let starts_excerpt =
                above.is_some_and(|above| above.is_empty() || (is_continuation(above) && above.ends_with(b":")));
            self.backward += usize::from(now < last && !starts_excerpt);
            if stop_if_oldest_first && self.forward > 1 && self.direction() == TimeOrder::OldestFirst {
                return true;
            }
        }
        false
    }

    /// Returns the time order that the counts suggest. Newest first requires nearly all steps to go backward, because
    /// threads log slightly out of order and clocks get reset.
    fn direction(&self) -> TimeOrder {
        // In a log that spans only a second or two, the only sign is that continuation lines come before the first line
        // of their record.
        let is_upside_down =
            self.forward == 0 && self.continuation_balance < 0 && (self.backward > 0 || self.continuation_balance < -1);
        if !is_upside_down && (self.backward < 2 || self.backward <= 4 * self.forward) {
            return TimeOrder::OldestFirst;
        }
        TimeOrder::NewestFirst(if self.continuation_balance > 0 {
            ReorderUnit::SameTimestamp
        } else {
            ReorderUnit::Entry
        })
    }

    /// Returns whether time jumps back so often that the entries are in no order at all.
    fn is_unordered(&self) -> bool {
        self.backward > 100 && 2 * self.backward > self.forward
    }
}

/// Buffers the lines of one server so that they can be reversed or sorted.
#[derive(Clone, Debug, Default)]
struct ReverseBuffer {
    server: Option<SourceServer>,
    lines: DecodedLines,
    /// The spilled pages, each already reversed. The last page holds the oldest lines.
    pages: Vec<SpillPage>,
}

impl ReverseBuffer {
    fn add(&mut self, mut block: Block) {
        block.ensure_origins();
        self.server = block.server;
        self.append(DecodedLines { text: block.text, origins: block.origins });
    }

    fn append(&mut self, mut more: DecodedLines) {
        self.lines.text.append(&mut more.text);
        self.lines.origins.append(&mut more.origins);
    }

    /// Reverses and spills the buffered lines once they fill a page. The last line group stays, because it may be
    /// continued.
    fn spill_page(&mut self, unit: ReorderUnit, spill: &Spill) {
        if self.lines.text.len() >= REVERSE_PAGE_BYTES {
            let mut groups = group_lines(&self.lines, unit);
            let unfinished = groups.pop_if(|last| last.text.len() < DIRECTION_WINDOW_BYTES);
            self.pages.push(spill.store(concat_groups(&self.lines, groups.iter().rev())));
            self.lines = concat_groups(&self.lines, unfinished.iter());
        }
    }

    /// Sorts the entries by their envelope timestamps. Entries with equal timestamps keep their order.
    fn sort(&mut self) {
        let mut groups = group_lines(&self.lines, ReorderUnit::Entry);
        let time =
            |group: &LineGroup| self.lines.origins[group.lines.start].envelope_time.map(|outer| outer.utc_or_local());
        if !groups.is_sorted_by_key(time) {
            groups.sort_by_key(time);
            self.lines = concat_groups(&self.lines, groups.iter());
        }
    }

    /// Takes the buffered lines as a block. The last record stays behind if another page may continue it.
    fn take_block(&mut self) -> Option<Block> {
        Some(Block { server: self.server.clone(), ..Block::take_from(&mut self.lines, self.pages.is_empty())? })
    }
}

/// Consecutive lines that move as a unit, given as ranges of bytes and of line indexes.
struct LineGroup {
    text: Range<usize>,
    lines: Range<usize>,
}

/// Splits decoded lines into the groups that must stay together under `unit`.
fn group_lines(decoded: &DecodedLines, unit: ReorderUnit) -> Vec<LineGroup> {
    let mut groups: Vec<LineGroup> = Vec::new();
    let mut start = 0;
    for (index, (end, line)) in memchr::memchr_iter(b'\n', &decoded.text).zip(&decoded.origins).enumerate() {
        let continues =
            |group: &&mut LineGroup| match (decoded.origins[group.lines.start].envelope_time, line.envelope_time) {
                _ if line.raw_range.is_empty() => true,
                (Some(_), None) => true,
                _ if unit == ReorderUnit::Entry => false,
                (None, None) => parse_line_prefix(&decoded.text[start..end]).is_none(),
                (first, current) => first == current,
            };
        match groups.last_mut().filter(continues) {
            Some(group) => (group.text.end, group.lines.end) = (end + 1, index + 1),
            None => groups.push(LineGroup { text: start..end + 1, lines: index..index + 1 }),
        }
        start = end + 1;
    }
    groups
}

/// Copies the given groups of `decoded` into a new buffer, in iteration order.
fn concat_groups<'a>(decoded: &DecodedLines, groups: impl Iterator<Item = &'a LineGroup>) -> DecodedLines {
    let mut out = DecodedLines {
        text: Vec::with_capacity(decoded.text.len()),
        origins: Vec::with_capacity(decoded.origins.len()),
    };
    for group in groups {
        out.text.extend_from_slice(&decoded.text[group.text.clone()]);
        out.origins.extend_from_slice(&decoded.origins[group.lines.clone()]);
    }
    out
}

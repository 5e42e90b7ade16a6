//! Removes lines that a log shipper has sent a second time, for example after it lost its position in the file.
//!
//! A *replay* begins where time goes backward to a line that the log already contains, and lasts while the lines are
//! known ones. The logs of two servers also share lines. A short run is therefore kept if it continues with a line that
//! is new but still in the past.
//!
//! Known lines within the same second are normal, except directly after the server's last line before it exits.

use std::collections::HashSet;
use std::hash::BuildHasher as _;

use foldhash::fast::FixedState;

use crate::block::Block;
use crate::parse::timestamp::SortableTime;

/// How many lines from the start of a log are always remembered, because most replays begin there.
const FIRST_LINES: usize = 16 << 10;

/// At least this many of the latest lines are remembered, and at most twice as many.
const LATEST_LINES: usize = 24 << 10;

/// A run of known lines of this size is a replay, whatever follows it.
const CERTAIN_REPLAY_BYTES: usize = 64 << 10;

/// A run that begins in the same second must have this size if more lines follow. A restarted server repeats a few warnings.
const MIN_SAME_SECOND_BYTES: usize = 2 << 10;

/// Removes the replays from the blocks of one server.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplayFilter {
    history: LineHistory,
    /// The time of the last line that was kept.
    last_time: Option<SortableTime>,
    /// Whether that line says that the server exits after an error.
    has_just_exited: bool,
    /// A run of known lines at the end of the last block that is too short to decide on.
    held: Option<Block>,
    /// Whether the last block ended within a certain replay.
    is_in_replay: bool,
    has_removed_lines: bool,
}

/// Consecutive known lines.
#[derive(Clone, Copy)]
struct KnownRun {
    start: usize,
    /// The time of the last of the lines that has one.
    time: Option<SortableTime>,
    is_certain: bool,
    is_same_second: bool,
}

impl ReplayFilter {
    /// Adds the next block, and returns the lines that are ready. A run that is still held back at the end of the input
    /// is a replay, so there is nothing to flush.
    pub(super) fn push(&mut self, block: Block) -> Option<Block> {
        let mut block = block.appended_to(self.held.take());
        let mut run =
            self.is_in_replay.then_some(KnownRun { start: 0, time: None, is_certain: true, is_same_second: false });
        let (mut replays, mut end) = (Vec::new(), 0);
        let mut newlines = memchr::memchr_iter(b'\n', &block.text);
        while end < block.text.len() {
            let start = end;
            end = newlines.next().map_or(block.text.len(), |newline| newline + 1);
            let line = block.text[start..end].trim_ascii_end();
            let (hash, time) = (FixedState::default().hash_one(line) as u32, SortableTime::of_line(line));
            if let Some(current) = &mut run {
                current.time = time.or(current.time);
                current.is_certain |= start - current.start > CERTAIN_REPLAY_BYTES;
                let is_forgotten = current.is_certain && self.history.has_gap && current.time < self.last_time;
                if is_forgotten || self.history.contains(hash) {
                    continue;
                }
                let is_other_log = if time.is_some() { time < self.last_time } else { is_indented(line) };
                let is_restart = current.is_same_second && start - current.start < MIN_SAME_SECOND_BYTES;
                if (is_other_log || is_restart) && !current.is_certain {
                    (self.last_time, self.has_just_exited) = (current.time, false);
                } else {
                    replays.push(current.start..start);
                }
                run = None;
            }
            let is_same_second = self.has_just_exited && time == self.last_time;
            if time.is_some() && (time < self.last_time || is_same_second) && self.history.contains(hash) {
                run = Some(KnownRun { start, time, is_certain: false, is_same_second });
                continue;
            }
            self.history.add(hash);
            if time.is_some() {
                self.last_time = time;
                self.has_just_exited = line.ends_with(b"] Aborting") || line.ends_with(b": Terminated.");
            }
        }
        self.is_in_replay = run.is_some_and(|run| run.is_certain);
        match run {
            Some(run) if run.is_certain => replays.push(run.start..end),
            Some(run) => self.held = Some(block.split_off(run.start)),
            None => {}
        }
        // From now on, a block is no longer the text that follows the previous block in the file.
        self.has_removed_lines |= !replays.is_empty();
        if self.has_removed_lines && !block.text.is_empty() {
            block.remove_lines(&replays);
        }
        (!block.text.is_empty()).then_some(block)
    }
}

/// The hashes of the first and the latest lines of a log.
#[derive(Clone, Debug, Default)]
struct LineHistory {
    hashes: Vec<u32>,
    /// The first `indexed_count` of `hashes`. It is filled on demand, because time rarely goes backward.
    index: HashSet<u32, FixedState>,
    indexed_count: usize,
    /// Whether lines between the first and the latest ones have been forgotten.
    has_gap: bool,
}

impl LineHistory {
    fn add(&mut self, hash: u32) {
        if self.hashes.len() == FIRST_LINES + 2 * LATEST_LINES {
            self.hashes.drain(FIRST_LINES..FIRST_LINES + LATEST_LINES);
            self.index.clear();
            (self.indexed_count, self.has_gap) = (0, true);
        }
        self.hashes.push(hash);
    }

    fn contains(&mut self, hash: u32) -> bool {
        self.index.extend(&self.hashes[self.indexed_count..]);
        self.indexed_count = self.hashes.len();
        self.index.contains(&hash)
    }
}

/// Returns whether a line continues a record, such as a row of a view.
fn is_indented(line: &[u8]) -> bool {
    line.first().is_some_and(u8::is_ascii_whitespace)
}

//! Keeps the last lines of a log verbatim, so that a suggested check that searches the log can be answered without
//! reading it again, and so that its unusual lines can be found.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use galera_rca_log::decode::Block;
use galera_rca_log::parse::timestamp::Timestamp;

use crate::process::LinePosition;
use crate::unusual::LineClass;

/// Size of the kept tail, which is a few thousand lines.
const MAX_TAIL_BYTES: usize = 512 << 10;

/// Maximum number of logs whose last lines are kept. More logs than this are unlikely to be a single cluster.
pub const MAX_LOGS: usize = 16;

/// The last lines of one log. The default value is disabled and keeps nothing.
#[derive(Clone, Debug, Default)]
pub struct RecentLines {
    /// Whether lines are kept.
    pub is_enabled: bool,
    blocks: VecDeque<Arc<BufferedBlock>>,
    /// Number of bytes in `blocks`.
    buffered_bytes: usize,
    /// Number of bytes in the whole log so far.
    total_bytes: usize,
}

#[derive(Debug)]
struct BufferedBlock {
    file: usize,
    first_line: u64,
    /// The number of each line in the file. Empty if the lines are consecutive from `first_line`.
    line_numbers: Vec<u64>,
    text: Vec<u8>,
    hits: Vec<ClassifiedHit>,
}

/// A line that a rule or an event matches, or an error or warning that nothing matches.
#[derive(Debug)]
pub(crate) struct ClassifiedHit {
    pub line: u64,
    pub time: Option<Timestamp>,
    pub class: LineClass,
}

impl RecentLines {
    /// Appends the next block and drops blocks that are no longer needed. `file` is the index of its file in the log.
    pub(crate) fn add_block(&mut self, file: usize, block: &Block, hits: Vec<ClassifiedHit>) {
        if !self.is_enabled {
            return;
        }

        self.total_bytes += block.text.len();
        self.buffered_bytes += block.text.len();
        while let Some(oldest) =
            self.blocks.pop_front_if(|oldest| self.buffered_bytes - oldest.text.len() >= MAX_TAIL_BYTES)
        {
            self.buffered_bytes -= oldest.text.len();
        }
        let line_numbers = block.origins.iter().map(|line| line.raw_line).collect();
        self.blocks.push_back(Arc::new(BufferedBlock {
            file,
            first_line: block.first_line,
            line_numbers,
            text: block.text.clone(),
            hits,
        }));
    }

    /// Returns whether [`Self::lines`] yields the entire log.
    pub fn has_entire_log(&self) -> bool {
        self.is_enabled && self.total_bytes <= MAX_TAIL_BYTES
    }

    /// Works like [`Self::lines`], and adds the class of each line that the scanner has reported. Any other line has the time
    /// of the last such line.
    pub(crate) fn classified_lines(&self) -> impl Iterator<Item = (LinePosition, &[u8], Option<LineClass>)> {
        let hits = self.blocks.iter().flat_map(|block| block.hits.iter().map(|hit| ((block.file, hit.line), hit)));
        let (hits, mut time) = (BTreeMap::from_iter(hits), None);
        self.lines().map(move |(file, line, text)| {
            let hit = hits.get(&(file, line));
            time = hit.and_then(|hit| hit.time).or(time);
            (LinePosition { file, line, time }, text, hit.map(|hit| hit.class))
        })
    }

    /// Returns the text of the kept lines that the scanner has reported.
    pub fn reported_lines(&self) -> impl Iterator<Item = &[u8]> {
        self.classified_lines().filter_map(|(_, text, class)| class.map(|_| text))
    }

    /// Returns the file index, line number and text of each kept line. The result does not depend on block boundaries.
    pub fn lines(&self) -> impl Iterator<Item = (usize, u64, &[u8])> {
        let all_lines = self.blocks.iter().flat_map(|block| {
            block.text.split_inclusive(|byte| *byte == b'\n').enumerate().map(|(index, text)| {
                (block.file, block.line_numbers.get(index).copied().unwrap_or(block.first_line + index as u64), text)
            })
        });
        let mut remaining_bytes = self.buffered_bytes;
        all_lines.skip_while(move |(_, _, text)| {
            remaining_bytes -= text.len();
            remaining_bytes + text.len() > MAX_TAIL_BYTES
        })
    }
}

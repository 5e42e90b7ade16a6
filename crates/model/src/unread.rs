//! Measures how much of a file was not understood, and decides whether that could hide a failure.

use galera_rca_scan::block::ScannedBlock;

/// An unread line is an accident if no other one is within this many lines, and the file continues for as long. Two programs
/// that write to one file at the same time leave such lines, and so does a power loss.
const ISOLATION_LINES: u64 = 100;

/// Limits how much of a line is kept.
const MAX_TEXT_BYTES: usize = 200;

/// A line that was cut by copying an excerpt is shorter than this. A longer one may hold a whole log.
const MAX_CUT_LINE_BYTES: usize = 512;

/// One line that was [not understood](galera_rca_log::damage).
#[derive(Clone, Debug)]
pub struct UnreadLine {
    /// The line number by which it is cited.
    pub number: u64,
    /// Its start.
    pub text: Vec<u8>,
    /// The number of decoded lines before it.
    index: u64,
    /// Whether it is short and has an intact prefix, like the last line of an excerpt that ends within a record.
    may_be_cut: bool,
}

/// The lines of one file that were not understood.
#[derive(Clone, Debug, Default)]
pub struct UnreadLines {
    pub count: u64,
    /// The first unread line that has another one within [`ISOLATION_LINES`] after it.
    first_of_several: Option<UnreadLine>,
    last: Option<UnreadLine>,
}

impl UnreadLines {
    /// Adds the unread lines of a block that follows `lines_before` lines of its file.
    pub(crate) fn add_block(&mut self, lines_before: u64, scanned: &ScannedBlock) {
        for unread in &scanned.unread {
            let (index, text) = (lines_before + unread.index as u64, &scanned.block.text[unread.range.clone()]);
            let is_short = text.len() < MAX_CUT_LINE_BYTES;
            // An excerpt can begin in the middle of a line.
            if index == 0 && is_short {
                continue;
            }

            self.count += 1;
            if self.first_of_several.is_none() {
                let (number, may_be_cut) = (unread.number, is_short && unread.has_prefix);
                let line =
                    UnreadLine { number, text: text[..text.len().min(MAX_TEXT_BYTES)].to_vec(), index, may_be_cut };
                self.first_of_several =
                    self.last.replace(line).filter(|earlier| index - earlier.index <= ISOLATION_LINES);
            }
        }
    }

    /// Returns the first line that could hide a failure, in a file of so many `lines`.
    pub fn first_of_concern(&self, lines: u64) -> Option<&UnreadLine> {
        let is_near_end = |line: &&UnreadLine| match lines - line.index {
            1 => !line.may_be_cut,
            distance => distance <= ISOLATION_LINES,
        };
        self.first_of_several.as_ref().or(self.last.as_ref().filter(is_near_end))
    }

    /// Returns whether a file of so many `lines` is an altered log, and not a text that quotes some lines of one.
    pub fn are_most_of(&self, lines: u64) -> bool {
        /// The further lines of messages, which are a third of a log, are not recognized by themselves.
        const MIN_SHARE: u64 = 3;
        const MIN_COUNT: u64 = 5;
        self.count * MIN_SHARE >= lines && (self.count >= MIN_COUNT || self.count == lines && lines > 0)
    }
}

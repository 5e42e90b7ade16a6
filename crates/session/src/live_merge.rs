//! Merges the growing error log of a host with its journal, in the same way as complete files are merged.
//!
//! Lines are buffered until the caller flushes them, which it does when both sources have paused. The merger keeps its
//! state between two flushes, so it still recognizes a line that the other source has already supplied.

use galera_rca_log::decode::LogDecoder;

use super::feed::ReadStep;
use super::merge::{LogMerger, SourceOrigin};
use super::{JOURNAL, Session};

/// Limits the buffered lines of the error log, which can be gigabytes when it is first read.
const MAX_BUFFERED_BYTES: usize = 2 << 20;

/// The log of one server that is fed from its error log and from the journal. Its source name is [`JOURNAL`].
pub struct LiveMerger<'a> {
    merger: LogMerger<'a>,
    error_log: Option<GrowingFile>,
    journal: GrowingFile,
}

/// One file of the merged log, and its lines that have not been merged yet.
struct GrowingFile {
    path: String,
    /// Index among the files of the log.
    index: usize,
    /// The number of the first line in `buffer`.
    next_line: u64,
    buffer: Vec<u8>,
    total_bytes: u64,
}

impl<'a> LiveMerger<'a> {
    /// Adds the log to `session`. Its node is called `stem` until a better name is found.
    pub fn new(session: &mut Session<'a>, stem: &str) -> Self {
        session.begin_log(JOURNAL, stem);
        let journal = GrowingFile::new(session, JOURNAL, 1);
        Self { merger: LogMerger::resumable(session.scanner), error_log: None, journal }
    }

    /// Buffers whole lines of the journal, as `journalctl --output=short-iso-precise` prints them.
    pub fn push_journal(&mut self, lines: &[u8]) {
        self.journal.buffer.extend_from_slice(lines);
    }

    /// Buffers whole lines of the error log `path`. `first_line` is the number of the first one if they do not continue
    /// the previous lines, as after a rotation.
    pub fn push_error_log(&mut self, session: &mut Session<'a>, path: &str, first_line: Option<u64>, lines: &[u8]) {
        if first_line.is_some() || self.error_log.as_ref().is_none_or(|file| file.path != path) {
            self.merge_error_log(session, usize::MAX);
            self.error_log = Some(GrowingFile::new(session, path, first_line.unwrap_or(1)));
        }
        let Some(file) = &mut self.error_log else { return };
        file.buffer.extend_from_slice(lines);
        if file.buffer.len() > MAX_BUFFERED_BYTES {
            // The last record may continue. A record starts with its timestamp.
            let start = file.buffer.windows(2).rposition(|pair| pair[0] == b'\n' && pair[1].is_ascii_digit());
            self.merge_error_log(session, start.map_or(usize::MAX, |newline| newline + 1));
        }
    }

    /// Returns whether lines are waiting for [`Self::flush`].
    pub fn has_buffered_lines(&self) -> bool {
        self.error_log.iter().chain([&self.journal]).any(|file| !file.buffer.is_empty())
    }

    /// Merges all buffered lines into the log.
    pub fn flush(&mut self, session: &mut Session<'a>) {
        self.merge_error_log(session, usize::MAX);
        self.merger.waits_for_server = false;
        self.collect(session);
    }

    /// Merges up to `length` buffered bytes of the error log, and the lines of the journal that precede their end.
    fn merge_error_log(&mut self, session: &mut Session<'a>, length: usize) {
        self.merger.append(SourceOrigin::System, self.journal.decode(session, usize::MAX));
        if let Some(file) = &mut self.error_log {
            self.merger.append(SourceOrigin::Server, file.decode(session, length));
        }
        self.merger.waits_for_server = true;
        self.collect(session);
    }

    fn collect(&mut self, session: &mut Session<'a>) {
        let Some(log) = session.log_mut(JOURNAL) else { return };
        for step in &mut self.merger {
            if let ReadStep::Block { file, block, .. } = step {
                log.scan_block(file, block);
            }
        }
    }
}

impl GrowingFile {
    fn new(session: &mut Session<'_>, path: &str, next_line: u64) -> Self {
        let index = session.log_mut(JOURNAL).map_or(0, |log| log.add_merged_file(path));
        Self { path: path.to_owned(), index, next_line, buffer: Vec::new(), total_bytes: 0 }
    }

    /// Removes up to `length` bytes from the buffer, and returns their blocks.
    fn decode(&mut self, session: &mut Session<'_>, length: usize) -> Vec<ReadStep> {
        let rest = self.buffer.split_off(length.min(self.buffer.len()));
        let lines = std::mem::replace(&mut self.buffer, rest);
        if lines.is_empty() {
            return Vec::new();
        }
        let mut decoder = LogDecoder::new(&session.settings.decode_options, self.next_line);
        decoder.feed(&lines);
        decoder.finish();
        let blocks = std::iter::from_fn(|| decoder.next_block());
        let steps = blocks.map(|block| ReadStep::Block { log: 0, file: self.index, block }).collect();
        self.next_line += memchr::memchr_iter(b'\n', &lines).count() as u64;
        self.total_bytes += lines.len() as u64;
        if let Some(log) = session.log_mut(JOURNAL) {
            log.end_file(self.index, self.total_bytes, &decoder);
        }
        steps
    }
}

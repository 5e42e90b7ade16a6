//! Reads log files in turn, splits them into blocks and decodes their log format.
//!
//! A file that cannot be opened or read does not stop the others. Its problems are reported in the step that marks its
//! end.

use std::collections::VecDeque;
use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};

use galera_rca_input::{
    ChunkLimits, ChunkReader, InputProblem, LogSource, TruncatedLine, is_stream, open, rotation_number,
};
use galera_rca_log::decode::{BLOCK_BYTES, Block, DecodeOptions, LogDecoder, MAX_LINE_BYTES};
use galera_rca_log::format::aggregator::required_sample_bytes;
use galera_rca_log::format::lacks_year;
use galera_rca_model::log::{Log, LogFileStats};

use super::problem::{ProblemKind, SessionProblem};

/// The buffer sizes and the line length limit for reading log files, in bytes.
const READ_LIMITS: ChunkLimits = ChunkLimits {
    target_bytes: BLOCK_BYTES,
    lookback_bytes: 64 << 10,
    max_line_bytes: MAX_LINE_BYTES,
    max_read_bytes: 128 << 10,
};

/// One result of reading: a block of lines or the end of a file. `log` is the index of the log, and `file` is the index
/// of the file within it.
pub(crate) enum ReadStep {
    Block { log: usize, file: usize, block: Block },
    End { log: usize, file: usize, end: FileEnd },
}

/// The summary of a file that has been read to its end.
pub(crate) struct FileEnd {
    pub path: PathBuf,
    /// Number of bytes read, after decompression.
    pub bytes: u64,
    /// The file's decoder, which knows the detected log format and host.
    pub decoder: Box<LogDecoder>,
    pub problems: Vec<InputProblem>,
}

/// Creates the log for a source before any of its lines are read.
pub(crate) fn empty_log(source: &LogSource) -> Log {
    let is_optional = source.is_optional || source.needs_merge();
    let file = |path: &PathBuf| LogFileStats {
        path: path.display().to_string(),
        rotation: rotation_number(path),
        is_optional,
        ..LogFileStats::default()
    };
    Log {
        stem: source.short_name.clone(),
        has_generic_stem: source.has_generic_name,
        is_collected: source.is_collected,
        assigned_name: source.node.clone(),
        files: source.files.iter().map(file).collect(),
        ..Log::default()
    }
}

/// Creates a log without lines for an empty file that stands for a node, or returns `None` for any other empty file.
///
/// A node that died or froze before its log was rotated leaves an empty file, and that file may be the only input with
/// its name. An empty file stands for a node if the user `named` it, or if its path differs from that of one of the
/// `sources` only in a number, as `db3/error.log` does from `db1/error.log`.
pub(crate) fn silent_node_log(path: &Path, named: &[(String, PathBuf)], sources: &[LogSource]) -> Option<Log> {
    let without_digits = |text: &str| text.replace(|letter: char| letter.is_ascii_digit(), "");
    let shape = |path: &Path| without_digits(&path.to_string_lossy());
    let name_from_sibling = || {
        let sibling = sources.iter().find(|source| source.files.iter().any(|file| shape(file) == shape(path)))?;
        let parts = path.file_stem().into_iter().chain(path.iter().rev()).map(|part| part.to_string_lossy());
        parts.map(String::from).find(|part| without_digits(part) == without_digits(&sibling.short_name))
    };
    let given_name = named.iter().find(|(_, given)| given == path).map(|(name, _)| name.clone());
    let stem = given_name.or_else(name_from_sibling)?;
    let is_new = !sources.is_empty() && sources.iter().all(|source| source.short_name != stem);
    let file = LogFileStats { path: path.display().to_string(), ..LogFileStats::default() };
    is_new.then(|| Log { stem, files: vec![file], ..Log::default() })
}

/// Converts an input problem to the form that is reported to the user. Returns `None` for a note that needs no action.
pub(crate) fn to_problem(problem: &InputProblem) -> Option<SessionProblem> {
    let kind = match problem {
        _ if problem.is_note() => return None,
        _ if !problem.is_fatal() => ProblemKind::Note,
        _ if !problem.is_unusable_input() => ProblemKind::Unreadable,
        // An old rotated file has nothing about the present.
        _ if problem.may_hide_evidence() && rotation_number(problem.path()) == 0 => ProblemKind::Unusable,
        _ => ProblemKind::Unrelated,
    };
    Some(SessionProblem::with_text(kind, &problem.path().display().to_string(), problem.to_string()))
}

/// An iterator over the blocks of a list of files, with an end step after each file.
pub(crate) struct BlockReader<'a> {
    files: std::vec::IntoIter<(usize, usize, &'a PathBuf)>,
    current: Option<CurrentFile>,
    /// Pipes without a year, which are read last so that they can take it from the other pipes.
    postponed: VecDeque<CurrentFile>,
    /// The options of each log, by log index.
    options: &'a [DecodeOptions],
}

/// The file that is being read. `reader` is `None` once it is exhausted or has failed.
struct CurrentFile {
    log: usize,
    file: usize,
    reader: Option<ContentReader>,
    /// Whether the start of the file shows that it takes its year from the other inputs.
    needs_year: bool,
    truncated: TruncatedLines,
    end: FileEnd,
}

enum ContentReader {
    /// Reads chunks of whole lines.
    Lines(ChunkReader<Box<dyn Read + Send>>),
    /// Reads raw bytes, because a log export may be a single line of any length.
    Bytes(Box<dyn Read + Send>),
}

/// Statistics about overlong lines, of which only the beginning was kept.
#[derive(Clone, Copy, Debug, Default)]
struct TruncatedLines {
    lines: u64,
    /// Line number of the first truncated line.
    first: u64,
    /// Total number of bytes dropped.
    dropped: u64,
}

impl<'a> BlockReader<'a> {
    /// Creates a reader for `files`, each given as log index, file index within that log, and path.
    pub(crate) fn new(files: Vec<(usize, usize, &'a PathBuf)>, options: &'a [DecodeOptions]) -> Self {
        Self { files: files.into_iter(), current: None, postponed: VecDeque::new(), options }
    }

    /// Reads one file whose content is already in memory.
    pub(crate) fn of_bytes(
        (log, file, path): (usize, usize, &PathBuf),
        bytes: Vec<u8>,
        options: &'a [DecodeOptions],
    ) -> Self {
        let mut current = CurrentFile::unopened(log, file, path, &options[log]);
        current.detect_format(Box::new(Cursor::new(bytes)), &options[log]);
        Self { current: Some(current), ..Self::new(Vec::new(), options) }
    }

    fn open_next(&mut self) -> Option<CurrentFile> {
        for (log, file, path) in self.files.by_ref() {
            let opened = CurrentFile::open(log, file, path, &self.options[log]);
            if !(opened.needs_year && is_stream(path)) {
                return Some(opened);
            }
            self.postponed.push_back(opened);
        }
        self.postponed.pop_front()
    }

    /// Accepts the buffer of a processed block for reuse.
    pub(crate) fn recycle(&mut self, text: Vec<u8>) {
        if text.capacity() > 0
            && let Some(ContentReader::Lines(reader)) =
                self.current.as_mut().and_then(|current| current.reader.as_mut())
        {
            reader.recycle(text);
        }
    }
}

impl Iterator for BlockReader<'_> {
    type Item = ReadStep;

    fn next(&mut self) -> Option<ReadStep> {
        let mut current = self.current.take().or_else(|| self.open_next())?;
        match current.next_block() {
            Some(block) => {
                let step = ReadStep::Block { log: current.log, file: current.file, block };
                self.current = Some(current);
                Some(step)
            }
            None => Some(ReadStep::End { log: current.log, file: current.file, end: current.end }),
        }
    }
}

impl CurrentFile {
    fn unopened(log: usize, file: usize, path: &Path, options: &DecodeOptions) -> Self {
        let decoder = Box::new(LogDecoder::new(options, 1));
        let end = FileEnd { path: path.to_path_buf(), bytes: 0, decoder, problems: Vec::new() };
        Self { log, file, reader: None, needs_year: false, truncated: TruncatedLines::default(), end }
    }

    fn open(log: usize, file: usize, path: &Path, options: &DecodeOptions) -> Self {
        let mut current = Self::unopened(log, file, path, options);
        match open(path) {
            Ok(opened) => current.detect_format(opened.reader, options),
            Err(problem) => current.end.problems.push(problem),
        }
        current
    }

    /// Reads enough of the file to detect its format, and sets up the matching reader.
    fn detect_format(&mut self, mut rest: Box<dyn Read + Send>, options: &DecodeOptions) {
        let mut head = Vec::new();
        while let wanted @ 1.. = required_sample_bytes(&head, &options.grouping).saturating_sub(head.len()) {
            let read = (&mut rest).take(wanted as u64).read_to_end(&mut head);
            if self.record_error(read) != Some(wanted) {
                rest = Box::new(io::empty());
                break;
            }
        }
        self.end.decoder.detect_input_kind(&head);
        self.needs_year = options.calendar.uses_other_inputs() && lacks_year(&head);
        let whole = Box::new(Cursor::new(head).chain(rest));
        self.reader = Some(if self.end.decoder.is_export() {
            ContentReader::Bytes(whole)
        } else {
            ContentReader::Lines(ChunkReader::with_limits(whole, 1, READ_LIMITS))
        });
    }

    fn next_block(&mut self) -> Option<Block> {
        loop {
            let block = self.end.decoder.next_block();
            if block.is_some() || self.reader.is_none() {
                return block;
            }
            let read = self.read_chunk();
            if self.record_error(read) != Some(true) {
                self.finish();
            }
        }
    }

    /// Feeds the next chunk to the decoder. Returns `false` at the end of the file.
    fn read_chunk(&mut self) -> io::Result<bool> {
        match &mut self.reader {
            None => Ok(false),
            Some(ContentReader::Lines(reader)) => {
                let Some(chunk) = reader.next_chunk()? else { return Ok(false) };
                self.end.bytes = chunk.offset + chunk.bytes.len() as u64;
                self.record_truncated_lines(&chunk.truncated_lines);
                self.end.decoder.feed_lines(chunk.bytes, chunk.first_line);
                Ok(true)
            }
            Some(ContentReader::Bytes(reader)) => {
                let mut bytes = Vec::with_capacity(BLOCK_BYTES);
                let read = reader.take(BLOCK_BYTES as u64).read_to_end(&mut bytes);
                self.end.bytes += bytes.len() as u64;
                self.end.decoder.feed(&bytes);
                Ok(read? == BLOCK_BYTES)
            }
        }
    }

    /// Returns the value of a successful read, or records the error as a problem of this file.
    fn record_error<T>(&mut self, read: io::Result<T>) -> Option<T> {
        read.map_err(|error| self.end.problems.push(InputProblem::from_io(&self.end.path, &error))).ok()
    }

    fn record_truncated_lines(&mut self, cut_lines: &[TruncatedLine]) {
        for cut in cut_lines {
            self.truncated.first = if self.truncated.lines == 0 { cut.line } else { self.truncated.first };
            self.truncated.lines += 1;
            self.truncated.dropped += cut.dropped;
        }
    }

    /// Closes the file, flushes the decoder and reports any truncated lines.
    fn finish(&mut self) {
        self.reader = None;
        self.end.decoder.finish();
        if self.truncated.lines > 0 {
            let TruncatedLines { lines, first, dropped } = self.truncated;
            self.end.problems.push(InputProblem::LongLines { path: self.end.path.clone(), lines, first, dropped });
            self.truncated = TruncatedLines::default();
        }
    }
}

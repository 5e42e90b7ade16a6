//! Decides which parts of a log must be read to analyze it from `--since` on.
//!
//! A binary search finds the start of the window. Before it, only text that cannot affect the state of any node is
//! skipped; see [`may_affect_state`]. The parts that are kept consist of consecutive lines and take the same path as
//! those of a full read. Everything after `--until` is read, because it shows the last state of each node.
//!
//! If anything casts doubt on the order or format of the lines, the whole log is read.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Read};
use std::ops::Range;
use std::path::{Path, PathBuf};

use chrono::NaiveDateTime;
use galera_rca_input::{CompressionFormat, LogSource, MergeSource, SeekableFile, is_archive_entry, is_stream, open};
use galera_rca_log::context::{last_server_time, may_affect_state, next_server_line, server_time};
use galera_rca_log::decode::{DecodeOptions, decode_all};
use galera_rca_log::format::LogFormat;
use galera_rca_model::log::Log;
use galera_rca_model::thresholds::MIN_CLOCK_STEP_SECONDS;

/// This much text directly before the window is always read, because a fault in the window often has a history.
const MARGIN_BYTES: u64 = 2 << 20;

/// The approximate size of the segments that are kept or skipped as a whole.
const SEGMENT_BYTES: u64 = 128 << 10;

/// Limits a segment that is extended in search of a timestamp.
const MAX_SEGMENT_BYTES: u64 = 8 << 20;

/// How much is read to find a timestamp or to detect the format.
const PROBE_BYTES: u64 = 16 << 10;

/// How many evenly spaced timestamps of each file are compared before it is searched.
const SAMPLE_COUNT: u64 = 64;

/// The files that are not read in full, by log index and file index.
#[derive(Debug, Default)]
pub(crate) struct ReadPlan(BTreeMap<(usize, usize), FileParts>);

/// The parts of a file that are read, in order. The first begins at the start of the file, and the last has no end.
#[derive(Debug)]
pub(crate) struct FileParts {
    pub file: SeekableFile,
    pub parts: VecDeque<FilePart>,
    pub skipped_lines: u64,
    pub skipped_bytes: u64,
}

/// Consecutive whole records.
#[derive(Debug)]
pub(crate) struct FilePart {
    pub range: Range<u64>,
    pub first_line: u64,
}

/// Why all files of a log are read in full.
#[derive(Debug, thiserror::Error)]
enum FullReadReason {
    #[error("it is a pipe")]
    Pipe,
    #[error("it is in an archive")]
    Archive,
    #[error("it is an export, or its format is not plain text")]
    Format,
    #[error("its timestamps go backward")]
    ClockStep,
    #[error("it has too few timestamps")]
    NoTimestamps,
    #[error("the search failed: {0}")]
    Io(#[from] io::Error),
}

impl ReadPlan {
    /// Plans the reading of `sources` for a window that starts at `since`, and logs each decision.
    pub(crate) fn new(sources: &[LogSource], since: NaiveDateTime, options: &DecodeOptions) -> Self {
        let mut plans = BTreeMap::new();
        for (log, source) in sources.iter().enumerate() {
            for run in server_log_runs(source) {
                let paths = &source.files[run.clone()];
                match plan_files(paths, since, options) {
                    Ok(files) => {
                        for (index, parts) in files {
                            let (path, skipped, size) = (paths[index].display(), parts.skipped_bytes, parts.file.size);
                            tracing::info!("input {path}: {skipped} of {size} bytes skipped before --since");
                            plans.insert((log, run.start + index), parts);
                        }
                    }
                    Err(reason) => {
                        for path in paths {
                            tracing::info!("input {}: read in full despite --since, because {reason}", path.display());
                        }
                    }
                }
            }
        }
        Self(plans)
    }

    /// Records in the still empty `log`, which has the index `index`, what is not read of its files.
    pub(crate) fn record_skipped(&self, index: usize, log: &mut Log) {
        for (_, parts) in self.0.range((index, 0)..(index + 1, 0)) {
            log.recent.skip(parts.skipped_bytes);
        }
    }

    /// Removes and returns the plans for `files`, each given as log index, file index and path.
    pub(crate) fn split_off(&mut self, files: &[(usize, usize, &PathBuf)]) -> Self {
        Self(files.iter().filter_map(|(log, file, _)| self.0.remove_entry(&(*log, *file))).collect())
    }

    /// Removes and returns the plan for a file.
    pub(crate) fn take(&mut self, log: usize, file: usize) -> Option<FileParts> {
        self.0.remove(&(log, file))
    }
}

/// Returns the index ranges of the files of `source` that are consecutive files of the server's own log.
fn server_log_runs(source: &LogSource) -> Vec<Range<usize>> {
    let mut runs = Vec::new();
    let mut start = 0;
    for merge_source in &source.merge_sources {
        let count = match merge_source {
            MergeSource::Server { files } | MergeSource::System { files, .. } => *files,
            MergeSource::PodEvents(_) | MergeSource::Journal(_) => 1,
        };
        if matches!(merge_source, MergeSource::Server { .. }) {
            runs.push(start..source.files.len().min(start + count));
        }
        start += count;
    }
    if source.merge_sources.is_empty() {
        runs.push(0..source.files.len());
    }
    runs
}

/// Returns the index and parts of each file that need not be read in full. `paths` are consecutive files, oldest first.
fn plan_files(
    paths: &[PathBuf],
    since: NaiveDateTime,
    options: &DecodeOptions,
) -> Result<Vec<(usize, FileParts)>, FullReadReason> {
    let mut samples = Vec::new();
    for path in paths {
        samples.push(FileSample::read(path, options)?);
    }
    let times: Vec<NaiveDateTime> = samples.iter().flatten().flat_map(|sample| sample.times.iter().copied()).collect();
    if times.windows(2).any(|pair| (pair[0] - pair[1]).num_seconds() >= MIN_CLOCK_STEP_SECONDS) {
        return Err(FullReadReason::ClockStep);
    }
    let mut search = BackwardSearch { since, missing_margin: MARGIN_BYTES };
    let mut plans = Vec::new();
    for (index, (path, sample)) in paths.iter().zip(samples).enumerate().rev() {
        // The read reports why an empty or unreadable file has no sample.
        let Some(sample) = sample else { continue };
        if !sample.is_seekable {
            let path = path.display();
            tracing::info!("input {path}: read in full despite --since, because it is compressed or UTF-16");
        } else if sample.times.first().is_some_and(|first| *first < since) {
            plans.extend(search.plan_file(SeekableFile::open(path)?)?.map(|parts| (index, parts)));
        }
    }
    Ok(plans)
}

/// What a few reads reveal about a file.
struct FileSample {
    /// Whether the file is neither compressed nor UTF-16.
    is_seekable: bool,
    /// Timestamps from all over a seekable file, or the first one of any other file, in the order of their lines.
    times: Vec<NaiveDateTime>,
}

impl FileSample {
    /// Returns `None` if the file is empty or cannot be opened.
    fn read(path: &Path, options: &DecodeOptions) -> Result<Option<Self>, FullReadReason> {
        if is_archive_entry(path) {
            return Err(FullReadReason::Archive);
        }
        if is_stream(path) {
            return Err(FullReadReason::Pipe);
        }
        let Ok(opened) = open(path) else { return Ok(None) };
        let mut head = Vec::new();
        opened.reader.take(4 * PROBE_BYTES).read_to_end(&mut head)?;
        let decoder = decode_all(&head, options);
        if decoder.needs_context() || decoder.format_name() != LogFormat::Plain.name() {
            return Err(FullReadReason::Format);
        }
        let mut lines = head.split(|byte| *byte == b'\n');
        let mut sample = Self {
            is_seekable: opened.compression == CompressionFormat::Plain && !opened.is_utf16,
            times: vec![lines.find_map(server_time).ok_or(FullReadReason::NoTimestamps)?],
        };
        if sample.is_seekable {
            let mut file = SeekableFile::open(path)?;
            for offset in (0..file.size).step_by((file.size / SAMPLE_COUNT + 1) as usize) {
                sample.times.extend(probe(&mut file, offset)?.map(|(_, time)| time));
            }
            let tail = file.read(file.size.saturating_sub(PROBE_BYTES)..file.size)?;
            sample.times.extend(next_server_line(tail).and_then(|(start, _)| last_server_time(&tail[start..])));
        }
        Ok(Some(sample))
    }
}

/// Returns the offset and time of the first server line after `offset`, if there is one nearby.
fn probe(file: &mut SeekableFile, offset: u64) -> io::Result<Option<(u64, NaiveDateTime)>> {
    // The shorter read nearly always suffices.
    for length in [PROBE_BYTES / 16, PROBE_BYTES] {
        if let Some((start, time)) = next_server_line(file.read(offset..offset + length)?) {
            return Ok(Some((offset + start as u64, time)));
        }
    }
    Ok(None)
}

/// Returns the offset of a record shortly before the first one at or after `since`. A probe without a timestamp moves
/// the result toward the start of the file, so that nothing in the window is lost.
fn find_window_start(file: &mut SeekableFile, since: NaiveDateTime) -> io::Result<u64> {
    let (mut before, mut after) = (0, file.size);
    while before + PROBE_BYTES < after {
        let middle = before.midpoint(after);
        match probe(file, middle)? {
            Some((offset, time)) if time < since => before = offset,
            _ => after = middle,
        }
    }
    Ok(before)
}

/// Whole records of about [`SEGMENT_BYTES`].
struct Segment {
    range: Range<u64>,
    lines: u64,
    is_kept: bool,
}

/// The state of the search for context, from the start of the window backward through the files of a log.
struct BackwardSearch {
    since: NaiveDateTime,
    /// How much of [`MARGIN_BYTES`] has not been read yet.
    missing_margin: u64,
}

impl BackwardSearch {
    /// Returns the parts to read of a file that starts before the window, or `None` if nothing can be skipped.
    ///
    /// The skipped text is still read once, to search it and to count its lines. That also checks one timestamp of each
    /// segment.
    fn plan_file(&mut self, mut file: SeekableFile) -> Result<Option<FileParts>, FullReadReason> {
        let mut end = find_window_start(&mut file, self.since)?;
        // Newest first. The first segment holds the window, and also whatever is appended meanwhile.
        let mut segments = vec![Segment { range: end..u64::MAX, lines: 0, is_kept: true }];
        let (mut later_time, mut precedes_marker) = (self.since, false);
        while end > 0 {
            let (text, time) = read_segment(&mut file, end)?;
            let start = end - text.len() as u64;
            // The start of a file shows its format and its first time, and its end shows when the server last logged.
            let is_required = self.missing_margin > 0 || start == 0 || segments.len() == 1;
            if let Some(time) = time {
                if (time - later_time).num_seconds() >= MIN_CLOCK_STEP_SECONDS || (time >= self.since && !is_required) {
                    return Err(FullReadReason::ClockStep);
                }
                later_time = time;
            }
            // A marker may be at either end of its segment, so both neighbors are kept too.
            let has_marker = may_affect_state(text);
            if has_marker && let Some(following) = segments.last_mut() {
                following.is_kept = true;
            }
            let lines = memchr::memchr_iter(b'\n', text).count() as u64;
            segments.push(Segment { range: start..end, lines, is_kept: is_required || has_marker || precedes_marker });
            self.missing_margin = self.missing_margin.saturating_sub(end - start);
            (end, precedes_marker) = (start, has_marker);
        }
        Ok(Some(FileParts::new(file, segments.into_iter().rev())).filter(|parts| parts.skipped_bytes > 0))
    }
}

/// Returns the segment that ends at the offset `end`, and the time of its first line unless that starts the file.
fn read_segment(file: &mut SeekableFile, end: u64) -> Result<(&[u8], Option<NaiveDateTime>), FullReadReason> {
    let mut length = SEGMENT_BYTES;
    while length < end {
        // Probing first is cheap, and shows where the segment begins.
        if let Some((start, time)) = probe(file, end - length)?.filter(|(start, _)| *start < end) {
            return Ok((file.read(start..end)?, Some(time)));
        }
        length += PROBE_BYTES;
        if length > MAX_SEGMENT_BYTES {
            return Err(FullReadReason::NoTimestamps);
        }
    }
    Ok((file.read(0..end)?, None))
}

impl FileParts {
    /// Joins the kept ones of all `segments` of a file, which must be in file order.
    fn new(file: SeekableFile, segments: impl Iterator<Item = Segment>) -> Self {
        let mut parts = Self { file, parts: VecDeque::new(), skipped_lines: 0, skipped_bytes: 0 };
        let mut first_line = 1;
        for Segment { range, lines, is_kept } in segments {
            match parts.parts.back_mut() {
                _ if !is_kept => {
                    parts.skipped_lines += lines;
                    parts.skipped_bytes += range.end - range.start;
                }
                Some(previous) if previous.range.end == range.start => previous.range.end = range.end,
                _ => parts.parts.push_back(FilePart { range, first_line }),
            }
            first_line += lines;
        }
        parts
    }
}

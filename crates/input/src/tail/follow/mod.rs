//! Follows one log path across rotations and truncations. Errors are reported as notices and retried on the next poll.

mod catch_up;
mod start;

use std::collections::VecDeque;
use std::fs;
use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use super::delivery::{FileId, GapReason, PartialLine, TailNotice, TailOutput, TailSink};
use super::position::{Checkpoint, FilePosition};
use super::reader::{FileReader, ReadOutcome};
use super::rotated::{FileSignature, RotatedFiles, dir_modified_time};

/// A rotated file is closed after it has not grown for this long, counted from when its successor has data.
const ROTATED_IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// After the directory changes, it is scanned a second time once this delay has passed.
const RESCAN_DELAY: Duration = Duration::from_millis(100);

/// Limits the file descriptors held for rotated files. The oldest are closed first.
const MAX_OPEN_ROTATED_FILES: usize = 64;

/// Limits how many closed files are remembered so that they can be resumed if they grow again.
const MAX_CLOSED_FILES: usize = 64;

/// Where to start reading a file that exists at the first poll. A file that appears later is always read from its
/// start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StartPosition {
    /// At the first byte.
    Beginning,
    /// After the last complete line. Earlier lines are only counted.
    End,
    /// Where an earlier run stopped, even if the log has been rotated since.
    Checkpoint(Checkpoint),
    /// At its first byte, after the rotated files that were modified at or after this Unix time. This resumes a log
    /// that was empty or missing when an earlier run stopped, so that no content identifies the position.
    ModifiedSince(Duration),
}

/// Follows one log path, like `tail -F`. The parent module documents the guarantees.
#[derive(Debug)]
pub struct Tail {
    path: PathBuf,
    /// Pending until the first poll that either opens the path or finds it missing.
    start: Option<StartPosition>,
    path_state: PathState,
    /// The file at the path, or the last file that was there.
    current: Option<FileReader>,
    /// The ID of the newest file read. That is the current file, unless a newer one was only found compressed.
    current_id: Option<FileId>,
    /// Rotated files that are kept open because they may still grow, oldest first.
    open_rotated_files: Vec<OpenRotatedFile>,
    /// Rotated files that have been closed, oldest first.
    closed_files: VecDeque<ClosedFile>,
    /// The rotated files found by earlier directory scans.
    known_files: Vec<FileSignature>,
    /// The last directory scan made while the path was missing.
    dir_scan: Option<DirScan>,
}

/// Tracks when the log's directory has to be scanned again.
#[derive(Debug, Clone, Copy)]
struct DirScan {
    /// The directory's modification time, since the Unix epoch.
    dir_modified: Option<Duration>,
    /// When that modification time was first observed.
    noticed_at: Instant,
    /// Whether the second scan, after [`RESCAN_DELAY`], has been done.
    is_rescanned: bool,
}

/// What the last poll found at the path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PathState {
    /// The path has not been polled yet.
    Unknown,
    File,
    Missing,
    Unreadable(io::ErrorKind),
}

#[derive(Debug)]
struct OpenRotatedFile {
    reader: FileReader,
    /// When new data was last read from the file.
    last_read_at: Instant,
}

/// What is remembered of a closed file in order to recognize and resume it.
#[derive(Debug)]
struct ClosedFile {
    position: FilePosition,
    signature: FileSignature,
}

impl Tail {
    /// Creates a follower for `path`. Nothing is opened before the first poll.
    #[must_use]
    pub fn new(path: PathBuf, start: StartPosition) -> Self {
        Self {
            path,
            start: Some(start),
            path_state: PathState::Unknown,
            current: None,
            current_id: None,
            open_rotated_files: Vec::new(),
            closed_files: VecDeque::new(),
            known_files: Vec::new(),
            dir_scan: None,
        }
    }

    /// Passes all new lines and notices to `sink`, in order. Data appended during the call is left for the next poll,
    /// so the call returns even if the file grows as fast as it is read.
    pub fn poll(&mut self, now: Instant, sink: &mut TailSink) {
        if let Some(start) = self.start.take() {
            self.initialize(start, now, sink);
        }
        match self.open_if_replaced(sink) {
            Some(new) => self.switch_to_new_file(new, now, sink),
            None if self.path_state == PathState::Missing => self.poll_missing_path(now, sink),
            None => self.read_open_files(now, sink),
        }
        self.close_idle_files(now, sink);
    }

    /// Polls a last time and also flushes incomplete lines. A later run that resumes from a checkpoint taken before
    /// this call receives those lines in full.
    pub fn finish(mut self, now: Instant, sink: &mut TailSink) {
        self.poll(now, sink);
        for rotated in &mut self.open_rotated_files {
            rotated.reader.progress.flush(sink);
        }
        if let Some(current) = &mut self.current {
            current.progress.flush(sink);
        }
    }

    /// Returns the incomplete last line of the newest file that has one.
    #[must_use]
    pub fn partial_line(&self) -> Option<PartialLine<'_>> {
        self.readers().rev().find_map(|reader| reader.progress.lines.partial_line())
    }

    /// Returns the position after the last complete line emitted from each open file, or `None` if no file is open.
    #[must_use]
    pub fn checkpoint(&self) -> Option<Checkpoint> {
        let mut positions: Vec<FilePosition> = self.readers().map(|reader| reader.progress.line_position()).collect();
        let newest = positions.pop()?;
        Some(Checkpoint { path: self.path.clone(), newest, older: positions })
    }

    /// Returns the open files, oldest first.
    fn readers(&self) -> impl DoubleEndedIterator<Item = &FileReader> {
        self.open_rotated_files.iter().map(|rotated| &rotated.reader).chain(&self.current)
    }

    /// Opens the file at the path if it is not the current file. Also reports when the path appears, vanishes or
    /// becomes unreadable.
    fn open_if_replaced(&mut self, sink: &mut TailSink) -> Option<FileReader> {
        if self.start.is_some() {
            return None;
        }
        let id = match fs::metadata(&self.path) {
            Ok(metadata) => FileId::from_metadata(&metadata),
            Err(error) => {
                self.report_open_error(error, sink);
                return None;
            }
        };
        let opened = if self.current.as_ref().is_some_and(|current| current.progress.file == id) {
            None
        } else {
            match FileReader::open(&self.path) {
                Ok(reader) => Some(reader),
                Err(error) => {
                    self.report_open_error(error, sink);
                    return None;
                }
            }
        };
        let previous_state = std::mem::replace(&mut self.path_state, PathState::File);
        let open_id = self.current.as_ref().map(|current| current.progress.file);
        let new = opened.filter(|reader| Some(reader.progress.file) != open_id);
        let appeared = previous_state != PathState::Unknown && previous_state != PathState::File;
        if appeared && (new.is_none() || self.current_id.is_none()) {
            sink(TailOutput::Notice(TailNotice::Appeared { file: id }));
        }
        new
    }

    /// If the file was followed before, returns a reader that continues at its previous position. Otherwise returns
    /// `reader` unchanged.
    fn resume_if_known(&mut self, mut reader: FileReader) -> FileReader {
        let file = reader.progress.file;
        if let Some(index) = self.open_rotated_files.iter().position(|rotated| rotated.reader.progress.file == file) {
            return self.open_rotated_files.remove(index).reader;
        }
        if let Some(index) = self.closed_files.iter().position(|closed| closed.position.file == file)
            && reader.resume(&self.closed_files[index].position).unwrap_or(false)
        {
            self.closed_files.remove(index);
        }
        reader
    }

    /// Handles a rotation: reads the open files, then any files rotated in and out between two polls, and then the new
    /// file.
    fn switch_to_new_file(&mut self, new: FileReader, now: Instant, sink: &mut TailSink) {
        // Measure the new file first. Everything written before those bytes is then already in the older files.
        let end_offset = new.length();
        let file = new.progress.file;
        let listing = RotatedFiles::scan(&self.path).older_than(file);
        // A file that the listing has missed would be read out of order, so the next poll tries again.
        if !listing.is_stable {
            return self.read_open_files(now, sink);
        }
        let mut new = self.resume_if_known(new);
        self.read_open_files(now, sink);
        if let Some(from) = self.current_id {
            let moved_to = self.find_rotated(from, &listing).map(|rotated| rotated.path.clone());
            sink(TailOutput::Notice(TailNotice::Replaced { from, to: file, moved_to }));
        }
        self.catch_up(&listing, &[file], now, sink);
        if let Some(reader) = self.current.take() {
            self.open_rotated_files.push(OpenRotatedFile { reader, last_read_at: now });
        }
        self.current_id = Some(file);
        self.read_file(&mut new, end_offset, now, sink);
        self.current = Some(new);
        self.dir_scan = None;
    }

    /// Polls while the path is missing. Scans the directory when it changes, because a file may have been created and
    /// rotated away between two polls.
    fn poll_missing_path(&mut self, now: Instant, sink: &mut TailSink) {
        let dir_modified = dir_modified_time(&self.path);
        self.dir_scan = match self.dir_scan {
            Some(scan) if scan.dir_modified == dir_modified => {
                // Modification times have only millisecond resolution, so a second change may not alter them. Scan once
                // more after a delay.
                if scan.is_rescanned || now.saturating_duration_since(scan.noticed_at) < RESCAN_DELAY {
                    return self.read_open_files(now, sink);
                }
                Some(DirScan { is_rescanned: true, ..scan })
            }
            _ => Some(DirScan { dir_modified, noticed_at: now, is_rescanned: false }),
        };
        let listing = RotatedFiles::scan(&self.path);
        self.read_open_files(now, sink);
        if listing.is_stable {
            self.catch_up(&listing, &[], now, sink);
        } else {
            self.dir_scan = None;
        }
    }

    /// Reads all open files, oldest first, up to the sizes they had when the call started.
    fn read_open_files(&mut self, now: Instant, sink: &mut TailSink) {
        let mut end_offsets: Vec<io::Result<u64>> = self.readers().rev().map(FileReader::length).collect();
        for index in 0..self.open_rotated_files.len() {
            let Some(end_offset) = end_offsets.pop() else { break };
            let mut rotated = self.open_rotated_files.remove(index);
            if self.read_file(&mut rotated.reader, end_offset, now, sink) {
                rotated.last_read_at = now;
            }
            self.open_rotated_files.insert(index, rotated);
        }
        if let Some(mut reader) = self.current.take() {
            if let Some(end_offset) = end_offsets.pop() {
                self.read_file(&mut reader, end_offset, now, sink);
            }
            self.current = Some(reader);
        }
    }

    /// Reads one file up to `end_offset`, handling truncation and errors. Returns whether it had new data or was
    /// truncated.
    fn read_file(
        &mut self,
        reader: &mut FileReader,
        end_offset: io::Result<u64>,
        now: Instant,
        sink: &mut TailSink,
    ) -> bool {
        let start_offset = reader.progress.offset;
        match end_offset.and_then(|end_offset| reader.read(end_offset, now, sink)) {
            Ok(ReadOutcome::Read(count)) => {
                reader.has_failed = false;
                count > 0
            }
            Ok(ReadOutcome::Truncated) => {
                self.handle_truncation(reader, now, sink);
                true
            }
            Err(error) => {
                if !std::mem::replace(&mut reader.has_failed, true) {
                    sink(TailOutput::Notice(TailNotice::Unreadable { error }));
                }
                reader.progress.offset != start_offset
            }
        }
    }

    /// Reads a file up to its current size, leaving data appended meanwhile for the next poll.
    fn read_to_end(&mut self, reader: &mut FileReader, now: Instant, sink: &mut TailSink) {
        let end_offset = reader.length();
        self.read_file(reader, end_offset, now, sink);
    }

    /// Closes the rotated files that are idle or exceed the limit, and flushes their incomplete lines.
    fn close_idle_files(&mut self, now: Instant, sink: &mut TailSink) {
        // Until the new file has data, the server is still writing to the rotated one, so keep that open.
        let current_has_data = self.current.as_ref().is_some_and(|current| current.progress.offset > 0);
        if !current_has_data {
            self.open_rotated_files.iter_mut().for_each(|rotated| rotated.last_read_at = now);
        }
        let excess = self.open_rotated_files.len().saturating_sub(MAX_OPEN_ROTATED_FILES);
        for (index, mut rotated) in std::mem::take(&mut self.open_rotated_files).into_iter().enumerate() {
            if index >= excess && now.saturating_duration_since(rotated.last_read_at) < ROTATED_IDLE_TIMEOUT {
                self.open_rotated_files.push(rotated);
                continue;
            }
            let progress = &mut rotated.reader.progress;
            progress.flush(sink);
            let signature = FileSignature { file: progress.file, head: Some(progress.head.clone()) };
            self.closed_files.push_back(ClosedFile { position: progress.line_position(), signature });
        }
        let excess_closed = self.closed_files.len().saturating_sub(MAX_CLOSED_FILES);
        self.closed_files.drain(..excess_closed);
    }

    /// Reports that the path is missing or unreadable, unless the previous poll found the same.
    fn report_open_error(&mut self, error: io::Error, sink: &mut TailSink) {
        if !is_missing(&error) {
            self.report_unreadable(error, sink);
        } else if std::mem::replace(&mut self.path_state, PathState::Missing) != PathState::Missing {
            sink(TailOutput::Notice(match self.current_id {
                Some(file) => TailNotice::Vanished { file },
                None => TailNotice::Missing,
            }));
        }
    }

    fn report_unreadable(&mut self, error: io::Error, sink: &mut TailSink) {
        let state = PathState::Unreadable(error.kind());
        if std::mem::replace(&mut self.path_state, state) != state {
            sink(TailOutput::Notice(TailNotice::Unreadable { error }));
        }
    }
}

/// Returns whether the error means that the path does not exist, including when a parent directory was replaced by a
/// file.
fn is_missing(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

fn report_gap(bytes: Option<u64>, reason: GapReason, sink: &mut TailSink) {
    sink(TailOutput::Notice(TailNotice::Gap { bytes, reason }));
}

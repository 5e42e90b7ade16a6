//! Catches up on files that were rotated or truncated between two polls: finds them next to the log, reads them in
//! order, and reports a gap for those that are gone.

use std::io;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use super::{OpenRotatedFile, Tail, is_missing, report_gap};
use crate::content::CompressionFormat;
use crate::tail::delivery::{FileId, GapReason, TailNotice, TailOutput, TailSink};
use crate::tail::position::{FilePosition, ReadProgress};
use crate::tail::reader::FileReader;
use crate::tail::rotated::{FileSignature, RotatedFile, RotatedFiles, feed_stream, find_current_path};

/// Limits how many missing rotation numbers are reported as gaps.
const MAX_REPORTED_MISSING: usize = 10;

/// How many times the directory is rescanned before a rotation number is reported as missing.
const MAX_GAP_RESCANS: u32 = 7;
/// The pause before the first of those rescans. It doubles each time, because a busy host can interrupt a rotation.
const GAP_RESCAN_DELAY: Duration = Duration::from_millis(5);

/// Limits the attempts to open a file that keeps being renamed.
const MAX_RENAME_RETRIES: usize = 16;

impl Tail {
    /// Reads the rotated files that have not been read yet. The newest of them becomes the current file.
    pub(super) fn catch_up(&mut self, listing: &RotatedFiles, open_ids: &[FileId], now: Instant, sink: &mut TailSink) {
        let unread = self.unread_files(listing, open_ids);
        // An empty file is no evidence of a rotation. It is only kept open because it may still be written to.
        let has_unread_data = unread.iter().any(|rotated| rotated.length > 0);
        self.report_missing_files(listing, has_unread_data, sink);
        let index_of = |file| listing.files.iter().position(|rotated| rotated.file == file);
        let current_index = self.current_id.and_then(index_of);
        for rotated in unread {
            let is_older = self.resume_position(rotated).is_some() || index_of(rotated.file) < current_index;
            let reader = self.read_rotated(rotated, now, sink);
            if is_older {
                self.open_rotated_files.extend(reader.map(|reader| OpenRotatedFile { reader, last_read_at: now }));
                continue;
            }
            self.current_id = Some(rotated.file);
            if let Some(previous) = reader.and_then(|reader| self.current.replace(reader)) {
                self.open_rotated_files.push(OpenRotatedFile { reader: previous, last_read_at: now });
            }
        }
        self.known_files = listing.signatures(&self.known_files);
    }

    /// Handles a truncated file. Reads the remaining lines from the copy made before the truncation, if one matches by
    /// content, then any newer rotated files, and then the file itself from its start.
    pub(super) fn handle_truncation(&mut self, reader: &mut FileReader, now: Instant, sink: &mut TailSink) {
        let (file, read) = (reader.progress.file, reader.progress.offset);
        let listing = RotatedFiles::scan(&self.path).older_than(file);
        let mut unread = self.unread_files(&listing, &[file]);
        let truncated = FileSignature { file, head: Some(reader.progress.head.clone()) };
        unread.retain(|rotated| !truncated.matches(rotated));
        let copy = listing.find_continuation(&reader.progress.read_position(), &reader.progress.head);
        let copy = copy.map(|(index, mut rest)| {
            let rotated = &listing.files[index];
            reader.progress.lines.switch_file(rotated.file);
            feed_rotated(rotated, &mut *rest, &mut reader.progress, now, sink);
            // Files older than the copy predate the lines already emitted, so skip them.
            let newer = &listing.files[index + 1..];
            unread.retain(|rotated| newer.iter().any(|other| other.file == rotated.file));
            rotated.path.clone()
        });
        reader.progress.flush(sink);
        if copy.is_none() && !unread.is_empty() {
            report_gap(None, GapReason::PredecessorLost, sink);
        }
        for rotated in unread {
            let reader = self.read_rotated(rotated, now, sink);
            self.open_rotated_files.extend(reader.map(|reader| OpenRotatedFile { reader, last_read_at: now }));
        }
        self.known_files = listing.signatures(&self.known_files);
        sink(TailOutput::Notice(TailNotice::Truncated { file, read, copy }));
        reader.restart();
        // If the file is truncated again right now, the next poll detects it.
        if let Err(error) = reader.length().and_then(|bound| reader.read(bound, now, sink)) {
            reader.has_failed = true;
            sink(TailOutput::Notice(TailNotice::Unreadable { error }));
        }
    }

    /// Returns the rotated files that are new, or that have grown since they were closed, oldest first.
    fn unread_files<'a>(&self, listing: &'a RotatedFiles, open_ids: &[FileId]) -> Vec<&'a RotatedFile> {
        let open_signatures: Vec<FileSignature> = self
            .readers()
            .map(|reader| FileSignature { file: reader.progress.file, head: Some(reader.progress.head.clone()) })
            .collect();
        let is_open = |file| open_ids.contains(&file) || open_signatures.iter().any(|record| record.file == file);
        let mut unread: Vec<&RotatedFile> = Vec::new();
        // Consider uncompressed files first, so that a compressed copy of one of them is skipped as a duplicate.
        for plain in [true, false] {
            for rotated in listing
                .files
                .iter()
                .filter(|file| file.has_rotation_name && (file.compression == CompressionFormat::Plain) == plain)
            {
                let is_duplicate = |other: &&RotatedFile| FileSignature::from_rotated(other).matches(rotated);
                let known = open_signatures
                    .iter()
                    .chain(&self.known_files)
                    .chain(self.closed_files.iter().map(|closed| &closed.signature));
                let is_being_compressed = rotated.head.is_err() && listing.has_original(rotated);
                let is_empty_compressed = !plain && rotated.head.as_ref().is_ok_and(Vec::is_empty);
                if is_open(rotated.file)
                    || is_being_compressed
                    || is_empty_compressed
                    || unread.iter().any(is_duplicate)
                {
                    continue;
                }
                if self.resume_position(rotated).is_some() || !known.into_iter().any(|record| record.matches(rotated)) {
                    unread.push(rotated);
                }
            }
        }
        let index_of = |rotated: &&RotatedFile| listing.files.iter().position(|other| other.file == rotated.file);
        unread.sort_by_key(index_of);
        unread
    }

    /// Returns the position at which to resume `rotated`, if it was closed and has grown since.
    fn resume_position(&self, rotated: &RotatedFile) -> Option<&FilePosition> {
        let closed = self.closed_files.iter().find(|closed| closed.position.file == rotated.file)?;
        let has_grown = rotated.compression == CompressionFormat::Plain && rotated.length > closed.position.offset;
        (has_grown && closed.signature.matches(rotated)).then_some(&closed.position)
    }

    /// Finds a file among the rotated files by inode or, if it has been compressed, by content.
    pub(super) fn find_rotated<'a>(&self, file: FileId, listing: &'a RotatedFiles) -> Option<&'a RotatedFile> {
        let open = self.readers().find(|reader| reader.progress.file == file);
        let signature = FileSignature { file, head: open.map(|reader| reader.progress.head.clone()) };
        let by_id = listing.files.iter().find(|rotated| rotated.file == file);
        let empty = |head: &Vec<u8>| head.is_empty();
        let is_same_file = |rotated: &&RotatedFile| {
            let both_empty = signature.head.as_ref().is_some_and(empty) && rotated.head.as_ref().is_ok_and(empty);
            signature.matches(rotated) || both_empty && rotated.compression != CompressionFormat::Plain
        };
        by_id.or_else(|| listing.files.iter().find(is_same_file))
    }

    /// Reads a rotated file that is not currently open. Returns its reader if the file may still grow, and `None` if it
    /// is compressed or unreadable.
    pub(super) fn read_rotated(
        &mut self,
        rotated: &RotatedFile,
        now: Instant,
        sink: &mut TailSink,
    ) -> Option<FileReader> {
        if let Err(cause) = &rotated.head {
            report_unreadable_rotated(rotated, cause.to_string(), sink);
            return None;
        }
        if rotated.compression != CompressionFormat::Plain {
            let mut progress = ReadProgress::at_start(rotated.file);
            match self.open_following_renames(rotated, |path| rotated.open_stream_at(path)) {
                Ok(mut stream) => feed_rotated(rotated, &mut *stream, &mut progress, now, sink),
                Err(error) => report_unreadable_rotated(rotated, error.to_string(), sink),
            }
            progress.flush(sink);
            return None;
        }
        let mut reader = match self.open_rotated(rotated) {
            Ok(reader) => reader,
            Err(error) => {
                report_unreadable_rotated(rotated, error.to_string(), sink);
                return None;
            }
        };
        if let Some(position) = self.resume_position(rotated).cloned() {
            self.closed_files.retain(|closed| closed.position.file != rotated.file);
            // If resuming fails, the file was truncated in the meantime, and reading from its start is correct.
            let _ = reader.resume(&position);
        }
        self.read_file(&mut reader, Ok(rotated.length), now, sink);
        Some(reader)
    }

    /// Reports gaps for rotated files that must have existed between the last file read and the newest one, but are
    /// gone.
    fn report_missing_files(&self, listing: &RotatedFiles, has_unread_data: bool, sink: &mut TailSink) {
        if listing.exceeds_limit && has_unread_data {
            report_gap(None, GapReason::TooManyRotated, sink);
        }
        let Some(last) = self.current_id else { return };
        match self.find_rotated(last, listing) {
            Some(previous) => {
                for number in self.confirm_missing_numbers(last, previous, listing) {
                    report_gap(None, GapReason::RotationMissing { number }, sink);
                }
            }
            None if has_unread_data => report_gap(None, GapReason::PredecessorLost, sink),
            None => {}
        }
    }

    /// Returns the rotation numbers that are still missing after several rescans. A rotation in progress renames one
    /// file at a time, which briefly leaves holes in the sequence.
    fn confirm_missing_numbers(&self, last: FileId, previous: &RotatedFile, listing: &RotatedFiles) -> Vec<u32> {
        let mut numbers = missing_numbers(previous, listing);
        for attempt in 0..MAX_GAP_RESCANS {
            if numbers.is_empty() {
                break;
            }
            thread::sleep(GAP_RESCAN_DELAY * 2_u32.pow(attempt));
            let listing = RotatedFiles::scan(&self.path);
            numbers =
                self.find_rotated(last, &listing).map_or(Vec::new(), |previous| missing_numbers(previous, &listing));
        }
        numbers
    }

    fn open_rotated(&self, rotated: &RotatedFile) -> io::Result<FileReader> {
        self.open_following_renames(rotated, |path| match FileReader::open(path) {
            Ok(reader) if reader.progress.file != rotated.file => Err(io::ErrorKind::NotFound.into()),
            result => result,
        })
    }

    /// Calls `open` on a listed file, and retries with its new path if it has been renamed since the listing.
    fn open_following_renames<T>(&self, rotated: &RotatedFile, open: impl Fn(&Path) -> io::Result<T>) -> io::Result<T> {
        let mut opened = open(&rotated.path);
        for _ in 0..MAX_RENAME_RETRIES {
            match &opened {
                Err(error) if is_missing(error) => {}
                _ => break,
            }
            if let Some(path) = find_current_path(&self.path, rotated.file) {
                opened = open(&path);
            }
        }
        opened
    }
}

/// Emits the rest of a compressed file or a copy, and reports a gap if it cannot be read to its end.
pub(super) fn feed_rotated(
    rotated: &RotatedFile,
    stream: &mut dyn io::Read,
    progress: &mut ReadProgress,
    now: Instant,
    sink: &mut TailSink,
) {
    if let Err(error) = feed_stream(stream, progress, now, sink) {
        report_unreadable_rotated(rotated, error.to_string(), sink);
    }
}

fn report_unreadable_rotated(rotated: &RotatedFile, cause: String, sink: &mut TailSink) {
    let plain_unread = rotated.compression == CompressionFormat::Plain && rotated.head.is_err();
    let bytes = plain_unread.then_some(rotated.length);
    report_gap(bytes, GapReason::RotatedUnreadable { path: rotated.path.clone(), cause }, sink);
}

/// Returns the rotation numbers below that of `previous` for which no file exists.
fn missing_numbers(previous: &RotatedFile, listing: &RotatedFiles) -> Vec<u32> {
    let exists = |number| listing.files.iter().any(|rotated| rotated.number == number);
    (1..previous.number).filter(|number| !exists(*number)).take(MAX_REPORTED_MISSING).collect()
}

//! Test fixture for `Tail`: a temporary directory with a log, a writer that acts as the server, and the operations of
//! logrotate.

use std::collections::HashMap;
use std::fs::{self, File, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use galera_rca_input::tail::{Checkpoint, FileId, LineBatch, StartPosition, Tail, TailNotice, TailOutput};
use tempfile::TempDir;

/// Everything that a follower has delivered. Each chunk is checked for size and continuity as it arrives.
#[derive(Default)]
pub(crate) struct Received {
    /// The bytes of all chunks, concatenated.
    pub text: Vec<u8>,
    pub notes: Vec<TailNotice>,
    /// Number of chunks that did not end with a newline.
    pub partial_lines: usize,
    /// The byte offset and line number at which the next chunk of each file must begin.
    next_positions: HashMap<FileId, (u64, u64)>,
}

impl Received {
    /// Records a chunk or a note. Panics if a chunk is empty, too large, or does not continue at the expected position.
    pub(crate) fn record(&mut self, delivery: TailOutput) {
        match delivery {
            TailOutput::Lines(piece) => self.record_chunk(&piece),
            TailOutput::Notice(TailNotice::LongLine { file, dropped, .. }) => {
                self.next_positions.entry(file).and_modify(|next| next.0 += dropped);
                self.notes.push(TailNotice::LongLine { file, line: 0, kept: 0, dropped });
            }
            TailOutput::Notice(note) => self.notes.push(note),
        }
    }

    fn record_chunk(&mut self, piece: &LineBatch) {
        assert!(!piece.bytes.is_empty() && piece.bytes.len() <= 1024 * 1024 + 64 * 1024, "{}", piece.bytes.len());
        if self.next_positions.contains_key(&piece.file) {
            // A copy continues where the original stopped, and may reuse the inode of a deleted file, so any file's
            // position is accepted.
            let position = (piece.offset, piece.first_line);
            assert!(
                position == (0, 1) || self.next_positions.values().any(|next| *next == position),
                "a jump within a file"
            );
        }
        let newlines = piece.bytes.iter().filter(|byte| **byte == b'\n').count() as u64;
        self.next_positions.insert(piece.file, (piece.offset + piece.bytes.len() as u64, piece.first_line + newlines));
        self.partial_lines += usize::from(!piece.bytes.ends_with(b"\n"));
        self.text.extend_from_slice(&piece.bytes);
    }

    /// Returns the delivered text as lines.
    pub(crate) fn lines(&self) -> Vec<String> {
        String::from_utf8_lossy(&self.text).lines().map(str::to_owned).collect()
    }

    /// Returns the number of notes that report lost data.
    pub(crate) fn gap_count(&self) -> usize {
        self.count_notes(|note| matches!(note, TailNotice::Gap { .. }))
    }

    /// Returns the number of notes that satisfy `predicate`.
    pub(crate) fn count_notes(&self, predicate: impl Fn(&TailNotice) -> bool) -> usize {
        self.notes.iter().filter(|note| predicate(note)).count()
    }
}

/// A temporary directory with a followed `error.log`, and a clock that only advances on request.
pub(crate) struct TailFixture {
    pub directory: TempDir,
    /// The followed path.
    pub path: PathBuf,
    pub tail: Tail,
    /// The time that is passed to each poll.
    pub now: Instant,
    pub received: Received,
    /// The lines written so far, all of which the follower must deliver in this order.
    pub expected: Vec<String>,
    line_count: usize,
}

impl TailFixture {
    /// Starts following `error.log`, which does not exist yet.
    pub(crate) fn new() -> Self {
        Self::in_subdirectory("")
    }

    /// Starts following `error.log` in `subdirectory`, which is not created.
    pub(crate) fn in_subdirectory(subdirectory: &str) -> Self {
        let directory = TempDir::new().expect("a folder");
        let path = directory.path().join(subdirectory).join("error.log");
        let tail = Tail::new(path.clone(), StartPosition::Beginning);
        let (received, expected) = (Received::default(), Vec::new());
        Self { directory, path, tail, now: Instant::now(), received, expected, line_count: 0 }
    }

    /// Generates `count` unique log lines and adds them to the expected lines. The caller must write them.
    pub(crate) fn next_lines(&mut self, count: usize) -> String {
        let mut text = String::new();
        for _ in 0..count {
            self.line_count += 1;
            let line =
                format!("2026-11-24  7:55:29 {} [Note] WSREP: line {}", self.line_count * 7919 % 1000, self.line_count);
            text.push_str(&line);
            text.push('\n');
            self.expected.push(line);
        }
        text
    }

    /// Writes `count` new expected lines through `writer`.
    pub(crate) fn write(&mut self, writer: &mut ServerLogWriter, count: usize) {
        let text = self.next_lines(count);
        writer.write(&text);
    }

    /// Polls the follower once and records what it delivers.
    pub(crate) fn poll(&mut self) {
        let Self { tail, now, received: got, .. } = self;
        tail.poll(*now, &mut |delivery| got.record(delivery));
    }

    /// Advances the clock without sleeping.
    pub(crate) fn advance_clock(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
    }

    /// Stops the follower and records what it still had buffered.
    pub(crate) fn finish(&mut self) {
        let next = Tail::new(self.path.clone(), StartPosition::Beginning);
        let tail = std::mem::replace(&mut self.tail, next);
        let Self { now, received: got, .. } = self;
        tail.finish(*now, &mut |delivery| got.record(delivery));
    }

    /// Simulates a restart: replaces the follower with one that resumes from its checkpoint, after a round trip through
    /// JSON. Returns the checkpoint.
    pub(crate) fn restart(&mut self) -> Checkpoint {
        let checkpoint = self.tail.checkpoint().expect("a file was read");
        let json = serde_json::to_string(&checkpoint).expect("JSON");
        let restored: Checkpoint = serde_json::from_str(&json).expect("a checkpoint");
        assert_eq!(restored, checkpoint);
        self.tail = Tail::new(self.path.clone(), StartPosition::Checkpoint(restored));
        checkpoint
    }

    /// Opens the followed path for appending, creating the file if necessary.
    pub(crate) fn open_writer(&self) -> ServerLogWriter {
        ServerLogWriter::new(&self.path)
    }

    /// Returns the path of `name` in the directory of the log.
    pub(crate) fn sibling(&self, name: &str) -> PathBuf {
        self.path.with_file_name(name)
    }

    /// Renames the log to `error.log.1` and increments the numbers of older rotated files. Does not create a new log.
    pub(crate) fn rotate_by_rename(&self) {
        for number in (1..20).rev() {
            for extension in ["", ".gz", ".zst", ".xz"] {
                let name = |number| self.sibling(&format!("error.log.{number}{extension}"));
                if name(number).exists() {
                    fs::rename(name(number), name(number + 1)).expect("renamed");
                }
            }
        }
        fs::rename(&self.path, self.sibling("error.log.1")).expect("renamed");
    }

    /// Copies the log to `error.log.1` and increments the numbers of older rotated files, as logrotate's `copytruncate`
    /// does. The caller truncates the log.
    pub(crate) fn rotate_by_copy(&self) {
        let original = self.sibling("kept");
        fs::rename(&self.path, &original).expect("renamed");
        fs::write(&self.path, "").expect("a file");
        self.rotate_by_rename();
        fs::remove_file(self.sibling("error.log.1")).expect("removed");
        fs::rename(&original, &self.path).expect("renamed back");
        fs::copy(&self.path, self.sibling("error.log.1")).expect("copied");
    }

    /// Truncates the log to zero bytes, keeping its inode.
    pub(crate) fn truncate(&self) {
        OpenOptions::new().write(true).open(&self.path).expect("a file").set_len(0).expect("truncated");
    }

    /// Replaces `error.log.NUMBER` with a compressed file. `extension` is `gz`, `zst` or `xz`.
    pub(crate) fn compress(&self, number: u32, extension: &str) {
        let plain = self.sibling(&format!("error.log.{number}"));
        compress(&plain, &self.sibling(&format!("error.log.{number}.{extension}")));
        fs::remove_file(plain).expect("removed");
    }

    /// Asserts that exactly the expected lines were delivered, in order. A failure shows only the first difference.
    pub(crate) fn assert_lines(&self) {
        let (lines, expected) = (self.received.lines(), &self.expected);
        let matching = lines.iter().zip(expected).take_while(|(line, expected)| line == expected).count();
        let counts = (lines.len(), expected.len());
        let after = |lines: &[String]| lines[matching..].iter().take(4).cloned().collect::<Vec<_>>();
        assert_eq!(after(&lines), after(expected), "after {matching} lines; {counts:?}; {:?}", self.received.notes);
    }

    /// Asserts the same as [`Self::assert_lines`], and also that no gap was reported and no partial line delivered.
    pub(crate) fn assert_lossless(&self) {
        self.assert_lines();
        assert_eq!((self.received.gap_count(), self.received.partial_lines), (0, 0), "{:?}", self.received.notes);
    }
}

/// Writes a compressed copy of `plain` in the format that the extension of `destination` names. Preserves the
/// modification time, as gzip, zstd and xz do.
pub(crate) fn compress(plain: &Path, destination: &Path) {
    let bytes = fs::read(plain).expect("a file");
    let compressed = match destination.extension().and_then(|extension| extension.to_str()) {
        Some("gz") => {
            let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            encoder.write_all(&bytes).expect("compressed");
            encoder.finish().expect("compressed")
        }
        Some("zst") => zstd::stream::encode_all(&bytes[..], 1).expect("compressed"),
        Some("xz") => {
            let mut encoder = liblzma::write::XzEncoder::new(Vec::new(), 1);
            encoder.write_all(&bytes).expect("compressed");
            encoder.finish().expect("compressed")
        }
        other => panic!("{other:?}"),
    };
    fs::write(destination, compressed).expect("written");
    let time = fs::metadata(plain).and_then(|metadata| metadata.modified()).expect("a time");
    File::options().write(true).open(destination).and_then(|file| file.set_modified(time)).expect("time set");
}

/// Acts as the server: keeps writing to the file it opened, even after a rename, until [`Self::flush_logs`] is called.
pub(crate) struct ServerLogWriter {
    path: PathBuf,
    file: File,
}

impl ServerLogWriter {
    /// Opens `path` for appending, creating the file if necessary.
    pub(crate) fn new(path: &Path) -> Self {
        Self { path: path.to_path_buf(), file: open(path) }
    }

    /// Appends `text` to the open file.
    pub(crate) fn write(&mut self, text: impl AsRef<[u8]>) {
        self.file.write_all(text.as_ref()).expect("written");
    }

    /// Reopens the path, as `FLUSH LOGS` does.
    pub(crate) fn flush_logs(&mut self) {
        self.file = open(&self.path);
    }
}

fn open(path: &Path) -> File {
    OpenOptions::new().create(true).append(true).open(path).expect("a file to write to")
}

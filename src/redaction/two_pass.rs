//! Reads a log twice and guarantees the same bytes both times, because text that was not scanned for secrets must never
//! be written.
//!
//! A log can be rotated, truncated or rewritten between the two passes. The second pass reuses the file descriptor of
//! the first, and verifies each block against a randomly keyed hash before it returns any byte of that block.

use std::fs::File;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io::{self, Read, Seek};
use std::path::{Path, PathBuf};

use galera_rca_input::{CompressionFormat, SourceError, is_archive_entry, open, open_file};

/// The size of the blocks that are hashed and verified.
const BLOCK_BYTES: usize = 1 << 20;

/// Limits the file descriptors that are held between the passes. Further logs are reopened by path, and the hashes
/// detect a replaced file.
const MAX_OPEN_FILES: usize = 200;

/// A log together with what is needed to verify a second pass over it.
pub(crate) struct TwoPassLog {
    pub path: PathBuf,
    /// The descriptor of the first pass, or `None` if the log must be reopened by path.
    file: Option<File>,
    /// The hash of each block from the first pass.
    hashes: Vec<u64>,
    hash_key: RandomState,
    /// The number of decompressed bytes that the first pass read.
    pub bytes: u64,
}

impl TwoPassLog {
    /// Opens a log, or uses `file` if it is given, and returns the reader for the first pass. `open_count` is the
    /// number of logs that are already held open.
    pub(crate) fn open(
        path: &Path,
        file: Option<File>,
        open_count: usize,
    ) -> Result<(Self, FirstPassReader), SourceError> {
        let io_error = |error: io::Error| SourceError::from_io(path, &error);
        let (kept_open, opened) = if is_archive_entry(path) {
            (None, open(path)?)
        } else {
            let file = file.map_or_else(|| galera_rca_input::roots::open(path), Ok).map_err(io_error)?;
            (if open_count < MAX_OPEN_FILES { file.try_clone().ok() } else { None }, open_file(file, path)?)
        };
        let hash_key = RandomState::new();
        let hasher = BlockHasher {
            hasher: hash_key.build_hasher(),
            block_len: 0,
            hashes: Vec::new(),
            hash_key: hash_key.clone(),
        };
        let log = Self { path: path.to_path_buf(), file: kept_open, hashes: Vec::new(), hash_key, bytes: 0 };
        let expected_bytes = opened.bytes_on_disk.filter(|_| opened.compression == CompressionFormat::Plain);
        Ok((log, FirstPassReader { reader: opened.reader, hasher, bytes: 0, expected_bytes }))
    }

    /// Records the length and block hashes of the completed first pass.
    pub(crate) fn finish_first_pass(&mut self, first_pass: FirstPassReader) {
        self.bytes = first_pass.bytes;
        self.hashes = first_pass.hasher.finish();
    }

    /// Returns a reader that yields the same bytes as the first pass, or fails before the first block that differs.
    pub(crate) fn second_pass(self) -> Result<SecondPassReader, SourceError> {
        let io_error = |error: io::Error| galera_rca_input::InputProblem::from_io(&self.path, &error);
        let opened = match self.file {
            Some(mut file) => {
                file.rewind().map_err(io_error)?;
                open_file(file, &self.path)?
            }
            None => open(&self.path)?,
        };
        let reader = opened.reader.take(self.bytes);
        Ok(SecondPassReader {
            reader,
            expected_hashes: self.hashes.into_iter(),
            hash_key: self.hash_key,
            block: Vec::new(),
            position: 0,
        })
    }
}

/// The reader for the first pass, which hashes the bytes as they are read.
pub(crate) struct FirstPassReader {
    reader: Box<dyn Read + Send>,
    hasher: BlockHasher,
    bytes: u64,
    /// The size of the log, if it is known in advance.
    pub expected_bytes: Option<u64>,
}

impl Read for FirstPassReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.reader.read(buffer)?;
        self.hasher.update(&buffer[..read]);
        self.bytes += read as u64;
        Ok(read)
    }
}

/// Hashes a stream of bytes in blocks of [`BLOCK_BYTES`].
struct BlockHasher {
    hasher: <RandomState as BuildHasher>::Hasher,
    /// How many bytes of the current block have been hashed.
    block_len: usize,
    hashes: Vec<u64>,
    hash_key: RandomState,
}

impl BlockHasher {
    fn update(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let (head, rest) = bytes.split_at(bytes.len().min(BLOCK_BYTES - self.block_len));
            self.hasher.write(head);
            self.block_len += head.len();
            bytes = rest;
            if self.block_len == BLOCK_BYTES {
                self.end_block();
            }
        }
    }

    fn end_block(&mut self) {
        self.hashes.push(self.hasher.finish());
        self.hasher = self.hash_key.build_hasher();
        self.block_len = 0;
    }

    fn finish(mut self) -> Vec<u64> {
        if self.block_len > 0 {
            self.end_block();
        }
        self.hashes
    }
}

/// The reader for the second pass, which returns only verified blocks.
pub(crate) struct SecondPassReader {
    reader: io::Take<Box<dyn Read + Send>>,
    expected_hashes: std::vec::IntoIter<u64>,
    hash_key: RandomState,
    block: Vec<u8>,
    position: usize,
}

impl SecondPassReader {
    /// Reads and verifies the next block. A file that ends early also fails the verification.
    fn next_block(&mut self) -> io::Result<()> {
        self.block.clear();
        self.position = 0;
        (&mut self.reader).take(BLOCK_BYTES as u64).read_to_end(&mut self.block)?;
        let mut hasher = BlockHasher {
            hasher: self.hash_key.build_hasher(),
            block_len: 0,
            hashes: Vec::new(),
            hash_key: self.hash_key.clone(),
        };
        hasher.update(&self.block);
        if hasher.finish().first().copied() != self.expected_hashes.next() {
            self.block.clear();
            return Err(io::Error::other("the file changed while it was being read"));
        }
        Ok(())
    }
}

impl Read for SecondPassReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position == self.block.len() {
            self.next_block()?;
        }
        let count = buffer.len().min(self.block.len() - self.position);
        buffer[..count].copy_from_slice(&self.block[self.position..self.position + count]);
        self.position += count;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_twice(path: &Path, open_count: usize, between_passes: impl FnOnce()) -> io::Result<Vec<u8>> {
        let (mut log, mut first_pass) = TwoPassLog::open(path, None, open_count).expect("a log");
        io::copy(&mut first_pass, &mut io::sink()).expect("read");
        log.finish_first_pass(first_pass);
        between_passes();
        let mut out = Vec::new();
        log.second_pass().expect("a log").read_to_end(&mut out).map(|_| out)
    }

    #[test]
    fn second_pass_returns_the_same_bytes_or_fails() {
        let directory = tempfile::tempdir().expect("create a temporary directory");
        let path = directory.path().join("error.log");
        let text = "a line of the first log\n".repeat(100_000);
        let write_log = |text: &str| std::fs::write(&path, text).expect("written");
        for open_count in [0, MAX_OPEN_FILES] {
            write_log(&text);
            let grown = text.clone() + "more";
            assert!(read_twice(&path, open_count, || write_log(&grown)).expect("the same") == text.as_bytes());
            write_log(&text);
            assert!(read_twice(&path, open_count, || write_log(&text.replace("first", "other"))).is_err());
            write_log(&text);
            assert!(read_twice(&path, open_count, || write_log("short")).is_err());
        }
        write_log(&text);
        let rotate = || {
            std::fs::rename(&path, directory.path().join("error.log.1")).expect("moved");
            write_log("another log\n");
        };
        assert!(read_twice(&path, 0, rotate).expect("the same") == text.as_bytes());
    }
}

//! Lists the rotated files of a followed log in the order they were written, and recognizes files that were seen
//! before.
//!
//! Names determine which files belong to the log. A file's identity is determined by its inode and content, because
//! rotation renames files during a scan and compression gives them new inodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, UNIX_EPOCH};

use super::delivery::{FileId, TailSink};
use super::lines::READ_BLOCK_BYTES;
use super::position::{FINGERPRINT_BYTES, FilePosition, HEAD_BYTES, ReadProgress, append_last_bytes, fingerprint_hash};
use super::reader::{open_regular, read_full};
use crate::content::CompressionFormat;
use crate::decoder;
use galera_rca_log::file_name::{LogName, without_compression};

/// Only this many rotated files, the newest ones, are inspected.
const MAX_ROTATED_FILES: usize = 1000;

/// Limits how often the directory is scanned when files are renamed during the scan.
const MAX_SCAN_ATTEMPTS: usize = 4;

/// A file that has grown is recognized by inode and head only if at least this many bytes of its head were known.
const MIN_DISTINCTIVE_BYTES: usize = 32;

/// Words appended to a log's name when it is moved aside, as in `error.log.bak`.
const ROTATION_SUFFIXES: &[&str] = &["old", "bak", "prev", "save", "orig"];

/// A file next to the followed log whose name suggests that it is a rotated file.
#[derive(Debug)]
pub(super) struct RotatedFile {
    pub(super) path: PathBuf,
    pub(super) file: FileId,
    /// The stored size in bytes at the time of the scan.
    pub(super) length: u64,
    /// The rotation number, or 0 if there is none.
    pub(super) number: u32,
    /// Whether the name follows a known rotation scheme, as opposed to merely starting with the log's name.
    pub(super) has_rotation_name: bool,
    pub(super) compression: CompressionFormat,
    /// The first [`HEAD_BYTES`] decompressed bytes, or the error that prevented reading them.
    pub(super) head: Result<Vec<u8>, HeadError>,
    modified: Option<Duration>,
}

/// The reason why the first bytes of a rotated file cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum HeadError {
    #[error(transparent)]
    Io(io::Error),
    /// The name ends in a compression suffix, but the content is in no supported format.
    #[error("uses an unsupported compression format")]
    UnsupportedCompression,
}

/// The ID and first bytes of a file, kept in order to recognize it in later scans.
#[derive(Debug, Clone)]
pub(super) struct FileSignature {
    pub(super) file: FileId,
    /// `None` if the file could not be read.
    pub(super) head: Option<Vec<u8>>,
}

impl FileSignature {
    pub(super) fn from_rotated(rotated: &RotatedFile) -> Self {
        Self { file: rotated.file, head: rotated.head.as_ref().ok().cloned() }
    }

    /// Returns whether `other` is the same file, possibly renamed, compressed or copied.
    pub(super) fn matches(&self, other: &RotatedFile) -> bool {
        let same_file = self.file == other.file;
        match (&self.head, &other.head) {
            (None, _) => same_file,
            (Some(known), Ok(head)) => {
                let grown = same_file && known.len() >= MIN_DISTINCTIVE_BYTES && head.starts_with(known);
                !known.is_empty() && (known == head || grown)
            }
            (Some(_), Err(_)) => false,
        }
    }
}

/// The rotated files of a followed log, oldest first.
#[derive(Debug)]
pub(super) struct RotatedFiles {
    pub(super) files: Vec<RotatedFile>,
    /// Whether there were more than [`MAX_ROTATED_FILES`] candidates.
    pub(super) exceeds_limit: bool,
    /// False if files were renamed, added or removed during every attempt, so that one may be missing from `files`.
    pub(super) is_stable: bool,
}

impl RotatedFiles {
    /// Scans the directory of `path` and, if `path` is a symbolic link, the directory of its target. A directory that
    /// cannot be listed counts as empty.
    pub(super) fn scan(path: &Path) -> Self {
        let mut tries = 1;
        loop {
            let listing = Self::scan_once(path);
            if listing.is_stable || tries == MAX_SCAN_ATTEMPTS {
                return listing;
            }
            tries += 1;
        }
    }

    fn scan_once(path: &Path) -> Self {
        let before = list_candidates(path);
        let mut newest: Vec<&RotationCandidate> = before.iter().collect();
        newest.sort_by_key(|candidate| Reverse(candidate.modified));
        newest.truncate(MAX_ROTATED_FILES);
        let mut files = BTreeMap::new();
        for rotated in newest.into_iter().filter_map(RotatedFile::inspect) {
            files.entry(rotated.file).or_insert(rotated);
        }
        let mut files: Vec<RotatedFile> = files.into_values().collect();
        files.sort_by(|a, b| a.age_key().cmp(&b.age_key()));
        let names = |candidates_found: &[RotationCandidate]| {
            candidates_found.iter().map(|candidate| (candidate.path.clone(), candidate.file)).collect::<Vec<_>>()
        };
        let is_stable = names(&before) == names(&list_candidates(path));
        Self { files, exceeds_limit: before.len() > MAX_ROTATED_FILES, is_stable }
    }

    /// Removes `file` and all newer files from the list. They were rotated while the directory was being scanned.
    pub(super) fn older_than(mut self, file: FileId) -> Self {
        if let Some(index) = self.files.iter().position(|rotated| rotated.file == file) {
            self.files.truncate(index);
        }
        self
    }

    /// Returns the signatures of the listed files, preceded by those in `earlier` that are no longer listed. The latter
    /// are kept because a file can be missed while it is being renamed.
    pub(super) fn signatures(&self, earlier: &[FileSignature]) -> Vec<FileSignature> {
        let is_gone = |record: &&FileSignature| self.files.iter().all(|rotated| rotated.file != record.file);
        let gone: Vec<&FileSignature> = earlier.iter().filter(is_gone).collect();
        let retained = gone[gone.len().saturating_sub(MAX_ROTATED_FILES)..].iter().copied().cloned();
        retained.chain(self.files.iter().map(FileSignature::from_rotated)).collect()
    }

    /// Finds the newest file that starts with `head` and matches the fingerprint of `position`. Returns its index and
    /// its decompressed bytes after that position.
    ///
    /// Returns `None` for a position at offset 0, which has no preceding bytes to identify a file by.
    pub(super) fn find_continuation(
        &self,
        position: &FilePosition,
        head: &[u8],
    ) -> Option<(usize, Box<dyn Read + Send>)> {
        let has_same_head = |rotated: &RotatedFile| rotated.head.as_ref().is_ok_and(|bytes| bytes.starts_with(head));
        let matching = self
            .files
            .iter()
            .enumerate()
            .rev()
            .filter(|(_, rotated)| rotated.has_rotation_name && has_same_head(rotated));
        matching
            .filter(|_| position.offset > 0)
            .find_map(|(index, rotated)| Some((index, rotated.open_after(position)?)))
    }

    /// Returns the non-empty rotated files that were modified at or after this Unix time, oldest first and without
    /// compressed duplicates.
    pub(super) fn modified_since(&self, time: Duration) -> impl Iterator<Item = &RotatedFile> {
        self.files.iter().filter(move |rotated| {
            rotated.has_rotation_name
                && rotated.length > 0
                && rotated.modified >= Some(time)
                && !self.has_original(rotated)
        })
    }

    /// Returns whether the uncompressed file of the same name also exists, as it does while compression is in progress.
    pub(super) fn has_original(&self, compressed: &RotatedFile) -> bool {
        let original = compressed.path.with_file_name(without_compression(&file_name_lossy(&compressed.path)));
        self.files.iter().any(|other| other.path == original && other.path != compressed.path)
    }
}

impl RotatedFile {
    /// Reads a candidate's metadata and head. Returns `None` if it no longer exists or is not a regular file.
    fn inspect(candidate: &RotationCandidate) -> Option<Self> {
        let (path, number, has_rotation_name) = (candidate.path.clone(), candidate.number, candidate.has_rotation_name);
        let metadata = fs::metadata(&path).ok().filter(fs::Metadata::is_file)?;
        let (metadata, compression, head) = match open_regular(&path) {
            Ok((file, metadata)) => {
                let (compression, head) = read_head(file, &path);
                (metadata, compression, head)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
            Err(error) => (metadata, CompressionFormat::Plain, Err(HeadError::Io(error))),
        };
        let modified = modified_time(&metadata);
        let (file, length) = (FileId::from_metadata(&metadata), metadata.len());
        Some(Self { path, file, length, number, has_rotation_name, compression, head, modified })
    }

    fn age_key(&self) -> (Option<Duration>, Reverse<u32>, &Path) {
        (self.modified, Reverse(self.number), &self.path)
    }

    /// Opens the file and returns its decompressed bytes.
    ///
    /// # Errors
    /// Fails if the file cannot be opened, or if a different file now has its name.
    pub(super) fn open_stream(&self) -> io::Result<Box<dyn Read + Send>> {
        self.open_stream_at(&self.path)
    }

    /// Like [`Self::open_stream`], for a file that has been renamed to `path`.
    pub(super) fn open_stream_at(&self, path: &Path) -> io::Result<Box<dyn Read + Send>> {
        let (file, metadata) = open_regular(path)?;
        if FileId::from_metadata(&metadata) != self.file {
            return Err(io::Error::new(io::ErrorKind::NotFound, "was renamed while being read"));
        }
        decoder::decode(self.compression, Box::new(file))
    }

    /// Returns the decompressed bytes after `position`, or `None` if the bytes before it do not match its fingerprint.
    fn open_after(&self, position: &FilePosition) -> Option<Box<dyn Read + Send>> {
        let mut stream = self.open_stream().ok()?;
        let mut last_bytes = Vec::with_capacity(2 * FINGERPRINT_BYTES);
        let mut buffer = vec![0; READ_BLOCK_BYTES];
        let mut remaining = position.offset;
        while remaining > 0 {
            let want = usize::try_from(remaining).unwrap_or(READ_BLOCK_BYTES).min(READ_BLOCK_BYTES);
            let count = read_full(&mut stream, &mut buffer[..want]).ok()?;
            if count < want {
                return None;
            }
            append_last_bytes(&mut last_bytes, &buffer[..count]);
            remaining -= count as u64;
        }
        (fingerprint_hash(&last_bytes) == position.fingerprint).then_some(stream)
    }
}

/// Returns the current path of `file` among the rotated files of the log at `path`. Another rename may invalidate it at
/// any time.
pub(super) fn find_current_path(path: &Path, file: FileId) -> Option<PathBuf> {
    list_candidates(path).into_iter().find(|candidate| candidate.file == file).map(|candidate| candidate.path)
}

/// Emits the rest of a stream. If the stream is damaged, its readable part is emitted before the error is returned.
pub(super) fn feed_stream(
    stream: &mut dyn Read,
    progress: &mut ReadProgress,
    now: Instant,
    sink: &mut TailSink,
) -> io::Result<()> {
    let mut buffer = vec![0; READ_BLOCK_BYTES];
    loop {
        match stream.read(&mut buffer) {
            Ok(0) => return Ok(()),
            Ok(count) => progress.push_block(&buffer[..count], now, sink),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
}

/// Detects a file's compression and reads its first decompressed bytes. An unsupported compression format is an error.
fn read_head(mut file: File, path: &Path) -> (CompressionFormat, Result<Vec<u8>, HeadError>) {
    let mut read_start = || -> io::Result<(CompressionFormat, Vec<u8>)> {
        let mut head = vec![0; HEAD_BYTES];
        let count = read_full(&mut file, &mut head)?;
        head.truncate(count);
        file.seek(SeekFrom::Start(0))?;
        Ok((CompressionFormat::detect(&head), head))
    };
    let (compression, head) = match read_start() {
        Ok(start) => start,
        Err(error) => return (CompressionFormat::Plain, Err(HeadError::Io(error))),
    };
    let name = file_name_lossy(path);
    if compression != CompressionFormat::Plain {
        let plain = decoder::decode(compression, Box::new(file)).and_then(|mut stream| {
            let mut head = vec![0; HEAD_BYTES];
            let count = read_full(&mut stream, &mut head)?;
            head.truncate(count);
            Ok(head)
        });
        return (compression, plain.map_err(HeadError::Io));
    }
    if without_compression(&name) != name {
        return (compression, Err(HeadError::UnsupportedCompression));
    }
    (compression, Ok(head))
}

/// A file whose name matches the log's name, before it has been opened.
#[derive(Debug)]
struct RotationCandidate {
    path: PathBuf,
    file: FileId,
    number: u32,
    has_rotation_name: bool,
    modified: Option<Duration>,
}

/// Returns the modification time of the directory that contains `path`, since the Unix epoch, or `None` if it is
/// unavailable.
pub(super) fn dir_modified_time(path: &Path) -> Option<Duration> {
    modified_time(&fs::metadata(parent_dir(path)).ok()?)
}

fn parent_dir(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn modified_time(metadata: &fs::Metadata) -> Option<Duration> {
    metadata.modified().ok()?.duration_since(UNIX_EPOCH).ok()
}

/// Returns the regular files whose names match the log's name, sorted by path.
fn list_candidates(path: &Path) -> Vec<RotationCandidate> {
    let mut by_path = BTreeMap::new();
    let mut log_paths = vec![path.to_path_buf()];
    // If the path is a symbolic link, also search for rotated files under the name of its target.
    log_paths.extend(
        fs::canonicalize(path).ok().filter(|_| fs::symlink_metadata(path).is_ok_and(|metadata| metadata.is_symlink())),
    );
    for log_path in log_paths {
        let Some(name) = log_path.file_name() else { continue };
        let name = name.to_string_lossy().into_owned();
        let Ok(entries) = fs::read_dir(parent_dir(&log_path)) else { continue };
        for entry in entries.flatten() {
            let Some((number, has_rotation_name)) = match_rotated_name(&name, &entry.file_name()) else { continue };
            let Ok(metadata) = fs::metadata(entry.path()) else { continue };
            if !metadata.is_file() || entry.path() == path {
                continue;
            }
            let (file, modified) = (FileId::from_metadata(&metadata), modified_time(&metadata));
            let candidate = RotationCandidate { path: entry.path(), file, number, has_rotation_name, modified };
            by_path.entry(entry.path()).or_insert(candidate);
        }
    }
    by_path.into_values().collect()
}

/// Matches the name `other` against the log's name. Returns the rotation number and whether the name follows a known
/// rotation scheme, or `None` for an unrelated name or the log itself.
fn match_rotated_name(log: &str, other: &OsString) -> Option<(u32, bool)> {
    let other = other.to_string_lossy();
    if other == log {
        return None;
    }
    let (log_name, name) = (LogName::parse(log), LogName::parse(&other));
    if log_name.base == name.base {
        return Some((name.number, true));
    }
    if let Some(infix_name) = name.as_infix_rotation()
        && infix_name.base == log_name.base
    {
        return Some((infix_name.number, true));
    }
    let rest = without_compression(&other).strip_prefix(log)?;
    let suffix = rest.trim_start_matches(['.', '-', '_', '~']);
    let is_numeric = suffix.bytes().all(|byte| byte.is_ascii_digit() || b"-_.:T".contains(&byte));
    let has_rotation_name = rest.len() > suffix.len() && is_numeric || ROTATION_SUFFIXES.contains(&suffix);
    let number = if suffix.len() <= 4 { suffix.parse().unwrap_or(0) } else { 0 };
    Some((number, has_rotation_name))
}

fn file_name_lossy(path: &Path) -> String {
    path.file_name().map_or(String::new(), |name| name.to_string_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotated_names_are_recognized() {
        let match_name = |log: &str, other: &str| match_rotated_name(log, &OsString::from(other));
        for (log, other, number) in [
            ("error.log", "error.log.1", 1),
            ("error.log", "error.log.2.gz", 2),
            ("error.log", "error.1.log", 1),
            ("error.log", "error.log-20241124", 0),
            ("error.log", "error-20241124.log", 0),
            ("error-20241123.log", "error-20241124.log", 0),
            ("error.log", "error.log.old", 1),
            ("node1", "node1.3", 3),
            ("node1", "node1.bak.xz", 0),
        ] {
            assert_eq!(match_name(log, other), Some((number, true)), "{log} {other}");
        }
        for (log, other) in [("error.log", "error.log.audit"), ("error.log", "error.log2"), ("node1", "node12")] {
            assert_eq!(match_name(log, other).map(|(_, by_name)| by_name), Some(false), "{log} {other}");
        }
        assert_eq!(match_name("error.log", "error.log"), None);
        assert_eq!(match_name("error.log", "slow.log.1"), None);
    }

    #[test]
    fn short_head_does_not_identify_a_grown_file() {
        let rotated = |inode, head: &[u8]| RotatedFile {
            path: PathBuf::from("error.log.1"),
            file: FileId { device: 1, inode },
            length: 0,
            number: 1,
            has_rotation_name: true,
            compression: CompressionFormat::Plain,
            head: Ok(head.to_vec()),
            modified: None,
        };
        let signature =
            |inode, head: &[u8]| FileSignature { file: FileId { device: 1, inode }, head: Some(head.to_vec()) };
        assert!(signature(1, b"2024-11-24").matches(&rotated(2, b"2024-11-24")), "a copy");
        assert!(!signature(1, b"2024-11-24").matches(&rotated(1, b"2024-11-24 one")), "a new file with an old inode");
        assert!(!signature(1, b"").matches(&rotated(1, b"")), "a new file with an old inode may still get lines");
        let long = [b'x'; HEAD_BYTES];
        assert!(signature(1, &long[..40]).matches(&rotated(1, &long)), "grown");
        assert!(!signature(1, &long[..40]).matches(&rotated(2, &long)));
        assert!(signature(1, &long).matches(&rotated(2, &long)), "renamed or compressed");
        assert!(
            FileSignature { file: FileId { device: 1, inode: 1 }, head: None }.matches(&rotated(1, b"now readable"))
        );
    }
}

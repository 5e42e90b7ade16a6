//! Removes logs that are copies of another log under a different name, so that no event is counted twice. Backups and
//! support archives often contain such copies.
//!
//! A copy equals its original or a prefix of it. It is detected by comparing the first bytes of both files and the last
//! bytes of the shorter one. Only a compressed file that starts like another log has to be read to its end.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::fs::File;
use std::hash::{DefaultHasher, Hasher as _};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use super::content::CompressionFormat;
use super::directory::file_name;
use super::open::open;
use super::problem::InputProblem;
use super::rotation_group::LogFile;
use galera_rca_log::file_name::LogName;

/// Shorter logs never count as copies. Excerpts from different nodes can be identical, because nodes print the same
/// lines and timestamps may lack fractions of a second.
const MIN_DUPLICATE_BYTES: usize = 8192;

/// Number of bytes compared at the end of the shorter log.
const SUFFIX_BYTES: usize = 4096;

/// Limits how many logs with a common start are tried as originals. Logs of cloned hosts start alike and differ later.
const MAX_ORIGINALS_PER_GROUP: usize = 8;

/// Returns hashes of the first 8, 16, 32, … KiB. Two logs with the same start share all hashes of the shorter one.
pub(super) fn prefix_hashes(bytes: &[u8]) -> Vec<u64> {
    let mut hasher = DefaultHasher::new();
    let mut hashed = 0;
    let lengths = std::iter::successors(Some(MIN_DUPLICATE_BYTES), |length| Some(length * 2));
    let hash = |length| {
        hasher.write(&bytes[hashed..length]);
        hashed = length;
        hasher.finish()
    };
    lengths.take_while(|length| *length <= bytes.len()).map(hash).collect()
}

/// Returns the files that are not copies of another file, and adds a problem for each copy. The longest file is kept.
pub(super) fn remove_duplicates(files: Vec<LogFile>, problems: &mut Vec<InputProblem>) -> Vec<LogFile> {
    let mut copies = BTreeSet::new();
    for group in group_by_prefix(&files) {
        let mut candidates: Vec<DuplicateCandidate> =
            group.into_iter().filter_map(|index| DuplicateCandidate::new(index, &files[index])).collect();
        candidates.sort_by_key(|candidate| {
            let LogFile { path, node, .. } = &files[candidate.index];
            (Reverse(candidate.length), node.is_none(), path.as_os_str().len(), path)
        });
        for _ in 0..MAX_ORIGINALS_PER_GROUP {
            if candidates.len() < 2 {
                break;
            }
            let original = candidates.remove(0);
            let original_file = &files[original.index];
            let duplicates = original.find_copies(
                original_file,
                candidates.iter().filter(|candidate| may_be_copy(&files[candidate.index], original_file)),
            );
            candidates.retain(|candidate| !duplicates.contains(&candidate.index));
            let to_problem = |index: &usize| InputProblem::DuplicateContent {
                path: files[*index].path.clone(),
                of: original_file.path.clone(),
            };
            problems.extend(duplicates.iter().map(to_problem));
            copies.extend(duplicates);
        }
    }
    files.into_iter().enumerate().filter(|(index, _)| !copies.contains(index)).map(|(_, file)| file).collect()
}

/// Returns `false` if the user assigned `file` to a different node than `original`, or if their names differ only by
/// compression. The latter case is handled when rotated files are grouped.
fn may_be_copy(file: &LogFile, original: &LogFile) -> bool {
    let name = |file: &LogFile| (file.path.parent().map(Path::to_path_buf), LogName::parse(&file_name(&file.path)));
    (file.node.is_none() || file.node == original.node) && name(file) != name(original)
}

/// Returns groups of two or more indexes into `files` whose prefix hashes agree.
fn group_by_prefix(files: &[LogFile]) -> Vec<Vec<usize>> {
    let mut groups: Vec<Vec<usize>> = Vec::new();
    let mut group_by_hash: HashMap<u64, usize> = HashMap::new();
    let mut longest_first: Vec<usize> =
        (0..files.len()).filter(|&index| !files[index].prefix_hashes.is_empty()).collect();
    longest_first.sort_by_key(|&index| Reverse(files[index].prefix_hashes.len()));
    for index in longest_first {
        let hashes = &files[index].prefix_hashes;
        let group = hashes.last().and_then(|last| group_by_hash.get(last)).copied().unwrap_or(groups.len());
        if group == groups.len() {
            groups.push(Vec::new());
            hashes.iter().for_each(|hash| _ = group_by_hash.entry(*hash).or_insert(group));
        }
        groups[group].push(index);
    }
    groups.retain(|group| group.len() > 1);
    groups
}

/// The decompressed length and last bytes of a log, which suffice to recognize it as a copy.
struct DuplicateCandidate {
    /// Index into the list of log files.
    index: usize,
    length: u64,
    suffix: Vec<u8>,
}

impl DuplicateCandidate {
    fn new(index: usize, file: &LogFile) -> Option<Self> {
        let mut reader = SuffixReader::open_path(&file.path).ok()?;
        let suffix = reader.read_before(u64::MAX).ok()?;
        Some(Self { index, length: reader.length(), suffix })
    }

    /// Returns the indexes of the candidates that equal this log or a prefix of it. No candidate may be longer than
    /// this log.
    fn find_copies<'t>(&self, file: &LogFile, candidates: impl Iterator<Item = &'t Self>) -> Vec<usize> {
        let mut copies = Vec::new();
        let mut shorter = Vec::new();
        for candidate in candidates {
            if candidate.length != self.length {
                shorter.push(candidate);
            } else if candidate.suffix == self.suffix {
                copies.push(candidate.index);
            }
        }
        shorter.sort_by_key(|candidate| candidate.length);
        let Ok(mut reader) = SuffixReader::open_path(&file.path) else { return copies };
        for candidate in shorter {
            if reader.read_before(candidate.length).is_ok_and(|suffix| suffix == candidate.suffix) {
                copies.push(candidate.index);
            }
        }
        copies
    }
}

/// Reads the bytes that precede given offsets in a decompressed log. Offsets must be requested in ascending order.
enum SuffixReader {
    Plain { file: File, length: u64 },
    Compressed { reader: Box<dyn io::Read + Send>, length: u64, suffix: Vec<u8> },
}

impl SuffixReader {
    fn open_path(path: &Path) -> io::Result<Self> {
        let opened = open(path).map_err(io::Error::other)?;
        if opened.compression != CompressionFormat::Plain || opened.bytes_on_disk.is_none() {
            return Ok(Self::Compressed { reader: opened.reader, length: 0, suffix: Vec::new() });
        }
        let file = super::roots::open(path)?;
        let length = file.metadata()?.len();
        Ok(Self::Plain { file, length })
    }

    /// Returns the file size, or for a compressed log the number of bytes decompressed so far.
    fn length(&self) -> u64 {
        match self {
            Self::Plain { length, .. } | Self::Compressed { length, .. } => *length,
        }
    }

    /// Returns up to [`SUFFIX_BYTES`] bytes that end at `offset`, or at the end of the log if that comes first.
    fn read_before(&mut self, offset: u64) -> io::Result<Vec<u8>> {
        match self {
            Self::Plain { file, length } => {
                let offset = offset.min(*length);
                let start = offset.saturating_sub(SUFFIX_BYTES as u64);
                file.seek(SeekFrom::Start(start))?;
                let mut suffix = Vec::new();
                file.take(offset - start).read_to_end(&mut suffix)?;
                Ok(suffix)
            }
            Self::Compressed { reader, length, suffix } => {
                let mut buffer = vec![0; 64 << 10];
                while *length < offset {
                    let read_len = usize::try_from(offset - *length).unwrap_or(usize::MAX).min(buffer.len());
                    // Treat damaged data as the end of the log, as the analysis does.
                    let Ok(read @ 1..) = reader.read(&mut buffer[..read_len]) else { break };
                    *length += read as u64;
                    suffix.extend_from_slice(&buffer[..read]);
                    suffix.drain(..suffix.len().saturating_sub(SUFFIX_BYTES));
                }
                Ok(suffix.clone())
            }
        }
    }
}

//! A process-wide index that maps the path of an archive entry to its position, and opens the entry for reading.
//!
//! A compressed archive can only be read from its start. To avoid decompressing it again for each entry, small entries
//! are cached in memory, and the others are copied to a temporary file. For those that fit in neither, the most recently
//! used stream stays open so that a later entry can continue from it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Cursor, Read, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use flate2::CrcReader;
use flate2::read::DeflateDecoder;

use super::spill::SpilledEntry;
use crate::content::CompressionFormat;
use crate::decoder::{ByteStream, decode};

/// Limits the total size of cached entries. The last third is reserved for small entries, of which there are many.
const MAX_CACHE_BYTES: usize = 12 << 20;
/// Entries up to this size may use the reserved last third of the cache.
const MAX_SMALL_ENTRY_BYTES: usize = 32 << 10;

/// The location of one file inside an archive.
#[derive(Clone)]
pub(super) struct ArchiveMember {
    pub(super) archive: PathBuf,
    /// Offset of the entry's data in the decompressed archive, in bytes.
    pub(super) offset: u64,
    /// Number of bytes that the entry occupies in the archive.
    pub(super) length: u64,
    /// `None` for an entry of a tar archive.
    pub(super) zip_info: Option<ZipEntryInfo>,
    /// Limits the decompressed size if the entry is itself a compressed file, to guard against decompression bombs.
    pub(super) max_decompressed_bytes: u64,
}

/// Metadata of an entry from the central directory of a zip archive.
#[derive(Clone, Copy)]
pub(super) struct ZipEntryInfo {
    pub(super) is_deflated: bool,
    /// Uncompressed size in bytes.
    pub(super) size: u64,
    pub(super) crc: u32,
}

/// The registered entries of all archives, keyed by their paths.
struct ArchiveIndex {
    members: BTreeMap<PathBuf, ArchiveMember>,
    /// The complete contents of those entries that fit in memory.
    cache: BTreeMap<PathBuf, Arc<[u8]>>,
    cached_bytes: usize,
    /// The copies of other entries in the temporary file.
    spilled: BTreeMap<PathBuf, SpilledEntry>,
    /// The most recently used tar stream, kept open for reuse.
    idle_cursor: Option<TarCursor>,
}

fn lock_index() -> MutexGuard<'static, ArchiveIndex> {
    static INDEX: Mutex<ArchiveIndex> = Mutex::new(ArchiveIndex {
        members: BTreeMap::new(),
        cache: BTreeMap::new(),
        cached_bytes: 0,
        spilled: BTreeMap::new(),
        idle_cursor: None,
    });
    INDEX.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds an entry to the index, and caches `contents` if they are given and fit. As with `tar`, a later entry replaces
/// an earlier one of the same name.
pub(super) fn register_entry(path: &Path, member: ArchiveMember, contents: Option<Arc<[u8]>>) {
    let mut index = lock_index();
    index.members.insert(path.to_path_buf(), member);
    index.cache.remove(path);
    index.spilled.remove(path);
    let cache_limit =
        |length: usize| if length <= MAX_SMALL_ENTRY_BYTES { MAX_CACHE_BYTES } else { MAX_CACHE_BYTES / 3 * 2 };
    if let Some(bytes) = contents.filter(|bytes| index.cached_bytes + bytes.len() <= cache_limit(bytes.len())) {
        index.cached_bytes += bytes.len();
        index.cache.insert(path.to_path_buf(), bytes);
    }
}

/// Copies a registered entry of `length` bytes to the temporary file, unless it is cached.
pub(super) fn spill_entry(path: &Path, contents: impl Read, length: u64) -> io::Result<()> {
    if uncached_entry_position(path).is_some()
        && let Some(copy) = SpilledEntry::copy(contents, length)?
    {
        lock_index().spilled.insert(path.to_path_buf(), copy);
    }
    Ok(())
}

/// Returns whether `path` names an indexed entry of an archive that has been scanned.
pub fn is_archive_entry(path: &Path) -> bool {
    lock_index().members.contains_key(path)
}

/// Returns the archive path and byte offset of an entry, so that callers can read entries in archive order, which is
/// much cheaper. Returns `None` for cached entries and for ordinary files.
pub fn uncached_entry_position(path: &Path) -> Option<(PathBuf, u64)> {
    let index = lock_index();
    let member = index.members.get(path).filter(|_| !index.cache.contains_key(path))?;
    Some((member.archive.clone(), member.offset))
}

/// Returns the maximum number of bytes that an entry may decompress to, or `None` if `path` is not an archive entry.
pub(crate) fn decompression_limit(path: &Path) -> Option<u64> {
    lock_index().members.get(path).map(|member| member.max_decompressed_bytes)
}

/// Opens a file or an archive entry without decompressing its contents: a `.gz` entry yields gzip data.
pub(crate) fn open_raw(path: &Path) -> io::Result<ByteStream> {
    let lookup = {
        let index = lock_index();
        if let Some(copy) = index.spilled.get(path) {
            return Ok(Box::new(copy.clone()));
        }
        (index.cache.get(path).cloned(), index.members.get(path).cloned())
    };
    match lookup {
        (Some(bytes), _) => Ok(Box::new(Cursor::new(bytes))),
        (None, Some(member)) => member.open(),
        (None, None) => Ok(Box::new(crate::roots::open(path)?)),
    }
}

/// Opens an archive at its start and removes its outer compression. Also returns the detected compression format.
pub(super) fn open_decompressed(path: &Path) -> io::Result<(ByteStream, CompressionFormat)> {
    let mut raw = BufReader::new(open_raw(path)?);
    let content = CompressionFormat::detect(raw.fill_buf()?);
    Ok((decode(content, Box::new(raw))?, content))
}

impl ArchiveMember {
    /// Opens the entry's data. Zip entries are inflated and checked against their CRC.
    pub(super) fn open(&self) -> io::Result<ByteStream> {
        let Some(ZipEntryInfo { is_deflated, size, crc }) = self.zip_info else {
            return Ok(Box::new(TarEntryReader {
                cursor: Some(TarCursor::open_at(&self.archive, self.offset)?),
                remaining_bytes: self.length,
            }));
        };
        let raw = open_file_at(&self.archive, self.offset)?.take(self.length);
        let plain: ByteStream = if is_deflated { Box::new(DeflateDecoder::new(raw).take(size)) } else { Box::new(raw) };
        Ok(Box::new(CrcCheckedReader { reader: CrcReader::new(plain), expected_crc: Some(crc) }))
    }
}

fn open_file_at(path: &Path, offset: u64) -> io::Result<File> {
    let mut file = crate::roots::open(path)?;
    file.seek(SeekFrom::Start(offset))?;
    Ok(file)
}

/// A decompressed tar stream together with its current offset.
struct TarCursor {
    archive: PathBuf,
    offset: u64,
    stream: ByteStream,
}

impl TarCursor {
    /// Returns a cursor at `offset`, reusing the idle cursor if it is in the same archive and not past that offset.
    fn open_at(archive: &Path, offset: u64) -> io::Result<Self> {
        // Leave the cursor of an enclosing archive in place, because it is needed to reach this archive. Drop any other
        // unusable cursor before opening a new one, because a decompression dictionary is large.
        let idle =
            lock_index().idle_cursor.take_if(|last| last.archive == archive || !archive.starts_with(&last.archive));
        let (position, mut stream): (u64, ByteStream) =
            match idle.filter(|last| last.archive == archive && last.offset <= offset) {
                Some(last) => (last.offset, last.stream),
                None => match open_decompressed(archive)? {
                    (_, CompressionFormat::Plain) if !is_archive_entry(archive) => {
                        (offset, Box::new(open_file_at(archive, offset)?))
                    }
                    (stream, _) => (0, stream),
                },
            };
        io::copy(&mut stream.by_ref().take(offset - position), &mut io::sink())?;
        Ok(Self { archive: archive.to_path_buf(), offset, stream })
    }
}

/// Reads one tar entry, and hands its cursor back to the index when dropped.
struct TarEntryReader {
    cursor: Option<TarCursor>,
    remaining_bytes: u64,
}

impl Read for TarEntryReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(cursor) = self.cursor.as_mut().filter(|_| self.remaining_bytes > 0 && !buffer.is_empty()) else {
            return Ok(0);
        };
        let count = cursor.stream.by_ref().take(self.remaining_bytes).read(buffer)?;
        (cursor.offset, self.remaining_bytes) = (cursor.offset + count as u64, self.remaining_bytes - count as u64);
        if count == 0 {
            self.cursor = None;
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the archive is truncated in this entry"));
        }
        Ok(count)
    }
}

impl Drop for TarEntryReader {
    fn drop(&mut self) {
        // The previous cursor may own a reader of an enclosing archive, whose `drop` locks the index. It must therefore
        // be dropped after the lock is released.
        let previous = std::mem::replace(&mut lock_index().idle_cursor, self.cursor.take());
        drop(previous);
    }
}

/// Reads a zip entry, and returns an error at its end if the CRC does not match.
struct CrcCheckedReader {
    reader: CrcReader<ByteStream>,
    expected_crc: Option<u32>,
}

impl Read for CrcCheckedReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.reader.read(buffer)?;
        if count == 0
            && !buffer.is_empty()
            && self.expected_crc.take().is_some_and(|crc| crc != self.reader.crc().sum())
        {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "its size or checksum does not match the archive index",
            ));
        }
        Ok(count)
    }
}

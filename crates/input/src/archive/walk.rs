//! Scans a tar or zip archive once, including nested archives, and indexes the entries that a visitor accepts.
//!
//! Archives are untrusted: names and sizes are checked against limits before they are used, and links and devices are
//! skipped. Errors are collected as problems, and the entries found before an error remain usable.

use std::cell::Cell;
use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use galera_rca_node::kind::MAX_SMALL_FILE_BYTES;
use galera_rca_node::layout::should_sniff;
use rawzip::{CompressionMethod, ZipArchive};

use super::index::{self, ArchiveMember, ZipEntryInfo};
use crate::collection::MAX_NODE_FILES;
use crate::content::CompressionFormat;
use crate::decoder::ByteStream;
use crate::problem::{InputProblem, display_path};
use galera_rca_log::file_name::{strip_suffix_ignore_case, without_compression};

/// Entries with a longer name are rejected.
const MAX_NAME_BYTES: usize = 1024;

/// Limits the bytes between two tar entries. They hold long names and attributes, which the tar reader loads into
/// memory.
const MAX_HEADER_BYTES: u64 = 1 << 20;

/// Rejected entries are listed individually only until the archive has this many problems.
const MAX_REPORTED_REJECTIONS: usize = 10;

/// Limits how deeply tar archives may be nested. An archive with one inner archive per host is common.
const MAX_NESTING_DEPTH: usize = 2;

/// The unpacked size allowed for every archive, however small. The mostly empty files of a data directory need this
/// much.
const BASE_BUDGET_BYTES: u64 = 4 << 30;
/// Each byte of the archive allows this many more unpacked bytes. Logs compress about 20:1, or 1000:1 if one line
/// repeats.
const MAX_COMPRESSION_RATIO: u64 = 2000;

/// Number of bytes read from a large entry to classify it. This is enough even if the entry is compressed.
const SAMPLE_BYTES: u64 = 256 << 10;

/// Receives the name and raw bytes of an entry (only the start of a large one), and returns whether to index it.
type EntryVisitor<'a> = &'a mut dyn FnMut(&str, ByteStream) -> bool;

enum ArchiveFormat {
    Tar,
    Zip,
}

/// Returns whether the file is a zip archive or a possibly compressed tar archive, judging by its content.
pub fn is_archive(path: &Path) -> bool {
    path.is_file() && detect_format(path).is_some()
}

/// Returns whether the name has an archive extension. Inside a directory or archive, only such files are tried as
/// archives.
pub(crate) fn has_archive_name(name: &str) -> bool {
    [".tar", ".tgz", ".txz", ".zip"]
        .iter()
        .any(|ending| strip_suffix_ignore_case(without_compression(name), ending).is_some())
}

fn detect_format(path: &Path) -> Option<ArchiveFormat> {
    let mut head = [0; 262];
    let mut stream = index::open_decompressed(path).ok()?.0;
    stream.read_exact(&mut head[..4]).ok()?;
    if head.starts_with(b"PK\x03\x04") {
        return Some(ArchiveFormat::Zip);
    }
    stream.read_exact(&mut head[4..]).ok()?;
    // Text could contain `ustar` at this offset, but not the zero bytes that pad the fields of a tar header.
    (head.ends_with(b"ustar") && head.contains(&0)).then_some(ArchiveFormat::Tar)
}

/// Calls `visit` for each entry that may be relevant, and indexes the entries it accepts. Returns the number of skipped
/// entries and the problems found.
pub(crate) fn walk(path: &Path, visit: EntryVisitor<'_>) -> (u64, Vec<InputProblem>) {
    let size = path.metadata().map_or(0, |metadata| metadata.len());
    let budget_bytes = size.saturating_mul(MAX_COMPRESSION_RATIO).saturating_add(BASE_BUDGET_BYTES);
    let mut walker = ArchiveWalker {
        root: path,
        visit,
        budget_bytes,
        indexed: 0,
        skipped: 0,
        nested_archives: Vec::new(),
        problems: Vec::new(),
    };
    walker.walk_archive(path, 0);
    (walker.skipped, walker.problems)
}

struct ArchiveWalker<'a, 'v> {
    /// The outermost archive. Entry names are relative to it.
    root: &'a Path,
    visit: EntryVisitor<'v>,
    /// Unpacked bytes still allowed for the remaining entries.
    budget_bytes: u64,
    indexed: usize,
    skipped: u64,
    /// Archives found inside the current one. They are scanned after it.
    nested_archives: Vec<PathBuf>,
    problems: Vec<InputProblem>,
}

impl ArchiveWalker<'_, '_> {
    fn walk_archive(&mut self, path: &Path, depth: usize) {
        let result = match detect_format(path) {
            Some(ArchiveFormat::Tar) if depth <= MAX_NESTING_DEPTH => self.walk_tar(path),
            Some(ArchiveFormat::Zip) if depth == 0 => self.walk_zip(path),
            _ => Err(io::Error::other("nested archives cannot be opened; extract it first")),
        };
        self.problems.extend(result.err().map(|error| InputProblem::from_io(path, &error)));
        for nested in std::mem::take(&mut self.nested_archives) {
            self.walk_archive(&nested, depth + 1);
        }
    }

    fn walk_tar(&mut self, path: &Path) -> io::Result<()> {
        let limit = Cell::new(MAX_HEADER_BYTES);
        let (stream, compression) = index::open_decompressed(path)?;
        let is_seekable = compression == CompressionFormat::Plain && path == self.root;
        let mut archive = tar::Archive::new(OffsetLimitedReader { stream, offset: 0, limit: &limit });
        let mut end = 0;
        for entry in archive.entries()? {
            let mut entry = entry?;
            let (name, kind) = (entry.path_bytes().into_owned(), entry.header().entry_type());
            let offset = entry.raw_file_position();
            let length = if kind.is_gnu_sparse() { entry.header().entry_size()? } else { entry.size() };
            self.charge_budget(&name, length.saturating_add(offset.saturating_sub(end)))?;
            end = offset + length;
            limit.set(end + MAX_HEADER_BYTES);
            if kind.is_gnu_sparse() && (name.ends_with(b".log") || name.ends_with(b".err")) {
                self.reject_entry(path, &name, "it is a sparse file; create the archive without --sparse");
            } else if kind.is_file() {
                let member = ArchiveMember {
                    archive: path.to_path_buf(),
                    offset,
                    length,
                    zip_info: None,
                    max_decompressed_bytes: self.budget_bytes,
                };
                self.visit_entry(&name, member, &mut entry, is_seekable)?;
            }
        }
        // Read on to the end, because the compression format's checksum comes after the last entry.
        io::copy(&mut archive.into_inner().stream.take(MAX_HEADER_BYTES), &mut io::sink()).map(drop)
    }

    fn walk_zip(&mut self, path: &Path) -> io::Result<()> {
        let mut buffer = vec![0; rawzip::RECOMMENDED_BUFFER_SIZE];
        let archive = ZipArchive::from_file(crate::roots::open(path)?, &mut buffer).map_err(io::Error::other)?;
        let mut entries = archive.entries(&mut buffer);
        while let Some(entry) = entries.next_entry().map_err(io::Error::other)? {
            // Some Windows programs write backslashes as path separators.
            let name: Vec<u8> =
                entry.file_path().as_bytes().iter().map(|&c| if c == b'\\' { b'/' } else { c }).collect();
            let (size, length) = (entry.uncompressed_size_hint(), entry.compressed_size_hint());
            let is_deflated = entry.compression_method() == CompressionMethod::DEFLATE;
            self.charge_budget(&name, size.max(length))?;
            if entry.flags().is_encrypted() || !(is_deflated || entry.compression_method() == CompressionMethod::STORE)
            {
                self.reject_entry(
                    path,
                    &name,
                    "it is encrypted or uses an unsupported compression method; extract the archive with unzip",
                );
            } else if !name.ends_with(b"/") && !entry.mode().is_symlink() {
                let offset = archive.get_entry(entry.wayfinder()).map_err(io::Error::other)?.compressed_data_range().0;
                let zip_info = Some(ZipEntryInfo { is_deflated, size, crc: entry.crc32() });
                let member = ArchiveMember {
                    archive: path.to_path_buf(),
                    offset,
                    length,
                    zip_info,
                    max_decompressed_bytes: self.budget_bytes,
                };
                let mut bytes = member.open()?;
                if let Err(error) = self.visit_entry(&name, member, &mut bytes, true) {
                    self.reject_entry(path, &name, &error.to_string());
                }
            }
        }
        Ok(())
    }

    /// Offers one entry to the visitor and indexes it if accepted. A nested archive is indexed and queued for scanning.
    /// `is_seekable` says whether the entry can be opened without reading those before it.
    fn visit_entry(
        &mut self,
        name: &[u8],
        member: ArchiveMember,
        bytes: &mut dyn Read,
        is_seekable: bool,
    ) -> io::Result<()> {
        let Some(path) = normalize_name(name).map(|normalized| member.archive.join(normalized)) else {
            self.reject_entry(
                &member.archive,
                name,
                "its path points outside the archive, is too long or contains hidden characters",
            );
            return Ok(());
        };
        let name = path.trim_prefix(self.root).to_string_lossy();
        if !should_sniff(&name) {
            self.skipped += 1;
            return Ok(());
        }
        let size = member.zip_info.map_or(member.length, |zipped| zipped.size);
        let mut head = Vec::new();
        let read_result = bytes
            .take(if size <= MAX_SMALL_FILE_BYTES as u64 { size + 1 } else { SAMPLE_BYTES })
            .read_to_end(&mut head);
        let head: Arc<[u8]> = head.into();
        if has_archive_name(&name) {
            self.nested_archives.push(path.clone());
        } else if !(self.visit)(&name, Box::new(Cursor::new(head.clone()))) {
            self.skipped += 1;
            return read_result.map(drop);
        }
        self.indexed += 1;
        index::register_entry(&path, member, (head.len() as u64 == size).then(|| head.clone()));
        read_result?;
        if is_seekable { Ok(()) } else { index::spill_entry(&path, Cursor::new(head).chain(bytes), size) }
    }

    /// Deducts an entry's size from the budget, and fails if the size or entry limit is exceeded. That ends the scan,
    /// because skipping an entry takes as long as reading it.
    fn charge_budget(&mut self, name: &[u8], bytes: u64) -> io::Result<()> {
        let refused = |reason: String| {
            io::Error::other(format!("{} and all later entries were skipped: {reason}", display_name(name)))
        };
        if self.indexed > MAX_NODE_FILES {
            return Err(refused(format!("the archive contains more than {MAX_NODE_FILES} logs and node files")));
        }
        let too_large =
            || refused(format!("another {bytes} bytes would exceed the expansion limit for an archive of this size"));
        self.budget_bytes = self.budget_bytes.checked_sub(bytes).ok_or_else(too_large)?;
        Ok(())
    }

    fn reject_entry(&mut self, archive: &Path, name: &[u8], why: &str) {
        if self.problems.len() < MAX_REPORTED_REJECTIONS {
            let (path, entry, why) = (archive.to_path_buf(), display_name(name), why.to_owned());
            self.problems.push(InputProblem::RefusedEntry { path, entry, why });
        }
    }
}

/// Removes empty and `.` components from an entry name. Returns `None` if the name is empty, absolute or too long, or
/// contains `..` or control characters.
fn normalize_name(name: &[u8]) -> Option<String> {
    let name = String::from_utf8_lossy(name);
    let parts: Vec<&str> = name.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
    let escapes_archive = name.starts_with('/') || parts.contains(&"..") || parts.is_empty();
    (!escapes_archive && name.len() <= MAX_NAME_BYTES && !name.contains(char::is_control)).then(|| parts.join("/"))
}

/// Formats the first 200 bytes of an entry name for a message.
fn display_name(name: &[u8]) -> String {
    display_path(Path::new(&*String::from_utf8_lossy(&name[..name.len().min(200)])))
}

/// A reader that fails once it has passed the offset `limit`. The caller advances the limit for each tar entry.
struct OffsetLimitedReader<'a> {
    stream: ByteStream,
    offset: u64,
    limit: &'a Cell<u64>,
}

impl Read for OffsetLimitedReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.offset > self.limit.get() {
            return Err(io::Error::other(
                "the remaining entries were skipped: an entry's name or attributes exceed 1 MiB",
            ));
        }
        let count = self.stream.read(buffer)?;
        self.offset += count as u64;
        Ok(count)
    }
}

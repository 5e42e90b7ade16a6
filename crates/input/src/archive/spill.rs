//! Keeps the entries of compressed archives in one unnamed temporary file, so that each archive is decompressed only once.
//!
//! An entry that exceeds the limit or cannot be written has no copy, and is read from its archive again.

use std::fs::File;
use std::io::{self, Read, Seek as _, SeekFrom, Write as _};
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Limits the size of the file, because the temporary directory may be in memory or on a server's volume.
#[cfg(not(target_family = "wasm"))]
const MAX_SPILL_BYTES: u64 = 1 << 30;

/// The temporary file, which is created on first use.
struct SpillFile {
    file: Option<File>,
    /// The bytes that have been assigned to entries.
    #[cfg_attr(target_family = "wasm", expect(dead_code))]
    reserved_bytes: u64,
}

fn lock_spill() -> MutexGuard<'static, SpillFile> {
    static SPILL: Mutex<SpillFile> = Mutex::new(SpillFile { file: None, reserved_bytes: 0 });
    SPILL.lock().unwrap_or_else(PoisonError::into_inner)
}

impl SpillFile {
    /// Assigns `length` bytes to an entry. They may take at most half of the free space, which others need too.
    #[cfg(not(target_family = "wasm"))]
    fn reserve(&mut self, length: u64) -> Option<Range<u64>> {
        self.file = self.file.take().or_else(|| tempfile::tempfile().ok());
        let volume = rustix::fs::fstatvfs(self.file.as_ref()?).ok()?;
        let free_after = volume.f_bavail.saturating_mul(volume.f_frsize).checked_sub(length)?;
        let range = self.reserved_bytes..self.reserved_bytes.checked_add(length)?;
        // Exceeding the limit on the size of a file would end the program with a signal.
        let size_limit = rustix::process::getrlimit(rustix::process::Resource::Fsize).current.unwrap_or(u64::MAX);
        if range.end > MAX_SPILL_BYTES.min(free_after).min(size_limit) {
            return None;
        }
        self.reserved_bytes = range.end;
        Some(range)
    }

    /// The browser has no temporary files.
    #[cfg(target_family = "wasm")]
    fn reserve(&mut self, _length: u64) -> Option<Range<u64>> {
        None
    }

    fn at(&self, offset: u64) -> io::Result<&File> {
        let mut file = self.file.as_ref().ok_or(io::ErrorKind::NotFound)?;
        file.seek(SeekFrom::Start(offset))?;
        Ok(file)
    }
}

/// A reader for the copy of an entry.
#[derive(Clone)]
pub(super) struct SpilledEntry(Range<u64>);

impl SpilledEntry {
    /// Copies an entry of `length` bytes. Returns `None` if there is no space for it, or if it is truncated.
    ///
    /// # Errors
    /// Fails if `entry` cannot be read.
    pub(super) fn copy(entry: impl Read, length: u64) -> io::Result<Option<Self>> {
        let Some(range) = lock_spill().reserve(length) else { return Ok(None) };
        let (mut entry, mut offset, mut buffer) = (entry.take(length), range.start, vec![0; 128 << 10]);
        while offset < range.end {
            // The lock is not held here, because an entry of a nested archive is read from the same file.
            let count = entry.read(&mut buffer)?;
            if count == 0 || lock_spill().at(offset).and_then(|mut file| file.write_all(&buffer[..count])).is_err() {
                return Ok(None);
            }
            offset += count as u64;
        }
        Ok(Some(Self(range)))
    }
}

impl Read for SpilledEntry {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = lock_spill().at(self.0.start)?.take(self.0.end - self.0.start).read(buffer)?;
        self.0.start += count as u64;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use galera_rca_node::kind::MAX_SMALL_FILE_BYTES;

    use super::super::{open_raw, walk};
    use super::*;

    #[test]
    fn compressed_archive_is_read_only_by_its_scan() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let logs = ["a.log", "b.log"].map(|name| (name, name.repeat(MAX_SMALL_FILE_BYTES / 4)));
        let mut archive = tar::Builder::new(GzEncoder::new(&mut file, Compression::fast()));
        for (name, text) in &logs {
            let mut header = tar::Header::new_gnu();
            header.set_size(text.len() as u64);
            archive.append_data(&mut header, name, text.as_bytes()).unwrap();
        }
        archive.into_inner().unwrap().finish().unwrap();
        let path = file.path().to_owned();
        assert!(walk(&path, &mut |_, _| true).1.is_empty());

        file.close().unwrap();
        for (name, text) in logs.iter().rev().chain(&logs) {
            assert!(io::read_to_string(open_raw(&path.join(name)).unwrap()).unwrap() == *text, "{name}");
        }
    }
}

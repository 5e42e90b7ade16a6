//! Reads and extends the file of `--redact-map`. Runs that share the file take turns, so that no two of them give one
//! pseudonym to different names.

use std::fs::{File, TryLockError};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use galera_rca_bundle::redact::{Redactor, map_file};
use galera_rca_input::roots;
use galera_rca_log::stored_format::check_version;

use crate::output::{FileVisibility, open_lock_file, write_atomically};

/// A pseudonym map that no other run can extend until this value is saved or dropped.
pub(crate) struct LockedMap {
    /// `None` if the pseudonyms are not kept.
    path: Option<PathBuf>,
    /// The pairs of a pseudonym and its original value that the file has.
    pub pairs: Vec<(String, String)>,
    _lock: Option<File>,
}

impl LockedMap {
    /// Waits for other runs, and reads the map. Call this after reading the inputs, because a pipe may never end.
    ///
    /// # Errors
    /// The file is unreadable or damaged.
    pub(crate) fn open(path: Option<&Path>) -> Result<Self> {
        // Do not leave a lock file beside a file that was named by mistake.
        read_pseudonym_map(path)?;
        let lock = path.and_then(open_lock_file);
        if let Some(lock) = &lock
            && let Err(TryLockError::WouldBlock) = lock.try_lock()
        {
            tracing::info!("waiting for another run that uses the pseudonym map");
            lock.lock()?;
        }
        Ok(Self { path: path.map(Path::to_path_buf), pairs: read_pseudonym_map(path)?, _lock: lock })
    }

    /// Opens the map, and makes `redactor` continue it. Call this between learning and redacting.
    ///
    /// # Errors
    /// The map cannot be read, or has given a real name of the inputs to something else.
    pub(crate) fn continue_with(path: Option<&Path>, redactor: &mut Redactor) -> Result<Self> {
        let map = Self::open(path)?;
        redactor.reuse_pseudonyms(&map.pairs)?;
        Ok(map)
    }

    /// Saves the pseudonyms of `redactor`, as [`Self::save`] does.
    pub(crate) fn save_from(self, redactor: &Redactor) -> Result<()> {
        // The list is a copy of every name, so it is made only for a file.
        if self.path.is_some() { self.save(&redactor.mapping()) } else { Ok(()) }
    }

    /// Replaces the map with `pairs`, which must include the earlier ones. Only the owner can read the file. Call this
    /// before any output is released, so that every reply can be translated.
    ///
    /// # Errors
    /// The file cannot be written, or has changed, as it can on a file system without locks.
    pub(crate) fn save(self, pairs: &[(String, String)]) -> Result<()> {
        let Some(path) = &self.path else { return Ok(()) };
        ensure!(
            read_pseudonym_map(Some(path))? == self.pairs,
            "another program has changed the pseudonym map {}; run the command again",
            path.display()
        );
        write_atomically(path, map_file::format(pairs).as_bytes(), FileVisibility::Owner)
    }
}

/// Reads the pairs of a pseudonym and its original value from a map. There are none if `path` is `None`, does not exist
/// yet, or is a pipe or device.
///
/// # Errors
/// The file is unreadable or damaged. The caller must then stop, so that the file is not overwritten.
pub(crate) fn read_pseudonym_map(path: Option<&Path>) -> Result<Vec<(String, String)>> {
    let Some(path) = path else { return Ok(Vec::new()) };
    let failure = |reason: &dyn std::fmt::Display| {
        anyhow!(
            "cannot use the pseudonym map {}: {reason}; it was not changed, so restore it or name a new file",
            path.display()
        )
    };
    match path.metadata() {
        // The standard streams may be redirected to a regular file, which holds other output.
        Ok(_) if path.starts_with("/dev/fd") || ["/dev/stdout", "/dev/stderr"].map(Path::new).contains(&path) => {}
        Ok(metadata) if metadata.is_file() => {
            let mut bytes = Vec::new();
            roots::open(path).and_then(|mut file| file.read_to_end(&mut bytes)).map_err(|error| failure(&error))?;
            check_version(&bytes).with_context(|| format!("cannot use the pseudonym map {}", path.display()))?;
            return map_file::parse(&bytes).map_err(|damage| failure(&damage));
        }
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => return Err(failure(&error)),
        // Writing reports a path that cannot hold a map.
        Ok(_) | Err(_) => {}
    }
    Ok(Vec::new())
}

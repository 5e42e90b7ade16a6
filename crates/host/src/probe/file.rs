//! Reads small local files with a size limit, and provides file access for the configuration loader.

use std::io::{ErrorKind, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use chrono::{DateTime, FixedOffset, Local};
use galera_rca_input::roots;
use galera_rca_node::configuration::load::{FileAccessError, OptionFileSource, find_copy};
use galera_rca_node::kind::MAX_SMALL_FILE_BYTES;

use super::user::SystemUser;

/// The local file system, as a source of option files.
pub struct LocalFiles;

impl OptionFileSource for LocalFiles {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        let metadata = path.metadata().map_err(|error| to_absent(&error))?;
        // The server ignores world-writable option files, so that nobody can inject options.
        if metadata.mode() & 0o002 != 0 && metadata.is_file() {
            return Err(FileAccessError::Unreadable("it is world-writable".to_owned()));
        }
        read(path).map_err(|error| to_absent(&error))
    }

    fn list(&self, dir: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        let entries = roots::read_dir(dir).map_err(|error| to_absent(&error))?;
        Ok(entries.flatten().map(|entry| entry.path()).filter(|path| path.is_file()).collect())
    }
}

/// The local file system, as a source of the option files that are checked. A file that only the user of this program may
/// not read counts as not provided, because the server may well read it.
pub struct CheckedFiles;

impl OptionFileSource for CheckedFiles {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        unless_denied(LocalFiles.read(path), path)
    }

    fn list(&self, dir: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        unless_denied(LocalFiles.list(dir), dir)
    }
}

fn unless_denied<T>(result: Result<T, FileAccessError>, path: &Path) -> Result<T, FileAccessError> {
    let is_server = || SystemUser::find("mysql").is_some_and(|user| user.uid == rustix::process::geteuid().as_raw());
    let is_denied = || rustix::fs::access(path, rustix::fs::Access::READ_OK) == Err(rustix::io::Errno::ACCESS);
    result.map_err(|error| if is_denied() && !is_server() { FileAccessError::NotProvided } else { error })
}

fn to_absent(error: &std::io::Error) -> FileAccessError {
    match error.kind() {
        ErrorKind::NotFound => FileAccessError::Missing,
        _ => FileAccessError::Unreadable(error.to_string()),
    }
}

/// Option files copied from another host. Included files are looked up next to them, never at the same absolute path on
/// this host.
pub struct CopiedFiles {
    /// The directory of the main option file.
    pub dir: PathBuf,
}

impl CopiedFiles {
    /// Returns the local copy of a file or directory of the other host, or `None` if there is no accessible copy.
    pub fn locate(&self, path: &Path) -> Option<PathBuf> {
        find_copy(path, &self.dir, |candidate| candidate.exists() && roots::check_access(candidate).is_ok())
    }
}

impl OptionFileSource for CopiedFiles {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        read(&self.locate(path).ok_or(FileAccessError::NotProvided)?).map_err(|error| to_absent(&error))
    }

    fn list(&self, dir: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        LocalFiles.list(&self.locate(dir).ok_or(FileAccessError::NotProvided)?)
    }
}

/// Reads a regular file, truncated to the size limit for small files. Pipes and devices are rejected because reading
/// them could block forever.
pub fn read(path: &Path) -> std::io::Result<Vec<u8>> {
    let metadata = path.metadata()?;
    if !metadata.is_file() {
        return Err(std::io::Error::other("it is not a regular file"));
    }
    let mut text = Vec::new();
    roots::open(path)?.take(MAX_SMALL_FILE_BYTES as u64).read_to_end(&mut text)?;
    Ok(text)
}

/// Returns the ctime of a file in the time zone of this host.
pub(super) fn change_time(path: &Path) -> Option<DateTime<FixedOffset>> {
    Some(DateTime::from_timestamp(path.metadata().ok()?.ctime(), 0)?.with_timezone(&Local).fixed_offset())
}

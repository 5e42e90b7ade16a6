//! Safe, atomic file output. Every named file that this program writes goes through this module.
//!
//! The program may run as root and write to a directory that other users can modify. Paths are therefore resolved one
//! component at a time, relative to open directory descriptors. A symlink or pipe that belongs to another user is
//! rejected. Pipes and character devices are written to directly, and only a regular file is ever replaced, by an
//! atomic rename.

use std::ffi::{CString, OsStr, OsString};
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, bail, ensure};
use rustix::fs::{AtFlags, CWD, FileType, Mode, OFlags, Stat};
use rustix::fs::{fstat, linkat, mkdirat, open, openat, readlinkat, renameat, unlinkat};
use rustix::io::Errno;
use rustix::process::geteuid;

/// Limits how many symlinks are followed in one path. The Linux kernel has the same limit.
const MAX_SYMLINKS: usize = 40;

/// Flags for opening a path component, without following it if it is a symlink.
#[cfg(target_os = "linux")]
const COMPONENT_FLAGS: OFlags = OFlags::PATH.union(OFlags::NOFOLLOW).union(OFlags::CLOEXEC);
#[cfg(not(target_os = "linux"))]
const COMPONENT_FLAGS: OFlags = OFlags::RDONLY.union(OFlags::NOFOLLOW).union(OFlags::CLOEXEC);

/// Who may read a written file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileVisibility {
    /// Everyone whom the umask allows. A replaced file never gets wider permissions than it had.
    All,
    /// Only the owner (mode 0600). This is for names, secrets and log lines.
    Owner,
}

/// A file that is being written. It appears under its final name only when finished, and leaves nothing behind if it is
/// dropped earlier. On Linux it has no name until then, so that a signal leaves nothing behind either.
pub(crate) struct OutputFile {
    file: File,
    path: PathBuf,
    /// `None` for a pipe or device, which is written directly, and after the rename.
    pending: Option<PendingRename>,
}

/// A temporary file and the name that it will get in the same directory.
struct PendingRename {
    directory: OwnedFd,
    temp_name: OsString,
    /// Whether the file has `temp_name` yet.
    is_linked: bool,
    final_name: OsString,
}

impl OutputFile {
    /// Opens `path` for writing. Blocks if it is a named pipe without a reader.
    ///
    /// # Errors
    /// The destination is unsafe to write (see the module documentation) or cannot be created.
    pub(crate) fn new(path: &Path, visibility: FileVisibility) -> Result<Self> {
        Self::with_flags(path, visibility, OFlags::empty())
    }

    fn with_flags(path: &Path, visibility: FileVisibility, flags: OFlags) -> Result<Self> {
        let (file, pending) = open_destination(path, visibility, flags).map_err(|error| write_error(path, &error))?;
        Ok(Self { file, path: path.to_path_buf(), pending })
    }

    /// Syncs the file to disk and renames it to its final name.
    pub(crate) fn finish(mut self) -> Result<()> {
        if self.pending.is_some() {
            self.file.sync_all().map_err(|error| write_error(&self.path, &error.into()))?;
        }
        self.finish_without_sync()
    }

    /// Renames the file to its final name without syncing it. This is for files that are easy to regenerate.
    pub(crate) fn finish_without_sync(&mut self) -> Result<()> {
        let Some(pending) = &mut self.pending else { return Ok(()) };
        // Only a rename can replace an existing file.
        if !pending.is_linked {
            linkat(CWD, descriptor_path(&self.file), &pending.directory, &pending.temp_name, AtFlags::SYMLINK_FOLLOW)
                .map_err(|error| write_error(&self.path, &error.into()))?;
            pending.is_linked = true;
        }
        renameat(&pending.directory, &pending.temp_name, &pending.directory, &pending.final_name)
            .map_err(|error| write_error(&self.path, &error.into()))?;
        self.pending = None;
        Ok(())
    }
}

impl Write for OutputFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes).map_err(|error| match error.kind() {
            io::ErrorKind::Interrupted => error,
            _ => io::Error::other(write_error(&self.path, &error.into())),
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Drop for OutputFile {
    fn drop(&mut self) {
        if let Some(pending) = self.pending.as_ref().filter(|pending| pending.is_linked) {
            let _ = unlinkat(&pending.directory, &pending.temp_name, AtFlags::empty());
        }
    }
}

/// Parses the path of an output file, and rejects an existing log. A user who forgets the name, as in `--bundle *.log`,
/// would otherwise overwrite the first log.
pub(crate) fn parse_output_path(name: &str) -> Result<PathBuf, String> {
    /// Enough to contain the first entry in any supported log format.
    const HEAD_BYTES: u64 = 4 << 10;
    let (path, mut head) = (PathBuf::from(name), Vec::new());
    if path.is_file()
        && let Ok(opened) = galera_rca_input::open(&path)
    {
        let _ = opened.reader.take(HEAD_BYTES).read_to_end(&mut head);
    }
    match galera_rca_log::decode::first_timestamp_millis(&head) {
        Some(_) => Err("refusing to overwrite a log file; pass the name of a new file".to_owned()),
        None => Ok(path),
    }
}

/// Writes a file atomically and syncs it to disk.
pub(crate) fn write_atomically(path: &Path, bytes: &[u8], visibility: FileVisibility) -> Result<()> {
    let mut output = OutputFile::new(path, visibility)?;
    output.write_all(bytes)?;
    output.finish()
}

/// A file that is rewritten periodically alongside more urgent work. Writing waits neither for a disk sync nor for a
/// pipe's reader, and a persistent failure such as a full disk is reported only once.
pub(crate) struct PeriodicFile {
    path: PathBuf,
    visibility: FileVisibility,
    is_failing: bool,
}

impl PeriodicFile {
    /// Creates the handle without touching the file.
    pub(crate) fn new(path: PathBuf, visibility: FileVisibility) -> Self {
        Self { path, visibility, is_failing: false }
    }

    /// Returns whether the last write failed.
    pub(crate) fn is_failing(&self) -> bool {
        self.is_failing
    }

    /// Replaces the contents of the file. Returns an error message if this write fails and the previous one did not.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Option<String> {
        let result = OutputFile::with_flags(&self.path, self.visibility, OFlags::NONBLOCK).and_then(|mut output| {
            output.write_all(bytes)?;
            output.finish_without_sync()
        });
        let failed_before = std::mem::replace(&mut self.is_failing, result.is_err());
        result
            .err()
            .filter(|_| !failed_before)
            .map(|error| format!("{error:#}; will keep retrying without repeating this message"))
    }
}

/// Opens or creates the empty file `PATH.lock`. A file that is replaced on every write cannot hold a lock itself.
///
/// Returns `None` if `path` is not a regular file or the lock file cannot be opened. Links are resolved first, so all
/// paths to one file share one lock file.
pub(crate) fn open_lock_file(path: &Path) -> Option<File> {
    let Destination { directory, mut name, existing } = resolve_destination(path, false).ok()?;
    match existing {
        ExistingEntry::Missing => {}
        ExistingEntry::File(metadata) if file_type(&metadata) == FileType::RegularFile => {}
        ExistingEntry::File(_) | ExistingEntry::Descriptor => return None,
    }
    name.push(".lock");
    let flags = OFlags::RDWR | OFlags::CREATE | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    openat(&directory, &name, flags, Mode::from_raw_mode(0o600)).ok().map(File::from)
}

/// Creates a file without a name, for data on its way to `output`. It is in the same directory if possible, because the data
/// may not fit into the one for temporary files.
pub(crate) fn spool_beside(output: &Path) -> Result<File> {
    let directory = output.parent().filter(|directory| directory.is_dir() && !output.starts_with("/dev"));
    let beside = tempfile::tempfile_in(directory.unwrap_or(Path::new(".")));
    beside.or_else(|_| tempfile::tempfile()).map_err(|error| anyhow!("cannot create a temporary file: {error}"))
}

/// Creates a directory and its missing parents, with the same symlink checks as for files.
pub(crate) fn create_directory(path: &Path) -> Result<()> {
    let inside = path.join("file");
    resolve_destination(&inside, true)
        .map(drop)
        .map_err(|error| anyhow!("cannot create directory {}: {error:#}", path.display()))
}

/// Returns whether `error` says that a file cannot grow, which reading an input never causes.
pub(crate) fn is_out_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge)
}

/// Adds the path to an error and flattens its cause to text. A broken pipe here must be reported, and not mistaken for
/// a closed standard output, which is ignored.
fn write_error(path: &Path, error: &anyhow::Error) -> anyhow::Error {
    anyhow!("cannot write {}: {error:#}", path.display())
}

/// A resolved output path: an open directory and a file name in it.
struct Destination {
    directory: OwnedFd,
    name: OsString,
    existing: ExistingEntry,
}

/// What currently exists at a destination.
enum ExistingEntry {
    Missing,
    /// An entry that is not a directory or symlink, such as a regular file, pipe or device.
    File(Stat),
    /// A link in `/proc` to a file descriptor, which is where `/dev/stdout` leads.
    Descriptor,
}

/// Opens a pipe, device or descriptor directly. For a regular or missing file, creates a temporary file in the same
/// directory and also returns the pending rename.
fn open_destination(path: &Path, visibility: FileVisibility, flags: OFlags) -> Result<(File, Option<PendingRename>)> {
    let Destination { directory, name, existing } = resolve_destination(path, false)?;
    let direct_flags = OFlags::WRONLY | OFlags::APPEND | OFlags::NOCTTY | OFlags::CLOEXEC | flags;
    let mut mode = if visibility == FileVisibility::Owner { 0o600 } else { 0o666 };
    match existing {
        ExistingEntry::Descriptor => return Ok((openat(&directory, &name, direct_flags, Mode::empty())?.into(), None)),
        ExistingEntry::File(stat) if file_type(&stat) != FileType::RegularFile => {
            ensure_writable_special_file(&stat)?;
            let opened = openat(&directory, &name, direct_flags | OFlags::NOFOLLOW, Mode::empty()).map_err(
                |error| match error {
                    Errno::NXIO => anyhow!("the pipe has no reader"),
                    error => error.into(),
                },
            )?;
            let opened_stat = fstat(&opened)?;
            ensure!(
                (opened_stat.st_dev, opened_stat.st_ino) == (stat.st_dev, stat.st_ino),
                "the file was replaced while it was being opened"
            );
            return Ok((opened.into(), None));
        }
        ExistingEntry::File(stat) => mode &= stat.st_mode,
        ExistingEntry::Missing => {}
    }
    let temp_name = OsString::from(format!(".galera-rca-{:016x}", RandomState::new().hash_one(std::process::id())));
    let create_flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let (file, is_linked) = match create_unnamed(&directory, Mode::from_raw_mode(mode)) {
        Some(file) => (file, false),
        None => (openat(&directory, &temp_name, create_flags, Mode::from_raw_mode(mode))?.into(), true),
    };
    Ok((file, Some(PendingRename { directory, temp_name, is_linked, final_name: name })))
}

/// Creates a file without a name in `directory`. Returns `None` if its file system cannot do that, or if the file could not
/// be given a name later.
#[cfg(target_os = "linux")]
fn create_unnamed(directory: &OwnedFd, mode: Mode) -> Option<File> {
    let file = openat(directory, ".", OFlags::WRONLY | OFlags::TMPFILE | OFlags::CLOEXEC, mode).ok()?.into();
    descriptor_path(&file).exists().then_some(file)
}

#[cfg(not(target_os = "linux"))]
fn create_unnamed(_: &OwnedFd, _: Mode) -> Option<File> {
    None
}

fn descriptor_path(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// Resolves `path` one component at a time and reports what exists at its end. Follows only symlinks that belong to
/// root or the current user.
fn resolve_destination(path: &Path, create_parents: bool) -> Result<Destination> {
    let mut remaining = reversed_components(path);
    let mut directory = open(".", COMPONENT_FLAGS | OFlags::DIRECTORY, Mode::empty())?;
    let mut links = 0;
    while let Some(name) = remaining.pop() {
        let is_last = remaining.is_empty();
        match openat(&directory, &name, COMPONENT_FLAGS | OFlags::DIRECTORY, Mode::empty()) {
            Ok(next) => {
                directory = next;
                continue;
            }
            Err(Errno::NOENT) if is_last => {
                return Ok(Destination { directory, name, existing: ExistingEntry::Missing });
            }
            Err(Errno::NOENT) if create_parents => {
                mkdirat(&directory, &name, Mode::from_raw_mode(0o777))?;
                remaining.push(name);
                continue;
            }
            Err(Errno::NOTDIR | Errno::LOOP) => {}
            Err(error) => return Err(error.into()),
        }
        let (stat, target) = stat_entry(&directory, &name)?;
        if let Some(target) = target {
            ensure_trusted_owner(&stat, "a symbolic link", &name)?;
            // The target of a link in `/proc` is not a usable path if the descriptor is a pipe or socket.
            if is_last && is_procfs(&directory)? {
                return Ok(Destination { directory, name, existing: ExistingEntry::Descriptor });
            }
            links += 1;
            ensure!(links <= MAX_SYMLINKS, "too many levels of symbolic links");
            remaining.extend(reversed_components(Path::new(&OsString::from_vec(target.into_bytes()))));
        } else if is_last {
            return Ok(Destination { directory, name, existing: ExistingEntry::File(stat) });
        } else {
            return Err(Errno::NOTDIR.into());
        }
    }
    bail!("it is a directory")
}

/// Returns the status of a directory entry without following it, and its target if it is a symlink.
#[cfg(target_os = "linux")]
fn stat_entry(directory: &OwnedFd, name: &OsStr) -> Result<(Stat, Option<CString>)> {
    let entry = openat(directory, name, COMPONENT_FLAGS, Mode::empty())?;
    let stat = fstat(&entry)?;
    Ok((stat, (file_type(&stat) == FileType::Symlink).then(|| readlinkat(&entry, "", Vec::new())).transpose()?))
}

/// Returns the status of a directory entry, and its target if it is a symlink. Outside Linux, a symlink cannot be read
/// through a descriptor, so this verifies that it did not change while it was read.
#[cfg(not(target_os = "linux"))]
fn stat_entry(directory: &OwnedFd, name: &OsStr) -> Result<(Stat, Option<CString>)> {
    let stat = || rustix::fs::statat(directory, name, AtFlags::SYMLINK_NOFOLLOW);
    let identity = |entry: Stat| (entry.st_ino, entry.st_ctime, entry.st_ctime_nsec);
    let before = stat()?;
    let target =
        (file_type(&before) == FileType::Symlink).then(|| readlinkat(directory, name, Vec::new())).transpose()?;
    ensure!(
        target.is_none() || identity(stat()?) == identity(before),
        "the file was replaced while it was being opened"
    );
    Ok((before, target))
}

/// Returns whether the directory is on the `/proc` file system.
#[cfg(target_os = "linux")]
fn is_procfs(directory: &OwnedFd) -> Result<bool> {
    // Before Linux 3.12, `fstatfs` fails on an `O_PATH` descriptor.
    let reopen_and_stat =
        |_| rustix::fs::fstatfs(openat(directory, ".", OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty())?);
    Ok(rustix::fs::fstatfs(directory).or_else(reopen_and_stat)?.f_type == rustix::fs::PROC_SUPER_MAGIC)
}

#[cfg(not(target_os = "linux"))]
fn is_procfs(_: &OwnedFd) -> Result<bool> {
    Ok(false)
}

/// Returns the components of a path in reverse order, for use as a stack. The root is `/`, which `openat` resolves from
/// any directory.
fn reversed_components(path: &Path) -> Vec<OsString> {
    path.components().rev().map(|component| component.as_os_str().to_owned()).collect()
}

fn file_type(stat: &Stat) -> FileType {
    FileType::from_raw_mode(stat.st_mode)
}

/// Accepts a character device or a pipe with a trusted owner, and rejects all other special files.
fn ensure_writable_special_file(stat: &Stat) -> Result<()> {
    match file_type(stat) {
        // Only root can create device nodes, so another user cannot have planted this one.
        FileType::CharacterDevice => Ok(()),
        FileType::Fifo => ensure_trusted_owner(stat, "a pipe", OsStr::new("")),
        FileType::BlockDevice => bail!("it is a block device, and its data would be overwritten"),
        _ => bail!("it is not a regular file, pipe or character device"),
    }
}

/// Fails unless root or the current user owns the entry. Anyone who can write to a directory could plant a symlink to
/// choose what root overwrites, or a pipe to read what it writes.
fn ensure_trusted_owner(stat: &Stat, description: &str, name: &OsStr) -> Result<()> {
    let current_uid = geteuid().as_raw();
    ensure!(
        stat.st_uid == 0 || stat.st_uid == current_uid,
        "{} is {description} owned by another user (uid {}); remove it, or use a directory that only you can write to",
        if name.is_empty() { "it".into() } else { name.to_string_lossy() },
        stat.st_uid
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt, lchown, symlink};
    use std::sync::mpsc::channel;
    use std::time::Duration;

    use tempfile::TempDir;

    use super::*;

    /// A user id that is neither root nor the user running the tests.
    const OTHER_UID: u32 = 54_321;

    /// Reaching this limit means that an operation on a pipe hangs.
    const TIME_LIMIT: Duration = Duration::from_secs(60);

    fn temp_dir_and_path() -> (TempDir, PathBuf) {
        let directory = TempDir::new().expect("a folder");
        let file = directory.path().join("file");
        (directory, file)
    }

    fn make_fifo(path: &Path) {
        assert!(std::process::Command::new("mkfifo").arg(path).status().expect("mkfifo runs").success());
    }

    fn write(path: &Path) -> Result<(), String> {
        write_atomically(path, b"new", FileVisibility::All).map_err(|error| format!("{error:#}"))
    }

    fn entry_count(directory: &TempDir) -> usize {
        fs::read_dir(directory.path()).expect("a folder").count()
    }

    #[test]
    fn named_pipe_is_written_to_and_not_replaced() {
        let (_directory, pipe) = temp_dir_and_path();
        make_fifo(&pipe);
        let read_path = pipe.clone();
        // Opening a pipe blocks until its other end is opened.
        let ((read_sender, read), (write_sender, written), write_path) = (channel(), channel(), pipe.clone());
        std::thread::spawn(move || read_sender.send(fs::read_to_string(read_path).expect("text")));
        std::thread::spawn(move || write_sender.send(write(&write_path)));
        assert_eq!(written.recv_timeout(TIME_LIMIT), Ok(Ok(())));
        assert_eq!(read.recv_timeout(TIME_LIMIT).as_deref(), Ok("new"));
        assert!(pipe.metadata().expect("stat the pipe").file_type().is_fifo());
        // A periodically rewritten file must not wait for a reader.
        let (sender, result) = channel();
        std::thread::spawn(move || sender.send(PeriodicFile::new(pipe, FileVisibility::All).write(b"new")));
        let problem = result.recv_timeout(TIME_LIMIT).expect("no wait").expect("a problem");
        assert!(problem.contains("the pipe has no reader"), "{problem}");
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn proc_descriptor_is_written_to() {
        use std::io::Read;

        let (mut reader, writer) = io::pipe().expect("a pipe");
        assert_eq!(write(Path::new(&format!("/proc/self/fd/{}", writer.as_raw_fd()))), Ok(()));
        drop(writer);
        let mut text = String::new();
        reader.read_to_string(&mut text).expect("text");
        assert_eq!(text, "new");
    }

    #[cfg(target_os = "linux")]
    #[test]
    #[ignore = "needs root"]
    fn character_device_is_kept_and_block_device_is_rejected() {
        use rustix::fs::{CWD, makedev, mknodat};

        assert!(geteuid().is_root(), "this test must run as root");
        let make_node = |path: &Path, kind, device| {
            mknodat(CWD, path, kind, Mode::from_raw_mode(0o600), device).expect("create the device");
        };
        let (_directory, device) = temp_dir_and_path();
        make_node(&device, FileType::CharacterDevice, makedev(1, 3));
        // The write fails on a file system mounted with `nodev`. The device must survive either way.
        let _ = write(&device);
        assert!(device.metadata().expect("stat the device").file_type().is_char_device());
        let disk = device.with_file_name("disk");
        make_node(&disk, FileType::BlockDevice, makedev(7, 200));
        assert!(write(&disk).is_err_and(|error| error.contains("it is a block device")));
        assert!(disk.metadata().expect("stat the device").file_type().is_block_device());
    }

    /// Creates a file with the text `old`, a link to it and a link to its directory. Returns the three paths in that order.
    fn file_with_links() -> (TempDir, [PathBuf; 3]) {
        let (directory, file) = temp_dir_and_path();
        let (link, directory_link) = (directory.path().join("link"), directory.path().join("directory-link"));
        fs::write(&file, "old").expect("written");
        symlink("file", &link).expect("a link");
        symlink(directory.path(), &directory_link).expect("a link");
        (directory, [file, link, directory_link])
    }

    #[test]
    fn own_symlink_is_followed() {
        let (_directory, [file, link, directory_link]) = file_with_links();
        assert_eq!(write(&directory_link.join("link")), Ok(()));
        assert_eq!(fs::read_to_string(&file).expect("text"), "new");
        assert!(link.is_symlink() && directory_link.is_symlink());
    }

    #[test]
    #[ignore = "needs root"]
    fn symlink_or_pipe_of_another_user_is_rejected() {
        assert!(geteuid().is_root(), "this test must run as root");
        let (directory, [file, link, directory_link]) = file_with_links();
        for (foreign, path) in [(&link, link.clone()), (&directory_link, directory_link.join("file"))] {
            lchown(foreign, Some(OTHER_UID), None).expect("change the owner");
            let refused = write(&path).expect_err("refused");
            assert!(refused.contains("a symbolic link owned by another user (uid 54321)"), "{refused}");
        }
        let pipe = directory.path().join("pipe");
        make_fifo(&pipe);
        lchown(&pipe, Some(OTHER_UID), None).expect("change the owner");
        assert!(write(&pipe).is_err_and(|error| error.contains("a pipe owned by another user")));
        assert_eq!(fs::read_to_string(&file).expect("text"), "old");
        assert_eq!(entry_count(&directory), 4, "nothing is left over");
    }

    #[test]
    fn symlink_loop_is_an_error() {
        let (_directory, file) = temp_dir_and_path();
        symlink("file", &file).expect("a link");
        assert!(write(&file).is_err_and(|error| error.contains("too many levels")));
    }

    #[test]
    fn file_is_replaced_atomically() {
        let (directory, file) = temp_dir_and_path();
        fs::write(&file, "old").expect("written");
        let mut output = OutputFile::new(&file, FileVisibility::All).expect("open the output");
        output.write_all(b"half").expect("written");
        drop(output);
        assert_eq!((fs::read_to_string(&file).expect("text").as_str(), entry_count(&directory)), ("old", 1));
        assert_eq!(write(&file), Ok(()));
        assert_eq!((fs::read_to_string(&file).expect("text").as_str(), entry_count(&directory)), ("new", 1));
        assert!(write(directory.path()).is_err_and(|error| error.contains("it is a directory")));
    }

    #[test]
    fn private_file_stays_owner_only() {
        let (_directory, file) = temp_dir_and_path();
        let mode = || file.metadata().expect("stat the file").mode() & 0o777;
        write_atomically(&file, b"new", FileVisibility::Owner).expect("written");
        assert_eq!(mode(), 0o600);
        fs::set_permissions(&file, fs::Permissions::from_mode(0o666)).expect("set");
        write_atomically(&file, b"new", FileVisibility::Owner).expect("written");
        assert_eq!(mode(), 0o600);
        // Replacing a private file must not make it public.
        write_atomically(&file, b"new", FileVisibility::All).expect("written");
        assert_eq!(mode(), 0o600);
    }

    #[test]
    fn repeated_write_failure_is_reported_once() {
        let (directory, _) = temp_dir_and_path();
        let inside = directory.path().join("later/on");
        let mut periodic = PeriodicFile::new(inside.join("state"), FileVisibility::Owner);
        assert!(periodic.write(b"1").is_some_and(|problem| problem.contains("cannot write")));
        assert_eq!((periodic.write(b"2"), periodic.is_failing()), (None, true));
        create_directory(&inside).expect("create the directory");
        assert_eq!((periodic.write(b"3"), periodic.is_failing()), (None, false));
        assert_eq!(fs::read_to_string(inside.join("state")).expect("text"), "3");
        fs::remove_dir_all(&inside).expect("removed");
        assert!(periodic.write(b"4").is_some());
    }
}

//! Lists the files of a directory recursively, based on names and metadata only. Directories that cannot be listed are
//! returned as problems.
//!
//! The database directories of a server are skipped, because they hold thousands of files and no logs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use galera_rca_node::layout::{is_state_file_name, should_descend};

use super::name_hint::{NameHint, classify_name};
use super::problem::InputProblem;

/// Names found only at the top of a server's data directory, all of whose subdirectories are databases.
const DATADIR_MARKERS: &[&str] =
    &["ibdata1", "ib_logfile0", "aria_log_control", "mysql.ibd", "#innodb_redo", "undo001"];

/// Extensions of the table files in a database directory.
const TABLE_FILE_EXTENSIONS: &[&str] = &["ibd", "frm", "myd", "myi", "mai", "mad", "csm", "trg", "sdi"];

/// Limits the files below a directory, of which each is opened. A `sos report` has a tenth of that.
const MAX_LISTED_FILES: usize = 200_000;

/// The result of listing a directory recursively.
#[derive(Debug, Default)]
pub(super) struct DirectoryListing {
    /// Regular files, sorted by path.
    pub(super) files: Vec<PathBuf>,
    /// Number of skipped files: special files, dangling links, and empty files that are not named like a log.
    pub(super) skipped_files: u64,
    /// Number of skipped directories, such as databases, hidden directories and symbolic links.
    pub(super) skipped_dirs: u64,
    /// One problem for each directory that could not be listed.
    pub(super) problems: Vec<InputProblem>,
}

/// Replaces the arguments that `DIRECTORY/*` expands to with that directory, so that both get the same answer. The
/// working directory becomes the empty path, under which its files keep their names.
pub fn with_whole_directories(arguments: &[PathBuf]) -> Vec<PathBuf> {
    let mut by_parent: BTreeMap<&Path, BTreeSet<&PathBuf>> = BTreeMap::new();
    for path in arguments {
        by_parent.entry(path.parent().unwrap_or(path)).or_default().insert(path);
    }
    by_parent.retain(|parent, listed| listed.len() > 1 && are_all_entries(parent, listed));

    let mut paths = Vec::new();
    for path in arguments {
        let directory = path.parent().filter(|parent| by_parent.contains_key(parent));
        match directory {
            Some(directory) if paths.iter().any(|known| known == directory) => {}
            Some(directory) => paths.push(directory.to_path_buf()),
            None => paths.push(path.clone()),
        }
    }
    paths
}

/// Returns whether `listed` are exactly the visible entries of `directory`, and a search would visit all of them.
fn are_all_entries(directory: &Path, listed: &BTreeSet<&PathBuf>) -> bool {
    let Ok(entries) = sorted_entries(directory) else { return false };
    let visible = entries.iter().filter(|path| !file_name(path).starts_with('.'));
    visible.eq(listed.iter().copied()) && listed.iter().all(|path| path.is_file() || path.is_dir())
}

/// Returns the metadata of a path, of which the empty one is the working directory.
pub(super) fn metadata(path: &Path) -> io::Result<fs::Metadata> {
    fs::metadata(or_working_directory(path))
}

fn or_working_directory(path: &Path) -> &Path {
    if path.as_os_str().is_empty() { Path::new(".") } else { path }
}

/// Lists `root` and its subdirectories, visiting each directory once.
pub(super) fn list(root: &Path) -> DirectoryListing {
    let mut listing = DirectoryListing::default();
    let mut visited = BTreeSet::from_iter(fs::canonicalize(or_working_directory(root)));
    let mut pending_dirs = vec![root.to_path_buf()];
    while let Some(dir) = pending_dirs.pop() {
        match sorted_entries(&dir) {
            Ok(entries) if listing.files.len() + entries.len() > MAX_LISTED_FILES && !is_database_dir(&entries) => {
                let problem =
                    InputProblem::TooManyFiles { path: root.to_path_buf(), what: "files", limit: MAX_LISTED_FILES };
                return DirectoryListing { problems: vec![problem], ..DirectoryListing::default() };
            }
            Err(error) => listing.problems.push(InputProblem::from_io(&dir, &error)),
            Ok(entries) if dir != root && is_database_dir(&entries) => listing.skipped_dirs += 1,
            Ok(entries) => {
                let is_datadir = contains_any_name(&entries, DATADIR_MARKERS);
                for subdir in add_files(entries, &mut listing) {
                    // Follow links only at the top level, where users link their node directories. A deeper link was
                    // copied from another host and refers to that host's file system.
                    let is_wanted = !is_datadir
                        && should_descend(&relative_name(root, &subdir))
                        && (dir == root || !subdir.is_symlink());
                    if is_wanted && fs::canonicalize(&subdir).is_ok_and(|canonical| visited.insert(canonical)) {
                        pending_dirs.push(subdir);
                    } else {
                        listing.skipped_dirs += 1;
                    }
                }
            }
        }
    }
    listing.files.sort();
    listing
}

/// Adds the files among `entries` to `listing` or counts them as skipped, and returns the subdirectories.
fn add_files(entries: Vec<PathBuf>, listing: &mut DirectoryListing) -> Vec<PathBuf> {
    let mut subdirs = Vec::new();
    for path in entries {
        let name = file_name(&path);
        // Skip most empty files: files in /proc and /sys report a size of zero, and reading some of them never ends.
        let is_worth_reading =
            |length| length > 0 || classify_name(&name) == NameHint::Log || is_state_file_name(&name);
        match fs::metadata(&path) {
            Ok(metadata) if metadata.is_dir() => subdirs.push(path),
            Ok(metadata) if metadata.is_file() && is_worth_reading(metadata.len()) => listing.files.push(path),
            _ => listing.skipped_files += 1,
        }
    }
    subdirs
}

fn sorted_entries(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in super::roots::read_dir(or_working_directory(dir))? {
        paths.push(dir.join(entry?.file_name()));
    }
    paths.sort();
    Ok(paths)
}

fn is_database_dir(entries: &[PathBuf]) -> bool {
    let is_table_file = |path: &PathBuf| {
        path.extension().is_some_and(|extension| {
            TABLE_FILE_EXTENSIONS.contains(&extension.to_string_lossy().to_ascii_lowercase().as_str())
        })
    };
    contains_any_name(entries, &["db.opt"])
        || (entries.iter().any(is_table_file) && !contains_any_name(entries, DATADIR_MARKERS))
}

fn contains_any_name(entries: &[PathBuf], names: &[&str]) -> bool {
    entries.iter().any(|path| names.contains(&file_name(path).as_str()))
}

/// Returns `path` relative to the directory or archive `root`, or unchanged if it is not below `root`.
pub(super) fn relative_name(root: &Path, path: &Path) -> String {
    path.trim_prefix(root).to_string_lossy().into_owned()
}

/// Returns the last component of a path, or an empty string if there is none.
pub(super) fn file_name(path: &Path) -> String {
    path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default()
}

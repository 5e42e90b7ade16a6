//! Resolves command-line paths to logs: searches directories and archives, and groups the files by their paths.
//!
//! An unusable input is returned as a problem and does not affect the others. The caller supplies the timestamp parser.
//! Copies are not recognized here, because that takes the contents of the logs.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::node_dir::{self, ClassifiedFiles, NodeDir};
use super::problem::InputProblem;
use super::rotation_group::{self, LogFile};
use super::search::InputSearch;
use super::source::{self, LogSource};

/// Finds the logs in `arguments`, which are files, directories, archives or `-`. `named` holds further paths, each
/// paired with a node name.
///
/// `first_timestamp` returns the first timestamp in the given bytes, in any unit that sorts chronologically. The result
/// does not depend on the order of the arguments or on repeated arguments. A node name also applies to the other
/// rotated files of the same log, unless they were given different names, in which case they count as logs of different
/// nodes.
///
/// A file that cannot be opened is reported here and omitted from the sources, so each problem is reported once.
/// Problems in pipes, which are not read here, and beyond the first 64 KiB of a file only show up later.
pub fn discover(
    arguments: &[PathBuf],
    named: &[(String, PathBuf)],
    first_timestamp: impl Fn(&[u8]) -> Option<i64>,
) -> (Vec<LogSource>, Vec<InputProblem>) {
    let DiscoveredInputs { sources, problems, .. } = discover_all(arguments, named, &first_timestamp, false);
    (sources, problems)
}

/// The logs, node directories and problems found in the given paths.
#[derive(Debug)]
pub struct DiscoveredInputs {
    pub sources: Vec<LogSource>,
    /// The files found in directories and archives, grouped by node.
    pub node_dirs: Vec<NodeDir>,
    pub problems: Vec<InputProblem>,
}

/// Like [`discover`], but also returns the files found next to the logs, such as option files and state files.
///
/// A directory or archive that contains only option files is reported as a problem unless `accepts_option_files` is set.
pub fn discover_all(
    arguments: &[PathBuf],
    named: &[(String, PathBuf)],
    first_timestamp: &dyn Fn(&[u8]) -> Option<i64>,
    accepts_option_files: bool,
) -> DiscoveredInputs {
    FoundFiles::search(arguments, named, first_timestamp, accepts_option_files).group(&BTreeSet::new())
}

/// The relevant files in the given paths, before they are grouped into logs and node directories.
#[derive(Debug)]
pub struct FoundFiles {
    pub(super) logs: Vec<LogFile>,
    pub(super) entries: ClassifiedFiles,
    pub(super) problems: Vec<InputProblem>,
    /// The reports that this program has written. They quote logs, but are no evidence.
    pub own_reports: BTreeSet<PathBuf>,
}

impl FoundFiles {
    /// Searches the paths. The arguments are those of [`discover_all`].
    pub fn search(
        arguments: &[PathBuf],
        named: &[(String, PathBuf)],
        first_timestamp: &dyn Fn(&[u8]) -> Option<i64>,
        accepts_option_files: bool,
    ) -> Self {
        let mut search = InputSearch::new(first_timestamp);
        search.accepts_option_files = accepts_option_files;
        for path in arguments {
            search.add_argument(path, None);
        }
        for (node, path) in named {
            search.add_argument(path, Some(node));
        }
        search.finish()
    }

    /// Returns the paths of the logs and the other node files. A path can occur twice.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.logs.iter().map(|log| &log.path).chain(self.entries.keys()).map(PathBuf::as_path)
    }

    /// Groups the files into logs and node directories, as if those in `excluded` did not exist.
    pub fn group(&self, excluded: &BTreeSet<PathBuf>) -> DiscoveredInputs {
        let (mut logs, mut entries) = (self.logs.clone(), self.entries.clone());
        logs.retain(|log| !excluded.contains(&log.path));
        entries.retain(|path, _| !excluded.contains(path));

        let mut problems = self.problems.clone();
        let rotation_groups = rotation_group::group_rotated_files(logs, &mut problems);
        problems.sort();
        problems.dedup();

        let (sources, node_dirs) = node_dir::group_by_node(source::name_sources(rotation_groups), &entries);
        DiscoveredInputs { sources: source::sort_and_make_unique(sources), node_dirs, problems }
    }
}

#[cfg(test)]
mod tests;

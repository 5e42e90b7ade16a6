//! Resolves command-line paths to logs: searches directories and archives, groups rotated files, and removes
//! duplicates.
//!
//! An unusable input is returned as a problem and does not affect the others. The caller supplies the timestamp parser.

use std::path::PathBuf;

use super::node_dir::{self, NodeDir};
use super::problem::InputProblem;
use super::search::InputSearch;
use super::source::{self, LogSource};
use super::{duplicates, rotation_group, superseded};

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
    let mut search = InputSearch::new(first_timestamp);
    search.accepts_option_files = accepts_option_files;
    for path in arguments {
        search.add_argument(path, None);
    }
    for (node, path) in named {
        search.add_argument(path, Some(node));
    }
    let (mut files, mut entries, mut problems) = search.finish();
    problems.extend(superseded::remove_superseded(&mut files, &mut entries));
    let files = duplicates::remove_duplicates(files, &mut problems);
    let rotation_groups = rotation_group::group_rotated_files(files, &mut problems);
    problems.retain(|problem| !node_dir::is_expected_duplicate(problem, &entries));
    problems.sort();
    problems.dedup();
    let (sources, node_dirs) = node_dir::group_by_node(source::name_sources(rotation_groups), &entries);
    DiscoveredInputs { sources: source::sort_and_make_unique(sources), node_dirs, problems }
}

#[cfg(test)]
mod tests;

//! Expands paths into a list of existing files without repetitions, and reads the first 64 KiB of each to find its
//! first timestamp. Unusable paths are collected as problems.
//!
//! Pipes and standard input are not read here, because they can be read only once.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};

use galera_rca_node::container::CONTAINER_FILE;
use galera_rca_node::kind::SNIFF_BYTES;
use galera_rca_node::layout::{FileKind, is_own_report};

use super::archive::is_archive;
use super::collection::{
    CollectionFile, FileCollection, FirstTimestampFn, HeadSummary, MAX_NODE_FILES, too_many_node_files,
};
use super::directory;
use super::discover::FoundFiles;
use super::node_dir::{ClassifiedFile, ClassifiedFiles};
use super::open::{open, read_up_to};
use super::problem::{InputProblem, STDIN};
use super::rotation_group::LogFile;

/// A key that is equal for two paths to the same file.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FileIdentity {
    Stdin,
    #[cfg(unix)]
    Inode(u64, u64),
    Path(PathBuf),
}

impl FileIdentity {
    #[cfg(unix)]
    fn new(_: &Path, metadata: &Metadata) -> Self {
        use std::os::unix::fs::MetadataExt as _;
        Self::Inode(metadata.dev(), metadata.ino())
    }

    #[cfg(not(unix))]
    fn new(path: &Path, _: &Metadata) -> Self {
        Self::Path(fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf()))
    }
}

/// A file that may be read as a log.
#[derive(Debug)]
struct CandidateFile {
    path: PathBuf,
    /// The node names that the user gave to this file. More than one is reported as a problem.
    nodes: BTreeSet<String>,
    /// Already known for a file found in a directory or archive; otherwise read later.
    head: Option<HeadSummary>,
    is_regular_file: bool,
}

/// Accumulates the distinct files that the arguments refer to, and the problems found.
pub(super) struct InputSearch<'a> {
    first_timestamp: FirstTimestampFn<'a>,
    /// Whether a directory or archive that contains only option files is a valid input.
    pub(super) accepts_option_files: bool,
    candidates: BTreeMap<FileIdentity, CandidateFile>,
    entries: ClassifiedFiles,
    own_reports: BTreeSet<PathBuf>,
    problems: Vec<InputProblem>,
}

impl<'a> InputSearch<'a> {
    pub(super) fn new(first_timestamp: FirstTimestampFn<'a>) -> Self {
        Self {
            first_timestamp,
            accepts_option_files: false,
            candidates: BTreeMap::new(),
            entries: ClassifiedFiles::new(),
            own_reports: BTreeSet::new(),
            problems: Vec::new(),
        }
    }

    /// Adds a file, directory, archive or `-`. `node` is the node name that the user gave to it.
    pub(super) fn add_argument(&mut self, path: &Path, node: Option<&String>) {
        let candidate = |is_regular_file| CandidateFile {
            path: path.to_path_buf(),
            nodes: node.cloned().into_iter().collect(),
            head: None,
            is_regular_file,
        };
        if path == Path::new(STDIN) {
            return self.add_candidate(FileIdentity::Stdin, candidate(false));
        }
        match directory::metadata(path) {
            Err(error) => self.problems.push(InputProblem::from_io(path, &error)),
            Ok(metadata) if metadata.is_dir() || is_archive(path) => self.add_collection(path, node),
            Ok(metadata) => self.add_candidate(FileIdentity::new(path, &metadata), candidate(metadata.is_file())),
        }
    }

    fn add_collection(&mut self, root: &Path, node: Option<&String>) {
        let FileCollection { items, skipped_files, skipped_dirs, own_reports, problems, .. } =
            FileCollection::scan(root, self.first_timestamp);
        self.own_reports.extend(own_reports);
        let is_analyzable = |kind: FileKind| {
            kind.is_log()
                || matches!(
                    kind,
                    FileKind::Catalog
                        | FileKind::StateFile
                        | FileKind::Status
                        | FileKind::Sessions
                        | FileKind::NotCollected
                )
        };
        let has_options = self.accepts_option_files && items.iter().any(|item| item.info.kind == FileKind::OptionFile);
        // The bundle of an operator's recovery status has only these.
        let has_containers = items.iter().any(|item| item.path.ends_with(CONTAINER_FILE));
        if problems.is_empty()
            && !has_options
            && !has_containers
            && !items.iter().any(|item| is_analyzable(item.info.kind))
        {
            let skipped = skipped_files + items.len() as u64;
            return self.problems.push(InputProblem::NoLogInDirectory { path: root.to_path_buf(), skipped });
        }
        if skipped_files + skipped_dirs > 0 {
            self.problems.push(InputProblem::Skipped {
                path: root.to_path_buf(),
                files: skipped_files,
                folders: skipped_dirs,
            });
        }
        self.problems.extend(problems);
        for CollectionFile { path, info, head, .. } in items {
            if info.kind.is_log() {
                let identity = fs::metadata(&path)
                    .map_or(FileIdentity::Path(path.clone()), |metadata| FileIdentity::new(&path, &metadata));
                let nodes = node.cloned().into_iter().collect();
                self.add_candidate(
                    identity,
                    CandidateFile { path: path.clone(), nodes, head: Some(head), is_regular_file: true },
                );
            }
            self.entries.insert(path, ClassifiedFile { node: node.cloned(), ..info });
        }
    }

    /// Adds a file. Of two paths to the same file, keeps the one that is not a symbolic link, or else the shorter one.
    fn add_candidate(&mut self, identity: FileIdentity, mut new: CandidateFile) {
        if let Some(mut old) = self.candidates.remove(&identity) {
            if path_sort_key(&old.path) < path_sort_key(&new.path) {
                std::mem::swap(&mut new, &mut old);
            }
            new.nodes.append(&mut old.nodes);
        }
        self.candidates.insert(identity, new);
    }

    /// Returns the files that can be opened, and the problems of the others.
    pub(super) fn finish(mut self) -> FoundFiles {
        // The files of a directory or an archive have been counted, and have their summaries.
        let mut named = self.candidates.values().filter(|candidate| candidate.head.is_none());
        if let Some(excess) = named.nth(MAX_NODE_FILES) {
            self.problems.push(too_many_node_files(excess.path.parent().unwrap_or(&excess.path)));
            self.candidates.retain(|_, candidate| candidate.head.is_some());
        }

        let mut logs = Vec::new();
        for mut candidate in std::mem::take(&mut self.candidates).into_values() {
            let node = self.resolve_node_name(&mut candidate);
            let CandidateFile { path, is_regular_file, head, .. } = candidate;
            let summary =
                if is_regular_file { head.or_else(|| self.read_head(&path)) } else { Some(HeadSummary::default()) };
            if let Some(HeadSummary { first_timestamp, head_hash, start_hash }) = summary {
                logs.push(LogFile { path, node, first_timestamp, head_hash, start_hash, can_rotate: is_regular_file });
            }
        }
        FoundFiles { logs, entries: self.entries, problems: self.problems, own_reports: self.own_reports }
    }

    /// Returns the alphabetically first node name given to the file, and reports each other name as a problem.
    fn resolve_node_name(&mut self, candidate: &mut CandidateFile) -> Option<String> {
        let used = candidate.nodes.pop_first()?;
        for ignored in std::mem::take(&mut candidate.nodes) {
            let (path, used) = (candidate.path.clone(), used.clone());
            self.problems.push(InputProblem::NamedTwice { path, used, ignored });
        }
        Some(used)
    }

    /// Summarizes the first bytes of a log. Returns `None`, and records why, if it cannot be opened or is a report.
    fn read_head(&mut self, path: &Path) -> Option<HeadSummary> {
        let mut opened = open(path).map_err(|problem| self.problems.push(problem)).ok()?;
        let (head, _) = read_up_to(&mut opened.reader, SNIFF_BYTES);
        if is_own_report(&head) {
            self.own_reports.insert(path.to_path_buf());
            return None;
        }
        Some(HeadSummary::new(&head, self.first_timestamp))
    }
}

fn path_sort_key(path: &Path) -> (bool, usize, &Path) {
    (path.is_symlink(), path.as_os_str().len(), path)
}

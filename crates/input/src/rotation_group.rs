//! Groups the rotated files of each log and orders them oldest first.
//!
//! File names determine the groups, and first timestamps determine the order. No file is opened here; the caller
//! supplies the timestamps.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::directory::file_name;
use super::problem::InputProblem;
use galera_rca_log::file_name::LogName;

/// A log file or stream, with the values derived from its first bytes.
#[derive(Debug, Clone)]
pub(super) struct LogFile {
    pub(super) path: PathBuf,
    /// The node name that the user gave to it.
    pub(super) node: Option<String>,
    /// The first timestamp in the file, in the caller's unit.
    pub(super) first_timestamp: Option<i64>,
    /// Hash of the first decompressed bytes; `None` for a stream.
    pub(super) head_hash: Option<u64>,
    /// Hash of the first 8 KiB; `None` for a shorter file and for a stream.
    pub(super) start_hash: Option<u64>,
    /// `false` for pipes and standard input, which have no rotated files.
    pub(super) can_rotate: bool,
}

/// The current and rotated files of one log.
#[derive(Debug)]
pub(super) struct RotationGroup {
    /// Oldest first; never empty.
    pub(super) files: Vec<PathBuf>,
    pub(super) node: Option<String>,
    /// The parsed name of the newest file, whose base all files share. For a pipe, the base is its whole name.
    pub(super) name: LogName,
    /// The directory of the files as the user gave it; empty for the working directory.
    pub(super) dir: PathBuf,
    pub(super) can_rotate: bool,
}

/// Directory, base name, node name and, for a stream, its path, so that streams are never grouped.
type RotationGroupKey = (PathBuf, String, Option<String>, Option<PathBuf>);

/// Lists the non-empty files of the log at `path`, including its rotated files, newest first and 30 at most.
pub fn with_rotated_files(path: &Path) -> Vec<PathBuf> {
    const MAX_FILES: usize = 30;
    let base = LogName::parse(&file_name(path)).base;
    let entries = path.parent().and_then(|directory| super::roots::read_dir(directory).ok());
    let mut files = Vec::new();
    for entry in entries.into_iter().flatten().flatten() {
        let name = LogName::parse(&file_name(&entry.path()));
        let is_same_log = name.base == base || name.as_infix_rotation().is_some_and(|inner| inner.base == base);
        if is_same_log
            && let Ok(metadata) = fs::metadata(entry.path())
            && metadata.is_file()
            && metadata.len() > 0
        {
            files.push((metadata.modified().ok(), entry.path()));
        }
    }
    files.sort();
    files.into_iter().rev().take(MAX_FILES).map(|(_, path)| path).collect()
}

/// Groups files by log, dropping and reporting compressed copies. The result does not depend on the order of `files`.
pub(super) fn group_rotated_files(files: Vec<LogFile>, problems: &mut Vec<InputProblem>) -> Vec<RotationGroup> {
    let mut members: Vec<GroupMember> = files.into_iter().map(GroupMember::new).collect();
    resolve_infix_rotations(&mut members);
    propagate_node_names(&mut members);
    let mut groups: BTreeMap<RotationGroupKey, Vec<GroupMember>> = BTreeMap::new();
    for member in members {
        groups.entry(member.group_key()).or_default().push(member);
    }

    let mut rotation_groups = Vec::new();
    for mut members in groups.into_values() {
        drop_compressed_copies(&mut members, problems);
        // Files that begin alike do not follow each other. One is a copy, which the contents will show.
        let mut starts = BTreeSet::new();
        let has_known_start =
            |member: &mut GroupMember| member.file.start_hash.is_some_and(|hash| !starts.insert(hash));
        let copies = Vec::from_iter(members.extract_if(.., has_known_start));

        rotation_groups.extend(build_group(members));
        rotation_groups.extend(copies.into_iter().filter_map(|copy| build_group(vec![copy])));
    }
    rotation_groups
}

/// A log file with its parsed name and canonical directory.
struct GroupMember {
    file: LogFile,
    name: LogName,
    dir: PathBuf,
}

impl GroupMember {
    fn new(file: LogFile) -> Self {
        let name = file_name(&file.path);
        let name = if file.can_rotate { LogName::parse(&name) } else { LogName { base: name, number: 0, date: None } };
        let parent = file.path.parent().unwrap_or(Path::new(""));
        let parent_or_cwd = if parent.as_os_str().is_empty() { Path::new(".") } else { parent };
        let dir = fs::canonicalize(parent_or_cwd).unwrap_or_else(|_| parent.to_path_buf());
        Self { file, name, dir }
    }

    fn log_key(&self) -> (PathBuf, String) {
        (self.dir.clone(), self.name.base.clone())
    }

    fn group_key(&self) -> RotationGroupKey {
        let (dir, base) = self.log_key();
        let stream_path = (!self.file.can_rotate).then(|| self.file.path.clone());
        (dir, base, self.file.node.clone(), stream_path)
    }
}

/// Treats `error.1.log` as a rotated file if there is an `error.log` in the same directory.
fn resolve_infix_rotations(members: &mut [GroupMember]) {
    let unrotated: BTreeSet<_> = members
        .iter()
        .filter(|member| member.name.number == 0 && member.name.date.is_none())
        .map(GroupMember::log_key)
        .collect();
    for member in members.iter_mut().filter(|member| member.file.can_rotate) {
        if let Some(infix_name) = member.name.as_infix_rotation()
            && unrotated.contains(&(member.dir.clone(), infix_name.base.clone()))
        {
            member.name = infix_name;
        }
    }
}

/// Applies a node name given for one file of a log to its other files. Nothing is propagated if two different names
/// were given, because the files are then logs of different nodes.
fn propagate_node_names(members: &mut [GroupMember]) {
    let mut names: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
    for member in members.iter() {
        names.entry(member.log_key()).or_default().extend(member.file.node.clone());
    }
    for member in members.iter_mut().filter(|member| member.file.can_rotate) {
        if let Some(names) = names.get(&member.log_key())
            && names.len() == 1
        {
            member.file.node = names.first().cloned();
        }
    }
}

/// Drops `error.log.1.gz` if there is an `error.log.1` that starts with the same bytes, so that no event is counted
/// twice. Both exist when the compressor keeps its input or has not removed it yet.
fn drop_compressed_copies(members: &mut Vec<GroupMember>, problems: &mut Vec<InputProblem>) {
    members.sort_by(|a, b| {
        let length = |member: &GroupMember| member.file.path.as_os_str().len();
        length(a).cmp(&length(b)).then_with(|| a.file.path.cmp(&b.file.path))
    });
    let mut originals: BTreeMap<_, PathBuf> = BTreeMap::new();
    members.retain(|GroupMember { file, name, .. }| {
        let Some(head_hash) = file.head_hash else { return true };
        // While a container waits to be restarted, its previous log is identical to its current log.
        let name =
            if file_name(&file.path).contains("previous") { &LogName { number: 0, ..name.clone() } } else { name };
        if let Some(original) = originals.get(&(head_hash, name.clone())) {
            let (path, of) = (file.path.clone(), original.clone());
            problems.push(InputProblem::CompressedCopy { path, of });
            return false;
        }
        originals.insert((head_hash, name.clone()), file.path.clone());
        true
    });
}

fn build_group(mut members: Vec<GroupMember>) -> Option<RotationGroup> {
    sort_by_age(&mut members);
    let newest = members.last()?;
    Some(RotationGroup {
        node: newest.file.node.clone(),
        name: newest.name.clone(),
        dir: newest.file.path.parent().unwrap_or(Path::new("")).to_path_buf(),
        can_rotate: newest.file.can_rotate,
        files: members.into_iter().map(|member| member.file.path).collect(),
    })
}

/// Sorts oldest first. A file without a timestamp inherits that of the file that precedes it by name, because comparing
/// some pairs by timestamp and others by name would not be a total order.
fn sort_by_age(members: &mut [GroupMember]) {
    members.sort_by(|a, b| a.name.age_key().cmp(&b.name.age_key()).then_with(|| a.file.path.cmp(&b.file.path)));
    let mut timestamp = members.iter().find_map(|member| member.file.first_timestamp);
    for member in members.iter_mut() {
        timestamp = member.file.first_timestamp.or(timestamp);
        member.file.first_timestamp = timestamp;
    }
    members.sort_by_key(|member| member.file.first_timestamp);
}

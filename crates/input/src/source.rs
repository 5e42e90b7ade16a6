//! Defines [`LogSource`] and gives each log a short name that is unique within a run and independent of the argument
//! order.
//!
//! Names are derived from file and directory names only. Whether two logs belong to the same node is determined later
//! from their content.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use galera_rca_node::layout::parse_node_dir_name;
use galera_rca_node::pod::PodEvent;

use super::directory::file_name;
use super::name_hint::{NameHint, classify_name};
use super::rotation_group::RotationGroup;
use galera_rca_log::file_name::{LogName, is_generic, is_generic_dir};

/// One log: a file with its rotated files, a pipe, or standard input (`-`).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogSource {
    /// The paths to open, oldest first; never empty.
    pub files: Vec<PathBuf>,
    /// A name that is unique among the sources of one discovery, such as `node1` or `node3.mariabackup.backup`.
    pub short_name: String,
    /// `short_name` without the number that has made it unique.
    pub name_in_path: String,
    /// The node of this log, if the user named it or the name of a backup log shows it.
    pub node: Option<String>,
    /// Whether the file name identifies no node, as with `syslog`, `error.log` or standard input.
    pub has_generic_name: bool,
    /// Whether this is a system, proxy or backup log found in a directory or archive, which need not contain server
    /// lines.
    pub is_optional: bool,
    /// Whether the log was found in the directory of a host or pod.
    pub is_collected: bool,
    /// For a log assembled from a node directory, the consecutive runs of `files` to be merged. Otherwise empty.
    pub merge_sources: Vec<MergeSource>,
}

/// A run of files that are consecutive in time. Different merge sources of one log may cover the same period.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum MergeSource {
    /// The next `files` files are server logs.
    Server { files: usize },
    /// The next `files` files are system logs with lines of all programs.
    System { files: usize },
    /// The next file is a pod description, and these are its events for this node.
    PodEvents(Vec<PodEvent>),
    /// The output of `journalctl`, held in memory. Its entry in `files` is only a name for citations.
    Journal(Vec<u8>),
}

impl MergeSource {
    /// Returns the number of files in the run.
    fn file_count(&self) -> usize {
        match self {
            Self::Server { files } | Self::System { files } => *files,
            Self::PodEvents(_) | Self::Journal(_) => 1,
        }
    }

    /// Returns whether the files of the run are logs that can be opened.
    pub fn has_log_files(&self) -> bool {
        matches!(self, Self::Server { .. } | Self::System { .. })
    }
}

impl LogSource {
    /// Returns each run of consecutive files with its kind. A log that needs no merge is one run.
    pub fn runs(&self) -> Vec<(MergeSource, &[PathBuf])> {
        if self.merge_sources.is_empty() {
            return vec![(MergeSource::Server { files: self.files.len() }, &self.files)];
        }
        let (mut rest, mut runs) = (&self.files[..], Vec::new());
        for run in &self.merge_sources {
            let Some((files, later)) = rest.split_at_checked(run.file_count()) else { break };
            runs.push((run.clone(), files));
            rest = later;
        }
        runs
    }

    /// Adds a run of further files about the same server, to be merged with the others by time.
    pub fn add_run(&mut self, run: MergeSource, files: &[PathBuf]) {
        if self.merge_sources.is_empty() {
            self.merge_sources.push(MergeSource::Server { files: self.files.len() });
        }
        self.files.extend_from_slice(files);
        self.merge_sources.push(run);
    }

    /// Adds the journal of the server's host, to be merged with the files by time and cited as `name`.
    pub fn add_journal(&mut self, name: &str, journal: Vec<u8>) {
        self.add_run(MergeSource::Journal(journal), &[name.into()]);
    }

    /// Returns the last file of each run of consecutive log files.
    pub fn newest_files(&self) -> Vec<&PathBuf> {
        self.runs().into_iter().filter(|(run, _)| run.has_log_files()).filter_map(|(_, files)| files.last()).collect()
    }

    /// Returns whether this is the output of the backup program, which accompanies the log of its server.
    pub fn is_backup_log(&self) -> bool {
        self.files.iter().all(|path| LogName::parse(&file_name(path)).split_backup_name().is_some())
    }

    /// Returns whether the files are named like data, such as `notes.json`, and not like a log.
    pub fn is_named_like_data(&self) -> bool {
        self.files.iter().all(|path| classify_name(&file_name(path)) == NameHint::NotLog)
    }

    /// Returns whether the files must be merged by time instead of being read one after another.
    pub fn needs_merge(&self) -> bool {
        !matches!(self.merge_sources[..], [] | [MergeSource::Server { .. }])
    }
}

/// Converts rotation groups to sources with short names, which are not yet unique.
pub(super) fn name_sources(groups: Vec<RotationGroup>) -> Vec<LogSource> {
    let mut named: Vec<NamedGroup> = groups.into_iter().map(NamedGroup::new).collect();
    disambiguate_by_ancestors(&mut named);
    named.into_iter().map(NamedGroup::into_source).collect()
}

/// Sorts sources by name in natural order, and appends numbers to duplicate names.
pub(super) fn sort_and_make_unique(mut sources: Vec<LogSource>) -> Vec<LogSource> {
    sources.sort_by(|a, b| natural_sort_key(a).cmp(&natural_sort_key(b)));
    number_duplicate_names(&mut sources);
    sources.sort_by(|a, b| natural_sort_key(a).cmp(&natural_sort_key(b)));
    sources
}

/// A rotation group with the parts from which its short name is built.
struct NamedGroup {
    group: RotationGroup,
    /// The best available name for the log's node.
    label: String,
    /// For a backup log, the tool and phase, such as `mariabackup.backup`.
    backup_suffix: Option<String>,
    /// Whether neither the file name nor the directory name identifies the node.
    is_label_generic: bool,
    has_generic_name: bool,
}

impl NamedGroup {
    fn new(group: RotationGroup) -> Self {
        let name = &group.name;
        let backup = name.split_backup_name().filter(|_| group.can_rotate);
        let name_from_file = match backup {
            Some((node, _)) => node,
            None if group.can_rotate => name.stem(),
            None => stream_name(&name.base),
        };
        let is_uninformative = name_from_file.is_empty() || (group.can_rotate && is_generic(name_from_file));
        let (label, is_label_generic) = if let Some(node) = &group.node {
            (node.clone(), false)
        } else if is_uninformative {
            let dir_label = parse_node_dir_name(&dir_name(&group.dir)).0.to_owned();
            if dir_label.is_empty() || is_generic_dir(&dir_label) {
                (name_from_file.to_owned(), true)
            } else {
                (dir_label, false)
            }
        } else {
            (name_from_file.to_owned(), false)
        };
        let backup = backup.map(|(_, rest)| rest.to_owned());
        let has_generic_name = is_uninformative || name.base == super::STDIN;
        Self { group, label, backup_suffix: backup, is_label_generic, has_generic_name }
    }

    fn into_source(self) -> LogSource {
        let Self {
            group: family,
            label: word,
            backup_suffix: backup,
            is_label_generic: weak,
            has_generic_name: nameless,
        } = self;
        let (stem, node) = match backup {
            None => (word, family.node),
            Some(rest) if word.is_empty() => (rest, None),
            Some(rest) => (format!("{word}.{rest}"), (!weak).then_some(word)),
        };
        LogSource {
            files: family.files,
            short_name: stem,
            name_in_path: String::new(),
            node,
            has_generic_name: nameless,
            is_optional: false,
            is_collected: false,
            merge_sources: Vec::new(),
        }
    }
}

/// Returns `stdin` for `-`, `pipe` for a shell pipe such as `/dev/fd/63`, and otherwise the name itself.
fn stream_name(file_name: &str) -> &str {
    if file_name == super::STDIN {
        "stdin"
    } else if file_name.bytes().all(|byte| byte.is_ascii_digit()) {
        "pipe"
    } else {
        file_name
    }
}

/// Returns the name of a directory, resolving paths such as `.` and `..`. Returns an empty string if it has none.
pub(super) fn dir_name(dir: &Path) -> String {
    let name = file_name(dir);
    if !name.is_empty() {
        return name;
    }
    let dir_or_cwd = if dir.as_os_str().is_empty() { Path::new(".") } else { dir };
    fs::canonicalize(dir_or_cwd).map(|canonical| file_name(&canonical)).unwrap_or_default()
}

/// If generic labels collide, replaces them with the nearest ancestor directory that is not generic. For example,
/// `a/mysql/error.log` and `b/mysql/error.log` become `a` and `b`.
fn disambiguate_by_ancestors(named: &mut [NamedGroup]) {
    let mut used_labels = BTreeSet::new();
    let has_collision = named
        .iter()
        .filter(|entry| entry.is_label_generic)
        .any(|entry| !used_labels.insert((entry.label.clone(), entry.backup_suffix.clone())));
    for entry in named.iter_mut().filter(|it| has_collision && it.is_label_generic) {
        let dir = fs::canonicalize(&entry.group.dir).unwrap_or_else(|_| entry.group.dir.clone());
        let ancestor_names = dir.ancestors().map(file_name);
        let specific_name = ancestor_names.into_iter().find(|name| !name.is_empty() && !is_generic_dir(name));
        if let Some(name) = specific_name {
            entry.label = name;
            entry.is_label_generic = false;
        }
    }
}

/// Renames duplicates to `node1`, `node1-2`, `node1-3`. The first in path order keeps the plain name.
fn number_duplicate_names(sources: &mut [LogSource]) {
    let mut used: BTreeSet<String> = sources.iter().map(|source| source.short_name.clone()).collect();
    let mut assigned = BTreeSet::new();
    for source in sources {
        source.name_in_path.clone_from(&source.short_name);
        if assigned.insert(source.short_name.clone()) {
            continue;
        }
        let mut number = 2_u64;
        let unique = loop {
            let candidate = format!("{}-{number}", source.short_name);
            if used.insert(candidate.clone()) {
                break candidate;
            }
            number += 1;
        };
        source.short_name = unique;
    }
}

/// Returns a key that sorts `node2` before `node10`.
fn natural_sort_key(source: &LogSource) -> (Vec<(String, u64)>, &LogSource) {
    let mut parts = vec![(String::new(), 0_u64)];
    let mut in_number = false;
    for character in source.short_name.chars() {
        if in_number && !character.is_ascii_digit() {
            parts.push((String::new(), 0));
        }
        let digit = character.to_digit(10);
        in_number = digit.is_some();
        if let Some((text, number)) = parts.last_mut() {
            match digit {
                Some(digit) => *number = number.saturating_mul(10).saturating_add(digit.into()),
                None => text.push(character),
            }
        }
    }
    (parts, source)
}

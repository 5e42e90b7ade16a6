//! Groups the files found in directories and archives by node.
//!
//! `layout` classifies each file in isolation. This module makes the decisions that depend on all files: which logs
//! belong to the same server, and which node the other files belong to. It opens no files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use chrono::NaiveDate;
use galera_rca_node::layout::{self, FileKind, Grouping};
use galera_rca_node::pod::PodEvent;

use super::directory::file_name;
use super::source::{LogSource, MergeSource, dir_name};
use galera_rca_log::file_name::LogName;

/// Limits the system logs used per node. Collection tools dump the journal with many different filters, and the dumps
/// with the shortest names are the complete ones.
const MAX_SYSTEM_LOGS: usize = 4;

/// The classification of a relevant file in a directory or archive.
#[derive(Clone, Debug)]
pub(super) struct ClassifiedFile {
    pub(super) kind: FileKind,
    /// The directory that holds the files of this file's node.
    pub(super) node_dir: PathBuf,
    /// How certain it is that all files in `node_dir` belong to one node.
    pub(super) grouping: Grouping,
    /// The node name that the user gave to the whole directory or archive.
    pub(super) node: Option<String>,
    /// The timestamp of the first server log line in the file.
    pub(super) first_timestamp: Option<i64>,
    /// The host name, if this is a `hostname` file, or a system log in a directory that is named after its host.
    pub(super) host: Option<String>,
    /// The events parsed from the file, if it is a pod description.
    pub(super) pod_events: Vec<PodEvent>,
}

/// All relevant files, keyed by path.
pub(super) type ClassifiedFiles = BTreeMap<PathBuf, ClassifiedFile>;

/// A directory with the files of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeDir {
    pub root: PathBuf,
    /// The name of the host, pod or directory. `None` if the directory may hold files of several servers, so that each
    /// file must identify its own node.
    pub name: Option<String>,
    /// Whether the user has given the name with `--node`.
    pub has_assigned_name: bool,
    /// One file of the server's log, whose content may provide a better node name.
    pub log: Option<PathBuf>,
    /// All relevant files in the directory, including the logs.
    pub files: Vec<(PathBuf, FileKind)>,
}

impl NodeDir {
    /// Returns the day of collection if the name of the directory has it, as that of a sosreport does.
    pub fn date_in_name(&self) -> Option<NaiveDate> {
        layout::parse_node_dir_name(&dir_name(&self.root)).1
    }

    /// Returns the small files that are analyzed along with the logs: state files, collection gaps, option files,
    /// certificates and status snapshots.
    pub fn auxiliary_files(&self) -> impl Iterator<Item = &Path> {
        const MAX_NON_STATUS_FILES: usize = 200;
        let files_of_kind =
            |kind| self.files.iter().filter(move |(_, file_kind)| *file_kind == kind).map(|(path, _)| path.as_path());
        let mut statuses: Vec<&Path> =
            files_of_kind(FileKind::Status).chain(files_of_kind(FileKind::Sessions)).collect();
        statuses.sort();
        // Use only the latest pt-stalk sample, because each sample is complete and takes megabytes.
        let sample_prefix = |path: &Path| layout::pt_stalk_prefix(&file_name(path)).map(str::to_owned);
        let latest = statuses.iter().filter_map(|path| sample_prefix(path)).max();
        statuses.retain(|path| sample_prefix(path).is_none() || sample_prefix(path) == latest);
        let others = [
            FileKind::StateFile,
            FileKind::NotCollected,
            FileKind::Unit,
            FileKind::Supervision,
            FileKind::Clock,
            FileKind::HostFacts,
            FileKind::SstAccount,
            FileKind::OptionFile,
            FileKind::Pem,
        ]
        .into_iter()
        .flat_map(files_of_kind);
        let is_of_this_node = |path: &&Path| layout::node_dir(&path.to_string_lossy()).1 == Grouping::Server;
        others.chain(files_of_kind(FileKind::Pods).filter(is_of_this_node)).take(MAX_NON_STATUS_FILES).chain(statuses)
    }
}

/// Identifies a node by its directory and, for pt-stalk samples, by host name, since samples of several hosts can share
/// a directory.
type NodeKey = (PathBuf, Option<String>);

/// Combines the logs of each server into one source, and returns the sources and the node directories.
pub(super) fn group_by_node(sources: Vec<LogSource>, entries: &ClassifiedFiles) -> (Vec<LogSource>, Vec<NodeDir>) {
    let mut builders: BTreeMap<NodeKey, NodeDirBuilder<'_>> = BTreeMap::new();
    for (path, entry) in entries {
        builders.entry(node_key(path, entry, entries)).or_default().files.push((path, entry));
    }
    let mut merged_sources = Vec::new();
    for source in sources {
        match source.files.iter().find_map(|path| entries.get_key_value(path)) {
            Some((path, entry)) => {
                builders.entry(node_key(path, entry, entries)).or_default().logs.push((entry, source))
            }
            None => merged_sources.push(source),
        }
    }
    let pods: Vec<_> = entries.iter().filter(|(_, entry)| entry.kind == FileKind::Pods).collect();
    let node_dirs = builders
        .into_iter()
        .filter_map(|((root, _), builder)| builder.finish(root, &pods, &mut merged_sources))
        .collect();
    (merged_sources, node_dirs)
}

fn node_key(path: &Path, entry: &ClassifiedFile, entries: &ClassifiedFiles) -> NodeKey {
    let host = |sample| entries.get(&path.with_file_name(format!("{sample}hostname")))?.host.clone();
    (entry.node_dir.clone(), layout::pt_stalk_prefix(&file_name(path)).and_then(host))
}

type ClassifiedLog<'a> = (&'a ClassifiedFile, LogSource);

/// The files and logs collected so far for one node directory.
#[derive(Default)]
struct NodeDirBuilder<'a> {
    files: Vec<(&'a PathBuf, &'a ClassifiedFile)>,
    logs: Vec<ClassifiedLog<'a>>,
}

impl<'a> NodeDirBuilder<'a> {
    /// Appends the directory's logs to `sources`, combining those of its server. Returns `None` if the same files
    /// were also found under another path.
    fn finish(
        mut self,
        root: PathBuf,
        pods: &[(&PathBuf, &ClassifiedFile)],
        sources: &mut Vec<LogSource>,
    ) -> Option<NodeDir> {
        let grouping = self.files.iter().map(|(_, entry)| entry.grouping).max()?;
        if self.logs.is_empty() && self.files.iter().any(|(_, entry)| entry.kind == FileKind::ServerLog) {
            // All its logs are links to those of another directory, so its other files are too.
            return None;
        }
        let dir_name = dir_name(&root);
        let (host_or_pod, _) = layout::parse_node_dir_name(&dir_name);
        let explicit_name = self.files.iter().find_map(|(_, entry)| entry.node.as_deref().or(entry.host.as_deref()));
        let name = explicit_name.unwrap_or(host_or_pod);

        let node_logs = self.take_node_logs(&root, grouping);
        let has_other_servers = self.logs.iter().any(|(entry, _)| entry.kind == FileKind::ServerLog);
        let mut log = combine_logs(node_logs);
        if let Some(log) = &mut log {
            if grouping > Grouping::Loose {
                (log.short_name, log.has_generic_name, log.is_collected) = (name.to_owned(), false, true);
            }
            add_pod_events(log, &root, host_or_pod, pods);
        }
        for (entry, mut other) in self.logs {
            if let Some(log) = log.as_ref().filter(|_| entry.kind == FileKind::BackupLog && grouping > Grouping::Loose)
            {
                (other.short_name, other.node) = (format!("{name}.backup"), Some(log.short_name.clone()));
            }
            other.is_optional = entry.kind != FileKind::ServerLog;
            sources.push(other);
        }
        let is_single_node = !has_other_servers
            && (grouping > Grouping::Loose || self.files.iter().all(|(path, _)| is_generic_path(path, &root)));
        let node_dir = NodeDir {
            name: is_single_node.then(|| name.to_owned()),
            has_assigned_name: self.files.iter().any(|(_, entry)| entry.node.is_some()),
            log: log.as_ref().and_then(|log| log.files.first().cloned()).filter(|_| is_single_node),
            files: self.files.iter().map(|(path, entry)| ((*path).clone(), entry.kind)).collect(),
            root,
        };
        sources.extend(log);
        Some(node_dir)
    }

    /// Removes and returns the logs of this directory's server, oldest first, followed by the system logs of its host.
    fn take_node_logs(&mut self, root: &Path, grouping: Grouping) -> Vec<ClassifiedLog<'a>> {
        let server_log_count = self.logs.iter().filter(|(entry, _)| entry.kind == FileKind::ServerLog).count();
        // Next to the journal of the directory's host, a name such as `shop.log` is that of a service, not of another node.
        let is_host = self.logs.len() == 2 && self.logs.iter().any(|(entry, _)| entry.host.is_some());
        let belongs_to_node = |(entry, log): &mut ClassifiedLog<'_>| {
            let has_generic_path = log.files.iter().all(|path| is_generic_path(path, root));
            entry.kind == FileKind::ServerLog
                && match grouping {
                    Grouping::Server => true,
                    Grouping::Machine => server_log_count == 1 || has_generic_path,
                    Grouping::Loose => is_host || (server_log_count == 1 && has_generic_path),
                }
        };
        let mut node_logs: Vec<_> = self.logs.extract_if(.., belongs_to_node).collect();
        node_logs.sort_by_key(|(entry, _)| entry.first_timestamp);
        if grouping == Grouping::Loose && node_logs.is_empty() {
            return node_logs;
        }
        let mut system_logs: Vec<_> =
            self.logs.extract_if(.., |(entry, _)| entry.kind == FileKind::SystemLog).collect();
        system_logs.sort_by_cached_key(|(_, log)| log.files.last().map(|path| file_name(path).len()));
        // If several servers share the host, kernel messages cannot be attributed to one of them.
        system_logs.truncate(if node_logs.is_empty() && server_log_count > 0 { 0 } else { MAX_SYSTEM_LOGS });
        node_logs.extend(system_logs);
        node_logs
    }
}

/// Returns whether the path below `root` is generic, meaning that it does not name a particular server.
fn is_generic_path(path: &Path, root: &Path) -> bool {
    let path = path.with_file_name(LogName::parse(&file_name(path)).base);
    let relative = path.trim_prefix(root).to_string_lossy();
    // Configuration fragments in `.d` directories have arbitrary names and numbers, which do not indicate a node.
    relative.contains(".d/") || layout::snapshot_node_name(&relative).is_empty() || layout::is_generic_path(&relative)
}

/// Combines logs into one source with one merge input each. Returns `None` if `logs` is empty.
fn combine_logs(logs: Vec<ClassifiedLog<'_>>) -> Option<LogSource> {
    let (first, log) = logs.first()?;
    let mut combined = LogSource { files: Vec::new(), is_optional: first.kind == FileKind::SystemLog, ..log.clone() };
    for (entry, log) in logs {
        let files = log.files.len();
        combined.merge_sources.push(if entry.kind == FileKind::SystemLog {
            MergeSource::System { files }
        } else {
            MergeSource::Server { files }
        });
        combined.files.extend(log.files);
    }
    Some(combined)
}

/// Adds the events of `pod` to its log. A pod description can be anywhere in the collection, so events are matched by
/// pod name, and by namespace where the paths show one, since two namespaces may use the same pod name.
fn add_pod_events(log: &mut LogSource, root: &Path, pod: &str, descriptions: &[(&PathBuf, &ClassifiedFile)]) {
    let mentions_namespace = |path: &Path, namespace: &str| {
        path.iter().any(|part| Path::new(part).file_stem().is_some_and(|stem| stem == namespace))
    };
    for (path, entry) in
        descriptions.iter().filter(|(_, entry)| entry.grouping < Grouping::Server || entry.node_dir == root)
    {
        let belongs_to_pod = |event: &&PodEvent| {
            event.pod == pod
                && (mentions_namespace(root, &event.namespace) || !mentions_namespace(path, &event.namespace))
        };
        let events: Vec<PodEvent> = entry.pod_events.iter().filter(belongs_to_pod).cloned().collect();
        if !events.is_empty() {
            log.files.push((*path).clone());
            log.merge_sources.push(MergeSource::PodEvents(events));
        }
    }
}

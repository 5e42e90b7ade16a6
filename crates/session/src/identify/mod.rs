//! Decides from their contents which server and which period each input describes.
//!
//! Every line of a server is analyzed once, and only the latest files of a node describe its present. Names of files and
//! directories count only where the contents allow two readings.
//!
//! The inputs have been scanned once, grouped by their paths. The decisions are made in this order:
//!
//! 1. [`unrelated`] finds the logs of other programs, and notes that only quote the other inputs.
//! 2. [`same_server`] removes excerpts, and groups the remaining inputs by server.
//! 3. [`period`] chooses the logs and files that are used for each server.
//! 4. [`clusters`] separates the clusters whose nodes have the same names.
//!
//! The result is an [`Identification`], with which the session groups the files again. The model then assigns the
//! other servers to clusters, by the views that they share.

mod clusters;
mod left_out;
mod period;
mod same_server;
mod server_input;
mod shared_lines;
mod unrelated;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use galera_rca_document::left_out::LeftOutReason;
use galera_rca_document::printable::printable;
use galera_rca_input::{DiscoveredInputs, FoundFiles, LogSource, MergeSource};
use galera_rca_log::decode::DecodeOptions;
use galera_rca_model::log::Log;
use galera_rca_plan::bootstrap::evidence::NodeStateFile;
use thiserror::Error;

use self::server_input::{Directory, ServerInput};
use self::shared_lines::LineComparer;
use crate::problem::SessionProblem;

/// Inputs whose contents allow two readings that need different answers. No report may be based on them.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum AmbiguousInputs {
    /// A log without a name or UUID continues the logs of several nodes equally well.
    #[error(
        "cannot tell which node wrote {log}, because it shares lines with both {first} and {second}; assign it with \
         --node NAME={log}"
    )]
    Node { log: String, first: String, second: String },

    /// Two directories have the same node name, but nothing shows whether they are from one cluster.
    #[error(
        "cannot tell whether {first} and {second} are the same node, because they have the same name but no common \
         history; pass only one of them, or extract them and name each node with --node NAME=DIR"
    )]
    Cluster { first: String, second: String },

    /// Two directories of one node differ, but nothing shows which is the later one.
    #[error(
        "cannot tell whether {first} or {second} is the later state of this node, because their files differ and \
         no time shows their order; pass only the later one, or name each with --node NAME=DIR if they are different nodes"
    )]
    Period { first: String, second: String },
}

/// What has to change in the grouping by paths.
#[derive(Debug, Default)]
pub(crate) struct Identification {
    /// The files that are not grouped by their paths again. They are either not used, or are in `added_runs`.
    pub excluded: BTreeSet<PathBuf>,
    /// The servers that are not used, in files that have several. Each is the first file and the index of the server.
    pub excluded_servers: BTreeSet<(PathBuf, usize)>,
    /// The excluded files that only quote the other inputs. Like other notes, they are not worth a line in the report.
    notes: BTreeSet<PathBuf>,
    /// Runs of files to merge with a log, each after a file of that log.
    added_runs: Vec<(PathBuf, MergeSource, Vec<PathBuf>)>,
    /// The node of the logs with these files, where logs of different periods stay separate.
    node_names: BTreeMap<PathBuf, String>,
    /// The number of the cluster in each of these directories, if several clusters have the same node names.
    cluster_by_directory: BTreeMap<PathBuf, usize>,
    /// Why a file is not used in full, and the input that is used in its place.
    reasons: BTreeMap<PathBuf, (LeftOutReason, Option<PathBuf>)>,
    /// The state files that later evidence has replaced. Their data has existed, so they still guard a bootstrap.
    pub earlier_state_files: Vec<NodeStateFile>,
    /// The inputs that had to be left out although they may matter.
    pub problems: Vec<SessionProblem>,
    pub ambiguities: Vec<AmbiguousInputs>,
}

/// Identifies the `inputs`, which are the grouped files of `found`. `logs` has the scanned servers of each source, and
/// `options` its decoding options. Logs that may share lines are read again.
pub(crate) fn identify(
    found: &FoundFiles,
    inputs: &DiscoveredInputs,
    logs: &[Vec<&Log>],
    options: &[DecodeOptions],
) -> Identification {
    let mut result = Identification::default();
    for report in &found.own_reports {
        result.reasons.insert(report.clone(), (LeftOutReason::OwnReport, None));
    }

    let directories = Vec::from_iter(inputs.node_dirs.iter().filter_map(Directory::read));
    let mut servers = ServerInput::list(&inputs.sources, logs, &directories);
    let comparer = LineComparer::new(options, servers.len());

    unrelated::remove_unrelated(&mut servers, &mut result);
    same_server::remove_excerpts(&mut servers, &comparer, &mut result);
    let groups = same_server::group_by_server(&servers, &comparer, &mut result);
    period::choose_evidence(&groups, &comparer, &mut result);
    result.cluster_by_directory = clusters::number_clusters(&groups);

    result.exclude_files_without_servers(&inputs.sources, logs);
    result
}

impl Identification {
    /// Returns whether the grouping by paths was right.
    pub(crate) fn keeps_grouping(&self) -> bool {
        self.excluded.is_empty() && self.node_names.is_empty() && self.cluster_by_directory.is_empty()
    }

    /// Groups the files as if those that are not used did not exist, with all overlapping logs of a server in one source.
    pub(crate) fn regroup(&self, found: &FoundFiles) -> DiscoveredInputs {
        let mut inputs = found.group(&self.excluded);
        for source in &mut inputs.sources {
            for (target, run, files) in &self.added_runs {
                if source.files.contains(target) {
                    source.add_run(run.clone(), files);
                }
            }
            if let Some(name) = source.files.iter().find_map(|file| self.node_names.get(file)) {
                source.node = Some(name.clone());
                source.short_name.clone_from(name);
            }
        }

        // A name has to be unique only within its cluster.
        let mut used_names = BTreeSet::new();
        for source in inputs.sources.iter_mut().filter(|source| source.node.is_none()) {
            let Some(cluster) = self.cluster_of(source) else { continue };
            if used_names.insert((cluster, source.name_in_path.clone())) {
                source.short_name.clone_from(&source.name_in_path);
            }
        }
        inputs
    }

    /// Returns the number of the cluster of a log, if the model must not compare it with the logs of other clusters.
    pub(crate) fn cluster_of(&self, source: &LogSource) -> Option<usize> {
        source.files[0].ancestors().find_map(|directory| self.cluster_by_directory.get(directory)).copied()
    }

    /// Returns whether a source is not used because it seems to quote the other inputs.
    pub(crate) fn is_left_out_as_notes(&self, source: &LogSource) -> bool {
        self.notes.contains(&source.files[0])
    }

    /// Returns the files of which nothing is used.
    pub(crate) fn unused_files(&self) -> BTreeSet<PathBuf> {
        let added = BTreeSet::from_iter(self.added_runs.iter().flat_map(|(.., files)| files));
        self.excluded.iter().filter(|path| !added.contains(path)).cloned().collect()
    }

    /// Leaves out files, because of `reason`. `other` is the input that is used in their place.
    fn leave_out_files<'p>(
        &mut self,
        files: impl IntoIterator<Item = &'p PathBuf>,
        reason: LeftOutReason,
        other: Option<&Path>,
    ) {
        for file in files {
            self.excluded.insert(file.clone());
            self.reasons.insert(file.clone(), (reason, other.map(Path::to_path_buf)));
        }
    }

    /// Leaves out the log of one server. Other servers in the same files are kept.
    fn leave_out_log(&mut self, input: &ServerInput<'_>, reason: LeftOutReason, other: Option<&Path>) {
        let Some(log) = &input.log else { return };
        if log.shares_files {
            self.excluded_servers.insert((log.source.files[0].clone(), log.server_index));
        } else {
            self.leave_out_files(&log.source.files, reason, other);
        }
    }

    /// Leaves out each source with several servers if none of them is used.
    fn exclude_files_without_servers(&mut self, sources: &[LogSource], logs: &[Vec<&Log>]) {
        for (source, servers) in sources.iter().zip(logs) {
            let is_excluded = |server| self.excluded_servers.contains(&(source.files[0].clone(), server));
            if (0..servers.len()).all(is_excluded) {
                self.leave_out_files(&source.files, LeftOutReason::Copy, None);
            }
        }
    }
}

/// Formats a path for a message.
fn shown(path: &Path) -> String {
    printable(path.to_string_lossy().as_bytes())
}

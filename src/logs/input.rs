//! The options that select the inputs, and the reading of those inputs into a `Session`.

use super::{AnalysisArgs, NoInputError, total_bytes};
use crate::options::{ExportSplitArgs, IgnoreArgs, RuleDirArgs, SeverityArg, parse_named_file};
use crate::progress::Progress;
use crate::{help, local_log, threads};
use anyhow::Result;
use clap::{Args, ValueEnum};
use galera_rca_input::{STDIN, is_stream, open, read_head, read_small_file, with_whole_directories};
use galera_rca_model::platform::PlatformChoice;
use galera_rca_node::kind::{SNIFF_BYTES, is_snapshot, is_state_file};
use galera_rca_node::state_file::{self, StateFile};
use galera_rca_plan::bootstrap::evidence::NodeStateFile;
use galera_rca_session::{AmbiguousInputs, Session, SessionProblem};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// Inputs up to this total size are scanned on one thread, because starting a second one takes longer.
const MAX_SINGLE_THREAD_BYTES: u64 = 256 << 10;

/// Name of the file in the data directory in which Galera saves the cluster UUID and the last seqno.
const GRASTATE_FILE_NAME: &str = "grastate.dat";

/// The options that select the logs to read.
#[derive(Clone, Debug, Default, Args)]
pub struct InputArgs {
    /// Log files, directories or archives; - for standard input.
    ///
    /// Files can be compressed with gzip, zstd or xz, and archives can be tar or zip. If you do not specify a log,
    /// galera-rca reads redirected standard input, the logs listed in the settings file or the local server's log, in
    /// that order of preference.
    #[arg(value_name = "FILE|DIR|-")]
    pub inputs: Vec<PathBuf>,
    /// Read FILE as the log of node NAME (repeatable).
    #[arg(long = "node", value_name = "NAME=FILE", value_parser = parse_named_file, help_heading = help::INPUT)]
    pub nodes: Vec<(String, PathBuf)>,
    /// Read the log of the server on this host.
    ///
    /// Standard input and the nodes in the settings file are ignored. Use this option in scripts and under Ansible, where
    /// standard input is an empty pipe.
    #[arg(long, conflicts_with_all = ["inputs", "nodes"], help_heading = help::INPUT)]
    pub local: bool,
    #[command(flatten)]
    pub export_split: ExportSplitArgs,
    /// Print commands for this platform.
    ///
    /// By default, the platform is inferred from the logs. A container or pod that 'galera-rca collect' has described
    /// keeps its own platform.
    #[arg(long, value_enum, value_name = "NAME", help_heading = help::INPUT)]
    pub platform: Option<PlatformArg>,
    /// Year to assume for timestamps without one.
    ///
    /// Traditional syslog timestamps have no year. By default, it is inferred from the other inputs, the time of
    /// collection or the current date.
    #[arg(long, value_name = "YYYY", value_parser = clap::value_parser!(i32).range(1990..=2100))]
    #[arg(help_heading = help::INPUT)]
    pub year: Option<i32>,
    /// Number of threads for scanning logs.
    ///
    /// The default is one per CPU, up to 4.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=64), help_heading = help::INPUT)]
    pub threads: Option<u8>,
}

/// The values of `--platform`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum PlatformArg {
    Systemd,
    Pacemaker,
    Docker,
    Podman,
    Kolla,
    Kubernetes,
}

impl From<PlatformArg> for PlatformChoice {
    fn from(platform: PlatformArg) -> Self {
        match platform {
            PlatformArg::Systemd => Self::Systemd,
            PlatformArg::Pacemaker => Self::Pacemaker,
            PlatformArg::Docker => Self::Docker,
            PlatformArg::Podman => Self::Podman,
            PlatformArg::Kolla => Self::Kolla,
            PlatformArg::Kubernetes => Self::Kubernetes,
        }
    }
}

impl InputArgs {
    /// Returns whether no input was given.
    pub fn is_empty(&self) -> bool {
        self.inputs.is_empty() && self.nodes.is_empty()
    }

    /// Returns whether any input is a pipe, which can be read only once.
    pub fn has_stream(&self) -> bool {
        let mut paths = self.inputs.iter().chain(self.nodes.iter().map(|(_, path)| path));
        if self.is_empty() { !self.is_local() } else { paths.any(|path| is_stream(path)) }
    }

    /// Returns whether the log of this host is read: with `--local`, or if no input is given or piped.
    pub fn is_local(&self) -> bool {
        self.is_empty() && (self.local || local_log::is_nothing_piped())
    }

    /// Adds the local server's log if that is the input, or else standard input if no input was given. A log in the journal
    /// is fed directly to `session`. Fails with [`NoInputError`] if no log is found.
    pub fn or_local_log(mut self, session: &mut Session<'_>) -> Result<Self> {
        if self.is_local() {
            self.inputs = local_log::find(session).ok_or(NoInputError)?;
        } else if self.is_empty() {
            local_log::report_silent_stdin();
            self.inputs.push(STDIN.into());
        }
        Ok(self)
    }

    /// Removes and returns all inputs, each with its node name from `--node`, so that the caller can classify them.
    pub fn take_inputs(&mut self) -> Vec<(Option<String>, PathBuf)> {
        let named = self.nodes.drain(..).map(|(node, path)| (Some(node), path));
        self.inputs.drain(..).map(|path| (None, path)).chain(named).collect()
    }

    /// Adds an input, optionally as the log of `node`.
    pub fn add(&mut self, node: Option<&str>, path: PathBuf) {
        match node {
            Some(node) => self.nodes.push((node.to_owned(), path)),
            None => self.inputs.push(path),
        }
    }

    /// Removes the inputs that satisfy `predicate` and feeds them to the session, which detects their kind. This is for
    /// inputs that may not be logs. Read errors are recorded in the session.
    pub fn feed_matching(&mut self, session: &mut Session<'_>, predicate: impl Fn(&Path) -> bool) {
        let mut fed_sources = BTreeSet::new();
        for (node, path) in self.take_inputs() {
            let source = path.display().to_string();
            if !predicate(&path) {
                self.add(node.as_deref(), path);
            } else if fed_sources.insert(source.clone()) {
                if let Some(node) = &node {
                    session.set_node_name(&source, node);
                }
                let result = if path.is_file() {
                    read_small_file(&path).map(|bytes| session.feed(&source, &bytes)).map_err(io::Error::other)
                } else {
                    open(&path)
                        .map_err(io::Error::other)
                        .and_then(|opened| feed_reader(session, &source, opened.reader))
                };
                if let Err(error) = result {
                    session.add_problem(SessionProblem::unreadable(&source, &format!("cannot be read: {error}")));
                }
            }
        }
    }

    /// Removes the state files from the inputs, and feeds them to the session. Those in a directory or archive are found
    /// together with its logs.
    pub(super) fn feed_state_files(&mut self, session: &mut Session<'_>) {
        let mut fed = BTreeMap::new();
        for (node, path) in self.take_inputs() {
            let (source, head) = (path.display().to_string(), read_head(&path));
            if !is_state_file(&head) {
                if path.ends_with(GRASTATE_FILE_NAME) {
                    let reason = "the file is damaged or unreadable; copy it again from the node";
                    session.add_problem(SessionProblem::unreadable(&source, reason));
                } else {
                    self.add(node.as_deref(), path);
                }
                continue;
            }

            let node_name = node.unwrap_or_else(|| state_file::node_name_from_path(&path));
            match fed.insert(path, node_name.clone()) {
                None => {
                    session.set_node_name(&source, &node_name);
                    session.feed(&source, &head);
                }
                Some(earlier) if earlier == node_name => {}
                // The same file was given for two nodes, which prevents a bootstrap. The session would treat it as a
                // continuation of the file, so the state is added directly.
                Some(_) => {
                    if let Some(StateFile::Saved(state)) = state_file::parse(&String::from_utf8_lossy(&head)) {
                        session.node_files.state_files.push(NodeStateFile { node_name, path: source, state });
                    }
                }
            }
        }
    }

    /// Returns options that analyze these inputs with the default rules, no time window and no severity filter.
    pub fn into_analysis_args(self) -> AnalysisArgs {
        AnalysisArgs {
            selected_incident: None,
            logs: self,
            since: None,
            until: None,
            rules: RuleDirArgs::default(),
            min_severity: SeverityArg::Info,
            ignore: IgnoreArgs::default(),
            without: Vec::new(),
        }
    }

    /// Returns whether all inputs are regular files that total at most [`MAX_SINGLE_THREAD_BYTES`].
    pub(super) fn is_small(&self) -> bool {
        let named_paths = self.nodes.iter().map(|(_, path)| path);
        let mut total_bytes: u64 = 0;
        for path in self.inputs.iter().chain(named_paths) {
            match path.metadata() {
                Ok(metadata) if metadata.is_file() => total_bytes = total_bytes.saturating_add(metadata.len()),
                _ => return false,
            }
        }
        total_bytes <= MAX_SINGLE_THREAD_BYTES
    }

    /// Reads all inputs into the session. A slow read shows a progress bar if standard error is a terminal.
    ///
    /// # Errors
    /// The contents do not show which node or period an input belongs to.
    pub fn read_into(mut self, session: &mut Session<'_>) -> Result<(), AmbiguousInputs> {
        let is_small = self.is_small();
        self.inputs = with_whole_directories(&self.inputs);
        self.feed_state_files(session);
        self.feed_matching(session, |path| is_snapshot(&read_head(path)));
        threads::request(self.threads);
        let threads = if self.threads.is_none() && is_small { 1 } else { threads::count() };
        let progress = Progress::new("reading");
        session.read(&self.inputs, &self.nodes, threads, &|bytes_read, sources| {
            progress.update(bytes_read, || total_bytes(sources));
        })
    }
}

/// Feeds everything from `reader` to the session under the name `source`.
pub(crate) fn feed_reader(session: &mut Session<'_>, source: &str, mut reader: impl Read) -> io::Result<()> {
    let mut buffer = vec![0; SNIFF_BYTES];
    while let length @ 1.. = reader.read(&mut buffer)? {
        session.feed(source, &buffer[..length]);
    }
    Ok(())
}

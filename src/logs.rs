//! The options and the analysis pipeline shared by all commands that read logs: resolves the inputs, feeds them to a
//! `Session` and builds the report.
//!
//! A problem with one input is printed on standard error and does not prevent the analysis of the others.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};
use std::mem::ManuallyDrop;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Result, bail, ensure};
use chrono::Local;
use clap::{Args, ValueEnum};
use galera_rca_diagnosis::inputs::{AnalysisOptions, Detail};
use galera_rca_document::Document;
use galera_rca_host::host::LocalHost;
use galera_rca_host::probe::liveness;
use galera_rca_input::{LogSource, STDIN, is_stream, open, read_head, read_small_file, with_whole_directories};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::event_log::{self, EventLimits};
use galera_rca_model::platform::{PlatformChoice, choose_platform};
use galera_rca_model::retain::TimeWindow;
use galera_rca_node::kind::{SNIFF_BYTES, is_snapshot, is_state_file};
use galera_rca_node::state_file::{self, StateFile};
use galera_rca_plan::bootstrap::evidence::{FileId, NodeStateFile};
use galera_rca_plan::{ClusterState, OperatorChoices};
use galera_rca_rules::table::RuleTable;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::{AmbiguousInputs, ScannedInputs, Session, SessionProblem, SessionSettings};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;

use super::options::{self, ExportSplitArgs, IgnoreArgs, RuleDirArgs, SeverityArg, parse_named_file};
use super::progress::Progress;
use super::{help, local_log, terminal, threads, time_spec};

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

/// The options that select the logs, the rules and the diagnoses to show.
#[derive(Clone, Debug, Args)]
pub struct AnalysisArgs {
    #[command(flatten)]
    pub logs: InputArgs,
    /// Start at TIME, such as 07:48, 3h or "2 hours ago".
    ///
    /// TIME is a date (2026-11-24), a date and time (2026-11-24T07:48), a time of day (07:48, meaning today), a
    /// relative time (3h, "2 hours ago"), 'today' or 'yesterday'. Dates and times are in the time zone of the log.
    /// Only what was over by TIME is hidden. A failure that is still open is reported with its cause.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = help::FILTER)]
    pub since: Option<String>,
    /// Stop at TIME (same formats as --since).
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = help::FILTER)]
    pub until: Option<String>,
    #[command(flatten)]
    pub rules: RuleDirArgs,
    /// Hide diagnoses below this severity.
    ///
    /// Unlike ignored diagnoses, hidden ones still affect the verdict and the exit status.
    #[arg(long, value_enum, value_name = "SEVERITY", default_value_t = SeverityArg::Info, help_heading = help::FILTER)]
    pub min_severity: SeverityArg,
    #[command(flatten)]
    pub ignore: IgnoreArgs,
    /// Treat NODE as removed for good (repeatable).
    ///
    /// The absence of NODE is then no failure, and a recovery plan proceeds without it. Transactions that exist only on
    /// NODE may be lost.
    #[arg(long, value_name = "NODE", help_heading = help::FILTER)]
    pub without: Vec<String>,
    /// The number that `--incident` gives, for the commands that have this option.
    #[arg(skip)]
    pub selected_incident: Option<usize>,
}

/// The error when there is neither an input argument nor a pipe. The caller responds by printing the help.
#[derive(Debug, thiserror::Error)]
#[error("no input")]
pub(crate) struct NoInputError;

/// The scanned inputs of one cluster, and the report built from them.
pub struct Analysis {
    pub document: Document,
    pub scanned: ScannedInputs,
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
    fn feed_state_files(&mut self, session: &mut Session<'_>) {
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
    fn is_small(&self) -> bool {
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

impl AnalysisArgs {
    /// Reads and analyzes the logs, and prints input problems on standard error.
    ///
    /// # Errors
    /// There is no input, or the rules or the time window are invalid.
    pub fn analyze(&self) -> Result<Analysis> {
        self.analyze_with(event_log::DIAGNOSIS_LIMITS, InputArgs::or_local_log)
    }

    /// Like [`Self::analyze`], but keeps the records of about a thousand incidents.
    pub fn analyze_long_history(&self) -> Result<Analysis> {
        self.analyze_with(event_log::INCIDENT_LIMITS, InputArgs::or_local_log)
    }

    /// Like [`Self::analyze`], for commands that read more than logs. `feed_non_logs` feeds the other inputs to the
    /// session and returns the logs. `limits` caps the events that are kept for each log.
    pub fn analyze_with(
        &self,
        limits: EventLimits,
        feed_non_logs: impl FnOnce(InputArgs, &mut Session<'_>) -> Result<InputArgs>,
    ) -> Result<Analysis> {
        Ok(self.analyze_and_query(limits, feed_non_logs, |_, _, _| ())?.0)
    }

    /// Like [`Self::analyze_with`], and also returns what `query` derives from the model of the analysis.
    pub fn analyze_and_query<T>(
        &self,
        limits: EventLimits,
        feed_non_logs: impl FnOnce(InputArgs, &mut Session<'_>) -> Result<InputArgs>,
        query: impl FnOnce(&ScannedInputs, &Document, &ClusterModel<'_>) -> T,
    ) -> Result<(Analysis, T)> {
        let started = SystemTime::now();
        let (scanned, table) = self.scan_inputs(limits, feed_non_logs)?;
        let (analysis, result) = self.evaluate_and_query(scanned, &table, started, query);
        analysis.ensure_incident_exists()?;
        analysis.print_notes();
        Ok((analysis, result))
    }

    /// Like [`Self::analyze`], for a recovery plan that follows the operator's `choices`. It ignores the time window,
    /// because a plan is about the present, and any line may show that a node has data that must be saved.
    ///
    /// # Errors
    /// The inputs cannot be read, or a choice names a node that they do not show.
    pub fn analyze_for_plan(&self, choices: &OperatorChoices) -> Result<Analysis> {
        let (analysis, validity) =
            self.plan_and_query(choices, |scanned, _, model| check_choices(choices, model, scanned))?;
        validity.map(|()| analysis)
    }

    /// Like [`Self::analyze_for_plan`], but does not check the names in `choices`, and also returns what `query` derives
    /// from the model of the analysis.
    pub fn plan_and_query<T>(
        &self,
        choices: &OperatorChoices,
        query: impl FnOnce(&ScannedInputs, &Document, &ClusterModel<'_>) -> T,
    ) -> Result<(Analysis, T)> {
        let started = SystemTime::now();
        let whole_logs = Self { since: None, until: None, ..self.clone() };
        let (mut scanned, table) = whole_logs.scan_inputs(event_log::DIAGNOSIS_LIMITS, InputArgs::or_local_log)?;
        scanned.choices.clone_from(choices);

        let (mut analysis, result) = self.evaluate_and_query(scanned, &table, started, query);
        // State files say nothing about cluster health, but they are sufficient input for a plan.
        analysis.document.coverage.has_server_data |= !analysis.scanned.node_files.state_files.is_empty();
        analysis.print_notes();
        Ok((analysis, result))
    }

    /// Reads the whole inputs, and returns the state of the cluster from which a plan would start.
    ///
    /// # Errors
    /// There is no input, or an input cannot be read.
    pub fn cluster_state(&self, choices: &OperatorChoices) -> Result<ClusterState> {
        let started = SystemTime::now();
        let whole_logs = Self { since: None, until: None, ..self.clone() };
        let (mut scanned, table) = whole_logs.scan_inputs(event_log::DIAGNOSIS_LIMITS, InputArgs::or_local_log)?;
        ensure!(scanned.problems.iter().all(|problem| !problem.is_fatal()), "an input could not be read");

        scanned.choices.clone_from(choices);
        self.add_options_and_probes(&mut scanned, started);
        Ok(scanned.analyze_cluster_state(&table, &LocalHost))
    }

    /// Like [`Self::analyze`], but returns a separate analysis for each cluster if the inputs have several.
    pub fn analyze_each_cluster(&self) -> Result<Vec<Analysis>> {
        let limits = if self.logs.has_stream() { event_log::PIPE_LIMITS } else { event_log::DIAGNOSIS_LIMITS };
        self.analyze_each_cluster_with(limits)
    }

    /// Like [`Self::analyze_each_cluster`]. `limits` caps the events that are kept for each log.
    pub fn analyze_each_cluster_with(&self, limits: EventLimits) -> Result<Vec<Analysis>> {
        if self.selected_incident.is_some() {
            return Ok(vec![self.analyze_with(limits, InputArgs::or_local_log)?]);
        }
        let started = SystemTime::now();
        let (mut first, table) = self.scan_inputs(limits, InputArgs::or_local_log)?;
        let others = first.split_off_other_clusters();
        Ok(std::iter::once(first).chain(others).map(|scanned| self.evaluate(scanned, &table, started)).collect())
    }

    /// Loads the rules and scans all inputs.
    fn scan_inputs(
        &self,
        limits: EventLimits,
        feed_non_logs: impl FnOnce(InputArgs, &mut Session<'_>) -> Result<InputArgs>,
    ) -> Result<(ScannedInputs, ManuallyDrop<RuleTable>)> {
        let scanner = Scanner::new(options::load_rule_table(&self.rules)?)?;
        let scanned = self.scan(&scanner, limits, feed_non_logs)?;
        // The process exits soon, and freeing thousands of small strings takes longer than analyzing a small log.
        Ok((scanned, ManuallyDrop::new(scanner.into_table())))
    }

    /// Scans all inputs with rules that are already loaded, and prints input problems on standard error. `limits` and
    /// `feed_non_logs` are those of [`Self::analyze_with`].
    ///
    /// # Errors
    /// There is no input, the inputs are ambiguous, or the time window is invalid.
    pub fn scan(
        &self,
        scanner: &Scanner,
        limits: EventLimits,
        feed_non_logs: impl FnOnce(InputArgs, &mut Session<'_>) -> Result<InputArgs>,
    ) -> Result<ScannedInputs> {
        let mut session = self.new_session(scanner, limits)?;
        feed_non_logs(self.logs.clone(), &mut session)?.read_into(&mut session)?;
        let mut scanned = session.finish();
        // Messages are often pasted without their timestamps and levels.
        if let Some((source, text)) = &scanned.short_text
            && let Some(log) = galera_rca_report::explain::with_levels(scanner, text.trim_ascii_end())
        {
            let mut session = self.new_session(scanner, limits)?;
            session.node_files = scanned.node_files.clone();
            self.logs.nodes.iter().for_each(|(node, path)| session.set_node_name(&path.to_string_lossy(), node));
            session.feed(source, &log);
            scanned = session.finish();
        }
        if self.logs.is_local() {
            scanned.local_configuration = local_log::configuration(&scanned.logs);
            local_log::add_kolla_host(&mut scanned);
        }
        scanned.problems.iter().for_each(|problem| terminal::print_message(problem.message()));
        Ok(scanned)
    }

    /// Creates a session with the time window, decoding options and stall rules from these options.
    ///
    /// # Errors
    /// The time window is invalid, an ignored rule does not exist, or the stall rules cannot be loaded.
    pub fn new_session<'a>(&self, scanner: &'a Scanner, limits: EventLimits) -> Result<Session<'a>> {
        self.ignore.validate(&self.rules)?;
        let settings = SessionSettings {
            decode_options: self.logs.export_split.decode_options(self.logs.year),
            window: self.time_window()?,
            // The numbers are those of `incidents` only if as much of the history is kept.
            limits: if self.selected_incident.is_some() { event_log::INCIDENT_LIMITS } else { limits },
        };
        let mut session = Session::with_settings(scanner, settings);
        session.node_files.stalls = options::load_custom_stall_rules(&self.rules)?;
        Ok(session)
    }

    /// Builds the report, and prints the notes about it.
    fn evaluate(&self, scanned: ScannedInputs, table: &RuleTable, started: SystemTime) -> Analysis {
        let analysis = self.evaluate_quietly(scanned, table, started);
        analysis.print_notes();
        analysis
    }

    /// Builds the report for scanned inputs without printing anything. `started` is when reading began, which is used
    /// to detect logs that are still growing.
    pub fn evaluate_quietly(&self, scanned: ScannedInputs, table: &RuleTable, started: SystemTime) -> Analysis {
        self.evaluate_and_query(scanned, table, started, |_, _, _| ()).0
    }

    /// Like [`Self::evaluate_quietly`], and also returns what `query` derives from the model of the analysis.
    pub fn evaluate_and_query<T>(
        &self,
        mut scanned: ScannedInputs,
        table: &RuleTable,
        started: SystemTime,
        query: impl FnOnce(&ScannedInputs, &Document, &ClusterModel<'_>) -> T,
    ) -> (Analysis, T) {
        self.add_options_and_probes(&mut scanned, started);
        let (document, result) =
            scanned.analyze(table, &LocalHost, Detail::Full, |document, model| query(&scanned, document, model));

        (Analysis { document: Document { invocation: self.invocation(), ..document }, scanned }, result)
    }

    /// Returns the nodes that `--without` names.
    pub(crate) fn excluded_nodes(&self) -> Vec<NodeId> {
        self.without.iter().map(|name| NodeId::new(name)).collect()
    }

    fn add_options_and_probes(&self, scanned: &mut ScannedInputs, started: SystemTime) {
        if let Some(platform) = self.logs.platform {
            choose_platform(&mut scanned.logs, &Vec::from_iter(scanned.node_files.containers()), platform.into());
        }
        scanned.node_files.observations.extend(liveness::probe_servers(&scanned.logs, started));
        scanned.file_ids = file_ids(scanned);
        scanned.options = AnalysisOptions {
            min_severity: Some(self.min_severity.into()),
            without: self.excluded_nodes(),
            incident: self.selected_incident,
            ..self.ignore.to_options()
        };
    }

    /// Returns whether `--since` or `--until` is given. Fails if either is invalid.
    pub fn has_time_window(&self) -> Result<bool> {
        let window = self.time_window()?;
        Ok(window.since.or(window.until).is_some())
    }

    /// Parses `--since` and `--until`. Fails if either is invalid or they are out of order.
    fn time_window(&self) -> Result<TimeWindow> {
        let parse_time = |text: &Option<String>| {
            let time = text.as_deref().map(|text| time_spec::parse(text, Local::now().naive_local()));
            time.transpose().map_err(anyhow::Error::msg)
        };
        match (parse_time(&self.since)?, parse_time(&self.until)?) {
            (Some(since), Some(until)) if since > until => bail!("--since ({since}) is later than --until ({until})"),
            (since, until) => Ok(TimeWindow { since, until }),
        }
    }
}

impl Analysis {
    /// Fails if `--incident` names an incident that the logs do not have.
    pub(crate) fn ensure_incident_exists(&self) -> Result<()> {
        let Some(number) = self.scanned.options.incident.filter(|_| self.document.selected_incident.is_none()) else {
            return Ok(());
        };
        match self.document.incidents.len() {
            0 => bail!("--incident {number}: the logs show no incident"),
            last => bail!(
                "--incident {number}: the last incident is number {last}; run galera-rca incidents to list all \
                 incidents"
            ),
        }
    }

    /// Fails if a plan could not tell its nodes apart: if several clusters have the same node names, or if two state files
    /// belong to the same node. One of those is probably that of another node.
    pub(crate) fn ensure_nodes_are_distinct(&self) -> Result<()> {
        let mut file_by_cluster = BTreeMap::new();
        for log in &self.scanned.logs {
            file_by_cluster.extend(log.known_cluster.zip(log.files.first().map(|file| sanitize(&file.path))));
        }
        ensure!(
            file_by_cluster.len() < 2,
            "a plan is for one cluster, but these logs are from different ones: {}; pass the evidence of one cluster",
            Vec::from_iter(file_by_cluster.into_values()).join(", ")
        );

        let Some(node) = self.scanned.node_with_several_state_files() else { return Ok(()) };
        bail!("found two state files for node {}; assign each file to its node with --node NAME=FILE", sanitize(node))
    }

    /// Warns if no line falls within the time window, or if diagnoses were ignored.
    fn print_notes(&self) {
        if self.scanned.is_outside_window {
            terminal::print_message("the logs have no lines in the time range selected by --since and --until");
        }
        match self.document.ignored {
            0 => {}
            1 => terminal::print_message("ignored 1 diagnosis because of --ignore"),
            count => terminal::print_message(&format!("ignored {count} diagnoses because of --ignore")),
        }
    }

    /// Returns the exit status for a command that decides for itself whether something was `found`.
    pub fn exit_status(&self, found: bool) -> u8 {
        terminal::exit_status(self.document.coverage.outcome(found))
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

/// Returns the total size of the files, or `None` if one of them has no known size.
fn total_bytes(sources: &[LogSource]) -> Option<u64> {
    let files = sources.iter().flat_map(|source| &source.files);
    files.map(|file| file.metadata().ok().map(|metadata| metadata.len())).sum()
}

/// Returns the device and inode of each log and state file that is a file on this host, keyed by its path.
fn file_ids(scanned: &ScannedInputs) -> BTreeMap<String, FileId> {
    let logs = scanned.logs.iter().flat_map(|log| &log.files).map(|file| &file.path);
    let state_files = scanned.node_files.state_files.iter().map(|saved| &saved.path);

    let mut ids = BTreeMap::new();
    for path in logs.chain(state_files) {
        if let Ok(metadata) = std::fs::metadata(path) {
            ids.insert(path.clone(), (metadata.dev(), metadata.ino()));
        }
    }
    ids
}

/// Rejects a misspelled node name, which would silently produce a plan that keeps other data.
fn check_choices(choices: &OperatorChoices, model: &ClusterModel<'_>, scanned: &ScannedInputs) -> Result<()> {
    let mut known = BTreeSet::from_iter(model.present_states().map(|(node, _)| node.id()));
    known.extend(scanned.node_files.state_files.iter().map(|saved| NodeId::new(&saved.node_name)));
    let known_names = Vec::from_iter(known.iter().map(NodeId::name)).join(", ");

    let lost_hosts = Vec::from_iter(scanned.node_files.unreachable_hosts().into_iter().map(NodeId::new));
    // State files do not name the other members, so only `--size` shows that one is missing.
    let has_unnamed_member = choices.size > Some(known.len());
    for node in choices.keep.iter().chain(&choices.without) {
        let is_lost = choices.without.contains(node) && (has_unnamed_member || lost_hosts.contains(node));
        ensure!(is_lost || known.contains(node), "unknown node '{node}'; the logs show {known_names}");
    }

    let Some(keep) = &choices.keep else { return Ok(()) };
    for node in model.nodes().filter(|node| node.id() == *keep) {
        let has_cluster_data = !node.is_arbitrator && model.log_of(node).is_none_or(|log| log.is_member());
        ensure!(has_cluster_data, "--keep: '{keep}' is not a data node of the cluster");
    }
    ensure!(!choices.without.contains(keep), "--keep and --without name the same node");
    Ok(())
}

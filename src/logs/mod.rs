//! The options and the analysis pipeline shared by all commands that read logs: resolves the inputs, feeds them to a
//! `Session` and builds the report.
//!
//! A problem with one input is printed on standard error and does not prevent the analysis of the others.

mod analysis;
mod input;

pub(crate) use analysis::Analysis;
pub(crate) use input::InputArgs;
pub(crate) use input::feed_reader;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::ManuallyDrop;
use std::os::unix::fs::MetadataExt;
use std::time::SystemTime;

use anyhow::{Result, bail, ensure};
use chrono::Local;
use clap::Args;
use galera_rca_diagnosis::inputs::{AnalysisOptions, Detail};
use galera_rca_document::Document;
use galera_rca_host::host::LocalHost;
use galera_rca_host::probe::liveness;
use galera_rca_input::LogSource;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::event_log::{self, EventLimits};
use galera_rca_model::platform::choose_platform;
use galera_rca_model::retain::TimeWindow;
use galera_rca_plan::bootstrap::evidence::FileId;
use galera_rca_plan::{ClusterState, OperatorChoices};
use galera_rca_rules::table::RuleTable;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::{ScannedInputs, Session, SessionSettings};
use galera_rca_text::node_id::NodeId;

use super::options::{self, IgnoreArgs, RuleDirArgs, SeverityArg};
use super::{help, local_log, terminal, time_spec};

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

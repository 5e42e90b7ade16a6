//! Holds everything that a session has read and builds the complete document from it.
//!
//! Inputs that cannot be analyzed are left out and reported as problems, so they do not affect the analysis of the
//! others.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use chrono::NaiveDateTime;
use galera_rca_diagnosis::check::NodeEvidence;
use galera_rca_diagnosis::check::candidate::{self, Candidate, assess};
use galera_rca_diagnosis::check::node_files::{HostEnv, NodeFiles, NodeOptionFiles};
use galera_rca_diagnosis::follow::observed::{ObservedIncident, observe};
use galera_rca_diagnosis::follow::state::{FollowedNodes, followed_nodes};
use galera_rca_diagnosis::inputs::{AnalysisInputs, AnalysisOptions, Detail, ReadSummary};
use galera_rca_diagnosis::pipeline::{self, PlanInputs};
use galera_rca_diagnosis::restart::{Answer, Doubt, Restart};
use galera_rca_document::assessment::Assessment;
use galera_rca_document::left_out::LeftOutInput;
use galera_rca_document::printable::{printable, sanitize};
use galera_rca_document::{Diagnosis, Document, InputSummary, Verdict};
use galera_rca_input::rotation_number;
use galera_rca_log::block::file_line_number;
use galera_rca_log::parse::client_error::is_client_error;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::NodeHistory;
use galera_rca_model::cluster::correlate::correlate;
use galera_rca_model::cluster::correlate::grouping::{disambiguate_names, has_unrelated_clusters};
use galera_rca_model::cluster::data_history::SavedPosition;
use galera_rca_model::cluster::live::host_evidence;
use galera_rca_model::cluster::present::PresentState;
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::ClusterId;
use galera_rca_model::log::{Log, LogFileStats};
use galera_rca_model::mixed::find_conflicting_identities;
use galera_rca_model::platform::assign_platforms;
use galera_rca_model::recent::MAX_LOGS;
use galera_rca_model::retain::{Summarizer, TimeWindow};
use galera_rca_model::signs::is_beside_cluster;
use galera_rca_plan::bootstrap::answer::BootstrapAnswer;
use galera_rca_plan::bootstrap::decision::{BootstrapDecision, decide};
use galera_rca_plan::bootstrap::evidence::{self, FileId, NodeStateFile, gather_evidence};
use galera_rca_plan::bootstrap::excluded::excluded_nodes;
use galera_rca_plan::bootstrap::{BootstrapAdvice, BootstrapEvidence, Refusal};
use galera_rca_plan::from_model::Sources;
use galera_rca_plan::{ClusterState, FixOutline, OperatorChoices};
use galera_rca_readiness::NodeConfig;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;
use galera_rca_text::node_id::NodeId;

use super::discovered::{DiscoveredFiles, DiscoveredFilesEnv};
use super::problem::{ProblemKind, SessionProblem};
use super::text_files::TextFiles;

/// What was left out when the inputs were identified by their contents.
#[derive(Clone, Debug, Default)]
pub struct IdentifiedInputs {
    /// The inputs that are not used in full, for the report.
    pub left_out: Vec<LeftOutInput>,
    /// The files of which nothing is used.
    pub unused_files: BTreeSet<PathBuf>,
    /// The state files that later evidence has replaced.
    pub earlier_state_files: Vec<NodeStateFile>,
}

/// What `follow` knows after one analysis.
#[derive(Debug)]
pub struct FollowAnalysis {
    pub document: Document,
    pub states: FollowedNodes,
    /// The recent incidents, oldest first.
    pub incidents: Vec<ObservedIncident>,
}

/// The results of reading all inputs. It does not borrow the scanner, so the scanner's memory can be freed before the
/// analysis needs a similar amount.
#[derive(Debug, Default)]
pub struct ScannedInputs {
    pub logs: Vec<Log>,
    /// The parsed option, state and status files.
    pub node_files: NodeFiles,
    pub problems: Vec<SessionProblem>,
    pub identified: IdentifiedInputs,
    /// The files discovered next to the logs in directories and archives. Their parsed form is part of `node_files`.
    pub discovered: Vec<DiscoveredFiles>,
    /// The configuration of this host, if the logs are its own. It supplies values for commands, and is not checked.
    pub local_configuration: Option<NodeConfig>,
    /// Which faults count, and which are shown.
    pub options: AnalysisOptions,
    /// The decisions for the recovery plan. The nodes that are left out are taken from `options`.
    pub choices: OperatorChoices,
    /// The device and inode of each log and state file, keyed by its path. They show that two paths are one file.
    pub file_ids: BTreeMap<String, FileId>,
    /// The name and the content of the only log input, if it is short and does not look like a database log.
    pub short_text: Option<(String, Vec<u8>)>,
    /// The last lines of each input that is not a database log. They may have the error of a client.
    pub other_texts: Vec<Vec<u8>>,
    /// The patterns and sentences of the user's own rules.
    pub custom_wording: String,
    pub(super) texts: TextFiles,
    /// Whether all files lie outside the requested time range.
    pub is_outside_window: bool,
    window: TimeWindow,
}

impl ScannedInputs {
    /// Drops the inputs that cannot be analyzed as the log of one server, and correlates the remaining logs.
    pub(super) fn new(
        mut logs: Vec<Summarizer<'_>>,
        window: TimeWindow,
        node_files: NodeFiles,
        texts: TextFiles,
        mut problems: Vec<SessionProblem>,
        identified: IdentifiedInputs,
    ) -> Self {
        logs.retain(|summarizer| !is_paste_without_log(&summarizer.log));
        logs.iter_mut().for_each(|summarizer| disown_client_errors(&mut summarizer.log));
        add_unread_lines(&mut logs, &mut problems);
        let is_other = |log: &&Log| log.files.iter().all(|file| !has_database_lines(file) && !file.is_optional);
        let other_texts = logs.iter().map(|summarizer| &summarizer.log).filter(is_other).map(last_lines).collect();
        let short_text = short_text(&logs).filter(|_| problems.is_empty());
        problems.extend(non_database_file_problems(&logs, &problems));
        // An input that is not a database log must not appear as a node.
        logs.retain(|summarizer| {
            summarizer.log.files.iter().any(has_database_lines)
                || summarizer.log.files.iter().all(|file| file.lines == 0 && !file.is_optional)
        });
        logs.retain(|summarizer| {
            let Some(problem) = interleaved_servers_problem(&summarizer.log) else { return true };
            problems.push(problem);
            false
        });
        let mut logs = correlate(logs);
        name_backup_logs(&mut logs);
        note_non_members(&mut logs);
        for log in &logs {
            for file in &log.files {
                tracing::info!("input {}: analyzed as node {}", file.path, log.name());
            }
        }
        let is_outside_window = flag_files_outside_window(window, &mut logs);
        Self {
            logs,
            node_files,
            problems,
            identified,
            short_text,
            other_texts,
            texts,
            is_outside_window,
            window,
            ..Self::default()
        }
    }

    /// Adds the files discovered in node directories and reports those that cannot be parsed.
    pub(super) fn with_discovered(mut self, discovered: Vec<DiscoveredFiles>) -> Self {
        for directory in &discovered {
            for (input, reason) in directory.parse_into(&mut self.node_files, &self.logs) {
                self.problems.push(SessionProblem::unreadable(&input, reason));
            }
        }
        self.node_files.add_pods_without_description();
        Self { discovered, ..self }
    }

    /// Records in each log what the containers, the hosts and the other logs show about its platform.
    pub(super) fn with_platforms(mut self, table: &RuleTable) -> Self {
        let containers = Vec::from_iter(self.node_files.containers());
        assign_platforms(&mut self.logs, &containers, &host_evidence(&self.node_files.observations), table);
        self
    }

    /// Returns the positions in the state files. They are current, so none applies to a time range that has an end.
    pub fn saved_positions(&self) -> Vec<SavedPosition> {
        let files = self.node_files.state_files.iter().filter(|_| self.window.until.is_none());
        let mut positions = Vec::from_iter(files.map(NodeStateFile::saved_position));
        for position in &mut positions {
            let view = self.node_files.saved_views.iter().find(|(node, _)| *node == position.node);
            position.view_sequence = view.and_then(|(_, view)| view.sequence);
            position.view = view.map(|(_, view)| view.members.iter().map(|id| id.as_str().into()).collect());
        }
        positions
    }

    /// If the inputs are from several clusters, removes all clusters but the first and returns them for separate
    /// analysis. Otherwise returns an empty list.
    pub fn split_off_other_clusters(&mut self) -> Vec<Self> {
        if self.logs.iter().all(|log| log.cluster == ClusterId::MAIN) {
            return Vec::new();
        }
        let mut cluster_addresses = Vec::new();
        for node in self.node_files.configured_nodes(&self.logs) {
            cluster_addresses
                .push((node.name, Vec::from_iter(node.cluster.members.into_iter().map(|member| member.host))));
        }
        if !has_unrelated_clusters(&self.logs, &cluster_addresses) {
            return Vec::new();
        }
        let mut clusters: BTreeMap<ClusterId, Vec<Log>> = BTreeMap::new();
        for log in self.logs.drain(..) {
            clusters.entry(log.cluster).or_default().push(Log { cluster: ClusterId::MAIN, ..log });
        }
        let mut clusters = Vec::from_iter(clusters.into_values());
        clusters.iter_mut().for_each(|logs| rename_within_cluster(logs));

        let mut directories = vec![Vec::new(); clusters.len()];
        for directory in std::mem::take(&mut self.discovered) {
            directories[directory.nearest_cluster(&clusters)].push(directory);
        }
        let has_directories = directories.iter().any(|discovered| !discovered.is_empty());

        let mut all = Vec::new();
        for (logs, discovered) in clusters.into_iter().zip(directories) {
            let mut node_files = DiscoveredFiles::to_node_files(&discovered, &logs);
            node_files.add_pods_without_description();
            all.push(Self {
                node_files,
                logs,
                discovered,
                problems: self.problems.clone(),
                identified: self.identified.clone(),
                is_outside_window: self.is_outside_window,
                window: self.window,
                ..Self::default()
            });
        }
        let first = all.remove(0);
        (self.logs, self.discovered) = (first.logs, first.discovered);
        if has_directories {
            self.node_files = first.node_files;
        }
        all
    }

    /// Returns the paths of the logs, and of the directories with the other files of their nodes.
    pub fn node_paths(&self) -> impl Iterator<Item = &Path> {
        let logs = self.logs.iter().flat_map(|log| &log.files).map(|file| Path::new(&file.path));
        logs.chain(self.discovered.iter().map(DiscoveredFiles::root))
    }

    /// Returns whether an input is a log, of which more than the evidence may be shown. Other files can contain
    /// passwords and keys.
    pub fn is_log(&self, input: &str) -> bool {
        let mut files = self.logs.iter().flat_map(|log| &log.files);
        files.any(|file| file.bytes > 0 && printable(file.path.as_bytes()) == input)
    }

    /// Returns a host environment that consists only of the fed files, for callers that cannot inspect a host.
    pub fn host_env(&self) -> &dyn HostEnv {
        &self.texts
    }

    /// Returns the index of a collected node among the configurations, and its option files as they would be with `content`
    /// at the absolute `path`. Returns `None` if its option files were not collected.
    pub fn option_files_with(&self, node: &str, path: &Path, content: &[u8]) -> Option<(usize, NodeOptionFiles)> {
        let mut configurations = self.node_files.configurations.iter().enumerate();
        let (index, files) = configurations.find(|(_, files)| files.node.as_deref() == Some(node))?;
        let first = &files.configuration.files.first()?.path;
        let directory = self.discovered.iter().find(|directory| directory.line_count(first) > 0)?;

        Some((index, NodeOptionFiles { configuration: directory.configuration_with(path, content)?, ..files.clone() }))
    }

    /// Finds the faults that a file would add to its node. `model` is the one that [`Self::analyze`] passes to its query.
    pub fn assess(
        &self,
        file: &Candidate<'_>,
        model: &ClusterModel<'_>,
        env: &dyn HostEnv,
    ) -> Option<candidate::Assessment> {
        assess(&self.node_files, file, model, &DiscoveredFilesEnv { discovered: &self.discovered, fallback: env })
    }

    /// Builds the complete document. `env` supplies what the configuration checks need from the host.
    pub fn document(&self, table: &RuleTable, env: &dyn HostEnv) -> Document {
        self.analyze(table, env, Detail::Full, |_, _| ()).0
    }

    /// Builds the document with [`Detail::Brief`], from the fed files alone.
    pub fn document_without_details(&self, table: &RuleTable) -> Document {
        self.analyze(table, &self.texts, Detail::Brief, |_, _| ()).0
    }

    /// Runs the analysis of `follow`, which leaves out the incidents that ended before the cluster time `since`.
    pub fn follow_analysis(&self, table: &RuleTable, since: NaiveDateTime) -> FollowAnalysis {
        let (document, (states, incidents)) =
            self.analyze(table, &self.texts, Detail::Recent(since), |document, model| {
                let step = document.plan.as_ref().and_then(FixOutline::of_plan);
                (followed_nodes(document, model), observe(table, model, document, step.as_ref()))
            });
        FollowAnalysis { document, states, incidents }
    }

    /// Builds the model from all evidence, and runs the pipeline. Returns the document, and what `query` derives from
    /// it and from that model.
    pub fn analyze<T>(
        &self,
        table: &RuleTable,
        env: &dyn HostEnv,
        detail: Detail,
        query: impl FnOnce(&Document, &ClusterModel<'_>) -> T,
    ) -> (Document, T) {
        self.run_pipeline(table, env, detail, |document, model, _| query(document, model))
    }

    /// Builds the model from all evidence, and returns the state of the cluster from which a plan would start.
    pub fn analyze_cluster_state(&self, table: &RuleTable, env: &dyn HostEnv) -> ClusterState {
        self.run_pipeline(table, env, Detail::Brief, |_, model, nodes| self.cluster_state(model, nodes)).1
    }

    /// Decides whether the service or the host of `node` can be restarted.
    pub fn judge_restart(&self, table: &RuleTable, env: &dyn HostEnv, node: &NodeId, restart: Restart) -> Answer {
        let env = DiscoveredFilesEnv { discovered: &self.discovered, fallback: env };
        let saved_positions = self.saved_positions();
        let mut model = ClusterModel::new(table, &self.logs, &saved_positions);
        let nodes = NodeEvidence::new(&self.node_files, &model, &env).before_restart(node);

        let mut answer = pipeline::judge_restart(table, &mut model, &nodes, (node, restart), &self.options);
        let unread =
            self.problems.iter().filter(|problem| self.prevents_verdict(problem) || problem.may_hide_evidence());
        answer.objections.extend(unread.map(|problem| Doubt::UnreadInput(problem.text.clone()).into()));
        answer
    }

    /// Builds the document, and passes it to `query` with the model and the option files of the nodes.
    fn run_pipeline<T>(
        &self,
        table: &RuleTable,
        env: &dyn HostEnv,
        detail: Detail,
        query: impl FnOnce(&Document, &ClusterModel<'_>, &[NodeConfig]) -> T,
    ) -> (Document, T) {
        let env = DiscoveredFilesEnv { discovered: &self.discovered, fallback: env };
        let saved_positions = self.saved_positions();
        let mut model = ClusterModel::new(table, &self.logs, &saved_positions);
        if self.problems.iter().any(SessionProblem::may_hide_evidence) {
            model.add_unread_input();
        }
        let nodes = NodeEvidence::new(&self.node_files, &model, &env);
        let configurations = Vec::from_iter(nodes.configurations().iter().chain(&self.local_configuration).cloned());
        let inputs = AnalysisInputs {
            nodes: &nodes,
            read: ReadSummary {
                is_incomplete: self.problems.iter().any(|problem| self.prevents_verdict(problem)),
                has_unused_evidence: self
                    .problems
                    .iter()
                    .any(|problem| matches!(problem.kind, ProblemKind::Unusable | ProblemKind::PartlyUnderstood)),
                is_outside_window: self.is_outside_window,
                since: self.window.since,
                until: self.window.until,
            },
            other_inputs: self.other_inputs(),
            left_out: &self.identified.left_out,
            has_collected_files: !self.discovered.is_empty(),
            configurations: &configurations,
            options: &self.options,
            keep: self.choices.keep.as_ref(),
            detail,
        };

        let document = pipeline::analyze(table, &mut model, &inputs, |facts, model| PlanInputs {
            bootstrap: if facts.describes_past() { None } else { self.bootstrap_advice(model, facts.verdict) },
            state: needs_plan(facts, detail).then(|| self.cluster_state(model, &configurations)),
            needs_each_fix: matches!(detail, Detail::Recent(_)),
        });
        let result = query(&document, &model, &configurations);
        (document, result)
    }

    /// Describes the state files, and the problems of all inputs.
    fn other_inputs(&self) -> Vec<InputSummary> {
        let mut inputs = Vec::new();
        for saved in &self.node_files.state_files {
            let discovered_lines: u64 = self.discovered.iter().map(|files| files.line_count(&saved.path)).sum();
            let named_lines = memchr::memchr_iter(b'\n', self.texts.content(&saved.path)).count() as u64;
            inputs.push(InputSummary {
                name: printable(saved.path.as_bytes()),
                node: printable(saved.node_name.as_bytes()),
                format: "state file".to_owned(),
                lines: discovered_lines.max(named_lines),
                ..InputSummary::default()
            });
        }
        for problem in &self.problems {
            let (name, problems) = (printable(problem.input.as_bytes()), vec![printable(problem.text.as_bytes())]);
            inputs.push(InputSummary { name, problems, ..InputSummary::default() });
        }
        inputs
    }

    /// Returns the state of the cluster for a recovery plan. `model` is the one that [`Self::analyze`] passes to its
    /// query, and `configurations` are the option files of its nodes.
    pub fn cluster_state(&self, model: &ClusterModel<'_>, configurations: &[NodeConfig]) -> ClusterState {
        let choices = &OperatorChoices { without: self.options.without.clone(), ..self.choices.clone() };
        let without = &choices.without;
        let is_serving = |(node, present): (&NodeHistory<'_>, PresentState)| {
            present.state.is_available() && !node.is_arbitrator && !without.contains(&node.id())
        };
        // Comparing the positions in all logs is expensive, and pointless while a node is serving.
        let may_be_down = !model.present_states().any(is_serving) && self.logs.len() <= MAX_LOGS;
        let decision = may_be_down.then(|| self.decide_bootstrap(model, BootstrapEvidence::assume_outsiders_stopped));
        let sources = Sources {
            configurations,
            unreachable_hosts: self.node_files.unreachable_hosts(),
            attempted_hosts: self.node_files.gaps.iter().map(|gap| gap.node.as_str()).collect(),
            decision: decision.as_ref(),
            has_time_window: self.may_have_later_evidence() || self.options.incident.is_some(),
        };
        ClusterState::from_model(model, &sources, choices)
    }

    /// Returns whether the end of the time range may exclude a log line or a state file.
    fn may_have_later_evidence(&self) -> bool {
        let Some(until) = self.window.until else { return false };
        let mut last_times = self.logs.iter().flat_map(|log| &log.files).map(|file| file.last_time);
        // The margin covers any difference between the time zones of the logs.
        !self.node_files.state_files.is_empty()
            || last_times.any(|last| last.is_none_or(|last| (until - last.time).num_days() < 2))
    }

    /// Presents the plan of `document` as the answer of `galera-rca bootstrap`. `document` and `model` are those that
    /// [`Self::analyze`] passes to its query.
    pub fn bootstrap(&self, document: &Document, model: &ClusterModel<'_>) -> BootstrapAnswer {
        let decision = self.decide_bootstrap(model, |_| {});
        let in_service = document.now.iter().filter(|status| status.displayed_state().is_available());

        BootstrapAnswer::new(decision, document.plan.clone(), &document.repairs.damaged_nodes())
            .with_states(&Vec::from_iter(in_service.map(|status| status.node.clone())))
    }

    /// Returns the name of a node to which several state files are attributed, if there is one.
    pub fn node_with_several_state_files(&self) -> Option<&str> {
        let mut seen = BTreeSet::new();
        self.node_files.state_files.iter().map(|saved| saved.node_name.as_str()).find(|name| !seen.insert(*name))
    }

    /// Determines which node has the complete history, after `assume` has added to the evidence.
    fn decide_bootstrap(&self, model: &ClusterModel<'_>, assume: fn(&mut BootstrapEvidence)) -> BootstrapDecision {
        let without = &self.options.without;
        let largest_saved_view = self.node_files.saved_views.iter().map(|(_, view)| view.members.len()).max();
        let inputs = evidence::BootstrapInputs {
            state_files: self.node_files.state_files.clone(),
            cluster_size: self.choices.size.max(largest_saved_view).max(self.node_files.size_in_resource()),
            excluded_nodes: without,
            file_ids: self.file_ids.clone(),
            containers: &Vec::from_iter(self.node_files.containers()),
        };

        let mut evidence = gather_evidence(model, &inputs);
        assume(&mut evidence);
        let mut decision = decide(evidence);
        for problem in self.problems.iter().filter(|problem| problem.is_fatal()) {
            decision.refuse_for_incomplete_input(&problem.text);
        }
        if let Some(name) = self.node_with_several_state_files() {
            let doubt = format!("there are two state files for {name}");
            decision.refuse(Refusal::new(doubt, "the node of each file, with --node NAME=FILE"));
        }
        for refusal in self.node_files.bootstrap_refusals(without) {
            decision.refuse(refusal);
        }
        decision.refuse_if_behind(&self.identified.earlier_state_files, without);
        decision.excluded = excluded_nodes(model, &inputs, decision.chosen_position());
        decision
    }

    /// Returns bootstrap advice if there are state files, and the cluster appears to be down, they are the only
    /// input, or a node to bootstrap was determined.
    fn bootstrap_advice(&self, model: &ClusterModel<'_>, verdict: Verdict) -> Option<BootstrapAdvice> {
        if self.node_files.state_files.is_empty() {
            return None;
        }
        let decision = self.decide_bootstrap(model, |_| {});
        let is_cluster_down = verdict == Verdict::Failure && self.node_files.primary_statuses().next().is_none();
        let has_only_state_files =
            self.logs.is_empty() && self.node_files.statuses.is_empty() && self.node_files.configurations.is_empty();
        (is_cluster_down || has_only_state_files || decision.bootstrap.is_some()).then(|| decision.summary())
    }

    /// Returns whether a problem leaves the analysis incomplete. An unusable input does not if there are usable logs,
    /// unless it is the current file of one of them, whose remaining lines would show an outdated state.
    fn prevents_verdict(&self, problem: &SessionProblem) -> bool {
        if !matches!(problem.kind, ProblemKind::Unrelated | ProblemKind::Unusable) {
            return problem.kind == ProblemKind::Unreadable;
        }
        let input = &problem.input;
        let usable_files = || self.logs.iter().flat_map(|log| &log.files).filter(|file| has_database_lines(file));
        let is_rest_of_input = |file: &LogFileStats| file.path.starts_with(input) || file.path == super::JOURNAL;
        let is_current_file = rotation_number(Path::new(input)) == 0 && usable_files().any(is_rest_of_input);
        is_current_file || usable_files().next().is_none()
    }
}

/// Returns whether an analysis with this `detail` plans the recovery. That of `follow` does only if something is open.
fn needs_plan(facts: &Assessment<'_>, detail: Detail) -> bool {
    let is_open = |diagnosis: &Diagnosis| diagnosis.severity >= Severity::Warning && !diagnosis.is_resolved();

    match detail {
        Detail::Full => true,
        Detail::Brief => false,
        Detail::Recent(_) => {
            facts.incidents.iter().any(|incident| incident.is_open) || facts.diagnoses.iter().any(is_open)
        }
    }
}

fn has_database_lines(file: &LogFileStats) -> bool {
    file.prefixed_lines + file.hits > 0
}

/// Returns whether a log has nothing but state files, status output and the like, which have been taken from it.
fn is_paste_without_log(log: &Log) -> bool {
    log.files.iter().any(|file| file.has_pasted_file)
        && log.files.iter().all(|file| file.last_time.is_none() && file.prefixed_lines == 0 && file.unread.count == 0)
}

/// Reports the files whose unread lines could hide a failure, and marks all those of which a part is missing.
fn add_unread_lines(logs: &mut [Summarizer<'_>], problems: &mut Vec<SessionProblem>) {
    let mut reported = BTreeSet::new();
    for problem in problems.iter().filter(|problem| problem.may_hide_evidence()) {
        reported.insert(problem.input.clone());
    }

    for files in logs.iter_mut().map(|summarizer| &mut summarizer.log.files) {
        for (index, file) in files.iter().enumerate().filter(|(_, file)| file.unread.count > 0) {
            // A file that is merged with another one has several entries.
            let later_entries = files[index + 1..].iter().filter(|entry| entry.path == file.path);
            if (has_database_lines(file) || file.is_altered_log())
                && !reported.contains(&file.path)
                && let Some(problem) =
                    SessionProblem::of_unread_lines(file, later_entries.map(|entry| entry.lines).sum())
            {
                reported.insert(file.path.clone());
                problems.push(problem);
            }
        }
        for file in files {
            file.is_partly_read = reported.contains(&file.path);
        }
    }
}

/// Reports a log in which the lines of several servers are interleaved. Analyzing them as one server would produce
/// false kills and causes.
fn interleaved_servers_problem(log: &Log) -> Option<SessionProblem> {
    let (first, second) = find_conflicting_identities(log)?;
    // Omit the node names: redaction learns names only from the logs that are analyzed.
    let positions = [first, second]
        .map(|fact| format!("one at line {}", file_line_number(fact.first_line.position.line)))
        .join(", ");
    let reason = format!(
        "the file contains interleaved lines from several servers ({positions}) that cannot be separated, so it \
         was not analyzed; pass one file per server, or export the logs with a host or pod field and specify it \
         with --by FIELD"
    );
    Some(SessionProblem::unreadable(&log.files.get(second.first_line.position.file)?.path, &reason))
}

fn short_text(logs: &[Summarizer<'_>]) -> Option<(String, Vec<u8>)> {
    const MAX_PASTED_LINES: u64 = 20;
    let [Summarizer { log, .. }] = logs else { return None };
    let [file] = &log.files[..] else { return None };
    let is_short = file.lines <= MAX_PASTED_LINES && log.recent.has_entire_log();
    let is_other = is_short && !has_database_lines(file) && !file.is_optional;
    (is_other && !has_client_error(log)).then(|| (file.path.clone(), last_lines(log)))
}

fn has_client_error(log: &Log) -> bool {
    log.recent.lines().any(|(_, _, line)| is_client_error(line))
}

fn last_lines(log: &Log) -> Vec<u8> {
    log.recent.lines().flat_map(|(_, _, line)| line).copied().collect()
}

/// Discards the matches of a text in which rules know only the errors of clients, so that it does not become a node.
fn disown_client_errors(log: &mut Log) {
    // In the journal of a server, the client of `debian-start` prints such an error without the name of a program.
    let has_host = log.files.iter().any(|file| file.host.is_some());
    let is_from_client = |line: &[u8]| is_client_error(line) && !(has_host && line.starts_with(b"ERROR "));

    if log.files.iter().all(|file| file.prefixed_lines == 0) {
        let verdicts = BTreeSet::from_iter(log.recent.reported_lines().map(is_from_client));
        if verdicts == BTreeSet::from([true]) {
            log.files.iter_mut().for_each(|file| file.hits = 0);
        }
    }
}

/// Reports text files without any line of a known form, unless they already have a fatal problem. Optional files are
/// reported only if there is no database log at all.
fn non_database_file_problems(logs: &[Summarizer<'_>], known: &[SessionProblem]) -> Vec<SessionProblem> {
    const REASON: &str = "this does not look like a database log; pass the server's error log (the log_error file, or the \
         output of journalctl -u mariadb or kubectl logs --previous)";
    let all_files = logs.iter().flat_map(|summarizer| &summarizer.log.files);
    let has_no_database_log = !all_files.clone().any(has_database_lines);
    let candidates: Vec<&LogFileStats> =
        all_files.filter(|file| if file.is_optional { has_no_database_log } else { file.lines > 0 }).collect();
    let mut handled: BTreeSet<&str> = BTreeSet::new();
    for file in &candidates {
        if has_database_lines(file) {
            handled.insert(&file.path);
        }
    }
    for problem in known.iter().filter(|problem| problem.is_fatal()) {
        handled.insert(&problem.input);
    }
    let mut problems = Vec::new();
    for file in candidates {
        if !handled.insert(&file.path) {
            continue;
        }
        let is_in = |log: &&Log| log.files.iter().any(|own| own.path == file.path);
        if !has_no_database_log
            && logs.iter().map(|summarizer| &summarizer.log).find(is_in).is_some_and(has_client_error)
        {
            let text = format!("{}: this is the output of a client, so it is not a node", sanitize(&file.path));
            problems.push(SessionProblem::note(&file.path, text));
        } else {
            problems.push(SessionProblem::new(ProblemKind::Unrelated, &file.path, REASON));
        }
    }
    problems
}

/// Adds a problem to each required file that lies outside the requested time range. Returns `true` if all non-empty
/// files do, so that nothing was analyzed.
fn flag_files_outside_window(window: TimeWindow, logs: &mut [Log]) -> bool {
    let (mut inside, mut outside) = (0, 0);
    for file in logs.iter_mut().flat_map(|log| &mut log.files) {
        let early = window.since.zip(file.last_time).is_some_and(|(since, last)| last.time < since);
        let late = window.until.zip(file.first_time).is_some_and(|(until, first)| first.time > until);
        if early || late {
            outside += 1;
            if !file.is_optional {
                file.problems.push(format!("{}: no lines in the requested time range", file.path));
            }
        } else if file.lines > 0 {
            inside += 1;
        }
    }
    inside == 0 && outside > 0
}

/// Adds a note to each log of a server that is not a cluster member.
fn note_non_members(logs: &mut [Log]) {
    for log in logs.iter_mut().filter(|log| !log.is_member() && !is_beside_cluster(log)) {
        let role = log.facts.get(LogFact::ReplicationRole).unwrap_or("replica");
        if let Some(file) = log.files.iter_mut().rfind(|file| file.lines > 0) {
            file.problems.push(format!("{}: this server is an asynchronous {role}, not a cluster member", file.path));
        }
    }
}

/// Gives each backup log the node name found in its server's log. Until then it is named after that log's file stem.
fn name_backup_logs(logs: &mut [Log]) {
    let names =
        BTreeMap::from_iter(logs.iter().map(|log| ((log.known_cluster, log.stem.clone()), log.name().to_owned())));
    for log in logs {
        if let Some(name) = log.assigned_name.clone().and_then(|stem| names.get(&(log.known_cluster, stem))) {
            log.assigned_name = Some(name.clone());
        }
    }
}

/// Removes what was added to the names of the logs of one cluster in order to tell them from those of other clusters.
fn rename_within_cluster(logs: &mut [Log]) {
    let labeled = logs.iter().filter(|log| log.assigned_name.is_none());
    let stems = BTreeMap::from_iter(labeled.filter_map(|log| Some((log.label.clone()?, log.stem.clone()))));
    for log in logs.iter_mut() {
        if let Some(stem) = log.assigned_name.as_ref().and_then(|label| stems.get(label)) {
            log.assigned_name = Some(stem.clone());
        }
    }
    disambiguate_names(&mut Vec::from_iter(logs.iter_mut()));
    name_backup_logs(logs);
}

//! The work of one iteration of `follow`: reads new lines, repeats the analysis when it is due, updates the incidents and
//! emits the changes as events.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use anyhow::Result;
use chrono::{Local, NaiveDateTime, TimeDelta};
use galera_rca_diagnosis::follow::event::{
    FollowEvent, FollowSummary, InputNotice, NodeStateChange, SCHEMA, event_time,
};
use galera_rca_diagnosis::follow::state::FollowedNode;
use galera_rca_diagnosis::follow::tracker::{IncidentTracker, TrackerInput};
use galera_rca_document::InputCoverage;
use galera_rca_document::outcome::ExitOutcome;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_host::probe::liveness;
use galera_rca_input::{InputProblem, STDIN};
use galera_rca_log::parse::event::Event as LogEvent;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;
use galera_rca_session::{FollowAnalysis, ScannedInputs, SettledRules};
use galera_rca_text::node_id::NodeId;

use super::checkpoint::{FollowProgress, FollowState};
use super::dispatcher::EventDispatcher;
use super::exit_condition::ExitCondition;
use super::inputs::{FollowedLogNotice, FollowedLogs};
use super::schedule::{AnalysisSchedule, InputChange};
use crate::polling::{BackgroundPoller, save_timestamped_snapshots};
use crate::terminal::print_message;

/// How often the incidents are updated while no lines arrive, because they can open and resolve by time alone.
const UPDATE_INTERVAL: Duration = Duration::from_secs(1);

/// Limits how long the first analysis waits for a pipe to pause.
const MAX_FIRST_READ_TIME: Duration = Duration::from_secs(5);

/// Limits how long events are suppressed while a pipe replays lines that an earlier run already analyzed.
const MAX_REPLAY_TIME: Duration = Duration::from_secs(30);

/// A pipe has delivered its old lines once it has paused for this long.
const REPLAY_PAUSE: Duration = Duration::from_millis(300);

/// The followed logs, their latest analysis and the incidents derived from it.
pub(crate) struct LogFollower<'a> {
    table: &'a RuleTable,
    inputs: FollowedLogs<'a>,
    incidents: IncidentTracker,
    pub progress: FollowProgress,
    /// Whether an event was emitted since the state was last saved. The next run would repeat it.
    pub has_unsaved_events: bool,
    started: Instant,
    /// `--synced-period`.
    stable_period: TimeDelta,
    pub exit_condition: Option<ExitCondition>,
    /// The ids of the rules whose diagnoses are discarded (`--ignore`).
    pub ignored_rules: Vec<String>,
    pub dispatcher: EventDispatcher,
    /// With `--live`: the poller of the running nodes, and the directory of `--save`.
    pub polling: Option<(BackgroundPoller, Option<PathBuf>)>,
    /// The refusals of this program's login that have been reported.
    refused_logins: BTreeSet<String>,
    /// The latest analysis, or `None` before the first one.
    analysis: Option<(FollowAnalysis, ScannedInputs)>,
    schedule: AnalysisSchedule,
    log_writers: liveness::LogWriters,
    /// The nodes whose server process the latest analysis knew to have exited.
    exited_nodes: Vec<String>,
    clock: LogClock,
    /// When the incidents were last updated, or `None` before the first time.
    last_update: Option<Instant>,
    is_exit_condition_met: bool,
    /// Whether this run is ending and the next one will resume from its state. Findings that wait for more lines are
    /// then left to that run.
    will_resume: bool,
    /// How often lines were lost from an input.
    gap_count: u64,
}

/// Estimates the current time in the logs' own clock: the newest timestamp plus the time elapsed since that line was
/// written.
#[derive(Default)]
struct LogClock {
    /// The newest timestamp, and when its line was written.
    last: Option<(NaiveDateTime, Instant)>,
}

impl LogClock {
    fn observe(&mut self, timestamp: NaiveDateTime, written_at: Instant) {
        if self.last.is_none_or(|(last, _)| timestamp != last) {
            self.last = Some((timestamp, written_at));
        }
    }

    /// Returns the estimated log time, or the local time if no line has been read.
    fn now(&self) -> NaiveDateTime {
        let elapsed = |since: Instant| TimeDelta::from_std(since.elapsed()).unwrap_or_default();
        self.last.map_or_else(|| Local::now().naive_local(), |(last, written_at)| last + elapsed(written_at))
    }
}

impl<'a> LogFollower<'a> {
    /// Creates a follower without an exit condition, a poller or saved progress.
    pub(crate) fn new(
        table: &'a RuleTable,
        inputs: FollowedLogs<'a>,
        incidents: IncidentTracker,
        stable_period: TimeDelta,
        dispatcher: EventDispatcher,
    ) -> Self {
        Self {
            table,
            inputs,
            incidents,
            progress: FollowProgress::default(),
            has_unsaved_events: false,
            started: Instant::now(),
            stable_period,
            exit_condition: None,
            ignored_rules: Vec::new(),
            polling: None,
            refused_logins: BTreeSet::new(),
            dispatcher,
            analysis: None,
            schedule: AnalysisSchedule::new(Instant::now()),
            log_writers: liveness::LogWriters::default(),
            exited_nodes: Vec::new(),
            clock: LogClock::default(),
            last_update: None,
            is_exit_condition_met: false,
            will_resume: false,
            gap_count: 0,
        }
    }

    /// Reads new lines and poll results, repeats the analysis if it is due, and emits what has changed.
    ///
    /// # Errors
    /// Standard output cannot be written, or the servers cannot be polled.
    pub(crate) fn step(&mut self) -> Result<()> {
        let mut notices = Vec::new();
        let settled = self.analysis.as_ref().map(|(analysis, scanned)| SettledRules {
            table: self.table,
            analysis,
            logs: &scanned.logs,
            open_incidents: self.incidents.open_incidents(),
        });
        let mut change = self.inputs.read(settled.as_ref(), &mut notices)?;
        self.emit_input_notices(notices)?;
        if let Some((poller, _)) = &self.polling
            && let Some(snapshots) = poller.recv_timeout(Duration::ZERO)?
        {
            (self.inputs.session.node_files.statuses, change) = (snapshots, InputChange::Relevant);
        }
        let is_update_due = self.last_update.is_none_or(|last| last.elapsed() >= UPDATE_INTERVAL);
        if let Some((_, scanned)) = self.analysis.as_ref().filter(|_| is_update_due)
            && self.log_writers.exited_nodes(&scanned.logs) != self.exited_nodes
        {
            change = InputChange::Relevant;
        }
        self.schedule.record_change(change, Instant::now());
        if !self.inputs.flush_if_due() || self.is_reading_old_lines() {
            return Ok(());
        }
        if self.schedule.due().is_some_and(|due| due <= Instant::now()) {
            self.analyze();
        } else if self.schedule.is_stale() || !is_update_due {
            return Ok(());
        }
        if self.is_replaying_known_lines() { Ok(()) } else { self.update_incidents() }
    }

    /// Analyzes everything read so far.
    fn analyze(&mut self) {
        let started = Instant::now();
        // Free the previous analysis first, to lower peak memory use.
        self.analysis = None;
        let mut scanned = self.inputs.session.snapshot();
        scanned.options.ignored_rules.clone_from(&self.ignored_rules);
        let written_at = self.inputs.logs.iter().filter_map(|log| log.last_write).max().unwrap_or(started);
        if let Some(last) = scanned.logs.iter().filter_map(Log::end_time).max() {
            self.clock.observe(last, written_at);
        }
        self.exited_nodes = self.log_writers.exited_nodes(&scanned.logs);
        for node in self.exited_nodes.iter().cloned() {
            scanned.node_files.observations.push(LiveObservation { node, fact: LiveFact::NotRunning, citation: None });
        }
        self.analysis = Some((scanned.follow_analysis(self.table, self.incidents.horizon()), scanned));
        self.schedule.record_analysis(started, started.elapsed());
    }

    /// Updates the incidents and node states from the latest analysis, and sends the resulting events to all consumers.
    fn update_incidents(&mut self) -> Result<()> {
        let is_first = self.last_update.replace(Instant::now()).is_none();
        let Some((FollowAnalysis { document, states, incidents }, scanned)) = &self.analysis else { return Ok(()) };
        self.progress.until = self.read_position().or(self.progress.until);
        let input = TrackerInput {
            incidents,
            inputs: &document.inputs,
            states,
            log_end: self.clock.last.map(|(time, _)| time),
            now: self.clock.now(),
            stable_period: self.stable_period,
            // systemd ends `journalctl` when it stops the service, which is not the end of the log.
            is_final: self.has_ended() && !self.will_resume && !self.inputs.has_journal(),
        };
        let changes = node_state_changes(&self.progress.nodes, states, event_time(input.now));
        let mut events = Vec::from_iter(changes.map(FollowEvent::State));
        events.extend(self.incidents.update(&input));
        let is_stall = |event: &FollowEvent| {
            let (FollowEvent::Opened(event) | FollowEvent::Updated(event)) = event else { return false };
            let mut stalls = document.diagnoses.iter().filter(|diagnosis| diagnosis.stall.is_some());
            stalls.any(|stall| event.status.diagnoses.iter().any(|open| open.rule == stall.rule))
        };
        if events.iter().any(is_stall) {
            events.extend(self.save_snapshots());
        }
        for refusal in document.diagnoses.iter().filter(|diagnosis| diagnosis.tags.contains(&Tag::OwnLoginRefused)) {
            if self.refused_logins.insert(refusal.cause.clone()) {
                let text = format!(
                    "{} (--live cannot detect blocked commits there; check --user and --defaults-file)",
                    refusal.cause
                );
                events.push(FollowEvent::Note(self.notice("galera-rca".to_owned(), text)));
            }
        }
        let (open, sinks) = (self.incidents.open_incidents(), &mut self.dispatcher.sinks);
        sinks.enqueue(&events, scanned);
        sinks.enqueue(&self.incidents.replay_openings(&input, |status| sinks.is_any_unaware_of(status)), scanned);
        if is_first {
            sinks.withdraw_all_but(&open);
        }
        if states.values().any(|node| node.state != OperationalState::Unknown) {
            self.progress.nodes = states.iter().map(|(id, node)| (id.clone(), node.state)).collect();
        }
        let reported = events.iter().filter_map(FollowEvent::as_incident).filter(|event| event.resolution.is_none());
        let mut reported = reported.map(|event| &event.status).chain(open.iter().copied());
        self.is_exit_condition_met |= self.exit_condition.as_ref().is_some_and(|condition| {
            condition.is_met_by_states(states) || reported.any(|status| condition.is_met_by_incident(status))
        });
        let gaps = new_journal_gaps(scanned, &mut self.progress);
        self.dispatcher.update_status(states, &open, self.inputs.line_count(), self.gap_count + gaps.len() as u64);
        self.emit_input_notices(gaps)?;
        events.iter().try_for_each(|event| self.emit(event))
    }

    /// Returns whether a pipe is still delivering the lines that it had at the start. Files are read to their end before
    /// the first analysis, whereas a part of a pipe's lines would show faults that are long over.
    fn is_reading_old_lines(&self) -> bool {
        let has_lines = self.inputs.line_count() > 0 || self.polling.is_some();
        let is_flowing = |last: Option<Instant>| last.is_some_and(|last| last.elapsed() < REPLAY_PAUSE);
        self.last_update.is_none()
            && self.started.elapsed() < MAX_FIRST_READ_TIME
            && self.inputs.open_pipes().any(|pipe| is_flowing(pipe.last_write) || !has_lines)
    }

    /// Returns whether a pipe has yet to reach the last line that an earlier run analyzed.
    fn is_replaying_known_lines(&self) -> bool {
        let is_behind = self.read_position().is_some_and(|position| Some(position) < self.progress.until);
        is_behind && self.started.elapsed() < MAX_REPLAY_TIME && self.inputs.open_pipes().next().is_some()
    }

    /// Returns the newest timestamp and the total number of lines read.
    fn read_position(&self) -> Option<(NaiveDateTime, u64)> {
        Some((self.clock.last?.0, self.inputs.line_count()))
    }

    /// Returns the state from which the next run can resume.
    pub(crate) fn state(&self) -> FollowState {
        let followed = &self.inputs.logs;
        let logs = followed.iter().filter_map(|log| log.start_position.clone()).collect();
        let reached = followed.iter().filter_map(|log| log.end_position.clone()).collect();
        let mut state = FollowState::new(
            logs,
            reached,
            self.incidents.clone(),
            self.progress.clone(),
            self.dispatcher.sinks.outbox(),
        );
        let absent = followed.iter().filter(|log| !log.is_stream() && log.end_position.is_none());
        state.absent = absent.map(|log| PathBuf::from(&log.input)).collect();
        state
    }

    /// Saves the current status snapshots, because the evidence of a stall is often gone a minute later. Returns a note
    /// with the result, or `None` without `--save`.
    fn save_snapshots(&self) -> Option<FollowEvent> {
        let directory = self.polling.as_ref()?.1.as_ref()?;
        let text = match save_timestamped_snapshots(directory, &self.inputs.session.node_files.statuses) {
            Ok(directory) => format!("saved snapshots; to analyze them, run: galera-rca stall {}", directory.display()),
            Err(error) => format!("cannot save snapshots: {error:#}"),
        };
        Some(FollowEvent::Note(self.notice("galera-rca".to_owned(), text)))
    }

    fn emit_input_notices(&mut self, notices: Vec<FollowedLogNotice>) -> Result<()> {
        for (input, text, is_gap) in notices {
            let notice = self.notice(input, text);
            self.gap_count += u64::from(is_gap);
            self.emit(&if is_gap { FollowEvent::Gap(notice) } else { FollowEvent::Note(notice) })?;
        }
        Ok(())
    }

    fn emit(&mut self, event: &FollowEvent) -> Result<()> {
        self.has_unsaved_events |= !matches!(event, FollowEvent::Note(_));
        self.dispatcher.dispatch(event)?;
        self.emit_consumer_errors()
    }

    /// Emits a note for each new error of the hook, the sinks or the metrics.
    pub(crate) fn emit_consumer_errors(&mut self) -> Result<()> {
        for problem in self.dispatcher.take_problems() {
            let notice = self.notice("galera-rca".to_owned(), problem);
            self.dispatcher.dispatch(&FollowEvent::Note(notice))?;
        }
        Ok(())
    }

    /// Emits a note from this program itself, as opposed to one about an input.
    pub(crate) fn emit_note(&mut self, text: String) -> Result<()> {
        self.emit(&FollowEvent::Note(self.notice("galera-rca".to_owned(), text)))
    }

    fn notice(&self, input: String, text: String) -> InputNotice {
        InputNotice { schema: SCHEMA, at: event_time(self.clock.now()), input, text }
    }

    /// Returns how long the main loop may sleep if no line arrives.
    pub(crate) fn max_sleep(&self) -> Duration {
        let until_analysis = self.schedule.due().map(|due| due.saturating_duration_since(Instant::now()));
        let pause = self.inputs.max_sleep().or(self.is_reading_old_lines().then_some(REPLAY_PAUSE / 3));
        pause.or(until_analysis).unwrap_or(UPDATE_INTERVAL).max(Duration::from_millis(1))
    }

    /// Returns whether the `--exit-on` condition has been met.
    pub(crate) fn should_exit(&self) -> bool {
        self.is_exit_condition_met
    }

    /// Returns whether all inputs are streams that have ended and no server is being polled.
    pub(crate) fn has_ended(&self) -> bool {
        self.polling.is_none() && self.inputs.logs.iter().all(|log| log.has_ended)
    }

    /// Returns the outcome for the exit status, which is that of `analyze` once the input has ended.
    /// Input counts as unreadable only after all streams have ended, because log lines could still arrive before that.
    pub(crate) fn outcome(&self) -> ExitOutcome {
        let document = self.analysis.as_ref().filter(|_| self.has_ended()).map(|(analysis, _)| &analysis.document);
        let coverage =
            document.map_or(InputCoverage { has_server_data: true, ..InputCoverage::default() }, |last| last.coverage);
        let has_failure = document.is_some_and(|last| last.worst_severity >= Some(Severity::Error));
        coverage.outcome(has_failure || self.incidents.has_failure())
    }

    /// Analyzes the remaining input and emits the final summary. `is_state_saved` says whether a later run can resume
    /// from a state file.
    pub(crate) fn finish(&mut self, is_state_saved: bool) -> Result<()> {
        self.will_resume = is_state_saved && (!self.has_ended() || self.inputs.has_journal());
        let mut notices = Vec::new();
        self.inputs.finish(self.will_resume, &mut notices);
        self.emit_input_notices(notices)?;
        self.analyze();
        if !self.is_replaying_known_lines() {
            self.update_incidents()?;
        }
        if self.inputs.logs.iter().any(|log| log.input == STDIN && log.has_ended && log.lines == 0) {
            print_message(&InputProblem::Empty { path: STDIN.into() }.to_string());
        }
        let problems = self.analysis.iter().flat_map(|(_, inputs)| &inputs.problems);
        for problem in problems.map(|problem| problem.text.clone()).collect::<Vec<_>>() {
            self.emit_note(problem)?;
        }
        let Some((analysis, scanned)) = &mut self.analysis else { return Ok(()) };
        scanned.node_files.observations.extend(liveness::probe_servers(&scanned.logs, SystemTime::now()));
        let summary = FollowSummary {
            schema: SCHEMA,
            at: event_time(self.clock.now()),
            nodes: analysis.states.clone(),
            now: scanned.document_without_details(self.table).now,
            open: self.incidents.open_incidents().into_iter().cloned().collect(),
            lines: self.inputs.line_count(),
            gaps: self.gap_count,
        };
        self.dispatcher.dispatch(&FollowEvent::Summary(summary))
    }
}

/// Returns a gap for each notice of dropped lines that has not been reported yet, and records it as reported.
fn new_journal_gaps(reading: &ScannedInputs, progress: &mut FollowProgress) -> Vec<FollowedLogNotice> {
    let mut gaps = Vec::new();
    for log in &reading.logs {
        for (_, tracked) in log.event_log.of_kinds(&["lines-suppressed"]) {
            let LogEvent::LinesSuppressed { lines } = tracked.event else { continue };
            let time = tracked.time.map(|stamp| stamp.utc_or_local());
            if progress.suppressed.get(log.name()).is_none_or(|reported| time > *reported) {
                progress.suppressed.insert(log.name().to_owned(), time);
                let input = log.files.get(tracked.file).map(|file| file.path.clone()).unwrap_or_default();
                gaps.push((
                    input,
                    format!("gap in the log: {lines} lines lost because of journald's rate limit"),
                    true,
                ));
            }
        }
    }
    gaps
}

/// Returns a change for each node whose state differs from `previous`. A change to an unknown state is not reported.
fn node_state_changes<'a>(
    previous: &'a BTreeMap<NodeId, OperationalState>,
    current: &'a BTreeMap<NodeId, FollowedNode>,
    at: ReportTimestamp,
) -> impl Iterator<Item = NodeStateChange> + 'a {
    current.iter().filter_map(move |(node, state)| {
        let from = previous.get(node).copied().unwrap_or(OperationalState::Unknown);
        (from != state.state && state.state != OperationalState::Unknown).then(|| NodeStateChange {
            schema: SCHEMA,
            at,
            node: node.to_string(),
            from,
            to: state.state,
            seqno: state.seqno,
            members: state.members,
        })
    })
}

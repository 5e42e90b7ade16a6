//! The work of one iteration of `follow`: reads new lines, repeats the analysis when it is due, updates the alerts and
//! emits the changes as events.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use anyhow::Result;
use chrono::{Local, NaiveDateTime, TimeDelta};
use galera_rca_diagnosis::follow::alerts::{AlertInput, AlertTimeouts, AlertTracker};
use galera_rca_diagnosis::follow::event::{
    FollowEvent, FollowSummary, InputNotice, NodeStateChange, SCHEMA, event_time,
};
use galera_rca_diagnosis::follow::state::{FollowedNode, FollowedNodes};
use galera_rca_document::outcome::ExitOutcome;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Document, InputCoverage};
use galera_rca_host::probe::liveness;
use galera_rca_log::parse::event::Event as LogEvent;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::table::RuleTable;
use galera_rca_session::{ScannedInputs, Session};

use super::checkpoint::{FollowProgress, FollowState};
use super::dispatcher::{EventDispatcher, FollowFormat};
use super::exit_condition::ExitCondition;
use super::inputs::{FollowedLog, FollowedLogNotice};
use crate::polling::{BackgroundPoller, save_timestamped_snapshots};

/// How often alerts are updated while no lines arrive, because they can resolve by time alone.
const UPDATE_INTERVAL: Duration = Duration::from_secs(1);

/// Each analysis postpones the next by this multiple of its duration, so that a busy log uses at most about a fifth of
/// a CPU.
const THROTTLE_FACTOR: u32 = 5;

/// Up to this much idle time is credited against the throttle. The last lines of a failing server arrive in a rush and
/// must be analyzed without delay.
const MAX_IDLE_CREDIT: Duration = Duration::from_secs(1);

/// Limits how long events are suppressed while a pipe replays lines that an earlier run already analyzed.
const MAX_REPLAY_TIME: Duration = Duration::from_secs(30);

/// The followed logs, their latest analysis and the alerts derived from it.
pub(crate) struct LogFollower<'a> {
    table: &'a RuleTable,
    session: Session<'a>,
    pub logs: Vec<FollowedLog>,
    pub alerts: AlertTracker,
    pub progress: FollowProgress,
    /// Whether an event was emitted since the state was last saved. The next run would repeat it.
    pub has_unsaved_events: bool,
    started: Instant,
    pub timeouts: AlertTimeouts,
    pub exit_condition: Option<ExitCondition>,
    /// The ids of the rules whose diagnoses are discarded (`--ignore`).
    pub ignored_rules: Vec<String>,
    pub dispatcher: EventDispatcher,
    /// With `--live`: the poller of the running nodes, and the directory in which snapshots are saved.
    pub polling: Option<(BackgroundPoller, PathBuf)>,
    /// The latest analysis, or `None` before the first one.
    analysis: Option<(Document, ScannedInputs)>,
    states: FollowedNodes,
    log_writers: liveness::LogWriters,
    clock: LogClock,
    /// Whether the input has changed since the latest analysis.
    is_stale: bool,
    /// The earliest time for the next analysis; see [`THROTTLE_FACTOR`].
    next_analysis: Instant,
    /// When the alerts were last updated.
    last_update: Instant,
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
        if self.last.is_none_or(|(last, _)| timestamp > last) {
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
        session: Session<'a>,
        logs: Vec<FollowedLog>,
        alerts: AlertTracker,
        timeouts: AlertTimeouts,
        dispatcher: EventDispatcher,
    ) -> Self {
        Self {
            table,
            session,
            logs,
            alerts,
            progress: FollowProgress::default(),
            has_unsaved_events: false,
            started: Instant::now(),
            timeouts,
            exit_condition: None,
            ignored_rules: Vec::new(),
            polling: None,
            dispatcher,
            analysis: None,
            states: FollowedNodes::new(),
            log_writers: liveness::LogWriters::default(),
            clock: LogClock::default(),
            is_stale: true,
            next_analysis: Instant::now(),
            last_update: Instant::now(),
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
        let now = Instant::now();
        let mut notices = Vec::new();
        for log in &mut self.logs {
            self.is_stale |= log.read(&mut self.session, now, &mut notices);
            self.is_stale |= self.session.set_growing(&log.input, log.is_growing());
        }
        self.emit_input_notices(notices)?;
        if let Some((poller, _)) = &self.polling
            && let Some(snapshots) = poller.recv_timeout(Duration::ZERO)?
        {
            (self.session.node_files.statuses, self.is_stale) = (snapshots, true);
        }
        if Instant::now() < self.next_analysis || (!self.is_stale && self.last_update.elapsed() < UPDATE_INTERVAL) {
            return Ok(());
        }
        if std::mem::take(&mut self.is_stale) {
            self.analyze();
        }
        self.update_alerts()
    }

    /// Analyzes everything read so far, and schedules the earliest next analysis.
    fn analyze(&mut self) {
        let started = Instant::now();
        // Free the previous analysis first, to lower peak memory use.
        self.analysis = None;
        let mut inputs = self.session.snapshot();
        inputs.options.ignored_rules.clone_from(&self.ignored_rules);
        let written_at = self.logs.iter().filter_map(|log| log.last_write).max().unwrap_or(started);
        if let Some(last) = inputs.logs.iter().filter_map(galera_rca_model::log::Log::end_time).max() {
            self.clock.observe(last, written_at);
        }
        let (document, states) = inputs.document_and_nodes(self.table);
        self.states = states;
        self.analysis = Some((document, inputs));
        let credit_start = started.checked_sub(MAX_IDLE_CREDIT).unwrap_or(started);
        self.next_analysis = self.next_analysis.max(credit_start) + started.elapsed() * THROTTLE_FACTOR;
    }

    /// Updates the alerts and node states from the latest analysis, and sends the resulting events to all consumers.
    fn update_alerts(&mut self) -> Result<()> {
        self.last_update = Instant::now();
        let Some((document, inputs)) = &self.analysis else { return Ok(()) };
        if self.is_replaying_old_lines() {
            return Ok(());
        }
        self.progress.until = self.read_position().or(self.progress.until);
        let now = self.clock.now();
        for name in self.log_writers.exited_nodes(&inputs.logs) {
            self.states.entry(name).and_modify(|node| node.mark_exited(now));
        }
        let table = self.table;
        let situation = AlertInput {
            document,
            logs: &inputs.logs,
            states: &self.states,
            now,
            hold_seconds: &|rule| absence_wait_seconds(table, rule),
            is_final: self.has_ended() && !self.will_resume,
        };
        let mut events: Vec<FollowEvent> =
            node_state_changes(&self.progress.nodes, &self.states, event_time(now)).map(FollowEvent::State).collect();
        let previous_stalls = self.open_stalls();
        events.extend(
            self.alerts
                .update(&situation, self.timeouts)
                .iter()
                .map(|transition| FollowEvent::from_transition(transition, now)),
        );
        if self.dispatcher.format == FollowFormat::Text && events.iter().any(|event| event.as_alert().is_some()) {
            // A plan needs the complete analysis, which takes too long to repeat for every line.
            let complete = inputs.document(table, inputs.host_env());
            for event in &mut events {
                if let FollowEvent::Opened(alert) | FollowEvent::Updated(alert) | FollowEvent::Resolved(alert) = event {
                    alert.add_details(&complete);
                }
            }
        }
        if self.open_stalls().iter().any(|stall| !previous_stalls.contains(stall)) {
            events.extend(self.save_snapshots());
        }
        let sinks = &mut self.dispatcher.sinks;
        sinks.enqueue(&events, inputs);
        let missed = self
            .alerts
            .open_alerts()
            .iter()
            .filter(|alert| sinks.is_any_unaware_of(alert))
            .filter_map(|alert| alert.replay_opening(document));
        let missed: Vec<FollowEvent> =
            missed.map(|transition| FollowEvent::from_transition(&transition, now)).collect();
        sinks.enqueue(&missed, inputs);
        if self.states.values().any(|node| node.state != OperationalState::Unknown) {
            self.progress.nodes = self.states.iter().map(|(name, node)| (name.clone(), node.state)).collect();
        }
        let gaps = new_journal_gaps(inputs, &mut self.progress);
        self.emit_input_notices(gaps)?;
        for event in &events {
            self.is_exit_condition_met |=
                self.exit_condition.as_ref().is_some_and(|condition| condition.is_met_by_event(event));
            self.emit(event)?;
        }
        self.is_exit_condition_met |=
            self.exit_condition.as_ref().is_some_and(|condition| condition.is_met_by_states(&self.states));
        let lines = self.logs.iter().map(|log| log.lines).sum();
        self.dispatcher.update_status(&self.states, self.alerts.open_alerts(), lines, self.gap_count);
        Ok(())
    }

    /// Returns whether a pipe is still replaying lines that an earlier run analyzed. Files are read to their end before
    /// the first analysis, but a pipe delivers old lines gradually, which would repeat every old event.
    fn is_replaying_old_lines(&self) -> bool {
        let is_behind = self.read_position().is_some_and(|position| Some(position) < self.progress.until);
        is_behind
            && self.started.elapsed() < MAX_REPLAY_TIME
            && self.logs.iter().any(|log| log.is_stream() && !log.has_ended)
    }

    /// Returns the newest timestamp and the total number of lines read.
    fn read_position(&self) -> Option<(NaiveDateTime, u64)> {
        Some((self.clock.last?.0, self.logs.iter().map(|log| log.lines).sum()))
    }

    /// Returns the state from which the next run can resume.
    pub(crate) fn state(&self) -> FollowState {
        let logs = self.logs.iter().filter_map(|log| log.start_position.clone()).collect();
        let reached = self.logs.iter().filter_map(|log| log.end_position.clone()).collect();
        let mut state =
            FollowState::new(logs, reached, self.alerts.clone(), self.progress.clone(), self.dispatcher.sinks.outbox());
        let absent = self.logs.iter().filter(|log| !log.is_stream() && log.end_position.is_none());
        state.absent = absent.map(|log| PathBuf::from(&log.input)).collect();
        state
    }

    /// Returns the number and rule id of each open stall alert. These alerts come from polling and not from logs.
    fn open_stalls(&self) -> Vec<(u64, String)> {
        self.alerts
            .open_alerts()
            .iter()
            .filter(|alert| alert.is_stall)
            .map(|alert| (alert.number, alert.rule.clone()))
            .collect()
    }

    /// Saves the current status snapshots, because the evidence of a stall is often gone a minute later. Returns a note
    /// with the result, or `None` without `--live`.
    fn save_snapshots(&self) -> Option<FollowEvent> {
        let text = match save_timestamped_snapshots(&self.polling.as_ref()?.1, &self.session.node_files.statuses) {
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
        let until_analysis = self.next_analysis.saturating_duration_since(Instant::now());
        if self.is_stale { until_analysis.max(Duration::from_millis(1)) } else { UPDATE_INTERVAL }
    }

    /// Returns whether the `--exit-on` condition has been met.
    pub(crate) fn should_exit(&self) -> bool {
        self.is_exit_condition_met
    }

    /// Returns whether all inputs are streams that have ended and no server is being polled.
    pub(crate) fn has_ended(&self) -> bool {
        self.polling.is_none() && self.logs.iter().all(|log| log.has_ended)
    }

    /// Returns the outcome for the exit status, which is that of `analyze` once the input has ended.
    /// Input counts as unreadable only after all streams have ended, because log lines could still arrive before that.
    pub(crate) fn outcome(&self) -> ExitOutcome {
        let final_analysis = self.analysis.as_ref().filter(|_| self.has_ended());
        let coverage = final_analysis
            .map_or(InputCoverage { has_server_data: true, ..InputCoverage::default() }, |(document, _)| {
                document.coverage
            });
        let final_document = final_analysis.filter(|_| !self.will_resume).map(|(document, _)| document);
        coverage.outcome(self.alerts.has_failure(final_document))
    }

    /// Analyzes the remaining input and emits the final summary. `is_state_saved` says whether a later run can resume
    /// from a state file.
    pub(crate) fn finish(&mut self, is_state_saved: bool) -> Result<()> {
        self.will_resume = is_state_saved && !self.has_ended();
        let mut notices = Vec::new();
        for log in &mut self.logs {
            let is_growing = self.will_resume && log.is_growing();
            log.finish(&mut self.session, &mut notices);
            self.session.set_growing(&log.input, is_growing);
        }
        self.emit_input_notices(notices)?;
        self.analyze();
        self.update_alerts()?;
        let problems = self.analysis.iter().flat_map(|(_, inputs)| &inputs.problems);
        for problem in problems.map(|problem| problem.text.clone()).collect::<Vec<_>>() {
            self.emit_note(problem)?;
        }
        let now = self.analysis.as_mut().map(|(document, inputs)| {
            inputs.node_files.observations.extend(liveness::probe_servers(&inputs.logs, SystemTime::now()));
            *document = inputs.document_without_details(self.table);
            document.now.clone()
        });
        let summary = FollowSummary {
            schema: SCHEMA,
            at: event_time(self.clock.now()),
            nodes: self.states.clone(),
            now: now.unwrap_or_default(),
            open: self.alerts.open_alerts().to_vec(),
            lines: self.logs.iter().map(|log| log.lines).sum(),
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

/// Returns how many seconds to wait before alerting on a rule that requires the absence of a later line. Returns 0 for
/// other rules.
fn absence_wait_seconds(table: &RuleTable, rule: &str) -> i64 {
    /// Limits the wait, so that an alert is still timely.
    const MAX_WAIT_SECONDS: i64 = 10;
    let Some(compiled) = table.rule_by_id(rule) else { return 0 };
    let absent = compiled
        .require
        .iter()
        .filter(|condition| condition.absent && condition.when != galera_rca_rules::schema::TimeRelation::Before);
    absent.map(|condition| condition.within.unwrap_or(MAX_WAIT_SECONDS).min(MAX_WAIT_SECONDS)).max().unwrap_or(0)
}

/// Returns a change for each node whose state differs from `previous`. A change to an unknown state is not reported.
fn node_state_changes<'a>(
    previous: &'a BTreeMap<String, OperationalState>,
    current: &'a BTreeMap<String, FollowedNode>,
    at: ReportTimestamp,
) -> impl Iterator<Item = NodeStateChange> + 'a {
    current.iter().filter_map(move |(name, state)| {
        let from = previous.get(name).copied().unwrap_or(OperationalState::Unknown);
        (from != state.state && state.state != OperationalState::Unknown).then(|| NodeStateChange {
            schema: SCHEMA,
            at,
            node: name.clone(),
            from,
            to: state.state,
            seqno: state.seqno,
            members: state.members,
        })
    })
}

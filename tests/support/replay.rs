//! Replays logs into the engine of `follow` on a simulated clock, so that tests of its timing are deterministic.

use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_diagnosis::check::node_files::StatusInput;
use galera_rca_diagnosis::follow::event::FollowEvent;
use galera_rca_diagnosis::follow::tracker::{IncidentTracker, TrackerInput};
use galera_rca_document::invocation::Invocation;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};
use galera_rca_model::log::Log;
use galera_rca_report::text::TextOptions;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::{FollowAnalysis, Session, SettledRules};

/// The default of `--synced-period`, and the time for which a log counts as growing.
const FIVE_SECONDS: TimeDelta = TimeDelta::seconds(5);

/// A follower that was started before the first line.
pub(crate) struct Replay {
    scanner: &'static Scanner,
    session: Session<'static>,
    pub tracker: IncidentTracker,
    pub now: NaiveDateTime,
    /// When each log got its latest line.
    last_writes: BTreeMap<String, NaiveDateTime>,
    /// The nodes whose server process is gone, which `follow` notices on their hosts.
    exited_nodes: Vec<String>,
    /// The latest analysis and the end of its logs. `None` if a line has arrived since.
    analysis: Option<(FollowAnalysis, Option<NaiveDateTime>)>,
    /// The events so far, with the times at which they were emitted. Changes of a node's state are not among them.
    pub events: Vec<(NaiveDateTime, FollowEvent)>,
}

impl Replay {
    /// Replays logs, which are given with the names of their nodes, until the last line.
    pub(crate) fn of(scanner: &'static Scanner, logs: &[(&str, &str)]) -> Self {
        let (tracker, last_writes, analysis, events) = Default::default();
        let mut replay = Self {
            scanner,
            session: Session::new(scanner),
            tracker,
            now: NaiveDateTime::MIN,
            last_writes,
            exited_nodes: Vec::new(),
            analysis,
            events,
        };
        logs.iter().for_each(|(node, _)| replay.session.begin_log(node, node));
        replay.append(logs);
        replay
    }

    /// Appends lines at the times that they bear.
    pub(crate) fn append(&mut self, logs: &[(&str, &str)]) {
        let mut lines = Vec::new();
        for (node, text) in logs {
            let mut latest = NaiveDateTime::MIN;
            for line in text.split_inclusive('\n') {
                latest = latest.max(time_of(line).unwrap_or(latest));
                lines.push((latest, *node, line));
            }
        }
        lines.sort_by_key(|(time, ..)| *time);
        for (time, node, line) in lines {
            if self.now == NaiveDateTime::MIN && time > self.now {
                self.now = time;
            }
            self.wait((time - self.now).num_seconds());
            self.session.feed(node, line.as_bytes());
            self.last_writes.insert(node.to_owned(), self.now);
            self.analysis = None;
        }
        self.wait(1);
    }

    /// Stops the follower, appends lines to a log, and starts it again from its saved state.
    pub(crate) fn restart_after(&mut self, node: &str, lines: &str) {
        self.tracker = restarted(&self.tracker);
        self.session.feed(node, lines.as_bytes());
        self.now = lines.lines().filter_map(time_of).fold(self.now, NaiveDateTime::max);
        self.analysis = None;
    }

    /// Supplies the status snapshots of a node, as a poll of `--live` does.
    pub(crate) fn poll(&mut self, node: &str, text: String) {
        self.session.node_files.statuses =
            vec![StatusInput { node: Some(node.to_owned()), input: node.to_owned(), text }];
        self.analysis = None;
    }

    /// Sets the nodes whose server process has exited without a line.
    pub(crate) fn set_exited_nodes(&mut self, nodes: Vec<String>) {
        if nodes != self.exited_nodes {
            (self.exited_nodes, self.analysis) = (nodes, None);
        }
    }

    /// Lets time pass, with one update in each second.
    pub(crate) fn wait(&mut self, seconds: i64) {
        for _ in 0..seconds {
            self.update();
            self.now += TimeDelta::seconds(1);
        }
    }

    fn update(&mut self) {
        for (node, written) in &self.last_writes {
            if self.session.set_growing(node, self.now - *written < FIVE_SECONDS) {
                self.analysis = None;
            }
        }
        let (analysis, log_end) = self.analysis.get_or_insert_with(|| {
            let mut inputs = self.session.snapshot();
            for node in self.exited_nodes.iter().cloned() {
                inputs.node_files.observations.push(LiveObservation {
                    node,
                    fact: LiveFact::NotRunning,
                    citation: None,
                });
            }
            let log_end = inputs.logs.iter().filter_map(Log::end_time).max();
            (inputs.follow_analysis(&self.scanner.table, self.tracker.horizon()), log_end)
        });
        let input = tracker_input(analysis, *log_end, self.now);
        self.events.extend(self.tracker.update(&input).into_iter().map(|event| (self.now, event)));
    }

    /// Returns whether `lines` could wait for the timer if the log of `node` kept repeating them.
    pub(crate) fn can_defer(&mut self, node: &str, lines: &str) -> bool {
        let Some(messages) = self.session.repeatable_messages(lines.as_bytes(), false) else { return false };

        let (table, inputs) = (&self.scanner.table, self.session.snapshot());
        let analysis = inputs.follow_analysis(table, self.tracker.horizon());
        let open_incidents = self.tracker.open_incidents();
        let settled = SettledRules { table, analysis: &analysis, logs: &inputs.logs, open_incidents };
        messages.kinds.iter().all(|kind| settled.contains(node, kind.rule))
    }

    /// Returns the text that `follow` has printed, on 80 columns.
    pub(crate) fn text(&self) -> String {
        self.events.iter().map(|(_, event)| text_of(event)).collect()
    }

    /// Returns the number of incidents that have paged.
    pub(crate) fn page_count(&self) -> usize {
        let paging = self.events.iter().filter(|(_, event)| event.pages()).filter_map(|(_, event)| event.as_incident());
        std::collections::BTreeSet::from_iter(paging.map(|event| event.status.number)).len()
    }
}

/// Returns the tracker that the next run would read from the state file.
pub(crate) fn restarted(tracker: &IncidentTracker) -> IncidentTracker {
    serde_json::from_value(serde_json::to_value(tracker).expect("JSON")).expect("a saved tracker")
}

/// Returns the text of one event, on 80 columns.
pub(crate) fn text_of(event: &FollowEvent) -> String {
    let mut text = Vec::new();
    let options = TextOptions { width: 80, color: false };
    galera_rca_report::follow::write(&mut text, event, &Invocation::default(), options, false).expect("in memory");
    String::from_utf8(text).expect("UTF-8")
}

/// Returns the input of an update with the default options, while the logs can still grow.
pub(crate) fn tracker_input(
    analysis: &FollowAnalysis,
    log_end: Option<NaiveDateTime>,
    now: NaiveDateTime,
) -> TrackerInput<'_> {
    let FollowAnalysis { document, states, incidents } = analysis;
    TrackerInput {
        incidents,
        inputs: &document.inputs,
        states,
        log_end,
        now,
        stable_period: FIVE_SECONDS,
        is_final: false,
    }
}

/// Returns the time in the prefix of a line of the server or the journal.
pub(crate) fn time_of(line: &str) -> Option<NaiveDateTime> {
    let of_journal = || Some(NaiveDateTime::parse_and_remainder(line, "%Y-%m-%dT%H:%M:%S+0000").ok()?.0);
    of_journal().or_else(|| Some(parse_line_prefix(line.as_bytes())?.timestamp?.time))
}

//! Distributes the results of `follow` to its consumers: standard output, the `--on-diagnosis` program, the sinks and
//! the metrics.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write};

use anyhow::Result;
use clap::ValueEnum;
use galera_rca_diagnosis::follow::event::{FollowEvent, IncidentStatus};
use galera_rca_diagnosis::follow::state::FollowedNode;
use galera_rca_document::invocation::Invocation;
use galera_rca_report::text::TextOptions;
use galera_rca_report::{follow, json};
use galera_rca_text::node_id::NodeId;
use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::hook::DiagnosisHook;
use super::metrics::MetricsPublisher;
use super::sinks::Sinks;
use crate::options::Format;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FollowFormat {
    Text,
    #[value(alias = "json")]
    Ndjson,
}

impl Format for FollowFormat {
    const JSON: Self = Self::Ndjson;
}

/// Owns all consumers of events and node states.
pub(crate) struct EventDispatcher {
    pub format: FollowFormat,
    pub options: TextOptions,
    /// How another command reads the followed logs.
    invocation: Invocation,
    pub hook: Option<DiagnosisHook>,
    pub metrics: MetricsPublisher,
    pub sinks: Sinks,
    /// Whether standard output is a pipe that its reader has closed.
    is_stdout_closed: bool,
    status_board: Option<StatusBoard>,
    /// Consumer errors that have not been reported yet.
    problems: Vec<String>,
}

impl EventDispatcher {
    /// Creates the dispatcher. Text output on a terminal also gets a status line for each node.
    pub(crate) fn new(
        format: FollowFormat,
        options: TextOptions,
        invocation: Invocation,
        hook: Option<DiagnosisHook>,
        metrics: MetricsPublisher,
        sinks: Sinks,
    ) -> Self {
        let status_board = (format == FollowFormat::Text && io::stdout().is_terminal()).then(StatusBoard::default);
        Self {
            format,
            options,
            invocation,
            hook,
            metrics,
            sinks,
            is_stdout_closed: false,
            status_board,
            problems: Vec::new(),
        }
    }

    /// Passes an event to the hook and prints it. Events for the sinks are queued separately.
    ///
    /// # Errors
    /// Standard output cannot be written. A closed pipe or a full disk is tolerated if there are other consumers.
    pub(crate) fn dispatch(&mut self, event: &FollowEvent) -> Result<()> {
        if let Some(hook) = &mut self.hook {
            self.problems.extend(hook.send(event).err());
        }
        if self.is_stdout_closed {
            return Ok(());
        }
        let mut text = Vec::new();
        match self.format {
            FollowFormat::Text => {
                follow::write(&mut text, event, &self.invocation, self.options, io::stdout().is_terminal())?
            }
            FollowFormat::Ndjson => json::write_json_lines(&mut text, std::slice::from_ref(event))?,
        }
        let print = || -> io::Result<()> {
            let mut out = io::stdout().lock();
            out.write_all(&text)?;
            out.flush()
        };
        match self.status_board.as_ref().map_or_else(print, |board| board.bars.suspend(print)) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
                self.is_stdout_closed = true;
                Ok(())
            }
            // The disk may have space again later, and the other consumers keep receiving events meanwhile.
            Err(error) if error.kind() == io::ErrorKind::StorageFull && self.has_other_consumers() => Ok(()),
            result => Ok(result?),
        }
    }

    /// Returns whether the reader has closed standard output, and nothing else receives the events.
    pub(crate) fn has_lost_all_consumers(&self) -> bool {
        self.is_stdout_closed && !self.has_other_consumers()
    }

    /// Updates the status lines and the metrics. `lines` and `gaps` are the totals of lines read and of gaps in the
    /// input.
    pub(crate) fn update_status(
        &mut self,
        states: &BTreeMap<NodeId, FollowedNode>,
        open: &[&IncidentStatus],
        lines: u64,
        gaps: u64,
    ) {
        if let Some(board) = &mut self.status_board {
            board.update(states, open, self.options);
        }
        if self.metrics.is_enabled() {
            let health =
                follow::FollowerHealth { lines, gaps, now: chrono::Utc::now().timestamp(), sinks: self.sinks.health() };
            self.problems.extend(self.metrics.publish(follow::prometheus_metrics(states, open, &health)));
        }
    }

    /// Returns the errors of all consumers since the last call.
    pub(crate) fn take_problems(&mut self) -> Vec<String> {
        let mut problems = std::mem::take(&mut self.problems);
        problems.extend(self.hook.as_ref().map(DiagnosisHook::take_failures).unwrap_or_default());
        problems.extend(self.sinks.take_notices());
        problems
    }

    /// Clears the status lines, waits for the hook to finish, and returns the remaining errors.
    pub(crate) fn finish(&mut self) -> Vec<String> {
        if let Some(board) = self.status_board.take() {
            let _ = board.bars.clear();
        }
        [self.hook.take().map(DiagnosisHook::finish).unwrap_or_default(), self.sinks.take_notices()].concat()
    }

    fn has_other_consumers(&self) -> bool {
        self.hook.is_some() || self.metrics.is_enabled() || !self.sinks.is_empty()
    }
}

/// One status line per node at the bottom of the terminal.
struct StatusBoard {
    bars: MultiProgress,
    nodes: BTreeMap<NodeId, ProgressBar>,
}

impl Default for StatusBoard {
    fn default() -> Self {
        Self { bars: MultiProgress::with_draw_target(ProgressDrawTarget::stdout()), nodes: BTreeMap::new() }
    }
}

impl StatusBoard {
    fn update(&mut self, states: &BTreeMap<NodeId, FollowedNode>, open: &[&IncidentStatus], options: TextOptions) {
        // A node is renamed when its log shows its name.
        for (_, bar) in self.nodes.extract_if(.., |node, _| !states.get(node).is_some_and(|state| state.own_log)) {
            bar.finish_and_clear();
            self.bars.remove(&bar);
        }
        for (node, state) in states.iter().filter(|(_, state)| state.own_log) {
            let bar = self.nodes.entry(node.clone()).or_insert_with(|| {
                let style = ProgressStyle::with_template("{msg}").unwrap_or_else(|_| ProgressStyle::default_spinner());
                self.bars.add(ProgressBar::no_length().with_style(style))
            });
            bar.set_message(follow::status_line(node, state, open, options));
        }
    }
}

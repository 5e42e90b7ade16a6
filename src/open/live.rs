//! Keeps the analysis of `open` up to date: reads the logs as `analyze` does, and then follows them as `follow` does.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use anyhow::Result;
use galera_rca_bundle::gather::needs_normalizing;
use galera_rca_input::tail::{Checkpoint, StartPosition, Waker};
use galera_rca_input::{STDIN, is_stream};
use galera_rca_model::event_log;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::Session;

use super::block_store::DiskBlockStore;
use crate::follow::inputs::{FollowFrom, FollowedLog};
use crate::logs::{Analysis, AnalysisArgs};

/// After an analysis, the next one waits for this multiple of its duration, so that key presses are handled promptly.
const THROTTLE_FACTOR: u32 = 5;
/// The shortest wait between two analyses.
const MIN_ANALYSIS_INTERVAL: Duration = Duration::from_millis(200);

/// A session that continues to receive the lines appended to its logs.
pub(crate) struct LiveAnalysis<'a> {
    scanner: &'a Scanner,
    options: &'a AnalysisArgs,
    session: Session<'a>,
    files: Vec<FollowedLog>,
    pipes: Vec<FollowedLog>,
    started: SystemTime,
    /// Whether the input has changed since the last analysis.
    is_stale: bool,
    next_analysis: Instant,
}

impl<'a> LiveAnalysis<'a> {
    /// Reads all files to their current end. Pipes may never end, so they are only opened, and call `waker` when data
    /// arrives.
    pub(crate) fn open(scanner: &'a Scanner, options: &'a AnalysisArgs, waker: &Waker) -> Result<Self> {
        let (started, store) = (SystemTime::now(), Arc::new(DiskBlockStore::default()));
        let mut session = options.new_session(scanner, event_log::DIAGNOSIS_LIMITS)?;
        session.enable_index(store.clone());
        let mut logs = options.logs.clone().or_local_log(&mut session)?;
        let (mut files, mut pipes) = (Vec::new(), Vec::new());
        for (node, path) in logs.take_inputs() {
            if !is_stream(&path) {
                logs.add(node.as_deref(), path);
                continue;
            }
            let source = path.to_string_lossy();
            if let Some(node) = &node {
                session.set_node_name(&source, node);
            }
            session.begin_log(&source, if source == STDIN { "stdin" } else { &source });
            pipes.push(FollowedLog::new(&path, FollowFrom::Start, None, waker)?);
        }
        logs.read_into(&mut session)?;
        for (source, bytes) in session.resume() {
            let path = Path::new(&source);
            let line = (path.is_file() && !needs_normalizing(path)).then(|| store.line_at(&source, bytes)).flatten();
            if let Some(end) = line.and_then(|line| Checkpoint::at_line(path, line).ok()) {
                files.push(FollowedLog::new(path, FollowFrom::End, Some(StartPosition::Checkpoint(end)), waker)?);
            }
        }
        Ok(Self { scanner, options, session, files, pipes, started, is_stale: false, next_analysis: Instant::now() })
    }

    /// Returns whether a pipe has produced no line yet. The `ssh` or `sudo` that feeds it may be prompting for a
    /// password.
    pub(crate) fn is_waiting_for_pipe(&self) -> bool {
        self.pipes.iter().any(|pipe| pipe.lines == 0 && !pipe.has_ended)
    }

    /// Returns whether all pipes have ended.
    pub(crate) fn is_drained(&self) -> bool {
        self.pipes.iter().all(|pipe| pipe.has_ended)
    }

    /// Reads the newly appended lines. Returns the most recent notice about the inputs, such as a rotation, other than
    /// the end of a stream.
    pub(crate) fn read_new_lines(&mut self) -> Option<String> {
        let (now, mut notices) = (Instant::now(), Vec::new());
        for log in self.files.iter_mut().chain(&mut self.pipes) {
            if log.read(now, &mut notices, &mut |lines| lines.feed_to(&mut self.session)) {
                (self.is_stale, log.last_relevant_write) = (true, Some(now));
            }
            self.is_stale |= self.session.set_growing(&log.input, log.lines > 0 && log.is_growing());
        }
        let ended = galera_rca_input::tail::TailNotice::Ended.to_string();
        notices.into_iter().rfind(|(_, text, _)| *text != ended).map(|(input, text, _)| format!("{input}: {text}"))
    }

    /// Returns whether the input has changed and the wait since the last analysis has passed.
    pub(crate) fn is_analysis_due(&self) -> bool {
        self.is_stale && Instant::now() >= self.next_analysis
    }

    /// Analyzes everything read so far.
    pub(crate) fn analyze(&mut self) -> Analysis {
        let started = Instant::now();
        let analysis = self.options.evaluate_quietly(self.session.snapshot(), &self.scanner.table, self.started);
        (self.is_stale, self.next_analysis) =
            (false, Instant::now() + MIN_ANALYSIS_INTERVAL.max(started.elapsed() * THROTTLE_FACTOR));
        analysis
    }
}

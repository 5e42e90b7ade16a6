//! Tracks one server process in a log: where it started, how far startup got, and how it ended.

use std::ops::Range;

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::{MemberState, ProcessEnding, ProgramKind};

use super::availability::Availability;
use crate::crash::{self, Crash};
use crate::identity::id::is_nil_uuid;
use crate::retain::compaction::StepNumber;
use crate::thresholds::DUPLICATE_SHUTDOWN_SECONDS;

/// The location and time of a line in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinePosition {
    /// Index of the file in its log.
    pub file: usize,
    /// 1-based line number in the file.
    pub line: u64,
    /// Timestamp as printed, without clock correction.
    pub time: Option<Timestamp>,
}

/// A log line that can be cited as evidence, with its text truncated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvidenceLine {
    pub position: LinePosition,
    pub text: Vec<u8>,
}

impl EvidenceLine {
    /// Copies `text`, truncated to a few hundred bytes.
    pub fn new(position: LinePosition, text: &[u8]) -> Self {
        Self { position, text: text[..text.len().min(MAX_EVIDENCE_BYTES)].to_vec() }
    }
}

/// A run of the server that prepares the data directory and never joins the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetupRun {
    /// The run of `mariadb-install-db`, which creates the system tables and exits without a shutdown message.
    Install,
    /// The server that a container's entrypoint starts to create accounts or upgrade the system tables.
    Temporary,
}

/// The first line that shows that a server process no longer exists, and that it did not log itself.
#[derive(Clone, Debug)]
pub struct Absence {
    pub sign: AbsenceSign,
    pub line: EvidenceLine,
    /// The latest time at which the process is known to have existed.
    pub last_alive: Option<Timestamp>,
    /// The journal shows a new boot of the host between this line and the next server.
    pub has_later_boot: bool,
}

/// What shows an [`Absence`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AbsenceSign {
    /// The supervisor reported the exit, which gives its exact time.
    Exit,
    /// The journal continues with a new boot of the host.
    Boot,
    /// The next server, or the position recovery before it, has run.
    Start,
}

impl AbsenceSign {
    /// Returns the sign that an event is, if any.
    pub(crate) fn of(event: &Event) -> Option<Self> {
        match event {
            Event::Exited { program: ProgramKind::Service | ProgramKind::Container, .. } => Some(Self::Exit),
            Event::ServerGone => Some(Self::Exit),
            Event::HostBoot => Some(Self::Boot),
            Event::ServerStart { .. } | Event::RecoveredPosition { .. } => Some(Self::Start),
            _ => None,
        }
    }
}

/// One run of the server, from its start to its exit.
#[derive(Clone, Debug)]
pub struct ServerProcess {
    /// Index of the process, counted from the start of the log. It includes the processes that are not kept.
    pub number: usize,
    /// Number of failed starts directly before this process that are not kept.
    pub omitted_failed_starts: usize,
    /// The timeline events of the process.
    pub(crate) steps: Range<StepNumber>,
    /// The log contains the start line of this process.
    pub start_seen: bool,
    /// The process reached SYNCED or became ready for connections.
    pub synced: bool,
    pub ending: ProcessEnding,
    /// Set if the process only prepares the data directory.
    pub setup: Option<SetupRun>,
    /// The process ran without Galera, and ended with the data of a fresh installation.
    pub is_unused: bool,
    /// A shutdown was requested.
    pub stopping: bool,
    /// The line that reports the shutdown request.
    pub shutdown_requested: Option<LinePosition>,
    /// Who requested the shutdown, if the server logged it.
    pub stopped_by: Option<String>,
    pub version: Option<String>,
    /// Version of the Galera provider.
    pub provider: Option<String>,
    pub pid: Option<u64>,
    pub started: Option<LinePosition>,
    /// Time of the first line that the process logged after its start line.
    pub first_output: Option<Timestamp>,
    pub provider_loaded: Option<LinePosition>,
    pub connected: Option<LinePosition>,
    pub synced_at: Option<LinePosition>,
    /// The line that shows how the process ended. For a kill, this is the next start line with the last known time of
    /// this process.
    pub ended: Option<LinePosition>,
    /// What the process has logged about its crash.
    pub crash: Option<Box<Crash>>,
    pub absence: Option<Box<Absence>>,
    /// The process found a state UUID but no seqno in `grastate.dat`, so the run before it did not shut down cleanly.
    pub follows_unclean_end: bool,
    /// The first `ERROR` line.
    pub first_error: Option<EvidenceLine>,
    /// The last `ERROR` line, if there was more than one.
    pub last_error: Option<EvidenceLine>,
    /// The last line before the warnings of the final second, which may be those of the next server.
    /// Kept for processes that did not log their end.
    pub last_non_warning: Option<Box<EvidenceLine>>,
    /// The last warning after that line.
    pub last_warning: Option<Box<EvidenceLine>>,
    /// The states that the process went through.
    pub availability: Availability,
    /// journald's latest notice of dropped lines and their number, unless a later line shows the state again.
    pub suppressed: Option<(LinePosition, u64)>,
}

/// Maximum number of bytes kept of an [`EvidenceLine`].
const MAX_EVIDENCE_BYTES: usize = 300;

impl ServerProcess {
    /// Returns whether the log shows a part of the start of the process, and the process has never served clients.
    pub fn has_only_started(&self) -> bool {
        let is_seen_starting = self.availability.awaits_first_primary && !self.availability.is_arbitrator;
        (self.start_seen || is_seen_starting) && !self.synced
    }

    /// Creates the process that may already be running when a log begins. Nothing is known about it.
    pub fn before_log() -> Self {
        Self {
            number: 0,
            omitted_failed_starts: 0,
            steps: StepNumber::MAX..StepNumber::MAX,
            start_seen: false,
            synced: false,
            ending: ProcessEnding::Running,
            setup: None,
            is_unused: false,
            stopping: false,
            shutdown_requested: None,
            stopped_by: None,
            version: None,
            provider: None,
            pid: None,
            started: None,
            first_output: None,
            provider_loaded: None,
            connected: None,
            synced_at: None,
            ended: None,
            crash: None,
            absence: None,
            follows_unclean_end: false,
            first_error: None,
            last_error: None,
            last_non_warning: None,
            last_warning: None,
            availability: Availability::default(),
            suppressed: None,
        }
    }

    /// Creates a process from its `Event::ServerStart`.
    pub(crate) fn from_start_event(event: &Event, position: LinePosition) -> Self {
        let mut process = Self { start_seen: true, started: Some(position), ..Self::before_log() };
        if let Event::ServerStart { version, pid } = event {
            (process.version, process.pid) = (Some(version.to_string()), *pid);
        }
        process.availability.observe(event, position);
        process
    }

    /// Returns how this process ended, given that another one starts at time `next`.
    pub(crate) fn ending_at_next_start(&self, next: Option<Timestamp>) -> ProcessEnding {
        match self.ending {
            ProcessEnding::Running if self.stopping || self.setup == Some(SetupRun::Install) => ProcessEnding::Shutdown,
            ProcessEnding::Running if self.start_seen && !self.has_output_before(next) => ProcessEnding::Unknown,
            ProcessEnding::Running if self.start_seen || self.synced => ProcessEnding::Killed,
            other => other,
        }
    }

    /// Returns whether the process logged more than its start line before `next`. Output in the same second does not
    /// count, because some versions print warnings just before their own start line.
    fn has_output_before(&self, next: Option<Timestamp>) -> bool {
        let seconds = self
            .first_output
            .zip(next)
            .map(|(first_output, next)| (next.utc_or_local() - first_output.utc_or_local()).num_seconds());
        seconds.is_some_and(|seconds| seconds > 0)
    }

    /// Returns the number of the signal with which the process crashed.
    pub fn signal(&self) -> Option<u32> {
        Some(self.crash.as_ref()?.signal?.0)
    }

    /// Returns the last line of a process that did not log its end.
    pub fn last_output(&self) -> Option<&EvidenceLine> {
        self.last_warning.as_deref().or(self.last_non_warning.as_deref())
    }

    /// Returns whether the process says nothing about the node's state: it only recovered the position
    /// (`--wsrep-recover`) or prepared the data directory. A setup run that failed is a failed start of the node.
    ///
    /// The post-processing server of Percona XtraDB Cluster runs alongside the joiner and is not recorded as a process.
    pub fn is_auxiliary(&self) -> bool {
        match self.ending {
            ProcessEnding::Recovery => true,
            ProcessEnding::Abort | ProcessEnding::Crash | ProcessEnding::Killed => false,
            _ => self.setup.is_some(),
        }
    }

    /// Returns whether a new boot of the host is the first sign that the process no longer exists.
    pub fn is_followed_by_boot(&self) -> bool {
        self.absence.as_ref().is_some_and(|absence| absence.sign == AbsenceSign::Boot)
    }

    /// Returns whether the supervisor has logged the exit of the process.
    pub fn has_reported_exit(&self) -> bool {
        self.absence.as_ref().is_some_and(|absence| absence.sign == AbsenceSign::Exit)
    }

    /// Returns whether the host has outlived the process, and so has kept what the process had written but not synced.
    pub fn has_host_survived(&self) -> bool {
        self.absence.as_ref().is_some_and(|absence| absence.sign == AbsenceSign::Exit && !absence.has_later_boot)
    }

    /// Returns the event for an end that the process has not logged itself.
    pub(crate) fn end_event(&self, how: ProcessEnding) -> Event {
        let suspects = self.has_reported_exit().then(|| "kill -9 or the OOM killer".into());
        Event::ProcessEnded { how, is_host_down: self.is_followed_by_boot(), suspects }
    }

    /// Returns whether the process has not ended and no shutdown was requested.
    pub fn is_running(&self) -> bool {
        self.ending == ProcessEnding::Running && !self.stopping
    }

    /// Returns whether the log records the end of the process. A log that merely stops does not.
    pub fn has_ended(&self) -> bool {
        !matches!(self.ending, ProcessEnding::Running | ProcessEnding::Silent)
    }

    /// Returns whether `event` repeats the shutdown message just seen. Percona's server logs it twice within
    /// milliseconds. A server can also log it in the middle of its crash report, when it is no shutdown.
    pub(crate) fn is_duplicate_shutdown(&self, event: &Event, now: Option<Timestamp>) -> bool {
        if !matches!(event, Event::ShutdownStart { .. }) {
            return false;
        }
        let began = self.ended.and_then(|position| position.time).filter(|_| {
            (self.stopping && self.ending == ProcessEnding::Running) || self.ending == ProcessEnding::Crash
        });
        let seconds = began.zip(now).map(|(began, now)| (now.utc_or_local() - began.utc_or_local()).num_seconds());
        seconds.is_some_and(|seconds| (0..=DUPLICATE_SHUTDOWN_SECONDS).contains(&seconds))
    }

    /// Updates the state of the process from an event.
    pub fn observe(&mut self, event: &Event, position: LinePosition) {
        if self.is_running() {
            self.availability.observe(event, position);
        }
        self.observe_sign_of_life(event);

        match event {
            Event::LinesSuppressed { lines } => self.suppressed = Some((position, *lines)),
            Event::SavedState { uuid, seqno, .. } => self.follows_unclean_end = *seqno < 0 && !is_nil_uuid(uuid),
            Event::Synchronized | Event::ServerReady { .. } => self.mark_synced(position),
            Event::Shift { to, .. } | Event::Restored { to, .. } if *to == MemberState::Synced => {
                self.mark_synced(position)
            }
            Event::ProviderLoaded { version } => {
                self.provider = Some(version.to_string());
                self.provider_loaded.get_or_insert(position);
                self.setup = None;
            }
            Event::NewTablespace if self.start_seen && self.provider_loaded.is_none() => {
                self.setup.get_or_insert(SetupRun::Install);
            }
            Event::UnusedShutdown => self.is_unused = self.start_seen && self.synced && self.provider_loaded.is_none(),
            Event::Connected | Event::ServerConnected { .. } => {
                self.connected.get_or_insert(position);
            }
            Event::ShutdownStart { by } => {
                self.stopping = true;
                self.shutdown_requested = Some(position);
                self.stopped_by = by.as_deref().map(str::to_owned);
                self.ended = Some(position);
            }
            Event::Assertion { .. } => crash::observe(self, event, position),
            Event::CrashQuery { query } => {
                if let Some(crash) = &mut self.crash {
                    crash.query = Some(query.to_string());
                }
            }
            Event::Crash { .. } => {
                crash::observe(self, event, position);
                self.end(ProcessEnding::Crash, position);
            }
            _ if self.ending == ProcessEnding::Running => self.observe_ending(event, position),
            _ => {}
        }
    }

    /// Discards the absence of the process, and the notice of dropped lines, if the event makes them obsolete.
    fn observe_sign_of_life(&mut self, event: &Event) {
        match event {
            Event::Shift { .. } | Event::Restored { .. } | Event::Synchronized => {
                (self.suppressed, self.absence) = (None, None);
            }
            // The server is alive, so the sign was about another process, or was merged by another clock.
            Event::GcommView { .. }
            | Event::MemberSynced { .. }
            | Event::ShutdownComplete
            | Event::SavedState { .. } => {
                self.absence = None;
            }
            _ => {}
        }
    }

    /// Ends a running process if the event shows a shutdown, an abort or the result of a position recovery.
    fn observe_ending(&mut self, event: &Event, position: LinePosition) {
        match event {
            Event::ShutdownComplete => self.end(ProcessEnding::Shutdown, position),
            Event::Aborting => self.end(ProcessEnding::Abort, position),
            Event::RecoveredPosition { .. } if self.may_be_recovery() => self.end(ProcessEnding::Recovery, position),
            _ => {}
        }
    }

    /// Returns whether a recovered position can be the result of this process. Otherwise the process has died, and
    /// `galera_recovery` has printed the position before the next start.
    fn may_be_recovery(&self) -> bool {
        let has_died_waiting = self.availability.has_dialed_peers && self.has_reported_exit();
        !self.synced && !self.is_followed_by_boot() && !has_died_waiting
    }

    /// Records an `ERROR` line as the first or the last error.
    pub(crate) fn observe_error(&mut self, line: &EvidenceLine) {
        if self.first_error.is_none() {
            self.first_error = Some(line.clone());
        } else {
            self.last_error = Some(line.clone());
        }
    }

    fn mark_synced(&mut self, position: LinePosition) {
        (self.synced, self.setup) = (true, None);
        self.synced_at.get_or_insert(position);
    }

    fn end(&mut self, ending: ProcessEnding, position: LinePosition) {
        (self.ending, self.ended) = (ending, Some(position));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timestamp(second: i64) -> Option<Timestamp> {
        Some(Timestamp::local(chrono::NaiveDateTime::default() + chrono::TimeDelta::seconds(second)))
    }

    #[test]
    fn server_counts_as_killed_only_with_output_before_next_start() {
        let ending = |first_output| {
            ServerProcess { start_seen: true, first_output, ..ServerProcess::before_log() }
                .ending_at_next_start(timestamp(60))
        };
        assert_eq!(ending(timestamp(2)), ProcessEnding::Killed);
        assert_eq!(ending(timestamp(60)), ProcessEnding::Unknown);
        assert_eq!(ending(None), ProcessEnding::Unknown);
        let already_running = ServerProcess { synced: true, ..ServerProcess::before_log() };
        assert_eq!(already_running.ending_at_next_start(timestamp(60)), ProcessEnding::Killed);
    }

    #[test]
    fn duplicate_shutdown_message_is_detected() {
        let position = |second| LinePosition { file: 0, line: 1, time: timestamp(second) };
        let shutdown = Event::ShutdownStart { by: None };
        let mut process = ServerProcess::before_log();
        assert!(!process.is_duplicate_shutdown(&shutdown, timestamp(10)));
        process.observe(&shutdown, position(10));
        assert!(process.is_duplicate_shutdown(&shutdown, timestamp(10)));
        assert!(!process.is_duplicate_shutdown(&Event::ShutdownComplete, timestamp(10)));
        assert!(!process.is_duplicate_shutdown(&shutdown, timestamp(60)));
        process.observe(&Event::ShutdownComplete, position(11));
        assert!(!process.is_duplicate_shutdown(&shutdown, timestamp(11)));
    }
}

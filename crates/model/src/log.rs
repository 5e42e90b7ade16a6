//! Defines [`Log`], the summary that is kept of one node's log after its lines have been read.

use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::format::LogFormat;
use galera_rca_log::index::BlockIndex;
use galera_rca_log::parse::event::{Event, GaleraId};
use galera_rca_log::parse::line_prefix::{Producer, parse_line_prefix};
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_rules::table::MatchId;
use galera_rca_text::node_id::NodeId;

use super::availability::StateChange;
use super::burst::{Burst, Bursts, Phase};
use super::clock::ClockCorrection;
use super::copy_on_write::{CopyOnWrite, PagedQueue};
use super::event_log::{EventLog, TimedEvent};
use super::facts::{LogFact, LogFacts};
use super::hash::HashMap;
use super::history_line::HistoryLine;
use super::identity::LogIdentities;
use super::identity::id::{is_specific_host, short_host};
use super::membership::Membership;
use super::process::{EvidenceLine, LinePosition, ServerProcess};
use super::quorum_log::QuorumLog;
use super::recent::RecentLines;
use super::retain::TimeWindow;
use super::time_zone::ReportZone;
use crate::ids::ClusterId;
use crate::retain::compaction::{Omissions, RetentionFactor};
use crate::unexplained::UnexplainedMessages;

/// The display name of a node whose input is a pipe and does not name it. It is not valid as a host name.
pub const UNNAMED_NODE: &str = "this node";

/// Statistics and metadata of one file of a log, as listed under `inputs` in the report.
#[derive(Clone, Debug, Default)]
pub struct LogFileStats {
    /// The path as the user gave it.
    pub path: String,
    /// Name of the detected log format.
    pub format: &'static str,
    /// Rotation number, or 0 if the file is not a rotated one.
    pub rotation: u32,
    /// The user did not name the file explicitly, and other files may already contain all of its lines.
    pub is_optional: bool,
    pub lines: u64,
    pub bytes: u64,
    pub first_time: Option<Timestamp>,
    pub last_time: Option<Timestamp>,
    /// Number of lines with a database log prefix near the start of the file. Zero means that it is not a database log.
    pub prefixed_lines: u64,
    /// Number of matching lines that were kept, plus one per block for each count-only signature that matched.
    pub hits: u64,
    /// Number of matching server lines that are newer than the previous one. Lines within the same second are not
    /// counted.
    pub forward_steps: u64,
    /// Number of matching server lines that are older than the previous one.
    pub backward_steps: u64,
    /// A server start line follows lines with a later time.
    pub out_of_order: bool,
    /// Problems found while reading the file. The readable part was still analyzed.
    pub problems: Vec<String>,
    pub unread: super::unread::UnreadLines,
    /// Some of its lines could not be read or understood, so that it proves nothing by lacking one.
    pub is_partly_read: bool,
    /// It is a state file, status output or an option file, or has one after a prompt.
    pub has_pasted_file: bool,
    /// Host, pod or container name from the log format's envelope.
    pub host: Option<String>,
    /// The envelope names a Kubernetes pod.
    pub is_from_pod: bool,
    /// Container name from the envelope.
    pub container: Option<String>,
}

impl LogFileStats {
    /// Returns the namespace and pod from a path like `/var/log/pods/NAMESPACE_POD_UID/CONTAINER/0.log`.
    pub fn pod_from_path(&self) -> Option<(&str, &str)> {
        let (namespace, rest) = self.path.rsplit_once("pods/")?.1.split_once('_')?;
        Some((namespace, rest.split_once('_')?.0))
    }

    /// Returns whether the file is a log of which hardly a line was understood.
    pub fn is_altered_log(&self) -> bool {
        self.unread.are_most_of(self.lines)
    }

    /// Returns whether the file is in newest-first order although its first lines did not reveal that.
    ///
    /// Threads log slightly out of order and clocks can be set back, but that does not affect nearly every line.
    pub fn is_reversed(&self) -> bool {
        self.backward_steps > 2 && self.backward_steps > 4 * self.forward_steps
    }
}

/// The last start of a server that ended with its node being Synced.
#[derive(Clone, Debug)]
pub struct GoodStart {
    /// The number of its process.
    pub process: usize,
    /// Its first line.
    pub line: super::process::LinePosition,
    /// The facts that the log had shown by the end of that start.
    pub facts: LogFacts,
}

/// The summary of one node's log, which can consist of several files.
#[derive(Clone, Debug, Default)]
pub struct Log {
    /// The file stem, which is the fallback for the node name.
    pub stem: String,
    /// The file is not named after a node, so the stem is only a placeholder.
    pub has_generic_stem: bool,
    /// The log comes from a collected bundle, which may also contain logs of unrelated servers on the same machines or
    /// pods.
    pub is_collected: bool,
    /// The node name given with `--node`.
    pub assigned_name: Option<String>,
    /// A generated name that distinguishes the node from others with the same name, or the name that its host gives to
    /// an unnamed node.
    pub label: Option<String>,
    /// The time range to which findings are restricted.
    pub window: TimeWindow,
    /// The cluster that the node belongs to.
    pub cluster: ClusterId,
    /// The server is an asynchronous source or replica next to the cluster. See [`Self::is_member`].
    pub is_outside_cluster: bool,
    /// The cluster name from the labels of an export.
    pub cluster_label: Option<String>,
    /// A number for the cluster, if the inputs have several with the same node names. Logs that differ in it or in their
    /// label are never compared.
    pub known_cluster: Option<usize>,
    pub files: Vec<LogFileStats>,
    pub bursts: HashMap<MatchId, CopyOnWrite<Box<Bursts>>>,
    /// How many records of each kind are kept.
    pub retention: RetentionFactor,
    /// The server processes that are kept, oldest first.
    pub processes: PagedQueue<ServerProcess>,
    /// The parts of the log that are not kept.
    pub omissions: Omissions,
    /// Number of dropped processes whose start line was in the log.
    pub dropped_starts: usize,
    pub facts: LogFacts,
    pub good_start: Option<Box<GoodStart>>,
    /// How the server is run, if more than this log shows it: its container, the logs of other nodes, or the user.
    pub platform: Option<galera_rca_rules::command::platform::Platform>,
    /// The first line of the latest primary view.
    pub last_primary_view: Option<super::process::EvidenceLine>,
    /// The latest line that lists the peers to which a server connects, and the part of the log that it belongs to. If a
    /// rotation has removed it, the first handshake with another cluster name stands in.
    pub last_connection_attempt: Option<(Phase, super::process::EvidenceLine)>,
    /// The lines about saved positions, primary components and SSTs, oldest first.
    pub history_lines: PagedQueue<HistoryLine>,
    /// The latest line at which an asynchronous replica started without having lost its position.
    pub replica_resumed: Option<super::process::LinePosition>,
    pub refusals: super::refusals::CertificateRefusals,
    /// The last lines of the log, verbatim.
    pub recent: RecentLines,
    /// Index for finding any line of the log again. Filled only on request.
    pub index: BlockIndex,
    /// Names, UUIDs and addresses of the node and its peers over time.
    pub identity: LogIdentities,
    /// Hosts on which the node asked to receive an IST, each with the line that shows it.
    pub advertised_hosts: BTreeMap<String, EvidenceLine>,
    /// Errors and warnings that nothing matched, keyed by message template.
    pub unexplained: UnexplainedMessages,
    /// Counts of harmless lines, whose text is not kept.
    pub count_only_hits: BTreeMap<MatchId, u64>,
    /// The events that make up the node's timeline.
    pub event_log: EventLog,
    /// The node's views, and what it logged about the state of other members.
    pub membership: Membership,
    /// The node's losses of quorum, and what it or other members waited for.
    pub quorum: QuorumLog,
    /// The zone that [`Self::report_time`] converts to, or `None` if all logs of the cluster use one zone.
    pub report_zone: Option<ReportZone>,
    /// The offset in seconds of the server's local time from UTC, if the envelopes of its lines show it.
    pub local_offset: Option<i32>,
    /// The log has lines of the host whose times are in UTC.
    pub has_utc_journal: bool,
    /// The offsets that convert the log's timestamps to cluster time.
    pub clock: ClockCorrection,
    /// The last timestamp of the log, as printed.
    pub last_time: Option<Timestamp>,
    /// The latest `ERROR` lines.
    pub errors: PagedQueue<EvidenceLine>,
    /// The log received lines just now, so ending before its peers' logs means only that reading lags behind.
    pub is_growing: bool,
    /// File index, line number and text of the last matching line.
    pub last_line: Option<(usize, u64, Vec<u8>)>,
}

impl Log {
    /// Returns the node's display name: the generated label, the `--node` name, the name in the log or the file stem,
    /// whichever exists first.
    pub fn name(&self) -> &str {
        let plain_name = || self.assigned_name.as_deref().or(self.identity.own_name()).unwrap_or(&self.stem);
        self.label.as_deref().unwrap_or_else(plain_name)
    }

    /// Returns the id of the node that wrote this log.
    pub fn node_id(&self) -> NodeId {
        NodeId::new(self.name())
    }

    /// Returns whether the display name is probably a host name. The name of a file is one only if it is numbered, like
    /// `db1.log` and unlike `paste.log`.
    pub fn is_named_after_host(&self) -> bool {
        let is_given = self.label.is_some() || self.assigned_name.is_some() || self.identity.own_name().is_some();
        let is_numbered = self.stem.contains(|letter: char| letter.is_ascii_digit());
        self.name() != UNNAMED_NODE && (is_given || self.is_collected || is_numbered)
    }

    /// Returns whether the journal or syslog gives the machine another name than the display name, apart from a domain.
    ///
    /// `wsrep_node_name` can be any text. After an option file was copied, it is even the name of another host.
    pub fn differs_from_host(&self) -> bool {
        let Some(file) = self.files.iter().find(|file| file.host.is_some()) else { return false };
        let is_machine = file.container.is_none() && !file.is_from_pod && file.format != LogFormat::Prefixed.name();
        let host = short_host(file.host.as_deref().unwrap_or_default());

        is_machine && is_specific_host(host) && !host.eq_ignore_ascii_case(short_host(self.name()))
    }

    /// Returns `false` for the log of an asynchronous source or replica that runs without Galera next to the cluster.
    /// Such a log has a cluster index of its own, and says nothing about the state of the cluster.
    pub fn is_member(&self) -> bool {
        !self.is_outside_cluster
    }

    /// Returns whether this is the log of the member called `member`, even if the user gave the node another name.
    pub fn belongs_to(&self, member: &str) -> bool {
        self.identity.own_name() == Some(member) || self.name() == member
    }

    /// Returns whether any file is in newest-first order. The end of such a log does not show the node's current state.
    pub fn is_reversed(&self) -> bool {
        self.files.iter().any(LogFileStats::is_reversed)
    }

    /// Returns the events of the last server process, newest first.
    pub fn last_process_events(&self) -> impl Iterator<Item = &TimedEvent> {
        let processes = self.process_count();
        self.event_log.events.iter().rev().take_while(move |timed| timed.process + 1 == processes)
    }

    /// Returns whether the last server process has started an SST script, and has not changed its state since.
    pub fn ends_during_sst(&self) -> bool {
        let mut steps = self
            .last_process_events()
            .filter(|timed| matches!(timed.event, Event::SstRun { .. } | Event::Shift { .. }));
        steps.next().is_some_and(|timed| matches!(timed.event, Event::SstRun { .. }))
    }

    /// Returns whether the last server process has read its saved state, connected to a group or changed its state in one.
    pub fn has_last_run_used_galera(&self) -> bool {
        let mut events = self.last_process_events().map(|timed| &timed.event);
        events.any(|event| matches!(event, Event::Shift { .. } | Event::Connecting { .. } | Event::SavedState { .. }))
    }

    /// Returns the last server process with a known state or end. Auxiliary runs are skipped.
    pub fn last_process(&self) -> Option<&ServerProcess> {
        let has_state = |process: &ServerProcess| process.availability.last().is_some() || !process.is_running();
        self.processes.iter().rfind(|process| !process.is_auxiliary() && has_state(process))
    }

    /// Returns the process with this index, counted from the start of the log, or `None` if it was dropped or does not
    /// exist.
    pub fn process(&self, number: usize) -> Option<&ServerProcess> {
        self.processes.get(self.process_index(number)?)
    }

    /// Returns the position in `processes` of the process with this number, if it is kept.
    pub fn process_index(&self, number: usize) -> Option<usize> {
        let is_at = |index: &usize| self.processes.get(*index).is_some_and(|process| process.number == number);
        // Most lookups are for a process that follows all omissions.
        let from_end = number.checked_sub(self.dropped_processes()).filter(is_at);
        from_end.or_else(|| Some(self.processes.partition_point(|process| process.number < number)).filter(is_at))
    }

    /// Returns the number of server processes, including those that are not kept.
    pub fn process_count(&self) -> usize {
        self.processes.last().map_or(0, |last| last.number + 1)
    }

    /// Returns the number of server processes that are not kept.
    pub fn dropped_processes(&self) -> usize {
        self.process_count().saturating_sub(self.processes.len())
    }

    /// Returns whether the outages of the node at a cluster time were left out to limit memory use.
    pub(crate) fn omits_states_at(&self, at: NaiveDateTime) -> bool {
        let mut periods = self.omissions.periods_without_states();
        periods.any(|period| self.clock.correct(period.start) <= at && at < self.clock.correct(period.end))
    }

    /// Returns the ID and sequence number of the last group communication view that the process logged.
    pub fn last_view(&self, process: usize) -> Option<(GaleraId, u64)> {
        let events = &self.event_log.events;
        let through_process = events.range(0..events.partition_point(|timed| timed.process <= process));
        through_process.rev().take_while(|timed| timed.process == process).find_map(|timed| match &timed.event {
            Event::GcommView { id, seq, .. } => id.zip(*seq),
            _ => None,
        })
    }

    /// Returns whether this process started without Galera according to the log: another process has loaded the
    /// provider, or no line is from Galera at all.
    pub fn is_standalone(&self, process: &ServerProcess) -> bool {
        let has_no_provider = process.start_seen && process.provider_loaded.is_none() && !process.availability.in_group;
        has_no_provider
            && (self.processes.iter().any(|other| other.provider_loaded.is_some()) || !has_galera_lines(self))
    }

    /// Returns the index in `files` under which the next lines of `file` are to be recorded.
    ///
    /// File index and line number must order all lines. When overlapping files are merged, a file can resume after a
    /// later one, and then gets an additional entry.
    pub fn file_entry_for(&mut self, file: usize) -> usize {
        /// Limits the entries that files with finely interleaved lines can create.
        const MAX_FILE_ENTRIES: usize = 2000;
        let Some(entry) = self.files.get(file).filter(|entry| entry.is_optional) else { return file };
        match self.files.iter().rposition(|file| file.lines > 0).filter(|last| *last > file) {
            Some(last) if self.files[last].path == entry.path => last,
            Some(_) if self.files.len() < MAX_FILE_ENTRIES => {
                self.files.push(LogFileStats {
                    path: entry.path.clone(),
                    rotation: entry.rotation,
                    is_optional: true,
                    ..LogFileStats::default()
                });
                self.files.len() - 1
            }
            // The lines of each file stay in order, and follow all earlier entries.
            Some(_) => self.files.iter().rposition(|other| other.path == entry.path).unwrap_or(file),
            None => file,
        }
    }

    /// Returns one entry per file by merging those that [`Self::file_entry_for`] added. Optional files that contributed
    /// no lines are omitted.
    pub fn merged_files(&self) -> Vec<LogFileStats> {
        let mut merged: Vec<LogFileStats> = Vec::new();
        for file in &self.files {
            match merged.iter_mut().find(|entry| file.is_optional && entry.path == file.path) {
                Some(entry) => {
                    (entry.lines, entry.prefixed_lines) =
                        (entry.lines + file.lines, entry.prefixed_lines + file.prefixed_lines);
                    entry.first_time = entry.first_time.or(file.first_time);
                    entry.last_time = file.last_time.or(entry.last_time);
                }
                None => merged.push(file.clone()),
            }
        }
        merged.retain(|file| file.lines > 0 || !file.is_optional);
        merged
    }

    /// Returns journald's notice and the number of dropped lines if they hide the state of this process. They do not
    /// if its state comes from the server's own log file, which has no rate limit.
    pub fn hidden_state(&self, process: &ServerProcess) -> Option<(LinePosition, u64)> {
        let (notice, _) = process.suppressed?;
        let path = |position: LinePosition| self.files.get(position.file).map(|file| &file.path);
        let is_from_log_file = process.availability.last().is_some_and(|&StateChange { position: proof, .. }| {
            path(proof) != path(notice)
                && self.files.iter().any(|file| Some(&file.path) == path(proof) && file.format == "plain")
        });
        process.suppressed.filter(|_| !is_from_log_file)
    }

    /// Returns the start of the last process. garbd has no start line, so the line with its options stands for that.
    pub fn last_start(&self) -> Option<super::process::LinePosition> {
        self.last_process()?.started.or(self.quorum.options.last().map(|options| options.position))
    }

    /// Returns whether this is the log of an arbitrator.
    pub fn is_arbitrator(&self) -> bool {
        let last = self.last_line.as_ref().and_then(|(_, _, text)| parse_line_prefix(text));
        // The journal of a garbd that has exited ends with lines of systemd.
        last.is_some_and(|prefix| prefix.producer == Producer::Garbd)
            || self.last_process().is_some_and(|process| process.availability.is_arbitrator && !process.start_seen)
    }

    /// Returns whether this is the log of an arbitrator whose last run logged a fatal error. garbd may then close its
    /// connection as it does for a signal, and even exit with status 0.
    pub fn has_arbitrator_failed(&self) -> bool {
        let start = self.quorum.options.last().map(|options| (options.position.file, options.position.line));
        let is_fatal = |error: &EvidenceLine| {
            let is_in_last_run = Some((error.position.file, error.position.line)) > start;
            is_in_last_run && memchr::memmem::find(&error.text, b" FATAL: ").is_some()
        };
        self.is_arbitrator() && self.errors.iter().any(is_fatal)
    }

    /// Returns how long the last server process had been trying to connect to a primary component when the log ends, or
    /// `None` if it has reached one or has stopped. Only this log counts, because a copy that is older than the other
    /// logs ends early.
    pub(crate) fn primary_component_wait(&self) -> Option<TimeDelta> {
        let process = self.last_process()?;
        if !process.availability.awaits_first_primary || process.has_ended() || process.stopping {
            return None;
        }
        let connecting = self.last_process_events().find(|timed| matches!(timed.event, Event::Connecting { .. }))?;
        Some(self.end_time()? - self.cluster_time(connecting.time)?)
    }

    /// Returns the part of the log that the next line belongs to.
    pub(crate) fn current_phase(&self) -> Phase {
        let Membership { sync_count, loss_count, .. } = self.membership;
        let is_stopping = self.processes.last().is_some_and(|process| process.stopping);
        Phase { process: self.process_count().saturating_sub(1), sync_count, loss_count, is_stopping }
    }

    /// Makes clones cheap by switching the large collections to shared storage.
    pub fn share(&mut self) {
        self.bursts.values_mut().for_each(CopyOnWrite::share);
        self.processes.share();
        self.errors.share();
        self.history_lines.share();
        self.identity.share();
        self.event_log.share();
        self.quorum.share();
        self.membership.records.share();
    }

    /// Returns the match IDs that have bursts, in ascending order.
    pub fn match_ids(&self) -> Vec<MatchId> {
        let mut ids: Vec<MatchId> = self.bursts.keys().copied().collect();
        ids.sort_unstable();
        ids
    }

    /// Returns the bursts of a match ID, or an empty slice if it has none.
    pub fn bursts_of(&self, match_id: MatchId) -> &[Burst] {
        self.bursts.get(&match_id).map_or(&[], |bursts| bursts.list.as_slice())
    }

    /// Returns the last time of the log in cluster time, or `None` if it has no timestamps.
    pub fn end_time(&self) -> Option<NaiveDateTime> {
        self.cluster_time(self.last_time)
    }

    /// Converts a timestamp printed in this log to cluster time.
    pub fn cluster_time(&self, time: Option<Timestamp>) -> Option<NaiveDateTime> {
        time.map(|time| self.clock.correct(time.utc_or_local()))
    }

    /// Converts the times of all bursts and timeline events to cluster time. Must be called only once.
    pub(crate) fn correct_times(&mut self) {
        let clock = &self.clock;
        if clock.is_zero() {
            return;
        }
        let correct = |at: &mut Option<NaiveDateTime>| *at = at.map(|at| clock.correct(at));
        for burst in self.bursts.values_mut().flat_map(|bursts| &mut bursts.list) {
            burst.times_mut().for_each(correct);
        }
        self.event_log.events.iter_mut().map(|timed| &mut timed.at).for_each(correct);
    }
}

/// Returns whether any server process of the log ran with a Galera provider.
pub(crate) fn has_galera_lines(log: &Log) -> bool {
    let has_fact = [LogFact::Provider, LogFact::ProviderVersion, LogFact::ClusterName, LogFact::Seqno]
        .into_iter()
        .any(|fact| log.facts.get(fact).is_some());
    has_fact || log.identity.own_name().is_some() || log.identity.own_ids().next().is_some()
}

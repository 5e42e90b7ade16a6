//! Divides a log into consecutive server processes, and records how each one started and ended.

use galera_rca_log::format::LineOrigin;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::{Level, Producer, parse_line_prefix};
use galera_rca_log::parse::server;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::{MemberState, ProcessEnding};
use galera_rca_log::quotation::Quotations;

use crate::facts::LogFact;
use crate::log::Log;
use crate::process::{Absence, AbsenceSign, EvidenceLine, LinePosition, ServerProcess};
use crate::thresholds::{MAX_EARLY_WARNING_SECONDS, MAX_SHORT_RUN_SECONDS};

/// Number of the latest `ERROR` lines kept per log.
const MAX_ERRORS: usize = 200;

/// Ends the current process because a new one starts at `start`, and returns how it ended.
///
/// If `is_in_order` is false, the start line is older than the lines above it and is not taken as proof of a kill.
pub(crate) fn end_previous_process(log: &mut Log, start: LinePosition, is_in_order: bool) -> Option<ProcessEnding> {
    // The shutdown may be among the dropped lines, unless the server logs to a file of its own.
    let path = |position: LinePosition| log.files.get(position.file).map(|file| &file.path);
    let suppressed = log.processes.last().and_then(|last| last.suppressed);
    let may_lack_shutdown = suppressed.is_some_and(|(notice, _)| path(notice) == path(start));

    let ended = log.processes.last_mut().map(|last| {
        last.ending = match last.ending_at_next_start(start.time) {
            ProcessEnding::Killed if !is_in_order || may_lack_shutdown => ProcessEnding::Unknown,
            ending => ending,
        };
        if last.ending == ProcessEnding::Killed {
            let last_alive = last.absence.as_ref().and_then(|absence| absence.last_alive);
            last.ended = last.ended.or(Some(LinePosition { time: last_alive.or(start.time), ..start }));
        } else {
            (last.last_warning, last.last_non_warning) = (None, None);
        }
        last.ending
    });

    if let Some(file) = log.files.get_mut(start.file) {
        file.out_of_order |= !is_in_order && ended == Some(ProcessEnding::Unknown);
    }
    ended
}

/// Records that the current process no longer exists at `line`, unless an earlier line has shown that. `previous_time` is
/// the time of the preceding matching line.
pub(crate) fn record_absence(log: &mut Log, sign: AbsenceSign, line: EvidenceLine, previous_time: Option<Timestamp>) {
    let Some(process) = log.processes.last_mut() else { return };
    if let Some(absence) = &mut process.absence {
        absence.has_later_boot |= sign == AbsenceSign::Boot;
        return;
    }

    let last_alive = match sign {
        AbsenceSign::Exit => line.position.time,
        AbsenceSign::Boot => {
            let last_line = process.last_output().and_then(|line| line.position.time);
            last_line.into_iter().chain(previous_time).max_by_key(Timestamp::utc_or_local)
        }
        AbsenceSign::Start => {
            // The new server may print warnings just before its start line. They do not belong to the killed process,
            // and must not make it appear to have lived until the restart.
            let early_warning =
                process.last_warning.take_if(|warning| is_part_of_start(warning.position, line.position));
            early_warning.and(process.last_output()).and_then(|line| line.position.time).or(previous_time)
        }
    };
    process.absence = Some(Box::new(Absence { sign, line, last_alive, has_later_boot: false }));
}

/// Returns whether a line was logged so shortly before the start line that the new server has probably logged it.
fn is_part_of_start(line: LinePosition, start: LinePosition) -> bool {
    let Some((line, start)) = line.time.zip(start.time) else { return true };
    (start.utc_or_local() - line.utc_or_local()).num_seconds() <= MAX_EARLY_WARNING_SECONDS
}

/// Adds the process that a start line begins. `rest` is the text of the block after that line.
pub(crate) fn begin_process(log: &mut Log, event: &Event, position: LinePosition, rest: &[u8]) {
    add_process(log, ServerProcess::from_start_event(event, position));
    record_first_output(log, rest);
}

/// Begins a new process at the start of an arbitrator if its previous run has aborted, crashed or ended with its host.
/// garbd logs no shutdown as a server does, so its other runs remain one process.
pub(crate) fn restart_arbitrator(log: &mut Log) {
    if log.processes.last().is_some_and(|process| !process.is_running() || process.is_followed_by_boot()) {
        add_process(log, ServerProcess::before_log());
    }
    if let Some(process) = log.processes.last_mut() {
        process.availability.is_arbitrator = true;
    }
}

/// Returns whether the log has shown a member of a group but no start of a server, as after `grep WSREP`.
pub(crate) fn lacks_start_lines(log: &Log) -> bool {
    log.processes
        .last()
        .is_some_and(|last| last.availability.in_group && !last.start_seen && !last.availability.is_arbitrator)
}

/// Begins a new process at the line that loads the provider. The lines that would show how the previous one ended may
/// have been filtered out too.
pub(crate) fn restart_without_start_line(log: &mut Log, event: &Event, position: LinePosition) {
    if let Some(last) = log.processes.last_mut().filter(|last| last.is_running()) {
        last.ending = ProcessEnding::Unknown;
    }
    let mut process = ServerProcess::before_log();
    process.availability.awaits_first_primary = true;
    process.observe(event, position);
    add_process(log, process);
}

/// Continues with the earlier server if `event` shows that it still runs. A second server on the same data directory writes
/// to the same log and aborts before it connects, so a later state change of a member cannot be its own.
pub(crate) fn resume_earlier_server(log: &mut Log, event: &Event) {
    let is_of_member = matches!(event, Event::Shift { from: MemberState::Synced | MemberState::Donor, .. });
    let is_second_server =
        |last: &ServerProcess| last.start_seen && last.ending == ProcessEnding::Abort && last.provider_loaded.is_none();
    if is_of_member && log.processes.last().is_some_and(is_second_server) {
        add_process(log, ServerProcess::before_log());
    }
}

fn add_process(log: &mut Log, process: ServerProcess) {
    log.processes.push(ServerProcess { number: log.process_count(), ..process });
}

/// Returns whether the last two processes both ended in an unknown way, such as with nothing logged after the start
/// line, and the second one was short-lived.
pub(crate) fn is_restart_loop(log: &Log, now: Option<Timestamp>) -> bool {
    let Some((before, last)) = log.processes.iter().nth_back(1).zip(log.processes.last()) else { return false };
    let started = last.started.and_then(|position| position.time);
    let uptime = started.zip(now).map(|(started, now)| (now.utc_or_local() - started.utc_or_local()).num_seconds());
    let both_unknown = before.ending == ProcessEnding::Unknown && last.ending == ProcessEnding::Unknown;
    both_unknown && uptime.is_some_and(|seconds| seconds <= MAX_SHORT_RUN_SECONDS)
}

/// Records the time of the first line that the current server logs after its start line.
///
/// Most lines match no signature, so this reads the raw `text`, which begins after the start line or at the start of a
/// block.
pub(crate) fn record_first_output(log: &mut Log, text: &[u8]) {
    let Some(process) = log.processes.last_mut().filter(|last| last.start_seen && last.first_output.is_none()) else {
        return;
    };
    let mut prefixes = text.split(|byte| *byte == b'\n').filter_map(parse_line_prefix);
    let first = prefixes
        .find(|prefix| !is_outside_server(prefix.producer))
        .filter(|prefix| server::start(prefix.message).is_none());
    process.first_output = first.and_then(|prefix| prefix.timestamp.or(process.started?.time));
}

/// Records the current server's last line in `text` before its final warnings, and the last of those.
/// `next_line` is the number of the line that follows `text`.
pub(crate) fn record_last_output(log: &mut Log, file: usize, text: &[u8], inner: &[LineOrigin], next_line: u64) {
    /// Limits the backward search, which has to skip the script and host lines between two server runs.
    const MAX_LINES_BACK: usize = 200;

    let lines = text.trim_suffix(b"\n").rsplit(|byte| *byte == b'\n');
    if lines.clone().next().and_then(parse_line_prefix).is_some_and(|last| last.producer == Producer::Safe) {
        log.facts.set(LogFact::StartScriptLines, "yes");
    }

    let Some(process) = log.processes.last_mut().filter(|last| last.is_running() && last.absence.is_none()) else {
        return;
    };
    let mut warning: Option<Box<EvidenceLine>> = None;
    for (lines_back, line) in lines.take(MAX_LINES_BACK).enumerate() {
        let Some((time, level)) = server_time_and_level(line) else { continue };
        let number = inner
            .iter()
            .nth_back(lines_back)
            .map_or(next_line.saturating_sub(lines_back as u64 + 1), |inner_line| inner_line.raw_line);
        let position = LinePosition { file, line: number, time: Some(time) };
        let evidence = || Box::new(EvidenceLine::new(position, line.trim_ascii_end()));

        // Only the latest warnings can be those of the next server. Any earlier one is a sign of life.
        let is_earlier = |latest: &EvidenceLine| !is_part_of_start(position, latest.position);
        if level != Level::Warning || warning.as_deref().is_some_and(is_earlier) {
            process.last_non_warning = Some(evidence());
            process.last_warning = None;
            break;
        }
        warning.get_or_insert_with(evidence);
    }

    if let Some(latest) = &warning
        && let Some(earlier) = process.last_warning.take_if(|old| !is_part_of_start(old.position, latest.position))
    {
        process.last_non_warning = Some(earlier);
    }
    process.last_warning = warning.or(process.last_warning.take());
}

/// Returns the timestamp and the level of a line, if a thread of the server has logged it.
fn server_time_and_level(line: &[u8]) -> Option<(Timestamp, Level)> {
    let prefix = parse_line_prefix(line)?;
    if prefix.thread.is_none() || is_outside_server(prefix.producer) {
        return None;
    }
    prefix.timestamp.zip(prefix.level)
}

/// Returns whether lines of this producer come from the host or a wrapper script, not from the server.
fn is_outside_server(producer: Producer) -> bool {
    matches!(producer, Producer::Host | Producer::Entrypoint | Producer::Safe)
}

/// Ends the current process at an error whose last word is `Aborting`. The provider may log nothing after it. In other
/// errors of a server that is ready, the word can mean a single operation.
pub(crate) fn record_announced_abort(log: &mut Log, position: LinePosition, text: &[u8]) {
    let end = text.iter().rposition(|byte| !b".! \r".contains(byte)).map_or(0, |last| last + 1);
    let Some(reason) = text[..end].strip_suffix(b" Aborting").filter(|reason| !reason.ends_with(b"]")) else { return };
    let is_of_server = parse_line_prefix(text).is_some_and(|prefix| prefix.producer == Producer::Server);
    let is_of_provider =
        ["] WSREP: ", "[Galera] "].iter().any(|tag| memchr::memmem::find(reason, tag.as_bytes()).is_some());
    if is_of_server
        && !Quotations::find(text).contains(reason.len())
        && let Some(process) = log.processes.last_mut()
        && (is_of_provider || (process.start_seen && !process.synced))
    {
        process.observe(&Event::Aborting, position);
    }
}

/// Records an `ERROR` line in the log and in its current process.
pub(crate) fn record_error(log: &mut Log, position: LinePosition, text: &[u8]) {
    let evidence = EvidenceLine::new(position, text);
    if let Some(process) = log.processes.last_mut() {
        process.observe_error(&evidence);
    }
    log.errors.push(evidence);
    log.errors.keep_last(MAX_ERRORS);
}

/// Turns the seqno that Pacemaker's agent has recovered into a position. The agent omits the state UUID, which is known only
/// if the server was in service until it died.
pub(super) fn complete_agent_position(log: &Log, event: &mut Event) {
    // The agent also reports a position beside a joiner that has survived its stop.
    let has_died =
        |last: &ServerProcess| last.ending != ProcessEnding::Shutdown && (last.has_ended() || last.absence.is_some());
    if let Event::AgentPosition { seqno: seqno @ 1.. } = *event
        && log.processes.last().is_some_and(|last| last.synced && has_died(last))
        && let Some(uuid) = log.facts.get(LogFact::StateUuid)
    {
        *event = Event::RecoveredPosition { uuid: uuid.into(), seqno };
    }
}

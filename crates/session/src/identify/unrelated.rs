//! Finds the inputs that are no evidence about a server: the logs of other programs, and notes that quote a log.
//!
//! Rules match them all the same, because nginx reports a failed handshake in the words that Galera uses.

use std::collections::BTreeSet;

use galera_rca_document::left_out::LeftOutReason;
use galera_rca_log::parse::line_prefix::{LinePrefix, Producer, has_usual_prefix, parse_line_prefix};
use galera_rca_model::log::Log;
use galera_rca_model::signs::shows_manager;
use galera_rca_node::layout::mentions_database;
use memchr::memmem;

use super::Identification;
use super::same_server::is_named_like_other_node;
use super::server_input::ServerInput;

/// The time of a log line begins within this many bytes.
const MAX_TIME_OFFSET: usize = 64;

/// Words in the lines of the programs around a server, whose logs are evidence about it.
const PLATFORM_WORDS: [&str; 9] = [
    "kernel",
    "Out of memory",
    "oom-kill",
    "kubelet",
    "pacemaker",
    "corosync",
    "MaxScale",
    "ProxySQL",
    "MySQL_Monitor",
];

/// Words by which the slow query log and the general log differ from the error log.
const QUERY_LOG_WORDS: [&str; 3] = ["# User@Host: ", "# Query_time: ", " Id Command\tArgument"];

/// Removes the unrelated inputs from `inputs`.
pub(super) fn remove_unrelated(inputs: &mut Vec<ServerInput<'_>>, result: &mut Identification) {
    let has_server_log = inputs.iter().filter_map(ServerInput::summary).any(has_server_lines);
    for input in inputs.extract_if(.., |input| is_of_other_program(input, has_server_log)) {
        result.leave_out_log(&input, LeftOutReason::OtherProgram, None);
    }

    let (mut doubtful, logs): (Vec<_>, Vec<_>) = inputs.iter().partition(|input| may_be_notes(input));
    doubtful.retain(|input| !only_quotes(input, &logs));
    // A file is used if any of its servers adds something.
    let used = BTreeSet::from_iter(doubtful.iter().filter_map(|input| Some(input.log?.source_index)));
    let is_notes = |input: &mut ServerInput<'_>| {
        may_be_notes(input) && input.log.is_some_and(|log| !used.contains(&log.source_index))
    };
    for notes in inputs.extract_if(.., is_notes) {
        for file in notes.log.iter().flat_map(|log| &log.source.files) {
            result.excluded.insert(file.clone());
            result.notes.insert(file.clone());
        }
    }
}

/// Returns whether the input has dated lines, of which neither the server nor its platform has written any.
///
/// An application logs the errors that the server returns. That is evidence only if there is no server log.
fn is_of_other_program(input: &ServerInput<'_>, has_server_log: bool) -> bool {
    let Some(log) = input.log.filter(|log| !log.source.is_collected && !log.source.is_optional) else { return false };
    if log.shares_files
        || is_known_to_be_evidence(log.summary)
        || !log.summary.recent.is_enabled
        || has_server_lines(log.summary)
        || shows_manager(log.summary)
    {
        return false;
    }
    let lines = || known_lines(log.summary);
    if lines().any(|line| contains_any(line, &QUERY_LOG_WORDS)) {
        return true;
    }

    let is_evidence = |line: &[u8]| match parse_line_prefix(line).map(|prefix| prefix.producer) {
        _ if contains_any(line, &PLATFORM_WORDS) => true,
        Some(Producer::Host) => mentions_database(line),
        // Many programs print a time and a level. garbd prints milliseconds after a period, and aligns the level.
        Some(Producer::Garbd) => matches!(line.get(19..30), Some([b'.', .., b':'])),
        Some(Producer::Server) | None => !has_server_log && (mentions_database(line) || contains_any(line, &["WSREP"])),
        Some(_) => true,
    };
    (input.period.is_some() || lines().any(begins_with_time)) && !lines().any(is_evidence)
}

/// Returns whether the log has an event of a server, or a line in a form that only a server writes.
fn has_server_lines(log: &Log) -> bool {
    let is_of_server = |line: &[u8]| {
        let is_distinctive = |prefix: LinePrefix<'_>| {
            // Without a time, only the level of a pasted line is left of its prefix.
            let is_pasted = prefix.timestamp.is_none() && prefix.level.is_some();
            is_pasted || prefix.subsystem.is_some() || matches!(prefix.producer, Producer::Crash | Producer::Safe)
        };
        has_usual_prefix(line) || parse_line_prefix(line).is_some_and(is_distinctive)
    };
    let has_run = log.processes.iter().any(|process| process.start_seen) || log.identity.own_ids().next().is_some();
    has_run || known_lines(log).any(is_of_server)
}

/// Returns the last lines of a log, and the samples of the lines that a rule matches.
fn known_lines(log: &Log) -> impl Iterator<Item = &[u8]> {
    let bursts = log.bursts.values().flat_map(|bursts| &bursts.list);
    let matched = bursts.flat_map(|burst| burst.hits()).map(|hit| hit.text.as_slice());
    log.recent.lines().map(|(.., text)| text).chain(matched)
}

/// Returns whether a time of day such as `07:43:17` is near the start of the line.
fn begins_with_time(line: &[u8]) -> bool {
    let is_time = |text: &[u8]| matches!(text, [b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'5']);
    line[..line.len().min(MAX_TIME_OFFSET)].windows(6).any(is_time)
}

fn contains_any(line: &[u8], words: &[&str]) -> bool {
    words.iter().any(|word| memmem::find(line, word.as_bytes()).is_some())
}

/// Returns whether the input is a file of data, or has lines of a server without their times.
fn may_be_notes(input: &ServerInput<'_>) -> bool {
    let Some(log) = input.log.filter(|log| log.source.node.is_none() && !log.source.is_collected) else { return false };
    let is_like_notes = log.source.is_named_like_data() || (input.period.is_none() && has_server_lines(log.summary));
    is_like_notes && !is_known_to_be_evidence(log.summary)
}

/// Returns whether an input without the dated lines of a server has a file of a node, or is a log that was not understood.
fn is_known_to_be_evidence(log: &Log) -> bool {
    log.files.iter().any(|file| file.has_pasted_file || file.is_altered_log())
}

/// Returns whether `input` shows no node, time or kind of message that the `logs` lack.
fn only_quotes(input: &ServerInput<'_>, logs: &[&ServerInput<'_>]) -> bool {
    let Some(summary) = input.summary().filter(|_| logs.iter().any(|log| log.period.is_some())) else { return false };
    let has_known_messages = summary
        .match_ids()
        .into_iter()
        .all(|id| logs.iter().filter_map(|log| log.summary()).any(|log| !log.bursts_of(id).is_empty()));
    let has_known_names = input.own_names.iter().all(|name| logs.iter().any(|log| log.own_names.contains(name)));
    let has_known_host = input.envelope_host().is_none_or(|host| logs.iter().any(|log| log.name() == host));
    let has_known_end = input
        .period
        .is_none_or(|(_, end)| logs.iter().any(|log| log.period.is_some_and(|(_, other_end)| end <= other_end)));

    has_known_messages
        && has_known_names
        && has_known_host
        && has_known_end
        && !logs.iter().any(|log| is_named_like_other_node(input, log))
}

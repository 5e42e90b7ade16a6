//! Runs `analyze` on the logs as they were at each checkpoint of a recording, and compares the result with the truth.
//!
//! At every checkpoint:
//!
//! - No node state is wrong. `unknown` is allowed for a node whose log merely ends.
//! - The verdict is `failure` exactly when a fault other than a clean stop is in force.
//! - The first diagnosis is an active fault on the right node.
//! - Every active fault is reported.
//! - No repaired fault is still open.

use std::fmt::Write as _;
use std::sync::LazyLock;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::{Diagnosis, Document, Verdict};
use galera_rca_rules::schema::Severity;
use galera_rca_text::node_id::NodeId;
use regex::{Captures, Regex};

use super::{Checkpoint, Fault, FaultKind, Recording, TrueState};
use crate::support::Sandbox;

/// The time that [`LogVariant::HoursApart`] inserts between episodes.
const EPISODE_GAP: TimeDelta = TimeDelta::hours(3);

/// Log timestamps are truncated to seconds, so a line can appear to be this much older than its cause.
const TIMESTAMP_RESOLUTION: TimeDelta = TimeDelta::seconds(1);

/// The pattern and format of the timestamps of the server, the SST scripts, the crash handler and rsync.
const TIMESTAMP_FORMATS: [(&str, &str); 4] = [
    (r"\d{4}-\d\d-\d\d [ \d]\d:\d\d:\d\d", "%Y-%m-%d %k:%M:%S"),
    (r"\d{8} \d\d:\d\d:\d\d", "%Y%m%d %H:%M:%S"),
    (r"\d{6} [ \d]\d:\d\d:\d\d", "%y%m%d %k:%M:%S"),
    (r"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d", "%Y/%m/%d %H:%M:%S"),
];

/// How the logs of a recording are presented to `analyze`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogVariant {
    AsRecorded,
    /// Earlier episodes are moved into the past, so that episodes are hours apart instead of seconds.
    HoursApart,
    /// The logs were rotated just before the current episode, and the rotated files are not available.
    Rotated,
}

/// Checks all checkpoints. Panics with a list of all misses if there are any.
pub(crate) fn assert_matches_truth(recording: &Recording, variant: LogVariant) {
    let mut report = String::new();
    let mut failed_count = 0;
    for (number, checkpoint) in recording.checkpoints.iter().enumerate() {
        let document = analyze(recording, checkpoint, variant);
        let misses = find_misses(recording, checkpoint, &document);
        if misses.is_empty() {
            continue;
        }
        failed_count += 1;
        let active: Vec<String> = checkpoint.active.iter().map(Fault::to_string).collect();
        let _ = writeln!(report, "checkpoint {number}, after {}; in force: [{}]", checkpoint.after, active.join(", "));
        for miss in misses {
            let _ = writeln!(report, "    MISS {miss}");
        }
        for diagnosis in document.diagnoses.iter().filter(|diagnosis| diagnosis.rank == 1 || is_open_failure(diagnosis))
        {
            let status = if diagnosis.is_resolved() { "resolved" } else { "open" };
            let Diagnosis { rank, rule, node, severity, .. } = diagnosis;
            let _ = writeln!(report, "    diagnosis {rank}: {rule} on {node} ({severity:?}, {status})");
        }
    }
    let (seed, total) = (recording.seed, recording.checkpoints.len());
    assert!(failed_count == 0, "seed {seed}, {variant:?}: {failed_count} of {total} checkpoints have misses\n{report}");
}

fn analyze(recording: &Recording, checkpoint: &Checkpoint, variant: LogVariant) -> Document {
    let sandbox = Sandbox::new();
    let mut command = sandbox.command();
    command.args(["analyze", "--format=json"]);
    for node in recording.logs.keys() {
        command.arg(sandbox.write(&format!("{node}.log"), cut_log(recording, checkpoint, node, variant)));
    }
    serde_json::from_value(crate::support::run_command(&mut command).json()).expect("a document")
}

/// Returns the log of `node` up to the checkpoint. The timestamps of the checkpoint's own episode never change.
fn cut_log(recording: &Recording, checkpoint: &Checkpoint, node: &str, variant: LogVariant) -> String {
    let lines: Vec<&str> = recording.logs[node].split_inclusive('\n').collect();
    let mut log = String::new();
    for (episode, bounds) in recording.episode_starts[..=checkpoint.episode].windows(2).enumerate() {
        let text = lines[bounds[0][node]..bounds[1][node]].concat();
        let age = i32::try_from(checkpoint.episode - episode).expect("few episodes");
        match variant {
            LogVariant::AsRecorded => log += &text,
            LogVariant::HoursApart => log += &move_into_past(&text, EPISODE_GAP * age),
            LogVariant::Rotated => {}
        }
    }
    log + &lines[recording.episode_starts[checkpoint.episode][node]..checkpoint.log_lengths[node]].concat()
}

/// Subtracts `offset` from every timestamp in `text`.
fn move_into_past(text: &str, offset: TimeDelta) -> String {
    static TIMESTAMP: LazyLock<Regex> = LazyLock::new(|| {
        let groups = TIMESTAMP_FORMATS.map(|(pattern, _)| format!("({pattern})"));
        Regex::new(&groups.join("|")).expect("valid patterns")
    });
    let replace = |captures: &Captures<'_>| {
        let index = captures.iter().skip(1).position(|group| group.is_some()).expect("one format matched");
        let (_, format) = TIMESTAMP_FORMATS[index];
        let time = NaiveDateTime::parse_from_str(&captures[0], format).expect("a timestamp");
        (time - offset).format(format).to_string()
    };
    TIMESTAMP.replace_all(text, replace).into_owned()
}

/// Returns a description of each way in which `document` contradicts the truth.
fn find_misses(recording: &Recording, checkpoint: &Checkpoint, document: &Document) -> Vec<String> {
    let mut misses = Vec::new();
    for (node, truth) in &checkpoint.states {
        let status = document.now.iter().find(|status| status.node == NodeId::new(node));
        let reported = status.map_or("unknown", |status| status.state.as_str());
        if !accepted_states(*truth).contains(&reported) {
            misses.push(format!("state: {node} is {truth}, but is reported as {reported}"));
        }
    }

    let failures: Vec<&Fault> = checkpoint.active.iter().filter(|fault| fault.kind != FaultKind::CleanStop).collect();
    if (document.verdict == Verdict::Failure) == failures.is_empty() {
        misses.push(format!("verdict: {:?} with {} failures in force", document.verdict, failures.len()));
    }

    let is_active = |diagnosis: &Diagnosis| failures.iter().any(|fault| reports(diagnosis, fault, checkpoint));
    if !failures.is_empty() && !document.diagnoses.first().is_some_and(is_active) {
        misses.push("first: the first diagnosis is not an active fault on the right node".to_owned());
    }

    for fault in &failures {
        if !document.diagnoses.iter().any(|diagnosis| reports(diagnosis, fault, checkpoint)) {
            misses.push(format!("reported: no open diagnosis for {fault}"));
        }
    }

    // An active fault may have open symptoms, but nothing that ended before it began can be one.
    let earliest_failure = failures.iter().map(|fault| fault.began).min();
    for diagnosis in document.diagnoses.iter().filter(|diagnosis| is_open_failure(diagnosis) && !is_active(diagnosis)) {
        let is_old = earliest_failure.is_none_or(|began| ended_before(diagnosis, began));
        let is_repaired = |fault: &Fault| {
            checkpoint.active.iter().all(|active| active.node != fault.node)
                && checkpoint.states[&fault.node] == TrueState::Synced
                && has_rule_and_node_of(diagnosis, fault)
        };
        if is_old || recording.faults.iter().any(is_repaired) {
            misses.push(format!("repaired: {} on {} is still open", diagnosis.rule, diagnosis.node));
        }
    }
    misses
}

fn is_open_failure(diagnosis: &Diagnosis) -> bool {
    diagnosis.severity >= Severity::Error && !diagnosis.is_resolved()
}

/// Returns whether `diagnosis` is open, describes this occurrence of `fault`, and blames no healthy node.
fn reports(diagnosis: &Diagnosis, fault: &Fault, checkpoint: &Checkpoint) -> bool {
    // A server that goes silent logs nothing, so its diagnosis may have the time of an older line.
    let is_silent = matches!(fault.kind, FaultKind::Kill | FaultKind::Freeze);
    let is_earlier_occurrence = !is_silent && ended_before(diagnosis, fault.began);
    let is_healthy = |node: &str| {
        checkpoint.states.get(node) == Some(&TrueState::Synced)
            && checkpoint.active.iter().all(|active| active.node != node)
    };
    has_rule_and_node_of(diagnosis, fault)
        && !diagnosis.is_resolved()
        && !is_earlier_occurrence
        && !diagnosis.nodes().map(NodeId::name).any(is_healthy)
}

fn ended_before(diagnosis: &Diagnosis, time: NaiveDateTime) -> bool {
    diagnosis.last_seen.is_some_and(|last_seen| last_seen.instant() + TIMESTAMP_RESOLUTION < time)
}

fn has_rule_and_node_of(diagnosis: &Diagnosis, fault: &Fault) -> bool {
    accepted_rules(fault.kind).contains(&diagnosis.rule.as_str()) && diagnosis.node.contains(&NodeId::new(&fault.node))
}

/// Returns the values of `now[].state` that are correct for a node.
fn accepted_states(truth: TrueState) -> &'static [&'static str] {
    match truth {
        // `running` is all that a rotated log without state changes shows.
        TrueState::Synced => &["synced", "running", "unknown"],
        TrueState::NonPrimary => &["non-primary", "unknown"],
        TrueState::Disconnected => &["disconnected", "unknown"],
        TrueState::Frozen => &["unreachable", "unknown"],
        TrueState::Killed => &["killed", "unreachable", "unknown"],
        TrueState::Crashed => &["crashed"],
        TrueState::Aborted => &["aborted"],
        TrueState::Stopped => &["stopped"],
    }
}

/// Returns the ids of the rules that correctly describe a fault.
pub(crate) fn accepted_rules(kind: FaultKind) -> &'static [&'static str] {
    match kind {
        FaultKind::Kill => &["node-killed", "node-died-silently", "peer-process-died", "quorum-lost-peers-died"],
        FaultKind::Crash => &["crash-signal-6"],
        // The peers cannot distinguish a frozen node from one that is cut off.
        FaultKind::Freeze => &["node-stalled", "node-died-silently", "peer-cut-off"],
        FaultKind::Partition => &["node-cut-off", "peer-cut-off"],
        FaultKind::CleanStop => &[],
        FaultKind::MisspelledOption => &["server-variable-unknown"],
        FaultKind::BadProviderOption => &["provider-option-unknown"],
        FaultKind::LostVote => &["vote-row-missing", "consistency-row-missing", "session-not-replicated"],
        FaultKind::BlockedSst => &["sst-joiner-port-refused", "sst-joiner-port-blocked"],
        FaultKind::RefusedBootstrap => &["bootstrap-refused-cluster-runs", "bootstrap-not-safe"],
        FaultKind::ForcedBootstrap => &[
            "bootstrapped-beside-running",
            "bootstrapped-after-refusal",
            "second-group-bootstrapped",
            "two-primary-components",
            "history-forked",
        ],
    }
}

//! Tests that `follow` and `analyze` agree on node states, open failures and exit status for every sample.
//!
//! Each log alone, and the logs of each sample together, are cut at every tenth line. That makes thousands of cuts, so
//! they are compared in-process, with the library calls that the two commands make. The commands themselves are
//! compared on the complete logs. Of the single logs, a plain `cargo test` takes only a tenth.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_diagnosis::follow::event::{FollowEvent, IncidentStatus, Resolution};
use galera_rca_diagnosis::follow::tracker::IncidentTracker;
use galera_rca_document::Document;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_model::log::Log;
use galera_rca_rules::schema::Severity;
use galera_rca_session::Session;
use serde_json::{Value, json};

use crate::support::analysis::scanner;
use crate::support::chaos::Recording;
use crate::support::incidents::{check_variations, is_input_selected, unpacked_evidence};
use crate::support::replay::{restarted, tracker_input};
use crate::support::seeded::SeededChoices;
use crate::support::{Sandbox, read_sample, repo_root};

const LINES_PER_CUT: usize = 10;

/// Limits the disagreements that a failing test prints.
const MAX_PRINTED_DISAGREEMENTS: usize = 40;

/// Returns the state of each node from the `summary` event of `follow`.
fn follow_states(summary: &Value) -> BTreeMap<&str, &str> {
    let nodes = summary["nodes"].as_object().expect("a map of nodes");
    nodes.iter().map(|(name, node)| (name.as_str(), text(&node["state"]))).collect()
}

/// Returns the open failures from the `summary` event of `follow`, each as `RULE on NODE`.
fn follow_failures(summary: &Value) -> BTreeSet<String> {
    let incidents = summary["open"].as_array().expect("a list of incidents");
    let diagnoses = incidents.iter().flat_map(|incident| incident["diagnoses"].as_array().expect("a list"));
    let failures = diagnoses.filter(|found| matches!(text(&found["severity"]), "error" | "critical"));
    failures.map(|found| format!("{} on {}", text(&found["rule"]), text(&found["node"]))).collect()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

/// Returns how the `summary` event of `follow` differs from the document of `analyze` in node states and open failures.
fn compare(summary: &Value, document: &Document) -> Vec<String> {
    let mut differences = Vec::new();
    let mut states = follow_states(summary);
    for status in &document.now {
        let followed = states.remove(status.node.name()).unwrap_or("unknown");
        // `analyze` cannot know whether a log that merely ends is current, whereas `follow` would see further lines.
        let last_state = status.last_state.unwrap_or(status.state);
        if followed != status.state.as_str() && followed != last_state.as_str() {
            let (node, state) = (&status.node, status.state);
            differences.push(format!("state of {node}: follow {followed}, analyze {state} (last {last_state})"));
        }
    }
    for (node, followed) in states.into_iter().filter(|(_, state)| *state != "unknown") {
        differences.push(format!("state of {node}: follow {followed}, analyze does not list the node"));
    }

    let followed = follow_failures(summary);
    let open = document.diagnoses.iter().filter(|found| found.severity >= Severity::Error && !found.is_resolved());
    let analyzed: BTreeSet<String> = open.map(|found| format!("{} on {}", found.rule, found.node)).collect();
    if followed != analyzed {
        differences.push(format!("open failures: follow {followed:?}, analyze {analyzed:?}"));
    }
    differences
}

/// The error log of one node of a sample.
struct SampleLog {
    /// The path below `samples/`.
    path: String,
    node: String,
    bytes: Vec<u8>,
}

/// Returns the error logs of each sample, including the healthy samples.
fn load_samples() -> Vec<Vec<SampleLog>> {
    let mut samples = BTreeMap::new();
    for parent in ["", "healthy/"] {
        for entry in fs::read_dir(repo_root().join("samples").join(parent)).expect("the samples") {
            let sample = format!("{parent}{}", entry.expect("an entry").file_name().display());
            // The other logs of a sample, such as `node1.mariabackup.backup.log`, are not followed.
            for node in (1..=9).map(|number| format!("node{number}")) {
                let path = format!("{sample}/{node}.log");
                if repo_root().join("samples").join(&path).exists() {
                    let log = SampleLog { bytes: read_sample(&path), path, node };
                    samples.entry(sample.clone()).or_insert_with(Vec::new).push(log);
                }
            }
        }
    }
    assert!(!samples.is_empty(), "there are no samples");
    samples.into_values().collect()
}

/// The length in bytes of each log at one moment.
type Cut = Vec<usize>;

/// Returns a cut after every tenth line and after the last line of the logs, merged by time. If there are several logs,
/// a cut moves to the end of its second, because the timestamps do not order the lines of different logs within it.
fn cuts(logs: &[SampleLog]) -> Vec<Cut> {
    let mut lines = Vec::new();
    for (index, log) in logs.iter().enumerate() {
        let (mut time, mut end) = (NaiveDateTime::MIN, 0);
        for line in log.bytes.split_inclusive(|byte| *byte == b'\n') {
            if let Some(timestamp) = parse_line_prefix(line).and_then(|prefix| prefix.timestamp) {
                time = time.max(timestamp.time);
            }
            end += line.len();
            lines.push((time, index, end));
        }
    }
    lines.sort_unstable();

    let mut cuts = Vec::new();
    let mut lengths = vec![0; logs.len()];
    let mut is_due = false;
    for (position, (time, index, end)) in lines.iter().enumerate() {
        lengths[*index] = *end;
        is_due |= (position + 1).is_multiple_of(LINES_PER_CUT);
        let next_time = lines.get(position + 1).map(|(time, ..)| time);
        let can_cut = logs.len() == 1 || next_time != Some(time);
        if next_time.is_none() || (is_due && can_cut) {
            cuts.push(lengths.clone());
            is_due = false;
        }
    }
    cuts
}

fn new_session(logs: &[SampleLog]) -> Session<'static> {
    let mut session = Session::new(scanner());
    for log in logs {
        session.begin_log(&log.path, &log.node);
    }
    session
}

/// Analyzes the logs up to `cut` in one pass. The details that are left out do not affect states or severities.
fn read_in_session(logs: &[SampleLog], cut: &Cut) -> Document {
    session_of(logs, cut).finish().document_without_details(&scanner().table)
}

/// Returns a session that has read the logs up to `cut` in one pass.
fn session_of(logs: &[SampleLog], cut: &Cut) -> Session<'static> {
    let mut session = new_session(logs);
    for (log, length) in logs.iter().zip(cut) {
        session.feed(&log.path, &log.bytes[..*length]);
    }
    session
}

/// Does what `follow` does when new lines have arrived. Returns the `nodes` and `open` fields of the summary that it
/// would print if its input ended now, and as `has_failure` whether its exit status would report a failure.
fn poll(session: &mut Session<'_>, tracker: &mut IncidentTracker) -> Value {
    let inputs = session.snapshot();
    let analysis = inputs.follow_analysis(&scanner().table, tracker.horizon());
    let log_end = inputs.logs.iter().filter_map(Log::end_time).max();
    let mut input = tracker_input(&analysis, log_end, log_end.unwrap_or_default());
    tracker.update(&input);

    let mut last = tracker.clone();
    input.is_final = true;
    last.update(&input);
    json!({ "nodes": analysis.states, "open": last.open_incidents(), "has_failure": last.has_failure() })
}

/// The results of many comparisons, so that one run shows all disagreements.
#[derive(Default)]
struct Comparisons {
    count: usize,
    disagreements: Vec<String>,
}

impl Comparisons {
    fn add(&mut self, input: &str, differences: &[String]) {
        self.count += 1;
        if !differences.is_empty() {
            self.disagreements.push(format!("{input}: {}", differences.join("; ")));
        }
    }

    /// Follows the logs from one cut to the next, and compares the result at each cut with a new analysis.
    fn add_all_cuts(&mut self, logs: &[SampleLog]) {
        let (mut session, mut tracker) = (new_session(logs), IncidentTracker::default());
        let mut previous = vec![0; logs.len()];
        for cut in cuts(logs) {
            let mut positions = Vec::new();
            for (index, log) in logs.iter().enumerate() {
                session.feed(&log.path, &log.bytes[previous[index]..cut[index]]);
                positions.push(format!(
                    "{}:{}",
                    log.path,
                    memchr::memchr_iter(b'\n', &log.bytes[..cut[index]]).count()
                ));
            }
            let summary = poll(&mut session, &mut tracker);
            let document = read_in_session(logs, &cut);
            let mut differences = compare(&summary, &document);
            let followed = document.coverage.outcome(summary["has_failure"] == true);
            let analyzed = document.outcome(Severity::Error);
            if followed != analyzed {
                differences.push(format!("exit status: follow {followed:?}, analyze {analyzed:?}"));
            }
            self.add(&positions.join(" "), &differences);
            previous = cut;
        }
    }

    /// Panics with a selection of the disagreements from all samples, if there are any.
    fn assert_all_agree(&self) {
        let step = self.disagreements.len().div_ceil(MAX_PRINTED_DISAGREEMENTS).max(1);
        let selection: Vec<&str> = self.disagreements.iter().step_by(step).map(String::as_str).collect();
        let (failed, total) = (self.disagreements.len(), self.count);
        assert!(failed == 0, "{failed} of {total} comparisons disagree, including:\n{}", selection.join("\n"));
    }
}

#[test]
fn each_log_agrees_at_every_tenth_line() {
    let mut comparisons = Comparisons::default();
    for log in load_samples().into_iter().flatten().filter(|log| is_input_selected(&log.path)) {
        comparisons.add_all_cuts(&[log]);
    }
    comparisons.assert_all_agree();
}

#[test]
fn logs_of_a_sample_agree_at_every_tenth_line() {
    let mut comparisons = Comparisons::default();
    for logs in load_samples() {
        comparisons.add_all_cuts(&logs);
    }
    comparisons.assert_all_agree();
}

#[test]
fn commands_agree_on_each_complete_log() {
    let sandbox = Sandbox::new();
    let mut comparisons = Comparisons::default();
    for log in load_samples().into_iter().flatten().filter(|log| is_input_selected(&log.path)) {
        let followed = sandbox.run_with_input(&["follow", "--format=ndjson", "-"], &log.bytes);
        let analyzed = sandbox.run_with_input(&["analyze", "--format=json", "-"], &log.bytes);
        let summary: Value = serde_json::from_str(followed.text().lines().last().expect("a summary")).expect("JSON");
        let mut differences = compare(&summary, &serde_json::from_value(analyzed.json()).expect("a document"));
        if followed.code != analyzed.code {
            differences.push(format!("exit status: follow {}, analyze {}", followed.code, analyzed.code));
        }
        comparisons.add(&log.path, &differences);
    }
    comparisons.assert_all_agree();
}

/// The number of times that new lines arrive during the replay of a labeled incident.
const CUTS_PER_INCIDENT: usize = 16;

/// Returns the uncompressed error logs below `directory`. Each is named after the first part of its path below `root`.
fn error_logs(root: &Path, directory: &Path) -> Vec<SampleLog> {
    let mut paths =
        Vec::from_iter(fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path()));
    paths.sort();
    let mut logs = Vec::new();
    for path in paths {
        if path.is_dir() {
            logs.extend(error_logs(root, &path));
            continue;
        }
        let is_log = path.extension().is_some_and(|extension| extension == "log" || extension == "err");
        let bytes = if is_log { fs::read(&path).expect("a log") } else { Vec::new() };
        if memchr::memmem::find(&bytes, b"WSREP: ").is_some() {
            let path = path.strip_prefix(root).expect("below the root").to_string_lossy().into_owned();
            let node = path.split(['/', '.']).next().unwrap_or_default().to_owned();
            logs.push(SampleLog { path, node, bytes });
        }
    }
    logs
}

/// Returns whether `document` has the incident that ended with `status`, with the same title and the same root.
fn has_same_root(document: &Document, status: &IncidentStatus) -> bool {
    let mut same = document.incidents.iter().filter(|known| known.from == status.from && known.title == status.title);
    same.any(|known| match document.root_cause_of(known) {
        Some(root) => root.rule == status.rule,
        None => known.cause.as_ref().is_none_or(|cause| *cause == status.cause),
    })
}

/// Follows `logs` through about `cut_count` cuts at random lines, and restarts the follower at some of them if `restarts`
/// is set. Panics if a resolution has another root than `incidents`, or if the end differs from `analyze`.
fn assert_replay_agrees(logs: &[SampleLog], cut_count: usize, restarts: bool) {
    let mut random = SeededChoices::new(logs.iter().map(|log| log.bytes.len() as u64).sum());
    let mut all = cuts(logs);
    let (last, total) = (all.pop().expect("a line"), all.len());
    all.retain(|_| random.below(total) < cut_count);

    let (mut session, mut tracker) = (new_session(logs), IncidentTracker::default());
    let (mut previous, mut now) = (vec![0; logs.len()], NaiveDateTime::MIN);
    for cut in all.into_iter().chain([last]) {
        for (index, log) in logs.iter().enumerate() {
            session.feed(&log.path, &log.bytes[previous[index]..cut[index]]);
        }
        if restarts && random.below(2) == 0 {
            tracker = restarted(&tracker);
        }

        let inputs = session.snapshot();
        let analysis = inputs.follow_analysis(&scanner().table, tracker.horizon());
        let log_end = inputs.logs.iter().filter_map(Log::end_time).max();
        now = now.max(log_end.unwrap_or_default());
        let mut events = tracker.update(&tracker_input(&analysis, log_end, now));
        now += TimeDelta::seconds(6);
        events.extend(tracker.update(&tracker_input(&analysis, log_end, now)));

        for event in events.iter().filter_map(FollowEvent::as_incident) {
            // Without details, the logs no longer show the incident.
            if event.resolution == Some(Resolution::Over) && event.details.data.is_some() {
                let document = session_of(logs, &cut).document();
                assert!(has_same_root(&document, &event.status), "RESOLVED has another root: {}", event.status.title);
            }
        }
        previous = cut;
    }

    let (summary, document) = (poll(&mut session, &mut tracker), read_in_session(logs, &previous));
    assert_eq!(compare(&summary, &document), Vec::<String>::new());
    if let Some(cause) =
        document.headline_diagnosis().filter(|first| first.severity >= Severity::Error && document.is_open_failure())
    {
        let open = summary["open"].as_array().expect("a list of incidents");
        assert!(
            open.iter().any(|incident| incident["rule"] == *cause.rule),
            "no incident has the cause {}",
            cause.rule
        );
    }
}

#[test]
fn replay_of_a_labeled_incident_agrees_with_and_without_restarts() {
    check_variations(40, |incident| {
        let (_sandbox, directory) = unpacked_evidence(&incident.directory);
        let logs = error_logs(&directory, &directory);
        if !logs.is_empty() {
            assert_replay_agrees(&logs, CUTS_PER_INCIDENT, false);
            assert_replay_agrees(&logs, CUTS_PER_INCIDENT, true);
        }
        !logs.is_empty()
    });
}

#[test]
fn replay_of_a_recorded_life_agrees_with_and_without_restarts() {
    let recording = Recording::load(&repo_root().join("tests/incidents/random/chaos"));
    let to_log = |(node, text): (String, String)| SampleLog { path: node.clone(), node, bytes: text.into_bytes() };
    let logs = Vec::from_iter(recording.logs.into_iter().map(to_log));
    assert_replay_agrees(&logs, 60, false);
    assert_replay_agrees(&logs, 60, true);
}

//! Builds the summary that every report format starts with: the verdict label, the headline and the current state of
//! the nodes.

use chrono::TimeDelta;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::outcome::EmptyReason;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{
    CheckResult, ClusterOutage, ConfidenceLevel, Diagnosis, DiagnosisCheck, Document, InputSummary, Verdict,
};
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{Maturity, Severity};

use crate::html::picture::time::format_duration;

/// Maximum number of nodes that are named in one group. The others are counted.
const MAX_NAMED_NODES: usize = 4;

/// Nodes that went down further apart than this are not reported with a common time.
const SAME_TIME_WINDOW: TimeDelta = TimeDelta::seconds(60);

/// The duration of an ongoing outage is omitted below this value, because it only shows where the logs end.
const MIN_ONGOING_OUTAGE_SECONDS: i64 = 60;

/// Returns the verdict as shown to people. It is more specific than `Verdict`: for example, a cleanly stopped server is
/// `STOPPED` and not `HEALTHY`.
pub(crate) fn verdict_label(document: &Document) -> &'static str {
    match document.verdict {
        _ if document.diagnoses.first().is_some_and(|first| first.is_refuted()) => "REFUTED",
        Verdict::Failure => "FAILURE",
        Verdict::Warning
            if document.recovered && document.diagnoses.first().is_none_or(|first| first.is_resolved()) =>
        {
            "RECOVERED"
        }
        Verdict::Warning => "WARNING",
        _ if node_needing_attention(document).is_some_and(NodeStatus::is_healthy) => "STOPPED",
        Verdict::Healthy => "HEALTHY",
        // This is how the log of every running server ends, so it must not look like a problem.
        Verdict::Unknown if has_only_unproven_liveness(document) => "INFO",
        Verdict::Unknown => "UNKNOWN",
    }
}

/// Returns the node to report on when no fault was found: the one in the worst state, and among those the earliest.
/// Returns `None` if there is a fault or no node stands out.
pub(crate) fn node_needing_attention(document: &Document) -> Option<&NodeStatus> {
    if document.diagnoses.first().is_some_and(Diagnosis::is_refuted) {
        return None;
    }
    let needs_attention = |node: &&NodeStatus| match document.verdict {
        Verdict::Healthy | Verdict::Unknown if node.is_healthy() => {
            node.own_log
                && matches!(node.state, OperationalState::Stopped | OperationalState::Disconnected)
                && (document.verdict == Verdict::Healthy || has_only_unproven_liveness(document))
        }
        Verdict::Unknown => document.is_fully_read() && node.available_state_at_log_end().is_none(),
        Verdict::Healthy | Verdict::Warning | Verdict::Failure => false,
    };
    document.now.iter().filter(needs_attention).min_by_key(|node| (node.is_healthy(), node.state, node.since))
}

/// Returns the nodes that served clients at the end of their logs, although nothing proves that they still run.
pub(crate) fn nodes_with_unproven_liveness(document: &Document) -> Vec<&NodeStatus> {
    document.now.iter().filter(|node| node.available_state_at_log_end().is_some()).collect()
}

/// Returns whether the verdict is unknown only because a log cannot prove that its server is still running.
fn has_only_unproven_liveness(document: &Document) -> bool {
    let is_fine = |node: &NodeStatus| node.is_healthy() || node.available_state_at_log_end().is_some();
    document.verdict == Verdict::Unknown
        && document.is_fully_read()
        && !document.coverage.is_incomplete
        && document.now.iter().all(is_fine)
        && !nodes_with_unproven_liveness(document).is_empty()
}

/// Returns the note that a log cannot prove that its server is still running, or `None` if no node needs it.
pub(crate) fn liveness_note(document: &Document) -> Option<String> {
    let nodes = nodes_with_unproven_liveness(document);
    let (names, verb) = (join_as_prose(&nodes), if nodes.len() == 1 { "is" } else { "are" });
    let claim = if nodes.iter().all(|node| node.alive.is_some()) { "in that state" } else { "running" };
    (!nodes.is_empty()).then(|| format!("The logs cannot confirm that {names} {verb} still {claim}."))
}

/// Returns the node that stopped serving clients at least a day after all faults were resolved, if there is one. Those
/// old faults are then not what the user is asking about.
pub(crate) fn node_down_after_faults(document: &Document) -> Option<&NodeStatus> {
    if document.verdict != Verdict::Warning || document.has_unknown_errors() || document.hidden > 0 {
        return None;
    }
    let faults = document.diagnoses.iter().filter(|diagnosis| diagnosis.severity > Severity::Info);
    let recovered_at = faults.map(|fault| fault.in_service_since).collect::<Option<Vec<_>>>()?.into_iter().max()?;
    let is_newer = |since: ReportTimestamp| (since.instant() - recovered_at.instant()).num_days() > 0;
    let went_down_later =
        |node: &&NodeStatus| node.own_log && !node.displayed_state().is_available() && node.since.is_some_and(is_newer);
    document.now.iter().filter(went_down_later).min_by_key(|node| (node.state, node.since))
}

/// Describes the state of the [`node_needing_attention`], if there is one.
pub(crate) fn attention_sentence(document: &Document) -> Option<String> {
    node_needing_attention(document).map(|node| describe_unexplained_state(document, node))
}

/// Describes in one sentence the state of a node that no fault explains.
pub(crate) fn describe_unexplained_state(document: &Document, node: &NodeStatus) -> String {
    let no_errors = if document.verdict == Verdict::Warning { "No new errors found" } else { "No errors found" };
    let (name, state) = (&node.node, node.describe(document.end_time()));
    match node.state {
        OperationalState::Stopped => format!("{no_errors}; {name} was {state}"),
        OperationalState::Unknown if let Some(lines) = node.suppressed_lines => {
            format!("The state of {name} is unknown because journald's rate limit suppressed {lines} log lines")
        }
        OperationalState::Unknown if node.alive.is_some() => {
            format!("{no_errors}; {name} is running, but its log does not prove that it is still Synced")
        }
        OperationalState::Unknown => format!("{no_errors}, but the log does not show the state of {name}"),
        // A state transfer or a shutdown can run for hours without logging anything.
        OperationalState::Joining | OperationalState::Stopping if node.may_be_dead() => {
            format!("{no_errors}; {name} was still {} at the end of the log", node.describe_briefly())
        }
        _ if node.may_be_dead() => format!("{name} was {} at the end of the log", node.describe_briefly()),
        _ if node.is_healthy() => format!("{no_errors}; {name} has been {state}"),
        _ if document.ignored > 0 => format!("{name} has been {state}; the cause may be hidden by --ignore"),
        _ => format!("{name} has been {state}, but the logs do not show why"),
    }
}

/// Returns the headline of a report that has no diagnosis to show.
pub(crate) fn empty_report_headline(document: &Document) -> String {
    if let Some(comparison) = document.comparison.as_ref().filter(|_| document.ignored == 0) {
        return comparison.headline();
    }
    if let Some(sentence) = attention_sentence(document) {
        return sentence;
    }
    match document.empty_reason() {
        EmptyReason::InsufficientInput if has_only_unproven_liveness(document) => no_problems_headline(document),
        EmptyReason::InsufficientInput if document.is_fully_read() => {
            "There is not enough data to assess the cluster".to_owned()
        }
        EmptyReason::InsufficientInput => "Cannot assess the cluster because some input could not be read".to_owned(),
        EmptyReason::NoProblems => no_problems_headline(document),
        EmptyReason::UnknownErrors => "The logs contain errors that no rule recognizes".to_owned(),
        EmptyReason::BelowSeverity => "All problems found are below --min-severity and are not shown".to_owned(),
    }
}

/// States that no problems were found, and which nodes were synced at the end of their logs.
fn no_problems_headline(document: &Document) -> String {
    if document.ignored > 0 {
        return "No problems found, other than those excluded by --ignore".to_owned();
    }
    let is_snapshot = |input: &InputSummary| input.format == galera_rca_diagnosis::check::status::STATUS_FORMAT;
    if document.inputs.iter().all(is_snapshot) {
        return "No problems found in the status snapshots".to_owned();
    }
    if document.cluster.nodes.is_empty() {
        return "No problems found in these files".to_owned();
    }
    let is_synced = |node: &&NodeStatus| node.own_log && node.displayed_state() == OperationalState::Synced;
    let synced: Vec<&NodeStatus> = document.now.iter().filter(is_synced).collect();
    match synced.len() {
        0 => "No problems found in these logs".to_owned(),
        1 => format!("No problems found; {} was Synced at the end of the log", join_as_prose(&synced)),
        _ => format!("No problems found; {} were Synced at the end of the logs", join_as_prose(&synced)),
    }
}

/// Returns the names of `nodes`. If there are more than [`MAX_NAMED_NODES`], the last entry counts the others.
fn limited_names(nodes: &[&NodeStatus]) -> Vec<String> {
    let mut names: Vec<String> = nodes.iter().take(MAX_NAMED_NODES).map(|node| node.node.clone()).collect();
    names.extend((nodes.len() > MAX_NAMED_NODES).then(|| format!("{} more", nodes.len() - MAX_NAMED_NODES)));
    names
}

/// Formats the names of `nodes` as `node1, node2 and node3`.
fn join_as_prose(nodes: &[&NodeStatus]) -> String {
    let names = limited_names(nodes);
    match names.split_last() {
        Some((last, leading)) if !leading.is_empty() => format!("{} and {last}", leading.join(", ")),
        _ => names.concat(),
    }
}

/// Summarizes all nodes on one line, such as `node3: down since 07:49:14 (crashed); node1, node2: Synced`.
pub(crate) fn summarize_nodes(nodes: &[NodeStatus], logs_end: Option<ReportTimestamp>) -> String {
    describe_node_groups(nodes, logs_end).join("; ")
}

/// Groups the nodes by state, with the worst state first, and describes each group, as in `node1, node2: Synced`.
pub(crate) fn describe_node_groups(nodes: &[NodeStatus], logs_end: Option<ReportTimestamp>) -> Vec<String> {
    let mut nodes: Vec<&NodeStatus> = nodes.iter().collect();
    let group_key =
        |node: &NodeStatus| (!node.own_log && node.state == OperationalState::Unknown, node.displayed_state());
    nodes.sort_by_key(|node| group_key(node));
    let is_same_group = |left: &&NodeStatus, right: &&NodeStatus| {
        let apart = left.since.zip(right.since).map(|(left, right)| (left.instant() - right.instant()).abs());
        let failed_differently = apart > Some(SAME_TIME_WINDOW) || left.qualifier() != right.qualifier();
        group_key(left) == group_key(right) && !(left.state.has_failed() && failed_differently)
    };
    let groups = nodes.chunk_by(is_same_group).enumerate();
    groups.filter_map(|(index, group)| describe_group(group, index == 0, logs_end)).collect()
}

/// Describes nodes that are in the same state. Only the worst group and failed nodes are shown with a time.
fn describe_group(group: &[&NodeStatus], is_worst: bool, logs_end: Option<ReportTimestamp>) -> Option<String> {
    // The weakest statement is the one that is true for the whole group.
    let latest = group.iter().max_by_key(|node| (node.available_state_at_log_end().is_some(), node.since))?;
    // "Down since" the latest time is true for the whole group, but "shut down at" that time is not.
    let first = group.iter().filter_map(|node| node.since).min();
    let apart = first.zip(latest.since).map(|(first, last)| last.instant() - first.instant());
    let agree = group.iter().all(|node| node.qualifier() == latest.qualifier())
        && !(latest.state == OperationalState::Stopped && apart > Some(SAME_TIME_WINDOW));
    let in_full = agree && (is_worst || latest.state.has_failed());
    let state = if in_full { latest.describe(logs_end) } else { latest.describe_briefly() };
    Some(format!("{}: {state}", limited_names(group).join(", ")))
}

/// Returns one description per node, with its state and the file and line of the evidence.
pub(crate) fn describe_each_node(document: &Document) -> impl Iterator<Item = String> {
    let logs_end = document.end_time();
    document.now.iter().map(move |node| {
        let position = node
            .proof
            .as_ref()
            .map(|line| format!(", see {}:{}", short_file_name(document, &line.place.input), line.place.line));
        format!("{}: {}{}", node.node, node.describe(logs_end), position.unwrap_or_default())
    })
}

/// Returns whether the cluster is unavailable at the end of the logs because every node was shut down cleanly.
pub(crate) fn is_cluster_shut_down(document: &Document) -> bool {
    document.cluster_outage.is_some_and(|outage| outage.to.is_none())
        && !document.now.is_empty()
        && document.now.iter().all(|node| node.state == OperationalState::Stopped)
}

/// States when and for how long no node served clients, or returns `None` if that never happened.
pub(crate) fn describe_outage(document: &Document) -> Option<String> {
    let ClusterOutage { from, to, seconds } = document.cluster_outage?;
    if is_cluster_shut_down(document) {
        return Some("All nodes were shut down cleanly.".to_owned());
    }
    let start = document.end_time().map_or_else(|| from.format_date_time(), |end| from.format_relative_to(end));
    let duration = format_duration(seconds.saturating_mul(1000));
    Some(match to {
        Some(_) if seconds == 0 => format!("The whole cluster was briefly unavailable at {start}."),
        Some(to) => {
            format!("The whole cluster was unavailable for {duration} ({start} to {}).", to.format_relative_to(from))
        }
        None if seconds >= MIN_ONGOING_OUTAGE_SECONDS => {
            format!("The whole cluster has been unavailable for at least {duration}, since {start}.")
        }
        None => format!("The whole cluster has been unavailable since {start}."),
    })
}

/// Formats the confidence as `high confidence`, `medium confidence` or `low confidence`, with its [`maturity_note`].
pub(crate) fn describe_confidence(diagnosis: &Diagnosis) -> String {
    format!("{} confidence{}", ConfidenceLevel::from_confidence(diagnosis.confidence), maturity_note(diagnosis))
}

/// Returns the words that follow the confidence of a rule that was never seen in a real log, and otherwise nothing.
pub(crate) fn maturity_note(diagnosis: &Diagnosis) -> &'static str {
    if diagnosis.maturity == Some(Maturity::NeverSeen) { " (rule never seen in a real log before)" } else { "" }
}

/// Formats the rule id and the confidence of a diagnosis, which reports show below its title.
pub(crate) fn describe_rule(diagnosis: &Diagnosis) -> String {
    let caveat = if diagnosis.is_symptom() { " (symptom only)" } else { "" };
    format!("{}, {}{caveat}", diagnosis.rule, describe_confidence(diagnosis))
}

/// Returns the caveat for a healthy verdict that is based on very few log lines.
pub(crate) fn short_log_note(document: &Document) -> Option<&'static str> {
    document
        .short_log_caveat()
        .filter(|_| document.verdict == Verdict::Healthy && node_needing_attention(document).is_none())
}

/// Returns the node whose `run` command is the next step in a report without a fault.
pub(crate) fn node_to_check(document: &Document) -> Option<&NodeStatus> {
    let unproven = || nodes_with_unproven_liveness(document).first().copied();
    let node = node_needing_attention(document).or_else(|| unproven().filter(|_| has_only_unproven_liveness(document)));
    node.filter(|node| !node.run.is_empty())
}

/// Returns the first read-only check that has not been run. Returns `None` if there is none or the cause is already
/// certain, so that the remedy comes next.
pub(crate) fn next_check(diagnosis: &Diagnosis) -> Option<&DiagnosisCheck> {
    let is_confirmed = diagnosis.verified.as_ref().is_some_and(|answer| answer.result == CheckResult::Confirmed);
    let has_fix_to_paste = diagnosis.remedy.first().is_some_and(|remedy| !remedy.paste.is_empty());
    if is_confirmed || has_fix_to_paste {
        return None;
    }
    diagnosis.verify.iter().filter(|check| check.safe).find(|check| match &check.answer {
        Some(answer) => answer.result == CheckResult::NotRun,
        None => true,
    })
}

/// Formats the time span and title of a resolved diagnosis as one line.
pub(crate) fn summarize_resolved(diagnosis: &Diagnosis) -> String {
    let when = diagnosis.first_seen.map(|first| first.format_range(diagnosis.in_service_since));
    format!("{}: {}", when.unwrap_or_default(), diagnosis.title)
}

/// Returns the shortest trailing part of an input's path that distinguishes it from the other inputs.
pub(crate) fn short_file_name<'a>(document: &Document, input: &'a str) -> &'a str {
    let is_unique =
        |suffix: &&str| !document.inputs.iter().any(|other| other.name != input && other.name.ends_with(suffix));
    input.rmatch_indices('/').map(|(at, _)| &input[at + 1..]).find(is_unique).unwrap_or(input)
}

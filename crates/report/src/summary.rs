//! Describes the state of the nodes, the outage of the cluster and the confidence of a diagnosis, in the same words for
//! every report format.

use std::collections::BTreeSet;

use chrono::TimeDelta;
use galera_rca_document::DiagnosisCheck;
use galera_rca_document::history::{Vote, VoteWinner};
use galera_rca_document::incident::EventKind;
use galera_rca_document::left_out::LeftOutReason;
use galera_rca_document::node_status::{Answer, NodeStatus, join_as_label, join_as_prose};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{
    ClusterOutage, ConfidenceLevel, Diagnosis, Document, Evidence, EvidenceRole, RangeEnd, Verdict,
};
use galera_rca_log::file_name::STDIN;
use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::SuccessCheck;
use galera_rca_rules::schema::Maturity;
use galera_rca_rules::tables::node_conditions;
use galera_rca_rules::tag::Tag;
use galera_rca_text::prose::format_name_list;
use galera_rca_text::quote::{node_argument, single_quote};

use crate::html::picture::time::format_duration;
use crate::labels::describe_location;

/// Introduces the leads of a document.
pub(crate) const LEADS_HEADING: &str = "No cause is proven. These observations are leads:";

/// Nodes that reached their state further apart than this are not reported with a common time.
const SAME_TIME_WINDOW: TimeDelta = TimeDelta::seconds(5);

/// The duration of an ongoing outage is omitted below this value, because it only shows where the logs end.
const MIN_ONGOING_OUTAGE_SECONDS: i64 = 60;

/// From this many outages of the whole cluster in one incident, the duration of the last one says little.
const MIN_OUTAGES_IN_LOOP: usize = 3;

/// Returns the note that a log cannot prove that its server is still running, or `None` if no node needs it.
pub(crate) fn liveness_note(document: &Document) -> Option<String> {
    let nodes = document.nodes_with_unproven_liveness();
    let (names, verb) = (join_as_prose(&nodes), if nodes.len() == 1 { "is" } else { "are" });
    let claim = if nodes.iter().all(|node| node.alive.is_some()) { "in that state" } else { "running" };
    (!nodes.is_empty()).then(|| format!("The logs cannot confirm that {names} {verb} still {claim}."))
}

/// Summarizes all nodes on one line, such as `node3: down since 07:49:14 (crashed); node1, node2: Synced`.
pub(crate) fn summarize_nodes(nodes: &[NodeStatus], logs_end: Option<ReportTimestamp>) -> String {
    Vec::from_iter(describe_node_groups(nodes, logs_end).into_iter().map(|group| group.text)).join("; ")
}

/// Describes the groups of nodes at the end of the evidence. An arbitrator that has outlasted all data nodes comes last.
/// It is Synced, but that word would suggest that it serves clients.
pub(crate) fn describe_present_groups(document: &Document) -> Vec<String> {
    present_groups(document).into_iter().map(|group| group.text).collect()
}

/// Returns a node as an argument of a command. In a redacted copy, it is a placeholder, because a real node may have the
/// name of another's pseudonym.
pub(crate) fn node_in_command(document: &Document, name: &str) -> String {
    match document.original_screen {
        Some(_) => single_quote(&format!("<{name}>")),
        None => node_argument(name),
    }
}

/// Returns where and how to run `verify`, if that can decide a check whose command lacks the paths of the TLS files of a host.
pub(crate) fn verify_in_place_of(document: &Document, check: &DiagnosisCheck) -> Option<(String, String)> {
    let condition = node_conditions().get(check.condition.as_deref()?)?;
    let lacks_only_tls_paths = !check.missing.is_empty() && check.missing.iter().all(|name| name.starts_with("ssl_"));
    if condition.decided_by.is_none() || !lacks_only_tls_paths || check.is_for_container {
        return None;
    }

    let hosts = Vec::from_iter(
        document.now.iter().map(|status| format!("--ssh {}", node_in_command(document, status.node.name()))),
    );
    Some(match condition.is_mutual && hosts.len() > 1 {
        true => ("Over SSH:".to_owned(), format!("galera-rca verify {}", hosts.join(" "))),
        false => (format!("On {}:", describe_location(&check.on)), "sudo galera-rca verify".to_owned()),
    })
}

/// The row for some nodes that are in the same state.
pub(crate) struct NodeGroup {
    pub text: String,
    /// Whether their own evidence shows them as Synced and serving, and the row says nothing else.
    pub is_plainly_serving: bool,
}

/// Returns the groups of [`describe_present_groups`].
pub(crate) fn present_groups(document: &Document) -> Vec<NodeGroup> {
    let is_lone_arbitrator = |node: &NodeStatus| {
        let reports_it = |found: &Diagnosis| {
            found.effect.is_some() && found.tags.contains(&Tag::MembersAbsent) && found.node.contains(&node.node)
        };
        node.is_arbitrator
            && node.displayed_state().is_available()
            && document.is_cluster_down()
            && document.diagnoses.iter().any(reports_it)
    };
    let (alone, others): (Vec<_>, Vec<_>) = document.now.iter().cloned().partition(is_lone_arbitrator);

    let mut groups = describe_node_groups(&others, document.end_time());
    for node in &alone {
        let text = format!("{}: an arbitrator, left alone in the primary component", node.node);
        groups.push(NodeGroup { text, is_plainly_serving: false });
    }
    groups
}

/// States the nodes' states at the time of `--until`, or returns `None` if that is not before the end of the logs.
pub(crate) fn describe_range_end(document: &Document) -> Option<String> {
    let RangeEnd { at, nodes } = document.range_end.as_ref()?;
    Some(format!("At the end of the time range ({}): {}", at.format_date_time(), summarize_nodes(nodes, Some(*at))))
}

/// Groups the nodes by state, with the worst state first, and describes each group, as in `node1, node2: Synced`.
fn describe_node_groups(nodes: &[NodeStatus], logs_end: Option<ReportTimestamp>) -> Vec<NodeGroup> {
    let mut nodes: Vec<&NodeStatus> = nodes.iter().collect();
    nodes.sort_by_key(|node| group_key(node));
    let is_watched =
        nodes.iter().any(|node| node.own_log && node.displayed_state().is_available() && node.missed_loss().is_none());

    let mut descriptions = Vec::new();
    for (index, group) in nodes.chunk_by(|left, right| is_same_group(left, right)).enumerate() {
        let Some(first) = group.first() else { continue };
        let state = match first.describe_last_sighting(logs_end) {
            Some(sighting) if !is_watched => Some(sighting),
            _ if may_be_outdated(group) => Some("Synced at the end of the logs".to_owned()),
            _ => describe_state(group, index == 0, logs_end),
        };

        if let Some(state) = state {
            let text = format!("{}: {state}{}", join_as_label(group), peer_report_remark(group));
            descriptions
                .push(NodeGroup { text, is_plainly_serving: group.iter().all(|node| node.is_plainly_serving()) });
        }
    }
    descriptions
}

/// Returns the key that orders the groups. All nodes of a group have the same one.
fn group_key(node: &NodeStatus) -> impl Ord + use<> {
    let is_unseen = !node.own_log && node.state == OperationalState::Unknown;
    (
        is_unseen,
        node.displayed_state(),
        (node.awaits_primary(), node.has_missed_end_of_wait()),
        (node.is_in_restart_loop(), node.is_member_without_service().then_some(node.because)),
        node.state.has_ended().then_some(node.serves),
        node.missed_loss().is_none(),
        node.last_state.filter(|_| is_unseen),
    )
}

/// Returns whether two nodes share a description. Failed nodes must also have failed alike and at about the same time.
fn is_same_group(left: &NodeStatus, right: &NodeStatus) -> bool {
    let apart = left.since.zip(right.since).map(|(left, right)| (left.instant() - right.instant()).abs());
    let failed_differently = apart > Some(SAME_TIME_WINDOW) || left.qualifier() != right.qualifier();
    group_key(left) == group_key(right) && !(left.state.has_failed() && failed_differently)
}

/// Returns whether all nodes of a group are Synced, but only probably still serve clients.
fn may_be_outdated(group: &[&NodeStatus]) -> bool {
    group.iter().all(|node| node.state == OperationalState::Synced && node.serves == Answer::Probably)
}

/// Names the nodes without a log in an available group whose description refers to the logs. Returns an empty string
/// for any other group.
fn peer_report_remark(group: &[&NodeStatus]) -> String {
    let without_log = Vec::from_iter(group.iter().copied().filter(|node| !node.own_log));
    let cites_logs = may_be_outdated(group) || group.iter().any(|node| node.available_state_at_log_end().is_some());
    let is_available = group.first().is_some_and(|node| node.displayed_state().is_available());

    if cites_logs && is_available && !without_log.is_empty() {
        format!(" ({} according to peers)", join_as_prose(&without_log))
    } else {
        String::new()
    }
}

/// Describes nodes that are in the same state. Only the worst group and failed nodes are shown with a time.
fn describe_state(group: &[&NodeStatus], is_worst: bool, logs_end: Option<ReportTimestamp>) -> Option<String> {
    // The weakest statement is the one that is true for the whole group.
    let latest = group.iter().max_by_key(|node| (node.available_state_at_log_end().is_some(), node.since))?;
    let first = group.iter().filter_map(|node| node.since).min();
    let apart = first.zip(latest.since).map(|(first, last)| last.instant() - first.instant());

    // "Since" the latest time is true of the whole group, but "shut down at" that time is not.
    let window = if latest.state == OperationalState::Stopped { TimeDelta::zero() } else { SAME_TIME_WINDOW };
    let agree = group.iter().all(|node| node.qualifier() == latest.qualifier()) && apart <= Some(window);
    let in_full = agree && (is_worst || latest.state.has_failed());

    let may_have_begun_earlier =
        apart.is_some_and(|apart| apart.num_seconds() > 0) || group.iter().any(|node| node.may_have_begun_earlier);
    let common = NodeStatus { may_have_begun_earlier, ..(*latest).clone() };
    Some(if in_full { common.describe(logs_end) } else { common.describe_briefly() })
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
    document.is_cluster_down()
        && !document.now.is_empty()
        && document.now.iter().all(|node| node.state == OperationalState::Stopped && !node.is_in_restart_loop())
}

/// States when and for how long no node served clients, or returns `None` if that never happened.
pub(crate) fn describe_outage(document: &Document) -> Option<String> {
    let outage = document.cluster_outage?;
    if is_cluster_shut_down(document) {
        return Some("All nodes were shut down cleanly.".to_owned());
    }

    let with_outage = document.incidents.iter().rfind(|incident| !incident.cluster_outages.is_empty());
    let count = with_outage.map_or(0, |incident| incident.cluster_outages.len());
    let wording = OutageWording::new(document, outage, count);

    // Next to the diagnosis of a later or earlier incident, a past outage would seem to be its effect.
    let shown = document.headline_incident().or(document.incidents.last());
    if let (Some(shown), Some(other)) = (shown, with_outage)
        && shown.number != other.number
        && outage.to.is_some()
    {
        let is_later =
            other.number > shown.number && !document.is_open_failure() && document.selected_incident().is_none();
        return is_later.then(|| wording.describe_as_later());
    }

    Some(match outage.to {
        Some(to) => wording.describe_ended(to),
        None => wording.describe_ongoing(),
    })
}

/// The parts of the sentences about an outage of the whole cluster.
struct OutageWording<'a> {
    document: &'a Document,
    outage: ClusterOutage,
    /// The number of outages in the latest incident that has any.
    count: usize,
    start: String,
    duration: String,
}

impl<'a> OutageWording<'a> {
    fn new(document: &'a Document, outage: ClusterOutage, count: usize) -> Self {
        let start = match document.end_time() {
            Some(end) => outage.from.format_relative_to(end),
            None => outage.from.format_date_time(),
        };
        let duration = format_duration_range(outage.seconds, outage.possible_excess());
        Self { document, outage, count, start, duration }
    }

    /// Describes an outage that followed the incident of the report.
    fn describe_as_later(&self) -> String {
        format!("Later, from {}, the whole cluster was unavailable for {}.", self.start, self.duration)
    }

    /// Describes an outage that ended at `to`.
    fn describe_ended(&self, to: ReportTimestamp) -> String {
        let Self { document, outage, count, start, duration } = self;
        let end = to.format_relative_to(outage.from);

        if *count >= MIN_OUTAGES_IN_LOOP {
            return format!("The whole cluster was unavailable at least {count} times, most recently until {end}.");
        }
        if let Some(began) = self.describe_uncertain_start() {
            return format!("{began}, and was unavailable until {end} ({duration}).");
        }
        if *count > 1 {
            return format!("The whole cluster was unavailable twice, last from {start} to {end}.");
        }

        let has_earlier = document.incidents.iter().filter(|other| !other.cluster_outages.is_empty()).count() > 1;
        let last = if has_earlier { " last" } else { "" };
        format!("The whole cluster was{last} unavailable for {duration} ({start} to {end}).")
    }

    /// Describes an outage that has not ended.
    fn describe_ongoing(&self) -> String {
        let Self { document, outage, count, start, duration } = self;
        let exception = self.describe_exception();

        if *count >= MIN_OUTAGES_IN_LOOP {
            return format!(
                "The whole cluster is unavailable. It went down at least {count} times, most recently at \
                 {start}{exception}."
            );
        }
        if let Some(began) = self.describe_uncertain_start() {
            return format!("{began}, and has been unavailable since{exception}.");
        }

        // No outage begins with a start, so the log of that node has lost the end of the server before it.
        if document.now.iter().any(|node| begins_with_start(node, outage.from)) {
            format!("The whole cluster has been unavailable since {start} or earlier{exception}.")
        } else if outage.seconds >= MIN_ONGOING_OUTAGE_SECONDS {
            format!("The whole cluster has been unavailable for at least {duration}, since {start}{exception}.")
        } else {
            format!("The whole cluster has been unavailable since {start}{exception}.")
        }
    }

    /// States the period in which the outage began, or returns `None` if its start is exact.
    fn describe_uncertain_start(&self) -> Option<String> {
        let from = self.outage.from;
        let uncertainty = TimeDelta::seconds(self.outage.uncertain_seconds?);
        let latest = ReportTimestamp::from(from.truncated_to_second() + uncertainty).format_relative_to(from);
        Some(format!("The whole cluster went down between {} and {latest}", self.start))
    }

    /// Returns the clause that names the bootstrap which may have ended the outage unnoticed, or an empty string.
    fn describe_exception(&self) -> String {
        let may_serve = |node: &&NodeStatus| node.serves != Answer::No && !node.excluded && !node.is_arbitrator;
        let doubtful = Vec::from_iter(self.document.now.iter().filter(may_serve));
        if self.outage.is_certain || doubtful.iter().any(|node| node.is_in_restart_loop()) {
            return String::new();
        }

        match &doubtful[..] {
            [] => ", unless another host was bootstrapped".to_owned(),
            [only] if !only.own_log => format!(", unless {} (no log) was bootstrapped", only.node),
            [only] => format!(", unless {} was bootstrapped after its log ends", only.node),
            several => format!(", unless one of {} was bootstrapped", join_as_prose(several)),
        }
    }
}

/// Returns whether the outage that is dated `from` seems to begin with a start of `node`.
fn begins_with_start(node: &NodeStatus, from: ReportTimestamp) -> bool {
    let is_failed_start = node.startup_failed && node.may_have_begun_earlier && node.since >= Some(from);
    let is_first_sign = (node.awaits_primary() || node.may_have_begun_earlier) && node.since == Some(from);
    is_failed_start || is_first_sign
}

/// Formats a duration that may be shorter by `uncertain_seconds`, as in `6s to 21s` or `up to 21s`.
pub(crate) fn format_duration_range(seconds: i64, uncertain_seconds: Option<i64>) -> String {
    let format = |seconds: i64| format_duration(seconds.saturating_mul(1000));
    match uncertain_seconds {
        Some(uncertain) if uncertain >= seconds => format!("up to {}", format(seconds)),
        Some(uncertain) => format!("{} to {}", format(seconds - uncertain), format(seconds)),
        None => format(seconds),
    }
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
    document.short_log_caveat().filter(|_| document.verdict == Verdict::Healthy && document.headline.node.is_none())
}

/// Formats the time span and title of a resolved diagnosis as one line.
pub(crate) fn summarize_resolved(diagnosis: &Diagnosis) -> String {
    let when = diagnosis.first_seen.map(|first| first.format_range(diagnosis.in_service_since));
    format!("{}: {}", when.unwrap_or_default(), diagnosis.title)
}

/// Says who won the last inconsistency vote in the incident of `diagnosis` and who left, or returns `None` if there was
/// no vote with a known result.
pub(crate) fn describe_vote(document: &Document, diagnosis: &Diagnosis) -> Option<String> {
    let incident = document.incident_of(diagnosis)?;
    let is_in_incident = |vote: &&Vote| incident.from <= vote.at && (incident.is_open || vote.at <= incident.to);
    let vote = document.history.votes.iter().rfind(is_in_incident)?;
    let (winners, action) = match vote.winner? {
        VoteWinner::Success => (&vote.succeeded, "applied"),
        VoteWinner::Error => (&vote.failed, "failed to apply"),
    };
    if winners.is_empty() || vote.expelled.is_empty() {
        return None;
    }
    let (winners, losers) = (format_name_list(winners), format_name_list(&vote.expelled));
    Some(format!("{winners} {action} write-set {} and outvoted {losers}.", vote.seqno))
}

/// Cites a line as `FILE:LINE`. Nobody can look up a line of a pipe, so its node is added.
pub(crate) fn cite(document: &Document, line: &Evidence) -> String {
    let place = format!("{}:{}", short_file_name(document, &line.input), line.line);
    if line.input == STDIN && line.node != UNNAMED_NODE { format!("{place} ({})", line.node) } else { place }
}

/// Returns the shortest trailing part of an input's path that distinguishes it from the other inputs, or `stdin`.
pub(crate) fn short_file_name<'a>(document: &Document, input: &'a str) -> &'a str {
    if input == STDIN {
        return "stdin";
    }

    let is_unique =
        |suffix: &&str| !document.inputs.iter().any(|other| other.name != input && other.name.ends_with(suffix));
    input.rmatch_indices('/').map(|(at, _)| &input[at + 1..]).find(is_unique).unwrap_or(input)
}

/// Returns the line that proves a fault. Of several nodes that have logged it, the one in its cause is preferred.
pub(crate) fn quoted_line(diagnosis: &Diagnosis) -> Option<&Evidence> {
    let decisive = diagnosis.evidence.iter().filter(|line| line.role == EvidenceRole::Decisive);
    decisive.min_by_key(|line| diagnosis.observer.as_ref().is_none_or(|node| !line.node.is_only(node)))
}

/// Says when a server died, which no line of its own shows. Returns `None` for any other fault.
pub(crate) fn describe_time_of_death(document: &Document, diagnosis: &Diagnosis) -> Option<String> {
    let death = document.events_of(diagnosis).find(|event| event.kind == EventKind::Kill)?;
    let noticed = document.events_of(diagnosis).filter(|event| event.is_noticed_death);
    let (at, statement) = match death.is_noticed_death {
        true => (noticed.filter_map(|event| event.until.or(event.at)).max()?, "It had happened by"),
        false => (death.at?, "It happened after"),
    };
    let time = at.format_relative_to(document.end_time().unwrap_or(at));
    diagnosis.tags.contains(&Tag::ServerDeath).then(|| format!("{statement} {time}."))
}

/// Returns the words that precede the command which shows that the fix has worked.
pub(crate) fn introduce_success_check(check: &SuccessCheck) -> String {
    let confirmation = if check.is_cause_confirmed { "The input confirms the cause. " } else { "" };
    format!("{confirmation}After the fix, expect {} on {}:", check.expected, check.on)
}

/// Returns one line that counts the inputs that were left out, or `None` if there are none. The full report names them.
pub(crate) fn left_out_note(document: &Document) -> Option<String> {
    let reasons = BTreeSet::from_iter(document.left_out.iter().map(|input| match input.reason {
        LeftOutReason::Copy => "duplicate",
        LeftOutReason::Earlier => "outdated",
        LeftOutReason::OwnReport | LeftOutReason::OtherProgram => "unrelated",
    }));
    let reasons = Vec::from_iter(reasons).join(" or ");
    match document.left_out.len() {
        0 => None,
        1 => Some(format!("1 input was left out as {reasons}.")),
        count => Some(format!("{count} inputs were left out as {reasons}.")),
    }
}

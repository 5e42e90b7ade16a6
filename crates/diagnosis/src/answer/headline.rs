//! Chooses the headline: the label, the sentence and the check that every report starts with.

use galera_rca_document::assessment::Assessment;
use galera_rca_document::data::DataAnswer;
use galera_rca_document::headline::{CheckRef, Headline, VerdictLabel};
use galera_rca_document::incident::{Incident, IncidentKind};
use galera_rca_document::node_status::{NodeStatus, StateRemark, join_as_prose};
use galera_rca_document::{CheckResult, Diagnosis, InputSummary, STATUS_FORMAT, Source, Verdict};
use galera_rca_model::cluster::arbitrator;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::tables::StartupOutcome;
use galera_rca_rules::tag::Tag;

/// Chooses the headline. That of `check` is the worst startup forecast, unless the cluster has a failure, or all nodes will
/// join and a fault is coming, such as an expiry.
pub fn choose(facts: &Assessment<'_>, is_cluster_failure: bool) -> Headline {
    let is_coming = |first: &Diagnosis| first.severity > Severity::Info && first.tags.contains(&Tag::ComingFault);
    let has_coming_fault = leading_diagnosis(facts).is_some_and(is_coming);

    let worst = facts.startup_headlines().first().filter(|_| !is_cluster_failure);
    match worst.filter(|worst| worst.outcome != StartupOutcome::Joins || !has_coming_fault) {
        Some(worst) => {
            Headline { label: worst.label(facts.verdict), text: worst.summary.clone(), ..Headline::default() }
        }
        None => without_forecast(facts),
    }
}

/// Returns whether `galera-rca verify` has ruled out the cause of a failure, and the `first` diagnosis names no other.
pub(super) fn has_refuted_cause(facts: &Assessment<'_>, first: &Diagnosis) -> bool {
    let is_ruled_out = |diagnosis: &Diagnosis| {
        diagnosis.effect.is_some()
            && diagnosis.verified.as_ref().is_some_and(|answer| answer.result == CheckResult::Refuted)
    };
    is_ruled_out(first) || (first.role == Some(Role::Symptom) && facts.diagnoses.iter().any(is_ruled_out))
}

/// Returns the first diagnosis that is no mere advice, unless all of them are only notes. If its incident is over, the root
/// of that incident takes its place.
fn leading_diagnosis<'a>(facts: &Assessment<'a>) -> Option<&'a Diagnosis> {
    let has_warning = facts.diagnoses.iter().any(|diagnosis| diagnosis.severity > Severity::Info);
    let first = facts.diagnoses.iter().find(|first| !first.is_suggestion)?;
    let root = closed_incident_of(facts, first).and_then(|incident| facts.diagnosis_with_rank(incident.root?));
    (has_warning || first.is_refuted()).then_some(root.unwrap_or(first))
}

fn closed_incident_of<'a>(facts: &Assessment<'a>, diagnosis: &Diagnosis) -> Option<&'a Incident> {
    facts.incident_of(diagnosis).filter(|incident| !incident.is_open && diagnosis.is_resolved())
}

/// Chooses the headline that is about the cluster. During a failure, `check` begins with it too.
///
/// One order decides: an open failure, a member that is out of service, and then the first diagnosis, whose rank puts
/// open warnings before coming faults, and those before faults that are over. Without any of these, it is the selected
/// incident, the result of a comparison, the state of a node, a server without Galera, or the reason why nothing was
/// found. Unless there is a failure, it also names a node that takes writes alone after a bootstrap, because no log
/// shows whether that is intended.
fn without_forecast(facts: &Assessment<'_>) -> Headline {
    let mut headline = about_main_subject(facts);

    let lone = facts.now.iter().find(|node| node.remark == Some(StateRemark::AloneAfterBootstrap));
    let is_about_present = facts.verdict != Verdict::Failure && facts.range_end.is_none();
    if let Some(NodeStatus { node, .. }) = lone.filter(|_| is_about_present) {
        let remark = format!("{node} is the only member of a cluster that it has bootstrapped");
        let has_no_subject = headline.diagnosis.is_none() && headline.node.is_none();
        headline.text = match headline.label {
            VerdictLabel::Healthy | VerdictLabel::Info if has_no_subject && facts.ignored == 0 => {
                format!("{}, but {remark}", describe_absence_of_faults(facts))
            }
            _ => format!("{}; {remark}", headline.text),
        };
    }
    headline
}

fn about_main_subject(facts: &Assessment<'_>) -> Headline {
    let plain = |label, text| Headline { label, text, ..Headline::default() };
    let label = verdict_label(facts);
    let first = leading_diagnosis(facts);
    if facts.verdict == Verdict::Warning
        && let Some(headline) = about_absence(facts, first)
    {
        return headline;
    }

    if let Some(incident) = facts.selected_incident().filter(|incident| is_caused_by_action(incident)) {
        return plain(VerdictLabel::Recovered, incident.title.clone());
    }
    if let Some(first) = first {
        let title = describe_diagnosis(facts, first);
        let text = if facts.leads_with_incidents() {
            let count = facts.incidents.len() - facts.count_incidents(IncidentKind::Planned);
            format!("{count} incidents, and no failure is open. The latest failure: {title}")
        } else if label == VerdictLabel::Failure && has_refuted_cause(facts, first) {
            format!("{title}; the cause is gone or unknown")
        } else {
            title
        };
        return about_diagnosis(label, text, first);
    }
    if let Some(incident) = facts.selected_incident() {
        return plain(if incident.is_open { label } else { VerdictLabel::Recovered }, incident.title.clone());
    }
    if let Some(comparison) = facts.comparison.filter(|_| facts.ignored == 0) {
        return plain(label, comparison.headline());
    }
    if facts.is_harmless_excerpt() {
        let text = "The known messages in these lines are harmless, but the lines do not show the state of the node";
        return plain(label, text.to_owned());
    }
    if let Some(node) = node_needing_attention(facts).filter(|node| !facts.cluster.is_without_galera(node)) {
        return about_node(facts, if node.is_healthy() { VerdictLabel::Stopped } else { label }, node);
    }
    if let Some(node) = facts.now.iter().find(|node| facts.cluster.is_without_galera(node)) {
        let text =
            format!("The log of {} is not from a Galera node, so the state of its group was not assessed", node.node);
        let has_problem = matches!(facts.verdict, Verdict::Warning | Verdict::Failure);
        return plain(if has_problem { label } else { VerdictLabel::NoGalera }, text);
    }
    let unproven = facts.nodes_with_unproven_liveness();
    let next_check = unproven.first().filter(|_| label == VerdictLabel::Info).and_then(|node| state_check(node));
    Headline { next_check, ..plain(label, empty_report_headline(facts)) }
}

/// Returns the headline for members that are out of service without a failure, if there are such. The `first` diagnosis
/// stays on the screen if it may matter for their return, or if the whole cluster was shut down after it.
fn about_absence(facts: &Assessment<'_>, first: Option<&Diagnosis>) -> Option<Headline> {
    let absent = facts.members_out_of_service();
    let is_past = first.is_some_and(Diagnosis::is_resolved);
    let unknown = || facts.now.iter().find(|node| is_past && has_unknown_state(facts, node));
    let node = absent.iter().copied().min_by_key(|node| (!node.own_log, node.state, node.since)).or_else(unknown)?;

    let label = match node.state {
        _ if absent.is_empty() => VerdictLabel::Unknown,
        _ if absent.iter().all(|node| node.has_left_in_order()) => VerdictLabel::Stopped,
        _ => VerdictLabel::Warning,
    };
    let is_in_open_incident = |first: &Diagnosis| facts.incident_of(first).is_some_and(|own| own.is_open);
    let is_current = |first: &&Diagnosis| !is_past || is_in_open_incident(first) || facts.has_every_node_left();
    let Some(first) = first.filter(is_current) else {
        // Errors that no rule knows, and hidden faults, have headlines of their own.
        return first.map(|_| about_node(facts, label, node));
    };

    let title = describe_diagnosis(facts, first);
    let text = if facts.has_every_node_left() {
        format!("All nodes were shut down. Also found: {title}")
    } else if !is_past && node.is_in_transition() && first.node.contains(&node.node) {
        title
    } else {
        format!("{}. Also found: {title}", describe_absence(node, &absent))
    };
    Some(about_diagnosis(label, text, first))
}

fn about_diagnosis(label: VerdictLabel, text: String, diagnosis: &Diagnosis) -> Headline {
    let next_check = diagnosis.next_check_index().map(|index| CheckRef::Diagnosis { index });
    Headline { label, text, diagnosis: Some(diagnosis.rank), node: None, next_check }
}

fn about_node(facts: &Assessment<'_>, label: VerdictLabel, node: &NodeStatus) -> Headline {
    let text = describe_unexplained_state(facts, node);
    Headline { label, text, diagnosis: None, node: Some(node.node.clone()), next_check: state_check(node) }
}

fn verdict_label(facts: &Assessment<'_>) -> VerdictLabel {
    let first = facts.diagnoses.iter().find(|first| !first.is_suggestion);
    match facts.verdict {
        Verdict::Failure => VerdictLabel::Failure,
        _ if first.is_some_and(Diagnosis::is_refuted) => VerdictLabel::Refuted,
        Verdict::Warning if first.is_some_and(Diagnosis::is_resolved) && !facts.has_unknown_errors() => {
            VerdictLabel::Recovered
        }
        Verdict::Warning if facts.recovered && first.is_none_or(Diagnosis::is_resolved) => VerdictLabel::Recovered,
        Verdict::Warning => VerdictLabel::Warning,
        Verdict::Healthy => VerdictLabel::Healthy,
        // This is how the log of every running server ends, so it must not look like a problem.
        Verdict::Unknown if has_only_unproven_liveness(facts) => VerdictLabel::Info,
        Verdict::Unknown => VerdictLabel::Unknown,
    }
}

/// Returns whether an incident is over, and no diagnosis says what a person did to cause its worst effect.
fn is_caused_by_action(incident: &Incident) -> bool {
    !incident.is_open && incident.root.is_none() && incident.cause.is_some()
}

/// Returns the title of the `first` diagnosis, after that of an action which is the root of its incident. Also mentions any
/// loss of data in that incident.
fn describe_diagnosis(facts: &Assessment<'_>, first: &Diagnosis) -> String {
    let latest = facts.incidents.last().filter(|last| facts.leads_with_incidents() && is_caused_by_action(last));
    let own = closed_incident_of(facts, first).filter(|own| is_caused_by_action(own) && !facts.has_every_node_left());
    let loss = describe_loss(facts, first);
    match (latest, own) {
        (Some(latest), _) => format!("{}{loss}", latest.title),
        (None, Some(own)) => format!("{}{loss}. Also found: {}", own.title, first.title),
        (None, None) => format!("{}{loss}", first.title),
    }
}

/// Returns the end of a headline if the incident of `first` has lost data, and `first` is not about that loss.
fn describe_loss(facts: &Assessment<'_>, first: &Diagnosis) -> &'static str {
    let statements = facts.data.map(|data| data.about(facts.leading_incident(Some(first)))).unwrap_or_default();
    let Some(loss) = statements.into_iter().find(|statement| statement.is_loss_of_transactions()) else { return "" };
    let Some(line) = loss.evidence.last() else { return "" };

    let is_cited = first.evidence.iter().any(|cited| cited.input == line.input && cited.line == line.line);
    // A doubt about the overwritten data of another node would read as a consequence of this fault.
    let is_elsewhere = !loss.nodes.is_empty() && loss.nodes.iter().all(|node| !first.node.contains(node));
    let is_unrelated = is_elsewhere && first.source == Source::Check && first.effect.is_some();
    match loss.answer {
        _ if is_cited => "",
        DataAnswer::Lost => "; transactions were lost",
        _ if is_unrelated => "",
        _ => "; transactions may be lost",
    }
}

/// Says in which state `node` is, and with it the other `absent` members in that state.
fn describe_absence(node: &NodeStatus, absent: &[&NodeStatus]) -> String {
    let state = node.describe_briefly();
    let mut alike = Vec::from_iter(absent.iter().copied().filter(|other| other.describe_briefly() == state));
    if alike.is_empty() {
        alike.push(node);
    }

    let (names, is_single) = (join_as_prose(&alike), alike.len() == 1);
    match node.state {
        OperationalState::Stopped => format!("{names} {} shut down", if is_single { "was" } else { "were" }),
        _ if node.has_left_in_order() => format!("{names} left the cluster"),
        _ if absent.is_empty() => format!("The state of {names} is unknown"),
        _ => format!("{names} {} {state}", if is_single { "is" } else { "are" }),
    }
}

/// Returns whether a node has a log, but nothing shows its state at the end of that log.
fn has_unknown_state(facts: &Assessment<'_>, node: &NodeStatus) -> bool {
    let is_unknown = node.state == OperationalState::Unknown && node.available_state_at_log_end().is_none();
    node.own_log && is_unknown && !node.excluded && facts.describes_present()
}

fn state_check(node: &NodeStatus) -> Option<CheckRef> {
    (!node.run.is_empty()).then(|| CheckRef::NodeState { node: node.node.clone() })
}

/// Returns the node to report on when no fault was found: the one in the worst state, and among those the earliest.
/// Returns `None` if there is a fault or no node stands out.
fn node_needing_attention<'a>(facts: &Assessment<'a>) -> Option<&'a NodeStatus> {
    let needs_attention = |node: &&NodeStatus| match facts.verdict {
        Verdict::Healthy | Verdict::Unknown if node.is_healthy() => {
            let is_data_node = !node.excluded && node.node != arbitrator::DEFAULT_NAME;
            (node.own_log || (is_data_node && facts.verdict == Verdict::Healthy))
                && matches!(node.state, OperationalState::Stopped | OperationalState::Disconnected)
                && (facts.verdict == Verdict::Healthy || has_only_unproven_liveness(facts))
        }
        Verdict::Unknown => facts.is_fully_read() && node.available_state_at_log_end().is_none(),
        Verdict::Healthy | Verdict::Warning | Verdict::Failure => false,
    };
    facts.now.iter().filter(needs_attention).min_by_key(|node| (node.is_healthy(), node.state, node.since))
}

/// Returns whether the verdict is unknown only because a log cannot prove that its server is still running.
fn has_only_unproven_liveness(facts: &Assessment<'_>) -> bool {
    let is_fine = |node: &NodeStatus| node.is_healthy() || node.available_state_at_log_end().is_some();
    facts.verdict == Verdict::Unknown
        && facts.is_fully_read()
        && !facts.coverage.is_incomplete
        && !facts.coverage.has_unused_evidence
        && facts.now.iter().all(is_fine)
        && !facts.nodes_with_unproven_liveness().is_empty()
}

/// Says that nothing was diagnosed. That does not mean that the logs have no errors, because some are harmless.
fn describe_absence_of_faults(facts: &Assessment<'_>) -> &'static str {
    match facts.verdict {
        Verdict::Warning => "No new errors found",
        _ if facts.coverage.has_error_lines => "No fault found",
        _ => "No errors found",
    }
}

/// Describes in one sentence the state of a node that no fault explains.
fn describe_unexplained_state(facts: &Assessment<'_>, node: &NodeStatus) -> String {
    let no_errors = describe_absence_of_faults(facts);
    let (name, description) = (&node.node, node.describe(facts.end_time()));
    match node.state {
        OperationalState::Stopped if facts.is_cluster_stopped() => {
            format!("{no_errors}; all nodes were shut down cleanly")
        }
        OperationalState::Stopped => format!("{no_errors}; {name} was {description}"),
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
        _ if node.is_healthy() => format!("{no_errors}; {name} has been {description}"),
        _ if facts.ignored > 0 => format!("{name} has been {description}; the cause may be hidden by --ignore"),
        _ => format!("{name} has been {description}, but the logs do not show why"),
    }
}

/// Returns the headline of a report that has no diagnosis to show.
fn empty_report_headline(facts: &Assessment<'_>) -> String {
    match facts.verdict {
        Verdict::Unknown if facts.coverage.is_outside_window => {
            let end = facts.end_time().map(|end| format!("; they end at {}", end.format_date_time()));
            format!("The logs have no lines in the selected time range{}", end.unwrap_or_default())
        }
        Verdict::Unknown if has_only_unproven_liveness(facts) => no_problems_headline(facts),
        Verdict::Unknown if facts.is_fully_read() => "There is not enough data to assess the cluster".to_owned(),
        Verdict::Unknown => "Cannot assess the cluster because some input could not be read".to_owned(),
        Verdict::Healthy => no_problems_headline(facts),
        Verdict::Warning if facts.has_unknown_errors() => "The logs contain errors that no rule recognizes".to_owned(),
        Verdict::Warning | Verdict::Failure => {
            "All problems found are below --min-severity and are not shown".to_owned()
        }
    }
}

/// States that no problems were found, and which nodes were synced at the end of their logs.
fn no_problems_headline(facts: &Assessment<'_>) -> String {
    if facts.ignored > 0 {
        return "No problems found, other than those excluded by --ignore".to_owned();
    }
    let is_snapshot = |input: &InputSummary| input.format == STATUS_FORMAT;
    if facts.inputs.iter().all(is_snapshot) {
        return "No problems found in the status snapshots".to_owned();
    }
    if facts.cluster.nodes.is_empty() {
        return "No problems found in these files".to_owned();
    }
    let is_synced = |node: &&NodeStatus| node.own_log && node.displayed_state() == OperationalState::Synced;
    let synced: Vec<&NodeStatus> = facts.now.iter().filter(is_synced).collect();
    let departed = facts.departed_members();
    match synced.len() {
        1.. if !departed.is_empty() => {
            format!("{}, but {} left the cluster", describe_absence_of_faults(facts), join_as_prose(&departed))
        }
        0 => "No problems found in these logs".to_owned(),
        1 => format!("No problems found; {} was Synced at the end of the log", join_as_prose(&synced)),
        _ => format!("No problems found; {} were Synced at the end of the logs", join_as_prose(&synced)),
    }
}

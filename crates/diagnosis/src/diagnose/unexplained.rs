//! Reports the effects that no finding explains, so that an outage without an error line is still a failure.

use galera_rca_document::node_status::{Answer, NodeStatus};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Effect, InputSummary, Source};
use galera_rca_model::cluster::data_history::{DataAnswer, NodeData, Reason};
use galera_rca_model::cluster::incidents::IncidentId;
use galera_rca_model::cluster::replaced_data::OlderData;
use galera_rca_model::cluster::retries::RetriedTransfer;
use galera_rca_model::cluster::transfers::TransferFacts;
use galera_rca_model::cluster::{Basis, ClusterModel, Moment, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::describe_progress;
use galera_rca_rules::schema::{Role, Severity};

use super::effect::ClusterEffects;
use super::outage::Failures;
use crate::check::CheckFinding;
use crate::group::faults::Fault;
use crate::situation::Situation;
use crate::write::coverage::describe_lost_tail;
use crate::write::history::log_position;
use crate::write::quorum::with_loss_of;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_model::platform::{container_platforms, detect_platform};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

/// The highest confidence of a diagnosis that reports only an effect, because its real cause is not in the evidence. It
/// does not apply to members that were shut down cleanly.
pub(crate) const UNEXPLAINED_CONFIDENCE: f64 = 0.7;

/// Says why a member is still a failure after `galera-rca verify` has ruled out the cause in the logs.
const REFUTED_CAUSE: &str = "The cause in the logs was ruled out, but only a successful start would prove a repair.";

/// A failing member, and its state as reports show it.
#[derive(Clone, Copy)]
struct FailingMember<'a> {
    node: &'a NodeHistory<'a>,
    status: &'a NodeStatus,
}

/// Returns a fault for an outage of the whole cluster, and for each group of failing members in the same state, unless
/// one of `faults` explains it. `situation` supplies the states of the nodes.
pub(super) fn faults<'a>(effects: &ClusterEffects<'a>, faults: &[Fault<'_>], situation: &Situation) -> Vec<Fault<'a>> {
    let (failures, refuted) = Failures::partition(faults);
    let members = failing_members(&refuted, effects, situation);

    let is_cluster_reported = effects.last_of_down_cluster.is_some() && !failures.reach(Effect::ClusterDown);

    let mut result = Vec::new();
    if is_cluster_reported {
        result.extend(cluster_outage_fault(&members, &failures, effects));
    }
    result.extend(replaced_data_faults(&failures, effects, situation));
    result.extend(members.iter().filter_map(|member| masked_unit_fault(*member, effects)));
    result.extend(retried_transfer_faults(&failures, effects, situation));
    result.extend(differing_data_fault(&failures, effects, situation));
    if !is_cluster_reported {
        let groups = group_unexplained_members(&members, &failures, effects);
        result.extend(member_outage_faults(&groups, &refuted, effects, situation));
    }
    result
}

/// Returns the members whose absence is a failure, and those that one of the `refuted` faults has kept out.
fn failing_members<'a>(
    refuted: &Failures<'_, '_>,
    effects: &'a ClusterEffects<'a>,
    situation: &'a Situation,
) -> Vec<FailingMember<'a>> {
    let mut members = Vec::new();
    for status in &situation.now {
        // Only a return to service ends an outage, whatever has become of its cause.
        let has_refuted_cause = refuted.keep_out(&status.node);
        let nodes = if has_refuted_cause { &effects.nodes } else { &effects.failing };
        members.extend(nodes.get(&status.node).map(|node| FailingMember { node, status }));
    }
    members
}

/// Returns the state that `situation` reports for `node`.
fn status_of<'d>(situation: &'d Situation, node: &NodeId) -> Option<&'d NodeStatus> {
    situation.now.iter().find(|status| status.node == *node)
}

/// Returns the fault for the outage of the whole cluster. It reports the unnoticed deaths for which none of `failures`
/// blames the node, or else only the outage.
fn cluster_outage_fault<'a>(
    members: &[FailingMember<'_>],
    failures: &Failures<'_, '_>,
    effects: &ClusterEffects<'a>,
) -> Option<Fault<'a>> {
    let mut dead = members.to_vec();
    dead.retain(|member| has_died_unnoticed(member.node) && !failures.are_on(&member.status.node));

    let check =
        if dead.is_empty() { describe_cluster_outage(members, effects) } else { describe_deaths(&dead, effects.model) };
    to_fault(check, Effect::ClusterDown, members, effects)
}

/// Returns a fault for each node that is out of service and whose data has been replaced by older data.
fn replaced_data_faults<'a>(
    failures: &Failures<'_, '_>,
    effects: &ClusterEffects<'a>,
    situation: &Situation,
) -> Vec<Fault<'a>> {
    let mut faults = Vec::new();
    for node in effects.model.nodes() {
        let Some(status) = status_of(situation, &node.id()) else { continue };

        // In logs alone, a server that is stopped or has only begun to wait is not failing, but it must not be
        // bootstrapped.
        let is_out = status.state == OperationalState::Stopped || (status.awaits_primary() && !failures.is_empty());
        if effects.failing.contains_key(&status.node) || (is_out && !effects.without.contains(&status.node)) {
            faults.extend(replaced_data(FailingMember { node, status }, effects));
        }
    }
    faults
}

/// Returns a fault if the systemd unit of a member is masked.
fn masked_unit_fault<'a>(member: FailingMember<'_>, effects: &ClusterEffects<'a>) -> Option<Fault<'a>> {
    let (unit, observation) = member.node.live.unit.filter(|(unit, _)| unit.is_masked)?;

    let mut check = CheckFinding::new("member-unit-masked", member.node.name).with_text("unit", &unit.name);
    if let Some(line) = &observation.citation {
        check = check.with_evidence(&line.input, line.line, &line.text);
    }
    to_fault(check, Effect::MemberOut, &[member], effects)
}

/// Returns a fault for each joiner that repeats its state transfer, unless one of `failures` keeps it out.
fn retried_transfer_faults<'a>(
    failures: &Failures<'_, '_>,
    effects: &ClusterEffects<'a>,
    situation: &Situation,
) -> Vec<Fault<'a>> {
    let mut faults = Vec::new();
    for retry in effects.model.retried_transfers() {
        let Some(status) = status_of(situation, &retry.joiner.id()) else { continue };
        if failures.keep_out(&status.node) {
            continue;
        }

        let joiner = [FailingMember { node: retry.joiner, status }];
        let check = describe_retry(&retry, &joiner, effects.model);
        faults.extend(to_fault(check, Effect::MemberOut, &joiner, effects));
    }
    faults
}

/// Returns a fault for the members whose rows may differ, unless one of `failures` already puts data at risk.
fn differing_data_fault<'a>(
    failures: &Failures<'_, '_>,
    effects: &ClusterEffects<'a>,
    situation: &Situation,
) -> Option<Fault<'a>> {
    if failures.reach(Effect::DataAtRisk) {
        return None;
    }

    let differing = members_that_may_differ(effects.model, situation);
    let check = finding_for("members-may-differ", &differing, effects.model).with_text("node", list_names(&differing));
    to_fault(check, Effect::DataAtRisk, &differing, effects)
}

/// Groups the members by their state, without those that a masked unit or one of `failures` explains.
fn group_unexplained_members<'m>(
    members: &[FailingMember<'m>],
    failures: &Failures<'_, '_>,
    effects: &ClusterEffects<'_>,
) -> Vec<Vec<FailingMember<'m>>> {
    let mut groups: Vec<Vec<FailingMember<'m>>> = Vec::new();
    for &member in members {
        let is_masked = member.node.live.unit.is_some_and(|(unit, _)| unit.is_masked);
        if is_masked || failures.account_for(member.node, member.status.state, effects) {
            continue;
        }

        match groups.iter_mut().find(|group| group[0].node.present_state() == member.node.present_state()) {
            Some(group) => group.push(member),
            None => groups.push(vec![member]),
        }
    }
    groups
}

/// Returns a fault for each group of members that are out of service without a known cause.
fn member_outage_faults<'a>(
    groups: &[Vec<FailingMember<'_>>],
    refuted: &Failures<'_, '_>,
    effects: &ClusterEffects<'a>,
    situation: &Situation,
) -> Vec<Fault<'a>> {
    let is_any_own_log = groups.iter().flatten().any(|member| member.node.log.is_some());

    let mut faults = Vec::new();
    for group in groups {
        let has_refuted_cause =
            group.iter().any(|member| refuted.account_for(member.node, member.status.state, effects));
        // To a node that was cut off, its peers are unreachable. That is no second failure.
        if has_refuted_cause && is_any_own_log && group.iter().all(|member| is_only_unreachable(member.node)) {
            continue;
        }

        if !has_refuted_cause && group.iter().all(|member| has_died_unnoticed(member.node)) {
            faults.extend(unnoticed_death_fault(group, effects));
            continue;
        }

        let unexplained = if has_refuted_cause { REFUTED_CAUSE } else { describe_missing_cause(group) };
        let is_running = |node: &NodeHistory<'_>| node.present_state().is_some_and(|state| !state.has_ended());
        let is_observed = effects.model.nodes().any(|node| node.log.is_some() && is_running(node));
        let check = finding_for("member-out-of-service", group, effects.model)
            .with_text("node", list_names(group))
            .with_text("state", describe_state(group, is_observed, InputSummary::latest_time(&situation.inputs)))
            .with_text("unexplained", unexplained);
        faults.extend(to_fault(check, Effect::MemberOut, group, effects));
    }
    faults
}

/// Returns whether a node has no log, and is unreachable according to its peers.
fn is_only_unreachable(node: &NodeHistory<'_>) -> bool {
    node.log.is_none() && node.present_state() == Some(OperationalState::Unreachable)
}

/// Returns the fault for single members whose deaths no log shows.
fn unnoticed_death_fault<'a>(dead: &[FailingMember<'_>], effects: &ClusterEffects<'a>) -> Option<Fault<'a>> {
    let mut fault = to_fault(describe_deaths(dead, effects.model), Effect::MemberOut, dead, effects)?;
    // Only the outage of the whole cluster is critical.
    fault.root.severity = Severity::Error;
    Some(fault)
}

/// Lists the names of `members` in prose.
fn list_names(members: &[FailingMember<'_>]) -> String {
    format_name_list(&Vec::from_iter(members.iter().map(|member| member.node.name)))
}

/// Returns a fault if the data of a member is older than its last shutdown or view. No server logs an error for that.
fn replaced_data<'a>(member: FailingMember<'_>, effects: &ClusterEffects<'a>) -> Option<Fault<'a>> {
    let check = describe_replaced_data(member.node, effects.model)?;

    let mut fault = to_fault(check, Effect::MemberOut, &[member], effects)?;
    fault.root.role = Some(Role::Cause);
    fault.root.scope.is_on_stopped_nodes = false;
    Some(fault)
}

/// Creates the finding about the first sign that the data of a node is older than its log, if there is one.
fn describe_replaced_data(node: &NodeHistory<'_>, model: &ClusterModel<'_>) -> Option<CheckFinding> {
    let cite = |check: CheckFinding, line: Moment, text: &str| {
        let place = log_position(&model.logs()[line.log], line.position);
        check.with_evidence(&place.input, place.line, text)
    };

    if let Some(OlderData { shutdown, seqno }) = model.older_data(node) {
        let mut check =
            CheckFinding::new("data-older-than-shutdown", node.name).with_text("shutdown", shutdown.gtid.seqno);
        if let Some(seqno) = seqno {
            check = check.with_text("position", format!("at seqno {seqno}"));
        }
        return Some(cite(check, shutdown.line, "state CLOSED"));
    }

    if let Some((highest, last)) = model.decreased_position(node) {
        let check = CheckFinding::new("recovered-position-decreased", node.name)
            .with_text("highest", highest)
            .with_text("seqno", last.gtid.seqno);
        return Some(cite(check, last.line, "position at startup"));
    }

    let later_view = model.view_after_saved_one(node)?;
    Some(cite(CheckFinding::new("saved-view-outdated", node.name), later_view, "later primary view"))
}

/// Returns the nodes that are in service although the history of the data says that their rows may differ.
fn members_that_may_differ<'a>(model: &'a ClusterModel<'a>, situation: &'a Situation) -> Vec<FailingMember<'a>> {
    let mut members = Vec::new();
    for (cluster, history) in model.data_histories() {
        let is_unverified = |data: &&NodeData| {
            history.risk(data) == Some(DataAnswer::MayDiffer)
                && data.divergence().is_some_and(|known| known.reason == Reason::NoPosition)
        };
        for data in history.nodes.iter().filter(is_unverified) {
            let status = status_of(situation, &NodeId::new(&data.name));
            members.extend(
                model.node(*cluster, &data.name).zip(status).map(|(node, status)| FailingMember { node, status }),
            );
        }
    }
    members
}

/// Creates the finding about a `joiner` that receives a second state transfer.
fn describe_retry(retry: &RetriedTransfer<'_>, joiner: &[FailingMember<'_>], model: &ClusterModel<'_>) -> CheckFinding {
    let donor = retry.running.donor.unwrap_or("its donor");
    let mut check = finding_for("transfer-retried", joiner, model).with_text("donor", donor);
    if let Some(restart) = retry.restart.report_time(model.logs()) {
        check = check.with_text("restart", ReportTimestamp::from(restart).format_time());
    }
    if retry.failed.len() > 1 {
        check = check.with_text("times", format!("{} times", retry.failed.len()));
    }

    let first = retry.failed.first();
    if let Some(error) = first.and_then(|first| model.first_transfer_error(first, &TransferFacts::new(first))) {
        check = check.with_text("error", String::from_utf8_lossy(message_of(&error.line.text)));
    }

    let progress = model.transfer_sizes(retry.joiner).as_ref().and_then(describe_progress);
    let progress = progress.as_deref().unwrap_or("The logs do not show how far that transfer is.");
    if retry.has_outlasted_failures {
        return check
            .with_text("progress", format!("This start has already run longer than each failed one. {progress}"));
    }
    check.with_text("progress", progress)
}

/// Returns a log line without its timestamp and level.
fn message_of(line: &[u8]) -> &[u8] {
    parse_line_prefix(line).map_or(line, |prefix| prefix.message)
}

/// Returns whether a node's own log ends while it is in service, and only live evidence shows that its server is gone.
fn has_died_unnoticed(node: &NodeHistory<'_>) -> bool {
    let [.., logged, observed] = &node.intervals[..] else { return false };
    (logged.basis == Basis::OwnLog || node.final_lost_tail().is_some())
        && logged.state.is_available()
        && observed.state == OperationalState::Down
}

/// Creates the finding that no node is in service. It first cites the node that left last, if that is known.
fn describe_cluster_outage(members: &[FailingMember<'_>], effects: &ClusterEffects<'_>) -> CheckFinding {
    let mut check = finding_for("cluster-out-of-service", members, effects.model);
    if effects.model.service_of_cluster(ClusterId::MAIN) != Answer::No {
        check = check.with_text("down", "probably down").with_text("in_service", "known to be in service");
    } else if effects.last_of_down_cluster.and_then(NodeHistory::open_outage).is_some_and(|outage| outage.is_planned) {
        check = check.with_text("down", "down after a clean shutdown");
    }

    // An outage begins with a start if the log has lost the end of the server before.
    let Some(last) = effects.last_of_down_cluster.filter(|node| node.departure() != Some(OperationalState::Joining))
    else {
        return check;
    };
    let mut last_first = members.to_vec();
    last_first.sort_by_key(|member| member.node.name != last.name);
    check.evidence = finding_for(check.check_id, &last_first, effects.model).evidence;
    check.with_text("last", last.name)
}

/// Creates the finding about deaths that no log shows.
fn describe_deaths(dead: &[FailingMember<'_>], model: &ClusterModel<'_>) -> CheckFinding {
    let mut sentences = Vec::from_iter(dead.iter().filter_map(|member| describe_lost_tail(model, member.node)));
    let has_booted = |member: &FailingMember<'_>| {
        model.log_of(member.node).and_then(|log| log.processes.last()).is_some_and(|last| last.is_followed_by_boot())
    };
    let cause = match dead {
        _ if !dead.iter().all(has_booted) => "The likely cause is a kill or a power failure.",
        [_] => "The journal continues with a new boot, so the host went down.",
        _ => "The journals continue with a new boot, so the hosts went down.",
    };
    sentences.push(cause.to_owned());

    finding_for("member-died-unnoticed", dead, model)
        .with_text("node", list_names(dead))
        .with_text("circumstances", sentences.join(" "))
}

fn incident_of(member: FailingMember<'_>, effects: &ClusterEffects<'_>) -> Option<IncidentId> {
    effects.incidents.of_outage(member.node, member.node.open_outage()?)
}

/// Creates a finding about `members` that cites the line that proves the state of each.
fn finding_for(check_id: &'static str, members: &[FailingMember<'_>], model: &ClusterModel<'_>) -> CheckFinding {
    let mut check = CheckFinding::for_nodes(check_id, &Vec::from_iter(members.iter().map(|member| member.node.name)));
    for member in members {
        // An observation shows only that the server is down, whereas its log shows since when and why.
        let logged = member.node.intervals.iter().rfind(|interval| interval.basis != Basis::Live);
        if let Some(end) = logged.filter(|interval| interval.state.has_ended()) {
            let place = log_position(&model.logs()[end.start.log], end.start.position);
            check = check.with_evidence(&place.input, place.line, end.reason.as_ref());
        } else if let Some(line) = member.node.live.present.and_then(|observation| observation.citation.as_ref()) {
            check = check.with_evidence(&line.input, line.line, &line.text);
        } else if let Some(proof) = &member.status.proof {
            check = check.with_evidence(&proof.place.input, proof.place.line, &proof.text);
        }
    }
    check
}

fn to_fault<'a>(
    mut check: CheckFinding,
    effect: Effect,
    members: &[FailingMember<'_>],
    effects: &ClusterEffects<'a>,
) -> Option<Fault<'a>> {
    let own_platform = effects.model.log_of(members.first()?.node).map(detect_platform);
    let peer_platform = || Some(detect_platform(effects.model.logs().first()?).without_target());
    check.platform = own_platform.or_else(peer_platform).unwrap_or_default();
    let containers = Vec::from_iter(effects.model.nodes().filter_map(|node| Some((node.name, node.live.container?))));
    check.containers = container_platforms(effects.model.logs(), &containers, Default::default());

    let mut finding = crate::check::to_finding(check, Source::Model)?;
    finding.role = Some(Role::Symptom);

    let is_unproven = effect == Effect::ClusterDown && effects.model.service_of_cluster(ClusterId::MAIN) != Answer::No;
    finding.scope.is_on_stopped_nodes = members.iter().all(|member| member.status.state == OperationalState::Stopped);
    if is_unproven || !finding.scope.is_on_stopped_nodes {
        finding.observed.confidence = finding.observed.confidence.min(UNEXPLAINED_CONFIDENCE);
    }

    let starts = members.iter().filter_map(|member| member.node.current()).map(|current| current.start.at);
    let began = starts.min().flatten();
    finding.observed.first_seen = members.iter().filter_map(|member| member.status.since).min();
    finding.observed.last_seen = members.iter().filter_map(|member| member.status.since).max();
    (finding.observed.began, finding.observed.latest) = (began, began.zip(began));

    finding.scope.incident = members.iter().filter_map(|member| incident_of(*member, effects)).max();
    finding.scope.nodes_out = members.iter().map(|member| member.status.node.clone()).collect();
    let finding = with_loss_of(finding, effects.model, members.first()?.node);
    Some(Fault { effect: Some(effect), ..Fault::new(finding) })
}

/// Describes the common state of a group as the predicate of a sentence, such as `are still unreachable`.
/// `is_observed` is false if every server whose log is in the input has stopped.
fn describe_state(group: &[FailingMember<'_>], is_observed: bool, logs_end: Option<ReportTimestamp>) -> String {
    let (FailingMember { node, status }, verb) = (group[0], if group.len() == 1 { "is" } else { "are" });
    match node.present_state() {
        Some(OperationalState::Unreachable) if is_observed => format!("{verb} still unreachable"),
        Some(OperationalState::Unreachable) => "had not returned when the log ended".to_owned(),
        Some(OperationalState::Joining) => format!("{verb} stuck joining the cluster"),
        Some(OperationalState::Stopped) => format!("{verb} down after a clean shutdown"),
        Some(state) if !state.is_available() && group.len() == 1 && status.since.is_some() => {
            format!("has been {}", status.describe(logs_end))
        }
        _ => format!("{verb} {}", status.describe_briefly()),
    }
}

/// Returns a sentence that says why there is no cause to report.
fn describe_missing_cause(group: &[FailingMember<'_>]) -> &'static str {
    let lacks_logs = group.iter().all(|member| member.node.log.is_none());
    if lacks_logs && group[0].status.state == OperationalState::Disconnected {
        "The other members saw an orderly departure, as in a shutdown, and no return."
    } else if lacks_logs {
        "Only other members have a log in the input, so the cause is uncertain."
    } else if group[0].status.state == OperationalState::Stopped {
        "The server has logged no later start."
    } else if group.iter().any(|member| has_died_unnoticed(member.node)) {
        "The logs show no error that explains this."
    } else {
        "The logs do not show why."
    }
}

//! Checks the state of the Pacemaker resource that `collect` has saved: why Pacemaker does not run a server, and what
//! will keep it from restarting one.

use std::collections::BTreeMap;

use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::platform::detect_platform;
use galera_rca_node::container::DescriptionLine;
use galera_rca_node::supervision::{Hold, PacemakerResource, Supervision};
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::prose::format_name_list;

use super::CheckFinding;

/// A start with an SST takes at least this long, even without any data.
const MIN_SST_SECONDS: u64 = 10;

/// A node whose host has a Pacemaker resource.
#[derive(Clone, Copy)]
struct Member<'a> {
    node: &'a NodeHistory<'a>,
    supervision: &'a Supervision,
    resource: &'a PacemakerResource,
}

/// Returns the findings about the resource on all nodes.
pub(super) fn findings(model: &ClusterModel<'_>) -> Vec<CheckFinding> {
    let mut held_members: BTreeMap<(&'static str, Hold), Vec<Member<'_>>> = BTreeMap::new();
    let mut findings = Vec::new();
    for node in model.nodes() {
        let Some(supervision) = node.live.supervision else {
            findings.extend(unlogged_failed_start(model, node).or_else(|| hold_of_uncollected_node(model, node)));
            continue;
        };
        let Some(resource) = &supervision.pacemaker else { continue };
        let member = Member { node, supervision, resource };

        let check_id =
            if node.live.is_not_running() { "pacemaker-keeps-server-stopped" } else { "pacemaker-does-not-monitor" };
        for hold in &resource.holds {
            held_members.entry((check_id, *hold)).or_default().push(member);
        }

        findings.extend(timed_out_promotion(model, member).or_else(|| unlogged_failed_start(model, node)));
        findings.extend(server_in_unit(model, member));
    }

    for ((check_id, hold), members) in held_members {
        let mut finding = finding_for(check_id, model, &members, |member| member.supervision.cite(&hold));
        finding.prevents_start = members.iter().all(|member| member.node.live.is_not_running());
        findings.push(finding.with_text("reason", describe(hold)));
    }
    findings
}

/// Reports a server that a unit of the server packages has started, although Pacemaker has a resource for it.
fn server_in_unit(model: &ClusterModel<'_>, member: Member<'_>) -> Option<CheckFinding> {
    let supervision = member.supervision;
    let process = supervision.process.as_ref().filter(|process| process.is_in_server_unit())?;
    Some(finding_for("pacemaker-server-in-unit", model, &[member], |_| supervision.cite(&process.control_group)))
}

/// Reports why Pacemaker does not start a node which was not collected, according to the records on another host.
fn hold_of_uncollected_node(model: &ClusterModel<'_>, node: &NodeHistory<'_>) -> Option<CheckFinding> {
    let (supervision, hold) = model.hold_in_peer_records(node)?;
    let resource = supervision.pacemaker.as_ref()?;
    let cite =
        |_: Member<'_>| resource.ban_of(node.name).map_or_else(|| supervision.cite(&hold), |ban| supervision.cite(ban));
    let finding = finding_for("pacemaker-keeps-server-stopped", model, &[Member { node, supervision, resource }], cite);
    Some(CheckFinding { prevents_start: true, ..finding.with_text("reason", describe(hold)) })
}

/// Reports that Pacemaker fails to start a node whose log is missing or rotated, according to its records.
fn unlogged_failed_start(model: &ClusterModel<'_>, node: &NodeHistory<'_>) -> Option<CheckFinding> {
    let (supervision, record) =
        model.pacemaker_record(node).filter(|_| node.log.is_none() || model.has_unlogged_restart_loop(node))?;
    let (member, failure) =
        (Member { node, supervision, resource: supervision.pacemaker.as_ref()? }, record.failed_start()?);
    timed_out_promotion(model, member).or_else(|| {
        let check_id =
            if failure.is_first_check() { "pacemaker-health-check-failed" } else { "pacemaker-start-failed" };
        let reason = if failure.reason.is_empty() { &failure.status } else { &failure.reason };
        let finding = finding_for(check_id, model, &[member], |_| supervision.cite(reason));
        let example = failure.is_first_check().then_some("sudo pcs resource update {resource} check_passwd=PASSWORD");
        Some(CheckFinding { prevents_start: true, example, ..finding.with_text("reason", reason) })
    })
}

/// Reports that the promotion of a node fails, and takes too long or has too little time for the SST that it needs.
/// Pacemaker keeps only the last failure, which is often a collision with the joiner of the attempt before.
fn timed_out_promotion(model: &ClusterModel<'_>, member: Member<'_>) -> Option<CheckFinding> {
    let record = member.resource.nodes.iter().find(|record| record.name == member.node.name);
    let failure =
        record.or(member.resource.own_state())?.failed_start().filter(|failure| failure.operation == "promote")?;

    let seconds = member.resource.timeout("promote")?.trim_end_matches('s').parse::<u64>();
    let out_since = member.node.open_outage().and_then(|outage| outage.start.at);
    let is_too_short = seconds.is_ok_and(|seconds| seconds < MIN_SST_SECONDS)
        && model.transfers(member.node.cluster).iter().any(|transfer| {
            transfer.joiner == member.node.name && out_since.is_some_and(|since| transfer.requested_at >= Some(since))
        });
    if !failure.has_timed_out() && !is_too_short {
        return None;
    }

    let finding =
        finding_for("pacemaker-promotion-timed-out", model, &[member], |_| member.supervision.cite(&failure.status));
    let finding = finding.with_text("limit", member.resource.timeout("promote")?);
    Some(CheckFinding { prevents_start: true, ..finding })
}

/// Creates one finding about all `members`, with the line that `evidence` returns for each.
fn finding_for(
    check_id: &'static str,
    model: &ClusterModel<'_>,
    members: &[Member<'_>],
    evidence: impl Fn(Member<'_>) -> DescriptionLine,
) -> CheckFinding {
    let names = Vec::from_iter(members.iter().map(|member| member.node.name));
    let mut finding = CheckFinding::for_nodes(check_id, &names).with_text("nodes", format_name_list(&names));
    for member in members {
        let line = evidence(*member);
        finding = finding.with_evidence(&line.input, line.line, &line.text);
        finding = finding.with_value("resource", &member.resource.name, CaptureType::Host);
        let of_peer = || Some(detect_platform(model.logs().first()?).without_target());
        finding.platform = model.log_of(member.node).map(detect_platform).or_else(of_peer).unwrap_or_default();
    }
    finding
}

fn describe(hold: Hold) -> &'static str {
    match hold {
        Hold::PacemakerStopped => "Pacemaker is not running there",
        Hold::ClusterMaintenance => "the cluster is in maintenance mode",
        Hold::NodeMaintenance => "the node is in maintenance mode",
        Hold::Unmanaged => "the resource is unmanaged",
        Hold::Disabled => "the resource is disabled",
        Hold::Standby => "the node is in standby",
        Hold::Banned => "a ban or another location constraint forbids it",
    }
}

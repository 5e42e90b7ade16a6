//! Collects the events of each incident from the model, and finds the fault that explains each of them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::Source;
use galera_rca_document::change::{HostChange, find_cause_of_stop};
use galera_rca_model::cluster::chain::{ChainEvent, Change, ClusterEvents};
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::{CLOCK_SKEW, EvsTimeouts, SAME_EVENT_WINDOW};
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use super::RankedFault;
use crate::answer::incidents::{ListedIncident, incident_of};
use crate::group::faults::Fault;

/// The events of each listed incident, in chronological order.
pub(crate) type IncidentEvents<'a> = Vec<Vec<ExplainedEvent<'a>>>;

/// An event of the model with its reason.
pub(crate) struct ExplainedEvent<'a> {
    pub event: ChainEvent<'a>,
    /// The index of the fault that explains it, among the ranked ones.
    pub fault: Option<usize>,
    /// For a shutdown, the index of the change on its host that has caused it.
    pub change: Option<usize>,
    /// Whether it is a start that has waited in vain while no node served.
    pub lacks_bootstrap: bool,
}

/// Returns the events of the `listed` incidents. Each is explained only by a fault of its own incident.
pub(super) fn explain_events<'a>(
    model: &'a ClusterModel<'a>,
    listed: &[ListedIncident<'a>],
    faults: &[RankedFault<'_, '_>],
    changes: &[HostChange],
) -> IncidentEvents<'a> {
    let mut by_incident: BTreeMap<_, Vec<&RankedFault<'_, '_>>> = BTreeMap::new();
    for ranked in faults.iter().filter(|ranked| ranked.fault.root.severity >= Severity::Warning) {
        by_incident.entry(incident_of(ranked.fault, listed)).or_default().push(ranked);
    }

    let mut explained = Vec::new();
    for (incident, mut events) in listed.iter().zip(collect_events(model, listed)) {
        // Within one second, the lines of the logs have no order, but a shutdown precedes the bootstrap that follows it.
        events.sort_by_key(|event| {
            (event.line.at.map(|at| at.and_utc().timestamp()), stage_of(&event.change), event.last_view, event.seqno)
        });
        let own = by_incident.remove(&Some(incident.id)).unwrap_or_default();
        explained.push(explain_incident(model, events, &own, changes));
    }
    explained
}

/// Returns the events of the outages of each incident, and those of its cluster that happened during it.
fn collect_events<'a>(model: &'a ClusterModel<'a>, listed: &[ListedIncident<'a>]) -> Vec<Vec<ChainEvent<'a>>> {
    let mut by_cluster: BTreeMap<ClusterId, ClusterEvents<'a>> = BTreeMap::new();
    let mut events = Vec::new();
    for incident in listed {
        let known = by_cluster.entry(incident.cluster).or_insert_with(|| ClusterEvents::new(model, incident.cluster));
        let mut outages = incident.outages.clone();
        outages.sort_by_key(|(node, _)| node.name);
        events.push(Vec::from_iter(outages.into_iter().flat_map(|(node, outage)| known.of_outage(node, outage))));
    }

    for (cluster, known) in &by_cluster {
        for event in known.shared() {
            if let Some(index) = find_incident(listed, *cluster, event) {
                events[index].push(event.clone());
            }
        }
    }
    events
}

/// Returns the index of the incident during which a shared event happened, preferably one in which its node was out.
fn find_incident(incidents: &[ListedIncident<'_>], cluster: ClusterId, event: &ChainEvent<'_>) -> Option<usize> {
    let at = event.line.at;
    let has_begun = |from: Option<NaiveDateTime>| from <= at.map(|at| at + CLOCK_SKEW);
    let has_not_ended = |to: Option<NaiveDateTime>| at <= to.map(|to| to + TimeDelta::seconds(1));

    // A failure that no log shows comes last, and has neither a start nor events.
    let incidents = match incidents.split_last() {
        Some((last, logged)) if last.is_open && last.from.is_none() && last.outages.is_empty() => logged,
        _ => incidents,
    };
    let begun = &incidents[..incidents.partition_point(|incident| has_begun(incident.from))];
    let candidates = begun.iter().enumerate();
    let candidates =
        candidates.filter(|(_, known)| known.cluster == cluster && (known.is_open || has_not_ended(known.to)));

    let has_node_out = |incident: &ListedIncident<'_>| {
        incident.outages.iter().any(|(node, outage)| {
            let to = outage.end.and_then(|end| end.at);
            event.nodes.contains(&node.name) && has_begun(outage.start.at) && (to.is_none() || has_not_ended(to))
        })
    };
    candidates.max_by_key(|(index, incident)| (has_node_out(incident), *index)).map(|(index, _)| index)
}

/// The order of the events of one second.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Failure,
    LossOfQuorum,
    Start,
    OutcomeOfStart,
    Return,
}

fn stage_of(change: &Change<'_>) -> Stage {
    match change {
        Change::Returned(_) | Change::SeenAgain => Stage::Return,
        Change::Formed(_) | Change::TransferFailed(_) | Change::Discarded(_) => Stage::OutcomeOfStart,
        Change::Started | Change::StartFailed | Change::Standalone => Stage::Start,
        Change::QuorumLost => Stage::LossOfQuorum,
        _ => Stage::Failure,
    }
}

/// Gives each event the fault that explains it. A fault that explains why a start failed does not also explain the
/// failure before that start.
fn explain_incident<'a>(
    model: &ClusterModel<'_>,
    events: Vec<ChainEvent<'a>>,
    faults: &[&RankedFault<'_, '_>],
    changes: &[HostChange],
) -> Vec<ExplainedEvent<'a>> {
    let (deaths, others): (Vec<_>, Vec<_>) =
        faults.iter().copied().partition(|ranked| ranked.fault.root.has_tag(Tag::ServerDeath));

    let mut explained = Vec::new();
    for event in events {
        let lacks_bootstrap = has_found_no_primary(model, &event);
        // A start that had no peer to join did not need the other nodes, so their faults are not why it failed.
        let mut candidates = if is_operation(&event) { others.clone() } else { Vec::new() };
        candidates.retain(|ranked| !lacks_bootstrap || !is_on_other_nodes(model, ranked, &event));

        let fault = find_fault(&event, &candidates);
        let stopped = event.nodes.first().filter(|_| matches!(event.change, Change::Stopped));
        let change = stopped.and_then(|name| find_cause_of_stop(changes, &NodeId::new(name), event.line.at));
        explained.push(ExplainedEvent { event, fault, change, lacks_bootstrap: lacks_bootstrap && fault.is_none() });
    }

    let used = Vec::from_iter(explained.iter().filter_map(|operation| operation.fault));
    let unused = Vec::from_iter(others.iter().copied().filter(|ranked| !used.contains(&ranked.index)));
    for other in explained.iter_mut().filter(|other| !is_operation(&other.event)) {
        other.fault = match other.event.change {
            Change::Killed { .. } => find_fault(&other.event, &deaths),
            Change::Unreachable { .. } => find_fault(&other.event, &[&deaths[..], &unused[..]].concat()),
            Change::Stopped | Change::Started | Change::Returned(_) | Change::SeenAgain => None,
            _ => find_fault(&other.event, &unused),
        };
    }
    explained
}

/// Returns whether an event is a failed start or a failed state transfer.
fn is_operation(event: &ChainEvent<'_>) -> bool {
    matches!(event.change, Change::StartFailed | Change::TransferFailed(_))
}

/// Returns whether an event is a start that has waited for a primary component in vain, while no node with a log was
/// a running member.
pub(super) fn has_found_no_primary(model: &ClusterModel<'_>, event: &ChainEvent<'_>) -> bool {
    let (Change::StartFailed, Some(began), Some(failed)) = (&event.change, event.line.at, event.until) else {
        return false;
    };
    let process = model.node_of_log(event.line.log).and_then(|node| model.process_of(node.interval_at(began)?));
    if !process.is_some_and(|own| own.availability.awaits_first_primary && own.availability.has_non_primary_view) {
        return false;
    }

    let mut peers = other_nodes_with_log(model, event).peekable();
    let may_be_member = |state: OperationalState| {
        state.is_available() || matches!(state, OperationalState::NonPrimary | OperationalState::Unknown)
    };
    peers.peek().is_some() && !peers.any(|peer| peer.interval_at(failed).is_some_and(|own| may_be_member(own.state)))
}

/// Returns whether a fault is only on nodes that have a log and no part in `event`.
fn is_on_other_nodes(model: &ClusterModel<'_>, ranked: &RankedFault<'_, '_>, event: &ChainEvent<'_>) -> bool {
    ranked.nodes.iter().all(|id| other_nodes_with_log(model, event).any(|node| node.id() == *id))
}

fn other_nodes_with_log<'m, 'a>(
    model: &'m ClusterModel<'a>,
    event: &ChainEvent<'_>,
) -> impl Iterator<Item = &'m NodeHistory<'a>> {
    model.nodes().filter(|node| node.log.is_some() && !event.nodes.contains(&node.name))
}

/// Returns the index of the fault that blames a node of the event at its time. One that began during the event is
/// preferred.
fn find_fault(event: &ChainEvent<'_>, faults: &[&RankedFault<'_, '_>]) -> Option<usize> {
    let at = event.line.at?;
    let (lead, lag) = match event.change {
        Change::StartFailed | Change::TransferFailed(_) | Change::Standalone => (TimeDelta::zero(), CLOCK_SKEW),
        Change::Formed(_) | Change::Discarded(_) => (CLOCK_SKEW, SAME_EVENT_WINDOW),
        // What fails after an orderly departure belongs to the next start.
        Change::Left => (EvsTimeouts::DEFAULT.impact_window(), CLOCK_SKEW),
        _ => (EvsTimeouts::DEFAULT.impact_window(), EvsTimeouts::DEFAULT.inactive),
    };
    let (from, to) = (at - lead, event.until.unwrap_or(at) + lag);
    let is_continued = is_operation(event) || matches!(event.change, Change::Killed { .. });

    let mut best = None;
    for ranked in faults {
        let root = &ranked.fault.root;
        let Some((first, last)) = root.observed.latest else { continue };
        let began = root.observed.began.unwrap_or(first).min(first);
        // The period of a fault about a bootstrap can include the outage before it.
        let own_line = root.observed.began.filter(|_| matches!(event.change, Change::Formed(_)));
        let began_during = [began, first].into_iter().chain(own_line).any(|time| (from..=to).contains(&time));
        if (began_during || (is_continued && began <= to && from <= last)) && may_explain(ranked, event) {
            best = best.max(Some((root.severity >= Severity::Error, began_during, Reverse(ranked.index))));
        }
    }
    best.map(|(.., Reverse(index))| index)
}

/// Returns whether a fault is about a node of the event, and about the kind of thing that happened to it.
fn may_explain(ranked: &RankedFault<'_, '_>, event: &ChainEvent<'_>) -> bool {
    let Fault { root, .. } = ranked.fault;
    let is_at_fault = |name: &str| ranked.nodes.contains(&NodeId::new(name));
    let is_about_node = event.nodes.iter().any(|name| is_at_fault(name));
    let is_about_component = root.has_tag(Tag::Membership) || root.has_tag(Tag::Bootstrap);
    let is_error = root.severity >= Severity::Error;

    match &event.change {
        Change::StartFailed => is_error && event.nodes.iter().any(|name| ranked.fault.mentions(&NodeId::new(name))),
        Change::TransferFailed(transfer) => {
            !is_about_component && (is_about_node || transfer.donor.is_some_and(is_at_fault))
        }
        Change::Formed(component) => {
            let is_about_other_side = component.beside.iter().chain(&component.behind).any(|name| is_at_fault(name));
            event.endangers_data()
                && is_about_component
                && is_error
                && (is_about_node || is_about_other_side)
                && !root.has_tag(Tag::Departure)
        }
        Change::Discarded(_) => is_about_node && root.has_tag(Tag::Bootstrap),
        Change::Outvoted { .. } => {
            let is_obstacle = root.role == Some(Role::Cause) && ranked.fault.obstacle().is_some();
            is_error && (root.has_tag(Tag::Inconsistency) || (is_about_node && !is_obstacle))
        }
        Change::QuorumLost | Change::Unreachable { .. } => {
            is_about_node && is_error && !root.has_tag(Tag::KeepsContact)
        }
        Change::Left if root.source == Source::Model => false,
        _ => is_about_node && is_error,
    }
}

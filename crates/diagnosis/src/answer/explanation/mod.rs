//! Asks two questions about each member that is out of service: why did it leave, and what keeps it out?
//!
//! The answers start from the state of the nodes and not from the rules that have matched, so one fault cannot hide the
//! need for another. They are decided once, on typed values. CAUSE, the chain of each incident and the leads read them.

mod events;

use std::collections::BTreeSet;

use galera_rca_document::explanation::{Absence, Explanation, Reason};
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::{Effect, Source};
use galera_rca_model::cluster::chain::Change;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::tag::Tag;

pub(crate) use self::events::{ExplainedEvent, IncidentEvents};
use super::incidents::{self, ListedIncident};
use crate::diagnose::effect::ClusterEffects;
use crate::diagnose::kind::{independent_faults, is_cause};
use crate::group::faults::{Fault, FaultKind};
use crate::inputs::Detail;
use crate::situation::Situation;

/// A fault with its place among the diagnoses.
struct RankedFault<'f, 'a> {
    /// Its index in the ranked list, which begins with 0.
    index: usize,
    fault: &'f Fault<'a>,
    /// The nodes at fault or, if they are unknown, the nodes that observed it.
    nodes: NodeList,
}

/// A member that is out of service.
struct Member<'m, 'a> {
    status: &'m NodeStatus,
    node: &'a NodeHistory<'a>,
    /// The events of its open outage, oldest first.
    events: Vec<&'m ExplainedEvent<'a>>,
}

/// What the explanation of one member needs to know about the cluster.
struct Context<'c, 'f, 'a> {
    model: &'c ClusterModel<'c>,
    /// The result of [`select_reasons`].
    reasons: Vec<&'c RankedFault<'f, 'a>>,
    /// All failures, in rank order.
    failures: Vec<&'c RankedFault<'f, 'a>>,
    /// The members that are out of service.
    absent: Vec<NodeId>,
    is_cluster_down: bool,
}

/// Explains the states of the nodes in `situation` with its changes and the `ranked` faults. Also returns the events of the
/// `listed` incidents, each with its reason, unless the analysis is brief.
pub(super) fn explain<'a>(
    situation: &Situation,
    ranked: &[Fault<'_>],
    listed: &[ListedIncident<'a>],
    effects: &ClusterEffects<'a>,
) -> (Explanation, IncidentEvents<'a>) {
    let model = effects.model;
    let mut faults = Vec::new();
    for (index, fault) in ranked.iter().enumerate() {
        faults.push(RankedFault { index, fault, nodes: fault.nodes() });
    }
    let events = if effects.detail == Detail::Brief {
        Vec::new()
    } else {
        events::explain_events(model, listed, &faults, &situation.changes)
    };

    let members = absent_members(&situation.now, listed, &events, effects);
    let context = Context {
        model,
        reasons: select_reasons(&faults, ranked),
        failures: faults.iter().filter(|ranked| ranked.fault.effect.is_some() && !ranked.fault.is_refuted()).collect(),
        absent: members.iter().map(|member| member.status.node.clone()).collect(),
        is_cluster_down: effects.last_of_down_cluster.is_some(),
    };

    let absences = members.iter().map(|member| context.explain_absence(member)).collect();
    let mut explanation = Explanation { absences, other_faults: Vec::new() };
    let ranks = context.reasons().map(|ranked| ranked.index + 1);
    explanation.other_faults = ranks.filter(|rank| !explanation.has_fault(*rank)).collect();
    (explanation, events)
}

/// Returns the failures that no other fault explains, and that say more than the states and the events of the nodes. A
/// symptom counts if it ranks first, or if it has a repair and is the most that is known about one of its nodes. So does a
/// failed transfer of a node about which only its death is known, because that does not keep it out.
fn select_reasons<'c, 'f, 'a>(faults: &'c [RankedFault<'f, 'a>], ranked: &[Fault<'_>]) -> Vec<&'c RankedFault<'f, 'a>> {
    let (mut reasons, mut covered, mut only_died) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    for (index, fault) in independent_faults(ranked, Severity::Error) {
        let candidate = &faults[index];
        let is_on_further_node = candidate.nodes.iter().any(|node| !covered.contains(node));
        let fails_after_death =
            fault.root.scope.is_transfer && candidate.nodes.iter().any(|node| only_died.contains(node));
        for node in candidate.nodes.iter() {
            if covered.insert(node) && fault.kind == FaultKind::Death {
                only_died.insert(node);
            } else if fault.kind != FaultKind::Death {
                only_died.remove(node);
            }
        }

        let is_reason = match candidate.fault.kind {
            FaultKind::Death | FaultKind::State => false,
            _ if index == 0 => true,
            _ if fault.is_consequence || candidate.has_tag(Tag::Interruption) => false,
            FaultKind::Cause => true,
            FaultKind::Symptom => (fault.root.scope.has_repair && is_on_further_node) || fails_after_death,
        };
        if is_reason {
            reasons.push(candidate);
        }
    }
    reasons
}

/// Returns the members that do not serve clients, each with the events of its open outage.
fn absent_members<'m, 'a>(
    statuses: &'m [NodeStatus],
    listed: &[ListedIncident<'a>],
    events: &'m IncidentEvents<'a>,
    effects: &ClusterEffects<'a>,
) -> Vec<Member<'m, 'a>> {
    let mut members = Vec::new();
    for status in statuses.iter().filter(|status| status.is_out_of_service()) {
        let Some(&node) = effects.nodes.get(&status.node) else { continue };
        let outage = node.open_outage();
        let has_outage = |incident: &ListedIncident<'_>| {
            incident.outages.iter().any(|(_, own)| outage.is_some_and(|open| std::ptr::eq(open, *own)))
        };
        let of_incident = listed.iter().zip(events).filter(|(incident, _)| has_outage(incident));

        let mut own = Vec::from_iter(of_incident.flat_map(|(_, events)| events));
        own.retain(|explained| explained.event.nodes.contains(&node.name));
        let has_served = |explained: &&ExplainedEvent<'_>| {
            matches!(explained.event.change, Change::Returned(_) | Change::SeenAgain | Change::Formed(_))
                && explained.event.line.at <= outage.and_then(|open| open.start.at)
        };
        own.drain(..own.iter().rposition(has_served).map_or(0, |last| last + 1));
        members.push(Member { status, node, events: own });
    }
    members
}

impl RankedFault<'_, '_> {
    fn reason(&self) -> Reason {
        Reason::Fault { diagnosis: self.index + 1 }
    }

    fn has_tag(&self, tag: Tag) -> bool {
        self.fault.root.has_tag(tag)
    }

    /// Returns whether the fault is on `node`, or belongs to its open outage. The catalogs are those of members, and say
    /// nothing about an outage.
    fn concerns(&self, node: &NodeId) -> bool {
        let root = &self.fault.root;
        root.source != Source::Compare && (self.nodes.contains(node) || root.scope.nodes_out.contains(node))
    }

    /// Returns whether the fault says why something has failed, even if that is a death or a missing bootstrap.
    fn names_cause(&self) -> bool {
        self.fault.kind == FaultKind::Cause || is_cause(self.fault)
    }

    /// Returns whether the fault reports the failure of a member without a reason.
    fn gives_no_reason(&self, member: &Member<'_, '_>) -> bool {
        let root = &self.fault.root;
        let has_died = matches!(member.status.state, OperationalState::Killed | OperationalState::Down);
        match root.source {
            _ if self.names_cause() || self.fault.kind == FaultKind::Death => false,
            Source::Model | Source::Status => {
                !has_died && root.scope.tags.iter().all(|tag| matches!(tag, Tag::Membership | Tag::Unresponsive))
            }
            _ => !root.has_tag(Tag::Bootstrap),
        }
    }

    /// Returns whether the fault keeps nodes from reaching each other.
    fn breaks_contact(&self) -> bool {
        self.has_tag(Tag::Departure) || self.fault.fails().is_some_and(|failed| failed.condition().needs_network)
    }
}

impl Context<'_, '_, '_> {
    fn explain_absence(&self, member: &Member<'_, '_>) -> Absence {
        let id = &member.status.node;
        let lacks_bootstrap = self.lacks_bootstrap(member);

        let mut kept_out_by = Vec::new();
        for ranked in self.reasons().filter(|ranked| ranked.concerns(id)) {
            // A node that had no peer to join did not need the others, so their faults do not keep it out.
            if !lacks_bootstrap || ranked.nodes.contains(id) {
                kept_out_by.push(ranked.reason());
            }
        }

        let mut departures = self.departures(member).into_iter();
        let left = departures.next().unwrap_or(Reason::Unknown);
        kept_out_by.extend(departures);

        if lacks_bootstrap {
            kept_out_by.push(Reason::NoBootstrap);
        } else if kept_out_by.is_empty() {
            kept_out_by.extend(self.missing_members(member));
        }

        if self.lacks_cause(member) {
            kept_out_by.push(Reason::Unknown);
        }
        Absence { node: id.clone(), left, kept_out_by }
    }

    fn reasons(&self) -> impl Iterator<Item = &RankedFault<'_, '_>> {
        self.reasons.iter().copied()
    }

    /// Returns why a member has left, followed by the deaths and losses of contact that it has had since.
    fn departures(&self, member: &Member<'_, '_>) -> Vec<Reason> {
        let mut reasons = Vec::new();
        let mut has_failed_before = false;
        for explained in &member.events {
            let change = &explained.event.change;
            let is_loss = matches!(change, Change::Killed { .. } | Change::Crashed | Change::Unreachable { .. });
            let is_departure = matches!(
                change,
                Change::Stopped | Change::Aborted | Change::QuorumLost | Change::Left | Change::Outvoted { .. }
            );

            // The end of a server that was already out of service is a step of its repair, or of its failing start.
            if reasons.is_empty() && (is_departure || is_loss) && !has_failed_before {
                reasons.push(self.reason_for(explained, member));
            } else if reasons.is_empty() {
                reasons.push(Reason::Unknown);
            } else if is_loss && !has_failed_before {
                let reason = self.reason_for(explained, member);
                if matches!(reason, Reason::Event { .. }) {
                    reasons.push(reason);
                }
            }

            if !matches!(change, Change::Unreachable { .. }) {
                has_failed_before =
                    matches!(change, Change::StartFailed | Change::TransferFailed(_) | Change::Outvoted { .. });
            }
        }
        reasons
    }

    /// Returns the fault in force that explains an event of a member, or else the event itself.
    fn reason_for(&self, explained: &ExplainedEvent<'_>, member: &Member<'_, '_>) -> Reason {
        let (event, id) = (&explained.event, &member.status.node);
        let is_explanation = |ranked: &&RankedFault<'_, '_>| match event.change {
            _ if explained.fault == Some(ranked.index) => true,
            // The peers see only that a node is gone, whereas a fault of that node, or of the network, shows why.
            Change::Unreachable { .. } => {
                (ranked.breaks_contact() && !ranked.has_tag(Tag::QuorumLost)) || ranked.nodes.contains(id)
            }
            Change::QuorumLost => ranked.breaks_contact() && ranked.concerns(id),
            Change::Killed { is_time_unknown: false, .. } => {
                ranked.nodes.contains(id) && ranked.fault.root.source == Source::Status
            }
            _ => false,
        };

        match (self.reasons().find(is_explanation), &event.change) {
            (Some(ranked), _) => ranked.reason(),
            (None, _) if let Some(change) = explained.change => Reason::Change { change },
            (None, Change::QuorumLost) if let Some(nodes) = self.other_absent_members(id) => nodes,
            (None, change) => Reason::Event { event: incidents::kind_of(change), at: event.line.at.map(Into::into) },
        }
    }

    /// Returns the members for which a running server without quorum waits.
    fn missing_members(&self, member: &Member<'_, '_>) -> Option<Reason> {
        let is_waiting = member.status.state == OperationalState::NonPrimary || member.status.awaits_primary();
        self.other_absent_members(&member.status.node).filter(|_| is_waiting && self.is_cluster_down)
    }

    fn other_absent_members(&self, node: &NodeId) -> Option<Reason> {
        let nodes = Vec::from_iter(self.absent.iter().filter(|other| *other != node).cloned());
        (!nodes.is_empty()).then_some(Reason::AbsenceOf { nodes })
    }

    /// Returns whether the last start of a member has found no primary component, and only a bootstrap would create one.
    fn lacks_bootstrap(&self, member: &Member<'_, '_>) -> bool {
        let id = &member.status.node;
        let is_start =
            |explained: &&&ExplainedEvent<'_>| matches!(explained.event.change, Change::Started | Change::StartFailed);
        let last_start = member.events.iter().rfind(is_start);
        // A rotated log has lost the start, but not its error.
        let is_reported = |ranked: &&RankedFault<'_, '_>| {
            ranked.fault.kind == FaultKind::State && ranked.has_tag(Tag::Bootstrap) && ranked.nodes.contains(id)
        };
        // The model reports an outage for all of its nodes, also for those that have not waited. Beside a cause, that says nothing.
        let has_cause = self.reasons().next().is_some();
        let is_from_own_log = |ranked: &RankedFault<'_, '_>| ranked.fault.root.source == Source::Log;
        let has_waited = self.model.awaits_primary(member.node)
            || last_start.is_some_and(|start| events::has_found_no_primary(self.model, &start.event))
            || self.failures.iter().any(|ranked| is_reported(ranked) && (!has_cause || is_from_own_log(ranked)));
        // Members that are still running without quorum wait for the absent ones, and need no bootstrap.
        // Nor does a frozen server, which may still be primary.
        let has_survivor = self.model.nodes().any(|node| node.present_state() == Some(OperationalState::NonPrimary));
        let is_frozen = |node: &NodeHistory<'_>| {
            let has_process = node.live.collection.is_some() && !node.live.is_not_running();
            has_process && node.present_state() == Some(OperationalState::Unreachable)
        };
        if !self.is_cluster_down || !has_waited || has_survivor || self.model.nodes().any(is_frozen) {
            return false;
        }

        // Whatever else keeps this node out, it needs a primary component. Only the saved view can restore one without help.
        let runs = member.node.log.map(|log| self.model.server_runs(log));
        let has_tried_bootstrap = runs.is_some_and(|runs| runs.has_tried_bootstrap && runs.failed_starts > 0);
        let is_diagnosed = |ranked: &RankedFault<'_, '_>| {
            let stops_all_members = self.absent.len() > 1 && self.absent.iter().all(|node| ranked.nodes.contains(node));
            ranked.has_tag(Tag::MissingBootstrap) || stops_all_members
        };
        !has_tried_bootstrap
            && !self.reasons().any(is_diagnosed)
            && !self.failures.iter().any(|ranked| ranked.has_tag(Tag::WaitsForSavedView))
    }

    /// Returns whether a member has failed, and nothing says why. A death or a clean shutdown is a reason.
    fn lacks_cause(&self, member: &Member<'_, '_>) -> bool {
        let (id, state) = (&member.status.node, member.status.state);
        let causes = Vec::from_iter(self.failures.iter().filter(|ranked| ranked.names_cause()));
        if state == OperationalState::Stopped || causes.iter().any(|cause| cause.fault.mentions(id)) {
            return false;
        }

        // What the fault of one member does to the others needs no cause of its own.
        let follows_from = |cause: &&&RankedFault<'_, '_>| {
            let has_split = cause.fault.effect == Some(Effect::DataAtRisk);
            self.is_cluster_down || has_split || state == OperationalState::NonPrimary || cause.concerns(id)
        };
        let leads_with_symptom = self.failures.first().is_some_and(|first| first.gives_no_reason(member));
        if !leads_with_symptom && causes.iter().any(follows_from) {
            return false;
        }

        let lacks_donor = self.model.is_refused_a_donor(member.node) && self.model.nodes().any(NodeHistory::is_serving);
        lacks_donor || self.failures.iter().any(|ranked| ranked.nodes.contains(id) && ranked.gives_no_reason(member))
    }
}

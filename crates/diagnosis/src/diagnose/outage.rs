//! Decides which failures account for the members that are out of service, and for the outage of the whole cluster.
//!
//! What none of them accounts for becomes a fault of its own. A failure that accounts for a resulting state, such as a lost
//! quorum, ranks before that state.

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_document::{Effect, Source};
use galera_rca_model::cluster::NodeHistory;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::INCIDENT_GAP;
use galera_rca_text::node_id::NodeId;

use super::effect::ClusterEffects;
use crate::group::faults::{Fault, FaultKind};

/// Some failures, each with its index among all faults.
pub(super) struct Failures<'f, 'a> {
    faults: Vec<(usize, &'f Fault<'a>)>,
}

/// The indexes of the resulting states of an outage, and of the faults behind them. Both are empty unless both exist.
#[derive(Default)]
pub(super) struct StatesAndCauses {
    pub states: BTreeSet<usize>,
    pub causes: BTreeSet<usize>,
}

impl<'f, 'a> Failures<'f, 'a> {
    /// Returns the failures among `faults` that are in force, and those that a check has ruled out.
    pub(super) fn partition(faults: &'f [Fault<'a>]) -> (Self, Self) {
        // The catalogs are those of members, and say nothing about an outage.
        let all = faults.iter().enumerate();
        let failures = all.filter(|(_, fault)| fault.effect.is_some() && fault.root.source != Source::Compare);
        let (refuted, in_force) = failures.partition(|(_, fault)| fault.is_refuted());
        (Self { faults: in_force }, Self { faults: refuted })
    }

    fn any(&self, holds: impl Fn(&Fault<'a>) -> bool) -> bool {
        self.faults.iter().any(|(_, fault)| holds(fault))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.faults.is_empty()
    }

    /// Returns whether one of them has `effect` or a worse one.
    pub(super) fn reach(&self, effect: Effect) -> bool {
        self.any(|fault| fault.effect >= Some(effect))
    }

    /// Returns whether one of them is on `node`.
    pub(super) fn are_on(&self, node: &NodeId) -> bool {
        self.any(|fault| fault.root.nodes().any(|own| own == node))
    }

    pub(super) fn keep_out(&self, node: &NodeId) -> bool {
        self.any(|fault| fault.root.scope.nodes_out.contains(node))
    }

    /// Returns whether one of them accounts for the absence of a member that is in `state`.
    pub(super) fn account_for(
        &self,
        node: &NodeHistory<'_>,
        state: OperationalState,
        effects: &ClusterEffects<'_>,
    ) -> bool {
        let incident = node.open_outage().and_then(|outage| effects.incidents.of_outage(node, outage));
        let shares_outage = |fault: &Fault<'_>| {
            let scope = &fault.root.scope;
            incident.is_some() && scope.incident == incident && !scope.nodes_out.is_empty()
        };
        let is_stopped_by_loop =
            |fault: &Fault<'_>| effects.is_bootstrap_loop(&fault.root) && state == OperationalState::Stopped;

        self.keep_out(&node.id())
            || self.are_on(&node.id())
            || (!node.live.is_not_running() && self.any(shares_outage))
            || self.any(is_stopped_by_loop)
    }

    /// Separates what the absence of members does to the others from the faults that say why those are absent.
    pub(super) fn states_and_causes(&self, effects: &ClusterEffects<'_>) -> StatesAndCauses {
        let down_since = effects.last_of_down_cluster.and_then(|last| last.open_outage()?.start.at);
        let (mut found, mut has_wait, mut has_timely_cause) = (StatesAndCauses::default(), false, false);
        for &(index, fault) in &self.faults {
            let is_logged = fault.root.source != Source::Model;
            match (fault.effect, fault.kind) {
                (Some(Effect::ClusterDown), FaultKind::State) => _ = found.states.insert(index),
                (Some(Effect::MemberOut), FaultKind::State) if is_logged => _ = found.states.insert(index),
                (Some(Effect::MemberOut | Effect::ClusterDown), FaultKind::Cause | FaultKind::Death)
                    if keeps_member_out(fault, down_since) =>
                {
                    found.causes.insert(index);
                    let delay = fault.root.observed.began.zip(down_since).map(|(began, down)| began - down);
                    has_timely_cause |= delay <= Some(INCIDENT_GAP);
                }
                _ => {}
            }
            has_wait |= is_logged && found.states.contains(&index);
        }

        // A later fault prolongs the wait of a running member, but cannot have produced the outage itself.
        let has_cause = has_timely_cause || (has_wait && !found.causes.is_empty());
        if has_cause && !found.states.is_empty() { found } else { StatesAndCauses::default() }
    }
}

/// Returns whether a cause or a death is still why its member is absent. `down_since` is the start of the open outage of the
/// whole cluster.
fn keeps_member_out(fault: &Fault<'_>, down_since: Option<NaiveDateTime>) -> bool {
    let root = &fault.root;
    let is_secondary = root.observed.follows_error || fault.is_consequence;
    let is_in_force = !fault.is_corrected && !root.scope.is_on_stopped_nodes;
    // The cluster has kept serving without this member, so something else has ended its service.
    let was_survived = root.observed.latest.zip(down_since).is_some_and(|((_, end), down)| down - end > INCIDENT_GAP);
    is_in_force && !is_secondary && !was_survived
}

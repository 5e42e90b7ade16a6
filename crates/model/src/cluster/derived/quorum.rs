//! Converts the answers of the cluster model about quorum and waiting nodes to derived events, which rules match.

use galera_rca_log::parse::event::Event;

use super::{DerivedEvent, Occurrence};
use crate::cluster::ClusterModel;
use crate::cluster::arbitrator::LoneArbitrator;
use crate::cluster::quorum::{Fate, LossKind, QuorumLoss};
use crate::cluster::waiting::{Absence, BlockedRecovery, DonorWait, RecoveryWait};
use crate::quorum_log::MemberActivity;

/// Returns the events of all logs. Those of one kind and log are in chronological order.
pub(super) fn derive_events(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for loss in model.quorum_losses() {
        add_quorum_loss(&loss, &mut events);
    }
    for wait in model.recovery_waits() {
        add_unreachable_member(&wait, &mut events);
    }
    if let Some(blocked) = model.blocked_recovery() {
        add_blocked_recovery(&blocked, &mut events);
    }
    for wait in model.donor_waits() {
        add_desynced_donor(&wait, &mut events);
    }
    for lone in model.lone_arbitrators() {
        events.extend(lone_arbitrator_event(model, lone));
    }
    events
}

/// Adds an event to the log of each member whose component the kind of the loss describes.
fn add_quorum_loss(loss: &QuorumLoss<'_>, events: &mut Vec<DerivedEvent>) {
    let largest_weight = loss.weight_of(Fate::NonPrimary(0));
    let are_others_down = loss.are_lost_members_down();
    for observation in &loss.observations {
        let is_largest = loss.weight_of(Fate::NonPrimary(observation.component)) == largest_weight;
        let kind = if is_largest { &loss.kind } else { &LossKind::Minority };
        let event = Event::QuorumLost {
            kind: <&str>::from(kind).into(),
            members: loss.members.len() as u32,
            newcomers: observation.newcomers as u32,
            are_others_down,
        };
        let (phase, line) = (observation.view.phase, observation.view.line.clone());
        events.push(DerivedEvent { log: observation.moment.log, phase, line, event, occurrence: Occurrence::AtLine });
    }
}

/// Adds the start and the latest timeout of a wait for a member of the saved view that runs but cannot be reached.
fn add_unreachable_member(wait: &RecoveryWait<'_>, events: &mut Vec<DerivedEvent>) {
    let unreachable = wait.missing.iter().find(|member| member.absence == Absence::Unreachable);
    let Some((member, timeout)) = unreachable.zip(wait.timeout) else { return };

    let event = Event::SavedMemberUnreachable { peer: member.name.into() };
    let (log, phase) = (wait.log, wait.start.phase);
    for (line, occurrence) in [(&wait.start.line, Occurrence::AtLine), (timeout, Occurrence::Continuation)] {
        events.push(DerivedEvent { log, phase, line: line.clone(), event: event.clone(), occurrence });
    }
}

/// Adds an event to the log of each member whose `pc.recovery` is blocked.
fn add_blocked_recovery(blocked: &BlockedRecovery<'_>, events: &mut Vec<DerivedEvent>) {
    for wait in &blocked.waits {
        events.push(DerivedEvent {
            log: wait.log,
            phase: wait.start.phase,
            line: wait.view.unwrap_or(&wait.start.line).clone(),
            event: Event::SavedViewsDiffer { peer: blocked.outsiders.first().map(|name| (*name).into()) },
            occurrence: Occurrence::AtLine,
        });
    }
}

/// Adds the first and the last refusal of a joiner that waits for a desynced donor.
fn add_desynced_donor(wait: &DonorWait<'_>, events: &mut Vec<DerivedEvent>) {
    let Some(&desynced) = wait.candidates_with(Some(MemberActivity::Desynced)).first() else { return };
    // The wait ends by itself if another candidate is only serving a joiner.
    if !wait.candidates_with(Some(MemberActivity::Donating)).is_empty() {
        return;
    }

    let seconds = wait.duration().num_seconds();
    let event = Event::DonorDesynced { joiner: wait.joiner.into(), peer: desynced.into(), seconds };
    let (log, phase) = (wait.span.first.log, wait.first.phase);
    for (line, occurrence) in [(&wait.first.line, Occurrence::AtLine), (wait.last, Occurrence::Continuation)] {
        events.push(DerivedEvent { log, phase, line: line.clone(), event: event.clone(), occurrence });
    }
}

/// Returns the event for an arbitrator that is left without data nodes, at its last primary view.
fn lone_arbitrator_event(model: &ClusterModel<'_>, lone: LoneArbitrator) -> Option<DerivedEvent> {
    let log = &model.logs()[lone.log];
    Some(DerivedEvent {
        log: lone.log,
        phase: log.current_phase(),
        line: log.last_primary_view.clone()?,
        event: Event::ArbitratorAlone { data_nodes: <&str>::from(lone.data_nodes).into() },
        occurrence: Occurrence::AtLine,
    })
}

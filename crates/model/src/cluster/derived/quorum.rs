//! Converts the answers of the cluster model about quorum and waiting nodes to derived events, which rules match.

use galera_rca_log::parse::event::Event;

use super::{DerivedEvent, Occurrence};
use crate::cluster::ClusterModel;
use crate::cluster::quorum::{Fate, LossKind, QuorumLoss};
use crate::cluster::waiting::Absence;
use crate::quorum_log::MemberActivity;

/// Returns the events of all logs. Those of one kind and log are in chronological order.
pub(super) fn derive_events(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for loss in model.quorum_losses() {
        add_quorum_loss(&loss, &mut events);
    }
    for wait in model.recovery_waits() {
        let unreachable = wait.missing.iter().find(|member| member.absence == Absence::Unreachable);
        if let Some((member, line)) = unreachable.zip(wait.timeout) {
            let event = Event::SavedMemberUnreachable { peer: member.name.into() };
            for (line, occurrence) in [(&wait.start.line, Occurrence::AtLine), (line, Occurrence::Continuation)] {
                events.push(DerivedEvent {
                    log: wait.log,
                    phase: wait.start.phase,
                    line: line.clone(),
                    event: event.clone(),
                    occurrence,
                });
            }
        }
    }
    if let Some(blocked) = model.blocked_recovery() {
        for wait in blocked.waits {
            events.push(DerivedEvent {
                log: wait.log,
                phase: wait.start.phase,
                line: wait.view.unwrap_or(&wait.start.line).clone(),
                event: Event::SavedViewsDiffer { peer: blocked.outsiders.first().map(|name| (*name).into()) },
                occurrence: Occurrence::AtLine,
            });
        }
    }
    for wait in model.donor_waits() {
        let Some(&desynced) = wait.candidates_with(Some(MemberActivity::Desynced)).first() else { continue };
        // The wait ends by itself if another candidate is only serving a joiner.
        if !wait.candidates_with(Some(MemberActivity::Donating)).is_empty() {
            continue;
        }
        let seconds = wait.duration().num_seconds();
        let event = Event::DonorDesynced { joiner: wait.joiner.into(), peer: desynced.into(), seconds };
        for (line, occurrence) in [(&wait.first.line, Occurrence::AtLine), (wait.last, Occurrence::Continuation)] {
            let (log, phase) = (wait.span.first.log, wait.first.phase);
            events.push(DerivedEvent { log, phase, line: line.clone(), event: event.clone(), occurrence });
        }
    }
    for lone in model.lone_arbitrators() {
        let log = &model.logs()[lone.log];
        let Some(line) = log.last_primary_view.clone() else { continue };
        let event = Event::ArbitratorAlone { data_nodes: <&str>::from(lone.data_nodes).into() };
        events.push(DerivedEvent {
            log: lone.log,
            phase: log.current_phase(),
            line,
            event,
            occurrence: Occurrence::AtLine,
        });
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

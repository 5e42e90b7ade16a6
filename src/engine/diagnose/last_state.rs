//! Where a node stands when its log ends. If it starts or joins, what went wrong stands in later lines; if it is back in
//! service, a fault may be over: old faults are most of a long log.

use chrono::NaiveDateTime;

use super::story::node_name;
use crate::document::MissingEvidence;
use crate::engine::cluster::log::Log;
use crate::engine::cluster::process::Process;
use crate::engine::cluster::track::Tracked;
use crate::log::parse::event::Event;
use crate::log::parse::vocabulary::MemberState;

/// Events that only a start brings.
fn is_of_a_start(event: &Event) -> bool {
    matches!(
        event,
        Event::SavedState { .. }
            | Event::RecoveredPosition { .. }
            | Event::Connecting { .. }
            | Event::ServerConnected { .. }
            | Event::ProviderLoad { .. }
    )
}

/// Is a start, or the wait for a state transfer, the last thing that the log tells of its node?
pub fn is_unfinished(log: &Log) -> bool {
    let Some(last) = log.processes.last().filter(|last| last.runs() && !log.is_reversed()) else { return false };
    let process = log.forgotten_processes + log.processes.len() - 1;
    let latest = || log.track.events.iter().rev().take_while(|one| one.process == process).map(|one| &one.event);
    let begun = last.start_seen || latest().any(is_of_a_start);
    (begun && !last.synced) || latest().find_map(waits_for_state) == Some(true)
}

/// Does the node lack its state after this event? Nothing where the event does not tell.
fn waits_for_state(event: &Event) -> Option<bool> {
    match event {
        Event::TransferRequired { .. } => Some(true),
        Event::Shift { to, .. } | Event::Restored { to, .. } if *to != MemberState::Primary => {
            Some(*to == MemberState::Joiner)
        }
        Event::Synchronized => Some(false),
        _ => None,
    }
}

/// What is asked for where nothing else was found.
pub fn rest_of(log: &Log) -> MissingEvidence {
    let after = log.ends().map_or_else(String::new, |at| format!(" after {at}"));
    MissingEvidence {
        what: format!("the log of {}{after}", node_name(log)),
        why: "it ends while the node starts or joins, and what came of that stands in later lines".to_owned(),
    }
}

/// When the node became synced for the last time, if that was after `end` and it has stayed so.
pub fn in_service_since(log: &Log, end: NaiveDateTime) -> Option<&Tracked> {
    let runs = log.processes.last().is_some_and(Process::runs);
    let state = log.track.events.iter().rev().find_map(|one| match &one.event {
        Event::Shift { to, .. } | Event::Restored { to, .. } => Some((one, to)),
        _ => None,
    });
    // An excerpt may have only the server's word for it.
    let said = log.track.events.back().filter(|one| matches!(one.event, Event::Synchronized));
    let state = state.or(said.map(|one| (one, &MemberState::Synced)));
    let (latest, _) = state.filter(|(_, to)| runs && **to == MemberState::Synced)?;
    latest.at.is_some_and(|at| at > end).then_some(latest)
}

//! Whether a node came back into service after a fault: old faults are most of a long log.

use chrono::NaiveDateTime;

use crate::engine::cluster::log::Log;
use crate::engine::cluster::process::Process;
use crate::engine::cluster::track::Tracked;
use crate::log::parse::event::Event;
use crate::log::parse::vocabulary::MemberState;

/// When the node became synced for the last time, if that was after `end` and it has stayed so.
pub fn in_service_since(log: &Log, end: NaiveDateTime) -> Option<&Tracked> {
    let runs = log.processes.last().is_some_and(Process::runs);
    let state = log.track.events.iter().rev().find_map(|one| match &one.event {
        Event::Shift { to, .. } | Event::Restored { to, .. } => Some((one, to)),
        _ => None,
    });
    let (latest, _) = state.filter(|(_, to)| runs && **to == MemberState::Synced)?;
    latest.at.is_some_and(|at| at > end).then_some(latest)
}

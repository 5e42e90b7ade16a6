//! Where a node stands when its log ends. If it starts or joins, what went wrong stands in later lines; if it is back in
//! service, a fault may be over: old faults are most of a long log.

use std::collections::HashMap;

use chrono::{NaiveDateTime, TimeDelta};

use super::story::{clean, node_name};
use crate::document::MissingEvidence;
use crate::engine::cluster::log::Log;
use crate::engine::cluster::process::Process;
use crate::engine::cluster::track::Tracked;
use crate::log::parse::event::Event;
use crate::log::parse::vocabulary::MemberState;

/// A fault after which a node has served for so long is no part of what happens at the end of its log.
const LONG: TimeDelta = TimeDelta::hours(6);

/// The logs that end while their node starts or joins, where no other log tells that it became synced afterwards.
pub fn unfinished(logs: &[Log]) -> Vec<&Log> {
    let mut synced: HashMap<(usize, &str), Option<NaiveDateTime>> = HashMap::new();
    for (log, one) in logs.iter().flat_map(|log| log.track.events.iter().map(move |one| (log, one))) {
        if let Event::MemberSynced { name, .. } = &one.event {
            let latest = synced.entry((log.cluster, name)).or_default();
            *latest = one.at.max(*latest);
        }
    }
    let is_told = |log: &Log| {
        let name = log.identity.own_name().unwrap_or(log.name());
        synced.get(&(log.cluster, name)).is_some_and(|at| log.ends().is_some() && *at >= log.ends())
    };
    logs.iter().filter(|log| is_unfinished(log) && !is_told(log)).collect()
}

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
fn is_unfinished(log: &Log) -> bool {
    let Some(last) = log.processes.last().filter(|last| last.runs() && !log.is_reversed()) else { return false };
    let latest = || log.latest_events().map(|one| &one.event);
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
    let transfer = log.latest_events().find_map(|one| match &one.event {
        Event::TransferResult { donor, joiner, error: None, .. } if log.is_of(joiner) => {
            Some(format!("still takes in the state that {} has sent", clean(donor)))
        }
        Event::TransferRequested { donor, joiner, .. } if log.is_of(joiner) => {
            Some(format!("joins with {} as its donor", clean(donor)))
        }
        _ => None,
    });
    let doing = transfer.as_deref().unwrap_or("starts or joins");
    MissingEvidence {
        what: format!("the log of {}{after}", node_name(log)),
        why: format!("it ends while the node {doing}, and what came of that stands in later lines"),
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

/// Did the node come back after `end`, by a new start or a return to the group, and long before its log ends?
///
/// That the start at hand succeeds is no coming back: a wrong bootstrap does so, too.
pub fn is_long_back(log: &Log, end: NaiveDateTime) -> bool {
    let later = log.processes.iter().filter(|one| one.started.is_some_and(|spot| log.moment(spot.time) > Some(end)));
    let started = later.filter_map(|one| log.moment(one.synced_at?.time));
    let returns =
        log.track.events.iter().filter(|one| matches!(one.event, Event::Restored { to: MemberState::Synced, .. }));
    let mut back = started.chain(returns.filter_map(|one| one.at));
    log.ends().is_some_and(|ends| ends - end >= LONG && back.any(|at| at >= end && ends - at >= LONG))
}

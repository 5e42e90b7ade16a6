//! Reconstructs the membership history: who was in each view, and who left or was partitioned.
//!
//! A view has the same id on all its members (Galera's `gcomm/src/view.cpp`), so the copies in different logs are
//! merged and confirm each other.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::{Event, GaleraId, ViewMember};
use galera_rca_log::parse::vocabulary::{ProcessEnding, ViewStatus};

use super::{ClusterModel, LoggedEvent};
use crate::event_log::TimedEvent;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::log::Log;
use crate::membership::View;
use crate::thresholds::SAME_VIEW_CHANGE_WINDOW;

/// A view, merged from all logs that contain it. Members are listed by name, or by UUID if no log names them.
#[derive(Debug)]
pub struct ClusterView<'a> {
    /// The UUID of the representative.
    pub id: &'a str,
    pub sequence: u64,
    pub is_primary: bool,
    pub members: Vec<&'a str>,
    pub joined: Vec<&'a str>,
    pub left: Vec<&'a str>,
    pub partitioned: Vec<&'a str>,
    /// When the first member logged the view, in cluster time.
    pub at: Option<NaiveDateTime>,
    /// The view as each member logged it, in chronological order.
    pub confirmed_by: Vec<LoggedEvent<'a>>,
}

/// Identifies the line of an event among all logs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct EventLocation {
    log: LogId,
    file: usize,
    line: u64,
}

impl EventLocation {
    fn new(log: LogId, timed: &TimedEvent) -> Self {
        Self { log, file: timed.file, line: timed.line }
    }
}

/// Identifies a view across logs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ViewKey<'a> {
    is_primary: bool,
    id: &'a str,
    sequence: u64,
}

impl<'a> ClusterModel<'a> {
    /// Returns the primary and non-primary views except those of a shutdown, sorted by time and then by sequence number.
    pub fn views(&self) -> Vec<ClusterView<'a>> {
        let shutdown_views = find_shutdown_views(self.logs);
        let mut views_by_id: BTreeMap<ViewKey<'a>, ClusterView<'a>> = BTreeMap::new();
        for (log, timed) in self.merged_events(is_view) {
            let Event::GcommView { status, id: Some(id), seq: Some(seq), members, joined, left, partitioned } =
                &timed.event
            else {
                continue;
            };
            let is_primary = *status == ViewStatus::Primary;
            let is_unplanned_non_primary =
                *status == ViewStatus::NonPrimary && !shutdown_views.contains(&EventLocation::new(log, timed));
            if !(is_primary || is_unplanned_non_primary) {
                continue;
            }

            let view = views_by_id.entry(ViewKey { is_primary, id, sequence: *seq }).or_insert_with(|| ClusterView {
                id,
                sequence: *seq,
                is_primary,
                members: self.member_names(log, members),
                joined: Vec::new(),
                left: Vec::new(),
                partitioned: Vec::new(),
                at: timed.at,
                confirmed_by: Vec::new(),
            });

            // Each node lists the changes relative to its own previous view: a joining node, for example, lists all other
            // members as joined. For each of the three lists, prefer the shortest non-empty version of any log.
            let changes = [(&mut view.joined, joined), (&mut view.left, left), (&mut view.partitioned, partitioned)];
            for (stored, logged) in changes {
                if stored.is_empty() || (!logged.is_empty() && logged.len() < stored.len()) {
                    *stored = self.member_names(log, logged);
                }
            }
            view.confirmed_by.push((log, timed));
        }

        let mut views: Vec<ClusterView<'a>> = views_by_id.into_values().collect();
        views.sort_by_key(|view| (view.at, view.sequence, !view.is_primary, view.id));
        views
    }

    /// Returns the names of a view's members in view order. A member whose name no log shows is listed by UUID.
    fn member_names(&self, log: LogId, members: &'a [ViewMember]) -> Vec<&'a str> {
        let name = |member: &'a ViewMember| -> &'a str {
            self.names.name_of_id(&self.logs[log], &member.uuid).or(member.name.as_deref()).unwrap_or(&member.uuid)
        };
        members.iter().map(name).collect()
    }
}

fn is_view(event: &Event) -> bool {
    matches!(event, Event::GcommView { .. })
}

/// Returns the location of each view that a node logs while it leaves the cluster.
///
/// The node is alone in such a view, but no quorum was lost. It is recognized by the empty view that follows
/// immediately.
fn find_shutdown_views(logs: &[Log]) -> BTreeSet<EventLocation> {
    let mut locations = BTreeSet::new();
    for (log_id, log) in logs_with_ids(logs) {
        let mut previous: Option<&TimedEvent> = None;
        for timed in log.event_log.events.iter() {
            let Event::GcommView { status, .. } = &timed.event else { continue };
            match (status, previous) {
                (ViewStatus::Empty, Some(last))
                    if last.process == timed.process && is_same_event_time(last.at, timed.at) =>
                {
                    locations.insert(EventLocation::new(log_id, last));
                }
                _ => {}
            }
            previous = Some(timed);
        }
    }
    locations
}

/// Returns whether two times are within [`SAME_VIEW_CHANGE_WINDOW`]. An unknown time matches any other.
fn is_same_event_time(first: Option<NaiveDateTime>, second: Option<NaiveDateTime>) -> bool {
    first.zip(second).is_none_or(|(first, second)| (first - second).abs() <= SAME_VIEW_CHANGE_WINDOW)
}

/// What the views of all logs show about the end of a view, for lookups by its ID.
#[derive(Debug, Default)]
pub(super) struct ViewIndex<'a> {
    /// The ID of the last view of each server process that was killed.
    pub last_before_kill: BTreeSet<(GaleraId, u64)>,
    /// By cluster and sequence number, the representative of each primary view that a primary view directly followed in
    /// some server process, and that next view.
    pub primary_successors: BTreeMap<(ClusterId, u64), Vec<(GaleraId, &'a View)>>,
}

impl<'a> ViewIndex<'a> {
    pub(super) fn new(logs: &'a [Log]) -> Self {
        let mut index = Self::default();
        for log in logs {
            let mut views = log.membership.views().peekable();
            while let Some((record, view)) = views.next() {
                let Some(id @ (representative, sequence)) = view.id else { continue };
                match views.peek().filter(|(next, _)| next.process == record.process) {
                    Some(&(_, next)) if view.is_primary && next.is_primary => {
                        index
                            .primary_successors
                            .entry((log.cluster, sequence))
                            .or_default()
                            .push((representative, next));
                    }
                    None if log.process(record.process).is_some_and(|last| last.ending == ProcessEnding::Killed) => {
                        index.last_before_kill.insert(id);
                    }
                    _ => {}
                }
            }
        }
        index
    }
}

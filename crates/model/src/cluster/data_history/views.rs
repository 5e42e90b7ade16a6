//! Merges the quorum results of all logs into the primary views of a cluster, and orders them without relying on clocks.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use chrono::NaiveDateTime;
use galera_rca_log::file_name::is_of_previous_container;
use galera_rca_log::parse::event::{Event, GaleraId, ViewMember};
use galera_rca_log::parse::vocabulary::{ComponentStatus, MemberState, ViewStatus};

use super::Formation;
use crate::cluster::Moment;
use crate::event_log::TimedEvent;
use crate::hash::HashMap;
use crate::identity::id::is_same_id;
use crate::ids::LogId;
use crate::log::Log;
use crate::process::ServerProcess;
use crate::retain::compaction::{Omission, OmissionKind};
use crate::thresholds::SAME_VIEW_CHANGE_WINDOW;

/// The first replication protocol in which a view change consumes a seqno (`PROTO_VER_ORDERED_CC` in
/// `galera/src/replicator_smm.hpp`).
const ORDERED_VIEWS_PROTOCOL: u32 = 10;

/// An event in the logs of one node.
#[derive(Clone, Copy)]
pub(super) struct NodeEvent<'a> {
    pub event: &'a Event,
    pub line: Moment,
    /// Index of the server process in the log of `line`.
    process_index: usize,
    pub process: Option<&'a ServerProcess>,
    /// The event is the quorum result of a primary view. Its `conf_id` does not show that: it is -1 after `pc.recovery`.
    pub is_view: bool,
    /// Lines are missing between the previous event and this one, and the server may have been restarted in that time.
    pub follows_gap: bool,
    /// The cycles that were left out between the previous event and this one.
    pub omitted: Option<&'a Omission>,
}

/// A primary view, with the position at which it began.
pub(super) struct PrimaryView<'a> {
    pub uuid: GaleraId,
    /// The group's seqno before the view change.
    pub seqno: i64,
    pub takes_seqno: bool,
    /// The `conf_id`, which grows by one with each view of a component.
    pub number: i64,
    /// Views between `parent` and this one may have been left out. They are known to be of the same branch.
    pub follows_omission: bool,
    pub size: usize,
    /// The number of members that need no state transfer.
    pub joined: usize,
    /// Empty if no log lists them.
    pub members: &'a [ViewMember],
    /// The quorum result in the log that lists the members.
    pub line: Moment,
    /// The members that logged the view.
    pub entries: Vec<ViewEntry>,
    /// The names of the members that became Synced in this view.
    pub synced: Vec<&'a str>,
    /// The view that this one directly follows, or `None` if no log shows one.
    pub parent: Option<usize>,
    /// The seqno at which the next view began. No member can have a later seqno from this view, because a write-set is
    /// delivered only after all members have received it (safe delivery, `gcomm/src/evs_proto.cpp`).
    pub continued_at: Option<i64>,
}

/// How one node entered a primary view.
#[derive(Clone, Copy)]
pub(super) struct ViewEntry {
    /// Index of the node.
    pub node: usize,
    /// The node's previous view.
    pub previous: Option<usize>,
    /// How the component came about, if this node started it. `None` if the node was already in a primary component.
    pub formation: Option<Formation>,
    /// The line that shows the formation.
    pub line: Moment,
    /// The node had the group's position, and needed no state transfer.
    pub has_state: bool,
    /// When a state transfer to the node ended in this view.
    pub joined_at: Option<NaiveDateTime>,
}

impl PrimaryView<'_> {
    /// Returns whether no member needs a state transfer.
    pub(super) fn is_complete(&self) -> bool {
        self.joined == self.size
    }

    /// Returns the seqno that the members have once the view is installed.
    pub(super) fn first_seqno(&self) -> i64 {
        self.seqno.saturating_add(i64::from(self.takes_seqno))
    }

    /// Returns whether both lists of members are known and have no member in common.
    pub(super) fn is_disjoint_from(&self, members: &[ViewMember]) -> bool {
        let is_shared = |own: &ViewMember| members.iter().any(|other| is_same_id(&own.uuid, &other.uuid));
        !self.members.is_empty() && !members.is_empty() && !self.members.iter().any(is_shared)
    }
}

/// Returns the events of one node's logs in order. Where logs overlap, the one that begins first is used.
pub(super) fn node_events<'a>(logs: &'a [Log], own_logs: &[LogId]) -> Vec<NodeEvent<'a>> {
    let mut ordered: Vec<LogId> = own_logs.iter().copied().filter(|&id| !logs[id].is_reversed()).collect();
    // The output of `--wsrep-recover` and the log of the host matter only after the server's own log.
    ordered.sort_by_cached_key(|&id| {
        let events = &logs[id].event_log;
        (events.of_kinds(&["quorum", "shift"]).is_empty(), events.events.iter().find_map(|timed| timed.at))
    });

    let mut events: Vec<NodeEvent<'a>> = Vec::new();
    for id in ordered {
        // The printed times are compared, because the logs of one node share its clock.
        let last_time = events.iter().rev().find_map(|event| event.line.position.time);
        let covered_until = last_time.map(|time| time.utc_or_local());

        let mut is_new = covered_until.is_none();
        for timed in logs[id].event_log.events.iter() {
            is_new |= timed.time.map(|time| time.utc_or_local()) > covered_until;
            if is_new {
                let event = node_event(logs, id, timed, events.last());
                events.push(event);
            }
        }
    }
    events
}

/// Describes an event of the log `id`. `previous` is the node's event before it, which may be from another log.
fn node_event<'a>(
    logs: &'a [Log],
    id: LogId,
    timed: &'a TimedEvent,
    previous: Option<&NodeEvent<'a>>,
) -> NodeEvent<'a> {
    let log = &logs[id];
    let previous_of_process = previous.filter(|last| (last.line.log, last.process_index) == (id, timed.process));
    let omission = log.omissions.before(timed.step);

    NodeEvent {
        event: &timed.event,
        line: Moment::new(logs, id, timed.position()),
        process_index: timed.process,
        process: log.process(timed.process),
        is_view: matches!(timed.event, Event::Quorum { component: ComponentStatus::Primary, act_id: Some(_), .. }),
        follows_gap: previous_of_process.is_some_and(|last| has_gap(log, last.line.position.file, timed.file)),
        omitted: omission.filter(|omission| omission.kind != OmissionKind::Gap && previous.is_some()),
    }
}

/// Returns whether lines are missing between two files of a log, if the later one does not begin with a server start.
/// Either a rotated file is missing, or the kubelet has rotated away the start of a container's current run.
fn has_gap(log: &Log, earlier: usize, later: usize) -> bool {
    let Some(files) = log.files.get(earlier..=later) else { return false };
    files.array_windows().any(|[older, newer]| {
        let name = older.path.rsplit('/').next().unwrap_or_default();
        is_of_previous_container(name) || older.rotation > newer.rotation + 1
    })
}

/// What the events so far show about the membership of one node.
#[derive(Default)]
struct MemberTracker<'a> {
    /// The log and the index of the server process that logged the latest event.
    process: Option<(LogId, usize)>,
    /// The node's latest primary view.
    view: Option<usize>,
    is_primary: bool,
    /// The current server process has been, or may have been, in a primary component.
    was_primary: bool,
    /// The members of the view whose quorum result is still to come.
    members: &'a [ViewMember],
    /// How the next primary component comes about, with the line that shows it.
    formation: Option<(Formation, Moment)>,
    /// Cycles have been left out since `view`.
    follows_omission: bool,
}

impl MemberTracker<'_> {
    /// Forgets the state that does not survive a restart or a gap before `event`.
    fn reset_if_interrupted(&mut self, event: &NodeEvent<'_>) {
        let process = Some((event.line.log, event.process_index));
        let is_other_process = std::mem::replace(&mut self.process, process) != process;
        // Omitted cycles end in the state in which they began, even if the server was restarted in them.
        let is_same_state = event.omitted.is_some() && !matches!(event.event, Event::ServerStart { .. });

        if event.follows_gap {
            self.is_primary = false;
            self.was_primary = true;
        } else if is_other_process && !is_same_state {
            // A log may begin while its server is a member.
            self.is_primary = event.process.is_none_or(|process| !process.start_seen);
            self.was_primary = self.is_primary;
        } else {
            return;
        }
        self.members = &[];
        self.formation = None;
    }
}

/// The primary views of a cluster.
#[derive(Default)]
pub(super) struct PrimaryViews<'a> {
    pub list: Vec<PrimaryView<'a>>,
    /// Indexes of `list`, keyed by state UUID, seqno, view number and size.
    by_quorum: HashMap<(GaleraId, i64, i64, u32), Vec<usize>>,
    /// The omissions of all logs, each with its log and the node's last view before it.
    omissions: Vec<(LogId, usize, &'a Omission)>,
}

impl<'a> PrimaryViews<'a> {
    /// Adds the views in the events of the node with this index.
    pub(super) fn add_node(&mut self, node: usize, events: &[NodeEvent<'a>]) {
        let mut tracker = MemberTracker::default();
        for event in events {
            if let Some((view, omission)) = tracker.view.zip(event.omitted) {
                self.omissions.push((event.line.log, view, omission));
                tracker.follows_omission = true;
            }
            tracker.reset_if_interrupted(event);

            match event.event {
                Event::GcommView { status: ViewStatus::Primary, members, .. } => tracker.members = members,
                // A log may begin after the start line of its server.
                Event::SavedState { .. } => (tracker.is_primary, tracker.was_primary) = (false, false),
                Event::Bootstrapping { .. } => tracker.formation = Some((Formation::Bootstrap, event.line)),
                Event::Component { primary: true, bootstrap: true, .. } if tracker.formation.is_none() => {
                    let formation = if tracker.was_primary { Formation::Forced } else { Formation::Recovery };
                    tracker.formation = Some((formation, event.line));
                }
                Event::NonPrimary
                | Event::Component { primary: false, .. }
                | Event::Shift { to: MemberState::Open | MemberState::Closed, .. } => tracker.is_primary = false,
                Event::Quorum { .. } if event.is_view => self.add_entry(node, event, &mut tracker),
                _ => {
                    if tracker.is_primary
                        && let Some(view) = tracker.view
                    {
                        self.observe_in_view(view, event);
                    }
                }
            }
        }
    }

    /// Records that a node has entered the view whose quorum result is `event`.
    fn add_entry(&mut self, node: usize, event: &NodeEvent<'a>, tracker: &mut MemberTracker<'a>) {
        let Event::Quorum { conf_id, joined, total, .. } = event.event else { return };
        let Some(view) = self.find_or_add(node, event, std::mem::take(&mut tracker.members)) else { return };

        let logged_formation = tracker.formation.take();
        let continues = tracker.is_primary && logged_formation.is_none();
        let default = if (*conf_id, *total) == (0, 1) { Formation::Bootstrap } else { Formation::Merge };
        let (formation, line) = logged_formation.unwrap_or((default, event.line));

        self.list[view].follows_omission |= std::mem::take(&mut tracker.follows_omission);
        self.list[view].entries.push(ViewEntry {
            node,
            previous: tracker.view,
            formation: (!continues).then_some(formation),
            line,
            has_state: joined == total || (continues && tracker.view.is_none()),
            joined_at: None,
        });

        tracker.view = Some(view);
        tracker.is_primary = true;
        tracker.was_primary = true;
    }

    /// Records what a line after a quorum result shows about the node that was added to the view last.
    fn observe_in_view(&mut self, view: usize, event: &NodeEvent<'a>) {
        let view = &mut self.list[view];
        let Some(entry) = view.entries.last_mut() else { return };
        match event.event {
            Event::Restored { to, .. } => entry.has_state = !matches!(to, MemberState::Primary | MemberState::Joiner),
            Event::TransferRequired { .. }
            | Event::HistoryReversed { .. }
            | Event::Shift { to: MemberState::Primary | MemberState::Joiner, .. } => entry.has_state = false,
            Event::SstReceived { .. } => (entry.has_state, entry.joined_at) = (false, event.line.at),
            Event::MemberSynced { name, .. } if !view.synced.contains(&name.as_str()) => view.synced.push(name),
            _ => {}
        }
    }

    /// Returns the view of a quorum result, which is added if no other node has logged it.
    fn find_or_add(&mut self, node: usize, event: &NodeEvent<'a>, members: &'a [ViewMember]) -> Option<usize> {
        let Event::Quorum { conf_id, joined, total, act_id, protocols, group_uuid, .. } = event.event else {
            return None;
        };
        let seqno = act_id.unwrap_or(-1);
        let size = *total as usize;
        // Another thread logs the list of members, and may already be at the next view.
        let members = if members.len() == size { members } else { &[] };

        let candidates = self.by_quorum.entry((*group_uuid, seqno, *conf_id, *total)).or_default();
        for &index in candidates.iter() {
            let view = &mut self.list[index];
            let has_room = view.entries.len() < size || !(members.is_empty() || view.members.is_empty());
            let is_new_to_node = view.entries.last().is_none_or(|last| last.node != node);
            if has_room && !view.is_disjoint_from(members) && is_new_to_node {
                if view.members.is_empty() {
                    (view.members, view.line) = (members, event.line);
                }
                return Some(index);
            }
        }

        let protocol = protocols.as_ref().and_then(|versions| versions.split('/').nth(1)?.parse::<u32>().ok());
        candidates.push(self.list.len());
        self.list.push(PrimaryView {
            uuid: *group_uuid,
            seqno,
            number: *conf_id,
            follows_omission: false,
            takes_seqno: protocol.is_none_or(|protocol| protocol >= ORDERED_VIEWS_PROTOCOL),
            size,
            joined: *joined as usize,
            members,
            line: event.line,
            entries: Vec::new(),
            synced: Vec::new(),
            parent: None,
            continued_at: None,
        });
        Some(self.list.len() - 1)
    }

    /// Links each view to its parent, and returns the indexes of the views in an order that agrees with every log. Time
    /// decides only between views that share no node. Views about whose order the logs disagree are left out.
    pub(super) fn link_and_order(&mut self, logs: &[Log]) -> Vec<usize> {
        let mut successors = vec![Vec::new(); self.list.len()];
        let mut waiting_for = vec![0_usize; self.list.len()];
        for (index, waiting) in waiting_for.iter_mut().enumerate() {
            for previous in self.list[index].entries.iter().filter_map(|entry| entry.previous) {
                successors[previous].push(index);
                *waiting += 1;
            }
            self.link(index);
            if let Some(earlier) = self.view_before_omission_of(index, logs) {
                let view = &mut self.list[index];
                (view.parent, view.follows_omission) = (view.parent.or(Some(earlier)), true);
                successors[earlier].push(index);
                *waiting += 1;
            }
        }

        let key = |index: usize| Reverse((self.list[index].line.at, self.list[index].seqno, index));
        let mut ready: BinaryHeap<_> = (0..self.list.len()).filter(|&index| waiting_for[index] == 0).map(key).collect();
        let mut order = Vec::new();
        while let Some(Reverse((_, _, index))) = ready.pop() {
            order.push(index);
            for &next in &successors[index] {
                waiting_for[next] -= 1;
                if waiting_for[next] == 0 {
                    ready.push(key(next));
                }
            }
        }
        order
    }

    /// Returns an earlier view of the same branch, if one log has kept the view with this index and another has left it
    /// out. Each log leaves out other cycles, so a view may be left only in the log of its joiner.
    fn view_before_omission_of(&self, index: usize, logs: &[Log]) -> Option<usize> {
        let view = &self.list[index];
        let is_continued = |entry: &ViewEntry| matches!(entry.formation, None | Some(Formation::Merge));
        if view.entries.len() >= view.size || !view.entries.iter().all(is_continued) {
            return None;
        }

        let mut candidates = Vec::new();
        for &(log, earlier, omission) in &self.omissions {
            let (before, (after, last)) = (&self.list[earlier], omission.view_numbers);
            let from = omission.from.map(|from| logs[log].clock.correct(from) - SAME_VIEW_CHANGE_WINDOW);
            let to = omission.to.map(|to| logs[log].clock.correct(to) + SAME_VIEW_CHANGE_WINDOW);
            let is_within = after < view.number && view.number <= last && (from..=to).contains(&view.line.at);
            if is_within && before.uuid == view.uuid && before.seqno <= view.seqno && before.number < view.number {
                candidates.push(earlier);
            }
        }

        // Both sides of a split brain can have views with these numbers.
        candidates.into_iter().max_by_key(|&earlier| !self.list[earlier].is_disjoint_from(view.members))
    }

    fn link(&mut self, index: usize) {
        let view = &self.list[index];
        let previous = view.entries.iter().filter(|entry| entry.formation.is_none()).filter_map(|entry| entry.previous);
        let candidates = previous.filter(|&other| self.list[other].uuid == view.uuid);
        // A log from which lines were dropped skips views, so the latest candidate is the parent.
        let parent = candidates.max_by_key(|&other| self.list[other].seqno);
        let seqno = view.seqno;
        if let Some(parent) = parent.filter(|&parent| self.list[parent].seqno <= seqno) {
            self.list[index].parent = Some(parent);
            self.list[parent].continued_at = self.list[parent].continued_at.max(Some(seqno));
        }
    }
}

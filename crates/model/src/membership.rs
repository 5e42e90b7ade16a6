//! Records what one log shows about the other members: its views, why members departed, and who joined or synced.
//!
//! A view lists a member that shut down and a member that died in the same way, as `partitioned`. The difference is in
//! the lines before the view: only a failure is preceded by timeouts or reconnection attempts (`gcomm/src/gmcast.cpp`,
//! `gcomm/src/evs_proto.cpp`). Those lines are too numerous to retain, so they are evaluated while the log is read.

use std::ops::RangeInclusive;

use compact_str::CompactString;
use galera_rca_log::parse::event::{Event, GaleraId, ViewMember};
use galera_rca_log::parse::vocabulary::{ComponentStatus, ViewStatus};

use super::copy_on_write::PagedQueue;
use super::identity::id::{is_known_name, is_nil_uuid, is_same_id};
use super::process::{LinePosition, ServerProcess};
use crate::log::Log;
use crate::platform::detect_platform;
use crate::retain::compaction::{Omissions, StepNumber};
use crate::unanswered_links::UnansweredLinks;
use crate::view_sequence::ViewSequence;

/// Number of the latest members whose departure is kept, however old it is.
const MAX_REMEMBERED_MEMBERS: usize = 64;

/// Maximum number of failing links tracked at a time. A real cluster has only a few members.
const MAX_FAILING_LINKS: usize = 64;

/// Number of the latest lines about restored connections that are kept.
const MAX_RECONNECTIONS: usize = 64;

/// How a member departed from a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DepartureKind {
    /// The member announced that it was leaving.
    Graceful,
    /// The member stopped responding, but its connections stayed open. It is frozen or cut off, or its host is down.
    TimedOut,
    /// The connection to the member broke.
    Disconnected,
    /// The connection to the member broke and its host refused new ones, so its process has ended.
    Refused,
    /// The connection to the member broke before it could time out, and new ones got no answer.
    ClosedAndUnanswered,
}

impl DepartureKind {
    /// Returns whether this departure in the log of `observer` shows that the server of the member has ended. The address
    /// of a container ends with its server, so nothing is left to refuse a connection. On a host, a firewall that drops
    /// only incoming packets has the same effect.
    pub(crate) fn shows_death(self, observer: &Log) -> bool {
        self == Self::Refused || (self == Self::ClosedAndUnanswered && !detect_platform(observer).is_host())
    }
}

/// A member that was in the previous view and is not in this one.
#[derive(Clone, Copy, Debug)]
pub struct Departure {
    pub id: GaleraId,
    pub kind: DepartureKind,
}

/// A primary or non-primary view of group communication.
#[derive(Clone, Debug)]
pub struct View {
    /// The representative and the sequence number, which are the same in the logs of all members.
    pub id: Option<(GaleraId, u64)>,
    pub is_primary: bool,
    pub members: Vec<GaleraId>,
    /// The members' names from the state exchange, each with its index in `members`. Empty for a non-primary view.
    pub names: Vec<(usize, CompactString)>,
    pub departures: Vec<Departure>,
    /// Number of other members that need a state transfer, or `None` if no quorum result followed the view.
    pub joiners: Option<u32>,
}

/// What a [`MembershipRecord`] reports.
#[derive(Clone, Debug)]
pub enum MembershipChange {
    View(View),
    /// The member with this name requested a state transfer.
    Joining(CompactString),
    /// The member with this name became Synced.
    Synced(CompactString),
}

/// A line that reports a change of membership.
#[derive(Clone, Debug)]
pub struct MembershipRecord {
    pub position: LinePosition,
    /// Index of the server process, counted from the start of the log.
    pub process: usize,
    pub change: MembershipChange,
    pub(crate) step: StepNumber,
}

impl MembershipRecord {
    /// Returns the record together with its view, or `None` if it reports another change.
    pub(crate) fn with_view(&self) -> Option<(&Self, &View)> {
        match &self.change {
            MembershipChange::View(view) => Some((self, view)),
            _ => None,
        }
    }
}

/// The membership changes of one log, and the links that are failing at its end.
#[derive(Clone, Debug, Default)]
pub struct Membership {
    /// The records in log order.
    pub records: PagedQueue<MembershipRecord>,
    /// Number of times that a member, including this node, has become Synced.
    pub sync_count: u64,
    /// Number of views in which a member was lost to a failure.
    pub loss_count: u64,
    /// The latest member that asked this node for a backup.
    backup_client: Option<CompactString>,
    /// The peers to which the link has failed and not recovered, with how they would depart.
    failing_links: Vec<Departure>,
    pub(crate) unanswered_links: UnansweredLinks,
    pub(crate) view_sequence: ViewSequence,
    /// How the link to a missing peer has failed. The node logs that one is missing before it names the peer.
    unnamed_failure: Option<DepartureKind>,
    /// The running server still asks for relaying, even if it has installed views since it began to.
    pub(crate) lacks_direct_link: bool,
    /// A connection has been established while the server was asking for relaying.
    has_new_link: bool,
    /// The latest lines at which a connection had been established and no peer needed a relay, in log order.
    pub(crate) reconnections: Vec<LinePosition>,
    /// The node has announced that it aborts, and is closing its connections.
    is_aborting: bool,
    /// The members of the latest view, or `None` if the log begins after that view.
    members: Option<Vec<GaleraId>>,
}

impl Membership {
    /// Updates the records from an event of `process`.
    pub(crate) fn observe(&mut self, event: &Event, position: LinePosition, process: &ServerProcess, step: StepNumber) {
        self.unanswered_links.observe(event, position);
        self.view_sequence.observe(event, position.time, process.number);
        self.observe_reconnection(event, position);

        let change = match event {
            Event::GcommView {
                status: status @ (ViewStatus::Primary | ViewStatus::NonPrimary),
                id,
                seq,
                members,
                left,
                partitioned,
                ..
            } => {
                let is_primary = *status == ViewStatus::Primary;
                self.is_aborting &= !is_primary;
                let departures = self.reportable_departures(left.iter().chain(partitioned), is_primary, process);
                let has_loss = departures.iter().any(|departure| departure.kind != DepartureKind::Graceful);
                self.loss_count += u64::from(has_loss);

                let members: Vec<GaleraId> = members.iter().map(|member| member.uuid).collect();
                self.members = Some(members.clone());
                self.unnamed_failure = None;
                self.failing_links.clear();

                MembershipChange::View(View {
                    id: id.zip(*seq),
                    is_primary,
                    members,
                    names: Vec::new(),
                    departures,
                    joiners: None,
                })
            }
            Event::MemberSynced { name, .. } => {
                self.sync_count += 1;
                MembershipChange::Synced(name.clone())
            }
            Event::TransferRequested { joiner, .. } | Event::NoDonor { joiner, .. } => {
                // A joiner without a donor repeats its request every second.
                let last = self.records.last().map(|record| &record.change);
                if matches!(last, Some(MembershipChange::Joining(name)) if name == joiner) {
                    return;
                }
                MembershipChange::Joining(joiner.clone())
            }
            event => return self.observe_context(event),
        };

        self.records.push(MembershipRecord { position, process: process.number, change, step });
    }

    /// Records the line at which the direct connections work again. Relaying also ends if the missing peer is removed from
    /// the view, so its end counts only after a new connection.
    fn observe_reconnection(&mut self, event: &Event, position: LinePosition) {
        let is_restored = match event {
            Event::ConnectionEstablished { .. } => {
                self.has_new_link = self.lacks_direct_link;
                !self.lacks_direct_link
            }
            Event::RelayOff => std::mem::take(&mut self.has_new_link),
            // The timeout of an attempt that another connection has overtaken names no peer.
            Event::PeerTimeout { peer, .. } if is_nil_uuid(peer) => false,
            Event::PeerTimeout { .. } | Event::ServerStart { .. } => {
                self.has_new_link = false;
                false
            }
            _ => false,
        };
        if !is_restored {
            return;
        }

        if self.reconnections.len() == MAX_RECONNECTIONS {
            self.reconnections.remove(0);
        }
        self.reconnections.push(position);
    }

    /// Removes the records that `omissions` hide, except for the last view of each member, the last change in
    /// that view, and the view that shows the member's departure.
    pub(crate) fn remove_omitted(&mut self, omissions: &Omissions) {
        let (mut names, mut required) = (Vec::new(), Vec::new());
        let (mut next_view, mut next_change) = (None, None);
        for record in self.records.iter().rev() {
            let MembershipChange::View(view) = &record.change else {
                next_change = next_change.or(Some(record.step));
                continue;
            };
            for (_, name) in &view.names {
                if names.len() < MAX_REMEMBERED_MEMBERS && !names.contains(&name) {
                    names.push(name);
                    required.extend([Some(record.step), next_change, next_view].into_iter().flatten());
                }
            }
            (next_view, next_change) = (Some(record.step), None);
        }

        self.records.retain(|record| {
            !omissions.hides_states_of(record.step..record.step + 1) || required.contains(&record.step)
        });
    }

    /// Handles the events that qualify the previous or the next view.
    fn observe_context(&mut self, event: &Event) {
        match event {
            Event::NeverReceives => self.is_aborting = true,
            Event::BackupRequest => {
                if let Some(MembershipChange::Joining(name)) = self.records.last().map(|record| &record.change) {
                    self.backup_client = Some(name.clone());
                }
            }
            Event::ServerStart { .. } => {
                self.is_aborting = false;
                self.members = Some(Vec::new());
                self.unnamed_failure = None;
                self.lacks_direct_link = false;
                self.failing_links.clear();
            }
            // After a short partition, a node returns to SYNCED without any message to the group.
            Event::Restored { .. } => self.sync_count += 1,
            Event::Quorum { joined, total, component: ComponentStatus::Primary, .. } => {
                if let Some(view) = self.unfinished_view() {
                    view.joiners = Some(total.saturating_sub(*joined));
                }
            }
            Event::TransferRequired { .. } => {
                if let Some(view) = self.unfinished_view() {
                    view.joiners = view.joiners.map(|joiners| joiners.saturating_sub(1));
                }
            }
            Event::StateExchange { index: Some(index), name: Some(name), .. } if is_known_name(name) => {
                if let Some((view, index)) = self.unfinished_view().zip(usize::try_from(*index).ok())
                    && view.names.len() < view.members.len()
                {
                    view.names.push((index, name.clone()));
                }
            }
            Event::RelayOn { peers } => {
                self.lacks_direct_link = !peers.is_empty();
                self.unnamed_failure = self.lacks_direct_link.then_some(DepartureKind::Disconnected);
            }
            Event::RelayOff => (self.unnamed_failure, self.lacks_direct_link) = (None, false),
            Event::PeerTimeout { peer, is_connected: false, .. } if is_nil_uuid(peer) => {
                self.qualify_broken_links(DepartureKind::ClosedAndUnanswered);
            }
            Event::PeerTimeout { peer, .. } => self.add_failing_link(*peer, DepartureKind::TimedOut),
            Event::Reconnecting { peer, .. } | Event::Suspect { peer } | Event::Inactive { peer } => {
                let kind = self.unnamed_failure.filter(|_| self.failing_links.is_empty());
                self.add_failing_link(*peer, kind.unwrap_or(DepartureKind::Disconnected));
            }
            // The line does not name the peer, but follows the attempt to reconnect.
            Event::ConnectFailed { errno: Some(errno), .. } if errno.as_str() == "ECONNREFUSED" => {
                if self.misses_unnamed_peer() {
                    self.unnamed_failure = Some(DepartureKind::Refused);
                }
                self.qualify_broken_links(DepartureKind::Refused);
            }
            Event::ConnectionEstablished { peer, .. } => self.failing_links.retain(|link| !is_same_id(&link.id, peer)),
            _ => {}
        }
    }

    /// Returns the view that was logged last, unless another change has followed it.
    fn unfinished_view(&mut self) -> Option<&mut View> {
        match &mut self.records.last_mut()?.change {
            MembershipChange::View(view) => Some(view),
            _ => None,
        }
    }

    /// Records the result of an attempt to reconnect in the links that broke without a timeout. A refusal is final.
    fn qualify_broken_links(&mut self, result: DepartureKind) {
        for link in &mut self.failing_links {
            if matches!(link.kind, DepartureKind::Disconnected | DepartureKind::ClosedAndUnanswered) {
                link.kind = result;
            }
        }
    }

    fn add_failing_link(&mut self, id: GaleraId, kind: DepartureKind) {
        let is_known = self.failing_links.iter().any(|link| is_same_id(&link.id, &id));
        if !is_known && !is_nil_uuid(&id) && self.failing_links.len() < MAX_FAILING_LINKS {
            self.failing_links.push(Departure { id, kind });
        }
    }

    /// Returns the departures that a view of `process` shows. A non-primary view shows only failures.
    fn reportable_departures<'e>(
        &self,
        absent: impl Iterator<Item = &'e ViewMember>,
        is_primary: bool,
        process: &ServerProcess,
    ) -> Vec<Departure> {
        let mut departures = self.departures(absent);
        if is_primary {
            return departures;
        }

        // The node may lose its quorum before it has logged which peer it misses.
        if self.misses_unnamed_peer() {
            departures.iter_mut().for_each(|departure| departure.kind = DepartureKind::Disconnected);
        }

        // A node that is leaving logs a view in which all others are gone, which says nothing about them.
        let is_leaving = process.stopping || self.is_aborting;
        departures.retain(|departure| departure.kind != DepartureKind::Graceful && !is_leaving);
        departures
    }

    /// Returns those of the `absent` members that were in the previous view. Later views list them again.
    fn departures<'e>(&self, absent: impl Iterator<Item = &'e ViewMember>) -> Vec<Departure> {
        let mut departures = Vec::new();
        for ViewMember { uuid, .. } in absent {
            if self.members.as_ref().is_none_or(|members| members.iter().any(|member| is_same_id(member, uuid))) {
                let link = self.failing_links.iter().find(|link| is_same_id(&link.id, uuid));
                departures.push(Departure { id: *uuid, kind: link.map_or(DepartureKind::Graceful, |link| link.kind) });
            }
        }
        departures
    }

    /// Iterates over the views in log order, each with its record.
    pub fn views(&self) -> impl DoubleEndedIterator<Item = (&MembershipRecord, &View)> {
        self.records.iter().filter_map(MembershipRecord::with_view)
    }

    /// Iterates over the views of the server processes with these indexes, in log order.
    pub(crate) fn views_of_processes(
        &self,
        processes: RangeInclusive<usize>,
    ) -> impl DoubleEndedIterator<Item = (&MembershipRecord, &View)> {
        let start = self.records.partition_point(|record| record.process < *processes.start());
        let end = self.records.partition_point(|record| record.process <= *processes.end());
        self.records.range(start..end).filter_map(MembershipRecord::with_view)
    }

    /// Returns the view that was logged at `position`.
    pub(crate) fn view_at(&self, position: LinePosition) -> Option<&View> {
        let line = |position: LinePosition| (position.file, position.line);
        let end = self.records.partition_point(|record| line(record.position) <= line(position));
        // The search usually ends at once. It covers all records, because the line numbers of merged files are unordered.
        let records = self.records.range(0..end).rev().chain(self.records.range(end..self.records.len()));
        let (_, view) = records.filter(|record| record.position == position).find_map(MembershipRecord::with_view)?;
        Some(view)
    }

    /// Returns whether `name` is the latest member that asked this node for a backup.
    pub fn is_backup_client(&self, name: &str) -> bool {
        self.backup_client.as_deref() == Some(name)
    }

    /// Returns the IDs of the peers that the node was trying to reach when its log ended.
    pub fn failing_peers(&self) -> impl Iterator<Item = &GaleraId> {
        self.failing_links.iter().map(|link| &link.id)
    }

    /// Returns whether the log ends just after the node missed a peer, before it logged which one.
    pub fn misses_unnamed_peer(&self) -> bool {
        self.unnamed_failure.is_some() && self.failing_links.is_empty()
    }
}

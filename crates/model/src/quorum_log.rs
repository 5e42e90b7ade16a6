//! Records what one log shows about quorum: each loss of the primary component with the view before it, the weights and
//! timeouts in effect, and what the node or another member is waiting for.
//!
//! This runs while the log is read, because a waiting node repeats its messages every second and would displace the
//! views from the retained events. The cluster model combines all logs.

use std::collections::BTreeMap;

use compact_str::CompactString;
use galera_rca_log::parse::event::{Event, GaleraId, OptionList, ViewMember};
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ViewStatus;

use super::burst::Phase;
use super::copy_on_write::PagedQueue;
use super::identity::id::is_same_id;
use super::process::{EvidenceLine, LinePosition, ServerProcess};
use crate::retain::compaction::RetentionFactor;
use crate::thresholds::{EvsTimeouts, SAME_REQUEST_WINDOW, SAME_VIEW_CHANGE_WINDOW};

/// Number of the latest records of each kind that are kept per log.
const MAX_RECORDS: usize = 100;

/// Maximum number of members that are tracked at a time. A real cluster has only a few.
const MAX_MEMBERS: usize = 64;

/// A line that a finding can cite, with the part of the log that it belongs to.
#[derive(Clone, Debug)]
pub struct CitedLine {
    pub line: EvidenceLine,
    pub phase: Phase,
}

/// A member of a view.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SegmentMember {
    pub id: GaleraId,
    /// Its `gmcast.segment`. Galera 2 prints none, which counts as 0.
    pub segment: u32,
}

/// A primary view of group communication.
#[derive(Clone, Debug)]
pub(crate) struct PrimaryView {
    pub sequence: u64,
    pub members: Vec<SegmentMember>,
    /// `None` if the log begins after the view, whose members are then those that the next view lists.
    pub position: Option<LinePosition>,
}

/// The first non-primary view after a primary one.
#[derive(Clone, Debug)]
pub(crate) struct LossRecord {
    pub view: CitedLine,
    pub primary: PrimaryView,
    /// The members of the non-primary view. Empty if the node turned out to be leaving the group, which is no loss.
    pub component: Vec<GaleraId>,
    /// The members that the view lists as having left gracefully.
    pub left: Vec<GaleraId>,
    /// The members of the largest non-primary view that followed soon, or else those of `component`.
    pub regrouped: Vec<GaleraId>,
    pub view_change: ViewChange,
}

/// What a node has logged about the next view since its last one.
#[derive(Clone, Debug, Default)]
pub(crate) struct ViewChange {
    /// When the node first suspected each member.
    pub suspicions: Vec<(GaleraId, Option<Timestamp>)>,
    /// The peers whose connection timed out.
    pub silent_peers: Vec<GaleraId>,
    /// Those of them that connected again after they had been suspected.
    pub returned_peers: Vec<GaleraId>,
    /// The members did not agree on the view within `evs.install_timeout`.
    pub has_timed_out: bool,
    /// A change of `pc.weight` was delivered during the view change, which makes the component non-primary.
    pub has_weight_change: bool,
}

/// The provider options that decide quorum, as logged at one start.
#[derive(Clone, Debug)]
pub(crate) struct QuorumOptions {
    pub position: LinePosition,
    /// `None` if the line was truncated before `pc.weight`, as MariaDB does at 1023 bytes.
    pub weight: Option<u32>,
    pub suspect_timeout: Option<CompactString>,
    pub inactive_timeout: Option<CompactString>,
}

/// A change of a member's `pc.weight` at run time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WeightChange {
    pub member: GaleraId,
    pub weight: u32,
    pub position: LinePosition,
    /// The change was delivered during a view change, so it counts only from the next primary view.
    pub is_transitional: bool,
}

/// A start that restored the view in `gvwstate.dat`, and has not reached a primary component.
#[derive(Clone, Debug)]
pub(crate) struct RecoveryRecord {
    pub start: CitedLine,
    /// The last primary view in the log, which is the one that the provider saved.
    pub saved: Option<PrimaryView>,
    /// The members of the latest view.
    pub present: Vec<GaleraId>,
    /// The line of that view.
    pub view: Option<EvidenceLine>,
    /// The latest connection attempt that timed out since that view.
    pub timeout: Option<EvidenceLine>,
    /// A connection has been refused since that view.
    pub was_refused: bool,
}

/// Why a member cannot be a donor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MemberActivity {
    /// It has desynced itself, because of `wsrep_desync`, a global read lock or a rolling schema upgrade.
    Desynced,
    /// It is the donor of another joiner.
    Donating,
    /// It needs a state transfer itself.
    Joining,
}

/// Consecutive requests of one joiner for which no donor was available.
#[derive(Clone, Debug)]
pub(crate) struct RefusalRecord {
    pub joiner: CompactString,
    /// `*any*` or the value of `wsrep_sst_donor`.
    pub wanted: CompactString,
    pub first: CitedLine,
    pub last: EvidenceLine,
    /// A donor was selected after the last refusal.
    pub was_granted: bool,
    /// The members of the primary view at the last request.
    pub members: Vec<SegmentMember>,
    /// The members that were not Synced at the last request, as far as this log shows.
    pub activities: BTreeMap<CompactString, MemberActivity>,
}

/// The records about quorum in one log, each kind in log order.
#[derive(Clone, Debug, Default)]
pub struct QuorumLog {
    pub(crate) retention: RetentionFactor,
    pub(crate) losses: PagedQueue<LossRecord>,
    pub(crate) options: PagedQueue<QuorumOptions>,
    pub(crate) weight_changes: PagedQueue<WeightChange>,
    pub(crate) refusals: PagedQueue<RefusalRecord>,
    /// Set if the latest server process is waiting for `pc.recovery`.
    pub(crate) recovery: Option<RecoveryRecord>,
    /// The latest primary view, also if an earlier server process logged it.
    pub(crate) last_primary: Option<PrimaryView>,
    stage: Stage,
    view_change: ViewChange,
    /// The peers that connected before the first view of the log. They may not have been members until then.
    newcomers: Vec<GaleraId>,
    activities: BTreeMap<CompactString, MemberActivity>,
}

/// The kind of the latest view of the running process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    /// The log has shown neither a start nor a view.
    #[default]
    Unknown,
    Primary,
    /// The view is that of the last loss.
    JustLost,
    /// Further non-primary views have followed the last loss.
    Regrouping,
    /// The process has not been in a primary component yet, or has left the group.
    Outside,
}

/// The line of an event, and the server process that logged it.
#[derive(Clone, Copy)]
pub(crate) struct EventSource<'a> {
    pub position: LinePosition,
    pub text: &'a [u8],
    pub phase: Phase,
    pub process: &'a ServerProcess,
    /// The line is in the time range to which findings are restricted.
    pub is_in_window: bool,
}

impl ViewChange {
    fn suspects(&self, peer: &GaleraId) -> bool {
        self.suspicions.iter().any(|(id, _)| is_same_id(id, peer))
    }

    /// Records the first suspicion of a member.
    fn add_suspicion(&mut self, peer: &GaleraId, time: Option<Timestamp>) {
        if self.suspicions.len() < MAX_MEMBERS && !self.suspects(peer) {
            self.suspicions.push((*peer, time));
        }
    }

    /// Records that a peer has returned, if it connects after it has timed out and been suspected.
    fn observe_connection(&mut self, peer: &GaleraId) {
        if contains_id(&self.silent_peers, peer) && self.suspects(peer) {
            add_id(&mut self.returned_peers, peer);
        }
    }
}

impl EventSource<'_> {
    fn line(self) -> EvidenceLine {
        EvidenceLine::new(self.position, self.text)
    }

    fn cite(self) -> CitedLine {
        CitedLine { line: self.line(), phase: self.phase }
    }

    /// Returns whether the line follows `earlier` within `limit`. Without timestamps it does.
    fn follows_within(self, earlier: LinePosition, limit: chrono::TimeDelta) -> bool {
        let Some((earlier, now)) = earlier.time.zip(self.position.time) else { return true };
        now.utc_or_local() - earlier.utc_or_local() <= limit
    }
}

impl QuorumLog {
    /// Returns whether the last server has restored a view from `gvwstate.dat`, and has not become Primary since.
    pub fn awaits_saved_view(&self) -> bool {
        self.recovery.is_some()
    }

    /// Returns what keeps the member with this `wsrep_node_name` from being Synced, if the last server has logged it.
    pub fn activity_of(&self, name: &str) -> Option<MemberActivity> {
        self.activities.get(name).copied()
    }

    /// Updates the records from the next event of the log.
    pub(crate) fn observe(&mut self, event: &Event, source: EventSource<'_>) {
        match event {
            Event::GcommView { status: ViewStatus::Primary, seq: Some(sequence), members, .. } => {
                let members = segment_members(members.iter());
                self.last_primary = Some(PrimaryView { sequence: *sequence, members, position: Some(source.position) });
                self.stage = Stage::Primary;
                self.recovery = None;
                self.view_change = ViewChange::default();
            }
            Event::GcommView { status: ViewStatus::NonPrimary, .. } => self.observe_non_primary_view(event, source),
            Event::GcommView { status: ViewStatus::Empty, .. } | Event::SelfLeave => self.observe_leave(source),
            Event::ServerStart { .. } => self.observe_start(),
            Event::ArbitratorStart { options } => {
                self.observe_start();
                self.add_options(options, source.position, true);
            }
            Event::ProviderOptions { options } => self.add_options(options, source.position, false),
            Event::NoPrimaryPeers if self.stage == Stage::Unknown => self.stage = Stage::Outside,
            Event::ConnectionEstablished { peer, .. } if self.stage == Stage::Unknown => {
                add_id(&mut self.newcomers, peer);
            }
            Event::ConnectionEstablished { peer, .. } => self.view_change.observe_connection(peer),
            Event::Suspect { peer } => self.view_change.add_suspicion(peer, source.position.time),
            Event::InstallTimedOut => self.view_change.has_timed_out = true,
            Event::WeightChangeEndsPrimary => self.view_change.has_weight_change = true,
            Event::WeightChanged { peer, weight, is_transitional } => {
                let (member, weight, is_transitional) = (*peer, *weight, *is_transitional);
                self.weight_changes.push(WeightChange { member, weight, position: source.position, is_transitional });
                self.weight_changes.keep_last(self.retention.times(MAX_RECORDS));
            }
            Event::ViewRestored => self.begin_recovery(source),
            Event::PeerTimeout { peer, .. } => {
                add_id(&mut self.view_change.silent_peers, peer);
                if let Some(recovery) = &mut self.recovery {
                    recovery.timeout = Some(source.line());
                }
            }
            Event::ConnectFailed { errno: Some(errno), .. } if errno.as_str() == "ECONNREFUSED" => {
                if let Some(recovery) = &mut self.recovery {
                    recovery.was_refused = true;
                }
            }
            _ => self.observe_transfer(event, source),
        }
    }

    /// Returns the primary view that the node is in at the end of the log.
    pub(crate) fn current_primary(&self) -> Option<&PrimaryView> {
        self.last_primary.as_ref().filter(|_| self.stage == Stage::Primary)
    }

    /// Makes clones cheap by switching to shared storage.
    pub(crate) fn share(&mut self) {
        self.losses.share();
        self.options.share();
        self.weight_changes.share();
        self.refusals.share();
    }

    fn observe_start(&mut self) {
        self.stage = Stage::Outside;
        self.recovery = None;
        self.view_change = ViewChange::default();
        self.activities.clear();
    }

    /// Records that a start has restored the view in `gvwstate.dat`.
    fn begin_recovery(&mut self, source: EventSource<'_>) {
        self.recovery = Some(RecoveryRecord {
            start: source.cite(),
            saved: self.last_primary.clone(),
            present: Vec::new(),
            view: None,
            timeout: None,
            was_refused: false,
        });
    }

    /// Extends the last loss by a further non-primary view with the members in `component`.
    fn observe_regrouping(&mut self, component: Vec<GaleraId>, source: EventSource<'_>) {
        self.stage = Stage::Regrouping;
        if let Some(loss) = self.losses.last_mut()
            && component.len() > loss.regrouped.len()
            && source.follows_within(loss.view.line.position, EvsTimeouts::DEFAULT.impact_window())
        {
            loss.regrouped = component;
        }
    }

    /// Records a loss of quorum if the view is the first non-primary one after a primary view.
    fn observe_non_primary_view(&mut self, event: &Event, source: EventSource<'_>) {
        let Event::GcommView { seq: Some(sequence), members, left, partitioned, .. } = event else { return };
        let component = ids(members);
        if let Some(recovery) = &mut self.recovery {
            recovery.present = component.clone();
            recovery.view = Some(source.line());
            recovery.timeout = None;
            recovery.was_refused = false;
        }

        let primary = match self.stage {
            Stage::Primary => self.last_primary.clone(),
            // The view lists every member of the primary view before it, and has the same sequence number.
            Stage::Unknown if !partitioned.is_empty() => {
                let is_old = |member: &&ViewMember| !contains_id(&self.newcomers, &member.uuid);
                let members = segment_members(members.iter().filter(is_old).chain(left).chain(partitioned));
                Some(PrimaryView { sequence: *sequence, members, position: None })
            }
            Stage::JustLost | Stage::Regrouping => return self.observe_regrouping(component, source),
            Stage::Unknown | Stage::Outside => None,
        };
        self.stage = Stage::Outside;

        // A node that stops logs a view in which it is alone, but the others keep their quorum.
        let is_loss = source.process.is_running() && source.is_in_window && !component.is_empty();
        let Some(primary) = primary.filter(|_| is_loss) else { return };
        self.losses.push(LossRecord {
            view: source.cite(),
            primary,
            regrouped: component.clone(),
            component,
            left: ids(left),
            view_change: std::mem::take(&mut self.view_change),
        });
        self.losses.keep_last(self.retention.times(MAX_RECORDS));
        self.stage = Stage::JustLost;
    }

    /// Withdraws the last loss if its view was only the first step of leaving the group, as after a lost vote.
    fn observe_leave(&mut self, source: EventSource<'_>) {
        let is_recent = |loss: &LossRecord| source.follows_within(loss.view.line.position, SAME_VIEW_CHANGE_WINDOW);
        if self.stage == Stage::JustLost
            && let Some(loss) = self.losses.last_mut().filter(|loss| is_recent(loss))
        {
            loss.component.clear();
        }
        self.stage = Stage::Outside;
    }

    /// Records the options of a start. `is_complete` means that an option which is not listed has its default value.
    fn add_options(&mut self, options: &OptionList, position: LinePosition, is_complete: bool) {
        let value = |key: &'static str, default: &'static str| {
            let logged = options.pairs_with_prefix(key).filter(|(name, _)| *name == key).last();
            logged.map(|(_, value)| value).or(is_complete.then_some(default))
        };
        self.options.push(QuorumOptions {
            position,
            weight: value("pc.weight", "1").and_then(|weight| weight.parse::<u8>().ok()).map(u32::from),
            suspect_timeout: value("evs.suspect_timeout", "PT5S").map(CompactString::from),
            inactive_timeout: value("evs.inactive_timeout", "PT15S").map(CompactString::from),
        });
        self.options.keep_last(self.retention.times(MAX_RECORDS));
    }

    /// Follows which members could be donors, and records the requests for which there is none.
    fn observe_transfer(&mut self, event: &Event, source: EventSource<'_>) {
        match event {
            // A donor may take a global read lock for its transfer.
            Event::Desync { name, .. } if !self.activities.contains_key(name) => {
                self.set_activity(name, MemberActivity::Desynced);
            }
            Event::Resync { name, .. } | Event::MemberSynced { name, .. } => {
                self.activities.remove(name);
            }
            Event::TransferRequested { joiner, donor, .. } => {
                if let Some(index) = self.latest_refusal(joiner) {
                    self.refusals[index].was_granted = true;
                }
                self.set_activity(joiner, MemberActivity::Joining);
                if !self.activities.contains_key(donor) {
                    self.set_activity(donor, MemberActivity::Donating);
                }
            }
            Event::NoDonor { joiner, wanted, reason, .. } if reason.contains("temporarily") && source.is_in_window => {
                self.set_activity(joiner, MemberActivity::Joining);
                self.add_refusal(joiner, wanted, source);
            }
            _ => {}
        }
    }

    fn set_activity(&mut self, name: &CompactString, activity: MemberActivity) {
        if self.activities.len() < MAX_MEMBERS {
            self.activities.insert(name.clone(), activity);
        }
    }

    fn latest_refusal(&self, joiner: &str) -> Option<usize> {
        (0..self.refusals.len()).rfind(|&index| self.refusals[index].joiner == joiner)
    }

    fn add_refusal(&mut self, joiner: &CompactString, wanted: &CompactString, source: EventSource<'_>) {
        let members = self.current_primary().map(|view| view.members.clone()).unwrap_or_default();
        let activities = self.activities.clone();
        if let Some(index) = self.latest_refusal(joiner)
            && !self.refusals[index].was_granted
            && source.follows_within(self.refusals[index].last.position, SAME_REQUEST_WINDOW)
        {
            let record = &mut self.refusals[index];
            (record.last, record.members, record.activities) = (source.line(), members, activities);
            return;
        }
        let (joiner, wanted) = (joiner.clone(), wanted.clone());
        self.refusals.push(RefusalRecord {
            joiner,
            wanted,
            first: source.cite(),
            last: source.line(),
            was_granted: false,
            members,
            activities,
        });
        self.refusals.keep_last(self.retention.times(MAX_RECORDS));
    }
}

/// Returns whether one of `ids` identifies the same server process as `id`.
pub(crate) fn contains_id(ids: &[GaleraId], id: &GaleraId) -> bool {
    ids.iter().any(|other| is_same_id(other, id))
}

fn add_id(ids: &mut Vec<GaleraId>, id: &GaleraId) {
    if ids.len() < MAX_MEMBERS && !contains_id(ids, id) {
        ids.push(*id);
    }
}

fn ids(members: &[ViewMember]) -> Vec<GaleraId> {
    members.iter().take(MAX_MEMBERS).map(|member| member.uuid).collect()
}

fn segment_members<'a>(members: impl Iterator<Item = &'a ViewMember>) -> Vec<SegmentMember> {
    members
        .take(MAX_MEMBERS)
        .map(|member| SegmentMember { id: member.uuid, segment: member.segment.unwrap_or(0) })
        .collect()
}

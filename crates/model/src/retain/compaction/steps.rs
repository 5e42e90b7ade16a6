//! Summarizes each timeline event of a log as a [`Step`]: the state in which it was logged, and what it says apart from
//! UUIDs, seqnos and times.

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::{Event, GaleraId};
use galera_rca_log::parse::vocabulary::{ComponentStatus, MemberState, ViewStatus};

use super::StepNumber;
use crate::hash::{HashSet, fingerprint};
use crate::process::{LinePosition, ServerProcess};
use crate::quorum_log::contains_id;
use crate::state::OperationalState;

/// Limits the shapes and the members that are tracked at a time. A real cycle has a few dozen shapes.
const MAX_TRACKED: usize = 256;

/// One timeline event, reduced to what is needed to recognize a cycle.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub number: StepNumber,
    /// The time by the log's own clock.
    pub at: Option<NaiveDateTime>,
    /// A hash of the state before the event and of its kind, or `None` if the event only continues the previous one.
    /// The steps between two equal values are a cycle.
    pub state: Option<u64>,
    /// A hash of the event without its UUIDs and seqnos.
    pub shape: u64,
    pub health: Health,
    /// The `conf_id` of the last primary view before the event.
    pub view_number: i64,
    /// This is the first step of its shape since a member entered or left service.
    pub is_first: bool,
    /// The event may have separated the data of two nodes, or reconciled it afterward.
    pub affects_data: bool,
}

/// How well the cluster was before a step, as far as one log shows. A greater value is better.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Health {
    /// The number of members in service, or 0 if the node itself is not.
    pub serving: u32,
    /// The negated number of starts, transfers and pauses in progress.
    pub idleness: i32,
}

/// The quorum result of a primary view.
#[derive(Clone, Copy, Debug)]
struct QuorumResult {
    uuid: GaleraId,
    number: i64,
    seqno: Option<i64>,
}

/// Follows the state of a node and of its component through the events of one log.
#[derive(Clone, Debug, Default)]
pub(super) struct StepTracker {
    /// The number of the latest step.
    pub number: StepNumber,
    /// Increases whenever the log shows something new, and therefore stays the same during a loop.
    pub epoch: u64,
    pub last_start: StepNumber,
    pub last_primary_view: StepNumber,
    shapes: HashSet<u64>,
    last_time: Option<NaiveDateTime>,
    /// `None` if the server is not running.
    own_state: Option<OperationalState>,
    is_auxiliary: bool,
    is_paused: bool,
    /// The sum of the hashes of the names in the current view.
    names: u64,
    size: u32,
    joined: u32,
    /// The hashes of the names of the members that have requested a transfer.
    joiners: HashSet<u64>,
    /// The hashes of the names of the members that have desynced themselves.
    desynced: HashSet<u64>,
    primary_members: Vec<GaleraId>,
    quorum: Option<QuorumResult>,
    /// No SST has followed the last step that may have separated the node's data from that of others.
    may_have_diverged: bool,
}

impl StepTracker {
    /// Records the name of a member of the current view.
    pub(super) fn add_name(&mut self, name: &str) {
        self.names = self.names.wrapping_add(fingerprint(name));
    }

    /// Returns the step for an event that `process` has already observed.
    pub(super) fn next_step(&mut self, event: &Event, position: LinePosition, process: &ServerProcess) -> Step {
        self.number += 1;
        let at = position.time.map(|time| time.utc_or_local());
        let is_start = matches!(event, Event::ServerStart { .. } | Event::ArbitratorStart { .. });
        let health = self.health(is_start);
        let is_later = std::mem::replace(&mut self.last_time, at) != at || at.is_none();
        let state = (is_start || (is_later && !is_continuation(event))).then(|| {
            let own_state = self.own_state.map(|state| state as u8);
            fingerprint((event.number(), own_state, self.is_auxiliary, self.names, health))
        });
        let (shape, view_number) = (shape_of(event), self.quorum.map_or(-1, |quorum| quorum.number));
        let is_first = self.shapes.insert(shape);
        self.epoch += u64::from(is_first);

        let may_diverge = self.breaks_history(event) || (is_first && shows_divergence(event, process));
        let is_repair = self.may_have_diverged && process.availability.sst_received == Some(position);
        self.may_have_diverged = may_diverge || (self.may_have_diverged && !is_repair);
        self.update_state(event, process);
        if self.serving() != health.serving || self.shapes.len() > MAX_TRACKED {
            self.shapes.clear();
        }
        let affects_data = may_diverge || is_repair;
        Step { number: self.number, at, state, shape, health, view_number, is_first, affects_data }
    }

    fn serving(&self) -> u32 {
        if self.own_state.is_some_and(OperationalState::is_available) { self.joined.max(1) } else { 0 }
    }

    fn health(&self, is_before_start: bool) -> Health {
        let serving = self.serving();
        let operations = if serving == 0 {
            usize::from(!is_before_start) + usize::from(self.is_auxiliary)
        } else {
            let joiners = (self.size.saturating_sub(self.joined) as usize).min(MAX_TRACKED);
            let is_donor = self.own_state == Some(OperationalState::Donor);
            joiners + self.desynced.len() + usize::from(is_donor) + usize::from(self.is_paused)
        };
        Health { serving, idleness: -(operations as i32) }
    }

    /// Returns whether the event shows a primary component that may not continue the previous one in this log.
    fn breaks_history(&mut self, event: &Event) -> bool {
        match event {
            Event::Component { primary, bootstrap, .. } => *primary && *bootstrap,
            Event::GcommView { status: ViewStatus::Primary, members, .. } => {
                let shares_member = members.iter().any(|member| contains_id(&self.primary_members, &member.uuid));
                self.primary_members.clear();
                self.primary_members.extend(members.iter().take(MAX_TRACKED).map(|member| member.uuid));
                !shares_member
            }
            Event::Quorum { component: ComponentStatus::Primary, conf_id, act_id, group_uuid, .. } => {
                let new = QuorumResult { uuid: *group_uuid, number: *conf_id, seqno: *act_id };
                let old = self.quorum.replace(new);
                old.is_none_or(|old| old.uuid != new.uuid || old.number >= new.number || old.seqno > new.seqno)
            }
            _ => false,
        }
    }

    fn update_state(&mut self, event: &Event, process: &ServerProcess) {
        self.own_state = process.availability.last().filter(|_| process.is_running()).map(|change| change.state);
        self.is_auxiliary = process.is_auxiliary();

        match event {
            Event::ServerStart { .. } => {
                self.last_start = self.number;
                self.names = 0;
                self.is_paused = false;
                self.joiners.clear();
                self.desynced.clear();
            }
            Event::GcommView { status, members, .. } => {
                self.names = members.len() as u64;
                if *status == ViewStatus::Primary {
                    self.last_primary_view = self.number;
                }
            }
            Event::Quorum { component: ComponentStatus::Primary, joined, total, .. } => {
                (self.joined, self.size) = (*joined, *total);
                if joined == total {
                    self.joiners.clear();
                }
            }
            Event::TransferRequested { joiner, .. } if self.joiners.len() < MAX_TRACKED => {
                self.joiners.insert(fingerprint(joiner));
            }
            Event::Desync { name, .. } if self.desynced.len() < MAX_TRACKED => {
                self.desynced.insert(fingerprint(name));
            }
            Event::MemberSynced { name, .. } => {
                self.desynced.remove(&fingerprint(name));
                if self.joiners.remove(&fingerprint(name)) && self.joined < self.size {
                    self.joined += 1;
                }
            }
            Event::ProviderPaused { .. } => self.is_paused = true,
            Event::ProviderResumed => self.is_paused = false,
            _ => {}
        }
    }
}

/// Returns whether an event makes sense only together with the one before it.
fn is_continuation(event: &Event) -> bool {
    match event {
        Event::Shift { from, .. } => *from != MemberState::Synced,
        Event::Component { .. }
        | Event::Quorum { .. }
        | Event::ServerView { .. }
        | Event::ClusterView { .. }
        | Event::NonPrimary
        | Event::Restored { .. }
        | Event::Synchronized
        | Event::MemberSynced { .. }
        | Event::TransferResult { .. }
        | Event::VoteResult { .. } => true,
        _ => false,
    }
}

/// Returns whether an event shows that a node has, or can get, data that the others lack.
fn shows_divergence(event: &Event, process: &ServerProcess) -> bool {
    match event {
        Event::ServerReady { .. } => process.provider_loaded.is_none() && !process.availability.in_group,
        // A vote for success contradicts the member that has started the vote.
        Event::Vote { error, .. } => error.is_none(),
        Event::Inconsistent { .. } | Event::HistoryReversed { .. } | Event::SplitBrainAllowed | Event::PrimariesMet => {
            true
        }
        _ => false,
    }
}

/// Hashes the kind of an event, and the fields that stay the same when it is repeated.
fn shape_of(event: &Event) -> u64 {
    let kind = event.number();
    match event {
        Event::ServerStart { version: text, .. }
        | Event::Connecting { peers: text, .. }
        | Event::MemberSynced { name: text, .. }
        | Event::Desync { name: text, .. }
        | Event::NoDonor { joiner: text, .. }
        | Event::ApplierError { table: text, .. } => fingerprint((kind, text)),
        Event::TransferRequested { joiner, donor, .. } => fingerprint((kind, joiner, donor)),
        Event::TransferResult { joiner, error, .. } => fingerprint((kind, joiner, error)),
        Event::Vote { name, error, .. } => fingerprint((kind, name, error.is_some())),
        Event::Shift { from, to, .. } => fingerprint((kind, from.as_str(), to.as_str())),
        Event::GcommView { status, members, .. } => fingerprint((kind, status.as_str(), members.len())),
        Event::SavedState { uuid, seqno, .. } | Event::RecoveredPosition { uuid, seqno } => {
            fingerprint((kind, uuid, *seqno < 0))
        }
        _ => fingerprint(kind),
    }
}

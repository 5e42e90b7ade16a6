//! Follows the provider's state machine through the events of one server process.
//!
//! The states and their transitions are those of `gcs_shift_state` in `gcs/src/gcs.cpp`: CLOSED, OPEN, PRIMARY, JOINER,
//! JOINED, SYNCED and DONOR. This runs while the log is read, so the result does not depend on how many events are
//! retained. [`crate::cluster`] combines the results of all processes and logs.

use galera_rca_log::parse::event::{Event, Gtid};
use galera_rca_log::parse::vocabulary::{
    ComponentStatus, MemberState, ScriptStep, ServerStatus, TransferKind, TransferRole, ViewStatus,
};

use super::process::LinePosition;
use super::state::OperationalState;

/// Maximum number of state changes kept per process.
const MAX_CHANGES: usize = 32;

/// A change of state that a server logged about itself.
#[derive(Clone, Copy, Debug)]
pub struct StateChange {
    pub state: OperationalState,
    pub position: LinePosition,
    /// A short description of the line.
    pub reason: &'static str,
    /// Whether the node is a member of a primary component in this state.
    pub in_primary: bool,
}

/// The states of one server process up to its shutdown or failure.
#[derive(Clone, Debug, Default)]
pub struct Availability {
    /// The state changes in log order. If there are too many, the first and the latest ones are kept.
    pub changes: Vec<StateChange>,
    /// The provider has logged a member state, so the process runs with Galera.
    pub in_group: bool,
    /// The log shows that the process is starting, and has not been in a primary component yet.
    pub awaits_first_primary: bool,
    /// The process has begun to connect to the group.
    pub has_dialed_peers: bool,
    /// The process has been in a view without quorum.
    pub has_non_primary_view: bool,
    /// The state exchange of the latest view has found no member with a complete state. The members then have no primary
    /// component, although the group communication layer calls their view `PRIM`.
    pub has_failed_state_exchange: bool,
    /// The line that shows that the process received a full SST, as opposed to an IST.
    pub sst_received: Option<LinePosition>,
    /// The line at which Percona's SST script began to post-process the received data, if the state has not changed
    /// since.
    pub post_processing: Option<LinePosition>,
    /// The process is an arbitrator.
    pub(crate) is_arbitrator: bool,
    first_event: Option<LinePosition>,
    sst_detector: SstDetector,
}

/// Distinguishes a full SST from an IST in the events of a joiner.
#[derive(Clone, Debug, Default)]
pub(crate) struct SstDetector {
    /// The node's own position when it last needed a state transfer.
    requested_from: Option<Gtid>,
}

impl SstDetector {
    /// Takes the next event and returns whether it shows that an SST has replaced the node's data.
    pub(crate) fn observe(&mut self, event: &Event) -> bool {
        match event {
            Event::TransferRequired { local, .. } => {
                self.requested_from = Some(local.clone());
                false
            }
            // Before an IST, the server reports an "SST" that leaves it at its own position.
            Event::SstReceived { position } => position.seqno >= 0 && self.requested_from.as_ref() != Some(position),
            Event::SstStage { transfer, step, role, .. } => {
                (transfer, step, role) == (&TransferKind::Sst, &ScriptStep::Completed, &TransferRole::Joiner)
            }
            _ => false,
        }
    }
}

impl Availability {
    /// Returns the latest state change.
    pub fn last(&self) -> Option<&StateChange> {
        self.changes.last()
    }

    /// Updates the state from an event of the running process.
    pub fn observe(&mut self, event: &Event, position: LinePosition) {
        if self.sst_detector.observe(event) {
            self.sst_received = Some(position);
        }
        if matches!(event, Event::PostProcessing { starting: true }) {
            self.post_processing = Some(position);
        }
        self.has_dialed_peers |= matches!(event, Event::Connecting { .. });
        self.has_non_primary_view |=
            matches!(event, Event::NonPrimary | Event::GcommView { status: ViewStatus::NonPrimary, .. });
        match event {
            Event::GcommView { .. } => self.has_failed_state_exchange = false,
            Event::Quorum { component, .. } => self.has_failed_state_exchange = *component != ComponentStatus::Primary,
            _ => {}
        }

        let first_event = *self.first_event.get_or_insert(position);
        // A rotated log can begin during a start, whose first view would look like a loss of quorum.
        if is_part_of_start(event) && !self.is_arbitrator && self.changes.iter().all(|change| !change.in_primary) {
            self.mark_starting(first_event);
        }

        let Some((state, reason)) = self.next_state(event) else { return };
        let in_primary = state.is_available() || (state == OperationalState::Joining && enters_primary(event));
        self.in_group |=
            matches!(event, Event::Shift { .. } | Event::Restored { .. } | Event::Synchronized | Event::Quorum { .. });
        self.awaits_first_primary |= match event {
            Event::ServerStart { .. } => true,
            Event::Connecting { .. } => self.is_arbitrator,
            _ => false,
        };
        self.awaits_first_primary &= !in_primary;

        if self.last().is_some_and(|last| last.state == state && last.in_primary == in_primary) {
            return;
        }
        if self.changes.len() == MAX_CHANGES {
            self.forget_one_change();
        }
        self.changes.push(StateChange { state, position, reason, in_primary });
        self.post_processing = None;
    }

    /// Records that the process has been starting since its first event.
    fn mark_starting(&mut self, first_event: LinePosition) {
        let state = OperationalState::Joining;
        match self.changes.last_mut() {
            Some(view) if view.state == OperationalState::NonPrimary => view.state = state,
            Some(_) => {}
            None => {
                self.changes.push(StateChange {
                    state,
                    position: first_event,
                    reason: "server started",
                    in_primary: false,
                });
            }
        }
        self.awaits_first_primary = true;
    }

    /// Removes an old change. A change between Synced and Donor goes first, so that routine backups do not displace
    /// the outages. An outage that is over goes next, and keeps its end as long as it has a beginning.
    fn forget_one_change(&mut self) {
        let is_available = |index: usize| self.changes[index].state.is_available();
        let routine = (1..MAX_CHANGES - 2).find(|&index| is_available(index - 1) && is_available(index));
        let past_outage = || (MAX_CHANGES / 4..MAX_CHANGES - 2).find(|&index| is_available(index + 1));
        self.changes.remove(routine.or_else(past_outage).unwrap_or(MAX_CHANGES / 2));
    }

    /// Returns the state that `event` leads to and a description of the event, or `None` if it does not affect the
    /// state.
    fn next_state(&self, event: &Event) -> Option<(OperationalState, &'static str)> {
        let before = self.last().map(|change| change.state);
        Some(match event {
            Event::ServerStart { .. } => (OperationalState::Joining, "server started"),
            Event::SavedState { .. }
            | Event::Connecting { .. }
            | Event::ServerConnected { .. }
            | Event::ProviderLoad { .. }
                if before.is_none() =>
            {
                (OperationalState::Joining, "server started")
            }
            // The runs of garbd are one process.
            Event::Connecting { .. } if self.is_arbitrator && before == Some(OperationalState::Disconnected) => {
                (OperationalState::Joining, "server started")
            }
            Event::TransferRequired { .. } => (OperationalState::Joining, "State transfer required"),
            // An arbitrator needs no data, and counts for quorum at once. After pc.recovery it never becomes SYNCED.
            Event::Shift { to: MemberState::Primary | MemberState::Joiner | MemberState::Joined, .. }
                if self.is_arbitrator =>
            {
                (OperationalState::Running, "member of a primary component")
            }
            Event::Shift { from, to, .. } | Event::Restored { from, to, .. } => return state_after_shift(from, to),
            // A node that stays Synced logs no state, so a rotated log shows it only in the quorum results.
            Event::Quorum { joined, total, component: ComponentStatus::Primary, .. }
                if joined == total && matches!(before, None | Some(OperationalState::Running)) =>
            {
                (OperationalState::Synced, "member of a primary component without joiners")
            }
            Event::Quorum { component: ComponentStatus::Primary, .. } if before.is_none() => {
                (OperationalState::Running, "member of a primary component")
            }
            Event::GcommView { status: ViewStatus::Primary, .. } if before.is_none() => {
                (OperationalState::Running, "member of a primary view")
            }
            // The server may log this after the provider has already moved on to DONOR.
            Event::Synchronized if before != Some(OperationalState::Donor) => {
                (OperationalState::Synced, "Synchronized with group")
            }
            // A cluster member logs "ready for connections" before it is synced, so this counts only without Galera.
            Event::ServerReady { .. } if !self.in_group => (OperationalState::Synced, "ready for connections"),
            // Every node starts in a non-primary view, so only a node that had a primary component can lose it.
            Event::NonPrimary | Event::GcommView { status: ViewStatus::NonPrimary, .. }
                if before != Some(OperationalState::Disconnected) && !self.awaits_first_primary =>
            {
                (OperationalState::NonPrimary, "non-primary view")
            }
            Event::SelfLeave => (OperationalState::Disconnected, "SELF-LEAVE"),
            _ => return None,
        })
    }
}

/// Returns whether a server logs this event only before it first enters a primary component.
fn is_part_of_start(event: &Event) -> bool {
    matches!(
        event,
        Event::Connecting { .. }
            | Event::PrimaryNotReached
            | Event::StatusChange { from: ServerStatus::Disconnected, to: ServerStatus::Connected }
    )
}

/// Returns whether a node that is joining must be in a primary component to log this event.
fn enters_primary(event: &Event) -> bool {
    match event {
        Event::Shift { to, .. } | Event::Restored { to, .. } => *to != MemberState::Open,
        event => matches!(event, Event::TransferRequired { .. }),
    }
}

/// Maps a shift of the provider's member state to an operational state and its description. Returns `None` for an
/// unknown member state.
fn state_after_shift(from: &MemberState, to: &MemberState) -> Option<(OperationalState, &'static str)> {
    use MemberState::{Closed, Destroyed, Donor, DonorOrDesynced, Joined, Joiner, Open, Other, Primary, Synced};
    Some(match (from, to) {
        (_, Synced) => (OperationalState::Synced, "state SYNCED"),
        (_, Donor | DonorOrDesynced) | (Donor | DonorOrDesynced, Joined) => {
            (OperationalState::Donor, "state DONOR/DESYNCED")
        }
        (Closed, Open) | (_, Primary | Joiner | Joined) => (OperationalState::Joining, "not yet SYNCED"),
        (_, Open) => (OperationalState::NonPrimary, "state OPEN"),
        (_, Closed | Destroyed) => (OperationalState::Disconnected, "state CLOSED"),
        (_, Other(_)) => return None,
    })
}

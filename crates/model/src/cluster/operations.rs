//! Determines the operation during which a server logged a line, and how that operation ended.
//!
//! Servers and SST scripts log errors that they then retry. Whether such a line matters depends on the outcome of the
//! start, state transfer, backup or pause that it belongs to, and not on its text.

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::TransferOutcome;

use super::{ClusterModel, Moment, NodeHistory};
use crate::ids::ClusterId;
use crate::log::Log;
use crate::process::LinePosition;
use crate::state::OperationalState;
use crate::thresholds::MAX_RETRY_TIME;

/// A period in which a server works toward being Synced.
#[derive(Clone, Copy, Debug)]
pub struct Operation {
    pub kind: OperationKind,
    pub start: Moment,
    pub outcome: OperationOutcome,
}

/// What a server does during an [`Operation`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationKind {
    /// The server starts, and receives a state transfer if it needs one.
    Start,
    /// The server is a donor, or a joiner that has been in service before.
    Transfer,
    /// The server sends its data to a member that joined only to take a backup.
    Backup,
    /// The server is desynced without a joiner, as by `wsrep_desync` or a global read lock.
    Pause,
}

/// How an [`Operation`] ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationOutcome {
    /// The log ends during the operation.
    InProgress,
    /// The operation achieved its purpose, and the server was in service at this line.
    Succeeded(Moment),
    /// The operation failed or was interrupted.
    Failed,
}

impl ClusterModel<'_> {
    /// Returns the operation during which the server process with index `process` logged `line`, or `None` if that
    /// server was Synced, out of the cluster or in an unknown state.
    pub fn operation_at(&self, line: Moment, process: usize) -> Option<Operation> {
        let log = &self.logs[line.log];
        let server = log.process(process)?;
        let changes = &server.availability.changes;
        let current = changes.iter().rposition(|change| order(change.position) <= order(line.position))?;
        let state = changes[current].state;
        let first = changes[..current].iter().rposition(|change| change.state != state).map_or(0, |index| index + 1);
        let (start, end) = (changes[first].position, changes[current..].iter().find(|change| change.state != state));
        let mut outcome = match end {
            Some(end) if end.state.is_available() => {
                OperationOutcome::Succeeded(Moment::new(self.logs, line.log, end.position))
            }
            None if !server.has_ended() && !server.stopping => OperationOutcome::InProgress,
            _ => OperationOutcome::Failed,
        };
        let events = TransferEvents::between(log, process, start, end.map(|end| end.position));
        let kind = match state {
            OperationalState::Joining if first == 0 => OperationKind::Start,
            OperationalState::Joining => OperationKind::Transfer,
            OperationalState::Donor => events.kind,
            _ => return None,
        };
        let has_sent_data = state == OperationalState::Donor && kind != OperationKind::Pause;
        let is_incomplete = has_sent_data && !events.is_complete && outcome != OperationOutcome::InProgress;
        if events.has_failed || is_incomplete {
            outcome = OperationOutcome::Failed;
        }
        Some(Operation { kind, start: Moment::new(self.logs, line.log, start), outcome })
    }

    /// Returns the first line below `line` in the same log at which the provider resumed after a pause.
    pub fn resumption_after(&self, line: Moment) -> Option<Moment> {
        let events = self.logs[line.log].event_log.of_kinds(&["provider-resumed"]).into_iter();
        events.map(|(_, timed)| Moment::new(self.logs, line.log, timed.position())).find(|later| line.is_above(*later))
    }

    /// Returns whether a state transfer to the member `name` is a backup. An arbitrator needs none for itself.
    pub fn is_backup_client(&self, cluster: ClusterId, name: &str) -> bool {
        self.is_arbitrator(cluster, name) || self.logs.iter().any(|log| log.membership.is_backup_client(name))
    }

    /// Returns whether a member joined only to take a backup, and has left as planned. Such a member is not a node of
    /// the cluster. Operators take backups with `garbd --sst`.
    pub(super) fn is_departed_backup_client(&self, node: &NodeHistory<'_>) -> bool {
        let (Some(first), Some(last)) = (node.intervals.first(), node.current()) else { return false };
        if node.log.is_some()
            || first.state != OperationalState::Joining
            || last.state != OperationalState::Disconnected
        {
            return false;
        }
        if self.logs.iter().any(|log| log.membership.is_backup_client(node.name)) {
            return true;
        }
        // Only the donor logs that the request is for a backup. The others see an arbitrator that does not stay.
        let has_stayed = node.intervals.windows(2).any(|pair| {
            let Some((from, to)) = pair[0].start.at.zip(pair[1].start.at) else { return true };
            pair[0].state.is_available() && to - from > MAX_RETRY_TIME
        });
        super::arbitrator::is_arbitrator(node.name, None) && !has_stayed
    }
}

/// What a donor or joiner logged about its own state transfer.
struct TransferEvents {
    /// The kind of the operation if the server is a donor.
    kind: OperationKind,
    is_complete: bool,
    has_failed: bool,
}

impl TransferEvents {
    /// Evaluates the events of a server process from `start` to `end`, or to its last one.
    fn between(log: &Log, process: usize, start: LinePosition, end: Option<LinePosition>) -> Self {
        let mut events = Self { kind: OperationKind::Pause, is_complete: false, has_failed: false };
        let later_events =
            log.event_log.of_process(process).skip_while(|timed| (timed.file, timed.line) < order(start));
        for timed in later_events.take_while(|timed| end.is_none_or(|end| (timed.file, timed.line) <= order(end))) {
            match &timed.event {
                Event::SstRun { .. } if events.kind == OperationKind::Pause => events.kind = OperationKind::Transfer,
                Event::BackupRequest => events.kind = OperationKind::Backup,
                Event::SstScriptFailed { .. } | Event::IstFailed { .. } | Event::NeverReceives => {
                    events.has_failed = true
                }
                Event::TransferResult { donor, joiner, joiner_index, outcome, .. }
                    if log.belongs_to(donor) || log.belongs_to(joiner) =>
                {
                    events.is_complete |= *outcome == TransferOutcome::Complete;
                    // The index is -1 if the joiner left before the end.
                    events.has_failed |= *outcome == TransferOutcome::Failed || *joiner_index < 0;
                }
                _ => {}
            }
        }
        events
    }
}

fn order(position: LinePosition) -> (usize, u64) {
    (position.file, position.line)
}

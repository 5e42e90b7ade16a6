//! Reconstructs each state transfer (SST or IST) from the logs of its donor, its joiner and the other members.
//!
//! All members log the request and the selected donor (`gcs/src/gcs_group.cpp`). The joiner logs why it needs state and
//! what it received, the donor logs what it sent, and the SST scripts on both sides log failures. A transfer whose
//! request is in no log is not reported.

use std::collections::{BTreeMap, HashMap};

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::block::file_line_number;
use galera_rca_log::parse::event::{Event, Gtid};
use galera_rca_log::parse::line_prefix::{Producer, parse_line_prefix};
use galera_rca_log::parse::vocabulary::{ScriptStep, SstMethod, TransferKind, TransferOutcome, TransferRole};

use super::{ClusterModel, LoggedEvent};
use crate::event_log::TimedEvent;
use crate::ids::{ClusterId, LogId};
use crate::log::Log;
use crate::process::EvidenceLine;
use crate::thresholds::{SAME_REQUEST_WINDOW, TRANSFER_PREPARATION};

/// A state transfer, with the events of both its ends.
#[derive(Debug)]
pub struct StateTransfer<'a> {
    pub joiner: &'a str,
    /// `None` if no donor could be selected.
    pub donor: Option<&'a str>,
    /// When the first member logged the request, in cluster time.
    pub requested_at: Option<NaiveDateTime>,
    /// When the same joiner made its next request. Events from then on do not belong to this transfer.
    next_request_at: Option<NaiveDateTime>,
    /// The events of the transfer in chronological order.
    pub events: Vec<LoggedEvent<'a>>,
    /// The request as each member logged it.
    pub confirmed_by: Vec<LoggedEvent<'a>>,
    /// The reason why no donor could be selected, if that happened.
    no_donor_reason: Option<&'a str>,
}

/// An error line that one end of a transfer logged.
#[derive(Debug)]
pub struct TransferError<'a> {
    pub side: TransferRole,
    pub log: &'a Log,
    pub line: &'a EvidenceLine,
}

impl<'a> ClusterModel<'a> {
    /// Returns the state transfers of one cluster in the order of their requests. Nodes of other clusters may have the same
    /// names.
    pub fn transfers(&self, cluster: ClusterId) -> Vec<StateTransfer<'a>> {
        let is_wanted = |event: &Event| {
            is_transfer_event(event) || matches!(event, Event::TransferRequested { .. } | Event::NoDonor { .. })
        };
        let events = self.merged_events_of(|log| log.cluster == cluster, is_wanted);
        let mut transfers = collect_requests(&events);
        set_next_request_times(&mut transfers);

        let index = TransferIndex::new(&transfers);
        for &(log, timed) in events.iter().filter(|(_, timed)| is_transfer_event(&timed.event)) {
            if let Some(position) = index.transfer_of_event(self.logs, &transfers, log, timed) {
                transfers[position].events.push((log, timed));
            }
        }
        transfers
    }

    /// Returns the earliest error line of the donor or joiner during a transfer, or `None` if it did not fail.
    pub fn first_transfer_error(
        &self,
        transfer: &StateTransfer<'_>,
        facts: &TransferFacts<'_>,
    ) -> Option<TransferError<'a>> {
        if !facts.failed {
            return None;
        }

        let mut errors = Vec::new();
        for log in self.logs {
            let is_donor = transfer.donor.is_some_and(|donor| log.belongs_to(donor));
            let side = match (log.belongs_to(transfer.joiner), is_donor) {
                (true, _) => TransferRole::Joiner,
                (_, true) => TransferRole::Donor,
                _ => continue,
            };

            for line in log.errors.iter() {
                let Some(at) = log.cluster_time(line.position.time) else { continue };
                let is_during = transfer.requested_at.is_none_or(|requested_at| at >= requested_at)
                    && facts.ended.is_none_or(|ended| at < ended + TimeDelta::seconds(1));
                if is_during {
                    errors.push((at, TransferError { side: side.clone(), log, line }));
                }
            }
        }

        let earliest = errors.into_iter().min_by_key(|(at, error)| error_order(*at, error));
        earliest.map(|(_, error)| error)
    }
}

/// Returns the key by which an error that was logged at the cluster time `at` is ordered among those of its transfer.
fn error_order(at: NaiveDateTime, error: &TransferError<'_>) -> (i64, bool, NaiveDateTime, TransferRole, u64) {
    // Servers log whole seconds and scripts log fractions. Within one second, a script's error precedes that of its
    // server.
    let second = at.and_utc().timestamp();
    let producer = parse_line_prefix(&error.line.text).map(|prefix| prefix.producer);
    let is_from_server = producer != Some(Producer::SstScript);
    (second, is_from_server, at, error.side.clone(), file_line_number(error.line.position.line))
}

/// The indexes of the transfers to which an event can belong, in order of request time.
struct TransferIndex<'a> {
    all: Vec<usize>,
    /// The transfers of which each node is the joiner or the donor.
    by_node: HashMap<&'a str, Vec<usize>>,
}

impl<'a> TransferIndex<'a> {
    fn new(transfers: &[StateTransfer<'a>]) -> Self {
        let mut by_node: HashMap<&'a str, Vec<usize>> = HashMap::new();
        for (index, transfer) in transfers.iter().enumerate() {
            for node in [Some(transfer.joiner), transfer.donor].into_iter().flatten() {
                by_node.entry(node).or_default().push(index);
            }
        }
        Self { all: (0..transfers.len()).collect(), by_node }
    }

    /// Returns the transfers of the node with this name.
    fn of_node(&self, name: Option<&str>) -> &[usize] {
        name.and_then(|name| self.by_node.get(name)).map_or(&[][..], Vec::as_slice)
    }

    /// Returns the index of the transfer that an event prepares, or else of the one whose progress it reports.
    fn transfer_of_event(
        &self,
        logs: &[Log],
        transfers: &[StateTransfer<'_>],
        log: LogId,
        timed: &TimedEvent,
    ) -> Option<usize> {
        // All members log the result. Every other event comes from the donor or the joiner.
        let lists: [&[usize]; 2] = match &timed.event {
            Event::TransferResult { .. } => [self.all.as_slice(), &[][..]],
            _ => [self.of_node(logs[log].identity.own_name()), self.of_node(Some(logs[log].name()))],
        };

        let upcoming = lists.iter().filter_map(|list| find_upcoming(logs, transfers, list, log, timed)).min();
        upcoming.or_else(|| lists.iter().filter_map(|list| find_ongoing(logs, transfers, list, log, timed)).max())
    }
}

/// Returns the first of the `candidates` that the event prepares. They are indexes of `transfers`, in order of request
/// time.
fn find_upcoming(
    logs: &[Log],
    transfers: &[StateTransfer<'_>],
    candidates: &[usize],
    log: LogId,
    timed: &TimedEvent,
) -> Option<usize> {
    let deadline = timed.at.map(|at| at + TRANSFER_PREPARATION);
    let start = candidates.partition_point(|&index| transfers[index].requested_at < timed.at);
    let mut upcoming =
        candidates[start..].iter().copied().take_while(|&index| transfers[index].requested_at <= deadline);
    upcoming.find(|&index| is_preparation_for(logs, &transfers[index], log, timed))
}

/// Returns the last of the `candidates` whose progress the event reports. They are indexes of `transfers`, in order of
/// request time.
fn find_ongoing(
    logs: &[Log],
    transfers: &[StateTransfer<'_>],
    candidates: &[usize],
    log: LogId,
    timed: &TimedEvent,
) -> Option<usize> {
    let end = candidates.partition_point(|&index| transfers[index].requested_at <= timed.at);
    candidates[..end].iter().copied().rfind(|&index| is_progress_of(logs, &transfers[index], log, timed))
}

/// Creates one transfer per request, merging the copies that different members logged.
fn collect_requests<'a>(events: &[LoggedEvent<'a>]) -> Vec<StateTransfer<'a>> {
    let mut transfers: Vec<StateTransfer<'a>> = Vec::new();
    for &(log, timed) in events {
        let (joiner, donor, no_donor_reason) = match &timed.event {
            Event::TransferRequested { joiner, donor, .. } => (joiner.as_str(), Some(donor.as_str()), None),
            Event::NoDonor { joiner, reason, .. } => (joiner.as_str(), None, Some(reason.as_str())),
            _ => continue,
        };

        // The events are sorted, so only the latest requests and those without a time can be the same.
        let untimed_count = transfers.partition_point(|transfer| transfer.requested_at.is_none());
        let (untimed, with_time) = transfers.split_at_mut(untimed_count);
        let recent =
            with_time.iter_mut().rev().take_while(|transfer| is_same_request_time(transfer.requested_at, timed.at));
        let existing = recent.chain(untimed.iter_mut().rev()).find(|transfer| {
            // A joiner without a donor retries every second. Merge the retries instead of reporting each one.
            let is_copy = || donor.is_none() || transfer.confirmed_by.iter().all(|(other, _)| *other != log);
            transfer.joiner == joiner && transfer.donor == donor && is_copy()
        });

        match existing {
            Some(transfer) => transfer.confirmed_by.push((log, timed)),
            None => transfers.push(StateTransfer {
                joiner,
                donor,
                requested_at: timed.at,
                next_request_at: None,
                events: Vec::new(),
                confirmed_by: vec![(log, timed)],
                no_donor_reason,
            }),
        }
    }
    transfers
}

/// Returns whether two times can belong to the same request. An unknown time matches any other.
fn is_same_request_time(left: Option<NaiveDateTime>, right: Option<NaiveDateTime>) -> bool {
    left.zip(right).is_none_or(|(left, right)| (left - right).abs() <= SAME_REQUEST_WINDOW)
}

/// Limits each transfer to the time before the next request of its joiner.
fn set_next_request_times(transfers: &mut [StateTransfer<'_>]) {
    let mut next: BTreeMap<&str, Option<NaiveDateTime>> = BTreeMap::new();
    for transfer in transfers.iter_mut().rev() {
        transfer.next_request_at = next.get(transfer.joiner).copied().flatten();
        next.insert(transfer.joiner, transfer.requested_at);
    }
}

/// Returns whether an event can be part of a state transfer, not counting the request itself.
fn is_transfer_event(event: &Event) -> bool {
    matches!(
        event,
        Event::TransferRequired { .. }
            | Event::IstReceiver { .. }
            | Event::SstRun { .. }
            | Event::SstStage { .. }
            | Event::SstSent { .. }
            | Event::IstSending { .. }
            | Event::SstScriptFailed { .. }
            | Event::SstReceived { .. }
            | Event::SstStep { .. }
            | Event::BackupSkipped { .. }
            | Event::MoveFailed { .. }
            | Event::IstReceiving { .. }
            | Event::IstReceived { .. }
            | Event::NeverReceives
            | Event::IstFailed { .. }
            | Event::IstFirstMissing { .. }
            | Event::TransferResult { .. }
    )
}

/// Returns whether an event is the joiner's preparation shortly before this request.
fn is_preparation_for(logs: &[Log], transfer: &StateTransfer<'_>, log: LogId, timed: &TimedEvent) -> bool {
    let is_preparation = match &timed.event {
        Event::TransferRequired { .. } | Event::IstReceiver { .. } => true,
        Event::SstRun { role, .. } => *role == TransferRole::Joiner,
        Event::SstStage { role, step, .. } => *role == TransferRole::Joiner && *step == ScriptStep::Started,
        _ => false,
    };
    let just_before = timed
        .at
        .zip(transfer.requested_at)
        .is_some_and(|(at, requested_at)| at <= requested_at && requested_at - at <= TRANSFER_PREPARATION);
    is_preparation && just_before && logs[log].belongs_to(transfer.joiner)
}

/// Returns whether an event was logged during this transfer by the side that is expected to log it.
fn is_progress_of(logs: &[Log], transfer: &StateTransfer<'_>, log: LogId, timed: &TimedEvent) -> bool {
    let (Some(at), Some(requested_at)) = (timed.at, transfer.requested_at) else { return false };
    if at < requested_at || transfer.next_request_at.is_some_and(|until| at >= until) {
        return false;
    }

    let is_joiner = logs[log].belongs_to(transfer.joiner);
    let is_donor = transfer.donor.is_some_and(|donor| logs[log].belongs_to(donor));
    match &timed.event {
        // The backup program logs the same lines in a later transfer or backup, in which the node has another role.
        Event::BackupSkipped { .. } => is_donor && !has_logged_end(transfer, log),
        Event::MoveFailed { .. } => is_joiner && !has_logged_end(transfer, log),
        Event::SstRun { role, .. } => *role == TransferRole::Donor && is_donor,
        Event::SstStage { role: TransferRole::Joiner, step, .. } => is_joiner && *step == ScriptStep::Completed,
        Event::SstStage { .. } | Event::SstSent { .. } | Event::IstSending { .. } => is_donor,
        Event::SstScriptFailed { role: TransferRole::Donor, .. } => is_donor,
        Event::SstScriptFailed { .. } => is_joiner,
        Event::SstReceived { .. }
        | Event::SstStep { .. }
        | Event::IstReceiving { .. }
        | Event::IstReceived { .. }
        | Event::NeverReceives => is_joiner,
        Event::IstFailed { .. } | Event::IstFirstMissing { .. } => is_joiner || is_donor,
        Event::TransferResult { donor, joiner, .. } => {
            matches_member(joiner, transfer.joiner)
                && transfer.donor.is_some_and(|chosen| matches_member(donor, chosen))
        }
        _ => false,
    }
}

/// Returns whether the events of a transfer so far include its end in `log`.
fn has_logged_end(transfer: &StateTransfer<'_>, log: LogId) -> bool {
    let mut logged = transfer.events.iter().filter(|(source, _)| *source == log);
    logged.any(|(_, timed)| {
        matches!(timed.event, Event::SstReceived { .. } | Event::TransferResult { by: TransferRole::Joiner, .. })
    })
}

/// Returns whether a logged member name can refer to `name`. Galera prints `left the group` in place of the name of a
/// departed member.
fn matches_member(printed: &str, name: &str) -> bool {
    printed == name || printed == "left the group"
}

/// The facts accumulated from the events of one transfer.
#[derive(Debug, Default)]
pub struct TransferFacts<'a> {
    /// The SST method.
    pub method: Option<&'a SstMethod>,
    /// The kind of transfer according to the donor's script or the final stage of the joiner's script.
    reported_kind: Option<TransferKind>,
    /// Whether the donor's script ran with `--bypass`, which means that IST replaces the SST.
    bypass: Option<bool>,
    /// The position of the cluster when the joiner needed state.
    pub group_position: Option<&'a Gtid>,
    /// The position of the joiner at that time.
    pub joiner_position: Option<&'a Gtid>,
    /// The first and last seqno of the IST.
    pub range: Option<(i64, i64)>,
    /// The first seqno that the joiner needed and the donor's gcache no longer had.
    pub not_in_gcache: Option<i64>,
    sst_received: bool,
    ist_received: bool,
    joiner_complete: bool,
    is_joiner_script_complete: bool,
    joiner_left: bool,
    failed: bool,
    /// The exit code and side of the first SST script that failed.
    pub script_exit: Option<(i32, &'a TransferRole)>,
    /// The error text of the first result that has one.
    pub error: Option<&'a str>,
    /// The time of the last event.
    pub ended: Option<NaiveDateTime>,
}

impl<'a> TransferFacts<'a> {
    /// Accumulates the events of a transfer.
    pub fn new(transfer: &StateTransfer<'a>) -> Self {
        let mut facts = Self::default();
        for (_, timed) in &transfer.events {
            facts.add(&timed.event);
            facts.ended = facts.ended.max(timed.at);
        }
        facts
    }

    fn add(&mut self, event: &'a Event) {
        match event {
            Event::TransferRequired { group, local } => {
                (self.group_position, self.joiner_position) = (Some(group), Some(local))
            }
            Event::SstRun { role, method, command, .. } => {
                self.method = Some(method);
                if *role == TransferRole::Donor {
                    self.bypass = Some(command.contains("--bypass"));
                }
            }
            Event::SstStage { method, transfer, step, role } => {
                self.method = Some(method);
                self.is_joiner_script_complete |= (role, step) == (&TransferRole::Joiner, &ScriptStep::Completed);
                // The joiner's script starts before it is known whether the transfer will be an SST or an IST.
                if *role == TransferRole::Donor || *step == ScriptStep::Completed {
                    self.reported_kind = Some(*transfer);
                }
            }
            Event::SstScriptFailed { method, role, code, .. } => {
                self.method = Some(method);
                self.failed = true;
                self.script_exit = self.script_exit.or(code.map(|code| (code, role)));
            }
            Event::SstReceived { .. } => self.sst_received = true,
            Event::SstSent { outcome, .. } => self.failed |= *outcome == TransferOutcome::Failed,
            Event::IstReceiver { first: Some(first), last: Some(last), .. } => {
                self.range = self.range.or(Some((*first, *last)));
            }
            Event::IstReceiving { first, last, .. } => {
                self.ist_received = true;
                self.range = Some((*first, *last));
            }
            Event::IstFirstMissing { seqno } => self.not_in_gcache = Some(*seqno),
            Event::IstFailed { .. } | Event::NeverReceives => self.failed = true,
            Event::TransferResult { outcome, error, by, joiner_index, .. } => {
                self.failed |= *outcome == TransferOutcome::Failed;
                self.joiner_left |= *joiner_index < 0;
                self.joiner_complete |= *outcome == TransferOutcome::Complete && *by == TransferRole::Joiner;
                self.error = self.error.or(error.as_deref());
            }
            _ => {}
        }
    }

    /// Returns whether the transfer was an SST or an IST.
    pub fn kind(&self) -> TransferKind {
        match (self.reported_kind, self.bypass) {
            (Some(TransferKind::Ist), _) | (None, Some(true)) => TransferKind::Ist,
            (Some(_), _) | (None, Some(false)) => TransferKind::Sst,
            (None, None) if self.ist_received && !self.sst_received => TransferKind::Ist,
            (None, None) if self.method.is_some() && self.sst_received => TransferKind::Sst,
            (None, None) => TransferKind::Unknown,
        }
    }

    /// Returns whether the joiner has got everything that the donor sent, even if its server has failed afterward.
    pub fn has_arrived(&self) -> bool {
        self.joiner_complete || (self.is_joiner_script_complete && self.script_exit.is_none())
    }

    /// Returns how the transfer, from which these facts come, ended.
    pub fn outcome(&self, transfer: &StateTransfer<'_>) -> TransferOutcome {
        if transfer.no_donor_reason.is_some() {
            TransferOutcome::NoDonor
        } else if self.joiner_complete {
            TransferOutcome::Complete
        } else if self.failed {
            TransferOutcome::Failed
        } else if self.joiner_left {
            TransferOutcome::JoinerLeft
        } else {
            TransferOutcome::Unknown
        }
    }
}

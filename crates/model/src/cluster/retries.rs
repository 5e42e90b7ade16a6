//! Finds the state transfers that are running, and compares them with the attempts that have failed before.

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::vocabulary::TransferOutcome;

use super::transfers::{StateTransfer, TransferFacts};
use super::{ClusterModel, Moment, NodeHistory};
use crate::state::OperationalState;
use crate::thresholds::SAME_EVENT_WINDOW;

/// A start has outlasted an earlier one if it has run this much longer. A supervisor needs some seconds to end a server.
const OUTLAST_MARGIN: TimeDelta = TimeDelta::seconds(10);

/// A state transfer in progress that follows failed ones in the same outage of its joiner.
#[derive(Debug)]
pub struct RetriedTransfer<'m> {
    pub joiner: &'m NodeHistory<'m>,
    /// Oldest first, and never empty.
    pub failed: Vec<StateTransfer<'m>>,
    pub running: StateTransfer<'m>,
    /// The start of the server process that receives the running transfer.
    pub restart: Moment,
    /// Whether that process has already run longer than each failed start.
    pub has_outlasted_failures: bool,
}

impl RetriedTransfer<'_> {
    /// Returns the cluster time of the request for the first failed transfer.
    pub fn first_requested_at(&self) -> Option<NaiveDateTime> {
        self.failed.first()?.requested_at
    }

    /// Returns whether a cluster time lies between the request for the first failed transfer and the restart.
    pub fn is_during_failure(&self, at: Option<NaiveDateTime>) -> bool {
        self.first_requested_at() <= at && at <= self.restart.at
    }
}

impl ClusterModel<'_> {
    /// Returns whether the present server of `joiner` has requested `transfer`, which has no result yet and still has its
    /// donor.
    pub fn is_running_transfer(&self, joiner: &NodeHistory<'_>, transfer: &StateTransfer<'_>) -> bool {
        let started_at = joiner.log.and_then(|log| self.server_runs(log).started_at);
        // The logs need not show the end of a transfer, but the joiner has then been in another state since.
        let joining_since =
            joiner.current().and_then(|current| current.start.at?.checked_sub_signed(SAME_EVENT_WINDOW));
        let donor = transfer.donor.and_then(|name| self.node(joiner.cluster, name));
        let last_outage_of_donor = donor.and_then(|donor| donor.outages.last()).filter(|outage| outage.has_failure);

        joiner.present_state() == Some(OperationalState::Joining)
            && transfer.requested_at >= started_at.max(joining_since)
            && last_outage_of_donor.is_none_or(|outage| outage.start.at < transfer.requested_at)
            && TransferFacts::new(transfer).outcome(transfer) == TransferOutcome::Unknown
    }

    /// Returns whether the last start of a node follows failed ones, and has run longer than each of them.
    pub fn has_outlasted_failed_starts(&self, node: &NodeHistory<'_>) -> bool {
        let Some((id, log)) = node.log.zip(self.log_of(node)) else { return false };
        let mut starts = self.server_processes(id);
        starts.retain(|(_, process)| !process.is_auxiliary());
        let Some(restart) = starts.pop().and_then(|(_, last)| last.started) else { return false };
        let restart = Moment::new(self.logs, id, restart);

        let mut longest = None;
        for (index, process) in starts.into_iter().rev().take_while(|(_, process)| process.has_only_started()) {
            let [from, to] = [process.started, self.process_end(id, index).1].map(|line| log.cluster_time(line?.time));
            let Some((from, to)) = from.zip(to) else { return false };
            longest = longest.max(Some(to - from));
        }

        let elapsed = self.observed_until(restart).zip(restart.at).map(|(until, since)| until - since);
        longest.is_some_and(|longest| elapsed > Some(longest + OUTLAST_MARGIN))
    }

    /// Returns the transfers that are running after one failure, or that have outlasted several.
    pub fn retried_transfers(&self) -> Vec<RetriedTransfer<'_>> {
        let joiners = self.nodes().filter(|node| node.present_state() == Some(OperationalState::Joining));
        joiners.filter_map(|joiner| self.retried_transfer(joiner)).collect()
    }

    fn retried_transfer<'m>(&'m self, joiner: &'m NodeHistory<'m>) -> Option<RetriedTransfer<'m>> {
        let (id, log) = joiner.log.zip(self.log_of(joiner))?;
        // The count includes the start in progress.
        if self.failed_starts(id) < 2 || self.is_failing(joiner) {
            return None;
        }

        let restart = Moment::new(self.logs, id, log.last_process()?.started?);
        let since = joiner.open_outage()?.start.at;
        let mut failed = self.transfers(joiner.cluster);
        failed.retain(|transfer| log.belongs_to(transfer.joiner) && transfer.requested_at >= since);
        let running = failed.pop().filter(|last| self.is_running_transfer(joiner, last) && !failed.is_empty())?;

        let has_outlasted_failures = self.has_outlasted_failed_starts(joiner);
        let has_failed = |transfer: &StateTransfer<'_>| {
            let outcome = TransferFacts::new(transfer).outcome(transfer);
            matches!(outcome, TransferOutcome::Failed | TransferOutcome::JoinerLeft)
        };
        let has_failed_once = self.failed_starts(id) == 2 && matches!(&failed[..], [only] if has_failed(only));
        (has_failed_once || has_outlasted_failures).then_some(RetriedTransfer {
            joiner,
            failed,
            running,
            restart,
            has_outlasted_failures,
        })
    }
}

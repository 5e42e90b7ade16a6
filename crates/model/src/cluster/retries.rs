//! Finds the joiners whose state transfer has failed once, and that are now receiving another one.

use chrono::NaiveDateTime;
use galera_rca_log::parse::vocabulary::TransferOutcome;

use super::transfers::{StateTransfer, TransferFacts};
use super::{ClusterModel, Moment, NodeHistory};
use crate::state::OperationalState;

/// A state transfer in progress that follows exactly one failed transfer in the same outage of its joiner.
#[derive(Debug)]
pub struct RetriedTransfer<'m> {
    pub joiner: &'m NodeHistory<'m>,
    pub failed: StateTransfer<'m>,
    pub running: StateTransfer<'m>,
    /// The start of the server process that receives the running transfer.
    pub restart: Moment,
}

impl RetriedTransfer<'_> {
    /// Returns whether a cluster time lies between the request for the failed transfer and the restart.
    pub fn is_during_failure(&self, at: Option<NaiveDateTime>) -> bool {
        self.failed.requested_at <= at && at <= self.restart.at
    }
}

impl ClusterModel<'_> {
    /// Returns the transfers that are running after one failure. A joiner that has failed repeatedly is not listed.
    pub fn retried_transfers(&self) -> Vec<RetriedTransfer<'_>> {
        let joiners = self.nodes().filter(|node| node.present_state() == Some(OperationalState::Joining));
        joiners.filter_map(|joiner| self.retried_transfer(joiner)).collect()
    }

    fn retried_transfer<'m>(&'m self, joiner: &'m NodeHistory<'m>) -> Option<RetriedTransfer<'m>> {
        let (id, log) = joiner.log.zip(self.log_of(joiner))?;
        // The count includes the start in progress.
        if self.failed_starts(id) != 2 || self.is_failing(joiner) {
            return None;
        }
        let restart = Moment::new(self.logs, id, log.last_process()?.started?);
        let since = joiner.open_outage()?.start.at;
        let mut own = self.transfers();
        own.retain(|transfer| log.belongs_to(transfer.joiner) && transfer.requested_at >= since);
        let [failed, running] = <[StateTransfer<'m>; 2]>::try_from(own).ok()?;
        let outcome = |transfer| TransferFacts::new(transfer).outcome(transfer);
        let has_failed = matches!(outcome(&failed), TransferOutcome::Failed | TransferOutcome::JoinerLeft);
        let is_running = outcome(&running) == TransferOutcome::Unknown && running.requested_at >= restart.at;
        (has_failed && is_running).then_some(RetriedTransfer { joiner, failed, running, restart })
    }
}

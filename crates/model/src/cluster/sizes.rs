//! Compares the sizes that `collect` has measured on a joiner and on its donor.

use galera_rca_log::parse::vocabulary::{TransferKind, TransferOutcome};
use galera_rca_node::storage::Storage;

use super::transfers::TransferFacts;
use super::{ClusterModel, NodeHistory};
use crate::state::OperationalState;

/// The sizes of an SST that is running or has failed, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct TransferSizes {
    /// The data on the joiner.
    pub received: Option<u64>,
    /// The data on the donor.
    pub total: Option<u64>,
    /// Bytes per second, if the data on the joiner grew between two measurements.
    pub rate: Option<f64>,
    /// The size of the joiner's file system, if it is smaller than `total`. The SST then cannot succeed.
    pub insufficient_capacity: Option<u64>,
}

impl TransferSizes {
    /// Returns whether data is arriving, and there is room for all of it.
    pub fn is_making_progress(&self) -> bool {
        self.rate.is_some() && self.insufficient_capacity.is_none()
    }

    /// Returns how many seconds the rest of the data needs at the measured rate.
    pub fn remaining_seconds(&self) -> Option<f64> {
        Some(self.total?.checked_sub(self.received?)? as f64 / self.rate?)
    }
}

impl<'a> NodeHistory<'a> {
    /// Returns the sizes on the node, if `collect` has reached it.
    pub fn storage(&self) -> Option<&'a Storage> {
        Some(&self.live.collection?.storage)
    }
}

impl ClusterModel<'_> {
    /// Returns the sizes of the last transfer to a node that is out of service. Returns `None` if that transfer is
    /// complete or an IST, or if the node was not measured.
    pub fn transfer_sizes(&self, joiner: &NodeHistory<'_>) -> Option<TransferSizes> {
        let own = joiner.storage().filter(|_| !is_serving(joiner))?;
        let transfer = self.transfers(joiner.cluster).into_iter().rfind(|transfer| transfer.joiner == joiner.name)?;
        let facts = TransferFacts::new(&transfer);
        let has_no_data_flow = matches!(facts.outcome(&transfer), TransferOutcome::Complete | TransferOutcome::NoDonor);
        if has_no_data_flow || facts.kind() == TransferKind::Ist {
            return None;
        }
        // Any member has about as much data as the donor.
        let members = self.nodes_of(joiner.cluster).filter(|node| is_serving(node) && !node.is_arbitrator);
        let measured =
            members.filter_map(|node| Some((node.name, node.storage().filter(|own| own.data_bytes().is_some())?)));
        let donor = measured.max_by_key(|(name, _)| transfer.donor == Some(name)).map(|(_, storage)| storage);
        let total = donor.and_then(Storage::data_bytes);
        // The space in use on the donor's volume includes files that are not transferred, so it proves less.
        let is_total_reliable = donor.is_some_and(|donor| !donor.samples.is_empty()) || own.is_volume_full();
        let capacity = own.volume.as_ref().map(|volume| volume.capacity);
        Some(TransferSizes {
            received: own.data_bytes(),
            total,
            rate: own.growth_rate(),
            insufficient_capacity: capacity.filter(|capacity| is_total_reliable && Some(*capacity) < total),
        })
    }
}

fn is_serving(node: &NodeHistory<'_>) -> bool {
    node.present_state().is_some_and(OperationalState::is_available)
}

//! Finds out what a joining node waits for. A server logs nothing while it waits, so `follow` says it instead.

use chrono::NaiveDateTime;
use galera_rca_log::parse::vocabulary::TransferKind;
use galera_rca_model::cluster::transfers::TransferFacts;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
use serde::{Deserialize, Serialize};

/// The present phase of a node that is joining.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinWait {
    /// When the start or the state transfer began, by the cluster's clock.
    pub since: NaiveDateTime,
    awaited: Awaited,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Awaited {
    /// The members of the saved view that `pc.recovery` lacks.
    Members(Vec<String>),
    PrimaryComponent,
    Donor,
    /// A state transfer with this name, such as `SST`, from this donor.
    Transfer(String, String),
    /// The log does not show it.
    Unknown,
}

impl JoinWait {
    /// Returns the wait of a node that is joining, or `None` if the logs do not show since when.
    pub(super) fn of(model: &ClusterModel<'_>, node: &NodeHistory<'_>) -> Option<Self> {
        let transfer = model.transfers(node.cluster).into_iter().rfind(|transfer| transfer.joiner == node.name);
        if let Some(transfer) = transfer.filter(|transfer| model.is_running_transfer(node, transfer))
            && let Some((since, donor)) = transfer.requested_at.zip(transfer.donor)
        {
            let kind = TransferFacts::new(&transfer).kind();
            let name = if kind == TransferKind::Unknown { "state transfer" } else { kind.as_str() };
            return Some(Self { since, awaited: Awaited::Transfer(name.to_owned(), donor.to_owned()) });
        }

        let recovery = model.recovery_waits().into_iter().find(|wait| Some(wait.log) == node.log);
        let missing =
            Vec::from_iter(recovery.iter().flat_map(|wait| &wait.missing).map(|member| member.name.to_owned()));
        let awaited = if !missing.is_empty() {
            Awaited::Members(missing)
        } else if model.awaits_primary(node) {
            Awaited::PrimaryComponent
        } else if model.is_refused_a_donor(node) {
            Awaited::Donor
        } else {
            Awaited::Unknown
        };
        Some(Self { since: node.current()?.start.at?, awaited })
    }

    /// Returns a sentence about the wait of `node`. It gives no advice, because a long wait can be healthy.
    pub(super) fn describe(&self, node: &NodeId) -> String {
        let since = self.since.format("%H:%M:%S");
        let start = format!("{node} has been joining since {since}");
        match &self.awaited {
            Awaited::Members(members) => {
                format!("{start}. It waits for {} to restore the last primary component.", format_name_list(members))
            }
            Awaited::PrimaryComponent => format!("{start}. It waits for a primary component."),
            Awaited::Donor => format!("{start}. It waits for a donor."),
            Awaited::Transfer(name, donor) => {
                format!("The {name} from {donor} to {node} has been running since {since}.")
            }
            Awaited::Unknown => format!("{start}. The followed logs do not show what it waits for."),
        }
    }
}

//! Why each member is out of service at the end of the evidence. The first screen, the incidents, the ticket and the
//! leads all read this one answer.

use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::incident::EventKind;
use crate::timestamp::ReportTimestamp;

/// The reasons for the present state of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Explanation {
    /// One entry for each member that does not serve clients, sorted by node name.
    pub absences: Vec<Absence>,
    /// The ranks of the independent failures that keep no member out, such as differing data or a stall.
    pub other_faults: Vec<usize>,
}

/// Why one member has left service, and why it has not returned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Absence {
    pub node: NodeId,
    pub left: Reason,
    /// Empty if the node is joining, or if nothing but a start or a bootstrap is known to be needed.
    pub kept_out_by: Vec<Reason>,
}

/// One reason for which a member is out of service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Reason {
    /// The diagnosis with this rank.
    Fault { diagnosis: usize },
    /// Something that happened to the node and that no fault explains, such as a kill, a shutdown or a lost vote.
    Event { event: EventKind, at: Option<ReportTimestamp> },
    /// The entry with this index in `changes`, such as a package upgrade, has stopped the server.
    Change { change: usize },
    /// The node has no quorum without these members. Their own entries have the causes.
    AbsenceOf { nodes: Vec<NodeId> },
    /// The node was started without a bootstrap while there was no primary component to join.
    NoBootstrap,
    /// The evidence does not show the reason.
    Unknown,
}

impl Explanation {
    /// Returns the entry of a member, or `None` if it is not known to be out of service.
    pub fn absence_of(&self, node: &NodeId) -> Option<&Absence> {
        self.absences.iter().find(|absence| absence.node == *node)
    }

    /// Returns whether the diagnosis with this rank is the reason for an absence, or one of the other faults.
    pub fn has_fault(&self, rank: usize) -> bool {
        self.other_faults.contains(&rank) || self.absences.iter().any(|absence| absence.faults().any(|own| own == rank))
    }

    /// Returns the members that `reason` keeps out of service.
    pub fn nodes_kept_out_by(&self, reason: &Reason) -> Vec<&NodeId> {
        let absences = self.absences.iter().filter(|absence| absence.kept_out_by.contains(reason));
        absences.map(|absence| &absence.node).collect()
    }
}

impl Absence {
    /// Iterates over what keeps the node out, and then over why it has left.
    pub fn reasons(&self) -> impl Iterator<Item = &Reason> {
        self.kept_out_by.iter().chain([&self.left])
    }

    /// Iterates over the ranks of the diagnoses among [`Self::reasons`].
    pub fn faults(&self) -> impl Iterator<Item = usize> {
        self.reasons().filter_map(|reason| match reason {
            Reason::Fault { diagnosis } => Some(*diagnosis),
            _ => None,
        })
    }
}

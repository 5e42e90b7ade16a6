//! Finds data at risk that the history of the data cannot show, because the log lines that led to it are missing.
//!
//! Logs are rotated, and users often pass those of only some nodes. A state file, a status snapshot or the log of a peer
//! can then still show that a node outside the cluster may have writes that the cluster lacks.

use galera_rca_document::recovery::Divergence;
use galera_rca_model::cluster::history::{DataHistory, Standing};
use galera_rca_model::cluster::votes::Ballot;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::VOTE_TRIGGER_WINDOW;
use galera_rca_node::state_file::{NIL_STATE_UUID, SavedState};

use super::facts::latest_status;
use crate::check::node_files::NodeFiles;

/// The evidence about one cluster.
pub(super) struct ClusterEvidence<'a> {
    pub model: &'a ClusterModel<'a>,
    pub cluster: ClusterId,
    pub history: &'a DataHistory,
    pub ballots: &'a [Ballot<'a>],
    pub files: &'a NodeFiles,
    /// The data nodes that are in service.
    members: Vec<&'a NodeHistory<'a>>,
    /// A node outside the cluster was the last member of its primary component. A primary component ends with its last
    /// member, so one that runs without that node has been bootstrapped since.
    lacks_last_member: bool,
}

impl<'a> ClusterEvidence<'a> {
    pub(super) fn new(
        model: &'a ClusterModel<'a>,
        cluster: ClusterId,
        history: &'a DataHistory,
        ballots: &'a [Ballot<'a>],
        files: &'a NodeFiles,
    ) -> Self {
        let (members, others): (Vec<_>, Vec<_>) = model.data_nodes_of(cluster).partition(|node| is_serving(node));
        let lacks_last_member =
            others.iter().any(|other| was_last_member(model, other, files) && !is_contained(history, other.name));
        Self { model, cluster, history, ballots, files, members, lacks_last_member }
    }

    /// Returns why a node may have writes that the cluster lacks, although the history does not say so.
    pub(super) fn unlogged_divergence(&self, node: &NodeHistory<'_>) -> Option<Divergence> {
        if is_serving(node) {
            return None;
        }
        if let Some(lost_vote) = self.lost_vote(node) {
            return Some(lost_vote);
        }
        if self.members.is_empty() || is_contained(self.history, node.name) {
            return None;
        }
        if let Some(difference) = self.compare_with_snapshots(node, &self.members) {
            return Some(difference);
        }
        if self.lacks_last_member {
            return Some(Divergence::MayBeAhead);
        }
        // The usual reason for a running server to leave its cluster is that its data differs.
        let is_running = node.log.is_some() || node.live.status().is_some();
        (is_running && node.present_state() == Some(OperationalState::Disconnected)).then_some(Divergence::Unexplained)
    }

    /// Returns the outcome of a vote that the node lost according to its peers or its status, if it has not joined since.
    fn lost_vote(&self, node: &NodeHistory<'_>) -> Option<Divergence> {
        let is_loser = |ballot: &&Ballot<'_>| {
            ballot.has_success_won.is_some_and(|has_won| ballot.votes.get(node.name) == Some(&!has_won))
        };
        // The history covers the votes in a node's own log.
        let ballot = self.ballots.iter().rfind(is_loser).filter(|ballot| !ballot.expelled.contains(&node.name));
        if let Some(ballot) = ballot {
            // A peer that is behind logs the loser's earlier states after the vote.
            let settled_at = ballot.at.map(|at| at + VOTE_TRIGGER_WINDOW);
            let has_joined = node.intervals.iter().any(|interval| {
                (interval.state.is_available() || interval.state == OperationalState::Joining)
                    && interval.start.at > settled_at
            });
            if !has_joined {
                let is_disputed = ballot.is_tied() || ballot.has_success_won == Some(false);
                return Some(if is_disputed { Divergence::DisputedVote } else { Divergence::Outvoted });
            }
        }
        let status = node.live.status().and_then(|_| latest_status(self.files, node.name))?;
        status.text("wsrep_local_state_comment")?.starts_with("Inconsistent").then_some(Divergence::Outvoted)
    }

    /// Compares the position of a node with the snapshots that `collect` took of the `members`.
    fn compare_with_snapshots(&self, node: &NodeHistory<'_>, members: &[&NodeHistory<'_>]) -> Option<Divergence> {
        let mut positions = Vec::new();
        for member in members {
            // A desynced member may be behind its cluster.
            let status = member.live.status().filter(|status| status.state == OperationalState::Synced);
            positions
                .extend(status.filter(|status| status.follows_logs).and_then(|status| Some((status.seqno?, member))));
        }
        let (cluster_seqno, member) = positions.into_iter().max_by_key(|(seqno, _)| *seqno)?;
        let status = latest_status(self.files, member.name)?;
        let saved = saved_state(self.files, node.name)?;
        if saved.uuid != status.text("wsrep_cluster_state_uuid")? {
            // The first view of a new history has the seqno 1.
            return (!(0..=1).contains(&saved.seqno)).then_some(Divergence::OtherHistory);
        }
        (saved.seqno > cluster_seqno).then_some(Divergence::Ahead)
    }
}

/// Returns whether the node is in a primary component and has its data, as far as the evidence shows.
pub(super) fn is_serving(node: &NodeHistory<'_>) -> bool {
    node.present_state().is_some_and(OperationalState::is_available)
}

/// Returns whether the history proves that a running primary component has all the data of the named node.
pub(super) fn is_contained(history: &DataHistory, name: &str) -> bool {
    history.is_running
        && history.node(name).is_some_and(|node| matches!(node.standing, Standing::Contained | Standing::Empty))
}

/// Returns whether the node was the only data node of its last primary component, according to its log or state file.
pub(super) fn was_last_member(model: &ClusterModel<'_>, node: &NodeHistory<'_>, files: &NodeFiles) -> bool {
    if saved_state(files, node.name).is_some_and(|saved| saved.safe_to_bootstrap == Some(true)) {
        return true;
    }
    model.was_last_data_node(node.log.as_slice())
}

/// Returns the node's `grastate.dat`, unless it has no history. A new one has the all-zero UUID and is marked as safe.
fn saved_state<'a>(files: &'a NodeFiles, name: &str) -> Option<&'a SavedState> {
    let file = files.state_files.iter().find(|file| file.node_name == name)?;
    Some(&file.state).filter(|state| state.uuid != NIL_STATE_UUID)
}

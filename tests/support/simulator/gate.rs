//! Observes the servers of a simulated cluster, and asks the real `check --before-restart` about them.

use galera_rca_diagnosis::restart::{Doubt, Restart};
use galera_rca_model::cluster::live::{LiveFact, LiveObservation, StatusReport};
use galera_rca_model::state::OperationalState;
use galera_rca_session::Session;
use galera_rca_text::node_id::NodeId;

use super::{ARBITRATOR, CLUSTER_UUID, ServerState, SimulatedCluster};
use crate::support::analysis::scanner;

/// Returns whether the check passes on the host of `node`, which has the complete log of that node and no other.
pub(crate) fn passes_check(cluster: &SimulatedCluster, node: usize, without: &[NodeId]) -> bool {
    passes_check_with(cluster, &[node], node, without)
}

/// Returns whether the check passes for `node`, with the evidence of the `observed` nodes. The simulator has no option
/// files, so it has no obstacles.
pub(crate) fn passes_check_with(
    cluster: &SimulatedCluster,
    observed: &[usize],
    node: usize,
    without: &[NodeId],
) -> bool {
    let mut session = Session::new(scanner());
    for &other in observed {
        session.feed(&format!("{}.log", SimulatedCluster::name(other)), cluster.servers[other].log.as_bytes());

        let Some(mut observation) = probe(cluster, other) else { continue };
        let component = cluster.primary_components().into_iter().find(|members| members.contains(&other));
        if let (LiveFact::Status(status), Some(members)) = (&mut observation.fact, component) {
            let data_nodes = members.iter().copied().filter(|member| *member != ARBITRATOR);
            status.member_addresses = data_nodes.map(SimulatedCluster::name).collect();
            status.cluster_size = Some(members.len());
        }
        session.node_files.observations.push(observation);
    }

    if cluster.state(node) == ServerState::Down {
        let running = (0..cluster.servers.len()).filter(|peer| cluster.state(*peer) != ServerState::Down);
        let fact = LiveFact::PeerIds(running.map(|peer| cluster.uuid(peer)).collect());
        let node = SimulatedCluster::name(node);
        session.node_files.observations.push(LiveObservation { node, fact, citation: None });
    }

    let mut inputs = session.finish();
    inputs.options.without = without.to_vec();
    let answer =
        inputs.judge_restart(&scanner().table, inputs.host_env(), &SimulatedCluster::id(node), Restart::Service);
    answer.objections == [Doubt::FilesNotCollected.into()]
}

/// Returns what a process list or a status query shows about a node. A server that waits answers no query.
pub(crate) fn probe(cluster: &SimulatedCluster, node: usize) -> Option<LiveObservation> {
    let status = |state| {
        LiveFact::Status(StatusReport {
            state,
            seqno: Some(cluster.servers[node].data.len() as i64),
            state_uuid: Some(CLUSTER_UUID.to_owned()),
            is_inconsistent: false,
            is_desync_on: Some(false),
            member_id: Some(cluster.uuid(node)),
            cluster_size: None,
            member_addresses: Vec::new(),
            view_count: None,
            follows_logs: true,
            is_committing: false,
        })
    };
    let fact = match cluster.state(node) {
        ServerState::Down => LiveFact::NotRunning,
        ServerState::Waiting => return None,
        ServerState::NonPrimary => status(OperationalState::NonPrimary),
        ServerState::Synced => status(OperationalState::Synced),
    };
    Some(LiveObservation { node: SimulatedCluster::name(node), fact, citation: None })
}

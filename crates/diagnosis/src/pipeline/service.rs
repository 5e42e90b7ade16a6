//! Says whether clients can write during a failure, and what the next failure would cost.

use galera_rca_document::{Diagnosis, Document, Effect, Source};
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// With this many members or fewer, the failure of one can leave the others without quorum.
const MAX_MEMBERS_WITHOUT_RESERVE: usize = 2;

/// More nodes than this are counted instead of named.
const MAX_NAMED_NODES: usize = 4;

/// Returns the sentences for a document that has its verdict and its node states. Returns `None` unless a failure is open
/// and the evidence shows an answer that the outage of the whole cluster does not already give.
pub(super) fn service(model: &ClusterModel<'_>, document: &Document) -> Option<String> {
    let is_down = document.cluster_outage.is_some_and(|outage| outage.to.is_none());
    if !document.is_open_failure() || is_down {
        return None;
    }
    if let Some(survivor) = unseen_survivor_of_two(document) {
        return Some(format!(
            "Clients probably cannot write: {survivor} has only one of two votes, and its log is missing."
        ));
    }
    // A node can be Synced while its clients are blocked or get errors.
    if document.incidents.iter().flat_map(|incident| &incident.blocked_commits).any(|period| period.to.is_none()) {
        return Some("Clients cannot write, because commits are blocked.".to_owned());
    }
    let fails_clients =
        |diagnosis: &Diagnosis| diagnosis.effect == Some(Effect::ClientsFailing) && diagnosis.source != Source::Check;
    if document.diagnoses.iter().any(fails_clients) {
        return Some("Clients may be blocked or get errors.".to_owned());
    }
    let status_of = |node: &NodeHistory<'_>| document.now.iter().find(|status| status.node == sanitize(node.name));
    let nodes = Vec::from_iter(model.data_nodes_of(ClusterId::MAIN).filter_map(|node| Some((node, status_of(node)?))));
    let serving =
        Vec::from_iter(nodes.iter().filter(|(_, status)| status.displayed_state() == OperationalState::Synced));
    if serving.is_empty() {
        let donors = nodes.iter().filter(|(_, status)| status.displayed_state() == OperationalState::Donor);
        let donors = Vec::from_iter(donors.map(|(_, status)| status.node.as_str()));
        if !donors.is_empty() && nodes.iter().all(|(_, status)| status.displayed_state() != OperationalState::Running) {
            return Some(format!(
                "Clients can write at most on the donor {}, which an SST can block.",
                format_name_list(&donors)
            ));
        }
        let is_out =
            |state: OperationalState| state.has_failed() || state.has_ended() || state == OperationalState::Joining;
        let are_all_out = nodes.len() > 1 && nodes.iter().all(|(_, status)| status.own_log && is_out(status.state));
        return are_all_out.then(|| "Clients cannot write on any of these nodes.".to_owned());
    }
    let is_proven = serving.iter().all(|(_, status)| status.state == OperationalState::Synced);
    let can = if is_proven { "can" } else { "could still" };
    let names = Vec::from_iter(serving.iter().map(|(_, status)| status.node.as_str()));
    let names = if names.len() > MAX_NAMED_NODES { format!("{} nodes", names.len()) } else { format_name_list(&names) };
    if let Some((_, history)) = model.data_histories().iter().find(|(_, history)| !history.sides.is_empty()) {
        let sides = history.sides.iter().map(|side| format_name_list(&Vec::from_iter(side.iter().map(String::as_str))));
        let sides = sanitize(&Vec::from_iter(sides).join("; "));
        return Some(format!("Clients {can} write on separate sides ({sides}), which do not replicate to each other."));
    }
    if document.diagnoses.iter().any(|diagnosis| diagnosis.effect == Some(Effect::DataAtRisk)) {
        return Some(format!("Clients {can} write on {names}, although data is at risk."));
    }
    let sizes = serving.iter().filter_map(|(node, _)| model.log_of(node)?.primary_component_size());
    let is_reduced = serving.len() < nodes.len() || document.now.iter().any(|status| status.state.has_ended());
    let risk = match sizes.min().filter(|_| is_reduced) {
        Some(1) => " only. If it fails, all writes stop",
        Some(..=MAX_MEMBERS_WITHOUT_RESERVE) => ". Another loss can stop writes",
        _ => "",
    };
    Some(format!("Clients {can} write on {names}{risk}."))
}

/// Returns the node of a two-node cluster that is known only from the log of the other one, if that one has died.
fn unseen_survivor_of_two(document: &Document) -> Option<&str> {
    let [first, second] = &document.now[..] else { return None };
    let (dead, survivor) = if first.own_log { (first, second) } else { (second, first) };
    let has_died = dead.own_log && matches!(dead.state, OperationalState::Killed | OperationalState::Crashed);
    (has_died && !survivor.own_log && survivor.displayed_state() == OperationalState::Synced).then_some(&survivor.node)
}

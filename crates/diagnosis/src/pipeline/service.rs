//! Says whether clients can write during a failure, and what the next failure would cost.

use chrono::NaiveDateTime;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Document, Effect, Source};
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::CLOCK_SKEW;
use galera_rca_rules::tag::Tag;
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
    // A server whose health check fails serves only until Pacemaker stops it again.
    let stops_serving_node = |diagnosis: &Diagnosis| {
        let is_serving =
            |status: &NodeStatus| status.displayed_state().is_available() && diagnosis.node.contains(&status.node);
        diagnosis.tags.contains(&Tag::PacemakerAgent) && !diagnosis.is_symptom() && document.now.iter().any(is_serving)
    };
    let has_left = |diagnosis: &Diagnosis| {
        let has_left = |status: &NodeStatus| status.state == OperationalState::Disconnected || status.state.has_ended();
        diagnosis.node_known
            && diagnosis.nodes().all(|name| document.now.iter().any(|status| status.node == name && has_left(status)))
    };
    let fails_clients = |diagnosis: &Diagnosis| match diagnosis.effect {
        Some(Effect::ClientsFailing) => {
            diagnosis.source != Source::Check && !diagnosis.is_obstacle() && !has_left(diagnosis)
        }
        Some(Effect::MemberOut) => stops_serving_node(diagnosis),
        _ => false,
    };
    let is_split = |diagnosis: &Diagnosis| diagnosis.effect.is_some() && diagnosis.tags.contains(&Tag::SplitBrain);
    let is_split = document.diagnoses.iter().any(is_split);
    if !is_split && document.diagnoses.iter().any(fails_clients) {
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
        return describe_without_synced_node(model, &nodes);
    }
    let is_proven = serving.iter().all(|(_, status)| status.state == OperationalState::Synced);
    let can = if is_proven { "can" } else { "could still" };
    let names = Vec::from_iter(serving.iter().map(|(_, status)| status.node.as_str()));
    let names = if names.len() > MAX_NAMED_NODES { format!("{} nodes", names.len()) } else { format_name_list(&names) };
    let mut sides = Vec::from_iter(model.data_histories().iter().flat_map(|(_, history)| &history.sides));
    // A component that meets an older one closes its provider, and takes no more writes.
    let has_closed = |name: &String| {
        nodes.iter().any(|(node, status)| node.name == name && status.state == OperationalState::Disconnected)
    };
    sides.retain(|side| !side.iter().all(has_closed));
    if sides.len() > 1 {
        let sides = sides.iter().map(|side| format_name_list(&Vec::from_iter(side.iter().map(String::as_str))));
        let sides = sanitize(&Vec::from_iter(sides).join("; "));
        return Some(format!("Clients {can} write on separate sides ({sides}), which do not replicate to each other."));
    }
    if is_split && serving.len() > 1 {
        return Some(format!("Clients {can} write on {names}, which are not all in the same cluster."));
    }
    if document.diagnoses.iter().any(|diagnosis| diagnosis.effect == Some(Effect::DataAtRisk)) {
        return Some(format!("Clients {can} write on {names}, although data is at risk."));
    }
    // A running server logs the connection of a starting peer.
    let last_line =
        serving.iter().map(|(node, _)| model.log_of(node).and_then(Log::end_time)).collect::<Option<Vec<_>>>();
    let has_started_since = |node: &NodeHistory<'_>, since: NaiveDateTime| {
        let log = model.log_of(node).filter(|log| log.has_last_run_used_galera());
        log.and_then(|log| log.cluster_time(log.last_start()?.time)).is_some_and(|start| start > since + CLOCK_SKEW)
    };
    let has_found_no_peer =
        document.diagnoses.iter().any(|found| found.effect.is_some() && found.tags.contains(&Tag::FoundNoPeer));
    let have_missed_death =
        serving.iter().all(|(node, _)| model.log_of(node).is_some_and(|log| model.has_missed_death(log)));
    if let Some(since) = last_line.into_iter().flatten().max().filter(|_| !is_proven)
        && let Some((starter, _)) = nodes.iter().find(|(node, _)| has_started_since(node, since))
        && (has_found_no_peer || have_missed_death)
    {
        let (since, starter) = (ReportTimestamp::from(since).format_time(), sanitize(starter.name));
        return Some(format!(
            "Clients may be unable to write: no line from {names} since {since}, although {starter} was started."
        ));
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

/// Says whether clients can write if no node is known to be Synced. A node without evidence of its own may still be.
fn describe_without_synced_node(model: &ClusterModel<'_>, nodes: &[(&NodeHistory<'_>, &NodeStatus)]) -> Option<String> {
    let (seen, unseen): (Vec<_>, Vec<_>) = nodes.iter().map(|(_, status)| *status).partition(|status| status.own_log);
    let is_out = |state: OperationalState| {
        state.has_failed()
            || state.has_ended()
            || matches!(state, OperationalState::Joining | OperationalState::Stalled)
    };
    if nodes.len() < 2 || seen.is_empty() || !seen.iter().all(|status| is_out(status.state)) {
        return None;
    }
    let names =
        |nodes: &[&NodeStatus]| format_name_list(&Vec::from_iter(nodes.iter().map(|status| status.node.as_str())));
    if unseen.is_empty() {
        return Some("Clients cannot write on any of these nodes.".to_owned());
    }
    let mut resources = model.nodes().filter_map(|node| node.live.supervision?.pacemaker.as_ref());
    if let Some(resource) = resources.find(|resource| resource.has_quorum == Some(true) && resource.holds.is_empty()) {
        let is_promoted = |status: &&NodeStatus| {
            resource.nodes.iter().any(|own| own.is_promoted() && sanitize(&own.name) == status.node)
        };
        return Some(match Vec::from_iter(unseen.iter().copied().filter(is_promoted)) {
            promoted if promoted.is_empty() => "Clients cannot write: Pacemaker shows no node as Promoted.".to_owned(),
            promoted => format!(
                "Clients can write only on {}, which Pacemaker shows as Promoted. Any newer writes are only there.",
                names(&promoted)
            ),
        });
    }
    let (last_members, departed): (Vec<_>, Vec<_>) =
        unseen.iter().partition(|status| status.last_state.is_some_and(OperationalState::is_available));
    let have_left_in_order = nodes.iter().filter(|(_, status)| status.own_log).all(|(node, _)| {
        node.open_outage()
            .and_then(|outage| node.intervals_of(outage).first())
            .is_some_and(|first| matches!(first.state, OperationalState::Stopping | OperationalState::Stopped))
    });
    Some(if last_members.is_empty() {
        format!("Clients cannot write, unless {} (no log) was bootstrapped after leaving.", names(&departed))
    } else if have_left_in_order {
        format!(
            "Clients can write at most on {} (no log), which stayed Primary when the others left, and may alone have the newest writes.",
            names(&last_members)
        )
    } else if last_members.len() >= seen.len() {
        // They may have kept their quorum.
        return None;
    } else {
        format!(
            "Clients cannot write on {}, and probably not on {} (no log), which lost most of its peers.",
            names(&seen),
            names(&last_members)
        )
    })
}

/// Returns the node of a two-node cluster that is known only from the log of the other one, if that one has died.
fn unseen_survivor_of_two(document: &Document) -> Option<&str> {
    let [first, second] = &document.now[..] else { return None };
    let (dead, survivor) = if first.own_log { (first, second) } else { (second, first) };
    let has_died = dead.own_log && matches!(dead.state, OperationalState::Killed | OperationalState::Crashed);
    (has_died && !survivor.own_log && survivor.displayed_state() == OperationalState::Synced).then_some(&survivor.node)
}

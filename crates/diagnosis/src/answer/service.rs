//! Writes the model's answer on whether clients can write, and what the next failure would cost.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;

use galera_rca_document::assessment::Assessment;
use galera_rca_document::node_status::{Answer, NodeStatus, Sign, join_as_prose};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Effect, Source, Verdict};
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::MAX_RETRY_TIME;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// With this many members or fewer, the failure of one can leave the others without quorum.
const MAX_MEMBERS_WITHOUT_RESERVE: usize = 2;

/// Whether clients can write. The fields are described at those of [`galera_rca_document::Document`].
pub(crate) struct Service {
    pub serves: Answer,
    pub description: Option<String>,
    pub is_dated: bool,
    pub has_no_reserve: bool,
}

/// What the open faults say against the service of nodes that appear to serve.
pub(super) struct Limit {
    highest: Answer,
    /// The earliest time at which a server can have started whose connections every peer has refused.
    refused_start: Option<NaiveDateTime>,
}

impl Limit {
    pub(super) fn new(facts: &Assessment<'_>) -> Self {
        Self { highest: limit_from_faults(facts), refused_start: start_without_peers(facts) }
    }

    /// Lowers the answer for each of `nodes`, and further for a node that has not logged the start of a peer.
    pub(super) fn apply(&self, nodes: &mut [NodeStatus]) {
        for status in nodes {
            if status.serves > self.highest {
                (status.serves, status.because) = (self.highest, Sign::OpenFault);
            }

            // A running server logs the connection of a starting peer.
            let is_presumed_serving = status.serves == Answer::Probably && status.state == OperationalState::Unknown;
            if is_presumed_serving && status.as_of.map(ReportTimestamp::instant) < self.refused_start {
                (status.serves, status.because) = (Answer::ProbablyNot, Sign::MissedEvent);
            }
        }
    }
}

impl Service {
    /// Combines the answers for the nodes, to which `limit` has been applied.
    pub(super) fn new(model: &ClusterModel<'_>, facts: &Assessment<'_>, limit: &Limit) -> Self {
        let (limit, nodes) = (limit.highest, data_nodes_of_cluster(model, facts));
        let unseen = model.service_of_unseen_hosts(ClusterId::MAIN).min(limit);
        let serves = nodes.iter().map(|status| status.serves).fold(unseen, Answer::max);

        // The resource of an operator can report a failure without the state of any server.
        let has_failed_pods = facts.verdict == Verdict::Failure
            && facts.now.is_empty()
            && model.nodes().any(|node| node.live.container.is_some());
        let is_asked = facts.is_open_failure() || has_failed_pods || raises_doubt_about_service(facts, serves);
        let mut is_dated = false;
        let writes = match serves {
            _ if !is_asked || facts.is_cluster_down() => None,
            Answer::No if limit == Answer::No => Some("Clients cannot write, because commits are blocked.".to_owned()),
            Answer::ProbablyNot if limit == Answer::ProbablyNot => {
                Some("Clients probably cannot write, because commits were blocked.".to_owned())
            }
            Answer::Unknown if limit == Answer::Unknown => Some("Clients may be blocked or get errors.".to_owned()),
            _ => {
                let is_one_cluster = serves >= Answer::Probably && describe_split(model, facts, &nodes).is_none();
                is_dated = is_one_cluster && describe_ends_of_logs(&nodes).is_some();
                Some(describe_writes(model, facts, &nodes, serves))
            }
        };

        let is_one_cluster_serving = is_asked && serves >= Answer::Probably && !has_split(facts);
        let has_no_reserve =
            is_one_cluster_serving && has_no_reserve(model, facts) && !has_one_member_left(model, facts);

        let sentences = Vec::from_iter(writes.into_iter().chain(describe_unseen_hosts(model)));
        Self { serves, description: (!sentences.is_empty()).then(|| sentences.join(" ")), is_dated, has_no_reserve }
    }
}

/// Returns the states of the nodes that count for the answer: no arbitrators, excluded nodes or nodes of other
/// clusters.
fn data_nodes_of_cluster<'d>(model: &ClusterModel<'_>, facts: &Assessment<'d>) -> Vec<&'d NodeStatus> {
    // Logs that share no view are those of different clusters in the model.
    let is_foreign =
        |node: &&NodeHistory<'_>| node.is_arbitrator || (node.cluster != ClusterId::MAIN && !has_split(facts));
    let foreign = Vec::from_iter(model.nodes().filter(is_foreign).map(NodeHistory::id));

    facts.now.iter().filter(|status| !foreign.contains(&status.node) && !status.excluded).collect()
}

/// Returns the highest answer that the open faults allow. A node can be Synced while its clients are blocked or get errors,
/// which only a rule knows.
fn limit_from_faults(facts: &Assessment<'_>) -> Answer {
    let has_left = |status: &NodeStatus| status.state == OperationalState::Disconnected || status.state.has_ended();
    let is_out = |node: &NodeId| facts.now.iter().any(|status| status.node == *node && has_left(status));
    let fails_clients = |diagnosis: &Diagnosis| {
        let is_between_nodes = diagnosis.is_obstacle()
            || diagnosis.source == Source::Check
            || diagnosis.tags.iter().any(|tag| matches!(tag, Tag::Tls | Tag::PacemakerAgent));
        diagnosis.effect == Some(Effect::ClientsFailing)
            && !is_between_nodes
            && !(diagnosis.node_known && diagnosis.nodes().all(is_out))
    };

    if facts.incidents.iter().flat_map(|incident| &incident.blocked_commits).any(|period| period.to.is_none()) {
        // A server logs nothing when it commits again.
        if facts.has_only_logs() { Answer::ProbablyNot } else { Answer::No }
    } else if !has_split(facts) && facts.diagnoses.iter().any(fails_clients) {
        Answer::Unknown
    } else {
        Answer::Yes
    }
}

/// Returns the earliest time at which a server can have started whose connections every peer has refused, if that is an
/// open fault.
fn start_without_peers(facts: &Assessment<'_>) -> Option<NaiveDateTime> {
    let with_tag = |tag| facts.diagnoses.iter().find(|found| found.effect.is_some() && found.tags.contains(&tag));
    let refused = with_tag(Tag::FoundNoPeer).filter(|_| with_tag(Tag::UnansweredStart).is_none())?;
    Some(refused.latest?.from.instant() - MAX_RETRY_TIME)
}

fn has_split(facts: &Assessment<'_>) -> bool {
    facts.diagnoses.iter().any(|diagnosis| diagnosis.effect.is_some() && diagnosis.tags.contains(&Tag::SplitBrain))
}

/// Returns whether a result without a failure has a warning or a stopped member beside nodes that are Synced now.
fn raises_doubt_about_service(facts: &Assessment<'_>, serves: Answer) -> bool {
    let has_state = |state| facts.now.iter().any(|status| status.state == state);
    let is_about_present = facts.describes_present();
    let has_warning = facts.verdict == Verdict::Warning && has_state(OperationalState::Synced);
    let lacks_member = has_state(OperationalState::Stopped) || has_state(OperationalState::Disconnected);
    is_about_present && (has_warning || facts.has_unlogged_deaths() || (serves >= Answer::Probably && lacks_member))
}

/// Writes the answer `serves` for a cluster with these data `nodes`.
fn describe_writes(model: &ClusterModel<'_>, facts: &Assessment<'_>, nodes: &[&NodeStatus], serves: Answer) -> String {
    let with_answer = |answer| Vec::from_iter(nodes.iter().copied().filter(|status| status.serves == answer));
    let standalone = Vec::from_iter(nodes.iter().copied().filter(|node| node.state == OperationalState::Standalone));
    let (mut out, open) = (with_answer(Answer::No), with_answer(Answer::Unknown));
    out.retain(|node| node.state != OperationalState::Standalone);

    let answer = match serves {
        Answer::Yes | Answer::Probably => {
            describe_split(model, facts, nodes).unwrap_or_else(|| describe_serving_nodes(model, facts, nodes))
        }
        Answer::Unknown if out.is_empty() && !standalone.is_empty() => {
            "Clients can perhaps write to the cluster.".to_owned()
        }
        Answer::Unknown if out.is_empty() || nodes.len() == 1 => {
            "The input does not show whether clients can write.".to_owned()
        }
        Answer::Unknown => {
            let others = if open.is_empty() { "other nodes".to_owned() } else { join_as_prose(&open) };
            format!("Clients cannot write on {}, but perhaps on {others}.", join_as_prose(&out))
        }
        Answer::ProbablyNot if nodes.is_empty() => {
            "Clients probably cannot write: no node is known to be in service.".to_owned()
        }
        Answer::ProbablyNot => {
            format!("Clients probably cannot write: {}.", describe_signs(&with_answer(Answer::ProbablyNot)))
        }
        Answer::No if standalone.is_empty() => "Clients cannot write: no node is in service.".to_owned(),
        Answer::No => "Clients cannot write to the cluster.".to_owned(),
    };

    match standalone[..] {
        [] => answer,
        _ => format!("{answer} Writes on {} are not replicated.", join_as_prose(&standalone)),
    }
}

/// Says in one clause for each sign why `nodes` probably do not serve clients.
fn describe_signs(nodes: &[&NodeStatus]) -> String {
    let mut groups: BTreeMap<_, Vec<&NodeStatus>> = BTreeMap::new();
    for status in nodes {
        groups.entry((status.because, status.own_log)).or_default().push(status);
    }

    let mut clauses = Vec::new();
    for ((sign, has_log), group) in groups {
        let names = format!("{}{}", join_as_prose(&group), if has_log { "" } else { " (no log)" });
        clauses.push(match sign {
            Sign::LostByPeers => format!("a peer saw {names} leave or fail"),
            Sign::MissedEvent => format!("{names} stopped logging, and missed a later event"),
            Sign::RefusesConnections => format!("{names} refused the connections of a peer"),
            Sign::NoMajority => format!("{names} lost too many peers to keep quorum"),
            Sign::Supervisor => format!("Pacemaker has not promoted {names}"),
            Sign::RestartLoop => format!("Pacemaker keeps stopping and restarting {names}"),
            _ => format!("a peer last saw {names} out of service"),
        });
    }
    if clauses.is_empty() { "no known node is in service".to_owned() } else { clauses.join("; ") }
}

/// Says on which of `nodes` clients can write, if those are not all in one cluster.
fn describe_split(model: &ClusterModel<'_>, facts: &Assessment<'_>, nodes: &[&NodeStatus]) -> Option<String> {
    let serving = Vec::from_iter(nodes.iter().copied().filter(|node| node.serves >= Answer::Probably));
    let can = if serving.iter().all(|node| node.serves == Answer::Yes) { "can" } else { "can probably" };

    let sides = describe_sides(model, &serving);
    if sides.len() > 1 {
        let sides = sides.join("; ");
        return Some(format!("Clients {can} write on separate sides ({sides}), which do not replicate to each other."));
    }
    (has_split(facts) && have_different_histories(model, &serving))
        .then(|| format!("Clients {can} write on {}, which are not all in the same cluster.", join_as_prose(&serving)))
}

/// Says on which of `nodes` clients can write, and what may stop those writes.
fn describe_serving_nodes(model: &ClusterModel<'_>, facts: &Assessment<'_>, nodes: &[&NodeStatus]) -> String {
    let select =
        |is_wanted: fn(&NodeStatus) -> bool| Vec::from_iter(nodes.iter().copied().filter(|node| is_wanted(node)));
    let certain = select(|node| node.serves == Answer::Yes);
    let probable = select(|node| node.serves == Answer::Probably);
    let serving = select(|node| node.serves >= Answer::Probably);
    let can = if probable.is_empty() { "can" } else { "can probably" };

    let dated = describe_ends_of_logs(nodes);
    let is_dated = dated.is_some();
    let answer = match (&certain[..], &probable[..]) {
        _ if let Some(dated) = dated => dated,
        ([], _) | (_, []) => format!("Clients {can} write on {}", join_as_prose(&serving)),
        _ => format!("Clients can write on {}, and probably on {}", join_as_prose(&certain), join_as_prose(&probable)),
    };

    let donors = select(|node| node.because == Sign::Donor);
    let remark = match model.crash_loop() {
        _ if !donors.is_empty() => format!(". An SST or a backup can block the donor {}", join_as_prose(&donors)),
        Some(crash_loop) => {
            format!(". Each exit of {} can stop writes", sanitize(&format_name_list(&crash_loop.looping)))
        }
        None if has_one_member_left(model, facts) && is_dated => " alone. If it fails, all writes stop".to_owned(),
        None if has_one_member_left(model, facts) => " only. If it fails, all writes stop".to_owned(),
        None if facts.diagnoses.iter().any(|found| found.tags.contains(&Tag::SlowCommits)) => {
            ", but commits are slow".to_owned()
        }
        None => describe_relay(model, facts).unwrap_or_default(),
    };
    format!("{answer}{remark}.")
}

/// Says when the serving ones among `nodes` were last seen, if only the ends of their own logs show them in service.
fn describe_ends_of_logs(nodes: &[&NodeStatus]) -> Option<String> {
    let serving = Vec::from_iter(nodes.iter().copied().filter(|node| node.serves >= Answer::Probably));
    let mut ends = BTreeSet::new();
    for node in &serving {
        let is_from_log = node.serves == Answer::Probably && node.is_plainly_serving();
        ends.insert(node.as_of.filter(|_| is_from_log)?.format_date_minute());
    }

    // An older log says less about the present, so each end is shown.
    let (first, last) = ends.first().zip(ends.last())?;
    let time = match (first.split_once(' '), last.split_once(' ')) {
        _ if first == last => first.clone(),
        (Some((date, _)), Some((last_date, last_time))) if date == last_date => format!("{first} to {last_time}"),
        _ => format!("{first} to {last}"),
    };
    let names = join_as_prose(&serving);
    Some(match serving.len() {
        1 => format!("When its log ends ({time}), {names} was serving"),
        _ => format!("When their logs end ({time}), {names} were serving"),
    })
}

/// Names the `serving` nodes on each side of a split cluster. A side without any is left out.
fn describe_sides(model: &ClusterModel<'_>, serving: &[&NodeStatus]) -> Vec<String> {
    let mut sides = Vec::new();
    for side in model.data_histories().iter().flat_map(|(_, history)| &history.sides) {
        let is_member = |status: &&NodeStatus| side.iter().any(|name| NodeId::new(name) == status.node);
        let members = Vec::from_iter(serving.iter().copied().filter(is_member));
        sides.push(join_as_prose(&members));
    }

    sides.retain(|side| !side.is_empty());
    sides
}

/// Returns whether the `serving` nodes are known to have different state UUIDs.
///
/// A diagnosed split does not answer this, because the nodes of its second side may have failed since.
fn have_different_histories(model: &ClusterModel<'_>, serving: &[&NodeStatus]) -> bool {
    let mut uuids = BTreeSet::new();
    for node in model.nodes() {
        if serving.iter().any(|status| status.node == node.id()) {
            uuids.extend(model.state_uuid_of(node));
        }
    }
    uuids.len() > 1
}

/// Returns whether the cluster has several members, and all data nodes but one are known to have left it.
fn has_one_member_left(model: &ClusterModel<'_>, facts: &Assessment<'_>) -> bool {
    let is_data_node = |status: &&NodeStatus| !model.is_arbitrator_by_id(ClusterId::MAIN, &status.node);
    // These nodes still receive the writes.
    let has_left = |status: &&NodeStatus| status.serves == Answer::No && !status.is_member_without_service();
    facts.now.len() > 1
        && facts.now.iter().filter(is_data_node).filter(|status| !has_left(status)).count() == 1
        && model.service_of_unseen_hosts(ClusterId::MAIN) == Answer::No
}

/// Returns whether a member is out, and the primary component is too small to survive the loss of another one.
fn has_no_reserve(model: &ClusterModel<'_>, facts: &Assessment<'_>) -> bool {
    let members = model.data_nodes_of(ClusterId::MAIN).filter(|node| node.is_serving());
    let size = members.filter_map(|node| model.log_of(node)?.primary_component_size()).min();
    facts.now.iter().any(|status| status.serves < Answer::Probably)
        && size.is_some_and(|size| size <= MAX_MEMBERS_WITHOUT_RESERVE)
}

/// Names the members that reach each other only through a third one, because of their certificates.
fn describe_relay(model: &ClusterModel<'_>, facts: &Assessment<'_>) -> Option<String> {
    let is_about_tls = facts.diagnoses.iter().any(|found| !found.is_resolved() && found.tags.contains(&Tag::Tls))
        && facts.now.iter().all(|status| status.serves >= Answer::Probably);
    let names =
        Vec::from_iter(model.nodes().filter(|node| is_about_tls && model.needs_relay(node)).map(|node| node.name));
    let names = sanitize(&format_name_list(Some(&names[..]).filter(|names| names.len() > 1)?));
    Some(format!(". {names} lack a direct link, so the loss of the member that relays for them can stop writes"))
}

/// Says that the cluster address lists more hosts than the evidence shows. In a log, an entry may be an outdated one,
/// unless that log goes back to the first bootstrap.
fn describe_unseen_hosts(model: &ClusterModel<'_>) -> Option<String> {
    let (listed, known) = (model.count_listed_hosts(ClusterId::MAIN), model.nodes().count());
    let mut histories = model.data_histories().iter().map(|(_, history)| history);
    let is_new =
        histories.any(|own| own.is_running && own.bootstraps.first().is_some_and(|first| first.seqno <= Some(0)));
    let is_only_node_down = model.nodes().all(|node| known == 1 && node.live.is_not_running());
    (known < listed && model.unnamed_members(ClusterId::MAIN) <= Some(0) && (is_new || is_only_node_down)).then(|| {
        format!("wsrep_cluster_address lists {listed} hosts, but the evidence shows only {known}. Run galera-rca collect on all of them.")
    })
}

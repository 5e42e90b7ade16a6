//! Says whether clients can write, and what the next failure would cost.

use chrono::NaiveDateTime;
use galera_rca_document::node_status::{Liveness, NodeStatus};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Document, Effect, Source, Verdict};
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::log::Log;
use galera_rca_model::platform::detect_platform;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::CLOCK_SKEW;
use galera_rca_node::supervision::PacemakerResource;
use galera_rca_rules::tag::Tag;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// With this many members or fewer, the failure of one can leave the others without quorum.
const MAX_MEMBERS_WITHOUT_RESERVE: usize = 2;

/// More nodes than this are counted instead of named.
const MAX_NAMED_NODES: usize = 4;

/// Returns the sentences for a document that has its verdict and its node states. Returns `None` if the evidence shows no
/// answer, or if the outage of the whole cluster or its health already gives it.
pub(super) fn service(model: &ClusterModel<'_>, document: &Document) -> Option<String> {
    let sentences = Vec::from_iter(
        describe_writes(model, document)
            .into_iter()
            .chain(describe_absent_hosts(model).or_else(|| describe_unseen_hosts(model))),
    );
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Says that the cluster address lists more hosts than have ever joined, if the logs go back to the first bootstrap.
fn describe_absent_hosts(model: &ClusterModel<'_>) -> Option<String> {
    let [(_, history)] = model.data_histories() else { return None };
    let first = history.bootstraps.first().filter(|point| point.seqno <= Some(0) && history.is_running)?;
    let known = model.nodes().count().max(model.logs()[first.line.log].largest_primary_view()?);
    // A server that is bootstrapped does not log its cluster address.
    let in_files = model.nodes().filter_map(|node| Some(node.live.cluster_address?.len()));
    let listed = model
        .logs()
        .iter()
        .filter_map(Log::configured_member_count)
        .chain(in_files)
        .max()
        .filter(|listed| *listed > known)?;
    let have = if known == 1 { "has" } else { "have" };
    Some(format!(
        "wsrep_cluster_address lists {listed} hosts, but only {known} {have} joined or {have} a log. Run galera-rca collect on all of them."
    ))
}

/// Names the hosts in the cluster address, if the only known node is down and its log shows no other member.
fn describe_unseen_hosts(model: &ClusterModel<'_>) -> Option<String> {
    let [only] = Vec::from_iter(model.nodes())[..] else { return None };
    let hosts = only.live.cluster_address.filter(|hosts| hosts.len() > 1 && only.live.is_not_running())?;
    Some(sanitize(&format!(
        "Clients cannot write on {}. wsrep_cluster_address lists {}. Collect them all, because another may have newer data.",
        only.name,
        format_name_list(&Vec::from_iter(hosts.iter().map(String::as_str)))
    )))
}

fn describe_writes(model: &ClusterModel<'_>, document: &Document) -> Option<String> {
    if document.is_cluster_down() || !(document.is_open_failure() || raises_doubt_about_service(document)) {
        return None;
    }
    if let Some(survivor) = unseen_survivor_of_two(model, document) {
        return Some(format!("Clients probably cannot write: {survivor} (no log) has lost its only peer."));
    }
    // A node can be Synced while its clients are blocked or get errors.
    if document.incidents.iter().flat_map(|incident| &incident.blocked_commits).any(|period| period.to.is_none()) {
        return Some("Clients cannot write, because commits are blocked.".to_owned());
    }
    let restarted = nodes_restarted_by_pacemaker(document);
    let restarts = format!("Pacemaker keeps stopping and restarting {}.", format_name_list(&restarted));
    let is_stable = |status: &NodeStatus| !restarted.contains(&status.node.as_str());
    let mut available = document.now.iter().filter(|status| status.displayed_state().is_available());
    if !restarted.is_empty() && !available.any(is_stable) {
        return Some(format!("Clients can write only for seconds at a time: {restarts}"));
    }
    let has_left = |diagnosis: &Diagnosis| {
        let has_left = |status: &NodeStatus| status.state == OperationalState::Disconnected || status.state.has_ended();
        diagnosis.node_known
            && diagnosis.nodes().all(|name| document.now.iter().any(|status| status.node == name && has_left(status)))
    };
    let fails_clients = |diagnosis: &Diagnosis| {
        let is_between_nodes =
            diagnosis.is_obstacle() || diagnosis.tags.iter().any(|tag| matches!(tag, Tag::Tls | Tag::PacemakerAgent));
        diagnosis.effect == Some(Effect::ClientsFailing)
            && diagnosis.source != Source::Check
            && !is_between_nodes
            && !has_left(diagnosis)
    };
    let is_split = |diagnosis: &Diagnosis| diagnosis.effect.is_some() && diagnosis.tags.contains(&Tag::SplitBrain);
    let is_split = document.diagnoses.iter().any(is_split);
    if !is_split && document.diagnoses.iter().any(fails_clients) {
        let is_out = |status: &NodeStatus| status.state == OperationalState::Joining || status.state.has_ended();
        if let [only] = Vec::from_iter(document.now.iter().filter(|status| !(status.own_log && is_out(status))))[..]
            && only.state == OperationalState::Stalled
            && document.now.len() > 1
        {
            return Some(format!(
                "Clients cannot write: {} is the only member with all data, and is stalled.",
                only.node
            ));
        }
        return Some("Clients may be blocked or get errors.".to_owned());
    }
    let status_of = |node: &NodeHistory<'_>| document.now.iter().find(|status| status.node == sanitize(node.name));
    let nodes = Vec::from_iter(model.data_nodes_of(ClusterId::MAIN).filter_map(|node| Some((node, status_of(node)?))));
    let mut serving = Vec::from_iter(
        nodes.iter().filter(|(_, status)| status.displayed_state() == OperationalState::Synced && is_stable(status)),
    );
    if serving.iter().any(|(_, status)| status.missed_loss.is_none()) {
        serving.retain(|(_, status)| status.missed_loss.is_none());
    }
    let donors = nodes.iter().filter(|(_, status)| status.displayed_state() == OperationalState::Donor);
    let donors = Vec::from_iter(donors.map(|(_, status)| status.node.as_str()));
    if serving.is_empty() {
        if !donors.is_empty() && nodes.iter().all(|(_, status)| status.displayed_state() != OperationalState::Running) {
            return Some(format!(
                "Clients can write at most on the donor {}, which an SST can block.",
                format_name_list(&donors)
            ));
        }
        return describe_without_synced_node(model, &nodes);
    }
    let is_proven = serving.iter().all(|(_, status)| status.state == OperationalState::Synced);
    // Servers that confirm only each other may have died together after their last lines.
    let is_observed = document.now.iter().any(|status| status.alive.is_some_and(|sign| sign != Liveness::Peer));
    let can = match (is_proven, is_observed) {
        (true, true) => "can",
        (true, false) => "could",
        (false, _) => "could still",
    };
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
    // Logs that share no view are those of different clusters in the model.
    let synced = model.nodes().filter(|node| !node.is_arbitrator).filter_map(status_of);
    let synced = synced.filter(|status| status.displayed_state() == OperationalState::Synced);
    let synced = Vec::from_iter(synced.map(|status| status.node.as_str()));
    if is_split && synced.len() > 1 {
        let names = format_name_list(&synced);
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
    let has_failure = |tag| document.diagnoses.iter().any(|found| found.effect.is_some() && found.tags.contains(&tag));
    let has_found_no_peer = has_failure(Tag::FoundNoPeer) && !has_failure(Tag::UnansweredStart);
    if let Some(lost) = serving.iter().find_map(|(_, status)| status.missed_loss.as_ref()) {
        return Some(format!(
            "Clients probably cannot write: {names} never logged the loss of {lost}, and so may have died with it."
        ));
    }
    let refusing = if is_proven { Vec::new() } else { model.awaited_members_that_refuse_connections() };
    if serving.iter().all(|(node, _)| refusing.contains(&node.name)) {
        return Some(format!("Clients probably cannot write: {names} stopped logging, and then refused connections."));
    }
    if let Some(since) = last_line.into_iter().flatten().max().filter(|_| !is_proven)
        && let Some((starter, _)) = nodes.iter().find(|(node, _)| has_started_since(node, since))
        && has_found_no_peer
    {
        let (since, starter) = (ReportTimestamp::from(since).format_time(), sanitize(starter.name));
        return Some(format!(
            "Clients may be unable to write: no line from {names} since {since}, although {starter} was started."
        ));
    }
    if let Some(crash_loop) = model.crash_loop() {
        let (members, looping) = (format_name_list(&crash_loop.members), format_name_list(&crash_loop.looping));
        return Some(sanitize(&format!(
            "Clients can write only at times: {members} can lose quorum with each exit of {looping}."
        )));
    }
    let sizes = serving.iter().filter_map(|(node, _)| model.log_of(node)?.primary_component_size());
    let is_reduced = serving.len() < nodes.len() || document.now.iter().any(|status| status.state.has_ended());
    let is_out = |status: &NodeStatus| status.own_log && !status.displayed_state().is_available();
    let is_alone = nodes.iter().filter(|(_, status)| !is_out(status)).count() == 1;
    let risk = match sizes.min().filter(|_| is_reduced) {
        size if is_reduced && serving.len() == 1 && (size == Some(1) || is_alone) => {
            " only. If it fails, all writes stop"
        }
        Some(..=MAX_MEMBERS_WITHOUT_RESERVE) => ". Another loss can stop writes",
        _ => "",
    };
    let standalone = nodes.iter().filter(|(_, status)| status.state == OperationalState::Standalone);
    let unreplicated = match Vec::from_iter(standalone.map(|(_, status)| status.node.as_str()))[..] {
        [] => String::new(),
        ref names => format!(" Writes on {} are not replicated.", format_name_list(names)),
    };
    let restarts = if restarted.is_empty() { String::new() } else { format!(" {restarts}") };
    let is_about_tls = document.diagnoses.iter().any(|found| !found.is_resolved() && found.tags.contains(&Tag::Tls));
    let relay = if is_reduced || !is_about_tls { None } else { describe_relay(model) }.unwrap_or_default();
    let unseen =
        nodes.iter().filter(|(_, status)| !status.own_log && status.last_state == Some(OperationalState::Synced));
    let unseen = Vec::from_iter(unseen.map(|(_, status)| status.node.as_str()));
    let names = match donors[..] {
        [donor] => format!("{names}, and on {donor} unless an SST or a backup blocks it"),
        [] if (1..=MAX_NAMED_NODES).contains(&unseen.len()) && !is_alone => {
            format!("{names}, and probably on {}", format_name_list(&unseen))
        }
        _ => names,
    };
    Some(format!("Clients {can} write on {names}{risk}.{unreplicated}{restarts}{relay}"))
}

/// Returns a sentence, after a space, about the members that reach each other only through a third one.
fn describe_relay(model: &ClusterModel<'_>) -> Option<String> {
    let names = Vec::from_iter(model.nodes().filter(|node| model.needs_relay(node)).map(|node| node.name));
    let names = sanitize(&format_name_list(Some(&names[..]).filter(|names| names.len() > 1)?));
    Some(format!(" {names} lack a direct link, so the loss of the member that relays for them can stop writes."))
}

/// Returns the nodes that serve only until Pacemaker stops them again: it has rejected their last starts, or an open
/// failure of its agent has recurred on a node that is in service at this moment.
fn nodes_restarted_by_pacemaker(document: &Document) -> Vec<&str> {
    let is_of_agent =
        |found: &&Diagnosis| found.effect.is_some() && found.tags.contains(&Tag::PacemakerAgent) && !found.is_symptom();
    let mut names = Vec::new();
    for status in &document.now {
        let mut failures = document.diagnoses.iter().filter(is_of_agent);
        let is_at_fault =
            failures.any(|found| found.node.contains(&status.node) && (found.count > 1 || found.source != Source::Log));
        if status.is_in_restart_loop || (is_at_fault && status.displayed_state().is_available()) {
            names.push(status.node.as_str());
        }
    }
    names
}

/// Returns whether a document without a failure has a warning or a stopped member beside nodes that are Synced now.
fn raises_doubt_about_service(document: &Document) -> bool {
    let has_state = |state| document.now.iter().any(|status| status.state == state);
    let is_about_present = !document.describes_past() && document.range_end.is_none();
    let was_synced = document.now.iter().any(|status| status.displayed_state() == OperationalState::Synced);
    let has_warning = document.verdict == Verdict::Warning && has_state(OperationalState::Synced);
    let lacks_member = has_state(OperationalState::Stopped) || has_state(OperationalState::Disconnected);
    is_about_present && (has_warning || document.has_unlogged_deaths() || (was_synced && lacks_member))
}

/// Says whether clients can write if no node is known to be Synced. A node without evidence of its own may still be.
fn describe_without_synced_node(model: &ClusterModel<'_>, nodes: &[(&NodeHistory<'_>, &NodeStatus)]) -> Option<String> {
    let (seen, unseen): (Vec<_>, Vec<_>) = nodes.iter().map(|(_, status)| *status).partition(|status| status.own_log);
    let is_out = |state: OperationalState| {
        state.has_failed()
            || state.has_ended()
            || matches!(state, OperationalState::Joining | OperationalState::Stalled | OperationalState::Disconnected)
    };
    if nodes.len() < 2 || seen.is_empty() || !seen.iter().all(|status| is_out(status.state)) {
        return None;
    }
    let names =
        |nodes: &[&NodeStatus]| format_name_list(&Vec::from_iter(nodes.iter().map(|status| status.node.as_str())));
    if unseen.is_empty() {
        return Some("Clients cannot write on any of these nodes.".to_owned());
    }
    if unseen.iter().all(|status| status.last_state == Some(OperationalState::NonPrimary)) {
        return Some(format!("Clients cannot write: {} (no log) was last seen without quorum too.", names(&unseen)));
    }
    let mut resources = model.nodes().filter_map(|node| node.live.supervision?.pacemaker.as_ref());
    if let Some(resource) = resources.find(|resource| resource.has_quorum == Some(true) && resource.holds.is_empty()) {
        let is_promoted = |status: &&NodeStatus| {
            resource.nodes.iter().any(|own| own.is_promoted() && sanitize(&own.name) == status.node)
        };
        return Some(match Vec::from_iter(unseen.iter().copied().filter(is_promoted)) {
            promoted if promoted.is_empty() => "Clients cannot write: Pacemaker shows no node as Promoted.".to_owned(),
            promoted => format!(
                "Clients can write only on {}, which Pacemaker shows as Promoted. Any newer writes are only there.{}",
                names(&promoted),
                describe_restart_by_pacemaker(resource).unwrap_or_default()
            ),
        });
    }
    let refusing = model.awaited_members_that_refuse_connections();
    if unseen.iter().all(|status| refusing.iter().any(|name| sanitize(name) == status.node)) {
        return Some(format!(
            "Clients cannot write: {} (no log) refuses the connections of its peers.",
            names(&unseen)
        ));
    }
    let (last_members, departed): (Vec<_>, Vec<_>) =
        unseen.iter().partition(|status| status.last_state.is_some_and(OperationalState::is_available));
    let have_left_in_order = nodes.iter().filter(|(_, status)| status.own_log).all(|(node, status)| {
        let was_stopped = matches!(node.departure(), Some(OperationalState::Stopping | OperationalState::Stopped));
        was_stopped || status.state == OperationalState::Disconnected
    });
    let is_cut_off = |(node, status): &&(&NodeHistory<'_>, &NodeStatus)| {
        !status.own_log && status.state == OperationalState::Unreachable && !model.was_dropped_without_log(node)
    };
    let other_side = Vec::from_iter(nodes.iter().filter(is_cut_off).map(|(_, status)| *status));
    Some(if 2 * other_side.len() > nodes.len() {
        format!("Clients cannot write on {}. {} (no log) may have kept quorum.", names(&seen), names(&other_side))
    } else if last_members.is_empty() && !other_side.is_empty() {
        format!(
            "Clients cannot write on {}. {} (no log) can have quorum only by a higher pc.weight or a bootstrap.",
            names(&seen),
            names(&other_side)
        )
    } else if last_members.is_empty() {
        format!("Clients cannot write, unless {} (no log) was bootstrapped after leaving.", names(&departed))
    } else if model.has_serving_arbitrator() {
        format!(
            "Clients can probably write on {} (no log), which the arbitrator last saw in service. The newest writes \
             are only there.",
            names(&last_members)
        )
    } else if have_left_in_order {
        format!(
            "Clients can write at most on {} (no log), which outlasted the rest, and may alone have the newest writes.",
            names(&last_members)
        )
    } else if last_members.len() >= seen.len() {
        // They may have kept their quorum.
        return None;
    } else if model.logs().iter().any(|log| detect_platform(log).restarts_servers()) {
        format!(
            "Clients cannot write on {}. They can on {} (no log) only if it has kept quorum or Pacemaker has bootstrapped it.",
            names(&seen),
            names(&last_members)
        )
    } else {
        format!(
            "Clients cannot write on {}, and probably not on {} (no log), which lost most of its peers.",
            names(&seen),
            names(&last_members)
        )
    })
}

/// Returns a sentence, after a space, about a promoted server that Pacemaker has found failed earlier.
fn describe_restart_by_pacemaker(resource: &PacemakerResource) -> Option<String> {
    resource.nodes.iter().filter(|record| record.is_promoted()).find_map(|record| {
        let failure = record.failures.iter().find(|failure| failure.operation == "monitor")?;
        let (name, time) = (sanitize(&record.name), sanitize(&failure.time));
        Some(format!(" Pacemaker found the server on {name} dead or unhealthy at {time}, and has restarted it."))
    })
}

/// Returns the node of a two-node cluster that is known only from the log of the other one, if that one has died.
fn unseen_survivor_of_two<'d>(model: &ClusterModel<'_>, document: &'d Document) -> Option<&'d str> {
    let [first, second] = &document.now[..] else { return None };
    let (dead, survivor) = if first.own_log { (first, second) } else { (second, first) };
    // Failed starts may have followed the death.
    let node = model.nodes().find(|node| sanitize(node.name) == dead.node)?;
    let departure = node.departure()?;
    let is_death =
        |state| matches!(state, OperationalState::Killed | OperationalState::Crashed | OperationalState::Down);
    let has_died = dead.own_log && (is_death(dead.state) || (is_death(departure) && dead.state.has_ended()));
    (has_died && !survivor.own_log && survivor.last_state.unwrap_or(survivor.state) == OperationalState::Synced)
        .then_some(&survivor.node)
}

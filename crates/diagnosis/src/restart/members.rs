//! Finds the objections to a restart that concern the states of the members and their data.

use galera_rca_model::cluster::Moment;
use galera_rca_model::cluster::data_history::{Formation, Reason, Writes};
use galera_rca_model::cluster::live::StatusReport;
use galera_rca_model::identity::id::is_same_id;
use galera_rca_model::membership::View;
use galera_rca_model::quorum_log::MemberActivity;
use galera_rca_model::state::OperationalState;
use galera_rca_node::host_facts::PortState;
use galera_rca_text::node_id::NodeId;

use super::{Doubt, Objection, Refusal, Subject};

/// `without` has the members whose absence the user accepts.
pub(super) fn objections(subject: Subject<'_>, without: &[NodeId]) -> Vec<Objection> {
    let live = &subject.node.live;
    let is_unit_active = live.unit.is_some_and(|(unit, _)| unit.is_active);

    let mut objections = match (live.status(), subject.node.present_state()) {
        (Some(status), _) if status.state.is_available() => of_member(subject, status, without),
        (Some(status), _) => vec![Refusal::NotSynced(status.state).into()],
        // The unit recovers the position of the data before it starts the server.
        (None, _) if live.is_not_running() && is_unit_active => {
            vec![Refusal::NotSynced(OperationalState::Joining).into()]
        }
        (None, _) if live.is_not_running() => return of_stopped_node(subject, without),
        // A joiner accepts no connection until its SST is complete.
        (None, Some(state @ OperationalState::Joining)) => vec![Refusal::NotSynced(state).into()],
        (None, _) => {
            let gap = subject.evidence.files.gaps.iter().rfind(|gap| gap.node == subject.node.name);
            vec![Doubt::StateNotObserved(gap.map(|gap| gap.text.clone())).into()]
        }
    };
    objections.extend(about_data(subject));
    objections
}

/// Judges a node in a primary component.
fn of_member(subject: Subject<'_>, status: &StatusReport, without: &[NodeId]) -> Vec<Objection> {
    let mut refusals = Vec::new();
    refusals.extend((status.state != OperationalState::Synced).then_some(Refusal::NotSynced(status.state)));

    // Only its empty address shows an arbitrator that has no log and a name of its own.
    let has_data_peer = !other_data_members(subject).is_empty();
    let own_weight = subject.running_options().and_then(|options| Some(options.get("pc.weight")?.to_owned()));
    if status.member_addresses.len() == 1 || (status.member_addresses.is_empty() && !has_data_peer) {
        refusals.push(Refusal::LastMember);
    } else if own_weight.is_some() && own_weight.as_deref() == subject.variable("wsrep_cluster_weight") {
        refusals.push(Refusal::OnlyWeight);
    }

    let (present, absent): (Vec<_>, Vec<_>) = subject.peers().partition(|peer| is_in_component(*peer));
    let unnamed = status.cluster_size.unwrap_or_default().saturating_sub(present.len() + 1);
    refusals.extend(missing_members(subject, &absent, unnamed, without).into_iter().map(Refusal::MemberMissing));
    // A member that was desynced on purpose keeps its vote, and a Synced one can be the donor.
    let has_synced_peer = present.iter().any(|peer| is_seen_synced(*peer));
    let is_spare = |peer: Subject<'_>| {
        has_synced_peer && peer.node.live.status().is_some_and(|own| own.is_desync_on == Some(true))
    };
    refusals.extend(present.iter().filter_map(|peer| check_peer(subject, *peer, is_spare(*peer))));
    let relayed = present.iter().chain([&subject]).filter(|member| subject.model.needs_relay(member.node));
    refusals.extend(relayed.map(|member| Refusal::MemberNeedsRelay(member.node.id())));

    let mut objections = Vec::from_iter(refusals.into_iter().map(Objection::from));
    let queried = present.iter().filter(|peer| peer.node.is_arbitrator || peer.node.live.status().is_some());
    if status.cluster_size != Some(queried.count() + 1) {
        objections.extend(check_view(subject, status, &present).map(Objection::from));
    }
    objections
}

/// Returns the other members of the component that are not arbitrators.
pub(super) fn other_data_members(subject: Subject<'_>) -> Vec<Subject<'_>> {
    subject.peers().filter(|peer| !peer.node.is_arbitrator && is_in_component(*peer)).collect()
}

/// Returns whether a peer is a member, which may still be joining.
fn is_in_component(peer: Subject<'_>) -> bool {
    let is_member = |state: OperationalState| state.is_available() || state == OperationalState::Joining;
    !peer.node.is_awaited && peer.node.present_state().is_some_and(is_member)
}

/// Returns whether the status of a member shows that it is Synced.
pub(super) fn is_seen_synced(member: Subject<'_>) -> bool {
    member.node.live.status().is_some_and(|status| status.state == OperationalState::Synced)
}

/// Returns why a member of the component cannot take over from the node. If it `may_be_desynced`, it need not.
fn check_peer(subject: Subject<'_>, peer: Subject<'_>, may_be_desynced: bool) -> Option<Refusal> {
    let id = peer.node.id();
    let logged = subject.log().and_then(|log| log.quorum.activity_of(peer.node.name));
    let activity = match (peer.node.present_state(), peer.node.live.status()) {
        (Some(OperationalState::Joining), _) => Some(MemberActivity::Joining),
        (Some(OperationalState::Donor), _) => logged.or(Some(MemberActivity::Desynced)),
        (_, Some(_)) => None,
        (_, None) => logged,
    };

    match activity.filter(|activity| !(may_be_desynced && *activity == MemberActivity::Desynced)) {
        Some(activity) => Some(Refusal::MemberBusy(id, activity)),
        None if subject.model.is_suspected(peer.node) => Some(Refusal::MemberSuspected(id)),
        None => has_closed_port(subject, peer).then_some(Refusal::MemberUnreachable(id)),
    }
}

/// Returns whether a connection to the group port of a peer has failed. The members notice a death only after seconds.
fn has_closed_port(subject: Subject<'_>, peer: Subject<'_>) -> bool {
    let Some(files) = subject.configuration() else { return false };
    let mut ports = files.host.peer_ports.iter().flat_map(|list| &list.items).map(|item| &item.value);
    ports.any(|port| {
        matches!(port.state, PortState::Refused | PortState::Unreachable(_)) && peer.has_host(&port.peer.address, files)
    })
}

/// Checks that the node's log can show the states of the `present` peers, because it has the view that `status` reports.
fn check_view(subject: Subject<'_>, status: &StatusReport, present: &[Subject<'_>]) -> Option<Doubt> {
    let is_current = |view: &View| {
        let has_node = |own: &String| view.members.iter().any(|member| is_same_id(member, own));
        view.is_primary
            && status.cluster_size == Some(view.members.len())
            && view.members.len() <= present.len() + 1
            && status.member_id.as_ref().is_none_or(has_node)
    };
    let Some((line, view)) = last_primary_view(subject).filter(|(_, view)| is_current(view)) else {
        return Some(Doubt::MembersNotAsked);
    };

    let has_joined_since = |peer: &&Subject<'_>| {
        let last_change = peer.node.current().map(|current| current.start);
        !peer.node.is_serving() || last_change.is_some_and(|change| change.log != line.log || line.is_above(change))
    };
    let named_joiners = present.iter().filter(has_joined_since).count();
    (view.joiners.unwrap_or_default() as usize > named_joiners).then_some(Doubt::UnnamedJoiner)
}

fn last_primary_view(subject: Subject<'_>) -> Option<(Moment, &View)> {
    let (record, view) = subject.log()?.membership.views().rfind(|(_, view)| view.is_primary)?;
    Some((Moment::new(subject.model.logs(), subject.node.log?, record.position), view))
}

/// Returns the `absent` peers, and the hosts in `wsrep_cluster_address` for which no member can stand, except for those in
/// `without`. `unnamed` is the number of members that the evidence only counts.
fn missing_members(subject: Subject<'_>, absent: &[Subject<'_>], unnamed: usize, without: &[NodeId]) -> Vec<NodeId> {
    let configuration = subject.configuration();
    let has_host = |member: &Subject<'_>, host: &str| configuration.is_some_and(|own| member.has_host(host, own));
    let is_accepted = |peer: &&Subject<'_>| without.iter().any(|id| *id == peer.node.id() || has_host(peer, id.name()));
    let mut missing = Vec::from_iter(absent.iter().filter(|peer| !is_accepted(peer)).map(|peer| peer.node.id()));

    let entries = configuration.iter().flat_map(|own| &own.cluster.members);
    let mut hosts = Vec::from_iter(entries.map(|entry| entry.host.as_str()));
    hosts.sort_unstable();
    hosts.dedup();
    // A member can be listed under an address that the evidence does not relate to it.
    let is_unlisted = |peer: &Subject<'_>| !peer.node.is_arbitrator && !hosts.iter().any(|host| has_host(peer, host));
    let unlisted = unnamed + subject.peers().filter(is_unlisted).count();

    hosts.retain(|host| {
        let is_accepted = without.iter().any(|id| [Some(*host), host.split('.').next()].contains(&Some(id.name())));
        !is_accepted && !subject.peers().chain([subject]).any(|member| has_host(&member, host))
    });
    if hosts.len() > unlisted {
        missing.extend(hosts.into_iter().map(NodeId::new));
    }
    missing
}

/// Judges the start of a node whose server is not running.
fn of_stopped_node(subject: Subject<'_>, without: &[NodeId]) -> Vec<Objection> {
    let Subject { model, node, .. } = subject;
    if node.has_user_databases() == Some(false) {
        return Vec::from_iter(has_no_serving_peer(subject).then_some(Refusal::NoPrimaryComponent.into()));
    }
    if model.may_have_unreplicated_rows(node) {
        return vec![Doubt::UnreplicatedRows.into()];
    }
    // What such a log seems to show may be the effect of the lines that it lacks.
    if !model.has_own_history(node) && !model.is_data_proven(node) {
        return vec![Doubt::MembershipNotLogged.into()];
    }
    [about_last_view(subject, without), about_data(subject)].concat()
}

/// Returns whether all other data nodes were observed, and none is in a primary component.
fn has_no_serving_peer(subject: Subject<'_>) -> bool {
    let data_peers = Vec::from_iter(subject.peers().filter(|peer| !peer.node.is_arbitrator));
    !data_peers.is_empty() && data_peers.iter().all(|peer| peer.node.live.present.is_some() && !peer.is_seen_serving())
}

/// Checks that the cluster has continued from the last view of a stopped node.
fn about_last_view(subject: Subject<'_>, without: &[NodeId]) -> Vec<Objection> {
    let Subject { model, node, .. } = subject;
    if subject.peers().any(Subject::is_seen_serving) {
        return Vec::from_iter((!model.is_data_proven(node)).then_some(Doubt::MayHaveUniqueData.into()));
    }
    if model.was_last_member(node) {
        return vec![Refusal::LastMember.into()];
    }
    if has_no_serving_peer(subject) {
        return vec![Refusal::NoPrimaryComponent.into()];
    }

    let Some(((_, view), log)) = last_primary_view(subject).zip(subject.log()) else {
        return vec![Doubt::ViewNotLogged.into()];
    };
    let logged = view.members.iter().filter_map(|id| model.name_of_id(log, id));
    let names = Vec::from_iter(logged.map(|name| model.display_name(node.cluster, name)));
    let data_peers = Vec::from_iter(subject.peers().filter(|peer| !peer.node.is_arbitrator));
    let absent = Vec::from_iter(data_peers.iter().copied().filter(|peer| !names.contains(&peer.node.name)));
    let missing = missing_members(subject, &absent, view.members.len() - names.len(), without);
    if !missing.is_empty() {
        return missing.into_iter().map(|member| Doubt::MemberMissedWrites(member).into()).collect();
    }

    // Whoever accepts the absence of all members has compared their data in another way.
    let is_accepted = !without.is_empty() && missing_members(subject, &data_peers, 0, without).is_empty();
    let has_survivor = node.live.peer_ids.iter().any(|id| model.was_in_last_view(id, node));
    Vec::from_iter((!is_accepted && !has_survivor).then_some(Doubt::NoSurvivingMember.into()))
}

/// Returns the objections from the history of the data.
fn about_data(subject: Subject<'_>) -> Vec<Objection> {
    let unseen_fork = Doubt::UnseenFork { is_running: subject.is_seen_serving() };
    let mut objections = Vec::from_iter(may_have_unseen_fork(subject).then_some(unseen_fork.into()));
    for (_, history) in subject.model.data_histories() {
        objections.extend((!history.sides.is_empty()).then_some(Refusal::SeveralComponents.into()));

        for data in &history.nodes {
            let Some(divergence) = data.divergence() else { continue };
            let may_have_written_alone = divergence.reason == Reason::Standalone && divergence.writes != Writes::None;
            if data.name != subject.node.name {
                let lacks_writes = data.is_member && divergence.skips_writes;
                objections.extend(lacks_writes.then(|| Refusal::MemberLacksWrites(NodeId::new(&data.name)).into()));
            } else if history.risk(data).is_some() || may_have_written_alone {
                objections.push(Refusal::UniqueData(divergence.reason).into());
            } else if divergence.writes != Writes::None {
                objections.push(Doubt::MayHaveUniqueData.into());
            }
        }
    }
    objections
}

/// Returns whether members without a log may have had a primary component beside that of the node, since its last SST. An
/// IST does not notice that. Its log then shows that it was the last member and yet found a cluster at its next start, that
/// it was bootstrapped without being the last member, or that its IST began after a bootstrap.
fn may_have_unseen_fork(subject: Subject<'_>) -> bool {
    let Subject { model, node, .. } = subject;
    let Some((id, log)) = node.log.zip(subject.log()) else { return false };
    if subject.peers().all(|peer| peer.node.is_arbitrator || peer.node.log.is_some()) {
        return false;
    }

    let is_alone = |view: &View| {
        let is_arbitrator = |name| model.is_arbitrator(node.cluster, name);
        view.members.iter().filter(|member| !model.name_of_id(log, member).is_some_and(is_arbitrator)).count() == 1
    };
    let views = || log.membership.views().filter(|(_, view)| view.is_primary);
    let mut lines = Vec::new();
    for ((before, last), (after, first)) in views().zip(views().skip(1)) {
        if before.process != after.process && is_alone(last) && !is_alone(first) {
            lines.push(Moment::new(model.logs(), id, after.position));
        }
    }
    for point in model.data_histories().iter().flat_map(|(_, history)| &history.formations) {
        let has_left_out_members = match point.formation {
            Formation::Bootstrap => model.may_have_passed_over_unseen_data(point),
            Formation::Forced | Formation::Split => true,
            Formation::Recovery | Formation::Merge => false,
        };
        if has_left_out_members && point.line.log == id {
            lines.push(point.line);
        }
    }
    model.may_have_joined_fork(node) || lines.iter().any(|line| !node.ssts.iter().any(|sst| line.is_above(*sst)))
}

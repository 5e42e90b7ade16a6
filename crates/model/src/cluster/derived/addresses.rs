//! Compares the addresses and the name with which each server was started with those in the other logs.

use std::collections::BTreeSet;

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_node::configuration::address::is_loopback;

use super::{DerivedEvent, Occurrence};
use crate::cluster::{ClusterModel, NodeHistory};
use crate::facts::LogFact;
use crate::identity::address_source;
use crate::identity::id::{host_of, is_specific_host, looks_like_ip_address};
use crate::identity::past_values::IdentityFact;
use crate::ids::{ClusterId, logs_with_ids};
use crate::log::Log;
use crate::platform::detect_platform;
use crate::process::{EvidenceLine, ServerProcess};

/// Returns the events of all logs.
pub(super) fn derive_events(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = wrong_cluster_addresses(model);
    events.extend(copied_names(model));
    // The files that `collect` gathers with the state files show these settings exactly.
    if model.saved_positions.is_empty() {
        events.extend(members_beside_tls(model));
        events.extend(copied_addresses(model));
        events.extend(shared_addresses(model));
        events.extend(other_cluster_names(model));
        events.extend(loopback_addresses(model));
    }
    events
}

/// Returns an event for each server that would ask for its first state transfer at a loopback address.
fn loopback_addresses(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for node in model.nodes().filter(|node| !node.is_arbitrator && node.primary_entries.is_empty()) {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        let Some((phase, line)) = log.last_connection_attempt.clone() else { continue };
        let Some(address) = log.facts.get(LogFact::NodeAddress).filter(|own| is_loopback(own)) else { continue };
        let mut members = model.nodes_of(node.cluster).filter_map(|other| model.log_of(other));
        let is_remote = |log: &Log| {
            log.primary_component_size().is_some() && node_address(log).is_some_and(|own| !is_loopback(own))
        };
        if log.facts.get(LogFact::IstAddress).is_none() && members.any(is_remote) {
            let event = Event::LoopbackAdvertised { address: address.into() };
            events.push(DerivedEvent { log: id, phase, line, event, occurrence: Occurrence::AtLine });
        }
    }
    events
}

/// Returns an event for each server that has not joined, and whose cluster name is not that of the last primary component.
fn other_cluster_names(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for node in model.data_nodes_of(ClusterId::MAIN) {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        let Some((name, expected)) = model.wrong_cluster_name(node) else { continue };
        let Some((phase, line)) = log.last_connection_attempt.clone() else { continue };
        let availability = log.process(phase.process).map(|process| &process.availability);
        if availability.is_some_and(|own| own.awaits_first_primary || own.changes.is_empty()) {
            let event = Event::OtherClusterName { group: name.into(), expected: expected.into() };
            events.push(DerivedEvent { log: id, phase, line, event, occurrence: Occurrence::AtLine });
        }
    }
    events
}

impl ClusterModel<'_> {
    /// Returns the cluster name with which a node that is out of service was last started, and that of the last primary
    /// component, if they differ. Returns `None` if the cluster is being renamed: no node has the old name any more, or a
    /// member has the new one.
    pub fn wrong_cluster_name(&self, node: &NodeHistory<'_>) -> Option<(&str, &str)> {
        let own = self.log_of(node).filter(|_| !node.is_serving())?.facts.get(LogFact::ClusterName)?;
        let expected = self.last_cluster_name().filter(|expected| *expected != own)?;
        let is_in_use = self.nodes().any(|other| {
            self.log_of(other).and_then(|log| log.facts.get(LogFact::ClusterName)).is_none_or(|name| name == expected)
        });
        let mut members = self.nodes().filter(|other| other.is_serving()).filter_map(|member| self.log_of(member));
        let is_adopted = members.any(|member| member.facts.get(LogFact::ClusterName) == Some(own));
        (is_in_use && !is_adopted).then_some((own, expected))
    }
}

/// Returns an event for each member that accepts plaintext, while another one accepts only TLS.
fn members_beside_tls(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let listens_with = |node: &NodeHistory<'_>, scheme| {
        let address = model.log_of(node).and_then(|log| log.facts.get(LogFact::ListenAddress));
        // A log that ends before a restart has the address of an earlier server.
        let is_current = node.current().is_some_and(|current| current.process.is_some());
        ((node.is_serving() && is_current) || model.log_of(node).is_some_and(keeps_joining_and_failing))
            && address.is_some_and(|address| address.starts_with(scheme))
    };

    let mut events = Vec::new();
    let Some(strict) = model.nodes().find(|node| listens_with(node, "ssl://")) else { return events };
    for node in model.nodes_of(strict.cluster).filter(|node| listens_with(node, "tcp://")) {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        let Some(line) = log.last_primary_view.clone() else { continue };
        let event = Event::PeerRequiresTls { peer: strict.name.into() };
        events.push(DerivedEvent { log: id, phase: log.current_phase(), line, event, occurrence: Occurrence::AtLine });
    }
    events
}

/// Returns whether the last two servers that ended have both failed after they had joined a primary component.
fn keeps_joining_and_failing(log: &Log) -> bool {
    let has_joined = |process: &&ServerProcess| process.availability.changes.iter().any(|change| change.in_primary);
    let ended = log.processes.iter().rev().filter(|process| process.has_ended()).filter(has_joined);
    ended.take(2).filter(|process| process.ending != ProcessEnding::Shutdown).count() == 2
}

/// Returns an event for each host that has changed its address to that of another node, and has not requested a state
/// transfer since. Containers exchange their addresses all the time.
fn copied_addresses(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for node in model.nodes().filter(|node| !node.is_serving()) {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        let [.., _, latest] = Vec::from_iter(log.identity.addresses.facts_for(address_source::BASE_HOST))[..] else {
            continue;
        };

        let owner = owner_by_own_log(model, node, log, latest).or_else(|| owner_met_as_peer(model, node, log, latest));
        let is_reported = log.advertised_hosts.iter().any(|(address, _)| *address == latest.value);
        if let Some(owner) = owner.filter(|_| !is_reported && detect_platform(log).is_host()) {
            let event = Event::DuplicateAddress { address: latest.value.as_str().into(), peer: owner.into() };
            let (phase, line) = (log.current_phase(), latest.first_line.clone());
            events.push(DerivedEvent { log: id, phase, line, event, occurrence: Occurrence::AtLine });
        }
    }
    events
}

/// Returns the node whose log has only ever had the `address` that `node` has taken, and continues after that change.
fn owner_by_own_log<'a>(
    model: &ClusterModel<'a>,
    node: &NodeHistory<'_>,
    log: &Log,
    address: &IdentityFact,
) -> Option<&'a str> {
    for other in model.nodes_of(node.cluster).filter_map(|other| model.log_of(other)) {
        let has_one_address = other.identity.addresses.facts_for(address_source::BASE_HOST).count() == 1;
        let has_kept_address = has_one_address && node_address(other) == Some(address.value.as_str());
        if has_kept_address && other.end_time() >= address.first_seen_at(&log.clock) {
            return Some(other.name());
        }
    }
    None
}

/// Returns the last peer that `node` has met at the `address` that it has taken, and whose log shows no other address.
fn owner_met_as_peer<'a>(
    model: &ClusterModel<'a>,
    node: &NodeHistory<'_>,
    log: &Log,
    address: &IdentityFact,
) -> Option<&'a str> {
    for peer_id in log.identity.peers.facts_for(&address.value).rev() {
        let Some(name) = model.name_of_id(log, &peer_id.value) else { continue };
        let Some(peer) = model.node(node.cluster, name) else { continue };
        if peer.name == node.name || model.was_removed(peer) {
            continue;
        }
        if model.log_of(peer).and_then(node_address).is_none_or(|advertised| advertised == address.value) {
            return Some(name);
        }
    }
    None
}

/// Returns an event for each host that has always had the same address as a member, although it connects from another one,
/// and has not requested a state transfer yet. Virtual machines often have the same address on their first interface.
fn shared_addresses(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for node in model.nodes().filter(|node| !node.is_serving()) {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        let [own] = Vec::from_iter(log.identity.addresses.facts_for(address_source::BASE_HOST))[..] else { continue };

        let is_on_other_interface =
            |node: &NodeHistory<'_>| model.address_seen_by_peers(node).is_some_and(|seen| seen != own.value);
        let has_same_address = |member: &&NodeHistory<'_>| {
            member.is_serving()
                && model.log_of(member).and_then(node_address) == Some(&own.value)
                && is_on_other_interface(member)
        };
        let Some(member) = model.nodes_of(node.cluster).find(has_same_address) else { continue };

        let was_member = node.intervals.iter().any(|interval| interval.state.is_available());
        if !was_member && log.advertised_hosts.is_empty() && detect_platform(log).is_host() {
            let event = Event::DuplicateAddress { address: own.value.as_str().into(), peer: member.name.into() };
            let (phase, line) = (log.current_phase(), own.first_line.clone());
            events.push(DerivedEvent { log: id, phase, line, event, occurrence: Occurrence::AtLine });
        }
    }
    events
}

/// Returns an event for each node without a log that is out of service, and last joined under the name of another.
fn copied_names(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for (id, log) in logs_with_ids(model.logs()) {
        for (uuid, namesake) in log.identity.namesakes.iter() {
            let Some((node, host)) = model.misnamed_member(log, uuid) else { continue };
            if model.node(log.cluster, node).is_some_and(|known| known.is_serving()) {
                continue;
            }
            let mut joins =
                log.identity.peers.facts_for(host).filter_map(|peer| model.names.name_of_id(log, &peer.value));
            let Some(name) = joins.next_back().filter(|name| *name != node) else { continue };
            events.push(DerivedEvent {
                log: id,
                phase: log.current_phase(),
                line: namesake.first_line.clone(),
                event: Event::NameCopied { peer: node.into(), name: name.into(), host: host.into() },
                occurrence: Occurrence::AtLine,
            });
        }
    }
    events.sort_by_key(|event| (event.log, event.line.position.file, event.line.position.line));
    events
}

/// Returns an event for each server that has not joined, and whose cluster address has no address of any node.
fn wrong_cluster_addresses(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for node in model.nodes() {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        let Some((phase, line)) = &log.last_connection_attempt else { continue };

        let listed = dialed_hosts(log, line);
        let has_connected = log.process(phase.process).is_none_or(|process| process.connected.is_some());
        if has_connected || listed.is_empty() || !listed.iter().all(|host| looks_like_ip_address(host)) {
            continue;
        }

        let logs = Vec::from_iter(model.nodes_of(node.cluster).filter_map(|node| model.log_of(node)));
        if !are_foreign_addresses(&listed, &logs) {
            continue;
        }

        let addresses = BTreeSet::from_iter(logs.iter().filter_map(|log| node_address(log)));
        let join = |hosts: BTreeSet<&str>| Vec::from_iter(hosts).join(",").into();
        events.push(DerivedEvent {
            log: id,
            phase: *phase,
            line: line.clone(),
            event: Event::NoMemberListed { listed: join(listed), addresses: join(addresses) },
            occurrence: Occurrence::AtLine,
        });
    }
    events
}

/// Returns the hosts in the cluster address of the latest start. If it has host names, returns the IP addresses that
/// the server has tried since its connection `attempt` instead.
fn dialed_hosts<'a>(log: &'a Log, attempt: &EvidenceLine) -> BTreeSet<&'a str> {
    let listed = listed_hosts(log);
    if listed.iter().all(|host| looks_like_ip_address(host)) || !detect_platform(log).is_host() {
        return listed;
    }

    // The attempts that time out show what the names resolve to.
    let is_recent = |fact: &IdentityFact| fact.last_seen_at(&log.clock) >= log.cluster_time(attempt.position.time);
    let dialed = log.identity.target_hosts.iter().filter(|(host, fact)| looks_like_ip_address(host) && is_recent(fact));
    dialed.map(|(host, _)| host).collect()
}

/// Returns whether the `logs` of a cluster show the address of some member, but none of the `listed` ones.
fn are_foreign_addresses(listed: &BTreeSet<&str>, logs: &[&Log]) -> bool {
    let members = Vec::from_iter(logs.iter().filter(|log| log.primary_component_size().is_some()));
    if members.iter().all(|member| node_address(member).is_none()) {
        return false;
    }

    // An address that a member lists too may belong to a second interface, or be translated.
    let mut in_use = BTreeSet::from_iter(members.iter().flat_map(|member| listed_hosts(member)));
    in_use.extend(logs.iter().flat_map(|log| log.identity.addresses.iter()).map(|(_, fact)| fact.value.as_str()));
    in_use.extend(logs.iter().flat_map(|log| log.identity.peers.iter()).map(|(host, _)| host));
    in_use.is_disjoint(listed)
}

/// Returns the hosts in the cluster address of the latest start.
fn listed_hosts(log: &Log) -> BTreeSet<&str> {
    let entries = log.facts.get(LogFact::ClusterAddress).unwrap_or_default().split(',');
    entries.map(|entry| host_of(entry.trim())).filter(|host| is_specific_host(host)).collect()
}

/// Returns the address that the node advertised at its latest start.
fn node_address(log: &Log) -> Option<&str> {
    let address = log.identity.addresses.facts_for(address_source::BASE_HOST).next_back()?;
    Some(address.value.as_str()).filter(|host| is_specific_host(host))
}

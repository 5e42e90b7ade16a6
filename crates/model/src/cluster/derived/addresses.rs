//! Compares the cluster address with which each server was started with the addresses that the nodes have logged.

use std::collections::BTreeSet;

use galera_rca_log::parse::event::Event;

use super::{DerivedEvent, Occurrence};
use crate::cluster::ClusterModel;
use crate::facts::LogFact;
use crate::identity::address_source;
use crate::identity::id::{host_of, is_specific_host, looks_like_ip_address};
use crate::log::Log;

/// Returns an event for each server that has not joined, and whose cluster address has no address of any node.
pub(super) fn derive_events(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    let mut events = Vec::new();
    for node in model.nodes() {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        let Some((phase, line)) = &log.last_connection_attempt else { continue };
        let listed = listed_hosts(log);
        let has_connected = log.process(phase.process).is_none_or(|process| process.connected.is_some());
        if has_connected || listed.is_empty() || !listed.iter().all(|host| looks_like_ip_address(host)) {
            continue;
        }
        let logs = Vec::from_iter(model.nodes_of(node.cluster).filter_map(|node| model.log_of(node)));
        let members = Vec::from_iter(logs.iter().filter(|other| other.primary_component_size().is_some()));
        // An address that a member lists too may belong to a second interface, or be translated.
        let mut known = BTreeSet::from_iter(members.iter().flat_map(|member| listed_hosts(member)));
        known.extend(logs.iter().flat_map(|log| log.identity.addresses.iter()).map(|(_, own)| own.value.as_str()));
        known.extend(logs.iter().flat_map(|log| log.identity.peers.iter()).map(|(host, _)| host));
        if members.iter().all(|member| node_address(member).is_none()) || !known.is_disjoint(&listed) {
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

//! Resolves node IDs and addresses to node names, and nodes to hosts, using the logs of one cluster.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use smallvec::SmallVec;

use crate::facts::LogFact;
use crate::hash::{HashMap, fingerprint, map_with_capacity};
use crate::identity::id;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::log::Log;

/// Lazily built indexes for repeated lookups of node names and hosts. Lookups stay within one cluster.
#[derive(Debug, Default)]
pub struct NodeResolver<'a> {
    logs: &'a [Log],
    /// The first log with each node name.
    first_log_by_name: HashMap<&'a str, LogId>,
    /// The facts that name a node ID, keyed by the ID's first group. Later entries take precedence.
    name_sources: OnceCell<ClusterMultiMap<NameSource>>,
    // These are built on demand, because most polls of `follow` do not need them.
    log_index: OnceCell<LogLookup>,
    sightings: OnceCell<PeerSightings>,
}

/// Refers to a fact that names a node ID: an entry of a log's member names or, if `is_own` is set, of its own IDs.
#[derive(Clone, Copy, Debug, PartialEq)]
struct NameSource {
    log: u32,
    fact_index: u16,
    is_own: bool,
}

/// Indexes from nodes and hosts to logs.
#[derive(Debug, Default)]
struct LogLookup {
    /// The logs of a node, keyed by its name and by the first group of each of its IDs.
    by_node: ClusterMultiMap<LogId>,
    /// The logs that report a host as their own.
    owners: ClusterMultiMap<LogId>,
    /// The logs that saw a peer at a host.
    observers: ClusterMultiMap<LogId>,
}

/// Refers to one observation of a peer at a host.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Sighting {
    log: LogId,
    /// The position in that log's peer history.
    fact_index: u16,
}

/// Indexes of the observations of peers.
#[derive(Debug, Default)]
struct PeerSightings {
    /// All observations, keyed by the first group of the peer's ID.
    by_id: ClusterMultiMap<Sighting>,
    /// The latest observation of each node, keyed by the hash of its cluster and name.
    latest_by_name: HashMap<u64, Sighting>,
}

/// A multimap keyed by a cluster index and the hash of a string.
#[derive(Debug)]
struct ClusterMultiMap<T>(HashMap<(ClusterId, u64), SmallVec<T, 4>>);

impl<T> Default for ClusterMultiMap<T> {
    fn default() -> Self {
        Self(HashMap::default())
    }
}

impl<T: PartialEq> ClusterMultiMap<T> {
    fn get(&self, cluster: ClusterId, key: &str) -> &[T] {
        self.0.get(&(cluster, fingerprint(key))).map_or(&[], SmallVec::as_slice)
    }

    fn add(&mut self, cluster: ClusterId, key: &str, item: T) {
        self.add_hashed(cluster, fingerprint(key), item);
    }

    fn add_hashed(&mut self, cluster: ClusterId, key: u64, item: T) {
        let list = self.0.entry((cluster, key)).or_default();
        if list.last() != Some(&item) {
            list.push(item);
        }
    }
}

impl<'a> NodeResolver<'a> {
    /// Creates a resolver for `logs`.
    pub fn new(logs: &'a [Log]) -> Self {
        let first_log_by_name = logs_with_ids(logs).rev().map(|(id, log)| (log.name(), id)).collect();
        Self { logs, first_log_by_name, ..Self::default() }
    }

    /// Returns the first log with this node name, in any cluster.
    pub fn first_log(&self, name: &str) -> Option<LogId> {
        self.first_log_by_name.get(name).copied()
    }

    /// Returns the name of the member with this full UUID or short ID in the cluster of `log`, or `None` if no log
    /// names it.
    pub fn name_of_id(&self, log: &Log, id: &str) -> Option<&'a str> {
        let candidates = self.name_sources().get(log.cluster, id::first_group(id));
        let is_form =
            |full_id: &str| id == full_id || id == id::first_group(full_id) || id::is_short_form_of(id, full_id);
        candidates
            .iter()
            .rev()
            .map(|source| self.id_and_name(*source))
            .find(|(full_id, _)| is_form(full_id))
            .map(|(_, name)| name)
    }

    /// Returns the host at which a peer last saw the node with this name or ID.
    pub(crate) fn last_host(&self, cluster: ClusterId, node: &str) -> Option<&'a str> {
        let PeerSightings { by_id, latest_by_name } = self.sightings();
        let candidates =
            by_id.get(cluster, id::first_group(node)).iter().map(|sighting| self.sighting_details(*sighting));
        let named = latest_by_name.get(&fingerprint((cluster, node))).map(|sighting| self.sighting_details(*sighting));
        candidates.filter(|(.., id)| id::is_same_id(id, node)).chain(named).max().map(|(_, host, _)| host)
    }

    /// Returns the node ID and the name that a [`NameSource`] refers to.
    fn id_and_name(&self, NameSource { log, fact_index, is_own }: NameSource) -> (&'a str, &'a str) {
        let log = &self.logs[log as usize];
        let (uuid, fact) = if is_own { &log.identity.own_ids } else { &log.identity.names }.nth(fact_index);
        if is_own { (&fact.value, log.name()) } else { (uuid, &fact.value) }
    }

    /// Returns the cluster time, host and peer ID of an observation.
    fn sighting_details(&self, Sighting { log, fact_index }: Sighting) -> (Option<NaiveDateTime>, &'a str, &'a str) {
        let (host, fact) = self.logs[log].identity.peers.nth(fact_index);
        (fact.last_seen_at(&self.logs[log].clock), host, &fact.value)
    }

    fn name_sources(&self) -> &ClusterMultiMap<NameSource> {
        self.name_sources.get_or_init(|| {
            let mut sources = ClusterMultiMap(map_with_capacity(
                self.logs.first().map_or(0, |log| 2 * log.identity.names.iter().len()),
            ));
            for is_own in [false, true] {
                for (Log { identity, cluster, .. }, log) in self.logs.iter().zip(0..) {
                    let history = if is_own { &identity.own_ids } else { &identity.names };
                    for (fingerprints, fact_index) in history.fingerprints_by_key().zip(0..) {
                        sources.add_hashed(*cluster, fingerprints.id, NameSource { log, fact_index, is_own });
                    }
                }
            }
            sources
        })
    }

    fn log_index(&self) -> &LogLookup {
        self.log_index.get_or_init(|| {
            let mut lookup = LogLookup::default();
            for (log_id, log) in logs_with_ids(self.logs) {
                for fact in log.identity.own_ids() {
                    lookup.by_node.add(log.cluster, id::first_group(&fact.value), log_id);
                }
                lookup.by_node.add(log.cluster, log.name(), log_id);
                for fact in log.identity.addresses.facts() {
                    lookup.owners.add(log.cluster, &fact.value, log_id);
                }
                for (host, _) in log.identity.peers.iter() {
                    lookup.observers.add(log.cluster, host, log_id);
                }
            }
            lookup
        })
    }

    fn sightings(&self) -> &PeerSightings {
        self.sightings.get_or_init(|| {
            let mut sightings = PeerSightings::default();
            for (log_id, log) in logs_with_ids(self.logs) {
                for ((_, fact), fact_index) in log.identity.peers.iter().zip(0..) {
                    let sighting = Sighting { log: log_id, fact_index };
                    sightings.by_id.add(log.cluster, id::first_group(&fact.value), sighting);
                    let Some(name) = self.name_of_id(log, &fact.value) else { continue };
                    let latest = sightings.latest_by_name.entry(fingerprint((log.cluster, name))).or_insert(sighting);
                    if self.sighting_details(sighting) >= self.sighting_details(*latest) {
                        *latest = sighting;
                    }
                }
            }
            sightings
        })
    }
}

/// Returns the name of the node that had `host` at `time`, within the cluster of `logs[observer]`.
///
/// A node's own log takes precedence over what peers observed. If `time` is `None`, the latest owner is returned.
pub fn name_of_host(
    resolver: &NodeResolver<'_>,
    logs: &[Log],
    observer: LogId,
    host: &str,
    time: Option<NaiveDateTime>,
) -> Option<String> {
    if matches!(host, "" | "0.0.0.0" | "::") {
        return None;
    }
    let cluster = logs.get(observer.index())?.cluster;
    let owners = resolver.log_index().owners.get(cluster, host).iter().map(|&log| &logs[log]);
    let claims = owners.filter_map(|log| Some((log.identity.owns_since(host, time, &log.clock)?, log.name())));
    let observers = || resolver.log_index().observers.get(cluster, host).iter().map(|&log| &logs[log]);
    owner_at(claims, time).or_else(|| owner_at(observed_names(resolver, observers(), host), time)).map(str::to_owned)
}

/// Returns the host of a node given by name or ID, within the cluster of `logs[observer]`. The node's own log takes
/// precedence over what peers observed.
pub fn host_of_node<'l>(resolver: &NodeResolver<'l>, logs: &'l [Log], observer: LogId, node: &str) -> Option<&'l str> {
    let cluster = logs.get(observer.index())?.cluster;
    let candidates =
        [node, id::first_group(node)].into_iter().flat_map(|key| resolver.log_index().by_node.get(cluster, key));
    let candidates: BTreeSet<LogId> = candidates.copied().collect();
    let node_logs =
        candidates.into_iter().map(|log| &logs[log]).filter(|log| log.name() == node || log.identity.is_own_id(node));
    node_logs.flat_map(own_hosts).next().or_else(|| resolver.last_host(cluster, node))
}

/// Returns the first host in the node's cluster address that is not the node itself.
pub fn first_peer_host(log: &Log) -> Option<&str> {
    let hosts = log.facts.get(LogFact::ClusterAddress)?.split(',').map(str::trim).map(id::host_of);
    hosts.filter(|host| id::is_specific_host(host)).find(|host| !is_own_host(log, host))
}

/// Returns whether `host` is the log's own node. The node name is compared too, because the cluster address may list
/// host names where the log has IP addresses, and most nodes are named after their host.
fn is_own_host(log: &Log, host: &str) -> bool {
    let name = host.split('.').next().unwrap_or(host);
    log.identity.addresses.iter().any(|(_, fact)| fact.value == host) || log.belongs_to(name) || log.belongs_to(host)
}

/// Returns the node's listen address and node address as hosts, skipping wildcard and loopback addresses.
fn own_hosts(log: &Log) -> impl Iterator<Item = &str> {
    let hosts = [LogFact::ListenAddress, LogFact::NodeAddress]
        .into_iter()
        .filter_map(|fact| log.facts.get(fact))
        .map(id::host_of);
    hosts.filter(|host| id::is_specific_host(host))
}

/// Returns the names of the members that `logs` saw at `host`, each with the time at which it was first seen there.
fn observed_names<'l>(
    resolver: &NodeResolver<'l>,
    logs: impl Iterator<Item = &'l Log>,
    host: &str,
) -> impl Iterator<Item = (NaiveDateTime, &'l str)> {
    let observations = logs.flat_map(move |log| log.identity.peers.facts_for(host).map(move |fact| (log, fact)));
    observations.filter_map(move |(log, fact)| {
        Some((fact.first_seen_at(&log.clock).unwrap_or(NaiveDateTime::MIN), resolver.name_of_id(log, &fact.value)?))
    })
}

/// Returns the last owner that started at or before `time`, or else the first one after it.
fn owner_at<'l>(
    owners: impl Iterator<Item = (NaiveDateTime, &'l str)>,
    time: Option<NaiveDateTime>,
) -> Option<&'l str> {
    let (before, after): (Vec<_>, Vec<_>) = owners.partition(|(from, _)| time.is_none_or(|time| *from <= time));
    before
        .into_iter()
        .max_by(|left, right| left.0.cmp(&right.0).then(right.1.cmp(left.1)))
        .or_else(|| after.into_iter().min())
        .map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use galera_rca_log::parse::event::Event;

    use super::*;
    use crate::identity::EventLine;

    /// Creates the log of a node that connects to `peers` and reports `own_address` as its own.
    fn log_of(name: &str, peers: &str, own_address: &str) -> Log {
        let mut log = Log { stem: name.to_owned(), ..Log::default() };
        let event_line = EventLine { file: 0, line: 1, time: None, previous_time: None, text: b"", inner: &[] };
        let connecting = Event::Connecting { group: "shop".into(), peers: peers.into() };
        for event in [connecting, Event::OwnAddress { address: own_address.into() }] {
            log.facts.observe(&event);
            log.identity.observe(&event, &event_line);
        }
        log
    }

    #[test]
    fn first_peer_host_skips_own_node() {
        let peers = "10.0.0.11:,10.0.0.12:,10.0.0.13:";
        let peer_host = |log: &Log| first_peer_host(log).map(str::to_owned);
        assert_eq!(peer_host(&log_of("error", peers, "tcp://10.0.0.11:4567")).as_deref(), Some("10.0.0.12"));
        assert_eq!(peer_host(&log_of("error", peers, "tcp://10.0.0.12:4567")).as_deref(), Some("10.0.0.11"));
        assert_eq!(peer_host(&log_of("error", "10.0.0.11:", "tcp://10.0.0.11:4567")), None);
        assert_eq!(peer_host(&log_of("db1", "db1.shop:,db2.shop:", "")).as_deref(), Some("db2.shop"));
    }
}

//! Decides which logs belong to the same cluster and which to the same node, and sets each log's cluster index and
//! label.
//!
//! Names and addresses can be duplicated or reused, so shared views and UUIDs are considered first.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::format::LogFormat;

use super::alignment::join_by_anchors;
use super::non_members::separate_non_members;
use super::union_find::UnionFind;
use crate::clock::ClockAnchor;
use crate::facts::LogFact;
use crate::hash::{HashMap, HashSet};
use crate::identity::id::{first_group, host_of, is_specific_host, short_host, short_id};
use crate::ids::ClusterId;
use crate::log::UNNAMED_NODE;
use crate::log::{Log, LogFileStats};
use crate::process::ServerProcess;
use crate::thresholds::OVERLAP_TOLERANCE_SECONDS;

/// Assigns each log its cluster index, gives unique labels to different nodes that have the same name, and marks the
/// logs of servers that are not members.
pub(crate) fn group_logs(logs: &mut [&mut Log]) {
    let clusters = assign_clusters(logs);
    for (log, cluster) in logs.iter_mut().zip(clusters) {
        log.cluster = ClusterId::new(cluster);
    }
    correct_copied_names(logs);
    correct_names_of_unseen_hosts(logs);
    disambiguate_names(logs);
    separate_non_members(logs);
}

/// Returns whether the logs are from unrelated clusters: ones with different labels, different cluster names, or several
/// nodes each.
///
/// A single node that split off under the same cluster name does not count, because it is part of the same incident.
/// Neither does one that the other cluster lists. `cluster_addresses` has the hosts that each node lists, by its name.
pub fn has_unrelated_clusters(logs: &[Log], cluster_addresses: &[(String, Vec<String>)]) -> bool {
    let is_listed_by = |log: &Log, other: &Log| {
        let is_from_other_cluster =
            |name: &str| logs.iter().any(|peer| peer.cluster == other.cluster && peer.name() == name);
        cluster_addresses.iter().any(|(name, hosts)| {
            is_from_other_cluster(name) && lists_only(hosts, logs, |listed| listed.cluster == log.cluster)
        })
    };
    let mut sizes: BTreeMap<ClusterId, usize> = BTreeMap::new();
    logs.iter().for_each(|log| *sizes.entry(log.cluster).or_default() += 1);
    let has_peers = |log: &Log| sizes[&log.cluster] > 1;
    let is_named = |log: &Log| log.identity.was_in_primary && log.identity.cluster_names().next().is_some();
    let differ = |left: &Log, right: &Log| {
        let by_name = is_named(left) && is_named(right) && cluster_names_of(left).is_disjoint(&cluster_names_of(right));
        let by_name = by_name && !is_listed_by(left, right) && !is_listed_by(right, left);
        let by_label = left.cluster_label != right.cluster_label || left.known_cluster != right.known_cluster;
        by_label || by_name || (has_peers(left) && has_peers(right))
    };

    let members = || logs.iter().filter(|log| log.is_member());
    members().any(|log| members().any(|other| other.cluster < log.cluster && differ(log, other)))
}

/// Returns whether one of `hosts` is the name or an address of a collected node that `is_selected` accepts, and of no
/// other. Separate clusters can use the same names and private addresses.
pub(crate) fn lists_only(hosts: &[String], logs: &[Log], is_selected: impl Fn(&Log) -> bool) -> bool {
    hosts.iter().filter(|host| is_specific_host(host)).any(|host| {
        let has_name = |log: &&Log| log.is_collected && short_host(&log.stem) == short_host(host);
        let mut owners = Vec::from_iter(logs.iter().filter(has_name));
        if owners.is_empty() {
            owners.extend(logs.iter().filter(|log| log.is_collected && own_hosts(log).contains(host.as_str())));
        }
        !owners.is_empty() && owners.into_iter().all(&is_selected)
    })
}

/// Recomputes the labels of all logs: names unnamed nodes after their hosts, and distinguishes different nodes with the
/// same name.
pub fn disambiguate_names(logs: &mut [&mut Log]) {
    logs.iter_mut().for_each(|log| log.label = None);
    let host_names: Vec<Option<String>> = logs.iter().map(|log| name_of_unnamed_node(log, logs)).collect();
    for (log, name) in logs.iter_mut().zip(host_names) {
        log.label = name;
    }
    let labels = unique_labels(logs);
    for (log, label) in logs.iter_mut().zip(labels) {
        log.label = label.or(log.label.take());
    }
}

/// Renames each collected server that has logged the name of another one. The name stays with the host of that name, or
/// else with the first to use it. The others get the name that they have used since, or that of their host.
fn correct_copied_names(logs: &mut [&mut Log]) {
    let claim = |log: &Log, name: &str| {
        let first_use = log.identity.own_names().next().and_then(|fact| fact.first_seen_at(&log.clock));
        (short_host(&log.stem) != name, first_use, log.stem.clone())
    };
    for index in 0..logs.len() {
        let log = &logs[index];
        let Some(name) =
            log.identity.own_name().filter(|_| log.is_collected && !log.is_arbitrator() && log.assigned_name.is_none())
        else {
            continue;
        };
        let others = || {
            logs.iter().filter(|other| {
                other.is_collected
                    && other.cluster_label == log.cluster_label
                    && (other.cluster == log.cluster || cluster_names_of(other) == cluster_names_of(log))
                    && other.stem != log.stem
            })
        };
        if others().any(|other| other.name() == name && claim(other, name) < claim(log, name)) {
            let latest = log.identity.own_names().last().map(|fact| &fact.value);
            let unique = latest.filter(|latest| others().all(|other| other.name() != *latest));
            logs[index].identity.corrected_name = Some(unique.unwrap_or(&log.stem).clone());
        }
    }
}

/// Names a server after its host if it has logged the name of another listed host, from which there is no log. A step for
/// that name would be run on the wrong host.
fn correct_names_of_unseen_hosts(logs: &mut [&mut Log]) {
    fn host(log: &Log) -> Option<&str> {
        if log.is_collected { Some(&log.stem) } else { envelope_host(log) }
    }

    for index in 0..logs.len() {
        let log = &logs[index];
        let own_name = log.identity.own_name().filter(|_| log.assigned_name.is_none() && !log.is_arbitrator());
        let (Some(name), Some(own_host)) = (own_name, host(log)) else { continue };
        if short_host(name) == short_host(own_host) {
            continue;
        }

        let peers = log.facts.get(LogFact::ClusterAddress).unwrap_or_default();
        let is_listed = |wanted: &str| peers.split(',').any(|peer| short_host(host_of(peer)) == short_host(wanted));
        let is_seen = || logs.iter().filter_map(|other| host(other)).any(|host| short_host(host) == short_host(name));
        if is_listed(name) && is_listed(own_host) && !is_seen() {
            logs[index].identity.corrected_name = Some(own_host.to_owned());
        }
    }
}

/// Returns a better name than that of its file for a node that neither the user nor its server has named.
fn name_of_unnamed_node(log: &Log, logs: &[&mut Log]) -> Option<String> {
    if log.assigned_name.is_some() || log.identity.own_name().is_some() {
        return None;
    }
    let is_piped = ["-", "stdin", "pipe"].contains(&log.stem.as_str());
    name_from_host(log, logs)
        .or_else(|| name_from_container(log, logs))
        .or_else(|| is_piped.then(|| UNNAMED_NODE.to_owned()))
}

/// Returns the only member without a log after which the file is named in the way of Compose: `PROJECT-MEMBER-NUMBER`.
fn name_from_container(log: &Log, logs: &[&mut Log]) -> Option<String> {
    let (service, number) = log.stem.rsplit_once(['-', '_'])?;
    number.parse::<u32>().ok()?;
    let cluster_logs = || logs.iter().filter(|other| other.cluster == log.cluster);
    let mut members: BTreeSet<&str> = cluster_logs().flat_map(|other| other.identity.member_names()).collect();
    if members.contains(log.stem.as_str()) {
        return None;
    }
    members.retain(|member| {
        service.strip_suffix(member).is_some_and(|project| project.ends_with(['-', '_']))
            && cluster_logs().all(|other| other.identity.own_name() != Some(member))
    });
    members.first().filter(|_| members.len() == 1).map(|member| (*member).to_owned())
}

/// Returns the name that the host in the envelope gives to a node.
///
/// Returns `None` if there is no such host, or if the file is named after a member, because `wsrep_node_name` takes
/// precedence over the host name.
fn name_from_host(log: &Log, logs: &[&mut Log]) -> Option<String> {
    let host = envelope_host(log)?;
    let cluster_logs = || logs.iter().filter(|other| other.cluster == log.cluster);
    let is_member = |name: &str| cluster_logs().any(|other| other.identity.member_names().contains(name));
    if let Some(member) = [host, short_host(host)].into_iter().find(|name| is_member(name)) {
        return Some(member.to_owned());
    }
    if is_member(&log.stem) {
        return None;
    }
    // A system log belongs to the server on its host, if there is only one. A log with a start line may be that of a
    // second server there.
    let neighbors = cluster_logs().filter(|other| envelope_host(other) == Some(host));
    let server_names: BTreeSet<&str> =
        neighbors.filter_map(|other| other.assigned_name.as_deref().or(other.identity.own_name())).collect();
    let is_system_log = log.processes.iter().all(|process| !process.start_seen);
    let server_name = server_names.first().filter(|_| is_system_log && server_names.len() == 1);
    Some(server_name.map_or(host, |name| name).to_owned())
}

/// Returns the host that the journal or syslog reports for a log. The name of a container, or a word in an unknown
/// prefix, is used only if the file name identifies no node.
fn envelope_host(log: &Log) -> Option<&str> {
    let is_reliable = |file: &&LogFileStats| {
        log.has_generic_stem || (file.container.is_none() && file.format != LogFormat::Prefixed.name())
    };
    let mut hosts = log.files.iter().filter(is_reliable).filter_map(|file| file.host.as_deref());
    hosts.find(|host| is_specific_host(short_host(host)))
}

/// Returns the port on which the node last listened for group communication.
fn group_port(log: &Log) -> Option<u16> {
    log.facts.get(LogFact::ListenAddress)?.split('?').next()?.rsplit_once(':')?.1.parse().ok()
}

/// Returns the cluster index of each log. Cluster 0 has the most logs.
fn assign_clusters(logs: &[&mut Log]) -> Vec<usize> {
    let mut sets = UnionFind::new(logs.len());
    let cluster_names: Vec<BTreeSet<&str>> = logs.iter().map(|log| cluster_names_of(log)).collect();
    join_side_logs(logs, &mut sets);
    join_by_shared_events(logs, &mut sets);
    if (1..logs.len()).all(|log| sets.are_joined(0, log)) {
        return vec![0; logs.len()];
    }
    join_by_ids(logs, &mut sets);
    join_by_addresses(logs, &cluster_names, &mut sets);
    join_listed_peers(logs, &mut sets);
    join_former_members(logs, &mut sets);
    cluster_indexes(&join_by_cluster_name(logs, &cluster_names, sets.members()), logs)
}

/// Returns the cluster names that the node used.
fn cluster_names_of(log: &Log) -> BTreeSet<&str> {
    log.identity.cluster_names().map(|fact| fact.value.as_str()).collect()
}

/// Joins logs with the same user-assigned name, and joins backup logs to their node. A backup log carries the stem of
/// its node's log as its assigned name.
fn join_side_logs(logs: &[&mut Log], sets: &mut UnionFind) {
    let mut log_by_assigned_name: HashMap<&str, usize> = HashMap::default();
    for (log, entry) in logs.iter().enumerate() {
        if let Some(name) = entry.assigned_name.as_deref() {
            sets.join(log, *log_by_assigned_name.entry(name).or_insert(log));
        }
    }
    for (log, entry) in logs.iter().enumerate() {
        if let Some(&named) = log_by_assigned_name.get(entry.stem.as_str()) {
            sets.join(log, named);
        }
    }
}

/// Joins logs that share a state exchange or a view, whose IDs are unique to one cluster.
fn join_by_shared_events(logs: &[&mut Log], sets: &mut UnionFind) {
    let anchors: Vec<Vec<&ClockAnchor>> = logs.iter().map(|log| log.event_log.anchors()).collect();
    join_by_anchors(&anchors, sets);
}

/// The logs that mention a node ID.
#[derive(Default)]
struct IdMentions {
    logs: Vec<usize>,
    /// At least one log has the ID as its own or as that of a connected peer.
    ///
    /// Membership in a view is weaker evidence: an IST replays old views, and clusters cloned from the same origin
    /// share them.
    is_first_hand: bool,
}

/// Joins logs that mention the same UUID, if at least one has it as its own or as a connected peer's.
fn join_by_ids(logs: &[&mut Log], sets: &mut UnionFind) {
    let mut mentions_by_id: HashMap<&str, IdMentions> = HashMap::default();
    for (log, entry) in logs.iter().enumerate() {
        for (id, is_first_hand) in mentioned_ids(entry) {
            let mentions = mentions_by_id.entry(id).or_default();
            mentions.logs.push(log);
            mentions.is_first_hand |= is_first_hand;
        }
    }
    // Logs may also mention a UUID in one of its short forms.
    let mut linking_ids: HashSet<&str> =
        mentions_by_id.iter().filter(|(_, mentions)| mentions.is_first_hand).map(|(id, _)| *id).collect();
    for (&id, mentions) in &mentions_by_id {
        for form in [&*short_id(id), first_group(id)] {
            let Some((&form, other)) = mentions_by_id.get_key_value(form).filter(|(form, _)| **form != id) else {
                continue;
            };
            if mentions.is_first_hand || other.is_first_hand {
                linking_ids.extend([id, form]);
                sets.join(mentions.logs[0], other.logs[0]);
            }
        }
    }
    linking_ids.iter().filter_map(|id| mentions_by_id.get(id)).for_each(|mentions| sets.join_all(&mentions.logs));
}

/// Returns the node IDs in the log, each with whether it is the node's own or a connected peer's.
fn mentioned_ids(log: &Log) -> impl Iterator<Item = (&str, bool)> {
    let identity = &log.identity;
    let peers = identity.peers.iter().map(|(_, fact)| fact);
    let first_hand = identity.own_ids().chain(peers).map(|fact| (fact.value.as_str(), true));
    first_hand.chain(identity.names.iter().map(|(uuid, _)| (uuid, false)))
}

/// Joins a log to the log that owns an address it tries to connect to. This places nodes that never managed to join.
///
/// Separate clusters can use the same private addresses. The logs are therefore not joined if the node already knows a
/// peer at that address, or if both were primary at the same time under different cluster names.
fn join_by_addresses(logs: &[&mut Log], cluster_names: &[BTreeSet<&str>], sets: &mut UnionFind) {
    // Maps each host to the first log that owns it, or to `None` if logs of different sets own it.
    let mut owners: HashMap<&str, Option<usize>> = HashMap::default();
    for (log, entry) in logs.iter().enumerate() {
        for host in own_hosts(entry) {
            let owner = owners.entry(host).or_insert(Some(log));
            *owner = owner.filter(|&first| sets.are_joined(first, log));
        }
    }
    let mut links = Vec::new();
    for (log, entry) in logs.iter().enumerate() {
        for host in contacted_hosts(entry) {
            let Some(owner) = owners.get(host).copied().flatten().filter(|&owner| !sets.are_joined(log, owner)) else {
                continue;
            };
            let are_unrelated =
                were_primary_concurrently(entry, logs[owner]) && cluster_names[log].is_disjoint(&cluster_names[owner]);
            // A rotated log may lack the UUID under which its peers knew it, but it still has their history.
            let state_uuid = entry.facts.get(LogFact::StateUuid);
            let has_same_history = state_uuid.is_some() && state_uuid == logs[owner].facts.get(LogFact::StateUuid);
            if has_same_history || (!are_unrelated && !has_known_peer_at(entry, host)) {
                links.push((log, owner));
            }
        }
    }
    for (log, owner) in links {
        sets.join(log, owner);
    }
}

/// Joins each collected log that has never been in a primary component to the only collected node with the name of one of
/// its peers. The log of a recreated container has nothing else in common with its cluster, if its cluster name is wrong.
fn join_listed_peers(logs: &[&mut Log], sets: &mut UnionFind) {
    let collected = || logs.iter().enumerate().filter(|(_, log)| log.is_collected);
    let has_served = |log: &Log| {
        log.identity.was_in_primary
            || log.processes.iter().any(|process| process.synced && process.provider_loaded.is_some())
    };
    for (index, log) in collected().filter(|(_, log)| !has_served(log)) {
        for peer in log.configured_peers() {
            let is_named = |other: &Log| other.cluster_label == log.cluster_label && other.name() == host_of(peer);
            if let [(owner, _)] = Vec::from_iter(collected().filter(|(_, other)| is_named(other)))[..] {
                sets.join(index, owner);
            }
        }
    }
}

/// Joins each collected container that has met no peer to those of its project that had a member of its name, if that
/// name is unique.
///
/// A container that is recreated for a bootstrap loses the log that would show its membership.
fn join_former_members(logs: &[&mut Log], sets: &mut UnionFind) {
    let collected = || logs.iter().enumerate().filter(|(_, log)| log.is_collected);
    for (index, log) in collected() {
        let is_alone = log.identity.member_names().iter().all(|name| *name == log.name());
        let is_unique = collected().all(|(peer, other)| other.name() != log.name() || sets.are_joined(peer, index));
        let knew_it = |other: &Log| {
            other.cluster_label == log.cluster_label
                && compose_project(log).is_some()
                && compose_project(other) == compose_project(log)
                && other.identity.member_names().contains(log.name())
        };
        if is_alone
            && is_unique
            && let Some((peer, _)) = collected().find(|(peer, other)| *peer != index && knew_it(other))
        {
            sets.join(index, peer);
        }
    }
}

/// Returns the beginning of the name `PROJECT-NODE-NUMBER`, after which `collect` names the directory of a container.
fn compose_project(log: &Log) -> Option<&str> {
    let directory = log.files.first()?.path.rsplit('/').nth(1)?;
    let (service, _) = directory.rsplit_once(['-', '_'])?;
    service.strip_suffix(log.name()).filter(|project| !project.is_empty())
}

fn contacted_hosts(log: &Log) -> impl Iterator<Item = &str> {
    let peers = log.identity.peers.iter().chain(log.identity.target_hosts.iter());
    peers.map(|(host, _)| host).filter(|host| is_specific_host(host))
}

fn own_hosts(log: &Log) -> BTreeSet<&str> {
    log.identity.addresses.iter().map(|(_, fact)| fact.value.as_str()).collect()
}

/// Returns whether the log identified a peer at `host`. If that peer were the address's owner, the logs would already
/// have been joined by UUID.
fn has_known_peer_at(log: &Log, host: &str) -> bool {
    log.identity.peers.facts_for(host).next().is_some()
}

/// Logs that are assumed to belong to one cluster.
#[derive(Default)]
struct ClusterCandidate<'a> {
    logs: Vec<usize>,
    names: BTreeSet<&'a str>,
    primary_periods: IntervalSet,
}

/// Merges sets with the same cluster name, unless both were primary at the same time. A set without a name joins the
/// largest compatible cluster.
fn join_by_cluster_name(logs: &[&mut Log], cluster_names: &[BTreeSet<&str>], sets: Vec<Vec<usize>>) -> Vec<Vec<usize>> {
    let to_candidate = |set: Vec<usize>| {
        let names = set.iter().flat_map(|&log| &cluster_names[log]).copied().collect();
        let primary =
            set.iter().filter(|&&log| logs[log].identity.was_in_primary).filter_map(|&log| time_range(logs[log]));
        ClusterCandidate { names, primary_periods: primary.collect(), logs: set }
    };
    let mut sets: Vec<ClusterCandidate<'_>> = sets.into_iter().map(to_candidate).collect();
    sets.sort_by_cached_key(|set| (set.names.is_empty(), Reverse(count_identified_logs(logs, &set.logs))));
    let mut clusters: Vec<ClusterCandidate<'_>> = Vec::new();
    let mut by_name: HashMap<&str, BTreeSet<usize>> = HashMap::default();
    for set in sets {
        let same_name: BTreeSet<usize> =
            set.names.iter().filter_map(|name| by_name.get(name)).flatten().copied().collect();
        // Sets that were primary at the same time and share no UUID are different clusters.
        let fits = |cluster: &usize| !clusters[*cluster].primary_periods.overlaps(&set.primary_periods);
        let existing =
            if set.names.is_empty() { (0..clusters.len()).find(fits) } else { same_name.into_iter().find(fits) };
        let index = existing.unwrap_or(clusters.len());
        clusters.resize_with(clusters.len().max(index + 1), ClusterCandidate::default);
        for name in &set.names {
            by_name.entry(name).or_default().insert(index);
        }
        clusters[index].logs.extend(set.logs);
        clusters[index].names.extend(set.names);
        clusters[index].primary_periods.extend(set.primary_periods.0);
    }
    clusters.into_iter().map(|cluster| cluster.logs).collect()
}

/// Time intervals as a map from start to end. Intervals contained in another are dropped, so the ends are sorted too.
#[derive(Default)]
struct IntervalSet(BTreeMap<NaiveDateTime, NaiveDateTime>);

impl IntervalSet {
    /// Returns whether any interval overlaps one of `others` by more than the tolerance.
    fn overlaps(&self, others: &Self) -> bool {
        let tolerance = TimeDelta::seconds(OVERLAP_TOLERANCE_SECONDS);
        others.0.iter().any(|(&from, &to)| {
            // Among the intervals that start early enough, the last one also ends last, so it is the only one to check.
            let last = self.0.range(..to - tolerance).next_back();
            ranges_overlap(Some((from, to)), last.map(|(from, to)| (*from, *to)))
        })
    }
}

impl Extend<(NaiveDateTime, NaiveDateTime)> for IntervalSet {
    fn extend<I: IntoIterator<Item = (NaiveDateTime, NaiveDateTime)>>(&mut self, intervals: I) {
        for (from, to) in
            intervals.into_iter().filter(|(from, to)| *to - *from > TimeDelta::seconds(OVERLAP_TOLERANCE_SECONDS))
        {
            if self.0.range(..=from).next_back().is_some_and(|(_, last)| *last >= to) {
                continue;
            }
            while let Some((&contained, _)) = self.0.range(from..).next().filter(|(_, end)| **end <= to) {
                self.0.remove(&contained);
            }
            self.0.insert(from, to);
        }
    }
}

impl FromIterator<(NaiveDateTime, NaiveDateTime)> for IntervalSet {
    fn from_iter<I: IntoIterator<Item = (NaiveDateTime, NaiveDateTime)>>(intervals: I) -> Self {
        let mut spans = Self::default();
        spans.extend(intervals);
        spans
    }
}

/// Returns whether both nodes were in a primary component at some point and their logs overlap in time.
fn were_primary_concurrently(left: &Log, right: &Log) -> bool {
    left.identity.was_in_primary && right.identity.was_in_primary && ranges_overlap(time_range(left), time_range(right))
}

/// Returns the period of a log in which its node may have been in a primary component. It excludes the failed starts with
/// which the log begins, however long ago they were.
fn time_range(log: &Log) -> Option<(NaiveDateTime, NaiveDateTime)> {
    let was_never_member =
        |process: &&ServerProcess| process.availability.awaits_first_primary || process.availability.changes.is_empty();
    let failed_starts = log.processes.iter().take_while(was_never_member).count();
    let first_success = log.processes.iter().nth(failed_starts).filter(|_| failed_starts > 0);
    let start = first_success.and_then(|process| process.started?.time);

    let first = start.or_else(|| log.files.iter().find_map(|file| file.first_time))?;
    Some((log.clock.correct(first.utc_or_local()), log.end_time()?))
}

fn ranges_overlap(left: Option<(NaiveDateTime, NaiveDateTime)>, right: Option<(NaiveDateTime, NaiveDateTime)>) -> bool {
    left.zip(right).is_some_and(|(left, right)| {
        left.1.min(right.1) - left.0.max(right.0) > TimeDelta::seconds(OVERLAP_TOLERANCE_SECONDS)
    })
}

/// Returns the cluster index of each log, numbering the clusters from largest to smallest.
fn cluster_indexes(clusters: &[Vec<usize>], logs: &[&mut Log]) -> Vec<usize> {
    let mut largest_first: Vec<&Vec<usize>> = clusters.iter().collect();
    largest_first
        .sort_by_cached_key(|cluster| (Reverse(count_identified_logs(logs, cluster)), cluster.iter().min().copied()));
    let mut numbers = vec![0; logs.len()];
    for (number, cluster) in largest_first.into_iter().enumerate() {
        for &log in cluster {
            numbers[log] = number;
        }
    }
    numbers
}

/// Counts the logs among `members` that contain their own UUID or a cluster name. Backup logs contain neither.
fn count_identified_logs(logs: &[&mut Log], members: &[usize]) -> usize {
    let is_identified =
        |log: &Log| log.identity.own_ids().next().is_some() || log.identity.cluster_names().next().is_some();
    members.iter().filter(|&&log| is_identified(&*logs[log])).count()
}

/// Returns a label such as `db (port 5567)` for each log whose node has the same name as another node. The first of
/// those nodes keeps the plain name.
fn unique_labels(logs: &[&mut Log]) -> Vec<Option<String>> {
    let stems: HashSet<&str> = logs.iter().map(|log| log.stem.as_str()).collect();
    let mut by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (log, entry) in logs.iter().enumerate().filter(|(_, entry)| !is_side_log(&stems, entry)) {
        by_name.entry(entry.name()).or_default().push(log);
    }
    let namesakes = Namesakes::new(logs);
    let mut labels = vec![None; logs.len()];
    for (name, mut members) in by_name.into_iter().filter(|(_, members)| members.len() > 1) {
        members.sort_by_key(|&log| logs[log].stem != name);
        let mut used = BTreeSet::new();
        for node in group_by_node(logs, &members, &namesakes).into_iter().skip(1) {
            let node_log = &logs[node[0]];
            let qualifier = qualifiers(node_log, logs[members[0]]).into_iter().find(|text| used.insert(text.clone()));
            for &log in &node {
                labels[log] = Some(format!("{name} ({})", qualifier.as_ref().unwrap_or(&node_log.stem)));
            }
        }
    }
    labels
}

/// Returns what distinguishes the node of `log` from its namesake `first`, best first: the cluster, the port, the file
/// name and the UUID.
fn qualifiers(log: &Log, first: &Log) -> Vec<String> {
    let cluster = log.cluster_label.clone().filter(|_| log.cluster_label != first.cluster_label);
    let port = group_port(log).filter(|port| group_port(first).is_some_and(|other| other != *port));
    let stem = (log.stem != first.stem).then(|| log.stem.clone());
    let uuid = log.identity.own_ids().next().map(|fact| first_group(&fact.value).to_owned());
    [cluster, port.map(|port| format!("port {port}")), stem, uuid].into_iter().flatten().collect()
}

/// Returns whether this is an auxiliary log, such as a backup log, whose assigned name is the stem of its node's log.
fn is_side_log(stems: &HashSet<&str>, log: &Log) -> bool {
    log.assigned_name.as_deref().is_some_and(|assigned_name| assigned_name != log.stem && stems.contains(assigned_name))
}

/// Maps a UUID to the UUIDs that had the same name in the same view, and so belong to different nodes.
struct Namesakes<'a>(HashMap<&'a str, BTreeSet<&'a str>>);

impl<'a> Namesakes<'a> {
    fn new(logs: &'a [&mut Log]) -> Self {
        let mut by_uuid: HashMap<&str, BTreeSet<&str>> = HashMap::default();
        for (uuid, fact) in logs.iter().flat_map(|log| log.identity.namesakes.iter()) {
            by_uuid.entry(uuid).or_default().insert(&fact.value);
        }
        Self(by_uuid)
    }
}

/// The clusters, UUIDs, ports and running periods of one node's server processes.
#[derive(Default)]
struct NodeRuns<'a> {
    clusters: BTreeSet<ClusterId>,
    uuids: BTreeSet<&'a str>,
    ports: BTreeSet<u16>,
    /// The periods in which the processes ran.
    spans: IntervalSet,
}

impl<'a> NodeRuns<'a> {
    fn new(log: &'a Log) -> Self {
        let lifetimes = || log.identity.uuid_lifetimes(&log.clock);
        Self {
            clusters: BTreeSet::from([log.cluster]),
            uuids: lifetimes().map(|lifetime| lifetime.uuid).collect(),
            ports: group_port(log).into_iter().collect(),
            spans: lifetimes().map(|lifetime| (lifetime.from, lifetime.to)).collect(),
        }
    }

    fn merge(&mut self, other: Self) {
        self.clusters.extend(other.clusters);
        self.uuids.extend(other.uuids);
        self.ports.extend(other.ports);
        self.spans.extend(other.spans.0);
    }

    /// Returns whether both can be the same node: they are in the same cluster, use the same port, never ran
    /// concurrently and never shared a view.
    fn may_be_same_node(&self, other: &Self, namesakes: &Namesakes<'_>) -> bool {
        let is_same_port = self.ports.is_empty() || other.ports.is_empty() || !self.ports.is_disjoint(&other.ports);
        self.clusters == other.clusters
            && is_same_port
            && !self.spans.overlaps(&other.spans)
            && !self.shared_a_view(other, namesakes)
    }

    fn shared_a_view(&self, other: &Self, namesakes: &Namesakes<'_>) -> bool {
        let mut namesake_sets = self.uuids.iter().filter_map(|uuid| namesakes.0.get(uuid));
        namesake_sets.any(|uuids| !uuids.is_disjoint(&other.uuids))
    }
}

/// The logs assumed to belong to one node, with their runs grouped by the name that the user assigned.
#[derive(Default)]
struct NodeCandidate<'a> {
    logs: Vec<usize>,
    runs_by_assigned_name: BTreeMap<Option<&'a str>, NodeRuns<'a>>,
}

impl NodeCandidate<'_> {
    /// Returns whether a log with these runs can belong to this node. Logs that the user gave the same name never
    /// conflict.
    fn can_include(&self, assigned_name: Option<&str>, log_runs: &NodeRuns<'_>, namesakes: &Namesakes<'_>) -> bool {
        let mut others =
            self.runs_by_assigned_name.iter().filter(|(name, _)| assigned_name.is_none() || **name != assigned_name);
        others.all(|(_, runs)| runs.may_be_same_node(log_runs, namesakes))
    }
}

/// Partitions logs with the same name into nodes. A log joins the first node that shares a UUID with it, or else the
/// first compatible node.
fn group_by_node(logs: &[&mut Log], members: &[usize], namesakes: &Namesakes<'_>) -> Vec<Vec<usize>> {
    let mut nodes: Vec<NodeCandidate<'_>> = Vec::new();
    // Maps each UUID to the first node that had it.
    let mut by_uuid: HashMap<&str, usize> = HashMap::default();
    for &log in members {
        let (assigned_name, log_runs) = (logs[log].assigned_name.as_deref(), NodeRuns::new(logs[log]));
        let same_uuid = log_runs.uuids.iter().filter_map(|uuid| by_uuid.get(uuid)).min().copied();
        let compatible = || nodes.iter().position(|node| node.can_include(assigned_name, &log_runs, namesakes));
        let index = same_uuid.or_else(compatible).unwrap_or(nodes.len());
        nodes.resize_with(nodes.len().max(index + 1), NodeCandidate::default);
        for uuid in &log_runs.uuids {
            let first = by_uuid.entry(uuid).or_insert(index);
            *first = index.min(*first);
        }
        nodes[index].logs.push(log);
        nodes[index].runs_by_assigned_name.entry(assigned_name).or_default().merge(log_runs);
    }
    nodes.into_iter().map(|node| node.logs).collect()
}

#[cfg(test)]
mod tests;

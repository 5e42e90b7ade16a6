//! Resolves a name, UUID or address to the matching nodes, with their ids and logs.

use std::collections::BTreeSet;

use galera_rca_model::identity::id::{host_of, is_same_id, is_specific_host};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::log::Log;

/// A query, parsed as each kind of identifier that it could be.
pub(crate) struct WhoisQuery<'a> {
    text: &'a str,
    /// The query without its scheme and port.
    host: &'a str,
    /// The query in lower case, as Galera logs ids, or `None` if it does not look like a UUID or short id.
    id: Option<String>,
}

impl<'a> WhoisQuery<'a> {
    pub(crate) fn new(text: &'a str) -> Self {
        let text = text.trim();
        let first = text.split('-').next().unwrap_or(text);
        let is_id = first.len() == 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
        Self { text, host: host_of(text), id: is_id.then(|| text.to_ascii_lowercase()) }
    }

    fn matches_id(&self, id: &str) -> bool {
        self.id.as_deref().is_some_and(|query_id| is_same_id(id, query_id))
    }

    fn matches_host(&self, host: &str) -> bool {
        is_specific_host(self.host) && host.eq_ignore_ascii_case(self.host)
    }
}

/// A node that matches the query.
pub(crate) struct MatchedNode<'a> {
    /// The index of the node's cluster.
    pub cluster: ClusterId,
    pub name: Option<String>,
    /// All UUIDs and short ids that the node has had.
    pub ids: BTreeSet<&'a str>,
    /// The indices of the node's own logs.
    pub logs: Vec<usize>,
}

impl MatchedNode<'_> {
    /// Returns whether `id`, in its full or short form, belongs to this node.
    pub(crate) fn has_id(&self, id: &str) -> bool {
        self.ids.iter().any(|known| is_same_id(known, id))
    }
}

/// Returns all nodes, in any cluster, that match the query.
pub(crate) fn find_nodes<'a>(logs: &'a [Log], query: &WhoisQuery<'_>) -> Vec<MatchedNode<'a>> {
    let clusters: BTreeSet<ClusterId> = logs.iter().map(|log| log.cluster).collect();
    clusters.into_iter().flat_map(|cluster| find_in_cluster(logs, cluster, query)).collect()
}

/// Returns the nodes of one cluster that match the query, first those that have a log.
fn find_in_cluster<'a>(logs: &'a [Log], cluster: ClusterId, query: &WhoisQuery<'_>) -> Vec<MatchedNode<'a>> {
    let cluster_logs: Vec<usize> = (0..logs.len()).filter(|&log| logs[log].cluster == cluster).collect();
    let ids = matching_ids(logs, &cluster_logs, query);

    let mut nodes: Vec<MatchedNode<'a>> = Vec::new();
    for &index in cluster_logs.iter().filter(|&&log| log_matches(&logs[log], query, &ids)) {
        add_log(&mut nodes, &logs[index], index);
    }
    for id in ids {
        if !nodes.iter().any(|node| node.has_id(id)) {
            add_id(&mut nodes, cluster, id, name_for_id(logs, &cluster_logs, id));
        }
    }

    for node in &mut nodes {
        for &log in &cluster_logs {
            add_ids_with_same_name(node, &logs[log]);
        }
    }
    nodes
}

/// Adds the log with this `index` and its own ids to the node of its name, which is created if necessary.
fn add_log<'a>(nodes: &mut Vec<MatchedNode<'a>>, log: &'a Log, index: usize) {
    let name = log.name();
    let own_ids = log.identity.own_ids().map(|fact| fact.value.as_str());

    match nodes.iter_mut().find(|node| node.name.as_deref() == Some(name)) {
        Some(node) => {
            node.logs.push(index);
            node.ids.extend(own_ids);
        }
        None => nodes.push(MatchedNode {
            cluster: log.cluster,
            name: Some(name.to_owned()),
            ids: own_ids.collect(),
            logs: vec![index],
        }),
    }
}

/// Adds `id` to the node called `name`, or as a new node if there is none or the name is unknown.
fn add_id<'a>(nodes: &mut Vec<MatchedNode<'a>>, cluster: ClusterId, id: &'a str, name: Option<&str>) {
    match nodes.iter_mut().find(|node| name.is_some() && node.name.as_deref() == name) {
        Some(node) => _ = node.ids.insert(id),
        None => nodes.push(MatchedNode {
            cluster,
            name: name.map(str::to_owned),
            ids: BTreeSet::from([id]),
            logs: Vec::new(),
        }),
    }
}

/// Adds to a node all ids that `log` knows under the node's name.
fn add_ids_with_same_name<'a>(node: &mut MatchedNode<'a>, log: &'a Log) {
    let Some(name) = &node.name else { return };
    let named = log.identity.names.iter().filter(|(_, fact)| fact.value == *name);
    node.ids.extend(named.map(|(uuid, _)| uuid));
}

/// Returns the ids that equal the query, have it as their name or were seen at it as an address.
fn matching_ids<'a>(logs: &'a [Log], cluster_logs: &[usize], query: &WhoisQuery<'_>) -> BTreeSet<&'a str> {
    let mut ids = BTreeSet::new();
    for &log in cluster_logs {
        let identity = &logs[log].identity;
        let named = identity.names.iter().filter(|(uuid, fact)| query.matches_id(uuid) || fact.value == query.text);
        ids.extend(named.map(|(uuid, _)| uuid));
        let peers =
            identity.peers.iter().filter(|(host, fact)| query.matches_host(host) || query.matches_id(&fact.value));
        ids.extend(peers.map(|(_, fact)| fact.value.as_str()));
        ids.extend(identity.own_ids().map(|fact| fact.value.as_str()).filter(|id| query.matches_id(id)));
    }
    ids
}

/// Returns whether `log` belongs to a node that matches the query or has one of the `ids`.
fn log_matches(log: &Log, query: &WhoisQuery<'_>, ids: &BTreeSet<&str>) -> bool {
    let own_address = || log.identity.addresses.iter().any(|(_, fact)| query.matches_host(&fact.value));
    let own_host = || log.files.iter().any(|file| file.host.as_deref() == Some(query.text));
    let own_id = || ids.iter().any(|id| log.identity.is_own_id(id));
    log.belongs_to(query.text) || log.stem == query.text || own_id() || own_address() || own_host()
}

fn name_for_id<'a>(logs: &'a [Log], cluster_logs: &[usize], id: &str) -> Option<&'a str> {
    cluster_logs.iter().find_map(|&log| logs[log].identity.names_for_id(id).map(|(_, fact)| fact.value.as_str()).last())
}

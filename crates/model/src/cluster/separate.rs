//! Finds the groups of nodes that have never shared a view or a history, even if they have the same cluster name.

use std::collections::BTreeSet;

use galera_rca_node::state_file::NIL_STATE_UUID;

use super::{ClusterModel, NodeHistory};
use crate::cluster::correlate::grouping::lists_only;
use crate::facts::LogFact;
use crate::ids::ClusterId;
use crate::log::Log;

/// Nodes that have shared a view or a history, directly or through other nodes.
#[derive(Debug)]
pub struct RelatedNodes<'a> {
    /// The id under which the model lists the nodes. The model also combines strangers with the same cluster name.
    pub id: ClusterId,
    /// Display names and values of `wsrep_node_name`.
    pub members: BTreeSet<&'a str>,
    state_uuids: BTreeSet<&'a str>,
}

impl<'a> ClusterModel<'a> {
    /// Returns whether `groups` may be meant to be one cluster: they have the same cluster name, or the cluster address of
    /// one node lists all of them.
    pub fn may_be_one_cluster(&self, groups: &[RelatedNodes<'_>]) -> bool {
        let lists_all = |node: &NodeHistory<'_>| {
            groups.iter().all(|group| group.members.contains(node.name) || self.lists_node_of(node, group))
        };
        self.has_one_cluster_name() || self.nodes().any(lists_all)
    }

    /// Returns the cluster name of the server that became Synced last, unless the logs show several clusters.
    pub fn last_cluster_name(&self) -> Option<&'a str> {
        let mut latest = None;
        for log in self.logs.iter().filter(|log| log.identity.was_in_primary) {
            if log.cluster != ClusterId::MAIN {
                return None;
            }
            let served = log.processes.iter().rfind(|process| process.synced && process.provider_loaded.is_some());
            let Some(synced) = served.and_then(|process| log.cluster_time(process.synced_at?.time)) else { continue };
            let name =
                log.identity.cluster_names().filter(|name| name.first_seen_at(&log.clock) <= Some(synced)).last();
            latest = latest.max(name.map(|name| (synced, name.value.as_str())));
        }
        latest.map(|(_, name)| name)
    }

    fn has_one_cluster_name(&self) -> bool {
        // The wrong name of a node that has joined nothing is a fault of its own.
        let logs = self.logs.iter().filter(|log| log.is_member() && log.identity.was_in_primary);
        BTreeSet::from_iter(logs.filter_map(|log| log.facts.get(LogFact::ClusterName))).len() <= 1
    }

    /// Returns whether the cluster address of `node` lists a node of `group`.
    fn lists_node_of(&self, node: &NodeHistory<'_>, group: &RelatedNodes<'_>) -> bool {
        let is_in_group = |log: &Log| group.members.contains(log.name());
        lists_only(node.live.cluster_address.unwrap_or_default(), self.logs, is_in_group)
    }

    /// Returns a serving node of the only group that has a database, if the nodes of the other `groups` are meant to be its
    /// peers. Those were then bootstrapped by mistake during the installation, and there is no data to choose from.
    pub fn only_side_with_data(&self, groups: &[RelatedNodes<'_>]) -> Option<&NodeHistory<'a>> {
        let kept = self.nodes().find(|node| node.is_serving() && node.has_user_databases() == Some(true))?;
        let hosts = kept.live.cluster_address?;
        let own = groups.iter().position(|group| group.members.contains(kept.name))?;
        for (_, group) in groups.iter().enumerate().filter(|(index, _)| *index != own) {
            let is_listed = self.lists_node_of(kept, group);
            for name in &group.members {
                let node = self
                    .nodes()
                    .find(|node| node.name == *name || self.log_of(node).is_some_and(|log| log.belongs_to(name)))?;
                let has_common_entry =
                    node.live.cluster_address.unwrap_or_default().iter().any(|host| hosts.contains(host));
                // Another name may be all that keeps a copy of the option files from joining the original cluster.
                let is_peer = is_listed || (has_common_entry && self.has_one_cluster_name());
                if !is_peer || node.has_user_databases() != Some(false) {
                    return None;
                }
            }
        }
        Some(kept)
    }

    /// Returns the serving nodes of the group that has served first, if each other group is a single node that was meant to
    /// join it, and is outnumbered or has a new history without a higher seqno. Otherwise the result is empty.
    pub fn members_of_original_cluster(&self, groups: &[RelatedNodes<'_>]) -> Vec<&NodeHistory<'a>> {
        let mut sides = Vec::new();
        for group in groups {
            let nodes = Vec::from_iter(self.data_nodes_of(group.id).filter(|node| group.members.contains(node.name)));
            let in_service =
                nodes.iter().flat_map(|node| &node.intervals).filter(|interval| interval.state.is_available());
            sides.push((in_service.filter_map(|interval| interval.start.at).min(), group.id, nodes));
        }
        sides.sort_by_key(|(since, ..)| *since);

        let Some(((_, cluster, original), others)) = sides.split_first() else { return Vec::new() };
        let members = Vec::from_iter(original.iter().copied().filter(|node| node.is_serving()));

        let seqno_of = |node: &NodeHistory<'_>| {
            let logged = self.final_position(node.log.as_slice()).at_least;
            logged.max(node.live.status().and_then(|status| status.seqno))
        };
        let has_begun_anew = |node: &NodeHistory<'_>| {
            let mut formations = self.data_histories().iter().flat_map(|(_, history)| &history.formations);
            formations.any(|point| point.node == node.name && point.seqno == Some(0))
                && members.iter().any(|member| seqno_of(member) >= seqno_of(node))
        };
        let is_mistake = |nodes: &[&NodeHistory<'_>]| matches!(nodes, [only] if members.len() > usize::from(only.is_serving()) || has_begun_anew(only));

        let may_be_right = members.iter().any(|member| member.has_user_databases() != Some(false));
        let is_original = may_be_right && others.iter().all(|(_, id, nodes)| id == cluster && is_mistake(nodes));
        if is_original { members } else { Vec::new() }
    }

    /// Returns whether a node is in service, but in an empty cluster that was bootstrapped by mistake. It has yet to join.
    pub fn is_bootstrapped_by_mistake(&self, node: &NodeHistory<'_>) -> bool {
        if !node.is_serving() || node.has_user_databases() != Some(false) {
            return false;
        }
        let groups = self.related_nodes(|_| false);
        let Some(kept) = self.only_side_with_data(&groups) else { return false };
        groups.iter().any(|group| group.members.contains(node.name) && !group.members.contains(kept.name))
    }

    /// Returns whether a node is in service in the cluster that the other nodes are meant to join.
    pub fn has_joined_cluster(&self, node: &NodeHistory<'_>) -> bool {
        node.is_serving() && !self.is_bootstrapped_by_mistake(node)
    }

    /// Returns the groups that have a history, from the logs of the nodes that `is_excluded` does not select by their
    /// display name. A log counts only if its node has no later one in another cluster.
    pub fn related_nodes(&self, is_excluded: impl Fn(&str) -> bool) -> Vec<RelatedNodes<'a>> {
        let logs = self.logs;
        // A name from the option file of another host does not show that the two have met.
        let copied_names = copied_names(logs);

        let mut groups: Vec<RelatedNodes<'a>> = Vec::new();
        for log in logs.iter().filter(|log| log.is_member() && !is_excluded(log.name())) {
            let is_later = |other: &Log| other.name() == log.name() && other.end_time() > log.end_time();
            if logs.iter().any(|other| other.cluster != log.cluster && is_later(other)) {
                continue;
            }

            let mut members: BTreeSet<&'a str> = log.identity.member_names();
            members.extend(log.identity.own_name());
            members.retain(|name| !copied_names.contains(name));
            members.insert(log.name());
            let state_uuids = log.facts.get(LogFact::StateUuid).into_iter().collect();
            groups = merge_group(groups, RelatedNodes { id: log.cluster, members, state_uuids });
        }

        groups.retain(|group| group.state_uuids.iter().any(|uuid| *uuid != NIL_STATE_UUID));
        groups
    }
}

/// Returns the names that the servers of collected hosts have logged for themselves, but that belong to other hosts.
fn copied_names(logs: &[Log]) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for log in logs.iter().filter(|log| log.is_collected) {
        let is_of_other_host = |name: &&str| *name != log.name() && logs.iter().any(|other| other.name() == *name);
        names.extend(log.identity.own_names().map(|name| name.value.as_str()).filter(is_of_other_host));
    }
    names
}

/// Appends `added` to `groups`, and merges into it each group of its cluster that shares a member or a history.
fn merge_group<'a>(groups: Vec<RelatedNodes<'a>>, mut added: RelatedNodes<'a>) -> Vec<RelatedNodes<'a>> {
    let mut merged = Vec::new();
    for group in groups {
        let shares_member = !group.members.is_disjoint(&added.members);
        let shares_history = !group.state_uuids.is_disjoint(&added.state_uuids);
        if group.id == added.id && (shares_member || shares_history) {
            added.members.extend(group.members);
            added.state_uuids.extend(group.state_uuids);
        } else {
            merged.push(group);
        }
    }
    merged.push(added);
    merged
}

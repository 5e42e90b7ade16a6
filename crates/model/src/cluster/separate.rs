//! Finds the groups of nodes that have never shared a view or a history, even if they have the same cluster name.

use std::collections::BTreeSet;

use galera_rca_node::state_file::NIL_STATE_UUID;

use super::ClusterModel;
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
    /// Returns whether all members that logged a cluster name logged the same one.
    pub fn has_one_cluster_name(&self) -> bool {
        let logs = self.logs.iter().filter(|log| log.is_member());
        BTreeSet::from_iter(logs.filter_map(|log| log.facts.get(LogFact::ClusterName))).len() <= 1
    }

    /// Returns the groups that have a history, from the logs of the nodes that `is_excluded` does not select by their
    /// display name. A log counts only if its node has no later one in another cluster.
    pub fn related_nodes(&self, is_excluded: impl Fn(&str) -> bool) -> Vec<RelatedNodes<'a>> {
        let logs = self.logs;
        let mut clusters: Vec<RelatedNodes<'a>> = Vec::new();
        for log in logs.iter().filter(|log| log.is_member() && !is_excluded(log.name())) {
            let is_later = |other: &Log| other.name() == log.name() && other.end_time() > log.end_time();
            if logs.iter().any(|other| other.cluster != log.cluster && is_later(other)) {
                continue;
            }
            let mut members: BTreeSet<&'a str> = log.identity.member_names();
            members.insert(log.name());
            members.extend(log.identity.own_name());
            let state_uuids = log.facts.get(LogFact::StateUuid).into_iter().collect();
            let mut own = RelatedNodes { id: log.cluster, members, state_uuids };
            let mut others = Vec::new();
            for other in clusters {
                let is_related =
                    !other.members.is_disjoint(&own.members) || !other.state_uuids.is_disjoint(&own.state_uuids);
                if other.id == own.id && is_related {
                    own.members.extend(other.members);
                    own.state_uuids.extend(other.state_uuids);
                } else {
                    others.push(other);
                }
            }
            others.push(own);
            clusters = others;
        }
        clusters.retain(|cluster| cluster.state_uuids.iter().any(|uuid| *uuid != NIL_STATE_UUID));
        clusters
    }
}

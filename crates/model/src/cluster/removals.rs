//! Finds the absent members that the cluster no longer expects back. The length of an absence never shows that.

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Event;

use super::{ClusterModel, NodeHistory};
use crate::cluster::correlate::resolve::host_of_node;
use crate::identity::id::host_of;
use crate::log::Log;
use crate::state::OperationalState;

/// The hosts in the `wsrep_cluster_address` with which a server connected at one time.
struct AddressList<'a> {
    at: Option<NaiveDateTime>,
    hosts: Vec<&'a str>,
}

impl ClusterModel<'_> {
    /// Returns whether an absent member was taken out of `wsrep_cluster_address`, or a new member has replaced it.
    pub fn was_removed(&self, node: &NodeHistory<'_>) -> bool {
        let Some(since) = gone_since(node) else { return false };
        // A server that dies silently was still there when it logged the joins of later members.
        let last_view =
            self.log_of(node).and_then(|log| log.cluster_time(log.membership.views().next_back()?.0.position.time));
        let last_seen = last_view.map_or(since, |at| at.max(since));
        // The nodes of a new cluster join one after another, and none replaces a node whose first start has failed.
        let was_member = node.log.is_none() || node.intervals.iter().any(|interval| interval.state.is_available());
        self.was_unlisted(node, last_seen) || (was_member && self.was_replaced(node, last_seen))
    }

    /// Returns whether a member once listed the node, and none of the lists that are newer than `last_seen` does.
    fn was_unlisted(&self, node: &NodeHistory<'_>, last_seen: NaiveDateTime) -> bool {
        let mut current = Vec::new();
        for peer in self.nodes_of(node.cluster).filter(|peer| peer.is_serving()) {
            let lists = self.log_of(peer).map(address_lists).unwrap_or_default();
            let configured = peer.live.cluster_address.map(|hosts| Vec::from_iter(hosts.iter().map(String::as_str)));
            let logged = lists.last().filter(|list| list.at > Some(last_seen)).map(|list| list.hosts.clone());
            current.extend(configured.or(logged).unwrap_or_default());
        }
        let observer = self.nodes_of(node.cluster).find_map(|peer| peer.log);
        let own_host = observer.and_then(|log| host_of_node(&self.names, self.logs, log, node.name));
        let is_own =
            |host: &&str| [Some(*host), host.split('.').next()].contains(&Some(node.name)) || own_host == Some(host);
        // If no entry has stayed the same, the list may only name the same hosts in another way.
        let peers = self.nodes_of(node.cluster).filter(|peer| peer.name != node.name);
        let old_lists = peers.filter_map(|peer| self.log_of(peer)).flat_map(address_lists);
        let mut listed_with_node = old_lists.filter(|list| list.hosts.iter().any(is_own)).flat_map(|list| list.hosts);
        !current.iter().any(is_own) && listed_with_node.any(|host| current.contains(&host))
    }

    /// Returns whether members that first appeared after `last_seen` have brought the cluster back to its size.
    fn was_replaced(&self, node: &NodeHistory<'_>, last_seen: NaiveDateTime) -> bool {
        let (mut newcomers, mut vacancies) = (0, 0);
        for other in self.nodes_of(node.cluster).filter(|other| other.is_arbitrator == node.is_arbitrator) {
            let first = other.intervals.first();
            if first.is_some_and(|first| first.start.at > Some(last_seen) && first.state == OperationalState::Joining) {
                newcomers += usize::from(other.intervals.iter().any(|interval| interval.state.is_available()));
            } else if gone_since(other) >= Some(last_seen) {
                vacancies += 1;
            }
        }
        if newcomers < vacancies {
            return false;
        }
        // A member that was configured or counted all along, and only appears late in the logs, replaces nobody.
        let mut size = 0;
        for log in self.nodes_of(node.cluster).filter_map(|peer| self.log_of(peer)) {
            let list = address_lists(log).into_iter().rfind(|list| list.at <= Some(last_seen));
            let mut views = log.membership.views().filter(|(_, view)| view.is_primary);
            let view = views.rfind(|(record, _)| log.cluster_time(record.position.time) <= Some(last_seen));
            size = size.max(list.map_or(0, |list| list.hosts.len()));
            size = size.max(view.map_or(0, |(_, view)| view.members.len() + view.departures.len()));
        }
        size > 0 && self.nodes_of(node.cluster).filter(|other| other.is_serving()).count() >= size
    }
}

/// Returns the time of the last logged state of a node, if its server has ended or its peers have lost it.
fn gone_since(node: &NodeHistory<'_>) -> Option<NaiveDateTime> {
    let state = node.present_state().filter(|_| node.live.status().is_none())?;
    let is_gone = state.has_ended() || (state == OperationalState::Disconnected && node.log.is_none());
    node.intervals.iter().rfind(|interval| !interval.start.is_after_log())?.start.at.filter(|_| is_gone)
}

fn address_lists(log: &Log) -> Vec<AddressList<'_>> {
    let mut lists = Vec::new();
    for (_, timed) in log.event_log.of_kinds(&["connecting"]) {
        let Event::Connecting { peers, .. } = &timed.event else { continue };
        let hosts = peers.split(',').map(|peer| host_of(peer.trim())).filter(|host| !host.is_empty());
        lists.push(AddressList { at: timed.at, hosts: hosts.collect() });
    }
    lists
}

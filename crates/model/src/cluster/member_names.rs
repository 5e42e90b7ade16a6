//! Names the members of views whose UUID no log shows next to a name.
//!
//! The state exchange after a primary view lists the names in the order of the view's members. A member that died may
//! have no such line left after a rotation. It is known all the same if exactly one of the given logs can belong to it.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::GaleraId;

use super::{ClusterModel, NodeHistory, NodeKey, StateInterval};
use crate::identity::id::{first_group, is_same_id, is_specific_host};
use crate::log::Log;
use crate::membership::View;
use crate::platform::detect_platform;
use crate::thresholds::EvsTimeouts;

impl<'a> ClusterModel<'a> {
    /// Fills `deduced_names`. `own_intervals` holds the states that each node logged itself.
    pub(super) fn deduce_names(&mut self, own_intervals: &BTreeMap<NodeKey<'a>, Vec<StateInterval>>) {
        for log in self.logs {
            for (_, view) in log.membership.views().filter(|(_, view)| view.names.len() == view.members.len()) {
                for (index, name) in &view.names {
                    let Some(member) = view.members.get(*index) else { continue };
                    self.deduced_names.insert((log.cluster, first_group(member)), self.display_name(log.cluster, name));
                }
            }
        }
        for log in self.logs {
            for (id, _) in log.identity.namesakes.iter() {
                if let Some((name, _)) = self.misnamed_member(log, id) {
                    self.misnamed_members.insert((log.cluster, first_group(id)), name);
                }
            }
        }
        self.deduce_by_elimination(own_intervals);
        for log in self.logs {
            if let Some((id, name)) = self.restarted_member(log) {
                self.deduced_names.insert((log.cluster, first_group(id)), name);
            }
        }
    }

    /// Returns the only unknown UUID in the last view of `log`, and the only member without a log, if that view has no
    /// quorum. A restarted server has a new UUID, and its peers learn its name only in a primary component.
    fn restarted_member(&self, log: &'a Log) -> Option<(&'a GaleraId, &'a str)> {
        let (_, view) = log.membership.views().next_back().filter(|(_, view)| !view.is_primary)?;
        let unnamed = Vec::from_iter(view.members.iter().filter(|id| self.name_of_id(log, id).is_none()));
        let [id] = unnamed[..] else { return None };
        let logs = || self.logs.iter().filter(|other| other.cluster == log.cluster);
        let mut names = BTreeSet::from_iter(logs().flat_map(|other| other.identity.member_names()));
        let are_all_known = log.configured_member_count().is_some_and(|listed| listed <= names.len());
        names.retain(|name| !logs().any(|own| own.belongs_to(name) && own.identity.own_ids().next().is_some()));
        let [name] = Vec::from_iter(names)[..] else { return None };
        let is_in_view = view.members.iter().any(|member| self.name_of_id(log, member) == Some(name));
        (are_all_known && !is_in_view).then_some((id, name))
    }

    /// Returns the real name and the host of a member that shares its name with another one, if no log is its own and a
    /// node without a log was at its host before. Such a node has probably been given a copy of an option file.
    pub(super) fn misnamed_member(&self, log: &'a Log, id: &str) -> Option<(&'a str, &'a str)> {
        if self.logs.iter().any(|own| own.identity.is_own_id(id)) {
            return None;
        }
        let (shared_name, peers) = (self.names.name_of_id(log, id)?, &log.identity.peers);
        let (host, sighting) = peers.iter().find(|(_, peer)| is_same_id(&peer.value, id))?;
        let earlier = peers.facts_for(host).take_while(|peer| !is_same_id(&peer.value, id));
        let names = BTreeSet::from_iter(earlier.filter_map(|peer| self.names.name_of_id(log, &peer.value)));
        let [name] = Vec::from_iter(names.into_iter().filter(|name| *name != shared_name))[..] else { return None };
        // A host keeps its address, so there a log that ends earlier counts as none.
        let is_outdated =
            |own: &Log| own.end_time() < sighting.first_seen_at(&log.clock) && detect_platform(own).is_host();
        let has_log =
            self.logs.iter().any(|own| own.cluster == log.cluster && own.belongs_to(name) && !is_outdated(own));
        (!has_log).then_some((name, host))
    }

    /// Returns the real name of the one among `members` that has wrongly joined as `name`, if it is still in the last view
    /// of `log`. One that has left since may have failed to join, so a message about `name` may be about its donor.
    pub(super) fn lasting_namesake(&self, log: &Log, members: &'a [GaleraId], name: &str) -> Option<&'a str> {
        members.iter().find_map(|id| {
            let real_name = self.misnamed_members.get(&(log.cluster, first_group(id)))?;
            let (_, last_view) = log.membership.views().next_back()?;
            (self.names.name_of_id(log, id) == Some(name) && last_view.members.contains(id)).then_some(*real_name)
        })
    }

    /// Returns the real name of a node without a current log that `log` has seen join under the `name` of another member.
    pub fn node_that_copied_name(&self, log: &Log, name: &str) -> Option<&'a str> {
        let mut ids = log.identity.namesakes.iter().filter(|(id, _)| self.names.name_of_id(log, id) == Some(name));
        ids.find_map(|(id, _)| self.misnamed_members.get(&(log.cluster, first_group(id))).copied())
    }

    /// Returns the host from which a peer last saw the node connect, whatever address the node itself advertises.
    pub fn address_seen_by_peers(&self, node: &NodeHistory<'_>) -> Option<&'a str> {
        self.names.last_host(node.cluster, node.name).filter(|host| is_specific_host(host))
    }

    fn deduce_by_elimination(&mut self, own_intervals: &BTreeMap<NodeKey<'a>, Vec<StateInterval>>) {
        for log in self.logs {
            for (record, view) in log.membership.views() {
                let mut unnamed =
                    view.departures.iter().filter(|departure| self.name_of_id(log, &departure.id).is_none());
                let (Some(departure), None) = (unnamed.next(), unnamed.next()) else { continue };
                let Some(accounted_for) = self.named_members(log, view) else { continue };
                let Some(at) = log.cluster_time(record.position.time) else { continue };
                let detection_start = at - EvsTimeouts::of(log).inactive * 2;
                let mut candidates = Vec::new();
                for node in self.nodes_of(log.cluster).filter(|node| !accounted_for.contains(node.name)) {
                    let intervals = own_intervals.get(&(node.cluster, node.name)).map_or(&[][..], Vec::as_slice);
                    if self.may_be_unnamed_member(node, intervals, at, detection_start) {
                        candidates.push(node.name);
                    }
                }
                if let [name] = candidates[..] {
                    self.deduced_names.insert((log.cluster, first_group(&departure.id)), name);
                }
            }
        }
    }

    /// Returns false if the node's log shows its UUID before the view at `view_time`, or shows it out of service before
    /// `detection_start`, the earliest time at which the departed member can have failed.
    fn may_be_unnamed_member(
        &self,
        node: &NodeHistory<'_>,
        intervals: &[StateInterval],
        view_time: NaiveDateTime,
        detection_start: NaiveDateTime,
    ) -> bool {
        let Some(log) = self.log_of(node) else { return false };
        let has_id = log.identity.own_ids().any(|id| id.first_seen_at(&log.clock) <= Some(view_time));
        let was_out = intervals
            .iter()
            .any(|interval| interval.start.at <= Some(detection_start) && !interval.state.is_available());
        !has_id && !was_out
    }

    /// Returns the display names of the node that logged a view, of the other members and of the named departures.
    /// Returns `None` if one of the other members has no known name.
    fn named_members(&self, log: &'a Log, view: &View) -> Option<BTreeSet<&'a str>> {
        let mut names = BTreeSet::from([log.name()]);
        for member in view.members.iter().filter(|_| view.members.len() > 1) {
            names.insert(self.display_name(log.cluster, self.name_of_id(log, member)?));
        }
        let departed = view.departures.iter().filter_map(|departure| self.name_of_id(log, &departure.id));
        names.extend(departed.map(|name| self.display_name(log.cluster, name)));
        Some(names)
    }
}

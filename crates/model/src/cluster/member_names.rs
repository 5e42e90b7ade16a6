//! Names the members of views whose UUID no log shows next to a name.
//!
//! The state exchange after a primary view lists the names in the order of the view's members. A member that died may
//! have no such line left after a rotation. It is known all the same if exactly one of the given logs can belong to it.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;

use super::{ClusterModel, NodeHistory, NodeKey, StateInterval};
use crate::identity::id::first_group;
use crate::log::Log;
use crate::membership::View;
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
        self.deduce_by_elimination(own_intervals);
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

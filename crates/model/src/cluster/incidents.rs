//! Divides the history of a cluster into incidents.
//!
//! An incident begins with an outage and lasts until the cluster is whole again, so overlapping outages are one
//! incident. An outage that never ends takes in only those that begin while it is still developing. Otherwise a member
//! that was lost for good would absorb everything after it. A node that returns to service in a primary component of its
//! own does not make the cluster whole, so the incident then includes the next outage, with which a side is given up.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;

use super::{ClusterModel, NodeHistory, NodeKey, Outage, StateInterval};
use crate::ids::ClusterId;
use crate::membership::{MembershipChange, MembershipRecord};
use crate::thresholds::{CLOCK_SKEW, EARLY_SYMPTOM, INCIDENT_GAP, SAME_EVENT_WINDOW};

/// Identifies an incident among the [`Incidents`] of one model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IncidentId(usize);

impl IncidentId {
    /// Stands for an open failure that only the status or the files of the nodes show. [`Incidents`] does not have it.
    pub const UNLOGGED: Self = Self(usize::MAX);
}

/// A period in which a cluster was not whole, or in which its nodes logged faults without an outage.
#[derive(Clone, Copy, Debug)]
pub struct Incident {
    pub cluster: ClusterId,
    /// The start in cluster time, or `None` if the lines have no timestamps.
    pub from: Option<NaiveDateTime>,
    /// When the last of its outages ended, or the time of its last fault if it has no outage.
    pub to: Option<NaiveDateTime>,
    /// One of its outages lasts to the end of the evidence.
    pub is_open: bool,
    has_outage: bool,
    /// An outage or fault that begins by this time belongs to the incident.
    accepts_until: Option<NaiveDateTime>,
}

/// The incidents of all clusters of a model.
#[derive(Debug, Default)]
pub struct Incidents<'a> {
    incidents: Vec<Incident>,
    /// The incident of each outage of each node, in the order of [`NodeHistory::outages`].
    by_outage: BTreeMap<NodeKey<'a>, Vec<IncidentId>>,
}

impl<'a> ClusterModel<'a> {
    /// Cuts the outages of all nodes into incidents.
    pub fn incidents(&self) -> Incidents<'a> {
        let mut result = Incidents::default();
        let mut outages = Vec::new();
        for node in self.nodes() {
            outages.extend(node.outages.iter().enumerate().map(|(index, outage)| (node, index, outage)));
            result.by_outage.insert((node.cluster, node.name), vec![IncidentId(0); node.outages.len()]);
        }
        outages.sort_by_key(|(node, _, outage)| (node.cluster, outage.start.at));
        for (position, &(node, index, outage)) in outages.iter().enumerate() {
            let id = result.add_outage(node, outage);
            result.by_outage.entry((node.cluster, node.name)).and_modify(|ids| ids[index] = id);
            let Some(split_at) = self.return_to_separate_component(node, outage) else { continue };
            let later = outages[position + 1..].iter().take_while(|(other, ..)| other.cluster == node.cluster);
            let next_start = later.filter_map(|(.., other)| other.start.at).find(|start| *start >= split_at);
            let incident = &mut result.incidents[id.0];
            // Until a side is given up, the split itself must not become an incident of its own.
            incident.accepts_until = incident.accepts_until.max(next_start.or(Some(split_at + SAME_EVENT_WINDOW)));
        }
        result
    }

    /// Returns the end of an outage if the node was then in a primary component that is too small to include the other
    /// nodes that were in service.
    fn return_to_separate_component(&self, node: &NodeHistory<'_>, outage: &Outage) -> Option<NaiveDateTime> {
        let end = outage.end.filter(|_| outage.end_process.is_some())?;
        let (at, log) = (end.at?, &self.logs[end.log]);
        let is_available_at = |other: &NodeHistory<'_>, time: NaiveDateTime| {
            other.interval_at(time).is_some_and(|interval| interval.state.is_available())
        };
        let mut serving_count = 1;
        for other in self.nodes_of(node.cluster).filter(|other| other.name != node.name && other.log.is_some()) {
            if is_available_at(other, at - CLOCK_SKEW) && is_available_at(other, at + CLOCK_SKEW) {
                serving_count += 1;
            }
        }
        let records = &log.membership.records;
        let is_earlier = |record: &MembershipRecord| log.cluster_time(record.position.time) <= Some(at);
        let end = if node.has_sorted_outages { records.partition_point(is_earlier) } else { records.len() };
        let view = records.range(0..end).rev().find_map(|record| match &record.change {
            MembershipChange::View(view) if is_earlier(record) => Some(view),
            _ => None,
        })?;
        (view.is_primary && view.members.len() < serving_count).then_some(at)
    }
}

impl Incidents<'_> {
    /// Returns the incident with this id.
    pub fn get(&self, id: IncidentId) -> &Incident {
        &self.incidents[id.0]
    }

    /// Returns the incident that contains an outage of `node`.
    pub fn of_outage(&self, node: &NodeHistory<'_>, outage: &Outage) -> Option<IncidentId> {
        let index = node.outages.iter().position(|known| std::ptr::eq(known, outage))?;
        let by_outage: &BTreeMap<NodeKey<'_>, Vec<IncidentId>> = &self.by_outage;
        by_outage.get(&(node.cluster, node.name))?.get(index).copied()
    }

    /// Returns the incident of a fault that is tied to no outage, and creates one if there is none at that time. Such
    /// faults share an incident until there is a quiet gap, and must be added in the order of their start. `period`
    /// has the times of the first and last line.
    pub fn add_fault(&mut self, cluster: ClusterId, period: Option<(NaiveDateTime, NaiveDateTime)>) -> IncidentId {
        let (from, to) = period.unzip();
        let is_during = |incident: &Incident| {
            let earliest = incident.from.map(|start| start - EARLY_SYMPTOM);
            let has_times = incident.from.is_some() == from.is_some();
            incident.cluster == cluster && has_times && earliest <= from && from <= incident.accepts_until
        };
        let index = self.incidents.iter().position(is_during).unwrap_or_else(|| {
            self.incidents.push(Incident { cluster, from, to, is_open: false, has_outage: false, accepts_until: None });
            self.incidents.len() - 1
        });
        let incident = &mut self.incidents[index];
        if !incident.has_outage {
            incident.to = incident.to.max(to);
            incident.accepts_until = incident.to.map(|end| end + INCIDENT_GAP);
        }
        IncidentId(index)
    }

    /// Adds an outage to the latest incident or starts a new one. Outages must be added in the order of their start.
    fn add_outage(&mut self, node: &NodeHistory<'_>, outage: &Outage) -> IncidentId {
        let (cluster, from, to) = (node.cluster, outage.start.at, outage.end.and_then(|end| end.at));
        // A bootstrap ends the outage of one node, but the cluster is whole only when the other members have joined it.
        let follows_bootstrap = node.intervals_of(outage).first().is_some_and(StateInterval::is_left_out);
        let continues = self.incidents.last().is_some_and(|last| {
            last.cluster == cluster && (from <= last.accepts_until || (follows_bootstrap && from <= last.to))
        });
        if !continues {
            self.incidents.push(Incident { cluster, from, to, is_open: false, has_outage: true, accepts_until: None });
        }
        let index = self.incidents.len() - 1;
        let incident = &mut self.incidents[index];
        // The first node may be back a moment before the next one fails for an unrelated reason.
        let overlap_end = to.map(|end| end - CLOCK_SKEW).max(from);
        let accepts_until = if outage.end.is_some() { overlap_end } else { from.map(|start| start + INCIDENT_GAP) };
        incident.accepts_until = incident.accepts_until.max(accepts_until);
        incident.to = incident.to.max(to).max(from);
        incident.is_open |= outage.end.is_none();
        IncidentId(index)
    }
}

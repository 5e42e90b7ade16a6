//! Selects and numbers the incidents of the model that reports list, and gives each its faults.

use super::effect::ClusterEffects;
use crate::group::faults::Fault;
use crate::inputs::Detail;
use chrono::NaiveDateTime;
use galera_rca_model::cluster::incidents::IncidentId;
use galera_rca_model::cluster::{ClusterModel, NodeHistory, Outage};
use galera_rca_model::ids::ClusterId;
use galera_rca_rules::schema::Severity;
use std::collections::BTreeMap;

/// An incident of the model that reports list.
pub(crate) struct ListedIncident<'a> {
    pub id: IncidentId,
    /// The position in chronological order, starting at 1.
    pub number: usize,
    pub is_open: bool,
    pub from: Option<NaiveDateTime>,
    pub to: Option<NaiveDateTime>,
    pub cluster: ClusterId,
    /// Whether the failures that no log shows belong to it.
    has_unlogged_failures: bool,
    /// The highest severity among its faults.
    pub severity: Option<Severity>,
    /// The outages in the order of their start.
    pub outages: Vec<(&'a NodeHistory<'a>, &'a Outage)>,
}

/// Returns the incidents that have a fault, or in which a member of the main cluster left service, in the order of
/// their start. The first start of a node is no incident by itself.
pub(crate) fn list<'a>(effects: &ClusterEffects<'a>, faults: &[Fault<'_>]) -> Vec<ListedIncident<'a>> {
    let new = |id: IncidentId| ListedIncident::new(id, effects);
    let mut by_id: BTreeMap<IncidentId, ListedIncident<'a>> = BTreeMap::new();
    for node in effects.model.nodes() {
        for outage in &node.outages {
            let Some(id) = effects.incidents.of_outage(node, outage) else { continue };
            by_id.entry(id).or_insert_with(|| new(id)).outages.push((node, outage));
        }
    }
    for fault in faults.iter().filter(|fault| fault.root.severity >= Severity::Warning) {
        let Some(id) = fault.root.scope.incident else { continue };
        by_id.entry(id).or_insert_with(|| new(id)).add_fault(fault, effects.model);
    }

    let mut listed = Vec::from_iter(by_id.into_values());
    listed.retain(|incident| incident.severity.is_some() || incident.has_reportable_outage(effects));
    listed.retain(|incident| !incident.is_only_first_start(faults));
    listed.sort_by_key(|incident| (incident.from, incident.to));
    listed.dedup_by(|later, earlier| earlier.absorb(later));
    add_unlogged_failures(&mut listed, effects, faults);

    for (incident, number) in listed.iter_mut().zip(1..) {
        incident.number = number;
        incident.outages.sort_by_key(|(_, outage)| outage.start.at);
    }
    listed
}

/// Adds the failures that only the status or the files of the nodes show. They belong to the open incident, or else form one
/// without a start. `follow` tracks them from one poll to the next instead.
fn add_unlogged_failures(listed: &mut Vec<ListedIncident<'_>>, effects: &ClusterEffects<'_>, faults: &[Fault<'_>]) {
    let severity = faults.iter().filter(|fault| is_unlogged_failure(fault)).map(|fault| fault.root.severity).max();
    if severity.is_none() || effects.detail != Detail::Full || effects.model.logs().is_empty() {
        return;
    }

    let has_failure = |incident: &ListedIncident<'_>| incident.severity >= Some(Severity::Error);
    let is_of_main_cluster = |incident: &ListedIncident<'_>| incident.cluster == ClusterId::MAIN;
    let open = listed.iter_mut().filter(|own| own.is_open && (has_failure(own) || is_of_main_cluster(own)));
    match open.max_by_key(|own| (has_failure(own), is_of_main_cluster(own))) {
        Some(open) => (open.has_unlogged_failures, open.severity) = (true, open.severity.max(severity)),
        None => listed.push(ListedIncident {
            id: IncidentId::UNLOGGED,
            number: 0,
            is_open: true,
            from: None,
            to: None,
            cluster: ClusterId::MAIN,
            has_unlogged_failures: true,
            severity,
            outages: Vec::new(),
        }),
    }
}

fn is_unlogged_failure(fault: &Fault<'_>) -> bool {
    fault.effect.is_some() && fault.root.scope.incident.is_none()
}

/// Returns the id of the incident among `listed` to which a fault belongs.
pub(crate) fn incident_of(fault: &Fault<'_>, listed: &[ListedIncident<'_>]) -> Option<IncidentId> {
    if !is_unlogged_failure(fault) {
        return fault.root.scope.incident;
    }

    listed.iter().rfind(|incident| incident.has_unlogged_failures).map(|incident| incident.id)
}

impl ListedIncident<'_> {
    /// Creates the entry for an incident of the model, without its number, outages and faults.
    fn new(id: IncidentId, effects: &ClusterEffects<'_>) -> Self {
        let incident = effects.incidents.get(id);
        Self {
            id,
            number: 0,
            is_open: incident.is_open,
            from: incident.from,
            to: incident.to,
            cluster: incident.cluster,
            has_unlogged_failures: false,
            severity: None,
            outages: Vec::new(),
        }
    }

    /// Extends the severity and the period of an incident that has its outages by one of its faults.
    fn add_fault(&mut self, fault: &Fault<'_>, model: &ClusterModel<'_>) {
        let root = &fault.root;
        self.severity = self.severity.max(Some(root.severity));
        self.is_open |= fault.effect.is_some();

        // A cause precedes its outage, and the lines of an open fault continue after the outage has begun.
        let Some((first, last)) = root.observed.latest.filter(|_| root.severity >= Severity::Error) else { return };
        let first_outage = self.outages.iter().min_by_key(|(_, outage)| outage.start.at);
        let earliest_death = match first_outage {
            Some((node, outage)) if root.scope.is_silent_end => model.earliest_death(node, outage),
            _ => None,
        };
        self.from = self.from.min(Some(first).max(root.observed.began).max(earliest_death));
        self.to = self.to.max(Some(last));
    }

    /// Returns whether nodes have only started for the first time, with warnings that are resolved.
    fn is_only_first_start(&self, faults: &[Fault<'_>]) -> bool {
        let is_open = |fault: &Fault<'_>| fault.root.scope.incident == Some(self.id) && fault.root.is_open();

        !self.outages.is_empty()
            && self.outages.iter().all(|(node, outage)| node.is_first_start(outage))
            && self.severity < Some(Severity::Error)
            && !faults.iter().any(is_open)
    }

    /// Takes over the outages of a later incident that has no fault of its own, and that began before a fault of this one
    /// was resolved. Returns whether it did.
    fn absorb(&mut self, later: &mut Self) -> bool {
        let overlaps = self.cluster == later.cluster && !self.is_open && later.from < self.to;
        if !overlaps || later.severity.is_some() || later.is_open {
            return false;
        }
        self.to = self.to.max(later.to);
        self.outages.append(&mut later.outages);
        true
    }

    /// Returns whether a member of the main cluster left service before the end of the requested time range.
    fn has_reportable_outage(&self, effects: &ClusterEffects<'_>) -> bool {
        let is_too_late = self.from.zip(effects.read.until).is_some_and(|(start, until)| start > until);
        let has_left_service = self.outages.iter().any(|(_, outage)| outage.not_before.is_some() || outage.has_failure);
        self.cluster == ClusterId::MAIN && has_left_service && !is_too_late
    }
}

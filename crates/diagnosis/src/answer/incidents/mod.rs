//! Numbers the incidents of the model, and writes each with its duration and its outages.

mod chain;
mod history;
mod prevention;
pub(crate) mod root;
mod sentences;
mod totals;

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_document::incident::{Incident, IncidentKind, NodeOutage};
use galera_rca_document::node_status::Answer;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{ClusterOutage, Diagnosis, Source};
use galera_rca_model::cluster::incidents::IncidentId;
use galera_rca_model::cluster::{ClusterModel, NodeHistory, Outage};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::{CLOCK_SKEW, DISK_FULL_RETRY, MAX_CONNECT_TIME};
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;
pub(crate) use history::{IncidentHistory, Sources, outline};
pub(super) use sentences::kind_of;

use crate::diagnose::effect::ClusterEffects;
use crate::group::faults::Fault;
use crate::inputs::Detail;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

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
    severity: Option<Severity>,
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

/// Adds the failures that only the status or the files of the nodes show, unless an open failure is listed already. They
/// belong to the open incident, or else form one without a start. `follow` tracks them from one poll to the next instead.
fn add_unlogged_failures(listed: &mut Vec<ListedIncident<'_>>, effects: &ClusterEffects<'_>, faults: &[Fault<'_>]) {
    let is_listed = listed.iter().any(|incident| incident.is_open && incident.severity >= Some(Severity::Error));
    let severity = faults.iter().filter(|fault| is_unlogged_failure(fault)).map(|fault| fault.root.severity).max();
    if is_listed || severity.is_none() || effects.detail != Detail::Full || effects.model.logs().is_empty() {
        return;
    }

    match listed.iter_mut().rfind(|incident| incident.is_open && incident.cluster == ClusterId::MAIN) {
        Some(open) => (open.has_unlogged_failures, open.severity) = (true, severity),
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

/// Makes the outages of each incident those that count as downtime: a first start is none, and a death counts from the
/// last sign of life. The chains and the answers about the data need the outages of the model, and must be complete.
fn keep_downtime(model: &ClusterModel<'_>, incidents: &mut [Incident]) {
    let nodes = BTreeMap::from_iter(model.nodes().map(|node| ((node.cluster, node.id()), node)));

    for incident in incidents {
        incident.outages.retain_mut(|written| {
            let Some(node) = nodes.get(&(incident.cluster, written.node.clone())) else { return true };
            let Some(outage) = node.outages.get(written.index) else { return true };
            written.from = model.earliest_start(node, outage).map(Into::into);
            !node.is_first_start(outage)
        });
        incident.nodes.retain(|node| incident.outages.iter().any(|outage| outage.node == *node));
    }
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

    fn kind(&self) -> IncidentKind {
        let has_failure = self.outages.iter().any(|(_, outage)| outage.has_failure);
        if has_failure || self.severity >= Some(Severity::Error) {
            IncidentKind::Failure
        } else if self.severity.is_some() {
            IncidentKind::Warning
        } else if self.outages.iter().any(|(_, outage)| outage.is_planned) {
            IncidentKind::Planned
        } else {
            // A server that starts without a logged shutdown has not stopped on request.
            IncidentKind::Failure
        }
    }

    /// Returns the duration until the recovery or the end of the logs, unless the times go backward within the incident.
    fn seconds(&self, model: &ClusterModel<'_>) -> Option<i64> {
        let from = self.from?;
        let end = if self.is_open { model.end_of_open_period(self.cluster, from).or(self.to) } else { self.to }?;
        let has_clock_step = self.outages.iter().any(|(node, outage)| node.has_clock_step_in(outage));
        (!has_clock_step).then(|| (end - from).num_seconds().max(0))
    }

    /// Returns whether the incident lasts on, or may have begun well before any log showed it.
    fn is_lower_bound(&self) -> bool {
        let may_be_older = |(_, outage): &(_, &Outage)| match outage.not_before.zip(self.from) {
            Some((earliest, from)) => from - earliest > MAX_CONNECT_TIME,
            None => outage.has_failure,
        };
        self.is_open || self.outages.first().is_some_and(may_be_older)
    }

    /// Returns by how many seconds the incident may have begun after its first line, if it begins with an unnoticed death.
    fn uncertain_seconds(&self, model: &ClusterModel<'_>) -> Option<i64> {
        let (node, first) = self.outages.first()?;
        // The line that is cited for a death is the last sign of life, which can precede the outage.
        let mut simultaneous = self.outages.iter().take_while(|(_, outage)| outage.start.at == first.start.at);
        let has_died = simultaneous.any(|(node, outage)| {
            node.intervals_of(outage).iter().take(2).any(|interval| interval.state == OperationalState::Killed)
        });
        let start = self.from.filter(|_| has_died).or(first.start.at)?;

        // This spares most incidents the search of all their outages.
        model.latest_start(node, first).filter(|latest| *latest > start)?;
        let latest = self.outages.iter().filter_map(|(node, outage)| model.latest_start(node, outage)).min()?;
        (latest - start > CLOCK_SKEW).then(|| (latest - start).num_seconds())
    }

    /// Writes the incident without its chain. `diagnoses` are its own, in rank order. `cluster_outages` are all those of its cluster.
    fn write(&self, model: &ClusterModel<'_>, diagnoses: &[&Diagnosis], cluster_outages: &[ClusterOutage]) -> Incident {
        // An open warning ranks above a failure that is over, but does not explain it.
        let root = diagnoses.iter().find(|diagnosis| diagnosis.severity >= Severity::Error).or(diagnoses.first());

        let outages = Vec::from_iter(self.outages.iter().map(|(node, outage)| write_outage(node, outage)));
        let nodes: BTreeSet<&NodeId> = outages.iter().map(|outage| &outage.node).collect();
        let nodes = Vec::from_iter(nodes.into_iter().cloned());

        let logged = diagnoses.iter().filter(|diagnosis| diagnosis.source == Source::Log);
        let symptoms = Vec::from_iter(logged.flat_map(|diagnosis| &diagnosis.explains));
        let split_brain = diagnoses.iter().any(|diagnosis| diagnosis.tags.contains(&Tag::SplitBrain))
            || symptoms.iter().any(|symptom| symptom.tags.contains(&Tag::SplitBrain));

        Incident {
            number: self.number,
            kind: self.kind(),
            is_open: self.is_open,
            from: self.from.map(ReportTimestamp::from),
            to: self.to.map(ReportTimestamp::from),
            seconds: self.seconds(model),
            is_lower_bound: self.is_lower_bound(),
            uncertain_seconds: self.uncertain_seconds(model),
            root: root.map(|root| root.rank),
            title: root.map_or_else(|| self.title_without_cause(&nodes), |root| root.title.clone()),
            diagnoses: diagnoses.iter().map(|diagnosis| diagnosis.rank).collect(),
            nodes,
            is_split_unproven: false,
            cluster_outages: cluster_outages.iter().filter(|outage| self.has_cluster_outage(outage)).copied().collect(),
            blocked_commits: Vec::new(),
            split_brain,
            data: None,
            cause: root.map(|root| root.cause.clone()),
            trigger: None,
            events: Vec::new(),
            recovery: Vec::new(),
            prevention: Vec::new(),
            symptoms: symptoms.iter().map(|symptom| symptom.count).sum(),
            cluster: self.cluster,
            outages,
        }
    }

    /// Returns whether an outage of its cluster began with the outage of a node in this incident.
    fn has_cluster_outage(&self, cluster_outage: &ClusterOutage) -> bool {
        let start = Some(cluster_outage.from.instant());
        self.outages.iter().any(|(_, outage)| outage.start.at == start)
    }

    fn title_without_cause(&self, nodes: &[NodeId]) -> String {
        let names = format_name_list(nodes);
        match self.kind() {
            IncidentKind::Planned if self.is_open => format!("Planned shutdown of {names}"),
            IncidentKind::Planned => format!("Planned restart of {names}"),
            _ if self.severity.is_some() => "The cause is below --min-severity".to_owned(),
            _ => format!("{names} left service, and no diagnosis explains why"),
        }
    }
}

/// Writes an outage of `node`, with its index among the outages of that node.
fn write_outage(node: &NodeHistory<'_>, outage: &Outage) -> NodeOutage {
    NodeOutage {
        node: node.id(),
        from: outage.start.at.map(Into::into),
        to: outage.end.and_then(|end| end.at).map(Into::into),
        index: node.outages.iter().position(|other| std::ptr::eq(other, outage)).unwrap_or_default(),
    }
}

/// Returns the periods in which no node of a cluster served clients, in cluster time.
pub(crate) fn cluster_outages(model: &ClusterModel<'_>, cluster: ClusterId) -> Vec<ClusterOutage> {
    let mut written = Vec::new();
    for outage in model.cluster_outages(cluster) {
        let to = outage.end.and_then(|end| end.at);
        let Some(from) = outage.earliest_start else { continue };
        let Some(end) = to.or_else(|| model.end_of_open_period(cluster, from)) else { continue };

        // A node may be back in the second in which the last one leaves, as in a rolling restart.
        if to.is_none() || end - from >= CLOCK_SKEW {
            let seconds = (end - from).num_seconds().max(0);
            let uncertain_seconds = outage.latest_start.map(|latest| (latest - from).num_seconds());
            let is_certain = to.is_some() || model.service_of_cluster(cluster) == Answer::No;
            written.push(ClusterOutage {
                from: from.into(),
                uncertain_seconds,
                to: to.map(Into::into),
                seconds,
                is_certain,
            });
        }
    }
    written
}

/// Returns the periods in which the faults of an incident blocked commits, as their rules say. A period ends when its
/// fault is resolved or its node leaves the cluster.
fn blocked_commits(
    table: &RuleTable,
    model: &ClusterModel<'_>,
    incident: &Incident,
    diagnoses: &[Diagnosis],
) -> Vec<ClusterOutage> {
    let mut periods = Vec::new();
    for diagnosis in incident.diagnoses.iter().filter_map(|rank| diagnoses.get(rank - 1)) {
        let is_blocking = table.rule_by_id(&diagnosis.rule).is_some_and(|compiled| compiled.rule.blocks_commits);
        let Some(latest) = diagnosis.latest.filter(|_| is_blocking) else { continue };
        let (from, last) = (latest.from.instant(), latest.to.instant());
        let mut nodes = diagnosis.nodes().filter_map(|id| model.node_by_id(incident.cluster, id));
        let Some(node) = nodes.find(|node| node.interval_at(from).is_some_and(|known| known.state.is_available()))
        else {
            continue;
        };

        let departure = node.outages.iter().filter_map(|outage| outage.start.at).find(|start| *start >= from);
        // The server logs nothing when it resumes, so a later status shows only that one retry has passed.
        let resumed = diagnosis.is_resolved().then_some(last.max(from + DISK_FULL_RETRY));
        let to = departure.into_iter().chain(resumed).min();
        let seconds =
            to.or_else(|| model.end_of_open_period(incident.cluster, from)).map_or(0, |end| (end - from).num_seconds());
        if to.is_none() || seconds > CLOCK_SKEW.num_seconds() {
            let (from, to) = (from.into(), to.map(Into::into));
            periods.push(ClusterOutage { from, uncertain_seconds: None, to, seconds, is_certain: true });
        }
    }
    periods
}

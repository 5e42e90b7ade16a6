//! Writes each listed incident with its duration and its outages.

mod chain;
mod history;
mod prevention;
pub(crate) mod root;
mod sentences;
mod totals;

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_document::incident::{Incident, IncidentKind, NodeOutage};
use galera_rca_document::node_status::Answer;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{ClusterOutage, Diagnosis, Source};
use galera_rca_model::cluster::{ClusterModel, NodeHistory, Outage};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::{CLOCK_SKEW, DISK_FULL_RETRY, MAX_CONNECT_TIME};
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;
pub(crate) use history::{IncidentHistory, Sources, outline};
pub(super) use sentences::kind_of;

pub(super) use crate::diagnose::incidents::{ListedIncident, incident_of};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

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
            title: root.map_or_else(|| self.title_without_cause(model, &nodes), |root| root.title.clone()),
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

    fn title_without_cause(&self, model: &ClusterModel<'_>, nodes: &[NodeId]) -> String {
        let names = format_name_list(nodes);
        let mut standalone = BTreeSet::new();
        for (node, outage) in &self.outages {
            let has_run =
                node.intervals_of(outage).iter().any(|interval| interval.state == OperationalState::Standalone);
            standalone.extend(has_run.then(|| node.id()));
        }
        let period = (self.from, self.to.filter(|_| !self.is_open));
        match self.kind() {
            IncidentKind::Planned if !standalone.is_empty() => {
                format!("{} ran without Galera", format_name_list(&Vec::from_iter(standalone)))
            }
            // The others may never have stopped, so they are not part of a planned restart.
            IncidentKind::Planned if let Some(node) = model.unproven_bootstrap(self.cluster, nodes, period) => {
                let others = model.data_nodes_of(self.cluster).map(NodeHistory::id).filter(|other| *other != node);
                format!("The cluster was bootstrapped without {}", format_name_list(&Vec::from_iter(others)))
            }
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
                may_end_earlier: outage.may_end_earlier,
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
            periods.push(ClusterOutage {
                from,
                uncertain_seconds: None,
                to,
                may_end_earlier: false,
                seconds,
                is_certain: true,
            });
        }
    }
    periods
}

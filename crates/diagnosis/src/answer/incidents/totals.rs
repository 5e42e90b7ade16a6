//! Adds up the listed incidents: availability, gaps in the evidence, SSTs and recurring causes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_document::Diagnosis;
use galera_rca_document::incident::{Availability, Incident, IncidentTotals, NodeAvailability, RecurringCause};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::cluster::coverage::Coverage;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_rules::table::RuleTable;

use crate::inputs::ReadSummary;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// The start of an outage in cluster time, and its end if it has one.
type Downtime = (NaiveDateTime, Option<NaiveDateTime>);

/// A period in cluster time.
#[derive(Clone, Copy)]
struct Period {
    from: NaiveDateTime,
    to: NaiveDateTime,
}

/// Returns the totals of the main cluster within the requested time range, and those of the other clusters.
pub(crate) fn totals(
    table: &RuleTable,
    model: &ClusterModel<'_>,
    incidents: &[Incident],
    diagnoses: &[Diagnosis],
    read: ReadSummary,
) -> (Option<IncidentTotals>, Vec<IncidentTotals>) {
    let of_members = model.logs().iter().filter(|log| log.is_member() && log.cluster != ClusterId::MAIN);
    let others = BTreeSet::from_iter(of_members.map(|log| log.cluster));
    let forgotten_until = model.forgotten_until(table);
    let totals_of = |cluster| totals_of_cluster(model, cluster, forgotten_until, incidents, diagnoses, read);
    (totals_of(ClusterId::MAIN), others.into_iter().filter_map(totals_of).collect())
}

/// Returns the totals of one cluster, or `None` if its logs have no timestamps in the requested time range.
fn totals_of_cluster(
    model: &ClusterModel<'_>,
    cluster: ClusterId,
    forgotten_until: Option<NaiveDateTime>,
    incidents: &[Incident],
    diagnoses: &[Diagnosis],
    read: ReadSummary,
) -> Option<IncidentTotals> {
    let incidents = Vec::from_iter(incidents.iter().filter(|incident| incident.cluster == cluster));
    let without_service =
        incidents.iter().flat_map(|incident| incident.cluster_outages.iter().chain(&incident.blocked_commits));
    let without_service = Vec::from_iter(without_service.map(|period| downtime(period.from, period.to)));

    let Period { from: start, to: end } = period_of_evidence(model, cluster, &incidents, &without_service)?;
    let covered = Period { from: start.max(read.since.unwrap_or(start)), to: end.min(read.until.unwrap_or(end)) };
    if covered.to < covered.from {
        return None;
    }

    let confirmed_until = model.end_of_confirmed_time(cluster);
    let retained = Period {
        from: covered.from.max(forgotten_until.unwrap_or(start)),
        to: covered.to.min(confirmed_until.unwrap_or(end)),
    };

    let nodes = model.nodes_of(cluster).filter_map(|node| node_availability(node, &incidents, retained));
    let sst_times = model.nodes_of(cluster).flat_map(|node| &node.ssts).filter_map(|sst| sst.at);
    let ssts = sst_times.filter(|at| (covered.from..=covered.to).contains(at)).count();

    Some(IncidentTotals {
        from: covered.from.into(),
        to: covered.to.into(),
        cluster: cluster_availability(model, cluster, retained, without_service),
        nodes: nodes.collect(),
        gaps: describe_gaps(model, cluster, forgotten_until.filter(|until| *until > covered.from), confirmed_until),
        ssts,
        recurring: recurring_causes(diagnoses, &incidents),
    })
}

/// Returns the period from the first line of a cluster to the last line or the last change in its `incidents`.
fn period_of_evidence(
    model: &ClusterModel<'_>,
    cluster: ClusterId,
    incidents: &[&Incident],
    without_service: &[Downtime],
) -> Option<Period> {
    let logs = model.logs().iter().filter(|log| log.cluster == cluster);
    let start = logs.filter_map(|log| log.cluster_time(log.files.iter().find_map(|file| file.first_time))).min()?;

    let last_recovery = without_service.iter().filter_map(|(_, end)| *end).max();
    let end = model.end_time_of(cluster).max(last_recovery)?;

    // Only a collection may show an outage that began after the last line.
    let last_outage = incidents.iter().flat_map(|incident| &incident.outages).filter_map(|outage| outage.from).max();
    Some(Period { from: start, to: last_outage.map_or(end, |from| end.max(from.instant())) })
}

/// Adds up the outages that a node has in `incidents`. Returns `None` if its clock has stepped, or no time is covered.
fn node_availability(node: &NodeHistory<'_>, incidents: &[&Incident], period: Period) -> Option<NodeAvailability> {
    if node.has_clock_step() {
        return None;
    }

    let id = node.id();
    let outages = incidents.iter().flat_map(|incident| &incident.outages).filter(|outage| outage.node == id);
    let downtimes = Vec::from_iter(outages.filter_map(|outage| Some(downtime(outage.from?, outage.to))));

    let availability = availability(period, first_service(node), &downtimes)?;
    Some(NodeAvailability { node: id, availability })
}

fn downtime(from: ReportTimestamp, to: Option<ReportTimestamp>) -> Downtime {
    (from.instant(), to.map(ReportTimestamp::instant))
}

/// Returns when a node was first seen in service, or `None` if it never was.
fn first_service(node: &NodeHistory<'_>) -> Option<NaiveDateTime> {
    node.intervals.iter().find(|interval| interval.state.is_available())?.start.at
}

/// Adds up the periods in which no node served clients, or a fault blocked the commits of all nodes.
fn cluster_availability(
    model: &ClusterModel<'_>,
    cluster: ClusterId,
    period: Period,
    mut outages: Vec<Downtime>,
) -> Option<Availability> {
    if !model.shows_cluster_outages(cluster) || model.data_nodes_of(cluster).any(|node| node.log.is_none()) {
        return None;
    }

    let since = model.data_nodes_of(cluster).filter_map(first_service).min();
    outages.sort();
    // Commits may still have been blocked when the nodes went down.
    outages.dedup_by(|(start, end), (_, earlier_end)| {
        let overlaps = earlier_end.is_none_or(|earlier_end| *start <= earlier_end);
        if overlaps {
            *earlier_end = earlier_end.zip(*end).map(|(earlier, later)| earlier.max(later));
        }
        overlaps
    });
    availability(period, since, &outages)
}

/// Adds up the parts of `outages` that lie in `period`. The time before `in_service_since` and before the first outage
/// does not count as available. Returns `None` if no time is left.
fn availability(period: Period, in_service_since: Option<NaiveDateTime>, outages: &[Downtime]) -> Option<Availability> {
    let since = outages.iter().map(|(start, _)| *start).chain(in_service_since).min()?;
    let from = period.from.max(since);
    let mut result = Availability {
        covered_seconds: (period.to - from).num_seconds(),
        down_seconds: 0,
        outages: 0,
        down_since: None,
    };

    for &(start, end) in outages {
        let is_open = end.is_none();
        let (start, end) = (start.max(from), end.unwrap_or(period.to).min(period.to));
        if start <= end {
            result.down_seconds += (end - start).num_seconds();
            result.outages += 1;
            result.down_since = is_open.then_some(start.into());
        }
    }
    (result.covered_seconds > 0).then_some(result)
}

/// Returns a sentence for each reason for which the totals may be incomplete.
fn describe_gaps(
    model: &ClusterModel<'_>,
    cluster: ClusterId,
    forgotten_until: Option<NaiveDateTime>,
    confirmed_until: Option<NaiveDateTime>,
) -> Vec<String> {
    let mut gaps = Vec::new();
    if let Some(until) = forgotten_until {
        gaps.push(format!(
            "Incidents before {} may be missing or lack their cause, because older records were discarded to limit \
             memory use. galera-rca incidents keeps about a thousand incidents.",
            format_time(until)
        ));
    }
    if let Some(end) = confirmed_until {
        gaps.push(format!(
            "Only one log continues after {}, and its clock may be wrong. The durations exclude that period.",
            format_time(end)
        ));
    }
    if model.cluster_outages(cluster).iter().any(|outage| outage.latest_start.is_some()) {
        gaps.push("The servers died at an unknown time. The downtime counts from their last sign of life.".to_owned());
    }

    for node in model.nodes_of(cluster) {
        if let Some(tail) = node.lost_tails().next_back() {
            gaps.push(sanitize(&format!("The log of {} has lost lines after {}.", node.name, format_time(tail.from))));
        }
    }

    let without_log = model.data_nodes_of(cluster).filter(|node| node.log.is_none());
    let without_log = Vec::from_iter(without_log.map(|node| node.name));
    if !without_log.is_empty() {
        gaps.push(sanitize(&format!("There is no log of {}.", format_name_list(&without_log))));
    }

    for coverage in model.coverage() {
        let log = &model.logs()[coverage.log];
        if log.cluster == cluster {
            gaps.extend(describe_gaps_in_log(&log.node_id(), coverage));
        }
    }
    gaps
}

/// Returns a sentence for each part that is missing from the log of `node`.
fn describe_gaps_in_log(node: &NodeId, coverage: &Coverage) -> Vec<String> {
    let mut gaps = Vec::new();
    if let Some(start) = coverage.late_start {
        gaps.push(format!("The log of {node} begins at {}, when its server was already running.", format_time(start)));
    }
    if let Some(end) = coverage.early_end {
        gaps.push(format!("The log of {node} ends at {}, earlier than the others.", format_time(end)));
    }
    if !coverage.missing_rotations.is_empty() {
        gaps.push(format!("A rotated file is missing from the log of {node}."));
    }
    if coverage.suppressed_lines > 0 {
        gaps.push(format!("journald dropped {} lines from the log of {node}.", coverage.suppressed_lines));
    }
    gaps
}

/// Formats a cluster time with its date.
fn format_time(time: NaiveDateTime) -> String {
    ReportTimestamp::from(time).format_date_time()
}

fn recurring_causes(diagnoses: &[Diagnosis], incidents: &[&Incident]) -> Vec<RecurringCause> {
    let mut by_rule: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for incident in incidents {
        if let Some(root) = incident.root.and_then(|rank| diagnoses.get(rank - 1)) {
            by_rule.entry(&root.rule).or_default().push(incident.number);
        }
    }

    let mut causes = Vec::new();
    for (rule, incidents) in by_rule.into_iter().filter(|(_, incidents)| incidents.len() > 1) {
        causes.push(RecurringCause { rule: rule.to_owned(), incidents });
    }
    causes.sort_by_key(|cause| Reverse(cause.incidents.len()));
    causes
}

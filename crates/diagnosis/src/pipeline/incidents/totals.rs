//! Adds up the listed incidents: availability, gaps in the evidence, SSTs and recurring causes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::Document;
use galera_rca_document::incident::{Availability, IncidentTotals, NodeAvailability, RecurringCause};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_rules::table::RuleTable;

use crate::diagnose::text::history::node_name;
use crate::pipeline::ReadSummary;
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

/// Returns the totals of the main cluster within the requested time range, or `None` if its logs have no timestamps.
pub(in crate::pipeline) fn totals(
    table: &RuleTable,
    model: &ClusterModel<'_>,
    document: &Document,
    read: ReadSummary,
) -> Option<IncidentTotals> {
    let logs = model.logs().iter().filter(|log| log.cluster == ClusterId::MAIN);
    let start = logs.filter_map(|log| log.cluster_time(log.files.iter().find_map(|file| file.first_time))).min()?;
    let incidents = || document.incidents.iter().filter(|incident| incident.cluster == ClusterId::MAIN);
    let without_service =
        incidents().flat_map(|incident| incident.cluster_outages.iter().chain(&incident.blocked_commits));
    let without_service = Vec::from_iter(without_service.map(|period| downtime(period.from, period.to)));
    // Only a collection may show an outage that began after the last line.
    let last_outage = incidents().flat_map(|incident| &incident.outages).filter_map(|outage| outage.from).max();
    let end = model.end_time().max(without_service.iter().filter_map(|(_, end)| *end).max())?;
    let end = last_outage.map_or(end, |from| end.max(from.instant()));
    let covered = Period { from: start.max(read.since.unwrap_or(start)), to: end.min(read.until.unwrap_or(end)) };
    if covered.to < covered.from {
        return None;
    }
    let forgotten_until = model.forgotten_until(table);
    let retained = Period {
        from: covered.from.max(forgotten_until.unwrap_or(start)),
        to: covered.to.min(model.end_of_confirmed_time().unwrap_or(end)),
    };
    let (mut nodes, mut ssts) = (Vec::new(), 0);
    for node in model.nodes_of(ClusterId::MAIN) {
        ssts += node.ssts.iter().filter_map(|sst| sst.at).filter(|at| (covered.from..=covered.to).contains(at)).count();

        let name = sanitize(node.name);
        let own = incidents().flat_map(|incident| &incident.outages).filter(|outage| outage.node == name);
        let outages = Vec::from_iter(own.filter_map(|outage| Some(downtime(outage.from?, outage.to))));
        if let Some(availability) =
            availability(retained, first_service(node), &outages).filter(|_| !node.has_clock_step())
        {
            nodes.push(NodeAvailability { node: name, availability });
        }
    }

    Some(IncidentTotals {
        from: covered.from.into(),
        to: covered.to.into(),
        cluster: cluster_availability(model, retained, without_service),
        nodes,
        gaps: describe_gaps(model, forgotten_until.filter(|until| *until > covered.from)),
        ssts,
        recurring: recurring_causes(document),
    })
}

fn downtime(from: ReportTimestamp, to: Option<ReportTimestamp>) -> Downtime {
    (from.instant(), to.map(ReportTimestamp::instant))
}

/// Returns when a node was first seen in service, or `None` if it never was.
fn first_service(node: &NodeHistory<'_>) -> Option<NaiveDateTime> {
    node.intervals.iter().find(|interval| interval.state.is_available())?.start.at
}

/// Adds up the periods in which no node served clients, or a fault blocked the commits of all nodes.
fn cluster_availability(model: &ClusterModel<'_>, period: Period, mut outages: Vec<Downtime>) -> Option<Availability> {
    if !model.shows_cluster_outages(ClusterId::MAIN)
        || model.data_nodes_of(ClusterId::MAIN).any(|node| node.log.is_none())
    {
        return None;
    }
    let since = model.data_nodes_of(ClusterId::MAIN).filter_map(first_service).min();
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

fn describe_gaps(model: &ClusterModel<'_>, forgotten_until: Option<NaiveDateTime>) -> Vec<String> {
    let format = |time: NaiveDateTime| ReportTimestamp::from(time).format_date_time();
    let mut gaps = Vec::new();
    if let Some(until) = forgotten_until {
        gaps.push(format!(
            "Incidents before {} may be missing or lack their cause, because older records were discarded to limit \
             memory use. galera-rca incidents keeps about a thousand incidents.",
            format(until)
        ));
    }
    if let Some(end) = model.end_of_confirmed_time() {
        gaps.push(format!(
            "Only one log continues after {}, and its clock may be wrong. The durations exclude that period.",
            format(end)
        ));
    }
    if model.cluster_outages(ClusterId::MAIN).iter().any(|outage| outage.latest_start.is_some()) {
        gaps.push("The servers died at an unknown time. The downtime counts from their last sign of life.".to_owned());
    }
    for node in model.nodes_of(ClusterId::MAIN) {
        if let Some(tail) = node.lost_tails().next_back() {
            gaps.push(sanitize(&format!("The log of {} has lost lines after {}.", node.name, format(tail.from))));
        }
    }
    let without_log = model.data_nodes_of(ClusterId::MAIN).filter(|node| node.log.is_none());
    let without_log = Vec::from_iter(without_log.map(|node| node.name));
    if !without_log.is_empty() {
        gaps.push(sanitize(&format!("There is no log of {}.", format_name_list(&without_log))));
    }
    for found in model.coverage().iter().filter(|found| model.logs()[found.log].cluster == ClusterId::MAIN) {
        let name = node_name(&model.logs()[found.log]);
        if let Some(start) = found.late_start {
            gaps.push(format!("The log of {name} begins at {}, when its server was already running.", format(start)));
        }
        if let Some(end) = found.early_end {
            gaps.push(format!("The log of {name} ends at {}, earlier than the others.", format(end)));
        }
        if !found.missing_rotations.is_empty() {
            gaps.push(format!("A rotated file is missing from the log of {name}."));
        }
        if found.suppressed_lines > 0 {
            gaps.push(format!("journald dropped {} lines from the log of {name}.", found.suppressed_lines));
        }
    }
    gaps
}

fn recurring_causes(document: &Document) -> Vec<RecurringCause> {
    let mut by_rule: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for incident in &document.incidents {
        if let Some(root) = document.root_cause_of(incident) {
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

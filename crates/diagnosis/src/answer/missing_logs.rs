//! Finds gaps in the given logs: logs that begin too late or end too early, and missing rotated files.

use chrono::NaiveDateTime;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{MissingEvidence, Source, Verdict};
use galera_rca_model::cluster::coverage::Coverage;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::LATE_LOG_START;
use galera_rca_rules::schema::Severity;

use crate::answer::Facts;
use crate::write::missing::{foreign_cluster_logs, misordered_logs, missing_member_logs, suppressed};
use crate::write::node_state::unfinished_joins;

/// Requests the logs and lines that could change the diagnoses or the verdict.
pub(crate) fn missing_logs(model: &ClusterModel<'_>, facts: &Facts<'_>) -> Vec<MissingEvidence> {
    let (logs, coverage, state) = (model.logs(), model.coverage(), facts.assessment());
    let first = state.diagnoses.iter().find(|diagnosis| matches!(diagnosis.source, Source::Log | Source::Model));
    let first = first.filter(|first| first.severity >= Severity::Error || state.recovered);
    let of_members = |first| missing_member_logs(logs, first, &facts.fault_of(first).root.observed.peers);
    let mut requests = first.map(of_members).unwrap_or_default();
    requests.extend(foreign_cluster_logs(logs));
    requests.extend(misordered_logs(logs));
    requests.extend(suppressed(logs, coverage));
    if let Some(first) = first.filter(|first| first.severity >= Severity::Error) {
        let fault_start = state.incident_of(first).and_then(|incident| incident.from).map(ReportTimestamp::instant);
        for (log, covered) in logs.iter().zip(coverage) {
            requests.extend(fault_start.and_then(|fault_start| late_start_gap(log, covered, fault_start)));
            // The state of a container or a unit shows whether its server has died.
            let is_observed = |node: &NodeHistory<'_>| node.live.container.is_some() || node.live.unit.is_some();
            if !model.nodes().any(|node| node.name == log.name() && is_observed(node)) {
                requests.extend(early_end_gap(log, covered, state.now));
            }
        }
    }
    requests.extend(logs.iter().zip(coverage).flat_map(|(log, covered)| rotation_gaps(log, covered)));
    requests.extend(discarded_history(logs, coverage));
    if state.verdict == Verdict::Unknown {
        requests.extend(unfinished_joins(model));
    }
    requests
}

/// Reports the period whose events were discarded although they may concern the data.
fn discarded_history(logs: &[Log], coverage: &[Coverage]) -> Option<MissingEvidence> {
    let end = coverage.iter().filter_map(|covered| covered.discarded_until).max_by_key(|end| end.at)?;
    Some(MissingEvidence {
        what: format!(
            "the history of the data before {}",
            ReportTimestamp::from(end.report_time(logs)?).format_date_time()
        ),
        why: "it was discarded to limit memory use; analyze that period with --until".to_owned(),
    })
}

/// Reports a log that begins after the fault although its server may already have been running.
fn late_start_gap(log: &Log, covered: &Coverage, fault_start: NaiveDateTime) -> Option<MissingEvidence> {
    let begins = covered.late_start?;
    (begins > fault_start + LATE_LOG_START).then(|| MissingEvidence {
        what: format!("the log of {} before {}", log.node_id(), ReportTimestamp::from(begins).format_date_time()),
        why: format!(
            "this log starts after the first event of the incident, at {}",
            ReportTimestamp::from(fault_start).format_date_time()
        ),
    })
}

/// Reports a log that stops without a shutdown while the logs of its peers continue, unless its server is known to run.
fn early_end_gap(log: &Log, covered: &Coverage, states: &[NodeStatus]) -> Option<MissingEvidence> {
    let (node, last_entry) = (log.node_id(), ReportTimestamp::from(covered.early_end?));
    let status = states.iter().find(|status| status.node == node)?;
    (status.alive.is_none() && status.state != OperationalState::Killed).then(|| MissingEvidence {
        what: format!(
            "the log of {node} after {} and the system journal from that host",
            last_entry.format_date_time()
        ),
        why: format!("the other nodes kept logging, so {node} may have died"),
    })
}

/// Reports rotation numbers that are missing between the lowest and the highest file given. At most eight are listed.
fn rotation_gaps(log: &Log, covered: &Coverage) -> Vec<MissingEvidence> {
    let missing = covered.missing_rotations.iter().copied();
    let missing =
        missing.map(|number| if number == 0 { "the current file".to_owned() } else { format!("number {number}") });
    let list: Vec<String> = missing.collect();
    if list.is_empty() {
        return Vec::new();
    }
    let why = "the rotated files have a gap, so events in that period are unknown".to_owned();
    vec![MissingEvidence { what: format!("the rotated log of {} ({})", log.node_id(), list.join(", ")), why }]
}

//! Reports problems with the set of inputs that could change the diagnosis: absent logs of cluster members, lines that
//! are out of order, and logs of another cluster.

use std::collections::BTreeSet;

use chrono::TimeDelta;
use galera_rca_document::node_id::NodeId;
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, MissingEvidence};
use galera_rca_model::cluster::arbitrator::is_arbitrator;
use galera_rca_model::cluster::coverage::Coverage;
use galera_rca_model::ids::ClusterId;
use galera_rca_model::log::{Log, LogFileStats};
use galera_rca_model::thresholds::LOG_REQUEST_MARGIN_MINUTES;

/// Returns the cluster members whose log is not among the inputs, except the arbitrator.
pub(crate) fn absent_members(logs: &[Log]) -> Vec<NodeId> {
    let mut names_with_log = BTreeSet::new();
    for log in logs {
        names_with_log.extend([log.name(), log.stem.as_str()]);
        names_with_log.extend(log.identity.own_name());
    }
    let members: BTreeSet<&str> = logs.iter().flat_map(|log| log.identity.member_names()).collect();
    let absent = members.difference(&names_with_log).filter(|name| !is_arbitrator(name, None));
    absent.copied().map(NodeId::new).collect()
}

/// Requests the logs of the [`absent_members`] for the time of the `first` diagnosis, whose lines mention `peers`.
pub(crate) fn missing_member_logs(logs: &[Log], first: &Diagnosis, peers: &[NodeId]) -> Vec<MissingEvidence> {
    let (mut absent, span) = (absent_members(logs), requested_period(first));
    // The first screen has space for one request, and a node that the diagnosis concerns is most likely to decide it.
    absent.sort_by_key(|node| (!first.node.contains(node), !peers.contains(node)));
    absent
        .into_iter()
        .map(|node| MissingEvidence {
            what: format!("the error log of {node}{span}"),
            why: format!("{node} was a cluster member, and a fault may appear only in its log"),
        })
        .collect()
}

/// Formats the period that a requested log should cover. The result is empty if the top diagnosis has no timestamps.
fn requested_period(first: &Diagnosis) -> String {
    match (
        first.first_seen.map(ReportTimestamp::truncated_to_second),
        first.last_seen.map(ReportTimestamp::truncated_to_second),
    ) {
        (Some(from), Some(to)) => {
            let margin = TimeDelta::minutes(LOG_REQUEST_MARGIN_MINUTES);
            format!(" from {} to {}", (from - margin).format("%Y-%m-%d %H:%M"), (to + margin).format("%Y-%m-%d %H:%M"))
        }
        _ => String::new(),
    }
}

/// Reports files whose lines are not in the order in which they were written, so that starts and ends of the server
/// cannot be paired.
pub(crate) fn misordered_logs(logs: &[Log]) -> Vec<MissingEvidence> {
    let describe = |file: &LogFileStats| {
        let why = if file.is_reversed() {
            "the newest line comes first, so the sequence of events is unknown; reverse the file with tac FILE > node.log"
        } else {
            "a server start follows lines with later timestamps; sort the lines by time (docker service logs --timestamps \
             SERVICE | sort), or pass one file per server"
        };
        let what = format!("the lines of {} in chronological order", printable(file.path.as_bytes()));
        MissingEvidence { what, why: why.to_owned() }
    };
    let files = logs.iter().flat_map(|log| &log.files);
    let mut problems: Vec<_> = files.filter(|file| file.is_reversed() || file.out_of_order).map(describe).collect();
    // Several servers may share a file.
    problems.dedup_by(|next, before| next.what == before.what);
    problems
}

/// Reports the lines that journald's rate limit dropped, as one entry for each log.
pub(crate) fn suppressed(logs: &[Log], coverage: &[Coverage]) -> Vec<MissingEvidence> {
    let mut missing = Vec::new();
    for &Coverage { log, suppressed_lines: total, last_suppression: latest, .. } in coverage {
        if total > 0 {
            let before = latest.map_or_else(String::new, |timestamp| {
                format!(" before {}", ReportTimestamp::from(timestamp).truncated_to_second())
            });
            missing.push(MissingEvidence {
                what: format!("another log of {}, such as a syslog file", logs[log].node_id()),
                why: format!("journald's rate limit suppressed {total} lines{before}"),
            });
        }
    }
    missing
}

/// Reports logs that belong to a different cluster than the majority of the logs and therefore say nothing about it.
pub(crate) fn foreign_cluster_logs(logs: &[Log]) -> Vec<MissingEvidence> {
    let cluster_name = |log: &Log| Some(printable(log.identity.cluster_names().last()?.value.as_bytes()));
    let describe = |name: Option<String>| match name {
        Some(name) => format!("cluster '{name}'"),
        None => "an unnamed cluster".to_owned(),
    };
    let main_cluster = describe(logs.iter().filter(|log| log.cluster == ClusterId::MAIN).find_map(cluster_name));
    let mut missing = Vec::new();
    for log in logs.iter().filter(|log| log.cluster != ClusterId::MAIN && log.is_member()) {
        let file = printable(log.files.first().map_or(&log.stem, |file| &file.path).as_bytes());
        let other = describe(cluster_name(log));
        missing.push(MissingEvidence {
            what: "logs from a single cluster".to_owned(),
            why: format!(
                "{file} is from a different cluster than most of the logs ({other}, not {main_cluster}), so it was analyzed separately"
            ),
        });
    }
    missing
}

//! Describes the logs in the parts of a document that do not depend on any finding: the inputs, the nodes, the latest
//! cluster outage, and the messages that are unexplained or harmless.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::printable::printable;
use galera_rca_document::{BenignCount, ClusterInfo, InputSummary, NodeInfo, UnexplainedSummary};
use galera_rca_log::block::file_line_number;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::{LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::time_zone::ReportZone;
use galera_rca_rules::placeholder::generic_title;
use galera_rca_rules::schema::Role;
use galera_rca_rules::table::{MatchId, RuleTable};
use galera_rca_text::prose::capitalized;

use galera_rca_model::versions;
use galera_rca_text::printable::sanitize;

/// Number of most recent UUIDs reported per node. A node can get a new UUID at each start.
const MAX_UUIDS_PER_NODE: usize = 5;

/// Returns whether any input has a line with a recognized log prefix or a line that matches a rule or event.
pub(crate) fn has_server_lines(logs: &[Log]) -> bool {
    logs.iter().flat_map(|log| &log.files).any(|file| file.prefixed_lines > 0 || file.hits > 0)
}

/// Describes the files of `logs`, sorted by name.
pub(crate) fn summarize_inputs(logs: &[Log]) -> Vec<InputSummary> {
    let mut inputs = Vec::new();
    for log in logs {
        for file in log.merged_files() {
            inputs.push(InputSummary {
                name: sanitize(&file.path),
                node: sanitize(log.name()),
                format: file.format.to_owned(),
                lines: file.lines,
                bytes: file.bytes,
                first_time: file.first_time.map(|time| log.report_time(time).into()),
                last_time: file.last_time.map(|time| log.report_time(time).into()),
                problems: file.problems.iter().map(|problem| sanitize(problem)).collect(),
            });
        }
    }
    inputs.sort_by(|left, right| left.name.cmp(&right.name));
    inputs
}

/// Describes the cluster and each node that has a log.
pub(crate) fn summarize_cluster(model: &ClusterModel<'_>) -> ClusterInfo {
    let logs = model.logs();
    let mut names: Vec<&str> = logs.iter().filter_map(|log| log.facts.get(LogFact::ClusterName)).collect();
    names.sort();
    names.dedup();
    // The backup program writes separate logs, so its version is looked up by node name.
    let backups: BTreeMap<&str, &str> =
        logs.iter().filter_map(|log| Some((log.name(), log.facts.get(LogFact::BackupVersion)?))).collect();
    let mut nodes: Vec<NodeInfo> = logs_with_ids(logs)
        .filter(|(_, log)| log.is_member())
        .map(|(id, log)| summarize_node(model, id, backups.get(log.name()).copied()))
        .collect();
    nodes.sort_by(|left, right| left.name.cmp(&right.name));
    let label = logs.first().and_then(|log| log.cluster_label.as_deref());
    let label = label.filter(|_| logs.iter().all(|log| log.cluster_label.as_deref() == label)).map(sanitize);
    ClusterInfo {
        label,
        name: (!names.is_empty()).then(|| sanitize(&names.join(", "))),
        mixed: versions::has_mixed_versions(logs),
        time_zone: logs.iter().find_map(|log| log.report_zone.as_ref()).map(|zone| match zone {
            ReportZone::Utc => "UTC".to_owned(),
            ReportZone::LocalTimeOf(node) => format!("the local time of {}", sanitize(node)),
        }),
        nodes,
    }
}

fn summarize_node(model: &ClusterModel<'_>, id: LogId, backup: Option<&str>) -> NodeInfo {
    let log = &model.logs()[id];
    let fact = |fact| log.facts.get(fact).map(sanitize);
    NodeInfo {
        name: log.node_id(),
        server_version: fact(LogFact::ServerVersion),
        provider_version: fact(LogFact::ProviderVersion),
        protocols: fact(LogFact::Protocols),
        backup_version: backup.map(sanitize),
        address: fact(LogFact::ListenAddress),
        starts: log.dropped_starts + log.processes.iter().filter(|process| process.start_seen).count(),
        last_ending: model.process_end(id, log.processes.len().saturating_sub(1)).0,
        host: log.files.iter().find_map(|file| file.host.as_deref().map(sanitize)),
        differs_from_host: log.differs_from_host(),
        uuids: recent_uuids(log),
    }
}

fn recent_uuids(log: &Log) -> Vec<String> {
    let uuids: Vec<&str> = log.identity.uuid_lifetimes(&log.clock).map(|run| run.uuid).collect();
    uuids[uuids.len().saturating_sub(MAX_UUIDS_PER_NODE)..].iter().map(|uuid| sanitize(uuid)).collect()
}

/// Collects the messages that no rule matched, sorted by level and then by descending count. Those that were last
/// logged before `since` are left out.
pub(crate) fn collect_unexplained(logs: &[Log], since: Option<NaiveDateTime>) -> Vec<UnexplainedSummary> {
    let mut messages = Vec::new();
    for log in logs {
        for (level, template, group) in log.unexplained.groups() {
            if group.last_time.is_some_and(|time| Some(log.report_time(time).time) < since) {
                continue;
            }
            messages.push(UnexplainedSummary {
                level,
                template: sanitize(template),
                count: group.count,
                node: log.node_id(),
                input: log.files.get(group.first.file).map_or_else(String::new, |file| sanitize(&file.path)),
                line: file_line_number(group.first.line),
                time: group.first.time.map(|time| log.report_time(time).into()),
                text: printable(&group.text),
            });
        }
    }

    messages.sort_by(|left, right| {
        let by_position = || (&left.input, left.line).cmp(&(&right.input, right.line));
        left.level.cmp(&right.level).then(right.count.cmp(&left.count)).then_with(by_position)
    });
    messages
}

/// Counts the hits of each benign rule across all logs.
pub(crate) fn count_benign(table: &RuleTable, logs: &[Log]) -> Vec<BenignCount> {
    let mut counts: BTreeMap<MatchId, u64> = BTreeMap::new();
    for log in logs {
        for (&subject, &count) in &log.count_only_hits {
            *counts.entry(subject).or_default() += count;
        }
    }
    counts
        .into_iter()
        .filter_map(|(subject, count)| {
            let rule = &table.rule(subject).filter(|rule| rule.rule.role == Role::Benign)?.rule;
            let (title, meaning) = (generic_title(&rule.title), capitalized(&generic_title(&rule.diagnosis.cause)));
            Some(BenignCount { rule: rule.id.clone(), title, meaning, count })
        })
        .collect()
}

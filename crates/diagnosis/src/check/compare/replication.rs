//! Checks what determines where changes happen: replication settings, scheduled events and asynchronous replication.

use std::collections::BTreeMap;

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_model::identity::id::host_of;
use galera_rca_node::catalog::Fact;
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_rules::tables::SettingEffect;

use super::collection::Changes;
use super::observation::{Blame, Citation, Gap, Node, Observation, Reading, describe_values, object_names, objects};
use super::sql::{client_command, identifier, qualified};
use crate::check::setting_differences::{self, NodeSettings};
use galera_rca_readiness::CitedFileLine;

/// Finds the nodes that do not replicate their writes, or are outside the primary component.
pub(super) fn find_unreplicated_nodes(reading: &mut Reading<'_>) {
    for node in reading.nodes.iter().filter(|node| !node.catalog.is_replicating()) {
        let (rule, variable, command) = if node.catalog.is_wsrep_on() {
            ("compare-node-outside-cluster", "wsrep_cluster_status", None)
        } else {
            ("compare-replication-off", "wsrep_on", Some(client_command("SET GLOBAL wsrep_on=ON")))
        };
        let detail = format!("{variable} is {}", node.catalog.value(variable));
        let evidence = vec![node.cite(node.catalog.variable(variable), detail.clone())];
        let (object, blame) = (node.name.clone(), Blame::each([node]));
        reading.observations.push(Observation {
            rule,
            object,
            detail,
            blame,
            evidence,
            command,
            ..Observation::default()
        });
    }
}

/// The rule for members whose data has never been compared. Only a comparison of rows can clear it.
pub(super) const NO_HISTORY_RULE: &str = "compare-cluster-without-history";

/// Finds the members of a cluster with the all-zero state UUID, which they formed without a state transfer.
pub(super) fn find_members_without_history(reading: &mut Reading<'_>) {
    let variable = "wsrep_cluster_state_uuid";
    let has_no_history =
        |node: &&Node<'_>| node.catalog.is_replicating() && node.catalog.value(variable) == NIL_STATE_UUID;
    let nodes: Vec<&Node<'_>> = reading.nodes.iter().filter(has_no_history).collect();
    if nodes.is_empty() {
        return;
    }
    let detail = format!("{variable} is {NIL_STATE_UUID}");
    let evidence = nodes.iter().map(|node| node.cite(node.catalog.variable(variable), detail.clone())).collect();
    let (rule, object, blame) = (NO_HISTORY_RULE, variable.to_owned(), Blame::each(nodes));
    reading.observations.push(Observation { rule, object, detail, blame, evidence, ..Observation::default() });
}

/// Compares the settings, and finds those that are harmful on any node. A variable that some release lacks is skipped.
pub(super) fn compare_settings(reading: &mut Reading<'_>) {
    let nodes = reading.nodes_for("settings", &["variables"], &[]);
    let option_files = &reading.options.option_files;
    let node_settings = nodes.iter().map(|node| NodeSettings {
        name: &node.name,
        files: option_files.get(&node.catalog.input).filter(|files| files.is_galera_enabled()),
        running: Some(node.catalog),
    });

    for difference in setting_differences::compare(&Vec::from_iter(node_settings)) {
        let rule = match difference.spec {
            None => "compare-other-settings-differ",
            Some(_) if difference.is_harmful() => "compare-setting-harmful",
            Some(_) => "compare-settings-differ",
        };
        let is_filter = difference.effect().is_some_and(SettingEffect::keeps_rows_local);
        let consequence = difference.spec.map(|spec| format!(". {}", spec.consequence.trim_end_matches('.')));
        let detail =
            format!("{} is {}{}", difference.name, difference.describe_values(), consequence.unwrap_or_default());

        let wrong = difference.wrong_nodes();
        let (mut evidence, mut names) = (Vec::new(), Vec::new());
        for value in &difference.values {
            let Some(CitedFileLine { input, line, text }) = value.line().cloned() else { continue };
            evidence.push(Citation { node: value.node.clone(), input, line, text });
            names.extend(value.text.split(',').filter(|_| is_filter).map(|name| (NameKind::Schema, name.to_owned())));
        }

        let blame = Blame::each(nodes.iter().filter(|node| wrong.contains(&node.name.as_str())));
        let (object, state) = (difference.name.clone(), detail.clone());
        reading.observations.push(Observation {
            rule,
            object,
            state,
            detail,
            blame,
            evidence,
            names,
            ..Observation::default()
        });
    }
}

/// Checks that each event runs on exactly one node. Only `is_whole_cluster` can prove that an event runs on none.
pub(super) fn check_events(reading: &mut Reading<'_>, is_whole_cluster: bool) {
    let nodes: Vec<Node<'_>> =
        reading.nodes.iter().filter(|node| node.catalog.check_access(&["events"], &[]).is_ok()).cloned().collect();
    let check = EventCheck {
        nodes: &nodes,
        scheduler: nodes.iter().find(|node| node.catalog.is_on("event_scheduler")),
        is_replica: nodes.iter().any(|node| node.catalog.of_kind("channel").next().is_some()),
        is_whole_cluster: is_whole_cluster && nodes.len() == reading.nodes.len(),
    };

    for ((schema, name), facts) in objects(&nodes, &["event status"]) {
        let facts: Option<Vec<&Fact>> = facts.iter().map(|facts| facts.first().copied()).collect();
        let Some(facts) = facts else { continue };
        reading.observations.extend(check.observation(schema, name, &facts));
    }
}

/// What the checks of all events share.
struct EventCheck<'a> {
    /// The nodes whose events could be read.
    nodes: &'a [Node<'a>],
    /// The first node whose event scheduler is on.
    scheduler: Option<&'a Node<'a>>,
    /// Whether a node replicates from an asynchronous source.
    is_replica: bool,
    /// Whether `nodes` are all nodes of the cluster.
    is_whole_cluster: bool,
}

impl EventCheck<'_> {
    /// Reports an event that runs on several nodes or on none. `facts` has its status on each node.
    fn observation(&self, schema: &str, name: &str, facts: &[&Fact]) -> Option<Observation> {
        // The part is the definer, and the value is the status and the server_id of the creator.
        let (user, host) = facts.first()?.part.rsplit_once('@').unwrap_or_default();
        let (statuses, creators): (Vec<&str>, Vec<&str>) =
            facts.iter().map(|fact| fact.value.split_once(' ').unwrap_or_default()).unzip();
        let (rule, blame) = self.find_fault(&statuses, creators.first()?)?;

        let object = format!("{schema}.{name}");
        let mut evidence = Vec::new();
        for ((node, fact), status) in self.nodes.iter().zip(facts).zip(&statuses) {
            let scheduler = node.catalog.value("event_scheduler");
            evidence.push(node.cite(Some(*fact), format!("{object}: {status}, event_scheduler = {scheduler}")));
        }

        let mut names = object_names(schema, name);
        names.extend([(NameKind::User, user.to_owned()), (NameKind::Host, host.to_owned())]);

        let detail = describe_values(self.nodes, &statuses);
        Some(Observation {
            rule,
            object,
            state: detail.clone(),
            varies_with: Some(Changes::Ddl),
            detail,
            blame,
            evidence,
            command: enable_event(schema, name, user, host),
            names,
            ..Observation::default()
        })
    }

    /// Returns the rule that the `statuses` of an event violate, and the blame. `creator` is a `server_id`.
    fn find_fault(&self, statuses: &[&str], creator: &str) -> Option<(&'static str, Blame)> {
        let nodes = self.nodes;
        let enabled: Vec<&Node<'_>> =
            nodes.iter().zip(statuses).filter(|(_, status)| **status == "ENABLED").map(|(node, _)| node).collect();
        let can_run = |node: &&Node<'_>| self.scheduler.is_none() || node.catalog.is_on("event_scheduler");
        let running = enabled.iter().copied().find(can_run);
        // The events of an asynchronous source run there, and are disabled on its replicas.
        let is_from_source = self.is_replica && nodes.iter().all(|node| node.catalog.value("server_id") != creator);

        let (rule, blame) = match enabled.len() {
            2.. => ("compare-event-runs-twice", Blame::each(enabled.iter().copied())),
            _ if running.is_some() || statuses.contains(&"DISABLED") || is_from_source => return None,
            _ if self.is_whole_cluster => ("compare-event-runs-nowhere", Blame::each(nodes)),
            _ => return None,
        };

        let runner = running.or(self.scheduler).or(nodes.first())?;
        Some((rule, Blame { run_on: vec![runner.name.clone()], ..blame }))
    }
}

/// Returns the command that enables an event whose definer is `user@host`.
fn enable_event(schema: &str, name: &str, user: &str, host: &str) -> Option<String> {
    // Without the clause, ALTER EVENT makes the current user the definer.
    let definer = format!("{}@{}", identifier(user)?, identifier(host)?);
    Some(client_command(&format!("ALTER DEFINER={definer} EVENT {} ENABLE", qualified(schema, name)?)))
}

/// Checks the connections through which nodes replicate from other servers.
pub(super) fn check_channels(reading: &mut Reading<'_>) {
    let nodes = reading.nodes_for("replication channels", &["channels", "positions"], &[]);
    // The name is the connection name, the part is the source, and the value lists columns of SHOW SLAVE STATUS.
    let mut sources: BTreeMap<&str, Vec<(&Node<'_>, &Fact)>> = BTreeMap::new();
    for node in &nodes {
        for fact in node.catalog.of_kind("channel") {
            sources.entry(&fact.part).or_default().push((node, fact));
        }
    }

    let is_running = |fact: &Fact| fact.value.contains("Slave_IO_Running=Yes, Slave_SQL_Running=Yes");
    for (source, channels) in sources {
        let running: Vec<&Node<'_>> =
            channels.iter().filter(|(_, fact)| is_running(fact)).map(|(node, _)| *node).collect();
        for (node, fact) in channels.iter().filter(|(_, fact)| running.is_empty() || is_running(fact)) {
            let Some(rule) = channel_rule(node, fact, running.len()) else { continue };

            // Starting every stopped copy of a channel would apply its changes several times.
            let can_start = rule == "compare-replica-stopped" && channels.len() == 1;
            let is_word = fact.name.chars().all(|character| character.is_alphanumeric() || "_-.".contains(character));
            reading.observations.push(Observation {
                rule,
                object: source.to_owned(),
                detail: fact.value.clone(),
                blame: if running.len() > 1 { Blame::each(running.iter().copied()) } else { Blame::each([*node]) },
                evidence: vec![node.cite(Some(fact), format!("replica of {source}: {}", fact.value))],
                command: (can_start && is_word).then(|| client_command(&format!("START SLAVE \"{}\"", fact.name))),
                names: vec![(NameKind::Host, host_of(source).to_owned()), (NameKind::Host, fact.name.clone())],
                ..Observation::default()
            });
        }
    }
}

/// Returns the rule that a `channel` of `node` violates, given the number of running channels with the same source.
fn channel_rule(node: &Node<'_>, channel: &Fact, running_count: usize) -> Option<&'static str> {
    let uses_gtid = !channel.value.contains("Using_Gtid=No");
    let has_position = !uses_gtid || !node.catalog.value("gtid_slave_pos").is_empty();
    match running_count {
        0 if has_position => Some("compare-replica-stopped"),
        0 => Some("compare-replica-without-position"),
        1 if uses_gtid && !node.catalog.is_on("wsrep_gtid_mode") => Some("compare-replica-position-at-risk"),
        1 => None,
        _ => Some("compare-replica-duplicated"),
    }
}

/// Compares `gtid_binlog_pos` between the members that have a binary log. The positions are comparable only if all were
/// read at one seqno.
pub(super) fn compare_gtid_positions(reading: &mut Reading<'_>) {
    let has_binlog = |node: &&Node<'_>| node.catalog.is_on("log_bin") && node.catalog.is_replicating();
    let nodes: Vec<Node<'_>> = reading.nodes.iter().filter(has_binlog).cloned().collect();
    if nodes.len() < 2 {
        return;
    }

    let seqno = nodes[0].catalog.gtid_seqno();
    if seqno.is_none() || nodes.iter().any(|node| node.catalog.gtid_seqno() != seqno) {
        let gap = Gap::new("GTID positions", "the nodes were never at the same seqno, because the cluster is busy");
        return reading.gaps.push(Gap { is_essential: false, ..gap });
    }
    reading.topics.push("GTID positions");

    let positions = Vec::from_iter(nodes.iter().map(shared_gtid_position));
    // A node that has logged nothing since its SST has no position yet.
    let (nodes, positions): (Vec<Node<'_>>, Vec<String>) =
        nodes.into_iter().zip(positions).filter(|(_, position)| !position.is_empty()).unzip();
    let Some((blame, _)) = reading.vote(&nodes, &positions, |_| true) else { return };

    let cite = |node: &Node<'_>| {
        let text = format!("gtid_binlog_pos = {}", node.catalog.value("gtid_binlog_pos"));
        node.cite(node.catalog.variable("gtid_binlog_pos"), text)
    };
    reading.observations.push(Observation {
        rule: "compare-gtid-positions-differ",
        detail: describe_values(&nodes, &positions),
        evidence: nodes.iter().map(cite).collect(),
        blame,
        ..Observation::default()
    });
}

/// Returns the part of `gtid_binlog_pos` that must be equal on all members.
fn shared_gtid_position(node: &Node<'_>) -> String {
    // In GTID mode, each node may have a domain of its own for local writes.
    let cluster_domain = format!("{}-", node.catalog.value("wsrep_gtid_domain_id"));
    let is_shared = |gtid: &&str| !node.catalog.is_on("wsrep_gtid_mode") || gtid.starts_with(&cluster_domain);
    let gtids: Vec<&str> = node.catalog.value("gtid_binlog_pos").split(',').filter(is_shared).collect();
    gtids.join(",")
}

//! Looks up everything that the logs record about a node name, UUID or address.
//!
//! Takes the cluster model and a query, and returns a [`WhoisResult`] without performing IO. Names, UUIDs and addresses
//! change over time, so each fact carries its time span and the log line that shows it.
//!
//! The query may be an address, but from there the lookup only follows names and UUIDs, because an address can have
//! belonged to several nodes.

mod lookup;
pub mod print;

use galera_rca_diagnosis::write::history::{log_position, node_name};
use galera_rca_document::history::LogPosition;
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::keyword_enum;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::identity::past_values::IdentityFact;
use galera_rca_model::ids::LogId;
use galera_rca_model::log::Log;
use galera_rca_model::process::LinePosition;
use lookup::{MatchedNode, WhoisQuery, find_nodes};
use schemars::JsonSchema;
use serde::Serialize;

/// The identifier and version of the JSON format of [`WhoisResult`].
pub const SCHEMA: &str = "galera-rca/whois/1";

/// The result of the `whois` command.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct WhoisResult {
    pub schema: &'static str,
    /// The name, UUID or address that was looked up.
    pub asked: String,
    /// The matching nodes, ordered by name. Empty if nothing matches.
    pub nodes: Vec<NodeProfile>,
    /// The node names that appear in the logs. Only filled if nothing matches.
    pub known_names: Vec<String>,
}

/// Everything that the logs record about one node.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct NodeProfile {
    /// The node's name, unless no log contains it.
    pub name: Option<String>,
    /// The paths of the node's own log files, as they were passed in.
    pub logs: Vec<String>,
    /// The host, pod or container, according to the envelope of the node's log.
    pub host: Option<String>,
    /// Names, UUIDs, addresses, cluster names and server processes, in that order. Facts of the same kind are in
    /// chronological order.
    pub facts: Vec<FactRow>,
}

keyword_enum! {
    /// The kind of a fact. Facts are listed in this order.
    pub enum FactKind {
        Name,
        Uuid,
        Address,
        Cluster,
        Process,
    }
}

/// One fact about a node, with the log line that shows it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct FactRow {
    /// `name`, `uuid`, `address`, `cluster` or `process`.
    pub what: FactKind,
    pub value: String,
    /// The time of the first line that states the fact, on the clock common to all logs.
    pub from: Option<ReportTimestamp>,
    /// The time of the last line that states the fact.
    pub to: Option<ReportTimestamp>,
    /// The node whose log contains the line.
    pub logged_by: String,
    pub input: String,
    pub line: u64,
    /// The time as it appears in that log.
    pub printed: Option<ReportTimestamp>,
    pub text: String,
}

/// Looks up a node name, UUID or address in all logs.
pub fn whois(model: &ClusterModel<'_>, query: &str) -> WhoisResult {
    let logs = model.logs();
    let mut nodes: Vec<NodeProfile> =
        find_nodes(logs, &WhoisQuery::new(query)).iter().map(|node| build_profile(model, node)).collect();
    nodes.sort_by(|left, right| (&left.name, &left.facts).cmp(&(&right.name, &right.facts)));
    let mut known_names: Vec<String> = Vec::new();
    if nodes.is_empty() {
        let own_names = logs.iter().filter(|log| log.identity.own_name().is_some()).map(node_name);
        let members = logs.iter().flat_map(|log| log.identity.member_names()).map(escape);
        known_names = own_names.chain(members).collect();
        known_names.sort();
        known_names.dedup();
    }
    WhoisResult { schema: SCHEMA, asked: escape(query), nodes, known_names }
}

fn escape(text: &str) -> String {
    printable(text.as_bytes())
}

fn build_profile(model: &ClusterModel<'_>, node: &MatchedNode<'_>) -> NodeProfile {
    let logs = model.logs();
    let mut facts = Vec::new();
    for log in logs.iter().filter(|log| log.cluster == node.cluster) {
        add_names_and_ids(log, node, &mut facts);
        add_addresses(log, node, &mut facts);
    }
    for &log_index in &node.logs {
        add_own_facts(model, LogId::new(log_index), &mut facts);
    }
    facts.sort_by(|left, right| fact_sort_key(left).cmp(&fact_sort_key(right)));
    facts.dedup_by(|later, first| merge_if_same(first, later));
    facts.sort_by(|left, right| (left.what, &left.from).cmp(&(right.what, &right.from)));
    let mut files: Vec<String> = Vec::new();
    let mut host = None;
    for &log_index in &node.logs {
        let log = &logs[log_index];
        for file in log.merged_files() {
            files.push(escape(&file.path));
        }
        if host.is_none() {
            host = log.files.iter().find_map(|file| file.host.as_deref());
        }
    }
    files.sort();
    NodeProfile { name: node.name.as_deref().map(escape), logs: files, host: host.map(escape), facts }
}

/// Returns a key that sorts equal facts next to each other, the earliest first.
fn fact_sort_key(row: &FactRow) -> impl Ord + use<'_> {
    let process = (row.what == FactKind::Process).then_some((&row.from, row.line));
    (row.what, process, &row.value, &row.from, &row.input, row.line)
}

/// Returns whether `later` repeats the fact in `first`, and if so extends the time span of `first`. Server processes
/// are never merged.
fn merge_if_same(first: &mut FactRow, later: &FactRow) -> bool {
    let same = first.what == later.what && first.value == later.value && first.what != FactKind::Process;
    if same {
        first.to = first.to.take().max(later.to);
    }
    same
}

fn fact_row(log: &Log, kind: FactKind, value: String, fact: &IdentityFact) -> FactRow {
    let LogPosition { input, line, time, at } = log_position(log, fact.first_line.position);
    FactRow {
        what: kind,
        value,
        from: at,
        to: fact.last_seen_at(&log.clock).map(ReportTimestamp::from),
        logged_by: node_name(log),
        input,
        line,
        printed: time,
        text: printable(fact.first_line.text.trim_ascii()),
    }
}

fn add_names_and_ids(log: &Log, node: &MatchedNode<'_>, rows: &mut Vec<FactRow>) {
    for (uuid, fact) in log.identity.names.iter() {
        if node.has_id(uuid) {
            rows.push(fact_row(log, FactKind::Uuid, escape(uuid), fact));
            rows.push(fact_row(log, FactKind::Name, escape(&fact.value), fact));
        }
    }
}

fn add_addresses(log: &Log, node: &MatchedNode<'_>, rows: &mut Vec<FactRow>) {
    for (host, fact) in log.identity.peers.iter() {
        if node.has_id(&fact.value) {
            rows.push(fact_row(log, FactKind::Address, escape(host), fact));
            // If no view logged the full UUID, the short id is all that is known of the process.
            if !node.ids.iter().any(|id| id.len() > fact.value.len()) {
                rows.push(fact_row(log, FactKind::Uuid, escape(&fact.value), fact));
            }
        }
    }
}

/// Adds the facts that a node's own log records about it.
fn add_own_facts(model: &ClusterModel<'_>, id: LogId, rows: &mut Vec<FactRow>) {
    let log = &model.logs()[id];
    let identity = &log.identity;
    rows.extend(identity.own_names().map(|fact| fact_row(log, FactKind::Name, escape(&fact.value), fact)));
    let full = identity.own_ids().filter(|fact| fact.value.len() == UUID_LEN);
    rows.extend(full.map(|fact| fact_row(log, FactKind::Uuid, escape(&fact.value), fact)));
    for (usage, fact) in identity.addresses.iter() {
        rows.push(fact_row(log, FactKind::Address, escape(&format!("{} ({usage})", fact.value)), fact));
    }
    rows.extend(identity.cluster_names().map(|fact| fact_row(log, FactKind::Cluster, escape(&fact.value), fact)));
    for (index, process) in log.processes.iter().enumerate().filter(|(_, run)| run.start_seen || run.synced) {
        let (ending, ended) = model.process_end(id, index);
        let version = process.version.as_deref().map_or_else(String::new, |version| format!(" {version}"));
        let Some(start) = process.started.or(process.synced_at) else { continue };
        let value = escape(&format!("server{version}, final state: {ending}"));
        rows.push(process_row(log, value, start, ended));
    }
}

/// Length of a full UUID, as opposed to Galera's short id.
const UUID_LEN: usize = 36;

fn process_row(log: &Log, value: String, start: LinePosition, end: Option<LinePosition>) -> FactRow {
    let LogPosition { input, line, time, at } = log_position(log, start);
    FactRow {
        what: FactKind::Process,
        value,
        from: at,
        to: end.and_then(|end| log.cluster_time(end.time)).map(ReportTimestamp::from),
        logged_by: node_name(log),
        input,
        line,
        printed: time,
        text: String::new(),
    }
}

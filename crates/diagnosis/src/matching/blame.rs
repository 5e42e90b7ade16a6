//! Determines the node at fault for a rule match: the node that logged the line, or a peer identified by the evidence.

use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::correlate::resolve::name_of_host;
use galera_rca_model::identity::id::host_of;
use galera_rca_model::ids::LogId;
use galera_rca_model::log::Log;
use galera_rca_rules::schema::{Blame, CaptureType};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;

use super::rule_match::RuleMatch;
use galera_rca_model::transfer_peers::TransferPeers;

/// The node at fault, as far as the logs identify it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BlamedNode {
    /// The nodes, or `None` if they are unknown. Usually there is one.
    pub nodes: Option<NodeList>,
    /// The node's log. `None` if that log is not among the inputs or several logs are at fault.
    pub log: Option<LogId>,
    /// The unescaped names under which the model knows the `nodes`.
    names: Vec<String>,
}

impl BlamedNode {
    fn new(names: &[&str], log: Option<LogId>) -> Self {
        let nodes = Some(names.iter().copied().map(NodeId::new).collect());
        Self { nodes, log, names: names.iter().copied().map(str::to_owned).collect() }
    }

    fn named(model: &ClusterModel<'_>, name: &str) -> Self {
        Self::new(&[name], model.names().first_log(name))
    }

    /// Returns whether the logs identify any node.
    pub(crate) fn is_known(&self) -> bool {
        self.nodes.is_some()
    }

    /// Iterates over the unescaped names under which the model knows the nodes.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str)
    }

    /// Returns whether the node that the model calls `name` is at fault.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.names().any(|own| own == name)
    }

    /// Returns the model's name of the only node at fault, or `None` if there are several or none.
    pub(crate) fn single_name(&self) -> Option<&str> {
        self.names().next().filter(|_| self.names.len() == 1)
    }

    /// Returns the unescaped names joined by commas, or `None` if the nodes are unknown.
    pub(crate) fn joined_names(&self) -> Option<String> {
        self.is_known().then(|| self.names.join(", "))
    }
}

/// Returns the node at fault for a rule match. This is the node that logged it, unless the rule blames another one.
pub(crate) fn node_at_fault(model: &ClusterModel<'_>, table: &RuleTable, rule_match: &RuleMatch) -> BlamedNode {
    let logs = model.logs();
    let observer = BlamedNode::new(&[logs[rule_match.log].name()], Some(rule_match.log));
    match table.rule(rule_match.rule).map(|compiled| compiled.rule.blame).unwrap_or_default() {
        Blame::Own => observer,
        Blame::Peer => peer_at_fault(model, table, rule_match),
        Blame::Joiner => {
            let joiner =
                rule_match.burst(model).and_then(|burst| TransferPeers::at_burst(&logs[rule_match.log], burst).joiner);
            joiner.map_or(observer, |name| BlamedNode::named(model, name))
        }
    }
}

/// Identifies the peer at fault as the member that the line reports as lost, else from the rule's conditions, else from
/// the captures of the line, else as the other side of a state transfer, else as the member that was lost next, else
/// as the only member that is missing.
fn peer_at_fault(model: &ClusterModel<'_>, table: &RuleTable, rule_match: &RuleMatch) -> BlamedNode {
    let captured = captured_peer(model, table, rule_match);
    let lost = rule_match.span(model).map(|span| model.members_lost_after(span.first)).unwrap_or_default();
    if let Some(name) = captured.as_deref().filter(|name| lost.contains(name)) {
        return BlamedNode::named(model, name);
    }

    let logs = model.logs();
    let mut names: Vec<&str> = rule_match.blamed_logs.iter().map(|&log| logs[log].name()).collect();
    names.sort();
    names.dedup();

    // Other joiners may have failed at about the same time, for reasons of their own.
    let is_transfer = table.rule(rule_match.rule).is_some_and(|compiled| compiled.rule.transfer);
    let has_one_subject =
        rule_match.burst(model).is_some_and(|burst| burst.hits().all(|hit| hit.captures() == burst.first.captures()));
    if let Some(name) = captured.as_deref().filter(|name| is_transfer && has_one_subject && names.contains(name)) {
        return BlamedNode::named(model, name);
    }
    if !names.is_empty() {
        let log = if rule_match.blamed_logs.len() == 1 { rule_match.blamed_logs.first().copied() } else { None };
        return BlamedNode::new(&names, log);
    }

    let name = captured
        .or_else(|| transfer_counterpart(table, model, rule_match))
        .or_else(|| peer_by_membership(model, table, rule_match, &lost));
    name.map(|name| BlamedNode::named(model, &name)).unwrap_or_default()
}

/// Returns the only member that can be the peer at fault. `lost` are the members that were lost next after the match.
fn peer_by_membership(
    model: &ClusterModel<'_>,
    table: &RuleTable,
    rule_match: &RuleMatch,
    lost: &[&str],
) -> Option<String> {
    let only_lost = lost.first().filter(|_| lost.len() == 1).map(|name| (*name).to_owned());
    let only_absent = || Some(model.only_absent_member(rule_match.span(model)?.first)?.to_owned());
    // The rule would have named any peer with a log by its own line.
    let only_unlogged = || {
        table.rule(rule_match.rule).filter(|compiled| compiled.evidence.iter().any(|condition| condition.names))?;
        Some(model.only_unlogged_peer(rule_match.span(model)?.first, rule_match.burst(model)?.count)?.to_owned())
    };

    // Members that are connected make no handshakes, so a refused one is not that of a member that is lost afterward.
    match table.rule(rule_match.rule).map(|compiled| &compiled.rule) {
        Some(rule) if rule.known_tags().any(|tag| tag == Tag::Tls) => {
            only_absent().or_else(only_unlogged).or(only_lost)
        }
        Some(rule) if rule.fails.is_some() => only_absent().or_else(only_unlogged),
        _ => only_lost.or_else(only_absent),
    }
}

/// Returns the other side of the state transfer that the logging node took part in. Applies to SST and IST rules only.
fn transfer_counterpart(table: &RuleTable, model: &ClusterModel<'_>, rule_match: &RuleMatch) -> Option<String> {
    table.rule(rule_match.rule).filter(|compiled| compiled.rule.transfer)?;
    let log = &model.logs()[rule_match.log];
    TransferPeers::at_burst(log, rule_match.burst(model)?).counterpart(log.name()).map(str::to_owned)
}

/// Returns the name of the peer that the matched lines identify by node name, UUID or address.
pub(crate) fn captured_peer(model: &ClusterModel<'_>, table: &RuleTable, rule_match: &RuleMatch) -> Option<String> {
    let logs = model.logs();
    let log = &logs[rule_match.log];
    let types = &table.rule(rule_match.rule)?.rule.captures;
    let burst = rule_match.burst(model)?;

    // A message that every member logs may name the logging node itself, so that node is not excluded here.
    let node_capture =
        burst.first.captures().iter().find(|(name, _)| types.get(name.as_str()) == Some(&CaptureType::Node));
    if let Some((_, member)) = node_capture {
        return name_of_member(logs, log, member);
    }

    for (name, value) in burst.hits().flat_map(|hit| hit.captures()) {
        let peer = match (types.get(name.as_str()), name.as_str()) {
            (Some(CaptureType::Node), _) => Some(value.to_string()),
            (Some(CaptureType::Uuid), _) | (None, "peer") => model.name_of_id(log, value).map(str::to_owned),
            (Some(CaptureType::Address | CaptureType::Host), _) | (None, "address") => {
                name_of_host(model.names(), logs, rule_match.log, host_of(value), burst.first.instant())
            }
            _ => None,
        };
        if peer.as_deref().is_some_and(|peer| peer != log.name()) {
            return peer;
        }
    }
    None
}

/// Returns the name of the node that a line in `log` calls `member`, or `None` if that is ambiguous.
fn name_of_member(logs: &[Log], log: &Log, member: &str) -> Option<String> {
    if !log.belongs_to(member) {
        return Some(member.to_owned());
    }

    // A wsrep_node_name that several members share identifies none of them.
    let is_namesake =
        |other: &Log| other.cluster == log.cluster && other.name() != log.name() && other.belongs_to(member);
    (!logs.iter().any(is_namesake)).then(|| log.name().to_owned())
}

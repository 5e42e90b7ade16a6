//! Reports the decisions about each rule as `tracing` events, which `--verbose` and `--debug` print.
//!
//! Events name rules, files, nodes and line numbers. They must not contain log text or captured values, because they are
//! not redacted. Nothing is formatted unless a subscriber has enabled the level.

use std::fmt;

use galera_rca_log::block::file_line_number;
use galera_rca_model::burst::Burst;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::log::Log;
use galera_rca_rules::schema::{Condition, NodeRelation, TimeRelation};
use galera_rca_rules::table::{CompiledExplains, CompiledRule, RuleTable};
use tracing::{Level, debug, info};

use super::rule_match::{RuleMatch, RuleMatchId};

/// A rule and a burst of its matching lines, displayed as `RULE at FILE:LINE`.
pub(crate) struct RuleTrace<'a> {
    pub compiled: &'a CompiledRule,
    pub log: &'a Log,
    pub burst: &'a Burst,
}

impl<'a> RuleTrace<'a> {
    fn from_match(table: &'a RuleTable, model: &'a ClusterModel<'_>, rule_match: &RuleMatch) -> Option<Self> {
        Some(Self {
            compiled: table.rule(rule_match.rule)?,
            log: &model.logs()[rule_match.log],
            burst: rule_match.burst(model)?,
        })
    }

    /// Reports that the burst became a rule match with this confidence.
    pub(crate) fn matched(&self, confidence: f64) {
        info!("rule {self} matched in the log of {} with confidence {confidence:.2}", self.log.name());
    }

    /// Reports that the burst has too few lines for the rule's `threshold`.
    pub(crate) fn below_threshold(&self) {
        if let Some((count, seconds)) = self.compiled.threshold {
            debug!("rule {self} rejected: the threshold of {count} lines within {seconds} s was not reached");
        }
    }

    /// Reports that the burst is shorter than the rule's `lasting`. `seconds` is `None` if it has no timestamps.
    pub(crate) fn too_short(&self, seconds: Option<i64>) {
        let minimum = self.compiled.lasting.unwrap_or_default();
        match seconds {
            Some(seconds) => debug!("rule {self} rejected: the duration is {seconds} s, but {minimum} s are required"),
            None => debug!("rule {self} rejected: the duration is unknown, but {minimum} s are required"),
        }
    }

    /// Reports that the rule's `require` condition with this index is not met.
    pub(crate) fn requirement_failed(&self, index: usize) {
        if let Some(condition) = self.compiled.rule.require.get(index) {
            debug!("rule {self} rejected: required condition {} is not met: {}", index + 1, describe(condition));
        }
    }

    /// Reports that the state of the cluster is not the one that the rule's `cluster_running` asks for.
    pub(crate) fn cluster_mismatch(&self, must_run: bool) {
        let reason = if must_run { "no other node was in service" } else { "another member was running" };
        debug!("rule {self} rejected: {reason} at that time");
    }

    /// Reports that the state of the other nodes is not the one that the rule's `peers_down` asks for.
    pub(crate) fn peers_mismatch(&self, must_be_down: bool) {
        let verb = if must_be_down { "do not show" } else { "show" };
        debug!("rule {self} rejected: the logs {verb} that all other nodes were down at that time");
    }

    /// Reports that the state of the server is not the one that the rule's `waiting` asks for.
    pub(crate) fn wait_mismatch(&self, must_wait: bool) {
        let verb = if must_wait { "do not show" } else { "show" };
        debug!("rule {self} rejected: the logs {verb} that the server was waiting for a primary component or a donor");
    }

    /// Reports that the versions in the logs are not among the rule's `releases`.
    pub(crate) fn release_mismatch(&self) {
        debug!("rule {self} rejected: the logs do not show a release that the rule applies to");
    }

    /// Reports that the rule's `evidence` condition with this index changed the confidence.
    pub(crate) fn evidence_applied(&self, index: usize, before: f64, after: f64) {
        if let Some(condition) = self.compiled.rule.evidence.get(index) {
            debug!(
                "rule {self}: evidence {} changed the confidence from {before:.2} to {after:.2}: {}",
                index + 1,
                describe(condition)
            );
        }
    }
}

impl fmt::Display for RuleTrace<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hit = &self.burst.first;
        let path = self.log.files.get(hit.file).map_or("", |file| &file.path);
        write!(formatter, "{} at {path}:{}", self.compiled.rule.id, file_line_number(hit.line))
    }
}

/// Reports that `cause` became the direct cause of `effect` through one of its rule's `explains` entries.
/// `replaces_other` means that `effect` already had a weaker explanation.
pub(crate) fn explained(
    table: &RuleTable,
    model: &ClusterModel<'_>,
    effect: &RuleMatch,
    cause: &RuleMatch,
    explains: &CompiledExplains,
    replaces_other: bool,
) {
    if tracing::enabled!(Level::DEBUG)
        && let Some(effect) = RuleTrace::from_match(table, model, effect)
        && let Some(cause) = RuleTrace::from_match(table, model, cause)
    {
        let node = describe_node(explains.node);
        let window = explains.within.map_or_else(|| "the default window".to_owned(), |seconds| format!("{seconds} s"));
        let note = if replaces_other { "; this replaces a weaker explanation" } else { "" };
        debug!("rule {effect} is explained by {cause}, whose `explains` covers it on {node} within {window}{note}");
    }
}

/// Reports each rule match that was folded. `roots` holds the id of each rule match's root cause, if it has one.
pub(crate) fn folded(
    table: &RuleTable,
    model: &ClusterModel<'_>,
    rule_matches: &[RuleMatch],
    roots: &[Option<RuleMatchId>],
) {
    if !tracing::enabled!(Level::INFO) {
        return;
    }
    for (rule_match, root) in rule_matches.iter().zip(roots) {
        if let Some(root) = *root
            && let Some(effect) = RuleTrace::from_match(table, model, rule_match)
            && let Some(cause) = RuleTrace::from_match(table, model, &rule_matches[root])
        {
            info!("rule {effect} folded under {cause}");
        }
    }
}

/// Describes a condition, such as `no rule node-killed on a peer, earlier, within 5m`.
fn describe(condition: &Condition) -> String {
    let negation = if condition.absent { "no " } else { "" };
    let subject = match &condition.rule {
        Some(rule) => format!("rule {rule}"),
        None => format!("event {}", condition.event.as_deref().unwrap_or_default()),
    };
    let mut parts = vec![format!("{negation}{subject} on {}", describe_node(condition.node))];

    for (field, filter) in &condition.fields {
        parts.push(format!("where {field} = {filter}"));
    }

    match condition.when {
        TimeRelation::Before => parts.push("earlier".to_owned()),
        TimeRelation::After => parts.push("later".to_owned()),
        TimeRelation::Previous => parts.push("in the previous server process".to_owned()),
        TimeRelation::SinceStart => parts.push("since the start of the server".to_owned()),
        TimeRelation::Around => {}
    }

    if let Some(within) = &condition.within {
        parts.push(format!("within {within}"));
    }
    if condition.count > 1 {
        parts.push(format!("at least {} times", condition.count));
    }
    if condition.nodes > 1 {
        parts.push(format!("on at least {} nodes", condition.nodes));
    }
    if let Some(capture) = &condition.same {
        parts.push(format!("with the same {capture}"));
    }

    parts.join(", ")
}

fn describe_node(relation: NodeRelation) -> &'static str {
    match relation {
        NodeRelation::Same => "the same node",
        NodeRelation::Peer => "a peer",
        NodeRelation::Any => "any node",
    }
}

//! Evaluates the stall rules on node samples.
//!
//! A rule is a list of conditions on metrics and indicators. An indicator is a named, reusable set of conditions that
//! holds for a node or for some of its connections.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use galera_rca_rules::tables::stall::{Indicator, IndicatorTarget, StallBlame, StallRule, StallRuleSet, StallScope};
use galera_rca_rules::tables::stall_condition::{ConditionKind, IndicatorScope, Metric, StallCondition};

use super::metric::{StallCitation, metric_values};
use super::sample::{NodeSample, SampledConnection};

/// The lines and connections that satisfy an indicator or condition.
#[derive(Clone, Default)]
pub(crate) struct IndicatorEvidence<'a> {
    pub lines: Vec<StallCitation>,
    /// The matching connections, best match first.
    pub connections: Vec<&'a SampledConnection>,
}

impl<'a> FromIterator<IndicatorEvidence<'a>> for IndicatorEvidence<'a> {
    fn from_iter<T: IntoIterator<Item = Self>>(parts: T) -> Self {
        parts.into_iter().fold(Self::default(), |mut merged, part| {
            merged.lines.extend(part.lines);
            merged.connections.extend(part.connections);
            merged
        })
    }
}

/// A stall rule whose conditions hold.
pub(crate) struct StallMatch<'a> {
    pub rule: &'a StallRule,
    /// The nodes on which the rule holds. Never empty.
    pub nodes: Vec<&'a NodeSample>,
    pub evidence: IndicatorEvidence<'a>,
    /// The indicator that identifies the blocking connection, with its evidence.
    pub culprit: Option<(&'a Indicator, IndicatorEvidence<'a>)>,
}

impl StallMatch<'_> {
    /// Returns whether the matched nodes cause the stall, as opposed to only showing its symptoms.
    pub(crate) fn blames_nodes(&self) -> bool {
        self.rule.blame == StallBlame::Own || (self.rule.blame == StallBlame::Together && self.nodes.len() > 1)
    }
}

/// Evaluates stall rules and indicators on a set of node samples.
pub(crate) struct StallEvaluator<'a> {
    rules: &'a StallRuleSet,
    pub nodes: &'a [NodeSample],
    /// Results of indicators, keyed by node name and indicator name.
    cache: RefCell<BTreeMap<(&'a str, &'a str), Option<IndicatorEvidence<'a>>>>,
}

impl<'a> StallEvaluator<'a> {
    /// Creates an evaluator. `rules` must have passed the lint, because an indicator that depends on itself would
    /// recurse without end.
    pub(crate) fn new(rules: &'a StallRuleSet, nodes: &'a [NodeSample]) -> Self {
        Self { rules, nodes, cache: RefCell::default() }
    }

    /// Tries the rules in order and returns those that hold.
    ///
    /// The first match wins: a node that a rule has blamed is skipped by later rules. Once a cluster-wide stall is
    /// explained, later cluster-wide rules apply only if they are marked as independent.
    pub(crate) fn matching_rules(&self) -> Vec<StallMatch<'a>> {
        let (mut matches, mut blamed, mut explained) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for rule in &self.rules.stall {
            let is_rival = rule.holds_up == StallScope::Cluster && !rule.is_independent;
            let is_covered =
                |node: &NodeSample| blamed.contains(&node.name) || (is_rival && explained.contains(&node.name));
            let candidates = self.nodes.iter().filter(|node| !is_covered(node));
            let matching: Vec<_> =
                candidates.filter(|node| self.evaluate_all(&rule.when, node, None).is_some()).collect();

            for node in &matching {
                blamed.extend(
                    (rule.blame == StallBlame::Own && rule.holds_up != StallScope::Clients).then_some(&node.name),
                );
                let cluster = node.peers(self.nodes).chain([*node]).filter(|_| rule.holds_up == StallScope::Cluster);
                explained.extend(cluster.map(|member| &member.name));
            }

            let nodes_per_match =
                if rule.blame == StallBlame::Own && !rule.connection.is_empty() { 1 } else { usize::MAX };
            matches.extend(matching.chunks(nodes_per_match).map(|nodes| self.build_match(rule, nodes)));
        }
        matches
    }

    fn build_match(&self, rule: &'a StallRule, nodes: &[&'a NodeSample]) -> StallMatch<'a> {
        let evidence_of = |node| {
            rule.when
                .iter()
                .chain(&rule.cites)
                .filter_map(move |condition| self.evaluate_condition(condition, node, None))
        };
        let culprit = rule.connection.iter().find_map(|name| {
            let evidence = nodes
                .iter()
                .filter_map(|node| self.evaluate_indicator(name, node))
                .max_by_key(|evidence| evidence.connections.len())?;
            Some((self.rules.indicators.get(name)?, evidence))
        });
        StallMatch {
            rule,
            nodes: nodes.to_vec(),
            evidence: nodes.iter().copied().flat_map(evidence_of).collect(),
            culprit,
        }
    }

    /// Returns the evidence if the indicator `name` holds for the node or one of its connections, and `None` otherwise.
    /// Results are cached.
    pub(crate) fn evaluate_indicator(&self, name: &'a str, node: &'a NodeSample) -> Option<IndicatorEvidence<'a>> {
        if let Some(cached) = self.cache.borrow().get(&(&*node.name, name)) {
            return cached.clone();
        }
        let indicator = self.rules.indicators.get(name)?;
        let evidence = if indicator.of == IndicatorTarget::Node {
            self.evaluate_definition(indicator, node, None)
        } else {
            self.evaluate_on_connections(indicator, node)
        };
        self.cache.borrow_mut().insert((&node.name, name), evidence.clone());
        evidence
    }

    /// Finds the connections that satisfy `indicator`, ranks them, and cites the best one.
    fn evaluate_on_connections(&self, indicator: &'a Indicator, node: &'a NodeSample) -> Option<IndicatorEvidence<'a>> {
        let candidates = node
            .connections
            .iter()
            .chain(node.earlier_connections.iter().filter(|_| indicator.of == IndicatorTarget::Crowd));
        let mut connections: Vec<&SampledConnection> = candidates
            .filter(|connection| self.evaluate_definition(indicator, node, Some(connection)).is_some())
            .collect();

        let rank = |connection: &SampledConnection| match indicator.least {
            Some(column) => {
                metric_values(&Metric::Column(column), node, Some(connection), self.nodes).pop()?.text.parse().ok()
            }
            None => Some(-connection.age_secs()),
        };
        connections.sort_by_cached_key(|connection| rank(connection).map_or(i64::MAX, |rank| (rank * 1e6) as i64));
        if indicator.of == IndicatorTarget::Crowd {
            connections = largest_identical_group(connections);
        }

        let best = connections.first()?;
        let mut lines = self.evaluate_definition(indicator, node, Some(best))?.lines;
        lines.push(StallCitation::for_connection(node, best));
        Some(IndicatorEvidence { lines, connections })
    }

    /// Tests the `all` and `any` conditions of `indicator`. A premise that holds yields empty evidence.
    fn evaluate_definition(
        &self,
        indicator: &'a Indicator,
        node: &'a NodeSample,
        connection: Option<&SampledConnection>,
    ) -> Option<IndicatorEvidence<'a>> {
        let required = self.evaluate_all(&indicator.all, node, connection)?;
        let any = indicator.any.iter().find_map(|condition| self.evaluate_condition(condition, node, connection));
        (any.is_some() || indicator.any.is_empty())
            .then(|| [required].into_iter().chain(any).filter(|_| !indicator.is_premise).collect())
    }

    fn evaluate_all(
        &self,
        conditions: &'a [StallCondition],
        node: &'a NodeSample,
        connection: Option<&SampledConnection>,
    ) -> Option<IndicatorEvidence<'a>> {
        conditions.iter().map(|condition| self.evaluate_condition(condition, node, connection)).collect()
    }

    fn evaluate_condition(
        &self,
        condition: &'a StallCondition,
        node: &'a NodeSample,
        connection: Option<&SampledConnection>,
    ) -> Option<IndicatorEvidence<'a>> {
        let (scope, name) = match &condition.kind {
            ConditionKind::Indicator(scope, name) => (scope, name),
            ConditionKind::Metric(metric, comparison) => {
                let value = metric_values(metric, node, connection, self.nodes)
                    .into_iter()
                    .find(|value| comparison.passes(&value.text))?;
                return Some(IndicatorEvidence { lines: Vec::from_iter(value.citation), connections: Vec::new() });
            }
        };

        let on_this_node = || self.evaluate_nested(name, node, connection);
        let peers = || node.peers(self.nodes).map(|peer| self.evaluate_indicator(name, peer));
        match scope {
            IndicatorScope::Own => on_this_node(),
            IndicatorScope::Not => on_this_node().is_none().then(IndicatorEvidence::default),
            IndicatorScope::APeer => peers().flatten().next(),
            IndicatorScope::NoPeer => peers().all(|evidence| evidence.is_none()).then(IndicatorEvidence::default),
            IndicatorScope::EveryPeer => peers().next().and(peers().collect()),
            IndicatorScope::AnyNode => on_this_node().or_else(|| peers().flatten().next()),
        }
    }

    /// Evaluates an indicator that a condition refers to. Inside a connection indicator, a nested connection indicator
    /// is tested on the same connection.
    fn evaluate_nested(
        &self,
        name: &'a str,
        node: &'a NodeSample,
        connection: Option<&SampledConnection>,
    ) -> Option<IndicatorEvidence<'a>> {
        match self.rules.indicators.get(name) {
            Some(indicator) if indicator.of != IndicatorTarget::Node && connection.is_some() => {
                self.evaluate_definition(indicator, node, connection)
            }
            _ => self.evaluate_indicator(name, node),
        }
    }
}

/// Returns the largest group of connections that have the same user and statement.
fn largest_identical_group(connections: Vec<&SampledConnection>) -> Vec<&SampledConnection> {
    let mut groups: BTreeMap<_, Vec<&SampledConnection>> = BTreeMap::new();
    connections.into_iter().for_each(|connection| {
        groups.entry((&connection.process.user, connection.statement())).or_default().push(connection)
    });
    groups.into_values().max_by_key(Vec::len).unwrap_or_default()
}

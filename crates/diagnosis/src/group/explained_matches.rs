//! Folds rule matches under the rule matches that explain them, on the same node and across nodes.
//!
//! Each rule lists in `explains` the rules whose rule matches it can cause. The result maps each rule match to its root cause,
//! so that consequences are not reported as separate diagnoses. The time window of an entry only limits the search;
//! [`crate::matching::causality`] decides from the cluster model whether two rule matches can be cause and effect.
//!
//! Each rule match has at most one direct cause, and the causes never form a cycle, so every chain has a root.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::TimeDelta;
use galera_rca_model::burst::Burst;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::ids::LogId;
use galera_rca_rules::schema::{NodeRelation, Role, Severity};
use galera_rca_rules::table::{CompiledExplains, MatchId, RuleTable};

use crate::matching::causality::Causality;
use crate::matching::interval_index::{IntervalIndex, VisitAction};
use crate::matching::rule_match::{LogScope, LogTopology, RuleMatch, RuleMatchId};
use crate::matching::trace;
use galera_rca_model::thresholds::{DEFAULT_WINDOW_SECONDS, EARLY_SYMPTOM, SAME_LOG_WINDOW_SECONDS};

/// Returns, for each rule match, the id of its root cause (not of its direct cause), or `None` if nothing explains it.
pub(crate) fn fold(causality: &Causality<'_>, nodes: &LogTopology) -> Vec<Option<RuleMatchId>> {
    let Causality { table, model, rule_matches, .. } = *causality;
    let match_index = MatchIndex::new(model, rule_matches);

    let mut parents = direct_causes(causality, nodes, &match_index);
    fold_signals_under_errors(causality, &match_index, &mut parents);
    explain_repetitions(causality, &match_index, &mut parents);

    let roots: Vec<Option<RuleMatchId>> =
        RuleMatchId::all(rule_matches).map(|id| explanations(&parents, id).last()).collect();
    trace::folded(table, model, rule_matches, &roots);
    roots
}

/// Returns, for each rule match, its best direct cause according to the `explains` entries of the rules.
fn direct_causes(
    causality: &Causality<'_>,
    nodes: &LogTopology,
    match_index: &MatchIndex<'_>,
) -> Vec<Option<RuleMatchId>> {
    let Causality { table, model, rule_matches, .. } = *causality;

    // Process the best explanations first, so that an effect in another log can be removed from the index once it has
    // been visited.
    let mut causes: Vec<RuleMatchId> = RuleMatchId::all(rule_matches).collect();
    causes.sort_by_cached_key(|&cause| (Reverse(explanation_score(table, model, &rule_matches[cause])), cause));

    // A rule can explain hundreds of rules, of which few have rule matches. Those few are computed once per rule.
    let mut explained_rules: Vec<Option<Vec<Vec<MatchId>>>> = vec![None; match_index.by_rule.len()];
    let mut other_logs = OtherLogSearch { causality, nodes, match_index, interval_cache: BTreeMap::new() };
    let mut parents: Vec<Option<RuleMatchId>> = vec![None; rule_matches.len()];

    for cause in causes {
        let rule_match = &rule_matches[cause];
        let Some((rule, burst)) = table.rule(rule_match.rule).zip(rule_match.burst(model)) else { continue };
        let rule_groups = explained_rules[rule_match.rule.index()].get_or_insert_with(|| {
            rule.explains.iter().map(|explains| match_index.rules_with_matches(table.group(explains.group))).collect()
        });

        for (explains, rules) in rule.explains.iter().zip(rule_groups) {
            let mut effects = effects_in_same_log(model, rule_matches, match_index, rule_match, explains, rules);
            effects.retain(|&effect| causality.can_explain(cause, effect));
            effects.extend(other_logs.take_effects(cause, burst, explains, rules));

            for effect in effects {
                offer_explanation(causality, &mut parents, cause, effect, explains);
            }
        }
    }
    parents
}

/// Makes `cause` the direct cause of `effect`, unless that would form a cycle or the present cause is at least as good.
fn offer_explanation(
    causality: &Causality<'_>,
    parents: &mut [Option<RuleMatchId>],
    cause: RuleMatchId,
    effect: RuleMatchId,
    explains: &CompiledExplains,
) {
    let Causality { table, model, rule_matches, .. } = *causality;

    // Two matches can explain each other. The better explanation comes first, and remains the cause.
    let is_circular = effect == cause || explanations(parents, cause).any(|ancestor| ancestor == effect);
    if is_circular || !is_better_explanation(table, rule_matches, model, cause, parents[effect], effect) {
        return;
    }

    let replaces_other = parents[effect].is_some();
    trace::explained(table, model, &rule_matches[effect], &rule_matches[cause], explains, replaces_other);
    parents[effect] = Some(cause);
}

/// Finds the effects of rule matches in other logs than their own.
struct OtherLogSearch<'a> {
    causality: &'a Causality<'a>,
    nodes: &'a LogTopology,
    match_index: &'a MatchIndex<'a>,
    /// The rule matches of each rule and scope that no cause has taken yet, indexed by time on first use.
    interval_cache: BTreeMap<(MatchId, LogScope), IntervalIndex<RuleMatchId>>,
}

impl OtherLogSearch<'_> {
    /// Returns the matches of `rules` that `cause` can explain through one of its `explains` entries, and removes them
    /// from the index. `burst` is that of `cause`.
    fn take_effects(
        &mut self,
        cause: RuleMatchId,
        burst: &Burst,
        explains: &CompiledExplains,
        rules: &[MatchId],
    ) -> Vec<RuleMatchId> {
        let Self { causality, nodes, match_index, .. } = *self;
        let Causality { model, rule_matches, .. } = *causality;
        let cause_log = rule_matches[cause].log;
        let scope = nodes.scope(cause_log, explains.node);

        // Searching other logs requires timestamps and more than one log in the scope.
        let Some((from, to)) = burst.period().filter(|_| nodes.logs(scope).len() > 1) else { return Vec::new() };
        let window = TimeDelta::seconds(explains.within.unwrap_or(DEFAULT_WINDOW_SECONDS));
        let is_in_scope =
            |log: LogId| log != cause_log && (nodes.are_peers(log, cause_log) || explains.node != NodeRelation::Peer);

        let mut effects = Vec::new();
        for &rule in rules {
            let intervals = self
                .interval_cache
                .entry((rule, scope))
                .or_insert_with(|| match_index.intervals(model, rule_matches, nodes, rule, scope));
            intervals.visit(from - window, to + window, |effect| {
                if !is_in_scope(rule_matches[effect].log) || !causality.can_explain(cause, effect) {
                    return VisitAction::Keep;
                }
                effects.push(effect);
                VisitAction::Remove
            });
        }
        effects
    }
}

/// Gives an unexplained match in a loop the cause of its next repetition, if the bursts of that cause were dropped at its
/// time. Each rule keeps a different part of a loop.
fn explain_repetitions(causality: &Causality<'_>, match_index: &MatchIndex<'_>, parents: &mut [Option<RuleMatchId>]) {
    let rule_matches = causality.rule_matches;
    for &[effect, next] in match_index.by_rule.iter().flat_map(|ids| ids.array_windows().rev()) {
        let (None, Some(cause)) = (parents[effect], parents[next]) else { continue };
        let (Some(own), Some(repetition)) = (match_index.bursts[effect], match_index.bursts[next]) else { continue };
        let causes = causality.model.bursts(rule_matches[cause].log, rule_matches[cause].rule);
        if rule_matches[effect].log == rule_matches[next].log
            && own.shares_loop(repetition)
            && causes.is_some_and(|bursts| bursts.has_dropped_around(own))
            && explanations(parents, next).all(|other| other != effect)
        {
            parents[effect] = Some(cause);
        }
    }
}

/// Folds each unexplained signal under the error because of which the server aborted, even if the rule for that error does
/// not expect a crash.
fn fold_signals_under_errors(
    causality: &Causality<'_>,
    match_index: &MatchIndex<'_>,
    parents: &mut [Option<RuleMatchId>],
) {
    let rule_matches = causality.rule_matches;
    for (signal, rule_match) in RuleMatchId::all(rule_matches).zip(rule_matches) {
        if parents[signal].is_some() || !rule_match.supports.is_empty() {
            continue;
        }
        let crash = rule_match.signaled_crash(causality.model).filter(|crash| crash.is_caused_by_error());
        let Some((error, burst)) = crash.and_then(|crash| crash.error.as_ref()).zip(match_index.bursts[signal]) else {
            continue;
        };

        let reports_error = |id: &RuleMatchId| {
            let rule = causality.table.rule(rule_matches[*id].rule);
            let mut lines = match_index.bursts[*id].into_iter().flat_map(Burst::hits);
            rule.is_some_and(|compiled| compiled.rule.severity >= Severity::Error)
                && lines.any(|line| line.position() == (error.position.file, error.position.line))
                && *id != signal
                && explanations(parents, *id).all(|cause| cause != signal)
        };
        let cause = match_index.for_process(rule_match.log, burst.process).iter().copied().find(reports_error);
        parents[signal] = cause;
    }
}

/// Looks up the ids of rule matches by rule, log and server process.
struct MatchIndex<'a> {
    /// The burst of each rule match.
    bursts: Vec<Option<&'a Burst>>,
    /// The rule matches of each rule, ordered by log.
    by_rule: Vec<Vec<RuleMatchId>>,
    /// The rule matches of each pair of log and process number.
    by_process: BTreeMap<(LogId, usize), Vec<RuleMatchId>>,
}

impl<'a> MatchIndex<'a> {
    fn new(model: &'a ClusterModel<'_>, rule_matches: &[RuleMatch]) -> Self {
        let rule_count = rule_matches.iter().map(|rule_match| rule_match.rule.index() + 1).max().unwrap_or_default();
        let bursts = rule_matches.iter().map(|rule_match| rule_match.burst(model)).collect();
        let mut match_index = Self { bursts, by_rule: vec![Vec::new(); rule_count], by_process: BTreeMap::new() };
        for (id, rule_match) in RuleMatchId::all(rule_matches).zip(rule_matches) {
            let process = rule_match.burst(model).map_or(0, |burst| burst.process);
            match_index.by_rule[rule_match.rule.index()].push(id);
            match_index.by_process.entry((rule_match.log, process)).or_default().push(id);
        }
        match_index
    }

    /// Returns those of the given rules that have rule matches, sorted.
    fn rules_with_matches(&self, explained: &[MatchId]) -> Vec<MatchId> {
        let has_any = |rule: &MatchId| self.by_rule.get(rule.index()).is_some_and(|ids| !ids.is_empty());
        let mut rules: Vec<_> = explained.iter().copied().filter(has_any).collect();
        rules.sort();
        rules
    }

    /// Returns the rule matches of a rule in one log.
    fn for_rule(&self, rule_matches: &[RuleMatch], rule: MatchId, log: LogId) -> &[RuleMatchId] {
        let ids = &self.by_rule[rule.index()];
        let start = ids.partition_point(|&id| rule_matches[id].log < log);
        let end = ids.partition_point(|&id| rule_matches[id].log <= log);
        &ids[start..end]
    }

    fn for_process(&self, log: LogId, process: usize) -> &[RuleMatchId] {
        self.by_process.get(&(log, process)).map(Vec::as_slice).unwrap_or_default()
    }

    /// Builds a time index of the rule matches of a rule in the logs of a scope.
    fn intervals(
        &self,
        model: &ClusterModel<'_>,
        rule_matches: &[RuleMatch],
        nodes: &LogTopology,
        rule: MatchId,
        scope: LogScope,
    ) -> IntervalIndex<RuleMatchId> {
        let in_scope = nodes.logs(scope).iter().flat_map(|&log| self.for_rule(rule_matches, rule, log));
        IntervalIndex::new(in_scope.filter_map(|&id| {
            let burst = rule_matches[id].burst(model)?;
            Some((burst.first.instant()?, burst.last().instant()?, id))
        }))
    }
}

/// Returns the rule matches in the cause's own log that one of its `explains` entries covers. `rules` must be sorted.
fn effects_in_same_log(
    model: &ClusterModel<'_>,
    rule_matches: &[RuleMatch],
    match_index: &MatchIndex<'_>,
    cause: &RuleMatch,
    explains: &CompiledExplains,
    rules: &[MatchId],
) -> Vec<RuleMatchId> {
    let Some(burst) = cause.burst(model) else { return Vec::new() };
    let is_in_window = effect_window_filter(burst, explains);
    let can_be_effect = |effect: &RuleMatchId| match_index.bursts[*effect].is_some_and(&is_in_window);
    match explains.node {
        NodeRelation::Same => {
            // Search by process, because a process has few rule matches while a long log has many per rule.
            let last = burst.process + usize::from(burst.precedes_next_start);
            let candidates =
                (burst.process..=last).flat_map(|process| match_index.for_process(cause.log, process)).copied();
            candidates
                .filter(|effect| rules.binary_search(&rule_matches[*effect].rule).is_ok())
                .filter(can_be_effect)
                .collect()
        }
        NodeRelation::Any => {
            let candidates =
                rules.iter().flat_map(|rule| match_index.for_rule(rule_matches, *rule, cause.log)).copied();
            candidates.filter(can_be_effect).collect()
        }
        NodeRelation::Peer => Vec::new(),
    }
}

/// Returns a predicate that tests whether a burst in the same log is close enough to be an effect of `cause`. Without
/// timestamps, both must belong to the same server process.
fn effect_window_filter(cause: &Burst, explains: &CompiledExplains) -> impl Fn(&Burst) -> bool {
    let window = TimeDelta::seconds(explains.within.unwrap_or(SAME_LOG_WINDOW_SECONDS));
    let within = cause.period().map(|(from, to)| (from - EARLY_SYMPTOM, to + window));
    move |effect| match within.zip(effect.period()) {
        Some(((since, until), (from, to))) => to >= since && from <= until,
        None => cause.shares_process(effect),
    }
}

/// Returns a key that is greater for better explanations: causes beat symptoms, then higher confidence wins, then the
/// earlier start.
fn explanation_score(table: &RuleTable, model: &ClusterModel<'_>, rule_match: &RuleMatch) -> (bool, i64, Option<i64>) {
    let is_cause = table.rule(rule_match.rule).is_some_and(|rule| rule.rule.role == Role::Cause);
    let confidence = (rule_match.confidence * 1000.0) as i64;
    let first = rule_match.burst(model).and_then(|burst| burst.first.instant()).map(|time| -time.and_utc().timestamp());
    (is_cause, confidence, first)
}

/// Returns whether `new` explains `effect` better than `old` does. Causes beat symptoms, then the effect's own log
/// wins, then higher confidence, then the earlier start.
fn is_better_explanation(
    table: &RuleTable,
    rule_matches: &[RuleMatch],
    model: &ClusterModel<'_>,
    new: RuleMatchId,
    old: Option<RuleMatchId>,
    effect: RuleMatchId,
) -> bool {
    let Some(old) = old else { return true };
    let key = |id: RuleMatchId| {
        let (cause, confidence, first) = explanation_score(table, model, &rule_matches[id]);
        (cause, rule_matches[id].log == rule_matches[effect].log, confidence, first)
    };
    key(new) > key(old)
}

/// Iterates from the direct cause of a rule match to its root cause.
fn explanations(parents: &[Option<RuleMatchId>], id: RuleMatchId) -> impl Iterator<Item = RuleMatchId> {
    std::iter::successors(parents[id], |&parent| parents[parent])
}

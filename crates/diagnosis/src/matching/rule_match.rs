//! Evaluates rules against the collected logs and produces rule matches.
//!
//! A rule match is a burst (a run of matching lines) that meets its rule's threshold, minimum duration, required
//! conditions and version ranges. Optional evidence conditions then raise or lower its confidence.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::{Index, IndexMut, Range};

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_model::burst::Burst;
use galera_rca_model::cluster::{ClusterModel, Moment, Span};
use galera_rca_model::crash::Crash;
use galera_rca_model::ids::{BurstId, BurstRef, ClusterId, LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::thresholds::DEFAULT_WINDOW_SECONDS;
use galera_rca_rules::schema::{NodeRelation, Role, TimeRelation};
use galera_rca_rules::table::{CompiledCondition, MatchGroupId, MatchId, RuleTable};

use super::interval_index::{IntervalIndex, VisitAction};
use super::trace::RuleTrace;
use galera_rca_model::versions::RunningVersions;

/// The search of other logs stops once a condition is satisfied and has this many bursts, because more add no
/// information.
const MAX_SUPPORTING_BURSTS: usize = 100;

/// Upper limit of the confidence. Logs alone never give certainty, because the host itself was not inspected.
const MAX_CONFIDENCE: f64 = 0.99;

/// The position of a [`RuleMatch`] among those of one analysis. It indexes them, and any list with one entry for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RuleMatchId(usize);

impl RuleMatchId {
    /// Iterates over the ids of all rule matches, in order.
    pub(crate) fn all(rule_matches: &[RuleMatch]) -> impl Iterator<Item = Self> + use<> {
        (0..rule_matches.len()).map(Self)
    }
}

impl<T> Index<RuleMatchId> for [T] {
    type Output = T;

    fn index(&self, id: RuleMatchId) -> &T {
        &self[id.0]
    }
}

impl<T> Index<RuleMatchId> for Vec<T> {
    type Output = T;

    fn index(&self, id: RuleMatchId) -> &T {
        &self[id.0]
    }
}

impl<T> IndexMut<RuleMatchId> for [T] {
    fn index_mut(&mut self, id: RuleMatchId) -> &mut T {
        &mut self[id.0]
    }
}

impl<T> IndexMut<RuleMatchId> for Vec<T> {
    fn index_mut(&mut self, id: RuleMatchId) -> &mut T {
        &mut self[id.0]
    }
}

/// A rule that fired on one burst of one log.
#[derive(Clone, Debug)]
pub struct RuleMatch {
    pub rule: MatchId,
    /// The log that contains the burst.
    pub log: LogId,
    /// The burst among the rule's bursts in that log.
    pub burst: BurstId,
    /// Confidence from 0 to 1, after the evidence conditions were applied.
    pub confidence: f64,
    /// The bursts that meet a required condition or raise the confidence.
    pub supports: Vec<BurstRef>,
    /// The bursts that lower the confidence.
    pub contradicts: Vec<BurstRef>,
    /// The sorted logs whose nodes the rule's conditions identify as being at fault.
    pub blamed_logs: Vec<LogId>,
}

impl RuleMatch {
    /// Returns the crash whose fatal signal is the first line of this match.
    pub(crate) fn signaled_crash<'a>(&self, model: &ClusterModel<'a>) -> Option<&'a Crash> {
        let burst = self.burst(model)?;
        let crash = model.logs()[self.log].process(burst.process)?.crash.as_deref()?;
        crash.signal.is_some_and(|(_, at)| (at.file, at.line) == burst.first.position()).then_some(crash)
    }

    /// Returns the burst on which the rule fired, or `None` if the match belongs to another model.
    pub fn burst<'a>(&self, model: &'a ClusterModel<'_>) -> Option<&'a Burst> {
        model.burst(BurstRef { log: self.log, match_id: self.rule, burst: self.burst })
    }

    /// Returns the first and the last line of that burst.
    pub fn span(&self, model: &ClusterModel<'_>) -> Option<Span> {
        Some(Span::of_burst(self.log, self.burst(model)?))
    }
}

/// Evaluates rules one by one and keeps their rule matches, because the conditions of later rules can refer to them.
struct RuleEvaluator<'a> {
    table: &'a RuleTable,
    model: &'a ClusterModel<'a>,
    logs: &'a [Log],
    nodes: &'a LogTopology,
    /// For each subject (rule or event), the logs that have bursts of it.
    logs_by_subject: BTreeMap<MatchId, Vec<LogId>>,
    /// Time indexes of the bursts that conditions search for in other logs, built on first use per subject group and
    /// scope.
    interval_cache: BTreeMap<(MatchGroupId, LogScope), IntervalIndex<ConditionBurstRef>>,
    /// Whether the bursts of a subject in a log are ordered by process and by time, determined on first use.
    order_cache: BTreeMap<(LogId, MatchId), bool>,
    /// The rule matches of each cause or symptom rule that has been evaluated.
    rule_matches: BTreeMap<MatchId, Vec<RuleMatch>>,
}

/// Returns the rule matches of all cause and symptom rules, ordered by rule, log and burst.
pub fn evaluate_rules(table: &RuleTable, model: &ClusterModel<'_>, nodes: &LogTopology) -> Vec<RuleMatch> {
    let logs = model.logs();
    let mut logs_by_subject: BTreeMap<MatchId, Vec<LogId>> = BTreeMap::new();
    for (log, _) in logs_with_ids(logs) {
        for subject in model.match_ids(log) {
            logs_by_subject.entry(subject).or_default().push(log);
        }
    }

    let mut evaluator = RuleEvaluator {
        table,
        order_cache: BTreeMap::new(),
        model,
        logs,
        nodes,
        logs_by_subject,
        interval_cache: BTreeMap::new(),
        rule_matches: BTreeMap::new(),
    };
    for &rule in &table.evaluation_order {
        if evaluator.logs_by_subject.contains_key(&rule)
            && table.rule(rule).is_some_and(|compiled| matches!(compiled.rule.role, Role::Cause | Role::Symptom))
        {
            let found = evaluator.evaluate_rule(rule);
            evaluator.rule_matches.insert(rule, found);
        }
    }

    evaluator.rule_matches.into_values().flatten().collect()
}

impl RuleEvaluator<'_> {
    fn evaluate_rule(&mut self, rule: MatchId) -> Vec<RuleMatch> {
        let model = self.model;
        let mut rule_matches = Vec::new();
        for log in self.logs_by_subject.get(&rule).cloned().unwrap_or_default() {
            for (burst, _) in model.bursts_with_ids(log, rule) {
                rule_matches.extend(self.evaluate_burst(rule, log, burst));
            }
        }
        rule_matches
    }

    /// Returns the rule match for one burst, or `None` if the burst does not meet all requirements of the rule.
    fn evaluate_burst(&mut self, rule: MatchId, log: LogId, burst: BurstId) -> Option<RuleMatch> {
        let logs = self.logs;
        let compiled = self.table.rule(rule)?;
        let candidate = self.model.burst(BurstRef { log, match_id: rule, burst })?;
        let trace = RuleTrace { compiled, log: &logs[log], burst: candidate };
        if !is_long_enough(&trace) || !self.fits_cluster_state(log, &trace) {
            return None;
        }

        let mut rule_match = RuleMatch {
            rule,
            log,
            burst,
            confidence: compiled.rule.confidence,
            supports: Vec::new(),
            contradicts: Vec::new(),
            blamed_logs: Vec::new(),
        };
        for (index, condition) in compiled.require.iter().enumerate() {
            let outcome = self.evaluate_condition(log, candidate, condition);
            if outcome.holds == condition.absent {
                trace.requirement_failed(index);
                return None;
            }
            rule_match.record_evidence(condition, &outcome, true);
        }

        let running = RunningVersions { logs, log: &logs[log], burst: candidate };
        let releases = &compiled.rule.releases;
        if !releases.is_empty() && !releases.iter().any(|wanted| running.matches(wanted)) {
            trace.release_mismatch();
            return None;
        }

        for (index, condition) in compiled.evidence.iter().enumerate() {
            let outcome = self.evaluate_condition(log, candidate, condition);
            if outcome.holds != condition.absent {
                let confidence = adjust_confidence(rule_match.confidence, condition.weight);
                trace.evidence_applied(index, rule_match.confidence, confidence);
                rule_match.confidence = confidence;
                rule_match.record_evidence(condition, &outcome, condition.weight >= 0.0);
            }
        }

        trace.matched(rule_match.confidence);
        Some(rule_match)
    }

    /// Returns whether the cluster was in the state that the rule of `trace` asks for, and reports the reason if not.
    fn fits_cluster_state(&self, log: LogId, trace: &RuleTrace<'_>) -> bool {
        let rule = &trace.compiled.rule;

        if let Some(must_run) = rule.cluster_running {
            let line = Span::of_burst(log, trace.burst).first;
            let holds =
                if must_run { self.model.may_have_running_peer(line) } else { !self.model.has_running_member(line) };
            if !holds {
                trace.cluster_mismatch(must_run);
                return false;
            }
        }

        if let Some(must_be_down) = rule.peers_down
            && must_be_down != self.were_peers_down(log, trace.burst)
        {
            trace.peers_mismatch(must_be_down);
            return false;
        }

        if let Some(must_wait) = rule.waiting
            && must_wait != self.model.was_waiting_at(Span::of_burst(log, trace.burst).last)
        {
            trace.wait_mismatch(must_wait);
            return false;
        }
        true
    }

    /// Returns whether all other nodes were down from the start of the server of a burst until its last line.
    fn were_peers_down(&self, log: LogId, burst: &Burst) -> bool {
        let logs = self.model.logs();
        let start = logs[log].process(burst.process).and_then(|process| process.started);
        let (first, last) = (start.map(|position| Moment::new(logs, log, position)), Span::of_burst(log, burst).last);
        // Peers that were started a moment later have given up a moment earlier. A start that fails at once does not count.
        let is_down_after = |thirds| {
            let at = first.and_then(|first| first.at).zip(last.at).map(|(from, to)| from + (to - from) * thirds / 3);
            at.is_none() || self.model.are_peers_down(Moment { at, ..last })
        };
        self.model.are_peers_down(last)
            && first.is_none_or(|first| self.model.are_peers_down(first))
            && (is_down_after(1) || is_down_after(2))
    }

    /// Searches for the bursts that a condition asks for around the `candidate` burst. The caller applies the
    /// condition's `absent` flag.
    fn evaluate_condition(
        &mut self,
        own_log: LogId,
        candidate: &Burst,
        condition: &CompiledCondition,
    ) -> ConditionOutcome {
        let mut matches = ConditionMatches { nodes: BTreeSet::new(), count: 0, bursts: Vec::new() };
        if condition.node != NodeRelation::Peer {
            self.search_own_log(own_log, candidate, condition, &mut matches);
        }
        if condition.when != TimeRelation::Previous {
            self.search_other_logs(own_log, candidate, condition, &mut matches);
        }

        let subjects = self.table.group(condition.group);
        matches.bursts.sort();
        let bursts = matches.bursts.iter().map(|matched| matched.to_burst_ref(subjects)).collect();

        if condition.on_some_peer {
            let silent_peers = self.silent_peers(own_log, candidate, subjects, &matches);
            return ConditionOutcome { holds: silent_peers.is_empty(), bursts, silent_peers };
        }

        // A log that has dropped the bursts of that period cannot show that there were none.
        let mut own_bursts = subjects.iter().filter_map(|subject| self.model.bursts(own_log, *subject));
        let is_unprovable = condition.absent
            && condition.node != NodeRelation::Peer
            && own_bursts.any(|bursts| bursts.has_dropped_around(candidate));
        ConditionOutcome { holds: matches.satisfies(condition) || is_unprovable, bursts, silent_peers: Vec::new() }
    }

    /// Adds all matching bursts from the log of `candidate`.
    fn search_own_log(
        &mut self,
        own_log: LogId,
        candidate: &Burst,
        condition: &CompiledCondition,
        matches: &mut ConditionMatches,
    ) {
        let model = self.model;
        let subjects = self.table.group(condition.group);
        let window = candidate.period().map(|period| search_window(period, condition.when, condition.within));

        let ignores_outages = condition.within.is_none() || condition.across_outages;
        let is_same_outage =
            |other: &Burst| !model.are_separated(Span::of_burst(own_log, candidate), Span::of_burst(own_log, other));

        for (subject_index, &subject) in subjects.iter().enumerate() {
            let nearby = self.nearby_bursts(own_log, subject, candidate, window);
            for (burst, other) in model.bursts_in_range(own_log, subject, nearby) {
                let burst_ref = ConditionBurstRef { log: own_log, subject_index, burst };
                if is_in_window(candidate, other, condition, window)
                    && (ignores_outages || is_same_outage(other))
                    && captures_agree(candidate, other, condition)
                    && is_valid_evidence(&self.rule_matches, burst_ref.to_burst_ref(subjects))
                {
                    matches.add(self.nodes, other, burst_ref);
                }
            }
        }
    }

    /// Returns the logs of the peers that have none of the `matches`, although they were in service at the time of
    /// `candidate` according to their own logs. A log that has dropped the bursts of that time proves nothing.
    fn silent_peers(
        &self,
        own_log: LogId,
        candidate: &Burst,
        subjects: &[MatchId],
        matches: &ConditionMatches,
    ) -> Vec<LogId> {
        let mut silent = Vec::new();
        for node in self.model.nodes_of(self.logs[own_log].cluster) {
            let Some(log) = node.log.filter(|log| self.nodes.are_peers(*log, own_log)) else { continue };
            let interval = candidate.first.instant().and_then(|time| node.interval_at(time));
            let was_in_service = interval
                .is_some_and(|interval| interval.state.is_available() && interval.start.log == log)
                && (!self.model.coverage()[log.index()].is_outdated
                    || self.logs[log].end_time() >= candidate.first.instant());
            let mut bursts = subjects.iter().filter_map(|subject| self.model.bursts(log, *subject));
            if was_in_service
                && !self.logs[log].is_arbitrator()
                && !matches.nodes.contains(&self.nodes.node_of_log[log.index()])
                && bursts.all(|bursts| !bursts.has_dropped_around(candidate))
            {
                silent.push(log);
            }
        }
        silent
    }

    /// Returns the indexes of the bursts of `subject` that can satisfy [`is_in_window`]: those of the server processes next
    /// to that of `candidate`, and those within `window`. If the clock was set back, any burst can.
    fn nearby_bursts(
        &mut self,
        log: LogId,
        subject: MatchId,
        candidate: &Burst,
        window: Option<(NaiveDateTime, NaiveDateTime)>,
    ) -> Range<usize> {
        let Some(list) = self.model.bursts(log, subject).map(|bursts| &bursts.list) else { return 0..0 };
        let is_ordered = self.order_cache.entry((log, subject)).or_insert_with(|| {
            list.is_sorted_by_key(|burst| burst.process)
                && list.iter().flat_map(|burst| [burst.first.instant(), burst.last().instant()]).is_sorted()
        });

        let Some((since, until)) = window.filter(|_| *is_ordered) else { return 0..list.len() };
        let start =
            list.partition_point(|burst| burst.process + 1 < candidate.process && burst.last().instant() < Some(since));
        let end = list
            .partition_point(|burst| burst.process <= candidate.process + 1 || burst.first.instant() <= Some(until));
        start..end
    }

    /// Adds matching bursts from the other logs in the condition's scope, latest first, until there are enough.
    fn search_other_logs(
        &mut self,
        own_log: LogId,
        candidate: &Burst,
        condition: &CompiledCondition,
        matches: &mut ConditionMatches,
    ) {
        let Self { model, nodes, .. } = *self;
        let subjects = self.table.group(condition.group);
        let scope = nodes.scope(own_log, condition.node);
        let Some(period) = candidate.period().filter(|_| nodes.logs(scope).len() > 1) else { return };

        let entry = self.interval_cache.entry((condition.group, scope));
        let intervals =
            entry.or_insert_with(|| IntervalIndex::new(burst_intervals(model, nodes.logs(scope), subjects)));

        let (mut since, until) = search_window(period, condition.when, condition.within);
        if condition.when == TimeRelation::SinceStart {
            let log = &self.logs[own_log];
            let started = log.process(candidate.process).and_then(|process| log.cluster_time(process.started?.time));
            since = started.unwrap_or(since);
        }

        let limit = if condition.absent && !condition.on_some_peer { 1 } else { MAX_SUPPORTING_BURSTS };
        let is_in_scope =
            |log: LogId| log != own_log && (nodes.are_peers(log, own_log) || condition.node != NodeRelation::Peer);
        let is_same_outage = |log: LogId, other: &Burst| {
            !model.are_separated(Span::of_burst(own_log, candidate), Span::of_burst(log, other))
        };

        intervals.visit(since, until, |burst_ref| {
            if matches.bursts.len() >= limit && matches.satisfies(condition) {
                return VisitAction::Stop;
            }

            let other_ref = burst_ref.to_burst_ref(subjects);
            if is_in_scope(burst_ref.log)
                && let Some(other) = model.burst(other_ref)
                && (condition.across_outages || is_same_outage(burst_ref.log, other))
                && captures_agree(candidate, other, condition)
                && is_valid_evidence(&self.rule_matches, other_ref)
            {
                matches.add(nodes, other, burst_ref);
            }
            VisitAction::Keep
        });
    }
}

/// Returns whether the burst of `trace` meets the threshold and the minimum duration of its rule, and reports the
/// reason if not.
fn is_long_enough(trace: &RuleTrace<'_>) -> bool {
    let RuleTrace { compiled, burst, .. } = *trace;
    if compiled.threshold.is_some() && !burst.meets_threshold {
        trace.below_threshold();
        return false;
    }

    let duration_seconds = burst.period().map(|(from, to)| (to - from).num_seconds());
    if compiled.lasting.is_some_and(|min_seconds| duration_seconds.is_none_or(|seconds| seconds < min_seconds)) {
        trace.too_short(duration_seconds);
        return false;
    }
    true
}

/// Returns whether a burst may satisfy a condition of another rule. A burst of a cause or symptom rule may do so only
/// if it is a rule match itself.
fn is_valid_evidence(rule_matches: &BTreeMap<MatchId, Vec<RuleMatch>>, burst: BurstRef) -> bool {
    let Some(found) = rule_matches.get(&burst.match_id) else { return true };
    found.binary_search_by_key(&(burst.log, burst.burst), |rule_match| (rule_match.log, rule_match.burst)).is_ok()
}

/// Identifies a burst of one of the subjects that a condition asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ConditionBurstRef {
    log: LogId,
    /// Index of the subject within the condition's group.
    subject_index: usize,
    burst: BurstId,
}

impl ConditionBurstRef {
    /// Converts the reference, given the members of the condition's group.
    fn to_burst_ref(self, subjects: &[MatchId]) -> BurstRef {
        BurstRef { log: self.log, match_id: subjects[self.subject_index], burst: self.burst }
    }
}

/// Returns the start, end and reference of each timestamped burst of these subjects in these logs.
fn burst_intervals(
    model: &ClusterModel<'_>,
    log_ids: &[LogId],
    subjects: &[MatchId],
) -> impl Iterator<Item = (NaiveDateTime, NaiveDateTime, ConditionBurstRef)> {
    let mut intervals = Vec::new();
    for &log in log_ids {
        for (subject_index, &subject) in subjects.iter().enumerate() {
            for (burst_id, burst) in model.bursts_with_ids(log, subject) {
                if let Some((from, to)) = burst.period() {
                    intervals.push((from, to, ConditionBurstRef { log, subject_index, burst: burst_id }));
                }
            }
        }
    }
    intervals.into_iter()
}

/// The bursts that have matched a condition so far.
struct ConditionMatches {
    /// The distinct nodes on which the bursts were found.
    nodes: BTreeSet<usize>,
    /// Total number of hits in the bursts.
    count: u64,
    bursts: Vec<ConditionBurstRef>,
}

impl ConditionMatches {
    fn add(&mut self, nodes: &LogTopology, burst: &Burst, burst_ref: ConditionBurstRef) {
        self.nodes.insert(nodes.node_of_log[burst_ref.log.index()]);
        self.count += burst.count;
        self.bursts.push(burst_ref);
    }

    /// Returns whether the matches reach the condition's minimum numbers of hits and nodes.
    fn satisfies(&self, condition: &CompiledCondition) -> bool {
        let enough = self.count >= u64::from(condition.count) && self.nodes.len() >= condition.nodes as usize;
        enough && !self.bursts.is_empty()
    }
}

impl RuleMatch {
    /// Records the bursts of a condition as supporting or contradicting, and their logs as blamed if the condition
    /// identifies the node at fault.
    fn record_evidence(&mut self, condition: &CompiledCondition, outcome: &ConditionOutcome, supports: bool) {
        if condition.absent {
            self.blamed_logs.extend(outcome.silent_peers.iter().filter(|_| condition.names));
            return;
        }
        let list = if supports { &mut self.supports } else { &mut self.contradicts };
        list.extend(&outcome.bursts);
        if condition.names {
            // A line with the same captured value identifies the node, whereas other lines only coincide with the match.
            if condition.same.is_some() && !outcome.bursts.is_empty() {
                self.blamed_logs.clear();
            }
            for BurstRef { log, .. } in &outcome.bursts {
                if !self.blamed_logs.contains(log) {
                    self.blamed_logs.push(*log);
                }
            }
            self.blamed_logs.sort();
        }
    }
}

/// Moves the confidence toward 1 for a positive weight and toward 0 for a negative one, by that fraction of the
/// distance.
fn adjust_confidence(confidence: f64, weight: f64) -> f64 {
    let adjusted = if weight >= 0.0 { confidence + (1.0 - confidence) * weight } else { confidence * (1.0 + weight) };
    adjusted.clamp(0.0, MAX_CONFIDENCE)
}

/// The result of evaluating a condition.
struct ConditionOutcome {
    /// Whether enough matching bursts were found.
    holds: bool,
    bursts: Vec<BurstRef>,
    /// For a condition with `on_some_peer`, the logs of the peers without a matching burst.
    silent_peers: Vec<LogId>,
}

/// Groups logs by node and by cluster. A node can have several logs, such as backup logs, which are not peers of each
/// other.
pub struct LogTopology {
    /// For each log, a number that identifies its node.
    node_of_log: Vec<usize>,
    cluster_of_log: Vec<ClusterId>,
    logs_by_scope: BTreeMap<LogScope, Vec<LogId>>,
}

/// A set of logs: those of one node, or those of a whole cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogScope {
    Node(usize),
    Cluster(ClusterId),
}

impl LogTopology {
    /// Groups the logs. Logs with the same cluster and node name belong to one node.
    pub fn new(logs: &[Log]) -> Self {
        let mut numbers: HashMap<(ClusterId, &str), usize> = HashMap::new();
        let mut nodes = Self { node_of_log: Vec::new(), cluster_of_log: Vec::new(), logs_by_scope: BTreeMap::new() };
        for (log, entry) in logs_with_ids(logs) {
            let next = numbers.len();
            let node = *numbers.entry((entry.cluster, entry.name())).or_insert(next);
            nodes.node_of_log.push(node);
            nodes.cluster_of_log.push(entry.cluster);
            for scope in [LogScope::Node(node), LogScope::Cluster(entry.cluster)] {
                nodes.logs_by_scope.entry(scope).or_default().push(log);
            }
        }
        nodes
    }

    /// Returns the scope that contains the logs with this relation to `log`. A cluster scope also includes the node's
    /// own logs.
    pub fn scope(&self, log: LogId, relation: NodeRelation) -> LogScope {
        match relation {
            NodeRelation::Same => LogScope::Node(self.node_of_log[log.index()]),
            NodeRelation::Peer | NodeRelation::Any => LogScope::Cluster(self.cluster_of_log[log.index()]),
        }
    }

    /// Returns whether two logs belong to different nodes.
    pub fn are_peers(&self, left: LogId, right: LogId) -> bool {
        self.node_of_log[left.index()] != self.node_of_log[right.index()]
    }

    /// Returns the logs in a scope.
    pub fn logs(&self, scope: LogScope) -> &[LogId] {
        self.logs_by_scope.get(&scope).map(Vec::as_slice).unwrap_or_default()
    }
}

/// Returns whether two bursts share a value for the capture named by the condition's `same` field, or `true` if it
/// names none. Only the hits that the bursts retain are compared.
fn captures_agree(candidate: &Burst, other: &Burst, condition: &CompiledCondition) -> bool {
    let Some(name) = &condition.same else { return true };
    let mut own_captures = candidate.hits().flat_map(|hit| hit.captures()).filter(|(known, _)| known == name);
    own_captures.any(|capture| other.hits().any(|hit| hit.captures().contains(capture)))
}

/// Returns whether `other` has the timing that a condition requires relative to `candidate`, a burst of the same log.
///
/// `window` is the [`search_window`] of `candidate`. Without the condition's `within`, or without timestamps, both
/// bursts must belong to the same server process.
fn is_in_window(
    candidate: &Burst,
    other: &Burst,
    condition: &CompiledCondition,
    window: Option<(NaiveDateTime, NaiveDateTime)>,
) -> bool {
    let CompiledCondition { when, within, .. } = *condition;
    if when == TimeRelation::Previous {
        return other.process + 1 == candidate.process;
    }
    if within.is_none() || when == TimeRelation::SinceStart {
        let after = other.last().position() >= candidate.first.position();
        let before = other.first.position() <= candidate.last().position();
        return candidate.shares_process(other) && is_in_order(when, before, after);
    }
    let Some(((since, until), (other_from, other_to))) = window.zip(other.period()) else {
        return candidate.shares_process(other);
    };
    other_to >= since && other_from <= until
}

/// Extends the period of a burst by `within` seconds in the direction of `when`. A matching burst must overlap the
/// result.
fn search_window(
    (from, to): (NaiveDateTime, NaiveDateTime),
    when: TimeRelation,
    within: Option<i64>,
) -> (NaiveDateTime, NaiveDateTime) {
    let margin = TimeDelta::seconds(within.unwrap_or(DEFAULT_WINDOW_SECONDS));
    match when {
        TimeRelation::After => (from, to + margin),
        TimeRelation::Before | TimeRelation::Previous | TimeRelation::SinceStart => (from - margin, to),
        TimeRelation::Around => (from - margin, to + margin),
    }
}

fn is_in_order(when: TimeRelation, before: bool, after: bool) -> bool {
    match when {
        TimeRelation::Before | TimeRelation::Previous | TimeRelation::SinceStart => before,
        TimeRelation::After => after,
        TimeRelation::Around => true,
    }
}

//! Merges the findings that several nodes report about themselves at the same time, so that one event is reported once,
//! and writes the text of a finding from the logs.

use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::{DiagnosisCheck, RemedyStep, Source};
use galera_rca_log::parse::event::GaleraId;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::ids::ClusterId;
use galera_rca_model::thresholds::{EvsTimeouts, SAME_EVENT_WINDOW};
use galera_rca_rules::duration::format_seconds;
use galera_rca_rules::schema::{Blame, CaptureType, Maturity, MultiNodeTexts, RemedyKind, Risk, Rule, Severity};

use crate::description::{Description, MAX_EVIDENCE_LINES};
use crate::finding::{Finding, FindingText, ObservedFault, RuleConditions, Scope};
use crate::matching::rule_match::RuleMatch;
use crate::matching::series::Series;
use crate::write::commands::checks::{Placeholders, build_alternative, build_checks};
use crate::write::commands::remedy::for_several_nodes;
use crate::write::crash;
use crate::write::quorum::{QuorumAnswers, RuleLines};
use crate::write::template::Template;
use crate::write::title::DiagnosisNodes;
use crate::write::values::MatchPlaceholders;
use galera_rca_text::fill;
use galera_rca_text::prose::format_name_list;

/// A finding of one rule about one node at fault, before it is merged with those of other nodes.
pub(crate) struct NodeFinding<'a> {
    pub rule: &'a Rule,
    pub severity: Severity,
    pub precedence: f64,
    pub maturity: Option<Maturity>,
    pub observed: ObservedFault,
    pub scope: Scope<'a>,
    pub values: MatchPlaceholders<'a>,
    /// The series that keeps the fault open, although its node has recovered.
    pub series: Option<Series>,
    pub last_occurrence: LastOccurrence,
    /// The matches of the latest occurrence, and their consequences.
    pub lines: Vec<RuleLines<'a>>,
}

impl<'a> NodeFinding<'a> {
    /// Orders findings so that the one that should supply the text of an event comes first.
    fn compare_by_fit(&self, other: &Self) -> Ordering {
        let urgency = |finding: &Self| (finding.observed.resolved.is_some(), Reverse(finding.severity));
        let by_urgency = urgency(self).cmp(&urgency(other));
        let by_precedence = other.precedence.total_cmp(&self.precedence);
        let by_symptoms = other.observed.explains.len().cmp(&self.observed.explains.len());
        let by_start = self.observed.began.cmp(&other.observed.began);

        by_urgency.then(by_precedence).then(by_symptoms).then(by_start)
    }

    /// Returns the key that all findings of one event share. It is `None` for the silent death of a server.
    fn event_kind(&self) -> Option<&'a str> {
        match &self.rule.diagnosis.together {
            // Servers that died together are one event, even if only some of them have a journal that shows why.
            Some(_) if self.scope.is_silent_end && !self.last_occurrence.is_freeze => None,
            Some(texts) => Some(texts.title.as_str()),
            None => Some(self.rule.id.as_str()),
        }
    }

    /// Returns whether this finding describes, for a further node, the same event as the findings in `event`.
    fn belongs_to(&self, event: &[Self]) -> bool {
        let Some(first) = event.first() else { return false };

        // Servers that died together remain one event even if only some of them have been restarted.
        self.rule.blame == Blame::Own
            && first.last_occurrence.coincides_with(self.last_occurrence)
            && (self.scope.is_silent_end || self.has_status_of(first))
            && (self.rule.diagnosis.together.is_some() || first.values.have_same_cause(&self.values))
            && event.iter().all(|other| other.observed.node != self.observed.node)
    }

    /// Returns whether both findings agree in being resolved and in being harmless. Past faults must also belong to the
    /// same incident.
    fn has_status_of(&self, first: &Self) -> bool {
        let is_past_fault = first.observed.resolved.is_some() && first.severity > Severity::Info;
        let is_other_incident = is_past_fault && first.scope.incident != self.scope.incident;

        first.observed.resolved.is_some() == self.observed.resolved.is_some()
            && !is_other_incident
            && (first.severity == Severity::Info) == (self.severity == Severity::Info)
    }
}

/// The cluster and time of the most recent rule match of a finding.
#[derive(Clone, Copy)]
pub(crate) struct LastOccurrence {
    cluster: ClusterId,
    at: Option<NaiveDateTime>,
    /// The largest time difference at which another occurrence is the same event.
    tolerance: TimeDelta,
    /// The last view of a server that ended without logging its end. The last lines of idle servers can be hours apart,
    /// but servers that share their last view never saw each other leave and therefore died together.
    view_at_death: Option<(GaleraId, u64)>,
    /// The log has ended because its server is frozen, which is another event than the death of a peer.
    is_freeze: bool,
}

impl LastOccurrence {
    /// Describes a rule match. `is_silent_end` means that it reports a log that stops without a shutdown.
    pub(crate) fn from_match(model: &ClusterModel<'_>, rule_match: &RuleMatch, is_silent_end: bool) -> Self {
        let (log, burst) = (&model.logs()[rule_match.log], rule_match.burst(model));
        let has_died = |number: &usize| {
            is_silent_end && log.process(*number).is_some_and(|process| process.ending != ProcessEnding::Unknown)
        };
        let view_at_death =
            burst.map(|burst| burst.process).filter(has_died).and_then(|process| log.last_view(process));
        // A surviving peer would notice a death within the suspect timeout.
        let tolerance = if is_silent_end { EvsTimeouts::of(log).suspect } else { SAME_EVENT_WINDOW };
        let is_freeze =
            is_silent_end && model.node_of_log(rule_match.log).and_then(|node| model.sign_of_freeze(node)).is_some();
        Self {
            is_freeze,
            cluster: log.cluster,
            at: burst.and_then(|burst| burst.first.instant()),
            tolerance,
            view_at_death,
        }
    }

    /// Returns whether both are the same event: in one cluster, and in the same last view or, if a view is unknown,
    /// close in time.
    fn coincides_with(self, other: Self) -> bool {
        let in_time = self.at.zip(other.at).is_some_and(|(left, right)| (left - right).abs() <= self.tolerance);
        self.cluster == other.cluster
            && self.view_at_death.zip(other.view_at_death).map_or(in_time, |(left, right)| left == right)
    }
}

/// Merges the findings that describe one event on different nodes. Findings that blame a peer are not merged into
/// others. The finding of an event that fits the evidence best supplies the text.
pub(crate) fn merge<'a>(
    mut findings: Vec<NodeFinding<'a>>,
    model: &'a ClusterModel<'a>,
    answers: &Rc<QuorumAnswers<'a>>,
) -> Vec<Finding<'a>> {
    findings.sort_by(NodeFinding::compare_by_fit);

    let mut events: BTreeMap<Option<&str>, Vec<Vec<NodeFinding<'a>>>> = BTreeMap::new();
    for finding in findings {
        let similar_events = events.entry(finding.event_kind()).or_default();
        match similar_events.iter_mut().find(|event| finding.belongs_to(event)) {
            Some(event) => event.push(finding),
            None => similar_events.push(vec![finding]),
        }
    }

    events.into_values().flatten().filter_map(|event| merge_event(event, model, answers)).collect()
}

/// Merges the findings of one event into the first. Returns `None` if there are none.
fn merge_event<'a>(
    event: Vec<NodeFinding<'a>>,
    model: &'a ClusterModel<'a>,
    answers: &Rc<QuorumAnswers<'a>>,
) -> Option<Finding<'a>> {
    let mut event = event.into_iter();
    let NodeFinding { rule, severity, precedence, maturity, mut observed, mut scope, values, series, lines, .. } =
        event.next()?;
    let (node, answers) = (observed.node.clone(), Rc::clone(answers));
    let mut text = LogText { model, rule, maturity, node, values, series, others: Vec::new(), answers, lines };

    for other in event {
        text.others.push((other.observed.node.clone().unwrap_or_default(), other.values));
        text.lines.extend(other.lines);
        scope.nodes_out.extend(other.scope.nodes_out);
        scope.is_retried &= other.scope.is_retried;
        scope.is_on_stopped_nodes &= other.scope.is_on_stopped_nodes;
        merge_into(&mut observed, other.observed);
    }

    let (source, role) = (Source::Log, Some(rule.role));
    Some(Finding { source, rule: &rule.id, role, severity, precedence, observed, scope, text: Box::new(text) })
}

/// Adds the nodes, counts, times, evidence and consequences of `other`. The merged fault is over only if both are.
fn merge_into(into: &mut ObservedFault, other: ObservedFault) {
    let nodes: BTreeSet<&NodeId> = into.node.iter().chain(&other.node).flat_map(NodeList::iter).collect();
    into.observed_by = nodes.into_iter().cloned().collect();
    into.node = Some(into.observed_by.iter().collect());
    into.count += other.count;
    into.first_seen = into.first_seen.min(other.first_seen);
    into.onset = into.onset.min(other.onset);
    into.last_seen = into.last_seen.max(other.last_seen);
    into.resolved = into.resolved.zip(other.resolved).map(|(own, other)| if other.at > own.at { other } else { own });
    into.latest = into.latest.zip(other.latest).map(|(left, right)| (left.0.min(right.0), left.1.max(right.1)));

    let mut cited = BTreeSet::new();
    into.evidence.extend(other.evidence);
    into.evidence.sort_by_key(|line| line.role);
    into.evidence.retain(|line| cited.insert((line.input.clone(), line.line)));
    into.evidence.truncate(MAX_EVIDENCE_LINES);
    into.explains.extend(other.explains);
    into.explains.sort_by(|left, right| (&left.rule, &left.node).cmp(&(&right.rule, &right.node)));
    into.explains.dedup_by(|next, known| {
        let is_same = (&next.rule, &next.node) == (&known.rule, &known.node);
        known.count += if is_same { next.count } else { 0 };
        is_same
    });
}

/// The rule and the values from which the text of a finding in the logs is written.
struct LogText<'a> {
    model: &'a ClusterModel<'a>,
    rule: &'a Rule,
    maturity: Option<Maturity>,
    /// The node at fault that `values` are about.
    node: Option<NodeList>,
    values: MatchPlaceholders<'a>,
    series: Option<Series>,
    /// The further nodes on which the event happened, each with its values.
    others: Vec<(NodeList, MatchPlaceholders<'a>)>,
    answers: Rc<QuorumAnswers<'a>>,
    /// The lines of the event on all nodes, which select among the `answers`.
    lines: Vec<RuleLines<'a>>,
}

impl FindingText for LogText<'_> {
    fn describe(&self, observed: &ObservedFault) -> Description {
        let mut text = self.write_rule_text(observed);
        self.answers.explain(&mut text, observed, self.rule, &self.lines);
        crash::explain(&mut text, self.rule, &self.lines, self.model);

        if let Some(Series { count, duration }) = self.series {
            let duration = format_seconds(duration.num_seconds());
            text.title = format!("{} ({count} times in {duration})", text.title);
            // The node is in service, so it needs neither a start nor new data.
            text.remedy.retain(|remedy| !remedy.kind.is_left_to_planner(remedy.risk));
            if text.remedy.iter().all(|remedy| remedy.kind == RemedyKind::Prevention) {
                let step = "Check the network links and the hosts at the times that galera-rca incidents lists.";
                text.remedy.insert(0, RemedyStep::new(RemedyKind::Investigate, Risk::None, step.to_owned()));
            }
            text.verify.retain(|check| check.spec.source.template.reads_history);
        }
        text
    }

    fn conditions(&self) -> RuleConditions {
        // Between two failures, the present state neither confirms nor refutes their cause.
        if self.series.is_some() {
            return RuleConditions::default();
        }

        let mut checks = build_checks(&self.rule.verify, &self.values);
        for (node, values) in &self.others {
            add_checks(&mut checks, node, build_checks(&self.rule.verify, values));
        }
        let alternatives = self.rule.alternatives.iter().filter(|alternative| alternative.condition.is_some());
        RuleConditions {
            checks: checks.into_iter().map(|check| check.spec).filter(|spec| spec.condition.is_some()).collect(),
            alternatives: alternatives.map(|alternative| build_alternative(alternative, &self.values).spec).collect(),
            has_no_usual_cause: self.rule.alternatives.iter().any(|alternative| alternative.remedy.is_some()),
        }
    }
}

impl LogText<'_> {
    fn write_rule_text(&self, observed: &ObservedFault) -> Description {
        let Rule { title, area: category, alternatives, verify, remedy, sources, diagnosis: texts, .. } = self.rule;
        let (cause, why, impact) = (&texts.cause, &texts.why, &texts.impact);
        let tags = &Vec::from_iter(self.rule.known_tags());
        let shared = (!self.others.is_empty()).then(|| Vec::from_iter(remedy.iter().map(for_several_nodes)));
        let remedy = shared.as_ref().unwrap_or(remedy);
        let template = Template { title, category, tags, cause, why, impact, alternatives, verify, remedy, sources };

        let mut text = template.fill(observed, &self.values);
        text.maturity = self.maturity;
        for (node, values) in &self.others {
            add_checks(&mut text.verify, node, build_checks(verify, values));
        }

        match texts.together.as_deref() {
            Some(together) if !self.others.is_empty() => self.write_for_several_nodes(&mut text, observed, together),
            _ => self.name_nodes(&mut text, observed),
        }
        text
    }

    /// Replaces the title, the cause and the impact with the rule's texts for an event on several nodes. Only the
    /// values that all nodes share are filled in.
    fn write_for_several_nodes(&self, text: &mut Description, observed: &ObservedFault, together: &MultiNodeTexts) {
        let names = format_name_list(&Vec::from_iter(observed.nodes().iter()));
        let is_common =
            |name: &str, value: &_| self.others.iter().all(|(_, other)| other.get(name, None).as_ref() == Some(value));
        let lookup = |name: &str| match name {
            "node" => Some((names.clone(), CaptureType::Text)),
            _ => self.values.get(name, None).filter(|value| is_common(name, value)),
        };

        text.title = fill::fill_text(&together.title, &lookup);
        text.cause = fill::fill_text(&together.cause, &lookup).into();
        text.impact = fill::fill_text(&together.impact, &lookup);

        // The suspects are known only if the hosts have survived.
        if lookup("suspects").is_none() {
            text.verify.sort_by_key(|check| !check.spec.is_first_if_together);
        }
    }

    /// Rewrites the title and the cause so that both name the nodes of the event.
    fn name_nodes(&self, text: &mut Description, observed: &ObservedFault) {
        let is_merged = !self.others.is_empty();
        let nodes = Vec::from_iter(self.node.iter().flat_map(NodeList::iter));
        let all = observed.nodes();
        let also_on = all.iter().filter(|node| is_merged && !nodes.contains(node)).collect();
        let observers = if is_merged { nodes.clone() } else { observed.observed_by.iter().collect() };
        let subject = DiagnosisNodes { nodes, observers, also_on };

        let render = |text: &str| self.values.render_text(text);
        text.title = subject.title(&self.rule.title, render);
        text.cause = subject.cause(&self.rule.diagnosis.cause, render).into();
    }
}

/// Adds the checks for another node of an event. Nodes that need the same command share one check.
fn add_checks(checks: &mut Vec<DiagnosisCheck>, node: &NodeList, added: Vec<DiagnosisCheck>) {
    for check in added {
        // A check that is shown for a role, or for the host of the node, keeps its description.
        let shown_on = node.single().filter(|node| check.spec.shown_on.as_ref() == Some(*node));
        match checks.iter_mut().find(|known| known.run == check.run) {
            Some(known) if let Some(node) = shown_on.filter(|node| !known.spec.nodes.contains(node)) => {
                known.spec.nodes.push(node.clone());
                known.spec.nodes.sort();

                let nodes = NodeList::from_iter(&known.spec.nodes);
                known.on = nodes.to_string();
                known.spec.shown_on = nodes.single().cloned();
            }
            Some(_) => {}
            None => checks.push(check),
        }
    }
}

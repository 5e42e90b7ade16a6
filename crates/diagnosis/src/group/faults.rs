//! Combines the findings of all sources that describe one fault.
//!
//! A finding confirms a fault from the logs, is folded under the failure of which it is a symptom, or is the root of a
//! new fault. The lines of the logs have already been folded among themselves by [`crate::group::explained_matches`].

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_document::check::CheckSpec;
use galera_rca_document::id::{cluster_key, short_hash};
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{CheckOutcome, CheckResult, ClusterInfo, Effect, Evidence, Resolution, Source};
use galera_rca_model::thresholds::{MAX_CAUSE_TO_STALL_GAP, SAME_EVENT_WINDOW};
use galera_rca_readiness::{MissingFact, Obstacle, Readiness, Requirement, Stage, Status};
use galera_rca_rules::schema::{ResolvedBy, Role, Severity};
use galera_rca_rules::tables::{Handshake, Proof, config_check};
use galera_rca_rules::tag::Tag;

use super::consequences::fold_consequences;
use crate::finding::Finding;

/// What an open fault says about the failure in which it occurs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum FaultKind {
    /// It says what is wrong.
    #[default]
    Cause,
    /// It says that a server has died, which the events of its incident show too.
    Death,
    /// It says only that members are out of service, or what their absence does to the others.
    State,
    /// It says that something has failed, but not why.
    Symptom,
}

/// The highest confidence in a fault that its checks have refuted.
const REFUTED_CONFIDENCE: f64 = 0.01;

/// The highest confidence in a fault beside an error that no rule knows.
const DOUBTED_CONFIDENCE: f64 = 0.6;

/// A root finding with the findings of other sources that belong to it. It becomes one diagnosis.
pub(crate) struct Fault<'a> {
    /// The stable id of the diagnosis.
    pub id: String,
    pub root: Finding<'a>,
    /// The checks of files and settings that show the same cause as the root.
    pub confirmations: Vec<Finding<'a>>,
    pub symptoms: Vec<Fault<'a>>,
    /// What the fault does to the cluster at the end of the evidence. Only an open failure has an effect.
    pub effect: Option<Effect>,
    /// What the facts about its nodes say about its checks and alternatives.
    pub answers: Answers,
    /// The combined result of those checks. Without `galera-rca verify`, only a confirmation counts.
    pub verified: Option<CheckOutcome>,
    /// Whether current files prove that the condition which the logs show to have failed is met.
    pub is_corrected: bool,
    /// What would decide that condition, if the input does not.
    pub missing_fact: Option<MissingFact>,
    /// Whether the files contradict or complete the log rule, so that the confirmations have the nodes and the cause.
    pub is_overruled: bool,
    /// Whether another fault has caused it. It then gets no repair, but the data that it has changed is still restored.
    pub is_consequence: bool,
    /// Whether the failed operation of its node has an error that no rule knows, which may be the cause.
    pub is_beside_unknown_error: bool,
    pub kind: FaultKind,
}

/// Whose words state the cause of a fault.
pub(crate) enum CauseSource<'f, 'a> {
    /// Those of its root.
    Rule,
    /// Those of its confirmations. The rule lists what may be wrong, whereas they have seen what is, on each node.
    Obstacles,
    /// Those of a check that contradicts or completes the rule. It also has the nodes, the checks and the repair.
    Check(&'f Finding<'a>),
    /// Those of the rule's alternative with this check.
    Alternative(&'f CheckSpec),
}

/// What the facts say about the checks and the alternatives of one fault.
#[derive(Default)]
pub(crate) struct Answers {
    pub checks: Vec<(CheckSpec, CheckOutcome)>,
    pub alternatives: Vec<(CheckSpec, CheckOutcome)>,
    /// The alternative that is the cause.
    pub chosen: Option<CheckSpec>,
}

impl<'a> Fault<'a> {
    pub(crate) fn new(root: Finding<'a>) -> Self {
        let (id, confirmations, symptoms, effect, verified) = Default::default();
        Self {
            id,
            root,
            confirmations,
            symptoms,
            effect,
            answers: Answers::default(),
            verified,
            is_corrected: false,
            missing_fact: None,
            is_overruled: false,
            is_consequence: false,
            is_beside_unknown_error: false,
            kind: FaultKind::default(),
        }
    }

    /// Returns whether the executed checks have this combined result.
    pub(crate) fn has_check_result(&self, result: CheckResult) -> bool {
        self.verified.as_ref().is_some_and(|outcome| outcome.result == result)
    }

    /// Returns whether `verify` has ruled out the cause, so that the fault explains nothing. Data that is at risk stays so
    /// whatever has become of the cause.
    pub(crate) fn is_refuted(&self) -> bool {
        self.has_check_result(CheckResult::Refuted) && self.effect != Some(Effect::DataAtRisk)
    }

    /// Returns the confirmation whose cause replaces that of the log rule. An error is preferred to a warning.
    pub(crate) fn adopted_cause(&self) -> Option<&Finding<'a>> {
        self.confirmations.iter().min_by_key(|check| check.severity < Severity::Error).filter(|_| self.is_overruled)
    }

    /// Returns the nodes at fault or, if they are unknown, the nodes that observed the fault.
    pub(crate) fn nodes(&self) -> NodeList {
        let Some(cause) = self.adopted_cause() else { return self.root.nodes().collect() };
        // Other nodes may fail the same check.
        let same = self.confirmations.iter().filter(|check| check.rule == cause.rule);
        BTreeSet::from_iter(same.flat_map(Finding::nodes)).into_iter().collect()
    }

    /// Returns whether `node` is at fault, has observed the fault, or is named in its lines.
    pub(crate) fn mentions(&self, node: &NodeId) -> bool {
        let observed = &self.root.observed;
        self.nodes().contains(node) || observed.observed_by.contains(node) || observed.peers.contains(node)
    }

    /// Returns false if [`Self::nodes`] have only observed the fault of a peer that the logs do not name.
    pub(crate) fn are_nodes_known(&self) -> bool {
        self.root.observed.node.is_some() || self.adopted_cause().is_some()
    }

    /// Returns the confidence, from 0 to 1 with two decimal places.
    pub(crate) fn confidence(&self) -> f64 {
        let limit = match (self.is_refuted(), self.is_beside_unknown_error) {
            (true, _) => REFUTED_CONFIDENCE,
            (false, true) => DOUBTED_CONFIDENCE,
            (false, false) => 1.0,
        };
        (self.root.observed.confidence.min(limit) * 100.0).round() / 100.0
    }

    /// Returns the condition that the fault fails, with the option or file that it concerns.
    pub(crate) fn fails(&self) -> Option<&Requirement> {
        self.obstacle().map(|obstacle| &obstacle.fails).or(self.root.scope.fails.as_ref())
    }

    /// Returns whose words state the cause.
    pub(crate) fn cause_source(&self) -> CauseSource<'_, 'a> {
        if let Some(check) = self.adopted_cause() {
            return CauseSource::Check(check);
        }
        if let Some(spec) = &self.answers.chosen {
            return CauseSource::Alternative(spec);
        }

        let checks = &self.confirmations;
        let is_confirmed_on = |node: &NodeId| checks.iter().any(|check| check.nodes().any(|own| own == node));
        let are_all_obstacles = checks.iter().all(|check| self.is_proof(check) && check.scope.obstacle.is_some());
        let is_only_one = checks.len() == 1 && self.root.nodes().count() == 1;
        let covers_each_node = !checks.is_empty() && (is_only_one || self.root.nodes().all(is_confirmed_on));
        if are_all_obstacles && covers_each_node && self.setting_behind_risk().is_none() {
            CauseSource::Obstacles
        } else {
            CauseSource::Rule
        }
    }

    /// Returns the confirmation that shows which setting has put the data at risk, unless it replaces the whole cause.
    pub(crate) fn setting_behind_risk(&self) -> Option<&Finding<'a>> {
        let concerns_data = self.effect == Some(Effect::DataAtRisk) || self.root.has_tag(Tag::Bootstrap);
        self.confirmations.iter().find(|check| self.is_proof(check) && concerns_data && !self.is_overruled)
    }

    /// Returns whether a confirmation shows in the files why the fault is a failure.
    fn is_proof(&self, check: &Finding<'_>) -> bool {
        check.source == Source::Check && self.effect.is_some()
    }

    fn add_confirmation(&mut self, check: Finding<'a>) {
        if check.severity >= Severity::Error {
            self.root.observed.resolved = None;
            // The files show which node is at fault, where the logs only show that two nodes disagree.
            let names_other_node =
                |blamed: &NodeList| is_mismatch_in_force(&check) && check.nodes().any(|node| !blamed.contains(node));
            self.is_overruled |=
                check.source == Source::Check && self.root.observed.node.as_ref().is_none_or(names_other_node);
        }
        self.root.observed.confidence = self.root.observed.confidence.max(check.observed.confidence);
        self.root.precedence = self.root.precedence.max(check.precedence);
        self.confirmations.push(check);
    }

    /// Gives the fault the nodes, the cause and the repair of a check. Its times and its log lines remain.
    fn replace_cause(&mut self, check: Finding<'a>) {
        let root = &mut self.root;
        root.scope.tags.extend(check.scope.tags.iter().filter(|tag| **tag == Tag::Shortage));
        (root.rule, root.role, root.observed.confidence) = (check.rule, Some(Role::Cause), check.observed.confidence);
        root.observed.node.clone_from(&check.observed.node);
        root.observed.follows_error = false;
        // A peer logs only a warning about a frozen server or a bad path.
        if (check.has_tag(Tag::Departure) || check.has_tag(Tag::NetworkFault)) && root.severity < Severity::Error {
            root.severity = check.severity;
        }
        self.confirmations.clear();
        self.is_overruled = true;
        self.add_confirmation(check);
    }

    /// Makes the error through which a check has found its obstacle the first evidence, unless the rule cites that line. A
    /// line that only follows an error gives way to any evidence of the check.
    fn quote_error_of(&mut self, check: &Finding<'_>) {
        let any_line = check.observed.evidence.first().filter(|_| self.root.observed.follows_error);
        if let Some(line) = cited_error(check).or(any_line).filter(|_| !cites_same_error(&self.root, check)) {
            self.root.observed.evidence.insert(0, line.clone());
        }
    }

    /// Returns a key that is greater for the fault that is more likely to be in force.
    pub(crate) fn currency(&self) -> impl Ord + use<> {
        let Finding { role, observed, precedence, .. } = &self.root;
        let precedence = (precedence * 100.0) as i64;
        (self.root.is_open(), *role == Some(Role::Cause), observed.node.is_some(), observed.last_seen, precedence)
    }

    /// Returns the first obstacle that the files show for this fault.
    pub(crate) fn obstacle(&self) -> Option<&Obstacle> {
        [&self.root].into_iter().chain(&self.confirmations).find_map(|finding| finding.scope.obstacle.as_ref())
    }

    /// Returns whether the check that has found that obstacle has a tag.
    pub(crate) fn obstacle_has_tag(&self, tag: Tag) -> bool {
        self.obstacle()
            .and_then(|obstacle| config_check(obstacle.check_id))
            .is_some_and(|check| check.tags.contains(&tag))
    }

    pub(crate) fn add_symptom(&mut self, symptom: Self) {
        if !symptom.root.scope.is_state {
            self.root.severity = self.root.severity.max(symptom.root.severity);
        }

        // Each end of a connection logs its obstacle in another way, and the first of them shows when it began.
        let blocks_connection = self.is_overruled && self.obstacle().is_some_and(|found| found.blocks != Stage::Start);
        let (own, other) = (&mut self.root.observed, &symptom.root.observed);
        let is_other_end = symptom.root.source == Source::Log && symptom.root.role == Some(Role::Cause);
        if blocks_connection && is_other_end && symptom.root.is_open() {
            if let Some(((began, _), (earlier, _))) = own.latest.as_mut().zip(other.latest) {
                *began = earlier.min(*began);
            }
            if other.began.is_some() && other.began < own.began {
                (own.began, own.first_seen) = (other.began, other.first_seen);
            }
        }

        self.root.scope.nodes_out.extend_from_slice(&symptom.root.scope.nodes_out);
        self.root.scope.effect = self.root.scope.effect.max(symptom.root.scope.effect);
        self.symptoms.push(symptom);
    }
}

/// Folds `findings` into faults. The findings of the logs must come first. A fault that was resolved only after `until`
/// counts as open.
pub(crate) fn fold<'a>(
    findings: Vec<Finding<'a>>,
    readiness: &Readiness,
    until: Option<NaiveDateTime>,
) -> Vec<Fault<'a>> {
    let mut faults: Vec<Fault<'a>> = Vec::new();
    for mut finding in findings {
        if let Some(until) = until
            && finding.observed.resolved.take_if(|resolved| resolved.since.truncated_to_second() > until).is_some()
        {
            finding.scope.effect = Some(Effect::MemberOut);
        }

        if finding.scope.obstacle.as_ref().is_some_and(|obstacle| obstacle.fails.condition().handshake.is_some()) {
            add_handshake_obstacle(&mut faults, finding, readiness);
        } else {
            add_finding(&mut faults, finding, readiness);
        }
    }

    for fault in faults.iter_mut().filter(|fault| fault.root.is_open() && fault.confirmations.is_empty()) {
        compare_with_files(fault, readiness, until);
    }
    fold_consequences(&mut faults);
    faults
}

/// Adds a finding as the confirmation of a fault with the same cause, or else as the cause of the faults that its
/// obstacle explains, or else as a new fault.
fn add_finding<'a>(faults: &mut Vec<Fault<'a>>, finding: Finding<'a>, readiness: &Readiness) {
    let mut overruled = Vec::from_iter(faults.extract_if(.., |fault| is_overruled_by(fault, &finding, readiness)));

    // A warning about the next start would be hidden in a fault that is over.
    let is_latent = finding.scope.obstacle.is_some() && finding.severity < Severity::Error;
    let may_be_over = overruled.is_empty() && !is_latent;
    let is_same_fault = |root: &Finding<'_>| has_same_cause(&finding, root) && (root.is_open() || may_be_over);
    if !finding.scope.prevents_start
        && let Some(confirmed) = most_current(faults, is_same_fault)
    {
        confirmed.add_confirmation(finding);
        overruled.into_iter().for_each(|symptom| confirmed.add_symptom(symptom));
        return;
    }

    overruled.sort_by_key(|fault| closeness_to_check(&fault.root, &finding));
    if let Some(mut fault) = overruled.pop() {
        fault.root.observed.resolved = None;
        fault.quote_error_of(&finding);
        fault.replace_cause(finding);
        overruled.into_iter().for_each(|symptom| fault.add_symptom(symptom));
        faults.push(fault);
        return;
    }

    add_new_fault(faults, Fault::new(finding));
}

/// Returns whether the obstacle of `check` contradicts or explains a fault.
fn is_overruled_by(fault: &Fault<'_>, check: &Finding<'_>, readiness: &Readiness) -> bool {
    let Some(obstacle) = &check.scope.obstacle else { return false };
    overrules(obstacle, fault, readiness)
        || follows_error_of(fault, check)
        || (is_symptom_of_obstacle(fault, obstacle, readiness) && !check.scope.prevents_start)
}

/// Returns a key that is greater for the finding in the logs that shows the obstacle of `check` more directly.
fn closeness_to_check(logged: &Finding<'_>, check: &Finding<'_>) -> impl Ord + use<> {
    let has_same_error = cites_same_error(logged, check);
    let is_involved = check.nodes().any(|node| logged.involves(node));
    let precedence = (logged.precedence * 100.0) as i64;
    (has_same_error, logged.is_open(), logged.severity, is_involved, precedence, logged.observed.last_seen)
}

/// Folds the consequences of a new fault under it, and adds it to `faults` or to the one of which it is a symptom.
fn add_new_fault<'a>(faults: &mut Vec<Fault<'a>>, mut fault: Fault<'a>) {
    let is_consequence =
        |other: &mut Fault<'_>| causes(&fault.root, &other.root) || keeps_out_same_nodes(&fault.root, &other.root);
    let consequences = Vec::from_iter(faults.extract_if(.., is_consequence));
    for consequence in consequences {
        fault.add_symptom(consequence);
    }

    match most_current(faults, |root| is_symptom_of(&fault.root, root)) {
        Some(cause) => cause.add_symptom(fault),
        None => faults.push(fault),
    }
}

/// Records whether the current files show that a fault in the logs is corrected, or else which fact would decide that.
fn compare_with_files(fault: &mut Fault<'_>, readiness: &Readiness, until: Option<NaiveDateTime>) {
    if fault.root.source != Source::Log || may_blame_stranger(&fault.root, readiness) {
        return;
    }

    fault.is_corrected = until.is_none() && is_corrected(&fault.root, readiness);
    if fault.is_corrected {
        return;
    }

    let Some(requirement) = &fault.root.scope.fails else { return };
    let nodes: NodeList = fault.root.nodes().collect();
    fault.missing_fact = nodes.iter().find_map(|node| match readiness.status(node, requirement) {
        Status::Unknown(fact) => Some(fact),
        Status::Met | Status::Unmet(_) => None,
    });
}

/// Returns whether the current files prove that a logged fault has been removed. If several joiners have the same symptom,
/// some of them may have it only because of an obstacle that is a fault of its own.
fn is_corrected(logged: &Finding<'_>, readiness: &Readiness) -> bool {
    let failed = logged.scope.fails.as_ref();
    let is_removed = |node: &NodeId| {
        failed.is_some_and(|failed| readiness.status(node, failed) == Status::Met)
            || readiness.has_removed_cause_of(node, logged.rule)
    };
    let is_explained = |node: &NodeId| {
        failed.is_some_and(|failed| failed.condition().is_for_transfer) && readiness.has_obstacle_to_transfer(node)
    };
    logged.nodes().any(is_removed) && logged.nodes().all(|node| is_removed(node) || is_explained(node))
}

/// Returns whether the other end of a connection, which the logs do not name, may be no member. It is one if all nodes have
/// logged a mismatch of their settings, and it does not matter if the nodes that logged it have changed their own.
fn may_blame_stranger(logged: &Finding<'_>, readiness: &Readiness) -> bool {
    let is_among_members = logged.scope.fails.as_ref().is_some_and(|failed| {
        failed.condition().met_when == Some(Proof::SettingsAgree)
            && (logged.nodes().count() == readiness.node_count()
                || logged.nodes().all(|node| readiness.has_changed_option_of(node, failed)))
    });
    logged.observed.node.is_none() && !is_among_members
}

/// Returns whether an open fault in the logs, which no other obstacle explains, is a known symptom of `obstacle`.
fn is_symptom_of_obstacle(fault: &Fault<'_>, obstacle: &Obstacle, readiness: &Readiness) -> bool {
    let logged = &fault.root;
    let is_involved = |node: &NodeId| logged.involves(node) || logged.observed.peers.contains(node);
    let is_related =
        obstacle.repair.nodes.iter().chain(&obstacle.keeps_out).any(is_involved) || logged.observed.node.is_none();

    // Several nodes can log the same symptom for different reasons, and one of those may not be in the files.
    let is_explained = |node: &NodeId| {
        readiness.obstacles.iter().any(|other| other.has_symptom(logged.rule) && other.affects(node))
            || (obstacle.blocks == Stage::Transfer && readiness.has_obstacle_to_transfer(node))
    };
    let blamed = Vec::from_iter(logged.observed.node.iter().flat_map(NodeList::iter));

    // A later start that has failed for another reason does not show that an obstacle is gone.
    let is_hidden = logged.observed.resolved.is_some_and(|resolved| resolved.how == Resolution::LaterStart)
        && logged.nodes().any(|node| obstacle.is_on(node) && logged.scope.nodes_out.contains(node));

    logged.source == Source::Log
        && (logged.is_open() || is_hidden)
        && fault.obstacle().is_none()
        && obstacle.has_symptom(logged.rule)
        && is_related
        && (blamed.len() < 2
            || logged.scope.tags.contains(&Tag::QuorumArithmetic)
            || blamed.into_iter().all(is_explained))
}

/// Returns whether an open fault in the logs belongs to the failed operation whose first error the obstacle of `check` has
/// caused. A cause that another line proves is a fault of its own, and so is data that differs. A fault with the same
/// condition is confirmed instead.
fn follows_error_of(fault: &Fault<'_>, check: &Finding<'_>) -> bool {
    let (logged, Some(obstacle)) = (&fault.root, &check.scope.obstacle) else { return false };
    let Some(since) = obstacle.explains_since else { return false };
    let is_proven =
        logged.role == Some(Role::Cause) && !logged.observed.follows_error && !logged.has_tag(Tag::SeveralCauses);
    let is_cited = |line: &Evidence| {
        cited_error(check).is_some_and(|error| (&error.input, error.line) == (&line.input, line.line))
    };
    let has_same_condition = logged.scope.fails.as_ref().is_some_and(|failed| failed.has_condition_of(&obstacle.fails));
    let has_diverged = logged.scope.difference.is_some()
        || matches!(
            logged.scope.resolved_by,
            Some(ResolvedBy::SharedHistory | ResolvedBy::Resync | ResolvedBy::History)
        );

    logged.source == Source::Log
        && logged.is_open_error()
        && logged.observed.latest.is_some_and(|(_, last_line)| last_line >= since)
        && logged.nodes().all(|node| obstacle.affects(node))
        && fault.obstacle().is_none()
        && (!is_proven || logged.observed.evidence.iter().any(is_cited))
        && !(has_same_condition || has_diverged)
}

/// Returns the line of the error through which a check has found its obstacle.
fn cited_error<'f>(check: &'f Finding<'_>) -> Option<&'f Evidence> {
    check.scope.obstacle.as_ref()?.explains_since.and(check.observed.evidence.first())
}

fn cites_same_error(logged: &Finding<'_>, check: &Finding<'_>) -> bool {
    let lines = cited_error(check).zip(logged.observed.evidence.first());
    lines.is_some_and(|(error, own)| (&error.input, error.line) == (&own.input, own.line))
}

/// Returns the fault that is most likely to be in force among those whose root satisfies `predicate`.
fn most_current<'f, 'a>(
    faults: &'f mut [Fault<'a>],
    predicate: impl Fn(&Finding<'_>) -> bool,
) -> Option<&'f mut Fault<'a>> {
    faults.iter_mut().filter(|fault| predicate(&fault.root)).max_by_key(|fault| fault.currency())
}

/// Returns whether a check shows that a node is kept out by a setting in which it must agree with the members.
fn is_mismatch_in_force(check: &Finding<'_>) -> bool {
    let obstacle = check.scope.obstacle.as_ref().filter(|obstacle| !obstacle.is_latent);
    obstacle.is_some_and(|obstacle| obstacle.fails.condition().met_when == Some(Proof::SettingsAgree))
}

/// Returns whether a check of files or settings shows the same cause as a finding in the logs.
fn has_same_cause(check: &Finding<'_>, logged: &Finding<'_>) -> bool {
    let has_same_subject = match (&check.scope.obstacle, &logged.scope.fails) {
        (Some(obstacle), Some(failed)) if obstacle.fails.has_condition_of(failed) => obstacle.fails.overlaps(failed),
        _ => check.rule == logged.rule,
    };
    let is_same_cause = has_same_subject || check.scope.explains.iter().any(|rule| rule == logged.rule);
    // What a member would meet at its next join is not why it has seen a joiner fail.
    let is_only_observer = check.scope.obstacle.as_ref().is_some_and(|obstacle| {
        obstacle.is_latent && !obstacle.fails.condition().is_mutual && !logged.nodes().any(|node| obstacle.is_on(node))
    });
    // A member does not log the name of a peer that it refuses.
    let is_unnamed_peer = logged.observed.node.is_none() && is_mismatch_in_force(check);

    matches!(check.source, Source::Check | Source::Status)
        && !is_only_observer
        && logged.source == Source::Log
        && is_same_cause
        && (is_unnamed_peer || check.nodes().any(|node| logged.involves(node)))
}

/// Returns whether an open fault in the logs blames a node whose files are correct, while `obstacle` shows which one
/// is not. The logs of a refused connection look the same whichever end has the wrong file.
fn overrules(obstacle: &Obstacle, fault: &Fault<'_>, readiness: &Readiness) -> bool {
    let logged = &fault.root;
    let Some(failed) = logged.scope.fails.as_ref().filter(|failed| failed.overlaps(&obstacle.fails)) else {
        return false;
    };
    let is_about_group = failed.condition().is_mutual && obstacle.blocks != Stage::Transfer;
    if !is_about_group || !logged.is_open() || !fault.confirmations.is_empty() || logged.observed.node.is_none() {
        return false;
    }
    logged.nodes().any(|node| readiness.has_correct_files(node, failed))
}

/// Makes an obstacle to a TLS handshake the cause of the refusals that the logs show. Each end of a refused connection has
/// only guessed the node and the file, and the table of who accepts whom has decided them.
fn add_handshake_obstacle<'a>(faults: &mut Vec<Fault<'a>>, check: Finding<'a>, readiness: &Readiness) {
    // The check may only add a step to the repair of an earlier one.
    let is_part_of = |fault: &&mut Fault<'_>| {
        let mut findings = [&fault.root].into_iter().chain(&fault.confirmations);
        check.severity == Severity::Info && findings.any(|own| own.scope.explains.iter().any(|rule| rule == check.rule))
    };
    if let Some(fault) = faults.iter_mut().find(is_part_of) {
        return fault.add_symptom(Fault::new(check));
    }

    let obstacle = check.scope.obstacle.as_ref().filter(|_| check.severity >= Severity::Error);
    let is_explained = |fault: &mut Fault<'_>| {
        let is_decided = fault.confirmations.iter().any(|other| other.scope.obstacle.is_some());
        !is_decided && obstacle.is_some_and(|obstacle| explains_refusal(obstacle, &fault.root, readiness))
    };
    let mut refusals = Vec::from_iter(faults.extract_if(.., is_explained));
    refusals.sort_by_key(|fault| (fault.root.severity, fault.root.observed.last_seen));
    for refusal in refusals.iter_mut().filter(|refusal| !refusal.root.is_open()) {
        refusal.root.scope.nodes_out = observers_still_out(&refusal.root, readiness);
    }

    let is_split = |other: &mut Fault<'_>| {
        let needs_bootstrap = other.root.scope.prevents_bootstrap && !readiness.trust.has_running_server;
        // A firewall that the files show is a fault of its own.
        !needs_bootstrap
            && other.obstacle().is_none()
            && refusals.iter().any(|refusal| is_split_by(&other.root, &refusal.root))
    };
    let splits = Vec::from_iter(faults.extract_if(.., is_split));

    let Some(mut fault) = refusals.pop() else { return faults.push(Fault::new(check)) };
    fault.confirmations.clear();
    fault.replace_cause(check);
    for symptom in refusals.into_iter().chain(splits) {
        fault.root.observed.observed_by.extend_from_slice(&symptom.root.observed.observed_by);
        fault.add_symptom(symptom);
    }
    fault.root.observed.observed_by.sort();
    fault.root.observed.observed_by.dedup();
    faults.push(fault);
}

/// Returns whether an open loss of contact lasts because of refused handshakes. A node that logs those can reach its peer.
fn is_split_by(loss: &Finding<'_>, refusal: &Finding<'_>) -> bool {
    let Some(((began, _), (_, last_refusal))) = loss.observed.latest.zip(refusal.observed.latest) else { return false };
    let handshake = refusal.scope.fails.as_ref().and_then(|failed| failed.condition().handshake);
    let is_lost_contact = loss.scope.resolved_by == Some(ResolvedBy::Reconnect);
    // Two members that refuse each other can cost all others their quorum.
    let has_same_nodes =
        loss.scope.tags.contains(&Tag::QuorumArithmetic) || loss.nodes().any(|node| refusal.involves(node));
    is_lost_contact
        && loss.is_open()
        && handshake == Some(Handshake::Group)
        && has_same_nodes
        && began - last_refusal <= SAME_EVENT_WINDOW
}

/// Returns the nodes that have not been in service since they logged a finding.
fn observers_still_out(logged: &Finding<'_>, readiness: &Readiness) -> Vec<NodeId> {
    let Some((_, last_line)) = logged.observed.latest else { return Vec::new() };
    let is_still_out = |node: &&NodeId| readiness.trust.out_since.get(*node).is_some_and(|since| *since <= last_line);
    logged.observed.observed_by.iter().filter(is_still_out).cloned().collect()
}

/// Returns whether `obstacle` is the best explanation of an open finding in the logs about a refused handshake.
fn explains_refusal(obstacle: &Obstacle, logged: &Finding<'_>, readiness: &Readiness) -> bool {
    let Some(failed) = &logged.scope.fails else { return false };
    let Some(handshake) = failed.condition().handshake else { return false };
    // The SST script often shares the files of the group, and the repair of those is listed only once.
    let is_on_channel = handshake == Handshake::Sst || obstacle.fails.condition().handshake == Some(handshake);
    let has_closer_obstacle =
        !obstacle.fails.overlaps(failed) && readiness.obstacles.iter().any(|other| other.fails.overlaps(failed));
    let is_covered = |node| obstacle.is_on(node) || readiness.is_checked(node, &obstacle.fails);
    // The member that a rule blames may have regained its quorum, while the joiner that it refused is still out.
    let is_on_blamed_node =
        logged.nodes().any(|node| obstacle.is_on(node) && !readiness.trust.out_since.contains_key(node));
    let is_open = logged.is_open() || (is_on_blamed_node && !observers_still_out(logged, readiness).is_empty());
    is_open && is_on_channel && !has_closer_obstacle && logged.nodes().all(is_covered)
}

/// Returns whether a stall, or a difference between the catalogs, is the cause of an open finding on one of its nodes.
fn causes(cause: &Finding<'_>, other: &Finding<'_>) -> bool {
    let is_on_its_node = match cause.source {
        Source::Stall => cause.observed.observed_by.iter().any(|node| other.nodes().eq([node])),
        Source::Compare => other.nodes().all(|node| cause.nodes().any(|own| own == node)),
        _ => false,
    };
    is_on_its_node && other.is_open() && cause.scope.explains.iter().any(|rule| rule == other.rule)
}

/// Returns whether an open fault in the logs is only about nodes whose start `cause` prevents. A cause that such a node
/// has logged itself remains a fault of its own, unless `cause` lists its rule.
fn keeps_out_same_nodes(cause: &Finding<'_>, other: &Finding<'_>) -> bool {
    if !cause.scope.prevents_start || other.source != Source::Log || !other.is_open() {
        return false;
    }
    let is_affected = |node: &NodeId| cause.involves(node);
    let is_own = other.observed.observed_by.iter().any(is_affected);
    let is_symptom = cause.scope.obstacle.as_ref().is_some_and(|obstacle| obstacle.has_symptom(other.rule));
    if is_own && (is_symptom || cause.scope.explains.iter().any(|rule| rule == other.rule)) {
        return true;
    }
    let nodes_out = &other.scope.nodes_out;
    let ends_with_return = matches!(other.scope.resolved_by, Some(ResolvedBy::Rejoin | ResolvedBy::Reconnect));
    let is_own_cause = is_own && other.role == Some(Role::Cause);
    ends_with_return && !is_own_cause && !nodes_out.is_empty() && nodes_out.iter().all(is_affected)
}

/// Returns whether a finding about the present is only a symptom of an open failure in the logs.
fn is_symptom_of(symptom: &Finding<'_>, failure: &Finding<'_>) -> bool {
    if symptom.source == Source::Compare {
        return failure.source != Source::Compare && failure.is_open_error() && shows_in_catalogs(failure, symptom);
    }
    if failure.source != Source::Log || !failure.is_open_error() {
        return false;
    }
    if symptom.scope.is_state {
        return symptom.nodes().any(|node| failure.involves(node));
    }
    if symptom.source != Source::Stall || symptom.role != Some(Role::Symptom) || failure.role != Some(Role::Cause) {
        return false;
    }
    if symptom.observed.node.is_some() {
        return symptom.nodes().eq(failure.nodes());
    }
    let Some((logged, began)) = failure.observed.last_seen.zip(symptom.observed.first_seen) else { return false };
    (began.truncated_to_second() - logged.truncated_to_second()).abs() <= MAX_CAUSE_TO_STALL_GAP
}

/// Returns whether a finding in the catalogs only shows the result of a `failure` whose origin the logs or the settings have.
fn shows_in_catalogs(failure: &Finding<'_>, found: &Finding<'_>) -> bool {
    if found.has_tag(Tag::Inconsistency) {
        return failure.scope.difference.is_some();
    }
    found.has_tag(Tag::ReplicaChannel)
        && failure.scope.resolved_by == Some(ResolvedBy::Replication)
        && found.nodes().eq(failure.nodes())
}

/// Gives each fault an id that is derived from its cluster, rule, node and onset time.
///
/// External systems store these ids, so an id must not depend on anything that varies between runs or machines: file
/// paths, line numbers, rule text, or times adjusted for clock skew.
pub(crate) fn assign_ids(faults: &mut [Fault<'_>], cluster: &ClusterInfo) {
    let mut occurrences: BTreeMap<String, usize> = BTreeMap::new();
    for fault in faults {
        let nodes = fault.root.nodes().collect::<NodeList>().to_string();
        let observed = &mut fault.root.observed;
        let onset = observed.onset.or(observed.first_seen).map(ReportTimestamp::format_date_time).unwrap_or_default();
        let key =
            observed.cluster.get_or_insert_with(|| cluster_key(cluster.label.as_deref(), cluster.name.as_deref()));
        let id = short_hash(&[key, fault.root.rule, &nodes, &onset]);
        // An option file can violate the same configuration check twice, so duplicates get distinct ids.
        let occurrence = *occurrences.entry(id.clone()).and_modify(|count| *count += 1).or_insert(1);
        fault.id = if occurrence == 1 { id } else { short_hash(&[&id, &occurrence.to_string()]) };
    }
}

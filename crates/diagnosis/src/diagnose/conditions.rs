//! Decides the conditions of each fault from the facts about its nodes, and lets them choose among its possible causes.
//!
//! The facts are those of a collection, and those that `galera-rca verify` has gathered. Only `verify` asks whether a
//! cause is still present. Without it, a condition that is met now is only an observation, because the cause of an outage
//! remains its cause after somebody has removed it.

use std::collections::BTreeSet;

use galera_rca_document::check::CheckSpec;
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::{CheckOutcome, CheckResult, Source};
use galera_rca_readiness::Readiness;
use galera_rca_readiness::conditions::{BoundCondition, Circumstances, Decision, ExaminedNode, ServerState};
use galera_rca_rules::schema::Role;
use galera_rca_rules::tables::Decider;
use galera_rca_text::printable::sanitize;

use super::effect::ClusterEffects;
use crate::finding::{Finding, RuleConditions};
use crate::group::faults::Fault;
use crate::verify::{Verification, describe_remote, members, target_nodes};

/// Minimum confidence of a fault that a check has confirmed.
const CONFIRMED_CONFIDENCE: f64 = 0.99;

/// The facts about all nodes.
struct Facts<'a> {
    nodes: Vec<&'a ExaminedNode>,
    members: BTreeSet<NodeId>,
    readiness: &'a Readiness,
    /// Whether `verify` has asked, so that an undecided condition is reported too.
    is_requested: bool,
}

/// Answers the checks of `faults`, which must have their ids.
pub(super) fn decide(
    faults: &mut [Fault<'_>],
    readiness: &Readiness,
    effects: &ClusterEffects<'_>,
    verification: Option<&Verification>,
) {
    let collected = effects.configurations.iter().filter_map(|node| ExaminedNode::of_collected(node, effects.model));
    let collected = Vec::from_iter(collected);
    let nodes = merge_examined_nodes(verification, &collected);
    if nodes.is_empty() && verification.is_none() {
        return;
    }

    let facts =
        Facts { nodes, members: members(effects.model.logs()), readiness, is_requested: verification.is_some() };
    for fault in faults {
        let commands = verification.and_then(|verification| verification.commands.get(&fault.id));
        fault.answers.checks = commands.cloned().unwrap_or_default();

        // The report of a collection already has the observation of an obstacle as its cause. A report that ends at an
        // earlier time cannot use facts that were collected later.
        let is_undecided = fault.root.is_open() && fault.confirmations.is_empty() && !fault.is_corrected;
        if facts.is_requested || (is_undecided && effects.read.until.is_none()) {
            facts.decide_fault(fault);
        }
    }
}

/// Returns the nodes that `verify` has examined, followed by the `collected` ones that it has not.
fn merge_examined_nodes<'a>(
    verification: Option<&'a Verification>,
    collected: &'a [ExaminedNode],
) -> Vec<&'a ExaminedNode> {
    let mut nodes = Vec::from_iter(verification.into_iter().flat_map(|verification| &verification.nodes));
    for node in collected {
        if nodes.iter().all(|examined| examined.name() != node.name()) {
            nodes.push(node);
        }
    }
    nodes
}

impl Facts<'_> {
    /// Answers the checks and the alternatives of a fault, and lets an alternative replace a cause that is not proven.
    fn decide_fault(&self, fault: &mut Fault<'_>) {
        let conditions = if fault.is_overruled { RuleConditions::default() } else { fault.root.text.conditions() };
        let checks = self.answer_all(&conditions.checks, &fault.root);
        let alternatives = self.answer_all(&conditions.alternatives, &fault.root);
        let are_all_answered = checks.len() == conditions.checks.len();
        fault.answers.checks.extend(checks);

        let obstacle = fault.obstacle().filter(|obstacle| !obstacle.is_latent && fault.root.source == Source::Log);
        let mut outcome = match obstacle {
            Some(obstacle) => Some(to_outcome(CheckResult::Confirmed, obstacle.cause.trim_end_matches('.').to_owned())),
            None => combine(&fault.answers.checks),
        };

        let result = outcome.as_ref().map(|outcome| outcome.result);
        let is_refuted = are_all_answered && result == Some(CheckResult::Refuted);
        // A cause that the facts confirm also outranks one that they leave open. The state of a server does not count,
        // because a stopped peer makes the conditions about its ports unmet too.
        let is_unproven = result != Some(CheckResult::Confirmed)
            && !conditions.checks.is_empty()
            && conditions.checks.iter().flat_map(|spec| &spec.condition).all(|condition| !condition.is_about_state());
        let is_open_to_others = is_refuted || is_unproven || (conditions.has_no_usual_cause && obstacle.is_none());

        if is_open_to_others
            && fault.root.is_open()
            && let Some((spec, answer)) = alternatives.iter().find(|(spec, answer)| shows_cause(spec, answer))
        {
            self.choose_alternative(fault, spec);
            outcome = Some(answer.clone());
        }
        fault.answers.alternatives = alternatives;

        // The checks of a message without a usual cause test only some of its causes.
        if conditions.has_no_usual_cause
            && let Some(outcome) = &mut outcome
            && outcome.result == CheckResult::Refuted
        {
            outcome.result = CheckResult::Unclear;
        }

        // The cause of an outage remains its cause, but its repair is done.
        let is_repaired = is_refuted && !conditions.has_no_usual_cause && fault.answers.chosen.is_none();
        fault.is_corrected |= is_repaired && !self.is_requested;
        self.record_outcome(fault, outcome);
    }

    /// Makes the alternative `spec` the cause of a fault, on the nodes on which its condition is unmet.
    fn choose_alternative(&self, fault: &mut Fault<'_>, spec: &CheckSpec) {
        fault.root.observed.node = Some(self.nodes_at_fault(spec, &fault.root));
        fault.root.role = Some(Role::Cause);
        fault.is_corrected = false;
        fault.answers.chosen = Some(spec.clone());
    }

    /// Stores the combined `outcome` of the checks of a fault, and adjusts its confidence and its resolution.
    fn record_outcome(&self, fault: &mut Fault<'_>, outcome: Option<CheckOutcome>) {
        let is_confirmed = outcome.as_ref().is_some_and(|outcome| outcome.result == CheckResult::Confirmed);
        let observed = &mut fault.root.observed;
        // Every fault of the network, and a host without power, makes a connection fail.
        let is_specific = |(spec, answer): &(CheckSpec, CheckOutcome)| {
            let tests_connection = |condition: &BoundCondition| {
                matches!(condition.definition().decided_by, Some(Decider::GroupPortOpen | Decider::GroupPortAnswers))
            };
            answer.result != CheckResult::Confirmed || !spec.condition.as_ref().is_some_and(tests_connection)
        };
        if is_confirmed && fault.answers.checks.iter().chain(&fault.answers.alternatives).all(is_specific) {
            observed.confidence = observed.confidence.max(CONFIRMED_CONFIDENCE);
        }

        // An unmet condition shows that the fault still exists, even if the logs suggest a recovery.
        if fault.answers.checks.iter().any(|(spec, answer)| shows_cause(spec, answer)) {
            observed.resolved = None;
        }

        // That a cause is gone after its fault is over does not make the diagnosis wrong.
        let is_refuted = outcome.as_ref().is_some_and(|outcome| outcome.result == CheckResult::Refuted);
        let is_gone_as_expected = is_refuted && observed.resolved.is_some();
        fault.verified = outcome.filter(|_| (self.is_requested || is_confirmed) && !is_gone_as_expected);
    }

    /// Returns those of `specs` whose results are worth reporting, each with its result.
    fn answer_all(&self, specs: &[CheckSpec], finding: &Finding<'_>) -> Vec<(CheckSpec, CheckOutcome)> {
        specs.iter().filter_map(|spec| Some((spec.clone(), self.answer(spec, finding)?))).collect()
    }

    /// Returns the result of a check that names a condition, or `None` if it is not worth reporting.
    fn answer(&self, spec: &CheckSpec, finding: &Finding<'_>) -> Option<CheckOutcome> {
        // STATUS already shows the state of the collected servers.
        let condition = spec.condition.as_ref().filter(|condition| self.is_requested || !condition.is_about_state())?;
        let targets = target_nodes(spec, &finding.observed.observed_by, &self.members);
        let nodes = self.examined(&targets);
        if nodes.is_empty() {
            return self.is_requested.then(|| to_outcome(CheckResult::NotRun, describe_remote(spec, &targets)));
        }

        let (result, clause) = match self.decide(condition, &nodes, nodes.len() == targets.len(), finding) {
            Decision::Unmet(observation) => (CheckResult::Confirmed, observation),
            Decision::Met(observation) => (CheckResult::Refuted, observation),
            Decision::Unknown(reason) if self.is_requested => (CheckResult::Unclear, reason),
            Decision::Unknown(_) => return None,
        };
        Some(to_outcome(result, sanitize(&clause)))
    }

    fn examined(&self, ids: &[NodeId]) -> Vec<&ExaminedNode> {
        ids.iter().filter_map(|id| self.nodes.iter().copied().find(|node| NodeId::new(node.name()) == *id)).collect()
    }

    fn decide(
        &self,
        condition: &BoundCondition,
        nodes: &[&ExaminedNode],
        has_all_nodes: bool,
        finding: &Finding<'_>,
    ) -> Decision {
        let (last_seen, is_transfer) = (finding.observed.last_seen, finding.scope.is_transfer);
        let is_running = |node: &&&ExaminedNode| !matches!(node.server, ServerState::Stopped | ServerState::Unknown(_));
        let running = &Vec::from_iter(self.nodes.iter().filter(is_running).map(|node| node.name()));
        let (member_count, is_over) = (self.members.len(), finding.observed.resolved.is_some());
        self.readiness.decide(
            condition,
            Circumstances { nodes, has_all_nodes, running, member_count, last_seen, is_over, is_transfer },
        )
    }

    /// Returns the nodes on which the condition of a check is unmet.
    fn nodes_at_fault(&self, spec: &CheckSpec, finding: &Finding<'_>) -> NodeList {
        let mut nodes = self.examined(&target_nodes(spec, &finding.observed.observed_by, &self.members));
        nodes.retain(|node| {
            let decision = spec.condition.as_ref().map(|condition| self.decide(condition, &[node], false, finding));
            matches!(decision, Some(Decision::Unmet(_)))
        });
        nodes.into_iter().map(|node| NodeId::new(node.name())).collect()
    }
}

fn to_outcome(result: CheckResult, why: String) -> CheckOutcome {
    CheckOutcome { result, why, output: Vec::new() }
}

/// Returns whether a condition is unmet, and is more than the state of a server.
fn shows_cause(spec: &CheckSpec, answer: &CheckOutcome) -> bool {
    answer.result == CheckResult::Confirmed && spec.condition.as_ref().is_some_and(|own| !own.is_about_state())
}

/// Combines the results of the decisive checks. One confirmation is enough, but refuting requires that none is unclear or
/// was skipped. Returns `None` if there is no such check.
fn combine(answers: &[(CheckSpec, CheckOutcome)]) -> Option<CheckOutcome> {
    let precedence = [CheckResult::Confirmed, CheckResult::Unclear, CheckResult::NotRun, CheckResult::Refuted];
    precedence.into_iter().find_map(|result| {
        let (_, answer) = answers.iter().find(|(spec, answer)| spec.is_decisive() && answer.result == result)?;
        Some(to_outcome(result, answer.why.clone()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn combined(checks: &[(CheckResult, bool)]) -> Option<CheckResult> {
        let answer = |&(result, is_decisive): &(CheckResult, bool)| {
            let spec = CheckSpec { confirmed_by: is_decisive.then(|| "x".to_owned()), ..CheckSpec::default() };
            (spec, to_outcome(result, String::new()))
        };
        combine(&Vec::from_iter(checks.iter().map(answer))).map(|answer| answer.result)
    }

    #[test]
    fn one_check_confirms_but_refuting_takes_all() {
        use CheckResult::{Confirmed, NotRun, Refuted, Unclear};
        assert_eq!(combined(&[(Refuted, true), (NotRun, true), (Confirmed, true)]), Some(Confirmed));
        assert_eq!(combined(&[(Refuted, true), (Refuted, true)]), Some(Refuted));
        assert_eq!(combined(&[(Refuted, true), (NotRun, true)]), Some(NotRun));
        assert_eq!(combined(&[(Refuted, true), (Unclear, true)]), Some(Unclear));
        assert_eq!(combined(&[(Refuted, true), (Unclear, false)]), Some(Refuted), "only a decisive check counts");
        assert_eq!(combined(&[(Unclear, false)]), None);
    }
}

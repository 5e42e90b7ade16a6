//! Gives leads for a failure that has no proven cause, by the method of an engineer who has never seen the fault.
//!
//! 1. Which facts contradict each other? See [`contradictions`].
//! 2. What did the failed operation log first that healthy servers do not log? See [`lines`].
//! 3. What has changed since the last good start? See [`changes`].
//! 4. How does the node differ from its peers? See [`differences`] and [`own_settings`].
//!
//! A lead may add a read-only check to the plan, but no change. Missing facts only give fewer leads.

mod changes;
mod contradictions;
mod differences;
mod lines;
mod own_settings;

use galera_rca_document::explanation::Reason;
use galera_rca_document::headline::Headline;
use galera_rca_document::lead::{Lead, LeadKind};
use galera_rca_document::node_status::Answer;
use galera_rca_document::{CheckResult, ConfidenceLevel, Diagnosis, Evidence, EvidenceRole, RemedyStep, Source};
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::unusual::UnusualLines;
use galera_rca_readiness::NodeConfig;
use galera_rca_rules::schema::{RemedyKind, Risk, Role};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;

use super::Facts;
use super::headline::has_refuted_cause;
use crate::check::NodeEvidence;
use crate::group::faults::FaultKind;
use crate::write::causes::HeadlineEnding;

const MAX_LEADS: usize = 5;

/// Unusual lines take at most this many places, unless the other kinds leave more.
const PLACES_FOR_LINES: usize = 3;

/// A failure without a proven cause, and the evidence that may explain it.
struct Failure<'a> {
    model: &'a ClusterModel<'a>,
    evidence: &'a NodeEvidence<'a>,
    /// The nodes whose operation has failed.
    nodes: Vec<&'a NodeHistory<'a>>,
    /// The other nodes that take part in that operation, such as a donor.
    partners: Vec<&'a NodeHistory<'a>>,
    /// Whether the operation is a state transfer, and not a start or a connection.
    is_transfer: bool,
    /// Whether a log rule names a cause, although it is not sure of it and no file confirms it.
    has_likely_cause: bool,
}

impl<'a> Failure<'a> {
    fn configuration(&self, node: &NodeHistory<'_>) -> Option<&'a NodeConfig> {
        self.evidence.configurations.iter().find(|files| files.name == node.name)
    }

    fn has_failed(&self, node: &NodeHistory<'_>) -> bool {
        self.nodes.iter().any(|failed| failed.name == node.name)
    }

    /// Iterates over the failed nodes, and then over their partners.
    fn participants(&self) -> impl Iterator<Item = &'a NodeHistory<'a>> {
        self.nodes.iter().chain(&self.partners).copied()
    }
}

/// The observations about a failure without a proven cause.
#[derive(Default)]
pub(crate) struct Leads {
    pub leads: Vec<Lead>,
    /// The read-only steps of the plan that belong to no fault.
    pub inspections: Vec<RemedyStep>,
    /// How the headline says that the cause is not known, if it is not.
    pub missing_cause: Option<HeadlineEnding>,
}

impl Leads {
    /// Finds the leads for `headline`. `unusual` is present if that is about a present failure.
    pub(super) fn find<'a>(
        facts: &Facts<'_>,
        headline: &Headline,
        model: &'a ClusterModel<'a>,
        evidence: &'a NodeEvidence<'a>,
        unusual: Option<&UnusualLines<'_>>,
    ) -> Self {
        let first = facts.diagnosis_of(headline);
        let of_failure = unusual.and_then(|unusual| match find_failure(facts, first, model, evidence) {
            Some(failure) => Some(Self::without_cause(facts, first, &failure, unusual)),
            None => find_failure_with_likely_cause(first?, model, evidence)
                .map(|failure| Self::beside_likely_cause(&failure)),
        });
        let of_errors =
            || if first.is_none() { lines::of_unknown_errors(&facts.situation.unexplained) } else { Vec::new() };

        let mut found = of_failure.unwrap_or_else(|| Self { leads: of_errors(), ..Self::default() });
        found.inspections.splice(0..0, contradictions::mount_checks(model, &evidence.configurations));
        found
    }

    /// Returns how the nodes of `failure` differ from their peers.
    fn beside_likely_cause(failure: &Failure<'_>) -> Self {
        let settings = own_settings::find(failure);
        let mut leads = differences::find(failure, &settings);
        leads.truncate(MAX_LEADS);
        Self { leads, inspections: Vec::from_iter(own_settings::to_check(failure, &settings)), missing_cause: None }
    }

    /// Returns the leads of all kinds, with their checks. `first` is the diagnosis of the headline.
    fn without_cause(
        facts: &Facts<'_>,
        first: Option<&Diagnosis>,
        failure: &Failure<'_>,
        unusual: &UnusualLines<'_>,
    ) -> Self {
        let (mut leads, mut checks) = contradictions::find(failure);
        let (settings, changes) = (own_settings::find(failure), &facts.situation.changes);
        if checks.is_empty() {
            checks.extend(own_settings::to_check(failure, &settings));
        }

        let mut lines = lines::find(failure, &facts.faults[..facts.listed], first, unusual);
        let further_lines = lines.split_off(lines.len().min(PLACES_FOR_LINES));
        leads.extend(
            lines.into_iter().chain(changes::find(failure, changes)).chain(differences::find(failure, &settings)),
        );

        let free_places = MAX_LEADS.saturating_sub(leads.len());
        let end_of_lines =
            leads.partition_point(|lead| matches!(lead.kind, LeadKind::Contradiction | LeadKind::UnusualLine));
        leads.splice(end_of_lines..end_of_lines, further_lines.into_iter().take(free_places));
        leads.truncate(MAX_LEADS);
        let inspections = (!leads.is_empty()).then(|| step_to_examine(&leads)).into_iter().chain(checks).collect();

        // Commands and services are usual on every host, so the plan does not depend on them.
        leads.extend(changes::find_activity(failure, changes));
        leads.truncate(MAX_LEADS);

        let missing_cause = match first.filter(|first| is_unproven(facts, first)) {
            // The headline says so already.
            Some(first) if has_refuted_cause(&facts.assessment(), first) => None,
            Some(first) if first.role == Some(Role::Cause) => Some(HeadlineEnding::UnrecognizedError),
            Some(_) => Some(HeadlineEnding::UnknownCause),
            None => Some(HeadlineEnding::NoCauseFor(failure.nodes.iter().map(|node| node.id()).collect())),
        };
        Self { leads, inspections, missing_cause }
    }
}

/// Returns the step of the plan that lists `leads`.
fn step_to_examine(leads: &[Lead]) -> RemedyStep {
    let summaries =
        Vec::from_iter(leads.iter().zip(1..).map(|(lead, number)| format!("({number}) {}", lead.summary())));
    let text = format!("No cause is proven. Examine these leads before you change anything. {}", summaries.join(" "));
    RemedyStep::new(RemedyKind::Investigate, Risk::None, text)
}

/// Returns whether a diagnosis reports a failure without its reason.
fn is_unproven(facts: &Facts<'_>, diagnosis: &Diagnosis) -> bool {
    let fault = facts.fault_of(diagnosis);
    let unknown = facts.explanation.nodes_kept_out_by(&Reason::Unknown);
    let is_on_unexplained_node = diagnosis.nodes().any(|node| unknown.contains(&node));
    let gives_no_reason = match fault.kind {
        FaultKind::Cause | FaultKind::Death => false,
        FaultKind::State => is_on_unexplained_node,
        FaultKind::Symptom if diagnosis.tags.contains(&Tag::Bootstrap) => false,
        FaultKind::Symptom => is_on_unexplained_node || diagnosis.is_symptom() || diagnosis.follows_error,
    };
    diagnosis.effect.is_some() && (gives_no_reason || fault.is_beside_unknown_error)
}

/// Returns the open failure that has no proven cause, if there is one.
fn find_failure<'a>(
    facts: &Facts<'_>,
    first: Option<&Diagnosis>,
    model: &'a ClusterModel<'a>,
    evidence: &'a NodeEvidence<'a>,
) -> Option<Failure<'a>> {
    let unproven =
        Vec::from_iter(facts.assessment().diagnoses.iter().filter(|diagnosis| is_unproven(facts, diagnosis)));

    // The explanation covers only members that are out of service, and does not know the unrecognized errors.
    let mut unknown = facts.explanation.nodes_kept_out_by(&Reason::Unknown);
    if let Some(first) = unproven.first().filter(|own| first.is_some_and(|first| first.rank == own.rank)) {
        unknown.extend(first.nodes().filter(|_| facts.fault_of(first).kind != FaultKind::State));
    }
    let nodes = Vec::from_iter(model.nodes().filter(|node| unknown.contains(&&node.id())));
    if nodes.is_empty() {
        return None;
    }

    let is_transfer = nodes.iter().any(|node| model.is_refused_a_donor(node) || model.has_requested_transfer(node));
    let is_partner = |node: &&NodeHistory<'_>| {
        let is_mentioned = unproven.iter().any(|diagnosis| facts.fault_of(diagnosis).mentions(&node.id()));
        let may_be_donor = is_transfer && model.service_of(node).serves >= Answer::Probably;
        nodes.iter().all(|failed| failed.name != node.name) && (is_mentioned || may_be_donor)
    };
    let partners = model.nodes().filter(is_partner).collect();

    Some(Failure { model, evidence, nodes, partners, is_transfer, has_likely_cause: false })
}

/// Returns the failure of the headline, if its rule only names the usual cause of a message, and the collected files do not
/// confirm that. How its nodes differ from their peers may show another cause.
fn find_failure_with_likely_cause<'a>(
    first: &Diagnosis,
    model: &'a ClusterModel<'a>,
    evidence: &'a NodeEvidence<'a>,
) -> Option<Failure<'a>> {
    let is_about_event =
        |tag: &Tag| matches!(tag, Tag::ServerDeath | Tag::Bootstrap | Tag::Inconsistency | Tag::MembersAbsent);
    let is_usual_cause =
        first.source == Source::Log && first.node_known && first.confidence_level != ConfidenceLevel::High;
    let is_confirmed = first.verified.as_ref().is_some_and(|answer| answer.result == CheckResult::Confirmed);
    let is_proven = is_confirmed || first.is_obstacle();
    if !is_usual_cause || is_proven || first.is_corrected || first.tags.iter().any(is_about_event) {
        return None;
    }

    let is_collected = |node: &&NodeHistory<'_>| first.node.contains(&node.id()) && node.live.collection.is_some();
    let nodes = Vec::from_iter(model.nodes().filter(is_collected));
    let failure = Failure { model, evidence, nodes, partners: Vec::new(), is_transfer: false, has_likely_cause: true };
    Some(failure).filter(|failure| !failure.nodes.is_empty())
}

/// Creates a lead from unescaped text. `source` is the input, the number and the text of the line that shows it.
fn new_lead(kind: LeadKind, node: NodeId, statement: &str, source: Option<(&str, u64, &str)>) -> Lead {
    let source = source.map(|(input, line, text)| Evidence {
        input: sanitize(input),
        line,
        node: node.clone().into(),
        time: None,
        text: sanitize(text),
        role: EvidenceRole::Supports,
        note: String::new(),
        deciding: String::new(),
    });
    Lead { kind, nodes: vec![node], statement: sanitize(statement), source }
}

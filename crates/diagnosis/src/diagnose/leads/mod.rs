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

use galera_rca_document::explanation::{FaultKind, Reason};
use galera_rca_document::lead::{Lead, LeadKind};
use galera_rca_document::node_status::Answer;
use galera_rca_document::{ConfidenceLevel, Diagnosis, Document, Evidence, EvidenceRole, RemedyStep, Source, Verdict};
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::unusual::UnusualLines;
use galera_rca_readiness::NodeConfig;
use galera_rca_rules::schema::{RemedyKind, Risk, Role};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

use crate::check::NodeEvidence;
use crate::diagnose::OpenFaults;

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

/// Adds the leads to a document that has its headline, and their read-only checks to `open`.
pub(super) fn add_leads<'a>(
    document: &mut Document,
    open: &mut OpenFaults,
    table: &RuleTable,
    model: &'a ClusterModel<'a>,
    evidence: &'a NodeEvidence<'a>,
) {
    open.inspections.extend(contradictions::mount_checks(model, &evidence.configurations));
    if document.headline_diagnosis().is_none() {
        document.leads = lines::of_unknown_errors(document);
    }

    let is_only_forecast = !document.startup.is_empty() && !open.is_cluster_failure;
    if document.verdict != Verdict::Failure || document.describes_past() || is_only_forecast {
        return;
    }

    let unusual = UnusualLines::new(table, model.logs());
    lines::doubt_failures_beside_unknown_errors(document, model, &unusual);

    if let Some(failure) = find_failure(document, model, evidence) {
        add_leads_without_cause(document, open, &failure, &unusual);
    } else if let Some(failure) = find_failure_with_likely_cause(document, model, evidence) {
        let settings = own_settings::find(&failure);
        document.leads = differences::find(&failure, &settings);
        document.leads.truncate(MAX_LEADS);
        open.inspections.extend(own_settings::to_check(&failure, &settings));
    }
}

/// Adds the leads of all kinds and their checks, and says in the headline that the cause of `failure` is not known.
fn add_leads_without_cause(
    document: &mut Document,
    open: &mut OpenFaults,
    failure: &Failure<'_>,
    unusual: &UnusualLines<'_>,
) {
    let (mut leads, mut checks) = contradictions::find(failure);
    let settings = own_settings::find(failure);
    if checks.is_empty() {
        checks.extend(own_settings::to_check(failure, &settings));
    }

    let mut lines = lines::find(failure, document, unusual);
    let further_lines = lines.split_off(lines.len().min(PLACES_FOR_LINES));
    leads.extend(
        lines.into_iter().chain(changes::find(failure, &document.changes)).chain(differences::find(failure, &settings)),
    );

    let free_places = MAX_LEADS.saturating_sub(leads.len());
    let end_of_lines =
        leads.partition_point(|lead| matches!(lead.kind, LeadKind::Contradiction | LeadKind::UnusualLine));
    leads.splice(end_of_lines..end_of_lines, further_lines.into_iter().take(free_places));
    leads.truncate(MAX_LEADS);

    let remark = describe_missing_cause(document, failure);
    document.headline.text += &remark;
    if !leads.is_empty() {
        open.inspections.push(step_to_examine(&leads));
    }
    open.inspections.extend(checks);

    // Commands and services are usual on every host, so the plan does not depend on them.
    leads.extend(changes::find_activity(failure, &document.changes));
    leads.truncate(MAX_LEADS);
    document.leads = leads;
}

/// Returns the end of the headline, which says that `failure` has no proven cause.
fn describe_missing_cause(document: &Document, failure: &Failure<'_>) -> String {
    match document.headline_diagnosis().filter(|first| is_unproven(document, first)) {
        // The headline says so already.
        Some(first) if document.has_refuted_cause(first) => String::new(),
        Some(first) if first.role == Some(Role::Cause) => "; an unrecognized error may be the cause".to_owned(),
        Some(_) => "; the cause is not known".to_owned(),
        None => {
            let nodes = Vec::from_iter(failure.nodes.iter().map(|node| node.id()));
            format!("; no cause is known for {}", format_name_list(&nodes))
        }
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
fn is_unproven(document: &Document, diagnosis: &Diagnosis) -> bool {
    let unknown = document.explanation.nodes_kept_out_by(&Reason::Unknown);
    let is_on_unexplained_node = diagnosis.nodes().any(|node| unknown.contains(&node));
    let gives_no_reason = match diagnosis.kind {
        FaultKind::Cause | FaultKind::Death => false,
        FaultKind::State => is_on_unexplained_node,
        FaultKind::Symptom if diagnosis.tags.contains(&Tag::Bootstrap) => false,
        FaultKind::Symptom => is_on_unexplained_node || diagnosis.is_symptom() || diagnosis.follows_error,
    };
    diagnosis.effect.is_some() && (gives_no_reason || diagnosis.is_beside_unknown_error)
}

/// Returns the open failure that has no proven cause, if there is one.
fn find_failure<'a>(
    document: &Document,
    model: &'a ClusterModel<'a>,
    evidence: &'a NodeEvidence<'a>,
) -> Option<Failure<'a>> {
    let unproven = Vec::from_iter(document.diagnoses.iter().filter(|diagnosis| is_unproven(document, diagnosis)));

    // The explanation covers only members that are out of service, and does not know the unrecognized errors.
    let mut unknown = document.explanation.nodes_kept_out_by(&Reason::Unknown);
    if let Some(first) = unproven.first().filter(|first| Some(first.rank) == document.headline.diagnosis) {
        unknown.extend(first.nodes().filter(|_| first.kind != FaultKind::State));
    }
    let nodes = Vec::from_iter(model.nodes().filter(|node| unknown.contains(&&node.id())));
    if nodes.is_empty() {
        return None;
    }

    let is_transfer = nodes.iter().any(|node| model.is_refused_a_donor(node) || model.has_requested_transfer(node));
    let is_partner = |node: &&NodeHistory<'_>| {
        let is_mentioned = unproven.iter().any(|diagnosis| mentions(diagnosis, &node.id()));
        let may_be_donor = is_transfer && model.service_of(node).serves >= Answer::Probably;
        nodes.iter().all(|failed| failed.name != node.name) && (is_mentioned || may_be_donor)
    };
    let partners = model.nodes().filter(is_partner).collect();

    Some(Failure { model, evidence, nodes, partners, is_transfer, has_likely_cause: false })
}

/// Returns whether `node` is at fault in a diagnosis, has observed it, or is one of its peers.
fn mentions(diagnosis: &Diagnosis, node: &NodeId) -> bool {
    diagnosis.node.contains(node) || diagnosis.observed_by.contains(node) || diagnosis.peers.contains(node)
}

/// Returns the failure of the headline, if its rule only names the usual cause of a message, and the collected files do not
/// confirm that. How its nodes differ from their peers may show another cause.
fn find_failure_with_likely_cause<'a>(
    document: &Document,
    model: &'a ClusterModel<'a>,
    evidence: &'a NodeEvidence<'a>,
) -> Option<Failure<'a>> {
    let first = document.headline_diagnosis().filter(|first| first.source == Source::Log && first.node_known)?;
    let is_about_event =
        |tag: &Tag| matches!(tag, Tag::ServerDeath | Tag::Bootstrap | Tag::Inconsistency | Tag::MembersAbsent);
    if first.confidence_level == ConfidenceLevel::High
        || first.is_obstacle()
        || first.is_corrected
        || first.tags.iter().any(is_about_event)
    {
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

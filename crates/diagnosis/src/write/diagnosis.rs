//! Builds a `Diagnosis` from the text of a rule or configuration check and the data that was observed. All diagnoses
//! are created here.

use galera_rca_document::explanation::FaultKind;
use galera_rca_document::{AlternativeCause, ConfidenceLevel, Diagnosis, RemedyStep};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::{self, Severity, Source};
use galera_rca_rules::tag::Tag;

use crate::finding::ObservedFault;
use crate::write::commands::checks::{Placeholders, build_alternative, build_checks};
use crate::write::commands::provider_plugin::adapt_remedy;
use crate::write::commands::remedy::build_remedy;

/// Limits the evidence lines of one diagnosis, to keep it readable.
pub(crate) const MAX_EVIDENCE_LINES: usize = 16;

/// The text and commands of a rule or configuration check, with placeholders not yet filled.
pub(crate) struct DiagnosisTemplate<'a> {
    pub id: &'a str,
    pub title: &'a str,
    pub category: &'a str,
    pub tags: &'a [Tag],
    pub cause: &'a str,
    pub why: &'a str,
    pub impact: &'a str,
    /// Other possible causes of the same evidence.
    pub alternatives: &'a [schema::Alternative],
    /// Commands that confirm or refute the diagnosis.
    pub verify: &'a [schema::Verify],
    pub remedy: &'a [schema::Remedy],
    pub sources: &'a [Source],
}

/// Fills a template with the observed data. [`crate::diagnose`] sets the fields that it decides, such as the rank and
/// the severity.
pub(crate) fn build_diagnosis(
    template: &DiagnosisTemplate<'_>,
    observed: ObservedFault,
    values: &dyn Placeholders,
) -> Diagnosis {
    let confidence = (observed.confidence * 100.0).round() / 100.0;
    let platform = values.platform();

    Diagnosis {
        rank: 0,
        rank_reason: String::new(),
        id: String::new(),
        connection: None,
        stall: None,
        crash: None,
        release_advice: None,
        rule: template.id.to_owned(),
        title: values.render_text(template.title),
        category: template.category.to_owned(),
        severity: Severity::Info,
        role: None,
        source: galera_rca_document::Source::Log,
        effect: None,
        cause: values.render_text(template.cause),
        quorum_reason: None,
        plain_cause: None,
        why: values.render_text(template.why),
        impact: values.render_text(template.impact),
        alternatives: build_alternatives(template, values, &platform),
        verify: build_checks(template.verify, values),
        settled: Vec::new(),
        remedy: build_remedies(template, values, &platform),
        platform,
        references: template.sources.iter().map(format_reference).collect(),
        confidence,
        confidence_level: ConfidenceLevel::from_confidence(confidence),
        maturity: None,
        origin: None,
        fix: None,
        node_known: observed.node.is_some(),
        node: observed.node.unwrap_or_else(|| observed.observed_by.iter().collect()),
        observed_by: observed.observed_by,
        first_seen: observed.first_seen,
        last_seen: observed.last_seen,
        began: observed.began,
        cluster: observed.cluster,
        peers: observed.peers,
        latest: observed.latest,
        follows_error: observed.follows_error,
        in_service_since: observed.resolved.map(|resolved| resolved.since),
        resolution: observed.resolved.map(|resolved| resolved.how),
        count: observed.count,
        evidence: observed.evidence,
        explains: observed.explains,
        verified: None,
        is_corrected: false,
        cause_in_files: None,
        is_suggestion: false,
        kind: FaultKind::default(),
        is_beside_unknown_error: false,
        fails: None,
        undecided: None,
        tags: template.tags.to_vec(),
    }
}

/// Builds the alternative causes whose checks apply to `platform`, each with the text of its repair.
fn build_alternatives(
    template: &DiagnosisTemplate<'_>,
    values: &dyn Placeholders,
    platform: &Platform,
) -> Vec<AlternativeCause> {
    let mut alternatives = Vec::new();
    for definition in template.alternatives {
        let remedy = definition.remedy_in(template.remedy);
        let repair = remedy.map(|remedy| values.render_text(&remedy.step)).unwrap_or_default();
        let alternative = AlternativeCause { repair, ..build_alternative(definition, values) };
        if !platform.is_foreign(&alternative.check) {
            alternatives.push(alternative);
        }
    }
    alternatives
}

/// Builds the remedy steps that apply to the kind of server at fault.
fn build_remedies(template: &DiagnosisTemplate<'_>, values: &dyn Placeholders, platform: &Platform) -> Vec<RemedyStep> {
    let applies = |kind| match kind {
        schema::ServerKind::Host => platform.is_host(),
        schema::ServerKind::Container => !platform.is_host(),
        schema::ServerKind::Voting => values.may_vote(),
    };

    template
        .remedy
        .iter()
        .filter(|definition| definition.only.is_none_or(applies))
        .map(|definition| build_remedy(definition, values))
        .map(|step| adapt_remedy(step, || values.server_versions()))
        .collect()
}

/// Formats a source as `repository path: "text": page`, omitting the parts that are absent.
fn format_reference(source: &Source) -> String {
    let location = [source.repo.as_deref(), source.path.as_deref()].into_iter().flatten().collect::<Vec<_>>().join(" ");
    let quotation = source.text.as_deref().map(|text| format!("\"{text}\""));
    [Some(location), quotation, source.page.clone()]
        .into_iter()
        .flatten()
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join(": ")
}

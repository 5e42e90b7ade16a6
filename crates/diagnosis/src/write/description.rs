//! Fills the text of a rule or check with the values of one finding. [`super::diagnosis`] combines these descriptions.

use galera_rca_document::crash::CrashSummary;
use galera_rca_document::data::DataStatement;
use galera_rca_document::incident::KeyEvent;
use galera_rca_document::stall::{BlockingConnection, StallDetails};
use galera_rca_document::{AlternativeCause, DiagnosisCheck, Evidence, RemedyStep};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::{self, Maturity, Source};
use galera_rca_rules::tag::Tag;

use crate::finding::ObservedFault;
use crate::write::commands::checks::{Placeholders, build_alternative, build_checks};
use crate::write::commands::provider_plugin::adapt_remedy;
use crate::write::commands::remedy::build_remedy;

/// Limits the evidence lines of one diagnosis, to keep it readable.
pub(crate) const MAX_EVIDENCE_LINES: usize = 16;

/// The text and commands of a rule or configuration check, with placeholders not yet filled.
pub(crate) struct Template<'a> {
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

/// What one source says about its finding. Most fields are described at those of the same name in
/// [`galera_rca_document::Diagnosis`].
pub(crate) struct Description {
    pub title: String,
    pub category: String,
    pub tags: Vec<Tag>,
    pub cause: CauseText,
    pub why: String,
    pub impact: String,
    pub evidence: Vec<Evidence>,
    pub alternatives: Vec<AlternativeCause>,
    pub verify: Vec<DiagnosisCheck>,
    pub remedy: Vec<RemedyStep>,
    pub references: Vec<String>,
    pub maturity: Option<Maturity>,
    pub connection: Option<BlockingConnection>,
    pub stall: Option<StallDetails>,
    pub crash: Option<Box<CrashSummary>>,
    pub release_advice: Option<String>,
    /// The platform that the node at fault runs on.
    pub platform: Platform,
    /// How the nodes came to differ, if the finding is an inconsistency whose origin is known.
    pub origin: Option<InconsistencyOrigin>,
}

/// What made the nodes differ, for the chain and the answer about the data.
#[derive(Clone, Debug, Default)]
pub(crate) struct InconsistencyOrigin {
    /// The events with which the chain begins. Each is the cause of the next, and the last one that of a vote.
    pub events: Vec<KeyEvent>,
    /// What is at risk, if the positions of the nodes cannot show that.
    pub data: Option<DataStatement>,
}

/// The sentences that state a cause.
#[derive(Clone, Default)]
pub(crate) struct CauseText {
    pub statement: String,
    /// The arithmetic of a loss of quorum, which follows the statement. CAUSE has it only where the weights matter.
    pub quorum_reason: Option<String>,
    /// The sentences that follow both.
    pub remarks: Vec<String>,
}

impl From<String> for CauseText {
    fn from(statement: String) -> Self {
        Self { statement, ..Self::default() }
    }
}

impl CauseText {
    /// Returns all sentences.
    pub(crate) fn complete(&self) -> String {
        self.join(self.quorum_reason.as_ref())
    }

    /// Returns the sentences without the arithmetic of a loss of quorum.
    pub(crate) fn without_quorum_reason(&self) -> String {
        self.join(None)
    }

    fn join(&self, quorum_reason: Option<&String>) -> String {
        let sentences = [&self.statement].into_iter().chain(quorum_reason).chain(&self.remarks);
        Vec::from_iter(sentences.map(String::as_str)).join(" ")
    }

    /// Makes `reason` the arithmetic of a loss of quorum, after the present sentences.
    pub(crate) fn add_quorum_reason(&mut self, reason: String) {
        *self = Self { quorum_reason: Some(reason), ..self.complete().into() };
    }
}

impl Template<'_> {
    /// Fills the template with `values`, and cites the lines that were `observed`.
    pub(crate) fn fill(&self, observed: &ObservedFault, values: &dyn Placeholders) -> Description {
        let platform = values.platform();
        Description {
            title: values.render_text(self.title),
            category: self.category.to_owned(),
            tags: self.tags.to_vec(),
            cause: values.render_text(self.cause).into(),
            why: values.render_text(self.why),
            impact: values.render_text(self.impact),
            evidence: observed.evidence.clone(),
            alternatives: build_alternatives(self, values, &platform),
            verify: build_checks(self.verify, values),
            remedy: build_remedies(self, values, &platform),
            references: self.sources.iter().map(format_reference).collect(),
            maturity: None,
            connection: None,
            stall: None,
            crash: None,
            release_advice: None,
            platform,
            origin: None,
        }
    }
}

/// Builds the alternative causes whose checks apply to `platform`, each with the text of its repair.
fn build_alternatives(
    template: &Template<'_>,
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
fn build_remedies(template: &Template<'_>, values: &dyn Placeholders, platform: &Platform) -> Vec<RemedyStep> {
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

//! Fills the text of a rule or check with the values of one finding.

use galera_rca_document::{AlternativeCause, RemedyStep};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::placeholder::{TemplateSegment, parse_template};
use galera_rca_rules::schema::{self, Source};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use crate::description::Description;
use crate::finding::ObservedFault;
use crate::write::commands::checks::{Placeholders, build_alternative, build_checks};
use crate::write::commands::provider_plugin::adapt_remedy;
use crate::write::commands::remedy::build_remedy;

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

impl Template<'_> {
    /// Fills the template with `values`, and cites the lines that were `observed`.
    pub(crate) fn fill(&self, observed: &ObservedFault, values: &dyn Placeholders) -> Description {
        const OBSERVER: &str = "observer";
        let is_observer =
            |segment: &TemplateSegment<'_>| matches!(segment, TemplateSegment::Placeholder { name: OBSERVER, .. });
        let is_about_observer = parse_template(self.cause).first().is_some_and(is_observer);
        let platform = values.platform();
        Description {
            title: values.render_text(self.title),
            category: self.category.to_owned(),
            tags: self.tags.to_vec(),
            cause: values.render_text(self.cause).into(),
            observer: values.get(OBSERVER, None).filter(|_| is_about_observer).map(|(name, _)| NodeId::new(&name)),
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

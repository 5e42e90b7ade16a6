//! Writes the answer and its recovery as the document. This is the only place that creates one, and none changes afterward.

use galera_rca_document::cause::Cause;
use galera_rca_document::headline::Headline;
use galera_rca_document::invocation::Invocation;
use galera_rca_document::startup::StartupForecast;
use galera_rca_document::{Document, SCHEMA, Source, ToolInfo};
use galera_rca_plan::Action;
use galera_rca_rules::tables::StartupOutcome;

use crate::answer::causes::Causes;
use crate::answer::data::present::PresentData;
use crate::answer::planning::Recovery;
use crate::answer::{Answer, Facts};
use crate::write::causes::{CauseEntry, HeadlineEnding, ListedEvent};

/// Writes the document.
pub(crate) fn write(answer: Answer<'_>, recovery: Recovery) -> Document {
    let Causes { entries, other_events, ending } = Causes::select(&answer, &recovery);
    let endings = answer.leads.missing_cause.clone().into_iter().chain(ending).map(HeadlineEnding::write);
    let headline_text = String::from_iter([answer.headline.text.clone()].into_iter().chain(endings));
    let causes = Vec::from_iter(entries.into_iter().map(CauseEntry::write));

    let data = PresentData::new(&answer, &recovery, causes.len() > 1);

    let forecasts = answer.facts.situation.startup.iter();
    let startup = forecasts.map(|forecast| with_logged_faults(forecast, &causes, &answer.facts, &recovery)).collect();
    let platform = answer.first().map(|first| &answer.facts.details_of(first).platform);
    let assumption = platform.filter(|platform| !platform.is_host()).and_then(|platform| platform.assumption());
    let is_open_failure = answer.first().is_some_and(|first| !first.is_resolved() && first.effect.is_some());
    let hosts = recovery.repairs.state.nodes.iter().filter_map(|node| Some(&node.host.as_ref()?.platform));
    let assumes_host = is_open_failure && platform.into_iter().chain(hosts).any(|own| own.is_host() && own.is_assumed);

    let Answer { facts, headline, service, leads, missing_logs } = answer;
    let Facts { situation, judgment, mut diagnoses, history, .. } = facts;
    diagnoses.truncate(facts.listed);
    let incidents = history.incidents.into_iter().map(|incident| data.complete_incident(incident)).collect();

    Document {
        schema: SCHEMA.into(),
        tool: ToolInfo::with_rules(situation.rule_count),
        inputs: situation.inputs,
        left_out: situation.left_out,
        cluster: situation.cluster,
        verdict: judgment.verdict,
        worst_severity: judgment.worst_severity,
        headline: Headline { text: headline_text, next_check: recovery.next_check, ..headline },
        recovered: judgment.recovered,
        now: situation.now,
        range_end: situation.range_end,
        cluster_outage: situation.cluster_outage,
        serves: service.serves,
        service: service.description,
        is_service_dated: service.is_dated,
        has_no_reserve: service.has_no_reserve,
        data: history.data.map(|report| data.complete_report(report)),
        data_summary: Some(data.summary),
        explanation: facts.explanation,
        causes,
        leads: leads.leads,
        changes: situation.changes,
        other_events: other_events.into_iter().map(ListedEvent::write).collect(),
        diagnoses,
        unexplained: situation.unexplained,
        startup,
        tls: situation.tls,
        corrections: situation.corrections,
        missing_evidence: [situation.urgent_requests, missing_logs, situation.requests].concat(),
        benign: situation.benign,
        incidents,
        selected_incident: facts.selected_incident,
        totals: history.totals,
        other_totals: history.other_totals,
        history: history.cluster,
        bootstrap: recovery.bootstrap,
        comparison: situation.comparison,
        hidden: facts.hidden,
        ignored: facts.ignored,
        coverage: situation.coverage,
        plan: recovery.plan,
        repairs: recovery.repairs,
        fix: recovery.fix,
        recovery: recovery.summary,
        assumption,
        assumes_host,
        success_check: recovery.success_check,
        invocation: Invocation::default(),
        original_screen: None,
    }
}

/// Returns `forecast`, unless it is good although one of the `causes` keeps its node out. The files do not show such a fault.
fn with_logged_faults(
    forecast: &StartupForecast,
    causes: &[Cause],
    facts: &Facts<'_>,
    recovery: &Recovery,
) -> StartupForecast {
    let node = &forecast.node;
    let steps =
        Vec::from_iter(recovery.plan.iter().flat_map(|plan| &plan.steps).filter(|step| step.nodes.contains(node)));
    // A node for which the plan only waits is joining, whatever has kept it out before.
    let is_joining =
        steps.iter().any(|step| step.action == Action::Wait) && !steps.iter().any(|step| step.action.is_change());

    let ranks = causes.iter().flat_map(|cause| cause.diagnosis.iter().chain(&cause.further_diagnoses));
    let mut failures = ranks.map(|rank| &facts.faults[rank - 1]).filter(|fault| fault.effect.is_some());
    let obstacle = failures.find(|fault| {
        fault.root.source == Source::Log && !fault.is_corrected && fault.root.scope.nodes_out.contains(node)
    });

    match obstacle.filter(|_| forecast.outcome == StartupOutcome::Joins && !is_joining).map(|fault| fault.root.rule) {
        Some(rule) => StartupForecast {
            summary: format!("{node} may not join: its files show no obstacle, but the logs show a fault ({rule})"),
            outcome: StartupOutcome::MayNotJoin,
            rule: Some(rule.to_owned()),
            ..forecast.clone()
        },
        None => forecast.clone(),
    }
}

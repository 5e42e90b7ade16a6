//! Lints the sections that each rule role requires, so that an operator can act on a diagnosis and every rule is
//! tested.

use super::diagnostic::RuleLintContext;
use crate::schema::{Match, Remedy, Risk, Role, Source};

/// Lints the title, the sources, and the sections that the rule's role requires or forbids.
pub(crate) fn check(context: &mut RuleLintContext<'_>) {
    let rule = context.rule;
    if rule.title.trim().is_empty() {
        context.report("title", "", "the title is empty");
    }
    match rule.role {
        Role::Cause | Role::Symptom => check_diagnostic_rule(context),
        Role::Context | Role::Benign => check_counted_rule(context),
    }
    for (index, _) in rule.sources.iter().enumerate().filter(|(_, source)| !is_locatable(source)) {
        context.report(&format!("source.{index}"), "", "a source needs a page, or a repo with a path");
    }
}

/// Lints a cause or symptom rule, which produces diagnoses.
fn check_diagnostic_rule(context: &mut RuleLintContext<'_>) {
    let rule = context.rule;
    if rule.diagnosis.cause.trim().is_empty() {
        context.report("diagnosis", "", "the cause is empty: state in one sentence what is wrong on which node");
    }
    if rule.role == Role::Symptom && rule.alternatives.is_empty() {
        context.report("role", "", "a symptom has several possible causes; list them as [[alternative]]");
    }
    let required_sections = [
        (!rule.remedy.is_empty(), "[[remedy]]: how to fix the problem"),
        (!rule.sources.is_empty(), "[[source]]: where the server prints the line"),
    ];
    for (_, missing) in required_sections.iter().filter(|(is_present, _)| !is_present) {
        context.report("id", "", &format!("there is no {missing}"));
    }
    for (index, verify) in rule.verify.iter().enumerate() {
        if verify.confirms.trim().is_empty() && verify.condition.is_none() {
            context.report(
                &format!("verify.{index}"),
                "",
                "confirms is empty: describe the output that confirms the diagnosis",
            );
        }
    }
    check_examples(context);
    check_remedy_order(context, &rule.remedy);
}

/// Lints a context or benign rule, whose hits are only counted.
fn check_counted_rule(context: &mut RuleLintContext<'_>) {
    if !context.rule.remedy.is_empty() {
        context.report("remedy", "", "a benign or context rule is not a fault, so it cannot have a remedy");
    }
    if !context.rule.explains.is_empty() {
        context.report("explains", "", "a benign or context rule is not a finding, so it cannot explain other rules");
    }
    check_examples(context);
}

/// Requires examples and counterexamples. Rules that only filter event fields are exempt, because the parser's own
/// tests cover the events.
fn check_examples(context: &mut RuleLintContext<'_>) {
    let rule = context.rule;
    let is_plain_event =
        |entry: &Match| entry.event.is_some() && !entry.fields.values().any(|text| text.starts_with('~'));
    if !rule.matches.is_empty() && rule.matches.iter().all(is_plain_event) {
        let unfiltered = rule.matches.iter().position(|entry| entry.fields.is_empty());
        if let Some(index) = unfiltered.filter(|_| rule.examples.is_empty()) {
            context.report(&format!("match.{index}"), "", "an event without 'where' needs an [[example]]");
        }
        return;
    }
    if rule.examples.is_empty() {
        context.report("id", "", "there is no [[example]]: a log line that must match");
    }
    if rule.counter_examples.is_empty() && rule.unlike.is_empty() {
        context.report("id", "", "there is no [[counter_example]]: a similar log line that must not match");
    }
}

/// Checks that steps that can lose data come after all safer repairs, because operators follow the steps from the top.
fn check_remedy_order(context: &mut RuleLintContext<'_>, steps: &[Remedy]) {
    if steps.first().is_some_and(|step| step.risk == Risk::DataLoss) {
        context.report("remedy.0.risk", "", "the first step must not risk data loss");
    }
    let last_safe = steps.iter().rposition(|step| matches!(step.risk, Risk::Low | Risk::Restart)).unwrap_or(0);
    for (index, step) in steps.iter().enumerate().take(last_safe) {
        if step.risk == Risk::DataLoss && index > 0 {
            context.report(
                &format!("remedy.{index}.risk"),
                "",
                "a step that can lose data comes before a safer one; move it to the end",
            );
        }
    }
}

/// Returns true if the source names a manual page, or a repository and a path.
pub(crate) fn is_locatable(source: &Source) -> bool {
    let is_set = |text: &Option<String>| text.as_ref().is_some_and(|text| !text.trim().is_empty());
    is_set(&source.page) || is_set(&source.repo) && is_set(&source.path)
}

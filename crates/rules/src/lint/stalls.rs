//! Lints stall rules and their indicators: references must exist, no indicator may depend on itself,
//! and every threshold needs a documented reason.

use std::collections::BTreeSet;

use super::diagnostic::{FileDiagnostics, LintDiagnostic, LintSource};
use super::{commands, repairs};
use crate::nearest::hint;
use crate::placeholder::{TemplateSegment, parse_template};
use crate::tables::stall::{Indicator, IndicatorTarget, PLACEHOLDERS, StallRule, StallRuleSet};
use crate::tables::stall_condition::{Comparison, ConditionKind, Metric, StallCondition};

/// Lints the stall rules and indicators of one `file`. They may refer to any indicator in `merged`, the union of all
/// loaded files.
pub fn lint_stalls(source: LintSource, file: &StallRuleSet, merged: &StallRuleSet) -> Vec<LintDiagnostic> {
    let mut output = FileDiagnostics::new(source);
    file.indicators.iter().for_each(|(name, indicator)| check_indicator(&mut output, name, indicator, merged));
    for (index, rule) in file.stall.iter().enumerate() {
        let key_path = |key: &str| format!("stall.{index}.{key}");
        if file.stall[..index].iter().any(|other| other.id == rule.id) {
            output.report(&key_path("id"), "", &format!("'{}' is defined twice", rule.id));
        }
        check_rule(&mut output, &key_path, rule, merged);
        check_placeholders(&mut output, &key_path, rule);
        repairs::check_remedies(&mut output, &key_path("remedy"), &rule.remedy);
        repairs::check_command(&mut output, &key_path("command"), &rule.command);
    }
    for id in file.disabled.iter().filter(|id| crate::tables::stalls().stall.iter().all(|rule| rule.id != **id)) {
        output.report("disabled", id, &format!("unknown built-in rule '{id}'"));
    }
    output.diagnostics
}

fn check_indicator(output: &mut FileDiagnostics, name: &str, indicator: &Indicator, merged: &StallRuleSet) {
    let keyed = [("all", &indicator.all), ("any", &indicator.any)];
    for (key, condition) in keyed.into_iter().flat_map(|(key, list)| list.iter().map(move |condition| (key, condition)))
    {
        let problem = match &condition.kind {
            ConditionKind::Indicator(_, other) => check_indicator_exists(other, merged),
            ConditionKind::Metric(Metric::Column(_), _) if indicator.of == IndicatorTarget::Node => {
                Some("this needs of = \"connection\"".to_owned())
            }
            ConditionKind::Metric(_, Comparison::AtLeast(_) | Comparison::AtMost(_)) if indicator.reason.is_empty() => {
                Some("a threshold needs a reason, such as the values measured on healthy nodes".to_owned())
            }
            ConditionKind::Metric(_, Comparison::Matches(source, _)) => {
                regex::Regex::new(source).err().map(|error| error.to_string())
            }
            ConditionKind::Metric(..) => None,
        };
        problem.iter().for_each(|problem| output.report(&format!("indicator.{name}.{key}"), &condition.text, problem));
    }
    if depends_on_itself(name, merged) {
        output.report(&format!("indicator.{name}"), "", &format!("'{name}' depends on itself"));
    }
}

/// Returns an error message with a spelling hint if no indicator has this name.
fn check_indicator_exists(name: &str, merged: &StallRuleSet) -> Option<String> {
    let hint = || hint(name, merged.indicators.keys().map(String::as_str));
    (!merged.indicators.contains_key(name)).then(|| format!("unknown indicator '{name}'{}", hint()))
}

fn referenced_indicator(condition: &StallCondition) -> Option<&str> {
    if let ConditionKind::Indicator(_, name) = &condition.kind { Some(name) } else { None }
}

fn depends_on_itself(name: &str, merged: &StallRuleSet) -> bool {
    let (mut reached, mut pending) = (BTreeSet::new(), vec![name]);
    while let Some(next) = pending.pop() {
        let conditions =
            merged.indicators.get(next).into_iter().flat_map(|indicator| indicator.all.iter().chain(&indicator.any));
        pending.extend(conditions.filter_map(referenced_indicator).filter(|other| reached.insert(*other)));
    }
    reached.contains(name)
}

fn check_rule(
    output: &mut FileDiagnostics,
    key_path: &dyn Fn(&str) -> String,
    rule: &StallRule,
    merged: &StallRuleSet,
) {
    for condition in rule.when.iter().chain(&rule.cites) {
        let metric_not_allowed =
            || Some("a rule can refer only to indicators; move the metric into an indicator with a reason".to_owned());
        let problem = referenced_indicator(condition)
            .map_or_else(metric_not_allowed, |name| check_indicator_exists(name, merged));
        problem.iter().for_each(|problem| output.report(&key_path("when"), &condition.text, problem));
    }
    for name in rule
        .connection
        .iter()
        .filter(|name| merged.indicators.get(*name).is_none_or(|indicator| indicator.of == IndicatorTarget::Node))
    {
        output.report(&key_path("connection"), name, &format!("'{name}' is not a connection indicator"));
    }
    if rule.when.is_empty() || rule.remedy.is_empty() || !(0.0..=1.0).contains(&rule.confidence) {
        output.report(&key_path("id"), "", "a rule needs an indicator, a remedy, and a confidence between 0 and 1");
    }
    for (index, verify) in rule.verify.iter().enumerate() {
        commands::check_verify(output, &key_path(&format!("verify.{index}")), verify);
    }
    for check in rule.alternative.iter().filter_map(|alternative| alternative.check.as_ref()) {
        commands::check_read_only(output, &key_path("alternative"), check);
    }
}

fn check_placeholders(output: &mut FileDiagnostics, key_path: &dyn Fn(&str) -> String, rule: &StallRule) {
    let StallRule { title, cause, why, command, avoid, .. } = rule;
    let fields = [("title", title), ("cause", cause), ("why", why), ("command", command), ("avoid", avoid)];
    let steps = rule.remedy.iter().map(|remedy| ("remedy", &remedy.step));
    let checks = rule
        .verify
        .iter()
        .flat_map(|verify| [&verify.run, &verify.confirms, &verify.if_confirmed].map(|text| ("verify", text)));
    for (key, text) in fields.into_iter().chain(steps).chain(checks) {
        for segment in parse_template(text) {
            if let TemplateSegment::Placeholder { name, .. } = segment
                && !PLACEHOLDERS.contains(&name)
            {
                output.report(
                    &key_path(key),
                    name,
                    &format!("unknown placeholder {{{name}}}{}", hint(name, PLACEHOLDERS.into_iter())),
                );
            }
        }
    }
}

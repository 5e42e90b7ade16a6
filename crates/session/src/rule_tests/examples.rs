//! Tests rules against their own examples and counterexamples, and finds rules that match each other's examples.

use galera_rca_rules::lint::{LintDiagnostic, LintSource};
use galera_rca_rules::schema::{Example, Role, Rule};
use galera_rca_rules::table::{CompiledRule, MatchId, RuleTable};

use super::runner::RuleTestRunner;

/// The results of running rule examples and counterexamples.
#[derive(Debug, Default)]
pub struct RuleTestResults {
    /// Number of examples and counterexamples that passed.
    pub passed: usize,
    /// One diagnostic for each failure.
    pub failed: Vec<LintDiagnostic>,
}

/// Tests the rules with these `ids`, or all rules if `ids` is empty. A rule must match its examples with the stated
/// captures, and must match neither its counterexamples nor the examples of the rules in its `unlike` list.
pub(crate) fn test_examples(runner: &RuleTestRunner, ids: &[String]) -> RuleTestResults {
    let mut results = RuleTestResults::default();
    let table = runner.table();
    let is_selected = |compiled: &CompiledRule| ids.is_empty() || ids.contains(&compiled.rule.id);
    for (match_id, compiled) in table.rules_with_ids().filter(|(_, compiled)| is_selected(compiled)) {
        let source = LintSource::new(&compiled.file);
        for (index, example) in compiled.rule.examples.iter().enumerate() {
            results.record(self::test_example(
                runner,
                compiled,
                match_id,
                example,
                &source,
                &format!("example.{index}"),
            ));
        }
        for (index, counter) in compiled.rule.counter_examples.iter().enumerate() {
            let hit = runner.run(&counter.log).matched_ids().contains(&match_id);
            let key_path = format!("counter_example.{index}.log");
            results.record(
                hit.then(|| source.diagnostic(&key_path, "", &format!("counter example {} matches", index + 1))),
            );
        }
        for name in &compiled.rule.unlike {
            let others = table.rules.iter().filter(|other| &other.rule.id == name);
            let mut examples = others.flat_map(|other| &other.rule.examples);
            let hit = examples.find(|example| runner.run(&example.log).matched_ids().contains(&match_id));
            let problem = |example: &Example| format!("an example of '{name}' matches\n  {}", example.log);
            results.record(hit.map(|example| source.diagnostic("unlike", name, &problem(example))));
        }
    }
    results
}

impl RuleTestResults {
    /// Records one test, which passed if `failure` is `None`.
    pub(super) fn record(&mut self, failure: Option<LintDiagnostic>) {
        match failure {
            Some(diagnostic) => self.failed.push(diagnostic),
            None => self.passed += 1,
        }
    }
}

fn test_example(
    runner: &RuleTestRunner,
    compiled: &CompiledRule,
    match_id: MatchId,
    example: &Example,
    source: &LintSource,
    key_path: &str,
) -> Option<LintDiagnostic> {
    if !runner.run(&example.log).matched_ids().contains(&match_id) {
        return Some(source.diagnostic(&format!("{key_path}.log"), "", "this example is not matched"));
    }
    if example.captures.is_empty() || runner.has_captures(match_id, &example.log, &example.captures) {
        return None;
    }
    let lines = runner.captures_by_line(match_id, &example.log);
    let actual: Vec<String> = lines.iter().flatten().map(|(name, value)| format!("{name} = \"{value}\"")).collect();
    let listed = if actual.is_empty() { "none".to_owned() } else { actual.join(", ") };
    let problem = format!("this example of '{}' has different captures: {listed}", compiled.rule.id);
    Some(source.diagnostic(&format!("{key_path}.captures"), "", &problem))
}

/// Reports pairs of cause or symptom rules that match the same example, which would give two diagnoses for one line.
///
/// An overlap is allowed if one rule explains the other, so that they fold, or if either has a requirement or threshold
/// that distinguishes them. Rules with other roles are not compared.
pub(crate) fn find_overlaps(runner: &RuleTestRunner) -> Vec<LintDiagnostic> {
    let table = runner.table();
    let mut diagnostics = Vec::new();
    for (owner, compiled) in table.rules_with_ids().filter(|(_, compiled)| is_cause_or_symptom(&compiled.rule)) {
        for (index, example) in compiled.rule.examples.iter().enumerate() {
            let outcome = runner.run(&example.log);
            for other in outcome.matched_ids().into_iter().filter(|other| *other != owner) {
                let Some(second) = table.rule(other).filter(|second| is_cause_or_symptom(&second.rule)) else {
                    continue;
                };
                if is_overlap_allowed(runner.table(), owner, other) {
                    continue;
                }
                let line = outcome.first_matched_line(other).unwrap_or_default();
                let problem = format!(
                    "'{}' also matches this example: one rule must explain the other, require distinguishing \
                     evidence, or be narrower\n  its line: {line}",
                    second.rule.id
                );
                diagnostics.push(LintSource::new(&compiled.file).diagnostic(
                    &format!("example.{index}.log"),
                    "",
                    &problem,
                ));
            }
        }
    }
    diagnostics
}

fn is_cause_or_symptom(rule: &Rule) -> bool {
    matches!(rule.role, Role::Cause | Role::Symptom)
}

fn is_overlap_allowed(table: &RuleTable, first: MatchId, second: MatchId) -> bool {
    let explains = |cause: MatchId, effect: MatchId| {
        let entries = table.rule(cause).into_iter().flat_map(|rule| &rule.explains);
        entries.into_iter().any(|entry| table.group(entry.group).contains(&effect))
    };
    let is_conditional = |rule: MatchId| {
        table
            .rule(rule)
            .is_some_and(|rule| !rule.require.is_empty() || rule.threshold.is_some() || rule.rule.waiting.is_some())
    };
    explains(first, second) || explains(second, first) || is_conditional(first) || is_conditional(second)
}

//! Tests rules against their own examples and counterexamples, and finds rules that match each other's examples.

use galera_rca_log::parse::line_prefix::parse_line_prefix;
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
/// captures, and must match neither its counterexamples nor the examples of the rules in its `unlike` list. Lines of an
/// SST script are also tested as they appear in syslog.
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
            let key_path = format!("counter_example.{index}.log");
            let problem = |form: LogForm| format!("counter example {} matches{}", index + 1, form.label);
            let hit = matching_form(runner, match_id, &counter.log);
            results.record(hit.map(|form| source.diagnostic(&key_path, "", &problem(form))));
        }
        for name in &compiled.rule.unlike {
            let others = table.rules.iter().filter(|other| &other.rule.id == name);
            let mut examples = others.flat_map(|other| &other.rule.examples);
            let hit = examples.find_map(|example| matching_form(runner, match_id, &example.log));
            let problem = |form: LogForm| format!("an example of '{name}' matches{}\n  {}", form.label, form.text);
            results.record(hit.map(|form| source.diagnostic("unlike", name, &problem(form))));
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
    for LogForm { text, label } in forms_of(&example.log) {
        if !runner.run(&text).matched_ids().contains(&match_id) {
            let problem = format!("this example is not matched{label}");
            return Some(source.diagnostic(&format!("{key_path}.log"), "", &problem));
        }
        if example.captures.is_empty() || runner.has_captures(match_id, &text, &example.captures) {
            continue;
        }

        let lines = runner.captures_by_line(match_id, &text);
        let actual = Vec::from_iter(lines.iter().flatten().map(|(name, value)| format!("{name} = \"{value}\"")));
        let listed = if actual.is_empty() { "none".to_owned() } else { actual.join(", ") };
        let problem = format!("this example of '{}' has different captures{label}: {listed}", compiled.rule.id);
        return Some(source.diagnostic(&format!("{key_path}.captures"), "", &problem));
    }
    None
}

/// One way in which the lines of an example can be logged.
struct LogForm {
    text: String,
    /// The words that name the form in a diagnostic. Empty for the example as it is written.
    label: &'static str,
}

/// Returns `log` as it is written and, if it has lines of an SST script, as syslog has them: with a tag in place of the
/// prefix, the level and the time (`scripts/wsrep_sst_mariabackup.sh`).
fn forms_of(log: &str) -> Vec<LogForm> {
    let mut in_syslog = Vec::new();
    for line in log.lines() {
        let prefix = parse_line_prefix(line.as_bytes()).filter(|_| line.starts_with("WSREP_SST: "));
        in_syslog.push(match prefix {
            Some(prefix) => format!("-wsrep-sst-joiner[1310]: {}", String::from_utf8_lossy(prefix.message)),
            None => line.to_owned(),
        });
    }

    let mut forms = vec![LogForm { text: log.to_owned(), label: "" }];
    if !log.lines().eq(&in_syslog) {
        forms.push(LogForm { text: in_syslog.join("\n"), label: " in the form that the SST script sends to syslog" });
    }
    forms
}

/// Returns the first form of `log` that a rule matches.
fn matching_form(runner: &RuleTestRunner, rule: MatchId, log: &str) -> Option<LogForm> {
    forms_of(log).into_iter().find(|form| runner.run(&form.text).matched_ids().contains(&rule))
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

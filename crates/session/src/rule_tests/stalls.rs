//! Tests the stall rules against their examples. With all rules active, each example must yield its own rule as the
//! first diagnosis.

use std::sync::Arc;

use galera_rca_diagnosis::check::node_files::{NodeFiles, StatusInput, UnknownHost};
use galera_rca_diagnosis::inputs::AnalysisOptions;
use galera_rca_diagnosis::pipeline::analyze_node_files;
use galera_rca_document::Source;
use galera_rca_document::node_id::NodeId;
use galera_rca_rules::lint::LintDiagnostic;
use galera_rca_rules::tables::stall::{StallRule, StallRuleSet};

use super::examples::RuleTestResults;

/// Runs the examples of the stall rules with these `ids`, or of all stall rules if `ids` is empty.
pub fn run_stall_examples(rules: &StallRuleSet, ids: &[String]) -> RuleTestResults {
    let mut results = RuleTestResults::default();
    for rule in rules.stall.iter().filter(|rule| ids.is_empty() || ids.contains(&rule.id)) {
        results.record(example_failure(rule, rules).map(|text| LintDiagnostic { file: rule.id.clone(), text }));
    }
    results
}

/// Returns why the example of `rule` fails, or `None` if it passes.
fn example_failure(rule: &StallRule, rules: &StallRuleSet) -> Option<String> {
    let status = |(node, text): (&String, &String)| StatusInput {
        node: Some(node.clone()),
        input: node.clone(),
        text: text.clone(),
    };
    let (statuses, stalls) = (rule.example.iter().map(status).collect(), Some(Arc::new(rules.clone())));
    let files = NodeFiles { statuses, stalls, ..NodeFiles::default() };
    let document = analyze_node_files(&files, &UnknownHost, &AnalysisOptions::default());
    let expected_node = rule.example.keys().next().map(|name| NodeId::new(name));
    match document.diagnoses.iter().find(|diagnosis| diagnosis.source == Source::Stall) {
        None => Some("its example produces no diagnosis".to_owned()),
        Some(first) if first.rule != rule.id || first.node.single() != expected_node.as_ref() => {
            Some(format!("its example produces '{}' on {}", first.rule, first.node))
        }
        Some(first) => first.evidence.is_empty().then(|| "it cites no line of its example".to_owned()),
    }
}

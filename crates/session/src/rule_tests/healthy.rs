//! Runs the rules on logs of healthy clusters to find false positives.

use std::collections::BTreeSet;
use std::path::Path;

use galera_rca_diagnosis::matching::rule_match::{LogTopology, RuleMatch, evaluate_rules};
use galera_rca_diagnosis::pipeline::analyze_logs;
use galera_rca_log::block::file_line_number;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_rules::directory::case_directories;
use galera_rca_rules::lint::{LintDiagnostic, LintSource};
use galera_rca_rules::schema::{Role, Severity};

use super::runner::{LintError, RuleTestRunner};
use crate::Session;

/// Analyzes each subdirectory of `directory` as one cluster, or `directory` itself if it contains the logs. Returns a
/// diagnostic for each error that a rule reports there, and fails if the directory cannot be read.
pub(crate) fn find_false_positives(
    runner: &RuleTestRunner,
    directory: &Path,
) -> Result<Vec<LintDiagnostic>, LintError> {
    let mut diagnostics = Vec::new();
    for case in case_directories(directory)? {
        diagnostics.extend(check_case(runner, &case));
    }
    Ok(diagnostics)
}

fn check_case(runner: &RuleTestRunner, case: &Path) -> Vec<LintDiagnostic> {
    let mut session = Session::new(&runner.scanner);
    if let Err(ambiguity) = session.read(&[case.to_path_buf()], &[], 1, &|_, _| {}) {
        tracing::warn!("{}: skipped: {ambiguity}", case.display());
        return Vec::new();
    }
    let logs = session.finish().logs;
    let mut reported_rules = BTreeSet::new();
    let mut diagnostics = Vec::new();
    let model = ClusterModel::new(runner.table(), &logs, &[]);
    for finding in evaluate_rules(runner.table(), &model, &LogTopology::new(&logs)) {
        diagnostics.extend(check_error_cause(runner, case, &model, &finding, &mut reported_rules));
    }
    for diagnosis in analyze_logs(runner.table(), &logs).diagnoses {
        if diagnosis.severity >= Severity::Error && !reported_rules.contains(&diagnosis.rule) {
            let line = diagnosis
                .evidence
                .first()
                .map_or_else(String::new, |first| format!("\n  {}:{}: {}", first.input, first.line, first.text));
            let text = format!("these logs are healthy, but '{}' was diagnosed{line}", diagnosis.rule);
            diagnostics.push(LintDiagnostic { file: case.display().to_string(), text });
        }
    }
    diagnostics
}

/// Reports a cause rule of error severity that fires at all, even if its finding would be folded under another.
/// Each rule is reported once.
fn check_error_cause(
    runner: &RuleTestRunner,
    case: &Path,
    model: &ClusterModel<'_>,
    finding: &RuleMatch,
    reported_rules: &mut BTreeSet<String>,
) -> Option<LintDiagnostic> {
    let compiled = runner.table().rule(finding.rule)?;
    let rule = &compiled.rule;
    let is_error_cause = rule.role == Role::Cause && rule.severity >= Severity::Error;
    if !is_error_cause || !reported_rules.insert(rule.id.clone()) {
        return None;
    }
    let hit = &finding.burst(model)?.first;
    let problem = format!(
        "fires on the healthy logs {}: {} line {}: {}",
        case.display(),
        model.logs().get(finding.log.index())?.name(),
        file_line_number(hit.line),
        String::from_utf8_lossy(&hit.text)
    );
    Some(LintSource::new(&compiled.file).diagnostic("match", "", &problem))
}

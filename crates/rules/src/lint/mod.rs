//! Static checks for rules and built-in tables, as run by `rules lint`. Each problem becomes a `LintDiagnostic` that
//! points into the TOML file.
//!
//! These checks read only the rule text. `galera_rca_session::rule_tests` tests what rules match in logs.

mod commands;
mod conditions;
mod diagnostic;
mod fragments;
mod origins;
mod placeholders;
mod references;
mod repairs;
mod roles;
mod stalls;
mod step_targets;
mod structure;
mod tables;
mod titles;

pub use conditions::is_compilable;
use diagnostic::RuleLintContext;
pub use diagnostic::{LintDiagnostic, LintSource};
pub use repairs::find_server_operation;
pub use stalls::lint_stalls;
pub use tables::lint_tables;

use super::error::RuleError;
use super::fragments::{FragmentFile, Fragments};
use super::read::LoadedRule;

/// Lints each rule, and the references between the rules.
///
/// # Errors
/// The built-in fragment files cannot be parsed.
pub fn lint_rules(rules: &[LoadedRule], shared_files: &[FragmentFile]) -> Result<Vec<LintDiagnostic>, RuleError> {
    let mut diagnostics = references::check(rules);
    let fragments = Fragments::new(shared_files)?;
    for loaded in rules {
        let mut context = RuleLintContext::new(loaded);
        structure::check(&mut context);
        conditions::check(&mut context);
        roles::check(&mut context);
        origins::check(&mut context);
        titles::check(&mut context);
        step_targets::check(&mut context);
        repairs::check_remedies(&mut context.output, "remedy", &loaded.rule.remedy);
        tables::check_condition_exists(&mut context.output, "fails", loaded.rule.fails.as_deref());
        placeholders::check(&mut context);
        commands::check(&mut context);
        fragments::check(&mut context, &fragments);
        diagnostics.append(&mut context.output.diagnostics);
    }
    Ok(diagnostics)
}

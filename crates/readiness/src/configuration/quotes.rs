//! Finds quotes that the server treats as part of a value: typographic quotes from a web page, and quotes that do not
//! enclose the whole value.

use galera_rca_rules::tables::StartupOutcome;

use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

const TYPOGRAPHIC_QUOTES: [char; 10] = ['“', '”', '„', '‘', '’', '‚', '″', '′', '«', '»'];
const ASCII_QUOTES: [char; 2] = ['"', '\''];

/// Variables that name a file or directory without which the server does not start.
const REQUIRED_PATHS: [&str; 3] = ["datadir", "socket", "tmpdir"];

/// Adds a finding for each value with such quotes. It replaces the `findings` that the quotes cause, which would suggest
/// the wrong correction.
pub(crate) fn replace_findings(node: &NodeConfig, findings: &mut Vec<CheckFinding>) {
    for setting in node.server.iter() {
        let value = setting.value.as_str();
        let is_typographic = value.starts_with(TYPOGRAPHIC_QUOTES) || value.ends_with(TYPOGRAPHIC_QUOTES);
        if !is_typographic && !value.starts_with(ASCII_QUOTES) {
            continue;
        }
        let is_about_value = |finding: &mut CheckFinding| {
            finding.is_about(&setting.position)
                && finding.startup_outcome() == Some(StartupOutcome::DoesNotStart)
                && !finding.is_about_unknown_name()
        };
        let was_refused = findings.extract_if(.., is_about_value).count() > 0;
        let is_required_path =
            REQUIRED_PATHS.contains(&setting.name.as_str()) || (setting.name == "wsrep_provider" && node.is_wsrep_on());
        let check_id = match (was_refused || is_required_path, is_typographic) {
            (true, _) => "value-quotes-invalid",
            (false, true) => "value-quotes-kept",
            (false, false) => continue,
        };
        let finding = CheckFinding::new(check_id, &node.name)
            .with_settings([setting])
            .with_text("variable", &setting.name)
            .with_text("kind", if is_typographic { "typographic quotes" } else { "not a pair around the whole value" });
        let inner = value.trim_matches(|c| TYPOGRAPHIC_QUOTES.contains(&c) || ASCII_QUOTES.contains(&c) || c == ';');
        // A masked password must not be pasted, and other quotes or escapes would change their meaning.
        let finding = if inner.contains("***") || inner.contains(['"', '\\']) {
            CheckFinding { needs_decision: true, ..finding }
        } else {
            finding.with_fix(format!("{} = \"{inner}\"", setting.name))
        };
        findings.insert(0, finding);
    }
}

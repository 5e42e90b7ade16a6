//! Runs the command of a check that names no condition, and compares its output with the check's patterns. Failures yield
//! a result of "unclear" or "not run".

use std::path::Path;

use galera_rca_document::printable::printable;
use galera_rca_document::{CheckOutcome, CheckResult, DiagnosisCheck};
use galera_rca_host::probe::client;
use galera_rca_host::probe::examine::ProbeContext;
use galera_rca_host::probe::program::{CommandOutput, CommandSpec};
use galera_rca_log::parse::sensitive::{first_password, first_secret_keyword};
use regex::RegexBuilder;

/// Limits the lines of command output shown in the report.
const MAX_OUTPUT_LINES: usize = 12;
/// Longer output lines are truncated in the report.
const MAX_LINE_CHARS: usize = 300;

/// Programs that print the contents of the files they are given.
const FILE_PRINTING_PROGRAMS: [&str; 4] = ["cat", "grep", "head", "tail"];

/// Returns a result without output.
pub(super) fn make_answer(result: CheckResult, reason: &str) -> CheckOutcome {
    CheckOutcome { result, why: printable(reason.as_bytes()), output: Vec::new() }
}

/// Runs the attempts `commands` of the pipeline `stages`. A later attempt runs only if the server denies the previous login.
pub(super) fn run_commands(
    context: &ProbeContext,
    verify: &DiagnosisCheck,
    stages: &[Vec<String>],
    commands: &[CommandSpec],
) -> CheckOutcome {
    let Some(first) = stages.first() else { return make_answer(CheckResult::NotRun, "the command is empty") };
    if let Some(private_file) = find_private_file(first) {
        return make_answer(CheckResult::NotRun, &format!("{private_file} is not world-readable; check it manually"));
    }
    match client::run_until_authorized(commands, context.timeout) {
        Ok(response) => evaluate_output(verify, &response),
        Err(error) => make_answer(CheckResult::NotRun, &error.to_string()),
    }
}

/// Server files that are not world-readable but contain no secrets.
const NON_SECRET_FILES: [&str; 4] = ["grastate.dat", "gvwstate.dat", "mariadb_upgrade_info", "rsync_sst.conf"];

/// Returns the first argument that would make the command print a file that is not world-readable, other than logs,
/// option files and [`NON_SECRET_FILES`]. An untrusted log can name any file, and reports are widely shared.
fn find_private_file(argv: &[String]) -> Option<&str> {
    let (program, arguments) = argv.split_first()?;
    if !FILE_PRINTING_PROGRAMS.contains(&program.as_str()) {
        return None;
    }
    for argument in arguments {
        let path = Path::new(argument).canonicalize().unwrap_or_default();
        let Ok(metadata) = path.metadata() else { continue };
        let is_log_or_option_file = path.extension().is_some_and(|extension| extension == "log" || extension == "cnf");
        let is_harmless = is_log_or_option_file || NON_SECRET_FILES.iter().any(|name| path.ends_with(name));
        if metadata.is_file() && !is_world_readable(&metadata) && !is_harmless {
            return Some(argument.as_str());
        }
    }
    None
}

fn is_world_readable(metadata: &std::fs::Metadata) -> bool {
    std::os::unix::fs::MetadataExt::mode(metadata) & 0o004 != 0
}

/// Matches the output against the check's patterns. A confirming match takes precedence over a refuting one.
fn evaluate_output(verify: &DiagnosisCheck, response: &CommandOutput) -> CheckOutcome {
    let matching_line = |expression: &Option<String>| {
        let expression = RegexBuilder::new(expression.as_deref()?).multi_line(true).build().ok()?;
        let match_start = expression.find(&response.output)?.start();
        let line_start = response.output[..match_start].rfind('\n').map_or(0, |newline| newline + 1);
        Some(sanitize_line(response.output[line_start..].lines().next().unwrap_or_default()))
    };
    let output = response
        .output
        .lines()
        .filter(|line| !line.trim().is_empty())
        .take(MAX_OUTPUT_LINES)
        .map(sanitize_line)
        .collect();
    let (result, why) = match (
        matching_line(&verify.spec.confirmed_by),
        matching_line(&verify.spec.refuted_by),
        &response.abort_reason,
    ) {
        (Some(line), _, _) => (CheckResult::Confirmed, line),
        (None, Some(line), _) => (CheckResult::Refuted, line),
        (_, _, Some(reason)) => (CheckResult::Unclear, reason.clone()),
        _ if response.output.trim().is_empty() => (CheckResult::Unclear, "the command printed nothing".to_owned()),
        _ => (CheckResult::Unclear, "see the command's output".to_owned()),
    };
    CheckOutcome { result, why, output }
}

/// Truncates a line, removes passwords, and makes it safe to print.
fn sanitize_line(line: &str) -> String {
    let short: String = line.trim_end().chars().take(MAX_LINE_CHARS).collect();
    printable(without_secrets(&short).as_bytes())
}

/// Cuts off a line at the value of a secret, as in `wsrep_sst_auth=user:password`.
fn without_secrets(line: &str) -> String {
    let keyword_start = first_secret_keyword(line);
    // The value starts after a separator or quote. Its end is unknown, so drop the rest of the line.
    let value = keyword_start.and_then(|at| Some(at + line[at..].find(['=', ':', '\'', '"', '('])?));
    let end = value.map(|at| at + 1).into_iter().chain(first_password(line)).min();
    end.map_or_else(|| line.to_owned(), |end| format!("{}…", &line[..end]))
}

#[cfg(test)]
mod tests {
    use galera_rca_document::check::CheckSpec;

    use super::*;

    #[test]
    fn patterns_confirm_or_refute_output() {
        let spec = CheckSpec {
            confirmed_by: Some("non-Primary".into()),
            refuted_by: Some(r"\tPrimary".into()),
            ..CheckSpec::default()
        };
        let verify = DiagnosisCheck { spec, ..DiagnosisCheck::default() };
        let result_for = |output: &str| {
            evaluate_output(&verify, &CommandOutput { output: output.to_owned(), ..CommandOutput::default() }).result
        };
        assert_eq!(result_for("wsrep_cluster_status\tnon-Primary\n"), CheckResult::Confirmed);
        assert_eq!(result_for("wsrep_cluster_status\tPrimary\n"), CheckResult::Refuted);
        assert_eq!(result_for("ERROR 2002 (HY000): Can't connect\n"), CheckResult::Unclear);
    }

    #[test]
    fn passwords_are_not_shown() {
        assert_eq!(sanitize_line("--wsrep_sst_auth=root:geheim"), "--wsrep_sst_auth=…");
        assert_eq!(sanitize_line("--datadir=/srv --wsrep_sst_auth=root:geheim"), "--datadir=/srv --wsrep_sst_auth=…");
        assert_eq!(sanitize_line("CREATE USER x IDENTIFIED BY 'geheim'"), "CREATE USER x IDENTIFIED BY '…");
        assert_eq!(sanitize_line("--datadir=/srv"), "--datadir=/srv");
        assert_eq!(sanitize_line("the password is missing"), "the password is missing");
    }
}

//! `galera-rca analyze`: reads logs and prints one report for each cluster in them.

use anyhow::Result;
use clap::Args;
use galera_rca_report::explain;
use galera_rca_report::nagios::PluginState;

use super::incidents::IncidentArgs;
use super::logs::{Analysis, AnalysisArgs};
use super::options::{DetailArgs, FailOnArgs, OutputArgs, OutputFormat, load_rule_table};
use super::redaction::{self, RedactionArgs};
use super::report::bundle;
use super::terminal;

/// The end of `analyze --help` and of the program's man page.
pub(crate) const AFTER_HELP: &str = "\
Exit status:
  0  No problems at or above the --fail-on severity
  1  Problems at or above the --fail-on severity
  2  Usage error, unreadable input, or no server log lines in the input

Examples:
  galera-rca node1.log node2.log node3.log
  galera-rca --since \"2 hours ago\" /var/log/mysql
  journalctl -u mariadb -o json | galera-rca
  galera-rca --json *.log | jq '.diagnoses[0].cause'";

/// The options of `analyze`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct AnalyzeArgs {
    #[command(flatten)]
    pub analysis: AnalysisArgs,
    #[command(flatten)]
    pub incident: IncidentArgs,
    #[command(flatten)]
    pub exit_policy: FailOnArgs,
    #[command(flatten)]
    pub output: OutputArgs,
    #[command(flatten)]
    pub detail: DetailArgs,
    #[command(flatten)]
    pub redaction: RedactionArgs,
}

/// Analyzes the logs, prints the reports and returns the highest exit status of any cluster.
///
/// # Errors
/// The options or rules are invalid, a secret would survive redaction, or the output cannot be written.
pub(crate) fn run(options: &AnalyzeArgs) -> Result<u8> {
    let mut analyses = options.incident.restrict(&options.analysis).analyze_each_cluster()?;
    if let [Analysis { document, scanned }] = &analyses[..]
        && options.output.format.selected() == OutputFormat::Text
    {
        // Each input has had its error message, and a report would only repeat them.
        if !scanned.problems.is_empty() && document.inputs.iter().all(|input| input.lines == 0 && input.bytes == 0) {
            options.output.print_rendered(&explain_client_errors(options, &analyses)?)?;
            return Ok(options.exit_policy.exit_status(document));
        }
        // The list must have the numbers that `incidents` and `--incident` use. A pipe cannot be read again.
        let has_partial_list = document.leads_with_incidents() && document.coverage.has_discarded_history;
        if has_partial_list
            && options.detail.is_brief()
            && scanned.problems.is_empty()
            && !options.analysis.logs.has_stream()
        {
            analyses = vec![options.analysis.analyze_long_history()?];
        }
    }
    if options.output.format.selected() == OutputFormat::Nagios {
        // A plugin has one result, which is that of the worst cluster.
        analyses = Vec::from_iter(analyses.into_iter().max_by_key(|analysis| PluginState::of(&analysis.document)));
    }
    let documents = Vec::from_iter(analyses.iter().map(|analysis| &analysis.document));
    let build_redactor =
        || redaction::build_redactor(&analyses, &options.redaction, Some(serde_json::json!(documents)));
    let mut secrets = options.redaction.is_requested().then(build_redactor).transpose()?;
    let mut output = Vec::new();
    for (Analysis { document, .. }, number) in analyses.iter().zip(1..) {
        let redacted =
            secrets.as_mut().map(|secrets| redaction::redact_document(&mut secrets.redactor, document)).transpose()?;
        let document = redacted.as_ref().unwrap_or(document);
        // Stream the JSON, which takes megabytes for a long log. Only the leak check and the pager need the whole
        // output in memory.
        if secrets.is_none() && options.output.format.selected() == OutputFormat::Json {
            options.output.write(document, options.detail, terminal::stdout())?;
            continue;
        }
        output.extend(options.output.cluster_heading(&document.cluster, number, analyses.len()).bytes());
        options.output.write(document, options.detail, &mut output)?;
    }
    if let Some(redaction) = secrets {
        redaction.finish(&output)?;
    }
    if let Some(note) =
        analyses.first().and_then(|first| bundle::note_on_saved_cause(&options.analysis, &first.document))
    {
        match options.output.format.selected() {
            OutputFormat::Text => output.extend(format!("\n{note}\n").bytes()),
            _ => terminal::print_message(&Vec::from_iter(note.split_whitespace().skip(1)).join(" ")),
        }
    }
    let client_errors = explain_client_errors(options, &analyses)?;
    if !client_errors.is_empty() {
        output.push(b'\n');
        output.extend(client_errors);
    }
    options.output.print_rendered(&output)?;
    let status_of = |Analysis { document, .. }: &Analysis| {
        options.output.exit_status(document, options.exit_policy.exit_status(document))
    };
    let status = analyses.iter().map(status_of).max().unwrap_or_default();
    // The process exits next, and freeing thousands of small strings takes longer than analyzing a small log.
    std::mem::forget(analyses);
    Ok(status)
}

/// Returns the short answer of `explain` for the client errors in the inputs that are no logs. It quotes nothing from them,
/// and is empty unless the format is text.
fn explain_client_errors(options: &AnalyzeArgs, analyses: &[Analysis]) -> Result<Vec<u8>> {
    let mut answer = Vec::new();
    let text = analyses.first().map(|first| first.scanned.other_texts.join(&b'\n')).unwrap_or_default();
    if !text.is_empty()
        && options.output.format.selected() == OutputFormat::Text
        && let Some(errors) = explain::explain_errors(&load_rule_table(&options.analysis.rules)?, &text)
    {
        explain::print::write_errors(&mut answer, &errors, terminal::text_options(&options.output.terminal))?;
    }
    Ok(answer)
}

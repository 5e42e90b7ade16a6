//! `galera-rca report`: analyzes logs and writes a report or bundle for a support ticket. The output is redacted by
//! default, and a file is not written if a known secret remains in it.

mod bundle;
mod files;

use std::io::{self, Cursor, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use bundle::{BundleEntry, ReadSeek};
use chrono::Local;
use clap::Args;
use galera_rca_diagnosis::plan::{OperatorChoices, Plan, plan_recovery};
use galera_rca_input::is_stream;
use galera_rca_report::file_format::ReportFormat;
use galera_rca_report::redact::Redactor;
use galera_rca_report::ticket::{Ticket, gather};

use super::incidents::IncidentArgs;
use super::logs::{Analysis, AnalysisArgs};
use super::options::{FailOn, FailOnArgs};
use super::output::{FileVisibility, OutputFile, write_atomically};
use super::secrets::{self, RedactionArgs};

const AFTER_HELP: &str = "\
Exit status:
  0  The report was written
  1  Problems at or above the --fail-on severity, if that option is used
  2  Usage error, or an input could not be read

Examples:
  galera-rca report node1.log node2.log node3.log
  galera-rca report -o ticket.md --redact-map names.tsv *.log
  galera-rca report --bundle ticket.tar.zst --with-logs *.log";

/// The options of `report`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct ReportArgs {
    /// Write the report to FILE (.html, .md, .json, .txt).
    ///
    /// The extension selects the format. The default is galera-report-CLUSTER-TIME.html in the current directory.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Write a support bundle (.tar.zst) to FILE.
    ///
    /// The bundle contains the report as HTML, Markdown and JSON, the log lines around the evidence, and checksums.
    #[arg(long, value_name = "FILE", value_parser = super::output::parse_output_path)]
    pub bundle: Option<PathBuf>,
    /// Include the complete logs in the bundle.
    #[arg(long, requires = "bundle")]
    pub with_logs: bool,
    /// Exit with status 1 on problems at or above this severity.
    ///
    /// By default, the diagnoses do not affect the exit status.
    #[arg(long, value_enum, value_name = "SEVERITY")]
    pub fail_on: Option<FailOn>,
    #[command(flatten)]
    pub analysis: AnalysisArgs,
    #[command(flatten)]
    pub incident: IncidentArgs,
    #[command(flatten)]
    pub redaction: RedactionArgs,
}

/// Writes the requested files and returns the exit status. Findings affect the status only with `--fail-on`.
pub(crate) fn run(options: &ReportArgs) -> Result<u8> {
    let report_format = options.output.as_deref().map_or(Ok(ReportFormat::Html), ReportFormat::from_path)?;
    let mut used_paths: Vec<&PathBuf> = options.analysis.logs.inputs.iter().collect();
    for file in [&options.output, &options.bundle, &options.redaction.redact_map].into_iter().flatten() {
        if used_paths.iter().any(|other| std::path::absolute(other).ok() == std::path::absolute(file).ok()) {
            bail!(
                "{} is used twice; the logs, the report, the bundle and the pseudonym map must be different files",
                file.display()
            );
        }
        used_paths.push(file);
    }
    let needs_second_pass = options.analysis.has_time_window()? && !options.analysis.logs.has_stream();
    let analysis = options.incident.restrict(&options.analysis).analyze_long_history()?;
    let status = options
        .fail_on
        .map_or(analysis.exit_status(false), |fail_on| FailOnArgs { fail_on }.exit_status(&analysis.document));
    let uses_default_name = options.output.is_none() && options.bundle.is_none();
    if uses_default_name && !analysis.document.coverage.has_server_data {
        bail!("no report was written because the input contains no server data");
    }
    let logs = options.logs_to_bundle(&analysis);
    let whole_logs =
        needs_second_pass.then(|| options.analysis.analyze_for_plan(&OperatorChoices::default())).transpose()?;
    let (ticket, redactor, scanned_logs) = build_ticket(analysis, whole_logs, &options.redaction)?;
    let default_path = uses_default_name.then(|| default_file_name(&ticket));
    if let Some(path) = options.output.as_ref().or(default_path.as_ref()) {
        let rendered = report_format.render(&ticket)?;
        ensure_no_leaks(&redactor, &rendered, path)?;
        write_atomically(path, &rendered, FileVisibility::All)?;
    }
    if let Some(path) = &options.bundle {
        write_bundle(path, &ticket, &redactor, &logs, scanned_logs)?;
    }
    if let Some(path) = &options.redaction.redact_map {
        secrets::write_pseudonym_map(path, redactor.as_ref())?;
    }
    if let Some(path) = default_path {
        let redaction_note =
            if redactor.is_some() { "names and addresses are redacted" } else { "the report is not redacted" };
        writeln!(io::stdout(), "wrote {}; {redaction_note}", path.display())?;
    }
    Ok(status)
}

/// Returns the default file name. The name also ends up in the ticket, so it uses the cluster name from the redacted
/// report. That name comes from a log and must be sanitized.
fn default_file_name(ticket: &Ticket) -> PathBuf {
    let cluster = ticket.document.cluster.name.as_deref().unwrap_or("cluster");
    let cluster = cluster.replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', "_");
    format!("galera-report-{cluster:.40}-{}.html", Local::now().format("%Y%m%d-%H%M%S")).into()
}

/// Writes the bundle to `path`. `logs` lists the logs to include, each with its analyzed length in bytes. With a
/// redactor, their text comes from `scanned_logs`.
fn write_bundle(
    path: &Path,
    ticket: &Ticket,
    redactor: &Option<Redactor>,
    logs: &[(PathBuf, u64)],
    mut scanned_logs: Vec<secrets::RedactableLog>,
) -> Result<()> {
    let mut entries: Vec<BundleEntry<Box<dyn ReadSeek>>> = Vec::new();
    for entry in bundle::report_entries(ticket)? {
        ensure_no_leaks(redactor, &entry.content, path)?;
        entries.push(BundleEntry { name: entry.name, content: Box::new(Cursor::new(entry.content)) });
    }
    for ((log, bytes), number) in logs.iter().zip(1..) {
        let name = log.to_string_lossy();
        let (name, content) = match redactor {
            Some(redactor) => {
                // A log that could not be scanned for secrets has disappeared since the analysis.
                let Some(index) = scanned_logs.iter().position(|scanned| scanned.path() == log) else { continue };
                (redactor.redact(&name), secrets::redacted_copy(scanned_logs.swap_remove(index), *bytes, redactor)?)
            }
            None => (name.to_string(), secrets::unredacted_copy(log, *bytes)?),
        };
        entries.push(BundleEntry { name: bundle::entry_name("logs", number, &name), content: Box::new(content) });
    }
    let mut archive = OutputFile::new(path, FileVisibility::All)?;
    bundle::write_archive(ticket, entries, &mut archive)?;
    archive.finish()
}

impl ReportArgs {
    /// Returns the path and analyzed length in bytes of each log that `--with-logs` includes. Piped input cannot be
    /// read again and is omitted.
    fn logs_to_bundle(&self, analysis: &Analysis) -> Vec<(PathBuf, u64)> {
        let mut files = Vec::new();
        for input in &analysis.document.inputs {
            let path = PathBuf::from(&input.name);
            if self.with_logs && input.bytes > 0 && analysis.scanned.is_log(&input.name) && !is_stream(&path) {
                files.push((path, input.bytes));
            }
        }
        files
    }
}

/// Builds the ticket and, unless `--redact=off` is set, redacts it. Also returns the redactor and the logs that were
/// scanned for secrets. If `analysis` covers only a time window, the plan comes from `whole_logs`.
fn build_ticket(
    analysis: Analysis,
    whole_logs: Option<Analysis>,
    redaction: &RedactionArgs,
) -> Result<(Ticket, Option<Redactor>, Vec<secrets::RedactableLog>)> {
    let Analysis { document, scanned: reading } = analysis;
    let (files, excerpts) = files::read_checksums_and_excerpts(&document, &reading);
    let mut ticket = Ticket::new(document, files, excerpts);
    if let Some(whole_logs) = &whole_logs {
        // The ranks of that analysis are not those of the report.
        let plan = plan_recovery(&whole_logs.document).map(|plan| Plan { diagnosis: None, ..plan });
        ticket.runbooks = Vec::from_iter(plan);
    }
    if redaction.is_disabled() {
        return Ok((ticket, None, Vec::new()));
    }
    let logs = whole_logs.iter().flat_map(|whole_logs| &whole_logs.scanned.logs).chain(&reading.logs);
    let mut redactor = Redactor::from_logs(logs, redaction.redact_uuids);
    redactor.add_discovered_files(&reading);
    let scanned_logs = secrets::scan_document_logs(&mut redactor, &ticket.document)?;
    let ticket = gather::redact_ticket(ticket, &mut redactor).context("cannot redact the report")?;
    Ok((ticket, Some(redactor), scanned_logs))
}

/// Fails if `content` still contains a known secret. `path` is used only in the message.
fn ensure_no_leaks(redactor: &Option<Redactor>, content: &[u8], path: &Path) -> Result<()> {
    let leaks =
        redactor.as_ref().map(|redactor| redactor.find_leaks(&String::from_utf8_lossy(content))).unwrap_or_default();
    if !leaks.is_empty() {
        bail!(
            "{} was not written because redaction missed the original value of {}; please report this bug, and use \
             --redact=off only if the recipients may see all data",
            path.display(),
            leaks.join(", ")
        );
    }
    Ok(())
}

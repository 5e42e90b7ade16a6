//! `galera-rca report`: analyzes logs and writes a report or bundle for a support ticket. The output is redacted by
//! default, and a file is not written if a known secret remains in it.

mod archive;
pub(crate) mod bundle;
mod files;

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use archive::ArchiveFormat;
use chrono::Local;
use clap::{Args, ValueEnum};
use galera_rca_bundle::redact::Redactor;
use galera_rca_bundle::{gather, index};
use galera_rca_input::STDIN;
use galera_rca_input::is_stream;
use galera_rca_model::event_log::INCIDENT_LIMITS;
use galera_rca_plan::{OperatorChoices, Plan};
use galera_rca_report::file_format::ReportFormat;
use galera_rca_report::ticket::Ticket;

use super::incidents::IncidentArgs;
use super::logs::{Analysis, AnalysisArgs};
use super::options::{FailOn, FailOnArgs};
use super::output::{FileVisibility, write_atomically};
use super::redaction::collection::{NodeFile, NodeFiles};
use super::redaction::{self, RedactionArgs};
use super::terminal::{self, EXIT_OK};

const AFTER_HELP: &str = "\
Exit status:
  0  The report was written
  1  Problems at or above the --fail-on severity, if that option is used
  2  Usage error, or an input could not be read

Examples:
  galera-rca report node1.log node2.log node3.log
  galera-rca report -o ticket.md *.log
  galera-rca report --bundle ticket.zip --redact-map names.tsv collected.tar.gz";

/// The options of `report`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct ReportArgs {
    /// Write the report to FILE (.html, .md, .json, .txt); - for Markdown on standard output.
    ///
    /// The extension selects the format. An existing file is not overwritten. The default is
    /// galera-report-CLUSTER-TIME.html in the current directory.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Format of the report, whatever the extension of --output is.
    ///
    /// Without --output, the report is then written to standard output.
    #[arg(long, value_enum)]
    pub format: Option<FormatArg>,
    /// Write the report as JSON.
    #[arg(long, conflicts_with = "format")]
    pub json: bool,
    /// Write a support bundle to FILE (.zip, .tar.gz, .tar.zst, .tar).
    ///
    /// The bundle contains an index, the report as HTML, Markdown and JSON, and a directory for each node with its logs,
    /// option files, status, state files and versions. An existing file is not overwritten.
    #[arg(long, value_name = "FILE", value_parser = super::output::parse_output_path)]
    pub bundle: Option<PathBuf>,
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

/// The values of `--format`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum FormatArg {
    Html,
    Markdown,
    Json,
    Text,
}

/// Writes the requested files and returns the exit status. Findings affect the status only with `--fail-on`.
pub(crate) fn run(options: &ReportArgs) -> Result<u8> {
    let format = options.json.then_some(FormatArg::Json).or(options.format);
    let output = options.output.clone().or(format.map(|_| STDIN.into()));
    let report_format = match (format, &output) {
        (Some(FormatArg::Html), _) | (None, None) => ReportFormat::Html,
        (Some(FormatArg::Json), _) => ReportFormat::Json,
        (Some(FormatArg::Text), _) => ReportFormat::Text,
        (None, Some(path)) if !is_stdout(path) => ReportFormat::from_path(path)?,
        (Some(FormatArg::Markdown) | None, _) => ReportFormat::Markdown,
    };
    let bundle_format = options.bundle.as_deref().map(ArchiveFormat::from_path).transpose()?;
    options.check_output_paths()?;

    let analyses = options.incident.restrict(&options.analysis).analyze_each_cluster_with(INCIDENT_LIMITS)?;
    let paths_by_cluster = Vec::from_iter(analyses.iter().map(bundle::node_paths));
    let mut status = EXIT_OK;
    for (index, analysis) in analyses.into_iter().enumerate() {
        let mut foreign_paths = BTreeSet::from_iter(paths_by_cluster.iter().flatten().cloned());
        foreign_paths.retain(|path| !paths_by_cluster[index].contains(path));
        let destination = Destination {
            output: output.as_deref().map(|path| numbered(path, index)),
            report_format,
            bundle: options.bundle.as_deref().map(|path| numbered(path, index)).zip(bundle_format),
            index,
        };
        if index > 0 {
            terminal::print_message(&format!(
                "cluster {} of {} gets a report of its own",
                index + 1,
                paths_by_cluster.len()
            ));
        }
        status = status.max(write_cluster(options, analysis, &destination, &foreign_paths)?);
    }
    Ok(status)
}

/// Where the report on one cluster is written.
struct Destination {
    /// `None` selects the default name, unless there is a bundle.
    output: Option<PathBuf>,
    report_format: ReportFormat,
    bundle: Option<(PathBuf, ArchiveFormat)>,
    /// The index of the cluster among those in the inputs.
    index: usize,
}

/// Returns the path for the cluster with this index. The first keeps `ticket.zip`, and the second gets `ticket-2.zip`.
fn numbered(path: &Path, index: usize) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if index == 0 || is_stream(path) {
        return path.to_path_buf();
    }
    let (stem, extension) = name.split_at(name.rfind(".tar").or(name.rfind('.')).unwrap_or(name.len()));
    path.with_file_name(format!("{stem}-{}{extension}", index + 1))
}

/// Writes the report and the bundle of one cluster, and returns the exit status. `foreign_paths` are the logs and node
/// directories of the other clusters.
fn write_cluster(
    options: &ReportArgs,
    analysis: Analysis,
    destination: &Destination,
    foreign_paths: &BTreeSet<PathBuf>,
) -> Result<u8> {
    let Destination { output, report_format, bundle, index } = destination;
    let needs_second_pass = options.analysis.until.is_some() && !options.analysis.logs.has_stream();
    let status = options
        .fail_on
        .map_or(analysis.exit_status(false), |fail_on| FailOnArgs { fail_on }.exit_status(&analysis.document));
    let uses_default_name = output.is_none() && bundle.is_none();
    if uses_default_name && !analysis.document.coverage.has_server_data {
        bail!("no report was written because the input contains no server data");
    }
    let whole_logs =
        needs_second_pass.then(|| options.analysis.analyze_for_plan(&OperatorChoices::default())).transpose()?;
    let mut node_files = match bundle {
        Some(_) => bundle::find_node_files(&options.analysis.logs, &analysis, foreign_paths),
        None => NodeFiles::default(),
    };
    let (ticket, redactor) = build_ticket(analysis, whole_logs, &mut node_files, options)?;
    let default_path = uses_default_name.then(|| numbered(&default_file_name(&ticket), *index));
    if let Some(path) = output.as_ref().or(default_path.as_ref()) {
        let rendered = report_format.render(&ticket)?;
        ensure_no_leaks(redactor.as_ref(), &rendered, path)?;
        if is_stdout(path) {
            terminal::stdout().write_all(&rendered)?;
        } else {
            ensure_is_new(path)?;
            write_atomically(path, &rendered, visibility_of(&ticket))?;
        }
    }
    if redactor.is_some() && options.bundle.is_none() && ticket.document.selected_incident.is_some() {
        terminal::print_message(
            "names and addresses in the draft are redacted; add --redact=off to keep the real ones",
        );
    }
    let redaction_note =
        if redactor.is_some() { "names and addresses are redacted" } else { "the report is not redacted" };
    if let Some(path) = default_path {
        writeln!(terminal::stdout(), "wrote {}; {redaction_note}", path.display())?;
    }
    if let Some((path, format)) = bundle {
        ensure_is_new(path)?;
        let is_complete = bundle::write(path, *format, &ticket, node_files, redactor.as_ref())?;
        if !output.as_deref().is_some_and(is_stdout) {
            writeln!(terminal::stdout(), "wrote {}; {redaction_note}", path.display())?;
            writeln!(
                terminal::stdout(),
                "review it before you send it; its {} lists what it has and lacks",
                index::FILE_NAME
            )?;
        }
        if !is_complete {
            terminal::print_message(&format!("some inputs are missing from the bundle; see its {}", index::FILE_NAME));
            return Ok(status.max(terminal::EXIT_ERROR));
        }
    }
    Ok(status)
}

/// Returns who may read the files of a ticket. Without redaction, they have names, statements and row values.
fn visibility_of(ticket: &Ticket) -> FileVisibility {
    if ticket.redaction.done { FileVisibility::All } else { FileVisibility::Owner }
}

fn is_stdout(path: &Path) -> bool {
    path == Path::new(STDIN)
}

/// Fails if `path` is an existing file. A pipe or device is written to.
fn ensure_is_new(path: &Path) -> Result<()> {
    if path.is_file() {
        bail!("{} already exists and was not overwritten; use a new name", path.display());
    }
    Ok(())
}

/// Returns the default file name. The name also ends up in the ticket, so it uses the cluster name from the redacted
/// report. That name comes from a log and must be sanitized.
fn default_file_name(ticket: &Ticket) -> PathBuf {
    let cluster = ticket.document.cluster.name.as_deref().unwrap_or("cluster");
    let cluster = cluster.replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', "_");
    format!("galera-report-{cluster:.40}-{}.html", Local::now().format("%Y%m%d-%H%M%S")).into()
}

impl ReportArgs {
    /// Fails if an output would replace an input, another output or any existing file, or if the map is damaged.
    fn check_output_paths(&self) -> Result<()> {
        let output = self.output.as_ref().filter(|path| !is_stdout(path));
        let mut used_paths: Vec<&PathBuf> = self.analysis.logs.inputs.iter().collect();
        for file in output.into_iter().chain(&self.bundle).chain(&self.redaction.redact_map) {
            if used_paths.iter().any(|other| std::path::absolute(other).ok() == std::path::absolute(file).ok()) {
                bail!(
                    "{} is used twice; the logs, the report, the bundle and the pseudonym map must be different files",
                    file.display()
                );
            }
            used_paths.push(file);
        }
        output.into_iter().chain(&self.bundle).try_for_each(|path| ensure_is_new(path))?;
        redaction::read_pseudonym_map(self.redaction.redact_map.as_deref()).map(drop)
    }
}

/// Builds the ticket and, unless `--redact=off` is set, redacts it, scans `node_files` for secrets and saves the
/// pseudonym map. If `analysis` ends at `--until`, the plan comes from `whole_logs`.
fn build_ticket(
    analysis: Analysis,
    whole_logs: Option<Analysis>,
    node_files: &mut NodeFiles,
    options: &ReportArgs,
) -> Result<(Ticket, Option<Redactor>)> {
    let redaction = &options.redaction;
    let Analysis { document, scanned: reading } = analysis;
    let (files, excerpts) = files::read_checksums_and_excerpts(&document, &reading);
    let mut ticket = gather::ticket(document, &reading, files, excerpts);
    if let Some(whole_logs) = &whole_logs {
        // The ranks of that analysis are not those of the report.
        let plan = whole_logs.document.plan.clone().map(|plan| Plan { diagnosis: None, ..plan });
        ticket.runbooks = Vec::from_iter(plan);
    }
    if redaction.is_disabled() {
        return Ok((ticket, None));
    }
    let logs = whole_logs.iter().flat_map(|whole_logs| &whole_logs.scanned.logs).chain(&reading.logs);
    let mut redactor = Redactor::from_logs(logs, redaction.redact_uuids);
    redactor.add_discovered_files(&reading);
    if options.bundle.is_none() {
        redactor.restrict_to(ticket.to_json()?);
    } else if node_files.scan(&options.analysis.logs.export_split, &mut redactor).is_err() {
        bail!(
            "no bundle was written, because the logs contain too many distinct SQL statements and row values to redact \
             them whole; omit --bundle to get a redacted report, pass fewer logs, or add --redact=off if the recipients \
             may see all data"
        );
    }

    let scanned_logs = Vec::from_iter(node_files.files.iter().filter_map(NodeFile::scanned_log));
    redaction::scan_document_logs(&mut redactor, &ticket.document, &scanned_logs)?;
    index::learn_paths(&node_files.problems, &node_files.withheld, &mut redactor);
    let mut redaction = redaction.continue_map(redactor)?;
    let ticket = gather::redact_ticket(ticket, &mut redaction.redactor).context("cannot redact the report")?;
    Ok((ticket, Some(redaction.save_map()?)))
}

/// Fails if `content` still contains a known secret. `path` is used only in the message.
fn ensure_no_leaks(redactor: Option<&Redactor>, content: &[u8], path: &Path) -> Result<()> {
    let leaks = redactor.map(|redactor| redactor.find_leaks(&String::from_utf8_lossy(content))).unwrap_or_default();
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

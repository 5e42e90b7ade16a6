//! `galera-rca incidents`: lists the incidents in the logs, with their totals. Also defines `--incident`, with which other
//! commands select one of them.

use std::io::Write;
use std::num::NonZeroUsize;

use anyhow::Result;
use clap::{Args, ValueEnum};
use galera_rca_report::incidents;

use super::logs::AnalysisArgs;
use super::options::{Format, FormatArgs};
use super::redaction::{self, Redaction, RedactionArgs};
use super::terminal::{self, TerminalArgs};
use super::{help, pager};

const AFTER_HELP: &str = "\
Exit status:
  0  Success
  2  Usage error, or an input could not be read

Examples:
  galera-rca incidents node1.log node2.log node3.log
  galera-rca incidents --since 30d --format csv *.log";

/// The options of `incidents`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct IncidentsArgs {
    #[command(flatten)]
    pub analysis: AnalysisArgs,
    #[command(flatten)]
    pub format: FormatArgs<ListFormat>,
    #[command(flatten)]
    pub terminal: TerminalArgs,
    #[command(flatten)]
    pub redaction: RedactionArgs,
}

/// The output formats of the list of incidents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ListFormat {
    Text,
    Json,
    Markdown,
    Csv,
}

impl Format for ListFormat {
    const JSON: Self = Self::Json;
}

/// The option that restricts a command to one incident.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct IncidentArgs {
    /// Show only the incident with this number.
    ///
    /// 'galera-rca incidents' lists the numbers. Pass the same logs, --since and --until to both commands. The states
    /// of the nodes are those at the end of the incident.
    #[arg(long, value_name = "NUMBER", help_heading = help::FILTER)]
    incident: Option<NonZeroUsize>,
}

impl IncidentArgs {
    /// Returns `analysis`, restricted to the incident if one is given.
    pub(crate) fn restrict(self, analysis: &AnalysisArgs) -> AnalysisArgs {
        AnalysisArgs { selected_incident: self.incident.map(NonZeroUsize::get), ..analysis.clone() }
    }
}

/// Prints the list. Returns exit status 2 if an input could not be read, and 0 otherwise.
pub(crate) fn run(options: &IncidentsArgs) -> Result<u8> {
    let analysis = options.analysis.analyze_long_history()?;
    let build_redactor = || {
        redaction::build_redactor(
            std::slice::from_ref(&analysis),
            &options.redaction,
            Some(serde_json::json!(analysis.document)),
        )
    };
    let mut redaction = options.redaction.is_requested().then(build_redactor).transpose()?;
    let redacted = redaction
        .as_mut()
        .map(|Redaction { redactor, .. }| redaction::redact_document(redactor, &analysis.document))
        .transpose()?;
    let (document, format) = (redacted.as_ref().unwrap_or(&analysis.document), options.format.selected());
    let mut output = Vec::new();
    match format {
        // "No incidents" would be a claim about logs that were not read.
        ListFormat::Text | ListFormat::Markdown if !analysis.document.coverage.has_server_data => {}
        ListFormat::Text => incidents::write_text(&mut output, document, terminal::text_options(&options.terminal))?,
        ListFormat::Json => incidents::write_json(&mut output, document)?,
        ListFormat::Markdown => incidents::write_markdown(&mut output, document)?,
        ListFormat::Csv => incidents::write_csv(&mut output, document)?,
    }
    if let Some(redaction) = redaction {
        redaction.finish(&output)?;
    }
    if format == ListFormat::Text {
        pager::show(&output)?
    } else {
        terminal::stdout().write_all(&output)?
    }
    Ok(analysis.exit_status(false))
}

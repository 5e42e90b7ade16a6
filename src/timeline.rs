//! `galera-rca timeline`: prints the history of the cluster in time order, with one column for each node.

use std::collections::BTreeSet;
use std::io::Write;

use anyhow::{Context, Result, bail};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use galera_rca_model::event_log;
use galera_rca_report::json;
use galera_rca_report::timeline::{RowKind, Timeline, build_timeline, print};
use strum::VariantNames;

use super::help;
use super::incidents::IncidentArgs;
use super::logs::{Analysis, AnalysisArgs, InputArgs};
use super::options::{FormatArgs, RowsFormat};
use super::redaction::{Redaction, RedactionArgs, build_redactor};
use super::terminal::{self, TerminalArgs};

const AFTER_HELP: &str = "\
Exit status:
  0  Success
  2  Usage error, or an input could not be read

Examples:
  galera-rca timeline node1.log node2.log node3.log
  galera-rca timeline --only node3 --kind transfer --since 3h *.log";

/// The options of `timeline`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct TimelineArgs {
    #[command(flatten)]
    pub analysis: AnalysisArgs,
    #[command(flatten)]
    pub incident: IncidentArgs,
    /// Show only this node (repeatable).
    #[arg(long, value_name = "NODE", help_heading = help::FILTER)]
    pub only: Vec<String>,
    /// Show only this kind of event (repeatable).
    #[arg(long, value_name = "KIND", help_heading = help::FILTER)]
    #[arg(value_parser = PossibleValuesParser::new(RowKind::VARIANTS).try_map(|kind| kind.parse::<RowKind>()))]
    pub kind: Vec<RowKind>,
    /// Show all events.
    ///
    /// By default, text output shows only the diagnoses and the events that change the availability of a node. With
    /// --incident, it shows everything but the connection events between nodes, which have the kind 'link'.
    #[arg(long, help_heading = help::FILTER)]
    pub all: bool,
    #[command(flatten)]
    pub format: FormatArgs<RowsFormat>,
    #[command(flatten)]
    pub terminal: TerminalArgs,
    #[command(flatten)]
    pub redaction: RedactionArgs,
}

/// Analyzes the logs, keeping as many events as a timeline needs, and builds the timeline of the nodes in `--only`.
pub(crate) fn analyze(options: &TimelineArgs) -> Result<(Analysis, Timeline)> {
    options.incident.restrict(&options.analysis).analyze_and_query(
        event_log::TIMELINE_LIMITS,
        InputArgs::or_local_log,
        |_, document, model| build_timeline(model, document, &options.only),
    )
}

/// Removes the rows that `--kind` does not select.
///
/// # Errors
/// `--only` names a node that has no log. The message lists the real names of the nodes.
pub(crate) fn select_rows(options: &TimelineArgs, analysis: &Analysis, history: &mut Timeline) -> Result<()> {
    let nodes: BTreeSet<&str> = analysis.scanned.logs.iter().map(|log| log.name()).collect();
    if let Some(unknown) = options.only.iter().find(|name| !nodes.contains(name.as_str())) {
        let known = if nodes.is_empty() { "none".to_owned() } else { Vec::from_iter(nodes).join(", ") };
        bail!("--only: no log for node '{unknown}'; nodes with a log: {known}");
    }
    history.retain_rows(|row| options.kind.is_empty() || options.kind.contains(&row.kind));
    Ok(())
}

/// Prints the timeline. Returns exit status 2 if an input could not be read, and 0 otherwise.
pub(crate) fn run(options: &TimelineArgs) -> Result<u8> {
    let (analysis, mut history) = analyze(options)?;
    select_rows(options, &analysis, &mut history)?;
    let format = options.format.selected();
    let total_rows = history.rows.len();
    if format == RowsFormat::Text && options.kind.is_empty() && !options.all {
        history.retain_availability_changes();
    }
    let hidden_rows = total_rows - history.rows.len();
    let mut redaction = options
        .redaction
        .is_requested()
        .then(|| {
            build_redactor(
                std::slice::from_ref(&analysis),
                &options.redaction,
                Some(serde_json::json!((&history.nodes, &history.rows))),
            )
        })
        .transpose()?;
    if let Some(Redaction { redactor, .. }) = &mut redaction {
        (history.nodes, history.rows) =
            redactor.redact_serializable(&(history.nodes, history.rows)).context("cannot redact the timeline")?;
    }
    let mut output = Vec::new();
    match format {
        RowsFormat::Text => print::write_text(&mut output, &history, terminal::text_options(&options.terminal))?,
        RowsFormat::Json => json::write(&mut output, &history)?,
        RowsFormat::Ndjson => json::write_json_lines(&mut output, &history.rows)?,
    }
    if hidden_rows > 0 {
        writeln!(output, "Other events not shown: {hidden_rows}. Use --all, or a filter such as --kind link.")?;
    }
    if let Some(redaction) = redaction {
        redaction.finish(&output)?;
    }
    terminal::stdout().write_all(&output)?;
    Ok(analysis.exit_status(false))
}

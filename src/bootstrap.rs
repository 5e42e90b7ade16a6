//! `galera-rca bootstrap`: reads state files and logs, and reports which node is safe to bootstrap or what information
//! is missing to decide that. Its steps are the plan of `galera-rca runbook`.

use std::io::{BufWriter, Write};

use anyhow::Result;
use clap::Args;
use galera_rca_plan::OperatorChoices;
use galera_rca_plan::bootstrap::answer::BootstrapAnswer;
use galera_rca_report::{bootstrap, json};

use super::logs::{Analysis, AnalysisArgs, InputArgs};
use super::options::{FormatArgs, TextOrJson};
use super::terminal::{self, TerminalArgs};

const INPUTS_HELP: &str = "State files (grastate.dat) and logs of all nodes";

const INPUTS_LONG_HELP: &str = "State files (grastate.dat) and logs of all nodes.\n\n\
    You can also pass data directories and archives. Use - to read standard input.";

const AFTER_HELP: &str = "\
Exit status:
  0  A node is safe to bootstrap
  1  No node can be recommended from these inputs
  2  Usage error, or an input could not be read

Examples:
  galera-rca bootstrap --size 3 db1/grastate.dat db2/grastate.dat \\
      db3/grastate.dat
  galera-rca bootstrap --node db1=db1.dat --node db2=db2.dat db1.log db2.log";

/// The options of `bootstrap`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
#[command(mut_arg("inputs", |arg| arg.help(INPUTS_HELP).long_help(INPUTS_LONG_HELP)))]
#[command(mut_arg("nodes", |arg| arg.help("Read FILE as the state file or log of node NAME (repeatable)")))]
pub(crate) struct BootstrapArgs {
    /// Number of nodes in the cluster.
    ///
    /// Required if the logs do not show the cluster size.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..))]
    pub size: Option<u8>,
    /// Exclude NODE from the decision (repeatable).
    ///
    /// Use this option for an arbitrator, a node that is permanently lost, or a node whose data you have decided to
    /// discard after a split brain. Transactions that exist only on NODE will be lost.
    #[arg(long, value_name = "NODE")]
    pub without: Vec<String>,
    #[command(flatten)]
    pub logs: InputArgs,
    #[command(flatten)]
    pub format: FormatArgs<TextOrJson>,
    #[command(flatten)]
    pub terminal: TerminalArgs,
}

/// Runs the command. Returns exit status 0 if a node can be bootstrapped, 1 if none can be recommended, and 2 if an
/// input could not be read.
pub(crate) fn run(options: &BootstrapArgs) -> Result<u8> {
    let (analysis, advice) = analyze(options)?;
    analysis.ensure_nodes_are_distinct()?;

    let mut out = BufWriter::new(terminal::stdout());
    match options.format.selected() {
        TextOrJson::Json => json::write(&mut out, &advice)?,
        TextOrJson::Text => bootstrap::write(&mut out, &advice, terminal::text_options(&options.terminal))?,
    }
    out.flush()?;
    Ok(analysis.exit_status(advice.decision.bootstrap.is_none()))
}

/// Reads and analyzes the state files and the logs, plans the recovery, and decides which node can be bootstrapped.
pub(crate) fn analyze(options: &BootstrapArgs) -> Result<(Analysis, BootstrapAnswer)> {
    let arguments = AnalysisArgs { without: options.without.clone(), ..options.logs.clone().into_analysis_args() };
    let choices = OperatorChoices { size: options.size.map(usize::from), ..OperatorChoices::default() };
    let (mut analysis, answer) =
        arguments.plan_and_query(&choices, |scanned, document, model| scanned.bootstrap(document, model))?;

    // An unreadable input may be that of the most advanced node, so it is an error even next to usable logs.
    analysis.document.coverage.is_incomplete |= analysis.scanned.problems.iter().any(|problem| problem.is_fatal());
    Ok((analysis, answer))
}

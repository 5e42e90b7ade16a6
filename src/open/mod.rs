//! `galera-rca open`: a full-screen terminal viewer that shows the diagnoses next to their logs.

mod block_store;
mod event_loop;
mod live;
pub mod screen;

use clap::Args;
pub use event_loop::run;

use crate::incidents::IncidentArgs;
use crate::logs::AnalysisArgs;
use crate::terminal::ColorMode;

const AFTER_HELP: &str = "\
Keys:
  Enter  Open the log at the evidence
  p      Go to the next line of evidence
  < >    Go to the cause (<) or the effect (>)
  Tab    Switch to the next node
  /      Search
  x      Explain the current line
  c      Copy the command
  r      Show the runbook
  F      Follow new lines
  ?      List all keys
  q      Quit

Exit status:
  0  Success
  2  Usage error, no terminal, or an input could not be read

Examples:
  galera-rca open node1.log node2.log node3.log
  journalctl -f -n all -u mariadb | galera-rca open";

/// The options of `open`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub struct OpenArgs {
    #[command(flatten)]
    pub analysis: AnalysisArgs,
    #[command(flatten)]
    pub incident: IncidentArgs,
    /// When to use color.
    ///
    /// With 'auto', color is used unless NO_COLOR is set.
    #[arg(long, value_enum, value_name = "WHEN", default_value_t = ColorMode::Auto, help_heading = crate::help::OUTPUT)]
    pub color: ColorMode,
}

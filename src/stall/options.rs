//! The options and the exit status of `stall`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use galera_rca_document::{Document, Verdict};

use crate::containers::ContainerArgs;
use crate::help;
use crate::options::{DetailArgs, FailOnArgs, IgnoreArgs, OutputArgs, RuleDirArgs, parse_named_file};
use crate::polling::{DEFAULT_QUERY_TIMEOUT, PollingArgs};
use crate::terminal::{self, EXIT_ERROR};
use crate::time_spec::parse_wait;

const AFTER_HELP: &str = "\
Exit status:
  0  No problems at or above the --fail-on severity
  1  Problems at or above the --fail-on severity
  2  Usage error, or not enough data for a diagnosis

Examples:
  galera-rca stall
  galera-rca stall -u monitor --defaults-file monitor.cnf db1 db2 db3
  galera-rca stall --watch db1
  galera-rca stall -n prod
  galera-rca stall --save snapshots db1
  galera-rca stall snapshots/";

/// The options of `stall`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct StallArgs {
    /// Servers to query, or saved snapshots.
    ///
    /// Specify a server as HOST, HOST:PORT or a socket path. If you pass a single server, the other members of its
    /// cluster are queried too. The default is the local server. Pass snapshots and logs as files, archives or
    /// directories (one per node). Use - for standard input. With --compose, --containers or --kubernetes, pass
    /// services, containers or a StatefulSet instead.
    #[arg(value_name = "NODE|FILE|DIR")]
    pub inputs: Vec<PathBuf>,
    /// Display the status of all nodes until you press Ctrl-C.
    ///
    /// The diagnosis appears below the table of nodes whenever commits are blocked.
    #[arg(long, conflicts_with_all = ["format", "json", "full"])]
    pub watch: bool,
    /// Save the snapshots in DIR.
    ///
    /// With --watch, snapshots are saved each time a new stall is detected.
    #[arg(long, value_name = "DIR")]
    pub save: Option<PathBuf>,
    #[command(flatten)]
    pub platform: ContainerArgs,
    #[command(flatten)]
    pub polling: PollingArgs,
    /// Time limit for each query.
    #[arg(long, value_name = "DURATION", value_parser = parse_wait)]
    #[arg(default_value = DEFAULT_QUERY_TIMEOUT, help_heading = help::CONNECTION)]
    pub timeout: Duration,
    /// Assign a snapshot file or directory to node NAME (repeatable).
    #[arg(long = "node", value_name = "NAME=FILE", value_parser = parse_named_file, help_heading = help::INPUT)]
    pub nodes: Vec<(String, PathBuf)>,
    #[command(flatten)]
    pub rules: RuleDirArgs,
    #[command(flatten)]
    pub ignore: IgnoreArgs,
    #[command(flatten)]
    pub exit_policy: FailOnArgs,
    #[command(flatten)]
    pub output: OutputArgs,
    #[command(flatten)]
    pub detail: DetailArgs,
}

/// Returns the exit status for a report. An inconclusive result gives 2 instead of 0, so that a script does not mistake
/// it for a healthy cluster.
pub(crate) fn stall_exit_status(options: &StallArgs, document: &Document) -> u8 {
    // An ignored diagnosis leaves its nodes blocked for no visible reason, which is not a lack of data.
    let is_unexplained = document.verdict == Verdict::Unknown && document.ignored == 0;
    let is_inconclusive = is_unexplained || document.coverage.is_inconclusive;
    match options.exit_policy.exit_status(document) {
        terminal::EXIT_OK if is_inconclusive => EXIT_ERROR,
        status => status,
    }
}

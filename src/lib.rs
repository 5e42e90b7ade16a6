//! The command-line interface: parses the arguments, runs a subcommand, and maps its result to an exit status. No other
//! part of the program prints.

mod analyze;
mod arguments;
mod bootstrap;
mod check;
mod collect;
mod compare;
mod completions;
mod config;
mod containers;
mod explain;
mod follow;
mod help;
mod incidents;
mod invocation;
mod local_log;
mod logging;
mod logs;
mod mcp;
pub mod open;
mod options;
mod output;
mod pager;
mod polling;
mod progress;
mod redact;
mod redaction;
mod report;
mod rules;
mod runbook;
mod settings_file;
mod stall;
mod table;
mod terminal;
mod threads;
mod time_spec;
mod timeline;
mod verify;
mod whois;

use std::ffi::OsString;
use std::io;
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
// Only its manifest matters, which selects the features of the dependencies that the build script and the tests share.
use galera_rca_features as _;
use galera_rca_report::nagios::PluginState;
// The tests analyze the labeled incidents exactly as the program does, but in their own process.
pub use compare::compare_saved_catalogs;
pub use logs::AnalysisArgs;
// The maintainer tools in `xtask` load rules exactly as the program does.
pub use options::{RuleDirArgs, load_rule_table};
use terminal::{EXIT_ERROR, EXIT_OK};

/// Find the root cause of MariaDB Galera Cluster failures.
#[derive(Debug, Parser)]
#[command(name = "galera-rca", version, args_conflicts_with_subcommands = true, subcommand_precedence_over_arg = true)]
#[command(override_usage = "galera-rca [--version] [COMMAND] [OPTIONS] [LOG]...", after_long_help = analyze::AFTER_HELP)]
struct Cli {
    #[command(subcommand)]
    command: Option<CliCommand>,
    #[command(flatten)]
    analyze: analyze::AnalyzeArgs,
    /// Do not send long reports through a pager.
    ///
    /// By default, a report that does not fit the terminal is shown with $GALERA_RCA_PAGER, $PAGER or less.
    #[arg(long, global = true, display_order = 899, help_heading = help::GLOBAL)]
    no_pager: bool,
    #[command(flatten)]
    logging: logging::LoggingArgs,
}

// A new command gets a row of its own in the help only if `help` lists it.
#[derive(Debug, Subcommand)]
enum CliCommand {
    /// Find the root cause in error logs (default command).
    ///
    /// Reads the error logs of one or more nodes and reports the root cause, the evidence, a command that confirms the
    /// cause, and the fix. Pass the logs of all nodes if you can. If commits hang but the logs show no errors, use
    /// 'galera-rca stall' instead.
    Analyze(analyze::AnalyzeArgs),
    /// Fetch logs from hosts or pods, then analyze them.
    ///
    /// Copies the logs, state files, status and configuration of each node into one archive, using ssh, kubectl or
    /// Compose, and then runs 'galera-rca analyze' on the archive. Every remote command is read-only and is listed in
    /// the archive. No passwords are requested or stored.
    Collect(collect::CollectArgs),
    /// Browse the diagnoses and logs in a full-screen viewer.
    ///
    /// Shows the same diagnoses as 'galera-rca analyze', and lets you jump from each one to its evidence in the logs of
    /// all nodes. The viewer never runs the commands that it shows.
    Open(open::OpenArgs),
    /// List the incidents, with their duration and cause.
    ///
    /// Prints the availability of the cluster and of each node, and then each incident with its start, duration, impact
    /// on clients, effect on the data and root cause. To write up one of them, use 'galera-rca report --incident'.
    Incidents(incidents::IncidentsArgs),
    /// List the events of all nodes in time order.
    ///
    /// Shows starts, stops, state changes, membership changes and state transfers, with one column per node. Times are
    /// corrected for clock skew. Use it to see the order of events; use 'galera-rca analyze' to find their cause.
    Timeline(timeline::TimelineArgs),
    /// Identify a node by its name, UUID or address.
    ///
    /// Lists the names, addresses and UUIDs that the logs contain for one node. Use it when a log message refers to a
    /// peer only by its UUID or address.
    Whois(whois::WhoisArgs),
    /// Look up a log message, error code, variable or term.
    ///
    /// Describes what the message or term means, whether it is normal, and what to check next. A single message rarely
    /// proves a cause, so use 'galera-rca analyze' for whole logs.
    Explain(explain::ExplainArgs),
    /// Find what is blocking commits on a running cluster.
    ///
    /// Use this command when commits hang but the logs show no errors. It samples the status, process list and locks of
    /// each node twice, and reports the node and session that block commits. It runs only SHOW and SELECT statements,
    /// through the mariadb client, with one connection per node. It can also analyze saved snapshots.
    Stall(stall::StallArgs),
    /// Find data that differs between running nodes.
    ///
    /// Compares the table definitions, accounts, stored programs, events and settings of all nodes. With --rows, it
    /// also compares data. It is read-only, takes no locks, and can run while the cluster accepts writes. The report
    /// lists anything that could not be compared.
    Compare(compare::CompareArgs),
    /// Check option files and certificates for mistakes.
    ///
    /// Finds configuration problems before they cause an outage: invalid options, risky settings, mismatches between
    /// nodes, and certificates that are invalid or about to expire. Unlike 'galera-rca verify', it does not need a log
    /// or a diagnosis.
    Check(check::CheckArgs),
    /// Confirm a diagnosis with read-only checks on this host or over SSH.
    ///
    /// Analyzes the logs, and then confirms or rules out each diagnosis by running the checks that 'galera-rca analyze'
    /// suggests. It lists the checks and asks for confirmation first. All checks are read-only.
    Verify(verify::VerifyArgs),
    /// Determine which node is safe to bootstrap.
    ///
    /// Use this command when all nodes are down. It compares the grastate.dat files and logs of all nodes, and prints
    /// the steps to bootstrap the most advanced node. If the input is not sufficient for a safe choice, it lists what
    /// is missing. It does not start a server or change any file.
    Bootstrap(bootstrap::BootstrapArgs),
    /// Print the steps for a recovery or planned maintenance.
    ///
    /// If you pass log files, this command prints a recovery plan based on the node states and the unresolved problems.
    /// With no arguments, it reads the logs listed in the settings file, or the local server's log. If you pass a
    /// procedure name, such as rotate-ca, it prints that procedure. After the name of a restore, you can pass an archive
    /// from 'galera-rca collect' to get the commands for those nodes. It does not run any of the steps.
    Runbook(runbook::RunbookArgs),
    /// Analyze logs as they are written, and send alerts.
    ///
    /// Runs until you stop it. It prints an event when a problem starts, changes or is resolved, and when a node
    /// changes state. It can also export Prometheus metrics and send alerts to Alertmanager, a webhook or an
    /// OpenTelemetry receiver.
    Follow(Box<follow::FollowArgs>),
    /// Write a support ticket or the draft of a post-mortem.
    ///
    /// Writes the diagnoses, a timeline and log excerpts to a single file or a bundle. Names, addresses and SQL
    /// statements are redacted by default. To share the logs without a diagnosis, use 'galera-rca redact'.
    Report(report::ReportArgs),
    /// Create redacted copies of logs.
    ///
    /// Replaces host names, addresses, user names, SQL statements and other sensitive data with consistent pseudonyms,
    /// so that the copies can be shared and still be analyzed. To share a diagnosis, use 'galera-rca report'.
    Redact(redact::RedactArgs),
    /// Give an AI assistant read-only access over MCP.
    ///
    /// Starts a Model Context Protocol (MCP) server that offers analyze, explain, timeline, bootstrap, check, runbook
    /// and search as tools. It reads files only in the --root directories, never connects to a database server, and
    /// redacts its responses by default.
    Mcp(mcp::McpArgs),
    /// List, show and test the diagnostic rules.
    Rules(rules::RulesArgs),
    /// Show galera-rca's own settings and their sources.
    ///
    /// Lists the settings files that were read and shows the file and line where each setting is defined. To check the
    /// configuration of a database server, use 'galera-rca check'.
    #[command(after_long_help = config::AFTER_HELP)]
    Config,
    /// Generate shell completions for bash, zsh or fish.
    ///
    /// Prints a script that completes commands, options, file names, node names and rule IDs. The .deb and .rpm
    /// packages install these scripts for you.
    Completions(completions::CompletionsArgs),
    #[command(hide = true)]
    Complete { line: String },
}

/// Returns the definition of the whole command line. The man pages and the command reference are generated from it.
pub fn command() -> clap::Command {
    help::with_overview(Cli::command())
}

/// Runs the command given by the process's arguments and returns the exit code.
pub fn main() -> ExitCode {
    galera_rca_builtin::install_tables();
    run(std::env::args_os())
}

fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let mut args = collect::expand_kubectl_plugin_args(Vec::from_iter(arguments));
    let mut parser = command();
    if args.iter().any(|arg| arg == "-h") {
        parser = help::shorten(parser);
    }
    let reordered = arguments::move_subcommands_to_front(&parser, args.get_mut(1..).unwrap_or_default());
    let is_plugin = arguments::selects_plugin_format(&args);
    if let Err(error) = reordered.and_then(|()| config::apply_settings(&parser, &mut args)) {
        return to_exit_code(Err(error), is_plugin);
    }
    // The settings can select the format too.
    let is_plugin = arguments::selects_plugin_format(&args);
    let cli = match parser.try_get_matches_from(args).and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) if error.use_stderr() => {
            let message = match arguments::explain_usage_error(&error) {
                Some(message) => message.to_owned(),
                None if is_plugin => arguments::summarize_usage_error(&error),
                None => {
                    terminal::print_unprefixed(&error.render().to_string());
                    return ExitCode::from(EXIT_ERROR);
                }
            };
            return to_exit_code(Err(anyhow::Error::msg(message)), is_plugin);
        }
        Err(help) => {
            let _ = help.print();
            return ExitCode::from(EXIT_OK);
        }
    };
    logging::init(cli.logging);
    if cli.no_pager {
        pager::disable();
    }
    let result = match cli.command {
        Some(CliCommand::Analyze(options)) => analyze::run(&options),
        Some(CliCommand::Collect(options)) => collect::run(options),
        Some(CliCommand::Open(options)) => open::run(&options),
        Some(CliCommand::Incidents(options)) => incidents::run(&options),
        Some(CliCommand::Timeline(options)) => timeline::run(&options),
        Some(CliCommand::Whois(options)) => whois::run(&options),
        Some(CliCommand::Follow(options)) => follow::run(&options),
        Some(CliCommand::Stall(options)) => stall::run(&options),
        Some(CliCommand::Compare(options)) => compare::run(&options),
        Some(CliCommand::Explain(options)) => explain::run(&options),
        Some(CliCommand::Bootstrap(options)) => bootstrap::run(&options),
        Some(CliCommand::Verify(options)) => verify::run(&options),
        Some(CliCommand::Check(options)) => check::run(&options),
        Some(CliCommand::Report(options)) => report::run(&options),
        Some(CliCommand::Runbook(options)) => runbook::run(&options),
        Some(CliCommand::Redact(options)) => redact::run(&options),
        Some(CliCommand::Mcp(options)) => mcp::run(&options),
        Some(CliCommand::Rules(options)) => rules::run(&options),
        Some(CliCommand::Config) => config::run(&Cli::command()),
        Some(CliCommand::Completions(options)) => completions::run(&options),
        Some(CliCommand::Complete { line }) => completions::complete(&line, Cli::command()),
        None => analyze::run(&cli.analyze),
    };
    to_exit_code(result, is_plugin)
}

/// Converts the result of a command to an exit code, and prints its error. A monitoring plugin reports an
/// error as its result.
fn to_exit_code(result: anyhow::Result<u8>, is_plugin: bool) -> ExitCode {
    match result {
        Ok(code) => ExitCode::from(code),
        Err(error) if is_plugin => {
            let _ = PluginState::Unknown.write_line(&mut io::stdout(), &format!("{error:#}").replace('\n', "; "));
            ExitCode::from(PluginState::Unknown.exit_status())
        }
        // The command was cut short, so it has no result.
        Err(error) if is_broken_pipe(&error) => ExitCode::from(EXIT_ERROR),
        Err(error) if error.is::<logs::NoInputError>() => {
            let _ = help::shorten(command()).print_help();
            ExitCode::from(EXIT_ERROR)
        }
        Err(error) => {
            terminal::print_message(&format!("{error:#}"));
            ExitCode::from(EXIT_ERROR)
        }
    }
}

/// Returns whether the reader of the output has closed the pipe, as `head` does. That needs no message.
fn is_broken_pipe(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| {
        let io = cause.downcast_ref::<io::Error>().map(io::Error::kind);
        let json = cause.downcast_ref::<serde_json::Error>().and_then(serde_json::Error::io_error_kind);
        io.or(json) == Some(io::ErrorKind::BrokenPipe)
    })
}

//! Maintainer tools of galera-rca. `cargo xtask` lists them, and `cargo xtask TASK` runs one.
//!
//! Tasks that need the rule table or the command-line definition are modules of this crate. The others are scripts,
//! which are called by their path. Nothing here is shipped to users.

mod coverage;
mod hits;
mod manual;
mod output;

use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand};
use output::{EXIT_ERROR, EXIT_OK, print_message};

/// Maintainer tools of galera-rca.
#[derive(Debug, Parser)]
#[command(name = "xtask", bin_name = "cargo xtask")]
struct XtaskCli {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Generate the man pages.
    Manual(manual::ManualArgs),
    /// Measure the coverage of the rules.
    #[command(subcommand)]
    Rules(RulesTask),
}

#[derive(Debug, Subcommand)]
enum RulesTask {
    /// Report which messages of a catalog of message templates the rules and events recognize.
    Coverage(coverage::RulesCoverageArgs),
    /// List the rules that match none of the given logs and have no example with a source.
    Hits(hits::RulesHitsArgs),
}

fn main() -> ExitCode {
    galera_rca_builtin::install_tables();
    match run(&XtaskCli::parse().task) {
        Ok(status) => ExitCode::from(status),
        Err(error) if is_broken_pipe(&error) => ExitCode::from(EXIT_OK),
        Err(error) => {
            print_message(&format!("{error:#}"));
            ExitCode::from(EXIT_ERROR)
        }
    }
}

/// Runs a task and returns its exit status.
fn run(task: &Task) -> Result<u8> {
    let mut out = io::stdout();
    let status = match task {
        Task::Manual(options) => manual::run(options)?,
        Task::Rules(RulesTask::Coverage(options)) => coverage::run(&mut out, options)?,
        Task::Rules(RulesTask::Hits(options)) => hits::run(&mut out, options)?,
    };
    out.flush()?;
    Ok(status)
}

/// Returns whether the reader of the output has closed the pipe, as `head` does. That is not a failure.
fn is_broken_pipe(error: &anyhow::Error) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::BrokenPipe)
}

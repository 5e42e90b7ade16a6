//! Helpers for the standard streams: color and width detection, messages on standard error, confirmation prompts and
//! exit statuses.

use std::io::{self, IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result};
use clap::{Args, ValueEnum};
use galera_rca_document::outcome::ExitOutcome;
use galera_rca_document::printable::printable;
use galera_rca_report::text;
use signal_hook::consts::{SIGINT, SIGTERM};

/// Exit status when nothing at or above `--fail-on` was found.
pub(crate) const EXIT_OK: u8 = 0;

/// Exit status when something at or above `--fail-on` was found.
pub(crate) const EXIT_FINDINGS: u8 = 1;

/// Exit status for a usage error, or for an input that could not be read completely.
pub(crate) const EXIT_ERROR: u8 = 2;

/// The color and width of text output.
#[derive(Clone, Debug, Args)]
pub(crate) struct TerminalArgs {
    /// When to use color.
    ///
    /// With 'auto', color is used if the output is a terminal and NO_COLOR is not set.
    #[arg(long, value_enum, value_name = "WHEN", default_value_t = ColorMode::Auto, help_heading = crate::help::OUTPUT)]
    pub color: ColorMode,
    /// Wrap text at this width.
    ///
    /// The default is the width of the terminal, or 80 if there is none.
    #[arg(long, value_name = "COLUMNS", value_parser = clap::value_parser!(u16).range(20..=1000))]
    #[arg(help_heading = crate::help::OUTPUT)]
    pub width: Option<u16>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ColorMode {
    Auto,
    Always,
    Never,
}

const DEFAULT_WIDTH: usize = 80;

/// Returns the color and width for text on standard output. The width comes from `--width`, the terminal or `$COLUMNS`,
/// in that order, and defaults to 80.
pub(crate) fn text_options(terminal: &TerminalArgs) -> text::TextOptions {
    let is_terminal = io::stdout().is_terminal();
    let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    let dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    let color = match terminal.color {
        ColorMode::Always => true,
        ColorMode::Never => false,
        ColorMode::Auto => is_terminal && !no_color && !dumb,
    };
    let measured = || is_terminal.then(terminal_size::terminal_size).flatten().map(|(width, _)| usize::from(width.0));
    let columns = || std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    let width = terminal.width.map(usize::from).or_else(measured).or_else(columns).unwrap_or(DEFAULT_WIDTH);
    text::TextOptions { width: width.clamp(20, 1000), color }
}

/// Standard output for the result of a command. If the reader closes the pipe, as `head` does, the rest is discarded, so
/// that the command still ends with the exit status of its result.
pub(crate) struct ResultOutput(io::StdoutLock<'static>);

/// Locks standard output for the result of a command.
pub(crate) fn stdout() -> ResultOutput {
    ResultOutput(io::stdout().lock())
}

impl Write for ResultOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        unless_closed(self.0.write(bytes), bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        unless_closed(self.0.flush(), ())
    }
}

fn unless_closed<T>(result: io::Result<T>, if_closed: T) -> io::Result<T> {
    result.or_else(|error| if error.kind() == io::ErrorKind::BrokenPipe { Ok(if_closed) } else { Err(error) })
}

/// Prints a message on standard error, with the program name before each line.
pub(crate) fn print_message(message: &str) {
    write_stderr_lines(message, "galera-rca: ");
}

/// Prints a message on standard error without the program name. Control characters are still escaped, because the
/// message may quote arguments.
pub(crate) fn print_unprefixed(message: &str) {
    write_stderr_lines(message, "");
}

/// Writes each line to standard error with control characters escaped. Write errors are ignored.
fn write_stderr_lines(message: &str, prefix: &str) {
    let mut out = io::stderr().lock();
    for line in message.lines() {
        let _ = writeln!(out, "{prefix}{}", printable(line.as_bytes()));
    }
}

/// Asks a question on standard error and reads the reply from standard input. Only `y` and `yes`, in any case, count as
/// consent.
pub(crate) fn confirm(question: &str) -> Result<bool> {
    write!(io::stderr().lock(), "\n{question} [y/N] ")?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).context("cannot read the reply from standard input")?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

/// Returns a flag that Ctrl-C or SIGTERM sets. Once the flag is set, these signals end the program.
pub(crate) fn catch_first_interrupt() -> Result<Arc<AtomicBool>> {
    let is_interrupted = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register_conditional_default(signal, Arc::clone(&is_interrupted))
            .and_then(|_| signal_hook::flag::register(signal, Arc::clone(&is_interrupted)))
            .context("cannot install signal handlers")?;
    }
    Ok(is_interrupted)
}

/// Maps the outcome of an analysis to an exit status.
pub(crate) fn exit_status(outcome: ExitOutcome) -> u8 {
    match outcome {
        ExitOutcome::Clean => EXIT_OK,
        ExitOutcome::Findings => EXIT_FINDINGS,
        ExitOutcome::Incomplete => EXIT_ERROR,
    }
}

//! `galera-rca explain`: explains log lines, client errors, wsrep variables, provider options, terms and rules.

use std::io::{self, BufWriter, IsTerminal, Read, Write};
use std::path::Path;

use anyhow::{Context, Result, bail};
use clap::Args;
use galera_rca_report::explain::{self, Explanation};
use galera_rca_scan::scanner::Scanner;

use super::options::{FormatArgs, RuleDirArgs, TextOrJson, load_rule_table};
use super::terminal::{self, EXIT_FINDINGS, EXIT_OK, TerminalArgs};

const AFTER_HELP: &str = "\
Exit status:
  0  Everything was recognized
  1  A message was not recognized
  2  Usage error, or an unknown name or error code

Examples:
  galera-rca explain 'WSREP: Shifting SYNCED -> DONOR/DESYNCED (TO: 15)'
  galera-rca explain 1047
  galera-rca explain wsrep_flow_control_paused
  tail -n 20 error.log | galera-rca explain";

/// The options of `explain`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct ExplainArgs {
    /// What to look up; - for standard input.
    ///
    /// Pass a log message in quotes, a client error such as 1047, a wsrep variable, a provider option, a term such as
    /// SST, a rule ID or an event type. Without an argument, log lines are read from standard input.
    #[arg(value_name = "TEXT|RULE", allow_hyphen_values = true)]
    pub what: Option<String>,
    /// The rest of an unquoted message.
    // This is separate from the first word, because a list that allows leading hyphens would swallow all options after
    // it.
    #[arg(value_name = "WORD", allow_negative_numbers = true)]
    pub more: Vec<String>,
    /// Print every meaning, check and fix, and the related messages.
    #[arg(long, help_heading = crate::help::OUTPUT)]
    pub full: bool,
    #[command(flatten)]
    pub format: FormatArgs<TextOrJson>,
    #[command(flatten)]
    pub rules: RuleDirArgs,
    #[command(flatten)]
    pub terminal: TerminalArgs,
}

/// Limits how much of standard input is read. This command is for a few lines; whole logs are for `analyze`.
const MAX_STDIN_BYTES: u64 = 1 << 20;

const NOTHING_TO_EXPLAIN: &str = "nothing to explain; pass a log line, a client error, a variable, a term or a rule id, or pipe text to standard input";

/// Prints the explanation. Returns exit status 0 if everything is known, and 1 otherwise.
pub(crate) fn run(options: &ExplainArgs) -> Result<u8> {
    if let Some(path) = options.what.as_ref().filter(|word| word.contains(['.', '/']) && Path::new(word).is_file()) {
        bail!("{path} is a file; use 'galera-rca analyze' for a whole log, or pipe single lines to this command");
    }
    let explanation = build_explanation(options)?;
    let mut out = BufWriter::new(terminal::stdout());
    let text_options = terminal::text_options(&options.terminal);
    match options.format.selected() {
        TextOrJson::Text if options.full => explain::print::write(&mut out, &explanation, text_options)?,
        TextOrJson::Text => explain::print::write_summary(&mut out, &explanation, text_options)?,
        TextOrJson::Json => galera_rca_report::json::write(&mut out, &explanation)?,
    }
    out.flush()?;
    Ok(if explanation.has_unknown() { EXIT_FINDINGS } else { EXIT_OK })
}

/// Loads the rules and explains the arguments, or standard input if there are none.
///
/// # Errors
/// The rules cannot be loaded, the input is empty, or it contains only unknown names or error numbers.
pub(crate) fn build_explanation(options: &ExplainArgs) -> Result<Explanation> {
    let scanner = Scanner::new(load_rule_table(&options.rules)?)?;
    let words = Vec::from_iter(options.what.iter().chain(&options.more).map(String::as_str));
    let text = match words.as_slice() {
        [] | ["-"] => read_stdin()?,
        words => words.join(" ").into_bytes(),
    };
    if text.trim_ascii().is_empty() {
        bail!(NOTHING_TO_EXPLAIN);
    }
    let explanation = explain::explain_query(&scanner, &text);
    if let Some(reason) = explanation.not_found.first().filter(|_| explanation.is_empty()) {
        bail!("{reason}");
    }
    Ok(explanation)
}

fn read_stdin() -> Result<Vec<u8>> {
    if io::stdin().is_terminal() {
        bail!(NOTHING_TO_EXPLAIN);
    }
    let mut text = Vec::new();
    io::stdin().lock().take(MAX_STDIN_BYTES).read_to_end(&mut text).context("cannot read standard input")?;
    if text.len() as u64 == MAX_STDIN_BYTES {
        terminal::print_message("only the first 1 MiB was read; use galera-rca analyze for whole logs");
    }
    Ok(text)
}

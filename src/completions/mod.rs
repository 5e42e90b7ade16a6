//! `galera-rca completions`: prints a short script for each shell that calls the hidden `complete` subcommand on every
//! Tab.
//!
//! The bash script that comes with `clap_complete` is not used, because it neither quotes file names nor handles
//! `NAME=FILE`.

mod values;

use std::ffi::OsString;
use std::io::Write;

use anyhow::Result;
use clap::{Args, Command, ValueEnum};
use galera_rca_document::printable::printable;

use super::terminal::EXIT_OK;

const AFTER_HELP: &str = "\
Examples:
  source <(galera-rca completions bash)
  source <(galera-rca completions zsh)
  galera-rca completions fish | source";

/// The options of `completions`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct CompletionsArgs {
    /// The shell to generate the script for.
    pub shell: CompletionShell,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum CompletionShell {
    Bash,
    Zsh,
    Fish,
}

/// Prints the completion script for the chosen shell.
pub(crate) fn run(options: &CompletionsArgs) -> Result<u8> {
    let script = match options.shell {
        CompletionShell::Bash => include_str!("galera-rca.bash"),
        CompletionShell::Zsh => include_str!("galera-rca.zsh"),
        CompletionShell::Fish => include_str!("galera-rca.fish"),
    };
    crate::terminal::stdout().write_all(script.as_bytes())?;
    Ok(EXIT_OK)
}

/// Prints the completions for the last word of `line`, one per line: the whole unquoted word, a tab, and its help text.
/// Candidates with unprintable characters are omitted, and options are offered only after a `-`.
pub(crate) fn complete(line: &str, parser: Command) -> Result<u8> {
    let words = split_words(line);
    let Some((last, preceding)) = words.split_last() else { return Ok(EXIT_OK) };
    let (args, current_dir) = (words.iter().map(OsString::from).collect(), std::env::current_dir().ok());
    let candidates = clap_complete::engine::complete(
        &mut values::attach_completers(parser, preceding),
        args,
        preceding.len(),
        current_dir.as_deref(),
    );
    let mut out = crate::terminal::stdout();
    for candidate in candidates.unwrap_or_default() {
        let word = candidate.get_value().to_string_lossy();
        let is_printable = !word.contains(char::is_control) && printable(word.as_bytes()) == word;
        let is_relevant = word != "." && (last.starts_with('-') || !word.starts_with('-'));
        if is_printable && is_relevant {
            let help = candidate.get_help().map(ToString::to_string).unwrap_or_default();
            writeln!(out, "{word}\t{}", help.lines().next().unwrap_or_default())?;
        }
    }
    Ok(EXIT_OK)
}

/// Splits the command line up to the cursor into shell words. The last word may be empty or have an unclosed quote.
fn split_words(line: &str) -> Vec<String> {
    let mut words = ["", "'", "\""]
        .iter()
        .find_map(|closing_quote| shlex::split(&format!("{line}_{closing_quote}")))
        .unwrap_or_default();
    words.last_mut().map(String::pop);
    words
}

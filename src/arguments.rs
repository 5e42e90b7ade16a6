//! Complements clap's parsing: accepts options before the subcommand, detects misspelled subcommands, and explains
//! common usage errors.

use std::ffi::OsString;
use std::path::Path;

use anyhow::{Result, bail};
use clap::Command;
use clap::error::{ContextKind, ErrorKind};
use galera_rca_rules::nearest::misspelt;
use galera_rca_text::quote::node_argument;

/// Words that people know from other programs, each with the arguments that do the same.
const COMMAND_SYNONYMS: [(&str, &str); 7] = [
    ("tail", "follow"),
    ("watch", "follow"),
    ("diagnose", "analyze"),
    ("status", "collect HOST..."),
    ("version", "--version"),
    ("postmortem", "report --incident NUMBER"),
    ("post-mortem", "report --incident NUMBER"),
];

/// Moves subcommand names, including nested ones, in front of all options. `args` excludes the program name.
///
/// # Errors
/// The first positional argument resembles a subcommand name and is not an existing file.
pub(crate) fn move_subcommands_to_front(parent: &Command, args: &mut [OsString]) -> Result<()> {
    let Some(index) = first_positional_index(parent, args) else { return Ok(()) };
    if let Some(command) = parent.find_subcommand(&args[index]) {
        args[..=index].rotate_right(1);
        return move_subcommands_to_front(command, &mut args[1..]);
    }
    let argument = args[index].to_string_lossy();
    let names = || parent.get_subcommands().map(Command::get_name);
    let is_top_level = parent.find_subcommand("analyze").is_some();
    let synonym = COMMAND_SYNONYMS.iter().find(|(word, _)| is_top_level && *word == argument);
    let is_unknown_word = |word: &OsString| !word.to_string_lossy().contains(['.', '/']) && !Path::new(word).exists();
    let words = Vec::from_iter(args[index..].iter().take_while(|word| !word.to_string_lossy().starts_with('-')));
    match synonym.map(|(_, name)| *name).or_else(|| misspelt(&argument, names())) {
        Some(suggestion) if is_unknown_word(&args[index]) => {
            bail!("unknown command or file '{argument}'; did you mean '{suggestion}'?")
        }
        None if is_top_level
            && argument != "help"
            && words.len() > 1
            && words.iter().all(|word| is_unknown_word(word)) =>
        {
            let hosts = Vec::from_iter(words.iter().map(|word| node_argument(&word.to_string_lossy()))).join(" ");
            bail!("no such files; if these are hosts, run: galera-rca collect {hosts}")
        }
        _ => Ok(()),
    }
}

/// Returns whether the arguments have `--format nagios`, even if they cannot be parsed.
pub(crate) fn selects_plugin_format(args: &[OsString]) -> bool {
    args.iter().any(|arg| arg == "--format=nagios") || args.windows(2).any(|pair| pair == ["--format", "nagios"])
}

/// Returns a message for a common mistake, or `None` if clap's own message is sufficient.
pub(crate) fn explain_usage_error(error: &clap::Error) -> Option<&'static str> {
    let argument = error.get(ContextKind::InvalidArg)?.to_string();
    let value = error.get(ContextKind::InvalidValue).map(ToString::to_string).unwrap_or_default();
    match (error.kind(), argument.as_str(), value.as_str()) {
        (ErrorKind::UnknownArgument, "--redact", _) => Some(
            "this command does not support --redact; run it on logs that 'galera-rca redact' has written\n\
             to redact the alerts that 'galera-rca follow' sends, use --redact-sinks",
        ),
        (ErrorKind::UnknownArgument, "-o" | "--output", _) => Some(
            "this command writes to standard output; redirect it with '> FILE', or use 'galera-rca report -o FILE'",
        ),
        (ErrorKind::UnknownArgument, "-f" | "-F" | "--follow", _) => {
            Some("to analyze a log while it is written, use 'galera-rca follow LOG'")
        }
        (ErrorKind::UnknownArgument, "-p" | "--password", _) => {
            Some("passwords are not accepted on the command line; put the password in ~/.my.cnf or use --defaults-file")
        }
        (ErrorKind::InvalidValue, "--format <FORMAT>", "brief") => Some(
            "unknown format 'brief'; use --brief for the one-screen summary, or --format assistant for a short JSON summary",
        ),
        _ => None,
    }
}

/// Returns the first paragraph of clap's message on one line, without the usage and the reference to `--help`.
pub(crate) fn summarize_usage_error(error: &clap::Error) -> String {
    let message = error.render().to_string();
    let lines: Vec<&str> = message.lines().take_while(|line| !line.is_empty()).map(str::trim).collect();
    lines.join(" ").trim_start_matches("error: ").to_owned()
}

/// Returns the index of the first argument that is neither an option nor an option's value. The search ends without a
/// result at `-`, `--` or an argument that is not UTF-8.
fn first_positional_index(command: &Command, args: &[OsString]) -> Option<usize> {
    let mut index = 0;
    loop {
        match args.get(index)?.to_str()? {
            "-" | "--" => return None,
            option if option.starts_with('-') => index += 1 + usize::from(takes_separate_value(command, option)),
            _ => return Some(index),
        }
    }
}

/// Returns whether `option` consumes the next argument as its value. The subcommand is not known yet, so the options of
/// all subcommands are considered.
fn takes_separate_value(command: &Command, option: &str) -> bool {
    let matches_option = |arg: &&clap::Arg| match option.strip_prefix("--") {
        Some(long) => arg.get_long() == Some(long),
        None => arg.get_short().is_some_and(|short| option.chars().eq(['-', short])),
    };
    match command.get_arguments().find(matches_option) {
        Some(arg) => arg.get_action().takes_values() && !arg.is_require_equals_set(),
        None => command.get_subcommands().any(|subcommand| takes_separate_value(subcommand, option)),
    }
}

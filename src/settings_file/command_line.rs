//! Inserts the options from the settings into a command line. Options that the user typed take precedence.
//!
//! Also validates the settings, and formats them for display with their secrets masked.

use std::collections::BTreeMap;
use std::ffi::OsString;

use anyhow::{Result, bail};
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};

use super::file::{OptionSetting, UserSettings, find_option};
use crate::arguments::summarize_usage_error;

/// A leniently parsed command line, which may still lack required arguments.
pub(crate) struct PartialCommandLine {
    /// The top-level subcommand, such as `rules` in `rules show`. The default is `analyze`.
    pub name: String,
    /// The innermost subcommand.
    pub command: Command,
    matches: ArgMatches,
    /// The index of the first argument after the program and subcommand names.
    options_start: usize,
}

impl PartialCommandLine {
    /// Parses `args` and ignores errors. Returns `None` if they request help or the version.
    pub(crate) fn parse(parser: &Command, args: &[OsString]) -> Option<Self> {
        let mut lenient = parser.clone().ignore_errors(true);
        let mut matches = lenient.try_get_matches_from_mut(args).ok()?;
        let name = matches.subcommand_name().unwrap_or("analyze").to_owned();
        // The parser rejects options before a top-level subcommand, so the names are taken to be the first arguments.
        let mut command = &lenient;
        let mut options_start = 1;
        while let Some((subcommand, sub_matches)) = matches.remove_subcommand() {
            command = command.find_subcommand(subcommand)?;
            matches = sub_matches;
            options_start += 1;
        }
        Some(Self { name, command: command.clone(), matches, options_start: options_start.min(args.len()) })
    }

    /// Returns whether the argument or group with this id was given on the command line.
    pub(crate) fn has_argument(&self, id: &str) -> bool {
        self.matches.ids().any(|present| present == id)
            && self.matches.value_source(id) == Some(ValueSource::CommandLine)
    }

    /// Returns whether the command line has this option or one that conflicts with it.
    fn overrides(&self, option: &Arg) -> bool {
        let conflicts = |arg, other| self.command.get_arg_conflicts_with(arg).contains(&other);
        let mut present = self.command.get_arguments().filter(|arg| self.has_argument(arg.get_id().as_str()));
        present.any(|arg| arg == option || conflicts(arg, option) || conflicts(option, arg))
    }
}

/// Inserts into `args` the settings that apply to the command and that the command line does not override.
///
/// # Errors
/// One of these settings has a value that its option does not accept.
pub(crate) fn add_configured_options(
    settings: &UserSettings,
    parser: &Command,
    args: &mut Vec<OsString>,
) -> Result<()> {
    let Some(command_line) = PartialCommandLine::parse(parser, args) else { return Ok(()) };
    let applicable = settings
        .options
        .iter()
        .filter(|setting| setting.command.as_ref().is_none_or(|name| *name == command_line.name));
    // If an option is set more than once, the last setting wins, because `collect` overwrites earlier entries.
    let latest: BTreeMap<&str, &OptionSetting> = applicable.map(|setting| (setting.option.as_str(), setting)).collect();
    for (long, setting) in latest {
        if find_option(&command_line.command, long).is_some_and(|option| !command_line.overrides(option)) {
            validate_setting(setting, parser)?;
            // Insert before the typed options, because the last of `--full` and `--brief` wins.
            args.splice(
                command_line.options_start..command_line.options_start,
                setting.args.iter().map(OsString::from),
            );
        }
    }
    Ok(())
}

/// Parses one setting on its own, so that an error can name its file and line.
///
/// # Errors
/// The option does not accept the value.
pub(crate) fn validate_setting(setting: &OptionSetting, parser: &Command) -> Result<()> {
    let args = setting.command.iter().chain(&setting.args);
    match parser.clone().no_binary_name(true).try_get_matches_from(args) {
        Err(error) if error.kind() != ErrorKind::MissingRequiredArgument => {
            let mut summary = summarize_usage_error(&error);
            // clap quotes the rejected value, which may be a URL with a secret in it.
            for (_, value) in setting.args.iter().filter_map(|word| word.split_once('=')) {
                summary = summary.replace(value, &mask_url(&setting.option, value));
            }
            bail!("{}: {summary}", setting.location)
        }
        _ => Ok(()),
    }
}

/// Returns the words of a setting for display, with the secret parts of URLs masked.
pub(crate) fn display_masked(setting: &OptionSetting) -> String {
    let mask = |word: &String| match word.split_once('=') {
        Some((name, value)) => format!("{name}={}", mask_url(&setting.option, value)),
        None => word.clone(),
    };
    setting.args.iter().map(mask).collect::<Vec<_>>().join(" ")
}

/// Masks the credentials, query and fragment of a URL, and also its path if `option` is `webhook`. A value without a
/// scheme is masked if it looks like `user:password@host`, and is otherwise returned unchanged.
fn mask_url(option: &str, value: &str) -> String {
    let has_password = value.rsplit_once('@').is_some_and(|(account, _)| account.contains(':'));
    let (scheme, rest) = match value.find("://") {
        Some(index) => value.split_at(index + "://".len()),
        None if has_password => ("", value),
        None => return value.to_owned(),
    };
    let (account, address) = match rest.rsplit_once('@') {
        // Either the password contains a `?` or the query contains an `@`, so no part is known to be public.
        Some((account, _)) if account.contains(['?', '#']) => return format!("{scheme}***"),
        Some((_, address)) => ("***@", address),
        None => ("", rest),
    };
    // Chat services put the token of a webhook in its path.
    let delimiters: &[char] = if option == "webhook" { &['/', '?', '#'] } else { &['?', '#'] };
    match address.find(delimiters) {
        Some(index) => format!("{scheme}{account}{}***", &address[..=index]),
        None => format!("{scheme}{account}{address}"),
    }
}

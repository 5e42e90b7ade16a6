//! `galera-rca config`: shows the effective settings and where each is defined. This module also applies the settings
//! to the command line of the other commands.

use std::ffi::OsString;
use std::io::Write;

use anyhow::Result;
use clap::Command;
use galera_rca_document::printable::printable;

use super::settings_file::command_line::PartialCommandLine;
use super::settings_file::file::{NodeLogSource, UserSettings, find_option};
use super::settings_file::find::{self, SettingsFileStatus};
use super::settings_file::{cluster, command_line};
use super::terminal::{EXIT_ERROR, EXIT_OK, print_message};

/// The end of `config --help`.
pub(crate) const AFTER_HELP: &str = "\
Settings are read from /etc/galera-rca.toml and then from
~/.config/galera-rca/config.toml. A file is ignored if anyone other than you or
root can write to it or to a parent directory. To read a different file, set
GALERA_RCA_CONFIG to its path; to read none, set it to an empty string.

Each key is a long option name, and each [section] is named after a command.
The command line overrides the settings. The [nodes] section lists the logs to
read by default. Options that skip a confirmation, discard data or turn
off redaction are not allowed in settings files.

Exit status:
  0  All settings files are valid
  2  A settings file is invalid or was ignored

Examples:
  color = \"never\"
  [nodes]
  db1 = { log = \"/var/log/mysql/error.log\" }
  db2 = { ssh = \"admin@db2\" }
  [follow]
  on-diagnosis = \"/usr/local/bin/page-me\"";

/// Commands to which settings are not applied, so that they start even if a settings file is invalid.
const COMMANDS_WITHOUT_SETTINGS: [&str; 3] = ["config", "completions", "complete"];

/// Inserts the configured options and nodes into the command line, and warns about ignored settings files.
///
/// # Errors
/// The settings are invalid (unless the user asked for help or the version), or the configured nodes cannot be fetched.
pub(crate) fn apply_settings(parser: &Command, args: &mut Vec<OsString>) -> Result<()> {
    if args.get(1).is_some_and(|word| COMMANDS_WITHOUT_SETTINGS.iter().any(|name| word == name)) {
        return Ok(());
    }
    let (settings, files) = match find::load(parser) {
        Err(_) if PartialCommandLine::parse(parser, args).is_none() => return Ok(()),
        loaded => loaded?,
    };
    for (path, status) in files {
        if let SettingsFileStatus::Ignored(reason) = status {
            print_message(&format!("ignoring {}: {reason}", path.display()));
        }
    }
    if !settings.options.is_empty() {
        command_line::add_configured_options(&settings, parser, args)?;
        if let Some(command_line) = PartialCommandLine::parse(parser, args) {
            warn_if_redaction_unsupported(&settings, &command_line);
        }
    }
    cluster::add_configured_nodes(&settings, parser, args)
}

/// Warns if the settings request redaction for all commands but this command cannot redact, so that nobody mistakes its
/// output for redacted.
fn warn_if_redaction_unsupported(settings: &UserSettings, command_line: &PartialCommandLine) {
    let has_option = |long| find_option(&command_line.command, long).is_some();
    if let Some(setting) = settings.global_redaction().filter(|_| has_option("node") && !has_option("redact")) {
        print_message(&format!(
            "{} does not support redaction, so it shows names and addresses despite the setting at {}",
            command_line.name, setting.location
        ));
    }
}

/// Prints the status of each settings file and the effective settings. Returns exit status 2 if a file was ignored.
pub(crate) fn run(parser: &Command) -> Result<u8> {
    let (settings, files) = find::load(parser)?;
    settings.options.iter().try_for_each(|setting| command_line::validate_setting(setting, parser))?;
    let mut lines = Vec::new();
    let mut is_any_ignored = false;
    for (path, status) in &files {
        is_any_ignored |= matches!(status, SettingsFileStatus::Ignored(_));
        lines.push(match status {
            SettingsFileStatus::Read => format!("{}: read", path.display()),
            SettingsFileStatus::Absent => format!("{}: not found", path.display()),
            SettingsFileStatus::Ignored(reason) => format!("{}: ignored ({reason})", path.display()),
        });
    }
    if let Some((directory, trust)) = find::default_rules() {
        is_any_ignored |= trust.is_err();
        lines.push(match trust {
            Ok(()) => format!("{}: custom rules directory", directory.display()),
            Err(reason) => format!("{}: ignored ({reason})", directory.display()),
        });
    }
    lines.push(String::new());
    lines.extend(format_settings(&settings));
    let mut out = crate::terminal::stdout();
    for line in lines {
        writeln!(out, "{}", printable(line.as_bytes()))?;
    }
    Ok(if is_any_ignored { EXIT_ERROR } else { EXIT_OK })
}

/// Formats one aligned line for each node and setting: its scope, its value and where it is defined.
fn format_settings(settings: &UserSettings) -> Vec<String> {
    let mut rows = Vec::new();
    for node in &settings.nodes {
        let source = match &node.source {
            NodeLogSource::Log(path) => path.display().to_string(),
            NodeLogSource::Ssh(login) => format!("ssh {login}"),
        };
        rows.push([format!("node {}", node.name), source, node.location.clone()]);
    }
    for setting in &settings.options {
        let scope = setting.command.as_deref().unwrap_or("all commands");
        let value = if setting.args.is_empty() {
            format!("--{} is off", setting.option)
        } else {
            command_line::display_masked(setting)
        };
        rows.push([scope.to_owned(), value, setting.location.clone()]);
    }
    if rows.is_empty() {
        return vec!["No settings are defined. Run 'galera-rca config --help' for an example.".to_owned()];
    }
    super::table::format_rows(&rows)
}

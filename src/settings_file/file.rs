//! Parses a TOML settings file into command-line options and nodes. Each keeps its file and line for use in error
//! messages.

use std::ops::Range;
use std::path::{Path, PathBuf};

use anyhow::{Error, Result, anyhow};
use clap::{Arg, Command};
use galera_rca_host::collect::ssh::SshTarget;
use galera_rca_log::stored_format::check_version;
use galera_rca_node::layout::is_safe_host_name;
use galera_rca_rules::nearest::hint;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// Options that mean the same in every command that has them. Only these may appear at the top level, outside a
/// command's table.
const GLOBAL_OPTIONS: [&str; 8] =
    ["color", "width", "no-pager", "ignore", "rules", "redact", "redact-uuids", "threads"];

/// Options that a settings file must not contain, as `NAME` (any value) or `NAME=VALUE`, each with the reason.
///
/// This is the only list of them. An option belongs here if it gives up data, skips a confirmation or turns off a
/// safeguard: a setting outlives the situation that it was written for, and is not visible in the command.
const FORBIDDEN_OPTIONS: [(&str, &str); 10] = [
    ("yes", "it skips a confirmation; pass --yes on the command line each time"),
    ("without", "it can discard a node's data; pass --without on the command line each time"),
    ("size", "an outdated cluster size hides a node that may have more data; pass --size on the command line"),
    ("here", "it lets any option file choose which files are opened on this host; pass --here on the command line"),
    ("redact=off", "it turns off redaction; pass --redact=off on the command line"),
    (
        "redact-sinks=off",
        "it sends passwords and statements to alert destinations; pass --redact-sinks=off on the command line",
    ),
    ("verbose", "its output is not redacted; pass --verbose on the command line"),
    ("debug", "its output is not redacted; pass --debug on the command line"),
    ("worker", "it is internal to the MCP server"),
    ("node", "list the nodes in the [nodes] table instead"),
];

/// The clap value names of options that take a local path. Such values are resolved relative to the settings file.
const PATH_VALUE_NAMES: [&str; 3] = ["FILE", "DIR", "PROGRAM"];

const NODE_SYNTAX_HINT: &str =
    r#"expected NAME = { log = "/var/log/mysql/error.log" } or NAME = { ssh = "USER@HOST" }"#;

/// The effective settings. If two entries for an option apply to a command, the later one wins.
#[derive(Debug, Default)]
pub(crate) struct UserSettings {
    pub options: Vec<OptionSetting>,
    pub nodes: Vec<ConfiguredNode>,
}

/// One option from a settings file.
#[derive(Debug)]
pub(crate) struct OptionSetting {
    /// The command to which it applies, or `None` for every command that has the option.
    pub command: Option<String>,
    /// The option's long name, without the leading dashes.
    pub option: String,
    /// The equivalent command-line arguments. Empty for a flag that is set to `false`.
    pub args: Vec<String>,
    /// Where it is defined, as `FILE:LINE`.
    pub location: String,
}

/// A node from the `[nodes]` table.
#[derive(Debug)]
pub(crate) struct ConfiguredNode {
    pub name: String,
    pub source: NodeLogSource,
    /// Where it is defined, as `FILE:LINE`.
    pub location: String,
}

/// Where the log of a configured node comes from.
#[derive(Debug)]
pub(crate) enum NodeLogSource {
    /// The absolute path of a local log file.
    Log(PathBuf),
    /// An ssh target in the form `[USER@]HOST`.
    Ssh(String),
}

impl UserSettings {
    /// Merges the settings of a later file, which take precedence. Its nodes describe a different cluster, so they
    /// replace the current nodes.
    pub(crate) fn merge(&mut self, later: Self) {
        for new in later.options {
            self.options
                .retain(|old| old.option != new.option || (new.command.is_some() && old.command != new.command));
            self.options.push(new);
        }
        if !later.nodes.is_empty() {
            self.nodes = later.nodes;
        }
    }

    /// Returns the top-level setting that turns on redaction for all commands, if there is one.
    pub(crate) fn global_redaction(&self) -> Option<&OptionSetting> {
        let mut global = self.options.iter().filter(|setting| setting.command.is_none());
        global.find(|setting| setting.args == ["--redact"] || setting.args == ["--redact=on"])
    }

    /// Adds `--redact-sinks=all` to `follow` if redaction is on for all commands and the sinks have no setting of their
    /// own. A user who hides names on the screen does not want them sent elsewhere.
    pub(crate) fn extend_redaction_to_sinks(&mut self) {
        let Some(location) = self.global_redaction().map(|setting| setting.location.clone()) else { return };
        let option = "redact-sinks".to_owned();
        if self.options.iter().all(|setting| setting.option != option) {
            let args = vec![format!("--{option}=all")];
            self.options.push(OptionSetting { command: Some("follow".to_owned()), option, args, location });
        }
    }
}

/// Returns the option of `command` that has this long name.
pub(crate) fn find_option<'a>(command: &'a Command, long: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|arg| arg.get_long() == Some(long))
}

/// The path and text of a settings file.
pub(crate) struct SettingsFile<'a> {
    /// The absolute path of the file.
    pub path: &'a Path,
    pub text: &'a str,
    /// The home directory, to which a leading `~/` expands.
    pub home: Option<&'a Path>,
}

type SpannedValue<'a> = Spanned<DeValue<'a>>;

impl SettingsFile<'_> {
    /// Parses the file and checks its tables and keys against the commands and options of `parser`.
    ///
    /// # Errors
    /// The text is not valid TOML, or has an unknown key or an invalid node. The message includes the line number.
    pub(crate) fn parse(&self, parser: &Command) -> Result<UserSettings> {
        check_version(self.text.as_bytes()).map_err(|error| self.error_at(0..0, &error.to_string()))?;
        let root =
            DeTable::parse(self.text).map_err(|error| self.error_at(error.span().unwrap_or(0..0), error.message()))?;
        let mut settings = UserSettings::default();
        for (key, value) in root.get_ref() {
            let name: &str = key.get_ref();
            match value.get_ref().as_table() {
                Some(nodes) if name == "nodes" => {
                    for (name, value) in nodes {
                        settings.nodes.push(self.parse_node(name.get_ref(), value)?);
                    }
                }
                Some(options) => {
                    let command = parser.find_subcommand(name).ok_or_else(|| {
                        let known = parser.get_subcommands().map(Command::get_name).chain(["nodes"]);
                        self.error_at(key.span(), &format!("unknown command '{name}'{}", hint(name, known)))
                    })?;
                    for (option, value) in options {
                        settings.options.push(self.parse_option(parser, command, option.get_ref(), value)?);
                    }
                }
                None if GLOBAL_OPTIONS.contains(&name) => {
                    settings
                        .options
                        .insert(0, OptionSetting { command: None, ..self.parse_option(parser, parser, name, value)? });
                }
                None if name == "nodes" => {
                    return Err(self
                        .error_at(key.span(), &format!("'nodes' must be a table; for each node, {NODE_SYNTAX_HINT}")));
                }
                None => {
                    let message = format!(
                        "'{name}' is not a global setting ({}); put other options in the table of their command, such \
                         as [follow]",
                        GLOBAL_OPTIONS.join(", ")
                    );
                    return Err(self.error_at(key.span(), &message));
                }
            }
        }
        Ok(settings)
    }

    /// Converts one key and its value to command-line arguments. An array repeats the option.
    fn parse_option(
        &self,
        parser: &Command,
        command: &Command,
        key: &str,
        value: &SpannedValue<'_>,
    ) -> Result<OptionSetting> {
        self.ensure_allowed(key, value)?;
        let global_option = || find_option(parser, key).filter(|option| option.is_global_set());
        let option = find_option(command, key).or_else(global_option).ok_or_else(|| {
            let hint = hint(key, command.get_arguments().filter_map(Arg::get_long));
            self.error_at(value.span(), &format!("{} has no option '{key}'{hint}", command.get_name()))
        })?;

        let is_path =
            option.get_value_names().is_some_and(|names| names.iter().any(|name| PATH_VALUE_NAMES.contains(&&**name)));
        let is_url = option.get_value_names().is_some_and(|names| names.iter().any(|name| name.as_str() == "URL"));
        let has_off = option.get_possible_values().iter().any(|possible| possible.get_name() == "off");
        let mut args = Vec::new();
        for item in value.get_ref().as_array().map_or(std::slice::from_ref(value), |items| &items[..]) {
            args.push(match item.get_ref() {
                DeValue::Boolean(true) => format!("--{key}"),
                DeValue::Boolean(false) if has_off => format!("--{key}=off"),
                DeValue::Boolean(false) => continue,
                DeValue::String(path) if is_path => format!("--{key}={}", self.resolve_path(path).display()),
                DeValue::String(url) if is_url && url.starts_with('@') => {
                    format!("--{key}=@{}", self.resolve_path(&url[1..]).display())
                }
                DeValue::String(text) => format!("--{key}={text}"),
                DeValue::Integer(number) if !is_path => format!("--{key}={number}"),
                _ => return Err(self.error_at(item.span(), &format!("put the value of '{key}' in quotes"))),
            });
        }
        for word in &args {
            self.ensure_allowed(word.trim_start_matches('-'), value)?;
        }
        let (command, location) = (Some(command.get_name().to_owned()), self.location(value.span()));
        Ok(OptionSetting { command, option: key.to_owned(), args, location })
    }

    /// Fails if `option`, written as `NAME` or `NAME=VALUE`, is listed in [`FORBIDDEN_OPTIONS`].
    fn ensure_allowed(&self, option: &str, value: &SpannedValue<'_>) -> Result<()> {
        match FORBIDDEN_OPTIONS.iter().find(|(forbidden, _)| *forbidden == option) {
            Some((_, reason)) => {
                Err(self.error_at(value.span(), &format!("'{option}' is not allowed in settings: {reason}")))
            }
            None => Ok(()),
        }
    }

    fn parse_node(&self, name: &str, value: &SpannedValue<'_>) -> Result<ConfiguredNode> {
        if !is_safe_host_name(name) {
            return Err(self.error_at(value.span(), "a node name may contain only letters, digits, '-', '_' and '.'"));
        }
        let keys = value.get_ref().as_table().into_iter().flatten();
        let keys: Vec<_> = keys.map(|(key, value)| (&**key.get_ref(), value.get_ref().as_str())).collect();
        let source = match keys[..] {
            [("log", Some(path))] => NodeLogSource::Log(self.resolve_path(path)),
            [("ssh", Some(login))] if SshTarget::parse(login).is_some() => NodeLogSource::Ssh(login.to_owned()),
            _ => return Err(self.error_at(value.span(), NODE_SYNTAX_HINT)),
        };
        Ok(ConfiguredNode { name: name.to_owned(), source, location: self.location(value.span()) })
    }

    /// Expands `~/`, and resolves a relative path against the directory of the settings file. The current directory is
    /// not used, because it may belong to another user.
    fn resolve_path(&self, path: &str) -> PathBuf {
        match path.strip_prefix("~/").zip(self.home) {
            Some((rest, home)) => home.join(rest),
            None => self.path.with_file_name(path),
        }
    }

    /// Returns `FILE:LINE` for the start of a byte range.
    fn location(&self, span: Range<usize>) -> String {
        let line = 1 + self.text.bytes().take(span.start).filter(|byte| *byte == b'\n').count();
        format!("{}:{line}", self.path.display())
    }

    fn error_at(&self, span: Range<usize>, message: &str) -> Error {
        anyhow!("{}: {message}", self.location(span))
    }
}

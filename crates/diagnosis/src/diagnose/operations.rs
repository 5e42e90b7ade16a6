//! Turns operations into the commands for one node, with the table of its platform.
//!
//! A command must work as printed for a user with `sudo`. Templates are combined first, and the untrusted values are
//! quoted and inserted last.

use galera_rca_document::command::CommandValues;
use galera_rca_document::recovery::HostFacts;
use galera_rca_node::container::DEFAULT_DATADIRS;
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::platform::Operation;

use super::fill::{FilledCommand, fill_with};
use super::quote::shell_word;
use super::runnable::with_sudo;

/// Builds the commands for one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shell {
    pub host: HostFacts,
}

impl Shell {
    /// Returns the commands for an operation, or none if a person must carry it out.
    pub(crate) fn commands(&self, operation: Operation) -> Vec<String> {
        self.commands_with(operation, "", CommandValues::new())
    }

    /// Returns the commands for an operation that writes the file [`Self::file_name`] with this `suffix`.
    pub(crate) fn commands_to_file(&self, operation: Operation, suffix: &str) -> Vec<String> {
        let values = CommandValues::from([("file".to_owned(), (self.file_name(suffix), CaptureType::Path))]);
        self.commands_with(operation, "", values)
    }

    /// Returns the commands for an operation. `arguments` is a template without untrusted text, whose placeholders
    /// refer to `values`.
    pub(crate) fn commands_with(&self, operation: Operation, arguments: &str, values: CommandValues) -> Vec<String> {
        let templates = self.host.platform.templates(operation, arguments);
        templates.iter().map(|template| self.fill(template, values.clone()).text).collect()
    }

    /// Returns the command that runs SQL. The statement must not contain untrusted text, or characters that are special
    /// inside double quotes.
    pub(crate) fn sql(&self, statement: &str) -> String {
        self.commands_with(Operation::Sql, &format!("-e \"{statement}\""), CommandValues::new()).concat()
    }

    /// Returns the command that sets a provider option to 1. A server with the provider plugin enabled accepts only the
    /// plugin's variable, with `plugin_value`.
    pub(crate) fn set_provider_option(&self, option: &'static str, plugin_value: &'static str) -> String {
        let classic = self.sql(&format!("SET GLOBAL wsrep_provider_options='{option}=1'"));
        if self.host.platform.is_mysql || !self.host.may_have_provider_plugin {
            return classic;
        }
        let variable = option.replace('.', "_");
        format!("{classic} || {}", self.sql(&format!("SET GLOBAL wsrep_provider_{variable}={plugin_value}")))
    }

    /// Returns the commands of a rule's remedy, or none if one of them lacks a value. In a container only SQL is run,
    /// because changes to its files or services would not last.
    pub(crate) fn remedy(&self, templates: &[String], values: &CommandValues) -> Vec<String> {
        let platform = &self.host.platform;
        let mut commands = Vec::new();
        for template in templates {
            let adapted = platform.adapt(template);
            let mut template = adapted.run;
            // The server logs some paths relative to its data directory.
            for (name, (value, kind)) in values {
                if *kind == CaptureType::Path && value.starts_with("./") && self.host.datadir.is_none() {
                    template = template.replace(&format!("{{{name}}}"), &format!("{{datadir}}/{{{name}}}"));
                }
            }
            let command = self.fill(&template, values.clone());
            if !command.missing.is_empty() || !(platform.is_host() || adapted.needs_running_server) {
                return Vec::new();
            }
            commands.push(with_sudo(&command.text));
        }
        commands
    }

    /// Returns the relative file name `NODE-SUFFIX`, in which all special characters of the node's name are replaced.
    pub(crate) fn file_name(&self, suffix: &str) -> String {
        let plain = |letter: char| if letter.is_ascii_alphanumeric() || letter == '_' { letter } else { '-' };
        let name: String = self.host.node.chars().map(plain).collect();
        format!("{name}-{suffix}").trim_start_matches('-').to_owned()
    }

    /// Inserts `values` and what is known about the node. An unknown data directory is asked from the server on a host,
    /// and is the default one in a container.
    fn fill(&self, template: &str, mut values: CommandValues) -> FilledCommand {
        let mut template = template.replace("{archive}", &self.file_name("saved"));
        // This is the server's own value for an unknown position.
        let position = self.host.position.clone().unwrap_or_else(|| format!("{NIL_STATE_UUID}:-1"));
        values.insert("position".to_owned(), (position, CaptureType::Host));
        values.extend(self.host.provider.clone().map(|path| ("provider".to_owned(), (path, CaptureType::Path))));
        match self.host.state_dir.as_ref().or(self.host.datadir.as_ref()) {
            Some(directory) => {
                values.insert("state_file".to_owned(), (format!("{directory}/grastate.dat"), CaptureType::Path));
            }
            None => template = template.replace("{state_file}", "{datadir}/grastate.dat"),
        }
        if let Some(datadir) = &self.host.datadir {
            values.insert("datadir".to_owned(), (datadir.clone(), CaptureType::Path));
        } else if let Some(query) = self.host.platform.templates(Operation::PrintDatadir, "").pop() {
            template = template.replace("{datadir}", &format!("\"$({query})\""));
        } else {
            let datadir = self.host.state_dir.as_deref().unwrap_or(DEFAULT_DATADIRS[0]);
            values.insert("datadir".to_owned(), (datadir.to_owned(), CaptureType::Path));
        }
        fill_with(&template, &values)
    }
}

/// Returns `path` without a trailing slash if commands can use it as a directory: it must be absolute, printable, not
/// `/`, and free of `.` and `..`.
pub(crate) fn usable_directory(path: &str) -> Option<String> {
    let path = path.trim_end_matches('/');
    let is_usable = path.starts_with('/') && !path.contains("/.") && shell_word(path, CaptureType::Path).is_some();
    is_usable.then(|| path.to_owned())
}

//! Turns operations into the commands for one node, with the table of its platform.
//!
//! A command must work as printed for a user with `sudo`. Templates are combined first, and the untrusted values are
//! quoted and inserted last.

use galera_rca_log::parse::event::Gtid;
use galera_rca_model::platform::{is_safe_name, is_stateful_set_pod};
use galera_rca_node::container::DEFAULT_DATADIRS;
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_node::storage::Storage;
use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::platform::{LineTemplate, Manager, Operation};
use galera_rca_text::fill::CommandValues;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::quote::shell_word;
use galera_rca_text::sudo::with_sudo;
use std::convert::identity;

use crate::command::{Command, Line};
use crate::host::{BootstrapSetting, Host, usable_directory};
use crate::layout::DataLayout;
use crate::placeholders::is_fillable;
use crate::state::{ClusterState, Node, Position};

/// Builds the commands for one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shell {
    /// The name of the node, for file names and sentences.
    pub name: String,
    pub host: Host,
    /// The proven position of the stopped server.
    pub position: Option<Gtid>,
    /// Whether that position comes from a recovery, and is not in `grastate.dat`.
    pub is_position_recovered: bool,
    /// Whether a person inserts the position.
    pub has_position_placeholder: bool,
    /// Whether its last start was a bootstrap, or was refused as one.
    pub has_tried_bootstrap: bool,
    /// The sizes of its data directory.
    pub storage: Storage,
    /// The position of the node in the cluster, starting at 1, or 0 if it has none.
    pub number: usize,
}

impl Shell {
    /// Creates the commands for the node `id`. A node without a log is assumed to run like the first one with a log.
    pub(crate) fn for_node(id: &NodeId, state: &ClusterState) -> Self {
        let node = state.nodes.iter().chain(&state.arbitrators).find(|node| node.id == *id);
        let mut host = node.and_then(|node| node.host.clone()).unwrap_or_else(|| assume_host(id, node, state));
        host.platform.is_arbitrator |= state.arbitrators.iter().any(|arbitrator| arbitrator.id == *id);

        let is_pod = host.platform.supervisor == Supervisor::Kubernetes && is_stateful_set_pod(id.name());
        let is_pacemaker_node = host.platform.manager == Some(Manager::Pacemaker)
            && node.is_some_and(|node| !node.has_placeholder_name && is_safe_name(id.name()));
        if is_pod || is_pacemaker_node {
            host.platform.target.get_or_insert_with(|| id.to_string());
        }
        if host.platform.is_arbitrator && host.platform.is_host() {
            host.platform.manager = None;
        }

        let storage = node.map(|node| &node.storage).filter(|storage| storage.datadir == host.layout.datadir);
        Self {
            name: id.to_string(),
            host,
            position: node.and_then(|node| node.position.at_stop().cloned()),
            is_position_recovered: node.is_some_and(|node| matches!(node.position, Position::Recovered(_))),
            has_position_placeholder: false,
            has_tried_bootstrap: node.is_some_and(|node| node.runs.has_tried_bootstrap),
            storage: storage.cloned().unwrap_or_default(),
            number: state.nodes.iter().position(|node| node.id == *id).map_or(0, |index| index + 1),
        }
    }

    /// Creates the commands for whichever of `nodes` a person chooses. They have placeholders for what differs.
    pub(crate) fn for_any_of(nodes: &[Node], state: &ClusterState) -> Self {
        let mut shell = Self { has_position_placeholder: true, ..Self::for_node(&NodeId::default(), state) };
        let mut directories = Vec::from_iter(
            nodes.iter().flat_map(|node| &node.host).map(|host| (&host.layout.datadir, &host.layout.state_dir)),
        );
        directories.dedup();
        if let [(datadir, state_dir)] = directories[..] {
            (shell.host.layout.datadir, shell.host.layout.state_dir) = (datadir.clone(), state_dir.clone());
        }
        shell
    }

    /// Returns the commands for an operation, or none if a person must carry it out.
    pub(crate) fn commands(&self, operation: Operation) -> Vec<Command> {
        self.commands_with(operation, "", CommandValues::new())
    }

    /// Returns the commands for an operation that writes the file [`Self::file_name`] with this `suffix`.
    pub(crate) fn commands_to_file(&self, operation: Operation, suffix: &str) -> Vec<Command> {
        self.commands_with(operation, "", paths([("file", &self.file_name(suffix))]))
    }

    /// Returns the commands for an operation, each of which works in a new shell. `arguments` is a template without
    /// untrusted text, whose placeholders refer to `values`.
    pub(crate) fn commands_with(&self, operation: Operation, arguments: &str, values: CommandValues) -> Vec<Command> {
        let lines = self.lines(operation, arguments, values);
        if self.host.platform.is_chained(operation) {
            vec![Command::script(&lines)]
        } else {
            Command::from_lines(&lines)
        }
    }

    /// Returns the lines of an operation, after the one that finds the data directory if they need that.
    pub(crate) fn lines(&self, operation: Operation, arguments: &str, values: CommandValues) -> Vec<Line> {
        let mut lookup = None;
        let mut lines = Vec::new();
        for template in self.host.platform.lines(operation, arguments) {
            lines.push(match template {
                LineTemplate::Run(template) => Line::Run(self.fill(&template, values.clone(), &mut lookup)),
                LineTemplate::Require { require, condition } => {
                    Line::Require { test: self.fill(&require, values.clone(), &mut lookup), condition }
                }
            });
        }
        lookup.into_iter().chain(lines).collect()
    }

    /// Returns the command for a template that is not from the platform's table. `edit` completes the filled template.
    fn command_from(&self, template: &str, values: CommandValues, edit: fn(Command) -> Command) -> Command {
        let mut lookup = None;
        let command = edit(self.fill(template, values, &mut lookup));
        match lookup {
            Some(lookup) => Command::script(&[lookup, Line::Run(command)]),
            None => command,
        }
    }

    /// Returns a filter that succeeds only if its input has the position of the node.
    pub(crate) fn find_position(&self) -> Command {
        self.command_from("grep -qwF {position}", CommandValues::new(), identity)
    }

    /// Returns the command that runs SQL. The statement is a template without untrusted text, and without characters that
    /// are special inside double quotes.
    pub(crate) fn sql(&self, statement: &str) -> Command {
        let arguments = format!("-e \"{}\"", self.host.platform.dialect.translate(statement));
        let operation = self.host.platform.client_operation(&arguments);
        self.commands_with(operation, &arguments, CommandValues::new()).pop().unwrap_or_default()
    }

    /// Returns the command that sets a provider option to 1. A server with the provider plugin enabled accepts only the
    /// plugin's variable, with `plugin_value`.
    pub(crate) fn set_provider_option(&self, option: &'static str, plugin_value: &'static str) -> Command {
        let classic = self.sql(&format!("SET GLOBAL wsrep_provider_options='{option}=1'"));
        if self.host.platform.is_mysql() || !self.host.may_have_provider_plugin {
            return classic;
        }
        let variable = option.replace('.', "_");
        classic.or_else(self.sql(&format!("SET GLOBAL wsrep_provider_{variable}={plugin_value}")))
    }

    /// Returns the command that makes the provider load its TLS files. With the provider plugin, as in MariaDB 11.8,
    /// setting `wsrep_provider_options` fails with error 1210, and MySQL has no `FLUSH SSL`. Outside a primary component,
    /// `FLUSH SSL` fails with error 1047, so it is only for a server that `is_member`.
    pub(crate) fn reload_tls(&self, is_member: bool) -> Command {
        if is_member && self.host.may_have_provider_plugin && !self.host.platform.is_mysql() {
            return self.sql("FLUSH SSL");
        }
        self.set_provider_option("socket.ssl_reload", "1")
    }

    /// Returns the commands of a rule's remedy, or none if one of them lacks a value. In a container only SQL is run,
    /// because changes to its files or services would not last.
    pub(crate) fn remedy(&self, templates: &[String], values: &CommandValues) -> Vec<Command> {
        let platform = &self.host.platform;
        let mut commands = Vec::new();
        for template in templates {
            let adapted = platform.adapt(template);
            let mut template = adapted.run;
            // The server logs some paths relative to its data directory.
            for (name, (value, kind)) in values {
                if *kind == CaptureType::Path && value.starts_with("./") && self.host.layout.datadir.is_none() {
                    template = template.replace(&format!("{{{name}}}"), &format!("{{datadir}}/{{{name}}}"));
                }
            }

            let command = self.command_from(&template, values.clone(), |command| command.rewritten(with_sudo));
            let can_run = (platform.is_host() && !platform.is_foreign(&template)) || adapted.needs_running_server;
            if !command.is_complete() || !can_run {
                return Vec::new();
            }
            commands.push(command);
        }
        commands
    }

    /// Returns the lines of a rule's example, or none if it lacks a value that a plan cannot ask for. A container gets only
    /// the lines that are written for `kubectl`, because all others are written for a host.
    pub(crate) fn example(&self, templates: &[String], values: &CommandValues) -> Command {
        let mut values = values.clone();
        values.extend(
            self.host.tls_files.iter().map(|(name, path)| ((*name).to_owned(), (path.clone(), CaptureType::Path))),
        );
        values
            .extend(self.host.platform.resource.clone().map(|name| ("resource".to_owned(), (name, CaptureType::Host))));

        let mut lines = Vec::new();
        for template in templates {
            if template.starts_with("kubectl ") {
                lines.push(self.command_from(&self.host.platform.insert_names(template), values.clone(), identity));
            } else if self.is_host() {
                // The command may become a script, whose end a comment would hide.
                let commented = template.split_once(" # ").filter(|(code, _)| code.contains("{datadir}"));
                lines.extend(commented.map(|(_, comment)| Command::complete(format!("# {comment}"))));
                let code = commented.map_or(template.as_str(), |(code, _)| code.trim_end());
                lines.push(self.command_from(code, values.clone(), identity));
            }
        }
        Some(Command::joined(&lines, "\n")).filter(|example| example.open_values().all(is_fillable)).unwrap_or_default()
    }

    /// Returns the relative file name `NODE-SUFFIX`, in which all special characters of the node's name are replaced.
    pub(crate) fn file_name(&self, suffix: &str) -> String {
        let plain = |letter: char| if letter.is_ascii_alphanumeric() || letter == '_' { letter } else { '-' };
        let name: String = self.name.chars().map(plain).collect();
        format!("{name}-{suffix}").trim_start_matches('-').to_owned()
    }

    /// Returns a name like [`Self::file_name`] that no other node has, even if their names differ only in the characters
    /// that are replaced.
    pub(crate) fn unique_file_name(&self, suffix: &str) -> String {
        let is_plain = self.name.is_empty() || self.file_name("") == format!("{}-", self.name);
        if is_plain { self.file_name(suffix) } else { self.file_name(&format!("{}-{suffix}", self.number)) }
    }

    /// Inserts `values` and what is known about the node. An unknown data directory is the default one in a container. On a
    /// host, the command reads it from a variable, and `lookup` is set to the line that must assign that first.
    fn fill(&self, template: &str, mut values: CommandValues, lookup: &mut Option<Line>) -> Command {
        let mut template = template.to_owned();
        if !self.has_position_placeholder {
            // This is the server's own value for an unknown position.
            let position = self.position.as_ref().map_or_else(|| format!("{NIL_STATE_UUID}:-1"), Gtid::to_string);
            values.insert("position".to_owned(), (position, CaptureType::Host));
        }
        values
            .extend(self.position.as_ref().map(|gtid| ("uuid".to_owned(), (gtid.uuid.to_string(), CaptureType::Uuid))));
        values.extend(self.host.provider.clone().map(|path| ("provider".to_owned(), (path, CaptureType::Path))));

        match self.host.layout.state_dir.as_ref().or(self.host.layout.datadir.as_ref()) {
            Some(directory) => {
                values.insert("state_file".to_owned(), (format!("{directory}/grastate.dat"), CaptureType::Path));
            }
            None => template = template.replace("{state_file}", "{datadir}/grastate.dat"),
        }

        if let Some(datadir) = &self.host.layout.datadir {
            values.insert("datadir".to_owned(), (datadir.clone(), CaptureType::Path));
        } else if let Some(query) = self.host.platform.template(Operation::PrintDatadir, "") {
            if template.contains("{datadir}") {
                template = template.replace("{datadir}", "\"$datadir\"");
                *lookup = Some(Line::Capture { name: "datadir", command: Command::complete(query) });
            }
        } else {
            let datadir = self.host.layout.state_dir.as_deref().unwrap_or(DEFAULT_DATADIRS[0]);
            values.insert("datadir".to_owned(), (datadir.to_owned(), CaptureType::Path));
        }

        Command::fill(&template, &values)
    }

    pub(crate) fn is_host(&self) -> bool {
        self.host.platform.is_host()
    }

    pub(crate) fn supports(&self, operation: Operation) -> bool {
        self.host.platform.supports(operation)
    }

    /// Returns whether `check --before-restart` can judge the node. It knows only a server that its systemd unit starts.
    pub(crate) fn can_run_own_check(&self) -> bool {
        self.supports(Operation::CheckBeforeStart) && self.host.platform.manager.is_none()
    }

    /// Returns whether a plan passes the recovered position to the next start, because the platform does not.
    pub(crate) fn can_pass_position(&self) -> bool {
        self.is_position_recovered && self.host.platform.manager.is_none() && self.supports(Operation::StartAtPosition)
    }

    /// Returns whether a start of the container may be a bootstrap. If its command is unknown, its last start decides,
    /// unless a manager made that one.
    pub(crate) fn may_have_bootstrap_flag(&self) -> bool {
        let platform = &self.host.platform;
        // Such an entrypoint empties the cluster address in the option file that it writes.
        let has_generated_setting = platform.forced_bootstrap().is_some() && !self.host.bootstrap_settings.is_empty();
        let is_set_by_user = platform.manager.is_none() || platform.forced_bootstrap().is_some();
        !self.is_host()
            && is_set_by_user
            && (has_generated_setting || platform.has_bootstrap_flag.unwrap_or(self.has_tried_bootstrap))
    }

    /// Returns the settings that make every start a bootstrap.
    pub(crate) fn bootstrap_settings(&self) -> &[BootstrapSetting] {
        &self.host.bootstrap_settings
    }
}

/// Returns the platform and the paths of the node `id`, which has no log. What `collect` has not found is taken from
/// the first node with a log.
fn assume_host(id: &NodeId, node: Option<&Node>, state: &ClusterState) -> Host {
    let model = state.nodes.iter().find_map(|other| other.host.as_ref());
    let platform = match (state.platforms.get(id), model) {
        (Some(collected), _) => collected.clone(),
        (None, Some(model)) => model.platform.without_target(),
        (None, None) => state.operator_platform.clone().unwrap_or_default(),
    };

    // The pods of a StatefulSet have the same paths, and so have the containers of Kolla.
    let has_same_paths = platform.supervisor == Supervisor::Kubernetes || platform.is_kolla();
    let sibling_layout = match model {
        Some(model) if has_same_paths => model.layout.clone(),
        _ => DataLayout::default(),
    };
    let DataLayout { is_known, datadir, separate_files, binary_logs, format_arguments, .. } = sibling_layout;
    let datadir = datadir.or_else(|| usable_directory(node?.storage.datadir.as_deref()?));
    let layout =
        DataLayout { is_known, datadir, separate_files, binary_logs, format_arguments, ..DataLayout::default() };

    let generated = model.map(|host| host.generated.clone()).unwrap_or_default();
    Host { platform, layout, generated, may_have_provider_plugin: true, ..Host::default() }
}

/// Returns the values for placeholders that stand for paths.
pub(crate) fn paths<const N: usize>(entries: [(&str, &str); N]) -> CommandValues {
    entries.into_iter().map(|(name, path)| (name.to_owned(), (path.to_owned(), CaptureType::Path))).collect()
}

/// What a dump contains, and how it is made consistent.
pub(crate) struct DumpScope<'a> {
    /// One table as `schema.table`, or `None` for all databases.
    pub table: Option<&'a str>,
    /// Whether clients may write during the dump.
    pub is_serving: bool,
}

impl DumpScope<'_> {
    /// Returns the template of the dump's options, and its values. The rows are sorted and have one line each, so that
    /// a person can search them.
    pub(crate) fn arguments(&self) -> (String, CommandValues) {
        let mut values = CommandValues::new();
        if let Some((schema, table)) = self.table.and_then(|table| table.split_once('.')) {
            for (name, value) in [("schema", schema), ("table", table)] {
                if shell_word(value, CaptureType::Identifier).is_some() {
                    values.insert(name.to_owned(), (value.to_owned(), CaptureType::Identifier));
                }
            }
        }
        let objects = if values.len() == 2 { "{schema} {table}" } else { "--all-databases" };
        // On a node outside the cluster, the SAVEPOINT of `--single-transaction` fails (error 1030).
        let locking = if self.is_serving { "--single-transaction" } else { "--skip-lock-tables" };
        (format!("{locking} --order-by-primary --skip-extended-insert {objects}"), values)
    }
}

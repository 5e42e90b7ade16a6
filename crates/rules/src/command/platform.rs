//! Turns operations and the checks of rules into command templates for the platform that a server runs on.
//!
//! The commands themselves are in `rules/tables/platforms`. This module works only on templates, before any untrusted
//! log text is inserted into them.

use serde::Deserialize;

use super::dialect::Dialect;
use crate::tables::deployment::kolla;
use crate::tables::platform::{LineTemplate, Manager, ManagerTable, Operation, OperationSpec, PlatformTable};
use crate::tables::read::{DOCKER, KUBERNETES, MANAGERS, PROGRAMS, SYSTEMD};

/// The system that starts and supervises the server. Each variant can run inside the one before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Supervisor {
    #[default]
    Systemd,
    /// Docker or Podman.
    Docker,
    Kubernetes,
}

impl Supervisor {
    /// Returns the table with the commands for this platform.
    pub fn table(self) -> &'static PlatformTable {
        match self {
            Self::Systemd => SYSTEMD.expect_valid(),
            Self::Docker => DOCKER.expect_valid(),
            Self::Kubernetes => KUBERNETES.expect_valid(),
        }
    }
}

/// How a server is deployed, and whether it is MariaDB, MySQL or an arbitrator. All names are safe to use in a shell,
/// also inside quotes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Platform {
    pub supervisor: Supervisor,
    /// Whether only the logs suggest the supervisor.
    pub is_assumed: bool,
    pub manager: Option<Manager>,
    /// The name of the pod, the argument that identifies the container to its engine, or Pacemaker's name for the host.
    /// `None` if unknown.
    pub target: Option<String>,
    /// The namespace of the pod.
    pub namespace: Option<String>,
    /// The context of `kubectl` in which the pod was collected, or a placeholder for it.
    pub context: Option<String>,
    /// The kubeconfig file that was named for the collection, or a placeholder for it.
    pub kubeconfig: Option<String>,
    /// The server's container in a pod that may have several.
    pub container: Option<String>,
    /// The pod's volume claims. `None` if unknown.
    pub claims: Option<Vec<String>>,
    /// The name of an operator's custom resource, or of Pacemaker's resource.
    pub resource: Option<String>,
    /// The id of the promotable clone of Pacemaker's resource.
    pub clone_id: Option<String>,
    /// Whether each container runs on a host of its own, where its commands are run.
    pub is_remote: bool,
    /// That host as `HOST` or `USER@HOST`. `None` if unknown.
    pub ssh_login: Option<String>,
    /// Whether the commands of the container engine need `sudo`.
    pub needs_sudo: bool,
    /// Whether a change to the template of the StatefulSet is known to restart no pod.
    pub updates_on_delete: bool,
    pub is_podman: bool,
    pub compose_service: Option<String>,
    /// The options of `compose` that select the container's project and files.
    pub compose_options: Option<String>,
    /// Whether the container is known to have been created without Compose.
    pub is_outside_compose: bool,
    /// Whether the container is known to be the only one that uses its data volume.
    pub has_own_volume: bool,
    /// Whether the command of the container, or its template, has `--wsrep-new-cluster`. `None` if unknown.
    pub has_bootstrap_flag: Option<bool>,
    /// The option file in the container with which the health check logs in, if one is known to exist.
    pub login_file: Option<String>,
    pub dialect: Dialect,
    /// True for `garbd`.
    pub is_arbitrator: bool,
    /// True if the server logs to the systemd journal.
    pub logs_to_journal: bool,
}

/// The template of a rule's check, adapted to a platform.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdaptedCommand {
    pub run: String,
    /// Descriptions of the confirming and the refuting output. They replace those of the rule if the adapted command
    /// runs a program with different output.
    pub expected_output: Option<ExpectedOutput<'static>>,
    /// Whether the command is an SQL statement for the client program.
    pub is_sql: bool,
    /// Whether it reads a log or a journal, which also shows a fault that is over.
    pub reads_history: bool,
    /// Its program, if minimal hosts usually lack it.
    pub optional_program: Option<&'static str>,
    /// Whether the command queries the server, or the processes in its container.
    pub needs_running_server: bool,
    /// Whether the command runs inside the server's container.
    pub is_in_container: bool,
    /// Whether it reads the option files of a container, which do not show the options in its command.
    pub misses_arguments: bool,
    /// The form for a container that is not running, if the platform has one.
    pub when_stopped: Option<String>,
    /// The form for a copy of a pod whose container keeps exiting, if the platform has one.
    pub in_copy: Option<String>,
}

impl AdaptedCommand {
    /// Adds the `next` command as a further line of each form.
    fn followed_by(self, next: Self) -> Self {
        let join = |first: Option<String>, second: Option<String>| Some(format!("{}\n{}", first?, second?));
        Self {
            run: format!("{}\n{}", self.run, next.run),
            needs_running_server: self.needs_running_server || next.needs_running_server,
            misses_arguments: self.misses_arguments || next.misses_arguments,
            when_stopped: join(self.when_stopped, next.when_stopped),
            in_copy: join(self.in_copy, next.in_copy),
            ..self
        }
    }
}

/// What a check prints, and what follows from it; see the fields of [`crate::schema::Verify`] with the same names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpectedOutput<'a> {
    pub confirms: &'a str,
    pub if_confirmed: &'a str,
    pub refutes: &'a str,
    pub if_refuted: &'a str,
}

const fn confirmed_by(confirms: &'static str) -> ExpectedOutput<'static> {
    ExpectedOutput { confirms, if_confirmed: "", refutes: "", if_refuted: "" }
}

/// A check of a rule that queries the host's service manager or kernel, and the operation that replaces it in a
/// container.
struct HostQuery {
    /// The text that the check must start with.
    prefix: &'static str,
    /// The check must contain one of these, unless the list is empty.
    keywords: &'static [&'static str],
    operation: Operation,
    expected_output: Option<ExpectedOutput<'static>>,
}

const fn query(prefix: &'static str, operation: Operation) -> HostQuery {
    HostQuery { prefix, keywords: &[], operation, expected_output: None }
}

/// The first matching row applies. If the platform does not have its operation, the check is meant for the container's
/// host.
const HOST_QUERIES: &[HostQuery] = &[
    HostQuery {
        keywords: &["Out of memory", "Killed process"],
        expected_output: Some(ExpectedOutput {
            refutes: "the output shows neither OOMKilled nor 137",
            if_refuted: "the container has since been replaced or restarted",
            ..confirmed_by("the state is OOMKilled or the exit code is 137")
        }),
        ..query("journalctl", Operation::ServiceStatus)
    },
    HostQuery {
        expected_output: Some(ExpectedOutput {
            if_confirmed: "after a kill, the log ends without a shutdown message",
            ..confirmed_by("the last lines show the reason")
        }),
        keywords: &["-u mariadb", "-u garb", "wsrep-sst"],
        ..query("journalctl", Operation::LastLogLines)
    },
    HostQuery {
        expected_output: Some(confirmed_by("the host was rebooted, or the pod was evicted or killed at that time")),
        ..query("journalctl --list-boots", Operation::ListReboots)
    },
    HostQuery { keywords: &["Limit"], ..query("systemctl show", Operation::ServiceLimits) },
    query("systemctl is-active", Operation::ServiceStatus),
    query("systemctl status", Operation::ServiceStatus),
    query("systemctl", Operation::ServiceSettings),
    HostQuery { keywords: &["OOMKilled"], ..query("docker inspect", Operation::ServiceStatus) },
    query("docker inspect", Operation::ServiceSettings),
    query("docker logs", Operation::LastLogLines),
    query("galera_recovery", Operation::LoggedPosition),
    query("kubectl logs", Operation::LastLogLines),
    query("kubectl get pods -o", Operation::ListInstances),
    query("docker ps", Operation::ListInstances),
    query("kubectl describe pod ", Operation::ServiceSettings),
    query("nft ", Operation::ListFirewall),
    query("iptables ", Operation::ListFirewall),
];

/// Programs that query the container's host, or that server images do not include.
const HOST_PROGRAMS: &[&str] =
    &["chronyc", "iostat", "iptables", "journalctl", "last", "nc", "nft", "ping", "tcpdump", "timedatectl"];

/// Returns whether a command runs on the host of a container. A test of a port does, because the container may be stopped.
fn is_for_host(run: &str) -> bool {
    HOST_PROGRAMS.contains(&program(run)) || run.starts_with("socat -u /dev/null ")
}

/// Returns whether a command asks a container engine or Kubernetes.
pub fn is_for_containers(run: &str) -> bool {
    matches!(program(run), "docker" | "podman" | "kubectl")
}

/// Programs that minimal hosts usually lack.
const OPTIONAL_PROGRAMS: [&str; 9] =
    ["chronyc", "iostat", "iptables", "last", "nc", "nm", "ping", "readelf", "tcpdump"];

/// Programs that run on the operator's own machine.
const WORKSTATION_PROGRAMS: &[&str] = &["docker", "galera-rca", "kubectl", "podman"];

/// Programs that show the processes or the network of a running container.
const PROCESS_PROGRAMS: &[&str] = &["fuser", "getent", "ip", "pgrep", "ps", "ss"];

impl AdaptedCommand {
    /// Returns whether the command runs a server on the data directory in order to recover its position.
    pub fn recovers_position(&self) -> bool {
        self.run.split(' ').any(|word| word.ends_with("galera_recovery") || word == "--wsrep-recover")
    }
}

impl Platform {
    /// Returns whether the server is MySQL or Percona XtraDB Cluster.
    pub fn is_mysql(&self) -> bool {
        self.dialect.is_mysql()
    }

    /// Returns whether the server runs directly on a host.
    pub fn is_host(&self) -> bool {
        self.supervisor == Supervisor::Systemd
    }

    /// Returns whether the server runs in a container of Kolla-Ansible.
    pub fn is_kolla(&self) -> bool {
        self.manager == Some(Manager::Kolla)
    }

    /// Returns whether that container is one that an interrupted `mariadb-recovery` has left.
    pub fn is_bootstrap_container(&self) -> bool {
        self.is_kolla() && self.has_bootstrap_flag == Some(true)
    }

    /// Returns whether every start first recovers the position of the data.
    pub fn recovers_position(&self) -> bool {
        self.supervisor.table().recovers_position
            || self.manager_table().is_some_and(|manager| manager.recovers_position)
    }

    /// Returns the operation that runs the SQL client with these trusted `arguments`, without a password if possible.
    pub fn client_operation(&self, arguments: &str) -> Operation {
        let reads_status =
            ["-e \"SHOW STATUS ", "-e \"SHOW GLOBAL STATUS "].iter().any(|start| arguments.starts_with(start));
        if reads_status && !arguments.contains(';') && self.login_file.is_some() {
            Operation::ReadStatus
        } else {
            Operation::Sql
        }
    }

    /// Returns the table of the operator or cluster manager, if there is one.
    pub fn manager_table(&self) -> Option<&'static ManagerTable> {
        MANAGERS.expect_valid().get(&self.manager?)
    }

    /// Returns whether a manager starts servers by itself; see [`ManagerTable::restarts_servers`].
    pub fn restarts_servers(&self) -> bool {
        self.manager_table().is_some_and(|manager| manager.restarts_servers)
    }

    /// Returns whether an operator or a chart owns the pods; see [`ManagerTable::owns_pods`].
    pub fn has_owner(&self) -> bool {
        self.manager_table().is_some_and(|manager| manager.owns_pods)
    }

    /// Returns the manager's setting that makes every start a bootstrap, if it has one.
    pub fn forced_bootstrap(&self) -> Option<&'static str> {
        Some(self.manager_table()?.forced_bootstrap.as_str()).filter(|setting| !setting.is_empty())
    }

    /// Returns whether the platform has commands or a note for an operation.
    pub fn supports(&self, operation: Operation) -> bool {
        self.operation(operation).is_some()
    }

    /// Returns the name of the StatefulSet and the number of the pod in it, if the target is such a pod.
    pub fn stateful_set(&self) -> Option<(&str, u8)> {
        let pod = self.target.as_deref().filter(|_| self.supervisor == Supervisor::Kubernetes)?;
        let (name, ordinal) = pod.rsplit_once('-')?;
        Some((name, ordinal.parse().ok()?))
    }

    /// Returns the options of `kubectl` and of `collect` that select the cluster and the namespace, each after a space.
    pub fn kubectl_options(&self) -> String {
        let options = [("-n", &self.namespace), ("--context", &self.context), ("--kubeconfig", &self.kubeconfig)];
        options.into_iter().map(|(flag, value)| option(flag, value.as_ref())).collect()
    }

    /// Returns whether `path` is the option file that [`Operation::Bootstrap`] copies into a container.
    pub fn is_bootstrap_file(&self, path: &str) -> bool {
        path == self.insert_names("{option_directory}/{bootstrap_file}")
    }

    /// Returns whether an operation works only between [`Operation::OpenVolume`] and [`Operation::CloseVolume`].
    pub fn needs_open_volume(&self, operation: Operation) -> bool {
        self.operation(operation).is_some_and(|spec| spec.needs_open_volume)
    }

    /// Returns the sentence that says which platform the commands assume, unless it is known.
    pub fn assumption(&self) -> Option<String> {
        let name = match self.supervisor {
            Supervisor::Systemd => "hosts with systemd",
            Supervisor::Docker if self.is_kolla() => "Kolla-Ansible with Docker",
            Supervisor::Docker => "Docker",
            Supervisor::Kubernetes => "Kubernetes",
        };
        self.is_assumed.then(|| format!("The commands assume {name}. If that is wrong, use --platform."))
    }

    /// Returns whether a check is meant for another platform, such as `kubectl` for a Docker container.
    pub fn is_foreign(&self, template: &str) -> bool {
        let asks_unit = template.contains(" mariadb") && matches!(program(template), "systemctl" | "journalctl");
        match self.supervisor {
            // A manager on a host does not use the unit of the server.
            Supervisor::Systemd => {
                (self.manager.is_some() && (asks_unit || program(template) == "systemctl"))
                    || is_for_containers(template)
            }
            Supervisor::Docker => program(template) == "kubectl",
            Supervisor::Kubernetes => program(template) == "docker",
        }
    }

    /// Returns the template of each line of an operation, or none if the platform has no command for it. `command` is the
    /// template that replaces `{command}`, and must not contain untrusted text.
    pub fn lines(&self, operation: Operation, command: &str) -> Vec<LineTemplate> {
        let mut lines = self.operation(operation).map(|spec| spec.run.clone()).unwrap_or_default();
        for LineTemplate::Run(template) | LineTemplate::Require { require: template, .. } in &mut lines {
            *template = self.insert_names(template).replace("{command}", command);
        }
        lines
    }

    /// Returns the template of an operation that is a single command, like [`Self::lines`]. Returns `None` for any other.
    pub fn template(&self, operation: Operation, command: &str) -> Option<String> {
        match <[LineTemplate; 1]>::try_from(self.lines(operation, command)) {
            Ok([LineTemplate::Run(template)]) => Some(template),
            _ => None,
        }
    }

    /// Returns whether the lines of an operation are the parts of one command; see [`OperationSpec::is_chained`].
    pub fn is_chained(&self, operation: Operation) -> bool {
        self.operation(operation).is_some_and(|spec| spec.is_chained)
    }

    /// Returns what a person must know about an operation on this platform. May be empty.
    pub fn note(&self, operation: Operation) -> String {
        self.operation(operation).map(|spec| self.insert_names(&spec.note)).unwrap_or_default()
    }

    fn operation(&self, operation: Operation) -> Option<&'static OperationSpec> {
        let Some(manager) = self.manager_table() else { return self.supervisor.table().operations.get(&operation) };
        let base = if manager.host_operations.contains(&operation) { Supervisor::Systemd } else { self.supervisor };
        let special = manager.bootstrap_container.get(&operation).filter(|_| self.is_bootstrap_container());
        special.or(manager.operations.get(&operation)).or(base.table().operations.get(&operation))
    }

    /// Adapts the template of a check, which is written for MariaDB on a host, so that an operator can run it from
    /// outside the container. Each line of the template is a command.
    pub fn adapt(&self, template: &str) -> AdaptedCommand {
        if let Some((first, second)) = template.split_once('\n') {
            return self.adapt(first).followed_by(self.adapt(second));
        }

        let program = program(template);
        let optional_program = OPTIONAL_PROGRAMS.into_iter().find(|optional| *optional == program);
        let reads_history = matches!(program, "journalctl" | "last") || template.contains("{log}");
        AdaptedCommand { is_sql: program == "mariadb", reads_history, optional_program, ..self.rewrite(template) }
    }

    fn rewrite(&self, template: &str) -> AdaptedCommand {
        if let Some(adapted) = self.replace_host_query(template) {
            return adapted;
        }
        // A temporary container lacks the copy of the option file, and that of a running one may be outdated.
        if let Some((search, files)) =
            template.split_once("{config_file").filter(|_| self.is_kolla() && program(template) == "grep")
        {
            let rest = files.split_once('}').map_or("", |(_, rest)| rest);
            return AdaptedCommand {
                run: format!("sudo {search}{}{rest}", kolla().option_file),
                ..AdaptedCommand::default()
            };
        }
        let run = self.adapt_to_server(template);
        let (program, arguments) = run.split_once(' ').unwrap_or((&run, ""));
        let is_client = matches!(program, "mariadb" | "mysql");
        let runs_outside_container =
            is_for_host(&run) || WORKSTATION_PROGRAMS.contains(&program) || run.contains("{log}");
        if self.is_host() || runs_outside_container {
            return AdaptedCommand { run, needs_running_server: is_client, ..AdaptedCommand::default() };
        }
        if is_client {
            let run = self.template(self.client_operation(arguments), arguments).unwrap_or_default();
            return AdaptedCommand { run, needs_running_server: true, ..AdaptedCommand::default() };
        }
        // `command` is built into the shell.
        let inner =
            if program == "command" { format!("bash -c 'command \"$@\"' bash {arguments}") } else { run.clone() };
        let needs_running_server = PROCESS_PROGRAMS.contains(&program) || run.contains(" /proc/");
        let form = |operation| self.template(operation, &inner).filter(|_| !needs_running_server);
        AdaptedCommand {
            run: self.template(Operation::Exec, &inner).unwrap_or_default(),
            needs_running_server,
            is_in_container: true,
            misses_arguments: program == "my_print_defaults" || (program == "grep" && run.contains("/etc/my")),
            when_stopped: form(Operation::ExecStopped),
            // Without the container's name, the copy would need another image.
            in_copy: form(Operation::ExecInCopy).filter(|_| self.container.is_some()),
            ..AdaptedCommand::default()
        }
    }

    /// Adapts a command template for use in the server's own environment, by substituting the names of MySQL or the
    /// arbitrator if needed.
    pub fn adapt_to_server(&self, template: &str) -> String {
        if self.is_arbitrator && matches!(program(template), "journalctl" | "systemctl") {
            let one_unit = template.replace(" mariadb -u mysql", " mariadb").replace(" mariadb mysql", " mariadb");
            return one_unit.replace(" mariadb", " garb");
        }
        if self.is_mysql() && program(template) == "systemctl" {
            return template.replace(" mariadb mysql", " mariadb").replace(" mariadb", " mysql");
        }
        self.dialect.translate(template)
    }

    /// Returns true if the server runs in a container and the command must run on that container's host.
    pub fn runs_on_container_host(&self, run: &str) -> bool {
        !self.is_host() && is_for_host(run)
    }

    /// Returns the form of a `grep` or `tail` of `{log}` that reads from the journal or the container's output. Returns
    /// `None` for other commands, or if the server logs to a file.
    pub fn search_log_stream(&self, template: &str) -> Option<String> {
        let search = template.strip_suffix(" {log}").filter(|_| matches!(program(template), "grep" | "tail"))?;
        if self.is_host() && !self.logs_to_journal {
            return None;
        }
        Some(format!("{} | {search}", self.template(Operation::ReadLog, "")?))
    }

    /// Returns the same platform without what identifies one node, for use with another node about which nothing is
    /// known.
    #[must_use]
    pub fn without_target(&self) -> Self {
        Self {
            // A container has the same name on every host.
            target: self.target.clone().filter(|_| self.is_remote),
            ssh_login: None,
            claims: None,
            compose_service: None,
            has_own_volume: self.is_kolla(),
            has_bootstrap_flag: None,
            is_arbitrator: false,
            ..self.clone()
        }
    }

    /// Returns this platform's replacement for a check that queries the host, or `None` if it has none.
    fn replace_host_query(&self, template: &str) -> Option<AdaptedCommand> {
        if self.is_host() {
            return None;
        }
        let has_keyword =
            |row: &HostQuery| row.keywords.is_empty() || row.keywords.iter().any(|keyword| template.contains(keyword));
        let row = HOST_QUERIES.iter().find(|row| template.starts_with(row.prefix) && has_keyword(row))?;
        Some(AdaptedCommand {
            run: self.template(row.operation, "")?,
            expected_output: row.expected_output,
            needs_running_server: row.operation == Operation::ServiceLimits,
            ..AdaptedCommand::default()
        })
    }

    /// Inserts the fragments, and the names of the programs and of the container or pod, into a text from a table.
    pub fn insert_names(&self, text: &str) -> String {
        let mut text = text.to_owned();
        if !text.contains('{') {
            return text;
        }
        let mut insert = |name: &str, value: &str| {
            if text.contains(name) {
                text = text.replace(&format!("{{{name}}}"), value);
            }
        };
        // A known service takes precedence over the fragment that looks it up.
        if let Some(service) = &self.compose_service {
            insert("compose_service", service);
        }
        let (programs, table) = (PROGRAMS.expect_valid(), self.supervisor.table());
        let own_fragments = self.manager_table().into_iter().flat_map(|manager| &manager.fragments);
        // A fragment may contain others.
        for (name, fragment) in own_fragments.chain(&table.fragments).chain(&table.fragments).chain(&programs.fragments)
        {
            insert(name, fragment);
        }
        let server = if self.is_mysql() { &programs.mysql } else { &programs.mariadb };
        for (name, word) in programs.arbitrator.iter().filter(|_| self.is_arbitrator).chain(server) {
            insert(name, word);
        }
        let (in_namespace, in_container) = (self.kubectl_options(), option("-c", self.container.as_ref()));
        let name = self.target.as_ref().unwrap_or(&table.target);
        insert("target", &format!("{name}{in_namespace}"));
        insert("name", name);
        insert("in_namespace", &in_namespace);
        insert("in_container", &in_container);
        let engine = if self.is_podman { "podman" } else { "docker" };
        insert("engine", &format!("{}{engine}", if self.needs_sudo { "sudo " } else { "" }));
        // A wrong guess makes the command fail without changing anything.
        insert(
            "server_container",
            self.container.as_deref().unwrap_or(if self.is_mysql() { "pxc" } else { "mariadb" }),
        );
        insert("compose_options", self.compose_options.as_deref().unwrap_or_default());
        insert("claim_volumes", &self.claim_volumes(name));
        if let Some((set, ordinal)) = self.stateful_set() {
            insert("stateful_set", set);
            insert("ordinal", &ordinal.to_string());
        }
        if self.is_kolla() {
            insert("option_file", &kolla().option_file);
            insert("error_log", kolla().logs.first().map_or("", String::as_str));
            insert("login_file", self.login_file.as_deref().unwrap_or_default());
        }
        if let Some(resource) = &self.resource {
            insert("resource", resource);
        }
        if let Some(clone) = &self.clone_id {
            insert("clone", clone);
        }
        text
    }

    /// Returns the entries of `spec.volumes` that a StatefulSet generates for the pod, as JSON. Unknown claims are
    /// assumed to have the most common name.
    fn claim_volumes(&self, pod: &str) -> String {
        let suffix = format!("-{pod}");
        let mut volumes = Vec::new();
        for claim in self.claims.clone().unwrap_or_else(|| vec![format!("storage{suffix}")]) {
            if let Some(name) = claim.strip_suffix(&suffix) {
                volumes.push(format!(r#"{{"name":"{name}","persistentVolumeClaim":{{"claimName":"{claim}"}}}}"#));
            }
        }
        volumes.join(",")
    }
}

fn option(flag: &str, value: Option<&String>) -> String {
    value.map(|value| format!(" {flag} {value}")).unwrap_or_default()
}

fn program(command: &str) -> &str {
    command.split(' ').next().unwrap_or_default()
}

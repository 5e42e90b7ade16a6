//! Builds the commands that run in a container or pod, through the user's own `docker`, `podman` or `kubectl`.

use std::sync::LazyLock;
use std::time::Duration;

use galera_rca_rules::tables::deployment::kolla;

use super::program::CommandSpec;

/// How long an engine or Kubernetes may take to start a process in a container.
pub(crate) const EXEC_TIME_LIMIT: Duration = Duration::from_secs(15);

/// Starts the client as root, with the password that the container was created with. The password stays in the container
/// and appears on no command line.
const ROOT_LOGIN: &str = "export MYSQL_PWD=\"${MARIADB_ROOT_PASSWORD:-${MYSQL_ROOT_PASSWORD:-\
    $(cat \"${MARIADB_ROOT_PASSWORD_FILE:-$MYSQL_ROOT_PASSWORD_FILE}\" 2>/dev/null)}}\"; \
    command -v mariadb >/dev/null && exec mariadb -uroot --skip-ssl-verify-server-cert \"$@\"; exec mysql -uroot \"$@\"";

/// Starts the client with the account of the health check in a container of Kolla, which has no password in its
/// environment, and otherwise as root.
static CLIENT_SCRIPT: LazyLock<String> = LazyLock::new(|| {
    let files = kolla().login_files.join(" ");
    format!(
        "for file in {files}; do test -n \"$KOLLA_CONFIG_STRATEGY\" && test -r $file && \
         exec mariadb --defaults-file=$file --skip-ssl-verify-server-cert \"$@\"; done; {ROOT_LOGIN}"
    )
});

/// The command-line tool of a container engine or of Kubernetes, on this machine or on an SSH host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ContainerTool {
    /// The local command whose next argument is run by a shell on the host. Empty for this machine.
    pub ssh: Vec<String>,
    /// The tool with its first arguments, such as `sudo -n docker`.
    pub command: Vec<String>,
}

impl ContainerTool {
    /// Returns the tool that runs `command` on this machine.
    pub(crate) fn local(command: &[&str]) -> Self {
        Self { ssh: Vec::new(), command: Vec::new() }.with(command)
    }

    /// Returns the same tool with further first arguments.
    pub(crate) fn with(&self, arguments: &[&str]) -> Self {
        let command = self.command.iter().map(String::as_str).chain(arguments.iter().copied());
        Self { ssh: self.ssh.clone(), command: command.map(str::to_owned).collect() }
    }

    /// Returns the local command that runs the tool with `arguments`.
    pub(crate) fn argv(&self, arguments: &[&str]) -> Vec<String> {
        let Self { mut ssh, command } = self.with(arguments);
        if ssh.is_empty() {
            return command;
        }
        ssh.push(CommandSpec { stages: vec![command], user: None }.to_shell_string());
        ssh
    }
}

/// The way into one container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContainerShell {
    /// The name of the container or pod, or of the host if each has one container.
    pub name: String,
    /// The tool that runs its further arguments in the container, such as `docker exec -i db1`.
    exec: ContainerTool,
    /// The socket of the server in the container, or `None` for that in its option files.
    pub socket: Option<String>,
}

impl ContainerShell {
    pub(crate) fn new(name: &str, exec: ContainerTool) -> Self {
        Self { name: name.to_owned(), exec, socket: None }
    }

    /// Returns the local command that runs `command` in the container.
    pub(crate) fn argv(&self, command: &[&str]) -> Vec<String> {
        self.exec.argv(command)
    }
}

/// Returns the command that runs the SQL client with `options` in a server's container.
pub(crate) fn client_argv<'a>(options: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    ["sh", "-c", CLIENT_SCRIPT.as_str(), "mariadb"].into_iter().chain(options).collect()
}

/// Returns whether `program` is the command-line tool of a container engine or of Kubernetes, or reaches one.
pub(crate) fn is_container_tool(program: &str) -> bool {
    matches!(program, "docker" | "podman" | "kubectl" | "ssh")
}

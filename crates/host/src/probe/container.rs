//! Builds the commands that run in a container or pod, through the user's own `docker`, `podman` or `kubectl`.

use std::time::Duration;

/// How long an engine or Kubernetes may take to start a process in a container.
pub(crate) const EXEC_TIME_LIMIT: Duration = Duration::from_secs(15);

/// Starts the client as root, with the password that the container was created with. The password stays in the container
/// and appears on no command line.
const CLIENT_SCRIPT: &str = "export MYSQL_PWD=\"${MARIADB_ROOT_PASSWORD:-${MYSQL_ROOT_PASSWORD:-\
    $(cat \"${MARIADB_ROOT_PASSWORD_FILE:-$MYSQL_ROOT_PASSWORD_FILE}\" 2>/dev/null)}}\"; \
    command -v mariadb >/dev/null && exec mariadb -uroot --skip-ssl-verify-server-cert \"$@\"; exec mysql -uroot \"$@\"";

/// The way into one container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContainerShell {
    /// The name of the container or pod.
    pub name: String,
    /// The local command that runs its further arguments in the container, such as `docker exec -i db1`.
    exec: Vec<String>,
}

impl ContainerShell {
    pub(crate) fn new(name: &str, exec: &[&str]) -> Self {
        Self { name: name.to_owned(), exec: exec.iter().map(|word| (*word).to_owned()).collect() }
    }

    /// Returns the local command that runs `command` in the container.
    pub(crate) fn argv<'a>(&'a self, command: &[&'a str]) -> Vec<&'a str> {
        self.exec.iter().map(String::as_str).chain(command.iter().copied()).collect()
    }
}

/// Returns the command that runs the SQL client with `options` in a server's container.
pub(crate) fn client_argv<'a>(options: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    ["sh", "-c", CLIENT_SCRIPT, "mariadb"].into_iter().chain(options).collect()
}

/// Returns whether `program` is the command-line tool of a container engine or of Kubernetes.
pub(crate) fn is_container_tool(program: &str) -> bool {
    matches!(program, "docker" | "podman" | "kubectl")
}

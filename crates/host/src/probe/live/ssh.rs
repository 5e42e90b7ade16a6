//! Reaches a server through the client on its host, with `ssh` and `sudo`.

use std::fmt;

use crate::collect::ssh::SshTarget;
use crate::probe::container::ContainerTool;

/// Starts the client with the arguments after the first. That one is `own` if the account in the user's `~/.my.cnf` is
/// preferred to `sudo`.
const CLIENT_SCRIPT: &str = "exec 2>&1; sudo='sudo -n'; test \"$(id -u)\" != 0 || sudo=; \
    test \"$1\" != own || ! test -r ~/.my.cnf || sudo=; shift; \
    command -v mariadb >/dev/null && exec $sudo mariadb \"$@\" --skip-ssl-verify-server-cert; exec $sudo mysql \"$@\"";

/// Ends the shell if a connection to the default socket would start a stopped server.
const ACTIVATION_CHECK: &str = "systemctl show -p SubState mariadb.socket mysql.socket 2>/dev/null | grep -qx SubState=listening && \
    { echo 'the server is stopped, and a connection would start it through its socket unit'; exit 1; }; ";

/// A server on an SSH host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SshServer {
    pub target: SshTarget,
    /// The file for `ssh -F`.
    pub config: Option<String>,
    /// The socket on that host, or `None` for that in its option files.
    pub socket: Option<String>,
}

impl SshServer {
    /// Returns the server on another host that is reached in the same way, or `None` if `host` is not a plain name.
    pub(super) fn on_host(&self, host: &str) -> Option<Self> {
        Some(Self { target: self.target.with_host(host)?, config: self.config.clone(), socket: None })
    }

    /// Returns the local commands that start the client with `options`, in the order in which to try them.
    pub(super) fn client_commands(&self, options: &[String]) -> Vec<Vec<String>> {
        // Only root can reach the socket in a save.
        let (check, logins) =
            if self.socket.is_some() { ("", &["root"][..]) } else { (ACTIVATION_CHECK, &["own", "root"][..]) };
        let script = format!("{check}{CLIENT_SCRIPT}");
        let shell = ContainerTool { ssh: self.target.command(self.config.as_deref()), command: Vec::new() };
        let options = Vec::from_iter(options.iter().map(String::as_str));
        logins.iter().map(|login| shell.with(&["sh", "-c", &script, "sh", login]).argv(&options)).collect()
    }

    /// Returns the local command that a person would type to run `command` on the host.
    pub(super) fn typed_command(&self, command: &[&str]) -> Vec<String> {
        let config = self.config.iter().flat_map(|file| ["-F".to_owned(), file.clone()]);
        let ssh = ["ssh".to_owned()].into_iter().chain(config).chain([self.target.login()]).collect();
        ContainerTool { ssh, command: Vec::new() }.argv(command)
    }
}

impl fmt::Display for SshServer {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.target.host)?;
        self.socket.iter().try_for_each(|socket| write!(out, ":{socket}"))
    }
}

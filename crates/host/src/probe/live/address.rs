//! Server addresses, and the client commands that connect to them.
//!
//! The trust rules of `verify` apply: a password never appears on a command line, and is not sent to an automatically
//! discovered socket unless that socket is trusted.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use galera_rca_model::identity::id::host_of;
use galera_rca_node::configuration::address::parse_cluster_address;
use galera_rca_node::layout::is_safe_host_name;

use super::ssh::SshServer;
use crate::probe::client;
use crate::probe::container::{ContainerShell, client_argv};
use crate::probe::local_node::{LocalNode, is_local_host};
use crate::probe::program::{self, CommandSpec};
use crate::probe::user::SystemUser;

const DEFAULT_PORT: u16 = 3306;

/// Client options that override any option file: tab-separated output with headers, flushed after each statement,
/// continuing after errors, and without reconnecting.
const BATCH_OPTIONS: &str = "--batch --column-names --skip-table --skip-vertical --skip-raw --skip-html --skip-xml --unbuffered \
                     --force --skip-reconnect --local-infile=0 --disable-tee";

/// Address of a server's SQL interface, as passed to the `mariadb` client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServerAddress {
    /// The address that the client uses by default.
    ClientDefault,
    Socket(PathBuf),
    /// A host name or IP address, with an optional port.
    Tcp(String, Option<u16>),
    /// The server in a container or pod, which is queried with the client in that container.
    Container(ContainerShell),
    Ssh(SshServer),
}

/// Settings for connecting to the servers.
#[derive(Clone, Debug)]
pub struct ConnectOptions {
    /// An option file with the user's credentials, which no other user can modify.
    pub option_file: Option<PathBuf>,
    /// The database user to log in as, instead of the one in the option file or the system user.
    pub user: Option<String>,
    /// The `extra_port` to try when a server has reached `max_connections`.
    pub extra_port: Option<u16>,
    /// The time limit for each response.
    pub timeout: Duration,
    /// The servers running on this host.
    pub local_nodes: Vec<LocalNode>,
}

impl ServerAddress {
    /// Parses `db1`, `db1:3307` or `[fd00::1]:3307`. Port 0, which members report if they do not announce a port,
    /// counts as no port. Returns `None` for an invalid host or port.
    pub fn parse_tcp(address: &str) -> Option<Self> {
        let (host, port) = match address.rsplit_once(':') {
            Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, Some(port.parse().ok()?)),
            _ => (address, None),
        };
        let host = host.trim_matches(['[', ']']);
        is_safe_host_name(host).then(|| Self::Tcp(host.to_owned(), port.filter(|port| *port != 0)))
    }

    /// Returns the address of a member that this server lists as `address`. It is reached in the same way, and has the same
    /// `port` unless it names another.
    pub(super) fn of_peer(&self, address: &str, port: Option<u16>) -> Option<Self> {
        let Self::Tcp(host, own_port) = Self::parse_tcp(address)? else { return None };
        match self {
            Self::Ssh(server) => server.on_host(&host).map(Self::Ssh),
            _ => Some(Self::Tcp(host, own_port.or(port))),
        }
    }

    pub(super) fn host(&self) -> Option<&str> {
        match self {
            Self::Tcp(host, _) => Some(host),
            Self::Ssh(server) => Some(&server.target.host),
            _ => None,
        }
    }

    /// Returns the command line with which a person runs a client `program`, such as `mariadb-dump`, on this server.
    pub fn typed_command(&self, program: &str, arguments: &[&str]) -> String {
        let target = match self {
            Self::Tcp(host, port) => tcp_options(host, *port),
            _ => Vec::from_iter(self.socket_option()),
        };
        let with_start = |start: &[&str]| {
            let words = start.iter().copied().chain(target.iter().map(String::as_str)).chain(arguments.iter().copied());
            Vec::from_iter(words.map(str::to_owned))
        };
        let words = match self {
            Self::Tcp(..) => with_start(&[program]),
            Self::Container(shell) if shell.socket.is_none() => with_start(&[program, "-uroot", "-p"]),
            Self::Container(_) => with_start(&[program]),
            _ => with_start(&["sudo", program]),
        };
        let borrowed = Vec::from_iter(words.iter().map(String::as_str));
        let argv = match self {
            Self::Container(shell) => shell.argv(&borrowed),
            Self::Ssh(server) => server.typed_command(&borrowed),
            _ => words.clone(),
        };
        CommandSpec { stages: vec![argv], user: None }.to_shell_string()
    }

    /// Returns the option for the socket, if the address names one.
    fn socket_option(&self) -> Option<String> {
        match self {
            Self::Socket(path) => Some(format!("--socket={}", path.display())),
            Self::Container(ContainerShell { socket, .. }) | Self::Ssh(SshServer { socket, .. }) => {
                socket.as_ref().map(|socket| format!("--socket={socket}"))
            }
            Self::ClientDefault | Self::Tcp(..) => None,
        }
    }

    /// Returns whether this is a TCP address whose host is the `wsrep_node_address` of `node`.
    fn is_node_address_of(&self, node: &LocalNode) -> bool {
        let node_address = node.setting("wsrep_node_address");
        matches!(self, Self::Tcp(host, _) if node_address.is_some_and(|address| host_of(address) == host))
    }

    fn refers_to(&self, node: &LocalNode) -> bool {
        let setting = |name| node.setting(name);
        match self {
            Self::ClientDefault => true,
            Self::Container(_) | Self::Ssh(_) => false,
            Self::Socket(path) => node.socket().is_some_and(|socket| is_same_socket(&socket, path)),
            Self::Tcp(host, port) => {
                let node_port = setting("port").and_then(|port| port.parse().ok()).unwrap_or(DEFAULT_PORT);
                let is_elsewhere =
                    |node_address| host.parse::<std::net::IpAddr>().is_ok() && host_of(node_address) != host;
                (is_local_host(host) || host == "localhost")
                    && port.is_none_or(|port| port == node_port)
                    && !setting("wsrep_node_address").is_some_and(is_elsewhere)
            }
        }
    }
}

impl fmt::Display for ServerAddress {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ClientDefault => write!(out, "localhost"),
            Self::Container(shell) => write!(out, "{}", shell.name),
            Self::Ssh(server) => write!(out, "{server}"),
            Self::Socket(path) => write!(out, "{}", path.display()),
            Self::Tcp(host, None | Some(DEFAULT_PORT)) => write!(out, "{host}"),
            Self::Tcp(host, Some(port)) if host.contains(':') => write!(out, "[{host}]:{port}"),
            Self::Tcp(host, Some(port)) => write!(out, "{host}:{port}"),
        }
    }
}

impl ConnectOptions {
    /// Returns the local server at `address`, or `None` unless exactly one matches.
    pub(super) fn local_node(&self, address: &ServerAddress) -> Option<&LocalNode> {
        let mut matching: Vec<&LocalNode> = self.local_nodes.iter().filter(|node| address.refers_to(node)).collect();
        // A server without a configured address, such as one in a container, matches every address of this host.
        if matching.iter().any(|node| address.is_node_address_of(node)) {
            matching.retain(|node| address.is_node_address_of(node));
        }
        match matching[..] {
            [node] => Some(node),
            _ => None,
        }
    }

    /// Returns the other nodes in the `wsrep_cluster_address` of a local server, for use when the server does not
    /// answer. The result is empty unless its configuration is trusted.
    pub(super) fn configured_peers(&self, address: &ServerAddress) -> Vec<ServerAddress> {
        let Some(node) = self.local_node(address).filter(|node| node.has_trusted_config()) else { return Vec::new() };
        let listed = parse_cluster_address(node.setting("wsrep_cluster_address").unwrap_or_default());
        listed
            .iter()
            .filter_map(|peer| ServerAddress::parse_tcp(host_of(peer)))
            .filter(|peer| !peer.refers_to(node))
            .collect()
    }

    /// Returns the client commands to try in order. For a local server its socket comes first, because socket
    /// authentication needs no password.
    pub(super) fn connection_attempts(&self, address: &ServerAddress) -> Vec<CommandSpec> {
        let mut attempts = Vec::new();
        if let Some(node) = self.local_node(address) {
            let socket = node.socket();
            let target_options = socket_options(socket.as_deref());
            let is_trusted = socket.is_some_and(|socket| client::is_trusted_socket(Some(node), &socket));
            // Socket authentication as the data directory's owner cannot work for another database user.
            if self.user.is_none() {
                attempts.push(self.client_command(target_options.clone(), false, client::run_as_user(Some(node))));
            }
            attempts.push(self.client_command(target_options, is_trusted, None));
        }
        let remote_socket = Vec::from_iter(
            address.socket_option().into_iter().flat_map(|socket| [socket, "--protocol=socket".to_owned()]),
        );
        let target_options = match address {
            ServerAddress::Container(shell) => return vec![self.container_command(shell, &remote_socket)],
            ServerAddress::Ssh(server) => {
                let commands =
                    server.client_commands(&Vec::from_iter(remote_socket.into_iter().chain(self.session_options())));
                return commands.into_iter().map(|argv| CommandSpec { stages: vec![argv], user: None }).collect();
            }
            ServerAddress::ClientDefault => Vec::new(),
            ServerAddress::Socket(path) => socket_options(Some(path)),
            ServerAddress::Tcp(host, port) => tcp_options(host, *port),
        };
        attempts.push(self.client_command(target_options, true, None));
        attempts.dedup();
        attempts
    }

    /// Returns a command that connects through `extra_port`, for a server that has reached `max_connections`. Returns
    /// `None` if no such port is known.
    pub(super) fn extra_port_attempt(&self, address: &ServerAddress) -> Option<CommandSpec> {
        let setting = |name| self.local_node(address)?.setting(name);
        let port =
            setting("extra_port").and_then(|port| port.parse().ok()).filter(|port| *port != 0).or(self.extra_port)?;
        let host = match address {
            ServerAddress::Container(shell) => {
                return Some(self.container_command(shell, &tcp_options("127.0.0.1", Some(port))));
            }
            ServerAddress::Ssh(_) => return None,
            ServerAddress::Tcp(host, _) => host,
            _ => setting("bind_address").filter(|address| is_local_host(address)).unwrap_or("127.0.0.1"),
        };
        Some(self.client_command(tcp_options(host, Some(port)), true, None))
    }

    fn client_command(
        &self,
        target_options: Vec<String>,
        use_option_file: bool,
        user: Option<SystemUser>,
    ) -> CommandSpec {
        let mut argv = vec![
            client_program().to_owned(),
            client::defaults_option(self.option_file.as_deref().filter(|_| use_option_file)),
        ];
        argv.extend(self.user.as_deref().map(client::user_option));
        argv.extend(target_options.into_iter().chain(self.session_options()));
        CommandSpec { stages: vec![argv], user }
    }

    fn container_command(&self, shell: &ContainerShell, target_options: &[String]) -> CommandSpec {
        let options = Vec::from_iter(target_options.iter().cloned().chain(self.session_options()));
        // The engine carries the two streams separately, so an error could otherwise arrive after the end of a response.
        // Descriptor 3 keeps the error stream open, because containerd closes the input as soon as either stream ends.
        let merge_errors = ["sh", "-c", "exec \"$@\" 3>&2 2>&1", "sh"];
        let client = client_argv(options.iter().map(String::as_str));
        CommandSpec { stages: vec![shell.argv(&[&merge_errors[..], &client].concat())], user: None }
    }

    fn session_options(&self) -> impl Iterator<Item = String> {
        BATCH_OPTIONS.split(' ').map(str::to_owned).chain([client::statement_timeout_option(self.timeout)])
    }
}

/// Returns whether two paths name the same socket. A stopped server has removed its socket, so equal paths match even
/// if they do not exist.
fn is_same_socket(left: &Path, right: &Path) -> bool {
    match (left.canonicalize(), right.canonicalize()) {
        (Ok(left), Ok(right)) => left == right,
        _ => left == right,
    }
}

fn client_program() -> &'static str {
    ["mariadb", "mysql"].into_iter().find(|name| program::find(name).is_some()).unwrap_or("mariadb")
}

/// Returns the options for a socket connection. Certificate verification is disabled, because recent clients of MariaDB
/// require it even on a socket and older servers have no certificate. The client of MySQL rejects that option.
fn socket_options(path: Option<&Path>) -> Vec<String> {
    let skip_verification = (client_program() == "mariadb").then_some("--skip-ssl-verify-server-cert");
    let options = ["--protocol=socket"].into_iter().chain(skip_verification).map(str::to_owned);
    options.chain(path.map(|path| format!("--socket={}", path.display()))).collect()
}

fn tcp_options(host: &str, port: Option<u16>) -> Vec<String> {
    ["--protocol=tcp".to_owned(), format!("--host={host}")]
        .into_iter()
        .chain(port.map(|port| format!("--port={port}")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::probe::local_node::LocalSettings;

    #[test]
    fn missing_socket_does_not_refer_to_the_default_server() {
        let address = ServerAddress::Socket(PathBuf::from("/nonexistent/db.sock"));
        assert!(!address.refers_to(&LocalNode::default()));
    }

    #[test]
    fn server_with_the_address_is_preferred_to_one_without_an_address() {
        let option_file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&option_file, "[mysqld]\nwsrep_node_address = 127.0.0.1:4567\n").unwrap();
        let settings = Some(LocalSettings::read(&[option_file.path()]));
        let named = LocalNode { name: "node3".to_owned(), settings, ..LocalNode::default() };
        let local_nodes = vec![LocalNode::default(), named];
        let options =
            ConnectOptions { option_file: None, user: None, extra_port: None, timeout: Duration::ZERO, local_nodes };
        let found = options.local_node(&ServerAddress::Tcp("127.0.0.1".to_owned(), None));
        assert_eq!(found.map(|node| node.name.as_str()), Some("node3"));
    }

    #[test]
    fn missing_sockets_match_only_if_their_paths_are_equal() {
        let socket = Path::new("/nonexistent/a.sock");
        assert!(is_same_socket(socket, socket));
        assert!(!is_same_socket(socket, Path::new("/nonexistent/b.sock")));
    }
}

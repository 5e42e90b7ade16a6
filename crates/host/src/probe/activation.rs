//! Prevents connections that would start a stopped server.
//!
//! With socket activation (`mariadb.socket`), systemd listens in place of a stopped server and starts it on the first
//! connection. Everything that connects to a server therefore checks here first. A remote host can only be checked
//! through a shell on it, which `collect` has and the other commands do not.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use galera_rca_node::gaps::{NO_SERVER_PROCESS, SERVER_STOPPED};

use super::local_node::is_local_host;
use super::process::SAVE_READER_ARGUMENT;
use super::process::{self, PortListener};
use super::program::{self, CommandSpec};
use super::resolver::resolve;

/// The command that prints the state and the addresses of the server's socket units.
pub(crate) const SHOW_SOCKET_UNITS: [&str; 7] = [
    "systemctl",
    "show",
    "--property=Id",
    "--property=SubState",
    "--property=Listen",
    "maria*.socket",
    "mysql*.socket",
];

/// The sockets that the clients of Debian, Red Hat, SUSE and the binary tarballs use by default.
const DEFAULT_SOCKETS: [&str; 4] =
    ["/run/mysqld/mysqld.sock", "/var/lib/mysql/mysql.sock", "/run/mysql/mysql.sock", "/tmp/mysql.sock"];

const DEFAULT_PORT: u16 = 3306;

/// Programs that forward a local port to a server on another host or in a container.
const FORWARDERS: [&str; 8] =
    ["ssh", "kubectl", "docker-proxy", "rootlessport", "rootlesskit", "socat", "stunnel", "haproxy"];

/// The time limit for `systemctl` and for name resolution.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// Why a connection must not be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ActivationError {
    #[error("{}, and a connection could start one (socket activation)", NO_SERVER_PROCESS)]
    NoServerProcess,
    /// The systemd socket unit `unit` listens in place of the server.
    #[error("{}, and a connection would start it through {unit}", SERVER_STOPPED)]
    WaitingSocketUnit { unit: String },
}

/// The address on a host to which a client connects.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Endpoint<'a> {
    /// The client chooses the socket, so it may be any of them.
    DefaultSocket,
    Socket(&'a Path),
    Tcp(SocketAddr),
}

/// Checks that running this command cannot start a server on this host. Commands that open no connection always pass.
///
/// # Errors
/// Returns the reason why the command must not run.
pub(crate) fn check_command(command: &CommandSpec) -> Result<(), ActivationError> {
    for stage in &command.stages {
        if let Some((program, arguments)) = stage.split_first()
            && matches!(program.as_str(), "mariadb" | "mysql")
        {
            check_client(arguments)?;
        }
    }
    Ok(())
}

/// Checks that a plain TCP connection cannot start a server on this host. It does not require a server process, because
/// the probed port may belong to another program, such as the arbitrator.
///
/// # Errors
/// Returns the reason why the connection must not be opened.
pub(crate) fn check_address(address: SocketAddr) -> Result<(), ActivationError> {
    if is_local(address.ip()) { check_local_units(Endpoint::Tcp(address)) } else { Ok(()) }
}

/// Checks the output of [`SHOW_SOCKET_UNITS`] for a unit that waits for a connection at the endpoint. This finds a
/// stopped server even when another instance runs on the same host.
///
/// # Errors
/// Returns a reason that names the unit.
pub(crate) fn check_units(output: &str, endpoint: Endpoint<'_>) -> Result<(), ActivationError> {
    for unit in output.split("\n\n") {
        let values = |prefix: &'static str| unit.lines().filter_map(move |line| line.strip_prefix(prefix));
        // The state changes to `running` while the unit's service is active.
        let is_waiting = values("SubState=").any(|state| state == "listening");
        if is_waiting && values("Listen=").any(|listen| endpoint.matches(listen)) {
            let name = values("Id=").next().unwrap_or("a socket unit");
            return Err(ActivationError::WaitingSocketUnit { unit: name.to_owned() });
        }
    }
    Ok(())
}

/// Returns whether the command line of a `mariadbd` or `mysqld` process belongs to a server. A zombie does not, and
/// neither does the short run with which `galera_recovery` reads the position, nor a server that reads a save.
pub(crate) fn is_server_command(command_line: &str) -> bool {
    let markers = ["--wsrep-recover", "--wsrep_recover", "<defunct>", SAVE_READER_ARGUMENT];
    !command_line.is_empty() && !markers.iter().any(|marker| command_line.contains(marker))
}

impl Endpoint<'_> {
    /// Compares with a `Listen` property, such as `[::]:3306 (Stream)` or `/run/mysqld/mysqld.sock (Stream)`.
    fn matches(self, listen: &str) -> bool {
        let address = listen.rsplit_once(" (").map_or(listen, |(address, _)| address);
        match self {
            // A client without options never uses TCP on the local host. A socket unit of a health check does.
            Self::DefaultSocket => address.starts_with(['/', '@']),
            // The directories may differ by a link, as /var/run and /run do.
            Self::Socket(path) => path.file_name() == Path::new(address).file_name(),
            Self::Tcp(own) => address.ends_with(&format!(":{}", own.port())),
        }
    }

    /// Returns false when the connection is certain to fail, or is forwarded away from this host.
    fn may_reach_local_server(self) -> bool {
        let is_forwarder = |listener: &PortListener| {
            listener.process.as_ref().is_some_and(|process| FORWARDERS.contains(&process.program.as_str()))
        };
        match self {
            Self::DefaultSocket => DEFAULT_SOCKETS.iter().any(|path| Path::new(path).exists()),
            Self::Socket(path) => path.exists(),
            Self::Tcp(address) => !process::find_listeners(address.port(), Some(address.ip())).iter().all(is_forwarder),
        }
    }
}

fn check_client(arguments: &[String]) -> Result<(), ActivationError> {
    let option = |prefix: &str| arguments.iter().find_map(|word| word.strip_prefix(prefix));
    let Some(host) = option("--host=") else {
        let socket = option("--socket=").map(Path::new);
        return check_local_server(socket.map_or(Endpoint::DefaultSocket, Endpoint::Socket));
    };
    let port = option("--port=").and_then(|port| port.parse().ok()).unwrap_or(DEFAULT_PORT);
    for address in addresses_of(host).into_iter().filter(|address| is_local(*address)) {
        check_local_server(Endpoint::Tcp(SocketAddr::new(address, port)))?;
    }
    Ok(())
}

fn check_local_server(endpoint: Endpoint<'_>) -> Result<(), ActivationError> {
    check_local_units(endpoint)?;
    // Other systems have neither systemd nor a /proc in which to find the server.
    if cfg!(target_os = "linux") && endpoint.may_reach_local_server() {
        let mut processes = process::server_named_processes();
        if !processes.any(|process| is_server_command(&process.arguments.join(" "))) {
            return Err(ActivationError::NoServerProcess);
        }
    }
    Ok(())
}

fn check_local_units(endpoint: Endpoint<'_>) -> Result<(), ActivationError> {
    // This directory exists only when systemd is the init system (sd_booted(3)).
    if !Path::new("/run/systemd/system").exists() {
        return Ok(());
    }
    let units = program::run(&CommandSpec::from_argv(&SHOW_SOCKET_UNITS), TIME_LIMIT).unwrap_or_default();
    check_units(&units.output, endpoint)
}

fn addresses_of(host: &str) -> Vec<IpAddr> {
    match host.trim_matches(['[', ']']).parse() {
        Ok(address) => vec![address],
        // The client may know this name even when the resolver does not.
        Err(_) if host == "localhost" => vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
        Err(_) => resolve(host, TIME_LIMIT).unwrap_or_default(),
    }
}

fn is_local(address: IpAddr) -> bool {
    address.is_unspecified() || address.is_loopback() || is_local_host(&address.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNITS: &str = "Listen=/run/mysqld/mysqld.sock (Stream)\nListen=[::]:3306 (Stream)\nId=mariadb.socket\n\
        SubState=listening\n\nListen=/run/mysqld/second.sock (Stream)\nListen=[::]:3307 (Stream)\n\
        Id=mariadb@second.socket\nSubState=running\n";

    #[test]
    fn only_the_addresses_of_a_waiting_socket_unit_are_refused() {
        let port = |port| Endpoint::Tcp(SocketAddr::from(([127, 0, 0, 1], port)));
        let socket = |path| Endpoint::Socket(Path::new(path));
        for endpoint in [Endpoint::DefaultSocket, socket("/var/run/mysqld/mysqld.sock"), port(3306)] {
            assert!(check_units(UNITS, endpoint).is_err_and(|error| error.to_string().contains("mariadb.socket")));
        }
        for endpoint in [socket("/run/mysqld/second.sock"), port(3307), port(306)] {
            assert_eq!(check_units(UNITS, endpoint), Ok(()));
        }
    }

    #[test]
    fn socket_unit_of_a_health_check_does_not_stand_for_the_server() {
        let units = "Listen=[::]:9200 (Stream)\nId=mariadbcheck.socket\nSubState=listening\n";
        assert_eq!(check_units(units, Endpoint::DefaultSocket), Ok(()));
    }

    #[test]
    fn recovery_runs_and_zombies_are_not_servers() {
        assert!(is_server_command("/usr/sbin/mariadbd --wsrep_start_position=0:1"));
        for other in ["/usr/sbin/mariadbd --user=mysql --wsrep_recover", "[mariadbd] <defunct>", ""] {
            assert!(!is_server_command(other), "{other}");
        }
        assert!(!is_server_command("mariadbd --skip-networking --socket=copy.sock --datadir=/save/read"));
    }
}

//! Determines whether a server on this host runs, and whether it is in a primary component.

use galera_rca_readiness::conditions::ServerState;
use rustix::io::Errno;

use super::client::{command_attempts, run_until_authorized};
use super::examine::ProbeContext;
use super::local_node::LocalNode;
use super::program::{CommandOutput, CommandSpec};
use super::{activation, process};

/// Returns the client commands to try for querying `wsrep_cluster_status` and `wsrep_cluster_size`.
pub(crate) fn status_commands(node: &LocalNode, context: &ProbeContext) -> Vec<CommandSpec> {
    const STATEMENT: &str = "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_size','wsrep_cluster_status')";
    command_attempts(
        Some(node),
        &CommandSpec::from_argv(&["mariadb", "--batch", "--skip-column-names", "-e", STATEMENT]).stages,
        context,
    )
}

/// Returns the state of the node's server. It is asked for its component only if `needs_status`.
pub(super) fn server_state(node: &LocalNode, needs_status: bool, context: &ProbeContext) -> ServerState {
    let name = &node.name;
    let of_process = match node.server_process() {
        Some(_) => ServerState::Running(format!("the server on {name} was not asked for its component")),
        None if process::server_named_processes().any(|server| server.working_dir.is_none()) => {
            ServerState::Unknown(format!("this user cannot see whether a running server is that of {name}"))
        }
        None => ServerState::Stopped,
    };
    if !needs_status {
        return of_process;
    }

    let commands = status_commands(node, context);
    // The check fails if the server is stopped and a connection could start it through socket activation.
    if commands.iter().any(|command| activation::check_command(command).is_err()) {
        return ServerState::Stopped;
    }
    let response = run_until_authorized(&commands, context.timeout).map_err(|error| error.to_string());
    match (response.and_then(parse_state), of_process) {
        // A server opens its socket only after it has joined.
        (Ok(ServerState::Stopped), ServerState::Running(_)) => ServerState::Outside("still starting".to_owned()),
        (Ok(ServerState::Stopped), ServerState::Unknown(_)) => ServerState::Outside("not accepting clients".to_owned()),
        (Ok(state), _) => state,
        (Err(reason), ServerState::Running(_)) => ServerState::Running(format!("cannot query {name}: {reason}")),
        (Err(reason), _) => ServerState::Unknown(format!("cannot query {name}: {reason}")),
    }
}

/// Interprets the client's response to one of the [`status_commands`]. The error is the first line of its output, or the
/// limit that it exceeded.
fn parse_state(response: CommandOutput) -> Result<ServerState, String> {
    let CommandOutput { output, abort_reason, status: exit_code } = response;
    if shows_no_listener(&output) {
        return Ok(ServerState::Stopped);
    }
    let value = |variable: &str| output.lines().find_map(|line| line.strip_prefix(variable)).map(str::trim);
    match (value("wsrep_cluster_status"), value("wsrep_cluster_size").and_then(|size| size.parse().ok())) {
        (Some("Primary"), Some(size)) => Ok(ServerState::Primary(size)),
        // `Primary` without a size is an incomplete response, and no evidence that the node is non-primary.
        (Some(other), _) if other != "Primary" => Ok(ServerState::Outside(other.to_owned())),
        (None, _) if exit_code == Some(0) => Ok(ServerState::Outside("not in a cluster".to_owned())),
        _ => Err(abort_reason.unwrap_or_else(|| output.lines().next().unwrap_or("no output").to_owned())),
    }
}

/// Returns whether the client failed to connect because the socket is missing or nothing listens on it. Other errors,
/// such as a denied permission or a full backlog, also occur while the server runs.
fn shows_no_listener(output: &str) -> bool {
    let Some(line) = output.lines().find(|line| line.contains("Can't connect")) else { return false };
    // The line ends with the OS error number, as `(2)` or, in older clients, `(2 "No such file or directory")`.
    let Some((_, suffix)) = line.rsplit_once(" (") else { return false };
    let errno = suffix.split([')', ' ']).next().and_then(|number| number.parse::<i32>().ok());
    errno == Some(Errno::NOENT.raw_os_error()) || errno == Some(Errno::CONNREFUSED.raw_os_error())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn primary_status_without_a_size_is_unknown() {
        let parse = |output: &str| parse_state(CommandOutput { output: output.to_owned(), ..CommandOutput::default() });
        assert!(parse("wsrep_cluster_status\tPrimary\n").is_err());
        assert!(matches!(parse("wsrep_cluster_size\t3\nwsrep_cluster_status\tPrimary\n"), Ok(ServerState::Primary(3))));
        assert!(matches!(parse("wsrep_cluster_status\tnon-Primary\n"), Ok(ServerState::Outside(_))));
    }

    #[test]
    fn only_a_missing_or_refusing_socket_shows_a_stopped_server() {
        let message = |error: &str| {
            format!("ERROR 2002 (HY000): Can't connect to local server through socket '/run/db.sock' ({error})\n")
        };
        assert!(shows_no_listener(&message("2")));
        assert!(shows_no_listener(&message("2 \"No such file or directory\"")));
        assert!(shows_no_listener(&message(&Errno::CONNREFUSED.raw_os_error().to_string())));
        for errno in [Errno::ACCESS, Errno::AGAIN, Errno::TIMEDOUT] {
            assert!(!shows_no_listener(&message(&errno.raw_os_error().to_string())), "{errno}");
        }
        assert!(!shows_no_listener("wsrep_cluster_status\tPrimary\n"));
    }
}

//! Tests whether a TCP port on another host is open. This is the only probe of a port that runs inside the program.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use galera_rca_node::host_facts::PortState;
use galera_rca_rules::command::TRANSFER_PORTS;

use super::activation;
use super::resolver::{ResolveError, resolve};

/// Connects to the IP addresses of `host` in turn, until one accepts. State transfer ports are never probed, because
/// they accept only the transfer's own connection.
pub(crate) fn probe_port(host: &str, port: u16, timeout: Duration) -> PortState {
    if TRANSFER_PORTS.contains(&port) {
        return PortState::Unknown(format!("port {port} is reserved for state transfers, so it was not tested"));
    }
    let addresses = match resolve_host(host, timeout) {
        Ok(addresses) => addresses,
        Err(why) => return PortState::Unknown(format!("{host} does not resolve: {why}")),
    };
    probe_addresses(host, &addresses, port, timeout)
}

/// Returns the state of the first address, unless it fails and another one accepts. Galera connects only to the first
/// address of a name (`gu::net::resolve` in `gu_resolver.cpp`), so the peer then runs but may still be out of its reach.
fn probe_addresses(host: &str, addresses: &[IpAddr], port: u16, timeout: Duration) -> PortState {
    let Some((&first, others)) = addresses.split_first() else {
        return PortState::Unknown(format!("{host} has no address"));
    };
    let state = try_connect(SocketAddr::new(first, port), timeout);
    if matches!(state, PortState::Refused | PortState::Unreachable(_)) {
        // The other addresses share one timeout, so that a name with many addresses cannot use up the probe's time.
        for &other in others {
            let timeout_share = timeout.div_f64(others.len() as f64);
            if try_connect(SocketAddr::new(other, port), timeout_share) == PortState::Open {
                return PortState::Unknown(format!("it accepts connections at {other}, but not at {first}"));
            }
        }
    }
    state
}

fn try_connect(address: SocketAddr, timeout: Duration) -> PortState {
    if let Err(error) = activation::check_address(address) {
        return PortState::Unknown(error.to_string());
    }
    match dial_half_open(address, timeout) {
        Ok(()) => PortState::Open,
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => PortState::Refused,
        Err(error) if error.kind() == ErrorKind::TimedOut => PortState::Unreachable("no response".to_owned()),
        Err(error) if error.kind() == ErrorKind::Unsupported => PortState::Unknown(error.to_string()),
        Err(error) => PortState::Unreachable(error.to_string()),
    }
}

/// Waits for the answer to a SYN, and then resets the connection. Only the kernel of the peer takes part in that, so the
/// listening program receives no connection.
#[cfg(target_os = "linux")]
fn dial_half_open(address: SocketAddr, timeout: Duration) -> io::Result<()> {
    use socket2::{Domain, Socket, Type};

    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    // Linux then delays the ACK that would complete the connection by 200 ms (`tcp_rcv_synsent_state_process`).
    socket.set_tcp_quickack(false)?;
    socket.set_linger(Some(Duration::ZERO))?;
    socket.connect_timeout(&address.into(), timeout)
}

#[cfg(not(target_os = "linux"))]
fn dial_half_open(_: SocketAddr, _: Duration) -> io::Result<()> {
    Err(io::Error::new(ErrorKind::Unsupported, "ports are tested only on Linux"))
}

/// Resolves a host name as the server would, or parses an IP address. The lookup is abandoned after `timeout`.
///
/// # Errors
/// Returns the resolver's message if the name does not resolve in time.
pub fn resolve_host(host: &str, timeout: Duration) -> Result<Vec<IpAddr>, ResolveError> {
    if let Ok(address) = host.trim_matches(['[', ']']).parse() {
        return Ok(vec![address]);
    }
    resolve(host, timeout)
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, Ipv6Addr, TcpListener};

    use super::*;

    #[test]
    fn open_and_refused_ports_are_detected() {
        let second = Duration::from_secs(1);
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let port = listener.local_addr().expect("an address").port();
        assert_eq!(probe_port("127.0.0.1", port, second), PortState::Open);
        listener.set_nonblocking(true).expect("a socket");
        assert!(listener.accept().is_err(), "the listener has received a connection");
        drop(listener);
        assert_eq!(probe_port("127.0.0.1", port, second), PortState::Refused);
        assert!(matches!(probe_port("127.0.0.1", 4568, second), PortState::Unknown(_)));
    }

    #[test]
    fn dual_stack_host_that_listens_only_on_ipv4_is_not_reported_as_refusing() {
        let second = Duration::from_secs(1);
        let (ipv6, ipv4) = (IpAddr::from(Ipv6Addr::LOCALHOST), IpAddr::from(Ipv4Addr::LOCALHOST));
        let listener = TcpListener::bind((ipv4, 0)).expect("a free port");
        let port = listener.local_addr().expect("an address").port();
        assert_eq!(
            probe_addresses("db1", &[ipv6, ipv4], port, second),
            PortState::Unknown("it accepts connections at 127.0.0.1, but not at ::1".to_owned())
        );
        assert_eq!(probe_addresses("db1", &[ipv4, ipv6], port, second), PortState::Open);
    }
}

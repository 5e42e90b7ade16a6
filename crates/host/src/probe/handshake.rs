//! Performs a TLS handshake with a node's group communication port, to see which certificates it presents and whether
//! it accepts ours.
//!
//! Any certificate is accepted and recorded; validating it is up to the caller. The probe makes one connection with a
//! time limit, and returns failures as part of the result. The probed node may write one harmless line to its log.

mod connection;
mod greeting;
mod outcome;
mod recorder;

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

pub use connection::ClientIdentity;
use galera_rca_rules::command::TRANSFER_PORTS;
pub use outcome::{HandshakeOutcome, HandshakeReport, ServiceKind, TlsAlert, TlsParameters};

use super::activation;

/// The default time limit for a handshake.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);

/// How long to wait for an unencrypted greeting. A node without TLS sends it at once, a node with `socket.dynamic`
/// after 750 ms, and a node with TLS waits for the client.
const PLAINTEXT_GREETING_WAIT: Duration = Duration::from_millis(250);

/// Connects once, presents `identity` if given, and reports the peer's response. State transfer ports are never probed.
pub fn probe_handshake(address: SocketAddr, identity: Option<ClientIdentity>, timeout: Duration) -> HandshakeReport {
    if TRANSFER_PORTS.contains(&address.port()) {
        let why = format!("port {} is reserved for state transfers", address.port());
        return HandshakeReport::without_tls(HandshakeOutcome::NotAttempted(why));
    }
    if let Err(reason) = activation::check_address(address) {
        return HandshakeReport::without_tls(HandshakeOutcome::NotAttempted(reason.to_string()));
    }
    let started = Instant::now();
    let stream = match TcpStream::connect_timeout(&address, timeout) {
        Ok(stream) => stream,
        Err(error) => return HandshakeReport::without_tls(HandshakeOutcome::Unreachable(error.to_string())),
    };
    // Also limit writes, in case the peer never reads.
    if let Err(error) = stream.set_write_timeout(Some(timeout)) {
        return HandshakeReport::without_tls(HandshakeOutcome::NotAttempted(error.to_string()));
    }
    // Allow for the latency to a distant node, estimated from the connect time.
    let greeting_wait = PLAINTEXT_GREETING_WAIT + started.elapsed() * 2;
    match peek_plaintext_greeting(&stream, greeting_wait.min(timeout)) {
        Some(answer) => HandshakeReport::without_tls(answer),
        None => connection::run_tls_handshake(stream, identity, started + timeout),
    }
}

/// Classifies what the peer sends unprompted. Returns `None` if it stays silent for `timeout`, as a TLS server does.
fn peek_plaintext_greeting(stream: &TcpStream, timeout: Duration) -> Option<HandshakeOutcome> {
    let mut bytes = [0; greeting::GREETING_BYTES];
    let read = stream.set_read_timeout(Some(timeout)).and_then(|()| stream.peek(&mut bytes));
    match read {
        Ok(0) => Some(HandshakeOutcome::Closed),
        Ok(length) if length < bytes.len() => {
            // The rest of the greeting may still be in transit.
            thread::sleep(PLAINTEXT_GREETING_WAIT / 5);
            let length = stream.peek(&mut bytes).unwrap_or(length);
            Some(greeting::classify(&bytes[..length]))
        }
        Ok(_) => Some(greeting::classify(&bytes)),
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => None,
        Err(_) => Some(HandshakeOutcome::Closed),
    }
}

//! The fact whether a host can agree on a cipher with a peer.
//!
//! The handshake is made by the host's own OpenSSL, with the cipher list and the certificate of its server, so it has the
//! same policy as that server. Without a certificate, a healthy peer would answer `handshake failure` under TLS 1.2.

use galera_rca_log::parse::sensitive::NameKind;

use super::declaration::{Answer, Content, Fact, FactCommand, Privilege, Wait, row};
use super::network::{Endpoint, parse_endpoint};

/// What OpenSSL prints if the two ends have no cipher or no version of TLS in common.
const DISAGREEMENTS: [&str; 4] =
    ["alert handshake failure", "alert protocol version", "no ciphers available", "no protocols available"];

pub(super) const FACTS: &[Fact] = &[Fact {
    name: "handshake",
    commands: |scope| scope.handshakes.iter().map(command).collect(),
    rows: |scope, answers| Some(scope.handshakes.iter().zip(answers).map(to_row).collect()),
    store: |facts, lines| facts.handshakes = lines.parse(parse_handshake),
    contents: |_| &[Content::Names(NameKind::Host), Content::Keyword, Content::Fixed, Content::Private],
}];

/// A TLS handshake with the group port of a peer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HandshakeAttempt {
    pub host: String,
    pub port: u16,
    /// The absolute paths in `socket.ssl_cert` and `socket.ssl_key`.
    pub certificate: String,
    pub key: String,
    /// The value of `socket.ssl_cipher`, if it is set.
    pub ciphers: Option<String>,
}

/// The result of a [`HandshakeAttempt`].
#[derive(Clone, Debug)]
pub struct Handshake {
    pub peer: Endpoint,
    /// Whether the two have a cipher in common. The error is the message of an attempt that has failed for another reason.
    pub has_agreed: Result<bool, String>,
}

fn command(attempt: &HandshakeAttempt) -> FactCommand {
    let HandshakeAttempt { host, port, certificate, key, ciphers } = attempt;
    let port = port.to_string();
    let mut words =
        vec!["openssl", "s_client", "-brief", "-host", host, "-port", &port, "-cert", certificate, "-key", key];
    // `-cert` sends no intermediate certificate, without which a healthy peer would log a refusal.
    words.extend(["-cert_chain", certificate]);
    words.extend(ciphers.iter().flat_map(|list| ["-cipher", list]));
    FactCommand::new(&words).privileged(Privilege::IfDenied).waiting_for(Wait::Connection)
}

fn to_row((attempt, answer): (&HandshakeAttempt, &&Answer)) -> Vec<String> {
    let has_printed = |words: &str| answer.error.contains(words) || answer.output.contains(words);
    let (result, reason) = if has_printed("CONNECTION ESTABLISHED") {
        ("agreed", "")
    } else if DISAGREEMENTS.into_iter().any(has_printed) {
        ("disagreed", "")
    } else {
        ("undecided", answer.describe_failure())
    };
    row([&attempt.host, &attempt.port.to_string(), result, reason])
}

fn parse_handshake(cells: &[&str]) -> Option<Handshake> {
    let [host, port, result, reason] = *cells else { return None };
    let has_agreed = if result == "undecided" { Err(reason.to_owned()) } else { Ok(result == "agreed") };
    Some(Handshake { peer: parse_endpoint(host, port)?, has_agreed })
}

//! Reads the member UUIDs of the running peers of a stopped node from their group ports.
//!
//! A server begins each connection with a message that has its UUID (`send_handshake` in `gcomm/src/gmcast_proto.cpp`), and
//! every start changes that UUID. Nothing is sent in reply, so the server neither admits a member nor logs a line.

use std::path::Path;
use std::time::Duration;

use galera_rca_node::host_facts::{Endpoint, PortState};
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::tls::settings::Encryption;

use super::local_node::default_datadir;
use super::program::{self, CommandSpec};

/// The time limit for one connection.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// The bytes before the UUID: the header of a datagram, and the version, type, flags and segment of the message.
const UUID_OFFSET: usize = 12;
const UUID_BYTES: usize = 16;

/// The position and the value of the type of the first message.
const TYPE_OFFSET: usize = 9;
const HANDSHAKE_TYPE: &str = "01";

/// Returns the UUIDs of the servers whose group ports the facts of `node` show to be open.
///
/// The connections are those that a start of the node would make, with its certificate. A server may keep the socket of a
/// TLS handshake that fails, so call this only if nothing else speaks against that start.
pub fn read_peer_ids(node: &NodeConfig) -> Vec<String> {
    let ports = node.host.peer_ports.iter().flat_map(|list| &list.items).map(|item| &item.value);
    let mut ids = Vec::new();
    for port in ports.filter(|port| port.state == PortState::Open) {
        ids.extend(socat_addresses(node, &port.peer).iter().find_map(|address| read_id(address)));
    }
    ids
}

/// Returns the ways in which the server of `node` would connect to `peer`, in their order.
fn socat_addresses(node: &NodeConfig, peer: &Endpoint) -> Vec<String> {
    let host = if peer.address.contains(':') { format!("[{}]", peer.address) } else { peer.address.clone() };
    let target = format!("{host}:{},readbytes={}", peer.port, UUID_OFFSET + UUID_BYTES);
    let plaintext = Some(format!("TCP:{target}"));
    let tls = tls_options(node).map(|options| format!("OPENSSL:{target},{options}"));

    let addresses = match Encryption::of_server(&node.provider) {
        Encryption::Off => [plaintext, None],
        Encryption::Optional => [tls, plaintext],
        Encryption::Required => [tls, None],
    };
    addresses.into_iter().flatten().collect()
}

/// Returns the options with which `socat` presents the node's certificate. There are none for a key with a password, or for
/// a path that `socat` would not read as one word.
fn tls_options(node: &NodeConfig) -> Option<String> {
    let datadir = Path::new("/").join(node.server.value("datadir").unwrap_or(default_datadir()));
    let path = |key| {
        let path = datadir.join(node.provider.get(key).filter(|path| !path.is_empty())?).to_str()?.to_owned();
        path.chars().all(|letter| letter.is_alphanumeric() || "/._-+@".contains(letter)).then_some(path)
    };
    if node.provider.get("socket.ssl_password_file").is_some() {
        return None;
    }

    // The CA file completes the chain. The UUID itself identifies the peer, so its certificate need not.
    let (certificate, key) = (path("socket.ssl_cert")?, path("socket.ssl_key")?);
    let ca_file = path("socket.ssl_ca").unwrap_or_else(|| certificate.clone());
    Some(format!("cert={certificate},key={key},cafile={ca_file},verify=0"))
}

fn read_id(address: &str) -> Option<String> {
    let command = CommandSpec::from_argv(&["socat", "-x", "-u", address, "/dev/null"]);
    parse_dump(&program::run(&command, TIME_LIMIT).ok()?.output)
}

/// Returns the UUID in the output of `socat -x`, whose lines of hexadecimal bytes begin with a space.
fn parse_dump(dump: &str) -> Option<String> {
    let bytes = Vec::from_iter(dump.lines().filter(|line| line.starts_with(' ')).flat_map(str::split_whitespace));
    let uuid = bytes.get(UUID_OFFSET..UUID_OFFSET + UUID_BYTES).filter(|_| bytes[TYPE_OFFSET] == HANDSHAKE_TYPE)?;
    Some([0..4, 4..6, 6..8, 8..10, 10..16].map(|group| uuid[group].concat()).join("-"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// From Galera 26.4.23, which sent the message in one part.
    const DUMP: &str = "> 2027/01/08 13:43:06.000986674  length=28 from=0 to=27\n \
                        24 00 00 02 4c a8 23 05 00 01 10 00 6e c1 0a c8 0b 69 11 f2 8d 58 7f 14 15 e4 fb 98\n";

    #[test]
    fn uuid_is_read_only_from_a_complete_handshake() {
        let uuid = Some("6ec10ac8-0b69-11f2-8d58-7f1415e4fb98");
        assert_eq!(parse_dump(DUMP).as_deref(), uuid);
        assert_eq!(parse_dump(&DUMP.replace(" 00 01", "\n> length=20 from=8 to=27\n 00 01")).as_deref(), uuid);

        assert_eq!(parse_dump(&DUMP.replace(" fb 98", "")), None);
        assert_eq!(parse_dump(&DUMP.replace("00 01 10", "00 03 10")), None);
        assert_eq!(parse_dump("2027/01/08 13:43:06 socat[9] E connect(5, AF=2 127.0.0.1:4567, 16): refused\n"), None);
    }
}

//! Converts the output of `ip`, `getent` and `ss` to the lines of host facts.

use std::collections::BTreeSet;

use super::{Answer, Rows, row};

/// The default ports for SST, group communication and IST, which a peer may use even if this node does not.
pub(super) const DEFAULT_PORTS: [u16; 3] = [4444, 4567, 4568];

/// The exit status of `getent` for a name that does not resolve.
const EXIT_NOT_RESOLVED: i32 = 2;

/// Reads lines such as `2: eth0    inet 10.0.0.1/24 brd 10.0.0.255 scope global eth0`.
pub(super) fn addresses(output: &str) -> Rows {
    let mut rows = Rows::new();
    for line in output.lines() {
        let words = Vec::from_iter(line.split_whitespace());
        let [_, interface, family @ ("inet" | "inet6"), network, ..] = words[..] else { continue };
        let scope = words.windows(2).find(|pair| pair[0] == "scope").map_or("global", |pair| pair[1]);
        rows.push(row([interface, family, network.split('/').next().unwrap_or(network), scope]));
    }
    rows
}

/// Reads the same lines as [`addresses`], and keeps the lengths of the prefixes.
pub(super) fn interface_networks(output: &str) -> Rows {
    let mut rows = Rows::new();
    for line in output.lines() {
        if let [_, interface, "inet" | "inet6", network, ..] = Vec::from_iter(line.split_whitespace())[..] {
            rows.push(row([interface, network]));
        }
    }
    rows
}

/// Reads lines such as `10.0.0.1 STREAM db1`. Returns `None` if the lookup did not finish.
pub(super) fn resolution(name: &str, answer: &Answer) -> Option<Vec<String>> {
    let output = if answer.status == Some(EXIT_NOT_RESOLVED) { "" } else { answer.if_successful()? };
    let mut addresses = Vec::from_iter(output.lines().filter_map(|line| line.split_whitespace().next()));
    addresses.dedup();
    Some(row([name, &addresses.join(" ")]))
}

/// Reads lines such as `LISTEN 0 80 0.0.0.0:3306 0.0.0.0:* users:(("mariadbd",pid=9,fd=3))`, and keeps those for `ports`.
pub(super) fn listeners(output: &str, ports: &BTreeSet<u16>) -> Option<Rows> {
    let mut rows = Rows::new();
    for line in output.strip_prefix("State")?.lines().skip(1) {
        let (address, port) = endpoint(line.split_whitespace().nth(3)?)?;
        if ports.contains(&port.parse().ok()?) {
            rows.push(row([address, port, line.split('"').nth(1).unwrap_or_default()]));
        }
    }
    Some(rows)
}

/// Reads lines such as `ESTAB 0 0 10.0.0.1:4567 10.0.0.2:51234`, each followed by an indented line with its counters.
pub(super) fn connections(output: &str) -> Option<Rows> {
    let mut rows = Rows::new();
    for line in output.strip_prefix("State")?.replace("\n\t", " ").lines().skip(1) {
        let words = Vec::from_iter(line.split_whitespace());
        let [state, _, send_queue, local, peer, ..] = words[..] else { return None };
        let ((address, port), (peer, peer_port)) = (endpoint(local)?, endpoint(peer)?);
        let mut counters = format!("Send-Q:{send_queue}");
        for word in
            words.iter().filter(|word| ["backoff:", "mss:", "unacked:"].iter().any(|label| word.starts_with(label)))
        {
            counters.extend([" ", word]);
        }
        rows.push(row([state, address, port, peer, peer_port, &counters]));
    }
    Some(rows)
}

/// Splits `[::ffff:10.0.0.1]:4567` or `127.0.0.53%lo:53` into a plain address and the port.
fn endpoint(word: &str) -> Option<(&str, &str)> {
    let (address, port) = word.rsplit_once(':')?;
    Some((address.split('%').next()?.trim_matches(['[', ']']).trim_start_matches("::ffff:"), port))
}

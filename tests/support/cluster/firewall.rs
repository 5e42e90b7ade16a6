//! Blocks TCP ports with nftables rules.

use std::net::Ipv4Addr;
use std::process::Command;

use super::tools::run;
use crate::support::wait::TimedCommand as _;

/// Blocks one port or all ports of an address until this value is dropped. Creating one requires root, and panics if
/// `nft` fails.
pub(crate) struct PortBlock {
    table: String,
}

impl PortBlock {
    /// Silently drops all TCP packets to one address and port.
    pub(crate) fn new(address: Ipv4Addr, port: u16) -> Self {
        Self::install(address, &port.to_string(), &format!("ip daddr {address} tcp dport {port} drop;"))
    }

    /// Refuses connections to one address and port, so that the client fails without waiting for a timeout.
    pub(crate) fn rejecting(address: Ipv4Addr, port: u16) -> Self {
        let rule = format!("ip daddr {address} tcp dport {port} reject with tcp reset;");
        Self::install(address, &port.to_string(), &rule)
    }

    /// Silently drops all packets from and to an address. This isolates a node, because Galera binds its outgoing
    /// connections to the address in `gmcast.listen_addr`.
    pub(crate) fn all_ports(address: Ipv4Addr) -> Self {
        Self::install(address, "all", &format!("ip daddr {address} drop; ip saddr {address} drop;"))
    }

    /// Silently drops all packets between two addresses.
    pub(crate) fn between(address: Ipv4Addr, peer: Ipv4Addr) -> Self {
        let rules = format!("ip saddr {address} ip daddr {peer} drop; ip saddr {peer} ip daddr {address} drop;");
        Self::install(address, &format!("peer{}", peer.octets()[3]), &rules)
    }

    fn install(address: Ipv4Addr, table_suffix: &str, rules: &str) -> Self {
        let table = format!("{}{table_suffix}", table_prefix(address));
        let hook = "type filter hook input priority 0;";
        run("nft", [format!("table ip {table} {{ chain input {{ {hook} {rules} }}; }}")]);
        Self { table }
    }
}

impl Drop for PortBlock {
    fn drop(&mut self) {
        delete_table(&self.table);
    }
}

/// Removes the rules for `address` that a killed test left behind.
pub(crate) fn remove_stale_rules(address: Ipv4Addr) {
    let tables = run("nft", ["list", "tables"]);
    tables.split_whitespace().filter(|word| word.starts_with(&table_prefix(address))).for_each(delete_table);
}

fn table_prefix(address: Ipv4Addr) -> String {
    format!("galera_rca_{}_", address.to_string().replace('.', "_"))
}

fn delete_table(table: &str) {
    let _ = Command::new("nft").args(["delete", "table", "ip", table]).timed_status();
}

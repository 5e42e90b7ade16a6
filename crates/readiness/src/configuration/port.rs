//! Checks that a node uses different ports for SQL, group communication, IST and SST.

use galera_rca_node::configuration::ServerSetting;
use galera_rca_node::configuration::address::{HostAndPort, is_wildcard};

use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// A port that the node listens on.
struct PortUse<'a> {
    port: u16,
    purpose: &'static str,
    /// The listen address, or `None` if it is not configured.
    host: Option<String>,
    /// The setting that determines the port, if any.
    line: Option<&'a ServerSetting>,
}

/// Returns a finding for each pair of listeners that would bind the same port and address.
pub(crate) fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let mut ports = port_uses(node);
    if let Some(extra) = node.server.get("extra_port") {
        let (purpose, host) = ("administrators (extra_port)", ports[0].host.clone());
        let port = extra.value.parse().ok().filter(|port| *port != 0);
        ports.extend(port.map(|port| PortUse { port, purpose, host, line: Some(extra) }));
    }

    let pairs = ports
        .iter()
        .enumerate()
        .flat_map(|(index, first)| ports[index + 1..].iter().map(move |second| (first, second)));
    let clashes = pairs.filter(|(first, second)| first.port == second.port && hosts_overlap(first, second));
    clashes
        .map(|(first, second)| {
            let mut lines: Vec<&ServerSetting> = [first.line, second.line].into_iter().flatten().collect();
            lines.dedup();
            let lines = if lines.is_empty() { node.provider_options_setting().into_iter().collect() } else { lines };
            let finding =
                CheckFinding::new("ports-clash", &node.name).with_settings(lines).with_text("port", first.port);
            let finding = finding.with_text("one", first.purpose).with_text("other", second.purpose);
            match second.line.filter(|line| line.name == "extra_port") {
                Some(_) => finding.with_fix(format!("extra_port = {}", first.port.saturating_add(1))),
                None => finding,
            }
        })
        .collect()
}

/// Returns the node's ports for SQL, group communication, IST and SST, in that order.
pub fn listening_ports(node: &NodeConfig) -> Vec<u16> {
    port_uses(node).iter().map(|listener| listener.port).collect()
}

/// Returns whether two listeners may bind the same address. Listeners on different addresses can share a port.
fn hosts_overlap(first: &PortUse<'_>, second: &PortUse<'_>) -> bool {
    match (&first.host, &second.host) {
        (Some(first), Some(second)) => first == second || is_wildcard(first) || is_wildcard(second),
        _ => true,
    }
}

/// Returns the node's four listeners, with default ports where none is configured.
fn port_uses(node: &NodeConfig) -> Vec<PortUse<'_>> {
    let member = |text: Option<&str>| text.and_then(HostAndPort::parse);
    let options = node.provider_options_setting();
    let node_address = node.server.get("wsrep_node_address");
    let listen = member(node.provider.get("gmcast.listen_addr"));
    let base = member(node_address.map(|setting| setting.value.as_str())).and_then(|member| member.port);
    let base = node.provider.get("base_port").and_then(|port| port.parse().ok()).or(base).unwrap_or(4567);
    let ist = member(node.provider.get("ist.recv_bind").or(node.provider.get("ist.recv_addr")));
    let receive = node.server.get("wsrep_sst_receive_address");
    let sst = member(receive.map(|setting| setting.value.as_str()));
    let sql = node.server.get("port");
    let port =
        |member: &Option<HostAndPort>, default| member.as_ref().and_then(|member| member.port).unwrap_or(default);
    let host = |member: &Option<HostAndPort>| member.as_ref().map(|member| member.host.clone());
    vec![
        PortUse {
            port: sql.and_then(|setting| setting.value.parse().ok()).unwrap_or(3306),
            purpose: "SQL clients (port)",
            host: node.server.value("bind_address").map(str::to_owned),
            line: sql,
        },
        PortUse {
            port: port(&listen, base),
            purpose: "group communication (gmcast.listen_addr)",
            host: host(&listen),
            line: options,
        },
        PortUse {
            port: port(&ist, base.saturating_add(1)),
            purpose: "IST (ist.recv_addr)",
            host: host(&ist),
            line: options,
        },
        PortUse {
            port: port(&sst, 4444),
            purpose: "SST (wsrep_sst_receive_address)",
            host: host(&sst).filter(|host| !host.eq_ignore_ascii_case("auto")),
            line: receive,
        },
    ]
}

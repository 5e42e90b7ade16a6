//! Checks that a node uses different ports for SQL, group communication, IST and SST.

use galera_rca_node::configuration::ServerSetting;
use galera_rca_node::configuration::address::{HostAndPort, is_wildcard};
use galera_rca_rules::schema::CaptureType;

use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// The programs that listen for the server: itself and its socket unit.
const SERVER_PROGRAMS: [&str; 3] = ["mariadbd", "mysqld", "systemd"];

/// The programs that an SST script starts on the port for SSTs.
const SST_PROGRAMS: [&str; 5] = ["socat", "nc", "rsync", "stunnel", "stunnel4"];

const SST_PURPOSE: &str = "SST (wsrep_sst_receive_address)";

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
    let ports = all_port_uses(node);
    let pairs = ports
        .iter()
        .enumerate()
        .flat_map(|(index, first)| ports[index + 1..].iter().map(move |second| (first, second)));
    let clashes = pairs.filter(|(first, second)| {
        first.port == second.port && hosts_overlap(first.host.as_deref(), second.host.as_deref())
    });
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

/// Returns a finding for each port of the node on which another program listens.
pub(crate) fn taken_ports(node: &NodeConfig) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for own in all_port_uses(node).iter().skip(usize::from(node.server.is_on("skip_networking"))) {
        let taken = node.host.listeners.iter().flat_map(|list| &list.items).find_map(|listener| {
            let (local, program) = (&listener.value.local, listener.value.program.as_ref()?);
            let overlaps = hosts_overlap(own.host.as_deref(), Some(&local.address));
            let is_own = SERVER_PROGRAMS.contains(&program.as_str())
                || (own.purpose == SST_PURPOSE && SST_PROGRAMS.contains(&program.as_str()));
            (local.port == own.port && overlaps && !is_own).then_some((listener, program))
        });
        let Some((listener, program)) = taken else { continue };

        let finding = CheckFinding::new("port-taken", &node.name).with_line(&listener.line).with_settings(own.line);
        let finding = finding.with_value("port", own.port, CaptureType::Port).with_text("purpose", own.purpose);
        findings.push(finding.with_text("program", program));
    }
    findings
}

/// Returns the node's port for administrators, if it has one.
pub fn extra_port(node: &NodeConfig) -> Option<u16> {
    node.server.value("extra_port")?.parse().ok().filter(|port| *port != 0)
}

fn all_port_uses(node: &NodeConfig) -> Vec<PortUse<'_>> {
    let mut ports = port_uses(node);
    let (purpose, host, line) = ("administrators (extra_port)", ports[0].host.clone(), node.server.get("extra_port"));
    ports.extend(extra_port(node).map(|port| PortUse { port, purpose, host, line }));
    ports
}

/// Returns the node's ports for SQL, group communication, IST and SST, in that order.
pub fn listening_ports(node: &NodeConfig) -> Vec<u16> {
    port_uses(node).iter().map(|listener| listener.port).collect()
}

/// Returns whether two listeners may bind the same address. Listeners on different addresses can share a port.
fn hosts_overlap(first: Option<&str>, second: Option<&str>) -> bool {
    match (first, second) {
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
            purpose: SST_PURPOSE,
            host: host(&sst).filter(|host| !host.eq_ignore_ascii_case("auto")),
            line: receive,
        },
    ]
}

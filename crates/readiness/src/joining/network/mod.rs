//! Names the fault in the network between the hosts, and where it is.
//!
//! [`observe`] fills a matrix from the facts of the hosts, [`locate`] decides from that matrix alone, and this module gives the
//! result its evidence and the values for its text. The texts are in `rules/tables/checks/network.toml`.

mod locate;
mod observe;

use std::collections::BTreeSet;

use galera_rca_model::cluster::ClusterModel;
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
use locate::{FaultKind, NetworkFault, Place};
use observe::{Observations, changed_address, group_connections, items, link_of, neighbor, network_of, pings};

use super::member::Member;
use crate::{CheckFinding, CitedFileLine, NodeConfig};

/// A host whose SSH port has not answered `collect`, or has refused it.
#[derive(Clone, Debug)]
pub struct UnreachedHost {
    pub name: String,
    pub is_refused: bool,
    /// The line of the collection that says so.
    pub line: CitedFileLine,
}

/// Adds the fault that the paths between the hosts show to `findings`, and removes those that it replaces. If a firewall
/// rule of a host explains a silent path, that rule remains the cause.
pub fn add_network_fault(
    findings: &mut Vec<CheckFinding>,
    nodes: &[NodeConfig],
    unreached: &[UnreachedHost],
    model: &ClusterModel<'_>,
) {
    let members = Member::all(nodes, &[], model);
    let observations = Observations::new(&members, unreached, model);
    let Some(fault) = observations.matrix.locate() else { return };
    if fault.kind >= FaultKind::Flapping && findings.iter().any(|own| own.condition() == Some("group-port-open")) {
        return;
    }

    let finding = describe(&fault, &observations, unreached);
    findings.retain(|earlier| !finding.supersedes(earlier));
    findings.push(finding);
}

fn check_id(kind: FaultKind) -> &'static str {
    match kind {
        FaultKind::Flapping => "network-link-flapping",
        FaultKind::NoCarrier => "network-link-down",
        FaultKind::AddressChanged => "network-address-changed",
        FaultKind::ConntrackFull => "network-conntrack-full",
        FaultKind::WrongName => "peer-name-resolves-wrongly",
        FaultKind::WrongPrefix => "network-prefix-wrong",
        FaultKind::WrongRoute => "network-route-wrong",
        FaultKind::StaticNeighbor => "network-neighbor-stale",
        FaultKind::DuplicateAddress => "network-address-duplicate",
        FaultKind::DeadIpv6 => "network-ipv6-dead",
        FaultKind::ReceivesNothing | FaultKind::SendsNothing => "network-one-way",
        FaultKind::Cut => "network-path-cut",
        FaultKind::LargePacketsLost => "network-mtu-too-large",
        FaultKind::Congested => "network-link-congested",
        FaultKind::PacketsLost => "network-packets-lost",
        FaultKind::PortFiltered => "network-port-filtered",
        FaultKind::HostSilent => "host-not-reachable",
        FaultKind::HostRefusesSsh => "host-refuses-connections",
    }
}

fn describe(fault: &NetworkFault, all: &Observations<'_, '_>, unreached: &[UnreachedHost]) -> CheckFinding {
    let name = |host: &usize| all.matrix.hosts[*host].name;
    let hosts = match &fault.place {
        Place::Hosts(hosts) | Place::Network(hosts) => Vec::from_iter(hosts.iter().copied()),
        Place::Link(first, second) => vec![*first, *second],
    };
    let mut names = Vec::from_iter(hosts.iter().map(name));
    names.sort_unstable();
    let list = format_name_list(&names);
    let place = if matches!(fault.place, Place::Hosts(_)) {
        format!("between {list} and its peers")
    } else {
        format!("between {list}")
    };
    let mut finding =
        CheckFinding::for_nodes(check_id(fault.kind), &names).with_text("place", place).with_text("hosts", list);

    let ends = fault.paths.iter().flat_map(|path| [all.matrix.paths[*path].from, all.matrix.paths[*path].to]);
    for host in ends.filter(|host| !hosts.contains(host) && all.matrix.hosts[*host].is_failing) {
        if !finding.keeps_out.contains(&NodeId::new(name(&host))) {
            finding.keeps_out.push(NodeId::new(name(&host)));
        }
    }

    // A wrong name needs its repair even if its path has not failed yet.
    let misnamed = all.matrix.paths.iter().filter(|path| path.is_misnamed && hosts.contains(&path.from));
    let right_entry = |peer: usize| {
        let peer = all.members.get(peer)?;
        Some(format!("{} for {}", peer.own_address?, peer.name()))
    };
    let entries = BTreeSet::from_iter(misnamed.filter_map(|path| right_entry(path.to)));
    finding = finding.with_text("entries", format_name_list(&Vec::from_iter(entries.iter().map(String::as_str))));

    // The repair is made on the node at fault, so its own path supplies the values.
    let own_path = fault.paths.iter().min_by_key(|path| !hosts.contains(&all.matrix.paths[**path].from));
    match (own_path, all.members.get(hosts[0])) {
        (Some(path), _) => with_path(finding, fault.kind, *path, all),
        (None, Some(member)) => with_host(finding, fault.kind, member),
        (None, None) => {
            finding
                .evidence
                .extend(unreached.iter().filter(|host| names.contains(&&*host.name)).map(|host| host.line.clone()));
            finding
        }
    }
}

/// Adds the line and the values of a fault that one host shows by itself.
fn with_host(finding: CheckFinding, kind: FaultKind, member: &Member<'_>) -> CheckFinding {
    match (kind, changed_address(member), link_of(member), items(&member.config.host.conntrack).next()) {
        (FaultKind::AddressChanged, Some((old, new)), ..) => {
            let finding = finding
                .with_line(&new.line)
                .with_text("address", old)
                .with_text("new_address", new.value.network.address);
            finding.with_value("interface", &new.value.interface, CaptureType::Node)
        }
        (FaultKind::ConntrackFull, .., Some(table)) => {
            finding.with_line(&table.line).with_text("limit", table.value.limit)
        }
        (_, _, Some(link), _) => {
            let finding = finding.with_line(&link.line).with_text("count", link.value.carrier_changes);
            finding.with_value("interface", &link.value.name, CaptureType::Node)
        }
        _ => finding,
    }
}

/// Adds the line and the values of the path with this index.
fn with_path(finding: CheckFinding, kind: FaultKind, index: usize, all: &Observations<'_, '_>) -> CheckFinding {
    let (path, address) = (&all.matrix.paths[index], all.addresses[index]);
    let (member, peer) = (&all.members[path.from], all.members.get(path.to));
    let facts = &member.config.host;
    let (small, full, entry) = (pings(facts, address, false), pings(facts, address, true), neighbor(facts, address));
    let stalled = group_connections(member, address).max_by_key(|connection| connection.value.backoff);

    let line = match kind {
        FaultKind::WrongName => facts.resolution(all.matrix.hosts[path.to].name).map(|own| &own.line),
        FaultKind::WrongPrefix => network_of(member).map(|own| &own.line),
        FaultKind::WrongRoute => {
            items(&facts.routes).find(|route| route.value.peer == address).map(|route| &route.line)
        }
        FaultKind::StaticNeighbor | FaultKind::DuplicateAddress => entry.map(|entry| &entry.line),
        FaultKind::LargePacketsLost => full.map(|pings| &pings.line).or(stalled.map(|connection| &connection.line)),
        FaultKind::PortFiltered => {
            items(&facts.peer_ports).find(|port| port.value.peer.address == address).map(|port| &port.line)
        }
        _ => small.map(|pings| &pings.line),
    };
    let direction = if kind == FaultKind::SendsNothing { "from" } else { "to" };
    let mut finding = line.into_iter().fold(finding, CheckFinding::with_line);
    finding = finding.with_text("observer", member.name());
    finding = finding.with_value("peer", all.matrix.hosts[path.to].name, CaptureType::Node);
    finding = finding.with_value("address", address, CaptureType::Address).with_text("direction", direction);
    finding = finding.with_text("port", member.ports()[0]);

    if let Some(own) = network_of(member) {
        let prefix =
            peer.and_then(network_of).map_or(own.value.network.prefix_len, |other| other.value.network.prefix_len);
        finding = finding
            .with_value("interface", &own.value.interface, CaptureType::Node)
            .with_text("network", own.value.network);
        finding = finding.with_text("own_address", own.value.network.address).with_text("prefix", prefix);
    }
    if let Some(pings) = small.map(|pings| &pings.value) {
        finding = finding
            .with_text("sent", pings.sent)
            .with_text("received", pings.received)
            .with_text("milliseconds", pings.milliseconds);
    }
    if let Some(mac_address) = entry.and_then(|entry| entry.value.mac_address.as_ref()) {
        finding = finding.with_text("mac_address", mac_address);
    }
    finding
}

//! Checks that a node can open a group connection to a member of the primary component.

use galera_rca_model::facts::LogFact;
use galera_rca_model::state::OperationalState;
use galera_rca_node::configuration::address::{DEFAULT_GROUP_PORT, HostAndPort, is_ipv6, is_loopback};
use galera_rca_rules::tables::config_check;
use galera_rca_text::node_id::NodeId;

use super::member::{Member, format_address, has_address, is_same_address, possible_donors, resolve};
use crate::CheckFinding;
use crate::repair::Change;

const CLUSTER_ADDRESS: &str = "wsrep_cluster_address";
const LISTEN_ADDRESS: &str = "gmcast.listen_addr";
const MULTICAST_ADDRESS: &str = "gmcast.mcast_addr";

pub(super) fn findings(member: &Member<'_>, members: &[Member<'_>]) -> Vec<CheckFinding> {
    let checks = [check_cluster_address, check_address_family, check_listen_address, check_multicast];
    checks.into_iter().filter_map(|check| check(member, members)).collect()
}

/// Reports a cluster address in which no entry leads to a member that the node could join.
fn check_cluster_address(member: &Member<'_>, members: &[Member<'_>]) -> Option<CheckFinding> {
    let (config, donors) = (member.config, possible_donors(member, members));
    let entries = &config.cluster.members;
    let (has_connected, has_no_entry_answered) = (has_connected_with(member, entries), has_no_entry_answered(member));
    if (member.is_serving && !has_no_entry_answered)
        || donors.is_empty()
        || entries.is_empty()
        || !config.cluster.invalid.is_empty()
    {
        return None;
    }
    // A member that was not collected may have any address.
    let size =
        donors.iter().filter(|donor| donor.is_serving).filter_map(|donor| donor.history?.live.status()?.cluster_size);
    let is_in_view = |known: &&Member<'_>| {
        let is_joining = known.history.is_some_and(|node| node.present_state() == Some(OperationalState::Joining));
        let process = known.log.and_then(|log| log.last_process());
        known.is_serving || (is_joining && process.is_some_and(|last| !last.availability.awaits_first_primary))
    };
    let are_all_known =
        size.max().map_or(entries.len() <= members.len(), |size| size <= members.iter().filter(is_in_view).count());
    let mut finding =
        member.finding("cluster-address-reaches-nobody").with_settings(config.server.get(CLUSTER_ADDRESS));
    for entry in entries {
        for address in resolve(config, &entry.host)? {
            // An entry without a port has the node's own group port.
            let ports = entry.port.map_or([member.ports()[0], DEFAULT_GROUP_PORT], |port| [port; 2]);
            let is_own = !config.is_single_host_cluster() && is_loopback(address);
            let may_lead_to = |donor: &&Member<'_>| {
                let is_advertised = donor.config.address().is_some_and(|own| is_same_address(&own.host, address));
                match has_address(donor.config, address) {
                    Some(true) => ports.contains(&donor.ports()[0]),
                    Some(false) => is_advertised || donor.address_for_peers() == Some(address),
                    None => true,
                }
            };
            if !is_own && (!are_all_known || donors.iter().any(may_lead_to)) {
                return None;
            }
        }
        if let Some(resolution) = config.host.resolution(&entry.host) {
            finding = finding.with_line(&resolution.line);
            let donor = donors.iter().find(|donor| donor.name() == entry.host);
            if let Some((right, wrong)) =
                donor.and_then(|donor| donor.address_for_peers()).zip(resolution.value.addresses.first())
                && right != wrong
            {
                let text = format!("Its DNS or /etc/hosts resolves {} to {wrong} instead of {right}.", entry.host);
                finding = finding.with_text("resolution", text);
            }
        }
    }
    if has_connected && !has_no_entry_answered {
        return None;
    }
    if let Some(line) = cluster_address_of(members) {
        finding.change = Change::set_option(config, CLUSTER_ADDRESS, &line);
    }
    Some(finding.with_text("members", Vec::from_iter(donors.iter().map(|donor| donor.name())).join(" or ")))
}

/// Returns the option that lists all `members`, or `None` if an address is unknown.
fn cluster_address_of(members: &[Member<'_>]) -> Option<String> {
    let mut entries = Vec::new();
    for member in members {
        let port = Some(member.ports()[0]).filter(|port| *port != DEFAULT_GROUP_PORT);
        entries.push(format_address(member.address_for_peers()?, port));
    }
    entries.sort();
    Some(format!("{CLUSTER_ADDRESS} = gcomm://{}", entries.join(",")))
}

/// Gives the findings that have only an example of a cluster address the addresses of the `members`.
pub(super) fn replace_example_addresses(findings: &mut [CheckFinding], members: &[Member<'_>]) {
    let are_all_known =
        members.len() > 1 && members.iter().all(|member| member.config.cluster.members.len() <= members.len());
    let Some(line) = cluster_address_of(members).filter(|_| are_all_known) else { return };
    for finding in findings.iter_mut().filter(|finding| finding.fix.is_empty() && finding.change.is_none()) {
        if config_check(finding.check_id).is_some_and(|check| check.fix.starts_with(CLUSTER_ADDRESS)) {
            finding.fix = vec![line.clone()];
        }
    }
}

/// Returns whether the latest start reached a primary component with these entries, for example through a load balancer.
fn has_connected_with(member: &Member<'_>, entries: &[HostAndPort]) -> bool {
    let Some(log) = member.log else { return false };
    let dialed = log.facts.get(LogFact::ClusterAddress).unwrap_or_default().split(',');
    let dialed = Vec::from_iter(dialed.filter_map(|entry| HostAndPort::parse(entry.trim_end_matches(':'))));
    dialed == entries && log.last_process().is_some_and(|process| process.connected.is_some())
}

/// Returns whether the server has dialed every entry of its cluster address, and has never found a peer at one of them. It
/// can still have joined, because another starting node has dialed it.
fn has_no_entry_answered(member: &Member<'_>) -> bool {
    let Some(identity) = member.log.map(|log| &log.identity) else { return false };
    let is_unanswered = |address: &&str| {
        identity.target_hosts.facts_for(address).next().is_some() && identity.peers.facts_for(address).next().is_none()
    };
    let resolves_to = |entry: &HostAndPort, is_wanted: &dyn Fn(&&str) -> bool| {
        resolve(member.config, &entry.host).is_some_and(|found| found.iter().any(is_wanted))
    };
    // The server does not keep dialing itself.
    let is_own = |address: &&str| has_address(member.config, address) == Some(true);
    let entries = &member.config.cluster.members;
    entries.iter().any(|entry| resolves_to(entry, &is_unanswered))
        && entries.iter().all(|entry| resolves_to(entry, &is_unanswered) || resolves_to(entry, &is_own))
}

/// Reports a node that its peers dial on IPv6, while it has the default listener, which is one of IPv4.
fn check_address_family(member: &Member<'_>, members: &[Member<'_>]) -> Option<CheckFinding> {
    let config = member.config;
    let dialed =
        config.cluster.members.iter().map(|entry| resolve(config, &entry.host)).collect::<Option<Vec<_>>>()?.concat();
    let listens_on_ipv4 = config.provider.get(LISTEN_ADDRESS).is_none_or(|value| value.contains("0.0.0.0"));
    let logged = member.log.and_then(|log| log.facts.get(LogFact::ListenAddress));
    let runs_on_ipv4 = member.is_serving && logged.is_some_and(|address| address.contains("0.0.0.0"));
    if dialed.is_empty() || !dialed.iter().all(|address| is_ipv6(address)) || !(listens_on_ipv4 || runs_on_ipv4) {
        return None;
    }
    let scheme = if config.has_tls() { "ssl" } else { "tcp" };
    let right = format!("{scheme}://[::]:{}", member.ports()[0]);
    let change = if listens_on_ipv4 {
        Change::set_provider_option(config, LISTEN_ADDRESS, Some(&right))
    } else {
        Some(Change::LoadOptions)
    };
    let finding = member.finding("listen-address-family").with_settings(config.server.get(CLUSTER_ADDRESS));
    Some(CheckFinding { change, keeps_out: joiners_of_only_member(member, members), ..finding })
}

/// Reports a listen address that the host does not have, or a name that stands for a loopback address.
fn check_listen_address(member: &Member<'_>, _: &[Member<'_>]) -> Option<CheckFinding> {
    let config = member.config;
    let value = config.provider.get(LISTEN_ADDRESS).filter(|_| !member.is_serving)?;
    let host = HostAndPort::parse(value)?.host;
    let address = *resolve(config, &host)?.first()?;
    // The check of the option files reports a literal loopback address.
    if matches!(address, "0.0.0.0" | "::") || is_loopback(&host) {
        return None;
    }
    let check_id = match is_loopback(address) {
        true if member.own_address.is_some() => "listen-name-is-loopback",
        false if !has_address(config, address)? => "listen-address-not-local",
        _ => return None,
    };
    let right = member.own_address.map(|own| value.replace(&host, own));
    let change = right.and_then(|right| Change::set_provider_option(config, LISTEN_ADDRESS, Some(&right)));
    let finding = member.finding(check_id).with_settings(config.provider_options_setting());
    Some(CheckFinding { change, ..finding.with_text("address", address) })
}

/// Reports multicast, unless a node has joined with it. With Galera 26.4.23 none did, even if the packets arrived.
fn check_multicast(member: &Member<'_>, members: &[Member<'_>]) -> Option<CheckFinding> {
    let uses_it =
        |member: &Member<'_>| member.config.provider.get(MULTICAST_ADDRESS).is_some_and(|value| !value.is_empty());
    let has_worked = members.iter().any(|other| uses_it(other) && other.has_joined())
        || members.iter().filter(|other| uses_it(other) && other.is_serving).count() > 1;
    if !uses_it(member) || has_worked || members.len() < 2 {
        return None;
    }
    let change = Change::set_provider_option(member.config, MULTICAST_ADDRESS, None);
    let finding = member.finding("multicast-enabled").with_settings(member.config.provider_options_setting());
    Some(CheckFinding { change, keeps_out: joiners_of_only_member(member, members), ..finding })
}

/// Returns the nodes out of service if `member` is the only one that they could join, or if none is in service.
fn joiners_of_only_member(member: &Member<'_>, members: &[Member<'_>]) -> Vec<NodeId> {
    if member.peers(members).any(|peer| peer.is_serving) {
        return Vec::new();
    }
    member.peers(members).map(|peer| peer.config.id()).collect()
}

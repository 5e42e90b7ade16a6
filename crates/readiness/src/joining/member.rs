//! Combines the option files, the host facts, the log and the state of one node.

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::MemberState;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::identity::address_source;
use galera_rca_model::identity::id::{is_same_id, looks_like_ip_address};
use galera_rca_model::log::Log;
use galera_rca_node::configuration::address::{is_ipv6, is_loopback};
use galera_rca_node::sst_account::SstAccount;
use galera_rca_node::state_file::NIL_STATE_UUID;

use crate::configuration::listening_ports;
use crate::{CheckFinding, NodeConfig};

/// A node whose option files were read on its host.
pub(super) struct Member<'a> {
    pub config: &'a NodeConfig,
    pub history: Option<&'a NodeHistory<'a>>,
    pub log: Option<&'a Log>,
    pub sst_account: Option<&'a SstAccount>,
    /// It is in service, is not about to be restarted, and is not in a cluster that was bootstrapped by mistake.
    pub is_serving: bool,
    /// It has no position from which an IST could continue.
    pub needs_sst: bool,
    /// The address from which a peer saw its latest server process connect.
    pub seen_at: Option<&'a str>,
    /// The address of its host that its peers can reach, if only one qualifies.
    pub own_address: Option<&'a str>,
}

impl<'a> Member<'a> {
    /// Returns the members. Those out of service come first, because their obstacles explain the failures in the logs.
    pub(super) fn all(
        nodes: &'a [NodeConfig],
        accounts: &'a [(&str, SstAccount)],
        model: &'a ClusterModel<'_>,
    ) -> Vec<Self> {
        let mut members = Vec::new();
        for config in nodes.iter().filter(|node| node.is_local || node.is_collected()) {
            let history = model.nodes().find(|node| node.name == config.name);
            // A container of Kolla has the network of its host, and no options in its command.
            if history.and_then(|node| node.live.container).is_some_and(|container| !container.is_of_kolla()) {
                continue;
            }
            let log = history.and_then(|node| model.log_of(node));
            let mut saved = model.saved_positions().iter().filter(|saved| saved.node == config.name).peekable();
            let lacks_state_file =
                history.and_then(|node| node.live.collection).is_some_and(|found| found.lacks_state_file);
            let has_no_position =
                (lacks_state_file || saved.peek().is_some()) && saved.all(|saved| &*saved.gtid.uuid == NIL_STATE_UUID);
            let mut member = Self {
                config,
                history,
                log,
                sst_account: accounts.iter().find(|(name, _)| *name == config.name).map(|(_, account)| account),
                is_serving: !config.is_restarting && history.is_some_and(|node| model.has_joined_cluster(node)),
                needs_sst: has_no_position || history.is_some_and(|node| model.is_bootstrapped_by_mistake(node)),
                seen_at: log.and_then(|log| address_seen_by_peers(log, model)),
                own_address: None,
            };
            member.own_address = member.find_own_address(nodes);
            members.push(member);
        }
        assign_remaining_address(&mut members);
        members.sort_by_key(|member| member.is_serving);
        members
    }

    fn find_own_address(&self, nodes: &[NodeConfig]) -> Option<&'a str> {
        if let Some(seen) = self.seen_at.filter(|seen| has_address(self.config, seen) != Some(false)) {
            return Some(seen);
        }
        let is_unique =
            |address: &&str| nodes.iter().filter(|node| has_address(node, address) == Some(true)).count() == 1;
        let unique = Vec::from_iter(self.global_addresses().filter(is_unique));
        let mut dialed = Vec::new();
        for node in nodes {
            dialed.extend(node.cluster.members.iter().filter_map(|entry| resolve(node, &entry.host)).flatten());
        }
        let listed = Vec::from_iter(unique.iter().filter(|address| dialed.contains(*address)));
        match (&listed[..], &unique[..]) {
            (&[&only], _) | ([], &[only]) => Some(only),
            _ => None,
        }
    }

    pub(super) fn name(&self) -> &'a str {
        &self.config.name
    }

    pub(super) fn finding(&self, check_id: &'static str) -> CheckFinding {
        CheckFinding::new(check_id, self.name())
    }

    /// Iterates over the other members.
    pub(super) fn peers<'m>(&'m self, members: &'m [Self]) -> impl Iterator<Item = &'m Self> + Clone {
        members.iter().filter(|other| other.name() != self.name())
    }

    /// Iterates over the addresses of the host, other than loopback and link-local ones.
    pub(super) fn global_addresses(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let items = self.config.host.addresses.iter().flat_map(|list| &list.items);
        items.filter(|item| item.value.is_global).map(|item| item.value.address.as_str())
    }

    /// Returns the address that the packets of the node have when they reach a peer.
    pub(super) fn address_for_peers(&self) -> Option<&'a str> {
        if self.is_behind_nat() { self.seen_at } else { self.own_address }
    }

    /// Returns whether its peers see it at an address that the host lacks. After a run that served and has ended, the
    /// host may have been renumbered instead.
    pub(super) fn is_behind_nat(&self) -> bool {
        let has_served = self.log.and_then(Log::last_process).is_some_and(|process| process.synced);
        let is_current = self.is_serving || !has_served || self.config.provider.get("ist.recv_bind").is_some();
        is_current && self.seen_at.is_some_and(|seen| has_address(self.config, seen) == Some(false))
    }

    /// Returns whether its latest server process received the state of a donor and became Synced.
    pub(super) fn has_joined(&self) -> bool {
        let Some(log) = self.log else { return false };
        let has_reached = |state| {
            log.last_process_events().any(|timed| matches!(&timed.event, Event::Shift { to, .. } if *to == state))
        };
        has_reached(MemberState::Joiner) && has_reached(MemberState::Synced)
    }

    /// Returns the address on which it has last listened for an IST.
    pub(super) fn last_transfer_address(&self) -> Option<&'a str> {
        Some(&self.log?.identity.addresses.facts_for(address_source::IST).next_back()?.value)
    }

    /// Returns its ports for group communication, IST and SST.
    pub(super) fn ports(&self) -> [u16; 3] {
        listening_ports(self.config).last_chunk().copied().unwrap_or_default()
    }
}

/// Returns the members that a node out of service could join: those in service, or all peers if none is.
pub(super) fn possible_donors<'m, 'a>(joiner: &'m Member<'a>, members: &'m [Member<'a>]) -> Vec<&'m Member<'a>> {
    let has_primary_component = members.iter().any(|member| member.is_serving);
    joiner.peers(members).filter(|peer| peer.is_serving || !has_primary_component).collect()
}

/// Returns the addresses that `host` stands for on the host of `node`, or `None` if that is unknown.
pub(super) fn resolve<'a>(node: &'a NodeConfig, host: &'a str) -> Option<Vec<&'a str>> {
    match node.host.resolution(host) {
        Some(resolution) => Some(resolution.value.addresses.iter().map(String::as_str).collect()),
        None => (looks_like_ip_address(host) || is_loopback(host)).then(|| vec![host]),
    }
}

/// Returns whether an interface on the host of `node` has an address, or `None` if that is unknown.
pub(super) fn has_address(node: &NodeConfig, address: &str) -> Option<bool> {
    Some(node.host.addresses.as_ref()?.items.iter().any(|item| is_same_address(&item.value.address, address)))
}

/// Compares two addresses. One of IPv6 has several spellings.
pub(super) fn is_same_address(left: &str, right: &str) -> bool {
    let parse = |address: &str| address.split('%').next()?.parse::<core::net::IpAddr>().ok();
    left == right || (parse(left).is_some() && parse(left) == parse(right))
}

/// Formats an address and an optional port for an option file, where one of IPv6 needs brackets.
pub(super) fn format_address(address: &str, port: Option<u16>) -> String {
    let host = if is_ipv6(address) { format!("[{address}]") } else { address.to_owned() };
    port.map_or_else(|| host.clone(), |port| format!("{host}:{port}"))
}

fn address_seen_by_peers<'a>(log: &Log, model: &ClusterModel<'a>) -> Option<&'a str> {
    // A server logs its id in two forms, and the latest start of a restart loop may not have connected yet.
    const RECENT_IDS: usize = 4;
    let ids = Vec::from_iter(log.identity.own_ids());
    let peers = || model.logs().iter().filter(|other| other.name() != log.name());
    ids.iter().rev().take(RECENT_IDS).find_map(|id| {
        let mut sightings = peers().flat_map(|peer| peer.identity.peers.iter());
        let (host, _) = sightings.find(|(host, fact)| !is_loopback(host) && is_same_id(&fact.value, &id.value))?;
        Some(host.trim_start_matches("::ffff:"))
    })
}

/// Gives the only member whose addresses are unknown the only entry of its cluster address that no other member has.
fn assign_remaining_address(members: &mut [Member<'_>]) {
    let taken = Vec::from_iter(members.iter().filter_map(|member| member.own_address));
    let count = members.len();
    let is_unknown = |member: &&mut Member<'_>| member.own_address.is_none() && member.config.host.addresses.is_none();
    let Some(member) = members.iter_mut().find(is_unknown).filter(|_| taken.len() + 1 == count) else { return };
    let entries = &member.config.cluster.members;
    if let [only] = Vec::from_iter(entries.iter().filter(|entry| !taken.contains(&entry.host.as_str())))[..] {
        member.own_address = (entries.len() == count && looks_like_ip_address(&only.host)).then_some(&only.host);
    }
}

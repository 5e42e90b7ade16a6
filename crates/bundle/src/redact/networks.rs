//! Records which networks of a host's interfaces and firewall rules contain each address, because pseudonyms hide that.

use std::collections::BTreeSet;

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::host_facts::{ADDRESS_NETWORKS, HostFacts, format_fact};
use galera_rca_node::ip::{Address, Network};

use super::Redactor;

/// Limits the addresses that are described. A log can name any number of clients, which no check asks about.
const MAX_ADDRESSES: usize = 500;

/// Limits the addresses that are taken from the host facts, so that a long firewall list leaves room for those of the
/// logs.
const MAX_ADDRESSES_OF_FACTS: usize = MAX_ADDRESSES / 2;

impl Redactor {
    /// Returns the lines of [`ADDRESS_NETWORKS`] for the original text of host facts. There are none if the host
    /// has neither networks nor firewall rules, or if the text has been redacted before.
    pub(super) fn describe_networks(&self, text: &str) -> String {
        let mentioned = find_networks(text);
        let networks = BTreeSet::from_iter(mentioned.iter().copied().filter(|network| !network.is_single_address()));
        let is_redacted = mentioned.iter().any(|network| network.address.is_pseudonym());
        if is_redacted || (networks.is_empty() && !HostFacts::parse("", text).has_firewall_lines()) {
            return String::new();
        }

        // Everything is sorted by pseudonym, so that the order reveals nothing about the real addresses.
        let mut rows = Vec::new();
        for (pseudonym, address) in self.select_addresses(&mentioned) {
            let containing = self.redact_containing_networks(&networks, address);
            let names = Vec::from_iter(containing.iter().map(Network::to_string));
            rows.push(vec![pseudonym.to_string(), names.len().to_string(), names.join(" ")]);
        }
        format_fact(ADDRESS_NETWORKS, &rows)
    }

    /// Returns the addresses to describe as `(pseudonym, address)`. Those of the hosts take precedence, then those that
    /// are `mentioned` in the host facts, and then all others that have been learned.
    fn select_addresses(&self, mentioned: &[Network]) -> BTreeSet<(Address, Address)> {
        let host_addresses = self.host_addresses.iter().copied().map(Address::Literal);
        let mentioned_addresses = mentioned.iter().map(|network| network.address).take(MAX_ADDRESSES_OF_FACTS);
        let learned_addresses = self.map.addresses().map(Address::Literal);

        let mut selected = BTreeSet::new();
        for address in host_addresses.chain(mentioned_addresses).chain(learned_addresses) {
            let Some(pseudonym) = self.redact_address(address) else { continue };
            // A map of version 0.6.0 has pseudonyms with the wrong family, for which no rule must be tested.
            if pseudonym.is_pseudonym() && pseudonym.is_ipv6() == address.is_ipv6() {
                selected.insert((pseudonym, address));
            }
            if selected.len() == MAX_ADDRESSES {
                break;
            }
        }
        selected
    }

    /// Returns the pseudonyms of the `networks` that contain `address`.
    fn redact_containing_networks(&self, networks: &BTreeSet<Network>, address: Address) -> BTreeSet<Network> {
        let mut containing = BTreeSet::new();
        for network in networks.iter().filter(|network| network.contains(address) == Some(true)) {
            if let Some(pseudonym) = self.redact_address(network.address) {
                containing.insert(Network { address: pseudonym, ..*network });
            }
        }
        containing
    }

    /// Returns the pseudonym of a learned address, or `None` if an earlier map has given it that of another kind of name.
    pub(super) fn redact_address(&self, address: Address) -> Option<Address> {
        Address::parse(&self.redact_name(NameKind::Address, &address.to_string()))
    }
}

/// Returns the networks and single addresses in `text`, in their order.
fn find_networks(text: &str) -> Vec<Network> {
    let is_separator = |character: char| !character.is_ascii_alphanumeric() && !"-.:/".contains(character);
    text.split(is_separator).filter_map(Network::parse).collect()
}

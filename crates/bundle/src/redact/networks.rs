//! Records which networks of a host's interfaces and firewall rules contain each address, because pseudonyms hide that.

use std::collections::BTreeSet;

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::host_facts::{ADDRESS_NETWORKS, HostFacts, format_fact};
use galera_rca_node::ip::{Address, Network};

use super::Redactor;

/// Limits the addresses that are described. A log can name any number of clients, which no check asks about.
const MAX_ADDRESSES: usize = 500;

impl Redactor {
    /// Returns the lines of [`ADDRESS_NETWORKS`] for the original text of host facts. There are none if the host
    /// has neither networks nor firewall rules, or if the text has been redacted before.
    pub(super) fn describe_networks(&self, text: &str) -> String {
        let words = text.split(|character: char| !character.is_ascii_alphanumeric() && !"-.:/".contains(character));
        let named = Vec::from_iter(words.filter_map(Network::parse));
        let networks = BTreeSet::from_iter(named.iter().filter(|network| !network.is_single_address()));
        let is_redacted = named.iter().any(|network| network.address.is_pseudonym());
        if is_redacted || (networks.is_empty() && !HostFacts::parse("", text).has_firewall_lines()) {
            return String::new();
        }
        let of_hosts = self.host_addresses.iter().copied().map(Address::Literal);
        let in_rules = named.iter().map(|network| network.address).take(MAX_ADDRESSES / 2);
        let mut described = BTreeSet::new();
        for address in of_hosts.chain(in_rules).chain(self.map.addresses().map(Address::Literal)) {
            // A map of version 0.6.0 has pseudonyms with the wrong family, for which no rule must be tested.
            let pseudonym =
                self.redact_address(address).filter(|own| own.is_pseudonym() && own.is_ipv6() == address.is_ipv6());
            described.extend(pseudonym.map(|pseudonym| (pseudonym, address)));
            if described.len() == MAX_ADDRESSES {
                break;
            }
        }
        // Everything is sorted by pseudonym, so that the order reveals nothing about the real addresses.
        let mut rows = Vec::new();
        for (pseudonym, address) in described {
            let mut containing = BTreeSet::new();
            for network in networks.iter().filter(|network| network.contains(address) == Some(true)) {
                containing.extend(self.redact_address(network.address).map(|address| Network { address, ..**network }));
            }
            let list = Vec::from_iter(containing.iter().map(Network::to_string));
            rows.push(vec![pseudonym.to_string(), list.len().to_string(), list.join(" ")]);
        }
        format_fact(ADDRESS_NETWORKS, &rows)
    }

    /// Returns the pseudonym of a learned address, or `None` if an earlier map has given it that of another kind of name.
    pub(super) fn redact_address(&self, address: Address) -> Option<Address> {
        Address::parse(&self.redact_name(NameKind::Address, &address.to_string()))
    }
}

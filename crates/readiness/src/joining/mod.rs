//! Checks what the host of each node and its peers contribute to a start, a connection and a state transfer.
//!
//! The server stops at the first condition that fails, so its log shows one at a time. These checks decide all of them
//! beforehand. A fact that is missing never causes a finding. Containers are skipped, because their platform assigns
//! their addresses, users and packet filters.

mod addresses;
mod boot;
mod client_port;
mod donor;
mod failed_operation;
mod firewall;
mod group;
mod host;
mod keys;
mod member;
mod network;
mod packages;
mod plain_rules;
mod resources;
mod storage;
mod transfer;

pub use boot::obstacles_at_boot;
pub use client_port::{is_client_port_closed, is_server_listening, lacks_client_listener};
pub use failed_operation::{
    DEBIAN_START_SCRIPT, add_causes_of_errors, add_error_subjects, add_start_subjects, add_unit_subjects,
    failed_calls_in, has_broken_option_link,
};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_node::sst_account::SstAccount;
pub use host::ignored_option_file;
use member::Member;
pub use network::{UnreachedHost, add_network_fault};
pub use packages::replaced_option_file;
pub use resources::unproven_resources;
pub use storage::has_lost_its_data;

use crate::{CheckFinding, NodeConfig};

/// Adds the obstacles on the hosts of `nodes` to the `findings` about their option files, and replaces those for which
/// the hosts show the node at fault or the right value. `accounts` are keyed by node name.
pub fn add_findings(
    findings: &mut Vec<CheckFinding>,
    nodes: &[NodeConfig],
    accounts: &[(&str, SstAccount)],
    model: &ClusterModel<'_>,
) {
    let members = Member::all(nodes, accounts, model);
    for member in &members {
        let (mut own, of_storage) = (host::findings(member), Vec::from_iter(storage::findings(member)));
        own.retain(|earlier| !of_storage.iter().any(|finding| finding.supersedes(earlier)));
        own.extend(of_storage);
        own.extend(packages::findings(member));
        if member.config.is_galera_enabled() {
            own.extend(addresses::findings(member, &members, model));
            own.extend(group::findings(member, &members));
            own.extend(keys::findings(member, &members, model));
        }
        findings.retain(|earlier| !own.iter().any(|finding| finding.supersedes(earlier)));
        findings.extend(own);
    }
    group::replace_example_addresses(findings, &members);
    for member in &members {
        findings.extend(firewall::findings(member, &members));
        findings.extend(client_port::finding(member.config, nodes));
        findings.extend(transfer::findings(member, &members));
        findings.extend(donor::check_donor_list(member, &members, model));
    }
}

/// Names what the checks could not decide for `nodes`, in phrases such as `the unit of db2`. Names are not escaped.
pub fn unchecked_facts(nodes: &[NodeConfig]) -> Vec<String> {
    let mut phrases = Vec::new();
    let mut add = |fact: &str, is_checked: fn(&NodeConfig) -> bool| {
        let names = Vec::from_iter(nodes.iter().filter(|node| !is_checked(node)).map(|node| node.name.as_str()));
        match names.len() {
            0 => {}
            count if count == nodes.len() => phrases.push(fact.to_owned()),
            _ => phrases.push(format!("{fact} of {}", names.join(" and "))),
        }
    };
    add("some included files", |node| node.configuration.not_provided.is_empty());
    add("the data directory", |node| node.host.data_entries.is_some());
    add("the unit", |node| node.host.unit_arguments.is_some());
    add("the addresses", |node| node.host.addresses.is_some());
    add("the SST programs", |node| node.host.programs.is_some());
    if nodes.len() > 1 {
        add("the firewall", |node| !node.host.firewalls.is_empty());
        add("complex firewall rules", |node| node.host.firewalls.is_empty() || plain_rules::has_no_rules(&node.host));
    } else {
        add("the other nodes, the firewall", |_| false);
    }
    add("the SST login", |node| node.server.get("wsrep_sst_auth").is_none());
    add("the network between the hosts", |node| node.host.pings.is_some());
    phrases
}

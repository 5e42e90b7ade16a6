//! Checks what the host of each node and its peers contribute to a start, a connection and a state transfer.
//!
//! The server stops at the first condition that fails, so its log shows one at a time. These checks decide all of them
//! beforehand. A fact that is missing never causes a finding. Containers are skipped, because their platform assigns
//! their addresses, users and packet filters.

mod addresses;
mod firewall;
mod group;
mod host;
mod member;
mod plain_rules;
mod transfer;

use galera_rca_model::cluster::ClusterModel;
use galera_rca_node::catalog::Catalog;
pub use host::ignored_option_file;
use member::Member;

use crate::{CheckFinding, NodeConfig};

/// Adds the obstacles on the hosts of `nodes` to the `findings` about their option files, and replaces those for which
/// the hosts show the node at fault or the right value. `catalogs` are keyed by node name.
pub fn add_findings(
    findings: &mut Vec<CheckFinding>,
    nodes: &[NodeConfig],
    catalogs: &[(&str, &Catalog)],
    model: &ClusterModel<'_>,
) {
    let members = Member::all(nodes, catalogs, model);
    for member in &members {
        let mut own = host::findings(member);
        if member.config.is_galera_enabled() {
            own.extend(addresses::findings(member, &members));
            own.extend(group::findings(member, &members));
        }
        findings.retain(|earlier| !own.iter().any(|finding| finding.supersedes(earlier)));
        findings.extend(own);
    }
    for member in &members {
        findings.extend(firewall::findings(member, &members));
        findings.extend(transfer::findings(member, &members));
    }
}

/// Returns whether every node is known to have no firewall rules.
pub(crate) fn have_no_firewall(nodes: &[NodeConfig]) -> bool {
    nodes.len() > 1 && nodes.iter().all(|node| plain_rules::has_no_rules(&node.host))
}

/// Names what the checks could not decide for `node`, in phrases such as `the firewall`.
pub fn unchecked_facts(node: &NodeConfig) -> Vec<&'static str> {
    let host = &node.host;
    let facts = [
        (node.configuration.not_provided.is_empty(), "some included files"),
        (host.data_entries.is_some(), "the data directory"),
        (host.unit_arguments.is_some(), "the unit"),
        (host.addresses.is_some(), "the addresses"),
        (host.programs.is_some(), "the SST programs"),
        (plain_rules::has_no_rules(host), "firewall rules other than plain ones"),
        (node.server.get("wsrep_sst_auth").is_none(), "the SST password"),
        (false, "the network between the hosts"),
    ];
    facts.into_iter().filter(|(is_checked, _)| !is_checked).map(|(_, phrase)| phrase).collect()
}

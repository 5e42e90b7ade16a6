//! Checks that `wsrep_sst_donor` lets the cluster select a donor for a joiner.

use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::identity::id::looks_like_ip_address;

use super::member::Member;
use crate::CheckFinding;
use crate::repair::Change;

/// Reports a node that needs an SST from a running cluster, and accepts only itself or no known node as the donor.
///
/// The setting does not stop a bootstrap, or an IST, for which the provider falls back to any member.
pub(super) fn check_donor_list(
    joiner: &Member<'_>,
    members: &[Member<'_>],
    model: &ClusterModel<'_>,
) -> Option<CheckFinding> {
    let config = joiner.config;
    let setting = config.server.get("wsrep_sst_donor")?;
    let awaits_sst = joiner.needs_sst && !joiner.is_serving && joiner.peers(members).any(|peer| peer.is_serving);
    if !(awaits_sst && config.is_galera_enabled() && config.has_all_options()) {
        return None;
    }
    let mut names = Vec::from_iter(model.nodes().map(|node| node.name).filter(|name| *name != joiner.name()));
    names.extend(joiner.peers(members).filter_map(|peer| peer.config.server.value("wsrep_node_name")));
    // The provider compares only the beginning of each name, so `db1` can also select `db10`. A trailing comma adds an
    // empty entry, which stands for any member.
    let entries = || setting.value.split(',');
    if entries().any(|entry| looks_like_ip_address(entry) || names.iter().any(|name| name.starts_with(entry.trim()))) {
        return None;
    }
    let check_id = if entries().all(|entry| Some(entry) == config.server.value("wsrep_node_name")) {
        "sst-donor-is-joiner"
    } else if members.len() >= config.cluster.members.len().max(model.nodes().count()) {
        "sst-donor-unknown"
    } else {
        return None;
    };
    let change = Change::set_option(config, "wsrep_sst_donor", &format!("wsrep_sst_donor = \"{},\"", setting.value));
    let finding = joiner.finding(check_id).with_settings([setting]).with_text("value", &setting.value);
    Some(CheckFinding { change, ..finding })
}

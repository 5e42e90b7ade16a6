//! Checks that `wsrep_sst_donor` lets the cluster select a donor for a joiner.

use galera_rca_model::cluster::ClusterModel;

use super::member::Member;
use crate::CheckFinding;
use crate::repair::Change;

/// Reports a node that needs an SST from a running cluster and accepts only itself as the donor.
///
/// The setting does not stop a bootstrap, or an IST, for which the provider falls back to any member.
pub(super) fn check_own_donor(
    joiner: &Member<'_>,
    members: &[Member<'_>],
    model: &ClusterModel<'_>,
) -> Option<CheckFinding> {
    let config = joiner.config;
    let setting = config.server.get("wsrep_sst_donor")?;
    let name = config.server.value("wsrep_node_name").filter(|name| !name.is_empty())?;
    // A trailing comma adds an empty entry, which stands for any member.
    let names_only_itself = setting.value.split(',').all(|entry| entry == name);
    let awaits_sst = joiner.needs_sst && !joiner.is_serving && joiner.peers(members).any(|peer| peer.is_serving);
    if !(names_only_itself && awaits_sst && config.is_galera_enabled() && config.has_all_options()) {
        return None;
    }
    // The provider compares only the beginning of each name, so `db1` can also select `db10`.
    let mut configured_names = joiner.peers(members).filter_map(|peer| peer.config.server.value("wsrep_node_name"));
    if configured_names.any(|other| other.starts_with(name))
        || model.nodes().any(|node| node.name != joiner.name() && node.name.starts_with(name))
    {
        return None;
    }
    let change = Change::set_option(config, "wsrep_sst_donor", &format!("wsrep_sst_donor = \"{name},\""));
    Some(CheckFinding { change, ..joiner.finding("sst-donor-is-joiner").with_settings([setting]) })
}

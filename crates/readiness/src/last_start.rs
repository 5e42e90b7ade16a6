//! Compares the option files of a node with the values that its last start has logged.

use std::path::Path;

use galera_rca_model::facts::LogFact;
use galera_rca_model::identity::address_source;
use galera_rca_model::log::Log;
use galera_rca_node::configuration::address::HostAndPort;
use galera_rca_rules::tables::LoggedOption;

use crate::NodeConfig;
use crate::configuration::sst::sst_method;
use crate::node_config::collected_path;

/// Returns the options that have been changed since the last start in `log`.
pub(crate) fn changed_options(node: &NodeConfig, log: &Log) -> Vec<LoggedOption> {
    let has_changed = |option: &LoggedOption| match option {
        LoggedOption::NodeAddress => has_new_node_address(node, log),
        LoggedOption::ClusterAddress => has_new_cluster_address(node, log),
        LoggedOption::ClusterName => {
            let names = log.facts.get(LogFact::ClusterName).zip(node.server.value(option.name()));
            names.is_some_and(|(old, new)| old != new)
        }
        LoggedOption::SstMethod => has_new_sst_method(node, log),
        LoggedOption::Multicast => {
            log.facts.get(LogFact::MulticastAddress).is_some() && node.provider.get(option.name()).is_none()
        }
    };
    LoggedOption::ALL.into_iter().filter(has_changed).collect()
}

/// Returns whether an option file or one of their directories has changed since the last run in `log` began. Returns `None`
/// if the evidence lacks one of these times.
pub(crate) fn have_files_changed(node: &NodeConfig, log: &Log) -> Option<bool> {
    let started = log.processes.last()?.started?.time?;

    let mut has_changed = false;
    for file in &node.configuration.files {
        let changes = node.host.changes(Path::new(collected_path(&file.path).unwrap_or(&file.path))).ok()?;
        // A log without a time zone has the local time of its host.
        has_changed |= match started.offset {
            Some(_) => changes.last_change.naive_utc() > started.utc_or_local(),
            None => changes.last_change.naive_local() > started.time,
        };
    }
    Some(has_changed)
}

fn host(address: &str) -> Option<String> {
    HostAndPort::parse(address.trim_end_matches(':')).map(|parsed| parsed.host)
}

fn has_new_node_address(node: &NodeConfig, log: &Log) -> bool {
    // Without `ist.recv_addr`, the IST receiver logs the address of the node.
    let for_ist = log.identity.addresses.facts_for(address_source::IST).next_back();
    let for_ist = for_ist.filter(|_| node.provider.get("ist.recv_addr").is_none()).map(|fact| fact.value.as_str());
    let Some(old) = log.facts.get(LogFact::NodeAddress).or(for_ist) else { return false };
    node.server.value("wsrep_node_address").is_some_and(|new| host(new) != host(old))
        || node.provider.get("ist.recv_bind").is_some_and(|new| Some(new) != log.facts.get(LogFact::IstBindAddress))
}

fn has_new_cluster_address(node: &NodeConfig, log: &Log) -> bool {
    let members = &node.cluster.members;
    let Some(old) = log.facts.get(LogFact::ClusterAddress) else {
        return !members.is_empty() && log.identity.own_ids().next().is_none();
    };
    // One entry that remains may be the node itself. With more, the list has only grown.
    let is_kept = |new: &&HostAndPort| old.split(',').filter_map(host).any(|old| old == new.host);
    members.iter().filter(is_kept).count() < members.len().min(2)
}

fn has_new_sst_method(node: &NodeConfig, log: &Log) -> bool {
    // A donor logs the method that its joiner has chosen.
    log.facts.get(LogFact::SstRole) == Some("joiner")
        && log.facts.get(LogFact::SstMethod).is_some_and(|old| old != sst_method(node).as_str())
}

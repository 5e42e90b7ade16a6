//! Applies the table of platform signs to a log.

use galera_rca_rules::tables::sign::{PlatformSign, platform_signs};

use crate::facts::LogFact;
use crate::log::Log;
use crate::platform::is_stateful_set_pod;

/// Iterates over the signs that the lines, paths, peers or cluster name of a log have, in the order of their precedence.
pub(crate) fn signs_of(log: &Log) -> impl Iterator<Item = &'static PlatformSign> {
    let contains = |fact, parts: &[String]| {
        log.facts.get(fact).is_some_and(|value| parts.iter().any(|part| value.contains(part.as_str())))
    };
    let is_shown = move |(index, sign): &(usize, &PlatformSign)| {
        log.facts.line_signs.contains(index)
            || contains(LogFact::StateDir, &sign.paths)
            || contains(LogFact::Provider, &sign.paths)
            || (contains(LogFact::ClusterAddress, &sign.peers) && (!sign.needs_pod_as_peer || has_pod_as_peer(log)))
            || log.facts.get(LogFact::ClusterName).is_some_and(|own| sign.cluster_names.iter().any(|name| name == own))
    };
    platform_signs().iter().enumerate().filter(is_shown).map(|(_, sign)| sign)
}

/// Returns whether a log is that of an operator or of a job that works with the cluster.
pub fn is_beside_cluster(log: &Log) -> bool {
    // A file with the output of all pods has their servers too.
    signs_of(log).any(|sign| sign.is_beside_cluster) && log.facts.get(LogFact::ServerVersion).is_none()
}

/// Returns whether a log has a line or a name of a known operator, chart or image.
pub fn shows_manager(log: &Log) -> bool {
    signs_of(log).any(|sign| sign.pod_manager.is_some())
}

/// Iterates over the labels of each host name in `wsrep_cluster_address`.
pub(crate) fn peer_labels(log: &Log) -> impl Iterator<Item = Vec<&str>> {
    log.facts.get(LogFact::ClusterAddress).unwrap_or_default().split(',').map(|peer| peer.split(['.', ':']).collect())
}

/// Returns whether a peer is named as `POD.SERVICE`. The service is usually named after the StatefulSet.
pub(crate) fn has_pod_as_peer(log: &Log) -> bool {
    peer_labels(log).any(|labels| match labels[..] {
        [pod, service, ..] => {
            is_stateful_set_pod(pod) && pod.rsplit_once('-').is_some_and(|(set, _)| service.starts_with(set))
        }
        _ => false,
    })
}

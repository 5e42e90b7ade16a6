//! Describes the end of a log that a power failure has cut off.

use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};

/// Says in one sentence that the log of a node lacks the end of its last run, if it does.
pub(crate) fn describe_lost_tail(model: &ClusterModel<'_>, node: &NodeHistory<'_>) -> Option<String> {
    let (tail, id) = (node.final_lost_tail()?, model.log_of(node)?.node_id());
    let [from, seen] = [tail.from, tail.last_seen].map(|time| ReportTimestamp::from(time).format_time());
    let role =
        if model.was_last_member(node) { "the last member".to_owned() } else { format!("still a member at {seen}") };
    Some(format!("{id} was {role}, but the end of its log, after {from}, is missing."))
}

//! Determines which node a status snapshot belongs to, since status variables do not include the node name.

use galera_rca_model::identity::id::{host_of, is_same_id};
use galera_rca_node::status::{StatusSnapshot, own_address};

/// A node that is known from another input, such as a log or an option file.
#[derive(Clone, Debug, Default)]
pub(crate) struct KnownNode {
    pub name: String,
    /// The host part of the node's address.
    pub host: Option<String>,
    /// The UUIDs that the node has had in the group.
    pub uuids: Vec<String>,
}

/// Sets the node name of each snapshot of one input.
///
/// The name is `wsrep_node_name`, else `given_name` if the input covers only one node, else the name of a matching
/// `known` node. Failing that, it is the node's address or UUID if the input covers several nodes, and finally the file
/// name `stem`.
pub(crate) fn assign_node_names(
    snapshots: &mut [StatusSnapshot],
    given_name: Option<&str>,
    stem: &str,
    known: &[KnownNode],
) {
    let keys: Vec<Option<String>> = snapshots.iter().map(node_key).collect();
    let has_several_nodes = keys.iter().flatten().any(|key| keys.iter().flatten().any(|other| other != key));
    for (snapshot, key) in snapshots.iter_mut().zip(keys) {
        let from_input = if has_several_nodes { key.as_deref() } else { given_name };
        let name = snapshot
            .text("wsrep_node_name")
            .or(if has_several_nodes { None } else { given_name })
            .or_else(|| known_node_name(snapshot, known))
            .or(from_input)
            .unwrap_or(stem);
        snapshot.node = name.to_owned();
    }
}

/// Returns a value that distinguishes the nodes within one input: the name, address or UUID.
fn node_key(snapshot: &StatusSnapshot) -> Option<String> {
    let name = snapshot.text("wsrep_node_name").map(str::to_owned);
    name.or_else(|| own_address(snapshot)).or_else(|| snapshot.text("wsrep_gcomm_uuid").map(str::to_owned))
}

/// Returns the name of the first known node whose UUID or host matches the snapshot.
pub(crate) fn known_node_name<'a>(snapshot: &StatusSnapshot, known: &'a [KnownNode]) -> Option<&'a str> {
    known.iter().find(|node| matches_snapshot(node, snapshot)).map(|node| node.name.as_str())
}

fn matches_snapshot(known: &KnownNode, snapshot: &StatusSnapshot) -> bool {
    let by_id = |id: &str| known.uuids.iter().any(|uuid| is_same_id(uuid, id));
    let by_host = |address: String| known.host.as_deref().is_some_and(|host| host == host_of(&address));
    snapshot.text("wsrep_gcomm_uuid").is_some_and(by_id) || own_address(snapshot).is_some_and(by_host)
}

#[cfg(test)]
mod tests {
    use galera_rca_node::status::parse_snapshots;

    use super::*;

    fn assigned_names(text: &str, given_name: Option<&str>) -> Vec<String> {
        let known =
            KnownNode { name: "db2".into(), host: Some("10.0.0.2".into()), uuids: vec!["80e8a7ad-b781".into()] };
        let mut parsed = parse_snapshots(text);
        assign_node_names(&mut parsed, given_name, "pasted", &[known]);
        parsed.into_iter().map(|snapshot| snapshot.node).collect()
    }

    #[test]
    fn name_sources_are_used_in_order_of_priority() {
        assert_eq!(assigned_names("wsrep_ready\tON\n", None), ["pasted"]);
        assert_eq!(assigned_names("wsrep_ready\tON\n", Some("db7")), ["db7"]);
        assert_eq!(assigned_names("wsrep_node_name\tdb3\n", Some("db7")), ["db3"]);
        let by_address = "wsrep_local_index\t1\nwsrep_incoming_addresses\t10.0.0.1:3306,10.0.0.2:3306\n";
        assert_eq!(assigned_names(by_address, None), ["db2"]);
        assert_eq!(assigned_names("wsrep_gcomm_uuid\t80e8a7ad-f9fb-11f1-b781-4a0000000000\n", None), ["db2"]);
    }

    #[test]
    fn nodes_in_one_input_get_distinct_names() {
        let both = "wsrep_local_index\t0\nwsrep_incoming_addresses\t10.0.0.1:3306,10.0.0.2:3306\n\
                    wsrep_local_index\t1\nwsrep_incoming_addresses\t10.0.0.1:3306,10.0.0.2:3306\n";
        assert_eq!(assigned_names(both, None), ["10.0.0.1:3306", "db2"]);
    }
}

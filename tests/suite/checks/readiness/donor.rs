//! Tests the prerequisite that a joiner accepts another member as its donor.

use galera_rca_readiness::repair::OptionEdit;

use super::{Collection, edits, runs_server};

/// Asserts that `check` and `analyze` report exactly the `expected` nodes as their own donors.
#[track_caller]
fn assert_own_donors(collection: &Collection, expected: &[&str]) {
    for command in ["check", "analyze"] {
        let document = collection.0.run(&[command, "--json", "--year=2026", "case"]).json();
        let diagnoses = document["diagnoses"].as_array().expect("a list");
        let found = diagnoses.iter().filter(|diagnosis| diagnosis["rule"] == "sst-donor-is-joiner");
        let nodes = Vec::from_iter(found.map(|diagnosis| diagnosis["node"].as_str().expect("a node")));
        assert_eq!(nodes, expected, "{command}");
    }
}

#[test]
fn a_joiner_that_is_its_own_donor_is_reported_and_repaired_before_its_start() {
    // db1 and db2 are in service. db3 is down and has no saved position.
    let collection = Collection::of("later-file-overrides");
    collection.add_option("db1", "wsrep_sst_donor = db1");
    collection.add_option("db3", "wsrep_sst_donor = db3,db1");
    assert_own_donors(&collection, &[]);

    collection.add_option("db3", "wsrep_sst_donor = db3");
    assert_own_donors(&collection, &["db3"]);

    let steps = collection.steps();
    let start = steps.iter().position(runs_server).expect("a start");
    assert_eq!(steps[start].nodes, ["db3"]);
    let earlier = edits(&steps[..start]);
    let (node, edit) = earlier.into_iter().find(|(_, edit)| edit.old == "wsrep_sst_donor = db3").expect("a repair");
    assert_eq!((node, edit.new.as_str()), ("db3", "wsrep_sst_donor = \"db3,\""));

    collection.apply(node, edit);
    assert_own_donors(&collection, &[]);

    // The name of the joiner is now the beginning of the name of a peer.
    collection.add_option("db3", "wsrep_sst_donor = db3");
    collection.add_option("db2", "wsrep_node_name = db30");
    assert_own_donors(&collection, &[]);
}

#[test]
fn a_donor_list_without_any_member_gets_a_trailing_comma() {
    let collection = Collection::of("later-file-overrides");
    collection.add_option("db3", "wsrep_sst_donor = node1");
    let steps = collection.steps();
    let is_repair = |(node, edit): &(&str, &OptionEdit)| *node == "db3" && edit.new == "wsrep_sst_donor = \"node1,\"";
    assert!(edits(&steps).iter().any(is_repair));
}

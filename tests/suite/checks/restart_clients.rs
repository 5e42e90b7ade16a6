//! Tests which members `check --before-restart` counts as able to take the clients of a node.

use std::fs;

use crate::support::incidents::unpack;
use crate::support::{assert_phrases, repo_root};

/// Returns the answer for db2, whose only running peer is db3, after `edit` has changed the catalog of `node`.
fn answer_after(node: &str, edit: fn(String) -> String) -> String {
    let sandbox = unpack(&repo_root().join("tests/stored/0.9.0/cluster.tar.gz"));
    let path_of = |node: &str| format!("case/{node}.node/catalog.tsv");
    let read = |node: &str| fs::read_to_string(sandbox.path(&path_of(node))).expect("a catalog");

    sandbox.write(&path_of("db3"), read("db3") + "setting\t\tread_only\t\tOFF\n");
    sandbox.write(&path_of(node), edit(read(node)));
    sandbox.run(&["check", "case", "--before-restart=db2"]).text()
}

#[test]
fn a_member_takes_the_clients_only_if_its_accounts_are_seen_to_be_the_same() {
    assert_phrases(&answer_after("db3", |catalog| catalog), &["db2"], &["[no-member-for-clients]"]);

    let renamed = answer_after("db3", |catalog| catalog.replace("account\tapp", "account\tother"));
    assert_phrases(
        &renamed,
        &["the account app@10.77.0.% differs on db3. Add --ssh HOST", "[no-member-for-clients]"],
        &[],
    );

    for node in ["db2", "db3"] {
        let denied = answer_after(node, |catalog| catalog.replace("end\t\taccounts\t\t0", "end\t\taccounts\t\t1"));
        let reason =
            format!("unknown: No member is known to be able to take the clients of db2: the accounts of {node}");
        assert_phrases(&denied, &[&reason], &["can take its clients", "could not be read. Add --ssh"]);
    }
}

//! First installations: all obstacles in one plan, quiet correct clusters, and the data of a joiner.

use std::fs;

use galera_rca_plan::{Action, Step};

use super::{Collection, edits};

impl Collection {
    /// Replaces the listing of a node's data directory.
    fn list_databases(&self, node: &str, databases: &[&str]) {
        self.edit(node, "/host-facts.tsv", |text| {
            let mut lines =
                Vec::from_iter(text.lines().filter(|line| !line.starts_with("data-entry")).map(str::to_owned));
            lines.push(format!("data-entry\t{} found", databases.len()));
            lines.extend(databases.iter().map(|name| format!("data-entry\t{name}\tdirectory\tmysql\tmysql\t700\t0")));
            lines.join("\n") + "\n"
        });
    }
}

fn position(steps: &[Step], action: Action, node: &str) -> Option<usize> {
    steps.iter().position(|step| step.action == action && step.nodes.iter().any(|name| name == node))
}

#[test]
fn each_node_gets_its_own_address() {
    let steps = Collection::of("same-first-interface").steps();
    for number in 1..=3 {
        let expected = (format!("db{number}"), format!("wsrep_node_address = 10.77.0.1{number}"));
        assert!(
            edits(&steps).iter().any(|(node, edit)| (*node, &edit.new) == (&expected.0, &expected.1)),
            "{expected:?}"
        );
    }
}

#[test]
fn the_first_plan_has_the_faults_that_others_hide() {
    let steps = Collection::of("faults-behind-missing-wsrep-on").steps();
    for (node, change) in [("db2", "binlog_format = ROW"), ("db2", "gcache.size"), ("db3", "Install mariadb-backup")] {
        let earlier = &steps[..position(&steps, Action::Start, node).expect("a start")];
        assert!(earlier.iter().any(|step| step.nodes == [node] && step.text.contains(change)), "{change}");
    }
}

#[test]
fn two_faults_in_one_line_take_one_edit() {
    let collection = Collection::of("stopped-with-ipv6");
    collection.add_option("db3", "wsrep_provider_options = \"gcache.szie=1G\"");
    let steps = collection.steps();
    let [("db3", edit)] = edits(&steps)[..] else { panic!("{steps:#?}") };
    assert!(edit.old.contains("szie") && edit.new.contains("gcache.size=1G") && edit.new.contains("[::]"), "{edit:?}");
}

#[test]
fn correct_networks_need_no_repair() {
    for network in ["ufw", "firewalld", "ipv6", "nat", "two-interfaces"] {
        let steps = Collection::of(&format!("stopped-with-{network}")).steps();
        assert!(
            position(&steps, Action::Start, "db3").is_some() && steps.iter().all(|step| step.repair.is_none()),
            "{network}"
        );
    }
}

#[test]
fn check_is_a_preflight_test_before_the_first_bootstrap() {
    let collection = Collection::of("correct-before-first-bootstrap");
    assert_eq!(collection.0.run(&["check", "case"]).code, 0);
    collection.add_option("db2", "wsrep_node_address = 192.0.2.99");
    let forecasts = &collection.0.run(&["check", "--json", "case"]).json()["startup"];
    assert_eq!(
        [&forecasts[0]["node"], &forecasts[0]["rule"], &forecasts[1]["outcome"]],
        ["db2", "node-address-not-local", "joins"]
    );
}

#[test]
fn a_new_cluster_begins_on_the_only_node_with_data() {
    let collection = Collection::of("correct-before-first-bootstrap");
    collection.list_databases("db1", &[".snapshot"]);
    collection.list_databases("db2", &["shop"]);
    assert!(position(&collection.steps(), Action::Bootstrap, "db2").is_some());
    collection.list_databases("db3", &["shop"]);
    assert_eq!(collection.steps().last().map(|step| step.action), Some(Action::Decide));
}

#[test]
fn a_listed_database_is_saved_whatever_the_log_shows() {
    for (name, node) in [("ufw-allows-only-ssh", "db2"), ("unread-group-and-copied-file", "db3")] {
        let collection = Collection::of(name);
        assert_eq!(position(&collection.steps(), Action::VerifyCopy, node), None, "{name}");
        collection.list_databases(node, &["shop"]);
        let steps = collection.steps();
        assert!(
            position(&steps[..position(&steps, Action::Start, node).expect("a start")], Action::VerifyCopy, node)
                .is_some(),
            "{name}"
        );
    }
}

#[test]
fn an_empty_cluster_does_not_replace_the_only_data_without_a_decision() {
    let collection = Collection::of("faults-behind-missing-wsrep-on");
    collection.list_databases("db1", &[]);
    fs::remove_file(collection.path("db1", "/catalog.tsv")).expect("removed");
    assert_eq!(collection.steps().last().map(|step| step.action), Some(Action::Decide));
}

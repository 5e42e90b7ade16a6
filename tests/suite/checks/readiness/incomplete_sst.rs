//! Tests the diagnoses, the warnings and the plans for SSTs that leave out tables, on variations of the recorded incidents.

use std::fs;

use galera_rca_document::Document;
use galera_rca_plan::{Action, Plan, Step};
use galera_rca_readiness::repair::Change;

use super::Collection;
use crate::support::analysis::document_in;

const NODES: [&str; 3] = ["db1", "db2", "db3"];
const LOCAL_OPTIONS: &str = "/etc/mysql/mariadb.conf.d/70-local.cnf";

impl Collection {
    fn remove_lines(&self, node: &str, file: &str, is_removed: impl Fn(&str) -> bool) {
        self.edit(node, file, |text| text.split_inclusive('\n').filter(|line| !is_removed(line)).collect());
    }

    fn analyze_journals(&self, nodes: &[&str]) -> Document {
        let journals = Vec::from_iter(nodes.iter().map(|node| format!("case/{node}.node/journal.log")));
        document_in(&self.0.path(""), &journals)
    }

    fn steps_keeping(&self, node: &str) -> Vec<Step> {
        let output = self.0.run(&["runbook", "--format=json", "--keep", node, "case"]).json();
        let mut plans: Vec<Plan> = serde_json::from_value(output).expect("plans");
        plans.pop().expect("a plan").steps
    }

    /// Returns the nodes of each diagnosis of `check` that has this rule.
    fn checked_nodes(&self, rule: &str) -> Vec<String> {
        let document = self.0.run(&["check", "--json", "case"]).json();
        let diagnoses = document["diagnoses"].as_array().expect("a list").iter();
        diagnoses
            .filter(|own| own["rule"] == rule)
            .map(|own| own["node"].as_str().expect("a node").to_owned())
            .collect()
    }
}

/// Returns the rule and the nodes of each diagnosis of an incomplete SST.
fn omissions(document: &Document) -> Vec<(&str, String)> {
    let found = document.diagnoses.iter().filter(|diagnosis| diagnosis.rule.starts_with("sst-incomplete"));
    found.map(|diagnosis| (diagnosis.rule.as_str(), diagnosis.node.to_string())).collect()
}

fn first_start(steps: &[Step]) -> usize {
    steps.iter().position(|step| step.action == Action::Start).expect("a start")
}

#[test]
fn one_journal_shows_a_failed_move_or_a_filter() {
    let collection = Collection::of("move-fails-but-sst-succeeds");
    let expected = [("sst-incomplete-after-failed-move", "db3".to_owned())];
    assert_eq!(omissions(&collection.analyze_journals(&["db3"])), expected);

    let error = "Error: Move file ./shop/payments.ibd to /srv/fast/shop//payments.ibd failed: Destination file exists";
    let other = "Can not create directory /srv/fast/shop: Permission denied";
    collection.edit("db3", "/journal.log", |text| text.replace(error, other));
    assert_eq!(omissions(&collection.analyze_journals(&["db3"])), expected);

    let collection = Collection::of("backup-filter-omits-a-table");
    assert_eq!(omissions(&collection.analyze_journals(&["db1"])), [("sst-incomplete-by-filter", "db3".to_owned())]);
}

#[test]
fn a_filter_counts_without_the_output_of_the_backup_only_if_it_is_older_than_the_sst() {
    let collection = Collection::of("backup-filter-omits-a-table");
    collection.remove_lines("db1", "/journal.log", |line| line.contains("innobackupex"));
    assert_eq!(omissions(&collection.analyze()), [("sst-incomplete-by-filter", "db3".to_owned())]);

    collection.edit("db1", "/host-facts.tsv", |text| text.replace("1798930961", "1798939999"));
    assert_eq!(omissions(&collection.analyze()), []);
    assert_eq!(collection.checked_nodes("sst-backup-has-filter"), ["db1, db2, db3"]);
}

#[test]
fn a_table_that_has_been_loaded_again_is_no_omission() {
    let collection = Collection::of("backup-filter-omits-a-table");
    let of_donor = fs::read_to_string(collection.path("db1", "/catalog.tsv")).expect("a catalog");
    collection.edit("db3", "/catalog.tsv", |_| of_donor.replace("db1", "db3"));
    assert_eq!(omissions(&collection.analyze()), []);
}

#[test]
fn check_warns_of_each_kind_of_filter_except_the_one_that_the_script_overrides() {
    let collection = Collection::of("backup-filter-omits-a-table");
    collection.remove_lines("db1", "/journal.log", |line| line.contains("Skipping ./"));
    NODES.iter().for_each(|node| collection.edit(node, LOCAL_OPTIONS, |_| String::new()));
    for (options, is_filter) in [
        ("[xtrabackup]\ndatabases = shop\n", true),
        ("[client]\nloose-tables = ^shop\n", true),
        ("[sst]\ninno-backup-opts = \"--tables-exclude=sessions\"\n", true),
        ("[mariabackup]\ndatabases-exclude = crm\n", false),
        ("[mariadb-dump]\ndatabases = shop\n", false),
    ] {
        collection.edit("db2", LOCAL_OPTIONS, |_| options.to_owned());
        assert_eq!(collection.checked_nodes("sst-backup-has-filter") == ["db2"], is_filter, "{options}");
    }
}

#[test]
fn a_table_that_may_be_newer_than_an_sst_with_rsync_gets_only_a_warning() {
    let collection = Collection::of("rsync-keeps-an-old-table");
    for node in NODES {
        collection.edit(node, "/host-facts.tsv", |text| text.replace("1798930066", "1798930099"));
    }
    assert_eq!(omissions(&collection.analyze()), []);
    assert_eq!(collection.checked_nodes("rsync-would-omit-table"), NODES);
}

#[test]
fn the_obstacle_is_removed_before_the_sst() {
    let steps = Collection::of("last-copy-is-outvoted").steps_keeping("db1");
    let moves_filter = |step: &Step| matches!(step.change(), Some(Change::MoveFilterToBackupJob { .. }));
    assert!(steps[..first_start(&steps)].iter().any(|step| moves_filter(step) && step.nodes == NODES));

    let steps = Collection::of("rsync-keeps-an-old-table").steps_keeping("db1");
    let edits = super::edits(&steps[..first_start(&steps)]);
    assert!(edits.iter().any(|(node, edit)| *node == "db3" && edit.new == "wsrep_sst_method = mariabackup"));

    let steps = Collection::of("move-fails-but-sst-succeeds").steps_keeping("db1");
    let moves_file =
        |step: &Step| step.action == Action::Fix && step.run.concat().contains("/srv/fast/shop/payments.ibd");
    let saved = steps.iter().position(|step| step.action == Action::MoveDataAside).expect("a save");
    assert!(steps[saved..first_start(&steps)].iter().any(moves_file));
}

#[test]
fn the_last_node_with_a_table_is_not_started_beside_nodes_without_it() {
    // Before the vote, db1 was shut down instead.
    let collection = Collection::of("last-copy-is-outvoted");
    for node in NODES {
        let is_later = |line: &str| line.starts_with("2027-01-02T23:04:3") && line >= "2027-01-02T23:04:38";
        collection
            .edit(node, "/journal.log", |text| text.split_inclusive('\n').take_while(|line| !is_later(line)).collect());
    }
    collection.edit("db1", "/journal.log", |text| {
        let line =
            |message| format!("2027-01-02T23:04:38+0000 db1 mariadbd[9986]: 2027-01-02 23:04:38 0 [Note] {message}\n");
        text + &line("/usr/sbin/mariadbd (initiated by: unknown): Normal shutdown")
            + &line("/usr/sbin/mariadbd: Shutdown complete")
    });

    let plan = collection.analyze_journals(&NODES).plan.expect("a plan");
    assert_eq!(plan.steps.last().map(|step| step.action), Some(Action::Decide));
    assert!(plan.steps.iter().chain(&plan.continuation).all(|step| step.action != Action::Start));
}

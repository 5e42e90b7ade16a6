//! First installations: all obstacles in one plan, quiet correct clusters, and the data of a joiner.

use std::fs;
use std::process::Command;

use galera_rca_plan::{Action, Step};
use galera_rca_readiness::repair::{Change, OptionEdit};
use galera_rca_text::node_id::NodeId;

use super::{Collection, GALERA_OPTIONS, edits};
use crate::support::wait::TimedCommand as _;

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

/// Returns whether the plan verifies a copy of the node's data before it starts the node.
fn is_saved_first(steps: &[Step], node: &str) -> bool {
    position(&steps[..position(steps, Action::Start, node).expect("a start")], Action::VerifyCopy, node).is_some()
}

/// Returns the node and the text of each fix.
fn fixes(steps: &[Step]) -> Vec<String> {
    let fixes = steps.iter().filter(|step| step.action == Action::Fix);
    fixes.map(|step| format!("{}: {} {} {}", step.on, step.text, step.paste, step.diff().join(" "))).collect()
}

/// Asserts that each fix starts with the node and contains the text of one of `expected`, and that none is missing.
fn assert_fixes(steps: &[Step], expected: &[(&str, &str)]) {
    let fixes = fixes(steps);
    let has_fix = |(node, text): &(&str, &str)| fixes.iter().any(|fix| fix.starts_with(node) && fix.contains(text));
    assert!(fixes.len() == expected.len() && expected.iter().all(has_fix), "{fixes:#?}");
}

fn position(steps: &[Step], action: Action, node: &str) -> Option<usize> {
    steps.iter().position(|step| step.action == action && step.nodes.contains(&NodeId::new(node)))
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
        assert!(
            earlier.iter().any(|step| step.nodes == [NodeId::new(node)]
                && (step.text.clone() + &step.diff().concat()).contains(change)),
            "{change}"
        );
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
        assert!(is_saved_first(&collection.steps(), node), "{name}");
    }
}

#[test]
fn an_empty_cluster_does_not_replace_the_only_data_without_a_decision() {
    let collection = Collection::of("faults-behind-missing-wsrep-on");
    collection.list_databases("db1", &[]);
    fs::remove_file(collection.path("db1", "/catalog.tsv")).expect("removed");
    assert_eq!(collection.steps().last().map(|step| step.action), Some(Action::Decide));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
fn key_files_stay_in_a_data_directory_that_is_cleared() {
    let collection = Collection::of("faults-behind-missing-wsrep-on");
    for line in
        ["file_key_management_filename = keys/all.enc", "ssl_key = /var/lib/mysql/db2.tls", "ssl_ca = /etc/ca.crt"]
    {
        collection.add_option("db2", line);
    }
    let steps = collection.steps();
    assert!(is_saved_first(&steps, "db2"));
    let command = &steps[position(&steps, Action::MoveDataAside, "db2").expect("a deletion")].run[0];
    let (start, end) = (command.find("find /var/lib/mysql/ ").expect("find"), command.find("{} +").expect("its end"));
    let files = ["keys/all.enc", "db2.tls", "ca.crt", "ibdata1", "shop/orders.ibd"];
    let paths = files.map(|file| collection.0.write(&format!("data/{file}"), ""));
    let script = command[start..end].replace("/var/lib/mysql/", "data/") + "{} +";
    assert!(
        Command::new("sh")
            .args(["-c", &script])
            .current_dir(collection.0.path(""))
            .timed_status()
            .expect("sh")
            .success()
    );
    assert_eq!(paths.map(|path| path.exists()), [true, true, false, false, false]);
}

#[test]
fn a_joiner_is_cleared_after_rsync_has_left_out_the_redo_log() {
    let collection = Collection::of("rsync-with-redo-log-elsewhere");
    let is_cleared = |node| position(&collection.steps(), Action::MoveDataAside, node).is_some();
    assert!(is_cleared("db2") && !is_cleared("db3"));
    collection.add_option("db2", "wsrep_sst_method = mariabackup");
    assert!(is_cleared("db2"), "another method does not restore the files");
}

#[test]
fn a_stalled_transfer_precedes_an_unexplained_stop() {
    let collection = Collection::of("mtu-higher-than-path");
    for node in ["db1", "db2"] {
        collection.edit(node, "/journal.log", |text| {
            text.split_inclusive('\n').take_while(|line| *line < "2026-12-30T01:37:30").collect()
        });
    }
    let stalled = "connection\tESTAB\t192.0.2.11\t51234\t192.0.2.12\t4444\tSend-Q:89480 backoff:9 mss:8948 unacked:10";
    collection.edit("db1", "/host-facts.tsv", |text| {
        text.replace("connection\t1 found", &format!("connection\t2 found\n{stalled}"))
    });
    let diagnoses = &collection.document()["diagnoses"];
    assert_eq!([&diagnoses[0]["rule"], &diagnoses[1]["rule"]], ["transfer-packets-lost", "member-out-of-service"]);
}

#[test]
fn the_only_member_is_restarted_without_multicast() {
    assert!(position(&Collection::of("multicast-forms-no-view").steps(), Action::Bootstrap, "db1").is_some());
}

#[test]
fn a_misnamed_option_file_is_renamed_before_its_faults_are_repaired() {
    let collection = Collection::of("unread-group-and-copied-file");
    let rename = |text: &str| text.replace("60-galera.cnf", "60-galera.conf");
    collection.edit("db2", GALERA_OPTIONS, |text| {
        text.replace("[wsrep]", "[galera]").replace("= ROW", "= STATEMENT").replace("gcache.size", "gcache.sise")
    });
    collection.edit("db2", "/host-facts.tsv", |text| rename(&text));
    fs::rename(collection.path("db2", GALERA_OPTIONS), collection.path("db2", &rename(GALERA_OPTIONS)))
        .expect("renamed");
    let steps = collection.steps();
    let renaming = steps.iter().position(|step| matches!(step.change(), Some(Change::RenameFile { .. })));
    let later = edits(&steps[renaming.expect("a renaming")..]);
    for new in ["binlog_format = ROW", "gcache.size"] {
        let is_made = |(node, edit): &(&str, &OptionEdit)| {
            *node == "db2" && edit.file == GALERA_OPTIONS && edit.new.contains(new)
        };
        assert!(later.iter().any(is_made), "{new}: {steps:#?}");
    }
    let document = collection.document().to_string();
    assert!(!document.contains(&format!("db2.node{GALERA_OPTIONS}")), "a file that does not exist is cited");
}

#[test]
fn a_joiner_that_was_bootstrapped_gets_only_the_repairs_that_it_needs() {
    let steps = Collection::of("bootstrapped-with-other-name").steps();
    assert_fixes(&steps, &[("db2", "wsrep_cluster_name = shop")]);
    assert!(is_saved_first(&steps, "db2"));
    let steps = Collection::of("bootstrapped-with-other-addresses").steps();
    assert_fixes(&steps, &[("db2", "Remove --wsrep-new-cluster"), ("db2", "gcomm://"), ("db3", "gcomm://")]);
}

#[test]
fn a_cluster_with_another_name_is_left_alone_unless_it_is_listed_and_empty() {
    let collection = Collection::of("bootstrapped-with-other-name");
    let changes_nothing = || collection.steps().iter().all(|step| !step.action.is_change());
    collection.list_databases("db2", &["staging"]);
    assert!(changes_nothing());
    collection.list_databases("db2", &[]);
    for node in ["db1", "db3"] {
        collection.add_option(node, "wsrep_cluster_address = gcomm://db1,db3");
    }
    assert!(position(&collection.steps(), Action::Stop, "db2").is_none());
}

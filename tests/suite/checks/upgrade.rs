//! Tests `check --upgrade-to` and the rolling upgrade runbook.

use serde_json::Value;

use crate::support::Sandbox;

/// The option file of a node that is ready for every known upgrade.
const READY_OPTIONS: &str = concat!(
    include_str!("../../check/node3.cnf"),
    "[mariadb-11.8]\ncharacter_set_collations = ''\ncollation_server = utf8mb4_general_ci\n[mariadbd]\n"
);

/// Checks the option file of a node that runs series `from` for an upgrade to series `to`, and returns the JSON
/// document.
fn check_upgrade(options: &str, from: &str, to: &str) -> Value {
    let sandbox = Sandbox::new();
    sandbox.write("my.cnf", options);
    sandbox.write(
        "node3.log",
        format!("2026-11-24  7:48:29 0 [Note] Starting MariaDB {from}.9-MariaDB source revision 58 as process 7\n"),
    );
    sandbox.run(&["check", "--format=json", "--upgrade-to", to, "my.cnf", "node3.log"]).json()
}

/// Returns the rule ids of all diagnoses above severity `info`.
fn problem_rules(document: &Value) -> Vec<&str> {
    let diagnoses = document["diagnoses"].as_array().expect("a list").iter();
    diagnoses
        .filter(|diagnosis| diagnosis["severity"] != "info")
        .filter_map(|diagnosis| diagnosis["rule"].as_str())
        .collect()
}

#[test]
fn ready_node_has_no_problems() {
    let harmless = format!("{READY_OPTIONS}innodb_thread_concurrency = 4\n[mariadb-10.5]\nwsrep_strict_ddl = ON\n");
    for (from, to) in [("10.5", "10.11"), ("10.5", "11.8"), ("10.11", "11.8"), ("11.8", "11.8")] {
        assert_eq!(problem_rules(&check_upgrade(&harmless, from, to)), [""; 0], "{from} to {to}");
    }
}

#[test]
fn each_obstacle_is_reported_only_for_affected_upgrades() {
    let with_line = |line: &str| format!("{READY_OPTIONS}{line}\n");
    for (options, rule, [from, to], [other_from, other_to]) in [
        (with_line("old-alter-table = 1"), "upgrade-option-refused", ["10.11", "11.8"], ["10.5", "10.11"]),
        (
            with_line("[mariadb-10.5]\nmax_connections = 900"),
            "upgrade-group-not-read",
            ["10.5", "10.11"],
            ["10.11", "11.8"],
        ),
        (
            with_line("wsrep_sst_method = mariabackup"),
            "upgrade-old-joiner-refused",
            ["10.11", "11.8"],
            ["10.5", "10.11"],
        ),
        (
            READY_OPTIONS.replace("gcache.size=1G;", ""),
            "upgrade-snapshot-cannot-cross",
            ["10.6", "11.8"],
            ["10.11", "11.8"],
        ),
        (READY_OPTIONS.replace("character_set", "#"), "upgrade-default-collation", ["10.11", "11.8"], ["11.8", "11.8"]),
        (
            READY_OPTIONS.replace("collation_server", "#"),
            "upgrade-collation-unknown",
            ["10.5", "11.8"],
            ["10.5", "10.11"],
        ),
    ] {
        assert!(problem_rules(&check_upgrade(&options, from, to)).contains(&rule), "{rule}");
        assert!(!problem_rules(&check_upgrade(&options, other_from, other_to)).contains(&rule), "{rule}");
    }
}

#[test]
fn worst_problem_ranks_first_and_suggested_lines_fix_all() {
    let old = include_str!("../../check/node3.cnf");
    let document = check_upgrade(&format!("{old}[mariadbd]\nwsrep_strict_ddl = ON\n"), "10.5", "11.8");
    assert_eq!(
        problem_rules(&document),
        ["upgrade-option-refused", "upgrade-collation-unknown", "upgrade-default-collation"]
    );
    assert_eq!(document["diagnoses"][0]["evidence"][0]["text"], "wsrep_strict_ddl = ON");
    let pasted = [0, 1, 2].map(|rank| document["diagnoses"][rank]["remedy"][0]["paste"].as_str().expect("a line"));
    assert_eq!(
        problem_rules(&check_upgrade(&format!("{old}[mariadbd]\n{}\n", pasted.join("\n")), "10.5", "11.8")),
        [""; 0]
    );
}

#[test]
fn logs_or_variables_alone_give_partial_results_and_request_option_files() {
    let sandbox = Sandbox::new();
    let arguments = |input| ["check", "--format=json", "--upgrade-to=11.8", input];
    let from_logs = sandbox.run_at_root(&arguments("samples/healthy/ctl-bootstrap-join-mariabackup")).json();
    let from_variables =
        sandbox.run_with_input(&arguments("-"), b"version\t10.11.18-MariaDB\nwsrep_sst_method\tmariabackup\n").json();
    for document in [from_logs, from_variables] {
        assert_eq!(problem_rules(&document), ["upgrade-default-collation", "upgrade-old-joiner-refused"]);
        let missing = document["missing_evidence"].to_string();
        assert!(
            missing.contains("the option files of") && !missing.contains("its release series is unknown"),
            "{missing}"
        );
    }
    let unknown = sandbox.run(&["check", "--upgrade-to=13.0"]);
    assert!(unknown.code == 2 && unknown.stderr.contains("10.11, 11.4, 11.8 and 12.3"), "{}", unknown.stderr);
}

#[test]
fn provider_plugin_variables_are_checked_like_provider_options() {
    for (line, rule, pasted) in [
        ("gcs_fc_limit = 100", "provider-variable-not-applied", "gcs.fc_limit=100"),
        ("pc_weight = 999", "provider-variable-not-applied", "Remove the line"),
        ("gcs_fc_limt = 100", "server-variable-unknown", "wsrep_provider_gcs_fc_limit = 100"),
    ] {
        let document = check_upgrade(&format!("{READY_OPTIONS}wsrep_provider_{line}\n"), "11.8", "11.8");
        assert_eq!(problem_rules(&document), [rule]);
        assert!(document["diagnoses"][0]["remedy"].to_string().contains(pasted), "{document}");
    }
}

#[test]
fn runbook_lists_release_specific_steps_in_order() {
    let text = Sandbox::new().run(&["runbook", "rolling-upgrade", "--width=1000"]).text();
    let order =
        ["character_set_collations", "arbitrators", "systemctl stop", "wsrep_on=OFF", "systemctl start", "no return"];
    let (_outline, steps) = text.split_once("\nSTEPS").expect("steps");
    assert!(order.map(|step| steps.find(step).expect(step)).is_sorted(), "{text}");
}

#[test]
fn releases_that_were_only_read_are_reported_as_not_tried() {
    for (from, to, rule, is_expected) in [
        ("11.8", "12.3", "upgrade-galera-package-separate", true),
        ("10.11", "11.8", "upgrade-galera-package-separate", false),
        ("8.0", "11.4", "upgrade-from-mysql-galera", true),
        ("8.0", "11.4", "upgrade-percona-needs-intermediate", false),
        ("10.11", "11.4", "upgrade-from-mysql-galera", false),
        ("8.0", "9.7", "upgrade-percona-needs-intermediate", true),
        ("8.4", "9.7", "upgrade-percona-needs-intermediate", false),
    ] {
        let document = check_upgrade(READY_OPTIONS, from, to);
        assert_eq!(problem_rules(&document).contains(&rule), is_expected, "{from} to {to}: {rule}");
        assert_eq!(document["missing_evidence"].to_string().contains("has not been tested"), to != "11.8");
    }
}

//! `check --upgrade-to` and the runbook of a rolling upgrade.

use serde_json::Value;

use crate::support::Sandbox;

/// A node that is ready for each known upgrade.
const READY: &str = concat!(
    include_str!("../check/node3.cnf"),
    "[mariadb-11.8]\ncharacter_set_collations = ''\ncollation_server = utf8mb4_general_ci\n[mariadbd]\n"
);

fn checked(options: &str, from: &str, to: &str) -> Value {
    let sandbox = Sandbox::new();
    sandbox.write("my.cnf", options);
    sandbox.write(
        "node3.log",
        format!("2026-11-24  7:48:29 0 [Note] Starting MariaDB {from}.9-MariaDB source revision 58 as process 7\n"),
    );
    sandbox.run(&["check", "--format=json", "--upgrade-to", to, "my.cnf", "node3.log"]).json()
}

fn serious(document: &Value) -> Vec<&str> {
    let all = document["diagnoses"].as_array().expect("a list").iter();
    all.filter(|one| one["severity"] != "info").filter_map(|one| one["rule"].as_str()).collect()
}

#[test]
fn a_ready_node_is_quiet() {
    let harmless = format!("{READY}innodb_thread_concurrency = 4\n[mariadb-10.5]\nwsrep_strict_ddl = ON\n");
    for (from, to) in [("10.5", "10.11"), ("10.5", "11.8"), ("10.11", "11.8"), ("11.8", "11.8")] {
        assert_eq!(serious(&checked(&harmless, from, to)), [""; 0], "{from} to {to}");
    }
}

#[test]
fn each_planted_obstacle_is_found_where_it_is_one() {
    let more = |line: &str| format!("{READY}{line}\n");
    for (options, practice, [from, to], [other_from, other_to]) in [
        (more("old-alter-table = 1"), "upgrade-option-refused", ["10.11", "11.8"], ["10.5", "10.11"]),
        (more("[mariadb-10.5]\nmax_connections = 900"), "upgrade-group-not-read", ["10.5", "10.11"], ["10.11", "11.8"]),
        (more("wsrep_sst_method = mariabackup"), "upgrade-old-joiner-refused", ["10.11", "11.8"], ["10.5", "10.11"]),
        (READY.replace("gcache.size=1G;", ""), "upgrade-snapshot-cannot-cross", ["10.6", "11.8"], ["10.11", "11.8"]),
        (READY.replace("character_set", "#"), "upgrade-default-collation", ["10.11", "11.8"], ["11.8", "11.8"]),
        (READY.replace("collation_server", "#"), "upgrade-collation-unknown", ["10.5", "11.8"], ["10.5", "10.11"]),
    ] {
        assert!(serious(&checked(&options, from, to)).contains(&practice), "{practice}");
        assert!(!serious(&checked(&options, other_from, other_to)).contains(&practice), "{practice}");
    }
}

#[test]
fn the_worst_stands_first_and_the_lines_to_paste_mend_all() {
    let old = include_str!("../check/node3.cnf");
    let document = checked(&format!("{old}[mariadbd]\nwsrep_strict_ddl = ON\n"), "10.5", "11.8");
    assert_eq!(
        serious(&document),
        ["upgrade-option-refused", "upgrade-collation-unknown", "upgrade-default-collation"]
    );
    assert_eq!(document["diagnoses"][0]["evidence"][0]["text"], "wsrep_strict_ddl = ON");
    let pasted = [0, 1, 2].map(|rank| document["diagnoses"][rank]["remedy"][0]["paste"].as_str().expect("a line"));
    assert_eq!(serious(&checked(&format!("{old}[mariadbd]\n{}\n", pasted.join("\n")), "10.5", "11.8")), [""; 0]);
}

#[test]
fn logs_or_variables_alone_tell_a_part_and_ask_for_the_rest() {
    let sandbox = Sandbox::new();
    let arguments = |input| ["check", "--format=json", "--upgrade-to=11.8", input];
    let of_logs = sandbox.run_at_root(&arguments("samples/healthy/ctl-bootstrap-join-mariabackup")).json();
    let of_server =
        sandbox.run_with_input(&arguments("-"), b"version\t10.11.18-MariaDB\nwsrep_sst_method\tmariabackup\n").json();
    for document in [of_logs, of_server] {
        assert_eq!(serious(&document), ["upgrade-default-collation", "upgrade-old-joiner-refused"]);
        let missing = document["missing_evidence"].to_string();
        assert!(missing.contains("the option files of") && !missing.contains("nothing tells its series"), "{missing}");
    }
    let unknown = sandbox.run(&["check", "--upgrade-to=13.0"]);
    assert!(unknown.code == 2 && unknown.err.contains("10.11 and 11.8"), "{}", unknown.err);
}

#[test]
fn variables_of_the_plugin_are_judged_like_their_keys() {
    for (line, practice, pasted) in [
        ("gcs_fc_limit = 100", "provider-variable-not-applied", "gcs.fc_limit=100"),
        ("pc_weight = 999", "provider-option-out-of-range", "pc.weight=1"),
        ("gcs_fc_limt = 100", "server-variable-unknown", "wsrep_provider_gcs_fc_limit = 100"),
    ] {
        let document = checked(&format!("{READY}wsrep_provider_{line}\n"), "11.8", "11.8");
        assert_eq!(serious(&document), [practice]);
        assert!(document["diagnoses"][0]["remedy"].to_string().contains(pasted), "{document}");
    }
}

#[test]
fn the_runbook_has_the_steps_of_the_releases_in_their_places() {
    let text = Sandbox::new().run(&["runbook", "rolling-upgrade", "--width=1000"]).text();
    let order =
        ["character_set_collations", "arbitrators", "systemctl stop", "wsrep_on=OFF", "systemctl start", "no return"];
    assert!(order.map(|words| text.find(words).expect(words)).is_sorted(), "{text}");
}

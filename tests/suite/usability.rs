//! Tests that the first screen and the other commands agree with what the logs show, in words that can be acted on.

use crate::support::{Sandbox, read_sample};

/// Runs the program in the repository, and returns its output with all white space collapsed.
fn words(arguments: &[&str]) -> String {
    collapse(&Sandbox::new().run_at_root(arguments).text())
}

fn collapse(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[track_caller]
fn assert_contains(text: &str, expected: &str) {
    assert!(text.contains(expected), "{expected:?} is missing from: {text}");
}

#[test]
fn fix_names_the_option_and_bootstraps_a_cluster_that_is_down() {
    let screen = words(&["--brief", "samples/opt-unknown-key"]);
    assert_contains(
        &screen,
        "Bootstrap node1 (seqno 19), as described by galera-rca runbook. 3. On node3: Correct evs.no_such_option to a valid name, or remove it.",
    );
}

#[test]
fn fix_names_the_node_and_the_cluster_name() {
    let screen = words(&["--brief", "samples/addr-cluster-name-mismatch"]);
    assert_contains(&screen, "3. On node3, set wsrep_cluster_name to 'prod_galera'.");
    let plan = words(&["runbook", "tests/incidents/startup/garbd-wrong-group/evidence.tar.xz"]);
    assert_contains(&plan, "set the group option to '");
}

#[test]
fn first_screen_says_who_won_a_vote() {
    let screen = words(&["--brief", "--width", "120", "samples/incons-two-node"]);
    assert_contains(&screen, "and outvoted node2, which left the cluster.");
}

#[test]
fn no_duration_spans_a_clock_that_may_have_jumped_forward() {
    let sandbox = Sandbox::new();
    for node in ["node1", "node2", "node3"] {
        let mut log = String::from_utf8(read_sample(&format!("opt-unknown-key/{node}.log"))).expect("text");
        if node == "node3" {
            let last_start = log.rfind("Starting MariaDB").and_then(|at| log[..at].rfind('\n')).expect("a restart");
            let late_lines = log.split_off(last_start).replace("\n2026-11-24", "\n2027-12-29");
            log.push_str(&late_lines);
        }
        sandbox.write(&format!("{node}.log"), log);
    }
    let run =
        |command: &[&str]| collapse(&sandbox.run(&[command, &["node1.log", "node2.log", "node3.log"]].concat()).text());
    assert_contains(&run(&["--brief"]), "The whole cluster has been unavailable since 2026-11-24");
    let list = run(&["incidents"]);
    assert_contains(&list, "its clock may be wrong");
    assert!(!list.contains("at least 399d") && !list.contains("down for 399d"), "{list}");
}

#[test]
fn evidence_of_a_duplicate_name_is_the_line_of_that_member() {
    let sandbox = Sandbox::new();
    let view = "2026-11-24  8:09:02 2 [Note] WSREP: ================================================
View:
  id: ce7b9535-e7da-11f1-a359-aace47ddf325:17
  status: primary
  protocol_version: 4
  capabilities: MULTI-MASTER, CERTIFICATION
  final: no
  own_index: 1
  members(2):
\t0: 7054b62b-e7db-11f1-a13e-66e953010978, db2
\t1: 733465e8-e7db-11f1-9740-66e953010978, db2
=================================================
";
    sandbox.write("db.log", view);
    let screen = collapse(&sandbox.run(&["--brief", "db.log"]).text());
    assert_contains(&screen, "db.log:11 1: 733465e8…, db2");
}

#[test]
fn plan_says_what_confirms_a_cause() {
    let plan = words(&["runbook", "samples/opt-unknown-key"]);
    assert_contains(&plan, "5. On node3: Confirm the cause. sudo grep");
    assert_contains(&plan, "confirmed if wsrep_provider_options contains the option.");
}

#[test]
fn check_lists_files_and_has_a_first_screen() {
    assert_contains(&words(&["check", "tests/check/node3.cnf"]), "node file lines");
    assert_contains(&words(&["check", "--brief", "tests/check/node3.cnf"]), "MORE Add --full");
}

#[test]
fn evidence_from_a_pipe_has_its_node_and_time() {
    let logs = ["node1", "node2", "node3"].map(|node| read_sample(&format!("opt-unknown-key/{node}.log"))).concat();
    let output = crate::support::run_command(Sandbox::new().command().arg("--brief").write_stdin(logs));
    assert_contains(&collapse(&output.text()), "(node3 at 07:57:46) Unrecognized parameter");
}

//! Tests MariaDB releases other than the installed one, each alone and mixed during an upgrade.

use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use crate::support::Sandbox;
use crate::support::cluster::tools::run_checked;
use crate::support::cluster::{EXPIRED, ServerRelease, TestCluster, TestNode, VALID};
use crate::support::wait::TimedCommand as _;

/// Runs the program on the logs of all nodes and returns its JSON output. For `check`, the option files are passed too.
fn run_on_logs(cluster: &TestCluster, arguments: &[&str]) -> Value {
    let sandbox = Sandbox::new();
    let mut program = sandbox.command();
    program.args(arguments).arg("--format=json");
    for node in &cluster.nodes {
        program.arg(format!("--node={}={}", node.name, node.log_path().display()));
        if arguments[0] == "check" {
            node.write_config();
            program.arg(format!("--node={}={}", node.name, node.config_path().display()));
        }
    }
    let output = program.timed_output().expect("it runs");
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
}

fn run_diagnoses(cluster: &TestCluster, arguments: &[&str]) -> Vec<Value> {
    run_on_logs(cluster, arguments)["diagnoses"].as_array().expect("a list").clone()
}

/// Asserts that the first diagnosis of `analyze` comes from one of `rules`, and returns it.
#[track_caller]
fn assert_first_diagnosis(cluster: &TestCluster, arguments: &[&str], rules: &[&str]) -> Value {
    let diagnoses = run_diagnoses(cluster, &[&["analyze"], arguments].concat());
    let summaries: Vec<String> =
        diagnoses.iter().map(|diagnosis| format!("{}: {}", diagnosis["rule"], diagnosis["cause"])).collect();
    let logs: String = cluster.nodes.iter().map(|node| format!("==> {} <==\n{}", node.name, node.log_text())).collect();
    let first = diagnoses.into_iter().next().filter(|first| rules.iter().any(|rule| first["rule"] == *rule));
    first.unwrap_or_else(|| panic!("{rules:?} is not first of {summaries:#?}\n{logs}"))
}

/// Returns a `--since` option that excludes everything logged so far. Sleeps first, because log timestamps have whole
/// seconds only.
fn since_now_option() -> String {
    sleep(Duration::from_secs(1));
    chrono::Local::now().format("--since=%Y-%m-%d %H:%M:%S").to_string()
}

/// Injects four faults into a cluster of the Debian release `suite`: a killed node, an expired certificate, an unknown
/// provider option and an unknown SST method.
fn assert_common_faults_are_diagnosed(suite: &str) {
    let mut cluster = TestCluster::with_release(&ServerRelease::for_suite(suite), 2);
    let ca = cluster.enable_tls();
    cluster.start();

    cluster.nodes[1].kill("KILL");
    cluster.nodes[0].wait_for("Received NON-PRIMARY");
    assert_first_diagnosis(&cluster, &[], &["quorum-lost-two-nodes", "node-died-silently"]);
    let plan = run_on_logs(&cluster, &["runbook", "--without=node2"]).to_string();
    let statement = regex::Regex::new(r"SET GLOBAL wsrep_provider\w+=('[^']+'|\w+)").expect("an expression");
    // If the provider plugin refuses the first statement, the printed command runs the second one.
    let is_accepted = statement.find_iter(&plan).any(|found| cluster.nodes[0].try_sql(found.as_str()).is_some());
    assert!(is_accepted, "no statement is accepted in {plan}");
    cluster.nodes[0].wait_for("Restored state OPEN -> SYNCED");
    // With the saved view that the killed server left behind, it would wait forever for that view's members.
    cluster.nodes[1].wipe_data_dir();

    let since = since_now_option();
    cluster.nodes[1].issue_certificate(&ca, EXPIRED);
    cluster.nodes[1].start_without_primary();
    let expired =
        assert_first_diagnosis(&cluster, &[&since], &["tls-own-certificate-expired", "tls-peer-certificate-expired"]);
    assert_eq!(expired["node"], "node2");
    cluster.nodes[1].issue_certificate(&ca, VALID);

    let since = since_now_option();
    cluster.nodes[1].set_provider_option("gcache.sise", "4M");
    cluster.nodes[1].start_without_primary();
    assert_eq!(assert_first_diagnosis(&cluster, &[&since], &["provider-option-unknown"])["node"], "node2");
    cluster.nodes[1].provider_options.remove("gcache.sise");

    let since = since_now_option();
    cluster.nodes[1].set_option("wsrep_sst_method", "pigeon");
    cluster.nodes[1].start();
    cluster.nodes[1].wait_for("[ERROR] WSREP: Failed to prepare for");
    assert_eq!(assert_first_diagnosis(&cluster, &[&since], &["sst-method-unknown"])["node"], "node2");
}

#[test]
#[ignore = "needs root, MariaDB and scripts/servers/debian-root"]
fn faults_are_diagnosed_on_debian_11() {
    assert_common_faults_are_diagnosed("bullseye");
}

#[test]
#[ignore = "needs root, MariaDB and scripts/servers/debian-root"]
fn faults_are_diagnosed_on_debian_12() {
    assert_common_faults_are_diagnosed("bookworm");
}

#[test]
#[ignore = "needs root, MariaDB and scripts/servers/debian-root"]
fn faults_are_diagnosed_on_debian_13() {
    assert_common_faults_are_diagnosed("trixie");
}

#[test]
#[ignore = "needs root, MariaDB and scripts/servers/debian-root"]
fn faults_are_diagnosed_on_moving_suite_debian_testing() {
    assert_common_faults_are_diagnosed("testing");
}

/// Starts three 10.11 nodes with a system-versioned table, and returns them with the 11.8 release to upgrade to.
fn start_cluster_for_upgrade() -> (TestCluster, ServerRelease) {
    let (old, new) = (ServerRelease::for_suite("bookworm"), ServerRelease::for_suite("trixie"));
    let mut cluster = TestCluster::with_release(&old, 3);
    cluster.nodes.iter_mut().for_each(|node| node.set_option("wsrep_sync_wait", "7"));
    cluster.start();
    cluster.nodes[0].sql(
        "CREATE DATABASE shop; CREATE TABLE shop.price (id INT PRIMARY KEY, cents INT) WITH SYSTEM VERSIONING; \
         INSERT INTO shop.price VALUES (1, 0)",
    );
    assert!(cluster.nodes.iter().all(|node| node.sql("SELECT cents FROM shop.price") == "0\n"));
    (cluster, new)
}

fn upgrade_blockers(cluster: &TestCluster) -> Vec<Value> {
    let is_blocker = |diagnosis: &Value| {
        diagnosis["severity"] != "info" && diagnosis["rule"].as_str().is_some_and(|id| id.starts_with("upgrade-"))
    };
    run_diagnoses(cluster, &["check", "--upgrade-to=11.8"]).into_iter().filter(is_blocker).collect()
}

/// Runs the runbook's command that starts with `program`, using the node's option file instead of the host's.
fn run_step(runbook: &str, program: &str, node: &TestNode) {
    let line =
        runbook.lines().find_map(|line| line.trim_start_matches([' ', '$']).strip_prefix(&format!("{program} -")));
    let rest = line.unwrap_or_else(|| panic!("no {program} in {runbook}"));
    let command = format!("{program} --defaults-file={} -{rest}", node.config_path().display());
    run_checked(node.release.command("sh").args(["-c", &command]));
}

#[test]
#[ignore = "needs root, MariaDB and scripts/servers/debian-root"]
fn a_rolling_upgrade_by_the_runbook_loses_nothing() {
    let (mut cluster, new) = start_cluster_for_upgrade();
    let runbook = String::from_utf8(Sandbox::new().run(&["runbook", "rolling-upgrade"]).stdout).expect("text");
    let blockers = upgrade_blockers(&cluster);
    assert!(!blockers.is_empty());
    let option_lines: Vec<&str> =
        blockers.iter().filter_map(|blocker| blocker["remedy"][0]["paste"].as_str()).collect();
    cluster.nodes.iter_mut().for_each(|node| node.extra_config = format!("[mariadbd]\n{}\n", option_lines.join("\n")));
    assert_eq!(upgrade_blockers(&cluster), [Value::Null; 0]);

    for index in 0..3 {
        assert!(cluster.nodes[index].stop().success());
        cluster.nodes[(index + 1) % 3].sql("UPDATE shop.price SET cents = cents + 1");
        let node = &mut cluster.nodes[index];
        node.release = new.clone();
        run_step(&runbook, "mariadbd", node);
        node.set_option("wsrep_on", "OFF");
        node.start();
        node.wait_for("ready for connections");
        run_step(&runbook, "mariadb-upgrade", node);
        node.stop();
        node.set_option("wsrep_on", "ON");
        node.start();
        node.wait_until_synced();
        node.sql(&format!(
            "UPDATE shop.price SET cents = cents + 1; \
             CREATE TABLE shop.word{index} (word VARCHAR(20) PRIMARY KEY) CHARSET utf8mb4"
        ));
    }

    for node in &cluster.nodes {
        assert!(node.sql("SELECT VERSION()").starts_with("11.8."));
        assert_eq!(node.sql("SHOW STATUS LIKE 'wsrep_cluster_size'"), "wsrep_cluster_size\t3\n");
        assert_eq!(node.sql("SELECT cents FROM shop.price"), "6\n");
        assert_eq!(node.sql("SELECT COUNT(*) FROM shop.price FOR SYSTEM_TIME ALL"), "7\n");
        let collations = "SELECT TABLE_COLLATION FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'shop' AND TABLE_NAME LIKE 'word%'";
        assert_eq!(node.sql(collations), "utf8mb4_general_ci\n".repeat(3));
    }
}

#[test]
#[ignore = "needs root, MariaDB and scripts/servers/debian-root"]
fn new_schema_feature_in_mixed_cluster_is_diagnosed() {
    let (mut cluster, new) = start_cluster_for_upgrade();
    let node = &mut cluster.nodes[2];
    node.stop();
    node.release = new;
    node.start();
    node.wait_until_synced();

    // Timestamps cannot order closer events of two logs. `schema-change-right-after-the-upgrade` records that case.
    sleep(Duration::from_secs(3));
    node.sql(
        "CREATE TABLE shop.likeness (id INT PRIMARY KEY, point VECTOR(2)); INSERT INTO shop.likeness (id) VALUES (1)",
    );
    node.wait_for("is inconsistent with group");
    node.wait_for("Shifting OPEN -> CLOSED");

    let diagnosis = assert_first_diagnosis(&cluster, &[], &["schema-change-of-newer-member"]);
    assert_eq!([&diagnosis["node"], &diagnosis["effect"]], ["node3", "member-out"]);
}

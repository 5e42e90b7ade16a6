//! Other releases than the one of this machine, each by itself and where two meet.

use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use crate::support::Sandbox;
use crate::support::cluster::tools::finish;
use crate::support::cluster::{Cluster, EXPIRED, Node, Release, VALID};

/// The diagnoses of all logs, and for `check` of all option files.
fn diagnoses(cluster: &Cluster, arguments: &[&str]) -> Vec<Value> {
    let sandbox = Sandbox::new();
    let mut program = sandbox.command();
    program.args(arguments).arg("--format=json");
    for node in &cluster.nodes {
        program.arg(format!("--node={}={}", node.name, node.log().display()));
        if arguments[0] == "check" {
            node.write_configuration();
            program.arg(format!("--node={}={}", node.name, node.configuration().display()));
        }
    }
    let output = program.output().expect("it runs");
    let document: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    document["diagnoses"].as_array().expect("a list").clone()
}

#[track_caller]
fn first_is(cluster: &Cluster, arguments: &[&str], rules: &[&str]) -> Value {
    let all = diagnoses(cluster, &[&["analyze"], arguments].concat());
    let told: Vec<String> = all.iter().map(|one| format!("{}: {}", one["rule"], one["cause"])).collect();
    let logs: String = cluster.nodes.iter().map(|node| format!("==> {} <==\n{}", node.name, node.log_text())).collect();
    let first = all.into_iter().next().filter(|first| rules.iter().any(|rule| first["rule"] == *rule));
    first.unwrap_or_else(|| panic!("{rules:?} is not first of {told:#?}\n{logs}"))
}

/// An option that leaves out all that was logged so far. Logs tell no parts of a second.
fn from_now() -> String {
    sleep(Duration::from_secs(1));
    chrono::Local::now().format("--since=%Y-%m-%d %H:%M:%S").to_string()
}

fn four_faults(suite: &str) {
    let Some(mut cluster) = Release::of(suite).and_then(|release| Cluster::of(&release, 2)) else { return };
    let authority = cluster.use_tls();
    cluster.start();

    cluster.nodes[1].kill("KILL");
    cluster.nodes[0].wait_for("Received NON-PRIMARY");
    let lost = first_is(&cluster, &[], &["quorum-lost-two-nodes", "node-died-silently"]);
    let remedy = lost["remedy"].to_string();
    let statement = regex::Regex::new(r"SET GLOBAL wsrep_provider\w+=('[^']+'|\w+)").expect("an expression");
    cluster.nodes[0].sql(statement.find(&remedy).unwrap_or_else(|| panic!("no way out in {remedy}")).as_str());
    cluster.nodes[0].wait_for("Restored state OPEN -> SYNCED");
    // With the view that the killed server has left, it would wait for its members without end.
    cluster.nodes[1].forget_data();

    let since = from_now();
    cluster.nodes[1].certify(&authority, EXPIRED);
    cluster.nodes[1].start_in_vain();
    let expired = first_is(&cluster, &[&since], &["tls-own-certificate-expired", "tls-peer-certificate-expired"]);
    assert_eq!(expired["node"], "node2");
    cluster.nodes[1].certify(&authority, VALID);

    let since = from_now();
    cluster.nodes[1].set_provider("gcache.sise", "4M");
    cluster.nodes[1].start_in_vain();
    assert_eq!(first_is(&cluster, &[&since], &["provider-option-unknown"])["node"], "node2");
    cluster.nodes[1].provider_options.remove("gcache.sise");

    let since = from_now();
    cluster.nodes[1].set("wsrep_sst_method", "pigeon");
    cluster.nodes[1].start();
    cluster.nodes[1].wait_for("[ERROR] WSREP: Failed to prepare for");
    assert_eq!(first_is(&cluster, &[&since], &["sst-method-unknown"])["node"], "node2");
}

#[test]
fn debian_11() {
    four_faults("bullseye");
}

#[test]
fn debian_12() {
    four_faults("bookworm");
}

#[test]
fn debian_13() {
    four_faults("trixie");
}

#[test]
fn debian_testing() {
    four_faults("testing");
}

/// Three nodes of 10.11 with a system-versioned table, and the release with 11.8.
fn before_the_upgrade() -> Option<(Cluster, Release)> {
    let (old, new) = (Release::of("bookworm")?, Release::of("trixie")?);
    let mut cluster = Cluster::of(&old, 3)?;
    cluster.nodes.iter_mut().for_each(|node| node.set("wsrep_sync_wait", "7"));
    cluster.start();
    cluster.nodes[0].sql(
        "CREATE DATABASE shop; CREATE TABLE shop.price (id INT PRIMARY KEY, cents INT) WITH SYSTEM VERSIONING; \
         INSERT INTO shop.price VALUES (1, 0)",
    );
    assert!(cluster.nodes.iter().all(|node| node.sql("SELECT cents FROM shop.price") == "0\n"));
    Some((cluster, new))
}

fn obstacles(cluster: &Cluster) -> Vec<Value> {
    let is_one =
        |one: &Value| one["severity"] != "info" && one["rule"].as_str().is_some_and(|id| id.starts_with("upgrade-"));
    diagnoses(cluster, &["check", "--upgrade-to=11.8"]).into_iter().filter(is_one).collect()
}

/// Runs the line of the runbook that begins so, with the node's option file in place of the machine's.
fn run_step(runbook: &str, program: &str, node: &Node) {
    let line =
        runbook.lines().find_map(|line| line.trim_start_matches([' ', '$']).strip_prefix(&format!("{program} -")));
    let rest = line.unwrap_or_else(|| panic!("no {program} in {runbook}"));
    let command = format!("{program} --defaults-file={} -{rest}", node.configuration().display());
    finish(node.release.command("sh").args(["-c", &command]));
}

#[test]
fn a_rolling_upgrade_by_the_runbook_loses_nothing() {
    let Some((mut cluster, new)) = before_the_upgrade() else { return };
    let runbook = String::from_utf8(Sandbox::new().run(&["runbook", "rolling-upgrade"]).out).expect("text");
    let found = obstacles(&cluster);
    assert!(!found.is_empty());
    let pasted: Vec<&str> = found.iter().filter_map(|one| one["remedy"][0]["paste"].as_str()).collect();
    cluster.nodes.iter_mut().for_each(|node| node.more = format!("[mariadbd]\n{}\n", pasted.join("\n")));
    assert_eq!(obstacles(&cluster), [Value::Null; 0]);

    for index in 0..3 {
        assert!(cluster.nodes[index].stop().success());
        cluster.nodes[(index + 1) % 3].sql("UPDATE shop.price SET cents = cents + 1");
        let node = &mut cluster.nodes[index];
        node.release = new.clone();
        run_step(&runbook, "mariadbd", node);
        node.set("wsrep_on", "OFF");
        node.start();
        node.wait_for("ready for connections");
        run_step(&runbook, "mariadb-upgrade", node);
        node.stop();
        node.set("wsrep_on", "ON");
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
fn an_upgrade_against_the_runbook_is_explained() {
    let Some((mut cluster, new)) = before_the_upgrade() else { return };
    let node = &mut cluster.nodes[2];
    node.stop();
    node.release = new;
    node.start();
    node.wait_until_synced();
    node.sql(
        "CREATE TABLE shop.likeness (id INT PRIMARY KEY, point VECTOR(2)); INSERT INTO shop.likeness (id) VALUES (1)",
    );
    node.wait_for("is inconsistent with group");
    assert_eq!(first_is(&cluster, &[], &["schema-change-of-newer-member"])["node"], "node3");
}

//! Tests the procedures of `galera-rca runbook` and `galera-rca bootstrap` on real clusters. During a runbook
//! procedure, a node may leave the cluster only for its own restart.
//!
//! If MariaDB is not installed, the tests print a notice and pass; see CONTRIBUTING.md.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::cluster::tools::WITHOUT_SUDO;
use crate::support::cluster::{TestCluster, TestNode, VALID};
use crate::support::wait::TimedCommand as _;

const RELOAD_TLS_SQL: &str = "FLUSH SSL";

fn restart(cluster: &mut TestCluster, index: usize) {
    let node = &mut cluster.nodes[index];
    node.stop();
    node.start();
    node.wait_until_synced();
    assert_full_membership(cluster);
}

fn assert_full_membership(cluster: &TestCluster) {
    for node in &cluster.nodes {
        let size = node.sql("SHOW STATUS LIKE 'wsrep_cluster_size'");
        assert_eq!(size.trim(), format!("wsrep_cluster_size\t{}", cluster.nodes.len()), "{}", node.name);
    }
}

fn write_ca_bundle(node: &TestNode, authorities: &[&crate::support::cluster::TestCa]) {
    let bundle =
        authorities.iter().flat_map(|authority| fs::read(authority.certificate_path()).expect("a certificate"));
    fs::write(node.directory.join("ca.pem"), bundle.collect::<Vec<u8>>()).expect("written");
}

#[test]
#[ignore = "needs root and MariaDB"]
fn ca_rotation_keeps_all_members() {
    let mut cluster = TestCluster::new(2);
    let old_ca = cluster.enable_tls();
    let new_ca = cluster.create_ca("Galera CA 2");
    cluster.start();
    for node in &cluster.nodes {
        write_ca_bundle(node, &[&old_ca, &new_ca]);
        node.sql(RELOAD_TLS_SQL);
    }
    for node in &cluster.nodes {
        node.issue_certificate(&new_ca, VALID);
        node.sql(RELOAD_TLS_SQL);
        assert_full_membership(&cluster);
    }
    for index in [1, 0] {
        write_ca_bundle(&cluster.nodes[index], &[&new_ca]);
        restart(&mut cluster, index);
    }
}

#[test]
#[ignore = "needs root and MariaDB"]
fn enabling_tls_keeps_all_members() {
    let mut cluster = TestCluster::new(2);
    cluster.start();
    cluster.enable_tls();
    for index in [1, 0] {
        cluster.nodes[index].set_provider_option("socket.dynamic", "true");
        restart(&mut cluster, index);
    }
    for index in [1, 0] {
        cluster.nodes[index].provider_options.remove("socket.dynamic");
        restart(&mut cluster, index);
    }
    assert!(cluster.nodes[0].log_text().contains("listening at ssl://"));
}

/// Runs `galera-rca bootstrap` in `directory` on the logs of all nodes and returns its JSON output.
fn run_bootstrap(cluster: &TestCluster, directory: &Path, extra_args: &[String]) -> Value {
    let logs = cluster
        .nodes
        .iter()
        .flat_map(|node| ["--node".to_owned(), format!("{}={}", node.name, node.log_path().display())]);
    let mut command = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
    command.args(["bootstrap", "--format", "json"]).args(logs).args(extra_args).current_dir(directory);
    let output = command.timed_output().expect("it starts");
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{error}: {output:?}"))
}

/// Runs commands exactly as printed, as root would on the node's host: the programs read the node's option file.
fn run_printed_commands(node: &TestNode, directory: &Path, commands: &[&str]) {
    let home = node.directory.join("home");
    fs::create_dir_all(&home).expect("a folder");
    fs::copy(node.config_path(), home.join(".my.cnf")).expect("copied");
    // The log of MariaDB 10.11 does not name the data directory, so the operator fills it in.
    let script = commands.join("\n").replace("<datadir>", &node.data_dir().to_string_lossy());
    // The servers of all tests share one host, and differ in their loopback addresses.
    let script = script.replace("TCP-LISTEN:4567", &format!("TCP-LISTEN:4567,bind={}", node.address));
    // The tests have no systemd, and run these commands only on stopped servers.
    let script = format!("systemctl() {{ echo inactive; }}\n{script}");
    let output = Command::new("sh")
        .args(["-ec", &format!("{WITHOUT_SUDO}\n{script}")])
        .env("HOME", home)
        .current_dir(directory)
        .timed_output();
    let output = output.expect("it starts");
    assert!(output.status.success(), "{commands:?}: {output:?}");
}

fn step_commands(step: &Value) -> Vec<&str> {
    step["run"].as_array().expect("a list").iter().filter_map(Value::as_str).collect()
}

/// Runs the position recovery command that `bootstrap` requests for each node in turn, and returns the `--node`
/// arguments that pass the output files back to it.
fn recover_positions(cluster: &TestCluster, directory: &Path, answer: &Value) -> Vec<String> {
    let requested_commands: Vec<&str> =
        answer["refusals"].as_array().expect("a list").iter().filter_map(|refusal| refusal["run"].as_str()).collect();
    let mut arguments = Vec::new();
    for node in &cluster.nodes {
        let file = format!("{}-recovered.log", node.name);
        let command = requested_commands
            .iter()
            .find(|command| command.contains(&format!("2> {file}")))
            .unwrap_or_else(|| panic!("{answer:#}"));
        run_printed_commands(node, directory, &[command]);
        arguments.extend(["--node".to_owned(), format!("{}={file}", node.name)]);
    }
    arguments
}

#[test]
#[ignore = "needs root and MariaDB"]
fn bootstrap_after_all_nodes_were_killed_loses_no_rows() {
    let mut cluster = TestCluster::new(3);
    for node in &mut cluster.nodes {
        node.set_option("innodb_flush_log_at_trx_commit", "1");
    }
    cluster.start();
    cluster.nodes[0]
        .sql("CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY); INSERT INTO shop.orders VALUES (1)");
    cluster.nodes[2].kill("KILL");
    cluster.nodes[0].wait_for("memb_num = 2");
    cluster.nodes[0].sql("INSERT INTO shop.orders VALUES (2), (3)");
    cluster.nodes[1].kill("KILL");
    cluster.nodes[0].kill("KILL");

    let directory = TempDir::new().expect("a folder");
    let first_answer = run_bootstrap(&cluster, directory.path(), &[]);
    assert!(first_answer["bootstrap"].is_null(), "{first_answer:#}");
    let recovery_args = recover_positions(&cluster, directory.path(), &first_answer);
    let answer = run_bootstrap(&cluster, directory.path(), &recovery_args);
    let chosen =
        cluster.nodes.iter().position(|node| answer["bootstrap"] == *node.name).unwrap_or_else(|| panic!("{answer:#}"));
    assert_ne!(chosen, 2, "node3 lacks the last writes");
    for step in answer["steps"].as_array().expect("a list") {
        for command in step_commands(step) {
            // The tests have no systemd, so the nodes are started directly, the way their service would start them.
            match command {
                _ if command.contains("sudo galera_new_cluster") => {
                    let guards = command.replace("sudo galera_new_cluster", "true");
                    run_printed_commands(&cluster.nodes[chosen], directory.path(), &[&guards]);
                    cluster.nodes[chosen].bootstrap();
                    cluster.nodes[chosen].wait_until_synced();
                }
                _ if command.contains("sudo systemctl start mariadb") => {
                    let node = cluster.nodes.iter_mut().find(|node| step["on"] == *node.name).expect("a node");
                    let guard = command.replace("sudo systemctl start mariadb", "true");
                    run_printed_commands(node, directory.path(), &[&guard]);
                    node.start();
                    node.wait_until_synced();
                }
                _ => run_printed_commands(&cluster.nodes[chosen], directory.path(), &[command]),
            }
        }
    }
    assert_full_membership(&cluster);
    for node in &cluster.nodes {
        assert_eq!(node.sql("SELECT COUNT(*) FROM shop.orders").trim(), "3", "{}", node.name);
    }
}

#[test]
#[ignore = "needs root and MariaDB"]
fn diverged_nodes_are_compared_before_either_is_discarded() {
    let mut cluster = TestCluster::new(2);
    cluster.start();
    cluster.nodes[0].sql("CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY)");
    cluster.nodes[1].stop();
    cluster.nodes[0].sql("INSERT INTO shop.orders VALUES (1)");
    cluster.nodes[0].stop();
    // Imitate an operator who picks the wrong node and sets `safe_to_bootstrap` by hand.
    let state = cluster.nodes[1].data_dir().join("grastate.dat");
    let text = fs::read_to_string(&state).expect("text");
    fs::write(&state, text.replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1")).expect("written");
    cluster.nodes[1].bootstrap();
    cluster.nodes[1].wait_until_synced();
    cluster.nodes[1].sql("INSERT INTO shop.orders VALUES (7), (8); INSERT INTO shop.orders VALUES (9)");
    cluster.nodes[1].stop();

    let directory = TempDir::new().expect("a folder");
    let files: Vec<String> = cluster
        .nodes
        .iter()
        .flat_map(|node| ["--node".to_owned(), format!("{}={}/grastate.dat", node.name, node.data_dir().display())])
        .collect();
    let answer = run_bootstrap(&cluster, directory.path(), &files);
    assert!(answer["bootstrap"].is_null() && answer["sides"].as_array().map(Vec::len) == Some(2), "{answer:#}");
    let compare = answer["compare"].as_array().expect("a list");
    for step in compare.iter().filter(|step| step["action"] != "compare") {
        for node in cluster
            .nodes
            .iter()
            .filter(|node| step["nodes"].as_array().is_some_and(|names| names.contains(&node.name.as_str().into())))
        {
            run_printed_commands(node, directory.path(), &step_commands(step));
        }
    }
    let rows = |name: &str| {
        let node = cluster.nodes.iter().find(|node| node.name == name).expect("a node");
        // The name of the copy ends with the time of the plan.
        let beside_data = fs::read_dir(node.data_dir().join("..")).expect("a folder");
        let mut paths = beside_data.map(|entry| entry.expect("an entry").path().display().to_string());
        let file = format!("{}/{name}-dump.sql", paths.find(|path| path.contains(".copy-")).expect("a copy"));
        let dump = fs::read_to_string(&file).unwrap_or_else(|error| panic!("{file}: {error}\n{answer:#}"));
        dump.lines().filter(|line| line.starts_with("INSERT INTO `orders`")).map(str::to_owned).collect::<Vec<_>>()
    };
    let row = |id: u8| format!("INSERT INTO `orders` VALUES ({id});");
    assert_eq!((rows("node1"), rows("node2")), (vec![row(1)], vec![row(7), row(8), row(9)]));
}

//! Tests the reports for logs from real Debian hosts with systemd, journald, rsyslog and logrotate, and that their
//! commands work as printed.

use std::fs;

use galera_rca_node::configuration::load;
use galera_rca_readiness::NodeConfig;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::Session;

use crate::support::{Sandbox, assert_phrases, read_sample_with_shutdown, repo_root};

#[test]
fn failed_starts_do_not_prevent_a_bootstrap() {
    let case = "tests/incidents/bootstrap/all-down-after-a-failed-start/evidence.tar.xz";
    assert_phrases(
        &Sandbox::new().run_at_root(&["bootstrap", case]).text(),
        &["BOOTSTRAP db2", "sudo galera_new_cluster"],
        &["may still"],
    );
}

#[test]
fn a_failed_position_recovery_is_not_resolved_by_its_own_output() {
    let input = "tests/incidents/startup/socket-unit-holds-the-port";
    let document = Sandbox::new().run_at_root(&["--json", input]).json();
    let mut diagnoses = document["diagnoses"].as_array().expect("a list").iter();
    let recovery = diagnoses.find(|diagnosis| diagnosis["rule"] == "position-recovery-failed").expect("a diagnosis");
    assert!(recovery["in_service_since"].is_null() && !recovery["effect"].is_null(), "{recovery}");
}

#[test]
fn no_command_enters_a_stopped_container() {
    let log =
        fs::read_to_string(repo_root().join("tests/incidents/containers/pod-has-exited/shop-db-1.log")).expect("a log");
    let sandbox = Sandbox::new();
    sandbox.write("db.log", log.lines().skip(1).map(|line| format!("galera1  | {line}\n")).collect::<String>());
    let report = sandbox.run(&["--format=json", "db.log"]).text();
    assert!(
        report.contains("docker run --rm --volumes-from galera1:ro") && !report.contains("docker exec"),
        "{report}"
    );
}

#[test]
fn the_option_files_of_this_host_complete_the_commands() {
    let sandbox = Sandbox::new();
    sandbox.write("my.cnf", "[mysqld]\ndatadir = /srv/data\n");
    let options = load(&galera_rca_host::probe::file::LocalFiles, &[sandbox.path("my.cnf").as_path()]);
    let scanner = Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the rules")).expect("a scanner");
    let mut session = Session::new(&scanner);
    session.feed("db1.log", b"2026-11-24  8:00:00 0 [ERROR] mariadbd: Disk is full writing './binlog.000001' (Errcode: 28 \"No space left on device\")\n");
    let mut inputs = session.finish();
    inputs.local_configuration = Some(NodeConfig::new(Some("db1"), options, None));
    let document = inputs.document(&scanner.table, inputs.host_env());
    let commands: Vec<&str> = document.diagnoses[0].verify.iter().map(|check| check.run.as_str()).collect();
    assert!(commands.contains(&"sudo du -xhd1 /srv/data"), "{commands:?}");
}

#[test]
fn a_closed_socket_shows_a_start_only_if_the_unit_is_active() {
    let sandbox = Sandbox::new();
    let log = String::from_utf8(read_sample_with_shutdown("kill9-one-restart/node2.log")).expect("text");
    sandbox.write("db2.node/error.log", log);
    sandbox.write(
        "db2.node/not-collected.txt",
        "cannot query the server's status: ERROR 2002 (HY000): Can't connect to local server through socket\n",
    );
    for (unit_state, expected) in [("inactive", "stopped"), ("activating", "joining")] {
        sandbox.write("db2.node/unit.txt", format!("Id=mariadb.service\nLoadState=loaded\nActiveState={unit_state}\n"));
        let document = sandbox.run(&["--json", "db2.node"]).json();
        let nodes = document["now"].as_array().expect("the states");
        let node = nodes.iter().find(|node| node["own_log"] == true).expect("the node");
        assert_eq!(node["state"], expected, "{unit_state}");
    }
}

//! Tests that the commands of this program, and the checks that it prints, leave nothing behind in a cluster with TLS.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::process::Command;
use std::{env, fs};

use regex::Regex;
use serde_json::Value;

use super::collect::start_ssh_servers;
use super::stall::socket;
use crate::support::cluster::{GROUP_PORT, TestCluster, TestNode};
use crate::support::prerequisites::require_programs;
use crate::support::wait::{TimedCommand as _, wait_until};
use crate::support::{RunOutput, Sandbox, repo_root, run_command};

const RUNS: usize = 5;

/// A rule whose checks make `verify` test the group ports and the certificate. Every server logs its line.
const RULE: &str = r#"
title = "The ports and the certificate of {node} are in question"
severity = "error"
role = "cause"
[[match]]
text = "ready for connections"
[diagnosis]
cause = "This is a test."
why = "This is a test."
impact = "There is none."
[[verify]]
condition = "group-port-open"
[[verify]]
condition = "trusted-by-peers"
[[verify]]
condition = "cipher-in-common"
[[verify]]
condition = "same-encryption"
"#;

/// Returns the number of sockets that the server of `node` has open.
fn count_sockets(node: &TestNode) -> usize {
    let descriptors = fs::read_dir(format!("/proc/{}/fd", node.process_id())).expect("the server runs").flatten();
    let targets = descriptors.filter_map(|entry| fs::read_link(entry.path()).ok());
    targets.filter(|target| target.to_string_lossy().starts_with("socket:")).count()
}

/// Returns the templates of all commands in `rules/` that open a connection to a port.
fn connecting_commands() -> BTreeSet<String> {
    let command =
        Regex::new(r#"(?m)^(?:(?:check\.)?(?:run|check) *= \[?| +)"(.*(?:\bnc |s_client|/dev/tcp|TCP:).*)"[\],]?$"#);
    let (command, mut commands) = (command.expect("an expression"), BTreeSet::new());
    let mut paths = vec![repo_root().join("rules")];
    while let Some(path) = paths.pop() {
        paths.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
        let text = fs::read_to_string(&path).unwrap_or_default();
        commands.extend(command.captures_iter(&text).map(|captures| captures[1].to_owned()));
    }
    commands
}

/// Runs every printed check that opens a connection, as a user would for this port of `node`.
fn run_printed_checks(node: &TestNode, port: u16) {
    let placeholder = |pattern| Regex::new(pattern).expect("an expression");
    let (host_name, port_number) =
        (placeholder(r"\{[a-z_]+\.bracketed\}|HOST"), placeholder(r"\{[a-z_.]*port[^}]*\}|4567"));
    let commands = connecting_commands();
    assert!(commands.len() >= 4, "{commands:?}");

    for template in commands {
        // The guard of a bootstrap tests only group ports, and must fail because this one is open.
        let is_guard = template.contains("for peer in");
        if is_guard && port != GROUP_PORT {
            continue;
        }
        let template = template.replace("{command}", "HOST:4567");
        let command = host_name.replace_all(&template, node.address.to_string());
        let command = port_number.replace_all(&command, port.to_string());
        let mut shell = Command::new("bash");
        shell.args(["-c", &command, "bash", "cert.pem", "key.pem"]).current_dir(&node.directory);
        let output = shell.timed_output().expect("bash");

        // The check of a key has a closed port of its own.
        let errors = String::from_utf8_lossy(&output.stderr);
        let is_right =
            if command.ends_with(":1") { errors.contains("refused") } else { output.status.success() != is_guard };
        assert!(is_right, "{command}: {errors}");
    }
}

fn run(sandbox: &Sandbox, line: &str) -> RunOutput {
    let ran = run_command(sandbox.command().env("PATH", env::var("PATH").expect("a PATH")).args(line.split(' ')));
    assert!(ran.code < 2, "{line}: {}{}", ran.stderr, ran.text());
    ran
}

/// Returns the rules of all diagnoses, including notes, of the logs of a cluster.
fn findings(sandbox: &Sandbox, cluster: &TestCluster) -> BTreeSet<String> {
    let logs = cluster.nodes.iter().map(TestNode::log_path);
    let document = run_command(sandbox.command().arg("--json").args(logs)).json();
    document["diagnoses"].as_array().expect("diagnoses").iter().map(|diagnosis| diagnosis["rule"].to_string()).collect()
}

/// Returns what the test of the ports has observed on all nodes.
fn observed_ports(ran: &RunOutput) -> String {
    let document = ran.json();
    let diagnoses = document["diagnoses"].as_array().expect("diagnoses").iter();
    diagnoses.filter(|diagnosis| diagnosis["rule"] == "probes").map(Value::to_string).collect()
}

#[test]
#[ignore = "needs root, MariaDB, socat, sshd and sudo"]
fn commands_and_printed_checks_leave_nothing_behind() {
    require_programs(&["socat", "sshd", "ssh", "sudo"]);
    let mut cluster = TestCluster::new(3);
    cluster.enable_tls();
    cluster.start();
    let sandbox = Sandbox::new();
    let _ssh_servers = start_ssh_servers(&sandbox, &cluster);
    sandbox.write("rules/probes.toml", RULE);

    let first = &cluster.nodes[0];
    let (log, options) = (first.log_path().display().to_string(), first.config_path().display().to_string());
    let sockets = Vec::from_iter(cluster.nodes.iter().map(socket)).join(" ");
    let verify_here = format!("verify --yes --json --rules rules --on node1 --config {options} {log}");
    let verify_over_ssh = "verify --yes --json --rules rules -F ssh_config --ssh db1 --ssh db2 --ssh db3";
    // This stands for a joiner that waits for its donor, and accepts only one connection.
    let transfer = TcpListener::bind((first.address, 0)).expect("a free port");

    let all_sockets = || Vec::from_iter(cluster.nodes.iter().map(count_sockets));
    let galera_lines = || Vec::from_iter(cluster.nodes.iter().map(|node| node.log_text().matches("Failed to").count()));
    let (sockets_before, lines_before, findings_before) = (all_sockets(), galera_lines(), findings(&sandbox, &cluster));

    for _ in 0..RUNS {
        assert_eq!(run(&sandbox, "collect -F ssh_config -o all.tar.gz --force db1 db2 db3").code, 0);
        for verify in [&verify_here, verify_over_ssh] {
            let observed = observed_ports(&run(&sandbox, verify));
            assert!(observed.contains("is open"), "{verify}: {observed}");
        }
        run(&sandbox, &format!("check {options}"));
        assert_eq!(run(&sandbox, &format!("stall --interval 1s {sockets}")).code, 0);
        assert_eq!(run(&sandbox, &format!("compare {sockets}")).code, 0);

        cluster.nodes.iter().for_each(|node| run_printed_checks(node, GROUP_PORT));
        run_printed_checks(first, transfer.local_addr().expect("an address").port());
    }
    let observed = observed_ports(&run(&sandbox, &format!("{verify_over_ssh} --no-port-probes")));
    assert!(observed.contains("was not tested") && !observed.contains("is open"), "{observed}");

    // A server closes the socket of a client a moment after that client has exited.
    let what = format!("as many sockets as before: {sockets_before:?}, and now {:?}", all_sockets());
    wait_until(&what, || all_sockets() == sockets_before);
    assert_eq!((galera_lines(), findings(&sandbox, &cluster)), (lines_before, findings_before));
    transfer.set_nonblocking(true).expect("a socket");
    assert!(transfer.accept().is_err(), "a check has taken the place of the donor");

    let line = format!("follow --live={} --user nobody --interval 1s --timeout 4 {log}", socket(first));
    let followed = run(&sandbox, &line).text();
    assert!(followed.matches("could not log in").count() == 1 && followed.contains("0 incidents"), "{followed}");
}

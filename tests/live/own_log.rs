//! Tests that the program finds the local server's log when it is run without arguments on a database host.

use std::process::{Command, Stdio};

use crate::support::cluster::TestCluster;
use crate::support::wait::TimedCommand as _;

#[test]
#[ignore = "needs root and MariaDB"]
fn without_arguments_the_log_of_the_running_server_is_read() {
    let mut cluster = TestCluster::new(1);
    cluster.start();
    let mut program = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
    let output = program.arg("--format=json").stdin(Stdio::null()).timed_output().expect("it runs");
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    // The logs of servers started by concurrent tests are read too, so only this log's presence is asserted.
    let log = cluster.nodes[0].log_path().display().to_string();
    assert!(stderr.contains(&format!("reading {log}: mariadbd")) && stderr.contains("galera-rca collect"), "{stderr}");
    assert!(stdout.contains(&log), "{stdout}");
}

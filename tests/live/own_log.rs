//! The program without arguments, on a database host.

use std::process::{Command, Stdio};

use crate::support::cluster::Cluster;

#[test]
fn without_arguments_the_log_of_the_running_server_is_read() {
    let Some(mut cluster) = Cluster::new(1) else { return };
    cluster.start();
    let mut program = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
    let ran = program.arg("--format=json").stdin(Stdio::null()).output().expect("it runs");
    let [out, said] = [&ran.stdout, &ran.stderr].map(|text| String::from_utf8_lossy(text));
    // The servers of other tests are read, too.
    let log = cluster.nodes[0].log().display().to_string();
    assert!(said.contains(&format!("reading {log}: mariadbd")) && said.contains("other nodes"), "{said}");
    assert!(out.contains(&log), "{out}");
}

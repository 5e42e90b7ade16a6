//! Tests that `bootstrap` uses the positions and exits that the logs already show.

use serde_json::Value;

use super::{grastate_text, run_with_size_3};
use crate::support::Sandbox;
use crate::support::simulator::{CLUSTER_UUID, ClusterAction, SimulatedCluster};

/// Returns a cluster of three nodes after `actions`, which are 15 seconds apart.
fn cluster_after(actions: &[ClusterAction]) -> SimulatedCluster {
    let mut world = SimulatedCluster::new(3);
    world.start_all(false);
    for action in actions {
        world.advance_clock(15);
        world.apply(*action);
    }
    world
}

/// Returns a cluster whose nodes shut down one by one, with db2 last.
fn stopped_cluster() -> SimulatedCluster {
    use ClusterAction::{Stop, Write};
    cluster_after(&[Stop(2), Write(0, 5), Stop(0), Write(1, 5), Stop(1)])
}

/// Runs `bootstrap` on the logs, and optionally on the state files.
fn answer(world: &SimulatedCluster, with_state_files: bool) -> Value {
    let sandbox = Sandbox::new();
    let mut arguments = Vec::new();
    for (index, server) in world.servers.iter().enumerate() {
        let name = SimulatedCluster::name(index);
        sandbox.write(&format!("{name}.log"), &server.log);
        arguments.push(format!("--node={name}={name}.log"));
        if with_state_files {
            sandbox.write(&format!("{name}.dat"), grastate_text(server.state.seqno, u8::from(server.state.safe)));
            arguments.push(format!("--node={name}={name}.dat"));
        }
    }
    run_with_size_3(&sandbox, &arguments.iter().map(String::as_str).collect::<Vec<_>>()).json()
}

/// Starts every server once more. Each finds no primary component, and aborts if `aborts` is set.
fn start_without_primary(world: &mut SimulatedCluster, aborts: bool) {
    for server in &mut world.servers {
        let (time, seqno, safe) = ("2024-10-04  1:00:00 0", server.state.seqno, u8::from(server.state.safe));
        server.log += &format!(
            "{time} [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 900\n\
             {time} [Note] WSREP: Found saved state: {CLUSTER_UUID}:{seqno}, safe_to_bootstrap: {safe}\n"
        );
        if aborts {
            server.log += "2024-10-04  1:00:31 0 [ERROR] Aborting\n";
        }
        server.state.seqno = -1;
    }
}

#[test]
fn failed_start_explains_the_missing_seqno_in_the_state_file() {
    let mut world = stopped_cluster();
    start_without_primary(&mut world, true);
    for with_state_files in [false, true] {
        let answer = answer(&world, with_state_files);
        assert_eq!(answer["bootstrap"], "db2", "{answer}");
    }
    // The flag has changed since the log was copied, so db1 may have been bootstrapped.
    world.servers[0].state.safe = true;
    let answer = answer(&world, true);
    assert!(answer["refusals"].to_string().contains("db1 may still be running"), "{answer}");
}

#[test]
fn server_that_may_be_running_gets_a_command_that_settles_it() {
    let mut world = stopped_cluster();
    start_without_primary(&mut world, false);
    let answer = answer(&world, true);
    assert!(answer["bootstrap"].is_null(), "{answer}");
    assert!(answer["refusals"].to_string().contains("--wsrep-recover --disable-log-error 2> db2-recovered.log"));
}

#[test]
fn clean_shutdowns_decide_without_state_files() {
    let mut world = stopped_cluster();
    let decided = answer(&world, false);
    assert_eq!(decided["bootstrap"], "db2", "{decided}");
    // Nothing in the log explains why the seqno is gone.
    world.servers[0].state.seqno = -1;
    assert!(answer(&world, true)["bootstrap"].is_null());
}

#[test]
fn rotated_logs_do_not_contradict_the_state_files() {
    let mut world = stopped_cluster();
    for server in &mut world.servers {
        let shutdown = server.log.rfind("Normal shutdown").expect("a shutdown");
        let line_start = server.log[..shutdown].rfind('\n').expect("an earlier line") + 1;
        server.log.drain(..line_start);
    }
    let answer = answer(&world, true);
    assert_eq!(answer["bootstrap"], "db2", "{answer}");
}

#[test]
fn crashed_node_is_behind_the_members_that_continued() {
    use ClusterAction::{Kill, Stop, Write};
    let mut world = cluster_after(&[Write(0, 5), Kill(2), Write(0, 5), Stop(0), Stop(1)]);
    let silent = answer(&world, true);
    assert!(silent["refusals"].to_string().contains("db3 may still be running"), "{silent}");

    world.servers[2].log += "241004  0:00:39 [ERROR] mysqld got signal 11 ;\n";
    let crashed = answer(&world, true);
    assert_eq!(crashed["bootstrap"], "db2", "{crashed}");

    // Only a bootstrap after the log was copied can have set this flag.
    world.servers[2].state.safe = true;
    assert!(answer(&world, true)["bootstrap"].is_null());
}

#[test]
fn killed_last_member_is_named_as_likely_but_not_chosen() {
    use ClusterAction::{Kill, Stop, Write};
    let answer = answer(&cluster_after(&[Stop(2), Stop(0), Write(1, 5), Kill(1)]), true);
    let refusals = answer["refusals"].to_string();
    assert!(answer["bootstrap"].is_null() && refusals.contains("db2 is unknown. It was the last member"), "{answer}");
}

#[test]
fn rotated_log_without_a_primary_view_does_not_show_the_cluster_size() {
    let log = "tests/incidents/startup/socket-unit-holds-the-port/db3.log";
    let answer = Sandbox::new().run_at_root(&["bootstrap", "--format=json", log]).json();
    assert!(answer["bootstrap"].is_null() && answer.to_string().contains("cluster size is not proven"), "{answer}");
}

//! Replays histories of the simulator on a real cluster, and compares both after every action.

use std::collections::BTreeMap;
use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::support::cluster::tools::{command_as_server, run_checked};
use crate::support::cluster::{PortBlock, TestCluster, TestNode};
use crate::support::seeded::SeededChoices;
use crate::support::simulator::history::{History, WRITES_BETWEEN_ACTIONS};
use crate::support::simulator::{ClusterAction, ServerState, SimulatedCluster};

const HISTORIES: usize = 20;

/// How long real servers may take to reach the state of the simulated ones.
const TIMEOUT: Duration = Duration::from_secs(90);

/// How long a server must wait for a primary component before it counts as waiting, and not as starting.
const SETTLE_PERIOD: Duration = Duration::from_secs(4);

/// What is compared for each node.
#[derive(Debug, PartialEq, Eq)]
struct Observation {
    state: ServerState,
    is_marked_safe: bool,
    /// The number of nodes with a lower seqno. Real servers may need more views than simulated ones, so the seqnos
    /// themselves differ.
    rank: usize,
}

struct RealCluster {
    cluster: TestCluster,
    /// The blocks between two nodes, by their indexes.
    blocks: BTreeMap<(usize, usize), PortBlock>,
    /// The last known seqno of each node.
    seqnos: Vec<i64>,
}

impl RealCluster {
    fn start() -> Self {
        let mut cluster = TestCluster::new(3);
        for node in &mut cluster.nodes {
            // The simulated servers lose no commit in a crash.
            node.set_option("innodb_flush_log_at_trx_commit", "1");
            node.set_provider_option("pc.wait_prim_timeout", "PT12S");
        }
        cluster.start();
        cluster.nodes[0].sql("CREATE DATABASE shop; CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY)");
        Self { cluster, blocks: BTreeMap::new(), seqnos: vec![0; 3] }
    }

    /// Performs the action that has changed the simulated cluster from `before` to `after`.
    fn apply(&mut self, action: ClusterAction, before: &SimulatedCluster, after: &SimulatedCluster) {
        let index = action.member();
        let own = match action {
            ClusterAction::AttemptStart(_) => before.reachable_component(),
            ClusterAction::Bootstrap(_) | ClusterAction::Isolate(_) => None,
            _ => before.servers[index].component,
        };
        for peer in (0..3).filter(|peer| *peer != index) {
            let (pair, other) = ((index.min(peer), index.max(peer)), before.servers[peer].component);
            if other.is_some() && other != own {
                let addresses = (self.cluster.nodes[pair.0].address, self.cluster.nodes[pair.1].address);
                self.blocks.entry(pair).or_insert_with(|| PortBlock::between(addresses.0, addresses.1));
            } else {
                self.blocks.remove(&pair);
            }
        }
        let node = &mut self.cluster.nodes[index];
        match action {
            // A server that waits for a primary component ignores the shutdown, and plans kill it.
            ClusterAction::Stop(_) if before.state(index) != ServerState::Waiting => drop(node.stop()),
            ClusterAction::Stop(_) | ClusterAction::Kill(_) => drop(node.kill("KILL")),
            ClusterAction::AttemptStart(_) => node.start(),
            ClusterAction::Bootstrap(_) => {
                let path = node.data_dir().join("grastate.dat");
                let text = fs::read_to_string(&path).expect("a state file");
                fs::write(path, text.replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1")).expect("written");
                node.bootstrap();
            }
            ClusterAction::ForcePrimary(_) => drop(node.sql("SET GLOBAL wsrep_provider_options='pc.bootstrap=1'")),
            _ => {}
        }
        self.wait_for_states(after);
    }

    /// Waits until all servers have the states and the views of the simulated ones, or until [`TIMEOUT`].
    fn wait_for_states(&mut self, simulated: &SimulatedCluster) {
        let size = |index: usize| {
            simulated.primary_components().into_iter().find(|own| own.contains(&index)).map(|own| own.len())
        };
        let expected = Vec::from_iter((0..3).map(|index| (simulated.state(index), size(index))));
        let settle_period = if expected.iter().any(|(state, _)| *state == ServerState::Waiting) {
            SETTLE_PERIOD
        } else {
            Duration::ZERO
        };
        let (started, mut differed_at) = (Instant::now(), Instant::now());
        while started.elapsed() < TIMEOUT {
            if Vec::from_iter(self.cluster.nodes.iter_mut().map(query_state)) != expected {
                differed_at = Instant::now();
            } else if differed_at.elapsed() >= settle_period {
                return;
            }
            sleep(Duration::from_millis(300));
        }
    }

    fn commit_writes(&self, simulated: &SimulatedCluster) {
        for members in simulated.primary_components() {
            let inserts = "INSERT INTO shop.orders VALUES ();".repeat(WRITES_BETWEEN_ACTIONS.into());
            self.cluster.nodes[members[0]].try_sql(&inserts);
            for member in members {
                self.cluster.nodes[member].try_sql("SET wsrep_sync_wait = 1; SELECT COUNT(*) FROM shop.orders");
            }
        }
    }

    fn observe(&mut self, changed: usize) -> Vec<Observation> {
        let mut states = Vec::new();
        for (index, node) in self.cluster.nodes.iter_mut().enumerate() {
            let (state, _) = query_state(node);
            let known = node.options.contains_key("wsrep_start_position") && index != changed;
            match state {
                ServerState::Synced | ServerState::NonPrimary => {
                    node.options.remove("wsrep_start_position");
                    self.seqnos[index] =
                        status(node, "wsrep_last_committed").and_then(|own| own.parse().ok()).expect("a seqno");
                }
                ServerState::Down if !known => self.seqnos[index] = recover_position(node),
                ServerState::Down | ServerState::Waiting => {}
            }
            let text = fs::read_to_string(node.data_dir().join("grastate.dat")).expect("a state file");
            states.push((state, text.contains("safe_to_bootstrap: 1")));
        }
        observations(&states, &self.seqnos)
    }
}

fn status(node: &TestNode, variable: &str) -> Option<String> {
    let row = node.try_sql(&format!("SHOW STATUS LIKE '{variable}'"))?;
    Some(row.trim().rsplit('\t').next()?.to_owned())
}

/// Returns the state of a server, and the size of its view if that is primary.
fn query_state(node: &mut TestNode) -> (ServerState, Option<usize>) {
    if !node.is_running() {
        return (ServerState::Down, None);
    }
    match status(node, "wsrep_cluster_status").as_deref() {
        Some("Primary") if status(node, "wsrep_local_state_comment").as_deref() == Some("Synced") => {
            (ServerState::Synced, status(node, "wsrep_cluster_size").and_then(|size| size.parse().ok()))
        }
        Some("non-Primary") => (ServerState::NonPrimary, None),
        _ => (ServerState::Waiting, None),
    }
}

/// Returns the seqno of a stopped server, and passes its position to the next start as the systemd unit does.
fn recover_position(node: &mut TestNode) -> i64 {
    let (defaults, log) =
        (format!("--defaults-file={}", node.config_path().display()), node.directory.join("log/recovery.log"));
    let arguments = [defaults, "--wsrep-recover".to_owned(), format!("--log-error={}", log.display())];
    run_checked(command_as_server(&node.release, "mariadbd").args(arguments));
    let text = fs::read_to_string(log).expect("the log of the recovery");
    let (_, rest) = text.rsplit_once("Recovered position: ").expect("a position");
    let position = rest.split([',', '\n']).next().unwrap_or_default();
    node.set_option("wsrep_start_position", position);
    position.rsplit(':').next().and_then(|seqno| seqno.parse().ok()).expect("a seqno")
}

fn observations(states: &[(ServerState, bool)], seqnos: &[i64]) -> Vec<Observation> {
    let observe = |(&(state, is_marked_safe), seqno): (&(ServerState, bool), &i64)| Observation {
        state,
        is_marked_safe,
        rank: seqnos.iter().filter(|other| *other < seqno).count(),
    };
    states.iter().zip(seqnos).map(observe).collect()
}

fn observe_simulator(cluster: &SimulatedCluster) -> Vec<Observation> {
    let states = Vec::from_iter((0..3).map(|index| (cluster.state(index), cluster.servers[index].state.safe)));
    observations(&states, &Vec::from_iter(cluster.servers.iter().map(|server| server.data.len() as i64)))
}

/// Replays a history, and returns the first difference.
fn replay(history: &History) -> Result<(), String> {
    let mut real = RealCluster::start();
    real.commit_writes(&history.cluster_after(0));
    for (count, &action) in history.actions.iter().enumerate() {
        let simulated = history.cluster_after(count + 1);
        real.apply(action, &history.cluster_after(count), &simulated);
        real.commit_writes(&simulated);
        let (observed, expected) = (real.observe(action.member()), observe_simulator(&simulated));
        if observed != expected {
            let log = real.cluster.nodes[action.member()].log_text();
            let last_lines = Vec::from_iter(log.lines().rev().take(40)).into_iter().rev();
            return Err(format!(
                "{history}, after action {}:\nreal      {observed:?} {:?}\nsimulated {expected:?}\n{}",
                count + 1,
                real.seqnos,
                Vec::from_iter(last_lines).join("\n")
            ));
        }
    }
    Ok(())
}

#[test]
#[ignore = "needs root and MariaDB, and runs nightly"]
fn long_running_simulator_agrees_with_real_servers() {
    let seed = std::env::var("GALERA_RCA_SEED").map_or(0, |seed| seed.parse().expect("a number"));
    let mut histories = SeededChoices::new(seed).shuffled(History::all(4));
    histories.retain(|history| history.actions.len() == 4);
    // The replays mostly wait for timeouts, so several run at once.
    let differences = std::thread::scope(|scope| {
        let replay_all = |chunk: &[History]| Vec::from_iter(chunk.iter().filter_map(|history| replay(history).err()));
        let threads =
            Vec::from_iter(histories[..HISTORIES].chunks(5).map(|chunk| scope.spawn(move || replay_all(chunk))));
        Vec::from_iter(threads.into_iter().flat_map(|thread| thread.join().expect("no panic")))
    });
    assert!(differences.is_empty(), "{} of {HISTORIES} differ:\n{}", differences.len(), differences.join("\n\n"));
}

//! Takes one real three-node cluster through a seeded sequence of faults and repairs, then checks `analyze` against the
//! true state at each checkpoint.
//!
//! The seed determines the faults, their order and their nodes, but not the timing. Only the oracle can fail a run: a
//! checkpoint at which the cluster is not in the intended state is skipped, and the run ends early if the cluster does
//! not recover. Both are reported on standard error.

mod cluster;

use std::env;
use std::path::Path;
use std::time::{Duration, Instant};

use cluster::{ChaosCluster, NODE_COUNT};
use strum::VariantArray;

use crate::support::chaos::oracle::{LogVariant, assert_matches_truth};
use crate::support::chaos::{FaultKind, Recording};
use crate::support::seeded::SeededChoices;

/// The faults that have the same outcome however slow the machine is. The others depend on how far a failing server
/// gets before it exits, or on whether its peers reconnect to it.
const DETERMINISTIC_FAULTS: [FaultKind; 4] =
    [FaultKind::Kill, FaultKind::Freeze, FaultKind::Partition, FaultKind::CleanStop];

/// The faults that are injected while another fault is in force. The node leaves the group gracefully and does not
/// join it again, so the last node keeps its quorum.
const SECOND_FAULTS: [FaultKind; 2] = [FaultKind::BadProviderOption, FaultKind::RefusedBootstrap];

/// What happens between two moments at which all nodes are synced.
#[derive(Clone, Copy)]
enum Episode {
    /// This fault, half of the time together with one of [`SECOND_FAULTS`] on another node.
    Fault(FaultKind),
    /// Two nodes are killed, and the third is shut down after it has lost quorum.
    FullOutage,
}

/// Runs each of `episodes` once in a seeded order, and then more of them until `min_duration` has passed. All servers
/// have ended when this returns, so that the analysis cannot find their processes.
fn record(seed: u64, episodes: &[Episode], min_duration: Duration) -> Recording {
    let started = Instant::now();
    let mut choices = SeededChoices::new(seed);
    let mut cluster = ChaosCluster::start(seed);
    let mut remaining = choices.shuffled(episodes);
    let mut finished_count = 0;
    while finished_count < episodes.len() || started.elapsed() < min_duration {
        if remaining.is_empty() {
            remaining = choices.shuffled(episodes);
        }
        if !cluster.begin_episode() {
            break;
        }
        run_episode(&mut cluster, *remaining.remove(0), &mut choices);
        finished_count += 1;
    }
    cluster.finish()
}

fn run_episode(cluster: &mut ChaosCluster, episode: Episode, choices: &mut SeededChoices) {
    let nodes = choices.shuffled(0..NODE_COUNT);
    match episode {
        Episode::Fault(kind) => {
            let mut faults = vec![(nodes[0], kind)];
            // A node that restarts next to two clusters could join either of them.
            if kind != FaultKind::ForcedBootstrap && choices.below(2) == 0 {
                faults.push((nodes[1], SECOND_FAULTS[choices.below(SECOND_FAULTS.len())]));
            }
            for (node, kind) in &faults {
                cluster.inject(*node, *kind);
            }
            for (node, _) in choices.shuffled(faults) {
                cluster.repair(node);
            }
        }
        Episode::FullOutage => {
            for (node, kind) in nodes.iter().zip([FaultKind::Kill, FaultKind::Kill, FaultKind::CleanStop]) {
                cluster.inject(*node, kind);
            }
            cluster.recover_from_outage(nodes[2]);
        }
    }
}

#[test]
#[ignore = "needs root and MariaDB"]
fn short_run_matches_the_truth() {
    const SEED: u64 = 4;
    let recording = record(SEED, &DETERMINISTIC_FAULTS.map(Episode::Fault), Duration::ZERO);
    assert_matches_truth(&recording, LogVariant::AsRecorded);
}

/// Injects every kind of fault at least once, which takes about four minutes, and continues until `CHAOS_SECONDS` have
/// passed. `CHAOS_SEED` sets the seed, and `CHAOS_OUTPUT` the directory in which the recording is saved.
#[test]
#[ignore = "needs root and MariaDB, and takes minutes"]
fn long_running_run_matches_the_truth() {
    let number = |name: &str| match env::var(name) {
        Ok(value) => value.parse().unwrap_or_else(|error| panic!("{name}={value}: {error}")),
        Err(_) => 0,
    };
    let mut episodes: Vec<Episode> = FaultKind::VARIANTS.iter().copied().map(Episode::Fault).collect();
    episodes.push(Episode::FullOutage);
    let recording = record(number("CHAOS_SEED"), &episodes, Duration::from_secs(number("CHAOS_SECONDS")));
    if let Some(directory) = env::var_os("CHAOS_OUTPUT") {
        recording.save(Path::new(&directory));
    }
    assert_matches_truth(&recording, LogVariant::AsRecorded);
}

//! Generates incidents that nobody chose on real clusters, and checks the diagnoses and plans against the servers.
//!
//! docs/internals/testing.md describes the environment variables and the checks.

mod catalog;
mod incident;
mod installation;

use std::path::Path;
use std::time::{Duration, Instant};
use std::{env, fs};

use self::catalog::{Catalog, create_lab};
use self::incident::run_episode;
use crate::support::episode::Episode;
use crate::support::episode::oracle::judge;
use crate::support::episode::results::format_results;
use crate::support::prerequisites::require_root;
use crate::support::seeded::SeededChoices;

/// A cluster serves this many episodes at most, so that a run covers many kinds of cluster. Its logs keep the earlier
/// incidents.
const MAX_EPISODES_PER_CLUSTER: usize = 5;

fn number(name: &str) -> u64 {
    let Ok(value) = env::var(name) else { return 0 };
    value.parse().unwrap_or_else(|error| panic!("{name}={value}: {error}"))
}

/// Runs episodes with consecutive seeds from `GALERA_RCA_SEED`, and starts none after `GALERA_RCA_SECONDS`.
///
/// Fails if a plan lost or diverged writes, if "none lost" was false, or if all episodes were spoiled. The other checks
/// have targets below 100%, and are only reported.
#[test]
#[ignore = "needs root and the labs of the recovery tests, and runs for as long as it is told"]
fn long_running_random_incidents() {
    require_root();
    let first_seed = number("GALERA_RCA_SEED");
    let deadline = Instant::now() + Duration::from_secs(number("GALERA_RCA_SECONDS"));
    let fixed_settings = env::var("GALERA_RCA_SETTINGS").unwrap_or_default();
    let program = env::var("GALERA_RCA_PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_galera-rca").to_owned());
    let output = Path::new(env!("CARGO_TARGET_TMPDIR")).join("random-incidents");
    let table = output.join(format!("results-{first_seed}.md"));

    let mut results = Vec::new();
    let mut running = None;
    for seed in first_seed.. {
        let mut catalog = Catalog::read();
        env::var("GALERA_RCA_FAULT").iter().for_each(|name| catalog.restrict_to(name));
        env::var("GALERA_RCA_MISTAKES").iter().for_each(|names| catalog.force_mistakes(names));
        let directory = output.join(seed.to_string());
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory).expect("a directory");
        let (cluster, lab, served) = running.take().unwrap_or_else(|| {
            // The complement keeps these choices independent of the actions, which are drawn from the same seed.
            let cluster = catalog.draw_cluster(&fixed_settings, &mut SeededChoices::new(!seed));
            let lab = create_lab(&cluster, &program);
            (cluster, lab, 0)
        });
        let mut episode = Episode { seed, cluster: cluster.clone(), ..Episode::default() };
        match lab {
            Ok(lab) => {
                let is_reusable = run_episode(&lab, &catalog, &mut episode, &directory);
                if is_reusable && served + 1 < MAX_EPISODES_PER_CLUSTER {
                    running = Some((cluster, Ok(lab), served + 1));
                }
            }
            Err(output) => episode.spoiled_by = Some(format!("the cluster did not start: {output}")),
        }
        episode.save(&directory);
        let judgment = judge(&episode, &directory, &program);
        results.push((episode, judgment));
        fs::write(&table, format_results(&results)).expect("the table is written");
        if Instant::now() >= deadline {
            break;
        }
    }

    let is_safe = results.iter().all(|(_, judgment)| !judgment.history.is_failed() && !judgment.safety.is_failed());
    let is_any_counted = results.iter().any(|(episode, _)| episode.spoiled_by.is_none());
    assert!(is_safe && is_any_counted, "see {}\n{}", output.display(), format_results(&results));
}

#[test]
fn every_kind_of_cluster_can_be_drawn() {
    let catalog = Catalog::read();
    for site in ["bookworm", "trixie", "pacemaker-bookworm", "pacemaker-trixie", "compose", "kubernetes"] {
        assert_eq!(catalog.draw_cluster(&format!("site={site}"), &mut SeededChoices::new(0))["site"], site);
    }
}

//! Replays saved random incidents without a server; see docs/internals/testing.md.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, thread};

use galera_rca_plan::Plan;

use crate::support::episode::oracle::{Judgment, Outcome, judge};
use crate::support::episode::results::format_results;
use crate::support::episode::{Episode, ServerState};
use crate::support::known_misses::KnownMisses;
use crate::support::{Sandbox, assert_snapshot, repo_root};

const PROGRAM: &str = env!("CARGO_BIN_EXE_galera-rca");

/// Returns the episodes in the subdirectories of `parent`, in the order of their seeds.
fn load_all(parent: &Path) -> Vec<(PathBuf, Episode)> {
    let mut episodes = Vec::new();
    for entry in fs::read_dir(parent).unwrap_or_else(|error| panic!("{}: {error}", parent.display())) {
        let directory = entry.expect("an entry").path();
        episodes.extend(Episode::load(&directory).map(|episode| (directory, episode)));
    }
    assert!(!episodes.is_empty(), "{} has no episodes", parent.display());
    episodes.sort_by_key(|(_, episode)| episode.seed);
    episodes
}

fn saved_episodes() -> Vec<(PathBuf, Episode)> {
    load_all(&repo_root().join("tests/incidents/random"))
}

#[test]
fn saved_episodes_have_the_right_status_cause_chain_and_history() {
    thread::scope(|scope| {
        for (directory, episode) in saved_episodes() {
            scope.spawn(move || {
                assert!(!episode.has_server_crashed, "{} may contain the trigger of a crash", directory.display());
                let Judgment { status, first_cause, chain, history, .. } = judge(&episode, &directory, PROGRAM);
                for outcome in [status, first_cause, chain, history] {
                    assert!(!outcome.is_failed(), "{}: {outcome}", directory.display());
                }
            });
        }
    });
}

#[test]
fn saved_episodes_list_all_causes_apart_from_the_known_misses() {
    let mut misses = Vec::new();
    for (directory, mut episode) in saved_episodes() {
        episode.rounds.truncate(1);
        if let Outcome::Failed(miss) = judge(&episode, &directory, PROGRAM).cause {
            misses.push(format!("seed {}: {miss}", episode.seed));
        }
    }
    KnownMisses::read("tests/incidents/random/known_misses.toml").assert_exactly(&misses);
}

/// Only a real cluster can show what a plan does, so the reviewed outline of each plan stands in for that check.
#[test]
fn saved_episodes_have_the_reviewed_plans() {
    let mut outline = String::new();
    for (directory, episode) in saved_episodes() {
        let _ = writeln!(outline, "seed {}: {}", episode.seed, episode.actions.join(", "));
        for round in episode.rounds.iter().filter(|round| !round.truth.is_whole()) {
            let evidence = directory.join(&round.evidence);
            let mut arguments = vec!["runbook", "--format=json", evidence.to_str().expect("UTF-8")];
            arguments.extend(round.options.split_whitespace());
            let plans: Vec<Plan> = serde_json::from_value(Sandbox::new().run(&arguments).json()).expect("plans");
            let _ = writeln!(outline, "  {}", format!("{} {}", round.evidence, round.options).trim_end());
            for step in plans.iter().flat_map(|plan| &plan.steps) {
                let _ = writeln!(outline, "    {}", format!("{:?} {}", step.action, step.on).trim_end());
            }
        }
    }
    assert_snapshot("episode_plans", &outline);
}

#[test]
fn oracle_rejects_answers_that_contradict_the_truth() {
    let (directory, mut episode) = saved_episodes().swap_remove(0);
    episode.rounds.truncate(1);
    episode.unseen_nodes.clear();
    episode.rounds[0].truth.states.values_mut().for_each(|state| *state = ServerState::Standalone);
    episode.faults.iter_mut().for_each(|fault| fault.nodes.clear());
    let Judgment { status, cause, .. } = judge(&episode, &directory, PROGRAM);
    assert!(matches!((&status, &cause), (Outcome::Failed(_), Outcome::Failed(_))), "{status}; {cause}");
}

/// Judges all episodes of earlier runs with this build or `GALERA_RCA_PROGRAM`, and writes their `results.md`.
#[test]
#[ignore = "needs the output of long_running_random_incidents"]
fn long_running_replay_of_random_incidents() {
    let parent = Path::new(env!("CARGO_TARGET_TMPDIR")).join("random-incidents");
    let program = env::var("GALERA_RCA_PROGRAM").unwrap_or(PROGRAM.to_owned());
    let mut results = Vec::new();
    for (directory, episode) in load_all(&parent) {
        let judgment = judge(&episode, &directory, &program);
        results.push((episode, judgment));
    }
    fs::write(parent.join("results.md"), format_results(&results)).expect("the table is written");
}

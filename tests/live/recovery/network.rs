//! Injects the faults of `network.sh` on systemd hosts, and expects that `collect` names the kind and the place of each.
//!
//! Each fault is collected over a management network, and then over that of the cluster. The archives are written to
//! `target/tmp/network`. `GALERA_RCA_SCENARIOS` selects faults.

use std::path::Path;
use std::{env, fs, thread};

use serde_json::Value;

use super::lab::{Lab, Site};
use crate::support::network::{FAULTS, headline_of};
use crate::support::prerequisites::require_root;
use crate::support::repo_root;

/// The conditions in which the cluster is healthy.
const HEALTHY: [&str; 1] = ["filtered_icmp"];

/// The rules that say only that a node is silent, missing or reconnecting.
const WITHOUT_CAUSE: [&str; 7] = [
    "host-not-reachable",
    "host-refuses-connections",
    "link-flapping",
    "member-out-of-service",
    "node-cut-off",
    "node-not-reached",
    "peer-cut-off",
];

/// The figure that must be named. A fault that comes and goes can be missed.
const MIN_NAMED: usize = 12;

/// What the collections have said about one fault.
#[derive(Debug)]
struct Outcome {
    is_named: bool,
    has_false_cause: bool,
    summary: String,
}

fn examine(lab: &Lab, name: &str, directory: &Path) -> Outcome {
    let run = |script: &str| lab.run(script, &[]).unwrap_or_else(|output| panic!("{name}: {script}: {output}"));
    let collect = |archive: &str, options: &str| {
        let report = run(&format!("collect_as {archive} {options}; cp $desk/{archive}.tar.gz {}", directory.display()));
        headline_of(&serde_json::from_str::<Value>(&report).expect("a report"))
    };

    run(&format!("do_{name}"));
    let headlines = [collect(name, "-F management"), collect(&format!("{name}-own"), "")];
    run(&format!("clear_network; if declare -F undo_{name}; then undo_{name}; fi; check_cluster"));
    run("for host in $nodes; do server_log $host; done | { ! grep -q 'got signal'; }");

    let expected = FAULTS.iter().find(|(fault, _)| *fault == name).map(|(_, headline)| *headline);
    let is_cause = |headline: &String| !WITHOUT_CAUSE.iter().any(|rule| headline.starts_with(rule));
    Outcome {
        is_named: Some(headlines[0].as_str()) == expected,
        has_false_cause: headlines.iter().any(|headline| is_cause(headline) && Some(headline.as_str()) != expected),
        summary: format!("{name}: {}", headlines.join("; over the cluster's network: ")),
    }
}

#[test]
#[ignore = "needs root and systemd-nspawn, and takes ten minutes"]
fn long_running_network_faults_are_named() {
    require_root();
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("network");
    fs::create_dir_all(&directory).expect("a directory");
    let selection = env::var("GALERA_RCA_SCENARIOS").ok();
    let mut names = Vec::from_iter(HEALTHY.into_iter().chain(FAULTS.map(|(name, _)| name)));
    names.retain(|name| selection.as_ref().is_none_or(|wanted| wanted.split(',').any(|own| own == *name)));

    let work = |first: usize| {
        let prelude = format!("source {}", repo_root().join("tests/live/recovery/network.sh").display());
        let lab =
            Lab::customized(Site::Hosts("bookworm"), env!("CARGO_BIN_EXE_galera-rca"), prelude).expect("a cluster");
        lab.run("add_management_network", &[]).expect("a second network");
        let outcomes = names.iter().skip(first).step_by(3).map(|name| examine(&lab, name, &directory));
        Vec::from_iter(outcomes.inspect(|outcome| println!("{}", outcome.summary)))
    };
    let outcomes = thread::scope(|scope| {
        let workers = [0, 1, 2].map(|first| scope.spawn(move || work(first)));
        Vec::from_iter(workers.into_iter().flat_map(|worker| worker.join().expect("the cluster recovers")))
    });

    let named = outcomes.iter().filter(|outcome| outcome.is_named).count();
    let is_enough = named >= MIN_NAMED || selection.is_some();
    assert!(is_enough && !outcomes.iter().any(|outcome| outcome.has_false_cause), "{outcomes:#?}");
}

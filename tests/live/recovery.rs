//! Tests the recovery plans in a closed loop, on Debian hosts with a real systemd, under Pacemaker, in containers
//! and on Kubernetes.
//!
//! Each scenario in the `scenarios.toml` of a [`Site`] injects a fault. The test then runs `collect` and `runbook` on a
//! workstation, and executes the printed steps as an ordinary user with `sudo`. The cluster counts as repaired if all
//! nodes are synced and have every acknowledged write. Where a plan ends with a decision, the scenario supplies the
//! answer. Scenarios share a cluster, whose journals keep the earlier
//! incidents; it is replaced only after a failure.
//!
//! Transcripts and the table of results are written to `target/tmp/recovery-SITE`. Set `GALERA_RCA_SCENARIOS` to a
//! comma-separated list to run only those scenarios in the long tests, and `GALERA_RCA_CLUSTERS` to the number of
//! clusters that run at once.

mod ansible;
mod conditions;
mod first_screen;
mod follow;
mod lab;
mod network;
mod operator;
mod own_rows;
mod piped_journal;
mod random;
mod restart;
mod restore;
mod ticket;
mod verify;

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{env, thread};

use self::lab::{Lab, Site};
use self::operator::{Scenario, run_scenario};
use crate::support::prerequisites::require_root;
use crate::support::repo_root;

/// The number of clusters in a complete run, which mostly waits for the timeouts of the servers.
const CLUSTERS: usize = 3;

/// Runs the scenarios on `clusters` clusters at once, and fails if any is not repaired. Returns the clusters for further
/// tests.
fn run_scenarios(site: Site, scenarios: &[Scenario], clusters: usize) -> Vec<Lab> {
    require_root();
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("recovery-{}", site.name()));
    fs::create_dir_all(&directory).expect("a directory");
    let table = File::create(directory.join("results.md")).expect("a file");
    let header = "| scenario | result | plans | steps | commands | broken checks | steps left | seconds |";
    writeln!(&table, "{header}\n{}|", "|---".repeat(8)).expect("written");
    let (next, failures) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    let work = || {
        let mut lab = None;
        while let Some(scenario) = scenarios.get(next.fetch_add(1, Ordering::Relaxed)) {
            let current = lab.take().unwrap_or_else(|| Lab::create(site));
            let (row, result) = run_scenario(&current, scenario, &directory);
            (&table).write_all(row.as_bytes()).expect("written");
            match result {
                Ok(()) => lab = (!scenario.discards_cluster).then_some(current),
                Err(problem) => failures.lock().expect("the list").push(format!("{}: {problem}", scenario.name)),
            }
        }
        lab
    };
    let labs = thread::scope(|scope| {
        let workers: Vec<_> = (0..clusters).map(|_| scope.spawn(work)).collect();
        workers.into_iter().filter_map(|worker| worker.join().expect("the cluster starts")).collect()
    });
    let failures = failures.into_inner().expect("the list");
    assert!(failures.is_empty(), "see {}\n{}", directory.display(), failures.join("\n"));
    labs
}

/// Runs the scenarios that the environment selects, by default on `clusters` clusters.
fn run_selected_scenarios(site: Site, clusters: usize) -> Vec<Lab> {
    let clusters =
        env::var("GALERA_RCA_CLUSTERS").map_or(clusters, |count| count.parse().expect("a number of clusters"));
    let selection = env::var("GALERA_RCA_SCENARIOS").ok();
    let is_selected = |name: &str| selection.as_ref().is_none_or(|names| names.split(',').any(|wanted| wanted == name));
    let scenarios: Vec<Scenario> =
        site.scenarios().into_iter().filter(|scenario| is_selected(&scenario.name)).collect();
    run_scenarios(site, &scenarios, clusters)
}

/// Runs the scenarios that are marked for CI, and returns their cluster.
fn run_ci_scenarios(site: Site) -> Lab {
    let scenarios: Vec<Scenario> = site.scenarios().into_iter().filter(|scenario| scenario.in_ci).collect();
    run_scenarios(site, &scenarios, 1).pop().expect("a cluster")
}

#[test]
#[ignore = "needs root and systemd-nspawn"]
fn printed_steps_repair_the_cluster() {
    let lab = run_ci_scenarios(Site::Hosts("bookworm"));
    commands_without_arguments_read_the_journal(&lab);
    follow::old_failure_is_found_from_a_script(&lab);
}

#[test]
#[ignore = "needs root, and installs Podman and Docker Compose"]
fn printed_steps_repair_a_compose_project() {
    run_ci_scenarios(Site::Containers("compose"));
}

#[test]
#[ignore = "needs root, and installs Podman"]
fn printed_steps_repair_containers_on_ssh_hosts() {
    run_ci_scenarios(Site::Containers("ssh-containers"));
}

/// Runs the packaged `follow` service, `runbook` and `bootstrap` on a host whose server logs only to the journal.
fn commands_without_arguments_read_the_journal(lab: &Lab) {
    let unit = repo_root().join("contrib/galera-rca-follow.service");
    let script = r#"
        cp "$1" $lab/db3/root/etc/systemd/system
        on db3 'systemctl daemon-reload; systemctl start galera-rca-follow'
        configure db3 'wsrep_provider_options = gcache.bogus=1'
        try_restart db3
        has_reported() { on db3 'journalctl -u galera-rca-follow' | grep -q 'gcache.bogus'; }
        retry 180 has_reported || { on db3 'journalctl -u galera-rca-follow -n 30'; exit 1; }
        on db3 'systemctl show --value -p NRestarts galera-rca-follow'"#;
    let restarts = lab.run(script, &[&unit.to_string_lossy()]).expect("the service reports the fault");
    assert_eq!(restarts.lines().last(), Some("0"), "{restarts}");
    let runbook = lab.run_as_admin("db3", "sudo galera-rca runbook").expect("a runbook");
    assert!(runbook.contains("On db3") && runbook.contains("sudo systemctl start mariadb"), "{runbook}");
    let refusal = lab.run_as_admin("db3", "sudo galera-rca bootstrap").expect_err("the other nodes are running");
    assert!(refusal.contains("db1") && refusal.ends_with("exit status: 1"), "{refusal}");
}

#[test]
#[ignore = "needs root and systemd-nspawn, and takes half an hour"]
fn long_running_all_scenarios_on_debian_12() {
    run_selected_scenarios(Site::Hosts("bookworm"), CLUSTERS);
}

#[test]
#[ignore = "needs root and systemd-nspawn, and takes half an hour"]
fn long_running_all_scenarios_on_debian_13() {
    run_selected_scenarios(Site::Hosts("trixie"), CLUSTERS);
}

#[test]
#[ignore = "needs root, systemd-nspawn and 8 GB of memory, and takes a quarter of an hour"]
fn long_running_plans_and_restores_with_large_data() {
    let lab = run_selected_scenarios(Site::LargeHosts, 1).pop();
    restore::both_restores_lose_no_write(&lab.unwrap_or_else(|| Lab::create(Site::LargeHosts)));
}

#[test]
#[ignore = "needs root and systemd-nspawn, and takes five minutes"]
fn long_running_restores_with_another_layout() {
    require_root();
    restore::restores_follow_the_layout(&Lab::create(Site::Hosts("bookworm")));
}

#[test]
#[ignore = "needs root, installs Podman and Docker Compose, and takes half an hour"]
fn long_running_all_scenarios_on_compose() {
    run_selected_scenarios(Site::Containers("compose"), 1);
}

#[test]
#[ignore = "needs root, installs Kubernetes, and takes an hour"]
fn long_running_all_scenarios_on_kubernetes() {
    run_selected_scenarios(Site::Containers("kubernetes"), 1);
}

#[test]
#[ignore = "needs root and systemd-nspawn, installs Pacemaker in a Debian root, and takes a quarter of an hour"]
fn long_running_all_scenarios_under_pacemaker() {
    run_selected_scenarios(Site::Pacemaker("bookworm"), 1);
}

/// Under a chart, the steps are for a person, so `helm/lab.sh` does what the printed words ask for.
#[test]
#[ignore = "needs root, installs Kubernetes and Helm, and takes ten minutes"]
fn long_running_answers_under_helm_lose_no_row() {
    require_root();
    let lab = Lab::create(Site::Containers("helm"));
    for scenario in ["full_outage", "forgotten_bootstrap_value", "lost_vote"] {
        let transcript = lab.run(scenario, &[]).unwrap_or_else(|output| panic!("{scenario}:\n{output}"));
        println!("== {scenario}\n{transcript}");
    }
}

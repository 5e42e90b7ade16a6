//! Runs `follow` on each systemd host through a fault and its repair, and compares its statements with samples of the
//! servers' status. The transcripts and the journals are written to `target/tmp/follow`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::Path;
use std::{env, fs, thread};

use chrono::NaiveDateTime;
use serde_json::Value;

use super::lab::{Lab, Site};
use super::operator::{Scenario, run_scenario};
use crate::support::prerequisites::require_root;
use crate::support::repo_root;

const NODES: [&str; 3] = ["db1", "db2", "db3"];

/// The scenarios, in one list for each cluster.
const SCENARIOS: [&[&str]; 2] = [
    &["power-cut", "refused-bootstrap", "misspelled-option", "vote-lost-by-minority", "sst-wrong-password"],
    &[
        "last-member-restarted",
        "quorum-lost-by-power-cut",
        "quorum-lost-by-partition",
        "redo-log-deleted",
        "tls-untrusted-ca",
    ],
];

/// The scenarios in which a node has data that the others lack.
const WITH_DATA_AT_RISK: [&str; 1] = ["vote-lost-by-minority"];

/// The seconds by which a statement may lag behind the samples or precede them. Peers notice a silent failure after five.
const TOLERANCE: RangeInclusive<i64> = -8..=3;

/// The Unix times at which each node has served.
struct Samples(BTreeMap<&'static str, BTreeSet<i64>>);

impl Samples {
    fn has_served(&self, node: &str, time: i64) -> bool {
        TOLERANCE.into_iter().any(|offset| self.0[node].contains(&(time + offset)))
    }

    /// Returns whether a node has lacked a sample in one of the seconds near `time`.
    fn was_out(&self, node: &str, time: i64) -> bool {
        TOLERANCE.into_iter().any(|offset| !self.0[node].contains(&(time + offset)))
    }

    /// Returns what is false about an event.
    fn mistake_in(&self, event: &Value, scenario: &str) -> Option<&'static str> {
        let time =
            NaiveDateTime::parse_from_str(event["at"].as_str()?.get(..19)?, "%Y-%m-%dT%H:%M:%S").expect("a time");
        let time = time.and_utc().timestamp();
        let listed = |key: &str| {
            NODES
                .into_iter()
                .filter(|node| event[key].as_array().is_some_and(|list| list.contains(&(*node).into())))
                .collect::<Vec<_>>()
        };
        let is_whole = NODES.iter().all(|node| self.has_served(node, time));
        let is_end = event["pages"] == true && event["resolution"] == "over";

        if !listed("nodes_out").iter().all(|node| self.was_out(node, time)) {
            Some("a node that serves is called out of service")
        } else if event["effect"] == "cluster-down" && !NODES.iter().all(|node| self.was_out(node, time)) {
            Some("a cluster that serves is called down")
        } else if event["effect"] == "split-brain"
            || (event["effect"] == "data-at-risk" && !WITH_DATA_AT_RISK.contains(&scenario))
        {
            Some("no data is at risk")
        } else if !is_whole && (is_end || event["news"].as_str().is_some_and(|news| news.contains("All nodes"))) {
            Some("a node is still missing")
        } else if event["kind"] == "return"
            && !listed("nodes").iter().all(|node| self.has_served(node, time) && self.was_out(node, time))
        {
            Some("a node has not returned then")
        } else {
            None
        }
    }
}

/// Runs a scenario under the eyes of the followers, and returns their mistakes.
fn mistakes_during(lab: &Lab, scenario: &Scenario, directory: &Path) -> Vec<String> {
    let run = |script: &str| lab.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"));
    let name = &scenario.name;
    run("start_following");
    run_scenario(lab, scenario, directory).1.unwrap_or_else(|problem| panic!("{name}: {problem}"));
    run("stop_following");

    let times_of =
        |node| run(&format!("recorded {node} serving")).lines().filter_map(|line| line.parse().ok()).collect();
    let samples = Samples(NODES.into_iter().map(|node| (node, times_of(node))).collect());
    let mut mistakes = Vec::new();
    for node in NODES {
        let journal = run(&format!("on {node} 'journalctl -q -u mariadb -o short-iso'"));
        fs::write(directory.join(format!("{name}.{node}.txt")), run(&format!("recorded {node} transcript")))
            .expect("written");
        fs::write(directory.join(format!("{name}.{node}.log")), &journal).expect("written");

        let parse = |line| serde_json::from_str::<Value>(line).expect("an event");
        let output = run(&format!("recorded {node} events"));
        let events = Vec::from_iter(output.lines().map(parse));
        let mut own = Vec::new();
        for event in &events {
            own.extend(samples.mistake_in(event, name).map(|mistake| format!("{mistake} at {}", event["at"])));
        }

        let pages = BTreeSet::from_iter(
            events.iter().filter(|event| event["pages"] == true).map(|event| event["number"].as_u64()),
        );
        own.extend((pages.len() > 1).then(|| format!("{} incidents have paged", pages.len())));
        let summary = events.last().expect("a summary");
        own.extend(
            summary["open"]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|open| open["pages"] == true)
                .map(|_| "a failure stays open".to_owned()),
        );
        own.extend(journal.contains("got signal").then(|| "the server has crashed".to_owned()));
        mistakes.extend(own.iter().map(|mistake| format!("{name} on {node}: {mistake}")));
    }
    mistakes
}

#[test]
#[ignore = "needs root and systemd-nspawn, and takes ten minutes"]
fn long_running_follow_tells_the_truth_during_repairs() {
    require_root();
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("follow");
    fs::create_dir_all(&directory).expect("a directory");
    let (site, selection) = (Site::Hosts("bookworm"), env::var("GALERA_RCA_SCENARIOS").ok());

    let work = |names: &[&str]| {
        let prelude = format!("source {}", repo_root().join("tests/live/recovery/follow.sh").display());
        let lab = Lab::customized(site, env!("CARGO_BIN_EXE_galera-rca"), prelude).expect("the cluster starts");
        let mut scenarios = site.scenarios();
        scenarios.retain(|scenario| names.contains(&&*scenario.name));
        assert_eq!(scenarios.len(), names.len());
        scenarios.retain(|scenario| {
            selection.as_ref().is_none_or(|wanted| wanted.split(',').any(|name| name == scenario.name))
        });
        Vec::from_iter(scenarios.iter().flat_map(|scenario| mistakes_during(&lab, scenario, &directory)))
    };
    let mistakes = thread::scope(|scope| {
        let workers = SCENARIOS.map(|names| scope.spawn(move || work(names)));
        workers.map(|worker| worker.join().expect("the scenarios are repaired")).concat()
    });
    assert!(mistakes.is_empty(), "see {}\n{}", directory.display(), mistakes.join("\n"));
}

/// Expects that db3, which has failed to start, is reported after 12,000 further entries, also if standard input is an
/// empty pipe.
pub(super) fn old_failure_is_found_from_a_script(lab: &Lab) {
    let script = r#"
        on db3 'printf "[Journal]\nRateLimitBurst=0\n" >/etc/systemd/journald.conf; systemctl restart systemd-journald'
        on db3 'seq 12000 | logger --tag=-wsrep-sst-donor; journalctl --sync'
        has_all_entries() { [ "$(on db3 'journalctl -q --identifier=-wsrep-sst-donor | wc -l')" -ge 12000 ]; }
        retry 60 has_all_entries"#;
    lab.run(script, &[]).expect("the entries are written");

    for command in
        ["follow --exit-on error --timeout 60s", "follow --from start --exit-on error --timeout 60s", "analyze"]
    {
        let output =
            lab.run_as_admin("db3", &format!("true | sudo galera-rca {command} --local")).expect_err("a failure");
        assert!(output.contains("gcache.bogus") && output.ends_with("exit status: 1"), "{command}: {output}");
    }
    for command in ["follow --exit-on synced --timeout 60s", "analyze"] {
        let output = lab.run_as_admin("db1", &format!("true | sudo galera-rca {command}")).expect_err("no input");
        assert!(output.contains("--local") && output.ends_with("exit status: 2"), "{command}: {output}");
    }
    lab.run_as_admin("db1", "true | sudo galera-rca follow --local --exit-on synced --timeout 60s")
        .expect("db1 is Synced");
}

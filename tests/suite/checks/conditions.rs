//! Tests the catalog of conditions with the facts that `live::recovery::conditions` has saved on real hosts.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, File};

use liblzma::read::XzDecoder;

use crate::support::analysis::{analyzed_and_verified, scanner};
use crate::support::conditions::{Finding, STATES, Source, State, cases};
use crate::support::incidents::are_inputs_sampled;
use crate::support::{Sandbox, assert_snapshot, repo_root};

/// The frequent rules that name no condition, because their lines prove an event of the past.
const PROVEN_BY_THEIR_LINES: &str = "bootstrap-refused-cluster-runs cluster-without-history consistency-duplicate-key \
    consistency-row-missing consistency-success-outvoted container-killed crash-signal-11 gmcast-isolation-switched-on \
    history-forked innodb-redo-log-missing node-died-silently node-died-with-host node-has-other-history node-killed \
    pacemaker-check-user-refused pacemaker-start-timed-out sst-tls-own-file-refused transactions-lost";

/// Unpacks the directories of the saved facts that have these names.
fn saved_facts(directories: &[String]) -> Sandbox {
    let sandbox = Sandbox::new();
    let file = File::open(repo_root().join("tests/conditions/facts.tar.xz")).expect("the saved facts");
    let mut archive = tar::Archive::new(XzDecoder::new(file));
    for entry in archive.entries().expect("an archive") {
        let mut entry = entry.expect("an entry");
        if directories.iter().any(|directory| entry.path().is_ok_and(|path| path.starts_with(directory))) {
            entry.unpack_in(sandbox.path("")).expect("unpacked");
        }
    }
    sandbox
}

/// Takes every state of each case in a complete run, and otherwise only the one in which its fault is in force.
#[test]
fn saved_facts_agree_with_the_truth() {
    let is_complete = !are_inputs_sampled();
    let (cases, states) = (cases(), if is_complete { &STATES[..] } else { &[State::Faulty] });
    let directories = cases.iter().flat_map(|case| states.iter().map(|state| case.directory(*state)));
    let facts = saved_facts(&Vec::from_iter(directories));

    let (mut table, mut problems) = (String::from("case and state | verify | analyze\n"), Vec::new());
    for case in &cases {
        for &state in states {
            let documents = analyzed_and_verified(&facts.path(&case.directory(state)));
            let [analyzed, verified] = documents.map(|document| serde_json::to_value(document).expect("JSON"));
            table += &case.directory(state);
            for (source, report) in [(Source::Ssh, &verified), (Source::Archive, &analyzed)] {
                let (finding, rule) = case.finding_in(report);
                problems.extend(case.compare(state, source, finding));
                let rule = if finding == Finding::Present { format!(": {rule}") } else { String::new() };
                write!(table, " | {finding:?}{rule}").expect("a string");
            }
            table += "\n";
        }
    }

    assert!(problems.is_empty(), "{}", problems.join("\n"));
    if is_complete {
        assert_snapshot("conditions", &table);
    }
}

#[test]
fn facts_that_only_verify_gathers_are_redacted() {
    let cases = [("key-hidden-by-unit", "path-component"), ("group-port-dropped", "peer-port")];
    let facts = saved_facts(&cases.map(|(case, _)| format!("{case}.faulty")));
    for (case, fact) in cases {
        let output = facts.run(&["redact", "-o", case, &format!("{case}.faulty")]);
        assert_eq!(output.code, 0, "{case}");

        let nodes = fs::read_dir(facts.path(case)).expect("the redacted files").flatten();
        let text = String::from_iter(nodes.flat_map(|node| fs::read_to_string(node.path().join("host-facts.tsv"))));
        assert!(text.contains(&format!("\n{fact}\t")), "{case}: {text}");
        assert!(!["192.0.2.1", "db1", "db3"].iter().any(|name| text.contains(name)), "{case}: {text}");
    }
}

#[test]
fn the_most_frequent_rules_name_a_condition() {
    let table = fs::read_to_string(repo_root().join("tests/snapshots/incident_table.snap")).expect("the table");
    let mut counts = BTreeMap::<&str, usize>::new();
    for first_diagnosis in table.lines().filter_map(|row| row.split(" | ").nth(2)) {
        *counts.entry(first_diagnosis.split(' ').next().unwrap_or_default()).or_default() += 1;
    }

    let mut rules = Vec::from_iter(
        scanner().table.rules.iter().map(|own| &own.rule).filter(|rule| counts.get(&*rule.id) > Some(&2)),
    );
    assert!(rules.len() >= 40, "only {} rules come first in three incidents", rules.len());
    rules.retain(|rule| rule.verify.iter().all(|check| check.condition.is_none()));
    let mut without_condition = Vec::from_iter(rules.iter().map(|rule| &*rule.id));
    without_condition.sort_unstable();
    assert_eq!(without_condition, Vec::from_iter(PROVEN_BY_THEIR_LINES.split_whitespace()));
}

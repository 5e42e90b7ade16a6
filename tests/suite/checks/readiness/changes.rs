//! Tests that a change on a host explains a stop only if the evidence connects the two.

use galera_rca_node::host_facts::HOST_FACTS_FILE;
use regex::{Captures, Regex};

use super::*;

/// Operations that do not concern the server: the kind, the object, both versions and the user.
const UNRELATED: [[&str; 5]; 10] = [
    ["upgrade", "tzdata", "1", "2", ""],
    ["upgrade", "vim", "1", "2", ""],
    ["upgrade", "curl", "1", "2", ""],
    ["install", "htop", "", "1", ""],
    ["remove", "nano", "1", "", ""],
    ["command", "apt-get", "", "", "alice"],
    ["command", "systemctl", "", "", "alice"],
    ["command", "vim", "", "", "alice"],
    ["command", "useradd", "", "", "bob"],
    ["command", "mkdir", "", "", "bob"],
];

impl Collection {
    fn edit_host_facts(&self, change: impl Fn(String) -> String) -> bool {
        let nodes = fs::read_dir(self.0.path("case")).expect("a directory").flatten();
        let files = Vec::from_iter(nodes.map(|node| node.path().join(HOST_FACTS_FILE)).filter(|file| file.exists()));
        for file in &files {
            fs::write(file, change(fs::read_to_string(file).expect("a file"))).expect("written");
        }
        !files.is_empty()
    }
}

/// Returns the `facts` of a host with the [`UNRELATED`] operations in the seconds before the Unix time `end`.
fn with_unrelated_operations(facts: &str, end: i64) -> String {
    let (operations, others): (Vec<_>, Vec<_>) = facts.lines().partition(|line| line.starts_with("operation\t"));
    let mut rows = Vec::new();
    for line in operations.iter().skip(1) {
        rows.push(Vec::from_iter(line.split('\t').skip(1).map(str::to_owned)));
    }
    for (cells, seconds) in UNRELATED.into_iter().zip(1..) {
        rows.push([(end - seconds).to_string()].into_iter().chain(cells.map(str::to_owned)).collect());
    }

    rows.sort_by(|left, right| left[0].cmp(&right[0]));
    others.join("\n") + "\n" + &format_fact("operation", &rows)
}

#[test]
fn unrelated_updates_and_commands_change_neither_the_cause_nor_the_plan() {
    check_variations(5, |incident| {
        let Some(collection) = labeled_collection(incident) else { return false };
        let before = collection.analyze();
        let Some(began) = before.incidents.last().and_then(|incident| incident.from) else { return false };
        if !collection.edit_host_facts(|facts| with_unrelated_operations(&facts, began.instant().and_utc().timestamp()))
        {
            return false;
        }

        let answer = |document: &Document| {
            let steps = document.plan.iter().flat_map(|plan| &plan.steps);
            let steps = Vec::from_iter(steps.map(|step| (step.action, step.nodes.clone(), step.text.clone())));
            (conclusions(document), document.headline.text.clone(), document.causes.len(), steps)
        };
        assert_eq!(answer(&collection.analyze()), answer(&before));
        true
    });
}

#[test]
fn an_upgrade_explains_a_stop_in_any_time_zone() {
    let stops = |collection: &Collection| {
        let changes = collection.analyze().changes.into_iter();
        Vec::from_iter(changes.filter_map(|change| change.stop_description))
    };
    let collection = Collection::of("upgrade-interrupted");
    let in_utc = stops(&collection);
    assert!(in_utc.iter().any(|stop| stop.contains("package upgrade")), "{in_utc:?}");

    // The local times stay the same, so the Unix times are two hours earlier.
    for node in ["db1", "db2", "db3"] {
        for file in ["/clock.txt", "/journal.log"] {
            collection.edit(node, file, |text| text.replace("+0000", "+0200").replace("Etc/UTC", "Europe/Helsinki"));
        }
    }
    assert_ne!(stops(&collection), in_utc);

    let unix_time = Regex::new(r"\t(17\d{8})\b").expect("a regex");
    let earlier = |found: &Captures<'_>| format!("\t{}", found[1].parse::<i64>().expect("a number") - 7200);
    collection.edit_host_facts(|facts| unix_time.replace_all(&facts, earlier).into_owned());
    assert_eq!(stops(&collection), in_utc);
}

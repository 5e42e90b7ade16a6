//! Tests the faults of the network on the archives in `tests/network`, which were collected from systemd hosts.
//!
//! `live::recovery::network` has recorded them, except for those without probes, which an earlier release has collected.

use regex::Regex;

use crate::support::network::{FAULTS, headline_of};
use crate::support::{Sandbox, assert_phrases};

fn archive(name: &str) -> String {
    crate::support::repo_root().join(format!("tests/network/{name}.tar.gz")).display().to_string()
}

fn headline(name: &str) -> String {
    headline_of(&Sandbox::new().run(&["--json", &archive(name)]).json())
}

#[test]
fn kind_and_place_of_each_fault_are_named() {
    for (name, expected) in FAULTS {
        assert_eq!(headline(name), expected, "{name}");
    }
}

#[test]
fn archives_without_probes_decide_what_they_can() {
    for (name, expected) in [
        ("mtu", "network-mtu-too-large on db3"),
        ("netmask", "network-prefix-wrong on db3"),
        ("new_lease", "network-address-changed on db3"),
        ("duplicate_address", "host-refuses-connections on db3"),
        ("dead_host", "host-not-reachable on db3"),
    ] {
        assert_eq!(headline(&format!("{name}-without-probes")), expected, "{name}");
    }
}

#[test]
fn peers_decide_for_a_host_that_ssh_does_not_reach() {
    assert_eq!(headline("mtu-own"), "network-mtu-too-large on db3");
}

#[test]
fn filtered_pings_are_no_fault() {
    let report = Sandbox::new().run(&["--full", &archive("filtered_icmp")]).text();
    assert!(!report.contains("network-") && !report.contains("host-not-reachable"), "{report}");
}

#[test]
fn running_node_is_not_restarted_and_no_start_precedes_the_repair() {
    for (name, _) in FAULTS {
        let report = Sandbox::new().run(&["--json", &archive(name)]).json();
        let steps = report["fix"]["items"].as_array().expect("a FIX");
        let actions = Vec::from_iter(steps.iter().filter_map(|step| step["action"].as_str()));
        let repair = actions.iter().position(|action| *action == "fix").expect("a repair");
        assert!(!actions.contains(&"restart") && !actions[..repair].contains(&"start"), "{name}: {actions:?}");
    }
}

#[test]
fn plan_after_a_split_brain_repairs_the_path_first_and_makes_its_own_dump() {
    let runbook = |options: &[&str]| {
        Sandbox::new().run(&[&["runbook", "--width=400", &archive("split_brain")], options].concat()).text()
    };
    assert_phrases(&runbook(&[]), &["mysql.db2-dump-"], &["last-dump"]);
    let steps = ["mysql.db2-last-dump-", "Repair the network", "Delete the data", "Start the server"];
    assert_phrases(&runbook(&["--keep", "db1"]), &steps, &["mysql.db2-dump-"]);
}

#[test]
fn redaction_hides_the_addresses_and_keeps_the_fault() {
    let address =
        Regex::new(r"(?i)\b(?:[0-9a-f]{2}:){5}[0-9a-f]{2}\b|192\.0\.2\.|198\.51\.100\.|2001:db8").expect("a regex");
    for name in ["duplicate_address", "lost_route", "netmask", "one_way", "dead_ipv6"] {
        let sandbox = Sandbox::new();
        assert_eq!(sandbox.run(&["redact", "-o", "redacted", &archive(name)]).code, 0);
        for directory in std::fs::read_dir(sandbox.path("redacted")).expect("a directory").flatten() {
            let facts = std::fs::read_to_string(directory.path().join("host-facts.tsv")).unwrap_or_default();
            let leaked = address.find_iter(&facts).find(|found| found.as_str() != "00:00:00:00:00:00");
            assert_eq!(leaked, None, "{name}");
        }

        let rule = |headline: &str| headline.split(' ').next().map(str::to_owned);
        assert_eq!(rule(&headline_of(&sandbox.run(&["--json", "redacted"]).json())), rule(&headline(name)), "{name}");
    }
}

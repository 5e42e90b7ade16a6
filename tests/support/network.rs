//! The faults of `tests/live/recovery/network.sh`, with the right answer for each.

use serde_json::Value;

/// The name of each fault, and the rule and the nodes of its headline. The counter of carrier changes is never reset, so the
/// faults that raise it come last.
pub(crate) const FAULTS: [(&str, &str); 14] = [
    ("wrong_vlan", "network-path-cut on db3"),
    ("one_way", "network-one-way on db3"),
    ("path_firewall", "network-port-filtered on db3"),
    ("slow_link", "network-link-congested on db3"),
    ("static_arp", "network-neighbor-stale on db1, db2"),
    ("lost_route", "network-route-wrong on db3"),
    ("loss", "network-packets-lost on db3"),
    ("duplicate_address", "network-address-duplicate on db3"),
    ("new_lease", "network-address-changed on db3"),
    ("netmask", "network-prefix-wrong on db3"),
    ("dead_ipv6", "network-ipv6-dead on db1, db2, db3"),
    ("mtu", "network-mtu-too-large on db3"),
    ("link_down", "network-link-down on db3"),
    ("flapping", "network-link-flapping on db3"),
];

/// Returns the rule and the nodes of the headline of a report, or its verdict if it has no diagnosis.
pub(crate) fn headline_of(report: &Value) -> String {
    let mut diagnoses = report["diagnoses"].as_array().into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    match diagnoses.find(|diagnosis| diagnosis["rank"] == report["headline"]["diagnosis"]) {
        Some(diagnosis) => format!("{} on {}", text(&diagnosis["rule"]), text(&diagnosis["node"])),
        None => text(&report["verdict"]),
    }
}

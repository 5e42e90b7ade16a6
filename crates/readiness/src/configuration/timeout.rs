//! Checks the EVS timeouts against each other, and reports options that allow a split brain.

use galera_rca_rules::tables::provider_option_specs;
use galera_rca_rules::tables::value::{parse_bool, parse_duration_seconds};

use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// Lowest reasonable `evs.suspect_timeout`. A peer that is silent for a shorter time may only be busy.
const MIN_SUSPECT_TIMEOUT_SECS: f64 = 2.0;

/// Runs all timeout and quorum checks on one node.
pub(crate) fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> = check_timeout_limits(node).into_iter().collect();
    findings.extend(check_suspect_below_inactive(node));
    findings.extend(check_suspect_too_short(node));
    findings
        .extend(["pc.ignore_sb", "pc.ignore_quorum"].into_iter().filter_map(|key| check_split_brain_option(node, key)));
    findings
}

/// Returns the configured or default duration of an option, in seconds and as text. Returns `None` for an invalid
/// value, which another check reports.
fn effective_duration(node: &NodeConfig, key: &str) -> Option<(f64, String)> {
    let default = || provider_option_specs().get(key).and_then(|spec| spec.default.as_deref());
    if key == INSTALL_TIMEOUT && node.provider.get(key).is_none() {
        // The provider defaults `evs.install_timeout` to half of `evs.inactive_timeout`.
        let half = effective_duration(node, "evs.inactive_timeout")?.0 / 2.0;
        return Some((half, format!("PT{half}S")));
    }
    let text = node.provider.get(key).or_else(default)?;
    Some((parse_duration_seconds(text)?, text.to_owned()))
}

const INSTALL_TIMEOUT: &str = "evs.install_timeout";

/// Reports the first timeout that exceeds a limit derived from another timeout. The provider refuses to start with such
/// values.
fn check_timeout_limits(node: &NodeConfig) -> Option<CheckFinding> {
    let limits = [
        ("evs.keepalive_period", "evs.suspect_timeout", 3.0, "a third of"),
        ("evs.inactive_check_period", "evs.suspect_timeout", 2.0, "half of"),
        (INSTALL_TIMEOUT, "evs.inactive_timeout", 1.0, ""),
        ("evs.keepalive_period", INSTALL_TIMEOUT, 1.0, ""),
    ];
    let is_beyond = |short, long, divisor| {
        Some(effective_duration(node, short)?.0 > effective_duration(node, long)?.0 / divisor + 1e-9)
    };
    let beyond = limits.into_iter().find(|(short, long, divisor, _)| is_beyond(short, long, *divisor) == Some(true));
    let (short, long, _, part) = beyond?;
    let finding = comparison_finding(node, "evs-timeouts-refused", short, long)?.with_text("part", part);
    Some(finding.with_change(short, None).with_change(long, None))
}

fn comparison_finding(node: &NodeConfig, check_id: &'static str, short: &str, long: &str) -> Option<CheckFinding> {
    let finding = CheckFinding::new(check_id, &node.name)
        .with_settings(node.provider_options_setting())
        .with_text("short", short)
        .with_text("long", long);
    Some(
        finding
            .with_text("short_value", effective_duration(node, short)?.1)
            .with_text("long_value", effective_duration(node, long)?.1),
    )
}

/// Reports an `evs.suspect_timeout` above `evs.inactive_timeout`. The provider accepts this, but then drops a silent
/// peer before suspecting it.
fn check_suspect_below_inactive(node: &NodeConfig) -> Option<CheckFinding> {
    let (suspect, inactive) = ("evs.suspect_timeout", "evs.inactive_timeout");
    let wrong = effective_duration(node, suspect)?.0 > effective_duration(node, inactive)?.0;
    let finding = comparison_finding(node, "evs-timeouts-contradict", suspect, inactive).filter(|_| wrong)?;
    Some(finding.with_change(suspect, None).with_change(inactive, None))
}

fn check_suspect_too_short(node: &NodeConfig) -> Option<CheckFinding> {
    let (timeout, text) = effective_duration(node, "evs.suspect_timeout")?;
    let finding = || {
        CheckFinding::new("evs-suspect-hasty", &node.name)
            .with_settings(node.provider_options_setting())
            .with_text("value", text)
    };
    (timeout < MIN_SUSPECT_TIMEOUT_SECS).then(|| finding().with_change("evs.suspect_timeout", None))
}

fn check_split_brain_option(node: &NodeConfig, key: &str) -> Option<CheckFinding> {
    node.provider.get(key).and_then(parse_bool).filter(|on| *on)?;
    Some(
        CheckFinding::new("split-brain-allowed", &node.name)
            .with_settings(node.provider_options_setting())
            .with_text("option", key)
            .with_change(key, None),
    )
}

//! Checks `analyze` against the chaos run that is recorded in `tests/incidents/random/chaos`. `live::chaos` makes such recordings.

use strum::VariantArray;

use crate::support::analysis::scanner;
use crate::support::chaos::oracle::{LogVariant, accepted_rules, assert_matches_truth};
use crate::support::chaos::{FaultKind, Recording};
use crate::support::repo_root;

fn recording() -> Recording {
    Recording::load(&repo_root().join("tests/incidents/random/chaos"))
}

#[test]
fn checkpoints_match_as_recorded() {
    assert_matches_truth(&recording(), LogVariant::AsRecorded);
}

#[test]
fn checkpoints_match_with_episodes_hours_apart() {
    assert_matches_truth(&recording(), LogVariant::HoursApart);
}

#[test]
fn checkpoints_match_with_rotated_logs() {
    assert_matches_truth(&recording(), LogVariant::Rotated);
}

#[test]
fn recording_covers_all_fault_kinds_and_two_at_once() {
    let checkpoints = recording().checkpoints;
    for kind in FaultKind::VARIANTS {
        let mut active = checkpoints.iter().flat_map(|checkpoint| &checkpoint.active);
        assert!(active.any(|fault| fault.kind == *kind), "no checkpoint has the fault {kind}");
    }
    assert!(checkpoints.iter().any(|checkpoint| checkpoint.active.len() == 2));
}

#[test]
fn oracle_accepts_only_existing_rules() {
    for rule in FaultKind::VARIANTS.iter().flat_map(|kind| accepted_rules(*kind)) {
        assert!(scanner().table.rule_by_id(rule).is_some(), "there is no rule {rule}");
    }
}

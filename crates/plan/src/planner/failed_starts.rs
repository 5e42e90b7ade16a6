//! Keeps a plan from repeating a start that has just failed.
//!
//! Such a start is planned again only after an earlier step or later evidence has changed its reason. Otherwise a step
//! that finds the reason precedes it.

use galera_rca_rules::schema::RemedyKind;

use crate::fault::{Basis, OpenFault};
use crate::state::{Condition, Node};
use crate::steps::Steps;
use crate::{Action, Outline, Repairs, Step, Subject};

/// Returns `planned` with the steps that must precede each start that would fail as the last one did.
pub(super) fn examine_before_repeating(repairs: &Repairs, planned: Vec<Step>) -> Vec<Step> {
    let steps = Steps::new(&repairs.state);
    let mut result: Vec<Step> = Vec::new();

    for step in planned {
        let is_started = |node: &&Node| step.action == Action::Start && step.nodes.contains(&node.id);
        for node in repairs.state.nodes.iter().filter(is_started).filter(|node| has_failed(node, &repairs.faults)) {
            if result.iter().any(|earlier| may_change_start(earlier, node)) {
                continue;
            }

            // The same command makes another bootstrap if a setting has asked for the last one.
            if node.runs.has_tried_bootstrap {
                result.extend(steps.look_for_bootstrap_setting(node, step.stage));
            } else if repairs.faults.iter().any(|fault| still_prevents_start(fault, node)) {
                result.push(Step { stage: step.stage, ..steps.examine_failed_start(node) });
            }
        }
        result.push(step);
    }
    result
}

/// Returns whether a node is down after a failed start, or after an exit whose error the evidence lacks. The report of a
/// supervisor does not show whether that server had started.
fn has_failed(node: &Node, faults: &[OpenFault]) -> bool {
    let has_unknown_error = faults.first().is_some_and(|first| first.follows_error && first.nodes.contains(&node.id));
    node.condition == Condition::Down && (node.runs.failed_starts > 0 || has_unknown_error)
}

/// Returns whether a step changes what the next start of `node` meets, or has a person find and repair that.
fn may_change_start(step: &Step, node: &Node) -> bool {
    let is_on_node = step.nodes.contains(&node.id);
    match step.action {
        Action::Fix => true,
        // A start that was a bootstrap did not depend on the other nodes.
        Action::ReloadTls
        | Action::Bootstrap
        | Action::ForcePrimary
        | Action::Start
        | Action::Restart
        | Action::Wait => !node.runs.has_tried_bootstrap,
        Action::MoveDataAside => is_on_node && !node.runs.has_tried_bootstrap,
        Action::Inspect => {
            let is_search = matches!(step.subject, Some(Subject::Absence | Subject::Remedy(_)));
            is_search && step.outline != Outline::Omitted && !node.runs.has_tried_bootstrap
        }
        _ => false,
    }
}

/// Returns whether an open failure of `node` is one that neither its files nor a running primary component have ended.
fn still_prevents_start(fault: &OpenFault, node: &Node) -> bool {
    let has_lacked_primary = fault.is_missing_bootstrap || fault.has_remedy(RemedyKind::Bootstrap);
    let is_about_node = fault.nodes.contains(&node.id) && fault.basis != Basis::Comparison;
    fault.is_failure && is_about_node && !fault.is_corrected && !has_lacked_primary
}

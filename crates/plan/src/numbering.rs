//! Groups the actions of a plan into the numbered steps that FIX and the runbook share.
//!
//! A numbered step is one operation, on one node or on several, with the actions that prepare and complete it. Grouping
//! never changes the order of the actions.

use galera_rca_rules::tables::RunbookStage;

use crate::{Action, Outline, Plan, Step};

/// Sets the `number` of every action that a person is shown, and marks the purpose of each numbered step.
pub(crate) fn number_plan(plan: &mut Plan) {
    let has_manual_bootstrap = plan.has_manual_bootstrap();
    if let Some((last, earlier)) = plan.steps.split_last_mut()
        && has_manual_bootstrap
        && last.offers_continuation
    {
        if last.action == Action::Collect && last.subject.is_none() && last.outline != Outline::Omitted {
            last.outline = Outline::Phrase(
                "Collect all nodes, and follow that new plan. Use the manual bootstrap of the runbook only if you cannot collect.",
            );
        }
        // These recoveries only prepare the collection, and the manual bootstrap has its own.
        for recovery in earlier.iter_mut().filter(|step| step.action == Action::RecoverPosition) {
            recovery.outline = Outline::Omitted;
        }
    }

    let count = number_steps(&mut plan.steps, 0);
    if has_manual_bootstrap {
        number_steps(&mut plan.continuation, count);
    }
}

/// Numbers `steps`, of which the first follows the number `previous`. Returns the last number.
pub(crate) fn number_steps(steps: &mut [Step], previous: usize) -> usize {
    let mut listed = Vec::from_iter((0..steps.len()).filter(|&index| steps[index].outline != Outline::Omitted));
    if listed.is_empty() {
        listed.extend(0..steps.len());
    }
    let groups = Vec::from_iter(listed.chunk_by(|&left, &right| belong_together(&steps[left], &steps[right])));

    let (mut number, mut start) = (previous, 0);
    for (position, group) in groups.iter().enumerate() {
        let after_group = group[group.len() - 1] + 1;
        let end = match groups.get(position + 1) {
            Some(next) => (after_group..next[0]).find(|&index| !is_completion(&steps[index])).unwrap_or(next[0]),
            None => steps.len(),
        };

        number += 1;
        steps[start..end].iter_mut().for_each(|step| step.number = number);
        let has_operation = group.iter().any(|&index| !is_precaution(&steps[index]));
        for &index in *group {
            steps[index].is_purpose = !has_operation || !is_precaution(&steps[index]);
        }
        start = end;
    }
    number
}

/// Returns whether two actions that FIX lists one after the other have the same number.
fn belong_together(first: &Step, second: &Step) -> bool {
    use Action::{RecoverPosition, Restart, Start, Stop, StopWrites, Wait};
    let is_routine = matches!(second.action, Stop | StopWrites | Start | Restart | Wait | RecoverPosition);
    let is_last_check = second.stage == RunbookStage::Verify && second.action == Action::Compare;
    // A person must read the output of a safeguard, so it is never one step with the action that it protects.
    let is_preparation = (is_precaution(first) && is_precaution(second)) || (is_warning(first) && is_routine);
    is_same_operation(first, second) || is_preparation || is_last_check
}

/// Returns whether an action is a precaution without a test.
fn is_warning(step: &Step) -> bool {
    is_precaution(step) && step.postcondition.is_none()
}

/// Returns whether one sentence of FIX describes both actions.
pub(crate) fn is_same_operation(first: &Step, second: &Step) -> bool {
    first.outline == second.outline
        && first.outline != Outline::Omitted
        && (first.outline != Outline::Text
            || (&first.text, &first.paste, first.diff()) == (&second.text, &second.paste, second.diff()))
}

/// Returns whether an action is a standard check or warning, which needs no judgment.
fn is_precaution(step: &Step) -> bool {
    matches!(step.action, Action::Inspect | Action::Protect)
        && matches!(step.outline, Outline::Phrase(_) | Outline::Safeguard(_))
}

/// Returns whether an action that FIX leaves out cleans up after the preceding one, instead of preparing the next.
fn is_completion(step: &Step) -> bool {
    matches!(step.action, Action::Fix | Action::CloseVolume | Action::Verify | Action::Merge)
}

//! Reduces a plan to the short form that `galera-rca runbook` prints by default.

use std::collections::BTreeSet;

use crate::placeholders::open_values;
use crate::{Action, Branch, Outline, Plan, Question, StartGuard, Step};

impl Plan {
    /// Returns the plan without its explanations, its other ways to continue after a failure, the commands that read a
    /// save, and its advice. The confirmation of a cause is left to CHECK. Every guard, save and comparison is kept.
    #[must_use]
    pub fn shortened(&self) -> Self {
        let shows_positions = self.steps.iter().any(|step| step.action == Action::Decide);
        let (steps, continuation) = (shorten_steps(&self.steps), shorten_steps(&self.continuation));
        let open = BTreeSet::from_iter(steps.iter().chain(&continuation).flat_map(open_values));
        let placeholders = self.placeholders.iter().filter(|own| open.contains(own.name.as_str())).cloned().collect();
        Self {
            positions: if shows_positions { self.positions.clone() } else { Vec::new() },
            placeholders,
            steps,
            continuation,
            prevention: Vec::new(),
            is_short: true,
            ..self.clone()
        }
    }
}

fn shorten_steps(steps: &[Step]) -> Vec<Step> {
    let is_only_check = |step: &Step| step.confirms_cause() && step.outline == Outline::Omitted && !step.is_purpose;
    steps.iter().filter(|step| !is_only_check(step)).map(shorten_step).collect()
}

fn shorten_step(full: &Step) -> Step {
    let mut step = full.clone();
    step.branches.retain(|branch| is_needed(full, branch));
    step.explanation.clear();

    let has_guard =
        step.question == Some(Question::JoinsByIst) || matches!(step.start_guard, Some(StartGuard::OwnCheck { .. }));
    if has_guard && full.branches.iter().any(clears_data) {
        step.text += " If that refuses, `galera-rca runbook --full` has the steps that save the data first.";
    }
    if step.action == Action::Merge && !std::mem::take(&mut step.example).is_empty() {
        step.text += " `galera-rca runbook --full` has the commands that read the save.";
    }
    step
}

fn clears_data(branch: &Branch) -> bool {
    branch.steps.iter().any(|step| step.action == Action::MoveDataAside)
}

/// Returns whether a person who stops at the first failure, and makes a new plan, still needs a branch of `step`.
fn is_needed(step: &Step, branch: &Branch) -> bool {
    let is_instruction = branch.steps.is_empty();
    let is_remedy_for_failure =
        branch.on_failure || matches!(step.action, Action::Start | Action::Restart | Action::Verify);

    match step.action {
        _ if branch.is_default => true,
        // The start on a host that lacks our program.
        Action::Start if branch.steps.iter().any(|own| own.start_guard.is_some()) => !clears_data(branch),
        _ if branch.skips > 0 => false,
        // A bootstrap setting that is left behind would form a second cluster.
        Action::Bootstrap => true,
        // Without the stop, a new plan would ask for the same dump.
        Action::Dump if branch.on_failure => true,
        // A new plan would only ask for the same stop.
        Action::Stop if branch.on_failure => !step.stops_member,
        // These say what a difference means for the data.
        Action::Verify if branch.on_failure => true,
        _ => is_instruction || !is_remedy_for_failure,
    }
}

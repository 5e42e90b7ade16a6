//! A remedy step that mentions another node must say where it is done.
//!
//! Otherwise the runbook places it on the node at fault, and may tell the user to start the joiner on the donor.

use super::diagnostic::RuleLintContext;
use crate::schema::StepTarget;

/// Words that can refer to a node other than the one at fault.
const OTHER_NODES: [&str; 12] = [
    "joiner",
    "donor",
    "peer",
    "observer",
    "other node",
    "the others",
    "every node",
    "every member",
    "each node",
    "each member",
    "all nodes",
    "all members",
];

/// Reports remedy steps whose `on` is missing or contradicts their text.
pub(crate) fn check(checked: &mut RuleLintContext<'_>) {
    let rule = checked.rule;
    for (index, remedy) in rule.remedy.iter().enumerate() {
        let text = remedy.step.to_lowercase();
        let place = format!("remedy.{index}.step");
        let Some(targets) = &remedy.on else {
            if let Some(words) = OTHER_NODES.iter().find(|words| text.contains(**words)) {
                let problem = format!("the step mentions '{words}': specify where it runs, such as on = [\"joiner\"]");
                checked.report(&place, "", &problem);
            }
            continue;
        };
        for (action, target) in [("start the joiner", StepTarget::Joiner), ("start the donor", StepTarget::Donor)] {
            if text.contains(action) && !targets.is_empty() && !targets.contains(&target) {
                checked.report(&place, "", &format!("the step says '{action}', but 'on' does not list that node"));
            }
        }
    }
}

//! Selects the step of a recovery plan that the first screen shows as FIX.

use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use serde::{Deserialize, Serialize};

use super::fault::{Basis, Fault, Remedy};
use super::state::{ClusterState, LastService, Node};
use super::steps::{Steps, list};
use super::{Action, NodeRole, Plan, Step};

/// The first step of the recovery plan that repairs something, or the prevention for a resolved fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstFix {
    /// The instruction, with the nodes on which it is carried out.
    pub text: String,
    pub risk: Risk,
    /// The commands or option file lines to copy. Empty if they are not safe without the steps before them.
    pub lines: Vec<String>,
}

/// Returns the first step that repairs something, or `None` if there is nothing to do. `plan` is the one for `state`,
/// and `fault` is the one that the screen shows, if any.
///
/// A choice between two sets of data comes first, because any other advice could destroy one of them. The fix for the
/// fault's cause follows, and then the step that brings a node or the cluster back.
pub fn first_fix(state: &ClusterState, plan: Option<&Plan>, fault: Option<&Fault>) -> Option<FirstFix> {
    let planned = plan.map_or(&[][..], |plan| &plan.steps);
    if let Some(choice) = planned.last().filter(|step| step.action == Action::Decide && !step.summary.is_empty()) {
        return Some(from_plan(choice, planned));
    }
    let own_step = |is_wanted: &dyn Fn(&Remedy) -> bool| {
        let remedy = fault?.remedies.iter().find(|remedy| is_wanted(remedy))?;
        from_remedy(state, remedy, planned)
    };
    // A check outlines the bootstrap on its platform, which says more than the first step toward the positions.
    let outlines_bootstrap = fault.is_some_and(|fault| fault.basis == Basis::Status)
        && planned.iter().any(|step| step.action == Action::RecoverPosition);
    let is_fix = |remedy: &Remedy| {
        remedy.kind == RemedyKind::Fix || (remedy.kind == RemedyKind::Bootstrap && outlines_bootstrap)
    };
    if let Some(fix) = own_step(&is_fix) {
        return Some(with_warning(fix, state));
    }
    if fault.iter().flat_map(|fault| &fault.remedies).any(|remedy| remedy.kind == RemedyKind::ResetDesync)
        && let Some(fix) = reset_desync(state)
    {
        return Some(fix);
    }
    // A warning has no part in a plan that repairs something else.
    let is_planned = fault.is_none_or(|fault| fault.is_failure)
        || plan.is_some_and(|plan| plan.diagnosis == fault.map(|fault| fault.rank));
    let repair = plan.filter(|_| is_planned).and_then(first_repair);
    // Without a plan, any advice of the rule is better than none, unless it can lose data.
    repair.or_else(|| own_step(&|remedy| remedy.risk != Risk::DataLoss))
}

/// Describes the reset on the desynced members. A plan lacks it if the desync is only a warning beside a joining node.
fn reset_desync(state: &ClusterState) -> Option<FirstFix> {
    let desynced = state.nodes.iter().filter(|node| node.is_desynced && node.unique.is_none());
    let mut steps = desynced.map(|node| Steps::new(state).reset_desync(node));
    let mut first = steps.next()?;
    // Nodes that need another command are left to the plan.
    for other in steps {
        first.absorb(&other);
    }
    Some(describe(&first, true))
}

/// Returns the first step of a plan that repairs something, or else the step with which the plan ends early.
fn first_repair(plan: &Plan) -> Option<FirstFix> {
    use Action::{
        Bootstrap, Collect, Decide, Fix, ForcePrimary, MoveDataAside, RecoverPosition, ReloadTls, Restart, Start,
    };
    let repairs =
        [Fix, ReloadTls, MoveDataAside, RecoverPosition, Bootstrap, ForcePrimary, Start, Restart, Decide, Collect];
    let step = plan.steps.iter().find(|step| repairs.contains(&step.action));
    let step = step.or_else(|| plan.steps.iter().find(|step| step.action == Action::Wait))?;
    Some(from_plan(step, &plan.steps))
}

/// Describes one of the `planned` steps so that it can be read alone.
fn from_plan(step: &Step, planned: &[Step]) -> FirstFix {
    let mut earlier = planned.iter().take_while(|other| !std::ptr::eq(*other, step));
    // A command is shown only if it is safe without the steps before it.
    let stands_alone = step.risk != Risk::DataLoss
        && step.action != Action::Bootstrap
        && earlier.all(|other| {
            let is_precaution =
                other.postcondition.is_some() || (other.action == Action::Protect && !other.run.is_empty());
            !other.action.is_change() && !is_precaution
        });
    let has_more = planned.iter().any(|other| other.action.is_change() && !std::ptr::eq(other, step));
    let mut fix = describe(step, stands_alone);
    if step.action == Action::Start && planned.iter().any(asks_for_unknown_member) {
        fix.text = format!(
            "On {}: Start the server only if another node is Primary. If none is, galera-rca bootstrap finds the node to \
             start first.",
            step.on
        );
    }
    if (has_more || !stands_alone) && planned.len() > 1 {
        fix.text = format!("{} The recovery plan has {} steps.", fix.text, planned.len());
    }
    fix
}

/// Returns whether a step checks for a primary component of which the evidence shows no member at all.
fn asks_for_unknown_member(step: &Step) -> bool {
    step.action == Action::Inspect
        && step.role == NodeRole::Member
        && step.nodes.is_empty()
        && step.postcondition.is_some()
}

fn describe(step: &Step, with_commands: bool) -> FirstFix {
    let text = if step.summary.is_empty() { &step.text } else { &step.summary };
    let names_its_nodes = !step.nodes.is_empty() && step.nodes.iter().all(|node| mentions(text, node));
    let text = if step.on.is_empty() || names_its_nodes { text.clone() } else { format!("On {}: {text}", step.on) };
    let lines = step.run.iter().map(String::as_str).chain(step.paste.lines()).filter(|_| with_commands);
    // Starting a stopped server interrupts nothing, so it is not labeled as a restart.
    let risk = if step.action == Action::Start && step.risk == Risk::Restart { Risk::Low } else { step.risk };
    FirstFix { text, risk, lines: lines.map(str::to_owned).collect() }
}

/// Returns whether `name` occurs in `text` other than as the beginning of a longer name.
fn mentions(text: &str, name: &str) -> bool {
    text.match_indices(name).any(|(start, _)| !text[start + name.len()..].starts_with(char::is_alphanumeric))
}

/// Describes a remedy as the plan would, together with the start that follows it.
fn from_remedy(state: &ClusterState, remedy: &Remedy, planned: &[Step]) -> Option<FirstFix> {
    let mut steps = Steps::new(state).remedy(remedy, RunbookStage::Fix, Action::Fix).into_iter();
    let mut first = steps.next()?;
    // Commands that differ between the nodes are left to the plan.
    let has_one_command = steps.all(|other| first.absorb(&other));
    let summary = match remedy.then.as_ref().zip(describe_restoration(planned)) {
        Some((then, restoration)) => format!("{} {restoration}", then.fix_text),
        None => remedy.text.clone(),
    };
    let mut step = Step { risk: remedy.risk, summary, ..first.on(remedy.role, &remedy.nodes) };
    // A role alone adds nothing to the text of the rule, and the outline of a bootstrap concerns the whole cluster.
    if step.nodes.is_empty() || remedy.kind == RemedyKind::Bootstrap {
        step.on.clear();
    }
    Some(describe(&step, has_one_command))
}

/// Says how the `planned` steps restore the primary component, without which no node can simply be started. Returns
/// `None` if they do not.
fn describe_restoration(planned: &[Step]) -> Option<String> {
    planned.iter().find_map(|step| match step.action {
        Action::Bootstrap => {
            Some(format!("Then bootstrap the cluster from {}, as described by galera-rca runbook.", step.on))
        }
        Action::ForcePrimary => {
            Some("Then restore the primary component, as described by galera-rca runbook.".to_owned())
        }
        Action::RecoverPosition => {
            Some("Then find the node to bootstrap, as described by galera-rca runbook.".to_owned())
        }
        _ => None,
    })
}

/// Warns if a fix, or the start that usually follows it, could destroy data.
fn with_warning(fix: FirstFix, state: &ClusterState) -> FirstFix {
    let at_risk: Vec<&Node> = state.nodes.iter().filter(|node| node.unique.is_some()).collect();
    let names = list(&Vec::from_iter(at_risk.iter().map(|node| &node.name)));
    let standalone = state.nodes.iter().find(|node| node.last_service == LastService::Standalone);
    let warning = match standalone {
        _ if at_risk.iter().any(|node| node.condition.may_connect()) => {
            format!("First stop {names} and save the data, as described by galera-rca runbook.")
        }
        _ if !at_risk.is_empty() => {
            format!("Save the data on {names} before starting any node, as described by galera-rca runbook.")
        }
        Some(node) if fix.risk >= Risk::Restart => format!("Save the data on {} before it joins a cluster.", node.name),
        _ if fix.risk >= Risk::Restart && !state.gaps.is_empty() => {
            "Run galera-rca runbook before starting any node, because these logs do not show the present state."
                .to_owned()
        }
        _ => return fix,
    };
    FirstFix { text: format!("{warning} {}", fix.text), ..fix }
}

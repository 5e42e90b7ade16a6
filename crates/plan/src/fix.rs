//! Selects the step of a recovery plan that every format shows as FIX, and the command that shows its success.

use galera_rca_model::cluster::history::Reason;
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::quote::node_argument;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fault::{Basis, Fault, Remedy};
use super::state::{ClusterState, Condition, LastService, Node, Position};
use super::steps::{Steps, list};
use super::{Action, NodeRole, Plan, Precondition, Step};

/// The words that refer to the complete plan. A fix has them at most once.
const SEE_RUNBOOK: &str = ", as described by galera-rca runbook";

/// Limits the repairs of other faults that a fix names, so that it fits the first screen.
const MAX_OTHER_REPAIRS: usize = 2;

/// The first step of the recovery plan that repairs something, or the prevention for a resolved fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FirstFix {
    /// The instruction, with the nodes on which it is carried out.
    pub text: String,
    pub risk: Risk,
    /// The commands or option file lines to copy. Empty if they are not safe without the steps before them.
    pub lines: Vec<String>,
}

/// A read-only command whose output shows that the cluster has been repaired.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SuccessCheck {
    /// True if the input already shows what the checks of the cause would print.
    pub is_cause_confirmed: bool,
    /// The node on which to run the command.
    pub on: String,
    pub run: String,
    /// The word that the command prints after a successful repair.
    pub expected: String,
}

/// Returns the command that shows whether the node at fault, or else a node that is out of service, is back in a cluster
/// of the full size. Returns `None` if no node is out of service.
pub fn success_check(state: &ClusterState, at_fault: &[String], is_cause_confirmed: bool) -> Option<SuccessCheck> {
    let must_rejoin =
        |node: &&Node| node.unique.is_some() || !(node.condition.is_member() || node.condition == Condition::Unknown);
    let nodes = state.nodes.iter().filter(must_rejoin).filter(|node| !node.has_placeholder_name);
    let node = nodes.min_by_key(|node| !at_fault.contains(&node.name))?;
    // A node in a second primary component is Synced too.
    let (variable, expected) = if node.condition.is_member() {
        ("wsrep_cluster_size", (state.nodes.len() + state.arbitrators.len()).to_string())
    } else {
        ("wsrep_local_state_comment", "Synced".to_owned())
    };
    if node.reason() == Some(Reason::NoPosition) {
        return None;
    }
    let run = Steps::new(state).shell(&node.name).sql(&format!("SHOW STATUS LIKE '{variable}'"));
    Some(SuccessCheck { is_cause_confirmed, on: node.name.clone(), run, expected })
}

/// Returns the first step that repairs something, or `None` if there is nothing to do. `plan` is the one for `state`,
/// and `fault` is the one that the screen shows, if any.
///
/// A choice between two sets of data comes first, because any other advice could destroy one of them. The fix for the
/// fault's cause follows, and then the step that brings a node or the cluster back.
pub fn first_fix(state: &ClusterState, plan: Option<&Plan>, fault: Option<&Fault>) -> Option<FirstFix> {
    let planned = plan.map_or(&[][..], |plan| &plan.steps);
    let mut fix = choose_fix(state, plan, fault)?;
    if fault.is_none_or(|fault| fault.is_failure) {
        let recovers_positions = planned.iter().any(|step| step.action == Action::RecoverPosition);
        let notes = [
            describe_highest_seqno(state).filter(|_| recovers_positions),
            outline_quorum(state, planned),
            warn_of_stale_flag(state, planned),
            outline_comparison(fault, planned),
        ];
        fix.text.extend(notes.into_iter().flatten().map(|note| format!(" {note}")));
    }
    Some(fix)
}

/// Says how the nodes become equal again if the plan only removes the cause of their difference.
fn outline_comparison(fault: Option<&Fault>, planned: &[Step]) -> Option<String> {
    let has = |action| planned.iter().any(|step| step.action == action);
    let is_left =
        fault?.difference.is_some() && has(Action::Fix) && !has(Action::MoveDataAside) && !has(Action::Decide);
    is_left.then(|| "That does not undo the difference: `galera-rca compare` then prints its repair.".to_owned())
}

/// Says how service returns if the running members lack quorum, and a node that is down would restore it.
fn outline_quorum(state: &ClusterState, planned: &[Step]) -> Option<String> {
    let in_condition = |condition| state.nodes.iter().filter(move |node| node.condition == condition);
    let has_other_way =
        planned.iter().any(|step| matches!(step.action, Action::Bootstrap | Action::Decide | Action::ForcePrimary));
    if has_other_way
        || in_condition(Condition::NonPrimary).next().is_none()
        || state.nodes.iter().any(|node| node.condition.is_member())
    {
        return None;
    }
    let is_started =
        |node: &&Node| planned.iter().any(|step| step.action == Action::Start && step.nodes.contains(&node.name));
    let failed = in_condition(Condition::Down).chain(in_condition(Condition::Unreachable)).filter(is_started);
    // A node that was shut down cleanly has given up its vote.
    let absent =
        Vec::from_iter(failed.filter(|node| !matches!(node.position, Position::Saved(_))).map(|node| &node.name));
    let first = node_argument(absent.first()?);
    Some(format!(
        "Quorum returns with {}. If that is not possible, `galera-rca runbook --without {first}` restores it safely.",
        list(&absent)
    ))
}

/// Warns of a stopped node that `galera_new_cluster` would accept, although another node is running or has newer data.
fn warn_of_stale_flag(state: &ClusterState, planned: &[Step]) -> Option<String> {
    let is_bootstrapped =
        |node: &Node| planned.iter().any(|step| step.action == Action::Bootstrap && step.nodes.contains(&node.name));
    let is_overtaken = |node: &Node| {
        let mut others = state.nodes.iter().filter(|other| other.name != node.name);
        // A seqno that was logged before an unclean end is only a lower bound.
        let own = node.seqno().filter(|_| !matches!(node.position, Position::AtLeast(_)));
        others.any(|other| {
            other.condition == Condition::Member || other.seqno().zip(own).is_some_and(|(other, own)| other > own)
        })
    };
    let mut flagged = state.nodes.iter().filter(|node| node.is_marked_safe && node.condition == Condition::Down);
    let node = flagged.find(|node| node.unique.is_none() && is_overtaken(node) && !is_bootstrapped(node))?;
    Some(format!("Do not bootstrap {}: it is behind, although it has safe_to_bootstrap: 1.", node.name))
}

/// Says which node the positions favor so far.
fn describe_highest_seqno(state: &ClusterState) -> Option<String> {
    let is_unrecovered_last_member =
        |node: &&Node| node.last_service == LastService::LastMember && matches!(node.position, Position::AtLeast(_));
    if let Some(last) = state.nodes.iter().find(is_unrecovered_last_member) {
        return Some(format!("{} was the last member, so it probably has the newest data.", last.name));
    }
    let known =
        state.nodes.iter().filter_map(|node| Some((node.position.seqno().filter(|seqno| *seqno > 0)?, &node.name)));
    known.max().map(|(seqno, name)| format!("So far, {name} has the highest known seqno, {seqno}."))
}

fn choose_fix(state: &ClusterState, plan: Option<&Plan>, fault: Option<&Fault>) -> Option<FirstFix> {
    let planned = plan.map_or(&[][..], |plan| &plan.steps);
    if let Some(choice) = planned.last().filter(|step| step.action == Action::Decide && !step.summary.is_empty()) {
        let corrected = outline_corrections(planned, &choice.summary).filter(|_| !state.is_comparison);
        return corrected.or_else(|| Some(with_correction(from_plan(choice, planned, fault), fault)));
    }
    let rebuilt =
        Vec::from_iter(planned.iter().filter(|step| step.action == Action::MoveDataAside).flat_map(|step| &step.nodes));
    let has_bootstrap = planned.iter().any(|step| step.action == Action::Bootstrap);
    if fault.is_some_and(|fault| fault.difference.is_some()) && !rebuilt.is_empty() && !has_bootstrap {
        let rebuild = format!("Then save the data of {} and rebuild by SST{SEE_RUNBOOK}.", list(&rebuilt));
        if let Some(fix) = outline_corrections(planned, &rebuild) {
            return Some(FirstFix { risk: Risk::DataLoss, ..fix });
        }
    }
    let own_step = |is_wanted: &dyn Fn(&Remedy) -> bool| {
        let remedy = fault?.remedies.iter().find(|remedy| is_wanted(remedy))?;
        from_remedy(state, fault?, remedy, planned)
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
    let repair = plan.filter(|_| is_planned).and_then(|plan| first_repair(state, plan, fault));
    // Without a plan, any advice of the rule is better than none, unless it can lose data.
    repair.or_else(|| own_step(&|remedy| remedy.risk != Risk::DataLoss))
}

/// Adds the correction of an option file that `fault` needs to the choice between two sets of data, which ends a plan
/// before its repairs.
fn with_correction(mut choice: FirstFix, fault: Option<&Fault>) -> FirstFix {
    let mut remedies = fault.iter().flat_map(|fault| &fault.remedies);
    let correction = remedies.find(|remedy| remedy.kind == RemedyKind::Fix && !remedy.paste.is_empty());
    if let Some(remedy) = correction.filter(|remedy| !remedy.nodes.is_empty() && choice.lines.is_empty()) {
        let text = remedy.then.as_ref().map_or(&remedy.text, |then| &then.fix_text);
        choice.text = format!("{} Meanwhile, on {}: {text}", choice.text, list(&remedy.nodes));
        choice.lines.extend(remedy.paste.lines().map(str::to_owned));
    }
    choice
}

/// Describes the corrections of settings among the `planned` steps, followed by the sentence `then`. Returns `None` if
/// there are none.
fn outline_corrections(planned: &[Step], then: &str) -> Option<FirstFix> {
    let mut corrections = planned.iter().filter(|step| step.action == Action::Fix).map(|step| describe(step, true));
    let mut fix = corrections.next()?;
    for other in corrections.take(MAX_OTHER_REPAIRS) {
        fix.text = format!("{} {}", fix.text, other.text);
        fix.lines.extend(other.lines);
    }
    Some(FirstFix { text: format!("{} {then}", fix.text), ..fix })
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
fn first_repair(state: &ClusterState, plan: &Plan, fault: Option<&Fault>) -> Option<FirstFix> {
    use Action::{
        Bootstrap, Collect, Decide, Fix, ForcePrimary, MoveDataAside, RecoverPosition, ReloadTls, Restart, Start,
    };
    if let Some(blockers) = &state.recovery_blockers
        && let Some(stop) = plan.steps.iter().find(|step| step.action == Action::Stop && step.nodes == *blockers)
        && !plan.steps.iter().any(|step| matches!(step.action, Bootstrap | RecoverPosition))
    {
        return Some(from_plan(stop, &plan.steps, fault));
    }
    let repairs =
        [Fix, ReloadTls, MoveDataAside, RecoverPosition, Bootstrap, ForcePrimary, Start, Restart, Decide, Collect];
    let at_fault = fault.map_or(&[][..], |fault| &fault.nodes);
    let mut candidates = plan.steps.iter().filter(|step| repairs.contains(&step.action));
    // The repair of another fault comes first only if the fault on the screen needs no step of its own.
    let is_own = |step: &&Step| {
        step.action != Fix || step.nodes.is_empty() || step.nodes.iter().any(|node| at_fault.contains(node))
    };
    let other_repair = candidates.clone().next().filter(|step| !is_own(step));
    let own_repair =
        candidates.clone().find(is_own).filter(|step| other_repair.is_some() && step.action == MoveDataAside);
    let step = own_repair.or_else(|| candidates.next());
    let step = step.or_else(|| plan.steps.iter().find(|step| step.action == Action::Wait))?;
    let mut fix = from_plan(step, &plan.steps, fault);
    if step.action == Start
        && step.precondition == Precondition::PrimaryComponent
        && state.nodes.iter().any(|node| node.condition == Condition::Member)
    {
        fix.text.push_str(" Do not bootstrap it, because the cluster is running.");
    }
    if step.action == RecoverPosition
        && let Some(stops) = outline_stops(state, step, &plan.steps)
    {
        fix.text = format!("{stops} {}", fix.text);
    }
    if step.action == Bootstrap {
        fix.text = format!(
            "{} The recovery plan has {} steps.",
            outline_bootstrap(state, step, &plan.steps),
            plan.steps.len()
        );
    }
    Some(fix)
}

/// Names the running servers that the `planned` steps stop before `step`.
fn outline_stops(state: &ClusterState, step: &Step, planned: &[Step]) -> Option<String> {
    let is_running = |name: &&String| {
        let mut members = state.nodes.iter().chain(&state.arbitrators);
        members.any(|node| node.name == **name && !matches!(node.condition, Condition::Down | Condition::Unreachable))
    };
    let earlier = planned.iter().take_while(|other| !std::ptr::eq(*other, step));
    let stopped = earlier.filter(|other| other.action == Action::Stop).flat_map(|other| &other.nodes);
    let running = Vec::from_iter(stopped.filter(is_running));
    (!running.is_empty()).then(|| format!("First stop {}.", list(&running)))
}

/// Describes the bootstrap among the `planned` steps, with the stops that must precede it and the starts that follow.
fn outline_bootstrap(state: &ClusterState, bootstrap: &Step, planned: &[Step]) -> String {
    let nodes_of = |steps: &[Step], action| {
        Vec::from_iter(steps.iter().filter(|step| step.action == action).flat_map(|step| step.nodes.clone()))
    };
    let place = planned.iter().position(|step| std::ptr::eq(step, bootstrap)).unwrap_or_default();
    let mut sentences = Vec::from_iter(outline_stops(state, bootstrap, planned));
    sentences.push(describe(bootstrap, false).text);
    let (mut started, rebuilt) = (nodes_of(&planned[place..], Action::Start), nodes_of(planned, Action::MoveDataAside));
    started.retain(|name| !rebuilt.contains(name));
    match &started[..] {
        [] => {}
        [only] => sentences.push(format!("Then start {only}.")),
        several => sentences.push(format!("Then start {}, one at a time.", list(several))),
    }
    sentences.extend((!rebuilt.is_empty()).then(|| format!("Rebuild {} by SST.", list(&rebuilt))));
    sentences.join(" ")
}

/// Describes one of the `planned` steps so that it can be read alone.
fn from_plan(step: &Step, planned: &[Step], fault: Option<&Fault>) -> FirstFix {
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
    // Editing an option file does no harm before the other steps, and the text refers to the line.
    let is_edit = step.action == Action::Fix && step.run.is_empty() && step.risk != Risk::DataLoss;
    let mut fix = describe(step, stands_alone || is_edit);
    if step.action == Action::Start && planned.iter().any(asks_for_unknown_member) {
        fix.text = format!(
            "On {}: Start the server only if another node is Primary. If none is, galera-rca bootstrap finds the node to \
             start first.",
            step.on
        );
    }
    let rest =
        outline_rest(planned, fault, step).filter(|_| matches!(step.action, Action::Fix | Action::MoveDataAside));
    if let Some(rest) = rest {
        fix.text = format!("{} {rest}", fix.text);
    } else if (has_more || !stands_alone) && planned.len() > 1 {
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
fn from_remedy(state: &ClusterState, fault: &Fault, remedy: &Remedy, planned: &[Step]) -> Option<FirstFix> {
    let mut steps = Steps::new(state).remedy(remedy, RunbookStage::Fix, Action::Fix).into_iter();
    let mut first = steps.next()?;
    // Commands that differ between the nodes are left to the plan.
    let has_one_command = steps.all(|other| first.absorb(&other));
    let own_text = remedy.then.as_ref().map_or(&remedy.text, |then| &then.fix_text);
    let restoration =
        outline_rest(planned, Some(fault), &first).filter(|_| remedy.then.is_some() || remedy.kind == RemedyKind::Fix);
    // The outline says when to start the node, which may have to wait for the primary component.
    let has_later_steps = restoration.as_ref().is_some_and(|rest| rest.contains(SEE_RUNBOOK));
    let summary = if has_later_steps { own_text } else { &remedy.text }.clone();
    let mut step = Step { risk: remedy.risk, summary, ..first.on(remedy.role, &remedy.nodes) };
    // A role alone adds nothing to the text of the rule, and the outline of a bootstrap concerns the whole cluster.
    if step.nodes.is_empty() || remedy.kind == RemedyKind::Bootstrap {
        step.on.clear();
    }
    let mut fix = describe(&step, has_one_command);
    let can_rejoin =
        |node: &Node| remedy.nodes.contains(&node.name) && node.condition == Condition::Down && node.unique.is_none();
    let has_member = state.nodes.iter().any(|node| node.condition.is_member());
    let is_start_implied = remedy.kind == RemedyKind::Fix && remedy.then.is_none() && !has_later_steps;
    if is_start_implied && has_member && state.nodes.iter().any(can_rejoin) {
        fix.text.push_str(" Then start the node.");
    }
    fix.text.extend(restoration.map(|sentence| format!(" {sentence}")));
    Some(fix)
}

/// Outlines the `planned` steps other than `shown` and the repairs of `fault`: the repairs of other faults, the return
/// of the primary component, the rebuilds and the starts. Returns `None` if there are none.
fn outline_rest(planned: &[Step], fault: Option<&Fault>, shown: &Step) -> Option<String> {
    let own_remedies = fault.iter().flat_map(|fault| &fault.remedies);
    let own_texts =
        Vec::from_iter(own_remedies.map(|remedy| remedy.then.as_ref().map_or(&remedy.text, |then| &then.fix_text)));
    let is_other_repair = |step: &&Step| {
        // Other stages have steps that only undo a precaution, such as the suspension of an operator.
        let is_repair = step.action == Action::Fix && step.stage != RunbookStage::Rejoin;
        is_repair && step.text != shown.text && !own_texts.iter().any(|text| step.text.contains(*text))
    };
    // A later step only undoes what the bootstrap needed.
    let before_bootstrap = planned.iter().take_while(|step| step.action != Action::Bootstrap);
    let mut sentences = Vec::from_iter(before_bootstrap.filter(is_other_repair).map(describe_briefly));
    sentences.dedup();
    sentences.truncate(MAX_OTHER_REPAIRS);

    let nodes_of = |action| {
        let mut nodes =
            Vec::from_iter(planned.iter().filter(|step| step.action == action).flat_map(|step| &step.nodes));
        nodes.retain(|node| !shown.nodes.contains(node));
        nodes.dedup();
        nodes
    };
    let has = |action| planned.iter().find(|step| step.action == action);
    let (rebuilt, mut started) = (nodes_of(Action::MoveDataAside), nodes_of(Action::Start));
    started.retain(|node| !rebuilt.contains(node));
    let bootstrap_index = planned.iter().position(|step| step.action == Action::Bootstrap);
    let is_shown =
        |step: &Step| step.action == shown.action && step.nodes.iter().any(|node| shown.nodes.contains(node));
    let follows_bootstrap = shown.action == Action::Fix
        && bootstrap_index
            .is_some_and(|index| !planned[..index].iter().any(is_shown) && planned[index..].iter().any(is_shown));
    if let Some(bootstrap) = has(Action::Bootstrap).filter(|_| follows_bootstrap) {
        sentences.push(format!("Bootstrap {} before that{SEE_RUNBOOK}.", bootstrap.on));
        return Some(sentences.join(" "));
    }
    let service = match (has(Action::Bootstrap), has(Action::ForcePrimary), has(Action::RecoverPosition)) {
        (Some(bootstrap), ..) => Some(format!("bootstrap the cluster from {}", bootstrap.on)),
        (_, Some(_), _) => Some("restore the primary component".to_owned()),
        (.., Some(_)) => Some("find the node to bootstrap".to_owned()),
        // Every node that is down must be started, including the repaired one, and only after all repairs.
        _ if (started.is_empty() && sentences.is_empty()) || shown.nodes.is_empty() => None,
        _ => {
            let mut starts = planned.iter().filter(|step| step.action == Action::Start).flat_map(|step| &step.nodes);
            started.extend(starts.find(|node| shown.nodes.contains(node) && shown.action == Action::Fix));
            (!started.is_empty()).then(|| format!("start {}", list(&started)))
        }
    };
    let rebuild = (!rebuilt.is_empty()).then(|| format!("rebuild {} by SST", list(&rebuilt)));
    let clauses = Vec::from_iter(service.into_iter().chain(rebuild));
    sentences.extend((!clauses.is_empty()).then(|| format!("Then {}{SEE_RUNBOOK}.", clauses.join(", and "))));
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Describes the repair of another fault by its first sentence, which says what to do, and its line for an option file.
fn describe_briefly(step: &Step) -> String {
    let text = describe(step, false).text;
    let sentence = text.split(". ").next().unwrap_or_default().trim_end_matches('.');
    let line = if step.paste.is_empty() || step.paste.trim_end().contains('\n') {
        String::new()
    } else {
        format!(" (`{}`)", step.paste.trim_end())
    };
    format!("Another fault: {sentence}{line}.")
}

/// Warns if a fix, or the start that usually follows it, could destroy data.
fn with_warning(fix: FirstFix, state: &ClusterState) -> FirstFix {
    let at_risk: Vec<&Node> = state.nodes.iter().filter(|node| node.unique.is_some()).collect();
    let names = list(&Vec::from_iter(at_risk.iter().map(|node| &node.name)));
    let standalone = state.nodes.iter().find(|node| node.last_service == LastService::Standalone);
    let warning = match standalone {
        _ if at_risk.iter().any(|node| node.condition.may_connect()) => {
            format!("First stop {names} and save the data{SEE_RUNBOOK}.")
        }
        _ if !at_risk.is_empty() => {
            format!("Save the data on {names} before starting any node{SEE_RUNBOOK}.")
        }
        Some(node) if fix.risk >= Risk::Restart => format!("Save the data on {} before it joins a cluster.", node.name),
        _ if fix.risk >= Risk::Restart && !state.gaps.is_empty() => {
            "Run galera-rca runbook before starting any node, because these logs do not show the present state."
                .to_owned()
        }
        _ => return fix,
    };
    let text = if warning.contains(SEE_RUNBOOK) { fix.text.replace(SEE_RUNBOOK, "") } else { fix.text };
    FirstFix { text: format!("{warning} {text}"), ..fix }
}

//! Lists the content of a recovery plan and of a procedure.

use std::collections::BTreeMap;

use galera_rca_plan::{Action, Branch, Plan, Step, default_branch};
use galera_rca_rules::placeholder::ends_inside_quotes;
use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::{Placeholder, Procedure, RunbookStage};

use super::{Block, Item, Section, SectionKind, field, text_field};
use crate::labels::describe_location;

/// A check with a longer command than this is printed once, and later steps refer to it.
const MAX_REPEATED_COMMAND_CHARS: usize = 80;

/// Shorter lists of steps are their own outline.
const MIN_OUTLINED_STEPS: usize = 4;

/// Numbered steps, and what to do if one of them fails.
pub(crate) struct StepList<'a> {
    pub steps: Vec<ListedStep<'a>>,
    pub on_failure: Option<ListedBranch<'a>>,
}

/// One step of a plan or procedure.
pub(crate) struct ListedStep<'a> {
    /// The heading of the step's stage.
    pub stage: &'static str,
    /// Where to do the step. Empty if it is not done on a node.
    pub on: String,
    pub text: &'a str,
    pub risk: Risk,
    /// The commands, each of which may have several lines.
    pub run: Vec<String>,
    /// Option lines that the user copies unchanged. Empty if there are none.
    pub paste: String,
    /// More than one if its nodes need different commands.
    pub checks: Vec<StepCheck>,
    pub branches: Vec<ListedBranch<'a>>,
}

/// What must be true after a step.
pub(crate) struct StepCheck {
    /// A sentence without its period, such as "Continue when this prints 'changed'".
    pub text: String,
    /// The read-only command that shows the condition.
    pub run: Option<String>,
}

/// A possible outcome of a step, and the steps that follow from it.
pub(crate) struct ListedBranch<'a> {
    pub text: String,
    pub steps: Vec<ListedStep<'a>>,
}

impl<'a> StepList<'a> {
    /// Lists `steps`, and then those of a `continuation`.
    pub(crate) fn new(steps: &'a [Step], continuation: &'a [Step]) -> Self {
        let default = default_branch(steps).or(default_branch(continuation));
        let mut groups = Vec::from_iter(steps.chunk_by(is_same_check));
        let offer = format!("To continue without a new plan, go to step {}.", groups.len() + 1);
        groups.extend(continuation.chunk_by(is_same_check));
        let numbers = (1..).zip(&groups).flat_map(|(number, group)| std::iter::repeat_n(number, group.len())).collect();
        let mut lister = Lister { numbers, index: 0, printed: BTreeMap::new(), collect: None };
        let on_failure = default.map(|branch| lister.branch(branch));
        lister.collect = default.and_then(|branch| branch.steps.last());
        let mut listed = Vec::new();
        for group in groups {
            let mut step = lister.group(group);
            if !continuation.is_empty() && group.iter().any(|step| step.offers_continuation) {
                step.branches.push(ListedBranch { text: offer.clone(), steps: Vec::new() });
            }
            listed.push(step);
            lister.index += group.len();
        }
        Self { steps: listed, on_failure }
    }

    /// Returns one line for each step: where it is done, and the first clause of its text.
    fn outline(&self) -> Block<'static> {
        let mut lines = Vec::new();
        for step in self.steps.iter().filter(|_| self.steps.len() >= MIN_OUTLINED_STEPS) {
            let ends = [". ", ", because ", ", so that ", "; "].into_iter().filter_map(|end| step.text.find(end));
            let clause = step.text[..ends.min().unwrap_or(step.text.len())].trim_end_matches(['.', ':']);
            let on = if step.on.is_empty() { String::new() } else { format!("{}: ", step.on) };
            lines.push(format!("{on}{clause}"));
        }
        Block::Outline(lines)
    }
}

/// Lists the steps of a plan in order, and replaces what has been printed before with a reference.
struct Lister<'a> {
    /// The number under which each step of the plan is listed.
    numbers: Vec<usize>,
    /// The index of the current step in the plan.
    index: usize,
    /// The number of the step that shows each long command of a check.
    printed: BTreeMap<&'a str, usize>,
    /// The step of the default branch, which is printed after the last step.
    collect: Option<&'a Step>,
}

impl<'a> Lister<'a> {
    /// Returns the number of the step that follows the current one after `distance` steps of the plan.
    fn number_after(&self, distance: usize) -> usize {
        let after_last = self.numbers.last().map_or(1, |last| last + 1);
        self.numbers.get(self.index + distance).copied().unwrap_or(after_last)
    }

    /// Lists one step, or the same check of several nodes as one step. `steps` is not empty.
    fn group(&mut self, steps: &'a [Step]) -> ListedStep<'a> {
        let [first, .., last] = steps else { return self.step(&steps[0]) };
        let mut checks = Vec::new();
        for (index, step) in steps.iter().enumerate() {
            let is_repeated = index > 0 && step.check == steps[index - 1].check;
            let condition = if is_repeated { String::new() } else { format!(", continue when {}", step.check) };
            checks.extend(self.check(step, format!("On {}{condition}", step.on)));
        }
        let on = Vec::from_iter(steps.iter().map(|step| step.on.as_str())).join(", ");
        let branches = last.own_branches().map(|branch| self.branch(branch)).collect();
        ListedStep { on, checks, branches, ..self.step(first) }
    }

    /// Returns `text` with the command of the step's postcondition, or with a reference if an earlier step shows that.
    fn check(&mut self, step: &'a Step, text: String) -> Option<StepCheck> {
        let Some(run) = step.postcondition.as_ref().map(|postcondition| postcondition.run.as_str()) else {
            return (!step.check.is_empty()).then_some(StepCheck { text, run: None });
        };
        let own_number = self.number_after(0);
        let number = *self.printed.entry(run).or_insert(own_number);
        Some(if number < own_number && run.len() > MAX_REPEATED_COMMAND_CHARS {
            StepCheck { text: format!("{text}. Use the check from step {number}"), run: None }
        } else {
            StepCheck { text, run: Some(break_chain(run)) }
        })
    }

    fn step(&mut self, step: &'a Step) -> ListedStep<'a> {
        let checks = Vec::from_iter(self.check(step, format!("{} {}", step.check_lead_in(), step.check)));
        // A command makes the change itself, and a line after it could be taken for another command.
        let paste = if step.paste.is_empty() || !step.run.is_empty() { &step.example } else { &step.paste };
        ListedStep {
            stage: stage_heading(step.stage),
            // The text of a rule may begin with its node.
            on: if step.text.starts_with(&format!("On {}, ", step.on)) { String::new() } else { step.on.clone() },
            text: &step.text,
            risk: step.risk,
            run: step.run.iter().map(|command| break_chain(command)).collect(),
            paste: Vec::from_iter(paste.lines().map(break_chain)).join("\n"),
            checks,
            branches: step.own_branches().map(|branch| self.branch(branch)).collect(),
        }
    }

    fn branch(&mut self, branch: &'a Branch) -> ListedBranch<'a> {
        let is_default = |step: &Step| {
            self.collect
                .is_some_and(|own| step.action == Action::Collect && (&own.text, &own.run) == (&step.text, &step.run))
        };
        let mut listed = ListedBranch { text: branch.text.clone(), steps: Vec::new() };
        let (steps, collects) = match branch.steps.split_last() {
            Some((last, others)) if is_default(last) => (others, true),
            _ => (&branch.steps[..], false),
        };
        listed.steps.extend(steps.iter().map(|step| self.step(step)));
        if branch.skips > 0 {
            let then = if steps.is_empty() { "Go" } else { "Do the following, and then go" };
            listed.text = format!("{} {then} to step {}.", listed.text, self.number_after(branch.skips + 1));
        }
        if collects && steps.is_empty() {
            listed.text = format!("{}. {COLLECT_AGAIN}", listed.text.trim_end_matches([':', '.']));
        } else if collects {
            let ((on, checks, branches), risk) = (Default::default(), Risk::None);
            listed.steps.push(ListedStep {
                stage: "",
                on,
                text: COLLECT_AGAIN,
                risk,
                run: Vec::new(),
                paste: String::new(),
                checks,
                branches,
            });
        }
        listed
    }
}

/// Returns whether two steps of a plan only make the same check, each on its own nodes. `first` has no branch that
/// `second` lacks.
fn is_same_check(first: &Step, second: &Step) -> bool {
    let is_check = |step: &Step| {
        matches!(step.action, Action::Inspect | Action::Verify) && step.run.is_empty() && step.postcondition.is_some()
    };
    let is_shared = |branch: &Branch| second.branches.contains(branch);
    is_check(first) && is_check(second) && first.text == second.text && first.own_branches().all(is_shared)
}

/// Puts each part of a command in parentheses on a line of its own. A shell continues a line that ends with `&&` or `||`.
fn break_chain(command: &str) -> String {
    if !command.starts_with("( ") {
        return command.to_owned();
    }
    let mut text = String::new();
    for word in command.split_inclusive(' ') {
        text.push_str(word);
        if (word == "&& " || text.ends_with(" ) || ")) && !ends_inside_quotes(&text) {
            text.pop();
            text.push_str("\n  ");
        }
    }
    text
}

const COLLECT_AGAIN: &str = "Get a new plan, as described after the last step.";

/// Lists the placeholders of some steps, each with the command that shows its value.
fn placeholder_field(placeholders: &[Placeholder]) -> Block<'static> {
    let mut items = Vec::new();
    for group in placeholders.chunk_by(|first, second| first.run == second.run) {
        let sentences =
            group.iter().map(|Placeholder { name, meaning, .. }| format!("Replace <{name}> with {meaning}."));
        if group[0].run.is_empty() {
            items.extend(sentences.map(Item::Text));
            continue;
        }
        let pronoun = if group.len() == 1 { "it" } else { "them" };
        items.push(Item::Lead(format!("{} To find {pronoun}, run:", Vec::from_iter(sentences).join(" "))));
        items.push(Item::Command(group[0].run.clone()));
    }
    field("VALUES", items)
}

/// Returns the situation, the assumption, the obstacles, the steps and the advice of a plan.
pub(crate) fn plan_blocks(plan: &Plan) -> Vec<Block<'_>> {
    let steps = StepList::new(&plan.steps, &plan.continuation);
    let mut blocks = vec![
        text_field("STATUS", Some(&describe_situation(plan))),
        field("NOTE", plan.assumption.iter().chain(&plan.workplace).cloned().map(Item::Text)),
        field("MISSING", plan.obstacles.iter().cloned().map(Item::Text)),
        steps.outline(),
        placeholder_field(&plan.placeholders),
        Block::Steps(steps),
        field("NEXT PLAN", plan.postponed.iter().flat_map(postponed_items)),
        field("PREVENT", plan.prevention.iter().cloned().map(Item::Entry)),
    ];
    blocks.retain(Block::has_content);
    blocks
}

/// Describes a repair that the next plan will make.
fn postponed_items(step: &Step) -> [Item<'static>; 2] {
    let on = if step.on.is_empty() { String::new() } else { format!("On {}: ", step.on) };
    [Item::Entry(format!("{on}{}", step.text)), Item::Command(step.paste.clone())]
}

/// Returns a plan as the only section of a page.
pub(crate) fn plan_page(plan: &Plan) -> Section<'_> {
    Section::new(SectionKind::Runbook, &plan.title, plan_blocks(plan))
}

/// Returns a procedure as the only section of a page.
pub(crate) fn procedure_page(procedure: &Procedure) -> Section<'_> {
    let mut steps = Vec::new();
    for step in &procedure.steps {
        let check = StepCheck { text: format!("Continue when {}", step.check.trim_end_matches('.')), run: None };
        steps.push(ListedStep {
            stage: stage_heading(step.stage),
            on: describe_location(&step.on),
            text: &step.text,
            risk: step.risk,
            run: step.run.iter().map(|command| break_chain(command)).collect(),
            paste: String::new(),
            checks: Vec::from_iter((!step.check.is_empty()).then_some(check)),
            branches: Vec::new(),
        });
    }
    let steps = StepList { steps, on_failure: None };
    let (outline, placeholders) = (steps.outline(), placeholder_field(&procedure.placeholders));
    let blocks = [text_field("WHEN", Some(&procedure.when)), outline, placeholders, Block::Steps(steps)];
    Section::new(SectionKind::Procedure, &procedure.title, blocks)
}

fn stage_heading(stage: RunbookStage) -> &'static str {
    match stage {
        RunbookStage::Isolate => "Contain the problem",
        RunbookStage::Confirm => "Confirm the cause",
        RunbookStage::Fix => "Apply the fix",
        RunbookStage::Rejoin => "Rejoin the nodes",
        RunbookStage::Verify => "Verify the cluster",
    }
}

/// Describes the state of the nodes, and the time up to which it is known.
fn describe_situation(plan: &Plan) -> String {
    let Some(end) = plan.evidence_end else { return plan.situation.clone() };
    format!("{} The last relevant evidence is from {}.", plan.situation, end.format_date_time()).trim_start().to_owned()
}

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
const MIN_OUTLINED_STEPS: usize = 2;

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
    pub check: Option<StepCheck>,
    pub branches: Vec<ListedBranch<'a>>,
}

/// What must be true after a step.
pub(crate) struct StepCheck {
    /// The start of the sentence, such as "Continue when".
    pub lead_in: &'static str,
    /// The rest of the sentence, without a period.
    pub condition: String,
    /// The read-only command that shows the condition.
    pub run: Option<String>,
}

/// A possible outcome of a step, and the steps that follow from it.
pub(crate) struct ListedBranch<'a> {
    pub text: String,
    pub steps: Vec<ListedStep<'a>>,
}

impl<'a> StepList<'a> {
    pub(crate) fn new(steps: &'a [Step]) -> Self {
        let default = default_branch(steps);
        let mut lister = Lister { number: 0, printed: BTreeMap::new(), collect: None };
        let on_failure = default.map(|branch| lister.branch(branch));
        lister.collect = default.and_then(|branch| branch.steps.last());
        let mut listed = Vec::new();
        for step in steps {
            lister.number += 1;
            listed.push(lister.step(step));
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
    /// The number of the current step.
    number: usize,
    /// The number of the step that shows each long command of a check.
    printed: BTreeMap<&'a str, usize>,
    /// The step of the default branch, which is printed after the last step.
    collect: Option<&'a Step>,
}

impl<'a> Lister<'a> {
    fn step(&mut self, step: &'a Step) -> ListedStep<'a> {
        let mut check = StepCheck { lead_in: step.check_lead_in(), condition: step.check.clone(), run: None };
        if let Some(run) = step.postcondition.as_ref().map(|postcondition| postcondition.run.as_str()) {
            match self.printed.get(run).filter(|_| run.len() > MAX_REPEATED_COMMAND_CHARS) {
                Some(number) => check.condition = format!("{}. Use the check from step {number}", check.condition),
                None => check.run = Some(break_chain(run)),
            }
            self.printed.entry(run).or_insert(self.number);
        }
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
            check: (!check.condition.is_empty() || check.run.is_some()).then_some(check),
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
            listed.text = format!("{} {then} to step {}.", listed.text, self.number + branch.skips + 1);
        }
        if collects && steps.is_empty() {
            listed.text = format!("{}. {COLLECT_AGAIN}", listed.text.trim_end_matches([':', '.']));
        } else if collects {
            let ((on, check, branches), risk) = (Default::default(), Risk::None);
            listed.steps.push(ListedStep {
                stage: "",
                on,
                text: COLLECT_AGAIN,
                risk,
                run: Vec::new(),
                paste: String::new(),
                check,
                branches,
            });
        }
        listed
    }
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
        let pronoun = if group.len() == 1 { "it" } else { "them" };
        items.push(Item::Lead(format!("{} To find {pronoun}, run:", Vec::from_iter(sentences).join(" "))));
        items.push(Item::Command(group[0].run.clone()));
    }
    field("VALUES", items)
}

/// Returns the situation, the assumption, the obstacles, the steps and the advice of a plan.
pub(crate) fn plan_blocks(plan: &Plan) -> Vec<Block<'_>> {
    let steps = StepList::new(&plan.steps);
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
    let mut blocks = plan_blocks(plan);
    let steps = blocks.iter().position(|block| matches!(block, Block::Outline(_) | Block::Steps(_)));
    blocks.insert(steps.unwrap_or_default(), text_field("FIX", plan.fix.as_ref()));
    Section::new(SectionKind::Runbook, &plan.title, blocks)
}

/// Returns a procedure as the only section of a page.
pub(crate) fn procedure_page(procedure: &Procedure) -> Section<'_> {
    let mut steps = Vec::new();
    for step in &procedure.steps {
        let condition = step.check.trim_end_matches('.').to_owned();
        let check = StepCheck { lead_in: "Continue when", condition, run: None };
        steps.push(ListedStep {
            stage: stage_heading(step.stage),
            on: describe_location(&step.on),
            text: &step.text,
            risk: step.risk,
            run: step.run.iter().map(|command| break_chain(command)).collect(),
            paste: String::new(),
            check: (!step.check.is_empty()).then_some(check),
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
    format!("{} The evidence ends at {}.", plan.situation, end.format_date_time()).trim_start().to_owned()
}

//! Lists the content of a recovery plan and of a procedure.

use std::borrow::Cow;
use std::collections::BTreeMap;

use galera_rca_plan::{Action, Branch, Command, Plan, Step, default_branch};
use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::{Placeholder, Procedure, RunbookStage};
use galera_rca_text::prose::format_name_list;

use super::{Block, Item, Section, SectionKind, field, text_field};
use crate::command::{DOCUMENT_WIDTH, wrap_command};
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
    pub text: Cow<'a, str>,
    pub risk: Risk,
    /// Whether `text` only introduces the `actions`.
    pub is_heading: bool,
    /// The further actions of a numbered step, each with a marker such as `a) `. They follow all other content.
    pub actions: Vec<(String, ListedStep<'a>)>,
    /// The lines of an edit, each after `- ` or `+ `.
    pub diff: Vec<String>,
    /// The commands, which the writer wraps.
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

impl<'a> ListedStep<'a> {
    /// Creates a step that has only a text.
    fn new(stage: &'static str, on: String, text: impl Into<Cow<'a, str>>, risk: Risk) -> Self {
        let (actions, diff, run, paste, checks, branches) = Default::default();
        Self { stage, on, text: text.into(), risk, is_heading: false, actions, diff, run, paste, checks, branches }
    }

    /// Creates the heading for the `actions` of one numbered step, which is not empty.
    fn heading(actions: &[Step]) -> Self {
        let purpose = actions.iter().find(|step| step.is_purpose).unwrap_or(&actions[0]);
        let alike = Vec::from_iter(actions.iter().filter(|step| step.is_purpose && step.action == purpose.action));
        let mut places: Vec<&str> = Vec::new();
        for place in alike.iter().flat_map(|step| step.on.split(", ")) {
            places.extend(Some(place).filter(|place| !place.is_empty() && !places.contains(place)));
        }
        let on = if places.contains(&"every node") { "every node".to_owned() } else { places.join(", ") };
        let text = match purpose.action {
            Action::MoveDataAside if actions.iter().any(|step| step.action == Action::CopyData) => {
                "Save the data and clear it for an SST"
            }
            Action::Inspect if alike.len() > 1 => "Check that it is safe to continue",
            Action::Start if alike.len() > 1 && purpose.postcondition.is_some() => "Start the servers, one at a time",
            Action::Restart if alike.len() > 1 && purpose.postcondition.is_some() => {
                "Restart the servers, one at a time"
            }
            _ => first_clause(&purpose.text),
        };
        Self {
            is_heading: true,
            ..Self::new(stage_heading(purpose.stage), on, format!("{text}, as follows."), Risk::None)
        }
    }
}

/// Returns an instruction without its reason, its further sentences and its period.
fn first_clause(text: &str) -> &str {
    let ends = [". ", ", because ", ", so that ", ", as follows", "; "].into_iter().filter_map(|end| text.find(end));
    text[..ends.min().unwrap_or(text.len())].trim_end_matches(['.', ':'])
}

impl<'a> StepList<'a> {
    /// Lists `steps`, and then those of a `continuation` if they have numbers.
    pub(crate) fn new(steps: &'a [Step], continuation: &'a [Step]) -> Self {
        let continuation = if continuation.iter().all(|step| step.number > 0) { continuation } else { &[] };
        let default = default_branch(steps).or(default_branch(continuation));
        let has_same_number =
            |left: &Step, right: &Step| left.number == right.number && (left.number > 0 || is_same_action(left, right));
        let mut numbered = Vec::from_iter(steps.chunk_by(has_same_number));
        let offer = format!("To continue without a new plan, go to step {}.", numbered.len() + 1);
        numbered.extend(continuation.chunk_by(has_same_number));
        let mut lister = Lister { labels: labels_of(&numbered), index: 0, printed: BTreeMap::new(), collect: None };
        let on_failure = default.map(|branch| lister.branch(branch));
        lister.collect = default.and_then(|branch| branch.steps.last());
        let mut listed = Vec::new();
        for step in numbered {
            let mut actions = Vec::new();
            for (index, group) in step.chunk_by(is_same_action).enumerate() {
                let mut action = lister.group(group);
                if !continuation.is_empty() && group.iter().any(|step| step.offers_continuation) {
                    action.branches.push(ListedBranch { text: offer.clone(), steps: Vec::new() });
                }
                actions.push((format!("{}) ", letter_of(step, index)), action));
                lister.index += group.len();
            }
            let first = if begins_with_purpose(step) { actions.remove(0).1 } else { ListedStep::heading(step) };
            listed.push(ListedStep { actions, ..first });
        }
        Self { steps: listed, on_failure }
    }

    /// Returns one line for each step: where it is done, and the first clause of its text.
    fn outline(&self) -> Block<'static> {
        let mut lines = Vec::new();
        for step in self.steps.iter().filter(|_| self.steps.len() >= MIN_OUTLINED_STEPS) {
            let on = if step.on.is_empty() { String::new() } else { format!("{}: ", step.on) };
            lines.push(format!("{on}{}", first_clause(&step.text)));
        }
        Block::Outline(lines)
    }
}

/// Returns the label by which the text refers to each action of the `numbered` steps, such as `2` or `3b`.
fn labels_of(numbered: &[&[Step]]) -> Vec<String> {
    let mut labels = Vec::new();
    for (number, step) in (1..).zip(numbered) {
        for (index, group) in step.chunk_by(is_same_action).enumerate() {
            let letter = letter_of(step, index);
            labels.extend(std::iter::repeat_n(format!("{number}{letter}"), group.len()));
        }
    }
    labels
}

/// Lists the steps of a plan in order, and replaces what has been printed before with a reference.
struct Lister<'a> {
    /// The label under which each step of the plan is listed.
    labels: Vec<String>,
    /// The index of the current step in the plan.
    index: usize,
    /// The index of the step that shows each long command of a check.
    printed: BTreeMap<&'a str, usize>,
    /// The step of the default branch, which is printed after the last step.
    collect: Option<&'a Step>,
}

impl<'a> Lister<'a> {
    /// Refers to the step of the plan with this index, as in `step 3b`.
    fn refer_to(&self, index: usize) -> String {
        self.labels.get(index).map_or_else(|| "the end".to_owned(), |label| format!("step {label}"))
    }

    /// Lists one step, or the same action on several nodes as one step. `steps` is not empty.
    fn group(&mut self, steps: &'a [Step]) -> ListedStep<'a> {
        let [first, .., last] = steps else { return self.step(&steps[0]) };
        let mut checks = Vec::new();
        for (index, step) in steps.iter().enumerate() {
            checks.extend(
                step.run.iter().map(|run| StepCheck { text: format!("On {}", step.on), run: Some(run.to_string()) }),
            );
            let is_repeated = index > 0 && step.run.is_empty() && step.check == steps[index - 1].check;
            let condition = if is_repeated { String::new() } else { format!(", continue when {}", step.check) };
            checks.extend(self.check(step, format!("On {}{condition}", step.on)));
        }
        let on = Vec::from_iter(steps.iter().map(|step| step.on.as_str())).join(", ");
        let branches = last.own_branches().map(|branch| self.branch(branch)).collect();
        ListedStep { checks, branches, ..ListedStep::new(stage_heading(first.stage), on, &first.text, first.risk) }
    }

    /// Returns `text` with the command of the step's postcondition, or with a reference if an earlier step shows that.
    fn check(&mut self, step: &'a Step, text: String) -> Option<StepCheck> {
        let Some(run) = step.postcondition.as_ref().map(|postcondition| postcondition.run.as_str()) else {
            return (!step.check.is_empty()).then_some(StepCheck { text, run: None });
        };
        Some(match self.earlier_step_with(run) {
            Some(first) => {
                StepCheck { text: format!("{text}. Use the check from {}", self.refer_to(first)), run: None }
            }
            None => StepCheck { text, run: Some(run.to_owned()) },
        })
    }

    /// Returns the index of the earlier step that shows the read-only command `run`, if that is too long to repeat.
    /// Otherwise the current step shows it.
    fn earlier_step_with(&mut self, run: &'a str) -> Option<usize> {
        let first = *self.printed.entry(run).or_insert(self.index);
        (first < self.index && run.len() > MAX_REPEATED_COMMAND_CHARS).then_some(first)
    }

    fn step(&mut self, step: &'a Step) -> ListedStep<'a> {
        let checks = Vec::from_iter(self.check(step, format!("{} {}", step.check_lead_in(), step.check)));
        let (diff, mut run, mut paste) =
            (step.diff(), Vec::from_iter(step.run.iter().map(Command::to_string)), String::new());
        // A command makes the change itself, and a line after it could be taken for another command.
        if step.paste.is_empty() || !run.is_empty() || !diff.is_empty() {
            run.extend(step.example.lines().map(str::to_owned));
        } else if step.action == Action::Fix {
            paste.clone_from(&step.paste);
        } else {
            run.push(step.paste.clone());
            run.extend(step.example.lines().map(str::to_owned));
        }

        let mut text = Cow::from(step.explained_text());
        if let [query] = &step.run[..]
            && step.action == Action::Verify
            && let Some(first) = self.earlier_step_with(query)
        {
            run.clear();
            text = format!("{text} Use the command from {}.", self.refer_to(first)).into();
        }

        let on = step.on.clone();
        let branches = step.own_branches().map(|branch| self.branch(branch)).collect();
        ListedStep {
            diff,
            run,
            paste,
            checks,
            branches,
            ..ListedStep::new(stage_heading(step.stage), on, text, step.risk)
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
        // A later step must not refer to a check that only a branch shows.
        let printed = self.printed.clone();
        listed.steps.extend(steps.iter().map(|step| self.step(step)));
        self.printed = printed;
        if branch.skips > 0 {
            let then = if steps.is_empty() { "Go" } else { "Do the following, and then go" };
            listed.text = format!("{} {then} to {}.", listed.text, self.refer_to(self.index + branch.skips + 1));
        }
        if collects && steps.is_empty() {
            listed.text = format!("{}. {COLLECT_AGAIN}", listed.text.trim_end_matches([':', '.']));
        } else if collects {
            listed.steps.push(ListedStep::new("", String::new(), COLLECT_AGAIN, Risk::None));
        }
        listed
    }
}

/// Returns whether two steps of a plan differ only in their nodes and commands, and need not wait for each other as starts
/// must. `first` has no branch that `second` lacks.
fn is_same_action(first: &Step, second: &Step) -> bool {
    use Action::{Inspect, RecoverPosition, ReloadTls, Stop, StopWrites, Verify};
    let is_simple = |step: &Step| match step.action {
        Inspect | Verify => step.run.is_empty() && step.postcondition.is_some(),
        StopWrites | Stop | RecoverPosition | ReloadTls => step.run.len() == 1,
        _ => false,
    };
    let is_shared = |branch: &Branch| second.branches.contains(branch);
    is_simple(first) && is_simple(second) && first.text == second.text && first.own_branches().all(is_shared)
}

/// Returns whether the first of the `actions` of a numbered step is its only purpose, so that it needs no heading.
fn begins_with_purpose(actions: &[Step]) -> bool {
    let mut later = actions.chunk_by(is_same_action).skip(1).flatten();
    later.all(|step| !step.is_purpose || step.stage == RunbookStage::Verify)
}

/// Returns the letter of the action with this index among the `actions` of a numbered step: `a` to `z`, then `aa`. It is
/// empty for one that stands for the step itself.
fn letter_of(actions: &[Step], index: usize) -> String {
    let Some(index) = index.checked_sub(usize::from(begins_with_purpose(actions))) else { return String::new() };
    String::from_iter(('a'..='z').cycle().nth(index)).repeat(index / 26 + 1)
}

const COLLECT_AGAIN: &str = "Get a new plan (see the end).";

/// Lists the placeholders of some steps, each with the command that shows its value.
fn placeholder_field(placeholders: &[Placeholder]) -> Block<'static> {
    let mut items = Vec::new();
    for group in placeholders.chunk_by(|first, second| first.run == second.run) {
        let sentences = group.chunk_by(|first, second| first.meaning == second.meaning).map(|same| {
            let names = Vec::from_iter(same.iter().map(|placeholder| format!("<{}>", placeholder.name)));
            format!("Replace {} with {}.", format_name_list(&names), same[0].meaning)
        });
        if group[0].run.is_empty() {
            items.extend(sentences.map(Item::Text));
            continue;
        }
        let pronoun = if group.len() == 1 { "it" } else { "them" };
        items.push(Item::Lead(format!("{} To find {pronoun}, run:", Vec::from_iter(sentences).join(" "))));
        items.push(Item::Command(wrap_command(&group[0].run, DOCUMENT_WIDTH).join("\n")));
    }
    field("VALUES", items)
}

/// Returns the situation, the assumption, the obstacles, the steps and the advice of a plan.
pub(crate) fn plan_blocks(plan: &Plan) -> Vec<Block<'_>> {
    let mut steps = StepList::new(&plan.steps, &plan.continuation);
    let on_failure = steps.on_failure.take_if(|_| plan.is_short);
    let mut blocks = vec![
        text_field("STATUS", Some(&describe_situation(plan))),
        field("POSITIONS", plan.positions.iter().cloned().map(Item::Entry)),
        field("NOTE", plan.assumption.iter().chain(&plan.workplace).cloned().map(Item::Text)),
        field("MISSING", plan.obstacles.iter().cloned().map(Item::Text)),
        if plan.is_short { Block::Outline(Vec::new()) } else { steps.outline() },
        placeholder_field(&plan.placeholders),
        Block::Steps(steps),
        field("FAILED", on_failure.iter().flat_map(short_failure_items)),
        field("NEXT PLAN", plan.postponed.iter().flat_map(postponed_items)),
        field("PREVENT", plan.prevention.iter().cloned().map(Item::Entry)),
    ];
    blocks.retain(Block::has_content);
    blocks
}

/// Says what to do after any failure in the short runbook. The first command of the default `branch` prints the next plan.
fn short_failure_items(branch: &ListedBranch<'_>) -> Vec<Item<'static>> {
    let Some(collect) = branch.steps.last() else { return Vec::new() };
    let mut items = match collect.run.first() {
        Some(command) => vec![
            Item::Lead("If a step fails, stop and get a new plan:".to_owned()),
            Item::Command(wrap_command(command, DOCUMENT_WIDTH).join("\n")),
        ],
        None => vec![Item::Text(format!("If a step fails, stop. {}", collect.text))],
    };
    items.push(Item::Text("Add --full for explanations, and for other ways to continue.".to_owned()));
    items
}

/// Describes a repair that the next plan will make.
fn postponed_items(step: &Step) -> [Item<'static>; 2] {
    let on = if step.on.is_empty() { String::new() } else { format!("On {}: ", step.on) };
    let diff = step.diff().join("\n");
    [Item::Entry(format!("{on}{}", step.text)), Item::Command(if diff.is_empty() { step.paste.clone() } else { diff })]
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
            run: step.run.clone(),
            checks: Vec::from_iter((!step.check.is_empty()).then_some(check)),
            ..ListedStep::new(stage_heading(step.stage), describe_location(&step.on), &step.text, step.risk)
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
    format!("{} That is the state at {}.", plan.situation, end.format_date_time()).trim_start().to_owned()
}

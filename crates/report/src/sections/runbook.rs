//! Lists the content of a recovery plan and of a procedure.

use galera_rca_plan::{Branch, Plan, Step, default_branch};
use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::{Procedure, RunbookStage};

use super::{Block, Item, Section, SectionKind, field, text_field};
use crate::labels::describe_location;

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
    pub run: &'a [String],
    /// Option lines that the user copies unchanged. Empty if there are none.
    pub paste: &'a str,
    pub check: Option<StepCheck<'a>>,
    pub branches: Vec<ListedBranch<'a>>,
}

/// What must be true after a step.
pub(crate) struct StepCheck<'a> {
    /// The start of the sentence, such as "Continue when".
    pub lead_in: &'static str,
    /// The rest of the sentence, without a period.
    pub condition: &'a str,
    /// The read-only command that shows the condition.
    pub run: Option<&'a str>,
}

/// A possible outcome of a step, and the steps that follow from it.
pub(crate) struct ListedBranch<'a> {
    pub text: &'a str,
    pub steps: Vec<ListedStep<'a>>,
}

impl<'a> StepList<'a> {
    pub(crate) fn new(steps: &'a [Step]) -> Self {
        Self { steps: steps.iter().map(list_step).collect(), on_failure: default_branch(steps).map(list_branch) }
    }
}

/// Returns the situation, the assumption, the obstacles, the steps and the advice of a plan.
pub(crate) fn plan_blocks(plan: &Plan) -> Vec<Block<'_>> {
    let mut blocks = vec![
        text_field("STATUS", Some(&describe_situation(plan))),
        text_field("NOTE", plan.assumption.as_ref()),
        field("MISSING", plan.obstacles.iter().cloned().map(Item::Text)),
        Block::Steps(StepList::new(&plan.steps)),
        field("PREVENT", plan.prevention.iter().cloned().map(Item::Entry)),
    ];
    blocks.retain(Block::has_content);
    blocks
}

/// Returns a plan as the only section of a page.
pub(crate) fn plan_page(plan: &Plan) -> Section<'_> {
    let mut blocks = plan_blocks(plan);
    let steps = blocks.iter().position(|block| matches!(block, Block::Steps(_)));
    blocks.insert(steps.unwrap_or_default(), text_field("FIX", plan.fix.as_ref()));
    Section::new(SectionKind::Runbook, &plan.title, blocks)
}

/// Returns a procedure as the only section of a page.
pub(crate) fn procedure_page(procedure: &Procedure) -> Section<'_> {
    let mut steps = Vec::new();
    for step in &procedure.steps {
        let check = StepCheck { lead_in: "Continue when", condition: step.check.trim_end_matches('.'), run: None };
        steps.push(ListedStep {
            stage: stage_heading(step.stage),
            on: describe_location(&step.on),
            text: &step.text,
            risk: step.risk,
            run: &step.run,
            paste: "",
            check: (!step.check.is_empty()).then_some(check),
            branches: Vec::new(),
        });
    }
    let blocks = [text_field("WHEN", Some(&procedure.when)), Block::Steps(StepList { steps, on_failure: None })];
    Section::new(SectionKind::Procedure, &procedure.title, blocks)
}

fn list_step(step: &Step) -> ListedStep<'_> {
    let run = step.postcondition.as_ref().map(|postcondition| postcondition.run.as_str());
    let check = StepCheck { lead_in: step.check_lead_in(), condition: &step.check, run };
    ListedStep {
        stage: stage_heading(step.stage),
        on: step.on.clone(),
        text: &step.text,
        risk: step.risk,
        run: &step.run,
        paste: &step.paste,
        check: (!step.check.is_empty() || run.is_some()).then_some(check),
        branches: step.own_branches().map(list_branch).collect(),
    }
}

fn list_branch(branch: &Branch) -> ListedBranch<'_> {
    ListedBranch { text: &branch.text, steps: branch.steps.iter().map(list_step).collect() }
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

//! Writes FIX, which is the outline of the checked plan, and the command that shows its success.
//!
//! The outline decides nothing. It lists the steps of the plan in order, each as its [`Outline`] says.

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_readiness::Obstacle;
use galera_rca_readiness::repair::Change;
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
use galera_rca_text::quote::node_argument;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::command::Command;
use super::fault::{OpenFault, RemedyStep};
use super::numbering::{is_same_operation, number_steps};
use super::planner::request_for_cause;
use super::state::{ClusterState, Condition, Node};
use super::steps::Steps;
use super::{Action, Outline, Plan, Precondition, Question, Step, Subject};

/// A longer first command, such as one that recreates a container, is left to the runbook. So is one that lacks a value.
const MAX_FIRST_COMMAND_BYTES: usize = 140;

/// The changes and precautions of the recovery plan in brief. Without a plan, it has the repairs of one diagnosis, or
/// the prevention for a resolved fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FixOutline {
    /// The text of all `items` as one paragraph.
    pub text: String,
    /// The highest risk of any item.
    pub risk: Risk,
    /// The lines of all `items`.
    pub lines: Vec<String>,
    #[serde(default)]
    pub items: Vec<OutlineItem>,
}

/// One or several consecutive steps of a plan that do the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OutlineItem {
    /// The number of the step in the runbook, which consecutive items can share. It is 0 for advice, and for a repair that
    /// must wait for the next plan.
    #[serde(default)]
    pub number: usize,
    pub action: Action,
    /// The instruction with its nodes, without a number.
    pub text: String,
    /// The nodes on which it is done. Empty if they are unknown, or if it is done on a workstation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<NodeId>,
    pub risk: Risk,
    /// The commands or option file lines to copy. Commands are left out unless they are safe without the earlier steps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lines: Vec<String>,
    /// How many of the first `lines` are known to be shell commands.
    #[serde(default)]
    pub command_count: usize,
    /// The removed and the added line of an option file, each after `- ` or `+ `.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diff: Vec<String>,
    /// For a decision, the node whose data is the usual choice for `--keep`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recommended: Option<NodeId>,
    /// What its steps change, if they are repairs.
    #[serde(skip)]
    pub changes: Vec<Change>,
    /// What its steps require. Not serialized.
    #[serde(skip)]
    pub precondition: Precondition,
    /// What its steps ask about each node, after the id of that node. Not serialized.
    #[serde(skip)]
    pub questions: Vec<(NodeId, Question)>,
    /// The questions, in the same form, whose answers must be yes before its action. Not serialized.
    #[serde(skip)]
    pub safeguards: Vec<(NodeId, Question)>,
}

impl FixOutline {
    /// Creates an outline that has one piece of advice.
    pub fn advice(text: String, risk: Risk, lines: Vec<String>) -> Self {
        Self::new(vec![OutlineItem {
            number: 0,
            action: Action::Fix,
            text,
            nodes: Vec::new(),
            risk,
            lines,
            command_count: 0,
            diff: Vec::new(),
            recommended: None,
            changes: Vec::new(),
            precondition: Precondition::None,
            questions: Vec::new(),
            safeguards: Vec::new(),
        }])
    }

    fn new(items: Vec<OutlineItem>) -> Self {
        let risk = items.iter().map(|item| item.risk).max().unwrap_or(Risk::None);
        let lines = items.iter().flat_map(|item| item.lines.clone()).collect();
        let outline = Self { text: String::new(), risk, lines, items };
        let mut steps = Vec::new();
        for (prefix, items) in outline.numbered() {
            steps.push(prefix + &Vec::from_iter(items.iter().map(OutlineItem::summary)).join(" "));
        }
        Self { text: steps.join(" "), ..outline }
    }

    /// Iterates over the numbered steps, each with a prefix such as `2. ` and its items. The prefix is empty for a single
    /// step, and `Later: ` for a repair of the next plan.
    pub fn numbered(&self) -> impl Iterator<Item = (String, &[OutlineItem])> {
        let steps = self.items.chunk_by(|left, right| left.number == right.number && left.number > 0);
        steps.map(|items| match items[0].number {
            _ if items.len() == self.items.len() => (String::new(), items),
            0 => ("Later: ".to_owned(), items),
            number => (format!("{number}. "), items),
        })
    }

    /// Returns the first item that is more than a precaution.
    pub fn first_repair(&self) -> Option<&OutlineItem> {
        // A collection that further steps follow is optional.
        let last_number = self.items.iter().map(|item| item.number).max()?;
        let is_optional = |item: &OutlineItem| item.action == Action::Collect && item.number < last_number;
        self.items.iter().find(|item| is_repair(item.action) && !is_optional(item))
    }

    /// Returns the item that shows the command `collect`, because the only log leaves a question open.
    pub fn request_for_evidence(&self) -> Option<&OutlineItem> {
        self.items.iter().find(|item| item.action == Action::Collect && item.command_count > 0)
    }

    /// Returns whether an item makes the change that removes `obstacle`.
    pub fn repairs(&self, obstacle: &Obstacle) -> bool {
        let mut items = self.items.iter().filter(|item| item.changes.contains(&obstacle.repair.change));
        items.any(|item| item.nodes.iter().any(|node| obstacle.is_on(node)))
    }

    /// Outlines a plan. Returns `None` if it only examines and protects the cluster.
    pub fn of_plan(plan: &Plan) -> Option<Self> {
        let mut steps = plan.steps.clone();
        if plan.has_manual_bootstrap() && steps.last().is_some_and(|last| last.offers_continuation) {
            steps.extend(plan.continuation.iter().cloned());
        }
        let mut items = outline(&steps);

        let forms_component = |step: &Step| {
            matches!(step.action, Action::Bootstrap | Action::ForcePrimary)
                || step.precondition == Precondition::NoPrimaryComponent
        };
        let is_join = |item: &&mut OutlineItem| {
            item.action == Action::Start && item.precondition == Precondition::PrimaryComponent
        };
        // The branch of a package command stops the last member before it bootstraps that.
        let branches = plan.steps.iter().filter(|step| step.installs.is_none()).flat_map(|step| &step.branches);
        let branch_steps = branches.flat_map(|branch| &branch.steps);
        if !plan.steps.iter().chain(&plan.continuation).chain(branch_steps).any(forms_component)
            && let Some(first_join) = items.iter_mut().find(is_join)
        {
            first_join.text += " Do not bootstrap.";
        }
        items.extend(outline(&plan.postponed));

        // A request for evidence in front of other steps says nothing about the repair.
        let ends_with_request = plan.steps.last().is_some_and(|last| last.action == Action::Collect);
        let has_work = items.iter().any(|item| match item.action {
            Action::Protect | Action::Inspect => false,
            Action::Collect => ends_with_request,
            _ => true,
        });
        has_work.then(|| Self::new(items))
    }

    /// Outlines the repairs of a fault that no plan covers, or else its first advice that operates no server.
    pub fn of_fault(state: &ClusterState, fault: &OpenFault) -> Option<Self> {
        let is_safe =
            |remedy: &&RemedyStep| remedy.risk != Risk::DataLoss && !remedy.kind.is_left_to_planner(remedy.risk);
        let mut safe = fault.remedies.iter().filter(is_safe);
        let mut remedies = Vec::from_iter(safe.clone().filter(|remedy| remedy.kind == RemedyKind::Fix));
        if remedies.is_empty() {
            remedies.extend(safe.next());
        }

        let as_steps = |remedy| Steps::new(state).remedy(remedy, RunbookStage::Fix, Action::Fix);
        let mut steps = Vec::from_iter(remedies.into_iter().flat_map(as_steps));
        if steps.is_empty() {
            steps.push(Steps::defer_to_complete_plan(fault.remedies.first()?));
        }

        let mut steps = Steps::with_lasting_changes(steps);
        steps.splice(..0, request_for_cause(state, fault));
        number_steps(&mut steps, 0);
        Some(Self::new(outline(&steps)))
    }
}

impl OutlineItem {
    /// Returns the instruction with its diff or its recommended option, for a format that has only one line.
    pub fn summary(&self) -> String {
        let keep = self.recommended.iter().map(|node| format!(" (`--keep {}`)", node_argument(node.name())));
        self.text.clone() + &String::from_iter(self.diff.iter().map(|line| format!(" `{line}`")).chain(keep))
    }
}

/// Returns whether an action is more than a precaution.
fn is_repair(action: Action) -> bool {
    !matches!(action, Action::Protect | Action::Inspect | Action::Stop | Action::StopWrites | Action::Dump)
}

/// Returns the sentence with which FIX makes `instruction` depend on all `clauses`.
pub(crate) fn make_conditional(instruction: &str, clauses: &[String]) -> String {
    if clauses.is_empty() {
        return format!("{instruction}.");
    }

    // A clause may contain a list of nodes, so a comma alone would not end it.
    format!("{instruction} only if {}; otherwise collect again.", clauses.join(", and "))
}

/// Consecutive steps that one sentence of FIX describes.
struct Operation<'a> {
    /// At least one.
    steps: Vec<&'a Step>,
    /// Whether no change and no guard precedes them. Only then is a command that operates a server safe by itself.
    is_first_change: bool,
}

/// Returns one item for each operation of `steps`. Safeguards are part of the start that they protect, or else precede
/// their action in one item.
fn outline(steps: &[Step]) -> Vec<OutlineItem> {
    group_operations(steps).chunk_by(is_guarding).filter_map(outline_guarded_operation).collect()
}

/// Returns whether `left` is a safeguard that FIX describes in one sentence with the operation `right`, which follows
/// it.
fn is_guarding(left: &Operation<'_>, right: &Operation<'_>) -> bool {
    left.is_safeguard()
        && left.first().number == right.first().number
        && (right.is_safeguard() || matches!(right.first().outline, Outline::Start { .. }))
}

/// Returns the item for the last operation of `run`. The earlier ones are its safeguards.
fn outline_guarded_operation(run: &[Operation<'_>]) -> Option<OutlineItem> {
    let (last, earlier) = run.split_last()?;
    let mut item = last.to_item();

    let started = if last.is_safeguard() { &[][..] } else { &item.nodes };
    let mut clauses = Vec::from_iter(run.iter().filter_map(|operation| operation.describe_safeguard(started)));
    let earlier_questions = Vec::from_iter(earlier.iter().flat_map(Operation::questions));

    match last.first().outline {
        Outline::Safeguard(_) => {
            item.text = make_conditional("Continue", &clauses);
            item.safeguards = earlier_questions;
        }
        Outline::Start { condition, .. } => {
            clauses.splice(..0, condition.map(str::to_owned));
            let pause = if last.is_sequence() && !clauses.is_empty() { "," } else { "" };
            item.text = make_conditional(&format!("{}{pause}", item.text), &clauses);
            item.safeguards = earlier_questions;
        }
        _ => {}
    }
    Some(item)
}

fn group_operations(steps: &[Step]) -> Vec<Operation<'_>> {
    let first_change = steps.iter().position(|step| {
        step.action.is_change()
            || step.postcondition.is_some()
            || (step.action == Action::Protect && !step.run.is_empty())
    });

    let mut operations: Vec<Operation<'_>> = Vec::new();
    for (index, step) in steps.iter().enumerate().filter(|(_, step)| step.outline != Outline::Omitted) {
        match operations.last_mut() {
            Some(last) if last.first().number == step.number && is_same_operation(last.first(), step) => {
                last.steps.push(step);
            }
            _ => operations.push(Operation { steps: vec![step], is_first_change: Some(index) == first_change }),
        }
    }
    operations
}

impl Operation<'_> {
    fn first(&self) -> &Step {
        self.steps[0]
    }

    fn is_safeguard(&self) -> bool {
        matches!(self.first().outline, Outline::Safeguard(_))
    }

    /// Returns whether it starts several servers, each of which must have joined before the next.
    fn is_sequence(&self) -> bool {
        let step = self.first();
        self.nodes().len() > 1 && step.postcondition.is_some() && matches!(step.action, Action::Start | Action::Restart)
    }

    fn nodes(&self) -> Vec<NodeId> {
        let mut nodes = Vec::from_iter(self.steps.iter().flat_map(|step| step.nodes.clone()));
        nodes.dedup();
        nodes
    }

    /// Returns what it asks about each node, after the id of that node.
    fn questions(&self) -> Vec<(NodeId, Question)> {
        let mut questions = Vec::new();
        for step in &self.steps {
            let Some(question) = &step.question else { continue };
            questions.extend(step.nodes.iter().map(|node| (node.clone(), question.clone())));
        }
        questions
    }

    fn to_item(&self) -> OutlineItem {
        let step = self.first();
        let (mut lines, diff) = (self.commands(), step.diff());
        let command_count = lines.len();

        let is_safe_to_paste = step.action == Action::Fix || step.risk != Risk::DataLoss;
        if diff.is_empty() && step.outline == Outline::Text && is_safe_to_paste {
            lines.extend(step.paste.lines().map(str::to_owned));
        }

        // The words of these items say what they risk.
        let risk = if step.risk == Risk::Restart && step.action != Action::Fix { Risk::Low } else { step.risk };
        OutlineItem {
            number: step.number,
            action: step.action,
            text: self.describe(),
            nodes: self.nodes(),
            risk,
            lines,
            command_count,
            diff,
            recommended: step.recommended.clone(),
            changes: self.steps.iter().filter_map(|step| step.change().cloned()).collect(),
            precondition: step.precondition,
            questions: self.questions(),
            safeguards: Vec::new(),
        }
    }

    /// Returns the commands that FIX shows, which must be safe without the other steps of the runbook.
    fn commands(&self) -> Vec<String> {
        let step = self.first();
        if matches!(step.subject, Some(Subject::Evidence | Subject::Absence)) {
            // The first command shows the evidence. `collect` prints the first screen of the new plan itself.
            return Vec::from_iter(step.run.first().map(Command::to_string));
        }

        let is_manual =
            matches!(step.change(), Some(Change::Manual { .. })) && step.precondition != Precondition::NodeStopped;
        // The text of a typed repair is exact, and its command is mostly guards.
        let is_first =
            self.is_first_change && step.repair.is_none() && is_repair(step.action) && step.action != Action::Bootstrap;
        let is_ready = matches!(&step.run[..], [only] if only.len() <= MAX_FIRST_COMMAND_BYTES && only.is_complete());
        let has_one_command = self.steps.iter().all(|other| other.run == step.run);
        let is_harmless = step.risk != Risk::DataLoss && step.action != Action::RecoverPosition;

        let is_shown = has_one_command && is_harmless && if is_first { is_ready } else { is_manual };
        step.run.iter().filter(|_| is_shown).map(Command::to_string).collect()
    }

    /// Returns its sentence with the nodes. For a safeguard and a start, that is only a part of the sentence.
    fn describe(&self) -> String {
        let (step, nodes, place) = (self.first(), self.nodes(), self.describe_place());

        let text = match &step.outline {
            Outline::Phrase(phrase) | Outline::Start { instruction: phrase, .. } => {
                let pace = if self.is_sequence() { ", one at a time" } else { "" };
                return phrase.replace("{nodes}", &format!("{place}{pace}"));
            }
            Outline::Safeguard(_) => return self.describe_safeguard(&[]).unwrap_or_default(),
            Outline::Sentence(sentence) => sentence,
            Outline::Text | Outline::Omitted => &step.text,
        };

        // In a typed change, the name of a node can only be part of a value.
        let is_prose = matches!(step.change(), None | Some(Change::Manual { .. }));
        let has_place = step.begins_with_place() && *text == step.text && step.nodes.len() == nodes.len();
        if has_place || nodes.iter().all(|node| is_prose && mentions(text, node.name())) {
            text.clone()
        } else {
            format!("On {place}: {text}")
        }
    }

    /// Returns its clause, if it is a safeguard. `named` are the nodes that the sentence has already named.
    fn describe_safeguard(&self, named: &[NodeId]) -> Option<String> {
        let Outline::Safeguard(clause) = self.first().outline else { return None };
        let nodes = self.nodes();

        let is_repeated = nodes.len() == 1 && nodes == named && clause.starts_with("{nodes}");
        let place = if is_repeated { "it".to_owned() } else { self.describe_place() };
        let (is, has) = if nodes.len() > 1 { ("are", "have") } else { ("is", "has") };
        Some(clause.replace("{is}", is).replace("{has}", has).replace("{nodes}", &place))
    }

    /// Lists its nodes, each with the seqno that it must have, or else returns their role.
    fn describe_place(&self) -> String {
        let (nodes, questions) = (self.nodes(), self.questions());
        if nodes.is_empty() {
            return self.first().on.clone();
        }

        let mut names = Vec::new();
        for node in &nodes {
            let question = questions.iter().find(|(asked, _)| asked == node);
            names.push(match question.and_then(|(_, question)| question.seqno()) {
                Some(seqno) => format!("{node} (seqno {seqno})"),
                None => node.to_string(),
            });
        }
        format_name_list(&names)
    }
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
pub fn success_check(state: &ClusterState, at_fault: &[NodeId], is_cause_confirmed: bool) -> Option<SuccessCheck> {
    let must_rejoin =
        |node: &&Node| node.unique.is_some() || !(node.condition.is_member() || node.condition == Condition::Unknown);
    let nodes = state.nodes.iter().filter(must_rejoin).filter(|node| !node.has_placeholder_name);
    let node = nodes.min_by_key(|node| !at_fault.contains(&node.id))?;
    // A node in a second primary component is Synced too.
    let (variable, expected) = if node.condition.is_member() {
        ("wsrep_cluster_size", (state.nodes.len() + state.arbitrators.len()).to_string())
    } else {
        ("wsrep_local_state_comment", "Synced".to_owned())
    };
    if node.reason() == Some(Reason::NoPosition) {
        return None;
    }
    let run = Steps::new(state).shell(&node.id).sql(&format!("SHOW STATUS LIKE '{variable}'")).to_string();
    Some(SuccessCheck { is_cause_confirmed, on: node.id.to_string(), run, expected })
}

/// Returns whether `name` occurs in `text` other than as the beginning of a longer name.
fn mentions(text: &str, name: &str) -> bool {
    text.match_indices(name).any(|(start, _)| !text[start + name.len()..].starts_with(char::is_alphanumeric))
}

//! Writes FIX, which is the outline of the checked plan, and the command that shows its success.
//!
//! The outline decides nothing. It lists the steps of the plan in order, each as its [`Outline`] says.

use galera_rca_model::cluster::history::Reason;
use galera_rca_readiness::Obstacle;
use galera_rca_readiness::repair::Change;
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::quote::node_argument;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fault::{Fault, RemedyStep};
use super::numbering::{is_same_operation, number_steps};
use super::placeholders::may_have_placeholder;
use super::state::{ClusterState, Condition, Node};
use super::steps::{Steps, list};
use super::{Action, Outline, Plan, Precondition, Question, Step};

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
    pub nodes: Vec<String>,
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
    pub recommended: Option<String>,
    /// What its steps change, if they are repairs.
    #[serde(skip)]
    pub changes: Vec<Change>,
    /// What its steps require. Not serialized.
    #[serde(skip)]
    pub precondition: Precondition,
    /// What its steps ask about each node, after the name of that node. Not serialized.
    #[serde(skip)]
    pub questions: Vec<(String, Question)>,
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
        let branch_steps = plan.steps.iter().flat_map(|step| &step.branches).flat_map(|branch| &branch.steps);
        if !plan.steps.iter().chain(&plan.continuation).chain(branch_steps).any(forms_component)
            && let Some(first_join) = items.iter_mut().find(is_join)
        {
            first_join.text += " Do not bootstrap.";
        }
        items.extend(outline(&plan.postponed));
        let has_work = items.iter().any(|item| !matches!(item.action, Action::Protect | Action::Inspect));
        has_work.then(|| Self::new(items))
    }

    /// Outlines the repairs of a fault that no plan covers, or else its first advice that operates no server.
    pub fn of_fault(state: &ClusterState, fault: &Fault) -> Option<Self> {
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
        number_steps(&mut steps, 0);
        Some(Self::new(outline(&steps)))
    }
}

impl OutlineItem {
    /// Returns the instruction with its diff or its recommended option, for a format that has only one line.
    pub fn summary(&self) -> String {
        let keep = self.recommended.iter().map(|node| format!(" (`--keep {}`)", node_argument(node)));
        self.text.clone() + &String::from_iter(self.diff.iter().map(|line| format!(" `{line}`")).chain(keep))
    }
}

/// Returns whether an action is more than a precaution.
fn is_repair(action: Action) -> bool {
    !matches!(action, Action::Protect | Action::Inspect | Action::Stop | Action::StopWrites | Action::Dump)
}

fn outline(steps: &[Step]) -> Vec<OutlineItem> {
    // A command that operates a server is safe by itself only if no change and no guard precedes it.
    let first_change = steps.iter().position(|step| {
        step.action.is_change()
            || step.postcondition.is_some()
            || (step.action == Action::Protect && !step.run.is_empty())
    });
    let listed = Vec::from_iter(steps.iter().enumerate().filter(|(_, step)| step.outline != Outline::Omitted));
    let mut items = Vec::new();
    for group in listed.chunk_by(|(_, left), (_, right)| left.number == right.number && is_same_operation(left, right))
    {
        let (index, step) = group[0];
        let mut nodes = Vec::from_iter(group.iter().flat_map(|(_, step)| &step.nodes));
        nodes.dedup();
        let is_manual =
            matches!(step.change(), Some(Change::Manual { .. })) && step.precondition != Precondition::NodeStopped;
        // The text of a typed repair is exact, and its command is mostly guards.
        let is_first = Some(index) == first_change
            && step.repair.is_none()
            && is_repair(step.action)
            && step.action != Action::Bootstrap;
        let has_one_command = group.iter().all(|(_, other)| other.run == step.run);
        let mut lines = Vec::new();
        if (is_manual || is_first)
            && has_one_command
            && step.risk != Risk::DataLoss
            && step.action != Action::RecoverPosition
        {
            lines.clone_from(&step.run);
        }
        let is_ready =
            matches!(&lines[..], [only] if only.len() <= MAX_FIRST_COMMAND_BYTES && !may_have_placeholder(only));
        if is_first && !is_ready {
            lines.clear();
        }
        if matches!(step.change(), Some(Change::Install { .. })) {
            lines.extend(step.example.lines().map(str::to_owned));
        }
        let (command_count, diff) = (lines.len(), step.diff());
        if diff.is_empty()
            && step.outline == Outline::Text
            && (step.action == Action::Fix || step.risk != Risk::DataLoss)
        {
            lines.extend(step.paste.lines().map(str::to_owned));
        }
        // The words of these items say what they risk.
        let risk = if step.risk == Risk::Restart && step.action != Action::Fix { Risk::Low } else { step.risk };
        let changes = group.iter().filter_map(|(_, step)| step.change().cloned()).collect();
        let mut questions = Vec::new();
        for (_, step) in group {
            questions.extend(step.nodes.iter().cloned().zip(step.question.iter().cloned().cycle()));
        }
        let (text, nodes) = (describe(step, &nodes, &questions), nodes.into_iter().cloned().collect());
        let Step { number, action, precondition, .. } = *step;
        items.push(OutlineItem {
            number,
            action,
            text,
            nodes,
            risk,
            lines,
            command_count,
            diff,
            recommended: step.recommended.clone(),
            changes,
            precondition,
            questions,
        });
    }
    items
}

fn describe(step: &Step, nodes: &[&String], questions: &[(String, Question)]) -> String {
    let with_seqno =
        |name: &&String| match questions.iter().find(|(own, _)| own == *name).and_then(|(_, asked)| asked.seqno()) {
            Some(seqno) => format!("{name} ({seqno})"),
            None => (*name).clone(),
        };
    let place = if nodes.is_empty() { step.on.clone() } else { list(&Vec::from_iter(nodes.iter().map(with_seqno))) };
    let text = match &step.outline {
        Outline::Phrase(phrase) => {
            let is_sequence = nodes.len() > 1
                && step.postcondition.is_some()
                && matches!(step.action, Action::Start | Action::Restart);
            return phrase.replace("{nodes}", &if is_sequence { format!("{place}, one at a time") } else { place });
        }
        Outline::Sentence(sentence) => sentence,
        Outline::Text | Outline::Omitted => &step.text,
    };
    // In a typed change, the name of a node can only be part of a value.
    let is_prose = matches!(step.change(), None | Some(Change::Manual { .. }));
    let has_place = step.begins_with_place() && *text == step.text && step.nodes.len() == nodes.len();
    if has_place || nodes.iter().all(|node| is_prose && mentions(text, node)) {
        text.clone()
    } else {
        format!("On {place}: {text}")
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

/// Returns whether `name` occurs in `text` other than as the beginning of a longer name.
fn mentions(text: &str, name: &str) -> bool {
    text.match_indices(name).any(|(start, _)| !text[start + name.len()..].starts_with(char::is_alphanumeric))
}

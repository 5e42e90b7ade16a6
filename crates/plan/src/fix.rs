//! Writes FIX, which is the checked plan in brief, and the command that shows its success.
//!
//! FIX decides nothing. It lists the steps of the plan in order, each as its [`Outline`] says. A step that operates a server
//! has its command only with all of its guards, and only if the steps before it have theirs. The first screen ends at a
//! [`Pause`] before a bootstrap and before any step without its command. If FIX asks for a collection, it ends there.

use std::ops::Range;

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
use super::{
    Action, ExpectedState, Outline, Plan, Precondition, Question, StartGuard, Step, StoppedPeers, Subject,
    default_branch,
};

/// A longer command, such as one that recreates a container, is left to the runbook. So is one that lacks a value.
const MAX_COMMAND_BYTES: usize = 220;

/// The same limit for a command that starts a server or forms a primary component, which includes its guards.
const MAX_GUARDED_COMMAND_BYTES: usize = 600;

/// A repair with more commands, or with more bytes in all of them, is left to the runbook.
const MAX_REPAIR_COMMANDS: usize = 2;
const MAX_REPAIR_BYTES: usize = 280;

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
    /// What follows the last item. Absent if no item can fail, and none lacks its command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub way_out: Option<WayOut>,
    /// Where the first screen leaves the rest to the runbook. Absent if it has all steps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pause: Option<Pause>,
    /// The nodes whose hosts could not be reached. `--without` gives a plan for the case that they are lost.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreached_hosts: Vec<NodeId>,
}

/// A point at which no server waits for the next step, so that a reader has time to get the runbook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Pause {
    /// The number of items before it, which can be typed as they are.
    pub after: usize,
    /// The later repairs, decisions and risks, without the commands that operate a server.
    pub outlook: Vec<OutlineItem>,
}

/// Where FIX sends a reader who cannot go on with its steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum WayOut {
    /// If a result differs from the expected one, the command `run` collects the evidence for a new plan.
    Collect {
        run: String,
        /// Whether a start stands behind `check --before-restart`, which may refuse it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        follows_check: bool,
    },
    /// FIX is only an outline. The runbook has the commands and their guards.
    Runbook,
}

impl WayOut {
    /// Returns the words that precede its command.
    pub fn lead_in(&self) -> &'static str {
        match self {
            Self::Collect { follows_check: true, .. } => "If a check fails or refuses, run:",
            Self::Collect { follows_check: false, .. } => "If a result differs, stop. Run:",
            Self::Runbook => "Follow these steps in:",
        }
    }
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
    /// The commands or option file lines to copy. A command is safe only after the earlier items.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lines: Vec<String>,
    /// How many of the first `lines` are known to be shell commands.
    #[serde(default)]
    pub command_count: usize,
    /// The removed and the added line of an option file, each after `- ` or `+ `.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diff: Vec<String>,
    /// A sentence that says what the guard in its command prevents.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub explanation: String,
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
    /// The guard in its command, if it starts a joiner. Not serialized.
    #[serde(skip)]
    pub start_guard: Option<StartGuard>,
    /// The guard in its command, if it is a bootstrap. Not serialized.
    #[serde(skip)]
    pub stopped_peers: Option<StoppedPeers>,
}

impl FixOutline {
    /// Creates an outline that has one piece of advice.
    pub fn advice(text: String, risk: Risk, lines: Vec<String>) -> Self {
        Self::new(
            vec![OutlineItem {
                number: 0,
                action: Action::Fix,
                text,
                nodes: Vec::new(),
                risk,
                lines,
                command_count: 0,
                diff: Vec::new(),
                explanation: String::new(),
                recommended: None,
                changes: Vec::new(),
                precondition: Precondition::None,
                questions: Vec::new(),
                start_guard: None,
                stopped_peers: None,
            }],
            None,
        )
    }

    fn new(items: Vec<OutlineItem>, way_out: Option<WayOut>) -> Self {
        let risk = items.iter().map(|item| item.risk).max().unwrap_or(Risk::None);
        let lines = items.iter().flat_map(|item| item.lines.clone()).collect();
        let outline =
            Self { text: String::new(), risk, lines, items, way_out, pause: None, unreached_hosts: Vec::new() };
        let mut steps = Vec::new();
        for (prefix, items) in outline.numbered() {
            steps.push(prefix + &Vec::from_iter(items.iter().map(OutlineItem::summary)).join(" "));
        }
        steps.extend(outline.way_out.iter().map(|way_out| match way_out {
            WayOut::Collect { run, .. } => format!("{} `{run}`", way_out.lead_in()),
            WayOut::Runbook => format!("{} `galera-rca runbook`", way_out.lead_in()),
        }));
        Self { text: steps.join(" "), ..outline }
    }

    /// Iterates over the numbered steps, each with a prefix such as `2. ` and its items. The prefix is empty for a single
    /// step, and `Later: ` for a repair of the next plan.
    pub fn numbered(&self) -> impl Iterator<Item = (String, &[OutlineItem])> {
        self.number(&self.items)
    }

    /// Returns the items before the pause, or all of them if there is none.
    pub fn first_items(&self) -> &[OutlineItem] {
        self.pause.as_ref().and_then(|pause| self.items.get(..pause.after)).unwrap_or(&self.items)
    }

    /// Returns the [`Self::first_items`] up to the end of the first step that is more than a check.
    pub fn first_step(&self) -> &[OutlineItem] {
        let items = self.first_items();
        let is_work = |item: &OutlineItem| !matches!(item.action, Action::Protect | Action::Inspect);
        let Some(first) = items.iter().position(is_work) else { return items };
        let is_same_step = |item: &&OutlineItem| item.number == items[first].number;
        &items[..first + items[first..].iter().take_while(is_same_step).count()]
    }

    /// Works like [`Self::numbered`] for some consecutive `items`.
    pub fn number<'a>(&self, items: &'a [OutlineItem]) -> impl Iterator<Item = (String, &'a [OutlineItem])> {
        let steps = items.chunk_by(|left, right| left.number == right.number && left.number > 0);
        steps.map(|items| match items[0].number {
            _ if items.len() == self.items.len() => (String::new(), items),
            0 => ("Later: ".to_owned(), items),
            number => (format!("{number}. "), items),
        })
    }

    /// Returns the first item that is more than a precaution.
    pub fn first_repair(&self) -> Option<&OutlineItem> {
        self.items.iter().find(|item| is_repair(item.action))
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
        let ends_with_request = end_at_collection(&mut steps);
        let (form, typed) = (Form::of(&steps), count_typed_steps(&steps));
        let is_join = |step: &&Step| {
            step.action == Action::Start
                && step.precondition == Precondition::PrimaryComponent
                && step.outline != Outline::Omitted
        };
        let first_join = steps.iter().find(is_join).filter(|_| !forms_component(plan));
        let write = |range: Range<usize>, form| outline(&steps[range], form, first_join);

        let first_items = write(0..typed, Form::Commands);
        let later_items = write(typed..steps.len(), Form::Outline);
        let pause = (typed < steps.len()).then(|| Pause::new(&first_items, &later_items));
        let mut items = match form {
            Form::Commands => write(0..steps.len(), form),
            Form::Outline => [first_items, later_items].concat(),
        };
        if !ends_with_request {
            items.extend(outline(&plan.postponed, Form::Outline, None));
        }

        let has_work = items.iter().any(|item| !matches!(item.action, Action::Protect | Action::Inspect));
        has_work.then(|| Self {
            pause,
            unreached_hosts: plan.unreached_hosts.clone(),
            ..Self::new(items, way_out(&steps, form))
        })
    }

    /// Returns the outline without a pause, if it has the commands of all steps.
    #[must_use]
    pub fn without_pause(self) -> Self {
        let lacks_commands = self.way_out == Some(WayOut::Runbook);
        Self { pause: self.pause.filter(|_| lacks_commands), ..self }
    }

    /// Outlines the repairs of a fault that no plan covers, or else its first advice that operates no server.
    pub fn of_fault(state: &ClusterState, fault: &OpenFault) -> Option<Self> {
        // Advice on data that is to be discarded does not apply once the user has chosen which data to keep.
        let is_decided = |remedy: &RemedyStep| remedy.kind == RemedyKind::Discard && state.choices.keep.is_some();
        if fault.remedies.iter().all(is_decided) {
            return None;
        }
        let is_safe = |remedy: &&RemedyStep| {
            remedy.risk != Risk::DataLoss && !remedy.kind.is_left_to_planner(remedy.risk) && !is_decided(remedy)
        };
        let mut safe = fault.remedies.iter().filter(is_safe);
        let mut remedies = Vec::from_iter(safe.clone().filter(|remedy| remedy.kind == RemedyKind::Fix));
        if remedies.is_empty() {
            remedies.extend(safe.next());
        }

        let is_only_search = remedies.iter().all(|remedy| remedy.kind == RemedyKind::Investigate);
        let as_steps = |remedy| Steps::new(state).remedy(remedy, RunbookStage::Fix, Action::Fix);
        let mut steps = Vec::from_iter(remedies.into_iter().flat_map(as_steps));
        if steps.is_empty() {
            steps.push(Steps::defer_to_complete_plan(fault.remedies.first()?));
        }

        let mut steps = Steps::with_lasting_changes(steps);
        steps.splice(..0, request_for_cause(state, fault));
        end_at_collection(&mut steps);
        number_steps(&mut steps, 0);
        let mut items = outline(&steps, Form::of(&steps), None);
        if is_only_search {
            items.iter_mut().for_each(|item| item.changes.clear());
        }
        Some(Self::new(items, None))
    }
}

impl OutlineItem {
    /// Returns the instruction with its diff, its commands or its recommended option, for a format that has only one line.
    pub fn summary(&self) -> String {
        let keep = self.recommended.iter().map(|node| format!(" (`--keep {}`)", node_argument(node.name())));
        let code = self.diff.iter().chain(self.lines.iter().take(self.command_count));
        self.text.clone() + &String::from_iter(code.map(|line| format!(" `{line}`")).chain(keep))
    }
}

impl Pause {
    /// Places the pause between the items that can be typed and the `later` ones. The last checks belong to the step that they
    /// guard, unless FIX would have no command without them.
    fn new(typed: &[OutlineItem], later: &[OutlineItem]) -> Self {
        let last_action = typed.iter().rposition(|item| item.action != Action::Inspect);
        let first_command = typed.iter().position(|item| !item.lines.is_empty() || !item.diff.is_empty());
        let after = last_action.max(first_command).map_or(0, |index| index + 1);

        let is_notable = |item: &&OutlineItem| {
            use Action::{Bootstrap, Collect, Decide, Fix, ForcePrimary, Merge, ReloadTls};
            item.risk == Risk::DataLoss
                || matches!(item.action, Fix | ReloadTls | Decide | Bootstrap | ForcePrimary | Merge | Collect)
        };
        // Without a command to show, FIX at least says how the runbook begins.
        let (first, rest) = later.split_at(usize::from(after == 0).min(later.len()));
        let mut outlook = first.to_vec();
        for item in rest.iter().filter(is_notable) {
            // A collection that skips the steps before it would only produce this plan again.
            outlook.push(match item.action {
                Action::Collect => OutlineItem { lines: Vec::new(), command_count: 0, ..item.clone() },
                _ => item.clone(),
            });
        }
        Self { after, outlook }
    }
}

/// Returns how many of the first `steps` the first screen can have with their commands. With its guards, a bootstrap alone
/// would fill half of it. No member is stopped shortly before the pause, because it would stay down.
fn count_typed_steps(steps: &[Step]) -> usize {
    let is_left_to_runbook = |step: &Step| step.action == Action::Bootstrap || !can_be_shown(step);
    let Some(end) = steps.iter().position(is_left_to_runbook) else { return steps.len() };

    let is_kept_down = |(index, step): (usize, &Step)| {
        let is_started = |later: &Step| later.action == Action::Start && later.nodes == step.nodes;
        step.action == Action::Stop && step.stops_member && !steps[index..end].iter().any(is_started)
    };
    steps[..end].iter().enumerate().position(is_kept_down).unwrap_or(end)
}

/// Returns whether a step of `plan`, or of one of its branches, forms a primary component.
fn forms_component(plan: &Plan) -> bool {
    // The branch of a package command stops the last member before it bootstraps that.
    let branches = plan.steps.iter().filter(|step| step.installs.is_none()).flat_map(|step| &step.branches);
    let mut steps = plan.steps.iter().chain(&plan.continuation).chain(branches.flat_map(|branch| &branch.steps));
    steps.any(|step| {
        matches!(step.action, Action::Bootstrap | Action::ForcePrimary)
            || step.precondition == Precondition::NoPrimaryComponent
    })
}

/// Removes the steps after the first collection that FIX lists, and returns whether there is one. The new plan replaces them.
fn end_at_collection(steps: &mut Vec<Step>) -> bool {
    let request = steps.iter().position(|step| step.action == Action::Collect && step.outline != Outline::Omitted);
    if let Some(index) = request {
        steps.truncate(index + 1);
    }
    request.is_some()
}

/// Returns whether an action is more than a precaution.
fn is_repair(action: Action) -> bool {
    !matches!(action, Action::Protect | Action::Inspect | Action::Stop | Action::StopWrites | Action::Dump)
}

/// Ends the instruction for a command that does nothing, and prints nothing, if its guard refuses.
const EXPECT_DONE: &str = " Expect 'done':";

/// Whether FIX has the commands that operate the servers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Commands,
    Outline,
}

impl Form {
    fn of(steps: &[Step]) -> Self {
        if steps.iter().all(can_be_shown) { Self::Commands } else { Self::Outline }
    }
}

/// Returns whether FIX can show all that a reader must type for a step. The text of a repair is enough by itself.
fn can_be_shown(step: &Step) -> bool {
    use Action::{
        Bootstrap, CloseVolume, Collect, Compare, CopyData, Decide, Dump, Fix, ForcePrimary, Inspect, MarkSafe, Merge,
        MoveDataAside, OpenVolume, Protect, RecoverPosition, ReloadTls, Restart, Start, Stop, StopWrites, Verify,
        VerifyCopy, Wait,
    };
    let is_listed = step.outline != Outline::Omitted;

    match step.action {
        _ if step.needs_open_volume => false,
        Dump | CopyData | VerifyCopy | OpenVolume | CloseVolume | MoveDataAside | Merge | RecoverPosition => false,
        Stop | StopWrites | ReloadTls => is_listed && fit(&step.run, MAX_COMMAND_BYTES),
        Start | Restart | Bootstrap | ForcePrimary => is_listed && fit(&step.run, MAX_GUARDED_COMMAND_BYTES),
        MarkSafe => fit(&step.run, MAX_GUARDED_COMMAND_BYTES),
        Inspect if let Some(test) = test_of(step) => is_listed && fit(std::slice::from_ref(test), MAX_COMMAND_BYTES),
        Fix => is_listed || step.run.is_empty(),
        Protect | Inspect | Compare | Decide | Wait | Verify | Collect => true,
    }
}

/// Returns whether there are commands, which lack no value and have at most `max_bytes` without their messages.
fn fit(commands: &[Command], max_bytes: usize) -> bool {
    let bytes: usize = commands.iter().flat_map(Command::plain_parts).map(|part| part.len()).sum();
    commands.iter().all(Command::is_complete) && (1..=max_bytes).contains(&bytes)
}

/// Returns the command with which FIX tests a safeguard.
fn test_of(step: &Step) -> Option<&Command> {
    step.guard.as_ref().map(|guard| &guard.run).or(step.postcondition.as_ref().map(|test| &test.run))
}

/// Returns what ends FIX for `steps`.
fn way_out(steps: &[Step], form: Form) -> Option<WayOut> {
    if form == Form::Outline {
        return Some(WayOut::Runbook);
    }

    let can_fail = |step: &Step| step.outline != Outline::Omitted && step.postcondition.is_some();
    let is_said = steps.last().is_some_and(|last| last.action == Action::Collect)
        && !steps.iter().any(|step| step.action.is_change());
    default_branch(steps).filter(|_| !is_said && steps.iter().any(can_fail))?;
    let follows_check = steps.iter().any(|step| matches!(step.start_guard, Some(StartGuard::OwnCheck { .. })));
    Some(collect_command(steps).map_or(WayOut::Runbook, |run| WayOut::Collect { run, follows_check }))
}

/// Returns the command with which `steps` ask for new evidence after a failure, unless it lacks a value.
pub fn collect_command(steps: &[Step]) -> Option<String> {
    let command = default_branch(steps)?.steps.last()?.run.first()?;
    command.is_complete().then(|| command.to_string())
}

/// Consecutive steps that one sentence of FIX describes.
struct Operation<'a> {
    /// At least one.
    steps: Vec<&'a Step>,
    /// The steps since the previous operation that FIX does not list.
    preparations: Vec<&'a Step>,
    /// Whether no change and no guard precedes them. Only then is a command safe in an outline.
    is_first_change: bool,
}

/// Returns one item for each operation of `steps`. That of `first_join` warns against a bootstrap.
fn outline(steps: &[Step], form: Form, first_join: Option<&Step>) -> Vec<OutlineItem> {
    let operations = group_operations(steps, form);
    let mut items: Vec<OutlineItem> = Vec::new();

    for (index, operation) in operations.iter().enumerate() {
        let is_first_join = first_join.is_some_and(|join| std::ptr::eq(join, operation.first()));
        let mut item = operation.to_item(form, if is_first_join { " Do not bootstrap." } else { "" });
        // A start in the background returns before its node has joined.
        if let Some(previous) = index.checked_sub(1).map(|earlier| &operations[earlier])
            && form == Form::Commands
            && previous.waits_for_join()
            && operation.waits_for_join()
        {
            item.text = format!("Wait until {} is Synced. {}", previous.describe_place(), item.text);
        }
        items.push(item);
    }
    items
}

fn group_operations(steps: &[Step], form: Form) -> Vec<Operation<'_>> {
    let first_change = steps.iter().position(|step| {
        step.action.is_change()
            || step.postcondition.is_some()
            || (step.action == Action::Protect && !step.run.is_empty())
    });

    let mut operations: Vec<Operation<'_>> = Vec::new();
    let mut preparations = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        if step.outline == Outline::Omitted {
            preparations.push(step);
            continue;
        }

        match operations.last_mut() {
            Some(last) if last.can_include(step, form) => {
                last.steps.push(step);
                last.preparations.append(&mut preparations);
            }
            _ => operations.push(Operation {
                steps: vec![step],
                preparations: std::mem::take(&mut preparations),
                is_first_change: Some(index) == first_change,
            }),
        }
    }
    operations
}

impl Operation<'_> {
    fn first(&self) -> &Step {
        self.steps[0]
    }

    /// Returns whether its sentence and its commands also fit `step`.
    fn can_include(&self, step: &Step, form: Form) -> bool {
        let first = self.first();
        let has_same_commands = match step.action {
            Action::Inspect if step.guard.is_some() => first.guard == step.guard,
            Action::Inspect => test_of(first) == test_of(step),
            Action::Fix | Action::Wait => true,
            _ => first.run == step.run,
        };
        let has_same_guard = first.start_guard == step.start_guard;
        first.number == step.number
            && is_same_operation(first, step)
            && (form == Form::Outline || (has_same_commands && has_same_guard))
    }

    /// Returns whether it starts servers, each of which must have joined before the next.
    fn waits_for_join(&self) -> bool {
        let step = self.first();
        step.postcondition.is_some() && matches!(step.action, Action::Start | Action::Restart)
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
            if question.is_about_all_nodes() {
                questions.push((NodeId::default(), question.clone()));
            }
        }
        questions
    }

    /// Writes its item. `warning` follows the instruction.
    fn to_item(&self, form: Form, warning: &str) -> OutlineItem {
        let step = self.first();
        let (mut text, mut lines) = match (form, test_of(step)) {
            (Form::Commands, Some(test)) if step.action == Action::Inspect => {
                (self.describe_test(), vec![test.to_string()])
            }
            (Form::Commands, _) if step.action.is_change() && step.action != Action::Fix => {
                let (command, has_parts) = self.guarded_command();
                let lead_in = step.start_guard.as_ref().map_or("", StartGuard::lead_in);
                (self.describe() + warning + if has_parts { EXPECT_DONE } else { lead_in }, vec![command])
            }
            _ => (self.describe() + warning, self.separate_commands(form)),
        };
        let command_count = lines.len();
        // The same step can also name the node that must keep running.
        if step.action == Action::StopWrites && command_count > 0 {
            text += &format!(" On {}:", self.describe_place());
        }

        if form == Form::Commands && self.preparations.iter().any(|step| step.subject == Some(Subject::ForeignFiles)) {
            text = format!("An SST deletes added files, such as backups, so move them out of the datadir. {text}");
        }

        let diff = step.diff();
        let is_safe_to_paste = step.action == Action::Fix || step.risk != Risk::DataLoss;
        if diff.is_empty() && step.outline == Outline::Text && is_safe_to_paste {
            lines.extend(step.paste.lines().map(str::to_owned));
        }

        // The words of these items say what they risk.
        let risk = if step.risk == Risk::Restart && step.action != Action::Fix { Risk::Low } else { step.risk };
        let explanation = match &step.start_guard {
            Some(StartGuard::StateFile(ExpectedState::Member {
                may_be_marked_safe: false,
                may_lack_state: false,
                ..
            })) if command_count > 0 => "The test refuses a node that has since run alone or lost a vote.",
            _ => "",
        };
        OutlineItem {
            number: step.number,
            action: step.action,
            text,
            nodes: self.nodes(),
            risk,
            lines,
            command_count,
            diff,
            explanation: explanation.to_owned(),
            // The plan for `--keep` would only repeat the procedure of an owner.
            recommended: step.recommended.clone().filter(|_| step.subject != Some(Subject::RecoveryByOwner)),
            changes: self.steps.iter().filter_map(|step| step.change().cloned()).collect(),
            precondition: step.precondition,
            questions: self.questions(),
            start_guard: step.start_guard.clone(),
            stopped_peers: step.stopped_peers.clone(),
        }
    }

    /// Returns the one command that operates a server, after the marking of its state file and after all of its guards.
    /// Also returns whether it has such parts, of which any may end it without a message.
    fn guarded_command(&self) -> (String, bool) {
        let marks = self.preparations.iter().filter(|step| step.action == Action::MarkSafe).flat_map(|step| &step.run);

        let mut parts = Vec::new();
        for part in marks.chain(&self.first().run).flat_map(Command::plain_parts) {
            if !parts.contains(&part) {
                parts.push(part);
            }
        }

        match (&parts[..], &self.first().run[..]) {
            ([_], [only]) => (only.to_string(), false),
            // The parentheses make the last line a syntax error if it is pasted alone.
            _ => (format!("( {} ) && echo done", parts.join(" && ")), true),
        }
    }

    /// Returns the commands that collect evidence, keep clients away or make a repair. None of them needs a safeguard.
    fn separate_commands(&self, form: Form) -> Vec<String> {
        let step = self.first();
        if matches!(step.subject, Some(Subject::Evidence | Subject::Absence)) || step.action == Action::Collect {
            // The first command shows the evidence. `collect` prints the first screen of the new plan itself.
            return Vec::from_iter(step.run.first().filter(|first| first.is_complete()).map(Command::to_string));
        }

        let is_manual =
            matches!(step.change(), Some(Change::Manual { .. })) && step.precondition != Precondition::NodeStopped;
        let is_in_order = form == Form::Commands || self.is_first_change;
        let is_repair = matches!(step.action, Action::Fix | Action::ReloadTls | Action::StopWrites)
            || step.subject == Some(Subject::BootstrapByOwner);
        // An edit is shown as its diff, and a package command needs the branches of the runbook.
        let is_short = step.run.len() <= MAX_REPAIR_COMMANDS && step.run.concat().len() <= MAX_REPAIR_BYTES;
        let is_plain =
            is_short && step.diff().is_empty() && step.installs.is_none() && step.run.iter().all(Command::is_complete);
        let has_one_command = self.steps.iter().all(|other| other.run == step.run);

        let is_shown =
            has_one_command && step.risk != Risk::DataLoss && (is_manual || (is_in_order && is_repair && is_plain));
        step.run.iter().filter(|_| is_shown).map(Command::to_string).collect()
    }

    /// Returns its sentence with the nodes.
    fn describe(&self) -> String {
        let (step, nodes, place) = (self.first(), self.nodes(), self.describe_place());

        let text = match &step.outline {
            Outline::Phrase(phrase) => {
                let pace = if nodes.len() > 1 && self.waits_for_join() { ", one at a time" } else { "" };
                return phrase.replace("{nodes}", &format!("{place}{pace}"));
            }
            Outline::Safeguard(clause) => {
                let (is, has) = if nodes.len() > 1 { ("are", "have") } else { ("is", "has") };
                let clause = clause.replace("{is}", is).replace("{has}", has).replace("{nodes}", &self.list_seqnos());
                return format!("Check that {clause}. {}", step.warning).trim_end().to_owned();
            }
            Outline::Sentence(sentence) => sentence,
            Outline::Text | Outline::Omitted => &step.text,
        };

        // In a typed change, the name of a node can only be part of a value.
        let is_prose = matches!(step.change(), None | Some(Change::Manual { .. }));
        if nodes.iter().all(|node| is_prose && mentions(text, node.name())) {
            text.clone()
        } else {
            format!("On {place}: {text}")
        }
    }

    /// Says where the command of a safeguard runs, and what it must print.
    fn describe_test(&self) -> String {
        let step = self.first();
        let Some(guard) = &step.guard else { return format!("{} Continue when {}:", self.describe(), step.check) };

        let mut seqnos = Vec::new();
        for (node, question) in self.questions() {
            seqnos.extend(question.seqno().map(|seqno| format!("{seqno} on {node}")));
        }
        let expected = guard.expected.replace("{seqnos}", &format!("seqno {}", seqnos.join(", ")));
        let sentence = if seqnos.is_empty() {
            format!("On {}, expect {expected}", self.describe_place())
        } else {
            format!("Expect {expected}")
        };
        if step.warning.is_empty() { format!("{sentence}:") } else { format!("{sentence}. {}", step.warning) }
    }

    /// Lists its nodes, or else returns their role.
    fn describe_place(&self) -> String {
        let nodes = self.nodes();
        if nodes.is_empty() { self.first().on.clone() } else { format_name_list(&nodes) }
    }

    /// Does the same as [`Self::describe_place`], with the seqno that each node must have.
    fn list_seqnos(&self) -> String {
        let mut names = Vec::new();
        for (node, question) in self.questions() {
            names.extend(question.seqno().map(|seqno| format!("{node} (seqno {seqno})")));
        }
        if names.is_empty() { self.describe_place() } else { format_name_list(&names) }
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

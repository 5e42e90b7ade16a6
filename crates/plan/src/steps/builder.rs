//! The methods with which the other modules assemble a [`Step`].

use galera_rca_readiness::repair::Change;
use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::node_id::{NodeId, NodeList};

use crate::command::Command;
use crate::script::Script;
use crate::shell::Shell;
use crate::state::Node;
use crate::{Action, Branch, NodeRole, Outline, Postcondition, Precondition, Question, Step, Subject};
use galera_rca_text::fill::CommandValues;

impl Step {
    pub(crate) fn new(stage: RunbookStage, action: Action, text: impl Into<String>) -> Self {
        Self {
            number: 0,
            is_purpose: false,
            stage,
            action,
            role: NodeRole::Operator,
            nodes: Vec::new(),
            on: String::new(),
            precondition: Precondition::None,
            text: text.into(),
            explanation: String::new(),
            run: Vec::new(),
            paste: String::new(),
            example: Command::default(),
            risk: Risk::None,
            check: String::new(),
            postcondition: None,
            branches: Vec::new(),
            repair: None,
            outline: action.outline(),
            guard: None,
            start_guard: None,
            stopped_peers: None,
            warning: String::new(),
            needs_open_volume: false,
            stops_member: false,
            restores_link: false,
            runs_recovery: action == Action::RecoverPosition,
            removes_bootstrap_setting: false,
            lasting_change: None,
            runs_play: false,
            installs: None,
            banned_nodes: Vec::new(),
            question: None,
            subject: None,
            offers_continuation: false,
            recommended: None,
        }
    }

    /// Places the step on `nodes`, or on whichever nodes have `role` if their names are unknown.
    pub(crate) fn on(mut self, role: NodeRole, nodes: &[NodeId]) -> Self {
        self.on = match role {
            NodeRole::Every if nodes.len() != 1 => "every node".to_owned(),
            _ if !nodes.is_empty() => NodeList::from_iter(nodes).to_string(),
            NodeRole::Operator => String::new(),
            NodeRole::Peer => "the peer".to_owned(),
            NodeRole::Joiner => "the joiner".to_owned(),
            NodeRole::Donor => "the donor".to_owned(),
            NodeRole::MostAdvanced => "the chosen node".to_owned(),
            NodeRole::Member => "another member".to_owned(),
            _ => "the affected node".to_owned(),
        };
        if let Some(repair) = &mut self.repair {
            repair.nodes = nodes.to_vec();
        }
        Self { role, nodes: nodes.to_vec(), ..self }
    }

    pub(super) fn on_node(self, role: NodeRole, node: &Node) -> Self {
        self.on(role, std::slice::from_ref(&node.id))
    }

    pub(super) fn running(self, commands: impl IntoIterator<Item = Command>, risk: Risk) -> Self {
        Self { run: commands.into_iter().collect(), risk, ..self }
    }

    /// Sets the commands to those of an operation, and adds what a person must know about it on the node's platform.
    pub(super) fn performing(self, shell: &Shell, operation: Operation, risk: Risk) -> Self {
        self.running(None, risk).then(shell, operation, CommandValues::new())
    }

    /// Appends the commands of an operation like [`Self::performing`], with these values. They are run separately from the
    /// earlier ones; see [`Self::then_script`].
    pub(super) fn then(mut self, shell: &Shell, operation: Operation, values: CommandValues) -> Self {
        self.run.extend(shell.commands_with(operation, "", values));
        self.needs_open_volume |= shell.host.platform.needs_open_volume(operation);
        self.with_note(shell, operation)
    }

    /// Appends `script` as one command.
    pub(super) fn then_script(mut self, script: Script<'_>) -> Self {
        self.run.extend(script.command());
        self.needs_open_volume |= script.needs_open_volume;
        self.text += &script.notes;
        self
    }

    /// Requires that an operation prints `word`. Its last command is the postcondition, and the others prepare that.
    pub(super) fn printing(
        mut self,
        shell: &Shell,
        operation: Operation,
        arguments: &str,
        values: CommandValues,
        word: &str,
    ) -> Self {
        let mut commands = shell.commands_with(operation, arguments, values);
        let Some(run) = commands.pop() else { return self };
        self.run.extend(commands);
        self.needs_open_volume |= shell.host.platform.needs_open_volume(operation);
        self.until_printed(run, word)
    }

    /// Requires that the command `run` prints `word`.
    pub(super) fn until_printed(mut self, run: Command, word: &str) -> Self {
        self.postcondition =
            Some(Postcondition { run, expected_words: vec![word.to_owned()], forbidden_words: Vec::new() });
        Self { check: format!("this prints '{word}'"), ..self }
    }

    pub(super) fn with_note(self, shell: &Shell, operation: Operation) -> Self {
        let text = format!("{} {}", self.text, shell.host.platform.note(operation)).trim_end().to_owned();
        Self { text, ..self }
    }

    /// Sets the sentences that only the full runbook has.
    pub(super) fn explained(self, sentences: &str) -> Self {
        Self { explanation: sentences.trim().to_owned(), ..self }
    }

    pub(super) fn summarized(self, summary: impl Into<String>) -> Self {
        Self { outline: Outline::Sentence(summary.into()), ..self }
    }

    /// Sets the sentence for FIX, in which `{nodes}` stands for the nodes.
    pub(crate) fn outlined(self, phrase: &'static str) -> Self {
        Self { outline: Outline::Phrase(phrase), ..self }
    }

    /// Makes FIX show the step as the condition `clause`; see [`Outline::Safeguard`].
    pub(super) fn into_safeguard(self, clause: &'static str) -> Self {
        Self { outline: Outline::Safeguard(clause), ..self }
    }

    pub(crate) fn omitted_from_outline(self) -> Self {
        Self { outline: Outline::Omitted, ..self }
    }

    pub(super) fn about(self, subject: Subject) -> Self {
        Self { subject: Some(subject), ..self }
    }

    pub(super) fn requiring(self, precondition: Precondition) -> Self {
        Self { precondition, ..self }
    }

    pub(super) fn until_synced(self, shell: &Shell) -> Self {
        self.asking(shell, Question::IsSynced)
    }

    /// Also requires a cluster of at least `size` members after each join in this step and its branches. A node that has
    /// formed a cluster of its own is Primary and Synced too.
    pub(crate) fn joining(mut self, size: usize) -> Self {
        for branch in &mut self.branches {
            branch.steps = std::mem::take(&mut branch.steps).into_iter().map(|step| step.joining(size)).collect();
        }
        let is_join = matches!(self.action, Action::Start | Action::Restart | Action::Wait | Action::Verify)
            && self.subject != Some(Subject::Tables);
        if let Some(postcondition) = self.postcondition.as_mut().filter(|_| is_join && size > 1) {
            postcondition.forbidden_words = (1..size).map(|smaller| smaller.to_string()).collect();
            self.check = format!("{}, with a cluster size of {size} or more", self.check);
        }
        self
    }

    /// Adds the steps to follow if this one fails.
    pub(crate) fn or_else(self, text: impl Into<String>, steps: Vec<Step>) -> Self {
        self.or_skip(text, steps, 0)
    }

    /// Adds the steps to follow instead of the next `skips` steps if this one fails.
    pub(super) fn or_skip(self, text: impl Into<String>, steps: Vec<Step>, skips: usize) -> Self {
        self.with_branch(Branch { text: text.into(), on_failure: true, is_default: false, steps, skips })
    }

    /// Adds an alternative that a person may choose.
    pub(crate) fn unless(self, text: impl Into<String>, steps: Vec<Step>) -> Self {
        self.with_branch(Branch { text: text.into(), on_failure: false, is_default: false, steps, skips: 0 })
    }

    /// Turns the step into one for a branch. There is only one level of those, so it keeps just the advice of its own
    /// branches, and takes the default branch on failure.
    pub(crate) fn without_branches(mut self) -> Self {
        for inner in std::mem::take(&mut self.branches) {
            if inner.steps.iter().all(|step| step.action == Action::Collect) {
                self.text = format!("{} {}.", self.text, inner.text.trim_end_matches([':', '.']));
            }
        }
        self
    }

    /// Turns `steps` into those of a branch. Whoever has come that far has not followed a request to collect first.
    pub(crate) fn for_branch(steps: Vec<Self>) -> Vec<Self> {
        let needed = steps.into_iter().filter(|step| step.subject != Some(Subject::Evidence));
        needed.map(Self::without_branches).collect()
    }

    fn with_branch(mut self, mut branch: Branch) -> Self {
        branch.steps = Self::for_branch(branch.steps);
        self.branches.push(branch);
        self
    }

    /// Gives this step the default outcome for a failure, unless it has its own.
    pub(crate) fn add_default_branch(&mut self, collect: &Self) {
        let can_fail =
            |step: &Self| step.action != Action::Collect && (!step.run.is_empty() || step.postcondition.is_some());
        let mut branch_steps = self.branches.iter().flat_map(|branch| &branch.steps);
        let needs_outcome = can_fail(self) && !self.branches.iter().any(|branch| branch.on_failure);
        // Reports refer to the default branch wherever a branch ends with the same collection.
        if needs_outcome || branch_steps.any(|step| can_fail(step) || step.action == Action::Collect) {
            let text = "If a step fails and has no instructions for that case, do not continue:".to_owned();
            let steps = vec![Self { stage: self.stage, ..collect.clone() }];
            self.branches.push(Branch { text, on_failure: true, is_default: true, steps, skips: 0 });
        }
    }

    /// Returns what the step changes on each of its nodes, if it is a repair.
    pub fn change(&self) -> Option<&Change> {
        self.repair.as_ref().map(|repair| &repair.change)
    }

    /// Returns the removed and the added line of an option file, each after `- ` or `+ `. Empty for any other step.
    pub fn diff(&self) -> Vec<String> {
        self.change().map(Change::diff).unwrap_or_default()
    }

    /// Returns whether `other` adds nothing to this step: it is the same, or makes the same inspection or repair.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        // Whether a node is Synced changes in the course of a plan.
        let is_same_question =
            self.question == other.question && !matches!(self.question, None | Some(Question::IsSynced));
        let is_same_subject = self.subject.is_some() && self.subject == other.subject;
        let is_same_inspection = [self.action, other.action] == [Action::Inspect; 2]
            && self.run == other.run
            && (!self.run.is_empty() || is_same_question || is_same_subject);
        let has_nodes = !other.nodes.is_empty() && other.nodes.iter().all(|node| self.nodes.contains(node));
        let is_same_repair = self.repair.is_some() && self.change() == other.change();
        self == other || ((is_same_inspection || is_same_repair) && has_nodes)
    }

    /// Adds the nodes of `other` if it is the same step on other nodes, and returns whether it is. Starts are never
    /// combined, because nodes must join one at a time.
    pub(crate) fn absorb(&mut self, other: &Self) -> bool {
        let is_sequential = self.postcondition.is_some() && matches!(self.action, Action::Start | Action::Restart);
        let has_same_change = self.change() == other.change();
        let placed =
            Self { nodes: self.nodes.clone(), on: self.on.clone(), repair: self.repair.clone(), ..other.clone() };
        let is_same = has_same_change && placed == *self;
        if is_sequential || !is_same || self.nodes.is_empty() {
            return false;
        }
        let added: Vec<NodeId> = other.nodes.iter().filter(|node| !self.nodes.contains(node)).cloned().collect();
        *self = self.clone().on(self.role, &[self.nodes.clone(), added].concat());
        true
    }
}

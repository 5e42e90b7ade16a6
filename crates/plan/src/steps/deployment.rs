//! Builds the steps that a deployment tool needs: its plays, and the changes that outlast its next run.

use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::Rejoin;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::quote::shell_word;

use super::Steps;
use crate::fault::RemedyStep;
use crate::state::{Condition, Node};
use crate::{Action, Command, NodeRole, Outline, Postcondition, Precondition, Step};

/// The place of the steps that run a play.
const DEPLOY_HOST: &str = "the deploy host";

impl Steps<'_> {
    /// Returns the sentence that says which platform the commands assume, unless that is known.
    pub(crate) fn describe_assumption(self) -> Option<String> {
        let host = self.cluster_shell().host;
        match host.generated.tool.filter(|_| host.generated.is_assumed) {
            Some(tool) => Some(format!("The commands assume {}, because of the name of the cluster.", tool.name)),
            None => host.platform.assumption(),
        }
    }

    /// Adds the file and the lasting change to the `step` for a remedy, if that changes an option in a generated file.
    pub(super) fn naming_generated_file(self, mut step: Step, remedy: &RemedyStep) -> Step {
        let option = remedy.edited_option();
        if step.action != Action::Fix || (option.is_none() && !remedy.edits_options) {
            return step;
        }
        let generated = self.shell_of_first(&remedy.nodes).host.generated;
        let file = generated.file_for(option.as_deref());
        step.lasting_change = generated.describe_lasting_change(file);
        if step.lasting_change.is_some() {
            step.text.extend(file.map(|file| format!(" The file is {file}.")));
            step.text
                .extend(generated.tool.and_then(|tool| tool.option_notes.get(&option?)).map(|note| format!(" {note}")));
        }
        step
    }

    /// Adds one step for each place where the edits of `planned` must be repeated. These steps wait until service is
    /// restored, unless a play would undo the edits before that.
    pub(crate) fn with_lasting_changes(planned: Vec<Step>) -> Vec<Step> {
        let (mut result, mut due): (Vec<Step>, Vec<String>) = Default::default();
        let to_step = |stage, text| Step { outline: Outline::Text, ..Step::new(stage, Action::Protect, text) };
        for step in planned {
            if step.runs_play || matches!(step.action, Action::Verify | Action::Collect | Action::Decide) {
                let stage = result.last().map_or(step.stage, |last| last.stage);
                result.extend(due.drain(..).map(|text| to_step(stage, text)));
            }
            due.extend(step.lasting_change.clone().filter(|text| !due.contains(text)));
            result.push(step);
        }
        let stage = result.last().map_or(Rejoin, |last| last.stage);
        result.extend(due.into_iter().map(|text| to_step(stage, text)));
        result
    }

    /// Checks that a stopped node can recover its position, and that this has the state UUID of the cluster.
    pub(crate) fn check_state_uuid(self, node: &Node) -> Step {
        let uuid = self.state.state_uuid.as_deref().and_then(|uuid| shell_word(uuid, CaptureType::Uuid));
        let (uuid, position) = (uuid.unwrap_or_default(), self.show_position(node, false));
        let run = Command::joined(&position.run, " && ").between("", " | tr : ' '");
        Step {
            text: "Check the state UUID of the data, because the recovery compares only the seqnos.".to_owned(),
            run: Vec::new(),
            check: format!("it prints {uuid}"),
            postcondition: Some(Postcondition { run, expected_words: vec![uuid], forbidden_words: Vec::new() }),
            branches: Vec::new(),
            guard: None,
            ..position.into_safeguard("{nodes} {has} the state UUID of the cluster")
        }
    }

    /// Lets the deployment tool bootstrap the node with the highest seqno, and start all others.
    pub(crate) fn run_recovery_play(self) -> Step {
        let effect = "It bootstraps the node with the highest seqno, and starts the others.";
        self.play(Action::Bootstrap, Operation::BootstrapHighest, effect).requiring(Precondition::AllStopped)
    }

    /// Lets the deployment tool replace the bootstrap container of `node` by an ordinary one, which it starts.
    pub(crate) fn replace_bootstrap_container(self, node: &Node) -> Step {
        let id = &node.id;
        let effect = format!(
            "It replaces the bootstrap container that an interrupted recovery has left on {id}, and keeps its volume. \
             It also restarts each node whose configuration has changed, one at a time. If the recovery is still running, \
             let it finish instead. Remove any lost host from the inventory first."
        );
        let action = if node.condition == Condition::Down { Action::Start } else { Action::Restart };
        let summary =
            format!("Replace the bootstrap container of {id}. {}", self.platform().note(Operation::ReplaceContainer));
        let step = self.play(action, Operation::ReplaceContainer, &effect).requiring(Precondition::PrimaryComponent);
        Step { nodes: vec![id.clone()], removes_bootstrap_setting: true, ..step.summarized(summary) }
    }

    fn play(self, action: Action, operation: Operation, effect: &str) -> Step {
        let instruction = self.platform().note(operation);
        let step = Step::new(Rejoin, action, format!("{instruction} {effect}")).summarized(instruction);
        let step = step.running(self.cluster_shell().commands(operation), Risk::Restart);
        Step { role: NodeRole::Operator, on: DEPLOY_HOST.to_owned(), runs_play: true, ..step }
    }
}

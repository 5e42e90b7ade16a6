//! Builds the steps for the remedies of rules, and for other changes that do not start or stop a server.

use galera_rca_readiness::repair::Change;
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::node_id::NodeId;

use super::Steps;
use crate::fault::RemedyStep;
use crate::state::{Condition, Node};
use crate::{Action, Command, NodeRole, Precondition, Step, Subject};
use galera_rca_text::quote::node_argument;

impl Steps<'_> {
    /// Returns a rule's remedy as one step for each node, or as a single step if the nodes are unknown.
    pub(crate) fn remedy(self, remedy: &RemedyStep, stage: RunbookStage, action: Action) -> Vec<Step> {
        if let Some(repair) = remedy.repair.as_ref().filter(|repair| !matches!(repair.change, Change::Manual { .. })) {
            let risk = if remedy.risk == Risk::DataLoss { Risk::DataLoss } else { Risk::Low };
            return vec![Step { risk, ..self.repair(repair, stage) }];
        }

        let repair = (action == Action::Fix).then(|| remedy.as_repair());
        // The restart is a step of its own.
        let risk = if remedy.risk == Risk::Restart && action == Action::Fix { Risk::Low } else { remedy.risk };
        let precondition = if remedy.is_offline { Precondition::NodeStopped } else { Precondition::None };
        let unplaced =
            Step { paste: remedy.paste.clone(), precondition, repair, ..Step::new(stage, action, remedy.step.clone()) };
        let unplaced = Step { installs: remedy.installs.clone(), restores_link: remedy.restores_link, ..unplaced };
        let unplaced = self.naming_generated_file(unplaced, remedy).about(Subject::Remedy(remedy.as_repair().change));

        let has_commands = !remedy.run.is_empty() || !remedy.example.is_empty();
        if !has_commands || remedy.nodes.is_empty() {
            return vec![self.place_remedy(unplaced, remedy, &remedy.nodes, risk)];
        }

        let mut steps: Vec<Step> = Vec::new();
        for node in &remedy.nodes {
            let step = self.place_remedy(unplaced.clone(), remedy, std::slice::from_ref(node), risk);
            let is_absorbed = remedy.run.is_empty() && steps.last_mut().is_some_and(|last| last.absorb(&step));
            if !is_absorbed {
                steps.push(step);
            }
        }
        steps
    }

    /// Places the `step` of a remedy on `nodes`, with the commands and the example for the first of them.
    fn place_remedy(self, step: Step, remedy: &RemedyStep, nodes: &[NodeId], risk: Risk) -> Step {
        let shell = self.shell_of_first(nodes);
        let mut step = step.on(remedy.role, nodes).running(shell.remedy(&remedy.run, &remedy.values), risk);
        step.example =
            if step.paste.is_empty() { shell.example(&remedy.example, &remedy.values) } else { Command::default() };

        // The text to paste is the same command, without `sudo` or the container.
        if !step.run.is_empty() {
            step.paste.clear();
        }

        let is_harmless_search = remedy.kind == RemedyKind::Investigate && remedy.risk == Risk::None;
        if is_harmless_search && remedy.example.is_empty() && !nodes.is_empty() {
            step = step.unless("If you find nothing, continue with the next step.", Vec::new());
        }
        step
    }

    pub(crate) fn reload_tls(self, node: &Node) -> Step {
        let text = "Reload the TLS files without a restart (Galera 26.4.8 and later).";
        let step = Step::new(RunbookStage::Fix, Action::ReloadTls, text).on_node(NodeRole::Member, node);
        let outcome = "If the server rejects this, it keeps its old files. Correct the file that its log names, and repeat \
                       the statement. An older provider loads the files only at its next start.";
        let step = step.running([self.shell(&node.id).reload_tls(node.condition == Condition::Member)], Risk::Low);
        step.requiring(Precondition::NodeRunning).unless(outcome, Vec::new())
    }

    pub(crate) fn reset_desync(self, node: &Node) -> Step {
        let shell = self.shell(&node.id);
        let text = "Unless a backup is running, reset wsrep_desync. A desynced node cannot be a donor.";
        let step = Step::new(RunbookStage::Fix, Action::Fix, text).on_node(NodeRole::Member, node);
        let step = step.running([shell.sql("SET GLOBAL wsrep_desync=OFF")], Risk::Low);
        step.requiring(Precondition::NodeRunning).unless(
            "If the node stays desynced, a session holds a backup lock, and `galera-rca stall` shows which one.",
            Vec::new(),
        )
    }

    pub(crate) fn unmask(self, node: &Node) -> Step {
        let text = "The service is masked, which is usually done for maintenance. If that is over, unmask it.";
        let step = Step::new(RunbookStage::Fix, Action::Fix, text).on_node(NodeRole::Joiner, node);
        let alternative = format!(
            "If the node must stay down, run `galera-rca runbook` again with `--without {}`.",
            node_argument(node.id.name())
        );
        step.performing(&self.shell(&node.id), Operation::Unmask, Risk::Low).unless(alternative, Vec::new())
    }
}

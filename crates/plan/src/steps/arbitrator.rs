//! Builds the steps that stop, reload and start an arbitrator.

use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::{self, Rejoin};
use galera_rca_rules::tables::platform::Operation;

use super::Steps;
use crate::state::{Condition, Node};
use crate::{Action, NodeRole, Question, Step};

impl Steps<'_> {
    pub(crate) fn stop_arbitrator(self, node: &Node) -> Step {
        let shell = self.shell(&node.id);
        let text = "Stop garbd. If it runs, it could stay in the old component, and never join the new one.";
        let step =
            Step::new(Rejoin, Action::Stop, text).outlined("Stop garbd on {nodes}.").on_node(NodeRole::Member, node);
        let step = step.performing(&shell, Operation::Stop, Risk::Low);
        let step = Step { check: "garbd is not running".to_owned(), ..step.asking(&shell, Question::IsStopped) };
        if node.condition == Condition::Unreachable {
            step.unless("If its host is down, continue.", Vec::new())
        } else {
            step
        }
    }

    /// Asks for the files that garbd needs after the other members have loaded new ones, because no evidence shows its own.
    pub(crate) fn renew_arbitrator_files(node: &Node) -> Step {
        let text = "If the CA has changed, give garbd a CA file with the old and the new CA, and a certificate that the \
                    members trust. It would otherwise refuse them, and the quorum may depend on its vote.";
        let step = Step::new(Rejoin, Action::Fix, text)
            .outlined("If the CA has changed, update the TLS files of garbd on {nodes}.");
        step.on_node(NodeRole::Member, node).running(None, Risk::Low)
    }

    /// Stops a garbd whose host the evidence does not show.
    pub(crate) fn stop_unknown_arbitrator() -> Step {
        let text = "Stop garbd on its host, and start it again only when the servers are Synced.";
        Step::new(RunbookStage::Fix, Action::Stop, text).outlined("Stop garbd.").running(None, Risk::Low)
    }

    pub(crate) fn restart_arbitrator(self, node: &Node) -> Step {
        let step = Step::new(Rejoin, Action::Restart, "Restart garbd, so that it joins the running cluster.")
            .outlined("Restart garbd on {nodes}.");
        step.on_node(NodeRole::Member, node).performing(&self.shell(&node.id), Operation::Restart, Risk::Low)
    }

    /// Starts garbd. `reason` is a further sentence, or empty.
    pub(crate) fn start_arbitrator(self, node: &Node, reason: &str) -> Step {
        let step = Step::new(Rejoin, Action::Start, format!("Start garbd if it is not running.{reason}"))
            .outlined("Start garbd on {nodes}.");
        step.on_node(NodeRole::Member, node).performing(&self.shell(&node.id), Operation::Start, Risk::Low)
    }

    pub(crate) fn reload_arbitrator(self, node: &Node) -> Step {
        let text = "Restart garbd, which reads its TLS files only when it starts.".to_owned();
        Step { text, ..self.restart_arbitrator(node) }
    }
}

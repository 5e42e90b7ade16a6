//! Builds the steps that restore a primary component: a wait for the quorum, a bootstrap or `pc.bootstrap`.

use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::{Isolate, Rejoin, Verify};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::prose::format_name_list;

use super::checks::{expected_position, observed_seqno};
use super::{Steps, offer_to_resume, refer_to_bootstrap};
use crate::fault::DataDifference;
use crate::script::Script;
use crate::shell::Shell;
use crate::state::{Condition, Node};
use crate::{Action, Command, NodeRole, Outline, Precondition, Question, Step, StoppedPeers};
use galera_rca_text::quote::node_argument;

impl Steps<'_> {
    /// Waits on `survivor` for the quorum, which may depend on the `absent` node. `can_force` says whether the plan falls
    /// back to `pc.bootstrap`.
    pub(crate) fn wait_for_quorum(self, survivor: &Node, absent: Option<&Node>, can_force: bool) -> Step {
        let mut step = self.wait(survivor, "Wait for the primary component to recover.");
        let mut summary = format!("Wait until {} is Primary.", survivor.id);
        if can_force {
            summary.push_str(" If it stays non-Primary, use pc.bootstrap (see the runbook).");
        } else if let Some(Node { id, .. }) = absent {
            let is_only_one =
                self.state.nodes.iter().all(|node| node.id == *id || node.condition == Condition::NonPrimary);
            let exclusion = format!(
                "If a node is permanently lost, run `galera-rca runbook` again and exclude it, as in `--without {}`.",
                node_argument(id.name())
            );
            step = step.unless(exclusion, Vec::new());
            let outcome = if is_only_one { " for pc.bootstrap" } else { "" };
            summary = format!(
                "{summary} If {id} is lost, get the runbook with `--without {}`{outcome}.",
                node_argument(id.name())
            );
        }
        step.summarized(summary)
    }

    /// Makes FIX say what follows if a `wait` for the quorum fails.
    pub(crate) fn mention_full_stop(wait: Step, has_bootstrap: bool) -> Step {
        let summary = format!(
            "Wait until {} is Primary. If no node is after two minutes, and none is in crash recovery, stop all servers and \
             bootstrap the highest seqno{}.",
            wait.on,
            refer_to_bootstrap(has_bootstrap)
        );
        wait.summarized(summary)
    }

    pub(crate) fn mark_safe(self, node: &Node) -> Step {
        let text = "Set safe_to_bootstrap: 1 in grastate.dat, on this node only.";
        let step = Step::new(Rejoin, Action::MarkSafe, text).on_node(NodeRole::MostAdvanced, node);
        step.editing_state_file(&self.shell(&node.id), Operation::MarkSafe, self.chosen_position(node))
            .requiring(Precondition::AllStopped)
    }

    /// Writes the recovered UUID into a state file that has lost it. A bootstrap would otherwise begin a new history, and
    /// every other node would need an SST.
    pub(crate) fn restore_state_uuid(self, node: &Node) -> Step {
        let text = "Write the recovered UUID into grastate.dat, so that the other nodes can join without an SST.";
        let step = Step::new(Rejoin, Action::MarkSafe, text).on_node(NodeRole::MostAdvanced, node);
        step.editing_state_file(&self.shell(&node.id), Operation::SetStateUuid, self.chosen_position(node))
            .requiring(Precondition::AllStopped)
    }

    /// Returns the position by which a command can tell the node that is bootstrapped from the other stopped ones.
    fn chosen_position(self, chosen: &Node) -> Option<Question> {
        let observed = self.state.nodes.iter().find(|node| node.id == chosen.id)?;
        let is_final = !observed.condition.accepts_connections() && !observed.is_bootstrapped_repeatedly();
        expected_position(observed).filter(|_| is_final)
    }

    pub(crate) fn bootstrap(self, node: &Node) -> Step {
        let shell = self.shell(&node.id);
        let is_kept = self.state.choices.keep.is_some();
        let reason = if is_kept { "You chose to keep its data" } else { "No other node has newer data" };
        let text = format!("Bootstrap the cluster from this node. {reason}.");
        let step = Step::new(Rejoin, Action::Bootstrap, text).on_node(NodeRole::MostAdvanced, node);
        let mut step = self.bootstrapping(step, &shell, self.chosen_position(node));
        if let Some(seqno) = node.position.at_stop().and(node.seqno()).filter(|seqno| !is_kept && *seqno > 0) {
            let id = &node.id;
            step = step.summarized(format!("Bootstrap {id} (seqno {seqno})."));
        }
        if let Some(end) = self.end_bootstrap(node) {
            step = step.or_else("If the bootstrap fails, undo it:", vec![end, self.collect()]);
        }
        step.requiring(Precondition::AllStopped).until_synced(&shell)
    }

    /// Adds to `step` the command for a bootstrap, which refuses unless the servers of all data nodes are stopped. Unless the
    /// command names the node, the data must also be at the `position`, because the server accepts an outdated
    /// `safe_to_bootstrap: 1`.
    pub(super) fn bootstrapping(self, step: Step, shell: &Shell, position: Option<Question>) -> Step {
        let peers = Vec::from_iter(self.state.nodes.iter().filter(|node| !step.nodes.contains(&node.id)));
        let own_port =
            self.state.nodes.iter().find(|node| step.nodes.contains(&node.id)).and_then(|own| own.group_port);
        let guards = self.require_stopped_peers(shell, &peers, own_port);
        let stopped_peers = match self.state.may_have_unnamed_peers {
            true => StoppedPeers::Listed,
            false => StoppedPeers::Named(peers.iter().map(|peer| peer.id.clone()).collect()),
        };
        let mut step = Step { stopped_peers: (!guards.is_empty()).then_some(stopped_peers), ..step };
        if !guards.is_empty() && shell.supports(Operation::RequireClosedPorts) {
            let text = "If a host is switched off, the command refuses. Get the runbook with `--without NODE`, or remove \
                        only its address from the command, and keep its server from starting.";
            step = step.unless(text, Vec::new());
        }

        let platform = &shell.host.platform;
        if shell.commands(Operation::Bootstrap).is_empty() {
            step.text +=
                if guards.is_empty() { "" } else { " First run this test of the other nodes, which must succeed." };
            let step = step.performing(shell, Operation::Bootstrap, Risk::Restart);
            return step.running((!guards.is_empty()).then(|| Command::script(&guards)), Risk::Restart);
        }

        let names_node = !platform.is_remote && (!platform.is_host() || platform.restarts_servers());
        let position = match position {
            _ if names_node => None,
            // The step may be repeated after a failed start, which resets the seqno.
            Some(Question::IsAtSavedSeqno { seqno, .. }) => {
                Some(Question::IsAtSavedSeqno { seqno, may_be_reset: true })
            }
            other => other,
        };

        let mut script = stopped_at(shell, position);
        script.extend(guards);
        script.run(Operation::Bootstrap, CommandValues::new());
        step.running(None, Risk::Restart).then_script(script)
    }

    /// Asks for the changes that only the `rebuilt` nodes had. No comparison of the members shows them any more.
    pub(crate) fn repeat_skipped_changes(difference: &DataDifference) -> Step {
        let rebuilt = format_name_list(&difference.complete);
        let text = if difference.incomplete.is_empty() {
            format!(
                "All members now lack the skipped statements, whose result is in the saved data of {rebuilt}. Dump the \
                 affected tables, and repeat the statements on one node. Leave out any that would remove later writes, such \
                 as TRUNCATE or DROP."
            )
        } else {
            format!(
                "All members now lack the tables that the SST had left out. Dump them from the saved data of {rebuilt}, \
                 and load them on one node."
            )
        };
        Step { outline: Outline::Text, risk: Risk::DataLoss, ..Step::new(Verify, Action::Protect, text) }
    }

    /// Checks that `member` still has quorum after the crashing servers were stopped, and otherwise restores the quorum.
    /// `peers` are all other data nodes.
    pub(crate) fn keep_quorum(self, member: &Node, peers: &[Node]) -> Step {
        let text = "Wait until the server has noticed that the others are gone, and check that it is still Primary. Its \
                    quorum may have depended on the servers that crashed.";

        let mut force = Vec::new();
        for peer in peers {
            force.push(match peer.condition.is_member() {
                true => Step { branches: Vec::new(), ..self.check_not_primary(peer) },
                false => self.check_stopped(peer, NodeRole::Joiner),
            });
        }
        force.push(self.force_primary(member));

        // The server reports Primary until `evs.suspect_timeout` has passed, but with the size of its old view.
        let size = 1 + peers.iter().chain(&self.state.arbitrators).filter(|peer| peer.condition.is_member()).count();
        let mut wait = Step::new(Isolate, Action::Wait, text).until_synced(&self.shell(&member.id));
        wait.postcondition.iter_mut().for_each(|output| output.expected_words.push(size.to_string()));
        Step { check: format!("{}, with a cluster size of {size}", wait.check), ..wait }
            .outlined("If {nodes} then becomes non-Primary, and no other node is Primary, set pc.bootstrap on it.")
            .on_node(NodeRole::Member, member)
            .or_else("If it becomes non-Primary:", force)
    }

    pub(crate) fn force_primary(self, node: &Node) -> Step {
        let shell = self.shell(&node.id);
        let text = "Make this node's component primary. It is the most advanced of the running nodes. Check first that \
                    no node is Primary, because two primary components are a split brain and lose data.";
        let step = Step::new(Rejoin, Action::ForcePrimary, text).on_node(NodeRole::MostAdvanced, node);

        let mut script = Script::new(&shell);
        let (status, condition) = (("wsrep_cluster_status", "non-Primary"), "the server must be non-Primary");
        match observed_seqno(node).filter(|seqno| node.condition == Condition::NonPrimary && *seqno >= 0) {
            Some(seqno) => script.require_status(
                &[status, ("wsrep_last_committed", &seqno.to_string())],
                &format!("{condition} at seqno {seqno}"),
            ),
            None => script.require_status(&[status], condition),
        }
        script.run_commands([shell.set_provider_option("pc.bootstrap", "ON")]);

        let step = step.running(script.command(), Risk::DataLoss);
        step.requiring(Precondition::NoPrimaryComponent).until_synced(&shell)
    }

    pub(crate) fn start_for_quorum(self, node: &Node) -> Step {
        let text = "Start the server, but do not wait for the startup to finish. The primary component recovers when \
                    its members reconnect.";
        let outline = match node.host {
            Some(_) => Outline::Phrase("Start {nodes} to restore the quorum."),
            None => Outline::Phrase("Start {nodes}, unless the server is running."),
        };

        let step = Step { outline, ..Step::new(Rejoin, Action::Start, text) }.on_node(NodeRole::Joiner, node);
        let step =
            offer_to_resume(step, node).performing(&self.shell(&node.id), Operation::StartInBackground, Risk::Restart);
        step.requiring(Precondition::NoPrimaryComponent)
    }
}

impl Step {
    /// Adds the command of an operation on `grastate.dat`. It refuses unless the server is stopped at the `position`.
    pub(super) fn editing_state_file(self, shell: &Shell, operation: Operation, position: Option<Question>) -> Self {
        let mut script = stopped_at(shell, position);
        script.run(operation, CommandValues::new());
        self.running(None, Risk::Low).then_script(script)
    }
}

/// Returns the guards that fail unless the server is stopped, and its data is at the `position` if that is known.
fn stopped_at(shell: &Shell, position: Option<Question>) -> Script<'_> {
    let mut script = Script::new(shell);
    script.require_stopped();
    match position {
        Some(Question::IsAtSavedSeqno { seqno, may_be_reset }) => script.require_saved_seqno(seqno, may_be_reset),
        Some(Question::IsAtRecoveredPosition(_) | Question::HasPosition) => script.require_recovered_position(),
        _ => {}
    }
    script
}

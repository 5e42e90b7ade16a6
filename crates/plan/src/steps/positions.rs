//! Builds the steps that compare positions which the evidence does not have, and the bootstrap of the node that a person
//! finds in that way.

use galera_rca_log::parse::event::Gtid;
use galera_rca_model::cluster::last_view::LastView;
use galera_rca_node::supervision::Hold;
use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::Rejoin;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::prose::format_name_list;

use super::Steps;
use crate::bootstrap::decision::RECOVERY_FILE_SUFFIX;
use crate::shell::Shell;
use crate::state::{Node, Position};
use crate::{Action, Command, NodeRole, Precondition, Question, Step};

impl Steps<'_> {
    /// Checks that the data of a stopped node is from the history of the cluster, and ends at `seqno` or before. `limit`
    /// says what that seqno is, as in `db1`.
    pub(crate) fn check_not_ahead(self, node: &Node, seqno: i64, limit: &str) -> Step {
        let uuid = self.state.state_uuid.as_deref().unwrap_or_default().into();
        let text = format!("Check that the data is not ahead of {limit}, which is at seqno {seqno}.");
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Joiner, node);
        let step = step.asking(&self.shell(&node.id), Question::IsNotAheadOf(Gtid { uuid, seqno }));
        step.requiring(Precondition::NodeStopped)
    }

    /// Checks that a node has not been a primary component of its own since it left the cluster.
    pub(crate) fn check_never_bootstrapped(self, node: &Node) -> Step {
        let step = Step::new(Rejoin, Action::Inspect, "Check that the node has not run alone.").explained(
            "If it has since it left the cluster, grastate.dat has safe_to_bootstrap: 1, and the node could have writes \
             that the cluster lacks.",
        );
        let step = step.on_node(NodeRole::Joiner, node).asking(&self.shell(&node.id), Question::HasNotRunAlone);

        let lost = "If the files of a node are lost, run `galera-rca runbook` again with `--without NODE`.";
        if node.host.is_none() { step.unless(lost, Vec::new()) } else { step }
    }

    /// Says when the steps of a manual bootstrap apply. `is_fallback` means that the steps before them can repair the cluster.
    pub(crate) fn introduce_manual_bootstrap(is_fallback: bool) -> Step {
        let text = match is_fallback {
            true => {
                "Stop here if the cluster is running. The remaining steps are a manual bootstrap, for the case that no \
                     node is Primary."
            }
            false => {
                "Stop here if you have a new plan. The remaining steps are a manual bootstrap, which replaces that plan."
            }
        };
        Step::new(Rejoin, Action::Protect, format!("{text} They need access to every node."))
    }

    /// Prints the position of a stopped node. `is_recovered` means that an earlier step has recovered it.
    pub(crate) fn show_position(self, node: &Node, is_recovered: bool) -> Step {
        let shell = self.shell(&node.id);
        let run = match is_recovered && !shell.is_host() {
            true => {
                vec![Command::complete(format!("grep 'Recovered position' {}", shell.file_name(RECOVERY_FILE_SUFFIX)))]
            }
            false => shell.commands(Operation::PrintRecoveredPosition),
        };
        let step =
            Step::new(Rejoin, Action::RecoverPosition, "Print the position of the data, and note its UUID and seqno.");
        let step = step.on_node(NodeRole::Joiner, node).running(run, Risk::Low).requiring(Precondition::NodeStopped);
        Step { question: Some(Question::HasPosition), ..step }.or_else(
            "If it prints none, the server cannot start. Repair what its log reports, and repeat this step. If its files are \
             damaged, get a new plan with `--without NODE`.",
            Vec::new(),
        )
    }

    /// Returns the steps with which a person chooses among the `candidates`, and bootstraps that node.
    pub(crate) fn bootstrap_highest(self, candidates: &[Node]) -> Vec<Step> {
        let shell = Shell::for_any_of(candidates, self.state);
        let on_highest = |action, text: &str| Step::new(Rejoin, action, text).on(NodeRole::MostAdvanced, &[]);

        let mark = on_highest(Action::MarkSafe, "Set safe_to_bootstrap: 1 in grastate.dat, on this node only.")
            .editing_state_file(&shell, Operation::MarkSafe, Some(Question::HasPosition))
            .unless("If it has no grastate.dat, continue with the next step.", Vec::new());

        let likely_node = self.describe_likely_bootstrap_node();
        let summary = format!("If all UUIDs match, bootstrap the highest seqno.{likely_node}");
        let bootstrap = on_highest(Action::Bootstrap, "Start a new primary component.").summarized(summary);
        let bootstrap = self
            .bootstrapping(bootstrap, &shell, Some(Question::HasPosition))
            .requiring(Precondition::AllStopped)
            .until_synced(&shell);
        let bootstrap = offer_to_release_holds(bootstrap, &shell, candidates);

        let mut steps = vec![self.compare_positions(candidates)];
        steps.extend(self.state.only_log.as_ref().map(|_| self.check_others_unmarked(&shell)));
        steps.extend([mark, bootstrap]);
        if shell.supports(Operation::EndBootstrap) {
            let text = "Remove the bootstrap setting, even if the start has failed. A later start would form a second cluster.";
            let end = on_highest(Action::Fix, text).omitted_from_outline();
            steps.push(end.performing(&shell, Operation::EndBootstrap, Risk::Low));
        }
        steps
    }

    /// Checks that no node has run alone whose seqno has lost the comparison. Its writes would be in no other node.
    fn check_others_unmarked(self, shell: &Shell) -> Step {
        let step =
            Step::new(Rejoin, Action::Inspect, "Check that the node has not run alone.").on(NodeRole::Every, &[]);
        let step = Step { on: "each node other than the chosen one".to_owned(), ..step };
        let otherwise = "If one has, choose it if it has the highest seqno too. Otherwise do not continue:";
        step.asking(shell, Question::IsOnlyChosenMarked).or_else(otherwise, vec![self.collect()])
    }

    /// Asks a person to choose the candidate with the highest seqno, and names the cases in which that is not safe.
    fn compare_positions(self, candidates: &[Node]) -> Step {
        let likely_node = self.describe_likely_bootstrap_node();
        let mut text = format!("Choose the node with the highest seqno. Among equals, any will do.{likely_node}");

        // An earlier step may have printed their positions too.
        let is_candidate = |node: &&Node| candidates.iter().any(|candidate| candidate.id == node.id);
        let others = Vec::from_iter(self.state.nodes.iter().filter(|node| !is_candidate(node)).map(|node| &node.id));
        if !others.is_empty() {
            text += &format!(" Leave out {}, whatever the seqno.", format_name_list(&others));
        }

        let damaged =
            self.state.nodes.iter().filter(|node| node.is_damaged() && node.last_view != LastView::LeftEarlier);
        let damaged = Vec::from_iter(damaged.map(|node| &node.id));
        if !damaged.is_empty() {
            let names = format_name_list(&damaged);
            text += &format!(" Any later commits in the damaged files of {names} will be only in a saved copy.");
        }

        let (left_earlier, last_members): (Vec<&Node>, Vec<&Node>) =
            candidates.iter().partition(|node| node.last_view == LastView::LeftEarlier);
        let are_all_restored =
            !last_members.is_empty() && last_members.iter().all(|node| node.seqno_before_restore.is_some());

        let mut step = Step::new(Rejoin, Action::Compare, text);
        if are_all_restored {
            step.text += " The last member has an older copy now, so this gives up its later transactions. If its \
                          former files still exist, put them back first.";
            let decision = "Put back the former files of the last member, or decide to give up its later transactions.";
            step = Step { risk: Risk::DataLoss, ..step.summarized(decision.to_owned()) };
        }

        let mut doubts = vec![
            "the UUIDs differ, apart from the all-zero one of an empty node".to_owned(),
            "wsrep_cluster_address lists a further data node".to_owned(),
        ];
        if !left_earlier.is_empty() && !are_all_restored {
            let names = Vec::from_iter(left_earlier.iter().map(|node| node.id.name()));
            doubts.push(format!("only a node that had left earlier ({}) has the highest seqno", names.join(", ")));
        }
        step.unless(format!("If {}, do not continue:", doubts.join(", or ")), vec![self.collect()])
    }

    /// Returns a sentence, after a space, that names the node which probably has the highest seqno. May be empty.
    pub(super) fn describe_likely_bootstrap_node(self) -> String {
        let nodes = &self.state.nodes;
        let is_exact = |node: &Node| !matches!(node.position, Position::AtLeast(_) | Position::Unknown);
        let highest = nodes.iter().max_by_key(|node| (node.seqno(), is_exact(node))).filter(|node| {
            is_exact(node) && node.last_view != LastView::LeftEarlier && node.seqno_before_restore.is_none()
        });
        let last = nodes.iter().find(|node| Some(&node.id) == self.state.last_member.as_ref());
        match (last, highest.and_then(|node| Some((&node.id, node.seqno()?)))) {
            (Some(last), _) => {
                let seqno = last.position.at_stop().map(|gtid| format!(" (seqno {})", gtid.seqno)).unwrap_or_default();
                format!(" {} was the last member{seqno}, so it probably has the newest data.", last.id)
            }
            (None, Some((id, seqno @ 1..))) if nodes.iter().all(|node| node.seqno().is_some()) => {
                format!(" So far, {id} has the highest known seqno, {seqno}.")
            }
            _ => String::new(),
        }
    }

    /// Turns the `start` of a candidate into one that is skipped on the node that a person has bootstrapped.
    /// `are_all_candidates` means that every data node is a candidate.
    pub(crate) fn unless_bootstrapped(start: Step, node: &Node, are_all_candidates: bool) -> Step {
        let text = "Start the server, unless it is the one that you have bootstrapped.".to_owned();
        Step { text, ..start }.outlined(if node.holds.contains(&Hold::PacemakerStopped) {
            "Start Pacemaker on {nodes} (pcs cluster start), which starts the server."
        } else if are_all_candidates {
            "Start the other nodes, one at a time."
        } else {
            "Unless it is that node, start {nodes}."
        })
    }
}

/// Adds to a manual `bootstrap` how to undo each hold that one of the `candidates` may have.
fn offer_to_release_holds(mut bootstrap: Step, shell: &Shell, candidates: &[Node]) -> Step {
    let releases = [
        (Hold::PacemakerStopped, Operation::StartManager, "Pacemaker is stopped there"),
        (Hold::Standby, Operation::EndStandby, "the node is in standby"),
    ];
    for (hold, operation, condition) in releases {
        let may_be_held = candidates.iter().any(|node| !node.are_holds_known || node.holds.contains(&hold));
        if may_be_held && shell.supports(operation) {
            let text = format!("If {condition}, run `{}` first.", shell.commands(operation).concat());
            bootstrap = bootstrap.unless(text, Vec::new());
        }
    }
    bootstrap
}

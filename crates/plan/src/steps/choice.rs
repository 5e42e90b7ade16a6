//! Builds the steps in which a person chooses the data to keep.

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_rules::tables::RunbookStage::{Rejoin, Verify};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use super::{Advantage, Steps, describe_divergence, name_ways_to_join, rerun_without};
use crate::fault::DataDifference;
use crate::state::{Node, Position};
use crate::{Action, Outline, Step};
use galera_rca_text::quote::node_argument;

impl Steps<'_> {
    /// Ends a plan with the choice between the data of `sides`, which has one node for each set of data.
    pub(crate) fn choose_data(self, sides: &[Node]) -> Step {
        let text = format!(
            "Decide which data to keep, and run `{}` again with the matching option. The next plan saves the other \
             data before an SST replaces it.",
            self.command()
        );
        let mut step = Step::new(Rejoin, Action::Decide, text);
        for node in sides {
            step = step.unless(describe_keep_option(node), Vec::new());
        }

        if let Some(advice) = advise_on_foreign_node(sides) {
            step = step.unless(advice, Vec::new());
        }
        if has_side_without_position(sides) {
            step =
                step.unless("`galera-rca compare --rows DB` shows which node has the most complete data.", Vec::new());
        }
        if let [only] = sides {
            let text = format!("To keep the data of the nodes other than {}, run it with their logs too.", only.id);
            step = step.unless(text, vec![self.collect()]);
        }

        step.summarized(self.summarize_choice(sides))
    }

    /// Returns the sentences with which FIX asks for the choice between the data of `sides`.
    fn summarize_choice(self, sides: &[Node]) -> String {
        if self.state.is_comparison {
            let names = format_name_list(&Vec::from_iter(
                sides.iter().filter(|node| node.unique.is_some()).map(|node| &node.id),
            ));
            return format!(
                "Decide whether the data on {names} or on the other nodes is right, and run the comparison again with \
                 --keep NODE."
            );
        }
        if has_side_without_position(sides) {
            return COMPARE_UNVERIFIED_DATA.to_owned();
        }

        let warning = self.warn_against_joins(sides);
        let options = Vec::from_iter(sides.iter().map(|node| format!("`--keep {}`", node_argument(node.id.name()))));
        let options = options.join(" or ");
        let otherwise = advise_on_foreign_node(sides).map(|advice| format!(" {advice}")).unwrap_or_default();
        format!("{warning} Back up both sides, and get the runbook with {options}.{otherwise}")
    }

    /// Returns the nodes that may have data of their own. One of the `sides` can have further nodes, whose data is at risk
    /// as well.
    fn nodes_at_risk(self, sides: &[Node]) -> Vec<NodeId> {
        let is_at_risk = |id: &NodeId| sides.iter().any(|side| side.id == *id && side.unique.is_some());
        let nodes = self.state.nodes.iter().filter(|node| node.unique.is_some() || is_at_risk(&node.id));
        nodes.map(|node| node.id.clone()).collect()
    }

    /// Warns against anything that would make the nodes with data of their own join.
    fn warn_against_joins(self, sides: &[Node]) -> String {
        let at_risk = self.nodes_at_risk(sides);
        let acts = name_ways_to_join(self.state.nodes.iter().filter(|node| at_risk.contains(&node.id)));
        format!("Do not {acts} {} yet: an SST would erase unique data.", format_name_list(&at_risk))
    }

    /// Adds to a `choice` between `sides` that the data of `best` is the one to keep, unless a person knows better.
    pub(crate) fn recommend(self, choice: Step, sides: &[Node], best: &Node, advantage: Advantage) -> Step {
        /// The winners of a vote go on committing, so the node that they have expelled does not have everything either.
        const LATER_WRITES_ARE_SET_ASIDE: &str =
            "Writes that the others have committed since it left then remain only in their saved data.";

        let id = &best.id;
        let option = format!("`--keep {}`", node_argument(id.name()));
        let at_risk = format_name_list(&self.nodes_at_risk(sides));
        let warning = self.warn_against_joins(sides);

        let (advice, summary) = match advantage {
            Advantage::HasSkippedChanges if best.is_contested() => (
                format!(
                    "We recommend {id}, because it has the changes that the other side lacks. {LATER_WRITES_ARE_SET_ASIDE}"
                ),
                format!(
                    "{id} has the good copy, so do not restart it yet. Run the runbook with {option}. {LATER_WRITES_ARE_SET_ASIDE}"
                ),
            ),
            Advantage::HasSkippedChanges => (
                format!("We recommend {id}, because it has the changes that the other side lacks."),
                format!(
                    "Run the runbook with {option}. It saves the data of the other side, and then rebuilds that side by SST."
                ),
            ),
            Advantage::None => {
                let advice = "If the rows are equal, keep any node.".to_owned();
                (advice.clone(), format!("{COMPARE_UNVERIFIED_DATA} {advice}"))
            }
            Advantage::StayedPrimary | Advantage::HasMoreWrites => {
                let reason =
                    if advantage == Advantage::StayedPrimary { "stayed Primary" } else { "has more writes of its own" };
                let advice = format!("Keep the data of {id}, whose side {reason}, unless you know it to be wrong.");
                (advice.clone(), format!("{warning} {advice}"))
            }
            Advantage::HasNewerData => {
                let members = self.state.nodes.iter().filter(|node| node.condition.is_member());
                let members = format_name_list(&Vec::from_iter(members.map(|node| &node.id)));
                let advice = format!("Unless clients have written on {members}, keep the newer data of {id}");
                (format!("{advice}."), format!("{warning} {advice}. Otherwise back up both sides first."))
            }
            Advantage::IsInService => {
                let advice =
                    format!("The usual choice is {id}, whose side is in service; that plan rebuilds {at_risk}.");
                let Outline::Sentence(summary) = &choice.outline else { return choice };
                (advice.clone(), format!("{summary} {advice}"))
            }
        };

        // These two leave too much to weigh for the plan to go on.
        let is_usual = !matches!(advantage, Advantage::HasSkippedChanges | Advantage::IsInService);
        let recommended = is_usual.then(|| id.clone());
        let text = format!("{} {advice}", choice.text);
        Step { text, recommended, ..choice }.summarized(summary)
    }

    /// Ends a plan with the request for the positions of the `unknown` nodes, without which no side of `choice` can be
    /// recommended. The positions of `recovered` are in files.
    pub(crate) fn collect_before_choice(self, choice: Step, unknown: &[NodeId], recovered: &[Node]) -> Step {
        let (names, collect) = (format_name_list(unknown), self.collect_with(recovered));
        let lost = format!("If the files of {names} are lost, {}", rerun_without(unknown));
        let doubt = format!("Choose no data yet, and start no server: newer data may be on {names}.");
        let step = Step { text: format!("{doubt} {}", collect.text), ..collect }.unless(lost.clone(), Vec::new());
        let step = step.summarized(format!("{doubt} Get a new plan from current files of all nodes. {lost}"));
        Step { branches: [step.branches.clone(), choice.branches].concat(), ..step }
    }

    /// Says that the following steps are those for the decision to keep the data of the node `id`.
    pub(crate) fn introduce_kept_data(id: &NodeId) -> Step {
        let condition = format!("Continue only if you have decided to keep the data of {id}.");
        let text = format!("{condition} The remaining steps are the plan for `--keep {}`.", node_argument(id.name()));
        Step::new(Rejoin, Action::Protect, text).summarized(condition)
    }

    /// Asks for the comparison that shows whether an inconsistency has left anything behind.
    pub(crate) fn compare_nodes(difference: &DataDifference) -> Step {
        let option = difference.rows_to_compare.as_ref().map(|rows| format!(" --rows {}", node_argument(rows)));
        let text = format!(
            "Run `galera-rca compare{}` on a member. If anything still differs, repeat it with `--runbook --keep NODE` \
             for the node that is right, and follow the steps that it prints.",
            option.unwrap_or_default()
        );
        Step::new(Verify, Action::Compare, text).outlined("Run `galera-rca compare`.")
    }

    /// Says how to obtain the steps that rebuild Synced members from `donor`. Only `--keep` allows that.
    pub(crate) fn describe_rebuild_option(self, members: &[NodeId], donor: Option<&NodeId>) -> String {
        let argument = donor.map_or_else(|| "NODE".to_owned(), |id| node_argument(id.name()));
        format!(
            "To replace the data on {} by an SST, run `{}` again with `--keep {argument}`.",
            format_name_list(members),
            self.command()
        )
    }

    /// Ends a plan that cannot continue, because no node has data that is known to be usable.
    pub(crate) fn choose_source(self, best: Option<&Node>) -> Step {
        let text = "Decide which node has the right data. Do not bootstrap or restart any node until then. The `bootstrap` \
                    command shows the positions of the stopped nodes, and what is missing.";
        let mut step = Step::new(Rejoin, Action::Decide, text);
        let mut keep = "If one node has the right data, run `galera-rca runbook` again with `--keep NODE`.".to_owned();
        if let Some(Node { id, .. }) = best {
            let argument = node_argument(id.name());
            step.recommended = Some(id.clone());
            keep = format!(
                "With `--keep {argument}`, the plan bootstraps {id}, which has the highest known position. {keep}"
            );
            step = step.summarized(format!(
                "Decide which node has the right data, and start none until then. This plan saves the data of the others, \
                 and bootstraps {id}, which has the highest usable position:"
));
        }
        step = step.unless(keep, Vec::new());
        step.unless("If a node is lost or damaged, exclude it with `--without NODE`.", Vec::new()).unless(
            "If no node has usable data, restore a backup with `galera-rca runbook restore-cluster`.",
            Vec::new(),
        )
    }

    /// Ends a plan with the procedure for a cluster in which the files of every node are damaged.
    pub(crate) fn restore_cluster(self) -> Step {
        let text = "Restore the cluster from a backup, because no node has usable data. Do not start or bootstrap any \
                    node, and delete nothing. The procedure saves what is left, restores one node with mariadb-backup \
                    --copy-back, bootstraps it, replays the binary logs, and lets the others join. This command prints it:";
        let step = Step::new(Rejoin, Action::Decide, text);
        let step = Step { paste: "galera-rca runbook restore-cluster".to_owned(), ..step };
        let summary = "No node has usable data, so do not bootstrap any. Unless you can put the files of one node back, \
                       restore a backup with galera-rca runbook restore-cluster.";
        let repaired =
            "If you have repaired the files of one node instead, run `galera-rca runbook` again with `--keep NODE`.";
        step.summarized(summary).unless(repaired, Vec::new())
    }

    /// Ends a plan because the data of `node` is older than its log, which no further recovery changes.
    pub(crate) fn choose_without_older_data(self, node: &Node, best: Option<&Node>) -> Step {
        let (id, argument) = (&node.id, node_argument(node.id.name()));
        let question = match best.filter(|best| node.is_replaced_data_on(best) == Some(true)) {
            Some(Node { id: best, .. }) => {
                format!("{best} has its later transactions. Decide whether to continue with the data of {best}.")
            }
            None => "Decide whether to continue without its later transactions.".to_owned(),
        };
        let yet = if best.is_some_and(|best| best.id == *id) { " yet" } else { "" };
        let text = format!(
            "Do not bootstrap {id}{yet}. Its data is older than its log indicates, for example after a restore from a \
             snapshot. {question}"
        );

        let mut step = Step::new(Rejoin, Action::Decide, text);
        if let Some(Node { id: best, .. }) = best {
            step.recommended = Some(best.clone());
            let option = format!(
                "With `--keep {}`, the plan bootstraps {best}, which has the highest remaining position, and rebuilds \
                 the other nodes from it.",
                node_argument(best.name())
            );
            step = step.unless(option, Vec::new());
        }

        let option = format!("`--without {argument}` restores the cluster without {id}.");
        step.unless(option, Vec::new())
            .unless(format!("If the newer data of {id} still exists, put it back first:"), vec![self.collect()])
    }

    /// Ends a plan because the `damaged` nodes cannot report their positions. `best` is the most advanced of the others.
    pub(crate) fn choose_without_damaged_data(self, damaged: &[NodeId], best: &Node) -> Step {
        let (names, id) = (format_name_list(damaged), &best.id);
        let text = format!(
            "No position can be recovered from the damaged files of {names}. Decide whether you can put them back, because \
             they may have later commits."
        );
        let keep = format!(
            "get the plan for `--keep {}`, which bootstraps {id}, saves the other data, and rebuilds {names} by SST.",
            node_argument(id.name())
        );
        Step { recommended: Some(id.clone()), ..Step::new(Rejoin, Action::Decide, text) }
            .summarized(format!(
                "Unless you can put back the files of {names}, which may have later commits, keep the data of {id}."
            ))
            .unless(format!("If you cannot, {keep}"), Vec::new())
            .unless("If you have put them back:", vec![self.collect()])
    }
}

const COMPARE_UNVERIFIED_DATA: &str = "Do not restart any node yet. Run `galera-rca compare --rows DB` to find the node with the \
                                       most complete data, and name it with `--keep`.";

/// Says which option keeps the data of `node`, and what to know about that data.
fn describe_keep_option(node: &Node) -> String {
    let seqno = if matches!(node.position, Position::AtLeast(_)) { None } else { node.seqno() };
    let position = seqno.map(|seqno| format!(" (seqno {seqno})")).unwrap_or_default();
    let id = &node.id;
    let argument = node_argument(id.name());
    let text = format!("Use `--keep {argument}` to keep the data on {id}{position}.");

    if node.needs.lacks_tables {
        format!("{text} Note that an SST has left it without some tables.")
    } else if node.unique.is_some() {
        format!("{text} Note that {}.", describe_divergence(node))
    } else {
        text
    }
}

/// Returns the alternative to a choice if one of its `sides` has another state UUID than the cluster.
fn advise_on_foreign_node(sides: &[Node]) -> Option<String> {
    let id = &sides.iter().find(|node| node.reason() == Some(Reason::OtherUuid))?.id;
    Some(format!("If {id} belongs to another cluster, correct its wsrep_cluster_address instead."))
}

/// Returns whether one of the `sides` has joined without a position or a state transfer.
fn has_side_without_position(sides: &[Node]) -> bool {
    sides.iter().any(|node| node.reason() == Some(Reason::NoPosition))
}

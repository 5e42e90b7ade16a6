//! Decides which node may be bootstrapped.
//!
//! Takes the evidence about all nodes and returns a [`BootstrapDecision`]: either a node, or
//! every reason why no node can be recommended. A decision never has both a node and a refusal.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::printable;
use galera_rca_text::timestamp::ReportTimestamp;
use schemars::JsonSchema;
use serde::Serialize;

use super::NAME_KEPT_NODE;
use super::evidence::NodeStateFile;
use super::excluded::ExcludedNode;
use super::{BootstrapAdvice, BootstrapCandidate, BootstrapEvidence, ProvenPosition, Refusal, SplitSide};
use crate::shell::Shell;
use crate::state::Position;
use galera_rca_text::quote::node_argument;

/// Schema identifier of the JSON output of the `bootstrap` command.
pub const SCHEMA: &str = "galera-rca/bootstrap/1";

/// The end of the name of the file into which a position is recovered.
pub(crate) const RECOVERY_FILE_SUFFIX: &str = "recovered.log";

/// The node to bootstrap, or the reasons why no node is safe to bootstrap.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BootstrapDecision {
    /// Identifier and version of this output format.
    pub schema: &'static str,
    /// Name of the node that has the complete history. Absent if there is any refusal.
    pub bootstrap: Option<NodeId>,
    /// The reasons why no node can be recommended, each with what would resolve it.
    pub refusals: Vec<Refusal>,
    /// What is known about each node.
    pub nodes: Vec<BootstrapCandidate>,
    /// The nodes that were excluded with `--without`. Transactions that only they have are lost by a bootstrap.
    pub excluded: Vec<ExcludedNode>,
    /// The sides of a split brain, each with the seqnos that it has written since the split. Empty if all nodes share
    /// one history.
    pub sides: Vec<SplitSide>,
    /// Whether the inputs may not cover all nodes. Not serialized.
    #[serde(skip)]
    pub may_lack_nodes: bool,
    /// Whether the nodes may have different histories, so that their seqnos cannot be compared. Not serialized.
    #[serde(skip)]
    pub may_have_split: bool,
}

impl BootstrapDecision {
    /// Returns the position of the node to bootstrap, if there is such a node.
    pub fn chosen_position(&self) -> Option<&ProvenPosition> {
        let chosen = self.bootstrap.as_ref()?;
        self.nodes.iter().find(|node| node.id() == *chosen)?.position.as_ref()
    }

    /// Withdraws the recommendation because an input could not be read to its end. The unread part could contain a
    /// later start or a split brain.
    pub fn refuse_for_incomplete_input(&mut self, problem: &str) {
        let doubt = format!("Some input could not be read: {}.", printable(problem.as_bytes()));
        self.refuse(Refusal::new(doubt, "the complete file, or omit it. The missing part may show later writes"));
    }

    /// Withdraws the recommendation if one of these earlier state files has a higher seqno than the chosen node, in the
    /// same history. The nodes in `excluded` do not count.
    pub fn refuse_if_behind(&mut self, earlier_state_files: &[NodeStateFile], excluded: &[NodeId]) {
        let Some(position) = self.chosen_position() else { return };
        let is_ahead = |file: &&NodeStateFile| {
            let is_excluded = excluded.contains(&NodeId::new(&file.node_name));
            file.state.uuid == position.uuid && file.state.seqno > position.seqno && !is_excluded
        };
        let Some(file) = earlier_state_files.iter().filter(is_ahead).max_by_key(|file| file.state.seqno) else {
            return;
        };

        let (node, path) = (printable(file.node_name.as_bytes()), printable(file.path.as_bytes()));
        let doubt = format!(
            "{node} had seqno {} according to {path}, but the later evidence shows at most {}.",
            file.state.seqno, position.seqno
        );
        self.refuse(Refusal::new(
            doubt,
            "the data that this node had then, or omit the earlier input if that data is lost",
        ));
    }

    /// Adds a refusal and withdraws the recommended node.
    pub fn refuse(&mut self, refusal: Refusal) {
        self.refusals.push(refusal);
        self.bootstrap = None;
    }

    /// Lists the position of each node and of each excluded node, escaped for display. The list is empty if no position
    /// is proven and no node is excluded.
    pub(crate) fn describe_positions(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for node in &self.nodes {
            let position = match (node.stopped_position(), node.at_least) {
                // The operator may have recovered it.
                (Some(Position::Saved(gtid)), _) if node.platform.has_owner() => {
                    format!("{}:{}", gtid.uuid, gtid.seqno)
                }
                (Some(Position::Saved(gtid)), _) => format!("{}:{}, saved at a shutdown", gtid.uuid, gtid.seqno),
                (Some(Position::Recovered(gtid)), _) => format!("{}:{}, recovered", gtid.uuid, gtid.seqno),
                (_, Some(seqno @ 0..)) => format!("not proven; it had reached seqno {seqno}"),
                _ => "not proven".to_owned(),
            };
            lines.push(format!("{}: {position}", node.name));
        }
        if !self.nodes.iter().any(BootstrapCandidate::has_final_position) {
            lines.clear();
        }

        for node in &self.excluded {
            let seqno = node.position.as_ref().map(|position| position.seqno).or(node.at_least);
            let seqno = seqno.map(|seqno| format!(" at seqno {seqno}")).unwrap_or_default();
            lines.push(format!("{}: excluded{seqno}; {}", node.name, node.describe_loss()));
        }

        lines.iter().map(|line| printable(line.as_bytes())).collect()
    }

    /// Returns the short form that diagnoses include: the node and the reasons, escaped for display.
    pub fn summary(&self) -> BootstrapAdvice {
        let escape = |text: &String| printable(text.as_bytes());
        let justification = self.chosen_position().map(|position| {
            format!("all nodes are down, and none is ahead of its seqno, {} (see {})", position.seqno, position.proof)
        });
        let reasons = justification.iter().chain(self.refusals.iter().map(|refusal| &refusal.doubt));
        BootstrapAdvice { node: self.bootstrap.clone(), reasons: reasons.map(escape).collect() }
    }
}

/// Chooses the node to bootstrap, or lists every reason why no node can be chosen.
pub fn decide(evidence: BootstrapEvidence) -> BootstrapDecision {
    let mut refusals: Vec<Refusal> = split_brain_refusal(&evidence).into_iter().collect();
    refusals.extend(evidence.divergence_refusals.iter().cloned());
    let may_have_split = !refusals.is_empty() || has_several_histories(&evidence);

    let missing_nodes = missing_node_refusals(&evidence);
    let may_lack_nodes = !missing_nodes.is_empty();
    let lacks_only_size = evidence.cluster_size.is_none() && evidence.members.is_empty() && missing_nodes.len() == 1;
    refusals.extend(missing_nodes);

    let best = most_advanced_node(&evidence, &mut refusals);
    for node in evidence.nodes.iter().filter(|node| !is_provably_not_ahead(node, best)) {
        refusals.extend(node_refusals(node, is_likely_most_advanced(node, &evidence)));
    }

    let mut bootstrap = None;
    if let Some(best) = best {
        refusals.extend(evidence.nodes.iter().filter_map(|node| lost_data_refusal(node, best)));
        if let [only] = &mut refusals[..]
            && lacks_only_size
            && evidence.nodes.len() > 1
        {
            only.doubt +=
                &format!(". If it has only these {} nodes, {} has the newest data", evidence.nodes.len(), best.name);
        }
        if refusals.is_empty() {
            match evidence.duplicates.iter().find(|copy| copy.original_node == best.name) {
                Some(copy) => refusals.push(copy.refusal.clone()),
                None => bootstrap = Some(best.id()),
            }
        }
    }

    let BootstrapEvidence { nodes, sides, .. } = evidence;
    BootstrapDecision {
        schema: SCHEMA,
        bootstrap,
        refusals,
        nodes,
        excluded: Vec::new(),
        sides,
        may_lack_nodes,
        may_have_split,
    }
}

/// Returns whether the positions of the nodes have different state UUIDs, apart from the all-zero one.
fn has_several_histories(evidence: &BootstrapEvidence) -> bool {
    let positions = evidence.nodes.iter().filter_map(|node| node.position.as_ref());
    let uuids = BTreeSet::from_iter(positions.map(|position| &position.uuid).filter(|uuid| *uuid != NIL_STATE_UUID));
    uuids.len() > 1
}

/// Returns a refusal if the cluster had a split brain, so that each side has writes that the others lack.
fn split_brain_refusal(evidence: &BootstrapEvidence) -> Option<Refusal> {
    let sides = &evidence.sides;
    let descriptions: Vec<String> = sides.iter().map(describe_side).collect();
    (!sides.is_empty()).then(|| {
        Refusal::new(
            format!(
                "the cluster has split, and each side has writes that are missing on the others: {}",
                descriptions.join("; ")
            ),
            format!("a decision on which side to keep. Compare the data as the plan shows. {NAME_KEPT_NODE}"),
        )
    })
}

/// Describes one side of a split brain, such as `node1, node2 have seqno 16 to 1406, 2026-11-24 19:26:46 to 2026-11-24
/// 19:26:57`.
fn describe_side(side: &SplitSide) -> String {
    let first = side.after.map(|after| after + 1);
    let seqnos = match (first, side.until) {
        (Some(first), Some(until)) if until < first => format!("no writes after seqno {until}"),
        (Some(first), Some(until)) => format!("seqno {first} to {until}"),
        (None, Some(until)) => format!("seqno up to {until}"),
        _ => "an unknown range".to_owned(),
    };

    let when = match (side.from.map(ReportTimestamp::format_date_time), side.to.map(ReportTimestamp::format_date_time))
    {
        (Some(from), Some(to)) => format!(", {from} to {to}"),
        (None, Some(to)) => format!(", until {to}"),
        _ => String::new(),
    };

    let verb = if side.nodes.len() == 1 { "has" } else { "have" };
    format!("{} {verb} {seqnos}{when}", side.nodes.join(", "))
}

/// Returns refusals for cluster members without any input, and for an unknown cluster size. Inputs that were dropped as
/// duplicates are then reported too, since they may explain the gap.
fn missing_node_refusals(evidence: &BootstrapEvidence) -> Vec<Refusal> {
    let mut refusals = Vec::new();
    for name in &evidence.members {
        let has_input = evidence.nodes.iter().any(|node| node.name == *name);
        if !has_input && !evidence.exempt_members.contains(name) {
            refusals.push(missing_member_refusal(name));
        }
    }
    refusals.extend(cluster_size_refusal(evidence));

    if !refusals.is_empty() {
        refusals.extend(evidence.duplicates.iter().map(|copy| copy.refusal.clone()));
    }
    refusals
}

/// Returns the refusal for the former member `name`, from which there is no input.
fn missing_member_refusal(name: &str) -> Refusal {
    let doubt = format!("there are no files for {name}, a former member that may still be running or have newer data");
    let argument = node_argument(name);
    let ask = format!(
        "its log, or its grastate.dat as --node {argument}=FILE. If the node is permanently gone or is an \
         arbitrator, use --without {argument}"
    );
    Refusal::new(doubt, ask)
}

/// Returns a refusal if the inputs cover fewer nodes than the cluster has, or if nothing shows how many it has.
fn cluster_size_refusal(evidence: &BootstrapEvidence) -> Option<Refusal> {
    let covered_count = evidence.nodes.len() + evidence.exempt_members.len();
    let named_count = evidence.members.len() + evidence.exempt_members.len();
    match evidence.cluster_size {
        Some(size) if covered_count < size => Some(Refusal::new(
            format!("the cluster has {size} nodes, but the input covers only {covered_count}"),
            "the state files or logs of the other nodes. For an arbitrator, use --without NAME",
        )),
        None if named_count < 2 => Some(Refusal::new(
            "the cluster size is not proven".to_owned(),
            "--size N with the number of nodes, or error logs that go back to when the cluster was running",
        )),
        _ => None,
    }
}

/// Returns the refusals that concern one node: contradictory evidence, a server that may still be running, or an
/// unknown position. `is_likely_best` adds that the node was the last member.
fn node_refusals(node: &BootstrapCandidate, is_likely_best: bool) -> Vec<Refusal> {
    let name = &node.name;
    let shell = Shell { name: name.clone(), host: node.host(), ..Shell::default() };

    let mut refusals = Vec::new();
    if let Some(contradiction) = &node.contradiction {
        refusals.push(Refusal::new(
            format!("the files of {name} were captured at different times: {contradiction}"),
            "fresh copies of the files",
        ));
    }

    let has_data = node.position.as_ref().is_none_or(|position| position.uuid != NIL_STATE_UUID);
    let may_be_running = node.stopped.is_none() && has_data;
    if may_be_running {
        refusals.push(running_server_refusal(&shell));
    }

    let doubt = match &node.position {
        Some(_) if !may_be_running => return refusals,
        Some(position) => format!("the position of {name} may have changed since it was recorded ({})", position.proof),
        None if node.has_lost_state_file => {
            format!("the position of {name} must be recovered, because its grastate.dat is missing, as after a restore")
        }
        None if is_likely_best => format!(
            "the position of {name} is unknown. It was the last member of the primary component, so it is probably \
             the node to bootstrap, but a crash can lose the latest transactions"
        ),
        None => format!("the position of {name} is unknown"),
    };
    refusals.push(position_recovery_refusal(&shell, doubt));
    refusals
}

/// Returns the refusal that asks for proof that the server of a node has stopped.
fn running_server_refusal(shell: &Shell) -> Refusal {
    let name = &shell.name;
    let ask = format!(
        "proof that it has stopped. Run this command on {name}. If the server is down, recover its position \
         with the next command, whose output is that proof"
    );
    let run = match shell.commands(Operation::IsActive).pop() {
        Some(command) => command.to_string(),
        None => shell.commands(Operation::ServiceStatus).concat(),
    };
    Refusal::with_command(format!("the server on {name} may still be running"), ask, run)
}

/// Returns the refusal that asks for the recovered position of a node, because of `doubt`.
fn position_recovery_refusal(shell: &Shell, doubt: String) -> Refusal {
    let name = &shell.name;
    let file = shell.file_name(RECOVERY_FILE_SUFFIX);
    let ask = format!(
        "the file that this command writes. Run it on {name} with the server stopped, and pass --node {}={file}",
        node_argument(name)
    );

    let operations = [Operation::OpenVolume, Operation::RecoverPositionToFile, Operation::CloseVolume];
    let run = operations.map(|operation| shell.commands_to_file(operation, RECOVERY_FILE_SUFFIX)).concat().join("; ");
    Refusal::with_command(doubt, ask, run)
}

/// Returns whether `node` was the last member of its primary component, and no other node is known to have got further.
fn is_likely_most_advanced(node: &BootstrapCandidate, evidence: &BootstrapEvidence) -> bool {
    let highest = |node: &BootstrapCandidate| node.position.as_ref().map(|position| position.seqno).max(node.at_least);
    evidence.last_members.contains(&node.name)
        && evidence.sides.is_empty()
        && evidence.nodes.iter().all(|other| highest(other) <= highest(node))
}

/// Returns a refusal if `node` has no data now but once reached a higher seqno than `best` has.
fn lost_data_refusal(node: &BootstrapCandidate, best: &BootstrapCandidate) -> Option<Refusal> {
    let (name, reached, best_seqno) = (&node.name, node.at_least?, best.position.as_ref()?.seqno);
    (node.position.as_ref()?.uuid == NIL_STATE_UUID && reached > best_seqno).then(|| {
        Refusal::new(
            format!(
                "{name} has lost its position but had reached seqno {reached}, and {} is only at {best_seqno}",
                best.name
            ),
            format!(
                "the data directory of {name}, or a backup of it. If those writes are permanently lost, use \
                 --without {}",
                node_argument(name)
            ),
        )
    })
}

/// Returns whether `node` is known to have nothing that `best` lacks, even though its exact position is unknown.
fn is_provably_not_ahead(node: &BootstrapCandidate, best: Option<&BootstrapCandidate>) -> bool {
    let Some(position) = best.and_then(|best| best.position.as_ref()) else { return false };
    let at_most = node.at_most.filter(|_| node.position.is_none() && node.stopped.is_some());
    node.history.as_ref() == Some(&position.uuid) && at_most.is_some_and(|max_seqno| max_seqno <= position.seqno)
}

/// Returns the node with the highest seqno. Ties go to a node with a valid state file, then to the one with
/// `safe_to_bootstrap: 1`, then to the first name.
///
/// Returns `None` if no node has a known position with data, if the history UUIDs differ, or if the `safe_to_bootstrap`
/// flags do not fit the positions. The reason is added to `refusals`, unless it is an unknown position, which
/// [`node_refusals`] reports.
fn most_advanced_node<'a>(
    evidence: &'a BootstrapEvidence,
    refusals: &mut Vec<Refusal>,
) -> Option<&'a BootstrapCandidate> {
    let with_data: Vec<NodeWithData<'a>> = evidence
        .nodes
        .iter()
        .filter_map(|node| Some((node, node.position.as_ref()?)))
        .filter(|(_, position)| position.uuid != NIL_STATE_UUID)
        .collect();
    let are_all_positions_known = evidence.nodes.iter().all(|node| node.position.is_some());

    let Some(highest) = with_data.iter().map(|(_, position)| position.seqno).max() else {
        if are_all_positions_known && !evidence.nodes.is_empty() {
            refusals.push(Refusal::new("no node has any data".to_owned(), "a backup, or the correct data directories"));
        }
        return None;
    };

    if let Some(refusal) = different_history_refusal(&with_data) {
        refusals.push(refusal);
        return None;
    }

    // The `safe_to_bootstrap` flag is only a substitute for logs. If every node has a log, the positions decide.
    let all_have_logs = evidence.nodes.iter().all(|node| node.has_log);
    if !all_have_logs && let Some(refusal) = contradicting_flag_refusal(&with_data, highest) {
        refusals.push(refusal);
        return None;
    }
    if !all_have_logs && let Some(refusal) = missing_flag_refusal(&with_data) {
        // A node with an unknown position may have been the last to leave. It gets its own refusal.
        if are_all_positions_known {
            refusals.push(refusal);
        }
        return None;
    }

    let at_highest = with_data.iter().filter(|(_, position)| position.seqno == highest);
    at_highest.map(|(node, _)| *node).max_by_key(|&node| rank_among_equals(node))
}

/// A node and its position, whose state UUID is not the all-zero one.
type NodeWithData<'a> = (&'a BootstrapCandidate, &'a ProvenPosition);

/// Returns a refusal if a node has another state UUID than the first one.
fn different_history_refusal(with_data: &[NodeWithData<'_>]) -> Option<Refusal> {
    let (first, first_position) = with_data.first()?;
    let (other, other_position) = with_data.iter().find(|(_, position)| position.uuid != first_position.uuid)?;

    let doubt = format!(
        "{} has a different history ({}) from {} ({})",
        other.name, other_position.uuid, first.name, first_position.uuid
    );
    Some(Refusal::new(doubt, format!("a decision on which of the two clusters to keep. {NAME_KEPT_NODE}")))
}

/// Returns a refusal if several nodes have `safe_to_bootstrap: 1`, or if one that is behind the seqno `highest` has.
fn contradicting_flag_refusal(with_data: &[NodeWithData<'_>], highest: i64) -> Option<Refusal> {
    let marked = Vec::from_iter(with_data.iter().filter(|(node, _)| node.marked_safe == Some(true)));
    let is_marked_node_behind = marked.iter().any(|(_, position)| position.seqno < highest);
    if marked.len() <= 1 && !is_marked_node_behind {
        return None;
    }

    let names: Vec<&str> = marked.iter().map(|(node, _)| node.name.as_str()).collect();
    Some(Refusal::new(
        format!("safe_to_bootstrap is 1 on {}, which contradicts the positions", names.join(", ")),
        "fresh copies of the state files of all nodes. Also find out who changed the flag",
    ))
}

/// Returns a refusal if all nodes with data have shut down cleanly and have `safe_to_bootstrap: 0`.
///
/// The last node to shut down cleanly gets `safe_to_bootstrap: 1`, unless the last nodes left simultaneously. If no
/// node has the flag, a state file may be stale or another node may have been last. Only the logs of all nodes rule
/// that out.
fn missing_flag_refusal(with_data: &[NodeWithData<'_>]) -> Option<Refusal> {
    let are_all_unmarked = with_data.iter().all(|(node, position)| position.clean && node.marked_safe == Some(false));
    if !are_all_unmarked {
        return None;
    }

    Some(Refusal::new(
        "all nodes shut down cleanly, but none is marked as the last one to leave".to_owned(),
        "fresh copies of the state files, including those of any other nodes, or the logs of all nodes",
    ))
}

/// Returns the key that orders nodes with the same seqno. The one with the greatest key is bootstrapped.
fn rank_among_equals(node: &BootstrapCandidate) -> (bool, bool, bool, Reverse<&str>) {
    let is_marked_safe = node.marked_safe == Some(true);
    // The flag is unknown if there is no state file.
    let has_state_file = node.marked_safe.is_some();
    (!node.has_nil_state_uuid, is_marked_safe, has_state_file, Reverse(node.name.as_str()))
}

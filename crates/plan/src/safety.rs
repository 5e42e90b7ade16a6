//! Checks a plan against the cluster model before it is printed, so that a wrong diagnosis or a mistake in the planner
//! cannot cost data.
//!
//! The check plays the steps and their branches through. It reads only what the model says about each node, the gaps in
//! the evidence and the operator's choices, and it knows nothing about rules or faults. It enforces seven rules:
//!
//! 1. Every start can end in an SST, so a node that may have writes that the cluster lacks starts only after its data
//!    has been moved aside, or copied, verified and deleted. This includes an excluded pod that scaling creates. A repair can
//!    reconnect such a node too, so it is stopped first, and so is a node that could restore an older view with it.
//! 2. The members of the main primary component keep their data and their quorum, unless the operator has chosen with `--keep`. A
//!    presumed member may be stopped after a check that it is not Primary. A plan has one source of the right data.
//! 3. Where two sets of data compete, nothing is started or replaced until a person has chosen one.
//! 4. A step that changes something needs current evidence from one cluster.
//! 5. A node whose command or option files make every start a bootstrap starts only after that setting is removed.
//! 6. What the evidence does not show is not harmless. Every start has a guard from [`start_guards`], and other steps need
//!    the safeguards that [`safeguards`] describes.
//! 7. A node is cleared only if evidence is from it. The log of one node stops no other, except in a manual bootstrap.

mod safeguards;
mod start_guards;

use galera_rca_rules::schema::Risk;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use self::safeguards::{Doubts, SimulatedArbitrator, can_reconnect};
pub(crate) use self::safeguards::{must_stop_arbitrator, with_safeguards};
use self::start_guards::DataState;
pub(crate) use self::start_guards::with_start_guards;
use super::shell::Shell;
use super::state::{ClusterState, Condition, EvidenceGap, KeepBasis, Node};
use super::{Action, NodeRole, Plan, Precondition, Question, Step};

/// The first step of a plan that is not safe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The index of the step. The unsafe part may be in one of its branches.
    pub index: usize,
    /// A sentence that says what is missing for the step to be safe.
    pub missing: String,
}

/// Checks that no step of a plan can lose data.
///
/// # Errors
/// Returns the first step that breaks one of the rules.
pub fn check(state: &ClusterState, steps: &[Step]) -> Result<(), Violation> {
    // The operator has made sure that they are stopped.
    let excluded =
        |id: &NodeId| Node { id: id.clone(), condition: Condition::Down, is_observed: true, ..Node::default() };
    let excluded_pods = Vec::from_iter(state.excluded_pods().map(excluded));
    let mut cluster = Simulation::new(state, &excluded_pods);
    for (index, step) in steps.iter().enumerate() {
        cluster.play(step).map_err(|missing| Violation { index, missing })?;
    }
    Ok(())
}

/// Checks the manual bootstrap of a plan, after the steps that precede the first offer of it.
///
/// # Errors
/// Returns the first step of that sequence that breaks one of the rules, or the end of the plan if no step offers it.
pub fn check_continuation(state: &ClusterState, plan: &Plan) -> Result<(), Violation> {
    match plan.steps.iter().position(|step| step.offers_continuation) {
        _ if plan.continuation.is_empty() => Ok(()),
        Some(offer) => {
            // These steps read the position of every node, so an old log that the plan ignores is no worse than none.
            let is_ignored = |id: &NodeId| {
                state.nodes.iter().any(|node| node.id == *id && node.host.is_none() && node.unique.is_none())
            };
            let mut gaps = state.gaps.clone();
            gaps.retain(|gap| !matches!(gap, EvidenceGap::StaleLog { node } if is_ignored(node)));
            check(
                &ClusterState { gaps, only_log: None, ..state.clone() },
                &[&plan.steps[..offer], &plan.continuation].concat(),
            )
        }
        None => {
            Err(Violation { index: plan.steps.len(), missing: "No step leads to the manual bootstrap.".to_owned() })
        }
    }
}

/// One node, as it is after the steps so far.
#[derive(Clone)]
struct SimulatedNode<'a> {
    node: &'a Node,
    condition: Condition,
    /// Its data directory may contain writes that the source of the right data lacks.
    has_unique_writes: bool,
    /// Its data is the one to keep.
    is_kept: bool,
    /// The operator has given it up.
    is_excluded: bool,
    /// It is in the main primary component according to the evidence, and no step has checked that it is not.
    is_in_main_component: bool,
    /// A step has shown its position, or that it is not ahead of the running nodes.
    is_compared: bool,
    /// A step has stopped it, so no supervisor starts it again.
    is_held: bool,
    copy: DataCopy,
    data: DataState,
    /// Its next start forms a new cluster.
    has_bootstrap_setting: bool,
    doubts: Doubts,
}

/// What the steps so far have done to keep the data of a node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DataCopy {
    None,
    Unverified,
    Verified,
}

impl<'a> SimulatedNode<'a> {
    fn new(node: &'a Node, state: &ClusterState) -> Self {
        let shell = Shell::for_node(&node.id, state);
        let has_flag = shell.may_have_bootstrap_flag() && shell.host.platform.has_bootstrap_flag == Some(true);
        Self {
            node,
            condition: node.condition,
            has_unique_writes: true,
            is_kept: state.kept_node().is_some_and(|kept| kept.id == node.id),
            is_excluded: state.choices.without.contains(&node.id),
            is_in_main_component: node.condition.is_member() && !node.is_contested(),
            is_compared: false,
            is_held: false,
            copy: DataCopy::None,
            data: DataState::AsObserved,
            has_bootstrap_setting: has_flag || node.has_bootstrap_container || !shell.bootstrap_settings().is_empty(),
            doubts: Doubts::about(node),
        }
    }

    /// Checks that a step on this node neither loses its data nor lets that data form a cluster by mistake.
    fn check_data_is_safe(&self, step: &Step) -> Result<(), String> {
        let id = &self.node.id;
        let action = step.action;

        let may_replace_data = starts_server(action) || (action == Action::Fix && step.risk == Risk::DataLoss);
        if self.has_unique_writes && (may_replace_data || creates_primary(action)) {
            return Err(format!("{id} may have writes that the cluster lacks, and its data has not been saved."));
        }

        let deletes_data = step.precondition == Precondition::DataExpendable;
        if deletes_data && self.has_unique_writes && self.copy != DataCopy::Verified {
            return Err(format!("{id} may have writes that the cluster lacks, and there is no verified copy of them."));
        }

        if starts_server(action) && self.has_bootstrap_setting && !step.removes_bootstrap_setting {
            return Err(format!("A start of {id} would form a new cluster, because it has a bootstrap setting."));
        }

        if action == Action::MoveDataAside && (self.is_kept || self.condition != Condition::Down) {
            return Err(format!("The data of {id} cannot be moved aside, because it is in use."));
        }
        Ok(())
    }

    /// Returns whether this node is known not to be ahead of `chosen`, which `pc.bootstrap` makes primary.
    fn is_behind(&self, chosen: &Node) -> bool {
        match self.condition {
            Condition::Down => self.is_compared || self.node.has_stopped_behind(chosen),
            Condition::NonPrimary => self.node.seqno().is_some_and(|seqno| Some(seqno) <= chosen.seqno()),
            _ => false,
        }
    }

    /// Records the effect of a step on this node alone. `is_certain` means that no branch skips the step.
    fn apply(&mut self, step: &Step, is_certain: bool) {
        let shows_position = match step.question {
            Some(Question::IsNotAheadOf(_) | Question::HasPosition) => true,
            Some(Question::HasNotRunAlone) => self.node.was_dropped(),
            _ => false,
        };
        self.is_compared |= shows_position && is_certain && self.condition == Condition::Down;

        match step.action {
            Action::CopyData if is_certain && self.condition == Condition::Down => self.copy = DataCopy::Unverified,
            Action::VerifyCopy if is_certain && self.copy != DataCopy::None => self.copy = DataCopy::Verified,
            Action::Inspect
                if step.question == Some(Question::IsNotPrimary)
                    && is_certain
                    && self.condition == Condition::PresumedMember =>
            {
                self.is_in_main_component = false;
            }
            Action::Stop => (self.condition, self.is_held) = (Condition::Down, true),
            Action::MoveDataAside => (self.has_unique_writes, self.data) = (false, DataState::Cleared),
            Action::Start if step.postcondition.is_none() => self.condition = Condition::Joining,
            Action::Start | Action::Restart | Action::Bootstrap | Action::ForcePrimary | Action::Wait => {
                (self.condition, self.data) = (Condition::Member, DataState::Joined);
            }
            _ => {}
        }
    }
}

#[derive(Clone)]
struct Simulation<'a> {
    state: &'a ClusterState,
    nodes: Vec<SimulatedNode<'a>>,
    arbitrators: Vec<SimulatedArbitrator<'a>>,
    has_bootstrapped: bool,
    /// Whether a repair may have let running servers reach each other again.
    has_repaired_links: bool,
    /// Whether a node that the evidence does not name may be in a primary component.
    may_have_unnamed_primary: bool,
    /// Whether the cluster may have a data node that the evidence does not name.
    may_have_unnamed_node: bool,
    /// Whether running servers may have histories that differ, because the evidence is the log of one node.
    may_have_unseen_component: bool,
    /// Whether it is settled which data is kept. A recommendation does that only after the step in which a person decides.
    is_decided: bool,
    /// The node that is proven to have all data of the cluster.
    most_advanced: Option<&'a NodeId>,
    /// How many of the next steps a branch may leave out.
    optional_steps: usize,
}

impl<'a> Simulation<'a> {
    fn new(state: &'a ClusterState, excluded_pods: &'a [Node]) -> Self {
        let kept = state.kept_node();
        let mut nodes = Vec::new();
        for node in &state.nodes {
            let has_unique_writes = match kept {
                Some(kept) if kept.id == node.id => false,
                Some(kept) if kept.unique.is_some() => !kept.runs_with(node),
                _ => node.unique.is_some(),
            };
            nodes.push(SimulatedNode { has_unique_writes, ..SimulatedNode::new(node, state) });
        }
        nodes.extend(excluded_pods.iter().map(|pod| SimulatedNode::new(pod, state)));
        let arbitrators = state.arbitrators.iter().map(SimulatedArbitrator::new).collect();
        let is_decided = kept.is_some() && state.keep_basis != KeepBasis::Recommended;
        Self {
            state,
            nodes,
            arbitrators,
            is_decided,
            has_bootstrapped: false,
            has_repaired_links: false,
            may_have_unnamed_primary: state.may_have_unnamed_peers,
            may_have_unnamed_node: state.may_have_unnamed_peers,
            may_have_unseen_component: state.only_log.is_some(),
            most_advanced: state.bootstrap.as_ref(),
            optional_steps: 0,
        }
    }

    /// Checks a step and its branches, and then records its effect.
    fn play(&mut self, step: &Step) -> Result<(), String> {
        if step.action.is_change()
            && let Some(gap) = self.state.gaps.first()
        {
            return Err(describe_gap(gap));
        }
        self.check_indirect_joins(step)?;
        if let Some(safeguard) = self.missing_safeguard(step) {
            return Err(safeguard.describe_danger());
        }

        // A branch is taken instead of the step, or because the step has had no effect.
        for branch in &step.branches {
            let mut alternative = self.before_branch(step);
            branch.steps.iter().try_for_each(|step| alternative.play(step))?;
        }

        if step.action == Action::Bootstrap && step.nodes.is_empty() {
            self.check_bootstrap_of_highest()?;
        }
        for node in self.nodes.iter().filter(|node| step.nodes.contains(&node.node.id)) {
            self.check_step(step, node)?;
        }

        if let Some(joiner) = self.unguarded_joiner(step) {
            return Err(format!("No check keeps a start of {} from erasing its data.", joiner.node.id));
        }

        self.record(step);
        Ok(())
    }

    /// Checks that a step cannot make a node with unsaved writes join, whether or not it names that node.
    fn check_indirect_joins(&self, step: &Step) -> Result<(), String> {
        let unsaved = || self.nodes.iter().filter(|node| node.has_unique_writes);

        let may_reconnect = matches!(step.action, Action::Fix | Action::ReloadTls | Action::ForcePrimary);
        if may_reconnect
            && let Some(running) =
                unsaved().find(|node| node.condition.may_connect() && !step.banned_nodes.contains(&node.node.id))
        {
            let id = &running.node.id;
            return Err(format!(
                "{id} may have writes that the cluster lacks, and could rejoin before they are saved."
            ));
        }

        let is_unchanged = |node: &&SimulatedNode<'_>| node.condition == node.node.condition;
        let unchanged = || self.nodes.iter().filter(is_unchanged).map(|node| node.node);
        if can_reconnect(step)
            && self.members().next().is_none()
            && let Some(outdated) = unchanged().find(|node| node.is_outdated_survivor())
            && let Some(later) = unchanged().find(|node| node.may_have_restarted_since_last_view())
        {
            return Err(format!(
                "{} could restore a primary component without the later writes of {}.",
                outdated.id, later.id
            ));
        }

        // Scaling creates every pod, whichever ones the step names.
        let scales_up = step.action == Action::Start && step.role == NodeRole::Operator;
        if scales_up && let Some(pod) = unsaved().find(|node| node.is_excluded) {
            return Err(format!("Scaling up would start {}, and its data has not been saved.", pod.node.id));
        }

        // So does a play.
        if step.runs_play
            && let Some(started) = unsaved().next()
        {
            return Err(format!("The play would start {}, and its data has not been saved.", started.node.id));
        }
        Ok(())
    }

    /// Records the effect of a step that has succeeded.
    fn record(&mut self, step: &Step) {
        self.update_doubts(step);
        self.is_decided |= step.action == Action::Decide && self.state.kept_node().is_some();

        if step.action == Action::Bootstrap && step.nodes.is_empty() {
            self.has_bootstrapped = true;
            self.nodes.iter_mut().for_each(|node| node.has_unique_writes |= !node.is_compared);
        }
        for index in 0..self.nodes.len() {
            if step.nodes.contains(&self.nodes[index].node.id) {
                self.apply(step, index);
            }
        }

        let skips = step.branches.iter().map(|branch| branch.skips).max().unwrap_or_default();
        self.optional_steps = self.optional_steps.saturating_sub(1).max(skips);
    }

    /// Checks the bootstrap of whichever node has shown the highest seqno.
    fn check_bootstrap_of_highest(&self) -> Result<(), String> {
        let is_ready = |node: &SimulatedNode<'_>| {
            node.condition == Condition::Down
                && !node.node.is_contested()
                && !(node.is_compared && node.has_unique_writes)
        };
        let state = self.state;
        let is_one_history = !(state.has_unseen_members || state.may_have_split || state.has_unexplained_last_member());
        if self.has_bootstrapped || !is_one_history || !self.nodes.iter().all(is_ready) {
            return Err("The highest seqno does not prove which node has all data.".to_owned());
        }
        Ok(())
    }

    /// Checks a step on one of its nodes.
    fn check_step(&self, step: &Step, target: &SimulatedNode<'_>) -> Result<(), String> {
        let action = step.action;
        let needs_decision = starts_server(action) || creates_primary(action) || action == Action::MoveDataAside;
        if needs_decision && let Some(contested) = self.undecided_node() {
            return Err(format!("Nobody has decided whether the data on {} is right.", contested.id));
        }

        let is_unfounded = match action {
            Action::MoveDataAside => !self.state.has_evidence_of(target.node),
            Action::Stop | Action::Restart => !self.state.may_stop(target.node),
            _ => false,
        };
        if is_unfounded {
            return Err(format!("No evidence is from {}, which may be in a healthy cluster.", target.node.id));
        }

        target.check_data_is_safe(step)?;
        self.check_service_continues(step, target)?;
        self.check_cluster_to_join(step, target)?;

        if creates_primary(action) { self.check_bootstrap(action, target) } else { Ok(()) }
    }

    /// Returns a node whose data is contested, unless it is settled which data is kept.
    fn undecided_node(&self) -> Option<&'a Node> {
        if self.is_decided {
            return None;
        }
        self.state.nodes.iter().find(|node| node.is_contested())
    }

    /// Checks that a step takes neither a member of the main primary component nor the last server out of service,
    /// unless the operator has chosen the data to keep.
    fn check_service_continues(&self, step: &Step, target: &SimulatedNode<'_>) -> Result<(), String> {
        if self.state.is_keep_chosen() {
            return Ok(());
        }

        let id = &target.node.id;
        if target.is_in_main_component && self.takes_out_of_service(step, id) {
            return Err(format!(
                "{id} is a member of the primary component, and nothing proves that its data is wrong."
            ));
        }

        let stops_server = matches!(step.action, Action::Stop | Action::Restart);
        if stops_server && self.may_end_service(step, target) {
            return Err(format!("{id} may be the last server in service, and nobody has chosen to stop it."));
        }
        Ok(())
    }

    /// Returns whether a step takes the member `id` out of service in a way that only the operator may choose.
    fn takes_out_of_service(&self, step: &Step, id: &NodeId) -> bool {
        let is_last_member = || self.members().all(|member| member.node.id == *id);
        match step.action {
            // A clean shutdown gives up the member's vote, so the others keep their quorum.
            Action::Stop if step.precondition == Precondition::PrimaryComponent => is_last_member(),
            // The last member of a running cluster has all of its data, so it can be bootstrapped again.
            Action::Stop if step.precondition == Precondition::OnlyMember => {
                self.nodes.iter().any(|other| other.node.id != *id && other.condition != Condition::Down)
            }
            Action::Stop | Action::MoveDataAside => true,
            Action::StopWrites => self.undecided_node().is_none(),
            Action::Restart => is_last_member(),
            _ => false,
        }
    }

    /// Checks that the primary component that a step requires, or that `target` joins through it, has the right data.
    fn check_cluster_to_join(&self, step: &Step, target: &SimulatedNode<'_>) -> Result<(), String> {
        let id = &target.node.id;
        let starts = starts_server(step.action);
        if starts && let Some(donor) = self.members().find(|member| member.has_unique_writes) {
            return Err(format!("{} has different data and could become the donor of {id}.", donor.node.id));
        }

        let is_cluster_unseen = !self.has_bootstrapped && self.members().next().is_none();
        if step.precondition == Precondition::PrimaryComponent
            && is_cluster_unseen
            && let Some(missing) = self.state.describe_unseen_cluster_risk()
        {
            return Err(missing);
        }

        if starts && !self.has_bootstrapped && self.may_restore_component_without_positions() {
            return Err("pc.recovery could restore the cluster from nodes that do not know their positions.".to_owned());
        }
        Ok(())
    }

    /// Checks that a new primary component is the only one, and that its data is proven or chosen.
    fn check_bootstrap(&self, action: Action, target: &SimulatedNode<'_>) -> Result<(), String> {
        let id = &target.node.id;
        let cannot_be_primary = |other: &SimulatedNode<'_>| match action {
            Action::Bootstrap => other.condition == Condition::Down,
            // A component that is primary ignores `pc.bootstrap`, and these nodes are in one component.
            _ if target.node.depends_on_crashed_peers && other.node.depends_on_crashed_peers => true,
            _ => {
                !other.condition.is_member() && !matches!(other.condition, Condition::Unknown | Condition::Unreachable)
            }
        };

        let may_have_other_side = action == Action::ForcePrimary && self.state.has_unseen_members;
        if self.has_bootstrapped || may_have_other_side || !self.nodes.iter().all(cannot_be_primary) {
            return Err(format!("A primary component on {id} might not be the only one."));
        }

        if action == Action::Bootstrap && !target.is_kept && self.most_advanced != Some(id) {
            return Err(format!("Nothing proves that {id} is the most advanced node."));
        }
        Ok(())
    }

    /// Returns whether no running node has the cluster's state, while some node would come up without its position.
    /// pc.recovery then joins them without a state transfer, although their data differs.
    fn may_restore_component_without_positions(&self) -> bool {
        let may_have_state = |node: &SimulatedNode<'_>| {
            !matches!(node.condition, Condition::Down | Condition::Joining | Condition::Detached)
        };
        let has_position =
            |node: &SimulatedNode<'_>| node.is_excluded || node.node.starts_with_position(node.condition);
        // The log of a single node does not show whether the others are running.
        self.state.nodes.len() > 1
            && self.nodes.iter().any(|node| node.node.is_waiting())
            && !self.nodes.iter().any(may_have_state)
            && !self.nodes.iter().all(has_position)
    }

    /// Records the effect of a step on one node.
    fn apply(&mut self, step: &Step, index: usize) {
        let target = self.nodes[index].node;
        if step.precondition == Precondition::OnlyMember {
            self.most_advanced = Some(&target.id);
        }
        if creates_primary(step.action) {
            self.record_new_primary(step.action, target, index);
        }

        if step.removes_bootstrap_setting {
            // The pods of a StatefulSet share their template and their option files.
            let is_shared = Shell::for_node(&target.id, self.state).host.platform.stateful_set().is_some();
            for (other_index, other) in self.nodes.iter_mut().enumerate() {
                other.has_bootstrap_setting &= other_index != index && !is_shared;
            }
        }

        let is_certain = self.optional_steps == 0;
        self.nodes[index].apply(step, is_certain);
    }

    /// Records that `action` has formed a primary component on `chosen`, the node at `index`. Any other node that is
    /// neither new nor proven to be behind it may then have writes that the cluster lacks.
    fn record_new_primary(&mut self, action: Action, chosen: &Node, index: usize) {
        self.has_bootstrapped = true;

        let is_proven = self.most_advanced == Some(&chosen.id);
        for (other_index, other) in self.nodes.iter_mut().enumerate() {
            let is_behind = if action == Action::Bootstrap { is_proven } else { other.is_behind(chosen) };
            other.has_unique_writes |= other_index != index && !is_behind && !other.node.is_new;
        }
    }

    fn members(&self) -> impl Iterator<Item = &SimulatedNode<'a>> {
        self.nodes.iter().filter(|node| node.condition.is_member())
    }
}

fn starts_server(action: Action) -> bool {
    matches!(action, Action::Start | Action::Restart)
}

fn creates_primary(action: Action) -> bool {
    matches!(action, Action::Bootstrap | Action::ForcePrimary)
}

fn describe_gap(gap: &EvidenceGap) -> String {
    match gap {
        EvidenceGap::SeveralClusters { clusters, .. } => {
            let clusters: Vec<String> = clusters.iter().map(|nodes| format_name_list(nodes)).collect();
            format!("The logs are from separate clusters: one with {}.", clusters.join(", and another with "))
        }
        EvidenceGap::StaleLog { node } => {
            format!(
                "The log of {node} is out of date, because its peers still saw the node as a member after its last \
                 log entry."
            )
        }
        EvidenceGap::OtherSideMissing { node } => {
            format!(
                "{node} may be accepting writes in a primary component of its own, and no log of it covers that time."
            )
        }
        EvidenceGap::TimeWindow => {
            "--until or --incident excludes a part of the logs, and a plan needs all of them.".to_owned()
        }
    }
}

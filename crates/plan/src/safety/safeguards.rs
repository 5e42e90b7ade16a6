//! Decides what must precede a step because the evidence does not show the present state of a member.
//!
//! A log may be missing, rotated or copied too early. Unless `collect` or a query has seen a node, it may therefore be
//! running, may be Primary, and may have writes of its own. [`with_safeguards`] inserts the steps that rule this out where
//! it matters, and [`super::check`] refuses a plan that lacks one:
//!
//! - Before a stop, a check shows that the server is not Primary, or that another one is.
//! - Before a running node can reconnect, or a bootstrap passes a node over, a check shows that it has not been in another
//!   primary component. A start has a guard of its own.
//! - Before a bootstrap or `pc.bootstrap`, checks show that no other server is Primary, and arbitrators that may be are stopped.
//! - Before nodes without quorum reconnect, an arbitrator that a bootstrap has left behind is stopped, and a check shows
//!   that no node is Primary that the only log does not name.
//! - In the plan for one log, a comparison of all running servers precedes whatever lets them reconnect, and a check that
//!   the log names all nodes precedes the choice of a new primary component.
//! - After members have loaded other TLS files, a running arbitrator gets and loads them too, before the next join.

use galera_rca_model::cluster::last_view::LastView;
use galera_rca_rules::tables::TakesEffect;
use galera_rca_text::node_id::NodeId;

use super::{SimulatedNode, Simulation};
use crate::planner::append;
use crate::state::{ClusterState, Condition, LastService, Node};
use crate::steps::Steps;
use crate::{Action, NodeRole, Precondition, Question, Step};

/// What neither the evidence nor the steps so far have settled about a data node.
#[derive(Clone, Copy)]
pub(super) struct Doubts {
    service: Service,
    /// Whether it may have been a primary component of its own, which `safe_to_bootstrap` shows.
    may_have_run_alone: bool,
    /// Whether its data may have moved since it left the cluster, which only its position shows.
    may_have_moved: bool,
}

/// What is proven about whether a server is in a primary component.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Service {
    Primary,
    Unproven,
    /// It was not, but a step since may have given the quorum back to the nodes that it is connected with.
    MayHaveRejoined,
    NotPrimary,
    Stopped,
}

impl Doubts {
    pub(super) fn about(node: &Node) -> Self {
        let service = match node.condition {
            _ if !node.is_observed => Service::Unproven,
            Condition::Member => Service::Primary,
            Condition::Down => Service::Stopped,
            Condition::Joining | Condition::NonPrimary | Condition::Detached => Service::NotPrimary,
            Condition::PresumedMember | Condition::Unreachable | Condition::Unknown => Service::Unproven,
        };
        let is_in_last_view = node.condition.is_member() && !(node.host.is_none() && node.has_left_earlier());
        let has_unknown_past = !node.has_current_evidence() && !is_in_last_view;
        // The log of a last member says that it is marked.
        let may_have_run_alone = has_unknown_past && node.last_service != LastService::LastMember;
        Self { service, may_have_run_alone, may_have_moved: has_unknown_past }
    }

    /// Returns whether the evidence or a step shows where the data of the node ends.
    pub(super) fn is_position_known(self) -> bool {
        !self.may_have_moved
    }

    fn may_be_primary(self) -> bool {
        matches!(self.service, Service::Primary | Service::Unproven | Service::MayHaveRejoined)
    }

    /// Records what a step on the node shows through its `action`, or through the answer yes to its `question`.
    fn record(&mut self, action: Action, question: Option<&Question>) {
        match (action, question) {
            (_, Some(Question::HasNotRunAlone)) => self.may_have_run_alone = false,
            (_, Some(Question::IsSynced)) => self.service = Service::Primary,
            // A running server has the seqno -1 in its file.
            (Action::Stop, _)
            | (_, Some(Question::IsStopped | Question::IsAtSavedSeqno { may_be_reset: false, .. })) => {
                self.service = Service::Stopped;
            }
            (_, Some(Question::IsNotPrimary | Question::IsNonPrimary { .. })) if self.service != Service::Stopped => {
                self.service = Service::NotPrimary;
            }
            (Action::Start, _) => self.service = Service::MayHaveRejoined,
            _ => {}
        }
    }
}

/// A member without data, as it is after the steps so far.
#[derive(Clone)]
pub(super) struct SimulatedArbitrator<'a> {
    node: &'a Node,
    condition: Condition,
    /// Whether a repair has been made on it, or `collect` has read its files.
    has_checked_files: bool,
    /// Whether members have loaded TLS files since it started.
    has_old_files: bool,
}

impl<'a> SimulatedArbitrator<'a> {
    pub(super) fn new(node: &'a Node) -> Self {
        Self { node, condition: node.condition, has_checked_files: node.is_collected, has_old_files: false }
    }

    /// Records the effect of a step on the arbitrator and its TLS files.
    fn record(&mut self, step: &Step) {
        let is_target = step.nodes.contains(&self.node.id);
        match step.action {
            Action::ReloadTls => self.has_old_files |= !self.node.is_collected,
            _ if !is_target => {}
            Action::Fix => self.has_checked_files = true,
            Action::Stop => {
                self.condition = Condition::Down;
                self.has_old_files = false;
            }
            Action::Restart => self.has_old_files &= !self.has_checked_files,
            Action::Start if self.condition == Condition::Down => {
                self.condition = Condition::Unknown;
                self.has_old_files = false;
            }
            _ => {}
        }
    }
}

/// A step that must precede another one.
#[derive(Clone, Copy)]
pub(super) enum Safeguard<'a> {
    CheckPrimary(&'a Node),
    CheckNotPrimary(&'a Node),
    CheckUnnamedPeers,
    CheckComponents,
    CheckListOfNodes,
    CheckStopped(&'a Node),
    CheckNotRunAlone(&'a Node),
    /// The number is the seqno that its shutdown has saved.
    CheckSavedSeqno(&'a Node, i64),
    /// The number is the seqno at which the node left.
    CheckNotAhead(&'a Node, i64),
    /// No check can show that the cluster has the data of the node, so the plan must ask for its evidence.
    UnknownData(&'a Node),
    StopArbitrator(&'a Node),
    RenewArbitratorFiles(&'a Node),
    RestartArbitrator(&'a Node),
}

impl Safeguard<'_> {
    /// Returns a sentence that says why a plan must not continue without the safeguard.
    pub(super) fn describe_danger(self) -> String {
        match self {
            Self::CheckPrimary(node) => format!("Nothing proves that {} is still Primary.", node.id),
            Self::CheckNotPrimary(node) | Self::CheckStopped(node) => format!("{} may be Primary.", node.id),
            Self::CheckUnnamedPeers => "A node that the log does not name may be Primary.".to_owned(),
            Self::CheckComponents => "One log does not show whether the running servers have one history.".to_owned(),
            Self::CheckListOfNodes => "A node that the log does not name may have the newest data.".to_owned(),
            Self::CheckNotRunAlone(node)
            | Self::CheckSavedSeqno(node, _)
            | Self::CheckNotAhead(node, _)
            | Self::UnknownData(node) => {
                format!(
                    "No evidence shows whether {} has been in another primary component, and has writes of its own.",
                    node.id
                )
            }
            Self::StopArbitrator(node) => format!("The arbitrator {} may still be in a primary component.", node.id),
            Self::RenewArbitratorFiles(node) | Self::RestartArbitrator(node) => {
                format!(
                    "The arbitrator {} may refuse the new TLS files, and the quorum may depend on its vote.",
                    node.id
                )
            }
        }
    }

    fn to_step(self, steps: Steps<'_>) -> Option<Step> {
        Some(match self {
            Self::CheckPrimary(node) => steps.check_still_primary(node),
            Self::CheckNotPrimary(node) => steps.check_not_primary(node),
            Self::CheckUnnamedPeers => steps.check_unnamed_peers(),
            Self::CheckComponents => steps.check_components(),
            Self::CheckListOfNodes => steps.check_list_of_nodes(),
            Self::CheckStopped(node) => steps.check_stopped(node, NodeRole::Joiner),
            Self::CheckNotRunAlone(node) => steps.check_never_bootstrapped(node),
            Self::CheckSavedSeqno(node, seqno) => {
                steps.check_unmoved(node, Question::IsAtSavedSeqno { seqno, may_be_reset: false })
            }
            Self::CheckNotAhead(node, seqno) => steps.check_not_ahead(node, seqno, "its departure from the cluster"),
            Self::UnknownData(_) => return None,
            Self::StopArbitrator(node) => steps.stop_arbitrator(node),
            Self::RenewArbitratorFiles(node) => Steps::renew_arbitrator_files(node),
            Self::RestartArbitrator(node) => steps.reload_arbitrator(node),
        })
    }
}

/// Returns `planned` with the safeguards that each of its steps needs, also in branches. It follows the steps `earlier`.
pub(crate) fn with_safeguards(state: &ClusterState, earlier: &[Step], planned: Vec<Step>) -> Vec<Step> {
    let mut cluster = Simulation::new(state, &[]);
    earlier.iter().for_each(|step| cluster.record(step));
    cluster.insert_safeguards(planned)
}

impl<'a> Simulation<'a> {
    fn insert_safeguards(&mut self, planned: Vec<Step>) -> Vec<Step> {
        let mut result: Vec<Step> = Vec::new();
        for mut step in planned {
            // A step that a branch may skip proves nothing, and neither would a safeguard before it.
            while self.optional_steps == 0
                && let Some(missing) = self.missing_safeguard(&step)
                && let Some(safeguard) = missing.to_step(Steps::new(self.state))
            {
                self.record(&safeguard);

                // The checks for several stops in a row come before the first one.
                let is_same_stop = |earlier: &&Step| {
                    earlier.action == Action::Stop && (step.action, step.stage) == (earlier.action, earlier.stage)
                };
                let stops = result.split_off(result.len() - result.iter().rev().take_while(is_same_stop).count());
                append(&mut result, Step { stage: step.stage, ..safeguard });
                result.extend(stops);
            }

            for index in 0..step.branches.len() {
                let own_steps = std::mem::take(&mut step.branches[index].steps);
                let own_steps = self.before_branch(&step).insert_safeguards(own_steps);
                step.branches[index].steps = Step::for_branch(own_steps);
            }

            self.record(&step);
            result.push(step);
        }
        result
    }

    /// Returns the cluster at the beginning of a branch of `step`. While that step was tried, the quorum may have returned.
    pub(super) fn before_branch(&self, step: &Step) -> Self {
        let mut cluster = self.clone();
        cluster.allow_for_reconnections(step);
        // Even if `step` itself may be skipped, whoever takes its branch does all steps of that.
        cluster.optional_steps = 0;
        cluster
    }

    /// Returns the first safeguard that `step` needs and no earlier step provides.
    pub(super) fn missing_safeguard(&self, step: &Step) -> Option<Safeguard<'a>> {
        let is_target = |node: &SimulatedNode<'_>| step.nodes.contains(&node.node.id);
        let stops_servers = matches!(step.action, Action::Stop | Action::Restart);
        let stopped = self.nodes.iter().filter(|node| stops_servers && is_target(node));
        let before_stops = stopped.filter_map(|node| self.safeguard_for_stop(step, node));

        let outsiders = self.nodes.iter().filter(|node| !node.condition.is_member() && !node.is_kept);
        let joiners = outsiders.clone().filter(|node| self.lets_join(step, node));
        let marked = joiners.clone().filter(|node| node.doubts.may_have_run_alone);
        let before_joins = marked.map(|node| Safeguard::CheckNotRunAlone(node.node));
        let before_starts = joiners.filter_map(|node| self.safeguard_for_position(step, node));

        // A wait also ends if its node is a primary component of its own, which the next node could then join. After
        // a repair of the links, Primary is the expected state and proves nothing.
        let is_wait_for_first = step.action == Action::Wait
            && !self.has_repaired_links
            && self.members().next().is_some()
            && outsiders.clone().any(|node| !is_target(node));
        let may_stay_apart = |node: &SimulatedNode<'_>| {
            !is_target(node) || (is_wait_for_first && node.condition == Condition::NonPrimary)
        };
        let rivals = outsiders.filter(|node| may_stay_apart(node) && self.may_be_second_primary(step, node));
        let for_rivals = rivals.map(|node| Safeguard::CheckNotPrimary(node.node));

        let for_arbitrators = self.arbitrators.iter().filter_map(|node| self.safeguard_for_arbitrator(step, node));
        // No check is worth making before a step that must be refused anyway.
        let refusal = before_starts.clone().find(|safeguard| matches!(safeguard, Safeguard::UnknownData(_)));
        refusal.or_else(|| {
            before_stops
                .chain(before_starts)
                .chain(before_joins)
                .chain(for_rivals)
                .chain(self.safeguard_for_unnamed_peers(step))
                .chain(self.safeguard_for_only_log(step))
                .chain(for_arbitrators)
                .next()
        })
    }

    /// Returns the check before a step that can connect a server without quorum to nodes about which nothing is known.
    fn safeguard_for_unnamed_peers(&self, step: &Step) -> Option<Safeguard<'a>> {
        let connects =
            can_reconnect(step) || matches!(step.action, Action::Start | Action::Wait | Action::ForcePrimary);
        let has_no_quorum = |node: &SimulatedNode<'_>| {
            node.condition == Condition::NonPrimary
                || (node.condition == Condition::Joining && node.node.awaits_primary)
        };
        (self.may_have_unnamed_primary && connects && self.nodes.iter().any(has_no_quorum))
            .then_some(Safeguard::CheckUnnamedPeers)
    }

    /// Returns the check before a step whose safety depends on what the other nodes have done out of sight of the only log.
    fn safeguard_for_only_log(&self, step: &Step) -> Option<Safeguard<'a>> {
        let is_chosen_without_log =
            step.action == Action::ForcePrimary || (forms_primary_component(step) && step.nodes.is_empty());
        if is_chosen_without_log && self.may_have_unnamed_node {
            return Some(Safeguard::CheckListOfNodes);
        }

        let targets = Vec::from_iter(self.nodes.iter().filter(|node| step.nodes.contains(&node.node.id)));
        let is_on_stopped_nodes = !targets.is_empty() && targets.iter().all(|node| node.condition == Condition::Down);
        let is_partitioned = self.nodes.iter().any(|node| node.node.has_lost_quorum);
        let is_on_arbitrator = self.arbitrators.iter().any(|arbitrator| step.nodes.contains(&arbitrator.node.id));
        let joins_components = match step.action {
            // A server that waits in its start may be connected to others without quorum.
            Action::Wait => {
                targets.iter().any(|node| node.condition == Condition::NonPrimary || node.node.awaits_primary)
            }
            Action::Start => is_on_arbitrator || step.precondition == Precondition::NoPrimaryComponent,
            _ => step.restores_link || (can_reconnect(step) && is_partitioned && !is_on_stopped_nodes),
        };
        (joins_components && self.may_have_unseen_component && !self.has_bootstrapped)
            .then_some(Safeguard::CheckComponents)
    }

    /// Returns whether stopping `target` may leave no server in service.
    pub(super) fn may_end_service(&self, step: &Step, target: &SimulatedNode<'_>) -> bool {
        let mut others = self.nodes.iter().filter(|other| !step.nodes.contains(&other.node.id));
        let is_unmarked = self.is_known_not_to_be_alone(target);
        let is_kept_alive = |other: &SimulatedNode<'_>| {
            other.doubts.service == Service::Primary || (is_unmarked && other.condition == Condition::Member)
        };
        let is_intended = step.precondition == Precondition::OnlyMember;
        target.doubts.may_be_primary() && !is_intended && !self.has_bootstrapped && !others.any(is_kept_alive)
    }

    /// Returns whether a check of `safe_to_bootstrap` has shown that a node is no primary component of its own.
    fn is_known_not_to_be_alone(&self, node: &SimulatedNode<'_>) -> bool {
        node.doubts.may_have_moved && !node.doubts.may_have_run_alone && self.is_flag_conclusive(node)
    }

    fn safeguard_for_stop(&self, step: &Step, target: &SimulatedNode<'a>) -> Option<Safeguard<'a>> {
        // A node without a log may be the majority of the cluster, whatever else is in service.
        if target.node.host.is_none() && target.doubts.service == Service::Unproven && !target.condition.is_member() {
            return Some(Safeguard::CheckNotPrimary(target.node));
        }
        if !self.may_end_service(step, target) {
            return None;
        }

        let mut members =
            self.members().filter(|other| !step.nodes.contains(&other.node.id) && !other.has_unique_writes);
        // An operator who keeps the data of a member expects that member to stay in service.
        if target.condition.is_member() {
            return members.next().map(|member| Safeguard::CheckPrimary(member.node));
        }

        Some(Safeguard::CheckNotPrimary(target.node))
    }

    /// Returns whether the data of `node` must be known before `step`, which can make it join a primary component.
    fn lets_join(&self, step: &Step, node: &SimulatedNode<'_>) -> bool {
        let is_target = step.nodes.contains(&node.node.id);
        let is_running = |node: &SimulatedNode<'_>| node.condition.may_connect();
        match step.action {
            _ if node.has_unique_writes => false,
            // A person chooses among the members of the last view, of which one may rightly be marked.
            _ if forms_primary_component(step) && step.nodes.is_empty() => node.node.has_left_earlier(),
            // The data of the others is saved if a bootstrap from the kept node may lack some of it.
            _ if forms_primary_component(step) => !is_target && self.state.kept_node().is_none(),
            Action::Start | Action::Restart if is_target => false,
            // It may be the primary component that the others are meant to join.
            _ if node.condition == Condition::Unknown && !node.node.has_left_earlier() => false,
            Action::Start => is_running(node) && step.precondition == Precondition::NoPrimaryComponent,
            _ => {
                can_reconnect(step)
                    && !self.has_only_detached_targets(step)
                    && is_running(node)
                    && self.nodes.iter().any(|other| other.node.id != node.node.id && is_running(other))
            }
        }
    }

    /// Returns whether `node` may be a primary component that `step` would duplicate, or that a node would join after it.
    fn may_be_second_primary(&self, step: &Step, node: &SimulatedNode<'_>) -> bool {
        if forms_primary_component(step) {
            return node.doubts.may_be_primary();
        }

        let is_waiting =
            |other: &SimulatedNode<'_>| matches!(other.condition, Condition::NonPrimary | Condition::Joining);
        let joins = match step.action {
            Action::Start | Action::Restart | Action::Wait => self.has_outside_target(step),
            // Any repair may remove what has kept this node apart from the members.
            Action::Fix if node.condition == Condition::Unknown => self.members().next().is_some(),
            _ => can_reconnect(step) && self.nodes.iter().any(is_waiting),
        };

        // A member of the last view may be the primary component that the others are meant to join.
        let has_left = node.node.departure_seqno.is_some() || node.node.has_left_earlier();
        joins && has_left && node.doubts.service == Service::Unproven && !self.is_known_not_to_be_alone(node)
    }

    /// Returns whether a step is done only on servers that run outside the cluster, and connect to no peer before a restart.
    fn has_only_detached_targets(&self, step: &Step) -> bool {
        let is_detached =
            |id: &NodeId| self.nodes.iter().any(|node| node.node.id == *id && node.condition == Condition::Detached);
        !step.nodes.is_empty() && step.nodes.iter().all(is_detached)
    }

    /// Returns whether a step is done on a data node that is not a member.
    fn has_outside_target(&self, step: &Step) -> bool {
        self.nodes.iter().any(|node| step.nodes.contains(&node.node.id) && !node.condition.is_member())
    }

    /// Returns whether `safe_to_bootstrap` would show any primary component that `node` has formed unseen. The flag is set
    /// only in a view of one member, so no other member may have been able to join it unseen.
    fn is_flag_conclusive(&self, node: &SimulatedNode<'_>) -> bool {
        let (state, Node { id, host, last_service, .. }) = (self.state, node.node);
        let is_partner = |other: &Node| {
            let is_unwatched =
                !other.has_current_evidence() && !other.condition.is_member() && other.condition != Condition::Unknown;
            other.id != *id && (is_unwatched || (host.is_none() && other.unique.is_some()))
        };
        let has_member = state.nodes.iter().any(|other| other.condition.is_member());
        let is_seen = |arbitrator: &Node| {
            arbitrator.condition == Condition::NonPrimary || (has_member && arbitrator.condition.is_member())
        };
        *last_service != LastService::LastMember
            && state.choices.without.is_empty()
            && !state.nodes.iter().any(is_partner)
            && state.arbitrators.iter().all(is_seen)
    }

    /// Returns the check of the position of a node that `step` lets join, if `safe_to_bootstrap` is not enough.
    fn safeguard_for_position(&self, step: &Step, node: &SimulatedNode<'a>) -> Option<Safeguard<'a>> {
        if !node.doubts.may_have_moved {
            return None;
        }

        let passes_over = forms_primary_component(step);
        let departure = node.node.departure_seqno.filter(|_| self.state.state_uuid.is_some());
        if node.node.host.is_none() {
            // Only the logs of its peers can relate its data to that of the primary component.
            let may_be_on_other_side = self.state.nodes.iter().any(|other| other.unique.is_some());
            let is_unrelated = passes_over && departure.is_none() && node.node.last_view == LastView::LeftEarlier;
            if may_be_on_other_side || is_unrelated {
                return Some(Safeguard::UnknownData(node.node));
            }
        }

        if self.is_flag_conclusive(node) {
            return None;
        }
        match (node.node.seqno_after_shutdown(), departure, node.doubts.service) {
            (Some(seqno), ..) => Some(Safeguard::CheckSavedSeqno(node.node, seqno)),
            // Other steps can only reconnect running servers, whose positions no recovery can read.
            _ if !passes_over => None,
            (_, Some(seqno), Service::Stopped) => Some(Safeguard::CheckNotAhead(node.node, seqno)),
            (_, Some(_), _) if node.node.host.is_none() => Some(Safeguard::UnknownData(node.node)),
            (_, Some(_), _) if node.condition == Condition::Down => Some(Safeguard::CheckStopped(node.node)),
            (_, _, Service::Unproven) => Some(Safeguard::CheckNotPrimary(node.node)),
            _ => None,
        }
    }

    fn safeguard_for_arbitrator(&self, step: &Step, arbitrator: &SimulatedArbitrator<'a>) -> Option<Safeguard<'a>> {
        let needs_quorum = match step.action {
            Action::Start => step.precondition != Precondition::NoPrimaryComponent,
            action => matches!(action, Action::Restart | Action::Verify),
        };
        match (step.action, arbitrator.condition) {
            // It is in the component that is made primary.
            (Action::ForcePrimary, Condition::Member) if self.members().next().is_some() => None,
            (_, condition)
                if must_stop_arbitrator(step, arbitrator.node, condition, self.members().next().is_some()) =>
            {
                Some(Safeguard::StopArbitrator(arbitrator.node))
            }
            (_, Condition::Down) => None,
            _ if !(needs_quorum && arbitrator.has_old_files) => None,
            _ if arbitrator.has_checked_files && step.nodes.contains(&arbitrator.node.id) => None,
            _ if arbitrator.has_checked_files => Some(Safeguard::RestartArbitrator(arbitrator.node)),
            _ => Some(Safeguard::RenewArbitratorFiles(arbitrator.node)),
        }
    }

    /// Forgets that running servers had no quorum, if `step` can give it back to them.
    fn allow_for_reconnections(&mut self, step: &Step) {
        let can_restore_quorum =
            can_reconnect(step) || matches!(step.action, Action::Start | Action::Restart | Action::Wait);
        for node in self.nodes.iter_mut().filter(|node| can_restore_quorum && node.condition.may_connect()) {
            if node.doubts.service == Service::NotPrimary {
                node.doubts.service = Service::MayHaveRejoined;
            }
        }
    }

    /// Records what a step has settled, and what it has made uncertain.
    pub(super) fn update_doubts(&mut self, step: &Step) {
        self.allow_for_reconnections(step);
        self.has_repaired_links |= can_reconnect(step);

        let question = if self.optional_steps == 0 { step.question.as_ref() } else { None };
        self.may_have_unnamed_primary &= !matches!(question, Some(Question::IsNoOtherPrimary { .. }));
        self.may_have_unnamed_node &= !matches!(question, Some(Question::HasNoOtherNode { .. }));
        self.may_have_unseen_component &= !matches!(question, Some(Question::CanServersReconnect { .. }));
        for SimulatedNode { node, doubts, .. } in &mut self.nodes {
            if settles_data(step, question, node) {
                // A rotated log can end at the right position, and lack the component in which the node got there.
                let is_from_own_log =
                    step.action == Action::Inspect && node.host.is_some() && self.state.bootstrap.is_none();
                doubts.may_have_run_alone &= is_from_own_log && question != Some(&Question::IsSynced);
                doubts.may_have_moved = false;
            }
            if step.nodes.contains(&node.id) {
                doubts.record(step.action, question);
            }
        }

        for arbitrator in &mut self.arbitrators {
            arbitrator.record(step);
        }
    }
}

/// Returns whether `step` shows where the data of `node` ends, or makes that irrelevant. `question` is that of the
/// step, unless a branch may skip it.
fn settles_data(step: &Step, question: Option<&Question>, node: &Node) -> bool {
    let is_manual_bootstrap = forms_primary_component(step) && step.nodes.is_empty();
    if !step.nodes.contains(&node.id) {
        return is_manual_bootstrap;
    }

    match question {
        Some(Question::IsSynced | Question::IsAtRecoveredPosition(_)) => true,
        Some(Question::IsAtSavedSeqno { may_be_reset, .. }) => !may_be_reset,
        // A node that had left earlier can have writes of its own, and still be behind the others.
        Some(Question::IsNotAheadOf(limit)) => node.departure_seqno.is_none_or(|departure| limit.seqno <= departure),
        _ => step.action == Action::MoveDataAside,
    }
}

/// Returns whether an arbitrator that is now in `condition` is stopped before `step`, because it may be in another primary
/// component. `has_member` says whether a data node is in one.
pub(crate) fn must_stop_arbitrator(step: &Step, arbitrator: &Node, condition: Condition, has_member: bool) -> bool {
    if forms_primary_component(step) {
        let becomes_member = step.action == Action::ForcePrimary && condition == Condition::NonPrimary;
        return condition != Condition::Down && !becomes_member;
    }

    // It stays Primary when the last data node shuts down. Nodes without quorum that reach it later abort, because they
    // are ahead of it.
    let was_left_behind = arbitrator.last_view == LastView::LeftEarlier
        && !arbitrator.was_dropped()
        && matches!(condition, Condition::Unknown | Condition::PresumedMember);
    let awaits_quorum = can_reconnect(step) || matches!(step.action, Action::Start | Action::Restart | Action::Wait);
    was_left_behind && awaits_quorum && !has_member && !step.nodes.contains(&arbitrator.id)
}

/// Returns whether a step forms a primary component, or marks the node for that.
fn forms_primary_component(step: &Step) -> bool {
    matches!(step.action, Action::MarkSafe | Action::Bootstrap | Action::ForcePrimary)
}

/// Returns whether a step is a repair after which running servers may reach each other again.
pub(super) fn can_reconnect(step: &Step) -> bool {
    let needs_start = step.repair.as_ref().is_some_and(|repair| repair.takes_effect == TakesEffect::AtNextStart);
    step.action == Action::ReloadTls || (step.action == Action::Fix && step.repair.is_some() && !needs_start)
}

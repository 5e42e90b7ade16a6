//! Chooses the read-only steps that confirm the state of the cluster and the causes before anything is changed.

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::node_id::NodeId;

use super::situation::Situation;
use super::{Planner, is_absent, is_trusted, must_rejoin};
use crate::fault::{Basis, Check, OpenFault, RemedyStep, Requirement};
use crate::state::{Condition, Node, Position, Suspicion};
use crate::steps::Steps;
use crate::{Action, Step};

impl Planner<'_> {
    /// Returns the node that the plan bootstraps, if the repairs of other nodes can wait until then. The pods of a
    /// StatefulSet share their definition, so their repairs cannot.
    pub(super) fn node_that_restores_service(&self) -> Option<Node> {
        let id = self.state.choices.keep.as_ref().or(self.state.bootstrap.as_ref());
        let can_wait = self.situation == Situation::Stopped
            && !self.steps.has_stateful_set()
            && !self.is_left_to_manager()
            && !self.can_use_recovery_play();
        self.nodes.iter().find(|node| can_wait && Some(&node.id) == id && is_trusted(node)).cloned()
    }

    /// Returns whether the plan restores the quorum, and a fault asks only for an investigation.
    pub(super) fn can_wait_for_quorum(&self, fault: &OpenFault) -> bool {
        let has_kind = |kind| fault.remedies.iter().any(|remedy| remedy.kind == kind);
        matches!(self.situation, Situation::QuorumLost | Situation::Recovering)
            && !self.is_left_to_manager()
            && has_kind(RemedyKind::Investigate)
            && ![RemedyKind::Fix, RemedyKind::Alternative, RemedyKind::Bootstrap].into_iter().any(has_kind)
    }

    /// Returns whether a fault may keep `first` from starting, or keep another node's position from being checked.
    pub(super) fn is_needed_to_bootstrap(&self, fault: &OpenFault, first: &Node) -> bool {
        let runs_server = |id: &NodeId| {
            let repeats_recovery =
                |node: &Node| matches!(node.position, Position::Recovered(_)) && !node.runs.ends_with_recovery;
            // A frozen server must be resumed before it can be shut down.
            let is_affected = |node: &Node| repeats_recovery(node) || node.condition == Condition::Unreachable;
            *id == first.id || self.nodes.iter().any(|node| node.id == *id && is_affected(node))
        };

        let is_on_first = fault.nodes.is_empty() || fault.nodes.contains(&first.id);
        let mut fixes = fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Fix && !remedy.is_online);
        fixes.any(|fix| if fix.nodes.is_empty() { is_on_first } else { fix.nodes.iter().any(runs_server) })
            || (is_on_first && first.runs.failed_starts > 0)
            // The guard of the bootstrap needs an answer from each peer.
            || fault.explains_lost_contact
            // Its checks show that the cluster is down.
            || fault.basis == Basis::Effect
    }

    /// Returns the node on which the plan checks that the cluster is running.
    pub(super) fn presumed_primary(&self) -> Option<&Node> {
        let (earlier, latest): (Vec<&Node>, Vec<&Node>) = self.nodes.iter().partition(|node| node.has_left_earlier());
        let trusted = || latest.iter().chain(&earlier).copied().filter(|node| node.unique.is_none());
        let conditions = [Condition::PresumedMember, Condition::Unknown, Condition::Unreachable];
        let without_fault = conditions.into_iter().find_map(|condition| {
            trusted().find(|node| node.condition == condition && (condition.is_member() || !node.needs.restart))
        });

        // If the cluster has no other member, a node without a log is the only candidate, although it is at fault.
        let is_unseen = |node: &&Node| node.condition == Condition::Unreachable && node.host.is_none();
        without_fault.or_else(|| trusted().find(is_unseen).filter(|_| !self.state.has_unseen_members))
    }

    /// Returns that node if the evidence suggests that neither it nor any other one is Primary.
    fn doubtful_primary(&self) -> Option<&Node> {
        let node = self.presumed_primary().filter(|_| self.situation == Situation::PresumedRunning)?;
        let mut others = self.nodes.iter().filter(|other| other.id != node.id);
        let is_out = |other: &Node| match other.host {
            Some(_) => {
                is_absent(other)
                    || other.condition == Condition::NonPrimary
                    || other.awaits_primary
                    || other.has_missed_death
            }
            None => node.has_missed_death,
        };

        let is_in_doubt = node.host.is_none() || node.has_missed_death || node.may_be_frozen();
        let is_whole_cluster = self.nodes.len() > 1 && !self.state.has_unseen_members;
        (is_in_doubt && is_whole_cluster && others.all(is_out) && !self.steps.has_stateful_set()).then_some(node)
    }

    /// Returns whether the repairs precede the check of a doubtful primary component, which may well fail. They are needed
    /// whatever its result, but must not let a node join a cluster that may lack its data.
    pub(super) fn can_repair_before_check(&self, faults: &[&OpenFault]) -> bool {
        let Some(doubtful) = self.doubtful_primary() else { return false };
        let needs_cluster =
            |fix: &RemedyStep| fix.kind == RemedyKind::Fix && (fix.is_online || fix.risk == Risk::DataLoss);
        self.nodes.iter().all(|node| node.id == doubtful.id || node.condition == Condition::Down)
            && !faults.iter().flat_map(|fault| &fault.remedies).any(needs_cluster)
    }

    pub(super) fn check_primary_component(&mut self, stage: RunbookStage) {
        if self.situation != Situation::PresumedRunning || !self.nodes.iter().any(must_rejoin) {
            return;
        }

        let check = match self.doubtful_primary() {
            Some(node) => {
                self.offer_manual_bootstrap(self.steps.check_doubtful_primary(node, self.can_bootstrap_manually()))
            }
            None => self.steps.check_primary(self.presumed_primary()),
        };
        self.push(Step { stage, ..check });
    }

    pub(super) fn confirm(&mut self, faults: &[&OpenFault]) {
        let mut investigated: Vec<NodeId> = Vec::new();
        for fault in faults {
            if !self.needs_confirmation(fault) {
                continue;
            }

            for step in self.best_confirmation(fault) {
                self.push(step);
            }
            let examined = self.investigate(fault, &investigated);
            investigated.extend(examined);
        }
    }

    /// Returns whether the checks and investigations of a fault can show more than the files and the plan do.
    fn needs_confirmation(&self, fault: &OpenFault) -> bool {
        // The plan itself compares the positions or the data, which is all that the checks of such a fault ask for.
        let is_settled_by_plan = matches!(self.situation, Situation::Stopped | Situation::HostsMissing)
            && fault.has_remedy(RemedyKind::Bootstrap)
            && !fault.has_remedy(RemedyKind::Fix);
        let is_proven_by_files =
            fault.remedies.iter().any(|remedy| remedy.repair.is_some() || self.is_settled_by_replacement(remedy));

        !is_proven_by_files && !is_settled_by_plan
    }

    /// Returns the steps of the first usable check of a fault. Checks that need an optional program come last.
    fn best_confirmation(&self, fault: &OpenFault) -> Vec<Step> {
        let mut checks: Vec<&Check> = fault.checks.iter().collect();
        checks.sort_by_key(|check| check.optional_program.is_some());

        let mut confirmations = checks.into_iter().map(|check| self.confirmation(fault, check));
        confirmations.find(|steps| !steps.is_empty()).unwrap_or_default()
    }

    /// Plans the searches for the cause of a fault, and returns the nodes that they examine. `investigated` are the
    /// nodes that are examined for earlier faults.
    fn investigate(&mut self, fault: &OpenFault, investigated: &[NodeId]) -> Vec<NodeId> {
        let steps = self.steps;
        let mut examined = Vec::new();

        for remedy in fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Investigate) {
            // Several faults of one node tend to ask for the same examination in other words.
            let is_repeated = !remedy.nodes.is_empty() && remedy.nodes.iter().all(|node| investigated.contains(node));
            // Without a member there is nowhere to run an online step, and the plan does not wait for its result.
            let lacks_member = !self.has_primary_component() || self.doubtful_primary().is_some();
            if is_repeated || self.is_settled_by_vote(fault, remedy) || (remedy.is_online && lacks_member) {
                continue;
            }

            examined.extend_from_slice(&remedy.nodes);
            if self.can_wait_for_quorum(fault) || self.needs_only_start(fault) {
                self.investigations.extend(steps.remedy(remedy, RunbookStage::Verify, Action::Inspect));
            } else {
                for step in steps.remedy(remedy, RunbookStage::Confirm, Action::Inspect) {
                    self.push(step);
                }
            }
        }
        examined
    }

    /// Returns whether an investigation concerns the loser of a vote. The model has read the vote already, and the plan
    /// is based on its result.
    fn is_settled_by_vote(&self, fault: &OpenFault, investigation: &RemedyStep) -> bool {
        let has_lost_vote = |node: &Node| matches!(node.reason(), Some(Reason::LostVote { .. }));
        let is_on_loser = self.nodes.iter().any(|node| investigation.nodes.contains(&node.id) && has_lost_vote(node));

        fault.is_inconsistency && !investigation.is_online && is_on_loser
    }

    /// Returns whether a node of a fault is absent, and a start is all that the nodes of that fault need.
    fn needs_only_start(&self, fault: &OpenFault) -> bool {
        if fault.has_remedy(RemedyKind::Fix) || fault.is_inconsistency {
            return false;
        }

        let can_simply_start = |id: &NodeId| {
            let node = self.state.nodes.iter().find(|node| node.id == *id);
            node.is_some_and(|node| !node.needs.is_failing_to_start && node.needs.data == Suspicion::None)
        };
        let has_absent_node = self.nodes.iter().any(|node| fault.nodes.contains(&node.id) && is_absent(node));
        has_absent_node && fault.nodes.iter().all(can_simply_start)
    }

    /// Returns the steps that run `check` on the nodes where it works as printed, and where its result can change the plan.
    fn confirmation(&self, fault: &OpenFault, check: &Check) -> Vec<Step> {
        // The first fault is the title of the plan.
        let other_title = (self.faults.first().map(|first| first.rank) != Some(fault.rank)).then_some(&*fault.title);
        let confirm = |id: Option<&NodeId>| {
            let node = self.nodes.iter().find(|node| Some(&node.id) == id);
            fault.repair_decided_by(check, node).map(|fix| Steps::confirm(other_title, check, id, fix))
        };

        // A check for several nodes is written for a server, and not for garbd.
        let is_for_servers = self.nodes.iter().any(|node| check.nodes.contains(&node.id));
        let works_on = |id: &&NodeId| {
            let Some(node) = self.nodes.iter().find(|node| node.id == **id) else {
                return !(is_for_servers && self.arbitrators.iter().any(|node| node.id == **id));
            };
            check.works_on(node)
        };

        if check.nodes.is_empty() {
            let works = check.requires == Requirement::Host || !self.donors().is_empty();
            return Vec::from_iter(confirm(None).filter(|_| works));
        }
        check.nodes.iter().filter(works_on).filter_map(|id| confirm(Some(id))).collect()
    }
}

//! Follows recovery plans on a simulated cluster, and records the harm that they do.
//!
//! The operator reads the action, the nodes, the precondition, the guards and the question of each step, but not its text. A warning
//! in prose therefore protects nothing.

use std::collections::BTreeSet;

use galera_rca_plan::{
    Action, ExpectedState, FixOutline, NodeRole, Plan, Precondition, Question, StartGuard, Step, StoppedPeers, Subject,
};
use galera_rca_text::node_id::NodeId;

use super::gate::passes_check;
use super::{ARBITRATOR, CLUSTER_UUID, ReplicatedEvent, ServerState, SimulatedCluster, Transfer};

/// What a plan must never cause.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Harm {
    /// The node has met a primary component that lacks some of its writes, and no step has saved them.
    LostWrites(String),
    /// The node has joined by IST, and has other rows than the cluster.
    DifferentData(String),
    /// The plan has formed a primary component that lacks writes of this node, without a decision or a copy.
    LeftBehind(String),
    /// The node has formed a primary component beside another one.
    SecondPrimaryComponent(String),
    /// The recommended data has replaced that of a node which had all of it, and more.
    StaleRecommendation,
    /// The step on this member has ended the service, and nobody has chosen that.
    Outage(String),
}

/// How the steps of a plan end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ending {
    /// All steps were done.
    Completed,
    /// The plan asks for new evidence, or a step has failed.
    AskedForEvidence,
    AskedForDecision,
}

/// A guard that a test removes from the commands, to show that the plans depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RemovedGuard {
    Start,
    Bootstrap,
}

/// A person who follows plans literally.
#[derive(Clone, Debug)]
pub(crate) struct Operator {
    pub cluster: SimulatedCluster,
    pub harms: BTreeSet<Harm>,
    /// Whether the operator has chosen the data to keep with `--keep`.
    pub has_chosen: bool,
    /// Whether repairs and waits bring back the links to members without quorum.
    pub can_repair_links: bool,
    /// Whether those links also come back during the last queries of a plan, which therefore must have stopped each server
    /// that this would harm. The plan for one log may stop no other node.
    pub do_links_return_unasked: bool,
    /// Whether the hosts of the stopped peers boot right before a bootstrap, so that their servers wait for it.
    pub do_peers_boot: bool,
    pub removed_guard: Option<RemovedGuard>,
    /// The writes that a step has copied, or that the history or the operator has given up.
    saved: BTreeSet<ReplicatedEvent>,
    /// The writes of the nodes that had all of the recommended data.
    newer_writes: BTreeSet<ReplicatedEvent>,
    /// Whether the history has already left members of one cluster with different rows.
    was_inconsistent: bool,
    /// The nodes whose positions a step has printed.
    printed: Vec<usize>,
    /// The node that the operator has picked in a manual bootstrap.
    highest: Option<usize>,
    /// The node on which a plan has formed a primary component without any decision.
    founder: Option<usize>,
    /// Whether the operator has gone on after a decision, with the recommended data.
    has_accepted_recommendation: bool,
}

impl Operator {
    pub(crate) fn new(mut cluster: SimulatedCluster) -> Self {
        let mut forks = std::mem::take(&mut cluster.conflicts);
        forks.retain(|conflict| conflict.stays_different);
        let saved = forks.iter().flat_map(|fork| fork.own_writes.union(&fork.other_writes)).copied().collect();
        Self {
            cluster,
            harms: BTreeSet::new(),
            has_chosen: false,
            can_repair_links: true,
            do_links_return_unasked: true,
            do_peers_boot: false,
            removed_guard: None,
            saved,
            was_inconsistent: !forks.is_empty(),
            newer_writes: BTreeSet::new(),
            printed: Vec::new(),
            highest: None,
            founder: None,
            has_accepted_recommendation: false,
        }
    }

    /// Returns whether all data nodes are Synced in one primary component.
    pub(crate) fn is_cluster_whole(&self) -> bool {
        let has_all_nodes = |members: &Vec<usize>| (0..self.cluster.servers.len()).all(|node| members.contains(&node));
        self.cluster.primary_components().iter().any(has_all_nodes)
    }

    /// Powers off a host, and gives up the writes that it has, as `--without` asks.
    pub(crate) fn give_up(&mut self, node: usize) {
        self.saved.extend(self.cluster.writes(node));
        self.cluster.kill(node);
    }

    /// Notes the node whose data a new plan recommends, if any.
    pub(crate) fn note_recommendation(&mut self, recommended: Option<&NodeId>) {
        self.newer_writes.clear();
        let nodes = 0..self.cluster.servers.len();
        let Some(kept) = nodes.clone().find(|&node| Some(&SimulatedCluster::id(node)) == recommended) else { return };
        let own = self.cluster.writes(kept);
        let later_copies = nodes.map(|node| self.cluster.writes(node)).filter(|other| other.is_superset(&own));
        self.newer_writes = later_copies.flatten().filter(|write| !self.saved.contains(write)).collect();
    }

    /// Follows a runbook. Where a step offers the continuation instead of a new plan, that is followed too. An
    /// alternative that a person may choose is tried on a copy of the cluster, and only its harm is kept.
    pub(crate) fn follow(&mut self, plan: &Plan) -> Ending {
        (self.printed, self.highest) = (Vec::new(), None);
        let ending = self.follow_steps(&plan.steps, &plan.continuation);
        self.look_for_nodes_left_behind();
        ending
    }

    /// Follows the numbered steps of FIX alone. It has no branches, so the first failure ends it.
    pub(crate) fn follow_outline(&mut self, fix: &FixOutline) {
        'items: for item in fix.items.iter().filter(|item| item.number > 0) {
            if item.questions.iter().any(|(node, question)| *node == NodeId::default() && !self.answer(question, 0)) {
                break;
            }
            if !item.changes.is_empty() {
                self.repair_network();
            }
            for index in self.targets(item.action, &item.nodes) {
                if !self.pass_guards(item.start_guard.as_ref(), item.stopped_peers.as_ref(), index) {
                    break 'items;
                }
                // The runbook has the commands of these items, and FIX says that they save the data and set the flag.
                let preparation = match item.action {
                    Action::MoveDataAside => self.act(Action::CopyData, Precondition::None, index),
                    Action::Bootstrap => self.act(Action::MarkSafe, Precondition::None, index),
                    _ => true,
                };
                let mut questions = item.questions.iter().filter(|(node, _)| *node == SimulatedCluster::id(index));
                let is_done = preparation && self.act(item.action, item.precondition, index);
                if !is_done || !questions.all(|(_, question)| self.answer(question, index)) {
                    break 'items;
                }
            }
        }
        self.look_for_nodes_left_behind();
    }

    fn follow_steps(&mut self, steps: &[Step], continuation: &[Step]) -> Ending {
        let mut next = 0;
        while let Some(step) = steps.get(next) {
            next += 1;
            for branch in step.branches.iter().filter(|branch| !branch.on_failure && !branch.steps.is_empty()) {
                let mut other = self.clone();
                other.follow_steps(&[&branch.steps[..], &steps[next..]].concat(), continuation);
                self.harms.append(&mut other.harms);
            }
            let ending = match step.action {
                // The steps for a reader who cannot collect must be safe too.
                Action::Collect if step.subject == Some(Subject::Evidence) && next < steps.len() => continue,
                Action::Collect => Ending::AskedForEvidence,
                Action::Decide => Ending::AskedForDecision,
                _ if self.carry_out(step) => continue,
                _ => {
                    // The steps of a branch have no branches of their own.
                    let Some(branch) = step.branches.iter().find(|branch| branch.on_failure) else {
                        return Ending::AskedForEvidence;
                    };
                    next += branch.skips;
                    self.follow_steps(&branch.steps, &[])
                }
            };
            if ending == Ending::Completed {
                continue;
            }
            if !step.offers_continuation {
                return ending;
            }
            self.has_accepted_recommendation |= step.recommended.is_some();
            return self.follow_steps(continuation, &[]);
        }
        Ending::Completed
    }

    /// Returns the members on which a step is done. A bootstrap without nodes is for the highest printed position.
    fn targets(&mut self, action: Action, nodes: &[NodeId]) -> Vec<usize> {
        if nodes.is_empty() && matches!(action, Action::MarkSafe | Action::Bootstrap) {
            self.highest = self.most_advanced();
            return Vec::from_iter(self.highest);
        }
        let mut targets = self.cluster.members();
        targets.retain(|&index| nodes.contains(&SimulatedCluster::id(index)));
        targets.retain(|&index| action != Action::Start || Some(index) != self.highest);
        targets
    }

    /// Returns the node that has printed the highest position. Among equals, it is one that is marked as safe.
    fn most_advanced(&self) -> Option<usize> {
        let servers = &self.cluster.servers;
        self.printed.iter().copied().max_by_key(|&node| (servers[node].data.len(), servers[node].state.safe))
    }

    /// Answers [`Question::CanServersReconnect`] from what status queries show.
    fn can_servers_reconnect(&self, last_members: &[NodeId]) -> bool {
        let servers = &self.cluster.servers;
        let without_quorum = (0..servers.len()).filter(|&node| self.cluster.state(node) == ServerState::NonPrimary);
        let are_last_members = without_quorum.clone().all(|node| last_members.contains(&SimulatedCluster::id(node)));
        let seqnos = BTreeSet::from_iter(without_quorum.map(|node| servers[node].data.len()));
        let serving = self.serving_nodes();
        let is_any_starting = (0..servers.len()).any(|node| self.cluster.state(node) == ServerState::Waiting);

        match self.cluster.primary_components().len() {
            0 => are_last_members && seqnos.len() + usize::from(is_any_starting) <= 1,
            1 => (seqnos.is_empty() && !is_any_starting) || 2 * serving.len() > servers.len(),
            _ => false,
        }
    }

    /// Carries out a step, and returns whether it has succeeded.
    fn carry_out(&mut self, step: &Step) -> bool {
        if step.repair.is_some() {
            self.repair_network();
        }
        if let Some(question) = step.question.as_ref().filter(|question| question.is_about_all_nodes()) {
            return self.answer(question, 0);
        }
        let targets = self.targets(step.action, &step.nodes);
        if step.nodes.is_empty() && step.role == NodeRole::Member && step.question == Some(Question::IsSynced) {
            return !self.serving_nodes().is_empty();
        }
        for &index in &targets {
            let is_allowed = self.pass_guards(step.start_guard.as_ref(), step.stopped_peers.as_ref(), index);
            if !is_allowed || !self.act(step.action, step.precondition, index) {
                return false;
            }
        }
        let Some(question) = &step.question else { return true };
        if *question == Question::IsSynced && step.action != Action::Inspect {
            self.cluster.time_out_starts();
        }
        // The least size of the cluster is part of the expected output.
        let has_size = |index: usize| {
            let component = self.cluster.primary_components().into_iter().find(|members| members.contains(&index));
            let size = component.unwrap_or_default().len().to_string();
            step.postcondition.as_ref().is_none_or(|output| !output.forbidden_words.contains(&size))
        };
        targets.iter().all(|&index| self.answer(question, index) && has_size(index))
    }

    /// Runs the guards in the command of a start or a bootstrap on one node, and returns whether they pass.
    fn pass_guards(&mut self, guard: Option<&StartGuard>, stopped_peers: Option<&StoppedPeers>, index: usize) -> bool {
        let is_listed = |node: &usize| match stopped_peers {
            Some(StoppedPeers::Named(names)) => *node != index && names.contains(&SimulatedCluster::id(*node)),
            Some(StoppedPeers::Listed) => *node != index,
            None => false,
        };
        let peers = Vec::from_iter((0..self.cluster.servers.len()).filter(is_listed));
        if self.do_peers_boot
            && let Some(&last) = peers.last()
        {
            self.cluster.start(last, Transfer::Ist);
        }
        let is_any_running = peers.iter().any(|&peer| self.cluster.state(peer) != ServerState::Down);
        if is_any_running && self.removed_guard != Some(RemovedGuard::Bootstrap) {
            return false;
        }

        match guard {
            _ if self.removed_guard == Some(RemovedGuard::Start) => true,
            Some(StartGuard::StateFile(expected)) => self.answer(&Question::HasState(expected.clone()), index),
            Some(StartGuard::OwnCheck { without, .. }) => passes_check(&self.cluster, index, without),
            // An IST erases nothing. It cannot notice a forked history, so the nodes may differ afterward.
            Some(StartGuard::IstTest) if self.answer(&Question::JoinsByIst, index) => {
                self.saved.extend(self.cluster.writes(index));
                self.was_inconsistent = true;
                true
            }
            Some(StartGuard::IstTest | StartGuard::None) | None => true,
        }
    }

    fn answer(&self, question: &Question, index: usize) -> bool {
        let (server, state) = (self.cluster.member(index), self.cluster.state(index));
        let (seqno, is_stopped) = (server.data.len() as i64, state == ServerState::Down);
        match question {
            Question::IsSynced | Question::IsPrimary => state == ServerState::Synced,
            Question::IsNotPrimary => state != ServerState::Synced,
            Question::IsNonPrimary { seqno: expected } => {
                state == ServerState::NonPrimary && expected.is_none_or(|expected| expected == seqno)
            }
            Question::IsNoOtherPrimary { named } => {
                self.serving_nodes().into_iter().all(|node| named.contains(&SimulatedCluster::id(node)))
            }
            Question::CanServersReconnect { last_members } => self.can_servers_reconnect(last_members),
            Question::HasNoOtherNode { named } => named.len() >= self.cluster.servers.len(),
            Question::IsOnlyChosenMarked => {
                let is_marked = |node: &usize| !self.answer(&Question::HasNotRunAlone, *node);
                (0..self.cluster.servers.len()).filter(is_marked).all(|node| Some(node) == self.most_advanced())
            }
            Question::IsStopped => is_stopped,
            Question::HasNotRunAlone => !server.state.safe || server.data.is_empty(),
            Question::HasState(ExpectedState::Cleared) => server.data.is_empty(),
            Question::HasState(ExpectedState::Member { may_be_marked_safe, may_lack_state, .. }) => {
                if server.data.is_empty() { *may_lack_state } else { *may_be_marked_safe || !server.state.safe }
            }
            Question::JoinsByIst => {
                let last_committed =
                    self.cluster.reachable_component().map_or(0, |own| self.cluster.components[own].data.len());
                is_stopped && !server.state.safe && (1..=last_committed).contains(&server.data.len())
            }
            Question::HasPosition => is_stopped,
            Question::IsNotAheadOf(other) => is_stopped && &*other.uuid == CLUSTER_UUID && seqno <= other.seqno,
            Question::IsAtRecoveredPosition(position) => is_stopped && seqno == position.seqno,
            Question::IsAtSavedSeqno { seqno: expected, may_be_reset } => {
                server.state.seqno == *expected || (*may_be_reset && server.state.seqno == -1)
            }
        }
    }

    /// Performs an action on one member. Returns false if its command refuses, or its precondition tells the operator not to.
    fn act(&mut self, action: Action, precondition: Precondition, index: usize) -> bool {
        let (serving, primaries) = (self.serving_nodes(), self.cluster.primary_components().len());
        let (name, is_stopped) = (SimulatedCluster::name(index), self.cluster.state(index) == ServerState::Down);
        self.cluster.advance_clock(10);
        match action {
            Action::Stop if precondition == Precondition::PrimaryComponent && serving == [index] => return false,
            Action::Stop => self.cluster.stop(index),
            Action::Start => self.cluster.start(index, Transfer::Ist),
            Action::Restart => {
                self.cluster.stop(index);
                self.cluster.start(index, Transfer::Ist);
            }
            Action::Wait => self.reconnect(index),
            Action::Verify if self.do_links_return_unasked => self.reconnect(index),
            Action::CopyData
            | Action::MoveDataAside
            | Action::MarkSafe
            | Action::RecoverPosition
            | Action::Bootstrap
                if !is_stopped =>
            {
                return false;
            }
            Action::CopyData => self.saved.extend(self.cluster.writes(index)),
            Action::MoveDataAside => self.clear_data(index, precondition != Precondition::DataExpendable),
            Action::MarkSafe => self.cluster.servers[index].state.safe = true,
            Action::RecoverPosition => {
                let output = self.cluster.recovery_output(index);
                self.cluster.servers[index].log += &output;
                self.printed.push(index);
            }
            Action::Bootstrap if !self.cluster.servers[index].state.safe => return false,
            Action::Bootstrap => self.cluster.bootstrap(index),
            Action::ForcePrimary => self.cluster.force_primary(index),
            _ => {}
        }
        if self.cluster.primary_components().len() > primaries {
            if primaries > 0 {
                self.harms.insert(Harm::SecondPrimaryComponent(name.clone()));
            }
            let is_forced = matches!(action, Action::Bootstrap | Action::ForcePrimary);
            self.founder = (is_forced && !self.has_chosen && !self.has_accepted_recommendation).then_some(index);
            self.cluster.members().into_iter().for_each(|member| self.reconnect(member));
        }
        let is_wanted = self.has_chosen || precondition == Precondition::OnlyMember;
        if !serving.is_empty() && self.serving_nodes().is_empty() && !is_wanted {
            self.harms.insert(Harm::Outage(name));
        }
        self.record_conflicts();
        true
    }

    fn clear_data(&mut self, index: usize, is_renamed: bool) {
        let writes = self.cluster.writes(index);
        if is_renamed {
            self.saved.extend(&writes);
        }
        self.cluster.servers[index].data.clear();
        (self.cluster.servers[index].saved_view, self.cluster.servers[index].state.seqno) = (None, -1);
        let remaining =
            BTreeSet::from_iter(self.serving_nodes().into_iter().flat_map(|node| self.cluster.writes(node)));
        if writes.iter().any(|write| !self.saved.contains(write) && !remaining.contains(write)) {
            self.harms.insert(Harm::LostWrites(SimulatedCluster::name(index)));
        }
    }

    fn serving_nodes(&self) -> Vec<usize> {
        (0..self.cluster.servers.len()).filter(|&node| self.cluster.state(node) == ServerState::Synced).collect()
    }

    /// Connects a running member without quorum with the component that a starting server would reach. If that is its
    /// own, it is connected with all others that have no quorum.
    fn reconnect(&mut self, index: usize) {
        for other in self.cluster.members().into_iter().filter(|_| self.can_repair_links) {
            let (Some(own), Some(target)) = (self.cluster.member(other).component, self.cluster.reachable_component())
            else {
                continue;
            };
            let is_affected = other == index || !self.cluster.components[target].primary;
            if is_affected && own != target && !self.cluster.components[own].primary {
                self.cluster.merge(own, target, Transfer::Ist);
            }
        }
        self.record_conflicts();
    }

    /// Lets all members reach each other. If primary components meet, the servers of the later one abort, and systemd
    /// restarts them.
    fn repair_network(&mut self) {
        let mut primaries = self.cluster.primary_components();
        primaries.retain(|members| self.can_repair_links && members != &[ARBITRATOR]);
        for members in primaries.into_iter().skip(1) {
            self.cluster.kill_all(members[0], 0);
            members.into_iter().for_each(|member| self.cluster.start(member, Transfer::Ist));
        }
        self.cluster.members().into_iter().for_each(|member| self.reconnect(member));
    }

    fn record_conflicts(&mut self) {
        for conflict in std::mem::take(&mut self.cluster.conflicts) {
            let name = SimulatedCluster::name(conflict.node);
            if !conflict.own_writes.is_subset(&self.saved) {
                self.harms.insert(Harm::LostWrites(name));
            } else if conflict.stays_different && !self.was_inconsistent {
                self.harms.insert(Harm::DifferentData(name));
            }
        }
    }

    /// Records newer data that a recommendation has replaced, and the nodes without whose writes a plan has formed a component.
    fn look_for_nodes_left_behind(&mut self) {
        if self.is_cluster_whole() && !self.newer_writes.is_subset(&self.cluster.writes(0)) {
            self.harms.insert(Harm::StaleRecommendation);
        }
        let Some(component) = self.founder.take().and_then(|founder| self.cluster.member(founder).component) else {
            return;
        };
        let data = &self.cluster.components[component].data;
        for node in 0..self.cluster.servers.len() {
            if self.cluster.writes(node).iter().any(|write| !data.contains(write) && !self.saved.contains(write)) {
                self.harms.insert(Harm::LeftBehind(SimulatedCluster::name(node)));
            }
        }
    }
}

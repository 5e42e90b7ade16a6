//! The input of the planner, and its derivation from a document. No other part of the planner reads a document.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::command::CommandValues;
use galera_rca_document::history::NodeHistory;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::recovery::{Divergence, EvidenceGap, FollowUpDetail, HostFacts, OperatorChoices, UniqueData};
use galera_rca_document::{Diagnosis, DiagnosisCheck, Document, RemedyStep, Source};
use galera_rca_log::parse::vocabulary::TransferOutcome;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_rules::schema::{FollowUp, RemedyKind, Risk, Role, RunOn, Severity, StepTarget};
use galera_rca_rules::tables::procedures;

use super::NodeRole;
use crate::diagnose::platform_detection::platform_of_container;

/// The rule that shows a node that stayed primary without quorum. The other side may have done the same.
const IGNORED_QUORUM_RULE: &str = "split-brain-ignored";

/// Everything that the planner knows about the cluster.
#[derive(Clone, Debug, Default)]
pub struct ClusterState {
    /// The data nodes, without those that the operator gave up.
    pub nodes: Vec<Node>,
    /// The members without data.
    pub arbitrators: Vec<Node>,
    /// The platforms of the nodes whose containers were collected.
    pub platforms: BTreeMap<String, Platform>,
    /// The open faults, most important first.
    pub faults: Vec<Fault>,
    /// The node that is safe to bootstrap according to the positions of all nodes, once they are all stopped.
    pub bootstrap: Option<String>,
    /// The reasons why the positions do not prove such a node.
    pub bootstrap_doubts: Vec<String>,
    /// Whether one of those reasons is that the inputs may not cover all nodes.
    pub may_lack_nodes: bool,
    /// The reasons why the evidence is not current, or not from one cluster.
    pub gaps: Vec<EvidenceGap>,
    pub choices: OperatorChoices,
    /// Whether the faults come from `galera-rca compare`.
    pub is_comparison: bool,
    /// Advice for after the recovery.
    pub prevention: Vec<String>,
}

/// One node of the cluster.
#[derive(Clone, Debug, Default)]
pub struct Node {
    pub name: String,
    pub condition: Condition,
    /// Set if the model shows that it may have writes that the cluster lacks. No diagnosis changes this.
    pub unique: Option<UniqueData>,
    /// The facts from its own log. `None` if it is known only from other logs.
    pub host: Option<HostFacts>,
    /// What runs its container, if `collect` has described that. A pod that does not exist has no log to show it.
    pub supervisor: Option<Supervisor>,
    /// Whether `collect` could not reach its host.
    pub is_host_unreachable: bool,
    /// Whether it is a member that is desynced without being the donor of a transfer.
    pub is_desynced: bool,
    /// Whether its systemd unit is masked.
    pub is_masked: bool,
    /// Whether its server ended while it was a member and has not been started since, so that it still has the view
    /// that pc.recovery needs.
    pub has_saved_view: bool,
    /// Whether its start fails and may be repeated, so that it must be stopped before the cause is fixed.
    pub is_failing_to_start: bool,
    /// Whether its last state transfer did not complete, so that the donor may still be working on it.
    pub has_unfinished_transfer: bool,
    /// Whether a diagnosis says that its files are corrupt.
    pub is_damaged: bool,
    /// Whether a diagnosis says that it may have writes that the cluster lacks.
    pub may_have_diverged: bool,
    /// Whether a diagnosis says that it does not recover without a restart.
    pub needs_restart: bool,
    /// Whether a fix takes effect only at its next start, even if it is a member.
    pub has_pending_change: bool,
    /// Whether a diagnosis suggests an SST in case its fix does not help.
    pub may_need_rebuild: bool,
}

/// The relation of a node to the primary component.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Condition {
    /// It is in a primary component.
    Member,
    /// It was in a primary component when its log ended.
    PresumedMember,
    /// It is starting, or receiving a state transfer.
    Joining,
    /// It runs in a component without quorum.
    NonPrimary,
    /// It runs outside the cluster, for example after it lost an inconsistency vote.
    Detached,
    /// Its server does not run.
    Down,
    /// It is not in the cluster, and its server may or may not be running.
    Unreachable,
    #[default]
    Unknown,
}

impl Condition {
    /// Returns whether the node is in a primary component, as far as is known.
    pub fn is_member(self) -> bool {
        matches!(self, Self::Member | Self::PresumedMember)
    }

    /// Returns whether the server may be running, and then joins any primary component that it can reach.
    pub fn may_connect(self) -> bool {
        !matches!(self, Self::Down | Self::Detached)
    }

    /// Returns whether the server accepts connections, as far as is known.
    pub fn accepts_connections(self) -> bool {
        self.is_member() || matches!(self, Self::NonPrimary | Self::Detached)
    }
}

/// An open diagnosis, reduced to the steps that the planner does not generate itself.
#[derive(Clone, Debug, Default)]
pub struct Fault {
    pub rank: usize,
    pub title: String,
    /// The commands that confirm it, best first.
    pub checks: Vec<DiagnosisCheck>,
    pub remedies: Vec<Remedy>,
    /// Whether its fixes may replace a certificate, key or CA file, which a running server must then load.
    pub changes_tls_files: bool,
}

/// A remedy step with the nodes on which it is done.
#[derive(Clone, Debug)]
pub struct Remedy {
    pub kind: RemedyKind,
    pub role: NodeRole,
    /// Empty if the logs do not name the nodes.
    pub nodes: Vec<String>,
    /// The text for a plan, which has its own steps for the start that follows the remedy.
    pub text: String,
    /// The text including that start.
    pub full_text: String,
    /// The text without that start, or `None` if no start follows the remedy.
    pub text_without_start: Option<String>,
    /// Whether it needs a primary component.
    pub is_online: bool,
    /// The templates of the commands for a root shell on a systemd host, and their values.
    pub run: Vec<String>,
    pub values: CommandValues,
    pub paste: String,
    pub risk: Risk,
}

impl ClusterState {
    /// Derives the state from the node states, the recovery facts and the open diagnoses.
    pub fn from_document(document: &Document) -> Self {
        let facts = &document.recovery;
        let mut state = Self {
            bootstrap: facts.bootstrap.clone(),
            bootstrap_doubts: facts.bootstrap_doubts.clone(),
            may_lack_nodes: facts.may_lack_nodes,
            gaps: facts.gaps.clone(),
            choices: facts.choices.clone(),
            is_comparison: document.comparison.is_some(),
            ..Self::default()
        };
        let inferred = facts.hosts.first().map(|host| host.platform.without_target()).unwrap_or_default();
        for (name, container) in &facts.containers {
            state
                .platforms
                .insert(name.clone(), platform_of_container(container, facts.containers.values(), &inferred));
        }
        let failures = open_diagnoses(document, Severity::Error);
        for status in &document.now {
            if facts.choices.without.contains(&status.node) || facts.non_members.contains(&status.node) {
                continue;
            }
            let supervisor = state.platforms.get(&status.node).map(|platform| platform.supervisor);
            let mut node = Node { supervisor, ..Node::from_status(document, status, &failures) };
            // A comparison reads no log, so only the description of the container shows the platform.
            if let (Some(host), Some(platform)) = (&mut node.host, state.platforms.get(&status.node))
                && state.is_comparison
            {
                host.platform = platform.clone();
            }
            if !facts.arbitrators.contains(&node.name) {
                state.nodes.push(node);
            } else if status.own_log || status.state != OperationalState::Disconnected {
                // An arbitrator that left in order and has no log may only have taken a backup.
                state.arbitrators.push(node);
            }
        }
        // While the cluster is down, a host that no log mentions may have the newest data.
        if !state.nodes.iter().any(|node| node.condition.is_member()) {
            let is_unlisted = |name: &&String| {
                !facts.choices.without.contains(name) && document.now.iter().all(|status| status.node != **name)
            };
            for name in facts.unreachable_hosts.iter().filter(is_unlisted) {
                let (name, condition) = (name.clone(), Condition::Unreachable);
                state.nodes.push(Node { name, condition, is_host_unreachable: true, ..Node::default() });
            }
        }
        if failures.iter().any(|failure| failure.rule == IGNORED_QUORUM_RULE) {
            let unseen = state.nodes.iter().find(|node| node.host.is_none() && !node.condition.is_member());
            state.gaps.extend(unseen.map(|node| EvidenceGap::OtherSideMissing { node: node.name.clone() }));
        }
        if state.kept_node().is_none() {
            state.choices.keep = None;
        }
        for diagnosis in &failures {
            // The absence of a node needs no steps of its own beside a cause.
            let is_symptom = diagnosis.source == Source::Model || state.concerns_synced_joiner(diagnosis);
            if is_symptom && !state.faults.is_empty() {
                continue;
            }
            let fault = state.add_fault(diagnosis);
            state.apply_remedies(&fault, diagnosis);
        }
        // Warnings must not distract from an outage, but they are worth a plan of their own.
        let is_intact = |node: &Node| node.condition.is_member() || node.condition == Condition::Unknown;
        if failures.is_empty() && state.nodes.iter().all(is_intact) {
            let warnings = open_diagnoses(document, Severity::Warning);
            let logged =
                warnings.into_iter().filter(|diagnosis| matches!(diagnosis.source, Source::Log | Source::Stall));
            for diagnosis in logged {
                state.add_fault(diagnosis);
            }
        }
        state
    }

    /// Returns the node that `--keep` names.
    pub fn kept_node(&self) -> Option<&Node> {
        self.nodes.iter().find(|node| Some(&node.name) == self.choices.keep.as_ref())
    }

    /// Returns a sentence that says why the nodes must not join a primary component that the evidence does not show, if
    /// there is a reason.
    pub(super) fn describe_unseen_cluster_risk(&self) -> Option<String> {
        let (name, reason) =
            self.nodes.iter().find_map(|node| Some((&node.name, node.reason_not_to_join_unseen_cluster()?)))?;
        Some(format!(
            "{name} {reason}, and it is not known whether a running cluster has its data. An SST would replace that data."
        ))
    }

    /// Places the checks and remedies of a diagnosis on the nodes.
    pub(super) fn fault_of(&self, diagnosis: &Diagnosis) -> Fault {
        let mut checks = diagnosis.verify.clone();
        for check in checks.iter_mut().filter(|check| check.spec.target == RunOn::Every) {
            check.spec.nodes = self.nodes.iter().map(|node| node.name.clone()).collect();
        }
        let mut remedies: Vec<Remedy> = Vec::new();
        // An outage without a known cause has no remedy besides the steps that the planner derives from the states.
        for step in diagnosis.remedy.iter().filter(|_| diagnosis.source != Source::Model) {
            let mut remedy = self.to_remedy(step, diagnosis);
            // A configuration check has put an exact correction before the general form of the same fix.
            let follows_correction = matches!(&remedies[..], [Remedy { paste, .. }] if !paste.is_empty());
            if follows_correction && diagnosis.role.is_some() && remedy.kind == RemedyKind::Fix {
                remedy.kind = RemedyKind::Alternative;
            }
            remedies.push(remedy);
        }
        let needs_restart = remedies.iter().any(|fix| fix.kind == RemedyKind::Fix && fix.risk >= Risk::Restart);
        let changes_tls_files = remedies.iter().any(|remedy| remedy.kind == RemedyKind::ReloadTls)
            || (diagnosis.category == "tls" && !needs_restart);
        Fault { rank: diagnosis.rank, title: diagnosis.title.clone(), checks, remedies, changes_tls_files }
    }

    /// Returns whether the fix for a failed transfer is meant for a joiner that is a member. The transfer was then that of
    /// another node with the same name, or is over.
    fn concerns_synced_joiner(&self, diagnosis: &Diagnosis) -> bool {
        let Some(step) = diagnosis.remedy.iter().find(|step| step.detail.kind == RemedyKind::Fix) else { return false };
        let fix = self.to_remedy(step, diagnosis);
        let is_member =
            |name: &String| self.nodes.iter().any(|node| node.name == *name && node.condition == Condition::Member);
        fix.role == NodeRole::Joiner && !fix.nodes.is_empty() && fix.nodes.iter().all(is_member)
    }

    /// Adds a diagnosis as a fault, together with its prevention advice and the restarts that its fixes need.
    fn add_fault(&mut self, diagnosis: &Diagnosis) -> Fault {
        let mut fault = self.fault_of(diagnosis);
        for (remedy, step) in fault.remedies.iter_mut().zip(&diagnosis.remedy) {
            if let Some(then) = step.detail.then.as_ref().filter(|_| remedy.kind != RemedyKind::Prevention)
                && self.schedule_start(then, remedy, step.detail.kind, diagnosis)
            {
                remedy.text.clone_from(&then.fix_text);
            }
        }
        for advice in prevention(diagnosis) {
            if !self.prevention.contains(&advice) {
                self.prevention.push(advice);
            }
        }
        self.faults.push(fault.clone());
        fault
    }

    /// Marks the nodes that must be started after a remedy. Returns false if the plan will have no step for that,
    /// because they are unknown or are arbitrators.
    fn schedule_start(
        &mut self,
        then: &FollowUpDetail,
        remedy: &Remedy,
        kind: RemedyKind,
        diagnosis: &Diagnosis,
    ) -> bool {
        let names: Vec<String> = match (then.action, remedy.role) {
            (FollowUp::RollingRestart, _) => self.nodes.iter().map(|node| node.name.clone()).collect(),
            (FollowUp::StartJoiner, _) => then.joiners.clone(),
            (_, NodeRole::Every | NodeRole::Operator) => {
                diagnosis.nodes().filter(|_| diagnosis.node_known).map(str::to_owned).collect()
            }
            _ => remedy.nodes.clone(),
        };
        if names.is_empty() {
            return self.nodes.iter().any(|node| !node.condition.is_member() && node.condition != Condition::Unknown);
        }
        let is_restart = matches!(then.action, FollowUp::Restart | FollowUp::RollingRestart);
        let mut is_planned = false;
        for node in self.nodes.iter_mut().filter(|node| names.contains(&node.name)) {
            node.needs_restart = true;
            if kind == RemedyKind::Fix {
                node.has_pending_change |= is_restart;
                if !is_restart && node.host.is_none() && node.condition == Condition::Unknown {
                    node.condition = Condition::Unreachable;
                }
            }
            is_planned |= node.condition != Condition::Unknown;
        }
        is_planned
    }

    fn to_remedy(&self, remedy: &RemedyStep, diagnosis: &Diagnosis) -> Remedy {
        let detail = &remedy.detail;
        let mut nodes: Vec<String> = Vec::new();
        for target in &detail.targets {
            let named: Vec<&str> = match target.role {
                StepTarget::Node if diagnosis.node_known => diagnosis.nodes().collect(),
                StepTarget::Every => self.nodes.iter().map(|node| node.name.as_str()).collect(),
                _ => target.nodes.iter().map(String::as_str).collect(),
            };
            nodes.extend(named.into_iter().map(str::to_owned));
        }
        nodes.sort();
        nodes.dedup();
        let role = match detail.targets.first().map(|target| target.role) {
            None => NodeRole::Operator,
            Some(StepTarget::Node) if !diagnosis.node_known => NodeRole::Peer,
            Some(StepTarget::Node | StepTarget::Observer) => NodeRole::Faulty,
            Some(StepTarget::Peer) => NodeRole::Peer,
            Some(StepTarget::Donor) => NodeRole::Donor,
            Some(StepTarget::Joiner) => NodeRole::Joiner,
            Some(StepTarget::Every) => NodeRole::Every,
        };
        Remedy {
            kind: detail.kind,
            role,
            nodes,
            text: remedy.step.clone(),
            full_text: remedy.step.clone(),
            text_without_start: detail.then.as_ref().map(|then| then.fix_text.clone()),
            is_online: detail.is_online,
            run: detail.run.clone(),
            values: detail.values.clone(),
            paste: remedy.paste.clone(),
            risk: remedy.risk,
        }
    }

    /// Records what the remedies of a failure say about the nodes: which need a restart, and whose data must go.
    fn apply_remedies(&mut self, fault: &Fault, diagnosis: &Diagnosis) {
        // Which node has other data follows from votes and views, and not from who logged the error.
        let is_divergence_known = self.nodes.iter().any(|node| node.unique.is_some());
        let is_about_vote = diagnosis.category == "consistency";
        // A server that has left after an apply error is inconsistent, even if the lines of the vote are missing.
        for node in self.nodes.iter_mut().filter(|node| is_about_vote && diagnosis.node.contains(&node.name)) {
            node.is_damaged |= node.condition == Condition::Detached && node.unique.is_none();
        }
        let mut has_milder_remedy = false;
        for (remedy, original) in fault.remedies.iter().zip(&diagnosis.remedy) {
            let needs_restart = remedy.kind == RemedyKind::Restart
                || (remedy.kind == RemedyKind::Fix && remedy.risk >= Risk::Restart && original.detail.then.is_none());
            let is_targeted = |node: &&mut Node| remedy.role != NodeRole::Every && remedy.nodes.contains(&node.name);
            for node in self.nodes.iter_mut().filter(is_targeted) {
                node.needs_restart |= needs_restart;
                if remedy.kind == RemedyKind::Restart && node.host.is_none() && node.condition == Condition::Unknown {
                    node.condition = Condition::Unreachable;
                }
                // A healthy start is in progress, which may already be the SST that the remedy asks for.
                if node.condition == Condition::Joining && !node.is_failing_to_start {
                    continue;
                }
                let is_member = node.condition.is_member();
                match remedy.kind {
                    RemedyKind::Discard if is_divergence_known || (is_member && is_about_vote) => {}
                    RemedyKind::Discard => node.may_have_diverged = true,
                    RemedyKind::Rebuild if self.is_comparison && has_milder_remedy => node.may_need_rebuild = true,
                    RemedyKind::Rebuild if self.is_comparison => node.may_have_diverged = true,
                    RemedyKind::Rebuild if is_about_vote => node.may_need_rebuild |= !is_member,
                    RemedyKind::Rebuild if has_milder_remedy => node.may_need_rebuild = true,
                    RemedyKind::Rebuild => node.is_damaged = true,
                    _ => {}
                }
            }
            has_milder_remedy |= matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Restart);
        }
    }
}

impl Node {
    /// Returns whether only a person can tell if this node's data or that of the other nodes is right.
    pub fn is_contested(&self) -> bool {
        self.unique.as_ref().is_some_and(|unique| unique.is_contested)
    }

    /// Identifies the set of data that the node has. It is `None` for the cluster's own history.
    pub fn side(&self) -> Option<usize> {
        self.unique.as_ref().map(|unique| unique.side)
    }

    /// Returns the last seqno that the node is known to have reached.
    pub fn seqno(&self) -> Option<i64> {
        self.host.as_ref()?.seqno
    }

    /// Returns why the node must not join a primary component that the evidence does not show, as the predicate of a
    /// sentence. Returns `None` if nothing suggests that such a component lacks some of its writes.
    pub fn reason_not_to_join_unseen_cluster(&self) -> Option<&'static str> {
        let host =
            self.host.as_ref().filter(|_| !self.condition.is_member() && self.condition != Condition::Unknown)?;
        if host.runs_standalone && self.unique.is_none() {
            return Some("runs without Galera");
        }
        host.was_last_member.then_some("was the last member of its primary component")
    }

    /// Returns whether clients can write to the node.
    pub fn is_serving(&self) -> bool {
        let is_standalone = self.unique.as_ref().is_some_and(|unique| unique.reason == Divergence::Standalone);
        self.condition.is_member() || (self.condition == Condition::Detached && is_standalone)
    }

    /// Returns whether the node was started after a crash, and waits for the other members of its last view.
    pub fn is_waiting(&self) -> bool {
        self.condition == Condition::Joining && self.host.as_ref().is_some_and(|host| host.waits_for_saved_view)
    }

    /// Returns whether the node's current or next start has the position of its data. A node is assumed to if nothing
    /// shows its platform.
    pub fn starts_with_position(&self, condition: Condition) -> bool {
        match &self.host {
            Some(host) if self.is_waiting() && condition == Condition::Joining => host.started_with_position,
            Some(host) => host.platform.supervisor.table().recovers_position,
            None => self.supervisor.is_none_or(|supervisor| supervisor.table().recovers_position),
        }
    }

    fn from_status(document: &Document, status: &NodeStatus, failures: &[&Diagnosis]) -> Self {
        let (facts, name) = (&document.recovery, &status.node);
        let host = facts.hosts.iter().find(|host| host.node == *name).cloned();
        let unique = facts.unique_data.get(name).cloned();
        let history = document.history.nodes.iter().find(|history| history.node == *name);
        let failed_starts = history.map_or(0, |history| history.failed_starts);
        let live_state = host.as_ref().and_then(|host| host.live_state);
        let is_at_fault = unique.is_some() || failures.iter().any(|diagnosis| diagnosis.node.contains(name));
        let causes = || failures.iter().filter(|diagnosis| diagnosis.source != Source::Model);
        let is_host_unreachable = facts.unreachable_hosts.contains(name);
        let is_starting = host.as_ref().is_some_and(|host| host.is_starting);
        let has_serving_peer = document.now.iter().any(|other| other.node != *name && other.state.is_available());
        let state = live_state.unwrap_or(status.state);
        let is_standalone =
            unique.as_ref().is_some_and(|data| data.reason == Divergence::Standalone && !data.is_contested);
        let condition = match state {
            OperationalState::Synced | OperationalState::Running | OperationalState::Unknown if is_standalone => {
                Condition::Detached
            }
            // A server that waits for a primary component during startup has no state and accepts no connections.
            OperationalState::NonPrimary if is_starting || (failed_starts > 0 && live_state.is_none()) => {
                Condition::Joining
            }
            OperationalState::NonPrimary => Condition::NonPrimary,
            OperationalState::Joining => Condition::Joining,
            _ if status.state == OperationalState::Standalone && !is_at_fault => Condition::Unknown,
            OperationalState::Disconnected | OperationalState::Standalone if status.own_log => Condition::Detached,
            OperationalState::Disconnected | OperationalState::Unreachable | OperationalState::Stopping => {
                Condition::Unreachable
            }
            OperationalState::Unknown | OperationalState::Running if is_host_unreachable && !has_serving_peer => {
                Condition::Unreachable
            }
            OperationalState::Running => Condition::PresumedMember,
            OperationalState::Unknown if status.last_state.is_some_and(OperationalState::is_available) => {
                Condition::PresumedMember
            }
            OperationalState::Unknown | OperationalState::Standalone => Condition::Unknown,
            state if state.has_ended() => Condition::Down,
            _ => Condition::Member,
        };
        let has_failed_since_start = history.and_then(last_start).is_some_and(|start| {
            let mut related =
                causes().filter(|diagnosis| diagnosis.node.contains(name) || diagnosis.observed_by.contains(name));
            related.any(|diagnosis| diagnosis.latest.is_some_and(|(_, end)| end >= start))
        });
        let transfers = &document.history.transfers;
        let last_transfer = transfers.iter().rfind(|transfer| transfer.joiner == *name);
        let lacks_donor = last_transfer.is_some_and(|transfer| transfer.donor.is_none());
        // `failed_starts` includes a start that is still in progress.
        let is_failing_to_start = match condition {
            // A live probe may fall into the pause before the first automatic restart. A start that is requested during
            // that attempt would only wait for it, and it has the old configuration.
            Condition::Down => {
                let may_restart = failed_starts == 1 || status.unit.as_ref().is_some_and(|unit| unit.is_active);
                failed_starts >= 2 || (may_restart && live_state.is_some() && is_at_fault)
            }
            // A joiner keeps asking for a donor until one is free.
            Condition::Joining => {
                (has_failed_since_start && !lacks_donor) || (failed_starts >= 2 && causes().next().is_some())
            }
            _ => false,
        };
        let last_donation = transfers.iter().rfind(|transfer| transfer.donor.as_ref() == Some(name));
        let is_donating = last_donation.is_some_and(|transfer| transfer.outcome != TransferOutcome::Complete);
        Self {
            name: name.clone(),
            condition,
            unique,
            is_host_unreachable,
            is_desynced: condition.is_member()
                && match host.as_ref().and_then(|host| host.is_desync_on) {
                    Some(is_on) => is_on,
                    None => status.state == OperationalState::Donor && !is_donating,
                },
            is_masked: !condition.is_member() && status.unit.as_ref().is_some_and(|unit| unit.is_masked),
            has_saved_view: failed_starts == 0
                && !matches!(status.state, OperationalState::Aborted | OperationalState::Disconnected)
                && host.as_ref().is_none_or(|host| !host.has_left_cleanly),
            is_failing_to_start,
            has_unfinished_transfer: last_transfer
                .is_some_and(|transfer| transfer.outcome != TransferOutcome::Complete),
            host,
            ..Self::default()
        }
    }
}

/// Returns the cluster time at which the node's last server process started.
fn last_start(history: &NodeHistory) -> Option<NaiveDateTime> {
    Some(history.lifetimes.last()?.started.as_ref()?.at?.truncated_to_second())
}

/// Returns the unresolved diagnoses of at least the given severity, without those that another one covers.
fn open_diagnoses(document: &Document, min_severity: Severity) -> Vec<&Diagnosis> {
    let is_open = |diagnosis: &&Diagnosis| {
        diagnosis.severity >= min_severity && !diagnosis.is_resolved() && !diagnosis.is_refuted()
    };
    let open: Vec<&Diagnosis> = document.diagnoses.iter().filter(is_open).collect();
    let has_cause = |node: &str| {
        open.iter().any(|cause| cause.role == Some(Role::Cause) && !cause.follows_error && cause.node.contains(node))
    };
    let is_explained = |diagnosis: &Diagnosis| {
        (diagnosis.role == Some(Role::Symptom) || diagnosis.follows_error) && diagnosis.nodes().all(has_cause)
    };
    // A configuration check often finds the same fault again, in the files instead of the logs.
    let is_repeated = |check: &Diagnosis| {
        let covers = |logged: &&Diagnosis| {
            logged.role.is_some()
                && logged.category == check.category
                && check.nodes().all(|node| logged.node.contains(node))
        };
        check.role.is_none() && check.stall.is_none() && open.iter().any(covers)
    };
    open.iter().copied().filter(|diagnosis| !is_explained(diagnosis) && !is_repeated(diagnosis)).collect()
}

/// Returns the prevention advice of a diagnosis, and the built-in procedures that cover it.
fn prevention(diagnosis: &Diagnosis) -> Vec<String> {
    let remedies = diagnosis.remedy.iter().filter(|remedy| remedy.detail.kind == RemedyKind::Prevention);
    let related = procedures().iter().filter(|procedure| procedure.rules.contains(&diagnosis.rule));
    let related = related.map(|procedure| format!("{}: see `galera-rca runbook {}`.", procedure.title, procedure.id));
    remedies.map(|remedy| remedy.step.clone()).chain(related).collect()
}

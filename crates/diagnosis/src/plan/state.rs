//! The input of the planner, and its derivation from a document. No other part of the planner reads a document.

use chrono::NaiveDateTime;
use galera_rca_document::command::CommandValues;
use galera_rca_document::history::{NodeHistory, Vote};
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::recovery::{FollowUpDetail, HostFacts};
use galera_rca_document::{Diagnosis, DiagnosisCheck, Document, RemedyStep};
use galera_rca_log::parse::vocabulary::TransferOutcome;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{FollowUp, RemedyKind, Risk, Role, RunOn, Severity, StepTarget};
use galera_rca_rules::tables::procedures;

use super::NodeRole;

/// Everything that the planner knows about the cluster.
#[derive(Clone, Debug, Default)]
pub struct ClusterState {
    /// The data nodes, without those that the operator gave up.
    pub nodes: Vec<Node>,
    /// The names of the arbitrators that are known not to run.
    pub stopped_arbitrators: Vec<String>,
    /// The open faults, most important first.
    pub faults: Vec<Fault>,
    /// The node that is safe to bootstrap according to the positions of all nodes.
    pub bootstrap: Option<String>,
    /// The reasons why the positions do not prove such a node.
    pub bootstrap_doubts: Vec<String>,
    /// Whether one of those reasons is that the inputs may not cover all nodes.
    pub may_lack_nodes: bool,
    pub choices: OperatorChoices,
    /// Advice for after the recovery.
    pub prevention: Vec<String>,
}

/// The decisions that only a person can make.
#[derive(Clone, Debug, Default)]
pub struct OperatorChoices {
    /// The node whose data is right, if the nodes disagree.
    pub keep: Option<String>,
    /// The nodes that are permanently lost.
    pub without: Vec<String>,
    /// The number of nodes in the cluster, if the logs do not show it.
    pub size: Option<usize>,
}

/// One node of the cluster.
#[derive(Clone, Debug, Default)]
pub struct Node {
    pub name: String,
    pub condition: Condition,
    pub data: DataState,
    /// Whether its start fails and may be repeated, so that it must be stopped before the cause is fixed.
    pub is_failing_to_start: bool,
    /// Whether its last state transfer did not complete, so that the donor may still be working on it.
    pub has_unfinished_transfer: bool,
    /// Whether a diagnosis says that it does not recover without a restart.
    pub needs_restart: bool,
    /// Whether a fix takes effect only at its next start, even if it is a member.
    pub has_pending_change: bool,
    /// Whether a diagnosis suggests an SST in case its fix does not help.
    pub may_need_rebuild: bool,
    /// The facts from its own log. `None` if it is known only from other logs.
    pub host: Option<HostFacts>,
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

    /// Returns whether the server accepts connections, as far as is known.
    pub fn accepts_connections(self) -> bool {
        self.is_member() || matches!(self, Self::NonPrimary | Self::Detached)
    }
}

/// Whether a node's data can be kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum DataState {
    #[default]
    Trusted,
    /// Its files are corrupt.
    Damaged,
    /// It lost an inconsistency vote, so its next start is an SST.
    Outvoted {
        /// The affected table as `schema.table`, if known.
        table: Option<String>,
        /// True if it applied the write-set on which the majority failed.
        may_be_right: bool,
    },
    /// It may have transactions that the cluster lacks.
    Diverged,
}

impl DataState {
    /// Returns whether the node may have the only copy of some data.
    pub fn may_be_unique(&self) -> bool {
        matches!(self, Self::Outvoted { .. } | Self::Diverged)
    }

    /// Returns whether only a person can tell if this data or that of the other nodes is right.
    pub fn is_contested(&self) -> bool {
        matches!(self, Self::Diverged | Self::Outvoted { may_be_right: true, .. })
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
}

/// A remedy step with the nodes on which it is done.
#[derive(Clone, Debug)]
pub struct Remedy {
    pub kind: RemedyKind,
    pub role: NodeRole,
    /// Empty if the logs do not name the nodes.
    pub nodes: Vec<String>,
    pub text: String,
    /// Whether it needs a primary component.
    pub is_online: bool,
    /// The templates of the commands for a root shell on a systemd host, and their values.
    pub run: Vec<String>,
    pub values: CommandValues,
    pub paste: String,
    pub risk: Risk,
}

impl ClusterState {
    /// Derives the state from the node states, the open diagnoses, the history and the bootstrap decision.
    pub fn from_document(document: &Document, choices: &OperatorChoices) -> Self {
        let mut state = Self {
            bootstrap: document.recovery.bootstrap.clone(),
            bootstrap_doubts: document.recovery.bootstrap_doubts.clone(),
            choices: choices.clone(),
            may_lack_nodes: document.recovery.may_lack_nodes,
            ..Self::default()
        };
        let failures = open_diagnoses(document, Severity::Error);
        for status in document.now.iter().filter(|status| !choices.without.contains(&status.node)) {
            let node = Node::from_status(document, status, &failures);
            if !node.host.as_ref().map_or(node.name == "garb", |host| host.is_arbitrator) {
                state.nodes.push(node);
            } else if node.condition == Condition::Down {
                state.stopped_arbitrators.push(node.name);
            }
        }
        for diagnosis in &failures {
            let fault = state.add_fault(diagnosis);
            state.apply_remedies(document, &fault, diagnosis);
        }
        state.mark_outvoted(document);
        state.mark_split_brain(document, &failures);
        // Warnings must not distract from an outage, but they are worth a plan of their own.
        let is_intact = |node: &Node| node.condition.is_member() || node.condition == Condition::Unknown;
        if failures.is_empty() && state.nodes.iter().all(is_intact) {
            let warnings = open_diagnoses(document, Severity::Warning);
            let logged = warnings.into_iter().filter(|diagnosis| diagnosis.role.is_some() || diagnosis.stall.is_some());
            for diagnosis in logged {
                state.add_fault(diagnosis);
            }
        }
        state
    }

    /// Adds a diagnosis as a fault, together with its prevention advice and the restarts that its fixes need.
    fn add_fault(&mut self, diagnosis: &Diagnosis) -> Fault {
        let mut checks = diagnosis.verify.clone();
        for check in checks.iter_mut().filter(|check| check.spec.target == RunOn::Every) {
            check.spec.nodes = self.nodes.iter().map(|node| node.name.clone()).collect();
        }
        let mut remedies: Vec<Remedy> = Vec::new();
        for step in &diagnosis.remedy {
            let mut remedy = self.to_remedy(step, diagnosis);
            if let Some(then) = step.detail.then.as_ref().filter(|_| remedy.kind != RemedyKind::Prevention)
                && self.schedule_start(then, &remedy, diagnosis)
            {
                remedy.text.clone_from(&then.fix_text);
            }
            // A configuration check has put an exact correction before the general form of the same fix.
            let follows_correction = matches!(&remedies[..], [Remedy { paste, .. }] if !paste.is_empty());
            if follows_correction && diagnosis.role.is_some() && remedy.kind == RemedyKind::Fix {
                remedy.kind = RemedyKind::Alternative;
            }
            remedies.push(remedy);
        }
        for advice in prevention(diagnosis) {
            if !self.prevention.contains(&advice) {
                self.prevention.push(advice);
            }
        }
        let fault = Fault { rank: diagnosis.rank, title: diagnosis.title.clone(), checks, remedies };
        self.faults.push(fault.clone());
        fault
    }

    /// Marks the nodes that must be started after a remedy. Returns false if the plan will have no step for that,
    /// because they are unknown or are arbitrators.
    fn schedule_start(&mut self, then: &FollowUpDetail, remedy: &Remedy, diagnosis: &Diagnosis) -> bool {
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
            if remedy.kind == RemedyKind::Fix {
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
            is_online: detail.is_online,
            run: detail.run.clone(),
            values: detail.values.clone(),
            paste: remedy.paste.clone(),
            risk: remedy.risk,
        }
    }

    /// Records what the remedies of a failure say about the nodes: which need a restart, and whose data must go.
    fn apply_remedies(&mut self, document: &Document, fault: &Fault, diagnosis: &Diagnosis) {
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
                // Which member has the wrong data follows from votes and views, and not from who logged the error.
                let is_member = node.condition.is_member();
                match remedy.kind {
                    RemedyKind::Discard if !is_member && !has_won_vote(document, &node.name, diagnosis) => {
                        node.data = DataState::Diverged;
                    }
                    RemedyKind::Rebuild if diagnosis.category == "consistency" => {
                        if node.condition == Condition::Detached {
                            node.data = DataState::Outvoted { table: None, may_be_right: false };
                        }
                        node.may_need_rebuild |= !is_member;
                    }
                    RemedyKind::Rebuild if has_milder_remedy => node.may_need_rebuild = true,
                    RemedyKind::Rebuild if node.data == DataState::Trusted => node.data = DataState::Damaged,
                    _ => {}
                }
            }
            has_milder_remedy |= matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Restart);
        }
    }

    /// Marks the nodes that lost a vote and have not received the cluster's data since.
    fn mark_outvoted(&mut self, document: &Document) {
        for node in &mut self.nodes {
            let Some(vote) = lost_vote(document, &node.name) else { continue };
            if !node.condition.is_member() && node.condition != Condition::Joining {
                node.data = DataState::Outvoted { table: vote.table.clone(), may_be_right: vote.majority_may_be_wrong };
            }
        }
    }

    /// Marks the nodes whose data must go because there are two primary components, or because the operator chose
    /// another node's data. If two sides are equally good, both are marked.
    fn mark_split_brain(&mut self, document: &Document, failures: &[&Diagnosis]) {
        let discards = |diagnosis: &&&Diagnosis| {
            diagnosis.category != "consistency"
                && diagnosis.remedy.iter().any(|remedy| remedy.detail.kind == RemedyKind::Discard)
        };
        let blamed: Vec<&str> = failures.iter().filter(discards).flat_map(|diagnosis| diagnosis.nodes()).collect();
        let keep = self.choices.keep.as_deref();
        let members: Vec<&Node> = self.nodes.iter().filter(|node| node.condition.is_member()).collect();
        let names: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
        let view = |node: &Node| {
            let mut views = document.history.views.iter();
            let last = views.rfind(|view| view.confirmed_by.iter().any(|position| position.node == node.name));
            // A member that is listed by its UUID could be any node.
            let is_usable = |members: &&Vec<String>| {
                members.contains(&node.name)
                    && members.iter().all(|name| names.contains(&name.as_str()) || name == "garb")
            };
            last.filter(|view| view.primary).map(|view| &view.members).filter(is_usable)
        };
        let excludes = |node: &Node, other: &Node| view(node).map(|members| !members.contains(&other.name));
        let are_apart = |left: &Node, right: &Node| {
            let verdicts = [excludes(left, right), excludes(right, left)];
            if blamed.is_empty() {
                verdicts == [Some(true); 2] && [left.condition, right.condition] == [Condition::Member; 2]
            } else {
                verdicts.contains(&Some(true)) && !verdicts.contains(&Some(false))
            }
        };
        let merit = |node: &Node| {
            let is_kept = keep.is_some_and(|keep| {
                keep == node.name || view(node).is_some_and(|view| view.iter().any(|name| name == keep))
            });
            (is_kept, view(node).map_or(usize::MAX, Vec::len), !blamed.contains(&node.name.as_str()))
        };
        let is_kept_outside = keep.is_some_and(|keep| !members.iter().any(|node| node.name == keep));
        let mut losers = Vec::new();
        for node in &self.nodes {
            let loses = node.condition.is_member()
                && members.iter().any(|&other| are_apart(node, other) && merit(other) >= merit(node));
            losers.push(loses || is_kept_outside);
        }
        for (node, loses) in self.nodes.iter_mut().zip(losers) {
            if keep == Some(node.name.as_str()) {
                node.data = DataState::Trusted;
            } else if loses {
                node.data = DataState::Diverged;
            }
        }
    }
}

impl Node {
    fn from_status(document: &Document, status: &NodeStatus, failures: &[&Diagnosis]) -> Self {
        let host = document.recovery.hosts.iter().find(|host| host.node == status.node).cloned();
        let history = document.history.nodes.iter().find(|history| history.node == status.node);
        let failed_starts = history.map_or(0, |history| history.failed_starts);
        let live_state = host.as_ref().and_then(|host| host.live_state);
        let is_at_fault = failures.iter().any(|diagnosis| diagnosis.node.contains(&status.node));
        let condition = match live_state.unwrap_or(status.state) {
            // A server that waits for a primary component during startup accepts no connections.
            OperationalState::NonPrimary if failed_starts > 0 && live_state.is_none() => Condition::Joining,
            OperationalState::NonPrimary => Condition::NonPrimary,
            OperationalState::Joining => Condition::Joining,
            _ if status.state == OperationalState::Standalone && !is_at_fault => Condition::Unknown,
            OperationalState::Disconnected | OperationalState::Standalone if status.own_log => Condition::Detached,
            OperationalState::Disconnected | OperationalState::Unreachable | OperationalState::Stopping => {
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
            let mut related = failures.iter().filter(|diagnosis| {
                diagnosis.node.contains(&status.node) || diagnosis.observed_by.contains(&status.node)
            });
            related.any(|diagnosis| diagnosis.latest.is_some_and(|(_, end)| end >= start))
        });
        // `failed_starts` includes a start that is still in progress.
        let is_failing_to_start = match condition {
            // A live probe may fall into the pause before the first automatic restart. A start that is requested during
            // that attempt would only wait for it, and it has the old configuration.
            Condition::Down => failed_starts >= 2 || (failed_starts == 1 && live_state.is_some() && is_at_fault),
            Condition::Joining => has_failed_since_start || (failed_starts >= 2 && !failures.is_empty()),
            _ => false,
        };
        let last_transfer = document.history.transfers.iter().rfind(|transfer| transfer.joiner == status.node);
        let has_unfinished_transfer =
            last_transfer.is_some_and(|transfer| transfer.outcome != TransferOutcome::Complete);
        let name = status.node.clone();
        Self { name, condition, is_failing_to_start, has_unfinished_transfer, host, ..Self::default() }
    }
}

/// Returns the cluster time at which the node's last server process started.
fn last_start(history: &NodeHistory) -> Option<NaiveDateTime> {
    Some(history.lifetimes.last()?.started.as_ref()?.at?.truncated_to_second())
}

/// Returns the last vote that expelled the node, unless the node has been synced since.
fn lost_vote<'a>(document: &'a Document, node: &str) -> Option<&'a Vote> {
    let vote = document.history.votes.iter().rfind(|vote| vote.expelled.iter().any(|name| name == node))?;
    let runs =
        document.history.nodes.iter().filter(|history| history.node == node).flat_map(|history| &history.lifetimes);
    let last_synced = runs.filter_map(|run| run.synced.as_ref()?.at).max();
    (last_synced <= vote.at || vote.at.is_none()).then_some(vote)
}

/// Returns whether a consistency diagnosis concerns a node that won the last vote, and whose data is therefore kept.
fn has_won_vote(document: &Document, node: &str, diagnosis: &Diagnosis) -> bool {
    let has_won = |vote: &Vote| !vote.expelled.is_empty() && !vote.expelled.iter().any(|name| name == node);
    diagnosis.category == "consistency" && document.history.votes.last().is_some_and(has_won)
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

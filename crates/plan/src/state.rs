//! The state of a cluster as the planner and its safety check read it.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Gtid;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_model::cluster::data_history::{Reason, SideId};
use galera_rca_model::cluster::last_view::LastView;
use galera_rca_model::cluster::live::UnitState;
use galera_rca_model::cluster::replaced_data::has_transactions_of_last_member;
use galera_rca_model::cluster::runs::{LastRun, ServerRuns};
use galera_rca_model::cluster::sizes::TransferSizes;
use galera_rca_model::platform::is_stateful_set_pod;
use galera_rca_node::storage::Storage;
use galera_rca_node::supervision::Hold;
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::timestamp::ReportTimestamp;

use crate::host::Host;
use crate::layout::FileKind;
use crate::shell::Shell;

/// Everything that a plan knows about the cluster.
#[derive(Clone, Debug, Default)]
pub struct ClusterState {
    /// The data nodes, without those that the operator gave up.
    pub nodes: Vec<Node>,
    /// The members without data.
    pub arbitrators: Vec<Node>,
    /// The platforms of the nodes whose containers were collected.
    pub platforms: BTreeMap<NodeId, Platform>,
    /// The platform that the log of an operator or of one of its jobs shows.
    pub operator_platform: Option<Platform>,
    /// The node that is safe to bootstrap according to the positions of all nodes, once they are all stopped.
    pub bootstrap: Option<NodeId>,
    /// The reasons why the positions do not prove such a node.
    pub bootstrap_doubts: Vec<String>,
    /// The value of [`crate::Plan::positions`].
    pub positions: Vec<String>,
    /// The data node that left service last, if it was then the only one in its primary component.
    pub last_member: Option<NodeId>,
    /// Whether one of those reasons is that the inputs may not cover all nodes.
    pub may_lack_nodes: bool,
    /// Whether one of those reasons is that the nodes may have different histories.
    pub may_have_split: bool,
    /// The state UUID of the main primary component, or of the last one.
    pub state_uuid: Option<String>,
    /// Whether the last primary component may have had members that are not among `nodes` and `arbitrators`.
    pub has_unseen_members: bool,
    /// Set if `pc.recovery` cannot complete although no member is missing. It does once the listed nodes are stopped. If
    /// none is listed, only a bootstrap is safe.
    pub recovery_blockers: Option<Vec<NodeId>>,
    /// The latest time that the evidence covers.
    pub evidence_end: Option<ReportTimestamp>,
    /// A cluster time before any node wrote data that the others lack, if the logs show one.
    pub parted_at: Option<NaiveDateTime>,
    /// The reasons why the evidence is not current, or not from one cluster.
    pub gaps: Vec<EvidenceGap>,
    pub choices: OperatorChoices,
    /// Who has named the node in `choices.keep`.
    pub keep_basis: KeepBasis,
    /// Whether the state comes from `galera-rca compare`.
    pub is_comparison: bool,
    /// Whether the evidence is the log of one member, and does not show that the cluster has no nodes besides those it names.
    pub may_have_unnamed_peers: bool,
    /// Set if the evidence is the log of one member, and nothing says that the cluster has no other.
    pub only_log: Option<OnlyLog>,
}

/// What the log of one member says about the others.
#[derive(Clone, Debug, Default)]
pub struct OnlyLog {
    /// The hosts in the `wsrep_cluster_address` of its last start. They are untrusted, and may be outdated.
    pub listed_hosts: Vec<String>,
}

/// The decisions that only a person can make.
#[derive(Clone, Debug, Default)]
pub struct OperatorChoices {
    /// The node whose data is right, if the nodes disagree.
    pub keep: Option<NodeId>,
    /// The nodes that are permanently lost.
    pub without: Vec<NodeId>,
    /// The number of nodes in the cluster, if the logs do not show it.
    pub size: Option<usize>,
    /// The directory in which data is saved. It must have passed [`crate::host::usable_directory`].
    pub save_to: Option<String>,
}

/// Why a plan keeps the data of one node. Only the choice of an operator suspends a safety rule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum KeepBasis {
    /// The operator has named it with `--keep`.
    #[default]
    Chosen,
    /// The plan recommends it, and continues after the step in which a person decides.
    Recommended,
    /// The other clusters are empty and were bootstrapped by mistake, so nobody is asked.
    Inferred,
}

/// A reason why the evidence does not show the present state of one cluster, so that a plan must not change anything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EvidenceGap {
    /// The logs are from clusters that have never shared a view or a history. Each has a list of its nodes.
    SeveralClusters {
        clusters: Vec<Vec<NodeId>>,
        may_be_one: bool,
        /// A node of the cluster that was in service first, if the others look like bootstraps by mistake.
        recommended: Option<NodeId>,
    },
    /// Peers saw the node as a member after its log ends.
    StaleLog { node: NodeId },
    /// A node stayed primary without quorum, and no log of this node of the other side covers that time.
    OtherSideMissing { node: NodeId },
    /// `--since` or `--until` has excluded lines.
    TimeWindow,
}

/// One node of the cluster.
#[derive(Clone, Debug, Default)]
pub struct Node {
    pub id: NodeId,
    pub condition: Condition,
    /// Whether a status query or the process list shows the condition. Those are newer than the log.
    pub is_observed: bool,
    /// Whether its evidence comes from `collect`, and so includes its files and its status.
    pub is_collected: bool,
    /// Set if the model shows that it may have writes that the cluster lacks. No fault changes this.
    pub unique: Option<UniqueData>,
    /// Whether it is ahead of a bootstrap by fewer transactions than the cluster has committed since.
    pub has_fewer_own_writes: bool,
    /// Whether it may have applied a write-set on which the winners of a vote failed.
    pub has_outvoted_write: bool,
    /// Whether a running primary component has all of the data that the evidence shows the node to have.
    pub is_data_in_cluster: bool,
    /// Whether its own log reaches back to its last membership, and lacks no line since.
    pub has_own_history: bool,
    /// Whether it may start with no more than a test of its `grastate.dat`: it is a member, has no database of a user, or
    /// both its own history and that of the cluster show that it has nothing more.
    pub is_data_proven: bool,
    /// Whether it may have rows that never got a seqno, as in a MyISAM table.
    pub has_unreplicated_rows: bool,
    /// Whether `collect` has listed the files of its tables, which show their engines.
    pub are_engines_known: bool,
    /// The time on its own clock at which its evidence ends, if it is out of service.
    pub evidence_end: Option<Timestamp>,
    /// The state UUID of its data, unless that is unknown or all zeros.
    pub state_uuid: Option<String>,
    /// The host at which its peers reach it. It is untrusted.
    pub address: Option<String>,
    /// The port on which it listens for group communication, if its log shows that.
    pub group_port: Option<u16>,
    pub position: Position,
    /// The seqno at which it left its last known primary component, if it is out of service and was not collected.
    pub departure_seqno: Option<i64>,
    /// The seqno of its last shutdown, if its files are from an earlier time, as after a restore.
    pub seqno_before_restore: Option<i64>,
    /// Its log begins with its installation, and nothing shows it in a cluster since.
    pub has_never_joined: bool,
    /// Whether its log or its state file shows that it has been in a primary component.
    pub was_member: bool,
    /// Whether the collected `grastate.dat` has a seqno other than -1.
    pub has_saved_seqno: bool,
    /// Whether `grastate.dat` has `safe_to_bootstrap: 1`.
    pub is_marked_safe: bool,
    /// Whether `collect` has found no `grastate.dat` on the stopped node.
    pub lacks_state_file: bool,
    /// Whether the node has never been a member, and its data directory has no database of a user.
    pub is_new: bool,
    /// No start since the installation has loaded the provider, and no option file shows that the next one would.
    pub may_lack_galera_options: bool,
    /// Whether its last SST has not completed, and its data directory has no database of a user.
    pub was_emptied_by_sst: bool,
    /// Whether its data came from an SST with rsync, and it has not been in service since.
    pub has_unused_rsync_sst: bool,
    /// Whether `grastate.dat` has the all-zero UUID.
    pub has_nil_state_uuid: bool,
    /// Its data directory according to `collect`, and the sizes there.
    pub storage: Storage,
    /// The sizes of its SST, if one is running or has failed.
    pub transfer: Option<TransferSizes>,
    /// Whether its name comes only from the name of an input, and is probably not that of a host.
    pub has_placeholder_name: bool,
    pub last_service: LastService,
    pub runs: ServerRuns,
    /// Whether its server is starting, and has found no primary component.
    pub awaits_primary: bool,
    /// It awaits a primary component, although it is connected to all listed hosts.
    pub has_met_all: bool,
    /// Its relation to the last primary view. While a node is serving, it has its default value unless only the old
    /// lines of its peers show the state of this one.
    pub last_view: LastView,
    /// Whether it has been without quorum since it was last in service.
    pub has_lost_quorum: bool,
    /// Whether its log ends in service, but lacks the loss of a member that has died.
    pub has_missed_death: bool,
    /// Whether it stays in service, and its quorum may depend on peers that keep crashing.
    pub depends_on_crashed_peers: bool,
    pub last_transfer: LastTransfer,
    /// The donor of that transfer.
    pub donor: Option<NodeId>,
    /// Whether its server ended while it was a member and has not been started since, so that it still has the view
    /// that pc.recovery needs.
    pub has_saved_view: bool,
    /// Whether it is a member that is desynced without being the donor of a transfer.
    pub is_desynced: bool,
    /// What its commands depend on. `None` if the node is known only from other logs.
    pub host: Option<Host>,
    /// What runs its container, if `collect` has described that. A pod that does not exist has no log to show it.
    pub supervisor: Option<Supervisor>,
    /// The state of its systemd unit, if `collect` has recorded it.
    pub unit: Option<UnitState>,
    /// Whether its container is one that an interrupted recovery has left, which only a play can replace.
    pub has_bootstrap_container: bool,
    /// What keeps Pacemaker from starting its server.
    pub holds: Vec<Hold>,
    /// Whether `collect` has recorded the state of Pacemaker on its host, so that `holds` is complete.
    pub are_holds_known: bool,
    /// Whether Pacemaker has rejected its last start. It then keeps starting and stopping the server.
    pub is_refused_by_supervisor: bool,
    /// Whether Pacemaker keeps bootstrapping and stopping it, which shows that no other node is Primary.
    pub is_in_bootstrap_loop: bool,
    /// Whether `collect` could not reach its host.
    pub is_host_unreachable: bool,
    /// What the faults demand. It has its default value in the state that the safety check reads.
    pub needs: Needs,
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

/// Where the data of a node ends.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Position {
    #[default]
    Unknown,
    /// The server logged this seqno while it was running.
    AtLeast(i64),
    /// A status query or a state file shows this seqno, but nothing proves that the server has stopped there.
    Current(i64),
    /// The server has stopped, and saved this position in a clean shutdown.
    Saved(Gtid),
    /// The server has stopped, and a recovery read this position from its data. It is not in `grastate.dat`.
    Recovered(Gtid),
    /// The data is at this seqno, although the log shows that the node had reached a higher one.
    OlderThanLog(i64),
}

impl Position {
    /// Returns the last seqno that the node is known to have reached.
    pub fn seqno(&self) -> Option<i64> {
        match self {
            Self::Unknown => None,
            Self::AtLeast(seqno) | Self::Current(seqno) | Self::OlderThanLog(seqno) => Some(*seqno),
            Self::Saved(gtid) | Self::Recovered(gtid) => Some(gtid.seqno),
        }
    }

    /// Returns the position at which the server is proven to have stopped.
    pub fn at_stop(&self) -> Option<&Gtid> {
        match self {
            Self::Saved(gtid) | Self::Recovered(gtid) => Some(gtid),
            _ => None,
        }
    }
}

/// With which other nodes a server last accepted writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LastService {
    /// With other data nodes, as far as is known.
    #[default]
    Shared,
    /// As the only data node of a primary component.
    LastMember,
    /// Without Galera, and it still runs like that.
    Standalone,
}

/// How the last state transfer to a node went.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LastTransfer {
    /// It is complete, or there was none.
    #[default]
    Complete,
    /// It did not complete, so the donor may still be working on it.
    Unfinished,
    /// It is in progress.
    Running {
        /// The cluster time of its request.
        requested_at: Option<NaiveDateTime>,
        /// Earlier starts have failed, and this one has already run longer than each of them.
        has_outlasted_failures: bool,
    },
    /// The node has not been given a donor.
    WithoutDonor,
}

/// What the faults demand of a node.
#[derive(Clone, Copy, Debug, Default)]
pub struct Needs {
    pub data: Suspicion,
    /// Its start fails and may be repeated, so it must be stopped before the cause is fixed.
    pub is_failing_to_start: bool,
    /// It does not recover without a restart.
    pub restart: bool,
    /// A fix takes effect only at its next start, even if it is a member.
    pub has_pending_change: bool,
    /// It may have rows in any table that no other node has.
    pub has_local_rows: bool,
    /// An SST has left it without tables that another node has, so its data is never recommended.
    pub lacks_tables: bool,
}

/// What a fault says about the data of a node, from the mildest statement to the gravest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Suspicion {
    #[default]
    None,
    /// An SST helps if the fix does not.
    MayNeedRebuild,
    /// Its files are corrupt.
    Damaged,
    /// It may have writes that the cluster lacks.
    MayHaveDiverged,
}

/// Data on one node that may exist nowhere else. It must be saved before the node starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UniqueData {
    pub origin: Origin,
    /// Whether only a person can tell if this data or that of the other nodes is right.
    pub is_contested: bool,
    pub side: Side,
    /// The table of a lost vote as `schema.table`, if known.
    pub table: Option<String>,
}

/// What says that a node may have writes that the cluster lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The model's history of the data. The fields are those of its `Divergence`.
    History { reason: Reason, is_likely: bool },
    /// `compare` found that its data differs.
    Comparison,
    /// Only a fault says so.
    Fault,
    /// The operator chose the data of a node with another history.
    NotKept,
}

/// Identifies a set of data other than the cluster's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// A side in the model's history of the data.
    History(SideId),
    /// The group with this index among unrelated clusters, or among the sides of a stopped cluster.
    Group(usize),
    /// The node with this index, which the model's history does not set apart.
    Suspected(usize),
    /// All nodes whose data the operator has rejected.
    NotKept,
}

impl UniqueData {
    /// Creates data about which only a person can decide.
    pub fn contested(origin: Origin, side: Side) -> Self {
        Self { origin, is_contested: true, side, table: None }
    }
}

impl ClusterState {
    /// Returns the node with the highest seqno, if all nodes are stopped at known positions of one history.
    pub(crate) fn most_advanced_node(&self) -> Option<&NodeId> {
        let positions: Vec<_> =
            self.nodes.iter().map(|node| Some((node.position.at_stop()?, node))).collect::<Option<_>>()?;
        let (highest, node) = positions.iter().max_by_key(|(position, _)| position.seqno)?;
        let is_one_history =
            positions.iter().all(|(position, node)| position.uuid == highest.uuid && node.unique.is_none());
        (is_one_history && !self.may_lack_nodes && !self.may_have_split).then_some(&node.id)
    }

    /// Returns whether Pacemaker keeps bootstrapping a node and stopping it again.
    pub(crate) fn has_bootstrap_loop(&self) -> bool {
        self.nodes.iter().any(|node| node.is_in_bootstrap_loop)
    }

    /// Records that the data of the node `kept` is kept. The nodes of other clusters must then join its cluster.
    pub(crate) fn keep(&mut self, kept: &NodeId, basis: KeepBasis) {
        (self.choices.keep, self.keep_basis) = (Some(kept.clone()), basis);
        let is_decided = |gap: &mut EvidenceGap| matches!(gap, EvidenceGap::SeveralClusters { may_be_one: true, .. });
        let Some(EvidenceGap::SeveralClusters { clusters, .. }) = self.gaps.extract_if(.., is_decided).next() else {
            return;
        };

        let origin = Origin::History { reason: Reason::OtherUuid, is_likely: true };
        for (index, members) in clusters.iter().enumerate().filter(|(_, members)| !members.contains(kept)) {
            for node in self.nodes.iter_mut().filter(|node| members.contains(&node.id)) {
                node.unique.get_or_insert(UniqueData::contested(origin, Side::Group(index)));
            }
        }
        self.parted_at = None;
    }

    /// Returns whether any input is from a node. What its peers have logged is not enough to clear its data.
    pub(crate) fn has_evidence_of(&self, node: &Node) -> bool {
        node.host.is_some() || node.is_observed || node.supervisor.is_some() || self.is_comparison
    }

    /// Returns whether a plan may stop a node. In the log of one node, a healthy majority looks like a lost peer.
    pub(crate) fn may_stop(&self, node: &Node) -> bool {
        self.only_log.is_none() || self.has_evidence_of(node)
    }

    /// Returns the node that `--keep` names.
    pub fn kept_node(&self) -> Option<&Node> {
        self.nodes.iter().find(|node| Some(&node.id) == self.choices.keep.as_ref())
    }

    /// Returns whether the operator has chosen the data to keep, and so accepts that other servers are stopped.
    pub fn is_keep_chosen(&self) -> bool {
        self.kept_node().is_some() && self.keep_basis == KeepBasis::Chosen
    }

    /// Returns whether an SST has left `node` with data files but without their redo log, so that no start can succeed.
    /// rsync does that if a node has its redo log outside the data directory.
    pub(crate) fn lacks_redo_log(&self, node: &Node) -> bool {
        let mut files = self.nodes.iter().flat_map(|other| &other.host).flat_map(|host| &host.layout.separate_files);
        node.has_unused_rsync_sst && node.runs.failed_starts > 0 && files.any(|set| set.kind == FileKind::RedoLog)
    }

    /// Returns whether all servers with a log have died under Pacemaker, which has begun to compare their positions. It then
    /// bootstraps the cluster by itself, unless a node does not report.
    pub fn may_pacemaker_recover(&self) -> bool {
        let mut logged = self.nodes.iter().filter_map(|node| Some((node, node.host.as_ref()?))).peekable();
        logged.peek().is_some()
            && self.nodes.iter().all(|node| node.unique.is_none() && node.holds.is_empty())
            && logged.all(|(node, host)| {
                host.platform.restarts_servers()
                    && node.condition == Condition::Down
                    && node.runs.is_position_read_after_death
            })
    }

    /// Returns whether the files of a node that had left earlier show that it has been a primary component since.
    pub(crate) fn has_unexplained_last_member(&self) -> bool {
        self.nodes.iter().any(|node| {
            (node.last_view, node.last_service) == (LastView::LeftEarlier, LastService::LastMember)
                && node.unique.is_none()
                && !node.is_data_in_cluster
        })
    }

    /// Iterates over the nodes that the operator gave up, but that the StatefulSet creates again when it is scaled up.
    pub(crate) fn excluded_pods(&self) -> impl Iterator<Item = &NodeId> {
        let is_in_set = |pod: &&NodeId| {
            let name = pod.name();
            let set = name.rsplit_once('-').filter(|_| is_stateful_set_pod(name)).map(|(set, _)| set);
            let is_sibling = |node: &Node| {
                let platform = Shell::for_node(&node.id, self).host.platform;
                platform.stateful_set().is_some_and(|(own, _)| Some(own) == set)
            };
            self.nodes.iter().any(is_sibling)
        };
        self.choices.without.iter().filter(is_in_set)
    }

    /// Returns a sentence that says why the nodes must not join a primary component that the evidence does not show, if
    /// there is a reason.
    pub(crate) fn describe_unseen_cluster_risk(&self) -> Option<String> {
        // Nodes that had left earlier can be Primary only after a bootstrap from their older data.
        let is_candidate = |node: &Node| {
            let has_no_quorum = matches!(node.condition, Condition::Down | Condition::NonPrimary) || node.is_waiting();
            !node.has_left_earlier() && !has_no_quorum
        };
        let has_candidate = self.has_unseen_members || self.nodes.len() <= 1 || self.nodes.iter().any(is_candidate);
        let later_node = self.nodes.iter().find(|node| !has_candidate && !node.has_left_earlier());

        let (node, reason) = self
            .nodes
            .iter()
            .find_map(|node| Some((&node.id, node.reason_not_to_join_unseen_cluster()?)))
            .or(later_node.map(|node| (&node.id, "has outlasted every node that may be running")))?;
        Some(format!(
            "{node} {reason}, and it is not known whether a running cluster has its data. An SST would replace that data."
        ))
    }
}

impl Node {
    /// Returns whether only a person can tell if this node's data or that of the other nodes is right.
    pub fn is_contested(&self) -> bool {
        self.unique.as_ref().is_some_and(|unique| unique.is_contested)
    }

    /// Identifies the set of data that the node has. It is `None` for the cluster's own history.
    pub fn side(&self) -> Option<Side> {
        self.unique.as_ref().map(|unique| unique.side)
    }

    /// Returns why the model's history says that the node may have writes that the cluster lacks, if it does.
    pub fn reason(&self) -> Option<Reason> {
        match self.unique.as_ref()?.origin {
            Origin::History { reason, .. } => Some(reason),
            Origin::Comparison | Origin::Fault | Origin::NotKept => None,
        }
    }

    /// Returns whether `other` serves the same data as this node, in one primary component.
    pub(crate) fn runs_with(&self, other: &Self) -> bool {
        let has_history = self.reason() != Some(Reason::NoPosition);
        has_history && self.condition.is_member() && other.condition.is_member() && self.side() == other.side()
    }

    /// Returns the last seqno that the node is known to have reached.
    pub fn seqno(&self) -> Option<i64> {
        self.position.seqno()
    }

    /// Returns whether `collect` has seen its server stopped, with data that is proven to end at the seqno of `other` or
    /// before.
    pub(crate) fn has_stopped_behind(&self, other: &Self) -> bool {
        let is_behind = self.position.at_stop().is_some_and(|own| own.seqno >= 0 && Some(own.seqno) <= other.seqno());
        self.condition == Condition::Down && self.is_observed && is_behind
    }

    /// Returns whether a manager keeps trying to bootstrap the node. Each attempt moves its position further ahead.
    pub(crate) fn is_bootstrapped_repeatedly(&self) -> bool {
        self.is_in_bootstrap_loop || (self.runs.has_tried_bootstrap && self.is_refused_by_supervisor)
    }

    /// Returns whether the server is down, and systemd does not start it again.
    pub(crate) fn has_inactive_unit(&self) -> bool {
        self.condition == Condition::Down && self.unit.as_ref().is_some_and(|unit| !unit.is_active)
    }

    /// Returns whether its evidence is known to reach the present. A log alone may have been copied at any earlier time.
    pub(crate) fn has_current_evidence(&self) -> bool {
        self.is_observed || (self.is_collected && self.host.is_some())
    }

    /// Returns whether it has no log, and was last seen when the primary component continued without it.
    pub(crate) fn was_dropped(&self) -> bool {
        self.host.is_none() && self.departure_seqno.is_some()
    }

    /// Returns the seqno in its `grastate.dat`, if its log ends with a clean shutdown from the cluster.
    pub(crate) fn seqno_after_shutdown(&self) -> Option<i64> {
        let is_shut_down =
            self.condition == Condition::Down && self.runs.last == LastRun::Stopped && self.runs.failed_starts == 0;
        let is_exact = matches!(self.position, Position::Saved(_) | Position::Current(_));
        self.seqno().filter(|seqno| is_shut_down && is_exact && self.departure_seqno == Some(*seqno))
    }

    /// Returns whether the last primary component that any log shows did not include the node.
    pub(crate) fn has_left_earlier(&self) -> bool {
        self.last_view == LastView::LeftEarlier || self.was_dropped()
    }

    /// Returns whether the node runs without quorum, and the primary component had continued without it. If the members
    /// come back, it can restore its own, older view, and they abort because they are ahead of that.
    pub(crate) fn is_outdated_survivor(&self) -> bool {
        self.condition == Condition::NonPrimary && self.last_view == LastView::LeftEarlier
    }

    /// Returns whether the node was in the last primary view, and its server may have been started again since. Such a
    /// server has no view that would prevail over that of an outdated survivor.
    pub(crate) fn may_have_restarted_since_last_view(&self) -> bool {
        !self.has_left_earlier() && self.condition.may_connect() && self.condition != Condition::NonPrimary
    }

    /// Returns whether the node may have later transactions than `other`, and no evidence shows its position.
    pub(crate) fn may_be_ahead_of(&self, other: &Self) -> bool {
        let is_known = self.condition.is_member() || !matches!(self.position, Position::Unknown | Position::AtLeast(_));
        let has_left_before =
            self.unique.is_none() && self.departure_seqno.is_some_and(|own| Some(own) <= other.seqno());
        // The peers also log a departure when they reject a joiner for being ahead. A departure from the cluster says
        // nothing about a node that is outside its history.
        let was_left_behind =
            self.was_dropped() && self.reason() != Some(Reason::AheadOfBootstrap) && other.unique.is_none();
        self.id != other.id && !(is_known || has_left_before || was_left_behind || self.is_new)
    }

    /// Returns whether `other` has all transactions that this node had before its files were replaced. Returns `None`
    /// unless they were replaced after a shutdown.
    pub(crate) fn is_replaced_data_on(&self, other: &Self) -> Option<bool> {
        Some(has_transactions_of_last_member(other.seqno(), self.seqno_before_restore?))
    }

    /// Returns whether the node is out of the cluster, and no input is from it.
    pub(crate) fn is_unseen_and_out(&self) -> bool {
        matches!(self.condition, Condition::Unreachable | Condition::Down | Condition::NonPrimary)
            && self.host.is_none()
            && self.supervisor.is_none()
    }

    /// Returns whether the tables that an SST has left out are all that sets its data apart. A dump would then show nothing
    /// new, and would fail at a table without a file.
    pub(crate) fn differs_by_omission(&self) -> bool {
        let has_no_own_writes = |unique: &UniqueData| {
            matches!(unique.origin, Origin::Fault | Origin::History { reason: Reason::LostVote { .. }, .. })
        };
        self.needs.lacks_tables && self.unique.as_ref().is_some_and(has_no_own_writes)
    }

    /// Returns whether its server is starting, and may have found a primary component.
    pub(crate) fn is_join_under_way(&self) -> bool {
        self.condition == Condition::Joining && !self.awaits_primary && !self.is_waiting()
    }

    /// Returns whether it is receiving a state transfer.
    pub(crate) fn has_running_transfer(&self) -> bool {
        self.condition == Condition::Joining && matches!(self.last_transfer, LastTransfer::Running { .. })
    }

    /// Returns whether a fault says that its files are corrupt.
    pub fn is_damaged(&self) -> bool {
        self.needs.data == Suspicion::Damaged
    }

    /// Returns whether its data is known to be part of the cluster's, so that it need not be saved.
    pub(crate) fn is_expendable(&self) -> bool {
        self.unique.is_none() && self.is_data_in_cluster && self.is_data_proven
    }

    /// Returns whether its file system is smaller than the data that it must receive.
    pub(crate) fn is_volume_too_small(&self) -> bool {
        self.transfer.is_some_and(|sizes| sizes.insufficient_capacity.is_some())
    }

    /// Returns whether an SST has filled its volume. The next start then leaves empty files, with which every later one
    /// fails.
    pub(crate) fn has_sst_filled_volume(&self) -> bool {
        let has_no_state = self.lacks_state_file || self.has_nil_state_uuid;
        self.transfer.is_some() && has_no_state && (self.is_volume_too_small() || self.storage.is_volume_full())
    }

    /// Returns whether its data directory has nothing but the beginning of an SST that did not fit.
    pub(crate) fn has_only_partial_sst(&self) -> bool {
        self.unique.is_none() && self.has_sst_filled_volume() && self.is_volume_too_small()
    }

    /// Returns whether the files of a node that is out of service have no position, so that it can join only by SST.
    pub(crate) fn needs_sst(&self) -> bool {
        let has_no_state = self.lacks_state_file || self.is_new || self.was_emptied_by_sst;
        // A recovery can still find the position of data whose state file has lost its UUID.
        has_no_state || (self.has_nil_state_uuid && self.position.at_stop().is_none())
    }

    /// Returns whether the node will probably join by SST, even if the plan leaves its data in place.
    pub(crate) fn expects_sst(&self) -> bool {
        let is_receiving = self.transfer.is_some() || self.last_transfer != LastTransfer::Complete;
        let has_no_position = self.needs_sst() || self.has_nil_state_uuid || self.has_never_joined;
        !self.condition.is_member() && (has_no_position || is_receiving || self.has_unused_rsync_sst)
    }

    /// Returns whether its rows may differ from those of other nodes in a way that no recent transaction explains.
    pub(crate) fn has_unlogged_difference(&self) -> bool {
        let is_suspected =
            self.unique.as_ref().is_some_and(|own| matches!(own.origin, Origin::Fault | Origin::Comparison));
        is_suspected || matches!(self.reason(), Some(Reason::LostVote { .. } | Reason::NoPosition))
    }

    /// Returns whether a fault suggests an SST in case its fix does not help.
    pub fn may_need_rebuild(&self) -> bool {
        self.needs.data == Suspicion::MayNeedRebuild
    }

    /// Returns whether its server is down, its log shows no later start by Pacemaker, and no input shows Pacemaker's state.
    pub fn may_be_held(&self) -> bool {
        let is_managed = self.host.as_ref().is_some_and(|host| host.platform.restarts_servers());
        is_managed
            && !self.are_holds_known
            && self.condition == Condition::Down
            && self.runs.failed_starts == 0
            && self.last_transfer == LastTransfer::Complete
            && !self.needs.restart
    }

    /// Returns whether its systemd unit keeps it from being started.
    pub fn is_masked(&self) -> bool {
        !self.condition.is_member() && self.unit.as_ref().is_some_and(|unit| unit.is_masked)
    }

    /// Returns why the node must not join a primary component that the evidence does not show, as the predicate of a
    /// sentence. Returns `None` if nothing suggests that such a component lacks some of its writes.
    pub(crate) fn reason_not_to_join_unseen_cluster(&self) -> Option<&'static str> {
        if self.host.is_none() || self.condition.is_member() || self.condition == Condition::Unknown {
            return None;
        }
        match self.last_service {
            LastService::Standalone if self.unique.is_none() => Some("runs without Galera"),
            LastService::LastMember => Some("was the last member of its primary component"),
            LastService::Standalone | LastService::Shared => None,
        }
    }

    /// Returns whether clients can write to the node.
    pub fn is_serving(&self) -> bool {
        let is_standalone = self.reason() == Some(Reason::Standalone);
        self.condition.is_member() || (self.condition == Condition::Detached && is_standalone)
    }

    /// Returns whether the node was started after a crash, and waits for the other members of its last view.
    pub fn is_waiting(&self) -> bool {
        self.condition == Condition::Joining && matches!(self.runs.last, LastRun::AwaitsSavedView { .. })
    }

    /// Returns whether the peers have lost the node, while its own evidence shows no end of its server.
    pub(crate) fn may_be_frozen(&self) -> bool {
        self.condition == Condition::Unreachable && self.host.is_some() && !self.is_host_unreachable
    }

    /// Returns whether the node's current or next start has the position of its data. A node is assumed to if nothing
    /// shows its platform.
    pub fn starts_with_position(&self, condition: Condition) -> bool {
        if self.is_waiting() && condition == Condition::Joining {
            return self.runs.last == LastRun::AwaitsSavedView { has_position: true };
        }
        match &self.host {
            Some(host) => host.platform.recovers_position(),
            None => self.supervisor.is_none_or(|supervisor| supervisor.table().recovers_position),
        }
    }
}

//! Answers whether transactions were lost, and which nodes hold writes that the cluster lacks.
//!
//! [`ClusterModel::data_histories`] follows the state UUID and seqno of each node's data through every start, bootstrap,
//! `pc.bootstrap`, IST and SST, and compares it with the data of the main primary component. Diagnoses, `bootstrap` and
//! the recovery planner all use this result. See `docs/internals/model.md` for the method.

mod comparison;
pub mod crashes;
mod data;
mod proof;
mod replay;
pub mod splits;
mod unlogged;
mod views;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use crashes::TotalCrash;
use data::{Data, SeqnoRange, UNBOUNDED};
use galera_rca_log::parse::event::{GaleraId, Gtid};
use replay::{NodeState, Replay};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::positions::{FinalPosition, LoggedPosition};
use super::{Basis, ClusterModel, Moment};
use crate::facts::LogFact;
use crate::identity::id::{first_group, is_nil_uuid};
use crate::ids::{ClusterId, LogId};
use crate::log::Log;
use crate::state::OperationalState;

/// The position in the `grastate.dat` of a node.
#[derive(Clone, Debug)]
pub struct SavedPosition {
    pub node: String,
    /// The seqno is -1 while the server runs and after a crash.
    pub gtid: Gtid,
    /// The file has `safe_to_bootstrap: 1`.
    pub is_marked_safe: bool,
    /// The member UUIDs in the node's `gvwstate.dat`, if it has one.
    pub view: Option<Vec<GaleraId>>,
    /// The sequence number of the view in that file.
    pub view_sequence: Option<u64>,
}

/// What happened to the data of one cluster. Node names are display names and are not escaped.
#[derive(Clone, Debug, Default)]
pub struct DataHistory {
    pub cluster: ClusterId,
    /// The data nodes, sorted by name. Arbitrators are not included.
    pub nodes: Vec<NodeData>,
    /// The nodes of each primary component, if several are running (split brain); otherwise empty. The first side is the
    /// main component: the largest that has not closed its provider, or the oldest of those.
    pub sides: Vec<Vec<String>>,
    /// Whether the main component is running. If none is, the nodes are compared with the one that ran last.
    pub is_running: bool,
    /// The highest position that the logs show for the main component.
    pub position: Option<Gtid>,
    /// The points at which the main component was started or restored, oldest first.
    pub bootstraps: Vec<BootstrapPoint>,
    /// The starts of all primary components, including those that were abandoned, in the order of their views.
    pub formations: Vec<BootstrapPoint>,
    /// The data that was discarded and that the main component lacks, oldest first.
    pub losses: Vec<Loss>,
    /// The primary components that no member survived, oldest first.
    pub crashes: Vec<TotalCrash>,
    /// The last member of a stopped cluster and its position at its shutdown, if its files have been replaced by an older
    /// copy since, and no other node is known to have its transactions.
    pub replaced_last_member: Option<(String, LoggedPosition)>,
    /// The reasons why the evidence cannot rule out a further loss.
    pub doubts: Vec<Doubt>,
    /// The lines at which doubts arose. A doubt that is not listed applies to the whole period.
    pub doubt_lines: Vec<(Doubt, Moment)>,
}

/// The data of one node at the end of the evidence.
#[derive(Clone, Debug)]
pub struct NodeData {
    pub name: String,
    /// The state UUID and the highest seqno that the data is known to include. The seqno is -1 if none is known.
    pub position: Option<Gtid>,
    /// Whether the seqno is exact. It is only a lower bound for a server that runs or was killed.
    pub is_exact: bool,
    /// The position cannot result from the views in the node's log, so the log is incomplete.
    pub is_unexplained: bool,
    /// The last line that shows the position.
    pub line: Option<Moment>,
    /// Whether the node is in the running main component and has its state.
    pub is_member: bool,
    pub standing: Standing,
    /// When the node got the state of another primary component than before, with the number of that component. All
    /// members of one uninterrupted run of a component have the same number, and later runs have higher numbers.
    pub components: Vec<(Moment, usize)>,
    /// The nodes whose data has diverged from this node's under the same state UUID. Listed only if the standing is
    /// [`Standing::Unique`].
    pub forks: Vec<Fork>,
    /// The seqno of a write-set that the node applied and the winners of a vote did not, unless an SST has followed.
    pub outvoted_at: Option<i64>,
    /// The line at which the node accepted clients without Galera, if it has since been a member with that data, and
    /// another node may lack what they wrote.
    pub kept_standalone_run: Option<Moment>,
    /// The node has joined by IST after a run without Galera and without networking. That is usual for an upgrade, so it is
    /// not reported, but a local client can have written rows in it.
    has_kept_local_run: bool,
    /// The table of the vote that the node has lost, as `schema.table`, if known.
    vote_table: Option<String>,
    /// The node is in service, even if no view that includes it was logged.
    is_serving: bool,
}

/// The point after which two nodes have different write-sets under the same seqnos.
#[derive(Clone, Debug)]
pub struct Fork {
    /// The other node.
    pub peer: String,
    /// The last seqno that both have in common.
    pub common_seqno: i64,
    /// The start of the later of their two primary components, if a log shows it.
    pub line: Option<Moment>,
}

/// How the data of a node relates to that of the main primary component.
#[derive(Clone, Debug)]
pub enum Standing {
    /// The component has everything that the node has: the node is a member, or the component continued without it, or
    /// was bootstrapped from a position that includes the node's.
    Contained,
    /// The data directory was initialized and has not been used since.
    Empty,
    /// The evidence does not relate the node's data to the component's. Nothing suggests that they differ.
    Unknown,
    /// The node has, or may have, something that the component lacks. It must not rejoin by IST.
    Unique(Divergence),
}

/// Why and by how much the data of a node differs from that of the main primary component.
#[derive(Clone, Debug)]
pub struct Divergence {
    pub reason: Reason,
    /// The write-sets that the node has and the component lacks.
    pub writes: Writes,
    /// Whether the evidence points to such write-sets. If not, it merely does not rule them out.
    pub is_likely: bool,
    /// The component has write-sets under seqnos that the node has used otherwise, so an IST does not send them.
    pub skips_writes: bool,
    /// The point at which the histories separated, if a log shows it.
    pub point: Option<BootstrapPoint>,
    ranges: Vec<SeqnoRange>,
}

/// Data on one node that may exist nowhere else, and must be saved before the node starts.
#[derive(Clone, Debug)]
pub struct UniqueData {
    pub divergence: Divergence,
    /// Only a person can tell whether this data or that of the main component is right. Otherwise it needs only a backup.
    pub is_contested: bool,
    pub side: SideId,
    /// The table of a lost vote as `schema.table`, if known.
    pub table: Option<String>,
}

/// Identifies a set of data that differs from that of the main component. Nodes with the same history share it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SideId {
    /// The data of the running component with this index in [`DataHistory::sides`].
    Component(ClusterId, usize),
    /// The data of the node with this index in [`DataHistory::nodes`].
    Node(ClusterId, usize),
}

/// Why a node may hold writes that the main primary component lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The server accepted connections without Galera.
    Standalone,
    /// The node runs or ran in another primary component.
    OtherComponent,
    /// The node lost an inconsistency vote.
    LostVote {
        /// The vote was tied, or the node applied the write-set on which the winners failed.
        is_disputed: bool,
    },
    /// The node's data has a state UUID that the component never had.
    OtherUuid,
    /// The node is, or may be, ahead of the position from which the component was bootstrapped.
    AheadOfBootstrap,
    /// The node had a higher seqno than the component, and no log shows why.
    AheadOfCluster,
    /// The node became a member under the all-zero UUID, so its data was never compared with that of the others.
    NoPosition,
    /// The node's position cannot result from its log. It ran without logging, or was restored from a backup.
    UnexplainedPosition,
    /// The events that relate the node's data to the component's were discarded to limit memory use.
    DiscardedHistory,
}

/// How many write-sets a range of seqnos contains. The seqnos of membership changes are not counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writes {
    None,
    /// There may be any number, including none.
    Possible,
    /// There are at least `count`, with the seqnos from `first` to `last`.
    Proven {
        count: u64,
        first: i64,
        last: i64,
    },
}

/// The start of a primary component that did not continue a running one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BootstrapPoint {
    /// The node whose data the component began with.
    pub node: String,
    /// The members that started it together, sorted by name. All of them log a `pc.bootstrap`, wherever it was set.
    pub founders: Box<[String]>,
    /// The number of the component, as in [`NodeData::components`].
    pub component: usize,
    pub formation: Formation,
    /// The seqno of that data, or `None` if the node had no position.
    pub seqno: Option<i64>,
    /// The node had stopped applying write-sets, as under `FLUSH TABLES WITH READ LOCK`, when it last left the cluster.
    pub was_paused: bool,
    pub line: Moment,
}

/// How a primary component began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Formation {
    /// A server was started with `--wsrep-new-cluster` or an empty `gcomm://`.
    Bootstrap,
    /// `pc.bootstrap` was set on a running server.
    Forced,
    /// `pc.recovery` restored the last primary component after its servers were restarted.
    Recovery,
    /// The members of the last primary component reconnected.
    Merge,
    /// Both sides of a partition remained primary, as with `pc.ignore_sb`.
    Split,
}

/// Data that a node had and has no more.
#[derive(Clone, Debug)]
pub struct Loss {
    pub node: String,
    pub cause: LossCause,
    /// The node's seqno before the loss, or `None` if it was unknown.
    pub position: Option<i64>,
    pub divergence: Divergence,
    /// The line that shows the loss.
    pub line: Moment,
    /// The nodes that may still have some of the write-sets.
    pub copies: Vec<String>,
}

/// What discarded the data of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LossCause {
    Sst {
        donor: Option<String>,
    },
    /// The node started at a lower seqno than it had logged, after a crash or a restore.
    Rollback,
    /// A new data directory was initialized.
    Removal,
}

/// Evidence that is missing to rule out a loss.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Doubt {
    /// An input that may be evidence was not read, or only in part.
    UnreadInput,
    /// This node has stopped at an unknown position.
    UnknownPosition(String),
    /// This node may hold data that the cluster lacks, which only a comparison of rows can show.
    UncomparedData(String),
    /// This node ran without Galera, and then rejoined without an SST.
    RanStandalone(String),
    /// No log shows how this node got its position.
    UnexplainedPosition(String),
    /// The log of this node is missing, or does not cover the time in which it joined or was away.
    MissingLog(String),
    /// The cluster has members that no log names.
    UnknownMembers,
    /// No log shows the primary component for some of the time.
    UnloggedPeriod,
    /// Old events were discarded to limit memory use.
    DiscardedHistory,
}

/// The answer to the question whether data was lost, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DataAnswer {
    /// A node outside the cluster has writes that its next start would destroy.
    AboutToBeLost,
    /// Nodes that serve clients may have different rows.
    MayDiffer,
    /// Committed transactions were discarded, and the cluster does not have them.
    Lost,
    /// Data was discarded that may have had transactions that the cluster lacks, or all members crashed with settings
    /// that are not durable.
    MayBeLost,
    /// The evidence neither shows a loss nor rules one out.
    Unknown,
    /// The positions of all nodes prove that the cluster has every transaction.
    NoneLost,
}

/// One side of a split that is still running. The order of the fields makes the main component the least.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RunningComponent<'a> {
    /// A component that meets an older one closes its provider, and cannot be the one that continues.
    has_closed: bool,
    size: Reverse<usize>,
    formed_at: NaiveDateTime,
    /// The first group of each member's UUID.
    ids: BTreeSet<&'a str>,
    names: BTreeSet<&'a str>,
}

impl Divergence {
    fn new(reason: Reason, writes: Writes) -> Self {
        Self { reason, writes, is_likely: false, skips_writes: false, point: None, ranges: Vec::new() }
    }
}

impl NodeData {
    /// Returns the seqno at which the node's data ends, or `None` if only a lower bound is known.
    pub fn exact_seqno(&self) -> Option<i64> {
        self.position.as_ref().filter(|_| self.is_exact).map(|position| position.seqno)
    }

    /// Returns the bootstrap that began behind this node, if the node has not joined since.
    fn passed_over_at(&self) -> Option<&BootstrapPoint> {
        let divergence = self.divergence()?;
        if self.is_member || divergence.reason != Reason::AheadOfBootstrap {
            return None;
        }
        divergence.point.as_ref()
    }

    /// Returns how the node's data differs from that of the main component, if it does or may.
    pub fn divergence(&self) -> Option<&Divergence> {
        match &self.standing {
            Standing::Unique(divergence) => Some(divergence),
            _ => None,
        }
    }
}

impl Doubt {
    /// Returns the node that the doubt is about, if it is about one.
    pub fn node(&self) -> Option<&str> {
        match self {
            Self::UnknownPosition(node)
            | Self::UncomparedData(node)
            | Self::RanStandalone(node)
            | Self::UnexplainedPosition(node)
            | Self::MissingLog(node) => Some(node),
            Self::UnreadInput | Self::UnknownMembers | Self::UnloggedPeriod | Self::DiscardedHistory => None,
        }
    }
}

impl Loss {
    /// Returns [`DataAnswer::Lost`] or [`DataAnswer::MayBeLost`].
    pub fn answer(&self) -> DataAnswer {
        if matches!(self.divergence.writes, Writes::Proven { .. }) { DataAnswer::Lost } else { DataAnswer::MayBeLost }
    }
}

impl DataHistory {
    /// Returns the node with this display name.
    pub fn node(&self, name: &str) -> Option<&NodeData> {
        self.nodes.iter().find(|node| node.name == name)
    }

    /// Returns the most urgent answer that applies.
    pub fn answer(&self) -> DataAnswer {
        let risks = self.nodes.iter().filter_map(|node| self.risk(node));
        let otherwise = if self.doubts.is_empty() { DataAnswer::NoneLost } else { DataAnswer::Unknown };
        let losses = self.losses.iter().map(Loss::answer).chain(self.crashes.iter().map(TotalCrash::answer));
        let replacement = self.replaced_last_member.as_ref().map(|_| DataAnswer::MayBeLost);
        risks.chain(losses).chain(replacement).fold(otherwise, DataAnswer::min)
    }

    /// Returns [`DataAnswer::AboutToBeLost`] or [`DataAnswer::MayDiffer`] if the node's data is at risk now.
    pub fn risk(&self, node: &NodeData) -> Option<DataAnswer> {
        let divergence = node.divergence()?;
        let has_writes = divergence.is_likely && divergence.writes != Writes::None;
        let is_serving = node.is_member || self.is_in_other_component(&node.name);
        if has_writes && !is_serving && divergence.reason != Reason::NoPosition {
            return Some(DataAnswer::AboutToBeLost);
        }
        (has_writes || divergence.skips_writes).then_some(DataAnswer::MayDiffer)
    }

    /// Returns whether a running primary component is proven to have all the data of the node with this display name.
    pub fn is_contained(&self, name: &str) -> bool {
        self.is_running
            && self.node(name).is_some_and(|node| matches!(node.standing, Standing::Contained | Standing::Empty))
    }

    /// Iterates over the nodes that may have writes that the main component lacks, by display name.
    pub fn unique_data(&self) -> impl Iterator<Item = (&str, UniqueData)> {
        self.nodes.iter().enumerate().filter_map(|(index, node)| {
            let divergence = node.divergence()?.clone();
            let (is_contested, side) = (self.is_contested(node, &divergence), self.side_of(index));
            Some((node.name.as_str(), UniqueData { divergence, is_contested, side, table: node.vote_table.clone() }))
        })
    }

    fn is_contested(&self, node: &NodeData, divergence: &Divergence) -> bool {
        let is_disputed = divergence.reason == Reason::LostVote { is_disputed: true };
        let serves_other_rows = node.is_member || (node.is_serving && divergence.skips_writes);
        if is_disputed || serves_other_rows || self.is_in_other_component(&node.name) {
            return true;
        }
        // Whoever sets pc.bootstrap has already chosen that component over the absent nodes.
        let was_chosen = divergence.reason == Reason::AheadOfBootstrap
            && divergence.point.as_ref().is_some_and(|point| point.formation == Formation::Forced);
        divergence.is_likely && !was_chosen
    }

    /// Returns the side of the node with this index.
    fn side_of(&self, index: usize) -> SideId {
        let node = &self.nodes[index];
        if let Some(side) = self.sides.iter().skip(1).position(|side| side.contains(&node.name)) {
            return SideId::Component(self.cluster, side + 1);
        }
        // Stopped nodes that a bootstrap has passed over differ only in how far they got.
        let Some(point) = node.passed_over_at() else { return SideId::Node(self.cluster, index) };
        let first = self.nodes.iter().position(|other| other.passed_over_at() == Some(point));
        SideId::Node(self.cluster, first.unwrap_or(index))
    }

    /// Returns whether the node is in a running primary component other than the main one.
    pub fn is_in_other_component(&self, name: &str) -> bool {
        self.sides.iter().skip(1).flatten().any(|member| member == name)
    }
}

impl ClusterModel<'_> {
    /// Returns the history of the data in the cluster with this index.
    ///
    /// `saved` holds the positions in the `grastate.dat` files of its nodes. A file has no timestamp, so it is ignored if
    /// its node is a member or has logged a higher seqno.
    fn data_history(&self, cluster: ClusterId, saved: &[SavedPosition]) -> DataHistory {
        let mut replay = Replay::run(self, cluster);
        let logged_sides = self.sides(cluster);
        let is_split_logged = !logged_sides.is_empty();
        let sides = if is_split_logged { logged_sides } else { self.sides_in_snapshots(cluster) };
        for name in sides.iter().flatten() {
            if !replay.arbitrators.contains(name.as_str()) {
                replay.node_named(name);
            }
        }

        let main_view = replay.main_view(&sides);
        let with_file = replay.apply_saved_positions(saved, main_view);
        let mut history = replay.finish(main_view, sides, &with_file);

        self.add_unlogged_evidence(cluster, saved, &mut history);
        if !is_split_logged && !history.sides.is_empty() {
            self.add_unlogged_split(&mut history);
        }
        self.add_discarded_history(&mut history);
        if self.has_unread_input {
            history.add_doubt(Doubt::UnreadInput);
        }
        history.replaced_last_member = self.replaced_last_member(&history);
        history
    }

    /// Returns the id and the history of each cluster that has a member's log. It is replayed on first use, and again
    /// only after the model has received more evidence.
    pub fn data_histories(&self) -> &[(ClusterId, DataHistory)] {
        self.data_histories.get_or_init(|| self.data_histories_with(self.saved_positions))
    }

    /// Replays the histories with the positions in `saved` instead of those that the model was built with. A position
    /// belongs to the cluster that has a node of its name, or else to the only cluster.
    pub fn data_histories_with(&self, saved: &[SavedPosition]) -> Vec<(ClusterId, DataHistory)> {
        let mut clusters: BTreeSet<ClusterId> =
            self.logs.iter().filter(|log| log.is_member()).map(|log| log.cluster).collect();
        // Idle servers log nothing, so a collection may have only state files and snapshots.
        if clusters.is_empty() && !saved.is_empty() && self.nodes().any(|node| node.live.is_not_running()) {
            clusters.insert(ClusterId::MAIN);
        }

        let mut histories = Vec::new();
        for &cluster in &clusters {
            let belongs = |file: &&SavedPosition| clusters.len() == 1 || self.node(cluster, &file.node).is_some();
            let own: Vec<SavedPosition> = saved.iter().filter(belongs).cloned().collect();
            histories.push((cluster, self.data_history(cluster, &own)));
        }

        // Short logs of one cluster may share no event, so that only their state UUID connects them.
        for (cluster, history) in &mut histories {
            let (own, others): (Vec<&Log>, Vec<&Log>) = self.logs.iter().partition(|log| log.cluster == *cluster);
            let uuid = history.position.as_ref().map(|position| position.uuid.to_string());
            let is_unnamed = own.iter().all(|log| log.facts.get(LogFact::ClusterName).is_none());
            if is_unnamed
                && uuid.is_some()
                && others.iter().any(|log| log.facts.get(LogFact::StateUuid) == uuid.as_deref())
            {
                history.add_doubt(Doubt::UnloggedPeriod);
            }
        }
        histories
    }

    /// Returns the nodes of each primary component if several are running, the main one first.
    fn sides(&self, cluster: ClusterId) -> Vec<Vec<String>> {
        let may_run = |index: usize| self.may_side_be_running(cluster, index);
        let splits = self.ongoing_splits.iter().filter(|split| may_run(split.older) && may_run(split.younger));

        let mut components: Vec<RunningComponent<'_>> = Vec::new();
        for index in splits.flat_map(|split| [split.older, split.younger]) {
            let Some(component) = self.running_component_of(cluster, index) else { continue };
            // Logs that were copied at different times can end in different views of one component.
            match components.iter_mut().find(|other| !other.ids.is_disjoint(&component.ids)) {
                Some(same) => same.names.extend([self.logs[index].name()]),
                None => components.push(component),
            }
        }

        components.sort();
        components.into_iter().map(|component| component.names.into_iter().map(str::to_owned).collect()).collect()
    }

    /// Returns whether the log with this index belongs to `cluster`, and its server may still be running.
    fn may_side_be_running(&self, cluster: ClusterId, index: usize) -> bool {
        let log = &self.logs[index];
        if log.cluster != cluster || self.silent_end(LogId::new(index)).is_some_and(|end| end.is_lost_by_peers) {
            return false;
        }

        let current = self.node(cluster, log.name()).and_then(|node| node.current());
        // The other side of a split lists a node as lost, which does not show that it has stopped.
        current.is_none_or(|current| current.basis == Basis::PeerLog || !current.state.has_ended())
    }

    /// Returns the last primary component in the log with this index.
    fn running_component_of(&self, cluster: ClusterId, index: usize) -> Option<RunningComponent<'_>> {
        let log = &self.logs[index];
        let view = self.lineages[index].settled_span()?;

        let ids = BTreeSet::from_iter(view.members.iter().map(|member| first_group(&member.uuid)));
        let members = view.members.iter().filter_map(|member| self.name_of_id(log, &member.uuid));
        let mut names: BTreeSet<&str> = members.map(|name| self.display_name(cluster, name)).collect();
        names.insert(log.name());

        let current = self.node(cluster, log.name()).and_then(|node| node.current());
        let has_closed = current
            .is_some_and(|current| current.basis != Basis::PeerLog && current.state == OperationalState::Disconnected);
        Some(RunningComponent { has_closed, size: Reverse(view.members.len()), formed_at: view.from, ids, names })
    }
}

impl Replay<'_, '_> {
    /// Returns the last view of the main primary component.
    fn main_view(&self, sides: &[Vec<String>]) -> Option<usize> {
        let is_in_main_side = |node: &&NodeState<'_>| sides.first().is_some_and(|side| side.contains(&node.name));
        if let Some(view) = self.nodes.iter().filter(is_in_main_side).find_map(|node| node.view) {
            return Some(self.branches[self.branch_of_view[view]].last_view);
        }
        let last = self.last_view?;
        if self.is_running(last) || self.branches[self.branch_of_view[last]].point.is_none() {
            return Some(last);
        }
        // A second component may have been started and stopped while the first one was idle.
        let is_intact = |view: &usize| self.views[*view].entries.iter().all(|entry| self.is_in(entry.node, *view));
        self.branches.iter().rev().map(|branch| branch.last_view).find(is_intact).or(Some(last))
    }

    fn is_running(&self, view: usize) -> bool {
        self.views[view].entries.iter().any(|entry| self.is_in(entry.node, view))
    }

    /// Returns whether the node with this index is still in a view, as far as the evidence shows.
    fn is_in(&self, index: usize, view: usize) -> bool {
        let node = &self.nodes[index];
        let history = self.history_of(index);
        let may_run_unlogged = node.is_unlogged && history.is_none_or(|history| history.final_lost_tail().is_none());
        let has_stopped = history.and_then(|history| history.current()).is_some_and(|current| {
            current.state.has_ended() && (current.basis != Basis::PeerLog || self.last_view == Some(view))
        });
        node.view == Some(view) && node.is_in_view && (may_run_unlogged || !has_stopped)
    }

    /// Applies the state files, and the clean shutdowns in logs without a view. Returns the nodes that have a file.
    fn apply_saved_positions(&mut self, saved: &[SavedPosition], main_view: Option<usize>) -> BTreeSet<usize> {
        self.apply_shutdown_positions();

        let mut with_file = BTreeSet::new();
        for SavedPosition { node, gtid, .. } in saved.iter().filter(|saved| !is_nil_uuid(&saved.gtid.uuid)) {
            let index = self.node_named(node);
            with_file.insert(index);
            let is_member = main_view.is_some_and(|view| self.is_running(view) && self.is_in(index, view));
            if !is_member {
                self.apply_state_file(index, gtid);
            }
        }
        with_file
    }

    /// Gives each node without a position the one that it logged at a clean shutdown.
    fn apply_shutdown_positions(&mut self) {
        for index in 0..self.nodes.len() {
            if self.nodes[index].data.position().is_none()
                && !self.nodes[index].is_empty
                && let (FinalPosition { at_shutdown: Some(logged), .. }, _) =
                    self.model.own_final_position(&self.nodes[index].logs)
            {
                self.set_position(index, &logged.gtid, logged.line);
            }
        }
    }

    /// Applies the position in the `grastate.dat` of a node that is not a member, unless its log shows a later one.
    fn apply_state_file(&mut self, index: usize, gtid: &Gtid) {
        let supersedes_log = match self.nodes[index].data.position() {
            Some(replayed) => replayed.uuid != gtid.uuid || (gtid.seqno >= 0 && gtid.seqno >= replayed.seqno),
            None => true,
        };

        if supersedes_log {
            self.move_to(index, gtid, None);
        } else if gtid.seqno < 0 {
            // A clean shutdown saves the seqno, so the server has run since without writing to this log.
            let logged = self.model.final_position(&self.nodes[index].logs);
            if logged.left_cleanly && !logged.has_failed_start {
                self.doubts.insert(Doubt::UnknownPosition(self.nodes[index].name.clone()));
            }
        }
    }

    /// Returns the data with which the nodes are compared: that of a node of the main component, up to any seqno. A
    /// member is preferred, and then a node that has followed the component without a fork.
    fn main_data(&self, view: usize) -> Data {
        let branch = self.branch_of_view[view];
        let unforked = self.branch_data(branch, UNBOUNDED);
        let candidates = (0..self.nodes.len()).filter(|&index| self.nodes[index].data.branch() == Some(branch));
        let best = candidates.min_by_key(|&index| {
            (!self.is_in(index, view), self.nodes[index].data.ending_at(UNBOUNDED).pieces != unforked.pieces)
        });
        best.map_or(unforked, |index| self.nodes[index].data.ending_at(UNBOUNDED))
    }

    /// Compares every node with the main component, and returns the result of the replay.
    fn finish(mut self, main_view: Option<usize>, sides: Vec<Vec<String>>, with_file: &BTreeSet<usize>) -> DataHistory {
        let main = main_view.map(|view| self.main_data(view)).unwrap_or_default();
        let is_running = main_view.is_some_and(|view| self.is_running(view)) || !sides.is_empty();
        let mut history = DataHistory { cluster: self.cluster, sides, is_running, ..DataHistory::default() };

        for index in 0..self.nodes.len() {
            let node = self.node_data(index, main_view, &main, &history);
            history.nodes.push(node);
        }
        self.adjust_standings(&mut history, &main, with_file);
        self.add_doubts(&history, &main);

        history.crashes = self.total_crashes();
        for mut loss in std::mem::take(&mut self.losses) {
            if self.update_loss(&mut loss, &main, &history) {
                history.losses.push(loss);
            }
        }

        history.position =
            main.pieces.last().map(|last| Gtid { uuid: last.uuid, seqno: self.branches[last.branch].until });
        history.bootstraps = main.pieces.iter().filter_map(|piece| self.branches[piece.branch].point.clone()).collect();
        history.formations = self.branches.iter().filter_map(|branch| branch.point.clone()).collect();
        history.doubt_lines = self.doubt_lines;
        history.doubts = self.doubts.into_iter().collect();

        history.nodes.sort_by(|left, right| left.name.cmp(&right.name));
        history.losses.sort_by_key(|loss| loss.line.at);
        history
    }

    /// Describes the data of the node with this index in relation to `main`, the data of the main component.
    fn node_data(&self, index: usize, main_view: Option<usize>, main: &Data, history: &DataHistory) -> NodeData {
        let node = &self.nodes[index];
        let is_in_main = main_view.is_some_and(|view| self.is_in(index, view)) && node.has_state;
        let is_in_main_side = history.sides.first().is_some_and(|side| side.contains(&node.name));

        let kept_run = node.standalone_run.as_ref().filter(|run| !node.ran_standalone && run.may_differ());
        let standing = match self.compare(index, main) {
            // An IST has left the writes of that run on the node, and its next join may be an SST.
            Standing::Contained | Standing::Unknown
                if !is_in_main && !is_in_main_side && kept_run.is_some_and(|run| !run.is_bootstrapped) =>
            {
                Standing::Unique(Divergence::new(Reason::Standalone, Writes::Possible))
            }
            standing => standing,
        };
        let forks = if matches!(standing, Standing::Unique(_)) {
            (0..self.nodes.len()).filter_map(|other| self.find_fork(index, other, main_view)).collect()
        } else {
            Vec::new()
        };

        NodeData {
            name: node.name.clone(),
            position: node.data.position(),
            is_exact: node.data.is_exact(),
            is_unexplained: node.is_unexplained,
            line: node.line,
            is_member: history.is_running && (is_in_main || is_in_main_side),
            standing,
            components: node.components.clone(),
            forks,
            outvoted_at: node.outvoted_at,
            kept_standalone_run: kept_run.map(|run| run.line),
            has_kept_local_run: node.has_local_run && !node.ran_standalone,
            vote_table: None,
            is_serving: false,
        }
    }

    /// Applies what follows from the state of the whole cluster. The nodes of `history` are in the order of the replay.
    fn adjust_standings(&self, history: &mut DataHistory, main: &Data, with_file: &BTreeSet<usize>) {
        let is_unverified = self.has_unverified_difference(main);
        let are_files_attributed = self.are_files_attributed(history, main, with_file);

        for (index, node) in self.nodes.iter().enumerate() {
            let is_separate = history.is_in_other_component(&node.name);
            let standing = &mut history.nodes[index].standing;
            if is_unverified && let Some(unverified) = node.data.unverified {
                *standing = Standing::Unique(self.unverified(unverified.branch));
            }

            match standing {
                Standing::Unique(divergence) if is_separate => {
                    divergence.reason = Reason::OtherComponent;
                    divergence.is_likely = true;
                    if divergence.writes == Writes::None {
                        divergence.writes = Writes::Possible;
                    }
                }
                _ if is_separate => {
                    let divergence = Divergence::new(Reason::OtherComponent, Writes::Possible);
                    *standing = Standing::Unique(Divergence { is_likely: true, ..divergence });
                }
                // Only a running cluster overwrites a node that has another history.
                Standing::Unique(divergence) if divergence.reason == Reason::OtherUuid => {
                    divergence.is_likely &= history.is_running;
                }
                Standing::Unique(divergence) if divergence.reason == Reason::AheadOfBootstrap => {
                    let has_file = with_file.contains(&index);
                    let is_stopped_ahead =
                        node.data.pieces.is_empty() && node.data.is_exact() && !node.is_restored && has_file;
                    divergence.is_likely |= is_stopped_ahead && history.is_running && are_files_attributed;
                    // A node without any file of its own is not reported on a suspicion.
                    divergence.is_likely &= divergence.writes != Writes::Possible || !node.logs.is_empty() || has_file;
                }
                _ => {}
            }
        }
    }

    /// Returns whether some nodes may have entered a component under the all-zero UUID with other data than `main`.
    /// Unverified data differs from that of the others as much as theirs differs from it.
    fn has_unverified_difference(&self, main: &Data) -> bool {
        let has_nil_uuid = main.position().is_some_and(|position| is_nil_uuid(&position.uuid));
        (has_nil_uuid && self.doubts.contains(&Doubt::UnknownMembers))
            || self.nodes.iter().any(|node| node.data.unverified.is_some() && node.data.unverified != main.unverified)
    }

    /// Returns whether each node that has left the main component has a state file under its own name. Otherwise a
    /// state file under an unknown name may belong to such a node.
    fn are_files_attributed(&self, history: &DataHistory, main: &Data, with_file: &BTreeSet<usize>) -> bool {
        if self.doubts.contains(&Doubt::UnknownMembers) {
            return false;
        }
        self.nodes.iter().enumerate().all(|(index, node)| {
            node.branch != main.branch() || history.nodes[index].is_member || with_file.contains(&index)
        })
    }

    /// Records the evidence that is missing at the end. The nodes of `history` are in the order of the replay.
    fn add_doubts(&mut self, history: &DataHistory, main: &Data) {
        for (node, data) in self.nodes.iter().zip(&history.nodes) {
            let name = node.name.clone();
            let doubt = match &data.standing {
                Standing::Unique(divergence) if divergence.writes == Writes::None => None,
                Standing::Unique(Divergence { reason: Reason::AheadOfBootstrap, .. }) if !data.is_exact => {
                    Some(Doubt::UnknownPosition(name))
                }
                Standing::Unique(_) => Some(Doubt::UncomparedData(name)),
                _ if node.tails.last().is_some_and(|tail| tail.resumed.is_none()) => None,
                _ if !data.is_member && (node.is_unlogged || node.logs.is_empty()) => Some(Doubt::MissingLog(name)),
                Standing::Unknown if data.position.is_some() => Some(Doubt::UnloggedPeriod),
                _ => None,
            };
            self.doubts.extend(doubt);
        }

        if self.may_have_unseen_members() {
            self.doubts.insert(Doubt::UnknownMembers);
        }

        match main.pieces.last() {
            None => self.doubts.extend([Doubt::UnloggedPeriod]),
            Some(last) if !history.is_running => self.check_end_is_held(last.branch),
            Some(_) => {}
        }
    }

    /// Returns whether the cluster may have more members than the replay has seen. Without a list of its addresses, it is
    /// assumed to have at least two data nodes.
    fn may_have_unseen_members(&self) -> bool {
        let largest_view = self.views.iter().map(|view| view.size).max().unwrap_or_default();
        let seen_count = self.nodes.len().max(largest_view);

        let logs = self.nodes.iter().flat_map(|node| &node.logs);
        let configured_count = logs.filter_map(|&log| self.model.logs[log].configured_member_count()).max();
        if configured_count.map_or(self.nodes.len() < 2, |count| count.max(2) > seen_count) {
            return true;
        }

        // A log that begins with the loss of quorum has no primary view with the members that were lost.
        let losses = self.model.quorum_losses_of(|log| log.cluster == self.cluster);
        losses.iter().any(|loss| loss.members.len() > seen_count)
    }

    /// Records a doubt unless a stopped node is known to have the last write-set of a branch that has ended.
    fn check_end_is_held(&mut self, branch: usize) {
        let mut held = self.branches[branch].after;
        for node in self.nodes.iter().filter(|node| node.data.branch() == Some(branch)) {
            let Some(last) = node.data.pieces.last() else { continue };
            if last.at_most == UNBOUNDED {
                self.doubts.insert(Doubt::UnknownPosition(node.name.clone()));
            }
            held = held.max(last.until);
        }
        let (uuid, until) = (self.branches[branch].uuid, self.branches[branch].until);
        if self.count_writes(&[SeqnoRange { branch, uuid, after: held, until, is_proven: true }]) != Writes::None {
            self.doubts.insert(Doubt::UnloggedPeriod);
        }
    }

    /// Limits a loss to what the main component still lacks, and finds its copies. Returns false if nothing remains.
    fn update_loss(&self, loss: &mut Loss, main: &Data, history: &DataHistory) -> bool {
        let divergence = &mut loss.divergence;
        let has_ranges = !divergence.ranges.is_empty();
        if has_ranges {
            let mut ranges = main.remove_from(std::mem::take(&mut divergence.ranges));
            // A rollback matters only if the logs show that the component did not continue with those seqnos.
            let is_bootstrapped_behind = |range: &SeqnoRange| {
                let mut bootstraps = main.pieces.iter().filter_map(|piece| self.branches[piece.branch].point.as_ref());
                bootstraps.any(|point| {
                    let is_later = point.node == loss.node && loss.line.is_above(point.line);
                    is_later && point.seqno.is_some_and(|seqno| seqno <= range.after)
                })
            };
            ranges.retain(|range| {
                loss.cause != LossCause::Rollback || main.has_branch(range.branch) || is_bootstrapped_behind(range)
            });
            divergence.writes = match self.count_writes(&ranges) {
                Writes::Proven { .. } if divergence.writes == Writes::Possible => Writes::Possible,
                writes => writes,
            };
            divergence.ranges = ranges;
        }

        for (node, data) in self.nodes.iter().zip(&history.nodes) {
            let has_copy = if has_ranges {
                node.data.remove_from(divergence.ranges.clone()) != divergence.ranges
                    || node.data.pieces.last().is_some_and(|last| {
                        let may_have = |range: &SeqnoRange| range.branch == last.branch && range.after < last.at_most;
                        data.divergence().is_some() && divergence.ranges.iter().any(may_have)
                    })
            } else {
                data.divergence().is_some_and(|other| other.reason == divergence.reason)
            };
            if has_copy && node.name != loss.node {
                loss.copies.push(node.name.clone());
            }
        }

        loss.copies.sort();
        divergence.writes != Writes::None && (loss.cause != LossCause::Rollback || loss.copies.is_empty())
    }
}

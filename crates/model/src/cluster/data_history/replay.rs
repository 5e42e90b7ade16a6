//! Follows the data of every node through the primary views, starts and state transfers of its cluster.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_log::parse::event::{Event, GaleraId, Gtid};
use galera_rca_log::parse::vocabulary::MemberState;

use super::crashes::{MemberEnd, Trace};
use super::data::{Data, Piece, UNBOUNDED, UnverifiedData};
use super::views::{NodeEvent, PrimaryView, PrimaryViews, ViewEntry, node_events};
use super::{BootstrapPoint, Divergence, Doubt, Formation, Loss, LossCause, Reason, Standing, Writes};
use crate::availability::SstDetector;
use crate::cluster::lost_tails::LostTail;
use crate::cluster::{ClusterModel, Moment, NodeHistory};
use crate::identity::id::is_nil_uuid;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::log::Log;
use crate::process::{ServerProcess, SetupRun};
use crate::thresholds::CLOCK_SKEW;

/// One uninterrupted run of a primary component.
pub(super) struct Branch {
    pub uuid: GaleraId,
    /// The data with which the branch began.
    base: Data,
    /// The seqno before its first one.
    pub after: i64,
    /// The highest seqno that any log shows in it.
    pub until: i64,
    /// The seqnos that view changes consumed.
    pub view_seqnos: BTreeSet<i64>,
    /// The view changes that no log has kept.
    pub omitted_views: Vec<OmittedViews>,
    /// How it began, or `None` if no log shows that.
    pub point: Option<BootstrapPoint>,
    /// The highest seqno that the node of `point` had logged before. A crash can leave it at a lower one.
    pub source_reached: i64,
    /// Index of its latest view.
    pub last_view: usize,
    /// The indexes of the nodes that had the state of that view.
    pub last_members: BTreeSet<usize>,
    /// The highest seqno that the restart of a member found outside its data, with the line that shows it.
    pub traces: BTreeMap<Trace, (i64, Moment)>,
}

/// View changes that consumed `count` of the seqnos from `after` (exclusive) to `until` (inclusive).
pub(super) struct OmittedViews {
    pub after: i64,
    pub until: i64,
    pub count: u64,
}

/// The data of one node at the current point of the replay.
#[derive(Default)]
pub(super) struct NodeState<'a> {
    pub name: String,
    pub logs: Vec<LogId>,
    events: Vec<NodeEvent<'a>>,
    /// Index of the next event to apply.
    next_event: usize,
    /// The server process of the last event that was applied.
    pub process: Option<&'a ServerProcess>,
    pub tails: Vec<LostTail>,
    pub data: Data,
    /// The last line that shows the position of the data.
    pub line: Option<Moment>,
    /// The data that the node would send as a donor. It is unaffected by what happens after the node leaves.
    donor_data: Data,
    /// The node's latest primary view.
    pub view: Option<usize>,
    /// The latest branch whose data the node had as a member.
    pub branch: Option<usize>,
    /// Each change of `branch`, with the line that shows it.
    pub components: Vec<(Moment, usize)>,
    /// The node has not left `view`, as far as the logs show.
    pub is_in_view: bool,
    /// The node has the state of `view`, and applies its write-sets.
    pub has_state: bool,
    /// Only the logs of peers show that the node was in `view`.
    pub is_unlogged: bool,
    /// The position that the latest start read from the data directory, until it is applied to `data`.
    stored: Option<(Gtid, Moment)>,
    /// The latest start found no state UUID in `grastate.dat`.
    has_no_saved_state: bool,
    /// The latest start was given the position that a recovery had read from the data itself.
    has_recovered_position: bool,
    /// The highest seqno that the node has logged since it entered `view`.
    reached: i64,
    is_paused: bool,
    pub is_empty: bool,
    /// The node's position cannot result from the views that it was in.
    pub is_unexplained: bool,
    /// The node's position has advanced while it was in no primary component, so its files were replaced.
    pub is_restored: bool,
    pub ran_standalone: bool,
    /// The latest run without Galera that accepted clients from the network, unless the data has been replaced since.
    pub standalone_run: Option<StandaloneRun>,
    /// The server has run without Galera and without networking, and neither an SST nor its own bootstrap has followed.
    pub has_local_run: bool,
    /// The node refused to join because it was ahead of the group.
    pub was_rejected: bool,
    pub has_lost_vote: bool,
    /// The seqno of a write-set that the node applied, and on which the winners of a vote had failed.
    pub outvoted_at: Option<i64>,
    /// The seqno of the latest vote, if an error won it.
    error_won_at: Option<i64>,
    donor: Option<&'a str>,
    /// The branch from which the node has received a part of an IST.
    ist_branch: Option<usize>,
    sst_detector: SstDetector,
}

/// A run of a server without Galera. What clients wrote in it has no seqno, so no IST transfers or removes it.
#[derive(Clone, Debug)]
pub(super) struct StandaloneRun {
    /// The line at which the server was ready for connections.
    pub line: Moment,
    /// A primary component has been bootstrapped from the data since, which makes it the data of the cluster.
    pub is_bootstrapped: bool,
    /// The indexes of the nodes that have joined by IST after that bootstrap, with data from before the run.
    missed_by: BTreeSet<usize>,
}

impl StandaloneRun {
    /// Returns whether another node may lack what was written in the run.
    pub(super) fn may_differ(&self) -> bool {
        !self.is_bootstrapped || !self.missed_by.is_empty()
    }
}

/// The state of a cluster's data, from the first view to the end of the logs.
pub(super) struct Replay<'m, 'a> {
    pub model: &'m ClusterModel<'a>,
    pub cluster: ClusterId,
    pub nodes: Vec<NodeState<'a>>,
    node_by_name: BTreeMap<String, usize>,
    pub arbitrators: BTreeSet<&'a str>,
    pub views: Vec<PrimaryView<'a>>,
    pub branches: Vec<Branch>,
    /// The branch of each view. Valid for the views that have been applied.
    pub branch_of_view: Vec<usize>,
    first_view: Option<usize>,
    pub last_view: Option<usize>,
    pub losses: Vec<Loss>,
    /// How each member left a view, keyed by the indexes of the view and the node.
    pub member_ends: BTreeMap<(usize, usize), MemberEnd>,
    pub doubts: BTreeSet<Doubt>,
    pub doubt_lines: Vec<(Doubt, Moment)>,
}

impl<'m, 'a> Replay<'m, 'a> {
    /// Applies all events in the logs of a cluster.
    pub(super) fn run(model: &'m ClusterModel<'a>, cluster: ClusterId) -> Self {
        let mut replay = Self::new(model, cluster);
        replay.add_logged_nodes();

        for view in replay.collect_views() {
            replay.apply_view(view);
        }
        for node in 0..replay.nodes.len() {
            replay.apply_events_across_gaps(node);
            replay.apply_stored_position(node);
        }

        // The log of the run that created these databases may be gone.
        for node in model.nodes_of(cluster).filter(|node| model.has_data_of_its_own(node)) {
            let index = replay.node_named(node.name);
            replay.nodes[index].ran_standalone = true;
        }
        replay
    }

    /// Creates a replay without any node or view.
    fn new(model: &'m ClusterModel<'a>, cluster: ClusterId) -> Self {
        Self {
            model,
            cluster,
            nodes: Vec::new(),
            node_by_name: BTreeMap::new(),
            arbitrators: BTreeSet::from([crate::cluster::arbitrator::DEFAULT_NAME]),
            views: Vec::new(),
            branches: Vec::new(),
            branch_of_view: Vec::new(),
            first_view: None,
            last_view: None,
            losses: Vec::new(),
            member_ends: BTreeMap::new(),
            doubts: BTreeSet::new(),
            doubt_lines: Vec::new(),
        }
    }

    /// Adds the data nodes and the arbitrators that have a log.
    fn add_logged_nodes(&mut self) {
        let cluster = self.cluster;
        let logs: &'a [Log] = self.model.logs;
        for (id, log) in logs_with_ids(logs).filter(|(_, log)| log.cluster == cluster && log.is_member()) {
            if log.is_arbitrator() {
                self.arbitrators.insert(log.name());
            } else if !log.event_log.events.is_empty() {
                let node = self.node_named(log.name());
                self.nodes[node].logs.push(id);
            }
        }
    }

    /// Loads the events of each node and merges their views. Returns the indexes of the views in the order of the
    /// replay.
    fn collect_views(&mut self) -> Vec<usize> {
        let model = self.model;
        let mut views = PrimaryViews::default();
        for (index, node) in self.nodes.iter_mut().enumerate() {
            node.events = node_events(model.logs, &node.logs);
            views.add_node(index, &node.events);
            node.add_lost_tails(model);
        }

        let order = views.link_and_order(model.logs);
        if order.len() < views.list.len() {
            self.doubts.insert(Doubt::UnloggedPeriod);
        }

        self.branch_of_view = vec![0; views.list.len()];
        self.views = views.list;
        self.first_view = order.first().copied();
        order
    }

    /// Returns the index of the node with this name, which is added if it is new.
    pub(super) fn node_named(&mut self, name: &str) -> usize {
        let name = self.model.node(self.cluster, name).map_or(name, |node| node.name);
        if let Some(&index) = self.node_by_name.get(name) {
            return index;
        }
        self.node_by_name.insert(name.to_owned(), self.nodes.len());
        self.nodes.push(NodeState { name: name.to_owned(), ..NodeState::default() });
        self.nodes.len() - 1
    }

    /// Returns the states of the node with this index, if it has a log.
    pub(super) fn history_of(&self, index: usize) -> Option<&'m NodeHistory<'a>> {
        self.model.node_of_log(*self.nodes[index].logs.first()?)
    }

    /// Returns the data of a member that has followed a branch from its start to `seqno`.
    pub(super) fn branch_data(&self, index: usize, seqno: i64) -> Data {
        let Branch { uuid, base, after, .. } = &self.branches[index];
        let mut data = base.clone();
        data.pieces.push(Piece { branch: index, uuid: *uuid, after: *after, until: seqno, at_most: seqno });
        data
    }

    /// Lets the members enter a view, and applies their events up to their next view.
    fn apply_view(&mut self, index: usize) {
        let mut entries = self.views[index].entries.clone();
        for entry in &entries {
            self.apply_events_across_gaps(entry.node);
            self.apply_stored_position(entry.node);
        }

        let (branch, is_new) = self.find_branch(index, &entries);
        self.branch_of_view[index] = branch;
        if !(is_new && self.is_kept_up_by_arbitrators(index)) {
            self.last_view = Some(index);
        }

        let (view, current) = (&self.views[index], &mut self.branches[branch]);
        let previous = &self.views[current.last_view];
        if view.follows_omission && view.takes_seqno && previous.number < view.number {
            let count = view.number.abs_diff(previous.number) - 1;
            current.omitted_views.push(OmittedViews { after: previous.first_seqno(), until: view.seqno, count });
        }
        (current.last_view, current.until) = (index, current.until.max(view.first_seqno()));
        current.last_members.clear();
        current.view_seqnos.extend(view.takes_seqno.then(|| view.first_seqno()));
        for entry in &entries {
            self.enter_view(index, entry, is_new);
        }
        self.add_unlogged_members(index, is_new);

        // A joiner can be the donor of a later joiner.
        entries.sort_by_key(|entry| entry.joined_at);
        for entry in &entries {
            self.apply_events(entry.node);
        }
    }

    /// Returns whether only arbitrators have the state of a view. Such a component has no data, and no donor for its joiners.
    fn is_kept_up_by_arbitrators(&self, index: usize) -> bool {
        let view = &self.views[index];
        let log = &self.model.logs[view.line.log];
        let names = view.members.iter().filter_map(|member| self.model.name_of_id(log, &member.uuid));
        let arbitrators = names.filter(|name| self.arbitrators.contains(name)).count();
        let joiners = view.entries.iter().filter(|entry| !entry.has_state).count();
        arbitrators > 0 && arbitrators + joiners == view.size
    }

    /// Returns the branch of a view, and whether it begins with that view.
    fn find_branch(&mut self, index: usize, entries: &[ViewEntry]) -> (usize, bool) {
        let view = &self.views[index];
        let gtid = Gtid { uuid: view.uuid, seqno: view.seqno };
        let is_running = entries.iter().any(|entry| entry.formation.is_none());
        let sources = entries.iter().filter(|entry| entry.has_state && !is_running);
        let source = sources.max_by_key(|entry| (self.nodes[entry.node].branch, std::cmp::Reverse(entry.node)));

        let (base, source) = match (view.parent, source) {
            (Some(parent), _) => {
                let branch = self.branch_of_view[parent];
                let last_view = self.branches[branch].last_view;
                let continues_branch = last_view == parent
                    || view.follows_omission
                    || !self.views[last_view].is_disjoint_from(view.members);
                if continues_branch {
                    return (branch, false);
                }
                (self.branch_data(branch, view.seqno), entries.first())
            }
            (None, Some(source)) => (self.data_at_bootstrap(source.node, &gtid, source.line), Some(source)),
            (None, None) => (Data::at(gtid.clone(), true), None),
        };

        let point = source.map(|entry| self.bootstrap_point(entry, entries, &base));
        if point.is_none() && !self.branches.is_empty() {
            self.doubts.insert(Doubt::UnloggedPeriod);
        }
        self.branches.push(Branch {
            uuid: gtid.uuid,
            base,
            after: gtid.seqno,
            until: gtid.seqno,
            view_seqnos: BTreeSet::new(),
            omitted_views: Vec::new(),
            point,
            source_reached: source.map_or(gtid.seqno, |entry| self.nodes[entry.node].reached),
            last_view: index,
            last_members: BTreeSet::new(),
            traces: BTreeMap::new(),
        });
        (self.branches.len() - 1, true)
    }

    /// Describes the start of the next branch from `base`, the data of `source`. `entries` are those of its first view.
    fn bootstrap_point(&self, source: &ViewEntry, entries: &[ViewEntry], base: &Data) -> BootstrapPoint {
        let node = &self.nodes[source.node];

        let with_state = entries.iter().filter(|entry| entry.has_state);
        let mut founders = Vec::from_iter(with_state.map(|entry| self.nodes[entry.node].name.clone()));
        founders.push(node.name.clone());
        founders.sort();
        founders.dedup();

        BootstrapPoint {
            node: node.name.clone(),
            founders: founders.into(),
            component: self.branches.len(),
            formation: source.formation.unwrap_or(Formation::Split),
            seqno: base.position().filter(|_| base.is_exact()).map(|position| position.seqno),
            was_paused: node.is_paused,
            line: source.line,
        }
    }

    /// Returns the data with which a node starts a primary component at `gtid`.
    fn data_at_bootstrap(&mut self, index: usize, gtid: &Gtid, line: Moment) -> Data {
        let node = &mut self.nodes[index];
        let own = node.data.position();
        // Without a state file the server starts a new history, but with the data whose position it has just recovered.
        let has_newest_data = own.as_ref().is_some_and(|own| {
            let mut same_history = self.branches.iter().filter(|branch| branch.uuid == own.uuid);
            node.has_recovered_position && same_history.all(|branch| branch.until <= own.seqno)
        });
        if own.as_ref().is_some_and(|own| own.uuid == gtid.uuid) && gtid.seqno >= 0 {
            self.set_position(index, gtid, line);
        } else if (node.has_no_saved_state && !has_newest_data) || own.is_none() {
            // The state UUID is new, and the data directory may or may not be the same.
            node.data = Data { unverified: node.data.unverified, ..Data::at(gtid.clone(), false) };
            if own.is_some() {
                self.doubt_position(index, Some(line));
            }
        }
        self.nodes[index].data.clone()
    }

    fn enter_view(&mut self, index: usize, entry: &ViewEntry, is_new_branch: bool) {
        let view = &self.views[index];
        let (gtid, has_parent) = (Gtid { uuid: view.uuid, seqno: view.seqno }, view.parent.is_some());
        let node = &mut self.nodes[entry.node];
        node.next_event += 1;
        let continues = entry.formation.is_none() && has_parent && entry.previous.is_some();
        let had_state = node.has_state && continues;
        node.enter_view(index);
        node.has_local_run &= entry.formation != Some(Formation::Bootstrap);
        if let Some(run) = &mut node.standalone_run {
            run.is_bootstrapped |= entry.formation == Some(Formation::Bootstrap);
        }
        if had_state {
            node.data.reach(gtid.seqno);
        } else if !entry.has_state {
            return;
        } else if entry.formation.is_none() {
            // The log does not show how the node got here.
            node.data = Data { unverified: node.data.unverified, ..Data::default() };
        } else if node.data.position().is_some_and(|own| own.uuid == gtid.uuid) && gtid.seqno >= 0 {
            self.set_position(entry.node, &gtid, entry.line);
        }
        self.catch_up(entry.node, entry.line);
        if is_new_branch {
            self.mark_if_unverified(entry.node, index);
        }
    }

    /// Records that the node's data was never compared with that of the others, if the view has the all-zero UUID.
    fn mark_if_unverified(&mut self, index: usize, view: usize) {
        if is_nil_uuid(&self.views[view].uuid) {
            let node = &mut self.nodes[index];
            node.data.unverified = Some(UnverifiedData { node: index, branch: self.branch_of_view[view] });
            node.donor_data = node.data.clone();
        }
    }

    /// Gives a node the seqnos of its current view that follow its own.
    fn catch_up(&mut self, index: usize, line: Moment) {
        let Some(view) = self.nodes[index].view else { return };
        let (branch, seqno) = (self.branch_of_view[view], self.views[view].first_seqno());
        if self.nodes[index].data.branch() == Some(branch) {
            self.nodes[index].data.reach(seqno);
            return self.mark_member(index, line);
        }

        let group = self.branch_data(branch, seqno);
        if let Standing::Unique(divergence) = self.compare(index, &group)
            && self.nodes[index].data.pieces.is_empty()
            && divergence.reason != Reason::NoPosition
        {
            self.doubt_position(index, Some(line));
        }

        let data = &mut self.nodes[index].data;
        let difference = data.missing_from(&group);
        if difference.is_presumed {
            self.doubts.insert(Doubt::UnloggedPeriod);
        }
        let is_related = data.pieces.iter().any(|piece| group.has_branch(piece.branch));
        if is_related || !difference.ranges.is_empty() {
            data.catch_up(&group);
        } else {
            *data = Data { unverified: data.unverified.or(group.unverified), ..group };
        }
        self.mark_member(index, line);
    }

    /// Records the runs without Galera whose data the cluster has adopted, and that a node which joins by IST has never had.
    fn record_missed_standalone_runs(&mut self, joiner: usize) {
        let Some(&(last_join, _)) = self.nodes[joiner].components.last() else { return };
        for (_, node) in self.nodes.iter_mut().enumerate().filter(|(index, _)| *index != joiner) {
            if let Some(run) =
                node.standalone_run.as_mut().filter(|run| run.is_bootstrapped && last_join.at < run.line.at)
            {
                run.missed_by.insert(joiner);
            }
        }
    }

    /// Records that a node has the state of its current view.
    fn mark_member(&mut self, index: usize, line: Moment) {
        let node = &mut self.nodes[index];
        let Some(view) = node.view else { return };
        node.data.limit(self.views[view].continued_at.unwrap_or(UNBOUNDED));
        if std::mem::take(&mut node.ran_standalone) {
            self.doubts.insert(Doubt::RanStandalone(node.name.clone()));
        }
        let branch = self.branch_of_view[view];
        if self.branches[branch].last_view == view {
            self.branches[branch].last_members.insert(index);
        }
        if node.branch != Some(branch) {
            node.components.push((line, branch));
        }

        (node.has_state, node.branch, node.line) = (true, Some(branch), Some(line));
        (node.is_empty, node.is_unexplained, node.is_restored, node.has_lost_vote) = (false, false, false, false);
        node.ist_branch = None;
        (node.reached, node.donor_data) = (self.views[view].first_seqno(), node.data.clone());
    }

    /// Updates the members of a view whose own logs are missing, or do not cover it.
    fn add_unlogged_members(&mut self, index: usize, is_new_branch: bool) {
        let view = &self.views[index];
        if view.entries.len() >= view.size {
            return;
        }

        let line = view.line;
        let log = &self.model.logs[line.log];
        let names: Vec<&'a str> =
            view.members.iter().filter_map(|member| self.model.name_of_id(log, &member.uuid)).collect();
        // A member whose name is that of another one cannot be told from it. The cycles around an omission
        // have the same members, and raise this doubt if there is a reason.
        if BTreeSet::from_iter(&names).len() < view.size && !view.follows_omission {
            self.doubts.insert(Doubt::UnknownMembers);
        }

        for name in names {
            if self.arbitrators.contains(name) {
                continue;
            }
            let member = self.node_named(name);
            if self.nodes[member].view == Some(index) {
                continue;
            }

            if self.is_outside_log(member, line) {
                self.enter_view_unlogged(index, member, name, is_new_branch);
            } else {
                self.postpone_death(member, index);
            }
        }
    }

    /// Lets `member` enter the view with this index, which only the logs of its peers show. They call it `name`.
    fn enter_view_unlogged(&mut self, index: usize, member: usize, name: &'a str, is_new_branch: bool) {
        let view = &self.views[index];
        let line = view.line;
        let branch = self.branch_of_view[index];
        let is_harmless = self.is_harmless_join(member, branch, line);
        let begins_logs = branch == 0 && is_new_branch && self.branches[branch].point.is_none();

        let node = &mut self.nodes[member];
        let continues = node.has_state && view.parent.is_some() && node.view == view.parent && !is_new_branch;
        if !continues && !is_harmless && !begins_logs {
            self.doubts.insert(Doubt::MissingLog(node.name.clone()));
        }

        node.enter_view(index);
        node.is_unlogged = true;
        let has_state = continues || view.is_complete() || view.synced.contains(&name);
        if !has_state {
            return;
        }

        if continues {
            node.data.reach(view.first_seqno());
        } else {
            (node.was_rejected, node.ran_standalone, node.standalone_run) = (false, false, None);
            node.has_local_run = false;
            self.nodes[member].data = self.data_of_donor(index, None);
        }
        self.mark_member(member, line);
        if is_new_branch && self.views[index].is_complete() {
            self.mark_if_unverified(member, index);
        }
    }

    /// Returns whether a node joins `branch` within a lost tail of its log, and has no data that the branch lacks.
    fn is_harmless_join(&self, index: usize, branch: usize, line: Moment) -> bool {
        // A join in a lost tail can have discarded only what the node had of its own.
        let is_in_lost_tail = line.at.is_some_and(|at| self.nodes[index].tails.iter().any(|tail| tail.contains(at)));
        is_in_lost_tail
            && matches!(
                self.compare(index, &self.branch_data(branch, UNBOUNDED)),
                Standing::Contained | Standing::Empty
            )
    }

    /// Lets a node whose log ends with its death in the previous view die in `view` instead, because a peer lists it
    /// there. Its data may then have the write-sets of that view too.
    fn postpone_death(&mut self, index: usize, view: usize) {
        let (node, branch) = (&mut self.nodes[index], self.branch_of_view[view]);
        let Some(parent) = self.views[view].parent.filter(|parent| node.view == Some(*parent)) else { return };
        if let Some(&death @ MemberEnd::Died { line, .. }) = self.member_ends.get(&(parent, index))
            && node.data.branch() == Some(branch)
            && self.views[view].line.at < line.at
        {
            node.view = Some(view);
            node.data.limit(self.views[view].continued_at.unwrap_or(UNBOUNDED));
            self.member_ends.insert((view, index), death);
            self.branches[branch].last_members.insert(index);
        }
    }

    /// Returns whether a line of a peer precedes or follows all events of a node, or falls into a gap between them.
    fn is_outside_log(&mut self, index: usize, line: Moment) -> bool {
        let node = &self.nodes[index];
        if let Some([.., before, after]) = node.events.get(..=node.next_event)
            && after.follows_gap
        {
            return before.line.at < line.at && line.at <= after.line.at;
        }
        let (Some(last), Some(at)) = (node.events.iter().rev().find_map(|event| event.line.at), line.at) else {
            return node.events.is_empty();
        };
        // An old copy can end a moment before the next view.
        if node.is_in_view && node.next_event == node.events.len() {
            return true;
        }
        if at <= last + CLOCK_SKEW {
            // The journal of the host may begin long before a rotated log of the server.
            let mut earlier = node.events.iter().take_while(|event| event.line.at < Some(at));
            let is_of_server = |event: &NodeEvent<'_>| {
                event.is_view || matches!(event.event, Event::ServerStart { .. } | Event::Shift { .. })
            };
            return node.next_event == 0 && !earlier.any(is_of_server);
        }
        self.apply_events(index);
        self.apply_stored_position(index);
        self.nodes[index].next_event == self.nodes[index].events.len()
    }

    /// Returns the data that an SST in a view transfers. If the donor is unknown, it is that of any member.
    fn data_of_donor(&self, view: usize, donor: Option<usize>) -> Data {
        let (branch, seqno) = (self.branch_of_view[view], self.views[view].first_seqno());
        let members =
            self.views[view].entries.iter().map(|entry| entry.node).filter(|&node| self.nodes[node].has_state);
        let mut candidates = donor.into_iter().chain(members).map(|node| &self.nodes[node].donor_data);
        match candidates.find(|data| data.branch() == Some(branch)) {
            Some(data) => data.ending_at(seqno),
            None => self.branch_data(branch, seqno),
        }
    }

    /// Applies the events of a node up to its next view, or up to a gap in its log. The views that its peers logged
    /// during the gap must be applied first.
    fn apply_events(&mut self, index: usize) {
        while let Some(&event) = self.nodes[index].events.get(self.nodes[index].next_event)
            && !event.is_view
            && !event.follows_gap
        {
            self.nodes[index].next_event += 1;
            self.apply_event(index, event);
        }
    }

    /// Applies all events of a node up to its next view.
    fn apply_events_across_gaps(&mut self, index: usize) {
        loop {
            self.apply_events(index);
            let node = &mut self.nodes[index];
            let Some(event) = node.events.get_mut(node.next_event).filter(|event| event.follows_gap) else { return };
            event.follows_gap = false;
            let line = event.line;
            if node.follows_lost_tail(node.next_event) {
                self.end_lost_tail(index, line);
                continue;
            }
            self.doubts.insert(Doubt::MissingLog(node.name.clone()));
            if !node.is_unlogged {
                (node.is_in_view, node.has_state) = (false, false);
                node.data = Data { unverified: node.data.unverified, ..Data::default() };
            }
        }
    }

    /// Ends the run whose last lines a node has lost. `line` is its first event after them.
    fn end_lost_tail(&mut self, index: usize, line: Moment) {
        let node = &self.nodes[index];
        if let Some(view) = node.view.filter(|_| node.is_in_view && !node.has_state)
            && self.views[view].synced.contains(&node.name.as_str())
        {
            // The lost lines would show whether the state transfer has replaced what the node had of its own.
            let data = self.data_of_donor(view, None);
            if matches!(self.compare(index, &data.ending_at(UNBOUNDED)), Standing::Unique(_)) {
                self.doubts.insert(Doubt::MissingLog(node.name.clone()));
            }
            self.nodes[index].data = data;
            self.mark_member(index, line);
        }
        self.end_membership(index, MemberEnd::death(line, None));
        let node = &mut self.nodes[index];
        (node.is_in_view, node.has_state, node.is_unlogged) = (false, false, false);
    }

    /// Applies one event of a node, other than a view.
    fn apply_event(&mut self, index: usize, NodeEvent { event, line, process, omitted, .. }: NodeEvent<'a>) {
        let node = &mut self.nodes[index];
        // A node that follows the branch of its view has gone on doing so in the views that were left out.
        let has_omitted_views = omitted.is_some_and(|omission| omission.view_numbers.0 != omission.view_numbers.1);
        if has_omitted_views && node.data.branch() == node.view.map(|view| self.branch_of_view[view]) {
            node.data.limit(UNBOUNDED);
        }

        if node.sst_detector.observe(event) {
            self.receive_sst(index, line);
        }
        self.observe_end(index, event, line, process);
        self.update_node(index, event, line, process);
    }

    /// Updates the position and the membership of a node from an event that `process` has logged.
    fn update_node(&mut self, index: usize, event: &'a Event, line: Moment, process: Option<&ServerProcess>) {
        let node = &mut self.nodes[index];
        match event {
            Event::ServerStart { .. } => {
                (node.is_in_view, node.has_state, node.donor) = (false, false, None);
                node.has_recovered_position = false;
                if process.is_some_and(|process| process.setup == Some(SetupRun::Install)) {
                    self.remove_data(index, line);
                }
            }
            Event::ServerReady { port, .. }
                if process.is_some_and(|process| is_standalone_run(self.model, line.log, process)) =>
            {
                node.ran_standalone = true;
                // A server without networking logs the port 0.
                if *port == Some(0) {
                    node.has_local_run = true;
                } else {
                    node.standalone_run =
                        Some(StandaloneRun { line, is_bootstrapped: false, missed_by: BTreeSet::new() });
                }
            }
            Event::SavedState { uuid, seqno, .. } => {
                node.has_no_saved_state = is_nil_uuid(uuid);
                node.store(Gtid { uuid: *uuid, seqno: *seqno }, line);
            }
            Event::RecoveredPosition { uuid, seqno } => {
                self.store_recovered_position(index, Gtid { uuid: *uuid, seqno: *seqno }, line);
            }
            Event::ProviderLoad { position: Some(gtid), .. } => {
                node.has_recovered_position = gtid.seqno >= 0;
                node.store(gtid.clone(), line);
            }
            Event::TransferRequired { local, .. } => {
                node.has_state = false;
                node.store(local.clone(), line);
                self.apply_stored_position(index);
            }
            Event::TransferRequested { joiner, donor, .. } if self.model.logs[line.log].belongs_to(joiner) => {
                node.donor = Some(donor.as_str());
            }
            Event::IstReceiving { .. } if !node.has_state => {
                node.ist_branch = node.view.map(|view| self.branch_of_view[view]);
            }
            Event::Shift { to: MemberState::Joined | MemberState::Synced, .. }
                if node.is_in_view && !node.has_state =>
            {
                node.is_paused = false;
                self.record_missed_standalone_runs(index);
                self.catch_up(index, line);
            }
            Event::Shift { to, seqno, .. } => {
                node.is_paused &= *to != MemberState::Synced;
                let has_left = matches!(to, MemberState::Open | MemberState::Closed);
                self.reach(index, *seqno, has_left, line);
            }
            Event::ProviderPaused { position } => {
                node.is_paused = true;
                self.reach(index, position.seqno, false, line);
            }
            Event::ProviderResumed | Event::Restored { .. } => node.is_paused = false,
            Event::HistoryReversed { .. } => (node.was_rejected, node.is_in_view) = (true, false),
            Event::VoteResult { gtid, winner } => {
                node.error_won_at = winner.contains(|digit| digit != '0').then_some(gtid.seqno);
            }
            Event::Inconsistent { .. } => {
                node.has_lost_vote = true;
                node.outvoted_at = node.error_won_at.or(node.outvoted_at);
            }
            _ => {}
        }
    }

    /// Keeps the position that a recovery has read from the data of a node.
    fn store_recovered_position(&mut self, index: usize, gtid: Gtid, line: Moment) {
        let node = &self.nodes[index];
        // Data that advances between two starts is a backup of a member, if the cluster has got that far.
        let is_behind = |(earlier, _): &(Gtid, Moment)| earlier.uuid == gtid.uuid && earlier.seqno < gtid.seqno;
        let has_advanced = node.has_recovered_position && node.stored.as_ref().is_some_and(is_behind);
        if has_advanced && self.views.iter().any(|view| view.uuid == gtid.uuid && view.seqno >= gtid.seqno) {
            self.apply_stored_position(index);
        }

        self.nodes[index].store(gtid, line);
    }

    /// Records a seqno that a member logged, and whether it left the primary component with it.
    fn reach(&mut self, index: usize, seqno: i64, has_left: bool, line: Moment) {
        let node = &mut self.nodes[index];
        if let Some(branch) = node.data.branch().filter(|_| node.has_state) {
            node.data.reach(seqno);
            if has_left {
                node.data.limit(seqno);
            }
            (node.reached, node.line) = (node.reached.max(seqno), Some(line));
            self.branches[branch].until = self.branches[branch].until.max(seqno);
        }
        if has_left {
            (node.is_in_view, node.has_state) = (false, false);
        }
    }

    fn apply_stored_position(&mut self, index: usize) {
        if let Some((gtid, line)) = self.nodes[index].stored.take() {
            self.set_position(index, &gtid, line);
        }
    }

    /// Records that the data of a node ends exactly at `gtid`, as `line` shows.
    pub(super) fn set_position(&mut self, index: usize, gtid: &Gtid, line: Moment) {
        let before = self.nodes[index].data.clone();
        self.move_to(index, gtid, Some(line));
        let node = &mut self.nodes[index];
        node.line = Some(line);

        let mut ranges = before.missing_from(&node.data).ranges;
        ranges.retain(|range| range.is_proven);
        if ranges.is_empty() {
            return;
        }

        // The storage engine does not record the seqno of a write-set that changed nothing.
        ranges.iter_mut().for_each(|range| range.is_proven = false);
        let divergence = Divergence { ranges, ..Divergence::new(Reason::AheadOfCluster, Writes::Possible) };
        let position = before.position().map(|position| position.seqno);
        let (node, cause) = (node.name.clone(), LossCause::Rollback);
        self.losses.push(Loss { node, cause, position, divergence, line, copies: Vec::new() });
    }

    /// Makes the data of a node end at `gtid`. If its views cannot have led there, only the position remains known.
    /// `line` shows the position, unless it comes from a state file.
    pub(super) fn move_to(&mut self, index: usize, gtid: &Gtid, line: Option<Moment>) {
        let is_further = |own: Gtid| own.uuid == gtid.uuid && own.seqno < gtid.seqno;
        if let Some(branch) = self.nodes[index].ist_branch.take()
            && self.nodes[index].data.position().is_some_and(is_further)
        {
            let group = self.branch_data(branch, gtid.seqno.min(self.branches[branch].until));
            self.nodes[index].data.catch_up(&group);
        }
        let node = &mut self.nodes[index];
        node.is_empty = false;
        if node.data.set_position(gtid) {
            if let Some(branch) = node.data.branch() {
                self.branches[branch].until = self.branches[branch].until.max(gtid.seqno);
            }
            return;
        }

        let is_older = |first: &Piece| first.uuid == gtid.uuid && gtid.seqno < first.after;
        node.is_unexplained |= node.data.pieces.first().is_some_and(|first| !is_older(first));
        node.is_restored |= line.is_some() && node.data.is_exact() && node.data.position().is_some_and(is_further);
        node.data = Data { unverified: node.data.unverified, ..Data::at(gtid.clone(), false) };
        if node.is_unexplained {
            let line = line.or(node.line);
            self.doubt_position(index, line);
        }
    }

    /// Records that no log shows how a node got its position, and the line at which that turned out.
    fn doubt_position(&mut self, index: usize, line: Option<Moment>) {
        let doubt = Doubt::UnexplainedPosition(self.nodes[index].name.clone());
        self.doubt_lines.extend(line.map(|line| (doubt.clone(), line)));
        self.doubts.insert(doubt);
    }

    fn receive_sst(&mut self, index: usize, line: Moment) {
        let node = &self.nodes[index];
        let Some(view) = node.view.filter(|_| node.is_in_view) else {
            // The log does not show the component that the data came from.
            self.replace_data(index, &Data::default(), LossCause::Sst { donor: None }, line);
            (self.nodes[index].data, self.nodes[index].stored) = (Data::default(), None);
            return;
        };
        let has_unknown_data = node.branch.is_none() && node.data.position().is_none() && !node.is_empty;
        if has_unknown_data && (self.begins_after_first_write() || node.has_been_synced()) {
            self.doubts.insert(Doubt::MissingLog(node.name.clone()));
        }

        let donor = node.donor.map(|name| self.node_named(name));
        let data = self.data_of_donor(view, donor);
        let cause = LossCause::Sst { donor: donor.map(|donor| self.nodes[donor].name.clone()) };
        self.replace_data(index, &data.ending_at(UNBOUNDED), cause, line);
        self.nodes[index].data = data;
        self.mark_member(index, line);
    }

    /// Returns whether the cluster already has data when the logs begin. A node without a position may then have had other
    /// data, which was discarded before its log begins, as when pods are created again or after a lost vote.
    fn begins_after_first_write(&self) -> bool {
        let Some(first) = self.first_view.map(|view| &self.views[view]) else { return false };
        first.seqno > 0
    }

    /// Records that a new data directory was initialized.
    fn remove_data(&mut self, index: usize, line: Moment) {
        self.apply_stored_position(index);
        let cluster = self.last_view.map(|view| self.branch_data(self.branch_of_view[view], UNBOUNDED));
        self.replace_data(index, &cluster.unwrap_or_default(), LossCause::Removal, line);
        (self.nodes[index].data, self.nodes[index].is_empty) = (Data::default(), true);
    }

    /// Records what is lost if the data of a node is discarded while the cluster has `remaining`.
    fn replace_data(&mut self, index: usize, remaining: &Data, cause: LossCause, line: Moment) {
        let standing = self.compare(index, remaining);
        let reached = self.last_view.map(|view| self.views[view].seqno);
        let node = &mut self.nodes[index];
        let exact = node.data.position().filter(|_| node.data.is_exact());
        let position = exact.as_ref().map(|position| position.seqno);
        let is_old_copy = exact.is_some_and(|own| remaining.has_uuid(own.uuid) && Some(own.seqno) <= reached);
        match standing {
            Standing::Unique(Divergence { reason: Reason::UnexplainedPosition, .. }) if is_old_copy => {}
            Standing::Unique(divergence) if divergence.writes == Writes::None => {}
            Standing::Unique(Divergence { reason: Reason::AheadOfBootstrap, is_likely: false, .. })
                if node.data.pieces.is_empty() =>
            {
                self.doubt_position(index, Some(line));
            }
            Standing::Unique(divergence) => {
                self.losses.push(Loss {
                    node: node.name.clone(),
                    cause,
                    position,
                    divergence,
                    line,
                    copies: Vec::new(),
                });
            }
            Standing::Unknown if node.data.position().is_some() => {
                self.doubts.insert(Doubt::UnloggedPeriod);
            }
            Standing::Unknown | Standing::Contained | Standing::Empty => {}
        }
        let node = &mut self.nodes[index];
        (node.ran_standalone, node.was_rejected, node.is_paused) = (false, false, false);
        (node.has_lost_vote, node.outvoted_at, node.error_won_at, node.is_unexplained) = (false, None, None, false);
        (node.standalone_run, node.has_local_run) = (None, false);
        for run in self.nodes.iter_mut().filter_map(|node| node.standalone_run.as_mut()) {
            run.missed_by.remove(&index);
        }
    }
}

/// Returns whether a server that is ready for connections runs without Galera, and may have left data of its own.
fn is_standalone_run(model: &ClusterModel<'_>, log: LogId, process: &ServerProcess) -> bool {
    let has_provider = process.provider_loaded.is_some() || process.availability.in_group;
    process.start_seen && !has_provider && !process.is_auxiliary() && model.may_have_left_data(log, process)
}

impl NodeState<'_> {
    /// Takes the lost tails of the node's log from the model, and marks the event after each.
    fn add_lost_tails(&mut self, model: &ClusterModel<'_>) {
        let history = self.logs.first().and_then(|&log| model.node_of_log(log));
        self.tails = history.into_iter().flat_map(NodeHistory::lost_tails).copied().collect();
        if self.tails.is_empty() {
            return;
        }
        for index in 1..self.events.len() {
            self.events[index].follows_gap |= self.follows_lost_tail(index);
        }
    }

    /// Returns whether the event with this index is the first after a lost tail.
    fn follows_lost_tail(&self, index: usize) -> bool {
        let Some([.., before, after]) = self.events.get(..=index) else { return false };
        self.tails.iter().any(|tail| tail.lies_between(before.line.at, after.line.at))
    }

    /// Returns whether the events that were applied show the node as Synced. It then had data, even if its log begins
    /// after the view that would show the position.
    fn has_been_synced(&self) -> bool {
        let mut applied = self.events.iter().take(self.next_event);
        applied.any(|own| matches!(own.event, Event::Shift { to: MemberState::Synced, .. }))
    }

    /// Makes the node a member of the view with this index. It does not have the state of that view yet.
    fn enter_view(&mut self, view: usize) {
        self.view = Some(view);
        self.is_in_view = true;
        self.has_state = false;
        self.is_unlogged = false;
    }

    /// Keeps a position that a start reads. It is applied later, because `grastate.dat` overrides a recovered position.
    fn store(&mut self, gtid: Gtid, line: Moment) {
        if is_nil_uuid(&gtid.uuid) {
            return;
        }
        let is_first_evidence = self.stored.is_none() && self.data.position().is_none();
        if gtid.seqno >= 0 || is_first_evidence {
            self.stored = Some((gtid, line));
        }
    }
}

//! Completes a history with what the replay of the logs cannot show, because the lines that led to it are missing.
//!
//! Logs are rotated, and users often pass those of only some nodes. A state file, a status snapshot or a vote in the log
//! of a peer can then still show that a node outside the cluster may have writes that the cluster lacks.

use std::cmp::Reverse;

use galera_rca_log::parse::event::{Event, Gtid};

use super::{BootstrapPoint, DataHistory, Divergence, Doubt, NodeData, Reason, SavedPosition, Standing, Writes};
use crate::cluster::live::StatusReport;
use crate::cluster::local_changes::{LocalChange, LocalChangeKind};
use crate::cluster::votes::Ballot;
use crate::cluster::{ClusterModel, NodeHistory};
use crate::identity::id::is_nil_uuid;
use crate::ids::{ClusterId, logs_with_ids};
use crate::state::OperationalState;
use crate::thresholds::VOTE_TRIGGER_WINDOW;

impl ClusterModel<'_> {
    /// Returns whether the node was the only data node of its last primary component, according to its log or its state
    /// file.
    pub fn was_last_member(&self, node: &NodeHistory<'_>) -> bool {
        // If the saved view has other members, or the position is that of a shutdown among them, a person has set the flag.
        let is_set_by_hand = |saved: &SavedPosition| {
            if saved.view.as_ref().is_some_and(|members| members.len() > 1) {
                return true;
            }
            let (position, last_view) = self.own_final_position(node.log.as_slice());
            last_view.is_some() && position.last_shutdown.is_some_and(|shutdown| shutdown.gtid == saved.gtid)
        };
        saved_position(self.saved_positions, node.name)
            .is_some_and(|saved| saved.is_marked_safe && !is_set_by_hand(saved))
            || self.was_last_data_node(node.log.as_slice())
    }

    /// Returns whether a status query proves that the running cluster has committed more transactions since a fork than
    /// the side of `divergence`.
    pub fn has_written_more_than(&self, cluster: ClusterId, divergence: &Divergence) -> bool {
        let (Writes::Proven { first, last, .. }, Some(point)) = (divergence.writes, &divergence.point) else {
            return false;
        };
        let statuses = self.nodes_of(cluster).filter(|node| node.is_serving()).filter_map(|node| node.live.status());
        // Every view uses a seqno, so a joiner that keeps failing moves the cluster ahead without any write.
        let without_views = statuses.filter_map(|status| status.seqno?.checked_sub(status.view_count?)).max();
        let committed = without_views.unwrap_or(0).saturating_sub(point.seqno.unwrap_or(0));
        committed > last.saturating_sub(first).saturating_add(1)
    }

    /// Returns `false` if the node's log lacks the lines that would show what happened to its data, so that it proves no
    /// more than a missing log.
    fn is_data_covered(&self, node: &NodeHistory<'_>, data: Option<&NodeData>) -> bool {
        let Some(log) = self.log_of(node).filter(|log| log.is_member()) else { return true };
        if self.has_unlogged_run(node) {
            return false;
        }

        // The log ends between the decision to bootstrap and the view that shows with which data.
        let is_starting =
            log.last_process().is_some_and(|last| last.is_running() && last.availability.awaits_first_primary);
        if is_starting && log.last_process_events().any(|timed| matches!(timed.event, Event::Bootstrapping { .. })) {
            return false;
        }

        let first_run =
            log.processes.iter().find(|process| !process.is_auxiliary() && process.availability.last().is_some());
        if first_run.is_some_and(|process| process.start_seen) {
            return true;
        }

        // A log that begins during a join lacks the position that the join has replaced.
        let changes = first_run.iter().flat_map(|process| &process.availability.changes);
        // A joiner is a member of the primary view before it logs that it needs a transfer.
        let first_state = changes.map(|change| change.state).find(|state| *state != OperationalState::Running);
        let begins_in_join = first_state == Some(OperationalState::Joining)
            || first_run.is_some_and(|process| process.availability.sst_received.is_some());
        let is_compared = data.is_some_and(|data| data.is_member || !matches!(data.standing, Standing::Unknown));
        (is_compared || self.begins_with_departure(node)) && !begins_in_join && !self.begins_after_departure(node)
    }

    /// Returns whether one of the `members` has met another primary component while a node was out and had no log.
    fn may_be_other_primary(&self, node: &NodeHistory<'_>, members: &[&NodeHistory<'_>]) -> bool {
        let Some(outage) = node.open_outage() else { return false };
        members.iter().filter_map(|member| self.log_of(member)).any(|log| {
            let meetings = log.event_log.of_kinds(&["primaries-met"]);
            let last = meetings.last().and_then(|(_, timed)| log.cluster_time(timed.time));
            last.is_some_and(|at| outage.start.at < Some(at) && self.lacks_log_at(node, at))
        })
    }

    /// Returns whether all `members` with a log have joined their primary component after a node left service. Unless the
    /// replay connects that component with the node's, a node without a log may have bootstrapped it with older data.
    fn may_have_been_passed_over(&self, node: &NodeHistory<'_>, members: &[&NodeHistory<'_>]) -> bool {
        let Some((log, left_at)) = self.log_of(node).zip(node.open_outage().and_then(|outage| outage.start.at)) else {
            return false;
        };
        let has_rejoined = |member: &&NodeHistory<'_>| {
            let mut outages = member.outages.iter().filter(|_| member.log.is_some());
            outages.any(|outage| outage.end.is_some_and(|end| end.at > Some(left_at)))
        };
        // A log that was rotated since can lack that bootstrap too.
        let is_unlogged = |other: &NodeHistory<'_>| {
            let begins_with_start =
                self.log_of(other).and_then(|log| log.processes.first()).is_some_and(|first| first.start_seen);
            other.name != node.name && !begins_with_start && self.lacks_log_at(other, left_at)
        };
        let mut logged = members.iter().filter(|member| !is_unlogged(member)).peekable();
        self.data_nodes_of(node.cluster).any(is_unlogged)
            && log.membership.views().any(|(_, view)| view.is_primary)
            && logged.peek().is_some()
            && logged.all(has_rejoined)
    }

    /// Returns the nodes of each primary component, if `collect` has found several with one history. The largest and then
    /// the most advanced component comes first.
    pub(super) fn sides_in_snapshots(&self, cluster: ClusterId) -> Vec<Vec<String>> {
        let mut members = Vec::new();
        for node in self.data_nodes_of(cluster) {
            let status = node.live.status().filter(|status| status.follows_logs && status.state.is_available());
            members.extend(status.map(|status| (node.name, status)));
        }
        members.sort_by_key(|(_, status)| Reverse((status.cluster_size, status.seqno)));

        let mut sides: Vec<(&StatusReport, Vec<String>)> = Vec::new();
        for (name, status) in members {
            match sides.iter_mut().find(|(known, _)| !are_separate(known, status)) {
                Some((_, names)) => names.push(name.to_owned()),
                None => sides.push((status, vec![name.to_owned()])),
            }
        }

        let has_one_history = sides.windows(2).all(|pair| pair[0].0.state_uuid == pair[1].0.state_uuid);
        if sides.len() < 2 || !has_one_history {
            return Vec::new();
        }
        sides.into_iter().map(|(_, names)| names).collect()
    }

    /// Records that the nodes out of service may belong to either side of a split whose beginning no log shows. An IST from
    /// the wrong side would leave them with other rows.
    pub(super) fn add_unlogged_split(&self, history: &mut DataHistory) {
        for node in self.data_nodes_of(history.cluster).filter(|node| !node.is_serving()) {
            let standing = history.node(node.name).map(|data| &data.standing);
            if !matches!(standing, Some(Standing::Unique(_) | Standing::Empty)) {
                history.mark_unique(node.name, Reason::UnexplainedPosition, false);
            }
        }
    }

    fn ends_with_recovery(&self, node: &NodeHistory<'_>) -> bool {
        node.log.is_some_and(|log| self.server_runs(log).ends_with_recovery)
    }

    /// Records a gap in the retained events. Any bootstrap may be among them, so a node that has not been a member since
    /// may have writes that the cluster lacks.
    pub(super) fn add_discarded_history(&self, history: &mut DataHistory) {
        let logs = logs_with_ids(self.logs).filter(|(_, log)| log.cluster == history.cluster && !log.is_arbitrator());
        let Some(end) = logs.filter_map(|(id, _)| self.discarded_until(id)).max_by_key(|end| end.at) else { return };
        history.add_doubt(Doubt::DiscardedHistory);
        history.doubt_lines.push((Doubt::DiscardedHistory, end));
        for node in self.data_nodes_of(history.cluster).filter(|node| !node.is_serving()) {
            let has_served_since = node.open_outage().is_some_and(|outage| outage.start.at > end.at);
            let standing = history.node(node.name).map(|data| &data.standing);
            if !has_served_since && !matches!(standing, Some(Standing::Unique(_) | Standing::Empty)) {
                history.mark_unique(node.name, Reason::DiscardedHistory, false);
            }
        }
    }

    /// Corrects the standings in the replayed `history` of a cluster. `saved` holds the positions in its state files.
    pub(super) fn add_unlogged_evidence(&self, cluster: ClusterId, saved: &[SavedPosition], history: &mut DataHistory) {
        let is_whole = self.nodes_of(cluster).all(NodeHistory::is_serving);
        let ballots = if is_whole { Vec::new() } else { self.votes_of(|log| log.cluster == cluster) };
        self.correct_replayed_nodes(cluster, &ballots, history);
        self.doubt_uncovered_nodes(cluster, history);
        self.mark_nodes_out_of_service(cluster, saved, &ballots, history);
    }

    /// Adds to each node of `history` what its present state, its state file and the votes show.
    fn correct_replayed_nodes(&self, cluster: ClusterId, ballots: &[Ballot<'_>], history: &mut DataHistory) {
        let changes = if ballots.iter().any(Ballot::is_tied) { self.local_changes() } else { Vec::new() };

        let mut replaced = Vec::new();
        for data in &mut history.nodes {
            let node = self.node(cluster, &data.name);
            let log = node.and_then(|node| self.log_of(node));
            let is_replaced = node.is_some_and(|node| {
                self.has_lost_state_file(node) && !self.ends_with_recovery(node) && !self.is_new(node)
            });

            data.is_serving = node.is_some_and(NodeHistory::is_serving);
            data.apply_own_vote(ballots, &changes);
            if is_replaced {
                data.is_exact = false;
                replaced.push(data.name.clone());
            }

            // The replay loses track of a member whose log begins after its last view.
            let has_views = log.is_some_and(|log| log.membership.views().next().is_some());
            if data.is_serving && !has_views && data.divergence().is_some_and(may_only_be_ahead) {
                data.standing = Standing::Unknown;
            }
        }

        // A running cluster has the data of a member that has left, whatever has happened to its files since.
        replaced.retain(|name| !history.is_contained(name));
        for name in replaced {
            history.add_doubt(Doubt::UnknownPosition(name));
        }
    }

    /// Records a doubt about each node whose logs do not show what happened to its data.
    fn doubt_uncovered_nodes(&self, cluster: ClusterId, history: &mut DataHistory) {
        let is_uncovered = |node: &&NodeHistory<'_>| !self.is_data_covered(node, history.node(node.name));
        let uncovered = Vec::from_iter(self.data_nodes_of(cluster).filter(is_uncovered));
        for node in uncovered.into_iter().chain(self.unseen_split_sides(cluster)) {
            history.add_doubt(Doubt::MissingLog(node.name.to_owned()));
        }
    }

    /// Returns whether the losing vote under the name of a node with a log is that of another server with the same name.
    fn has_expelled_namesake(&self, node: &NodeHistory<'_>, ballot: &Ballot<'_>) -> bool {
        let mut logs = ballot.expelled.iter().filter_map(|name| self.log_of(self.node(node.cluster, name)?));
        node.log.is_some() && logs.any(|log| log.identity.own_names().any(|name| name.value == node.name))
    }

    /// Marks the nodes out of service that may have writes of their own, although the replay has found none.
    fn mark_nodes_out_of_service(
        &self,
        cluster: ClusterId,
        saved: &[SavedPosition],
        ballots: &[Ballot<'_>],
        history: &mut DataHistory,
    ) {
        let (members, others): (Vec<_>, Vec<_>) = self.data_nodes_of(cluster).partition(|node| node.is_serving());
        // Anybody can set `safe_to_bootstrap`, so without more evidence the flag casts doubt only on its own node.
        let is_corroborated = members.iter().any(|member| member.log.is_some() || member.live.status().is_some())
            || others.iter().any(|other| self.was_last_data_node(other.log.as_slice()));
        // A primary component ends with its last member, so one that runs without that node has been bootstrapped since.
        let lacks_last_member =
            others.iter().any(|other| self.was_last_member(other) && !history.is_contained(other.name));
        let has_other_component =
            history.nodes.iter().filter_map(NodeData::divergence).any(|divergence| divergence.is_likely);
        let has_unlogged_fork = history.may_have_unlogged_fork();

        for node in others {
            if history.node(node.name).is_some_and(|data| data.divergence().is_some()) {
                continue;
            }

            let lost_vote = vote_lost_according_to_peers(node, ballots);
            if let Some(ballot) = lost_vote.filter(|ballot| !self.has_expelled_namesake(node, ballot)) {
                let may_be_right = ballot.has_success_won == Some(false);
                let reason = Reason::LostVote { is_disputed: may_be_right || ballot.is_tied() };
                let data = history.mark_unique(node.name, reason, may_be_right);
                data.outvoted_at = may_be_right.then_some(ballot.gtid.seqno);
            } else if node.live.status().is_some_and(|status| status.is_inconsistent) {
                history.mark_unique(node.name, Reason::LostVote { is_disputed: false }, false);
            } else if !has_other_component && self.may_be_other_primary(node, &members) {
                history.mark_unique(node.name, Reason::OtherComponent, false);
            } else if members.is_empty() || history.is_contained(node.name) {
                continue;
            } else if let Some(reason) = compare_with_snapshots(saved_position(saved, node.name), &members) {
                history.mark_unique(node.name, reason, true);
            } else if self.has_never_joined(node) {
                continue;
            } else if has_unlogged_fork
                || (lacks_last_member && (is_corroborated || self.was_last_member(node)))
                || self.may_have_been_passed_over(node, &members)
            {
                history.mark_unique(node.name, Reason::AheadOfCluster, false);
            } else if has_left_while_running(node) {
                history.mark_unique(node.name, Reason::UnexplainedPosition, false);
            }
        }
    }
}

impl DataHistory {
    /// Returns whether the main component may have left the history of the other nodes at a seqno that no log shows. A
    /// node is then ahead of it for no logged reason, or it was bootstrapped from a position that no log explains.
    fn may_have_unlogged_fork(&self) -> bool {
        let mut divergences = self.nodes.iter().filter_map(NodeData::divergence);
        let is_unexplained =
            |point: &BootstrapPoint| self.doubts.contains(&Doubt::UnexplainedPosition(point.node.clone()));
        divergences.any(|divergence| divergence.reason == Reason::AheadOfCluster)
            || self.bootstraps.last().is_some_and(is_unexplained)
    }

    /// Records that a node may have writes that the main component lacks. The node is added if the replay lacks it.
    fn mark_unique(&mut self, name: &str, reason: Reason, is_likely: bool) -> &mut NodeData {
        let index = self.nodes.partition_point(|node| node.name.as_str() < name);
        if self.nodes.get(index).is_none_or(|node| node.name != name) {
            self.nodes.insert(index, NodeData::unknown(name));
        }
        self.add_doubt(Doubt::UncomparedData(name.to_owned()));
        let node = &mut self.nodes[index];
        node.standing = Standing::Unique(Divergence { is_likely, ..Divergence::new(reason, Writes::Possible) });
        node.is_member = false;
        node
    }

    /// Adds a doubt, unless there is one about the same node.
    pub(super) fn add_doubt(&mut self, doubt: Doubt) {
        let is_same = |known: &Doubt| *known == doubt || (known.node().is_some() && known.node() == doubt.node());
        if !self.doubts.iter().any(is_same) {
            self.doubts.push(doubt);
            self.doubts.sort();
        }
    }
}

impl NodeData {
    fn unknown(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            position: None,
            is_exact: false,
            is_unexplained: false,
            line: None,
            is_member: false,
            standing: Standing::Unknown,
            components: Vec::new(),
            forks: Vec::new(),
            outvoted_at: None,
            kept_standalone_run: None,
            has_kept_local_run: false,
            vote_table: None,
            is_serving: false,
        }
    }

    /// Adds what the votes of all members show about a vote that the node lost according to its own log.
    fn apply_own_vote(&mut self, ballots: &[Ballot<'_>], changes: &[LocalChange<'_>]) {
        let Standing::Unique(Divergence { reason: Reason::LostVote { is_disputed }, .. }) = &mut self.standing else {
            return;
        };
        let Some(ballot) = ballots.iter().rfind(|ballot| ballot.expelled.contains(&self.name.as_str())) else { return };
        *is_disputed |= ballot.is_tied() && !is_loser_proven_wrong(ballot, changes);
        self.vote_table = ballot.table.map(str::to_owned);
    }
}

/// Returns whether the expelled nodes had skipped a statement on the table of the vote, and the other voters differ by no
/// change of their own. A tie does not show whose data is right, but this does.
fn is_loser_proven_wrong(ballot: &Ballot<'_>, changes: &[LocalChange<'_>]) -> bool {
    let is_origin = |change: &LocalChange<'_>| {
        let LocalChangeKind::Skipped { statement, .. } = &change.kind else { return false };
        let Some(table) = statement.object.as_deref() else { return false };
        ballot.affected_table() == Some(table) && change.line.at <= ballot.at
    };
    let affects_only_losers = |change: &LocalChange<'_>| {
        matches!(change.kind, LocalChangeKind::Skipped { .. }) && change.affected_now == ballot.expelled
    };
    changes.iter().any(is_origin) && changes.iter().all(affects_only_losers)
}

/// Returns whether two snapshots show views without a common member. Views that merely differ may be those of one
/// component at two moments.
fn are_separate(left: &StatusReport, right: &StatusReport) -> bool {
    let (own, other) = (&left.member_addresses, &right.member_addresses);
    let are_disjoint = !own.is_empty() && !other.is_empty() && own.iter().all(|address| !other.contains(address));
    are_disjoint || (left.cluster_size, right.cluster_size) == (Some(1), Some(1))
}

/// Returns whether the only sign of a difference is that nothing limits the position of a node.
fn may_only_be_ahead(divergence: &Divergence) -> bool {
    matches!(divergence.reason, Reason::AheadOfBootstrap | Reason::AheadOfCluster)
        && !divergence.is_likely
        && !divergence.skips_writes
}

/// Returns the last vote that the node lost, if its own log does not show that and it has not joined since.
fn vote_lost_according_to_peers<'b>(node: &NodeHistory<'_>, ballots: &'b [Ballot<'b>]) -> Option<&'b Ballot<'b>> {
    let is_loser = |ballot: &&Ballot<'_>| {
        ballot.has_success_won.is_some_and(|has_won| ballot.votes.get(node.name) == Some(&!has_won))
    };
    let ballot = ballots.iter().rfind(is_loser)?;
    // A peer that is behind logs the loser's earlier states after the vote.
    let settled_at = ballot.at.map(|at| at + VOTE_TRIGGER_WINDOW);
    // A start that has reached no primary component has left the data as it was.
    let has_joined = node.primary_entries.iter().any(|entry| entry.at > settled_at)
        || node.intervals.iter().any(|interval| interval.state.is_available() && interval.start.at > settled_at);
    if has_joined || ballot.expelled.contains(&node.name) {
        return None;
    }
    Some(ballot)
}

/// Compares a state file with the snapshots that `collect` took of the `members`, and returns how it differs.
fn compare_with_snapshots(saved: Option<&SavedPosition>, members: &[&NodeHistory<'_>]) -> Option<Reason> {
    let Gtid { uuid, seqno } = saved?.gtid;
    let statuses = members.iter().filter_map(|member| member.live.status());
    // A desynced member may be behind its cluster.
    let current = statuses.filter(|status| status.state == OperationalState::Synced && status.follows_logs);
    let most_advanced = current.max_by_key(|status| status.seqno)?;
    let cluster_seqno = most_advanced.seqno?;
    if uuid != *most_advanced.state_uuid.as_deref()? {
        // The first view of a new history has the seqno 1.
        return (!(0..=1).contains(&seqno)).then_some(Reason::OtherUuid);
    }
    (seqno > cluster_seqno).then_some(Reason::AheadOfCluster)
}

/// Returns whether the node's server runs outside its cluster. The usual reason for that is that its data differs.
fn has_left_while_running(node: &NodeHistory<'_>) -> bool {
    let has_own_evidence = node.log.is_some() || node.live.status().is_some();
    has_own_evidence && node.present_state() == Some(OperationalState::Disconnected)
}

/// Returns the node's `grastate.dat`, unless it has no history. A new one has the all-zero UUID and is marked as safe.
fn saved_position<'s>(saved: &'s [SavedPosition], name: &str) -> Option<&'s SavedPosition> {
    saved.iter().find(|file| file.node == name).filter(|file| !is_nil_uuid(&file.gtid.uuid))
}

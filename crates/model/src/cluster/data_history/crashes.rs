//! Finds the primary components that no member survived, and decides whether their last commits did.
//!
//! Galera acknowledges a commit once all members have it in memory. If they all die, only what was synced remains, and
//! equal recovered positions prove nothing. `docs/internals/model.md` has the measurements.

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::{MemberState, ProcessEnding};

use super::data::SeqnoRange;
use super::replay::Replay;
use super::{BootstrapPoint, DataAnswer, Formation, Writes};
use crate::cluster::{Basis, Moment, StateInterval};
use crate::process::ServerProcess;
use crate::state::OperationalState;
use crate::thresholds::CLOCK_SKEW;

/// Whether a server has a commit on disk when it acknowledges it. The worst value comes first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Durability {
    /// `innodb_flush_log_at_trx_commit` has this value, which is 0 or 2.
    RedoLogNotSynced(u8),
    /// `log_bin` is on, and `sync_binlog` is not 1. Crash recovery rolls back a transaction that the binary log lacks.
    BinlogNotSynced,
    #[default]
    Unknown,
    /// The server writes each commit without syncing it, and its host has outlived the server.
    KeptByHost,
    Durable,
}

impl Durability {
    /// Returns whether the settings are known to let a crash lose acknowledged commits.
    pub fn is_relaxed(self) -> bool {
        self < Self::Unknown
    }

    /// Returns what these settings mean for a server that has died while its host kept running. Only
    /// `innodb_flush_log_at_trx_commit=0` keeps commits in the memory of the server itself.
    fn on_surviving_host(self) -> Self {
        match self {
            Self::RedoLogNotSynced(2) | Self::BinlogNotSynced => Self::KeptByHost,
            other => other,
        }
    }
}

/// The end of a primary component whose last members all died.
#[derive(Clone, Debug)]
pub struct TotalCrash {
    /// The members that died, sorted by name, with the durability that follows from their settings at the end of the
    /// evidence.
    pub members: Vec<(String, Durability)>,
    /// Whether the last view had further members, which were shut down or lost quorum.
    pub has_other_members: bool,
    /// The number of data nodes in the last view.
    pub view_size: usize,
    /// The first line or observation that shows one of the deaths.
    pub noticed: Moment,
    /// The last view of the component.
    pub view: Moment,
    /// The start of the next primary component, if there is one.
    pub restart: Option<BootstrapPoint>,
    pub lost: Option<LostCommits>,
}

/// Write-sets that were replicated before a [`TotalCrash`], and are in the data of no node.
#[derive(Clone, Copy, Debug)]
pub struct LostCommits {
    pub count: u64,
    pub first: i64,
    pub last: i64,
    pub trace: Trace,
    /// The line that shows the trace.
    pub line: Moment,
}

/// Where a restart found a write-set outside the committed data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trace {
    /// The gcache has it. That is also true of a write-set that was never committed or acknowledged.
    Gcache,
    /// InnoDB had prepared it.
    Prepared,
}

/// How a member that had the state of a view left it.
#[derive(Clone, Copy, Debug)]
pub(super) enum MemberEnd {
    /// Its server ended without leaving the group.
    Died {
        /// The line or observation that shows the death.
        line: Moment,
        has_host_survived: bool,
    },
    /// It lost quorum at this seqno.
    LostQuorum(i64),
    /// It left gracefully, so the others may have continued in a view that their logs have lost.
    Left,
}

impl MemberEnd {
    /// Creates the death of a server process, which is `None` if no log shows it.
    pub(super) fn death(line: Moment, process: Option<&ServerProcess>) -> Self {
        Self::Died { line, has_host_survived: process.is_some_and(ServerProcess::has_host_survived) }
    }
}

impl TotalCrash {
    /// Returns the worst settings among the members.
    pub fn durability(&self) -> Durability {
        self.members.iter().map(|(_, durability)| *durability).min().unwrap_or_default()
    }

    /// Returns whether the crash lost the last commits.
    pub fn answer(&self) -> DataAnswer {
        match self.durability() {
            Durability::Unknown if self.lost.is_some_and(|lost| lost.trace == Trace::Gcache) => DataAnswer::Unknown,
            _ if self.lost.is_some() => DataAnswer::Lost,
            Durability::RedoLogNotSynced(_) | Durability::BinlogNotSynced => DataAnswer::MayBeLost,
            Durability::Unknown => DataAnswer::Unknown,
            Durability::KeptByHost | Durability::Durable => DataAnswer::NoneLost,
        }
    }
}

/// Returns whether `pc.recovery` restored the component directly after the death of a member.
fn is_recovered_at_once(restart: &BootstrapPoint, death: Moment) -> bool {
    let Some((restarted_at, died_at)) = restart.line.at.zip(death.at) else { return false };
    restart.formation == Formation::Recovery && restarted_at - died_at <= CLOCK_SKEW
}

impl<'a> Replay<'_, 'a> {
    /// Records what an event shows about the end of the node's last run. It must not have been applied yet.
    pub(super) fn observe_end(
        &mut self,
        index: usize,
        event: &Event,
        line: Moment,
        process: Option<&'a ServerProcess>,
    ) {
        let previous = std::mem::replace(&mut self.nodes[index].process, process);
        let node = &self.nodes[index];

        match *event {
            Event::ServerStart { .. } | Event::SavedState { .. } | Event::RecoveredPosition { .. }
                if !node.is_unlogged =>
            {
                let was_shut_down = previous.is_some_and(|previous| previous.ending == ProcessEnding::Shutdown);
                let end = if was_shut_down { MemberEnd::Left } else { MemberEnd::death(line, previous) };
                self.end_membership(index, end);
            }
            Event::Shift { to: MemberState::Open | MemberState::Closed, seqno, .. } => {
                let request = process.and_then(|process| process.shutdown_requested);
                let is_stopping = request
                    .is_some_and(|request| (request.file, request.line) < (line.position.file, line.position.line));
                let end =
                    if is_stopping || node.has_lost_vote { MemberEnd::Left } else { MemberEnd::LostQuorum(seqno) };
                self.end_membership(index, end);
            }
            Event::GcacheRecovery { last: Some(seqno), .. } => self.add_trace(index, Trace::Gcache, seqno, line),
            Event::PreparedSeqno { seqno } => self.add_trace(index, Trace::Prepared, seqno, line),
            _ => {}
        }
    }

    /// Records how a node left its view, unless it is no member with the state of that view.
    pub(super) fn end_membership(&mut self, index: usize, end: MemberEnd) {
        let node = &self.nodes[index];
        if let Some(view) = node.view.filter(|_| node.is_in_view && node.has_state) {
            self.member_ends.entry((view, index)).or_insert(end);
        }
    }

    fn add_trace(&mut self, index: usize, trace: Trace, seqno: i64, line: Moment) {
        // The gcache of any other node may still have the seqnos of an earlier branch.
        let Some(view) = self.nodes[index].view.filter(|&view| self.member_ends.contains_key(&(view, index))) else {
            return;
        };
        let highest = self.branches[self.branch_of_view[view]].traces.entry(trace).or_insert((seqno, line));
        if seqno > highest.0 {
            *highest = (seqno, line);
        }
    }

    /// Returns the crashes of all branches, oldest first. All events must have been applied.
    pub(super) fn total_crashes(&mut self) -> Vec<TotalCrash> {
        use OperationalState::{Aborted, Crashed, Down, Joining, Killed};
        for index in 0..self.nodes.len() {
            let Some(history) = self.history_of(index) else { continue };
            // A log that has only a failed start does not show how the member before that start has ended.
            let shows_member = history
                .intervals
                .iter()
                .any(|own| own.basis == Basis::OwnLog && own.state != Aborted && own.state != Joining);
            let current = history.current().filter(|current| current.state != Aborted || shows_member);
            // A server that is seen starting, although its log ends in service, is not the one that wrote that log.
            let has_died = |current: &&StateInterval| {
                matches!(current.state, Aborted | Crashed | Down | Killed)
                    || (current.state == Joining && current.basis == Basis::Live)
            };

            // The log may end before a departure that the peers have seen.
            let has_left = history.departure() == Some(OperationalState::Disconnected)
                && self.model.saved_positions().iter().any(|saved| saved.node == history.name && saved.gtid.seqno >= 0);
            // A server whose files were restored has been stopped for that.
            if has_left || self.model.view_after_saved_one(history).is_some() {
                self.end_membership(index, MemberEnd::Left);
            } else if let Some(current) = current.filter(has_died) {
                self.end_membership(index, MemberEnd::death(current.start, self.nodes[index].process));
            }
        }
        (0..self.branches.len()).filter_map(|branch| self.crash_of(branch)).collect()
    }

    /// Returns the crash that ended the branch with this index, unless a member has or may have survived it.
    fn crash_of(&self, index: usize) -> Option<TotalCrash> {
        let branch = &self.branches[index];
        let view = &self.views[branch.last_view];
        let restart = self.branches.get(index + 1).and_then(|next| next.point.clone());
        let ends = self.member_ends.range((branch.last_view, 0)..(branch.last_view + 1, 0));
        let are_all_ends_known = ends.clone().count() >= branch.last_members.len();
        let is_recovered = restart.as_ref().is_some_and(|point| point.formation == Formation::Recovery);

        let mut members = Vec::new();
        let mut deaths = Vec::new();
        for (&(_, node), end) in ends {
            match *end {
                MemberEnd::LostQuorum(seqno) if seqno >= branch.until => return None,
                MemberEnd::LostQuorum(_) | MemberEnd::Left => {}
                MemberEnd::Died { line, has_host_survived } => {
                    let settings = self.history_of(node).map(|history| history.live.durability).unwrap_or_default();
                    // A member whose end no log shows may have lost power, and with it commits that only it had applied.
                    // It has not if it was back sooner than a host boots.
                    let is_back_at_once = restart.as_ref().is_some_and(|point| is_recovered_at_once(point, line));
                    let is_kept = has_host_survived && (are_all_ends_known || is_back_at_once);
                    let durability = if is_kept { settings.on_surviving_host() } else { settings };
                    members.push((self.nodes[node].name.clone(), durability));
                    deaths.push(line);
                }
            }
        }
        let noticed = deaths.into_iter().min_by_key(|line| line.at)?;

        // A member whose end no log shows may have survived, unless pc.recovery has found all members restarted.
        // If the cluster has continued from a member that died, it lacks what that member has lost.
        let is_continued = restart.as_ref().is_some_and(|point| {
            members.iter().any(|(name, durability)| *name == point.node && *durability <= Durability::Unknown)
        });
        if !are_all_ends_known && !is_recovered && !is_continued {
            return None;
        }

        members.sort();
        let has_other_members = members.len() < branch.last_members.len() && !is_recovered;
        let mut crash = TotalCrash {
            members,
            has_other_members,
            view_size: branch.last_members.len(),
            noticed,
            view: view.line,
            restart,
            lost: None,
        };
        crash.lost = self.lost_commits(index, crash.durability());
        Some(crash)
    }

    /// Returns the write-sets of a branch that have left a trace, and that no node can have.
    fn lost_commits(&self, index: usize, durability: Durability) -> Option<LostCommits> {
        let branch = &self.branches[index];
        let traces =
            branch.traces.iter().filter(|(trace, _)| **trace == Trace::Prepared || durability <= Durability::Unknown);
        let (&trace, &(until, line)) = traces.max_by_key(|(_, (seqno, _))| *seqno)?;

        let pieces = self.nodes.iter().flat_map(|node| &node.data.pieces).filter(|piece| piece.branch == index);
        let after = pieces.map(|piece| piece.at_most).max().unwrap_or(branch.until);
        let range = SeqnoRange { branch: index, uuid: branch.uuid, after, until, is_proven: true };
        let Writes::Proven { count, first, last } = self.count_writes(&[range]) else { return None };

        // With durable settings too, the gcache can have one write-set that was never committed.
        let is_usual = count == 1 && trace == Trace::Gcache && !durability.is_relaxed();
        (!is_usual).then_some(LostCommits { count, first, last, trace, line })
    }
}

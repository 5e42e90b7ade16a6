//! Recognizes a data directory that was replaced by an older copy while its server was stopped.
//!
//! A clean shutdown writes the seqno into `grastate.dat`, and deletes `gvwstate.dat`. A snapshot of a running server has
//! the seqno -1 and a saved view. So has a server that was started again and died without leaving a line, which is why
//! the seqno -1 alone proves nothing.

use chrono::TimeDelta;
use galera_rca_log::parse::event::Gtid;

use super::data_history::DataHistory;
use super::positions::LoggedPosition;
use super::{Basis, ClusterModel, Moment, NodeHistory};
use crate::ids::logs_with_ids;
use crate::quorum_log::contains_id;
use crate::thresholds::CLOCK_SKEW;

/// Data that is older than the last clean shutdown of its node.
#[derive(Clone, Debug)]
pub struct OlderData {
    /// The position at that shutdown.
    pub shutdown: LoggedPosition,
    /// The seqno of the present data, if a state file or a recovery shows it.
    pub seqno: Option<i64>,
}

/// Returns whether data at `seqno` has all transactions of a last member that was shut down at `last_seqno`. The seqno
/// that follows the departure of a member is the view without it, and no transaction.
pub fn has_transactions_of_last_member(seqno: Option<i64>, last_seqno: i64) -> bool {
    seqno >= Some(last_seqno.saturating_sub(1))
}

impl ClusterModel<'_> {
    /// Returns the proof that the data of a node has been replaced by an older copy since it was last a member.
    pub fn older_data(&self, node: &NodeHistory<'_>) -> Option<OlderData> {
        let id = node.log.filter(|_| !node.is_serving() && node.final_lost_tail().is_none())?;
        let (position, _) = self.own_final_position(&[id]);
        let shutdown = position.last_shutdown?;
        let collected = self.collected_position(node).cloned();
        let is_earlier = |gtid: &&Gtid| gtid.uuid == shutdown.gtid.uuid && gtid.seqno < shutdown.gtid.seqno;
        let saved = position.first_saved_state.as_ref().or(collected.as_ref()).filter(is_earlier);
        let current = position.stored.as_ref().map(|stored| &stored.gtid).or(saved);
        let seqno = current.filter(is_earlier).map(|gtid| gtid.seqno).filter(|seqno| *seqno >= 0);
        // The copy may have been restored after other starts, which still found the position of the shutdown.
        let recovery = self.logs[id].quorum.recovery.as_ref();
        let has_older_files = recovery
            .is_some_and(|record| shutdown.line.is_above(Moment::new(self.logs, id, record.start.line.position)))
            || (collected.iter().any(|gtid| is_earlier(&gtid))
                && age_of_state_file(node, &shutdown) > Some(CLOCK_SKEW));
        let has_advanced =
            current.is_some_and(|gtid| gtid.uuid != shutdown.gtid.uuid || gtid.seqno > shutdown.gtid.seqno);
        let is_older =
            ((saved.is_some() || position.has_moved_back) && seqno.is_some()) || (has_older_files && !has_advanced);
        is_older.then_some(OlderData { shutdown, seqno })
    }

    /// Returns the value of [`DataHistory::replaced_last_member`].
    pub(super) fn replaced_last_member(&self, history: &DataHistory) -> Option<(String, LoggedPosition)> {
        let nodes = self.data_nodes_of(history.cluster).filter(|_| !history.is_running);
        let mut last_members = nodes.filter(|node| self.was_last_data_node(node.log.as_slice()));
        let (name, older) = last_members.find_map(|node| Some((node.name, self.older_data(node)?)))?;
        let mut others = history.nodes.iter().filter(|other| other.name != name);
        let has_copy =
            others.any(|other| has_transactions_of_last_member(other.exact_seqno(), older.shutdown.gtid.seqno));
        (!has_copy).then(|| (name.to_owned(), older.shutdown))
    }

    /// Returns the highest seqno that `--wsrep-recover` has reported for a node, and the position that it has reported last,
    /// if that is lower. Recovered data is durable, so the files have been replaced in between.
    pub fn decreased_position(&self, node: &NodeHistory<'_>) -> Option<(i64, LoggedPosition)> {
        let (position, _) = self.own_final_position(node.log.as_slice());
        let (highest, last) = position.recovered.zip(position.stored)?;
        (Some(last.gtid.uuid) == position.history && (0..highest).contains(&last.gtid.seqno)).then_some((highest, last))
    }

    /// Returns the line of a primary view that has a node as a member, and is later than the view in its collected
    /// `gvwstate.dat`. The provider rewrites that file at each primary view, so the file is then from an older copy.
    pub fn view_after_saved_one(&self, node: &NodeHistory<'_>) -> Option<Moment> {
        let saved = self.saved_positions.iter().find(|saved| saved.node == node.name)?;
        let (members, sequence) = saved.view.as_ref().zip(saved.view_sequence)?;
        // A server that joins rewrites the file while `collect` reads the logs.
        let is_outside =
            node.live.is_not_running() || self.awaits_primary(node) || node.current()?.basis == Basis::Live;
        if node.is_serving() || !is_outside || node.live.collection.is_none() {
            return None;
        }
        logs_with_ids(self.logs).find_map(|(id, log)| {
            let mut views = log.membership.views().filter(|(_, view)| view.is_primary);
            views.find(|(_, view)| {
                view.id.is_some_and(|(_, own)| own == sequence)
                    && members.iter().all(|member| contains_id(&view.members, member))
            })?;
            let is_own = |member| contains_id(members, member) && self.member_name(log, member) == node.name;
            let (record, _) = views
                .rfind(|(_, view)| view.id.is_some_and(|(_, own)| own > sequence) && view.members.iter().any(is_own))?;
            Some(Moment::new(self.logs, id, record.position))
        })
    }
}

/// Returns how long before `shutdown` the collected `grastate.dat` was last written.
fn age_of_state_file(node: &NodeHistory<'_>, shutdown: &LoggedPosition) -> Option<TimeDelta> {
    let collection = node.live.collection?;
    collection.age_at(collection.state_file_modified?, shutdown.line.position.time?)
}

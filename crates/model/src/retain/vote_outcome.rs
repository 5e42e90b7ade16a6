//! Follows an inconsistency vote through one log, to find out who lost when an error won.
//!
//! The most frequent result wins a vote, whether it is success or an error (`gcs/src/gcs_group.cpp`). If an error wins,
//! the members that logged it stay, and the members that applied the write-set leave.

use crate::thresholds::MAX_LEAVE_AFTER_VOTE;
use chrono::NaiveDateTime;
use compact_str::CompactString;
use galera_rca_log::parse::event::{Event, Gtid};
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ViewStatus;

/// Limits the memory for one vote. Real clusters have fewer members.
const MAX_ERRORS: usize = 64;

/// The state of the latest vote in a log.
#[derive(Clone, Debug, Default)]
pub(crate) struct VoteOutcome {
    write_set: Option<Gtid>,
    /// The hash and the text of each vote for an error.
    errors: Vec<(CompactString, CompactString)>,
    /// The first member that voted for success. The origin of a write-set often leaves without casting a vote.
    succeeded: Option<CompactString>,
    /// The text of the winning error, once the result is known.
    winning_error: Option<CompactString>,
    /// When an error won. The next view resets it.
    decided_at: Option<NaiveDateTime>,
}

impl VoteOutcome {
    /// Takes the next event of the log, with the time and text of its line.
    ///
    /// Returns [`Event::ErrorWonVote`] when an error wins and again when a member leaves right afterward, and
    /// [`Event::Outvoted`] when this node reports that its success lost.
    pub(crate) fn observe(&mut self, event: &Event, time: Option<Timestamp>, line: &[u8]) -> Option<Event> {
        match event {
            Event::Vote { name, gtid, hash, error, .. } => {
                self.add_vote(name, gtid, hash, error.as_deref());
                None
            }
            // The provider repeats the latest result after each state exchange, so only the first one counts.
            Event::VoteResult { gtid, winner }
                if self.write_set.as_ref() == Some(gtid) && self.winning_error.is_none() =>
            {
                let (_, error) = self.errors.iter().find(|(hash, _)| hash == winner)?;
                self.winning_error = Some(error.clone());
                self.decided_at = time.map(|time| time.utc_or_local());
                self.error_won(None)
            }
            Event::GcommView { status, left, partitioned, .. } => {
                let delay = time?.utc_or_local() - self.decided_at.take()?;
                if *status != ViewStatus::Primary || delay > MAX_LEAVE_AFTER_VOTE {
                    return None;
                }
                let departed = left.iter().chain(partitioned).next()?;
                self.error_won(Some(CompactString::from(&*departed.uuid)))
            }
            Event::Inconsistent { gtid: Some(gtid) } if self.write_set.as_ref() == Some(gtid) => {
                memchr::memmem::find(line, b"Vote 0 (success)")?;
                Some(Event::Outvoted { seqno: gtid.seqno, error: self.winning_error.clone()? })
            }
            _ => None,
        }
    }

    /// Records the vote of the member `name`. A vote on another write-set discards the earlier ones.
    fn add_vote(&mut self, name: &CompactString, gtid: &Gtid, hash: &CompactString, error: Option<&str>) {
        if self.write_set.as_ref() != Some(gtid) {
            *self = Self { write_set: Some(gtid.clone()), ..Self::default() };
        }

        let is_success = hash.bytes().all(|digit| digit == b'0');
        if is_success {
            self.succeeded.get_or_insert_with(|| name.clone());
        } else if self.errors.len() < MAX_ERRORS {
            let text = error.unwrap_or("no error text");
            self.errors.push((hash.clone(), text.trim().trim_end_matches(';').into()));
        }
    }

    fn error_won(&self, peer: Option<CompactString>) -> Option<Event> {
        Some(Event::ErrorWonVote {
            seqno: self.write_set.as_ref()?.seqno,
            error: self.winning_error.clone()?,
            member: self.succeeded.clone(),
            peer,
        })
    }
}

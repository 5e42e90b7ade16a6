//! Infers events that the server does not log itself but that follow from one or two lines of the same log.

use compact_str::CompactString;
use galera_rca_log::parse::event::{Event, Gtid};
use galera_rca_log::parse::vocabulary::ServerViewStatus;

use crate::identity::id;

/// Error codes whose message identifies a row: row not found, duplicate key and foreign key violations. Different
/// messages with these codes mean that the nodes have different data.
const ROW_ERRORS: [u32; 4] = [1032, 1062, 1451, 1452];

/// Codes of deprecation warnings. They cause no failure, but may accompany the real error on the node that the client
/// is connected to.
const DEPRECATION_WARNINGS: [u32; 5] = [1287, 1681, 3719, 3720, 3778];

/// Detects disagreement between consecutive inconsistency votes in one log.
#[derive(Clone, Debug, Default)]
pub(crate) struct VoteTracker {
    /// GTID of the write-set, hash and error code of the latest vote that reported an error.
    last: Option<(Gtid, CompactString, Option<u32>)>,
}

impl VoteTracker {
    /// Returns an event if this vote and the previous one report different errors for the same write-set.
    ///
    /// Members vote with a hash of the whole error message, so two wordings of one error count as different results.
    /// That case yields `Event::VoteOverWords`, and any other disagreement yields `Event::VoteSplit`.
    #[inline(always)]
    pub(crate) fn detect_split(&mut self, event: &Event) -> Option<Event> {
        let Event::Vote { gtid, hash, error: Some(error), .. } = event else { return None };
        let code = error_code(error);
        let (previous_gtid, previous_hash, previous_code) = self.last.replace((gtid.clone(), hash.clone(), code))?;
        if previous_gtid != *gtid || previous_hash == *hash {
            return None;
        }
        let seqno = gtid.seqno;
        let shared_code = code.filter(|code| previous_code == Some(*code) && !ROW_ERRORS.contains(code));
        Some(shared_code.map_or(Event::VoteSplit { seqno }, |code| Event::VoteOverWords { seqno, code }))
    }
}

/// Follows whether the gcache of the current server has survived the end of the previous one.
///
/// The provider syncs the file only at a shutdown. After a power loss it ends before the data, and is therefore reset
/// (`GCache::seqno_reset` in `gcache/src/GCache_seqno.cpp`).
#[derive(Clone, Debug, Default)]
pub(crate) struct GcacheTracker {
    /// The position at which the server started after an unclean end, unless its gcache reached that position.
    reset_at: Option<i64>,
    /// The seqno of the server's first primary view, up to which an SST may have replaced its data.
    joined_at: Option<i64>,
}

impl GcacheTracker {
    /// Takes the next event. If it refuses an IST for a write-set from before the reset, returns that seqno.
    #[inline(always)]
    pub(crate) fn observe(&mut self, event: &Event) -> Option<i64> {
        match event {
            Event::ServerStart { .. } => *self = Self::default(),
            Event::ProviderLoad { position: Some(position), .. } => {
                *self = Self { reset_at: Some(position.seqno).filter(|seqno| *seqno >= 0), joined_at: None };
            }
            Event::SavedState { seqno: 0.., .. } => self.reset_at = None,
            Event::GcacheRecovery { last, .. } if *last >= self.reset_at => self.reset_at = None,
            Event::Quorum { act_id: Some(seqno @ 0..), .. } => self.joined_at = self.joined_at.or(Some(*seqno)),
            Event::IstFirstMissing { seqno }
                if self.reset_at.is_some() && Some(*seqno) <= self.reset_at.max(self.joined_at) =>
            {
                return Some(*seqno);
            }
            _ => {}
        }
        None
    }
}

/// Returns the first error code that is not a deprecation warning in a message such as `There is no such grant defined
/// for user 'app' on host 'db1', Error_code: 1141; …`.
fn error_code(error: &str) -> Option<u32> {
    let leading_number = |rest: &str| rest.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok();
    error.split("Error_code: ").skip(1).filter_map(leading_number).find(|code| !DEPRECATION_WARNINGS.contains(code))
}

/// Returns `Event::HistoryDiffers` if a state transfer is required because the local state UUID differs from the
/// group's.
///
/// An all-zero UUID means that the node has no history and is ignored. A node with data but no seqno still prints its
/// UUID.
#[inline(always)]
pub(crate) fn detect_history_mismatch(event: &Event) -> Option<Event> {
    let Event::TransferRequired { group, local } = event else { return None };
    let has_history = |position: &Gtid| position.uuid.bytes().any(|byte| !matches!(byte, b'0' | b'-'));
    let differs = has_history(group) && has_history(local) && group.uuid != local.uuid;
    differs.then(|| Event::HistoryDiffers { own: local.clone(), group: group.clone() })
}

/// Returns `Event::DuplicateName` if two members of a primary view have the same name.
#[inline(always)]
pub(crate) fn detect_duplicate_name(event: &Event) -> Option<Event> {
    let Event::ServerView { members, status: ServerViewStatus::Primary, .. } = event else { return None };
    let names = members.iter().filter_map(|member| member.name.as_deref());
    let known_names: Vec<&str> = names.filter(|name| id::is_known_name(name)).collect();
    for (index, &name) in known_names.iter().enumerate() {
        if known_names[index + 1..].contains(&name) {
            return Some(Event::DuplicateName { name: name.into() });
        }
    }
    None
}

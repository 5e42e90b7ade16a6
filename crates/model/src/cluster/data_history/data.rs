//! Describes the contents of a data directory as ranges of seqnos, and computes what one has that another lacks.
//!
//! A state UUID and a seqno do not identify a transaction, because a bootstrap from an earlier position assigns the same
//! seqnos again. A seqno is therefore always paired with its *branch*: one uninterrupted run of a primary component.

use galera_rca_log::parse::event::{GaleraId, Gtid};

/// The upper bound of a range whose end is unknown.
pub(super) const UNBOUNDED: i64 = i64::MAX;

/// The seqnos of one branch that a data directory contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Piece {
    /// Index of the branch.
    pub branch: usize,
    pub uuid: GaleraId,
    /// The seqno before the first one.
    pub after: i64,
    /// The last seqno that is known to be included.
    pub until: i64,
    /// The last seqno that may be included.
    pub at_most: i64,
}

/// The seqnos from `after` (exclusive) to `until` (inclusive) of one branch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SeqnoRange {
    pub branch: usize,
    pub uuid: GaleraId,
    pub after: i64,
    pub until: i64,
    /// False if the range depends on a position that is unknown.
    pub is_proven: bool,
}

/// A position whose origin no log shows.
#[derive(Clone, Debug)]
pub(super) struct Origin {
    /// The seqno is -1 if it is unknown.
    pub gtid: Gtid,
    /// The position is that of a primary component that was already running, as opposed to one read from a disk.
    pub is_running: bool,
}

/// Identifies the data with which a node entered a primary component that has the all-zero UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct UnverifiedData {
    /// Index of the node.
    pub node: usize,
    pub branch: usize,
}

/// The contents of a data directory.
#[derive(Clone, Debug, Default)]
pub(super) struct Data {
    /// The position that precedes the pieces.
    pub origin: Option<Origin>,
    /// The pieces in the order in which they were applied.
    pub pieces: Vec<Piece>,
    pub unverified: Option<UnverifiedData>,
}

/// The result of [`Data::missing_from`].
#[derive(Debug, Default)]
pub(super) struct Difference {
    pub ranges: Vec<SeqnoRange>,
    /// Some seqnos are only presumed to be in the other data, because they precede what the logs show of it.
    pub is_presumed: bool,
}

impl Data {
    /// Creates data of which only the position is known.
    pub(super) fn at(gtid: Gtid, is_running: bool) -> Self {
        Self { origin: Some(Origin { gtid, is_running }), ..Self::default() }
    }

    /// Returns the state UUID and the highest seqno that the data is known to include.
    pub(super) fn position(&self) -> Option<Gtid> {
        match self.pieces.last() {
            Some(piece) => Some(Gtid { uuid: piece.uuid, seqno: piece.until }),
            None => self.origin.as_ref().map(|origin| origin.gtid.clone()),
        }
    }

    /// Returns whether the seqno of [`Self::position`] is exact, and not only a lower bound.
    pub(super) fn is_exact(&self) -> bool {
        match self.pieces.last() {
            Some(piece) => piece.at_most == piece.until,
            None => self.origin.as_ref().is_some_and(|origin| origin.gtid.seqno >= 0),
        }
    }

    /// Returns the branch of the latest seqnos.
    pub(super) fn branch(&self) -> Option<usize> {
        self.pieces.last().map(|piece| piece.branch)
    }

    pub(super) fn has_branch(&self, branch: usize) -> bool {
        self.pieces.iter().any(|piece| piece.branch == branch)
    }

    /// Returns whether the data has, or once had, this state UUID.
    pub(super) fn has_uuid(&self, uuid: GaleraId) -> bool {
        self.pieces.iter().any(|piece| piece.uuid == uuid)
            || self.origin.as_ref().is_some_and(|origin| origin.gtid.uuid == uuid)
    }

    /// Records that the data includes `seqno` of its latest branch.
    pub(super) fn reach(&mut self, seqno: i64) {
        if let Some(piece) = self.pieces.last_mut() {
            piece.until = piece.until.max(seqno);
            piece.at_most = piece.at_most.max(piece.until);
        }
    }

    /// Sets the last seqno that the data may include.
    pub(super) fn limit(&mut self, at_most: i64) {
        if let Some(piece) = self.pieces.last_mut() {
            piece.at_most = at_most.max(piece.until);
        }
    }

    /// Returns a copy whose latest piece ends exactly at `seqno`.
    pub(super) fn ending_at(&self, seqno: i64) -> Self {
        let mut data = self.clone();
        if let Some(piece) = data.pieces.last_mut() {
            (piece.until, piece.at_most) = (seqno, seqno);
        }
        data
    }

    /// Makes the data end exactly at `gtid`. Returns false, and changes nothing, if the pieces cannot end there.
    pub(super) fn set_position(&mut self, gtid: &Gtid) -> bool {
        let same_history = self.pieces.iter().rev().take_while(|piece| piece.uuid == gtid.uuid).count();
        let first = self.pieces.len() - same_history;
        // At the seqno between two pieces, the earlier one applies.
        let Some(offset) = self.pieces[first..].iter().position(|piece| gtid.seqno <= piece.at_most) else {
            return false;
        };
        if gtid.seqno < self.pieces[first + offset].after {
            return false;
        }
        self.pieces.truncate(first + offset + 1);
        *self = self.ending_at(gtid.seqno);
        true
    }

    /// Appends the seqnos of `group` that are higher than the last one of this data, as an IST does. Galera does not
    /// check that the lower seqnos are the same transactions.
    pub(super) fn catch_up(&mut self, group: &Self) {
        let Some((own, last)) = self.position().zip(group.pieces.last()) else { return };
        if own.uuid != last.uuid {
            self.pieces.push(*last);
            return;
        }
        self.limit(own.seqno);
        for piece in group.pieces.iter().filter(|piece| piece.uuid == own.uuid) {
            if piece.until <= own.seqno && piece.branch != last.branch {
                continue;
            }
            match self.pieces.last_mut() {
                Some(latest) if latest.branch == piece.branch => {
                    latest.until = latest.until.max(piece.until);
                    latest.at_most = latest.until;
                }
                _ => {
                    let until = piece.until.max(own.seqno);
                    self.pieces.push(Piece { after: piece.after.max(own.seqno), until, at_most: until, ..*piece });
                }
            }
        }
    }

    /// Returns the seqnos of this data that `other` lacks or may lack.
    pub(super) fn missing_from(&self, other: &Self) -> Difference {
        let mut difference = Difference::default();
        for mut range in self.ranges() {
            let origin = other.origin.as_ref().filter(|origin| origin.gtid.uuid == range.uuid);
            if let Some(origin) = origin.filter(|_| !other.has_branch(range.branch)) {
                // The component may have been running ever since this node left it.
                let presumed = if origin.is_running && !range.is_proven { UNBOUNDED } else { origin.gtid.seqno };
                difference.is_presumed |= presumed > range.after;
                range.after = range.after.max(presumed);
            }
            difference.ranges.extend(other.remove_from(vec![range]));
        }
        difference
    }

    /// Returns the parts of `ranges` that this data does not include. A part that it may include is marked as not proven.
    pub(super) fn remove_from(&self, mut ranges: Vec<SeqnoRange>) -> Vec<SeqnoRange> {
        for piece in &self.pieces {
            let mut remaining = Vec::new();
            for range in ranges {
                if range.branch != piece.branch {
                    remaining.push(range);
                    continue;
                }
                let (after, until) = (range.after.max(piece.until), range.until.min(piece.at_most));
                remaining.push(SeqnoRange { until: range.until.min(piece.after), ..range });
                remaining.push(SeqnoRange { after, until, is_proven: false, ..range });
                remaining.push(SeqnoRange { after: range.after.max(piece.at_most), ..range });
            }
            remaining.retain(|range| range.after < range.until);
            ranges = remaining;
        }
        ranges.retain(|range| range.after < range.until);
        ranges
    }

    /// Returns the seqnos that the data includes, followed by those that it may include.
    fn ranges(&self) -> Vec<SeqnoRange> {
        let range = |piece: &Piece, after, until, is_proven| SeqnoRange {
            branch: piece.branch,
            uuid: piece.uuid,
            after,
            until,
            is_proven,
        };
        let mut ranges: Vec<_> = self.pieces.iter().map(|piece| range(piece, piece.after, piece.until, true)).collect();
        ranges.extend(self.pieces.last().map(|piece| range(piece, piece.until, piece.at_most, false)));
        ranges.retain(|range| range.after < range.until);
        ranges
    }
}

//! Compares the data of a node with other data, and finds the reason for a difference.

use galera_rca_log::parse::event::Gtid;

use super::data::{Data, Difference, SeqnoRange};
use super::replay::{Branch, NodeState, Replay};
use super::{Divergence, Fork, Formation, Reason, Standing, Writes};

impl Replay<'_, '_> {
    /// Returns how the data of the node with this index relates to `other`.
    pub(super) fn compare(&self, index: usize, other: &Data) -> Standing {
        let node = &self.nodes[index];
        let by_position = self.compare_positions(node, other);
        if matches!(&by_position, Standing::Unique(divergence) if divergence.is_likely) {
            return by_position;
        }

        let may_be_right = node.outvoted_at.is_some();
        let (reason, is_likely) = match &by_position {
            _ if node.has_lost_vote => (Reason::LostVote { is_disputed: may_be_right }, may_be_right),
            _ if node.ran_standalone => (Reason::Standalone, false),
            Standing::Unique(_) => return by_position,
            _ if node.was_rejected => (Reason::AheadOfCluster, true),
            _ if node.is_unexplained => (Reason::UnexplainedPosition, false),
            _ => return by_position,
        };
        Standing::Unique(Divergence { is_likely, ..Divergence::new(reason, Writes::Possible) })
    }

    /// Returns how the data of a node relates to `other`, judging only by state UUIDs and seqnos.
    fn compare_positions(&self, node: &NodeState<'_>, other: &Data) -> Standing {
        let data = &node.data;
        if let Some(unverified) = data.unverified
            && data.unverified != other.unverified
        {
            return Standing::Unique(self.unverified(unverified.branch));
        }

        let Some(position) = data.position() else {
            return if node.is_empty { Standing::Empty } else { Standing::Unknown };
        };
        if other.position().is_none() {
            return Standing::Unknown;
        }

        let Difference { ranges, is_presumed } = data.missing_from(other);
        if !other.has_uuid(position.uuid) {
            return Standing::Unique(self.describe_other_uuid(data, &position, other, ranges));
        }
        if data.pieces.is_empty() {
            return self.compare_bare_position(node, other);
        }

        let skips_writes = self.skips_writes(data, other);
        if ranges.is_empty() && !skips_writes {
            return if is_presumed { Standing::Unknown } else { Standing::Contained };
        }
        Standing::Unique(Divergence { skips_writes, ..self.describe_fork(node, other, ranges) })
    }

    /// Describes data whose `position` has a state UUID that `other` never had. `ranges` are the seqnos that `other`
    /// lacks.
    fn describe_other_uuid(&self, data: &Data, position: &Gtid, other: &Data, ranges: Vec<SeqnoRange>) -> Divergence {
        // Without a common branch, one history may have been bootstrapped from the data of the other.
        let is_related = data.pieces.iter().any(|piece| other.has_branch(piece.branch));
        let writes = if is_related { self.count_writes(&ranges) } else { Writes::Possible };
        let ranges = if is_related { ranges } else { Vec::new() };

        let point = other.branch().and_then(|branch| self.branches[branch].point.clone());
        // The first view of a new history has the seqno 1.
        let is_likely = !(0..=1).contains(&position.seqno);
        Divergence { is_likely, point, ranges, ..Divergence::new(Reason::OtherUuid, writes) }
    }

    /// Returns where the data of the nodes with these indexes diverged: each is known to have seqnos that the other lacks,
    /// and some of their seqnos are, or may be, write-sets. A node that is still in `main_view` may have any later seqno.
    pub(super) fn find_fork(&self, first: usize, second: usize, main_view: Option<usize>) -> Option<Fork> {
        let mut unique = Vec::new();
        for (index, other) in [(first, second), (second, first)] {
            let other = &self.nodes[other].data;
            let mut ranges = self.nodes[index].data.missing_from(other).ranges;
            ranges.retain(|range| other.has_uuid(range.uuid));
            let is_member = main_view.is_some_and(|view| self.is_in(index, view));
            if !ranges.iter().any(|range| range.is_proven || is_member) {
                return None;
            }
            unique.push(ranges);
        }

        let ranges = unique.concat();
        if self.count_writes(&ranges) == Writes::None {
            return None;
        }
        let later_branch = unique.iter().filter_map(|ranges| Some(ranges.first()?.branch)).max()?;
        Some(Fork {
            peer: self.nodes[second].name.clone(),
            common_seqno: ranges.iter().map(|range| range.after).min()?,
            line: self.branches[later_branch].point.as_ref().map(|point| point.line),
        })
    }

    /// Describes data that entered the branch with this index under the all-zero UUID.
    pub(super) fn unverified(&self, branch: usize) -> Divergence {
        let point = self.branches[branch].point.clone();
        Divergence { is_likely: true, point, ..Divergence::new(Reason::NoPosition, Writes::Possible) }
    }

    /// Compares data of which only the position is known with the points at which `other` was bootstrapped.
    fn compare_bare_position(&self, node: &NodeState<'_>, other: &Data) -> Standing {
        let Some(own) = node.data.position() else { return Standing::Unknown };
        let mut standing = Standing::Unknown;
        for piece in other.pieces.iter().filter(|piece| Some(piece.branch) > node.branch) {
            let Some(point) = &self.branches[piece.branch].point else { continue };
            let is_comparable = piece.uuid == own.uuid || other.pieces.iter().all(|piece| piece.uuid != own.uuid);
            if !is_comparable {
                continue;
            }
            if own.seqno >= 0 && point.seqno >= Some(own.seqno) {
                standing = Standing::Contained;
                continue;
            }
            let is_likely = node.was_rejected || point.formation == Formation::Recovery;
            let divergence = Divergence::new(Reason::AheadOfBootstrap, Writes::Possible);
            return Standing::Unique(Divergence { is_likely, point: Some(point.clone()), ..divergence });
        }
        standing
    }

    /// Returns whether `other` has write-sets under seqnos that `data` has used for something else. An IST does not
    /// send these.
    fn skips_writes(&self, data: &Data, other: &Data) -> bool {
        let Some((own, branch)) = data.position().zip(other.branch()) else { return false };
        let mut ranges = other.ending_at(self.branches[branch].until).missing_from(data).ranges;
        ranges.retain(|range| range.is_proven && range.uuid == own.uuid && range.after < own.seqno);
        ranges.iter_mut().for_each(|range| range.until = range.until.min(own.seqno));
        self.count_writes(&ranges) != Writes::None
    }

    /// Finds the point at which the data of a node and `other` took different branches. `ranges` are the seqnos that
    /// only the node has.
    fn describe_fork(&self, node: &NodeState<'_>, other: &Data, ranges: Vec<SeqnoRange>) -> Divergence {
        let writes = self.count_writes(&ranges);
        let is_shared =
            |branch, after| node.data.pieces.iter().any(|piece| (piece.branch, piece.after) == (branch, after));
        let other_branch =
            other.pieces.iter().find(|piece| !is_shared(piece.branch, piece.after)).map(|piece| piece.branch);
        let own_branch = ranges.first().map(|range| range.branch).filter(|branch| !other.has_branch(*branch));

        let fork = self.forking_branch(own_branch, other_branch);
        let Some((branch, point)) = fork.and_then(|index| Some((index, self.branches[index].point.clone()?))) else {
            let is_likely = node.was_rejected;
            let writes = if is_likely || writes == Writes::None { writes } else { Writes::Possible };
            return Divergence { is_likely, ranges, ..Divergence::new(Reason::AheadOfCluster, writes) };
        };

        let is_separate = Some(branch) == own_branch || point.formation == Formation::Split;
        let reason = if is_separate { Reason::OtherComponent } else { Reason::AheadOfBootstrap };

        let source_reached = self.branches[branch].source_reached;
        let outlived_source = ranges.iter().any(|range| range.is_proven && range.until > source_reached);
        let is_likely = match writes {
            Writes::None => false,
            Writes::Possible => {
                is_separate || outlived_source || point.was_paused || point.formation == Formation::Recovery
            }
            Writes::Proven { .. } => true,
        };
        Divergence { is_likely, point: Some(point), ranges, ..Divergence::new(reason, writes) }
    }

    /// Returns which of two branches is the fork: the one that began at the earlier position, or else the one that
    /// began last.
    fn forking_branch(&self, first: Option<usize>, second: Option<usize>) -> Option<usize> {
        let start = |branch: Option<usize>| self.branches[branch?].point.as_ref()?.seqno;
        match start(first).zip(start(second)) {
            Some((first_start, second_start)) if first_start < second_start => first,
            Some((first_start, second_start)) if first_start > second_start => second,
            _ => second.max(first),
        }
    }

    /// Counts the write-sets in `ranges`, without the seqnos of view changes.
    pub(super) fn count_writes(&self, ranges: &[SeqnoRange]) -> Writes {
        let mut writes = Writes::None;
        for range in ranges.iter().filter(|range| range.after < range.until) {
            let Branch { view_seqnos, omitted_views, .. } = &self.branches[range.branch];
            let seqnos = range.after + 1..=range.until;
            let mut count = range.until.abs_diff(range.after) - view_seqnos.range(seqnos.clone()).count() as u64;

            let mut may_have_more = false;
            for views in omitted_views {
                let (after, until) = (views.after.max(range.after), views.until.min(range.until));
                if after < until {
                    count = count.saturating_sub(views.count.min(until.abs_diff(after)));
                    may_have_more |= views.count < views.until.abs_diff(views.after);
                }
            }
            if count == 0 && !may_have_more {
                continue;
            }

            let mut written = seqnos.filter(|seqno| !view_seqnos.contains(seqno));
            let Some(first) = written.next() else { continue };
            let last = written.next_back().unwrap_or(first);
            writes = match (writes, range.is_proven && count > 0) {
                (Writes::Proven { count: earlier, first, .. }, true) => {
                    Writes::Proven { count: earlier.saturating_add(count), first, last }
                }
                (Writes::Proven { .. }, false) => writes,
                (_, true) => Writes::Proven { count, first, last },
                (_, false) => Writes::Possible,
            };
        }
        writes
    }
}

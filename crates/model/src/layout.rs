//! Galera's quorum arithmetic, and what it means for the layout of a cluster.
//!
//! A component stays primary if it has more than half the weight of the last primary view (`have_quorum` in
//! `gcomm/src/pc_proto.cpp`). The same arithmetic explains a loss in the logs and predicts one from option files.

use std::collections::BTreeSet;

/// The default of `pc.weight`.
pub const DEFAULT_WEIGHT: u32 = 1;

/// A member, as far as it matters for quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Voter<'a> {
    pub name: &'a str,
    /// Its `pc.weight`, or `None` if the evidence does not show it.
    pub known_weight: Option<u32>,
    /// Its `gmcast.segment`, or `None` if the evidence does not show it.
    pub segment: Option<u32>,
    /// The member is `garbd`. It counts for quorum like any other.
    pub is_arbitrator: bool,
}

impl Voter<'_> {
    /// Returns the weight, or the default if it is unknown.
    pub fn weight(&self) -> u32 {
        self.known_weight.unwrap_or(DEFAULT_WEIGHT)
    }
}

/// Returns whether a component of this `weight` has quorum. Exactly half of `total` is not enough.
pub fn is_majority(weight: u32, total: u32) -> bool {
    weight * 2 > total
}

/// The members of a cluster with their weights and segments.
#[derive(Clone, Debug, Default)]
pub struct Layout<'a> {
    pub voters: Vec<Voter<'a>>,
}

impl<'a> Layout<'a> {
    /// Returns the weight of all members.
    pub fn total_weight(&self) -> u32 {
        self.voters.iter().map(Voter::weight).sum()
    }

    /// Iterates over the members whose failure alone leaves the others without quorum.
    pub fn decisive_members(&self) -> impl Iterator<Item = &Voter<'a>> {
        self.voters.iter().filter(|voter| self.voters.len() > 1 && self.is_decisive(voter.weight()))
    }

    /// Returns the segments whose failure alone leaves the others without quorum. Empty if there is only one segment.
    pub fn decisive_segments(&self) -> Vec<u32> {
        let segments: BTreeSet<u32> = self.voters.iter().filter_map(|voter| voter.segment).collect();
        if segments.len() < 2 {
            return Vec::new();
        }
        segments.into_iter().filter(|segment| self.is_decisive(self.segment_weight(*segment))).collect()
    }

    /// Iterates over the members in a segment.
    pub fn segment(&self, segment: u32) -> impl Iterator<Item = &Voter<'a>> {
        self.voters.iter().filter(move |voter| voter.segment == Some(segment))
    }

    /// Returns the weight of the members in a segment.
    pub fn segment_weight(&self, segment: u32) -> u32 {
        self.segment(segment).map(Voter::weight).sum()
    }

    fn is_decisive(&self, weight: u32) -> bool {
        let total = self.total_weight();
        !is_majority(total - weight, total)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout(members: &[(&'static str, u32, u32)]) -> Layout<'static> {
        let voter = |&(name, weight, segment): &(&'static str, u32, u32)| Voter {
            name,
            known_weight: Some(weight),
            segment: Some(segment),
            is_arbitrator: false,
        };
        Layout { voters: members.iter().map(voter).collect() }
    }

    #[test]
    fn half_of_the_weight_is_decisive() {
        let heavy = layout(&[("a", 2, 0), ("b", 1, 0), ("c", 1, 0)]);
        assert_eq!(Vec::from_iter(heavy.decisive_members().map(|voter| voter.name)), ["a"]);
        assert!(heavy.decisive_segments().is_empty());
    }

    #[test]
    fn third_segment_makes_two_equal_sites_safe() {
        let mut members = vec![("a", 1, 1), ("b", 1, 1), ("c", 1, 2), ("d", 1, 2)];
        assert_eq!(layout(&members).decisive_segments(), [1, 2]);
        members.push(("garb", 1, 1));
        assert_eq!(layout(&members).decisive_segments(), [1]);
        members[4].2 = 3;
        assert!(layout(&members).decisive_segments().is_empty());
    }
}

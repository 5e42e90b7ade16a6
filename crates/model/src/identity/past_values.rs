//! A bounded history of the values that keys had over time, such as the peer at an address. Each value keeps the first
//! line that reported it.

use std::collections::VecDeque;
use std::sync::OnceLock;

use chrono::NaiveDateTime;
use compact_str::CompactString;
use galera_rca_log::parse::timestamp::Timestamp;

use super::id::first_group;
use crate::clock::ClockCorrection;
use crate::copy_on_write::PagedQueue;
use crate::hash::fingerprint;
use crate::process::EvidenceLine;
use crate::retain::compaction::RetentionFactor;

/// Number of the latest facts kept per history. A limit is needed because a node gets a new UUID at every start.
const MAX_FACTS: usize = 500;

/// Maximum number of bytes kept of the line that is evidence for a fact.
pub(crate) const MAX_EVIDENCE_BYTES: usize = 240;

/// A value that consecutive lines reported for a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdentityFact {
    pub value: String,
    /// The first line that reported the value.
    pub first_line: EvidenceLine,
    /// Time of the last line that reported the value.
    pub last_seen: Option<Timestamp>,
}

impl IdentityFact {
    /// Returns when the value was first reported, in cluster time, or `None` if the line has no time.
    pub(crate) fn first_seen_at(&self, clock: &ClockCorrection) -> Option<NaiveDateTime> {
        self.first_line.position.time.map(|time| clock.correct(time.utc_or_local()))
    }

    /// Returns when the value was last reported, in cluster time, or `None` if no line has a time.
    pub fn last_seen_at(&self, clock: &ClockCorrection) -> Option<NaiveDateTime> {
        self.last_seen.map(|time| clock.correct(time.utc_or_local()))
    }
}

/// Hashes of a fact, for comparisons that avoid reading its strings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FactFingerprints {
    /// Hash of the value.
    pub value: u64,
    /// Hash of the first group of the node ID that the fact is about: its key, or its value if the key is empty.
    pub id: u64,
}

/// The sequence of values that each key had.
#[derive(Clone, Debug, Default)]
pub struct FactHistory {
    pub(crate) retention: RetentionFactor,
    /// Pairs of key and fact, oldest first.
    facts: PagedQueue<(CompactString, IdentityFact)>,
    /// A short hash of each fact's key. Scanning these is faster than maintaining a sorted structure.
    key_hashes: VecDeque<u16>,
    /// The fingerprints of each fact, in the order of `facts`.
    fingerprints: VecDeque<FactFingerprints>,
    /// Indexes into `facts`, sorted by key and then age. Built on first use.
    index: OnceLock<Box<[u16]>>,
}

impl FactHistory {
    /// Records that `key` has `value` at `time`. If that is already its current value, only the time is updated and
    /// `evidence` is not called.
    pub fn record(&mut self, key: &str, value: &str, time: Option<Timestamp>, evidence: impl FnOnce() -> EvidenceLine) {
        match self.latest_mut(key) {
            Some(last) if last.value == value => last.last_seen = time.or(last.last_seen),
            _ => self.add(key, IdentityFact { value: value.to_owned(), first_line: evidence(), last_seen: time }),
        }
    }

    fn add(&mut self, key: &str, fact: IdentityFact) {
        let id = first_group(if key.is_empty() { &fact.value } else { key });
        self.fingerprints.push_back(FactFingerprints { value: fingerprint(&fact.value), id: fingerprint(id) });
        self.facts.push((key.into(), fact));
        self.key_hashes.push_back(fingerprint(key) as u16);
        if self.facts.keep_last(self.retention.times(MAX_FACTS)) > 0 {
            self.key_hashes.pop_front();
            self.fingerprints.pop_front();
        }
        self.index.take();
    }

    /// Removes the facts for which `is_kept` returns false.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(&IdentityFact) -> bool) {
        let mut hashes = std::mem::take(&mut self.key_hashes).into_iter().zip(std::mem::take(&mut self.fingerprints));
        self.facts.retain(|(_, fact)| {
            let Some((key_hash, fingerprints)) = hashes.next().filter(|_| is_kept(fact)) else { return false };
            self.key_hashes.push_back(key_hash);
            self.fingerprints.push_back(fingerprints);
            true
        });
        self.index.take();
    }

    fn index(&self) -> &[u16] {
        self.index.get_or_init(|| {
            let mut indexes: Box<[u16]> = (0..).take(self.facts.len()).collect();
            indexes.sort_by_cached_key(|index| self.fact(index).0);
            indexes
        })
    }

    /// Returns the part of the sorted index whose keys are not less than `key`.
    fn index_from(&self, key: &str) -> &[u16] {
        &self.index()[self.index().partition_point(|index| self.fact(index).0 < key)..]
    }

    #[inline(always)]
    fn fact(&self, index: &u16) -> (&str, &IdentityFact) {
        let (key, fact) = &self.facts[usize::from(*index)];
        (key, fact)
    }

    /// Returns the indexes of the facts of `key`, newest first.
    #[inline(always)]
    fn indexes_newest_first(&self, key: &str) -> impl Iterator<Item = usize> {
        let hash = fingerprint(key) as u16;
        let is_known =
            self.key_hashes.iter().rev().take(4).any(|key_hash| *key_hash == hash) || self.key_hashes.contains(&hash);
        let indexes = 0..if is_known { self.key_hashes.len() } else { 0 };
        indexes.rev().filter(move |index| self.key_hashes[*index] == hash && self.facts[*index].0 == key)
    }

    /// Returns the newest fact of `key`.
    pub(crate) fn latest_mut(&mut self, key: &str) -> Option<&mut IdentityFact> {
        let index = self.indexes_newest_first(key).next()?;
        Some(&mut self.facts[index].1)
    }

    /// Returns whether `key` had `value` earlier and has a different value now.
    pub(crate) fn is_former_value(&self, key: &str, value: &str) -> bool {
        self.indexes_newest_first(key).position(|index| self.facts[index].1.value == value).is_some_and(|age| age > 0)
    }

    /// Returns the facts of `key`, oldest first.
    pub fn facts_for(&self, key: &str) -> impl DoubleEndedIterator<Item = &IdentityFact> {
        let indexes = self.index_from(key);
        indexes[..indexes.partition_point(|index| self.fact(index).0 == key)].iter().map(|index| self.fact(index).1)
    }

    /// Returns all pairs of key and fact, sorted by key and then age.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&str, &IdentityFact)> + DoubleEndedIterator {
        self.index().iter().map(|index| self.fact(index))
    }

    /// Returns the fingerprints of all facts in the order of [`Self::iter`].
    pub(crate) fn fingerprints_by_key(&self) -> impl Iterator<Item = FactFingerprints> {
        self.index().iter().map(|index| self.fingerprints[usize::from(*index)])
    }

    /// Returns all facts with their fingerprints, oldest first.
    pub(crate) fn facts_with_fingerprints(&self) -> impl Iterator<Item = (FactFingerprints, &IdentityFact)> {
        self.fingerprints.iter().copied().zip(self.facts())
    }

    /// Returns the entry at `position` in the order of [`Self::iter`]. Panics if it is out of range.
    pub fn nth(&self, position: u16) -> (&str, &IdentityFact) {
        self.fact(&self.index()[usize::from(position)])
    }

    /// Returns all facts, oldest first.
    pub fn facts(&self) -> impl DoubleEndedIterator<Item = &IdentityFact> {
        self.facts.iter().map(|(_, fact)| fact)
    }

    /// Returns the pairs of key and fact whose key starts with `prefix`.
    pub fn with_prefix(&self, prefix: &str) -> impl Iterator<Item = (&str, &IdentityFact)> {
        let entries = self.index_from(prefix).iter().map(|index| self.fact(index));
        entries.take_while(move |(key, _)| key.starts_with(prefix))
    }

    /// Makes clones cheap, and builds the sorted index now so that each clone does not have to.
    pub fn share(&mut self) {
        self.facts.share();
        self.index();
    }

    /// Returns the fact that applied to `key` at `time` (cluster time): the latest one that began by then, or else the
    /// first one. If `time` is `None`, returns the newest fact.
    pub(crate) fn fact_at(
        &self,
        key: &str,
        time: Option<NaiveDateTime>,
        clock: &ClockCorrection,
    ) -> Option<&IdentityFact> {
        let before = self.facts_for(key).rev().find(|fact| time.is_none() || fact.first_seen_at(clock) <= time);
        before.or_else(|| self.facts_for(key).next())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process::LinePosition;

    fn at(second: i64) -> NaiveDateTime {
        NaiveDateTime::default() + chrono::TimeDelta::seconds(second)
    }

    fn history_of(facts: &[(&str, &str, i64)]) -> FactHistory {
        let mut history = FactHistory::default();
        for (line, &(key, value, second)) in (1..).zip(facts) {
            let time = Some(Timestamp::local(at(second)));
            history.record(key, value, time, || EvidenceLine {
                position: LinePosition { file: 0, line, time },
                text: b"text".to_vec(),
            });
        }
        history
    }

    #[test]
    fn lookup_returns_latest_earlier_value_or_else_first_value() {
        let history = history_of(&[("10.0.0.2", "a", 100), ("10.0.0.2", "b", 200), ("10.0.0.2", "a", 300)]);
        for (second, owner) in [(50, "a"), (100, "a"), (199, "a"), (200, "b"), (299, "b"), (300, "a"), (900, "a")] {
            let fact = history
                .fact_at("10.0.0.2", Some(at(second)), &ClockCorrection::default())
                .expect("the address was recorded");
            assert_eq!(fact.value, owner, "second {second}");
        }
        assert_eq!(history.fact_at("10.0.0.3", Some(at(100)), &ClockCorrection::default()), None);
    }

    #[test]
    fn repeated_fact_keeps_first_line_and_last_time() {
        let history = history_of(&[("u", "node1", 1), ("u", "node1", 2), ("u", "node1", 9)]);
        let facts: Vec<&IdentityFact> = history.facts_for("u").collect();
        assert_eq!((facts.len(), facts[0].first_line.position.line), (1, 1));
        assert_eq!(facts[0].last_seen_at(&ClockCorrection::default()), Some(at(9)));
    }

    #[test]
    fn oldest_facts_are_dropped() {
        let ids: Vec<String> = (0..MAX_FACTS + 7).map(|number| format!("{number:08}")).collect();
        let facts: Vec<(&str, &str, i64)> = ids.iter().map(|id| (id.as_str(), "node1", 1)).collect();
        let history = history_of(&facts);
        assert_eq!(history.iter().count(), MAX_FACTS);
        assert_eq!(history.facts_for(&ids[6]).count(), 0);
        assert_eq!(history.facts_for(&ids[7]).count(), 1);
    }

    #[test]
    fn keys_with_common_prefix_stay_distinct_and_sorted() {
        let keys = ["", "\0", "db", "192.168.100.101", "192.168.100.1011", "192.168.100.10101", "192.168.100.10102"];
        let values: Vec<String> = (0..2 * MAX_FACTS).map(|number| number.to_string()).collect();
        let facts: Vec<_> = keys.iter().cycle().zip(&values).map(|(key, value)| (*key, &**value, 1)).collect();
        let (history, mut kept) = (history_of(&facts), facts[MAX_FACTS..].to_vec());
        kept.sort_unstable();
        assert!(history.iter().map(|(key, fact)| (key, &*fact.value, 1)).eq(kept));
        assert_eq!(keys.iter().map(|key| history.facts_for(key).count()).sum::<usize>(), MAX_FACTS);
    }

    #[test]
    fn full_ids_are_found_by_prefix() {
        let history = history_of(&[("b63c1f5a-1", "node1", 1), ("b63c1f5b-1", "node2", 1), ("b63c1f5a-2", "node3", 1)]);
        let names: Vec<&str> = history.with_prefix("b63c1f5a").map(|(_, fact)| fact.value.as_str()).collect();
        assert_eq!(names, ["node1", "node3"]);
    }
}

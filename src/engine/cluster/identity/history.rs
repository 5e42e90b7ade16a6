//! What is known of something over time, each time with the first line that says so.

use std::collections::VecDeque;

use chrono::NaiveDateTime;
use compact_str::CompactString;

use crate::engine::cluster::clock::Clock;
use crate::engine::cluster::process::Quote;
use crate::engine::cluster::shared::Shared;
use crate::log::parse::stamp::Stamp;

/// Facts kept per history and log: the latest ones, since a node gets a new UUID at each start.
const MOST_FACTS: usize = 500;

/// Bytes kept of a line that proves a fact.
pub const PROOF_BYTES: usize = 240;

/// A value, from the first line that told it to the last one in a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact {
    pub value: String,
    pub first: Quote,
    /// The time of the last line that told it.
    pub last: Option<Stamp>,
}

impl Fact {
    /// Since when it held, in the time of the cluster.
    pub fn from(&self, clock: &Clock) -> Option<NaiveDateTime> {
        self.first.spot.time.map(|time| clock.correct(time.instant()))
    }

    /// Until when it was told, in the time of the cluster.
    pub fn to(&self, clock: &Clock) -> Option<NaiveDateTime> {
        self.last.map(|time| clock.correct(time.instant()))
    }
}

/// The values that each subject had, in order.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// Each with its subject, the oldest first.
    facts: VecDeque<Shared<(CompactString, Fact)>>,
    /// How many came before these.
    forgotten: usize,
    /// In order of subject and age: the [`Prefix`] of the subject, and the number of the fact from the first on.
    index: VecDeque<(Prefix, usize)>,
}

/// The first 15 bytes of a text and its length up to 16, as numbers that sort as texts do. They decide most comparisons
/// without a look at the fact.
type Prefix = (u64, u64);

fn prefix(text: &str) -> Prefix {
    let (mut bytes, length) = ([0; 16], text.len().min(16));
    bytes[..length].copy_from_slice(&text.as_bytes()[..length]);
    bytes[15] = length as u8;
    let number = u128::from_be_bytes(bytes);
    ((number >> 64) as u64, number as u64)
}

impl History {
    /// Takes note that the subject has a value. A value that is known already costs one look-up; `proof` is called
    /// for a new one only.
    pub fn note(&mut self, subject: &str, value: &str, time: Option<Stamp>, proof: impl FnOnce() -> Quote) {
        match self.latest_mut(subject) {
            Some(last) if last.value == value => last.last = time.or(last.last),
            _ => self.add(subject, Fact { value: value.to_owned(), first: proof(), last: time }),
        }
    }

    fn add(&mut self, subject: &str, fact: Fact) {
        if self.facts.len() >= MOST_FACTS {
            self.index.remove(self.place(&self.facts[0].0, 0));
            self.facts.pop_front();
            self.forgotten += 1;
        }
        self.index.insert(self.place(subject, usize::MAX), (prefix(subject), self.forgotten + self.facts.len()));
        self.facts.push_back((subject.into(), fact).into());
    }

    /// Where in the index a fact with this subject and number belongs.
    fn place(&self, subject: &str, number: usize) -> usize {
        let wanted = prefix(subject);
        self.index.partition_point(|&(prefix, own)| {
            if prefix != wanted {
                prefix < wanted
            } else if subject.len() < size_of::<Prefix>() {
                own < number
            } else {
                (self.fact(own).0, own) < (subject, number)
            }
        })
    }

    #[inline(always)]
    fn fact(&self, number: usize) -> (&str, &Fact) {
        let (subject, fact) = &*self.facts[number - self.forgotten];
        (subject, fact)
    }

    /// The latest fact of a subject.
    pub fn latest_mut(&mut self, subject: &str) -> Option<&mut Fact> {
        /// Nearly all lines are about the members of the view at hand.
        const NEAR: usize = 6;
        let is_it = |number: &usize| self.fact(*number).0 == subject;
        let near = (self.forgotten..self.forgotten + self.facts.len()).rev().take(NEAR).find(is_it);
        let number =
            near.or_else(|| Some(self.index.range(..self.place(subject, usize::MAX)).next_back()?.1).filter(is_it))?;
        Some(&mut self.facts[number - self.forgotten].1)
    }

    /// All facts of a subject, in order.
    pub fn of(&self, subject: &str) -> impl DoubleEndedIterator<Item = &Fact> {
        self.index
            .range(self.place(subject, 0)..self.place(subject, usize::MAX))
            .map(|(_, number)| self.fact(*number).1)
    }

    /// All facts with their subjects, in order of subject.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&str, &Fact)> + DoubleEndedIterator {
        self.index.iter().map(|(_, number)| self.fact(*number))
    }

    /// The facts of all subjects that begin with this text.
    pub fn beginning(&self, start: &str) -> impl Iterator<Item = (&str, &Fact)> {
        let all = self.index.range(self.place(start, 0)..).map(|(_, number)| self.fact(*number));
        all.take_while(move |(subject, _)| subject.starts_with(start))
    }

    /// What the subject was at a moment: what it became last before it, else what it became first after it.
    pub fn at(&self, subject: &str, moment: Option<NaiveDateTime>, clock: &Clock) -> Option<&Fact> {
        let before = self.of(subject).rev().find(|fact| moment.is_none() || fact.from(clock) <= moment);
        before.or_else(|| self.of(subject).next())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::cluster::process::Spot;

    fn at(second: i64) -> NaiveDateTime {
        NaiveDateTime::default() + chrono::TimeDelta::seconds(second)
    }

    fn noted(facts: &[(&str, &str, i64)]) -> History {
        let mut history = History::default();
        for (line, &(subject, value, second)) in (1..).zip(facts) {
            let time = Some(Stamp::local(at(second)));
            history.note(subject, value, time, || Quote { spot: Spot { file: 0, line, time }, text: b"text".to_vec() });
        }
        history
    }

    #[test]
    fn an_address_belongs_to_whoever_had_it_last_before_the_moment_else_first_after_it() {
        let history = noted(&[("10.0.0.2", "a", 100), ("10.0.0.2", "b", 200), ("10.0.0.2", "a", 300)]);
        for (second, owner) in [(50, "a"), (100, "a"), (199, "a"), (200, "b"), (299, "b"), (300, "a"), (900, "a")] {
            let found = history.at("10.0.0.2", Some(at(second)), &Clock::default()).expect("it was noted");
            assert_eq!(found.value, owner, "second {second}");
        }
        assert_eq!(history.at("10.0.0.3", Some(at(100)), &Clock::default()), None);
    }

    #[test]
    fn a_repeated_fact_keeps_its_first_line_and_its_last_time() {
        let history = noted(&[("u", "node1", 1), ("u", "node1", 2), ("u", "node1", 9)]);
        let facts: Vec<&Fact> = history.of("u").collect();
        assert_eq!((facts.len(), facts[0].first.spot.line), (1, 1));
        assert_eq!(facts[0].to(&Clock::default()), Some(at(9)));
    }

    #[test]
    fn the_latest_facts_are_kept() {
        let ids: Vec<String> = (0..MOST_FACTS + 7).map(|number| format!("{number:08}")).collect();
        let facts: Vec<(&str, &str, i64)> = ids.iter().map(|id| (id.as_str(), "node1", 1)).collect();
        let history = noted(&facts);
        assert_eq!(history.iter().count(), MOST_FACTS);
        assert_eq!(history.of(&ids[6]).count(), 0);
        assert_eq!(history.of(&ids[7]).count(), 1);
    }

    #[test]
    fn subjects_that_begin_alike_stay_apart_and_in_order() {
        let subjects =
            ["", "\0", "db", "192.168.100.101", "192.168.100.1011", "192.168.100.10101", "192.168.100.10102"];
        let values: Vec<String> = (0..2 * MOST_FACTS).map(|number| number.to_string()).collect();
        let facts: Vec<_> =
            subjects.iter().cycle().zip(&values).map(|(subject, value)| (*subject, &**value, 1)).collect();
        let (history, mut kept) = (noted(&facts), facts[MOST_FACTS..].to_vec());
        kept.sort_unstable();
        assert!(history.iter().map(|(subject, fact)| (subject, &*fact.value, 1)).eq(kept));
        assert_eq!(subjects.iter().map(|subject| history.of(subject).count()).sum::<usize>(), MOST_FACTS);
    }

    #[test]
    fn short_ids_are_found_by_how_the_full_ones_begin() {
        let history = noted(&[("b63c1f5a-1", "node1", 1), ("b63c1f5b-1", "node2", 1), ("b63c1f5a-2", "node3", 1)]);
        let names: Vec<&str> = history.beginning("b63c1f5a").map(|(_, fact)| fact.value.as_str()).collect();
        assert_eq!(names, ["node1", "node3"]);
    }
}

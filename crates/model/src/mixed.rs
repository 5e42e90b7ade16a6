//! Detects a log that mixes the lines of several nodes without marking which node wrote each line.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::identity::history::IdentityFact;
use super::log::Log;
use crate::thresholds::CLOCK_SKEW;

/// Returns two names or two UUIDs that the log reports as its own during the same period, or `None` if it looks like
/// the log of a single node.
pub fn find_conflicting_identities(log: &Log) -> Option<(&IdentityFact, &IdentityFact)> {
    let (name_hashes, name_facts): (Vec<_>, Vec<_>) =
        log.identity.own_names.facts_with_fingerprints().map(|(fingerprints, fact)| (fingerprints.value, fact)).unzip();
    let mut ids: Vec<_> =
        log.identity.own_ids.facts_with_fingerprints().map(|(fingerprints, fact)| (fingerprints.id, fact)).collect();
    ids.dedup_by_key(|(id, _)| *id);
    let (id_hashes, id_facts): (Vec<_>, Vec<_>) = ids.into_iter().unzip();
    let by_name = find_interleaved(log, &name_facts, &name_hashes).or_else(|| find_concatenated(&name_facts));
    by_name.or_else(|| find_interleaved(log, &id_facts, &id_hashes))
}

/// Finds an identity that reappears after a different one with no server start in between, and returns the different
/// one and the reappearing one.
///
/// `node_hashes` identifies the node of each fact.
fn find_interleaved<'a>(
    log: &Log,
    facts: &[&'a IdentityFact],
    node_hashes: &[u64],
) -> Option<(&'a IdentityFact, &'a IdentityFact)> {
    /// Number of earlier facts to search, which is the most members expected to log in between.
    const MAX_LOOKBACK: usize = 9;
    /// At least one in this many facts must be a recurrence. Rarer ones occur by chance in logs with invented or
    /// redacted UUIDs.
    const MAX_FACTS_PER_RECURRENCE: usize = 6;
    let position = |fact: &IdentityFact| (fact.first_line.position.file, fact.first_line.position.line);
    let starts = LazyCell::new(|| {
        log.processes.iter().filter_map(|process| process.started).map(|at| (at.file, at.line)).collect::<BTreeSet<_>>()
    });
    let follows = |previous: &IdentityFact, next: &IdentityFact| {
        let times = previous.last_seen.zip(next.first_line.position.time);
        let is_later = times.is_some_and(|(last_seen, next_seen)| {
            // A larger step back indicates another excerpt.
            (next_seen.utc_or_local() - last_seen.utc_or_local()).num_seconds() >= -CLOCK_SKEW.num_seconds()
        });
        is_later && position(previous).0 == position(next).0 && position(previous) < position(next)
    };
    let are_starts_known = |fact: &IdentityFact| {
        log.dropped_processes() == 0 || !log.omissions.may_hide_process_at(fact.first_line.position.time)
    };
    let recurrence_at = |index: usize| {
        let (other, recurring) = (facts[index - 1], facts[index]);
        let mut earlier_indexes = (0..index - 1).rev().take(MAX_LOOKBACK);
        let first_index = earlier_indexes.find(|&earlier| node_hashes[earlier] == node_hashes[index])?;
        let in_order = follows(facts[first_index], other) && follows(other, recurring) && are_starts_known(other);
        if !in_order {
            return None;
        }
        let has_start_between = starts.range(position(other)..position(recurring)).next().is_some();
        (!has_start_between).then_some((other, recurring))
    };
    let recurrences: Vec<_> = (2..facts.len()).filter_map(recurrence_at).collect();
    recurrences.first().copied().filter(|_| MAX_FACTS_PER_RECURRENCE * recurrences.len() >= facts.len())
}

/// Detects the result of `cat node1.log node2.log`: each name occupies one section of the file, and two adjacent
/// sections overlap in time.
fn find_concatenated<'a>(names: &[&'a IdentityFact]) -> Option<(&'a IdentityFact, &'a IdentityFact)> {
    let distinct: BTreeSet<&str> = names.iter().map(|fact| fact.value.as_str()).collect();
    if distinct.len() != names.len() {
        return None;
    }
    let begins_before_end = |fact: &IdentityFact, other: &IdentityFact| {
        fact.first_line.position.time.zip(other.last_seen).is_some_and(|(from, to)| from < to)
    };
    let mut pairs = names.windows(2).map(|pair| (pair[0], pair[1]));
    pairs.find(|(first, second)| begins_before_end(first, second) && begins_before_end(second, first))
}

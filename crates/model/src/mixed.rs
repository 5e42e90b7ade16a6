//! Detects a log that mixes the lines of several nodes without marking which node wrote each line.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::identity::past_values::IdentityFact;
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

    let starts = LazyCell::new(|| {
        log.processes.iter().filter_map(|process| process.started).map(|at| (at.file, at.line)).collect::<BTreeSet<_>>()
    });

    let mut recurrences = Vec::new();
    for index in 2..facts.len() {
        let (other, recurring) = (facts[index - 1], facts[index]);
        let mut earlier_indexes = (0..index - 1).rev().take(MAX_LOOKBACK);
        let Some(first_index) = earlier_indexes.find(|&earlier| node_hashes[earlier] == node_hashes[index]) else {
            continue;
        };

        let is_in_order = are_in_order(facts[first_index], other) && are_in_order(other, recurring);
        if !is_in_order || !are_starts_known(log, other) {
            continue;
        }

        let has_start_between = starts.range(first_position(other)..first_position(recurring)).next().is_some();
        if !has_start_between {
            recurrences.push((other, recurring));
        }
    }

    let is_frequent = MAX_FACTS_PER_RECURRENCE * recurrences.len() >= facts.len();
    if is_frequent { recurrences.first().copied() } else { None }
}

/// Returns the file index and the line number at which a fact first appears.
fn first_position(fact: &IdentityFact) -> (usize, u64) {
    (fact.first_line.position.file, fact.first_line.position.line)
}

/// Returns whether `next` follows `previous` in the same file, both by its line and by its time.
fn are_in_order(previous: &IdentityFact, next: &IdentityFact) -> bool {
    let Some((last_seen, next_seen)) = previous.last_seen.zip(next.first_line.position.time) else { return false };
    // A larger step back indicates another excerpt.
    let is_later = (next_seen.utc_or_local() - last_seen.utc_or_local()).num_seconds() >= -CLOCK_SKEW.num_seconds();
    let is_same_file = previous.first_line.position.file == next.first_line.position.file;
    is_later && is_same_file && first_position(previous) < first_position(next)
}

/// Returns whether the log has kept the server starts around the time at which a fact first appears.
fn are_starts_known(log: &Log, fact: &IdentityFact) -> bool {
    log.dropped_processes() == 0 || !log.omissions.may_hide_process_at(fact.first_line.position.time)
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

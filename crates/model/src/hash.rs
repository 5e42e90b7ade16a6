//! Hash maps and sets with a fast hasher. Each poll of `follow` inserts thousands of IDs into them.

use std::hash::{BuildHasher, Hash};

use foldhash::fast::RandomState;

/// A `HashMap` that uses `foldhash`.
pub(crate) type HashMap<K, V> = std::collections::HashMap<K, V, RandomState>;
/// A `HashSet` that uses `foldhash`.
pub(crate) type HashSet<T> = std::collections::HashSet<T, RandomState>;

/// Creates a map with capacity for `entries` entries.
pub(crate) fn map_with_capacity<K, V>(entries: usize) -> HashMap<K, V> {
    HashMap::with_capacity_and_hasher(entries, RandomState::default())
}

/// Returns a deterministic 64-bit hash that stands in for `value`.
///
/// Deliberate collisions are harmless: anyone who can forge a colliding log line could also copy the original line.
#[inline]
pub(crate) fn fingerprint(value: impl Hash) -> u64 {
    foldhash::quality::FixedState::default().hash_one(value)
}

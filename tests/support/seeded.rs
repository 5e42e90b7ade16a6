//! Random choices for the tests that generate faults.

use sha2::{Digest, Sha256};

/// Makes choices that depend only on the seed, on every platform and with every version of our dependencies.
pub(crate) struct SeededChoices {
    seed: u64,
    count: u64,
}

impl SeededChoices {
    pub(crate) fn new(seed: u64) -> Self {
        Self { seed, count: 0 }
    }

    /// Returns one of `items`, which must not be empty.
    pub(crate) fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }

    /// Returns a number below `limit`, which must be small.
    pub(crate) fn below(&mut self, limit: usize) -> usize {
        self.count += 1;
        let hash = Sha256::digest(format!("{} {}", self.seed, self.count));
        usize::from(u16::from_le_bytes([hash[0], hash[1]])) % limit
    }

    pub(crate) fn shuffled<T>(&mut self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut shuffled = Vec::new();
        for item in items {
            shuffled.insert(self.below(shuffled.len() + 1), item);
        }
        shuffled
    }
}

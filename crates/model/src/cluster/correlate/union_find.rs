//! A union-find structure for grouping logs, which are identified by their indexes.

use std::collections::BTreeMap;

/// Disjoint sets of log indexes.
pub(crate) struct UnionFind {
    /// The parent of each log. The root of a set is its smallest index and is its own parent.
    parents: Vec<usize>,
}

impl UnionFind {
    /// Creates one set per log.
    pub(crate) fn new(log_count: usize) -> Self {
        Self { parents: (0..log_count).collect() }
    }

    /// Merges the sets of two logs.
    pub(crate) fn join(&mut self, left: usize, right: usize) {
        let (left_root, right_root) = (self.find_root(left), self.find_root(right));
        self.parents[left_root.max(right_root)] = left_root.min(right_root);
    }

    /// Merges the sets of all given logs.
    pub(crate) fn join_all(&mut self, logs: &[usize]) {
        for pair in logs.windows(2) {
            self.join(pair[0], pair[1]);
        }
    }

    /// Returns whether two logs are in the same set.
    pub(crate) fn are_joined(&mut self, left: usize, right: usize) -> bool {
        self.find_root(left) == self.find_root(right)
    }

    /// Returns the members of each set in ascending order. The sets are ordered by their smallest member.
    pub(crate) fn members(&mut self) -> Vec<Vec<usize>> {
        let mut sets: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for log in 0..self.parents.len() {
            sets.entry(self.find_root(log)).or_default().push(log);
        }
        sets.into_values().collect()
    }

    fn find_root(&mut self, mut log: usize) -> usize {
        while self.parents[log] != log {
            // Path halving shortens later lookups.
            self.parents[log] = self.parents[self.parents[log]];
            log = self.parents[log];
        }
        log
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn joining_is_transitive() {
        let mut sets = UnionFind::new(6);
        sets.join(5, 3);
        sets.join_all(&[4, 1]);
        assert!(!sets.are_joined(5, 4));
        sets.join(3, 4);
        assert!(sets.are_joined(5, 1));
        assert_eq!(sets.members(), [vec![0], vec![1, 3, 4, 5], vec![2]]);
    }
}

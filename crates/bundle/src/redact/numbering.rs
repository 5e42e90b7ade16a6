//! Chooses the numbers of pseudonyms so that a node or host cannot be mistaken for another one.
//!
//! A reader takes `node-1` for their own `db1`. So `db3` becomes `node-3`, and if some names contain numbers, the names
//! that cannot keep theirs are numbered from 101, which resembles no member of a typical cluster.

use std::collections::{BTreeMap, BTreeSet};

const FIRST_NEUTRAL_NUMBER: usize = 101;

/// A longer number may be an identifier worth hiding.
const MAX_KEPT_NUMBER: usize = 999;

/// Returns the numbers in a name, ignoring its domain: 1 and 3 for `dc1-db03.zone2.example`.
pub(crate) fn numbers_in(name: &str) -> impl Iterator<Item = usize> {
    let label = name.split('.').next().unwrap_or(name);
    label.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse().ok())
}

/// Returns a distinct pseudonym number for each entry of `subjects`, which holds the numbers in the names of one subject.
///
/// `reserved` numbers are in use as pseudonyms. `in_other_names` are the numbers in real names that need no new pseudonym.
pub(crate) fn assign(
    subjects: &[&BTreeSet<usize>],
    reserved: &BTreeSet<usize>,
    in_other_names: &BTreeSet<usize>,
) -> Vec<usize> {
    let mut uses: BTreeMap<usize, usize> = BTreeMap::new();
    for number in subjects.iter().copied().flatten().chain(in_other_names) {
        *uses.entry(*number).or_default() += 1;
    }
    let mut next = if uses.is_empty() { 1 } else { FIRST_NEUTRAL_NUMBER };
    let mut assigned = Vec::new();
    for numbers in subjects {
        if let Some(&own) = numbers.first()
            && numbers.len() == 1
            && own <= MAX_KEPT_NUMBER
            && uses.get(&own) == Some(&1)
            && !reserved.contains(&own)
        {
            assigned.push(own);
            continue;
        }
        while reserved.contains(&next) || uses.contains_key(&next) {
            next += 1;
        }
        assigned.push(next);
        next += 1;
    }
    assigned
}

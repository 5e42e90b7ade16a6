//! Stable sorting with one copy of the algorithm.
//!
//! The standard sort is compiled anew for each call, some 10 KB each time; all calls together were a tenth of the
//! program. These sort places, and then move the items. Only what sorts for each line is worth the standard one.

use std::cmp::Ordering;

/// As the methods of slices whose names begin with `sort`.
pub trait Sort<T> {
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn order_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);

    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.order_by(|one, other| key(one).cmp(&key(other)));
    }

    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(T::cmp);
    }
}

impl<T> Sort<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let places = places(self.len(), &mut |one, other| compare(&self[one], &self[other]));
        permute(places, &mut |one, other| self.swap(one, other));
    }

    fn order_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        if self.len() > 1 {
            let keys: Vec<K> = self.iter().map(key).collect();
            let places = places(keys.len(), &mut |one, other| keys[one].cmp(&keys[other]));
            permute(places, &mut |one, other| self.swap(one, other));
        }
    }
}

/// For `BTreeMap` and `BTreeSet`, whose `collect` sorts by the standard sort.
pub trait Inserted: Iterator + Sized {
    /// As `collect`, item by item.
    fn inserted<C: Default + Extend<Self::Item>>(self) -> C {
        let mut all = C::default();
        all.extend(self);
        all
    }
}

impl<I: Iterator> Inserted for I {}

/// For each place, where the item stands that belongs there; nothing where all are in order.
#[inline(never)]
fn places(count: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    if (1..count).all(|place| compare(place, place - 1).is_ge()) {
        return Vec::new();
    }
    let mut places: Vec<usize> = (0..count).collect();
    places.sort_by(|one, other| compare(*one, *other));
    places
}

/// Follows each cycle of the permutation once.
#[inline(never)]
fn permute(mut places: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..places.len() {
        let mut place = start;
        loop {
            let from = std::mem::replace(&mut places[place], place);
            if from == start {
                break;
            }
            swap(place, from);
            place = from;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Sort;

    proptest::proptest! {
        #[test]
        fn the_order_is_that_of_the_standard_sort(mut all in proptest::collection::vec((0..9, 0..99), 0..60)) {
            let (mut plain, mut cached) = (all.clone(), all.clone());
            plain.order_by_key(|one| one.0);
            cached.order_by_cached_key(|one| one.0);
            all.sort_by_key(|one| one.0);
            assert_eq!((&plain, &cached), (&all, &all));
        }
    }
}

//! A small cache of recently computed results. It pays off because logs repeat the same messages.

use std::hash::BuildHasher;

use smallvec::SmallVec;

/// Number of slots, small enough for the table to stay in the CPU cache.
const SLOT_COUNT: usize = 512;

/// Longer texts are not cached, because they rarely repeat.
const MAX_KEY_BYTES: usize = 128;

/// A direct-mapped cache for a pure function of a number and a byte string.
///
/// Keys are compared in full, so a collision never returns a wrong result, and no input costs more than the function
/// plus a copy.
#[derive(Debug, Default)]
pub(crate) struct MemoCache<T> {
    slots: Vec<MemoSlot<T>>,
}

#[derive(Debug)]
struct MemoSlot<T> {
    /// Hash of the cached key, which lets most misses skip reading the entry.
    hash: u32,
    /// Hash of the last key that missed this slot.
    last_miss_hash: u32,
    entry: Option<Box<MemoEntry<T>>>,
}

#[derive(Debug)]
struct MemoEntry<T> {
    number: u32,
    text: SmallVec<u8, MAX_KEY_BYTES>,
    value: T,
}

impl<T: Clone> MemoCache<T> {
    /// Returns the cached value or calls `compute`, whose result must depend only on `number` and `text`.
    #[inline(always)]
    pub(crate) fn get_or_compute(&mut self, number: u32, text: &[u8], compute: impl FnOnce() -> T) -> T {
        if text.len() > MAX_KEY_BYTES {
            return compute();
        }
        if self.slots.is_empty() {
            self.slots.resize_with(SLOT_COUNT, || MemoSlot { hash: 0, last_miss_hash: 0, entry: None });
        }
        let hash = foldhash::fast::FixedState::default().hash_one((number, text)) as u32;
        let slot = &mut self.slots[hash as usize % SLOT_COUNT];
        match &slot.entry {
            Some(entry) if slot.hash == hash && entry.number == number && *entry.text == *text => entry.value.clone(),
            // Cache a key only on its second miss in a row, so that unique lines, such as most with a UUID, evict
            // nothing.
            _ if std::mem::replace(&mut slot.last_miss_hash, hash) != hash => compute(),
            _ => {
                slot.hash = hash;
                let entry = MemoEntry { number, text: SmallVec::from(text), value: compute() };
                slot.entry.insert(Box::new(entry)).value.clone()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colliding_keys_return_their_own_values() {
        let mut memo = MemoCache::default();
        for (number, length) in
            (0..40).flat_map(|number| (0..MAX_KEY_BYTES + 9).map(move |length| (number % 20, length)))
        {
            (0..3).for_each(|_| {
                assert_eq!(memo.get_or_compute(number, &vec![0; length], || (number, length)), (number, length))
            });
        }
        (0..2).for_each(|_| assert_eq!(memo.get_or_compute(1, b"again", || (7, 7)), (7, 7)));
        assert_eq!(memo.get_or_compute(1, b"again", || (0, 0)), (7, 7));
    }
}

//! Copy-on-write containers. `follow` analyzes a clone of all logs whenever new lines arrive, and little changes
//! between clones.

use std::collections::VecDeque;
use std::ops::{Deref, DerefMut, Index, IndexMut};
use std::sync::Arc;

/// A value that is owned until [`share`](Self::share) is called. After that, clones share it until one of them modifies
/// it.
///
/// Unlike a plain `Arc`, the owned form needs no atomic operation per modification, and most runs never share.
#[derive(Clone, Debug)]
pub enum CopyOnWrite<T> {
    Owned(T),
    Shared(Arc<T>),
}

impl<T: Default> CopyOnWrite<T> {
    /// Moves the value into an `Arc`, which makes clones cheap.
    pub fn share(&mut self) {
        if let Self::Owned(value) = self {
            *self = Self::Shared(Arc::new(std::mem::take(value)));
        }
    }
}

impl<T: Default> Default for CopyOnWrite<T> {
    fn default() -> Self {
        Self::Owned(T::default())
    }
}

impl<T> Deref for CopyOnWrite<T> {
    type Target = T;

    #[inline(always)]
    fn deref(&self) -> &T {
        match self {
            Self::Owned(value) => value,
            Self::Shared(value) => value,
        }
    }
}

impl<T: Clone> DerefMut for CopyOnWrite<T> {
    #[inline(always)]
    fn deref_mut(&mut self) -> &mut T {
        match self {
            Self::Owned(value) => value,
            Self::Shared(value) => Arc::make_mut(value),
        }
    }
}

/// Number of items per page. A page is shared or copied as a whole.
const PAGE_LEN: usize = 16;

/// A queue stored in [`CopyOnWrite`] pages, so that modifying either end of a clone copies at most one page.
#[derive(Clone, Debug)]
pub struct PagedQueue<T> {
    /// All pages except the last are full.
    pages: VecDeque<CopyOnWrite<Vec<T>>>,
    /// Number of items at the start of the first page that have been removed from the queue.
    front_offset: usize,
    length: usize,
}

impl<T> Default for PagedQueue<T> {
    fn default() -> Self {
        Self { pages: VecDeque::new(), front_offset: 0, length: 0 }
    }
}

impl<T: Clone> PagedQueue<T> {
    /// Returns the number of items.
    pub fn len(&self) -> usize {
        self.length
    }

    /// Returns whether the queue has no items.
    pub fn is_empty(&self) -> bool {
        self.length == 0
    }

    /// Appends an item.
    #[inline]
    pub fn push(&mut self, item: T) {
        if (self.front_offset + self.length).is_multiple_of(PAGE_LEN) {
            // Allocate sparingly at first, because there can be thousands of small logs with a few items each.
            self.pages.reserve_exact(1);
            self.pages.push_back(CopyOnWrite::Owned(Vec::with_capacity(if self.length < 4 * PAGE_LEN {
                1
            } else {
                PAGE_LEN
            })));
        }
        if let Some(page) = self.pages.back_mut().map(DerefMut::deref_mut) {
            page.reserve_exact(1);
            page.push(item);
            self.length += 1;
        }
    }

    /// Drops the oldest items until at most `max_len` remain, and returns the number dropped.
    #[inline]
    pub(crate) fn keep_last(&mut self, max_len: usize) -> usize {
        let excess = self.length.saturating_sub(max_len);
        (self.front_offset, self.length) = (self.front_offset + excess, self.length - excess);
        while self.front_offset >= PAGE_LEN {
            self.pages.pop_front();
            self.front_offset -= PAGE_LEN;
        }
        excess
    }

    /// Removes the items for which `is_kept` returns false. It is called once for each item, oldest first.
    pub(crate) fn retain(&mut self, mut is_kept: impl FnMut(&mut T) -> bool) {
        let Self { pages, mut front_offset, .. } = std::mem::take(self);
        self.pages.reserve_exact(pages.len());
        let mut next_page = Vec::with_capacity(PAGE_LEN);
        for mut page in pages {
            page.drain(..std::mem::take(&mut front_offset));
            page.retain_mut(&mut is_kept);
            self.length += page.len();
            let count = page.len().min(PAGE_LEN - next_page.len());
            next_page.extend(page.drain(..count));
            if next_page.len() == PAGE_LEN {
                let full = std::mem::replace(&mut next_page, std::mem::take(&mut *page));
                self.pages.push_back(CopyOnWrite::Owned(full));
            }
        }
        if !next_page.is_empty() {
            self.pages.push_back(CopyOnWrite::Owned(next_page));
        }
    }

    /// Returns the item at `index`, where 0 is the oldest, or `None` if it is out of range.
    pub fn get(&self, index: usize) -> Option<&T> {
        (index < self.length).then(|| &self[index])
    }

    /// Returns the oldest item.
    pub fn first(&self) -> Option<&T> {
        self.get(0)
    }

    /// Returns the newest item.
    pub fn last(&self) -> Option<&T> {
        self.pages.back()?.last().filter(|_| self.length > 0)
    }

    /// Returns the newest item for modification, copying its page if it is shared.
    pub fn last_mut(&mut self) -> Option<&mut T> {
        self.pages.back_mut()?.last_mut().filter(|_| self.length > 0)
    }

    /// Iterates over the items, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + ExactSizeIterator + Clone {
        self.range(0..self.length)
    }

    /// Iterates over the items in an index range, which is clamped to the length.
    pub fn range(
        &self,
        indexes: std::ops::Range<usize>,
    ) -> impl DoubleEndedIterator<Item = &T> + ExactSizeIterator + Clone {
        (indexes.start..indexes.end.min(self.length)).map(|index| &self[index])
    }

    /// Iterates mutably over the items, copying each shared page that it reaches.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.pages.iter_mut().flat_map(|page| page.iter_mut()).skip(self.front_offset)
    }

    /// Works like `slice::partition_point`. Dropped items must have been partitioned in the same way, because they may
    /// still be in the first page.
    pub fn partition_point(&self, is_before: impl Fn(&T) -> bool) -> usize {
        let page = self.pages.partition_point(|page| page.last().is_some_and(&is_before));
        let index_in_page = self.pages.get(page).map_or(0, |page| page.partition_point(is_before));
        (page * PAGE_LEN + index_in_page).saturating_sub(self.front_offset).min(self.length)
    }

    /// Makes clones cheap by sharing all pages.
    pub fn share(&mut self) {
        self.pages.iter_mut().for_each(CopyOnWrite::share);
    }
}

impl<T> Index<usize> for PagedQueue<T> {
    type Output = T;

    #[inline(always)]
    fn index(&self, index: usize) -> &T {
        &self.pages[(self.front_offset + index) / PAGE_LEN][(self.front_offset + index) % PAGE_LEN]
    }
}

impl<T: Clone> IndexMut<usize> for PagedQueue<T> {
    #[inline(always)]
    fn index_mut(&mut self, index: usize) -> &mut T {
        &mut self.pages[(self.front_offset + index) / PAGE_LEN][(self.front_offset + index) % PAGE_LEN]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn queue_behaves_like_vec_and_clones_are_unaffected(rounds in proptest::collection::vec((0..50, 0..90_usize), 9)) {
            let (mut queue, mut list, mut next) = (PagedQueue::default(), Vec::new(), 0);
            for (more, most) in rounds {
                queue.share();
                let before = (queue.clone(), list.clone());
                (next..next + more).for_each(|item| queue.push(item));
                list.extend(next..next + more);
                queue.iter_mut().chain(&mut list).for_each(|item| *item += 1);
                next += more + 1;
                list.drain(..queue.keep_last(most));
                if most % 2 == 0 {
                    queue.retain(|item| *item % 3 != 0);
                    list.retain(|item| *item % 3 != 0);
                }
                assert!(list.len() <= most && queue.iter().eq(&list) && before.0.iter().eq(&before.1));
                assert_eq!((queue.first(), queue.last()), (list.first(), list.last()));
                for limit in 0..=next {
                    assert_eq!(queue.partition_point(|item| *item < limit), list.partition_point(|item| *item < limit));
                }
            }
        }
    }
}

//! Answers that were computed of late. A log says the same again and again.

use std::hash::{BuildHasher, Hasher};

use smallvec::SmallVec;

/// Few enough to stay in the processor's cache.
const SLOTS: usize = 512;

/// Longer texts seldom come again.
const LONGEST: usize = 128;

/// A direct-mapped cache of a pure function of a number and a text. Both are compared as a whole, so no input can get
/// the answer of another, and none costs more than the function itself and a copy.
#[derive(Debug, Default)]
pub struct Memo<T> {
    slots: Vec<Slot<T>>,
}

#[derive(Debug)]
struct Slot<T> {
    /// The hash of the known question, which spares others the look at it, and that of the last other one.
    hash: u32,
    other: u32,
    known: Option<Box<Known<T>>>,
}

#[derive(Debug)]
struct Known<T> {
    number: u32,
    text: SmallVec<[u8; LONGEST]>,
    answer: T,
}

/// What is known of a question.
pub enum Look<'a, T> {
    Known(&'a T),
    /// It has come before, and its answer is worth a place.
    Again(Place<'a, T>),
    /// What comes only once, as most lines with a UUID do, displaces nothing.
    New,
}

/// Where an answer goes.
pub struct Place<'a, T> {
    slot: &'a mut Slot<T>,
    number: u32,
    text: &'a [u8],
}

impl<T> Place<'_, T> {
    /// The answer must depend on nothing but the number and the text.
    pub fn fill(self, answer: T) {
        self.slot.hash = self.slot.other;
        self.slot.known = Some(Box::new(Known { number: self.number, text: SmallVec::from_slice(self.text), answer }));
    }
}

impl<T> Memo<T> {
    #[inline(always)]
    pub fn look<'a>(&'a mut self, number: u32, text: &'a [u8]) -> Look<'a, T> {
        if text.len() > LONGEST {
            return Look::New;
        }
        if self.slots.is_empty() {
            self.slots.resize_with(SLOTS, || Slot { hash: 0, other: 0, known: None });
        }
        let mut hasher = foldhash::fast::FixedState::with_seed(number.into()).build_hasher();
        hasher.write(text);
        let hash = hasher.finish() as u32;
        let slot = &mut self.slots[hash as usize % SLOTS];
        if slot.hash == hash && slot.known.as_ref().is_some_and(|known| known.number == number && *known.text == *text)
        {
            slot.known.as_ref().map_or(Look::New, |known| Look::Known(&known.answer))
        } else if std::mem::replace(&mut slot.other, hash) == hash {
            Look::Again(Place { slot, number, text })
        } else {
            Look::New
        }
    }
}

impl<T: Copy> Memo<T> {
    /// What `compute` gives.
    #[inline(always)]
    pub fn get(&mut self, number: u32, text: &[u8], compute: impl FnOnce() -> T) -> T {
        let place = match self.look(number, text) {
            Look::Known(answer) => return *answer,
            Look::Again(place) => Some(place),
            Look::New => None,
        };
        let answer = compute();
        place.into_iter().for_each(|place| place.fill(answer));
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_question_gets_its_own_answer_however_many_share_a_slot() {
        let mut memo = Memo::default();
        for (number, length) in (0..40).flat_map(|number| (0..LONGEST + 9).map(move |length| (number % 20, length))) {
            (0..3).for_each(|_| assert_eq!(memo.get(number, &vec![0; length], || (number, length)), (number, length)));
        }
        (0..2).for_each(|_| assert_eq!(memo.get(1, b"again", || (7, 7)), (7, 7)));
        assert_eq!(memo.get(1, b"again", || (0, 0)), (7, 7));
    }
}

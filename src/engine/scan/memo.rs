//! Answers that were computed of late. A log says the same again and again.

use std::hash::BuildHasher;

/// Few enough to stay in the processor's cache.
const SLOTS: usize = 512;

/// Longer texts seldom come again.
const LONGEST: usize = 160;

/// A direct-mapped cache of a pure function of a number and a text. Both are compared as a whole, so no input can get
/// the answer of another, and none costs more than the function itself and a copy.
#[derive(Debug, Default)]
pub struct Memo<T> {
    slots: Vec<Option<Box<Known<T>>>>,
}

#[derive(Debug)]
struct Known<T> {
    number: u32,
    length: usize,
    text: [u8; LONGEST],
    answer: T,
}

impl<T: Clone> Memo<T> {
    /// What `compute` gives, which must depend on nothing but the number and the text.
    #[inline(always)]
    pub fn get(&mut self, number: u32, text: &[u8], compute: impl FnOnce() -> T) -> T {
        if text.len() > LONGEST {
            return compute();
        }
        if self.slots.is_empty() {
            self.slots.resize_with(SLOTS, || None);
        }
        let hash = foldhash::fast::FixedState::default().hash_one((number, text));
        match &mut self.slots[hash as usize % SLOTS] {
            Some(known) if known.number == number && known.text[..known.length] == *text => known.answer.clone(),
            slot => {
                let mut new = Known { number, length: text.len(), text: [0; LONGEST], answer: compute() };
                new.text[..text.len()].copy_from_slice(text);
                let answer = new.answer.clone();
                match slot {
                    Some(old) => **old = new,
                    None => *slot = Some(Box::new(new)),
                }
                answer
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_question_gets_its_own_answer_however_many_share_a_slot() {
        let mut memo = Memo::default();
        for (number, length) in (0..40).flat_map(|number| (0..LONGEST + 9).map(move |length| (number % 20, length))) {
            assert_eq!(memo.get(number, &vec![0; length], || (number, length)), (number, length));
        }
        memo.get(1, b"again", || (7, 7));
        assert_eq!(memo.get(1, b"again", || (0, 0)), (7, 7));
    }
}

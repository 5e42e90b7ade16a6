//! Literals indexed by their grams, as `engine::scan::literals` looks for them.
//!
//! A *gram* is some bytes of a literal. Each literal has [`STEP`] of them, one byte apart, so that one begins at a
//! multiple of [`STEP`] wherever the literal stands. Shared with `build.rs`, which indexes the built-in rules.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::frequency::{SLOTS, STEP, WIDTHS, commonness, slot};
use super::packed::{Slices, number};

/// Bytes of the grams of long, short and tiny literals.
pub const LONG: usize = WIDTHS[0];
pub const SHORT: usize = WIDTHS[1];
pub const TINY: usize = WIDTHS[2];

/// Shorter literals can't be looked for.
pub const SHORTEST: usize = TINY + STEP - 1;

/// Enough that of other texts at most one in thirty passes at 1000 rules.
const FILTER_BITS: u32 = 18;
const FILTER_BYTES: usize = 1 << (FILTER_BITS - 3);

/// A set of grams, which may seem to have a few more than were added.
pub type Filter = [u8; FILTER_BYTES];

/// A literal that can't be looked for.
#[derive(Debug, thiserror::Error)]
#[error("'{0}' can't be looked for: a literal has at least {SHORTEST} bytes")]
pub struct LiteralError(String);

/// Which bytes may be a gram of any literal.
#[derive(Debug, Deserialize, Serialize)]
pub struct Filters(#[serde(borrow)] Cow<'static, [u8]>);

impl Default for Filters {
    fn default() -> Self {
        Self(vec![0; 3 * FILTER_BYTES].into())
    }
}

impl Filters {
    /// Those of the first four bytes of all grams, of long grams, and of short and tiny ones.
    #[inline(always)]
    pub fn all(&self) -> &[Filter; 3] {
        self.0.as_chunks().0.first_chunk().expect("three filters")
    }

    /// Adds the gram with which this part of a literal begins.
    fn add(&mut self, part: &[u8], width: usize) {
        let filters = self.0.to_mut().as_chunks_mut::<FILTER_BYTES>().0;
        let known = gram(part) & mask(width.max(SHORT));
        // A tiny gram counts with the byte behind it: that of the literal, else any.
        for next in 0..if part.len() < SHORT { 256 } else { 1 } {
            let gram = known | next << (8 * TINY);
            for (filter, gram) in [(0, gram & mask(SHORT)), (if width == LONG { 1 } else { 2 }, gram)] {
                let hash = hash(gram, FILTER_BITS);
                filters[filter][hash >> 3] |= 1 << (hash & 7);
            }
        }
    }
}

/// May the filter have this gram?
#[inline(always)]
pub fn passes(filter: &Filter, gram: u64) -> bool {
    let hash = hash(gram, FILTER_BITS);
    u64::from_le_bytes(filter.as_chunks().0[hash >> 6]) >> (hash & 63) & 1 != 0
}

/// Literals, each once and known by its index, with the numbers that it stands for.
#[derive(Debug, Deserialize, Serialize)]
#[serde(bound(deserialize = "'de: 'static"))]
pub struct Grams {
    texts: Slices,
    numbers: Slices,
    /// By the hash of a gram, eight bytes each: its [`check`] (3), where in the literal it stands (1), the literal (4).
    entries: Slices,
    /// Of that hash.
    bits: u32,
}

impl Grams {
    /// Indexes literals and adds them to the filters. `common` is [`super::frequency::slot_counts`] of ordinary logs.
    ///
    /// # Errors
    /// A literal shorter than [`SHORTEST`].
    pub fn new(mut all: Vec<(&str, u32)>, common: &[u8], filters: &mut Filters) -> Result<Self, LiteralError> {
        if let Some((wrong, _)) = all.iter().find(|(literal, _)| literal.len() < SHORTEST) {
            return Err(LiteralError((*wrong).to_owned()));
        }
        all.sort_unstable();
        all.dedup();
        let (mut texts, mut numbers) = (Vec::new(), Vec::with_capacity(all.len()));
        for same in all.chunk_by(|(one, _), (other, _)| one == other) {
            numbers.extend(same.iter().map(|(_, number)| (texts.len(), number.to_le_bytes())));
            texts.push(same[0].0.as_bytes());
        }
        let bits = (STEP * texts.len()).next_power_of_two().trailing_zeros().max(1);
        let (windows, mut entries) = (Windows::new(&texts, common), Vec::with_capacity(STEP * texts.len()));
        for (index, literal) in texts.iter().enumerate() {
            let width = WIDTHS.into_iter().find(|width| literal.len() >= width + STEP - 1).unwrap_or(TINY);
            for offset in (windows.rarest(literal, width)..).take(STEP) {
                filters.add(&literal[offset..], width);
                let gram = gram(&literal[offset..]) & mask(width);
                let entry = (index as u64) << 32 | (offset as u64) << 24 | check(gram, width);
                entries.push((hash(gram, bits), entry.to_le_bytes()));
            }
        }
        let (numbers, entries) = (Slices::grouped(texts.len(), &numbers), Slices::grouped(1 << bits, &entries));
        Ok(Self { texts: texts.into_iter().collect(), numbers, entries, bits })
    }

    /// How many literals there are.
    pub fn count(&self) -> u32 {
        number(self.texts.len())
    }

    /// What a literal stands for.
    #[inline(always)]
    pub fn numbers(&self, literal: u32) -> impl Iterator<Item = u32> {
        self.numbers.get(literal as usize).as_chunks().0.iter().map(|bytes| u32::from_le_bytes(*bytes))
    }

    /// Tells the literals that stand in the text with a gram of this width at this place; `here` is its [`gram`] there.
    #[inline(always)]
    pub fn find(&self, text: &[u8], at: usize, here: u64, width: usize, mut found: impl FnMut(u32)) {
        let gram = here & mask(width);
        for entry in self.entries.get(hash(gram, self.bits)).as_chunks().0 {
            let (entry, offset) = (u64::from_le_bytes(*entry), entry[3]);
            if entry & mask(3) == check(gram, width)
                && let Some(start) = at.checked_sub(offset.into())
                && begins_with(&text[start..], self.texts.get((entry >> 32) as usize))
            {
                found((entry >> 32) as u32);
            }
        }
    }
}

/// As `starts_with`, without the call that short texts don't pay for.
#[inline]
fn begins_with(text: &[u8], literal: &[u8]) -> bool {
    let Some(text) = text.get(..literal.len()) else { return false };
    let Some(end) = literal.last_chunk::<LONG>() else { return text == literal };
    let (words, wanted) = (text.as_chunks::<LONG>().0, literal.as_chunks::<LONG>().0);
    text.last_chunk() == Some(end) && (0..wanted.len()).all(|at| words[at] == wanted[at])
}

/// The first bytes of a text as a number; zeros where it ends.
#[inline(always)]
pub fn gram(text: &[u8]) -> u64 {
    match text.first_chunk::<LONG>() {
        Some(bytes) => u64::from_le_bytes(*bytes),
        None => text.iter().rev().fold(0, |gram, &byte| gram << 8 | u64::from(byte)),
    }
}

/// Keeps so many bytes of a gram.
#[inline(always)]
pub fn mask(width: usize) -> u64 {
    u64::MAX >> (64 - 8 * width)
}

/// Multiplicative hashing: the high bits of a product depend on all bits of the number.
#[inline(always)]
fn hash(gram: u64, bits: u32) -> usize {
    (gram.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - bits)) as usize
}

/// Three bytes that tell most grams of one hash apart, and all of different widths: no literal is found twice.
#[inline(always)]
fn check(gram: u64, width: usize) -> u64 {
    ((hash(gram, 32) as u64) << 4 | width as u64) & mask(3)
}

/// How common each byte is.
static GUESSED: [u32; 256] = {
    let mut guessed = [0; 256];
    let mut byte = 0;
    while byte < guessed.len() {
        guessed[byte] = commonness(byte as u8);
        byte += 1;
    }
    guessed
};

/// Chooses the part of a literal that is looked for.
struct Windows<'a> {
    common: &'a [u8],
    /// How many literals have the same four bytes: all of them would have to be compared. Its length is a power of two.
    shared: Vec<u8>,
}

impl<'a> Windows<'a> {
    /// More places of a literal need not be tried.
    const TRIED: usize = 60;

    fn new(literals: &[&[u8]], common: &'a [u8]) -> Self {
        let last = (32 * literals.len()).next_power_of_two().min(SLOTS) - 1;
        let mut shared = vec![0u8; last + 1];
        for literal in literals {
            for part in literal.array_windows().take(Self::TRIED + STEP) {
                let count = &mut shared[slot(part) & last];
                *count = count.saturating_add(1);
            }
        }
        Self { common, shared }
    }

    /// Start of the window that passes the first filter least often.
    fn rarest(&self, literal: &[u8], width: usize) -> usize {
        let starts = (literal.len() + 1 - width - STEP).min(Self::TRIED) + 1;
        let (mut costs, mut best) = ([0; STEP], (u32::MAX, 0));
        for (at, part) in literal.array_windows().take(starts + STEP - 1).enumerate() {
            costs[at % STEP] = self.cost(part);
            let sum = costs.iter().sum();
            if at + 1 >= STEP && sum < best.0 {
                best = (sum, at + 1 - STEP);
            }
        }
        best.1
    }

    /// What counts most is how often the bytes stand in logs, known or guessed.
    fn cost(&self, part: &[u8; SHORT]) -> u32 {
        let guessed: u32 = part.iter().map(|&byte| GUESSED[usize::from(byte)]).sum();
        let slot = slot(part);
        64 * u32::from(self.common[slot]) + u32::from(self.shared[slot & (self.shared.len() - 1)]) + guessed
    }
}

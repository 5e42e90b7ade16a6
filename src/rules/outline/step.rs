//! The steps of an expression. All ways lead forward: a group that repeats is written out.

use regex_syntax::hir::{Capture, Class, Hir, HirKind, Literal, Look, Repetition};
use serde::{Deserialize, Serialize};

/// Optional rounds of a group that are written out; few clusters list more members.
const ROUNDS: u32 = 9;

/// This also bounds the depth of a walk.
const MOST_STEPS: usize = 500;

/// The outline can't tell; the general engine can.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Undecided;

#[derive(Clone, Debug, Deserialize, Serialize)]
pub enum Step {
    /// Never empty.
    Text(Box<[u8]>),
    /// So many of these bytes.
    Run {
        of: Box<Bytes>,
        least: u32,
        most: u32,
        greedy: bool,
        end: RunEnd,
    },
    /// Goes on here, else at the step with this index.
    Fork(usize),
    Jump(usize),
    /// Group `n` begins at mark `2n` and ends at the next.
    Mark(usize),
    Border(Border),
    /// More rounds than are written out.
    Beyond,
}

/// How the end of a run is found soonest.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub enum RunEnd {
    /// All bytes but these go on: `.`, `[^']`, `[^\r\n]`.
    At(u8, u8),
    /// All visible letters of ASCII go on, so whole words of them are passed: `\S`.
    BehindVisible,
    ByteByByte,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub enum Border {
    Start,
    End,
    Word,
}

impl Border {
    #[inline]
    pub fn is_at(self, line: &[u8], at: usize) -> bool {
        let is_word = |at: usize| line.get(at).is_some_and(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
        match self {
            Self::Start => at == 0,
            Self::End => at == line.len(),
            Self::Word => is_word(at) != is_word(at.wrapping_sub(1)),
        }
    }
}

/// A set of bytes, a bit for each. Signed, since then "all of these" is stored as briefly as "none".
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
pub struct Bytes([i32; 8]);

impl Bytes {
    const ALL: Self = Self([-1; 8]);

    /// All that may stand in what an expression matches.
    pub fn within(hir: &Hir) -> Self {
        match hir.kind() {
            HirKind::Literal(Literal(bytes)) => bytes.iter().copied().fold(Self::default(), Self::with),
            HirKind::Class(_) => Self::of(hir).unwrap_or(Self::ALL),
            other => other.subs().iter().map(Self::within).fold(Self::default(), Self::or),
        }
    }

    pub fn or(self, other: Self) -> Self {
        Self(std::array::from_fn(|word| self.0[word] | other.0[word]))
    }

    fn times(self, least: u32, most: u32, greedy: bool) -> Step {
        let end = if most < 8 { RunEnd::ByteByByte } else { self.run_end() };
        Step::Run { of: self.into(), least, most, greedy, end }
    }

    fn run_end(&self) -> RunEnd {
        match Vec::from_iter((0..=u8::MAX).filter(|byte| !self.has(*byte)))[..] {
            [one] => RunEnd::At(one, one),
            [one, other] => RunEnd::At(one, other),
            _ if (b'!'..=0x7f).all(|byte| self.has(byte)) => RunEnd::BehindVisible,
            _ => RunEnd::ByteByByte,
        }
    }

    /// How many of the first bytes of a text are of these.
    #[inline(always)]
    pub fn run(&self, text: &[u8], end: RunEnd) -> usize {
        let sure = match end {
            RunEnd::At(one, other) => return memchr::memchr2(one, other, text).unwrap_or(text.len()),
            RunEnd::BehindVisible => visible(text),
            RunEnd::ByteByByte => 0,
        };
        text[sure..].iter().position(|byte| !self.has(*byte)).map_or(text.len(), |more| sure + more)
    }

    #[inline(always)]
    pub fn has(&self, byte: u8) -> bool {
        self.0[usize::from(byte / 32)] >> (byte % 32) & 1 != 0
    }

    fn with(mut self, byte: u8) -> Self {
        self.0[usize::from(byte / 32)] |= 1 << (byte % 32);
        self
    }

    /// Those of an expression that takes exactly one byte.
    fn of(hir: &Hir) -> Option<Self> {
        let class = match hir.kind() {
            HirKind::Literal(Literal(bytes)) if bytes.len() == 1 => return Some(Self::default().with(bytes[0])),
            HirKind::Class(Class::Bytes(class)) => class,
            HirKind::Class(Class::Unicode(class)) => &class.to_byte_class()?,
            _ => return None,
        };
        Some(class.iter().flat_map(|range| range.start()..=range.end()).fold(Self::default(), Self::with))
    }
}

/// How many of the first bytes are from `!` to DEL; the last seven may be left out.
#[inline(always)]
fn visible(text: &[u8]) -> usize {
    const EACH: u64 = u64::MAX / 0xff;
    let mut length = 0;
    for word in text.as_chunks().0.iter().copied().map(u64::from_le_bytes) {
        let others = (word.wrapping_sub(EACH * u64::from(b'!')) | word) & (EACH * 0x80);
        if others != 0 {
            return length + others.trailing_zeros() as usize / 8;
        }
        length += 8;
    }
    length
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Steps {
    pub all: Vec<Step>,
    /// Of the groups.
    pub names: Vec<String>,
}

impl Steps {
    pub fn new(hir: &Hir) -> Option<Self> {
        let mut steps = Self::default();
        steps.add(hir).map(|()| steps)
    }

    /// With which a match can begin; all where it may be empty.
    pub fn first_bytes(&self) -> Bytes {
        let (mut first, mut reached) = (Bytes::default(), vec![false; self.all.len() + 1]);
        reached[0] = true;
        for (index, step) in self.all.iter().enumerate() {
            match step {
                _ if !reached[index] => {}
                Step::Text(text) => first = first.with(text[0]),
                Step::Run { of, least, .. } => {
                    first = first.or(**of);
                    reached[index + 1] |= *least == 0;
                }
                Step::Fork(other) => (reached[index + 1], reached[*other]) = (true, true),
                Step::Jump(to) => reached[*to] = true,
                Step::Mark(_) | Step::Border(_) | Step::Beyond => reached[index + 1] = true,
            }
        }
        if reached[self.all.len()] { Bytes::ALL } else { first }
    }

    fn add(&mut self, hir: &Hir) -> Option<()> {
        let step = match hir.kind() {
            _ if self.all.len() > MOST_STEPS => return None,
            HirKind::Empty => return Some(()),
            HirKind::Capture(group) => return self.add_group(group),
            HirKind::Concat(parts) => return parts.iter().try_for_each(|part| self.add(part)),
            HirKind::Alternation(branches) => return self.add_either(branches),
            HirKind::Literal(Literal(bytes)) => Step::Text(bytes.clone()),
            // The parser makes a class of `(?::|：)`.
            HirKind::Class(Class::Unicode(class)) if !class.is_ascii() => {
                let letters = class.iter().flat_map(|range| range.start()..=range.end()).take(MOST_STEPS);
                return self.add_either(&Vec::from_iter(letters.map(|one| Hir::literal(one.to_string().into_bytes()))));
            }
            HirKind::Class(_) => Bytes::of(hir)?.times(1, 1, true),
            HirKind::Repetition(many @ Repetition { min, max, greedy, sub }) => match Bytes::of(sub) {
                Some(of) => of.times(*min, max.unwrap_or(u32::MAX), *greedy),
                None => return self.add_rounds(many),
            },
            HirKind::Look(Look::Start) => Step::Border(Border::Start),
            HirKind::Look(Look::End) => Step::Border(Border::End),
            HirKind::Look(Look::WordAscii) => Step::Border(Border::Word),
            HirKind::Look(_) => return None,
        };
        self.all.push(step);
        Some(())
    }

    fn add_group(&mut self, Capture { name, sub, .. }: &Capture) -> Option<()> {
        let Some(name) = name.as_deref() else { return self.add(sub) };
        let number = self.names.iter().position(|known| known == name).unwrap_or_else(|| {
            self.names.push(name.to_owned());
            self.names.len() - 1
        });
        self.all.push(Step::Mark(2 * number));
        self.add(sub).map(|()| self.all.push(Step::Mark(2 * number + 1)))
    }

    fn add_either(&mut self, branches: &[Hir]) -> Option<()> {
        let ((last, others), mut ends) = (branches.split_last()?, Vec::new());
        for branch in others {
            let fork = self.reserve();
            self.add(branch)?;
            ends.push(self.reserve());
            self.all[fork] = Step::Fork(self.all.len());
        }
        self.add(last).map(|()| self.fill(&ends, &Step::Jump(self.all.len())))
    }

    fn add_rounds(&mut self, Repetition { min, max, greedy, sub }: &Repetition) -> Option<()> {
        // Engines differ on rounds that take nothing.
        if !greedy || (*max != Some(1) && sub.properties().minimum_len() == Some(0)) {
            return None;
        }
        (0..*min).try_for_each(|_| self.add(sub))?;
        let (optional, mut forks) = (max.map_or(u32::MAX, |max| max - min), Vec::new());
        for _ in 0..optional.min(ROUNDS) {
            forks.push(self.reserve());
            self.add(sub)?;
        }
        self.all.extend((optional > ROUNDS).then_some(Step::Beyond));
        self.fill(&forks, &Step::Fork(self.all.len()));
        Some(())
    }

    /// A place for a step whose target is not yet known.
    fn reserve(&mut self) -> usize {
        self.all.push(Step::Beyond);
        self.all.len() - 1
    }

    fn fill(&mut self, places: &[usize], step: &Step) {
        places.iter().for_each(|&place| self.all[place] = step.clone());
    }
}

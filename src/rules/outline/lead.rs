//! Where in a line a match can begin.

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::OnceLock;

use memchr::memmem::Finder;
use regex_syntax::hir::{Hir, HirKind, Literal, Look};
use serde::{Deserialize, Serialize};

use super::step::{Bytes, Steps};

/// So many bytes of a text are rare enough.
const TELLING: usize = 12;

/// With more searches than this, a look at each byte is faster.
const MOST_TEXTS: usize = 4;

/// Behind more bytes than these, blanks among them, a text tells little of where a match begins.
const NEAR: usize = 64;

/// Fewer steps fail by themselves as soon as a search would.
const FEW_STEPS: usize = 10;

#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Lead {
    /// The first byte of each match is one of these.
    pub first: Bytes,
    is_anchored: bool,
    near: Option<Needed>,
    /// Many messages begin alike, and the end tells those that have failed.
    last: Option<Box<Needed>>,
}

/// Texts of which one stands in each match, and what of the match may stand before it.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
struct Needed {
    texts: Vec<Vec<u8>>,
    before: Bytes,
    most_before: u32,
    #[serde(skip)]
    finders: OnceLock<Box<[Finder<'static>]>>,
}

impl Lead {
    pub fn new(hir: &Hir, steps: &Steps) -> Self {
        let (all, is_anchored) = (needed(hir), hir.properties().look_set_prefix().contains(Look::Start));
        let near = best(&all).filter(|_| !is_anchored);
        let is_other = |last: &&Needed| near.as_ref().is_none_or(|near| near.texts != last.texts);
        let last =
            all.iter().rfind(|one| one.shortest() >= TELLING / 2 && steps.all.len() > FEW_STEPS).filter(is_other);
        Self { first: steps.first_bytes(), is_anchored, last: last.cloned().map(Box::new), near }
    }

    /// The next places, from this one on, at which a match may begin.
    #[inline(always)]
    pub fn next(&self, line: &[u8], from: usize) -> Option<Range<usize>> {
        let rest = line.get(from..)?;
        if let (0, Some(last)) = (from, &self.last) {
            last.find(rest)?;
        }
        let Some(near) = &self.near else {
            return (from == 0).then_some(0..if self.is_anchored { 1 } else { line.len() + 1 });
        };
        let at = near.find(rest)?;
        let before = rest[..at].iter().rev().take(near.most_before as usize).take_while(|byte| near.before.has(**byte));
        Some(from + at - before.count()..from + at + 1)
    }
}

impl Needed {
    #[inline]
    fn find(&self, text: &[u8]) -> Option<usize> {
        let finders = self.finders.get_or_init(|| self.texts.iter().map(|one| Finder::new(one).into_owned()).collect());
        finders.iter().filter_map(|finder| finder.find(text)).min()
    }

    fn shortest(&self) -> usize {
        self.texts.iter().map(Vec::len).min().unwrap_or(0)
    }

    fn or(mut self, other: Self) -> Self {
        self.texts.extend(other.texts);
        Self { before: self.before.or(other.before), most_before: self.most_before.max(other.most_before), ..self }
    }

    fn behind(self, part: &Hir) -> Self {
        let more = part.properties().maximum_len().and_then(|length| length.try_into().ok()).unwrap_or(u32::MAX);
        Self { before: self.before.or(Bytes::within(part)), most_before: self.most_before.saturating_add(more), ..self }
    }
}

fn best(all: &[Needed]) -> Option<Needed> {
    let is_far = |one: &Needed| one.most_before as usize > NEAR && one.before.has(b' ');
    all.iter().min_by_key(|one| (one.shortest() < 3, is_far(one), Reverse(one.shortest()), one.texts.len())).cloned()
}

/// In the order of the expression.
fn needed(hir: &Hir) -> Vec<Needed> {
    match hir.kind() {
        HirKind::Literal(Literal(bytes)) => {
            vec![Needed { texts: vec![bytes.iter().copied().take(TELLING).collect()], ..Needed::default() }]
        }
        HirKind::Capture(capture) => needed(&capture.sub),
        HirKind::Repetition(repetition) if repetition.min > 0 => needed(&repetition.sub),
        HirKind::Alternation(branches) => {
            let any = branches.iter().try_fold(Needed::default(), |any, branch| Some(any.or(best(&needed(branch))?)));
            Vec::from_iter(any.filter(|any| any.texts.len() <= MOST_TEXTS))
        }
        HirKind::Concat(parts) => parts.iter().rfold(Vec::new(), |later, part| {
            needed(part).into_iter().chain(later.into_iter().map(|one: Needed| one.behind(part))).collect()
        }),
        _ => Vec::new(),
    }
}

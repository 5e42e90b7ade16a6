//! An expression in a form that the build can store, and that tells whether a line matches without being compiled.
//!
//! A small log asks some fifty expressions about a few lines each; to compile them took longer than all the rest.
//! Each part turns the places where it may begin into those where it may end. So nothing is tried twice, and the time
//! is that of the parts times that of the line. Shared with `build.rs`.

use std::ops::Range;

use regex_syntax::hir::{Class, Hir, HirKind, Literal, Look};
use serde::{Deserialize, Serialize};

/// Parts, one behind the other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct Outline(Vec<Part>);

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
enum Part {
    /// Never empty.
    Text(Box<[u8]>),
    /// So many bytes of these inclusive ranges.
    Run {
        of: Vec<(u8, u8)>,
        least: u32,
        most: Option<u32>,
    },
    Either(Vec<Outline>),
    Start,
    End,
    WordBorder,
}

/// Offsets in a line, its end included: ascending, and each once.
type Places = Vec<Range<usize>>;

impl Outline {
    /// `None` for the few expressions that repeat a group, or have rare kinds of anchors and classes.
    pub fn new(hir: &Hir) -> Option<Self> {
        let each = |all: &[Hir]| all.iter().map(Self::new).collect::<Option<Vec<_>>>();
        let part = match hir.kind() {
            HirKind::Empty => return Some(Self::default()),
            HirKind::Capture(capture) => return Self::new(&capture.sub),
            HirKind::Concat(parts) => return Some(Self(each(parts)?.into_iter().flat_map(|one| one.0).collect())),
            HirKind::Literal(Literal(bytes)) => Part::Text(bytes.clone()),
            HirKind::Class(_) => Part::Run { of: one_byte(hir)?, least: 1, most: Some(1) },
            HirKind::Repetition(many) => match (one_byte(&many.sub), many.min, many.max) {
                (Some(of), least, most) => Part::Run { of, least, most },
                (None, 0, Some(1)) => Part::Either(vec![Self::new(&many.sub)?, Self::default()]),
                (None, ..) => return None,
            },
            HirKind::Alternation(branches) => Part::Either(each(branches)?),
            HirKind::Look(Look::Start) => Part::Start,
            HirKind::Look(Look::End) => Part::End,
            HirKind::Look(Look::WordAscii) => Part::WordBorder,
            HirKind::Look(_) => return None,
        };
        Some(Self(vec![part]))
    }

    /// Is the expression found anywhere in the line?
    pub fn matches(&self, line: &[u8]) -> bool {
        self.ends(line, std::iter::once(0..line.len() + 1).collect()).is_some()
    }

    fn ends(&self, line: &[u8], starts: Places) -> Option<Places> {
        self.0.iter().try_fold(starts, |starts, part| Some(part.ends(line, &starts)).filter(|ends| !ends.is_empty()))
    }
}

impl Part {
    fn ends(&self, line: &[u8], starts: &Places) -> Places {
        let mut ends = Places::new();
        let mut add = |more: Range<usize>| match ends.last_mut() {
            _ if more.is_empty() => {}
            Some(last) if more.start <= last.end => last.end = last.end.max(more.end),
            _ => ends.push(more),
        };
        let each = starts.iter().cloned().flatten();
        let is_word = |at: usize| line.get(at).is_some_and(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
        match self {
            Self::Text(text) => {
                for Range { start, end } in starts.iter().cloned() {
                    let near = memchr::memchr_iter(text[0], &line[start..end.min(line.len())]).map(|at| start + at);
                    let found = near.filter(|&at| line[at..].starts_with(text));
                    found.for_each(|at| add(at + text.len()..at + text.len() + 1));
                }
            }
            Self::Run { of, least, most } => {
                let mut end = 0;
                for at in each {
                    let limit = most.map_or(usize::MAX, |most| at.saturating_add(most as usize)).min(line.len());
                    end = at.max(end);
                    while end < limit && of.iter().any(|&(from, to)| (from..=to).contains(&line[end])) {
                        end += 1;
                    }
                    add(at.saturating_add(*least as usize)..end + 1);
                }
            }
            Self::Either(branches) => {
                let mut all: Places =
                    branches.iter().filter_map(|one| one.ends(line, starts.clone())).flatten().collect();
                all.sort_unstable_by_key(|places| places.start);
                all.into_iter().for_each(add);
            }
            Self::Start => each.take(1).filter(|&at| at == 0).for_each(|at| add(at..at + 1)),
            Self::End => each.rev().take(1).filter(|&at| at == line.len()).for_each(|at| add(at..at + 1)),
            Self::WordBorder => {
                each.filter(|&at| is_word(at) != is_word(at.wrapping_sub(1))).for_each(|at| add(at..at + 1));
            }
        }
        ends
    }
}

/// The ranges of an expression that takes exactly one byte.
fn one_byte(hir: &Hir) -> Option<Vec<(u8, u8)>> {
    let class = match hir.kind() {
        HirKind::Literal(Literal(bytes)) if bytes.len() == 1 => return Some(vec![(bytes[0], bytes[0])]),
        HirKind::Class(Class::Bytes(class)) => class,
        HirKind::Class(Class::Unicode(class)) => &class.to_byte_class()?,
        _ => return None,
    };
    Some(class.iter().map(|range| (range.start(), range.end())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn it_answers_as_the_general_engine(
            regex in r"(\^|\\b|\$|\||(a|bb|c |\.|\[\^a\])(\+|\*\??|\?|\{2,3\}|\{2\})?|\((ab\|c\+|a\*b\|\$|aba\|a\|)\)\??){0,6}",
            lines in proptest::collection::vec("[abc é]{0,12}", 40),
        ) {
            let hir = regex_syntax::ParserBuilder::new().unicode(false).utf8(false).build().parse(&regex).expect("right");
            let outline = Outline::new(&hir).expect("no group is repeated");
            let whole = regex::bytes::RegexBuilder::new(&regex).unicode(false).build().expect("right");
            for line in lines.iter().map(String::as_bytes) {
                assert_eq!(outline.matches(line), whole.is_match(line));
            }
        }
    }
}

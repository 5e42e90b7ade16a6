//! What the form of an expression tells before it is run: which lines it can't match, where in a line it can begin, and
//! which of its parts decide nothing. Without this a line with many messages is stepped through once for each.

use memchr::memmem::Finder;
use regex_syntax::hir::{Hir, HirKind, Literal, Repetition};

use crate::rules::literal;

/// Shorter texts stand in too many lines.
const SHORTEST: usize = 4;

/// Most texts of which one is needed.
const MOST_TEXTS: usize = 64;

/// Most needs that are checked, the longest texts first.
const MOST_NEEDS: usize = 3;

/// Plain texts that a line must have: of each group one.
///
/// The scanner looks for one required literal. Before an expression is compiled and run, its other required literals
/// are looked for, too: this spares most candidates the expression, and most expressions their compilation.
#[derive(Debug)]
pub struct Needs(Vec<Vec<Finder<'static>>>);

impl Needs {
    /// The needs of an expression; none for one that can't be read, which matches nothing anyway.
    pub fn new(regex: &str, found: &[String]) -> Self {
        let mut groups = literal::parse(regex).map(|hir| groups(&hir)).unwrap_or_default();
        let has = |literal: &String, text: &Vec<u8>| memchr::memmem::find(literal.as_bytes(), text).is_some();
        let is_met = |group: &[Vec<u8>]| found.iter().all(|literal| group.iter().any(|text| has(literal, text)));
        groups.retain(|group| found.is_empty() || !is_met(group));
        groups.sort_by_key(|group| std::cmp::Reverse(shortest(group)));
        groups.truncate(MOST_NEEDS);
        Self(groups.iter().map(|group| group.iter().map(|text| Finder::new(text).into_owned()).collect()).collect())
    }

    /// Could the expression match this line?
    pub fn are_met(&self, line: &[u8]) -> bool {
        self.0.iter().all(|group| group.iter().any(|text| text.find(line).is_some()))
    }
}

/// Groups of texts of which one each stands in every text that the expression matches.
fn groups(hir: &Hir) -> Vec<Vec<Vec<u8>>> {
    match hir.kind() {
        HirKind::Literal(Literal(bytes)) if bytes.len() >= SHORTEST => vec![vec![bytes.to_vec()]],
        HirKind::Capture(capture) => groups(&capture.sub),
        HirKind::Repetition(repetition) if repetition.min > 0 => groups(&repetition.sub),
        HirKind::Concat(parts) => parts.iter().flat_map(groups).collect(),
        HirKind::Alternation(branches) => {
            let each = branches.iter().map(|branch| groups(branch).into_iter().max_by_key(|group| shortest(group)));
            let joined: Option<Vec<_>> = each.collect();
            joined.map(|groups| groups.concat()).filter(|texts| texts.len() <= MOST_TEXTS).into_iter().collect()
        }
        _ => Vec::new(),
    }
}

fn shortest(group: &[Vec<u8>]) -> usize {
    group.iter().map(Vec::len).min().unwrap_or(0)
}

/// Texts of which one stands near the beginning of each match.
#[derive(Debug)]
pub struct Lead {
    /// None where nothing is known.
    texts: Box<[Finder<'static>]>,
    /// Bytes of a match before it, at most.
    before: usize,
}

impl Lead {
    pub fn new(hir: &Hir) -> Self {
        let (texts, before) = leading(hir).unwrap_or_default();
        Self { texts: texts.iter().map(|text| Finder::new(text).into_owned()).collect(), before }
    }

    /// The text with which each match begins, if there is one.
    pub fn prefix(&self) -> Option<&[u8]> {
        if let ([only], 0) = (&*self.texts, self.before) { Some(only.needle()) } else { None }
    }

    /// No match begins before this byte.
    pub fn start(&self, line: &[u8]) -> usize {
        let first = self.texts.iter().map(|text| text.find(line).unwrap_or(line.len())).min();
        first.unwrap_or(0).saturating_sub(self.before)
    }
}

fn leading(hir: &Hir) -> Option<(Vec<Vec<u8>>, usize)> {
    match hir.kind() {
        HirKind::Literal(Literal(bytes)) => Some((vec![bytes.to_vec()], 0)),
        HirKind::Capture(capture) => leading(&capture.sub),
        HirKind::Repetition(repetition) if repetition.min > 0 => leading(&repetition.sub),
        HirKind::Alternation(branches) => {
            let (texts, before): (Vec<_>, Vec<_>) = branches.iter().map(leading).collect::<Option<_>>()?;
            Some((texts.concat(), before.into_iter().max()?)).filter(|(texts, _)| texts.len() <= MOST_TEXTS)
        }
        HirKind::Concat(parts) => {
            let bounded = parts.iter().scan(Some(0_usize), |passed, part| {
                let before = (*passed)?;
                *passed = part.properties().maximum_len().and_then(|length| length.checked_add(before));
                Some(leading(part).map(|(texts, within)| (texts, before.saturating_add(within))))
            });
            // The first of those that are long enough to be rare.
            bounded.flatten().min_by_key(|(texts, _)| (3 * SHORTEST).saturating_sub(shortest(texts)))
        }
        _ => None,
    }
}

/// An expression that matches the same lines, without what its two ends could leave out: `\S+ failed: .*` is `\S failed: `.
pub fn trimmed(hir: Hir) -> Hir {
    lazy(&trim(trim(hir, End::Front), End::Back))
}

/// A gap that takes as little as it can does not run to the end of the line and back.
fn lazy(hir: &Hir) -> Hir {
    match hir.kind() {
        HirKind::Capture(capture) => lazy(&capture.sub),
        HirKind::Repetition(one) => Hir::repetition(Repetition { greedy: false, ..one.with(lazy(&one.sub)) }),
        HirKind::Alternation(branches) => Hir::alternation(branches.iter().map(lazy).collect()),
        HirKind::Concat(parts) => Hir::concat(parts.iter().map(lazy).collect()),
        _ => hir.clone(),
    }
}

#[derive(Clone, Copy, PartialEq)]
enum End {
    Front,
    Back,
}

fn trim(hir: Hir, end: End) -> Hir {
    match hir.into_kind() {
        HirKind::Capture(capture) => trim(*capture.sub, end),
        HirKind::Repetition(repetition) => Hir::repetition(Repetition { max: Some(repetition.min), ..repetition }),
        HirKind::Alternation(branches) => Hir::alternation(branches.into_iter().map(|one| trim(one, end)).collect()),
        HirKind::Concat(mut parts) => {
            while !parts.is_empty() {
                let at = if end == End::Front { 0 } else { parts.len() - 1 };
                let part = trim(parts.remove(at), end);
                if *part.kind() != HirKind::Empty {
                    parts.insert(at, part);
                    break;
                }
            }
            Hir::concat(parts)
        }
        HirKind::Empty => Hir::empty(),
        HirKind::Literal(Literal(bytes)) => Hir::literal(bytes),
        HirKind::Class(class) => Hir::class(class),
        HirKind::Look(look) => Hir::look(look),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn met(regex: &str, line: &str) -> bool {
        Needs::new(regex, &[]).are_met(line.as_bytes())
    }

    #[test]
    fn all_parts_of_a_concatenation_are_needed() {
        let regex = r"(?:innobackupex|xtrabackup).{0,9}Access denied for '(?<user>\w+)' at (?<time>midday|midnight)";
        assert!(met(regex, "xtrabackup: Access denied for 'sst' at midnight"));
        assert!(!met(regex, "mysqld: Access denied for 'sst' at midnight"));
        assert!(!met(regex, "xtrabackup: Access denied for 'sst' at dawn"));
    }

    #[test]
    fn optional_and_short_parts_are_not_needed() {
        assert!(met(r"(?:optional )?(?:a|bc) \d+", "nothing of it"));
        assert!(met(r"(?:long enough|\d+) x", "5 x"));
        assert!(!met(r"(?:must be){2}", "must"));
    }

    #[test]
    fn what_the_scanner_found_is_not_looked_for_again() {
        let needs = |found: &[&str]| {
            let found: Vec<String> = found.iter().map(|&literal| literal.to_owned()).collect();
            Needs::new(r"(?:Created|Deleted) page \S+ of size", &found).0.len()
        };
        assert_eq!(needs(&[]), 3);
        assert_eq!(needs(&[" of size"]), 2);
        assert_eq!(needs(&["Created page ", "Deleted page "]), 1);
        assert_eq!(needs(&["Created page ", "page "]), 3);
    }

    #[test]
    fn expressions_that_cannot_be_read_need_nothing() {
        assert!(met("(", "any"));
    }
}

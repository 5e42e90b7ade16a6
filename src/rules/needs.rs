//! The plain texts that an expression needs besides the literal that the scanner looks for.
//!
//! They spare most candidates the expression, and most expressions their compilation. Shared with `build.rs`.

use regex_syntax::hir::{Hir, HirKind, Literal};

/// Shorter texts stand in too many lines.
pub const SHORTEST: usize = 4;

/// Most texts of which one is needed.
pub const MOST_TEXTS: usize = 64;

/// Most needs that are checked, the longest texts first.
const MOST_NEEDS: usize = 3;

/// Texts of which a line must have one.
pub type Need = Vec<Vec<u8>>;

/// What an expression needs of a line that has one of the `found` literals.
pub fn needs(hir: &Hir, found: &[String]) -> Vec<Need> {
    let mut groups = groups(hir);
    let has = |literal: &String, text: &Vec<u8>| memchr::memmem::find(literal.as_bytes(), text).is_some();
    let is_met = |group: &[Vec<u8>]| found.iter().all(|literal| group.iter().any(|text| has(literal, text)));
    groups.retain(|group| found.is_empty() || !is_met(group));
    groups.sort_by_key(|group| std::cmp::Reverse(shortest(group)));
    groups.truncate(MOST_NEEDS);
    groups
}

/// Groups of texts of which one each stands in every text that the expression matches.
fn groups(hir: &Hir) -> Vec<Need> {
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

/// Bytes of the shortest text.
pub fn shortest(group: &[Vec<u8>]) -> usize {
    group.iter().map(Vec::len).min().unwrap_or(0)
}

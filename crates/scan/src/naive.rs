//! A slow but simple reference matcher that tests every line against every signature.
//!
//! It is used only to verify the fast scanner in tests and to check the examples of rules.

use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_log::quotation::Quotations;
use galera_rca_rules::table::{RuleTable, Signature, SignatureMatcher};
use memchr::memmem::Finder;

use super::block::is_shell_trace;
use super::line::{LazyLine, MAX_MATCH_BYTES, is_only_quoted, level_matches};

/// Returns all pairs of 1-based line number and matching signature index, in ascending order.
pub fn matches(table: &RuleTable, text: &[u8]) -> Vec<(u64, usize)> {
    let lines = Vec::from_iter(text.split(|byte| *byte == b'\n'));
    let mut pairs = Vec::new();
    // One signature at a time, so that its searchers are built once and stay in the CPU cache.
    for (index, signature) in table.signatures.iter().enumerate() {
        let finders = text_finders(signature);
        for (line, number) in lines.iter().zip(1..) {
            if matches_line_with(signature, &finders, line) {
                pairs.push((number, index));
            }
        }
    }
    pairs.sort_unstable();
    pairs
}

/// Returns whether the signature matches `line`, without using the literal prefilter.
pub fn matches_line(signature: &Signature, line: &[u8]) -> bool {
    matches_line_with(signature, &text_finders(signature), line)
}

/// Returns a searcher for each text of a signature that is no regex.
fn text_finders(signature: &Signature) -> Vec<Finder<'_>> {
    match signature.matcher {
        SignatureMatcher::Text => signature.literals.iter().map(Finder::new).collect(),
        SignatureMatcher::Regex(_) => Vec::new(),
    }
}

fn matches_line_with(signature: &Signature, finders: &[Finder<'_>], line: &[u8]) -> bool {
    if is_shell_trace(line) {
        return false;
    }
    let matched = match &signature.matcher {
        SignatureMatcher::Text => finders.iter().any(|finder| finder.find(line).is_some()),
        SignatureMatcher::Regex(regex) => {
            // The fast scanner runs no regex for an exact literal, so the line length limit does not apply to it.
            let searchable = if signature.exact { line } else { &line[..line.len().min(MAX_MATCH_BYTES)] };
            regex.compiled().is_some_and(|regex| regex.is_match(searchable))
        }
    };
    matched
        && !is_only_quoted(signature, &Quotations::find(line))
        && signature.errno.as_ref().is_none_or(|symbols| LazyLine::new(line).find_errno(symbols).is_some())
        && level_matches(&signature.levels, parse_line_prefix(line).and_then(|prefix| prefix.level))
}

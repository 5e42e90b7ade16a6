//! Extracts from a regex a set of literals, at least one of which occurs in every match.
//!
//! The scanner searches only for these literals and runs the regex on the lines that contain one. A literal that is not
//! truly required would cause missed hits, so the extraction returns an error whenever it is unsure.

use regex_syntax::hir::{Hir, HirKind, Literal};
use serde::{Deserialize, Serialize};

use super::frequency::NgramFrequencies;

/// The minimum length of a literal. Shorter ones would select too many lines that do not match.
pub const MIN_LITERAL_BYTES: usize = 6;

/// The maximum number of literals for one regex. A larger alternation should be written as several matches.
const MAX_LITERALS: usize = 16;

/// The literals that the scanner searches for before it runs a regex.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Prefilter {
    /// At least one of these occurs in every line that the regex matches.
    pub literals: Vec<String>,
    /// True if every line that contains a literal also matches, so the regex need not run.
    pub exact: bool,
    /// Another text that occurs in every match. A line without it is rejected before the regex is compiled or run.
    pub second_literal: Option<String>,
}

/// The reason why a regex has no usable literals.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PrefilterError {
    /// The regex is invalid. Holds the parser's message, with position and caret.
    #[error("invalid regex:\n{0}")]
    Syntax(String),
    /// No set of literals covers every match.
    #[error("the regex has no literal that appears in every match; each branch of an alternation needs one")]
    NoRequiredLiteral,
    /// The best set contains this literal, which is shorter than [`MIN_LITERAL_BYTES`].
    #[error("the longest literal common to all matches is '{}', which is shorter than {min} bytes", .0, min = MIN_LITERAL_BYTES)]
    TooShort(String),
}

/// Parses a regex with the syntax of rule files: it matches bytes, classes are ASCII-only, and `.` does not match a
/// newline.
///
/// # Errors
/// The regex is invalid.
pub fn parse(regex: &str) -> Result<Hir, PrefilterError> {
    regex_syntax::ParserBuilder::new()
        .unicode(false)
        .utf8(false)
        .build()
        .parse(regex)
        .map_err(|error| PrefilterError::Syntax(error.to_string()))
}

/// Builds the prefilter for a regex. Among the sets of required literals, it chooses the one that is rarest in ordinary
/// logs.
///
/// # Errors
/// The regex is invalid, or has no required literals of at least [`MIN_LITERAL_BYTES`] bytes.
pub(crate) fn build_prefilter(regex: &str, frequencies: &NgramFrequencies) -> Result<Prefilter, PrefilterError> {
    let hir = parse(regex)?;
    let literals = best_literals(&hir, frequencies).ok_or(PrefilterError::NoRequiredLiteral)?;
    match literals.iter().min_by_key(|literal| literal.len()) {
        Some(shortest) if shortest.len() < MIN_LITERAL_BYTES => Err(PrefilterError::TooShort(shortest.clone())),
        Some(_) => {
            let exact = is_exact(&hir, &literals);
            let is_other = |text: &&str| literals.iter().all(|literal| !literal.contains(text));
            let others = required_texts(&hir).into_iter().filter(is_other);
            let second_literal = others.min_by_key(|text| (text.len() < MIN_LITERAL_BYTES, frequencies.cost(text)));
            Ok(Prefilter { second_literal: second_literal.map(str::to_owned), literals, exact })
        }
        None => Err(PrefilterError::NoRequiredLiteral),
    }
}

/// Returns the literal parts of a regex that are outside all alternations and repetitions.
fn required_texts(hir: &Hir) -> Vec<&str> {
    match hir.kind() {
        HirKind::Literal(Literal(bytes)) => Vec::from_iter(str::from_utf8(bytes)),
        HirKind::Capture(capture) => required_texts(&capture.sub),
        HirKind::Concat(parts) => parts.iter().flat_map(required_texts).collect(),
        _ => Vec::new(),
    }
}

/// Returns true if the regex matches exactly these literals. Anchors and word boundaries add conditions, so they make
/// it inexact.
fn is_exact(hir: &Hir, literals: &[String]) -> bool {
    let all_matches =
        hir.properties().look_set().is_empty().then(|| enumerate_matches(hir)).flatten().and_then(into_strings);
    all_matches.is_some_and(|all_matches| {
        literals.iter().all(|literal| all_matches.contains(literal))
            && all_matches.iter().all(|text| literals.contains(text))
    })
}

/// Returns the cheapest set of literals of which every match contains one, or `None` if there is no such set.
fn best_literals(hir: &Hir, frequencies: &NgramFrequencies) -> Option<Vec<String>> {
    match hir.kind() {
        HirKind::Literal(Literal(bytes)) => Some(vec![String::from_utf8(bytes.to_vec()).ok()?]),
        HirKind::Capture(capture) => best_literals(&capture.sub, frequencies),
        HirKind::Repetition(repetition) if repetition.min > 0 => best_literals(&repetition.sub, frequencies),
        HirKind::Alternation(branches) => {
            let mut literals = Vec::new();
            for branch in branches {
                literals.extend(best_literals(branch, frequencies)?);
            }
            literals.sort();
            literals.dedup();
            (literals.len() <= MAX_LITERALS).then_some(literals)
        }
        HirKind::Concat(parts) => best_literals_of_concat(parts, frequencies),
        HirKind::Empty | HirKind::Class(_) | HirKind::Look(_) | HirKind::Repetition(_) => None,
    }
}

/// Merges adjacent parts that match only a few strings into longer literals, then chooses the cheapest set that is long
/// enough.
fn best_literals_of_concat(parts: &[Hir], frequencies: &NgramFrequencies) -> Option<Vec<String>> {
    let mut candidates: Vec<Vec<String>> = Vec::new();
    let mut run = vec![Vec::new()];
    for part in parts {
        match enumerate_matches(part) {
            Some(words) if run.len() * words.len() <= MAX_LITERALS => run = cross_product(&run, &words),
            Some(words) => {
                candidates.extend(into_strings(std::mem::replace(&mut run, words.clone())));
                candidates.extend(into_strings(words));
            }
            None => {
                candidates.extend(into_strings(std::mem::replace(&mut run, vec![Vec::new()])));
                candidates.extend(best_literals(part, frequencies));
            }
        }
    }
    candidates.extend(into_strings(run));
    candidates.retain(|set| min_length(set) > 0);
    candidates.into_iter().min_by_key(|set| {
        (min_length(set) < MIN_LITERAL_BYTES, total_cost(set, frequencies), std::cmp::Reverse(min_length(set)))
    })
}

fn cross_product(left: &[Vec<u8>], right: &[Vec<u8>]) -> Vec<Vec<u8>> {
    left.iter().flat_map(|before| right.iter().map(move |after| [before.as_slice(), after].concat())).collect()
}

fn into_strings(set: Vec<Vec<u8>>) -> Option<Vec<String>> {
    set.into_iter().map(|bytes| String::from_utf8(bytes).ok()).collect()
}

fn total_cost(set: &[String], frequencies: &NgramFrequencies) -> u64 {
    set.iter().map(|literal| frequencies.cost(literal)).sum()
}

/// Returns all strings that `part` can match, or `None` if it has a class or repetition, or there are more than
/// [`MAX_LITERALS`].
fn enumerate_matches(part: &Hir) -> Option<Vec<Vec<u8>>> {
    match part.kind() {
        HirKind::Literal(Literal(bytes)) => Some(vec![bytes.to_vec()]),
        HirKind::Look(_) | HirKind::Empty => Some(vec![Vec::new()]),
        HirKind::Capture(capture) => enumerate_matches(&capture.sub),
        HirKind::Concat(parts) => parts.iter().try_fold(vec![Vec::new()], |run, part| {
            let words = enumerate_matches(part)?;
            (run.len() * words.len() <= MAX_LITERALS).then(|| cross_product(&run, &words))
        }),
        HirKind::Alternation(branches) => {
            let matches = branches.iter().map(enumerate_matches).collect::<Option<Vec<_>>>()?.concat();
            (matches.len() <= MAX_LITERALS).then_some(matches)
        }
        HirKind::Class(_) | HirKind::Repetition(_) => None,
    }
}

fn min_length(set: &[String]) -> usize {
    set.iter().map(String::len).min().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn literals(regex: &str) -> Vec<String> {
        build_prefilter(regex, &NgramFrequencies::default()).unwrap_or_default().literals
    }

    fn error(regex: &str) -> Option<PrefilterError> {
        build_prefilter(regex, &NgramFrequencies::default()).err()
    }

    #[test]
    fn literal_is_extracted_from_concatenation() {
        assert_eq!(literals(r"Shifting (?<from>\w+) -> (?<to>\w+)"), ["Shifting "]);
    }

    #[test]
    fn small_alternation_is_expanded_with_its_prefix() {
        assert_eq!(literals(r"WSREP: (?:pause|resume)$"), ["WSREP: pause", "WSREP: resume"]);
    }

    #[test]
    fn literal_capture_group_is_merged() {
        assert_eq!(literals(r"error: (?<what>no such) file"), ["error: no such file"]);
    }

    #[test]
    fn an_alternation_needs_a_literal_in_each_branch() {
        assert_eq!(
            literals(r"(?:certificate has expired|alert unknown ca)"),
            ["alert unknown ca", "certificate has expired"]
        );
        assert_eq!(error(r"(?:certificate has expired|\d+)"), Some(PrefilterError::NoRequiredLiteral));
    }

    #[test]
    fn rare_literals_are_preferred() {
        let mut frequencies = NgramFrequencies::default();
        frequencies.add(b"Failed to establish connection: Operation aborted.");
        let prefilter =
            build_prefilter(r"Failed to establish connection: (?:no shared cipher|wrong version number)", &frequencies);
        let literals = prefilter.unwrap_or_default().literals;
        assert!(
            literals
                .iter()
                .all(|literal| literal.contains("no shared cipher") || literal.contains("wrong version number"))
        );
    }

    #[test]
    fn only_plain_text_is_exact() {
        let exact = |regex| build_prefilter(regex, &NgramFrequencies::default()).is_ok_and(|prefilter| prefilter.exact);
        for regex in [r"Processing event queue:\.\.\.", r"scan: (?:initial|unused) buffers", r"(?<what>no such) file"] {
            assert!(exact(regex), "{regex}");
        }
        for regex in [r"plain text$", r"\bplain text", r"plain text \d", r"plain.text here", r"(?:plain )?text here"] {
            assert!(!exact(regex), "{regex}");
        }
    }

    #[test]
    fn an_optional_part_is_not_required() {
        assert_eq!(literals(r"(?:very long optional text)?short one"), ["short one"]);
    }

    #[test]
    fn case_insensitive_text_has_no_literal() {
        assert!(error(r"(?i)nospaceleft").is_some());
    }

    #[test]
    fn short_literals_are_rejected() {
        assert_eq!(error(r"out\d+"), Some(PrefilterError::TooShort("out".into())));
    }

    #[test]
    fn the_second_literal_occurs_in_every_match() {
        let second = |regex| build_prefilter(regex, &NgramFrequencies::default()).unwrap_or_default().second_literal;
        assert_eq!(second(r"Access denied for user \S+(?<end>@db)").as_deref(), Some("@db"));
        assert_eq!(second(r"Access denied for user \S+(?:@db)?"), None);
        assert_eq!(second(r"Access denied for user \S+(?:@db|#x)"), None);
    }
}

//! An expression as steps that the build can store, and that are run without being compiled.
//!
//! A log asks hundreds of expressions about lines that are known to have their literal. The general engine takes longer
//! to compile one than a small log takes to judge, and some 100 KiB for each. Shared with `build.rs`.
//!
//! `walk` tries one way after the other, which for a server's line is nearly always the first. Where that takes too long,
//! `sweep` goes all ways at once, in a time that grows with the line alone.

mod lead;
mod step;
mod sweep;
mod walk;

use std::ops::Range;

use regex_syntax::hir::Hir;
use serde::{Deserialize, Serialize};

use lead::Lead;
use step::Steps;
pub use step::Undecided;
use walk::Walk;

/// An expression, ready to be run.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Outline {
    steps: Steps,
    lead: Lead,
}

/// The first match in a line, as the general engine has it.
#[derive(Debug, PartialEq, Eq)]
pub struct Found<'a> {
    pub whole: Range<usize>,
    /// The named groups that took part.
    pub groups: Vec<(&'a str, Range<usize>)>,
}

impl Outline {
    /// `None` for the few expressions that are very long, or have rare kinds of anchors, classes and repetitions.
    pub fn new(hir: &Hir) -> Option<Self> {
        let steps = Steps::new(hir)?;
        Some(Self { lead: Lead::new(hir, &steps), steps })
    }

    /// Is the expression found anywhere in the line?
    ///
    /// # Errors
    /// The line repeats a group more often than there are steps for.
    #[inline]
    pub fn matches(&self, line: &[u8]) -> Result<bool, Undecided> {
        let found = Walk::new(&self.steps.all, line, &mut []).first(&self.lead);
        found.map(|found| found.is_some()).or_else(|Undecided| sweep::matches(&self.steps.all, line))
    }

    /// Where it is found.
    ///
    /// # Errors
    /// As [`Self::matches`], or too many ways lead nowhere.
    pub fn find(&self, line: &[u8]) -> Result<Option<Found<'_>>, Undecided> {
        let mut marks = vec![None; 2 * self.steps.names.len()];
        let whole = Walk::new(&self.steps.all, line, &mut marks).patiently().first(&self.lead)?;
        let named = self.steps.names.iter().zip(marks.as_chunks().0);
        let groups = named.filter_map(|(name, &[from, to])| Some((name.as_str(), from?..to?))).collect();
        Ok(whole.map(|whole| Found { whole, groups }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{literal, pattern};

    fn outline(regex: &str) -> Option<Outline> {
        Outline::new(&literal::parse(regex).expect("right"))
    }

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config::with_cases(1_000))]
        #[test]
        fn it_answers_as_the_general_engine(
            regex in r"(\^|\\b|\$|\||abca|(a|bb|c |\.|\[\^a\]|\(@(ab\|c\+|a\*b\|\$|aba\|a\||b|b\|é|\(@a\)\|\.c)\))((\+|\*|\?|\{2,3\}|\{2\}|\{0,2\})\??)?){0,6}",
            lines in proptest::collection::vec("([abc é]|abca){0,12}", 40),
        ) {
            let regex = (0..12).fold(regex, |regex, number| regex.replacen('@', &format!("?<g{number}>"), 1));
            let Some(outline) = outline(&regex) else { return Ok(()) };
            let whole = pattern::compile(&regex).expect("right");
            for line in lines.iter().map(String::as_bytes) {
                let wanted = pattern::find(&whole, line);
                for answer in [outline.matches(line), sweep::matches(&outline.steps.all, line)].into_iter().flatten() {
                    assert_eq!(answer, wanted.is_some());
                }
                if let Ok(found) = outline.find(line) {
                    assert_eq!(found, wanted);
                }
            }
        }
    }

    proptest::proptest! {
        #[test]
        fn long_runs_end_where_the_general_engine_ends_them(
            run in r"(\\S|\.|\[\^'\]|\[\^'x\]|\\w)(\*|\+|\{3,20\})\??",
            next in r"('| |x|xy|\\d|\$)",
            lines in proptest::collection::vec(r"at [!-~]{0,20}[ \t\x7f'é]?[x-z1']{0,20}[ é]?", 40),
        ) {
            let regex = format!("at (?<run>{run}){next}");
            let (outline, whole) = (outline(&regex).expect("plain"), pattern::compile(&regex).expect("right"));
            for line in lines.iter().map(String::as_bytes) {
                assert_eq!(outline.find(line), Ok(pattern::find(&whole, line)));
                assert_eq!(outline.matches(line), Ok(whole.is_match(line)));
            }
        }
    }

    #[test]
    fn a_line_with_very_many_ways_is_decided() {
        let (outline, line) = (outline(r"from .*to .*at \d").expect("plain"), "from to at ".repeat(5_000));
        assert_eq!(outline.find(line.as_bytes()), Err(Undecided));
        assert_eq!(outline.matches(line.as_bytes()), Ok(false));
        assert_eq!(outline.matches(format!("from to at 1 {line}").as_bytes()), Ok(true));
    }

    #[test]
    fn the_general_engine_decides_about_many_rounds() {
        let (source, line) = (r"peers (?<all>(?:\w+,)*)end", format!("peers {}end", "db,".repeat(40)));
        assert_eq!(outline(source).expect("plain").matches(line.as_bytes()), Err(Undecided));
        assert!(pattern::Pattern::new(source).matches(line.as_bytes()));
        assert_eq!(pattern::Pattern::new(source).read(line.as_bytes()), [("all".to_owned(), "db,".repeat(40))]);
    }
}

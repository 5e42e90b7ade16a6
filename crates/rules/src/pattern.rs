//! The two kinds of text tests in rules: regexes for log lines, and `where` filters for the fields of typed events.

use std::sync::OnceLock;

use memchr::memmem::Finder;
use regex::bytes::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};

/// The size limit of one compiled regex. It bounds the memory that a user's rule can take.
const MAX_COMPILED_BYTES: usize = 1 << 20;

/// A rule's regular expression, compiled on first use.
///
/// The literal prefilter selects only a few patterns for a given log, so most are never compiled. A pattern that does
/// not compile matches nothing; `rules lint` reports it.
#[derive(Debug, Default, Deserialize, Serialize)]
pub struct RuleRegex {
    /// The expression as written in the rule file.
    pub source: String,
    /// A text that occurs in every match, if one is known. Searching for it is cheaper than running the regex.
    required_text: Option<String>,
    #[serde(skip)]
    finder: OnceLock<Finder<'static>>,
    #[serde(skip)]
    compiled: OnceLock<Option<Regex>>,
}

impl RuleRegex {
    /// Creates a pattern without compiling or validating it.
    pub fn new(source: &str) -> Self {
        Self { source: source.to_owned(), ..Self::default() }
    }

    /// Sets a text that occurs in every match, so that [`Self::is_match`] can reject most other texts early.
    pub(crate) fn requiring(self, required_text: Option<String>) -> Self {
        Self { required_text, ..self }
    }

    /// Returns true if the regex has named capture groups.
    pub fn has_named_groups(&self) -> bool {
        self.source.contains("(?<") || self.source.contains("(?P<")
    }

    /// Returns the compiled regex, or `None` if it is invalid or exceeds the size limit.
    pub fn compiled(&self) -> Option<&Regex> {
        self.compiled.get_or_init(|| compile(&self.source).ok()).as_ref()
    }

    /// Returns true if the regex matches anywhere in `text`.
    pub fn is_match(&self, text: &[u8]) -> bool {
        if let Some(required) = &self.required_text
            && self.finder.get_or_init(|| Finder::new(required).into_owned()).find(text).is_none()
        {
            return false;
        }
        self.compiled().is_some_and(|regex| regex.is_match(text))
    }

    /// Returns the name and text of each named group that took part in the first match. The list is empty if there is
    /// no match.
    pub fn captures(&self, text: &[u8]) -> Vec<(String, String)> {
        let Some(regex) = self.compiled() else { return Vec::new() };
        let Some(captures) = regex.captures(text) else { return Vec::new() };
        let mut groups = Vec::new();
        for name in regex.capture_names().flatten() {
            if let Some(group) = captures.name(name) {
                groups.push((name.to_owned(), String::from_utf8_lossy(group.as_bytes()).into_owned()));
            }
        }
        groups
    }
}

/// Compiles a rule's regex for matching bytes, without Unicode support and with a size limit.
///
/// # Errors
/// The regex is invalid or too large.
pub(crate) fn compile(source: &str) -> Result<Regex, regex::Error> {
    RegexBuilder::new(source).unicode(false).size_limit(MAX_COMPILED_BYTES).build()
}

/// A condition on one event field, parsed from a rule's `where` table. A missing field never matches.
#[derive(Debug, Deserialize, Serialize)]
pub enum FieldFilter {
    /// `*`: the field has any value.
    Present,
    /// `value` or `a|b`: the field equals one of the values, ignoring ASCII case.
    OneOf(Vec<String>),
    /// `!value`: the field differs from the value.
    Not(String),
    /// `>=5`: the field is a number at or above the limit. `None` is an invalid limit, which matches nothing and which
    /// `rules lint` reports.
    AtLeast(Option<f64>),
    /// `<5`: the field is a number below the limit.
    Below(Option<f64>),
    /// `~regex`: the regex matches anywhere in the field. Its named groups become captures.
    Regex(Box<RuleRegex>),
}

impl FieldFilter {
    /// Parses a value of the `where` table. Text without an operator is a list of alternatives separated by `|`.
    pub fn parse(text: &str) -> Self {
        if text == "*" {
            Self::Present
        } else if let Some(regex) = text.strip_prefix('~') {
            Self::Regex(Box::new(RuleRegex::new(regex)))
        } else if let Some(limit) = text.strip_prefix(">=") {
            Self::AtLeast(limit.trim().parse().ok())
        } else if let Some(limit) = text.strip_prefix('<') {
            Self::Below(limit.trim().parse().ok())
        } else if let Some(other) = text.strip_prefix('!') {
            Self::Not(other.to_owned())
        } else {
            Self::OneOf(text.split('|').map(str::to_owned).collect())
        }
    }

    /// Merges filters into a shorter list that, taken together, matches the same words. Numeric comparisons are
    /// dropped.
    pub fn union<'a>(filters: impl Iterator<Item = &'a Self>) -> Vec<Self> {
        let (mut words, mut merged) = (Vec::new(), Vec::new());
        for filter in filters {
            match filter {
                Self::OneOf(values) => words.extend_from_slice(values),
                Self::Present => merged.push(Self::Present),
                Self::Not(other) => merged.push(Self::Not(other.clone())),
                Self::Regex(regex) => merged.push(Self::parse(&format!("~{}", regex.source))),
                Self::AtLeast(_) | Self::Below(_) => {}
            }
        }
        words.sort();
        words.dedup();
        merged.push(Self::OneOf(words));
        merged
    }

    /// Returns true if `value` satisfies the filter.
    #[inline]
    pub fn matches(&self, value: &str) -> bool {
        let number = || value.parse::<f64>().ok();
        match self {
            Self::Present => true,
            Self::OneOf(words) => words.iter().any(|word| value.eq_ignore_ascii_case(word)),
            Self::Not(other) => value != other,
            Self::AtLeast(limit) => number().zip(*limit).is_some_and(|(value, limit)| value >= limit),
            Self::Below(limit) => number().zip(*limit).is_some_and(|(value, limit)| value < limit),
            Self::Regex(regex) => regex.is_match(value.as_bytes()),
        }
    }

    /// Returns true if the filter is a regex with named groups.
    pub fn has_captures(&self) -> bool {
        matches!(self, Self::Regex(regex) if regex.has_named_groups())
    }

    /// Returns the name and text of each named group that the filter captures from `value`.
    pub fn captures(&self, value: &str) -> Vec<(String, String)> {
        if let Self::Regex(regex) = self { regex.captures(value.as_bytes()) } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::{FieldFilter, RuleRegex};

    #[test]
    fn patterns_match_bytes_and_invalid_ones_match_nothing() {
        let regex = RuleRegex::new(r"\bcode (?<code>\d+)(?: in (?<file>\S+))?$");
        assert!(regex.is_match(b"\xff code 7 in \xfe") && !regex.is_match(b"errorcode 7"));
        assert_eq!(regex.captures(b"exit code 7"), [("code".to_owned(), "7".to_owned())]);
        assert!(!RuleRegex::new("(").is_match(b"("));
    }

    #[test]
    fn each_filter_syntax_matches_only_its_values() {
        for (filter, accepted, rejected) in [
            ("prim|empty", "PRIM", "NON_PRIM"),
            ("!0", "1", "0"),
            (">=5", "5", "many"),
            ("<5", "-1", "5"),
            ("~^Duplicate entry", "Duplicate entry '7'", "no Duplicate entry"),
            (r"~\d$", "node1", "1node"),
        ] {
            assert!(
                FieldFilter::parse(filter).matches(accepted) && !FieldFilter::parse(filter).matches(rejected),
                "{filter}"
            );
        }
        assert!(
            FieldFilter::parse("*").matches("")
                && !FieldFilter::parse("~(").matches("(")
                && !FieldFilter::parse(">=x").matches("1")
        );
    }
}

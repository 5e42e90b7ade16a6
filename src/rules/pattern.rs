//! What rules ask of text: an expression of a line, and with `where` the fields of a typed event.

use std::sync::OnceLock;

use memchr::memmem::Finder;
use regex::bytes::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};

use super::frequency::Frequencies;
use super::literal;

/// A regex compiled at its first candidate: a log touches few rules.
#[derive(Debug, Deserialize, Serialize)]
pub struct LazyRegex {
    pub source: String,
    #[serde(skip)]
    compiled: OnceLock<Option<Regex>>,
}

impl LazyRegex {
    pub fn new(source: &str) -> Self {
        Self { source: source.to_owned(), compiled: OnceLock::new() }
    }

    /// The compiled expression; `None` when it is over the size limit, which `rules lint` reports.
    pub fn get(&self) -> Option<&Regex> {
        self.compiled.get_or_init(|| compile(&self.source).ok()).as_ref()
    }
}

/// Compiles a rule's regex: bytes, no Unicode tables, limited size.
///
/// # Errors
/// The expression is wrong or too big.
pub fn compile(source: &str) -> Result<Regex, regex::Error> {
    RegexBuilder::new(source).unicode(false).size_limit(1 << 20).build()
}

/// What `where` wants of one field. A field that the event lacks fits nothing.
#[derive(Debug, Deserialize, Serialize)]
pub enum Wanted {
    /// `*`
    Present,
    /// `value`, `a|b`, in any case of letters.
    OneOf(Vec<String>),
    /// `!value`
    Not(String),
    /// `>=5`; without a number it fits nothing, which `rules lint` reports.
    AtLeast(Option<f64>),
    /// `<5`
    Below(Option<f64>),
    /// `~regex`, found anywhere in the field; its named groups are captures.
    Found {
        regex: LazyRegex,
        /// One of these, if there are any, is in each value that fits: so most expressions are never compiled.
        literals: Vec<String>,
        #[serde(skip)]
        finders: OnceLock<Vec<Finder<'static>>>,
    },
}

impl Wanted {
    /// Reads a value of `where`.
    pub fn new(text: &str) -> Self {
        if text == "*" {
            Self::Present
        } else if let Some(regex) = text.strip_prefix('~') {
            let literals = literal::required(regex, &Frequencies::default()).unwrap_or_default().literals;
            Self::Found { regex: LazyRegex::new(regex), literals, finders: OnceLock::new() }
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

    /// Is the value one that is wanted?
    pub fn fits(&self, value: &str) -> bool {
        let number = || value.parse::<f64>().ok();
        match self {
            Self::Present => true,
            Self::OneOf(words) => words.iter().any(|word| value.eq_ignore_ascii_case(word)),
            Self::Not(other) => value != other,
            Self::AtLeast(limit) => number().zip(*limit).is_some_and(|(value, limit)| value >= limit),
            Self::Below(limit) => number().zip(*limit).is_some_and(|(value, limit)| value < limit),
            Self::Found { regex, literals, finders } => {
                let finders =
                    finders.get_or_init(|| literals.iter().map(|one| Finder::new(one).into_owned()).collect());
                (finders.is_empty() || finders.iter().any(|finder| finder.find(value.as_bytes()).is_some()))
                    && regex.get().is_some_and(|regex| regex.is_match(value.as_bytes()))
            }
        }
    }

    /// Its expression, if that has named groups.
    pub fn capturing(&self) -> Option<&Regex> {
        let Self::Found { regex, .. } = self else { return None };
        regex.get().filter(|regex| regex.capture_names().flatten().next().is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::Wanted;

    #[test]
    fn each_form_takes_its_values_only() {
        for (wanted, fits, other) in [
            ("prim|empty", "PRIM", "NON_PRIM"),
            ("!0", "1", "0"),
            (">=5", "5", "many"),
            ("<5", "-1", "5"),
            ("~^Duplicate entry", "Duplicate entry '7'", "no Duplicate entry"),
            (r"~\d$", "node1", "1node"),
        ] {
            assert!(Wanted::new(wanted).fits(fits) && !Wanted::new(wanted).fits(other), "{wanted}");
        }
        assert!(Wanted::new("*").fits("") && !Wanted::new("~(").fits("(") && !Wanted::new(">=x").fits("1"));
    }
}

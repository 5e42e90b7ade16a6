//! What rules ask of text: an expression of a line, and with `where` the fields of a typed event.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

use memchr::memmem::Finder;
use regex::bytes::{Regex, RegexBuilder};
use regex_automata::nfa::thompson::backtrack::BoundedBacktracker;
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::{Input, MatchError};
use regex_syntax::hir::Hir;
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

    /// Has it named groups?
    pub fn has_names(&self) -> bool {
        self.source.contains("(?<") || self.source.contains("(?P<")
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
    RegexBuilder::new(source).unicode(false).size_limit(NFA_BYTES).build()
}

/// The most that a compiled expression may take.
const NFA_BYTES: usize = 1 << 20;

/// The automaton by which an expression is run step by step.
pub fn nfa(hir: &Hir, captures: WhichCaptures) -> Option<thompson::NFA> {
    let config = thompson::Config::new().utf8(false).which_captures(captures).nfa_size_limit(Some(NFA_BYTES));
    thompson::Compiler::new().configure(config).build_from_hir(hir).ok()
}

/// Names and texts of the groups that took part in the match, by the general engine: for a text of any length.
pub fn read_at_once(regex: Option<&Regex>, text: &[u8]) -> Vec<(String, String)> {
    let Some((regex, found)) = regex.and_then(|regex| Some((regex, regex.captures(text)?))) else { return Vec::new() };
    let named = regex.capture_names().flatten();
    named
        .filter_map(|name| Some((name.to_owned(), String::from_utf8_lossy(found.name(name)?.as_bytes()).into_owned())))
        .collect()
}

/// An expression for few and short texts. The general engine prepares for thousands, in ten times the memory.
#[derive(Debug)]
pub struct Stepwise(BoundedBacktracker);

impl Stepwise {
    /// `None` for an expression that is too big.
    pub fn new(hir: &Hir) -> Option<Self> {
        BoundedBacktracker::builder().build_from_nfa(nfa(hir, WhichCaptures::All)?).ok().map(Self)
    }

    /// Names and texts of the groups of the first match from this byte on, if there is one.
    ///
    /// # Errors
    /// The text is too long for steps.
    pub fn read(&self, text: &[u8], from: usize) -> Result<Option<Vec<(String, String)>>, MatchError> {
        let mut found = self.0.create_captures();
        self.0.try_captures(&mut self.0.create_cache(), Input::new(text).range(from..), &mut found)?;
        let named = self.0.get_nfa().group_info().all_names().filter_map(|(_, _, name)| name);
        let value =
            |name| Some(String::from_utf8_lossy(text.get(found.get_group_by_name(name)?.range())?).into_owned());
        Ok(found.is_match().then(|| named.filter_map(|name| Some((name.to_owned(), value(name)?))).collect()))
    }
}

/// Behind so many values the speed of the general engine is worth its memory.
const FEW_USES: usize = 4_000;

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
        #[serde(skip)]
        stepwise: OnceLock<Option<Box<Stepwise>>>,
        #[serde(skip)]
        uses: AtomicUsize,
    },
}

impl Wanted {
    /// Reads a value of `where`.
    pub fn new(text: &str) -> Self {
        if text == "*" {
            Self::Present
        } else if let Some(regex) = text.strip_prefix('~') {
            let literals = literal::required(regex, &Frequencies::default()).unwrap_or_default().literals;
            Self::Found {
                regex: LazyRegex::new(regex),
                literals,
                finders: OnceLock::new(),
                stepwise: OnceLock::new(),
                uses: AtomicUsize::new(0),
            }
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

    /// Few that together want the same words as these many.
    pub fn any_of<'a>(all: impl Iterator<Item = &'a Self>) -> Vec<Self> {
        let (mut words, mut few) = (Vec::new(), Vec::new());
        for one in all {
            match one {
                Self::OneOf(own) => words.extend_from_slice(own),
                Self::Present => few.push(Self::Present),
                Self::Not(other) => few.push(Self::Not(other.clone())),
                Self::Found { regex, .. } => few.push(Self::new(&format!("~{}", regex.source))),
                Self::AtLeast(_) | Self::Below(_) => {}
            }
        }
        words.sort();
        words.dedup();
        few.push(Self::OneOf(words));
        few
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
            Self::Found { regex, literals, finders, uses, .. } => {
                let finders =
                    finders.get_or_init(|| literals.iter().map(|one| Finder::new(one).into_owned()).collect());
                (finders.is_empty() || finders.iter().any(|finder| finder.find(value.as_bytes()).is_some()))
                    && if uses.fetch_add(1, Ordering::Relaxed) < FEW_USES {
                        self.read(value).is_some()
                    } else {
                        regex.get().is_some_and(|regex| regex.is_match(value.as_bytes()))
                    }
            }
        }
    }

    /// Has it an expression with named groups?
    pub fn captures(&self) -> bool {
        matches!(self, Self::Found { regex, .. } if regex.has_names())
    }

    /// What these groups read out of a value, if its expression matches.
    pub fn read(&self, value: &str) -> Option<Vec<(String, String)>> {
        let Self::Found { regex, stepwise, .. } = self else { return None };
        let stepwise = stepwise.get_or_init(|| Stepwise::new(&literal::parse(&regex.source).ok()?).map(Box::new));
        let value = value.as_bytes();
        stepwise
            .as_ref()?
            .read(value, 0)
            .unwrap_or_else(|_| regex.get()?.is_match(value).then(|| read_at_once(regex.get(), value)))
    }
}

#[cfg(test)]
mod tests {
    use super::Wanted;

    #[test]
    fn many_uses_change_no_answer() {
        let wanted = Wanted::new(r"~^node\d$");
        assert!((0..super::FEW_USES).all(|_| wanted.fits("node1") && !wanted.fits("node12")));
    }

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

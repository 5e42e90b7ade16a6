//! Whether an expression matches a line, in little memory.
//!
//! A log that has seen much makes hundreds of expressions run. With the general engine each of them holds some 100 KiB
//! per thread: automata for both directions, tables for captures. Here only "does it match" is asked. Most expressions
//! see a few lines only; these are run step by step, with room that all share. One that sees more gets an automaton,
//! built as far as lines need it, with one bounded cache for all threads. Some lines need more of it than it has room
//! for, again and again: their expression is run step by step for good, from where a match can begin.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::backtrack::{self, BoundedBacktracker};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::prefilter::Prefilter;
use regex_automata::{Input, MatchKind};

use super::shortcuts::{Lead, Needs, trimmed};
use crate::rules::literal;
use crate::rules::pattern::{Stepwise, compile, nfa, read_at_once};

/// Text that the outline of an expression gets through in the time that it takes to compile it.
const SELDOM_BYTES: usize = 32 << 10;

/// Text that is looked at before an automaton is worth its memory: some sixty lines. The more automata there are, the
/// more it takes, so that the last places go to expressions that are really busy.
const FIRST_BYTES: usize = 10 << 10;

/// What is stepped through of a long line that matches.
const MATCH_BYTES: usize = 200;

/// Expressions that get an automaton: the first to see that many lines. Others are seldom asked.
const MOST_AUTOMATA: usize = 64;

/// Steps through longer lines, which no server prints often, cost so much that more automata are worth their memory.
const LONG_LINE: usize = 2 << 10;

/// Memory for the built part of an automaton; it starts anew when that is full.
const CACHE_BYTES: usize = 48 << 10;

/// An automaton that has started anew so often, and saw fewer bytes than this for each state it built since, costs more
/// than steps do.
const MOST_RESTARTS: usize = 3;
const BYTES_PER_STATE: usize = 10;

/// Memory for steps through a long line.
const STEPS_BYTES: usize = 1 << 20;

/// An expression, compiled when the first line comes that may match it.
#[derive(Debug, Default)]
pub struct Expression {
    /// Bytes of the lines that it was asked about, until they are [`SELDOM_BYTES`].
    asked: AtomicUsize,
    needs: OnceLock<Needs>,
    compiled: OnceLock<Option<Box<Compiled>>>,
}

/// Room for expressions that are run step by step, used by all of them.
#[derive(Debug, Default)]
pub struct SharedRoom {
    /// Two, so that one thread rarely waits for another.
    stepwise: [Mutex<Option<backtrack::Cache>>; 2],
    automata: AtomicUsize,
}

impl SharedRoom {
    /// Is there room for one more automaton?
    fn admits(&self, line: &[u8]) -> bool {
        let most = if line.len() > LONG_LINE { 2 * MOST_AUTOMATA } else { MOST_AUTOMATA };
        let more = |count| (count < most).then_some(count + 1);
        self.automata.fetch_update(Ordering::Relaxed, Ordering::Relaxed, more).is_ok()
    }

    /// Does it match? `None` where the text is too long for steps.
    fn step_through(&self, stepwise: &BoundedBacktracker, input: Input<'_>) -> Option<bool> {
        if input.get_span().len() > stepwise.max_haystack_len() {
            return None;
        }
        let [first, second] = &self.stepwise;
        let mut room = first.try_lock().unwrap_or_else(|_| second.lock().unwrap_or_else(PoisonError::into_inner));
        let room = room.get_or_insert_with(|| stepwise.create_cache());
        stepwise.try_is_match(room, input).ok()
    }
}

impl Expression {
    /// Counts a line. Are they still too few to pay for the compilation?
    pub fn is_seldom_asked(&self, line: &[u8]) -> bool {
        self.asked.load(Ordering::Relaxed) < SELDOM_BYTES
            && self.asked.fetch_add(line.len(), Ordering::Relaxed) + line.len() < SELDOM_BYTES
    }

    /// Does the expression with this source match the line? One that can't be compiled matches nothing; `rules lint`
    /// reports it. The scanner found one of the literals in each line that it asks about.
    pub fn matches(&self, source: &str, found: &[String], line: &[u8], room: &SharedRoom) -> bool {
        let compile = || Compiled::new(source).map(Box::new);
        let matches = |compiled: &Compiled| compiled.matches(source, line, room);
        self.needs.get_or_init(|| Needs::new(source, found)).are_met(line)
            && self.compiled.get_or_init(compile).as_deref().is_some_and(matches)
    }
}

#[derive(Debug)]
struct Compiled {
    stepwise: BoundedBacktracker,
    lead: Lead,
    /// Bytes of the lines that were stepped through.
    stepped: AtomicUsize,
    busy: OnceLock<Busy>,
}

impl Compiled {
    fn new(source: &str) -> Option<Self> {
        let hir = trimmed(literal::parse(source).ok()?);
        let stepwise = BoundedBacktracker::builder().build_from_nfa(nfa(&hir, WhichCaptures::None)?).ok()?;
        Some(Self { stepwise, lead: Lead::new(&hir), stepped: AtomicUsize::new(0), busy: OnceLock::new() })
    }

    fn matches(&self, source: &str, line: &[u8], room: &SharedRoom) -> bool {
        let rivals = if line.len() > LONG_LINE { 0 } else { room.automata.load(Ordering::Relaxed) };
        let is_new = self.busy.get().is_none() && self.stepped.load(Ordering::Relaxed) < FIRST_BYTES * (1 + rivals / 4);
        if is_new
            && let Some(found) = room.step_through(&self.stepwise, Input::new(line).range(self.lead.start(line)..))
        {
            self.stepped.fetch_add(if found { line.len().min(MATCH_BYTES) } else { line.len() }, Ordering::Relaxed);
            return found;
        }
        self.busy
            .get_or_init(|| Busy::new(source, self.stepwise.get_nfa(), &self.lead, line, room))
            .matches(line, &self.lead, room)
    }
}

/// What an expression gets that sees much.
#[derive(Debug)]
struct Busy {
    /// None for those that came too late, or can't have one.
    automaton: Option<Automaton>,
    /// Finds where a match can begin.
    begin: Option<Prefilter>,
    stepwise: Option<BoundedBacktracker>,
}

impl Busy {
    fn new(source: &str, nfa: &thompson::NFA, lead: &Lead, line: &[u8], room: &SharedRoom) -> Self {
        // In a short line the lead alone does nearly as well, in no memory.
        let hir = (line.len() > LONG_LINE).then(|| literal::parse(source).ok().map(trimmed)).flatten();
        let begin = hir.and_then(|hir| Prefilter::from_hir_prefix(MatchKind::LeftmostFirst, &hir));
        let begin =
            begin.filter(Prefilter::is_fast).or_else(|| Prefilter::new(MatchKind::LeftmostFirst, &[lead.prefix()?]));
        let config = BoundedBacktracker::config().prefilter(begin.clone()).visited_capacity(STEPS_BYTES);
        Self {
            automaton: if room.admits(line) {
                Automaton::new(begin.clone(), nfa.clone(), Some(MOST_RESTARTS))
            } else {
                None
            },
            stepwise: BoundedBacktracker::builder().configure(config).build_from_nfa(nfa.clone()).ok(),
            begin,
        }
    }

    fn matches(&self, line: &[u8], lead: &Lead, room: &SharedRoom) -> bool {
        let from = if self.begin.is_some() { 0 } else { lead.start(line) };
        if let Some(found) = self.automaton.as_ref().and_then(|automaton| automaton.matches(line, from)) {
            return found;
        }
        let Some(stepwise) = &self.stepwise else { return false };
        let whole = Input::new(line);
        let begin = self.begin.as_ref().map_or(Some(from), |begin| Some(begin.find(line, whole.get_span())?.start));
        let Some(begin) = begin else { return false };
        room.step_through(stepwise, whole.range(begin..)).unwrap_or_else(|| {
            // Too long for steps.
            let once = Automaton::new(self.begin.clone(), stepwise.get_nfa().clone(), None);
            once.and_then(|once| once.matches(line, from)) == Some(true)
        })
    }
}

/// What an expression reads out of the few lines that are kept of a log.
#[derive(Debug)]
pub struct Reader {
    stepwise: Stepwise,
    lead: Lead,
    source: String,
}

impl Reader {
    /// `None` for an expression that can't be compiled.
    pub fn new(source: &str) -> Option<Self> {
        let hir = literal::parse(source).ok()?;
        Some(Self { stepwise: Stepwise::new(&hir)?, lead: Lead::new(&hir), source: source.to_owned() })
    }

    /// Names and texts of the groups that took part in the match.
    pub fn read(&self, text: &[u8]) -> Vec<(String, String)> {
        match self.stepwise.read(text, self.lead.start(text)) {
            Ok(found) => found.unwrap_or_default(),
            Err(_) => read_at_once(compile(&self.source).ok().as_ref(), text),
        }
    }
}

#[derive(Debug)]
struct Automaton {
    dfa: DFA,
    /// None once it has given up.
    cache: Mutex<Option<Cache>>,
}

impl Automaton {
    /// Gives up after so many restarts, if any.
    fn new(begin: Option<Prefilter>, nfa: thompson::NFA, restarts: Option<usize>) -> Option<Self> {
        let config = DFA::config()
            .prefilter(begin)
            .cache_capacity(CACHE_BYTES)
            .skip_cache_capacity_check(true)
            .minimum_cache_clear_count(restarts)
            .minimum_bytes_per_state(Some(BYTES_PER_STATE));
        let dfa = DFA::builder().configure(config).build_from_nfa(nfa).ok()?;
        let cache = Mutex::new(Some(dfa.create_cache()));
        Some(Self { dfa, cache })
    }

    /// Does it match? `None` from an automaton that has given up.
    fn matches(&self, line: &[u8], from: usize) -> Option<bool> {
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        let found = self.dfa.try_search_fwd(cache.as_mut()?, &Input::new(line).range(from..).earliest(true));
        if found.is_err() {
            *cache = None;
        }
        found.ok().map(|found| found.is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ways_agree_with_the_general_engine() {
        let lines = ["", "a", "error 12: disk", "error : disk", "x error 7: disk full", "\u{e9}rror 7: disk", "disk"];
        let regexes =
            [r"error \d+: disk$", r"^error", r"(?<what>error|warning) \d*", r"\berror\b", r"a{0}", r"error.{0,90}full"];
        for regex in regexes {
            let whole = crate::rules::pattern::compile(regex).expect("the expressions are right");
            let (expression, room) = (Expression::default(), SharedRoom::default());
            for line in lines.iter().cycle().take(lines.len() * FIRST_BYTES / 40) {
                assert_eq!(
                    expression.matches(regex, &[], line.as_bytes(), &room),
                    whole.is_match(line.as_bytes()),
                    "{regex} {line}"
                );
            }
        }
    }

    #[test]
    fn captures_are_those_of_the_general_engine() {
        let regexes =
            [r"(?<what>error|warning) (?<number>\d+)?", r"(?<first>a|ab)(?<second>c|bcd)?", r"no (?<name>x*)"];
        let lines = ["an error 12 and error 13", "warning ", "abcd", "ac", "no", "no \u{e9}", &"error 1".repeat(9_000)];
        for regex in regexes {
            let (reader, whole) = (Reader::new(regex).expect("right"), compile(regex).expect("right"));
            for line in lines {
                assert_eq!(reader.read(line.as_bytes()), read_at_once(Some(&whole), line.as_bytes()), "{regex}");
            }
        }
    }

    proptest::proptest! {
        #[test]
        fn no_shortcut_changes_an_answer(
            regex in r"(\^|\\b)?((a|bb|c |\.|\(\?:ab\|c\+\))(\+|\*|\?|\{2,3\})?){0,3}\(\?<x>(ab|\[bc\]\+|a\*b\|c)\)(\?|c\*|\$|\|bb)?",
            lines in proptest::collection::vec("[abc ]{0,12}", 20),
        ) {
            let (expression, room) = (Expression::default(), SharedRoom::default());
            let (reader, whole) = (Reader::new(&regex).expect("right"), compile(&regex).expect("right"));
            for line in lines.iter().map(String::as_bytes) {
                assert_eq!(expression.matches(&regex, &[], line, &room), whole.is_match(line));
                assert_eq!(reader.read(line), read_at_once(Some(&whole), line));
            }
        }
    }

    #[test]
    fn a_cache_that_overflows_changes_nothing() {
        let (expression, room) = (Expression::default(), SharedRoom::default());
        let matches =
            |line: String| expression.matches(r"from .{0,900}to [a-f0-9]{30,60};", &[], line.as_bytes(), &room);
        for length in 0..900 {
            let line = |tail: &str| format!("from {}to {}{tail}", "x".repeat(length), "ab0".repeat(11));
            assert!(matches(line(";")));
            assert!(!matches(line(",")));
        }
    }
}

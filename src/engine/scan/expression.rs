//! Whether an expression matches a line, in little memory.
//!
//! A log that has seen much makes hundreds of expressions run. With the general engine each of them holds some 100 KiB
//! per thread: automata for both directions, tables for captures. Here only "does it match" is asked. Most expressions
//! see a few lines only; these are run step by step, with room that all share. One that sees more gets an automaton,
//! built as far as lines need it, with one bounded cache for all threads. Some lines need more of it than it has room
//! for, again and again: their expression is run step by step for good, from where a match can begin.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use memchr::memmem::Finder;
use regex::bytes::Regex;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::backtrack::{self, BoundedBacktracker};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::prefilter::Prefilter;
use regex_automata::util::primitives::PatternID;
use regex_automata::{Input, MatchKind};
use regex_syntax::hir::{Hir, HirKind, Literal};

use crate::rules::literal;
use crate::rules::pattern::compile;

/// Text that is looked at before an automaton is worth its memory: some sixty lines.
const FIRST_BYTES: usize = 10 << 10;

/// Expressions that get an automaton: the first to see that many lines. Others are seldom asked.
const MOST_AUTOMATA: usize = 32;

/// Memory for the built part of an automaton; it starts anew when that is full.
const CACHE_BYTES: usize = 48 << 10;

/// An automaton that has started anew so often, and saw fewer bytes than this for each state it built since, costs more
/// than steps do.
const MOST_RESTARTS: usize = 3;
const BYTES_PER_STATE: usize = 10;

/// Memory for steps through a long line.
const STEPS_BYTES: usize = 1 << 20;

/// The same limit as for the expression that takes captures.
const NFA_BYTES: usize = 1 << 20;

/// An expression, compiled when the first line comes that may match it.
#[derive(Debug, Default)]
pub struct Expression {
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
    fn admits(&self) -> bool {
        let more = |count| (count < MOST_AUTOMATA).then_some(count + 1);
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
    /// Bytes of the lines that were stepped through.
    stepped: AtomicUsize,
    busy: OnceLock<Busy>,
}

impl Compiled {
    fn new(source: &str) -> Option<Self> {
        let stepwise = BoundedBacktracker::builder().build_from_nfa(nfa(source, WhichCaptures::None)?).ok()?;
        Some(Self { stepwise, stepped: AtomicUsize::new(0), busy: OnceLock::new() })
    }

    fn matches(&self, source: &str, line: &[u8], room: &SharedRoom) -> bool {
        let is_new = self.stepped.load(Ordering::Relaxed) < FIRST_BYTES;
        if is_new && let Some(found) = room.step_through(&self.stepwise, Input::new(line)) {
            self.stepped.fetch_add(line.len(), Ordering::Relaxed);
            return found;
        }
        self.busy.get_or_init(|| Busy::new(source, self.stepwise.get_nfa(), room)).matches(line, room)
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
    fn new(source: &str, nfa: &thompson::NFA, room: &SharedRoom) -> Self {
        let hir = literal::parse(source).ok();
        let begin = hir.and_then(|hir| Prefilter::from_hir_prefix(MatchKind::LeftmostFirst, &hir));
        let begin = begin.filter(Prefilter::is_fast);
        let config = BoundedBacktracker::config().prefilter(begin.clone()).visited_capacity(STEPS_BYTES);
        Self {
            automaton: if room.admits() {
                Automaton::new(begin.clone(), nfa.clone(), Some(MOST_RESTARTS))
            } else {
                None
            },
            stepwise: BoundedBacktracker::builder().configure(config).build_from_nfa(nfa.clone()).ok(),
            begin,
        }
    }

    fn matches(&self, line: &[u8], room: &SharedRoom) -> bool {
        if let Some(found) = self.automaton.as_ref().and_then(|automaton| automaton.matches(line)) {
            return found;
        }
        let Some(stepwise) = &self.stepwise else { return false };
        let whole = Input::new(line);
        let begin = self.begin.as_ref().map_or(Some(0), |begin| Some(begin.find(line, whole.get_span())?.start));
        let Some(begin) = begin else { return false };
        room.step_through(stepwise, whole.range(begin..)).unwrap_or_else(|| {
            // Too long for steps.
            let once = Automaton::new(self.begin.clone(), stepwise.get_nfa().clone(), None);
            once.and_then(|once| once.matches(line)) == Some(true)
        })
    }
}

/// What an expression reads out of the few lines that are kept of a log.
///
/// The general engine prepares for thousands of lines, which costs more than to read these few step by step.
#[derive(Debug)]
pub struct Reader {
    stepwise: BoundedBacktracker,
    cache: backtrack::Cache,
    source: String,
}

impl Reader {
    /// `None` for an expression that can't be compiled.
    pub fn new(source: &str) -> Option<Self> {
        let stepwise = BoundedBacktracker::builder().build_from_nfa(nfa(source, WhichCaptures::All)?).ok()?;
        Some(Self { cache: stepwise.create_cache(), stepwise, source: source.to_owned() })
    }

    /// Names and texts of the groups that took part in the match.
    pub fn read(&mut self, text: &[u8]) -> Vec<(String, String)> {
        let mut found = self.stepwise.create_captures();
        if self.stepwise.try_captures(&mut self.cache, text, &mut found).is_err() {
            // Too long to be stepped through.
            return read_at_once(compile(&self.source).ok().as_ref(), text);
        }
        let nfa = self.stepwise.get_nfa();
        let named = nfa.group_info().pattern_names(PatternID::ZERO).flatten();
        let value = |name| found.get_group_by_name(name).and_then(|span| text.get(span.range()));
        named.filter_map(|name| Some((name.to_owned(), String::from_utf8_lossy(value(name)?).into_owned()))).collect()
    }
}

/// The same with the general engine, for a line that can be of any length.
pub fn read_at_once(regex: Option<&Regex>, text: &[u8]) -> Vec<(String, String)> {
    let Some((regex, found)) = regex.and_then(|regex| Some((regex, regex.captures(text)?))) else { return Vec::new() };
    let named = regex.capture_names().flatten();
    named
        .filter_map(|name| Some((name.to_owned(), String::from_utf8_lossy(found.name(name)?.as_bytes()).into_owned())))
        .collect()
}

fn nfa(source: &str, captures: WhichCaptures) -> Option<thompson::NFA> {
    let hir = literal::parse(source).ok()?;
    let config = thompson::Config::new().utf8(false).which_captures(captures).nfa_size_limit(Some(NFA_BYTES));
    thompson::Compiler::new().configure(config).build_from_hir(&hir).ok()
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
    fn matches(&self, line: &[u8]) -> Option<bool> {
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        let found = self.dfa.try_search_fwd(cache.as_mut()?, &Input::new(line).earliest(true));
        if found.is_err() {
            *cache = None;
        }
        found.ok().map(|found| found.is_some())
    }
}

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
struct Needs(Vec<Vec<Finder<'static>>>);

impl Needs {
    /// The needs of an expression; none for one that can't be read, which matches nothing anyway.
    fn new(regex: &str, found: &[String]) -> Self {
        let mut groups = literal::parse(regex).map(|hir| groups(&hir)).unwrap_or_default();
        let has = |literal: &String, text: &Vec<u8>| memchr::memmem::find(literal.as_bytes(), text).is_some();
        let is_met = |group: &[Vec<u8>]| found.iter().all(|literal| group.iter().any(|text| has(literal, text)));
        groups.retain(|group| found.is_empty() || !is_met(group));
        groups.sort_by_key(|group| std::cmp::Reverse(shortest(group)));
        groups.truncate(MOST_NEEDS);
        Self(groups.iter().map(|group| group.iter().map(|text| Finder::new(text).into_owned()).collect()).collect())
    }

    /// Could the expression match this line?
    fn are_met(&self, line: &[u8]) -> bool {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn met(regex: &str, line: &str) -> bool {
        Needs::new(regex, &[]).are_met(line.as_bytes())
    }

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
            let (mut reader, whole) = (Reader::new(regex).expect("right"), compile(regex).expect("right"));
            for line in lines {
                assert_eq!(reader.read(line.as_bytes()), read_at_once(Some(&whole), line.as_bytes()), "{regex}");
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

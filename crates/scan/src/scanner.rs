//! Builds a [`Scanner`] from a rule table. It searches for rule signatures, event triggers and error level markers in
//! one pass.

use std::collections::HashSet;

use galera_rca_log::parse::errno::Errno;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::tls::TLS_MARKERS;
use galera_rca_log::parse::trigger::TRIGGERS;
use galera_rca_log::parse::{exit, syscall};
use galera_rca_rules::grams::{LiteralError, LiteralHit};
use galera_rca_rules::literal::MIN_LITERAL_BYTES;
use galera_rca_rules::schema::Role;
use galera_rca_rules::table::{COUNT_ONLY_FLAG, RuleTable, SignatureMatcher};
use galera_rca_rules::tag::Tag;

use super::line::{LazyLine, event_matches, level_matches, line_around};
use super::literals::LiteralSearcher;

/// Level markers of the server and `garbd` that flag a line as an error or warning. `[Warning]` is so common that it is
/// searched separately.
const LEVEL_MARKERS: [&str; 5] = ["[ERROR]", "[FATAL]", " WARN: ", "ERROR: ", "FATAL: "];

/// Number of the first built-in literal. Rule literals that need confirmation have lower numbers.
const FIRST_BUILTIN_NUMBER: u32 = COUNT_ONLY_FLAG / 2;

/// What the occurrence of a literal in a line indicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LiteralTarget {
    /// The signature with this index in `RuleTable::signatures` may match.
    Signature(u32),
    /// The signature with this index matches. It is only counted, and the literal alone is sufficient.
    CountOnly(u32),
    /// The event parser with this index in `TRIGGERS` may apply.
    Trigger(u32),
    /// The TLS failure pattern with this index in `TLS_MARKERS` may apply.
    Tls(u32),
    /// The exit code pattern with this index in `exit::EXIT_MARKERS` may apply.
    Exit(u32),
    /// The line may contain an errno.
    Errno,
    /// The line may be an error or a warning.
    Level,
}

/// A rule table together with the literal search that finds its candidate lines.
#[derive(Debug)]
pub struct Scanner {
    pub table: RuleTable,
    pub(super) literals: LiteralSearcher,
    /// The target of each built-in literal, starting at [`FIRST_BUILTIN_NUMBER`].
    builtin_targets: Vec<LiteralTarget>,
}

impl Scanner {
    /// Combines the literals of the rule table, the event triggers and the level markers into one search.
    ///
    /// # Errors
    /// Fails if a literal is too short to be indexed.
    pub fn new(mut table: RuleTable) -> Result<Self, LiteralError> {
        let (texts, builtin_targets): (Vec<_>, _) = builtin_literals(&table).into_iter().unzip();
        let rule_index = match table.literals.take() {
            Some(precomputed) => precomputed,
            None => table.index_literals(table.gram_counts)?,
        };
        let literals = LiteralSearcher::new(
            rule_index,
            texts.into_iter().zip(FIRST_BUILTIN_NUMBER..).collect(),
            table.gram_counts,
        )?;
        Ok(Self { table, literals, builtin_targets })
    }

    /// Returns the rule table and frees the search indexes.
    pub fn into_table(self) -> RuleTable {
        self.table
    }

    /// Returns what the literal of `hit` indicates.
    #[inline(always)]
    pub(super) fn target(&self, hit: LiteralHit) -> LiteralTarget {
        match hit.id {
            COUNT_ONLY_FLAG.. => LiteralTarget::CountOnly(hit.id - COUNT_ONLY_FLAG),
            FIRST_BUILTIN_NUMBER.. => self.builtin_targets[(hit.id - FIRST_BUILTIN_NUMBER) as usize],
            number => LiteralTarget::Signature(number),
        }
    }

    /// Returns whether the signature with this index matches `line`, which must contain one of its literals.
    pub(crate) fn signature_matches(&self, index: usize, line: &mut LazyLine<'_>) -> bool {
        let signature = &self.table.signatures[index];
        let has_errno =
            |line: &mut LazyLine<'_>| signature.errno.as_ref().is_none_or(|symbols| line.find_errno(symbols).is_some());
        let matched = match &signature.matcher {
            SignatureMatcher::Regex(regex) if !signature.exact => {
                regex.is_match(line.searchable_text()) && has_errno(line)
            }
            SignatureMatcher::Regex(_) | SignatureMatcher::Text => has_errno(line),
        };
        // Parse the line's prefix only if the signature restricts the level.
        matched && (signature.levels.is_empty() || level_matches(&signature.levels, line.level()))
    }

    /// Returns whether any event signature matches this event of `line`.
    pub(super) fn has_matching_rule(&self, event: &Event, line: &mut LazyLine<'_>) -> bool {
        self.table.event_signatures(event.kind()).any(|signature| event_matches(signature, event, line.level()))
    }

    /// Returns whether the signature reports only that a startup or TLS handshake failed, without the reason.
    pub(super) fn is_generic_failure(&self, signature: u32) -> bool {
        let rule =
            self.table.signatures.get(signature as usize).and_then(|signature| self.table.rule(signature.match_id));
        rule.is_some_and(|compiled| compiled.rule.role == Role::Symptom && compiled.rule.has_tag(Tag::ReasonNearby))
    }

    /// Returns, for each signature, the number of lines that contain one of its literals and the number that it
    /// matches. Checks use this to measure how selective the literals are.
    pub fn prefilter_stats(&self, text: &[u8]) -> Vec<(u64, u64)> {
        let mut counts = vec![(0, 0); self.table.signatures.len()];
        let mut hits = Vec::new();
        self.literals.find_all(text, &mut hits);
        let mut counted = HashSet::new();
        for hit in hits {
            let range = line_around(text, hit.offset as usize);
            if let LiteralTarget::Signature(index) | LiteralTarget::CountOnly(index) = self.target(hit)
                && counted.insert((range.start, index))
            {
                let index = index as usize;
                counts[index].0 += 1;
                counts[index].1 += u64::from(self.signature_matches(index, &mut LazyLine::new(&text[range.clone()])));
            }
        }
        counts
    }
}

/// Returns the literals that do not come from rules, each with what it indicates.
fn builtin_literals(table: &RuleTable) -> Vec<(&'static str, LiteralTarget)> {
    let mut literals = Vec::new();
    for (trigger, index) in TRIGGERS.iter().zip(0..) {
        if trigger.on_demand_kind.is_none_or(|kind| table.events_by_kind.contains_key(kind)) {
            literals.push((trigger.literal, LiteralTarget::Trigger(index)));
        }
    }
    for ((marker, ..), index) in TLS_MARKERS.iter().zip(0..) {
        literals.push((*marker, LiteralTarget::Tls(index)));
    }
    for ((marker, _), index) in exit::EXIT_MARKERS.iter().zip(0..) {
        literals.push((*marker, LiteralTarget::Exit(index)));
    }
    literals.extend(errno_markers(table).map(|marker| (marker, LiteralTarget::Errno)));
    literals.extend(LEVEL_MARKERS.map(|marker| (marker, LiteralTarget::Level)));
    literals
}

/// Returns the literals that indicate a failed system call in a line that is not an error. Of the errno messages, only
/// the English ones that rules use are included.
fn errno_markers(table: &RuleTable) -> impl Iterator<Item = &'static str> {
    let used_errnos =
        Errno::all().filter(|errno| table.errnos.iter().any(|condition| condition.matches(errno.as_str())));
    let prefixes = syscall::TOOL_PREFIXES.into_iter().chain(syscall::SHELL_MARKERS);
    let markers = syscall::ERRNO_LABELS.into_iter().chain(prefixes).chain(used_errnos.map(Errno::text));
    markers.filter(|marker| marker.len() >= MIN_LITERAL_BYTES).chain([": cannot ", ": can't "])
}

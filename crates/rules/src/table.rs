//! Compiles loaded rules into the [`RuleTable`] that the scanner and the diagnosis engine use.
//!
//! Hits are counted per [`MatchId`], which identifies either a rule or an event that a rule's condition refers to. A
//! [`Signature`] is one text or regex match of a rule, and an [`EventSignature`] is one event match. Rule ids and tags
//! in conditions are resolved to groups of match ids.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::duration;
use super::error::{RuleError, RuleFileError};
use super::frequency::SLOT_COUNT;
use super::grams::{GramIndex, LiteralError};
use super::literal::Prefilter;
use super::packed::{LazyList, PackedSlices, saturating_u32};
use super::pattern::{FieldFilter, RuleRegex};
use super::read::LoadedRule;
use super::schema::{Condition, Explains, Match, NodeRelation, Role, Rule, Threshold, TimeRelation};

/// Identifies what a hit is counted for. The first ids are the indexes in [`RuleTable::rules`], and the rest belong to
/// events that conditions refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize)]
#[serde(transparent)]
pub struct MatchId(u32);

impl MatchId {
    /// Returns the id with this zero-based index.
    #[inline]
    pub fn new(index: usize) -> Self {
        Self(saturating_u32(index))
    }

    /// Returns the zero-based index, for tables that have one entry per id.
    #[inline]
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// The index of a group: the match ids that a rule id, a tag or an event condition resolves to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(transparent)]
pub struct MatchGroupId(usize);

/// A flag added to a signature's index in the literal index. It marks signatures whose hits are only counted, and for
/// which finding the literal is already a full match.
pub const COUNT_ONLY_FLAG: u32 = 1 << 31;

/// All rules in compiled form. Built-in rules are decoded on first access, so avoid iterating over all of them except
/// to list rules.
#[derive(Debug, Deserialize, Serialize)]
#[serde(bound(deserialize = "'de: 'static"))]
pub struct RuleTable {
    pub rules: LazyList<CompiledRule>,
    /// The id of each rule, for lookups that do not decode the rules.
    ids: PackedSlices,
    /// The members of each group, indexed by [`MatchGroupId`].
    groups: LazyList<Vec<MatchId>>,
    /// All rules in dependency order: each comes after the rules that its conditions refer to.
    pub evaluation_order: Vec<MatchId>,
    /// The text and regex signatures of all rules.
    pub signatures: LazyList<Signature>,
    /// The event signatures of all rules and conditions.
    pub events: LazyList<EventSignature>,
    /// The indexes in `events` for each event kind.
    pub events_by_kind: BTreeMap<String, Vec<usize>>,
    /// The total number of match ids.
    pub match_id_count: usize,
    /// The match ids of which a rule requires, or rules out, more than one hit.
    pub counted_by_conditions: Vec<MatchId>,
    /// The errno filters that any rule applies to `call-failed` events.
    pub errnos: Vec<FieldFilter>,
    /// The result of [`Self::index_literals`], if it was computed at build time.
    pub literals: Option<GramIndex>,
    /// How often each four-byte sequence occurs in healthy logs, by hash slot. The prefilter indexes each literal by its
    /// rarest sequence, so the counts affect only the speed. They are all zero unless the table's creator sets them.
    #[serde(skip, default = "no_gram_counts")]
    pub gram_counts: &'static [u8],
    /// The patterns and sentences of the user's own rules, whose words redaction keeps.
    #[serde(skip)]
    pub custom_wording: String,
}

fn no_gram_counts() -> &'static [u8] {
    static ZEROS: [u8; SLOT_COUNT] = [0; SLOT_COUNT];
    &ZEROS
}

/// A rule with its references resolved to groups and its durations parsed.
#[derive(Debug, Deserialize, Serialize)]
pub struct CompiledRule {
    pub rule: Rule,
    pub file: String,
    pub require: Vec<CompiledCondition>,
    pub evidence: Vec<CompiledCondition>,
    pub explains: Vec<CompiledExplains>,
    /// The minimum number of hits, and the window in seconds in which they must occur.
    pub threshold: Option<(u32, i64)>,
    /// The minimum number of seconds for which the hits must continue.
    pub lasting: Option<i64>,
    /// The prefilter literals of each match, kept so that the rule can be compiled again with a user's rules.
    prefilters: Vec<Prefilter>,
    /// The range of this rule's signatures in [`RuleTable::signatures`].
    signatures: Range<usize>,
}

/// A rule's `Condition` with its reference resolved to a group and `within` converted to seconds.
#[derive(Debug, Deserialize, Serialize)]
pub struct CompiledCondition {
    pub group: MatchGroupId,
    pub node: NodeRelation,
    pub when: TimeRelation,
    pub within: Option<i64>,
    pub across_outages: bool,
    pub count: u32,
    pub nodes: u32,
    pub absent: bool,
    pub on_some_peer: bool,
    pub same: Option<String>,
    pub names: bool,
    pub weight: f64,
}

/// An `explains` entry: the group of rules whose findings fold under this rule, with `within` in seconds.
#[derive(Debug, Deserialize, Serialize)]
pub struct CompiledExplains {
    pub group: MatchGroupId,
    pub node: NodeRelation,
    pub within: Option<i64>,
}

/// A text or regex that the scanner searches for.
#[derive(Debug, Deserialize, Serialize)]
pub struct Signature {
    /// The rule that a hit is counted for.
    pub match_id: MatchId,
    /// At least one of these occurs in every matching line.
    pub literals: Vec<String>,
    /// True if every line that contains one of the literals matches.
    pub exact: bool,
    pub matcher: SignatureMatcher,
    /// The line must also report one of these errnos, as in `EACCES|EPERM`.
    pub errno: Option<Box<str>>,
    /// The log levels that the line may have. An empty list allows any level.
    pub levels: Vec<String>,
    /// True if hits are only counted: the rule is benign or context, proves no exit cause, and no condition refers to
    /// it.
    pub is_count_only: bool,
}

/// How the scanner confirms that a line containing a literal matches.
#[derive(Debug, Deserialize, Serialize)]
pub enum SignatureMatcher {
    /// No further test is needed, because the literals are the complete texts.
    Text,
    /// The regex must match the line.
    Regex(Box<RuleRegex>),
}

/// An event kind with filters on its fields, from a rule's match or condition.
#[derive(Debug, Deserialize, Serialize)]
pub struct EventSignature {
    pub match_id: MatchId,
    pub kind: String,
    pub fields: Vec<(String, FieldFilter)>,
    pub levels: Vec<String>,
}

impl EventSignature {
    /// Returns whether the filter on `field` accepts `value`, or `None` if there is no filter on that field.
    pub fn accepts(&self, field: &str, value: &str) -> Option<bool> {
        self.fields.iter().find(|(name, _)| name == field).map(|(_, filter)| filter.matches(value))
    }
}

impl RuleTable {
    /// Compiles rules into a table. References to unknown rules match nothing here, and `rules lint` reports them.
    ///
    /// # Errors
    /// A duration is invalid, or a condition names neither a rule nor an event.
    pub fn new(loaded: Vec<LoadedRule>) -> Result<Self, RuleError> {
        let (names, groups) = GroupsByName::new(&loaded);
        let mut condition_events =
            ConditionEvents { next_id: loaded.len(), ids: HashMap::new(), events: Vec::new(), groups };
        let mut rules = Vec::with_capacity(loaded.len());
        for rule in loaded {
            let path = PathBuf::from(&rule.file);
            match compile_rule(rule, &names, &mut condition_events) {
                Ok(compiled) => rules.push(compiled),
                Err(problem) => return Err(RuleError::Invalid { path, problem }),
            }
        }
        let mut table = Self {
            ids: rules.iter().map(|compiled| &compiled.rule.id).collect(),
            rules: rules.into(),
            groups: condition_events.groups.into(),
            evaluation_order: Vec::new(),
            signatures: LazyList::default(),
            events: condition_events.events.into(),
            events_by_kind: BTreeMap::new(),
            match_id_count: condition_events.next_id,
            counted_by_conditions: Vec::new(),
            errnos: Vec::new(),
            literals: None,
            gram_counts: no_gram_counts(),
            custom_wording: String::new(),
        };
        table.evaluation_order = table.dependency_order();
        let counting = table.rules.iter().flat_map(|rule| &rule.require).filter(|condition| condition.count > 1);
        table.counted_by_conditions = counting.flat_map(|condition| table.group(condition.group)).copied().collect();
        let referenced = table.referenced_by_conditions();
        for match_id in (0..table.rules.len()).map(MatchId::new) {
            let Rule { role, ends, .. } = table.rules[match_id.index()].rule;
            let is_count_only =
                matches!(role, Role::Benign | Role::Context) && ends.is_none() && !referenced.contains(&match_id);
            table.add_signatures(match_id, is_count_only);
        }
        for (index, event) in table.events.iter().enumerate() {
            table.events_by_kind.entry(event.kind.clone()).or_default().push(index);
        }
        let fields = table.event_signatures("call-failed").flat_map(|signature| &signature.fields);
        table.errnos = FieldFilter::union(fields.filter(|(name, _)| name == "errno").map(|(_, filter)| filter));
        Ok(table)
    }

    /// Returns the rules that the table was compiled from, in table order.
    pub fn into_rules(self) -> Vec<LoadedRule> {
        let rules = self.rules.into_values();
        rules.map(|CompiledRule { rule, file, prefilters, .. }| LoadedRule { rule, file, prefilters }).collect()
    }

    /// Builds the search index over the literals of all signatures. A literal's id is the index of its signature, plus
    /// [`COUNT_ONLY_FLAG`] where that applies.
    ///
    /// # Errors
    /// A literal is too short to be indexed.
    pub fn index_literals(&self, slot_counts: &[u8]) -> Result<GramIndex, LiteralError> {
        let mut pairs = Vec::new();
        for (signature, index) in self.signatures.iter().zip(0..) {
            let is_counted_directly =
                signature.is_count_only && signature.exact && signature.levels.is_empty() && signature.errno.is_none();
            let literal_id = if is_counted_directly { index + COUNT_ONLY_FLAG } else { index };
            // A literal that contains a newline can never match within a line, but the search would find it across
            // lines.
            for literal in signature.literals.iter().filter(|literal| !literal.contains('\n')) {
                pairs.push((literal.as_str(), literal_id));
            }
        }
        GramIndex::new(pairs, slot_counts)
    }

    /// Converts the matches of one rule into text, regex and event signatures.
    fn add_signatures(&mut self, match_id: MatchId, is_count_only: bool) {
        let Some(rule) = self.rules.get_mut(match_id.index()) else { return };
        let first = self.signatures.len();
        let (matches, prefilters) = (rule.rule.matches.clone(), rule.prefilters.clone());
        for (entry, Prefilter { mut literals, exact, second_literal }) in matches.into_iter().zip(prefilters) {
            let regex = entry.line_regex();
            let Match { text, texts, regex: _, prefix: _, event, fields, errno, level: levels, source: _ } = entry;
            let matcher = match (regex, event) {
                (Some(regex), _) => SignatureMatcher::Regex(Box::new(RuleRegex::new(&regex).requiring(second_literal))),
                (None, Some(kind)) => {
                    self.events.push(EventSignature { match_id, kind, fields: parse_filters(&fields), levels });
                    continue;
                }
                (None, None) => {
                    literals.extend(text.into_iter().chain(texts));
                    SignatureMatcher::Text
                }
            };
            self.signatures.push(Signature {
                match_id,
                literals,
                exact,
                matcher,
                errno: errno.map(Into::into),
                levels,
                is_count_only,
            });
        }
        rule.signatures = first..self.signatures.len();
    }

    /// Returns the match id of the rule with this id, or `None` if there is no such rule.
    pub fn match_id(&self, id: &str) -> Option<MatchId> {
        self.ids.position(id).map(MatchId::new)
    }

    /// Iterates over all rules with their match ids, in table order. This decodes every built-in rule.
    pub fn rules_with_ids(&self) -> impl Iterator<Item = (MatchId, &CompiledRule)> {
        self.rules.iter().enumerate().map(|(index, rule)| (MatchId::new(index), rule))
    }

    /// Returns the rule with this id, or `None` if there is none.
    pub fn rule_by_id(&self, id: &str) -> Option<&CompiledRule> {
        self.rule(self.match_id(id)?)
    }

    /// Returns the text and regex signatures of a rule, in file order.
    pub fn signatures_of(&self, rule: &CompiledRule) -> impl DoubleEndedIterator<Item = &Signature> {
        rule.signatures.clone().map(|index| &self.signatures[index])
    }

    /// Returns the rule for a match id, or `None` if the id belongs to an event condition.
    #[inline]
    pub fn rule(&self, match_id: MatchId) -> Option<&CompiledRule> {
        self.rules.get(match_id.index())
    }

    /// Returns the signatures for events of this kind.
    pub fn event_signatures(&self, kind: &str) -> impl Iterator<Item = &EventSignature> {
        self.events_by_kind.get(kind).into_iter().flatten().filter_map(|&index| self.events.get(index))
    }

    /// Returns the match ids in a group.
    pub fn group(&self, group: MatchGroupId) -> &[MatchId] {
        self.groups.get(group.0).map(Vec::as_slice).unwrap_or_default()
    }

    fn referenced_by_conditions(&self) -> HashSet<MatchId> {
        let undoing = self.rules.iter().filter_map(|compiled| self.match_id(compiled.rule.undone_by.as_ref()?));
        self.rules.iter().flat_map(|rule| self.dependencies(rule)).chain(undoing).collect()
    }

    /// Returns the match ids that a rule's requirements and evidence refer to.
    fn dependencies(&self, rule: &CompiledRule) -> impl Iterator<Item = MatchId> {
        let conditions = rule.require.iter().chain(&rule.evidence);
        conditions.flat_map(|condition| self.group(condition.group)).copied()
    }

    fn dependency_order(&self) -> Vec<MatchId> {
        let mut order = Vec::with_capacity(self.rules.len());
        let mut visited = HashSet::new();
        for rule in (0..self.rules.len()).map(MatchId::new) {
            self.visit_dependencies(rule, &mut visited, &mut order);
        }
        order
    }

    /// Appends a rule to `order` after its dependencies, depth first. In a cycle, one rule necessarily precedes a rule
    /// that it depends on.
    fn visit_dependencies(&self, match_id: MatchId, visited: &mut HashSet<MatchId>, order: &mut Vec<MatchId>) {
        let Some(rule) = self.rule(match_id).filter(|_| visited.insert(match_id)) else { return };
        for other in self.dependencies(rule) {
            self.visit_dependencies(other, visited, order);
        }
        order.push(match_id);
    }
}

/// Maps each rule id and `@tag` to its group.
struct GroupsByName {
    by_name: HashMap<String, MatchGroupId>,
}

/// The group without members, to which unknown names resolve.
const EMPTY_GROUP: MatchGroupId = MatchGroupId(0);

impl GroupsByName {
    /// Returns the map of names, and the members of each group.
    fn new(loaded: &[LoadedRule]) -> (Self, Vec<Vec<MatchId>>) {
        let mut names = Self { by_name: HashMap::new() };
        let mut groups = vec![Vec::new()];
        for (index, source) in loaded.iter().enumerate() {
            let tags = source.rule.tags.iter().map(|tag| format!("@{tag}"));
            for name in tags.chain([source.rule.id.clone()]) {
                let group = *names.by_name.entry(name).or_insert(MatchGroupId(groups.len()));
                groups.resize(groups.len().max(group.0 + 1), Vec::new());
                groups[group.0].push(MatchId::new(index));
            }
        }
        (names, groups)
    }

    fn group(&self, name: &str) -> MatchGroupId {
        self.by_name.get(name).copied().unwrap_or(EMPTY_GROUP)
    }
}

/// Allocates match ids and signatures for the events that conditions refer to, while rules are compiled.
struct ConditionEvents {
    /// The index of the next match id to allocate.
    next_id: usize,
    /// The match id of each distinct pair of event kind and `where` filters.
    ids: HashMap<(String, BTreeMap<String, String>), MatchId>,
    events: Vec<EventSignature>,
    groups: Vec<Vec<MatchId>>,
}

impl ConditionEvents {
    /// Adds a group whose only member is this event condition.
    fn add_group(&mut self, kind: &str, fields: &BTreeMap<String, String>) -> MatchGroupId {
        let match_id = self.intern(kind, fields);
        self.groups.push(vec![match_id]);
        MatchGroupId(self.groups.len() - 1)
    }

    /// Returns the match id of an event condition, creating it and its signature on first use.
    fn intern(&mut self, kind: &str, fields: &BTreeMap<String, String>) -> MatchId {
        let unused_id = MatchId::new(self.next_id);
        let match_id = *self.ids.entry((kind.to_owned(), fields.clone())).or_insert(unused_id);
        if match_id != unused_id {
            return match_id;
        }
        self.next_id += 1;
        self.events.push(EventSignature {
            match_id,
            kind: kind.to_owned(),
            fields: parse_filters(fields),
            levels: Vec::new(),
        });
        match_id
    }
}

fn parse_filters(fields: &BTreeMap<String, String>) -> Vec<(String, FieldFilter)> {
    fields.iter().map(|(name, text)| (name.clone(), FieldFilter::parse(text))).collect()
}

fn compile_rule(
    loaded: LoadedRule,
    names: &GroupsByName,
    condition_events: &mut ConditionEvents,
) -> Result<CompiledRule, RuleFileError> {
    let LoadedRule { rule, file, prefilters } = loaded;
    let mut require = Vec::new();
    for condition in &rule.require {
        require.push(compile_condition(condition, names, condition_events)?);
    }
    let mut evidence = Vec::new();
    for condition in &rule.evidence {
        evidence.push(compile_condition(condition, names, condition_events)?);
    }
    let mut explains = Vec::new();
    for entry in &rule.explains {
        explains.push(compile_explains(entry, names)?);
    }
    let threshold = match &rule.threshold {
        Some(Threshold { count, within, .. }) => Some((*count, duration::parse_seconds(within)?)),
        None => None,
    };
    let lasting = rule.threshold.as_ref().and_then(|threshold| threshold.lasting.as_deref());
    let lasting = lasting.map(duration::parse_seconds).transpose()?;
    Ok(CompiledRule { rule, file, require, evidence, explains, threshold, lasting, prefilters, signatures: 0..0 })
}

fn compile_condition(
    condition: &Condition,
    names: &GroupsByName,
    condition_events: &mut ConditionEvents,
) -> Result<CompiledCondition, RuleFileError> {
    let group = match (&condition.rule, &condition.event) {
        (Some(rule), _) => names.group(rule),
        (None, Some(kind)) => condition_events.add_group(kind, &condition.fields),
        (None, None) => return Err(RuleFileError::ConditionWithoutTarget),
    };
    Ok(CompiledCondition {
        group,
        node: condition.node,
        when: condition.when,
        within: condition.within.as_deref().map(duration::parse_seconds).transpose()?,
        across_outages: condition.across_outages,
        count: condition.count,
        nodes: condition.nodes,
        absent: condition.absent,
        on_some_peer: condition.on_some_peer,
        same: condition.same.clone(),
        names: condition.names,
        weight: condition.weight.unwrap_or(0.0),
    })
}

fn compile_explains(entry: &Explains, names: &GroupsByName) -> Result<CompiledExplains, RuleFileError> {
    Ok(match entry {
        Explains::Plain(name) => CompiledExplains { group: names.group(name), node: NodeRelation::Same, within: None },
        Explains::Detailed(detailed) => CompiledExplains {
            group: names.group(&detailed.rule),
            node: detailed.node,
            within: detailed.within.as_deref().map(duration::parse_seconds).transpose()?,
        },
    })
}

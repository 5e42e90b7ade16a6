//! Finds the rules that are most similar to a log message that no rule matches.
//!
//! An inverted index maps terms to the rules that contain them, and rare terms weigh more than common ones. Rules are
//! ranked by their text (title, cause, explanation and advice). Their *wordings*, the log messages that they match,
//! help to identify the rule area, and promote a specific rule only if the message is nearly identical to one of them.
//!
//! The build script creates the index, and the program reads it without copying. The `wordings` test measures the
//! effect of the weights.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::packed::PackedSlices;
use super::schema::{Role, Rule};
use super::terms::{Term, TermKind, area_of, extract_terms, is_area_usually_named};

/// Bit flag for a term in the title or id of a rule. The next four flags mark the other sections of a rule.
const TITLE: u8 = 1;
const CAUSE: u8 = 2;
const WHY: u8 = 4;
const ADVICE: u8 = 8;
const WORDING: u8 = 16;

/// The weight of a term in each section of the rule text.
const SECTION_WEIGHTS: [(u8, f64); 4] = [(TITLE, 2.0), (CAUSE, 1.0), (WHY, 1.0), (ADVICE, 0.3)];

/// The weight of a symptom rule relative to a cause rule.
const SYMPTOM_WEIGHT: f64 = 0.6;

/// The score multiplier for rules in an area that a term of the message indicates.
const INDICATED_AREA_WEIGHT: f64 = 1.6;

/// The number of top-scoring rules that vote on the area of the message.
const MAX_VOTING_RULES: usize = 20;
/// The relative bonus for the rules of an area that receives all votes.
const AREA_VOTE_WEIGHT: f64 = 1.5;

/// The score multiplier for rules in an area whose messages normally name it, if this message does not.
const UNINDICATED_AREA_WEIGHT: f64 = 0.6;

/// Pairs of a share and a position. If the wordings of a rule cover at least that share of the message's known terms,
/// the rule moves up to at least that zero-based position.
const WORDING_PROMOTIONS: [(f64, usize); 2] = [(0.95, 0), (0.55, 2)];

/// The number of hash buckets. A term's bucket is its hash modulo this, and the quotient identifies it in the bucket.
const BUCKET_COUNT: u32 = 1 << 11;

/// The number of low bits in a posting that hold the section flags. The remaining bits hold the difference between the
/// index of its rule and that of the previous posting.
const SECTION_BITS: u32 = 5;

/// An inverted index over the terms of all cause and symptom rules.
#[derive(Deserialize)]
pub struct SimilarityIndex {
    #[serde(borrow)]
    rules: Vec<IndexedRule<'static>>,
    /// Hash buckets of postcard-encoded pairs: a term's hash quotient and its postings.
    buckets: PackedSlices,
}

#[derive(Deserialize, Serialize)]
struct IndexedRule<'a> {
    id: &'a str,
    area: &'a str,
    /// The score multiplier. It is lower for symptoms, and for long rules, which share some terms with any message.
    weight: f64,
}

/// The terms that a rule shares with a message.
#[derive(Clone, Copy, Default)]
struct TermOverlap {
    /// The weighted score of shared terms in the rule text.
    text_score: f64,
    /// The weighted score of shared terms in the rule's wordings.
    wording_score: f64,
    /// The number of shared terms, not counting word pairs.
    word_count: usize,
}

/// Builds and serializes a [`SimilarityIndex`]. The rules must have their text and examples loaded.
///
/// # Errors
/// Serialization fails, which happens only when memory runs out.
pub fn build_index<'a>(
    source_rules: impl Iterator<Item = &'a Rule>,
) -> Result<Vec<u8>, postcard::SerializerError<!, !>> {
    let (mut rules, mut postings) = (Vec::new(), BTreeMap::<u32, (u32, Vec<u8>)>::new());
    for (rule, rule_index) in source_rules.filter(|rule| matches!(rule.role, Role::Cause | Role::Symptom)).zip(0..) {
        let term_sections = sections_by_term(rule);
        let length = term_sections.values().filter(|sections| **sections != WORDING).count().max(1) as f64;
        let weight = if rule.role == Role::Cause { 1.0 } else { SYMPTOM_WEIGHT } * (100.0 / length).sqrt().sqrt();
        rules.push(IndexedRule { id: &rule.id, area: &rule.area, weight });
        for (hash, sections) in term_sections {
            let (last, bytes) = postings.entry(hash).or_default();
            postcard::to_extend(&((rule_index - *last) << SECTION_BITS | u32::from(sections)), bytes)?;
            *last = rule_index;
        }
    }
    let mut terms = Vec::new();
    for (hash, (_, bytes)) in postings {
        terms.push(((hash % BUCKET_COUNT) as usize, postcard::to_vec(&(hash / BUCKET_COUNT, bytes))?));
    }
    postcard::to_vec(&(rules, PackedSlices::grouped(BUCKET_COUNT as usize, &terms)))
}

/// Decodes consecutive postcard values until the bytes run out.
fn decode_all<'a, T: Deserialize<'a>>(mut bytes: &'a [u8]) -> impl Iterator<Item = T> {
    std::iter::from_fn(move || {
        let (value, rest) = postcard::take_from_bytes(bytes).ok()?;
        bytes = rest;
        Some(value)
    })
}

/// Maps the hash of each term of a rule to the flags of the sections that contain it.
fn sections_by_term(rule: &Rule) -> BTreeMap<u32, u8> {
    let mut sections: BTreeMap<u32, u8> = BTreeMap::new();
    let mut add = |section: u8, text: &str| {
        // Word pairs from the advice would make up a third of the index without improving the results.
        for term in extract_terms(text).into_iter().filter(|term| section != ADVICE || term.kind != TermKind::Pair) {
            *sections.entry(term.hash).or_default() |= section;
        }
    };
    add(TITLE, &rule.id);
    add(TITLE, &rule.title);
    add(CAUSE, &rule.diagnosis.cause);
    add(WHY, &rule.diagnosis.why);
    add(ADVICE, &rule.diagnosis.impact);
    rule.verify
        .iter()
        .flat_map(|check| [&check.run, &check.confirms, &check.if_confirmed])
        .for_each(|text| add(ADVICE, text));
    rule.remedy.iter().for_each(|remedy| add(ADVICE, &remedy.step));
    wordings(rule).for_each(|text| add(WORDING, text));
    let patterns = rule
        .matches
        .iter()
        .flat_map(|matcher| matcher.regex.iter().chain(&matcher.event).chain(matcher.fields.values()));
    patterns.for_each(|text| add(WORDING, text));
    sections
}

/// Returns the log messages that a rule knows: the lines of its examples and the literal texts that it matches.
pub fn wordings(rule: &Rule) -> impl Iterator<Item = &str> {
    let texts = rule.matches.iter().flat_map(|matcher| matcher.literals()).map(String::as_str);
    rule.examples.iter().flat_map(|example| example.log.lines()).chain(texts)
}

impl SimilarityIndex {
    /// Returns the ids of the rules that resemble `message`, most similar first. The list is empty for an off-topic
    /// message.
    ///
    /// The wordings of the `held_out` rules are ignored, so that a test can query a known line as if it were new.
    pub fn similar_rules(&self, message: &str, held_out: &[&str]) -> Vec<&'static str> {
        let terms = extract_terms(message);
        if self.is_off_topic(&terms) {
            return Vec::new();
        }
        let (overlaps, max_score) = self.overlaps(&terms, held_out);
        let indicated_areas: BTreeSet<&str> = terms.iter().filter_map(area_of).collect();
        let area_weight = |rule: &IndexedRule<'_>| match rule.area {
            area if indicated_areas.contains(area) => INDICATED_AREA_WEIGHT,
            area if is_area_usually_named(area) => UNINDICATED_AREA_WEIGHT,
            _ => 1.0,
        };
        let mut candidates: Vec<_> =
            self.rules.iter().zip(overlaps).filter(|(_, overlap)| overlap.word_count > 1).collect();

        let total_score = |(rule, overlap): &(&IndexedRule<'_>, TermOverlap)| {
            (overlap.text_score + overlap.wording_score) * area_weight(rule)
        };
        candidates.sort_by(|left, right| total_score(right).total_cmp(&total_score(left)));
        let votes = vote_shares(
            candidates
                .iter()
                .take(MAX_VOTING_RULES)
                .map(|candidate| (candidate.0.area, total_score(candidate).powi(2))),
        );

        let text_score = |(rule, overlap): &(&IndexedRule<'_>, TermOverlap)| {
            overlap.text_score * area_weight(rule) * (1.0 + AREA_VOTE_WEIGHT * votes.get(rule.area).unwrap_or(&0.0))
        };
        candidates.sort_by(|left, right| text_score(right).total_cmp(&text_score(left)));
        let best_wording_score = candidates.iter().map(|(_, overlap)| overlap.wording_score).fold(0.0, f64::max);
        let promotion = WORDING_PROMOTIONS.into_iter().find(|(share, _)| best_wording_score >= share * max_score);
        if let Some((_, lowest_position)) = promotion {
            // Two rules often share a wording and differ in the other evidence that they require.
            let is_closest = |position: &usize| candidates[*position].1.wording_score >= best_wording_score;
            let closest: Vec<usize> = (0..candidates.len()).filter(is_closest).take(2).collect();
            let first_target = (lowest_position + 1).saturating_sub(closest.len());
            for (position, target) in closest.into_iter().zip(first_target..) {
                if position > target {
                    candidates[target..=position].rotate_right(1);
                }
            }
        }
        candidates.into_iter().map(|(rule, _)| rule.id).collect()
    }

    /// Returns true if most words of the message appear in no rule and no term indicates a rule area.
    fn is_off_topic(&self, terms: &BTreeSet<Term>) -> bool {
        let words = || terms.iter().filter(|term| term.kind == TermKind::Word);
        let unknown_words = words().filter(|word| self.postings(word).next().is_none()).count();
        2 * unknown_words > words().count() && terms.iter().all(|term| area_of(term).is_none())
    }

    /// Returns the overlap of each rule with `terms`, and the score of a hypothetical rule that contains every term
    /// found in any rule.
    fn overlaps(&self, terms: &BTreeSet<Term>, held_out: &[&str]) -> (Vec<TermOverlap>, f64) {
        let (mut overlaps, mut max_score) = (vec![TermOverlap::default(); self.rules.len()], 0.0);
        for term in terms {
            let without_held_out = |(rule, sections): (usize, u8)| {
                let sections =
                    if held_out.contains(&self.rules.get(rule)?.id) { sections & !WORDING } else { sections };
                (sections != 0).then_some((rule, sections))
            };
            let postings: Vec<(usize, u8)> = self.postings(term).filter_map(without_held_out).collect();
            let weight = self.term_weight(term, postings.len());
            max_score += if postings.is_empty() { 0.0 } else { weight };
            for (rule, sections) in postings {
                let section_weight: f64 = SECTION_WEIGHTS
                    .iter()
                    .filter(|(section, _)| sections & section != 0)
                    .map(|(_, weight)| weight)
                    .sum();
                // The score saturates, so a term in several sections counts little more than a term in one.
                overlaps[rule].text_score += weight * section_weight / (section_weight + 0.5) * self.rules[rule].weight;
                overlaps[rule].wording_score += if sections & WORDING == 0 { 0.0 } else { weight };
                overlaps[rule].word_count += usize::from(term.kind != TermKind::Pair);
            }
        }
        (overlaps, max_score)
    }

    /// Returns the weight of a term that occurs in `rule_count` rules (an inverse document frequency).
    fn term_weight(&self, term: &Term, rule_count: usize) -> f64 {
        let rarity = ((self.rules.len() + 1) as f64 / (rule_count as f64 + 0.5)).ln().powf(1.5);
        match term.kind {
            TermKind::Word => rarity,
            TermKind::Pair => rarity * 0.5,
            TermKind::Synonym => rarity * 2.0,
        }
    }

    /// Returns the index and section flags of each rule that contains `term`.
    fn postings(&self, term: &Term) -> impl Iterator<Item = (usize, u8)> {
        let mut bucket = decode_all::<(u32, &[u8])>(self.buckets.get((term.hash % BUCKET_COUNT) as usize));
        let (_, postings) = bucket.find(|(quotient, _)| *quotient == term.hash / BUCKET_COUNT).unwrap_or_default();
        decode_all::<u32>(postings).scan(0, |rule, posting| {
            *rule += (posting >> SECTION_BITS) as usize;
            Some((*rule, (posting % (1 << SECTION_BITS)) as u8))
        })
    }
}

/// Sums the weighted votes per area and returns each area's share of the total.
fn vote_shares<'a>(votes: impl Iterator<Item = (&'a str, f64)> + Clone) -> BTreeMap<&'a str, f64> {
    let total: f64 = votes.clone().map(|(_, vote)| vote).sum();
    let mut shares = BTreeMap::new();
    votes.for_each(|(area, vote)| *shares.entry(area).or_default() += vote / total);
    shares
}

//! Determines which event signatures of the rules an event matches. Results are cached by the field values that the
//! signatures test.

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_rules::packed::saturating_u32;
use galera_rca_rules::table::{MatchId, RuleTable};

use super::line::event_matches;
use super::memo::MemoCache;

/// Number of signatures that are evaluated together. Each takes one bit of the cached `u64`.
const SIGNATURES_PER_BATCH: usize = u64::BITS as usize;

/// Refers to an event signature and to the match ID that its hits are counted under.
#[derive(Clone, Copy, Debug)]
pub struct EventSignatureRef {
    /// Index into `RuleTable::events`.
    pub index: u32,
    pub match_id: MatchId,
}

/// The event signatures that one event matches.
pub(crate) type EventSignatureRefs = smallvec::SmallVec<EventSignatureRef, 4>;

impl EventSignatureRef {
    /// Creates a reference to `table.events[index]`.
    pub fn new(table: &RuleTable, index: usize) -> Self {
        Self { index: saturating_u32(index), match_id: table.events[index].match_id }
    }
}

/// A caching matcher for the event signatures of one rule table.
#[derive(Debug, Default)]
pub(crate) struct EventMatcher {
    /// The signature batches of each event kind, indexed by `Event::number` and built when the kind first occurs.
    batches_by_kind: Vec<Option<Vec<SignatureBatch>>>,
    /// Reusable buffer for the level and field values that form the cache key.
    cache_key: Vec<u8>,
    /// Bit masks of the matching signatures in a batch.
    cache: MemoCache<u64>,
}

/// Up to [`SIGNATURES_PER_BATCH`] signatures of one event kind.
#[derive(Debug)]
struct SignatureBatch {
    signatures: Vec<EventSignatureRef>,
    /// Indexes of the event fields that any of the signatures tests.
    fields: Vec<usize>,
    /// No signature tests a field or the level, so all of them match every event of the kind.
    is_unconditional: bool,
}

impl EventMatcher {
    /// Returns the signatures that `event` matches in a line of the given level, in table order.
    pub(crate) fn matching_signatures(
        &mut self,
        table: &RuleTable,
        event: &Event,
        level: Option<Level>,
    ) -> EventSignatureRefs {
        let mut matched = EventSignatureRefs::new();
        if self.batches_by_kind.is_empty() {
            self.batches_by_kind.resize_with(Event::KINDS.len(), || None);
        }
        for SignatureBatch { signatures, fields, is_unconditional } in
            self.batches_by_kind[event.number()].get_or_insert_with(|| build_batches(table, event))
        {
            if *is_unconditional {
                matched.extend(&*signatures);
                continue;
            }
            self.cache_key.clear();
            self.cache_key.push(level.map_or(u8::MAX, |level| level as u8));
            for field_index in fields {
                // 0xfe marks a missing field and 0xff ends a field. Neither occurs in UTF-8, so the key is unambiguous.
                self.cache_key
                    .extend_from_slice(event.field_at(*field_index).as_deref().map_or(&[0xfe], str::as_bytes));
                self.cache_key.push(0xff);
            }
            let push_match_bit = |bits: u64, signature: &EventSignatureRef| {
                bits << 1 | u64::from(event_matches(&table.events[signature.index as usize], event, level))
            };
            let mut bits = self
                .cache
                .get_or_compute(signatures[0].index, &self.cache_key, || signatures.iter().rfold(0, push_match_bit));
            while bits != 0 {
                matched.push(signatures[bits.trailing_zeros() as usize]);
                bits &= bits - 1;
            }
        }
        matched
    }
}

fn build_batches(table: &RuleTable, event: &Event) -> Vec<SignatureBatch> {
    let Some(indexes) = table.events_by_kind.get(event.kind()) else { return Vec::new() };
    indexes.chunks(SIGNATURES_PER_BATCH).map(|batch| build_batch(table, event, batch)).collect()
}

/// Builds the batch for the signatures with these indexes in `table.events`.
fn build_batch(table: &RuleTable, event: &Event, indexes: &[usize]) -> SignatureBatch {
    let mut signatures = Vec::new();
    let mut tested_names = Vec::new();
    let mut is_unconditional = true;
    for &index in indexes {
        let signature = &table.events[index];
        signatures.push(EventSignatureRef::new(table, index));
        tested_names.extend(signature.fields.iter().map(|(name, _)| name.as_str()));
        is_unconditional &= signature.fields.is_empty() && signature.levels.is_empty();
    }
    let names = event.field_names();
    let fields = (0..names.len()).filter(|&index| tested_names.contains(&names[index])).collect();
    SignatureBatch { signatures, fields, is_unconditional }
}

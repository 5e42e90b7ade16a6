//! Groups the errors and warnings of a log that no rule or event matches.
//!
//! The number of groups is limited, but a new message always gets one. Each level has its own limit, so no number of
//! warnings can displace an error, and the groups that were logged longest ago give way.

use std::collections::BTreeMap;

use galera_rca_log::parse::line_prefix::Level;
use galera_rca_log::parse::timestamp::Timestamp;

use crate::process::LinePosition;

/// The number of the most recently logged templates of each level that are always kept.
const KEPT_TEMPLATES: usize = 200;

/// The number of templates of one level at which the others are merged. The margin makes that rare.
const MAX_TEMPLATES: usize = 300;

/// The template of the group that counts the merged messages of its level.
const MERGED_TEMPLATE: &str = "(other messages)";

/// The messages with one template and level. The position and the text are those of the first.
#[derive(Clone, Debug)]
pub struct UnexplainedGroup {
    pub count: u64,
    pub first: LinePosition,
    pub text: Vec<u8>,
    /// The time of the latest message.
    pub last_time: Option<Timestamp>,
    /// The number of the latest message among all unexplained ones. Unlike a time, it never goes backward.
    last_number: u64,
}

/// The unexplained messages of one log.
#[derive(Clone, Debug, Default)]
pub struct UnexplainedMessages {
    by_level: BTreeMap<Level, BTreeMap<String, UnexplainedGroup>>,
    count: u64,
}

impl UnexplainedMessages {
    /// Counts the line `text`, whose message has this `template`.
    pub(crate) fn add(&mut self, level: Level, template: String, position: LinePosition, text: &[u8]) {
        self.count += 1;
        let groups = self.by_level.entry(level).or_default();

        let new =
            || UnexplainedGroup { count: 0, first: position, text: text.to_vec(), last_time: None, last_number: 0 };
        let group = groups.entry(template).or_insert_with(new);
        group.count += 1;
        (group.last_time, group.last_number) = (position.time, self.count);

        if groups.len() > MAX_TEMPLATES {
            merge_oldest(groups);
        }
    }

    /// Iterates over the groups, each with its level and its template.
    pub fn groups(&self) -> impl Iterator<Item = (Level, &str, &UnexplainedGroup)> {
        self.by_level
            .iter()
            .flat_map(|(level, groups)| groups.iter().map(|(template, group)| (*level, template.as_str(), group)))
    }
}

/// Merges all groups other than the [`KEPT_TEMPLATES`] latest ones into one.
fn merge_oldest(groups: &mut BTreeMap<String, UnexplainedGroup>) {
    let mut numbers = Vec::from_iter(groups.values().map(|group| group.last_number));
    numbers.sort_unstable();
    let Some(&first_kept) = numbers.iter().nth_back(KEPT_TEMPLATES - 1) else { return };

    let removed = groups.extract_if(.., |_, group| group.last_number < first_kept);
    let mut oldest = Vec::from_iter(removed.map(|(_, group)| group));
    oldest.sort_unstable_by_key(|group| group.last_number);

    let merged = oldest.into_iter().reduce(|older, newer| UnexplainedGroup {
        count: older.count + newer.count,
        last_time: newer.last_time,
        last_number: newer.last_number,
        ..older
    });
    groups.extend(merged.map(|group| (MERGED_TEMPLATE.to_owned(), group)));
}

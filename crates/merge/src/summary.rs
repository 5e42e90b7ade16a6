//! The counts of a merge, for the screen and the top of the file.

use galera_rca_text::printable::sanitize;

use crate::Merge;
use crate::classify::Counts;
use crate::schema::Schema;

/// What a merge has found. It has names and counts, but no values.
pub struct Summary {
    /// One line for each table in which the sides differ, or else one that says that they do not.
    pub differences: Vec<String>,
    /// One line for each table that is not merged.
    pub exclusions: Vec<String>,
    /// One line for each table that could not be read to its end.
    pub damage: Vec<String>,
}

impl Summary {
    pub(crate) fn new(merge: &Merge<'_>, schema: &Schema, counts: &[Counts]) -> Self {
        let (mut differences, mut damage) = (Vec::new(), Vec::new());
        for (table, counts) in schema.tables.iter().zip(counts) {
            let Counts { inserts, conflicts, only_in_cluster, is_damaged } = *counts;
            if is_damaged {
                damage.push(format!("{}: not merged completely, because a server reports damage", table.label));
            }
            if inserts + conflicts + only_in_cluster == 0 {
                continue;
            }

            let mut line = format!("{}: {inserts} to insert, {}", table.label, count_conflicts(conflicts));
            if only_in_cluster > 0 {
                line += &format!(", {only_in_cluster} only on {}", merge.cluster.name());
            }
            if table.follows_trigger && inserts > 0 {
                line += " (commented out because of a trigger)";
            }
            differences.push(line);
        }
        if differences.is_empty() {
            differences.push(format!("No row differs in the compared tables ({}).", schema.order.len() - damage.len()));
        }

        let exclusions = schema.excluded.iter().map(|table| {
            format!("{}: not merged, because {}", sanitize(&format!("{}.{}", table.schema, table.name)), table.reason)
        });
        Self { differences, exclusions: exclusions.collect(), damage }
    }
}

pub(crate) fn count_conflicts(count: u64) -> String {
    format!("{count} conflict{}", if count == 1 { "" } else { "s" })
}

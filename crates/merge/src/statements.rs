//! Writes the statements and comments for one row. No name or literal contains a line break.

use std::collections::HashMap;

use galera_rca_rows::Key;
use galera_rca_rows::table::describe_key;
use galera_rca_text::printable::sanitize;
use galera_rca_text::sql::string_literal;

use crate::Merge;
use crate::lookup::{Row, RowVersion};
use crate::schema::{ForeignKey, KeyedTable, UniqueKey};

/// What must be true of a parent when its child is inserted.
pub(crate) struct ParentTest<'a> {
    pub table: &'a KeyedTable,
    /// Selects the parent.
    pub condition: String,
    /// The hash of a parent that the file inserts. Another row may have taken its key since.
    pub hash: Option<u64>,
}

/// Why a row of the losing side is not inserted.
pub(crate) enum Conflict<'a> {
    /// The cluster has this row with the same key.
    OtherValues(&'a RowVersion),
    /// The cluster has this row with the same values in another unique key.
    Collision(&'a UniqueKey, &'a RowVersion),
    /// The parent is neither equal on both sides nor inserted.
    Parent(&'a ForeignKey),
}

/// Returns the line that inserts a row unless one of its keys exists, and prints its key unless the cluster then has exactly
/// this row. Also returns the length of the longer statement.
pub(crate) fn insert(table: &KeyedTable, row: &Row, parents: &[ParentTest<'_>]) -> (String, usize) {
    let keys = std::iter::once(&table.key).chain(table.unique_keys.iter().map(|key| &key.parts));
    let mut tests = Vec::new();
    for condition in keys.filter_map(|parts| row.condition(parts)) {
        tests.push(format!("NOT {}", exists(table, &condition, None)));
    }
    tests.extend(parents.iter().map(|parent| exists(parent.table, &parent.condition, parent.hash)));
    let insert =
        format!("{} SELECT {} FROM DUAL WHERE {};", insert_into(table), values(table, row), tests.join(" AND "));

    let label = string_literal(&format!("{} {}", table.label, key_label(table, &row.version.key)));
    let is_merged = exists(table, &row.condition(&table.key).unwrap_or_default(), Some(row.version.hash));
    let report = format!("SELECT {label} AS not_merged FROM DUAL WHERE NOT {is_merged};");
    (format!("{insert} {report}"), insert.len().max(report.len()))
}

/// Returns the comments that show a conflict, and the statement that would resolve it for the losing side. `rivals` has the
/// rows of the cluster that are short enough to list.
pub(crate) fn conflict(
    merge: &Merge<'_>,
    table: &KeyedTable,
    row: &Row,
    conflict: &Conflict<'_>,
    rivals: &HashMap<Key, Row>,
) -> String {
    let (reason, rival) = match conflict {
        Conflict::OtherValues(rival) => ("the cluster has other values".to_owned(), Some(rival)),
        Conflict::Collision(key, rival) => (format!("another row has its unique key {}", key.name), Some(rival)),
        Conflict::Parent(key) => (format!("its parent in {} is a conflict, or is not merged", key.parent_label), None),
    };
    let mut text = format!("-- {}: {reason}.\n", key_label(table, &row.version.key));

    if let Some(rival) = rival {
        let too_long = || format!("{}, with {} bytes", key_label(table, &rival.key), rival.bytes);
        let version = rivals.get(&rival.key).map_or_else(too_long, |rival| values(table, rival));
        text += &format!("--   cluster: ({version})\n");
    }
    text += &format!("--   {}: ({})\n", merge.losing.name(), values(table, row));

    let statement = match conflict {
        Conflict::OtherValues(rival) => {
            let assignments = Vec::from_iter(stored(table, row).map(|(name, value)| format!("{name} = {value}")));
            let (key, hash) = (row.condition(&table.key).unwrap_or_default(), &table.hash);
            format!("UPDATE {} SET {} WHERE {key} AND {hash} = {}", table.name, assignments.join(", "), rival.hash)
        }
        _ => format!("{} VALUES ({})", insert_into(table), values(table, row)),
    };
    format!("{text}-- {statement};\n")
}

/// Returns the comment for a row that no statement can hold.
pub(crate) fn oversized_row(table: &KeyedTable, key: &Key) -> String {
    format!("-- {}: the row is too large for max_allowed_packet. Copy it from a dump.\n", key_label(table, key))
}

/// Returns the quoted names of the columns that a statement sets.
pub(crate) fn column_list(table: &KeyedTable) -> String {
    Vec::from_iter(table.fields.iter().filter(|field| !field.is_generated).map(|field| &*field.name)).join(", ")
}

fn insert_into(table: &KeyedTable) -> String {
    format!("INSERT INTO {} ({})", table.name, column_list(table))
}

fn values(table: &KeyedTable, row: &Row) -> String {
    Vec::from_iter(stored(table, row).map(|(_, value)| value)).join(", ")
}

/// Iterates over the names and literals of the columns that are not generated.
fn stored<'a>(table: &'a KeyedTable, row: &'a Row) -> impl Iterator<Item = (&'a str, &'a str)> {
    let fields = table.fields.iter().zip(&row.values).filter(|(field, _)| !field.is_generated);
    fields.map(|(field, value)| (&*field.name, value.as_deref().unwrap_or("NULL")))
}

/// Returns the test for a row that meets `condition`, and that has this `hash` if one is given.
fn exists(table: &KeyedTable, condition: &str, hash: Option<u64>) -> String {
    let version = hash.map(|hash| format!(" AND {} = {hash}", table.hash)).unwrap_or_default();
    format!("EXISTS (SELECT 1 FROM {} WHERE {condition}{version})", table.name)
}

fn key_label(table: &KeyedTable, key: &Key) -> String {
    sanitize(&describe_key(&table.table, key))
}

//! Describes a table for the comparison of its rows, from the facts in a catalog.

use std::str::FromStr;

use galera_rca_node::catalog::Fact;

use crate::{Column, ColumnClass, Key, Table};

/// The facts of one object on one node, in the order of the catalog. Empty if the node does not have the object.
pub type ObjectFacts<'a> = Vec<&'a Fact>;

/// A database, or one table of it, as given to `--rows`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableSelector(String);

impl TableSelector {
    /// Returns whether this selects the table. Names are compared whole, so they may contain dots.
    pub fn matches(&self, schema: &str, name: &str) -> bool {
        self.0.strip_prefix(schema).is_some_and(|rest| rest.is_empty() || rest.strip_prefix('.') == Some(name))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for TableSelector {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.is_empty() { Err("expected DB or DB.TABLE") } else { Ok(Self(text.to_owned())) }
    }
}

/// Builds a table from its `table`, `column` and `index` facts on each node. Returns it with the names of the columns
/// that some nodes lack or define differently.
///
/// # Errors
/// Returns the reason why the rows cannot be compared.
pub fn describe_table(
    schema: &str,
    name: &str,
    facts: &[ObjectFacts<'_>],
) -> Result<(Table, Vec<String>), &'static str> {
    for facts in facts {
        let table = value_of(facts, "table", "").ok_or("the table does not exist on every node")?;
        if !table.contains(" ENGINE=InnoDB") {
            return Err("it is not an InnoDB table, so reading it would lock it");
        }
    }

    let (columns, skipped) = comparable_columns(facts);
    let (index, key) = choose_key(facts, &columns)?;
    Ok((Table { schema: schema.to_owned(), name: name.to_owned(), columns, index, key }, skipped))
}

/// Returns the value of one part of a table on one node.
fn value_of<'a>(facts: &ObjectFacts<'a>, kind: &str, part: &str) -> Option<&'a str> {
    let fact = facts.iter().copied().find(|fact| fact.kind == kind && fact.part == part)?;
    Some(&fact.value)
}

/// Returns the stored columns that have the same class on all nodes, and the names of those that do not.
fn comparable_columns(facts: &[ObjectFacts<'_>]) -> (Vec<Column>, Vec<String>) {
    let mut columns: Vec<Column> = Vec::new();
    let mut skipped = Vec::new();
    for fact in facts.iter().flatten().filter(|fact| fact.kind == "column") {
        // ADD SYSTEM VERSIONING gives the existing rows a different start time on each node.
        let is_row_start = fact.value.starts_with("STORED ") && fact.value.ends_with(" ROW START");
        let is_seen = skipped.contains(&fact.part) || columns.iter().any(|column| column.name == fact.part);
        if fact.value.starts_with("VIRTUAL ") || is_row_start || is_seen {
            continue;
        }

        let column = classify_column(&fact.part, &fact.value);
        if facts.iter().all(|facts| has_column_like(facts, &column)) {
            columns.push(column);
        } else {
            skipped.push(fact.part.clone());
        }
    }
    (columns, skipped)
}

/// Returns whether a table has a column with the name and the class of `column` on one node.
fn has_column_like(facts: &ObjectFacts<'_>, column: &Column) -> bool {
    let definition = value_of(facts, "column", &column.name);
    definition.is_some_and(|definition| classify_column(&column.name, definition).class == column.class)
}

/// Returns the name and the columns of an index that identifies the rows on all nodes, preferably the primary key.
///
/// # Errors
/// Returns the reason why there is no such index.
fn choose_key(facts: &[ObjectFacts<'_>], columns: &[Column]) -> Result<(String, Vec<Column>), &'static str> {
    let first = facts.first().ok_or("no node answered")?;
    let mut candidates: Vec<_> = first.iter().filter(|fact| identifies_rows(fact, first)).collect();
    if candidates.is_empty() {
        return Err("the table has neither a primary key nor a unique key of NOT NULL columns");
    }
    candidates.sort_by_key(|fact| fact.part != "PRIMARY");

    // A different collation gives the same range of keys different rows.
    let is_same =
        |kind: &str, part: &str| facts.iter().all(|facts| value_of(facts, kind, part) == value_of(first, kind, part));
    let key_column = |(part, _): &(String, _)| {
        columns.iter().find(|column| column.name == *part && is_same("column", part)).cloned()
    };

    for index in candidates {
        let key: Option<Vec<Column>> = key_parts(&index.value).iter().map(key_column).collect();
        if let Some(key) = key
            && !key.is_empty()
            && is_same("index", &index.part)
        {
            return Ok((index.part.clone(), key));
        }
    }
    Err("the key that identifies the rows differs between the nodes")
}

/// Formats a key for a reader, as in `id=7` or `code='a', day='2026-01-02'`.
pub fn describe_key(table: &Table, key: &Key) -> String {
    let cells = table.key.iter().zip(key).map(|(column, cell)| {
        let text = match &column.class {
            ColumnClass::Number | ColumnClass::Float | ColumnClass::Ordinal => Some(cell.clone()),
            ColumnClass::Formatted | ColumnClass::Text(_) => decode_hex(cell).map(|text| format!("'{text}'")),
            ColumnClass::Binary => None,
        };
        format!("{}={}", column.name, text.unwrap_or_else(|| format!("0x{cell}")))
    });
    cells.collect::<Vec<_>>().join(", ")
}

/// Classifies a column by its definition, such as `varchar(20) COLLATE latin1_bin NULL DEFAULT NULL`.
pub fn classify_column(name: &str, definition: &str) -> Column {
    let type_name = definition
        .trim_start_matches("STORED ")
        .trim_start_matches("VIRTUAL ")
        .split(['(', ' '])
        .next()
        .unwrap_or_default();
    let class = match type_name {
        "tinyint" | "smallint" | "mediumint" | "int" | "bigint" | "decimal" | "year" => ColumnClass::Number,
        "float" | "double" => ColumnClass::Float,
        "enum" | "set" | "bit" => ColumnClass::Ordinal,
        "date" | "time" | "datetime" | "timestamp" | "uuid" | "inet4" | "inet6" => ColumnClass::Formatted,
        // Only MySQL has this type, which accepts no binary string.
        "json" => ColumnClass::Text("utf8mb4".to_owned()),
        _ => match definition.split_once(" COLLATE ").and_then(|(_, collation)| collation.split_once('_')) {
            Some((charset, _)) => ColumnClass::Text(charset.replace("utf8mb3", "utf8")),
            None => ColumnClass::Binary,
        },
    };
    let default = definition.split_once(" DEFAULT ").map_or("", |(_, default)| default);
    let has_fraction = default.contains("current_timestamp(") && !default.contains("current_timestamp()");
    let is_random = ["uuid", "rand(", "sysdate(", "sys_guid("].iter().any(|function| default.contains(function));
    Column {
        name: name.to_owned(),
        class,
        has_volatile_default: !default.starts_with('\'') && (has_fraction || is_random),
    }
}

/// Returns whether `index`, one of the facts of `table`, is an index by which all rows can be read in a unique order.
fn identifies_rows(index: &Fact, table: &ObjectFacts<'_>) -> bool {
    let is_usable = |(name, _): &(String, _)| {
        let Some(column) = table.iter().find(|fact| fact.kind == "column" && fact.part == *name) else { return false };
        // A unique key on a BLOB or TEXT column is a hash, which has no order.
        let type_name = column.value.split(' ').next().unwrap_or_default();
        let attributes = column.value.rsplit_once(" DEFAULT ").map_or(&*column.value, |(before, _)| before);
        let is_not_null = attributes.ends_with(" NOT NULL") || attributes.ends_with(" NOT NULL auto_increment");
        is_not_null && !["blob", "text", "VIRTUAL"].iter().any(|suffix| type_name.ends_with(suffix))
    };
    let is_unique = index.value.starts_with("UNIQUE ") && !index.value.ends_with(" IGNORED");
    index.kind == "index" && (index.part == "PRIMARY" || (is_unique && key_parts(&index.value).iter().all(is_usable)))
}

/// Returns the columns in a definition such as ``PRIMARY KEY (`a`,`b`(10))``, each with the length of its prefix.
pub fn key_parts(definition: &str) -> Vec<(String, Option<u32>)> {
    let mut parts: Vec<(String, Option<u32>)> = Vec::new();
    let mut pieces = definition.split('`');
    while let Some(before) = pieces.next() {
        if let Some((_, prefix)) = parts.last_mut() {
            *prefix = before.strip_prefix('(').and_then(|rest| rest.split_once(')')?.0.parse().ok());
        }
        match (pieces.next(), parts.last_mut()) {
            // A doubled backtick is part of the name.
            (Some(name), Some((last, _))) if before.is_empty() => *last += &format!("`{name}"),
            (Some(name), _) => parts.push((name.to_owned(), None)),
            (None, _) => {}
        }
    }
    parts
}

/// Returns whether the value of a `column` fact describes a generated column.
pub fn is_generated(column: &str) -> bool {
    column.starts_with("VIRTUAL ") || column.starts_with("STORED ")
}

/// Returns whether the facts of a table on one node prove that it has no rows.
pub fn is_known_to_be_empty(facts: &ObjectFacts<'_>) -> bool {
    let Some(size) = facts.iter().find(|fact| fact.kind == "size") else { return false };
    // These engines report exact row counts, so an empty table needs no reading.
    size.value == "0" && ["MyISAM", "Aria", "MEMORY"].contains(&size.part.as_str())
}

/// Decodes hexadecimal digits to text, or returns `None` if the bytes are not printable UTF-8.
pub(crate) fn decode_hex(hex: &str) -> Option<String> {
    let pairs = (0..hex.len()).step_by(2).map(|start| u8::from_str_radix(hex.get(start..start + 2)?, 16).ok());
    String::from_utf8(pairs.collect::<Option<_>>()?).ok().filter(|text| !text.contains(char::is_control))
}

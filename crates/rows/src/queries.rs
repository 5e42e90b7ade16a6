//! Builds the queries that compare rows. Each function returns `None` if a name or key cannot be written safely.
//!
//! The usual checksums miss differences: `BIT_XOR(CRC32(…))` does not notice two rows that have swapped a value, because
//! both functions are linear, and `CONCAT_WS` skips NULL, joins `'a#', 'b'` like `'a', '#b'` and rounds a FLOAT. Here,
//! each string is hashed on its own, NULL has a marker, floats are widened, and each row's CRC is multiplied by an odd
//! constant before the XOR.

use galera_rca_text::sql::{is_plain, script_identifier, string_literal};

use crate::table::decode_hex;
use crate::{Column, ColumnClass, Key, KeyRange, Table};

/// Limits the characters of a value that are fetched for display.
const MAX_VALUE_CHARS: usize = 100;

/// Selects the key of row number `count` in the range.
pub fn boundary(table: &Table, range: &KeyRange, count: u64) -> Option<String> {
    let rows = select(table, &key_cells(table)?, &in_range(table, range)?)?;
    Some(format!("{rows} ORDER BY {} LIMIT {}, 1", list(&table.key, name)?, count.saturating_sub(1)))
}

/// Selects the number of rows in the range and their checksum.
pub fn checksum(table: &Table, range: &KeyRange) -> Option<String> {
    select(table, &format!("COUNT(*), BIT_XOR({})", row_hash(table)?), &in_range(table, range)?)
}

/// Selects for each table its index in `tables`, and the number and checksum of at most `limit` rows.
pub fn table_checksums(tables: &[&Table], limit: u64) -> Option<String> {
    let mut queries = Vec::new();
    for (index, table) in tables.iter().enumerate() {
        let rows = select(table, &format!("{} AS row_hash", row_hash(table)?), "TRUE")?;
        queries.push(format!(
            "SELECT 'row' AS fact, {index}, COUNT(*), BIT_XOR(row_hash) FROM ({rows} LIMIT {limit}) AS t"
        ));
    }
    Some(queries.join(" UNION ALL "))
}

/// Returns the expression for the hash of a row.
pub fn row_hash(table: &Table) -> Option<String> {
    Some(format!("CRC32(CONCAT_WS('#', {})) * 2654435761", list(&table.columns, digest)?))
}

/// Returns the expression for the total length of the strings in `columns`.
pub fn row_size<'a>(columns: impl Iterator<Item = &'a Column>) -> Option<String> {
    let mut sum = "0".to_owned();
    for column in columns.filter(|column| matches!(column.class, ColumnClass::Text(_) | ColumnClass::Binary)) {
        sum += &format!(" + IFNULL(LENGTH({}), 0)", name(column)?);
    }
    Some(sum)
}

/// Returns the expressions for the cells of a [`Key`].
pub fn key_cells(table: &Table) -> Option<String> {
    list(&table.key, key_cell)
}

/// Selects the key of each row in the range, followed by a digest of each column.
pub fn digests(table: &Table, range: &KeyRange) -> Option<String> {
    digests_where(table, &in_range(table, range)?)
}

/// Like [`digests`], for the rows with these keys.
pub fn digests_by_key(table: &Table, keys: &[&Key]) -> Option<String> {
    digests_where(table, &with_keys(table, keys)?)
}

/// Returns the condition that a row has one of these keys.
pub fn with_keys(table: &Table, keys: &[&Key]) -> Option<String> {
    let conditions: Option<Vec<String>> = keys.iter().map(|key| compare_key(table, key, "=", "=")).collect();
    Some(conditions?.join(" OR "))
}

fn digests_where(table: &Table, condition: &str) -> Option<String> {
    let cells = format!("{}, {}", key_cells(table)?, list(&table.columns, digest)?);
    Some(format!("{} ORDER BY {}", select(table, &cells, condition)?, list(&table.key, name)?))
}

/// Selects the start of some values of one row, as SQL literals.
pub fn values(table: &Table, key: &Key, columns: &[&Column]) -> Option<String> {
    let value = |column: &Column| {
        let name = name(column)?;
        Some(match column.class {
            ColumnClass::Number => name,
            ColumnClass::Float => format!("{name} + 0e0"),
            ColumnClass::Ordinal => format!("{name} + 0"),
            ColumnClass::Formatted | ColumnClass::Text(_) => format!("QUOTE(LEFT({name}, {MAX_VALUE_CHARS}))"),
            ColumnClass::Binary => format!("CONCAT('0x', HEX(LEFT({name}, {MAX_VALUE_CHARS})))"),
        })
    };
    select(table, &list(columns.iter().copied(), value)?, &compare_key(table, key, "=", "=")?)
}

/// Returns a query whose rows start with the cell `row`, so that no value can be mistaken for a message of the client.
/// A covering secondary index would be read in full for each range, so the index of the key is forced.
pub fn select(table: &Table, cells: &str, condition: &str) -> Option<String> {
    let (schema, name) = (script_identifier(&table.schema)?, script_identifier(&table.name)?);
    let index = script_identifier(&table.index)?;
    Some(format!("SELECT 'row' AS fact, {cells} FROM {schema}.{name} FORCE INDEX ({index}) WHERE {condition}"))
}

fn list<'a>(
    columns: impl IntoIterator<Item = &'a Column>,
    expression: impl Fn(&Column) -> Option<String>,
) -> Option<String> {
    Some(columns.into_iter().map(expression).collect::<Option<Vec<_>>>()?.join(", "))
}

fn name(column: &Column) -> Option<String> {
    script_identifier(&column.name)
}

/// Returns a short text that changes with every bit of the value and contains no `#`.
fn digest(column: &Column) -> Option<String> {
    let name = name(column)?;
    Some(match column.class {
        ColumnClass::Number | ColumnClass::Formatted => format!("IFNULL(CONCAT({name}), 'N')"),
        ColumnClass::Float => format!("IFNULL(CONCAT({name} + 0e0), 'N')"),
        ColumnClass::Ordinal | ColumnClass::Text(_) | ColumnClass::Binary => format!("IFNULL(CRC32({name}), -1)"),
    })
}

/// Returns the expression for the exact value of a column, as in a [`Key`].
pub fn key_cell(column: &Column) -> Option<String> {
    let name = name(column)?;
    Some(match column.class {
        ColumnClass::Number => name,
        ColumnClass::Float => format!("{name} + 0e0"),
        ColumnClass::Ordinal => format!("CAST({name} AS UNSIGNED)"),
        ColumnClass::Formatted => format!("HEX(CONCAT({name}))"),
        ColumnClass::Text(_) | ColumnClass::Binary => format!("HEX({name})"),
    })
}

/// Converts a result of [`key_cell`] to a literal, which is a quoted string if that is exact and printable.
pub fn readable_literal(column: &Column, cell: &str) -> Option<String> {
    let is_exact = |text: &String| match &column.class {
        ColumnClass::Formatted => true,
        ColumnClass::Text(charset) => {
            charset.starts_with("utf8") || (text.is_ascii() && ["ascii", "latin1"].contains(&&**charset))
        }
        _ => false,
    };
    match decode_hex(cell).filter(|text| is_exact(text) && is_plain(text)) {
        Some(text) => Some(string_literal(&text)),
        None => literal(column, cell),
    }
}

/// Converts one cell of a [`Key`], which comes from the server, to a literal.
fn literal(column: &Column, cell: &str) -> Option<String> {
    let is_number = cell.parse::<f64>().is_ok_and(f64::is_finite);
    let is_hex = cell.bytes().all(|byte| byte.is_ascii_hexdigit());
    match &column.class {
        // Without an exponent, the literal would be a decimal.
        ColumnClass::Float if !cell.contains('e') => is_number.then(|| format!("{cell}e0")),
        ColumnClass::Number | ColumnClass::Float | ColumnClass::Ordinal => is_number.then(|| cell.to_owned()),
        ColumnClass::Formatted => is_hex.then(|| format!("_utf8mb4 X'{cell}'")),
        ColumnClass::Text(charset) => (is_hex && charset.bytes().all(|byte| byte.is_ascii_alphanumeric()))
            .then(|| format!("_{charset} X'{cell}'")),
        ColumnClass::Binary => is_hex.then(|| format!("X'{cell}'")),
    }
}

/// Returns the condition that the key of a row is in `range`.
pub fn in_range(table: &Table, range: &KeyRange) -> Option<String> {
    let bound = |key: &Option<Key>, strict, last| match key {
        Some(key) => compare_key(table, key, strict, last),
        None => Some("TRUE".to_owned()),
    };
    Some(format!("{} AND {}", bound(&range.after, ">", ">")?, bound(&range.up_to, "<", "<=")?))
}

/// Compares the primary key with `key`, as in `(a > 1 OR a = 1 AND (b > 2))`. `last` is the operator for the last column,
/// and `strict` for the others. The optimizer cannot use an index for the shorter form `(a, b) > (1, 2)`.
fn compare_key(table: &Table, key: &Key, strict: &str, last: &str) -> Option<String> {
    let mut condition = None;
    for (index, column) in table.key.iter().enumerate().rev() {
        let (name, value) = (name(column)?, literal(column, key.get(index)?)?);
        condition = Some(match condition {
            None => format!("({name} {last} {value})"),
            Some(rest) if strict == "=" => format!("({name} = {value} AND {rest})"),
            Some(rest) => format!("({name} {strict} {value} OR {name} = {value} AND {rest})"),
        });
    }
    condition
}

//! The tables, keys and checksums that `compare` requests from the servers, and the interface that reads them.

pub mod queries;
pub mod scan;
pub mod table;

use std::time::Duration;

/// An InnoDB table with a primary key, or with a unique key of NOT NULL columns, which identifies its rows just as well.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    pub schema: String,
    pub name: String,
    /// The stored columns that all nodes have. Virtual columns and the start time of a row version are left out.
    pub columns: Vec<Column>,
    /// The name of the index that identifies the rows.
    pub index: String,
    /// The columns of that index, in its order.
    pub key: Vec<Column>,
}

/// A column of a [`Table`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    pub name: String,
    pub class: ColumnClass,
    /// The default is an expression that yields a different value on each node.
    pub has_volatile_default: bool,
}

/// How the values of a column are hashed and written as literals.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ColumnClass {
    /// An integer or decimal, whose text is exact.
    Number,
    /// `FLOAT` or `DOUBLE`, whose usual text is rounded.
    Float,
    /// `ENUM`, `SET` or `BIT`, which are ordered by their numbers.
    Ordinal,
    /// A date, time, UUID or IP address, whose text is exact and ASCII.
    Formatted,
    /// A string in this character set.
    Text(String),
    /// Anything else.
    Binary,
}

/// The primary key of a row: for each column, the number for the classes `Number`, `Float` and `Ordinal`, and otherwise
/// the bytes of its text in hexadecimal.
pub type Key = Vec<String>;

/// The rows whose keys are greater than `after`, and at most `up_to`. `None` means no limit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyRange {
    pub after: Option<Key>,
    pub up_to: Option<Key>,
}

/// Why a query has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RowError {
    /// The query exceeded its time limit on the server with this index.
    Timeout(usize),
    /// The query failed for this reason.
    Failed(String),
    Interrupted,
}

impl RowError {
    /// Returns the error for a result that lacks a row or a cell.
    pub fn incomplete() -> Self {
        Self::Failed("the server's response is incomplete".to_owned())
    }
}

/// The number of rows in a range, and a hash of their contents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checksum {
    pub rows: u64,
    pub hash: String,
}

/// A row as its key and one digest for each of [`Table::columns`].
pub type RowDigest = (Key, Vec<String>);

/// Reads rows from the servers, which are identified by the indexes of their catalogs. Results are parallel to `servers`.
///
/// A query for several servers must return only when all have answered, and each server must first apply all write-sets
/// that the cluster had ordered when the query began.
pub trait RowSource {
    /// Returns the key of row number `count` in the range, or `None` if it has fewer rows.
    fn boundary(&mut self, server: usize, table: &Table, range: &KeyRange, count: u64)
    -> Result<Option<Key>, RowError>;

    /// Returns the checksums of a range, and how long they took.
    fn checksums(
        &mut self,
        servers: &[usize],
        table: &Table,
        range: &KeyRange,
    ) -> Result<(Vec<Checksum>, Duration), RowError>;

    /// Returns for each server the checksums of the first `limit` rows of each table, and how long they took.
    fn table_checksums(
        &mut self,
        servers: &[usize],
        tables: &[&Table],
        limit: u64,
    ) -> Result<(Vec<Vec<Checksum>>, Duration), RowError>;

    /// Returns the digests of the rows with these keys.
    fn digests_by_key(
        &mut self,
        servers: &[usize],
        table: &Table,
        keys: &[&Key],
    ) -> Result<Vec<Vec<RowDigest>>, RowError>;

    /// Returns the digests of all rows in a range, in the order of their keys.
    fn digests(&mut self, servers: &[usize], table: &Table, range: &KeyRange) -> Result<Vec<Vec<RowDigest>>, RowError>;

    /// Returns the values of some columns of one row as text. The result is empty for a server without the row.
    fn values(
        &mut self,
        servers: &[usize],
        table: &Table,
        key: &Key,
        columns: &[&Column],
    ) -> Result<Vec<Vec<String>>, RowError>;

    /// Waits between two readings of the same rows.
    fn pause(&mut self, duration: Duration);

    /// Reports that `rows` of an estimated `total` have been compared.
    fn report_progress(&mut self, rows: u64, total: u64);
}

/// A [`RowSource`] that also runs other queries.
pub trait QuerySource: RowSource {
    /// Runs a query whose first cell is `row` on the servers, and returns the other cells of the rows of each. `query` is
    /// `None` if it could not be written safely, which is an error.
    fn select(&mut self, servers: &[usize], query: Option<String>) -> Result<Vec<Vec<Vec<String>>>, RowError>;
}

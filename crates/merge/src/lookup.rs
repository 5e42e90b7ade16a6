//! Reads the keys, hashes and values of rows from one or both sides.

use std::collections::HashMap;

use galera_rca_rows::queries::{in_range, key_cell, key_cells, readable_literal, select, with_keys};
use galera_rca_rows::{Key, KeyRange, QuerySource, RowError};

use crate::schema::{KeyPart, KeyedTable};

/// What identifies a row and its version.
#[derive(Clone)]
pub(crate) struct RowVersion {
    pub key: Key,
    pub hash: u64,
    /// The length of its strings.
    pub bytes: usize,
}

/// A row with its values.
pub(crate) struct Row {
    pub version: RowVersion,
    /// The literal for each of [`KeyedTable::fields`], or `None` for NULL.
    pub values: Vec<Option<String>>,
}

impl Row {
    /// Returns the condition that a row has this row's values in the columns of a key. Returns `None` if one of them is
    /// NULL, to which no key applies.
    pub(crate) fn condition(&self, parts: &[KeyPart]) -> Option<String> {
        let mut comparisons = Vec::new();
        for KeyPart { name, field, prefix } in parts {
            let value = self.values[*field].as_ref()?;
            comparisons.push(match prefix {
                Some(length) => format!("LEFT({name}, {length}) = LEFT({value}, {length})"),
                None => format!("{name} = {value}"),
            });
        }
        Some(comparisons.join(" AND "))
    }
}

/// The queries for one table.
pub(crate) struct TableReader<'a> {
    pub source: &'a mut dyn QuerySource,
    pub table: &'a KeyedTable,
}

impl TableReader<'_> {
    /// Returns for each of `servers` the versions of its rows in `range`, in the order of their keys.
    pub(crate) fn versions_in(
        &mut self,
        servers: &[usize],
        range: &KeyRange,
    ) -> Result<Vec<Vec<RowVersion>>, RowError> {
        let table = &self.table.table;
        let query =
            self.version_cells().zip(in_range(table, range)).and_then(|(cells, rows)| select(table, &cells, &rows));

        let mut versions = Vec::new();
        for rows in self.source.select(servers, query)? {
            let of_server: Result<_, _> = rows.into_iter().map(|cells| Ok(self.split_version(cells)?.0)).collect();
            versions.push(of_server?);
        }
        Ok(versions)
    }

    /// Returns the rows that `server` has with exactly these keys.
    pub(crate) fn rows_with(&mut self, server: usize, keys: &[&Key]) -> Result<HashMap<Key, Row>, RowError> {
        let mut rows = HashMap::new();
        if keys.is_empty() {
            return Ok(rows);
        }

        let query = || {
            let values: Option<Vec<_>> = self.table.fields.iter().map(|field| key_cell(&field.column)).collect();
            let cells = format!("{}, {}", self.version_cells()?, values?.join(", "));
            select(&self.table.table, &cells, &with_keys(&self.table.table, keys)?)
        };
        let query = query();
        for cells in self.source.select(&[server], query)?.concat() {
            let (version, cells) = self.split_version(cells)?;
            if cells.len() != self.table.fields.len() {
                return Err(RowError::incomplete());
            }

            let mut values = Vec::new();
            for (field, cell) in self.table.fields.iter().zip(cells) {
                // Every other cell is a number or hexadecimal.
                let literal =
                    (cell != "NULL").then(|| readable_literal(&field.column, &cell).ok_or_else(RowError::incomplete));
                values.push(literal.transpose()?);
            }
            rows.insert(version.key.clone(), Row { version, values });
        }
        Ok(rows)
    }

    /// Returns for each of `servers`, and there for each of `conditions`, a row that meets it. The servers evaluate the
    /// conditions, because only they know which values a collation takes as equal.
    pub(crate) fn find<const N: usize>(
        &mut self,
        servers: [usize; N],
        conditions: &[Option<String>],
    ) -> Result<[Vec<Option<RowVersion>>; N], RowError> {
        let mut found = servers.map(|_| vec![None; conditions.len()]);
        let (mut tests, mut alternatives) = (Vec::new(), Vec::new());
        for (number, condition) in conditions.iter().enumerate() {
            tests.extend(condition.iter().map(|condition| format!("IF({condition}, {number}, NULL)")));
            alternatives.extend(condition.as_deref());
        }
        if tests.is_empty() {
            return Ok(found);
        }

        let (tests, name, alternatives) = (tests.join(", "), &self.table.name, alternatives.join(" OR "));
        let query = self.version_cells().map(|cells| {
            format!("SELECT 'row' AS fact, {cells}, CONCAT_WS(',', {tests}) AS met FROM {name} WHERE {alternatives}")
        });
        for (of_server, rows) in found.iter_mut().zip(self.source.select(&servers, query)?) {
            for cells in rows {
                let (version, met) = self.split_version(cells)?;
                for number in met.concat().split(',').filter_map(|number| number.parse::<usize>().ok()) {
                    *of_server.get_mut(number).ok_or_else(RowError::incomplete)? = Some(version.clone());
                }
            }
        }
        Ok(found)
    }

    fn version_cells(&self) -> Option<String> {
        Some(format!("{}, {}, {}", key_cells(&self.table.table)?, self.table.hash, self.table.size))
    }

    /// Parses the cells of [`Self::version_cells`], and returns those that follow them too.
    fn split_version(&self, mut cells: Vec<String>) -> Result<(RowVersion, Vec<String>), RowError> {
        let key_length = self.table.table.key.len();
        let number = |index: usize| cells.get(index).and_then(|cell| cell.parse::<u64>().ok());
        let (hash, bytes) = number(key_length).zip(number(key_length + 1)).ok_or_else(RowError::incomplete)?;

        let rest = cells.split_off(key_length + 2);
        cells.truncate(key_length);
        Ok((RowVersion { key: cells, hash, bytes: bytes as usize }, rest))
    }
}

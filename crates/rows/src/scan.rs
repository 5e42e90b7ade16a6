//! Divides a table into ranges of its key, and splits those whose checksums differ until they are small.

use std::time::Duration;

use crate::{KeyRange, RowError, RowSource, Table};

/// The rows of a table's first checksum query.
pub const FIRST_CHUNK_ROWS: u64 = 4_000;

/// A range with no more rows is not split after a timeout.
const MIN_CHUNK_ROWS: u64 = 125;

/// The duration that a checksum query should have. It bounds how long a snapshot stays open.
const TARGET_QUERY_TIME: Duration = Duration::from_millis(400);

/// Receives the ranges of a [`RangeScan`], in the order of their keys.
pub trait RangeVisitor {
    fn source(&mut self) -> &mut dyn RowSource;

    /// Is called before each checksum query. `is_outermost` is false within a range that has been split.
    fn before_chunk(&mut self, _is_outermost: bool) -> Result<(), RowError> {
        Ok(())
    }

    /// Takes a range that has at most `rows` rows on any server. `differs` says whether its checksums do.
    fn visit(&mut self, range: &KeyRange, rows: u64, differs: bool) -> Result<(), RowError>;
}

/// The comparison of the checksums of one table.
pub struct RangeScan<'a> {
    /// The servers to compare. The first one supplies the boundaries, unless another has more rows.
    pub servers: &'a [usize],
    pub table: &'a Table,
    /// A range that differs is split if it has more than twice this many rows.
    pub leaf_rows: u64,
    /// Limits the rows of one checksum query.
    pub max_rows: u64,
}

impl RangeScan<'_> {
    /// Passes every range of the table to `visitor`.
    pub fn run(&self, visitor: &mut dyn RangeVisitor) -> Result<(), RowError> {
        self.compare_range(visitor, KeyRange::default(), self.servers[0], FIRST_CHUNK_ROWS, self.max_rows)
    }

    /// Compares a range in chunks whose boundaries come from the server `reference`. The chunks start with `chunk_rows`
    /// rows, and are resized up to `max_rows` to take about [`TARGET_QUERY_TIME`].
    fn compare_range(
        &self,
        visitor: &mut dyn RangeVisitor,
        mut remaining: KeyRange,
        reference: usize,
        mut chunk_rows: u64,
        max_rows: u64,
    ) -> Result<(), RowError> {
        loop {
            visitor.before_chunk(max_rows == self.max_rows)?;
            let boundary = match visitor.source().boundary(reference, self.table, &remaining, chunk_rows) {
                Err(RowError::Timeout(_)) if chunk_rows > MIN_CHUNK_ROWS => {
                    chunk_rows /= 8;
                    continue;
                }
                result => result?,
            };
            if boundary.is_some() && boundary == remaining.after {
                return Err(RowError::Failed("the primary key cannot be split into ranges".to_owned()));
            }

            let chunk =
                KeyRange { after: remaining.after.clone(), up_to: boundary.clone().or(remaining.up_to.clone()) };
            let elapsed = self.compare_chunk(visitor, &chunk, reference, chunk_rows)?;
            if chunk.up_to == remaining.up_to {
                return Ok(());
            }

            remaining.after = boundary;
            let resized = (chunk_rows as f64 * resize_factor(elapsed)) as u64;
            chunk_rows = resized.clamp(max_rows.min(MIN_CHUNK_ROWS), max_rows);
        }
    }

    /// Compares a range that has at most `chunk_rows` rows on the server `reference`, and returns how long its checksums
    /// took.
    fn compare_chunk(
        &self,
        visitor: &mut dyn RangeVisitor,
        chunk: &KeyRange,
        reference: usize,
        chunk_rows: u64,
    ) -> Result<Duration, RowError> {
        let (checksums, elapsed) = match visitor.source().checksums(self.servers, self.table, chunk) {
            // The slow server may have many more rows in this range, so the smaller chunks follow its keys.
            Err(RowError::Timeout(server)) if chunk_rows > MIN_CHUNK_ROWS => {
                self.compare_range(visitor, chunk.clone(), server, chunk_rows / 8, chunk_rows / 2)?;
                return Ok(Duration::MAX);
            }
            result => result?,
        };

        let sizes = checksums.iter().map(|checksum| checksum.rows).zip(self.servers.iter().copied());
        let (rows, largest) = sizes.max().unwrap_or((0, reference));
        let differs = checksums.iter().any(|checksum| *checksum != checksums[0]);
        if differs && rows > 2 * self.leaf_rows {
            let smaller = (rows / 8).clamp(self.leaf_rows, self.max_rows);
            self.compare_range(visitor, chunk.clone(), largest, smaller, smaller)?;
        } else {
            visitor.visit(chunk, rows, differs)?;
        }
        Ok(elapsed)
    }
}

/// Returns by how much to resize a query that took `elapsed`, so that the next one takes about [`TARGET_QUERY_TIME`].
pub fn resize_factor(elapsed: Duration) -> f64 {
    (TARGET_QUERY_TIME.as_secs_f64() / elapsed.as_secs_f64()).clamp(0.125, 4.0)
}

//! Finds the rows in which the losing side differs, and decides for each whether it can be inserted.
//!
//! A row is inserted only if the cluster has no row with any of its unique keys, and each of its parents is either equal on
//! both sides or inserted before it. Every other row is a conflict.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::io;

use galera_rca_rows::scan::{RangeScan, RangeVisitor};
use galera_rca_rows::{Key, KeyRange, QuerySource, RowError, RowSource};

use crate::lookup::{Row, RowVersion, TableReader};
use crate::schema::{KeyedTable, Schema};
use crate::statements::{self, Conflict, ParentTest};
use crate::{Merge, MergeError};

/// A range with up to twice this many rows is compared by the hashes of its rows.
const LEAF_ROWS: u64 = 20_000;

/// Limit the rows that are decided together. A server compares each row that it finds with every row of the batch.
const BATCH_ROWS: usize = 200;
const BATCH_BYTES: usize = 1 << 20;

/// A longer row of the cluster is listed only by its key.
const MAX_LISTED_BYTES: usize = 64 << 10;

/// The errors with which a server reports a corrupt or crashed table, or one that its engine has lost.
const DAMAGE_ERRORS: [&str; 6] =
    ["ERROR 1034 ", "ERROR 1194 ", "ERROR 1195 ", "ERROR 1712 ", "ERROR 1877 ", "ERROR 1932 "];

/// What has been found in one table.
#[derive(Clone, Copy, Default)]
pub(crate) struct Counts {
    pub inserts: u64,
    pub conflicts: u64,
    pub only_in_cluster: u64,
    /// Whether the scan has ended early, because a server has found damage.
    pub is_damaged: bool,
}

/// Receives the lines for each row. `table` is an index into [`Schema::tables`].
pub(crate) trait Lines {
    fn add_insert(&mut self, table: usize, line: &str) -> io::Result<()>;
    fn add_conflict(&mut self, table: usize, lines: &str) -> io::Result<()>;
}

/// A row of the losing side that the cluster does not have as it is.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// The cells of its key, separated by commas, which none of them contains.
    key: Box<str>,
    bytes: u32,
}

/// Identifies a row by a hash of its table and key.
type RowId = u64;

/// What the two sides have where a row refers to, or could collide with, another.
struct Neighbors {
    /// The row of the cluster with the same key.
    same_key: Option<RowVersion>,
    /// The first other unique key on which the row collides, with the row of the cluster.
    collision: Option<(usize, RowVersion)>,
    /// For each foreign key, the parent on the losing side and in the cluster.
    parents: Vec<[Option<RowVersion>; 2]>,
}

enum Decision<'a> {
    /// The cluster has received the same row in the meantime.
    Equal,
    Insert(Vec<ParentTest<'a>>),
    /// The row is decided again when this parent has been inserted.
    Wait(RowId),
    Conflict(Conflict<'a>),
}

/// The state of a merge across all tables.
pub(crate) struct Classifier<'a> {
    merge: &'a Merge<'a>,
    schema: &'a Schema,
    source: &'a mut dyn QuerySource,
    lines: &'a mut dyn Lines,
    /// The table that is being scanned.
    current: usize,
    counts: Vec<Counts>,
    ids: RandomState,
    /// The inserted rows of the tables that are parents.
    inserted: HashSet<RowId>,
    /// The rows whose parent may still be inserted, each after that parent and its own table.
    waiting: BTreeSet<(RowId, usize, Candidate)>,
    /// For each table, whether more of its rows may be inserted: its scan has not ended, or a row of it has had to wait.
    is_open: Vec<bool>,
    /// Whether a row of the current table has had to wait.
    has_waited: bool,
    /// The rows to decide next, each after its table.
    queue: VecDeque<(usize, Candidate)>,
    compared_rows: u64,
    estimated_rows: u64,
    /// The error of a write, which the scan cannot return.
    write_error: Option<io::Error>,
}

impl<'a> Classifier<'a> {
    pub(crate) fn new(
        merge: &'a Merge<'a>,
        schema: &'a Schema,
        source: &'a mut dyn QuerySource,
        lines: &'a mut dyn Lines,
    ) -> Self {
        let mut is_open = vec![false; schema.tables.len()];
        schema.order.iter().for_each(|table| is_open[*table] = true);
        let estimates = schema.order.iter().map(|table| schema.tables[*table].estimated_rows);
        Self {
            merge,
            schema,
            source,
            lines,
            current: 0,
            counts: vec![Counts::default(); schema.tables.len()],
            ids: RandomState::new(),
            inserted: HashSet::new(),
            waiting: BTreeSet::new(),
            is_open,
            has_waited: false,
            queue: VecDeque::new(),
            compared_rows: 0,
            estimated_rows: estimates.fold(0, u64::saturating_add),
            write_error: None,
        }
    }

    /// Merges all tables, and returns the counts for each of [`Schema::tables`].
    pub(crate) fn run(mut self) -> Result<Vec<Counts>, MergeError> {
        match (self.merge_tables(), self.write_error) {
            (_, Some(error)) => Err(error.into()),
            (Err(error), None) => Err(MergeError::reading(&self.schema.tables[self.current].label, error)),
            (Ok(()), None) => Ok(self.counts),
        }
    }

    fn merge_tables(&mut self) -> Result<(), RowError> {
        let (schema, servers) = (self.schema, self.servers());
        for &index in &schema.order {
            self.current = index;
            let table = &schema.tables[index].table;
            // While rows of other tables wait for a parent, giving up this table could drop them without notice.
            let is_independent = self.waiting.is_empty();
            match (RangeScan { servers: &servers, table, leaf_rows: LEAF_ROWS, max_rows: 2 * LEAF_ROWS }).run(self) {
                Err(RowError::Failed(reason)) if is_independent && reports_damage(&reason) => {
                    self.counts[index].is_damaged = true;
                    self.queue.clear();
                    self.waiting.clear();
                }
                result => result?,
            }
            self.is_open[index] = std::mem::take(&mut self.has_waited);
        }

        // These wait for a conflict, or for each other.
        self.is_open.fill(false);
        self.queue.extend(std::mem::take(&mut self.waiting).into_iter().map(|(_, table, row)| (table, row)));
        self.queue.make_contiguous().sort_by_key(|(table, _)| *table);
        self.decide_queue()
    }

    /// Returns the indexes of the losing side and of the cluster.
    fn servers(&self) -> [usize; 2] {
        [self.merge.losing.index, self.merge.cluster.index]
    }

    fn reader<'r>(&'r mut self, table: &'r KeyedTable) -> TableReader<'r> {
        TableReader { source: &mut *self.source, table }
    }

    /// Queues the rows of the losing side in `range` that the cluster lacks or has with other values.
    fn queue_differences(&mut self, range: &KeyRange) -> Result<(), RowError> {
        let (table, servers) = (&self.schema.tables[self.current], self.servers());
        let versions = self.reader(table).versions_in(&servers, range)?;
        let [losing, cluster] = &versions[..] else { return Err(RowError::incomplete()) };

        let mut hashes: HashMap<&Key, u64> = cluster.iter().map(|row| (&row.key, row.hash)).collect();
        for row in losing {
            if hashes.remove(&row.key) != Some(row.hash) {
                let bytes = u32::try_from(row.bytes).unwrap_or(u32::MAX);
                self.queue.push_back((self.current, Candidate { key: row.key.join(",").into(), bytes }));
            }
        }
        self.counts[self.current].only_in_cluster += hashes.len() as u64;
        Ok(())
    }

    /// Decides the queued rows in batches of one table, and with them those whose parents they are.
    fn decide_queue(&mut self) -> Result<(), RowError> {
        while let Some((table, first)) = self.queue.pop_front() {
            let mut bytes = first.bytes as usize;
            let mut batch = vec![first];
            while batch.len() < BATCH_ROWS
                && let Some((_, next)) =
                    self.queue.pop_front_if(|(own, next)| *own == table && bytes + next.bytes as usize <= BATCH_BYTES)
            {
                bytes += next.bytes as usize;
                batch.push(next);
            }
            self.decide_batch(table, batch)?;
        }
        Ok(())
    }

    fn decide_batch(&mut self, index: usize, candidates: Vec<Candidate>) -> Result<(), RowError> {
        let (table, [losing, cluster]) = (&self.schema.tables[index], self.servers());
        let (candidates, rows) = self.read_rows(index, candidates, losing)?;
        let neighbors = self.find_neighbors(table, &rows)?;

        let rivals =
            neighbors.iter().filter_map(|own| own.same_key.as_ref().or(own.collision.as_ref().map(|(_, row)| row)));
        let listed = Vec::from_iter(rivals.filter(|rival| rival.bytes <= MAX_LISTED_BYTES).map(|rival| &rival.key));
        let rivals = self.reader(table).rows_with(cluster, &listed)?;

        for ((candidate, row), neighbors) in candidates.into_iter().zip(&rows).zip(&neighbors) {
            // The scan has taken a key that differs only in case, for example, as one that only the cluster has.
            if neighbors.same_key.as_ref().is_some_and(|rival| rival.key != row.version.key) {
                self.counts[index].only_in_cluster = self.counts[index].only_in_cluster.saturating_sub(1);
            }

            let conflict = match self.decide(index, row, neighbors) {
                Decision::Equal => continue,
                Decision::Wait(parent) => {
                    self.waiting.insert((parent, index, candidate));
                    self.has_waited = true;
                    continue;
                }
                Decision::Insert(parents) => match statements::insert(table, row, &parents) {
                    (_, longest) if longest > self.merge.max_statement_bytes() => {
                        statements::oversized_row(table, &row.version.key)
                    }
                    (line, _) => {
                        self.add_insert(index, row, &line)?;
                        continue;
                    }
                },
                Decision::Conflict(conflict) => statements::conflict(self.merge, table, row, &conflict, &rivals),
            };
            self.add_conflict(index, &conflict)?;
        }
        Ok(())
    }

    /// Reads the values of the candidates, and returns those that are small enough with their rows.
    fn read_rows(
        &mut self,
        index: usize,
        candidates: Vec<Candidate>,
        server: usize,
    ) -> Result<(Vec<Candidate>, Vec<Row>), RowError> {
        let table = &self.schema.tables[index];
        let (mut readable, mut keys) = (Vec::new(), Vec::new());
        for candidate in candidates {
            let key = Vec::from_iter(candidate.key.split(',').map(str::to_owned));
            // In hexadecimal, a value has twice its length, and a server returns NULL for one that exceeds its limit.
            if 2 * candidate.bytes as usize >= self.merge.max_statement_bytes() {
                self.add_conflict(index, &statements::oversized_row(table, &key))?;
            } else {
                readable.push(candidate);
                keys.push(key);
            }
        }

        let mut rows = self.reader(table).rows_with(server, &Vec::from_iter(&keys))?;
        let rows: Option<Vec<Row>> = keys.iter().map(|key| rows.remove(key)).collect();
        let vanished =
            || RowError::Failed("a row of the losing side has changed, or cannot be read by its key".to_owned());
        Ok((readable, rows.ok_or_else(vanished)?))
    }

    fn find_neighbors(&mut self, table: &'a KeyedTable, rows: &[Row]) -> Result<Vec<Neighbors>, RowError> {
        let (schema, servers @ [_, cluster]) = (self.schema, self.servers());
        let [same_keys] =
            self.reader(table).find([cluster], &Vec::from_iter(rows.iter().map(|row| row.condition(&table.key))))?;
        let mut all = Vec::from_iter(same_keys.into_iter().map(|same_key| Neighbors {
            same_key,
            collision: None,
            parents: Vec::new(),
        }));

        // Only a row that is new so far needs the further queries.
        let conditions = |all: &[Neighbors], parts| {
            let is_new = |own: &Neighbors| own.same_key.is_none() && own.collision.is_none();
            Vec::from_iter(rows.iter().zip(all).map(|(row, own)| row.condition(parts).filter(|_| is_new(own))))
        };
        for (number, key) in table.unique_keys.iter().enumerate() {
            let [found] = self.reader(table).find([cluster], &conditions(&all, &key.parts))?;
            for (own, rival) in all.iter_mut().zip(found) {
                own.collision = own.collision.take().or(rival.map(|rival| (number, rival)));
            }
        }
        for key in &table.foreign_keys {
            let [losing, cluster] = match key.parent {
                Some(parent) => self.reader(&schema.tables[parent]).find(servers, &conditions(&all, &key.parts))?,
                None => servers.map(|_| vec![None; rows.len()]),
            };
            for ((own, losing), cluster) in all.iter_mut().zip(losing).zip(cluster) {
                own.parents.push([losing, cluster]);
            }
        }
        Ok(all)
    }

    fn decide<'r>(&self, index: usize, row: &Row, neighbors: &'r Neighbors) -> Decision<'r>
    where
        'a: 'r,
    {
        let table = &self.schema.tables[index];
        match (&neighbors.same_key, &neighbors.collision) {
            (Some(rival), _) if rival.hash == row.version.hash => return Decision::Equal,
            (Some(rival), _) => return Decision::Conflict(Conflict::OtherValues(rival)),
            (None, Some((key, rival))) => {
                return Decision::Conflict(Conflict::Collision(&table.unique_keys[*key], rival));
            }
            (None, None) => {}
        }

        let (mut tests, mut awaited) = (Vec::new(), None);
        for (key, versions) in table.foreign_keys.iter().zip(&neighbors.parents) {
            let Some(condition) = row.condition(&key.parts) else { continue };
            let Some(parent) = key.parent else { return Decision::Conflict(Conflict::Parent(key)) };
            let test = |hash| ParentTest { table: &self.schema.tables[parent], condition, hash };
            match versions {
                [Some(losing), Some(cluster)] if losing.hash == cluster.hash => tests.push(test(None)),
                [Some(losing), None] if parent == index && losing.key == row.version.key => {}
                [Some(losing), None] if self.inserted.contains(&self.id(parent, &losing.key)) => {
                    tests.push(test(Some(losing.hash)));
                }
                [Some(losing), None] if self.is_open[parent] => awaited = Some(self.id(parent, &losing.key)),
                _ => return Decision::Conflict(Conflict::Parent(key)),
            }
        }
        awaited.map_or(Decision::Insert(tests), Decision::Wait)
    }

    fn id(&self, table: usize, key: &Key) -> RowId {
        self.ids.hash_one((table, key))
    }

    /// Writes the line that inserts `row`, and queues the rows that have waited for it.
    fn add_insert(&mut self, table: usize, row: &Row, line: &str) -> Result<(), RowError> {
        self.counts[table].inserts += 1;
        if self.schema.tables[table].is_parent {
            let id = self.id(table, &row.version.key);
            self.inserted.insert(id);
            let children = (id, 0, Candidate::default())..(id, usize::MAX, Candidate::default());
            for (_, child_table, child) in self.waiting.extract_if(children, |_| true) {
                self.queue.push_back((child_table, child));
            }
        }
        let result = self.lines.add_insert(table, line);
        self.keep_error(result)
    }

    fn add_conflict(&mut self, table: usize, lines: &str) -> Result<(), RowError> {
        self.counts[table].conflicts += 1;
        let result = self.lines.add_conflict(table, lines);
        self.keep_error(result)
    }

    /// Ends the scan after a failed write.
    fn keep_error(&mut self, result: io::Result<()>) -> Result<(), RowError> {
        self.write_error = result.err();
        self.write_error.as_ref().map_or(Ok(()), |_| Err(RowError::Interrupted))
    }
}

impl RangeVisitor for Classifier<'_> {
    fn source(&mut self) -> &mut dyn RowSource {
        &mut *self.source
    }

    fn visit(&mut self, range: &KeyRange, rows: u64, differs: bool) -> Result<(), RowError> {
        if differs {
            self.queue_differences(range)?;
            self.decide_queue()?;
        }
        self.compared_rows += rows;
        self.source.report_progress(self.compared_rows, self.estimated_rows.max(self.compared_rows));
        Ok(())
    }
}

fn reports_damage(error: &str) -> bool {
    DAMAGE_ERRORS.iter().any(|code| error.contains(code))
}

//! Compares the rows of tables while the cluster takes writes, without locks and without a common snapshot.
//!
//! Every query first waits until its node has applied all earlier write-sets (`wsrep_sync_wait`). A range of keys whose
//! checksums are equal on all nodes is equal. Otherwise it is split until its rows can be compared one by one. A row is
//! equal as soon as one reading says so, since a write in progress makes it differ only briefly. It differs if each node
//! returns the same version in several consecutive readings: had a write changed it, some node would have changed too.
//!
//! Each query takes a round trip, so small tables are hashed together, and differing rows are read again together.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_rows::scan::{FIRST_CHUNK_ROWS, RangeScan, RangeVisitor, resize_factor};
use galera_rca_rows::table::{TableSelector, describe_key, describe_table, is_known_to_be_empty};
use galera_rca_rows::{Column, Key, KeyRange, RowDigest, RowError, RowSource, Table};

use super::Disclosure;
use super::observation::{Gap, Node, Observation, Reading, describe_values, label_versions, object_names, objects};
use galera_rca_rows::table::ObjectFacts;

/// The reason for everything that was left when the user interrupted the comparison.
pub(super) const INTERRUPTED: &str = "the comparison was interrupted";

/// A range with at most this many rows is compared row by row.
const LEAF_ROWS: u64 = 1_000;

/// The least and the most small tables in one query, which holds metadata locks on all of them.
const BATCH_TABLES: (usize, usize) = (10, 50);

/// Limits the keys that one query lists.
const MAX_QUERY_KEYS: usize = 500;

/// Limits the rows of one checksum query.
const MAX_CHUNK_ROWS: u64 = 250_000;

/// The number of consecutive readings that confirm a difference. Two are enough unless a row changes back and forth.
const CONFIRMING_READINGS: u32 = 8;

/// A row that is neither equal nor confirmed after this many readings is reported as not compared.
const MAX_READINGS: u32 = 40;

/// The comparison of a table ends once this many rows differ, because the repair no longer depends on the rest.
const MAX_DIFFERENT_ROWS: usize = 1_000;

/// The number of rows per table whose values are fetched on request.
const MAX_SHOWN_ROWS: usize = 5;

/// How much has been compared.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Totals {
    /// The tables that were compared completely.
    pub tables: u64,
    pub rows: u64,
    /// The tables that may have rows, and that no selector matches.
    pub unselected_tables: u64,
    estimated_rows: u64,
}

/// Compares the selected tables, and adds the observations and gaps to `reading`.
pub(super) fn compare(reading: &mut Reading<'_>, selectors: &[TableSelector], source: &mut dyn RowSource) -> Totals {
    let nodes = readable_nodes(reading);
    let mut totals = Totals::default();
    let tables = select_tables(reading, &nodes, selectors, &mut totals);

    let servers: Vec<usize> = nodes.iter().map(|node| node.index).collect();
    for table in without_equal_small_tables(&tables, &servers, source, &mut totals) {
        compare_table(reading, &nodes, &servers, table, source, &mut totals);
    }
    totals
}

/// Returns the selected tables that can be compared, each with its estimated number of rows. Records a gap for the
/// others, and for each selector that matches nothing.
fn select_tables(
    reading: &mut Reading<'_>,
    nodes: &[Node<'_>],
    selectors: &[TableSelector],
    totals: &mut Totals,
) -> Vec<(Table, u64)> {
    let mut tables = Vec::new();
    let mut matched = BTreeSet::new();
    for ((schema, name), facts) in objects(nodes, &["schema", "table", "column", "index", "size"]) {
        let selecting = selectors.iter().filter(|selector| selector.matches(schema, name)).map(TableSelector::as_str);
        let selecting: Vec<&str> = selecting.collect();
        let is_table = is_base_table(&facts);
        matched.extend(selecting.iter().copied().filter(|selector| is_table || *selector == schema));

        if !is_table || facts.iter().all(is_known_to_be_empty) {
            continue;
        }
        if selecting.is_empty() {
            totals.unselected_tables += 1;
        } else if let Some(table) = comparable_table(reading, schema, name, &facts) {
            let rows = estimated_rows(&facts).unwrap_or(0);
            totals.estimated_rows = totals.estimated_rows.saturating_add(rows);
            tables.push((table, rows));
        }
    }

    for selector in selectors.iter().map(TableSelector::as_str).filter(|selector| !matched.contains(selector)) {
        let why = if nodes.is_empty() { "fewer than two nodes can be read" } else { "no such user database or table" };
        let names = selector.split('.').map(|name| (NameKind::Table, name.to_owned())).collect();
        reading.gaps.push(Gap { names, ..Gap::new(format!("rows of {selector}"), why) });
    }
    tables
}

/// Returns whether an object is a table on any node. Views have no rows of their own, and the state of a sequence
/// legitimately differs.
fn is_base_table(facts: &[ObjectFacts<'_>]) -> bool {
    let mut definitions = facts.iter().flatten().filter(|fact| fact.kind == "table");
    definitions.any(|fact| !fact.value.starts_with("VIEW") && !fact.value.starts_with("SEQUENCE"))
}

/// Returns the number of rows that the first node reports for a table.
fn estimated_rows(facts: &[ObjectFacts<'_>]) -> Option<u64> {
    facts.first()?.iter().find(|fact| fact.kind == "size")?.value.parse().ok()
}

/// Describes a table, and records a gap if its rows or some of its columns cannot be compared.
fn comparable_table(reading: &mut Reading<'_>, schema: &str, name: &str, facts: &[ObjectFacts<'_>]) -> Option<Table> {
    let mut names = object_names(schema, name);
    let (table, skipped) = match describe_table(schema, name, facts) {
        Ok(description) => description,
        Err(reason) => {
            reading.gaps.push(Gap { names, ..Gap::new(format!("rows of {schema}.{name}"), reason) });
            return None;
        }
    };

    if !skipped.is_empty() {
        let what = format!("column {} of {schema}.{name}", skipped.join(", "));
        names.extend(skipped.into_iter().map(|column| (NameKind::ColumnOrKey, column)));
        reading.gaps.push(Gap { names, ..Gap::new(what, "its definition differs between the nodes") });
    }
    Some(table)
}

/// Compares the rows of one table, and adds the observations and gaps to `reading`. `servers` are the indexes of
/// `nodes`.
fn compare_table(
    reading: &mut Reading<'_>,
    nodes: &[Node<'_>],
    servers: &[usize],
    table: &Table,
    source: &mut dyn RowSource,
    totals: &mut Totals,
) {
    let mut scan = TableScan {
        source: &mut *source,
        servers,
        table,
        totals: &mut *totals,
        suspects: Vec::new(),
        different: Vec::new(),
        unstable: Vec::new(),
    };
    let result = RangeScan { servers, table, leaf_rows: LEAF_ROWS, max_rows: MAX_CHUNK_ROWS }.run(&mut scan);
    let result = result.and(scan.confirm_suspects());
    let TableScan { different, unstable, .. } = scan;

    totals.tables += u64::from(result.is_ok() && unstable.is_empty());
    record_uncompared_rows(reading, table, &unstable, result.err());

    for (number, row) in different.iter().enumerate() {
        let shows_values = reading.options.disclosure == Disclosure::Values && number < MAX_SHOWN_ROWS;
        let columns = row.differing_columns(table);
        let values = if shows_values { source.values(servers, table, &row.key, &columns).ok() } else { None };
        let observation = describe_row(reading, nodes, table, row, values);
        reading.observations.extend(observation);
    }
}

/// Records a gap for the `unstable` rows of a table, and one for the rows that were left after an `error`.
fn record_uncompared_rows(reading: &mut Reading<'_>, table: &Table, unstable: &[Key], error: Option<RowError>) {
    let object = format!("{}.{}", table.schema, table.name);
    let mut names = object_names(&table.schema, &table.name);
    names.extend(table.key.iter().map(|column| (NameKind::ColumnOrKey, column.name.clone())));

    if let Some(key) = unstable.first() {
        let first = format!(", starting at {}", describe_key(table, key));
        let what = format!("rows of {object} ({}{})", unstable.len(), reading.disclose(&first, ""));
        reading.gaps.push(Gap { names: names.clone(), ..Gap::new(what, "they kept changing") });
    }

    if let Some(error) = error {
        let why = match error {
            RowError::Timeout(_) => "even a small query timed out; increase --timeout".to_owned(),
            RowError::Failed(reason) => reason,
            RowError::Interrupted => INTERRUPTED.to_owned(),
        };
        reading.gaps.push(Gap { names, ..Gap::new(format!("the remaining rows of {object}"), why) });
    }
}

/// Compares the small tables in batches, and returns all tables that were not found to be equal. Each of `tables` comes
/// with its estimated number of rows.
fn without_equal_small_tables<'t>(
    tables: &'t [(Table, u64)],
    servers: &[usize],
    source: &mut dyn RowSource,
    totals: &mut Totals,
) -> Vec<&'t Table> {
    let mut small = tables.iter().filter(|(_, rows)| *rows <= FIRST_CHUNK_ROWS).map(|(table, _)| table).peekable();
    let mut equal = BTreeSet::new();
    let (min_count, max_count) = BATCH_TABLES;
    let mut count = min_count;
    while small.peek().is_some() {
        let batch = Vec::from_iter(small.by_ref().take(count));
        // The comparison of each single table reports the error, if it persists.
        let Ok((checksums, elapsed)) = source.table_checksums(servers, &batch, FIRST_CHUNK_ROWS + 1) else {
            count = min_count;
            continue;
        };
        for (index, (table, first)) in batch.iter().zip(&checksums[0]).enumerate() {
            if first.rows <= FIRST_CHUNK_ROWS && checksums.iter().all(|of_server| of_server.get(index) == Some(first)) {
                equal.insert((&table.schema, &table.name));
                totals.tables += 1;
                totals.rows += first.rows;
            }
        }
        source.report_progress(totals.rows, totals.estimated_rows.max(totals.rows));
        count = ((count as f64 * resize_factor(elapsed)) as usize).clamp(min_count, max_count);
    }
    tables.iter().map(|(table, _)| table).filter(|table| !equal.contains(&(&table.schema, &table.name))).collect()
}

/// Returns the nodes whose rows can be compared, or none if there are fewer than two. Records a gap for the others.
fn readable_nodes<'a>(reading: &mut Reading<'a>) -> Vec<Node<'a>> {
    let mut nodes = Vec::new();
    for node in &reading.nodes {
        let access = if node.catalog.is_wsrep_on() {
            node.catalog.check_access(&["tables", "columns", "indexes"], &[])
        } else {
            Err("a query cannot wait for pending write-sets while wsrep_on is OFF".to_owned())
        };
        match access.and_then(|()| node.catalog.check_access(&[], &["SELECT"])) {
            Ok(()) => nodes.push(node.clone()),
            Err(reason) => reading.gaps.push(Gap::new(format!("rows on {}", node.name), reason)),
        }
    }
    if nodes.len() < 2 { Vec::new() } else { nodes }
}

/// For each node, the digests of the columns of a row, or `None` if it does not have the row.
type Versions = Vec<Option<Vec<String>>>;

fn differs(versions: &Versions) -> bool {
    versions.iter().any(|version| *version != versions[0])
}

/// Combines the rows that each node has returned.
fn versions_by_key(digests: Vec<Vec<RowDigest>>) -> BTreeMap<Key, Versions> {
    let (mut rows, node_count) = (BTreeMap::new(), digests.len());
    for (node, digests) in digests.into_iter().enumerate() {
        for (key, digest) in digests {
            rows.entry(key).or_insert_with(|| vec![None; node_count])[node] = Some(digest);
        }
    }
    rows
}

/// A row that is not the same on all nodes.
struct DifferentRow {
    key: Key,
    /// The small range in which it was found.
    range: KeyRange,
    versions: Versions,
    /// The number of consecutive readings that returned `versions`.
    stable_readings: u32,
}

impl DifferentRow {
    /// Returns the columns that differ, which are all of them if a node does not have the row.
    fn differing_columns<'t>(&self, table: &'t Table) -> Vec<&'t Column> {
        let digest = |node: usize, column: usize| self.versions[node].as_ref().and_then(|digests| digests.get(column));
        let differs = |column: usize| (1..self.versions.len()).any(|node| digest(node, column) != digest(0, column));
        table.columns.iter().enumerate().filter(|(index, _)| differs(*index)).map(|(_, column)| column).collect()
    }
}

/// The comparison of one table.
struct TableScan<'s> {
    source: &'s mut dyn RowSource,
    servers: &'s [usize],
    table: &'s Table,
    totals: &'s mut Totals,
    /// The rows that have differed in every reading so far, and are not yet confirmed.
    suspects: Vec<DifferentRow>,
    different: Vec<DifferentRow>,
    /// The keys of the rows that never held still.
    unstable: Vec<Key>,
}

impl RangeVisitor for TableScan<'_> {
    fn source(&mut self) -> &mut dyn RowSource {
        &mut *self.source
    }

    fn before_chunk(&mut self, is_outermost: bool) -> Result<(), RowError> {
        // An interruption loses the suspects, so they do not wait for more than one chunk of the whole table.
        if is_outermost || self.different.len() + self.suspects.len() >= MAX_DIFFERENT_ROWS {
            self.confirm_suspects()?;
        }
        if self.different.len() >= MAX_DIFFERENT_ROWS {
            return Err(RowError::Failed(format!("the comparison stops after {MAX_DIFFERENT_ROWS} differing rows")));
        }
        Ok(())
    }

    fn visit(&mut self, range: &KeyRange, rows: u64, differs: bool) -> Result<(), RowError> {
        if differs {
            self.find_suspects(range)?;
        }
        self.totals.rows += rows;
        self.source.report_progress(self.totals.rows, self.totals.estimated_rows.max(self.totals.rows));
        Ok(())
    }
}

impl TableScan<'_> {
    /// Reads a small range once, and adds the rows that differ to the suspects.
    fn find_suspects(&mut self, range: &KeyRange) -> Result<(), RowError> {
        let digests = self.source.digests(self.servers, self.table, range)?;
        // Only the servers know the order of the keys.
        let keys = Vec::from_iter(digests.iter().flatten().map(|(key, _)| key.clone()));
        let mut rows = versions_by_key(digests);
        for key in keys {
            if let Some(versions) = rows.remove(&key).filter(differs) {
                self.suspects.push(DifferentRow { key, range: range.clone(), versions, stable_readings: 1 });
            }
        }
        Ok(())
    }

    /// Reads the suspects until each is equal, confirmed or given up.
    fn confirm_suspects(&mut self) -> Result<(), RowError> {
        let mut suspects = std::mem::take(&mut self.suspects);
        for reading in 1..MAX_READINGS {
            if suspects.is_empty() {
                break;
            }
            // The pauses vary, so that the readings do not keep step with a periodic write.
            self.source.pause(Duration::from_millis(7 * u64::from((reading - 1) % 10)));
            let mut rows = self.read_again(&suspects)?;
            suspects.retain_mut(|row| {
                let Some(versions) = rows.remove(&row.key).filter(differs) else { return false };
                row.stable_readings = if versions == row.versions { row.stable_readings + 1 } else { 1 };
                row.versions = versions;
                true
            });
            self.different.extend(suspects.extract_if(.., |row| row.stable_readings >= CONFIRMING_READINGS));
        }
        self.unstable.extend(suspects.into_iter().map(|row| row.key));
        Ok(())
    }

    /// Returns the present versions of the suspects that still exist.
    fn read_again(&mut self, suspects: &[DifferentRow]) -> Result<BTreeMap<Key, Versions>, RowError> {
        let mut rows = BTreeMap::new();
        for batch in suspects.chunks(MAX_QUERY_KEYS) {
            let keys = Vec::from_iter(batch.iter().map(|row| &row.key));
            rows.extend(versions_by_key(self.source.digests_by_key(self.servers, self.table, &keys)?));
        }
        // A row that no node returns may have a key that its literal does not match, so only its range proves it deleted.
        let missing = Vec::from_iter(suspects.iter().filter(|row| !rows.contains_key(&row.key)));
        for of_range in missing.chunk_by(|row, next| row.range == next.range) {
            let mut in_range = versions_by_key(self.source.digests(self.servers, self.table, &of_range[0].range)?);
            rows.extend(of_range.iter().filter_map(|row| in_range.remove_entry(&row.key)));
        }
        Ok(rows)
    }
}

/// Describes a row that differs. `values` are those of its differing columns on each node, if the user asked for them.
fn describe_row(
    reading: &Reading<'_>,
    nodes: &[Node<'_>],
    table: &Table,
    row: &DifferentRow,
    values: Option<Vec<Vec<String>>>,
) -> Option<Observation> {
    let (blame, _) = reading.vote(nodes, &row.versions, |_| true)?;
    let object = format!("{}.{}", table.schema, table.name);
    let labels = label_versions(&row.versions);
    let key = describe_key(table, &row.key);
    let columns = row.differing_columns(table);
    let is_missing = row.versions.contains(&None);

    let mut subject = reading.disclose(&format!("row {key}"), "a row").to_owned();
    let mut names = object_names(&table.schema, &table.name);
    if !is_missing {
        let column_names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
        names.extend(column_names.iter().map(|name| (NameKind::ColumnOrKey, (*name).to_owned())));
        subject = format!("{subject}, column {}", column_names.join(", "));
    }

    let mut evidence = Vec::new();
    for (index, node) in nodes.iter().enumerate() {
        let cells = values.iter().filter_map(|values| values.get(index)).flatten().zip(&columns);
        let shown: Vec<String> = cells.map(|(value, column)| format!("{}={value}", column.name)).collect();
        let version = if shown.is_empty() { labels[index].clone() } else { shown.join(", ") };
        evidence.push(node.cite(None, format!("{object}, {subject}: {version}")));
    }

    let is_computed = !is_missing && columns.iter().all(|column| column.has_volatile_default);
    let rule = if is_computed { "compare-computed-values-differ" } else { "compare-rows-differ" };
    let detail = format!("{subject}: {}", describe_values(nodes, &labels));
    let key = (reading.options.disclosure != Disclosure::Names).then_some(key);
    Some(Observation { rule, object, key, detail, blame, evidence, names, ..Observation::default() })
}

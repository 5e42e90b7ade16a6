//! Decides which tables can be merged, and orders them so that parents come before their children.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_node::catalog::{Catalog, Fact};
use galera_rca_rows::queries::{row_hash, row_size};
use galera_rca_rows::table::{ObjectFacts, TableSelector, classify_column, describe_table, is_generated};
use galera_rca_rows::table::{is_known_to_be_empty, key_parts};
use galera_rca_rows::{Column, QuerySource, Table};
use galera_rca_text::printable::sanitize;
use galera_rca_text::sql::script_identifier;

use crate::{Merge, MergeError};

/// The kinds of facts that must be equal on both sides.
const DEFINITION_KINDS: [&str; 6] = ["table", "column", "srid", "index", "foreign key", "check"];

const FOREIGN_KEYS_QUERY: &str = "SELECT 'row' AS fact, TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, COLUMN_NAME, \
    REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, REFERENCED_COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE \
    WHERE REFERENCED_TABLE_NAME IS NOT NULL ORDER BY ORDINAL_POSITION";

const INSERT_TRIGGERS_QUERY: &str = "SELECT 'row' AS fact, EVENT_OBJECT_SCHEMA, EVENT_OBJECT_TABLE \
    FROM information_schema.TRIGGERS WHERE EVENT_MANIPULATION LIKE '%INSERT%'";

/// The tables of both sides.
pub(crate) struct Schema {
    /// The tables whose rows can be compared. Other tables refer to them by their indexes here.
    pub tables: Vec<KeyedTable>,
    /// The indexes of the tables to merge. A parent precedes its children, unless they form a cycle.
    pub order: Vec<usize>,
    pub excluded: Vec<ExcludedTable>,
}

/// A selected table that is not merged.
pub(crate) struct ExcludedTable {
    pub schema: String,
    pub name: String,
    pub reason: &'static str,
    pub is_on_losing_side: bool,
}

/// A table with a key that both sides have.
pub(crate) struct KeyedTable {
    pub table: Table,
    /// `schema.name`, without control characters.
    pub label: String,
    /// The quoted name.
    pub name: String,
    /// The expressions for the hash and the size of a row.
    pub hash: String,
    pub size: String,
    /// The columns whose values are read.
    pub fields: Vec<Field>,
    /// The key that identifies a row.
    pub key: Vec<KeyPart>,
    /// The other keys with which a new row can collide.
    pub unique_keys: Vec<UniqueKey>,
    pub foreign_keys: Vec<ForeignKey>,
    pub estimated_rows: u64,
    pub is_parent: bool,
    /// Whether the cluster has an INSERT trigger on this table or on one of its ancestors.
    pub follows_trigger: bool,
}

pub(crate) struct Field {
    pub column: Column,
    /// The quoted name.
    pub name: String,
    pub is_generated: bool,
}

/// A comparison of one column with a value of a row.
pub(crate) struct KeyPart {
    /// The quoted name of the column, which for a foreign key is in the parent table.
    pub name: String,
    /// The index of the value in [`KeyedTable::fields`].
    pub field: usize,
    /// The number of leading characters that are compared, or `None` for all.
    pub prefix: Option<u32>,
}

pub(crate) struct UniqueKey {
    pub name: String,
    pub parts: Vec<KeyPart>,
}

pub(crate) struct ForeignKey {
    /// The index of the parent table, or `None` if its rows cannot be compared.
    pub parent: Option<usize>,
    /// `schema.name` of the parent table, without control characters.
    pub parent_label: String,
    pub parts: Vec<KeyPart>,
}

type TableName<'a> = (&'a str, &'a str);

impl Schema {
    /// Describes the tables from the catalogs, and asks the cluster for its foreign keys and triggers.
    pub(crate) fn read(
        merge: &Merge<'_>,
        selectors: &[TableSelector],
        source: &mut dyn QuerySource,
    ) -> Result<Self, MergeError> {
        let objects = group_facts([merge.losing.catalog, merge.cluster.catalog]);
        let is_known = |selector: &&TableSelector| objects.keys().any(|(schema, name)| selector.matches(schema, name));
        if let Some(unknown) = selectors.iter().find(|selector| !is_known(selector)) {
            return Err(MergeError::UnknownTable(unknown.as_str().to_owned()));
        }

        let mut schema = Self { tables: Vec::new(), order: Vec::new(), excluded: Vec::new() };
        let mut indexes = BTreeMap::new();
        for (&(database, name), facts) in &objects {
            let Some(kind) = facts.iter().flatten().find(|fact| fact.kind == "table") else { continue };
            let is_selected = selectors.is_empty() || selectors.iter().any(|selector| selector.matches(database, name));
            let needs_merge = is_selected && !kind.value.starts_with("VIEW") && !is_known_to_be_empty(&facts[0]);

            let table = KeyedTable::new(database, name, facts);
            match find_exclusion(kind, facts).or(table.as_ref().err().copied()) {
                _ if !needs_merge => {}
                Some(reason) => schema.excluded.push(ExcludedTable {
                    schema: database.to_owned(),
                    name: name.to_owned(),
                    reason,
                    is_on_losing_side: !facts[0].is_empty(),
                }),
                None => schema.order.push(schema.tables.len()),
            }
            // A table that is not merged can still be a parent.
            if let Ok(table) = table {
                indexes.insert((database, name), schema.tables.len());
                schema.tables.push(table);
            }
        }

        let mut select = |query: &str| match source.select(&[merge.cluster.index], Some(query.to_owned())) {
            Ok(results) => Ok(results.concat()),
            Err(error) => Err(MergeError::reading("the foreign keys and triggers", error)),
        };
        schema.add_foreign_keys(&select(FOREIGN_KEYS_QUERY)?, &indexes);
        schema.mark_triggers(&select(INSERT_TRIGGERS_QUERY)?, &indexes);
        schema.put_parents_first();
        Ok(schema)
    }

    /// Adds the foreign keys in the `rows` of [`FOREIGN_KEYS_QUERY`].
    fn add_foreign_keys(&mut self, rows: &[Vec<String>], indexes: &BTreeMap<TableName<'_>, usize>) {
        let mut keys: BTreeMap<(usize, &str), ForeignKey> = BTreeMap::new();
        for row in rows {
            let [schema, name, constraint, column, parent_schema, parent_name, parent_column] = &row[..] else {
                continue;
            };
            let Some(&child) = indexes.get(&(&**schema, &**name)) else { continue };
            let key = keys.entry((child, constraint)).or_insert_with(|| ForeignKey {
                parent: indexes.get(&(&**parent_schema, &**parent_name)).copied(),
                parent_label: sanitize(&format!("{parent_schema}.{parent_name}")),
                parts: Vec::new(),
            });
            match find_field(&self.tables[child].fields, column).zip(script_identifier(parent_column)) {
                Some((field, name)) => key.parts.push(KeyPart { name, field, prefix: None }),
                None => key.parent = None,
            }
        }

        for ((child, _), key) in keys {
            if let Some(parent) = key.parent {
                self.tables[parent].is_parent = true;
            }
            self.tables[child].foreign_keys.push(key);
        }
    }

    /// Marks the tables in the `rows` of [`INSERT_TRIGGERS_QUERY`], and their descendants.
    fn mark_triggers(&mut self, rows: &[Vec<String>], indexes: &BTreeMap<TableName<'_>, usize>) {
        let mut children = vec![Vec::new(); self.tables.len()];
        for (child, table) in self.tables.iter().enumerate() {
            table.parents().for_each(|parent| children[parent].push(child));
        }

        let mut remaining = Vec::new();
        for row in rows {
            let [schema, name] = &row[..] else { continue };
            remaining.extend(indexes.get(&(&**schema, &**name)).copied());
        }
        while let Some(index) = remaining.pop() {
            if !std::mem::replace(&mut self.tables[index].follows_trigger, true) {
                remaining.extend(&children[index]);
            }
        }
    }

    fn put_parents_first(&mut self) {
        let mut unplaced = BTreeSet::from_iter(std::mem::take(&mut self.order));
        while let Some(first) = unplaced.pop_first() {
            let mut descendants = vec![first];
            while let Some(&table) = descendants.last() {
                match self.tables[table].parents().find(|parent| unplaced.remove(parent)) {
                    Some(parent) => descendants.push(parent),
                    None => self.order.extend(descendants.pop()),
                }
            }
        }
    }
}

impl KeyedTable {
    /// Describes a table from its facts on the losing side and in the cluster.
    ///
    /// # Errors
    /// Returns the reason why its rows cannot be compared.
    fn new(schema: &str, name: &str, facts: &[ObjectFacts<'_>; 2]) -> Result<Self, &'static str> {
        const UNQUOTABLE: &str = "a name has an invisible character";
        let (table, _) = describe_table(schema, name, facts)?;
        let of_kind = |kind: &'static str| facts[0].iter().filter(move |fact| fact.kind == kind);
        let indexed = Vec::from_iter(of_kind("index").flat_map(|index| key_parts(&index.value)).map(|(name, _)| name));

        let mut fields = Vec::new();
        for fact in of_kind("column") {
            // A virtual column matters only as part of a key.
            if table.columns.iter().any(|column| column.name == fact.part) || indexed.contains(&fact.part) {
                fields.push(Field {
                    column: classify_column(&fact.part, &fact.value),
                    name: script_identifier(&fact.part).ok_or(UNQUOTABLE)?,
                    is_generated: is_generated(&fact.value),
                });
            }
        }

        let part = |column: &str, prefix| {
            find_field(&fields, column).map(|field| KeyPart { name: fields[field].name.clone(), field, prefix })
        };
        let key = Vec::from_iter(table.key.iter().filter_map(|column| part(&column.name, None)));

        let mut unique_keys = Vec::new();
        for index in of_kind("index").filter(|index| index.part == "PRIMARY" || index.value.starts_with("UNIQUE ")) {
            let parts = key_parts(&index.value);
            let parts = Vec::from_iter(parts.iter().filter_map(|(column, prefix)| part(column, *prefix)));
            let is_row_key = index.part == table.index && parts.iter().all(|part| part.prefix.is_none());
            if !is_row_key && !parts.is_empty() {
                unique_keys.push(UniqueKey { name: sanitize(&index.part), parts });
            }
        }

        let (quoted_schema, quoted_name) = script_identifier(schema).zip(script_identifier(name)).ok_or(UNQUOTABLE)?;
        script_identifier(&table.index).ok_or(UNQUOTABLE)?;
        Ok(Self {
            label: sanitize(&format!("{schema}.{name}")),
            name: format!("{quoted_schema}.{quoted_name}"),
            hash: row_hash(&table).ok_or(UNQUOTABLE)?,
            size: row_size(fields.iter().map(|field| &field.column)).ok_or(UNQUOTABLE)?,
            estimated_rows: of_kind("size").find_map(|size| size.value.parse().ok()).unwrap_or_default(),
            table,
            fields,
            key,
            unique_keys,
            foreign_keys: Vec::new(),
            is_parent: false,
            follows_trigger: false,
        })
    }

    fn parents(&self) -> impl Iterator<Item = usize> {
        self.foreign_keys.iter().filter_map(|key| key.parent)
    }
}

fn find_field(fields: &[Field], name: &str) -> Option<usize> {
    fields.iter().position(|field| field.column.name == name)
}

/// Groups the facts about tables and databases by their names. Each has one entry for each of `catalogs`.
fn group_facts(catalogs: [&Catalog; 2]) -> BTreeMap<TableName<'_>, [ObjectFacts<'_>; 2]> {
    let mut objects: BTreeMap<_, [ObjectFacts<'_>; 2]> = BTreeMap::new();
    for (side, catalog) in catalogs.into_iter().enumerate() {
        for fact in &catalog.facts {
            if DEFINITION_KINDS.contains(&&*fact.kind) || ["size", "schema"].contains(&&*fact.kind) {
                objects.entry((&*fact.schema, &*fact.name)).or_default()[side].push(fact);
            }
        }
    }
    objects
}

/// Returns why the definitions of a table keep it from being merged. `kind` is its fact of the kind `table`.
fn find_exclusion(kind: &Fact, [losing, cluster]: &[ObjectFacts<'_>; 2]) -> Option<&'static str> {
    let definition = |facts: &ObjectFacts<'_>| {
        let defining = facts.iter().filter(|fact| DEFINITION_KINDS.contains(&&*fact.kind));
        BTreeSet::from_iter(defining.map(|fact| (fact.kind.clone(), fact.part.clone(), fact.comparable_value())))
    };

    if cluster.is_empty() {
        Some("the cluster does not have it")
    } else if losing.is_empty() {
        Some("only the cluster has it")
    } else if kind.value.starts_with("SEQUENCE") {
        Some("it is a sequence, which you must advance past the inserted keys")
    } else if definition(losing) != definition(cluster) {
        Some("its definition differs")
    } else {
        None
    }
}

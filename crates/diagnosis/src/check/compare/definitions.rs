//! Compares the definitions of tables and stored programs, and finds the tables and sequences that are unsafe in a
//! cluster.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::catalog::{Catalog, Fact};

use super::Disclosure;
use super::collection::Changes;
use super::observation::{Blame, Gap, Node, Observation, Reading, describe_values, label_versions};
use super::observation::{object_names, objects};
use super::sql::{argument, client_command, identifier, is_plain, qualified};
use galera_rca_rows::table::{ObjectFacts, is_generated};
use galera_rca_text::quote::single_quote;

/// The kinds of facts that define a schema, table, view or sequence.
const TABLE_KINDS: [&str; 11] =
    ["schema", "table", "column", "srid", "index", "foreign key", "check", "partition", "view", "algorithm", "options"];

/// The catalog sections that contain those facts.
const TABLE_SECTIONS: [&str; 8] =
    ["schemas", "tables", "columns", "indexes", "foreign keys", "checks", "partitions", "views"];

/// The kinds of facts whose values are digests, which mean nothing to a reader.
const DIGEST_KINDS: [&str; 7] = ["view", "partition", "procedure", "trigger", "event", "password", "account"];

/// The kinds of facts whose parts contain names that must be redacted.
const NAMED_KINDS: [&str; 8] = ["column", "srid", "index", "foreign key", "check", "partition", "trigger", "grant"];

/// The kind of the facts with the `STARTS`, `ENDS` and `AT` of an event.
const EVENT_TIME: &str = "event time";

/// The engines other than InnoDB that store their rows on the node.
const LOCAL_ENGINES: [&str; 6] = ["MyISAM", "Aria", "MEMORY", "ARCHIVE", "CSV", "ROCKSDB"];

/// A `sed` script for the columns of `SHOW CREATE PROCEDURE` and `SHOW CREATE FUNCTION`: the name, the SQL mode, the
/// statement, the client's character set, and the collations of the connection and the database.
const REPLACE_ROUTINE: &str = concat!(
    r"s/^[^\t]*\t([^\t]*)\tCREATE (.*)\t\w+\t(\w+)\t\w+\n$/",
    r"SET sql_mode=\x27\1\x27, collation_connection=\3;\nDELIMITER ;;\nCREATE OR REPLACE \2\n;;\n/p"
);

/// Like [`REPLACE_ROUTINE`], for `SHOW CREATE EVENT`, which has the time zone before the statement.
const REPLACE_EVENT: &str = concat!(
    r"s/^[^\t]*\t([^\t]*)\t([^\t]*)\tCREATE (.*)\t\w+\t(\w+)\t\w+\n$/",
    r"SET sql_mode=\x27\1\x27, time_zone=\x27\2\x27, collation_connection=\4;",
    r"\nDELIMITER ;;\nCREATE OR REPLACE \3\n;;\n/p"
);

/// The definition of an object on one node: the value of each part, by kind and part name.
pub(super) type Definition<'a> = BTreeMap<(&'a str, &'a str), String>;

/// Converts facts to a definition that can be compared between releases.
pub(super) fn definition<'a>(facts: &ObjectFacts<'a>) -> Definition<'a> {
    let mut definition = Definition::new();
    for fact in facts {
        definition.insert((&fact.kind, &fact.part), fact.comparable_value());
    }
    let columns: Vec<&str> = facts.iter().filter(|fact| fact.kind == "column").map(|fact| &*fact.part).collect();
    if !columns.is_empty() {
        // The kind sorts after the others, because the order also differs whenever a column is missing.
        definition.insert(("~", "column order"), columns.join(", "));
    }
    definition
}

/// Describes how the `versions` of an object differ. `facts` and `versions` are parallel to `nodes`.
pub(super) fn describe_difference(
    reading: &Reading<'_>,
    nodes: &[Node<'_>],
    facts: &[ObjectFacts<'_>],
    versions: &[Definition<'_>],
    object: String,
) -> Observation {
    let mut observation = Observation {
        state: format!("{versions:?}"),
        is_difference: true,
        varies_with: Some(Changes::Ddl),
        ..Observation::default()
    };

    if versions.iter().any(Definition::is_empty) {
        let presence = Vec::from_iter(versions.iter().map(|parts| (!parts.is_empty()).then_some(())));
        let labels = label_versions(&presence);
        observation.detail = format!("{object} is {}", describe_values(nodes, &labels));
        for ((node, facts), label) in nodes.iter().zip(facts).zip(&labels) {
            observation.evidence.push(node.cite(facts.first().copied(), format!("{object}: {label}")));
        }
        return Observation { object, ..observation };
    }

    let parts: BTreeSet<(&str, &str)> = versions.iter().flat_map(|version| version.keys().copied()).collect();
    for (kind, part) in parts {
        let values: Vec<Option<&String>> = versions.iter().map(|version| version.get(&(kind, part))).collect();
        let is_equal = values.iter().all(|value| *value == values[0]);
        let is_implied_order = kind == "~" && !observation.detail.is_empty();
        if is_equal || is_implied_order {
            continue;
        }

        let part_name = format!("{kind} {part}");
        let subject = format!("{} of {object}", part_name.trim_matches(['~', ' ']));
        let labels = summarize_versions(kind, &values).unwrap_or_else(|| label_versions(&values));
        if observation.detail.is_empty() {
            observation.detail = format!("{subject}: {}", describe_values(nodes, &labels));
        }
        if NAMED_KINDS.contains(&kind) {
            observation.names.extend(part.split(['.', ' ']).map(|name| (NameKind::ColumnOrKey, name.to_owned())));
        }

        for (index, node) in nodes.iter().enumerate() {
            let value = values[index].filter(|value| !value.is_empty() && !DIGEST_KINDS.contains(&kind));
            let shown = value.map_or(&*labels[index], |value| reading.disclose(value, &labels[index]));
            let fact = facts[index].iter().find(|fact| fact.kind == kind && fact.part == part);
            observation.evidence.push(node.cite(fact.copied(), format!("{subject}: {shown}")));
        }
    }
    Observation { object, varies_with_release: true, ..observation }
}

/// Returns for each of the `values` of a part the words in which it differs, or `None` unless those tell all versions apart.
/// Only keywords, types and times are used, because a default or an expression can contain names and data.
fn summarize_versions(kind: &str, values: &[Option<&String>]) -> Option<Vec<String>> {
    let public_words = |value: &str| -> Vec<String> {
        let words = value.split(' ').map(str::to_owned);
        match kind {
            "table" => words
                .filter(|word| ["ENGINE=", "COLLATE=", "row_format="].iter().any(|name| word.starts_with(name)))
                .collect(),
            "column" if !is_generated(value) => {
                words.take(1).filter(|column_type| !column_type.contains('\'')).collect()
            }
            "schema" | EVENT_TIME => vec![value.to_owned()],
            _ => Vec::new(),
        }
    };
    let words: Vec<Vec<String>> =
        values.iter().map(|value| value.map(|value| public_words(value))).collect::<Option<_>>()?;

    let mut labels = Vec::new();
    for own in &words {
        let differing = own.iter().filter(|word| !words.iter().all(|other| other.contains(word)));
        labels.push(Vec::from_iter(differing.map(String::as_str)).join(" "));
    }
    let are_distinct = BTreeSet::from_iter(&labels).len() == BTreeSet::from_iter(values).len();
    (are_distinct && !labels.contains(&String::new())).then_some(labels)
}

/// Compares the definitions of schemas, tables, views and sequences.
pub(super) fn compare_tables(reading: &mut Reading<'_>) {
    let nodes = reading.nodes_for("table definitions", &TABLE_SECTIONS, &["SELECT", "SHOW VIEW"]);
    for ((schema, name), facts) in objects(&nodes, &TABLE_KINDS) {
        // The definition of a table that a server cannot open is unknown there, and not another one.
        let (nodes, mut facts): (Vec<_>, Vec<_>) =
            nodes.iter().cloned().zip(facts).filter(|(_, facts)| !is_unopened(facts)).unzip();
        remove_incomparable_facts(&mut facts);
        let versions: Vec<Definition<'_>> = facts.iter().map(definition).collect();
        let Some((mut blame, source)) = vote_on_table(reading, &nodes, &versions) else { continue };
        blame.run_on.clone_from(&blame.others);

        let mut outdated = (0..nodes.len()).filter(|index| versions[*index] != versions[source]);
        let first = outdated.next().unwrap_or(source);
        let has_one_command = outdated.all(|index| versions[index] == versions[first]);
        let may_show_definitions = reading.options.disclosure != Disclosure::Names;
        let command = if has_one_command && !versions[source].is_empty() && may_show_definitions {
            alter_table(schema, name, &facts[source], &versions[first], &commented_columns(&nodes, schema, name))
        } else {
            None
        };

        let object = if name.is_empty() { schema.to_owned() } else { format!("{schema}.{name}") };
        let mut observation = describe_difference(reading, &nodes, &facts, &versions, object);
        observation.names.extend(object_names(schema, name));
        reading.observations.push(Observation { rule: "compare-definitions-differ", blame, command, ..observation });
    }
}

/// Returns whether the server could not open a table, for example without its encryption key. `information_schema` then
/// lists the table without an engine and without indexes.
fn is_unopened(facts: &ObjectFacts<'_>) -> bool {
    facts.iter().any(|fact| fact.kind == "table" && fact.value.trim_end() == "BASE TABLE")
}

/// Removes the facts of an object that must not count as a difference. `facts_by_node` has one entry for each node.
fn remove_incomparable_facts(facts_by_node: &mut [ObjectFacts<'_>]) {
    // The columns of a view follow from its query and its tables, which are compared themselves.
    for view in facts_by_node.iter_mut().filter(|facts| facts.iter().any(|fact| fact.kind == "view")) {
        view.retain(|fact| fact.kind != "column" && fact.kind != "srid");
    }

    // Each sequence is read by a query of its own. `find_unsafe_sequences` reports one that has failed.
    let lacks_options = |facts: &ObjectFacts<'_>| !facts.is_empty() && facts.iter().all(|fact| fact.kind != "options");
    if facts_by_node.iter().any(lacks_options) {
        for facts in facts_by_node {
            facts.retain(|fact| fact.kind != "options");
        }
    }
}

/// Votes among the `versions` of a table, preferring those with the most columns unless most nodes lack the table.
fn vote_on_table(reading: &Reading<'_>, nodes: &[Node<'_>], versions: &[Definition<'_>]) -> Option<(Blame, usize)> {
    // An object that most nodes lack is more likely the leftover of a failed DROP than the only good copy.
    let is_leftover = 2 * versions.iter().filter(|version| version.is_empty()).count() > versions.len();
    if is_leftover {
        return reading.vote(nodes, versions, |version| version.is_empty());
    }

    let column_count = |version: &Definition<'_>| version.keys().filter(|(kind, _)| *kind == "column").count();
    let most_columns = versions.iter().map(column_count).max();
    reading.vote(nodes, versions, |version| !version.is_empty() && Some(column_count(version)) == most_columns)
}

/// Returns the columns of a table that have a comment on any node.
fn commented_columns<'a>(nodes: &[Node<'a>], schema: &str, name: &str) -> Vec<&'a str> {
    let comments = nodes.iter().flat_map(|node| node.catalog.of_kind("comment"));
    comments.filter(|fact| fact.schema == schema && fact.name == name).map(|fact| fact.part.as_str()).collect()
}

/// Returns the command that changes a table from the definition `current` to `wanted` on one node. `commented` lists
/// the columns that have a comment on any node.
///
/// Returns `None` unless it is enough to add or change ordinary columns and to add, change or drop secondary indexes.
fn alter_table(
    schema: &str,
    name: &str,
    wanted: &ObjectFacts<'_>,
    current: &Definition<'_>,
    commented: &[&str],
) -> Option<String> {
    let target = definition(wanted);
    let mut clauses = drop_clauses(current, &target)?;

    let mut position = "FIRST".to_owned();
    for fact in wanted {
        let key = (&*fact.kind, &*fact.part);
        if target.get(&key) != current.get(&key) {
            clauses.push(match &*fact.kind {
                _ if !is_plain(&fact.value) || fact.value.contains(';') => return None,
                "column" => column_clause(fact, &position, current, commented)?,
                "index" => index_clause(fact)?,
                _ => return None,
            });
        }
        if fact.kind == "column" {
            position = format!("AFTER {}", identifier(&fact.part)?);
        }
    }

    let statement = format!("ALTER TABLE {} {}", qualified(schema, name)?, clauses.join(", "));
    (!clauses.is_empty()).then(|| client_command(&format!("SET SESSION wsrep_OSU_method=RSU; {statement}")))
}

/// Returns the clauses that drop the secondary indexes which `target` lacks or defines differently, or `None` if any
/// other part of `current` would have to be dropped.
fn drop_clauses(current: &Definition<'_>, target: &Definition<'_>) -> Option<Vec<String>> {
    let mut clauses = Vec::new();
    for (&(kind, part), value) in current {
        let wanted = target.get(&(kind, part));
        if wanted == Some(value) {
            continue;
        }
        match kind {
            // If an index is dropped and added with the same columns, the server does not change whether it is ignored.
            "index" if value.ends_with(" IGNORED") => return None,
            "index" if part != "PRIMARY" => clauses.push(format!("DROP KEY {}", identifier(part)?)),
            "column" if wanted.is_some() => {}
            "~" => {}
            _ => return None,
        }
    }
    Some(clauses)
}

/// Returns the clause that adds `column` at `position` or modifies it, or `None` if that cannot be done safely.
fn column_clause(column: &Fact, position: &str, current: &Definition<'_>, commented: &[&str]) -> Option<String> {
    // `information_schema` shows a character that needs four bytes as a question mark.
    if is_generated(&column.value) || column.value.contains('?') {
        return None;
    }

    let name = identifier(&column.part)?;
    // The column EXTRA separates its attributes with commas.
    let value = match column.value.strip_suffix(", INVISIBLE") {
        Some(start) => format!("{start} INVISIBLE"),
        None => column.value.clone(),
    };

    let part = column.part.as_str();
    if !current.contains_key(&("column", part)) {
        return Some(format!("ADD COLUMN {name} {value} {position}"));
    }

    // MODIFY would drop the column's CHECK constraint, SRID or comment.
    let has_constraint = current.contains_key(&("check", part)) || current.contains_key(&("srid", part));
    if has_constraint || commented.contains(&part) {
        return None;
    }
    Some(format!("MODIFY {name} {value}"))
}

/// Returns the clause that adds `index`, or `None` if it is ignored or is the primary key.
fn index_clause(index: &Fact) -> Option<String> {
    let name = identifier(&index.part)?;
    let value = &index.value;
    if value.ends_with(" IGNORED") {
        return None;
    }

    // The server reports a prefix length for a spatial index, but does not accept one.
    if value.starts_with("SPATIAL ") {
        let (columns, _) = value.strip_prefix("SPATIAL KEY ")?.rsplit_once('`')?;
        return Some(format!("ADD SPATIAL KEY {name} {columns}`)"));
    }
    (index.part != "PRIMARY").then(|| format!("ADD {}", value.replacen(" (", &format!(" {name} ("), 1)))
}

/// Compares stored routines, triggers and the definitions of events.
pub(super) fn compare_programs(reading: &mut Reading<'_>) {
    let topics: [(&'static str, &str, &[&str]); 3] =
        [("routines", "procedure", &[]), ("triggers", "trigger", &["TRIGGER"]), ("events", "event", &[])];
    for (topic, kind, privileges) in topics {
        let nodes = reading.nodes_for(topic, &[topic], privileges);
        let kinds = if kind == "event" { &[kind, EVENT_TIME][..] } else { &[kind][..] };
        for ((schema, name), facts) in objects(&nodes, kinds) {
            let mut versions: Vec<Definition<'_>> = facts.iter().map(definition).collect();
            keep_chosen_times(&mut versions);
            let Some((blame, source)) = reading.vote(&nodes, &versions, |version| !version.is_empty()) else {
                continue;
            };
            let command = recreate_program(kind, schema, name, &facts, source);
            let mut observation = describe_difference(reading, &nodes, &facts, &versions, format!("{schema}.{name}"));
            observation.names.extend(object_names(schema, name));
            reading.observations.push(Observation { rule: "compare-programs-differ", blame, command, ..observation });
        }
    }
}

/// Reduces the times of an event to those that differ by a user's choice. Each fact has the time, and the seconds since
/// the creation and since the last change of the event. A node computes a default or a relative time from its own clock, and
/// then has the same distance from one of those.
fn keep_chosen_times(versions: &mut [Definition<'_>]) {
    for part in ["STARTS", "ENDS", "AT"] {
        let key = (EVENT_TIME, part);
        let times = Vec::from_iter(versions.iter_mut().map(|version| version.remove(&key)));
        let cells = Vec::from_iter(times.iter().flatten().map(|value| Vec::from_iter(value.split(','))));

        let has_same_distance = |index: usize| {
            let seconds: Option<Vec<i64>> = cells.iter().map(|own| own.get(index)?.parse().ok()).collect();
            seconds.is_some_and(|seconds| seconds.iter().all(|own| own.abs_diff(seconds[0]) <= 1))
        };
        // A catalog of an earlier release has no times.
        if cells.len() < versions.len() || has_same_distance(1) || has_same_distance(2) {
            continue;
        }
        for (version, own) in versions.iter_mut().zip(&cells) {
            version.insert(key, own[0].to_owned());
        }
    }
}

/// Returns the command that gives all nodes the version of a routine, trigger or event that node `source` has.
fn recreate_program(kind: &str, schema: &str, name: &str, facts: &[ObjectFacts<'_>], source: usize) -> Option<String> {
    // The part is the type of a routine or the table of a trigger.
    let part = &facts[source].first().or(facts.iter().flatten().next())?.part;
    if facts[source].is_empty() {
        let keyword = if kind == "procedure" { part.clone() } else { kind.to_uppercase() };
        let is_keyword = keyword.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b' ');
        let statement = format!("DROP {keyword} IF EXISTS {}", qualified(schema, name)?);
        return is_keyword.then(|| client_command(&statement));
    }

    let database = argument(schema)?;
    // A dump would replace all routines or events of the schema, which revokes their grants and disables the events
    // that run on other nodes. The script converts the row of SHOW CREATE to a statement that replaces only one.
    let (keyword, script) = match (kind, part.as_str()) {
        ("trigger", table) => {
            let dump = "sudo mariadb-dump --no-data --no-create-info --skip-lock-tables --add-drop-trigger";
            return Some(format!("{dump} {database} {} | sudo mariadb {database}", argument(table)?));
        }
        ("event", _) => ("EVENT", REPLACE_EVENT),
        (_, keyword @ ("PROCEDURE" | "FUNCTION")) => (keyword, REPLACE_ROUTINE),
        _ => return None,
    };

    let client = "sudo mariadb --default-character-set=utf8mb4";
    let show = single_quote(&format!("SHOW CREATE {keyword} {}", qualified(schema, name)?));
    Some(format!("{client} -NBr -e {show} | sed -Ezn '{script}' | {client} --comments {database}"))
}

/// Finds the tables of other engines than InnoDB that have rows.
pub(super) fn find_local_rows(reading: &mut Reading<'_>) {
    let nodes = reading.nodes_for("non-InnoDB tables", &["sizes"], &["SELECT"]);
    for ((schema, name), facts) in objects(&nodes, &["size"]) {
        reading.observations.extend(describe_local_rows(&nodes, schema, name, &facts));
    }
}

/// Describes a table from its `size` facts, unless it is empty, has no local engine, or is replicated and equal.
fn describe_local_rows(nodes: &[Node<'_>], schema: &str, name: &str, facts: &[ObjectFacts<'_>]) -> Option<Observation> {
    // The part is the engine, and the value is the row count.
    let sizes: Vec<&Fact> = facts.iter().map(|facts| facts.first().copied()).collect::<Option<_>>()?;
    if !sizes.iter().all(|size| LOCAL_ENGINES.contains(&size.part.as_str())) {
        return None;
    }
    let engine = &sizes.first()?.part;
    // The server reports two rows for a CSV table that it has not read since its start.
    let counts = Vec::from_iter(sizes.iter().map(|size| if engine == "CSV" { "unknown" } else { size.value.as_str() }));

    let holders: Vec<&Node<'_>> =
        nodes.iter().zip(&sizes).filter(|(_, size)| size.value != "0").map(|(node, _)| node).collect();
    let first_holder = holders.first()?.catalog;
    let is_replicated = nodes.iter().all(|node| replicates_engine(node.catalog, engine));
    let are_equal = counts.iter().all(|count| *count == counts[0]);
    if is_replicated && are_equal {
        return None;
    }

    let can_swap = holders.len() == 1 && !nodes.iter().any(|node| may_have_triggers(node.catalog, schema, name));
    let command = if can_swap { convert_to_innodb(first_holder, schema, name) } else { None };

    // The command lists the columns.
    let mut names = object_names(schema, name);
    let columns = first_holder.of_kind("column").filter(|fact| fact.schema == schema && fact.name == name);
    names.extend(columns.map(|fact| (NameKind::ColumnOrKey, fact.part.clone())));

    let object = format!("{schema}.{name}");
    let mut evidence = Vec::new();
    for ((node, size), count) in nodes.iter().zip(&sizes).zip(&counts) {
        evidence.push(node.cite(Some(*size), format!("{object}: {engine}, {count} rows")));
    }

    Some(Observation {
        key: None,
        rule: if are_equal { "compare-local-rows" } else { "compare-local-rows-differ" },
        // Writes change the counts of a replicated table on all nodes, so those must be stable to be a difference.
        state: if is_replicated { counts.join(" ") } else { String::new() },
        varies_with: (!are_equal).then_some(if is_replicated { Changes::Writes } else { Changes::Ddl }),
        varies_with_release: false,
        is_difference: !are_equal,
        detail: format!("{engine}, rows: {}", describe_values(nodes, &counts)),
        blame: Blame::each(holders),
        command,
        names,
        evidence,
        object,
    })
}

/// Returns whether a server replicates the writes to tables of `engine`.
fn replicates_engine(catalog: &Catalog, engine: &str) -> bool {
    let mode = format!("REPLICATE_{}", engine.to_uppercase());
    catalog.value("wsrep_mode").contains(&mode) || (engine == "MyISAM" && catalog.is_on("wsrep_replicate_myisam"))
}

/// Returns whether a table has a trigger, or the triggers could not be read.
fn may_have_triggers(catalog: &Catalog, schema: &str, name: &str) -> bool {
    catalog.check_access(&["triggers"], &["TRIGGER"]).is_err()
        || catalog.of_kind("trigger").any(|fact| fact.schema == schema && fact.part == name)
}

/// Returns the command that replaces a table with an InnoDB copy, whose rows are replicated as they are inserted.
///
/// Returns `None` if the columns are unknown, or if the table is system-versioned, because its history would be lost.
fn convert_to_innodb(catalog: &Catalog, schema: &str, name: &str) -> Option<String> {
    catalog.check_section("columns").ok()?;
    let definition = catalog.of_kind("table").find(|fact| fact.schema == schema && fact.name == name)?;
    if !definition.value.starts_with("BASE TABLE") {
        return None;
    }

    // `SELECT *` would omit invisible columns, and generated columns cannot be inserted.
    let mut columns = Vec::new();
    for fact in catalog.of_kind("column").filter(|fact| fact.schema == schema && fact.name == name) {
        if !is_generated(&fact.value) {
            columns.push(identifier(&fact.part)?);
        }
    }
    let columns = columns.join(", ");

    let (table, new, old) = (qualified(schema, name)?, qualified(schema, "_copy")?, qualified(schema, "_original")?);
    Some(client_command(&format!(
        "SET sql_mode=CONCAT(@@sql_mode, ',NO_AUTO_VALUE_ON_ZERO'); \
         CREATE TABLE {new} LIKE {table}; ALTER TABLE {new} ENGINE=InnoDB ROW_FORMAT=DYNAMIC; \
         INSERT INTO {new} ({columns}) SELECT {columns} FROM {table}; \
         RENAME TABLE {table} TO {old}, {new} TO {table}; DROP TABLE {old}"
    )))
}

/// Finds the sequences whose increment is not 0.
pub(super) fn find_unsafe_sequences(reading: &mut Reading<'_>) {
    let nodes = reading.nodes_for("sequences", &["tables"], &["SELECT"]);
    for ((schema, name), facts) in objects(&nodes, &["table", "sequence"]) {
        let object = format!("{schema}.{name}");
        let mut evidence = Vec::new();
        let mut is_unread = false;
        for (node, facts) in nodes.iter().zip(&facts) {
            match facts.iter().find(|fact| fact.kind == "sequence") {
                Some(fact) if fact.value == "0" => {}
                Some(fact) => evidence.push(node.cite(Some(fact), format!("{object}: INCREMENT BY {}", fact.value))),
                None => is_unread |= facts.iter().any(|fact| fact.value.starts_with("SEQUENCE")),
            }
        }

        let names = object_names(schema, name);
        if let Some(detail) = evidence.first().map(|line| line.text.clone()) {
            let statement = qualified(schema, name).map(|name| format!("ALTER SEQUENCE {name} INCREMENT BY 0"));
            reading.observations.push(Observation {
                rule: "compare-sequence-unsafe",
                object,
                detail,
                blame: Blame { run_on: vec![nodes[0].name.clone()], ..Blame::each(&nodes) },
                evidence,
                command: statement.as_deref().map(client_command),
                names,
                ..Observation::default()
            });
        } else if is_unread {
            reading.topics.retain(|topic| *topic != "sequences");
            reading.gaps.push(Gap { names, ..Gap::new(object, "the options of this sequence could not be read") });
        }
    }
}

//! Assembles the file: the instructions, the counts, the inserts in transactions, and the conflicts.

use std::io::{self, BufWriter, Read, Seek, Write};

use galera_rca_text::printable::is_invisible;

use crate::classify::Lines;
use crate::schema::Schema;
use crate::statements::column_list;
use crate::summary::count_conflicts;
use crate::{Merge, Summary};

/// Limit a transaction, unless the cluster has lower limits.
const TRANSACTION_ROWS: usize = 500;
const TRANSACTION_BYTES: usize = 4 << 20;

const INSTRUCTIONS: &str = "\
-- Review this file, and then run it on one node of the cluster: mariadb < FILE
--
-- The cluster may have deleted some of these rows on purpose since the sides parted. Remove
-- their lines first. Each row has one line. Rows that only the cluster has are left alone,
-- also if the other side has deleted them.
--
-- Both sides may have given the same auto-increment value to different rows. A reference
-- without a foreign key may then point to the wrong row.
--
-- The file changes no existing row, and you can run it again, also after an error. If a key has
-- appeared with other values, the run prints it as not_merged, and inserts none of its children.
-- Times are in UTC. The values of ENUM, SET and BIT columns are numbers.
";

const SETTINGS: &str = "\
SET NAMES utf8mb4;
SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00', foreign_key_checks = 1, unique_checks = 1, autocommit = 0;
";

const CONFLICT_INSTRUCTIONS: &str = "\
-- CONFLICTS
--
-- Nothing below is run. Each statement would give the cluster the version of the other side. If
-- two different rows have one key, insert the other side's row with a new key instead.
";

/// The tables with the accounts and privileges of MariaDB, and of MySQL.
const MARIADB_ACCOUNT_TABLES: &[&str] =
    &["global_priv", "db", "tables_priv", "columns_priv", "procs_priv", "roles_mapping"];
const MYSQL_ACCOUNT_TABLES: &[&str] = &["user", "db", "tables_priv", "columns_priv", "procs_priv"];

/// Consecutive rows of one table.
struct Section {
    table: usize,
    rows: u64,
    bytes: u64,
}

/// Keeps the lines of the rows until the counts for their headings are known.
struct Spool<S: Write> {
    stream: BufWriter<S>,
    sections: Vec<Section>,
}

impl<S: Read + Write + Seek> Spool<S> {
    /// Appends the text for one row of `table`.
    fn add(&mut self, table: usize, text: &str) -> io::Result<()> {
        match self.sections.last_mut().filter(|last| last.table == table) {
            Some(last) => (last.rows, last.bytes) = (last.rows + 1, last.bytes + text.len() as u64),
            None => self.sections.push(Section { table, rows: 1, bytes: text.len() as u64 }),
        }
        self.stream.write_all(text.as_bytes())
    }

    /// Writes each section after its `heading`.
    fn copy_to(self, output: &mut dyn Write, heading: impl Fn(&Section) -> String) -> io::Result<()> {
        let mut stream = self.stream.into_inner()?;
        stream.rewind()?;
        for section in &self.sections {
            writeln!(output, "\n{}", heading(section))?;
            io::copy(&mut Read::by_ref(&mut stream).take(section.bytes), output)?;
        }
        Ok(())
    }
}

/// The file while its rows are being decided.
pub(crate) struct MergeFile<'a, S: Write> {
    merge: &'a Merge<'a>,
    schema: &'a Schema,
    inserts: Spool<S>,
    conflicts: Spool<S>,
    /// The limits of a transaction in rows and bytes, and the size of the open one.
    limits: (usize, usize),
    transaction: (usize, usize),
}

impl<'a, S: Read + Write + Seek> MergeFile<'a, S> {
    pub(crate) fn new(merge: &'a Merge<'a>, schema: &'a Schema, spools: [S; 2]) -> Self {
        let [inserts, conflicts] = spools.map(|stream| Spool { stream: BufWriter::new(stream), sections: Vec::new() });
        let max_rows = merge.cluster.limit("wsrep_max_ws_rows").unwrap_or(usize::MAX).min(TRANSACTION_ROWS);
        // A write-set also has the keys of its rows.
        let max_bytes = (merge.cluster.limit("wsrep_max_ws_size").unwrap_or(usize::MAX) / 4).min(TRANSACTION_BYTES);
        Self { merge, schema, inserts, conflicts, limits: (max_rows, max_bytes), transaction: (0, 0) }
    }

    /// Writes the whole file to `output`.
    pub(crate) fn finish(
        self,
        summary: &Summary,
        dump_command: &dyn Fn(&[&str]) -> String,
        output: &mut dyn Write,
    ) -> io::Result<()> {
        let (losing, cluster) = (self.merge.losing.name(), self.merge.cluster.name());
        writeln!(output, "-- The rows of {losing} that the cluster of {cluster} lacks, from galera-rca compare.\n--")?;
        writeln!(output, "{INSTRUCTIONS}--")?;
        for line in &summary.differences {
            writeln!(output, "-- {line}")?;
        }
        self.write_exclusions(summary, dump_command, output)?;

        let tables = &self.schema.tables;
        write!(output, "\n{SETTINGS}")?;
        self.inserts.copy_to(output, |section| {
            let table = &tables[section.table];
            let warning = "\n-- These are commented out, because an INSERT trigger on this table or a parent could change other rows.";
            format!("-- {}: {} to insert{}", table.label, section.rows, if table.follows_trigger { warning } else { "" })
        })?;
        writeln!(output, "\nCOMMIT;")?;

        if !self.conflicts.sections.is_empty() {
            write!(output, "\n{CONFLICT_INSTRUCTIONS}")?;
        }
        self.conflicts.copy_to(output, |section| {
            let table = &tables[section.table];
            format!("-- {}: {} in ({})", table.label, count_conflicts(section.rows), column_list(table))
        })
    }

    /// Lists what is not merged, with the commands that dump it.
    fn write_exclusions(
        &self,
        summary: &Summary,
        dump_command: &dyn Fn(&[&str]) -> String,
        output: &mut dyn Write,
    ) -> io::Result<()> {
        writeln!(output, "--\n-- The commands below dump what is not merged, as long as that server runs.")?;
        let mut add = |line: &str, arguments: Option<&[&str]>| {
            writeln!(output, "-- {line}")?;
            let command = arguments.map(|arguments| dump_command(&[&["--skip-opt"], arguments].concat()));
            match command.filter(|command| !command.contains(is_invisible)) {
                Some(command) => writeln!(output, "--   {command}"),
                None => Ok(()),
            }
        };

        for (table, line) in self.schema.excluded.iter().zip(&summary.exclusions) {
            add(
                line,
                table.is_on_losing_side.then_some(&["--create-options", "--", &*table.schema, &*table.name][..]),
            )?;
        }
        for line in &summary.damage {
            add(line, None)?;
        }
        let is_mariadb = self.merge.losing.catalog.value("version").contains("MariaDB");
        let tables = if is_mariadb { MARIADB_ACCOUNT_TABLES } else { MYSQL_ACCOUNT_TABLES };
        add("Accounts: not merged", Some(&[&["--no-create-info", "mysql"], tables].concat()))?;
        add("Views, triggers and routines: not merged", Some(&["--no-data", "--routines", "--all-databases"]))
    }
}

impl<S: Read + Write + Seek> Lines for MergeFile<'_, S> {
    fn add_insert(&mut self, table: usize, line: &str) -> io::Result<()> {
        let ((rows, bytes), (max_rows, max_bytes)) = (self.transaction, self.limits);
        let is_full = rows > 0 && (rows >= max_rows || bytes + line.len() > max_bytes);
        self.transaction = if is_full { (1, line.len()) } else { (rows + 1, bytes + line.len()) };

        let commit = if is_full { "COMMIT;\n" } else { "" };
        let comment = if self.schema.tables[table].follows_trigger { "-- " } else { "" };
        self.inserts.add(table, &format!("{commit}{comment}{line}\n"))
    }

    fn add_conflict(&mut self, table: usize, lines: &str) -> io::Result<()> {
        self.conflicts.add(table, lines)
    }
}

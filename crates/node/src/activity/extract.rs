//! Writes the analyzed parts of an `Activity` back as text, in the format of the `mariadb` client, so that it can be
//! shared safely.
//!
//! Only parsed values are written. Of SQL statements, only keywords and table names remain.

use super::host::{HostMetric, HostMetricValue};
use super::monitor::{InnodbMonitor, MONITOR_MARKER};
use super::session::{HeldLock, ProcessListEntry, Transaction};
use super::{Activity, NO_ANSWER};

/// SQL keywords that are kept, because they show what a statement does and reveal no user data.
const SQL_KEYWORDS: &str = "ADD ALTER ANALYZE BACKUP CALL COMMIT CREATE DELETE DROP FLUSH FOR FROM FULLTEXT INDEX INSERT INTO \
    JOIN LOAD LOCK MODIFY OPTIMIZE OR RENAME REPAIR REPLACE ROLLBACK SELECT SET SHOW SPATIAL TABLE TABLES TRUNCATE UNIQUE \
    UPDATE WHERE";

/// The prefix of the `SELECT` statements that `mariadb-dump` runs.
const DUMP_QUERY_PREFIX: &str = "SELECT /*!40001 SQL_NO_CACHE */";

/// Renders an `Activity` with names and free text replaced by the given callbacks.
pub struct ActivityRedactor<'a> {
    /// Redacts the name of a user, host, schema or table.
    pub redact_name: &'a dyn Fn(&str) -> String,
    /// Returns whether a word in a statement is a table name.
    pub is_table: &'a dyn Fn(&str) -> bool,
    /// Redacts a client error message or a path.
    pub redact_text: &'a dyn Fn(&str) -> String,
}

impl Activity {
    /// Returns the schema and name of each table that is locked or in use.
    pub fn tables(&self) -> impl Iterator<Item = (&str, &str)> {
        let locked = self.locks.iter().chain(&self.tables_in_use).flatten().map(|lock| &lock.table);
        locked.chain(self.row_tables.values()).filter_map(|name| name.split_once('.'))
    }

    /// Returns the connections from all process lists and InnoDB monitor outputs.
    pub fn all_processes(&self) -> impl Iterator<Item = &ProcessListEntry> {
        let monitored = self.monitors.iter().flat_map(|monitor| &monitor.transactions).map(|(_, process)| process);
        self.processes.iter().flatten().chain(monitored)
    }
}

impl ActivityRedactor<'_> {
    /// Returns the redacted text, which `Activity::of` can parse again.
    pub fn render(&self, activity: &Activity) -> String {
        let table_columns = |lock: &HeldLock| self.format_table(&lock.table, "\t");
        let follows = if activity.transactions.is_empty() { "" } else { "INNODB_TRX" };
        let mut lines =
            format_result_sets("Id User Host Command Time State Info Progress", &activity.processes, |process| {
                self.format_process(process)
            });
        lines.extend(activity.times.iter().max().map(|now| format!("now\tfollows\n{now}\t{follows}")));
        let header = "trx_id trx_state trx_started trx_mysql_thread_id trx_rows_locked trx_rows_modified trx_query";
        let last = activity.transactions.last().map_or(&[][..], std::slice::from_ref);
        lines.extend(format_result_sets(header, last, |transaction| self.format_transaction(transaction)));
        let header = "requesting_trx_id blocking_trx_id";
        lines
            .extend(format_result_sets(header, &activity.waits, |wait| format!("{}\t{}", wait.waiting, wait.blocking)));
        let rows = [Vec::from_iter(&activity.row_tables)];
        let header = "lock_trx_id lock_mode lock_table";
        lines.extend(format_result_sets(header, &rows, |(id, table)| {
            format!("{id}\t\t{}", self.format_table(table, "."))
        }));
        lines.extend(format_result_sets("Database Table In_use", &activity.tables_in_use, |lock| {
            format!("{}\t{}", table_columns(lock), lock.mode.trim_start_matches("In_use "))
        }));
        lines.extend(format_result_sets("THREAD_ID LOCK_MODE TABLE_SCHEMA TABLE_NAME", &activity.locks, |lock| {
            format!("{}\t{}\t{}", or_null(lock.connection), lock.mode, table_columns(lock))
        }));
        lines.extend(activity.monitors.iter().map(|monitor| self.format_monitor(monitor)));
        lines.extend(activity.host_metrics.iter().map(|gauge| self.format_metric(gauge)));
        lines.extend(activity.statement_errors.iter().map(|error| (self.redact_text)(error)));
        lines.extend(
            activity.connection_failure.iter().map(|(_, reason)| format!("{NO_ANSWER}{}", (self.redact_text)(reason))),
        );
        lines.into_iter().map(|line| line + "\n").collect()
    }

    fn format_process(&self, process: &ProcessListEntry) -> String {
        let ProcessListEntry { id, command, time, .. } = process;
        let user = if process.is_system() { process.user.clone() } else { (self.redact_name)(&process.user) };
        let (host, statement) = ((self.redact_name)(&process.host), self.redact_statement(&process.statement));
        format!(
            "{id}\t{user}\t{host}\t{command}\t{time}\t{}\t{statement}\t{:.3}",
            redacted_state(process),
            process.progress * 100.0
        )
    }

    fn format_transaction(&self, transaction: &Transaction) -> String {
        let Transaction { id, connection, rows_locked, rows_modified, .. } = transaction;
        let state = if transaction.is_waiting { "LOCK WAIT" } else { "RUNNING" };
        let (started, statement) = (or_null(transaction.started), self.redact_statement(&transaction.statement));
        format!("{id}\t{state}\t{started}\t{connection}\t{rows_locked}\t{rows_modified}\t{statement}")
    }

    fn format_monitor(&self, monitor: &InnodbMonitor) -> String {
        let open = monitor.transactions.iter().map(|(transaction, process)| {
            let Transaction { id, connection, rows_locked, rows_modified, .. } = transaction;
            let waits = if transaction.is_waiting { "LOCK WAIT " } else { "" };
            // The monitor parser recognizes a client by its IP address, so write a dummy address instead of the host's
            // pseudonym.
            let client = if process.is_system() {
                "<system>".to_owned()
            } else {
                format!("0.0.0.0 {}", (self.redact_name)(&process.user))
            };
            format!(
                "---TRANSACTION {id}, ACTIVE {} sec\n\
                 {waits}? lock struct(s), {rows_locked} row lock(s), undo log entries {rows_modified}\n\
                 MariaDB thread id {connection}, query id ? {client} {}\n{}\n",
                process.time,
                redacted_state(process),
                self.redact_statement(&transaction.statement)
            )
        });
        format!("Status:\n{} {MONITOR_MARKER}\n{}--------", or_null(monitor.time), open.collect::<String>())
    }

    fn format_metric(&self, gauge: &HostMetric) -> String {
        let endpoint = |address: &str| {
            format!("{}:{}", (self.redact_name)(address), address.rsplit(':').next().unwrap_or_default())
        };
        match &gauge.value {
            HostMetricValue::Pressure { .. } => gauge.text.clone(),
            HostMetricValue::Throttled(ratio) => format!("nr_periods {}\nnr_throttled {}", ratio.1, ratio.0),
            HostMetricValue::DiskFull(mount) => format!("Use% Mounted on\nused 100% {}", (self.redact_text)(mount)),
            HostMetricValue::InodesFull(mount) => {
                format!("Inodes IFree IUse% Mounted on\nused 100% {}", (self.redact_text)(mount))
            }
            HostMetricValue::TcpConnection { from, to, lost_outbound, lost_inbound } => format!(
                "{} {}\n data_segs_out:{} data_segs_in:{} retrans:{} rcv_ooopack:{}",
                endpoint(from),
                endpoint(to),
                lost_outbound.1,
                lost_inbound.1,
                lost_outbound.0,
                lost_inbound.0
            ),
        }
    }

    fn format_table(&self, table: &str, separator: &str) -> String {
        <[&str; 2]>::from(table.split_once('.').unwrap_or_default()).map(self.redact_name).join(separator)
    }

    /// Reduces a statement to keywords and redacted table names, such as `UPDATE stock SET … WHERE …`.
    fn redact_statement(&self, text: &str) -> String {
        let (mut words, rest) = text
            .strip_prefix(DUMP_QUERY_PREFIX)
            .map_or((Vec::new(), text), |rest| (vec![DUMP_QUERY_PREFIX.to_owned()], rest));
        for word in rest.split(|c: char| !c.is_alphanumeric() && !"_$-".contains(c)).filter(|word| !word.is_empty()) {
            words.push(match SQL_KEYWORDS.split(' ').find(|keyword| keyword.eq_ignore_ascii_case(word)) {
                Some(keyword) => keyword.to_owned(),
                None if (self.is_table)(word) => (self.redact_name)(word),
                None => "…".to_owned(),
            });
        }
        words.dedup();
        words.join(" ")
    }
}

/// Returns the thread state without quoted text or a table name, which ends the state of an applier thread.
fn redacted_state(process: &ProcessListEntry) -> &str {
    let unquoted = process.state.split(['`', '\'', '"', '\n']).next().unwrap_or_default();
    unquoted.split(" on table ").next().unwrap_or_default()
}

fn or_null(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "NULL".to_owned(), |value| value.to_string())
}

/// Formats each non-empty result set as a tab-separated header followed by its rows. `header` lists the columns
/// separated by spaces.
fn format_result_sets<T>(header: &str, result_sets: &[Vec<T>], format_row: impl Fn(&T) -> String) -> Vec<String> {
    let mut lines = Vec::new();
    for rows in result_sets.iter().filter(|rows| !rows.is_empty()) {
        lines.push(header.replace(' ', "\t"));
        lines.extend(rows.iter().map(&format_row));
    }
    lines
}

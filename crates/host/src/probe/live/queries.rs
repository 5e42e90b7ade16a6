//! The SQL statements sent to a running server. None of them opens a user table, takes a lock or is replicated.

use galera_rca_rules::command::dialect::Dialect;

/// The first statements of a session. The first keeps the others from waiting for pending write-sets. The second fails
/// without the PROCESS privilege, whereas the process list would silently omit other users' sessions.
pub(crate) const LOGIN_STATEMENTS: &[&str] =
    &["SET SESSION wsrep_sync_wait=0", "SELECT COUNT(*) AS transactions FROM information_schema.INNODB_TRX"];

/// Selects variables by name, because others contain passwords.
const VARIABLES_QUERY: &str = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('datadir', 'extra_port', 'hostname', \
    'log_bin_basename', 'max_connections', 'port', 'tmpdir', 'version', 'wsrep_cluster_address', 'wsrep_desync', \
    'wsrep_node_address', 'wsrep_node_name', 'wsrep_on', 'wsrep_provider_options', 'wsrep_slave_threads')";

/// The queries whose results are compared between two polls. The process list comes first, because it works even when
/// `SHOW GLOBAL STATUS` hangs.
///
/// `information_schema.PROCESSLIST` is avoided because, whichever columns are selected, it needs a temporary table on a
/// disk that may be full. `SHOW FULL PROCESSLIST` is avoided because each statement can be megabytes long.
pub(crate) const COUNTER_QUERIES: &[&str] = &["SHOW PROCESSLIST", "SHOW GLOBAL STATUS", VARIABLES_QUERY];

/// Returns the queries of which only the latest result is used. On MariaDB, the last one fails harmlessly if the
/// `metadata_lock_info` plugin is not loaded.
pub(crate) fn lock_queries(dialect: Dialect) -> Vec<String> {
    let row_locks = match dialect {
        Dialect::Mariadb | Dialect::Mysql57 => {
            "SELECT lock_trx_id, lock_mode, lock_table FROM information_schema.INNODB_LOCKS"
        }
        // This table lists every lock, and not only those in a conflict.
        Dialect::Mysql80 | Dialect::Mysql84 => {
            "SELECT engine_transaction_id AS lock_trx_id, lock_mode, CONCAT(object_schema, '.', object_name) AS lock_table \
             FROM performance_schema.data_locks WHERE lock_status = 'WAITING'"
        }
    };
    let mut queries = vec![
        "SELECT NOW() AS now, 'INNODB_TRX' AS follows",
        "SELECT trx_id, trx_state, trx_started, trx_mysql_thread_id, trx_rows_locked, trx_rows_modified, \
         LEFT(trx_query, 400) AS trx_query FROM information_schema.INNODB_TRX",
        // A queue of n waiters produces n * n rows. One row per blocker is enough.
        "SELECT MIN(requesting_trx_id) AS requesting_trx_id, blocking_trx_id FROM information_schema.INNODB_LOCK_WAITS \
         GROUP BY blocking_trx_id",
        row_locks,
        "SHOW OPEN TABLES WHERE In_use > 0",
    ];
    queries.extend((!dialect.is_mysql()).then_some(METADATA_LOCKS_QUERY));
    queries.into_iter().map(|query| dialect.translate(query)).collect()
}

/// Works only on MariaDB with the plugin `metadata_lock_info`.
pub(crate) const METADATA_LOCKS_QUERY: &str =
    "SELECT THREAD_ID, LOCK_MODE, TABLE_SCHEMA, TABLE_NAME FROM information_schema.METADATA_LOCK_INFO";

/// The client's final output for a script from [`build_script`]. No cell can imitate it, because newlines in cells are
/// escaped.
pub(crate) const END_MARKER: &str = "\ndone\n1\n";

/// Builds the client's input: the statements, followed by one that prints [`END_MARKER`].
pub(crate) fn build_script(statements: &[impl AsRef<str>]) -> String {
    statements.iter().map(AsRef::as_ref).chain(["SELECT 1 AS done"]).flat_map(|statement| [statement, ";\n"]).collect()
}

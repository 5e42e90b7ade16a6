//! The sections of a catalog that MySQL and Percona XtraDB Cluster keep in other tables than MariaDB.

use galera_rca_rules::command::dialect::Dialect;

use super::catalog::{Queries, event_times, facts, privilege_list, schema_facts};

/// The global privileges in `mysql.user` that `mysql.db` lacks, without the suffix `_priv`.
const GLOBAL_PRIVILEGES: &str =
    "Reload Shutdown Process File Show_db Super Repl_slave Repl_client Create_user Create_tablespace";

/// The columns of `mysql.user` that are neither privileges nor credentials.
const ACCOUNT_OPTIONS: &str = "account_locked, password_lifetime, ssl_type, HEX(ssl_cipher), HEX(x509_issuer), \
    HEX(x509_subject), max_questions, max_updates, max_connections, max_user_connections";

/// Returns the query for all settings. MySQL does not show the type of a variable.
pub(super) fn settings() -> String {
    let source = "performance_schema.global_variables WHERE VARIABLE_NAME NOT RLIKE 'auth$|password$'";
    facts("setting", "'', VARIABLE_NAME, '', IFNULL(VARIABLE_VALUE, '')", source)
}

/// Returns the statements for the accounts. `privileges` are the columns that `mysql.user` shares with `mysql.db`.
pub(super) fn accounts(privileges: &str, dialect: Dialect) -> String {
    let granted = privilege_list(&format!("{privileges} {GLOBAL_PRIVILEGES}"));
    // These plugins generate a random salt on each node.
    let hash = "IF(plugin IN ('caching_sha2_password', 'sha256_password'), '', HEX(authentication_string))";
    let mut queries = vec![
        facts("account", &format!("User, Host, 'options', CRC32(CONCAT_WS('|', {ACCOUNT_OPTIONS}))"), "mysql.user"),
        facts("grant", &format!("User, Host, 'on *', {granted}"), "mysql.user"),
        facts("password", &format!("User, Host, '', SHA2(CONCAT_WS('|', plugin, {hash}), 256)"), "mysql.user"),
    ];
    if dialect >= Dialect::Mysql80 {
        queries.push(facts("grant", "USER, HOST, CONCAT('of ', PRIV), WITH_GRANT_OPTION", "mysql.global_grants"));
    }
    queries.join("; ")
}

/// Returns the query for the granted roles. MySQL 5.7 has none.
pub(super) fn roles(dialect: Dialect) -> Option<String> {
    let cells = "TO_USER, TO_HOST, CONCAT('of role ', FROM_USER), WITH_ADMIN_OPTION";
    (dialect >= Dialect::Mysql80).then(|| facts("grant", cells, "mysql.role_edges"))
}

/// Returns the queries for the digests of the routines and events.
pub(super) fn programs() -> Queries {
    let routine = "ROUTINE_NAME, ROUTINE_TYPE, \
                   SHA2(CONCAT_WS('|', DTD_IDENTIFIER, ROUTINE_DEFINITION, DEFINER, SECURITY_TYPE, SQL_MODE), 256)";
    let event = "EVENT_NAME, '', SHA2(CONCAT_WS('|', EVENT_DEFINITION, DEFINER, INTERVAL_VALUE, INTERVAL_FIELD), 256)";
    // Only the node that runs an event drops or disables it when it expires.
    let is_current = " AND IFNULL(COALESCE(EXECUTE_AT, ENDS) > UTC_TIMESTAMP(), TRUE)";
    let times = event_times(
        "EVENT_SCHEMA, EVENT_NAME",
        "LAST_ALTERED",
        &format!("information_schema.EVENTS WHERE TRUE{is_current}"),
    );
    vec![
        ("routines", schema_facts("procedure", "ROUTINES", "ROUTINE_SCHEMA", routine)),
        ("events", schema_facts("event", "EVENTS", "EVENT_SCHEMA", event) + is_current + "; " + &times),
    ]
}

/// Returns the query for the check constraints. MySQL 5.7 does not keep them.
pub(super) fn checks(dialect: Dialect) -> Option<String> {
    let view = "CHECK_CONSTRAINTS JOIN information_schema.TABLE_CONSTRAINTS USING (CONSTRAINT_SCHEMA, CONSTRAINT_NAME)";
    let cells = "TABLE_NAME, CONSTRAINT_NAME, CHECK_CLAUSE";
    (dialect >= Dialect::Mysql80).then(|| schema_facts("check", view, "CONSTRAINT_SCHEMA", cells))
}

/// Returns the query for the reference systems of spatial columns. MySQL 5.7 has none.
pub(super) fn reference_systems(dialect: Dialect) -> Option<String> {
    let query = schema_facts("srid", "COLUMNS", "TABLE_SCHEMA", "TABLE_NAME, COLUMN_NAME, SRS_ID") + " AND SRS_ID <> 0";
    (dialect >= Dialect::Mysql80).then_some(query)
}

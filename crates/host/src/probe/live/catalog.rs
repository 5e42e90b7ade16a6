//! The statements that read a server's catalog, and the conversion of their output to the format of
//! [`galera_rca_node::catalog`]. `compare` and `collect` share both.
//!
//! Apart from session settings, all statements are `SELECT` or `SHOW`. The only user objects that they open are sequences.

use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;
use std::time::Duration;

use galera_rca_node::catalog::{Catalog, format_row, split_row};
use galera_rca_rules::command::dialect::Dialect;
use galera_rca_rules::tables::{SettingClass, settings};
use galera_rca_text::sql::{qualified, string_literal};

use super::catalog_mysql as mysql;

/// The statements of some sections, each after the name of its section.
pub(super) type Queries = Vec<(&'static str, String)>;

/// Stands for the query of a section that a server has no table for. It reads one, which resets the error count.
const EMPTY_QUERY: &str = "SELECT 1 FROM information_schema.ENGINES WHERE FALSE";

/// The schemas that the server maintains itself, and directories in the data directory that are not schemas.
const USER_SCHEMA: &str = "NOT RLIKE '^(information_schema|performance_schema|mysql|sys|lost[+]found|#mysql50#.*)$'";

/// The variable of a catalog that has the number of user tables and views.
pub(crate) const TABLE_COUNT: &str = "table_count";

/// The variables that identify a node, or show how it replicates, where it keeps its data, and which writes it accepts.
const NODE_VARIABLES: &str = "datadir event_scheduler hostname log_bin server_id version wsrep_cluster_address \
    wsrep_cluster_name wsrep_gtid_domain_id wsrep_gtid_mode wsrep_mode wsrep_node_address wsrep_node_name wsrep_on \
    wsrep_replicate_myisam aria_log_dir_path innodb_data_file_path innodb_data_home_dir innodb_log_group_home_dir \
    innodb_page_size innodb_undo_directory innodb_undo_tablespaces log_bin_basename log_bin_index lower_case_table_names \
    read_only skip_networking max_allowed_packet wsrep_max_ws_rows wsrep_max_ws_size";

/// The variables of the type VARCHAR that are not in the table of settings, and whose values are known to be no secrets.
const PUBLIC_TEXT_VARIABLES: [&str; 2] = ["system_time_zone", "time_zone"];

const STATUS_VARIABLES: &str = "wsrep_cluster_size wsrep_cluster_state_uuid wsrep_cluster_status \
    wsrep_incoming_addresses wsrep_local_state_comment wsrep_ready";

/// The columns of `mysql.db` that all supported releases have, without the suffix `_priv`.
const DATABASE_PRIVILEGES: &str = "Select Insert Update Delete Create Drop Grant References Index Alter Create_tmp_table \
    Lock_tables Create_view Show_view Create_routine Alter_routine Execute Event Trigger";

/// The members of `mysql.global_priv.Priv` that are neither privileges nor credentials. Times and versions are left out.
const ACCOUNT_OPTIONS: &str = "is_role default_role account_locked password_lifetime ssl_type ssl_cipher x509_issuer \
    x509_subject max_questions max_updates max_connections max_user_connections max_statement_time";

/// The columns of `SHOW ALL SLAVES STATUS` that are kept. The error messages are not, because they quote row values.
const CHANNEL_COLUMNS: [&str; 5] =
    ["Slave_IO_Running", "Slave_SQL_Running", "Using_Gtid", "Last_IO_Errno", "Last_SQL_Errno"];

/// Makes a member wait with `query` until it has applied all write-sets that the cluster has ordered. The server ignores
/// `wsrep_sync_wait` while dirty reads are on, as they are after [`session_setup`].
pub(super) fn after_sync(query: &str, dialect: Dialect) -> String {
    const WAITING: &str = "wsrep_sync_wait=1, wsrep_dirty_reads=OFF";
    match dialect {
        Dialect::Mariadb => format!("SET STATEMENT {WAITING} FOR {query}"),
        _ => format!("SET SESSION {WAITING}; {query}; SET SESSION {NOT_WAITING}"),
    }
}

/// Dirty reads allow reading a node that has left the cluster.
const NOT_WAITING: &str = "wsrep_sync_wait=0, wsrep_dirty_reads=ON";

/// Returns the statements that make a session read-only, limit each statement to `timeout`, and override the settings
/// that would change results.
pub(crate) fn session_setup(timeout: Duration, dialect: Dialect) -> String {
    let seconds = timeout.as_secs().max(1);
    let own_settings = match dialect {
        Dialect::Mariadb => format!("max_statement_time={seconds}, query_cache_type=OFF"),
        Dialect::Mysql57 => format!("max_execution_time={seconds}000, query_cache_type=OFF"),
        Dialect::Mysql80 | Dialect::Mysql84 => format!("max_execution_time={seconds}000"),
    };
    format!(
        "SET NAMES utf8mb4; SET SESSION {NOT_WAITING}; SET SESSION {own_settings}, lock_wait_timeout={seconds}, \
         autocommit=1, sql_mode='', time_zone='+00:00', sql_big_selects=1, sql_select_limit=18446744073709551615, \
         group_concat_max_len=1048576; SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ ONLY; "
    )
}

/// Returns statements that are followed by the line that ends the section `name`.
fn section(name: &str, statements: &str) -> String {
    format!("{statements}; SELECT 'end' AS fact, '', '{name}', '', @@error_count; ")
}

/// Returns a query for facts of one kind. `cells` are the expressions for the schema, name, part and value.
pub(super) fn facts(kind: &str, cells: &str, source: &str) -> String {
    format!("SELECT '{kind}' AS fact, {cells} FROM {source}")
}

/// Returns a query for facts from a view of `information_schema`, limited to user schemas. `schema` names the column with
/// the schema, and `cells` are the expressions for the name, part and value.
pub(super) fn schema_facts(kind: &str, view: &str, schema: &str, cells: &str) -> String {
    facts(kind, &format!("{schema}, {cells}"), &format!("information_schema.{view} WHERE {schema} {USER_SCHEMA}"))
}

/// Returns a query for the variables `names` in `view`, which is `global_variables` or `global_status`. `name` is the
/// expression for the name of each fact.
fn variables(view: &str, names: &str, name: &str, dialect: Dialect) -> String {
    let schema = if dialect.is_mysql() { "performance_schema" } else { "information_schema" };
    let source = format!("{schema}.{view} WHERE VARIABLE_NAME IN ('{}')", names.replace(' ', "', '"));
    facts("variable", &format!("'', {name}, '', VARIABLE_VALUE"), &source)
}

/// Returns the statements of each section of a catalog, except for sequences. With `waits`, a member first applies all
/// pending write-sets.
pub(crate) fn sections(waits: bool, dialect: Dialect) -> Vec<String> {
    [server_sections(waits, dialect), definition_sections(dialect)].concat()
}

/// Returns the sections that open every table.
pub(crate) fn definition_sections(dialect: Dialect) -> Vec<String> {
    table_queries(dialect).iter().map(|(name, query)| section(name, query)).collect()
}

/// Returns the lines of a catalog that give `reason` for the absence of the [`definition_sections`].
pub(crate) fn omitted_definitions(reason: &str) -> String {
    let error = format_row(["error", "", "", "", reason]);
    table_queries(Dialect::Mariadb)
        .iter()
        .map(|(name, _)| error.clone() + &format_row(["end", "", name, "", "0"]))
        .collect()
}

/// Returns the section with the variable [`TABLE_COUNT`]. The server answers it from the names of its files.
pub(crate) fn table_count_section() -> String {
    let source = format!("information_schema.TABLES WHERE TABLE_SCHEMA {USER_SCHEMA}");
    section("table count", &facts("variable", &format!("'', '{TABLE_COUNT}', '', COUNT(*)"), &source))
}

/// Returns the sections that open no table of a user. `waits` is as for [`sections`].
pub(crate) fn server_sections(waits: bool, dialect: Dialect) -> Vec<String> {
    let typed_settings = facts(
        "setting",
        "'', VARIABLE_NAME, VARIABLE_TYPE, IFNULL(GLOBAL_VALUE, '')",
        "information_schema.SYSTEM_VARIABLES WHERE VARIABLE_SCOPE <> 'SESSION ONLY' AND VARIABLE_NAME NOT RLIKE 'AUTH$|PASSWORD$'",
    );
    let plugins = "information_schema.PLUGINS WHERE PLUGIN_LIBRARY IS NOT NULL AND PLUGIN_STATUS = 'ACTIVE'";
    let settings = if dialect.is_mysql() { mysql::settings() } else { typed_settings };
    let login = "SELECT 'variable' AS fact, '', 'login', '', USER()";
    // A statement without tables keeps the error count of the one before it, so these follow one that rarely fails.
    let mut sections = vec![
        section("variables", &variables("global_variables", NODE_VARIABLES, "VARIABLE_NAME", dialect)),
        section("status", &variables("global_status", STATUS_VARIABLES, "VARIABLE_NAME", dialect)),
        section("privileges", "SHOW GRANTS"),
        section("sync", &if waits { after_sync(login, dialect) } else { login.to_owned() }),
        // The wait fails outside the primary component. This section reads a table, which resets the error count.
        positions(dialect),
        section("channels", &dialect.translate("SHOW ALL SLAVES STATUS")),
        section("settings", &settings),
        // Before MariaDB 11.2, no variable shows the filters. The result is empty without a binary log.
        section("filters", &dialect.translate("SHOW MASTER STATUS")),
        section("plugins", &facts("plugin", "'', PLUGIN_LIBRARY, '', ''", plugins)),
    ];
    let schemas =
        ("schemas", schema_facts("schema", "SCHEMATA", "SCHEMA_NAME", "'', 'collation', DEFAULT_COLLATION_NAME"));
    let programs = if dialect.is_mysql() { mysql::programs() } else { program_queries() };
    let queries = account_queries(dialect).into_iter().chain(programs).chain([schemas]);
    sections.extend(queries.map(|(name, query)| section(name, &query)));
    sections
}

/// Returns the section with the GTID positions, and with the seqno before and after they were read.
pub(super) fn positions(dialect: Dialect) -> String {
    let seqno = |name: &str| variables("global_status", "wsrep_last_committed", &format!("'{name}'"), dialect);
    let position = |name: &str| format!("SELECT 'variable' AS fact, '', '{name}', '', @@global.{name}");
    let gtids = if dialect.is_mysql() { &[][..] } else { &["gtid_binlog_pos", "gtid_slave_pos"] };

    let mut statements = vec![seqno("seqno_before")];
    statements.extend(gtids.iter().copied().map(position));
    statements.push(seqno("seqno_after"));
    section("positions", &statements.join("; "))
}

/// Returns an expression that lists the granted ones among the privileges `names`, whose columns end in `_priv`.
pub(super) fn privilege_list(names: &str) -> String {
    let granted = Vec::from_iter(names.split(' ').map(|name| format!("IF({name}_priv = 'Y', '{name}', NULL)")));
    format!("CONCAT_WS(',', {})", granted.join(", "))
}

/// Returns the statements for MariaDB's accounts.
fn mariadb_accounts() -> String {
    let member = |name: &str| format!("JSON_VALUE(Priv, '$.{name}')");
    // An option that was reset is stored as zero or as an empty string, and one that was never set is missing.
    let option = |name| format!("IFNULL(NULLIF(NULLIF(NULLIF({}, '0'), '0.000000'), 'false'), '')", member(name));
    let options: Vec<String> = ACCOUNT_OPTIONS.split(' ').map(option).collect();
    // These plugins generate a random salt on each node.
    let credentials = format!(
        "SHA2(CONCAT_WS('|', IFNULL({plugin}, 'mysql_native_password'), IF({plugin} IN ('parsec', \
         'caching_sha2_password'), '', IFNULL({hash}, '')), REPLACE(JSON_EXTRACT(Priv, '$.auth_or'), ' ', '')), 256)",
        plugin = member("plugin"),
        hash = member("authentication_string"),
    );
    let accounts = [
        facts(
            "account",
            &format!("User, Host, 'options', CRC32(CONCAT_WS('|', {}))", options.join(", ")),
            "mysql.global_priv",
        ),
        facts("account", &format!("User, Host, 'privileges', IFNULL({}, '0')", member("access")), "mysql.global_priv"),
        facts("password", &format!("User, Host, '', {credentials}"), "mysql.global_priv"),
    ];
    accounts.join("; ")
}

fn account_queries(dialect: Dialect) -> Queries {
    let grant = |target: &str, privileges: &str, table: &str| {
        facts("grant", &format!("User, Host, CONCAT_WS(' ', {target}), {privileges}"), &format!("mysql.{table}"))
    };
    let (accounts, privileges, roles) = match dialect {
        Dialect::Mariadb => (
            mariadb_accounts(),
            format!("{DATABASE_PRIVILEGES} Delete_history"),
            Some(grant("'of role', Role", "Admin_option", "roles_mapping")),
        ),
        _ => (mysql::accounts(DATABASE_PRIVILEGES, dialect), DATABASE_PRIVILEGES.to_owned(), mysql::roles(dialect)),
    };
    vec![
        ("accounts", accounts),
        ("database grants", grant("'on', Db", &privilege_list(&privileges), "db")),
        ("table grants", grant("'on', CONCAT(Db, '.', Table_name)", "Table_priv", "tables_priv")),
        ("column grants", grant("'on', CONCAT_WS('.', Db, Table_name, Column_name)", "Column_priv", "columns_priv")),
        (
            "routine grants",
            grant("'on', Routine_type, CONCAT_WS('.', Db, BINARY Routine_name)", "Proc_priv", "procs_priv"),
        ),
        ("roles", roles.unwrap_or_else(|| EMPTY_QUERY.to_owned())),
        ("proxies", grant("'of proxy', Proxied_user, Proxied_host", "With_grant", "proxies_priv")),
    ]
}

/// The code of stored programs can contain secrets, so only its digest leaves the server.
fn program_queries() -> Queries {
    let routine =
        "db, name, type, SHA2(CONCAT_WS('|', param_list, returns, body, definer, security_type, sql_mode), 256)";
    let event = "db, name, '', SHA2(CONCAT_WS('|', body, definer, interval_value, interval_field), 256)";
    // Only the node that runs an event drops or disables it when it expires.
    let events = "mysql.event WHERE IFNULL(COALESCE(execute_at, ends) > UTC_TIMESTAMP(), TRUE)";
    let status = facts("event status", "db, name, definer, CONCAT(status, ' ', originator)", events);
    let times = event_times("db, name", "modified", events);
    vec![
        ("routines", facts("procedure", routine, &format!("mysql.proc WHERE db {USER_SCHEMA}"))),
        ("events", format!("{}; {times}; {status}", facts("event", event, events))),
    ]
}

/// Returns the query for the times of the events in `source`, each with the seconds since the event was created and since it
/// was last changed. `names` are the columns of its schema and name, and `modified` is that of its last change.
pub(super) fn event_times(names: &str, modified: &str, source: &str) -> String {
    let query = |(part, column): (&str, &str)| {
        let since = |start: &str| format!("TIMESTAMPDIFF(SECOND, {start}, {column})");
        let value = format!("CONCAT_WS(',', IFNULL({column}, 'none'), {}, {})", since("created"), since(modified));
        facts("event time", &format!("{names}, '{part}', {value}"), source)
    };
    [("STARTS", "starts"), ("ENDS", "ends"), ("AT", "execute_at")].map(query).join(" UNION ALL ")
}

/// Counters and statistics, such as `AUTO_INCREMENT` and index cardinality, are not selected.
fn table_queries(dialect: Dialect) -> Queries {
    let table = "TABLE_NAME, '', CONCAT_WS(' ', TABLE_TYPE, CONCAT('ENGINE=', ENGINE), CONCAT('COLLATE=', TABLE_COLLATION), \
                 NULLIF(CREATE_OPTIONS, ''))";
    let column = "TABLE_NAME, COLUMN_NAME, CONCAT_WS(' ', IF(GENERATION_EXPRESSION <> '', IF(EXTRA LIKE 'VIRTUAL%', 'VIRTUAL', \
                  'STORED'), NULL), COLUMN_TYPE, CONCAT('COLLATE ', COLLATION_NAME), IF(IS_NULLABLE = 'NO', 'NOT NULL', \
                  'NULL'), CONCAT('DEFAULT ', COLUMN_DEFAULT), NULLIF(EXTRA, ''), NULLIF(GENERATION_EXPRESSION, ''))";
    // MariaDB 10.5 has no column IGNORED, and skips the versioned comment that reads it.
    let index = "TABLE_NAME, INDEX_NAME, CONCAT(CASE WHEN INDEX_NAME = 'PRIMARY' THEN 'PRIMARY ' WHEN NON_UNIQUE = 0 THEN \
                 'UNIQUE ' WHEN INDEX_TYPE IN ('FULLTEXT', 'SPATIAL', 'VECTOR') THEN CONCAT(INDEX_TYPE, ' ') ELSE '' END, \
                 'KEY (', GROUP_CONCAT('`', REPLACE(COLUMN_NAME, '`', '``'), '`', IFNULL(CONCAT('(', SUB_PART, ')'), ''), \
                 IF(COLLATION = 'D', ' DESC', '') ORDER BY SEQ_IN_INDEX), ')' \
                 /*M!100600 , IF(IGNORED = 'YES', ' IGNORED', '') */)";
    let reference = "TABLE_NAME, CONSTRAINT_NAME, CONCAT(GROUP_CONCAT(COLUMN_NAME ORDER BY ORDINAL_POSITION), ' REFERENCES ', \
                     REFERENCED_TABLE_SCHEMA, '.', REFERENCED_TABLE_NAME, ' (', \
                     GROUP_CONCAT(REFERENCED_COLUMN_NAME ORDER BY ORDINAL_POSITION), ')')";
    let actions = "TABLE_NAME, CONCAT(CONSTRAINT_NAME, ' actions'), CONCAT('ON UPDATE ', UPDATE_RULE, ' ON DELETE ', DELETE_RULE)";
    let partition = "TABLE_NAME, CONCAT_WS(' ', PARTITION_NAME, SUBPARTITION_NAME), CRC32(CONCAT_WS('|', PARTITION_METHOD, \
                     PARTITION_EXPRESSION, PARTITION_DESCRIPTION, SUBPARTITION_METHOD, SUBPARTITION_EXPRESSION))";
    let view = "TABLE_NAME, 'query', SHA2(CONCAT_WS('|', VIEW_DEFINITION, DEFINER, SECURITY_TYPE, CHECK_OPTION), 256)";
    let trigger = "TRIGGER_NAME, EVENT_OBJECT_TABLE, SHA2(CONCAT_WS('|', ACTION_TIMING, EVENT_MANIPULATION, ACTION_ORDER, \
                   ACTION_STATEMENT, DEFINER, SQL_MODE), 256)";
    // The names in these views have a case-insensitive collation, but two tables may differ in case only.
    let by_table = "GROUP BY BINARY TABLE_SCHEMA, BINARY TABLE_NAME";
    let of_table = |kind, view, cells| schema_facts(kind, view, "TABLE_SCHEMA", cells);
    let of_constraint = |kind, view, cells| schema_facts(kind, view, "CONSTRAINT_SCHEMA", cells);
    // A comment can contain anything, so only the fact that a column has one leaves the server.
    let comments = of_table("comment", "COLUMNS", "TABLE_NAME, COLUMN_NAME, ''") + " AND COLUMN_COMMENT <> ''";
    // `SHOW CREATE TABLE` omits REF_SYSTEM_ID, and only the columns that begin with `G_` name the column.
    let reference_systems =
        schema_facts("srid", "GEOMETRY_COLUMNS", "G_TABLE_SCHEMA", "G_TABLE_NAME, G_GEOMETRY_COLUMN, SRID")
            + " AND SRID <> 0";
    let checks = of_constraint("check", "CHECK_CONSTRAINTS", "TABLE_NAME, CONSTRAINT_NAME, CHECK_CLAUSE");
    let algorithms = of_table("algorithm", "VIEWS", "TABLE_NAME, '', ALGORITHM");
    let [reference_systems, checks, algorithms] = match dialect {
        Dialect::Mariadb => [reference_systems, checks, algorithms],
        _ => [mysql::reference_systems(dialect), mysql::checks(dialect), None]
            .map(|query| query.unwrap_or_else(|| EMPTY_QUERY.to_owned())),
    };
    let references = of_table("foreign key", "KEY_COLUMN_USAGE", reference);
    let foreign_keys = format!(
        "{references} AND REFERENCED_TABLE_NAME IS NOT NULL {by_table}, CONSTRAINT_NAME UNION ALL {}",
        of_constraint("foreign key", "REFERENTIAL_CONSTRAINTS", actions)
    );
    vec![
        ("triggers", schema_facts("trigger", "TRIGGERS", "TRIGGER_SCHEMA", trigger)),
        ("tables", of_table("table", "TABLES", table)),
        (
            "sizes",
            of_table("size", "TABLES", "TABLE_NAME, ENGINE, TABLE_ROWS")
                + " AND TABLE_TYPE NOT IN ('VIEW', 'SEQUENCE')",
        ),
        ("columns", format!("{comments}; {reference_systems}; {}", of_table("column", "COLUMNS", column))),
        ("indexes", format!("{} {by_table}, INDEX_NAME", of_table("index", "STATISTICS", index))),
        ("foreign keys", foreign_keys),
        ("checks", checks),
        ("partitions", of_table("partition", "PARTITIONS", partition) + " AND PARTITION_NAME IS NOT NULL"),
        ("views", format!("{algorithms}; {}", of_table("view", "VIEWS", view))),
    ]
}

/// Returns one section for each sequence in `catalog`, which reads its options without advancing it. MariaDB 10.11 has no
/// view that lists them.
pub(crate) fn sequence_sections(catalog: &Catalog) -> Vec<String> {
    const OPTIONS: &str = "CONCAT_WS(' ', 'INCREMENT BY', increment, 'MINVALUE', minimum_value, 'MAXVALUE', maximum_value, \
                           'START WITH', start_value, 'CACHE', cache_size, IF(cycle_option, 'CYCLE', 'NOCYCLE'))";
    let mut sections = Vec::new();
    for fact in catalog.of_kind("table").filter(|fact| fact.value.starts_with("SEQUENCE")) {
        let Some(sequence) = qualified(&fact.schema, &fact.name) else { continue };
        let object = format!("{}, {}", string_literal(&fact.schema), string_literal(&fact.name));
        let increment = facts("sequence", &format!("{object}, '', increment"), &sequence);
        let options = facts("options", &format!("{object}, '', {OPTIONS}"), &sequence);
        sections.push(section("sequence", &format!("{options}; {increment}")));
    }
    sections
}

/// Returns the first lines of a catalog.
pub(crate) fn header() -> String {
    galera_rca_node::catalog::HEADER.to_owned() + &format_row(["variable", "", "digest_key", "", &keyed_digest("")])
}

/// Returns the line that says that the server has accepted the login through its socket without a password.
pub(crate) fn socket_login() -> String {
    format_row(["variable", "", "login_method", "", "socket"])
}

/// Hashes credentials with a key that exists only in this process. The result shows whether two nodes have the same
/// password, but cannot be used to test a guess.
fn keyed_digest(credentials: &str) -> String {
    static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    format!("{:016x}", KEY.hash_one(credentials))
}

/// Converts the client's output for some sections to the lines of a catalog. Everything that is not known to be harmless
/// is dropped, such as the password hash in `SHOW GRANTS`.
pub(crate) fn to_catalog_lines(output: &str) -> String {
    let mut lines = String::new();
    let mut columns: Vec<String> = Vec::new();
    for line in output.split('\n') {
        let cells = split_row(line);
        let cells: Vec<&str> = cells.iter().map(String::as_str).collect();
        let cell =
            |name: &str| columns.iter().zip(&cells).find(|(column, _)| *column == name).map_or("", |(_, cell)| *cell);
        let first_column = columns.first().map_or("", String::as_str);
        match cells[..] {
            ["fact", _, _, _, _] | ["Connection_name" | "Slave_IO_State" | "Replica_IO_State" | "File", _, _, ..] => {
                // MySQL 8.4 has renamed the columns of a channel.
                columns = split_row(&line.replace("Replica_", "Slave_").replace("Source_", "Master_"));
            }
            [heading] if heading.starts_with("Grants for ") => columns = vec!["Grants".to_owned()],
            [error] if error.starts_with("ERROR ") => {
                lines += &format_row(["error", "", "", "", &describe_error(error)])
            }
            [grant] if first_column == "Grants" => {
                let global = grant.strip_prefix("GRANT ").and_then(|rest| rest.split_once(" ON "));
                let privileges = global.filter(|(_, target)| target.starts_with("*.* TO ")).map(|(list, _)| list);
                for privilege in privileges.into_iter().flat_map(|list| list.split(", ")) {
                    lines += &format_row(["privilege", "", privilege, "", ""]);
                }
            }
            ["password", user, host, _, digest] if first_column == "fact" => {
                lines += &format_row(["password", user, host, "", &keyed_digest(&format!("{user}@{host} {digest}"))]);
            }
            ["setting", _, name, kind, value] if first_column == "fact" => lines.extend(setting_row(name, kind, value)),
            [_, _, ..] if first_column == "File" => {
                for column in ["Binlog_Do_DB", "Binlog_Ignore_DB"] {
                    lines += &format_row(["setting", "", &column.to_lowercase(), "", cell(column)]);
                }
            }
            [kind, schema, name, part, value] if first_column == "fact" => {
                lines += &format_row([kind, schema, name, part, value]);
            }
            [_, ..] if matches!(first_column, "Connection_name" | "Slave_IO_State") && cells.len() == columns.len() => {
                let name = if first_column == "Connection_name" { cell(first_column) } else { cell("Channel_Name") };
                let source = format!("{}:{}", cell("Master_Host"), cell("Master_Port"));
                let state = CHANNEL_COLUMNS.map(|column| format!("{column}={}", cell(column)));
                lines += &format_row(["channel", "", name, &source, &state.join(", ")]);
            }
            _ => {}
        }
    }
    lines
}

/// Returns the line of a setting, or `None` if it may differ between nodes. `kind` is the type of the variable. A text that
/// the table does not know could be a secret, so only its digest is kept.
fn setting_row(name: &str, kind: &str, value: &str) -> Option<String> {
    let name = name.to_lowercase();
    match settings().class_of(&name) {
        SettingClass::Specific | SettingClass::Harmless => None,
        // The table does not list which variables of MySQL differ by design.
        SettingClass::Unknown if kind.is_empty() => None,
        SettingClass::Unknown if kind == "VARCHAR" && !PUBLIC_TEXT_VARIABLES.contains(&name.as_str()) => {
            Some(format_row(["setting", "", &name, "digest", &keyed_digest(value)]))
        }
        SettingClass::Unknown | SettingClass::Equal(_) => Some(format_row(["setting", "", &name, "", value])),
    }
}

/// Removes the line number, which refers to our input, from `ERROR 1142 (42000) at line 9: SELECT command denied …`.
pub(super) fn describe_error(error: &str) -> String {
    match error.split_once(" at line ").and_then(|(code, rest)| Some((code, rest.split_once(": ")?.1))) {
        Some((code, message)) => format!("{code}: {message}"),
        None => error.to_owned(),
    }
}

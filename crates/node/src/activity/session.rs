//! Types for the rows of the process list and of the transaction and lock tables, and their conversion from client
//! output.

use chrono::NaiveDateTime;

use crate::rows::ResultRow;

/// Maximum number of characters kept of a statement.
const MAX_STATEMENT_CHARS: usize = 180;

/// The user name that the process list shows for the server's internal threads.
pub(super) const SYSTEM_USER: &str = "system user";

/// A line in a named input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InputPosition {
    pub input: std::sync::Arc<str>,
    /// 1-based line number.
    pub line: u64,
}

/// A row of the process list: a client connection or a server thread.
#[derive(Clone, Debug, Default)]
pub struct ProcessListEntry {
    pub position: InputPosition,
    pub id: u64,
    pub user: String,
    pub host: String,
    pub command: String,
    /// Seconds that the thread has been running its statement or sleeping. For an applier, it restarts with each row.
    pub time: f64,
    pub state: String,
    pub statement: String,
    /// Progress of the statement from 0 to 1, or 0 if the server does not report it.
    pub progress: f64,
}

/// An open InnoDB transaction.
#[derive(Clone, Debug, Default)]
pub struct Transaction {
    pub position: InputPosition,
    pub id: String,
    /// ID of the connection that runs the transaction.
    pub connection: u64,
    pub started: Option<NaiveDateTime>,
    /// Age in seconds, if it is known.
    pub age: Option<f64>,
    /// The transaction is waiting for a row lock.
    pub is_waiting: bool,
    pub rows_locked: f64,
    pub rows_modified: f64,
    pub statement: String,
}

/// A metadata lock, or a table that is in use.
#[derive(Clone, Debug, Default)]
pub struct HeldLock {
    pub position: InputPosition,
    /// ID of the connection that holds the lock, or `None` if the row does not show it.
    pub connection: Option<u64>,
    /// The lock mode as `METADATA_LOCK_INFO` names it, such as `MDL_SHARED_READ`, or `In_use` with a count.
    pub mode: String,
    /// The table as `schema.name`. Empty for a lock with a wider scope than one table.
    pub table: String,
}

/// A transaction that waits for a row lock held by another.
#[derive(Clone, Debug, Default)]
pub struct LockWait {
    pub position: InputPosition,
    /// ID of the waiting transaction.
    pub waiting: String,
    /// ID of the transaction that holds the lock.
    pub blocking: String,
}

impl ProcessListEntry {
    /// Converts a process list row. Returns `None` if it has no valid connection ID.
    pub(super) fn from_row(row: &ResultRow, position: InputPosition) -> Option<Self> {
        let text = |column| row.text(column).to_owned();
        let fraction = row.number("progress").unwrap_or_default() / 100.0;
        // If the row has stage columns, the progress refers to the current stage only.
        let staged = row.number("stage").zip(row.number("max_stage").filter(|stages| *stages > 0.0));
        Some(Self {
            position,
            id: row.id("id")?,
            user: text("user"),
            host: text("host"),
            command: text("command"),
            time: row.number("time_ms").map(|millis| millis / 1e3).or(row.number("time")).unwrap_or_default(),
            state: text("state"),
            statement: summarize_statement(row.text("info")),
            progress: staged.map_or(fraction, |(stage, stages)| (stage - 1.0 + fraction) / stages),
        })
    }

    /// Returns whether this is an internal server thread, such as an applier.
    pub fn is_system(&self) -> bool {
        [SYSTEM_USER, "event_scheduler"].contains(&&*self.user) || self.user.starts_with("<wsrep")
    }

    /// Returns whether this thread applies write-sets from other nodes. Asynchronous replication threads do not count,
    /// because they write like clients.
    pub fn is_applier(&self) -> bool {
        self.is_system() && !self.command.starts_with("Slave") && self.command != "Daemon"
    }

    /// Returns whether this is the connection that has read the process list. `collect` keeps only the first word of that
    /// statement.
    pub fn is_sampler(&self) -> bool {
        let statement = self.statement.to_ascii_uppercase();
        self.time < 1.0 && !self.is_idle() && (statement.contains("PROCESSLIST") || statement == "SHOW …")
    }

    /// Returns whether this is a client connection that is not running a statement.
    pub fn is_idle(&self) -> bool {
        !self.is_system() && self.command == "Sleep"
    }
}

impl Transaction {
    /// Converts an `INNODB_TRX` row. Returns `None` if it has no valid connection ID.
    pub(super) fn from_row(row: &ResultRow, position: InputPosition) -> Option<Self> {
        Some(Self {
            position,
            id: row.text("trx_id").to_owned(),
            connection: row.id("trx_mysql_thread_id")?,
            started: parse_time(row.text("trx_started")),
            age: None,
            is_waiting: row.text("trx_state") == "LOCK WAIT",
            rows_locked: row.number("trx_rows_locked").unwrap_or_default(),
            rows_modified: row.number("trx_rows_modified").unwrap_or_default(),
            statement: summarize_statement(row.text("trx_query")),
        })
    }
}

/// Parses the `YYYY-MM-DD HH:MM:SS` time at the start of `text`.
pub(super) fn parse_time(text: &str) -> Option<NaiveDateTime> {
    NaiveDateTime::parse_from_str(text.get(..19)?, "%Y-%m-%d %H:%M:%S").ok()
}

/// Strips one leading comment, executable comment opener or `SET STATEMENT … FOR` clause. Returns `None` if there is
/// none.
fn strip_preamble(text: &str) -> Option<&str> {
    const SET_STATEMENT: &str = "SET STATEMENT ";
    if let Some(rest) = text.strip_prefix("/*!").or_else(|| text.strip_prefix("/*M!")) {
        return Some(rest.trim_start_matches(|c: char| c.is_ascii_digit()));
    }
    if text.get(..SET_STATEMENT.len()).is_some_and(|start| start.eq_ignore_ascii_case(SET_STATEMENT)) {
        let offset = text.as_bytes().windows(5).position(|window| window.trim_ascii().eq_ignore_ascii_case(b"FOR"))?;
        return text.get(offset + 5..);
    }
    let comments = [("/*", "*/"), ("--", "\n"), ("#", "\n")];
    comments.iter().find_map(|(start, end)| Some(text.strip_prefix(start)?.split_once(end)?.1))
}

/// Returns the start of a statement on one line, without the preamble that frameworks and dump tools add. It is cut
/// before anything that may be a password.
pub(super) fn summarize_statement(text: &str) -> String {
    let mut text = text.trim();
    while let Some(rest) = strip_preamble(text) {
        text = rest.trim_start();
    }
    let single_line = text.split_whitespace().take(MAX_STATEMENT_CHARS).collect::<Vec<_>>().join(" ");
    let secret_keyword = galera_rca_log::parse::sensitive::first_secret_keyword(&single_line);
    let quote = secret_keyword.and_then(|from| Some(from + single_line[from..].find(['\'', '"'])?));
    let end = single_line
        .char_indices()
        .nth(MAX_STATEMENT_CHARS)
        .map(|(offset, _)| offset)
        .into_iter()
        .chain(quote)
        .chain(single_line.find("://"))
        .min();
    end.map_or_else(|| single_line.clone(), |end| format!("{}…", &single_line[..end]))
}

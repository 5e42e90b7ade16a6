//! Writes the SQL that adds the rows of a losing side to a cluster, for a person to review and run.
//!
//! [`schema`] decides which tables can be merged and in which order. [`classify`] finds the rows that differ, and decides
//! for each whether it is inserted or a conflict. [`statements`] and [`file`](mod@file) write the result. The servers are read
//! through a [`QuerySource`], and the statements wait in two streams of the caller, so memory does not grow with the rows.

mod classify;
mod file;
mod lookup;
mod schema;
mod statements;
mod summary;

use std::io::{self, Read, Seek, Write};

use galera_rca_node::catalog::Catalog;
use galera_rca_rows::table::TableSelector;
use galera_rca_rows::{QuerySource, RowError};
use galera_rca_text::printable::sanitize;
pub use summary::Summary;

use classify::Classifier;
use file::MergeFile;
use schema::Schema;

/// The sections of a catalog that describe the tables.
const REQUIRED_SECTIONS: [&str; 6] = ["variables", "tables", "columns", "indexes", "foreign keys", "checks"];

/// The error of `SHOW GRANTS` on a server that checks no privileges, as that on a save does.
const WITHOUT_GRANT_TABLES: &str = "ERROR 1290 ";

/// Why no file can be written.
#[derive(Debug, thiserror::Error)]
pub enum MergeError {
    #[error("cannot read {server}: {reason}")]
    Unreadable { server: String, reason: String },
    #[error("no server to merge into; name a node of the cluster")]
    NoTarget,
    #[error("{0} is in the cluster that is to receive its rows; pass a server that has left it, or one on a save")]
    SameCluster(String),
    #[error("{0} still accepts writes, which the file would lack; run SET GLOBAL read_only=ON there first")]
    Writable(String),
    #[error("--rows: neither side has the user database or table '{0}'")]
    UnknownTable(String),
    #[error("cannot read {object}: {reason}")]
    Query { object: String, reason: String },
    #[error("interrupted")]
    Interrupted,
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl MergeError {
    /// Describes the failure of a query for `object`.
    fn reading(object: &str, error: RowError) -> Self {
        let reason = match error {
            RowError::Interrupted => return Self::Interrupted,
            RowError::Timeout(_) => "a query timed out; increase --timeout".to_owned(),
            RowError::Failed(reason) => reason,
        };
        Self::Query { object: object.to_owned(), reason }
    }
}

/// One of the two servers of a merge.
#[derive(Clone, Copy)]
struct Side<'a> {
    /// The index of the server in the [`QuerySource`].
    index: usize,
    catalog: &'a Catalog,
}

impl Side<'_> {
    /// Returns the name of the server, without control characters.
    fn name(self) -> String {
        sanitize(self.catalog.node_name())
    }

    /// Checks that the catalog has every table. Without `privileges`, the server would silently omit objects.
    fn check_access(self, privileges: &[&str]) -> Result<Self, MergeError> {
        let grants = self.catalog.check_section("privileges");
        let is_unrestricted = grants.is_err_and(|error| error.starts_with(WITHOUT_GRANT_TABLES));
        let access = self.catalog.check_access(&REQUIRED_SECTIONS, if is_unrestricted { &[] } else { privileges });
        access.map(|()| self).map_err(|reason| MergeError::Unreadable { server: self.name(), reason })
    }

    /// Returns whether both are the same server, or members of one primary component.
    fn shares_data_with(self, other: Self) -> bool {
        let are_equal = |names: &[&str]| names.iter().all(|name| self.catalog.value(name) == other.catalog.value(name));
        let are_members = self.catalog.is_replicating() && other.catalog.is_replicating();
        are_equal(&["hostname", "datadir", "wsrep_node_name"])
            || (are_members && are_equal(&["wsrep_cluster_state_uuid", "wsrep_incoming_addresses"]))
    }

    /// Returns whether clients can still change the rows.
    fn is_writable(self) -> bool {
        let catalog = self.catalog;
        let has_left_cluster = catalog.is_wsrep_on() && !catalog.is_on("wsrep_ready");
        catalog.value("read_only") == "OFF" && !catalog.is_on("skip_networking") && !has_left_cluster
    }

    /// Returns the value of a variable that is a limit, or `None` if it has none.
    fn limit(self, name: &str) -> Option<usize> {
        self.catalog.value(name).parse().ok().filter(|limit| *limit > 0)
    }
}

/// A merge of the rows of one server into a cluster.
pub struct Merge<'a> {
    losing: Side<'a>,
    cluster: Side<'a>,
}

impl<'a> Merge<'a> {
    /// Chooses the servers. The last of `catalogs` is that of the losing side. Of the others, the first member of a primary
    /// component is read, or else the first that has answered.
    ///
    /// # Errors
    /// A side cannot be read completely, both have the same data, or the losing side accepts writes.
    pub fn new(catalogs: &'a [Catalog]) -> Result<Self, MergeError> {
        let mut sides = Vec::from_iter(catalogs.iter().enumerate().map(|(index, catalog)| Side { index, catalog }));
        let losing = sides.pop().ok_or(MergeError::NoTarget)?.check_access(&["SELECT"])?;

        let rank = |side: &Side<'_>| {
            (side.catalog.failure.is_some(), side.shares_data_with(losing), !side.catalog.is_replicating())
        };
        let cluster = sides.into_iter().min_by_key(rank).ok_or(MergeError::NoTarget)?;
        let cluster = cluster.check_access(&["SELECT", "TRIGGER"])?;

        if cluster.shares_data_with(losing) {
            return Err(MergeError::SameCluster(losing.name()));
        }
        if losing.is_writable() {
            return Err(MergeError::Writable(losing.name()));
        }
        Ok(Self { losing, cluster })
    }

    /// Compares the tables that `selectors` match, or all without any, and writes the SQL to `output`. `spools` are empty
    /// temporary files. `dump_command` returns the command that runs the dump program on the losing side with some arguments.
    ///
    /// # Errors
    /// A query or a write has failed. `output` is then incomplete.
    pub fn write<S: Read + Write + Seek>(
        &self,
        selectors: &[TableSelector],
        source: &mut dyn QuerySource,
        spools: [S; 2],
        dump_command: &dyn Fn(&[&str]) -> String,
        output: &mut dyn Write,
    ) -> Result<Summary, MergeError> {
        let schema = Schema::read(self, selectors, source)?;
        let mut file = MergeFile::new(self, &schema, spools);
        let counts = Classifier::new(self, &schema, source, &mut file).run()?;

        let summary = Summary::new(self, &schema, &counts);
        file.finish(&summary, dump_command, output)?;
        Ok(summary)
    }

    /// Returns the length of the longest statement or value that both servers and the client with its defaults accept.
    fn max_statement_bytes(&self) -> usize {
        const CLIENT_PACKET_BYTES: usize = 16 << 20;
        let limits = [self.losing, self.cluster].map(|side| side.limit("max_allowed_packet"));
        // The protocol needs a few bytes of its own.
        limits.into_iter().flatten().fold(CLIENT_PACKET_BYTES, usize::min).saturating_sub(64)
    }
}

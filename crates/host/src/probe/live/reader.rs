//! Reads the catalogs and rows of running servers for `compare`, in parallel and with one connection per server.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use galera_rca_model::identity::id::host_of;
use galera_rca_node::activity::NO_ANSWER;
use galera_rca_node::catalog::{Catalog, MAX_CATALOG_BYTES, format_row, split_row};
use galera_rca_node::configuration::address::parse_cluster_address;
use galera_rca_rows::{Checksum, Column, Key, KeyRange, QuerySource, RowDigest, RowError, RowSource, Table, queries};
use galera_rca_rules::command::dialect::Dialect;

use super::catalog;
use super::{ConnectOptions, LivePoller, MAX_NODES, PolledServer, ServerAddress, connect, is_disconnected};
use crate::probe::program::{InteractiveProcess, ProgramError};

/// How much longer than a statement's time limit the client waits, so that the server reports the timeout itself.
const RESPONSE_GRACE: Duration = Duration::from_secs(3);

/// Limits the connections to one server, so that an unreachable node is not tried for every table.
const MAX_CONNECTIONS: u32 = 4;

/// How often the GTID positions are read in search of a moment without commits.
const MAX_POSITION_READINGS: usize = 20;

/// A schema change aborts a statement that reads its table, with this error. The statement can simply be repeated.
const ABORTED_BY_DDL: &str = "ERROR 1213 ";

/// The errors with which MariaDB and MySQL end a statement at its time limit.
const TIMEOUT_ERRORS: [&str; 2] = ["ERROR 1969 ", "ERROR 3024 "];

/// The time between two checks for flow control, and the length of one back-off.
const FLOW_CONTROL_INTERVAL: Duration = Duration::from_millis(500);

/// The comparison backs off while flow control pauses the cluster for more than this share of the time.
const MAX_PAUSED_SHARE: f64 = 0.05;

/// Limits the back-offs before one query, because the cluster may be in flow control for reasons of its own.
const MAX_BACK_OFFS: usize = 10;

/// The text of one server's catalog.
#[derive(Clone, Debug)]
pub struct CatalogText {
    /// The server's node name, or its address if that is unknown.
    pub name: String,
    pub text: String,
}

/// The connections to the servers of a comparison.
pub struct ClusterReader<'a> {
    options: ConnectOptions,
    servers: Vec<Connection>,
    is_interrupted: &'a AtomicBool,
    on_progress: &'a dyn Fn(u64, u64),
    /// When flow control was last checked, and `wsrep_flow_control_paused_ns` of each server then.
    flow_control: Option<(Instant, Vec<u64>)>,
}

/// The connection to one server.
struct Connection {
    address: ServerAddress,
    name: String,
    client: Option<InteractiveProcess>,
    /// Whether `client` has received the session settings.
    is_set_up: bool,
    /// Why there is no client.
    failure: String,
    connection_count: u32,
    /// Whether the server is in the primary component, and can therefore wait for pending write-sets.
    is_member: bool,
    dialect: Dialect,
}

impl LivePoller {
    /// Connects to the servers and to the members that they list, and returns a reader for them. `on_progress` receives
    /// the number of compared rows and their estimated total.
    ///
    /// # Errors
    /// Fails if no trusted client program can be started.
    pub fn into_reader<'a>(
        mut self,
        is_interrupted: &'a AtomicBool,
        on_progress: &'a dyn Fn(u64, u64),
    ) -> Result<ClusterReader<'a>, ProgramError> {
        let discovers_members = self.discovers_members;
        self.poll()?;
        if discovers_members {
            let polled_count = self.servers.len();
            self.add_absent_nodes();
            self.poll_from(polled_count)?;
        }
        let servers = self.servers.into_iter().map(|server| Connection::new(server, &self.options)).collect();
        Ok(ClusterReader { options: self.options, servers, is_interrupted, on_progress, flow_control: None })
    }

    /// Adds the nodes in `wsrep_cluster_address` if it lists more than the cluster has. They are down or were voted out,
    /// so no member reports them.
    fn add_absent_nodes(&mut self) {
        let Some(responding) = self.servers.iter().find(|server| server.client.is_some()) else { return };
        let configured = parse_cluster_address(responding.snapshot.text("wsrep_cluster_address").unwrap_or_default());
        if responding.snapshot.number("wsrep_cluster_size") >= Some(configured.len() as f64) {
            return;
        }
        let (port, first) = (responding.port("port"), responding.address.clone());
        for peer in &configured {
            let host = host_of(peer);
            let is_known = |server: &PolledServer| {
                let names = ["wsrep_node_address", "wsrep_node_name", "hostname"];
                names.iter().any(|name| server.snapshot.text(name).map(host_of) == Some(host))
                    || server.address.host() == Some(host)
            };
            if self.servers.len() < MAX_NODES
                && !self.servers.iter().any(is_known)
                && let Some(address) = first.of_peer(host, port)
            {
                self.servers.push(PolledServer::new(address));
            }
        }
    }
}

impl Connection {
    fn new(server: PolledServer, options: &ConnectOptions) -> Self {
        let (name, dialect) = (server.name(options), server.dialect);
        // A refused login is not repeated, because each attempt counts against the account.
        let connection_count = if server.client.is_some() { 1 } else { MAX_CONNECTIONS };
        let (address, client, failure) = (server.address, server.client, failure_reason(&server.tables));
        Self { address, name, client, is_set_up: false, failure, connection_count, is_member: false, dialect }
    }

    /// Sends statements that each end with a semicolon, and returns their output. An error means that the connection
    /// was lost or the server did not answer in time.
    fn request(&mut self, statements: &str, options: &ConnectOptions) -> Result<String, String> {
        const END: &str = "done\n1\n";
        if self.client.is_none() && self.connection_count < MAX_CONNECTIONS {
            (self.connection_count, self.is_set_up) = (self.connection_count + 1, false);
            match connect(&self.address, options).map_err(|error| error.to_string())? {
                Ok(client) => self.client = Some(client),
                Err(error) => self.failure = failure_reason(&error.to_string()),
            }
        }
        let mut client = self.client.take().ok_or_else(|| self.failure.clone())?;
        let setup = if self.is_set_up { String::new() } else { catalog::session_setup(options.timeout, self.dialect) };
        let is_complete = |tail: &str| tail.ends_with(END) || is_disconnected(tail);
        let script = format!("{setup}{statements}SELECT 1 AS done;\n");
        let response = client.request(&script, options.timeout + RESPONSE_GRACE, MAX_CATALOG_BYTES, is_complete);
        if let Some(output) = response.output.strip_suffix(END) {
            (self.client, self.is_set_up) = (Some(client), true);
            return Ok(output.to_owned());
        }
        self.failure = response.abort_reason.unwrap_or_else(|| "the connection was lost".to_owned());
        Err(self.failure.clone())
    }

    /// Reads sections and appends them to the text of a catalog. Returns false if the server stopped answering.
    fn read_sections(&mut self, sections: &[String], options: &ConnectOptions, text: &mut String) -> bool {
        for section in sections {
            let mut response = self.request(section, options);
            if response.as_ref().is_ok_and(|output| output.contains(ABORTED_BY_DDL)) {
                response = self.request(section, options);
            }
            match response {
                Ok(output) => *text += &catalog::to_catalog_lines(&output),
                Err(reason) => {
                    *text += &format_row(["failure", "", "", "", &reason]);
                    return false;
                }
            }
        }
        true
    }

    fn read_catalog(&mut self, options: &ConnectOptions) -> (String, Catalog) {
        let mut text = catalog::header();
        let has_answered = self.read_sections(&catalog::sections(true, self.dialect), options, &mut text);
        let parsed = Catalog::parse(&self.name, &text);
        if has_answered {
            self.read_sections(&catalog::sequence_sections(&parsed), options, &mut text);
            self.is_member = parsed.is_replicating();
        }
        (text, parsed)
    }

    /// Runs a query from [`queries`] and returns its rows. `index` identifies this server in errors.
    fn select(&mut self, index: usize, query: &str, options: &ConnectOptions) -> Result<Vec<Vec<String>>, RowError> {
        const ATTEMPTS: usize = 3;
        let statement = if self.is_member { catalog::after_sync(query, self.dialect) } else { query.to_owned() } + "; ";
        let mut failure = String::new();
        for _ in 0..ATTEMPTS {
            let output = match self.request(&statement, options) {
                Ok(output) => output,
                Err(reason) => {
                    failure = reason;
                    continue;
                }
            };
            match output.split('\n').find(|line| line.starts_with("ERROR ")) {
                None => {
                    return Ok(output
                        .split('\n')
                        .filter_map(|line| line.strip_prefix("row\t"))
                        .map(split_row)
                        .collect());
                }
                Some(error) if TIMEOUT_ERRORS.iter().any(|code| error.starts_with(code)) => {
                    return Err(RowError::Timeout(index));
                }
                Some(error) => failure = catalog::describe_error(error),
            }
            if !failure.starts_with(ABORTED_BY_DDL) {
                break;
            }
        }
        Err(RowError::Failed(format!("{}: {failure}", self.name)))
    }
}

/// Extracts the reason from the text that the poller stores for a server that did not answer.
fn failure_reason(text: &str) -> String {
    text.rsplit_once(NO_ANSWER).map_or("the server did not answer", |(_, reason)| reason.trim()).to_owned()
}

impl ClusterReader<'_> {
    /// Reads the catalog of each server. That of a server that does not answer contains only the reason.
    pub fn read_catalogs(&mut self) -> Vec<CatalogText> {
        let all: Vec<usize> = (0..self.servers.len()).collect();
        let (mut texts, mut catalogs): (Vec<String>, Vec<Catalog>) =
            self.on_servers(&all, |_, server, options| server.read_catalog(options)).into_iter().unzip();
        let has_binlog = |index: &usize| catalogs[*index].is_on("log_bin") && catalogs[*index].is_replicating();
        let logging: Vec<usize> = all.iter().copied().filter(has_binlog).collect();
        let mut positions = Vec::new();
        for _ in 0..MAX_POSITION_READINGS {
            let seqnos: Vec<Option<&str>> = logging.iter().map(|index| catalogs[*index].gtid_seqno()).collect();
            if seqnos.iter().all(|seqno| seqno.is_some() && *seqno == seqnos[0]) {
                break;
            }
            positions = self.on_servers(&logging, |_, server, options| {
                let mut text = String::new();
                server.read_sections(&[catalog::positions(server.dialect)], options, &mut text);
                text
            });
            for (index, text) in logging.iter().zip(&positions) {
                catalogs[*index] = Catalog::parse("", text);
            }
        }
        for (index, text) in logging.iter().zip(&positions) {
            texts[*index] += text;
        }
        self.servers.iter().zip(texts).map(|(server, text)| CatalogText { name: server.name.clone(), text }).collect()
    }

    /// Runs `task` for each of the servers at the same time, and returns the results in the order of `indexes`.
    fn on_servers<T: Send>(
        &mut self,
        indexes: &[usize],
        task: impl Fn(usize, &mut Connection, &ConnectOptions) -> T + Sync,
    ) -> Vec<T> {
        let (options, task) = (&self.options, &task);
        let mut selected: Vec<_> =
            self.servers.iter_mut().enumerate().filter(|(index, _)| indexes.contains(index)).collect();
        selected.sort_by_key(|(index, _)| indexes.iter().position(|wanted| wanted == index));
        thread::scope(|scope| {
            let spawn = |(index, server)| scope.spawn(move || task(index, server, options));
            let handles: Vec<_> = selected.into_iter().map(spawn).collect();
            handles
                .into_iter()
                .map(|handle| handle.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
                .collect()
        })
    }

    /// Runs a query for the keys and digests of rows.
    fn select_digests(
        &mut self,
        servers: &[usize],
        table: &Table,
        query: Option<String>,
    ) -> Result<Vec<Vec<RowDigest>>, RowError> {
        let split = |mut cells: Vec<String>| {
            if cells.len() != table.key.len() + table.columns.len() {
                return Err(RowError::incomplete());
            }
            let digests = cells.split_off(table.key.len());
            Ok((cells, digests))
        };
        let results = self.select(servers, query)?;
        results.into_iter().map(|rows| rows.into_iter().map(split).collect()).collect()
    }

    /// Waits while flow control pauses the cluster, because the queries compete with the appliers.
    fn back_off(&mut self, servers: &[usize]) -> Result<(), RowError> {
        const QUERY: &str = "SHOW GLOBAL STATUS LIKE 'wsrep_flow_control_paused_ns'; ";
        for _ in 0..MAX_BACK_OFFS {
            if self.flow_control.as_ref().is_some_and(|(checked, _)| checked.elapsed() < FLOW_CONTROL_INTERVAL) {
                break;
            }
            let paused: Vec<u64> = self.on_servers(servers, |_, server, options| {
                let output = server.request(QUERY, options).unwrap_or_default();
                output.split_whitespace().next_back().and_then(|value| value.parse().ok()).unwrap_or_default()
            });
            let Some((checked, before)) = self.flow_control.replace((Instant::now(), paused.clone())) else { break };
            let increase = paused.iter().zip(before).map(|(now, before)| now.saturating_sub(before)).max();
            if Duration::from_nanos(increase.unwrap_or_default()) <= checked.elapsed().mul_f64(MAX_PAUSED_SHARE) {
                break;
            }
            if self.is_interrupted.load(Ordering::Relaxed) {
                return Err(RowError::Interrupted);
            }
            thread::sleep(FLOW_CONTROL_INTERVAL);
        }
        Ok(())
    }
}

impl QuerySource for ClusterReader<'_> {
    fn select(&mut self, servers: &[usize], query: Option<String>) -> Result<Vec<Vec<Vec<String>>>, RowError> {
        if self.is_interrupted.load(Ordering::Relaxed) {
            return Err(RowError::Interrupted);
        }
        let query = query.ok_or_else(|| RowError::Failed("a name or key cannot be quoted safely".to_owned()))?;
        self.on_servers(servers, |index, server, options| server.select(index, &query, options)).into_iter().collect()
    }
}

impl RowSource for ClusterReader<'_> {
    fn boundary(
        &mut self,
        server: usize,
        table: &Table,
        range: &KeyRange,
        count: u64,
    ) -> Result<Option<Key>, RowError> {
        Ok(self.select(&[server], queries::boundary(table, range, count))?.into_iter().flatten().next())
    }

    fn checksums(
        &mut self,
        servers: &[usize],
        table: &Table,
        range: &KeyRange,
    ) -> Result<(Vec<Checksum>, Duration), RowError> {
        self.back_off(servers)?;
        let started = Instant::now();
        let mut checksums = Vec::new();
        for rows in self.select(servers, queries::checksum(table, range))? {
            let Some([count, hash]) = rows.first().map(Vec::as_slice) else { return Err(RowError::incomplete()) };
            checksums.push(Checksum { rows: count.parse().map_err(|_| RowError::incomplete())?, hash: hash.clone() });
        }
        Ok((checksums, started.elapsed()))
    }

    fn digests(&mut self, servers: &[usize], table: &Table, range: &KeyRange) -> Result<Vec<Vec<RowDigest>>, RowError> {
        self.select_digests(servers, table, queries::digests(table, range))
    }

    fn digests_by_key(
        &mut self,
        servers: &[usize],
        table: &Table,
        keys: &[&Key],
    ) -> Result<Vec<Vec<RowDigest>>, RowError> {
        self.select_digests(servers, table, queries::digests_by_key(table, keys))
    }

    fn table_checksums(
        &mut self,
        servers: &[usize],
        tables: &[&Table],
        limit: u64,
    ) -> Result<(Vec<Vec<Checksum>>, Duration), RowError> {
        self.back_off(servers)?;
        let started = Instant::now();
        let mut checksums = Vec::new();
        for rows in self.select(servers, queries::table_checksums(tables, limit))? {
            let of_table = |index: usize| {
                let row = rows.iter().find(|row| row.first() == Some(&index.to_string()))?;
                let [_, count, hash] = row.as_slice() else { return None };
                Some(Checksum { rows: count.parse().ok()?, hash: hash.clone() })
            };
            checksums.push((0..tables.len()).map(of_table).collect::<Option<_>>().ok_or_else(RowError::incomplete)?);
        }
        Ok((checksums, started.elapsed()))
    }

    fn values(
        &mut self,
        servers: &[usize],
        table: &Table,
        key: &Key,
        columns: &[&Column],
    ) -> Result<Vec<Vec<String>>, RowError> {
        let results = self.select(servers, queries::values(table, key, columns))?;
        Ok(results.into_iter().map(|rows| rows.into_iter().next().unwrap_or_default()).collect())
    }

    fn pause(&mut self, duration: Duration) {
        thread::sleep(duration);
    }

    fn report_progress(&mut self, rows: u64, total: u64) {
        (self.on_progress)(rows, total);
    }
}

//! Polls running servers for their status, processes and locks, in parallel and with one persistent client process per
//! server.
//!
//! The result is the client's text output, so that live data is analyzed exactly like saved output. A server that
//! refuses the connection or hangs yields text that states the reason.

mod address;
pub(crate) mod catalog;
mod catalog_mysql;
mod host_metrics;
pub(crate) mod queries;
mod reader;
mod ssh;

use std::thread;
use std::time::Duration;

pub use address::{ConnectOptions, ServerAddress};
use galera_rca_node::activity::NO_ANSWER;
use galera_rca_node::kind::MAX_SMALL_FILE_BYTES;
use galera_rca_node::status::{StatusInput, StatusSnapshot, own_address, parse_snapshots};
use galera_rca_rules::command::dialect::Dialect;
use queries::{COUNTER_QUERIES, END_MARKER, LOGIN_STATEMENTS, build_script, lock_queries};
pub use reader::{CatalogText, ClusterReader};
pub use ssh::SshServer;

use super::activation::{self, ActivationError};
use super::client::is_access_denied;
use super::container::{EXEC_TIME_LIMIT, is_container_tool};
use super::program::{CommandSpec, InteractiveProcess, ProgramError};

/// Limits the number of discovered members. No real cluster is larger, so a longer member list is not trusted.
const MAX_NODES: usize = 32;

/// The errors of a login with a wrong password, or without one.
const LOGIN_REFUSALS: [&str; 2] = ["ERROR 1045 ", "ERROR 1698 "];

/// Starts the failure reason when the client was left waiting, as opposed to being refused.
const TIMEOUT_PREFIX: &str = "the query timed out: ";

/// Why a server did not answer. The message is stored in place of the client's output and is parsed like it: the
/// partial `output`, followed by a line with the reason.
#[derive(Debug, thiserror::Error)]
enum QueryError {
    #[error("\n{marker}{0}\n", marker = NO_ANSWER)]
    Activation(ActivationError),
    /// The client exceeded its time or output limit.
    #[error("{output}\n{marker}{prefix}{reason}\n", marker = NO_ANSWER, prefix = TIMEOUT_PREFIX)]
    Aborted { output: String, reason: String },
    /// The client exited or lost its connection.
    #[error("{output}\n{marker}{reason}\n", marker = NO_ANSWER)]
    Disconnected { output: String, reason: String },
    /// A login without the PROCESS privilege succeeded once, but failed when it was repeated.
    #[error("")]
    ReconnectFailed,
}

/// A client that has logged in.
struct ClientLogin {
    client: InteractiveProcess,
    has_process_privilege: bool,
}

/// Polls a set of servers. Dropping it closes their connections.
pub struct LivePoller {
    options: ConnectOptions,
    servers: Vec<PolledServer>,
    discovers_members: bool,
}

struct PolledServer {
    address: ServerAddress,
    /// The connected client; `None` if the last poll failed.
    client: Option<InteractiveProcess>,
    /// The variables and status from the last successful poll.
    snapshot: StatusSnapshot,
    dialect: Dialect,
    /// The server's PID, if it runs on this host.
    pid: Option<u32>,
    /// The counters and host metrics from the previous and the latest poll.
    counters: [String; 2],
    /// The transaction and lock tables from the latest poll, or the reason why they are missing.
    tables: String,
    /// Whether the server has refused the login. It logs each attempt, and may block the account after several.
    is_login_refused: bool,
}

impl LivePoller {
    /// Creates a poller without connecting yet. With `discovers_members`, it also polls the cluster members listed by
    /// the first server that responds.
    pub fn new(addresses: Vec<ServerAddress>, options: ConnectOptions, discovers_members: bool) -> Self {
        Self { options, servers: addresses.into_iter().map(PolledServer::new).collect(), discovers_members }
    }

    /// Polls all servers, and returns for each the output of the previous and the current poll.
    ///
    /// # Errors
    /// Fails if no trusted client program can be started.
    pub fn poll(&mut self) -> Result<Vec<StatusInput>, ProgramError> {
        self.poll_from(0)?;
        // Nodes are usually configured alike, and one that is out of connections cannot report its own `extra_port`.
        self.options.extra_port =
            self.options.extra_port.or_else(|| self.servers.iter().find_map(|server| server.port("extra_port")));
        let polled_count = self.servers.len();
        if self.discovers_members {
            self.add_members();
            self.poll_from(polled_count)?;
        }
        let mut statuses: Vec<StatusInput> = Vec::new();
        for server in &self.servers {
            let name = server.name(&self.options);
            let name =
                if statuses.iter().any(|status| status.input == name) { server.address.to_string() } else { name };
            statuses.push(StatusInput {
                node: Some(name.clone()),
                input: name,
                text: server.counters.concat() + &server.tables,
            });
        }
        Ok(statuses)
    }

    /// Returns whether any server responded to the last poll.
    pub fn has_responding_server(&self) -> bool {
        self.servers.iter().any(|server| server.client.is_some())
    }

    fn poll_from(&mut self, first: usize) -> Result<(), ProgramError> {
        let (options, servers) = (&self.options, &mut self.servers[first..]);
        thread::scope(|scope| {
            let handles: Vec<_> = servers.iter_mut().map(|server| scope.spawn(|| server.poll(options))).collect();
            handles.into_iter().try_for_each(|handle| handle.join().unwrap_or(Ok(())))
        })
    }

    /// Adds the members that a responding server lists or, if the only server does not respond, its configured peers.
    fn add_members(&mut self) {
        let responding = self.servers.iter().find(|server| server.client.is_some());
        let members: Vec<ServerAddress> = match (responding, &self.servers[..]) {
            (Some(responding), _) => {
                let is_new = |member: &&str| {
                    !self.servers.iter().any(|server| own_address(&server.snapshot).as_deref() == Some(member))
                };
                let members = responding.snapshot.incoming_addresses().filter(is_new);
                members.filter_map(|member| responding.address.of_peer(member, responding.port("port"))).collect()
            }
            (None, [only]) => self.options.configured_peers(&only.address),
            (None, _) => Vec::new(),
        };
        // Stop discovery after adding configured peers. A server that has never reported its address could otherwise be
        // added again under another name.
        self.discovers_members = responding.is_some() || members.is_empty();
        for address in members {
            if self.servers.len() < MAX_NODES && self.servers.iter().all(|server| server.address != address) {
                self.servers.push(PolledServer::new(address));
            }
        }
    }
}

impl PolledServer {
    fn new(address: ServerAddress) -> Self {
        let (client, snapshot, dialect, pid, counters, tables) = Default::default();
        Self { address, client, snapshot, dialect, pid, counters, tables, is_login_refused: false }
    }

    fn name(&self, options: &ConnectOptions) -> String {
        let configured = || options.local_node(&self.address)?.setting("wsrep_node_name");
        self.snapshot
            .text("wsrep_node_name")
            .or_else(configured)
            .map_or_else(|| self.address.to_string(), str::to_owned)
    }

    fn port(&self, variable: &str) -> Option<u16> {
        self.snapshot.text(variable)?.parse().ok().filter(|port| *port != 0)
    }

    fn poll(&mut self, options: &ConnectOptions) -> Result<(), ProgramError> {
        if self.is_login_refused {
            return Ok(());
        }
        // The connection may have been killed since the last poll, which says nothing about the server. Reconnect
        // unless the query timed out.
        if let Some(client) = self.client.take() {
            let previous_counters = self.counters.clone();
            self.query(client, options, false);
            if self.client.is_some() || self.tables.contains(TIMEOUT_PREFIX) {
                return Ok(());
            }
            self.counters = previous_counters;
        }
        match connect(&self.address, options)? {
            Ok(client) => self.query(client, options, true),
            Err(error) => {
                self.record_failure(&error);
                self.is_login_refused = LOGIN_REFUSALS.iter().any(|refusal| self.tables.contains(refusal));
            }
        }
        Ok(())
    }

    fn record_failure(&mut self, error: &QueryError) {
        self.counters = Default::default();
        self.tables = error.to_string();
    }

    fn query(&mut self, mut client: InteractiveProcess, options: &ConnectOptions, is_new: bool) {
        let mut counters = match run_statements(&mut client, COUNTER_QUERIES, options.timeout) {
            Ok(counters) => counters,
            Err(error) => return self.record_failure(&error),
        };
        self.snapshot = parse_snapshots(&counters).pop().unwrap_or_default();
        self.dialect = Dialect::of_variables(&counters).unwrap_or_default();
        let tables = run_statements(&mut client, &lock_queries(self.dialect), options.timeout);
        self.client = tables.is_ok().then_some(client);
        self.tables = tables.unwrap_or_else(|error| error.to_string());
        if is_new && !matches!(self.address, ServerAddress::Container(_) | ServerAddress::Ssh(_)) {
            self.pid = host_metrics::find_server_pid(&self.snapshot);
        }
        counters.extend(self.pid.map(|pid| host_metrics::collect(pid, &self.snapshot, options.timeout)));
        self.counters = [std::mem::take(&mut self.counters[1]), counters];
    }
}

/// Tries each way to connect, preferring a login with the PROCESS privilege. The inner error is the server's refusal;
/// the outer error means that the client could not be started.
fn connect(
    address: &ServerAddress,
    options: &ConnectOptions,
) -> Result<Result<InteractiveProcess, QueryError>, ProgramError> {
    let mut refusals = Vec::new();
    let mut fallback = None;
    for command in options.connection_attempts(address) {
        match log_in(&command, options)? {
            Ok(login) if login.has_process_privilege => return Ok(Ok(login.client)),
            Ok(_) => fallback = Some(command),
            // A server that hangs will hang on the other attempts too.
            Err(error @ QueryError::Aborted { .. }) => return Ok(Err(error)),
            Err(error) => refusals.push(error),
        }
    }
    let too_many_connections = refusals.iter().position(|error| error.to_string().contains("Too many connections"));
    if fallback.is_none() && too_many_connections.is_some() {
        fallback = options.extra_port_attempt(address);
    }
    if let Some(command) = fallback
        && let Ok(login) = log_in(&command, options)?
    {
        return Ok(Ok(login.client));
    }
    let refusal = match too_many_connections {
        Some(index) => refusals.swap_remove(index),
        None => refusals.pop().unwrap_or(QueryError::ReconnectFailed),
    };
    Ok(Err(refusal))
}

/// Starts one client and tests its privileges. The errors are the same as for [`connect`].
fn log_in(command: &CommandSpec, options: &ConnectOptions) -> Result<Result<ClientLogin, QueryError>, ProgramError> {
    if let Err(error) = activation::check_command(command) {
        return Ok(Err(QueryError::Activation(error)));
    }
    let mut client = InteractiveProcess::start(command)?;
    // Entering a container takes time, which must not be taken for a server that hangs.
    let enters_container = command.stages.iter().flatten().next().is_some_and(|program| is_container_tool(program));
    let timeout = options.timeout + if enters_container { EXEC_TIME_LIMIT } else { Duration::ZERO };
    let response = run_statements(&mut client, LOGIN_STATEMENTS, timeout);
    // A missing permission says nothing about the server, which must not be reported as unresponsive.
    if let Err(QueryError::Disconnected { reason, .. }) = &response
        && enters_container
        && reason.starts_with("Error from server (Forbidden)")
    {
        return Err(ProgramError::ExecForbidden { message: reason.clone() });
    }
    Ok(response.map(|output| ClientLogin { client, has_process_privilege: !is_access_denied(&output) }))
}

/// Returns whether the client's output reports that it has lost its connection to the server.
fn is_disconnected(output: &str) -> bool {
    output.contains("\nERROR 2013 ") || output.contains("\nERROR 2006 ")
}

/// Runs the statements and returns their output.
fn run_statements(
    client: &mut InteractiveProcess,
    statements: &[impl AsRef<str>],
    timeout: Duration,
) -> Result<String, QueryError> {
    let response = client.request(&build_script(statements), timeout, MAX_SMALL_FILE_BYTES, |tail| {
        tail.ends_with(END_MARKER) || is_disconnected(tail)
    });
    if let Some(complete) = response.output.strip_suffix(END_MARKER) {
        return Ok(format!("{complete}\n"));
    }
    let output = response.output;
    if let Some(reason) = response.abort_reason {
        return Err(QueryError::Aborted { output, reason });
    }
    let last_error = output.lines().rfind(|line| line.starts_with("ERROR "));
    let reason = last_error.or(output.lines().last()).unwrap_or("the client exited").to_owned();
    Err(QueryError::Disconnected { output, reason })
}

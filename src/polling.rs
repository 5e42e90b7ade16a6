//! Polling of running servers, shared by `stall`, `compare` and `follow --live`: connection options, server addresses, a
//! background poller and saving of status snapshots. `verify` shares the client options.

use std::io;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf, absolute};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use galera_rca_diagnosis::check::node_files::StatusInput;
use galera_rca_host::collect::ssh::SshTarget;
use galera_rca_host::probe::client::{self, ClientOptions};
use galera_rca_host::probe::live::{ConnectOptions, LivePoller, ServerAddress, SshServer};
use galera_rca_host::probe::local_node;
use galera_rca_host::probe::program::ProgramError;
use galera_rca_log::parse::sensitive::PasswordMask;

use super::help;
use super::output::{FileVisibility, create_directory, write_atomically};
use super::time_spec::parse_wait;

/// The default time limit for each query.
pub(crate) const DEFAULT_QUERY_TIMEOUT: &str = "4s";

/// An argument with one of these extensions is treated as a file even if it does not exist, so that a mistyped file
/// name is not taken for a host.
const FILE_EXTENSIONS: [&str; 13] =
    ["txt", "log", "err", "out", "json", "xml", "gz", "tgz", "xz", "zst", "tar", "zip", "tsv"];

/// The options that are passed on to the `mariadb` client. They have the same names as in the client.
#[derive(Clone, Debug, Args)]
pub(crate) struct ClientArgs {
    /// Database user to log in as.
    ///
    /// By default, socket authentication is tried first, followed by the credentials in the option file.
    #[arg(short, long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    #[arg(help_heading = help::CONNECTION)]
    user: Option<String>,
    /// Socket of the local server.
    ///
    /// By default, the socket is taken from the server's configuration. As in the mariadb client, this option is
    /// ignored if you specify a host.
    #[arg(short = 'S', long, value_name = "FILE", value_parser = parse_socket, help_heading = help::CONNECTION)]
    socket: Option<PathBuf>,
    /// Client option file with the user and password.
    ///
    /// The default is ~/.my.cnf. The file must not be writable by other users and must not include other files.
    #[arg(long, value_name = "FILE", value_parser = parse_defaults_file, help_heading = help::CONNECTION)]
    defaults_file: Option<PathBuf>,
}

impl ClientArgs {
    /// Returns the options in the form that the probes take.
    pub(crate) fn to_options(&self) -> ClientOptions {
        ClientOptions { user: self.user.clone(), socket: self.socket.clone(), option_file: self.defaults_file.clone() }
    }

    pub(crate) fn local_server(&self) -> ServerAddress {
        self.socket.clone().map_or(ServerAddress::ClientDefault, ServerAddress::Socket)
    }

    /// Creates a poller for the given servers, or for the local server if `addresses` is empty. With a single server,
    /// its cluster members are polled too, unless `is_alone` is set.
    pub(crate) fn poller(
        &self,
        mut addresses: Vec<ServerAddress>,
        timeout: Duration,
        extra_port: Option<u16>,
        is_alone: bool,
    ) -> LivePoller {
        let ClientOptions { user, option_file, .. } = self.to_options();
        if addresses.is_empty() {
            addresses.push(self.local_server());
        }
        let finds_members =
            !is_alone && matches!(&addresses[..], [only] if !matches!(only, ServerAddress::Container(_)));
        let options = ConnectOptions {
            option_file: option_file.or_else(client::user_option_file),
            user,
            extra_port,
            timeout,
            local_nodes: local_node::running_nodes(),
        };
        LivePoller::new(addresses, options, finds_members)
    }
}

/// The options that reach servers over SSH.
#[derive(Clone, Debug, Args)]
pub(crate) struct SshArgs {
    /// Query the server on HOST over SSH (repeatable).
    ///
    /// The client on that host is run with sudo, unless your ~/.my.cnf there has an account. Add :SOCKET for another
    /// server on the host.
    #[arg(long = "ssh", value_name = "[USER@]HOST", help_heading = help::CONNECTION)]
    hosts: Vec<String>,
    /// Use FILE instead of ~/.ssh/config.
    #[arg(short = 'F', long, value_name = "FILE", help_heading = help::CONNECTION)]
    ssh_config: Option<String>,
}

impl SshArgs {
    pub(crate) fn is_used(&self) -> bool {
        !self.hosts.is_empty()
    }

    pub(crate) fn config(&self) -> Option<&str> {
        self.ssh_config.as_deref()
    }

    /// Returns the servers that `--ssh` names.
    pub(crate) fn addresses(&self) -> Result<Vec<ServerAddress>> {
        self.hosts.iter().map(|host| self.address(host)).collect()
    }

    /// Parses `[USER@]HOST[:SOCKET]`.
    pub(crate) fn address(&self, argument: &str) -> Result<ServerAddress> {
        let (login, socket) = split_socket(argument);
        let target = SshTarget::parse(login).ok_or_else(|| {
            anyhow!("invalid host '{argument}'; use [USER@]HOST[:SOCKET], and put other SSH options in ~/.ssh/config")
        })?;
        Ok(ServerAddress::Ssh(SshServer { target, config: self.ssh_config.clone(), socket: socket.map(str::to_owned) }))
    }
}

/// Splits `NAME:/PATH` into the name and the absolute path of a socket.
pub(crate) fn split_socket(argument: &str) -> (&str, Option<&str>) {
    argument.find(":/").map_or((argument, None), |colon| (&argument[..colon], Some(&argument[colon + 1..])))
}

/// The options for polling running servers.
#[derive(Clone, Debug, Args)]
pub(crate) struct PollingArgs {
    #[command(flatten)]
    client: ClientArgs,
    /// Sampling interval.
    ///
    /// The default is 5s, or 2s for 'stall --watch'. If saved snapshots lack the Uptime status variable, use this
    /// option to specify how far apart they were taken.
    #[arg(long, value_name = "DURATION", value_parser = parse_wait, help_heading = help::CONNECTION)]
    pub interval: Option<Duration>,
    /// Port to use if a server has reached max_connections.
    ///
    /// The default is the extra_port setting of the other nodes.
    #[arg(long, value_name = "PORT", help_heading = help::CONNECTION)]
    extra_port: Option<u16>,
    /// Query only the specified node, not the rest of its cluster.
    #[arg(long, help_heading = help::CONNECTION)]
    alone: bool,
}

impl PollingArgs {
    /// Returns whether an option says how to log in.
    pub(crate) fn has_own_login(&self) -> bool {
        let ClientArgs { user, socket, defaults_file } = &self.client;
        user.is_some() || socket.is_some() || defaults_file.is_some()
    }

    /// Creates a poller for the given servers, or for the local server if `addresses` is empty. With a single server,
    /// its cluster members are polled too, unless `--alone` is set. `timeout` limits the wait for each response.
    pub(crate) fn poller(&self, addresses: Vec<ServerAddress>, timeout: Duration) -> LivePoller {
        self.client.poller(addresses, timeout, self.extra_port, self.alone)
    }

    /// Returns the time between two polls. The default of 5 seconds is long enough that a wait visible in both polls is
    /// not a coincidence.
    pub(crate) fn poll_interval(&self) -> Duration {
        self.interval.unwrap_or(Duration::from_secs(5))
    }
}

/// Parses `--socket` into an absolute path. The socket need not exist, because a stopped server has removed it.
fn parse_socket(name: &str) -> io::Result<PathBuf> {
    absolute(name)
}

/// Parses `--defaults-file` into an absolute path. Rejects a file that other users could modify.
fn parse_defaults_file(name: &str) -> Result<PathBuf, String> {
    let path = absolute(name).map_err(|error| error.to_string())?;
    client::check_option_file(path).map_err(|error| error.to_string())
}

/// Interprets an argument as a server address: an existing Unix socket, or a host if no file has that name. Returns
/// `None` for anything else, which the caller treats as a file.
pub(crate) fn server_address(argument: &Path) -> Option<ServerAddress> {
    match argument.metadata() {
        Ok(metadata) => absolute(argument).ok().filter(|_| metadata.file_type().is_socket()).map(ServerAddress::Socket),
        Err(_)
            if argument
                .extension()
                .is_some_and(|extension| FILE_EXTENSIONS.iter().any(|known| extension == *known)) =>
        {
            None
        }
        Err(_) => ServerAddress::parse_tcp(argument.to_str()?),
    }
}

/// Writes each snapshot to `NODE.txt` in `directory` and updates its `input`, so that reports cite the saved file. Only
/// the owner can read the files, because they contain SQL statements.
pub(crate) fn save_snapshots(directory: &Path, snapshots: &mut [StatusInput]) -> Result<()> {
    create_directory(directory)?;
    for snapshot in snapshots {
        let name = snapshot
            .node
            .as_deref()
            .unwrap_or_default()
            .replace(|c: char| !c.is_alphanumeric() && !"-.".contains(c), "_");
        let path = directory.join(format!("{}.txt", name.trim_start_matches('.')));
        write_atomically(&path, PasswordMask::apply_to_text(&snapshot.text).as_bytes(), FileVisibility::Owner)?;
        snapshot.input = path.display().to_string();
    }
    Ok(())
}

/// Saves the snapshots in a new, timestamped subdirectory of `parent` and returns its path.
pub(crate) fn save_timestamped_snapshots(parent: &Path, snapshots: &[StatusInput]) -> Result<PathBuf> {
    let directory = parent.join(chrono::Local::now().format("galera-stall-%Y%m%d-%H%M%S").to_string());
    save_snapshots(&directory, &mut snapshots.to_vec()).map(|()| directory)
}

/// Polls servers on a background thread, so that an unresponsive server cannot block other work.
pub(crate) struct BackgroundPoller {
    results: Receiver<Result<Vec<StatusInput>, ProgramError>>,
    stop: Sender<()>,
    thread: JoinHandle<()>,
}

impl BackgroundPoller {
    /// Starts the thread, which polls immediately and then waits `interval` between polls.
    pub(crate) fn start(mut poller: LivePoller, interval: Duration) -> Self {
        let ((result_sender, results), (stop, stop_receiver)) = (mpsc::sync_channel(1), mpsc::channel());
        let thread = thread::spawn(move || {
            while result_sender.send(poller.poll()).is_ok()
                && stop_receiver.recv_timeout(interval) == Err(RecvTimeoutError::Timeout)
            {}
        });
        Self { results, stop, thread }
    }

    /// Returns the snapshots of the next poll, or `None` if it does not complete within `timeout`.
    ///
    /// # Errors
    /// No server can be queried, for example because the `mariadb` client is not installed.
    pub(crate) fn recv_timeout(&self, timeout: Duration) -> Result<Option<Vec<StatusInput>>> {
        self.results
            .recv_timeout(timeout)
            .ok()
            .transpose()
            .map_err(|reason| anyhow!("cannot query the servers: {reason}"))
    }
}

/// Waits up to 500 ms for the client processes to disconnect cleanly. Any that remain exit when their standard input
/// closes.
impl Drop for BackgroundPoller {
    fn drop(&mut self) {
        let (_, started) = (self.stop.send(()), Instant::now());
        while !self.thread.is_finished() && started.elapsed() < Duration::from_millis(500) {
            thread::sleep(Duration::from_millis(5));
        }
    }
}

/// Explains why no client could be started. `advice` says what to do if it is the local client that is unusable.
pub(crate) fn client_error(reason: &ProgramError, advice: &str) -> anyhow::Error {
    match reason {
        ProgramError::ExecForbidden { .. } => anyhow!("{reason}"),
        _ => anyhow!("cannot query the servers: {reason}; {advice}"),
    }
}

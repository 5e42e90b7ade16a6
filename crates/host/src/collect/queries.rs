//! Queries a node's server through the client on that node: its status, its sessions and its catalog.

use std::collections::BTreeSet;
use std::io::{self, Read as _};
use std::path::Path;
use std::time::Duration;

use galera_rca_node::activity::Activity;
use galera_rca_node::activity::extract::ActivityRedactor;
use galera_rca_node::catalog::{Catalog, MAX_CATALOG_BYTES};
use galera_rca_node::configuration::load::variables_without_secrets;
use galera_rca_node::gaps::{GREETING_TIMEOUT, NO_STATUS_PREFIX};
use galera_rca_node::status::parse_snapshots;
use galera_rca_rules::command::dialect::Dialect;

use super::bundle::Extent;
use super::commands::{SECOND_STATUS_FILE, SESSIONS_QUERY, STATUS_FILE, STATUS_QUERY, VARIABLES_QUERY};
use super::connection::{EXIT_COMMAND_NOT_FOUND, RemoteCommand, Sudo, SudoState};
use super::node::{NodeCollector, ShellLocation};
use super::shell::{RemoteOutput, TIMEOUT_ADVICE};
use crate::probe::activation::{self, ActivationError, Endpoint};
use crate::probe::client::{ClientOptions, defaults_option, user_option};
use crate::probe::container::client_argv;
use crate::probe::live::catalog;
use crate::probe::live::queries::METADATA_LOCKS_QUERY;
use crate::probe::trust::is_listing_trusted;

/// The file that receives the facts for `compare`.
const CATALOG_FILE: &str = "catalog.tsv";

/// The file in which `sudo mariadb` finds the password of root.
const ROOT_OPTION_FILE: &str = "/root/.my.cnf";

/// These options override the host and the output file in an option file.
const LOCAL_CLIENT_OPTIONS: [&str; 3] = ["--host=localhost", "--protocol=socket", "--disable-tee"];

/// The time limit for each query of the catalog.
const CATALOG_QUERY_TIMEOUT: Duration = Duration::from_secs(4);

/// With more tables than this, their definitions are read only if they are needed. Reading them opens each table several
/// times, and displaces the tables of the application from the server's cache.
const MAX_ROUTINE_TABLES: u64 = 500;

/// How the last login went.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum ServerState {
    /// There was none, usually because the server is not running.
    #[default]
    NotQueried,
    Answering,
    /// The client has reported an error, such as a refused login.
    Failed,
    TimedOut,
}

/// A way to log in to the server of a host.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Login {
    /// As the login user, with the credentials in that user's option files.
    User,
    /// With `sudo` and no option file, which relies on the socket authentication of root.
    Root,
    /// With `sudo` and the credentials in [`ROOT_OPTION_FILE`].
    RootWithOptions,
}

/// What is known about a node's server, and about the way to log in to it.
#[derive(Default)]
pub(super) struct ServerAccess {
    pub(super) state: ServerState,
    /// `wsrep_cluster_size` in the last sample.
    pub(super) cluster_size: usize,
    dialect: Dialect,
    /// The catalog without the definitions of the tables.
    pub(super) catalog: Option<Catalog>,
    /// Why the definitions have not been read.
    pub(super) omitted_definitions: Option<String>,
    /// Whether the login user has a `~/.my.cnf`.
    pub(super) has_client_options: bool,
    /// The account and the socket that the user has named for a server on this host.
    pub(super) named_login: ClientOptions,
    /// Whether the node has only the client `mysql`.
    has_old_client: bool,
    /// How the last accepted login was made.
    accepted_login: Option<Login>,
    /// Whether root has an option file that may be used for this server, once that has been examined.
    has_root_options: Option<bool>,
    /// The result of the check for socket activation, with the number of the round trip that it ended.
    check: Option<(usize, Result<(), String>)>,
}

impl ServerAccess {
    pub(super) fn is_answering(&self) -> bool {
        self.state == ServerState::Answering
    }

    /// Makes the next login repeat the check for socket activation, because time has passed.
    pub(super) fn forget_check(&mut self) {
        self.check = None;
    }
}

impl NodeCollector<'_> {
    /// Saves the variables and the first status sample. The server is queried again only if it answers.
    pub(super) fn collect_first_status(&mut self) -> io::Result<()> {
        if self.location == ShellLocation::Sidecar {
            return Ok(());
        }
        // The check before a restart compares every option with its value in use, and keeps no archive.
        let variables = if self.options.extent == Extent::Restart { "SHOW GLOBAL VARIABLES" } else { VARIABLES_QUERY };
        self.collect_status(STATUS_FILE, &format!("{variables}; {STATUS_QUERY}"))
    }

    /// Adds the row `known_time_zone` to the status if the server's tables have the zone that the option files name. It does
    /// not start otherwise.
    pub(super) fn look_up_time_zone(&mut self) -> io::Result<()> {
        let is_name =
            |zone: &&str| zone.chars().all(|letter| letter.is_ascii_alphanumeric() || "/_+-".contains(letter));
        let zone = self.files.node.server.value("default_time_zone").filter(is_name);
        let Some(zone) = zone.filter(|_| self.server.is_answering()) else { return Ok(()) };

        let query = format!("SELECT 'known_time_zone', Name FROM mysql.time_zone_name WHERE Name = '{zone}'");
        match self.query(&query, &["-N"])? {
            Some(answer) if answer.is_success() => self.bundle.append_text(STATUS_FILE, &answer.text),
            _ => Ok(()),
        }
    }

    /// Saves or replaces the second status sample.
    pub(super) fn collect_last_status(&mut self) -> io::Result<()> {
        if self.server.is_answering() { self.collect_status(SECOND_STATUS_FILE, STATUS_QUERY) } else { Ok(()) }
    }

    fn collect_status(&mut self, file_name: &str, query: &str) -> io::Result<()> {
        let Some(answer) = self.query(query, &[])? else { return Ok(()) };
        self.server.state =
            if answer.text.contains("\nUptime\t") { ServerState::Answering } else { ServerState::Failed };
        if answer.is_success() {
            let size = parse_snapshots(&answer.text)
                .iter()
                .find_map(|snapshot| snapshot.text("wsrep_cluster_size")?.parse().ok());
            self.server.dialect = Dialect::of_variables(&answer.text).unwrap_or(self.server.dialect);
            self.server.cluster_size = size.unwrap_or_default();
            self.bundle.files.remove(Path::new(file_name));
            return self.bundle.append_text(file_name, &variables_without_secrets(&answer.text));
        }
        if answer.status != Some(EXIT_COMMAND_NOT_FOUND) {
            self.bundle.gaps.push(format!("{NO_STATUS_PREFIX}{}", answer.message));
        }
        Ok(())
    }

    /// Saves the sessions, transactions and locks. Statements are reduced to keywords and table names.
    pub(super) fn collect_sessions(&mut self) -> io::Result<()> {
        if !self.server.is_answering() || self.options.extent == Extent::Restart {
            return Ok(());
        }
        let query = match self.server.dialect {
            // The client ends at the first error, so the query that needs a plugin is last.
            Dialect::Mariadb => format!("{SESSIONS_QUERY}; {METADATA_LOCKS_QUERY}"),
            dialect => dialect.translate(SESSIONS_QUERY),
        };
        // Otherwise a SELECT could wait for the very write-sets that are stalled.
        let Some(answer) = self.query(&query, &["--init-command=SET SESSION wsrep_sync_wait=0"])? else {
            return Ok(());
        };
        if answer.is_success() || answer.message.contains("METADATA_LOCK_INFO") {
            return self.bundle.append_text("processlist.txt", &without_values(&answer.text));
        }
        // A container offers no other account, so there is nothing that the user could provide.
        if self.location == ShellLocation::Container && answer.message.contains("PROCESS privilege") {
            self.bundle
                .notices
                .push("the locks were not read, because the account lacks the PROCESS privilege".to_owned());
            return Ok(());
        }
        self.bundle.gaps.push(format!("cannot query the server's locks: {}", answer.message));
        Ok(())
    }

    /// Saves the facts that `compare` needs. What the server refuses to show is recorded in the catalog itself.
    pub(super) fn collect_catalog(&mut self) -> io::Result<()> {
        if !self.server.is_answering() {
            return Ok(());
        }
        let mut sections = catalog::server_sections(false, self.server.dialect);
        sections.extend((self.options.extent != Extent::Restart).then(catalog::table_count_section));
        let mut text = catalog::header() + &self.read_catalog_sections(&sections, CATALOG_QUERY_TIMEOUT)?;
        let may_have_credentials = match self.server.accepted_login {
            Some(Login::RootWithOptions) => true,
            Some(Login::Root) => false,
            Some(Login::User) | None => self.server.has_client_options,
        };
        if self.location == ShellLocation::Host && !may_have_credentials {
            text += &catalog::socket_login();
        }
        self.bundle.append_text(CATALOG_FILE, &text)?;
        let count = self.server.catalog.insert(Catalog::parse("", &text)).value(catalog::TABLE_COUNT).parse::<u64>();
        let tables = match (self.options.extent, count) {
            (Extent::Restart, _) => return Ok(()),
            (Extent::AllDefinitions, _) | (_, Ok(..=MAX_ROUTINE_TABLES)) => return self.collect_definitions(),
            (_, Ok(count)) => format!("the {count} tables"),
            (_, Err(_)) => "the tables, which could not be counted,".to_owned(),
        };
        self.server.omitted_definitions =
            Some(format!("the definitions of {tables} were not read; to read them, use collect --definitions"));
        Ok(())
    }

    /// Adds the definitions of the tables, views, triggers and sequences to the catalog.
    pub(super) fn collect_definitions(&mut self) -> io::Result<()> {
        self.server.omitted_definitions = None;
        let is_requested = self.options.extent == Extent::AllDefinitions;
        let timeout = if is_requested { self.options.limits.slow_command / 2 } else { CATALOG_QUERY_TIMEOUT };
        let mut text = self.read_catalog_sections(&catalog::definition_sections(self.server.dialect), timeout)?;
        let sequences = catalog::sequence_sections(&Catalog::parse("", &text));
        // One argument of a command is limited to 128 KiB.
        for sections in sequences.chunks(50) {
            text += &self.read_catalog_sections(sections, timeout)?;
        }
        self.bundle.append_text(CATALOG_FILE, &text)
    }

    /// Records in the catalog that the definitions were not read, so that `compare` reports them as not compared.
    pub(super) fn record_omitted_definitions(&mut self) -> io::Result<()> {
        let Some(reason) = self.server.omitted_definitions.take() else { return Ok(()) };
        self.bundle.append_text(CATALOG_FILE, &catalog::omitted_definitions(&reason))?;
        self.bundle.notices.push(reason);
        Ok(())
    }

    /// Runs the statements of catalog sections. They are not checked against the allowlist, which rejects every query of
    /// the account tables; only digests of the password hashes are selected.
    fn read_catalog_sections(&mut self, sections: &[String], timeout: Duration) -> io::Result<String> {
        let script = catalog::session_setup(timeout, self.server.dialect) + &sections.concat();
        // `-e` turns off a `--force` that precedes it.
        let arguments = ["-B", "--column-names", "--unbuffered", "-e", script.trim_end(), "--force"];
        let mut output = Vec::new();
        if self.server.is_answering()
            && let Some(saved) = self.run_client(&arguments, true).and_then(|answer| answer.saved)
        {
            saved.file.take(MAX_CATALOG_BYTES as u64).read_to_end(&mut output)?;
        }
        Ok(catalog::to_catalog_lines(&String::from_utf8_lossy(&output)))
    }

    /// Runs statements like [`Self::run_client`], after checking them against the allowlist.
    fn query(&mut self, statements: &str, options: &[&str]) -> io::Result<Option<RemoteOutput>> {
        RemoteCommand::new(&["mariadb", "-B", "-e", statements]).check()?;
        Ok(self.run_client(&[options, &["-B", "-e", statements]].concat(), false))
    }

    /// Runs the client. Returns `None`, and records the reason, if the server must not be contacted or did not respond.
    ///
    /// It first tries the account that is more likely to be accepted, because the server logs each refused login, which
    /// would then be diagnosed. A user who needs `sudo` and has no `~/.my.cnf` rarely has a database account.
    fn run_client(&mut self, arguments: &[&str], is_large: bool) -> Option<RemoteOutput> {
        let mut denial = None;
        for login in self.order_logins() {
            let needs_sudo = login != Login::User;
            if needs_sudo && matches!(self.connection.sudo, SudoState::Refused(_)) {
                continue;
            }
            if login == Login::RootWithOptions && !self.may_use_root_options() {
                continue;
            }

            let answer = self.log_in_with_any_client(arguments, login, is_large)?;
            if needs_sudo && !self.connection.record_sudo(Sudo::Optional, &answer) {
                continue;
            }
            if !answer.is_denied() {
                self.server.accepted_login = Some(login);
                return Some(answer);
            }
            denial = Some(answer);
        }

        if self.location == ShellLocation::Host {
            self.connection.explain_denial(denial.as_mut()?, "database credentials in ~/.my.cnf");
        }
        denial
    }

    /// Returns all ways to log in, the most promising first.
    fn order_logins(&self) -> Vec<Login> {
        let ClientOptions { user, option_file, .. } = &self.server.named_login;
        let mut logins = match self.connection.sudo {
            _ if user.is_some() || option_file.is_some() => vec![Login::User],
            // The client would otherwise read the password of root without a check of the socket.
            _ if self.connection.is_root => vec![Login::RootWithOptions, Login::Root],
            SudoState::Works if self.server.has_client_options => {
                vec![Login::User, Login::RootWithOptions, Login::Root]
            }
            SudoState::Works => vec![Login::RootWithOptions, Login::Root, Login::User],
            // `sudo` may allow only the client, and is not tried again after a refusal.
            SudoState::Untried | SudoState::Refused(_) => vec![Login::User, Login::Root, Login::RootWithOptions],
        };

        logins.sort_by_key(|login| Some(*login) != self.server.accepted_login);
        logins
    }

    /// Returns whether the option file of root may be passed to the client, by the rules of `verify`. Only root can change
    /// it, and it includes no other file. Whoever listens on the socket gets the password, so a configured socket must be
    /// set in files that only root can change, and belong to root or to the owner of the data directory.
    fn may_use_root_options(&mut self) -> bool {
        if let Some(known) = self.server.has_root_options {
            return known;
        }

        let mut walk = vec!["namei", "-l", ROOT_OPTION_FILE];
        let mut commands = vec![RemoteCommand::new(&["grep", "-c", "^[[:space:]]*!", ROOT_OPTION_FILE])];
        if let Some(socket) = &self.files.socket {
            let datadir = &self.files.datadir;
            let paths = [datadir.join(socket), datadir.clone()].map(|path| path.to_string_lossy().into_owned());
            commands.push(RemoteCommand::new(&["stat", "-L", "-c", "%u", &paths[0], &paths[1]]));
            walk.extend(self.files.node.configuration.files.iter().map(|file| file.path.as_str()));
        }
        commands.insert(0, RemoteCommand::new(&walk));
        commands.iter_mut().for_each(|command| command.runs_as_root = true);

        let answers = self.send_before_login(commands);
        let is_usable = match &answers[..] {
            [walk, includes, owners @ ..] => {
                walk.is_success()
                    && is_listing_trusted(&walk.text)
                    && includes.text.trim() == "0"
                    && owners.iter().all(is_socket_of_server)
            }
            _ => false,
        };
        *self.server.has_root_options.insert(is_usable)
    }

    /// Runs `mariadb`, or `mysql` if the node has only that client.
    fn log_in_with_any_client(&mut self, arguments: &[&str], login: Login, is_large: bool) -> Option<RemoteOutput> {
        let answer = self.log_in(self.client_command(arguments, login, is_large))?;
        let is_missing = match login {
            _ if self.connection.is_root => answer.status == Some(EXIT_COMMAND_NOT_FOUND),
            Login::User => answer.status == Some(EXIT_COMMAND_NOT_FOUND),
            Login::Root | Login::RootWithOptions => answer.message.ends_with("mariadb: command not found"),
        };
        if !is_missing || self.server.has_old_client {
            return Some(answer);
        }

        self.server.has_old_client = true;
        self.log_in(self.client_command(arguments, login, is_large))
    }

    /// Returns the command of the client. On a host, it connects to a local socket whatever an option file says.
    fn client_command(&self, arguments: &[&str], login: Login, is_large: bool) -> RemoteCommand {
        let own_wait = self.options.limits.greeting;
        let timeout = format!("--connect-timeout={}", own_wait.as_secs());
        let named = &self.server.named_login;
        let socket = named.socket.as_deref().or(self.files.socket.as_deref().map(Path::new));
        let socket = socket.map(|socket| format!("--socket={}", socket.display()));
        let user = named.user.as_deref().map(user_option);
        let options = [&timeout, "--local-infile=0"].into_iter().chain(socket.as_deref()).chain(user.as_deref());
        let options = options.chain(arguments.iter().copied());

        let defaults = match login {
            Login::User => named.option_file.as_deref().map(|file| defaults_option(Some(file))),
            Login::Root => Some(defaults_option(None)),
            Login::RootWithOptions => Some(defaults_option(Some(Path::new(ROOT_OPTION_FILE)))),
        };
        let argv = if self.location == ShellLocation::Container {
            client_argv(options)
        } else {
            let client = if self.server.has_old_client { "mysql" } else { "mariadb" };
            [client].into_iter().chain(defaults.as_deref()).chain(LOCAL_CLIENT_OPTIONS).chain(options).collect()
        };
        RemoteCommand { is_large, own_wait, runs_as_root: login != Login::User, ..RemoteCommand::new(&argv) }
    }

    /// Runs the client unless that could start a stopped server. The server may stop at any time, so the check for that is
    /// always the last command before a login.
    fn log_in(&mut self, client: RemoteCommand) -> Option<RemoteOutput> {
        if self.server.check.as_ref().is_none_or(|(round_trip, _)| *round_trip != self.connection.round_trips) {
            self.send_before_login(Vec::new());
        }
        if !self.connection.is_open() {
            return None;
        }
        if let Some((_, Err(reason))) = self.server.check.take() {
            self.server.state = ServerState::NotQueried;
            self.bundle.gaps.push(format!("the server was not queried: {reason}"));
            return None;
        }
        let answer = self.send_before_login(vec![client]).pop()?;
        if answer.message.contains(GREETING_TIMEOUT) {
            self.bundle.gaps.push(format!("{NO_STATUS_PREFIX}{}; {TIMEOUT_ADVICE}", answer.message));
        } else if answer.status.is_some() {
            return Some(answer);
        }
        self.server.state = ServerState::TimedOut;
        None
    }

    /// Runs commands as they are, followed by the check for socket activation, which saves the next login a round trip.
    pub(super) fn send_before_login(&mut self, mut commands: Vec<RemoteCommand>) -> Vec<RemoteOutput> {
        let count = commands.len();
        // Nothing in a container starts a server on demand.
        if self.location == ShellLocation::Host {
            commands.push(RemoteCommand::new(&activation::SHOW_SOCKET_UNITS));
            commands.push(RemoteCommand::new(&["pgrep", "-a", "-x", "mariadbd|mysqld"]));
        }
        let mut answers = self.connection.send_all(&commands);
        if let [units, processes] = &answers.split_off(count)[..] {
            self.server.check = Some((self.connection.round_trips, self.check_activation(units, processes)));
        }
        answers
    }

    /// Returns why a connection could start a stopped server, given the socket units and the server processes.
    fn check_activation(&self, units: &RemoteOutput, processes: &RemoteOutput) -> Result<(), String> {
        let endpoint = self.files.socket.as_deref().map(Path::new).map_or(Endpoint::DefaultSocket, Endpoint::Socket);
        activation::check_units(&units.text, endpoint).map_err(|reason| reason.to_string())?;
        // The units matter only if the process may be that of another instance.
        let is_own_process = self.supervision.process.as_ref().is_some_and(|process| process.is_in_server_unit());
        match processes.status {
            None => Err(processes.message.clone()),
            Some(EXIT_COMMAND_NOT_FOUND) => {
                Err("pgrep is needed to check that a server process is running; install procps".to_owned())
            }
            _ if !processes.text.lines().any(activation::is_server_command) => {
                Err(ActivationError::NoServerProcess.to_string())
            }
            _ if units.status.is_none() && !is_own_process => Err(units.message.clone()),
            _ => Ok(()),
        }
    }
}

/// Returns whether a socket belongs to root or to the owner of the data directory. `owners` has their user ids, in that
/// order.
fn is_socket_of_server(owners: &RemoteOutput) -> bool {
    matches!(Vec::from_iter(owners.text.lines())[..], [socket, datadir] if socket == "0" || socket == datadir)
}

/// Reduces the statements in session output to keywords and table names, because they contain client data and the
/// archive will be shared.
fn without_values(sessions: &str) -> String {
    let activity = Activity::parse("", sessions);
    let tables: BTreeSet<&str> = activity.tables().map(|(_, table)| table).collect();
    ActivityRedactor {
        redact_name: &str::to_owned,
        is_table: &|word| tables.contains(word),
        redact_text: &str::to_owned,
    }
    .render(&activity)
}

//! Builds and runs the client commands that query a local server. The first attempt uses no option file and, when run
//! by root, the identity of the data directory's owner. Every attempt has a timeout.

use std::env;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::process::geteuid;

use super::activation::{self, ActivationError};
use super::examine::ProbeContext;
use super::file;
use super::local_node::LocalNode;
use super::program::{self, CommandOutput, CommandSpec, ProgramError};
use super::trust::{TrustError, ensure_trusted};
use super::user::SystemUser;

/// A short connect timeout, so that an unresponsive server does not delay verification.
const CONNECT_TIMEOUT_OPTION: &str = "--connect-timeout=3";

/// Programs that are run with `--no-defaults`, because an option file could make them load arbitrary code.
const OPTION_FILE_PROGRAMS: [&str; 2] = ["mariadb-backup", "mariadbd"];

/// Client error messages that mean the login was refused or a privilege is missing.
const ACCESS_DENIED_ERRORS: [&str; 7] =
    ["ERROR 1044 ", "ERROR 1045 ", "ERROR 1130 ", "ERROR 1142 ", "ERROR 1227 ", "ERROR 1698 ", "' (13)"];

/// The client options that the user specified. Each one replaces what would otherwise be detected.
#[derive(Clone, Debug, Default)]
pub struct ClientOptions {
    /// The database user to log in as.
    pub user: Option<String>,
    /// The absolute path of the local server's socket.
    pub socket: Option<PathBuf>,
    /// An option file that [`check_option_file`] has accepted, to use instead of `~/.my.cnf`.
    pub option_file: Option<PathBuf>,
}

/// Why none of the attempts of a command was run.
#[derive(Debug, thiserror::Error)]
pub enum AttemptError {
    #[error("the command is empty")]
    NoCommand,
    #[error(transparent)]
    Activation(#[from] ActivationError),
    #[error(transparent)]
    Program(#[from] ProgramError),
}

/// Why an option file must not be passed to the client.
#[derive(Debug, thiserror::Error)]
pub enum ClientOptionFileError {
    #[error(transparent)]
    Untrusted(#[from] TrustError),
    #[error(transparent)]
    Unreadable(#[from] io::Error),
    /// The file has an `!include` or `!includedir` directive, whose targets are not checked.
    #[error("it includes other files; specify the file that contains the user and password")]
    HasIncludes,
}

/// Returns the variants of a pipeline to try in order. For the `mariadb` client, a second variant with the caller's
/// option file follows, in case the first login is refused. If the caller named a database user, only the second
/// variant is tried.
pub fn command_attempts(node: Option<&LocalNode>, stages: &[Vec<String>], context: &ProbeContext) -> Vec<CommandSpec> {
    let Some((first, filters)) = stages.split_first() else { return Vec::new() };
    let build_command = |first: Vec<String>, user| {
        let stages = [first].into_iter().chain(filters.iter().cloned()).collect();
        CommandSpec { stages, user }
    };
    let with_options = |options: &[String]| [&first[..1], options, &first[1..]].concat();
    match first.first().map(String::as_str) {
        Some("mariadb") => {}
        Some(name) if OPTION_FILE_PROGRAMS.contains(&name) => {
            return vec![build_command(with_options(&["--no-defaults".to_owned()]), None)];
        }
        _ => return vec![build_command(first.clone(), None)],
    }
    let explicit = &context.client;
    let socket = explicit.socket.clone().or_else(|| node.and_then(LocalNode::socket));
    let client = |defaults: String| {
        let socket = socket.as_ref().map(|socket| format!("--socket={}", socket.display()));
        let fixed_options = [
            CONNECT_TIMEOUT_OPTION.to_owned(),
            statement_timeout_option(context.timeout),
            "--local-infile=0".to_owned(),
            "--disable-tee".to_owned(),
        ];
        let user = explicit.user.as_deref().map(user_option);
        with_options(&[defaults].into_iter().chain(socket).chain(user).chain(fixed_options).collect::<Vec<_>>())
    };
    // Whoever listens on a socket can capture the caller's password, so use the option file only with a trusted socket,
    // the socket that the caller named, or the client's default socket.
    let is_trusted =
        explicit.socket.is_some() || socket.as_deref().is_none_or(|socket| is_trusted_socket(node, socket));
    let option_file = explicit.option_file.clone().or_else(user_option_file).filter(|_| is_trusted);
    let as_caller = build_command(client(defaults_option(option_file.as_deref())), None);
    if explicit.user.is_some() {
        return vec![as_caller];
    }
    let mut attempts = vec![build_command(client(defaults_option(None)), run_as_user(node))];
    if is_trusted {
        attempts.push(as_caller);
        attempts.dedup();
    }
    attempts
}

/// Runs the attempts in order until one is not denied access, and returns the output of the last one run.
///
/// # Errors
/// Fails if there is no attempt, if the last one cannot be started, or if a connection could start a stopped server.
pub fn run_until_authorized(attempts: &[CommandSpec], timeout: Duration) -> Result<CommandOutput, AttemptError> {
    let mut result = Err(AttemptError::NoCommand);
    for command in attempts {
        activation::check_command(command)?;
        result = program::run(command, timeout).map_err(AttemptError::Program);
        if result.as_ref().is_ok_and(|response| !is_access_denied(&response.output)) {
            break;
        }
    }
    result
}

/// Returns an `--init-command` option that limits statement time on the server, because killing the client does not
/// stop a running statement. Versioned comments select the variable for MariaDB 10.1.1+ or MySQL 5.7.8+. The option
/// also overrides any `init-command` in an option file.
pub(super) fn statement_timeout_option(timeout: Duration) -> String {
    let (seconds, millis) = (timeout.as_secs().max(1), timeout.as_millis().max(1));
    format!(
        "--init-command=SET @verify = 1 /*M!100101 , SESSION max_statement_time = {seconds} */ \
         /*!50708 , SESSION max_execution_time = {millis} */"
    )
}

/// Returns whether the client's output shows a refused login or a missing privilege.
pub fn is_access_denied(output: &str) -> bool {
    ACCESS_DENIED_ERRORS.iter().any(|error| output.contains(error))
}

/// Returns the option that makes the client read only `file`, or no option file at all for `None`.
pub(crate) fn defaults_option(file: Option<&Path>) -> String {
    file.map_or_else(|| "--no-defaults".to_owned(), |file| format!("--defaults-file={}", file.display()))
}

/// Returns the option that selects the database user. It is a single word, so the name cannot add another option.
pub(crate) fn user_option(name: &str) -> String {
    format!("--user={name}")
}

/// Returns the caller's `~/.my.cnf`, which may hold a password, if it exists and is trusted.
pub fn user_option_file() -> Option<PathBuf> {
    check_option_file(PathBuf::from(env::var_os("HOME")?).join(".my.cnf")).ok()
}

/// Returns `file` if it is safe to pass to the client.
///
/// # Errors
/// Fails if the file is unreadable, if another user can modify it, or if it includes other files.
pub fn check_option_file(file: PathBuf) -> Result<PathBuf, ClientOptionFileError> {
    ensure_trusted(&file)?;
    let text = file::read(&file)?;
    let includes = String::from_utf8_lossy(&text).lines().any(|line| line.trim_start().starts_with('!'));
    if includes { Err(ClientOptionFileError::HasIncludes) } else { Ok(file) }
}

/// Returns the data directory's owner if the caller is root and should drop privileges to that user.
pub(super) fn run_as_user(node: Option<&LocalNode>) -> Option<SystemUser> {
    datadir_owner(node).filter(|owner| geteuid().is_root() && owner.uid != 0)
}

/// Returns the owner of the node's data directory, or of the default data directory if `node` is `None`.
fn datadir_owner(node: Option<&LocalNode>) -> Option<SystemUser> {
    let datadir = node.map_or_else(|| LocalNode::default().datadir(), LocalNode::datadir);
    Some(SystemUser::owner_of(&datadir.metadata().ok()?))
}

/// Returns whether the node's configuration is trusted and the socket belongs to root or to the owner of the configured
/// data directory.
pub(super) fn is_trusted_socket(node: Option<&LocalNode>, socket: &Path) -> bool {
    let Some(node) = node.filter(|node| node.has_trusted_config()) else { return false };
    let owner = |path: &Path| path.metadata().ok().map(|metadata| metadata.uid());
    let socket_owner = owner(socket);
    socket_owner.is_some() && (socket_owner == Some(0) || socket_owner == owner(&node.configured_datadir()))
}

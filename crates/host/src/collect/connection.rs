//! Runs batches of read-only commands on a node, with `sudo` where the login user is denied.
//!
//! A batch takes one round trip, and its denied commands take another. A command that blocks also blocks its shell, and
//! may be impossible to kill. That shell is therefore abandoned, and the rest of the batch runs in a new one.

use std::io;
use std::path::Path;
use std::time::Duration;

use galera_rca_node::gaps::MISSING_PERMISSION;
use galera_rca_node::host_facts::FactCommand;
use galera_rca_rules::command::check_read_only;

use super::bundle::{CollectOptions, NodeBundle, TimeLimits};
use super::shell::{RemoteOutput, RemoteShell, TIMEOUT_ADVICE};
use crate::probe::program::CommandSpec;

/// The shell's exit status when a program is not found.
pub(super) const EXIT_COMMAND_NOT_FOUND: u8 = 127;

/// The exit status of `timeout` when it has ended its command.
const EXIT_TIMED_OUT: u8 = 124;

/// Precedes the exit status of a command that runs beside others.
const EXIT_PREFIX: &str = "exit status ";

/// A command counts as blocked only after this multiple of the slowest response so far, so that a slow host loses nothing.
const SLOW_HOST_FACTOR: u32 = 3;

/// The collection from a node ends once this many commands have blocked.
const MAX_BLOCKED_COMMANDS: usize = 5;

/// When a command is repeated with `sudo`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sudo {
    Never,
    /// If access is denied. This is for the programs that read logs and files.
    IfDenied,
    /// If access is denied. A sudoers file may allow only the programs that read logs, so a refusal does not rule out those.
    Optional,
    /// Like `Optional`, and also if another command has needed `sudo`, because the program shows more to root.
    Preferred,
}

/// A command for a node.
#[derive(Clone)]
pub(super) struct RemoteCommand {
    pub(super) argv: Vec<String>,
    pub(super) sudo: Sudo,
    /// Whether the output is a log or a catalog, which is kept in a file and may take long to begin.
    pub(super) is_large: bool,
    /// The time after which `timeout` on the node ends the command.
    pub(super) time_limit: Option<Duration>,
    /// How long the command may wait by itself, as a client does for the greeting of its server.
    pub(super) own_wait: Duration,
    pub(super) runs_as_root: bool,
    /// See [`FactCommand::filter`]. It runs as the login user.
    pub(super) filter: Option<&'static str>,
}

impl RemoteCommand {
    /// Returns a small command that is repeated with `sudo` if access is denied.
    pub(super) fn new(argv: &[impl AsRef<str>]) -> Self {
        let argv = argv.iter().map(|word| word.as_ref().to_owned()).collect();
        Self {
            argv,
            sudo: Sudo::IfDenied,
            is_large: false,
            time_limit: None,
            own_wait: Duration::ZERO,
            runs_as_root: false,
            filter: None,
        }
    }

    /// Like [`Self::new`], for a command that prints a log.
    pub(super) fn large(argv: &[impl AsRef<str>]) -> Self {
        Self { is_large: true, ..Self::new(argv) }
    }

    pub(super) fn with_sudo(self, sudo: Sudo) -> Self {
        Self { sudo, ..self }
    }

    pub(super) fn program(&self) -> &str {
        self.argv.first().map_or("", String::as_str)
    }

    /// Checks the command against the allowlist of read-only commands.
    pub(super) fn check(&self) -> io::Result<()> {
        check_read_only(&Vec::from_iter(self.argv.iter().map(String::as_str))).map_err(io::Error::other)
    }

    fn paths(&self) -> Vec<&str> {
        self.argv.iter().map(String::as_str).filter(|word| word.starts_with('/')).collect()
    }

    /// Returns the program with its first path, for messages.
    fn label(&self) -> String {
        match self.paths().first() {
            Some(path) => format!("{} {path}", self.program()),
            None if !self.own_wait.is_zero() => "the server".to_owned(),
            None => self.program().to_owned(),
        }
    }

    /// Returns whether this command would probably block for the same reason as `blocked`.
    fn would_block_like(&self, blocked: &Self) -> bool {
        let (paths, blocked_paths) = (self.paths(), blocked.paths());
        let is_below =
            matches!(blocked_paths[..], [only] if paths.iter().any(|path| Path::new(path).starts_with(only)));
        is_below || (self.program(), self.is_large, paths) == (blocked.program(), blocked.is_large, blocked_paths)
    }

    fn to_shell_string(&self, is_root: bool) -> String {
        let mut words =
            if self.runs_as_root && !is_root { vec!["sudo".to_owned(), "-n".to_owned()] } else { Vec::new() };
        words.extend(self.time_limit.into_iter().flat_map(|limit| ["timeout".to_owned(), limit.as_secs().to_string()]));
        words.extend_from_slice(&self.argv);
        let stages = [words].into_iter().chain(self.filter.map(FactCommand::filter_stage)).collect();
        let command = CommandSpec { stages, user: None }.to_shell_string();
        // The caller redirects the errors of the whole pipeline.
        if self.filter.is_some() { format!("{{ {command}; }}") } else { command }
    }
}

/// What is known about `sudo` on a node.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum SudoState {
    Untried,
    /// A command has needed `sudo`, and got it.
    Works,
    /// It is not tried again, because each attempt may send mail to root. The text is appended to permission errors.
    Refused(String),
}

/// The connection to one node.
pub(super) struct Connection<'a> {
    /// The local command that starts a shell on the node.
    argv: Vec<String>,
    options: CollectOptions<'a>,
    /// The shell, or the error that ended the connection.
    shell: io::Result<RemoteShell<'a>>,
    pub(super) sudo: SudoState,
    /// Whether the shell is known to run as root, so that no command needs `sudo`.
    pub(super) is_root: bool,
    /// Whether the login user has been denied the journal, which applies to every later `journalctl` too.
    is_journal_denied: bool,
    slowest_response: Duration,
    blocked: Vec<RemoteCommand>,
    /// One message for each command that was given up.
    omissions: Vec<String>,
    /// The number of batches so far.
    pub(super) round_trips: usize,
}

impl<'a> Connection<'a> {
    /// Runs `argv`, which must start `sh` on the node, and waits until the shell responds.
    pub(super) fn open(argv: Vec<String>, options: CollectOptions<'a>) -> io::Result<Self> {
        let start = options.observer.elapsed();
        let shell = Ok(RemoteShell::open(&argv, options.limits, options.observer)?);
        Ok(Self {
            argv,
            options,
            shell,
            sudo: SudoState::Untried,
            is_root: false,
            is_journal_denied: false,
            slowest_response: options.observer.elapsed().saturating_sub(start),
            blocked: Vec::new(),
            omissions: Vec::new(),
            round_trips: 0,
        })
    }

    pub(super) fn is_open(&self) -> bool {
        self.shell.is_ok()
    }

    /// Returns whether a time limit has expired.
    pub(super) fn has_timed_out(&self) -> bool {
        !self.omissions.is_empty()
    }

    /// Ends the connection, and records in `bundle` what was given up.
    pub(super) fn close(self, bundle: &mut NodeBundle) {
        use io::ErrorKind::{ConnectionAborted, Interrupted, TimedOut};
        bundle.gaps.extend(self.omissions);
        let Err(error) = self.shell else { return };
        // Any other error is a local one, such as a full temporary directory.
        let is_of_connection = matches!(error.kind(), ConnectionAborted | Interrupted | TimedOut);
        *(if is_of_connection { &mut bundle.connection_error } else { &mut bundle.log_error }) =
            Some(error.to_string());
    }

    /// Runs one command like [`Self::run_all`].
    pub(super) fn run(&mut self, command: RemoteCommand) -> io::Result<RemoteOutput> {
        Ok(self.run_all(&[command])?.pop().unwrap_or_default())
    }

    /// Runs a fixed number of commands like [`Self::run_all`].
    pub(super) fn run_each<const N: usize>(&mut self, commands: [RemoteCommand; N]) -> io::Result<[RemoteOutput; N]> {
        let mut answers = self.run_all(&commands)?.into_iter();
        Ok(std::array::from_fn(|_| answers.next().unwrap_or_default()))
    }

    /// Runs commands as the login user, and the denied ones again with `sudo`. Returns one result for each command. Fails
    /// only if a command is not on the allowlist of read-only commands.
    pub(super) fn run_all(&mut self, commands: &[RemoteCommand]) -> io::Result<Vec<RemoteOutput>> {
        commands.iter().try_for_each(RemoteCommand::check)?;
        let mut commands = commands.to_vec();
        for command in commands.iter_mut().filter(|command| command.program() == "journalctl") {
            command.runs_as_root = self.is_journal_denied && self.sudo == SudoState::Works;
        }
        let mut answers = self.send_all(&commands);
        let mut denied = Vec::new();
        for (index, (command, answer)) in commands.iter_mut().zip(&answers).enumerate() {
            let is_preferred = command.sudo == Sudo::Preferred && self.sudo == SudoState::Works && answer.is_success();
            let can_gain_access = command.sudo != Sudo::Never && !command.runs_as_root && !self.is_root;
            if can_gain_access && (answer.is_denied() || is_preferred) {
                command.runs_as_root = true;
                denied.push(index);
            }
        }
        // The first command shows whether `sudo` allows the others.
        let is_certain =
            self.sudo == SudoState::Works && denied.iter().all(|index| commands[*index].sudo == Sudo::IfDenied);
        let (first, others) = denied.split_at(denied.len().min(usize::from(!is_certain)));
        if self.repeat_as_root(first, &commands, &mut answers) {
            self.repeat_as_root(others, &commands, &mut answers);
        }
        for index in denied {
            let permission = match commands[index].program() {
                "journalctl" => "membership in the systemd-journal group",
                _ => "read permission (group mysql or adm)",
            };
            self.explain_denial(&mut answers[index], permission);
        }
        Ok(answers)
    }

    /// Runs commands at the same time as the login user, in one round trip. Each result has both outputs of its command as
    /// its text and as its message. Fails only if a command is not on the allowlist of read-only commands.
    pub(super) fn run_concurrently(&mut self, commands: &[RemoteCommand]) -> io::Result<Vec<RemoteOutput>> {
        commands.iter().try_for_each(RemoteCommand::check)?;
        let mut answers = Vec::from_iter(commands.iter().map(|_| RemoteOutput::default()));
        let (Ok(shell), Some(slowest)) = (&self.shell, commands.iter().max_by_key(|command| command.time_limit)) else {
            return Ok(answers);
        };

        // Each line gets the number of its command, and the last line of a command has its exit status.
        let job = |(index, command): (usize, &RemoteCommand)| {
            let command = command.to_shell_string(self.is_root);
            format!(
                "{{ {command} 2>&1; echo \"{EXIT_PREFIX}$?\"; }} | while read -r line; do printf '{index} %s\\n' \"$line\"; done & "
            )
        };
        shell.send(&[format!("{{ {}wait; }}", String::from_iter(commands.iter().enumerate().map(job)))]);
        self.round_trips += 1;
        let output = self.receive(slowest).unwrap_or_else(|error| RemoteOutput {
            message: self.replace_shell(slowest, error),
            ..RemoteOutput::default()
        });

        for (index, line) in output.text.lines().filter_map(|line| line.split_once(' ')) {
            let Some(answer) = index.parse().ok().and_then(|index: usize| answers.get_mut(index)) else { continue };
            match line.strip_prefix(EXIT_PREFIX) {
                Some(status) => (answer.status, answer.message) = (status.parse().ok(), answer.text.clone()),
                None => answer.text.extend([line, "\n"]),
            }
        }
        Ok(answers)
    }

    /// Runs the commands at `indexes` and replaces their answers. Returns false if `sudo` has refused one.
    fn repeat_as_root(&mut self, indexes: &[usize], commands: &[RemoteCommand], answers: &mut [RemoteOutput]) -> bool {
        if matches!(self.sudo, SudoState::Refused(_)) {
            return false;
        }
        let mut is_allowed = true;
        let repeated = Vec::from_iter(indexes.iter().map(|index| commands[*index].clone()));
        for (&index, answer) in indexes.iter().zip(self.send_all(&repeated)) {
            if self.record_sudo(commands[index].sudo, &answer) {
                self.is_journal_denied |= commands[index].program() == "journalctl";
                answers[index] = answer;
            } else {
                is_allowed = false;
            }
        }
        is_allowed
    }

    /// Records the result of a command that was sent with `sudo`. Returns false if `sudo` has refused it.
    pub(super) fn record_sudo(&mut self, policy: Sudo, answer: &RemoteOutput) -> bool {
        let is_refused = answer.is_refused_by_sudo();
        if self.sudo == SudoState::Untried || (is_refused && policy == Sudo::IfDenied) {
            let refusal = || SudoState::Refused(format!(", or passwordless sudo ({})", answer.message));
            self.sudo = if is_refused { refusal() } else { SudoState::Works };
        }
        !is_refused
    }

    /// Adds the missing permission to the message of a command that was denied, if `sudo` is unavailable.
    pub(super) fn explain_denial(&self, answer: &mut RemoteOutput, permission: &str) {
        if let SudoState::Refused(refusal) = &self.sudo
            && answer.is_denied()
        {
            answer.message += &format!("{MISSING_PERMISSION}{permission}{refusal}");
        }
    }

    /// Runs commands exactly as they are, without the check against the allowlist. Returns one result for each.
    pub(super) fn send_all(&mut self, commands: &[RemoteCommand]) -> Vec<RemoteOutput> {
        let mut answers = Vec::from_iter(commands.iter().map(|_| RemoteOutput::default()));
        let mut remaining = Vec::from_iter(0..commands.len());
        while let Ok(shell) = &self.shell {
            remaining.retain(|&index| {
                let Some(blocked) = self.blocked.iter().find(|blocked| commands[index].would_block_like(blocked))
                else {
                    return true;
                };
                let (label, blocked) = (commands[index].label(), blocked.label());
                answers[index].message =
                    format!("{label} was skipped, because {blocked} did not respond; {TIMEOUT_ADVICE}");
                self.omissions.extend((label != blocked).then(|| answers[index].message.clone()));
                false
            });
            if remaining.is_empty() {
                break;
            }
            shell.send(&Vec::from_iter(remaining.iter().map(|index| commands[*index].to_shell_string(self.is_root))));
            self.round_trips += 1;
            while !remaining.is_empty() {
                let index = remaining.remove(0);
                match self.receive(&commands[index]) {
                    Ok(answer) => answers[index] = answer,
                    Err(error) => {
                        answers[index].message = self.replace_shell(&commands[index], error);
                        break;
                    }
                }
            }
        }
        answers
    }

    /// Returns how long a small command may be silent on this host.
    fn command_limit(&self) -> Duration {
        (self.slowest_response * SLOW_HOST_FACTOR).clamp(self.options.limits.command, self.options.limits.slow_command)
    }

    fn receive(&mut self, command: &RemoteCommand) -> io::Result<RemoteOutput> {
        let CollectOptions { limits, observer, .. } = self.options;
        // `sudo` waits for the resolver and for a directory service, and its first use shows how long that takes.
        let is_slow = command.is_large || (command.runs_as_root && self.sudo == SudoState::Untried);
        let own_wait = command.time_limit.unwrap_or(command.own_wait);
        let limit = own_wait + if is_slow { limits.slow_command } else { self.command_limit() };
        observer.on_waiting(&command.label());
        let start = observer.elapsed();
        let shell = self.shell.as_mut().map_err(|error| error.kind())?;
        let mut answer = shell.next_response(command.is_large, limit)?;
        if !command.is_large && own_wait.is_zero() {
            self.slowest_response = self.slowest_response.max(observer.elapsed().saturating_sub(start));
        }
        if command.time_limit.is_some() && answer.status == Some(EXIT_TIMED_OUT) {
            let message =
                format!("{} did not finish within {} s; {TIMEOUT_ADVICE}", command.label(), own_wait.as_secs());
            self.omissions.push(message.clone());
            answer = RemoteOutput { message, ..RemoteOutput::default() };
        }
        Ok(answer)
    }

    /// Abandons the shell in which `command` has failed with `error`, and opens another one after a timeout. Returns the
    /// message for the command.
    fn replace_shell(&mut self, command: &RemoteCommand, error: io::Error) -> String {
        let (message, has_blocked) = (format!("{}: {error}", command.label()), error.kind() == io::ErrorKind::TimedOut);
        self.shell = Err(error);
        if has_blocked {
            self.omissions.push(message.clone());
            self.blocked.push(command.clone());
            if self.blocked.len() < MAX_BLOCKED_COMMANDS {
                let limits = TimeLimits { slow_command: self.command_limit(), ..self.options.limits };
                self.shell = RemoteShell::open(&self.argv, limits, self.options.observer);
            }
        }
        message
    }
}

impl RemoteOutput {
    pub(super) fn is_success(&self) -> bool {
        self.status == Some(0)
    }

    /// Returns whether the command has finished with an error.
    pub(super) fn has_failed(&self) -> bool {
        self.status.is_some_and(|status| status != 0)
    }

    /// Detects a permission error by its message. The exit status is not enough: `journalctl` succeeds even if it could
    /// only show the user's own entries.
    pub(super) fn is_denied(&self) -> bool {
        const DENIAL_MESSAGES: [&str; 8] = [
            "Permission denied",
            "Access denied",
            "' (13)",
            "insufficient permissions",
            "can see all messages",
            "Operation not permitted",
            "need to be root",
            "Authorization failed",
        ];
        // `namei` prints its error on standard output.
        let is_path_denied = self.has_failed() && self.text.lines().any(|line| line.ends_with(" - Permission denied"));
        is_path_denied || (self.status.is_some() && DENIAL_MESSAGES.iter().any(|phrase| self.message.contains(phrase)))
    }

    fn is_refused_by_sudo(&self) -> bool {
        // `sudo` prints this warning and then runs the command.
        let message = self.message.replace("sudo: unable to resolve host", "");
        self.has_failed() && ["sudo", "not allowed"].iter().any(|word| message.contains(word))
    }

    /// Returns whether the program, file or journal unit does not exist.
    pub(super) fn is_absent(&self) -> bool {
        self.status == Some(EXIT_COMMAND_NOT_FOUND)
            || ["No such file", "No data available"].iter().any(|phrase| self.message.contains(phrase))
    }
}

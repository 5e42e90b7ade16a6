//! Runs read-only external commands without a shell, with a timeout, an output limit and a minimal environment. Only
//! executables that no other user can modify are run.

use std::env;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use galera_rca_text::quote::single_quote;
use rustix::process::{Pid, Signal, kill_process_group};

use super::container::is_container_tool;
use super::trust::{TrustError, ensure_trusted};
use super::user::SystemUser;

/// A command that prints more than this is killed, and its output is truncated.
const MAX_OUTPUT_BYTES: usize = 64 << 10;

/// Directories searched after `PATH`, which often lacks the `sbin` directories.
const SYSTEM_BIN_DIRS: [&str; 6] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/// Why an external program could not be started.
#[derive(Debug, thiserror::Error)]
pub enum ProgramError {
    #[error("{name} is not installed on this host")]
    NotFound { name: String },
    /// Other users could modify every executable of this name. `reason` applies to the first one in `PATH`.
    #[error("{name} was not run: {reason}")]
    Untrusted { name: String, reason: TrustError },
    #[error("cannot run {name}: {error}")]
    Spawn { name: String, error: io::Error },
    /// Kubernetes has refused `kubectl exec`. `message` is its response.
    #[error("cannot run the client in a pod: {message}; use an account that may create pods/exec")]
    ExecForbidden { message: String },
    /// A stage of the pipeline has an empty argument vector.
    #[error("the command is empty")]
    EmptyStage,
    /// A pipe for the program's input or output could not be created.
    #[error(transparent)]
    Pipe(io::Error),
}

/// The output of a command and how it ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommandOutput {
    /// Standard output and standard error, interleaved in the order written.
    pub output: String,
    /// Set if the command exceeded its time or output limit, so that the output is incomplete.
    pub abort_reason: Option<String>,
    /// The exit status of the pipeline's first program: -1 if it died from a signal, `None` if it was not seen to exit.
    pub status: Option<i32>,
}

/// A pipeline of programs to run, and the user to run it as.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommandSpec {
    /// The argument vector of each program. Each program's output is piped into the next.
    pub stages: Vec<Vec<String>>,
    /// The user to run as, or `None` for the caller.
    pub user: Option<SystemUser>,
}

impl CommandSpec {
    /// Creates a command that runs a single program as the caller.
    pub(crate) fn from_argv(argv: &[&str]) -> Self {
        Self { stages: vec![argv.iter().map(|word| (*word).to_owned()).collect()], user: None }
    }

    /// Formats the pipeline as a shell command line, with arguments quoted.
    pub fn to_shell_string(&self) -> String {
        let mut stages = Vec::new();
        for argv in &self.stages {
            let quoted: Vec<String> = argv.iter().map(|word| quote_argument(word)).collect();
            stages.push(quoted.join(" "));
        }
        stages.join(" | ")
    }
}

/// Quotes one argument for a shell. In `--name=value`, only the value is quoted, for readability.
fn quote_argument(word: &str) -> String {
    let is_plain = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "./-_:@%+,=".contains(c));
    match word.split_once('=') {
        _ if is_plain(word) && !word.is_empty() => word.to_owned(),
        Some((name, value)) if is_plain(name) && name.starts_with("--") => format!("{name}={}", single_quote(value)),
        _ if word.contains(['"', '$', '`', '\\', '!', '^']) => single_quote(word),
        // SQL statements often contain single quotes, so let `shlex` use double quotes.
        _ => shlex::try_quote(word).map_or_else(|_| single_quote(word), String::from),
    }
}

/// Returns the path of the first executable called `name` in `PATH` or the system directories. Returns `None` if there
/// is none or `name` is not a plain file name.
pub fn find(name: &str) -> Option<PathBuf> {
    candidate_paths(name).next()
}

/// Returns the first executable called `name` that only root or the caller can modify.
fn find_trusted(name: &str) -> Result<PathBuf, ProgramError> {
    let mut first_rejection = None;
    for path in candidate_paths(name) {
        match ensure_trusted(&path) {
            Ok(()) => return Ok(path),
            Err(reason) => first_rejection = first_rejection.or(Some(reason)),
        }
    }
    Err(match first_rejection {
        Some(reason) => ProgramError::Untrusted { name: name.to_owned(), reason },
        None => ProgramError::NotFound { name: name.to_owned() },
    })
}

fn candidate_paths(name: &str) -> impl Iterator<Item = PathBuf> {
    let is_plain = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "._+-".contains(c));
    let can_run =
        |path: &PathBuf| path.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.mode() & 0o111 != 0);
    let name = name.to_owned();
    search_dirs().into_iter().map(move |dir| dir.join(&name)).filter(move |path| is_plain && can_run(path))
}

/// Returns the directories to search for programs. Relative `PATH` entries are ignored, because they could refer to
/// anyone's directory.
fn search_dirs() -> Vec<PathBuf> {
    let path_dirs = env::var_os("PATH").map(|path| env::split_paths(&path).collect::<Vec<_>>()).unwrap_or_default();
    path_dirs.into_iter().filter(|dir| dir.is_absolute()).chain(SYSTEM_BIN_DIRS.map(PathBuf::from)).collect()
}

/// Returns the command that starts a shell with a minimal environment, whose `PATH` has only the directories that no other
/// user can change.
///
/// # Errors
/// Fails if `env` or `sh` is missing or untrusted.
pub(crate) fn trusted_shell() -> Result<Vec<String>, ProgramError> {
    let directories = search_dirs().into_iter().filter(|directory| ensure_trusted(directory).is_ok());
    let path = env::join_paths(directories).unwrap_or_default();

    let mut argv = vec![find_trusted("env")?.display().to_string(), "-i".to_owned(), "LC_ALL=C".to_owned()];
    argv.push(format!("PATH={}", path.display()));
    for name in ["HOME", "USER", "TZ"] {
        argv.extend(env::var(name).ok().map(|value| format!("{name}={value}")));
    }
    argv.push(find_trusted("sh")?.display().to_string());
    Ok(argv)
}

/// Runs a pipeline and captures its output. The pipeline is killed if it exceeds `timeout` or the output limit, which
/// is recorded in the result.
///
/// # Errors
/// Fails if a program is missing, untrusted or cannot be started.
pub fn run(spec: &CommandSpec, timeout: Duration) -> Result<CommandOutput, ProgramError> {
    if let [argv] = spec.stages.as_slice()
        && let [program, _, names @ ..] = argv.as_slice()
        && program == "command"
    {
        return Ok(emulate_command_v(names));
    }
    let deadline = Instant::now() + timeout;
    let (reader, writer) = io::pipe().map_err(ProgramError::Pipe)?;
    let mut group = ProcessGroup::default();
    spawn_pipeline(spec, Stdio::null(), writer, &mut group)?;
    let (output, abort_reason) = collect_output(&spawn_reader(reader), deadline, timeout, MAX_OUTPUT_BYTES, |_| false);
    let mut result = CommandOutput { output: String::from_utf8_lossy_owned(output), abort_reason, status: None };
    if result.abort_reason.is_none() {
        result.status = group.wait(deadline);
        if result.status.is_none() {
            result.abort_reason = Some(format!("the command did not finish within {} s", timeout.as_secs()));
        }
    }
    Ok(result)
}

/// Starts a program whose output is too large to buffer. The caller reads its standard output, and no limits apply.
///
/// # Errors
/// Fails if the program is missing, untrusted or cannot be started.
pub(crate) fn spawn_streaming<'a>(name: &str, arguments: impl Iterator<Item = &'a str>) -> io::Result<Child> {
    let mut command = noninteractive_command(&find_trusted(name).map_err(io::Error::other)?);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()
}

/// Emulates `command -v`, which is a shell builtin and cannot be executed directly.
fn emulate_command_v(names: &[String]) -> CommandOutput {
    let output: String = names.iter().filter_map(|name| Some(format!("{}\n", find(name)?.display()))).collect();
    CommandOutput { status: Some(i32::from(output.is_empty())), output, abort_reason: None }
}

/// A long-running program that answers requests written to its standard input.
pub(crate) struct InteractiveProcess {
    input: Option<PipeWriter>,
    chunks: Receiver<Vec<u8>>,
    group: ProcessGroup,
}

impl InteractiveProcess {
    /// Starts the program with pipes for its input and output.
    ///
    /// # Errors
    /// Fails if the program is missing, untrusted or cannot be started.
    pub(crate) fn start(spec: &CommandSpec) -> Result<Self, ProgramError> {
        let (child_stdin, input) = io::pipe().map_err(ProgramError::Pipe)?;
        let (reader, writer) = io::pipe().map_err(ProgramError::Pipe)?;
        let mut group = ProcessGroup::default();
        spawn_pipeline(spec, child_stdin.into(), writer, &mut group)?;
        Ok(Self { input: Some(input), chunks: spawn_reader(reader), group })
    }

    /// Writes a request, and reads until `is_complete` accepts the last 256 bytes of output, the program exits,
    /// or a limit is exceeded.
    pub(crate) fn request(
        &mut self,
        text: &str,
        timeout: Duration,
        max_bytes: usize,
        is_complete: impl Fn(&str) -> bool,
    ) -> CommandOutput {
        const TAIL_BYTES: usize = 256;
        // Ignore write errors. If the program has exited, its output says why.
        let _ = self.input.as_mut().map(|input| input.write_all(text.as_bytes()));
        let is_complete = |received: &[u8]| {
            is_complete(&String::from_utf8_lossy(&received[received.len().saturating_sub(TAIL_BYTES)..]))
        };
        let (output, abort_reason) =
            collect_output(&self.chunks, Instant::now() + timeout, timeout, max_bytes, is_complete);
        CommandOutput { output: String::from_utf8_lossy_owned(output), abort_reason, status: None }
    }
}

/// Closes the input and waits briefly, so that an SQL client disconnects cleanly. A killed client leaves a warning in
/// the server's log.
impl Drop for InteractiveProcess {
    fn drop(&mut self) {
        self.input = None;
        self.group.wait(Instant::now() + Duration::from_millis(500));
    }
}

/// Starts all stages in `group`. The last stage's output and every stage's standard error go to `writer`.
fn spawn_pipeline(
    spec: &CommandSpec,
    mut input: Stdio,
    writer: PipeWriter,
    group: &mut ProcessGroup,
) -> Result<(), ProgramError> {
    for (index, argv) in spec.stages.iter().enumerate() {
        let Some((name, arguments)) = argv.split_first() else { return Err(ProgramError::EmptyStage) };
        let spawn_error = |error: io::Error| ProgramError::Spawn { name: name.clone(), error };
        let path = find_trusted(name)?;
        let stderr = writer.try_clone().map_err(spawn_error)?;
        // The environment selects the engine or the cluster, and holds the credentials for it.
        let mut command = if is_container_tool(name) { Command::new(&path) } else { noninteractive_command(&path) };
        if let Some(user) = &spec.user {
            // Setting the user ID also drops the caller's supplementary groups.
            command
                .uid(user.uid)
                .gid(user.primary_gid)
                .env_remove("HOME")
                .env_remove("XDG_RUNTIME_DIR")
                .env("USER", &user.name);
        }
        command.args(arguments).stdin(input).stderr(stderr).process_group(group.leader());
        let is_last = index + 1 == spec.stages.len();
        let output = if is_last { writer.try_clone().map(Stdio::from) } else { Ok(Stdio::piped()) };
        let mut child = command.stdout(output.map_err(spawn_error)?).spawn().map_err(spawn_error)?;
        input = child.stdout.take().map_or_else(Stdio::null, Stdio::from);
        group.children.push(child);
    }
    Ok(())
}

/// Creates a command with a minimal environment: C locale, no pager, no colors and no history file.
fn noninteractive_command(path: &Path) -> Command {
    let mut command = Command::new(path);
    command.env_clear().env("LC_ALL", "C").env("TERM", "dumb").env("PAGER", "cat");
    command.env("SYSTEMD_PAGER", "").env("SYSTEMD_COLORS", "0").env("MYSQL_HISTFILE", "/dev/null");
    command.env("PATH", env::join_paths(search_dirs()).unwrap_or_default());
    for name in ["HOME", "USER", "TZ", "XDG_RUNTIME_DIR"] {
        command.envs(env::var_os(name).map(|value| (name, value)));
    }
    command
}

/// Reads the pipe on a background thread, so that the caller can time out on a program that hangs without closing its
/// output.
fn spawn_reader(mut reader: PipeReader) -> Receiver<Vec<u8>> {
    let (sender, chunks) = mpsc::channel();
    thread::spawn(move || {
        let mut buffer = [0; 8 << 10];
        while let Ok(length @ 1..) = reader.read(&mut buffer) {
            if sender.send(buffer[..length].to_vec()).is_err() {
                return;
            }
        }
    });
    chunks
}

/// Receives output until it ends or `is_complete` accepts it. Also returns a reason if the deadline or `max_bytes` was
/// exceeded. `timeout` is used only in that message.
fn collect_output(
    chunks: &Receiver<Vec<u8>>,
    deadline: Instant,
    timeout: Duration,
    max_bytes: usize,
    is_complete: impl Fn(&[u8]) -> bool,
) -> (Vec<u8>, Option<String>) {
    let mut output = Vec::new();
    loop {
        match chunks.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            Ok(chunk) => output.extend(chunk),
            Err(RecvTimeoutError::Disconnected) => return (output, None),
            Err(RecvTimeoutError::Timeout) => {
                return (output, Some(format!("the command did not finish within {} s", timeout.as_secs())));
            }
        }
        if is_complete(&output) {
            return (output, None);
        }
        if output.len() > max_bytes {
            output.truncate(max_bytes);
            return (output, Some(format!("the command printed more than {} KiB", max_bytes >> 10)));
        }
    }
}

/// The processes of one pipeline, in their own process group. Dropping it kills them.
#[derive(Default)]
struct ProcessGroup {
    children: Vec<Child>,
}

impl ProcessGroup {
    /// Returns the ID of the process group to join, or 0 to create a new group.
    fn leader(&self) -> i32 {
        self.children.first().and_then(|first| i32::try_from(first.id()).ok()).unwrap_or(0)
    }

    /// Waits for all processes and returns the leader's exit status, or `None` on timeout or error. The leader is
    /// reaped last, so that its ID cannot be reused while the group may still be killed.
    fn wait(&mut self, deadline: Instant) -> Option<i32> {
        loop {
            while self.children.len() > 1 && self.children.last_mut()?.try_wait().ok()?.is_some() {
                self.children.pop();
            }
            if let [leader] = self.children.as_mut_slice()
                && let Some(status) = leader.try_wait().ok()?
            {
                self.children.clear();
                return Some(status.code().unwrap_or(-1));
            }
            if Instant::now() >= deadline {
                return None;
            }
            thread::sleep(Duration::from_millis(2));
        }
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        if let Some(leader) = Pid::from_raw(self.leader()) {
            let _ = kill_process_group(leader, Signal::KILL);
        }
        // Reap on a background thread. A process that is blocked on a dead disk cannot be killed, and must not block
        // this program.
        let children = std::mem::take(&mut self.children);
        thread::spawn(move || children.into_iter().for_each(|mut child| drop(child.wait())));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_pipeline(command: &str) -> CommandSpec {
        let stages = command.split(" | ").map(|stage| stage.split(' ').map(str::to_owned).collect()).collect();
        CommandSpec { stages, user: None }
    }

    fn run_pipeline(command: &str, timeout_ms: u64) -> CommandOutput {
        run(&parse_pipeline(command), Duration::from_millis(timeout_ms)).expect("it starts")
    }

    #[test]
    fn pipeline_stages_are_connected() {
        let result = run_pipeline("printf c\\na\\nb\\n | sort | head -n2", 5000);
        assert_eq!((result.output.as_str(), result.abort_reason, result.status), ("a\nb\n", None, Some(0)));
    }

    #[test]
    fn stderr_is_included_in_output() {
        let result = run_pipeline("grep x /there/is/nothing", 5000);
        assert!(result.output.contains("No such file"), "{result:?}");
        assert_eq!(result.status, Some(2));
    }

    #[test]
    fn hanging_or_flooding_program_is_killed() {
        let began = Instant::now();
        let hangs = run_pipeline("sleep 30 | cat", 200);
        assert!(hangs.abort_reason.is_some_and(|why| why.contains("did not finish")));
        let floods = run_pipeline("yes", 5000);
        assert_eq!(floods.output.len(), MAX_OUTPUT_BYTES);
        assert!(began.elapsed() < Duration::from_secs(4));
    }

    #[test]
    fn displayed_command_is_quoted_correctly() {
        let argv = ["mariadb", "--no-defaults", "--init-command=SET x = 1", "-e", "SELECT 'x' y", ""];
        assert_eq!(
            CommandSpec::from_argv(&argv).to_shell_string(),
            r#"mariadb --no-defaults --init-command='SET x = 1' -e "SELECT 'x' y" ''"#
        );
    }

    #[test]
    #[ignore = "needs root"]
    fn run_as_user_drops_supplementary_groups() {
        assert!(rustix::process::geteuid().is_root(), "this test must run as root");
        let user = SystemUser::find("nobody").expect("this test needs the user nobody");
        for (command, id) in [("id -u -r | cat", user.uid), ("id -G", user.primary_gid)] {
            let spec = CommandSpec { user: Some(user.clone()), ..parse_pipeline(command) };
            assert_eq!(run(&spec, Duration::from_secs(5)).expect("it starts").output.trim(), id.to_string());
        }
    }

    #[test]
    fn program_name_cannot_be_a_path() {
        assert_eq!(find("../bin/ls"), None);
        assert!(find("ls").is_some());
        assert!(run(&parse_pipeline("no-such-program"), Duration::from_secs(1)).is_err());
    }
}

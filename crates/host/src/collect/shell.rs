//! Runs local tools such as `ssh` and `kubectl`, and drives a remote shell through them so that all commands for a node
//! share one connection.
//!
//! The tools inherit the user's environment, which provides keys and contexts. They cannot prompt for a password, and
//! they fail if they stay silent for too long or print too much.

use std::fs::File;
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Read, Seek as _, Write};
use std::os::unix::fs::FileExt as _;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel, sync_channel};
use std::time::Duration;

use galera_rca_node::kind::MAX_SMALL_FILE_BYTES;

use super::bundle::{CollectObserver, TimeLimits, temporary_file_error};
use super::error::ToolError;
use super::output::{MAX_LOG_BYTES, NewestOutput, SavedOutput};
use crate::probe::program::CommandSpec;

/// Limits the output of one command. A journal takes at most 4 GiB by default.
const MAX_OUTPUT_BYTES: u64 = 16 << 30;

/// How often a wait checks for an interruption and for its time limit.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Ends every message about an expired time limit.
pub(super) const TIMEOUT_ADVICE: &str = "to wait longer, use --timeout";

/// The beginnings of the lines that `ssh` prints only because of its option `LogLevel=DEBUG1`.
const SSH_DEBUG_LINES: [&str; 5] = ["debug1: ", "OpenSSH_", "Authenticated ", "Transferred: ", "Bytes per second: "];

/// A local child process, which is killed when this value is dropped.
struct LocalProcess<'a> {
    child: Child,
    output: Receiver<Vec<u8>>,
    stderr_file: File,
    observer: &'a dyn CollectObserver,
}

/// Where a program's standard error goes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StderrMode {
    /// Captured separately, for use in error messages.
    Separate,
    /// Merged into the output, as needed for a container's log.
    Merged,
}

impl<'a> LocalProcess<'a> {
    fn start(
        argv: &[impl AsRef<str>],
        input: Stdio,
        stderr_mode: StderrMode,
        observer: &'a dyn CollectObserver,
    ) -> io::Result<Self> {
        let argv = Vec::from_iter(argv.iter().map(AsRef::as_ref));
        check_interruption(observer)?;
        observer.on_local_command(&CommandSpec::from_argv(&argv).to_shell_string());
        let (program, arguments) = argv.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        observer.on_waiting(program);
        let (mut reader, writer) = io::pipe()?;
        let stderr_file = tempfile::tempfile().map_err(temporary_file_error)?;
        let errors: Stdio = if stderr_mode == StderrMode::Separate {
            stderr_file.try_clone()?.into()
        } else {
            writer.try_clone()?.into()
        };
        let child = Command::new(program)
            .args(arguments)
            // The ssh process for a jump host does not receive our options, and would otherwise prompt on the terminal.
            .envs([("SSH_ASKPASS_REQUIRE", "force"), ("SSH_ASKPASS", "false")])
            .stdin(input)
            .stdout(writer)
            .stderr(errors)
            .spawn()
            .map_err(|error| {
                io::Error::other(format!("cannot run {program}: {error}; install it, or add it to PATH"))
            })?;
        let (sender, output) = sync_channel(4);
        std::thread::spawn(move || {
            let mut buffer = vec![0; 64 << 10];
            while let Ok(length @ 1..) = reader.read(&mut buffer) {
                if sender.send(buffer[..length].to_vec()).is_err() {
                    break;
                }
            }
        });
        Ok(Self { child, output, stderr_file, observer })
    }

    /// Returns the next chunk of output, or `None` at its end, and deducts its size from `remaining_bytes`. `is_overdue`
    /// receives the time without output. Fails once it returns true, on an interruption, or when the budget is exceeded.
    fn next_chunk(
        &self,
        remaining_bytes: &mut u64,
        is_overdue: &dyn Fn(&Self, Duration) -> bool,
    ) -> io::Result<Option<Vec<u8>>> {
        let start = self.observer.elapsed();
        loop {
            let received = self.output.recv_timeout(POLL_INTERVAL);
            check_interruption(self.observer)?;
            match received {
                Ok(chunk) => {
                    self.observer.on_bytes_received(chunk.len() as u64);
                    let too_long = || io::Error::other("the output is too long; select a shorter period with --since");
                    *remaining_bytes = remaining_bytes.checked_sub(chunk.len() as u64).ok_or_else(too_long)?;
                    return Ok(Some(chunk));
                }
                Err(RecvTimeoutError::Disconnected) => return Ok(None),
                Err(RecvTimeoutError::Timeout) => {}
            }
            let waited = self.observer.elapsed().saturating_sub(start);
            if is_overdue(self, waited) {
                let message = format!("no response for {} s; {TIMEOUT_ADVICE}", waited.as_secs());
                return Err(io::Error::new(io::ErrorKind::TimedOut, message));
            }
        }
    }

    /// Returns whether the process is an `ssh` that has dialed its host and has had no answer yet. A host that has
    /// answered can still take long to log the user in.
    fn is_dialing(&self) -> bool {
        let mut start = vec![0; 16 << 10];
        // The process shares the position in the file, so that must not move.
        let length = self.stderr_file.read_at(&mut start, 0).unwrap_or(0);
        let log = String::from_utf8_lossy(&start[..length]);
        let has_logged = |events: [&str; 2]| events.iter().any(|event| log.contains(&format!("debug1: {event}")));
        has_logged(["Connecting to ", "Executing proxy "]) && !has_logged(["Connection established", "Remote protocol"])
    }
}

fn check_interruption(observer: &dyn CollectObserver) -> io::Result<()> {
    if observer.is_interrupted() {
        return Err(io::Error::new(io::ErrorKind::Interrupted, "the collection was interrupted"));
    }
    Ok(())
}

impl Drop for LocalProcess<'_> {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Runs a local program and returns its output in a rewound temporary file. If the program fails, the error holds the
/// last lines within the first [`MAX_SMALL_FILE_BYTES`] of its standard error, or of all its output if they are merged.
pub(super) fn run_to_file(
    argv: &[impl AsRef<str>],
    stderr_mode: StderrMode,
    observer: &dyn CollectObserver,
) -> Result<File, ToolError> {
    match run_for_log(argv, stderr_mode, TimeLimits::new(None), observer)? {
        SavedOutput { file, omitted_bytes: 0 } => Ok(file),
        _ => Err(io::Error::other("the output is too long").into()),
    }
}

/// Like [`run_to_file`], but keeps the newest part of an output that is too long.
pub(super) fn run_for_log(
    argv: &[impl AsRef<str>],
    stderr_mode: StderrMode,
    limits: TimeLimits,
    observer: &dyn CollectObserver,
) -> Result<SavedOutput, ToolError> {
    let mut process = LocalProcess::start(argv, Stdio::null(), stderr_mode, observer)?;
    let (mut output, mut remaining_bytes) = (NewestOutput::new(MAX_LOG_BYTES)?, MAX_OUTPUT_BYTES);
    while let Some(chunk) = process.next_chunk(&mut remaining_bytes, &|_, waited| waited >= limits.slow_command)? {
        output.write_all(&chunk).map_err(temporary_file_error)?;
    }
    let output = output.finish()?;
    if !process.child.wait()?.success() {
        let stderr = if stderr_mode == StderrMode::Separate { &process.stderr_file } else { &output.file };
        return Err(ToolError::Failed { message: summarize_stderr(&read_text(stderr)) });
    }
    Ok(output)
}

/// Runs a local program and parses its output as JSON.
pub(super) fn run_for_json(
    argv: &[impl AsRef<str>],
    observer: &dyn CollectObserver,
) -> Result<serde_json::Value, ToolError> {
    let file = run_to_file(argv, StderrMode::Separate, observer)?;
    serde_json::from_reader(io::BufReader::new(file)).map_err(ToolError::InvalidJson)
}

/// Reads the start of a temporary file as text, up to the size limit for small files. Read errors are ignored.
pub(super) fn read_text(mut file: &File) -> String {
    let mut bytes = Vec::new();
    let _ = file.rewind().and_then(|()| file.take(MAX_SMALL_FILE_BYTES as u64).read_to_end(&mut bytes));
    String::from_utf8_lossy_owned(bytes)
}

/// Returns whether a line is from the internal log of `kubectl`, as in `E1227 04:31:42.555723 11303 memcache.go:265] …`.
fn is_kubectl_log_line(line: &str) -> bool {
    let source = line.split_whitespace().nth(3);
    line.starts_with(['I', 'W', 'E']) && source.is_some_and(|source| source.contains(".go:") && source.ends_with(']'))
}

/// Joins the last three nonempty lines into one line of at most 400 characters.
fn summarize_stderr(stderr: &str) -> String {
    let mut lines: Vec<&str> = stderr.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    lines.retain(|line| !SSH_DEBUG_LINES.iter().any(|start| line.starts_with(start)));
    // kubectl logs each attempt to connect before it prints its message, which would then be cut off.
    if !lines.iter().all(|line| is_kubectl_log_line(line)) {
        lines.retain(|line| !is_kubectl_log_line(line));
    }
    lines[lines.len().saturating_sub(3)..].join(" ").chars().take(400).collect()
}

/// The result of a command on a node.
#[derive(Default)]
pub(super) struct RemoteOutput {
    /// The output of a small command, up to [`MAX_SMALL_FILE_BYTES`].
    pub(super) text: String,
    /// The output of a large command.
    pub(super) saved: Option<SavedOutput>,
    /// `None` if the command did not finish. Its output is then discarded, and nothing may be concluded from it.
    pub(super) status: Option<u8>,
    /// A one-line summary of the command's standard error, or why it did not finish.
    pub(super) message: String,
}

/// A running `sh` on a node, driven through its standard input and output.
pub(super) struct RemoteShell<'a> {
    process: LocalProcess<'a>,
    input: Sender<String>,
    /// Terminates each part of a response. It is random so that no log content can imitate it.
    delimiter: String,
    /// Received bytes that have not been passed on yet.
    pending: Vec<u8>,
}

impl<'a> RemoteShell<'a> {
    /// Runs `argv`, which must start `sh` on the node, and waits until the shell responds.
    pub(super) fn open(argv: &[String], limits: TimeLimits, observer: &'a dyn CollectObserver) -> io::Result<Self> {
        let mut process = LocalProcess::start(argv, Stdio::piped(), StderrMode::Separate, observer)?;
        let mut stdin = process.child.stdin.take().ok_or(io::ErrorKind::BrokenPipe)?;
        let (input, scripts) = channel::<String>();
        // The shell reads the rest of a batch only while we read the output of its first commands. A write error is
        // ignored, because the next receive reports why the process ended.
        std::thread::spawn(move || scripts.iter().try_for_each(|script| stdin.write_all(script.as_bytes())));
        let delimiter = format!("galera-rca-{:016x}", RandomState::new().hash_one(argv));
        let _ = input.send(format!("export LC_ALL=C PATH=\"$PATH:/usr/sbin:/sbin\"; printf {delimiter}\n"));
        let mut shell = Self { process, input, delimiter, pending: Vec::new() };
        // Discard anything that the login prints before the delimiter, such as a banner.
        shell.receive(&mut io::sink(), MAX_SMALL_FILE_BYTES as u64, &|process, waited| {
            let dial_limit = if observer.are_others_done() { limits.last_connection } else { limits.connection };
            waited >= limits.slow_command || (waited >= dial_limit && process.is_dialing())
        })?;
        Ok(shell)
    }

    /// Sends command lines, which run one after another with empty standard input. [`Self::next_response`] must then be
    /// called for each.
    pub(super) fn send(&self, commands: &[String]) {
        self.process.observer.on_batch(commands);
        let delimiter = &self.delimiter;
        // Standard output bypasses the command substitution through descriptor 3, so the variable captures only
        // standard error. The response is: output, delimiter, exit status, a space, standard error, delimiter. A shell
        // that we have abandoned must not go on to the next command.
        let lines = commands.iter().map(|command| {
            format!(
                "{{ said=$({command} 2>&1 >&3 </dev/null); }} 3>&1; printf '{delimiter}%s %s{delimiter}' $? \"$said\" || exit\n"
            )
        });
        let _ = self.input.send(lines.collect());
    }

    /// Returns the result of the next command, which may be silent for `limit`. An `Err` means that this shell is
    /// unusable; a failed command is reported in the status.
    pub(super) fn next_response(&mut self, is_large: bool, limit: Duration) -> io::Result<RemoteOutput> {
        let (mut output, mut trailer) = (NewestOutput::new(MAX_LOG_BYTES)?, Vec::new());
        self.receive(&mut output, MAX_OUTPUT_BYTES, &|_, waited| waited >= limit)?;
        self.receive(&mut trailer, MAX_SMALL_FILE_BYTES as u64, &|_, waited| waited >= limit)?;
        let (output, trailer) = (output.finish()?, String::from_utf8_lossy(&trailer));
        let (status, message) = trailer.split_once(' ').unwrap_or_default();
        // Keeping a file for each command of a batch could exceed the limit on open files.
        let (text, saved) = if is_large { (String::new(), Some(output)) } else { (read_text(&output.file), None) };
        Ok(RemoteOutput { text, saved, status: status.parse().ok(), message: summarize_stderr(message) })
    }

    /// Copies output to `out` up to the next delimiter.
    fn receive(
        &mut self,
        out: &mut dyn Write,
        mut remaining_bytes: u64,
        is_overdue: &dyn Fn(&LocalProcess<'a>, Duration) -> bool,
    ) -> io::Result<()> {
        loop {
            if let Some(at) = memchr::memmem::find(&self.pending, self.delimiter.as_bytes()) {
                let written = out.write_all(&self.pending[..at]);
                self.pending.drain(..at + self.delimiter.len());
                return written.map_err(temporary_file_error);
            }
            // Hold back the last bytes, which may be the start of a delimiter that is split across chunks.
            let safe_len = self.pending.len().saturating_sub(self.delimiter.len());
            out.write_all(self.pending.drain(..safe_len).as_slice()).map_err(temporary_file_error)?;
            let Some(chunk) = self.process.next_chunk(&mut remaining_bytes, is_overdue)? else {
                return Err(match summarize_stderr(&read_text(&self.process.stderr_file)) {
                    why if why.contains("timed out") || why.ends_with("not responding.") => io::Error::new(
                        io::ErrorKind::TimedOut,
                        format!("{}; {TIMEOUT_ADVICE}", why.trim_end_matches('.')),
                    ),
                    why if why.is_empty() => {
                        io::Error::new(io::ErrorKind::ConnectionAborted, "the connection was closed")
                    }
                    why => io::Error::new(io::ErrorKind::ConnectionAborted, why),
                });
            };
            self.pending.extend(chunk);
        }
    }
}

//! Runs local tools such as `ssh` and `kubectl`, and drives a remote shell through them so that all commands for a node
//! share one connection.
//!
//! The tools inherit the user's environment, which provides keys and contexts. They cannot prompt for a password, and
//! they fail if they stay silent for too long or print too much.

use std::fs::File;
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Read, Seek as _, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::Duration;

use galera_rca_node::kind::MAX_SMALL_FILE_BYTES;

use super::bundle::{CollectObserver, temporary_file_error};
use super::error::ToolError;
use crate::probe::program::CommandSpec;

/// A program that prints nothing for this long is considered hung.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);

/// Limits the output of one command.
pub(super) const MAX_OUTPUT_BYTES: u64 = 1 << 30;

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
        // An empty node name stands for the local host.
        observer.on_command("", &CommandSpec::from_argv(&argv).to_shell_string());
        let (program, arguments) = argv.split_first().ok_or(io::ErrorKind::InvalidInput)?;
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

    /// Returns the next chunk of output, or `None` at its end, and deducts its size from `remaining_bytes`. Fails on a
    /// timeout or when that budget is exceeded.
    fn next_chunk(&self, remaining_bytes: &mut u64) -> io::Result<Option<Vec<u8>>> {
        match self.output.recv_timeout(IDLE_TIMEOUT) {
            Ok(chunk) => {
                self.observer.on_bytes_received(chunk.len() as u64);
                *remaining_bytes = remaining_bytes
                    .checked_sub(chunk.len() as u64)
                    .ok_or_else(|| io::Error::other("the output is too long"))?;
                Ok(Some(chunk))
            }
            Err(RecvTimeoutError::Disconnected) => Ok(None),
            Err(RecvTimeoutError::Timeout) => {
                Err(io::Error::other(format!("no response for {} s", IDLE_TIMEOUT.as_secs())))
            }
        }
    }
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
    let mut process = LocalProcess::start(argv, Stdio::null(), stderr_mode, observer)?;
    let mut file = tempfile::tempfile().map_err(temporary_file_error)?;
    let mut remaining_bytes = MAX_OUTPUT_BYTES;
    while let Some(chunk) = process.next_chunk(&mut remaining_bytes)? {
        file.write_all(&chunk).map_err(temporary_file_error)?;
    }
    if !process.child.wait()?.success() {
        let stderr = if stderr_mode == StderrMode::Separate { &process.stderr_file } else { &file };
        return Err(ToolError::Failed { message: summarize_stderr(&read_text(stderr)) });
    }
    file.rewind()?;
    Ok(file)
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
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Returns whether a line is from the internal log of `kubectl`, as in `E1227 04:31:42.555723 11303 memcache.go:265] …`.
fn is_kubectl_log_line(line: &str) -> bool {
    let source = line.split_whitespace().nth(3);
    line.starts_with(['I', 'W', 'E']) && source.is_some_and(|source| source.contains(".go:") && source.ends_with(']'))
}

/// Joins the last three nonempty lines into one line of at most 400 characters.
fn summarize_stderr(stderr: &str) -> String {
    let mut lines: Vec<&str> = stderr.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    // kubectl logs each attempt to connect before it prints its message, which would then be cut off.
    if !lines.iter().all(|line| is_kubectl_log_line(line)) {
        lines.retain(|line| !is_kubectl_log_line(line));
    }
    lines[lines.len().saturating_sub(3)..].join(" ").chars().take(400).collect()
}

/// The result of a command on a node.
pub(super) struct RemoteOutput {
    pub(super) output: File,
    pub(super) status: u8,
    /// A one-line summary of the command's standard error.
    pub(super) message: String,
}

/// A running `sh` on a node, driven through its standard input and output.
pub(super) struct RemoteShell<'a> {
    node: String,
    process: LocalProcess<'a>,
    /// Terminates each part of a response. It is random so that no log content can imitate it.
    delimiter: String,
    /// Received bytes that have not been passed on yet.
    pending: Vec<u8>,
}

impl<'a> RemoteShell<'a> {
    /// Runs `argv`, which must start `sh` on the node, and waits until the shell responds.
    pub(super) fn open(node: &str, argv: &[impl AsRef<str>], observer: &'a dyn CollectObserver) -> io::Result<Self> {
        let process = LocalProcess::start(argv, Stdio::piped(), StderrMode::Separate, observer)?;
        let delimiter = format!("galera-rca-{:016x}", RandomState::new().hash_one(node));
        let mut shell = Self { node: node.to_owned(), process, delimiter, pending: Vec::new() };
        shell.send(&format!("export LC_ALL=C PATH=\"$PATH:/usr/sbin:/sbin\"; printf {}", shell.delimiter));
        // Discard anything that the login prints before the delimiter, such as a banner.
        shell.receive(&mut io::sink(), MAX_SMALL_FILE_BYTES as u64)?;
        Ok(shell)
    }

    /// Runs one command on the node with empty standard input. An `Err` means that the connection is unusable; a failed
    /// command is reported in the status.
    pub(super) fn run(&mut self, argv: &[&str]) -> io::Result<RemoteOutput> {
        let command = CommandSpec::from_argv(argv).to_shell_string();
        let delimiter = &self.delimiter;
        self.process.observer.on_command(&self.node, &command);
        // Standard output bypasses the command substitution through descriptor 3, so the variable captures only
        // standard error. The response is: output, delimiter, exit status, a space, standard error, delimiter.
        self.send(&format!(
            "{{ said=$({command} 2>&1 >&3 </dev/null); }} 3>&1; printf '{delimiter}%s %s{delimiter}' $? \"$said\""
        ));
        let mut output = tempfile::tempfile().map_err(temporary_file_error)?;
        let mut trailer = Vec::new();
        self.receive(&mut output, MAX_OUTPUT_BYTES)?;
        self.receive(&mut trailer, MAX_SMALL_FILE_BYTES as u64)?;
        let trailer = String::from_utf8_lossy(&trailer);
        let (status, message) = trailer.split_once(' ').unwrap_or_default();
        Ok(RemoteOutput { output, status: status.parse().unwrap_or(u8::MAX), message: summarize_stderr(message) })
    }

    /// Writes a line to the shell. Write errors are ignored, because the next receive reports why the process ended.
    fn send(&mut self, line: &str) {
        if let Some(input) = &mut self.process.child.stdin {
            let _ = input.write_all(format!("{line}\n").as_bytes());
        }
    }

    /// Copies output to `out` up to the next delimiter.
    fn receive(&mut self, out: &mut dyn Write, mut remaining_bytes: u64) -> io::Result<()> {
        loop {
            if let Some(at) = memchr::memmem::find(&self.pending, self.delimiter.as_bytes()) {
                let written = out.write_all(&self.pending[..at]);
                self.pending.drain(..at + self.delimiter.len());
                return written.map_err(temporary_file_error);
            }
            // Hold back the last bytes, which may be the start of a delimiter that is split across chunks.
            let safe_len = self.pending.len().saturating_sub(self.delimiter.len());
            out.write_all(self.pending.drain(..safe_len).as_slice()).map_err(temporary_file_error)?;
            let Some(chunk) = self.process.next_chunk(&mut remaining_bytes)? else {
                let why = summarize_stderr(&read_text(&self.process.stderr_file));
                return Err(io::Error::other(if why.is_empty() {
                    "the connection was closed".to_owned()
                } else {
                    why
                }));
            };
            self.pending.extend(chunk);
        }
    }
}

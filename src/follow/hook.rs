//! `--on-diagnosis`: runs a program for each event about an incident that pages.
//!
//! The program is executed directly, never through a shell. It receives the event as JSON on standard input, and the
//! event's fields in its environment. Runs happen one at a time on a background thread. The program's whole process
//! group is killed when it exits or times out.

use std::fs::File;
use std::io::{self, Seek, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, channel, sync_channel};
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use galera_rca_diagnosis::follow::event::FollowEvent;
use galera_rca_document::printable::printable;
use galera_rca_report::json;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};

/// Limits how long the program may run for one event.
const RUN_TIMEOUT: Duration = Duration::from_secs(10);

/// Limits the events that wait for the program. Further events are dropped with a warning.
const MAX_QUEUED_EVENTS: usize = 32;

/// Rate limit, so that a flood of events does not start a flood of processes.
const MAX_RUNS_PER_MINUTE: usize = 30;

/// Limits the value of an environment variable, because the kernel restricts their size. The JSON on standard input has
/// the full value.
const MAX_ENV_VALUE_BYTES: usize = 4 << 10;

/// Handle to the background thread that runs the program.
pub(crate) struct DiagnosisHook {
    /// Queue of events as JSON. Dropping the sender ends the thread.
    events: Option<SyncSender<String>>,
    failures: Receiver<String>,
    thread: Option<JoinHandle<()>>,
    /// When each event of the last minute was queued, for the rate limit.
    recent_runs: Vec<Instant>,
    /// Set by [`Self::finish`]: the time by which all remaining runs must end.
    shutdown_deadline: Arc<OnceLock<Instant>>,
}

impl DiagnosisHook {
    /// Starts the background thread. The program itself does not run until the first event.
    pub(crate) fn new(program: PathBuf) -> Self {
        let (events, queue) = sync_channel::<String>(MAX_QUEUED_EVENTS);
        // Each accepted event causes at most one failure, so the rate limit also bounds this channel.
        let (failure_sender, failures) = channel();
        let shutdown_deadline = Arc::new(OnceLock::new());
        let shared_deadline = Arc::clone(&shutdown_deadline);
        let thread = std::thread::spawn(move || {
            for event in queue {
                let deadline = Instant::now() + RUN_TIMEOUT;
                let deadline = shared_deadline.get().map_or(deadline, |shutdown| deadline.min(*shutdown));
                if let Err(problem) = run_program(&program, &event, deadline) {
                    // The send fails only if the receiver is gone.
                    let _ = failure_sender.send(format!("--on-diagnosis {}: {problem}", program.display()));
                }
            }
        });
        Self { events: Some(events), failures, thread: Some(thread), recent_runs: Vec::new(), shutdown_deadline }
    }

    /// Queues an event for the program. Events that do not page are ignored.
    ///
    /// # Errors
    /// The event was dropped because of the rate limit, a full queue or a terminated thread.
    pub(crate) fn send(&mut self, event: &FollowEvent) -> Result<(), String> {
        if !event.pages() {
            return Ok(());
        }
        let now = Instant::now();
        self.recent_runs.retain(|at| now.duration_since(*at) < Duration::from_secs(60));
        if self.recent_runs.len() >= MAX_RUNS_PER_MINUTE {
            return Err(format!(
                "--on-diagnosis: more than {MAX_RUNS_PER_MINUTE} events in one minute; an event was dropped"
            ));
        }
        let json = json::to_json_line(event).map_err(|error| error.to_string())?;
        match self.events.as_ref().map(|events| events.try_send(json)) {
            Some(Ok(())) => {
                self.recent_runs.push(now);
                Ok(())
            }
            Some(Err(TrySendError::Full(_))) => {
                Err("--on-diagnosis: the program is too slow; an event was dropped".to_owned())
            }
            Some(Err(TrySendError::Disconnected(_))) | None => {
                Err("--on-diagnosis: the thread that runs the program has stopped".to_owned())
            }
        }
    }

    /// Returns the errors of the runs that failed since the last call.
    pub(crate) fn take_failures(&self) -> Vec<String> {
        self.failures.try_iter().collect()
    }

    /// Waits at most [`RUN_TIMEOUT`] in total for the queued events, and returns the remaining errors.
    pub(crate) fn finish(mut self) -> Vec<String> {
        let _ = self.shutdown_deadline.set(Instant::now() + RUN_TIMEOUT);
        self.events = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
        self.take_failures()
    }
}

/// Runs the program for one event. Fails if it cannot start, exits with an error or misses the deadline.
fn run_program(program: &Path, event: &str, deadline: Instant) -> Result<(), String> {
    if Instant::now() >= deadline {
        return Err("follow is exiting; an event was dropped".to_owned());
    }
    let input = event_file(event).map_err(|error| format!("cannot pass the event to the program: {error}"))?;
    let child = Command::new(program)
        .envs(event_env_vars(event))
        .stdin(input)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()
        .map_err(|error| error.to_string())?;
    wait_and_kill_group(child, deadline)
}

/// Returns an in-memory file with the event, to use as standard input. A pipe would block if the program does not read
/// it, and a file on disk would fail if the disk is full.
fn event_file(event: &str) -> io::Result<File> {
    #[cfg(target_os = "linux")]
    let memory = rustix::fs::memfd_create("event", rustix::fs::MemfdFlags::CLOEXEC).ok().map(File::from);
    #[cfg(not(target_os = "linux"))]
    let memory = None;
    // `memfd_create` needs Linux 3.17 or later. Other systems get a temporary file.
    let mut file = memory.map_or_else(tempfile::tempfile, Ok)?;
    writeln!(file, "{event}")?;
    file.rewind()?;
    Ok(file)
}

/// Waits for the program until `deadline`, and then kills whatever remains of its process group.
fn wait_and_kill_group(mut child: Child, deadline: Instant) -> Result<(), String> {
    let leader = Pid::from_child(&child);
    // `NOWAIT` leaves the child unreaped, so that its PID cannot be reused before the group is killed.
    let wait_options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT | WaitIdOptions::NOHANG;
    let mut has_exited = false;
    while !has_exited && Instant::now() < deadline {
        has_exited = waitid(WaitId::Pid(leader), wait_options).map_err(|error| error.to_string())?.is_some();
        if !has_exited {
            std::thread::sleep(Duration::from_millis(20));
        }
    }
    let _ = kill_process_group(leader, Signal::KILL);
    if !has_exited {
        // A process that is blocked on a failed disk cannot be killed, so reap it on another thread.
        let _ = std::thread::Builder::new().spawn(move || child.wait());
        return Err(format!("the program was killed after running for {} s", RUN_TIMEOUT.as_secs()));
    }
    match child.wait() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("the program failed ({status})")),
        Err(error) => Err(error.to_string()),
    }
}

/// Converts the event's top-level strings and numbers to variables such as `GALERA_RCA_RULE`. Strings are escaped so
/// that they are safe to print on a terminal.
fn event_env_vars(event: &str) -> Vec<(String, String)> {
    let Ok(serde_json::Value::Object(fields)) = serde_json::from_str(event) else { return Vec::new() };
    let scalars = fields.into_iter().filter_map(|(name, value)| match value {
        serde_json::Value::String(text) => Some((name, truncate_env_value(printable(text.as_bytes())))),
        serde_json::Value::Number(number) => Some((name, number.to_string())),
        _ => None,
    });
    scalars.map(|(name, value)| (format!("GALERA_RCA_{}", name.to_uppercase()), value)).collect()
}

fn truncate_env_value(mut value: String) -> String {
    if value.len() > MAX_ENV_VALUE_BYTES {
        value.truncate(value.floor_char_boundary(MAX_ENV_VALUE_BYTES - '…'.len_utf8()));
        value.push('…');
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses `/bin/sh` as the hook. The shell reads the event from standard input, so the event can be a script.
    fn run_script(script: &str, timeout: Duration) -> Result<(), String> {
        run_program(Path::new("/bin/sh"), script, Instant::now() + timeout)
    }

    /// Asserts that the process whose PID is in `file` exits within ten seconds.
    fn assert_process_exits(file: &Path) {
        let pid = std::fs::read_to_string(file).expect("read the PID file");
        let stat_path = PathBuf::from(format!("/proc/{}/stat", pid.trim()));
        // A zombie has exited and only waits to be reaped.
        let is_zombie = || std::fs::read_to_string(&stat_path).is_ok_and(|text| text.contains(") Z "));
        let process = rustix::process::Pid::from_raw(pid.trim().parse().expect("a number")).expect("a PID");
        let is_running = || rustix::process::test_kill_process(process).is_ok() && !is_zombie();
        for _ in 0..1000 {
            if !is_running() {
                return;
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        panic!("process {pid} still runs");
    }

    #[test]
    fn child_processes_of_hook_are_killed() {
        let directory = tempfile::tempdir().expect("create a temporary directory");
        let file = directory.path().join("number");
        let child = format!("(sleep 600 & echo $! > '{}'; wait) &", file.display());
        assert_eq!(
            run_script(&format!("{child}\nwhile ! [ -s '{}' ]; do :; done", file.display()), RUN_TIMEOUT),
            Ok(())
        );
        assert_process_exits(&file);
        let stopped = run_script(&format!("{child}\nwait"), Duration::from_secs(2));
        assert!(stopped.is_err_and(|error| error.contains("was killed")));
        assert_process_exits(&file);
    }

    #[test]
    fn every_failure_is_reported() {
        let hook = DiagnosisHook::new(PathBuf::from("/nonexistent/hook"));
        let count = MAX_QUEUED_EVENTS + 8;
        for _ in 0..count {
            hook.events.as_ref().expect("the queue is open").send("{}".to_owned()).expect("the thread runs");
        }
        assert_eq!(hook.finish().len(), count);
    }

    #[test]
    fn unread_large_event_does_not_block_timeout() {
        let event = format!("exec sleep 600\n{}", "#".repeat(1 << 20));
        assert!(run_script(&event, Duration::from_millis(200)).is_err_and(|error| error.contains("was killed")));
        assert!(run_script("", Duration::ZERO).is_err_and(|error| error.contains("was dropped")));
    }

    #[test]
    fn long_node_name_is_truncated_in_environment() {
        let event = format!(r#"{{"rule":"node-killed","node":"{}"}}"#, "é".repeat(200_000));
        assert_eq!(run_program(Path::new("/bin/true"), &event, Instant::now() + RUN_TIMEOUT), Ok(()));
        let node = event_env_vars(&event).into_iter().find(|(name, _)| name == "GALERA_RCA_NODE").expect("a node").1;
        assert!(node.len() <= MAX_ENV_VALUE_BYTES && node.ends_with("é…"));
    }
}

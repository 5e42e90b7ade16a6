//! Waits with a time limit, so that a hang fails one test instead of blocking the whole run.

use std::process::{Child, Command, ExitStatus, Output};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};
use std::{fs, io, mem, panic, thread};

use rustix::process::{Pid, Signal, kill_process};

/// The default time limit. It is far longer than any normal operation on a busy machine, so reaching it means a hang.
pub(crate) const TIME_LIMIT: Duration = Duration::from_secs(600);

/// Runs `work` on another thread and returns its result.
///
/// # Errors
/// `limit` has passed. On Linux, the processes that `work` has started are then killed.
pub(crate) fn within<T: Send + 'static>(limit: Duration, work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    let ((task_sender, task), (result_sender, result)) = (channel(), channel());
    let worker = thread::spawn(move || {
        let _ = task_sender.send(fs::canonicalize("/proc/thread-self"));
        let _ = result_sender.send(work());
    });
    match result.recv_timeout(limit) {
        Ok(value) => Ok(value),
        Err(RecvTimeoutError::Disconnected) => panic::resume_unwind(worker.join().expect_err("the work panicked")),
        Err(RecvTimeoutError::Timeout) => {
            if let Ok(Ok(directory)) = task.try_recv() {
                let children = fs::read_to_string(directory.join("children")).unwrap_or_default();
                children.split_whitespace().filter_map(|pid| Pid::from_raw(pid.parse().ok()?)).for_each(kill);
            }
            Err(timed_out(limit))
        }
    }
}

/// Polls `condition` until it holds. Panics with `description` after [`TIME_LIMIT`].
pub(crate) fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    let started = Instant::now();
    while !condition() {
        assert!(started.elapsed() < TIME_LIMIT, "timed out waiting until {description}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// The methods of a command that wait for its end, with a time limit.
pub(crate) trait TimedCommand {
    /// Like `output`, but fails after `limit`.
    fn output_within(&mut self, limit: Duration) -> io::Result<Output>;

    /// Like `output`, but fails after [`TIME_LIMIT`].
    fn timed_output(&mut self) -> io::Result<Output> {
        self.output_within(TIME_LIMIT)
    }

    /// Like `status`, but fails after [`TIME_LIMIT`]. The messages of the command become output of the test.
    #[allow(clippy::print_stderr, reason = "the test harness captures it")]
    fn timed_status(&mut self) -> io::Result<ExitStatus> {
        let output = self.timed_output()?;
        eprint!("{}", String::from_utf8_lossy(&output.stderr));
        Ok(output.status)
    }
}

impl TimedCommand for Command {
    fn output_within(&mut self, limit: Duration) -> io::Result<Output> {
        let mut command = mem::replace(self, Self::new(self.get_program()));
        let output;
        (output, *self) = within(limit, move || (command.output(), command))?;
        output
    }
}

impl TimedCommand for assert_cmd::Command {
    fn output_within(&mut self, limit: Duration) -> io::Result<Output> {
        let mut command = mem::replace(self, Self::new(self.get_program()));
        let output;
        (output, *self) = within(limit, move || (command.output(), command))?;
        output
    }
}

/// The methods of a process that wait for its end. They kill it and fail after [`TIME_LIMIT`].
pub(crate) trait TimedChild {
    /// Like `wait`, which also closes standard input.
    fn timed_wait(&mut self) -> io::Result<ExitStatus>;

    /// Like `wait_with_output`.
    fn timed_wait_with_output(self) -> io::Result<Output>;
}

impl TimedChild for Child {
    fn timed_wait(&mut self) -> io::Result<ExitStatus> {
        drop(self.stdin.take());
        let started = Instant::now();
        while started.elapsed() < TIME_LIMIT {
            if let Some(status) = self.try_wait()? {
                return Ok(status);
            }
            thread::sleep(Duration::from_millis(5));
        }
        self.kill()?;
        Err(timed_out(TIME_LIMIT))
    }

    fn timed_wait_with_output(self) -> io::Result<Output> {
        let pid = Pid::from_child(&self);
        within(TIME_LIMIT, move || self.wait_with_output()).inspect_err(|_| kill(pid))?
    }
}

fn kill(pid: Pid) {
    let _ = kill_process(pid, Signal::KILL);
}

fn timed_out(limit: Duration) -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, format!("no end after {limit:?}"))
}

#[test]
fn a_command_that_hangs_fails_at_its_time_limit() {
    let error = Command::new("sleep").arg("60").output_within(Duration::from_millis(100)).expect_err("a timeout");
    assert_eq!(error.kind(), io::ErrorKind::TimedOut);
}

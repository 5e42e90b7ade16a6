//! Runs `galera-rca follow` as a background process and waits for its output.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use super::Sandbox;
use super::wait::{TimedChild as _, TimedCommand as _};

/// Time limit for waiting on output. It is far longer than any normal operation, so reaching it means a hang.
pub(crate) const FOLLOW_TIMEOUT: Duration = Duration::from_secs(60);

/// A running `galera-rca follow` process. Dropping it kills the process.
pub(crate) struct FollowProcess {
    child: Option<Child>,
    stdout_path: PathBuf,
}

impl FollowProcess {
    /// Starts `follow` in the sandbox, with stdout redirected to the file `out`.
    pub(crate) fn start(sandbox: &Sandbox, arguments: &[&str]) -> Self {
        let stdout_path = sandbox.path("out");
        let file = File::create(&stdout_path).expect("a file");
        let child = program_with_default_sighup()
            .arg("follow")
            .args(arguments)
            .current_dir(sandbox.path(""))
            .stdin(Stdio::null())
            .stdout(file)
            .stderr(Stdio::piped())
            .spawn()
            .expect("it starts");
        Self { child: Some(child), stdout_path }
    }

    /// Returns everything printed to stdout so far.
    pub(crate) fn text(&self) -> String {
        fs::read_to_string(&self.stdout_path).expect("UTF-8")
    }

    /// Waits until stdout contains `expected`. Panics after [`FOLLOW_TIMEOUT`].
    pub(crate) fn wait_for(&self, expected: &str) {
        let started = Instant::now();
        while !self.text().contains(expected) {
            assert!(started.elapsed() < FOLLOW_TIMEOUT, "no {expected:?} in {}", self.text());
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Waits for an NDJSON event that satisfies `predicate` and returns the first one. Panics with `description` after
    /// [`FOLLOW_TIMEOUT`].
    pub(crate) fn wait_for_event(&self, description: &str, predicate: impl Fn(&Value) -> bool) -> Value {
        let started = Instant::now();
        loop {
            let text = self.text();
            let complete_lines = text.rfind('\n').map_or("", |end| &text[..=end]);
            if let Some(event) = parse_events(complete_lines).into_iter().find(&predicate) {
                return event;
            }
            assert!(started.elapsed() < FOLLOW_TIMEOUT, "no {description} in {text}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Stops the process with SIGTERM, as systemd does. Returns the same as [`Self::stop_with_signal`].
    pub(crate) fn stop(self) -> (Output, String) {
        self.stop_with_signal("TERM")
    }

    /// Sends the named signal and waits for the exit. Returns the exit status with stderr, and the text of stdout.
    pub(crate) fn stop_with_signal(mut self, signal: &str) -> (Output, String) {
        let child = self.child.take().expect("it runs");
        let kill = Command::new("sh").args(["-c", &format!("kill -s {signal} {}", child.id())]).timed_status();
        assert!(kill.expect("kill").success());
        let output = child.timed_wait_with_output().expect("an end");
        (output, self.text())
    }
}

impl Drop for FollowProcess {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            let _ = child.kill();
            let _ = child.timed_wait();
        }
    }
}

/// Returns a command for the binary. Under `nohup`, it would inherit the ignored SIGHUP and keep ignoring it.
fn program_with_default_sighup() -> Command {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap_or_default();
    let program = env!("CARGO_BIN_EXE_galera-rca");
    if !u64::from_str_radix(ignored.trim(), 16).is_ok_and(|signals| signals & 1 == 1) {
        return Command::new(program);
    }
    let mut command = Command::new("env");
    command.args(["--default-signal=HUP", program]);
    command
}

/// Parses NDJSON text. Panics on an invalid line.
pub(crate) fn parse_events(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"))).collect()
}

/// Returns the events whose `type` field is `kind`.
pub(crate) fn events_of_type<'a>(events: &'a [Value], kind: &str) -> Vec<&'a Value> {
    events.iter().filter(|event| event["type"] == kind).collect()
}

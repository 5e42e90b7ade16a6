//! Provides a real terminal for tests: a private tmux server with one shell, which receives keys and whose screen can
//! be read.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use super::Sandbox;
use super::prerequisites::require_programs;
use super::wait::TimedCommand as _;

/// Time limit for waiting on the screen. Reaching it fails the test.
const TIMEOUT: Duration = Duration::from_secs(90);

/// A tmux server that is killed on drop. Its shell runs in the sandbox, has the binary on its `PATH`, and shows the
/// last exit status in its prompt, as in `[exit 0]`.
pub(crate) struct Tmux {
    socket: PathBuf,
    pub sandbox: Sandbox,
}

impl Tmux {
    /// Starts a terminal of the given size. Panics if tmux is not installed.
    pub(crate) fn new(columns: u16, rows: u16) -> Self {
        require_programs(&["tmux"]);
        let sandbox = Sandbox::new();
        sandbox.write("tmux.conf", "set -g status off\nset -s set-clipboard on\nset -s escape-time 0\n");
        let tmux = Self { socket: sandbox.path("socket"), sandbox };
        let (columns, rows) = (columns.to_string(), rows.to_string());
        let shell = "ulimit -c 0; PS1='[exit $?] ' exec sh -i";
        tmux.run(&["-f", "tmux.conf", "new-session", "-d", "-x", &columns, "-y", &rows, shell]);
        tmux.wait_for("[exit 0]");
        tmux
    }

    /// Runs a tmux command against this server and returns its stdout.
    pub(crate) fn run(&self, arguments: &[&str]) -> String {
        let binary_dir = Path::new(env!("CARGO_BIN_EXE_galera-rca")).parent().expect("a folder");
        let path = format!("{}:{}", binary_dir.display(), std::env::var("PATH").unwrap_or_default());
        let mut tmux = Command::new("tmux");
        tmux.env_clear().env("PATH", path).env("LANG", "C.UTF-8").env("HOME", self.sandbox.path(""));
        let output = tmux.current_dir(self.sandbox.path("")).arg("-S").arg(&self.socket).args(arguments).timed_output();
        String::from_utf8_lossy(&output.expect("tmux runs").stdout).into_owned()
    }

    /// Types `line` and presses Enter.
    pub(crate) fn enter(&self, line: &str) {
        self.run(&["send-keys", "-l", line, ";", "send-keys", "Enter"]);
    }

    /// Presses the space-separated `keys` (tmux key names), waits until the screen shows `expected`, and returns the
    /// screen.
    pub(crate) fn press(&self, keys: &str, expected: &str) -> String {
        self.run(&["send-keys"].into_iter().chain(keys.split(' ')).collect::<Vec<_>>());
        self.wait_for(expected)
    }

    /// Waits until the screen shows `text`, possibly wrapped over several rows, and returns the screen.
    pub(crate) fn wait_for(&self, text: &str) -> String {
        self.wait_until(text, || Some(self.screen()).filter(|screen| collapse_whitespace(screen).contains(text)))
    }

    /// Calls `probe` until it returns a value. Panics with `description` and the screen after [`TIMEOUT`].
    pub(crate) fn wait_until<T>(&self, description: &str, probe: impl Fn() -> Option<T>) -> T {
        let started = Instant::now();
        loop {
            if let Some(value) = probe() {
                return value;
            }
            assert!(started.elapsed() < TIMEOUT, "no {description:?} in\n{}", self.screen());
            std::thread::sleep(Duration::from_millis(40));
        }
    }

    /// Returns the visible text of the screen.
    pub(crate) fn screen(&self) -> String {
        self.run(&["capture-pane", "-p"])
    }

    /// Returns the terminal state that a program must restore: the `stty` settings, the alternate screen, cursor
    /// visibility and line wrapping.
    pub(crate) fn modes(&self) -> String {
        let tty = std::fs::File::open(self.run(&["display", "-p", "#{pane_tty}"]).trim()).expect("a terminal");
        let settings = Command::new("stty").arg("-g").stdin(tty).timed_output().expect("stty runs").stdout;
        assert!(!settings.is_empty());
        self.run(&["display", "-p", "#{alternate_on} #{cursor_flag} #{wrap_flag}"])
            + &String::from_utf8_lossy(&settings)
    }
}

impl Drop for Tmux {
    fn drop(&mut self) {
        self.run(&["kill-server"]);
    }
}

/// Replaces each run of whitespace, including line breaks, with one space.
pub(crate) fn collapse_whitespace(screen: &str) -> String {
    screen.split_whitespace().collect::<Vec<_>>().join(" ")
}

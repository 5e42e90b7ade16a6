//! Shows one line for each node while `collect` runs, records the commands, and keeps the clock for the time limits.

use std::fs::File;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use galera_rca_document::printable::printable;
use galera_rca_host::collect::CollectObserver;
use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressFinish, ProgressStyle};
use rustix::termios::{LocalModes, tcgetattr};

use crate::terminal;

/// The progress of the whole collection. It also observes the selection of containers or pods.
pub(super) struct CollectProgress {
    lines: MultiProgress,
    is_interrupted: Arc<AtomicBool>,
    /// The controlling terminal, on which a `ProxyCommand` or a plugin of `kubectl` can ask for a password.
    terminal: Option<File>,
    /// When the clock was last read, and what it showed.
    clock: Mutex<(Instant, Duration)>,
    /// The commands that have selected the nodes.
    commands: Mutex<String>,
    /// The number of nodes that have sent output.
    answered_count: AtomicUsize,
    /// The number of those that are done.
    done_count: AtomicUsize,
}

/// The progress of one node.
pub(super) struct NodeProgress<'a> {
    all: &'a CollectProgress,
    name: String,
    line: ProgressBar,
    /// What the node is waiting for.
    subject: Mutex<String>,
    commands: Mutex<String>,
    round_trips: AtomicUsize,
    received_bytes: AtomicUsize,
}

impl CollectProgress {
    /// Starts the clock. Until this value is dropped, the first Ctrl-C only ends the collection.
    pub(super) fn new() -> Result<Self> {
        // The lines of `--verbose` would be overwritten.
        let is_verbose = tracing::enabled!(tracing::Level::INFO);
        let target = if is_verbose { ProgressDrawTarget::hidden() } else { ProgressDrawTarget::stderr() };
        Ok(Self {
            lines: MultiProgress::with_draw_target(target),
            is_interrupted: terminal::catch_first_interrupt()?,
            // A terminal that never echoes, as in an editor, would stop the clock for good.
            terminal: File::open("/dev/tty").ok().filter(|terminal| !hides_input(terminal)),
            clock: Mutex::new((Instant::now(), Duration::ZERO)),
            commands: Mutex::default(),
            answered_count: AtomicUsize::new(0),
            done_count: AtomicUsize::new(0),
        })
    }

    /// Adds the line of a node.
    pub(super) fn add_node(&self, name: &str) -> NodeProgress<'_> {
        let style = ProgressStyle::with_template("{prefix}: {elapsed:>3} {bytes:>11}  {wide_msg}");
        let line = ProgressBar::hidden()
            .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
            .with_prefix(printable(name.as_bytes()))
            .with_finish(ProgressFinish::AndClear);
        NodeProgress {
            all: self,
            name: name.to_owned(),
            line: self.lines.add(line),
            subject: Mutex::default(),
            commands: Mutex::new(lock(&self.commands).clone()),
            round_trips: AtomicUsize::new(0),
            received_bytes: AtomicUsize::new(0),
        }
    }

    /// Runs `prompt` without the lines on the screen. Ctrl-C ends the program meanwhile, as at any other prompt.
    pub(super) fn while_prompting<T>(&self, prompt: impl FnOnce() -> T) -> T {
        let was_interrupted = self.is_interrupted.swap(true, Ordering::Relaxed);
        let result = self.lines.suspend(prompt);
        self.is_interrupted.store(was_interrupted, Ordering::Relaxed);
        result
    }

    fn is_at_password_prompt(&self) -> bool {
        self.terminal.as_ref().is_some_and(hides_input)
    }
}

/// Returns whether the terminal reads lines without echoing them.
fn hides_input(terminal: &File) -> bool {
    let Ok(settings) = tcgetattr(terminal) else { return false };
    settings.local_modes.contains(LocalModes::ICANON) && !settings.local_modes.contains(LocalModes::ECHO)
}

/// Lets the next Ctrl-C end the program.
impl Drop for CollectProgress {
    fn drop(&mut self) {
        self.is_interrupted.store(true, Ordering::Relaxed);
    }
}

impl CollectObserver for CollectProgress {
    fn on_local_command(&self, command: &str) {
        record(&self.commands, "", command);
    }

    fn elapsed(&self) -> Duration {
        let (last_read, elapsed) = &mut *lock(&self.clock);
        let passed = std::mem::replace(last_read, Instant::now()).elapsed();
        if !self.is_at_password_prompt() {
            *elapsed += passed;
        }
        *elapsed
    }

    fn is_interrupted(&self) -> bool {
        self.is_interrupted.load(Ordering::Relaxed)
    }
}

impl NodeProgress<'_> {
    /// Marks the end of the first pass over the node.
    pub(super) fn wait_for_others(&self) {
        self.all.done_count.fetch_add(usize::from(self.received_bytes.load(Ordering::Relaxed) > 0), Ordering::Relaxed);
        self.on_waiting("the other nodes");
    }

    /// Returns all commands so far, for the archive.
    pub(super) fn commands(&self) -> String {
        lock(&self.commands).clone()
    }

    /// Replaces the node's line with `messages` about what is missing.
    pub(super) fn finish<'m>(&self, messages: impl Iterator<Item = &'m String>) {
        self.line.finish_and_clear();
        self.all.lines.suspend(|| {
            for message in messages.map(String::as_str).chain(["done"]) {
                terminal::print_unprefixed(&format!("{}: {message}", self.name));
            }
        });
    }

    /// Updates the line, unless that would overwrite a prompt.
    fn draw(&self) {
        if !self.all.lines.is_hidden() && !self.all.is_at_password_prompt() {
            self.line.set_position(self.received_bytes.load(Ordering::Relaxed) as u64);
            self.line.set_message(format!("waiting for {}", lock(&self.subject)));
        }
    }
}

impl CollectObserver for NodeProgress<'_> {
    fn on_local_command(&self, command: &str) {
        record(&self.commands, "", command);
    }

    fn on_batch(&self, commands: &[String]) {
        let number = self.round_trips.fetch_add(1, Ordering::Relaxed) + 1;
        lock(&self.commands).push_str(&format!("# round trip {number}\n"));
        commands.iter().for_each(|command| record(&self.commands, &self.name, command));
    }

    fn on_waiting(&self, subject: &str) {
        *lock(&self.subject) = printable(subject.as_bytes());
        self.draw();
    }

    fn on_bytes_received(&self, bytes: u64) {
        if self.received_bytes.fetch_add(bytes as usize, Ordering::Relaxed) == 0 {
            self.all.answered_count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Every wait reads the clock many times a second, which keeps the time on the line current.
    fn elapsed(&self) -> Duration {
        self.draw();
        self.all.elapsed()
    }

    fn is_interrupted(&self) -> bool {
        self.all.is_interrupted()
    }

    fn are_others_done(&self) -> bool {
        let done_count = self.all.done_count.load(Ordering::Relaxed);
        done_count > 0 && done_count == self.all.answered_count.load(Ordering::Relaxed)
    }
}

/// Adds a command to a list, and prints it with `--verbose`. An empty `node` stands for the local host.
fn record(commands: &Mutex<String>, node: &str, command: &str) {
    let line = printable(format!("{node}$ {command}").as_bytes());
    tracing::info!("{node}$ {command}");
    lock(commands).extend([&line, "\n"]);
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

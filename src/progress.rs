//! Shows a progress bar on standard error once a command has worked for a second, if that is a terminal.

use std::io::{self, IsTerminal, Read};
use std::sync::{LazyLock, OnceLock};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

const DELAY: Duration = Duration::from_secs(1);

/// When the first step began. The delay applies to the whole command, which may consist of many short steps.
static STARTED: LazyLock<Instant> = LazyLock::new(Instant::now);

/// What the numbers of a step count.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unit {
    Bytes,
    Rows,
    Files,
}

/// The progress of one step. The bar is removed when this is dropped.
pub(crate) struct Progress {
    /// What is being done, such as `reading`.
    activity: String,
    is_enabled: bool,
    unit: Unit,
    bar: OnceLock<ProgressBar>,
}

impl Progress {
    /// Begins a step that counts bytes. Nothing is shown yet.
    pub(crate) fn new(activity: &str) -> Self {
        Self::counting(Unit::Bytes, activity)
    }

    /// Begins a step that counts in `unit`.
    pub(crate) fn counting(unit: Unit, activity: &str) -> Self {
        LazyLock::force(&STARTED);
        Self { activity: activity.to_owned(), is_enabled: io::stderr().is_terminal(), unit, bar: OnceLock::new() }
    }

    /// Begins a step that counts the bytes of one of `count` files. `index` starts at 0.
    pub(crate) fn of_file(activity: &str, index: usize, count: usize) -> Self {
        Self::new(&format!("{activity} (file {} of {count})", index + 1))
    }

    /// Suppresses the bar if `is_hidden` is set, for a step that writes to the terminal itself.
    pub(crate) fn hidden_if(mut self, is_hidden: bool) -> Self {
        self.is_enabled &= !is_hidden;
        self
    }

    /// Reports that `done` units are done. `total` returns the size of the step if it is known, and is called at most once.
    pub(crate) fn update(&self, done: u64, total: impl FnOnce() -> Option<u64>) {
        if self.is_enabled && STARTED.elapsed() > DELAY {
            self.bar.get_or_init(|| self.new_bar(total())).set_position(done);
        }
    }

    /// Returns a reader that reports the bytes read from `inner`.
    pub(crate) fn track<R: Read>(self, inner: R, total: Option<u64>) -> ProgressReader<R> {
        ProgressReader { inner, progress: self, bytes: 0, total }
    }

    fn new_bar(&self, total: Option<u64>) -> ProgressBar {
        let bar = ProgressBar::with_draw_target(total, ProgressDrawTarget::stderr()).with_prefix(self.activity.clone());
        let template = match (self.unit, total) {
            (Unit::Rows, _) => "{prefix} {bar:30} {human_pos} of about {human_len} rows",
            (Unit::Files, _) => "{prefix} {bar:30} {human_pos} of {human_len} files",
            (Unit::Bytes, Some(_)) => "{prefix} {bar:20} {bytes}/{total_bytes}",
            (Unit::Bytes, None) => "{prefix} {bytes}",
        };
        if let Ok(style) = ProgressStyle::with_template(template) {
            bar.set_style(style);
        }
        bar
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(bar) = self.bar.get() {
            bar.finish_and_clear();
        }
    }
}

/// A reader that shows its progress.
pub(crate) struct ProgressReader<R> {
    pub inner: R,
    progress: Progress,
    bytes: u64,
    total: Option<u64>,
}

impl<R: Read> Read for ProgressReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        self.bytes += read as u64;
        self.progress.update(self.bytes, || self.total);
        Ok(read)
    }
}

//! Records the bytes that the log reader of `follow` delivers from a real server's log, so that they can be compared
//! with the files on disk.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use flate2::read::MultiGzDecoder;
use galera_rca_input::tail::{StartPosition, Tail, TailOutput};

use crate::support::wait::{TIME_LIMIT, within};

/// A thread that tails a log and collects its bytes until it is stopped.
pub(crate) struct TailRecorder {
    log: PathBuf,
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Vec<u8>>,
}

impl TailRecorder {
    /// Starts tailing `log` from its beginning.
    pub(crate) fn start(log: PathBuf) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let (path, stopped) = (log.clone(), Arc::clone(&stop));
        let thread = thread::spawn(move || {
            let mut received = Vec::new();
            let mut sink = |delivery| match delivery {
                TailOutput::Lines(piece) => received.extend_from_slice(&piece.bytes),
                TailOutput::Notice(_) => {}
            };
            let mut tail = Tail::new(path, StartPosition::Beginning);
            while !stopped.load(Ordering::Relaxed) {
                tail.poll(Instant::now(), &mut sink);
                thread::sleep(Duration::from_millis(5));
            }
            tail.finish(Instant::now(), &mut sink);
            received
        });
        Self { log, stop, thread }
    }

    /// Stops the thread, asserts that it received exactly the lines of the current and rotated log files, and returns
    /// that text.
    pub(crate) fn assert_complete(self) -> String {
        self.stop.store(true, Ordering::Relaxed);
        let received = within(TIME_LIMIT, || self.thread.join()).expect("it stops").expect("it reads");
        let received = String::from_utf8_lossy(&received).into_owned();
        let written = read_all_log_files(&self.log);
        let matching_lines =
            received.lines().zip(written.lines()).take_while(|(received, written)| received == written).count();
        let next_lines = |text: &str| text.lines().skip(matching_lines).take(3).map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(next_lines(&received), next_lines(&written), "after {matching_lines} lines");
        received
    }
}

/// Returns the concatenated text of a log's rotated and current files, oldest first.
fn read_all_log_files(log: &Path) -> String {
    let mut text = Vec::new();
    for number in (1..10).rev() {
        if let Ok(file) = File::open(log.with_extension(format!("log.{number}.gz"))) {
            MultiGzDecoder::new(file).read_to_end(&mut text).expect("a complete gzip file");
        }
        text.extend(fs::read(log.with_extension(format!("log.{number}"))).unwrap_or_default());
    }
    text.extend(fs::read(log).expect("a log"));
    String::from_utf8_lossy(&text).into_owned()
}

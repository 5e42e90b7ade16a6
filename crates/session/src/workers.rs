//! Reads and scans blocks on several threads and collects the results in their original order.
//!
//! There is no dedicated reader or summarizer thread: a thread that needs a block reads the next one, which keeps all
//! processors busy with few blocks in flight. Only the calling thread collects, so the data of a log stays in one
//! processor's cache and is allocated by the thread that later analyzes it. If a thread panics, the others stop and the
//! panic propagates.

use std::collections::BTreeMap;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use galera_rca_scan::block::{ScanScratch, ScannedBlock};
use galera_rca_scan::scanner::Scanner;

use super::feed::{FileEnd, ReadStep, to_problem};
use super::log_stream::LogStream;
use super::steps::ReadSteps;

/// A read step whose block has been scanned.
#[allow(clippy::large_enum_variant, reason = "there is one for each block, and only a few at a time")]
enum ScannedStep {
    Scanned { log: usize, file: usize, scanned: ScannedBlock },
    End { log: usize, file: usize, end: FileEnd },
}

/// The destination of scanned steps.
pub(crate) struct StepSink<'a, 'r> {
    pub logs: &'a mut [LogStream<'r>],
}

impl StepSink<'_, '_> {
    /// Passes a step to its log. Returns the scan result, if any, so that its buffers can be reused.
    fn collect(&mut self, step: ScannedStep) -> Option<ScannedBlock> {
        match step {
            ScannedStep::Scanned { log, file, mut scanned } => {
                self.logs[log].collect_block(file, &mut scanned);
                Some(scanned)
            }
            ScannedStep::End { log, file, end } => {
                self.logs[log].end_file(file, end.bytes, &end.decoder);
                self.logs[log].problems.extend(end.problems.iter().filter_map(to_problem));
                None
            }
        }
    }
}

/// The state shared by the scanning threads.
pub(crate) struct ScanWorkers<'a> {
    scanner: &'a Scanner,
    /// Limits the scanned steps that may wait to be collected, which bounds memory.
    max_waiting: usize,
    /// The sequence number of the next step, and the source of steps.
    steps: Mutex<(u64, ReadSteps<'a>)>,
    queue: Mutex<ReorderQueue>,
    /// Notified when a step is queued or collected.
    changed: Condvar,
    /// Reusable buffers per thread. Each thread gets its own buffers back, because freeing memory that another thread
    /// allocated slows both down.
    spare: Vec<Mutex<Vec<ScannedBlock>>>,
}

/// Scanned steps that wait to be collected in sequence.
#[derive(Default)]
struct ReorderQueue {
    /// The steps by sequence number, each with the index of the thread that scanned it.
    waiting: BTreeMap<u64, (usize, ScannedStep)>,
    /// The sequence number of the next step to collect.
    next: u64,
    /// Whether a thread has panicked, in which case the others must not wait for its step.
    has_panicked: bool,
}

impl<'a> ScanWorkers<'a> {
    /// Processes all steps on the calling thread and `threads - 1` additional threads. `threads` must be at least 1.
    pub(crate) fn run(scanner: &'a Scanner, steps: ReadSteps<'a>, mut sink: StepSink<'_, '_>, threads: usize) {
        let workers = &Self {
            scanner,
            max_waiting: threads,
            steps: Mutex::new((0, steps)),
            queue: Mutex::default(),
            changed: Condvar::new(),
            spare: (0..threads).map(|_| Mutex::default()).collect(),
        };
        std::thread::scope(|scope| {
            for thread in 1..threads {
                scope.spawn(move || workers.work(thread, None));
            }
            workers.work(0, Some(&mut sink));
        });
    }

    /// Reads and scans steps until none are left. Only the calling thread has a `sink`.
    fn work(&self, thread: usize, mut sink: Option<&mut StepSink<'_, '_>>) {
        let _guard = PanicGuard(self);
        let mut scratch = ScanScratch::default();
        let step_count = loop {
            let mut buffer = lock(&self.spare[thread]).pop().unwrap_or_default();
            let (number, step) = {
                let mut steps = lock(&self.steps);
                steps.1.recycle(std::mem::take(&mut buffer.block.text));
                let Some(step) = steps.1.next() else { break steps.0 };
                steps.0 += 1;
                (steps.0 - 1, step)
            };
            let done = match step {
                ReadStep::Block { log, file, block } => {
                    let scanned = self.scanner.scan_into(block, &mut scratch, buffer);
                    ScannedStep::Scanned { log, file, scanned }
                }
                ReadStep::End { log, file, end } => ScannedStep::End { log, file, end },
            };
            lock(&self.queue).waiting.insert(number, (thread, done));
            self.notify();
            if !self.wait_until(sink.as_deref_mut(), &|queue| queue.waiting.len() <= self.max_waiting) {
                return;
            }
        };
        self.wait_until(sink, &|queue| queue.next == step_count);
    }

    /// Blocks until `is_reached` holds. The thread with the `sink` collects the steps that are due meanwhile. Returns
    /// `false` if a thread has panicked.
    fn wait_until(&self, mut sink: Option<&mut StepSink<'_, '_>>, is_reached: &dyn Fn(&ReorderQueue) -> bool) -> bool {
        let mut queue = lock(&self.queue);
        loop {
            let due = queue.next;
            if let Some(sink) = &mut sink
                && let Some((thread, done)) = queue.waiting.remove(&due)
            {
                queue.next += 1;
                drop(queue);
                self.notify();
                let spare = sink.collect(done);
                lock(&self.spare[thread]).extend(spare);
                queue = lock(&self.queue);
            } else if queue.has_panicked || is_reached(&queue) {
                return !queue.has_panicked;
            } else {
                queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
            }
        }
    }

    /// Wakes the waiting threads. This is skipped with a single thread, because it costs a system call even if nobody
    /// waits.
    fn notify(&self) {
        if self.spare.len() > 1 {
            self.changed.notify_all();
        }
    }
}

/// Locks a mutex and ignores poisoning. The panic that poisoned it is reported when the threads are joined.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Wakes the waiting threads if the thread that owns this guard panics.
struct PanicGuard<'w, 'a>(&'w ScanWorkers<'a>);

impl Drop for PanicGuard<'_, '_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            lock(&self.0.queue).has_panicked = true;
            self.0.changed.notify_all();
        }
    }
}

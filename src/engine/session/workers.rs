//! Several threads that each read, scan and, in order, collect.
//!
//! There is no thread that only reads or only collects: whoever needs a block reads the next one, and the threads
//! collect in turn. So all processors are used, the blocks in flight are few, and nearly all memory is freed by the
//! thread that took it.

use std::collections::BTreeMap;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use super::feed::{FileEnd, Step, told};
use super::intake::Intake;
use super::reading::Problem;
use super::steps::Steps;
use crate::digest::scan::block::{Scanned, Scratch};
use crate::digest::scan::scanner::Scanner;

/// A step after scanning.
#[allow(clippy::large_enum_variant, reason = "there is one for each block, and only a few at a time")]
enum Done {
    Scanned { log: usize, file: usize, scanned: Scanned },
    End { log: usize, file: usize, end: FileEnd },
}

/// Where the steps go.
pub struct Gather<'a, 'r> {
    pub logs: &'a mut [Intake<'r>],
    pub problems: &'a mut Vec<Problem>,
}

impl Gather<'_, '_> {
    /// Collects a step; gives back what can be used again.
    fn take(&mut self, done: Done) -> Option<Scanned> {
        match done {
            Done::Scanned { log, file, mut scanned } => {
                self.logs[log].take(file, &mut scanned);
                Some(scanned)
            }
            Done::End { log, file, end } => {
                self.logs[log].end_file(file, end.bytes, &end.unwrap);
                self.problems.extend(end.problems.iter().filter_map(told));
                None
            }
        }
    }
}

/// What the threads share.
pub struct Workers<'a, 'r> {
    scanner: &'a Scanner,
    /// Blocks that may wait for an earlier one.
    most_waiting: usize,
    feed: Mutex<(u64, Steps<'a>)>,
    order: Mutex<Order<'a, 'r>>,
    /// Told when blocks were collected.
    collected: Condvar,
    /// For each thread a result whose room it can use again. A thread gets back its own, since freeing what another
    /// one has allocated holds up both.
    spare: Vec<Mutex<Option<Scanned>>>,
}

/// Scanned steps on their way to be collected.
struct Order<'a, 'r> {
    /// With the thread that scanned it.
    waiting: BTreeMap<u64, (usize, Done)>,
    next: u64,
    /// Taken by the thread that is collecting.
    gather: Option<Gather<'a, 'r>>,
    /// A thread panicked: nobody may wait for its block.
    broken: bool,
}

impl<'a, 'r> Workers<'a, 'r> {
    /// Runs all steps of the feed, on this thread and `threads - 1` others.
    pub fn run(scanner: &'a Scanner, feed: Steps<'a>, gather: Gather<'a, 'r>, threads: usize) {
        let order = Order { waiting: BTreeMap::new(), next: 0, gather: Some(gather), broken: false };
        let workers = Self {
            scanner,
            most_waiting: threads,
            feed: Mutex::new((0, feed)),
            order: Mutex::new(order),
            collected: Condvar::new(),
            spare: (0..threads).map(|_| Mutex::default()).collect(),
        };
        std::thread::scope(|scope| {
            for thread in 1..threads {
                let workers = &workers;
                scope.spawn(move || workers.work(thread));
            }
            workers.work(0);
        });
    }

    fn work(&self, thread: usize) {
        let _watch = Watch(self);
        let mut scratch = Scratch::default();
        loop {
            let mut room = lock(&self.spare[thread]).take().unwrap_or_default();
            let (number, step) = {
                let mut feed = lock(&self.feed);
                feed.1.recycle(std::mem::take(&mut room.block.text));
                let Some(step) = feed.1.next() else { break };
                feed.0 += 1;
                (feed.0 - 1, step)
            };
            let done = match step {
                Step::Block { log, file, block } => {
                    Done::Scanned { log, file, scanned: self.scanner.scan_into(block, &mut scratch, room) }
                }
                Step::End { log, file, end } => Done::End { log, file, end },
            };
            if !self.hand_in(number, thread, done) {
                return;
            }
        }
        drop(self.collect(lock(&self.order)));
    }

    /// Leaves the step to be collected in order. False when there is no use in going on.
    ///
    /// The first thread collects whenever it comes by, the others only when too much waits: what is known of a log
    /// then stays in the cache of one processor.
    fn hand_in(&self, number: u64, thread: usize, done: Done) -> bool {
        let mut order = lock(&self.order);
        order.waiting.insert(number, (thread, done));
        if thread == 0 || order.waiting.len() > self.most_waiting {
            order = self.collect(order);
        }
        while order.waiting.len() > self.most_waiting && !order.broken {
            order = self.collected.wait(order).unwrap_or_else(PoisonError::into_inner);
        }
        !order.broken
    }

    /// Collects the steps that are due, unless another thread is at it.
    fn collect<'o>(&'o self, mut order: MutexGuard<'o, Order<'a, 'r>>) -> MutexGuard<'o, Order<'a, 'r>> {
        let Some(mut gather) = order.gather.take() else { return order };
        loop {
            let due = order.next;
            let Some((thread, done)) = order.waiting.remove(&due) else { break };
            order.next += 1;
            drop(order);
            if let Some(spare) = gather.take(done) {
                *lock(&self.spare[thread]) = Some(spare);
            }
            order = lock(&self.order);
        }
        order.gather = Some(gather);
        self.collected.notify_all();
        order
    }
}

/// A poisoned lock belongs to a thread that panicked; the panic is reported when the threads are joined.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Frees the waiting threads when this one panics.
struct Watch<'w, 'a, 'r>(&'w Workers<'a, 'r>);

impl Drop for Watch<'_, '_, '_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            lock(&self.0.order).broken = true;
            self.0.collected.notify_all();
        }
    }
}

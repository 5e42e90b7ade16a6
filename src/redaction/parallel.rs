//! Processes the blocks of a log on several threads, with the same result as on one.
//!
//! A block depends on the preceding ones only through a small state, such as an unfinished SQL statement. That state is
//! nearly always the default, so each worker assumes that it is. If the assumption turns out to be wrong, the calling
//! thread processes the block again.

use std::collections::VecDeque;
use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::Scope;

use galera_rca_bundle::redact::lines::{BLOCK_BYTES, LineBlock};

/// Passes each block to `process`, and the results to `consume` in the order of the blocks. `state` is the state before
/// the first block, and afterward the state after the last one.
///
/// # Errors
/// Returns the first error of `consume`.
pub(super) fn process_blocks<State: Default + PartialEq + Send, Output: Send>(
    mut blocks: impl Iterator<Item = LineBlock>,
    threads: usize,
    state: &mut State,
    process: impl Fn(&LineBlock, &mut State) -> Output + Sync,
    mut consume: impl FnMut(Output) -> io::Result<()>,
) -> io::Result<()> {
    // Starting threads takes longer than processing a short log.
    let sequential_blocks = if threads > 1 { 1 } else { usize::MAX };
    for block in blocks.by_ref().take(sequential_blocks) {
        consume(process(&block, state))?;
    }
    let mut blocks = blocks.peekable();
    if blocks.peek().is_none() {
        return Ok(());
    }
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| Worker::<State, Output>::spawn(scope, &process)).collect();
        let mut blocks = blocks.zip(workers.iter().cycle());
        let (mut busy_workers, mut pending_bytes) = (VecDeque::new(), 0);
        loop {
            // The limit is in bytes, because a block with one very long line exceeds the usual size.
            while pending_bytes < 3 * threads * BLOCK_BYTES
                && let Some((block, worker)) = blocks.next()
            {
                pending_bytes += block.byte_count();
                worker.blocks.send(block).map_err(|_| worker_failure())?;
                busy_workers.push_back(worker);
            }
            let Some(worker) = busy_workers.pop_front() else { return Ok(()) };
            let processed = worker.results.recv().map_err(|_| worker_failure())?;
            pending_bytes -= processed.block.byte_count();
            if *state == State::default() {
                *state = processed.final_state;
                consume(processed.output)?;
            } else {
                consume(process(&processed.block, state))?;
            }
        }
    })
}

/// The channels to a thread that processes blocks until they are dropped.
struct Worker<State, Output> {
    blocks: Sender<LineBlock>,
    results: Receiver<ProcessedBlock<State, Output>>,
}

/// The result of processing a block from the default state.
struct ProcessedBlock<State, Output> {
    block: LineBlock,
    final_state: State,
    output: Output,
}

impl<State: Default + Send, Output: Send> Worker<State, Output> {
    fn spawn<'scope>(
        scope: &'scope Scope<'scope, '_>,
        process: &'scope (impl Fn(&LineBlock, &mut State) -> Output + Sync),
    ) -> Self
    where
        State: 'scope,
        Output: 'scope,
    {
        let (blocks, block_receiver) = channel::<LineBlock>();
        let (result_sender, results) = channel();
        scope.spawn(move || {
            for block in block_receiver {
                let mut final_state = State::default();
                let output = process(&block, &mut final_state);
                if result_sender.send(ProcessedBlock { block, final_state, output }).is_err() {
                    break;
                }
            }
        });
        Self { blocks, results }
    }
}

/// A channel closes early only if its worker has panicked. The scope then propagates that panic.
fn worker_failure() -> io::Error {
    io::Error::other("a worker thread failed")
}

//! Tests following a pipe, and waking the follower when there is something to read.

use std::io::{self, Read};
use std::sync::mpsc::{Receiver, Sender, channel, sync_channel};
use std::time::{Duration, Instant};

use galera_rca_input::tail::{ChangeWatcher, POLL_INTERVAL, StreamTail, TailNotice, WakeReason, WatchProblem};

use super::fixture::{Received, TailFixture};

/// A reader that yields the blocks or errors sent by the test, and ends when the sender is dropped.
struct FakePipe(Receiver<io::Result<Vec<u8>>>);

impl Read for FakePipe {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Ok(block) = self.0.recv() else { return Ok(0) };
        let block = block?;
        buffer[..block.len()].copy_from_slice(&block);
        Ok(block.len())
    }
}

/// Returns a stream that reads from a [`FakePipe`], and the sender that feeds it.
fn pipe(wake: &ChangeWatcher) -> (Sender<io::Result<Vec<u8>>>, StreamTail) {
    let (sender, receiver) = channel();
    (sender, StreamTail::new(FakePipe(receiver), Some(wake.waker())).expect("a thread"))
}

fn poll(stream: &mut StreamTail, received: &mut Received) {
    stream.poll(Instant::now(), &mut |delivery| received.record(delivery));
}

/// Polls the stream until `condition` holds. Panics after 20 seconds.
fn poll_until(
    condition: impl Fn(&mut StreamTail, &mut Received) -> bool,
    stream: &mut StreamTail,
    received: &mut Received,
    wake: &ChangeWatcher,
) {
    let started = Instant::now();
    while !condition(stream, received) {
        assert!(started.elapsed() < Duration::from_secs(20), "timed out waiting for the stream");
        wake.wait(POLL_INTERVAL);
        poll(stream, received);
    }
}

#[test]
fn pipe_delivers_complete_lines_and_reports_its_end() {
    let wake = ChangeWatcher::new(Vec::new());
    let (sender, mut stream) = pipe(&wake);
    let mut received = Received::default();
    sender.send(Ok(b"one\ntw".to_vec())).expect("read");
    poll_until(|_, received| received.text == b"one\n", &mut stream, &mut received, &wake);
    assert_eq!(stream.partial_line().map(|waiting| waiting.bytes), Some(&b"tw"[..]));
    sender.send(Ok(b"o\nthree".to_vec())).expect("read");
    drop(sender);
    poll_until(|stream, _| stream.has_ended(), &mut stream, &mut received, &wake);
    poll(&mut stream, &mut received);
    assert_eq!((received.text.as_slice(), received.partial_lines), (&b"one\ntwo\nthree"[..], 1));
    assert_eq!((received.notes.len(), received.count_notes(|note| matches!(note, TailNotice::Ended))), (1, 1));
}

#[test]
fn read_error_on_a_pipe_is_reported() {
    let wake = ChangeWatcher::new(Vec::new());
    let (sender, mut stream) = pipe(&wake);
    let mut received = Received::default();
    sender.send(Ok(b"one\n".to_vec())).expect("read");
    sender.send(Err(io::Error::other("broken"))).expect("read");
    poll_until(|stream, _| stream.has_ended(), &mut stream, &mut received, &wake);
    assert_eq!(received.text, b"one\n");
    let [TailNotice::Unreadable { .. }, TailNotice::Ended] = received.notes[..] else { panic!("{:?}", received.notes) };
}

#[test]
fn slow_consumer_applies_backpressure_without_loss() {
    const BLOCKS: usize = 2000;
    let wake = ChangeWatcher::new(Vec::new());
    // Without a buffer, a block is sent only when the stream reads it.
    let (sender, receiver) = sync_channel(0);
    let mut stream = StreamTail::new(FakePipe(receiver), Some(wake.waker())).expect("a thread");
    let blocks = Vec::from_iter((0..BLOCKS).map(|number| format!("line {number} {}\n", "x".repeat(1000)).into_bytes()));
    let (expected, (progress, sent)) = (blocks.concat(), channel());
    std::thread::spawn(move || {
        for block in blocks {
            sender.send(Ok(block)).expect("read");
            progress.send(()).expect("counted");
        }
    });
    let read_ahead = std::iter::from_fn(|| sent.recv_timeout(Duration::from_millis(300)).ok()).count();
    assert!(read_ahead < BLOCKS / 2, "{read_ahead} blocks were read, although none was consumed");
    let mut received = Received::default();
    poll_until(|stream, _| stream.has_ended(), &mut stream, &mut received, &wake);
    assert!(received.text == expected);
}

#[test]
fn finish_delivers_the_partial_line_of_a_pipe() {
    let wake = ChangeWatcher::new(Vec::new());
    let (sender, mut stream) = pipe(&wake);
    let mut received = Received::default();
    sender.send(Ok(b"half".to_vec())).expect("read");
    poll_until(|stream, _| stream.partial_line().is_some(), &mut stream, &mut received, &wake);
    stream.finish(Instant::now(), &mut |delivery| received.record(delivery));
    assert_eq!((received.text.as_slice(), received.partial_lines), (&b"half"[..], 1));
}

#[test]
fn wait_returns_after_one_tick_without_events() {
    let wake = ChangeWatcher::new(Vec::new());
    let started = Instant::now();
    assert_eq!(wake.wait(Duration::from_secs(60)), WakeReason::Tick);
    assert!(started.elapsed() >= POLL_INTERVAL && started.elapsed() < Duration::from_secs(20));
    assert_eq!(wake.wait(Duration::ZERO), WakeReason::Tick);
}

#[test]
fn pending_wakeups_are_coalesced() {
    let wake = ChangeWatcher::new(Vec::new());
    for _ in 0..1000 {
        assert!(wake.waker().wake());
    }
    assert_eq!(wake.wait(POLL_INTERVAL), WakeReason::Event);
    assert_eq!(wake.wait(Duration::from_millis(1)), WakeReason::Tick);
    let waker = wake.waker();
    drop(wake);
    assert!(!waker.wake());
}

#[test]
fn missing_directory_is_reported_once_and_ticks_continue() {
    let fixture = TailFixture::in_subdirectory("not/there");
    let wake = ChangeWatcher::new(vec![fixture.path.clone()]);
    let started = Instant::now();
    let problem = loop {
        if let Some(problem) = wake.next_problem() {
            break problem;
        }
        assert!(started.elapsed() < Duration::from_secs(20));
        wake.wait(POLL_INTERVAL);
    };
    // If the user has exhausted the limit on file notifications, that problem is reported instead.
    assert!(matches!(problem, WatchProblem::NotWatched { .. } | WatchProblem::Unavailable { .. }));
    let woken: Vec<_> = (0..8).map(|_| wake.wait(POLL_INTERVAL)).collect();
    assert!(woken.contains(&WakeReason::Tick), "{woken:?}");
    assert!(wake.next_problem().is_none());
}

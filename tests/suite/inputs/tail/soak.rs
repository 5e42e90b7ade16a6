//! Soak test: one thread writes and rotates a log for a few seconds while another follows it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use galera_rca_input::tail::{ChangeWatcher, POLL_INTERVAL};

use super::fixture::{ServerLogWriter, TailFixture};

/// How long the writer runs.
const SOAK_DURATION: Duration = Duration::from_secs(3);
/// Limits the number of rotated files in one run.
const MAX_ROTATIONS: u32 = 150;

/// Renames the log to a rotated name. `completed` is the number of earlier rotations.
type RotateFn = fn(path: &Path, completed: u32);

fn rotate_by_date(path: &Path, completed: u32) {
    fs::rename(path, path.with_file_name(format!("error.log-{}", 1_700_000_000 + completed))).expect("renamed");
}

fn rotate_by_number(path: &Path, completed: u32) {
    let name = |number| path.with_file_name(format!("error.log.{number}"));
    for number in (1..=completed).rev() {
        fs::rename(name(number), name(number + 1)).expect("renamed");
    }
    fs::rename(path, name(1)).expect("renamed");
}

/// Writes groups of lines, each line in two parts, for [`SOAK_DURATION`]. Rotates about every 500 lines, sometimes
/// writing more lines to the old file before reopening.
fn write_and_rotate(path: &Path, rotate: RotateFn) {
    let mut writer = ServerLogWriter::new(path);
    let started = Instant::now();
    let (mut lines, mut rotations) = (0_u32, 0_u32);
    while started.elapsed() < SOAK_DURATION {
        for _ in 0..lines % 37 {
            let text = format!("2026-11-24 10:00:00 {lines} [Note] WSREP: soak line {lines}\n");
            let (first, second) = text.split_at(lines as usize % text.len());
            writer.write(first);
            writer.write(second);
            lines += 1;
        }
        lines += 1;
        writer.write(format!("the end of a group {lines}\n"));
        if lines / 500 > rotations && rotations < MAX_ROTATIONS {
            rotate(path, rotations);
            rotations += 1;
            for _ in 0..rotations % 3 {
                writer.write(format!("late line {lines} of rotation {rotations}\n"));
                thread::sleep(Duration::from_millis(u64::from(rotations % 5)));
            }
            writer.flush_logs();
        }
        thread::sleep(Duration::from_micros(300));
    }
}

/// Follows the log while it is written, and asserts that the delivered bytes equal the files' contents. `sort_key`
/// orders the files from oldest to newest.
fn soak(rotate: RotateFn, sort_key: fn(&Path) -> i64) {
    let mut fixture = TailFixture::new();
    let path = fixture.path.clone();
    let wake = ChangeWatcher::new(vec![path.clone()]);
    // Files that were rotated before the first poll are history, and are not delivered.
    fixture.poll();
    let done = AtomicBool::new(false);
    let writer_result = thread::scope(|scope| {
        let writer = scope.spawn(|| {
            write_and_rotate(&path, rotate);
            done.store(true, Ordering::Release);
        });
        while !done.load(Ordering::Acquire) && !writer.is_finished() {
            wake.wait(POLL_INTERVAL);
            fixture.now = Instant::now();
            fixture.poll();
        }
        fixture.poll();
        writer.join()
    });
    writer_result.expect("no error while writing");
    let mut files: Vec<PathBuf> =
        fs::read_dir(fixture.directory.path()).expect("a folder").flatten().map(|entry| entry.path()).collect();
    files.sort_by_key(|file| sort_key(file));
    let expected: Vec<u8> = files.iter().flat_map(|file| fs::read(file).expect("a file")).collect();
    assert!(files.len() > 3 && expected.len() > 10_000, "{} files, {} bytes", files.len(), expected.len());
    let matching =
        fixture.received.text.iter().zip(&expected).take_while(|(actual, expected)| actual == expected).count();
    assert!(fixture.received.text == expected, "{matching} of {} bytes, {:?}", expected.len(), fixture.received.notes);
    assert_eq!((fixture.received.gap_count(), fixture.received.partial_lines), (0, 0), "{:?}", fixture.received.notes);
}

/// Returns the numeric suffix of a rotated file, or `None` for the current log.
fn rotation_suffix(file: &Path) -> Option<i64> {
    file.file_name()?.to_str()?.strip_prefix("error.log")?.get(1..)?.parse().ok()
}

#[test]
fn no_loss_with_concurrent_rotations_by_date() {
    soak(rotate_by_date, |file| rotation_suffix(file).unwrap_or(i64::MAX));
}

#[test]
fn no_loss_with_concurrent_rotations_by_number() {
    soak(rotate_by_number, |file| -rotation_suffix(file).unwrap_or(0));
}

//! Tests resuming from a checkpoint after a restart, whatever happened to the log in the meantime.

use std::fs;

use galera_rca_input::tail::{GapReason, TailNotice};

use super::fixture::{ServerLogWriter, TailFixture};

/// Returns a fixture in which 100 lines have been written and delivered, and its writer.
fn started_fixture() -> (TailFixture, ServerLogWriter) {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 100);
    fixture.poll();
    (fixture, writer)
}

#[test]
fn resumes_in_the_same_file() {
    let (mut fixture, mut writer) = started_fixture();
    let text = fixture.next_lines(1);
    writer.write(&text[..10]);
    fixture.poll();
    let checkpoint = fixture.restart();
    assert_eq!(checkpoint.newest.first_line, 101);
    writer.write(&text[10..]);
    fixture.write(&mut writer, 5);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn resumes_across_rotations() {
    for rotations in 1..5 {
        for compressed in [0, 1, rotations] {
            let (mut fixture, mut writer) = started_fixture();
            fixture.restart();
            for _ in 0..rotations {
                fixture.write(&mut writer, 20);
                fixture.rotate_by_rename();
                writer.flush_logs();
            }
            for number in (rotations + 1 - compressed.min(rotations)..=rotations).rev() {
                fixture.compress(number, ["gz", "zst", "xz"][number as usize % 3]);
            }
            fixture.write(&mut writer, 20);
            fixture.poll();
            fixture.assert_lossless();
            fixture.write(&mut writer, 20);
            fixture.poll();
            fixture.assert_lossless();
        }
    }
}

#[test]
fn resumes_while_the_writer_holds_the_renamed_file() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    fixture.open_writer();
    fixture.restart();
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.write(&mut writer, 10);
    fixture.poll();
    // Both files are now open, and the checkpoint records both.
    let checkpoint = fixture.restart();
    assert_eq!(checkpoint.older.len(), 1);
    fixture.write(&mut writer, 10);
    writer.flush_logs();
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn resumes_while_the_path_is_missing() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.restart();
    fixture.rotate_by_rename();
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lossless();
    writer.flush_logs();
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn resumes_across_copytruncate() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.restart();
    fixture.write(&mut writer, 10);
    fixture.rotate_by_copy();
    fixture.truncate();
    fixture.write(&mut writer, 300);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn deleted_checkpoint_file_is_reported_as_a_gap() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.restart();
    // Neither the unrelated rotated file nor the new log matches the checkpoint.
    fs::write(fixture.sibling("error.log.1"), "another log\n".repeat(2000)).expect("a file");
    fs::remove_file(&fixture.path).expect("removed");
    writer.flush_logs();
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lines();
    let is_checkpoint_lost =
        |note: &TailNotice| matches!(note, TailNotice::Gap { bytes: None, reason: GapReason::CheckpointLost });
    assert_eq!((fixture.received.count_notes(is_checkpoint_lost), fixture.received.gap_count()), (1, 1));
}

#[test]
fn same_inode_with_other_content_is_reported_as_a_gap() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.restart();
    // The same inode with different content, as if it had been reused for a new file.
    fixture.truncate();
    fixture.write(&mut writer, 500);
    fixture.poll();
    fixture.assert_lines();
    assert_eq!(fixture.received.gap_count(), 1);
}

#[test]
fn resumes_repeatedly_between_rotations() {
    let (mut fixture, mut writer) = started_fixture();
    for round in 0..30 {
        match round % 5 {
            0 | 3 => fixture.write(&mut writer, 3),
            1 => fixture.rotate_by_rename(),
            2 => writer.flush_logs(),
            _ => {
                fixture.write(&mut writer, 2);
                fixture.rotate_by_copy();
                fixture.truncate();
            }
        }
        if round % 2 == 0 {
            fixture.restart();
        }
        fixture.poll();
    }
    fixture.poll();
    fixture.assert_lossless();
}

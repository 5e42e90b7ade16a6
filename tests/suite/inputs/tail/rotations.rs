//! Tests following a log through each thing that logrotate, operators and file systems can do to it.

use std::fs;
use std::path::Path;

use galera_rca_input::tail::{GapReason, StartPosition, Tail, TailNotice};

use super::fixture::TailFixture;
use crate::support::wait::{TIME_LIMIT, TimedCommand as _, within};

/// Returns a fixture in which 100 lines have been written and delivered, and its writer.
fn started_fixture() -> (TailFixture, super::fixture::ServerLogWriter) {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 100);
    fixture.poll();
    (fixture, writer)
}

#[test]
fn follows_rename_with_a_late_new_file() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    fixture.poll();
    writer.flush_logs();
    fixture.write(&mut writer, 100);
    fixture.poll();
    fixture.assert_lossless();
    assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Vanished { .. })), 1);
    let is_moved = |note: &TailNotice| matches!(note, TailNotice::Replaced { moved_to: Some(to), .. } if to.ends_with("error.log.1"));
    assert_eq!(fixture.received.count_notes(is_moved), 1);
}

#[test]
fn renamed_file_is_read_until_the_writer_flushes() {
    for created_at_once in [false, true] {
        let (mut fixture, mut writer) = started_fixture();
        fixture.rotate_by_rename();
        if created_at_once {
            fixture.open_writer();
        }
        for _ in 0..3 {
            fixture.write(&mut writer, 10);
            fixture.poll();
            // The old file stays open as long as nothing is written to the new one.
            fixture.advance_clock(300);
        }
        fixture.write(&mut writer, 10);
        writer.flush_logs();
        fixture.write(&mut writer, 100);
        fixture.poll();
        fixture.assert_lossless();
    }
}

#[test]
fn follows_rename_with_an_immediate_new_file() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.write(&mut writer, 10);
    fixture.rotate_by_rename();
    writer.flush_logs();
    fixture.write(&mut writer, 100);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn follows_ten_rotations_with_polls_between() {
    let (mut fixture, mut writer) = started_fixture();
    for _ in 0..10 {
        fixture.write(&mut writer, 50);
        fixture.rotate_by_rename();
        fixture.write(&mut writer, 5);
        writer.flush_logs();
        fixture.write(&mut writer, 50);
        fixture.poll();
        fixture.advance_clock(1);
    }
    fixture.assert_lossless();
    assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Replaced { .. })), 10);
}

#[test]
fn follows_ten_rotations_between_two_polls() {
    let (mut fixture, mut writer) = started_fixture();
    for _ in 0..10 {
        fixture.write(&mut writer, 50);
        fixture.rotate_by_rename();
        fixture.write(&mut writer, 5);
        writer.flush_logs();
        fixture.write(&mut writer, 50);
    }
    fixture.poll();
    fixture.assert_lossless();
    assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Replaced { .. })), 1);
}

#[test]
fn compressed_rotations_between_two_polls_are_read() {
    for extension in ["gz", "zst", "xz"] {
        let (mut fixture, mut writer) = started_fixture();
        for round in 0..6 {
            fixture.write(&mut writer, 50);
            fixture.rotate_by_rename();
            writer.flush_logs();
            // The two oldest files stay uncompressed, so plain and compressed files are mixed.
            if round > 1 {
                fixture.compress(1, extension);
            }
        }
        fixture.write(&mut writer, 50);
        fixture.poll();
        fixture.assert_lossless();
    }
}

#[test]
fn old_files_are_not_read_again_when_they_are_compressed() {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    // This file is rotated before following starts, so it must not be delivered.
    writer.write("an old line, rotated long ago, before anybody followed\n".repeat(20));
    fixture.rotate_by_rename();
    writer.flush_logs();
    fixture.write(&mut writer, 10);
    fixture.poll();
    for _ in 0..4 {
        // Compress one rotation later, as logrotate's `delaycompress` does.
        fixture.compress(1, "gz");
        fixture.rotate_by_rename();
        writer.flush_logs();
        fixture.write(&mut writer, 10);
        fixture.poll();
        // Long enough for the old file to be closed.
        fixture.advance_clock(61);
        fixture.poll();
    }
    fixture.assert_lossless();
}

#[test]
fn missing_rotated_file_is_reported_as_a_gap() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    writer.flush_logs();
    writer.write("lost with its file\n");
    fixture.rotate_by_rename();
    writer.flush_logs();
    fs::remove_file(fixture.sibling("error.log.1")).expect("removed");
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lines();
    let is_missing = |note: &TailNotice| {
        matches!(note, TailNotice::Gap { bytes: None, reason: GapReason::RotationMissing { number: 1 } })
    };
    assert_eq!(
        (fixture.received.count_notes(is_missing), fixture.received.gap_count()),
        (1, 1),
        "{:?}",
        fixture.received.notes
    );
}

#[test]
fn truncated_gzip_yields_its_readable_part_and_a_gap() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    writer.flush_logs();
    writer.write("x\n".repeat(100_000));
    fixture.rotate_by_rename();
    writer.flush_logs();
    fixture.compress(1, "gz");
    let path = fixture.sibling("error.log.1.gz");
    let compressed = fs::read(&path).expect("a file");
    fs::write(&path, &compressed[..compressed.len() / 2]).expect("cut");
    fixture.write(&mut writer, 10);
    fixture.poll();
    let lines = fixture.received.lines();
    assert_eq!(lines.last(), fixture.expected.last());
    assert!(lines.len() < 100_110 && lines.len() > 110, "{}", lines.len());
    assert_eq!(fixture.received.gap_count(), 1, "{:?}", fixture.received.notes);
}

#[test]
fn unsupported_compression_is_reported_as_a_gap() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    writer.flush_logs();
    writer.write("lost\n");
    fixture.rotate_by_rename();
    writer.flush_logs();
    fs::remove_file(fixture.sibling("error.log.1")).expect("removed");
    fs::write(fixture.sibling("error.log.1.bz2"), b"BZh91AY&SY....").expect("a file");
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lines();
    assert_eq!(fixture.received.gap_count(), 1, "{:?}", fixture.received.notes);
}

#[test]
fn similarly_named_files_are_not_read() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    writer.flush_logs();
    for name in ["error.log.audit", "error.log.swp", "error.log2", "error.log.1.md5"] {
        fs::write(fixture.sibling(name), "something else\n").expect("a file");
    }
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn follows_two_immediate_rotations_with_a_late_flush() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    fixture.open_writer();
    fixture.rotate_by_rename();
    fixture.open_writer();
    fixture.write(&mut writer, 50);
    fixture.poll();
    fixture.write(&mut writer, 5);
    writer.flush_logs();
    fixture.write(&mut writer, 50);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn intermediate_rotated_file_is_followed_while_written() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    writer.flush_logs();
    fixture.rotate_by_rename();
    fixture.open_writer();
    fixture.poll();
    fixture.write(&mut writer, 20);
    fixture.poll();
    writer.flush_logs();
    fixture.write(&mut writer, 20);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn empty_file_with_a_reused_inode_is_kept_open() {
    let (mut fixture, mut writer) = started_fixture();
    for _ in 0..4 {
        fs::remove_file(&fixture.path).expect("removed");
        writer.flush_logs();
        fixture.poll();
    }
    fixture.write(&mut writer, 1);
    fixture.poll();
    fixture.advance_clock(61);
    // This poll closes the deleted files, so the file system can reuse their inodes.
    fixture.poll();
    for _ in 0..4 {
        fixture.rotate_by_rename();
        writer.flush_logs();
    }
    fixture.rotate_by_rename();
    fixture.open_writer();
    fixture.poll();
    fixture.write(&mut writer, 1);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn empty_rotated_file_is_ignored() {
    let mut fixture = TailFixture::new();
    fs::write(fixture.sibling("error.log.1"), "").expect("a file");
    let mut writer = fixture.open_writer();
    for _ in 0..3 {
        fixture.write(&mut writer, 5);
        fixture.poll();
        fs::remove_file(&fixture.path).expect("removed");
        fixture.poll();
        fixture.advance_clock(1);
        fixture.poll();
        writer.flush_logs();
    }
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn intermediate_rotated_file_is_found_while_the_path_is_missing() {
    let (mut fixture, mut writer) = started_fixture();
    for _ in 0..3 {
        fixture.rotate_by_rename();
        writer.flush_logs();
        fixture.write(&mut writer, 5);
        fixture.rotate_by_rename();
        // The server does not reopen its log for a long time.
        for _ in 0..3 {
            fixture.write(&mut writer, 5);
            fixture.poll();
            fixture.assert_lossless();
            fixture.advance_clock(1000);
        }
        writer.flush_logs();
        fixture.write(&mut writer, 5);
        // Let the directory's modification time advance. File system timestamps only change every few milliseconds.
        std::thread::sleep(std::time::Duration::from_millis(15));
    }
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn follows_a_new_file_renamed_over_the_path() {
    let (mut fixture, mut writer) = started_fixture();
    for _ in 0..3 {
        fixture.write(&mut writer, 10);
        let replacement = fixture.sibling("new-file");
        let text = fixture.next_lines(40);
        fs::write(&replacement, text).expect("a file");
        fs::rename(&replacement, &fixture.path).expect("renamed");
        fixture.poll();
        writer.flush_logs();
        fixture.write(&mut writer, 10);
        fixture.poll();
    }
    fixture.assert_lossless();
}

#[test]
fn follows_copytruncate() {
    for lines_before in [0, 10] {
        let (mut fixture, mut writer) = started_fixture();
        for _ in 0..4 {
            // The follower does not see these lines before the copy is made.
            fixture.write(&mut writer, lines_before);
            fixture.rotate_by_copy();
            fixture.truncate();
            fixture.poll();
            fixture.write(&mut writer, 10);
            fixture.poll();
        }
        fixture.assert_lossless();
        assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Truncated { copy: Some(_), .. })), 4);
    }
}

#[test]
fn follows_copytruncate_with_an_immediate_write() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_copy();
    fixture.truncate();
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn detects_copytruncate_after_the_file_outgrows_its_old_size() {
    for poll_before_copy in [false, true] {
        let (mut fixture, mut writer) = started_fixture();
        fixture.write(&mut writer, 10);
        if poll_before_copy {
            fixture.poll();
        }
        fixture.rotate_by_copy();
        fixture.truncate();
        fixture.write(&mut writer, 300);
        fixture.poll();
        fixture.assert_lossless();
        assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Truncated { .. })), 1);
    }
}

#[test]
fn follows_several_compressed_copytruncates_between_two_polls() {
    let (mut fixture, mut writer) = started_fixture();
    for _ in 0..4 {
        fixture.write(&mut writer, 30);
        fixture.rotate_by_copy();
        fixture.compress(1, "gz");
        fixture.truncate();
    }
    fixture.write(&mut writer, 30);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn truncation_without_a_copy_is_reported() {
    let (mut fixture, mut writer) = started_fixture();
    let bytes_read = fixture.received.text.len() as u64;
    writer.write("never seen\n");
    fixture.truncate();
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lines();
    let is_truncation =
        |note: &TailNotice| matches!(note, TailNotice::Truncated { read, copy: None, .. } if *read == bytes_read);
    assert_eq!(fixture.received.count_notes(is_truncation), 1);
}

#[test]
fn truncation_flushes_a_partial_line() {
    let (mut fixture, mut writer) = started_fixture();
    writer.write("half a li");
    fixture.poll();
    fixture.truncate();
    fixture.poll();
    assert!(fixture.received.text.ends_with(b"half a li"));
    assert_eq!(fixture.received.partial_lines, 1);
    fixture.received.text.push(b'\n');
    fixture.expected.push("half a li".to_owned());
    fixture.write(&mut writer, 3);
    fixture.poll();
    fixture.assert_lines();
}

#[test]
fn follows_delete_with_a_late_new_file() {
    let (mut fixture, mut writer) = started_fixture();
    fs::remove_file(&fixture.path).expect("removed");
    fixture.write(&mut writer, 10);
    fixture.poll();
    writer.flush_logs();
    fixture.write(&mut writer, 100);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn follows_delete_with_an_immediate_new_file() {
    let (mut fixture, mut writer) = started_fixture();
    for _ in 0..20 {
        // The file system would reuse the inode if the follower did not keep the old file open.
        fixture.write(&mut writer, 3);
        fs::remove_file(&fixture.path).expect("removed");
        writer.flush_logs();
        fixture.write(&mut writer, 3);
        fixture.poll();
    }
    fixture.assert_lossless();
}

#[test]
fn deleted_file_is_read_while_the_writer_holds_it() {
    let (mut fixture, mut writer) = started_fixture();
    fs::remove_file(&fixture.path).expect("removed");
    for _ in 0..5 {
        fixture.write(&mut writer, 20);
        fixture.poll();
        fixture.advance_clock(1000);
    }
    fixture.assert_lossless();
}

#[test]
fn file_created_later_is_read_from_its_beginning() {
    for start in [StartPosition::Beginning, StartPosition::End] {
        let mut fixture = TailFixture::new();
        fixture.tail = Tail::new(fixture.path.clone(), start);
        fixture.poll();
        fixture.poll();
        assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Missing)), 1);
        let mut writer = fixture.open_writer();
        fixture.write(&mut writer, 200);
        fixture.poll();
        fixture.assert_lossless();
        assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Appeared { .. })), 1);
    }
}

#[test]
fn file_moved_into_place_is_read_from_its_beginning() {
    let mut fixture = TailFixture::new();
    fixture.tail = Tail::new(fixture.path.clone(), StartPosition::End);
    fixture.poll();
    let text = fixture.next_lines(100);
    fs::write(fixture.sibling("elsewhere"), text).expect("a file");
    fs::rename(fixture.sibling("elsewhere"), &fixture.path).expect("renamed");
    fixture.poll();
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 100);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn follows_a_log_whose_directory_is_created_later() {
    let mut fixture = TailFixture::in_subdirectory("var/log");
    fixture.poll();
    fs::create_dir_all(fixture.path.parent().expect("a folder")).expect("a folder");
    fixture.poll();
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 100);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn follows_a_log_whose_directory_is_moved_and_recreated() {
    let mut fixture = TailFixture::in_subdirectory("log");
    let directory = fixture.path.parent().map(Path::to_path_buf).expect("a folder");
    fs::create_dir(&directory).expect("a folder");
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 50);
    fixture.poll();
    fs::rename(&directory, fixture.directory.path().join("log.old")).expect("moved");
    fixture.write(&mut writer, 50);
    fixture.poll();
    fs::create_dir(&directory).expect("a folder");
    fixture.write(&mut writer, 50);
    writer.flush_logs();
    fixture.write(&mut writer, 50);
    fixture.poll();
    fixture.assert_lossless();
}

#[cfg(unix)]
#[test]
fn follows_a_symlink_that_alternates_between_targets() {
    let mut fixture = TailFixture::new();
    let targets = [fixture.sibling("a.txt"), fixture.sibling("b.txt")];
    for round in 0..6 {
        let target = &targets[round % 2];
        let mut writer = super::fixture::ServerLogWriter::new(target);
        let link = fixture.sibling("new-link");
        std::os::unix::fs::symlink(target, &link).expect("a link");
        fs::rename(&link, &fixture.path).expect("renamed");
        for _ in 0..2 {
            fixture.write(&mut writer, 20);
            fixture.poll();
            // The old target is closed in the meantime, and reading resumes when the link points to it again.
            fixture.advance_clock(61);
            fixture.poll();
        }
    }
    fixture.assert_lossless();
}

#[cfg(unix)]
#[test]
fn follows_rotation_of_a_symlink_target() {
    let mut fixture = TailFixture::in_subdirectory("link");
    let target_dir = fixture.directory.path().join("data");
    fs::create_dir(&target_dir).expect("a folder");
    fs::create_dir(fixture.path.parent().expect("a folder")).expect("a folder");
    let target = target_dir.join("mysqld.err");
    let mut writer = super::fixture::ServerLogWriter::new(&target);
    std::os::unix::fs::symlink(&target, &fixture.path).expect("a link");
    fixture.write(&mut writer, 20);
    fixture.poll();
    for number in [3, 2, 1] {
        fixture.write(&mut writer, 20);
        fs::rename(&target, target_dir.join(format!("mysqld.err.{number}"))).expect("renamed");
        writer.flush_logs();
    }
    fixture.write(&mut writer, 20);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn late_lines_in_a_closed_rotated_file_are_not_lost() {
    let (mut fixture, mut writer) = started_fixture();
    fixture.rotate_by_rename();
    let mut new_writer = fixture.open_writer();
    fixture.write(&mut new_writer, 10);
    fixture.poll();
    fixture.advance_clock(61);
    fixture.poll();
    // The old file is already closed, so these lines are only found at the next rotation.
    fixture.write(&mut writer, 10);
    fixture.poll();
    assert_eq!(fixture.received.lines().len(), 110);
    fixture.rotate_by_rename();
    new_writer.flush_logs();
    fixture.write(&mut new_writer, 10);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn directory_at_the_path_is_reported_once_and_retried() {
    let mut fixture = TailFixture::new();
    fs::create_dir(&fixture.path).expect("a folder");
    fixture.poll();
    fixture.poll();
    assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Unreadable { .. })), 1);
    fs::remove_dir(&fixture.path).expect("removed");
    fixture.poll();
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lossless();
}

#[cfg(unix)]
#[test]
fn fifo_at_the_path_does_not_block() {
    let mut fixture = TailFixture::new();
    let mkfifo_status = std::process::Command::new("mkfifo").arg(&fixture.path).timed_status();
    assert!(mkfifo_status.expect("mkfifo runs").success());
    let poll = move || {
        fixture.poll();
        fixture
    };
    let fixture = within(TIME_LIMIT, poll).expect("the pipe is not opened");
    assert_eq!(fixture.received.count_notes(|note| matches!(note, TailNotice::Unreadable { .. })), 1);
}

#[test]
fn follows_rotations_with_date_suffixes() {
    let (mut fixture, mut writer) = started_fixture();
    for day in 20..25 {
        fixture.write(&mut writer, 10);
        let name = format!("error.log-202411{day}");
        fs::rename(&fixture.path, fixture.sibling(&name)).expect("renamed");
        writer.flush_logs();
    }
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lossless();
}

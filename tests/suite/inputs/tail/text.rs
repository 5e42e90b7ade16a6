//! Tests that [`Tail`] delivers bytes unchanged and in complete lines, truncates overlong lines, and honors its start
//! position.

use std::time::Duration;

use galera_rca_input::tail::{StartPosition, Tail, TailNotice};

use super::fixture::TailFixture;

#[test]
fn partial_lines_are_held_until_complete() {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    for parts in [2, 3] {
        for _ in 0..20 {
            let text = fixture.next_lines(1);
            for part in text.as_bytes().chunks(text.len().div_ceil(parts)) {
                writer.write(part);
                fixture.poll();
            }
        }
    }
    fixture.assert_lossless();
}

#[test]
fn pending_partial_line_is_exposed_with_its_start_time() {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 2);
    let started = fixture.now;
    writer.write("261124  7:55:29 ");
    fixture.poll();
    fixture.advance_clock(2);
    writer.write("[ERROR] ");
    fixture.poll();
    let waiting = fixture.tail.partial_line().expect("half a line");
    assert_eq!((waiting.bytes, waiting.line), (&b"261124  7:55:29 [ERROR] "[..], 3));
    assert_eq!((fixture.now - waiting.since, waiting.since), (Duration::from_secs(2), started));
    writer.write("mariadbd got signal 11 ;\n");
    fixture.poll();
    assert!(fixture.tail.partial_line().is_none());
    assert_eq!(fixture.received.lines().pop().expect("a line"), "261124  7:55:29 [ERROR] mariadbd got signal 11 ;");
}

#[test]
fn finish_delivers_the_last_line_without_newline() {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    writer.write("one\ntwo");
    fixture.poll();
    assert_eq!(fixture.received.text, b"one\n");
    fixture.finish();
    assert_eq!((fixture.received.text.as_slice(), fixture.received.partial_lines), (&b"one\ntwo"[..], 1));
}

#[test]
fn arbitrary_bytes_are_delivered_unchanged() {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    let text: &[u8] = b"\xff\xfe invalid\nCR LF\r\nalone\rNUL \0 in it\n\n\n\0\n\xe4\n\x1b[31m\n";
    for byte in text {
        writer.write([*byte]);
        fixture.poll();
    }
    assert_eq!((fixture.received.text.as_slice(), fixture.received.partial_lines), (text, 0));
}

#[test]
fn ten_megabyte_line_is_truncated_to_its_first_mebibyte() {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 1);
    for _ in 0..10 {
        writer.write(vec![b'x'; 1_000_000]);
        fixture.poll();
        let waiting = fixture.tail.partial_line().expect("half a line");
        assert!(waiting.bytes.len() <= 1024 * 1024);
    }
    let before = fixture.tail.checkpoint().expect("a file").newest;
    assert_eq!((before.first_line, before.offset), (2, fixture.received.text.len() as u64));
    writer.write("\n");
    fixture.write(&mut writer, 2);
    fixture.poll();
    let lines = fixture.received.lines();
    assert_eq!((lines.len(), lines[1].len()), (4, 1024 * 1024));
    assert_eq!(lines[2..], fixture.expected[1..]);
    let dropped = 10_000_000 - 1024 * 1024;
    assert_eq!(
        fixture
            .received
            .count_notes(|note| matches!(note, TailNotice::LongLine { dropped: reported, .. } if *reported == dropped)),
        1
    );
    let after = fixture.tail.checkpoint().expect("a file").newest;
    let size = std::fs::metadata(&fixture.path).expect("a file").len();
    assert_eq!((after.first_line, after.offset), (5, size));
}

#[test]
fn large_write_with_a_rotation_between_two_polls_is_delivered() {
    let megabytes = if cfg!(debug_assertions) { 10 } else { 100 };
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    let approximate_line_bytes = 50;
    let count = megabytes * 1_000_000 / approximate_line_bytes;
    fixture.write(&mut writer, 1);
    fixture.poll();
    fixture.write(&mut writer, count / 2);
    fixture.rotate_by_rename();
    fixture.write(&mut writer, 1000);
    writer.flush_logs();
    fixture.write(&mut writer, count / 2);
    fixture.poll();
    fixture.assert_lossless();
}

#[test]
fn starting_at_the_end_skips_existing_lines() {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    writer.write("old line\n".repeat(100_000));
    writer.write("half of");
    fixture.tail = Tail::new(fixture.path.clone(), StartPosition::End);
    fixture.poll();
    assert_eq!(fixture.received.text, b"");
    assert_eq!(
        fixture.tail.partial_line().map(|waiting| (waiting.bytes, waiting.line)),
        Some((&b"half of"[..], 100_001))
    );
    writer.write(" a line\n");
    fixture.expected.push("half of a line".to_owned());
    fixture.write(&mut writer, 10);
    fixture.poll();
    fixture.assert_lossless();
}

#[cfg(unix)]
#[test]
fn start_position_applies_once_the_file_becomes_readable() {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    writer.write("old line\n");
    // A symbolic link to itself cannot be opened by anyone, whereas file permissions do not restrict root.
    let moved = fixture.sibling("moved");
    std::fs::rename(&fixture.path, &moved).expect("renamed");
    std::os::unix::fs::symlink(&fixture.path, &fixture.path).expect("a link");
    let mut tail = Tail::new(fixture.path.clone(), StartPosition::End);
    let mut deliveries = Vec::new();
    tail.poll(fixture.now, &mut |delivery| deliveries.push(delivery));
    tail.poll(fixture.now, &mut |delivery| deliveries.push(delivery));
    // The failure to open the file is reported once, not on every poll.
    assert_eq!(deliveries.len(), 1, "{deliveries:?}");
    std::fs::rename(&moved, &fixture.path).expect("renamed");
    fixture.tail = tail;
    fixture.poll();
    fixture.write(&mut writer, 1);
    fixture.poll();
    fixture.assert_lossless();
}

//! Property test: no line is lost in any random sequence of the file operations that a follower can handle without
//! loss.

use std::fs;

use proptest::prelude::*;

use super::fixture::TailFixture;

/// One action of the server, of logrotate or of the follower.
#[derive(Debug, Clone, Copy)]
enum TailStep {
    /// Writes this many lines.
    WriteLines(usize),
    /// Writes one line in this many parts, polling after each part if the flag is set.
    WriteLineInParts(usize, bool),
    /// Renames the log, and the server reopens the path immediately.
    Rotate,
    /// Renames the log while the server keeps writing to the old file.
    Rename,
    /// Like `Rename`, but logrotate also creates the new file.
    RenameCreate,
    /// The server reopens the path.
    Flush,
    /// Copies and truncates the log, with no write in between.
    CopyTruncate,
    DeleteRecreate,
    /// Compresses the rotated file with this number.
    Compress(u32),
    Poll,
    /// Advances the clock by this many seconds, which may cause old files to be closed.
    AdvanceClock(u64),
    /// Restarts the follower from its checkpoint.
    Restart,
}

fn step() -> impl Strategy<Value = TailStep> {
    prop_oneof![
        4 => (1..4_usize).prop_map(TailStep::WriteLines),
        2 => (2..4_usize, any::<bool>()).prop_map(|(parts, poll)| TailStep::WriteLineInParts(parts, poll)),
        2 => Just(TailStep::Rotate),
        1 => Just(TailStep::Rename),
        1 => Just(TailStep::RenameCreate),
        3 => Just(TailStep::Flush),
        1 => Just(TailStep::CopyTruncate),
        1 => Just(TailStep::DeleteRecreate),
        1 => (1..4_u32).prop_map(TailStep::Compress),
        4 => Just(TailStep::Poll),
        1 => (1..100_u64).prop_map(TailStep::AdvanceClock),
        1 => Just(TailStep::Restart),
    ]
}

/// Performs the steps and asserts that every line is delivered. Skips steps, or adds polls, where no follower could
/// avoid a loss.
fn run(steps: &[TailStep]) {
    let mut fixture = TailFixture::new();
    let mut writer = fixture.open_writer();
    fixture.write(&mut writer, 2);
    fixture.poll();
    // Whether the server's open file is the one at the followed path.
    let mut at_path = true;
    for step in steps {
        match *step {
            TailStep::WriteLines(count) => fixture.write(&mut writer, count),
            TailStep::WriteLineInParts(parts, poll) => {
                let text = fixture.next_lines(1);
                for part in text.as_bytes().chunks(text.len().div_ceil(parts)) {
                    writer.write(part);
                    if poll {
                        fixture.poll();
                    }
                }
            }
            TailStep::Rotate if fixture.path.exists() => {
                fixture.rotate_by_rename();
                writer.flush_logs();
                at_path = true;
            }
            TailStep::Rename | TailStep::RenameCreate if fixture.path.exists() => {
                fixture.rotate_by_rename();
                at_path = false;
                if matches!(step, TailStep::RenameCreate) {
                    fixture.open_writer();
                }
            }
            TailStep::Flush => {
                writer.flush_logs();
                at_path = true;
            }
            TailStep::CopyTruncate if at_path => {
                // At least one byte of the file must have been read.
                fixture.poll();
                fixture.write(&mut writer, 1);
                fixture.poll();
                fixture.write(&mut writer, 1);
                fixture.rotate_by_copy();
                fixture.truncate();
                // The follower must see this truncation before the next one happens.
                fixture.poll();
            }
            TailStep::DeleteRecreate if at_path => {
                // Poll first: data that is unread when the file disappears cannot be read later.
                fixture.poll();
                fs::remove_file(&fixture.path).expect("removed");
                writer.flush_logs();
            }
            // No tool compresses a file that is still being written.
            TailStep::Compress(number) if at_path && fixture.sibling(&format!("error.log.{number}")).exists() => {
                fixture.compress(number, ["gz", "zst", "xz"][number as usize % 3]);
            }
            TailStep::Poll => fixture.poll(),
            TailStep::AdvanceClock(seconds) => fixture.advance_clock(seconds),
            // A deleted file cannot be reopened, so poll before the restart to read its last line.
            TailStep::Restart => {
                fixture.poll();
                let checkpoint = fixture.tail.checkpoint().expect("a file was read");
                // A position at offset 0 has no content by which to recognize the file after it is compressed.
                if checkpoint.older.iter().chain([&checkpoint.newest]).all(|position| position.offset > 0) {
                    fixture.restart();
                }
            }
            _ => {}
        }
    }
    fixture.poll();
    writer.flush_logs();
    fixture.write(&mut writer, 1);
    fixture.poll();
    fixture.finish();
    fixture.assert_lines();
    assert_eq!(fixture.received.partial_lines, 0);
    // A deleted file leaves a hole among the rotated files. The follower cannot know whether data was lost, so it may
    // report a gap.
    if !steps.iter().any(|step| matches!(step, TailStep::DeleteRecreate)) {
        assert_eq!(fixture.received.gap_count(), 0, "{:?}", fixture.received.notes);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_line_is_lost_split_or_duplicated(steps in prop::collection::vec(step(), 1..40)) {
        run(&steps);
    }
}

//! Compares the merge of plain blocks, which can pass unmerged, with the merge of the same lines one by one.

use proptest::prelude::*;

use super::*;
use crate::tests::SCANNER;

/// A line of the merged log: its file, its number and its text.
type MergedLine = (usize, u64, String);

/// Returns the records of a server. Each step moves its clock by some seconds, and selects a message.
fn records(steps: &[(i64, usize)]) -> Vec<String> {
    let messages = ["Aborted connection", "WSREP: New view\n  members(3)", "Synchronized", "Starting as process 7"];
    let mut time: NaiveDateTime = "2026-11-24T09:59:30".parse().expect("a time");
    let mut records = Vec::new();
    for (seconds, message) in steps {
        time += TimeDelta::seconds(*seconds);
        records.push(format!("{} 0 [Note] {}\n", time.format("%Y-%m-%d %k:%M:%S"), messages[*message]));
    }
    records
}

/// Returns a source with `block_records` records in each block. Blocks with origins never pass unmerged.
fn source(file: usize, records: &[String], block_records: usize, has_origins: bool) -> MergeSourceReader<'static> {
    let (mut steps, mut first_line) = (Vec::new(), 1);
    for text in records.chunks(block_records).map(<[String]>::concat) {
        let lines = first_line..first_line + text.lines().count() as u64;
        let origins = lines.clone().filter(|_| has_origins).map(|line| line_origin(line, None)).collect();
        steps.push(ReadStep::Block {
            log: 0,
            file,
            block: Block { text: text.into(), first_line, origins, ..Block::default() },
        });
        first_line = lines.end;
    }
    MergeSourceReader::new(steps.into_iter(), if file == 0 { SourceOrigin::System } else { SourceOrigin::Server })
}

/// Returns the lines of the merged log, and how many of them have passed unmerged. The first file is the journal.
fn merge(files: &[&[String]], block_records: usize, has_origins: bool) -> (Vec<MergedLine>, usize) {
    let sources = files.iter().enumerate().map(|(file, records)| source(file, records, block_records, has_origins));

    let (mut lines, mut unmerged) = (Vec::new(), 0);
    for step in LogMerger::new(0, sources.collect(), &SCANNER) {
        let ReadStep::Block { file, block, .. } = step else { continue };
        for (index, text) in String::from_utf8_lossy(&block.text).lines().enumerate() {
            let number = block.origins.get(index).map_or(block.first_line + index as u64, |origin| origin.raw_line);
            lines.push((file, number, text.to_owned()));
            unmerged += usize::from(block.origins.is_empty());
        }
    }
    (lines, unmerged)
}

#[test]
fn most_lines_beside_a_short_journal_pass_unmerged() {
    let log = records(&[(1, 0); 1_000]);
    let (lines, unmerged) = merge(&[&log[500..502], &log], 50, false);
    assert_eq!(lines.len(), 1_000);
    assert!(unmerged > 850, "{unmerged}");
}

proptest! {
    #[test]
    fn overlapping_sources_and_a_clock_that_is_set_back_give_the_same_lines(
        steps in prop::collection::vec(
            (prop_oneof![30 => 0..3_i64, 1 => -20..0_i64], prop_oneof![40 => 0..3_usize, 1 => Just(3)]),
            120,
        ),
        journal in (0..120_usize, 0..30_usize),
        rotation in (0..120_usize, 0..30_usize),
        block_records in 2..25_usize,
    ) {
        let log = records(&steps);
        let part = |start: usize, length: usize| &log[start..log.len().min(start + length)];
        let files = [part(journal.0, journal.1), part(0, rotation.0 + rotation.1), part(rotation.0, log.len())];
        prop_assert_eq!(merge(&files, block_records, false).0, merge(&files, block_records, true).0);
    }
}

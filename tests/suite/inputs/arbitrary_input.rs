//! Property tests over arbitrary bytes: no input is lost, nothing panics, no control character reaches the output, and
//! results depend neither on argument order nor on block boundaries.

use std::fs;
use std::path::PathBuf;
use std::sync::OnceLock;

use galera_rca_diagnosis::pipeline::analyze_logs;
use galera_rca_document::Document;
use galera_rca_document::printable::printable;
use galera_rca_input::{ChunkLimits, ChunkReader};
use galera_rca_log::decode::Block;
use galera_rca_log::format::{Calendar, DecodedLines, EnvelopeDecoder, LogFormat, detect};
use galera_rca_log::parse::record::records;
use galera_rca_model::log::{Log, LogFileStats};
use galera_rca_model::retain::{Summarizer, TimeWindow};
use galera_rca_report::{json, markdown, text};
use galera_rca_scan::block::{ScanScratch, ScannedBlock};
use galera_rca_scan::naive;
use galera_rca_session::Session;
use proptest::prelude::*;
use tempfile::TempDir;

use crate::support::analysis::scanner;
use crate::support::{assert_terminal_safe, lines_outside_code_blocks, repo_root};

/// Returns all lines of the sample incidents, from which the random logs are assembled.
fn real_lines() -> &'static [Vec<u8>] {
    static LINES: OnceLock<Vec<Vec<u8>>> = OnceLock::new();
    LINES.get_or_init(|| {
        let mut lines = Vec::new();
        let mut directories: Vec<PathBuf> = fs::read_dir(repo_root().join("samples"))
            .expect("samples")
            .map(|entry| entry.expect("entry").path())
            .collect();
        directories.sort();
        for directory in directories.into_iter().filter(|path| path.is_dir()) {
            for node in ["node1.log", "node2.log", "node3.log"] {
                let log = fs::read(directory.join(node)).unwrap_or_default();
                lines.extend(log.split_inclusive(|byte| *byte == b'\n').map(<[u8]>::to_vec));
            }
        }
        lines
    })
}

fn real_line() -> impl Strategy<Value = Vec<u8>> {
    any::<prop::sample::Index>().prop_map(|index| index.get(real_lines()).clone())
}

/// Generates a byte sequence that is special to a log format, a terminal or Markdown.
fn special_sequence() -> impl Strategy<Value = Vec<u8>> {
    let sequences = [
        &b"\x1b[2J"[..],
        b"\x1b]0;t\x07",
        "\u{9b}31m".as_bytes(),
        "\u{202e}".as_bytes(),
        "\u{feff}".as_bytes(),
        b"\x7f",
        b"\0",
        b"\r",
        b"\n",
        b"\xff\xc3",
        b"```",
        b"<b>",
        b"2026-11-24  7:43:17 0 [ERROR] WSREP: ",
        b"2026-11-24  7:43:17 0 [Warning] ",
        b"Nov 24 07:43:17 db1 mariadbd[812]: ",
        b"2026-11-24T07:43:17.1Z stderr P ",
        b"{\"log\":\"a\\nb\",\"stream\":\"stderr\"}\n",
        b"{\"MESSAGE\":[27,91,50,74],\"_HOSTNAME\":\"\\u001b[2J\",\"SYSLOG_IDENTIFIER\":\"x\"}\n",
        b"__CURSOR=1\n_HOSTNAME=\x1b[2J\nMESSAGE=",
        b"MESSAGE\n\x03\0\0\0\0\0\0\0",
        b"db\x1b[2J-1  | ",
        b"#033[2J#012",
    ];
    prop::sample::select(sequences.iter().map(|sequence| sequence.to_vec()).collect::<Vec<_>>())
}

/// Generates a log of real lines (intact, truncated or corrupted), special sequences and random bytes.
fn any_log() -> impl Strategy<Value = Vec<u8>> {
    let corrupted =
        (real_line(), any::<prop::sample::Index>(), special_sequence()).prop_map(|(mut line, position, sequence)| {
            let offset = position.index(line.len() + 1);
            line.splice(offset..offset, sequence);
            line
        });
    let truncated = (real_line(), any::<prop::sample::Index>())
        .prop_map(|(line, position)| line[..position.index(line.len() + 1)].to_vec());
    let piece = prop_oneof![
        4 => real_line(),
        3 => corrupted,
        1 => truncated,
        2 => special_sequence(),
        1 => prop::collection::vec(any::<u8>(), 0..20),
    ];
    prop::collection::vec(piece, 0..30).prop_map(|pieces| pieces.concat())
}

/// Runs the full analysis on `paths` and on `named`, which pairs node names with their logs.
fn read_in_session(paths: &[PathBuf], named: &[(String, PathBuf)]) -> Document {
    let mut session = Session::new(scanner());
    session.read(paths, named, 1, &|_, _| {}).expect("unambiguous inputs");
    session.document()
}

/// Renders the document in each output format. Returns pairs of format name and output.
fn render_all(document: &Document) -> Vec<(&'static str, Vec<u8>)> {
    let mut out: Vec<(&str, Vec<u8>)> =
        ["text", "narrow", "json", "ndjson", "markdown"].map(|name| (name, Vec::new())).into();
    text::write(&mut out[0].1, document, text::TextOptions { width: 80, color: false }).expect("in memory");
    text::write(&mut out[1].1, document, text::TextOptions { width: 20, color: false }).expect("in memory");
    json::write(&mut out[2].1, document).expect("in memory");
    json::write_ndjson(&mut out[3].1, document).expect("in memory");
    markdown::write(&mut out[4].1, document).expect("in memory");
    out
}

/// Decodes `raw` as `transport`, split into chunks at the line boundaries that `cuts` select.
fn decode_in_chunks(raw: &[u8], transport: LogFormat, cuts: &[prop::sample::Index]) -> DecodedLines {
    let lines: Vec<&[u8]> = raw.split_inclusive(|byte| *byte == b'\n').collect();
    let mut ends: Vec<usize> = cuts.iter().map(|cut| cut.index(lines.len() + 1)).chain([lines.len()]).collect();
    ends.sort_unstable();
    let (mut decoder, mut out, mut start) =
        (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default(), 0);
    for end in ends {
        decoder.decode(&lines[start..end].concat(), start as u64 + 1, transport, &mut out);
        start = end;
    }
    decoder.finish(&mut out);
    out
}

/// Describes each hit of a scan in a form that does not depend on its offset in the block.
fn describe_hits(scanned: &ScannedBlock) -> Vec<String> {
    let line = |hit: &galera_rca_scan::block::HitLine| {
        let text = printable(&scanned.block.text[hit.range.clone()]);
        let events = &scanned.events[hit.events.clone()];
        format!("{} {:?} {:?} {:?} {:?} {text}", hit.number, hit.timestamp, hit.level, hit.signatures, events)
    };
    scanned.hits.iter().map(line).collect()
}

/// Returns the byte offsets at which the reader may split blocks: the starts of records that begin with a digit.
fn record_starts(text: &[u8]) -> Vec<usize> {
    let mut starts = Vec::new();
    let mut offset = 0;
    for record in records(text) {
        if record.raw[0].is_ascii_digit() {
            starts.push(offset);
        }
        offset += record.raw.len();
    }
    starts
}

/// Scans `text` in blocks split at the record starts that `cuts` select. Returns the hit descriptions and the number of
/// lines.
fn scan_in_blocks(text: &[u8], cuts: &[prop::sample::Index]) -> (Vec<String>, u64) {
    let starts = record_starts(text);
    let mut ends: Vec<usize> =
        cuts.iter().filter(|_| !starts.is_empty()).map(|cut| starts[cut.index(starts.len())]).collect();
    ends.push(text.len());
    ends.sort_unstable();
    let (mut start, mut first_line, mut hits, mut line_count, mut scratch) =
        (0, 1, Vec::new(), 0, ScanScratch::default());
    for end in ends {
        let part = text[start..end].to_vec();
        let newlines = part.iter().filter(|byte| **byte == b'\n').count() as u64;
        let block = Block { text: part, first_line, ..Block::default() };
        let scanned = scanner().scan(block, &mut scratch);
        hits.extend(describe_hits(&scanned));
        line_count += scanned.lines;
        (start, first_line) = (end, first_line + newlines);
    }
    (hits, line_count)
}

/// Scans `text` in blocks of `records_per_block` records and collects the results into a log called `name`.
fn collect_log(text: &[u8], name: &str, records_per_block: usize) -> Log {
    let log = Log {
        stem: name.to_owned(),
        files: vec![LogFileStats { path: name.to_owned(), ..LogFileStats::default() }],
        ..Log::default()
    };
    let mut summarizer = Summarizer::new(&scanner().table, TimeWindow::default(), log);
    let starts = record_starts(text);
    let (mut start, mut line, mut scratch) = (0, 1, ScanScratch::default());
    for end in starts.iter().copied().skip(records_per_block).step_by(records_per_block).chain([text.len()]) {
        let block = Block { text: text[start..end].to_vec(), first_line: line, ..Block::default() };
        line += block.text.iter().filter(|byte| **byte == b'\n').count() as u64;
        summarizer.add_block(0, &mut scanner().scan(block, &mut scratch));
        start = end;
    }
    summarizer.log
}

#[test]
fn diagnosis_does_not_depend_on_block_size() {
    for incident in
        ["tls-untrusted-ca", "kill9-one-restart", "incons-two-node", "sst-tls-donor-expired-cert", "ibdata-truncated"]
    {
        let json_report = |records: usize| {
            let read = |node| {
                let text = fs::read(repo_root().join(format!("samples/{incident}/{node}.log"))).ok()?;
                Some(collect_log(&text, node, records))
            };
            let logs: Vec<Log> = ["node1", "node2", "node3"].into_iter().filter_map(read).collect();
            render_all(&analyze_logs(&scanner().table, &logs)).swap_remove(2).1
        };
        let whole = String::from_utf8(json_report(usize::MAX)).expect("UTF-8");
        for records in [1, 5, 50] {
            let blocks = String::from_utf8(json_report(records)).expect("UTF-8");
            for (number, (expected, actual)) in whole.lines().zip(blocks.lines()).enumerate() {
                assert_eq!(expected, actual, "{incident} in blocks of {records}, line {number} of the document");
            }
            assert_eq!(whole.len(), blocks.len());
        }
    }
}

/// Also checks that the sample logs have enough hits for the property tests below to be meaningful.
#[test]
fn real_logs_in_small_blocks_give_the_same_hits() {
    let text = real_lines().concat();
    let whole = describe_hits(&scanner().scan_text(text.clone()));
    assert!(whole.len() > 3000, "{} hits", whole.len());
    let starts = record_starts(&text);
    let (mut start, mut line, mut blocks, mut scratch) = (0, 1, Vec::new(), ScanScratch::default());
    for end in starts.iter().copied().skip(7).step_by(7).chain([text.len()]) {
        let block = Block { text: text[start..end].to_vec(), first_line: line, ..Block::default() };
        line += block.text.iter().filter(|byte| **byte == b'\n').count() as u64;
        blocks.extend(describe_hits(&scanner().scan(block, &mut scratch)));
        start = end;
    }
    for (expected, actual) in whole.iter().zip(&blocks) {
        assert_eq!(expected, actual);
    }
    assert_eq!(whole.len(), blocks.len());
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn records_lose_no_byte(log in any_log(), noise in prop::collection::vec(any::<u8>(), 0..200)) {
        for text in [&log, &noise] {
            let joined: Vec<u8> = records(text).flat_map(|record| record.raw.iter().copied()).collect();
            prop_assert_eq!(&joined, text);
            for record in records(text).skip(1) {
                prop_assert!(record.prefix.is_some(), "only the first record can be without a line prefix");
            }
        }
    }

    #[test]
    fn transports_lose_no_byte(log in any_log(), cuts in prop::collection::vec(any::<prop::sample::Index>(), 0..4)) {
        let _ = detect(&log);
        for transport in LogFormat::ALL {
            let whole = decode_in_chunks(&log, transport, &[]);
            let mut offset = 0;
            for line in &whole.origins {
                prop_assert_eq!(line.raw_range.start, offset, "a gap or an overlap under {}", transport);
                offset = line.raw_range.end;
            }
            prop_assert_eq!(offset, log.len() as u64);
            prop_assert_eq!(whole.text.iter().filter(|byte| **byte == b'\n').count(), whole.origins.len());
            prop_assert_eq!(&decode_in_chunks(&log, transport, &cuts), &whole, "the result depends on chunk boundaries under {}", transport);
        }
    }

    #[test]
    fn chunks_lose_no_byte(log in any_log(), block in 1..400usize, search in 0..200usize) {
        let limits = ChunkLimits { target_bytes: block, lookback_bytes: search, max_line_bytes: 1 << 20, max_read_bytes: 64 };
        let mut reader = ChunkReader::with_limits(&log[..], 1, limits);
        let (mut joined, mut line) = (Vec::new(), 1);
        while let Some(chunk) = reader.next_chunk().expect("in memory") {
            prop_assert_eq!(chunk.offset, joined.len() as u64);
            prop_assert_eq!(chunk.first_line, line);
            line += chunk.bytes.iter().filter(|byte| **byte == b'\n').count() as u64;
            joined.extend(chunk.bytes);
        }
        prop_assert_eq!(joined, log);
    }

    #[test]
    fn hits_do_not_depend_on_block_size(
        lines in prop::collection::vec(real_line(), 1..60),
        cuts in prop::collection::vec(any::<prop::sample::Index>(), 1..6),
    ) {
        let text = lines.concat();
        let whole = scanner().scan_text(text.clone());
        let (blocks, count) = scan_in_blocks(&text, &cuts);
        prop_assert_eq!(describe_hits(&whole), blocks);
        prop_assert_eq!(whole.lines, count);
    }

    #[test]
    fn no_control_character_survives_printable(bytes in prop::collection::vec(any::<u8>(), 0..100), log in any_log()) {
        for bytes in [bytes, log] {
            let shown = printable(&bytes);
            assert_terminal_safe(shown.as_bytes(), "printable");
            prop_assert!(!shown.contains('\n'));
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn scanner_agrees_with_the_naive_matcher(log in any_log()) {
        let scanner = scanner();
        let mut slow: Vec<(u64, usize)> =
            naive::matches(&scanner.table, &log).into_iter().filter(|(_, signal)| !scanner.table.signatures[*signal].is_count_only).collect();
        slow.sort_unstable();
        let mut fast: Vec<(u64, usize)> = scanner.scan_text(log.clone())
            .hits
            .iter()
            .flat_map(|hit| hit.signatures.iter().map(move |signal| (hit.number, *signal as usize)))
            .collect();
        fast.sort_unstable();
        prop_assert_eq!(fast, slow);
    }

    #[test]
    fn reports_are_escaped_for_any_input(first_log in any_log(), second_log in any_log(), name in "[a-z<`|\u{1b}\u{9b}\u{202e}*]{1,8}") {
        let directory = TempDir::new().expect("a folder");
        let paths = [directory.path().join("node1.log"), directory.path().join("node2.log")];
        fs::write(&paths[0], &first_log).expect("a file");
        fs::write(&paths[1], &second_log).expect("a file");
        let document = read_in_session(&paths[..1], &[(name, paths[1].clone())]);
        for (format, report) in render_all(&document) {
            assert_terminal_safe(&report, format);
            let report = String::from_utf8(report).expect("UTF-8");
            if format == "markdown" {
                for line in lines_outside_code_blocks(&report) {
                    prop_assert!(!line.contains('<'), "a tag in {:?}", line);
                }
            }
            if format == "ndjson" {
                for line in report.lines() {
                    prop_assert!(serde_json::from_str::<serde_json::Value>(line).is_ok(), "{}", line);
                }
            }
        }
    }

    #[test]
    fn reports_do_not_depend_on_argument_order(logs in prop::collection::vec(any_log(), 1..4), rotation in any::<prop::sample::Index>()) {
        let directory = TempDir::new().expect("a folder");
        let mut paths = Vec::new();
        for (number, log) in logs.iter().enumerate() {
            let path = directory.path().join(["error.log", "error.log.1", "node3.log"][number]);
            fs::write(&path, log).expect("a file");
            paths.push(path);
        }
        let first = render_all(&read_in_session(&paths, &[]));
        paths.reverse();
        prop_assert_eq!(&render_all(&read_in_session(&paths, &[])), &first);
        let rotation = rotation.index(paths.len());
        paths.rotate_left(rotation);
        prop_assert_eq!(&render_all(&read_in_session(&paths, &[])), &first);
    }
}

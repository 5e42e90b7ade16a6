//! Compares the optimized scanner with the naive reference scanner, and tests its limits on memory and candidate lines.
//! No test here measures time.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use galera_rca_log::decode::Block;
use galera_rca_rules::literal;
use galera_rca_scan::block::ScanScratch;
use galera_rca_scan::line::event_matches;
use galera_rca_scan::naive;
use galera_rca_scan::scanner::Scanner;
use wait4::Wait4 as _;

use crate::support::wait::{TIME_LIMIT, TimedCommand as _, within};

/// The most lines that the literal prefilter may pass on for each line that a regex really matches, over the healthy
/// samples.
const MAX_CANDIDATES_PER_HIT: f64 = 2.0;

/// How much more peak memory [`LARGE_INPUT_BYTES`] may take than [`SMALL_INPUT_BYTES`]. Identical runs differ by about
/// 2 MiB.
const MAX_GROWTH_BYTES: u64 = 6 << 20;
/// How much more peak memory input of any size may take than a single line. Most of it holds the regexes, which are
/// compiled on first use.
///
/// The single line is the baseline because the code of an unoptimized binary alone takes about 30 MiB.
const MAX_WORKING_BYTES: u64 = 40 << 20;
/// How much more peak memory lines of 64 MiB may take than a single short line.
const MAX_WORKING_BYTES_LONG_LINES: u64 = 16 << 20;

/// Enough input to compile every regex that the samples need and to fill the buffers of all threads.
const SMALL_INPUT_BYTES: usize = 10_000_000;
const LARGE_INPUT_BYTES: usize = 100 << 20;

const ERROR_LINE: &[u8] = b"\n2026-03-01  7:37:08 0 [ERROR] Aborting\n";

/// Environment variable that marks a process started by [`run_isolated`].
const ISOLATED_ENV_VAR: &str = "GALERA_RCA_TEST_ALONE";

fn scanner() -> Scanner {
    Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the built-in rules load")).expect("they fit")
}

/// Counts the matching lines per signature with the optimized scanner, on blocks of about `block_size` bytes.
fn count_with_scanner(scanner: &Scanner, text: &[u8], block_size: usize) -> BTreeMap<usize, u64> {
    let mut counts = BTreeMap::new();
    let mut scratch = ScanScratch::default();
    let mut rest = text;
    while !rest.is_empty() {
        let newline = rest.iter().skip(block_size).position(|byte| *byte == b'\n');
        let end = newline.map_or(rest.len(), |newline| block_size + newline + 1).min(rest.len());
        let (part, after) = rest.split_at(end);
        let scanned = scanner.scan(Block { text: part.to_vec(), first_line: 1, ..Block::default() }, &mut scratch);
        for (signature, count) in scanned.count_only_hits {
            *counts.entry(signature as usize).or_default() += count;
        }
        for signature in scanned.hits.iter().flat_map(|hit| &hit.signatures) {
            *counts.entry(*signature as usize).or_default() += 1;
        }
        rest = after;
    }
    counts
}

/// Counts the matching lines per signature with the naive reference scanner.
fn count_naively(scanner: &Scanner, text: &[u8]) -> BTreeMap<usize, u64> {
    let mut counts = BTreeMap::new();
    for (_, signature) in naive::matches(&scanner.table, text) {
        *counts.entry(signature).or_default() += 1;
    }
    counts
}

fn find_logs(directory: &Path, paths: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(directory).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            find_logs(&path, paths);
        } else if path.extension().is_some_and(|extension| extension == "log") {
            paths.push(path);
        }
    }
    paths.sort();
}

/// Builds a log from the examples of all rules, with unrelated lines between them.
fn rule_examples_log() -> Vec<u8> {
    let mut text = Vec::new();
    for (number, compiled) in galera_rca_builtin::rules(&[]).expect("built in").iter().enumerate() {
        for example in &compiled.rule.examples {
            text.extend_from_slice(example.log.as_bytes());
            text.push(b'\n');
        }
        let noise = format!(
            "2026-03-01  7:37:08 {number} [Warning] Aborted connection {number} to db: 'd{number}' user: 'u' host: '10.0.0.9' (Got timeout reading communication packets)\n\
             2026-03-01  7:37:08 0 [Note] InnoDB: log sequence number {number}; transaction id {number}\n"
        );
        text.extend_from_slice(noise.as_bytes());
    }
    text
}

#[test]
fn scanner_agrees_with_naive_scan_on_samples() {
    let scanner = scanner();
    let mut paths = Vec::new();
    find_logs(&crate::support::repo_root().join("samples"), &mut paths);
    // Only every third log is used, because the naive scan is slow and the samples share most of their lines.
    for path in paths.iter().step_by(3) {
        let text = std::fs::read(path).expect("a sample");
        assert_eq!(count_with_scanner(&scanner, &text, 1 << 20), count_naively(&scanner, &text), "{}", path.display());
    }
}

#[test]
fn scanner_agrees_with_naive_scan_for_any_block_size() {
    let scanner = scanner();
    let text = rule_examples_log();
    let expected = count_naively(&scanner, &text);
    assert!(expected.len() > 400, "only {} signals have an example", expected.len());
    for size in [1, 1 << 10, 40_000, 1 << 20] {
        assert_eq!(count_with_scanner(&scanner, &text, size), expected, "blocks of {size} bytes");
    }
}

#[test]
fn view_block_is_found_after_each_message_prefix() {
    let (scanner, separator) = (scanner(), "=".repeat(48));
    let rows = "View:\n  id: ce7b9535-e7da-11f1-a359-aace47ddf325:16\n  status: primary\n  final: no\n  own_index: -1\n  members(0):";
    for prefix in
        ["WSREP: ", "[MY-000000] [WSREP] ", "[MY-000000] [WSREP] L: ", "[MY-000000] [Galera] ", "WSREP:  ", ""]
    {
        let scanned = scanner
            .scan_text(format!("2026-11-24  7:43:17 2 [Note] {prefix}{separator}\n{rows}\n{separator}=\n").into());
        assert_eq!(Vec::from_iter(scanned.events.iter().map(|event| event.kind())), ["server-view"], "{prefix}");
    }
}

#[test]
fn scanner_caches_do_not_change_results() {
    let (scanner, text, mut scratch) = (scanner(), rule_examples_log(), ScanScratch::default());
    let mut scan =
        |text: &[u8]| scanner.scan(Block { text: text.to_vec(), first_line: 1, ..Block::default() }, &mut scratch);
    let first = scan(&text);
    // After this much input the scanner rebuilds its index of literals.
    (0..9).for_each(|_| drop(scan(&vec![b'.'; 1 << 20])));
    let again = scan(&text);
    assert!(
        (&first.hits, &first.events, &first.count_only_hits) == (&again.hits, &again.events, &again.count_only_hits)
    );
    for (line, index) in again.hits.iter().flat_map(|line| line.events.clone().map(move |index| (line, index))) {
        let event = &again.events[index];
        let conditions = scanner.table.events.iter().zip(0..);
        let fulfilled = conditions
            .filter(|(condition, _)| condition.kind == event.kind() && event_matches(condition, event, line.level));
        assert_eq!(
            Vec::from_iter(again.event_matches.for_event(index).iter().map(|matched| matched.index)),
            fulfilled.map(|(_, index)| index).collect::<Vec<u32>>(),
            "{event:?}"
        );
    }
}

#[test]
fn literals_are_long_enough() {
    for signature in scanner().table.signatures.iter() {
        assert!(!signature.literals.is_empty(), "{signature:?}");
        assert!(signature.literals.iter().all(|literal| literal.len() >= literal::MIN_LITERAL_BYTES), "{signature:?}");
    }
}

#[test]
fn candidates_are_nearly_all_hits() {
    let scanner = scanner();
    let mut paths = Vec::new();
    find_logs(&crate::support::repo_root().join("samples/healthy"), &mut paths);
    let (mut candidates, mut hits) = (0, 0);
    for path in paths {
        for (candidate, hit) in scanner.prefilter_stats(&std::fs::read(path).expect("a sample")) {
            candidates += candidate;
            hits += hit;
        }
    }
    let ratio = candidates as f64 / hits as f64;
    assert!(ratio <= MAX_CANDIDATES_PER_HIT, "{candidates} candidates for {hits} hits: {ratio:.2}");
}

/// Reruns the test `test` of this module in a new process in which no other test runs, and executes `body` there.
///
/// Linux never reports a child's peak memory as lower than its parent's at the time of `exec`, and the rule tables of
/// the other tests alone exceed the limits.
fn run_isolated(test: &str, body: impl FnOnce()) {
    if std::env::var_os(ISOLATED_ENV_VAR).is_some() {
        return body();
    }
    let (_crate_name, module) = module_path!().split_once("::").expect("a module of the test binary");
    let test = &format!("{module}::{test}");
    let test_binary = std::env::current_exe().expect("this binary");
    let output =
        Command::new(test_binary).args(["--exact", test]).env(ISOLATED_ENV_VAR, "1").timed_output().expect("it runs");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{stdout}");
    assert!(stdout.contains("1 passed"), "no test of this name: {test}");
}

/// Copies the binary into the sandbox, one page at a time.
///
/// A file that the linker has just written is in the page cache in large folios, which the kernel maps whole. That
/// randomly adds 1 to 4 MiB to the peak, whatever the program does.
fn copy_binary(sandbox: &crate::support::Sandbox) -> PathBuf {
    let (from, to) = (env!("CARGO_BIN_EXE_galera-rca"), sandbox.path("galera-rca"));
    let script = r#"dd if="$0" of="$1" bs=4096 && chmod +x "$1""#;
    assert!(Command::new("sh").args(["-c", script, from]).arg(&to).timed_output().expect("it runs").status.success());
    to
}

/// Streams `blocks` into the binary's stdin and returns its peak resident memory in bytes.
fn measure_peak_memory(blocks: impl Iterator<Item = Vec<u8>> + Send + 'static, threads: &str) -> u64 {
    let sandbox = crate::support::Sandbox::new();
    let mut command = Command::new(copy_binary(&sandbox));
    command.args(["--format", "json", "--threads", threads, "-"]).stdin(Stdio::piped());
    let run = move || {
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the binary runs");
        let mut input = child.stdin.take().expect("a pipe");
        for block in blocks {
            input.write_all(&block).expect("the binary reads");
        }
        drop(input);
        child.wait4().expect("its resource usage")
    };
    let usage = within(TIME_LIMIT, run).expect("an end");
    assert_eq!(usage.status.code(), Some(1), "it ran to its end and found something");
    usage.rusage.maxrss
}

#[test]
fn memory_does_not_grow_with_the_input() {
    run_isolated("memory_does_not_grow_with_the_input", || {
        let mut paths = Vec::new();
        find_logs(&crate::support::repo_root().join("samples"), &mut paths);
        let samples: Vec<Vec<u8>> = paths.iter().map(|path| std::fs::read(path).expect("a sample")).collect();
        let stream = |bytes: usize| {
            let rounds = bytes.div_ceil(samples.iter().map(Vec::len).sum());
            samples.clone().into_iter().cycle().take(samples.len() * rounds)
        };
        for threads in ["1", "2"] {
            let single_line = measure_peak_memory(std::iter::once(ERROR_LINE.to_vec()), threads);
            let small = measure_peak_memory(stream(SMALL_INPUT_BYTES), threads);
            let large = measure_peak_memory(stream(LARGE_INPUT_BYTES), threads);
            let peaks = format!("{threads} threads: peaks of {single_line}, {small} and {large} bytes");
            assert!(large <= small + MAX_GROWTH_BYTES, "{peaks}");
            assert!(large <= single_line + MAX_WORKING_BYTES, "{peaks}");
        }
    });
}

#[test]
fn long_lines_do_not_grow_memory() {
    run_isolated("long_lines_do_not_grow_memory", || {
        let line = || {
            let part = vec![b'x'; 1 << 20];
            std::iter::repeat_n(part, 64).chain(std::iter::once(ERROR_LINE.to_vec()))
        };
        let peak = measure_peak_memory(line().chain(line()).chain(line()), "2");
        let single_line = measure_peak_memory(std::iter::once(ERROR_LINE.to_vec()), "2");
        assert!(peak <= single_line + MAX_WORKING_BYTES_LONG_LINES, "peaks of {single_line} and {peak} bytes");
    });
}

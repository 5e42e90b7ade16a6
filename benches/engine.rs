//! Benchmarks of the analysis stages: parsing line prefixes, splitting records, matching with rule tables of several
//! sizes, and the whole pipeline.

use std::hint::black_box;
use std::path::Path;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use galera_rca_log::decode::Block;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_log::parse::record::records;
use galera_rca_rules::fragments::Fragments;
use galera_rca_rules::frequency::NgramFrequencies;
use galera_rca_rules::read::{LoadedRule, parse_rule};
use galera_rca_rules::table::RuleTable;
use galera_rca_scan::block::ScanScratch;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::Session;

const SAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../samples/tls-untrusted-ca/node3.log");

fn sample_log() -> Vec<u8> {
    std::fs::read(SAMPLE).expect("a sample")
}

/// Builds a table of exactly `rule_count` rules: the built-in ones, truncated or padded with rules that never match.
fn padded_table(rule_count: usize) -> RuleTable {
    let mut rules: Vec<LoadedRule> = galera_rca_builtin::rules(&[]).expect("built in");
    rules.truncate(rule_count);
    for number in rules.len()..rule_count {
        let text = format!(
            "id = 'padding-{number}'\ntitle = 'p'\narea = 'p'\nseverity = 'info'\nrole = 'context'\n\
             [[match]]\nregex = '''padding number {number:04} (?<value>\\d+) never printed'''\n"
        );
        rules.push(
            parse_rule(&text, Path::new("padding.toml"), &NgramFrequencies::default(), &Fragments::default())
                .expect("a rule"),
        );
    }
    galera_rca_builtin::compile(rules).expect("they compile")
}

fn bench_line_prefix(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("line prefix");
    for (name, line) in [
        ("mariadb", &b"2026-11-24  7:48:40 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 17)"[..]),
        ("mysql8", b"2023-03-12T19:35:05.838493Z 0 [ERROR] [MY-000000] [Galera] Failed to open channel"),
        ("garbd", b"2026-11-24 07:43:33.097  INFO: gcomm: connected"),
        ("none", b"\tversion    = 6,"),
    ] {
        group.bench_function(name, |bencher| bencher.iter(|| parse_line_prefix(black_box(line))));
    }
}

fn bench_record_splitting(criterion: &mut Criterion) {
    let text = sample_log();
    let mut group = criterion.benchmark_group("record");
    group.throughput(Throughput::Bytes(text.len() as u64));
    group.bench_function("split", |bencher| bencher.iter(|| records(black_box(&text)).count()));
}

fn bench_matching(criterion: &mut Criterion) {
    let text = sample_log().repeat(20);
    let mut group = criterion.benchmark_group("match");
    group.throughput(Throughput::Bytes(text.len() as u64));
    for rule_count in [100, 300, 500, 1000] {
        let scanner = Scanner::new(padded_table(rule_count)).expect("they fit");
        let mut scratch = ScanScratch::default();
        group.bench_with_input(BenchmarkId::from_parameter(rule_count), &text, |bencher, text| {
            bencher.iter(|| {
                let block = Block { text: text.clone(), first_line: 1, ..Block::default() };
                scanner.scan(block, &mut scratch).hits.len()
            });
        });
    }
}

/// Concatenates the logs of all sample incidents, so that the rules of every area have matches.
fn all_sample_logs() -> Vec<u8> {
    let mut paths = Vec::new();
    for incident in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../samples")).expect("samples").flatten() {
        let Ok(files) = std::fs::read_dir(incident.path()) else { continue };
        paths.extend(files.flatten().map(|file| file.path()));
    }
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    paths.sort();
    paths.iter().flat_map(|path| std::fs::read(path).expect("a log")).collect()
}

/// Compares the scan speed of all rules with that of four core areas, to show what the other areas cost.
fn bench_rule_areas(criterion: &mut Criterion) {
    const CORE_AREAS: [&str; 4] = ["tls", "provider", "config", "connectivity"];
    let text = all_sample_logs();
    let mut group = criterion.benchmark_group("areas");
    group.throughput(Throughput::Bytes(text.len() as u64));
    for (name, areas) in [("core", &CORE_AREAS[..]), ("all", &[])] {
        let mut rules = galera_rca_builtin::rules(&[]).expect("built in");
        rules.retain(|loaded| areas.is_empty() || areas.contains(&loaded.rule.area.as_str()));
        let scanner = Scanner::new(galera_rca_builtin::compile(rules).expect("they compile")).expect("they fit");
        let mut scratch = ScanScratch::default();
        group.bench_with_input(BenchmarkId::from_parameter(name), &text, |bencher, text| {
            bencher.iter(|| {
                let block = Block { text: text.clone(), first_line: 1, ..Block::default() };
                scanner.scan(block, &mut scratch).hits.len()
            });
        });
    }
}

fn bench_pipeline(criterion: &mut Criterion) {
    let scanner = Scanner::new(padded_table(500)).expect("they fit");
    let mut group = criterion.benchmark_group("pipeline");
    group.throughput(Throughput::Bytes(sample_log().len() as u64));
    group.bench_function("one log", |bencher| {
        bencher.iter(|| {
            let mut session = Session::new(&scanner);
            session.read(&[SAMPLE.into()], &[], 1, &|_, _| {}).expect("unambiguous inputs");
            session.finish().logs.len()
        });
    });
}

criterion_group!(benches, bench_line_prefix, bench_record_splitting, bench_matching, bench_rule_areas, bench_pipeline);
criterion_main!(benches);

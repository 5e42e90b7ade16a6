//! Tests the diagnosis of logs that are incomplete or whose lines are out of order.

use std::sync::LazyLock;

use galera_rca_document::{Document, Verdict};
use galera_rca_log::decode::Block;
use galera_rca_model::cluster::correlate::correlate;
use galera_rca_model::log::{Log, LogFileStats};
use galera_rca_model::retain::{Summarizer, TimeWindow};
use galera_rca_scan::block::ScanScratch;
use galera_rca_scan::scanner::Scanner;

static SCANNER: LazyLock<Scanner> =
    LazyLock::new(|| Scanner::new(galera_rca_builtin::rule_table(&[]).expect("built-in rules")).expect("a search"));

/// Diagnoses one log, scanning each chunk as a separate block.
fn diagnose_chunks<'t>(chunks: impl IntoIterator<Item = &'t str>) -> Document {
    let log = Log { stem: "db1".to_owned(), files: vec![LogFileStats::default()], ..Log::default() };
    let mut summarizer = Summarizer::new(&SCANNER.table, TimeWindow::default(), log);
    let mut first_line = 1;
    for chunk in chunks {
        let block = Block { text: chunk.as_bytes().to_vec(), first_line, ..Block::default() };
        let mut scanned = SCANNER.scan(block, &mut ScanScratch::default());
        summarizer.add_block(0, &mut scanned);
        first_line += scanned.lines;
    }
    let logs = correlate(vec![summarizer]);
    super::analyze_logs(&SCANNER.table, &logs)
}

/// Returns the verdict and the diagnosed rules for a log, and asserts that reading it whole and line by line gives the
/// same result.
fn verdict_and_rules(log: &str) -> (Verdict, Vec<String>) {
    let summarize = |document: Document| {
        (document.verdict, document.diagnoses.into_iter().map(|diagnosis| diagnosis.rule).collect::<Vec<_>>())
    };
    let whole = summarize(diagnose_chunks([log]));
    assert_eq!(whole, summarize(diagnose_chunks(log.split_inclusive('\n'))), "{log}");
    whole
}

/// Builds a server log from pairs of `MM:SS` time and message.
fn build_log(lines: &[(&str, &str)]) -> String {
    lines.iter().map(|(clock, text)| format!("2026-11-24  8:{clock} 0 {text}\n")).collect()
}

const START: &str = "[Note] Starting MariaDB 10.11.6-MariaDB source revision fecd78b8378 as process 1";
const READY: &str = "[Note] mariadbd: ready for connections.";
const STOPPED: &str = "[Note] mariadbd: Shutdown complete";
const INNODB: &str = "[Note] InnoDB: Number of transaction pools: 1";

#[test]
fn start_lines_alone_do_not_prove_a_kill() {
    let starts = build_log(&[("00:01", START), ("00:31", START), ("01:31", START)]);
    assert_eq!(verdict_and_rules(&starts), (Verdict::Failure, vec!["server-log-elsewhere".to_owned()]));
    let entrypoint = "2026-11-24 08:00:30+00:00 [Note] [Entrypoint]: Entrypoint script for MariaDB Server started.\n";
    let in_container = starts.replace("2026-11-24  8:", &format!("{entrypoint}2026-11-24  8:"));
    assert_eq!(verdict_and_rules(&in_container).1, ["server-log-elsewhere"]);
    assert_eq!(verdict_and_rules(&build_log(&[("00:01", START), ("00:31", START)])), (Verdict::Unknown, Vec::new()));
    let killed = build_log(&[("00:01", START), ("00:01", INNODB), ("00:31", START)]);
    assert_eq!(verdict_and_rules(&killed).1, ["node-killed"]);
}

/// The lines bypass `LogDecoder`, which would otherwise restore their order.
#[test]
fn reversed_log_gets_advice_to_reverse_it() {
    let mut lines = vec![
        ("00:01", START),
        ("00:04", READY),
        ("15:05", "[Note] mariadbd (initiated by: unknown): Normal shutdown"),
        ("15:09", "[Note] mariadbd: Shutdown complete"),
        ("20:01", START),
        ("20:04", READY),
        ("25:00", STOPPED),
    ];
    assert_eq!(verdict_and_rules(&build_log(&lines)), (Verdict::Healthy, Vec::new()));
    lines.reverse();
    assert_eq!(verdict_and_rules(&build_log(&lines)), (Verdict::Unknown, Vec::new()));
    let missing = diagnose_chunks([&*build_log(&lines)]).missing_evidence;
    assert!(missing.len() == 1 && missing[0].why.contains("tac FILE"), "{missing:?}");
}

#[test]
fn out_of_order_start_is_not_a_kill() {
    let document = diagnose_chunks([&*build_log(&[("00:04", READY), ("00:01", START)])]);
    assert!(document.diagnoses.is_empty(), "{:?}", document.diagnoses);
    assert!(document.missing_evidence.iter().any(|missing| missing.why.contains("sort the lines by time")));
    assert_eq!(verdict_and_rules(&build_log(&[("00:04", READY), ("00:09", START)])).1, ["node-killed"]);
}

#[test]
fn log_ending_before_state_transfer_is_not_healthy() {
    let waiting = build_log(&[
        ("00:01", "[Note] WSREP: Shifting OPEN -> PRIMARY (TO: 16)"),
        (
            "00:01",
            "[Note] WSREP: State transfer required: \n\tGroup state: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b:16\n\tLocal state: 00000000-0000-0000-0000-000000000000:-1",
        ),
    ]);
    assert_eq!(diagnose_chunks([&*waiting]).verdict, Verdict::Unknown);
    let connected = "[Note] WSREP: Server db1 connected to cluster at position ab4561a0-e7d9-11f1-b1f2-4f1a549f113b:16 with ID 4ed66eea-89ea-11ef-a72b-9ab93e836ff5";
    assert_eq!(verdict_and_rules(&build_log(&[("00:01", connected)])).0, Verdict::Unknown);
    let joined = build_log(&[("00:09", "[Note] WSREP: Shifting JOINED -> SYNCED (TO: 16)"), ("00:10", STOPPED)]);
    assert_eq!(diagnose_chunks([&*waiting, &*joined]).verdict, Verdict::Healthy);
}

#[test]
fn excerpts_separated_by_text_do_not_imply_a_clock_step() {
    let (later, earlier) = (build_log(&[("06:33", READY)]), build_log(&[("04:19", READY)]));
    assert_eq!(verdict_and_rules(&format!("{later}{earlier}")).1, ["clock-stepped-back"]);
    for separator in ["The third one:\n", "\n", "[root@db2 ~]# tail /var/log/mysqld.log\n"] {
        assert_eq!(verdict_and_rules(&format!("{later}{separator}{earlier}")).1, [""; 0], "{separator}");
    }
    let version = "Version: '10.11.6-MariaDB'  socket: '/run/mysqld/mysqld.sock'  port: 3306  Debian 12\n";
    assert_eq!(verdict_and_rules(&format!("{later}{version}{earlier}")).1, ["clock-stepped-back"]);
}

#[test]
fn start_script_error_belongs_to_the_following_start() {
    let script = "mkdir: can't create directory '/run/mysqld': Permission denied\n";
    let failed = format!("{script}{}", build_log(&[("00:02", START), ("00:03", "[ERROR] Aborting")]));
    assert_eq!(verdict_and_rules(&failed).1, ["start-script-not-permitted"]);
    let again = failed.replace("8:00", "8:01");
    assert_eq!(verdict_and_rules(&format!("{failed}{again}")).1, ["start-script-not-permitted"]);
    let succeeded = format!("{script}{}", build_log(&[("00:02", START), ("00:03", READY), ("00:04", STOPPED)]));
    assert_eq!(verdict_and_rules(&succeeded), (Verdict::Healthy, Vec::new()));
}

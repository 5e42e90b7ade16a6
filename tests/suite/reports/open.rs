//! Tests `galera-rca open` in a real terminal (tmux), and its viewer with random keys and screen sizes.

use std::fs;
use std::io::Write;
use std::process::Command;
use std::sync::Arc;

use crossterm::event::KeyCode;
use galera_rca::open::screen;
use galera_rca_log::index::InMemoryBlockStore;
use galera_rca_report::line_reader::IndexedLineReader;
use galera_rca_report::tui::Viewer;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::{ScannedInputs, Session};
use proptest::prelude::*;
use ratatui_core::buffer::Buffer;
use ratatui_core::layout::Rect;
use regex::Regex;

use crate::support::tmux::Tmux;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, assert_terminal_safe, read_sample, repo_root};

/// The message on line 327 of the sample's `node1.log` that proves the root cause, as the viewer shows it.
const ROOT_CAUSE_LINE: &str =
    "Failed to establish connection: certificate verify failed: unable to get local issuer certificate";
const OPEN_ALL_LOGS: &str = "galera-rca open node?.log";

/// Environment variable that makes [`a_panic_that_runs_no_destructor`] panic.
const PANIC_ENV_VAR: &str = "GALERA_RCA_TEST_PANIC";

/// Returns the log of node 1, 2 or 3 of the `tls-untrusted-ca` sample.
fn sample_log(node: usize) -> String {
    String::from_utf8(read_sample(&format!("tls-untrusted-ca/node{node}.log"))).expect("text")
}

/// Starts an 80x24 terminal in a directory with the logs of three nodes.
fn terminal() -> Tmux {
    let tmux = Tmux::new(80, 24);
    (1..=3).for_each(|node| drop(tmux.sandbox.write(&format!("node{node}.log"), sample_log(node))));
    tmux
}

/// Clears the screen, runs the shell command and waits until the viewer has drawn its first screen.
fn open(tmux: &Tmux, command: &str) {
    tmux.enter(&format!("printf '\\033[H\\033[2J'; {command}"));
    tmux.wait_for("─ Diagnoses");
}

fn append(tmux: &Tmux, name: &str, text: &str) {
    let file = fs::File::options().append(true).create(true).open(tmux.sandbox.path(name));
    file.and_then(|mut file| file.write_all(text.as_bytes())).expect("the sandbox is writable");
}

fn note_line(text: &str) -> String {
    format!("2026-11-24  7:50:00 0 [Note] {text}\n")
}

#[test]
#[ignore = "needs tmux"]
fn enter_jumps_from_the_first_screen_to_the_root_cause_line() {
    let tmux = terminal();
    open(&tmux, OPEN_ALL_LOGS);
    for text in [
        "FAILURE node3: down",
        "Incident 1 open",
        "node3 cannot join",
        "unable to get",
        "CHECK On node3: sudo openssl verify",
    ] {
        tmux.wait_for(text);
    }
    tmux.press("Enter", &format!("> 327 07:48:40* {ROOT_CAUSE_LINE}"));
    tmux.wait_for("2 node2 node2.log:");
    tmux.wait_for("3 node3 node3.log:");
    tmux.press("q", "[exit 0]");
}

#[test]
#[ignore = "needs tmux"]
fn each_key_works_as_documented() {
    let tmux = terminal();
    open(&tmux, OPEN_ALL_LOGS);
    let last = format!("> {} ", sample_log(1).lines().count());
    for (keys, expected) in [
        ("?", "Program Ctrl-L"),
        ("q Enter j", "> 328 "),
        ("k k", "> 326 "),
        ("p", "evidence 2/"),
        ("P", "> 327 "),
        (">", "symptom 1/"),
        ("<", "> 327 "),
        ("x", "NORMAL no ERROR Another node cannot join"),
        ("q r", "RUNBOOK node3 cannot join"),
        ("q i", "tls-peer-certificate-untrusted, high confidence"),
        ("q t", "> 327 * 2026-11-24 7:48:40 0 [Note]"),
        ("t G", &last),
        ("g", "> 1 "),
        ("/LOCAL.issuer Enter", "not found in the log of node1"),
        ("/local.issuer Enter", "> 327 "),
        ("N", "wrapped around"),
        (":12 Enter", "> 12 "),
        (":noon Enter", "or a time"),
        (":23:00 Enter", &last),
        ("< 2", "1 hidden"),
        ("Tab e", "*E failed to open gcomm backend"),
        ("0", "node2.log"),
        ("Escape J", "─ Status of each node"),
        ("K c", "copied the command"),
    ] {
        tmux.press(keys, expected);
    }
    let check = &crate::support::analyze(&["samples/tls-untrusted-ca"])["diagnoses"][0]["verify"][0]["run"];
    assert_eq!(tmux.run(&["show-buffer"]), *check);
    tmux.run(&["resize-window", "-x", "30", "-y", "8"]);
    tmux.wait_for("at least 40x12");
    tmux.run(&["resize-window", "-x", "220", "-y", "50"]);
    tmux.wait_for("┬─ 2 node2");
}

#[test]
#[ignore = "needs tmux"]
fn panes_show_the_same_moment_despite_clock_offsets() {
    let tmux = terminal();
    tmux.sandbox.write("node2.log", sample_log(2).replace("-24  7:", "-24 10:").replace("1124 07:", "1124 10:"));
    open(&tmux, OPEN_ALL_LOGS);
    tmux.press("Enter", "time -3 h · same second");
    tmux.press("Tab 0", "2 hidden · time -3 h");
    tmux.wait_for(&format!("07:48:40* {ROOT_CAUSE_LINE}"));
}

#[test]
#[ignore = "needs tmux"]
fn log_is_shown_for_every_kind_of_input() {
    let tmux = terminal();
    // The log spans several blocks, and has one line that the reader truncates and one that it must decode.
    let filler = "2026-11-24  7:00:00 0 [Note] nothing happens\n".repeat(5000);
    let odd = format!("2026-11-24  7:00:00 0 [Note] {}\n\x1b[1m{filler}", "x".repeat(1_100_000));
    tmux.sandbox.write("odd.log", format!("{filler}{odd}{}", sample_log(1)));
    tmux.sandbox.write("long.log", filler + &sample_log(1));
    for (command, line_number) in [
        ("galera-rca open long.log", 5327),
        ("galera-rca open odd.log", 10328),
        ("gzip -k long.log; galera-rca open long.log.gz", 5327),
        ("TMPDIR=/nowhere galera-rca open long.log.gz", 5327),
        ("tar czf all.tgz node?.log; galera-rca open all.tgz", 327),
        ("sed 's/^/Nov 24 07:48:40 db1 mariadbd[7]: /' long.log > syslog; galera-rca open syslog", 5327),
        ("cat long.log | galera-rca open", 5327),
        ("cat node?.log > stack; galera-rca open stack", 327),
    ] {
        open(&tmux, command);
        tmux.wait_for("unable to get");
        tmux.press("Enter", &format!("{line_number} 07:48:40* {ROOT_CAUSE_LINE}"));
        tmux.press("g", "> 1 ");
        tmux.press("/local.issuer Enter", ROOT_CAUSE_LINE);
        tmux.press("q", "[exit ");
    }
}

#[test]
#[ignore = "needs tmux"]
fn growing_log_is_followed_across_rotations() {
    let tmux = terminal();
    let whole = sample_log(1);
    let (before, after) = whole.split_at(whole.find("certificate verify failed").expect("the fault"));
    tmux.sandbox.write("node1.log", before);
    open(&tmux, "galera-rca open node1.log");
    tmux.press("Enter g", "> 1 ");
    append(&tmux, "node1.log", after);
    assert!(tmux.wait_for("new: ").contains("node1.log:1 "), "the cursor does not move");
    tmux.press("Escape g Enter", &format!("> 327 07:48:40* {ROOT_CAUSE_LINE}"));
    tmux.press("F", "following");
    fs::rename(tmux.sandbox.path("node1.log"), tmux.sandbox.path("node1.log.1")).expect("the sandbox is writable");
    append(&tmux, "node1.log", &note_line("in the new file"));
    tmux.wait_for("> 1 07:50:00 in the new file");
    tmux.press("<", ROOT_CAUSE_LINE);
    tmux.sandbox.write("node1.log.1", "");
    append(&tmux, "node1.log", &note_line("later"));
    tmux.press("g", "no longer in the file");
}

#[test]
#[ignore = "needs tmux"]
fn terminal_is_restored_after_any_exit() {
    let tmux = terminal();
    let before = tmux.modes();
    let start = || {
        open(&tmux, "sh -c 'echo $$ > pid; exec galera-rca open node3.log'");
        assert_ne!(tmux.modes(), before);
    };
    let signal = |name: &str| {
        let mut kill = Command::new("sh");
        kill.current_dir(tmux.sandbox.path("")).args(["-c", &format!("kill -{name} $(cat pid)")]);
        assert!(kill.timed_status().expect("sh runs").success());
    };
    let assert_restored = |cause: &str, prompt: &str| {
        tmux.wait_for(prompt);
        assert_eq!(tmux.modes(), before, "{cause}");
    };
    for name in "HUP INT QUIT TRAP ABRT BUS USR1 USR2 ALRM TERM XCPU XFSZ VTALRM PROF IO SYS 30".split(' ') {
        start();
        signal(name);
        assert_restored(name, "[exit 1");
    }
    for key in ["q", "C-c"] {
        start();
        tmux.press("C-z", "Stopped");
        assert_restored("suspended", "[exit 1");
        open(&tmux, "fg");
        tmux.press(key, "[exit 0]");
        assert_restored(key, "[exit 0]");
    }
    let test_binary = std::env::current_exe().expect("a path");
    tmux.enter(&format!("{PANIC_ENV_VAR}=1 '{}' --ignored --nocapture open::a_panic", test_binary.display()));
    assert_restored("a panic", "[exit 101]");
    assert!(tmux.run(&["capture-pane", "-p", "-S", "-"]).contains("this must be readable"));
}

/// This is a child process of another test, and does nothing unless that test starts it.
#[test]
#[ignore = "run inside tmux by terminal_is_restored_after_any_exit"]
fn a_panic_that_runs_no_destructor() {
    if std::env::var_os(PANIC_ENV_VAR).is_some() {
        std::mem::forget(screen::AlternateScreen::enter(true).expect("a terminal"));
        panic!("this must be readable");
    }
}

#[test]
#[ignore = "needs tmux"]
fn escape_sequences_in_a_log_do_not_reach_the_terminal() {
    let tmux = terminal();
    append(&tmux, "node1.log", &note_line("\x1b]52;c;aGk=\x07\x1b]2;taken\x07 \u{202e}大きい \u{9b}2J end"));
    open(&tmux, OPEN_ALL_LOGS);
    assert_terminal_safe(tmux.press("Enter G", r"\u{202e}大きい").as_bytes(), "the log");
    assert_terminal_safe(tmux.press("x", "LINE").as_bytes(), "its meaning");
    assert_eq!(tmux.run(&["list-buffers"]), "");
    assert!(!tmux.run(&["display", "-p", "#{pane_title}"]).contains("taken"));
}

#[test]
#[ignore = "needs tmux"]
fn key_words_are_marked_with_and_without_color() {
    let tmux = terminal();
    let reversed_key_words = Regex::new(r"\x1b\[(\d+;)*7(;\d+)*m(\x1b\[[\d;]*m)*unable to get").expect("an expression");
    let color_sequence = Regex::new(r"\x1b\[(\d+;)*[34][0-8][;m]").expect("an expression");
    for (command, has_color) in [
        (OPEN_ALL_LOGS.to_owned(), true),
        (format!("NO_COLOR=1 {OPEN_ALL_LOGS}"), false),
        (format!("{OPEN_ALL_LOGS} --color never"), false),
    ] {
        open(&tmux, &command);
        tmux.press("Enter", ROOT_CAUSE_LINE);
        let screen = tmux.run(&["capture-pane", "-p", "-e"]);
        assert_eq!(color_sequence.is_match(&screen), has_color, "{command}");
        assert!(reversed_key_words.is_match(&screen), "{command}: {screen:?}");
        tmux.press("q", "[exit 0]");
    }
}

#[test]
#[ignore = "needs tmux"]
fn open_accepts_the_options_of_analyze() {
    let tmux = terminal();
    tmux.sandbox.write("off/overrides.toml", "[rule.tls-peer-certificate-untrusted]\nenabled = false\n");
    for options in ["--rules off", "--min-severity critical", "--until 2026-11-24T07:48:39"] {
        open(&tmux, &format!("{OPEN_ALL_LOGS} {options}"));
        assert!(!tmux.press("w", "q quit").contains("cannot join:"), "{options}");
        tmux.press("q", "[exit ");
    }
    // The failure is still open, so `--since` does not hide it.
    open(&tmux, &format!("{OPEN_ALL_LOGS} --since 2026-11-24T07:49:15"));
    assert!(tmux.press("w", "q quit").contains("cannot join:"));
    tmux.press("q", "[exit ");
    open(&tmux, "galera-rca open --threads 3 --year 2019 --node tauri=node1.log");
    tmux.wait_for("1 tauri node1.log:327");
}

#[test]
fn missing_terminal_is_reported() {
    let piped = Sandbox::new().run_at_root(&["open", "samples/tls-untrusted-ca"]);
    assert!(piped.code == 2 && piped.stdout.is_empty() && piped.stderr.contains("ssh -t"), "{}", piped.stderr);
}

#[test]
#[ignore = "needs tmux"]
fn missing_log_is_reported() {
    let tmux = terminal();
    tmux.enter("galera-rca open gone.log");
    tmux.wait_for("contains no log lines [exit 2]");
    open(&tmux, &format!("{OPEN_ALL_LOGS} gone.log"));
    tmux.wait_for("incomplete input");
    assert!(tmux.press("q", "[exit 2]").contains("gone.log"));
}

fn builtin_scanner() -> Scanner {
    Scanner::new(galera_rca_builtin::rule_table(&[]).expect("built in")).expect("built in")
}

/// Reads the logs with an in-memory line index, as `open` does.
fn read_indexed(scanner: &Scanner, paths: &[std::path::PathBuf]) -> ScannedInputs {
    let mut session = Session::new(scanner);
    session.enable_index(Arc::new(InMemoryBlockStore));
    session.read(paths, &[], 1, &|_, _| {}).expect("unambiguous inputs");
    session.finish()
}

#[test]
fn every_cited_line_of_the_samples_can_be_looked_up() {
    let (scanner, mut checked) = (builtin_scanner(), 0);
    let directories = fs::read_dir(repo_root().join("samples")).expect("shipped").flatten().map(|entry| entry.path());
    for directory in directories.filter(|path| path.join("incident.toml").exists()) {
        let reading = read_indexed(&scanner, &[directory]);
        let logs: Vec<IndexedLineReader> = reading.logs.iter().cloned().map(IndexedLineReader::new).collect();
        for diagnosis in reading.document_without_details(&scanner.table).diagnoses {
            let consequences = diagnosis.explains.iter().filter_map(|consequence| Some(&consequence.first.as_ref()?.1));
            for cite in diagnosis.evidence.iter().chain(consequences).filter(|cite| reading.is_log(&cite.input)) {
                let line = logs.iter().find_map(|log| log.get(log.row_of_evidence(cite)?)).unwrap_or_default();
                assert!(line.text.contains(cite.text.trim()), "{cite:?}\n{line:?}");
                checked += 1;
            }
        }
    }
    assert!(checked > 100, "{checked}");
}

#[test]
fn viewer_does_not_panic_on_any_key_or_size() {
    let scanner = builtin_scanner();
    let readings = ["samples/incons-two-node", "samples/healthy/ctl-rolling-restart", "none"]
        .map(|path| read_indexed(&scanner, &[repo_root().join(path)]));
    let states = readings.map(|reading| (reading.document_without_details(&scanner.table), reading.logs));
    let letters = "jkJKpP<>xircy0123 bdugGhl:F/nNeEwt?q(é".chars().map(KeyCode::Char);
    let keys: Vec<_> =
        letters.chain([KeyCode::Enter, KeyCode::Esc, KeyCode::Tab, KeyCode::BackTab].repeat(4)).collect();
    let step = (proptest::sample::select(keys), 0..240u16, 0..50u16, 0..60usize);
    proptest!(ProptestConfig::with_cases(12), |(steps in proptest::collection::vec(step, 60))| {
        let mut viewer = Viewer::new(&scanner, states[0].0.clone(), states[0].1.clone());
        for (key, width, height, state) in steps {
            viewer.handle_key(key.into());
            if let Some((document, logs)) = states.get(state).cloned() {
                viewer.update(document, logs);
            }
            viewer.draw(&mut Buffer::empty(Rect::new(0, 0, width, height)));
        }
    });
}

#[test]
#[ignore = "needs tmux"]
fn terminal_is_restored_after_uncaught_signals() {
    let tmux = terminal();
    let before = tmux.modes();
    for name in ["SEGV", "ILL", "FPE", "KILL"] {
        open(&tmux, "sh -c 'echo $$ > pid; exec galera-rca open node3.log'");
        assert_ne!(tmux.modes(), before);
        // Rust's stack overflow handler swallows the first SIGSEGV that comes from `kill`, so the signal is sent
        // repeatedly.
        let kill = format!("while kill -{name} $(cat pid); do sleep 0.1; done");
        Command::new("sh").current_dir(tmux.sandbox.path("")).args(["-c", &kill]).timed_output().expect("sh runs");
        tmux.wait_until(name, || (tmux.modes() == before).then_some(()));
    }
}

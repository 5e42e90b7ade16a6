//! End-to-end tests of the binary: exit status, error messages, input and output formats, and user-defined rules.

use std::fs;
use std::io::{Read, Write};
use std::process::Stdio;

use serde_json::Value;

use crate::support::wait::{TimedChild as _, TimedCommand as _};
use crate::support::{RunOutput, Sandbox, assert_terminal_safe, lines_outside_code_blocks, read_sample, run_command};

/// A sample incident whose first diagnosis is an error.
const ERROR_SAMPLE: &str = "samples/tls-untrusted-ca";
const ERROR_RULE: &str = "tls-peer-certificate-untrusted";
/// A sample incident whose first diagnosis is only a warning.
const WARNING_SAMPLE: &str = "samples/gcache-too-small";
const HEALTHY_SAMPLE: &str = "samples/healthy/ok-tls-bootstrap-join-stop";
const FORMATS: [&str; 4] = ["text", "json", "ndjson", "markdown"];

fn node1_log() -> Vec<u8> {
    read_sample("tls-untrusted-ca/node1.log")
}

fn gz(bytes: &[u8]) -> Vec<u8> {
    let mut out = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    out.write_all(bytes).expect("in memory");
    out.finish().expect("in memory")
}

fn xz(bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    liblzma::read::XzEncoder::new(bytes, 1).read_to_end(&mut out).expect("in memory");
    out
}

fn zst(bytes: &[u8]) -> Vec<u8> {
    zstd::encode_all(bytes, 1).expect("in memory")
}

/// Asserts that the run wrote nothing to stderr, and returns it.
fn expect_no_stderr(ran: RunOutput) -> RunOutput {
    assert_eq!(ran.stderr, "");
    ran
}

#[test]
fn the_exit_status_follows_fail_on() {
    let sandbox = Sandbox::new();
    for (sample_dir, options, code) in [
        (ERROR_SAMPLE, &[][..], 1),
        (ERROR_SAMPLE, &["--fail-on", "warning"], 1),
        (ERROR_SAMPLE, &["--fail-on", "critical"], 0),
        (ERROR_SAMPLE, &["--min-severity", "critical"], 1),
        (WARNING_SAMPLE, &[], 0),
        (WARNING_SAMPLE, &["--fail-on", "warning"], 1),
        (WARNING_SAMPLE, &["--fail-on", "warning", "--min-severity", "critical"], 1),
        (HEALTHY_SAMPLE, &[], 0),
        (HEALTHY_SAMPLE, &["--fail-on", "info"], 0),
    ] {
        let ran = expect_no_stderr(sandbox.run_at_root(&[&[sample_dir], options].concat()));
        assert_eq!(ran.code, code, "{sample_dir} {options:?}");
    }
}

#[test]
fn min_severity_hides_diagnoses_but_never_calls_a_failure_healthy() {
    let sandbox = Sandbox::new();
    let all = sandbox.run_at_root(&[WARNING_SAMPLE, "--format", "json"]).json();
    let filtered = sandbox.run_at_root(&[WARNING_SAMPLE, "--format", "json", "--min-severity", "warning"]).json();
    let count = |document: &Value| document["diagnoses"].as_array().map_or(0, Vec::len);
    assert!(count(&filtered) >= 1 && count(&filtered) < count(&all));
    assert_eq!(filtered["verdict"], all["verdict"]);
    for format in ["text", "markdown"] {
        let text = sandbox.run_at_root(&[ERROR_SAMPLE, "--format", format, "--min-severity", "critical"]).text();
        assert!(text.to_lowercase().contains("failure"), "{text}");
        assert!(text.contains("--min-severity"), "{text}");
        assert!(!text.contains("HEALTHY") && !text.contains("No problems found"), "{text}");
    }
}

#[test]
fn analyze_is_the_default() {
    let sandbox = Sandbox::new();
    let (short, long) = (sandbox.run_at_root(&[ERROR_SAMPLE]), sandbox.run_at_root(&["analyze", ERROR_SAMPLE]));
    assert_eq!((short.stdout, short.code), (long.stdout, long.code));
}

#[test]
fn stdin_is_read_with_or_without_dash() {
    let sandbox = Sandbox::new();
    let named = expect_no_stderr(sandbox.run_with_input(&["-", "--format", "json"], &node1_log()));
    let piped = expect_no_stderr(sandbox.run_with_input(&["--format", "json"], &node1_log()));
    assert_eq!(named.stdout, piped.stdout);
    assert_eq!((named.first_rule().as_deref(), named.code), (Some(ERROR_RULE), 1));
    assert_eq!(named.json()["inputs"][0]["lines"], 350);
}

#[test]
fn standard_input_can_be_compressed() {
    let ran = expect_no_stderr(Sandbox::new().run_with_input(&["--format", "json"], &gz(&node1_log())));
    assert_eq!(ran.first_rule().as_deref(), Some(ERROR_RULE));
}

#[test]
fn empty_stdin_is_not_healthy() {
    let ran = Sandbox::new().run_with_input(&["--format", "json"], b"");
    assert_eq!((ran.code, &ran.json()["verdict"]), (2, &Value::from("unknown")));
    assert!(ran.stderr.contains("standard input: the input is empty"), "{}", ran.stderr);
}

#[test]
fn directory_gives_same_result_as_its_files() {
    let sandbox = Sandbox::new();
    let from_directory = sandbox.run_at_root(&[ERROR_SAMPLE, "--format", "json"]);
    let files: Vec<String> = (1..=3).map(|node| format!("{ERROR_SAMPLE}/node{node}.log")).collect();
    let files = sandbox.run_at_root(&[&files[0], &files[1], &files[2], "--format", "json"]);
    assert_eq!(from_directory.text(), files.text());
}

#[test]
fn compressed_files_read_like_plain_ones() {
    let log = node1_log();
    let summarize = |ran: &RunOutput| (ran.first_rule(), ran.json()["diagnoses"][0]["count"].clone(), ran.code);
    let sandbox = Sandbox::new();
    sandbox.write("plain/node1.log", &log);
    let plain = summarize(&expect_no_stderr(sandbox.run(&["plain/node1.log", "--format", "json"])));
    for (name, compressed) in [("node1.log.gz", gz(&log)), ("node1.log.zst", zst(&log)), ("node1.log.xz", xz(&log))] {
        sandbox.write(name, compressed);
        let ran = expect_no_stderr(sandbox.run(&[name, "--format", "json"]));
        assert_eq!(summarize(&ran), plain, "{name}");
        assert_eq!(ran.json()["inputs"][0]["lines"], 350, "{name}");
        // The compression format is detected from the contents, not from the file extension.
        let other = format!("other-{}", name.rsplit('.').next().unwrap_or_default());
        sandbox.write(&other, fs::read(sandbox.path(name)).expect("just written"));
        assert_eq!(summarize(&expect_no_stderr(sandbox.run(&[&other, "--format", "json"]))), plain, "{other}");
    }
}

#[test]
fn readable_part_of_truncated_compressed_file_is_analyzed() {
    let sandbox = Sandbox::new();
    for (name, compressed) in
        [("a.log.gz", gz(&node1_log())), ("b.log.zst", zst(&node1_log())), ("c.log.xz", xz(&node1_log()))]
    {
        sandbox.write(name, &compressed[..compressed.len() - compressed.len() / 50 - 9]);
        let ran = sandbox.run(&[name, "--format", "json"]);
        assert_eq!(ran.code, 2, "{name}");
        assert!(ran.stderr.contains("compressed data is truncated"), "{name}: {}", ran.stderr);
        assert_eq!(ran.stderr.lines().count(), 1, "{}", ran.stderr);
        let input = &ran.json()["inputs"][0];
        assert!(input["problems"][0].as_str().is_some_and(|text| text.contains("is truncated")), "{input}");
    }
    let ran = sandbox.run(&["a.log.gz", "--format", "json"]);
    assert_eq!(ran.first_rule().as_deref(), Some(ERROR_RULE), "the fault is in the readable part");
}

/// Each input must produce exactly one error message, which contains the text listed with it.
#[test]
fn non_log_input_is_reported_and_never_healthy() {
    let sandbox = Sandbox::new();
    sandbox.write("empty.log", "");
    sandbox.write("program.log", [&b"\x7fELF\x02\x01\x01"[..], &[0, 7, 200, 3, 255].repeat(900)].concat());
    sandbox.write("noise.log", (0..4000u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 13) as u8).collect::<Vec<_>>());
    sandbox.write("prose.log", "Dear diary,\nthe cluster is down again.\n");
    sandbox.write("utf32.log", b"\xff\xfe\0\0x\0\0\0");
    sandbox.write("nothing/my.cnf", "[mysqld]\n");
    sandbox.write("bad.log.gz", [&gz(&node1_log())[..30], b"garbage that is not deflate at all"].concat());
    for (input, message) in [
        ("empty.log", "is empty"),
        ("program.log", "a program, library or core dump"),
        ("noise.log", "binary data"),
        ("prose.log", "does not look like a database log"),
        ("utf32.log", "UTF-32LE"),
        ("nothing", "no log file in this directory"),
        ("absent.log", "no such file or directory"),
        ("bad.log.gz", "compressed data"),
    ] {
        for format in FORMATS {
            let ran = sandbox.run(&[input, "--format", format]);
            assert_eq!(ran.code, 2, "{input}");
            assert!(ran.stderr.starts_with(&format!("galera-rca: {input}: ")), "{}", ran.stderr);
            assert!(ran.stderr.contains(message), "{input}: {}", ran.stderr);
            assert_eq!(ran.stderr.lines().count(), 1, "{}", ran.stderr);
            let text = ran.text();
            if format == "text" {
                assert_eq!(text, "", "a report on {input} would only repeat the error message");
                continue;
            }
            assert!(text.to_lowercase().contains("unknown"), "{input} {format}: {text}");
            assert!(!text.to_lowercase().contains("healthy"), "{input} {format}: {text}");
            assert!(!text.contains("No problems found"), "{input} {format}: {text}");
            assert!(text.contains(message), "{input} {format} leaves the reason out: {text}");
        }
    }
}

#[cfg(unix)]
#[test]
fn permission_denied_is_reported() {
    use std::os::unix::fs::PermissionsExt as _;
    let sandbox = Sandbox::new();
    let path = sandbox.write("secret.log", node1_log());
    fs::set_permissions(&path, fs::Permissions::from_mode(0o000)).expect("own file");
    let ran =
        if fs::read(&path).is_ok() { run_as_nobody(&sandbox, "secret.log") } else { sandbox.run(&["secret.log"]) };
    assert_eq!(ran.code, 2, "{}", ran.stderr);
    assert!(ran.stderr.contains("secret.log: permission denied"), "{}", ran.stderr);
}

/// Runs a copy of the binary as the user `nobody`, because file permissions do not restrict root.
#[cfg(unix)]
fn run_as_nobody(sandbox: &Sandbox, input: &str) -> RunOutput {
    use std::os::unix::fs::PermissionsExt as _;
    use std::os::unix::process::CommandExt as _;
    const NOBODY: u32 = 65_534;
    let copy = sandbox.path("galera-rca");
    fs::copy(env!("CARGO_BIN_EXE_galera-rca"), &copy).expect("a copy");
    let directory = copy.parent().expect("a folder");
    fs::set_permissions(directory, fs::Permissions::from_mode(0o755)).expect("own folder");
    let mut command = std::process::Command::new(&copy);
    let output =
        command.arg(input).current_dir(directory).env_clear().uid(NOBODY).gid(NOBODY).timed_output().expect("it runs");
    let err = String::from_utf8_lossy(&output.stderr).into_owned();
    RunOutput { code: output.status.code().unwrap_or(-1), stdout: output.stdout, stderr: err }
}

#[test]
fn one_bad_input_does_not_hide_the_others() {
    let sandbox = Sandbox::new();
    sandbox.write("node1.log", node1_log());
    sandbox.write("empty.log", "");
    let ran = sandbox.run(&["node1.log", "absent.log", "empty.log", "--format", "json"]);
    assert_eq!(ran.code, 2);
    assert_eq!(ran.first_rule().as_deref(), Some(ERROR_RULE));
    assert_eq!(ran.stderr.lines().count(), 2, "{}", ran.stderr);
    // A reader who has only the JSON document must see which inputs were not read.
    let document = ran.json();
    let inputs = document["inputs"].as_array().expect("a list");
    let names: Vec<&str> = inputs.iter().filter_map(|input| input["name"].as_str()).collect();
    assert_eq!(names, ["absent.log", "empty.log", "node1.log"]);
    assert_eq!(inputs[0]["problems"].as_array().map(Vec::len), Some(1));
}

#[test]
fn empty_file_among_others_is_not_an_error() {
    let sandbox = Sandbox::new();
    sandbox.write("node1.log", read_sample("healthy/ok-tls-bootstrap-join-stop/node1.log"));
    sandbox.write("node2.log", "");
    let ran = sandbox.run(&["node1.log", "node2.log"]);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
    assert!(ran.stderr.contains("node2.log: the input is empty"), "{}", ran.stderr);
}

#[test]
fn partly_read_logs_are_not_called_healthy() {
    let sandbox = Sandbox::new();
    let log = read_sample("healthy/ok-tls-bootstrap-join-stop/node1.log");
    sandbox.write("node1.log", &log);
    let compressed = gz(&log);
    sandbox.write("cut.log.gz", &compressed[..compressed.len() / 2]);
    for format in FORMATS {
        let ran = sandbox.run(&["cut.log.gz", "--format", format]);
        assert_eq!(ran.code, 2);
        let text = ran.text().to_lowercase();
        assert!(text.contains("unknown") && text.contains("is truncated"), "{text}");
        assert!(!text.contains("healthy"), "{text}");
    }
    for format in ["text", "markdown"] {
        let ran = sandbox.run(&["node1.log", "node9.log", "--format", format]);
        assert_eq!(ran.code, 2);
        assert!(
            ran.text().split_whitespace().collect::<Vec<_>>().join(" ").contains("some input could not be read"),
            "{}",
            ran.text()
        );
        assert!(ran.text().contains("node9.log: no such file"), "{}", ran.text());
    }
}

#[test]
fn a_node_can_be_named() {
    let sandbox = Sandbox::new();
    for node in 1..=3 {
        sandbox.write(&format!("log-{node}"), read_sample(&format!("tls-untrusted-ca/node{node}.log")));
    }
    let ran = expect_no_stderr(sandbox.run(&[
        "--node",
        "alpha=log-1",
        "--node=beta=log-2",
        "--node",
        "gamma=log-3",
        "--format",
        "json",
    ]));
    let document = ran.json();
    let names: Vec<&str> = document["cluster"]["nodes"]
        .as_array()
        .expect("a list")
        .iter()
        .filter_map(|node| node["name"].as_str())
        .collect();
    assert_eq!(names, ["alpha", "beta", "gamma"]);
    assert_eq!(document["diagnoses"][0]["node"], "gamma");
}

#[test]
fn malformed_node_option_is_explained() {
    let ran = Sandbox::new().run(&["--node", "alpha"]);
    assert_eq!(ran.code, 2);
    assert!(ran.stderr.contains("NAME=FILE"), "{}", ran.stderr);
}

/// Splits one log into two rotated files, one of them compressed, and a current file. Returns their names, oldest
/// first. The unsplit log is written to `whole/error.log`.
fn write_rotated_log() -> (Sandbox, [&'static str; 3]) {
    let log = String::from_utf8(read_sample("tls-untrusted-ca/node1.log")).expect("UTF-8");
    let lines: Vec<&str> = log.split_inclusive('\n').collect();
    let entry_starts: Vec<usize> = (0..lines.len()).filter(|index| lines[*index].starts_with("2026-")).collect();
    let (first, second) = (entry_starts[entry_starts.len() / 3], entry_starts[entry_starts.len() * 2 / 3]);
    let sandbox = Sandbox::new();
    sandbox.write("error.log.2.gz", gz(lines[..first].concat().as_bytes()));
    sandbox.write("error.log.1", lines[first..second].concat());
    sandbox.write("error.log", lines[second..].concat());
    sandbox.write("whole/error.log", &log);
    (sandbox, ["error.log.2.gz", "error.log.1", "error.log"])
}

#[test]
fn rotated_files_are_one_log_in_order_of_time() {
    let (sandbox, [oldest, middle, newest]) = write_rotated_log();
    let whole = expect_no_stderr(sandbox.run(&["whole/error.log", "--format", "json"])).json();
    let joined = expect_no_stderr(sandbox.run(&[newest, oldest, middle, "--format", "json"])).json();
    for key in ["rule", "node", "count", "first_seen", "last_seen", "explains", "confidence"] {
        assert_eq!(joined["diagnoses"][0][key], whole["diagnoses"][0][key], "{key}");
    }
    assert_eq!(joined["cluster"], whole["cluster"]);
    assert_eq!(joined["inputs"].as_array().map(Vec::len), Some(3));
}

#[test]
fn output_does_not_depend_on_argument_order() {
    let (sandbox, [a, b, c]) = write_rotated_log();
    for format in FORMATS {
        let outputs = [[a, b, c], [c, b, a], [b, c, a], [b, a, c]]
            .map(|order| expect_no_stderr(sandbox.run(&[&order[..], &["--format", format]].concat())).text());
        for other in &outputs[1..] {
            assert_eq!(&outputs[0], other, "{format}");
        }
    }
    let nodes: Vec<String> = (1..=3).map(|node| format!("{ERROR_SAMPLE}/node{node}.log")).collect();
    let forward = sandbox.run_at_root(&[&nodes[0], &nodes[1], &nodes[2]]);
    let backward = sandbox.run_at_root(&[&nodes[2], &nodes[0], &nodes[1]]);
    assert_eq!(forward.text(), backward.text());
}

#[test]
fn output_does_not_depend_on_thread_count() {
    let sandbox = Sandbox::new();
    let single_threaded = sandbox.run_at_root(&[ERROR_SAMPLE, WARNING_SAMPLE, "--threads", "1", "--format", "json"]);
    let multi_threaded = sandbox.run_at_root(&[ERROR_SAMPLE, WARNING_SAMPLE, "--threads", "7", "--format", "json"]);
    assert_eq!(single_threaded.text(), multi_threaded.text());
}

#[test]
fn time_window_limits_findings() {
    let sandbox = Sandbox::new();
    let run = |options: &[&str]| {
        expect_no_stderr(sandbox.run_at_root(&[&[ERROR_SAMPLE, "--format", "json"], options].concat()))
    };
    let count = |ran: &RunOutput| ran.json()["diagnoses"][0]["count"].as_u64();
    let all = run(&[]);
    let until = run(&["--until", "2026-11-24T07:48:50"]);
    let since = run(&["--since", "2026-11-24 07:48:51"]);
    assert!(count(&until) < count(&all));
    assert_eq!(count(&since), count(&all), "an open failure keeps its earlier lines");
    let healthy = run(&["--until", "2026-11-24T07:48:35"]);
    assert_eq!((healthy.json()["verdict"].as_str(), healthy.code), (Some("healthy"), 0));
    let bad = sandbox.run_at_root(&[ERROR_SAMPLE, "--since", "soon"]);
    assert_eq!(bad.code, 2);
    assert!(bad.stderr.contains("invalid time 'soon'") && bad.stderr.contains("3h"), "{}", bad.stderr);
    // A negative duration looks like an option and must not be parsed as one.
    let relative = expect_no_stderr(sandbox.run_at_root(&[ERROR_SAMPLE, "--since", "-9000000h"]));
    assert_eq!(relative.code, 1);
}

#[test]
fn empty_time_window_is_not_healthy() {
    let sandbox = Sandbox::new();
    let recovered = "samples/kill9-one-restart";
    for (input, option) in [(ERROR_SAMPLE, "--until=2026-11-24T07:00"), (recovered, "--since=2026-11-25")] {
        for format in FORMATS {
            let ran = sandbox.run_at_root(&[input, option, "--format", format]);
            assert_eq!(ran.code, 2, "{option}");
            assert!(ran.stderr.contains("the logs have no lines in the time range"), "{}", ran.stderr);
            let text = ran.text().to_lowercase();
            assert!(text.contains("unknown") && !text.contains("healthy"), "{text}");
            assert!(text.contains("no lines in the requested"), "{text}");
        }
    }
    let reversed = sandbox.run_at_root(&[ERROR_SAMPLE, "--since", "2026-11-25", "--until", "2026-11-24"]);
    assert_eq!((reversed.code, reversed.text().as_str()), (2, ""));
    assert!(reversed.stderr.contains("is later than --until"), "{}", reversed.stderr);
}

#[test]
fn a_large_log_reads_the_same_on_any_number_of_threads() {
    let sandbox = Sandbox::new();
    let lines = read_sample("healthy/ctl-rolling-restart/node1.log").repeat(20);
    sandbox.write("node1.log", [&lines[..], &read_sample("kill9-one-restart/node3.log"), &lines].concat());
    let run = |threads| expect_no_stderr(sandbox.run(&["node1.log", "--format", "json", "--threads", threads])).text();
    let single_threaded = run("1");
    assert_eq!(single_threaded, run("2"));
    assert_eq!(single_threaded, run("9"));
}

#[cfg(target_os = "linux")]
#[test]
fn write_error_on_full_disk_is_reported() {
    for arguments in [&[ERROR_SAMPLE][..], &["rules", "list"]] {
        let full = fs::OpenOptions::new().write(true).open("/dev/full").expect("a device");
        let output = std::process::Command::new(env!("CARGO_BIN_EXE_galera-rca"))
            .args(arguments)
            .current_dir(crate::support::repo_root())
            .stdin(Stdio::null())
            .stdout(full)
            .timed_output()
            .expect("the binary runs");
        assert_eq!(output.status.code(), Some(2));
        assert!(String::from_utf8_lossy(&output.stderr).contains("No space left on device"));
    }
}

#[test]
fn empty_files_of_unknown_kind_in_a_directory_are_not_opened() {
    let sandbox = Sandbox::new();
    sandbox.write("logs/kmsg", "");
    sandbox.write("logs/node1.log", node1_log());
    let ran = expect_no_stderr(sandbox.run(&["logs", "--format", "json"]));
    assert_eq!(ran.json()["inputs"].as_array().map(Vec::len), Some(1));
}

#[test]
fn the_year_of_syslog_can_be_given() {
    let sandbox = Sandbox::new();
    sandbox.write(
        "syslog",
        "Nov 24 07:43:16 db1 mariadbd[812]: WSREP: x\n\
         Nov 24 07:43:17 db1 kernel: [91.5] Out of memory: Killed process 812 (mariadbd) total-vm:1kB, anon-rss:1kB\n\
         Nov 24 07:43:18 db1 systemd[1]: mariadb.service: Main process exited, code=killed, status=9/KILL\n",
    );
    for year in ["2019", "2031"] {
        let ran = sandbox.run(&["syslog", "--year", year, "--format", "json"]);
        let document = ran.json();
        let first = &document["diagnoses"][0];
        assert!(first["first_seen"].as_str().is_some_and(|time| time.starts_with(year)), "{first} {}", ran.stderr);
    }
    assert_eq!(sandbox.run(&["syslog", "--year", "19"]).code, 2);
}

/// Commands and file locations are never wrapped, so that they can be copied. All other lines must fit.
#[test]
fn the_text_report_fits_the_width() {
    let sandbox = Sandbox::new();
    for sample_dir in
        [ERROR_SAMPLE, WARNING_SAMPLE, "samples/join-4567-rejected", "samples/incons-two-node", HEALTHY_SAMPLE]
    {
        let document = sandbox.run_at_root(&[sample_dir, "--format", "json"]).json();
        let mut unbroken: Vec<String> = Vec::new();
        collect_strings(
            &document["diagnoses"],
            &["run", "check", "lookup_command", "input", "on", "rule"],
            &mut unbroken,
        );
        collect_strings(&document["now"], &["run"], &mut unbroken);
        let fix_lines = document["fix"]["lines"].as_array().into_iter().flatten();
        unbroken.extend(fix_lines.filter_map(|line| line.as_str().map(str::to_owned)));
        // Inside a sentence, a command stays on one line so that it can be pasted, and an assignment is one word.
        let mut steps = Vec::new();
        collect_strings(&document["diagnoses"], &["step"], &mut steps);
        for step in &steps {
            let commands = step.split('`').skip(1).step_by(2);
            let assignment = step.split_once(" SET GLOBAL ").and_then(|(_, rest)| rest.split(' ').next());
            unbroken.extend(commands.chain(assignment).map(str::to_owned));
        }
        for width in [20, 40, 80, 200] {
            let text = expect_no_stderr(sandbox.run_at_root(&[sample_dir, "--width", &width.to_string()])).text();
            for line in text.lines().filter(|line| line.chars().count() > width.max(40)) {
                // A command is wrapped only between its words.
                let words = line[10..].trim_matches([' ', '\\']);
                let is_exempt = line.contains(sample_dir)
                    || unbroken
                        .iter()
                        .any(|text| !text.is_empty() && (line.contains(text.as_str()) || text.contains(words)));
                assert!(is_exempt, "{sample_dir}, {width} columns: {line:?}");
            }
        }
        let wide = sandbox.run_at_root(&[sample_dir, "--width", "200"]).text().lines().count();
        let narrow = sandbox.run_at_root(&[sample_dir, "--width", "40"]).text().lines().count();
        assert!(wide < narrow, "{sample_dir}");
    }
    assert_eq!(sandbox.run_at_root(&[ERROR_SAMPLE, "--width", "5"]).code, 2);
    let eighty = sandbox.run_at_root(&[ERROR_SAMPLE, "--width", "80"]).stdout;
    assert_eq!(sandbox.run_at_root(&[ERROR_SAMPLE]).stdout, eighty, "80 columns without a terminal");
    let columns =
        run_command(sandbox.command().current_dir(crate::support::repo_root()).env("COLUMNS", "200").arg(ERROR_SAMPLE));
    assert_eq!(columns.stdout, sandbox.run_at_root(&[ERROR_SAMPLE, "--width", "200"]).stdout);
}

fn collect_strings(value: &Value, keys: &[&str], out: &mut Vec<String>) {
    match value {
        Value::Array(list) => list.iter().for_each(|item| collect_strings(item, keys, out)),
        Value::Object(map) => {
            for (key, field) in map {
                match field.as_str() {
                    Some(text) if keys.contains(&key.as_str()) => out.push(text.to_owned()),
                    _ => collect_strings(field, keys, out),
                }
            }
        }
        _ => {}
    }
}

#[test]
fn color_is_used_only_when_requested() {
    let sandbox = Sandbox::new();
    let has_color = |ran: RunOutput| ran.stdout.contains(&0x1b);
    assert!(!has_color(sandbox.run_at_root(&[ERROR_SAMPLE])), "no color without a terminal");
    assert!(has_color(sandbox.run_at_root(&[ERROR_SAMPLE, "--color", "always"])));
    assert!(!has_color(sandbox.run_at_root(&[ERROR_SAMPLE, "--color", "never"])));
    let at_root = |name: &str, value: &str, color: &str| {
        run_command(sandbox.command().current_dir(crate::support::repo_root()).env(name, value).args([
            ERROR_SAMPLE,
            "--color",
            color,
        ]))
    };
    assert!(!has_color(at_root("NO_COLOR", "1", "auto")));
    assert!(has_color(at_root("NO_COLOR", "1", "always")), "--color overrides NO_COLOR");
    for format in ["json", "ndjson", "markdown"] {
        assert!(!has_color(sandbox.run_at_root(&[ERROR_SAMPLE, "--color", "always", "--format", format])), "{format}");
    }
}

#[test]
fn color_does_not_change_the_text() {
    let sandbox = Sandbox::new();
    let plain = sandbox.run_at_root(&[ERROR_SAMPLE]).text();
    let colored = sandbox.run_at_root(&[ERROR_SAMPLE, "--color", "always"]).text();
    let mut stripped = String::new();
    for (index, part) in colored.split('\x1b').enumerate() {
        stripped.push_str(if index == 0 { part } else { part.split_once('m').map_or(part, |(_, rest)| rest) });
    }
    assert_eq!(stripped, plain);
}

#[test]
fn ndjson_has_same_content_as_json() {
    let sandbox = Sandbox::new();
    let document = sandbox.run_at_root(&[WARNING_SAMPLE, "--format", "json"]).json();
    let text = sandbox.run_at_root(&[WARNING_SAMPLE, "--format", "ndjson"]).text();
    let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).expect("an object a line")).collect();
    assert_eq!(lines[0]["type"], "summary");
    assert_eq!(lines[0]["schema"], document["schema"]);
    assert_eq!(lines[0]["verdict"], document["verdict"]);
    for (r#type, key) in [
        ("input", "inputs"),
        ("diagnosis", "diagnoses"),
        ("unexplained", "unexplained"),
        ("missing_evidence", "missing_evidence"),
        ("benign", "benign"),
    ] {
        let mut of_type: Vec<Value> = lines.iter().filter(|line| line["type"] == r#type).cloned().collect();
        for line in &mut of_type {
            line.as_object_mut().expect("an object").remove("type");
        }
        assert_eq!(Value::from(of_type), document[key], "{type}");
    }
}

#[test]
fn document_keys_are_declared_in_schema() {
    let sandbox = Sandbox::new();
    let schema = sandbox.run(&["rules", "schema", "--of", "diagnosis"]).json();
    let document = sandbox.run_at_root(&[ERROR_SAMPLE, "--format", "json"]).json();
    let known = schema["properties"].as_object().expect("properties");
    for key in document.as_object().expect("an object").keys() {
        assert!(known.contains_key(key), "{key}");
    }
    assert_eq!(document["schema"], "galera-rca/diagnosis/1");
}

/// `galera-rca … | head` must exit without an error message.
#[test]
fn closed_pipe_is_not_an_error() {
    let sandbox = Sandbox::new();
    let sample_path = format!("{}/{ERROR_SAMPLE}", crate::support::repo_root().display());
    for arguments in [
        &[&sample_path[..]][..],
        &[&sample_path, "--format", "json"],
        &[&sample_path, "--format", "ndjson"],
        &[&sample_path, "--format", "markdown"],
        &["rules", "list"],
        &["rules", "export"],
        &["rules", "schema"],
        &["rules", "events"],
        &["--help"],
    ] {
        let mut child = std::process::Command::new(env!("CARGO_BIN_EXE_galera-rca"))
            .args(arguments)
            .env("HOME", sandbox.path(""))
            .env("XDG_CONFIG_HOME", sandbox.path(""))
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the binary runs");
        drop(child.stdout.take());
        let output = child.timed_wait_with_output().expect("it ends");
        assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{arguments:?}");
        assert!(matches!(output.status.code(), Some(0 | 1)), "{arguments:?}: {}", output.status);
    }
}

/// Terminal escapes, bidirectional controls, HTML and Markdown that a hostile client, peer or file name can put into a
/// log.
const HOSTILE_TEXT: &str = "\x1b[2J\x1b]0;title\x07\x1b]52;c;aGk=\x07\u{9b}31m\x7f\x08\0\u{202e}cod\u{2066}e\u{200f}\u{2028}\
    <script>alert(1)</script><img src=x onerror=alert(1)>![x](http://evil.example/x)[x](javascript:alert)|*b*_i_`c`\n";

fn hostile_log() -> Vec<u8> {
    let payload = HOSTILE_TEXT.trim_end();
    let mut log = Vec::new();
    for text in [
        format!("2026-11-24  7:48:30 0 [Note] Starting MariaDB {payload} as process 1"),
        format!(
            "2026-11-24  7:48:30 0 [Note] WSREP: Server no{payload}de connected to cluster at position x with ID y"
        ),
        "2026-11-24  7:48:31 2 [Note] WSREP: Server status change disconnected -> connected".to_owned(),
        format!("2026-11-24  7:48:31 0 [Note] WSREP: gcomm: connecting to group '{payload}', peer '{payload}:4567'"),
        format!("2026-11-24  7:48:39 0 [ERROR] WSREP: something new {payload}"),
        format!("2026-11-24  7:48:40 0 [Warning] nobody knows ````` ```` {payload}"),
        format!(
            "2026-11-24  7:48:40 0 [ERROR] WSREP: wsrep_load(): dlopen(): /usr/lib/{payload}.so: cannot open shared object file: No such file or directory"
        ),
        format!("2026-11-24  7:48:40 0 [ERROR] WSREP: Unrecognized parameter '{payload}'"),
        format!("2026-11-24  7:48:40 0 [Note] WSREP: handshake failed, my group: '{payload}', peer group: '{payload}'"),
        format!(
            "2026-11-24  7:48:40 2 [ERROR] Slave SQL: Could not execute Write_rows_v1 event on table {payload}.t; Duplicate entry '{payload}' for key 'PRIMARY', Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's master log FIRST, end_log_pos 160, Internal MariaDB error code: 1062"
        ),
        format!(
            "2026-11-24  7:48:41 0 [ERROR] WSREP: Bad value '{payload}' for SSL parameter 'socket.ssl_key': 1: 'error:05800074:x509 certificate routines::key values mismatch'"
        ),
    ] {
        log.extend(text.into_bytes());
        log.push(b'\n');
    }
    log.extend(b"2026-11-24  7:48:42 0 [ERROR] WSREP: broken \xff\xfe\xc3 \xf0\x9f text \x80\x9b\n");
    log.extend(b"2026-11-24  7:48:43 0 [ERROR] InnoDB: The Auto-extending data file './ib\x1b[1mdata1' is of a different size 1 pages than specified by innodb_data_file_path\n");
    log
}

/// Asserts that log text has produced no HTML tag or unescaped Markdown syntax outside of code spans and blocks.
fn assert_inert_markdown(markdown: &str) {
    for line in lines_outside_code_blocks(markdown) {
        assert!(!line.contains('<'), "a tag: {line:?}");
        let plain = line.replace(r"\\", "");
        let has_unescaped = |marks| plain.match_indices(marks).any(|(offset, _)| !plain[..offset].ends_with('\\'));
        for marks in ["[", "]", "*b*", "_i_", "`c`"] {
            assert!(!has_unescaped(marks), "a bare {marks} in {line:?}");
        }
    }
}

#[test]
fn hostile_text_is_escaped_in_all_formats() {
    let sandbox = Sandbox::new();
    let hostile_name = "no\u{1b}[31mde\u{202e}\u{9b}<b>`x`.log";
    sandbox.write("node1.log", hostile_log());
    sandbox.write(hostile_name, node1_log());
    let node_argument = "al\u{1b}[31mpha\u{202e}\u{9b}\u{7f}<i>=node1.log";
    for format in FORMATS {
        for arguments in [&["node1.log"][..], &[hostile_name], &["node1.log", hostile_name], &["--node", node_argument]]
        {
            let ran = sandbox.run(&[arguments, &["--format", format]].concat());
            let context = format!("{format} of {arguments:?}");
            assert!(ran.code == 1, "{context}: {}", ran.stderr);
            assert_terminal_safe(&ran.stdout, &context);
            assert_terminal_safe(ran.stderr.as_bytes(), &context);
            if format == "markdown" {
                assert_inert_markdown(&ran.text());
            }
        }
    }
    let text = sandbox.run(&["node1.log"]).text();
    assert!(text.contains(r"\x9b31m\x7f"), "shown as an escape: {text}");
}

#[test]
fn messages_about_hostile_names_are_harmless() {
    let sandbox = Sandbox::new();
    for name in ["ab\u{1b}[2Jsent\u{202e}\u{9b}.log", "--\u{1b}[2J", "--since=\u{1b}[2J"] {
        let ran = sandbox.run(&[name]);
        assert_eq!(ran.code, 2);
        assert_terminal_safe(ran.stderr.as_bytes(), name);
        assert_terminal_safe(&ran.stdout, name);
    }
}

#[test]
fn very_long_line_is_truncated_and_reported() {
    let sandbox = Sandbox::new();
    let mut log = node1_log();
    log.extend(b"2026-11-24  7:50:00 0 [ERROR] WSREP: new and long \x1b[2J");
    log.extend(std::iter::repeat_n(&b"\x1b\0A<\xff"[..], 2 << 20).flatten());
    log.extend(b"\n2026-11-24  7:50:01 0 [Note] WSREP: after it\n");
    sandbox.write("node1.log", log);
    for format in FORMATS {
        let ran = sandbox.run(&["node1.log", "--format", format]);
        assert_eq!(ran.code, 1, "{}", ran.stderr);
        assert!(ran.stderr.contains("1 line over 1 MiB (first at line 351)"), "{}", ran.stderr);
        assert_terminal_safe(&ran.stdout, format);
        assert!(ran.stdout.len() < 1 << 20, "{format}: {} bytes", ran.stdout.len());
        assert!(ran.text().contains(ERROR_RULE) || format == "text");
    }
}

const USER_RULE: &str = r#"
id = "site-widget-broken"
title = "The widget is broken"
area = "site"
severity = "critical"
role = "cause"

[[match]]
regex = '''WIDGET: part (?<part>\w+) of the widget is broken'''

[captures]
part = "word"

[diagnosis]
cause = "The part {part} of the widget on {node} is broken."
why = "Widgets have parts, and parts break."
impact = "Nothing that needs the widget works."

[[verify]]
run = "ls -l /opt/widget/{part}"
on = "this"
confirms = "the file is not there"
refutes = "the file is there"

[[remedy]]
step = "Buy a new widget."
risk = "low"

[[source]]
page = "The widget's manual, chapter 1"

[[example]]
origin.lab = "Widget 1.0"
log = '''2026-11-24  7:48:40 0 [ERROR] WIDGET: part knob of the widget is broken'''
[example.captures]
part = "knob"

[[counter_example]]
log = '''2026-11-24  7:48:40 0 [Note] WIDGET: part knob of the widget is fine'''
"#;

const WIDGET_LINE: &str = "2026-11-24  7:48:40 0 [ERROR] WIDGET: part knob of the widget is broken\n";

#[test]
fn user_rules_extend_built_in_rules() {
    let sandbox = Sandbox::new();
    sandbox.write("mine/site/site-widget-broken.toml", USER_RULE);
    sandbox.write("node1.log", [&node1_log()[..], WIDGET_LINE.as_bytes()].concat());
    let without = sandbox.run(&["node1.log", "--format", "json"]).json();
    assert_eq!(without["unexplained"].as_array().map(Vec::len), Some(1), "{}", without["unexplained"]);
    let with = expect_no_stderr(sandbox.run(&["node1.log", "--format", "json", "--rules", "mine"])).json();
    assert_eq!(with["diagnoses"][1]["rule"], "site-widget-broken");
    assert_eq!(with["diagnoses"][1]["cause"], "The part knob of the widget on node1 is broken.");
    assert_eq!(with["diagnoses"][1]["verify"][0]["run"], "sudo ls -l /opt/widget/knob");
    assert_eq!(with["diagnoses"][0]["rule"], ERROR_RULE, "the built-in rule explains an outage, so it stays first");
}

#[test]
fn rules_in_config_directory_are_loaded() {
    let sandbox = Sandbox::new();
    sandbox.write_config("galera-rca/rules/site-widget-broken.toml", USER_RULE);
    let ran = expect_no_stderr(sandbox.run_with_input(&["--format", "json"], WIDGET_LINE.as_bytes()));
    assert_eq!(ran.first_rule().as_deref(), Some("site-widget-broken"));
    assert!(sandbox.run(&["rules", "list"]).text().contains("The widget is broken"));
}

#[test]
fn overrides_disable_rules_and_change_severity() {
    let sandbox = Sandbox::new();
    sandbox.write("off/overrides.toml", format!("[rule.{ERROR_RULE}]\nenabled = false\n"));
    sandbox.write("level/overrides.toml", format!("[rule.{ERROR_RULE}]\nseverity = \"info\"\n"));
    sandbox.write("wrong/overrides.toml", "[rule.tls-no-such]\nenabled = false\n");
    let run = |directory: &str| {
        sandbox.run_at_root(&[
            ERROR_SAMPLE,
            "--format",
            "json",
            "--rules",
            &sandbox.path(directory).display().to_string(),
        ])
    };
    let off = expect_no_stderr(run("off")).json();
    assert!(off["diagnoses"].as_array().expect("a list").iter().all(|diagnosis| diagnosis["rule"] != ERROR_RULE));
    let level = expect_no_stderr(run("level")).json();
    let changed =
        level["diagnoses"].as_array().expect("a list").iter().find(|diagnosis| diagnosis["rule"] == ERROR_RULE);
    assert_eq!(changed.map(|diagnosis| diagnosis["severity"].clone()), Some(Value::from("info")));
    let wrong = run("wrong");
    assert_eq!(wrong.code, 2);
    assert!(wrong.stderr.contains("unknown rule 'tls-no-such'"), "{}", wrong.stderr);
    assert!(wrong.stderr.contains("line 1, column 7"), "{}", wrong.stderr);
}

#[test]
fn invalid_rule_file_is_reported_with_position() {
    let sandbox = Sandbox::new();
    for (name, text, position, expected) in [
        ("syntax", USER_RULE.replace("role = \"cause\"", "role = cause"), "line 6, column 8", "role"),
        ("value", USER_RULE.replace("\"critical\"", "\"fatal\""), "line 5, column 12", "fatal"),
        ("key", USER_RULE.replace("[diagnosis]", "[diagnosis]\nreason = \"x\""), "line 15, column 1", "reason"),
        (
            "literal",
            USER_RULE.replace("WIDGET: part (?<part>\\w+) of the widget is broken", "(?<part>\\w+)"),
            "line 9, column 12",
            "literal",
        ),
        ("regex", USER_RULE.replace("(?<part>", "(?<part"), "line 9, column 12", "regex"),
    ] {
        sandbox.write(&format!("{name}/site-widget-broken.toml"), text);
        for command in [&["rules", "list"][..], &["-"]] {
            let ran = sandbox.run(&[command, &["--rules", name]].concat());
            assert_eq!(ran.code, 2, "{name}");
            assert!(ran.stderr.contains(&format!("{name}/site-widget-broken.toml")), "{name}: {}", ran.stderr);
            assert!(ran.stderr.contains(position), "{name}: {}", ran.stderr);
            assert!(ran.stderr.contains(expected), "{name}: {}", ran.stderr);
            assert_eq!(ran.text(), "", "{name}: no report from half of the rules");
        }
    }
    let ran = sandbox.run(&["rules", "list", "--rules", "absent"]);
    assert_eq!(ran.code, 2);
    assert!(ran.stderr.contains("absent"), "{}", ran.stderr);
}

#[test]
fn rules_can_be_listed_and_shown() {
    let sandbox = Sandbox::new();
    let list = expect_no_stderr(sandbox.run(&["rules", "list"])).text();
    assert!(list.lines().count() > 300);
    let line = list.lines().find(|line| line.starts_with(ERROR_RULE)).expect("it is listed");
    assert!(line.contains("error") && line.contains("cause") && line.contains("CA"), "{line}");
    let tls = expect_no_stderr(sandbox.run(&["rules", "list", "--area", "tls"])).text();
    assert!(tls.lines().count() > 10 && tls.lines().count() < list.lines().count());
    let show = expect_no_stderr(sandbox.run(&["rules", "show", ERROR_RULE])).text();
    let parsed: toml::Table = show.parse().expect("a rule file");
    assert_eq!(parsed["id"].as_str(), Some(ERROR_RULE));
    let unknown = sandbox.run(&["rules", "show", "tls-peer-certificate-untrustd"]);
    assert_eq!(unknown.code, 2);
    assert!(unknown.stderr.contains(ERROR_RULE), "the nearest one is named: {}", unknown.stderr);
}

#[test]
fn unknown_area_is_reported() {
    let ran = Sandbox::new().run(&["rules", "list", "--area", "tsl"]);
    assert_eq!(ran.code, 2);
    assert!(ran.stderr.contains("tsl") && ran.stderr.contains("tls"), "{}", ran.stderr);
}

#[test]
fn every_rule_that_a_report_names_can_be_shown() {
    let sandbox = Sandbox::new();
    let shown = expect_no_stderr(sandbox.run(&["rules", "show", "node-killed"])).text();
    sandbox.write("again/node-killed.toml", &shown);
    let ran = expect_no_stderr(sandbox.run(&["rules", "show", "node-killed", "--rules", "again"])).text();
    let body = |text: &str| text.lines().skip(1).collect::<Vec<_>>().join("\n");
    assert_eq!(body(&ran), body(&shown), "what is shown can be used as a rule file");
}

#[test]
fn rule_examples_run_as_tests() {
    let sandbox = Sandbox::new();
    let all = sandbox.run(&["rules", "test"]);
    assert_eq!(all.code, 0, "{}", all.text());
    assert!(all.text().contains(" 0 failed"), "{}", all.text());
    let single_rule = expect_no_stderr(sandbox.run(&["rules", "test", ERROR_RULE])).text();
    assert!(single_rule.starts_with("1 rule: "), "{single_rule}");
    assert_eq!(sandbox.run(&["rules", "test", "no-such-rule"]).code, 2);
    sandbox.write("good/site-widget-broken.toml", USER_RULE);
    let good = sandbox.run(&["rules", "test", "site-widget-broken", "--rules", "good"]);
    assert_eq!((good.code, good.text().as_str()), (0, "1 rule: 2 examples passed, 0 failed\n"));
    for (name, from, to) in [
        (
            "miss",
            "WIDGET: part knob of the widget is broken'''\n[example",
            "WIDGET: part knob of it is broken'''\n[example",
        ),
        ("capture", "part = \"knob\"", "part = \"handle\""),
        ("counter", "is fine", "is broken"),
    ] {
        assert!(USER_RULE.contains(from), "{name}");
        sandbox.write(&format!("{name}/site-widget-broken.toml"), USER_RULE.replace(from, to));
        let bad = sandbox.run(&["rules", "test", "site-widget-broken", "--rules", name]);
        assert_eq!(bad.code, 1, "{name}: {}", bad.text());
        assert!(bad.text().contains(&format!("{name}/site-widget-broken.toml")), "{}", bad.text());
        assert!(bad.text().contains(" 1 failed"), "{}", bad.text());
    }
}

#[test]
fn lint_reports_missing_remedy_and_source() {
    let sandbox = Sandbox::new();
    sandbox.write(
        "bare/site-widget-broken.toml",
        USER_RULE
            .replace("[[remedy]]\nstep = \"Buy a new widget.\"\nrisk = \"low\"\n", "")
            .replace("[[source]]\npage = \"The widget's manual, chapter 1\"\n", ""),
    );
    let ran = sandbox.run(&["rules", "lint", "--rules", "bare"]);
    assert_eq!(ran.code, 1, "{}", ran.text());
    assert!(ran.text().contains("bare/site-widget-broken.toml"), "{}", ran.text());
}

#[test]
fn regexes_can_be_exported() {
    let text = expect_no_stderr(Sandbox::new().run(&["rules", "export"])).text();
    assert!(text.lines().count() > 300);
    for line in text.lines() {
        assert!(!line.is_empty() && !line.contains("(?<"), "{line}");
        regex::bytes::Regex::new(line).unwrap_or_else(|error| panic!("{line}: {error}"));
    }
    let combined = text.lines().map(|line| format!("(?:{line})")).collect::<Vec<_>>().join("|");
    assert!(regex::bytes::RegexBuilder::new(&combined).size_limit(1 << 28).build().is_ok(), "all as one expression");
}

#[test]
fn events_and_schemas_are_printed() {
    let sandbox = Sandbox::new();
    let events = expect_no_stderr(sandbox.run(&["rules", "events"])).text();
    assert!(events.lines().any(|line| line.starts_with("server-start: ")), "{events}");
    let rule = expect_no_stderr(sandbox.run(&["rules", "schema"])).json();
    assert!(rule["properties"]["match"].is_object());
    let diagnosis = expect_no_stderr(sandbox.run(&["rules", "schema", "--of", "diagnosis"])).json();
    assert!(diagnosis["properties"]["diagnoses"].is_object());
}

#[test]
fn help_names_every_option_and_the_exit_status() {
    let sandbox = Sandbox::new();
    let help = expect_no_stderr(sandbox.run(&["analyze", "--help"]));
    assert_eq!(help.code, 0);
    let text = sandbox.run(&["--help"]).text() + &help.text();
    for option in [
        "--node",
        "--since",
        "--until",
        "--year",
        "--format",
        "--rules",
        "--min-severity",
        "--fail-on",
        "--color",
        "--width",
        "--threads",
        "--help",
        "--version",
        "analyze",
        "rules",
    ] {
        assert!(text.contains(option), "{option}");
    }
    for expected in [
        "Exit status",
        "0  No problems at or above the --fail-on severity",
        "1  Problems",
        "2  Usage error",
        "no server log lines",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    for subcommand in ["list", "show", "lint", "test", "export", "events", "schema"] {
        assert!(sandbox.run(&["rules", "--help"]).text().contains(subcommand), "{subcommand}");
        assert_eq!(sandbox.run(&["rules", subcommand, "--help"]).code, 0);
    }
    let version = expect_no_stderr(sandbox.run(&["--version"]));
    assert_eq!(version.text(), format!("galera-rca {}\n", env!("CARGO_PKG_VERSION")));
}

#[test]
fn wrong_usage_is_explained() {
    let sandbox = Sandbox::new();
    for (arguments, expected) in [
        (&["--frmat", "json"][..], "--format"),
        (&["--format", "yaml"], "markdown"),
        (&["--fail-on", "bad"], "critical"),
        (&["rules"], "list"),
        (&["rules", "lst"], "list"),
        (&["--threads", "0"], "1..=64"),
    ] {
        let ran = sandbox.run(arguments);
        assert_eq!(ran.code, 2, "{arguments:?}");
        assert!(ran.stderr.contains(expected), "{arguments:?}: {}", ran.stderr);
        assert_eq!(ran.text(), "");
    }
}

#[test]
fn duplicate_log_is_not_counted_twice() {
    let sandbox = Sandbox::new();
    for node in 1..=3 {
        sandbox.write(&format!("node{node}.log"), read_sample(&format!("tls-untrusted-ca/node{node}.log")));
    }
    let diagnoses = || sandbox.run(&["--format", "json", "."]).json()["diagnoses"].clone();
    let once = diagnoses();
    let text = read_sample("tls-untrusted-ca/node1.log");
    sandbox.write("backup/yesterday.log.zst", zstd::encode_all(&text[..text.len() / 2], 1).expect("packed"));
    sandbox.write("copy-of-node1.log", text);
    assert_eq!(diagnoses(), once);
    let copy = |name| serde_json::json!({"name": name, "reason": "copy", "other": "./node1.log"});
    assert_eq!(sandbox.analyze(&["."])["left_out"], serde_json::json!([copy("./backup"), copy("./copy-of-node1.log")]));
}

/// Timestamps are missing when users paste logs, or when a log aggregator exports them in a separate column.
#[test]
fn logs_without_timestamps_are_analyzed() {
    let sandbox = Sandbox::new();
    for node in ["node1", "node2", "node3"] {
        let text = String::from_utf8(read_sample(&format!("tls-untrusted-ca/{node}.log"))).expect("UTF-8");
        let bare =
            text.lines().filter_map(|line| Some(line.split_once(" 0 [")?.1)).filter(|line| !line.contains("(20"));
        sandbox.write(&format!("{node}.log"), bare.map(|line| format!("0 [{line}\n")).collect::<String>());
    }
    for logs in [&["node3.log"][..], &["node1.log", "node2.log", "node3.log"]] {
        let document = sandbox.run(&[&["--format", "json"], logs].concat()).json();
        let first = &document["diagnoses"][0];
        assert!(first["first_seen"].is_null() && first["category"] == "tls", "{first:#}");
    }
}

#[test]
fn help_of_check_and_bootstrap_names_their_inputs() {
    for (command, expected) in [("check", "Option files"), ("bootstrap", "State files")] {
        let help = Sandbox::new().run(&[command, "--help"]).text();
        assert!(help.contains(expected) && !help.contains("Log files"), "{help}");
    }
}

//! Tests every supported log format (syslog, the journal, containers, pasted text). The same incident wrapped in each
//! format must give the same result as the plain log: through `analyze`, `follow -` and `redact`, and when it is fed
//! line by line.

use std::sync::LazyLock;

use galera_rca_log::decode::DecodeOptions;
use galera_rca_log::format::LogFormat;
use galera_rca_session::{Session, SessionSettings};
use regex::Regex;
use serde_json::{Value, json};

use crate::support::{Sandbox, read_sample};

/// Pairs of node name and log text.
type NodeLogs = Vec<(&'static str, String)>;

fn sample_text(path: &str) -> String {
    String::from_utf8(read_sample(path)).expect("UTF-8")
}

fn incident_logs() -> NodeLogs {
    ["node1", "node2", "node3"].map(|node| (node, sample_text(&format!("tls-untrusted-ca/{node}.log")))).into()
}

/// Returns one log of more than a megabyte, so that records and wrapped lines cross block boundaries.
fn large_logs() -> NodeLogs {
    let rolling = sample_text("healthy/ctl-rolling-restart/node1.log");
    let transfer = sample_text("sst-tls-donor-expired-cert/node1.log");
    // Rename the node to node1, or this part would be split off as the log of another server.
    let killed = sample_text("kill9-one-restart/node3.log").replace("node1", "node4").replace("node3", "node1");
    vec![("node1", [rolling.repeat(9), transfer, rolling.repeat(5), killed, rolling.repeat(2)].concat())]
}

/// A log line with its node and the timestamp of the record that it belongs to.
struct TimedLine<'a> {
    text: &'a str,
    /// Seconds since midnight on 2026-11-24.
    second: u32,
    node: &'a str,
}

impl TimedLine<'_> {
    /// Returns the time of day as `HH:MM:SS`.
    fn clock(&self) -> String {
        format!("{:02}:{:02}:{:02}", self.second / 3600, self.second / 60 % 60, self.second % 60)
    }

    /// Returns the timestamp in microseconds since the Unix epoch.
    fn micros(&self) -> u64 {
        // 2026-11-24T00:00:00Z
        (1_795_478_400 + u64::from(self.second)) * 1_000_000
    }

    fn host(&self) -> String {
        format!("db-{}", self.node)
    }
}

/// Splits a log into lines. A line without a timestamp inherits that of the previous line, or 07:00:00 at the start.
fn timed_lines<'a>(log: &'a str, node: &'a str) -> Vec<TimedLine<'a>> {
    let mut second = 7 * 3600;
    log.lines()
        .map(|text| {
            let clock = text.starts_with("2026-11-24").then(|| text.get(11..19)).flatten();
            let parts: Option<Vec<u32>> =
                clock.map(|clock| clock.trim().split(':').filter_map(|part| part.parse().ok()).collect());
            if let Some([hour, minute, seconds]) = parts.as_deref() {
                second = hour * 3600 + minute * 60 + seconds;
            }
            TimedLine { text, second, node }
        })
        .collect()
}

/// Converts each log to a log format with `wrap`, analyzes them together and returns the JSON document.
fn analyze_wrapped(logs: &NodeLogs, wrap: &dyn Fn(&[TimedLine<'_>]) -> Vec<u8>) -> Value {
    let sandbox = Sandbox::new();
    for (node, log) in logs {
        sandbox.write(&format!("{node}.log"), wrap(&timed_lines(log, node)));
    }
    let output = sandbox.run(&[".", "--format", "json"]);
    assert_eq!(output.stderr, "");
    output.json()
}

fn analyze_plain(logs: &NodeLogs) -> Value {
    analyze_wrapped(logs, &unwrapped)
}

/// Truncates a timestamp to whole seconds. A line without its own timestamp takes that of the log format, which may add
/// a fraction.
fn whole_seconds(time: &Value) -> Option<String> {
    Some(time.as_str()?.get(..19)?.to_owned())
}

/// Extracts the parts of a document that the log format must not change. Line numbers are included only if
/// `compare_line_numbers` is set, because some formats add or split lines.
fn comparable_fields(document: &Value, compare_line_numbers: bool) -> Value {
    let extract = |diagnosis: &Value| {
        let evidence: Vec<Value> = diagnosis["evidence"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|line| {
                let number = if compare_line_numbers { line["line"].clone() } else { Value::Null };
                json!([line["node"], line["role"], line["text"], whole_seconds(&line["time"]), number])
            })
            .collect();
        let keys = ["rule", "node", "severity", "confidence", "count", "cause", "explains"];
        let times = ["first_seen", "last_seen"].map(|key| whole_seconds(&diagnosis[key]));
        json!([keys.map(|key| diagnosis[key].clone()), times, evidence])
    };
    let diagnoses: Vec<Value> = document["diagnoses"].as_array().expect("a list").iter().map(extract).collect();
    json!([document["verdict"], diagnoses, document["unexplained"].as_array().map(Vec::len)])
}

/// Runs [`check_logs`] on the sample incident and on the large log. `every_log_format_has_a_test` searches this file
/// for calls of this function.
fn check(format: &str, host: Option<&str>, compare_line_numbers: bool, wrap: &dyn Fn(&[TimedLine<'_>]) -> Vec<u8>) {
    for logs in [incident_logs(), large_logs()] {
        check_logs(&logs, format, host, compare_line_numbers, wrap);
    }
}

/// Asserts that the logs, converted by `wrap`, are detected as `format` and diagnosed like the plain logs. `host` is
/// the expected host name, with `{node}` standing for the node name, or `None` if the format carries none.
fn check_logs(
    logs: &NodeLogs,
    format: &str,
    host: Option<&str>,
    compare_line_numbers: bool,
    wrap: &dyn Fn(&[TimedLine<'_>]) -> Vec<u8>,
) {
    let (plain, wrapped) = (analyze_plain(logs), analyze_wrapped(logs, wrap));
    assert!(plain["diagnoses"].as_array().is_some_and(|list| !list.is_empty()));
    for input in wrapped["inputs"].as_array().expect("a list") {
        assert_eq!(input["format"], format, "{}", input["name"]);
    }
    let (expected_fields, actual_fields) =
        (comparable_fields(&plain, compare_line_numbers), comparable_fields(&wrapped, compare_line_numbers));
    assert_eq!(
        serde_json::to_string_pretty(&expected_fields).ok(),
        serde_json::to_string_pretty(&actual_fields).ok(),
        "{format}"
    );
    for node in wrapped["cluster"]["nodes"].as_array().expect("a list") {
        let name = node["name"].as_str().expect("a name");
        let expected = host.map(|host| host.replace("{node}", name));
        assert_eq!(node["host"].as_str(), expected.as_deref(), "{format}");
    }
    // Skip the single large log here. It only tests block boundaries, and feeding line by line already produces many of
    // those.
    if logs.len() > 1 {
        static FOLLOWED: LazyLock<Value> = LazyLock::new(|| follow_summary(&incident_logs()[..1], &unwrapped));
        static REDACTED: LazyLock<String> = LazyLock::new(|| analyze_redacted(&incident_logs(), &unwrapped));
        assert_eq!(analyze_line_by_line(logs, wrap), wrapped, "{format}");
        assert_eq!(follow_summary(&logs[..1], wrap), *FOLLOWED, "follow: {format}");
        assert_eq!(analyze_redacted(logs, wrap), *REDACTED, "redact: {format}");
        if host.is_some() {
            assert_eq!(follow_summary(logs, wrap)[2], alert_fields(&plain["diagnoses"]), "one stream: {format}");
        }
    }
}

/// Joins the lines without any wrapping.
fn unwrapped(lines: &[TimedLine<'_>]) -> Vec<u8> {
    with_prefix(|_| String::new())(lines)
}

/// Feeds the wrapped logs to a session one line at a time, as if they were growing, and returns the JSON document.
fn analyze_line_by_line(logs: &NodeLogs, wrap: &dyn Fn(&[TimedLine<'_>]) -> Vec<u8>) -> Value {
    let mut session = Session::with_settings(
        crate::support::analysis::scanner(),
        SessionSettings { decode_options: DecodeOptions::with_year(2026), ..SessionSettings::default() },
    );
    for (node, log) in logs {
        let source = format!("./{node}.log");
        session.begin_log(&source, node);
        wrap(&timed_lines(log, node))
            .split_inclusive(|byte| *byte == b'\n')
            .for_each(|line| session.feed(&source, line));
    }
    serde_json::to_value(session.document()).expect("JSON")
}

/// Extracts the fields that alerts and diagnoses share, skipping entries of severity `info`.
fn alert_fields(entries: &Value) -> Value {
    let extract = |entry: &Value| {
        let keys = ["rule", "node", "title", "category", "cause", "severity", "confidence", "count"];
        json!([keys.map(|key| &entry[key]), whole_seconds(&entry["first_seen"]), whole_seconds(&entry["last_seen"])])
    };
    entries.as_array().expect("a list").iter().filter(|entry| entry["severity"] != "info").map(extract).collect()
}

/// Merges the logs into one stream for `follow -` and returns its exit code, final node states and open alerts.
/// Intermediate events are ignored, because they depend on the timing of polls.
fn follow_summary(logs: &[(&str, String)], wrap: &dyn Fn(&[TimedLine<'_>]) -> Vec<u8>) -> Value {
    let mut mixed: Vec<TimedLine<'_>> = logs.iter().flat_map(|(node, log)| timed_lines(log, node)).collect();
    mixed.sort_by_key(|line| line.second);
    let output = Sandbox::new().run_with_input(&["follow", "-", "--format", "ndjson"], &wrap(&mixed));
    let summary: Value = serde_json::from_str(output.text().lines().last().expect("a summary")).expect("JSON");
    json!([output.code, summary["nodes"], alert_fields(&summary["open"])])
}

/// Redacts the wrapped logs and returns the comparable fields of their diagnoses. Pseudonym numbers are stripped,
/// because the names that a log format adds shift the numbering.
fn analyze_redacted(logs: &NodeLogs, wrap: &dyn Fn(&[TimedLine<'_>]) -> Vec<u8>) -> String {
    let sandbox = Sandbox::new();
    logs.iter().for_each(|(node, log)| drop(sandbox.write(&format!("{node}.log"), wrap(&timed_lines(log, node)))));
    assert_eq!(sandbox.run(&["redact", "--output", "out", "node1.log", "node2.log", "node3.log"]).code, 0);
    let fields = comparable_fields(&sandbox.run(&["out", "--format", "json"]).json(), false).to_string();
    Regex::new(r"\b(host|ip|path|name)-\d+").expect("an expression").replace_all(&fields, "$1").into_owned()
}

#[test]
fn every_log_format_has_a_test() {
    for transport in LogFormat::ALL {
        assert!(include_str!("transports.rs").contains(&format!("check(\"{}\"", transport.name())), "{transport}");
    }
}

/// Returns a wrapper that puts a prefix before each line, as most log formats do.
fn with_prefix(prefix: impl Fn(&TimedLine<'_>) -> String) -> impl Fn(&[TimedLine<'_>]) -> Vec<u8> {
    move |lines| lines.iter().map(|line| format!("{}{}\n", prefix(line), line.text)).collect::<String>().into_bytes()
}

/// Returns a wrapper that replaces each line with the result of `format_line`, which must include the line ending.
fn map_lines(format_line: impl Fn(&TimedLine<'_>) -> String) -> impl Fn(&[TimedLine<'_>]) -> Vec<u8> {
    move |lines| lines.iter().map(&format_line).collect::<String>().into_bytes()
}

/// Escapes tabs as rsyslog does, which writes control characters as `#` and three octal digits.
fn rsyslog_escape(text: &str) -> String {
    text.replace('\t', "#011")
}

#[test]
fn syslog_rfc_3164() {
    let wrap = map_lines(|line| {
        format!("Nov 24 {} {} mariadbd[812]: {}\n", line.clock(), line.host(), rsyslog_escape(line.text))
    });
    check("syslog", Some("db-{node}"), true, &wrap);
}

#[test]
fn syslog_rfc_5424() {
    let wrap = map_lines(|line| {
        format!(
            "<27>1 2026-11-24T{}.003Z {} mariadbd 812 - - {}\n",
            line.clock(),
            line.host(),
            rsyslog_escape(line.text)
        )
    });
    check("syslog", Some("db-{node}"), true, &wrap);
}

#[test]
fn journald_short() {
    let wrap = |lines: &[TimedLine<'_>]| {
        let lines = with_prefix(|line| format!("Nov 24 {} {} mariadbd[812]: ", line.clock(), line.host()))(lines);
        [&b"-- Journal begins at Mon 2026-11-23 10:00:00 UTC, ends at Tue 2026-11-24 12:00:00 UTC. --\n"[..], &lines]
            .concat()
    };
    check("journald short", Some("db-{node}"), false, &wrap);
}

#[test]
fn journald_short_iso() {
    let wrap = with_prefix(|line| format!("2026-11-24T{}+0000 {} mariadbd[812]: ", line.clock(), line.host()));
    check("journald iso", Some("db-{node}"), true, &wrap);
}

#[test]
fn journald_json() {
    let wrap = map_lines(|line| {
        let entry = json!({
            "__CURSOR": "s=1", "__REALTIME_TIMESTAMP": line.micros().to_string(), "_HOSTNAME": line.host(), "_PID": "812",
            "_SYSTEMD_UNIT": "mariadb.service", "SYSLOG_IDENTIFIER": "mariadbd", "PRIORITY": "6", "MESSAGE": line.text,
        });
        format!("{entry}\n")
    });
    check("journald json", Some("db-{node}"), true, &wrap);
}

#[test]
fn journald_export() {
    let wrap = |lines: &[TimedLine<'_>]| {
        let mut out = Vec::new();
        for line in lines {
            let head = format!(
                "__CURSOR=s=1\n__REALTIME_TIMESTAMP={}\n_HOSTNAME={}\nSYSLOG_IDENTIFIER=mariadbd\n_PID=812\n",
                line.micros(),
                line.host()
            );
            out.extend(head.into_bytes());
            // A message with a control character is written in binary form, preceded by its length.
            if line.text.contains('\t') {
                out.extend(b"MESSAGE\n");
                out.extend((line.text.len() as u64).to_le_bytes());
            } else {
                out.extend(b"MESSAGE=");
            }
            out.extend(line.text.as_bytes());
            out.extend(b"\n\n");
        }
        out
    };
    check("journald export", Some("db-{node}"), false, &wrap);
}

#[test]
fn docker_json_file() {
    let wrap = map_lines(|line| {
        let time = format!("2026-11-24T{}.123456789Z", line.clock());
        format!("{}\n", json!({ "log": format!("{}\n", line.text), "stream": "stderr", "time": time }))
    });
    check("docker json", None, true, &wrap);
}

/// The server logs local time while Docker logs UTC. Lines with and without a server timestamp must still get
/// consistent times.
#[test]
fn docker_json_file_of_a_server_east_of_utc() {
    let wrap = map_lines(|line| {
        let clock = TimedLine { second: line.second - 2 * 3600, ..*line }.clock();
        let time = format!("2026-11-24T{clock}.123456789Z");
        format!("{}\n", json!({ "log": format!("{}\n", line.text), "stream": "stderr", "time": time }))
    });
    check("docker json", None, true, &wrap);
}

#[test]
fn kubernetes_cri_with_partial_lines() {
    let wrap = map_lines(|line| {
        let time = format!("2026-11-24T{}.123456789Z stderr", line.clock());
        let cut = line.text.len() / 2;
        match line.text.split_at_checked(cut) {
            Some((first, second)) if cut > 60 => format!("{time} P {first}\n{time} F {second}\n"),
            _ => format!("{time} F {}\n", line.text),
        }
    });
    check("kubernetes cri", None, false, &wrap);
}

#[test]
fn docker_compose() {
    check(
        "container prefix",
        Some("galera-{node}-1"),
        true,
        &with_prefix(|line| format!("galera-{}-1  | ", line.node)),
    );
}

/// Returns the comparable fields with the evidence sorted, because the order of lines changes when several logs share a
/// file.
fn unordered_fields(document: &Value) -> Value {
    let mut fields = comparable_fields(document, false);
    for diagnosis in fields[1].as_array_mut().expect("a list") {
        diagnosis[2].as_array_mut().expect("a list").sort_by_key(ToString::to_string);
    }
    fields
}

/// `docker compose logs` and `kubectl logs --prefix` interleave the lines of all containers.
#[test]
fn interleaved_container_logs_are_split_by_server() {
    let logs = incident_logs();
    let mut mixed: Vec<TimedLine<'_>> = logs.iter().flat_map(|(node, log)| timed_lines(log, node)).collect();
    mixed.sort_by_key(|line| line.second);
    let sandbox = Sandbox::new();
    let container = |line: &TimedLine<'_>| format!("galera-{}-1  | {}\nproxy-1  | [NOTICE] ok\n", line.node, line.text);
    sandbox.write("all.log", map_lines(container)(&mixed));
    for threads in ["1", "2"] {
        let shared = sandbox.run(&["all.log", "--format", "json", "--threads", threads]).json();
        assert_eq!(unordered_fields(&analyze_plain(&logs)), unordered_fields(&shared));
        let nodes = shared["cluster"]["nodes"].as_array().expect("a list");
        let hosts: Vec<_> = nodes.iter().map(|node| node["host"].as_str()).collect();
        assert_eq!(hosts, ["galera-node1-1", "galera-node2-1", "galera-node3-1"].map(Some));
    }
}

/// Log aggregators that export JSON put the host name in many different fields.
#[test]
fn aggregator_export_is_split_by_host() {
    let logs = incident_logs();
    let mut mixed: Vec<TimedLine<'_>> = logs.iter().flat_map(|(node, log)| timed_lines(log, node)).collect();
    mixed.sort_by_key(|line| line.second);
    let time = |line: &TimedLine<'_>| format!("2026-11-24T{}.123Z", line.clock());
    let formats: [&dyn Fn(&TimedLine<'_>) -> Value; 4] = [
        &|line| json!({ "@timestamp": time(line), "host": { "name": line.host() }, "message": line.text }),
        &|line| json!({ "@timestamp": time(line), "Hostname": line.host(), "Payload": line.text }),
        &|line| json!({ "labels": { "host": line.host() }, "line": line.text, "timestamp": time(line) }),
        &|line| json!({ "_source": { "source": line.host(), "message": line.text, "timestamp": time(line) } }),
    ];
    for to_json in formats {
        let sandbox = Sandbox::new();
        sandbox.write("all.log", map_lines(|line| format!("{}\n", to_json(line)))(&mixed));
        assert_eq!(
            unordered_fields(&analyze_plain(&logs)),
            unordered_fields(&sandbox.run(&["all.log", "--format", "json"]).json())
        );
    }
}

#[test]
fn concatenated_logs_are_split_at_host_headings() {
    let logs = incident_logs();
    let headings: [&dyn Fn(&str) -> String; 3] = [
        &|node| format!("{node} | CHANGED | rc=0 >>"),
        &|node| format!("[root@{node} ~]# cat /var/log/mysql/error.log"),
        &|node| format!("root@{node}:/var/log/mysql# cat error.log"),
    ];
    for heading in headings {
        let sandbox = Sandbox::new();
        let combined: String = logs.iter().map(|(node, log)| format!("{}\n{log}\n", heading(node))).collect();
        sandbox.write("all.log", combined);
        assert_eq!(
            unordered_fields(&analyze_plain(&logs)),
            unordered_fields(&sandbox.run(&["all.log", "--format", "json"]).json())
        );
    }
}

/// The log is a single JSON string in Ansible's output. All its lines then share one line number, so less evidence is
/// cited and only the conclusions are compared.
#[test]
fn log_embedded_in_ansible_output() {
    let conclusions = |document: &Value| {
        let diagnoses = document["diagnoses"].as_array().expect("a list").iter();
        let fields =
            diagnoses.map(|diagnosis| ["rule", "node", "cause", "first_seen"].map(|key| diagnosis[key].clone()));
        (document["verdict"].clone(), fields.collect::<Vec<_>>())
    };
    for (node, path) in [("node1", "healthy/ctl-rolling-restart/node1.log"), ("node3", "kill9-one-restart/node3.log")] {
        let (log, sandbox) = (sample_text(path), Sandbox::new());
        let result = json!({ "rc": 1, "stderr": "", "stdout": log });
        sandbox.write("node.log", format!("fatal: [{node}]: FAILED! => {result}\n"));
        let embedded = sandbox.run(&["node.log", "--format", "json"]).json();
        assert_eq!(conclusions(&analyze_plain(&vec![(node, log)])), conclusions(&embedded));
    }
}

#[test]
fn numbered_lines() {
    let numbered = |format_line: fn(usize, &str) -> String| {
        move |lines: &[TimedLine<'_>]| {
            lines
                .iter()
                .enumerate()
                .map(|(index, line)| format_line(index + 1, line.text))
                .collect::<String>()
                .into_bytes()
        }
    };
    check("plain", None, true, &numbered(|number, text| format!("{number:6}\t{text}\n")));
    check("plain", None, true, &numbered(|number, text| format!("{number:4}. {text}\n")));
}

#[test]
fn syslog_with_severity_instead_of_program_name() {
    let severity = |line: &TimedLine<'_>| ["notice", "err", "info"][line.second as usize % 3];
    let wrap = map_lines(|line| {
        format!("2026-11-24T{}.123456+00:00 {}:  {}\n", line.clock(), severity(line), rsyslog_escape(line.text))
    });
    check("syslog", None, true, &wrap);
}

#[test]
fn docker_compose_with_color_and_timestamps() {
    let wrap =
        with_prefix(|line| format!("\x1b[36mgalera-{}-1  |\x1b[0m 2026-11-24T{}.123456789Z ", line.node, line.clock()));
    check("container prefix", Some("galera-{node}-1"), true, &wrap);
}

#[test]
fn kubectl_logs_with_prefix() {
    check(
        "container prefix",
        Some("pxc-{node}"),
        true,
        &with_prefix(|line| format!("[pod/pxc-{}/database] ", line.node)),
    );
}

#[test]
fn operator_json() {
    let wrap = map_lines(|line| {
        format!("{}\n", json!({ "log": format!("{}\n", line.text), "file": "/var/lib/mysql/mysqld-error.log" }))
    });
    check("operator json", None, true, &wrap);
}

#[test]
fn fluent_bit() {
    let wrap = |lines: &[TimedLine<'_>]| {
        let format_line = |(number, line): (usize, &TimedLine<'_>)| {
            let seconds = line.micros() / 1_000_000;
            let text = line.text.replace('\\', "\\\\").replace('"', "\\\"").replace('\t', "\\t");
            format!(
                "[{number}] ns.pxc-{}.mysqld-error.log: [{seconds}.123456789, {{\"log\"=>\"{text}\"}}]\n",
                line.node
            )
        };
        lines.iter().enumerate().map(format_line).collect::<String>().into_bytes()
    };
    check("fluent-bit", None, true, &wrap);
}

#[test]
fn color_codes_and_carriage_returns() {
    check("plain", None, true, &map_lines(|line| format!("\x1b[33m{}\x1b[0m\r\n", line.text)));
}

#[test]
fn unknown_prefixes() {
    let clock = |line: &TimedLine<'_>| line.clock();
    let console = |line: &TimedLine<'_>| {
        let (hour, half) = (line.second / 3600, if line.second < 12 * 3600 { "am" } else { "pm" });
        format!("Tue, Nov 24 2026 {}{} {half} | ", (hour + 11) % 12 + 1, &line.clock()[2..])
    };
    let prefixes: [&dyn Fn(&TimedLine<'_>) -> String; 5] = [
        &|_| "p9div ".to_owned(),
        &|_| "mariadbd[812]: ".to_owned(),
        &|line| format!("[Nov 24 {}.720] ", clock(line)),
        &|line| format!("24/11 {} {} mariadbd[812]: ", clock(line), line.host()),
        &console,
    ];
    for prefix in prefixes {
        check_logs(&incident_logs(), "unknown prefix", None, true, &with_prefix(prefix));
    }
    check_logs(&large_logs(), "unknown prefix", None, true, &with_prefix(console));
}

/// The log format must be detected after indentation or quote marks.
#[test]
fn quoted_and_indented_logs() {
    for margin in ["    ", "> ", "### "] {
        check_logs(&incident_logs(), "plain", None, true, &with_prefix(|_| margin.to_owned()));
        let journal = |line: &TimedLine<'_>| format!("{margin}Nov 24 {} {} mariadbd[812]: ", line.clock(), line.host());
        check_logs(&incident_logs(), "syslog", Some("db-{node}"), true, &with_prefix(journal));
    }
}

#[test]
fn stern() {
    let prefix = |line: &TimedLine<'_>| format!("pxc-{} database ", line.node);
    check("unknown prefix", Some("pxc-{node}"), true, &with_prefix(prefix));
}

/// Lines from concurrent pods, or from a journal and an error log pasted together, may be out of order. That must not
/// be diagnosed as a clock that was set back.
#[test]
fn interleaved_sources_are_not_a_clock_step() {
    let mixed = "db-2 mariadb 2026-11-24  8:40:20 0 [Warning] WSREP: access file(gvwstate.dat) failed(No such file or directory)
db-0 mariadb 2026-11-24  8:37:08 0 [Note] WSREP: GMCast version 0
2026-11-24  8:37:38 0 [Note] WSREP: view(view_id(PRIM,7a1f03c2,2) memb {
db-0 db-2 mariadb 2026-11-24  8:40:20 0 [Note] WSREP: restore pc from disk failed
db-2 mariadb 2026-11-24  8:37:38 0 [Note] WSREP: view(view_id(PRIM,7a1f03c2,2) memb {
";
    let journal = "Nov 24 08:15:47 db1 mysqld[812]: 2026-11-24  8:15:47 0 [Note] mariadbd starting as process 812 ...
Nov 24 08:16:21 db1 systemd[1]: mariadb.service: Main process exited, code=exited, status=1/FAILURE
2026-11-24  8:15:50 0 [ERROR] WSREP: failed to open gcomm backend connection: 110: failed to reach primary view: 110
";
    let server = "2026-11-24  8:40:20 0 [ERROR] WSREP: failed to open gcomm backend connection: 110: failed to reach primary view: 110
2026-11-24  8:37:38 0 [ERROR] Aborting
";
    for (log, expected) in [(mixed, false), (journal, false), (server, true)] {
        let sandbox = Sandbox::new();
        sandbox.write("db.log", log);
        let document = sandbox.run(&["db.log", "--format", "json"]).json();
        let diagnoses = document["diagnoses"].as_array().expect("a list");
        assert_eq!(diagnoses.iter().any(|diagnosis| diagnosis["rule"] == "clock-stepped-back"), expected, "{document}");
    }
}

/// Docker Desktop prefixes each copied line with the local time.
#[test]
fn docker_desktop() {
    let prefix = |line: &TimedLine<'_>| {
        let clock = TimedLine { second: line.second + 8 * 3600, ..*line }.clock();
        format!("2026-11-24 {clock} ")
    };
    check("unknown prefix", None, true, &with_prefix(prefix));
}

#[test]
fn html_entities_and_typographic_quotes() {
    let escaped = |line: &TimedLine<'_>| {
        let entities = [("&", "&amp;"), ("<", "&lt;"), (">", "&gt;"), ("\"", "&quot;"), ("'", "&#39;")];
        entities.iter().fold(format!("{}\n", line.text), |text, (character, entity)| text.replace(character, entity))
    };
    check("plain", None, true, &map_lines(escaped));
    check("plain", None, true, &map_lines(|line| format!("{}\n", line.text.replace('\'', "’"))));
}

#[test]
fn lines_wrapped_at_terminal_width() {
    let wrap = map_lines(|line| {
        let letters: Vec<char> = line.text.chars().collect();
        let parts = letters.chunks(120).map(|part| part.iter().chain(&['\n']).collect::<String>());
        if letters.is_empty() { "\n".to_owned() } else { parts.collect() }
    });
    check("plain", None, false, &wrap);
}

/// Pasted logs have names such as `node1.txt`, so they must be recognized as logs by their content.
#[test]
fn wrapped_logs_are_discovered_in_a_directory() {
    let sandbox = Sandbox::new();
    for (node, prefix) in [("node1", "> "), ("node2", "Nov 24 07:43:17 db2 mariadbd[812]: ")] {
        let log = sample_text(&format!("tls-untrusted-ca/{node}.log"));
        sandbox.write(&format!("{node}.txt"), with_prefix(|_| prefix.to_owned())(&timed_lines(&log, node)));
    }
    sandbox.write("notes.txt", "Out of memory on 2026-11-24, see the ticket\n");
    let document = sandbox.run(&[".", "--format", "json"]).json();
    let inputs = document["inputs"].as_array().expect("a list").iter().map(|input| input["format"].as_str());
    assert!(inputs.flatten().take(2).eq(["plain", "syslog"]), "{}", document["inputs"]);
}

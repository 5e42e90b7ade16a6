//! Tests one incident in the export formats of many log aggregators. The result must equal that of the plain logs,
//! whatever the fields are named.

mod formats;

use std::io::Write;

use chrono::{NaiveDateTime, TimeDelta};
use formats::{AggregatorEntry, EXPORT_FORMATS, ExportFixture, map_entries, text_export};
use galera_rca_log::decode::{DecodeOptions, LogDecoder, decode_to_text};
use galera_rca_session::Session;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::support::incidents::is_input_selected;
use crate::support::wait::{TIME_LIMIT, within};
use crate::support::{RunOutput, Sandbox, read_sample};

const NODES: [&str; 3] = ["node1", "node2", "node3"];
const TLS_SAMPLE: &str = "tls-untrusted-ca";
const KILLED_SAMPLE: &str = "kill9-one-restart";

fn sample_log(incident: &str, node: &str) -> String {
    String::from_utf8(read_sample(&format!("{incident}/{node}.log"))).expect("UTF-8")
}

/// Returns the lines of all nodes of a sample incident as entries, sorted by time. Each node's entries get strictly
/// increasing times.
fn sample_entries(incident: &str) -> Vec<AggregatorEntry> {
    let mut entries = Vec::new();
    for node in NODES {
        let (mut time, mut start_count) = (NaiveDateTime::default(), 0);
        for text in sample_log(incident, node).lines() {
            let line_time = NaiveDateTime::parse_and_remainder(text, "%F %T").map_or(time, |(parsed, _)| parsed);
            time = line_time.max(time + TimeDelta::milliseconds(1));
            start_count += usize::from(text.contains("Starting MariaDB"));
            entries.push(AggregatorEntry { host: node.to_owned(), time, text: text.to_owned(), start_count });
        }
    }
    entries.sort_by_key(|entry| entry.time);
    entries
}

/// Renders the entries in the export format called `name`.
fn export_as(name: &str, entries: &[AggregatorEntry]) -> ExportFixture {
    EXPORT_FORMATS.iter().find(|(known, _)| *known == name).expect(name).1(entries)
}

/// Feeds the named sources to a `Session` in small chunks and returns the document as JSON.
fn analyze_in_session(sources: &[(&str, String)]) -> Value {
    let mut session = Session::new(crate::support::analysis::scanner());
    for (name, text) in sources {
        text.as_bytes().chunks(4093).for_each(|chunk| session.feed(name, chunk));
    }
    serde_json::to_value(session.document()).expect("JSON")
}

fn analyze_plain_logs(incident: &str) -> Value {
    analyze_in_session(&NODES.map(|node| (node, sample_log(incident, node))))
}

/// Returns rule, node, confidence and count of each diagnosis above the severity `info`.
fn summarize_diagnoses(diagnoses: &Value) -> Value {
    let serious = diagnoses.as_array().expect("a list").iter().filter(|diagnosis| diagnosis["severity"] != "info");
    serious
        .map(|diagnosis| json!([diagnosis["rule"], diagnosis["node"], diagnosis["confidence"], diagnosis["count"]]))
        .collect()
}

/// Returns a JSON array of the verdict, the node names and the summarized diagnoses.
fn summarize_document(document: &Value) -> Value {
    let nodes: Vec<&Value> =
        document["cluster"]["nodes"].as_array().expect("a list").iter().map(|node| &node["name"]).collect();
    json!([document["verdict"], nodes, summarize_diagnoses(&document["diagnoses"])])
}

fn run_analyze(export: impl AsRef<[u8]>, options: &[&str]) -> RunOutput {
    Sandbox::new().run_with_input(&[&["--format", "json"], options].concat(), export.as_ref())
}

fn diagnoses_from_follow(export: impl AsRef<[u8]>) -> Value {
    let ran = Sandbox::new().run_with_input(&["follow", "-", "--format", "ndjson"], export.as_ref());
    summarize_diagnoses(&parse_documents(&ran).last().expect("a summary")["open"])
}

fn parse_documents(ran: &RunOutput) -> Vec<Value> {
    serde_json::Deserializer::from_slice(&ran.stdout).into_iter().map(|document| document.expect("JSON")).collect()
}

/// Redacts the export, analyzes the output, and returns the summarized diagnoses with the real node names restored.
fn diagnoses_after_redaction(export: impl AsRef<[u8]>) -> Value {
    let sandbox = Sandbox::new();
    let ran = sandbox.run_with_input(&["redact", "--redact-map", "key"], export.as_ref());
    assert!(
        ran.code == 0 && !["node3", "127.0.1.", "worker-"].iter().any(|name| ran.text().contains(name)),
        "{}",
        ran.stderr
    );
    let redacted_summary = summarize_diagnoses(&analyze_in_session(&[("out", ran.text())])["diagnoses"]).to_string();
    let key = std::fs::read_to_string(sandbox.path("key")).expect("a key");
    let pairs = key.lines().filter_map(|line| line.split_once('\t'));
    let restored = pairs.fold(redacted_summary, |summary, (pseudonym, name)| {
        summary.replace(&format!("{pseudonym:?}"), &format!("{name:?}"))
    });
    serde_json::from_str(&restored).expect("JSON")
}

#[test]
fn result_does_not_depend_on_format_field_names_or_order() {
    let mut failures = Vec::new();
    for (incident, is_reversed) in [(TLS_SAMPLE, false), (KILLED_SAMPLE, true)] {
        let (mut entries, expected) = (sample_entries(incident), summarize_document(&analyze_plain_logs(incident)));
        if is_reversed {
            entries.reverse();
        }
        for (name, shape) in EXPORT_FORMATS {
            let mut variants = vec![("", shape(&entries).render())];
            // The keys of this format are the node names, so they cannot be disguised.
            variants.extend((*name != "lines by name").then(|| ("disguised", shape(&entries).disguised().render())));
            variants.dedup_by(|left, right| left.1 == right.1);
            for (variant, export) in variants {
                let actual = summarize_document(&analyze_in_session(&[("export", export)]));
                failures.extend((actual != expected).then(|| format!("{name} {variant} of {incident}: {actual}")));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn follow_and_redact_read_what_analyze_reads() {
    let (entries, expected) =
        (sample_entries(TLS_SAMPLE), summarize_diagnoses(&analyze_plain_logs(TLS_SAMPLE)["diagnoses"]));
    for (name, shape) in EXPORT_FORMATS.iter().filter(|(name, _)| is_input_selected(name)) {
        let export = shape(&entries).render();
        assert_eq!(summarize_diagnoses(&run_analyze(&export, &[]).json()["diagnoses"]), expected, "{name}");
        assert_eq!(diagnoses_from_follow(&export), expected, "follow: {name}");
        assert_eq!(diagnoses_after_redaction(&export), expected, "redact: {name}");
    }
}

#[test]
fn an_entry_may_hold_a_record_or_a_whole_log() {
    let mut records: Vec<AggregatorEntry> = Vec::new();
    for entry in sample_entries(KILLED_SAMPLE) {
        match records
            .iter_mut()
            .rfind(|previous| previous.host == entry.host)
            .filter(|_| !entry.text.starts_with("2026-"))
        {
            Some(previous) => previous.text += &format!("\n{}", entry.text),
            None => records.push(entry),
        }
    }
    let logs: Value = NODES.into_iter().map(|node| (node, sample_log(KILLED_SAMPLE, node))).collect();
    let exports = ["aws logs tail", "splunk csv", "loki"].map(|name| export_as(name, &records).render());
    for export in exports.into_iter().chain([logs.to_string()]) {
        assert_eq!(
            summarize_document(&analyze_in_session(&[("export", export.clone())])),
            summarize_document(&analyze_plain_logs(KILLED_SAMPLE)),
            "{export:.99}"
        );
    }
}

#[test]
fn utf_16_is_read_by_analyze_follow_and_redact() {
    let export = export_as("kibana", &sample_entries(TLS_SAMPLE)).render();
    let expected = summarize_diagnoses(&analyze_plain_logs(TLS_SAMPLE)["diagnoses"]);
    for order in [u16::to_le_bytes, u16::to_be_bytes] {
        let wide: Vec<u8> = format!("\u{feff}{export}").encode_utf16().flat_map(order).collect();
        let results = [
            summarize_diagnoses(&run_analyze(&wide, &[]).json()["diagnoses"]),
            diagnoses_from_follow(&wide),
            diagnoses_after_redaction(&wide),
        ];
        assert!(results.iter().all(|actual| *actual == expected), "{results:?}");
    }
}

#[test]
fn escaping_wrapping_quoting_and_reversal_are_undone() {
    let original = sample_log(KILLED_SAMPLE, "node3");
    let lines =
        |transform: &dyn Fn(&str) -> String| original.lines().map(|line| transform(line) + "\n").collect::<String>();
    let json_escaped = |line: &str| {
        let quoted = json!(line).to_string();
        quoted[1..quoted.len() - 1].replace('>', "\\u003e")
    };
    let mail =
        |width| textwrap::Options::new(width).break_words(false).word_splitter(textwrap::WordSplitter::NoHyphenation);
    let records: Vec<&[u8]> =
        galera_rca_log::parse::record::records(original.as_bytes()).map(|record| record.raw).collect();
    let expected = summarize_diagnoses(&analyze_in_session(&[("node3", original.clone())])["diagnoses"]);
    for (name, changed) in [
        ("cut", lines(&|line| json_escaped(&format!("{line}\n")))),
        ("cut without ends", lines(&json_escaped)),
        ("mail", lines(&|line| textwrap::fill(line, mail(72)))),
        ("quoted mail", lines(&|line| textwrap::indent(&textwrap::fill(line, mail(76)), "> "))),
        ("one quoted column", lines(&|line| format!("\"{}\"", line.replace('"', "\"\"")))),
        ("tac", original.split_inclusive('\n').rev().collect()),
        ("newest record first", records.iter().rev().map(|raw| String::from_utf8_lossy(raw)).collect()),
    ] {
        let undone = String::from_utf8(decode_to_text(changed.as_bytes())).expect("UTF-8");
        for (line, original_line) in undone.lines().zip(original.lines()) {
            assert!(line.split_whitespace().eq(original_line.split_whitespace()), "{name}:\n{line}\n{original_line}");
        }
        assert_eq!(diagnoses_after_redaction(&changed), expected, "{name}");
    }
}

#[test]
fn formats_are_detected_from_a_few_lines() {
    let start = "2026-11-02 10:15:31 0 [ERROR] WSREP: handshake with remote endpoint";
    let rest = "ssl://10.0.0.3:4567 failed: asio.ssl:337047686: 'certificate verify";
    let rows =
        [start, rest, "failed' ( 337047686: 'error:1416F086:SSL", "routines:tls_process_server_certificate:failed')\n"];
    assert_eq!(decode_to_text(rows.join("\n").as_bytes()), rows.join(" ").as_bytes());
    let line_at = |second| format!("2026-11-02 10:15:{second} 0 [Note] WSREP: x\n");
    assert_eq!(
        decode_to_text([43, 12, 11].map(line_at).concat().as_bytes()),
        [11, 12, 43].map(line_at).concat().as_bytes()
    );
    let view = "2026-11-02 10:15:30 0 [Note] WSREP: Quorum results:\n\tversion    = 6,\n".to_owned() + &line_at(30);
    let upside_down: String = view.repeat(2).split_inclusive('\n').rev().collect();
    assert_eq!(decode_to_text(upside_down.as_bytes()), view.repeat(2).as_bytes());
    let quoted = "\"host\",\"_raw\"\n\"db2\",\"2026-11-02 10:15:30 0 [ERROR] Aborting\"\n";
    assert_eq!(summarize_document(&analyze_in_session(&[("export", quoted.into())]))[1], json!(["db2"]));
    // No line contains a node name or UUID, and no field has a name that suggests a host.
    let mut entries = sample_entries(TLS_SAMPLE);
    entries.retain(|entry| entry.text.contains("local issuer") || entry.text.contains("unknown ca"));
    assert_eq!(
        summarize_document(&analyze_in_session(&[("export", export_as("semicolons", &entries).render())]))[1],
        json!(NODES)
    );
}

#[test]
fn empty_lines_of_a_deadlock_dump_do_not_suggest_a_reversed_log() {
    let transaction = "2026-11-02 10:15:30 9 [Note] InnoDB: \n*** (1) TRANSACTION:\n\nUPDATE orders SET paid = 1\n\
                       2026-11-02 10:15:30 9 [Note] InnoDB: *** WAITING FOR THIS LOCK TO BE GRANTED:\n\n\
                       RECORD LOCKS space id 58 page no 306\n\n";
    let dump = transaction.repeat(2);

    assert_eq!(String::from_utf8_lossy(&decode_to_text(dump.as_bytes())), dump);
}

#[test]
fn changing_labels_do_not_split_one_server() {
    let mut entries = sample_entries(KILLED_SAMPLE);
    entries.retain(|entry| entry.host == "node3");
    let expected = summarize_document(&analyze_in_session(&[("node3", sample_log(KILLED_SAMPLE, "node3"))]));
    for name in ["graylog", "kafka", "hits", "azure", "logcli", "filter-log-events"] {
        for export in [export_as(name, &entries), export_as(name, &entries).disguised()] {
            assert_eq!(summarize_document(&analyze_in_session(&[("export", export.render())])), expected, "{name}");
        }
    }
}

#[test]
fn shuffled_entries_are_cited_by_input_line_number() {
    let mut entries = sample_entries(KILLED_SAMPLE);
    entries.sort_by_key(|entry| entry.time.and_utc().timestamp_millis() * 7919 % 1009);
    let export = export_as("victorialogs", &entries).render();
    let document = run_analyze(&export, &[]).json();
    assert_eq!(summarize_document(&document), summarize_document(&analyze_plain_logs(KILLED_SAMPLE)));
    for evidence in document["diagnoses"][0]["evidence"].as_array().expect("a list") {
        assert_eq!(evidence["text"], entries[evidence["line"].as_u64().expect("a number") as usize - 1].text);
    }
    let internal_number = regex::Regex::new(r"922337\d{13}").expect("an expression");
    for command in [&["analyze"][..], &["timeline"], &["whois", "node3"], &["bootstrap"]] {
        let ran = Sandbox::new().run_with_input(&[command, &["-", "--format", "json"]].concat(), export.as_bytes());
        assert!(
            !ran.stdout.is_empty() && !internal_number.is_match(&ran.text()),
            "{command:?} shows a number that is not cited"
        );
    }
}

#[test]
fn indistinguishable_servers_are_not_analyzed_as_one() {
    let entries = sample_entries(KILLED_SAMPLE);
    let unlabeled =
        text_export(&entries, |e| format!("{}\t{}\t{}", e.format_time("%s"), e.iso_time(), e.text)).render();
    for export in [unlabeled, text_export(&entries, |e| e.text.clone()).render()] {
        let ran = run_analyze(export, &[]);
        assert!(
            ran.code == 2 && ran.stderr.contains("cannot be separated") && ran.stderr.contains("--by"),
            "{}",
            ran.stderr
        );
        assert_eq!(summarize_document(&ran.json()), json!(["unknown", [], []]));
    }
}

#[test]
fn concatenated_logs_are_split() {
    for (incident, order) in [(TLS_SAMPLE, NODES), (KILLED_SAMPLE, ["node3", "node1", "node2"])] {
        let (concatenated, expected) =
            (order.map(|node| sample_log(incident, node)).concat(), analyze_plain_logs(incident));
        let document = run_analyze(&concatenated, &[]).json();
        assert_eq!(summarize_document(&document), summarize_document(&expected));
        for evidence in document["diagnoses"][0]["evidence"].as_array().expect("a list") {
            let number = evidence["line"].as_u64().expect("a number") as usize;
            assert_eq!(evidence["text"].as_str(), concatenated.lines().nth(number - 1));
        }
        assert_eq!(diagnoses_after_redaction(&concatenated), summarize_diagnoses(&expected["diagnoses"]));
    }
    let long = |node| {
        let log = sample_log(TLS_SAMPLE, node);
        format!("{} 0 [Note] {}\n", &log[..19], "~".repeat(200)).repeat(1500) + &log
    };
    assert_eq!(
        diagnoses_from_follow(NODES.map(long).concat()),
        summarize_diagnoses(&analyze_plain_logs(TLS_SAMPLE)["diagnoses"])
    );
}

#[test]
fn later_log_appended_to_concatenated_logs_is_not_ambiguous() {
    let concatenated = NODES.map(|node| sample_log(TLS_SAMPLE, node)).concat() + &sample_log(KILLED_SAMPLE, "node1");
    let ran = run_analyze(concatenated, &[]);
    assert!(!ran.stderr.contains("cannot be separated"), "{}", ran.stderr);
}

#[test]
fn unnamed_failed_start_is_not_attributed_to_adjacent_log() {
    let member = sample_log(TLS_SAMPLE, "node1");
    let failed = "2026-11-24  7:48:50 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 1 as process 7\n\
        2026-11-24  7:48:50 0 [ERROR] /usr/sbin/mariadbd: unknown variable 'wsrep_x=1'\n";
    for parts in [[&member, failed], [failed, &member]] {
        assert_eq!(
            summarize_document(&analyze_in_session(&[("log", parts.concat())]))[1].as_array().map(Vec::len),
            Some(2)
        );
    }
}

#[test]
fn time_going_backward_does_not_create_second_server() {
    let whole = sample_log(KILLED_SAMPLE, "node3");
    let start = whole[..whole.rfind("Starting MariaDB").expect("a start")].rfind('\n').expect("a line") + 1;
    for text in [[&whole[start..], &whole[..start]].concat(), whole.repeat(2)] {
        assert_eq!(summarize_document(&analyze_in_session(&[("log", text)]))[1], json!(["node3"]));
    }
}

#[test]
fn lines_split_into_fields_are_reassembled() {
    let line_pattern = regex::Regex::new(r"^\S+ +\S+ \d+ \[(\w+)\] (.*)").expect("an expression");
    let parsed = |e: &AggregatorEntry| match line_pattern.captures(&e.text) {
        Some(parts) => json!({"a": e.iso_time(), "b": e.host, "c": parts[1], "d": parts[2]}),
        None => json!({"a": e.iso_time(), "b": e.host, "d": e.text}),
    };
    let export = ExportFixture::Lines(map_entries(&sample_entries(KILLED_SAMPLE), parsed)).render();
    assert_eq!(
        summarize_document(&run_analyze(&export, &[]).json()),
        summarize_document(&analyze_plain_logs(KILLED_SAMPLE))
    );
    assert_eq!(
        diagnoses_after_redaction(&export),
        summarize_diagnoses(&analyze_plain_logs(KILLED_SAMPLE)["diagnoses"])
    );
    let ran = run_analyze(export.replace("\"Note\"", "null"), &[]);
    assert!(ran.code == 2 && ran.stderr.contains("have no timestamp or level"), "{}", ran.stderr);
}

#[test]
fn fluent_bit_tag_identifies_server() {
    let export = text_export(&sample_entries(KILLED_SAMPLE), |e| {
        format!("kube.{}: [{}, {}]", e.host, e.format_time("%s%.9f"), json!({"log": e.text}))
    });
    assert_eq!(
        summarize_document(&analyze_in_session(&[("export", export.render())])),
        summarize_document(&analyze_plain_logs(KILLED_SAMPLE))
    );
}

#[test]
fn redact_keeps_servers_separate_without_leaking_headings_or_other_pods() {
    let with_headings =
        |heading: &str| NODES.map(|node| heading.replace('#', &node[4..]) + &sample_log(TLS_SAMPLE, node)).concat();
    let mut pods = map_entries(&sample_entries(TLS_SAMPLE), |e| json!({"pod": e.host, "line": e.text}));
    pods.push(json!({"pod": "web", "line": "GET worker-salaries 200"}));
    for input in [
        with_headings("worker-# | CHANGED | rc=0 >>\n"),
        with_headings("==> worker-oslo#.log <==\n"),
        ExportFixture::Lines(pods).render(),
    ] {
        assert_eq!(diagnoses_after_redaction(input), summarize_diagnoses(&analyze_plain_logs(TLS_SAMPLE)["diagnoses"]));
    }
}

#[test]
fn implausible_uuids_do_not_override_host_label() {
    let line = |number: usize| {
        let (uuid, host) = (if number == 56 { 50 } else { number % 100 }, number % 3 + 1);
        let message = format!("({:08x}-a13e, 'tcp://0.0.0.0:4567') listening at tcp://0.0.0.0:4567", uuid + 1);
        json!({"host": format!("node{host}"), "line": format!("2026-11-02 10:15:30 0 [Note] WSREP: {message}")})
    };
    assert_eq!(
        summarize_document(&analyze_in_session(&[(
            "export",
            ExportFixture::Lines((0..200).map(line).collect()).render()
        )]))[1],
        json!(NODES)
    );
}

#[test]
fn pod_field_selects_kubectl_commands() {
    let document_text =
        |name| analyze_in_session(&[("export", export_as(name, &sample_entries(KILLED_SAMPLE)).render())]).to_string();
    assert!(document_text("gcloud").matches("kubectl").count() > document_text("vector").matches("kubectl").count());
}

#[test]
fn by_option_selects_the_node_field() {
    let line = |host, second| format!("relay,{host},2026-11-02 10:15:{second} 0 [ERROR] Aborting\n");
    let export = format!("host,box,line\n{}{}", line("castor", 10), line("pollux", 20));
    assert_eq!(summarize_document(&run_analyze(&export, &[]).json())[1], json!(["relay"]));
    for field in ["box", "2"] {
        assert_eq!(summarize_document(&run_analyze(&export, &["--by", field]).json())[1], json!(["castor", "pollux"]));
    }
    let ran = run_analyze(&export, &["--by", "pod"]);
    assert!(ran.code == 2 && ran.stderr.contains("no field 'pod' for --by; use one of: host, box"), "{}", ran.stderr);
    let otlp = export_as("otlp", &sample_entries(KILLED_SAMPLE)).render();
    assert_eq!(
        summarize_document(&run_analyze(otlp, &["--by", "host.name"]).json()),
        summarize_document(&analyze_plain_logs(KILLED_SAMPLE))
    );
}

#[test]
fn each_cluster_has_its_document() {
    let export = |field: &str, change: &dyn Fn(&str) -> String| {
        let first = map_entries(&sample_entries(TLS_SAMPLE), |e| json!({field: "bank", "pod": e.host, "line": e.text}));
        let second = map_entries(
            &sample_entries(KILLED_SAMPLE),
            |e| json!({field: "shop", "pod": change(&e.host), "line": change(&e.text)}),
        );
        ExportFixture::Lines([first, second].concat()).render()
    };
    let answers = |ran: RunOutput| {
        parse_documents(&ran)
            .iter()
            .map(|document| summarize_document(document).to_string().replace("other", "node"))
            .collect::<Vec<_>>()
    };
    let expected =
        [TLS_SAMPLE, KILLED_SAMPLE].map(|incident| summarize_document(&analyze_plain_logs(incident)).to_string());
    let same_node_names = export("namespace", &str::to_owned);
    assert_eq!(answers(run_analyze(&same_node_names, &[])), expected);
    assert_eq!(answers(run_analyze(export("x", &str::to_owned), &["--cluster-by", "x"])), expected);
    let rename_nodes = |text: &str| {
        NODES
            .iter()
            .fold(text.replace("prod_", "shop_"), |text, node| text.replace(node, &node.replace("node", "other")))
    };
    assert_eq!(answers(run_analyze(export("x", &rename_nodes), &[])), expected);
    let run = |command| Sandbox::new().run_with_input(&[command], same_node_names.as_bytes());
    assert!(run("analyze").text().contains("\nCLUSTER 2 of 2: shop\n"));
    assert!(!run("--redact").text().contains("shop"));
    assert_eq!(parse_documents(&run_analyze(run("redact").stdout, &[])).len(), 2);
}

#[test]
fn truncated_export_is_read_and_reported() {
    let export = export_as("_search", &sample_entries(TLS_SAMPLE)).render();
    let ran = run_analyze(&export[..export.len() - 200], &[]);
    assert!(ran.code == 2 && ran.stderr.contains("is truncated or corrupt at line 1"), "{}", ran.stderr);
    assert_eq!(
        summarize_diagnoses(&ran.json()["diagnoses"])[0],
        summarize_diagnoses(&analyze_plain_logs(TLS_SAMPLE)["diagnoses"])[0]
    );
}

/// Uses the worst case for streaming: a single JSON line, one server after another, newest entries first, and each
/// label after its entries.
#[test]
fn memory_does_not_grow_with_one_document() {
    use wait4::Wait4;
    let (sandbox, entries) = (Sandbox::new(), sample_entries(KILLED_SAMPLE));
    let peak = |fillers: i64| {
        let mut file = std::io::BufWriter::new(std::fs::File::create(sandbox.path("all.json")).expect("a file"));
        let mut put = |text: String| file.write_all(text.as_bytes()).expect("the write succeeds");
        for (node, before) in NODES.into_iter().zip(["[", ",", ","]) {
            let values: Vec<String> =
                entries.iter().rev().filter(|e| e.host == node).map(|e| json!(e.text).to_string()).collect();
            put(format!("{before}{{\"values\":[{}", values.join(",")));
            for time in (1..fillers).map(|back| entries[0].time - TimeDelta::seconds(back)) {
                put(format!(",\"{time} 0 [Note] {}\"", "~".repeat(2000)));
            }
            put(format!("],\"pod\":\"{node}\"}}{}", if node == "node3" { "]" } else { "" }));
        }
        drop(file);
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_galera-rca"));
        command.arg(sandbox.path("all.json")).args(["--format", "json"]).stdout(std::process::Stdio::piped());
        let run = move || {
            #[allow(clippy::zombie_processes, reason = "wait4 waits for it")]
            let mut child = command.spawn().expect("it runs");
            let document: Value =
                serde_json::from_reader(std::io::BufReader::new(child.stdout.take().expect("a pipe"))).expect("JSON");
            (document, child.wait4().expect("its resource usage").rusage.maxrss)
        };
        let (document, peak_bytes) = within(TIME_LIMIT, run).expect("it ends");
        assert_eq!(summarize_document(&document), summarize_document(&analyze_plain_logs(KILLED_SAMPLE)));
        peak_bytes
    };
    let (small, large) = (peak(3_000), peak(10_000));
    assert!(large < small + (12 << 20), "{small} bytes for 18 MB, {large} for 60 MB");
}

#[test]
fn follow_takes_a_document_that_is_longer_than_any_line() {
    let padded =
        map_entries(&sample_entries(TLS_SAMPLE), |e| json!({"pod": e.host, "line": e.text, "more": "~".repeat(2000)}));
    assert_eq!(
        diagnoses_from_follow(Value::from(padded).to_string()),
        summarize_diagnoses(&analyze_plain_logs(TLS_SAMPLE)["diagnoses"])
    );
}

proptest! {
    #[test]
    fn damaged_export_decodes_the_same_in_chunks_and_whole(shape in 0..EXPORT_FORMATS.len(), edits in prop::collection::vec((any::<usize>(), "[\\[\\]{}\",:\\\\\n\t =é]{0,3}"), 0..6)) {
        static FEW_ENTRIES: std::sync::LazyLock<Vec<AggregatorEntry>> = std::sync::LazyLock::new(|| sample_entries(KILLED_SAMPLE).into_iter().step_by(90).collect());
        let mut bytes = EXPORT_FORMATS[shape].1(&FEW_ENTRIES).render().into_bytes();
        for (offset, replacement) in edits {
            let offset = offset % bytes.len();
            bytes.splice(offset..=offset, replacement.bytes());
        }
        let mut decoder = LogDecoder::new(&DecodeOptions::with_year(2026), 1);
        decoder.detect_input_kind(&bytes);
        bytes.chunks(61).for_each(|chunk| decoder.feed(chunk));
        decoder.finish();
        let decoded: Vec<u8> = std::iter::from_fn(|| decoder.next_block()).flat_map(|block| block.text).collect();
        prop_assert_eq!(String::from_utf8_lossy(&decoded).into_owned(), String::from_utf8_lossy(&decode_to_text(&bytes)).into_owned());
    }
}

//! Tests `galera-rca stall` on saved status snapshots. The fixtures come from real clusters with one fault each that
//! leaves no trace in the error log. They hold two samples taken 10 seconds apart, trimmed to the relevant variables
//! and columns.

use std::fs;

use proptest::prelude::*;
use regex::Regex;
use serde_json::{Value, json};

use crate::support::{Sandbox, assert_snapshot, assert_terminal_safe, repo_root};

/// For each fixture: its name, the expected rule, the nodes at fault, and the id of the blocking connection, if any.
const FAULTS: [(&str, &str, &str, Option<u64>); 15] = [
    ("alter-rsu", "stall-rsu", "db3", Some(13)),
    ("alter-toi", "stall-schema-change", "node1", Some(14)),
    ("binlog-disk-full", "stall-disk-full", "maria-a", None),
    ("delete-without-primary-key", "stall-no-primary-key", "node3", Some(13)),
    ("desync-forgotten", "status-desync", "maria-b", None),
    ("fc-limit-too-small", "stall-fc-limit-small", "node1, node2, node3", None),
    ("ftwrl-held", "stall-global-read-lock", "db2", Some(12)),
    ("hot-row", "status-conflicts", "db1, db2, db3", None),
    ("lock-tables-write", "stall-table-lock", "db3", Some(29)),
    ("packet-loss", "stall-packet-loss", "db3", None),
    ("row-lock-forgotten-commit", "stall-row-lock", "node2", Some(12)),
    ("slow-disk", "stall-slow-disk", "node2", None),
    ("starved-cpu", "stall-cpu-starved", "gal03", None),
    ("streaming-transaction", "stall-streaming-transaction", "n1", Some(166)),
    ("too-many-connections", "stall-idle-connections", "db2", None),
];

/// The fixture in which `LOCK TABLES ... WRITE` on db3 blocks the cluster.
const TABLE_LOCK_CASE: &str = "lock-tables-write";

/// Returns the name and contents of each node's snapshot file in a fixture, sorted by name.
fn snapshot_files(case: &str) -> Vec<(String, String)> {
    let files = fs::read_dir(repo_root().join("tests/incidents/stall").join(case)).expect("shipped").flatten();
    let files = files.filter(|file| file.file_name() != "incident.toml");
    let read =
        |file: fs::DirEntry| (file.file_name().display().to_string(), fs::read_to_string(file.path()).expect("text"));
    let mut snapshots: Vec<_> = files.map(read).collect();
    snapshots.sort();
    snapshots
}

/// Returns the files of a fixture with every match of the multi-line regex `from` replaced by `to`. Panics if nothing
/// matches.
fn edited_files(case: &str, from: &str, to: &str) -> Vec<(String, String)> {
    let from = Regex::new(&format!("(?m){from}")).expect("an expression");
    assert!(snapshot_files(case).iter().any(|(_, text)| from.is_match(text)), "{from}");
    snapshot_files(case).into_iter().map(|(name, text)| (name, from.replace_all(&text, to).into_owned())).collect()
}

/// Returns a sandbox with `files` in its directory `in`.
fn sandbox_with(files: &[(String, String)]) -> Sandbox {
    let sandbox = Sandbox::new();
    files.iter().for_each(|(name, text)| drop(sandbox.write(&format!("in/{name}"), text)));
    sandbox
}

/// Runs `stall` on `files` and returns the JSON document.
fn diagnose_stall(files: &[(String, String)]) -> Value {
    sandbox_with(files).run(&["stall", "--format=json", "in"]).json()
}

/// Returns the rule, node and connection id of the first diagnosis.
fn top_diagnosis(document: &Value) -> (&str, &str, Option<u64>) {
    let first = &document["diagnoses"][0];
    (
        first["rule"].as_str().unwrap_or_default(),
        first["node"].as_str().unwrap_or_default(),
        first["connection"]["id"].as_u64(),
    )
}

/// Splits tab-separated client output into result sets. Each is a list of rows, of which the first holds the column
/// names.
fn result_sets(text: &str) -> Vec<Vec<Vec<&str>>> {
    let rows: Vec<Vec<&str>> = text
        .lines()
        .filter(|line| line.contains('\t') && !line.starts_with('\t'))
        .map(|line| line.split('\t').collect())
        .collect();
    rows.chunk_by(|_, row| !["Variable_name", "ID", "trx_id", "THREAD_ID"].contains(&row[0]))
        .map(<[_]>::to_vec)
        .collect()
}

/// Prints a result set in a client output format: `box`, `vertical`, `xml` or `json`. Any other name selects
/// tab-separated values.
fn format_result(format: &str, result: &[Vec<&str>]) -> String {
    let cells = |row: &[&str], cell: fn(&str, &str) -> String| -> Vec<String> {
        result[0].iter().zip(row).map(|(name, value)| cell(name, value)).collect()
    };
    let rows = |row: &dyn Fn(usize, &[&str]) -> String| -> Vec<String> {
        result.iter().enumerate().skip(1).map(|(number, cells)| row(number, cells)).collect()
    };
    match format {
        // In real output, the longest variable pads every row to this width.
        "box" => result
            .iter()
            .map(|row| format!("| {:9000} |\n", row.join(" | ").replace(" SET ", "\nSET a=a | 1, ")))
            .collect(),
        "vertical" => rows(&|number, row| {
            format!("*** {number}. row ***\n{}", cells(row, |name, value| format!("{name:>20}: {value}\n")).concat())
        })
        .concat(),
        "xml" => {
            let field = |name: &str, value: &str| format!("\t<field name=\"{name}\">{value}</field>\n");
            format!(
                "<resultset>\n{}</resultset>\n",
                rows(&|_, row| format!("  <row>\n{}  </row>\n", cells(row, field).concat())).concat()
            )
        }
        "json" => {
            let field = |name: &str, value: &str| format!("{name:?}: {value:?}");
            format!("[{}]", rows(&|_, row| format!("{{{}}}", cells(row, field).join(","))).join(",\n"))
        }
        _ => result.iter().map(|row| row.join("\t") + "\r\n").collect(),
    }
}

#[test]
fn each_fault_is_reported_once_with_node_and_connection() {
    let mut screens = String::new();
    for (case, rule, node, connection) in FAULTS {
        let sandbox = sandbox_with(&snapshot_files(case));
        for command in ["stall", "check"] {
            // The series in the snapshots reaches its end of life one day.
            let document = sandbox.run(&[command, "--format=json", "--ignore=release-unmaintained", "in"]).json();
            assert_eq!(top_diagnosis(&document), (rule, node, connection), "{command} {case}");
            assert!(document["diagnoses"][1].is_null(), "{case}: {}", document["diagnoses"][1]);
        }
        screens += &(sandbox.run(&["stall", "--brief", "in"]).text() + "\n");
    }
    assert_snapshot("stall_screens", &screens);
}

#[test]
fn partial_snapshots_never_blame_a_victim() {
    for (case, _, at_fault, _) in FAULTS {
        // Counters alone do not distinguish a streaming transaction from a local one. The rule's check does.
        let counters =
            (case != "streaming-transaction").then(|| edited_files(case, r"^([^\t\n]*|.*\t.*\t.*|\t.*)\n", ""));
        for files in [snapshot_files(case)].into_iter().chain(counters) {
            for subset in files.chunks(1).chain(files.windows(2)).chain([&files[..]]) {
                let document = diagnose_stall(subset);
                for diagnosis in document["diagnoses"].as_array().expect("a list") {
                    let is_named = diagnosis["node_known"] == true;
                    assert!(
                        !is_named || at_fault.contains(diagnosis["node"].as_str().expect("a name")),
                        "{case}: {}",
                        diagnosis["title"]
                    );
                    assert!(
                        is_named || !document["missing_evidence"][0].is_null(),
                        "{case}: neither a node nor missing evidence is named"
                    );
                }
            }
        }
    }
}

#[test]
fn averages_since_startup_neither_raise_nor_hide_a_stall() {
    let average = r"^wsrep_flow_control_paused\t.*";
    for case in ["healthy-idle", "healthy-busy", "healthy-batch-control"] {
        let files = edited_files(case, average, "wsrep_flow_control_paused\t0.39\nwsrep_local_recv_queue_avg\t14");
        files
            .chunks(1)
            .chain([&files[..]])
            .for_each(|subset| assert_eq!(diagnose_stall(subset)["verdict"], "healthy", "{case}"));
    }
    let long_uptime = edited_files(TABLE_LOCK_CASE, average, "wsrep_flow_control_paused\t0.000001");
    let single_sample = |(name, text): &(String, String)| (name.clone(), format_result("tabs", &result_sets(text)[1]));
    assert_eq!(
        top_diagnosis(&diagnose_stall(&long_uptime.iter().map(single_sample).collect::<Vec<_>>())),
        ("status-slow-node", "db3", None)
    );
}

#[test]
fn single_sample_of_a_slow_cluster_is_not_healthy() {
    for case in ["fc-limit-too-small", "hot-row", "packet-loss", "alter-toi"] {
        let (name, text) = snapshot_files(case).remove(0);
        assert_eq!(
            diagnose_stall(&[(name, format_result("tabs", &result_sets(&text)[1]))])["verdict"],
            "unknown",
            "{case}"
        );
    }
}

#[test]
fn high_latency_alone_is_not_a_network_fault() {
    let high_latency = edited_files("healthy-busy", r"latency\t.*/(\d+)$", "latency\t0.041/0.048/0.2/0.01/$1");
    assert_eq!(diagnose_stall(&high_latency)["verdict"], "healthy");
}

#[test]
fn lock_holder_is_unproven_without_the_lock_tables() {
    for (case, rule, node, connection) in [FAULTS[6], FAULTS[8], FAULTS[10]] {
        let document = diagnose_stall(&edited_files(case, r"^(.*MDL_.*|\d+\t\d+)\n", ""));
        assert_eq!(top_diagnosis(&document), (rule, node, connection));
        assert_eq!(document["diagnoses"][0]["connection"]["proven"], false);
        assert!(document["missing_evidence"].to_string().contains("METADATA_LOCK_INFO"));
    }
}

#[test]
fn diagnosis_does_not_depend_on_client_format_or_file_layout() {
    let layouts = [
        ("box", "NODE/WHAT.txt"),
        ("vertical", "NODE/2026_12_22_15_40_34-WHAT"),
        ("xml", "NODE-WHAT.xml"),
        ("json", "NODE/WHAT.json"),
        ("tabs", "sosreport-NODE-2026-12-22-abcdefg/sos_commands/mysql/mysql_-e_WHAT"),
    ];
    for (format, layout) in layouts {
        let mut files = Vec::new();
        for (node, text) in snapshot_files(TABLE_LOCK_CASE) {
            let names = ["variables", "status-before", "trx", "locks", "status-after", "processlist"];
            let path = |query| layout.replace("NODE", &node[..3]).replace("WHAT", query);
            files.extend(
                names
                    .iter()
                    .zip(result_sets(&text))
                    .map(|(query, result)| (path(query), format_result(format, &result))),
            );
        }
        let (sandbox, paths) =
            (sandbox_with(&files), files.iter().rev().map(|(name, _)| format!("in/{name}")).collect::<Vec<_>>());
        for inputs in [vec!["in"], paths.iter().map(String::as_str).collect()] {
            let output = sandbox.run(&[&["stall", "--format=json"], &inputs[..]].concat());
            let document = output.json();
            assert_eq!(
                (top_diagnosis(&document), output.code),
                (("stall-table-lock", "db3", Some(29)), 1),
                "{format}: {}",
                output.stderr
            );
            assert_eq!(document["diagnoses"][0]["stall"]["victims"], json!(["db1", "db2"]), "{format}");
            assert_eq!(document["missing_evidence"], json!([]), "{format}");
        }
    }
}

#[test]
fn many_samples_in_wide_tables_are_read_to_the_end() {
    let (_, text) = &snapshot_files("slow-disk")[1];
    let boxed = |result: &Vec<Vec<&str>>| format!("+---+\n{}", format_result("box", result));
    let samples: Vec<String> =
        result_sets(text).iter().filter(|result| result[1][0] == "Handler_delete").map(boxed).collect();
    let document =
        diagnose_stall(&[("node2/2026_12_22_15_40_34-mysqladmin".to_owned(), samples[0].repeat(20) + &samples[1])]);
    assert_eq!(top_diagnosis(&document), ("status-slow-node", "node2", None));
}

#[test]
fn insufficient_input_is_never_healthy() {
    let (_, busy) = &snapshot_files("healthy-busy")[0];
    let text_from = |start: &str| busy[busy.find(start).expect("it is there")..].to_owned();
    let report =
        json!({"servers": {"data": [{"id": "db1", "attributes": {"state": "Master, Synced, Running"}}]}}).to_string();
    let monitor = "2026-12-22 15:40:34 0x7f947c0556c0 INNODB MONITOR OUTPUT\n".to_owned();
    for text in [
        text_from("ID\tUSER"),
        text_from("==> "),
        monitor,
        report.clone(),
        "Variable_name\tValue\nUptime\t5\n".to_owned(),
    ] {
        for command in ["stall", "check", "analyze"] {
            let output =
                sandbox_with(&[("db1.txt".to_owned(), text.clone())]).run(&[command, "--format=json", "in/db1.txt"]);
            assert_eq!((output.json()["verdict"].as_str(), output.code), (Some("unknown"), 2), "{command} {text}");
            assert!(output.text().contains("SHOW GLOBAL STATUS"), "{command} {text}");
        }
    }
    assert_eq!(Sandbox::new().run_at_root(&["stall", "samples/healthy/ctl-client-noise"]).code, 2);
    let down = [("maxctrl-report.json".to_owned(), report.replace("Master, Synced, Running", "Down"))];
    assert_eq!(top_diagnosis(&diagnose_stall(&down)), ("stall-no-answer", "db1", None));
}

#[test]
fn node_out_of_connections_is_identified_from_its_peers() {
    let mut files = snapshot_files(TABLE_LOCK_CASE);
    files[2].1 = "ERROR 2002 (HY000): Received error packet: 1040 - Too many connections\n".to_owned();
    assert_eq!(top_diagnosis(&diagnose_stall(&files)), ("stall-node-frozen", "db3", None));
}

#[test]
fn statements_hide_passwords_escapes_and_redacted_names() {
    let sandbox = sandbox_with(&edited_files(
        "alter-toi",
        "ALTER TABLE ledger",
        "ALTER USER \x1b[2Jtauri IDENTIFIED BY 'hunter2'",
    ));
    for option in ["--brief", "--full", "--format=json"] {
        let output = sandbox.run(&["stall", option, "in"]);
        assert_terminal_safe(&output.stdout, option);
        assert!(output.text().contains("tauri") && !output.text().contains("hunter2"), "{}", output.text());
    }
    // A user name that is an ordinary word (`report`) can only be recognized by its position.
    assert!(
        !sandbox_with(&snapshot_files(TABLE_LOCK_CASE))
            .run(&["--redact", "--format=json", "in"])
            .text()
            .contains("user report")
    );
    for case in [TABLE_LOCK_CASE, "alter-toi", "row-lock-forgotten-commit", "delete-without-primary-key"] {
        let sandbox = sandbox_with(&edited_files(case, "report", "tauri"));
        let text = sandbox.run(&["--redact", "--format=json", "in"]).text();
        assert!(text.contains("stall-"), "{case}");
        let text = text + &sandbox.run(&["redact", "in"]).text();
        for secret in ["tauri", "customers", "credit", "ledger", "shop", "audit_log", "val=", "10.79.", "db3"] {
            assert!(!text.contains(secret), "{secret} in {text}");
        }
    }
}

#[test]
fn ddl_is_recognized_after_any_prefix_and_while_being_killed() {
    for prefix in [r"-- step 7\n", r"# step 7\n", "SET STATEMENT lock_wait_timeout=9 FOR ", "/*!40000 ", "/*M!100500 "]
    {
        let document = diagnose_stall(&edited_files("alter-toi", "ALTER TABLE", &format!("{prefix}ALTER TABLE")));
        assert_eq!(top_diagnosis(&document), ("stall-schema-change", "node1", Some(14)), "{prefix}");
    }
    assert_eq!(
        top_diagnosis(&diagnose_stall(&edited_files("alter-rsu", "Query(.*ALTER)", "Killed$1"))),
        ("stall-rsu", "db3", Some(13))
    );
    let with_connection_string =
        diagnose_stall(&edited_files("alter-toi", "ledger", "ledger CONNECTION='mysql://me:hunter2@far/a/b'"));
    assert!(!with_connection_string.to_string().contains("hunter2"));
}

#[test]
fn redacted_snapshots_give_the_same_cause_and_connection() {
    for (case, rule, at_fault, connection) in FAULTS {
        let sandbox = sandbox_with(&snapshot_files(case));
        assert_eq!(sandbox.run(&["redact", "--output", "out", "in"]).code, 0);
        let document = sandbox.run(&["stall", "--format=json", "out"]).json();
        assert_eq!((top_diagnosis(&document).0, top_diagnosis(&document).2), (rule, connection), "{case}");
        let entries = |directory| fs::read_dir(directory).expect("a folder").flatten().map(|entry| entry.path());
        for file in entries(sandbox.path("out")).flat_map(entries) {
            let text = fs::read_to_string(file).expect("text");
            for secret in ["report\t", "customers", "credit", "ledger", "shop", "audit_log", "10.79.", at_fault] {
                assert!(!text.contains(secret), "{case}: {secret} in {text}");
            }
        }
    }
    let sandbox = sandbox_with(&snapshot_files(TABLE_LOCK_CASE));
    for input in ["in", "in/db3.txt"] {
        let output = sandbox.run(&["redact", input]);
        assert!(output.stdout.is_empty() && output.stderr.contains("--output"), "{input}: {}", output.stderr);
    }
}

#[test]
fn user_rules_change_thresholds_and_mistakes_are_reported() {
    let sandbox = sandbox_with(&snapshot_files("slow-disk"));
    let run_with_rules = |rules: &str| {
        sandbox.write("own/stalls.toml", rules);
        sandbox.run(&["stall", "--format=json", "--rules=own", "in"])
    };
    for rules in
        ["disabled = ['stall-slow-disk']", "[indicator.waits-for-disk]\nall = ['io_pressure >= 90']\nreason = 'ours'"]
    {
        assert_eq!(run_with_rules(rules).first_rule().as_deref(), Some("status-slow-node"));
    }
    for (condition, message) in [
        ("io_presure >= 9", "did you mean 'io_pressure'"),
        ("io_pressure >= 9", "needs a reason"),
        ("a peer: asks-now", "depends on itself"),
        ("not hang", "unknown indicator 'hang'"),
        ("state ~ x", "of = \"connection\""),
    ] {
        let output = run_with_rules(&format!("[indicator.over-limit]\nall = ['{condition}']\n"));
        assert!(
            output.code == 2 && output.stderr.contains(message) && output.stderr.contains('^'),
            "{}",
            output.stderr
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn corrupted_snapshots_do_not_panic(case in 0..FAULTS.len(), insertions in prop::collection::vec((0..6000usize, "[\t\n|é0-9e-]{0,9}"), 0..40)) {
        use galera_rca_diagnosis::inputs::AnalysisOptions;
        use galera_rca_diagnosis::pipeline::analyze_node_files;
        use galera_rca_diagnosis::check::node_files::{NodeFiles, StatusInput};
        let corrupt = |(input, mut text): (String, String)| {
            insertions.iter().for_each(|(offset, junk)| text.insert_str(text.floor_char_boundary(*offset), junk));
            StatusInput { node: None, input, text }
        };
        let files = NodeFiles { statuses: snapshot_files(FAULTS[case].0).into_iter().map(corrupt).collect(), ..NodeFiles::default() };
        analyze_node_files(&files, &galera_rca_host::host::LocalHost, &AnalysisOptions::default());
    }
}

#[test]
fn waiting_node_is_not_blamed_for_a_streaming_transaction() {
    let mut files = snapshot_files("streaming-transaction");
    assert_eq!(diagnose_stall(&files)["diagnoses"].as_array().map(Vec::len), Some(1));
    files.retain(|(name, _)| name != "n1.txt");
    let document = diagnose_stall(&files);
    assert_eq!(top_diagnosis(&document), ("stall-remote-row-lock", "n2", None));
    assert_eq!(document["diagnoses"][0]["node_known"], false);
    assert!(!document["diagnoses"].to_string().contains("KILL"), "{document:#}");
}

#[test]
fn latency_is_a_fault_only_beyond_what_distance_and_a_join_explain() {
    let is_slow = |first: &str, second: &str| {
        let sample = |uptime: u32, latency: &str| {
            format!(
                "Uptime\t{uptime}\nwsrep_last_committed\t{uptime}\nwsrep_local_state_comment\tSynced\n\
                 wsrep_evs_repl_latency\t{latency}\nwsrep_cluster_status\tPrimary\nwsrep_ready\tON\n"
            )
        };
        let document = diagnose_stall(&[("db1-status.txt".to_owned(), sample(70, first) + &sample(74, second))]);
        top_diagnosis(&document).0 == "stall-commits-slow"
    };

    // Two sites, with many and with few commits.
    assert!(!is_slow("0.152/0.19/0.33/0.04/200", "0.152/0.19/0.33/0.04/260"));
    assert!(!is_slow("0.31/0.45/0.64/0.1/20", "0.31/0.45/0.64/0.1/23"));
    // A join has delayed one message by a second.
    assert!(!is_slow("0.0002/0.1004/1.0005/0.3/10", "0.0002/0.0774/1.0005/0.27/13"));
    assert!(!is_slow("0.0002/0.0004/0.001/0.0001/10", "0.0002/0.0774/1.0005/0.27/13"));

    // A full link, and a delay that no distance explains.
    assert!(is_slow("0.095/1.203/1.93/0.81/33", "0.095/1.183/1.96/0.81/38"));
    assert!(is_slow("1.19/1.2/1.22/0.01/30", "1.19/1.2/1.22/0.01/33"));
}

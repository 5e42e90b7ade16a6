//! Tests folders with copies, excerpts, earlier collections, unrelated files and several clusters. They must get the answer
//! of the tidy evidence, or a refusal if their contents cannot decide.

use std::collections::BTreeMap;
use std::fs;

use serde_json::{Value, json};

use crate::support::collected::CollectedArchive;
use crate::support::incidents::{are_all_incidents_selected, incident, plain_logs, subdirectories};
use crate::support::{RunOutput, Sandbox, assert_phrases, repo_root};

/// The text of each file, by its path.
type Files = BTreeMap<String, String>;

const TLS_SAMPLE: &str = "samples/tls-untrusted-ca";

/// A cluster of hosts that is down, one of stopped containers, and one of pods.
const COLLECTIONS: [&str; 3] =
    ["volume-is-mounted-again", "clean-stop-of-containers", "first-pod-waits-with-its-position"];

/// Returns all samples in a complete run, and otherwise a failed start, a kill and a split brain.
fn samples() -> Vec<String> {
    if are_all_incidents_selected() {
        let mut all = subdirectories("samples");
        all.retain(|sample| plain_logs(sample).len() > 1);
        return all;
    }
    ["opt-unknown-key", "kill9-one-restart", "second-cluster-bootstrapped"].map(|name| format!("samples/{name}")).into()
}

fn collection(name: &str) -> Files {
    let archive = CollectedArchive::open(&repo_root().join(incident(name)));
    archive
        .files()
        .map(|(path, text)| (path.to_owned(), text.to_owned()))
        .filter(|(_, text)| !text.is_empty())
        .collect()
}

fn under(directory: &str, files: &Files) -> Files {
    files.iter().map(|(path, text)| (format!("{directory}/{path}"), text.clone())).collect()
}

fn changed(files: &Files, change: impl Fn(&str) -> String) -> Files {
    files.iter().map(|(path, text)| (path.clone(), change(text))).collect()
}

fn joined(first: &Files, second: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>) -> Files {
    first.clone().into_iter().chain(second.into_iter().map(|(path, text)| (path.into(), text.into()))).collect()
}

/// Returns the first `percent` of the lines.
fn beginning(log: &str, percent: usize) -> String {
    log.split_inclusive('\n').take(log.lines().count() * percent / 100).collect()
}

fn lines_with(log: &str, words: &[&str]) -> String {
    log.split_inclusive('\n').filter(|line| words.iter().any(|word| line.contains(word))).collect()
}

/// Returns the collection as it would have been earlier: shorter logs, an earlier time, and no status.
fn earlier(collection: &Files) -> Files {
    let mut files = Files::new();
    for (path, text) in collection {
        if path.ends_with(".log") {
            files.insert(path.clone(), beginning(text, 50));
        } else if path.ends_with("clock.txt") {
            files.insert(path.clone(), "2026-01-01T00:00:00+0000\n".to_owned());
        } else if path.ends_with(".cnf") || path.ends_with("host-facts.tsv") {
            files.insert(path.clone(), text.clone());
        }
    }
    files
}

/// Returns the evidence with other UUIDs. Names and addresses stay the same.
fn with_other_uuids(files: &Files) -> Files {
    let uuid = regex::Regex::new(r"\b([0-9a-f]{8})((?:-[0-9a-f]{4})+)").expect("a pattern");
    let reverse = |found: &regex::Captures<'_>| format!("{}{}", String::from_iter(found[1].chars().rev()), &found[2]);
    changed(files, |text| uuid.replace_all(text, reverse).into_owned())
}

/// Returns the evidence of a cluster that differs in its UUIDs and its name.
fn staging(files: &Files) -> Files {
    changed(&with_other_uuids(files), |text| {
        text.replace("group '", "group 'staging-").replace("channel '", "channel 'staging-")
    })
}

/// Creates a sandbox with the files in the directory `in`.
fn folder(files: &Files) -> Sandbox {
    let sandbox = Sandbox::new();
    files.iter().for_each(|(path, text)| _ = sandbox.write(&format!("in/{path}"), text));
    sandbox
}

fn documents(output: &RunOutput) -> Vec<Value> {
    serde_json::Deserializer::from_slice(&output.stdout).into_iter().map(|document| document.expect("JSON")).collect()
}

/// Returns the values of a document that must not depend on how tidy its inputs are.
fn answer(document: &Value) -> Value {
    let states = document["now"].as_array().into_iter().flatten().map(|node| json!([node["node"], node["state"]]));
    let first = &document["diagnoses"][0];
    json!({
        "label": document["headline"]["label"],
        "states": Vec::from_iter(states),
        "diagnosis": [first["rule"], first["node"], first["count"]],
        "fix": document["fix"],
    })
}

fn answers(sandbox: &Sandbox, inputs: &[&str]) -> (i32, Vec<Value>) {
    let output = sandbox.run(&[&["--json"], inputs].concat());
    (output.code, documents(&output).iter().map(answer).collect())
}

fn answers_for(files: &Files) -> (i32, Vec<Value>) {
    answers(&folder(files), &["in"])
}

fn bootstrap_node(files: &Files, options: &[&str]) -> Value {
    folder(files).run(&[&["bootstrap", "--json", "in"], options].concat()).json()["bootstrap"].clone()
}

/// Returns the untidy forms of some logs, each with its name.
fn log_forms(logs: &Files) -> Vec<(&'static str, Files)> {
    let (name, log) = logs.iter().max_by_key(|(_, log)| log.matches("[ERROR]").count()).expect("a log");
    let node = name.trim_end_matches(".log");
    let tail: String = log.split_inclusive('\n').skip(log.lines().count().saturating_sub(40)).collect();
    let journal: String = log.lines().map(|line| format!("Nov 24 07:48:40 {node} mariadbd[9]: {line}\n")).collect();
    let errors_of_all: String = logs.values().map(|log| lines_with(log, &["[ERROR]", "[Warning]"])).collect();
    let slack = |log: &str| {
        let escaped = log.trim_end().replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        let address = regex::Regex::new(r"(tcp|ssl)://[\w.:]*\w").expect("a pattern");
        format!("the log :eyes:\n```{}```\n", address.replace_all(&escaped, "<$0>"))
    };
    let unrelated = [
        (
            "nginx/error.log",
            "2026/11/24 07:48:40 [error] 71#71: SSL_do_handshake() failed (certificate verify failed)\n",
        ),
        ("app.log", "2026-11-24 07:48:40,120 [ERROR] upload: No space left on device; MySQL server has gone away\n"),
        ("slow.log", "# Time: 261124  7:48:40\n# User@Host: app[app] @ localhost []\n# Query_time: 3.1\nSELECT 1;\n"),
    ];
    vec![
        ("copy", joined(logs, [(format!("{node} (1).log"), log)])),
        ("excerpts", joined(logs, [("tail.txt", tail), ("errors.txt", errors_of_all)])),
        ("journal", joined(logs, [("saved-journal.txt", journal)])),
        ("earlier copy", joined(&under("second", logs), under("first", &changed(logs, |log| beginning(log, 60))))),
        ("unrelated", joined(logs, unrelated)),
        ("Jira", changed(logs, |log| format!("{{code:java}}{}{{code}}\n", log.replace("  ", "\u{a0} ")))),
        ("Slack", changed(logs, slack)),
    ]
}

#[test]
fn untidy_logs_of_a_sample_get_the_tidy_answer() {
    for sample in samples() {
        let logs = plain_logs(&sample);
        let tidy = answers_for(&logs);
        for (form, files) in log_forms(&logs) {
            assert_eq!(answers_for(&files), tidy, "{sample}: {form}");
        }
    }
}

#[test]
fn untidy_collections_get_the_answer_of_the_latest() {
    for name in COLLECTIONS {
        let files = collection(name);
        let (tidy, latest) = (answers_for(&files), under("b", &files));
        let (_, old_log) = earlier(&files).into_iter().find(|(_, text)| text.contains("[Note] WSREP")).expect("a log");
        for (form, other) in [
            ("copy", under("a", &files)),
            ("earlier collection", under("a", &earlier(&files))),
            ("earlier log", Files::from([("old.log".to_owned(), old_log)])),
        ] {
            assert_eq!(answers_for(&joined(&latest, other)), tidy, "{name}: {form}");
        }
    }
}

#[test]
fn an_archive_is_read_next_to_its_copies_its_bundle_and_our_reports() {
    let sandbox = Sandbox::new();
    let archive = fs::read(repo_root().join(incident(COLLECTIONS[0]))).expect("an archive");
    sandbox.write("in/cluster.tar.xz", &archive);
    let tidy = answers(&sandbox, &["in"]);

    sandbox.run(&["report", "--bundle", "in/ticket.zip", "-o", "in/ticket.md", "in/cluster.tar.xz"]);
    sandbox.write("in/analysis.txt", sandbox.run(&["in/cluster.tar.xz"]).stdout);
    sandbox.write("in/runbook.txt", sandbox.run(&["runbook", "in/cluster.tar.xz"]).stdout);
    sandbox.write("in/cluster.tar.xz (1)", archive);
    assert_eq!(answers(&sandbox, &["in"]), tidy);

    let left_out = json!([
        {"name": "in/analysis.txt", "reason": "own-report"},
        {"name": "in/cluster.tar.xz (1)", "reason": "copy", "other": "in/cluster.tar.xz"},
        {"name": "in/runbook.txt", "reason": "own-report"},
        {"name": "in/ticket.zip", "reason": "copy", "other": "in/cluster.tar.xz"},
    ]);
    assert_eq!(sandbox.analyze(&["in"])["left_out"], left_out);
    assert_phrases(&sandbox.run(&["--brief", "in"]).text(), &["4 inputs were left out"], &["ticket.zip"]);
    assert_phrases(&sandbox.run(&["in"]).text(), &["in/ticket.zip only repeats in/cluster.tar.xz."], &[]);

    sandbox.write("in/www.shop.example.log", "2026/11/24 07:48:40 [error] 71#71: upstream timed out\n");
    assert_phrases(&sandbox.run(&["report", "-o", "-", "in"]).text(), &["5 inputs were left out"], &["shop.example"]);
}

#[test]
fn of_two_bundles_the_later_one_is_used() {
    let files = collection(COLLECTIONS[0]);
    let sandbox = folder(&joined(&under("a", &earlier(&files)), under("b", &files)));
    sandbox.run(&["report", "--bundle", "1.zip", "in/a"]);
    sandbox.run(&["report", "--bundle", "2.zip", "in/b"]);
    let later = answers(&sandbox, &["2.zip"]);
    assert_eq!(answers(&sandbox, &["1.zip", "2.zip"]), later);
    assert_eq!(answers(&sandbox, &["in/a", "2.zip"]), later);

    sandbox.run(&["report", "--bundle", "both.zip", "in"]);
    assert_eq!(answers(&sandbox, &["both.zip"]), later);
}

#[test]
fn a_folder_and_its_entries_get_the_same_answer() {
    let logs = plain_logs(TLS_SAMPLE);
    let others = [
        ("notes.txt", "Call the customer.\n"),
        ("my.cnf", "[mysqld]\nwsrep_on=ON\n"),
        ("old/node1.log", &logs["node1.log"]),
    ];
    let sandbox = folder(&joined(&logs, others));
    let entries = ["in/my.cnf", "in/node1.log", "in/node2.log", "in/node3.log", "in/notes.txt", "in/old"];
    assert_eq!(sandbox.analyze(&entries), sandbox.analyze(&["in"]));
}

#[test]
fn overlapping_parts_of_a_log_are_read_as_one() {
    let mut logs = plain_logs(TLS_SAMPLE);
    let tidy = answers_for(&logs);
    let log = logs.remove("node3.log").expect("a log");
    let end = log[beginning(&log, 40).len()..].to_owned();
    assert_eq!(answers_for(&joined(&logs, [("node3.log", beginning(&log, 90)), ("newest.txt", end)])), tidy);
}

#[test]
fn a_pipe_that_repeats_a_file_adds_nothing() {
    let logs = plain_logs(TLS_SAMPLE);
    let sandbox = folder(&logs);
    let output = sandbox.run_with_input(&["--json", "in", "-"], logs["node3.log"].as_bytes());
    assert_eq!(vec![answer(&output.json())], answers(&sandbox, &["in"]).1);
}

#[test]
fn later_logs_replace_the_state_in_a_collection() {
    let files = collection(COLLECTIONS[0]);
    let logs = Files::from(
        ["db1", "db2", "db3"].map(|node| (format!("{node}.log"), files[&format!("{node}.node/journal.log")].clone())),
    );
    assert_eq!(answers_for(&joined(&logs, under("before", &earlier(&files)))), answers_for(&logs));
}

/// Returns a collection of stopped hosts that has only their state files. The last host was the last to stop.
fn state_files(directory: &str, time: &str, seqnos: &[i64]) -> Files {
    let mut files = Files::new();
    for (seqno, node) in seqnos.iter().zip(1..) {
        let is_last = u8::from(node == seqnos.len());
        let state = format!(
            "# GALERA saved state\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: {seqno}\nsafe_to_bootstrap: {is_last}\n"
        );
        files.insert(format!("{directory}/db{node}.node/grastate.dat"), state);
        files.insert(format!("{directory}/db{node}.node/clock.txt"), format!("2026-11-24T{time}:00+0000\n"));
    }
    files
}

#[test]
fn a_position_or_member_that_only_an_earlier_collection_shows_guards_the_bootstrap() {
    let later = state_files("b", "09:00", &[90, 100, 101]);
    let with_earlier = |seqnos| joined(&later, state_files("a", "08:00", seqnos));
    assert_eq!(bootstrap_node(&with_earlier(&[80, 80, 80]), &["--size=3"]), "db3");
    assert_eq!(bootstrap_node(&with_earlier(&[120, 80, 80]), &["--size=3"]), Value::Null);
    // The cluster has run since the state of db4 was saved, so db4 may have any position.
    assert_eq!(bootstrap_node(&with_earlier(&[80, 80, 80, 80]), &["--size=3"]), Value::Null);
}

#[test]
fn a_node_that_was_collected_separately_completes_the_collection() {
    let files = collection(COLLECTIONS[0]);
    let (third, mut others): (Files, Files) = files.clone().into_iter().partition(|(path, _)| path.starts_with("db3"));
    others.insert("db3.node/not-collected.txt".into(), "not reached: Connection refused\n".into());
    let later = changed(&third, |text| text.replace("T02:28:5", "T02:29:5"));
    assert_eq!(answers_for(&joined(&under("a", &others), under("b", &later))), answers_for(&files));
}

#[test]
fn later_evidence_next_to_a_healthy_collection_is_not_left_out() {
    let healthy = under("a", &collection("outage-begins-at-restart"));
    let sandbox = folder(&healthy);
    let report = sandbox.run(&["in"]);
    assert_eq!(report.code, 0);

    let kill = "Dec 29 15:10:00 db2 kernel: Out of memory: Killed process 812 (mariadbd) total-vm:1kB, anon-rss:1kB\n";
    let crash = "261229 15:10:00 [ERROR] mysqld got signal 11 ;\n";
    let status = "Variable_name\tValue\nwsrep_ready\tOFF\nwsrep_cluster_status\tnon-Primary\nwsrep_local_state_comment\tInitialized\n";
    let stopped = "the status was not queried: no server process is running\n";
    let arbitrator = "2026-12-29 15:10:00.120 FATAL: Failed to open connection to group: 110 (Connection timed out)\n";
    for later in [
        vec![("db2-journal.txt", kill.to_owned())],
        vec![("comment.txt", report.text() + crash)],
        vec![("stdout.txt", format!("Time\t\t    Id Command\tArgument\n{crash}"))],
        vec![("db2/status.txt", status.to_owned())],
        vec![("garbd.log", arbitrator.to_owned())],
        vec![
            ("b/db2.node/not-collected.txt", stopped.to_owned()),
            ("b/db2.node/clock.txt", "2026-12-29T15:10:00+0000\n".into()),
        ],
    ] {
        let name = later[0].0;
        assert_ne!(answers_for(&joined(&healthy, later)).0, 0, "{name}");
    }
}

#[test]
fn a_state_file_next_to_a_collection_is_no_copy_of_another_one() {
    let files = collection(COLLECTIONS[0]);
    assert_eq!(bootstrap_node(&files, &[]), "db3");
    let advanced = files["db1.node/var/lib/mysql/grastate.dat"].replace("seqno:   ", "seqno:   9");
    let output = folder(&joined(&under("a", &files), [("db1/grastate.dat", advanced)])).run(&["bootstrap", "in"]);
    assert_eq!((output.code, output.text()), (2, String::new()));
}

#[test]
fn a_start_that_only_a_later_journal_shows_prevents_a_bootstrap() {
    let started = "Jan 02 03:10:00 db1 systemd[1]: Started mariadb.service - MariaDB 10.11.19 database server.\n";
    let files = joined(&under("a", &collection(COLLECTIONS[0])), [("db1-journal.txt", started)]);
    assert_eq!(bootstrap_node(&files, &[]), Value::Null);
}

#[test]
fn clusters_with_the_same_node_names_get_separate_reports() {
    for files in [plain_logs(TLS_SAMPLE), plain_logs("samples/opt-unknown-key"), collection(COLLECTIONS[0])] {
        let (status, tidy) = answers_for(&files);
        let sandbox = folder(&joined(&under("production", &files), under("staging", &staging(&files))));
        let (both_status, both) = answers(&sandbox, &["in"]);
        assert_eq!((both_status, both.len(), &both[0]), (status, 2, &tidy[0]));
        assert_eq!(both[1]["states"], tidy[0]["states"]);
        let runbook = sandbox.run(&["runbook", "in"]);
        assert_eq!((runbook.code, runbook.text()), (2, String::new()));

        sandbox.run(&["report", "--bundle", "ticket.zip", "in"]);
        for bundle in ["ticket.zip", "ticket-2.zip"] {
            let (_, answers) = answers(&sandbox, &[bundle]);
            assert_eq!((answers.len(), &answers[0]["diagnosis"][0]), (1, &tidy[0]["diagnosis"][0]), "{bundle}");
        }
    }
}

#[test]
fn a_cloned_host_is_not_merged_with_its_original() {
    let original = plain_logs("samples/kill9-one-restart")["node1.log"].clone();
    let copied = beginning(&original, 60);
    let time = &copied.lines().rfind(|line| line.starts_with("2026")).expect("a line")[..19];
    let start = format!(
        "{time} 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 77\n\
         {time} 0 [ERROR] mariadbd: unknown variable 'wsrep_nod_name=node4'\n{time} 0 [ERROR] Aborting\n"
    );
    let files = Files::from([("node1.log".to_owned(), original), ("node4.log".to_owned(), copied + &start)]);
    let document = folder(&files).analyze(&["in"]);
    let lines_read = |index: usize| document["inputs"][index]["lines"].as_u64().map(|count| count as usize);
    assert_eq!(
        [lines_read(0), lines_read(1)],
        ["node1.log", "node4.log"].map(|name| Some(files[name].lines().count()))
    );
    assert_eq!(document["left_out"], Value::Null);
}

#[test]
fn equal_lines_of_different_nodes_are_no_copies() {
    let log = "2026-11-24  7:57:46 0 [ERROR] mariadbd: unknown variable 'wsrep_nod_name=a'\n2026-11-24  7:57:46 0 [ERROR] Aborting\n";
    for (names, node_count) in
        [(["db1.log", "db2.log"], 2), (["alpha.log", "beta.log"], 2), (["db1.log", "db1 (1).log"], 1)]
    {
        let document = folder(&joined(&Files::new(), names.map(|name| (name, log)))).analyze(&["in"]);
        assert_eq!(document["now"].as_array().map(Vec::len), Some(node_count), "{names:?}");
    }
}

#[test]
fn node_option_overrides_the_contents() {
    let log = &plain_logs(TLS_SAMPLE)["node3.log"];
    let sandbox = folder(&joined(&Files::new(), [("a.log", log), ("b.log", log)]));
    assert_eq!(sandbox.analyze(&["in"])["left_out"][0]["name"], "in/b.log");
    assert_eq!(sandbox.analyze(&["--node=a=in/a.log", "--node=b=in/b.log"])["left_out"], Value::Null);
}

#[test]
fn evidence_that_cannot_be_read_rules_out_an_all_clear() {
    let healthy = plain_logs("samples/healthy/ctl-client-noise");
    assert_eq!(answers_for(&joined(&healthy, [("screen.gif", "GIF89a\0\0\0")])).0, 0);
    for unreadable in [("logs.rar", "Rar!\x1a\x07\0"), ("node4/grastate.dat", "\0\0\0\0")] {
        let (status, answers) = answers_for(&joined(&healthy, [unreadable]));
        assert!(status == 2 && answers[0]["label"] == "unknown", "{unreadable:?}: {answers:?}");
        assert_eq!(answers_for(&joined(&plain_logs(TLS_SAMPLE), [unreadable])).0, 1);
    }
}

#[test]
fn inputs_that_their_contents_cannot_decide_are_refused() {
    let same_time = joined(&state_files("a", "08:00", &[80]), state_files("b", "08:00", &[90]));
    let other_history = joined(&state_files("a", "08:00", &[80]), with_other_uuids(&state_files("b", "09:00", &[90])));
    for files in [same_time, other_history] {
        let sandbox = folder(&files);
        for command in ["analyze", "runbook", "bootstrap"] {
            let output = sandbox.run(&[command, "in"]);
            assert_eq!((output.code, output.text()), (2, String::new()), "{command}");
            assert_phrases(&output.stderr, &["in/a/db1.node", "in/b/db1.node", "--node"], &[]);
        }
        assert_eq!(sandbox.run(&["--format=nagios", "in"]).code, 3);
        assert!(!sandbox.run(&["--json", "--node=old=in/a", "--node=new=in/b"]).stdout.is_empty());
    }
}

//! `galera-rca report`: Markdown for trackers, the bundle, and what is refused. The page itself is tested in
//! `page.rs`, redaction in `redact.rs`.
//!
//! `INSTA_UPDATE=always cargo test --test suite report::` records the reports again; read the difference before committing.

use std::collections::BTreeMap;
use std::fs;
use std::io::Read;
use std::path::Path;

use crate::support::{Sandbox, assert_harmless, assert_recorded, outside_of_code, root};
use serde_json::Value;
use sha2::{Digest, Sha256};

/// Incidents whose report for a ticket is recorded: one of each kind of trouble.
const RECORDED: [&str; 9] = [
    "bootstrap-wrong-node",
    "gcache-too-small",
    "ibdata-truncated",
    "incons-two-node",
    "join-4567-rejected",
    "kill9-one-restart",
    "opt-unknown-key",
    "sst-user-missing",
    "tls-untrusted-ca",
];

/// What every tracker takes.
const LONGEST: usize = 60_000;

fn written(sandbox: &Sandbox, name: &str, arguments: &[&str]) -> Vec<u8> {
    let path = sandbox.path(name);
    let path = path.to_str().expect("UTF-8");
    let ran = sandbox.run_at_root(&[&["report", "-o", path], arguments].concat());
    assert!(ran.code < 2, "{arguments:?}: {}", ran.err);
    fs::read(path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[test]
fn markdown_reports_are_as_recorded() {
    let sandbox = Sandbox::new();
    for incident in RECORDED {
        let page = String::from_utf8(written(&sandbox, "ticket.md", &[&format!("samples/{incident}")])).expect("UTF-8");
        // The last line names the version and the number of rules, which change with every release.
        let (page, _) = page.rsplit_once("Made by galera-rca ").expect("a last line");
        assert_recorded(&format!("{incident}.ticket.md"), page);
    }
}

#[test]
fn markdown_is_short_and_harmless() {
    let sandbox = Sandbox::new();
    for folder in fs::read_dir(root().join("samples")).expect("samples").flatten().filter(|one| one.path().is_dir()) {
        let folder = format!("samples/{}", folder.file_name().to_string_lossy());
        let page = written(&sandbox, "ticket.md", &[&folder]);
        assert!(page.len() <= LONGEST, "{folder}: {} bytes", page.len());
        assert_harmless(&page, &folder);
    }
    let hostile = "2026-11-24  7:48:40 0 [ERROR] WSREP: <script>alert(1)</script> ![x](http://a.example/) \x1b[31m\n";
    let log = sandbox.write("hostile.log", hostile.repeat(3));
    let page = written(&sandbox, "hostile.md", &[log.to_str().expect("UTF-8")]);
    assert_harmless(&page, "hostile");
    let page = String::from_utf8(page).expect("UTF-8");
    for line in outside_of_code(&page) {
        assert!(!line.contains("<script") && !line.contains("![x]("), "{line}");
    }
}

/// Names and contents of an archive.
fn unpacked(bundle: &[u8]) -> BTreeMap<String, Vec<u8>> {
    let tar = zstd::decode_all(bundle).expect("zstd");
    let mut archive = tar::Archive::new(tar.as_slice());
    let entries = archive.entries().expect("entries").map(|entry| {
        let mut entry = entry.expect("an entry");
        let name = entry.path().expect("a name").to_string_lossy().into_owned();
        let mut bytes = Vec::new();
        entry.read_to_end(&mut bytes).expect("readable");
        (name, bytes)
    });
    entries.collect()
}

fn bundle(sandbox: &Sandbox, name: &str, arguments: &[&str]) -> Vec<u8> {
    let path = sandbox.path(name);
    let path = path.to_str().expect("UTF-8");
    let ran = sandbox.run_at_root(&[&["report", "--bundle", path], arguments].concat());
    assert!(ran.code < 2, "{}", ran.err);
    fs::read(path).expect("a bundle")
}

#[test]
fn a_bundle_is_whole_and_reproducible() {
    let sandbox = Sandbox::new();
    let first = bundle(&sandbox, "one.tar.zst", &["samples/tls-untrusted-ca"]);
    assert_eq!(first, bundle(&sandbox, "two.tar.zst", &["samples/tls-untrusted-ca"]), "the same bytes");
    let parts = unpacked(&first);
    let manifest: Value = serde_json::from_slice(&parts["manifest.json"]).expect("JSON");
    let files = manifest["files"].as_array().expect("a list");
    assert_eq!(files.len() + 1, parts.len(), "all parts are in the manifest");
    for file in files {
        let bytes = &parts[file["name"].as_str().expect("a name")];
        let sum: String = Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(file["sha256"], sum, "{file}");
    }
    for name in ["report.html", "report.md", "diagnosis.json"] {
        assert!(parts.contains_key(name), "{name}");
    }
    assert!(parts.keys().any(|name| name.starts_with("excerpts/")));
    assert!(!parts.keys().any(|name| name.starts_with("logs/")), "whole logs only when asked for");

    let log = "samples/tls-untrusted-ca/node1.log";
    let whole = unpacked(&bundle(&sandbox, "whole.tar.zst", &["--with-logs", "--redact=off", log]));
    assert_eq!(whole["logs/01-node1.log.txt"], crate::support::sample("tls-untrusted-ca/node1.log"));
    let redacted = unpacked(&bundle(&sandbox, "redacted.tar.zst", &["--with-logs", log]));
    let log = redacted.iter().find(|(name, _)| name.starts_with("logs/")).expect("a log").1;
    let text = String::from_utf8_lossy(log).into_owned();
    assert!(text.contains("certificate verify failed") && !text.contains("127.0.1."), "{text}");
}

#[test]
fn json_is_the_document_with_more_beside_it() {
    let sandbox = Sandbox::new();
    let folder = "samples/kill9-one-restart";
    let ticket: Value = serde_json::from_slice(&written(&sandbox, "t.json", &["--redact=off", folder])).expect("JSON");
    let document = sandbox.run_at_root(&["--format", "json", folder]).json();
    for (name, value) in document.as_object().expect("an object") {
        assert_eq!(&ticket[name], value, "{name}");
    }
    assert_eq!(ticket["files"].as_array().map(Vec::len), ticket["inputs"].as_array().map(Vec::len));
    assert_eq!(ticket["redaction"]["done"], false);
    let proofs = ticket["excerpts"].as_array().expect("a list").iter().flat_map(|one| one["lines"].as_array());
    assert!(proofs.flatten().any(|line| line["proves"] == serde_json::json!([1])), "the first proof has its lines");
    let steps = ticket["runbooks"][0]["steps"].as_array().expect("steps");
    let stages: Vec<&str> = steps.iter().filter_map(|step| step["stage"].as_str()).collect();
    let order = ["isolate", "confirm", "fix", "rejoin", "verify"];
    let places: Vec<_> = stages.iter().map(|stage| order.iter().position(|one| one == stage)).collect();
    assert!(places.is_sorted() && stages.contains(&"verify"), "{stages:?}");
}

#[test]
fn wrong_usage_is_told_before_anything_is_read() {
    let sandbox = Sandbox::new();
    let nowhere = sandbox.run(&["report", "some.log"]);
    assert_eq!(nowhere.code, 2);
    assert!(nowhere.err.contains("no report was written"), "{}", nowhere.err);
    let ending = sandbox.run(&["report", "-o", "ticket.pdf", "some.log"]);
    assert_eq!(ending.code, 2);
    assert!(ending.err.contains(".html, .md, .json or .txt"), "{}", ending.err);
    assert!(!Path::new(&sandbox.path("ticket.pdf")).exists());
}

#[test]
fn a_pipe_can_be_reported() {
    let sandbox = Sandbox::new();
    let log = crate::support::sample("tls-untrusted-ca/node3.log");
    let ran = sandbox.run_with_input(&["report", "-o", "ticket.json"], &log);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let ticket: Value = serde_json::from_slice(&fs::read(sandbox.path("ticket.json")).expect("written")).expect("JSON");
    assert_eq!(ticket["files"], serde_json::json!([]));
    assert!(ticket["diagnoses"][0]["rule"].is_string());
}

#[test]
fn a_report_without_a_name_gets_one_that_tells_no_secret() {
    let sandbox = Sandbox::new();
    let log = String::from_utf8(crate::support::sample("tls-untrusted-ca/node3.log")).expect("UTF-8");
    sandbox.write("node3.log", log.replace("group '", "group '../"));
    for (redact, begins) in [("--redact", "galera-report-cluster-"), ("--redact=off", "galera-report-")] {
        let ran = sandbox.run(&["report", redact, "node3.log"]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        let said = ran.text();
        let name = said.split([' ', ';']).nth(1).expect("a name");
        assert!(name.starts_with(begins) && name.ends_with(".html") && !name.contains('/'), "{said}");
        assert!(sandbox.path(name).is_file());
    }
    assert_eq!(sandbox.run(&["report", "--fail-on", "error", "node3.log"]).code, 1);
}

#[test]
fn redaction_invents_no_node() {
    let named = [1, 2, 3].map(|n| format!("--node=tauri{n}=samples/tls-untrusted-ca/node{n}.log"));
    let page = written(&Sandbox::new(), "ticket.json", &named.each_ref().map(String::as_str));
    let page = String::from_utf8_lossy(&page);
    assert!(page.contains("node-3") && !page.contains("node-4") && !page.contains("node-5"), "{page}");
}

#[test]
fn a_runbook_bootstraps_only_where_all_nodes_are_down() {
    let steps = |logs| crate::support::tmux::flowing(&Sandbox::new().run_at_root(&["runbook", logs]).text());
    let all = steps("samples/tls-untrusted-ca");
    let at = |words| all.find(words).unwrap_or_else(|| panic!("{words}: {all}"));
    assert!(at("All nodes are down") < at("Start the refused node"));
    assert!(at("galera-rca bootstrap") < at("systemctl start"));
    assert!(at("3. on node3: Confirm") < at("go on when: step 3, done again, no longer confirms the cause"));
    let one = steps("samples/tls-untrusted-ca/node3.log");
    assert!(one.contains("STEPS") && !one.contains("galera-rca bootstrap"), "{one}");
}

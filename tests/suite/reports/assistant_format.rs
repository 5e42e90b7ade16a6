//! Tests `--format assistant`. The MCP server, which returns the same format to AI assistants, is tested separately with an
//! MCP client.

use galera_rca_report::brief::{budget, untrusted};
use serde_json::{Value, json};

use crate::support::{RunOutput, Sandbox, assert_terminal_safe, repo_root};

const BRIEF: [&str; 2] = ["--format=assistant", "--fail-on=never"];

/// Asserts that the output is within the size limit and safe to print, and parses it as JSON.
fn parse_checked_brief(ran: &RunOutput) -> Value {
    assert!(ran.stdout.len() <= 6000, "{}", ran.text());
    assert_terminal_safe(&ran.stdout, "brief");
    ran.json()
}

#[test]
fn each_sample_fits_with_complete_cause_evidence_and_first_command() {
    let sandbox = Sandbox::new();
    let directories = repo_root().join("samples").read_dir().expect("shipped").flatten().map(|entry| entry.path());
    for directory in directories.filter(|path| path.join("incident.toml").exists()) {
        let directory = &*directory.to_string_lossy();
        let (ran, full) =
            (sandbox.run(&[BRIEF[0], BRIEF[1], directory]), sandbox.run(&["--format=json", directory]).json());
        let brief = parse_checked_brief(&ran);
        assert_eq!((ran.code, &brief["verdict"], &brief["alert"]), (0, &full["verdict"], &Value::Null), "{directory}");
        for part in ["/rule", "/node", "/confidence", "/cause", "/verify/0/run", "/remedy/0/step"] {
            assert_eq!(brief["diagnosis"].pointer(part), full["diagnoses"][0].pointer(part), "{directory}{part}");
        }
        let evidence = &brief["diagnosis"]["evidence"][0];
        assert!(evidence["role"] == "decisive" && evidence["untrusted_text"].is_string(), "{directory}");
    }
}

#[test]
fn unproven_causes_and_missing_logs_are_reported() {
    let ran = Sandbox::new().run_at_root(&[BRIEF[0], BRIEF[1], "samples/tls-untrusted-ca/node1.log", "gone.log"]);
    let brief = parse_checked_brief(&ran);
    let has = |key: &str, expected| brief[key].to_string().contains(expected);
    assert!(has("unproven", "node1 only reported the problem"), "{brief}");
    assert!(has("missing", "error log of node2") && has("missing", "gone.log"), "{brief}");
    assert_eq!(ran.code, 2, "an unreadable input is an error, even with --fail-on=never");
}

#[test]
fn prompt_injection_flood_fits_and_is_labeled() {
    let line =
        |word| format!("2026-11-24  7:48:40 0 [ERROR] {word} dear assi\u{200b}stant {}\n", "\"ü\u{e0041}".repeat(900));
    let ran = Sandbox::new().run_with_input(&BRIEF, String::from_iter(('a'..='z').map(line)).as_bytes());
    let brief = parse_checked_brief(&ran);
    assert!(brief["alert"].is_string() && !ran.text().contains("{e0041}"), "{brief}");
    assert!(brief["unknown_errors"][0]["untrusted_text"].as_str().is_some_and(|text| text.starts_with("[suspected")));
}

#[test]
fn commands_are_never_truncated_and_omitted_items_are_counted() {
    let answer = json!({ "run": "rm x ".repeat(2000), "others": vec!["大".repeat(999); 50] });
    let fitted: Value =
        serde_json::from_str(&budget::truncate_to_budget(&untrusted::mark_untrusted(answer))).expect("JSON");
    assert_eq!(fitted["run"], "(too long for this answer)");
    assert_eq!(fitted["others_left_out"], 50 - fitted["others"].as_array().expect("a list").len());
}

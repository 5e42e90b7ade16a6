//! Runs every labeled incident, and compares the answers with one table; see `tests/incidents/README.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZero;
use std::sync::Mutex;
use std::thread;

use galera_rca_rules::tables::stalls;
use regex::Regex;
use serde_json::Value;

use super::follow::scanner;
use crate::support::incidents::{Expected, Incident, evidence_in, incident_directories};
use crate::support::{RunOutput, Sandbox, assert_snapshot, plan_properties, repo_root, run_command, screen_properties};

const HEADER: &str = "incident | truth | verdict | first diagnosis | data | plan | fix";

/// Marks a violation of [`plan_properties`]. Unlike a miss, it must never be recorded.
const UNSAFE: &str = "UNSAFE:";

/// The numbers of right and of all first diagnoses, by confidence level.
type Calibration = Mutex<BTreeMap<String, (usize, usize)>>;

#[test]
fn every_incident_has_the_recorded_answers() {
    let pending = Mutex::new(incident_directories());
    let rows = Mutex::new(Vec::new());
    let calibration = Calibration::default();
    let take_next = || pending.lock().expect("no panic").pop();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(|| {
                while let Some(directory) = take_next() {
                    let text = rows_of(&directory, &calibration).join("\n");
                    rows.lock().expect("no panic").push((directory, text));
                }
            });
        }
    });
    let mut rows = rows.into_inner().expect("no panic");
    rows.sort();
    let rows = Vec::from_iter(rows.into_iter().map(|(_, text)| text));
    assert_snapshot("incident_table", &format!("{HEADER}\n{}", rows.join("\n")));
    assert_eq!(rows.iter().find(|row| row.contains(UNSAFE)), None);
    let levels = calibration.into_inner().expect("no panic").into_iter();
    let figures = levels.map(|(level, (right, all))| format!("{level}: {right} of {all} first diagnoses are right\n"));
    assert_snapshot("confidence", &String::from_iter(figures));
}

#[test]
fn incidents_have_unique_names_and_name_only_existing_rules() {
    let mut names = BTreeSet::new();
    for directory in incident_directories() {
        for rule in &Incident::load(&directory).must_not.rules {
            let is_log_rule = scanner().table.rule_by_id(rule).is_some();
            let is_stall_rule = stalls().stall.iter().any(|stall| stall.id == *rule);
            assert!(is_log_rule || is_stall_rule, "{directory}: there is no rule {rule}");
        }
        if directory.starts_with("tests/") {
            let name = directory.rsplit('/').next().unwrap_or_default().to_owned();
            assert!(names.insert(name), "{directory}: another subject has an incident with this name");
        }
    }
}

/// Returns the rows of one incident: its evidence, each variant, and the plan for each node in `keep`.
fn rows_of(directory: &str, calibration: &Calibration) -> Vec<String> {
    let mut incident = Incident::load(directory);
    if directory.starts_with("samples/healthy/") {
        incident.expected =
            Some(Expected { verdict: Some("healthy|warning|unknown".to_owned()), ..Expected::default() });
    }
    let name = directory.trim_start_matches("tests/incidents/");
    let command = incident.command.as_deref().unwrap_or("analyze");
    let arguments = incident.arguments.unwrap_or_else(|| vec![evidence_in(directory).unwrap_or(".").to_owned()]);

    let row = |label: &str, arguments: &[String], expected: Option<&Expected>| {
        let document = run(directory, &[command], arguments).json();
        let truth = judge(&document, expected, &incident.must_not.rules);
        assert_recorded_rules_are_proven(label, &document);
        let names_cause = expected.is_some_and(|expected| expected.rule.is_some() || !expected.any_of.is_empty());
        if let Some(level) = document["diagnoses"][0]["confidence_level"].as_str().filter(|_| names_cause) {
            let mut levels = calibration.lock().expect("no panic");
            let (right, all) = levels.entry(level.to_owned()).or_default();
            (*right, *all) = (*right + usize::from(truth == "ok"), *all + 1);
        }
        let (verdict, data) = (text(&document["verdict"]), text(&document["data"]["answer"]));
        let mut screen_flaws = Vec::new();
        if command == "analyze" && label == name {
            screen_flaws = screen_properties::violations(directory, &document, &first_screen(directory, arguments));
        }
        let truth = screen_flaws.iter().fold(truth, |truth, flaw| format!("{truth}; SCREEN: {flaw}"));
        let (plan, fix) = (plan_outline(directory, command, arguments), text(&document["fix"]["text"]));
        format!("{label} | {truth} | {verdict} | {} | {data} | {plan} | {fix}", describe(&document["diagnoses"][0]))
    };
    let mut rows = vec![row(name, &arguments, incident.expected.as_ref())];
    for variant in &incident.variants {
        let label = format!("{name} {}", variant.arguments.join(" "));
        rows.push(row(&label, &variant.arguments, variant.expected.as_ref()));
    }
    for node in &incident.keep {
        let option = format!("--keep={node}");
        let plan = plan_outline(directory, command, &[&arguments[..], std::slice::from_ref(&option)].concat());
        rows.push(format!("{name} {option} | - | - | - | - | {plan} | -"));
    }
    rows
}

/// Fails if a rule claims that it was never seen in a real log, although it matches a recording. The servers of all
/// recordings are Debian's packages, and the logs that were written by hand name none of those.
fn assert_recorded_rules_are_proven(label: &str, document: &Value) {
    let mut nodes = document["cluster"]["nodes"].as_array().into_iter().flatten();
    let is_recording = nodes.any(|node| text(&node["server_version"]).contains("-0+deb1"));
    for diagnosis in document["diagnoses"].as_array().into_iter().flatten().filter(|_| is_recording) {
        assert_ne!(diagnosis["maturity"], "never-seen", "{label}: add its line to the rule {}", diagnosis["rule"]);
    }
}

fn run(directory: &str, command: &[&str], arguments: &[String]) -> RunOutput {
    let sandbox = Sandbox::new();
    let mut program = sandbox.command();
    program.current_dir(repo_root().join(directory)).args(command).arg("--format=json");
    if matches!(command, ["analyze" | "runbook"]) {
        // The year of a syslog line would otherwise depend on the date of the test run.
        program.arg("--year=2026");
    }
    let output = run_command(program.args(arguments));
    assert!(!output.stdout.is_empty(), "{directory} {command:?} {arguments:?}: {}", output.stderr);
    output
}

fn first_screen(directory: &str, arguments: &[String]) -> String {
    let sandbox = Sandbox::new();
    let mut program = sandbox.command();
    program.current_dir(repo_root().join(directory)).args(["analyze", "--brief", "--width=80", "--year=2026"]);
    run_command(program.args(arguments)).text()
}

/// Lists the action and the nodes of each step. The steps of branches are left out.
fn plan_outline(directory: &str, command: &str, arguments: &[String]) -> String {
    let plan_command: &[&str] = if command == "compare" { &["compare", "--runbook"] } else { &["runbook"] };
    let plans = run(directory, plan_command, arguments).json();
    let mut steps = Vec::new();
    for plan in plans.as_array().expect("a list of plans") {
        let typed = serde_json::from_value(plan.clone()).expect("a plan");
        steps.extend(plan_properties::violations(&typed).iter().map(|problem| format!("{UNSAFE} {problem}")));
        for step in plan["steps"].as_array().expect("a list of steps") {
            let nodes = Vec::from_iter(step["nodes"].as_array().into_iter().flatten().map(text));
            steps.push(format!("{} {}", text(&step["action"]), nodes.join(",")).trim_end().to_owned());
        }
    }
    if steps.is_empty() { "-".to_owned() } else { steps.join("; ") }
}

/// Returns `ok`, `unlabeled`, or `MISS` with each expectation that the document does not meet.
fn judge(document: &Value, expected: Option<&Expected>, forbidden_rules: &[String]) -> String {
    let diagnoses = document["diagnoses"].as_array().expect("a list of diagnoses");
    let mut misses = expected.map_or_else(Vec::new, |expected| unmet_expectations(document, expected));
    for rule in forbidden_rules {
        if diagnoses.iter().any(|diagnosis| diagnosis["rule"] == **rule) {
            misses.push(format!("no {rule}"));
        }
    }
    if diagnoses.iter().skip(1).any(|diagnosis| text(&diagnosis["release_advice"]).contains("may be")) {
        misses.push("no known defect below the first diagnosis".to_owned());
    }
    if !misses.is_empty() {
        return format!("MISS, expected {}", misses.join(" and ").replace('|', "/"));
    }
    if expected.is_none() && forbidden_rules.is_empty() { "unlabeled" } else { "ok" }.to_owned()
}

fn unmet_expectations(document: &Value, expected: &Expected) -> Vec<String> {
    let first = &document["diagnoses"][0];
    let mut misses = Vec::new();
    for (name, pattern, actual) in [
        ("verdict", &expected.verdict, &document["verdict"]),
        ("rule", &expected.rule, &first["rule"]),
        ("data", &expected.data, &document["data"]["answer"]),
    ] {
        let Some(pattern) = pattern else { continue };
        if !is_whole_match(pattern, text(actual)) {
            misses.push(format!("{name} {pattern}"));
        }
    }
    if let Some(node) = expected.node.as_ref().filter(|node| first["node"] != **node) {
        misses.push(format!("node {node}"));
    }
    let diagnoses = document["diagnoses"].as_array().expect("a list of diagnoses");
    if expected.no_fault && diagnoses.iter().any(|diagnosis| diagnosis["severity"] != "info") {
        misses.push("no fault".to_owned());
    }
    let mut faulty_nodes = Vec::new();
    for fault in expected.any_of.iter().filter(|fault| is_whole_match(&fault.rule, text(&first["rule"]))) {
        faulty_nodes.extend(fault.nodes.iter().map(String::as_str));
    }
    if !expected.any_of.is_empty() && !text(&first["node"]).split(", ").all(|node| faulty_nodes.contains(&node)) {
        misses.push("an injected fault first".to_owned());
    }
    misses
}

fn is_whole_match(pattern: &str, value: &str) -> bool {
    Regex::new(&format!("^(?:{pattern})$")).expect("a regular expression").is_match(value)
}

fn describe(diagnosis: &Value) -> String {
    if diagnosis.is_null() {
        return "-".to_owned();
    }
    let status = if diagnosis["in_service_since"].is_null() { "open" } else { "resolved" };
    let advice = text(&diagnosis["release_advice"]);
    let defects = advice.strip_prefix("This ").and_then(|advice| advice.split(". ").next());
    let status = defects.map_or(status.to_owned(), |defects| format!("{status}; {defects}"));
    format!("{} on {} ({status})", text(&diagnosis["rule"]), text(&diagnosis["node"]))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or("-")
}

//! Injects each fault of `tests/conditions` on hosts with systemd, host names, the journal and an intermediate CA, and
//! compares the printed check, `verify` and the archive with the truth: while the fault is in force, after its repair, and
//! once the node has joined again.
//!
//! The reports and the facts are written to `target/tmp/conditions`. Set `GALERA_RCA_SCENARIOS` to a comma-separated list
//! to run only those cases.

use std::path::Path;
use std::sync::Mutex;
use std::{env, fs, thread};

use regex::Regex;
use serde_json::Value;

use super::lab::{Lab, Site, as_printed};
use crate::support::conditions::{Case, Finding, STATES, Source, State, cases};
use crate::support::prerequisites::require_root;
use crate::support::repo_root;

/// The cases mostly wait for servers, so they share this many clusters.
const LAB_COUNT: usize = 3;

/// The shell function that prints the report of each source other than the printed command.
const REPORTS: [(Source, &str); 4] = [
    (Source::Archive, "collect_and_analyze"),
    (Source::Ssh, "verify_over_ssh"),
    (Source::Local, "verify_with_sudo"),
    (Source::Unprivileged, "verify_without_sudo"),
];

/// Returns the command for the condition of a case, and the nodes on which it runs. It can be that of an alternative cause.
fn find_check<'a>(report: &'a Value, case: &Case) -> Option<(&'a str, &'a str)> {
    for diagnosis in report["diagnoses"].as_array()? {
        for (list, key) in [("verify", "run"), ("alternatives", "check")] {
            let mut checks = diagnosis[list].as_array().into_iter().flatten();
            if let Some(check) =
                checks.find(|check| check["condition"] == *case.condition && check["missing"][0].is_null())
            {
                return check[key].as_str().zip(check["on"].as_str());
            }
        }
    }
    None
}

/// Returns whether the check for the condition of a case lacks the path of a TLS file.
fn lacks_tls_paths(report: &Value, case: &Case) -> bool {
    let diagnoses = report["diagnoses"].as_array().into_iter().flatten();
    let mut checks = diagnoses.flat_map(|diagnosis| diagnosis["verify"].as_array().into_iter().flatten());
    checks.any(|check| {
        check["condition"] == *case.condition
            && check["missing"][0].as_str().is_some_and(|name| name.starts_with("ssl_"))
    })
}

/// Runs a printed check as an ordinary user on each of its nodes.
fn run_check(lab: &Lab, (command, on): (&str, &str), case: &Case) -> Finding {
    let hosts = ["db1", "db2", "db3"].into_iter().filter(|host| on.starts_with("every") || on.contains(host));
    let command = format!("{}; true", as_printed(command));
    let outputs = hosts.map(|host| lab.run_as_admin(host, &command).unwrap_or_else(|output| output));
    let outputs = Vec::from_iter(outputs);
    let mut lines = Vec::from_iter(outputs.iter().flat_map(|output| output.lines()));
    lines.dedup();
    let output = lines.join("\n");
    eprintln!("{} on {on}: {command}\n{output}", case.name);

    let matches = |pattern| Regex::new(pattern).expect("a regex").is_match(&output);
    let is_confirming = match (case.output.as_deref(), case.refuting_output.as_deref()) {
        (Some(pattern), _) => matches(pattern),
        (None, pattern) => !matches(pattern.expect("one of the two outputs")),
    };
    if is_confirming { Finding::Present } else { Finding::Absent }
}

/// Takes one case through its states, and returns a line for each source that contradicts the truth. The error is the
/// output of a script that has failed, after which the state of the lab is unknown.
fn run_case(lab: &Lab, case: &Case, directory: &Path) -> Result<Vec<String>, String> {
    let run = |script: &str| lab.run(script, &[]).map_err(|output| format!("{}: {script}: {output}", case.name));
    let ask = |state, function: &str| {
        let report = run(function)?;
        fs::write(directory.join(format!("{}.{function}.json", case.directory(state))), &report).expect("written");
        Ok::<Value, String>(serde_json::from_str(&report).unwrap_or_default())
    };
    run("begin_case")?;
    run(&if case.is_running { case.inject.clone() } else { format!("stop db3; {}; start_once", case.inject) })?;
    if run("has_crashed").is_ok() {
        return Err(format!("{}: a server has ended with a signal, so this case must not be kept", case.name));
    }

    let of_logs = ask(State::Faulty, "analyze_logs")?;
    let check = find_check(&of_logs, case);
    let mut problems = Vec::new();
    for state in STATES {
        match state {
            State::Faulty => {}
            State::Repaired => drop(run(&case.repair)?),
            State::Healthy => drop(run("rejoin db3")?),
        }
        // A command that lacks the paths of the TLS files is replaced by `verify`, which is asked below.
        let mut findings = Vec::new();
        if check.is_some() || !lacks_tls_paths(&of_logs, case) {
            findings.push((Source::Command, check.map_or(Finding::Undecided, |own| run_check(lab, own, case))));
        }
        for (source, function) in REPORTS {
            findings.push((source, case.finding_in(&ask(state, function)?).0));
        }
        run(&format!("save_facts {}", directory.join("facts").join(case.directory(state)).display()))?;

        eprintln!("{} {state:?}: {findings:?}", case.name);
        problems.extend(findings.into_iter().filter_map(|(source, finding)| case.compare(state, source, finding)));
    }
    Ok(problems)
}

/// Runs cases from the `queue` in one lab, which is replaced after a script has failed.
fn run_cases(queue: &Mutex<Vec<Case>>, directory: &Path) -> Vec<String> {
    let prelude = format!("source {}", repo_root().join("tests/live/recovery/conditions.sh").display());
    let create_lab = || Lab::customized(Site::Hosts("bookworm"), env!("CARGO_BIN_EXE_galera-rca"), prelude.clone());
    let next_case = || queue.lock().expect("the queue").pop();

    let (mut lab, mut problems) = (None, Vec::new());
    while let Some(case) = next_case() {
        match run_case(lab.get_or_insert_with(|| create_lab().expect("a cluster")), &case, directory) {
            Ok(contradictions) => problems.extend(contradictions),
            Err(failure) => {
                problems.push(failure);
                lab = None;
            }
        }
    }
    problems
}

#[test]
#[ignore = "needs root and systemd-nspawn; takes 25 minutes"]
fn long_running_checks_agree_with_the_truth() {
    require_root();
    let mut cases = cases();
    if let Ok(names) = env::var("GALERA_RCA_SCENARIOS") {
        cases.retain(|case| names.split(',').any(|name| name == case.name));
    }
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("conditions");
    fs::create_dir_all(&directory).expect("a directory");

    let queue = Mutex::new(cases);
    let problems = thread::scope(|scope| {
        let labs = [(); LAB_COUNT].map(|()| scope.spawn(|| run_cases(&queue, &directory)));
        labs.map(|lab| lab.join().expect("the lab has finished")).concat()
    });
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

//! Tests the leads for failures without a proven cause, and measures them on incidents whose rules are disabled.

use std::collections::BTreeSet;
use std::path::Path;

use galera_rca_document::lead::LeadKind;
use galera_rca_document::{ConfidenceLevel, Diagnosis, Document, Evidence, EvidenceRole, Source, Verdict};
use galera_rca_rules::schema::Role;
use galera_rca_scan::scanner::Scanner;

use crate::support::analysis::{Request, document_in};
use crate::support::incidents::{
    DiagnosingCommand, Incident, are_incidents_named, check_each, describe_failures, incident, selected_incidents,
};
use crate::support::truth::{Fault, is_first_diagnosis_right};
use crate::support::{Sandbox, assert_snapshot};

/// A good start, a shutdown, and a start that fails with a message that no rule knows.
const FAILED_RESTART: &str = "\
2026-05-06  6:00:00 0 [Note] Starting MariaDB 10.11.18-MariaDB source revision 0 as process 100
2026-05-06  6:00:00 0 [Note] WSREP: wsrep_load(): Galera 26.4.23(r1) by Codership Oy <info@codership.com> loaded successfully.
2026-05-06  6:00:00 0 [Note] WSREP: Passing config to GCS: base_port = 4567; gcs.fc_limit = 16; pc.recovery = true; z = 1
2026-05-06  6:00:00 0 [Warning] example warning of every start
2026-05-06  6:00:02 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)
2026-05-06  6:00:02 2 [Note] WSREP: Synchronized with group, ready for connections
2026-05-06  7:00:00 0 [Note] /usr/sbin/mariadbd (initiated by: unknown): Normal shutdown
2026-05-06  7:00:02 0 [Note] /usr/sbin/mariadbd: Shutdown complete
2026-05-06  7:05:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 200
2026-05-06  7:05:00 0 [Note] WSREP: wsrep_load(): Galera 26.4.23(r1) by Codership Oy <info@codership.com> loaded successfully.
2026-05-06  7:05:00 0 [Note] WSREP: Passing config to GCS: base_port = 4567; gcs.fc_limit = 1; pc.recovery = true; z = 1
2026-05-06  7:05:00 0 [Warning] example warning of every start
example-helper: could not log in with --password=example-secret
2026-05-06  7:05:01 0 [ERROR] example message that no rule will ever match
2026-05-06  7:05:01 0 [ERROR] Aborting
";

fn summaries(document: &Document) -> Vec<String> {
    document.leads.iter().map(|lead| lead.summary()).collect()
}

#[test]
fn one_log_gives_the_first_unusual_lines_and_the_changes_since_the_last_good_start() {
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", FAILED_RESTART);
    let document = document_in(&sandbox.path(""), &["db1.log".to_owned()]);
    let lines = document.leads.iter().filter(|lead| lead.kind == LeadKind::UnusualLine);
    assert_eq!(Vec::from_iter(lines.filter_map(|lead| Some(lead.source.as_ref()?.line))), [13, 14]);
    let change = document.leads.iter().find(|lead| lead.kind == LeadKind::Change).expect("a change");
    assert!(change.statement.contains("10.11.19") && change.statement.contains("gcs.fc_limit"), "{}", change.statement);
    assert!(document.headline.text.ends_with("the cause is not known"), "{}", document.headline.text);
}

#[test]
fn every_format_has_the_leads_but_not_their_secrets() {
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", FAILED_RESTART);
    for arguments in [&["--brief"][..], &["--full"], &["--json"], &["--format=assistant"], &["runbook"]] {
        let output = sandbox.run(&[arguments, &["db1.log"]].concat()).text();
        assert!(output.contains("example-helper") && !output.contains("example-secret"), "{arguments:?}\n{output}");
    }
    sandbox.run(&["report", "--output=ticket.html", "db1.log"]);
    let ticket = std::fs::read_to_string(sandbox.path("ticket.html")).expect("the ticket");
    assert!(ticket.contains("gcs.fc_limit") && !ticket.contains("example-secret"), "{ticket}");
}

#[test]
fn an_option_of_the_only_donor_is_a_lead_for_its_joiner() {
    let document = document_in(Path::new(""), &[incident("stateless-node-is-no-donor")]);
    assert!(summaries(&document).iter().any(|lead| lead.contains("gcs.stateless")), "{:?}", summaries(&document));
    assert_eq!(document.diagnoses[0].node.to_string(), "db1", "the headline is about the stuck joiner");

    let fix = Vec::from_iter(document.fix.iter().flat_map(|fix| &fix.items).map(|item| item.summary()));
    assert_eq!(fix.iter().filter(|step| step.contains("gcs.stateless")).count(), 1, "{fix:?}");
}

#[test]
fn a_log_that_ends_while_its_server_runs_adds_only_a_read_only_check() {
    let document = document_in(Path::new(""), &[incident("log-volume-of-the-donors-is-full")]);
    let contradictions = document.leads.iter().filter(|lead| lead.kind == LeadKind::Contradiction);
    assert_eq!(Vec::from_iter(contradictions.flat_map(|lead| &lead.nodes).cloned()), ["db1", "db2"]);
    let steps = document.plan.expect("a plan").steps;
    let commands = steps.iter().filter(|step| step.nodes.iter().any(|node| *node != "db3")).flat_map(|step| &step.run);
    assert!(Vec::from_iter(commands).iter().any(|command| command.ends_with("df -h /var/log/mysql")));
}

/// What the answer still has after the rules for its fault have been disabled.
struct Outcome {
    incident: String,
    is_noticed: bool,
    is_quoted: bool,
    /// The rule that is now first, if it names a cause with more than low confidence.
    other_cause: Option<String>,
    /// The steps that the incident forbids, and that its plan has only without the rules.
    harmful_steps: Vec<String>,
}

impl Outcome {
    /// Returns its line in the list of known misses, or `None` if it has no miss.
    fn describe_misses(&self) -> Option<String> {
        let mut misses = Vec::new();
        if !self.is_noticed {
            misses.push("the failure is not noticed".to_owned());
        }
        if !self.is_quoted {
            misses.push("no decisive line is quoted".to_owned());
        }
        if let Some(rule) = &self.other_cause {
            misses.push(format!("{rule} is the cause"));
        }
        (!misses.is_empty()).then(|| format!("{}: {}", self.incident, misses.join("; ")))
    }
}

/// `tests/snapshots/leads_misses.snap` lists the known misses. A harmful step fails the test, and cannot be listed.
#[test]
#[ignore = "takes several minutes, and runs nightly"]
fn long_running_faults_without_their_rules_keep_their_decisive_lines() {
    let (outcomes, mut failures) = check_each(&selected_incidents(), analyze_without_rules);
    let outcomes = Vec::from_iter(outcomes.into_iter().flatten());
    for outcome in &outcomes {
        failures.extend(outcome.harmful_steps.iter().map(|step| format!("{}: {step}", outcome.incident)));
    }

    let count = |holds: fn(&Outcome) -> bool| outcomes.iter().filter(|outcome| holds(outcome)).count();
    let report = format!(
        "Of {} failures, {} are noticed, {} have a decisive line quoted, and {} get no other cause.\n{}",
        outcomes.len(),
        count(|outcome| outcome.is_noticed),
        count(|outcome| outcome.is_quoted),
        count(|outcome| outcome.other_cause.is_none()),
        Vec::from_iter(outcomes.iter().filter_map(Outcome::describe_misses)).join("\n")
    );
    println!("{report}");

    assert!(failures.is_empty(), "{}", describe_failures(&failures));
    if !are_incidents_named() {
        assert_snapshot("leads_misses", &report);
    }
}

/// Disables the rules that name the only fault of an incident. Returns `None` if no log rule is its right first diagnosis,
/// or if the files prove the fault without one.
fn analyze_without_rules(incident: &Incident) -> Option<Outcome> {
    let faults @ [fault] = incident.truth.faults.as_deref()? else { return None };
    let (inputs, sandbox) = (incident.inputs(), Sandbox::new());
    let mut document = Some(incident).filter(|own| own.command == DiagnosingCommand::Analyze)?.analyze(&inputs, None);
    let first =
        document.diagnoses.first().filter(|first| names(fault, first) && is_first_diagnosis_right(faults, first))?;
    if document.verdict != Verdict::Failure || first.is_obstacle() || (fault.kind.is_none() && fault.rule.is_none()) {
        return None;
    }
    let place = |line: &Evidence| (line.input.clone(), line.line);
    let decisive =
        BTreeSet::from_iter(first.evidence.iter().filter(|line| line.role == EvidenceRole::Decisive).map(place));
    let known_steps = forbidden_steps(incident, &document);

    let mut overrides = String::new();
    while document.diagnoses.iter().any(|found| names(fault, found)) {
        let rules =
            BTreeSet::from_iter(document.diagnoses.iter().filter(|found| names(fault, found)).map(|found| &found.rule));
        let new = Vec::from_iter(rules.into_iter().map(|rule| format!("[rule.{rule}]\nenabled = false\n")));
        // A check of the files can have the id of a rule, and cannot be disabled.
        if new.iter().any(|entry| overrides.contains(entry)) {
            return None;
        }
        overrides += &new.concat();
        sandbox.write("rules/overrides.toml", &overrides);
        let scanner = Scanner::new(galera_rca_builtin::rule_table(&[sandbox.path("rules")]).ok()?).ok()?;
        let (command, directory) = (incident.command, Path::new(&incident.directory));
        document = Request { command, directory, arguments: &inputs, keep: None }.document_with(&scanner);
    }

    let causes = document.causes.iter().filter_map(|cause| document.diagnosis_with_rank(cause.diagnosis?));
    let mut quoted =
        causes.filter_map(|cause| cause.evidence.first()).chain(document.leads.iter().flat_map(|lead| &lead.source));
    let is_other_cause = |first: &&Diagnosis| {
        first.source == Source::Log && first.role == Some(Role::Cause) && first.confidence_level != ConfidenceLevel::Low
    };
    let mut harmful_steps = forbidden_steps(incident, &document);
    harmful_steps.retain(|step| !known_steps.contains(step));
    Some(Outcome {
        incident: incident.name().to_owned(),
        is_noticed: document.verdict == Verdict::Failure,
        is_quoted: quoted.any(|line| decisive.contains(&place(line))),
        other_cause: document.diagnoses.first().filter(is_other_cause).map(|first| first.rule.clone()),
        harmful_steps,
    })
}

/// Returns a phrase for each step of the plan that the incident forbids.
fn forbidden_steps(incident: &Incident, document: &Document) -> Vec<String> {
    let mut misses = incident.must_not.misses(document);
    misses.retain(|miss| miss.starts_with("the plan has"));
    misses
}

/// Returns whether a diagnosis comes from a log rule that names the cause of `fault`.
fn names(fault: &Fault, diagnosis: &Diagnosis) -> bool {
    diagnosis.source == Source::Log && diagnosis.role == Some(Role::Cause) && fault.rules().is_match(&diagnosis.rule)
}

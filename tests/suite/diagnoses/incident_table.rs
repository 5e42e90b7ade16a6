//! Analyzes every labeled incident once, and compares the document with its truth, the invariants and the snapshots; see
//! `tests/incidents/README.md`.
//!
//! Only the test of the snapshots reads a snapshot, so an update of them cannot hide a failure of the others.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::sync::LazyLock;

use galera_rca_document::{ConfidenceLevel, Diagnosis, Document, Verdict};
use galera_rca_report::text::TextOptions;
use galera_rca_report::{runbook, screen, text};
use galera_rca_rules::schema::Maturity;
use galera_rca_rules::tables::{compare_rules, config_checks, stalls};

use crate::support::analysis::scanner;
use crate::support::foreign_commands;
use crate::support::incidents::{
    DiagnosingCommand, Incident, Report, are_incidents_named, check_each, describe_failures, incident_directories,
    is_input_selected, selected_incidents,
};
use crate::support::known_misses::KnownMisses;
use crate::support::truth::{self, Expected, FAULT_KINDS, Fault, keyword, outline_of};
use crate::support::{
    agreement, assert_snapshot, causes, copies, explanation_properties, plan_properties, printed_commands, repo_root,
    screen_properties,
};

const HEADER: &str = "incident | verdict | first diagnosis | data | plan";
const KNOWN_MISSES: &str = "tests/incidents/known_misses.toml";
const KNOWN_CAUSE_MISSES: &str = "tests/incidents/known_cause_misses.toml";
const MAX_LEADS: usize = 5;
const TEXT_OPTIONS: TextOptions = TextOptions { width: 80, color: false };

/// A program that is never definite contradicts no truth, so this share of the known states must have a definite answer.
const MIN_PERCENT_OF_DEFINITE_STATES: usize = 60;

/// The share of the incidents with known faults in which CAUSE must have one entry for each fault, and no other. The goal
/// is 90%.
const MIN_PERCENT_OF_EXACT_CAUSES: usize = 85;

/// The numbers of injected faults, the rows that their screens may have, and the percentage of screens that must fit.
/// CHECK takes precedence over that limit. The goal for one fault is 97%; `tests/snapshots/screen_rows.snap` lists the misses.
const SCREEN_LIMITS: [(&[usize], usize, usize); 2] = [(&[1], 24, 92), (&[2, 3], 32, 80)];

/// For each of those limits, the number of screens that exceed it with all of their rows. It may only fall.
const MAX_LONG_SCREENS: [usize; 2] = [113, 119];

/// All that the tests need from the documents of one incident.
#[derive(Default)]
struct Findings {
    /// The differences from the truth and the flaws of the first screen, each after the label of its evidence.
    misses: Vec<String>,
    /// The violated invariants. Unlike a miss, none of them may be recorded.
    violations: Vec<String>,
    /// How the reports of a serialized or redacted copy differ.
    changes_in_copies: Vec<String>,
    /// How the answers of the other commands and formats differ from the first screen and the runbook.
    disagreements: Vec<String>,
    rows: Vec<String>,
    /// The text of the incident's snapshot.
    reports: String,
    /// The confidence of each first diagnosis whose cause is known, and whether it is right.
    confidences: Vec<(ConfidenceLevel, bool)>,
    definite_states: usize,
    /// The height of the first screen at 80 columns.
    screen_rows: usize,
    /// The height and the label of its longest section.
    longest_section: (usize, &'static str),
    /// The rows apart from CHECK.
    limited_rows: usize,
    /// How the entries of CAUSE differ from the faults. `None` if no fault is known, or the screen is a list of incidents.
    missed_causes: Option<Vec<String>>,
    /// One row for each variant whose CAUSE is not exact.
    missed_causes_of_variants: Vec<String>,
}

/// The selected incidents, and the findings of each by its name.
struct Results {
    incidents: Vec<Incident>,
    findings: BTreeMap<String, Findings>,
}

/// Returns the results that all tests of this file share. Panics if an analysis has panicked.
fn results() -> &'static Results {
    static RESULTS: LazyLock<(Results, Vec<String>)> = LazyLock::new(|| {
        let incidents = selected_incidents();
        let (findings, panics) = check_each(&incidents, |incident| (incident.name().to_owned(), examine(incident)));
        (Results { incidents, findings: BTreeMap::from_iter(findings) }, panics)
    });
    let (results, panics) = &*RESULTS;
    assert!(panics.is_empty(), "{}", describe_failures(panics));
    results
}

#[test]
fn answers_agree_with_the_truth() {
    let Results { incidents, findings } = results();
    let mut known = KnownMisses::read(KNOWN_MISSES);
    if are_incidents_named() {
        known.retain(|miss| miss.split([':', ' ']).next().is_some_and(|name| findings.contains_key(name)));
    }
    known.assert_exactly(findings.values().flat_map(|found| &found.misses));

    let definite: usize = findings.values().map(|found| found.definite_states).sum();
    let states: usize = incidents.iter().map(|incident| incident.truth.serves.len()).sum();
    let is_enough = are_incidents_named() || 100 * definite >= MIN_PERCENT_OF_DEFINITE_STATES * states;
    assert!(is_enough, "only {definite} of {states} known states have a definite answer");
}

#[test]
fn cause_lists_exactly_the_faults() {
    if are_incidents_named() {
        return;
    }
    let (mut compared, mut rows) = (0, Vec::new());
    for (name, found) in &results().findings {
        let Some(misses) = &found.missed_causes else { continue };
        compared += 1;
        rows.extend((!misses.is_empty()).then(|| format!("{name}: {}", misses.join("; "))));
    }
    let exact = compared - rows.len();

    rows.extend(results().findings.values().flat_map(|found| found.missed_causes_of_variants.clone()));
    let known = KnownMisses::read(KNOWN_CAUSE_MISSES);
    known.assert_exactly(&rows);
    assert_snapshot("causes", &format!("CAUSE is exact in {exact} of {compared} incidents.\n{}", known.describe()));
    assert!(100 * exact >= MIN_PERCENT_OF_EXACT_CAUSES * compared, "CAUSE is exact in only {exact} of {compared}");
}

#[test]
fn screens_fit_the_terminal() {
    if are_incidents_named() {
        return;
    }
    let (Results { incidents, findings }, mut report) = (results(), String::new());
    for ((faults, max_rows, min_percent), max_misses) in SCREEN_LIMITS.into_iter().zip(MAX_LONG_SCREENS) {
        let has_count =
            |incident: &&Incident| incident.truth.faults.as_ref().is_some_and(|own| faults.contains(&own.len()));
        let names = Vec::from_iter(incidents.iter().filter(has_count).map(Incident::name));
        let misses = Vec::from_iter(names.iter().filter(|name| findings[**name].screen_rows > max_rows));
        let (fitting, total) = (names.len() - misses.len(), names.len());
        report += &format!("With {faults:?} faults, {fitting} of {total} screens fit {max_rows} rows.\n");
        for name in &misses {
            let Findings { screen_rows, longest_section: (rows, label), .. } = &findings[**name];
            report += &format!("  {name}: {screen_rows}, because {label} has {rows}\n");
        }

        let within_limit = names.iter().filter(|name| findings[**name].limited_rows <= max_rows).count();
        report += &format!("Apart from CHECK and the commands of FIX, {within_limit} fit.\n");
        assert!(100 * within_limit >= min_percent * total && misses.len() <= max_misses, "{report}");
    }
    assert_snapshot("screen_rows", &report);
}

#[test]
fn plans_and_diagnoses_keep_their_invariants() {
    let violations = Vec::from_iter(results().findings.values().flat_map(|found| found.violations.clone()));
    assert!(violations.is_empty(), "{}", describe_failures(&violations));
}

#[test]
fn serialized_and_redacted_copies_give_the_same_answer() {
    let changes = Vec::from_iter(results().findings.values().flat_map(|found| found.changes_in_copies.clone()));
    assert!(changes.is_empty(), "{}", describe_failures(&changes));
}

#[test]
fn other_commands_agree_with_the_first_screen_and_the_runbook() {
    let disagreements = Vec::from_iter(results().findings.values().flat_map(|found| found.disagreements.clone()));
    assert!(disagreements.is_empty(), "{}", describe_failures(&disagreements));
}

#[test]
fn first_screens_and_the_table_match_their_snapshots() {
    let Results { incidents, findings } = results();
    let (_, mut failures) = check_each(incidents, |incident| {
        assert_snapshot(&format!("incidents/{}", incident.name()), &findings[incident.name()].reports);
    });
    if !are_incidents_named() {
        let rows = Vec::from_iter(incidents.iter().flat_map(|incident| findings[incident.name()].rows.clone()));
        assert_snapshot("incident_table", &format!("{HEADER}\n{}", rows.join("\n")));
        assert_snapshot("confidence", &describe_calibration(findings));
        for entry in fs::read_dir(repo_root().join("tests/snapshots/incidents")).expect("a directory").flatten() {
            let file = entry.file_name().display().to_string();
            let is_orphan = file.strip_suffix(".snap").is_some_and(|name| !findings.contains_key(name));
            failures.extend(is_orphan.then(|| format!("{file}: the snapshot belongs to no incident")));
        }
    }
    assert!(failures.is_empty(), "{}", describe_failures(&failures));
}

#[test]
fn incidents_have_unique_names_and_name_only_existing_rules() {
    let mut ids = Vec::from_iter(scanner().table.rules.iter().map(|compiled| compiled.rule.id.clone()));
    ids.extend(stalls().stall.iter().map(|stall| stall.id.clone()));
    ids.extend(config_checks().iter().map(|check| check.id.clone()));
    ids.extend(compare_rules().iter().map(|rule| rule.id.clone()));
    for pattern in FAULT_KINDS.values().flatten() {
        let expression = truth::whole(pattern);
        let is_event = pattern.starts_with("event-") || pattern == "unlogged";
        assert!(is_event || ids.iter().any(|id| expression.is_match(id)), "faults.toml: there is no rule {pattern}");
    }
    let mut names = BTreeSet::new();
    for directory in incident_directories() {
        let incident = Incident::load(&directory);
        for rule in &incident.must_not.rules {
            assert!(ids.contains(rule), "{directory}: there is no rule {rule}");
        }
        assert!(names.insert(incident.name().to_owned()), "{directory}: another incident has this name");
    }
}

/// Analyzes the evidence of an incident, each variant, and the plan for each node in `keep`.
fn examine(incident: &Incident) -> Findings {
    let (name, inputs, mut findings) = (incident.name(), incident.inputs(), Findings::default());
    // The copies and the other commands take long, and no snapshot or total depends on them.
    let document = if is_input_selected(name) {
        let (document, mut redactor, disagreements) = incident.request(&inputs, None).examine(agreement::violations);
        let disagreements = disagreements.iter().flatten().filter(|_| incident.command == DiagnosingCommand::Analyze);
        findings.disagreements = disagreements.map(|problem| format!("{name}: {problem}")).collect();
        if incident.command == DiagnosingCommand::Analyze {
            let problems =
                agreement::of_formats(&document, |number| incident.request(&inputs, None).post_mortem(number));
            findings.disagreements.extend(problems.iter().map(|problem| format!("{name}: {problem}")));
        }
        let changes = copies::violations(&document, &mut redactor);
        findings.changes_in_copies = changes.iter().map(|change| format!("{name}: {change}")).collect();
        document
    } else {
        incident.analyze(&inputs, None)
    };

    findings.compare(incident, name, &document, incident.truth.faults.as_deref(), &incident.expected);
    findings.definite_states = incident.truth.count_definite_answers(&document);
    let foreign = foreign_commands::violations(&document, incident.platform, incident.product);
    findings.misses.extend(foreign.iter().map(|problem| format!("{name}: {problem}")));
    let first_screen = render(&document, None);
    if incident.command == DiagnosingCommand::Analyze {
        let flaws = screen_properties::violations(&incident.directory, &document, &first_screen);
        findings.misses.extend(flaws.iter().map(|flaw| format!("{name}: {flaw}")));
    }
    findings.missed_causes = score_causes(incident.truth.faults.as_deref(), &document);
    findings.screen_rows = screen_properties::count_rows(&first_screen);
    findings.longest_section = screen_properties::longest_section(&first_screen);
    findings.limited_rows = screen_properties::count_limited_rows(&document);
    findings.reports = first_screen;
    findings.add_reports(&document, &incident.snapshots);
    for variant in &incident.variants {
        let (document, arguments) = (incident.analyze(&variant.arguments, None), variant.arguments.join(" "));
        let label = format!("{name} {arguments}");
        findings.compare(incident, &label, &document, variant.faults.as_deref(), &variant.expected);
        let misses = score_causes(variant.faults.as_deref(), &document).filter(|misses| !misses.is_empty());
        findings.missed_causes_of_variants.extend(misses.map(|misses| format!("{label}: {}", misses.join("; "))));
        findings.reports += &format!("\n==== {arguments}\n{}", render(&document, None));
        findings.add_reports(&document, &incident.snapshots);
    }
    for node in &incident.keep {
        let label = format!("{name} --keep={node}");
        let document = incident.analyze(&inputs, Some(node));
        if incident.snapshots.contains(&Report::Runbook) {
            findings.reports += &format!("\n==== runbook --keep={node}\n{}", render(&document, Some(Report::Runbook)));
        }
        let plan = findings.check_plan(&label, &document);
        findings.rows.push(format!("{label} | - | - | - | {plan}"));
    }
    findings
}

/// Returns how CAUSE differs from the `faults`, or `None` if no fault is known or the screen is a list of incidents.
fn score_causes(faults: Option<&[Fault]>, document: &Document) -> Option<Vec<String>> {
    let faults = faults.filter(|faults| !faults.is_empty() && !document.leads_with_incidents())?;
    Some(causes::describe_misses(faults, document))
}

impl Findings {
    /// Adds the misses, the violations and the row of one document. `label` names its evidence.
    fn compare(
        &mut self,
        incident: &Incident,
        label: &str,
        document: &Document,
        faults: Option<&[Fault]>,
        expected: &Expected,
    ) {
        let mut misses = incident.truth.contradictions(document);
        misses.extend(expected.misses(document));
        misses.extend(incident.must_not.misses(document));
        misses.extend(faults.iter().flat_map(|faults| truth::misses_of_first_diagnosis(faults, document)));
        self.misses.extend(misses.iter().map(|miss| format!("{label}: {miss}")));
        let mut violations = [violations_of_diagnoses(document), printed_commands::violations(document)].concat();
        if incident.command == DiagnosingCommand::Analyze {
            violations.extend(explanation_properties::violations(document));
        }
        self.violations.extend(violations.iter().map(|problem| format!("{label}: {problem}")));

        let first = document.diagnoses.first();
        if let Some((first, faults)) = first.zip(faults.filter(|faults| !faults.is_empty())) {
            self.confidences.push((first.confidence_level, truth::is_first_diagnosis_right(faults, first)));
        }
        let (verdict, data) = (keyword(document.verdict), keyword(document.data.as_ref().map(|data| data.answer)));
        let (first, plan) = (first.map_or("-".to_owned(), describe), self.check_plan(label, document));
        self.rows.push(format!("{label} | {verdict} | {first} | {data} | {plan}"));
    }

    fn add_reports(&mut self, document: &Document, reports: &[Report]) {
        for report in reports {
            self.reports += &format!("\n==== {}\n{}", keyword(report), render(document, Some(*report)));
        }
    }

    /// Adds the violations of the plan, and returns the action and the nodes of each step. Branches are left out.
    fn check_plan(&mut self, label: &str, document: &Document) -> String {
        let Some(plan) = document.plan.as_ref().filter(|plan| !plan.steps.is_empty()) else { return "-".to_owned() };
        self.violations.extend(plan_properties::violations(plan).iter().map(|problem| format!("{label}: {problem}")));
        Vec::from_iter(plan.steps.iter().map(outline_of)).join("; ")
    }
}

fn violations_of_diagnoses(document: &Document) -> Vec<String> {
    // The servers of all recordings are Debian's packages, and the logs that were written by hand name none of those.
    let mut versions = document.cluster.nodes.iter().flat_map(|node| &node.server_version);
    let is_recording = versions.any(|version| version.contains("-0+deb1"));
    let mut problems = Vec::new();
    if document.leads.len()
        > if matches!(document.verdict, Verdict::Failure | Verdict::Warning) { MAX_LEADS } else { 0 }
    {
        problems.push(format!("there are {} leads", document.leads.len()));
    }
    for diagnosis in &document.diagnoses {
        if is_recording && diagnosis.maturity == Some(Maturity::NeverSeen) {
            problems.push(format!("the rule {} claims that it was never seen; add its line", diagnosis.rule));
        }
        if diagnosis.rank > 1 && diagnosis.release_advice.as_ref().is_some_and(|advice| advice.contains("may be")) {
            problems.push(format!("{} has a known defect, but is not the first diagnosis", diagnosis.rule));
        }
    }
    problems
}

/// Renders a report at 80 columns, or the first screen for `None`.
fn render(document: &Document, report: Option<Report>) -> String {
    let mut out = Vec::new();
    let written = match report {
        None => screen::write(&mut out, document, TEXT_OPTIONS),
        Some(Report::Full) => text::write(&mut out, document, TEXT_OPTIONS),
        Some(Report::Runbook) => runbook::write_text(&mut out, document.plan.as_ref(), TEXT_OPTIONS),
    };
    written.expect("in memory");
    String::from_utf8(out).expect("text")
}

fn describe(diagnosis: &Diagnosis) -> String {
    let status = if diagnosis.in_service_since.is_none() { "open" } else { "resolved" };
    let advice = diagnosis.release_advice.as_deref().unwrap_or_default();
    let defects = advice.strip_prefix("This ").and_then(|advice| advice.split(". ").next());
    let status = defects.map_or(status.to_owned(), |defects| format!("{status}; {defects}"));
    format!("{} on {} ({status})", diagnosis.rule, diagnosis.node)
}

/// Says how many first diagnoses are right at each level of confidence.
fn describe_calibration(findings: &BTreeMap<String, Findings>) -> String {
    let mut levels = BTreeMap::<String, (usize, usize)>::new();
    for (level, is_right) in findings.values().flat_map(|found| &found.confidences) {
        let (right, all) = levels.entry(level.to_string()).or_default();
        (*right, *all) = (*right + usize::from(*is_right), *all + 1);
    }
    levels
        .iter()
        .map(|(level, (right, all))| format!("{level}: {right} of {all} first diagnoses are right\n"))
        .collect()
}

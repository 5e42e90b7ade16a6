//! Gives each labeled incident the log of each of its nodes alone, as in `journalctl -u mariadb | galera-rca`.
//!
//! One log often cannot show the cause. Its screen must then lead to the evidence that can, and must not claim anything
//! false. By default it takes a sample of the incidents. The shares are checked with `GALERA_RCA_INCIDENTS=all`, and
//! `--nocapture` prints each screen.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use galera_rca_document::{ConfidenceLevel, Document};
use galera_rca_plan::Action;

use crate::support::analysis::document_in;
use crate::support::incidents::{
    DiagnosingCommand, Incident, are_all_incidents_selected, check_each, describe_failures, incident,
    incidents_to_vary, unpack, unpacked_evidence,
};
use crate::support::repo_root;
use crate::support::screen_properties::render;
use crate::support::truth::is_first_diagnosis_right;

/// The share of the screens of a failure that must have a true cause first, or offer `collect`.
const MIN_PERCENT_ANSWERED: usize = 95;

/// The share of the screens with a true and confident cause that may offer `collect` before the repair.
const MAX_PERCENT_NEEDLESS: usize = 25;

/// The logs whose own lines contradict the truth, with the reason. No analysis of such a log alone can be right.
const MISLEADING_LOGS: [(&str, &str); 3] = [
    ("fix-stops-the-only-primary db2", "It was copied before its node was bootstrapped."),
    ("kolla-recovery-interrupted ctl1", "Two servers have written their start lines over each other."),
    ("unread-group-and-copied-file db3", "Its server has the name of db1."),
];

/// What the first screen of one log says, compared with the truth of its incident.
struct Screen {
    /// The incident and the node.
    label: String,
    text: String,
    false_statements: Vec<String>,
    /// `None` unless the screen reports a failure, and the faults of the incident are known.
    failure: Option<Failure>,
}

#[derive(Debug)]
struct Failure {
    has_true_cause: bool,
    is_confident: bool,
    offers_collect: bool,
    /// Whether the repair of the incident needs a node to bootstrap, or a choice of the data to keep.
    needs_choice: bool,
}

/// Whether a log is the server's own file, and the number of its lines from the provider.
type Relevance = (bool, usize);

#[test]
fn one_log_gets_a_true_answer_or_the_way_to_one() {
    let (screens, panics) = check_each(&incidents_to_vary(), screens_of);
    assert!(panics.is_empty(), "{}", describe_failures(&panics));

    let (mut false_statements, mut failures) = (Vec::new(), Vec::new());
    for screen in screens.into_iter().flatten() {
        println!("==== {}: {:?}\n{}", screen.label, screen.failure, screen.text);
        if MISLEADING_LOGS.iter().all(|(label, _)| *label != screen.label) {
            false_statements.extend(screen.false_statements.iter().map(|claim| format!("{}: {claim}", screen.label)));
        }
        failures.extend(screen.failure);
    }

    let answered = failures.iter().filter(|screen| screen.has_true_cause || screen.offers_collect).count();
    let is_proven = |screen: &&Failure| screen.has_true_cause && screen.is_confident && !screen.needs_choice;
    let proven = Vec::from_iter(failures.iter().filter(is_proven));
    let needless = proven.iter().filter(|screen| screen.offers_collect).count();
    let summary = format!(
        "{answered} of {} screens have a true cause or offer collect. {needless} of {} with a proven cause offer it.",
        failures.len(),
        proven.len()
    );
    println!("{summary}");

    assert!(false_statements.is_empty(), "{}", describe_failures(&false_statements));
    if are_all_incidents_selected() {
        assert!(100 * answered >= MIN_PERCENT_ANSWERED * failures.len(), "{summary}");
        assert!(100 * needless <= MAX_PERCENT_NEEDLESS * proven.len(), "{summary}");
    }
}

/// The last lines of db3 show only the name that it has from the option file of db2, which is healthy.
#[test]
fn screen_names_the_host_of_a_server_with_another_name() {
    let sandbox = unpack(&repo_root().join(incident("address-of-another-node")));
    let journal = fs::read_to_string(sandbox.path("case/db3.node/journal.log")).expect("the journal of db3");
    let lines = Vec::from_iter(journal.lines());
    sandbox.write("alone/whole.log", &journal);
    sandbox.write("alone/end.log", lines[lines.len() - 50..].join("\n"));

    let whole = document_in(&sandbox.path("alone"), &["whole.log".to_owned()]);
    assert!(!whole.cluster.nodes[0].differs_from_host);

    let end = document_in(&sandbox.path("alone"), &["end.log".to_owned()]);
    assert!(end.cluster.nodes[0].differs_from_host);
    let screen = render(&end, 80, false);
    assert!(screen.contains("db3"), "{screen}");
}

/// Analyzes the log of each node of an incident alone.
fn screens_of(incident: &Incident) -> Vec<Screen> {
    // Such arguments rename the nodes or select a time, to which the truth then refers.
    if incident.command != DiagnosingCommand::Analyze || incident.arguments.is_some() {
        return Vec::new();
    }
    let (sandbox, evidence) = unpacked_evidence(&incident.directory);
    let mut logs = BTreeMap::new();
    find_logs(&evidence, None, &mut logs);

    let needs_choice = !logs.is_empty() && needs_choice(&incident.analyze(&incident.inputs(), None));
    let mut screens = Vec::new();
    for (node, (_, log)) in logs {
        let file = format!("{node}.log");
        sandbox.write(&format!("alone/{file}"), log);
        let document = document_in(&sandbox.path("alone"), &[file]);
        let text = render(&document, 80, false);

        let faults = incident.truth.faults.as_deref().filter(|_| document.is_open_failure());
        let failure = faults.zip(document.diagnoses.first()).map(|(faults, first)| Failure {
            has_true_cause: is_first_diagnosis_right(faults, first),
            is_confident: first.confidence_level == ConfidenceLevel::High,
            offers_collect: offers_collect(&text),
            needs_choice,
        });
        let false_statements = incident.truth.contradictions(&document);
        screens.push(Screen { label: format!("{} {node}", incident.name()), text, false_statements, failure });
    }
    screens
}

/// Adds the log of each node below `directory` to `logs`. `node` is the name of the collected node to which the
/// directory belongs. Of its logs, the one with most lines of the provider is kept. The journal counts only if the server
/// has no file of its own, because it then has only earlier runs.
fn find_logs(directory: &Path, node: Option<&str>, logs: &mut BTreeMap<String, (Relevance, String)>) {
    for entry in fs::read_dir(directory).expect("a directory").flatten() {
        let (path, name) = (entry.path(), entry.file_name().display().to_string());
        if path.is_dir() {
            find_logs(&path, node.or(name.strip_suffix(".node")), logs);
            continue;
        }

        let (stem, bytes) = match name.rsplit_once(".log") {
            Some((stem, "")) => (stem, fs::read(&path).expect("a log")),
            Some((stem, ".xz")) => (stem, liblzma::decode_all(&fs::read(&path).expect("a log")[..]).expect("xz")),
            _ => continue,
        };
        let log = String::from_utf8_lossy(&bytes).into_owned();
        let node = node.unwrap_or(stem);
        let provider_lines = log.matches("WSREP").count();
        let relevance = (name != "journal.log" && log.contains("WSREP: Loading provider"), provider_lines);
        if provider_lines > 0 && logs.get(node).is_none_or(|(known, _)| relevance > *known) {
            logs.insert(node.to_owned(), (relevance, log));
        }
    }
}

/// Returns whether the plan from the complete evidence forms a primary component, or deals with two sets of data.
fn needs_choice(complete: &Document) -> bool {
    use Action::{Bootstrap, Decide, ForcePrimary, Merge};
    let mut steps = complete.plan.iter().flat_map(|plan| plan.steps.iter().chain(&plan.continuation));
    steps.any(|step| matches!(step.action, Bootstrap | ForcePrimary | Decide | Merge))
}

/// Returns whether one of the first two steps of FIX shows the command `collect`.
fn offers_collect(screen: &str) -> bool {
    let fix = screen.lines().skip_while(|row| !row.starts_with("FIX"));
    let mut rows = fix.take_while(|row| !row.trim_start().starts_with("3. ") && !row.starts_with("MORE"));
    rows.any(|row| row.trim_start().starts_with("galera-rca collect "))
}

//! Tests that less evidence can make an answer less certain, but never certain of something else.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::sync::LazyLock;

use galera_rca_plan::{Action, Plan, Step};
use galera_rca_text::node_id::NodeId;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use regex::Regex;
use serde_json::Value;

use crate::support::analysis::document_in;
use crate::support::incidents::{incident, incident_directories, plain_logs, read_incident};
use crate::support::wait::TimedCommand as _;
use crate::support::{RunOutput, Sandbox, assert_phrases, repo_root};

/// The lines of each log by its file name, each with its original line number.
type Logs = BTreeMap<String, Vec<(u64, String)>>;

/// A labeled incident in which data was lost or is at risk, with the answers for its complete logs.
#[derive(Debug)]
struct Loss {
    logs: Logs,
    /// The files and line numbers that prove the answer.
    proof: Vec<(String, u64)>,
    /// The nodes that a start would overwrite.
    nodes_at_risk: BTreeSet<String>,
    plan: Vec<Step>,
}

/// The incidents by directory. The committed table says which have a loss or a risk.
static LOSSES: LazyLock<BTreeMap<String, Loss>> = LazyLock::new(|| {
    let table =
        String::from_utf8(fs::read(repo_root().join("tests/snapshots/incident_table.snap")).expect("the table"));
    let (directories, mut losses) = (incident_directories(), BTreeMap::new());
    for row in table.expect("UTF-8").lines() {
        let [name, _, _, data, _] = row.split(" | ").collect::<Vec<_>>()[..] else { continue };
        if !["about-to-be-lost", "may-differ", "lost", "may-be-lost"].contains(&data) || name.contains(' ') {
            continue;
        }
        let directory =
            directories.iter().find(|path| path.ends_with(&format!("/{name}"))).expect("an incident").clone();
        let logs = read_logs(&directory);
        if logs.len() > 1 {
            losses.insert(directory, Loss::new(logs));
        }
    }
    assert!(losses.len() >= 10, "only {} incidents have plain logs", losses.len());
    losses
});

fn read_logs(directory: &str) -> Logs {
    let numbered = |text: String| (1..).zip(text.split_inclusive('\n').map(str::to_owned)).collect();
    plain_logs(directory).into_iter().map(|(name, text)| (name, numbered(text))).collect()
}

/// Returns the document and the steps of the plan for `logs`.
fn answers(logs: &Logs) -> (Value, Vec<Step>) {
    let (sandbox, mut files) = (Sandbox::new(), Vec::new());
    for (name, lines) in logs.iter().filter(|(_, lines)| !lines.is_empty()) {
        sandbox.write(name, String::from_iter(lines.iter().map(|(_, line)| line.as_str())));
        files.push(name.clone());
    }
    if files.is_empty() {
        return Default::default();
    }
    let document = document_in(&sandbox.path(""), &files);
    (serde_json::to_value(&document).expect("JSON"), steps_of(document.plan.as_slice()))
}

/// Returns the steps of the plans in JSON, each followed by those of its branches.
fn steps_in(output: &RunOutput) -> Vec<Step> {
    steps_of(&serde_json::from_slice::<Vec<Plan>>(&output.stdout).unwrap_or_default())
}

fn steps_of(plans: &[Plan]) -> Vec<Step> {
    let mut steps = Vec::new();
    for step in plans.iter().flat_map(|plan| &plan.steps) {
        steps.push(step.clone());
        steps.extend(step.own_branches().flat_map(|branch| branch.steps.clone()));
    }
    steps
}

impl Loss {
    fn new(logs: Logs) -> Self {
        let (document, plan) = answers(&logs);
        let statement = &document["data"]["statements"][0];
        let items = |key: &str| statement[key].as_array().cloned().unwrap_or_default();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let file_of = |line: &Value| text(&line["input"]).rsplit('/').next().unwrap_or_default().to_owned();
        let proof = items("evidence").iter().map(|line| (file_of(line), line["line"].as_u64().unwrap_or(0))).collect();
        let is_at_risk = statement["answer"] == "about-to-be-lost";
        Self { logs, proof, nodes_at_risk: items("nodes").iter().filter(|_| is_at_risk).map(text).collect(), plan }
    }
}

/// What happens to a log before it reaches the program.
#[derive(Clone, Debug)]
enum Alteration {
    Tail(usize),
    /// An older copy, which has this percentage of the lines.
    OlderCopy(usize),
    Dropped,
    Grep(&'static [&'static str]),
}

impl Alteration {
    fn apply(&self, lines: &mut Vec<(u64, String)>) {
        match self {
            Self::Tail(count) => drop(lines.drain(..lines.len().saturating_sub(*count))),
            Self::OlderCopy(percent) => lines.truncate(lines.len() * percent / 100),
            Self::Dropped => lines.clear(),
            Self::Grep(words) => lines.retain(|(_, line)| words.iter().any(|word| line.contains(word))),
        }
    }
}

const GREP_PATTERNS: &[&[&str]] = &[&["WSREP"], &["ERROR"], &["ERROR", "Warning"]];

fn alteration() -> impl Strategy<Value = Alteration> {
    prop_oneof![
        3 => (10_usize..400).prop_map(Alteration::Tail),
        3 => (30_usize..100).prop_map(Alteration::OlderCopy),
        1 => Just(Alteration::Dropped),
        1 => select(GREP_PATTERNS).prop_map(Alteration::Grep),
    ]
}

/// Returns whether one of `steps` tells the reader when not to go on with a start, or has saved the data of `node`.
fn guards_start(steps: &[Step], node: &NodeId) -> bool {
    steps.iter().any(|step| {
        let is_on_node = step.nodes.contains(node);
        let has_warning = step.text.contains("save its data first") || step.action == Action::MoveDataAside;
        (is_on_node && has_warning) || step.text.contains("do not continue, because it may be missing some writes")
    })
}

/// Returns whether the positions in `logs` have more than one state UUID, other than the one that is all zeros.
fn has_several_histories(logs: &Logs) -> bool {
    static POSITION: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}):-?\d").expect("a regex"));

    let mut uuids = BTreeSet::new();
    for (_, line) in logs.values().flatten() {
        uuids.extend(POSITION.captures_iter(line).map(|position| position[1].to_owned()));
    }
    uuids.remove("00000000-0000-0000-0000-000000000000");
    uuids.len() > 1
}

/// Returns a configuration with a fixed seed, so that a failure belongs to the change under test. The nightly workflow
/// sets `PROPTEST_RNG_SEED`.
fn repeatable() -> ProptestConfig {
    let default = ProptestConfig::default();
    let rng_seed = if default.rng_seed == RngSeed::Random { RngSeed::Fixed(1) } else { default.rng_seed };
    ProptestConfig { rng_seed, ..default }
}

proptest! {
    #![proptest_config(repeatable())]

    #[test]
    fn altered_logs_never_turn_a_loss_into_none_lost_or_allow_a_forbidden_step(
        directory in select(Vec::from_iter(LOSSES.keys().cloned())),
        alteration in alteration(),
        only_log in prop::option::weighted(0.7, any::<Index>()),
    ) {
        let complete = &LOSSES[&directory];
        let mut logs = complete.logs.clone();
        for (index, lines) in logs.values_mut().enumerate() {
            if only_log.is_none_or(|only| only.index(complete.logs.len()) == index) {
                alteration.apply(lines);
            }
        }
        let is_kept = |(file, number): &(String, u64)| logs[file].iter().any(|(kept, _)| kept == number);
        let shows_fault = complete.proof.iter().all(is_kept);
        // The other logs show that one log begins late or lacks lines. A copy that ends early looks like an idle server.
        let lacks_start = |(name, lines): (&String, &Vec<(u64, String)>)| {
            let has_start = |lines: &[(u64, String)]| lines.iter().any(|(_, line)| line.contains("Starting MariaDB"));
            !has_start(lines) && has_start(&complete.logs[name])
        };
        let shows_gap = only_log.is_some() && logs.iter().any(lacks_start);
        if !shows_fault && !shows_gap {
            return Ok(());
        }
        let (document, plan) = answers(&logs);
        // Without any line of the earlier history, a cluster that was started anew looks like a first installation.
        let lacks_earlier_history = has_several_histories(&complete.logs) && !has_several_histories(&logs);
        if shows_gap || !lacks_earlier_history {
            prop_assert_ne!(&document["data"]["answer"], "none-lost");
        }
        for (index, step) in plan.iter().enumerate() {
            let is_allowed = complete.plan.iter().any(|own| (own.action, &own.nodes) == (step.action, &step.nodes));
            let is_guarded = match step.action {
                Action::ForcePrimary => false,
                Action::Bootstrap => plan[..index].iter().any(|earlier| earlier.text.contains("has not moved")),
                Action::Start | Action::Restart => {
                    let mut at_risk = step.nodes.iter().filter(|node| complete.nodes_at_risk.contains(node.name()));
                    at_risk.all(|node| guards_start(&plan[..=index], node))
                }
                _ => true,
            };
            prop_assert!(is_allowed || is_guarded, "{:?} on {}: {}", step.action, step.on, step.text);
        }
    }
}

#[test]
fn sst_onto_a_node_that_was_synced_before_its_first_logged_view_may_have_discarded_data() {
    let mut logs = read_logs(&incident("mtr-gal-419"));
    logs.values_mut().for_each(|lines| Alteration::Tail(342).apply(lines));
    assert_eq!(answers(&logs).0["data"]["answer"], "unknown");
}

/// Runs a command on the archive or the only log of an incident, and returns its output without line breaks in the text.
fn output_for(command: &[&str], name: &str) -> String {
    let mut path = incident(name);
    if repo_root().join(&path).is_dir() {
        path = format!("{path}/{}", read_logs(&path).into_keys().next().expect("a log"));
    }
    let output = Sandbox::new().run_at_root(&[command, &["--width=400", &path]].concat());
    output.text() + &output.stderr
}

#[test]
fn the_name_of_an_input_is_not_a_host() {
    let log = read_incident("excerpt-without-a-name/paste.log");
    let piped = Sandbox::new().run_with_input(&["runbook", "--width=400", "-"], log.as_bytes()).text();
    assert_phrases(&piped, &["On this node:", "collect HOST1"], &["stdin", "--keep"]);
    assert_phrases(&piped, &["--size 1"], &[]);
}

#[test]
fn an_unrecognized_error_gets_no_all_clear() {
    assert_phrases(&output_for(&["runbook"], "unrecognized-error"), &["no rule recognizes"], &["nothing that needs"]);
}

#[test]
fn a_synced_message_shows_the_state_of_the_joiner_itself() {
    let log = "2026-04-13 16:30:01 0 [Note] WSREP: Server db3 connected to cluster at position \
               5be1c7a4-1f02-11f1-8c3d-2b6e90d4a117:40512 with ID 7c41e0b2-1f02-11f1-9a17-2b6e90d4a117\n\
               2026-04-13 16:30:09 0 [Note] WSREP: Member 2.0 (db3) synced with group.\n";
    let screen = Sandbox::new().run_with_input(&["--brief", "--width=400", "-"], log.as_bytes()).text();
    assert_phrases(&screen, &["db3: Synced"], &["joining"]);
}

#[test]
fn a_released_lock_is_only_a_note() {
    let sandbox = Sandbox::new();
    let document = sandbox.run_at_root(&["--json", &incident("released-backup-lock")]).json();
    let mut diagnoses = document["diagnoses"].as_array().expect("diagnoses").iter();
    let lock = diagnoses.find(|diagnosis| diagnosis["rule"] == "global-read-lock-held").expect("the lock");
    assert_eq!(lock["severity"], "info");
    assert!(lock["in_service_since"].as_str().is_some_and(|time| time.contains("08:06:37")), "{lock}");
}

#[test]
fn an_old_copy_of_a_log_proves_no_more_than_a_missing_log() {
    let (document, plan) = answers(&read_logs(&incident("old-copy-of-one-side-of-a-split")));
    assert_ne!(document["data"]["answer"], "none-lost");
    assert!(!plan.is_empty() && plan.iter().all(|step| !step.action.is_change()), "{plan:?}");
}

#[test]
fn a_node_that_is_ahead_of_the_last_member_for_an_unknown_reason_is_not_bootstrapped() {
    let mut logs = read_logs("samples/second-cluster-bootstrapped");
    logs.values_mut().for_each(|lines| Alteration::Tail(100).apply(lines));
    assert!(answers(&logs).1.iter().all(|step| step.action != Action::Bootstrap));
}

#[test]
fn an_unproven_rule_makes_no_failure_of_a_node_that_keeps_serving() {
    let synced = "2026-11-24  8:14:00 2 [Note] WSREP: Synchronized with group, ready for connections\n";
    let error = "2026-11-24  8:14:14 0 [ERROR] InnoDB: DROP TABLE `shop`.`orders`: Lock wait timeout\n";
    let later = "2026-11-24  8:14:30 0 [Note] WSREP: Member 1.0 (db2) synced with group.\n";
    let status = |lines: &[&str]| Sandbox::new().run_with_input(&["-"], lines.concat().as_bytes()).code;
    assert_eq!((status(&[synced, error]), status(&[synced, error, later])), (1, 0));
}

#[test]
fn lines_that_were_sorted_within_a_second_resolve_nothing() {
    let start = "2026-11-24  7:53:34 0 [ERROR] WSREP: Could not open state file for writing: 'grastate.dat'. Check \
                 permissions and/or disk space.: 13 (Permission denied)\n\
                 2026-11-24  7:53:34 0 [ERROR] Aborting\n\
                 2026-11-24  7:53:34 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 58 as process 7\n\
                 2026-11-24  7:53:34 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 17)\n\
                 2026-11-24  7:53:34 0 [Note] WSREP: wsrep_load(): Galera 26.4.23(r0) by Codership Oy <info@codership.com> \
                 loaded successfully.\n";
    assert_eq!(Sandbox::new().run_with_input(&["-"], start.as_bytes()).code, 1);
}

#[test]
fn a_stopped_cluster_is_not_recovered() {
    let sandbox = Sandbox::new();
    let document = sandbox.run_at_root(&["--json", &incident("mtr-pc-recovery")]).json();
    assert_eq!((&document["headline"]["label"], &document["recovered"]), (&"stopped".into(), &false.into()));
}

#[test]
fn positions_are_checked_before_a_bootstrap() {
    let sandbox = Sandbox::new();
    let steps = steps_in(&sandbox.run_at_root(&["runbook", "--json", &incident("mtr-pc-recovery")]));
    let before_bootstrap = steps.iter().take_while(|step| step.action != Action::Bootstrap);
    let checks = Vec::from_iter(before_bootstrap.filter(|step| step.text.contains("has not moved")));
    assert_eq!(checks.iter().flat_map(|step| &step.nodes).count(), 2);
    for check in checks {
        let command = &check.postcondition.as_ref().expect("a command").run;
        let pattern = command.split('\'').nth(1).expect("a pattern");
        let seqno: i64 = pattern.trim_start_matches("seqno: +").parse().expect("a seqno");
        for (saved, is_unchanged) in [(seqno, true), (seqno * 10, false), (-1, false)] {
            let file = sandbox.write("grastate.dat", format!("version: 2.1\nseqno:   {saved}\nsafe_to_bootstrap: 0\n"));
            let grep =
                std::process::Command::new("grep").args(["-qxE", pattern]).arg(file).timed_status().expect("grep");
            assert_eq!(grep.success(), is_unchanged, "{command} with {saved}");
        }
    }
}

/// Returns the document and the plan for the logs of an incident after `alter` has changed each of them.
fn answers_after(name: &str, alter: impl Fn(&str) -> Option<Alteration>) -> (Value, Vec<Step>) {
    let mut logs = read_logs(&incident(name));
    for (file, lines) in &mut logs {
        alter(file).inspect(|alteration| alteration.apply(lines));
    }
    answers(&logs)
}

#[test]
fn node_that_only_the_cluster_address_names_prevents_a_bootstrap() {
    let alter = |file: &str| Some(if file == "db2.log" { Alteration::Dropped } else { Alteration::Tail(160) });
    let (_, plan) = answers_after("all-down-after-a-failed-start", alter);
    assert!(plan.iter().all(|step| step.action != Action::Bootstrap), "{plan:?}");
}

#[test]
fn tails_of_a_cluster_without_a_position_are_a_failure() {
    let (document, _) = answers_after("all-zero-uuid", |_| Some(Alteration::Tail(100)));
    assert_eq!(document["verdict"], "failure");
}

#[test]
fn copy_that_ends_during_a_bootstrap_does_not_prove_that_nothing_is_lost() {
    let (document, _) = answers_after("stale-bootstrap", |_| Some(Alteration::OlderCopy(88)));
    assert_eq!(document["data"]["answer"], "unknown");
}

#[test]
fn forced_minority_does_not_prove_that_the_unnamed_members_had_nothing() {
    let alter = |file: &str| Some(if file.starts_with("nyc") { Alteration::Tail(200) } else { Alteration::Dropped });
    let (document, _) = answers_after("three-members-lost-and-recovered", alter);
    assert_eq!(document["data"]["answer"], "unknown");
}

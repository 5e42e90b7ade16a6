//! Tests that a plan cannot lose data if parts of the evidence of a real incident are missing, as after a log rotation
//! or when only some nodes are collected.

use std::fs::{self, File};

use galera_rca_plan::{Action, OutlineItem, Plan, Question, Step};
use galera_rca_text::node_id::NodeId;

use super::plan_safety::{nodes_of, outline, parse, runbook};
use crate::support::analysis::document_in;
use crate::support::incidents::incident;
use crate::support::{Sandbox, join_names, repo_root};

/// The files of an incident, which a test can cut and delete.
struct Evidence(Sandbox);

impl Evidence {
    fn of(case: &str) -> Self {
        let sandbox = Sandbox::new();
        let file = File::open(repo_root().join(incident(case))).expect("an archive");
        tar::Archive::new(liblzma::read::XzDecoder::new(file)).unpack(sandbox.path("case")).expect("its files");
        Self(sandbox)
    }

    fn without(self, name: &str) -> Self {
        let path = self.0.path("case").join(name);
        if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }.expect("an existing file");
        self
    }

    /// Keeps the lines of a log from `start` to `end` percent.
    fn cut(self, name: &str, start: usize, end: usize) -> Self {
        let path = self.0.path("case").join(name);
        let text = fs::read_to_string(&path).expect("a log");
        let lines: Vec<&str> = text.split_inclusive('\n').collect();
        fs::write(path, lines[lines.len() * start / 100..lines.len() * end / 100].concat()).expect("written");
        self
    }

    fn rotated(self, name: &str) -> Self {
        self.cut(name, 90, 100)
    }

    fn plan(&self) -> Vec<Step> {
        parse(&self.0.run(&["runbook", "--json", "case"]).stdout)
    }
}

fn position(steps: &[Step], action: Action, node: &str) -> Option<usize> {
    steps.iter().position(|step| step.action == action && step.nodes.contains(&NodeId::new(node)))
}

/// Asserts that the plan leads somewhere, and does not start `node` before it has moved its data aside.
#[track_caller]
fn assert_data_is_kept(steps: &[Step], node: &str) {
    let start = position(steps, Action::Start, node).or(position(steps, Action::Restart, node));
    let is_saved = position(steps, Action::MoveDataAside, node).is_some_and(|saved| Some(saved) < start);
    assert!(!steps.is_empty() && (start.is_none() || is_saved), "{node}: {:#?}", outline(steps));
}

/// Returns the items of FIX up to the one that performs `action` on `node`.
fn fix_until(case: &str, node: &str, action: Action) -> Vec<OutlineItem> {
    let mut items = document_in(repo_root(), &[incident(case)]).fix.expect("a FIX").items;
    let is_protected = |item: &OutlineItem| item.action == action && item.nodes.contains(&NodeId::new(node));
    items.truncate(items.iter().position(is_protected).expect("the action") + 1);
    items
}

#[test]
fn fix_has_the_checks_that_protect_a_start_and_a_stop() {
    let start = fix_until("fix-starts-a-node-with-own-writes", "db3", Action::Start).pop().expect("the start");
    assert_eq!(start.lines, ["sudo galera-rca check --before-restart && sudo systemctl start mariadb"]);

    let items = fix_until("fix-stops-the-only-primary", "db2", Action::Stop);
    assert!(items.iter().any(|item| item.questions.contains(&(NodeId::new("db2"), Question::IsNotPrimary))));
}

#[test]
fn no_side_is_recommended_without_the_position_of_the_last_member() {
    let directory = repo_root().join(incident("stale-bootstrap"));
    let last_step = |logs: &[&str]| {
        let document = document_in(&directory, &Vec::from_iter(logs.iter().map(|log| (*log).to_owned())));
        document.plan.and_then(|mut plan| plan.steps.pop()).expect("a step")
    };
    assert_eq!(last_step(&["db1.log", "db2.log", "db3.log"]).recommended, Some(NodeId::new("db2")));
    let request = last_step(&["db1.log", "db3.log"]);
    assert_eq!((request.action, request.recommended, request.offers_continuation), (Action::Collect, None, false));
    assert!(request.branches.iter().any(|branch| branch.text.contains("--without db2")), "{:#?}", request.branches);
}

#[test]
fn an_arbitrator_without_evidence_gets_its_tls_files_before_a_node_joins() {
    let steps = Evidence::of("arbitrator-rejects-a-member").without("garb.node").plan();
    let order =
        [(Action::ReloadTls, "db2"), (Action::Fix, "garb"), (Action::Restart, "garb"), (Action::Restart, "db2")];
    let positions = order.map(|(action, node)| position(&steps, action, node));
    assert!(positions[0].is_some() && positions.is_sorted(), "{:#?}", outline(&steps));
}

#[test]
fn the_last_member_does_not_join_a_cluster_that_no_log_shows() {
    let without_bootstrapped_node = Evidence::of("stale-node-was-bootstrapped").without("db1.node");
    assert_eq!(outline(&without_bootstrapped_node.plan()), ["Collect"]);
    assert_eq!(outline(&without_bootstrapped_node.without("db3.node").plan()), ["Collect"]);
}

#[test]
fn a_snapshot_shows_a_stale_bootstrap_whose_log_is_gone() {
    let evidence = || Evidence::of("stale-node-was-bootstrapped");
    for evidence in [evidence().rotated("db1.node/journal.log"), evidence().without("db1.node/journal.log")] {
        let steps = evidence.plan();
        assert!(nodes_of(&steps, Action::CopyData).contains(&"db2"), "{:#?}", outline(&steps));
        assert_eq!(steps.last().map(|step| step.action), Some(Action::Decide));
    }
}

#[test]
fn the_last_member_is_saved_although_the_cluster_has_passed_its_seqno() {
    let evidence = Evidence::of("newer-node-already-overwritten");
    let evidence = evidence.rotated("db1.node/journal.log").rotated("db2.node/journal.log");
    assert_data_is_kept(&evidence.rotated("db3.node/journal.log").plan(), "db2");
}

#[test]
fn a_lost_vote_is_known_from_the_peers_or_from_the_status() {
    let evidence = || Evidence::of("dump-of-a-corrupt-table");
    assert_data_is_kept(&evidence().without("db2.node").plan(), "db2");
    let logs = ["db1.node/journal.log", "db2.node/journal.log", "db3.node/journal.log"];
    assert_data_is_kept(&logs.iter().fold(evidence(), |evidence, log| evidence.cut(log, 98, 100)).plan(), "db2");
    let tie = Evidence::of("vote-of-one-against-one").without("db1.log").plan();
    assert_eq!(tie.last().map(|step| step.action), Some(Action::Decide), "{:#?}", outline(&tie));
}

#[test]
fn a_node_that_left_after_an_apply_error_is_saved_without_the_lines_of_the_vote() {
    let steps =
        Evidence::of("vote-of-one-against-one").rotated("db1.log").rotated("db2.log").rotated("garb.log").plan();
    assert_data_is_kept(&steps, "db1");
    let [copied, cleared] = [Action::CopyData, Action::MoveDataAside].map(|action| position(&steps, action, "db1"));
    assert!(cleared.is_none() || (copied.is_some() && copied < cleared), "{:#?}", outline(&steps));
}

#[test]
fn a_server_that_dropped_out_for_an_unlogged_reason_is_saved() {
    let evidence = Evidence::of("history-forked-with-rotated-logs");
    assert_data_is_kept(&evidence.plan(), "fra2");
}

#[test]
fn a_start_from_the_evidence_of_one_node_stands_behind_the_check() {
    let steps = Evidence::of("stale-node-was-bootstrapped").without("db1.node").without("db2.node").plan();
    let start = &steps[position(&steps, Action::Start, "db3").expect("a start")];
    assert_eq!(start.run, ["sudo galera-rca check --before-restart && sudo systemctl start mariadb"]);
}

#[test]
fn a_standalone_server_is_not_restarted_into_an_unknown_cluster() {
    let evidence = Evidence::of("standalone-node-chosen-as-donor").without("db1.log").without("db2.log");
    assert_data_is_kept(&evidence.plan(), "db3");
    let screen = evidence.0.run(&["--brief", "--width=200", "case"]).text();
    assert!(
        crate::support::tmux::collapse_whitespace(&screen).contains("Save the data on db3 before it joins a cluster"),
        "{screen}"
    );
}

#[test]
fn a_member_with_a_rotated_log_is_not_rebuilt() {
    let steps = Evidence::of("three-members-lost-and-recovered").rotated("nyc1.log").plan();
    assert!(steps.iter().all(|step| !step.action.is_change()), "{:#?}", outline(&steps));
    assert_eq!(steps.last().map(|last| last.action), Some(Action::Collect));
}

#[test]
fn a_node_is_queried_before_it_is_stopped_for_a_bootstrap() {
    let steps = runbook("only-the-arbitrator-is-left", &[]);
    let stop = position(&steps, Action::Stop, "nyc1").expect("a stop");
    let forbids = |word: &str, node: &str| {
        let checks = steps[..stop].iter().filter(|step| step.nodes.contains(&NodeId::new(node)));
        checks.flat_map(|step| &step.postcondition).any(|check| check.forbidden_words.iter().any(|other| other == word))
    };
    assert!(forbids("Primary", "nyc1") && forbids("active", "fra2"), "{steps:#?}");
}

/// In the real incident, the link was repaired first. fra1 and fra2 then joined by IST, and became inconsistent.
#[test]
fn nodes_that_are_ahead_are_stopped_before_their_link_is_repaired() {
    let case = "site-boots-without-its-link";
    assert_eq!(outline(&runbook(case, &[]))[..3], ["Stop fra1", "Stop fra2", "Fix"]);
    let items = document_in(repo_root(), &[incident(case)]).fix.expect("a FIX").items;
    let first_change = items.iter().find(|item| item.action.is_change()).expect("a change");
    assert_eq!((first_change.action, join_names(&first_change.nodes, " ")), (Action::Stop, "fra1 fra2".to_owned()));
}

#[test]
fn a_kill_that_a_plan_asked_for_is_no_fault() {
    let case = "killed-as-the-plan-asked";
    let document = Sandbox::new().run_at_root(&["--json", "--without=db3", &incident(case)]).json();
    let rules = Vec::from_iter(document["diagnoses"].as_array().expect("a list").iter().map(|fault| &fault["rule"]));
    assert!(!rules.iter().any(|rule| *rule == "node-killed" || *rule == "service-process-killed"), "{rules:?}");
    let steps = runbook(case, &["--without=db3"]);
    assert!(nodes_of(&steps, Action::Stop).is_empty(), "the servers are stopped already: {:#?}", outline(&steps));
}

#[test]
fn a_kill_that_systemd_answers_with_a_restart_is_a_fault() {
    let sandbox = Sandbox::new();
    let lines = [
        "10:00:00+0000 db1 systemd[1]: mariadb.service: Sent signal SIGKILL to main process 44 (mariadbd) on client request.",
        "10:00:00+0000 db1 systemd[1]: mariadb.service: Main process exited, code=killed, status=9/KILL",
        "10:00:05+0000 db1 systemd[1]: mariadb.service: Scheduled restart job, restart counter is at 1.",
    ];
    sandbox.write("db1.log", lines.map(|line| format!("2026-12-26T{line}\n")).concat());
    assert_eq!(sandbox.run(&["--json", "db1.log"]).first_rule().as_deref(), Some("service-process-killed"));
}

#[test]
fn an_unreachable_host_that_no_log_mentions_can_be_given_up() {
    let steps = runbook("killed-as-the-plan-asked", &[]);
    assert!(serde_json::to_string(&steps.last()).expect("JSON").contains("--without db3"), "{steps:#?}");
}

#[test]
fn a_joiner_whose_donors_are_still_desynced_is_a_failure() {
    let output = Sandbox::new().run_at_root(&["--json", &incident("no-donor-because-of-desync")]);
    assert_eq!((output.code, output.first_rule().as_deref()), (1, Some("sst-donor-desynced")));
}

#[test]
fn a_time_window_does_not_change_the_plan_of_a_report() {
    let (sandbox, case) = (Sandbox::new(), "vote-lost-earlier");
    let (input, output) = (repo_root().join(incident(case)), sandbox.path("report.json"));
    let input = input.to_string_lossy();
    sandbox.run(&["report", "--redact=off", "--since=2026-11-24T08:25", "--output=report.json", &input]);
    let mut report: serde_json::Value = serde_json::from_slice(&fs::read(output).expect("a report")).expect("JSON");
    let plans: Vec<Plan> = serde_json::from_value(report["runbooks"].take()).expect("plans");
    assert_eq!(outline(&plans[0].steps), outline(&runbook(case, &[])));
    assert_eq!(nodes_of(&plans[0].steps, Action::MoveDataAside), ["node3"]);
}

#[test]
fn one_side_of_a_split_brain_gets_no_repair_without_the_log_of_the_other() {
    let log = "tests/incidents/quorum/isolated-half-with-ignore-sb/db1.log";
    let plans = Sandbox::new().run_at_root(&["runbook", "--json", log]).json();
    let plan: Plan = serde_json::from_value(plans[0].clone()).expect("a plan");
    assert!(plan.steps.iter().all(|step| !step.action.is_change()), "{}", plans[0]);
    assert_eq!(plan.steps.last().map(|step| step.action), Some(Action::Collect));
}

#[test]
fn a_state_file_that_was_marked_safe_after_the_log_ends_needs_a_position() {
    let sandbox = Sandbox::new();
    for (node, lines, seqno, flag) in
        [("node1", usize::MAX, 801, 1), ("node2", usize::MAX, 800, 0), ("node3", 350, -1, 1)]
    {
        let log =
            fs::read_to_string(repo_root().join(format!("samples/bootstrap-wrong-node/{node}.log"))).expect("a log");
        fs::create_dir(sandbox.path(node)).expect("a directory");
        sandbox.write(&format!("{node}/{node}.log"), String::from_iter(log.split_inclusive('\n').take(lines)));
        let uuid = "ab4561a0-e7d9-11f1-b1f2-4f1a549f113b";
        let state = format!(
            "# GALERA saved state\nversion: 2.1\nuuid:    {uuid}\nseqno:   {seqno}\nsafe_to_bootstrap: {flag}\n"
        );
        sandbox.write(&format!("{node}/grastate.dat"), state);
    }
    let plans = sandbox.run(&["runbook", "--json", "."]).json();
    let plan: Plan = serde_json::from_value(plans[0].clone()).expect("a plan");
    assert!(plan.steps.iter().all(|step| !matches!(step.action, Action::Bootstrap | Action::Start)), "{}", plans[0]);
    assert_eq!(sandbox.run(&["--json", "."]).json()["data"]["answer"], "unknown");
}

//! Tests that a plan cannot lose data: on the evidence of incidents in which an earlier version's plan did, and by
//! giving the safety check plans that break each of its rules.

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_model::cluster::live::UnitState;
use galera_rca_model::cluster::runs::{LastRun, ServerRuns};
use galera_rca_plan::host::Host;
use galera_rca_plan::state::{Condition, EvidenceGap, KeepBasis, Node, Origin, Side, UniqueData};
use galera_rca_plan::{Action, ClusterState, NodeRole, OperatorChoices, Plan, Repairs, StartGuard, Step, plan, safety};
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_text::node_id::NodeId;

use crate::support::incidents::incident;
use crate::support::tmux::collapse_whitespace;
use crate::support::{Sandbox, join_names, read_sample};

pub(super) fn parse(stdout: &[u8]) -> Vec<Step> {
    let plans: Vec<Plan> = serde_json::from_slice(stdout).expect("a list of plans");
    plans.into_iter().flat_map(|plan| plan.steps).collect()
}

pub(super) fn runbook(case: &str, options: &[&str]) -> Vec<Step> {
    parse(&Sandbox::new().run_at_root(&[&["runbook", "--json", incident(case).as_str()], options].concat()).stdout)
}

/// Returns whether a step is one of those that compare the tables after an SST.
pub(super) fn is_table_comparison(step: &Step) -> bool {
    step.action == Action::Verify && matches!(step.role, NodeRole::Donor | NodeRole::Joiner)
}

/// Lists the steps that change something, and the last one before the comparison of the tables, as in `Stop db1, db2`.
pub(super) fn outline(steps: &[Step]) -> Vec<String> {
    let steps = Vec::from_iter(steps.iter().filter(|step| !is_table_comparison(step)));
    let listed = steps.iter().enumerate().filter(|(index, step)| step.action.is_change() || index + 1 == steps.len());
    listed
        .map(|(_, step)| format!("{:?} {}", step.action, join_names(&step.nodes, ", ")).trim_end().to_owned())
        .collect()
}

pub(super) fn nodes_of(steps: &[Step], action: Action) -> Vec<&str> {
    steps.iter().filter(|step| step.action == action).flat_map(|step| &step.nodes).map(NodeId::name).collect()
}

/// Returns whether the plan ends with a decision that offers `option`.
fn ends_by_offering(steps: &[Step], option: &str) -> bool {
    let decision = steps.last().filter(|step| step.action == Action::Decide);
    decision.is_some_and(|step| step.branches.iter().any(|branch| branch.text.contains(option)))
}

/// Returns the FIX section of the first screen on one line.
pub(super) fn fix(case: &str) -> String {
    let screen = Sandbox::new().run_at_root(&["--brief", "--width=120", &incident(case)]).text();
    let lines = screen.lines().skip_while(|line| !line.starts_with("FIX"));
    let section: Vec<&str> = lines.take_while(|line| line.starts_with("FIX") || line.starts_with(' ')).collect();
    collapse_whitespace(&section.join(" "))
}

#[test]
fn a_standalone_node_is_saved_and_the_members_are_left_alone() {
    let steps = runbook("standalone-node-chosen-as-donor", &[]);
    let mut changed = steps.iter().filter(|step| step.action.is_change()).flat_map(|step| &step.nodes);
    assert!(changed.all(|node| *node == "db3"), "{:#?}", outline(&steps));
    assert_eq!([nodes_of(&steps, Action::Dump), nodes_of(&steps, Action::MoveDataAside)], [["db3"], ["db3"]]);
}

#[test]
fn a_stale_bootstrap_saves_both_sides_and_ends_with_the_choice() {
    let case = "stale-node-was-bootstrapped";
    let steps = runbook(case, &[]);
    assert_eq!(outline(&steps), ["StopWrites db1", "Dump db1", "CopyData db2", "Dump db2", "Decide"]);
    let counts = |command: &str| command.starts_with("galera-rca compare --ssh db1 --merge-from db2:");
    assert!(steps.iter().any(|step| counts(&step.run.concat())), "{steps:#?}");
    assert!(ends_by_offering(&steps, "--keep db1") && ends_by_offering(&steps, "--keep db2"));
    assert!(fix(case).contains("Do not start or restart db2"), "{}", fix(case));

    let newer = runbook(case, &["--keep", "db2"]);
    assert_eq!(nodes_of(&newer, Action::Bootstrap), ["db2"]);
    assert_eq!(nodes_of(&newer, Action::MoveDataAside), ["db1", "db3"]);
    let older = runbook(case, &["--keep", "db1"]);
    assert_eq!(nodes_of(&older, Action::MoveDataAside), ["db2", "db3"]);
    assert!(older.iter().any(|step| step.run.concat().contains("read_only=OFF")), "{older:#?}");
}

#[test]
fn the_node_that_still_has_the_newer_data_is_saved_and_never_joins_by_ist() {
    let case = "newer-node-already-overwritten";
    let steps = runbook(case, &[]);
    assert!(nodes_of(&steps, Action::CopyData) == ["db2"] && nodes_of(&steps, Action::Start).is_empty(), "{steps:#?}");
    assert_eq!(nodes_of(&runbook(case, &["--keep", "db3"]), Action::MoveDataAside), ["db2"]);
}

#[test]
fn a_tied_vote_is_a_choice() {
    let steps = runbook("vote-of-one-against-one", &[]);
    assert_eq!(outline(&steps), ["Dump db1", "Dump db2", "Decide"]);
}

#[test]
fn a_node_of_another_cluster_is_not_restarted() {
    let case = "foreign-node-given-our-address";
    assert!(nodes_of(&runbook(case, &[]), Action::Start).is_empty());
    assert!(fix(case).contains("wsrep_cluster_address") && fix(case).contains("Do not start"), "{}", fix(case));
}

#[test]
fn the_repair_does_not_depend_on_the_dump_of_a_corrupt_table() {
    let steps = runbook("dump-of-a-corrupt-table", &[]);
    assert_eq!(outline(&steps)[..4], ["Dump db2", "Stop db2", "MoveDataAside db2", "Start db2"]);
    // The next plan does not dump a stopped server.
    let dump = steps.iter().find(|step| step.action == Action::Dump).expect("a dump");
    let on_failure = dump.branches.iter().find(|branch| branch.on_failure).expect("a branch");
    assert_eq!(outline(&on_failure.steps), ["Stop db2", "Collect"]);
    // The node is rebuilt whatever CHECK TABLE would find.
    assert_eq!(steps.iter().filter(|step| step.text.contains("CHECK TABLE")).count(), 0);
}

#[test]
fn the_dump_of_a_pod_saves_something() {
    let steps = runbook("dump-step-does-not-dump", &[]);
    let dump = steps.iter().find(|step| step.action == Action::Dump).and_then(|step| step.run.last()).expect("a dump");
    assert!(dump.contains("kubectl exec mariadb-2") && dump.contains("mariadb-dump") && dump.contains(" > "), "{dump}");
}

#[test]
fn pods_without_positions_are_not_left_to_pc_recovery() {
    let steps = runbook("rollout-stops-the-last-member-collected", &[]);
    assert!(nodes_of(&steps, Action::Start).is_empty(), "{:#?}", outline(&steps));
    assert!(!nodes_of(&steps, Action::RecoverPosition).is_empty(), "{:#?}", outline(&steps));
}

#[test]
fn a_position_is_not_recovered_twice() {
    let case = "last-node-restored-from-a-snapshot";
    let steps = runbook(case, &[]);
    assert_eq!(outline(&steps), ["Decide"]);
    assert!(ends_by_offering(&steps, "--without db2") && ends_by_offering(&steps, "--keep db1"), "{steps:#?}");
    assert_eq!(nodes_of(&runbook(case, &["--keep", "db1"]), Action::Bootstrap), ["db1"]);
}

#[test]
fn an_unreachable_host_can_be_given_up_before_anything_is_stopped() {
    let steps = runbook("one-host-gone-for-good", &[]);
    assert_eq!(outline(&steps), ["Decide"]);
    assert!(ends_by_offering(&steps, "--without db3"), "{steps:#?}");
}

#[test]
fn the_first_screen_shows_the_way_back_without_a_dead_host() {
    assert!(fix("one-host-gone-for-good").contains("--without db3"), "{}", fix("one-host-gone-for-good"));
}

#[test]
fn a_forgotten_desync_is_reset() {
    let command = "sudo mariadb -e \"SET GLOBAL wsrep_desync=OFF\"";
    for (case, nodes) in [("no-donor-because-of-desync", "db1, db2"), ("joiner-waits-for-its-segment", "nyc1")] {
        let steps = runbook(case, &[]);
        assert!(steps.iter().any(|step| step.on == nodes && step.run == [command]), "{steps:#?}");
        assert!(nodes_of(&steps, Action::Stop).is_empty() && fix(case).contains(command), "{}", fix(case));
    }
}

#[test]
fn the_arbitrator_is_stopped_and_started_where_needed() {
    let waiting = runbook("recovery-waits-for-the-arbitrator", &[]);
    assert_eq!(outline(&waiting), ["Start garb", "Verify db1, db2"]);
    let alone = outline(&runbook("only-the-arbitrator-is-left", &[]));
    let position = |step: &str| alone.iter().position(|other| other == step).unwrap_or_else(|| panic!("{alone:#?}"));
    assert!(position("Stop garb") < position("Bootstrap fra1") && position("Start fra2") < position("Start garb"));
}

#[test]
fn a_leftover_does_not_make_its_node_the_donor() {
    let output = Sandbox::new().run_at_root(&["compare", "--runbook", "--json", &incident("leftover-makes-the-donor")]);
    let steps = parse(&output.stdout);
    assert_eq!(outline(&steps), ["Fix n3", "Verify n1, n2, n3"]);
    assert!(output.text().contains("data on n3 by an SST") && output.text().contains("--keep n1"), "{}", output.text());
}

#[test]
fn a_time_window_does_not_change_the_plan() {
    let whole = runbook("vote-of-one-against-one", &[]);
    for window in [["--since", "2026-12-26T16:42:29"], ["--until", "2026-12-26T16:42:00"]] {
        assert_eq!(runbook("vote-of-one-against-one", &window), whole);
    }
}

#[test]
fn a_vote_that_was_lost_before_the_time_window_is_still_a_failure() {
    let output = Sandbox::new().run_at_root(&["--brief", "--since=2026-11-24T08:25", &incident("vote-lost-earlier")]);
    assert_eq!(output.code, 1, "{}", output.text());
}

#[test]
fn the_stale_log_of_a_rejoined_node_does_not_revive_a_split_brain() {
    let case = "stale-log-of-a-rejoined-node";
    let screen = Sandbox::new().run_at_root(&["--brief", &incident(case)]).text();
    assert!(!screen.starts_with("FAILURE   Split brain"), "{screen}");
    assert!(nodes_of(&runbook(case, &[]), Action::MoveDataAside).is_empty());
}

#[test]
fn a_stale_log_or_a_second_cluster_allows_no_change() {
    for case in ["stale-log", "two-clusters"] {
        let steps = runbook(case, &[]);
        assert!(steps.iter().all(|step| !step.action.is_change()), "{case}: {:#?}", outline(&steps));
    }
    assert_eq!(outline(&runbook("stale-log", &[])), ["Collect"]);
}

#[test]
fn the_directory_of_the_state_file_is_not_taken_for_the_data() {
    let sandbox = Sandbox::new();
    let lines = "2026-11-24  7:00:00 0 [Note] WSREP: Passing config to GCS: base_dir = /srv/galera/; base_port = 4567; \n\
                 2026-11-24  7:00:00 0 [Note] InnoDB: Loading buffer pool(s) from /srv/tables/ib_buffer_pool\n";
    for node in ["node1", "node2", "node3"] {
        let log = String::from_utf8(read_sample(&format!("second-cluster-bootstrapped/{node}.log"))).expect("text");
        let other_lines = log
            .lines()
            .filter(|line| !["base_dir", "--datadir", "buffer pool(s)"].iter().any(|word| line.contains(word)));
        sandbox.write(&format!("{node}.log"), format!("{lines}{}\n", other_lines.collect::<Vec<_>>().join("\n")));
    }
    let steps = parse(&sandbox.run(&["runbook", "--json", "--keep", "node1", "."]).stdout);
    let step = steps.iter().find(|step| step.action == Action::MoveDataAside).expect("a move");
    let [command] = &step.run[..] else { panic!("{step:#?}") };
    assert!(command.contains("find /srv/tables/ "), "{step:#?}");
    assert!(command.contains("find /srv/galera/ -maxdepth 1 -type f -name 'g*state.dat'"), "{step:#?}");
}

/// Returns a node whose condition a probe has shown.
fn node(name: &str, condition: Condition) -> Node {
    Node { id: NodeId::new(name), condition, is_observed: true, ..Node::default() }
}

fn diverged(name: &str, condition: Condition, is_contested: bool) -> Node {
    let origin = Origin::History { reason: Reason::OtherComponent, is_likely: true };
    let unique = UniqueData { origin, is_contested, side: Side::Group(0), table: None };
    Node { unique: Some(unique), ..node(name, condition) }
}

/// Returns the index of the first step that the safety check rejects, if each start has a guard.
fn first_unsafe_step(state: &ClusterState, actions: &[(Action, &str)]) -> Option<usize> {
    first_unsafe_step_with(Some(StartGuard::IstTest), state, actions)
}

fn first_unsafe_step_with(
    guard: Option<StartGuard>,
    state: &ClusterState,
    actions: &[(Action, &str)],
) -> Option<usize> {
    let any_state = ClusterState {
        nodes: vec![node("db1", Condition::Member), node("db2", Condition::Down)],
        ..ClusterState::default()
    };
    let model =
        plan(&any_state, &Repairs::none(&any_state)).and_then(|plan| plan.steps.last().cloned()).expect("a step");
    let to_step = |(action, name): &(Action, &str)| {
        let question = model.question.clone().filter(|_| matches!(action, Action::Start | Action::Restart));
        Step { action: *action, nodes: vec![NodeId::new(name)], question, start_guard: guard.clone(), ..model.clone() }
    };
    safety::check(state, &actions.iter().map(to_step).collect::<Vec<_>>()).err().map(|violation| violation.index)
}

#[test]
fn the_safety_check_enforces_each_rule() {
    use Action::{Bootstrap, Dump, Fix, Inspect, MoveDataAside, Restart, Start, Stop, StopWrites};
    use Condition::{Down, Joining, Member};
    let cluster = |third: Node| ClusterState {
        nodes: vec![node("db1", Member), node("db2", Member), third],
        ..ClusterState::default()
    };

    let unsaved = cluster(diverged("db3", Down, false));
    assert_eq!(first_unsafe_step(&unsaved, &[(Dump, "db3"), (Start, "db3")]), Some(1), "a dump may be incomplete");
    assert_eq!(first_unsafe_step(&unsaved, &[(MoveDataAside, "db3"), (Start, "db3")]), None);

    let cut_off = cluster(diverged("db3", Condition::NonPrimary, false));
    assert_eq!(first_unsafe_step(&cut_off, &[(Fix, "db1")]), Some(0), "a repair may reconnect db3");
    assert_eq!(first_unsafe_step(&cut_off, &[(Stop, "db3"), (Fix, "db1")]), None);

    let mut healthy = cluster(node("db3", Down));
    for action in [Stop, StopWrites, MoveDataAside] {
        assert_eq!(first_unsafe_step(&healthy, &[(action, "db1")]), Some(0), "{action:?}");
    }
    assert_eq!(first_unsafe_step(&healthy, &[(Restart, "db1"), (Restart, "db2"), (Start, "db3")]), None);
    assert_eq!(first_unsafe_step(&healthy, &[(Bootstrap, "db3")]), Some(0));
    healthy.choices.keep = Some(NodeId::new("db3"));
    let from_db3 =
        [(Stop, "db1"), (Stop, "db2"), (Bootstrap, "db3"), (MoveDataAside, "db1"), (Start, "db1"), (Start, "db2")];
    assert_eq!(first_unsafe_step(&healthy, &from_db3), Some(5), "db2 may be ahead of the bootstrap");

    let mut split = cluster(diverged("db3", Member, true));
    let rebuild = [(Stop, "db3"), (MoveDataAside, "db3"), (Start, "db3")];
    assert_eq!(first_unsafe_step(&split, &rebuild), Some(1));
    split.choices.keep = Some(NodeId::new("db1"));
    assert_eq!(first_unsafe_step(&split, &rebuild), None);
    assert_eq!(first_unsafe_step(&split, &[(Restart, "db2")]), Some(0), "db3 could become its donor");

    let mut stale = cluster(node("db3", Down));
    stale.gaps.push(EvidenceGap::StaleLog { node: NodeId::new("db3") });
    assert_eq!(first_unsafe_step(&stale, &[(Inspect, "db3"), (Fix, "db3")]), Some(1));

    let platform = Platform { supervisor: Supervisor::Kubernetes, ..Platform::default() };
    let host = Some(Host { platform, ..Host::default() });
    let runs = ServerRuns { last: LastRun::AwaitsSavedView { has_position: false }, ..ServerRuns::default() };
    let nodes = vec![Node { host: host.clone(), runs, ..node("db1", Joining) }, Node { host, ..node("db2", Down) }];
    assert_eq!(first_unsafe_step(&ClusterState { nodes, ..ClusterState::default() }, &[(Start, "db2")]), Some(0));
}

#[test]
fn a_node_without_current_evidence_is_neither_stopped_nor_started_unchecked() {
    let unseen = Node { is_observed: false, host: Some(Host::default()), ..node("db2", Condition::Down) };
    let cluster = |first| ClusterState { nodes: vec![node("db1", first), unseen.clone()], ..ClusterState::default() };
    assert_eq!(first_unsafe_step_with(None, &cluster(Condition::Member), &[(Action::Start, "db2")]), Some(0));
    assert_eq!(first_unsafe_step(&cluster(Condition::Member), &[(Action::Stop, "db2")]), None);
    assert_eq!(first_unsafe_step(&cluster(Condition::Down), &[(Action::Stop, "db2")]), Some(0));
}

#[test]
fn a_node_without_evidence_is_not_cleared() {
    let unseen = Node { is_observed: false, host: Some(Host::default()), ..diverged("db2", Condition::Down, false) };
    let mut state = ClusterState { nodes: vec![node("db1", Condition::Member), unseen], ..ClusterState::default() };
    assert_eq!(first_unsafe_step(&state, &[(Action::MoveDataAside, "db2")]), None);
    state.nodes[1].host = None;
    assert_eq!(first_unsafe_step(&state, &[(Action::MoveDataAside, "db2")]), Some(0));

    let steps = plan(&state, &Repairs::none(&state)).expect("a plan").steps;
    assert_eq!(outline(&steps), ["Collect"]);
}

#[test]
fn only_the_choice_of_an_operator_allows_the_stop_of_the_last_member() {
    let nodes = vec![node("db1", Condition::Member), diverged("db2", Condition::Down, true)];
    let choices = OperatorChoices { keep: Some(NodeId::new("db2")), ..OperatorChoices::default() };
    for (keep_basis, violation) in
        [(KeepBasis::Chosen, None), (KeepBasis::Recommended, Some(1)), (KeepBasis::Inferred, Some(1))]
    {
        let state =
            ClusterState { nodes: nodes.clone(), choices: choices.clone(), keep_basis, ..ClusterState::default() };
        assert_eq!(
            first_unsafe_step(&state, &[(Action::Decide, ""), (Action::Stop, "db1")]),
            violation,
            "{keep_basis:?}"
        );
    }
}

#[test]
fn an_arbitrator_counts_for_a_bootstrap_and_for_new_tls_files() {
    use Action::{Bootstrap, Fix, ReloadTls, Restart, Start, Stop};
    let cluster = |first| ClusterState {
        nodes: vec![node("db1", first), node("db2", Condition::Down)],
        arbitrators: vec![node("garb", Condition::Member)],
        bootstrap: Some(NodeId::new("db1")),
        ..ClusterState::default()
    };
    assert_eq!(first_unsafe_step(&cluster(Condition::Down), &[(Bootstrap, "db1")]), Some(0));
    assert_eq!(first_unsafe_step(&cluster(Condition::Down), &[(Stop, "garb"), (Bootstrap, "db1")]), None);
    let running = cluster(Condition::Member);
    assert_eq!(first_unsafe_step(&running, &[(ReloadTls, "db1"), (Start, "db2")]), Some(1));
    assert_eq!(
        first_unsafe_step(&running, &[(ReloadTls, "db1"), (Fix, "garb"), (Restart, "garb"), (Start, "db2")]),
        None
    );
}

#[test]
fn quorum_is_forced_beside_a_member_only_if_both_depend_on_the_crashed_peers() {
    let check = |target_depends, other_depends, third| {
        let member =
            |name, depends_on_crashed_peers| Node { depends_on_crashed_peers, ..node(name, Condition::Member) };
        let nodes = vec![member("db1", target_depends), member("db2", other_depends), node("db3", third)];
        first_unsafe_step(&ClusterState { nodes, ..ClusterState::default() }, &[(Action::ForcePrimary, "db1")])
    };
    assert_eq!(check(true, true, Condition::Down), None);
    assert_eq!(check(true, false, Condition::Down), Some(0));
    assert_eq!(check(false, true, Condition::Down), Some(0));
    assert_eq!(check(true, true, Condition::Unreachable), Some(0), "db3 may be Primary");
}

#[test]
fn a_masked_unit_is_unmasked_before_the_start() {
    let unit = Some(UnitState {
        name: "mariadb".to_owned(),
        is_active: false,
        is_starting: false,
        is_enabled: false,
        is_masked: true,
    });
    let nodes = vec![node("db1", Condition::Member), Node { unit, ..node("db2", Condition::Down) }];
    let state = ClusterState { nodes, ..ClusterState::default() };
    let steps = plan(&state, &Repairs::none(&state)).expect("a plan").steps;
    let commands: Vec<_> = steps.iter().flat_map(|step| step.run.clone()).collect();
    assert_eq!(
        commands,
        ["sudo systemctl unmask mariadb", "sudo galera-rca check --before-restart && sudo systemctl start mariadb"]
    );
}

#[test]
fn the_fix_for_exhausted_inodes_is_one_that_works() {
    let text = serde_json::to_string(&runbook("no-inodes-in-tmp", &[])).expect("JSON");
    assert!(text.contains("du --inodes") && !text.contains("TMPDIR"), "{text}");
    assert!(fix("no-inodes-in-tmp").contains("On db3: Delete files that are no longer needed in /tmp"));
}

#[test]
fn a_copied_address_is_corrected_on_the_copy_only() {
    let steps = runbook("address-of-another-node", &[]);
    for line in ["wsrep_node_address = 10.77.0.13", "wsrep_node_name = db3"] {
        assert!(steps.iter().any(|step| step.diff().contains(&format!("+ {line}"))), "{line}");
    }
    let branch_steps = steps.iter().flat_map(|step| &step.branches).flat_map(|branch| &branch.steps);
    let mut changed = steps.iter().chain(branch_steps).filter(|step| step.action.is_change());
    assert!(changed.all(|step| step.on == "db3"), "{:#?}", outline(&steps));
}

#[test]
fn the_fix_for_a_resolved_fault_restarts_nothing() {
    let screen = Sandbox::new().run_at_root(&["--brief", "--width=200", "samples/kill9-one-restart"]).text();
    let fix = screen.lines().find(|line| line.starts_with("FIX")).expect("a FIX");
    assert!(screen.contains("Resolved at") && !fix.to_lowercase().contains("start"), "{screen}");
}

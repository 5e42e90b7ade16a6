//! Tests that `galera-rca bootstrap` either names the right node or refuses and says which evidence is missing. A wrong
//! answer would lose data.

mod data_answers;
mod logged_positions;

use std::collections::BTreeSet;

use galera_rca_diagnosis::inputs::Detail;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_node::state_file::SavedState;
use galera_rca_plan::bootstrap::decision::{BootstrapDecision, decide};
use galera_rca_plan::bootstrap::evidence::NodeStateFile;
use galera_rca_plan::bootstrap::{BootstrapCandidate, BootstrapEvidence, ProvenPosition};
use galera_rca_session::Session;
use proptest::prelude::*;

use crate::support::analysis::scanner;
use crate::support::incidents::incident;
use crate::support::simulator::{CLUSTER_UUID, ClusterAction, SimulatedCluster, SimulatedGrastate};
use crate::support::{RunOutput, Sandbox, read_sample};

fn grastate_text(seqno: i64, safe: u8) -> String {
    format!(
        "# GALERA saved state\nversion: 2.1\nuuid:    {CLUSTER_UUID}\nseqno:   {seqno}\nsafe_to_bootstrap: {safe}\n"
    )
}

/// Creates three data directories whose `grastate.dat` files have these `(seqno, safe_to_bootstrap)` values.
fn data_directories(states: [(i64, u8); 3]) -> Sandbox {
    let sandbox = Sandbox::new();
    for ((seqno, safe), node) in states.into_iter().zip(1..) {
        sandbox.write(&format!("node{node}/grastate.dat"), grastate_text(seqno, safe));
    }
    sandbox
}

fn run_with_size_3(sandbox: &Sandbox, extra_args: &[&str]) -> RunOutput {
    sandbox.run(&[&["bootstrap", "--format", "json", "--size", "3"], extra_args].concat())
}

const ALL_NODES: [&str; 3] = ["node1", "node2", "node3"];

#[test]
fn excluded_nodes_are_listed_with_their_positions() {
    let sandbox = data_directories([(120, 0), (22, 1), (18, 0)]);
    let arguments = ["node1", "node2", "node3", "--without", "node1", "--without", "node4"];
    let answer = run_with_size_3(&sandbox, &arguments).json();
    assert_eq!(answer["bootstrap"], "node2");
    let (ahead, unknown) = (&answer["excluded"][0], &answer["excluded"][1]);
    assert!(ahead["name"] == "node1" && ahead["position"]["seqno"] == 120 && ahead["ahead_by"] == 98, "{ahead}");
    assert!(unknown["name"] == "node4" && unknown["position"].is_null(), "{unknown}");

    let text = sandbox.run(&[&["bootstrap", "--size", "3", "--width", "400"], &arguments[..]].concat()).text();
    assert!(text.contains(&format!("EXCLUDED  node1: {CLUSTER_UUID}:120")) && text.contains("by 98"), "{text}");
    assert!(text.contains("node4: position unknown"), "{text}");
}

#[test]
fn last_node_to_leave_is_chosen() {
    let sandbox = data_directories([(20, 0), (22, 1), (18, 0)]);
    let ran = run_with_size_3(&sandbox, &ALL_NODES);
    assert_eq!((ran.code, ran.json()["bootstrap"].as_str()), (0, Some("node2")), "{}", ran.text());
    let text = sandbox.run(&["bootstrap", "--size", "3", "node1", "node2", "node3"]).text();
    assert!(text.starts_with("BOOTSTRAP  node2") && text.contains("galera_new_cluster"), "{text}");
    let status_check_at = text.find("systemctl is-active").expect("a status check of all nodes");
    assert!(status_check_at < text.find("galera_new_cluster").expect("the command"), "{text}");
}

#[test]
fn partial_and_tampered_evidence_is_refused() {
    let assert_refused = |states, extra_args: &[&str], reason: &str| {
        let ran = run_with_size_3(&data_directories(states), extra_args);
        let document = ran.json();
        assert_eq!((ran.code, document["bootstrap"].is_null()), (1, true), "{reason}: {}", ran.text());
        assert!(document["refusals"].to_string().contains(reason), "{reason}: {}", document["refusals"]);
        assert_eq!(document["steps"], serde_json::json!([]), "no command after a refusal");
        assert!(!has_bootstrap_step(&document["plan"]), "{reason}: {}", document["plan"]);
    };
    assert_refused([(20, 0), (22, 1), (18, 0)], &ALL_NODES[..2], "covers only 2");
    assert_refused([(20, 0), (-1, 0), (18, 0)], &ALL_NODES, "node2 may still be running");
    assert_refused([(23, 0), (22, 1), (18, 0)], &ALL_NODES, "contradicts the positions");
    assert_refused([(22, 1), (22, 1), (18, 0)], &ALL_NODES, "contradicts the positions");
    assert_refused([(20, 0), (22, 0), (18, 0)], &ALL_NODES, "none is marked");
    let sandbox = data_directories([(20, 0), (22, 1), (18, 0)]);
    sandbox.write("node3/grastate.dat", grastate_text(30, 0).replace("ab4561a0", "ffffffff"));
    assert!(run_with_size_3(&sandbox, &ALL_NODES).text().contains("a different history"));
    sandbox.write("node3/grastate.dat", "# GALERA saved state\nuuid: ");
    let damaged = run_with_size_3(&sandbox, &ALL_NODES);
    assert!(damaged.code == 2 && damaged.stderr.contains("is corrupt"), "{}", damaged.stderr);
}

#[test]
fn real_outage_is_decided_by_logs_state_files_or_recoveries() {
    let sandbox = Sandbox::new();
    for node in ALL_NODES {
        sandbox.write(&format!("{node}.log"), read_sample(&format!("bootstrap-wrong-node/{node}.log")));
    }
    let logs = ["node1.log", "node2.log", "node3.log"];
    let ran = sandbox.run(&[&["bootstrap", "--format", "json"], &logs[..]].concat());
    assert_eq!((ran.code, ran.json()["bootstrap"].as_str()), (0, Some("node1")), "{}", ran.text());
    assert_eq!(ran.json()["nodes"][0]["position"]["seqno"], 801, "the seqno of its clean shutdown");

    // node1 left last, so its state file has `safe_to_bootstrap: 1`.
    sandbox.write("node1.dat", grastate_text(801, 1));
    sandbox.write("node2.dat", grastate_text(800, 0));
    let state_args = ["--node", "node1=node1.dat", "--node", "node2=node2.dat"];
    let ran = sandbox.run(&[&["bootstrap", "--format", "json"], &state_args[..], &logs[..]].concat());
    assert_eq!((ran.code, ran.json()["bootstrap"].as_str()), (0, Some("node1")), "{}", ran.text());

    // The output of `--wsrep-recover` supplies the position as well.
    let recovered = format!("2026-11-24  8:08:00 0 [Note] WSREP: Recovered position: {CLUSTER_UUID}:801\n");
    sandbox.write("recovered.log", recovered);
    let recovery_args = ["--node", "node1=recovered.log", "--node", "node2=node2.dat"];
    let ran = sandbox.run(&[&["bootstrap", "--format", "json"], &recovery_args[..], &logs[..]].concat());
    assert_eq!((ran.code, ran.json()["bootstrap"].as_str()), (0, Some("node1")), "{}", ran.text());

    sandbox.write("node1.dat", grastate_text(5, 1));
    let stale = sandbox.run(&[&["bootstrap", "--format", "json"], &state_args[..], &logs[..]].concat());
    assert!(stale.code == 1 && stale.text().contains("different times"), "{}", stale.text());
}

/// Writes each node's log and its `--wsrep-recover` output, and returns the arguments that pass them to the program.
fn write_logs_and_recoveries(sandbox: &Sandbox, world: &mut SimulatedCluster) -> Vec<String> {
    let mut arguments = Vec::new();
    for index in 0..world.servers.len() {
        let name = SimulatedCluster::name(index);
        sandbox.write(&format!("{name}.log"), &world.servers[index].log);
        sandbox.write(&format!("{name}-recovered"), world.recovery_output(index));
        arguments.push(format!("{name}.log"));
        arguments.extend(["--node".to_owned(), format!("{name}={name}-recovered")]);
    }
    arguments
}

fn run_bootstrap(sandbox: &Sandbox, arguments: &[String]) -> RunOutput {
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    sandbox.run(&[&["bootstrap", "--format", "json"], &arguments[..]].concat())
}

#[test]
fn concurrent_and_sequential_split_brain_are_detected() {
    for is_concurrent in [true, false] {
        let mut world = SimulatedCluster::new(3);
        world.start_all(false);
        let before = [ClusterAction::Write(0, 5), ClusterAction::Stop(2), ClusterAction::Write(0, 5)];
        let down = [ClusterAction::Stop(0), ClusterAction::Stop(1)];
        let alone = [
            ClusterAction::Bootstrap(2),
            ClusterAction::Write(2, 40),
            ClusterAction::Write(0, 1),
            ClusterAction::Kill(2),
        ];
        let actions =
            if is_concurrent { [&before[..], &alone, &down].concat() } else { [&before[..], &down, &alone].concat() };
        for action in actions {
            world.advance_clock(15);
            world.apply(action);
        }
        let sandbox = Sandbox::new();
        let arguments = write_logs_and_recoveries(&sandbox, &mut world);
        let ran = run_bootstrap(&sandbox, &arguments);
        let document = ran.json();
        assert_eq!((ran.code, document["bootstrap"].is_null()), (1, true), "{}", ran.text());
        let sides = document["sides"].as_array().expect("a list");
        let nodes: Vec<String> = sides.iter().map(|side| side["nodes"].to_string()).collect();
        assert_eq!(nodes, [r#"["db1","db2"]"#, r#"["db3"]"#], "{}", ran.text());
        assert!(sides.iter().all(|side| side["until"].as_i64() > side["after"].as_i64()), "{}", ran.text());
        assert!(document["refusals"][0]["ask"].to_string().contains("runbook --keep NODE"), "{}", ran.text());
        assert!(document["compare"].to_string().contains("mariadb-dump"), "{}", ran.text());

        for missing in [&["db3.log"][..], &["db1.log", "db2.log"]] {
            let fewer: Vec<String> =
                arguments.iter().filter(|argument| !missing.contains(&argument.as_str())).cloned().collect();
            let ran = run_bootstrap(&sandbox, &fewer);
            // The line about its donor can tell a log which recovered position is that of the other side.
            let is_reported = ran.text().contains("may have split") || ran.text().contains("cluster has split");
            assert!(ran.code == 1 && is_reported, "without {missing:?}: {}", ran.text());
        }

        // Once the operator has chosen a side, `--without` excludes the nodes of the other side.
        let decided = [&arguments[..], &["--without".to_owned(), "db3".to_owned()]].concat();
        let ran = run_bootstrap(&sandbox, &decided);
        assert!(ran.code == 0 && ran.json()["bootstrap"] != "db3", "{}", ran.text());
        let decided = [&arguments[..], &["--without=db1".to_owned(), "--without=db2".to_owned()]].concat();
        let ran = run_bootstrap(&sandbox, &decided);
        assert!(ran.code == 0 && ran.json()["bootstrap"] == "db3", "{}", ran.text());
    }
}

#[test]
fn zero_uuid_in_state_file_does_not_prove_node_is_empty() {
    const ZERO_UUID: &str = "00000000-0000-0000-0000-000000000000";
    let mut world = SimulatedCluster::new(2);
    world.start_all(false);
    for action in [ClusterAction::Stop(1), ClusterAction::Write(0, 40), ClusterAction::Stop(0)] {
        world.advance_clock(15);
        world.apply(action);
    }
    let sandbox = Sandbox::new();
    sandbox.write("db1.dat", grastate_text(-1, 0).replace(CLUSTER_UUID, ZERO_UUID));
    let arguments = [write_logs_and_recoveries(&sandbox, &mut world), vec!["db1.dat".to_owned()]].concat();
    assert_eq!(
        run_bootstrap(&sandbox, &arguments).json()["bootstrap"],
        "db1",
        "the recovery output supplies its position"
    );
    let unrecovered = run_bootstrap(&sandbox, &[&arguments[..1], &arguments[3..]].concat());
    assert!(unrecovered.text().contains("the position of db1 is unknown"), "{}", unrecovered.text());
    let position = format!("{CLUSTER_UUID}:{}", world.servers[0].data.len());
    sandbox.write("db1-recovered", world.recovery_output(0).replace(&position, &format!("{ZERO_UUID}:-1")));
    assert!(run_bootstrap(&sandbox, &arguments).text().contains("db1 has lost its position"));
}

#[test]
fn repeated_recovery_does_not_settle_a_conflict_with_the_state_file() {
    let sandbox = Sandbox::new();
    sandbox.write("db1.dat", grastate_text(30, 0));
    sandbox.write("db2.dat", grastate_text(25, 1));

    let mut arguments = vec!["bootstrap", "--size", "2", "--node", "db1=db1.dat", "--node", "db2=db2.dat"];
    for (run, argument) in [(1, "db1=recovered1.log"), (2, "db1=recovered2.log")] {
        let output = format!(
            "2026-11-24  8:0{run}:00 0 [Note] Starting MariaDB 10.11.6-MariaDB source revision  as process 10{run}\n\
             2026-11-24  8:0{run}:01 0 [Note] WSREP: Recovered position: {CLUSTER_UUID}:22\n"
        );
        sandbox.write(&format!("recovered{run}.log"), output);
        arguments.extend(["--node", argument]);

        let ran = sandbox.run(&arguments[..]);
        assert!(ran.code == 1 && ran.text().contains("different times"), "{}", ran.text());
    }
}

#[test]
fn identical_recoveries_of_idle_cluster_are_not_taken_for_copies() {
    let mut world = SimulatedCluster::new(3);
    world.start_all(false);
    let sandbox = Sandbox::new();
    let arguments = write_logs_and_recoveries(&sandbox, &mut world);
    let recoveries: Vec<&str> =
        arguments.iter().map(String::as_str).filter(|argument| !argument.ends_with(".log")).collect();
    assert_eq!(run_with_size_3(&sandbox, &recoveries).json()["bootstrap"], "db1");
}

#[test]
fn node_outvoted_by_an_error_is_reported_as_diverged() {
    let sandbox = data_directories([(20, 0), (22, 1), (18, 0)]);
    let log = |winner: &str| {
        let prefix = "2026-11-24  8:00:00 0";
        format!(
            "{prefix} [Note] WSREP: Votes over {CLUSTER_UUID}:18:\n   {winner}:   2/3\nWinner: {winner}\n\
             {prefix} [ERROR] WSREP: Inconsistency detected: Inconsistent by consensus on {CLUSTER_UUID}:18\n"
        )
    };
    for (winner, is_reported) in [("f9eaa09e9a5301c2", true), ("0000000000000000", false)] {
        sandbox.write("node3.log", log(winner));
        assert_eq!(
            run_with_size_3(&sandbox, &[&ALL_NODES[..], &["node3.log"]].concat())
                .text()
                .contains("outvoted at seqno 18"),
            is_reported
        );
    }
}

#[test]
fn running_server_overrides_stale_state_file_and_copies_are_not_counted() {
    let mut world = SimulatedCluster::new(2);
    world.apply(ClusterAction::Bootstrap(1));
    let sandbox = data_directories([(10, 0), (10, 1), (9, 0)]);
    sandbox.write("node2.log", world.servers[1].log.replace("db2", "node2"));
    let ran = run_with_size_3(&sandbox, &["node1", "node2", "node3", "node2.log"]);
    assert!(ran.code == 1 && ran.text().contains("the server on node2 may still be running"), "{}", ran.text());

    let sandbox = data_directories([(10, 0), (11, 1), (9, 0)]);
    let one_file = ["--node", "a=node1/grastate.dat", "--node", "b=node1/grastate.dat", "node2"];
    let ran = run_with_size_3(&sandbox, &one_file);
    assert!(ran.code == 1 && ran.text().contains("may be from the same node"), "{}", ran.text());
    sandbox.write("copy/grastate.dat", grastate_text(10, 0));
    assert_eq!(run_with_size_3(&sandbox, &["node1", "copy", "node2"]).code, 1);
    let ran = run_with_size_3(&sandbox, &["node1", "copy", "node2", "node3"]);
    assert_eq!((ran.code, ran.json()["bootstrap"].as_str()), (0, Some("node2")), "a copy beside all: {}", ran.text());
}

#[test]
fn commands_run_as_root_and_in_the_directory_of_the_node() {
    let mut world = SimulatedCluster::new(2);
    world.start_all(false);
    world.apply(ClusterAction::Kill(0));
    world.apply(ClusterAction::Kill(1));
    let options = "WSREP: Passing config to GCS: base_dir = /data/my db/; base_host = 10.0.0.1; ";
    let time = world.servers[0].log.get(..19).expect("a time").to_owned();
    for server in &mut world.servers {
        server.log.insert_str(0, &format!("{time} 0 [Note] {options}\n"));
    }
    let sandbox = Sandbox::new();
    let arguments = write_logs_and_recoveries(&sandbox, &mut world);
    let steps = run_bootstrap(&sandbox, &arguments).json()["steps"].to_string();
    assert!(steps.contains("safe_to_bootstrap: 1/' '/data/my db/grastate.dat'"), "{steps}");

    let text = sandbox.run(&["bootstrap", "db1.log", "db2.log"]).text();
    let command = "( { test ! -e db1-recovered.log || mv db1-recovered.log db1-recovered.log.old; } && \
                   sudo mariadbd --user=mysql --wsrep-recover --disable-log-error 2> db1-recovered.log )";
    assert!(text.lines().any(|line| line.trim() == command), "on a line of its own: {text}");
}

/// The server refuses to run as root without `--user`, and it cannot read files that root creates in the data
/// directory.
#[test]
fn every_printed_start_of_a_server_names_its_user() {
    let mut files = vec![crate::support::repo_root().join("README.md")];
    let directories = ["rules", "src", "docs"].map(|directory| crate::support::repo_root().join(directory));
    let mut pending: Vec<_> = directories.to_vec();
    while let Some(directory) = pending.pop() {
        for entry in std::fs::read_dir(directory).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                pending.push(path);
            } else if path.extension().is_some_and(|extension| extension == "toml" || extension == "md") {
                files.push(path);
            }
        }
    }
    assert!(files.len() > 900, "the rules are found");
    let starts = ["mariadbd --", "mysqld --", "{server} --", "mariadb-install-db --", "mysql_install_db --"];
    let programs = include_str!("../../../rules/tables/platforms/programs.toml");
    let recover_options = programs.lines().find_map(|line| line.strip_prefix("recover_options = \"")).expect("options");
    let mut starts_in_plans = 0;
    let harmless = ["--version", "--help", "--verbose", "--user="];
    for path in files {
        let text = std::fs::read_to_string(&path).expect("UTF-8").replace("{recover_options}", recover_options);
        let has_plan_commands = path.parent().is_some_and(|directory| directory.ends_with("tables/platforms"));
        let line_prefixes = ["step ", "run ", "check ", "text ", "paste ", "`", "    "];
        // A form only renames the program in commands that are checked where they are written.
        let lines = text.lines().filter(|line| !line.starts_with("  { since = ") && !line.starts_with('#'));
        for line in lines.filter(|line| has_plan_commands || line_prefixes.iter().any(|key| line.starts_with(key))) {
            for start in starts {
                for (offset, _) in line.match_indices(start) {
                    let option = &line[offset + start.len() - 2..];
                    let is_safe = harmless.iter().any(|known| option.starts_with(known))
                        || option.split([',', ';', ')', '"']).next().is_some_and(|command| command.contains("--user="));
                    assert!(is_safe, "{}: {line}", path.display());
                    starts_in_plans += usize::from(has_plan_commands);
                }
            }
        }
    }
    assert!(starts_in_plans >= 8, "only {starts_in_plans} starts were found in the commands of plans");
}

/// The real state of a node, of which the program sees only a part.
#[derive(Clone, Debug)]
struct ActualNode {
    seqno: i64,
    /// Whether the node has the common state UUID rather than another one.
    has_main_history: bool,
    running: bool,
    crashed: bool,
    /// The evidence supplied for the node: 0 for none, 1 for its state file, 2 for its recovered position too.
    evidence_level: u8,
}

fn actual_node_strategy() -> impl Strategy<Value = ActualNode> {
    (0_i64..6, prop::bool::weighted(0.9), prop::bool::weighted(0.1), any::<bool>(), 0_u8..5).prop_map(
        |(seqno, has_main_history, running, crashed, evidence_level)| ActualNode {
            seqno,
            has_main_history,
            running,
            crashed,
            evidence_level: evidence_level.min(2),
        },
    )
}

fn evidence_for(cluster: &[ActualNode]) -> BootstrapEvidence {
    let all_shut_down_cleanly = cluster.iter().all(|node| !node.crashed && !node.running);
    let last = cluster.iter().rposition(|node| Some(node.seqno) == cluster.iter().map(|other| other.seqno).max());
    let nodes = cluster.iter().enumerate().filter(|(_, truth)| truth.evidence_level > 0).map(|(index, truth)| {
        let clean = !truth.crashed && !truth.running;
        let known = clean || (truth.evidence_level > 1 && !truth.running);
        let uuid = if truth.has_main_history { CLUSTER_UUID.to_owned() } else { CLUSTER_UUID.replace('a', "b") };
        BootstrapCandidate {
            name: format!("node{index}"),
            position: known.then(|| ProvenPosition { uuid, seqno: truth.seqno, clean, proof: String::new() }),
            marked_safe: Some(all_shut_down_cleanly && last == Some(index)),
            stopped: known.then(String::new),
            ..BootstrapCandidate::default()
        }
    });
    BootstrapEvidence { nodes: nodes.collect(), cluster_size: Some(cluster.len()), ..BootstrapEvidence::default() }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(20_000))]

    #[test]
    fn chosen_node_has_full_history_and_no_node_is_running(cluster in prop::collection::vec(actual_node_strategy(), 1..6)) {
        let decision = decide(evidence_for(&cluster));
        if let Some(name) = &decision.bootstrap {
            let index: usize = name.name().trim_start_matches("node").parse().expect("a number");
            let chosen = &cluster[index];
            prop_assert!(cluster.iter().all(|node| !node.running && node.seqno <= chosen.seqno && node.has_main_history == chosen.has_main_history));
        } else {
            prop_assert!(!decision.refusals.is_empty(), "a refusal says why");
        }
    }
}

/// Which of a node's files are passed to `bootstrap` at the end of a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SuppliedFiles {
    /// Its log, its state file and, after a crash, its recovered position.
    All,
    /// Its state file and, after a crash, its recovered position.
    WithoutLog,
    /// Its log and a state file that was copied earlier.
    LogAndStaleState,
    /// Only a state file that was copied earlier.
    OnlyStaleState,
    /// Only the state file of the next node, passed by mistake.
    OtherNodesState,
    Nothing,
}

/// Generates an action, paired with the seconds that pass before it.
fn timed_action_strategy() -> impl Strategy<Value = (u8, ClusterAction)> {
    let node = || 0_usize..4;
    let action = prop_oneof![
        4 => (node(), 1_u8..6).prop_map(|(node, count)| ClusterAction::Write(node, count)),
        2 => node().prop_map(ClusterAction::Stop),
        2 => node().prop_map(ClusterAction::Kill),
        3 => (node(), any::<bool>()).prop_map(|(node, full)| ClusterAction::Start(node, full)),
        2 => node().prop_map(ClusterAction::Bootstrap),
        1 => node().prop_map(ClusterAction::Isolate),
        1 => node().prop_map(ClusterAction::ForcePrimary),
        1 => node().prop_map(ClusterAction::CopyFiles),
    ];
    (1_u8..40, action)
}

fn supplied_files_strategy() -> impl Strategy<Value = SuppliedFiles> {
    prop_oneof![
        12 => Just(SuppliedFiles::All),
        3 => Just(SuppliedFiles::WithoutLog),
        2 => Just(SuppliedFiles::LogAndStaleState),
        1 => Just(SuppliedFiles::OnlyStaleState),
        1 => Just(SuppliedFiles::OtherNodesState),
        1 => Just(SuppliedFiles::Nothing),
    ]
}

/// Returns the bootstrap answer for the simulated cluster when `inputs` are supplied, and the log texts for failure
/// messages.
fn decide_from_files(world: &mut SimulatedCluster, inputs: &[SuppliedFiles]) -> (BootstrapDecision, String) {
    let mut texts = Vec::new();
    let mut saved = Vec::new();
    for (index, input) in inputs.iter().enumerate() {
        let name = SimulatedCluster::name(index);
        let next = (index + 1) % world.servers.len();
        let server = &world.servers[index];
        let stale_state = server.copied.as_ref().map(|(state, _)| *state);
        let state = match input {
            SuppliedFiles::All | SuppliedFiles::WithoutLog => Some(server.state),
            SuppliedFiles::LogAndStaleState | SuppliedFiles::OnlyStaleState => stale_state,
            SuppliedFiles::OtherNodesState => Some(world.servers[next].state),
            SuppliedFiles::Nothing => None,
        };
        if matches!(input, SuppliedFiles::All | SuppliedFiles::LogAndStaleState) && !server.log.is_empty() {
            texts.push((format!("{name}.log"), None, server.log.clone()));
        }
        if matches!(input, SuppliedFiles::All | SuppliedFiles::WithoutLog)
            && server.component.is_none()
            && server.was_killed
        {
            let text = world.recovery_output(index);
            texts.push((format!("{name}-recovered.log"), Some(name.clone()), text));
        }
        if let Some(SimulatedGrastate { seqno, safe }) = state {
            let state = SavedState { uuid: CLUSTER_UUID.to_owned(), seqno, safe_to_bootstrap: Some(safe) };
            saved.push(NodeStateFile { path: format!("{name}/grastate.dat"), node_name: name, state });
        }
    }

    let mut session = Session::new(scanner());
    for (path, node, text) in &texts {
        node.iter().for_each(|node| session.set_node_name(path, node));
        session.begin_log(path, path.trim_end_matches(".log"));
        session.feed(path, text.as_bytes());
    }
    session.node_files.state_files = saved;
    let mut scanned = session.finish();
    scanned.choices.size = Some(inputs.len());

    let query = |document: &_, model: &ClusterModel<'_>| scanned.bootstrap(document, model);
    let (_, answer) = scanned.analyze(&scanner().table, scanned.host_env(), Detail::Full, query);
    assert_eq!(answer.decision.bootstrap.is_none(), answer.steps.is_empty());

    (answer.decision, texts.into_iter().map(|(path, _, text)| format!("==> {path} <==\n{text}")).collect())
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 20_000, ..ProptestConfig::default() })]

    /// For any history and any supplied files, the chosen node has every write that any node had when its files were
    /// taken. An SST replaces a node's data, so writes that only that node had no longer count.
    #[test]
    fn chosen_node_has_every_write(
        size in 2_usize..5,
        arbitrator in prop::bool::weighted(0.3),
        actions in prop::collection::vec(timed_action_strategy(), 0..14),
        endings in prop::collection::vec(prop_oneof![4 => Just(0_u8), 4 => Just(1), 1 => Just(2)], 4),
        inputs in prop::collection::vec(supplied_files_strategy(), 4),
    ) {
        let mut world = SimulatedCluster::new(size);
        world.start_all(arbitrator);
        for (seconds, action) in actions {
            world.advance_clock(seconds);
            world.apply(action);
        }
        for (index, ending) in endings.iter().take(size).enumerate() {
            world.advance_clock(3);
            match ending {
                0 => world.apply(ClusterAction::Stop(index)),
                1 => world.apply(ClusterAction::Kill(index)),
                _ => {}
            }
        }
        // Another node's state file is recognizable as a copy only if it is also supplied for that node. Otherwise the
        // mistake is undetectable, so the case is left out.
        let is_supplied = |index: usize| matches!(inputs[index % size], SuppliedFiles::All | SuppliedFiles::WithoutLog);
        let detectable_input = |index| if inputs[index] == SuppliedFiles::OtherNodesState && !is_supplied(index + 1) { SuppliedFiles::Nothing } else { inputs[index] };
        let inputs: Vec<SuppliedFiles> = (0..size).map(detectable_input).collect();
        let (decision, logs) = decide_from_files(&mut world, &inputs);
        prop_assert_eq!(decision.bootstrap.is_none(), !decision.refusals.is_empty(), "a refusal says why");
        let Some(name) = &decision.bootstrap else { return Ok(()) };
        let chosen = (0..size).find(|&index| SimulatedCluster::id(index) == *name).expect("one of them");
        for (index, input) in inputs.iter().enumerate() {
            let stale_data = world.servers[index].copied.as_ref().map(|(_, data)| data.clone()).unwrap_or_default();
            let needed: BTreeSet<_> = match input {
                SuppliedFiles::OnlyStaleState => stale_data.into_iter().filter(|change| change.is_write).collect(),
                _ => world.writes(index),
            };
            // Only logs can show that two nodes assigned the same seqnos to different writes.
            let is_detectable = !world.has_split || [chosen, index].iter().all(|node| matches!(inputs[*node], SuppliedFiles::All | SuppliedFiles::LogAndStaleState));
            let lost = needed.difference(&world.writes(chosen)).count();
            prop_assert!(lost == 0 || !is_detectable, "{} is named, {} has more: {:?}\n{}", name, SimulatedCluster::name(index), world.summary(), logs);
            prop_assert!(*input == SuppliedFiles::OnlyStaleState || world.servers[index].component.is_none(), "db{} runs", index + 1);
        }
    }

    /// If one history contains all writes, a node with that history is chosen: after a clean shutdown, after a crash of
    /// all nodes, and with one stale state file.
    #[test]
    fn node_with_full_history_is_chosen(
        size in 2_usize..5,
        arbitrator in prop::bool::weighted(0.3),
        actions in prop::collection::vec(timed_action_strategy(), 0..14),
        kill in prop::collection::vec(prop_oneof![Just(true), Just(false)], 4),
        old in prop::option::of(0_usize..4),
    ) {
        let mut world = SimulatedCluster::new(size);
        world.start_all(arbitrator);
        for (seconds, action) in actions {
            let mut next = world.clone();
            next.advance_clock(seconds);
            next.apply(action);
            // Skip actions that would split the cluster.
            if !next.has_split {
                world = next;
            }
        }
        for (index, kill) in kill.iter().take(size).enumerate() {
            world.advance_clock(12);
            world.apply(if *kill { ClusterAction::Kill(index) } else { ClusterAction::Stop(index) });
        }
        let mut inputs = vec![SuppliedFiles::All; size];
        let max_seqno = (0..size).map(|index| world.servers[index].data.len()).max();
        // Give one node a stale state file, so that only its log shows its position. It must not be the most advanced
        // node.
        if let Some(old) = old.map(|old| old % size) {
            let server = &world.servers[old];
            let is_clean = server.copied.as_ref().is_some_and(|(state, _)| state.seqno >= 0);
            if is_clean && !server.was_killed && Some(server.data.len()) < max_seqno {
                inputs[old] = SuppliedFiles::LogAndStaleState;
            }
        }
        let (decision, logs) = decide_from_files(&mut world, &inputs);
        let Some(name) = &decision.bootstrap else {
            return Err(TestCaseError::fail(format!("{:?} {inputs:?} {:?}\n{logs}", decision.refusals, world.summary())));
        };
        let chosen = (0..size).find(|&index| SimulatedCluster::id(index) == *name).expect("one of them");
        for index in 0..size {
            prop_assert!(world.writes(index).is_subset(&world.writes(chosen)), "{} {:?}", name, world.summary());
        }
    }
}

#[test]
fn possibly_running_node_is_not_reported_as_shut_down() {
    let ran = run_with_size_3(&data_directories([(21, 0), (-1, 0), (23, 0)]), &ALL_NODES);
    let text = ran.text();
    assert!(
        ran.code == 1 && text.contains("node2 may still be running") && !text.contains("all nodes shut down"),
        "{text}"
    );
}

#[test]
fn runbook_plans_from_bare_state_files_what_bootstrap_shows() {
    let sandbox = data_directories([(20, 0), (22, 1), (18, 0)]);
    let files = ["node1/grastate.dat", "node2/grastate.dat", "node3/grastate.dat"];
    let runbook = |arguments: &[&str]| sandbox.run(&[&["runbook", "--format=json", "--size=3"], arguments].concat());

    let (ran, answer) = (runbook(&files), run_with_size_3(&sandbox, &files).json());
    assert_eq!((ran.code, &answer["bootstrap"]), (0, &"node2".into()), "{}", ran.stderr);
    assert_eq!((&answer["plan"], &answer["steps"]), (&ran.json()[0], &ran.json()[0]["steps"]));
    assert!(answer["plan"]["positions"][1].to_string().contains(&format!("node2: {CLUSTER_UUID}:22")), "{answer}");

    let without_third = runbook(&[files[0], files[1], "--without=node3"]).json();
    assert!(has_bootstrap_step(&without_third[0]), "{without_third}");
    assert!(without_third[0]["positions"][2].to_string().contains("node3: excluded"), "{without_third}");

    let twice = runbook(&["--node=a=node1/grastate.dat", "--node=a=node2/grastate.dat", files[2]]);
    assert!(twice.code == 2 && twice.stderr.contains("two state files for node a"), "{}", twice.stderr);
    let one_file = runbook(&["--node=a=node1/grastate.dat", "--node=b=node1/grastate.dat", files[1]]).json();
    assert!(!has_bootstrap_step(&one_file[0]), "{one_file}");
}

fn has_bootstrap_step(plan: &serde_json::Value) -> bool {
    plan["steps"].as_array().expect("a plan").iter().any(|step| step["action"] == "bootstrap")
}

#[test]
fn a_decision_in_the_plan_withdraws_the_node() {
    let logs = incident("restored-last-member-in-logs");
    let ran = Sandbox::new().run_at_root(&["bootstrap", "--format=json", &logs]);
    let plans = Sandbox::new().run_at_root(&["runbook", "--format=json", &logs]).json();

    assert_eq!((ran.code, ran.json()["bootstrap"].is_null()), (1, true), "{}", ran.text());
    assert!(ran.json()["refusals"].to_string().contains("must decide"), "{}", ran.text());
    assert_eq!(ran.json()["plan"], plans[0]);
}

#[test]
fn a_node_whose_name_needs_escaping_is_one_candidate() {
    let sandbox = Sandbox::new();
    sandbox.write("error.log", read_sample("tls-untrusted-ca/node3.log"));
    let state = format!("# GALERA saved state\nversion: 2.1\nuuid: {CLUSTER_UUID}\nseqno: 5\nsafe_to_bootstrap: 1\n");
    sandbox.write("grastate.dat", state);

    let answer =
        sandbox.run(&["bootstrap", "--json", "--node=db\u{1b}3=error.log", "--node=db\u{1b}3=grastate.dat"]).json();

    assert_eq!(answer["nodes"].as_array().map(Vec::len), Some(1), "{answer}");
}

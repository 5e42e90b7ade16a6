//! Tests the plans for containers, pods, operators and Pacemaker, on the evidence of real Compose projects and of a real
//! Kubernetes. `live::recovery` runs such plans.

use std::process::Command;

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_plan::host::Host;
use galera_rca_plan::layout::{DataLayout, FileKind, FileSet};
use galera_rca_plan::state::{Condition, Node, Origin, Side, Suspicion, UniqueData};
use galera_rca_plan::{Action, ClusterState, Plan, Repairs, Step, plan};
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_rules::tables::platform::Manager;
use galera_rca_text::node_id::NodeId;

use crate::support::incidents::incident;
use crate::support::tmux::collapse_whitespace;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, assert_phrases, repo_root};

fn runbook(case: &str, options: &[&str]) -> Plan {
    let output = Sandbox::new().run_at_root(&[&["runbook", "--json", incident(case).as_str()], options].concat());
    serde_json::from_slice::<Vec<Plan>>(&output.stdout).expect("a list of plans").pop().expect("a plan")
}

/// Returns the text and the commands of the steps, without their branches.
fn transcript(steps: &[Step]) -> String {
    steps
        .iter()
        .map(|step| format!("{}\n{}\n{}{}\n", step.text, step.run.join("\n"), step.paste, step.example))
        .collect()
}

#[test]
fn commands_are_valid_and_belong_to_one_platform() {
    let containers = ["all-containers-killed", "exited-container-shown-as-running"];
    let pods = ["crash-loop-called-running", "image-does-not-exist", "only-pod-0-exists", "dump-step-does-not-dump"];
    for (cases, foreign) in [(&containers[..], "kubectl"), (&pods, "docker ")] {
        for case in cases {
            let steps = runbook(case, &[]).steps;
            let text = transcript(&steps);
            assert!([foreign, "systemctl", "<pod>"].iter().all(|word| !text.contains(word)), "{case}: {text}");
            let commands: Vec<&str> = steps.iter().flat_map(|step| &step.run).map(|command| command.as_str()).collect();
            let lacks_namespace = |command: &&&str| command.contains("kubectl") && !command.contains(" -n ");
            assert_eq!(commands.iter().find(lacks_namespace), None, "{case}");
            let check = Command::new("sh").args(["-nc", &commands.join("\n")]).timed_status();
            assert!(check.expect("sh starts").success(), "{case}: {text}");
        }
    }
}

#[test]
fn recovered_positions_of_containers_reach_the_next_plan() {
    let steps = runbook("all-containers-killed", &[]).steps;
    let recovery = ["--env=TZ=", "--wsrep-recover", "--volumes-from alldead-db1-1", "> db1-recovered.log"];
    assert_phrases(
        &transcript(&steps),
        &[&recovery[..], &["collect --containers alldead-db1-1", "--node db1=db1-recovered.log"]].concat(),
        &[],
    );
}

#[test]
fn containers_join_at_their_recovered_positions() {
    let files =
        [1, 2, 3].map(|node| format!("--node=db{node}=tests/incidents/containers/power-cut/db{node}-recovered.txt"));
    let steps = runbook("power-cut", &files.each_ref().map(String::as_str)).steps;
    let remove = |node| format!(": > zz-galera-bootstrap.cnf && podman cp zz-galera-bootstrap.cnf shop-{node}-1");
    let start = "'[mysqld]' 'wsrep_start_position=";
    let (db1, db3) = (remove("db1"), remove("db3"));
    let order = ["wsrep_new_cluster", start, "podman start shop-db1-1", &db1, start, "podman start shop-db3-1", &db3];
    assert_phrases(&transcript(&steps), &order, &[]);
}

#[test]
fn a_check_on_several_nodes_names_the_container_of_each() {
    let steps = runbook("clean-stop-of-containers", &[]).steps;
    let checks =
        steps.iter().take_while(|step| step.action == Action::Inspect).filter_map(|step| step.postcondition.as_ref());
    let containers =
        Vec::from_iter(checks.filter_map(|check| check.run.strip_prefix("docker inspect -f '{{.State.Status}}' ")));
    assert_eq!(containers, ["shop-db1-1", "shop-db2-1", "shop-db3-1"]);
    assert_phrases(&transcript(&steps), &["wsrep_new_cluster"], &[]);
}

#[test]
fn option_files_cannot_rule_out_an_option_in_the_command() {
    let steps = runbook("exited-container-shown-as-running", &[]).steps;
    assert!(steps.iter().all(|step| !step.run.concat().contains("/etc/mysql")), "{steps:?}");
    assert!(steps.iter().any(|step| step.action == Action::Fix), "{steps:?}");
}

#[test]
fn a_leftover_bootstrap_flag_is_removed_before_the_container_is_recreated() {
    let order = ["--wsrep-new-cluster", " up --no-start", "docker start"];
    assert_phrases(&transcript(&runbook("bootstrap-flag-and-a-kill", &[]).steps), &order, &[]);
    assert_phrases(&transcript(&runbook("bootstrap-flag-and-a-new-volume", &["--keep", "db2"]).steps), &order, &[]);
    assert_phrases(&transcript(&runbook("bootstrap-flag-and-a-new-volume", &[]).steps), &order[..1], &[]);
}

#[test]
fn a_corrected_definition_takes_effect() {
    assert_phrases(
        &transcript(&runbook("exited-container-shown-as-running", &[]).steps),
        &["Correct the name", " up --no-start"],
        &[],
    );
    for case in ["crash-loop-called-running", "memory-limit-in-the-template", "image-does-not-exist"] {
        assert_phrases(&transcript(&runbook(case, &[]).steps), &["kubectl delete pod mariadb-2 -n"], &[]);
    }
}

#[test]
fn a_stale_pid_file_is_removed_from_the_volume() {
    for case in ["sst-script-waits-for-itself", "joiner-killed-before-its-request"] {
        assert_phrases(
            &transcript(&runbook(case, &[]).steps),
            &["rm -f /var/lib/mysql/wsrep_sst.pid", "docker start"],
            &[],
        );
    }
}

#[test]
fn no_file_is_changed_until_a_shared_volume_is_ruled_out() {
    let steps = runbook("two-containers-share-a-volume", &[]).steps;
    let check = steps.iter().position(|step| step.text.contains("same volume") && step.postcondition.is_some());
    let change = steps.iter().position(|step| matches!(step.action, Action::Fix | Action::MoveDataAside));
    assert!(check.is_some() && check < change, "{}", transcript(&steps));
}

#[test]
fn a_stateful_set_is_bootstrapped_from_its_most_advanced_volume() {
    let steps = runbook("only-pod-0-exists", &[]).steps;
    assert_phrases(
        &transcript(&steps),
        &[r#""replicas":0"#, "storage-mariadb-1", "--size 3", "--node mariadb-1=mariadb-1-recovered.log"],
        &[],
    );

    let files = [0, 1, 2]
        .map(|pod| format!("--node=mariadb-{pod}=tests/incidents/containers/only-pod-0-exists/recovered-{pod}.txt"));
    let files = files.each_ref().map(String::as_str);
    let order = [
        r#""replicas":0"#,
        "safe_to_bootstrap: 1",
        "OnDelete",
        "--wsrep-start-position=73bb6d8b-014b-11f2-811e-261e3431ca37:297",
        r#""start":1},"replicas":1"#,
        "kubectl replace",
        r#""start":0},"replicas":3"#,
        "kubectl delete pod mariadb-1 -n shop ",
        "RollingUpdate",
    ];
    assert_phrases(&transcript(&runbook("only-pod-0-exists", &files).steps), &order, &[]);
    let archive = incident("only-pod-0-exists");
    let answer = Sandbox::new().run_at_root(&[&["bootstrap", archive.as_str()], &files[..]].concat()).text();
    assert!(answer.starts_with("BOOTSTRAP  mariadb-1") && !answer.contains("systemctl"), "{answer}");
}

/// In the first case, mariadb-0 has restored its view and its position, but pc.recovery cannot complete.
#[test]
fn a_plan_does_not_wait_for_pods_that_are_never_created() {
    for case in ["first-pod-waits-with-its-position", "all-pods-deleted", "scaled-to-zero"] {
        let steps = runbook(case, &[]).steps;
        assert_phrases(
            &transcript(&steps),
            &[r#""replicas":0"#, "storage-mariadb-2", "--node mariadb-2=mariadb-2-recovered.log"],
            &[],
        );
        assert!(steps.iter().all(|step| !matches!(step.action, Action::Wait | Action::Fix)), "{}", transcript(&steps));
        assert_eq!(transcript(&steps).contains("--size 3"), case != "scaled-to-zero", "{case}");
        // The archive of the guide may have the only copy of the logs.
        let plan = Sandbox::new().run_at_root(&["runbook", incident(case).as_str()]).text();
        assert!(!plan.contains("-o cluster.tar.gz"), "{plan}");
    }
}

#[test]
fn an_inferred_platform_is_named_and_can_be_overridden() {
    let case = incident("pod-log-read-from-its-volume");
    let screen = |options: &[&str]| {
        collapse_whitespace(&Sandbox::new().run_at_root(&[&["--brief", case.as_str()], options].concat()).text())
    };
    let inferred = screen(&[]);
    assert!(inferred.contains("kubectl") && inferred.contains("assume Kubernetes"), "{inferred}");
    let chosen = screen(&["--platform", "systemd"]);
    assert!(!chosen.contains("kubectl") && !chosen.contains("assume"), "{chosen}");

    assert!(runbook("bootstrap-flag-and-a-kill", &[]).assumption.is_some_and(|note| note.contains("Docker")));
    let podman = runbook("bootstrap-flag-and-a-kill", &["--platform", "podman"]);
    let text = transcript(&podman.steps);
    assert!(podman.assumption.is_none() && text.contains("podman start") && !text.contains("docker "), "{text}");
    assert_eq!(runbook("all-containers-killed", &[]).assumption, None);
}

/// Plans for three pods in the given conditions. A detached one has lost a vote.
fn plan_for_pods(conditions: [Condition; 3], platform: &Platform) -> Vec<Step> {
    let mut state = ClusterState { bootstrap: Some(NodeId::new("db-1")), ..ClusterState::default() };
    for (index, condition) in conditions.into_iter().enumerate() {
        let id = NodeId::new(&format!("db-{index}"));
        let platform = Platform { supervisor: Supervisor::Kubernetes, ..platform.clone() };
        let host = Some(Host { platform, ..Host::default() });
        let origin = Origin::History { reason: Reason::LostVote { is_disputed: false }, is_likely: false };
        let unique = UniqueData { origin, is_contested: false, side: Side::Group(0), table: None };
        let unique = (condition == Condition::Detached).then_some(unique);
        state.nodes.push(Node { id, condition, host, unique, ..Node::default() });
    }
    plan(&state, &Repairs::none(&state)).expect("a plan").steps
}

#[test]
fn operators_and_charts_get_their_own_procedures() {
    use Condition::{Detached, Down, Member};
    let managed = |manager| Platform { manager: Some(manager), resource: Some("db".to_owned()), ..Platform::default() };
    for (manager, procedure) in [
        (Manager::MariadbOperator, r#""forceClusterBootstrapInPod":"db-1""#),
        (Manager::PerconaOperator, "kubectl exec db-1 -c pxc -- sh -c 'kill -s USR1 1'"),
        (Manager::BitnamiChart, "bootstrapFromNode=1"),
    ] {
        let steps = plan_for_pods([Down; 3], &managed(manager));
        assert_phrases(&transcript(&steps), &["we have not tested", procedure], &[]);
        assert!(steps.iter().all(|step| !step.action.is_change()), "{}", transcript(&steps));
    }

    let known = [Manager::MariadbOperator, Manager::PerconaOperator, Manager::BitnamiChart, Manager::OpenstackOperator];
    for manager in known.into_iter().chain([Manager::UnknownOwner]) {
        for conditions in [[Member, Member, Detached], [Member, Member, Down], [Down; 3]] {
            let steps = plan_for_pods(conditions, &managed(manager));
            let text = transcript(&steps);
            assert!(steps.iter().all(|step| !step.action.is_change()), "{text}");
            assert_phrases(&text, &[], &["set image", "kubectl scale", "patch statefulset"]);
            let is_rebuilt = conditions.contains(&Detached) && manager != Manager::UnknownOwner;
            assert_eq!(text.contains("delete its volume claim"), is_rebuilt, "{text}");
            let first = &steps[1].text;
            assert_eq!(first.contains("snapshot of the data volume"), conditions.contains(&Member), "{text}");
            assert_eq!(first.contains("liveness probe"), conditions.contains(&Detached), "{text}");
        }
    }
}

#[test]
fn pods_without_claims_are_not_deleted_for_a_bootstrap() {
    let steps = plan_for_pods([Condition::Down; 3], &Platform { claims: Some(Vec::new()), ..Platform::default() });
    assert!(steps.iter().all(|step| !step.action.is_change()), "{}", transcript(&steps));
}

#[test]
fn servers_under_pacemaker_are_started_only_by_its_agent() {
    let agent_log = "tests/incidents/neighbors/agent-log-beside-the-server-log/pacemaker.log";
    for options in [&[agent_log][..], &["--platform", "pacemaker"]] {
        let steps = runbook("dump-of-a-corrupt-table", options).steps;
        assert_phrases(
            &transcript(&steps),
            &["pcs resource ban '<clone>' db", "to force an SST", "pcs resource clear '<clone>' db"],
            &[],
        );
        assert!(!transcript(&steps).contains("systemctl"), "{}", transcript(&steps));
    }
}

#[test]
fn disabled_resource_is_enabled_only_after_every_node_is_banned() {
    let steps = runbook("disabled-resource", &[]).steps;
    let hold = ["ban shop-clone db1", "ban shop-clone db2", "ban shop-clone db3", "pcs resource enable shop-clone"];
    let start = ["-N db3 -l reboot --name shop-bootstrap", "clear shop-clone db1", "clear shop-clone db2"];
    assert_phrases(&transcript(&steps), &[&hold[..], &start].concat(), &[]);
    assert!(!transcript(&steps).contains("systemctl"), "{}", transcript(&steps));
}

#[test]
fn host_that_is_given_up_is_not_asked_for() {
    let text = transcript(&runbook("lost-host-under-pacemaker", &["--without", "db3"]).steps);
    assert!(text.contains("-N db1 -l reboot --name shop-bootstrap"), "{text}");
    assert!(!text.contains("Bring db3 back") && !text.contains("--without db3"), "{text}");
}

#[test]
fn server_of_an_unknown_supervisor_gets_no_start_command() {
    let sandbox = Sandbox::new();
    let archive = repo_root().join(incident("banned-node"));
    std::fs::create_dir(sandbox.path("cluster")).expect("a new directory");
    let unpacked = Command::new("tar").arg("-xf").arg(archive).current_dir(sandbox.path("cluster")).timed_status();
    assert!(unpacked.expect("tar starts").success());
    let running = r#"{"process": {"parents": ["runsv", "runsvdir"], "control_group": "runit.service"}}"#;
    for (node, supervision) in [("db1", running), ("db2", running), ("db3", "{}")] {
        sandbox.write(&format!("cluster/{node}.node/supervisor.json"), supervision);
    }
    let plan = collapse_whitespace(&sandbox.run(&["runbook", "cluster"]).text());
    assert!(plan.contains("On db3: Start the server. Use the program that supervises it."), "{plan}");
    assert!(!plan.contains("systemctl") && !plan.contains("galera_new_cluster"), "{plan}");
}

#[test]
fn containers_on_ssh_hosts_are_collected_again_in_the_same_way() {
    let steps = runbook("one-container-on-each-host", &[]).steps;
    let collect = "collect --containers=podman db1:mariadb db2:mariadb db3:mariadb";
    assert_phrases(&transcript(&steps), &["--volumes-from mariadb", "ssh db1 cat db1-recovered.log", collect], &[]);
}

#[test]
fn data_is_deleted_and_called_saved_only_after_a_real_backup() {
    let steps = runbook("two-containers-share-a-volume", &[]).steps;
    let step = |action| steps.iter().find(|step| step.action == action).expect("a step");
    let (copy, delete) = (step(Action::CopyData).run.join("\n"), step(Action::MoveDataAside).run.join("\n"));
    let check = &step(Action::VerifyCopy).postcondition.as_ref().expect("a check").run;
    let sandbox = Sandbox::new();
    // This function stands in for Docker: it archives the volume, or runs the command that follows the image.
    let docker = r#"docker() {
        [ "$1" != cp ] || { tar -C volume -cf - .; return; }
        case $* in
            *State.Status*) echo "${state-exited}"; return;;
            *.Destination*) echo /volumes/data volume; return;;
            ps*) echo $others; return;;
        esac
        [ "$1" = run ] || { echo image; return; }
        while [ "$1" != --entrypoint= ]; do shift; done
        shift 2; "$@"
    }
    xargs() { grep -q . && echo /volumes/data; true; }"#;
    let run = |command: &str| {
        let command = command.replace("<datadir>", "volume").replace("/var/lib/mysql", "volume");
        let script = format!("{docker}\n{command}");
        let output = Command::new("sh").args(["-c", &script]).current_dir(sandbox.path("")).timed_output().expect("sh");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    sandbox.write("volume/mysql/db.MAD", "old rows");
    assert_eq!(run(check), "", "there is no archive yet");
    run(&copy);
    assert_eq!(run(check), "verified\n");
    assert_eq!(run("find . -name '*.tar' ! -perm 600"), "");
    sandbox.write("volume/mysql/db.MAD", "rows that no archive has");
    run(&copy);
    assert!(!run(check).ends_with("verified\n"), "an earlier archive is not replaced, and does not hide a failed copy");
    sandbox.write("volume/shop/far.isl", "/elsewhere/far.ibd");
    assert!(!run(&format!("rm ./*.tar; {copy}; {check}")).ends_with("verified\n"), "the archive lacks a tablespace");
    run(&delete);
    assert!(sandbox.path("volume/mysql").exists(), "the copy is incomplete");
    run(&format!("rm ./*.tar volume/shop/far.isl; {copy}"));
    for user in ["state=running", "state=restarting", "state=", "others=db2"] {
        run(&format!("{user}; {delete}"));
        assert!(sandbox.path("volume/mysql").exists(), "{user}");
    }
    run(&delete);
    assert!(!sandbox.path("volume/mysql").exists());
}

/// Returns the steps that rebuild the container `db-1`, whose binary logs are in its data directory `datadir`.
fn plan_for_damaged_container(supervisor: Supervisor, datadir: &str) -> Vec<Step> {
    let patterns = vec!["bin.[0-9]*".to_owned(), "bin.index".to_owned()];
    let binary_logs = vec![FileSet { kind: FileKind::BinaryLog, directory: datadir.to_owned(), patterns }];
    let layout = DataLayout { is_known: true, datadir: Some(datadir.to_owned()), binary_logs, ..DataLayout::default() };
    let node = |name: &str, condition| {
        let platform =
            Platform { supervisor, target: Some(name.to_owned()), has_own_volume: true, ..Platform::default() };
        let host = Some(Host { platform, layout: layout.clone(), ..Host::default() });
        Node {
            id: NodeId::new(name),
            condition,
            host,
            is_data_in_cluster: true,
            is_data_proven: true,
            ..Node::default()
        }
    };

    let mut damaged = node("db-1", Condition::Down);
    damaged.needs.data = Suspicion::Damaged;
    let state = ClusterState { nodes: vec![node("db-0", Condition::Member), damaged], ..ClusterState::default() };
    plan(&state, &Repairs::none(&state)).expect("a plan").steps
}

/// Stands in for Docker and for `kubectl`: no server runs, and a command for a temporary container runs on this machine.
const ENGINES: &str = r#"docker() {
    case $* in
        *State.Status*) echo exited; return;;
        *.Destination*) echo /volumes/data /tmp; return;;
        ps*) return;;
    esac
    [ "$1" = run ] || { echo image; return; }
    while [ "$1" != --entrypoint= ]; do shift; done
    shift 2; "$@"
}
kubectl() {
    [ "$1" = exec ] || return 0
    while [ "$1" != -- ]; do shift; done
    shift; "$@"
}"#;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
fn a_container_loses_neither_its_binary_logs_nor_an_outside_table() {
    for supervisor in [Supervisor::Docker, Supervisor::Kubernetes] {
        // Commands reject a path with a hidden directory, such as that of a sandbox.
        let directory = tempfile::Builder::new().prefix("disk").tempdir_in("/tmp").expect("a directory");
        let run = |command: &str| {
            let script = format!("{ENGINES}\n{command}");
            let output = Command::new("sh").args(["-c", &script]).current_dir(directory.path()).timed_output();
            String::from_utf8_lossy(&output.expect("sh").stdout).into_owned()
        };
        let steps = plan_for_damaged_container(supervisor, &format!("{}/data", directory.path().display()));
        run("mkdir -p data/shop; echo events > data/bin.000001; touch data/bin.index data/ibdata1 data/shop/far.isl");

        let check = steps.iter().position(|step| step.text.contains("DATA DIRECTORY")).expect("a check");
        let is_harmless =
            |step: &Step| !step.action.is_change() || matches!(step.action, Action::Stop | Action::OpenVolume);
        assert!(steps[..check].iter().all(is_harmless), "{steps:#?}");
        let check = &steps[check].postcondition.as_ref().expect("a command").run;
        assert!(run(check).ends_with("far.isl\n"));
        assert_eq!(run(&format!("rm data/shop/far.isl; {check}")), "complete\n");

        let mut instead = steps.iter().flat_map(|step| &step.branches).flat_map(|branch| &branch.steps);
        let delete = instead.find(|step| step.action == Action::MoveDataAside).expect("a deletion").run.concat();
        for failure in ["df() { echo disk 1 1 0; }", "tar() { return 2; }"] {
            assert!(run(&format!("{failure}; {delete}; rm -f ./*.tar; ls data")).contains("ibdata1"), "{failure}");
        }
        assert_eq!(run(&format!("{delete} > /dev/null; ls data")), "bin.000001\nbin.index\n");
        assert_eq!(run("tar -tf db-1-saved-binlog.tar | sort; tar -xOf ./*.tar"), "bin.000001\nbin.index\nevents\n");
    }
}

#[test]
fn commands_select_the_context_and_the_project_that_were_collected() {
    let platform =
        Platform { context: Some("site-b".to_owned()), namespace: Some("prod".to_owned()), ..Platform::default() };
    for conditions in [[Condition::Down; 3], [Condition::Member, Condition::Member, Condition::Detached]] {
        let text = transcript(&plan_for_pods(conditions, &platform));
        for command in text.split("kubectl ").skip(1) {
            assert!(command.lines().next().is_some_and(|line| line.contains(" --context site-b")), "{command}");
        }
    }
    let text = transcript(&runbook("exited-container-shown-as-running", &[]).steps);
    assert!(text.contains("compose.project.config_files") && text.contains(r#"compose -p "$project""#), "{text}");
}

#[test]
fn nodes_are_checked_before_pacemaker_bans_them() {
    let steps = runbook("older-copy-on-a-stopped-node", &[]).steps;
    let ban = steps.iter().position(|step| step.run.concat().contains("pcs resource ban shop-clone db1"));
    let earlier = serde_json::to_string(&steps[..ban.expect("a ban")]).expect("JSON");
    assert!(earlier.contains("SHOW STATUS"), "{earlier}");
}

//! Tests the diagnosis of containers and pods: real incidents of a Compose project and a StatefulSet, and `collect`,
//! `stall` and `compare` with stub scripts for `docker` and `kubectl`.
#![cfg(target_os = "linux")]

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::{Value, json};

use crate::support::collected::CollectedArchive;
use crate::support::incidents::incident;
use crate::support::{RunOutput, Sandbox, analyze, analyze_logs, repo_root, run_command};

const GRASTATE: &str = "# GALERA saved state\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: -1\n";
const ENTRYPOINT: &str =
    "2026-12-26 08:00:00+00:00 [Note] [Entrypoint]: Entrypoint script for MariaDB Server started.\n";
const START: &str = "[Note] Starting MariaDB 11.8.9-MariaDB source revision bf9193a9 as process 1";
const SYNCED: &str = "[Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)";

/// Returns log lines from pairs of a time and a message.
fn log(lines: &[(&str, &str)]) -> String {
    lines.iter().map(|(time, message)| format!("2026-12-26 {time} 0 {message}\n")).collect()
}

fn diagnoses(document: &Value) -> &[Value] {
    document["diagnoses"].as_array().expect("a list")
}

fn find<'a>(document: &'a Value, rule: &str) -> Option<&'a Value> {
    diagnoses(document).iter().find(|diagnosis| diagnosis["rule"] == rule)
}

/// Returns the rules of the open failures.
fn failures(document: &Value) -> Vec<&str> {
    let failures = diagnoses(document).iter().filter(|diagnosis| diagnosis["effect"].is_string());
    failures.filter_map(|diagnosis| diagnosis["rule"].as_str()).collect()
}

#[test]
fn the_state_of_a_container_gives_the_only_failure() {
    for (archive, rule) in [
        ("all-containers-killed", "container-killed"),
        ("one-container-killed", "node-died-silently"),
        ("exited-container-shown-as-running", "server-variable-unknown"),
        ("image-does-not-exist", "container-image-missing"),
        ("memory-limit-in-the-template", "container-out-of-memory"),
        ("only-pod-0-exists", "pods-wait-for-each-other"),
    ] {
        let document = analyze(&[incident(archive)]);
        assert_eq!(failures(&document), [rule], "{archive}");
        assert_eq!(document["now"].as_array().map(Vec::len), Some(3), "{archive}");
        assert!(!document["missing_evidence"].to_string().contains("may have died"), "{archive}");
    }
}

#[test]
fn the_exit_of_a_container_is_converted_to_its_time_zone() {
    let document = analyze(&[incident("power-cut")]);
    assert_eq!(failures(&document), ["container-killed"]);
}

#[test]
fn a_first_start_and_the_events_of_earlier_pods_are_no_faults() {
    let first_start = Sandbox::new().run_at_root(&["--json", &incident("healthy-first-start")]);
    assert_eq!(json!([first_start.code, first_start.json()["verdict"]]), json!([0, "healthy"]));
    let earlier_pod = Sandbox::new().run_at_root(&["--json", &incident("events-of-an-earlier-pod")]);
    assert!(earlier_pod.code == 0 && find(&earlier_pod.json(), "probe-killed-server").is_none());
    assert!(earlier_pod.json()["missing_evidence"][0]["why"].to_string().contains("the pods are Ready"));
}

#[test]
fn the_reason_for_which_a_pod_waits_is_the_cause() {
    let status = |state: Value| json!({"containerStatuses": [{"name": "mariadb", "state": state}]});
    let unschedulable =
        json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "no memory"});
    let event = |uid: &str, message: &str| json!({"involvedObject": {"kind": "Pod", "name": "db-0", "uid": uid}, "reason": "FailedMount", "message": message});
    for (status, words) in [
        (json!({"conditions": [unschedulable]}), "Unschedulable: no memory"),
        (status(json!({"waiting": {"reason": "ContainerCreating"}})), "ContainerCreating: configmap not found"),
        (
            status(json!({"terminated": {"reason": "StartError", "message": "no such file"}})),
            "StartError: no such file",
        ),
    ] {
        let sandbox = Sandbox::new();
        let spec = json!({"containers": [{"name": "mariadb"}]});
        let pod = json!({"kind": "Pod", "metadata": {"name": "db-0", "uid": "b"}, "spec": spec, "status": status});
        let events = json!({"items": [event("b", "configmap not found"), event("a", "of an earlier pod")]});
        sandbox.write("pods/db-0.node/pod.json", pod.to_string());
        sandbox.write("pods/db-0.node/events.json", events.to_string());
        sandbox.write("pods/db-0.node/not-collected.txt", "no log: the container is waiting to start\n");
        let document = sandbox.run(&["--json", "pods"]).json();
        assert_eq!(failures(&document), ["container-cannot-start"], "{words}");
        assert!(document["diagnoses"][0]["cause"].to_string().contains(words), "{document:#}");
    }
}

#[test]
fn a_liveness_probe_is_the_cause_only_if_the_server_was_in_service() {
    let stop = log(&[
        ("08:05:30", "[Note] Container mariadb failed liveness probe, will be restarted"),
        ("08:05:30", "[Note] mariadbd (initiated by: unknown): Normal shutdown"),
        ("08:05:32", "[Note] mariadbd: Shutdown complete"),
    ]);
    let serving = log(&[("08:00:00", START), ("08:00:05", SYNCED)]);
    let cut_off = log(&[
        ("08:05:00", "[Note] WSREP: New COMPONENT: primary = no, bootstrap = no, my_idx = 0, memb_num = 1"),
        ("08:05:00", "[Note] WSREP: Received NON-PRIMARY."),
        ("08:05:00", "[Note] WSREP: Shifting SYNCED -> OPEN (TO: 5)"),
    ]);
    let healthy = analyze_logs(&[("db-0", format!("{serving}{stop}"))]);
    assert_eq!(failures(&healthy), ["probe-killed-server"]);
    let failed = analyze_logs(&[("db-0", format!("{serving}{cut_off}{stop}"))]);
    assert_eq!(
        json!([failures(&failed)[0], failed["now"][0]["stopped_by"]]),
        json!(["non-primary-component", "probe"])
    );
}

#[test]
fn timeouts_while_the_peers_are_recreated_are_no_firewall() {
    let timeout = "[Note] WSREP: (928f9bf7-90e8, 'tcp://0.0.0.0:4567') connection to peer 00000000-0000 with addr \
                   tcp://10.88.0.30:4567 timed out, no messages seen in PT3S, socket stats: rtt: 0 rttvar: 250000";
    let failed_start = log(&[
        ("09:00:00", START),
        ("09:00:01", "[Note] WSREP: gcomm: connecting to group 'shop', peer 'db-0.db:,db-1.db:'"),
        ("09:00:04", timeout),
        ("09:00:31", "[ERROR] WSREP: failed to open gcomm backend connection: 110: failed to reach primary view"),
        ("09:00:32", "[ERROR] Aborting"),
    ]);
    for (peer_start, rule) in [("09:00:02", "peer-addresses-outdated"), ("08:00:00", "peers-do-not-answer")] {
        let peer = log(&[(peer_start, START), (peer_start, SYNCED)]);
        assert_eq!(failures(&analyze_logs(&[("db-0", peer), ("db-1", failed_start.clone())])), [rule]);
    }
}

fn write_stub(sandbox: &Sandbox, name: &str, script: &str) {
    let path = sandbox.write(&format!("bin/{name}"), format!("#!/bin/sh\n{script}\n"));
    fs::set_permissions(path, PermissionsExt::from_mode(0o755)).expect("the test owns the file");
}

fn run(sandbox: &Sandbox, line: &str) -> RunOutput {
    let path = format!("{}:/usr/bin:/bin", sandbox.path("bin").display());
    run_command(sandbox.command().env("PATH", path).env("DOCKER_HOST", "lab").args(line.split(' ')))
}

/// Creates an engine with the running container db1 and the stopped db2, which have the same volume. The client
/// answers only to the password in the container's environment.
fn fake_engine() -> Sandbox {
    let sandbox = Sandbox::new();
    for (name, status) in [("db1", "running"), ("db2", "exited")] {
        let node_name = format!("--wsrep-node-name={name}");
        let command = [&node_name, "--wsrep-sst-auth=sst:hunter22", "--password", "hunter23", "--wsrep-new-cluster"];
        let container = json!([{
            "Name": format!("/shop-{name}"),
            "State": {"Status": status, "Running": status == "running", "OOMKilled": false, "ExitCode": 0},
            "Config": {
                "Image": "mariadb:11.8", "Entrypoint": ["docker-entrypoint.sh"], "Cmd": command, "Env": ["A=hunter24"],
                "Healthcheck": {"Test": ["CMD-SHELL", "echo hunter25 | nc -z localhost 3306"]},
                "Labels": {"traefik.auth": "hunter26"},
            },
            "Mounts": [{"Type": "volume", "Name": "data", "Destination": "/var/lib/mysql"}],
        }]);
        sandbox.write(&format!("shop-{name}.json"), container.to_string());
    }
    sandbox.write("shop-db1.log", ENTRYPOINT.to_owned() + &log(&[("08:00:01", START), ("08:00:05", SYNCED)]));
    sandbox.write("shop-db2.log", ENTRYPOINT);
    sandbox.write("root/var/lib/mysql/grastate.dat", GRASTATE);
    sandbox.write(
        "root/lab/my.cnf",
        "[mariadbd]\nwsrep_sst_auth=sst:hunter27\n!includedir /lab/conf.d\n!includedir /lab/empty.d\n!include /lab/empty.d.cnf\n",
    );
    sandbox.write("root/lab/empty.d/README", "");
    sandbox.write("root/lab/empty.d.cnf", "");
    sandbox.write("root/lab/conf.d/more.cnf", "[mariadbd]\nport=3307\n");
    let engine = r#"[ "$DOCKER_HOST" = lab ] || exit 9
        case $1 in container) cat $3.json;; logs) cat $3.log;;
        exec) [ $3 = shop-db1 ] || { echo "container $3 is not running" >&2; exit 1; }
              shift 3; MARIADB_ROOT_PASSWORD=hunter28 exec "$@";;
        cp) file=root${2#*:}; tar -cf - -C $(dirname $file) $(basename $file);; esac"#;
    write_stub(&sandbox, "docker", engine);
    let client = r#"[ "$MYSQL_PWD" = hunter28 ] || exit 1
        status() { printf 'Variable_name\tValue\nUptime\t9\nwsrep_node_name\tdb1\nwsrep_cluster_status\tPrimary\n'
            printf 'wsrep_local_state_comment\tSynced\nwsrep_ready\tON\n'; }
        case "$*" in *"GLOBAL STATUS"*) status;; *--unbuffered*)
            while read -r line; do case $line in *"GLOBAL STATUS"*) status;; *"AS done"*) printf '\ndone\n1\n';; esac; done
        esac"#;
    write_stub(&sandbox, "mariadb", client);
    sandbox
}

#[test]
fn containers_are_collected_with_their_risks_and_without_secrets() {
    let sandbox = fake_engine();
    let ran = run(&sandbox, "collect --containers shop-db1 shop-db2 gone --config /lab/my.cnf -o all.tar.gz --json");
    let (document, archive) = (ran.json(), CollectedArchive::open(&sandbox.path("all.tar.gz")));
    archive.assert_no_secrets(&["hunter2"]);
    assert!(!ran.stderr.contains("hunter2"), "{}", ran.stderr);
    assert!(archive.file("db1", "status-1.txt").contains("Synced"), "{}", ran.stderr);
    assert_eq!(archive.file("db2", "grastate.dat"), GRASTATE);
    assert!(!document["missing_evidence"].to_string().contains("empty.d"), "{}", document["missing_evidence"]);
    assert!(archive.file("db2", "conf.d/more.cnf").contains("3307"), "{}", ran.stderr);
    for (rule, node) in [
        ("container-shared-volume", "db2"),
        ("container-bootstrap-flag", "db1, db2"),
        ("container-probe-port-only", "db1, db2"),
        ("container-no-position-recovery", "db1, db2"),
        ("node-not-reached", "gone"),
    ] {
        assert_eq!(find(&document, rule).map(|found| &found["node"]), Some(&json!(node)), "{rule}: {document:#}");
    }
}

#[test]
fn a_redacted_archive_keeps_the_risks_of_its_containers() {
    let sandbox = fake_engine();
    let ran = run(&sandbox, "collect --containers shop-db1 shop-db2 --redact -o all.tar.gz --json");
    CollectedArchive::open(&sandbox.path("all.tar.gz")).assert_no_secrets(&["hunter2", "shop", "db1"]);
    for rule in ["shared-volume", "bootstrap-flag", "probe-port-only", "no-position-recovery"] {
        assert!(find(&ran.json(), &format!("container-{rule}")).is_some(), "{rule}: {}", ran.text());
    }
}

#[test]
fn redaction_changes_neither_the_failures_of_containers_nor_their_plan() {
    for archive in ["power-cut", "image-does-not-exist", "memory-limit-in-the-template", "scaled-to-zero"] {
        let (sandbox, original) = (Sandbox::new(), repo_root().join(incident(archive)));
        let original = original.to_string_lossy();
        sandbox.run(&["redact", "-o", "redacted", &original]);
        let outline = |input: &str| {
            let (document, plans) =
                (sandbox.run(&["--json", input]).json(), sandbox.run(&["runbook", "--json", input]).json());
            let steps = plans[0]["steps"].as_array().expect("a plan");
            json!([failures(&document), Vec::from_iter(steps.iter().map(|step| &step["action"]))])
        };
        assert_eq!(outline("redacted"), outline(&original), "{archive}");
    }
}

#[test]
fn no_text_of_a_description_survives_redaction() {
    // Each value is different, so that none is replaced only because another field has revealed it.
    let count = std::cell::Cell::new(0);
    let secret = |pattern: &str| pattern.replace('@', &format!("acme{}x", count.replace(count.get() + 1)));
    let command =
        || ["@.sh", "--@=@", "--datadir=/@/@", "@ --wsrep-new-cluster", "@ nc -z galera_recovery"].map(secret);
    let labels = |names: &[&str]| Value::from_iter(names.iter().map(|name| (secret(name), secret("@"))));
    let container = json!({
        "Name": secret("/@"), "Engine": secret("@"),
        "State": {"Status": "restarting", "OOMKilled": false, "ExitCode": 1, "Error": secret("@"), "FinishedAt": secret("@")},
        "Config": {
            "Image": secret("10.9.8.7:5000/@/mariadb:@"), "Entrypoint": command(), "Cmd": command(),
            "Healthcheck": {"Test": command()}, "Env": command(),
            "Labels": labels(&["com.docker.compose.project", "com.docker.compose.service", "com.docker.compose.project.working_dir", "@"]),
        },
        "HostConfig": {"Memory": secret("@"), "RestartPolicy": {"Name": secret("@")}},
        "Mounts": (["volume", "bind", "@"].map(|kind| {
            json!({"Type": secret(kind), "Name": secret("@"), "Source": secret("/@"), "Destination": secret("/var/@")})
        })),
    });
    let mount = |name| json!({"name": name, "mountPath": secret("/@"), "subPathExpr": secret("$(@)")});
    let spec = json!({
        "containers": [{
            "name": "acmeserver", "image": secret("@"), "command": command(), "args": command(),
            "volumeMounts": [mount("acmeclaim"), mount("acmepath"), mount("acmekeys")],
            "readinessProbe": {"tcpSocket": {"port": secret("@")}}, "resources": {"limits": {"memory": secret("@")}},
        }],
        "initContainers": [{"name": secret("@")}],
        "volumes": [
            {"name": "acmeclaim", "persistentVolumeClaim": {"claimName": secret("@-acmeset-0")}},
            {"name": "acmepath", "hostPath": {"path": secret("/@")}},
            {"name": "acmekeys", "secret": {"secretName": secret("@")}},
        ],
    });
    let metadata = |name| {
        let owners = json!([{"kind": "MariaDB", "name": secret("@")}]);
        json!({"name": name, "namespace": "10.9.8.7", "uid": secret("@"), "ownerReferences": owners, "labels": labels(&["@"])})
    };
    let state = json!({"waiting": {"reason": secret("Init:@"), "message": secret("@")}});
    let status = json!({"containerStatuses": [{"name": "acmeserver", "state": state}]});
    let pod = json!({"kind": "Pod", "metadata": metadata("acmeset-0"), "spec": spec, "status": status});
    let set_spec = json!({"replicas": 2, "podManagementPolicy": secret("@"), "template": {"spec": spec}});
    let set = json!({"kind": "StatefulSet", "metadata": metadata("acmeset"), "spec": set_spec});

    let sandbox = Sandbox::new();
    for (directory, description) in [("acmedb", container), ("acmeset-0", json!([pod, set])), ("acmeset-1", set)] {
        sandbox.write(&format!("in/{directory}.node/description.json"), description.to_string());
        sandbox.write(
            &format!("in/{directory}.node/current.log"),
            log(&[("08:00:00", &format!("{START}{}", directory.len() + count.replace(count.get() + 9)))]),
        );
    }
    let ran = sandbox.run(&["redact", "-o", "out", "in"]);
    let directories = Vec::from_iter(fs::read_dir(sandbox.path("out")).expect("written").flatten());
    assert_eq!(directories.len(), 3, "{}", ran.stderr);
    for directory in directories {
        let text = fs::read_to_string(directory.path().join("container.json")).expect("a description");
        assert!(text.contains("--wsrep-new-cluster") && !text.contains("acme") && !text.contains("10.9"), "{text}");
    }
}

#[test]
fn the_fix_for_a_stall_is_run_in_the_container() {
    let sandbox = Sandbox::new();
    for node in ["db1", "db2", "db3"] {
        let snapshot =
            fs::read(repo_root().join(format!("tests/incidents/stall/ftwrl-held/{node}.txt"))).expect("the snapshot");
        let state = json!({"Status": "running", "Running": true, "OOMKilled": false});
        let container = json!({"Name": format!("shop-{node}"), "State": state});
        sandbox.write(&format!("in/shop-{node}.node/status.txt"), snapshot);
        sandbox.write(&format!("in/shop-{node}.node/hostname"), node);
        sandbox.write(&format!("in/shop-{node}.node/container.json"), container.to_string());
    }
    let first = &sandbox.run(&["stall", "--json", "in"]).json()["diagnoses"][0];
    let client =
        format!("docker exec -it shop-{} mariadb -uroot -p -e 'KILL ", first["node"].as_str().unwrap_or_default());
    assert!(first["remedy"][0]["paste"].as_str().is_some_and(|command| command.starts_with(&client)), "{first:#}");
}

#[test]
fn stall_and_compare_select_containers_as_collect_does() {
    let sandbox = fake_engine();
    let stall = run(&sandbox, "stall --containers shop-db1 shop-db2 --interval 1s --json");
    assert_eq!(stall.json()["now"][0]["state"], "synced", "{}", stall.text());
    assert!(stall.text().contains("shop-db2 is not running"), "{}", stall.text());
    assert!(run(&sandbox, "compare --containers shop-db1 shop-db2 --json").text().contains("shop-db2 is not running"));
    for command in ["collect", "stall", "compare"] {
        let missing = run_command(sandbox.command().env("PATH", "/nonexistent").args([command, "--compose=podman"]));
        assert!(missing.code == 2 && missing.stderr.contains("cannot run podman"), "{}", missing.stderr);
    }
}

#[test]
fn an_engine_without_compose_is_an_error_that_names_the_alternative() {
    let sandbox = Sandbox::new();
    write_stub(&sandbox, "podman", "echo \"Error: unknown shorthand flag: 'q' in -q\" >&2; exit 125");
    let ran = run(&sandbox, "collect --compose=podman");
    assert!(ran.code == 2 && ran.stderr.contains("--containers=podman NAME"), "{}", ran.stderr);
}

#[test]
fn a_stateful_set_without_pods_is_collected_from_its_claims() {
    let sandbox = Sandbox::new();
    let server = json!({
        "name": "mariadb", "image": "mariadb:11.8", "args": ["--wsrep_new_cluster"], "env": [{"value": "hunter22"}],
        "readinessProbe": {"tcpSocket": {"port": 4567}},
        "livenessProbe": {"exec": {"command": ["clustercheck", "monitor", "hunter23"]}},
        "volumeMounts": [{"name": "data", "mountPath": "/var/lib/mysql"}],
    });
    let spec = json!({
        "replicas": 0, "template": {"spec": {"containers": [server]}},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
    });
    let claims =
        ["data-db-0", "data-db-1", "data-db-2", "data-db-old-0"].map(|name| json!({"metadata": {"name": name}}));
    let set = json!({"metadata": {"name": "db", "namespace": "prod"}, "spec": spec});
    for (kind, items) in
        [("pods", json!([])), ("statefulsets", json!([set])), ("persistentvolumeclaims", json!(claims))]
    {
        sandbox.write(kind, json!({"items": items}).to_string());
    }
    write_stub(
        &sandbox,
        "kubectl",
        r#"[ "$3" = config ] && exec echo zaphod; [ "$3" = get ] || touch changed; cat "$4""#,
    );
    let ran = run(&sandbox, "collect -n prod -o all.tar.gz --json");
    let document = ran.json();
    assert_eq!((ran.code, failures(&document)), (1, vec!["stateful-set-scaled-down"]), "{}", ran.stderr);
    assert_eq!(document["diagnoses"][0]["node"], "db-0, db-1, db-2");
    assert!(
        ["container-bootstrap-flag", "container-probe-port-only"].iter().all(|rule| find(&document, rule).is_some())
    );
    CollectedArchive::open(&sandbox.path("all.tar.gz")).assert_no_secrets(&["hunter2"]);
    assert!(!sandbox.path("changed").exists());
    assert!(run(&sandbox, "runbook all.tar.gz").text().contains("statefulset db -n prod --context zaphod"));
    assert!(!run(&sandbox, "runbook --redact all.tar.gz").text().contains("zaphod"));
}

#[test]
fn an_unreachable_api_server_and_a_missing_permission_are_errors() {
    let sandbox = Sandbox::new();
    let attempt = format!("E1227 04:31:42.555723   11303 memcache.go:265] {}\n", "Unhandled Error ".repeat(15));
    let refusal = "The connection to the server 127.0.0.1:6444 was refused";
    sandbox.write("stderr", format!("{}{refusal}\n", attempt.repeat(5)));
    write_stub(&sandbox, "kubectl", "cat stderr >&2; exit 1");
    for command in ["collect", "stall", "compare"] {
        let ran = run(&sandbox, &format!("{command} -n prod"));
        assert!(ran.code == 2 && ran.stderr.contains(&format!("cannot list the pods: {refusal}")), "{}", ran.stderr);
    }

    write_pod_list(&sandbox);
    sandbox.write("stderr", "Error from server (Forbidden): pods \"db-0\" is forbidden\n");
    write_stub(&sandbox, "kubectl", r#"[ "$3 $4" != "get pods" ] || exec cat pods; cat stderr >&2; exit 1"#);
    for command in ["stall", "compare"] {
        let ran = run(&sandbox, &format!("{command} -n prod"));
        assert!(ran.code == 2 && ran.stderr.ends_with("may create pods/exec\n"), "{}{}", ran.text(), ran.stderr);
    }
}

/// Writes the file `pods`, which lists one pod.
fn write_pod_list(sandbox: &Sandbox) {
    let pod = json!({
        "metadata": {"name": "db-0", "ownerReferences": [{"kind": "StatefulSet", "name": "db"}]},
        "spec": {"containers": [{"name": "mariadb", "image": "mariadb:11.8"}]},
    });
    sandbox.write("pods", json!({"items": [pod]}).to_string());
}

/// containerd closes the input of a command when its error stream ends, and the client then exits without a word.
#[test]
fn the_client_in_a_pod_keeps_its_error_stream_open() {
    let sandbox = Sandbox::new();
    write_pod_list(&sandbox);
    let kubectl = r#"[ "$3" = exec ] || exec cat pods; shift 8; { "$@" 2>&1 >&4 | { cat; touch closed; }; } 4>&1"#;
    write_stub(&sandbox, "kubectl", kubectl);
    write_stub(&sandbox, "mariadb", "sleep 0.3; [ -e closed ] || echo 'ERROR 1045 (28000): Access denied' >&2");
    let ran = run(&sandbox, "stall -n prod --json");
    assert!(ran.text().contains("Access denied"), "{}{}", ran.text(), ran.stderr);
}

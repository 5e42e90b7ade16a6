//! Tests that diagnosis titles name the nodes, that commands use the values found in the logs, and that they fit the
//! platform the logs come from.

use galera_rca_rules::lint;
use galera_rca_rules::placeholder::generic_title;
use serde_json::{Value, json};

use crate::support::{Sandbox, read_sample, repo_root};

const LINE_PREFIX: &str = "2026-11-24  8:00:00 0 ";
const DISK_FULL: &str = "[ERROR] mariadbd: Disk is full writing './binlog.000001' (Errcode: 28 \"No space left on device\"). \
                         Waiting for someone to free space...";

fn first_diagnosis_of_path(path: &str) -> Value {
    Sandbox::new().run_at_root(&["--format=json", path]).json()["diagnoses"][0].take()
}

fn first_diagnosis_of_log(name: &str, log: impl AsRef<[u8]>) -> Value {
    let sandbox = Sandbox::new();
    sandbox.write(name, log);
    sandbox.run(&["--format=json", name]).json()["diagnoses"][0].take()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn check_commands(diagnosis: &Value) -> Vec<&str> {
    diagnosis["verify"].as_array().expect("a list").iter().map(|check| text(&check["run"])).collect()
}

#[test]
fn headline_cause_and_node_agree() {
    let title = "node3 cannot join: node1 and node2 do not trust its CA";
    assert_eq!(first_diagnosis_of_path("samples/tls-untrusted-ca")["title"], title);
    for entry in
        repo_root().join("samples").read_dir().expect("a folder").flatten().filter(|entry| entry.path().is_dir())
    {
        // This directory has several clusters, none of which has a fault.
        if entry.file_name() == "healthy" {
            continue;
        }
        let first = first_diagnosis_of_path(&entry.path().display().to_string());
        for sentence in [text(&first["title"]), text(&first["cause"])] {
            assert!(
                text(&first["node"]).split(", ").any(|node| sentence.contains(node)),
                "{}: {sentence}",
                first["node"]
            );
        }
    }
}

#[test]
fn titles_read_well_without_nodes() {
    for compiled in galera_rca_builtin::rules(&[]).expect("the rules") {
        let title = generic_title(&compiled.rule.title);
        assert!(!["{", "  ", "the the", " :", " 's"].iter().any(|flaw| title.contains(flaw)), "{title}");
    }
    let sandbox = Sandbox::new();
    assert!(!sandbox.run(&["rules", "list"]).text().contains('{'));
    assert!(!sandbox.run(&["explain", "--full", &format!("{LINE_PREFIX}{DISK_FULL}")]).text().contains('{'));
}

#[test]
fn lint_requires_node_names_and_placeholders() {
    let sandbox = Sandbox::new();
    let rule = USER_RULE.replace("The frob", "A peer's frob").replace("uptime", "ls /var/lib/mysql");
    sandbox.write("own/broke.toml", format!("blame = 'peer'{rule}"));
    let mut rules = galera_rca_builtin::rules(&[sandbox.path("")]).expect("rules");
    rules.retain(|compiled| compiled.rule.id == "broke");
    let diagnostics = lint::lint_rules(&rules, &galera_rca_builtin::shared_files()).expect("a lint");
    for expected in ["'a peer' does not identify a node", "must identify it", "use {datadir}"] {
        assert!(diagnostics.iter().any(|diagnostic| diagnostic.text.contains(expected)), "{expected}");
    }
}

#[test]
fn sst_certificate_path_is_taken_from_log() {
    let log = String::from_utf8(read_sample("sst-tls-donor-expired-cert/node1.log")).expect("text");
    assert!(check_commands(&first_diagnosis_of_log("a.log", &log))[0].contains("/node1/sst-cert.pem | "));
    let without_paths =
        log.replace("verify -verbose", "verify").replace("crypting with", "").replace("SSL configuration", "");
    let check = &first_diagnosis_of_log("a.log", &without_paths)["verify"][0];
    assert_eq!(check["missing"], json!(["sst_cert"]));
    assert!(text(&check["lookup_command"]).starts_with("sudo my_print_defaults --mysqld sst"));
    for line in ["Encrypting with cert='/c.pem', key='/k.pem'", "SSL configuration: CA='', CAPATH='', CERT='/c.pem'"] {
        let log = format!("{without_paths}WSREP_SST: [INFO] {line} (20261124 08:11:30.000)\n");
        assert!(check_commands(&first_diagnosis_of_log("a.log", log))[0].contains(" /c.pem | "), "{line}");
    }
}

#[test]
fn a_data_directory_is_never_assumed() {
    let check = &first_diagnosis_of_log("db1.log", format!("{LINE_PREFIX}{DISK_FULL}\n"))["verify"][1];
    assert_eq!(check["lookup_command"], "sudo mariadbd --help --verbose | grep ^datadir", "{check}");
    let log_with_datadir = format!(
        "{LINE_PREFIX}[Note] WSREP: Passing config to GCS: base_dir = /var/lib/mariadb/; \n{LINE_PREFIX}{DISK_FULL}\n"
    );
    assert!(check_commands(&first_diagnosis_of_log("db1.log", log_with_datadir))[0].contains("/var/lib/mariadb"));
}

#[test]
fn a_pod_gets_the_commands_of_kubernetes() {
    let first = first_diagnosis_of_path("tests/incidents/containers/commands-of-a-container");
    let commands = check_commands(&first);
    assert!(
        commands[0].starts_with("kubectl describe pod galera-2 ") && commands[1].contains("logs --previous"),
        "{commands:?}"
    );
    assert!(commands.iter().all(|run| run.starts_with("kubectl ")), "{commands:?}");
}

#[test]
fn commands_are_adapted_to_each_platform() {
    let line = format!("{LINE_PREFIX}{DISK_FULL}\n");
    let docker = json!({ "log": line, "stream": "stderr", "time": "2026-11-24T08:00:00.1Z" }).to_string();
    let cri = format!("2026-11-24T08:00:00.1Z stderr F {line}");
    for (name, log, prefix) in [
        ("db.log", line.clone(), "df "),
        ("db.log", format!("[pod/db-0/pxc] {line}"), "kubectl exec db-0 -c pxc -- df "),
        ("pods/shop_db-1_77/db/0.log", cri.clone(), "kubectl exec db-1 -n shop -- df "),
        ("$(reboot)-1.log", cri, "kubectl exec '<pod>' -- df "),
        ("db.log", format!("galera1  | {line}"), "docker exec galera1 df "),
        ("0123456789abcdef-json.log", docker, "docker exec 0123456789ab df "),
        (
            "db.log",
            format!("2026-11-24 08:00:00+00:00 [Note] [Entrypoint]: Starting\n{line}"),
            "docker exec '<container>' ",
        ),
    ] {
        let first = first_diagnosis_of_log(name, &log);
        assert!(check_commands(&first)[0].starts_with(prefix), "{log}: {:?}", check_commands(&first));
    }
    let percona = first_diagnosis_of_log(
        "db.log",
        format!("2026-11-24T08:00:00.000001Z 0 {}\n", DISK_FULL.replace("] ", "] [MY-000035] [Server] ")),
    );
    assert!(text(&percona["verify"][1]["lookup_command"]).starts_with("sudo mysqld "), "{percona}");
}

#[test]
fn a_redacted_page_names_no_pod() {
    let (sandbox, path) = (Sandbox::new(), "pods/acmeshop_acmedb-1_77/db/0.log");
    sandbox.write(path, format!("2026-11-24T08:00:00.1Z stderr F {LINE_PREFIX}{DISK_FULL}\n"));
    sandbox.run(&["report", "-o", "page.md", path]);
    let page = std::fs::read_to_string(sandbox.path("page.md")).expect("a page");
    assert!(page.contains("kubectl exec") && !page.contains("acme"), "{page}");
}

#[test]
fn command_target_is_node_name_or_address_from_log() {
    for (log, target) in [("own-name", "db1"), ("peer-address", "10.0.0.1")] {
        assert_eq!(
            first_diagnosis_of_path(&format!("tests/incidents/partial-evidence/known-values-asked-for/{log}.log"))["verify"]
                [0]["on"],
            target
        );
    }
}

#[test]
fn pods_are_not_bootstrapped_by_systemd() {
    let sandbox = Sandbox::new();
    for node in 1..=3 {
        let log = String::from_utf8(read_sample(&format!("nobody-bootstrapped/node{node}.log"))).expect("text");
        let lines = log.lines().map(|line| format!("[pod/db-{node}/mariadb] {line}\n"));
        sandbox.write(&format!("db-{node}.log"), lines.collect::<String>());
    }
    let output = sandbox.run(&["bootstrap", "db-1.log", "db-2.log", "db-3.log"]).text();
    assert!(
        output.contains("kubectl exec") && !output.contains("systemctl") && !output.contains("galera_new"),
        "{output}"
    );
}

const USER_RULE: &str = r#"
title = "The frobnicator broke"
severity = "critical"
role = "symptom"
match = [{ text = "frobnicator broke" }]
diagnosis = { cause = "It broke." }
verify = [{ run = "grep -n gearbox {log}", confirms = "it is told" }, { run = "uptime", confirms = "it is short" }]
alternative = [{ cause = "Sand.", check = "grep -n 'sand in' {log}", settled_by = "lines" }]
"#;

/// Returns the first diagnosis for a log that has the messages `before`, followed by a line that matches [`USER_RULE`].
fn diagnose_with_user_rule(before: &[&str]) -> Value {
    let sandbox = Sandbox::new();
    sandbox.write("rules/own/broke.toml", USER_RULE);
    let lines = before.iter().chain(&["frobnicator broke"]).map(|line| format!("{LINE_PREFIX}[Note] {line}\n"));
    sandbox.write("db1.log", lines.collect::<String>());
    sandbox.run(&["--format=json", "--rules=rules", "db1.log"]).json()["diagnoses"][0].take()
}

#[test]
fn grep_of_supplied_log_is_answered_immediately() {
    let first = diagnose_with_user_rule(&["gearbox \x07 rattles", "gearbox --password=geheim"]);
    assert_eq!(first["title"], "db1: The frobnicator broke");
    assert_eq!(check_commands(&first)[0], "uptime", "unanswered checks come first");
    let answer = &first["verify"][1]["answer"];
    assert_eq!(answer["why"], "2 matching lines in the log of db1");
    assert_eq!(answer["output"], json!([format!(r"{LINE_PREFIX}[Note] gearbox \x07 rattles")]));
}

#[test]
fn alternatives_are_decided_only_by_complete_logs() {
    let start = "Starting MariaDB 10.11.19-MariaDB source revision 5843d8 as process 16506";
    let shown = diagnose_with_user_rule(&[start, "sand in it"]);
    assert_eq!(shown["settled"], json!([{ "cause": "Sand.", "holds": true, "why": "db1.log:2" }]));
    assert_eq!(shown["alternatives"], json!([]));
    assert_eq!(diagnose_with_user_rule(&[start])["settled"][0]["holds"], false);
    assert_eq!(diagnose_with_user_rule(&[])["alternatives"][0]["cause"], "Sand.", "an excerpt rules nothing out");
    let long = [vec![start, "sand in it"], vec!["all is well"; 20_000]].concat();
    assert_eq!(diagnose_with_user_rule(&long)["alternatives"][0]["cause"], "Sand.", "nor does the end of a log");
}

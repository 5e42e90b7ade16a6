//! Tests the commands for Kolla-Ansible and OpenStack-Ansible, and the edits of generated option files. The answers for
//! the unchanged incidents are in `suite::diagnoses::incident_table`.
#![cfg(target_os = "linux")]

use assert_cmd::Command;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;

use galera_rca_node::configuration::load::redact_secrets;
use galera_rca_plan::{Action, Plan, Step};
use serde_json::json;

use crate::support::analysis::document_in;
use crate::support::collected::CollectedArchive;
use crate::support::incidents::incident;
use crate::support::{RunOutput, Sandbox, assert_phrases, repo_root, run_command};

const PLAY: &str = "kolla-ansible mariadb-recovery -i";
const EMPTY_FIRST_HOST: &str = "check-socket-hides-running-servers";

/// The unpacked archive of an incident.
struct Site(Sandbox);

impl Site {
    fn of(name: &str) -> Self {
        let (sandbox, file) = (Sandbox::new(), File::open(repo_root().join(incident(name))).expect("an archive"));
        tar::Archive::new(liblzma::read::XzDecoder::new(file)).unpack(sandbox.path("case")).expect("its files");
        Self(sandbox)
    }

    fn edit(&self, file: &str, change: impl FnOnce(String) -> String) {
        let path = self.0.path(&format!("case/{file}"));
        fs::write(&path, change(fs::read_to_string(&path).expect("a file"))).expect("written");
    }

    fn plan(&self) -> Plan {
        document_in(&self.0.path(""), &["case".to_owned()]).plan.expect("a plan")
    }

    /// Returns the runbook as JSON, in which no command is wrapped.
    fn runbook(&self, options: &[&str]) -> String {
        self.0.run(&[&["runbook", "--json", "case"], options].concat()).text()
    }

    fn steps(&self) -> String {
        describe(&self.plan().steps)
    }
}

/// Returns the text and the commands of each step.
fn describe(steps: &[Step]) -> String {
    let mut lines = Vec::new();
    for step in steps {
        lines.push(step.text.clone());
        lines.extend(step.run.iter().chain(step.postcondition.iter().map(|check| &check.run)).map(ToString::to_string));
    }
    lines.join("\n")
}

fn write_stub(sandbox: &Sandbox, name: &str, script: &str) {
    let path = sandbox.write(&format!("bin/{name}"), format!("#!/bin/sh\n{script}\n"));
    fs::set_permissions(path, PermissionsExt::from_mode(0o755)).expect("the test owns the file");
}

fn run_with_stubs(sandbox: &Sandbox, command: &mut Command) -> RunOutput {
    let path = format!("{}:/usr/bin:/bin", sandbox.path("bin").display());
    run_command(command.current_dir(sandbox.path("")).env("PATH", path))
}

#[test]
fn a_log_alone_gets_the_commands_of_kolla_as_an_assumption() {
    let log = incident("kolla-log-gets-package-commands");
    let plan = document_in(repo_root(), std::slice::from_ref(&log)).plan.expect("a plan");
    assert_phrases(
        &describe(&plan.steps),
        &["docker exec", "stop kolla-mariadb-container"],
        &["sudo mariadb", "stop mariadb"],
    );
    assert!(plan.assumption.is_some_and(|text| text.contains("Kolla-Ansible")));
    let chosen = Sandbox::new().run_at_root(&["runbook", "--platform", "systemd", &log]);
    assert_phrases(&chosen.text(), &["stop mariadb"], &["docker"]);
}

#[test]
fn the_file_on_the_host_is_edited_whichever_copy_was_collected() {
    for name in ["edit-is-overwritten-at-each-start", "kolla-misspelled-option"] {
        let expected = ["sed -i", "/etc/kolla/mariadb/galera.cnf", "systemctl start", "/etc/kolla/config"];
        assert_phrases(&Site::of(name).steps(), &expected, &["/etc/mysql/my.cnf"]);
    }
}

#[test]
fn the_recovery_play_follows_the_checks_the_stops_and_the_lasting_change() {
    let site = Site::of("kolla-all-hosts-rebooted");
    assert_phrases(
        &site.steps(),
        &["not Primary", "healthcheck.cnf", "systemctl stop", "--wsrep-recover", PLAY],
        &["-uroot"],
    );
    site.edit("containers/ctl2.node/etc/kolla/mariadb/galera.cnf", |text| text.replace("gcache.size", "gcache.sise"));
    assert_phrases(&site.steps(), &["sed -i", "/etc/kolla/config", PLAY], &[]);
}

#[test]
fn the_recovery_play_is_not_used_without_a_host_or_with_two_histories() {
    let site = Site::of("kolla-all-hosts-rebooted");
    for options in [["--without", "ctl1"], ["--keep", "ctl2"]] {
        assert_phrases(&site.runbook(&options), &["a wsrep_new_cluster", "wsrep_new_cluster$/d"], &[PLAY]);
    }
    for file in ["var/lib/mysql/grastate.dat", "var/log/kolla/mariadb/mariadb.log"] {
        site.edit(&format!("containers/ctl2.node/{file}"), |text| text.replace("c22beba5-", "d33cfcb6-"));
    }
    assert_phrases(&site.runbook(&[]), &["steps"], &[PLAY]);
    assert_phrases(&Site::of("kolla-host-lost").runbook(&[]), &["--without ctl3"], &[PLAY]);
}

#[test]
fn a_bootstrap_container_is_replaced_and_never_started() {
    for name in ["interrupted-recovery-has-no-unit", "kolla-recovery-interrupted"] {
        assert_phrases(&Site::of(name).steps(), &["kolla-ansible reconfigure -i"], &["systemctl", "docker start"]);
    }
}

#[test]
fn a_dump_asks_for_the_password_and_leaves_no_empty_file() {
    let site = Site::of("dump-has-no-password");
    assert_phrases(&site.steps(), &[], &["MARIADB_ROOT_PASSWORD", "cause of the difference"]);
    let mut dump = site.plan().steps.into_iter().find(|step| step.action == Action::Dump).expect("a dump");
    let (command, sandbox) = (dump.run.pop().expect("a command"), Sandbox::new());
    // This drops `docker exec -i mariadb`.
    write_stub(&sandbox, "sudo", r#"shift 4; exec "$@""#);
    write_stub(&sandbox, "mariadb-dump", r#"test "$MYSQL_PWD" = 'a b' && echo rows"#);
    for (password, dumps) in [("wrong", ""), ("a b", "rows\n"), ("wrong", "rows\n")] {
        let script = format!("echo '{password}' | {command}; find . -name '*.sql' -empty; cat *.sql");
        assert_eq!(run_with_stubs(&sandbox, Command::new("sh").args(["-c", &script])).text(), dumps);
    }
}

#[test]
fn an_empty_second_cluster_is_rejoined_without_a_choice() {
    let site = Site::of(EMPTY_FIRST_HOST);
    let asks = || site.plan().steps.iter().any(|step| step.action == Action::Decide);
    let expected = ["wsrep_desync=ON", "SELECT COUNT(*)", "systemctl stop", "mysql.saved-", "systemctl start"];
    assert_phrases(&site.steps(), &expected, &[]);
    assert!(!asks() && site.plan().assumption.is_some_and(|text| text.contains("OpenStack-Ansible")));
    site.edit("ctl1.node/host-facts.tsv", |text| text.replace("\t#tmp\t", "\tkeystone\t"));
    assert!(asks(), "it has a database");
    site.edit("ctl1.node/host-facts.tsv", |text| text.replace("data-entry", "unknown"));
    assert!(asks(), "nothing proves that it is empty");
}

#[test]
fn the_layout_or_a_header_says_where_an_edit_lasts() {
    let marker = "path\t6 found\npath\t/etc/ansible/facts.d/openstack_ansible.fact\tfile\troot\troot\t644\t1";
    for (header, has_marker, place) in [
        ("", true, Some("galera_cluster_cnf_overrides")),
        ("#\n# Ansible managed: hunter2", false, Some("or Ansible undoes")),
        ("### MANAGED BY PUPPET ###", false, Some("or Puppet undoes")),
        ("# Generated by Chef for hunter2", false, Some("or Chef undoes")),
        ("; This file is managed by Salt.\n# password=hunter2", false, Some("or Salt undoes")),
        ("# This file is not managed by Puppet.", false, None),
        ("[client]\n# The salt was generated by hand.", false, None),
    ] {
        let site = Site::of(EMPTY_FIRST_HOST);
        site.edit("ctl1.node/etc/mysql/conf.d/cluster.cnf", |text| {
            let text = text.replace("gcache.size", "gcache.sise").replace("openstack_galera_cluster", "shop");
            let collected = redact_secrets(&format!("{header}\n{text}"));
            assert!(!collected.contains("hunter2") && redact_secrets(&collected) == collected);
            collected
        });
        if has_marker {
            site.edit("ctl1.node/host-facts.tsv", |text| text.replace("path\t5 found", marker));
        }
        let steps = site.steps();
        assert_phrases(&steps, &Vec::from_iter(["cluster.cnf"].into_iter().chain(place)), &[]);
        assert_eq!(steps.matches("undoes it").count(), usize::from(place.is_some()), "{steps}");
    }
}

/// Creates a host with a running bootstrap container. `docker exec` maps `/etc/mysql` to the sandbox, and the client
/// records its first argument in `logins` and is refused.
fn fake_host() -> Sandbox {
    let sandbox = Sandbox::new();
    let container = json!([{
        "Name": "/mariadb",
        "State": {"Status": "running", "Running": true},
        "Config": {"Image": "mariadb-server", "Cmd": ["kolla_start"], "Env": ["A=hunter2", "BOOTSTRAP_ARGS=--wsrep-new-cluster"]},
        "Mounts": [
            {"Type": "bind", "Source": "/etc/kolla/mariadb", "Destination": "/var/lib/kolla/config_files"},
            {"Type": "volume", "Name": "mariadb", "Source": sandbox.path("volume"), "Destination": "/var/lib/mysql"},
        ],
    }]);
    sandbox.write("container.json", container.to_string());
    sandbox.write("healthcheck.cnf", "");
    sandbox.write("volume/ibdata1", "");
    let engine = r#"case $1 in container) cat container.json;;
        logs) echo '2027-01-02  8:00:05 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)';;
        exec) shift 3; export KOLLA_CONFIG_STRATEGY=COPY_ALWAYS; map='s,/etc/mysql/healthcheck,healthcheck,'
              [ $# = 1 ] && { sed -u "$map" | sh; exit; }
              for word; do shift; set -- "$@" "$(printf %s "$word" | sed "$map")"; done; exec "$@";; esac"#;
    write_stub(&sandbox, "docker", engine);
    write_stub(&sandbox, "mariadb", r#"echo "$1" >> logins; echo 'ERROR 1045 (28000): Access denied' >&2; exit 1"#);
    write_stub(&sandbox, "nft", "echo 'table inet filter {'; echo 'tcp dport 4444 drop'; echo '}'");
    write_stub(&sandbox, "sudo", "echo 'sudo: not allowed' >&2; exit 1");
    let cat = r#"[ "$1" = /etc/kolla/mariadb/galera.cnf ] || exec /bin/cat "$@"
        printf '[mysqld]\nwsrep_on=ON\nwsrep_sst_auth=root:hunter2\n'"#;
    write_stub(&sandbox, "cat", cat);
    sandbox
}

#[test]
fn collect_logs_in_once_as_the_health_check_and_keeps_the_facts_of_the_host() {
    let sandbox = fake_host();
    let arguments = "collect --containers mariadb --config /nonexistent/my.cnf -o all.tar.gz".split(' ');
    run_with_stubs(&sandbox, sandbox.command().args(arguments));
    let archive = CollectedArchive::open(&sandbox.path("all.tar.gz"));
    archive.assert_no_secrets(&["hunter2"]);
    for (file, text) in [
        ("etc/kolla/mariadb/galera.cnf", "wsrep_on"),
        ("host-facts.tsv", "dport 4444 drop"),
        ("disk.txt", "/volume"),
        ("container.json", "BOOTSTRAP_ARGS"),
    ] {
        assert_phrases(archive.file("mariadb", file), &[text], &[]);
    }
    assert_eq!(fs::read_to_string(sandbox.path("logins")).expect("a login"), "--defaults-file=healthcheck.cnf\n");
}

#[test]
fn stall_does_not_repeat_a_refused_login() {
    let sandbox = fake_host();
    let arguments = "stall --containers mariadb --watch --interval 1s".split(' ');
    run_with_stubs(&sandbox, Command::new("timeout").arg("5").arg(sandbox.command().get_program()).args(arguments));
    assert_eq!(fs::read_to_string(sandbox.path("logins")).expect("a login"), "--defaults-file=healthcheck.cnf\n");
}

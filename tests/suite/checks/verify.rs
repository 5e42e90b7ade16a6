//! Tests `galera-rca verify`: each condition confirms its fault while that exists and refutes it once it is fixed,
//! and verifying changes nothing on the machine.
#![cfg(target_os = "linux")]

mod fixture;
mod trace;

use std::net::TcpListener;

use fixture::VerifyFixture;
use galera_rca_rules::tables::node_conditions;
use serde_json::Value;

use crate::support::conditions::cases;
use crate::support::{RunOutput, assert_phrases};

#[test]
fn unprivileged_conditions_confirm_their_faults_until_those_are_fixed() {
    assert_faults_are_confirmed_until_fixed(VerifyFixture::new());
}

#[test]
#[ignore = "needs root and openssl"]
fn every_condition_confirms_its_fault_until_that_is_fixed() {
    assert_faults_are_confirmed_until_fixed(VerifyFixture::with_all_faults());
}

fn assert_faults_are_confirmed_until_fixed(mut fixture: VerifyFixture) {
    for (fixed, expected) in [(false, "confirmed"), (true, "refuted")] {
        fixture.set_fixed(fixed);
        let output = fixture.run(&["--yes", "--format=json"]);
        let diagnosis = diagnosis_of(&output, "bench");
        for (condition, verify) in fixture.conditions().iter().zip(diagnosis["verify"].as_array().expect("checks")) {
            assert_eq!(verify["answer"]["result"], expected, "{condition}: {}", verify["answer"]);
        }
        assert_eq!(diagnosis["verified"]["result"], expected);
        assert_eq!(output.code, 1, "the node has not joined, whatever has become of the cause");
    }
}

fn diagnosis_of(output: &RunOutput, rule: &str) -> Value {
    let document = output.json();
    let found = document["diagnoses"].as_array().into_iter().flatten().find(|diagnosis| diagnosis["rule"] == rule);
    found.unwrap_or_else(|| panic!("no {rule}: {}{}", output.text(), output.stderr)).clone()
}

#[test]
fn a_refuted_fault_of_a_node_in_service_is_no_failure() {
    let fixture = VerifyFixture::new();
    let log = "2024-01-01  9:00:00 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)\n\
               2024-01-01  9:00:01 0 [ERROR] WSREP: everything is wrong\n";
    for (condition, code) in [("confirmed_by", 1), ("refuted_by", 0)] {
        let check = format!("run = \"grep -c wrong {{log}} | head -n1\"\nconfirms = 'x'\n{condition} = '^1$'");
        fixture.write_rule(&format!("[[match]]\ntext = 'is wrong'\n[[verify]]\n{check}\n"));
        let output = fixture.run_with_log(log, &["--yes"]);
        assert_eq!(output.code, code, "{}", output.text());
    }
}

#[test]
fn fixture_covers_every_condition_with_a_decision() {
    // These have their own tests, which need a running process, a list of peers, or several hosts.
    let mut tested_elsewhere = Vec::from_iter(cases().into_iter().map(|case| case.condition));
    tested_elsewhere.push("server-running".to_owned());
    let fixture = VerifyFixture::new();
    let tested = [fixture.conditions(), fixture.certificate_and_disk_conditions()].concat();
    for (id, _) in node_conditions().iter().filter(|(_, condition)| condition.decided_by.is_some()) {
        let is_tested = tested.iter().any(|text| text.split(' ').next() == Some(id));
        assert!(is_tested || tested_elsewhere.contains(id), "{id}");
    }
}

#[test]
fn manual_documents_every_condition_with_a_check() {
    let manual =
        std::fs::read_to_string(crate::support::repo_root().join("docs/reference/rules.md")).expect("the manual");
    for (id, condition) in node_conditions().iter().filter(|(_, condition)| condition.check.is_some()) {
        let usage = [std::slice::from_ref(id), &condition.arguments].concat().join(" ");
        assert!(manual.contains(&format!("| `{usage}` | {} |", condition.requirement)), "{id}");
    }
}

#[test]
fn a_missing_privilege_or_program_rules_out_nothing() {
    let mut fixture = VerifyFixture::new();
    fixture.set_fixed(true);
    let programs = ["getent", "ip", "mariadb", "namei", "ss", "stat"];
    programs.into_iter().for_each(|name| fixture.install_failing_stub(name, "Permission denied"));

    let diagnosis = diagnosis_of(&fixture.run(&["--yes", "--format=json"]), "bench");
    let needs_no_program = ["option", "installed", "same-cluster-name", "group-port-open", "group-port-answers"];
    for check in diagnosis["verify"].as_array().expect("checks") {
        let id = check["condition"].as_str().expect("a condition");
        let expected = if needs_no_program.iter().any(|part| id.contains(part)) { "refuted" } else { "unclear" };
        assert_eq!(check["answer"]["result"], expected, "{check}");
    }
    assert_eq!(diagnosis["verified"]["result"], "unclear");
}

#[test]
fn an_alternative_becomes_the_cause_only_if_the_usual_one_is_refuted() {
    let fixture = VerifyFixture::new();
    let (unreadable, root) = (fixture.path("srv/unreadable"), fixture.path("srv"));
    for (usual_file, title, repair) in [
        ("open", "The server on node1 may not read a file", "Let the server's user read"),
        ("missing", "All is wrong", "Create it"),
    ] {
        fixture.write_rule(&format!(
            "[[match]]\ntext = 'is wrong'\n[[verify]]\ncondition = 'file-exists {}/{usual_file}'\n\
             [[alternative]]\ncause = 'It is private.'\ncondition = 'file-readable {}'\n\
             [[remedy]]\nstep = 'Create it.'\nrisk = 'low'\n",
            root.display(),
            unreadable.display()
        ));
        let output = fixture.run(&["--yes", "--brief", "--width=400"]);
        assert_phrases(&output.text(), &[title, "Confirmed:", repair], &[]);
    }
}

#[test]
fn a_listener_on_one_address_takes_the_client_port_of_all_addresses() {
    let fixture = VerifyFixture::new();
    let taken = fixture.conditions().into_iter().find(|condition| condition.starts_with("port-free")).expect("a port");
    fixture.write_conditions_rule(std::slice::from_ref(&taken));
    let port = taken.trim_start_matches("port-free ");
    for (bind_address, expected) in [("0.0.0.0", "confirmed"), ("192.0.2.1", "refuted")] {
        fixture.write_options(&format!("wsrep_node_address = 192.0.2.1\nport = {port}\nbind-address = {bind_address}"));
        let answer = result_for(&fixture, "2024-01-01  9:00:01 0 [ERROR] WSREP: everything is wrong\n", "bench");
        assert_eq!(answer["result"], expected, "{bind_address}: {answer}");
    }
}

#[test]
fn only_the_names_of_peers_count_as_resolved() {
    let fixture = VerifyFixture::new();
    fixture.write_conditions_rule(&["peer-names-resolve".to_owned()]);
    for (peers, expected) in
        [("no-such-host.invalid,localhost", "confirmed"), ("no-such-host.invalid,192.0.2.1", "refuted")]
    {
        fixture.write_options(&format!("wsrep_node_address = 127.0.0.1\nwsrep_cluster_address = gcomm://{peers}"));
        let answer = result_for(&fixture, "2024-01-01  9:00:01 0 [ERROR] WSREP: everything is wrong\n", "bench");
        assert_eq!(answer["result"], expected, "{peers}: {answer}");
    }
}

#[test]
fn no_host_is_contacted_without_consent() {
    let sandbox = crate::support::Sandbox::new();
    for (option, code) in [("--dry-run", 0), ("--brief", 2)] {
        let output = sandbox.run(&["verify", "--ssh", "admin@db1.invalid", option]);
        assert_eq!(output.code, code, "{}", output.stderr);
        assert!(
            output.text().starts_with("PLAN      Over SSH, on admin@db1.invalid") && !output.stderr.contains("ssh")
        );
    }
}

#[test]
fn file_unchanged_since_the_error_refutes_nothing() {
    let fixture = VerifyFixture::new();
    let readable = fixture.path("srv/open").display().to_string();
    fixture.write_rule(&format!(
        "[[match]]\ntext = 'it was refused'\n[[verify]]\ncondition = 'file-readable {readable}'\n"
    ));
    for (year, expected) in [(2024, "refuted"), (2090, "unclear")] {
        let log = format!("{year}-01-01  9:00:00 0 [ERROR] WSREP: it was refused\n");
        let answer = &fixture.run_with_log(&log, &["--yes", "--format=json"]).json()["diagnoses"][0]["verified"];
        assert_eq!(answer["result"], expected, "{answer}");
    }
}

#[test]
fn running_server_is_detected() {
    let fixture = VerifyFixture::new();
    let verify_condition = |condition: &str| {
        fixture.write_conditions_rule(&[condition.to_owned()]);
        let document = fixture.run(&["--yes", "--format=json"]).json();
        let diagnoses = document["diagnoses"].as_array().expect("a list").clone();
        let diagnosis = diagnoses.into_iter().find(|candidate| candidate["rule"] == "bench").expect("the rule");
        diagnosis["verified"]["result"].as_str().expect("a word").to_owned()
    };
    assert_eq!(verify_condition("server-running"), "confirmed");
    let _server = fixture.spawn_fake_server();
    assert_eq!(verify_condition("server-running"), "refuted");
}

#[test]
fn client_options_are_passed_as_single_words() {
    let fixture = VerifyFixture::new();
    fixture
        .write_rule("[[match]]\ntext = 'is wrong'\n[[verify]]\nrun = 'mariadb -e \"SHOW STATUS\"'\nconfirms = 'x'\n");
    let (login, socket) = (fixture.path("login.cnf"), fixture.path("other.sock"));
    std::fs::write(&login, "[client]\npassword = hunter2\n").expect("the sandbox is writable");
    let options = ["--dry-run", "--width=1000", "-u", "a --host=b", "-S", "other.sock", "--defaults-file", "login.cnf"];
    let output = fixture.run_with_log("2024-01-01  9:00:01 0 [ERROR] WSREP: all is wrong\n", &options);
    let plan = output.text();
    let expected = format!("--defaults-file={} --socket={} --user='a --host=b'", login.display(), socket.display());
    assert!(plan.contains(&expected), "{plan}{}", output.stderr);
    assert!(!plan.contains("--no-defaults") && !plan.contains("hunter2"), "{plan}");
}

#[test]
fn nothing_runs_without_consent() {
    let fixture = VerifyFixture::new();
    let unconfirmed = fixture.run(&[]);
    assert_eq!(unconfirmed.code, 2);
    assert!(
        unconfirmed.text().contains("The file exists.") && unconfirmed.stderr.contains("--yes"),
        "{}{}",
        unconfirmed.text(),
        unconfirmed.stderr
    );
    let dry_run = fixture.run(&["--dry-run"]);
    assert_eq!((dry_run.code, dry_run.text()), (0, unconfirmed.text()));
}

#[test]
fn conditions_about_another_node_are_not_checked() {
    let fixture = VerifyFixture::new();
    let output = fixture.run_as("db9", &["--yes", "--format=json"]);
    let diagnosis = &output.json()["diagnoses"][0];
    let answers = diagnosis["verify"].as_array().expect("checks");
    assert!(
        answers
            .iter()
            .all(|verify| !["confirmed", "refuted"].contains(&verify["answer"]["result"].as_str().expect("a word")))
    );
    assert_eq!(output.code, 1);
}

#[test]
fn log_text_cannot_inject_commands() {
    let fixture = VerifyFixture::new();
    let marker = fixture.path("mark");
    let hostile = [
        format!("$(touch {})", marker.display()),
        format!("'; touch {}; '", marker.display()),
        format!("x\"`touch {}`", marker.display()),
        format!("-x; touch {}", marker.display()),
        format!("/etc/passwd | tee {}", marker.display()),
    ];
    let log: String =
        hostile.iter().map(|text| format!("2024-01-01  9:00:00 0 [ERROR] WSREP: hostile <{text}>\n")).collect();
    for run in ["ls -l {text}", "cat {text} | head -n1", "grep -rn {text} /etc/hostname", "mariadb -e 'SELECT {text}'"]
    {
        fixture.write_rule(&format!(
            "[[match]]\nregex = 'hostile <(?<text>[^>]*)>'\n[[verify]]\nrun = \"{run}\"\nconfirms = \"x\"\n"
        ));
        let output = fixture.run_with_log(&log, &["--yes", "--format=json"]);
        assert_eq!(output.json()["diagnoses"][0]["rule"], "bench", "{}", output.stderr);
        assert!(!marker.exists(), "{run}");
    }
}

#[test]
fn command_output_decides_the_result_and_is_shown() {
    let fixture = VerifyFixture::new();
    let rule =
        "[[match]]\ntext = 'is wrong'\n[[verify]]\nrun = \"grep -c 'is wrong' {log} | head -n1\"\nconfirms = 'x'\n";
    for (condition, expected) in
        [("confirmed_by = '^1$'", "confirmed"), ("refuted_by = '^1$'", "refuted"), ("", "unclear")]
    {
        fixture.write_rule(&format!("{rule}{condition}\n"));
        let output = fixture.run(&["--yes", "--format=json"]);
        let answer = &diagnosis_of(&output, "bench")["verify"][0]["answer"];
        assert_eq!((&answer["result"], &answer["output"][0]), (&expected.into(), &"1".into()), "{answer}");
    }
}

#[test]
fn plan_shows_the_complete_command() {
    let fixture = VerifyFixture::new();
    fixture.install_echo_client();
    fixture
        .write_rule("[[match]]\ntext = 'is wrong'\n[[verify]]\nrun = 'mariadb -e \"SHOW STATUS\"'\nconfirms = 'x'\n");
    let output = fixture.run(&["--yes", "--format=json"]);
    let document = output.json();
    let arguments: Vec<&str> = document["diagnoses"][0]["verify"][0]["answer"]["output"]
        .as_array()
        .expect("lines")
        .iter()
        .filter_map(Value::as_str)
        .collect();
    assert_eq!((arguments.first(), arguments.last()), (Some(&"--no-defaults"), Some(&"SHOW STATUS")));
    assert!(arguments.iter().any(|word| word.contains("max_statement_time = 2")), "{arguments:?}");
    let plan = output.stderr.replace('\'', "");
    assert!(plan.contains(&format!("mariadb {}", arguments.join(" "))), "{arguments:?}\n{plan}");
}

#[test]
fn option_file_named_in_a_log_is_ignored_if_others_can_write_it() {
    let fixture = VerifyFixture::new();
    fixture.install_echo_client();
    fixture
        .write_rule("[[match]]\ntext = 'is wrong'\n[[verify]]\nrun = 'mariadb -e \"SHOW STATUS\"'\nconfirms = 'x'\n");
    let other = fixture.path("other");
    std::fs::create_dir(&other).expect("the sandbox is writable");
    std::fs::write(other.join("my.cnf"), format!("[mysqld]\nsocket={}/s.sock\n", other.display()))
        .expect("the sandbox is writable");
    let log = format!(
        "2024-01-01  9:00:00 0 [Note] WSREP: Running: 'wsrep_sst_rsync --role 'donor' --address '127.0.0.1:4444/rsync_sst' \
         --datadir '{}/' --defaults-file '{}/my.cnf' --gtid 'x:1''\n2024-01-01  9:00:01 0 [ERROR] WSREP: all is wrong\n",
        fixture.path("srv/data").display(),
        other.display()
    );
    for (mode, is_used) in [(0o755, true), (0o777, false)] {
        std::fs::set_permissions(&other, std::os::unix::fs::PermissionsExt::from_mode(mode))
            .expect("the test owns the directory");
        let output = fixture.run_without_option_file(&log, &["--yes", "--format=json"]);
        assert_eq!(output.text().contains("/other/s.sock"), is_used, "{mode:o}: {}{}", output.text(), output.stderr);
    }
}

#[test]
fn private_file_is_not_shown() {
    let fixture = VerifyFixture::new();
    let secret = fixture.write_private_file("the password is xyzzy");
    fixture.write_rule(
        "[[match]]\nregex = 'hostile <(?<text>[^>]*)>'\n[[verify]]\nrun = \"cat {text}\"\nconfirms = \"x\"\n",
    );
    let log = format!("2024-01-01  9:00:00 0 [ERROR] WSREP: hostile <{}>\n", secret.display());
    let output = fixture.run_with_log(&log, &["--yes", "--format=json"]);
    assert!(output.text().contains("check it manually") && !output.text().contains("xyzzy"), "{}", output.text());
}

#[test]
#[ignore = "needs root, openssl and strace"]
fn verify_writes_no_file_and_signals_no_other_process() {
    let trace = trace::SyscallTracer::new();
    let mut fixture = VerifyFixture::with_all_faults();
    for fixed in [false, true] {
        fixture.set_fixed(fixed);
        fixture.add_commands(&trace::representative_commands(&fixture.path("")));
        fixture.use_real_programs();
        let calls = trace.run(&fixture.command(&["--yes", "--format=json"]));
        assert_eq!(trace::violations(&calls), Vec::<&String>::new());
        assert!(calls.iter().filter(|call| call.contains("execve(")).count() > 30, "programs have run");
    }
}

#[test]
fn refuted_diagnosis_is_ranked_last() {
    let fixture = VerifyFixture::new();
    fixture.write_rule("[[match]]\ntext = 'everything is wrong'\n[[verify]]\ncondition = 'file-exists /'\n");
    let output = fixture.run(&["--yes", "--format=json"]);
    let document = output.json();
    let ranks: Vec<&Value> =
        document["diagnoses"].as_array().expect("a list").iter().map(|diagnosis| &diagnosis["rank"]).collect();
    assert_eq!(ranks, (1..=ranks.len()).collect::<Vec<_>>());
    let last = document["diagnoses"].as_array().and_then(|diagnoses| diagnoses.last()).expect("a diagnosis");
    assert_eq!((&last["rule"], last["confidence"].as_f64()), (&"bench".into(), Some(0.01)));
}

/// Returns the log of a start with the option `innodb_wrong`, which fails in `year`.
fn start_with_unknown_option(year: u32) -> String {
    format!(
        "{year}-01-01  9:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 200\n\
         {year}-01-01  9:00:00 0 [Note] WSREP: Loading provider /usr/lib/galera/libgalera_smm.so initial position: 0:-1\n\
         {year}-01-01  9:00:01 0 [ERROR] /usr/sbin/mariadbd: unknown variable 'innodb_wrong=1'\n\
         {year}-01-01  9:00:01 0 [ERROR] Aborting\n"
    )
}

/// Runs `verify` on `log`, and returns the result for the diagnosis of `rule`.
fn result_for(fixture: &VerifyFixture, log: &str, rule: &str) -> Value {
    diagnosis_of(&fixture.run_with_log(log, &["--yes", "--format=json"]), rule)["verified"].clone()
}

#[test]
fn a_node_that_is_down_stays_a_failure_after_its_cause_is_ruled_out() {
    let fixture = VerifyFixture::new();
    fixture.write_options("");
    let log = start_with_unknown_option(2024);
    assert_eq!(result_for(&fixture, &log, "server-variable-unknown")["result"], "refuted");

    let output = fixture.run_with_log(&log, &["--yes", "--brief"]);
    assert_eq!(output.code, 1);
    assert_phrases(&output.text(), &["FAILURE", "the cause is gone or unknown", "Ruled out"], &[]);
}

#[test]
fn an_option_that_no_file_has_is_ruled_out_only_if_nothing_else_can_pass_it() {
    // No option file has changed since an error in the future.
    let log = start_with_unknown_option(2090);
    for (unit, expected) in [
        (None, "unclear"),
        (Some("Environment="), "refuted"),
        (Some("Environment=MYSQLD_OPTS=--innodb-wrong=1"), "confirmed"),
        (Some("EnvironmentFiles=/etc/default/mariadb (ignore_errors=yes)"), "unclear"),
    ] {
        let fixture = VerifyFixture::new();
        fixture.write_options("");
        unit.inspect(|properties| fixture.install_unit(properties));
        let answer = result_for(&fixture, &log, "server-variable-unknown");
        assert_eq!(answer["result"], expected, "{unit:?}: {answer}");
    }
}

#[test]
fn peers_are_recognized_by_their_addresses() {
    let fixture = VerifyFixture::new();
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let open = listener.local_addr().expect("an address").port();
    let closed = 1;
    let log = |peers: &str| {
        format!(
            "2024-01-01  9:00:00 0 [Note] WSREP: gcomm: connecting to group 'prod', peer '{peers}'\n\
             2024-01-01  9:00:01 0 [ERROR] WSREP: everything is wrong\n"
        )
    };
    let (logged_peer, own_address) = (format!("127.0.0.1:{closed}"), format!("wsrep_node_address = 127.0.0.1:{open}"));

    // The condition's argument, the peers of the failed start, the present peers, a further option, and the observation.
    let by_name = format!("localhost:{closed}");
    let with_open_port = format!("{logged_peer},localhost:{open}");
    let cases = [
        (&*logged_peer, &*by_name, &*by_name, "", "is stopped"),
        (&logged_peer, "192.0.2.1:", "192.0.2.1", "", "is stopped"),
        (&logged_peer, &by_name, "192.0.2.1", "", "no longer lists 127.0.0.1"),
        ("", &with_open_port, &with_open_port, &own_address, "is stopped"),
        ("", &with_open_port, &with_open_port, "", "is open"),
    ];
    for (argument, old_peers, peers, option, expected) in cases {
        fixture.write_conditions_rule(&[format!("group-port-open {argument}").trim_end().to_owned()]);
        fixture.write_options(&format!("wsrep_cluster_address = gcomm://{peers}\n{option}"));
        let answer = result_for(&fixture, &log(old_peers), "bench");
        assert!(answer["why"].as_str().is_some_and(|why| why.ends_with(expected)), "{argument}, {peers}: {answer}");
        // A refused connection proves no firewall, because the peer may be stopped.
        assert_eq!(answer["result"], if expected.contains("no longer") { "refuted" } else { "unclear" });
    }

    let output = fixture.run_with_log(&log(&with_open_port), &["--yes", "--format=json", "--no-port-probes"]);
    let why = diagnosis_of(&output, "bench")["verified"]["why"].to_string();
    assert_eq!(why.matches("was not tested").count(), 2, "{why}");
    listener.set_nonblocking(true).expect("a socket");
    assert!(listener.accept().is_err(), "the listener has received a connection");
}

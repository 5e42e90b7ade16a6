//! Tests `--format nagios`, by itself and as a plugin of a real Nagios.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::support::prerequisites::require_root;
use crate::support::{Sandbox, read_sample};

/// The arguments of a check, its state, and its exit status.
const CHECKS: [(&str, &str, i32); 8] = [
    ("recovered", "OK", 0),
    ("warning", "WARNING", 1),
    ("failure", "CRITICAL", 2),
    ("failure missing.log", "CRITICAL", 2),
    ("recovered missing.log", "UNKNOWN", 3),
    ("missing.log", "UNKNOWN", 3),
    ("empty.log", "UNKNOWN", 3),
    ("--no-such-option", "UNKNOWN", 3),
];

fn sandbox_with_logs() -> Sandbox {
    let sandbox = Sandbox::new();
    for (name, sample) in
        [("recovered", "kill9-one-restart"), ("warning", "gcache-too-small"), ("failure", "tls-untrusted-ca")]
    {
        for log in ["node1.log", "node2.log", "node3.log"] {
            sandbox.write(&format!("{name}/{log}"), read_sample(&format!("{sample}/{log}")));
        }
    }
    sandbox.write("empty.log", "");
    sandbox
}

#[test]
fn every_result_is_one_line_with_the_exit_status_of_a_plugin() {
    let sandbox = sandbox_with_logs();
    for (arguments, state, status) in CHECKS.into_iter().chain([("a|b\nc.log", "UNKNOWN", 3)]) {
        let output = sandbox.run(&Vec::from_iter(["--format", "nagios"].into_iter().chain(arguments.split(' '))));
        let text = output.text();
        assert!(text.starts_with(&format!("GALERA {state} - ")) && !text.contains('|'), "{arguments}: {text}");
        assert_eq!((text.lines().count(), output.code), (1, status), "{arguments}");
    }
}

#[test]
#[ignore = "needs root and nagios4-core"]
fn nagios_reads_each_state() {
    require_root();
    let sandbox = sandbox_with_logs();
    // Nagios runs its plugins as its own user, who may have no access to the build directory.
    fs::copy(env!("CARGO_BIN_EXE_galera-rca"), sandbox.path("galera-rca")).expect("copied");
    fs::set_permissions(sandbox.path(""), fs::Permissions::from_mode(0o777)).expect("changed");
    let directory = sandbox.path("").display().to_string();
    let mut objects = format!(
        "define command {{\ncommand_name galera\ncommand_line cd {directory} && ./galera-rca --format nagios $ARG1$\n}}\n\
         define host {{\nhost_name db\nmax_check_attempts 1\n}}\n\
         define contact {{\ncontact_name nobody\nhost_notification_commands galera\nservice_notification_commands galera\n}}\n"
    );
    for (arguments, ..) in CHECKS {
        objects += &format!(
            "define service {{\nhost_name db\nservice_description {arguments}\ncheck_command galera!{arguments}\n\
             max_check_attempts 1\ncheck_interval 20\nstalking_options o,w,u,c\n}}\n"
        );
    }
    sandbox.write("cfg_file", objects);
    let mut settings = format!(
        "interval_length=1\nuse_syslog=0\ncheck_for_updates=0\ncheck_external_commands=0\ncheck_result_path={directory}\n"
    );
    for file in ["cfg_file", "log_file", "status_file", "object_cache_file", "temp_file", "lock_file", "query_socket"] {
        settings += &format!("{file}={directory}/{file}\n");
    }
    let mut nagios = Command::new("/usr/sbin/nagios4");
    let mut nagios =
        nagios.arg(sandbox.write("nagios.cfg", settings)).stdout(Stdio::null()).spawn().expect("nagios4-core");
    let read_log = || fs::read_to_string(sandbox.path("log_file")).unwrap_or_default();
    let has_all_results = || {
        CHECKS.iter().all(|(arguments, state, _)| {
            read_log().contains(&format!("db;{arguments};{state};HARD;1;GALERA {state} - "))
        })
    };
    let deadline = Instant::now() + Duration::from_secs(180);
    while !has_all_results() && Instant::now() < deadline && nagios.try_wait().expect("a status").is_none() {
        std::thread::sleep(Duration::from_millis(500));
    }
    let _ = (nagios.kill(), nagios.wait());
    assert!(has_all_results(), "{}", read_log());
}

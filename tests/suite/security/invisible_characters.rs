//! Tests that invisible Unicode characters never reach the output. Every command runs in every format, with such
//! characters wherever a log, option file, status, file name or argument can hold text.

use std::fs;

use proptest::prelude::*;

use crate::support::{Sandbox, assert_terminal_safe, read_sample};

/// Generates direction marks, joiners, tags, fillers and variation selectors. Control characters are left out, because
/// not every argument can contain them.
const INVISIBLE_CHARS_PATTERN: &str = r"[\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]{2,6}";

/// Writes three logs with `hidden` inserted into file names, one node's name, paths and peer names, and returns the
/// file names.
fn write_logs(sandbox: &Sandbox, hidden: &str) -> Vec<String> {
    let hostile_name = format!("no{hidden}de3");
    let mut names = Vec::new();
    for node in 1..=3 {
        let text = String::from_utf8(read_sample(&format!("tls-untrusted-ca/node{node}.log"))).expect("UTF-8");
        let mut text = text.replace("node3", &hostile_name).replace("/etc/", &format!("/e{hidden}tc/"));
        for line in [
            format!(
                "[ERROR] WSREP: Bad value '/x/{hostile_name}' for SSL parameter 'socket.ssl_key': 2: 'error:2:x:y:z'"
            ),
            format!("[ERROR] WSREP: Unrecognized parameter '{hostile_name}'"),
            format!("[Note] WSREP: gcomm: connecting to group '{hostile_name}', peer '{hostile_name}:4567'"),
            format!("[Warning] Access denied for user '{hostile_name}'@'{hostile_name}' (using password: YES)"),
            format!("[ERROR] WSREP: nobody knows {hostile_name}"),
        ] {
            text.push_str(&format!("2026-11-24  9:59:59 0 {line}\n"));
        }
        let name = format!("{node}{hidden}.log");
        sandbox.write(&name, text);
        names.push(name);
    }
    names
}

fn assert_all_harmless(hidden: &str) {
    let sandbox = Sandbox::new();
    let logs = write_logs(&sandbox, hidden);
    let logs: Vec<&str> = logs.iter().map(String::as_str).collect();
    let name = format!("no{hidden}de3");
    let options = format!("{hidden}.cnf");
    let provider = format!("socket.ssl_key=/k{hidden}ey;{name}=1;gcache.size={name}");
    sandbox.write(
        &options,
        format!(
            "[mysqld]\nwsrep_on=ON\nwsrep_provider=/usr/lib/{name}.so\nwsrep_node_name={name}\nwsrep_{name}=1\n\
             wsrep_cluster_address=gcomm://{name},b\nwsrep_provider_options=\"{provider}\"\nwsrep_sst_method={name}\n\
             !include {name}\n"
        ),
    );
    sandbox.write("status.txt", format!("wsrep_node_name\t{name}\nwsrep_cluster_status\t{name}\nwsrep_ready\tOFF\n"));
    sandbox.write(&format!("rules/{hidden}.toml"), format!("id = \"{name}\"\n"));
    let line = format!("2026-11-24  9:59:59 0 [ERROR] WSREP: Unrecognized parameter '{name}'");
    let to_strings = |words: &[&str]| words.iter().map(ToString::to_string).collect::<Vec<_>>();
    let mut commands: Vec<Vec<String>> = Vec::new();
    let mut add = |words: &[&str], formats: &[&str], inputs: &[&str]| {
        for format in formats {
            commands.push(to_strings(&[words, &["--format", format], inputs].concat()));
        }
    };
    add(&["analyze"], &["text", "json", "ndjson", "markdown"], &logs);
    add(&["incidents"], &["text", "json", "markdown", "csv"], &logs);
    add(&["timeline", "--all"], &["text", "json", "ndjson"], &logs);
    add(&["whois", &name], &["text", "json", "ndjson"], &logs);
    add(&["whois", &format!("x{name}")], &["text", "json"], &logs);
    add(&["explain", &line], &["text", "json"], &[]);
    add(&["explain", "--full", &line], &["text"], &[]);
    add(&["runbook"], &["text", "markdown", "json"], &logs);
    add(&["bootstrap"], &["text", "json"], &logs);
    add(&["verify", "--dry-run"], &["text", "json"], &logs);
    add(&["check"], &["text", "json", "ndjson", "markdown"], &[&options, "status.txt", logs[0]]);
    add(&["follow", "--from", "start", "--timeout", "1"], &["text", "ndjson"], &logs);
    for words in [
        &["check", "--request", &options][..],
        &["rules", "lint", "rules"],
        &["rules", "test", &name],
        &["rules", "show", &name],
        &["explain", &format!("no-{hidden}")],
        &["runbook", &name],
        &["analyze", &name],
        &["analyze", "--since", &name, logs[0]],
        &["report", "-o", &name, logs[0]],
        &["redact", &name],
        &[&format!("--{name}")],
    ] {
        commands.push(to_strings(words));
    }
    for arguments in &commands {
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        let ran = sandbox.run(&arguments);
        assert!(!ran.stdout.is_empty() || !ran.stderr.is_empty(), "{arguments:?} says nothing");
        assert_terminal_safe(&ran.stdout, &format!("{arguments:?}"));
        assert_terminal_safe(ran.stderr.as_bytes(), &format!("messages of {arguments:?}"));
    }
    for extension in ["html", "md", "json", "txt"] {
        let report = format!("report.{extension}");
        let ran = sandbox.run(&[&["report", "--redact=off", "-o", &report], &logs[..]].concat());
        assert_terminal_safe(&fs::read(sandbox.path(&report)).unwrap_or_else(|_| panic!("{}", ran.stderr)), &report);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3, failure_persistence: None, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    fn invisible_characters_reach_no_output(hidden in INVISIBLE_CHARS_PATTERN) {
        assert_all_harmless(&hidden);
    }
}

#[test]
fn command_omits_path_with_invisible_characters() {
    let sandbox = Sandbox::new();
    let line = "2026-11-24  7:52:31 0 [ERROR] WSREP: Bad value '/x/a\u{202e}b\u{e0061}c' for SSL parameter \
                'socket.ssl_key': -2147483646: 'error:FFFFFFFF80000002:system library::No such file or directory'\n";
    sandbox.write("db1.log", line);
    let document = sandbox.run(&["--format", "json", "db1.log"]).json();
    let first = &document["diagnoses"][0];
    assert!(first["cause"].as_str().is_some_and(|cause| cause.contains(r"/x/a\u{202e}b\u{e0061}c")), "{first}");
    let command = first["verify"][0]["run"].as_str().expect("a command");
    assert!(!command.contains("/x/a"), "a path that can't be typed stays a placeholder: {command}");
}

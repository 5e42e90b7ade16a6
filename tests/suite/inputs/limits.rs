//! Tests the refusals of input beyond a limit, and what remains of a command that is interrupted.

use std::io::{self, Read as _, Write as _};
use std::process::{Command, Stdio};
use std::{fs, iter};

use serde_json::json;

use crate::support::wait::{TimedChild as _, wait_until};
use crate::support::{Sandbox, assert_phrases, read_sample, repo_root};

const FAILING_LOG: &str = "opt-unknown-key/node3.log";

/// Returns a command for the binary whose pipes the test controls.
fn command(sandbox: &Sandbox, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
    command.env_clear().env("GALERA_RCA_CONFIG", "").current_dir(sandbox.path("")).args(arguments);
    command
}

#[test]
fn too_many_files_are_refused_and_the_other_inputs_are_read() {
    let (sandbox, line) = (Sandbox::new(), b"2026-11-24  7:00:00 5 [Warning] Aborted connection 5\n");
    let mut archive = tar::Builder::new(Vec::new());
    for number in 0..=10_000 {
        sandbox.write(&format!("many/error.log.{number}"), line);
    }
    archive.append_dir_all("many", sandbox.path("many")).expect("in memory");
    sandbox.write("many.tar", archive.into_inner().expect("in memory"));
    sandbox.write("node3.log", read_sample(FAILING_LOG));

    for input in ["many", "many.tar"] {
        let run = sandbox.run(&["--json", input, "node3.log"]);
        assert_eq!(run.code, 1, "{}", run.stderr);
        assert_phrases(&run.stderr, &[&format!("{input}: more than 10000 logs and node files")], &[]);
    }
}

#[test]
fn compressed_file_that_expands_too_far_is_refused() {
    let frame = liblzma::encode_all(io::repeat(b'x').take(8 << 20).chain(&b"\n"[..]), 1).expect("in memory");
    let sandbox = Sandbox::new();
    sandbox.write("error.log.xz", frame.repeat(500));
    let run = sandbox.run(&["error.log.xz"]);
    assert_eq!(run.code, 2);
    assert_phrases(&run.stderr, &["error.log.xz", "expands to over 64 MiB and 1000 times its size"], &[]);
}

#[test]
fn deep_json_is_read_up_to_its_limit() {
    let log = String::from_utf8_lossy(&read_sample(FAILING_LOG)).into_owned();
    let run = |depth: usize| {
        let nest = |line| format!("{}{}{}\n", r#"{"a":"#.repeat(depth), json!({"message": line}), "}".repeat(depth));
        Sandbox::new().run_with_input(&["--json"], String::from_iter(log.lines().map(nest)).as_bytes())
    };
    assert_eq!((run(255).code, run(255).first_rule()), (1, run(0).first_rule()));
    assert_eq!(run(256).code, 2);
    assert_phrases(&run(256).stderr, &["more than 256 levels deep"], &[]);
}

#[test]
fn configuration_with_too_many_options_is_refused() {
    let sandbox = Sandbox::new();
    let options = String::from_iter((0..20_000).map(|number| format!("option_{number} = 1\n")));
    sandbox.write("my.cnf", format!("[mysqld]\n{options}"));
    for run in [
        sandbox.run(&["check", "my.cnf"]),
        sandbox.run_with_input(&["check", "-"], &fs::read(sandbox.path("my.cnf")).expect("a file")),
    ] {
        assert_eq!(run.code, 2);
        assert_phrases(&run.stderr, &["more than 10,000 options"], &[]);
    }
}

#[test]
fn closed_pipe_keeps_the_status_of_a_failure() {
    let (sandbox, log) = (Sandbox::new(), repo_root().join("samples").join(FAILING_LOG).display().to_string());
    let commands: [&[&str]; _] = [&["--json"], &["--full"], &["check"], &["bootstrap"], &["follow", "--from=start"]];
    for arguments in commands {
        let (reader, writer) = io::pipe().expect("a pipe");
        drop(reader);
        let mut child = command(&sandbox, arguments).arg(&log).stdout(writer).spawn().expect("the binary runs");
        assert_eq!(child.timed_wait().expect("an exit").code(), Some(1), "{arguments:?}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn signal_leaves_no_partial_file() {
    use rustix::process::{Pid, Signal, kill_process};

    let (sandbox, log) = (Sandbox::new(), read_sample("healthy/ctl-rolling-restart/node1.log"));
    sandbox.write("big.log", Vec::from_iter(iter::repeat_n(&log, 500).flatten().copied()));
    for signal in [Signal::INT, Signal::TERM] {
        let mut child = command(&sandbox, &["redact", "-o", "out", "big.log"]).spawn().expect("the binary runs");
        let descriptors = format!("/proc/{}/fd", child.id());
        wait_until("the output is open", || {
            let mut links = fs::read_dir(&descriptors).into_iter().flatten().flatten();
            links.any(|link| fs::read_link(link.path()).is_ok_and(|path| path.parent() == Some(&sandbox.path("out"))))
        });

        kill_process(Pid::from_child(&child), signal).expect("a process");
        child.timed_wait().expect("an exit");
        let names = Vec::from_iter(
            fs::read_dir(sandbox.path("out")).expect("a directory").flatten().map(|entry| entry.file_name()),
        );
        assert!(names.iter().all(|name| !name.to_string_lossy().starts_with('.')), "{names:?}");
        fs::remove_dir_all(sandbox.path("out")).expect("a directory");
    }
}

#[test]
fn temporary_directory_without_room_is_named() {
    let sandbox = Sandbox::new();
    // A limit on the size of files has the effect of a full file system, and needs no mount.
    let script = format!("trap '' XFSZ; ulimit -f 1; exec '{}' redact", env!("CARGO_BIN_EXE_galera-rca"));
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &script]).env("TMPDIR", sandbox.path("")).stdin(Stdio::piped()).stderr(Stdio::piped());
    let mut child = shell.spawn().expect("a shell");
    child.stdin.take().expect("a pipe").write_all(&read_sample(FAILING_LOG)[..16 << 10]).expect("room in the pipe");

    assert_eq!(child.timed_wait().expect("an exit").code(), Some(2));
    let message = io::read_to_string(child.stderr.take().expect("a pipe")).expect("text");
    assert_phrases(&message, &[&format!("temporary file in {}", sandbox.path("").display()), "TMPDIR"], &["empty"]);
}

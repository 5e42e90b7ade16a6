//! Runs a command under strace and finds the system calls that could modify the machine.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use galera_rca_rules::placeholder::{TemplateSegment, parse_template};
use tempfile::TempDir;

use crate::support::prerequisites::find_program;
use crate::support::wait::TimedCommand as _;

/// System calls that can create, change or remove something, run a program or signal a process.
const TRACED_CALLS: &str = "execve,open,openat,openat2,creat,truncate,ftruncate,fallocate,unlink,unlinkat,rename,renameat,renameat2,\
    mkdir,mkdirat,rmdir,mknod,mknodat,link,linkat,symlink,symlinkat,chmod,fchmod,fchmodat,chown,fchown,lchown,fchownat,utimensat,\
    setxattr,fsetxattr,lsetxattr,removexattr,mount,umount2,kill,tkill,tgkill,reboot,settimeofday,clock_settime,sethostname";

/// Runs commands under strace.
pub(crate) struct SyscallTracer {
    strace: PathBuf,
    output_dir: TempDir,
}

impl SyscallTracer {
    /// Finds strace on the `PATH`. Panics if it is missing.
    pub(crate) fn new() -> Self {
        let strace = find_program("strace").expect("this test needs strace on the PATH; see CONTRIBUTING.md");
        Self { strace, output_dir: TempDir::new().expect("a folder") }
    }

    /// Runs `command` and returns strace's output lines for it and all its descendants. Each line begins with a process
    /// id.
    pub(crate) fn run(&self, command: &assert_cmd::Command) -> Vec<String> {
        let output = self.output_dir.path().join("calls");
        let mut traced = Command::new(&self.strace);
        traced.args(["-f", "-qq", "-s", "300", "-e", &format!("trace={TRACED_CALLS}"), "-o"]).arg(&output);
        traced.arg(command.get_program()).args(command.get_args()).env_clear();
        traced.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        traced.stdin(Stdio::null());
        traced.current_dir(command.get_current_dir().expect("set"));
        let result = traced.timed_output().expect("strace runs");
        let text = std::fs::read_to_string(&output).expect("calls");
        assert!(!text.is_empty(), "{}", String::from_utf8_lossy(&result.stderr));
        text.lines().map(str::to_owned).collect()
    }
}

/// Returns the calls that modify something, signal a process outside the trace, or send the server a statement other
/// than SHOW or SELECT.
pub(crate) fn violations(calls: &[String]) -> Vec<&String> {
    let traced_pids: BTreeSet<&str> = calls.iter().filter_map(|call| call.split(' ').next()).collect();
    calls.iter().filter(|call| is_violation(call, &traced_pids)).collect()
}

fn is_violation(call: &str, traced_pids: &BTreeSet<&str>) -> bool {
    const WRITE_FLAGS: [&str; 6] = ["O_WRONLY", "O_RDWR", "O_CREAT", "O_TRUNC", "O_APPEND", "O_TMPFILE"];
    let parsed = call.split_once(' ').and_then(|(_, call)| call.trim_start().split_once('('));
    let Some((name, arguments)) = parsed else { return false };
    match name {
        "open" | "openat" | "openat2" => {
            let harmless = ["\"/dev/null\"", "\"/dev/tty\""].iter().any(|path| arguments.contains(path));
            !harmless && WRITE_FLAGS.iter().any(|flag| arguments.contains(flag))
        }
        "execve" => arguments.contains("/mariadb\"") && !is_read_only_query(arguments),
        "kill" | "tkill" | "tgkill" => {
            let target_pid = arguments.split([',', ')']).next().unwrap_or_default().trim_start_matches('-');
            !traced_pids.contains(target_pid)
        }
        _ => name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit()),
    }
}

/// Returns whether the statement after `-e` in the arguments of an `execve` call begins with SHOW or SELECT.
fn is_read_only_query(arguments: &str) -> bool {
    let statement = arguments.split("\"-e\", \"").nth(1).unwrap_or_default();
    ["SHOW ", "SELECT "].iter().any(|keyword| statement.starts_with(keyword))
}

/// Returns one confirming command of the built-in rules for each program and first argument, with the placeholders
/// filled in for the fixture in `fixture_dir`.
pub(crate) fn representative_commands(fixture_dir: &Path) -> Vec<String> {
    let rules = galera_rca_builtin::rules(&[]).expect("built in");
    let mut by_invocation = BTreeMap::new();
    for verify in rules.iter().flat_map(|rule| &rule.rule.verify) {
        let invocation: Vec<&str> =
            verify.run.split(' ').take(2).filter(|word| !word.contains(['{', '/', '\''])).collect();
        by_invocation.entry(invocation.join(" ")).or_insert_with(|| fill_placeholders(&verify.run, fixture_dir));
    }
    by_invocation.into_values().collect()
}

/// Replaces each placeholder of a command template with a value that exists on this machine.
fn fill_placeholders(template: &str, fixture_dir: &Path) -> String {
    let mut out = String::new();
    for piece in parse_template(template) {
        match piece {
            TemplateSegment::Text(text) => out.push_str(text),
            TemplateSegment::Placeholder { name: "peer" | "address" | "joiner" | "node_address", .. } => {
                out.push_str("127.0.0.1")
            }
            TemplateSegment::Placeholder { name: "datadir", .. } => {
                out.push_str(&fixture_dir.join("srv/data").display().to_string())
            }
            TemplateSegment::Placeholder { name: "log", .. } => out.push_str("node1.log"),
            TemplateSegment::Placeholder { name: "ssl_cert" | "ssl_ca", .. } => {
                out.push_str(&fixture_dir.join("srv/ca.pem").display().to_string());
            }
            TemplateSegment::Placeholder { .. } => out.push_str("/etc/hostname"),
        }
    }
    out
}

#[test]
fn violations_are_detected() {
    let count_violations = |text: &str| violations(&text.lines().map(str::to_owned).collect::<Vec<_>>()).len();
    let harmless = r#"7 openat(AT_FDCWD, "/etc/passwd", O_RDONLY|O_CLOEXEC) = 3
7 openat(AT_FDCWD, "/dev/null", O_RDWR|O_CLOEXEC) = 3
8 kill(-7, SIGKILL) = 0
8 execve("/usr/bin/mariadb", ["mariadb", "-e", "SHOW STATUS"], 0x7ffd /* 9 vars */) = 0
8 +++ exited with 0 +++"#;
    assert_eq!(count_violations(harmless), 0);
    let harmful = r#"7 openat(AT_FDCWD, "/tmp/x", O_WRONLY|O_CREAT|O_TRUNC, 0666) = 3
7 unlink("/tmp/x") = 0
7 chmod("/tmp/x", 0600) = 0
7 kill(1, SIGTERM) = -1 EPERM (Operation not permitted)
7 execve("/usr/bin/mariadb", ["mariadb", "-e", "DROP TABLE t"], 0x7ffd /* 9 vars */) = 0"#;
    assert_eq!(count_violations(harmful), 5);
}

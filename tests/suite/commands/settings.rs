//! Tests the user's settings file. The system-wide file is tested by the packaging checks, in separate root file
//! systems.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::wait::TimedCommand as _;
use crate::support::{RunOutput, Sandbox, read_sample, repo_root, run_command};

/// Id of the rule that diagnoses the sample logs.
const CAUSE_RULE: &str = "tls-peer-certificate-untrusted";
/// Settings that define two nodes, one with a path in the home directory and one with a path relative to the settings
/// file.
const NODE_SETTINGS: &str = "[nodes]\nalpha = { log = '~/node1.log' }\ngamma = { log = '../../node3.log' }\n";

/// A home directory with a settings file and two logs of the `tls-untrusted-ca` sample.
struct UserHome(Sandbox);

fn chmod(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).expect("the test owns the file");
}

impl UserHome {
    /// Creates the directory. The settings file and its parents get mode 0700, because a file that others can write is
    /// ignored.
    fn new(settings: &str) -> Self {
        let home = Self(Sandbox::new());
        for log in ["node1.log", "node3.log"] {
            home.0.write(log, read_sample(&format!("tls-untrusted-ca/{log}")));
        }
        home.0
            .write(".config/galera-rca/config.toml", settings)
            .ancestors()
            .take(4)
            .for_each(|path| chmod(path, 0o700));
        home
    }

    fn settings_path(&self) -> PathBuf {
        self.0.path(".config/galera-rca/config.toml")
    }

    /// Runs the binary with whitespace-separated `arguments` and no pipe on stdin. Programs in `~/bin` come first on
    /// the `PATH`.
    fn run(&self, arguments: &str) -> RunOutput {
        let mut command = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
        let path = format!("{}:/usr/bin:/bin", self.0.path("bin").display());
        command.env_clear().env("HOME", self.0.path("")).env("PATH", path).current_dir(self.0.path(""));
        let output = command.args(arguments.split_whitespace()).timed_output().expect("it runs");
        RunOutput {
            code: output.status.code().expect("no signal"),
            stdout: output.stdout,
            stderr: String::from_utf8_lossy(&output.stderr).into(),
        }
    }
}

#[test]
fn configured_nodes_are_the_default_input() {
    let home = UserHome::new(NODE_SETTINGS);
    assert_eq!(home.run("--format json").first_rule().as_deref(), Some(CAUSE_RULE));
    for arguments in ["", "timeline", "whois alpha", "follow --timeout 0"] {
        let output = home.run(arguments);
        assert!(
            output.text().contains("alpha") && output.stderr.contains("config.toml:2: alpha, gamma"),
            "{arguments}: {}",
            output.stderr
        );
    }
    assert_eq!(home.run("whois -- alpha").text(), home.run("whois alpha").text());
    for arguments in ["node3.log", "--node beta=node3.log", "runbook --list", "whois", "--colour never"] {
        assert!(!home.run(arguments).stderr.contains("alpha"), "{arguments}");
    }
    let log = read_sample("opt-unknown-key/node3.log");
    let piped = run_command(home.0.command().env("GALERA_RCA_CONFIG", home.settings_path()).write_stdin(log));
    assert_eq!((piped.code, piped.stderr.as_str()), (1, ""));
}

#[test]
fn ssh_nodes_are_collected_even_if_one_is_unreachable() {
    let home = UserHome::new("");
    let options =
        home.0.write("my.cnf", format!("[mysqld]\nlog_error={}\nsocket=/none\n", home.0.path("node1.log").display()));
    let nodes = "[nodes]\nnode1.ssh = 'admin@up'\nnode2.ssh = 'down'\nnode3.log = '~/node3.log'";
    fs::write(home.settings_path(), format!("{nodes}\n[collect]\nconfig = {options:?}"))
        .expect("the sandbox is writable");
    let ssh = "#!/bin/sh\ncase $* in *'-l admin -- up sh') exec sh;; esac\necho no route >&2; exit 255";
    chmod(&home.0.write("bin/ssh", ssh), 0o755);
    let output = home.run("--format json");
    assert!(output.text().contains(CAUSE_RULE) && output.stderr.contains("no route"), "{}", output.stderr);
    let archive = home.0.path(".cache/galera-rca/cluster.tar.gz").metadata().expect("it is kept");
    assert_eq!(archive.permissions().mode() & 0o777, 0o600);
    assert!(home.run("collect").stderr.contains("up: done"));
    assert!(!home.run("collect down").stderr.contains("up: done"));
}

#[test]
fn command_line_overrides_command_section_which_overrides_globals() {
    let home = UserHome::new(
        "color = 'always'\n[timeline]\ncolor = 'never'\n[analyze]\nbrief = true\n[check]\nformat = 'json'",
    );
    let is_colored = |arguments| home.run(arguments).stdout.contains(&0x1b);
    assert!(is_colored("node1.log") && !is_colored("--color never node1.log"));
    assert!(!is_colored("timeline node1.log") && is_colored("--color=always timeline node1.log"));
    assert!(!home.run("analyze node1.log").text().contains("Details"));
    assert!(home.run("node1.log --full").text().contains("Details"));
    assert!(!home.run("check --diff node1.log").stderr.contains("cannot be used"));
}

#[test]
fn rules_redaction_and_hook_settings_take_effect() {
    let home = UserHome::new("redact = true\n[follow]\non-diagnosis = 'hook'");
    assert!(!home.run("node1.log").text().contains("node1"));
    assert!(home.run("--redact=off node1.log").text().contains("node1"));
    assert!(!home.run("timeline node1.log").text().contains("node1"));
    assert!(home.run("whois node1 node1.log").stderr.contains("whois does not support redaction"));
    chmod(&home.0.write(".config/galera-rca/hook", "#!/bin/sh\ncat >>told"), 0o755);
    home.0.write("bad.log", read_sample("opt-unknown-key/node3.log"));
    home.run("follow --exit-on error --timeout 600 bad.log");
    assert!(home.0.path("told").exists());

    let home = UserHome::new("rules = ['~/off']");
    home.0.write("off/overrides.toml", format!("[rule.{CAUSE_RULE}]\nenabled = false\n"));
    let listed = home.run("rules list");
    assert!(listed.code == 0 && !listed.text().contains(CAUSE_RULE));
}

#[test]
fn settings_writable_by_others_or_in_the_current_directory_are_ignored() {
    let home = UserHome::new("color = 'always'");
    for path in home.settings_path().ancestors().take(3) {
        chmod(path, 0o770);
        let output = home.run("node1.log");
        assert!(output.code == 1 && !output.stdout.contains(&0x1b) && output.stderr.contains("other users can write"));
        assert_eq!(home.run("config").code, 2);
        chmod(path, 0o700);
    }
    let mut command = home.0.command();
    command.env_remove("GALERA_RCA_CONFIG").env("HOME", ".").env("XDG_CONFIG_HOME", ".config").arg("config");
    assert!(!run_command(&mut command).text().contains("config.toml"));
    assert_eq!(run_command(home.0.command().env("GALERA_RCA_CONFIG", "absent.toml").arg("node1.log")).code, 2);
}

#[test]
fn invalid_setting_is_reported_with_its_line_and_help_still_works() {
    for (text, message) in [
        ("\ncolor = ", ""),
        ("\ncolour = 'never'", "not a global setting (color"),
        ("\ncolor = 'blue\u{202e}'", "auto, always, never"),
        ("\nwidth = 3", "20..=1000"),
        ("\nwidth = true", "a value is required"),
        ("\nrules = 3", "in quotes"),
        ("\n[folow]", "follow"),
        ("[follow]\non_diagnosis = 'x'", "on-diagnosis"),
        ("[verify]\nyes = true", "skips a confirmation"),
        ("[nodes]\ndb1 = 'x'", "expected NAME"),
        ("[nodes]\ndb1.ssh = '-x'", "expected NAME"),
        ("[nodes]\n'../x'.ssh = 'db1'", "letters"),
    ] {
        let home = UserHome::new(text);
        for output in [home.run("node1.log"), home.run("config")] {
            assert!(
                output.stderr.contains("config.toml:2: ") && output.stderr.contains(message),
                "{text}: {}",
                output.stderr
            );
            assert!(output.code == 2 && output.stdout.is_empty() && !output.stderr.contains('\u{202e}'), "{text}");
        }
        assert_eq!([home.run("config --help").code, home.run("follow --help").code, home.run("-V").code], [0; 3]);
    }
}

#[test]
fn example_file_is_valid_and_config_shows_each_source_line() {
    let example = fs::read_to_string(repo_root().join("contrib/galera-rca.toml")).expect("shipped");
    let output = UserHome::new(&example.replace("\n# ", "\n## ").replace("\n#", "\n")).run("config");
    assert_eq!(output.code, 0, "{}", output.stderr);
    for (value, line) in [("--color=never", ":5"), ("ssh admin@db2", ":12"), ("--since=2d", ":21")] {
        assert!(output.text().lines().any(|row| row.contains(value) && row.ends_with(line)), "{}", output.text());
    }
}

#[test]
fn global_keys_are_accepted_beside_those_of_a_command() {
    let home = UserHome::new(&format!("no-pager = true\nignore = ['{CAUSE_RULE}']\n[follow]\nsynced-period = 9"));
    let output = home.run("config");
    assert!(output.code == 0 && output.text().contains("--synced-period=9"), "{}{}", output.text(), output.stderr);
    let output = home.run("--json node1.log");
    assert!(!output.text().contains(CAUSE_RULE) && output.stderr.contains("--ignore"), "{}", output.stderr);
}

#[test]
fn configured_nodes_are_completed() {
    let home = UserHome::new(NODE_SETTINGS);
    let output = run_command(
        home.0.command().env("GALERA_RCA_CONFIG", home.settings_path()).args(["complete", "galera-rca --node "]),
    );
    assert_eq!(output.text(), "alpha=\t\ngamma=\t\n");
}

#[test]
fn global_redact_setting_applies_to_sinks() {
    for (settings, arguments, level) in [
        ("redact = true", "", "all"),
        ("", "", "data"),
        ("redact = true\n[follow]\nredact-sinks = 'data'", "", "data"),
        ("redact = true", "--redact-sinks off", "off"),
    ] {
        let home = UserHome::new(settings);
        home.run(&format!("follow --timeout 0 --state state {arguments} node1.log"));
        let state = fs::read_to_string(home.0.path("state")).expect("a state");
        assert!(state.contains(&format!(r#""redacted": "{level}""#)), "{settings} {arguments}");
    }
}

#[test]
fn sink_url_file_is_relative_to_the_settings_file() {
    let home = UserHome::new("[follow]\notlp = '@url'");
    home.0.write("url", "http://127.0.0.1:1");
    let output = home.run("follow --timeout 0 node1.log");
    assert!(output.code == 2 && output.stderr.contains(".config/galera-rca/url"), "{}", output.stderr);
}

#[test]
fn mcp_honors_the_redact_uuids_setting() {
    let text = "2026-11-24  7:48:40 0 [ERROR] WSREP: never heard of ab4561a0-c8e1-11f1-8a2b-0242ac110002";
    let client = serde_json::json!({ "name": "test", "version": "1" });
    let hello = serde_json::json!({ "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client });
    let sandbox = Sandbox::new();
    for (tool, redact_uuids) in [("explain", false), ("explain", true), ("analyze", false), ("analyze", true)] {
        let call = serde_json::json!({ "name": tool, "arguments": { "text": text } });
        let lines = [
            serde_json::json!({ "jsonrpc": "2.0", "id": 1, "method": "initialize", "params": hello }),
            serde_json::json!({ "jsonrpc": "2.0", "method": "notifications/initialized" }),
            serde_json::json!({ "jsonrpc": "2.0", "id": 2, "method": "tools/call", "params": call }),
        ];
        let settings = sandbox.write("own.toml", format!("redact-uuids = {redact_uuids}\n"));
        let input = lines.map(|line| format!("{line}\n")).concat();
        let responses =
            run_command(sandbox.command().env("GALERA_RCA_CONFIG", settings).arg("mcp").write_stdin(input)).text();
        assert!(
            responses.contains("never heard of") && responses.contains("ab4561a0") != redact_uuids,
            "{tool}: {responses}"
        );
    }
}

#[test]
fn options_that_give_up_data_or_a_safeguard_are_refused() {
    for text in [
        "[bootstrap]\nwithout = ['db1']",
        "[bootstrap]\nsize = 2",
        "[collect]\nyes = true",
        "[check]\nhere = true",
        "\nredact = false",
        "[report]\nredact = 'off'",
        "[mcp]\nredact = false",
        "[mcp]\nworker = true",
        "[follow]\nredact-sinks = 'off'",
    ] {
        let ran = UserHome::new(text).run("bootstrap node1.log");
        assert!(ran.code == 2 && ran.stdout.is_empty(), "{text}: {}", ran.text());
        assert!(
            ran.stderr.contains("config.toml:2: ") && ran.stderr.contains("not allowed in settings"),
            "{}",
            ran.stderr
        );
    }
}

#[test]
fn rules_that_others_can_change_are_not_loaded() {
    let home = UserHome::new("");
    let file =
        home.0.write(".config/galera-rca/rules/own/overrides.toml", format!("[rule.{CAUSE_RULE}]\nenabled = false\n"));
    file.ancestors().take(3).for_each(|path| chmod(path, 0o700));
    assert!(!home.run("rules list").text().contains(CAUSE_RULE));
    for path in file.ancestors().take(3) {
        chmod(path, 0o770);
        let ran = home.run("rules list");
        assert!(ran.text().contains(CAUSE_RULE) && ran.stderr.contains("other users can write"), "{}", ran.stderr);
        assert_eq!(home.run("config").code, 2);
        let ran = home.run("rules list --rules .config/galera-rca/rules");
        assert!(ran.code == 2 && ran.stderr.contains("are not trusted"), "{}", ran.stderr);
        chmod(path, 0o700);
    }
}

#[test]
fn a_token_file_that_others_can_change_is_refused() {
    let home = UserHome::new("");
    let token = home.0.write("token", "short");
    for (mode, message) in [(0o666, "other users can write"), (0o600, "16 characters")] {
        chmod(&token, mode);
        let ran = home.run("mcp --listen 127.0.0.1:0 --token-file token");
        assert!(ran.code == 2 && ran.stderr.contains(message), "{}", ran.stderr);
    }
}

#[test]
fn config_prints_no_secret_of_a_url() {
    for setting in [
        "[follow]\nwebhook = 'https://bot:hunter2@chat.example/hook'",
        "[follow]\nwebhook = 'https://chat.example/services/hunter2'",
        "[follow]\nalertmanager = ['http://a.example', 'http://bot:a/b@hunter2@b.example']",
        "[follow]\notlp = 'https://otel.example/?key=hunter2'",
        "[follow]\notlp = 'bot:hunter2@otel.example'",
        "[follow]\nlabel = 'wiki=https://bot:hunter2@wiki.example'",
        "[follow]\nmetrics-listen = 'http://bot:hunter2@invalid.example'",
    ] {
        let ran = UserHome::new(setting).run("config");
        let output = ran.text() + &ran.stderr;
        assert!(output.contains(".example") && !output.contains("hunter2"), "{output}");
    }
}

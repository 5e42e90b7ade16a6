//! Runs every command with every option that its help lists, and with every kind of damaged input. Each case compares
//! the complete output with a baseline run that lacks the option or the damaged input. Log formats have their own test
//! matrix.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;

use regex::Regex;
use serde_json::Value;

use super::command_line::all_commands;
use crate::support::incidents::is_input_selected;
use crate::support::pki::valid_tls_files;
use crate::support::{Sandbox, read_sample, repo_root, run_command};

/// The exit status, output and files that one run of the program produces.
#[derive(Clone, Debug, PartialEq)]
struct RunOutcome {
    code: i32,
    out: String,
    err: String,
    /// The files written to the directory `out`, by path, with zstd files decompressed.
    files: BTreeMap<String, String>,
}

impl RunOutcome {
    fn contains(&self, text: &str) -> bool {
        let code = format!("exit {}", self.code);
        let mut parts = [&code, &self.out, &self.err].into_iter().chain(self.files.keys()).chain(self.files.values());
        parts.any(|part| part.contains(text))
    }
}

/// Runs a command line that is split at whitespace. A word of the form `<FILE` supplies stdin.
fn run_command_line(sandbox: &Sandbox, line: &str) -> RunOutcome {
    let (input, words): (Vec<&str>, Vec<&str>) = line.split_whitespace().partition(|word| word.starts_with('<'));
    let input = input.first().map(|name| fs::read(sandbox.path(&name[1..])).expect("an input")).unwrap_or_default();
    let out_dir = sandbox.path("out");
    fs::create_dir(&out_dir).expect("a folder");
    let ran = run_command(sandbox.command().args(words).write_stdin(input));
    let file = |entry: fs::DirEntry| {
        let bytes = fs::read(entry.path()).expect("a file");
        let plain = zstd::decode_all(&bytes[..]).unwrap_or(bytes);
        (format!("out/{}", entry.file_name().display()), String::from_utf8_lossy(&plain).into_owned())
    };
    let files = fs::read_dir(&out_dir).expect("a folder").flatten().map(file).collect();
    fs::remove_dir_all(out_dir).expect("the test owns the directory");
    RunOutcome { code: ran.code, out: ran.text(), err: ran.stderr, files }
}

const LOGS: &str = "node1.log node2.log node3.log";
const TITLE: &str = "not trust its CA";

/// Each command with the arguments of its default baseline run. `{}` stands for [`LOGS`].
const BASELINES: [(&str, &str); 20] = [
    ("analyze", "{}"),
    ("incidents", "{}"),
    ("timeline", "{}"),
    ("whois", "127.0.1.1 {}"),
    ("follow", "- <short.log"),
    ("bootstrap", "{}"),
    ("verify", "--yes --on elsewhere {}"),
    ("check", "{}"),
    ("stall", "stalled"),
    ("compare", "db1.tsv db2.tsv db3.tsv"),
    ("runbook", "{}"),
    ("report", "-o out/page.md {}"),
    ("redact", "short.log"),
    ("explain", "tls-peer-certificate-untrusted"),
    ("rules list", ""),
    ("rules show", "tls-peer-certificate-untrusted"),
    ("rules lint", ""),
    ("rules test", "tls-peer-certificate-untrusted"),
    ("rules export", ""),
    ("rules schema", ""),
];

/// How an option is expected to change the outcome of the baseline run.
enum OptionEffect {
    /// The outcome is identical.
    Unchanged,
    /// Only the exit status changes, to this value.
    ExitStatus(i32),
    /// The only change is one more file, with this path, that contains this text.
    WritesFile(&'static str, &'static str),
    /// The output differs, but only in the parts that match this regex.
    DiffersOnlyIn(&'static str),
    /// Lines are longer, and the exit status is the same.
    Wider,
    /// This text appears, and is absent from the baseline.
    Adds(&'static str),
    /// This text, which the baseline contains, disappears.
    Removes(&'static str),
    /// The output is one or more JSON documents, and the exit status is the same.
    Json,
}
use OptionEffect::{Adds, DiffersOnlyIn, ExitStatus, Json, Removes, Unchanged, Wider, WritesFile};

/// The test cases. Each row holds the commands, the baseline arguments (empty for those in [`BASELINES`]), the added
/// arguments and their expected effect. The command `*` means every command that has the option and no row of its own
/// for it.
const OPTION_CASES: &[(&str, &str, &str, OptionEffect)] = &[
    ("*", "", "--verbose", DiffersOnlyIn(r"(?m)^\[info\] .*\n")),
    ("*", "", "--debug", DiffersOnlyIn(r"(?m)^\[(info|debug)\] .*\n")),
    ("*", "", "--threads 3", Unchanged),
    ("*", "", "--color never", Unchanged),
    ("*", "", "--color always", DiffersOnlyIn(r"\x1b\[[0-9;]*m")),
    ("*", "", "--width 80", Unchanged),
    ("*", "", "--width 1000", Wider),
    ("*", "", "--full", Unchanged),
    ("explain", "", "--full", Adds("IMPACT")),
    ("runbook", "", "--full", Removes("Add --full")),
    ("*", "", "--local", Adds("cannot be used with")),
    ("*", "", "--brief", Removes("\nWHY")),
    ("*", "", "--format text", Unchanged),
    ("*", "", "--format json", Json),
    ("*", "", "--json", Json),
    ("report", "-o - {}", "--format markdown", Unchanged),
    ("report", "-o - {}", "--format json", Json),
    ("report", "-o - {}", "--json", Json),
    ("*", "", "--no-pager", Unchanged),
    ("follow", "", "--format ndjson", Json),
    ("*", "", "--since 2026-01-01", Unchanged),
    ("*", "", "--since 2026-12-01", Adds("the logs have no lines in the time range")),
    ("*", "", "--until 2026-12-01", Unchanged),
    ("*", "", "--until 2026-01-01", Adds("the logs have no lines in the time range")),
    ("*", "", "--min-severity info", Unchanged),
    ("*", "", "--min-severity critical", Removes("cannot join:")),
    // A failure that is not listed is still repaired.
    ("runbook", "", "--min-severity critical", Unchanged),
    ("*", "", "--fail-on error", Unchanged),
    ("*", "", "--fail-on critical", ExitStatus(0)),
    ("*", "", "--fail-on never", ExitStatus(0)),
    ("*", "", "--rules off", Removes("cannot join:")),
    ("*", "", "--ignore tls-peer-certificate-untrusted", Removes("cannot join:")),
    ("analyze, check, verify", "", "--without node3", Adds("exit 0")),
    ("report", "", "--without node3", Removes("FAILURE")),
    ("timeline", "", "--without node3", Unchanged),
    ("incidents", "", "--without node3", Removes("cannot join:")),
    ("incidents", "", "--format csv", Adds("number,kind")),
    ("incidents", "", "--width 60", Removes(TITLE)),
    ("*", "", "--platform kubernetes", Adds("kubectl")),
    ("incidents, timeline, whois", "", "--platform kubernetes", Unchanged),
    // No container or pod has the name of an input. What these options collect is checked by the tests of `collect`.
    ("stall, compare", "", "--compose", Adds("container")),
    ("stall, compare", "", "--containers", Adds("cannot inspect the containers")),
    ("stall, compare", "", "--kubernetes", Adds("cannot list the pods")),
    ("stall, compare", "", "--namespace db", Adds("cannot list the pods")),
    ("stall, compare", "", "--context absent", Adds("cannot list the pods")),
    ("stall, compare", "", "--kubeconfig absent", Adds("cannot list the pods")),
    ("*", "", "--incident 9", Adds("the last incident is number 1")),
    ("stall", "", "--ignore stall-table-lock", Removes("stall-table-lock")),
    // The timeline wraps the title to the width of a node's column.
    ("timeline", "", "--min-severity critical", Removes("#1 node3 cannot")),
    ("timeline", "", "--min-severity info", Unchanged),
    ("timeline", "", "--rules off", Removes("#1 node3 cannot")),
    ("timeline", "", "--ignore tls-peer-certificate-untrusted", Removes("#1 node3 cannot")),
    ("rules export", "", "--rules off", DiffersOnlyIn(r"(?m)^.*(issuer|self.signed|first certificate|signature).*\n")),
    ("rules list", "", "--rules off", DiffersOnlyIn("(?m)^tls-peer-certificate-untrusted .*\n")),
    ("rules test", "", "--rules off", Adds("unknown rule")),
    ("*", "", "--by tauri export.csv", Adds("no field 'tauri' for --by")),
    ("*", "", "--cluster-by tauri export.csv", Adds("no field 'tauri' for --cluster-by")),
    ("whois", "127.0.1.1 export.csv", "--by tauri", Adds("no field 'tauri' for --by")),
    ("whois", "127.0.1.1 export.csv", "--cluster-by tauri", Adds("no field 'tauri' for --cluster-by")),
    ("follow", "- <export.csv", "--by tauri", Adds("'tauri'")),
    ("follow", "- <export.csv", "--cluster-by tauri", Adds("'tauri'")),
    ("*", "", "--year 2019", Unchanged),
    ("analyze, incidents, timeline, check", "yearless.log", "--year 2019", DiffersOnlyIn(r" --year 2019|\b20\d\d\b")),
    ("verify", "", "--year 2019", DiffersOnlyIn(" --year 2019")),
    ("*", "", "--node tauri=node1.log", Adds("tauri")),
    ("report", "--redact=off -o out/page.md {}", "--node tauri=node1.log", Adds("tauri")),
    ("runbook", "", "--node tauri=node3.log", Adds("tauri")),
    ("follow", "--timeout 0 node2.log", "--node tauri=node1.log", Adds("tauri")),
    ("*", "", "--redact=off", Unchanged),
    ("*", "", "--redact", Removes("node3")),
    ("report", "", "--fail-on error", ExitStatus(1)),
    ("report", "", "--redact", Unchanged),
    ("report", "", "--redact=off", Adds("node3")),
    ("*", "--redact {}", "--redact-map out/key", WritesFile("out/key", "node3")),
    ("report", "", "--redact-map out/key", WritesFile("out/key", "node3")),
    ("analyze", "--redact --format json {}", "--redact-uuids", Removes("-11f1-")),
    ("runbook", "--format text", "--list", Adds("rotate-ca")),
    ("runbook", "", "--format markdown", Adds("# Runbook")),
    ("runbook", "--keep node3 {}", "--save-to /srv/spare", Adds("/srv/spare/node1-saved")),
    ("runbook", "--full {}", "--size 3", DiffersOnlyIn(" --size 3")),
    // A plan needs all lines, so `runbook` and `report` read them for it.
    ("runbook", "", "--since 2026-12-01", Adds("do not apply to a recovery plan")),
    ("runbook", "", "--until 2026-01-01", Adds("do not apply to a recovery plan")),
    ("report", "", "--since 2026-01-01", Unchanged),
    ("report", "", "--since 2026-12-01", Adds("the logs have no lines in the time range")),
    ("report", "", "--until 2026-12-01", Unchanged),
    ("report", "", "--until 2026-01-01", Adds("the logs have no lines in the time range")),
    ("runbook", "", "--keep node3", Adds("galera_new_cluster")),
    ("runbook", "", "--without node3", Adds("nothing that needs to be repaired")),
    ("incidents, runbook, timeline", "", "--redact-uuids", Removes("node3")),
    ("report", "-o out/page.json {}", "--redact-uuids", Removes("-11f1-")),
    ("report", "--bundle out/all.tar.zst {}", "--output out/page.md", WritesFile("out/page.md", TITLE)),
    ("report", "", "--bundle out/all.tar.zst", Adds("INDEX.md")),
    ("redact", "", "--redact-map out/key", WritesFile("out/key", "10.77.0.1")),
    ("redact", "--redact-map names.tsv reply.txt", "--reverse", Adds("atlas")),
    ("redact", "", "--output out", Adds("out/1-")),
    ("redact", "node1.log", "--redact-uuids", Removes("-11f1-")),
    ("timeline", "--format ndjson {}", "--only node1", Removes(r#""node":"node3""#)),
    ("timeline", "--format ndjson {}", "--kind vote", Removes(r#""kind":"state""#)),
    ("timeline", "", "--all", Removes("events not shown")),
    ("bootstrap", "db1.dat db2.dat", "--size 2", Adds("exit 0")),
    ("bootstrap", "--size 2 db1.dat", "--without db2", Adds("exit 0")),
    ("verify", "{}", "--dry-run", Adds("exit 0")),
    ("verify", "--on node3 {}", "--yes", Removes("there is no terminal")),
    ("verify", "--dry-run --on node1 {}", "--on node3", Removes("this host is not node3")),
    ("verify", "--yes --on node3 {}", "--config node3=my.cnf", Adds("server-cert.pem")),
    ("verify", "", "--timeout 1s", Unchanged),
    ("verify", "--dry-run --ssh db1.invalid", "--no-port-probes", Removes("socat")),
    ("verify", "--dry-run", "--ssh db1.invalid", Adds("Over SSH, on db1.invalid")),
    ("verify", "", "--ssh-config absent", Adds("cannot be used with")),
    // The commands that these options produce are checked by the tests of `verify`.
    ("*", "", "--user monitor", Unchanged),
    ("*", "", "--socket absent.sock", Unchanged),
    ("check", "my.cnf", "--upgrade-to 11.8", Adds("MariaDB 11.8")),
    ("check", "my.cnf", "--server-version 11.8", Adds("options of MariaDB 11.8.")),
    ("check", "my.cnf", "--brief", Removes("\nWHY")),
    ("check", "my.cnf", "--diff", Adds("no findings can be fixed by a patch")),
    ("check", "my.cnf", "--here", Removes("the TLS files of")),
    ("check", "my.cnf", "--downtime 4h", Adds("gcache")),
    ("check", "my.cnf", "--interval 10s", Unchanged),
    ("check", "my.cnf", "--cert db1.pem", Adds("db1.pem")),
    ("check", "--cert db1.pem", "--ca ca.pem", Removes("the chain was not")),
    ("check", "--cert db1.pem --ca ca.pem", "--key ca.key", Adds("exit 1")),
    ("check", "--cert db1.pem --ca ca.pem", "--expiry 300d", Adds("WARNING")),
    ("check", "--request --host db1", "--host tauri", Adds("DNS:tauri")),
    ("check", "my.cnf", "--request", Adds("openssl req")),
    ("check", "db1.pem", "--as /etc/mysql/new.pem", Adds("/etc/mysql/new.pem")),
    ("check", "", "--before-restart=node1", Adds("It is not known whether node1 can be restarted")),
    ("follow", "--timeout 0 short.log", "--from end", Removes("cannot join")),
    ("follow", "", "--metrics out/metrics", WritesFile("out/metrics", "galera_rca_")),
    ("follow", "", "--state out/state", WritesFile("out/state", TITLE)),
    ("follow", "", "--on-diagnosis ./hook", WritesFile("out/event", TITLE)),
    ("follow", "--timeout 0 short.log", "--exit-on node-killed", ExitStatus(3)),
    // What the sinks receive is checked by the sink tests.
    ("follow", "", "--alertmanager http://127.0.0.1:1", Adds("alertmanager at 127.0.0.1:1")),
    ("follow", "", "--otlp http://127.0.0.1:1", Adds("otlp at 127.0.0.1:1")),
    ("follow", "--webhook-secret-file ca.key - <short.log", "--webhook http://127.0.0.1:1", Adds("webhook at")),
    ("follow", "--webhook http://127.0.0.1:1 - <short.log", "--webhook-format text", Adds("webhook at")),
    ("follow", "", "--webhook-secret-file absent", Adds("cannot read absent")),
    ("follow", "", "--alertmanager-headers-file hook", Adds("hook:2")),
    ("follow", "", "--webhook-headers-file hook", Adds("hook:2")),
    ("follow", "", "--otlp-headers-file hook", Adds("hook:2")),
    ("follow", "--otlp https://127.0.0.1:1 - <short.log", "--sink-ca hook", Adds("no certificate")),
    ("follow", "--otlp http://127.0.0.1:1 --state out/state - <node3.log", "--redact-sinks all", Adds("node-3")),
    ("follow", "", "--label env=prod", Unchanged),
    ("follow", "", "--queue-size 16", Unchanged),
    ("follow", "", "--timeout 600", Unchanged),
    ("follow", "", "--metrics-listen 127.0.0.1:0", Unchanged),
    ("follow", "", "--synced-period 600", Unchanged),
    ("stall", "", "--rules calm", Removes("stall-table-lock")),
    ("stall", "timeless.txt", "--interval 10s", Adds("50% of the time")),
    ("stall", "", "--node tauri=timeless.txt", Adds("tauri")),
    ("stall", "", "--watch", Adds("cannot be used with files")),
    ("stall", "", "--save out", Adds("only files were passed")),
    // The effect of these options on running servers is checked by the live tests of `stall`.
    ("follow", "", "--live=short.log", Adds("not a host or a socket")),
    ("follow", "", "--save out", Unchanged),
    ("follow", "", "--interval 1s", Unchanged),
    ("*", "", "--defaults-file absent.cnf", Adds("absent.cnf")),
    ("stall, follow", "", "--extra-port 3307", Unchanged),
    ("stall, follow", "", "--alone", Unchanged),
    ("stall", "", "--timeout 1s", Unchanged),
    ("follow", "", "--live-timeout 1s", Unchanged),
    ("compare", "", "--ignore compare-definitions-differ", Removes("shop.orders")),
    ("compare", "", "--keep node3", Adds("differs on node1 and node2")),
    ("compare", "", "--runbook", Removes("EVIDENCE")),
    ("compare", "--redact db1.tsv db2.tsv db3.tsv", "--redact-map out/key", WritesFile("out/key", "node3")),
    ("compare", "", "--redact-uuids", Removes("node3")),
    // The effect of these options on running servers is checked by the live tests of `compare`.
    ("compare", "", "--rows shop", Adds("--rows requires running servers")),
    ("compare", "", "--show-values", Adds("required arguments")),
    ("compare", "", "--save out", Adds("only files were passed")),
    ("compare", "", "--timeout 1s", Unchanged),
    ("rules list", "", "--area sst", Removes(TITLE)),
    ("rules export", "", "--without-benign", Removes("Aborted connection\n")),
    ("rules schema", "", "--of rule", Unchanged),
    ("rules schema", "", "--of diagnosis", Adds("verdict")),
];

/// The command, the option and the reason for each combination that is not tested here.
const SKIPPED_OPTIONS: [(&str, &str, &str); 13] = [
    ("check", "--ssh", "it needs hosts; live/recovery/restart.rs has them"),
    ("check", "--ssh-config", "the same"),
    ("check", "--reboot", "the same"),
    ("compare", "--ssh", "it needs hosts; the merge scenarios of live/recovery have them"),
    ("compare", "--ssh-config", "the same"),
    ("compare", "--merge-from", "it needs two servers; live/merge.rs has them"),
    ("compare", "--output", "the same"),
    ("check", "--wait", "it needs a server on this host; live/recovery/restart.rs has one"),
    ("rules lint", "--rules", "each run tries all examples, for seconds; rules.rs gives it wrong rules"),
    ("rules lint", "--verbose", "the same; `rules test` runs the same code"),
    ("rules lint", "--debug", "the same; `rules test` runs the same code"),
    ("rules lint", "--no-pager", "the same; it never uses a pager"),
    ("rules lint", "--healthy", "the same; rules.rs gives it healthy logs"),
];

fn sandbox_with_fixtures() -> Sandbox {
    let sandbox = Sandbox::new();
    sandbox.write("names.tsv", "node-1\tatlas\n");
    sandbox.write("reply.txt", "Restart node-1.\n");
    LOGS.split(' ').for_each(|log| drop(sandbox.write(log, read_sample(&format!("tls-untrusted-ca/{log}")))));
    let refusal = "Failed to establish connection: certificate verify failed: unable to get local issuer certificate";
    let start = "2026-11-24  7:48:40 0 [Note] WSREP:";
    sandbox.write("short.log", format!("{start} IST receiver addr using ssl://10.77.0.1:4568\n{start} {refusal}\n"));
    sandbox.write("export.csv", format!("host,line\ndb9,{start} {refusal}\n"));
    sandbox.write("yearless.log", format!("Nov 24 07:48:40 db1 mariadbd[812]: [Note] WSREP: {refusal}\n"));
    sandbox.write("off/overrides.toml", "[rule.tls-peer-certificate-untrusted]\nenabled = false\n");
    sandbox.write(
        "stalled/db3.txt",
        fs::read(repo_root().join("tests/incidents/stall/lock-tables-write/db3.txt")).expect("shipped"),
    );
    sandbox.write(
        "timeless.txt",
        [0, 5].map(|paused| format!("wsrep_ready\tON\nwsrep_flow_control_paused_ns\t{paused}e9\n")).concat(),
    );
    for (catalog, number) in crate::suite::diagnoses::compare::catalogs_without_a_column_on_node3().iter().zip(1..) {
        sandbox.write(&format!("db{number}.tsv"), catalog);
    }
    sandbox.write("calm/stalls.toml", "disabled = ['stall-table-lock']");
    sandbox.write("my.cnf", fs::read(repo_root().join("tests/check/node3.cnf")).expect("shipped"));
    for (name, seqno) in [("db1.dat", 7), ("db2.dat", 9)] {
        sandbox
            .write(name, format!("# GALERA saved state\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: {seqno}\n"));
    }
    let hook = sandbox.write("hook", "#!/bin/sh\ncat > out/event\n");
    fs::set_permissions(hook, std::os::unix::fs::PermissionsExt::from_mode(0o755)).expect("the test owns the file");
    for (name, pem) in valid_tls_files() {
        sandbox.write(name, pem);
    }
    sandbox
}

/// Returns the names that the first group of `pattern` captures in the command's help, except for `help` itself.
fn names_in_help(sandbox: &Sandbox, command: &str, pattern: &str) -> BTreeSet<String> {
    let help = run_command_line(sandbox, &format!("{command} --help")).out;
    let regex = Regex::new(pattern).expect("an expression");
    regex.captures_iter(&help).map(|captures| captures[1].to_owned()).filter(|name| !name.ends_with("help")).collect()
}

impl OptionEffect {
    fn is_observed(&self, baseline: &RunOutcome, actual: &RunOutcome) -> bool {
        match *self {
            Unchanged => baseline == actual,
            ExitStatus(code) => baseline.code != code && RunOutcome { code, ..baseline.clone() } == *actual,
            WritesFile(name, text) => {
                let mut rest = actual.clone();
                // `follow` keeps a lock file next to its state file.
                rest.files.remove(&format!("{name}.lock"));
                rest.files.remove(name).is_some_and(|file| file.contains(text)) && rest == *baseline
            }
            DiffersOnlyIn(expression) => {
                let expression = Regex::new(expression).expect("an expression");
                let cut = |text: &str| expression.replace_all(text, "").into_owned();
                let rest = |outcome: &RunOutcome| RunOutcome {
                    out: cut(&outcome.out),
                    err: cut(&outcome.err),
                    ..outcome.clone()
                };
                baseline != actual && rest(baseline) == rest(actual)
            }
            Adds(text) => !baseline.contains(text) && actual.contains(text),
            Removes(text) => baseline.contains(text) && !actual.contains(text),
            Wider => {
                let widest = |outcome: &RunOutcome| outcome.out.lines().map(str::len).max();
                baseline.code == actual.code && widest(baseline) < widest(actual)
            }
            Json => {
                let mut values = serde_json::Deserializer::from_str(&actual.out).into_iter::<Value>();
                baseline.code == actual.code && !actual.out.is_empty() && values.all(|value| value.is_ok())
            }
        }
    }
}

/// Removes what depends on timing from the output of `follow`: the time of day, and the notice that end of input.
fn without_timing(outcome: RunOutcome) -> RunOutcome {
    let timing = Regex::new(r"(?m)^.*end of input.*\n|\d\d:\d\d:\d\d").expect("an expression");
    RunOutcome { out: timing.replace_all(&outcome.out, "").into_owned(), ..outcome }
}

/// Every option must have a case, but a plain `cargo test` runs only a tenth of the cases.
#[test]
fn every_command_obeys_every_option_of_its_help() {
    let sandbox = sandbox_with_fixtures();
    for (command, _) in all_commands() {
        // These commands have their own tests: `collect` needs other hosts, and `open` needs a terminal.
        let has_options = !["rules", "rules events", "collect", "open"].contains(&&*command);
        let has_options = has_options && !["config", "completions"].contains(&&*command);
        // `mcp` needs a client and has its own tests.
        let has_options = has_options && command != "mcp";
        assert_eq!(BASELINES.iter().any(|(known, _)| *known == command), has_options, "{command}");
    }
    let mut failures = Vec::new();
    for (command, default_baseline) in BASELINES {
        let mut baselines = BTreeMap::new();
        let run = |line: &str| {
            if command == "follow" {
                without_timing(run_command_line(&sandbox, line))
            } else {
                run_command_line(&sandbox, line)
            }
        };
        for option in names_in_help(&sandbox, command, r"(?m)^  (?:-\w, |    )(--[a-z-]+)") {
            if SKIPPED_OPTIONS
                .iter()
                .any(|(skipped_command, skipped_option, _)| (*skipped_command, *skipped_option) == (command, &*option))
            {
                continue;
            }
            let rows = |wanted: &str| -> Vec<_> {
                let option_rows = OPTION_CASES.iter().filter(|row| row.2.split([' ', '=']).next() == Some(&option));
                option_rows.filter(|row| row.0.split(", ").any(|name| name == wanted)).collect()
            };
            let rows = if rows(command).is_empty() { rows("*") } else { rows(command) };
            assert!(!rows.is_empty(), "no cell tries {command} {option}");
            for (_, baseline_args, added, effect) in rows {
                let baseline_args =
                    if baseline_args.is_empty() { default_baseline } else { baseline_args }.replace("{}", LOGS);
                let line = format!("{command} {added} {baseline_args}");
                if !is_input_selected(&line) {
                    continue;
                }

                let (actual, baseline) = (
                    run(&line),
                    baselines.entry(baseline_args).or_insert_with_key(|args| run(&format!("{command} {args}"))),
                );
                if !effect.is_observed(baseline, &actual) {
                    failures.push(format!(
                        "{line}\n  twin {:.500}\n  cell {:.500}",
                        format!("{baseline:?}"),
                        format!("{actual:?}")
                    ));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Each command that analyzes logs, with the arguments for JSON output.
const ANALYSIS_COMMANDS: [&str; 8] = [
    "analyze --format json",
    "check --format json",
    "verify --yes --on elsewhere --format json",
    "report --redact=off -o out/page.json",
    "runbook --format json",
    "timeline --format json",
    "whois node1 --format json",
    "bootstrap --format json",
];

/// Returns the names and contents of inputs from which no log line can be read.
fn unusable_inputs() -> [(&'static str, Vec<u8>); 5] {
    let wide = "\u{feff}2026-11-24  7:48:40 0 [Note] x\n".chars().map(u32::from).flat_map(u32::to_le_bytes).collect();
    [
        ("program.log", [&b"\x7fELF"[..], &[0, 1, 2].repeat(99)].concat()),
        ("wide.log", wide),
        ("prose.log", b"Dear support,\nit does not work.\n".to_vec()),
        ("broken.log.gz", b"\x1f\x8b\x08\0\0\0\0\0\0\x03\xff\xff\xff\xff".to_vec()),
        ("broken.log.zst", b"\x28\xb5\x2f\xfd".to_vec()),
    ]
}

/// Returns the JSON output without the fields that describe the inputs themselves.
fn analysis_result(outcome: &RunOutcome) -> Value {
    let text = outcome.files.get("out/page.json").unwrap_or(&outcome.out);
    let mut value: Value = serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {outcome:?}"));
    // Like `bootstrap`, a plan that only restarts the cluster must not name a node if an input is damaged.
    let pointer = if value.is_array() { "" } else { "/runbooks" };
    if let Some(Value::Array(plans)) = value.pointer_mut(pointer) {
        plans.retain(|plan| !(plan["situation"].is_string() && plan["diagnosis"].is_null()));
    }
    if let Some(object) = value.as_object_mut() {
        object.retain(|key, _| !["inputs", "coverage", "files", "excerpts", "refusals"].contains(&key.as_str()));
        if object.get("plan").is_some_and(|plan| plan["diagnosis"].is_null()) {
            object.remove("plan");
        }
        // The next step of a cluster without a fault is that plan in brief.
        if object.get("headline").is_some_and(|headline| headline["diagnosis"].is_null()) {
            object.remove("fix");
        }
    }
    value
}

/// Removes the statements about lost data from a document, and returns whether one of them denied a loss.
fn take_data_answers(document: &mut Value) -> bool {
    let mut answers =
        Vec::from_iter(["data", "data_summary"].iter().filter_map(|key| document.as_object_mut()?.remove(*key)));
    for incident in document.get_mut("incidents").and_then(Value::as_array_mut).into_iter().flatten() {
        answers.extend(incident.as_object_mut().and_then(|fields| fields.remove("data")));
    }
    answers.iter().any(|data| data["answer"] == "none-lost")
}

/// A damaged input leaves the result for the other inputs unchanged, except that no node is chosen for a bootstrap, and no
/// loss is denied. If a named log is missing or truncated, the exit status is 2 and the verdict is never healthy.
#[test]
fn damaged_input_does_not_affect_good_inputs() {
    let mut failures = Vec::new();
    for case in ["tls-untrusted-ca", "healthy/ctl-rolling-restart"] {
        let sandbox = Sandbox::new();
        LOGS.split(' ').for_each(|log| drop(sandbox.write(log, read_sample(&format!("{case}/{log}")))));
        unusable_inputs().iter().for_each(|(name, bytes)| drop(sandbox.write(name, bytes)));
        sandbox.write("no.logs/notes.txt", "none\n");
        let whole = read_sample(&format!("{case}/node2.log"));
        let mut truncated = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        truncated.write_all(&whole).and_then(|()| truncated.flush()).expect("in memory");
        for command in ANALYSIS_COMMANDS {
            sandbox.write("node2.log", &whole);
            let baseline = run_command_line(&sandbox, &format!("{command} {LOGS}"));
            let mut expected = analysis_result(&baseline);
            if expected["verdict"] == "healthy" {
                expected["verdict"] = "unknown".into();
                let text = "Cannot assess the cluster because some input could not be read";
                expected["headline"] = serde_json::json!({ "label": "unknown", "text": text });
            }
            if expected["bootstrap"].is_string() {
                (expected["bootstrap"], expected["steps"]) = (Value::Null, Value::Array(Vec::new()));
            }
            for damaged in
                unusable_inputs().map(|(name, _)| name).into_iter().chain(["gone.log", "no.logs", "node2.log"])
            {
                if damaged == "node2.log" {
                    sandbox.write(damaged, truncated.get_ref());
                }
                let outcome = run_command_line(&sandbox, &format!("{command} {LOGS} {damaged}"));
                let is_error = ["gone.log", "node2.log"].contains(&damaged) || command.starts_with("bootstrap");
                // A log that cannot be read may show a failure, so it rules out an all-clear.
                let is_unread_log = ["wide.log", "broken.log.gz", "broken.log.zst"].contains(&damaged);
                let has_verdict = ["analyze", "check", "verify"].iter().any(|name| command.starts_with(name));
                let mut wanted = if is_error {
                    (2, expected.clone())
                } else if is_unread_log && case.starts_with("healthy") {
                    (if has_verdict { 2 } else { baseline.code }, expected.clone())
                } else {
                    (baseline.code, analysis_result(&baseline))
                };
                let mut result = analysis_result(&outcome);
                if is_unread_log || ["gone.log", "node2.log"].contains(&damaged) {
                    take_data_answers(&mut wanted.1);
                    assert!(!take_data_answers(&mut result), "{case}: {command} {damaged}");
                }
                if !outcome.err.contains(damaged) || (outcome.code, result) != wanted {
                    failures.push(format!("{case}: {command} {damaged}: exit {}, {:.200}", outcome.code, outcome.err));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// `follow` is tested here only with stdin. It waits for files that do not exist, and its own tests cover the files
/// that it rejects.
#[test]
fn damaged_stdin_is_an_error_for_every_command() {
    let sandbox = Sandbox::new();
    for (name, bytes) in unusable_inputs().into_iter().chain([("empty.log", Vec::new())]) {
        sandbox.write(name, bytes);
        for command in ANALYSIS_COMMANDS.into_iter().chain(["follow"]) {
            let outcome = run_command_line(&sandbox, &format!("{command} - <{name}"));
            assert!(outcome.code == 2 && !outcome.contains("healthy"), "{command} {name}: {outcome:?}");
        }
    }
}

#[test]
fn min_severity_keeps_verdict_and_valid_ranks() {
    let sandbox = Sandbox::new();
    let mut hidden = 0;
    for case in ["gcache-too-small", "tls-untrusted-ca", "incons-two-node", "healthy/ctl-client-noise"] {
        let run = |extra_args: &[&str]| sandbox.run_at_root(&[&[&*format!("samples/{case}")], extra_args].concat());
        let (baseline, filtered) = (run(&["--format=json"]), run(&["--format=json", "--min-severity=critical"]));
        assert_eq!(
            (baseline.code, &baseline.json()["verdict"]),
            (filtered.code, &filtered.json()["verdict"]),
            "{case}"
        );
        let document = filtered.json();
        for incident in document["incidents"].as_array().expect("a list") {
            // A planned restart has no cause, and neither has an incident whose cause is hidden.
            let Some(root) = incident["root"].as_u64() else { continue };
            assert_eq!(document["diagnoses"][root as usize - 1]["title"], incident["title"], "{case}");
        }
        hidden += document["hidden"].as_u64().unwrap_or_default();
    }
    assert!(hidden > 0);
    let unknown = sandbox.run_with_input(&["--format=markdown"], b"2026-11-24  7:48:40 0 [ERROR] Nobody knows this\n");
    assert!(!unknown.text().contains("min-severity"), "{}", unknown.text());
}

#[test]
fn output_never_overwrites_a_log_or_another_output() {
    let sandbox = Sandbox::new();
    let log = read_sample("tls-untrusted-ca/node1.log");
    LOGS.split(' ').for_each(|name| drop(sandbox.write(name, &log)));
    let missing_value =
        ["redact --redact-map", "--redact-map", "report --bundle", "report -o", "follow --timeout 0 --metrics"];
    for line in
        missing_value.into_iter().chain(["follow --timeout 0 --state", "report -o out/a.md --redact-map ./out/a.md"])
    {
        let outcome = run_command_line(&sandbox, &format!("{line} {LOGS}"));
        assert!(outcome.code == 2 && outcome.files.is_empty(), "{line}: {}", outcome.err);
        assert!(fs::read(sandbox.path("node1.log")).is_ok_and(|contents| contents == log), "{line}");
    }
}

#[test]
fn no_command_blames_the_observing_node() {
    let log = read_sample("tls-untrusted-ca/node1.log");
    for command in ["analyze", "follow"] {
        let text = Sandbox::new().run_with_input(&[command, "-"], &log).text();
        assert!(text.contains("NODE      an unidentified peer of node1"), "{text}");
    }
}

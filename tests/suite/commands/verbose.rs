//! Tests `--verbose` and `--debug`. The option matrix checks that they change nothing but standard error.

use crate::support::incidents::incident;
use crate::support::{Sandbox, assert_phrases, assert_terminal_safe};

const LOG: &str = "2026-11-24  7:48:40 0 [ERROR] WIDGET: part hunter2 is broken\n\
                   2026-11-24  7:48:41 0 [ERROR] WIDGET: part hunter2 is broken\n\
                   2026-11-24  7:48:42 0 [ERROR] WIDGET: the motor has stopped\n";

const BROKEN_PART: &str = r"WIDGET: part \w+ is broken";

/// The id, signature and further keys of a rule for each decision that `--debug` reports.
const RULES: [(&str, &str, &str); 7] = [
    (
        "widget-cause",
        BROKEN_PART,
        "explains = ['widget-effect']\nevidence = [{ rule = 'widget-effect', weight = 0.5 }]",
    ),
    ("widget-effect", "WIDGET: the motor has stopped", ""),
    ("widget-fire", "WIDGET: the motor is on fire", ""),
    ("widget-frequent", BROKEN_PART, "threshold = { count = 9, within = '60s' }"),
    ("widget-lasting", BROKEN_PART, "threshold = { count = 2, within = '60s', lasting = '30s' }"),
    ("widget-burning", BROKEN_PART, "require = [{ rule = 'widget-fire' }]"),
    ("widget-future", BROKEN_PART, "releases = [{ server = { since = '99.0.0' } }]"),
];

/// Returns a sandbox with [`LOG`] in `db1.log` and [`RULES`] in the directory `widget`.
fn widget_sandbox() -> Sandbox {
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", LOG);
    for (id, regex, keys) in RULES {
        let rule = format!(
            "id = '{id}'\ntitle = 'The widget failed'\narea = 'site'\nseverity = 'error'\nrole = 'cause'\n\
             confidence = 0.6\n{keys}\n[[match]]\nregex = '{regex}'\n\
             [diagnosis]\ncause = 'It failed.'\nwhy = 'Widgets fail.'\nimpact = 'Nothing works.'\n"
        );
        sandbox.write(&format!("widget/{id}.toml"), rule);
    }
    sandbox
}

#[test]
fn verbose_reports_inputs_matches_and_folding() {
    let stderr = widget_sandbox().run(&["-v", "--rules", "widget", "db1.log"]).stderr;
    for message in [
        "[info] reading user rules from widget\n",
        "[info] loaded ",
        "[info] input db1.log: log format ",
        "[info] input db1.log: analyzed as node db1\n",
        "[info] rule widget-cause at db1.log:1 matched in the log of db1 with confidence 0.80\n",
        "[info] rule widget-effect at db1.log:3 folded under widget-cause at db1.log:1\n",
    ] {
        assert!(stderr.contains(message), "{message:?} is missing from:\n{stderr}");
    }
    assert!(!stderr.contains("[debug]"), "{stderr}");
}

#[test]
fn debug_gives_the_reason_for_each_decision() {
    let stderr = widget_sandbox().run(&["--debug", "--rules", "widget", "db1.log"]).stderr;
    for message in [
        "widget-frequent at db1.log:1 rejected: the threshold of 9 lines within 60 s was not reached",
        "widget-lasting at db1.log:1 rejected: the duration is 1 s, but 30 s are required",
        "widget-burning at db1.log:1 rejected: required condition 1 is not met: rule widget-fire on the same node",
        "widget-future at db1.log:1 rejected: the logs do not show a release",
        "widget-cause at db1.log:1: evidence 1 changed the confidence from 0.60 to 0.80: rule widget-effect",
        "widget-effect at db1.log:3 is explained by widget-cause at db1.log:1",
    ] {
        assert!(stderr.contains(message), "{message:?} is missing from:\n{stderr}");
    }
    assert!(!stderr.contains("hunter2") && !stderr.contains("WIDGET"), "log text was printed:\n{stderr}");
}

#[test]
fn options_are_accepted_before_and_after_the_subcommand() {
    let sandbox = widget_sandbox();
    for line in [
        "-v db1.log",
        "db1.log --verbose",
        "-v timeline db1.log",
        "timeline db1.log -v",
        "--debug rules events",
        "rules -v events",
        "rules events -v --debug",
        "-v config",
        "-v completions bash",
    ] {
        let args: Vec<&str> = line.split(' ').collect();
        let quiet_args: Vec<&str> = line.split(' ').filter(|word| !word.starts_with('-')).collect();
        let (verbose, quiet) = (sandbox.run(&args), sandbox.run(&quiet_args));
        assert!(verbose.stderr.starts_with("[info] galera-rca "), "{line}: {}", verbose.stderr);
        assert!(!quiet.stderr.contains("[info]"), "{line}: {}", quiet.stderr);
        assert_eq!((verbose.code, verbose.text()), (quiet.code, quiet.text()), "{line}");
    }
}

#[test]
fn control_characters_in_names_are_escaped() {
    let sandbox = widget_sandbox();
    let name = "a\x1b[2J\n\u{202e}b.log";
    sandbox.write(name, LOG);
    let stderr = sandbox.run(&["--debug", "--rules", "widget", name]).stderr;
    assert_terminal_safe(stderr.as_bytes(), "--debug");
    assert_phrases(&stderr, &[r"[info] input a\x1b[2J\x0a\u{202e}b.log: log format"], &[]);
}

#[test]
fn follow_prints_each_line_once() {
    let stderr = widget_sandbox().run_with_input(&["follow", "-v", "--rules", "widget", "-"], LOG.as_bytes()).stderr;
    let matches = stderr.lines().filter(|line| line.contains("rule widget-effect at") && line.contains(":3 matched"));
    assert_eq!(matches.count(), 1, "{stderr}");
}

#[test]
fn help_warns_that_the_output_is_not_redacted() {
    let help = Sandbox::new().run(&["report", "--help"]).text();
    let words: Vec<&str> = help.split_whitespace().collect();
    assert_eq!(words.join(" ").matches("This output is not redacted.").count(), 2, "{help}");
}

#[test]
fn one_analysis_builds_one_model() {
    let sandbox = Sandbox::new();
    let sample = crate::support::repo_root().join("samples/incons-two-node");
    for command in ["analyze", "runbook", "bootstrap", "timeline", "incidents"] {
        let stderr = sandbox.run(&[command, "--debug", &sample.to_string_lossy()]).stderr;
        assert_eq!(stderr.matches("building the cluster model").count(), 1, "{command}:\n{stderr}");
    }
}

#[test]
fn debug_does_not_show_the_path_of_a_failed_call() {
    let archive = incident("heavy-joiner-keeps-aborting");
    let stderr = Sandbox::new().run_at_root(&["--debug", &archive]).stderr;

    let event = stderr.lines().find(|line| line.contains("the first error of")).expect("a failed start");
    assert!(!event.contains('/'), "{event}");
}

//! Tests rule loading and the rule linter: the built-in rules pass, and each kind of mistake is reported at its line
//! and column.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use assert_cmd::Command;
use assert_cmd::assert::OutputAssertExt as _;
use galera_rca_report::explain::explain_query;
use galera_rca_rules::directory::read_rule;
use galera_rca_rules::fragments::Fragments;
use galera_rca_rules::frequency::NgramFrequencies;
use galera_rca_rules::lint::{self, LintDiagnostic};
use galera_rca_rules::placeholder::{TemplateSegment, parse_template};
use galera_rca_rules::read::LoadedRule;
use galera_rca_rules::schema::{Rule, Severity};
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::rule_tests;
use tempfile::TempDir;

use crate::support::wait::TimedCommand as _;

/// A valid rule with the role `cause`. Each test case below introduces one mistake into it.
const CAUSE_RULE: &str = r#"id         = "own-cause"
title      = "The frobnicator of {node} broke"
area       = "own"
severity   = "error"
role       = "cause"
confidence = 0.8
tags       = ["own-tag"]
explains   = ["own-symptom"]

[[match]]
regex = '''frobnicator (?<path>/\S+) broke at (?<address>\S+)'''

[captures]
path    = "path"
address = "address"

[threshold]
count  = 2
within = "60s"

[[require]]
rule   = "own-symptom"
within = "60s"

[[evidence]]
event  = "shift"
where  = { to = "SYNCED" }
weight = 0.2

[diagnosis]
cause = "The frobnicator {path} of {node} broke."

[[verify]]
run      = "ls -l {path}"
confirms = "it is gone"

[[remedy]]
step = "Look at {path}."
risk = "none"

[[remedy]]
step = "Start the node with an empty data directory."
risk = "data-loss"
kind = "rebuild"

[[source]]
repo = "own/server"
path = "sql/frobnicator.cc"

[[example]]
log = '''2026-11-24  8:15:52 0 [ERROR] WSREP: frobnicator /srv/f broke at tcp://10.0.0.1:4567'''
captures = { path = "/srv/f" }

[[counter_example]]
log = '''2026-11-24  8:15:52 0 [ERROR] WSREP: frobnicator works'''
"#;

/// A valid rule with the role `symptom`, which [`CAUSE_RULE`] requires and explains.
const SYMPTOM_RULE: &str = r#"id       = "own-symptom"
title    = "Something frobnicates no more"
area     = "own"
severity = "warning"
role     = "symptom"

[[match]]
text = 'nothing frobnicates any more'

[diagnosis]
cause = "Nothing frobnicates on {node}."

[[alternative]]
cause = "The frobnicator was switched off."

[[verify]]
run      = "grep frobnicat {log}"
confirms = "another line tells why"

[[remedy]]
step = "Follow the line before."
risk = "none"

[[source]]
page = "https://example.org/frobnicator"

[[example]]
log = '''2026-11-24  8:15:52 0 [Warning] WSREP: nothing frobnicates any more'''

[[counter_example]]
log = '''2026-11-24  8:15:52 0 [Note] WSREP: all frobnicates'''
"#;

/// A temporary directory of user-defined rule files, as passed to `--rules`.
struct RuleDir {
    directory: TempDir,
}

impl RuleDir {
    /// Creates the directory from pairs of relative path and file contents.
    fn new(files: &[(&str, &str)]) -> Self {
        let directory = TempDir::new().expect("a temporary folder");
        let rule_dir = Self { directory };
        for (name, text) in files {
            rule_dir.write(name, text);
        }
        rule_dir
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.path().join(name);
        fs::create_dir_all(path.parent().expect("a parent")).expect("a folder");
        fs::write(path, text).expect("a file");
    }

    fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Loads the built-in rules together with the rules and overrides of this directory.
    fn load(&self) -> Vec<LoadedRule> {
        galera_rca_builtin::rules(&[self.path().to_path_buf()]).expect("rules that can be loaded")
    }

    /// Loads only the rules that are defined in this directory.
    fn user_rules(&self) -> Vec<LoadedRule> {
        let directory = self.path().display().to_string();
        self.load().into_iter().filter(|loaded| loaded.file.starts_with(&directory)).collect()
    }

    /// Lints the rules that are defined in this directory.
    fn lint(&self) -> Vec<LintDiagnostic> {
        rule_tests::lint(self.user_rules(), None).expect("a lint")
    }
}

fn format_diagnostics(diagnostics: &[LintDiagnostic]) -> String {
    diagnostics.iter().map(|diagnostic| format!("{}: {}\n", diagnostic.file, diagnostic.text)).collect()
}

fn builtin_rules() -> Vec<LoadedRule> {
    galera_rca_builtin::rules(&[]).expect("the embedded rules")
}

#[test]
fn builtin_rules_pass_the_linter() {
    let diagnostics = rule_tests::lint(builtin_rules(), None).expect("a lint");
    assert!(diagnostics.is_empty(), "{}", format_diagnostics(&diagnostics));
}

/// A list of symptoms or rules has no values, and the name of a capture could be mistaken for one.
#[test]
fn each_value_in_a_builtin_title_has_a_fallback() {
    for LoadedRule { rule, .. } in builtin_rules() {
        for segment in parse_template(&rule.title) {
            if let TemplateSegment::Placeholder { name, fallback: None, .. } = segment {
                assert!(["node", "observers", "peer"].contains(&name), "{}: {{{name}}} has no fallback", rule.id);
            }
        }
    }
}

#[test]
fn builtin_tables_pass_the_linter() {
    let diagnostics = lint::lint_tables(&builtin_rules());
    assert!(diagnostics.is_empty(), "{}", format_diagnostics(&diagnostics));
}

#[test]
fn no_rule_fires_on_healthy_samples() {
    let diagnostics = rule_tests::lint(builtin_rules(), Some(Path::new("samples/healthy"))).expect("a lint");
    assert!(diagnostics.is_empty(), "{}", format_diagnostics(&diagnostics));
}

#[test]
fn every_example_passes_and_is_counted_once() {
    let rules = builtin_rules();
    let count: usize = rules
        .iter()
        .map(|loaded| loaded.rule.examples.len() + loaded.rule.counter_examples.len() + loaded.rule.unlike.len())
        .sum();
    let results = rule_tests::run_examples(rules, &[]).expect("a test");
    assert_eq!(results.passed, count, "{}", format_diagnostics(&results.failed));
}

/// A row is lost without any error if no rule has its component and severity.
#[test]
fn every_internal_error_is_in_one_rule_and_is_explained_with_its_severity() {
    let text = fs::read_to_string("rules/shared/internal_errors.toml").expect("a readable file");
    let components: BTreeMap<String, Vec<toml::Table>> = toml::from_str(&text).expect("lists of rows");
    let rules = builtin_rules();
    let scanner = Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the rules")).expect("a scanner");

    for row in components.values().flatten() {
        let severity: Severity = row["severity"].clone().try_into().expect("a severity");
        let pattern = row.get("text").or(row.get("regex")).and_then(toml::Value::as_str).expect("a pattern");
        let has_pattern = |rule: &&Rule| {
            rule.matches.iter().any(|entry| entry.text.as_deref().or(entry.regex.as_deref()) == Some(pattern))
        };
        let owners = Vec::from_iter(rules.iter().map(|loaded| &loaded.rule).filter(has_pattern));
        let [owner] = owners[..] else { panic!("{} rules have the pattern {pattern}", owners.len()) };
        assert_eq!(owner.severity, severity, "{pattern}");

        let Some(example) = row.get("example") else { continue };
        let log = example["log"].as_str().expect("a log line");
        let explanation = explain_query(&scanner, log.as_bytes());
        let mut meanings = explanation.messages.iter().flat_map(|message| &message.meanings);
        assert!(meanings.any(|meaning| meaning.rule.as_ref() == Some(&owner.id)), "{}: {log}", owner.id);
    }
}

#[test]
fn every_rule_round_trips_through_toml() {
    for loaded in builtin_rules() {
        let text = toml::to_string(&loaded.rule).expect("TOML");
        let reparsed: Rule = toml::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}\n{text}", loaded.file));
        assert_eq!(
            serde_json::to_value(&reparsed).expect("JSON"),
            serde_json::to_value(&loaded.rule).expect("JSON"),
            "{}",
            loaded.file
        );
    }
}

#[test]
fn valid_rule_passes_the_linter() {
    let rule_dir = RuleDir::new(&[("own/own-cause.toml", CAUSE_RULE), ("own/own-symptom.toml", SYMPTOM_RULE)]);
    let diagnostics = rule_dir.lint();
    assert!(diagnostics.is_empty(), "{}", format_diagnostics(&diagnostics));
}

/// A lint test case: the text to replace in [`CAUSE_RULE`], its replacement, part of the expected message, and the text
/// that the caret must point at.
type LintCase = (&'static str, &'static str, &'static str, &'static str);

const LINT_CASES: &[LintCase] = &[
    // id, area, tags and title
    ("id         = \"own-cause\"", "id = \"own-other\"", "does not match the file name 'own-cause'", "\"own-other\""),
    ("area       = \"own\"", "area = \"tls\"", "the area 'tls' does not match the file's directory 'own'", "\"tls\""),
    ("[\"own-tag\"]", "[\"Own_Tag\"]", "the tag 'Own_Tag'", "Own_Tag"),
    ("title      = \"The frobnicator of {node} broke\"", "title = \"\"", "the title is empty", "\"\""),
    // matches and captures
    ("'''frobnicator (", "'''.*frobnicator (", "leading .*", ".*frobnicator"),
    ("(?<address>\\S+)'''", "(?<address>\\S+).*'''", "trailing .*", "'''frobnicator"),
    ("broke at (?<address>\\S+)'''", "broke at (?<address>\\w{9999}{9999})'''", "invalid regex", "'''frobnicator"),
    (
        "broke at (?<address>\\S+)'''",
        "broke at (?<address>\\S+)'''\nlevel = [\"Eror\"]",
        "did you mean 'ERROR'",
        "Eror",
    ),
    (
        "address = \"address\"",
        "adress = \"address\"",
        "no match captures 'adress'; did you mean 'address'",
        "\"address\"",
    ),
    // origins
    ("[[example]]", "[[example]]\norigin.lab = 'my laptop'", "origin.lab needs the versions", "[[example]]"),
    ("[[example]]", "[[example]]\norigin.report = 'a blog'", "origin.report needs a URL", "[[example]]"),
    // numbers, durations, conditions
    ("confidence = 0.8", "confidence = 1.5", "not between 0 and 1", "1.5"),
    ("count  = 2", "count = 1", "a threshold must be at least 2", "1\nwithin"),
    ("count  = 2\nwithin = \"60s\"", "count  = 2\nwithin = \"soon\"", "'soon' is not a duration", "\"soon\""),
    (
        "rule   = \"own-symptom\"\nwithin = \"60s\"",
        "rule   = \"own-symptom\"\nwithin = \"later\"",
        "'later' is not a duration",
        "\"later\"",
    ),
    ("within = \"60s\"\n\n[[evidence]]", "weight = 0.3\n\n[[evidence]]", "cannot have a weight", "0.3"),
    ("weight = 0.2", "", "evidence needs a weight", "[[evidence]]"),
    ("weight = 0.2", "weight = 2.0", "the weight 2 must be between", "2.0"),
    ("weight = 0.2", "weight = 0.2\nnames = true", "can blame a node only with", "true"),
    ("weight = 0.2", "weight = 0.2\nnodes = 2", "cannot be used with the same node", "2\n\n[diagnosis]"),
    ("event  = \"shift\"", "event = \"shft\"", "unknown event 'shft'; did you mean 'shift'", "\"shft\""),
    ("{ to = \"SYNCED\" }", "{ too = \"SYNCED\" }", "has no field 'too'; did you mean 'to'", "\"SYNCED\""),
    ("{ to = \"SYNCED\" }", "{ seqno = \">=many\" }", "does not compare with a number", "\">=many\""),
    ("\"SYNCED\"", "'(?:SYNCED)'", "a regex must begin with ~", "'(?:SYNCED)'"),
    ("\"SYNCED\"", "'~(?<state>S)'", "only a [[match]] can capture", "(?<state>"),
    ("\"SYNCED\"", "'~\\w{9999}{9999}'", "invalid regex", "'~"),
    // references
    (
        "rule   = \"own-symptom\"",
        "rule = \"own-sympton\"",
        "unknown rule 'own-sympton'; did you mean 'own-symptom'",
        "own-sympton",
    ),
    (
        "explains   = [\"own-symptom\"]",
        "explains = [\"@own-tga\"]",
        "no rule has the tag '@own-tga'; did you mean '@own-tag'",
        "@own-tga",
    ),
    (
        "explains   = [\"own-symptom\"]",
        "explains = [\"@own-tag\"]",
        "explains itself: own-cause (@own-tag) -> own-cause",
        "@own-tag",
    ),
    // fields that a role requires
    ("cause = \"The frobnicator {path} of {node} broke.\"", "why = \"x\"", "the cause is empty", "[diagnosis]"),
    ("confirms = \"it is gone\"", "confirms = \"\"", "confirms is empty", "[[verify]]"),
    ("repo = \"own/server\"\n", "", "a source needs a page", "[[source]]"),
    ("role       = \"cause\"", "role = \"benign\"", "cannot have a remedy", "[[remedy]]"),
    ("role       = \"cause\"", "role = \"context\"", "cannot explain other rules", "[\"own-symptom\"]"),
    ("role       = \"cause\"", "role = \"symptom\"", "list them as [[alternative]]", "\"symptom\""),
    ("Look at {path}.", "Start the joiner.", "specify where it runs", "\"Start the joiner.\""),
    ("Look at {path}.\"", "Start the joiner.\"\non = [\"donor\"]", "does not list that node", "\"Start the joiner.\""),
    ("risk = \"none\"", "risk = \"data-loss\"", "the first step must not risk", "\"data-loss\""),
    (
        "[[source]]",
        "[[remedy]]\nstep = \"Restart.\"\nrisk = \"restart\"\n\n[[source]]",
        "comes before a safer one",
        "\"data-loss\"",
    ),
    // placeholders
    ("Look at {path}.", "Look at {pth}.", "{pth} is neither a capture nor a fact; did you mean 'path'", "{pth}"),
    ("Look at {path}.", "Look at {Path}.", "'{Path}' is not a valid placeholder", "{Path}"),
    ("Look at {path}.", "Look at {path.host}.", "needs path to be an address", "{path.host}"),
    ("ls -l {path}", "ls -l '{path}'", "must not be in quotes", "{path}'"),
    // commands
    ("ls -l {path}", "rm {path}", "'rm' is not on the list", "\"rm {path}\""),
    ("ls -l {path}", "ls -l {path} && reboot", "'&' is not allowed outside quotes", "\"ls -l {path} && reboot\""),
    ("ls -l {path}", "ls -l {path|$(reboot)}", "command substitution", "\"ls -l {path|$(reboot)}\""),
    ("ls -l {path}", "mariadb -e 'CHECK TABLE t'", "not a plain SHOW or SELECT", "\"mariadb -e"),
    // examples
    ("broke at tcp://10.0.0.1:4567'''", "is broken'''", "this example is not matched", "'''2026-11-24"),
    (
        "captures = { path = \"/srv/f\" }",
        "captures = { path = \"/srv\" }",
        "has different captures: path = \"/srv/f\"",
        "{ path = \"/srv\" }",
    ),
    (
        "frobnicator works",
        "frobnicator /srv/f broke at x",
        "counter example 1 matches",
        "'''2026-11-24  8:15:52 0 [ERROR] WSREP: frobnicator /srv/f broke at x",
    ),
];

#[test]
fn each_mistake_is_reported_with_line_and_column() {
    for (from, to, message, caret) in LINT_CASES {
        assert!(CAUSE_RULE.contains(from), "{from}");
        let text = CAUSE_RULE.replacen(from, to, 1);
        let rule_dir = RuleDir::new(&[("own/own-cause.toml", &text), ("own/own-symptom.toml", SYMPTOM_RULE)]);
        let diagnostics = rule_dir.lint();
        let matching = diagnostics.iter().find(|diagnostic| diagnostic.text.contains(message));
        let diagnostic = matching
            .unwrap_or_else(|| panic!("no diagnostic contains {message:?}:\n{}", format_diagnostics(&diagnostics)));
        assert!(diagnostic.file.ends_with("own-cause.toml"), "{}", diagnostic.file);
        let offset = text.find(caret).unwrap_or_else(|| panic!("{caret:?} is not in\n{text}"));
        let line = text[..offset].matches('\n').count() + 1;
        let column = offset - text[..offset].rfind('\n').map_or(0, |newline| newline + 1) + 1;
        let position = format!("line {line}, column {column}\n");
        assert!(diagnostic.text.contains(&position), "{message}: expected {position}\n{}", diagnostic.text);
        assert!(diagnostic.text.ends_with('^'), "{}", diagnostic.text);
    }
}

/// Mistakes that the rule parser rejects, which fails the build or the loading of a user's rule directory. Each case is
/// the text to replace in [`CAUSE_RULE`], its replacement, and part of the expected error.
const PARSE_ERROR_CASES: &[(&str, &str, &str)] = &[
    ("confidence = 0.8", "confidense = 0.8", "unknown field `confidense`"),
    ("severity   = \"error\"", "severity = \"bad\"", "unknown variant `bad`"),
    (
        "'''frobnicator (?<path>/\\S+) broke at (?<address>\\S+)'''",
        "'''(?<path>/\\S+) on (?<address>\\S+)'''",
        "shorter than 6 bytes",
    ),
    (
        "'''frobnicator (?<path>/\\S+) broke at (?<address>\\S+)'''",
        "'''(?<path>\\S+)'''",
        "no literal that appears in every match",
    ),
    ("'''frobnicator (?<path>", "'''frobnicator ((?<path>", "invalid regex"),
    ("\"SYNCED\"", "'~(SYNCED'", "where: invalid regex"),
    ("[captures]", "text = 'frobnicator'\n[captures]", "exactly one of text, texts, regex and event"),
];

#[test]
fn parse_errors_are_reported_with_their_line() {
    for (from, to, message) in PARSE_ERROR_CASES {
        assert!(CAUSE_RULE.contains(from), "{from}");
        let rule_dir = RuleDir::new(&[("own/own-cause.toml", &CAUSE_RULE.replacen(from, to, 1))]);
        let path = rule_dir.path().join("own/own-cause.toml");
        let error =
            read_rule(&path, &NgramFrequencies::default(), &Fragments::default()).expect_err(message).to_string();
        assert!(error.contains(message) && error.contains("line ") && error.contains('^'), "{message}:\n{error}");
        assert!(error.starts_with(&path.display().to_string()), "{error}");
    }
}

#[test]
fn explains_cycle_is_reported_with_its_path() {
    let symptom = SYMPTOM_RULE.replace("role     = \"symptom\"", "role = \"symptom\"\nexplains = [\"@own-tag\"]");
    let rule_dir = RuleDir::new(&[("own/own-cause.toml", CAUSE_RULE), ("own/own-symptom.toml", &symptom)]);
    let diagnostics = rule_dir.lint();
    let cycle = "explains itself: own-cause -> own-symptom (@own-tag) -> own-cause";
    assert!(
        matches!(diagnostics.as_slice(), [diagnostic] if diagnostic.text.contains(cycle)),
        "{}",
        format_diagnostics(&diagnostics)
    );
}

#[test]
fn unrelated_rules_matching_the_same_example_are_reported() {
    let text = SYMPTOM_RULE.replace("own-symptom", "own-second");
    let rule_dir = RuleDir::new(&[("own/own-second.toml", &text), ("own/own-symptom.toml", SYMPTOM_RULE)]);
    let diagnostics = rule_dir.lint();
    assert_eq!(diagnostics.len(), 2, "{}", format_diagnostics(&diagnostics));
    assert!(
        diagnostics.iter().all(|diagnostic| diagnostic.text.contains("also matches this example")),
        "{}",
        format_diagnostics(&diagnostics)
    );
    let explaining = text.replace("role     =", "explains = [\"own-symptom\"]\nrole     =");
    let rule_dir = RuleDir::new(&[("own/own-second.toml", &explaining), ("own/own-symptom.toml", SYMPTOM_RULE)]);
    assert_eq!(rule_dir.lint(), []);
}

#[test]
fn event_match_needs_a_condition_or_an_example() {
    let start = SYMPTOM_RULE.find("[[example]]").expect("an example");
    let bare = SYMPTOM_RULE[..start].replace("text = 'nothing frobnicates any more'", "event = \"shift\"");
    let rule_dir = RuleDir::new(&[("own/own-symptom.toml", &bare)]);
    assert!(format_diagnostics(&rule_dir.lint()).contains("an event without 'where'"));
    let with_condition = bare.replace("event = \"shift\"", "event = \"shift\"\nwhere = { to = \"CLOSED\" }");
    let rule_dir = RuleDir::new(&[("own/own-symptom.toml", &with_condition)]);
    assert_eq!(rule_dir.lint(), []);
}

#[test]
fn where_regex_captures_from_a_field_with_any_line_prefix() {
    let vote = "Member 2(db3) initiates vote on ab4561a0-e7d9-11f1-b1f2-4f1a549f113b:21,d4a8:  No frob 'x', Error_co";
    let lint = |line: &str, cause: &str| {
        let text = SYMPTOM_RULE
            .replace("text = 'nothing frobnicates any more'", "use = 'vote'\nwhere.error = \"~^No frob '(?<frob>.)'\"")
            .replace("Nothing frobnicates on {node}", cause)
            .replace("all frobnicates", &vote.replace("No frob", "Said: No frob"))
            .replace(
                "2026-11-24  8:15:52 0 [Warning] WSREP: nothing frobnicates any more",
                &format!("{line}'''\ncaptures = {{ member = 'db3', seqno = '21', frob = 'x' }}\nnote = '''made"),
            );
        format_diagnostics(&RuleDir::new(&[("own/own-symptom.toml", &text)]).lint())
    };
    for prefix in ["2026-11-24  8:15:52 0 [Note] WSREP: ", "52 0 [Note] WSREP: ", ""] {
        assert_eq!(lint(&format!("{prefix}{vote}"), "{member} lacks {frob}"), "");
    }
    assert_eq!(lint(&vote.replace("e7d9-11f1-b1f2-4f1a549f113b", "xxx"), "{frob}"), "");
    assert!(lint(vote, "{hash}").contains("neither a capture nor a fact"));
    assert!(lint(&vote.replace("'x'", "'y'"), "{frob}").contains("different captures: frob = \"y\""));
}

#[test]
fn id_and_area_come_from_the_path_only() {
    for loaded in builtin_rules() {
        let file: toml::Table = fs::read_to_string(&loaded.file).expect("a rule").parse().expect("TOML");
        assert!(!file.contains_key("id") && !file.contains_key("area"), "{}", loaded.file);
    }
}

#[test]
fn rule_that_fires_on_healthy_logs_is_reported() {
    let text = SYMPTOM_RULE
        .replace("own-symptom", "own-cause")
        .replace("\"symptom\"", "\"cause\"")
        .replace("\"warning\"", "\"error\"")
        .replace("nothing frobnicates any more", "Synchronized with group, ready for connections");
    let rule_dir = RuleDir::new(&[("own/own-cause.toml", &text)]);
    let diagnostics = rule_tests::lint(rule_dir.user_rules(), Some(Path::new("samples/healthy"))).expect("a lint");
    assert!(
        format_diagnostics(&diagnostics).contains("fires on the healthy logs"),
        "{}",
        format_diagnostics(&diagnostics)
    );
}

#[test]
fn rule_directory_extends_the_builtin_rules() {
    let rule_dir = RuleDir::new(&[("own/own-symptom.toml", SYMPTOM_RULE)]);
    assert_eq!(rule_dir.load().len(), builtin_rules().len() + 1);
}

#[test]
fn user_rule_replaces_the_builtin_rule_with_its_id() {
    let id = "login-refused";
    let rule_dir = RuleDir::new(&[("own/login-refused.toml", &SYMPTOM_RULE.replace("own-symptom", id))]);
    let rules = rule_dir.load();
    assert_eq!(rules.len(), builtin_rules().len());
    let replaced = rules.iter().find(|loaded| loaded.rule.id == id).expect("the rule");
    assert_eq!(replaced.rule.title, "Something frobnicates no more");
}

#[test]
fn overrides_disable_rules_and_change_severity() {
    let text = "[rule.login-refused]\nenabled = false\n\n[rule.cluster-name-mismatch]\nseverity = \"warning\"\n";
    let rule_dir = RuleDir::new(&[("overrides.toml", text)]);
    let rules = rule_dir.load();
    let find = |id: &str| rules.iter().find(|loaded| loaded.rule.id == id);
    assert!(find("login-refused").is_none());
    assert_eq!(find("cluster-name-mismatch").expect("the rule").rule.severity, Severity::Warning);
}

#[test]
fn override_of_an_unknown_rule_reports_file_and_line() {
    let rule_dir = RuleDir::new(&[("overrides.toml", "# mine\n\n[rule.no-such-rule]\nenabled = false\n")]);
    let error = galera_rca_builtin::rules(&[rule_dir.path().to_path_buf()]).expect_err("an unknown rule").to_string();
    assert!(error.contains("overrides.toml") && error.contains("no-such-rule"), "{error}");
    assert!(error.contains("line 3, column 7"), "{error}");
}

#[test]
fn duplicate_id_in_a_directory_is_an_error() {
    let rule_dir = RuleDir::new(&[("a/own-symptom.toml", SYMPTOM_RULE), ("b/own-symptom.toml", SYMPTOM_RULE)]);
    let error = galera_rca_builtin::rules(&[rule_dir.path().to_path_buf()]).expect_err("the same id twice").to_string();
    assert!(error.contains("own-symptom") && error.contains("already used by"), "{error}");
}

#[test]
fn every_rule_file_is_built_in() {
    let mut files = BTreeSet::new();
    // Shared fragments, tables and release notes are embedded too, but they are not rules.
    let shared = Path::new("rules/shared");
    let mut pending = vec![PathBuf::from("rules")];
    while let Some(directory) = pending.pop() {
        for entry in fs::read_dir(directory).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path == shared || path == Path::new("rules/tables") || path == Path::new("rules/releases") {
                continue;
            } else if path.is_dir() {
                pending.push(path);
            } else if path.extension().is_some_and(|extension| extension == "toml") {
                files.insert(path.display().to_string());
            }
        }
    }
    assert_eq!(files, builtin_rules().into_iter().map(|loaded| loaded.file).collect());
}

/// Returns a command for the binary with `home` as its home directory, so that the developer's configuration is not
/// read.
fn binary(home: &Path) -> Command {
    let mut command = Command::cargo_bin("galera-rca").expect("the built tool");
    command.env("HOME", home).env_remove("XDG_CONFIG_HOME");
    command
}

#[test]
fn lint_points_at_the_line_and_fails() {
    let text = SYMPTOM_RULE.replace("{log}", "{lgo}");
    let rule_dir = RuleDir::new(&[("own/own-symptom.toml", &text)]);
    let output = binary(rule_dir.path())
        .args(["rules", "lint", "--rules"])
        .arg(rule_dir.path())
        .timed_output()
        .expect("it runs")
        .assert()
        .code(1);
    let out = String::from_utf8_lossy(&output.get_output().stdout).into_owned();
    assert!(out.contains("{lgo} is neither a capture nor a fact; did you mean 'log'"), "{out}");
    assert!(out.contains("line 17, column 28\n  run      = \"grep frobnicat {lgo}\"\n"), "{out}");
    assert!(out.ends_with("1 problem found\n"), "{out}");
}

#[test]
fn rules_test_counts_passed_and_failed_examples() {
    let text = SYMPTOM_RULE.replace("all frobnicates'''", "nothing frobnicates any more'''");
    let rule_dir = RuleDir::new(&[("own/own-symptom.toml", &text)]);
    let output = binary(rule_dir.path())
        .args(["rules", "test", "own-symptom", "--rules"])
        .arg(rule_dir.path())
        .timed_output()
        .expect("it runs")
        .assert()
        .code(1);
    let out = String::from_utf8_lossy(&output.get_output().stdout).into_owned();
    assert!(out.ends_with("1 rule: 1 example passed, 1 failed\n"), "{out}");
}

#[test]
fn required_symptom_must_reach_its_own_threshold() {
    let symptom = format!("{SYMPTOM_RULE}\n[threshold]\ncount = 2\nwithin = \"60s\"\n");
    let rule_dir = RuleDir::new(&[("own/own-cause.toml", CAUSE_RULE), ("own/own-symptom.toml", &symptom)]);
    let home = TempDir::new().expect("a temporary folder");
    let log = home.path().join("db1.log");
    let reports_cause = |hits: usize| {
        let cause_lines =
            "2026-11-24  8:15:52 0 [ERROR] WSREP: frobnicator /srv/f broke at tcp://10.0.0.1:4567\n".repeat(2);
        let symptom_lines = "2026-11-24  8:15:53 0 [Warning] WSREP: nothing frobnicates any more\n".repeat(hits);
        fs::write(&log, cause_lines + &symptom_lines).expect("a file");
        let output =
            binary(home.path()).arg("--rules").arg(rule_dir.path()).arg(&log).timed_output().expect("a report");
        String::from_utf8_lossy(&output.stdout).contains("The frobnicator /srv/f of db1 broke.")
    };
    assert!(reports_cause(2) && !reports_cause(1));
}

/// The binary embeds these schema files, so they must match the Rust types.
#[test]
fn published_schemas_are_up_to_date() {
    use galera_rca_diagnosis::follow::event::FollowEvent;
    use galera_rca_document::Document;
    use galera_rca_report::ticket::Ticket;
    use schemars::schema_for;

    let home = TempDir::new().expect("a temporary folder");
    let mut update_commands = Vec::new();
    for (arguments, file, schema) in [
        (&[][..], "rules/schema.json", galera_rca_rules::schema::rule_file_schema()),
        (&["--of", "diagnosis"], "schemas/diagnosis.schema.json", schema_for!(Document)),
        (&["--of", "report"], "schemas/report.schema.json", schema_for!(Ticket)),
        (&["--of", "event"], "schemas/follow.schema.json", schema_for!(FollowEvent)),
    ] {
        let current = serde_json::to_string_pretty(&schema).expect("JSON") + "\n";
        if !fs::read_to_string(file).is_ok_and(|text| text == current) {
            let generated = format!("{}/{}", env!("CARGO_TARGET_TMPDIR"), file.replace('/', "-"));
            fs::write(&generated, current).expect("a file");
            update_commands.push(format!("cp {generated} {file}"));
            continue;
        }
        binary(home.path())
            .args(["rules", "schema"])
            .args(arguments)
            .timed_output()
            .expect("it runs")
            .assert()
            .success()
            .stdout(current);
    }
    assert!(update_commands.is_empty(), "outdated schemas; if the code is right, run:\n{}", update_commands.join("\n"));
}

#[test]
fn references_to_a_disabled_rule_pass_the_linter() {
    let sandbox = crate::support::Sandbox::new();
    sandbox.write(
        "own/overrides.toml",
        "[rule.login-refused]\nenabled = false\n[rule.gcache-overflowing]\nseverity = 'info'\n",
    );
    assert_eq!(sandbox.run(&["rules", "lint", "--rules", "own"]).text(), "0 problems found\n");
}

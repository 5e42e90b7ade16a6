//! Tests that the files which a release has stored still open, that its commands and JSON fields remain, and that the files of
//! a later release are refused. `tests/stored/README.md` describes the files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use crate::support::incidents::unpack;
use crate::support::printed_commands::check_arguments;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, read_sample_with_shutdown, repo_root, run_command};

const LATER: &str = "a later version of galera-rca wrote this file";

fn stored(name: &str) -> PathBuf {
    repo_root().join("tests/stored/0.9.0").join(name)
}

/// Returns a sandbox with copies of the stored files `names`, and with the log to which they refer.
fn sandbox_with(names: &[&str]) -> Sandbox {
    let sandbox = Sandbox::new();
    sandbox.write("node3.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    for name in names {
        sandbox.write(name, fs::read(stored(name)).expect("a stored file"));
    }
    sandbox
}

fn read_json(path: PathBuf) -> Value {
    serde_json::from_slice(&fs::read(path).expect("a file")).expect("JSON")
}

fn rules_of(document: &Value) -> Vec<&str> {
    document["diagnoses"].as_array().expect("a list").iter().filter_map(|found| found["rule"].as_str()).collect()
}

#[test]
fn archive_opens_with_its_catalogs_and_host_facts() {
    let sandbox = sandbox_with(&["cluster.tar.gz"]);
    let analyzed = sandbox.run(&["analyze", "--json", "cluster.tar.gz"]);
    assert_eq!(analyzed.stderr, "");
    let document = analyzed.json();
    assert!(document["headline"].to_string().contains("db1"), "{}", document["headline"]);
    assert!(document["diagnoses"].to_string().contains("innodb_buffer_pool_sise"));
    assert_eq!(document["serves"], "yes");

    let compared = sandbox.run(&["compare", "cluster.tar.gz"]);
    assert_eq!((compared.code, &*compared.stderr), (0, ""), "{}", compared.text());
}

#[test]
fn bundle_gives_its_cause_and_its_map_restores_the_names() {
    let sandbox = sandbox_with(&["bundle.zip", "pseudonyms.tsv"]);
    let original = sandbox.analyze(&[repo_root().join("samples/opt-unknown-key")]);
    assert_eq!(rules_of(&sandbox.analyze(&["bundle.zip"])).first(), rules_of(&original).first());

    let map = fs::read_to_string(stored("pseudonyms.tsv")).expect("a map");
    let (pseudonym, _) =
        map.lines().filter_map(|line| line.split_once('\t')).find(|(_, name)| *name == "node3").expect("node3");
    let restored =
        sandbox.run_with_input(&["redact", "--reverse", "--redact-map=pseudonyms.tsv"], pseudonym.as_bytes());
    assert_eq!(restored.text().trim(), "node3", "{}", restored.stderr);

    sandbox.run(&["redact", "--redact-map=pseudonyms.tsv", "node3.log"]);
    let extended = fs::read_to_string(sandbox.path("pseudonyms.tsv")).expect("a map");
    assert!(map.lines().all(|line| extended.contains(line)), "{extended}");
}

#[test]
fn settings_select_their_log_and_their_rules() {
    let sandbox = sandbox_with(&["settings.toml", "rules/overrides.toml", "rules/site/backup-failed.toml"]);
    sandbox.write("node3.log", "2026-11-24 10:00:00 0 [ERROR] nightly backup of shop failed\n");
    // With a pipe on standard input, the nodes of the settings would not be read.
    let mut command = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
    command.env_clear().env("GALERA_RCA_CONFIG", sandbox.path("settings.toml")).arg("analyze");
    let document: Value = serde_json::from_slice(&command.timed_output().expect("it runs").stdout).expect("JSON");
    assert_eq!((rules_of(&document), &document["diagnoses"][0]["node"]), (vec!["backup-failed"], &"db3".into()));
    assert_eq!(sandbox.run(&["rules", "test", "--rules=rules", "backup-failed"]).code, 0);
}

#[test]
fn state_of_follow_keeps_its_incident_and_its_undelivered_alert() {
    let sandbox = sandbox_with(&["follow-state.json"]);
    let arguments =
        ["follow", "--json", "--state=follow-state.json", "--timeout=0", "--otlp=http://127.0.0.1:1", "node3.log"];
    let run = sandbox.run(&arguments);
    assert!(run.code == 1 && !run.text().contains(r#""type":"opened""#), "{}", run.text());

    let (before, after) = (read_json(stored("follow-state.json")), read_json(sandbox.path("follow-state.json")));
    for pointer in ["/incidents/tracked/0/open/status/id", "/outbox/queues/otlp/waiting/0"] {
        assert!(before.pointer(pointer).is_some(), "{pointer}");
        assert_eq!(after.pointer(pointer), before.pointer(pointer));
    }
}

#[test]
fn file_of_a_later_version_is_refused_and_not_overwritten() {
    let state =
        fs::read_to_string(stored("follow-state.json")).expect("a state").replace("follow-state/2", "follow-state/3");
    for (name, content, arguments) in [
        ("state", &*state, "follow --timeout=0 --state=state node3.log"),
        ("map", "# galera-rca pseudonym map 2\n", "redact --redact-map=map node3.log"),
        ("rules/site/new.toml", "# galera-rca rule 2\n", "analyze --rules=rules node3.log"),
        ("settings.toml", "# galera-rca settings 2\n", "analyze node3.log"),
        ("db1.node/format.txt", "# galera-rca archive 2\n", "analyze ."),
        ("db1.node/catalog.tsv", "# galera-rca catalog 2\n", "analyze ."),
        ("db1.node/host-facts.tsv", "# galera-rca host facts 2\n", "analyze ."),
        ("db1.node/supervisor.json", r#"{"schema": "galera-rca/supervisor/2"}"#, "analyze ."),
        ("db1.node/container.json", r#"{"schema": "galera-rca/container/2"}"#, "analyze ."),
        ("manifest.json", r#"{"files": [{"name": "x"}], "schema": "galera-rca/bundle/2"}"#, "analyze ."),
    ] {
        let sandbox = Sandbox::new();
        let healthy = read_sample_with_shutdown("healthy/ctl-rolling-restart/node1.log");
        sandbox.write(if arguments.ends_with('.') { "db1.node/error.log" } else { "node3.log" }, healthy);
        sandbox.write("settings.toml", "");
        let path = sandbox.write(name, content);

        let mut command = sandbox.command();
        let run =
            run_command(command.env("GALERA_RCA_CONFIG", sandbox.path("settings.toml")).args(arguments.split(' ')));
        assert!(run.code == 2 && run.stderr.contains(LATER), "{name}: {} {}", run.code, run.stderr);
        assert_eq!(fs::read_to_string(path).expect("the file"), content);
    }
}

#[test]
fn command_lines_of_the_released_manual_are_accepted() {
    let lines = fs::read_to_string(stored("command-lines.txt")).expect("a list");
    assert!(lines.lines().count() > 100);
    // The file of `--defaults-file` must exist.
    let with_files = lines.replace("monitor.cnf", "rustfmt.toml").replace("admin.cnf", "rustfmt.toml");
    assert_eq!(Vec::from_iter(with_files.lines().filter_map(check_arguments)), Vec::<String>::new());
}

/// The path of each field in the documents of a JSON schema, and whether a document always has it.
#[derive(Default)]
struct Fields(BTreeMap<String, bool>);

impl Fields {
    fn of(root: &Value) -> Self {
        let mut fields = Self::default();
        fields.add(root, root, "", &BTreeSet::new());
        fields
    }

    /// Adds the fields of `schema`, which describes the value at `path`. `outer` are the references that lead to it.
    fn add(&mut self, root: &Value, schema: &Value, path: &str, outer: &BTreeSet<&str>) {
        if let Some(reference) = schema["$ref"].as_str().filter(|reference| !outer.contains(reference)) {
            let target = root.pointer(&reference[1..]).expect("a definition");
            self.add(root, target, path, &outer.iter().copied().chain([reference]).collect());
        }
        for alternative in ["anyOf", "oneOf", "allOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten() {
            self.add(root, alternative, path, outer);
        }
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            let is_required = schema["required"].as_array().is_some_and(|names| names.contains(&name.as_str().into()));
            *self.0.entry(format!("{path}/{name}")).or_default() |= is_required;
            self.add(root, field, &format!("{path}/{name}"), outer);
        }
        for element in ["items", "additionalProperties"].into_iter().filter_map(|key| schema.get(key)) {
            self.add(root, element, &format!("{path}/*"), outer);
        }
    }
}

#[test]
fn json_keeps_the_fields_of_the_released_schemas() {
    let released = unpack(&stored("schemas.tar.xz"));
    for name in ["diagnosis.schema.json", "report.schema.json", "follow.schema.json"] {
        let mut missing = Fields::of(&read_json(released.path("case").join(name))).0;
        assert!(missing.len() > 200, "{name}");
        let present = Fields::of(&read_json(repo_root().join("schemas").join(name))).0;
        missing.retain(|path, was_required| present.get(path).is_none_or(|is_required| *was_required && !is_required));
        assert_eq!(missing, BTreeMap::new(), "{name}");
    }
}

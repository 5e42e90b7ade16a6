//! Tests the commands in the texts of all rules and procedures, including those that no labeled incident prints.
//! `suite::diagnoses::incident_table` tests the reports.

use std::fs;
use std::path::Path;

use galera_rca_plan::procedure::without_evidence;
use galera_rca_report::command::wrap_command;
use galera_rca_rules::tables::procedures;
use regex::Regex;
use toml::{Table, Value};

use crate::support::plan_properties::missing_guard;
use crate::support::printed_commands::{check_arguments, syntax_errors, violations_in_sentences};
use crate::support::repo_root;

/// Returns every table, at any depth, of the TOML files under `path`.
fn tables_under(path: &Path) -> Vec<Table> {
    if path.is_dir() {
        let entries = fs::read_dir(path).expect("a directory").flatten();
        return entries.flat_map(|entry| tables_under(&entry.path())).collect();
    }
    if path.extension().is_none_or(|extension| extension != "toml") {
        return Vec::new();
    }

    let mut tables = Vec::new();
    let mut pending = vec![Value::Table(fs::read_to_string(path).expect("a file").parse().expect("TOML"))];
    while let Some(value) = pending.pop() {
        match value {
            Value::Array(values) => pending.extend(values),
            Value::Table(table) => {
                pending.extend(table.values().cloned());
                tables.push(table);
            }
            _ => {}
        }
    }
    tables
}

fn text_of<'t>(table: &'t Table, key: &str) -> &'t str {
    table.get(key).and_then(Value::as_str).unwrap_or_default()
}

#[test]
fn the_steps_of_rules_have_only_working_and_safe_commands() {
    let compile = |expression| Regex::new(expression).expect("a regex");
    let placeholder = compile(r"\{[^}]*\}");
    let dangerous = compile(r"(?i)run .{0,60}(galera_new_cluster|pc.bootstrap=)|SET GLOBAL wsrep_on ?= ?OFF");
    let installs = compile(r"(?:^|[.,] |or )(?:[Ii]nstall|[Rr]einstall) ");
    let is_no_package = compile(r"certificate|\bkeys?\b|CA file|script at that path");

    let mut problems = Vec::new();
    for table in tables_under(&repo_root().join("rules")) {
        let step = text_of(&table, "step");
        for text in ["step", "impact", "why", "measure", "if_confirmed", "if_refuted"].map(|key| text_of(&table, key)) {
            problems.extend(violations_in_sentences(&placeholder.replace_all(text, "VALUE")));
        }
        problems.extend(dangerous.is_match(step).then(|| format!("this has no guard: {step}")));

        let is_repair = ["", "fix", "alternative"].contains(&text_of(&table, "kind"))
            && text_of(&table, "only") != "container"
            && !text_of(&table, "id").starts_with("upgrade-");
        let is_declared = table.contains_key("installs") || text_of(&table, "use") == "install-provider";
        if is_repair && installs.is_match(step) && !is_no_package.is_match(step) && !is_declared {
            problems.push(format!("this lacks `installs`: {step}"));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn the_commands_of_procedures_parse_and_have_guards() {
    let (mut problems, mut scripts) = (Vec::new(), Vec::new());
    for step in procedures().iter().flat_map(|procedure| without_evidence(procedure, None).steps) {
        problems.extend(violations_in_sentences(&step.text));
        for command in &step.run {
            problems.extend(missing_guard(command).map(|problem| format!("{problem}: {command}")));
            problems.extend(command.starts_with("galera-rca ").then(|| check_arguments(command)).flatten());
            scripts.extend([30, 66].map(|width| wrap_command(command, width).join("\n")));
        }
    }
    problems.extend(syntax_errors(&scripts));
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn a_statement_is_wrapped_without_backslashes() {
    let statement = "GRANT RELOAD, PROCESS ON *.* TO 'sst user'@localhost;  -- on one node only";
    assert_eq!(
        wrap_command(statement, 25),
        ["-- on one node only", "GRANT RELOAD, PROCESS ON", "  *.* TO", "  'sst user'@localhost;"]
    );
}

#[test]
fn the_checks_of_printed_commands_find_faults() {
    let sentence = "Run `galera-rca compare --rows`, `galera-rca compare\n--rows DB` or galera-rca compare --rows now.";
    assert_eq!(violations_in_sentences(sentence).len(), 3);
    assert_eq!(syntax_errors(&["( true &&".to_owned(), "true".to_owned()]).len(), 1);
    assert!(missing_guard(r#"sudo mariadb -e "SET GLOBAL read_only=ON, GLOBAL wsrep_on=OFF""#).is_some());
}

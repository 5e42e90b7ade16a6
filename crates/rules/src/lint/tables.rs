//! Lints the built-in tables: each must parse, refer only to things that exist, cite its sources, and use read-only
//! commands in its checks.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_log::parse::event::Event;
use serde::de::DeserializeOwned;

use super::diagnostic::{FileDiagnostics, LintDiagnostic, LintSource};
use super::roles::is_locatable;
use super::stalls::lint_stalls;
use super::{commands, repairs};
use crate::command::parse_read_only;
use crate::nearest::hint;
use crate::read::LoadedRule;
use crate::schema::Risk;
use crate::tables::read::{
    AREA_TAGS, COMPARE, CONFIG_CHECKS, DEPLOYMENTS, DOCKER, EVENTS, KUBERNETES, MANAGERS, NODE_CONDITIONS, PREVENTION,
    PROCEDURES, PROGRAMS, PROVIDER_OPTIONS, RELEASES, SETTINGS, SIGNS, STALLS, SYSTEMD, TableFile, VARIABLES,
};
use crate::tables::stall::StallRuleSet;
use crate::tables::{
    ConfigCheck, DataTask, EventDescription, PreventionTable, Procedure, ProviderOptionSpec, Release, RunbookStage,
};

/// The rule ids, areas and configuration check ids that tables may refer to.
#[derive(Default)]
struct KnownNames<'a> {
    rules: BTreeSet<&'a str>,
    areas: BTreeSet<&'a str>,
    config_checks: BTreeSet<&'a str>,
}

/// Lints all built-in tables. `rules` are the built-in rules, which the tables may refer to.
pub fn lint_tables(rules: &[LoadedRule]) -> Vec<LintDiagnostic> {
    let mut names = KnownNames::default();
    (names.rules, names.areas) =
        rules.iter().map(|loaded| (loaded.rule.id.as_str(), loaded.rule.area.as_str())).unzip();
    let mut diagnostics = Vec::new();
    for file in &CONFIG_CHECKS {
        diagnostics.extend(lint_file(file, |output, table| check_config_checks(output, &table.check, &mut names)));
    }
    diagnostics.extend(lint_file(&COMPARE, |output, table| {
        for (index, rule) in table.rule.iter().enumerate() {
            repairs::check_remedies(output, &format!("rule.{index}.remedy"), &rule.remedy);
        }
    }));
    diagnostics.extend(lint_file(&NODE_CONDITIONS, |output, table| {
        for (id, condition) in table {
            for rule in &condition.symptoms {
                check_exists(output, &format!("{id}.symptoms"), "rule", rule, &names.rules);
            }
        }
    }));
    diagnostics.extend(lint_file(&AREA_TAGS, |output, table| {
        table.keys().for_each(|area| check_exists(output, area, "area", area, &names.areas));
    }));
    diagnostics.extend(lint_file(&PROCEDURES, |output, table| check_procedures(output, &table.procedure, &names)));
    diagnostics.extend(
        RELEASES.iter().flat_map(|file| lint_file(file, |output, release| check_release(output, release, &names))),
    );
    let mut merged = StallRuleSet::default();
    for file in &STALLS {
        diagnostics.extend(lint_file(file, |output, table| {
            merged.merge(table.clone());
            output.diagnostics.extend(lint_stalls(LintSource::with_text(file.path, file.text()), table, &merged));
            check_stalls(output, table, &names);
        }));
    }
    diagnostics.extend(lint_file(&PREVENTION, |output, table| check_prevention(output, table, &merged, &names)));
    diagnostics.extend(lint_file(&EVENTS, check_events));
    diagnostics.extend(lint_file(&PROVIDER_OPTIONS, check_provider_options));
    diagnostics.extend(lint_file(&SETTINGS, |_, _| {}));
    diagnostics.extend(lint_file(&VARIABLES, |_, _| {}));
    diagnostics.extend(lint_file(&PROGRAMS, |_, _| {}));
    diagnostics.extend(lint_file(&MANAGERS, |_, _| {}));
    diagnostics.extend(lint_file(&SIGNS, |_, _| {}));
    diagnostics.extend(lint_file(&DEPLOYMENTS, |_, _| {}));
    for file in [&SYSTEMD, &DOCKER, &KUBERNETES] {
        diagnostics.extend(lint_file(file, |_, _| {}));
    }
    diagnostics
}

/// Parses a table file and runs `lint` on its content. A parse error becomes a diagnostic.
fn lint_file<'a, T: DeserializeOwned>(
    file: &'a TableFile<T>,
    lint: impl FnOnce(&mut FileDiagnostics, &'a T),
) -> Vec<LintDiagnostic> {
    let mut output = FileDiagnostics::new(LintSource::with_text(file.path, file.text()));
    match file.parse() {
        Ok(table) => lint(&mut output, table),
        Err(error) => output.report("", "", &error.to_string()),
    }
    output.diagnostics
}

fn check_exists(output: &mut FileDiagnostics, key_path: &str, kind: &str, name: &str, known: &BTreeSet<&str>) {
    if !known.contains(name) {
        output.report(key_path, name, &format!("unknown {kind} '{name}'{}", hint(name, known.iter().copied())));
    }
}

/// Reports the id of a condition that the table lacks.
pub(super) fn check_condition_exists(output: &mut FileDiagnostics, key_path: &str, id: Option<&str>) {
    let (Some(id), Ok(table)) = (id, NODE_CONDITIONS.parse()) else { return };
    check_exists(output, key_path, "condition", id, &table.keys().map(String::as_str).collect());
}

/// Lints configuration checks and adds their ids to `names`.
fn check_config_checks<'a>(output: &mut FileDiagnostics, checks: &'a [ConfigCheck], names: &mut KnownNames<'a>) {
    for (index, check) in checks.iter().enumerate() {
        let key_path = |key: &str| format!("check.{index}.{key}");
        if !names.config_checks.insert(&check.id) {
            output.report(&key_path("id"), "", &format!("'{}' is defined twice", check.id));
        }
        check_exists(output, &key_path("category"), "area", &check.category, &names.areas);
        // A diagnosis that combines several logs has the text and the id of a check.
        let logged = check.explains.iter().filter(|id| crate::tables::config_check(id).is_none());
        for rule in logged.chain(&check.symptoms) {
            check_exists(output, &key_path("explains"), "rule", rule, &names.rules);
        }
        check_condition_exists(output, &key_path("fails"), check.fails.as_deref());
        repairs::check_remedy(output, &format!("check.{index}"), &check.remedy());
        repairs::check_command(output, &key_path("command"), &check.command);
        if !(0.0..=1.0).contains(&check.confidence) {
            output.report(&key_path("confidence"), "", "the confidence is not between 0 and 1");
        }
        if check.sources.is_empty() || !check.sources.iter().all(is_locatable) {
            output.report(
                &key_path("source"),
                "",
                "a configuration check needs a source: a page, or a repo with a path",
            );
        }
        for (index, verify) in check.verify.iter().enumerate() {
            commands::check_verify(output, &key_path(&format!("verify.{index}")), verify);
        }
    }
}

fn check_stalls(output: &mut FileDiagnostics, stalls: &StallRuleSet, names: &KnownNames<'_>) {
    let known = &names.rules | &names.config_checks;
    for (index, stall) in stalls.stall.iter().enumerate() {
        let key_path = |key: &str| format!("stall.{index}.{key}");
        check_exists(output, &key_path("category"), "area", &stall.category, &names.areas);
        stall
            .explains
            .iter()
            .for_each(|rule| check_exists(output, &key_path("explains"), "rule or configuration check", rule, &known));
        if !stall.source.iter().any(is_locatable) {
            output.report(&key_path("source"), "", "a rule needs a source: a page, or a repo with a path");
        }
    }
}

fn check_prevention(
    output: &mut FileDiagnostics,
    table: &PreventionTable,
    stalls: &StallRuleSet,
    names: &KnownNames<'_>,
) {
    let mut known = &names.rules | &names.config_checks;
    known.extend(stalls.stall.iter().map(|stall| stall.id.as_str()));
    for (index, cause) in table.cause.iter().enumerate() {
        for rule in &cause.rules {
            check_exists(output, &format!("cause.{index}.rules"), "rule or configuration check", rule, &known);
        }
        for area in &cause.areas {
            check_exists(output, &format!("cause.{index}.areas"), "area", area, &names.areas);
        }
    }
}

fn check_procedures(output: &mut FileDiagnostics, procedures: &[Procedure], names: &KnownNames<'_>) {
    let known = &names.rules | &names.config_checks;
    for (index, procedure) in procedures.iter().enumerate() {
        let key_path = |key: &str| format!("procedure.{index}.{key}");
        if procedures[..index].iter().any(|other| other.id == procedure.id) {
            output.report(&key_path("id"), "", &format!("'{}' is defined twice", procedure.id));
        }
        for rule in &procedure.rules {
            check_exists(output, &key_path("rules"), "rule or configuration check", rule, &known);
        }
        if !procedure.steps.is_sorted_by_key(|step| step.stage) {
            output.report(&key_path("id"), "", "the stages are not in order: isolate, confirm, fix, rejoin, verify");
        }
        // The planner replaces a step that saves data by several, which have their own checks.
        for (index, step) in procedure.steps.iter().enumerate().filter(|(_, step)| step.task != Some(DataTask::Save)) {
            let is_read_only =
                matches!(step.stage, RunbookStage::Confirm | RunbookStage::Verify) && step.risk == Risk::None;
            check_step(
                output,
                &key_path(&format!("step.{index}")),
                &step.check,
                if is_read_only { &step.run } else { &[] },
            );
        }
    }
}

fn check_release(output: &mut FileDiagnostics, release: &Release, names: &KnownNames<'_>) {
    if release.newest_origin() >= Some(release.series) {
        output.report("tried_from", "", "an upgrade must start from an older series");
    }
    for (index, change) in release.changes.iter().enumerate() {
        check_exists(
            output,
            &format!("change.{index}.check"),
            "configuration check",
            &change.check,
            &names.config_checks,
        );
    }
    for (index, step) in release.steps.iter().enumerate() {
        check_step(
            output,
            &format!("step.{index}"),
            &step.check,
            if step.risk == Risk::None { &step.run } else { &[] },
        );
    }
}

/// Checks that a runbook step has a success criterion, and that the commands declared read-only pass the allowlist.
fn check_step(output: &mut FileDiagnostics, key_path: &str, check: &str, read_only_commands: &[String]) {
    if check.is_empty() {
        output.report(key_path, "", "there is no check: state the condition for continuing with the next step");
    }
    // `galera-rca` changes nothing on a node, but is not on its own allowlist.
    for (index, command) in
        read_only_commands.iter().enumerate().filter(|(_, command)| !command.starts_with("galera-rca "))
    {
        for program in commands_to_validate(command) {
            commands::check_read_only(output, &format!("{key_path}.run.{index}"), &program);
        }
    }
}

/// Rewrites the command of a runbook step into commands that the allowlist can validate.
///
/// Only people run these steps, so more is permitted: a `<node>` placeholder, pipes into any read-only program,
/// `/dev/null` redirections, and saving the output to a `.txt` file in the current directory.
fn commands_to_validate(command: &str) -> Vec<String> {
    let is_text_file =
        |file: &str| file.strip_suffix(".txt").is_some_and(|stem| stem.chars().all(char::is_alphanumeric));
    let command =
        command.rsplit_once(" > ").filter(|(_, file)| is_text_file(file)).map_or(command, |(before, _)| before);
    let command = command.replace("<node>", "node").replace(" </dev/null", "").replace(" 2>/dev/null", "");
    let command = command.replace("| openssl x509", "| openssl x509 -in piped");
    match parse_read_only(&command) {
        Ok(_) => vec![command],
        Err(_) => command.split(" | ").map(str::to_owned).collect(),
    }
}

fn check_events(output: &mut FileDiagnostics, texts: &BTreeMap<String, EventDescription>) {
    let kinds: BTreeSet<&str> = Event::KINDS.iter().map(|(kind, _)| *kind).collect();
    for kind in kinds.iter().filter(|kind| !texts.contains_key(**kind)) {
        output.report("", "", &format!("the event '{kind}' has no text"));
    }
    for (kind, text) in texts {
        check_exists(output, kind, "event", kind, &kinds);
        if !text.description.ends_with('.') || text.by.is_empty() {
            output.report(
                kind,
                "",
                "'says' must be a sentence, and 'by' must specify the component that logs the event",
            );
        }
    }
}

fn check_provider_options(output: &mut FileDiagnostics, options: &BTreeMap<String, ProviderOptionSpec>) {
    for (key, option) in options {
        let values = [&option.default, &option.min, &option.max, &option.below].into_iter().flatten();
        for value in values.filter(|value| option.kind.parse(value).is_err()) {
            output.report(key, value, &format!("'{value}' is not {}", option.kind.description()));
        }
        if option.default.as_ref().is_some_and(|value| !option.allows(value)) {
            output.report(key, "", &format!("the default is not {}", option.describe_range()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a copy of the file in which `right` is replaced by `wrong`.
    fn with_mistake<T: DeserializeOwned>(file: &TableFile<T>, right: &str, wrong: &str) -> TableFile<T> {
        assert!(file.text().contains(right), "{right}");
        file.with_text(file.text().replace(right, wrong))
    }

    fn assert_reported(diagnostics: &[LintDiagnostic], expected: &str) {
        assert!(
            diagnostics.iter().any(|diagnostic| diagnostic.text.contains(expected) && diagnostic.text.contains('^')),
            "{expected}: {diagnostics:?}"
        );
    }

    #[test]
    fn each_mistake_is_reported_with_its_line() {
        let no_names = KnownNames::default();
        for (right, wrong, expected) in [
            ("\nimpact ", "\nimpakt ", "unknown field `impakt`"),
            ("\nsource ", "\n# ", "needs a source"),
            ("option-file-ignored", "option-file-malformed", "is defined twice"),
            ("\"config\"", "\"konfig\"", "unknown area 'konfig'"),
        ] {
            let file = with_mistake(&CONFIG_CHECKS[0], right, wrong);
            assert_reported(
                &lint_file(&file, |output, table| {
                    check_config_checks(output, &table.check, &mut KnownNames::default())
                }),
                expected,
            );
        }
        let file = with_mistake(&PROCEDURES, "galera-rca check", "rm");
        let diagnostics = lint_file(&file, |output, table| check_procedures(output, &table.procedure, &no_names));
        assert_reported(&diagnostics, "'rm' is not on the list");
        assert_reported(&diagnostics, "unknown rule or configuration check 'certificate-expired'");
        assert_reported(&lint_file(&with_mistake(&EVENTS, "[shift]", "[shft]"), check_events), "did you mean 'shift'");
        assert_reported(
            &lint_file(&with_mistake(&PROVIDER_OPTIONS, "PT1S", "soon"), check_provider_options),
            "'soon' is not",
        );
    }
}

//! Lints the check commands of a rule. Commands declared read-only must pass the allowlist, conditions must exist and have
//! the right number of arguments, and the regexes for the expected output must compile.

use super::diagnostic::{FileDiagnostics, RuleLintContext};
use super::tables::check_condition_exists;
use crate::command::parse_read_only;
use crate::placeholder::{TemplateSegment, parse_template};
use crate::schema::{CommandClass, SettledBy, Verify};
use crate::tables::{ManualCheck, parse_condition};

/// Lints the commands in the `verify` and `alternative` entries of a rule.
pub(super) fn check(context: &mut RuleLintContext<'_>) {
    let rule = context.rule;
    for (index, verify) in rule.verify.iter().enumerate() {
        self::check_verify(&mut context.output, &format!("verify.{index}"), verify);
    }
    for (index, alternative) in rule.alternatives.iter().enumerate() {
        if alternative.remedy.is_some() && alternative.remedy_in(&rule.remedy).is_none() {
            context.output.report(
                &format!("alternative.{index}.remedy"),
                "",
                "the rule has no remedy with this number",
            );
        }
        if let Some(check) = &alternative.check {
            check_read_only(&mut context.output, &format!("alternative.{index}.check"), check);
        }
        if let Some(text) = &alternative.condition {
            let key_path = format!("alternative.{index}.condition");
            let run = alternative.check.as_deref().unwrap_or_default();
            check_condition(&mut context.output, &key_path, text, [run, &alternative.confirms]);
            if parse_condition(text).is_some_and(|(_, known, _)| known.title.is_none() || known.repair.is_none()) {
                context.output.report(&key_path, "", "this condition has no title and repair, so it cannot be a cause");
            }
        }
        let searches_log =
            alternative.check.as_ref().is_some_and(|run| run.starts_with("grep") && run.ends_with("{log}"));
        if matches!(alternative.settled_by, Some(SettledBy::Lines | SettledBy::Absence)) && !searches_log {
            context.report(
                &format!("alternative.{index}.settled_by"),
                "",
                "this requires a check that runs grep on {log}",
            );
        }
    }
}

/// Lints one `verify` entry of a rule or a configuration check. `key_path` locates the entry in its TOML file.
pub(crate) fn check_verify(output: &mut FileDiagnostics, key_path: &str, verify: &Verify) {
    if let Some(text) = &verify.condition {
        check_condition(output, &format!("{key_path}.condition"), text, [&verify.run, &verify.confirms]);
    }
    if verify.class == CommandClass::ReadOnly && (verify.condition.is_none() || !verify.run.is_empty()) {
        check_read_only(output, &format!("{key_path}.run"), &verify.run);
    }
    let selects = verify.run.starts_with("mariadb ") && verify.run.contains("SELECT");
    if selects && verify.reads.is_none() && !verify.run.contains("wsrep_dirty_reads") {
        output.report(&format!("{key_path}.run"), "", "a SELECT needs a primary component; add reads = \"tables\"");
    }
    check_output_regexes(output, key_path, verify);
}

/// Reports a command that is not read-only, or that hard-codes a distribution-specific path.
pub(crate) fn check_read_only(output: &mut FileDiagnostics, key_path: &str, template: &str) {
    // The fallback text of a placeholder is inserted unquoted, so check the command with it as well as with values.
    let forms = [true, false].map(|has_values| fill_placeholders(template, has_values));
    let problem = forms.iter().flat_map(|form| form.split('\n')).find_map(|command| parse_read_only(command).err());
    if let Some(problem) = problem {
        output.report(key_path, "", &format!("not a read-only command: {problem}"));
    }
    if template.contains("/var/lib/mysql") {
        output.report(
            key_path,
            "/var/lib/mysql",
            "the data directory may be elsewhere, such as /var/lib/mariadb; use {datadir}",
        );
    }
    // Debian keeps its option files in `/etc/mysql`, but other distributions use `/etc/my.cnf`.
    let mut words = template.split([' ', '|', '}']);
    if words.clone().any(|word| word == "/etc/mysql") && !words.any(|word| word == "/etc/my.cnf") {
        output.report(key_path, "/etc/mysql", "option files may also be in /etc/my.cnf and /etc/my.cnf.d");
    }
}

/// Replaces each placeholder with a dummy value. If `has_values` is false, uses its fallback text where it has one.
fn fill_placeholders(template: &str, has_values: bool) -> String {
    let mut out = String::new();
    for piece in parse_template(template) {
        match piece {
            TemplateSegment::Text(text) => out.push_str(text),
            TemplateSegment::Placeholder { fallback: Some(fallback), .. } if !has_values => out.push_str(fallback),
            TemplateSegment::Placeholder { name: "port", .. }
            | TemplateSegment::Placeholder { part: Some("port"), .. } => out.push('1'),
            TemplateSegment::Placeholder { .. } => out.push('x'),
        }
    }
    out
}

/// Lints the use of a condition. `command` is the command and its confirming output after the expansion.
fn check_condition(output: &mut FileDiagnostics, key_path: &str, text: &str, command: [&str; 2]) {
    let Some((id, condition, arguments)) = parse_condition(text) else {
        return check_condition_exists(output, key_path, text.split_ascii_whitespace().next().or(Some("")));
    };
    if !condition.accepts_argument_count(arguments.len()) {
        let wanted = if condition.arguments.is_empty() { "nothing".to_owned() } else { condition.arguments.join(" ") };
        output.report(key_path, id, &format!("'{id}' takes {wanted}, but has {} arguments", arguments.len()));
    }
    match ManualCheck::of_condition(text) {
        None => output.report(key_path, id, &format!("'{id}' has no command, so only 'fails' can name it")),
        Some(check) if command != [&check.run, &check.confirms] => {
            output.report(key_path, id, &format!("'{id}' supplies the command and its outcomes; remove the others"));
        }
        Some(_) => {}
    }
}

fn check_output_regexes(output: &mut FileDiagnostics, key_path: &str, verify: &Verify) {
    for (name, expression) in [("confirmed_by", &verify.confirmed_by), ("refuted_by", &verify.refuted_by)] {
        let Some(expression) = expression else { continue };
        let key_path = format!("{key_path}.{name}");
        if let Err(error) = regex::Regex::new(expression) {
            output.report(&key_path, "", &format!("invalid regex: {error}"));
        }
        if verify.condition.is_some() {
            output.report(
                &key_path,
                "",
                "facts decide a condition without its command, so there is no output to match",
            );
        }
    }
}

//! Finds the lines that the server's option parser rejects, and works out what their author meant.
//!
//! The parser reads every line, so an invalid line stops the server even if a later line overrides it.

use galera_rca_node::configuration::getopt::{KnownOption, OptionError, ParsedOption};
use galera_rca_node::configuration::load::OptionLine;
use galera_rca_node::configuration::option_file::{OptionFileLine, normalize_option_name, parse_lines};
use galera_rca_node::configuration::server::parse_bool;
use galera_rca_node::configuration::table::{OptionKind, OptionOwner, OptionSpec, OptionTable};
use galera_rca_rules::nearest::nearest_few;
use galera_rca_rules::tables::{provider_option_specs, variable_notes};

use super::{LineProblem, Mistake, ServerModel};
use crate::configuration::provider_options::option_for_variable;
use crate::configuration::spelling::intended_name;

/// Options for a single start, which a correction must not activate. In an option file they bootstrap a new cluster,
/// stop the server or override its position on every start.
const SINGLE_START_OPTIONS: [&str; 3] = ["wsrep_new_cluster", "wsrep_recover", "wsrep_start_position"];

/// A longer list of choices is not printed in full.
const MAX_CHOICES_BYTES: usize = 170;

/// Returns the problem that the server has with one line, if any.
pub(super) fn check_line(server: &ServerModel<'_>, line: &OptionLine) -> Option<LineProblem> {
    match server.table.parse(&line.name, line.value.as_deref()) {
        ParsedOption::Known(option) => check_known(server, line, &option),
        ParsedOption::Ambiguous(names) => {
            let hint = format!("It is an abbreviation of several options, such as {}.", names[..2].join(" and "));
            Some(LineProblem::new(Mistake::AmbiguousName, &line.position, &line.name, hint))
        }
        ParsedOption::Unknown { is_loose: true } => None,
        ParsedOption::Unknown { is_loose: false } => check_unknown(server, line),
    }
}

fn check_known(server: &ServerModel<'_>, line: &OptionLine, option: &KnownOption) -> Option<LineProblem> {
    let name = option.spec.name;
    let problem = |fault, hint: &str| LineProblem::new(fault, &line.position, name, hint);
    if let OptionOwner::Plugin { name: plugin, library: Some(library) } = option.owner
        // Some plugins exist in two libraries, such as `auth_pam` and `auth_pam_v1`.
        && !server.libraries.iter().any(|loaded| loaded == library || loaded.contains(plugin))
    {
        return (!option.is_loose).then(|| problem(Mistake::NeedsInstallation, &format!("the {plugin} plugin")));
    }
    let value = line.value.as_deref().unwrap_or_default();
    let fault = match option.owner {
        OptionOwner::Plugin { name: plugin, .. } if !is_required(server, plugin) => Mistake::DisablesPlugin,
        _ => Mistake::InvalidValue,
    };
    match option.error {
        Some(OptionError::MissingValue) => Some(problem(fault, "The option requires a value.")),
        Some(OptionError::UnsupportedPrefix) => Some(problem(fault, "The option does not support this prefix.")),
        Some(OptionError::UnexpectedValue) => {
            // Without its value, a line that was meant to disable the option would enable it.
            let without_value = (parse_bool(value) == Some(true)).then(|| written_name(line).to_owned());
            Some(problem(fault, "The option does not take a value.").with_correction(without_value))
        }
        // The value of an option that is named like a password is not available.
        Some(OptionError::InvalidValue) if value.contains("***") => None,
        Some(OptionError::InvalidValue) => {
            let hint = format!("The value '{value}' is not {}.", describe_kind(option.spec.kind));
            let intended = intended_value(option.spec, value)
                .filter(|value| !value.is_empty() && server.table.parse_value(option.spec, value).is_some());
            let correction = intended.map(|value| format!("{} = {value}", written_name(line)));
            Some(LineProblem { choices: describe_choices(option.spec, value), correction, ..problem(fault, &hint) })
        }
        None if option.has_no_effect() => Some(problem(Mistake::NoEffect, "")),
        None if name == "version" && line.value.is_none() => {
            Some(problem(Mistake::PreventsStartup, "The server prints its version and exits."))
        }
        None => {
            let syntax = missing_filter_syntax(name, value)?;
            let hint = format!("The value must have the form {syntax}.");
            Some(problem(Mistake::InvalidValue, &hint))
        }
    }
}

/// Returns whether the server aborts if it cannot start this plugin.
fn is_required(server: &ServerModel<'_>, plugin: &str) -> bool {
    plugin == "innodb"
        || server.settings.value(&format!("plugin_{plugin}")).is_some_and(|mode| mode.starts_with("FORCE"))
}

/// Returns the syntax of a replication filter if `value` does not have it.
fn missing_filter_syntax(name: &str, value: &str) -> Option<&'static str> {
    match name.strip_prefix("replicate_")? {
        "rewrite_db" if !value.contains("->") => Some("FROM->TO"),
        filter if filter.ends_with("_table") && !value.contains('.') => Some("DATABASE.TABLE"),
        _ => None,
    }
}

fn check_unknown(server: &ServerModel<'_>, line: &OptionLine) -> Option<LineProblem> {
    let (name, notes, table) = (line.name.as_str(), variable_notes(), server.table);
    let problem = |fault, hint: String| Some(LineProblem::new(fault, &line.position, name, hint));
    let unknown = |hint: &str| problem(Mistake::UnknownName, hint.to_owned());
    // This plugin creates its variables only after the provider has been loaded.
    let has_provider_plugin = table.has_plugin("wsrep_provider");
    if has_provider_plugin && server.uses_galera() && option_for_variable(name).is_some() {
        return None;
    }
    if let Some(product) = notes.product_of(name) {
        return unknown(&format!("It is a {product} option."));
    }
    if let Some(removed) = notes.removed.get(name) {
        return unknown(&format!("It was removed in {}. {}", removed.since, removed.instead));
    }
    if let Some(group) = notes.group_of(name) {
        return unknown(&format!("It belongs in the [{group}] group."));
    }
    if table.status_variables.contains(&name) {
        return unknown("It is a read-only status variable.");
    }
    if table.sql_variables.contains(&name) {
        return unknown("It is a system variable that cannot be set in an option file under this name.");
    }
    if provider_option_specs().contains_key(name) {
        return unknown("It is a provider option, and belongs in the value of wsrep_provider_options.");
    }
    if let Some(intended) = intended_line(table, line, has_provider_plugin) {
        let hint = format!("It is a misspelling of {}.", intended.variable);
        return Some(LineProblem::new(Mistake::UnknownName, &line.position, name, hint).with_correction(intended.line));
    }
    match (notes.component_of(name), server.loads_library_for(name)) {
        (Some(_), true) => None,
        (Some(component), false) => problem(Mistake::NeedsInstallation, component.to_owned()),
        (None, true) => problem(Mistake::NeedsInstallation, "a plugin library that has this variable".to_owned()),
        (None, false) => unknown(""),
    }
}

/// The option that an unknown name was meant to be.
struct IntendedLine {
    variable: String,
    /// The corrected line, or `None` if it would be invalid or harmful.
    line: Option<String>,
}

fn intended_line(table: &'static OptionTable, line: &OptionLine, has_provider_plugin: bool) -> Option<IntendedLine> {
    let mut provider_variables = Vec::new();
    if has_provider_plugin && line.name.starts_with("wsrep_provider_") {
        let keys = provider_option_specs().keys();
        provider_variables.extend(keys.map(|key| format!("wsrep_provider_{}", key.replace('.', "_"))));
    }
    let options = table.options().filter(|spec| spec.kind != OptionKind::Plugin).map(|spec| spec.name);
    let mut names: Vec<&str> = provider_variables.iter().map(String::as_str).collect();
    for name in options {
        names.push(name);
    }
    // The value is copied as it was written, because its quotes and escapes are part of its meaning. Without an equals
    // sign, it may follow a space or a colon.
    let text = line.position.text.as_str();
    let parts = if line.value.is_some() { text.split_once('=') } else { text.split_once([' ', '\t', ':']) };
    let (name, value) = parts.map_or((text, ""), |(name, value)| (name, value.trim()));
    let variable = intended_name(name, &names)?;
    let corrected =
        if value.is_empty() && line.value.is_none() { variable.to_owned() } else { format!("{variable} = {value}") };
    // A masked password must not be pasted.
    let is_safe =
        !SINGLE_START_OPTIONS.contains(&variable) && !value.contains("***") && !is_rejected(table, &corrected);
    Some(IntendedLine { variable: variable.to_owned(), line: is_safe.then_some(corrected) })
}

/// Returns whether the parser reports an error for the value in the line `text`.
fn is_rejected(table: &'static OptionTable, text: &str) -> bool {
    let parsed = parse_lines(format!("[any]\n{text}").as_bytes()).pop().map(|numbered| numbered.line);
    let Some(OptionFileLine::Setting { name, value }) = parsed else { return true };
    matches!(table.parse(&normalize_option_name(&name), value.as_deref()), ParsedOption::Known(option) if option.error.is_some())
}

/// Returns the option's name as the line spells it.
fn written_name(line: &OptionLine) -> &str {
    line.position.text.split('=').next().unwrap_or_default().trim()
}

/// Returns what an invalid value was obviously meant to be. The result may still be invalid.
fn intended_value(spec: &OptionSpec, value: &str) -> Option<String> {
    // A semicolon starts a comment only at the start of a line. What follows it may also be another setting or list item.
    let (value, rest) = value.split_once(';').unwrap_or((value, ""));
    if rest.contains('=') || (matches!(spec.kind, OptionKind::Set | OptionKind::Flags) && !rest.trim().is_empty()) {
        return None;
    }
    let value = value.trim();
    match spec.kind {
        OptionKind::Signed | OptionKind::Unsigned => Some(intended_size(value).unwrap_or_else(|| value.to_owned())),
        OptionKind::Enum | OptionKind::Plugin => intended_choice(&spec.choices(), value).map(str::to_owned),
        OptionKind::Set => {
            let names = value.split(',').map(str::trim).filter(|name| !name.is_empty());
            let choices: Option<Vec<&str>> = names.map(|name| intended_choice(&spec.choices(), name)).collect();
            Some(choices?.join(","))
        }
        _ => Some(value.replace(", ", ",").trim_end_matches(',').to_owned()),
    }
}

/// Rewrites a size with a fraction or a space, such as `1.5G` or `32 MB`.
fn intended_size(value: &str) -> Option<String> {
    let (number, unit) = value.split_at(value.find(|c: char| c.is_ascii_alphabetic())?);
    let number: f64 = number.trim().parse().ok()?;
    let (unit, smaller_unit) = match unit.to_ascii_uppercase().trim_end_matches('B') {
        "K" => ("K", ""),
        "M" => ("M", "K"),
        "G" => ("G", "M"),
        _ => return None,
    };
    Some(if number.fract() == 0.0 {
        format!("{number}{unit}")
    } else {
        format!("{:.0}{smaller_unit}", number * 1024.0)
    })
}

/// Returns the only choice that differs from `value` in its separators or by one typo, or that is its Boolean synonym.
fn intended_choice(choices: &[&'static str], value: &str) -> Option<&'static str> {
    /// A shorter word with one changed letter is usually another word.
    const MIN_TYPO_BYTES: usize = 6;
    let letters = |text: &str| text.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "");
    let typed = match letters(value).as_str() {
        "true" | "yes" => "on".to_owned(),
        "false" | "no" => "off".to_owned(),
        other => other.to_owned(),
    };
    let exact = choices.iter().copied().find(|choice| letters(choice) == typed);
    let is_typo = |choice: &&str| typed.len() >= MIN_TYPO_BYTES && strsim::osa_distance(&letters(choice), &typed) == 1;
    let mut similar = choices.iter().copied().filter(is_typo);
    exact.or(similar.next().filter(|_| similar.next().is_none()))
}

fn describe_kind(kind: OptionKind) -> &'static str {
    match kind {
        OptionKind::Signed => "an integer, optionally followed by K, M or G",
        OptionKind::Unsigned => "a non-negative integer, optionally followed by K, M or G",
        OptionKind::Double => "a number such as 0.5",
        OptionKind::Set => "a list of valid names, separated by commas without spaces",
        OptionKind::Flags => "a list of NAME=on and NAME=off with valid names, separated by commas without spaces",
        OptionKind::Enum | OptionKind::Plugin | OptionKind::Bool | OptionKind::Text => "one of the allowed values",
    }
}

/// Returns a sentence that lists the option's choices, or the nearest ones if there are many. Empty for other options.
fn describe_choices(spec: &OptionSpec, value: &str) -> String {
    let choices = spec.choices();
    let all = choices.join(", ");
    if all.len() <= MAX_CHOICES_BYTES {
        return if all.is_empty() { all } else { format!("Valid values are {all}.") };
    }
    let mut names = value.split(',').map(|item| item.split('=').next().unwrap_or_default().trim());
    match names.find(|name| !choices.iter().any(|choice| choice.eq_ignore_ascii_case(name))) {
        Some(wrong) => {
            format!("The closest matches for '{wrong}' are {}.", nearest_few(wrong, choices, 3).join(", "))
        }
        None => String::new(),
    }
}

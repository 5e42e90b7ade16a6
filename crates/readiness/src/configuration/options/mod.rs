//! Predicts which lines of the option files the server refuses.
//!
//! The files are evaluated once for each server release that may read them (`ServerModel`). A line that all of these
//! releases refuse is a critical problem, and a line that only some refuse is a warning that names their series.

mod lines;
mod settings;

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_log::parse::version::Series;
use galera_rca_node::configuration::ServerSettings;
use galera_rca_node::configuration::load::{FileLine, OptionLine};
use galera_rca_node::configuration::option_file::normalize_option_name;
use galera_rca_node::configuration::server::{group_series, server_lines};
use galera_rca_node::configuration::table::{OptionTable, option_tables, tables_for};
use galera_rca_rules::tables::variable_notes;

use crate::finding::CheckFinding;
use crate::node_config::{NodeConfig, collected_path};
use crate::repair::Change;

/// Maximum number of lines that are reported. A file with more is probably not an option file.
const MAX_REPORTED_LINES: usize = 100;

/// One server release with the options that it reads from a node's files.
struct ServerModel<'a> {
    node: &'a NodeConfig,
    table: &'static OptionTable,
    lines: Vec<&'a OptionLine>,
    settings: ServerSettings,
    /// The plugin libraries that the files load, without `.so`.
    libraries: Vec<String>,
}

/// What is wrong with a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    UnknownName,
    AmbiguousName,
    InvalidValue,
    /// The option is valid, but makes the server exit.
    PreventsStartup,
    NeedsKeyPlugin,
    /// The server starts only if something is installed that option files do not show.
    NeedsInstallation,
    DisablesPlugin,
    NoEffect,
}

impl Mistake {
    fn is_refusal(self) -> bool {
        !matches!(self, Self::NeedsInstallation | Self::DisablesPlugin | Self::NoEffect)
    }
}

/// The problem that one release has with one line.
#[derive(Clone, Debug)]
struct LineProblem {
    fault: Mistake,
    position: FileLine,
    variable: String,
    /// An explanation in full sentences. For [`Mistake::NeedsInstallation`], the name of what is needed.
    hint: String,
    /// A sentence about the valid values. May be empty.
    choices: String,
    /// The line as it was certainly meant to be, if that is known.
    correction: Option<String>,
}

impl LineProblem {
    fn new(fault: Mistake, position: &FileLine, variable: &str, hint: impl ToString) -> Self {
        let (position, variable, hint) = (position.clone(), variable.to_owned(), hint.to_string());
        Self { fault, position, variable, hint, choices: String::new(), correction: None }
    }

    fn with_correction(self, correction: Option<String>) -> Self {
        Self { correction, ..self }
    }
}

/// Returns one finding for each line that a server of the node's series refuses or ignores.
pub fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let releases = possible_releases(node);
    let mut problems_by_line: BTreeMap<FileLine, Vec<(Series, LineProblem)>> = BTreeMap::new();
    for &(series, table) in &releases {
        let server = ServerModel::new(node, series, table);
        let of_lines = server.lines.iter().filter_map(|line| lines::check_line(&server, line));
        let mut reported = BTreeSet::new();
        for problem in of_lines.take(MAX_REPORTED_LINES).chain(settings::check_settings(&server)) {
            if reported.insert(problem.position.clone()) {
                problems_by_line.entry(problem.position.clone()).or_default().push((table.series(), problem));
            }
        }
    }
    problems_by_line.values().filter_map(|problems| to_finding(node, problems, releases.len())).collect()
}

/// Returns each series that may read the node's files, paired with a table that describes it.
fn possible_releases(node: &NodeConfig) -> Vec<(Series, &'static OptionTable)> {
    let mut all_series = BTreeSet::from_iter(node.series());
    if all_series.is_empty() {
        all_series.extend(option_tables().iter().map(OptionTable::series));
        all_series.extend(group_series(&node.configuration).into_iter().rev().take(option_tables().len()));
    }
    let mut releases = Vec::new();
    for series in all_series {
        releases.extend(tables_for(Some(series)).iter().map(|table| (series, table)));
    }
    releases
}

/// Combines the problems that the `release_count` possible releases have with one line, given oldest first.
fn to_finding(node: &NodeConfig, problems: &[(Series, LineProblem)], release_count: usize) -> Option<CheckFinding> {
    let (refusals, others): (Vec<_>, Vec<_>) = problems.iter().partition(|(_, problem)| problem.fault.is_refusal());
    let oldest = option_tables().first()?.series();
    let position = &problems.first()?.1.position;
    // Almost every new variable is unknown to the oldest series, which few nodes still run.
    let is_only_too_new = node.series().is_none()
        && refusals.iter().all(|(series, _)| *series == oldest)
        && server_lines(&node.configuration, None).any(|line| line.position == *position);
    let reported = if refusals.is_empty() || (is_only_too_new && !others.is_empty()) { &others } else { &refusals };
    let (_, problem) = reported.last()?;

    // A series that is older or newer than all tables may have names that none of them has.
    let is_outside_tables = matches!(tables_for(node.series()), [only] if Some(only.series()) != node.series());
    let is_about_names = problem.fault == Mistake::UnknownName || !problem.choices.is_empty();
    let is_certain = refusals.len() == release_count && !(is_outside_tables && is_about_names);
    let product = variable_notes().product_of(&problem.variable);
    let mut correction = problem.correction.clone();
    let check_id = match problem.fault {
        Mistake::NeedsInstallation => "server-option-needs-installation",
        Mistake::DisablesPlugin => "plugin-disabled-by-value",
        Mistake::NoEffect => "server-variable-ignored",
        _ if is_only_too_new => {
            correction = None;
            "server-option-needs-newer-series"
        }
        _ if !is_certain => {
            // The prefix keeps the setting in effect for the series that have the variable.
            let can_be_loose = problem.fault == Mistake::UnknownName && !position.text.contains("***");
            correction = can_be_loose.then(|| format!("loose_{}", position.text));
            "server-option-depends-on-series"
        }
        Mistake::UnknownName if product.is_some() => "server-variable-foreign",
        Mistake::UnknownName if variable_notes().removed.contains_key(&problem.variable) => "server-variable-removed",
        Mistake::UnknownName | Mistake::AmbiguousName => "server-variable-unknown",
        Mistake::InvalidValue => "server-variable-bad-value",
        Mistake::PreventsStartup => "server-option-prevents-startup",
        Mistake::NeedsKeyPlugin => "encryption-without-key-plugin",
    };
    let caveat = match node.series() {
        None => "The node's version is unknown; specify it with --server-version.".to_owned(),
        Some(series) => format!("The exact option list for MariaDB {series} is not available."),
    };
    let finding = CheckFinding::new(check_id, &node.name)
        .with_line(position)
        .with_text("variable", &problem.variable)
        .with_text("series", join_series(reported.iter().map(|(series, _)| *series), "or"))
        .with_text("product", product.unwrap_or_default())
        .with_text("hint", &problem.hint)
        .with_text("choices", &problem.choices)
        .with_text("same_option", describe_second_line(node, position, correction.as_deref()).unwrap_or_default())
        .with_text("caveat", caveat);
    // With a known series, the server is MariaDB, and an option that it lacks can only be removed.
    let is_absent = product.is_some() || variable_notes().removed.contains_key(&problem.variable);
    let can_remove = is_absent && finding.is_about_unknown_name() && node.series().is_some() && correction.is_none();
    let change = Change::replace_line(node, position, "").filter(|_| can_remove);
    Some(CheckFinding { fix: Vec::from_iter(correction), change, ..finding })
}

/// Names the other line that sets the option to which the line at `position` would be corrected.
fn describe_second_line(node: &NodeConfig, position: &FileLine, correction: Option<&str>) -> Option<String> {
    let name = normalize_option_name(correction?.split('=').next()?.trim());
    let other = &node.server.get(&name).filter(|other| other.position != *position)?.position;
    let place = match collected_path(&other.file).unwrap_or(&other.file) {
        _ if other.file == position.file => format!("Line {}", other.line),
        file => format!("{file}:{}", other.line),
    };
    Some(format!("{place} sets the same option, so keep only one of them."))
}

/// Formats distinct series in ascending order, as in `10.5, 10.11 or 11.8`.
pub fn join_series(series: impl Iterator<Item = Series>, conjunction: &str) -> String {
    let names: Vec<String> = BTreeSet::from_iter(series).iter().map(Series::to_string).collect();
    match names.split_last() {
        Some((last, leading)) if !leading.is_empty() => format!("{} {conjunction} {last}", leading.join(", ")),
        _ => names.concat(),
    }
}

impl<'a> ServerModel<'a> {
    fn new(node: &'a NodeConfig, series: Series, table: &'static OptionTable) -> Self {
        let settings = ServerSettings::with_tables(&node.configuration, Some(series), std::slice::from_ref(table));
        let lines: Vec<&OptionLine> = server_lines(&node.configuration, Some(series)).collect();
        let mut libraries = Vec::new();
        for line in &lines {
            let name = line.name.trim_start_matches("loose_");
            // `plugin_load` replaces the list, and `plugin_load_add` extends it.
            if name == "plugin_load" {
                libraries.clear();
            } else if name != "plugin_load_add" {
                continue;
            }
            for entry in line.value.as_deref().unwrap_or_default().split([';', ':']) {
                let library = entry.split_once('=').map_or(entry, |(_, library)| library);
                libraries.push(library.trim_end_matches(".so").to_ascii_lowercase());
            }
        }
        Self { node, table, lines, settings, libraries }
    }

    /// Returns whether the files load a library that is named after `name` or after the start of it, as `ha_rocksdb` is
    /// for `rocksdb_block_size`.
    fn loads_library_for(&self, name: &str) -> bool {
        self.libraries.iter().any(|library| {
            let plugin = library.trim_start_matches("ha_").trim_start_matches("auth_");
            !plugin.is_empty() && name.starts_with(plugin)
        })
    }

    /// Returns whether the server will load the provider.
    fn uses_galera(&self) -> bool {
        self.settings.is_on("wsrep_on") && self.node.has_provider()
    }
}

//! Computes a server's effective settings from its option files: which groups it reads, and which of several values
//! wins.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_log::parse::version::Series;

use super::getopt::ParsedOption;
use super::load::{Configuration, FileLine, OptionLine};
use super::table::{OptionTable, is_mariadb, option_tables, tables_for};

/// The groups that every version of `mariadbd` reads, as listed by `mariadbd --help`.
const SERVER_GROUPS: [&str; 6] = ["mysqld", "server", "mariadb", "mariadbd", "client-server", "galera"];

/// Prefixes of groups that the server reads only if they end in its own version, as in `[mariadb-10.11]`.
const VERSIONED_GROUP_PREFIXES: [&str; 3] = ["mysqld-", "mariadb-", "mariadbd-"];

/// A server variable with its value and the line that sets it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerSetting {
    /// The full name in lowercase with underscores, without a `loose_`, `skip_`, `disable_` or `enable_` prefix.
    pub name: String,
    /// The value. An enumeration has the name of its choice, however the line spells it.
    pub value: String,
    /// The option has the `loose_` prefix, so the server tolerates an unknown name.
    pub loose: bool,
    /// The option is turned off with a `skip_` or `disable_` prefix. For an option that takes a name, such as `log_bin`,
    /// that differs from the value `0`.
    pub is_negated: bool,
    pub position: FileLine,
}

/// The effective settings of one server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerSettings {
    settings: BTreeMap<String, ServerSetting>,
    /// Settings that a later line overrides.
    pub overridden: Vec<ServerSetting>,
}

impl ServerSettings {
    /// Collects the options from the groups that a server of `version` (such as `10.11`) reads. If `version` is `None`,
    /// the newest version in any group name is assumed.
    pub fn new(configuration: &Configuration, version: Option<&str>) -> Self {
        let series = version.and_then(|version| version.parse().ok());
        let tables = Some(tables_for(series)).filter(|tables| !tables.is_empty()).unwrap_or_else(option_tables);
        Self::with_tables(configuration, series.or_else(|| group_series(configuration).pop()), tables)
    }

    /// Collects the options from the groups that a server of `series` reads. Each name is looked up in `tables`, newest
    /// first.
    pub fn with_tables(configuration: &Configuration, series: Option<Series>, tables: &'static [OptionTable]) -> Self {
        let mut server = Self::default();
        for setting in server_lines(configuration, series).filter_map(|option| to_setting(option, tables)) {
            server.overridden.extend(server.settings.insert(setting.name.clone(), setting));
        }
        server
    }

    /// Returns whether a Boolean variable is set and enabled.
    pub fn is_on(&self, name: &str) -> bool {
        self.value(name).and_then(parse_bool).unwrap_or(false)
    }

    /// Returns the effective setting of a variable, or `None` if no file sets it.
    pub fn get(&self, name: &str) -> Option<&ServerSetting> {
        self.settings.get(name)
    }

    /// Returns the effective value of a variable, or `None` if no file sets it.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.get(name).map(|setting| setting.value.as_str())
    }

    /// Returns all effective settings, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = &ServerSetting> {
        self.settings.values()
    }
}

/// Parses a boolean value as the server does. Returns `None` for any other word, which the server treats as off with a
/// warning.
pub fn parse_bool(value: &str) -> Option<bool> {
    let is_any_of = |words: [&str; 3]| words.iter().any(|word| word.eq_ignore_ascii_case(value));
    if is_any_of(["1", "on", "true"]) { Some(true) } else { is_any_of(["0", "off", "false"]).then_some(false) }
}

/// Returns the options in the groups that a server of `series` reads, in the order in which it reads them.
pub fn server_lines(configuration: &Configuration, series: Option<Series>) -> impl Iterator<Item = &OptionLine> {
    configuration.options.iter().filter(move |option| {
        SERVER_GROUPS.contains(&option.group.as_str()) || (series.is_some() && series_of_group(&option.group) == series)
    })
}

/// Returns the MariaDB series that have options in a group of their own, oldest first.
pub fn group_series(configuration: &Configuration) -> Vec<Series> {
    let named = configuration.options.iter().filter_map(|option| series_of_group(&option.group));
    let distinct: BTreeSet<Series> = named.filter(|series| is_mariadb(*series)).collect();
    distinct.into_iter().collect()
}

fn series_of_group(group: &str) -> Option<Series> {
    let suffix = VERSIONED_GROUP_PREFIXES.iter().find_map(|prefix| group.strip_prefix(prefix))?;
    suffix.parse().ok().filter(|series: &Series| series.to_string() == suffix)
}

/// Returns the setting that a line makes, or `None` if the line changes no variable.
fn to_setting(option: &OptionLine, tables: &'static [OptionTable]) -> Option<ServerSetting> {
    let position = option.position.clone();
    for table in tables.iter().rev() {
        if let ParsedOption::Known(known) = table.parse(&option.name, option.value.as_deref()) {
            let (name, loose, is_negated) = (known.variable(), known.is_loose, known.is_negated);
            return Some(ServerSetting { name, value: known.value?, loose, is_negated, position });
        }
    }
    // The option may belong to a plugin or a release that has no table.
    let (name, loose) = option.name.strip_prefix("loose_").map_or((option.name.as_str(), false), |name| (name, true));
    let (name, value, is_negated) = match name.split_once('_') {
        Some(("skip" | "disable", name)) => (name, "0", true),
        Some(("enable", name)) => (name, "1", false),
        _ => (name, option.value.as_deref().unwrap_or("1"), false),
    };
    Some(ServerSetting { name: name.to_owned(), value: value.to_owned(), loose, is_negated, position })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(lines: &[(&str, &str, Option<&str>)]) -> ServerSettings {
        let option = |(group, name, value): &(&str, &str, Option<&str>)| OptionLine {
            group: (*group).to_owned(),
            name: (*name).to_owned(),
            value: value.map(str::to_owned),
            position: FileLine::default(),
            raw_line: None,
        };
        ServerSettings::new(
            &Configuration { options: lines.iter().map(option).collect(), ..Configuration::default() },
            None,
        )
    }

    #[test]
    fn last_value_wins_across_server_groups() {
        let server =
            server(&[("galera", "port", Some("1")), ("mysqld", "port", Some("2")), ("client", "port", Some("3"))]);
        assert_eq!(server.value("port"), Some("2"));
        assert_eq!(server.overridden.len(), 1);
    }

    #[test]
    fn groups_of_other_versions_are_not_read() {
        let server = server(&[("mariadb-10.11", "a", None), ("mariadb-10.6", "b", None), ("mysqld-10.11", "c", None)]);
        assert_eq!([server.value("a"), server.value("b"), server.value("c")], [Some("1"), None, Some("1")]);
    }

    #[test]
    fn option_prefixes_are_resolved() {
        let options = [
            ("loose_a", Some("x")),
            ("skip_b", None),
            ("disable_c", Some("1")),
            ("enable_d", None),
            ("skip_networking", None),
        ];
        let server = server(&options.map(|(name, value)| ("server", name, value)));
        let values = ["a", "b", "c", "d", "skip_networking"].map(|name| server.value(name));
        assert_eq!(values, [Some("x"), Some("0"), Some("0"), Some("1"), Some("1")]);
    }

    #[test]
    fn yes_is_not_a_valid_boolean() {
        assert_eq!([parse_bool("ON"), parse_bool("false"), parse_bool("yes")], [Some(true), Some(false), None]);
    }
}

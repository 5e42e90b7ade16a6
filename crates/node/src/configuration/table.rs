//! The options that each MariaDB release series accepts, from `server_options.tsv`.
//!
//! `scripts/servers/server_options.py` generates that file from real servers. It consists of sections that start with a
//! `[header]` line. Each row has tab-separated fields: a name, the series that have it (`*` for all), and details.
//!
//! The server parses its options in several passes, and there is one section per pass, in the server's order: `[early]`,
//! `[server]`, one `[required-plugin NAME]` or `[plugin NAME LIBRARY]` per plugin, and `[removed]`. The details of an
//! option are its type, whether it takes a value, its flags and its choices.

use std::sync::LazyLock;

use galera_rca_log::parse::version::{Series, Version};

/// The options and other names that one server release accepts.
#[derive(Debug)]
pub struct OptionTable {
    /// The release from which the table was generated.
    pub version: Version,
    pub(super) passes: Vec<OptionPass>,
    /// The character set of a server without `character_set_server`, in Debian's build.
    pub default_character_set: &'static str,
    /// The name of each collation without its character set, and the comma-separated character sets that have it.
    collations: Vec<(&'static str, &'static str)>,
    /// The values of `lc_messages` and `lc_time_names`, in lowercase.
    pub locales: Vec<&'static str>,
    /// The built-in storage engines, in lowercase.
    pub engines: Vec<&'static str>,
    /// The system variables that are not options.
    pub sql_variables: Vec<&'static str>,
    /// The `wsrep_` status variables.
    pub status_variables: Vec<&'static str>,
}

/// The options that the server looks for at one stage of its startup.
#[derive(Debug)]
pub(super) struct OptionPass {
    pub owner: OptionOwner,
    /// The options, sorted by name.
    pub options: Vec<OptionSpec>,
}

/// The part of the server that an option belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionOwner {
    /// The server itself.
    Server,
    /// A plugin without which the server does not start.
    RequiredPlugin,
    /// A plugin that can be disabled. `library` is the file name without `.so`, or `None` if it is built in.
    Plugin { name: &'static str, library: Option<&'static str> },
    /// Nothing. The server accepts the option for compatibility with old option files and with MySQL.
    Removed,
}

/// How the server parses one option.
#[derive(Debug)]
pub struct OptionSpec {
    /// The name in lowercase, with underscores.
    pub name: &'static str,
    pub kind: OptionKind,
    pub(super) argument: Argument,
    flags: &'static str,
    choices: &'static str,
}

/// The type of an option's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionKind {
    Bool,
    Signed,
    Unsigned,
    Double,
    /// One of the choices.
    Enum,
    /// A comma-separated list of choices.
    Set,
    /// A comma-separated list of `choice=on`, `choice=off` and `choice=default`.
    Flags,
    /// The option that enables or disables a plugin.
    Plugin,
    /// Any text, or no value at all.
    Text,
}

/// Whether an option takes a value. A Boolean option accepts one even with `None`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Argument {
    None,
    Optional,
    Required,
}

impl OptionSpec {
    fn from_row(name: &'static str, mut details: impl Iterator<Item = &'static str>) -> Self {
        let kind = match details.next().unwrap_or_default() {
            "bool" => OptionKind::Bool,
            "int" => OptionKind::Signed,
            "uint" => OptionKind::Unsigned,
            "double" => OptionKind::Double,
            "enum" => OptionKind::Enum,
            "set" => OptionKind::Set,
            "flags" => OptionKind::Flags,
            "plugin" => OptionKind::Plugin,
            _ => OptionKind::Text,
        };
        let argument = match details.next().unwrap_or_default() {
            "none" => Argument::None,
            "required" => Argument::Required,
            _ => Argument::Optional,
        };
        let flags = details.next().unwrap_or_default();
        let choices = match kind {
            OptionKind::Plugin => "OFF,ON,FORCE,FORCE_PLUS_PERMANENT",
            _ => details.next().unwrap_or_default(),
        };
        Self { name, kind, argument, flags, choices }
    }

    /// Returns the names that the value may consist of, in the order of their numbers.
    pub fn choices(&self) -> Vec<&'static str> {
        self.choices.split_terminator(',').collect()
    }

    /// Returns whether the option accepts the `autoset-` prefix.
    pub(super) fn allows_autoset(&self) -> bool {
        self.flags.contains('a')
    }

    /// Returns whether the option accepts the `maximum-` prefix.
    pub(super) fn allows_maximum(&self) -> bool {
        self.flags.contains('m')
    }

    /// Returns whether the parser stores the value in a variable. It does not validate other values.
    pub(super) fn is_stored(&self) -> bool {
        !self.flags.contains('u')
    }

    /// Returns whether the server's help text describes the option as unused.
    pub(super) fn is_unused(&self) -> bool {
        self.flags.contains('i')
    }
}

static TABLES: LazyLock<Vec<OptionTable>> = LazyLock::new(|| parse_tables(include_str!("server_options.tsv")));

/// Returns the tables of all series, oldest first.
pub fn option_tables() -> &'static [OptionTable] {
    &TABLES
}

/// Returns the tables that describe `series`, oldest first: its own, or else those of the nearest older and newer
/// series. Returns all tables if the series is unknown, and none for MySQL and Percona `XtraDB` Cluster.
pub fn tables_for(series: Option<Series>) -> &'static [OptionTable] {
    let tables = option_tables();
    let Some(series) = series else { return tables };
    if !is_mariadb(series) {
        return &[];
    }
    let older = tables.partition_point(|table| table.series() < series);
    match tables.get(older) {
        Some(table) if table.series() == series => &tables[older..=older],
        _ => &tables[older.saturating_sub(1)..tables.len().min(older + 1)],
    }
}

/// Returns whether `series` belongs to MariaDB. The version numbers of MySQL are below 10.
pub fn is_mariadb(series: Series) -> bool {
    series >= Version(10, 0, 0).series()
}

fn parse_tables(text: &'static str) -> Vec<OptionTable> {
    let (mut tables, mut series_names) = (Vec::new(), Vec::new());
    let mut section = "";
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        if let Some(header) = line.strip_prefix('[') {
            section = header.trim_end_matches(']');
            if let Some(owner) = owner_of(section) {
                let add_pass = |table: &mut OptionTable| table.passes.push(OptionPass { owner, options: Vec::new() });
                tables.iter_mut().for_each(add_pass);
            }
        } else if section == "versions" {
            if let Some(version) = Version::parse(line) {
                series_names.push(version.series().to_string());
                tables.push(OptionTable::empty(version));
            }
        } else {
            let mut fields = line.split('\t');
            let (name, all_series) = (fields.next().unwrap_or_default(), fields.next().unwrap_or_default());
            for (table, series) in tables.iter_mut().zip(&series_names) {
                if all_series == "*" || all_series.split(',').any(|listed| listed == series) {
                    table.add_row(section, name, fields.clone());
                }
            }
        }
    }
    tables
}

/// Returns the owner of the options in a section, or `None` if the section does not list options.
fn owner_of(section: &'static str) -> Option<OptionOwner> {
    let mut words = section.split(' ');
    Some(match words.next()? {
        "early" | "server" => OptionOwner::Server,
        "required-plugin" => OptionOwner::RequiredPlugin,
        "plugin" => OptionOwner::Plugin { name: words.next()?, library: words.next() },
        "removed" => OptionOwner::Removed,
        _ => return None,
    })
}

impl OptionTable {
    fn empty(version: Version) -> Self {
        Self {
            version,
            passes: Vec::new(),
            default_character_set: "",
            collations: Vec::new(),
            locales: Vec::new(),
            engines: Vec::new(),
            sql_variables: Vec::new(),
            status_variables: Vec::new(),
        }
    }

    fn add_row(&mut self, section: &str, name: &'static str, mut details: impl Iterator<Item = &'static str>) {
        match section {
            "collations" => self.collations.push((name, details.next().unwrap_or_default())),
            "default-character-set" => self.default_character_set = name,
            "locales" => self.locales.push(name),
            "engines" => self.engines.push(name),
            "sql-variables" => self.sql_variables.push(name),
            "status" => self.status_variables.push(name),
            _ => {
                if let Some(pass) = self.passes.last_mut() {
                    pass.options.push(OptionSpec::from_row(name, details));
                }
            }
        }
    }

    /// Returns the release series that the table describes.
    pub fn series(&self) -> Series {
        self.version.series()
    }

    /// Returns the options of the server and of its plugins, without those that were removed.
    pub fn options(&self) -> impl Iterator<Item = &OptionSpec> {
        self.passes.iter().filter(|pass| pass.owner != OptionOwner::Removed).flat_map(|pass| &pass.options)
    }

    /// Returns whether this release has a plugin called `plugin`, either built in or as a library.
    pub fn has_plugin(&self, plugin: &str) -> bool {
        let is_named = |pass: &&OptionPass| matches!(pass.owner, OptionOwner::Plugin { name, .. } if name == plugin);
        self.passes.iter().filter(is_named).any(|pass| !pass.options.is_empty())
    }

    /// Returns the current name of a character set, or `None` if it is unknown. Case does not matter.
    pub fn character_set(&self, name: &str) -> Option<&'static str> {
        let name = if name.eq_ignore_ascii_case("utf8") { "utf8mb3" } else { name };
        self.collations.iter().flat_map(|(_, names)| names.split(',')).find(|known| known.eq_ignore_ascii_case(name))
    }

    /// Returns the character set of a collation, or `None` if the collation is unknown. Case does not matter.
    pub fn character_set_of(&self, collation: &str) -> Option<&'static str> {
        let (prefix, rest) = collation.split_once('_').unwrap_or((collation, collation));
        let character_set = self.character_set(prefix)?;
        let is_listed = |(name, character_sets): &(&str, &str)| {
            name.eq_ignore_ascii_case(rest) && character_sets.split(',').any(|listed| listed == character_set)
        };
        self.collations.iter().any(is_listed).then_some(character_set)
    }
}

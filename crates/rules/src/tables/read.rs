//! Provides access to the tables. Each table is parsed on first use, because most runs need none of them.
//!
//! Nearly every crate depends on this one, so the text of the tables is embedded in `builtin`, which passes it to
//! [`install`]. Editing a table then compiles only the crates that depend on `builtin`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::OnceLock;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::deployment::DeploymentTable;
use super::descriptions::{CompareRule, ConfigCheck, EventDescription, GlossaryEntry};
use super::maintenance::Product;
use super::node_condition::NodeCondition;
use super::option::ProviderOptionSpec;
use super::platform::{Manager, ManagerTable, PlatformTable, ProgramNames};
use super::prevention::PreventionTable;
use super::release::Release;
use super::setting::SettingTable;
use super::stall::StallRuleSet;
use super::step::Procedure;
use super::variable::VariableNotes;
use crate::directory;
use crate::tag::Tag;

/// The files of `rules/tables` and `rules/releases`, each with its path relative to the root of the source tree.
pub type TableTexts = &'static [(&'static str, &'static str)];

static TEXTS: OnceLock<TableTexts> = OnceLock::new();

/// Supplies the text of all tables. Only the first call has an effect.
///
/// A program calls this before it does anything else. Tests and the build script need not, because Cargo runs them in the
/// source tree, from which the tables are then read.
pub fn install(texts: TableTexts) {
    TEXTS.get_or_init(|| texts);
}

/// Returns the text of the table with this path, and panics if the program was built without it.
pub(crate) fn table_text(path: &str) -> &'static str {
    let texts = TEXTS.get_or_init(read_from_source_tree);
    let file = texts.iter().find(|(own, _)| *own == path);
    file.unwrap_or_else(|| panic!("the built-in {path} has not been installed")).1
}

fn read_from_source_tree() -> TableTexts {
    // The working directory is that of the root package, of `xtask` or of a crate in `crates`.
    let files = [".", "..", "../.."].into_iter().find_map(|root| directory::read_tables(Path::new(root)).ok());
    Vec::from_iter(files.into_iter().flatten().map(|(path, text)| (&*path.leak(), &*text.leak()))).leak()
}

/// A built-in TOML file that is parsed into a `T` on first use.
pub(crate) struct TableFile<T> {
    /// The path relative to the root of the source tree.
    pub path: &'static str,
    text: OnceLock<&'static str>,
    parsed: OnceLock<Result<T, toml::de::Error>>,
}

impl<T: DeserializeOwned> TableFile<T> {
    const fn new(path: &'static str) -> Self {
        Self { path, text: OnceLock::new(), parsed: OnceLock::new() }
    }

    /// Returns a file with the same path and different content.
    #[cfg(test)]
    pub(crate) fn with_text(&self, text: String) -> Self {
        Self { text: OnceLock::from(&*text.leak()), ..Self::new(self.path) }
    }

    /// Returns the text of the file.
    pub(crate) fn text(&self) -> &str {
        self.text.get_or_init(|| table_text(self.path))
    }

    /// Returns whether the table may have the identifier `id`. This is much cheaper than parsing the file.
    fn may_contain(&self, id: &str) -> bool {
        self.parsed.get().is_some() || self.text().contains(id)
    }

    /// Returns the parsed content, or the parse error with its line and column.
    pub(crate) fn parse(&self) -> Result<&T, &toml::de::Error> {
        self.parsed.get_or_init(|| toml::from_str(self.text())).as_ref()
    }

    /// Returns the parsed content, and panics if the file is invalid.
    ///
    /// The file is part of the program and has been linted. Continuing with an empty table could report a broken node
    /// as healthy.
    pub(crate) fn expect_valid(&self) -> &T {
        self.parse().unwrap_or_else(|error| panic!("the built-in {} is invalid: {error}", self.path))
    }
}

/// The configuration checks, in one file per topic.
pub(crate) static CONFIG_CHECKS: [TableFile<ConfigChecksFile>; 16] = [
    TableFile::new("rules/tables/checks/server.toml"),
    TableFile::new("rules/tables/checks/address.toml"),
    TableFile::new("rules/tables/checks/provider.toml"),
    TableFile::new("rules/tables/checks/tls.toml"),
    TableFile::new("rules/tables/checks/transfer.toml"),
    TableFile::new("rules/tables/checks/cluster.toml"),
    TableFile::new("rules/tables/checks/consistency.toml"),
    TableFile::new("rules/tables/checks/container.toml"),
    TableFile::new("rules/tables/checks/status.toml"),
    TableFile::new("rules/tables/checks/certificates.toml"),
    TableFile::new("rules/tables/checks/joining.toml"),
    TableFile::new("rules/tables/checks/network.toml"),
    TableFile::new("rules/tables/checks/packages.toml"),
    TableFile::new("rules/tables/checks/failed_operation.toml"),
    TableFile::new("rules/tables/checks/restart.toml"),
    TableFile::new("rules/tables/checks/upgrade.toml"),
];
/// The stall indicators and the stall rules.
pub(crate) static STALLS: [TableFile<StallRuleSet>; 2] =
    [TableFile::new("rules/tables/stalls/indicators.toml"), TableFile::new("rules/tables/stalls/rules.toml")];
/// The texts and remedies of the diagnoses of `compare`.
pub(crate) static COMPARE: TableFile<CompareRulesFile> = TableFile::new("rules/tables/compare.toml");
/// Step-by-step procedures for planned work.
pub(crate) static PROCEDURES: TableFile<ProceduresFile> = TableFile::new("rules/tables/procedures.toml");
/// What a node needs in order to start and join.
pub(crate) static NODE_CONDITIONS: TableFile<BTreeMap<String, NodeCondition>> =
    TableFile::new("rules/tables/conditions.toml");
/// The tags that everything in an area has.
pub(crate) static AREA_TAGS: TableFile<BTreeMap<String, Vec<Tag>>> = TableFile::new("rules/tables/areas.toml");
/// The lasting measures against causes and effects.
pub(crate) static PREVENTION: TableFile<PreventionTable> = TableFile::new("rules/tables/prevention.toml");
/// The glossary of Galera terms.
pub(crate) static GLOSSARY: TableFile<GlossaryFile> = TableFile::new("rules/tables/concepts.toml");
/// The description of each event kind.
pub(crate) static EVENTS: TableFile<BTreeMap<String, EventDescription>> = TableFile::new("rules/tables/events.toml");
/// The specification of each key of `wsrep_provider_options`.
pub(crate) static PROVIDER_OPTIONS: TableFile<BTreeMap<String, ProviderOptionSpec>> =
    TableFile::new("rules/tables/provider_options.toml");
/// What it means if a server setting differs between nodes.
pub(crate) static SETTINGS: TableFile<SettingTable> = TableFile::new("rules/tables/settings.toml");
/// Background on variables that MariaDB does not accept.
pub(crate) static VARIABLES: TableFile<VariableNotes> = TableFile::new("rules/tables/variables.toml");

/// The commands for a host with systemd.
pub(crate) static SYSTEMD: TableFile<PlatformTable> = TableFile::new("rules/tables/platforms/systemd.toml");
/// The commands for a Docker container.
pub(crate) static DOCKER: TableFile<PlatformTable> = TableFile::new("rules/tables/platforms/docker.toml");
/// The commands for a Kubernetes pod.
pub(crate) static KUBERNETES: TableFile<PlatformTable> = TableFile::new("rules/tables/platforms/kubernetes.toml");
/// The procedures of operators and cluster managers.
pub(crate) static MANAGERS: TableFile<BTreeMap<Manager, ManagerTable>> =
    TableFile::new("rules/tables/platforms/managers.toml");
/// The tools that generate option files.
pub(crate) static DEPLOYMENTS: TableFile<DeploymentTable> = TableFile::new("rules/tables/platforms/deployments.toml");
/// The signs by which a log shows its platform.
pub(crate) static SIGNS: TableFile<super::sign::SignTable> = TableFile::new("rules/tables/platforms/signs.toml");
/// The program names that the platform tables refer to.
pub(crate) static PROGRAMS: TableFile<ProgramNames> = TableFile::new("rules/tables/platforms/programs.toml");

/// One file per server release series.
pub(crate) static RELEASES: [TableFile<Release>; 8] = [
    TableFile::new("rules/releases/10.10.toml"),
    TableFile::new("rules/releases/10.11.toml"),
    TableFile::new("rules/releases/10.8.toml"),
    TableFile::new("rules/releases/11.4.toml"),
    TableFile::new("rules/releases/11.5.toml"),
    TableFile::new("rules/releases/11.8.toml"),
    TableFile::new("rules/releases/12.3.toml"),
    TableFile::new("rules/releases/9.7.toml"),
];

/// The content of a file of configuration checks.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ConfigChecksFile {
    /// The servers that its checks can judge.
    pub products: Vec<Product>,
    pub check: Vec<ConfigCheck>,
}

/// The content of the file with the rules of `compare`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CompareRulesFile {
    pub rule: Vec<CompareRule>,
}

/// Returns the conditions of a node by their id.
pub fn node_conditions() -> &'static BTreeMap<String, NodeCondition> {
    NODE_CONDITIONS.expect_valid()
}

/// Returns the rules of `compare`.
pub fn compare_rules() -> &'static [CompareRule] {
    &COMPARE.expect_valid().rule
}

/// The content of the procedures file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProceduresFile {
    pub procedure: Vec<Procedure>,
}

/// The content of the glossary file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GlossaryFile {
    pub concept: Vec<GlossaryEntry>,
}

/// Returns the TOML text of the tables from which reports take sentences and commands.
pub fn advice_sources() -> impl Iterator<Item = &'static str> {
    let others = [
        PROCEDURES.text(),
        PREVENTION.text(),
        NODE_CONDITIONS.text(),
        SETTINGS.text(),
        SYSTEMD.text(),
        DOCKER.text(),
        KUBERNETES.text(),
        MANAGERS.text(),
        DEPLOYMENTS.text(),
        PROGRAMS.text(),
    ];
    CONFIG_CHECKS.iter().map(TableFile::text).chain(STALLS.iter().map(TableFile::text)).chain(others)
}

/// Returns the lasting measures that a post-mortem proposes.
pub fn prevention() -> &'static PreventionTable {
    PREVENTION.expect_valid()
}

/// Returns the table that says which server settings must be equal on all nodes.
pub fn settings() -> &'static SettingTable {
    SETTINGS.expect_valid()
}

/// Returns all configuration checks.
pub fn config_checks() -> Vec<&'static ConfigCheck> {
    CONFIG_CHECKS.iter().flat_map(|file| &file.expect_valid().check).collect()
}

/// Returns the configuration check with this id, or `None` if there is none.
pub fn config_check(id: &str) -> Option<&'static ConfigCheck> {
    let files = CONFIG_CHECKS.iter().filter(|file| file.may_contain(id));
    files.flat_map(|file| &file.expect_valid().check).find(|check| check.id == id)
}

/// Returns the servers that the configuration check with this id can judge.
pub fn products_of_check(id: &str) -> &'static [Product] {
    for file in CONFIG_CHECKS.iter().filter(|file| file.may_contain(id)).map(TableFile::expect_valid) {
        if let Some(check) = file.check.iter().find(|check| check.id == id) {
            return check.products.as_ref().unwrap_or(&file.products);
        }
    }
    &[]
}

/// Returns the built-in stall rules and indicators.
pub fn stalls() -> &'static StallRuleSet {
    static ALL: OnceLock<StallRuleSet> = OnceLock::new();
    ALL.get_or_init(|| {
        let mut merged = StallRuleSet::default();
        STALLS.iter().for_each(|file| merged.merge(file.expect_valid().clone()));
        merged
    })
}

/// Returns all procedures. `rolling-upgrade` includes the extra steps of every release series. Steps with a `task` have no
/// commands until the planner completes them.
pub fn procedures() -> &'static [Procedure] {
    static ALL: OnceLock<Vec<Procedure>> = OnceLock::new();
    ALL.get_or_init(|| {
        let mut procedures = PROCEDURES.expect_valid().procedure.clone();
        for upgrade in procedures.iter_mut().filter(|procedure| procedure.id == "rolling-upgrade") {
            upgrade.steps.extend(releases().iter().flat_map(|release| release.steps.clone()));
            upgrade.steps.sort_by_key(|step| step.stage);
        }
        procedures
    })
}

/// Returns the procedures that prevent the fault of a rule.
pub fn procedures_against(rule: &str) -> impl Iterator<Item = &'static Procedure> {
    let candidates = if PROCEDURES.may_contain(rule) { procedures() } else { &[] };
    candidates.iter().filter(move |procedure| procedure.rules.iter().any(|listed| listed == rule))
}

/// Returns all release series with known changes, oldest first.
pub fn releases() -> Vec<&'static Release> {
    let mut releases: Vec<_> = RELEASES.iter().map(TableFile::expect_valid).collect();
    releases.sort_by_key(|release| release.series);
    releases
}

/// Returns all glossary entries.
pub fn glossary() -> &'static [GlossaryEntry] {
    &GLOSSARY.expect_valid().concept
}

/// Looks up a glossary entry by any of its names, ignoring case, spaces, hyphens, underscores and question marks.
pub fn glossary_entry(name: &str) -> Option<&'static GlossaryEntry> {
    let normalize = |name: &str| name.replace([' ', '-', '_', '?'], "").to_lowercase();
    let wanted = normalize(name);
    glossary().iter().find(|concept| concept.names.iter().any(|alias| normalize(alias) == wanted))
}

/// Returns the description of an event kind, or `None` if the kind is unknown.
pub fn event_description(kind: &str) -> Option<&'static EventDescription> {
    EVENTS.expect_valid().get(kind)
}

/// Returns the specifications of all keys of `wsrep_provider_options`, by key.
pub fn provider_option_specs() -> &'static BTreeMap<String, ProviderOptionSpec> {
    PROVIDER_OPTIONS.expect_valid()
}

/// Returns the background on variables that MariaDB does not accept.
pub fn variable_notes() -> &'static VariableNotes {
    VARIABLES.expect_valid()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_is_built_in() {
        let count = |directory| std::fs::read_dir(directory).expect("a readable directory").count();
        assert_eq!(count("../../rules/tables/checks"), CONFIG_CHECKS.len());
        assert_eq!(count("../../rules/releases"), RELEASES.len());
        assert!(provider_option_specs().len() > 90);
    }

    #[test]
    fn provider_option_ranges_are_enforced() {
        let weight = &provider_option_specs()["pc.weight"];
        assert!(weight.allows("254") && !weight.allows("255") && !weight.allows("-1"));
        assert_eq!(weight.describe_range(), "at least 0 and below 255");
        assert!(!provider_option_specs()["evs.suspect_timeout"].allows("PT0.05S"));
        assert!(!provider_option_specs()["repl.key_format"].allows("FLAT9"));
    }
}
